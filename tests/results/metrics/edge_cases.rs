//! Tests the metrics that the command line reports for large runs and at window boundaries.

use serde_json::Value as Json;

use super::assert_output;
use crate::common::{Folder, copy_fixtures};

/// Runs `command` with `--show` for each name, and returns those cells for the first setting.
fn show_cells<const N: usize>(folder: &Folder, command: &str, names: [&str; N]) -> [Json; N] {
    let shown: String = names.iter().map(|name| format!(" --show '{name}'")).collect();
    assert_output(folder, &format!("{command}{shown} --set expect=[] -o out --force"), 0, &[]);
    let columns = folder.json("out/summary.json")["columns"].as_array().unwrap().clone();
    let name =
        |column: &Json| format!("{} {}", column["of"].as_str().unwrap(), column["narrowed"].as_str().unwrap_or(""));
    names.map(|wanted| columns.iter().find(|column| name(column).trim() == wanted).expect(wanted)["cells"][0].clone())
}

fn show_values<const N: usize>(command: &str, names: [&str; N]) -> [f64; N] {
    show_cells(&copy_fixtures(&["numbers"]), command, names)
        .map(|cell| cell["value"].as_f64().unwrap_or_else(|| panic!("{cell}")))
}

#[test]
#[ignore = "slow"]
fn unrelated_failures_are_not_attributed_to_fault() {
    let [before, span] =
        show_values("sweep lossy.json --seeds 20", ["ops.success in before", "ops.success in first2s"]);
    assert!((before - span).abs() < 2e-4 && before < 0.997, "{before} {span}");
    let [during, away] = show_values("run lossy.json --set r=3", ["ops.success in during", "ops.success in away"]);
    assert!((during - away).abs() < 0.03 && away < 0.5, "{during} {away}");
}

#[test]
fn bound_violated_only_by_in_flight_operations_warns() {
    let folder = copy_fixtures(&["numbers"]);
    let run = |limit: &str| {
        let expect = format!(r#"--set 'expect=["ops.success in loss >= {limit}"]'"#);
        assert_output(&folder, &format!("run region-lost.json --set sweep=null {expect} --force"), 0, &[])
    };
    let (strict, loose) = (run("99.9%"), run("99%"));
    assert!(strict.contains("in flight") && !strict.contains("during loss"), "{strict}");
    assert!(!loose.contains("in flight"), "{loose}");
    let sweep =
        r#"sweep region-lost.json --set sweep.axes={} --seeds 2 --set 'expect=["ops.success in loss >= 99.9%"]'"#;
    assert_output(&folder, sweep, 0, &["in flight"]);
    let count = r#"run region-lost.json --set sweep=null --set 'expect=["ops.failures.timeout in loss <= 5"]' --force"#;
    assert_output(&folder, count, 0, &["in flight"]);
}

#[test]
#[ignore = "slow"]
fn stale_age_beyond_checker_memory_is_lower_bound() {
    let folder = copy_fixtures(&["numbers"]);
    folder.assert_exit("run old-writes.json", 3, &["at least 36", "record of recent writes"]);
    folder.assert_exit("sweep old-writes.json --seeds 2 --axis w=1,2 -o out", 3, &["settings ≥ 3"]);
    folder.assert_exit("plot out --y stale.age.max --no-title", 0, &["lower bound", "a read missed"]);
}

#[test]
#[ignore = "slow"]
fn possibly_forgotten_violations_cause_warning() {
    let (folder, warning) = (copy_fixtures(&["numbers"]), "may be undercounted");
    // 2,000 sessions and 100 keys make 200,000 session-key pairs, which is more than the checker remembers.
    let run = "run old-writes.json --set expect=[] --force --details";
    folder.assert_exit(&format!("{run} --set clients.w.count=2000"), 0, &["session guarantees", warning]);
    assert!(!folder.run_ok(run).contains(warning));

    let reading = r#"run old-writes.json --set expect=[] --force --set clients.w.count=2000 --set clients.w.stop=104s
        --set clients.w.mix={"get":1,"put":9}"#;
    folder.assert_exit(reading, 0, &["At least ", "read-your-writes"]);
}

#[test]
fn percentile_of_hours_is_not_clamped_by_histogram() {
    // A write is vulnerable until the 6 h outage ends, so those at its start wait longest. Writes arrive evenly over 7
    // h, so the slowest 1% arrive in the outage's first 0.01 × 7 h (about 4 min).
    let [p99] = show_values("run long-outage.json", ["vulnerability.p99"]);
    assert!((p99 / 1e3 - (6.0 * 3600.0 - 0.01 * 7.0 * 3600.0)).abs() < 150.0, "{p99}");
}

#[test]
fn latencies_of_hours_are_stored_and_pooled() {
    let folder = copy_fixtures(&["numbers"]);
    let slow = r#"{ "version": 2, "duration": "4h", "cluster": { "nodes": 3, "membership": { "gossip_every": "never" }, "anti_entropy": "off",
        "storage": { "read": "3h", "workers": "unlimited" }, "coordination": { "timeout": "9h", "peer_timeout": "never" } },
        "clients": [{ "count": 20, "operations": 20, "arrival": "closed", "timeout": "never", "mix": { "get": 1 } }] }"#;
    folder.write("slow.json", slow);
    for command in ["run slow.json", "sweep slow.json --seeds 2"] {
        let [median] = show_cells(&folder, command, ["get.latency.p50"]);
        assert!((median["value"].as_f64().unwrap() / 3.6e6 - 3.0).abs() < 0.003, "{median}");
        folder.run_ok("replay out");
    }
}

