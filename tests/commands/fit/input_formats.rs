//! Tests the input formats that `fit` accepts for measured latencies.

use dynamo_sim::{InputFile, Measurements};

use super::{compare_measured, parse_measurements, small};
use crate::common::{folder, has_all, root};

/// Returns the name of each series in `text`, with its `(quantile, milliseconds)` points.
fn parse_series(text: &str) -> Vec<(String, Vec<(f64, f64)>)> {
    let fit = compare_measured(&small(), text);
    let points = |series: &dynamo_sim::ComparedSeries| {
        series.quantiles.iter().map(|quantile| (quantile.fraction, quantile.measured_ms)).collect()
    };
    fit.series().iter().map(|series| (series.name.clone(), points(series))).collect()
}

fn fixture(name: &str) -> String {
    crate::common::read(root().join("tests/data/import").join(name))
}

/// Returns the `Debug` output of the parsed measurements, without running a simulation.
fn debug_measurements(text: &str) -> String {
    format!("{:?}", parse_measurements(&[("", text)]))
}

/// Returns the operation and quantiles of each series, as comparable strings.
pub(super) fn points(text: &str) -> Vec<String> {
    labelled_points("", text)
}

pub(super) fn labelled_points(label: &str, text: &str) -> Vec<String> {
    let between =
        |series: &str, from: &str, to: &str| series.split_once(from).unwrap().1.split_once(to).unwrap().0.to_string();
    let summarize = |series: &str| between(series, "kind: ", ",") + &between(series, "points: ", "]");
    format!("{:?}", parse_measurements(&[(label, text)])).split("Series {").skip(1).map(summarize).collect()
}

