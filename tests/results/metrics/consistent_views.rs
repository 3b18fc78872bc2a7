//! Tests that a metric has the same value in all views, includes all seeds, and never shows a failure as fast.

use super::{assert_near, assert_output, csv_column, plotted_values, report_data};
use crate::common::{Folder, copy_fixtures, has_all};

fn inputs() -> Folder {
    copy_fixtures(&["numbers"])
}

#[test]
fn fraction_is_pooled_however_it_is_requested() {
    let folder = inputs();
    assert_output(&folder, "sweep shares.json -o out --show 'ops.success in down'", 0, &["83.6%"]);
    for options in ["--y 'ops.success in down'", "--y ops.success --window down"] {
        assert_near(&plotted_values(&folder, options, &[("r", "3")]), &[0.836], 0.001);
    }
    let during = plotted_values(&folder, "--y 'ops.success in during'", &[("r", "3")]);
    folder.run_ok("plot out --figure availability -o a.csv");
    assert_near(&csv_column(&folder, "a.csv", &[("r", "3")], "y"), &during, 1e-6);
    let median = csv_column(&folder, "out/windows.csv", &[("r", "3"), ("window", "down")], "ops.success");
    assert_near(&plotted_values(&folder, "--y 'ops.success in down' --medians", &[("r", "3")]), &median, 1e-5);
}

#[test]
fn pooled_value_includes_slow_seeds_and_shows_seed_range() {
    let folder = inputs();
    assert_output(&folder, "run f1-slow-seeds-drop-out.json -o out", 0, &["(seeds 1.", "to 60"]);
    assert_near(&plotted_values(&folder, "--x window --y get.latency.p99", &[("x", "mid")]), &[60.0], 0.02);
    assert_output(&folder, "plot out --x window --y get.latency.p50 --no-title", 0, &["varies widely", "to 60"]);
}

#[test]
#[ignore = "slow"]
fn outage_shows_as_failure_rate_in_buckets_runs_and_sweeps() {
    let folder = inputs();
    assert_output(&folder, "run f2-an-outage-looks-fast.json -o out --show 'get.latency.p99 in down'", 0, &["% fail"]);
    assert_output(&folder, "plot out --x time --y get.latency.p99 --no-title", 0, &["100% fail"]);
    // A get at ALL crosses to the other region and back.
    let times =
        plotted_values(&folder, "--x time --y get.latency.p99", &[("y_label", "P99 of gets with failures (ms)")]);
    assert!(!times.is_empty() && times.iter().all(|ms| *ms > 80.0), "{times:?}");
    // `during` also includes the gets that were answered while an earlier one was waiting for the other region.
    let cell = report_data(&folder)["numbers"]["get.latency.p99_ms in during"]["cells"][0].clone();
    assert!(cell["text"].as_str().unwrap().strip_suffix("% fail").unwrap().parse::<f64>().unwrap() > 95.0, "{cell}");
    assert_output(&folder, "sweep two-faults.json --show 'get.latency.p99 in down'", 0, &["100% fail"]);
    folder.run_ok("sweep two-faults.json -o plain");
    assert_output(&folder, "report plain --text --show 'get.latency.p99 in down'", 0, &["100% fail"]);
}

