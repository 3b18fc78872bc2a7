//! The verdicts, causes and reports on which CI relies, for inputs that are easy to get wrong.

use serde_json::Value as Json;

use crate::common::{Folder, folder, read, text};

fn with(name: &str) -> Folder {
    folder(&[("s.json", &read(format!("tests/data/field/gates/{name}.json")))])
}

fn json(folder: &Folder, command: &str) -> Json {
    serde_json::from_slice(&folder.run(&format!("{command} --format json")).stdout).unwrap()
}

fn cause(check: &Json, kind: &str) -> String {
    let harm = check["harms"].as_array().unwrap().iter().find(|harm| harm["kind"] == kind);
    harm.unwrap_or_else(|| panic!("no {kind}: {check}"))["cause"].as_str().unwrap().into()
}

#[test]
fn a_guaranteed_zero_meets_any_upper_bound() {
    let axis = r#"--set sweep.axes=[{"name":"r","path":"cluster.replication.r","values":[1,2]}]"#;
    let command =
        format!("choose s.json --set duration=200ms --set expect=[] {axis} --budget 5 --require stale.fraction<0.001%");
    with("gate").exits(&command, 0, &["R=2 W=2 is the cheapest", "meets the bound, by a guarantee"]);
}

#[test]
fn too_few_samples_are_counted_for_each_run() {
    let even = r#"--set clients.app.mix={"put":1} --set clients.app.operations=7"#;
    let says = "each run needs 1,000 puts, and one had 35; raise `duration`";
    with("gate").exits(&format!("sweep s.json --seeds 2 {even} --require put.latency.p99<20ms"), 3, &[says]);
}

#[test]
fn one_sequential_client_loses_writes_to_the_clock_and_not_to_concurrency() {
    for (name, kind) in [("skew-cause", "stale_reads"), ("lww", "lost_writes")] {
        let cause = cause(&json(&with(name), "check s.json --seeds 3 --set duration=4s"), kind);
        assert!(cause.starts_with("clock skew") && !cause.contains("concurrent"), "{name}: {cause}");
    }
}

#[test]
fn the_fault_behind_timeouts_is_named_and_a_bystander_is_not() {
    let script =
        r#"[{"at":"1s","for":"2s","pause":{"nodes":"n1"}},{"at":"0s","for":"1s","slow":{"nodes":"n2","network":2}}]"#;
    let cause =
        cause(&json(&with("dilute"), &format!("check s.json --seeds 2 --set script={script}")), "failed_operations");
    assert!(cause.starts_with("pauses") && !cause.contains("slow") && !cause.contains("timeouts"), "{cause}");
}

#[test]
fn an_axis_does_not_hide_a_cause() {
    let [swept, alone] = ["", " --set sweep=null --set cluster.replication.r=1"]
        .map(|set| cause(&json(&with("axis-cause"), &format!("check s.json --as-is --seeds 3{set}")), "stale_reads"));
    assert!(swept == alone && swept.contains("less than a quorum"), "{swept}; {alone}");
}

#[test]
#[ignore = "slow"]
fn items_return_to_a_cart_by_the_union_of_siblings() {
    assert!(cause(&json(&folder(&[]), "check chaos --seeds 1"), "returning_deletes").contains("union of siblings"));
}

#[test]
fn a_read_is_held_to_all_earlier_reads_of_its_session() {
    with("new-old-old").ok("run s.json");
}

#[test]
#[ignore = "slow"]
fn majority_quorums_invert_a_tenth_of_the_reads() {
    with("inversions").ok("run s.json");
}

#[test]
#[ignore = "slow"]
fn a_shrunk_scenario_has_no_fault_without_effect() {
    let folder = with("gate");
    folder.ok("shrink s.json --chaos --seed 1 --set cluster.replication.quorum=sloppy -o small.json");
    folder.ok("replay small.json");
    let small = folder.json("small.json");
    for (at, _) in small["script"].as_array().unwrap().iter().enumerate().filter(|(_, step)| step["client"].is_null()) {
        folder.exits(&format!("replay small.json --set script.{at}=null"), 1, &[]);
    }
}

#[test]
#[ignore = "slow"]
fn the_auditor_watches_some_seeds_and_each_that_fails_and_changes_nothing() {
    let check = |expect: &str| {
        json(
            &with("gate"),
            &format!("check s.json --seeds 101..131 --set duration=300ms --set settle=5s --set expect=[{expect}]"),
        )
    };
    let [some, all, named, failing] =
        ["", r#"{"property":"all"}"#, r#"{"property":"cuts_hold"}"#, r#"{"metric":"ops.count","equals":0}"#].map(check);
    assert_eq!([&some, &all, &named, &failing].map(|check| check["audited_runs"].as_u64().unwrap()), [21, 31, 31, 31]);
    let totals =
        |check: &Json| Vec::from_iter(check["harms"].as_array().unwrap().iter().map(|harm| harm["total"].clone()));
    assert_eq!((&some["digest"], totals(&some)), (&all["digest"], totals(&all)));
}

#[test]
#[ignore = "slow"]
fn a_check_begins_with_its_verdict_and_fits_a_screen() {
    for (quorum, first) in
        [("strict", "✓ Passed: both expectations were met in 5 runs."), ("sloppy", "✗ Failed: stale reads in ")]
    {
        let command = format!("check s.json --seeds 5 --set duration=3s --set cluster.replication.quorum={quorum}");
        let screen = text(&with("gate").run(&command).stdout);
        assert!(screen.starts_with(first) && screen.lines().count() <= 20, "{screen}");
        assert!(screen.lines().all(|line| line.chars().count() <= 100 || line.contains("dynamo-sim")), "{screen}");
    }
}
