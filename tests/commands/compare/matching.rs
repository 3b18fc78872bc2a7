//! Tests how `compare` matches the client groups, faults and drills of two scenarios.

use dynamo_sim::ChangeVerdict::{Better, Worse};
use dynamo_sim::Status;
use serde_json::json;

use super::{
    BASE_SWEEP, compare_as_json, compare_drills, compare_files, compare_options, compare_sweeps, compare_with_baseline,
    has_better, measures_with, reverse, save_edited,
};
use crate::common::{combined_output, copy_fixtures};

#[test]
#[ignore = "slow"]
fn retargeted_drill_is_matched_by_kind() {
    let both = compare_drills("new-place", "node-killed=10s", ("cluster.replication.n.per_region.west", "2"));
    let verdicts = both.map(|changes| {
        let mut rows = changes.rows.into_iter().filter(|row| row.setting.starts_with("node-killed:"));
        rows.find(|row| row.measure == "failed operations").unwrap().verdict
    });
    assert_eq!(verdicts, [Worse, Better]);
}

#[test]
fn failures_diluted_by_longer_run_are_not_better() {
    let changes = compare_sweeps("dilute", &[], &[("duration", "20s"), ("script.down.for", "2s")], 5);
    assert_eq!((changes.status(), has_better(&changes)), (Status::Inconclusive, false));
    assert!(changes.text(100).contains("the runs differ in duration and faults"));
}

#[test]
#[ignore = "slow"]
fn changed_packet_loss_counts_as_different_faults() {
    for loss in ["network.loss=0.05", r#"network.links=[{"between":["clients","n1"],"loss":0.2}]"#] {
        compare_options(BASE_SWEEP, [&format!("--set {loss}"), ""], 3, &["undecided; different faults"]);
    }
}

#[test]
#[ignore = "slow"]
fn renamed_and_reordered_client_group_is_matched() {
    let folder = copy_fixtures(&["compare/groups"]);
    save_edited(&folder, "bank.json", |file| {
        let admin = &mut file["clients"][5];
        (admin["name"], admin["r"], admin["w"]) = ("operator".into(), "quorum".into(), "quorum".into());
        reverse(&mut file["clients"]);
    });
    assert!(!compare_files(&folder, ["bank.json", "edited.json"], 1, &["P50 of operator"]).contains("differ in load"));
}

#[test]
#[ignore = "slow"]
fn regression_in_one_client_group_fails_comparison() {
    compare_files(&copy_fixtures(&["compare/groups"]), ["groups-old.json", "groups-new.json"], 1, &["of g0"]);
}

#[test]
fn unmatched_client_group_is_undecided() {
    let folder = copy_fixtures(&["compare/groups"]);
    save_edited(&folder, "strict.json", |file| {
        let readers = &mut file["clients"][1];
        (readers["name"], readers["count"]) = ("readers".into(), 3.into());
        readers["keys"]["uniform"]["count"] = 4.into();
    });
    compare_files(&folder, ["strict.json", "edited.json"], 3, &["clients readers"]);
}

#[test]
fn rolling_faults_and_partitions_match_expanded_steps() {
    let folder = copy_fixtures(&["compare/groups"]);
    let pause = |at: &str, node: &str| json!({ "at": at, "for": "300ms", "pause": { "nodes": node } });
    let cut = |from: &str, to: &str| json!({ "at": "3s", "for": "1s", "cut": { "from": from, "to": to } });
    let short = json!([{ "at": "1s", "for": "300ms", "in_turn": { "wait": "200ms" }, "pause": { "nodes": ["n2", "n1"] } },
        { "at": "3s", "for": "1s", "cut": { "between": ["n1", "n2"] } }]);
    save_edited(&folder, "strict.json", |file| file["script"] = short);
    folder.run_ok("run edited.json -o short");
    for (first, second, differ) in [("n2", "n1", false), ("n1", "n2", true)] {
        let long = json!([pause("1s", first), pause("1500ms", second), cut("n2", "n1"), cut("n1", "n2")]);
        save_edited(&folder, "strict.json", |file| file["script"] = long);
        folder.run_ok("run edited.json -o long --force");
        assert_eq!(combined_output(&folder.run("compare short long")).contains("differ in faults"), differ);
    }
}

/// Compares short drills, each of which pauses one region. `old` and `new` list their labels and regions.
#[track_caller]
fn compare_regional_drills(options: &str, [old, new]: [&[(&str, &str)]; 2]) -> serde_json::Value {
    let [old, new] = [old, new].map(|drills| {
        let points = drills.iter().map(|(label, region)| {
            let step = json!({ "at": "100ms", "for": "500ms", "pause": format!("region:{region}") });
            json!({ "label": label, "set": { "script": [step] } })
        });
        format!("--set sweep.axes={}", json!([{ "name": "drill", "cases": true, "points": Vec::from_iter(points) }]))
    });
    compare_as_json(&format!("sweep regions.json --seeds 8 --set duration=1s {options} {old}"), &new)
}

#[test]
fn drills_are_paired_by_target_region() {
    let changes =
        compare_regional_drills("", [&[("pause", "us"), ("pause:eu", "eu")], &[("pause", "eu"), ("pause:us", "us")]]);
    assert_eq!(changes["status"], "held");
    assert_eq!(measures_with("identical", &changes).len(), changes["rows"].as_array().unwrap().len());
}

#[test]
fn drill_may_move_to_equivalent_region() {
    let everywhere = r#"--set clients=[{"count":2,"rate":"100/s","mix":{"get":1}}]"#;
    let changes = compare_regional_drills(everywhere, [&[("pause", "us")], &[("pause", "eu")]]);
    assert_eq!(changes["status"], "held", "{changes}");
}

#[test]
fn diluted_failure_rate_passes_only_if_count_is_unchanged() {
    // One of three nodes is down, so every read of the group `all` (R = 3) fails, and no read of `one` (R = 1) does.
    let command = r#"sweep gate.json --seeds 8 --set duration=1s --set settle=0s --set expect=null --set cluster.nodes=3
        --set network.within_region=1ms --set network.client=1ms --set script=[{"at":"0s","crash":"n1"}]
        --set clients=[{"name":"all","r":3,"rate":"20/s","mix":{"get":1}},{"name":"one","r":1,"rate":"20/s","mix":{"get":1}}]"#;
    let compare = compare_with_baseline(command);
    for (change, verdict) in [
        ("--set clients.one.rate=200/s", "no change seen"),
        ("--set clients.one.rate=200/s --set clients.all.rate=40/s", "undecided"),
        ("--set clients.one.rate=200/s --set clients.all.rate=10/s", "undecided"),
    ] {
        let changes = compare(change);
        assert!(measures_with(verdict, &changes).contains(&"failed operations"), "{change}: {changes}");
    }
}
