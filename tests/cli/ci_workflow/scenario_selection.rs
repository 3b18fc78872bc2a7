//! Tests which faults `check` adds to each scenario of a project, and which expectations and files it skips.

use crate::common::gate_scenarios;

const PAIR: &str = "project/s/steady.json project/s/chaos.json";

#[test]
#[ignore = "slow"]
fn every_format_reports_added_faults() {
    let dir = gate_scenarios();
    for files in ["plain.json", "plain.json node.json"] {
        for format in ["text", "markdown", "junit"] {
            dir.assert_exit(&format!("check {files} --seeds 1 --format {format}"), 0, &["added"]);
        }
        dir.assert_exit(&format!("check {files} --seeds 1 --format json"), 0, &[r#""faults_added": true"#]);
    }
    assert!(!dir.run_ok("check plain.json node.json --seeds 1 --as-is").contains("added"));
}

#[test]
fn chaos_off_disables_fault_injection() {
    let (dir, command) = (gate_scenarios(), "check project/s/steady.json --seeds 1 --set chaos=off");
    dir.assert_exit(command, 0, &["faults none"]);
    let check = dir.json_output(command, 0);
    assert_eq!(check["faults_added"], false);
    assert_eq!(check["faults"]["tried"], serde_json::json!({}));
    assert_eq!(check["faults"]["share_of_time"], 0.0);
}

#[test]
#[ignore = "slow"]
fn skip_sla_ignores_latency_bounds_but_checks_safety() {
    let dir = gate_scenarios();
    dir.assert_exit(&format!("check {PAIR} --seeds 10"), 1, &["random ones were added"]);
    dir.assert_exit(
        &format!("check {PAIR} --seeds 10 --skip-sla"),
        0,
        &["get.latency.p99 below 10ms", "not evaluated"],
    );
    let weak = r#"--set r=1 --set w=1 --set expect=["stale.reads=0","get.latency.p50<1ns"]"#;
    dir.assert_exit(&format!("check plain.json --seeds 10 --skip-sla {weak}"), 1, &["stale reads"]);
}

#[test]
fn exhaustive_suite_skips_sla_only_files_unless_none_remain() {
    let dir = gate_scenarios();
    for (name, expectation) in [
        ("sla", "get.latency.p50 < 1s"),
        ("rate", "ops.success > 99%"),
        ("safe", "lost.writes = 0"),
        ("untested", "merges_keep_items"),
    ] {
        dir.write(&format!("{name}.json"), format!(r#"{{ "extends": "plain.json", "expect": ["{expectation}"] }}"#));
    }
    for (other, status) in [("safe", 0), ("rate", 3), ("untested", 3)] {
        dir.assert_exit(
            &format!("check sla.json {other}.json --exhaustive --faults 0"),
            status,
            &["– sla.json", "skipped"],
        );
    }
    dir.assert_exit("check sla.json rate.json --exhaustive --format junit", 3, &["<error"]);
}
