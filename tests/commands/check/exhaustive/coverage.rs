//! Tests that `check --exhaustive` finds the violations that a single-fault script can cause, and reports them early.

use serde_json::{Value as Json, json};

use crate::common::gate_scenarios;
use crate::common::{copy_fixtures, folder, status, text};

#[test]
#[ignore = "slow"]
fn explores_write_reaching_only_nearer_region_quorum() {
    let dir = gate_scenarios();
    dir.assert_exit("run each-quorum-scripted.json", 1, &["stale.reads"]);
    let check = "check each-quorum.json --exhaustive --faults";
    dir.assert_exit(&format!("{check} 1"), 1, &["1 fault"]);
    dir.run_ok(&format!("{check} 0"));
    dir.run_ok(&format!("{check} 1 --set cluster.storage.flush=before_ack"));
}

#[test]
#[ignore = "slow"]
fn outage_outlasts_hint_window_only_if_chaos_allows() {
    let check = "check hint-window.json --exhaustive --faults 1";
    assert!(!gate_scenarios().assert_exit(check, 1, &["hint window"]).contains("outlast hints"));
    gate_scenarios().assert_exit(
        &format!("{check} --set cluster.hints.window=8min --set chaos.crash.for=9min"),
        1,
        &["hint window"],
    );
    gate_scenarios().assert_exit(&format!("{check} --set chaos.crash.for=10s"), 0, &["outages that outlast hints"]);
}

/// R + W ≤ N, so a read can be stale without any fault. No write can be lost without one.
const PARTIAL_QUORUMS: &str = r#"{ "version": 2, "duration": "1s",
  "cluster": { "nodes": 3, "versioning": "dotted", "replication": { "r": 1, "w": 1, "quorum": "strict" } },
  "clients": [ { "rate": "10/s", "mix": { "get": 1, "put": 1 } } ], "expect": [ "stale.reads = 0", "lost.writes = 0" ] }"#;

#[test]
fn violation_is_announced_once_on_stderr() {
    let dir = folder(&[("s.json", PARTIAL_QUORUMS)]);
    for (option, count) in [("", 1), ("--quiet", 0)] {
        let errors = text(&dir.run(&format!("check s.json --exhaustive --faults 0 {option}")).stderr);
        assert_eq!(errors.matches("stale.reads").count(), count, "{errors}");
        assert!(!errors.contains("lost.writes"), "{errors}");
    }
}

#[test]
#[ignore = "slow"]
fn fail_fast_lists_unfinished_properties_for_any_job_count() {
    let dir = folder(&[("s.json", PARTIAL_QUORUMS)]);
    let check = "check s.json --exhaustive --axis w=1,2 --fail-fast";
    let [serial, parallel] = [1, 5].map(|jobs| dir.run(&format!("{check} 1 --format json -j {jobs}")));
    assert_eq!(status(&serial), 1);
    assert_eq!(serial, parallel);

    let report: Json = serde_json::from_slice(&serial.stdout).unwrap();
    let statuses =
        Json::from_iter(report["findings"].as_array().unwrap().iter().map(|finding| finding["status"].clone()));
    assert_eq!(statuses, json!(["broken", "inconclusive", "inconclusive", "inconclusive"]));
    assert_eq!(report["interrupted"], false);
    for (format, phrase) in [("text", "unfinished"), ("markdown", "unfinished"), ("junit", "stopped the search")] {
        let output = dir.assert_exit(&format!("{check} 1 --format {format}"), 1, &[phrase, "lost.writes"]);
        assert!(!output.contains("budget"), "{output}");
    }
    assert!(!dir.assert_exit(&format!("{check} 3 --faults 0"), 1, &[]).contains("unfinished"));
}

