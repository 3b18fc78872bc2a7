//! Tests edge cases of the preconditions under which a property is guaranteed.

use crate::commands::check::exit_status::{WRONG_GUARANTEE, check_fixture, status_and_output};
use crate::common::{assert_one_with_terms, copy_fixtures, folder, one_line};

/// The text with which `choose` marks a bound that the configuration guarantees.
pub(super) const BY_GUARANTEE: &str = "rules out violations";

#[test]
fn durability_is_not_guaranteed_with_timeouts_and_vector_clocks() {
    let choose =
        "choose never-lost.json --require lost.writes=0 --set cluster.replication.n=3 --set duration=1s --budget 5";
    for (versioning, is_guaranteed) in [("vector_clock", false), ("dotted", true)] {
        let output = crate::common::combined_output(
            &copy_fixtures(&["guarantees"]).run(&format!("{choose} --set cluster.versioning={versioning}")),
        );
        assert_eq!(crate::common::one_line(&output).contains(BY_GUARANTEE), is_guaranteed, "{output}");
    }
}

#[test]
#[ignore = "slow"]
fn linearizability_is_asserted_only_without_late_writes() {
    let dir = copy_fixtures(&["guarantees"]);
    for command in ["check one-writer.json --as-is --seeds 6", "sweep one-writer.json --seeds 6"] {
        dir.run_ok(command);
        dir.assert_exit(&format!("{command} --set expect.0.property=linearizable"), 1, &["linearizable"]);
    }
    for (disk, is_asserted) in [("1ms", true), ("1s", false)] {
        dir.run_ok(&format!(
            "run one-writer.json -o {disk} --set clients.writer.timeout=500ms --set cluster.storage.write={disk}"
        ));
        let summary = dir.json(&format!("{disk}/summary.json"));
        let row = summary["properties"].as_array().unwrap().iter().find(|row| row["name"] == "linearizable");
        assert_eq!(row.unwrap()["asserted"], is_asserted);
    }
}

#[test]
fn read_may_observe_unacknowledged_delete() {
    let dir = folder(&[(
        "a.json",
        r#"{ "version": 2, "cluster": { "nodes": 3, "deletes": "remove" }, "keys": { "K": { "value": "v" } },
      "script": [ { "at": "0s", "client": "ann", "delete": { "key": "K", "legs": { "client_response": "1s" } } },
        { "at": "500ms", "client": "bob", "get": { "key": "K" }, "expect": { "values": [], "stale": false } } ],
      "expect": [ { "property": "all" } ] }"#,
    )]);
    dir.run_ok("run a.json");
    dir.run_ok("run a.json --set cluster.versioning=last_write_wins");
}

#[test]
fn late_put_by_second_coordinator_violates_linearizability() {
    // D times out on A after 100 ms and forwards the first put to B. A coordinates it after the second put.
    folder(&[("a.json", r#"{ "version": 2, "keys": { "K": { "first": "A" } },
      "cluster": { "nodes": ["A", "B", "C", "D"], "ring": { "owners": ["A", "B", "C", "D"] }, "versioning": "last_write_wins",
        "replication": { "quorum": "strict" }, "coordination": { "write_coordinator": "first" } },
      "network": { "links": [ { "from": "D", "to": "A", "delay": "2s" } ] },
      "script": [ { "at": "0s", "client": "ann", "put": { "key": "K", "value": "one", "via": "D" } },
        { "at": "1s", "client": "ann", "put": { "key": "K", "value": "two", "via": "A" } },
        { "at": "3s", "client": "ann", "get": { "key": "K", "via": "A" }, "expect": { "values": ["one"] } } ],
      "expect": [ { "property": "linearizable", "must": "break" } ] }"#)]).run_ok("run a.json");
}

#[test]
fn preload_reaches_all_replicas_of_group_with_larger_n() {
    copy_fixtures(&["guarantees"]).assert_exit("run wider-group.json", 0, &["stale reads"]);
}

#[test]
fn final_storage_backlog_makes_verdict_inconclusive() {
    for command in ["check backlog.json --as-is --seeds 2", "run backlog.json"] {
        copy_fixtures(&["guarantees"]).assert_exit(command, 3, &["storage queue"]);
        copy_fixtures(&["guarantees"]).run_ok(&format!("{command} --set settle=3min"));
    }
}

#[test]
fn blind_puts_in_trace_get_no_extra_guarantees() {
    copy_fixtures(&["guarantees"]).run_ok("run blind-trace.json");
}

#[test]
fn long_partition_after_another_step_is_not_assumed_to_heal() {
    copy_fixtures(&["guarantees"]).run_ok("run after.json");
}

#[test]
fn context_from_other_key_gets_notice_and_voids_guarantee() {
    let (code, text) = status_and_output(&check_fixture("foreign-context.json"), "run foreign-context.json");
    assert_eq!(code, 0, "{text}");
    assert_one_with_terms(one_line(&text).split("note "), &["script.2.put.context:", r#"write to "B""#, r#""A""#]);
    assert!(text.contains("1 acknowledged write") && !text.contains(WRONG_GUARANTEE), "{text}");
}
