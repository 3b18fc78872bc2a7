//! Tests on random scenarios that the default output shows every phase and group in which clients were harmed or much
//! slower.

use std::collections::BTreeMap;

use rayon::prelude::*;
use serde_json::{Value as Json, json};

use super::table_parser::{Entry, parse_entries, window as phase};
use crate::common::{Folder, TestRng, combined_output, folder, search_size};

fn scenario(rng: &mut TestRng) -> Json {
    let fault = rng.pick(&[
        json!({ "crash": "n2" }),
        json!({ "crash": ["n1", "n2"] }),
        json!({ "pause": ["n3", "n4"] }),
        json!({ "slow": { "nodes": ["n1", "n2"], "network": 20 } }),
        json!({ "cut": [["n1", "n2", "client:a"], ["n3", "n4", "n5"]] }),
        json!({ "link": { "from": "client:a", "to": "all", "slower": 8 } }),
    ]);
    let mut step = json!({ "at": "2s", "for": "2s" });
    step.as_object_mut().unwrap().extend(fault.as_object().unwrap().clone());
    let group = |name: &str, rng: &mut TestRng| {
        json!({ "name": name, "rate": "700/s", "keys": rng.pick(&[5, 500]), "timeout": rng.pick(&["40ms", "1s"]),
            "mix": { "get": 4, "put": 1 } })
    };
    let clients: Vec<_> = ["a", "b", "c"][..rng.between(1, 3) as usize].iter().map(|name| group(name, rng)).collect();
    let mut file = json!({ "version": 2, "duration": "6s", "clients": clients, "script": [step],
        "cluster": { "nodes": 5, "replication": { "r": rng.between(1, 3), "w": rng.between(1, 3), "quorum": rng.pick(&["strict", "sloppy"]) } },
        "network": { "within_region": { "exponential": { "mean": "1ms" } }, "client": "1ms" } });
    match rng.between(0, 3) {
        0 => {}
        1 => file["sweep"] = json!({ "seeds": 2 }),
        _ => file["sweep"] = json!({ "seeds": rng.between(1, 2), "axes": { "r": [1, 3] } }),
    }
    if rng.between(0, 5) == 0 {
        file["script"] = json!([]);
    }
    file
}

/// Per-run values of each metric from `slices.csv`, keyed by setting, window and group.
type Slices = BTreeMap<[String; 3], BTreeMap<String, Vec<f64>>>;

fn read_slices(place: &Folder) -> Slices {
    let mut slices = Slices::new();
    for row in csv::Reader::from_path(place.join("long/slices.csv")).unwrap().deserialize::<BTreeMap<String, String>>()
    {
        let row = row.unwrap();
        if !row["node"].is_empty() || !row["step"].is_empty() {
            continue;
        }
        let key = [row.get("r").cloned().unwrap_or_default(), row["window"].clone(), row["client"].clone()];
        slices.entry(key).or_default().entry(row["metric"].clone()).or_default().extend(row["value"].parse::<f64>());
    }
    slices
}

/// Returns the cells that the output must contain, each as a heading with the minimum and maximum over the runs.
fn required_cells(slice: &BTreeMap<String, Vec<f64>>, healthy: &BTreeMap<String, Vec<f64>>) -> Vec<(String, f64, f64)> {
    let range = |metrics: &BTreeMap<String, Vec<f64>>, metric: &str| {
        let values = || metrics.get(metric).into_iter().flatten().copied();
        values().reduce(f64::min).zip(values().reduce(f64::max))
    };
    let mut cells: Vec<_> =
        range(slice, "stale.fraction").map(|(min, max)| ("stale reads".into(), min, max)).into_iter().collect();
    for op in ["get", "put"] {
        let Some((worst, best)) = range(slice, &format!("{op}.success")) else { continue };
        cells.push((format!("failed {op}s"), 1.0 - best, 1.0 - worst));
        let [p99, usual] = [slice, healthy].map(|metrics| range(metrics, &format!("{op}.latency_ok.p99")));
        let raised = p99.filter(|(min, _)| worst > 0.5 && usual.is_some_and(|(_, usual)| *min >= 2.0 * usual));
        cells.extend(raised.map(|(min, max)| (format!("{op} P99"), min, max)));
    }
    cells.retain(|(.., max)| *max > 0.0);
    cells
}

fn contains_cell(
    screen: &[Entry],
    [setting, window, group]: &[String; 3],
    (heading, min, max): &(String, f64, f64),
) -> bool {
    screen.iter().filter(|entry| entry.heading == *heading).any(|entry| {
        let is_group_row = ["a", "b", "c"].contains(&&entry.row[0][..]);
        let is_in_slice = if setting.is_empty() {
            phase(&entry.row[1]) == window
        } else {
            entry.row[1] == *setting && phase(&entry.phase) == window
        };
        // A few failures of a single run are given as a count.
        let is_count = heading.starts_with("failed") && !entry.text.contains('%');
        let is_in_range = |value: f64| {
            if is_count { value >= 1.0 && *max < 0.001 } else { (0.98 * min..=1.02 * max).contains(&value) }
        };
        is_in_slice
            && (if is_group_row { &entry.row[0][..] } else { "" }) == group
            && entry.number().is_some_and(is_in_range)
    })
}

/// Checks the scenario for `seed`, and returns the number of cells that were checked.
fn check(seed: u64) -> usize {
    let file = scenario(&mut TestRng::new(seed));
    let place = folder(&[("s.json", &file.to_string())]);
    let wide = combined_output(&place.run("run s.json -o out"));
    place.run_ok("sweep s.json --long -o long -q");
    let styled = dynamo_sim::Results::open(place.join("out")).unwrap().text(80);
    let narrow = String::from_iter(
        styled
            .split('\u{1b}')
            .enumerate()
            .map(|(index, part)| if index == 0 { part } else { part.split_once('m').unwrap().1 }),
    );
    let (slices, has_fault, mut count) = (read_slices(&place), file["script"] != json!([]), 0);
    for (screen, width) in [(wide, 100), (narrow, 80)] {
        assert!(screen.lines().all(|line| line.chars().count() <= width), "{screen}");
        let entries = parse_entries(&screen);
        let windows = if has_fault { &["before", "during", "after"][..] } else { &["all"] };
        // A sweep has no rows for groups. `four_views` tests its line about the worst.
        let has_row = |[setting, window, group]: &[String; 3]| {
            windows.contains(&&window[..]) && (setting.is_empty() || group.is_empty())
        };
        for (key, slice) in slices.iter().filter(|(key, _)| has_row(key)) {
            for number in required_cells(slice, &slices[&[key[0].clone(), windows[0].into(), String::new()]]) {
                assert!(
                    contains_cell(&entries, key, &number),
                    "seed {seed}: {key:?} lacks {number:?}\n{file}\n{screen}"
                );
                count += 1;
            }
        }
    }
    count
}

#[test]
#[ignore = "slow: a search"]
fn random_scenario_output_shows_every_harmed_phase_and_group() {
    let screens = search_size(20, 80);
    let count = (0..screens).into_par_iter().map(check).sum::<usize>();
    assert!(count > search_size(140, 1_000), "{count}");
}
