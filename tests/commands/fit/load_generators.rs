//! Tests `fit` on the default output of load generators, and on a scenario that is already calibrated.

use serde_json::Value as Json;

use crate::common::{Folder, assert_line, folder, read, text};

fn measurement_folder(measured: &str) -> Folder {
    folder(&[("s.json", &read("tests/data/fit/at-quorum.json")), ("m", measured)])
}

fn series(folder: &Folder, options: &str) -> Vec<Json> {
    let output = folder.run(&format!("fit s.json --force --format json {options}"));
    let fit: Json = serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{}", text(&output.stderr)));
    fit["series"].as_array().unwrap().clone()
}

/// Returns the name of each series with its lowest measured quantile.
fn summarize_series(folder: &Folder, options: &str) -> String {
    let series = series(folder, &format!("--samples 4000 {options}"));
    let describe = |entry: &Json| {
        format!("{} {}", entry["name"].as_str().unwrap(), entry["quantiles"][0]["measured_ms"].as_f64().unwrap())
    };
    series.iter().map(describe).collect::<Vec<_>>().join(", ")
}

fn largest_error(folder: &Folder, options: &str) -> f64 {
    let error =
        |entry: &Json| (entry["simulated_ms"].as_f64().unwrap() / entry["measured_ms"].as_f64().unwrap() - 1.0).abs();
    series(folder, options)
        .iter()
        .flat_map(|entry| entry["quantiles"].as_array().unwrap())
        .map(error)
        .fold(0.0, f64::max)
}

fn assert_fit_never_worse(seeds: std::ops::RangeInclusive<u32>) {
    let folder = measurement_folder(&read("tests/data/fit/already-fits.csv"));
    for seed in seeds {
        let options = format!("--measured level:one=m --set seed={seed}");
        let before = largest_error(&folder, &options);
        let after = largest_error(&folder, &format!("{options} --free network,storage -o fit-{seed}.json"));
        assert!(after <= before, "seed {seed}: from {before} to {after}");
    }
}

#[test]
#[ignore = "slow"]
fn refitting_calibrated_scenario_does_not_increase_error() {
    assert_fit_never_worse(1..=1);
}

#[test]
#[ignore = "too slow for CI"]
fn refitting_does_not_increase_error_for_twenty_seeds() {
    assert_fit_never_worse(1..=20);
}

#[test]
#[ignore = "slow"]
fn reads_levels_from_ycsb_command_line() {
    let report = read("tests/data/fit/ycsb-at-one.txt");
    assert_eq!(summarize_series(&measurement_folder(&report), "--measured m"), "get at one 1.14, put at one 0.946");
    let mixed = measurement_folder(&report.replace("writeconsistencylevel=ONE", "writeconsistencylevel=ALL"));
    assert_eq!(summarize_series(&mixed, "--measured m"), "get at one 1.14, put at all 0.946");
    let reads_only = measurement_folder(&report.replace("writeconsistencylevel", "other"));
    assert_eq!(summarize_series(&reads_only, "--measured m"), "get at one 1.14, put 0.946");
    mixed.assert_refused_with("fit s.json --measured write-level:one=m", 2, &["m:", "writes", "level all", " one"]);
}

#[test]
#[ignore = "slow"]
fn elapsed_time_column_is_not_read_as_latency() {
    let intervals = read("tests/data/input/intervals.csv");
    assert_eq!(summarize_series(&measurement_folder(&intervals), "--measured get=m"), "get 1.5");
    assert_eq!(
        summarize_series(&measurement_folder(&intervals.replace("window", "span")), "--measured get,unit:us=m"),
        "get 1.5"
    );
    let clock = String::from_iter((0..50).map(|second| format!("{second},7\n")));
    measurement_folder(&format!("elapsed,threads\n{clock}")).assert_refused(
        "fit s.json --measured get,unit:ms=m",
        2,
        "increases in regular steps",
    );
}

#[test]
#[ignore = "slow"]
fn latency_columns_are_recognized_by_header() {
    // Reads take 4 ms, of which 3 pass until the first byte. Writes take 12 ms.
    let rows = |row: &dyn Fn(usize, usize) -> String| {
        String::from_iter((0..80).map(|timestamp| row(1_700_000_000_000 + 5 * timestamp, timestamp % 2)))
    };
    for labels in [["read", "write"], ["Read user", "Write user"], ["GET /user", "putUser"]] {
        let rows = rows(&|timestamp, kind| {
            format!("{timestamp},{},{},200,true,{},0\n", [4, 12][kind], labels[kind], [3, 9][kind])
        });
        let failed = "1700000000000,1,read,\"Test failed:\n\n*** received: a\",false,1,0\n".repeat(20);
        let folder = measurement_folder(&format!(
            "timeStamp,elapsed,label,responseCode,success,Latency,Connect\n{rows}{failed}"
        ));
        assert_eq!(summarize_series(&folder, "--measured m"), "get 4, put 12");
        assert_eq!(summarize_series(&folder, "--measured column:Latency=m"), "get 3, put 9");
        folder.assert_refused("fit s.json --measured column:Latncy=m", 2, "Latency");
    }
    let rows =
        rows(&|timestamp, kind| format!("{},{timestamp}000,{}\n", ["READ", "UPDATE"][kind], [4_000, 12_000][kind]));
    let folder = measurement_folder(&format!("operation,timestamp_us,latency_us\n{rows}"));
    assert_eq!(summarize_series(&folder, "--measured m --set clients.app.mix.update=0.3"), "get 4, put 12");
}

#[test]
#[ignore = "slow"]
fn jmeter_transaction_totals_are_ignored() {
    let total = "14,Get checkout,\"Number of samples in transaction : 1, number of failing samples : 0\"";
    let rows = format!("1760000000000,4,Read user,OK,3\n1760000000000,{total},0\n1760000000000,{total},0\n").repeat(80);
    let head = "timeStamp,elapsed,label,responseMessage,Latency\n";
    for head in [head.to_string(), head.to_uppercase(), head.to_lowercase()] {
        assert_eq!(summarize_series(&measurement_folder(&(head + &rows)), "--measured m"), "get 4");
    }
}

#[test]
#[ignore = "slow"]
fn parses_summaries_in_native_tool_formats() {
    let first = |text: &str, label: &str| summarize_series(&measurement_folder(text), &format!("--measured {label}"));
    assert_eq!(first(&read("tests/data/fit/counts-with-a-point.txt"), "m"), "get 1.8");
    assert_eq!(first(&read("tests/data/fit/one-row-of-results.csv"), "m"), "get 1.36");
    let locust = read("tests/data/fit/locust.csv");
    assert_eq!(first(&locust, "get,unit:ms=m"), "get 3");
    let twice = measurement_folder(&format!("{locust}GET,/report,5000,0,5,5,8,16\n")).run("fit s.json --measured m");
    assert_line(&text(&twice.stderr), &["one row", "`get,tag:NAME=FILE`"]);
    assert_eq!(first(&(locust + "POST,/basket,5000,0,5,5,8,16\n,Aggregated,10000,0,4,4,7,15\n"), "m"), "get 3, put 5");
}
