//! Guarantees that were given or withdrawn in error.

use crate::common::{Folder, copy, folder, root};

fn field() -> Folder {
    let place = folder(&[]);
    copy(&root().join("tests/data/field/guarantees"), place.path());
    place
}

/// What `compare` says of a change, with this exit status.
#[track_caller]
fn compared(scenario: &str, change: &str, exit: i32) -> String {
    let place = field();
    place.ok(&format!("sweep {scenario} --seeds 6 --set duration=2s -q -o old"));
    place.ok(&format!("sweep {scenario} --seeds 6 --set duration=2s -q -o new {change}"));
    place.exits("compare old new --details", exit, &[])
}

#[test]
fn a_write_that_can_time_out_can_be_lost_under_vector_clocks() {
    let choose =
        "choose never-lost.json --require lost.writes=0 --set cluster.replication.n=3 --set duration=1s --budget 5";
    for (versioning, is_guaranteed) in [("vector_clock", false), ("dotted", true)] {
        let said = crate::common::printed(&field().run(&format!("{choose} --set cluster.versioning={versioning}")));
        assert_eq!(crate::common::one_line(&said).contains("by a guarantee"), is_guaranteed, "{said}");
    }
}

#[test]
fn only_a_run_with_a_late_write_is_excused() {
    let place = field();
    for command in ["check one-writer.json --as-is --seeds 6", "sweep one-writer.json --seeds 6"] {
        place.ok(command);
        place.exits(&format!("{command} --set expect.0.property=linearizable"), 1, &["cannot be linearized"]);
    }
    for (disk, is_asserted) in [("1ms", true), ("1s", false)] {
        place.ok(&format!(
            "run one-writer.json -o {disk} --set clients.writer.timeout=500ms --set cluster.storage.write={disk}"
        ));
        let summary = place.json(&format!("{disk}/summary.json"));
        let row = summary["properties"].as_array().unwrap().iter().find(|row| row["name"] == "linearizable");
        assert_eq!(row.unwrap()["asserted"], is_asserted);
    }
}

#[test]
fn a_session_may_find_that_another_has_deleted_its_write() {
    for versioning in ["last_write_wins", "dotted"] {
        let read = r#"{"at":"1s","client":"bob","delete":{"key":"K","context":"first"}}"#;
        field().ok(&format!("run others-delete.json --set cluster.versioning={versioning} --set script.0.name=first --set script.1={read}"));
    }
    field().ok("run others-delete.json");
}

#[test]
fn a_read_may_show_a_delete_that_is_not_acknowledged_yet() {
    let place = folder(&[(
        "a.json",
        r#"{ "version": 1, "cluster": { "nodes": 3, "deletes": "remove" }, "keys": { "K": { "value": "v" } },
      "script": [ { "at": "0s", "client": "ann", "delete": { "key": "K", "legs": { "client_response": "1s" } } },
        { "at": "500ms", "client": "bob", "get": { "key": "K" }, "expect": { "values": [], "stale": false } } ],
      "expect": [ { "property": "all" } ] }"#,
    )]);
    place.ok("run a.json");
    place.ok("run a.json --set cluster.versioning=last_write_wins");
}

#[test]
fn a_write_that_comes_back_from_a_second_coordinator_is_not_linearizable() {
    // D gives A up after 100 ms and forwards the first put to B. A coordinates it after the second put.
    folder(&[("a.json", r#"{ "version": 1, "keys": { "K": { "first": "A" } },
      "cluster": { "nodes": ["A", "B", "C", "D"], "ring": { "owners": ["A", "B", "C", "D"] }, "versioning": "last_write_wins",
        "replication": { "quorum": "strict" }, "coordination": { "write_coordinator": "first" } },
      "network": { "links": [ { "from": "D", "to": "A", "delay": "2s" } ] },
      "script": [ { "at": "0s", "client": "ann", "put": { "key": "K", "value": "one", "via": "D" } },
        { "at": "1s", "client": "ann", "put": { "key": "K", "value": "two", "via": "A" } },
        { "at": "3s", "client": "ann", "get": { "key": "K", "via": "A" }, "expect": { "values": ["one"] } } ],
      "expect": [ { "property": "linearizable", "must": "break" } ] }"#)]).ok("run a.json");
}

#[test]
fn a_weak_group_on_other_keys_hides_no_lost_guarantee() {
    let said = compared("masked.json", "--set clients.orders.r=one --set clients.orders.w=one", 1);
    assert!(said.contains("reads can be stale for the clients orders"), "{said}");
}

#[test]
fn quorums_must_overlap_only_among_groups_that_share_keys() {
    let change = "--set clients.logs.r=1 --set clients.logs.w=3";
    for (keys, is_lost) in [("key_prefix=log", false), ("key_prefix=k", true), (r#"keys={"only":["k7"]}"#, true)] {
        let said =
            compared(&format!("own-keys.json --set clients.logs.mix.update=1 --set clients.logs.{keys}"), change, 1);
        assert_eq!(said.contains("R + W is not greater than N"), is_lost, "{said}");
    }
}

#[test]
fn keys_that_nobody_writes_need_no_quorum() {
    let readers = r#"own-keys.json --set clients.logs.mix={"get":1} --set clients.logs.key_prefix="#;
    for (prefix, exit) in [("log", 0), ("k", 1)] {
        compared(&format!("{readers}{prefix} --set clients.logs.r=2"), "--set clients.logs.r=1", exit);
    }
}

#[test]
fn a_clock_has_entries_only_for_the_nodes_that_coordinate_its_key() {
    compared("grow.json", "--set cluster.nodes=11", 0);
    let any_node = "grow.json --set cluster.coordination.write_coordinator=contacted";
    assert!(compared(any_node, "--set cluster.nodes=11", 1).contains("truncated"));
}

#[test]
fn tombstones_that_outlive_the_run_take_no_guarantee() {
    for (keep, exit) in [("10d", 0), ("1min", 0), ("3s", 1)] {
        let said = compared("grow.json", &format!("--set cluster.deletes.tombstone.keep={keep}"), exit);
        assert!(said.contains("tombstones expire"), "{said}");
    }
}

#[test]
fn initial_values_lie_on_all_replicas_of_a_wider_group() {
    field().exits("run wider-group.json", 0, &["stale reads"]);
}

#[test]
fn a_queue_that_outlasts_the_run_leaves_its_end_inconclusive() {
    for command in ["check backlog.json --as-is --seeds 2", "run backlog.json"] {
        field().exits(command, 3, &["storage queue"]);
        field().ok(&format!("{command} --set settle=3min"));
    }
}
