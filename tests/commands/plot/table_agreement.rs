//! Tests that figures show the cells of the sweep's table, with one percentile and the same marks.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value as Json, json};

use super::trade_offs::run_sweep;
use crate::common::{Folder, TestRng, search_size};

type Row = BTreeMap<String, String>;

fn random_sweep(rng: &mut TestRng) -> Json {
    let mut scenario = json!({
        "version": 2, "duration": "3s",
        "cluster": { "nodes": rng.between(3, 6), "replication": { "quorum": "strict" } },
        "network": { "within_region": { "exponential": { "mean": "3ms" } } },
        "clients": [{ "name": "app", "rate": "200/s", "keys": 20, "mix": { "get": 1, "put": 1 } }],
        "sweep": { "seeds": rng.between(1, 3), "axes": rng.pick(&[
            json!({ "r": [1, 2, 3] }),
            json!({ "r": [1, 3], "w": [1, 2] }),
            json!({ "clients.app.rate": ["100/s", "400/s"] }),
            json!({ "clients.app.keys": [2, 200], "w": [1, 3] }),
        ]) }
    });
    if let Some(store) = rng.pick(&[None, None, Some("cassandra-4.1"), Some("riak-3")]) {
        scenario["store"] = json!(store);
    }
    if rng.pick(&[false, true]) {
        let batch = json!({ "name": "batch", "rate": "100/s", "keys": 20, "mix": { "update": 1 } });
        scenario["clients"].as_array_mut().unwrap().push(batch);
    }
    let faults = [("crash", json!("n2")), ("slow", json!({ "nodes": "n2", "network": 10 })), ("", Json::Null)];
    if let (name @ ("crash" | "slow"), fault) = rng.pick(&faults) {
        scenario["script"] = json!([{ "at": "1s", "for": "1s", name: fault }]);
    }
    scenario
}

/// Returns the values that the table allows for one coordinate of a point, or `None` if it is none of the table's
/// measures. A latency covers either the successes, or all operations with the failed ones last.
fn table_values(summary: &Json, figure: &str, row: &Row, label: &str) -> Option<Vec<f64>> {
    let place = format!("{} {label}", row["panel"]).to_lowercase();
    let named_phase = ["before", "during", "after"].into_iter().find(|phase| place.contains(phase));
    let window = match named_phase {
        _ if place.contains("whole run") => "all",
        Some(phase) => phase,
        // The overview names the phase `during` after its fault.
        None if figure == "overview" && !row["panel"].is_empty() => "during",
        None => "all",
    };
    let clients = ["app", "batch"].into_iter().find(|name| row["series"] == *name || place.contains(name));
    let outcome = summary["outcomes"].as_array()?.iter().find(|outcome| {
        outcome["setting"].as_u64() == row["setting"].parse().ok()
            && outcome["window"] == window
            && outcome["clients"].as_str() == clients
    })?;

    let measure = format!("{label} {} ", row["series"]).to_lowercase().replace(',', " ");
    let rate = |of: &Json, part: &str, whole: &str| Some(vec![of[part].as_f64()? / of[whole].as_f64()?]);
    if measure.contains("stale reads") {
        return rate(outcome, "stale", "reads");
    }
    let op = [("get", "get"), ("read", "get"), ("put", "put"), ("write", "put")];
    let op = op.into_iter().find(|(word, _)| measure.contains(word) && !measure.contains("lost"));
    let Some((_, op)) = op else {
        return if measure.contains("failed operations") { rate(outcome, "failed", "count") } else { None };
    };
    let operations = outcome["operations"].as_array()?.iter().find(|operations| operations["op"] == op)?;
    if measure.starts_with("failed") {
        return rate(operations, "failed", "count");
    }
    let index = ["p50 ", "p99 ", "p99.9 "].into_iter().position(|name| measure.contains(name))?;
    let mut values =
        Vec::from_iter(["latencies_ms", "with_failures_ms"].iter().filter_map(|key| operations[key][index].as_f64()));
    if operations["failed"].as_f64()? > 0.001 * operations["count"].as_f64()? {
        values.push(f64::INFINITY);
    }
    Some(values)
}

