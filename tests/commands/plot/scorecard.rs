//! Tests that the scorecard shows the latencies during a fault, and which settings it and the frontier call dominated.

use dynamo_sim_plot::Drawing;
use dynamo_sim_plot::scorecard::Verdict;
use serde_json::{Value as Json, json};

use super::trade_offs::drawings;
use crate::common::{Folder, copy_fixtures, folder};

/// Returns the values of the scorecard's column whose label has all `terms`.
fn column(place: &Folder, terms: &[&str]) -> Vec<f64> {
    place.run_ok("plot out --figure scorecard --format csv -o .");
    let bars = place.table("scorecard.csv").into_iter();
    let bars = bars.filter(|bar| terms.iter().all(|term| bar["x_label"].contains(term)));
    bars.map(|bar| bar["x"].parse().unwrap()).collect()
}

fn faded_rows(place: &Folder) -> usize {
    place.run_ok("plot out --figure scorecard --format svg --text -o .");
    place.read("scorecard.svg").matches("dominated by").count()
}

/// Returns each dominated setting with the settings that dominate it.
fn dominated(place: &Folder) -> Json {
    let summary = place.json("out/summary.json");
    let entries = summary["frontier"]["dominated"].as_array().unwrap().iter();
    entries.map(|entry| json!([entry["setting"], entry["by"]])).collect()
}

#[test]
#[ignore = "slow"]
fn setting_that_survives_a_slow_disk_is_not_dominated() {
    let place = copy_fixtures(&["curves"]);
    place.run_ok("sweep slow-disk.json -o out");
    assert_eq!((dominated(&place), faded_rows(&place)), (json!([]), 0));

    let summary = place.json("out/summary.json");
    assert_eq!(summary["frontier"]["window"], "before");
    assert_eq!(summary["frontier_during"], json!(["get.latency.p999_ms", "get.latency.p99_ms", "get.latency.p50_ms"]));
}

/// N=5 and W=2, so R=4 and R=5 rule out stale reads. Those of R=2 and R=3 are too rare for these runs.
#[test]
fn unseen_stale_reads_do_not_let_a_lower_r_dominate() {
    let place = copy_fixtures(&["curves"]);
    place.run_ok("sweep by-r.json --set duration=3s --set sweep.axes.r.values=[2,3,4,5] -o out");
    assert!(place.json("out/summary.json")["harms"].as_array().unwrap().iter().all(|harm| harm["total"] == 0));
    assert_eq!((dominated(&place), faded_rows(&place)), (json!([[3, [2]]]), 1));
}

/// The frontier ignores costs, but a scorecard that shows one must not fade the cheaper row.
#[test]
fn row_that_is_better_in_a_requested_column_is_not_faded() {
    let scenario = r#"{ "version": 2, "duration": "2s", "cluster": { "nodes": 3, "replication": { "quorum": "strict" } },
        "network": { "within_region": { "exponential": { "mean": "5ms" } }, "client": "0ms" },
        "clients": [{ "rate": "200/s", "mix": { "get": 1 } }],
        "sweep": { "seeds": 6, "axes": { "reads.ask": ["needed", "all"] } } }"#;
    let place = folder(&[("s.json", scenario)]);
    place.run_ok("sweep s.json --show messages.all -o out");
    let messages = column(&place, &["messages"]);
    assert!(messages[0] < 0.9 * messages[1], "{messages:?}");
    assert_eq!((dominated(&place), faded_rows(&place)), (json!([[0, [1]]]), 0));
}

/// Only reads are hedged. A write whose coordinator is paused waits for up to a second in both settings.
#[test]
fn scorecard_has_writes_during_a_fault_even_if_settings_agree() {
    let place = copy_fixtures(&["curves"]);
    place.run_ok("sweep hedging.json --seeds 1 -o out");
    let [reads, writes] = ["Read latency", "Write latency"].map(|title| column(&place, &[title, "P99 during"]));
    assert!(reads[0] > 500.0 && reads[1] < 20.0, "{reads:?}");
    assert!(writes.len() == 2 && writes.iter().all(|ms| (500.0..1_000.0).contains(ms)), "{writes:?}");
}

/// A get takes 4 ms, or 14 ms during the fault.
const SLOW_LINK: &str = r#"{ "version": 2, "duration": "3s", "cluster": { "nodes": 3 },
    "network": { "client": "1ms", "within_region": "1ms" },
    "clients": [{ "name": "a", "rate": "100/s", "mix": { "get": 1 } }],
    "script": [{ "at": "1s", "for": "1s", "link": { "from": "client:a", "to": "all", "slower": 11 } }] }"#;

#[test]
fn setting_dominates_only_under_equal_conditions() {
    for condition in ["script.0.link.slower=11,21", "network.client=1ms,2ms"] {
        let place = folder(&[("s.json", SLOW_LINK)]);
        place.run_ok(&format!("sweep s.json --seeds 5 --axis {condition} --axis storage.read=0ms,3ms -o out"));
        assert_eq!(dominated(&place), json!([[1, [0]], [3, [2]]]), "{condition}");
    }
}

