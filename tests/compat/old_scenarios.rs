//! Tests that scenarios written for a released version remain valid.
//!
//! In a release's archive, `scenarios/` holds the files it shipped, except those unchanged from an earlier release.

use std::io::Read;

use dynamo_sim_campaign::Campaign;
use dynamo_sim_core::measure::Metric;
use dynamo_sim_scenario::load;
use dynamo_sim_scenario::source::{Disk, Memory, Source};
use dynamo_sim_scenario::sweep::is_column;
use serde_json::{Value as Json, json};

use crate::common::{Folder, assert_terms, folder, json_files_below, read_json, released_path};

/// Loads a scenario, configures a run of each setting, and returns the notices.
fn validate(source: &dyn Source) -> Result<Vec<String>, String> {
    let loaded = load(source, &[]).map_err(|errors| errors.to_string())?;
    Ok(dynamo_sim_core::cluster::texts(&Campaign::from_scenario(loaded, None)?.first_runs()?.1))
}

fn scenario_folder(scenario: &Json) -> Folder {
    folder(&[("x.json", &scenario.to_string())])
}

fn read_fixture(name: &str) -> Json {
    read_json(format!("tests/data/compat/{name}"))
}

#[test]
#[ignore = "slow"]
fn every_released_scenario_is_valid() {
    let mut wrong = Vec::new();
    for (commit, count) in [("be0eea6", 126), ("1b82a3f", 33)] {
        let files = json_files_below(released_path(format!("{commit}/scenarios")));
        assert_eq!(files.len(), count, "scenarios of {commit}");
        for file in files {
            let source = Disk::open(file.to_str().expect("the path is text")).expect("it can be read");
            wrong.extend(validate(&source).err().map(|error| format!("{}: {error}", file.display())));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

fn from_base64url(text: &str) -> Vec<u8> {
    const DIGITS: &str = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    let digits = text.chars().map(|digit| DIGITS.find(digit).expect("it is a digit"));
    let bits: Vec<u8> = digits.flat_map(|digit| (0..6).rev().map(move |bit| (digit >> bit & 1) as u8)).collect();
    bits.as_chunks::<8>().0.iter().map(|bits| bits.iter().fold(0, |byte, bit| byte << 1 | bit)).collect()
}

#[test]
fn released_playground_link_contains_valid_scenario() {
    let link = std::fs::read_to_string(released_path("1b82a3f/playground-link.txt")).expect("it is there");
    let packed = from_base64url(link.trim().strip_prefix("#run=").expect("it is a link"));
    let mut text = String::new();
    flate2::read::DeflateDecoder::new(&packed[..]).read_to_string(&mut text).expect("it is deflated text");
    let shared: Json = serde_json::from_str(&text).expect("it is JSON");
    assert_eq!((&shared["name"], &shared["seeds"]), (&json!("smallest"), &json!(["2", "2"])));
    validate(&Memory::new("smallest.json", shared["text"].as_str().expect("it has a text"))).expect("it is valid");
}

#[test]
fn axis_named_like_column_is_renamed_in_results() {
    let workspace = scenario_folder(&read_fixture("old-axis-level.json"));
    let printed = workspace.assert_exit("run x.json -o out", 0, &[]);
    assert_terms(&printed, &["column", r#""level""#, r#""level_axis""#]);
    assert!(workspace.read("out/runs.csv").starts_with("setting,level_axis,seed,"));
    assert!(workspace.read("out/staleness.csv").starts_with("setting,level_axis,after_ms,fresh,low,high,level,"));
}

#[test]
fn expectations_and_options_use_original_name_of_renamed_axis() {
    let workspace = scenario_folder(&json!({
        "version": 1, "duration": "1s", "cluster": { "nodes": 3 },
        "clients": [ { "name": "users", "operations": 5, "arrival": { "closed": {} }, "mix": { "get": 1 } } ],
        "sweep": { "axes": [
            { "name": "seeds", "path": "clients.users.operations", "values": [10, 30] },
            { "name": "seeds_axis", "path": "cluster.replication.r", "values": [1, 2, 9] }
        ] },
        "expect": [
            { "metric": "get.count", "along": "seeds", "equals": [10, 30] },
            { "metric": "get.count", "where": { "seeds": 30 }, "versus": { "where": { "seeds": 10 } }, "equals": 3 }
        ]
    }));
    workspace.assert_exit("run x.json -o out", 0, &[]);
    assert!(workspace.read("out/summary.csv").starts_with("setting,seeds_axis_axis,seeds_axis,seeds,"));
    let summary: Json = workspace.json("out/summary.json");
    assert_eq!(summary["expect"].as_array().map(Vec::len), Some(4 + 2));
    assert_eq!(summary["skipped"][0]["values"], json!({ "seeds_axis_axis": "10", "seeds_axis": "9" }));
    let by_name = workspace.assert_exit("trace x.json --where seeds=30 --where seeds_axis=1", 0, &[]);
    assert_eq!(by_name, workspace.assert_exit("trace x.json --setting 2", 0, &[]));
    workspace.assert_exit("plot out --y get.count --x seeds --by seeds_axis", 0, &[]);
    workspace.assert_exit("report out", 0, &[]);
}

#[test]
fn metric_column_names_are_reserved() {
    assert!(Metric::all().iter().all(|metric| is_column(&metric.column())));
    assert!(!is_column("r"));
}

#[test]
fn window_on_whole_run_metric_is_ignored() {
    let mut scenario = read_fixture("old-window-lost.json");
    let printed = scenario_folder(&scenario).assert_exit("run x.json", 0, &[]);
    assert_terms(&printed, &["expect.0.window:", r#""during""#, "ignored", "`lost.writes`"]);

    // The write is lost after the window.
    scenario["clients"] = json!([]);
    scenario["script"].as_array_mut().expect("it is a list").extend([
        json!({ "at": "300ms", "client": "ann", "put": { "key": "K", "value": "v" } }),
        json!({ "at": "900ms", "wipe": { "nodes": "all" } }),
    ]);
    scenario["expect"] = json!([
        { "metric": "lost.writes", "window": "f", "equals": 1 },
        { "metric": "put.count", "versus": { "metric": "lost.writes", "window": "f" }, "equals": 1 },
        { "metric": "put.count", "window": "f", "equals": 0 }
    ]);
    let workspace = scenario_folder(&scenario);
    let printed = workspace.assert_exit("run x.json -o out", 0, &[]);
    assert!(printed.contains("expect.1.versus.window") && !printed.contains("expect.2"), "{printed}");
    let summary: Json = workspace.json("out/summary.json");
    assert_eq!(summary["expect"][0]["text"], "lost.writes equals 1", "the verdict names no window");
}

#[test]
fn narrow_gamma_distribution_keeps_mean_and_variance() {
    // A read from one replica crosses the client's link twice: 200 ms on average, with a deviation of 0.707 ms.
    let workspace = scenario_folder(&json!({
        "version": 1, "duration": "2s", "settle": "1s", "cluster": { "nodes": 1, "replication": { "n": 1, "r": 1, "w": 1 } },
        "network": { "client": { "gamma": { "mean": "100ms", "shape": 40_000 } } },
        "clients": [ { "name": "users", "arrival": { "open": { "rate": "1000/s" } }, "mix": { "get": 1 } } ],
        "expect": [
            { "metric": "get.latency.mean", "close_to": "200ms", "within": "0.1ms" },
            { "metric": "get.latency.p99", "close_to": "201.645ms", "within": "0.4ms" }
        ]
    }));
    assert_terms(&workspace.assert_exit("run x.json", 0, &[]), &["gamma", "normal"]);
}
