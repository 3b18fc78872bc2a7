//! Tests how commands report the expectations that they do not check.

use serde_json::{Value as Json, json};

use crate::common::outcomes::{exits, run};
use crate::common::{Folder, assert_line, copy_of};

fn verdicts() -> Folder {
    copy_of(&["verdicts"])
}

const STORIES: &str = "check two.json --exhaustive --faults";

/// Text that follows the number of skipped expectations in a verdict.
const NOT_JUDGED: &str = "expectation not judged";

#[test]
#[ignore = "slow"]
fn stories_judge_every_bound_that_means_zero() {
    let folder = verdicts();
    // R + W ≤ N, so a read can miss a write without any fault.
    exits(&folder, &format!("{STORIES} 0"), 1, &["✗ Failed: stale.reads", "stale.reads ✗ 0"]);
    let stale = |bound: &str| format!(r#"{STORIES} 0 --set expect=[{{"metric":"stale.reads",{bound}}}]"#);
    for bound in [r#""at_most":0.5"#, r#""below":0.1"#, r#""equals":0"#, r#""at_least":0,"below":1"#] {
        exits(&folder, &stale(bound), 1, &[]);
    }
    for bound in [r#""below":2"#, r#""at_most":1"#, r#""below":1,"over":"mean""#, r#""above":0,"below":1"#] {
        exits(&folder, &stale(bound), 3, &["? Inconclusive: nothing"]);
    }
}

#[test]
fn stories_pass_beside_a_latency_and_name_it_in_each_format() {
    let (folder, command) = (verdicts(), format!("{STORIES} 0 --set expect.2=get.latency.p99<5ms"));
    let sentence = "get.latency.p99 below 5ms: not judged";
    let count = format!("1 {NOT_JUDGED}");
    exits(&folder, &command, 0, &["can judge", count.as_str(), sentence, "only properties"]);
    exits(&folder, &format!("{command} --format markdown"), 0, &[count.as_str(), sentence, "only properties"]);
    let case = r#"name="not judged: get.latency.p99 below 5ms" time="0"> <skipped"#;
    exits(&folder, &format!("{command} --format junit"), 0, &[case, r#"errors="0""#]);
    let json: Json = serde_json::from_slice(&run(&folder, &format!("{command} --format json")).stdout).unwrap();
    let omission = &json["left_out"][0];
    assert_eq!(json!([omission["what"], omission["excuse"]]), json!(["get.latency.p99 below 5ms", "design"]));
}

#[test]
fn stories_do_not_pass_without_the_only_expectation_or_the_only_fault() {
    let folder = verdicts();
    let command = "check union.json --exhaustive --faults 0";
    exits(&folder, command, 3, &["? Inconclusive: nothing", "resurrected.items equals 0: not judged"]);
    exits(&folder, &format!("{command} --format junit"), 3, &[r#"errors="1""#]);
    let only =
        |faults: u8, class: &str| format!(r#"{STORIES} {faults} --set expect=["convergence"] --set chaos=["{class}"]"#);
    exits(&folder, &only(1, "leave"), 3, &["chaos.leave: not judged"]);
    // The cluster has no spare node that could join.
    exits(&folder, &only(1, "join"), 3, &["chaos.join: not judged"]);
    exits(&folder, &only(0, "leave"), 0, &[]);
}

#[test]
#[ignore = "slow"]
fn drills_and_choices_name_what_they_drop_and_replay_with_it() {
    let folder = verdicts();
    let demonstration = r#"{"metric":"get.count","above":9,"over":"some"}"#;
    let drill = |expect: &str| {
        let file = folder.read("lww.json").replace(r#""lost.writes = 0""#, expect);
        folder.write("own.json", file);
        "drill own.json node-down=1s -o drills --force"
    };
    exits(&folder, drill(demonstration), 3, &["? own-drills: nothing"]);
    let both = format!(r#"{demonstration}, "ops.success > 1%""#);
    exits(&folder, drill(&both), 0, &["1 of 1 expectation passed; 1 expectation not judged", "get.count above 9"]);
    exits(&folder, "replay drills", 0, &["Reproduced: the digests of 2 runs and all"]);
    exits(&folder, "drill own.json node-down=1s --write written.json", 0, &["note: get.count above 9"]);
    exits(
        &folder,
        "choose own.json --budget 5 --set duration=1s",
        0,
        &["1 expectation not judged", "get.count above 9"],
    );
}

#[test]
fn what_the_user_leaves_out_is_named_and_passes() {
    let folder = verdicts();
    let command = "run linearizable.json --set duration=100ms --where read_repair=off -o out";
    let output = exits(&folder, command, 0, &["read_repair=mode blocking: not judged"]);
    assert!(!output.contains(NOT_JUDGED), "{output}");
    let summary = folder.json("out/summary.json");
    let omission = &summary["left_out"][0];
    assert_eq!(json!([omission["what"], omission["excuse"]]), json!(["read_repair=mode blocking", "user"]));
}

#[test]
fn the_expectations_that_a_required_bound_replaces_are_named() {
    let (folder, named) = (verdicts(), ["lost.writes equals 0", "not judged", "--require"]);
    for command in ["sweep lww.json", "drill lww.json node-down=1s"] {
        assert_line(&folder.screen(&format!("{command} --require ops.success>1% -o out --force"), 0), &named);
        exits(&folder, "replay out", 0, &["Reproduced"]);
    }
}

#[test]
fn a_property_without_a_guarantee_is_only_not_violated() {
    let output = exits(&verdicts(), "sweep linearizable.json --set duration=1s --where read_repair=off", 0, &[]);
    assert!(output.contains("linearizable, monotonic_reads: not violated in 3 runs"), "{output}");
}
