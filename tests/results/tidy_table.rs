//! Tests the terminal's table as data.

use dynamo_sim::Results;

use crate::common::{Folder, folder};

/// One disk serves 500 of 2,000 reads a second, and rejects the rest at once.
const QUEUE: &str = r#"{ "version": 2, "duration": "2s",
    "cluster": { "nodes": 1, "replication": { "n": 1, "r": 1, "w": 1 }, "storage": { "read": "2ms", "queue": { "limit": 3 } } },
    "network": { "within_region": "0s", "client": "0s" }, "clients": [{ "rate": "2000/s", "mix": { "get": 1 } }] }"#;

/// Returns a column of the rows for one measure.
fn column(place: &Folder, measure: &str, name: &str) -> Vec<f64> {
    place.write("table.csv", Results::open(place.join("out")).unwrap().table_csv().unwrap());
    let rows = place.table("table.csv").into_iter().filter(|row| row["measure"] == measure);
    rows.map(|row| row[name].parse().unwrap_or(f64::NAN)).collect()
}

#[test]
fn run_with_many_failures_has_a_notice_and_an_infinite_percentile() {
    let place = folder(&[("s.json", QUEUE)]);
    place.run_ok("run s.json -o out");
    let summary = place.json("out/summary.json");
    assert_eq!(summary["notice_kinds"]["failed_operations"].as_array().map(Vec::len), Some(1));
    assert!(summary["metrics"]["get.latency.p99_ms"].as_f64().unwrap() <= 8.1);

    assert_eq!(column(&place, "get.latency.p99_ms", "value"), [f64::INFINITY]);
    assert!((column(&place, "get.latency.p99_ms", "failure_rate")[0] - 0.75).abs() < 0.02);
}

#[test]
fn sweep_has_a_row_per_setting_with_its_interval() {
    let place = folder(&[("s.json", QUEUE)]);
    place.run_ok("sweep s.json -o out --seeds 6 --axis clients.0.rate=50/s,2000/s");
    // At a tenth of the disk's capacity, most reads do not wait.
    let medians = column(&place, "get.latency.p50_ms", "value");
    assert!((medians[0] - 2.0).abs() < 0.02 && medians[1] == f64::INFINITY, "{medians:?}");
    let [low, value, high] = ["low", "value", "high"].map(|name| column(&place, "get.failed.fraction", name)[1]);
    assert!(0.7 < low && low < value && value < high && high < 0.8, "{low} {value} {high}");
}