#[test]
fn sweep_over_conditions_alone_has_no_trade_off_figure() {
    let place = folder(&[("s.json", SLOW_LINK)]);
    place.run_ok("sweep s.json --seeds 5 --axis network.client=1ms,2ms -o out");
    place.assert_refused("plot out --figure trade-off-get", 2, "`scorecard`");
    assert_eq!(faded_rows(&place), 0);
}

#[test]
fn scorecard_has_the_throughput_during_a_fault() {
    let place = folder(&[("s.json", SLOW_LINK)]);
    let clients = r#"clients=[{"name":"a","count":1,"arrival":{"closed":{}},"mix":{"get":1}}]"#;
    place.run_ok(&format!("sweep s.json --set {clients} --axis script.0.link.slower=7,17 -o out"));
    let during = column(&place, &["Throughput", "during"]);
    assert!(during.len() == 2 && (during[0] - 100.0).abs() < 2.0 && (during[1] - 50.0).abs() < 2.0, "{during:?}");
}

/// Each disk serves 500 of 1,500 requests a second during the spike. The backlog of 2 s exceeds the timeout of 1 s.
#[test]
fn scorecard_has_failures_that_outlast_a_fault() {
    let scenario = r#"{ "version": 2, "duration": "3s",
        "cluster": { "nodes": 3, "replication": { "quorum": "strict" }, "storage": { "read": "2ms", "workers": 1 } },
        "clients": [{ "rate": "300/s", "mix": { "get": 1 }, "timeout": "1s" }],
        "script": [{ "at": "1s", "for": "1s", "load": { "factor": 5 } }] }"#;
    let place = folder(&[("s.json", scenario)]);
    place.run_ok("sweep s.json --axis storage.queue.limit=32,unlimited -o out");
    let after = column(&place, &["Failed", "after"]);
    assert!(after[0] < 0.05 && after[1] > 0.5, "{after:?}");
}

/// A request to the silent node keeps the run going until ScyllaDB's timeout, which is long enough for its hints.
#[test]
fn unfinished_time_is_only_a_lower_bound_beside_a_longer_run() {
    let scenario = r#"{ "version": 2, "store": "cassandra-4.1", "duration": "6s", "settle": "3s", "cluster": { "nodes": 6 },
        "clients": [{ "count": 8, "rate": "200/s", "keys": 500, "mix": { "get": 1, "put": 1 } }],
        "script": [{ "at": "2s", "for": "2s", "crash": { "nodes": "n2", "silent": true, "disk": "kept" } }] }"#;
    let place = folder(&[("s.json", scenario)]);
    let screen = place.run_ok("sweep s.json --axis store=cassandra-4.1,scylladb-6 -o out");
    assert!(crate::common::one_line(&screen).contains("not comparable"), "{screen}");
    assert!(column(&place, &["Time to sync"])[1] > 5_000.0);
    let bar = place.table("scorecard.csv").into_iter().find(|bar| bar["x_label"].contains("Time to sync")).unwrap();
    assert_eq!([&bar["x"], &bar["x_low"]], ["inf", "5000"]);
}

/// A get takes 4 ms and its time at the disk. Three seeds are too few to decide a bound, so the runs decide.
#[test]
fn scorecard_has_the_verdicts_of_the_table_with_three_seeds() {
    let scenario = r#"{ "version": 2, "duration": "1s", "cluster": { "nodes": 3, "storage": { "read": "2ms", "workers": 1 } },
        "network": { "client": "1ms", "within_region": "1ms" }, "expect": ["get.latency.p50 < 20ms"],
        "clients": [{ "name": "a", "rate": "100/s", "mix": { "get": 1 } }] }"#;
    for axis in ["clients.a.rate=100/s,900/s", "network.client=1ms,20ms"] {
        let place = folder(&[("s.json", scenario)]);
        let screen = place.run_expecting(&format!("sweep s.json --seeds 3 --axis {axis} -o out"), 1);
        let rows = screen.lines().filter(|line| line.starts_with("  ") && !line.contains("get.latency"));
        let symbols: String =
            rows.filter_map(|line| line.chars().nth(2)).filter(|c| "✓✗?".contains(*c)).take(2).collect();
        assert_eq!(symbols, "✓✗", "{screen}");

        let all = drawings(&place);
        let Some(Drawing::Scorecard(card)) = all.iter().find(|drawing| drawing.caption().name == "scorecard") else {
            panic!("no scorecard");
        };
        assert_eq!(Vec::from_iter(card.rows.iter().map(|row| row.verdict)), [Verdict::Passed, Verdict::Violated]);
        assert!(card.rows.iter().flat_map(|row| &row.cells).all(|cell| cell.verdict != Verdict::Undecided), "{card:?}");
    }
}