#[test]
#[ignore = "slow"]
fn partially_recorded_metric_or_series_is_reported_missing() {
    let folder = inputs();
    let more = r#"--show 'hints.created at n3' --set series=["ops.count"]"#;
    assert_output(&folder, &format!("sweep part.json -o grown --seeds 2 {more}"), 0, &[]);
    folder.run_ok(r#"sweep part.json -o grown --seeds 4 --set series=["ops.count"]"#);
    assert_output(&folder, "report grown --text --show 'hints.created at n3'", 0, &["mean of 4 seeds"]);
    assert_output(&folder, "sweep part.json -o a --seeds 4 --shard 1/2 --show 'hints.created at n3'", 0, &[]);
    folder.run_ok("sweep part.json -o b --seeds 4 --shard 2/2");
    folder.run_ok("merge part.json a b -o merged");
    assert_output(&folder, "report merged --text --show 'hints.created at n3'", 2, &["results do not include"]);
    for (seeds, series) in [(2, &["ops.count", "get.count"][..]), (4, &["ops.count"])] {
        let mut file = folder.json("part.json");
        file["show"] = serde_json::json!({ "figures": [{ "x": "time", "y": series }] });
        folder.write("over-time.json", file.to_string());
        folder.run_ok(&format!("sweep over-time.json -o series --seeds {seeds}"));
    }
    assert_output(&folder, "plot series --x time --y get.count", 0, &[]);
    assert!(folder.read("series/series.csv").contains("get.count"));
}

fn requested_cells(folder: &Folder, results: &str) -> Vec<serde_json::Value> {
    let summary = folder.json(&format!("{results}/summary.json"));
    let requested = summary["columns"].as_array().unwrap().iter().filter(|column| column["asked"] == true);
    requested.map(|column| column["cells"][0].clone()).collect()
}

#[test]
#[ignore = "slow"]
fn metric_is_independent_of_other_windows_and_sharding() {
    let folder = inputs();
    let show = "--show 'get.latency.p90 in f' --show 'ops.throughput in f' --show 'siblings.mean in f'";
    let sweep = |options: &str| assert_output(&folder, &format!("sweep part.json --seeds 4 {show} {options}"), 0, &[]);
    sweep("-o fresh");
    sweep(r#"-o window --set windows={"w":{"from":"0s","to":"1s"}}"#);
    sweep("-o setting --axis w=1,2,3");
    let mut file = folder.json("part.json");
    file["script"].as_array_mut().unwrap().push(serde_json::json!({ "at": "1900ms", "crash": { "nodes": "n4" } }));
    sweep(&format!("-o fault --set script={}", file["script"]));
    folder.run_ok("sweep part.json --seeds 2 -o extended");
    sweep("-o extended");
    sweep("-o a --shard 1/2");
    sweep("-o b --shard 2/2");
    assert_output(&folder, &format!("merge part.json a b -o merged {show}"), 0, &[]);
    let fresh = requested_cells(&folder, "fresh");
    assert!(fresh.len() == 3 && fresh.iter().all(|cell| cell["value"].is_number()));
    for other in ["window", "setting", "fault", "extended", "merged"] {
        assert_eq!(requested_cells(&folder, other), fresh, "{other}");
    }
}

#[test]
#[ignore = "slow"]
fn blank_cell_shows_correct_reason() {
    let folder = inputs();
    assert_output(&folder, "sweep blank-cell.json -o out --show 'get.latency.p99 in down'", 0, &["1.71"]);
    assert_near(&plotted_values(&folder, "--y 'get.latency.p99 in down'", &[("second", "6s")]), &[1.72], 0.01);
    let off = "run smallest --set cluster.read_repair=off --show read_repair.writes --show read_repair.writes_per_read";
    assert_output(&folder, off, 0, &["read_repair.writes off", "read_repair.writes_per_read off"]);
}

#[test]
fn region_metrics_equal_those_of_its_only_group() {
    let folder = inputs();
    folder.run_ok("run f4-a-region-starts-late.json");
    let series = r#"'series=["fresh_at(5ms) of in_a","fresh_at(5ms) of region:a"]'"#;
    assert_output(&folder, &format!("run region-visibility.json -o out --set duration=2s --set {series}"), 0, &[]);
    let summary = folder.json("out/summary.json");
    assert_eq!(summary["expect"][0]["value"], summary["expect"][1]["value"]);
    let series_values = |cell| csv_column(&folder, "out/series.csv", &[cell], "value");
    assert!(
        series_values(("region", "a")).len() >= 2
            && series_values(("region", "a")) == series_values(("client", "in_a"))
    );
}

#[test]
#[ignore = "slow"]
fn closed_loop_stall_is_plotted_without_bucket_advice() {
    let folder = inputs();
    for bucket in ["1s", "3s"] {
        folder.run_ok(&format!("run f3-advice-erases-a-stall.json -o out --force --set measure.bucket={bucket}"));
        let output = assert_output(&folder, "plot out --x time --y get.latency.p99", 0, &["closed-loop clients"]);
        assert!(!output.contains("for longer buckets"), "{output}");
        let counts = plotted_values(&folder, "--x time --y get.latency.p99", &[("y_label", "Number of gets")]);
        assert!(counts.iter().any(|count| *count < 0.4 * counts[0]), "{counts:?}");
    }
}

#[test]
fn hint_refused_by_several_stand_ins_is_dropped_once() {
    let folder = inputs();
    assert_output(&folder, r#"run dropped-hints.json -o out --set series=["hints.dropped"]"#, 0, &["hints.dropped 7"]);
    assert_eq!(csv_column(&folder, "out/series.csv", &[], "value"), [6.0, 1.0]);
    // With room for all ten hints, a refusal only passes the hint to another node.
    assert_output(&folder, "run dropped-hints.json --set cluster.hints.max_per_node=4", 0, &["hints.dropped 0"]);
}

#[test]
fn sampled_gauge_is_not_described_as_always_zero() {
    let folder = inputs();
    folder.run_ok("run one-write -o out");
    let output = assert_output(
        &folder,
        "plot out --figure timeline --no-title",
        0,
        &["Pending hints: not drawn, because the value is 0 at the end of every time bucket"],
    );
    assert!(!output.contains("always"), "{output}");
}

#[test]
fn report_names_omitted_figures() {
    let folder = inputs();
    folder.run_ok("run rename.json -o out");
    assert!(
        report_data(&folder)["omissions"].as_str().is_some_and(|text| has_all(text, &["`figure-1`", "cannot draw"]))
    );
}

#[test]
fn node_order_in_metric_name_is_irrelevant() {
    let folder = inputs();
    assert_output(&folder, "sweep part.json --seeds 2 -o out --show 'hints.created at n3 n1'", 0, &[]);
    let [first, second] =
        ["n3 n1", "n1 n3 n1"].map(|nodes| plotted_values(&folder, &format!("--y 'hints.created at {nodes}'"), &[]));
    assert!(first == second && first[0] > 0.0);
}

#[test]
fn per_seed_expectation_shows_seed_range() {
    let folder = inputs();
    let output = assert_output(
        &folder,
        r#"sweep part.json --seeds 3 --where w=1 --details -o out --set expect=[{"metric":"ops.count","at_least":1}]"#,
        0,
        &[],
    );
    let mut counts = csv_column(&folder, "out/runs.csv", &[], "ops.count");
    counts.sort_by(f64::total_cmp);
    assert!(output.contains(&format!("{} to {} expected", counts[0], counts[2])), "{output}");
}

/// About 300 hints are pending, and at most a few are delivered in five seconds.
#[test]
fn pending_hints_are_marked_as_never_drained() {
    let file = r#"{ "version": 2, "duration": "4s", "settle": "4s", "sweep": { "seeds": 2 },
        "cluster": { "nodes": 4, "hints": { "scan_every": "1s", "throttle": "1kB/s" }, "anti_entropy": "off" },
        "clients": [{ "rate": "200/s", "mix": { "put": 1 } }], "script": [{ "at": "1s", "for": "2s", "crash": "n1" }] }"#;
    let folder = crate::common::folder(&[("s.json", file)]);
    folder.run_ok("sweep s.json -o out --show hints.drain_time");
    assert_eq!(folder.json("out/summary.json")["columns"][0]["cells"][0]["never"], true);
}

#[test]
fn tries_metric_is_stored_only_if_clients_retry() {
    for (retries, tries) in [(0, None), (1, Some(1.0))] {
        let file = serde_json::json!({
            "version": 2, "duration": "1s", "cluster": { "nodes": 3 }, "clients": [{ "rate": "50/s", "retries": retries }]
        });
        let folder = crate::common::folder(&[("s.json", &file.to_string())]);
        folder.run_ok("run s.json -o out");
        assert_eq!(folder.json("out/summary.json")["metrics"]["ops.tries"].as_f64(), tries);
    }
}