/// Asserts that the figures in `all` agree with the table, and returns how many numbers were compared.
fn compare_with_table(place: &Folder, scenario: &Json) -> usize {
    let summary = place.json("out/summary.json");
    let mut count = 0;
    for name in place.files("all").keys() {
        let figure = name.trim_end_matches(".csv");
        let kinds = ["overview", "scorecard", "trade-off", "quorums", "fault-trade-off", "fault-quorums", "throughput"];
        if !kinds.iter().any(|kind| figure.starts_with(kind)) {
            continue;
        }
        for row in place.table(&format!("all/{name}")) {
            for axis in ["x", "y"] {
                let label = &row[&format!("{axis}_label")];
                let (Ok(value), Some(allowed)) =
                    (row[axis].parse::<f64>(), table_values(&summary, figure, &row, label))
                else {
                    continue;
                };
                let is_equal = |cell: &f64| value == *cell || (value - cell).abs() <= 1e-5 * value.min(*cell) + 1e-6;
                assert!(allowed.iter().any(is_equal), "{figure}: {row:?} is none of {allowed:?} in {scenario}");
                count += 1;
            }
        }
    }
    count
}

#[test]
#[ignore = "slow: a search"]
fn figures_of_random_sweeps_are_few_and_show_the_table() {
    let sweeps = search_size(10, 100);
    let mut compared = 0;
    for seed in 0..sweeps {
        let scenario = random_sweep(&mut TestRng::new(seed));
        let place = run_sweep(&scenario);
        place.run_ok("plot out --format csv -o main");
        let main = place.files("main");
        assert!((1..=3).contains(&main.len()), "{:?} for {scenario}", main.keys());
        assert_eq!(BTreeSet::from_iter(main.values()).len(), main.len(), "{scenario}");

        place.run_ok("plot out --all --format csv -o all");
        compared += compare_with_table(&place, &scenario);
    }
    assert!(compared as u64 > 20 * sweeps, "only {compared} numbers were compared");
}

/// Every get waits for a node whose network is ten times slower during the fault, so no percentile can fall.
#[test]
fn scorecard_has_one_percentile_before_and_during_a_fault() {
    let place = run_sweep(&json!({
        "version": 2, "duration": "12s", "cluster": { "nodes": 3, "replication": { "quorum": "strict" } },
        "network": { "within_region": { "exponential": { "mean": "1ms" } } },
        "clients": [{ "rate": "1100/s", "routing": "client_driven", "mix": { "get": 1 } }],
        "script": [{ "at": "10s", "for": "2s", "slow": { "nodes": "n3", "network": 10 } }],
        "sweep": { "axes": { "r": [2, 3] } }
    }));
    place.run_ok("plot out --figure scorecard -o card.csv");
    let mut bars = place.table("card.csv");
    bars.retain(|bar| bar["panel"] == "Read latency" && bar["r"] == "3");
    let percentiles = BTreeSet::from_iter(bars.iter().map(|bar| bar["x_label"].split(' ').nth(2)));
    assert_eq!((bars.len(), percentiles.len()), (2, 1), "{bars:?}");
}

/// Two of ten nodes crash. About 7 % of keys then have one replica, and about half have at most two.
fn two_crashes() -> Folder {
    run_sweep(&json!({
        "version": 2, "duration": "3s", "cluster": { "nodes": 10, "replication": { "quorum": "strict" } },
        "network": { "within_region": { "exponential": { "mean": "5ms" } } },
        "clients": [{ "rate": "700/s", "routing": "client_driven", "keys": 200, "mix": { "get": 1, "put": 1 } }],
        "script": [{ "at": "1s", "for": "2s", "crash": ["n2", "n7"] }],
        "sweep": { "axes": { "r": [1, 2, 3], "w": [1, 2] } }
    }))
}

#[test]
fn latency_is_marked_in_every_figure_if_over_one_percent_fail() {
    let place = two_crashes();
    let svg = |options: &str| {
        place.run_ok(&format!("plot out {options} --text --no-title -o f.svg"));
        place.read("f.svg")
    };
    // R=2 and W=2, although the other half of the operations succeeds with W=1 or R=1.
    assert_eq!(svg("--figure trade-off").matches(">2†<").count(), 2);
    assert!(svg("--figure overview --where w=1").contains("over 1% fail"));

    let summary = place.json("out/summary.json");
    let outcomes = summary["outcomes"].as_array().unwrap();
    let during = outcomes.iter().find(|outcome| outcome["setting"] == 2 && outcome["window"] == "during").unwrap();
    let gets = &during["operations"][0];
    let percent = 100.0 * gets["failed"].as_f64().unwrap() / gets["count"].as_f64().unwrap();
    let card = svg("--figure scorecard --where w=1 --where r=1 --where r=2 --window during");
    assert!(percent > 1.0 && card.contains(&format!("{percent:.2}% fail")), "{percent}");
}

#[test]
fn highest_stale_rate_gets_the_darkest_colour_beside_higher_failure_rates() {
    let place = two_crashes();
    place.run_ok("plot out --figure quorums -o f.svg");
    // One cell for stale reads, and at least one for failures.
    assert!(place.read("f.svg").matches("#872a04").count() >= 2);
}
