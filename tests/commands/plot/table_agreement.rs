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

/// What the table has for one coordinate of a point.
struct TableCell {
    /// A latency covers either the successes, or all operations with the failed ones last.
    values: Vec<f64>,
    mark: Option<f64>,
}

/// Returns the failure rate of a table's operations, if a latency of theirs must be marked.
fn mark(operations: &Json) -> Option<f64> {
    let failed = operations["failed"].as_f64()?;
    let rate = failed / operations["count"].as_f64()?;
    (failed >= 10.0 && rate > 0.01).then_some(rate)
}

/// Returns `None` if the coordinate is none of the table's measures.
fn table_cell(summary: &Json, figure: &str, row: &Row, label: &str) -> Option<TableCell> {
    let place = format!("{} {label} {}", row["panel"], row["series"]).to_lowercase();
    // The table has no named windows.
    if place.contains('"') {
        return None;
    }
    let named_phase = ["before", "during", "after"].into_iter().find(|phase| place.contains(phase));
    let window = match named_phase {
        _ if place.contains("whole run") => "all",
        Some(phase) => phase,
        // The overview names the phase `during` after its fault.
        None if figure == "overview" && !row["panel"].is_empty() => "during",
        None => "all",
    };
    let clients = ["app", "batch"].into_iter().find(|name| place.contains(name));
    let outcome = summary["outcomes"].as_array()?.iter().find(|outcome| {
        outcome["setting"].as_u64() == row["setting"].parse().ok()
            && outcome["window"] == window
            && outcome["clients"].as_str() == clients
    })?;

    let measure = format!("{label} {} ", row["series"]).to_lowercase().replace(',', " ");
    let rate = |of: &Json, part: &str, whole: &str| {
        let rate = of[part].as_f64()? / of[whole].as_f64()?;
        Some(TableCell {
            values: vec![if measure.starts_with("success rate") { 1.0 - rate } else { rate }],
            mark: None,
        })
    };
    if measure.contains("stale reads") {
        return rate(outcome, "stale", "reads");
    }
    let op = [("get", "get"), ("read", "get"), ("put", "put"), ("write", "put")];
    let op = op.into_iter().find(|(word, _)| measure.contains(word) && !measure.contains("lost"));
    let Some((_, op)) = op else {
        return if measure.contains("failed operations") { rate(outcome, "failed", "count") } else { None };
    };
    let operations = outcome["operations"].as_array()?.iter().find(|operations| operations["op"] == op)?;
    if measure.starts_with("failed") || measure.starts_with("success rate") {
        return rate(operations, "failed", "count");
    }
    if figure.starts_with("latency-") {
        return Some(TableCell { values: Vec::new(), mark: mark(operations) });
    }
    if measure.contains("max ") {
        let values = [operations["max_ms"].as_f64(), Some(f64::INFINITY)];
        return Some(TableCell { values: values.into_iter().flatten().collect(), mark: mark(operations) });
    }
    let index = ["p50 ", "p99 ", "p99.9 ", "p90 "].into_iter().position(|name| measure.contains(name))?;
    let mut values =
        Vec::from_iter(["latencies_ms", "with_failures_ms"].iter().filter_map(|key| operations[key][index].as_f64()));
    if measure.contains("p90 ") {
        values.extend(operations["p90_ms"].as_f64());
    }
    if operations["failed"].as_f64()? > 0.001 * operations["count"].as_f64()? {
        values.push(f64::INFINITY);
    }
    Some(TableCell { values, mark: mark(operations) })
}

fn is_equal(drawn: f64, stored: f64) -> bool {
    drawn == stored || (drawn - stored).abs() <= 1e-5 * drawn.min(stored) + 1e-6
}

#[derive(Default)]
struct Compared {
    numbers: u64,
    marks: u64,
}

/// Asserts that the values and marks of the figures in `all` are those of the table.
fn compare_with_table(place: &Folder, scenario: &Json, compared: &mut Compared) {
    let summary = place.json("out/summary.json");
    for name in place.files("all").keys() {
        let figure = name.trim_end_matches(".csv");
        let kinds = "overview scorecard trade-off quorums fault-trade-off fault-quorums throughput stale-reads failures \
                     availability latency-get latency-put get-latency put-latency";
        if !kinds.split(' ').any(|kind| figure.starts_with(kind)) {
            continue;
        }
        for row in place.table(&format!("all/{name}")) {
            let mut cells = Vec::new();
            for axis in ["x", "y"] {
                let label = &row[&format!("{axis}_label")];
                let (Ok(value), Some(cell)) = (row[axis].parse::<f64>(), table_cell(&summary, figure, &row, label))
                else {
                    continue;
                };
                // The points of a distribution are no cells of the table.
                if !figure.starts_with("latency-") {
                    let is_allowed = cell.values.iter().any(|stored| is_equal(value, *stored));
                    assert!(is_allowed, "{figure}: {row:?} is none of {:?} in {scenario}", cell.values);
                    compared.numbers += 1;
                }
                cells.push(cell);
            }
            if cells.is_empty() {
                continue;
            }

            match (row["marked_failure_rate"].parse().ok(), cells.iter().find_map(|cell| cell.mark)) {
                (None, None) => {}
                (Some(drawn), Some(stored)) if is_equal(drawn, stored) => compared.marks += 1,
                (_, stored) => panic!("{figure}: {row:?} should have the mark {stored:?} in {scenario}"),
            }
        }
    }
}

#[test]
#[ignore = "slow: a search"]
fn figures_of_random_sweeps_are_few_and_show_the_table() {
    let sweeps = search_size(10, 100);
    let mut compared = Compared::default();
    for seed in 0..sweeps {
        let scenario = random_sweep(&mut TestRng::new(seed));
        let place = run_sweep(&scenario);
        place.run_ok("plot out --format csv -o main");
        let main = place.files("main");
        assert!((1..=3).contains(&main.len()), "{:?} for {scenario}", main.keys());
        assert_eq!(BTreeSet::from_iter(main.values()).len(), main.len(), "{scenario}");

        place.run_ok("plot out --all --format csv -o all");
        place.run_ok("plot out --y get.latency_ok.p50 --y put.latency.p50 --format csv -o all");
        compare_with_table(&place, &scenario, &mut compared);
    }
    let Compared { numbers, marks } = compared;
    assert!(numbers > 20 * sweeps && marks > sweeps, "only {numbers} numbers and {marks} marks were compared");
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

    for (options, label) in [
        ("--figure scorecard --window during", "Read latency"),
        ("--figure fault-trade-off", "During the fault, N=3: raising R"),
        ("--figure latency-get --window during", ""),
        ("--y get.latency_ok.p50 --window during", ""),
        ("--y get.latency.p50 --window during --kind heatmap", ""),
    ] {
        place.run_ok(&format!("plot out {options} -o f.csv"));
        let rows = place.table("f.csv");
        let marks = ["0", "2"].map(|setting| {
            let row = rows.iter().find(|row| row["setting"] == setting && row["panel"].starts_with(label));
            row.unwrap()["marked_failure_rate"].parse::<f64>().ok()
        });
        assert!(marks[0].is_none() && is_equal(100.0 * marks[1].unwrap(), percent), "{options}: {marks:?}");
    }
}

#[test]
fn highest_stale_rate_gets_the_darkest_colour_beside_higher_failure_rates() {
    let place = two_crashes();
    place.run_ok("plot out --figure quorums -o f.svg");
    // One cell for stale reads, and at least one for failures.
    assert!(place.read("f.svg").matches("#872a04").count() >= 2);
}
