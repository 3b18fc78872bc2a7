//! Tests which figures `plot` draws if none is named.

use std::collections::BTreeSet;

use serde_json::{Value as Json, json};

use super::trade_offs::{number, run_sweep};
use crate::common::{Folder, combined_output};

/// Returns the names of the figures that `plot` writes, in order.
fn drawn(place: &Folder, options: &str) -> Vec<String> {
    let paths = place.run_ok(&format!("plot out --format csv -o f {options}"));
    paths.lines().map(|path| path["f/".len()..].trim_end_matches(".csv").to_string()).collect()
}

fn scenario(clients: Json, axes: Json) -> Json {
    json!({
        "version": 2, "duration": "2s", "cluster": { "nodes": 5, "replication": { "quorum": "strict" } },
        "network": { "within_region": { "exponential": { "mean": "5ms" } } },
        "clients": [clients], "sweep": { "axes": axes }
    })
}

fn quorums_with_crash() -> Json {
    let clients = json!({ "rate": "300/s", "keys": 10, "mix": { "get": 1, "put": 1 } });
    let mut scenario = scenario(clients, json!({ "r": [1, 2], "w": [1, 2], "n": [3, 5] }));
    scenario["script"] = json!([{ "at": "700ms", "for": "700ms", "crash": "n2" }]);
    scenario
}

#[test]
fn first_figure_is_against_load_only_if_the_measured_load_varies() {
    let clients = json!({ "count": 1, "rate": "200/s", "keys": 10, "mix": { "update": 1 } });
    let shared_rate =
        run_sweep(&scenario(clients.clone(), json!({ "clients.0.count": [1, 4], "clients.0.keys": [1, 50] })));
    assert_eq!(drawn(&shared_rate, "")[0], "overview");
    assert!(!drawn(&shared_rate, "--all").contains(&"throughput-latency".into()));
    assert_eq!(drawn(&shared_rate, "--figure throughput-latency"), ["throughput-latency"]);

    let rising_rate = run_sweep(&scenario(clients, json!({ "clients.0.rate": ["100/s", "300/s"] })));
    assert_eq!(drawn(&rising_rate, "")[0], "throughput-latency");
}

#[test]
fn sweep_over_r_and_w_begins_with_the_trade_off_by_phase() {
    let place = run_sweep(&quorums_with_crash());
    assert_eq!(drawn(&place, ""), ["fault-trade-off", "overview", "scorecard"]);
    assert!(drawn(&place, "--all").contains(&"fault-quorums".into()));
}

#[test]
fn figure_that_exceeds_a_page_names_a_filter_with_which_it_fits() {
    let place = run_sweep(&quorums_with_crash());
    let plot = "plot out --figure fault-trade-off --width 84mm -o f.svg";
    let output = combined_output(&place.run(plot));
    let filters = output.lines().find_map(|line| line.split_once("fits with ")).expect(&output).1;
    place.run_ok(&format!("{plot} {filters}"));
    let svg = place.read("f.svg");
    let height: f64 = svg.split("height=\"").nth(1).unwrap().split('"').next().unwrap().parse().unwrap();
    assert!(height / 96.0 * 25.4 <= 240.0, "{height} px");
}

#[test]
fn partition_gets_six_panels_and_no_copies_or_zeros() {
    let clients = json!({ "rate": "300/s", "keys": 20, "mix": { "get": 1, "update": 1 } });
    let mut partition =
        scenario(clients, json!({ "script.0.for": ["300ms", "900ms"], "quorum": ["sloppy", "strict"] }));
    partition["script"] = json!([{ "at": "500ms", "for": "1s", "cut": [["n1", "n2"], ["n3", "n4", "n5"]] }]);
    let place = run_sweep(&partition);
    assert_eq!(drawn(&place, ""), ["overview", "scorecard"]);
    let points = place.table("f/overview.csv");
    let panels = BTreeSet::from_iter(points.iter().map(|point| (&point["panel"], &point["y_label"])));
    assert!(panels.len() == 6 && panels.iter().any(|(_, label)| label.starts_with("Failed")), "{panels:?}");
    assert!(!drawn(&place, "--all").iter().any(|name| name.starts_with("trade-off")));

    // Without writes and faults, no read is stale and none fails.
    let reads = run_sweep(&scenario(json!({ "rate": "300/s", "mix": { "get": 1 } }), json!({ "r": [1, 2, 3] })));
    assert!(!drawn(&reads, "--all").contains(&"quorums".into()));
    assert_eq!(drawn(&reads, "--figure quorums"), ["quorums"]);
}

#[test]
fn siblings_precede_internal_counters() {
    let clients = json!({ "count": 1, "keys": 10, "mix": { "update": 1 }, "arrival": "closed" });
    let place = run_sweep(&scenario(clients, json!({ "clients.0.count": [1, 8], "clients.0.keys": [1, 100] })));
    let screen = place.run_ok("report out --text");
    let heading = screen.lines().find(|line| line.contains("siblings")).expect(&screen);
    assert!(heading.trim_start().starts_with("mean siblings"), "{screen}");
}

/// Hints are enabled by default, but nothing fails, so none is stored.
#[test]
fn unused_hints_leave_the_visibility_curve_exact() {
    let clients =
        json!({ "rate": "500/s", "routing": "client_driven", "keys": "new", "mix": { "write_then_read": 1 } });
    let mut pairs = scenario(clients, json!({ "hints": ["on", "off"] }));
    pairs["cluster"]["read_repair"] = json!("off");
    pairs["cluster"]["replication"] = json!({ "quorum": "strict", "r": 1, "w": 1 });
    let place = run_sweep(&pairs);
    let rows = place.table("out/staleness.csv");
    let curve = |setting: &str| {
        let points = rows.iter().filter(|row| row["setting"] == setting);
        Vec::from_iter(points.map(|row| (number(row, "after_ms"), number(row, "fresh"), &row["independent"])))
    };
    assert!(curve("1").len() > 20);
    assert_eq!(curve("0"), curve("1"));
    assert!(drawn(&place, "").contains(&"visibility".into()));

    // A stand-in may respond from a hint, which the thresholds of pairs cannot account for.
    pairs["cluster"]["replication"]["quorum"] = json!("sloppy");
    pairs["script"] = json!([{ "at": "500ms", "for": "1s", "crash": "n2" }]);
    let rows = run_sweep(&pairs).table("out/staleness.csv");
    assert!(rows.iter().all(|row| (row["independent"] == "pairs") == (row["setting"] == "1")));
}

#[test]
fn load_limit_lies_below_a_load_at_which_a_run_violates_it() {
    let scenario = r#"{ "version": 2, "duration": "5s",
      "cluster": { "nodes": 4, "storage": { "read": "2ms", "write": "2ms" } },
      "clients": [{ "count": 10, "rate": "100/s", "timeout": "500ms", "mix": { "get": 1, "put": 1 } }],
      "expect": ["get.latency.p90 < 30ms"], "sweep": { "seeds": 3, "clients.0.rate": ["400/s", "600/s", "800/s"] } }"#;
    let dir = crate::common::folder(&[("s.json", scenario)]);
    dir.run_expecting("sweep s.json -o r", 1);
    let summary = dir.json("r/summary.json");
    let first_violated = summary["expect"].as_array().unwrap().iter().find(|verdict| verdict["held"] == false);
    assert_eq!(summary["answer"]["load_limits"][0]["beyond"], first_violated.unwrap()["setting"], "{summary}");
}
