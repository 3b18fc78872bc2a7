//! Tests limits on stale reads and faults when a run has none: which of them pass, and which are inconclusive.

use crate::common::gate_scenarios;

const STALE_AGE: &str = r#"plain.json --seeds 20 --set r=1 --set w=1 --set expect=["stale.age.max<1s"]"#;
const RECOVERY: &str = r#"plain.json --set expect=["recovery.time<5min"]"#;

#[test]
fn run_without_stale_reads_meets_upper_limit_on_stale_age() {
    let place = gate_scenarios();
    place.run_ok(&format!("run {STALE_AGE} -o some"));
    place.run_ok("replay some");
    place.run_ok(&format!("run {STALE_AGE} --set r=3 -o none"));
    place.run_ok(&format!("check {STALE_AGE} --as-is"));
    place.assert_exit(&format!("run {} -o tight", STALE_AGE.replace("<1s", "<1ns")), 1, &["violated"]);
}

#[test]
fn stale_age_is_inconclusive_without_reads_or_for_lower_limit() {
    let place = gate_scenarios();
    place.assert_exit(&format!(r#"run {STALE_AGE} --set clients.0.mix={{"put":1}}"#), 3, &["no data"]);
    place.assert_exit(&format!("run {} --set r=3 -o lower", STALE_AGE.replace('<', ">")), 3, &["no data"]);
}

#[test]
#[ignore = "slow"]
fn fault_limits_ignore_seeds_without_faults() {
    for limit in ["recovery.time<5min", "faults.failures<1000"] {
        gate_scenarios().run_ok(&format!(r#"check plain.json --seeds 80 --set expect=["{limit}"]"#));
    }
    let during = r#"--set expect=[{"metric":"ops.count","window":"during","below":1000}]"#;
    gate_scenarios().run_ok(&format!(r#"run plain.json --seeds 20 --set chaos=["crash"] {during}"#));
}

#[test]
fn recovery_is_inconclusive_if_no_fault_occurs_or_ends() {
    let rare = r#"--seeds 3 --set chaos={"faults":["crash"],"crash":{"every":"1000h"}}"#;
    let endless = r#"--seeds 3 --set script=[{"at":"1s","crash":"n1"}]"#;
    for command in ["run", "check"] {
        gate_scenarios().assert_exit(&format!("{command} {RECOVERY} {rare}"), 3, &["no data", "`script`", "`chaos`"]);
        gate_scenarios().assert_exit(&format!("{command} {RECOVERY} {endless}"), 3, &["no data", "`for`"]);
    }
}

#[test]
fn check_names_first_inconclusive_seed() {
    gate_scenarios().assert_exit(
        r#"check plain.json --as-is --seeds 7..9 --set expect=["get.latency.p99<1s"]"#,
        3,
        &["seed 7"],
    );
}
