//! Tests how `compare` matches the client groups, faults and drills of two scenarios.

use dynamo_sim::ChangeVerdict::{Better, Worse};
use dynamo_sim::Status;
use serde_json::json;

use super::{
    PLAIN, compare_with_baseline, compared_files, compared_json, compared_options, drilled, edit, has_better,
    measures_with, reverse, swept,
};
use crate::common::{copy_of, printed};

#[test]
#[ignore = "slow"]
fn a_drill_with_a_new_target_is_compared_with_the_old_drill_of_its_kind() {
    let both = drilled("new-place", "node-killed=10s", ("cluster.replication.n.per_region.west", "2"));
    let verdicts = both.map(|changes| {
        let mut rows = changes.rows.into_iter().filter(|row| row.setting.starts_with("node-killed:"));
        rows.find(|row| row.measure == "failed operations").unwrap().verdict
    });
    assert_eq!(verdicts, [Worse, Better]);
}

#[test]
fn more_failures_are_not_called_better_because_the_run_is_longer() {
    let changes = swept("dilute", &[], &[("duration", "20s"), ("script.down.for", "2s")], 5);
    assert_eq!((changes.status(), has_better(&changes)), (Status::Inconclusive, false));
    assert!(changes.text(100).contains("the runs differ in duration and faults"));
}

#[test]
#[ignore = "slow"]
fn a_change_of_packet_loss_on_one_link_or_all_counts_as_different_faults() {
    for loss in ["network.loss=0.05", r#"network.links=[{"between":["clients","n1"],"loss":0.2}]"#] {
        compared_options(PLAIN, [&format!("--set {loss}"), ""], 3, &["undecided; other faults"]);
    }
}

#[test]
#[ignore = "slow"]
fn a_renamed_and_reordered_client_group_is_matched_with_its_original() {
    let folder = copy_of(&["compare/groups"]);
    edit(&folder, "bank.json", |file| {
        let admin = &mut file["clients"][5];
        (admin["name"], admin["r"], admin["w"]) = ("operator".into(), "quorum".into(), "quorum".into());
        reverse(&mut file["clients"]);
    });
    assert!(!compared_files(&folder, ["bank.json", "edited.json"], 1, &["P50 of operator"]).contains("differ in load"));
}

#[test]
#[ignore = "slow"]
fn a_regression_in_one_of_many_client_groups_fails_the_comparison() {
    compared_files(&copy_of(&["compare/groups"]), ["groups-old.json", "groups-new.json"], 1, &["of g0"]);
}

#[test]
fn a_changed_client_group_without_a_match_is_undecided() {
    let folder = copy_of(&["compare/groups"]);
    edit(&folder, "strict.json", |file| {
        let readers = &mut file["clients"][1];
        (readers["name"], readers["count"]) = ("readers".into(), 3.into());
        readers["keys"]["uniform"]["count"] = 4.into();
    });
    compared_files(&folder, ["strict.json", "edited.json"], 3, &["clients readers"]);
}

#[test]
fn rolling_faults_and_partitions_match_their_step_by_step_equivalents() {
    let folder = copy_of(&["compare/groups"]);
    let pause = |at: &str, node: &str| json!({ "at": at, "for": "300ms", "pause": { "nodes": node } });
    let cut = |from: &str, to: &str| json!({ "at": "3s", "for": "1s", "cut": { "from": from, "to": to } });
    let short = json!([{ "at": "1s", "for": "300ms", "in_turn": { "wait": "200ms" }, "pause": { "nodes": ["n2", "n1"] } },
        { "at": "3s", "for": "1s", "cut": { "between": ["n1", "n2"] } }]);
    edit(&folder, "strict.json", |file| file["script"] = short);
    folder.ok("run edited.json -o short");
    for (first, second, differ) in [("n2", "n1", false), ("n1", "n2", true)] {
        let long = json!([pause("1s", first), pause("1500ms", second), cut("n2", "n1"), cut("n1", "n2")]);
        edit(&folder, "strict.json", |file| file["script"] = long);
        folder.ok("run edited.json -o long --force");
        assert_eq!(printed(&folder.run("compare short long")).contains("differ in faults"), differ);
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
    compared_json(&format!("sweep regions.json --seeds 8 --set duration=1s {options} {old}"), &new)
}

#[test]
fn drills_are_paired_by_the_region_of_their_target() {
    let changes =
        compare_regional_drills("", [&[("pause", "us"), ("pause:eu", "eu")], &[("pause", "eu"), ("pause:us", "us")]]);
    assert_eq!(changes["status"], "held");
    assert_eq!(measures_with("identical", &changes).len(), changes["rows"].as_array().unwrap().len());
}

#[test]
fn a_drill_may_move_to_an_equivalent_region() {
    let everywhere = r#"--set clients=[{"count":2,"rate":"100/s","mix":{"get":1}}]"#;
    let changes = compare_regional_drills(everywhere, [&[("pause", "us")], &[("pause", "eu")]]);
    assert_eq!(changes["status"], "held", "{changes}");
}

#[test]
fn a_failure_rate_that_more_load_dilutes_passes_unless_the_count_rises() {
    // One node is down, so every read of `all` fails, and no read of `one` does.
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
