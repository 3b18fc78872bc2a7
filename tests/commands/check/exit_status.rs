//! Tests the exit status of `check` and `history`: they pass only what was tested, and fail only on real violations.

use crate::common::{Folder, assert_one_with_terms, count_with_terms, folder, one_line, printed, read, status};

/// Part of the message printed when a run violates a guaranteed property.
pub const WRONG_GUARANTEE: &str = "wrongly expected";

/// Part of the notice about fault classes that a scenario does not mention.
const DEFAULT_FAULTS: &str = "on by default";

pub fn with(name: &str) -> Folder {
    folder(&[(name, &read(format!("tests/data/check/{name}")))])
}

pub fn said(dir: &Folder, command: &str) -> (i32, String) {
    let output = dir.command(command).output().unwrap();
    (status(&output), printed(&output))
}

#[test]
#[ignore = "slow"]
fn a_check_is_inconclusive_about_replicas_that_had_too_little_time_to_converge() {
    let dir = with("converge.json");
    let (code, text) = said(&dir, "check converge.json --seeds 20");
    assert_eq!(code, 3, "{text}");
    assert!(count_with_terms(text.lines(), &["convergence:", "settled"]) > 0, "{text}");
    // `run` is inconclusive for the same number of seeds.
    let is_inconclusive = |seed: &u32| said(&dir, &format!("run converge.json --chaos --seed {seed} -o {seed}")).0 == 3;
    let unsettled = (1..=20).filter(is_inconclusive).count();
    assert!(count_with_terms(text.lines(), &["judged", &format!("{unsettled} of 20 runs")]) > 0, "{text}");
    assert_eq!(said(&dir, "check converge.json --seeds 20 --set settle=10min").0, 0);
    // Without anti-entropy, no settle time would be long enough.
    assert_eq!(
        said(&dir, "check converge.json --seeds 20 --set cluster.anti_entropy=off --set cluster.hints=off").0,
        1
    );
}

#[test]
fn a_file_that_switches_some_classes_of_faults_on_hears_of_the_others() {
    let dir = with("g15.json");
    let notice = ["chaos:", DEFAULT_FAULTS, "slow, cut, link", r#""chaos": ["crash", "pause"]"#];
    for command in ["check g15.json --seeds 1", "check g15.json --seeds 1 --as-is", "validate g15.json"] {
        assert_eq!(count_with_terms(said(&dir, command).1.lines(), &notice), 1, "{command}");
    }
}

#[test]
fn a_list_of_classes_draws_only_these() {
    let dir = with("g15.json");
    let check = |chaos: &str| {
        dir.write("a.json", dir.read("g15.json").replace(r#"{ "crash": true, "pause": true }"#, chaos));
        let output = dir.command("check a.json --seeds 4 --set duration=5s --format json").output().unwrap();
        (serde_json::from_slice::<serde_json::Value>(&output.stdout).ok(), printed(&output))
    };
    let (listed, text) = check(r#"["crash", "wipe"]"#);
    assert!(listed.is_some() && !text.contains(DEFAULT_FAULTS), "{text}");
    assert_eq!(listed, check(r#"{ "wipe": "on", "pause": "off", "slow": "off", "cut": "off", "link": "off" }"#).0);
    assert!(check(r#"["crashh"]"#).1.contains("`crash`"));
}

#[test]
fn placement_is_fair_where_a_region_keeps_no_copies() {
    let (code, text) = said(&with("empty-region.json"), "check empty-region.json --seeds 3");
    assert_eq!(code, 0, "{text}");
}

#[test]
fn a_history_in_which_nothing_succeeded_is_inconclusive() {
    let dir = with("f5-nothing-succeeded.edn");
    let (code, text) = said(&dir, "history f5-nothing-succeeded.edn");
    assert!(code == 3 && text.contains("no operation succeeded") && !text.contains("linearizable"), "{text}");
    dir.write("failed.edn", dir.read("f5-nothing-succeeded.edn").replace(":info", ":fail"));
    let (code, text) = said(&dir, "history failed.edn");
    assert!(code == 3 && text.contains("inconclusive: no operation succeeded"), "{text}");
    let (code, json) = said(&dir, "history f5-nothing-succeeded.edn --format json");
    assert!(code == 3 && json.contains(r#""verdict": "undecided""#), "{json}");
}

#[test]
#[ignore = "slow"]
fn cuts_that_the_detector_never_notices_are_named_as_not_tried() {
    let dir = with("riak.json");
    // Riak suspects a peer after four pings, 15 s apart, and a timeout of 15 s.
    let untried = ["detector", "75 s"];
    let (code, text) = said(&dir, "check riak.json --seeds 5 --details");
    assert_eq!(code, 0, "{text}");
    let line = assert_one_with_terms(text.lines(), &untried);
    let remedy = &line[line.find("--set").expect("a remedy follows")..];
    let (_, text) = said(&dir, &format!("check riak.json --seeds 5 --details {remedy}"));
    assert!(text.contains("network cuts in") && count_with_terms(text.lines(), &untried) == 0, "{text}");
}

#[test]
fn a_slow_message_stalls_no_connection_after_its_cut_has_healed() {
    let (code, text) = said(&with("late.json"), "check late.json --as-is --seeds 5..5");
    assert_eq!(code, 0, "{text}");
}

#[test]
fn a_write_with_the_context_of_another_key_gets_a_notice_and_no_guarantee() {
    let (code, text) = said(&with("foreign-context.json"), "run foreign-context.json");
    assert_eq!(code, 0, "{text}");
    assert_one_with_terms(one_line(&text).split("! "), &["script.2.put.context:", r#""B""#, r#""A""#]);
    assert!(text.contains("1 acknowledged write") && !text.contains(WRONG_GUARANTEE), "{text}");
}
