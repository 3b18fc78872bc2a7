//! Tests the figures of sweeps with a fault: windows, recovery and slide layout.

use std::collections::BTreeMap;

use dynamo_sim_plot::Sheet;
use serde_json::{Value as Json, json};

use super::label_overlap::{assert_legible, label_defects};
use super::trade_offs::{drawings, number, run_sweep};
use crate::common::{Folder, folder};

const SLIDE: &str = "--width 339mm --height 190mm";

type Row = BTreeMap<String, String>;

/// Returns a three-second sweep in which one of three replicas is down from 1 s to 2 s. The setting with a given R and
/// W has the number 3 × (R - 1) + (W - 1).
fn outage() -> Json {
    json!({
        "version": 2, "duration": "3s",
        "cluster": { "nodes": 3, "replication": { "quorum": "strict" } },
        "network": { "within_region": { "exponential": { "mean": "10ms" } } },
        "clients": [{ "rate": "300/s", "keys": 20, "mix": { "get": 1, "put": 1 } }],
        "script": [{ "name": "outage", "at": "1s", "for": "1s", "crash": "n2" }],
        "sweep": { "seeds": 1, "axes": { "r": [1, 2, 3], "w": [1, 2, 3] } }
    })
}

/// A replica returns with an empty disk 4 s before the run ends. Hourly anti-entropy has no time to repair it.
fn lost_disk(periods: &[&str], seeds: u64) -> Json {
    json!({
        "version": 2, "duration": "3s", "settle": "3s",
        "cluster": { "nodes": 4, "anti_entropy": { "every": "200ms" } },
        "clients": [{ "rate": "100/s", "keys": 1000, "mix": { "get": 1, "put": 1 } }],
        "script": [{ "at": "1s", "for": "1s", "crash": { "nodes": "n2", "disk": "lost" } }],
        "sweep": { "seeds": seeds, "axes": { "cluster.anti_entropy.every": periods } }
    })
}

/// Returns the plotted points of one setting in the figure selected by `options`.
fn plotted_points(folder: &Folder, options: &str, setting: usize) -> Vec<Row> {
    folder.run_ok(&format!("plot out {options} -o marks.csv"));
    folder.table("marks.csv").into_iter().filter(|row| row["setting"] == setting.to_string()).collect()
}

/// Returns the `axis` coordinate of the last point whose label on that axis starts with `label`.
#[track_caller]
fn coordinate(marks: &[Row], axis: &str, label: &str) -> f64 {
    let mark = marks.iter().rfind(|row| row[&format!("{axis}_label")].starts_with(label));
    number(mark.unwrap_or_else(|| panic!("no {label} in {marks:?}")), axis)
}

fn failure_rate(folder: &Folder, window: &str, setting: usize) -> f64 {
    let rows = folder.table("out/windows.csv");
    let row = rows.iter().find(|row| row["window"] == window && row["setting"] == setting.to_string());
    1.0 - number(row.unwrap(), "ops.success")
}

#[test]
fn single_fault_failure_rate_includes_requests_in_flight() {
    let mut scenario = outage();
    scenario["sweep"]["axes"] = json!({ "w": [2, 3] });
    let folder = run_sweep(&scenario);
    let during = failure_rate(&folder, "during", 0);
    assert!(during > failure_rate(&folder, "outage", 0) + 1e-3);
    for (figure, axis) in [("scorecard", "x"), ("quorums", "y")] {
        let plotted = coordinate(&plotted_points(&folder, &format!("--figure {figure}"), 0), axis, "Failed operations");
        assert!((plotted - during).abs() < 1e-5, "{figure}: {plotted} against {during}");
    }
}

#[test]
#[ignore = "slow"]
fn one_sweep_gives_three_titled_slides() {
    let folder = folder(&[("s.json", &outage().to_string())]);
    folder.run_ok("sweep s.json -q -o runs");
    folder.assert_exit("choose runs -o out --require ops.success>=95%", 3, &[]);
    for figure in ["fault-trade-off", "fault-availability", "scorecard"] {
        folder.run_ok(&format!("plot out --figure {figure} {SLIDE} --title R&W --text -o slide.svg"));
        assert!(folder.read("slide.svg").contains(">R&amp;W</text>"), "{figure}");
    }
    folder.assert_refused("plot out --title Quorums", 2, "--figure");
}

#[test]
#[ignore = "slow"]
fn all_default_figures_fit_a_slide_unless_the_font_is_fixed() {
    let folder = run_sweep(&outage());
    folder.run_ok(&format!("plot out --all {SLIDE} --format svg --text"));
    folder.assert_refused(&format!("plot out --all {SLIDE} --font-size 20pt"), 2, "--height");

    let slide = Sheet { width: 1280.0, height: Some(720.0), text: 11.0 / 0.75, ..Sheet::default() };
    let flaws: Vec<_> = drawings(&folder).iter().flat_map(|drawing| label_defects(drawing, &slide)).collect();
    assert!(flaws.is_empty(), "{flaws:?}");
}

/// With R=1 and W=3, all puts fail during the outage. They are half of the operations, so availability is 50 %, or
/// log10(2) nines.
#[test]
fn availability_is_drawn_in_nines() {
    let nines =
        coordinate(&plotted_points(&run_sweep(&outage()), "--figure fault-availability", 2), "x", "Availability");
    assert!((nines - std::f64::consts::LOG10_2).abs() < 0.08, "{nines}");
}

