//! Tests limits on stale reads and faults when a run has none: which of them pass, and which are inconclusive.

use crate::common::gate_scenarios;

const STALE_AGE: &str = r#"plain.json --seeds 20 --set r=1 --set w=1 --set expect=["stale.age.max<1s"]"#;
const RECOVERY: &str = r#"plain.json --set expect=["recovery.time<5min"]"#;

#[test]
fn a_run_without_stale_reads_meets_an_upper_limit_on_their_age() {
    let place = gate_scenarios();
    place.ok(&format!("run {STALE_AGE} -o some"));
    place.ok("replay some");
    place.ok(&format!("run {STALE_AGE} --set r=3 -o none"));
    place.ok(&format!("check {STALE_AGE} --as-is"));
    place.exits(&format!("run {} -o tight", STALE_AGE.replace("<1s", "<1ns")), 1, &["violated"]);
}

#[test]
fn without_reads_or_for_a_lower_limit_the_age_of_stale_reads_stays_open() {
    let place = gate_scenarios();
    place.exits(&format!(r#"run {STALE_AGE} --set clients.0.mix={{"put":1}}"#), 3, &["no data"]);
    place.exits(&format!("run {} --set r=3 -o lower", STALE_AGE.replace('<', ">")), 3, &["no data"]);
}

#[test]
#[ignore = "slow"]
fn seeds_without_a_fault_are_left_out_of_a_limit_on_faults() {
    for limit in ["recovery.time<5min", "faults.failures<1000"] {
        gate_scenarios().ok(&format!(r#"check plain.json --seeds 80 --set expect=["{limit}"]"#));
    }
    let during = r#"--set expect=[{"metric":"ops.count","window":"during","below":1000}]"#;
    gate_scenarios().ok(&format!(r#"run plain.json --seeds 20 --set chaos=["crash"] {during}"#));
}

#[test]
fn a_recovery_is_inconclusive_if_no_run_has_a_fault_or_none_ends() {
    let rare = r#"--seeds 3 --set chaos={"faults":["crash"],"crash":{"every":"1000h"}}"#;
    let endless = r#"--seeds 3 --set script=[{"at":"1s","crash":"n1"}]"#;
    for command in ["run", "check"] {
        gate_scenarios().exits(&format!("{command} {RECOVERY} {rare}"), 3, &["no data", "`script`", "`chaos`"]);
        gate_scenarios().exits(&format!("{command} {RECOVERY} {endless}"), 3, &["no data", "`for`"]);
    }
}

#[test]
fn an_inconclusive_check_names_its_first_open_seed() {
    gate_scenarios().exits(
        r#"check plain.json --as-is --seeds 7..9 --set expect=["get.latency.p99<1s"]"#,
        3,
        &["seed 7"],
    );
}
