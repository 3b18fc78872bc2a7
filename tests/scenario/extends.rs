//! Tests that a scenario with `extends` equals its merged form, and that errors name the file that caused them.

use dynamo_sim::Scenario;
use serde_json::{Map, Value as Json, json};

use crate::common::{Folder, TestRng, assert_usage_error, folder, json_files_below, read_json, replace_result_file};

const BASE: &str = r#"{ "version": 2, "name": "base", "about": "The base.", "duration": "1s",
  "cluster": { "nodes": 4, "replication": { "r": 2, "w": 2 }, "storage": { "read": { "exponential": { "mean": "1ms" } }, "write": "2ms" } },
  "network": { "within_region": { "samples": { "file": "data/delays.csv" } }, "client": "3ms" },
  "clients": [ { "name": "a", "rate": "100/s", "keys": 2 }, { "name": "b", "rate": "50/s" } ] }"#;

const CHILD: &str = r#"{ "extends": "../common/base.json",
  "Cluster": { "replication": { "r": 1, "w": 1 }, "storage": { "read": { "uniform": { "min": "1ms", "max": "9ms" } } } },
  "network": { "client": null }, "clients": [ { "name": "c", "rate": "200/s", "keys": 1 } ], "expect": [ "stale.reads = 0" ] }"#;

const MERGED: &str = r#"{ "version": 2, "name": "own", "duration": "1s",
  "cluster": { "nodes": 4, "replication": { "r": 1, "w": 1 }, "storage": { "read": { "uniform": { "min": "1ms", "max": "9ms" } }, "write": "2ms" } },
  "network": { "within_region": { "samples": { "file": "common/data/delays.csv" } } },
  "clients": [ { "name": "c", "rate": "200/s", "keys": 1 } ], "expect": [ "stale.reads = 0" ] }"#;

fn scenario_files() -> Folder {
    let data = ("common/data/delays.csv", "1ms\n2ms\n40ms\n");
    folder(&[("common/base.json", BASE), ("suite/own.json", CHILD), ("merged.json", MERGED), data])
}

#[test]
#[ignore = "slow"]
fn extends_matches_merged_file_in_shards_and_shrink() {
    let folder = scenario_files();
    for (file, out) in [("suite/own.json", "own"), ("merged.json", "merged")] {
        let options = "--seeds 4 --set cluster.storage.write=5ms";
        for shard in [1, 2] {
            folder.run(&format!("sweep {file} {options} --shard {shard}/2 -o {out}-{shard}"));
        }
        folder.assert_exit(
            &format!("merge {file} {out}-1 {out}-2 --set cluster.storage.write=5ms -o {out}"),
            1,
            &["own"],
        );
        folder.run(&format!("shrink {file} --seed 1 -o {out}.min.json"));
    }
    assert_eq!(folder.read("own/runs.csv"), folder.read("merged/runs.csv"));
    let [child, merged] =
        ["own", "merged"].map(|out| folder.run(&format!("run {out}.min.json --format json -o {out}.min")));
    let digest = |output: &[u8]| serde_json::from_slice::<Json>(output).expect("a summary")["digest"].clone();
    assert!(child.status.success() && digest(&child.stdout) == digest(&merged.stdout), "{child:?}");
    assert_eq!(folder.json("own/summary.json")["about"], "");
    std::fs::remove_dir_all(folder.join("common")).expect("it is there");
    folder.assert_exit("replay own", 0, &["Reproduced"]);
}

/// Randomly splits an object's fields between a base and a file that extends it. Some override a value in the base.
fn split(whole: &Map<String, Json>, rng: &mut TestRng, is_top: bool) -> [Map<String, Json>; 2] {
    let [mut base, mut child] = [Map::new(), Map::new()];
    for (name, value) in whole {
        let parts = match (value, rng.between(0, 3)) {
            _ if is_top && ["name", "about", "claims", "digest"].contains(&name.as_str()) => {
                [None, Some(value.clone())]
            }
            // Field order determines the numbering of keys and windows, and the base's fields come first.
            (Json::Object(fields), 0..=2) if !["keys", "windows", "origins"].contains(&name.as_str()) => {
                split(fields, rng, false).map(|part| Some(Json::Object(part)))
            }
            (Json::Array(_), 0) => [Some(json!(["replaced"])), Some(value.clone())],
            (_, 1 | 3) => [Some(value.clone()), None],
            _ => [None, Some(value.clone())],
        };
        for (map, part) in [&mut base, &mut child].into_iter().zip(parts) {
            map.extend(part.map(|part| (name.clone(), part)));
        }
    }
    [base, child]
}