#[test]
fn equal_timestamps_are_tried_or_listed() {
    let dir = copy_fixtures(&["check/passes"]);
    let check = "check ties.json --exhaustive --faults 0";
    let report = dir.json_output(check, 1);
    dir.write("tie.json", report["findings"][0]["story"].to_string());
    dir.run_expecting("run tie.json", 1);

    // Messages take 100 µs, or 1 ms on average, of which one in a thousand takes under 1 µs.
    let fine_clock = format!("{check} --set cluster.versioning.last_write_wins.tick=1us");
    for (delay, is_listed) in [("100us", false), (r#"{"exponential":{"mean":"1ms"}}"#, true)] {
        let report = dir.json_output(&format!("{fine_clock} --set network.within_region={delay}"), 0);
        assert_eq!(report["faults"]["not_tried"].to_string().contains("equal timestamps"), is_listed);
    }
}

/// A wiped coordinator reuses the counter of an earlier write, which a third write then replaces.
#[test]
#[ignore = "slow"]
fn three_writes_are_tried_if_clocks_are_inexact() {
    let dir = copy_fixtures(&["check/passes"]);
    dir.run_expecting("run three-writes.json", 1);
    let check = "check dot-reuse.json --exhaustive --faults 1";
    assert_eq!(dir.json_output(check, 1)["findings"][0]["faults"], 1);
    dir.run_ok(&format!("{check} --set cluster.versioning.dotted.new_id_after_wipe=true"));
}

fn min_faults(cluster: Json, mix: Json, chaos: &str, property: &str) -> Option<u64> {
    min_faults_of_group(cluster, json!({ "arrival": "closed", "mix": mix }), chaos, property)
}

fn min_faults_of_group(cluster: Json, group: Json, chaos: &str, property: &str) -> Option<u64> {
    let file = json!({
        "version": 2, "duration": "10s", "cluster": cluster, "chaos": [chaos], "expect": [property], "clients": [group],
    });
    let dir = folder(&[("a.json", &file.to_string())]);
    let report: Json =
        serde_json::from_slice(&dir.run("check a.json --exhaustive --faults 1 --format json").stdout).unwrap();
    report["findings"][0]["faults"].as_u64()
}

/// A paused coordinator resumes and gives an old write a new timestamp. The newer write then survives only as a hint.
#[test]
fn hint_does_not_hide_overwritten_write() {
    let cluster = json!({ "nodes": 4, "versioning": "last_write_wins", "replication": { "w": 3 } });
    assert_eq!(min_faults(cluster, json!({ "put": 1 }), "pause", "no_lost_acknowledged_writes"), Some(1));
}

/// A delete whose clock is behind loses to the put before it.
#[test]
fn resurrection_is_found_without_reads() {
    let cluster = json!({ "nodes": 3, "versioning": "last_write_wins" });
    assert_eq!(min_faults(cluster, json!({ "put": 1, "delete": 1 }), "skew", "no_resurrected_deletes"), Some(1));
}

#[test]
fn search_waits_for_delivery_of_hints() {
    let dir = copy_fixtures(&["check/passes"]);
    let check = r#"check hints.json --exhaustive --set expect=["hints_reach_owners"] --set chaos=["crash"] --faults"#;
    dir.run_expecting(&format!("{check} 0"), 3);
    dir.run_ok(&format!("{check} 1"));
}

/// With W = 1 and no repair, a replica that misses a write stays different.
#[test]
fn one_lost_message_leaves_replicas_different() {
    let cluster =
        json!({ "nodes": 2, "replication": { "n": 2, "r": 1, "w": 1 }, "hints": "off", "anti_entropy": "off" });
    let file = json!({
        "version": 2, "duration": "10s", "cluster": cluster, "chaos": ["link"], "expect": ["convergence"],
        "clients": [{ "arrival": "closed", "mix": { "put": 1 } }],
    });
    let report = folder(&[("a.json", &file.to_string())]).json_output("check a.json --exhaustive --faults 1", 1);
    let script = report["findings"][0]["story"]["script"].as_array().unwrap();
    assert!(script.iter().all(|step| step["put"].is_object()), "one message suffices: {script:?}");
}

/// The second coordinator has not received the first write, and gives its own the same counter.
#[test]
fn lamport_clock_loses_write_without_fault() {
    let cluster = json!({ "nodes": 3, "versioning": { "last_write_wins": { "clock": "lamport" } } });
    for (property, mix) in
        [("no_lost_acknowledged_writes", json!({ "put": 1 })), ("regular", json!({ "put": 1, "get": 1 }))]
    {
        let group = json!({ "count": 2, "arrival": "closed", "mix": mix });
        assert_eq!(min_faults_of_group(cluster.clone(), group, "pause", property), Some(0), "{property}");
    }
}

/// One node never repeats a timestamp, so the tie needs two coordinators, although their replicas are equal.
#[test]
fn tie_between_two_coordinators_is_found() {
    let cluster =
        json!({ "nodes": 3, "replication": { "w": 3 }, "versioning": { "last_write_wins": { "tick": "1s" } } });
    assert_eq!(min_faults(cluster, json!({ "get": 1, "put": 1 }), "crash", "writes_follow_reads"), Some(0));
}

/// A wiped node reads nothing, so its update gets a lower counter than the session's second one.
#[test]
fn lamport_clock_reorders_third_write_of_session() {
    let versioning = json!({ "last_write_wins": { "clock": "lamport" } });
    let cluster =
        json!({ "nodes": 3, "replication": { "r": 1, "w": 3, "quorum": "strict" }, "versioning": versioning });
    assert_eq!(min_faults(cluster, json!({ "update": 1 }), "wipe", "monotonic_writes"), Some(1));
}

/// A delete wins a tie. Only a coordinator's second write within the tick gets a higher timestamp than it.
#[test]
fn second_write_within_tick_outlives_delete() {
    let cluster = json!({ "nodes": 3, "versioning": { "last_write_wins": { "tick": "10s" } } });
    assert_eq!(min_faults(cluster, json!({ "put": 1, "delete": 1 }), "pause", "no_resurrected_deletes"), Some(0));
}
