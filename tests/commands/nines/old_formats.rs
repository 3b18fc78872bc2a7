//! Tests that `nines` still writes everything that readers of its earlier output formats need.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::Value as Json;

use crate::common::{copy, folder, read, read_json, run, status, text};

/// Returns the path of every key in `json`.
fn key_paths(json: &Json, path: &str) -> BTreeSet<String> {
    match json {
        Json::Object(fields) => {
            fields.iter().flat_map(|(key, value)| key_paths(value, &format!("{path}.{key}"))).collect()
        }
        Json::Array(items) => items.iter().flat_map(|item| key_paths(item, path)).collect(),
        _ => BTreeSet::new(),
    }
    .into_iter()
    .chain([path.to_string()])
    .collect()
}

/// Returns the key paths of `nines.json`, and the columns and metric names of `nines.csv`.
fn output_names(results: &Path) -> BTreeSet<String> {
    let table = read(results.join("nines.csv"));
    let metrics = table.lines().skip(1).filter_map(|line| line.split(',').nth(1));
    let mut names = key_paths(&read_json(results.join("nines.json")), "");
    names.extend(metrics.map(String::from));
    let columns = table.lines().next().unwrap().split(',').enumerate();
    names.extend(columns.map(|(index, column)| format!("column {index}: {column}")));
    names
}

#[test]
fn output_keeps_all_keys_and_rows_of_old_formats() {
    let (released, directory) = (crate::common::released_path(""), folder(&[]));
    let scenario = released.join("c970450/failing.json");
    let output = run(&["nines", scenario.to_str().unwrap(), "--out", "today"], directory.path());
    assert!(directory.path().join("today").exists(), "{}: {}", status(&output), text(&output.stderr));
    let current = output_names(&directory.path().join("today"));
    for sample in [
        "c970450/nines",
        "nines-2",
        "nines-3",
        "a1474f7/nines",
        "1aa1273/nines",
        "2e1e0a6/nines",
        "191f355/nines",
        "a26844c/nines",
        "e9d9a48/nines",
        "a74fb5d/nines",
        "7936451/nines",
        "2f8d470/nines",
        "0565096/nines",
        "8be3a20/nines",
        "fd6296c/nines",
        "nines-4",
    ] {
        let earlier = output_names(&released.join(sample));
        assert!(earlier.contains("get.no_quorum") && earlier.contains(".settings.trust.episodes"), "{earlier:?}");
        assert_eq!(earlier.difference(&current).collect::<Vec<_>>(), [""; 0], "{sample}");
        // Old output for the same scenario is recognised by its summary and overwritten.
        copy(&released.join(sample), &directory.join("earlier"));
        let sample_scenario = Some(released.join(sample).with_file_name("failing.json")).filter(|path| path.exists());
        directory.run_ok(&format!("nines {} -o earlier", sample_scenario.as_ref().unwrap_or(&scenario).display()));
        assert_eq!(directory.json("earlier/nines.json")["format"], 4);
    }
}