#[test]
#[ignore = "slow"]
fn randomly_split_files_merge_to_original() {
    let (mut rng, mut count) = (TestRng::new(1), 0);
    for path in json_files_below("scenarios") {
        let Json::Object(whole) = read_json(&path) else { continue };
        let text = Json::Object(whole.clone()).to_string();
        if text.contains("\"file\"") || !whole.contains_key("cluster") {
            continue;
        }
        let [base, mut child] = split(&whole, &mut rng, true);
        child.insert("extends".into(), json!("base.json"));
        let folder = folder(&[("base.json", &json!(base).to_string()), ("own.json", &json!(child).to_string())]);
        let scenario = Scenario::load(folder.join("own.json")).expect("it is there");
        // Objects are equal whatever the order of their fields.
        let mut merged: Json = serde_json::from_str(scenario.source().text()).expect("it is JSON");
        let mut whole = Json::Object(whole);
        (merged["origins"], whole["origins"]) = (Json::Null, Json::Null);
        assert_eq!(merged, whole, "{}", path.display());
        if whole["clients"].is_null() && whole["sweep"].is_null() {
            let digests = [scenario, Scenario::from_text(&text).expect("it is text")]
                .map(|variant| variant.set("seed", 7).and_then(|variant| variant.run()).ok().map(|run| run.digests()));
            assert_eq!(digests[0], digests[1], "{}", path.display());
            count += usize::from(digests[0].is_some());
        }
    }
    assert!(count > 20, "{count}");
}

#[test]
fn error_names_file_and_line_of_value() {
    let folder = scenario_files();
    for (file, from, to, expected) in [
        ("common/base.json", "\"write\": \"2ms\"", "\"wrte\": \"2ms\"", &["common/base.json:2:"][..]),
        ("common/base.json", "\"nodes\": 4", "\"nodes\": 0", &["common/base.json:2:25"]),
        ("common/base.json", "\"1s\",", "\"1s\"", &["common/base.json:1:"]),
        ("common/base.json", "delays.csv", "none.csv", &["common/base.json:3:"]),
        ("suite/own.json", "\"r\": 1", "\"r\": 9", &["suite/own.json:2:"]),
        ("suite/own.json", "\"network\"", "\"expect\": [], \"network\"", &["expect: ", "duplicate"]),
        ("suite/own.json", "\"network\"", "\"cluster\": {}, \"network\"", &["duplicate"]),
        ("common/base.json", "\"keys\": 2", "\"keys\": 2, \"keys\": 3", &["base.json:4:"]),
        ("suite/own.json", "base.json", "bass.json", &["suite/own.json:1:14"]),
        ("suite/own.json", "\"network\"", "\"version\": 1, \"network\"", &["base.json:1:14", "version: "]),
        (
            "suite/own.json",
            "\"../common/base.json\"",
            "[\"a\", \"b\"]",
            &["suite/own.json:1:14", "extends: ", "single file"],
        ),
        (
            "common/base.json",
            "\"name\": \"base\"",
            "\"extends\": \"../suite/own.json\"",
            &["circular", "suite/own.json extends"],
        ),
    ] {
        let original = folder.read(file);
        folder.write(file, original.replace(from, to));
        assert_usage_error(&folder.run("validate suite/own.json"), expected);
        folder.write(file, original);
    }
    assert_usage_error(&folder.run("run merged.json --set extends=common/base.json"), &["extends: ", "overrides"]);
}