#[test]
fn parses_unedited_load_generator_and_dashboard_output() {
    let table = "quantile,get_ms,put_ms\n0.5,1.2,1\n0.95,2,1.7\n0.99,2.5,2.1\n";
    let percents = "op,50%,95%,99%\nread,1.2ms,2ms,2.5ms\nwrite,1ms,1.7ms,2.1ms\n".to_string();
    let reports = [include_str!("../../data/fit/files/stress.txt"), include_str!("../../data/fit/files/latte.txt")];
    let german = reports[0].replace("1.2 ms", "1,2 ms");
    for text in [
        fixture("ycsb-summary.txt"),
        fixture("percentiles-across.csv"),
        percents,
        german,
        reports[0].into(),
        reports[1].into(),
    ] {
        assert_eq!(points(&text), points(table), "{text}");
    }
    assert!(reports.iter().all(|text| debug_measurements(text).contains(r#"level: Some("local_one")"#)
        && debug_measurements(text).contains("ignoring the request rate")));
    assert_eq!(points(&fixture("dashboard-p99.csv")), points("quantile,get_ms,put_ms\n0.99,9.56,6.51\n"));
    for name in ["ycsb-raw.csv", "stress-tags.hdr"] {
        assert_eq!(debug_measurements(&fixture(name)).matches("count: Some(300)").count(), 2, "{name}");
        assert!(points(&fixture(name))[1].starts_with("Some(Put)"), "{name}");
    }
}

#[test]
fn uses_only_latency_column_and_names_it() {
    let extra = fixture("samples-extra-column.csv");
    let plain = extra.replace(",read_timeout_ms", "").replace(",5000", "");
    let upper = fixture("samples-outcome-upper.csv");
    for text in [&extra, &upper, &upper.replace("outcome", "Status"), &(upper.clone() + "read,5000,TIMEOUT\n")] {
        assert_eq!(points(text), points(&plain));
    }
    assert!(debug_measurements(&extra).contains(r#"from \"latency_ms\"; ignored columns: \"read_timeout_ms\""#));
}

#[test]
fn cassandra_stress_response_time_is_preferred_to_service_and_wait_time() {
    let log = fixture("stress-tags.hdr");
    let as_gets = |end: &str| log.lines().last().unwrap().replace("WRITE-st", &format!("READ{end}")) + "\n";
    assert_eq!(points(&(log.clone() + &as_gets("-wt"))), points(&log));
    assert_eq!(points(&(log.clone() + &as_gets("-rt")))[0].replace("Get", "Put"), points(&log)[1]);
}

#[test]
#[ignore = "slow"]
fn proxyhistograms_bucket_edge_maps_to_bucket_midpoint() {
    for (micros, expected) in [("1629.72", 1.4877), ("1597.00", 1.4579), ("1600.00", 1.6)] {
        let ms = parse_series(&format!("proxy histograms\nPercentile Read Latency\n50% {micros}\n"))[0].1[0].1;
        assert!((ms - expected).abs() < 1e-4, "{micros}: {ms}");
    }
}

#[test]
#[ignore = "slow"]
fn parses_common_quantile_notations() {
    let expected = [("get".to_string(), vec![(0.5, 2.0), (0.999, 8.5)])];
    for text in [
        "quantile,get_ms\n0.5,2\n0.999,8.5\n1,90\n",
        "Percentile;Read latency (us)\r\n99.9;8500\r\n50;2000\r\n",
        "op,quantile,latency\nread,p50,2ms\nread,99.9%,8.5ms\nscan,p50,1s\n",
        "$ nodetool proxyhistograms\nPercentile Write Latency Read Latency\n50% NaN 2000,00\n99.9% NaN 8500,00\n$ ",
    ] {
        assert_eq!(parse_series(text), expected, "{text}");
    }
}

#[test]
fn sample_quantile_needs_ten_samples_above_it() {
    let rows: String = (1..=200).rev().map(|ms| format!("app,{ms}\n")).collect();
    let points = vec![(0.1, 20.0), (0.25, 50.0), (0.5, 100.0), (0.75, 150.0), (0.9, 180.0), (0.95, 190.0)];
    assert_eq!(parse_series(&format!("client,put_ms\n{rows}")), [("put of app".to_string(), points)]);
}

#[test]
#[ignore = "slow"]
fn scenario_matches_its_own_latency_log_and_table() {
    let folder = folder(&[("small.json", super::SMALL)]);
    folder.run_ok("run small.json --set duration=10s -o run");
    for file in ["latency.hlog", "latency.csv"] {
        let printed =
            folder.run_ok(&format!("fit small.json --measured run/{file} --samples 4000 --format json --force"));
        let fit: serde_json::Value = serde_json::from_str(&printed).unwrap();
        assert!(fit["series"][0]["op"] == "get" && fit["series"][1]["op"] == "put", "{printed}");
        assert_eq!(fit["warnings"], serde_json::json!([]), "{printed}");
    }
    let slower =
        folder.run_ok("fit small.json --measured get,tag:ops.ok,unit:us=run/latency.hlog --samples 4000 --force");
    assert!(slower.contains("-100%"), "{slower}");
}

#[test]
fn scans_cleanups_and_failed_reads_are_not_gets() {
    let runs = fixture("../workloads/ycsb-runs-as-a-table.csv");
    let without_time: String = runs.lines().flat_map(|line| [line.split_once(',').unwrap().1, "\n"]).collect();
    let gets = "quantile,get_us\n0.95,820\n0.99,1040\n";
    for text in [&runs, &runs.replace("CLEANUP", "READ-FAILED"), &without_time] {
        assert_eq!([points(text), labelled_points("get", text)], [points(gets), points(gets)], "{text}");
    }
    assert_eq!(points(&runs.replace("READ", "UPDATE")), points(&gets.replace("get", "put")));
    assert_eq!(labelled_points("get", "read_p95_us,read_p99_us,scan_p99_us\n820,1040,9000\n"), points(gets));
}

#[test]
fn hdr_listing_may_repeat_rounded_percentiles() {
    let read = labelled_points("get,unit:ms", &fixture("../workloads/spectrum.hgrm"));
    assert_eq!(read, points("quantile,get_ms\n0.5,1.1\n0.9,2\n0.990625,5\n"));
}

#[test]
fn malformed_file_is_rejected_with_line_number() {
    for (text, expected) in [
        ("quantile,get_ms\n0.5,4\n0.9,3\n", &["m.txt:3:", "lower than", "line 2"][..]),
        ("quantile,get_ms\n0.5,4\n0.5,4\n", &["m.txt:3:", "duplicate quantile", "line 2"]),
        ("quantile,get\n0.5,4\n", &["unit"]),
        ("get_ms\n1\n2\n", &["at least 20"]),
        ("a letter\nto somebody\n", &["m.txt:", "no latencies", "nodetool proxyhistograms"]),
        ("", &["m.txt:", "no latencies", "nodetool proxyhistograms"]),
        ("read_local_ms,read_remote_ms\n1,2\n", &["m.txt:1:", "read_local_ms", "read_remote_ms"]),
        ("time,read_avg_ms\n1,2\n", &["m.txt:1:", "read_avg_ms", "samples", "percentiles"]),
        ("op,mode,p50_ms\nread,a,1\nread,b,2\n", &["m.txt:3:", "duplicate quantile", "line 2"]),
        ("Latency median : 1.0 ms\nLatency median : 2.0 ms\n", &["m.txt:2:", "line 1", "percentile"]),
        ("a/b histograms\nPercentile Read Latency\n50% 10\n", &["m.txt:2:", "tablehistograms", "storage"]),
        ("proxy histograms\nPercentile Read Latency\n50% 0.00\n", &["no request latencies"]),
    ] {
        let error = Measurements::default().with("", &InputFile::from_text("m.txt", text)).unwrap_err().to_string();
        assert!(has_all(&error, expected), "{text:?}: {error}");
    }
}

#[test]
fn go_ycsb_uses_last_line_per_operation() {
    let line = |name: &str, count: u32, percentiles: &str| {
        format!(
            "{name:6} - Takes(s): 9.0, Count: {count}, OPS: 9.0, Avg(us): 900, Min(us): 500, Max(us): 2400, {percentiles}\n"
        )
    };
    let run = [
        line("READ", 1_000, "50th(us): 700, 99th(us): 900"),
        "Run finished, takes 20.1s\n".into(),
        line("READ", 2_000, "50th(us): 1100, 99th(us): 2100"),
        line("READ_ERROR", 5, "50th(us): 600, 99th(us): 700"),
        line("TOTAL", 4_000, "50th(us): 1150, 99th(us): 2150"),
        line("UPDATE", 2_000, "50th(us): 1200, 99th(us): 2200"),
    ]
    .concat();
    assert_eq!(points(&run), points("quantile,get_ms,put_ms\n0.5,1.1,1.2\n0.99,2.1,2.2\n"));
    assert!(debug_measurements(&run).contains("line 4 reports failed requests"));
    let error = Measurements::default().with("", &InputFile::from_text("m.txt", &run.repeat(2))).unwrap_err();
    assert!(error.to_string().starts_with("m.txt:7: the file contains more than one run"), "{error}");
    // These percentiles are the upper edges of 1 ms buckets. Clipped to the reported minimum and maximum, the buckets
    // span 0.5 to 1 ms and 2 to 2.4 ms, and their midpoints are used.
    let in_buckets = line("READ", 2_000, "95th(us): 1000, 99th(us): 3000");
    assert_eq!(points(&in_buckets), points("quantile,get_ms\n0.95,0.75\n0.99,2.2\n"));
}

#[test]
fn response_code_is_parsed_as_outcome() {
    let rows = "1700000000000,GET,4,200\n1700000000001,PUT,6,204\n1700000000002,GET,1,503\n".repeat(20);
    let text = format!("Start Time,Request Type,Latency,Response Code\n{rows}");
    assert_eq!(labelled_points("unit:ms", &text), points("quantile,get_ms,put_ms\n0.5,4,6\n"));
}

#[test]
fn latte_output_with_multi_request_cycles_is_rejected() {
    let three = fixture("latte-three-requests.txt");
    let error = Measurements::default().with("", &InputFile::from_text("m.txt", &three)).unwrap_err().to_string();
    assert!(error.starts_with("m.txt:10: req/op:"), "{error}");
    let one = three.replace(" 3.0\n", " 1.0\n").replace(" 800", " 008");
    assert!(
        debug_measurements(&one).contains("line 8 reports failed requests")
            && !debug_measurements(&one).contains("req/op")
    );
    assert!(!debug_measurements(&one.replace(" 008", " 0")).contains("failed requests"));
    assert!(debug_measurements(include_str!("../../data/fit/files/latte.txt")).contains("req/op"));
}

#[test]
fn ycsb_histogram_values_are_read_as_lower_bucket_edges() {
    let text = fixture("ycsb-histogram.txt");
    // P95 lies between the minimum of 1.1 ms and 2 ms, and P99 between 2 ms and 3 ms.
    let expected = points("quantile,get_ms\n0.95,1.55\n0.99,2.5\n");
    let old = text
        .replace("LatencyVariance", "Average")
        .replace("(us), 1000\n", "(ms), 1\n")
        .replace("(us), 2000", "(ms), 2");
    assert_eq!([points(&text), points(&old)], [expected.clone(), expected]);
    let fast = text.replace("1100", "200").replace("3400", "2400").replace("(us), 1000\n", "(us), 0\n");
    assert_eq!(points(&fast), points("quantile,get_ms\n0.95,0.6\n0.99,2.2\n"));
    assert!(debug_measurements(&(text + "[READ], Return=ERROR, 7\n")).contains("line 11 reports failed requests"));
}

#[test]
fn operation_column_is_recognized_under_any_header() {
    let text = format!("label,latency_ms\n{}", "get,1\nput,2\n".repeat(20));
    assert_eq!(points(&text), points("quantile,get_ms,put_ms\n0.5,1,2\n"));
}

#[test]
fn percentile_column_selects_its_family() {
    let table = "operation,count,p50_ms,p95_ms,p99_ms,send_lag_p50_ms,send_lag_p95_ms,send_lag_p99_ms\n\
                 read,20000,1.4,2.1,3.3,0.05,0.2,0.6\n";
    for (label, row) in [("column:p50_ms", "1.4,2.1,3.3"), ("column:send_lag_p99_ms", "0.05,0.2,0.6")] {
        let alone = format!("operation,count,p50_ms,p95_ms,p99_ms\nread,20000,{row}\n");
        assert_eq!(labelled_points(label, table), points(&alone), "{label}");
    }
}
