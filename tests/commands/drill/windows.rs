//! Tests how membership changes affect the `before` and `during` measurement windows.

use crate::common::folder;

const JOIN: &str = r#"{ "at": "2s", "join": { "node": "n6" } }"#;
const CRASH: &str = r#"{ "at": "10s", "for": "3s", "crash": { "nodes": "n1" } }"#;

/// Returns the seconds of load in the `before` and `during` windows.
fn window_seconds(duration: &str, script: &[&str]) -> [f64; 2] {
    let script = script.join(",");
    let text = format!(
        r#"{{ "version": 2, "duration": {duration}, "cluster": {{ "nodes": 5, "spares": 1 }}, "script": [{script}],
        "clients": [ {{ "name": "a", "arrival": {{ "open": {{ "rate": "1000/s" }} }}, "keys": {{ "uniform": {{ "count": 200 }} }} }} ] }}"#
    );
    let dir = folder(&[("x.json", &text)]);
    dir.run_ok("run x.json -o out");
    let windows = &dir.json("out/summary.json")["windows"];
    ["before", "during"].map(|window| (windows[window]["ops.count"].as_f64().unwrap() / 1000.0).round())
}

#[test]
fn join_counts_as_fault_if_alone_or_if_duration_awaits_recovery() {
    assert_eq!(window_seconds(r#""15s""#, &[JOIN, CRASH]), [10.0, 3.0]);
    assert_eq!(window_seconds(r#""15s""#, &[JOIN])[0], 2.0);
    assert_eq!(window_seconds(r#"{ "after_recovery": "1s", "at_most": "15s" }"#, &[JOIN, CRASH]), [2.0, 11.0]);
}