#[test]
fn object_overrides_expanded_short_form() {
    let folder = scenario_files();
    folder.write("common/crashes.json", r#"{ "extends": "base.json", "chaos": ["crash"] }"#);
    folder.write("own.json", r#"{ "extends": "common\\crashes.json", "chaos": { "pause": "on" } }"#);
    let merged = Scenario::load(folder.join("own.json")).expect("it is there");
    let chaos = serde_json::from_str::<Json>(merged.source().text()).expect("it is JSON")["chaos"].take();
    assert_eq!([&chaos["crash"], &chaos["pause"], &chaos["cut"]], ["on", "on", "off"]);
}

#[test]
fn chain_has_at_most_eight_bases() {
    let folder = folder(&[("0.json", r#"{ "version": 2, "cluster": { "nodes": 3 } }"#)]);
    (1..10).for_each(|number| {
        folder.write(&format!("{number}.json"), format!(r#"{{ "extends": "{}.json" }}"#, number - 1))
    });
    folder.run_ok("validate 8.json");
    folder.assert_refused("validate 9.json", 2, "at most 8 base files");
}

#[test]
fn stored_results_read_no_base_outside_their_folder() {
    let folder = scenario_files();
    folder.run("run merged.json -o out");
    replace_result_file(&folder.join("out"), "scenario.json", r#"{ "extends": "../merged.json" }"#);
    folder.assert_refused("replay out", 2, "results do not include");
}

/// A quadratic merge would take minutes.
#[test]
#[ignore = "slow"]
fn thousands_of_keys_merge_by_name() {
    let keys = |numbers: std::ops::Range<u32>, value: &str| {
        Map::from_iter(numbers.map(|number| (format!("key{number}"), json!({ "value": value }))))
    };
    let base = json!({ "version": 2, "duration": "1ms", "cluster": { "nodes": 3 }, "keys": keys(0..4_000, "base") });
    let child = json!({ "extends": "base.json", "keys": keys(2_000..6_000, "own") });
    let folder = folder(&[("base.json", &base.to_string()), ("own.json", &child.to_string())]);
    let merged: Json = serde_json::from_str(&folder.run_ok("validate own.json --expand")).unwrap();
    let values = ["key1999", "key2000", "key5999"].map(|key| merged["keys"][key]["value"].as_str().unwrap());
    assert_eq!((merged["keys"].as_object().unwrap().len(), values), (6_000, ["base", "own", "own"]));
}

/// Writes `own.json`, which overrides the percentiles of its base with `points`.
fn percentile_files(points: Json) -> Folder {
    let network = |points: Json| json!({ "client": { "percentiles": points } });
    let base = json!({ "version": 2, "duration": "1s", "cluster": { "nodes": 3 }, "clients": [{ "rate": "20/s" }],
        "network": network(json!({ "p50": "1ms", "p99": "9ms", "p99.9": "35ms" })) });
    let child = json!({ "extends": "base.json", "network": network(points) });
    folder(&[("base.json", &base.to_string()), ("own.json", &child.to_string())])
}

#[test]
fn inherited_percentiles_are_reported_until_removed() {
    let folder = percentile_files(json!({ "p50": "100us", "p99": "300us" }));
    for command in ["validate own.json", "run own.json"] {
        folder.assert_exit(command, 0, &["network.client.percentiles", "`p99.9`", "35ms", "base.json"]);
    }

    let top = r#"{ "extends": "own.json", "network": { "client": { "percentiles": { "p999": null } } } }"#;
    folder.write("top.json", top);
    assert!(!folder.assert_exit("validate top.json", 0, &[]).contains("35ms"));
}

#[test]
fn percentile_spellings_override_each_other() {
    let digests = [["p50", "p99.9"], ["median", "p999"], ["P50", "p99_9"]].map(|[median, tail]| {
        let folder = percentile_files(json!({ median: "100us", "p99": "300us", tail: "400us" }));
        folder.run_ok("run own.json -o out");
        folder.json("out/summary.json")["digest"].take()
    });
    assert!(digests.iter().all(|digest| digest.is_string() && *digest == digests[0]), "{digests:?}");

    percentile_files(json!({ "p999": "40ms", "p99.9": "50ms" })).assert_exit("validate own.json", 2, &["duplicate"]);
}

#[test]
fn compressed_jsonc_files_may_have_comments() {
    let dir = crate::common::folder(&[]);
    for (name, text) in [
        ("base.jsonc.gz", r#"{ "version": 2, "duration": "1s", "cluster": { "nodes": 4 } } // four"#),
        ("own.jsonc.gz", r#"{ "extends": "base.jsonc.gz" } // the same"#),
    ] {
        let mut packed = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        std::io::Write::write_all(&mut packed, text.as_bytes()).unwrap();
        dir.write(name, packed.finish().unwrap());
    }
    dir.assert_exit("run own.jsonc.gz -o out", 0, &["4 nodes"]);
}
