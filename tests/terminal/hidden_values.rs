//! Tests on random sweeps that the default output hides no large difference, and that the scorecard fades no row that
//! is better in one of its columns.

use std::collections::BTreeMap;

use rayon::prelude::*;
use serde_json::{Value as Json, json};

use super::table_parser::{Entry, parse_entries, window};
use crate::common::{Folder, TestRng, combined_output, folder, search_size};

/// Values within this factor count as equal.
const AGREEMENT: f64 = 1.05;
/// The output has three significant digits.
const ROUNDING: f64 = 1.006;
/// The start of the lines above and below each row of a scorecard.
const ROW_RULE: &str = r#"<polyline points="24,"#;

pub fn random_sweep(rng: &mut TestRng) -> Json {
    let mut clients = Vec::new();
    for name in &["a", "b", "c"][..rng.pick(&[1, 1, 2, 3])] {
        let mut group = json!({ "name": name, "count": 3, "keys": rng.pick(&[5, 500]),
            "timeout": rng.pick(&["40ms", "1s"]), "mix": { "get": rng.pick(&[1, 4]), "put": 1 } });
        if rng.between(0, 3) == 0 {
            group["arrival"] = json!({ "closed": {} });
        } else {
            group["rate"] = rng.pick(&["100/s", "600/s"]).into();
        }
        clients.push(group);
    }

    let mut axes = vec![
        ("r", json!([1, 3])),
        ("w", json!([1, 2, 3])),
        ("cluster.nodes", json!([5, 8])),
        ("cluster.storage.read", json!(["0ms", "500us", "2ms"])),
        ("network.client", json!(["1ms", "1.02ms", "4ms"])),
        ("clients.a.count", json!([1, 8])),
        ("cluster.coordination.peer_timeout", json!(["10ms", "200ms"])),
    ];
    let mut chosen = serde_json::Map::new();
    for _ in 0..rng.pick(&[1, 1, 2]) {
        let (path, values) = axes.remove(rng.between(0, axes.len() as u64 - 1) as usize);
        chosen.insert(path.into(), values);
    }
    let seeds = if chosen.len() == 1 { rng.pick(&[1, 2, 5, 5]) } else { rng.pick(&[1, 2]) };

    let mut file = json!({ "version": 2, "duration": "6s", "clients": clients,
        "cluster": { "nodes": 5, "replication": { "r": rng.between(1, 3), "w": rng.between(1, 3) } },
        "network": { "within_region": { "exponential": { "mean": "1ms" } }, "client": "1ms" },
        "sweep": { "seeds": seeds, "axes": chosen } });
    match rng.pick(&["strict", "sloppy", "cassandra-4.1", "scylladb-6", "riak-3"]) {
        quorum @ ("strict" | "sloppy") => file["cluster"]["replication"]["quorum"] = quorum.into(),
        store => file["store"] = store.into(),
    }
    if rng.between(0, 2) > 0 {
        let mut step = rng.pick(&[
            json!({ "crash": "n2" }),
            json!({ "crash": ["n1", "n2"] }),
            json!({ "pause": "n3" }),
            json!({ "slow": { "nodes": ["n1", "n2"], "network": 20 } }),
            json!({ "cut": [["n1", "n2", "client:a"], ["n3", "n4", "n5"]] }),
            json!({ "link": { "from": "client:a", "to": "all", "slower": 8 } }),
        ]);
        step["at"] = "2s".into();
        step["for"] = rng.pick(&["300ms", "2s"]).into();
        file["script"] = json!([step]);
    }
    if rng.between(0, 5) == 0 {
        file["show"] = json!({ "metrics": ["messages.all"] });
    }
    file
}

/// A stored number that the output may have to show.
#[derive(Debug)]
struct Stored {
    setting: usize,
    window: String,
    clients: String,
    heading: String,
    value: f64,
}

/// Reads the failure rates, the stale rates, and the P50 and P99 that have enough samples.
fn stored_outcomes(summary: &Json) -> Vec<Stored> {
    let mut stored = Vec::new();
    for outcome in summary["outcomes"].as_array().unwrap() {
        let rate = |object: &Json, events: &str, total: &str| Some(object[events].as_f64()? / object[total].as_f64()?);
        let mut values = vec![("stale reads".to_string(), rate(outcome, "stale", "reads"))];
        for operations in outcome["operations"].as_array().unwrap() {
            let op = operations["op"].as_str().unwrap();
            let failed = rate(operations, "failed", "count");
            values.push((format!("failed {op}s"), failed));
            // If most operations fail, the failure rate replaces the latency of the others.
            if failed <= Some(0.5) {
                values.push((format!("{op} P50"), operations["latencies_ms"][0].as_f64()));
                values.push((format!("{op} P99"), operations["latencies_ms"][1].as_f64()));
            }
        }
        for (heading, value) in values {
            let Some(value) = value.filter(|value| value.is_finite()) else { continue };
            stored.push(Stored {
                setting: outcome["setting"].as_u64().unwrap() as usize,
                window: outcome["window"].as_str().unwrap().into(),
                clients: outcome["clients"].as_str().unwrap_or("").into(),
                heading,
                value,
            });
        }
    }
    stored
}

