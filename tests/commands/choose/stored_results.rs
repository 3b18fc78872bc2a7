//! Tests `choose` on the results directory of a finished sweep.

use dynamo_sim::{ChooseOptions, Results, Scenario, Status};
use serde_json::Value as Json;

use crate::common::{Folder, copy, folder, released_path};

/// One of three replicas is down for a third of the run, so W=3 then fails every put.
const OUTAGE: &str = r#"{ "version": 2, "duration": "600ms",
    "cluster": { "nodes": 3, "detector": "perfect", "replication": { "r": 1, "quorum": "strict" } },
    "network": { "within_region": { "exponential": { "mean": "0.1ms" } } },
    "clients": [{ "name": "app", "rate": "300/s", "keys": 5, "mix": { "get": 1, "put": 1 } }],
    "script": [{ "name": "down", "at": "200ms", "for": "200ms", "crash": "n1" }],
    "sweep": { "seeds": 5, "axes": { "w": [1, 3] } } }"#;

fn run_sweep(options: &str) -> Folder {
    let folder = folder(&[("a.json", OUTAGE)]);
    folder.run_ok(&format!("sweep a.json -o runs {options}"));
    folder
}

fn setting_fits(folder: &Folder, directory: &str) -> Vec<Json> {
    let summary = folder.json(&format!("{directory}/summary.json"));
    summary["answer"]["settings"].as_array().unwrap().iter().map(|setting| setting["fit"].clone()).collect()
}

/// Runs `arguments`, then runs the command suggested at the end of the output.
fn follow_advice(folder: &Folder, arguments: &str, status: i32) {
    let output = folder.assert_exit(arguments, status, &[]);
    let (_, command) = output.rsplit_once("dynamo-sim ").unwrap();
    folder.run(&command.replace(['\'', '"'], ""));
}

#[test]
fn results_match_direct_sweep_with_same_bounds() {
    let folder = run_sweep("--require get.count>1");
    let before = folder.files("runs");
    let bounds = "--require put.success>85% --require get.latency.p50<1s --by put.latency.p50";
    folder.run_ok(&format!("choose runs {bounds} -o chosen"));
    folder.assert_exit(&format!("sweep a.json {bounds} -o direct"), 1, &[]);

    assert_eq!(setting_fits(&folder, "chosen"), ["meets", "fails"]);
    for file in ["summary.json", "summary.csv", "runs.csv", "windows.csv"] {
        assert_eq!(folder.read(&format!("chosen/{file}")), folder.read(&format!("direct/{file}")), "{file}");
    }
    folder.run_ok("replay chosen");
    folder.assert_exit("choose runs -o runs --force", 2, &["--out"]);
    folder.assert_exit("choose runs --set w=2", 2, &["--set"]);
    assert!(before == folder.files("runs"));
}

#[test]
fn api_matches_sweep_for_window_and_group_bounds() {
    let mut scenario = Scenario::from_text(OUTAGE).unwrap();
    let stored = scenario.sweep().unwrap();
    let mut options = ChooseOptions::default();
    for bound in [
        "put.latency.p50 in down<1s",
        "put.latency_ok.p50 in down<1s",
        "put.latency.mean in down<1s",
        "ops.success in down of app>90%",
        "stale.fraction in after<50%",
        "lost.writes=0",
    ] {
        options = options.require(bound);
        scenario = scenario.require(bound).unwrap();
    }
    assert_eq!(stored.choose(&options).unwrap().answer(), scenario.sweep().unwrap().answer());
}

#[test]
fn growing_queues_keep_stored_setting_undecided() {
    // From 2 s on, 200 gets a second arrive at a disk that serves 100, so its queue grows. The mean utilization hides
    // that, because the disk is busy for under half of the run.
    let text = r#"{ "version": 2, "duration": "3s", "measure": { "bucket": "100ms" },
        "cluster": { "nodes": 1, "replication": { "n": 1, "r": 1, "w": 1 }, "storage": { "read": "10ms" },
            "coordination": { "timeout": "10s" } },
        "clients": [{ "rate": "200/s", "start": "2s", "timeout": "10s", "mix": { "get": 1 } }] }"#;
    let stored = Scenario::from_text(text).unwrap().seeds(1..=10).sweep().unwrap();
    let choice = stored.choose(&ChooseOptions::default().require("get.count>1")).unwrap();
    assert_eq!(choice.status(), Status::Inconclusive);
}

#[test]
fn suggested_command_adds_seeds() {
    let folder = run_sweep("--seeds 1");
    follow_advice(&folder, "choose runs --require put.success>85%", 3);
    folder.run_ok("choose runs-more --require put.success>85%");
}

#[test]
fn suggested_command_adds_missing_metric_and_property() {
    let folder = run_sweep("--seeds 1");
    folder.assert_exit("choose runs --require linearizable.violations<100", 2, &["`linearizable.violations`"]);
    let bounds = "--require linearizable.violations<100 --require no_lost_acknowledged_writes";
    follow_advice(&folder, &format!("choose runs {bounds}"), 2);
    folder.run_ok(&format!("choose runs-more {bounds}"));
}

#[test]
fn released_runs_keep_their_build_and_digests() {
    let folder = folder(&[]);
    copy(&released_path("7936451/sweep"), &folder.join("old"));
    // No operation takes under a nanosecond, and one run is enough to refute a maximum.
    folder.assert_exit("choose old --require get.latency.max<1ns -o chosen", 1, &[]);
    for key in ["program", "build", "digests"] {
        assert_eq!(folder.json("chosen/manifest.json")[key], folder.json("old/manifest.json")[key]);
    }
    assert!(Results::open(folder.join("chosen")).unwrap().answer().is_some());
}

/// The axis lists W=3 (setting 0) first, but it fails a third of its puts in each run. So W=1 (setting 1) is the best
/// so far.
#[test]
fn few_seeds_show_sweep_verdicts_and_best_setting() {
    let folder = run_sweep("--seeds 2 --axis w=3,1");
    let output = folder.assert_exit("choose runs --require put.success>85% --by w -o chosen", 3, &["✗ #0", "? #1"]);
    assert_eq!(folder.json("chosen/summary.json")["answer"]["best_so_far"], 1);
    assert!(output.contains("W=1 ops per run"), "{output}");
}