#[test]
fn node_retaining_deleted_keys_has_not_recovered() {
    let folder = copy_fixtures(&["numbers"]);
    for deletes in [r#""remove""#, r#"{"tombstone":{"keep":"10s"}}"#] {
        let run = format!("run missed-deletes.json --set 'cluster.deletes={deletes}' --force");
        assert_output(&folder, &run, 1, &["recovery.time stalled"]);
        // With hints, the node learns of the deletes.
        assert_output(
            &folder,
            &format!(r#"{run} --set 'cluster.hints={{"holder":"coordinator","scan_every":"100ms"}}' --set expect=[]"#),
            0,
            &[],
        );
        let recovery = folder.json("results/missed-deletes/run-1/summary.json")["metrics"]["recovery.time_ms"].clone();
        assert!(recovery.as_f64().is_some_and(|ms| ms > 0.0 && ms < 3_000.0), "{deletes}: {recovery}");
    }
}

#[test]
#[ignore = "slow"]
fn immediate_reads_cannot_measure_visibility_time() {
    let folder = copy_fixtures(&["numbers"]);
    folder.assert_exit("run read-back.json", 3, &["started late enough"]);
    let [pooled] = show_cells(&folder, "sweep read-back.json --seeds 2", ["visibility.p99"]);
    assert_eq!(pooled["at_least"].as_f64(), Some(0.0), "{pooled}");
    let chosen = folder.assert_exit("choose read-back.json --axis r=1 --budget 5", 3, &["started late enough"]);
    assert!(!chosen.contains("settle"), "{chosen}");
}

#[test]
fn freshness_combines_paired_and_unpaired_groups() {
    let [all, app, probe] =
        show_values("run pairs.json", ["fresh_at(0s)", "fresh_at(0s) of app", "fresh_at(0s) of probe"]);
    // `app` reads 1,000 times per second and `probe` 300 times, so the overall value weights them 1 to 0.3.
    assert!(probe == 1.0 && (all - (app + 0.3) / 1.3).abs() < 0.02, "{all} {app}");
    let folder = copy_fixtures(&["numbers"]);
    folder.run(r#"run pairs.json --set series=["fresh_at(0s)"] --set measure.bucket=1s -o out"#);
    let first: f64 = folder.table("out/series.csv")[0]["value"].parse().unwrap();
    assert!((first - all).abs() < 0.1, "{first}");
}

#[test]
fn late_reads_do_not_mask_group_with_immediate_reads() {
    let folder = copy_fixtures(&["numbers"]);
    let late = "pairs.json --set cluster.read_repair=on --set clients.probe.read_after=5ms --set clients.app.keys=new";
    for command in [format!("run {late}"), format!("sweep {late} --seeds 2")] {
        let [visible, fresh] = show_cells(&folder, &command, ["visibility.p99", "fresh_at(5ms)"]);
        assert!(visible["at_least"] == 0.0 && fresh["value"].is_null(), "{command}: {visible} {fresh}");
    }
}

#[test]
fn failure_counts_once_for_repeating_fault() {
    let [for_step, total] = show_values("run flap.json", ["faults.failures of flap", "faults.failures"]);
    assert_eq!(for_step, total);
}

#[test]
fn whole_run_vulnerability_excludes_warmup_writes() {
    assert_eq!(show_values("run warm-up.json", ["vulnerability.p90", "vulnerability.p90 in same"]), [0.0; 2]);
}

#[test]
fn stale_get_within_update_is_not_separate_operation() {
    let command = "run updates.json --set cluster.coordination=null --set clients.0.retries=0";
    let [ops, updates, gets] = show_values(command, ["ops.goodput", "update.goodput", "get.goodput"]);
    assert!(ops == updates && gets < 0.8 * updates, "{ops} {updates} {gets}");
}

#[test]
fn user_defined_windows_are_not_treated_as_faults() {
    let folder = copy_fixtures(&["numbers"]);
    let [during] = show_cells(&folder, "sweep chaos-windows.json --axis r=3,1", ["get.success in during"]);
    folder.run_ok("plot out --figure availability -o worst.csv");
    let plotted = folder.table("worst.csv");
    let matches_during =
        |text: &String| text.parse().is_ok_and(|value: f64| (value - during["value"].as_f64().unwrap()).abs() < 1e-4);
    assert!(plotted.iter().flat_map(|row| row.values()).any(matches_during), "{during}: {plotted:?}");
}