/// Reads the mean throughput of the runs. All runs have windows of the same length, so it equals the pooled one.
fn stored_throughputs(place: &Folder) -> Vec<Stored> {
    let mut runs: BTreeMap<[String; 3], Vec<f64>> = BTreeMap::new();
    for row in place.table("out/slices.csv") {
        if row["metric"] == "ops.throughput" && row["node"].is_empty() && row["step"].is_empty() {
            let key = ["setting", "window", "client"].map(|column| row[column].clone());
            runs.entry(key).or_default().push(row["value"].parse().unwrap());
        }
    }
    let to_stored = |([setting, window, clients], values): ([String; 3], Vec<f64>)| Stored {
        setting: setting.parse().unwrap(),
        window,
        clients,
        heading: "ops/s".into(),
        value: values.iter().sum::<f64>() / values.len() as f64,
    };
    runs.into_iter().map(to_stored).collect()
}

/// Returns whether two numbers differ by a factor of two, between two settings or between two phases of one.
fn is_large_difference(first: &Stored, second: &Stored) -> bool {
    let is_comparable = (&first.heading, &first.clients) == (&second.heading, &second.clients)
        && (first.setting == second.setting || first.window == second.window);
    is_comparable && first.value != second.value && first.value.max(second.value) >= 2.0 * first.value.min(second.value)
}

fn is_shown(entries: &[Entry], stored: &Stored, summary: &Json) -> bool {
    let values = summary["settings"][stored.setting]["values"].as_object().unwrap().values();
    let label = values.map(|value| value.as_str().unwrap()).collect::<Vec<_>>().join(" ");
    let is_candidate = |entry: &&Entry| {
        let is_in_window = window(&entry.phase) == stored.window || entry.is_collapsed() && entry.phase.is_empty();
        entry.heading == stored.heading && is_in_window && (entry.is_collapsed() || entry.row[1] == label)
    };
    let mut ranges = entries.iter().filter(is_candidate).filter_map(Entry::range);
    ranges.any(|[low, high]| (low / ROUNDING..=high * ROUNDING).contains(&stored.value))
}

/// Asserts that the scorecard has, for each faded row, another that is no worse in any column. Returns the number of
/// faded rows.
fn check_scorecard(place: &Folder, context: &str) -> usize {
    place.run_ok("plot out --figure scorecard --format csv -o .");
    place.run_ok("plot out --figure scorecard --format svg --text --width 3000px -o .");
    let mut costs: BTreeMap<usize, Vec<f64>> = BTreeMap::new();
    for bar in place.table("scorecard.csv") {
        let sign = if bar["x_label"].starts_with("Throughput") { -1.0 } else { 1.0 };
        let cost = bar["x"].parse().map_or(f64::INFINITY, |value: f64| sign * value);
        costs.entry(bar["setting"].parse().unwrap()).or_default().push(cost);
    }

    let is_no_worse = |rival: &[f64], row: &[f64]| {
        rival.iter().zip(row).all(|(rival, own)| *rival <= own + (AGREEMENT - 1.0) * own.abs())
    };
    let svg = place.read("scorecard.svg");
    let mut faded = 0;
    // The key's error bar also begins at the margin, but is short.
    let is_rule = |rest: &&str| rest.split([' ', ',']).nth(1).and_then(|x| x.parse::<f64>().ok()) > Some(100.0);
    let rows: Vec<_> = svg.split(ROW_RULE).skip(1).filter(is_rule).collect();
    assert_eq!(rows.len(), costs.len() + 1);
    for setting in (0..costs.len()).filter(|setting| rows[*setting].contains(">dominated by ")) {
        let has_rival = costs.iter().any(|(other, rival)| *other != setting && is_no_worse(rival, &costs[&setting]));
        assert!(has_rival, "setting {setting} is faded: {costs:?}\n{context}");
        faded += 1;
    }
    faded
}

/// Checks the sweep for `seed`, and returns how many numbers and faded rows were checked.
fn check(seed: u64) -> [usize; 2] {
    let file = random_sweep(&mut TestRng::new(seed));
    let place = folder(&[("s.json", &file.to_string())]);
    let output = place.run("sweep s.json --long -o out");
    let screen = combined_output(&output);
    let context = format!("seed {seed}: {file}\n{screen}");
    assert!(output.status.success(), "{context}");

    let summary = place.json("out/summary.json");
    let groups = file["clients"].as_array().unwrap();
    let mut stored = stored_outcomes(&summary);
    if groups.iter().any(|group| !group["arrival"].is_null()) {
        stored.extend(stored_throughputs(&place));
    }
    let windows = if file["script"].is_null() { &["all"][..] } else { &["before", "during", "after"] };
    // Grids have tests of their own.
    let has_table = !screen.contains("  R=1  ");
    stored.retain(|number| has_table && number.clients.is_empty() && windows.contains(&&number.window[..]));

    let entries = parse_entries(&screen);
    let mut count = 0;
    for number in stored.iter().filter(|number| stored.iter().any(|other| is_large_difference(number, other))) {
        assert!(is_shown(&entries, number, &summary), "{number:?} is hidden\n{context}");
        count += 1;
    }
    [count, check_scorecard(&place, &context)]
}

#[test]
#[ignore = "slow: a search"]
#[expect(clippy::disallowed_macros, reason = "with --nocapture it shows how much was checked")]
fn random_sweeps_hide_nothing_large() {
    let sweeps = search_size(20, 300);
    let counts: Vec<_> = (0..sweeps).into_par_iter().map(check).collect();
    let [numbers, faded] = [0, 1].map(|index| counts.iter().map(|count| count[index]).sum::<usize>());
    println!("{sweeps} sweeps: {numbers} numbers, {faded} faded rows");
    assert!(numbers > 10 * sweeps as usize && faded > 0, "{numbers} numbers, {faded} faded rows");
}
