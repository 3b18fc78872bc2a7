//! Tests that `trace --lost` finds the writes that `run` counts as lost.

use std::collections::BTreeSet;

use crate::common::{TestRng, folder, search_size, text};

/// Returns the number of lost writes according to `run`, and according to `trace`.
fn lost_writes(scenario: &str) -> [usize; 2] {
    let place = folder(&[("s.json", scenario)]);
    place.run_ok("run s.json -o out");
    let counted = place.json("out/summary.json")["metrics"]["lost.writes"].as_f64().unwrap();
    let trace = text(&place.run("trace s.json --lost --format json").stdout);
    let lines = trace.lines().map(|line| serde_json::from_str::<serde_json::Value>(line).unwrap());
    let lost =
        BTreeSet::from_iter(lines.filter(|line| line["event"] == "write_lost").map(|line| line["op"].to_string()));
    [counted as usize, lost.len()]
}

/// The key is already deleted, so nothing is lost with the second tombstone.
#[test]
fn redundant_delete_is_not_lost() {
    let scenario = r#"{ "version": 2, "duration": "3s", "cluster": { "nodes": 3, "storage": { "flush": "500ms" } },
        "script": [{ "at": "100ms", "client": "ann", "put": { "key": "K", "value": "v" } },
            { "at": "200ms", "client": "ann", "delete": { "key": "K" } },
            { "at": "2s", "client": "ann", "delete": { "key": "K" } },
            { "at": "2020ms", "for": "200ms", "crash": { "nodes": "all", "disk": "tail_lost" } }] }"#;
    assert_eq!(lost_writes(scenario), [0, 0]);
    assert_eq!(lost_writes(&scenario.replace(r#""200ms", "client""#, r#""1990ms", "client""#))[0], 2);
}

fn assert_agreement(seeds: std::ops::Range<u64>) {
    let mut with_losses = 0;
    for seed in seeds.clone() {
        let mut rng = TestRng::new(seed);
        let versioning = rng.pick(&["dotted", "vector_clock", "last_write_wins"]);
        let deletes = rng.pick(&[r#""remove""#, r#""tombstone""#, r#"{ "tombstone": { "keep": "200ms" } }"#]);
        let fault = rng.pick(&[
            r#""for": "200ms", "crash": { "nodes": "all", "disk": "tail_lost" }"#,
            r#""for": "200ms", "crash": { "nodes": "3 of all", "disk": "lost" }"#,
            r#""for": "800ms", "cut": [["n1", "n2"], ["n3", "n4", "n5"]]"#,
        ]);
        let (hints, write) = (rng.pick(&["on", "off"]), rng.pick(&["put", "update"]));
        let (keys, at) = (rng.between(1, 20), rng.between(1_000, 1_950));
        let scenario = format!(
            r#"{{ "version": 2, "duration": "2s", "settle": "2s", "seed": {seed},
            "cluster": {{ "nodes": 5, "versioning": "{versioning}", "deletes": {deletes}, "hints": "{hints}",
                "storage": {{ "flush": "500ms" }} }},
            "clients": [{{ "count": 3, "rate": "100/s", "keys": {keys}, "mix": {{ "get": 1, "{write}": 2, "delete": 1 }} }}],
            "script": [{{ "at": "{at}ms", {fault} }}] }}"#
        );
        let [counted, traced] = lost_writes(&scenario);
        assert_eq!(traced, counted, "{scenario}");
        with_losses += usize::from(counted > 0);
    }
    assert!(4 * with_losses >= seeds.count(), "{with_losses}");
}

#[test]
#[ignore = "slow"]
fn run_and_trace_agree_in_random_scenarios_with_deletes() {
    assert_agreement(1..search_size(21, 301));
}