/// With W=3, puts fail for a third of the run.
#[test]
fn latency_curve_levels_off_at_failure_rate() {
    let lowest = coordinate(&plotted_points(&run_sweep(&outage()), "--figure latency-put", 2), "y", "Fraction");
    assert!((lowest - 1.0 / 3.0).abs() < 0.1, "{lowest}");
}

#[test]
fn figures_show_the_benefit_of_repair() {
    let folder = run_sweep(&lost_disk(&["200ms", "1h"], 1));
    let [frequent, hourly] = [0, 1].map(|setting| plotted_points(&folder, "--figure scorecard", setting));
    let recovery_ms = coordinate(&frequent, "x", "Time to sync");
    assert!(recovery_ms < 4000.0 && coordinate(&hourly, "x", "Time to sync").is_infinite());
    assert!(
        coordinate(&frequent, "x", "Keys out of sync") == 0.0 && coordinate(&hourly, "x", "Keys out of sync") > 0.0
    );

    assert!((coordinate(&plotted_points(&folder, "--figure convergence", 0), "y", "Time") - recovery_ms).abs() < 0.01);
    assert!(folder.run_ok("plot out --all --format csv").contains("sync-time-ms"));
    assert_legible(&drawings(&folder)[..1]);
}

#[test]
fn unfinished_time_is_drawn_beyond_its_lower_bound() {
    let folder = run_sweep(&lost_disk(&["200ms", "1h"], 1));
    for options in ["--figure sync-time-ms", "--y sync.time"] {
        let arrow = &plotted_points(&folder, options, 1)[0];
        assert_eq!([number(arrow, "y"), number(arrow, "y_low")], [f64::INFINITY, 4000.0]);
    }
}

#[test]
fn five_seed_mean_has_confidence_interval_and_unit() {
    let folder = run_sweep(&lost_disk(&["200ms", "1h"], 5));
    let runs = folder.table("out/runs.csv").into_iter().filter(|run| run["setting"] == "0");
    let sizes: Vec<_> = runs.map(|run| number(&run, "anti_entropy.bytes")).collect();
    let mean = sizes.iter().sum::<f64>() / 5.0;
    let variance = sizes.iter().map(|size| (size - mean) * (size - mean)).sum::<f64>() / 4.0;
    // Student's t for 4 degrees of freedom.
    let half_width = 2.776 * (variance / 5.0).sqrt();

    let mark = &plotted_points(&folder, "--y anti_entropy.bytes", 0)[0];
    assert!(((number(mark, "y_high") - mean) / half_width - 1.0).abs() < 0.001, "{mark:?}");
    assert!(mark["y_label"].ends_with("(bytes)"), "{mark:?}");
    folder.assert_exit("plot out --y anti_entropy.bytes --no-title --format csv", 0, &["vs. anti_entropy.every"]);
}

#[test]
fn single_run_has_topic_figures_and_labels_unnamed_fault() {
    let mut scenario = lost_disk(&[], 1);
    scenario.as_object_mut().unwrap().remove("sweep");
    let folder = folder(&[("s.json", &scenario.to_string())]);
    folder.run_ok("run s.json -q -o out");

    folder.run_ok("plot out --y hints -o hints.csv");
    // About 50 puts arrive while the node is down, and it owns three keys in four.
    let hints = number(&folder.table("hints.csv")[0], "x");
    assert!((20.0..60.0).contains(&hints), "{hints}");

    folder.run_ok("plot out --figure timeline --text -o timeline.svg");
    assert!(folder.read("timeline.svg").contains(">n2 down<"));
}

#[test]
fn rename_accepts_the_number_of_an_unnamed_step() {
    let folder = folder(&[("s.json", &outage().to_string())]);
    let script = r#"[{"at":"1s","for":"500ms","crash":"n2"},{"at":"2s","for":"500ms","crash":"n2"}]"#;
    for (flag, out) in [("", "plain"), ("--chaos", "chaos")] {
        folder.run(&format!("run s.json --set sweep=null --set script={script} -q -o {out} {flag}"));
        let rules = "--rename step-0=first --rename step-1=second";
        folder.run_ok(&format!("plot {out} --figure timeline {rules} --text -o timeline.svg"));
        let svg = folder.read("timeline.svg");
        assert_eq!([">first<", ">second<"].map(|label| svg.matches(label).count()), [1, 1], "{out}");
    }
}

#[test]
fn runs_without_requested_faults_are_warned_about_and_counted() {
    let dir = crate::common::copy_fixtures(&["figures"]);
    let short = "crash-rate.json --set duration=10s --set sweep.axes={\"w\":[1,3]} --set chaos.crash.every=2s";
    for command in ["validate", "sweep -o out"] {
        dir.assert_exit(&format!("{command} {short}"), 0, &["chaos.present=1"]);
    }
    // Only one of the three seeds has crashes.
    dir.run_ok("plot out --figure latency-put --format svg -o some");
    assert!(dir.read("some/latency-put.svg").contains("faults in 2 of 6 runs"));

    let output = dir.assert_exit(&format!("sweep -o all {short} --set chaos.present=1"), 0, &[]);
    dir.run_ok("plot all --figure latency-put --format svg -o every");
    assert!(!output.contains("half of the runs") && !dir.read("every/latency-put.svg").contains("faults in"));
}
