//! Tests how commands report the expectations that they do not check.

use serde_json::{Value as Json, json};

use crate::common::{Folder, assert_line, copy_fixtures};

fn verdicts_fixture() -> Folder {
    copy_fixtures(&["verdicts"])
}

const EXHAUSTIVE_CHECK: &str = "check two.json --exhaustive --faults";

/// Text that follows the number of skipped expectations in a verdict.
const NOT_EVALUATED: &str = "expectation not evaluated";

#[test]
#[ignore = "slow"]
fn exhaustive_check_evaluates_every_bound_equivalent_to_zero() {
    let folder = verdicts_fixture();
    // R + W ≤ N, so a read can miss a write without any fault.
    folder.assert_exit(&format!("{EXHAUSTIVE_CHECK} 0"), 1, &["✗ Failed: stale.reads", "stale.reads ✗ 0"]);
    let stale = |bound: &str| format!(r#"{EXHAUSTIVE_CHECK} 0 --set expect=[{{"metric":"stale.reads",{bound}}}]"#);
    for bound in [r#""at_most":0.5"#, r#""below":0.1"#, r#""equals":0"#, r#""at_least":0,"below":1"#] {
        folder.assert_exit(&stale(bound), 1, &[]);
    }
    for bound in [r#""below":2"#, r#""at_most":1"#, r#""below":1,"over":"mean""#, r#""above":0,"below":1"#] {
        folder.assert_exit(&stale(bound), 3, &["? Inconclusive: none of"]);
    }
}

#[test]
fn exhaustive_check_reports_skipped_latency_bound_in_each_format() {
    let (folder, command) = (verdicts_fixture(), format!("{EXHAUSTIVE_CHECK} 0 --set expect.2=get.latency.p99<5ms"));
    let sentence = "get.latency.p99 below 5ms: not evaluated";
    let count = format!("1 {NOT_EVALUATED}");
    folder.assert_exit(&command, 0, &["could be checked", count.as_str(), sentence, "only properties"]);
    folder.assert_exit(&format!("{command} --format markdown"), 0, &[count.as_str(), sentence, "only properties"]);
    let case = r#"name="not judged: get.latency.p99 below 5ms" time="0"> <skipped"#;
    folder.assert_exit(&format!("{command} --format junit"), 0, &[case, r#"errors="0""#]);
    let json: Json = serde_json::from_slice(&folder.run(&format!("{command} --format json")).stdout).unwrap();
    let omission = &json["left_out"][0];
    assert_eq!(json!([omission["what"], omission["excuse"]]), json!(["get.latency.p99 below 5ms", "design"]));
}

#[test]
fn exhaustive_check_is_inconclusive_if_sole_expectation_or_fault_is_skipped() {
    let folder = verdicts_fixture();
    let command = "check union.json --exhaustive --faults 0";
    folder.assert_exit(command, 3, &["? Inconclusive: none of", "resurrected.items equals 0: not evaluated"]);
    folder.assert_exit(&format!("{command} --format junit"), 3, &[r#"errors="1""#]);
    let only = |faults: u8, class: &str| {
        format!(r#"{EXHAUSTIVE_CHECK} {faults} --set expect=["convergence"] --set chaos=["{class}"]"#)
    };
    folder.assert_exit(&only(1, "leave"), 3, &["chaos.leave: not evaluated"]);
    // The cluster has no spare node that could join.
    folder.assert_exit(&only(1, "join"), 3, &["chaos.join: not evaluated"]);
    folder.assert_exit(&only(0, "leave"), 0, &[]);
}

#[test]
#[ignore = "slow"]
fn drill_and_choose_report_skipped_expectations() {
    let folder = verdicts_fixture();
    let demonstration = r#"{"metric":"get.count","above":9,"over":"some"}"#;
    let drill = |expect: &str| {
        let file = folder.read("lww.json").replace(r#""lost.writes = 0""#, expect);
        folder.write("own.json", file);
        "drill own.json node-down=1s -o drills --force"
    };
    folder.assert_exit(drill(demonstration), 3, &["? own-drills: none of"]);
    let both = format!(r#"{demonstration}, "ops.success > 1%""#);
    folder.assert_exit(
        drill(&both),
        0,
        &["1 of 1 expectation passed; 1 expectation not evaluated", "get.count above 9"],
    );
    folder.assert_exit("replay drills", 0, &["Reproduced: the digests of 2 runs and all"]);
    folder.assert_exit("drill own.json node-down=1s --write written.json", 0, &["note: get.count above 9"]);
    folder.assert_exit(
        "choose own.json --budget 5 --set duration=1s",
        0,
        &["1 expectation not evaluated", "get.count above 9"],
    );
}

#[test]
fn expectations_filtered_out_by_user_are_reported_and_pass() {
    let folder = verdicts_fixture();
    let command = "run linearizable.json --set duration=100ms --where read_repair=off -o out";
    let output = folder.assert_exit(command, 0, &["read_repair=mode blocking: not evaluated"]);
    assert!(!output.contains(NOT_EVALUATED), "{output}");
    let summary = folder.json("out/summary.json");
    let omission = &summary["left_out"][0];
    assert_eq!(json!([omission["what"], omission["excuse"]]), json!(["read_repair=mode blocking", "user"]));
}

#[test]
fn expectations_replaced_by_require_are_reported() {
    let (folder, named) = (verdicts_fixture(), ["lost.writes equals 0", "not evaluated", "--require"]);
    for command in ["sweep lww.json", "drill lww.json node-down=1s"] {
        assert_line(&folder.run_expecting(&format!("{command} --require ops.success>1% -o out --force"), 0), &named);
        folder.assert_exit("replay out", 0, &["Reproduced"]);
    }
}

#[test]
fn unguaranteed_property_is_reported_as_not_violated() {
    let output =
        verdicts_fixture().assert_exit("sweep linearizable.json --set duration=1s --where read_repair=off", 0, &[]);
    assert!(output.contains("linearizable, monotonic_reads: not violated in 3 runs"), "{output}");
}
