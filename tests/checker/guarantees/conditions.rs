//! Tests edge cases of the preconditions under which a property is guaranteed.

use crate::common::{copy_of, folder};

/// The text with which `choose` marks a bound that the configuration guarantees.
pub(super) const BY_GUARANTEE: &str = "by a guarantee";

#[test]
fn a_write_that_can_time_out_can_be_lost_under_vector_clocks() {
    let choose =
        "choose never-lost.json --require lost.writes=0 --set cluster.replication.n=3 --set duration=1s --budget 5";
    for (versioning, is_guaranteed) in [("vector_clock", false), ("dotted", true)] {
        let output = crate::common::printed(
            &copy_of(&["guarantees"]).run(&format!("{choose} --set cluster.versioning={versioning}")),
        );
        assert_eq!(crate::common::one_line(&output).contains(BY_GUARANTEE), is_guaranteed, "{output}");
    }
}

#[test]
#[ignore = "slow"]
fn linearizability_is_asserted_only_in_runs_without_a_late_write() {
    let dir = copy_of(&["guarantees"]);
    for command in ["check one-writer.json --as-is --seeds 6", "sweep one-writer.json --seeds 6"] {
        dir.ok(command);
        dir.exits(&format!("{command} --set expect.0.property=linearizable"), 1, &["cannot be linearized"]);
    }
    for (disk, is_asserted) in [("1ms", true), ("1s", false)] {
        dir.ok(&format!(
            "run one-writer.json -o {disk} --set clients.writer.timeout=500ms --set cluster.storage.write={disk}"
        ));
        let summary = dir.json(&format!("{disk}/summary.json"));
        let row = summary["properties"].as_array().unwrap().iter().find(|row| row["name"] == "linearizable");
        assert_eq!(row.unwrap()["asserted"], is_asserted);
    }
}

#[test]
fn a_read_may_show_a_delete_that_is_not_acknowledged_yet() {
    let dir = folder(&[(
        "a.json",
        r#"{ "version": 1, "cluster": { "nodes": 3, "deletes": "remove" }, "keys": { "K": { "value": "v" } },
      "script": [ { "at": "0s", "client": "ann", "delete": { "key": "K", "legs": { "client_response": "1s" } } },
        { "at": "500ms", "client": "bob", "get": { "key": "K" }, "expect": { "values": [], "stale": false } } ],
      "expect": [ { "property": "all" } ] }"#,
    )]);
    dir.ok("run a.json");
    dir.ok("run a.json --set cluster.versioning=last_write_wins");
}

#[test]
fn a_put_that_a_second_coordinator_applies_late_violates_linearizability() {
    // D times out on A after 100 ms and forwards the first put to B. A coordinates it after the second put.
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
fn preloaded_values_are_on_all_replicas_of_a_client_group_with_a_larger_n() {
    copy_of(&["guarantees"]).exits("run wider-group.json", 0, &["stale reads"]);
}

#[test]
fn a_storage_backlog_at_the_end_of_a_run_makes_the_verdict_inconclusive() {
    for command in ["check backlog.json --as-is --seeds 2", "run backlog.json"] {
        copy_of(&["guarantees"]).exits(command, 3, &["storage queue"]);
        copy_of(&["guarantees"]).ok(&format!("{command} --set settle=3min"));
    }
}

#[test]
fn blind_puts_of_a_trace_are_guaranteed_no_more_than_those_of_a_mix() {
    copy_of(&["guarantees"]).ok("run blind-trace.json");
}

#[test]
fn a_long_partition_scheduled_after_another_step_is_not_assumed_to_heal() {
    copy_of(&["guarantees"]).ok("run after.json");
}
