//! Tests that `check --exhaustive` finds the violations that a single-fault script can cause, and reports them early.

use serde_json::{Value as Json, json};

use crate::common::gate_scenarios;
use crate::common::{folder, status, text};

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
