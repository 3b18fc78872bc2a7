//! Tests that results stored by any release can be opened, and that runs from different data or builds are never mixed.

use std::collections::BTreeMap;
use std::fs;

use dynamo_sim_campaign::aggregate::stored_window_metrics;
use dynamo_sim_core::measure::Metric;
use dynamo_sim_results::{BUILD, Build, sealed};
use serde_json::{Value as Json, json};
use xxhash_rust::xxh3::{xxh3_64, xxh3_128};

use crate::common::{Folder, Table, copy, folder, root};

/// The archives in `tests/released` that contain results.
const RELEASES: [&str; 31] = [
    "be0eea6",
    "1b82a3f",
    "format-3",
    "format-4",
    "c970450",
    "format-5",
    "format-6",
    "46b460d",
    "format-7",
    "a1474f7",
    "format-8",
    "1aa1273",
    "format-9",
    "2e1e0a6",
    "191f355",
    "format-11",
    "a26844c",
    "format-12",
    "e9d9a48",
    "format-13",
    "a74fb5d",
    "format-14",
    "7936451",
    "format-15",
    "2f8d470",
    "format-16",
    "0565096",
    "format-17",
    "8be3a20",
    "fd6296c",
    "format-18",
];
const OLDEST_AND_NEWEST: [&str; 2] = [RELEASES[0], RELEASES[RELEASES.len() - 1]];
const MERGE: &str = "merge stored.json shard-1-of-2 shard-2-of-2 -o merged";
const RESUME: &str = "sweep stored.json --seeds 1..5000 --resume -o interrupted";
const SHARDS: [&str; 2] = ["shard-1-of-2", "shard-2-of-2"];

const WITH_DATA: &str = r#"{ "version": 1, "duration": "300ms", "cluster": { "nodes": 3 },
  "network": { "within_region": { "samples": { "file": "delays.csv" } } },
  "clients": [ { "name": "users", "arrival": { "open": { "rate": "200/s" } } } ],
  "sweep": { "seeds": 8 } }"#;
const FAST: &str = "latency_ms\n1\n2\n";
const SLOW: &str = "latency_ms\n10\n20\n";

fn folder_with_data_file() -> Folder {
    folder(&[("data.json", WITH_DATA), ("delays.csv", FAST)])
}

impl Folder {
    fn from_release(release: &str) -> Folder {
        let folder = folder(&[]);
        folder.add_released(release, "");
        folder
    }

    fn add_released(&self, released: &str, name: &str) {
        copy(&crate::common::released_path(released), &self.join(name));
    }

    /// Edits a journal and recomputes its checksums, as if another build had written it.
    fn edit_journal(&self, name: &str, edit: impl Fn(usize, &mut Json)) {
        let (mut text, mut seal) = (String::new(), 0u64);
        for (number, line) in self.read(name).lines().enumerate() {
            let mut json: Json = serde_json::from_str(line).expect("it is JSON");
            let is_sealed = json.as_object_mut().expect("an object").shift_remove("xxh3").is_some();
            edit(number, &mut json);
            let line = json.to_string();
            let body = line.strip_suffix('}').expect("an object");
            seal = xxh3_64(&[&seal.to_le_bytes(), body.as_bytes()].concat());
            text += &if is_sealed { format!("{body},\"xxh3\":\"{seal:016x}\"}}\n") } else { format!("{line}\n") };
        }
        self.write(name, text);
    }

    /// Edits a manifest, and recomputes its checksum and file hashes.
    fn edit_manifest(&self, directory: &str, edit: impl Fn(&mut Json)) {
        let name = format!("{directory}/manifest.json");
        let mut json = self.json(&name);
        let is_sealed = json.as_object_mut().expect("an object").shift_remove("xxh3").is_some();
        edit(&mut json);
        for (file, hash) in json["files"].as_object_mut().expect("an object") {
            *hash = json!(format!("{:032x}", xxh3_128(self.read(&format!("{directory}/{file}")).as_bytes())));
        }
        self.write(&name, if is_sealed { sealed(&json) } else { json.to_string() });
    }

    /// Sets a field in a shard's journal header and manifest.
    fn set_shard_field(&self, shard: &str, field: &str, value: &str) {
        self.edit_journal(&format!("{shard}/runs.jsonl"), |number, line| {
            if number == 0 {
                line[field] = json!(value);
            }
        });
        self.edit_manifest(shard, |manifest| manifest[field] = json!(value));
    }

    /// Tries to resume, runs the command that the error suggests, and returns the salvaged runs.
    #[track_caller]
    fn salvage(&self, build: &str) -> Table {
        let before = self.files("interrupted");
        let output = self.assert_exit(RESUME, 2, &[build, &Build::current().to_string()]);
        let command = output.split('`').nth(1).and_then(|command| command.strip_prefix("dynamo-sim "));
        self.assert_exit(command.expect("a command is named"), 0, &["partial", build]);
        assert_eq!(before, self.files("interrupted"), "the journal stays as it is");
        self.assert_exit("report interrupted-partial", 0, &[]);
        self.table("interrupted-partial/runs.csv")
    }
}

/// Asserts that two tables have equal cells, ignoring number formatting.
#[track_caller]
fn assert_same_values(actual: &[BTreeMap<String, String>], expected: &[BTreeMap<String, String>]) {
    assert!(!expected.is_empty() && actual.len() == expected.len(), "{} rows, not {}", actual.len(), expected.len());
    for (actual, expected) in actual.iter().zip(expected) {
        assert_eq!(actual.keys().collect::<Vec<_>>(), expected.keys().collect::<Vec<_>>());
        for (column, cell) in expected {
            let is_same_number =
                column != "digest" && cell.parse::<f64>().is_ok_and(|x| actual[column].parse() == Ok(x));
            assert!(actual[column] == *cell || is_same_number, "{column} is {}, not {cell}", actual[column]);
        }
    }
}

#[test]
fn build_id_hashes_golden_runs_presets_and_metric_names() {
    let read = |name: &str| fs::read_to_string(root().join("tests/golden").join(name)).expect("it is there");
    let golden = ["digests.txt", "metrics.txt", "stores.txt"].map(read).concat();
    let columns = Metric::all().into_iter().chain(stored_window_metrics()).map(|metric| metric.column());
    let lines: Vec<String> = golden.lines().map(String::from).chain(columns).collect();
    let build_id = format!("{:012x}", xxh3_64(lines.join("\n").as_bytes()) >> 16);
    assert!(
        BUILD == build_id,
        "runs or metrics have changed: set BUILD in crates/results/src/provenance.rs to \"{build_id}\""
    );
}

#[test]
fn version_and_manifest_identify_build_and_data() {
    let folder = folder_with_data_file();
    assert_eq!(folder.assert_exit("--version", 0, &[BUILD]), Build::current().to_string());
    let data = json!({ "delays.csv": format!("{:032x}", xxh3_128(FAST.as_bytes())) });
    for (command, out) in [("run data.json --seed 1", "one"), ("sweep data.json", "all")] {
        folder.assert_exit(&format!("{command} -o {out}"), 0, &[]);
        let manifest = folder.json(&format!("{out}/manifest.json"));
        assert_eq!([&manifest["format"], &manifest["build"], &manifest["data"]], [&json!(18), &json!(BUILD), &data]);
    }
}

#[test]
#[ignore = "slow"]
fn results_of_every_release_are_plotted_and_reported() {
    assert_plotted_and_reported(&RELEASES);
}

#[test]
fn oldest_and_newest_results_are_plotted_and_reported() {
    assert_plotted_and_reported(&OLDEST_AND_NEWEST);
}

fn assert_plotted_and_reported(releases: &[&str]) {
    for &release in releases {
        let folder = Folder::from_release(release);
        let output =
            folder.assert_exit("plot run sweep --all --format svg", 0, &["run-1-timeline.svg", "latency-get.svg"]);
        assert_eq!(output.contains("they are omitted"), release == "be0eea6", "{output}");
        folder.assert_exit("report .", 0, &[]);
        for (page, results) in [("run.html", "run"), ("report.html", "sweep")] {
            let (page, manifest) = (folder.read(page), folder.json(&format!("{results}/manifest.json")));
            assert!(page.contains(&format!("(build {})", manifest["build"].as_str().unwrap_or(release))), "{release}");
            assert_eq!(page.contains("they are omitted"), release == "be0eea6");
        }
    }
}

#[test]
fn released_sweep_keeps_its_figures() {
    let folder = Folder::from_release("46b460d");
    folder.run_ok("plot sweep --figure visibility,trade-off-get,trade-off-put --format csv -o .");
    // The first row of its staleness.csv: 16 of 17 reads.
    let first = &folder.table("visibility.csv")[0];
    assert_eq!([&first["x"], &first["y"]], ["50", "0.058824"]);
}

#[test]
fn released_suite_compares_identical_to_itself() {
    for release in ["e9d9a48", "a74fb5d", "7936451", "2f8d470", "0565096", "8be3a20", "fd6296c"] {
        Folder::from_release(release).assert_exit("compare suite suite", 0, &["first", "second", "Identical"]);
    }
}

#[test]
#[ignore = "slow"]
fn old_choose_and_drill_results_are_reported() {
    for release in [
        "46b460d", "a1474f7", "1aa1273", "2e1e0a6", "191f355", "a26844c", "e9d9a48", "a74fb5d", "7936451", "2f8d470",
        "0565096", "8be3a20", "fd6296c",
    ] {
        let folder = Folder::from_release(release);
        folder.assert_exit("report choose --text", 0, &["R=1"]);
        folder.assert_exit("report drill --text", 0, &["node-down", "node-pause"]);
    }
}

#[test]
fn opening_old_sweep_recomputes_pareto_front() {
    let folder = folder_with_data_file();
    let axis = r#""seeds": 8, "axes": [ { "name": "r", "path": "cluster.replication.r", "values": [1, 3] } ]"#;
    // With W=3, R=1 rules out stale reads, and so may dominate R=3.
    let strict = r#""cluster": { "replication": { "w": 3, "quorum": "strict" },"#;
    let text = WITH_DATA.replace(r#""seeds": 8"#, axis).replace(r#""cluster": {"#, strict);
    folder.write("data.json", &text);
    folder.write(
        "plain.json",
        text.replace(r#"{ "samples": { "file": "delays.csv" } }"#, r#"{ "exponential": { "mean": "1ms" } }"#),
    );
    for name in ["data", "plain"] {
        folder.run_ok(&format!("sweep {name}.json --require get.latency.p50<1s -o {name}"));
        let open = || dynamo_sim::Results::open(folder.join(name)).expect("it opens");
        let (current, mut summary) = (open(), folder.json(&format!("{name}/summary.json")));
        summary
            .as_object_mut()
            .expect("an object")
            .retain(|key, _| !["harms", "answer", "frontier"].contains(&&key[..]));
        folder.write(&format!("{name}/summary.json"), summary.to_string());
        folder.edit_manifest(name, |manifest| manifest["format"] = json!(3));
        let earlier = open();
        assert!(current.frontier().is_some_and(|frontier| frontier.dominated.len() == 1), "{:?}", current.frontier());
        assert_eq!((earlier.frontier(), earlier.harms()), (current.frontier(), current.harms()));
        // The old sweep of `data.json` has no recommendation, because its bounds cannot be loaded without the data
        // file. That of `plain.json` has one, but it names no best setting, because `runs.csv` has no latencies to
        // pool.
        let lacks = |answer: dynamo_sim::Answer| {
            answer.best.is_empty() && answer.settings[0].text.contains("lack the required latencies")
        };
        assert_eq!(earlier.answer().map(lacks), (name == "plain").then_some(true));
    }
}

#[test]
#[ignore = "slow"]
fn opening_released_sweeps_derives_consistency_guarantees() {
    for release in RELEASES {
        let sweep = dynamo_sim::Results::open(crate::common::released_path(release).join("sweep")).expect("it opens");
        let regular = |setting: &dynamo_sim::Setting| {
            setting
                .guarantees()
                .iter()
                .find(|guarantee| guarantee.property == "regular")
                .expect("it is listed")
                .because
                .clone()
        };
        // N = 3 and W = 2, with R = 1 and 2.
        assert_eq!(
            sweep.settings().iter().map(regular).collect::<Vec<_>>(),
            ["R + W is not greater than N", ""],
            "{release}"
        );
    }
}

#[test]
fn other_versions_open_unless_format_is_newer() {
    for release in OLDEST_AND_NEWEST {
        let folder = Folder::from_release(release);
        folder.edit_manifest("sweep", |manifest| manifest["program"] = json!("dynamo-sim 7.1.1"));
        folder.assert_exit("report sweep", 0, &[]);
        assert!(folder.read("report.html").contains("dynamo-sim 7.1.1"));
        folder.edit_manifest("sweep", |manifest| manifest["format"] = json!(99));
        folder.assert_exit("report sweep", 2, &["dynamo-sim 7.1.1", "format 99"]);
    }
}

#[test]
fn each_version_has_exactly_one_build_id() {
    let versions = include_str!("../released/versions.txt").lines().filter_map(|line| line.split_once(' '));
    let build_ids: Vec<&str> =
        versions.filter(|(version, _)| *version == env!("CARGO_PKG_VERSION")).map(|(_, build_id)| build_id).collect();
    assert!(
        build_ids == [BUILD],
        "people cite the version, so a program that gives other results needs another: raise it in Cargo.toml, CITATION.cff \
         and CHANGELOG.md, and add it to tests/released/versions.txt with the mark {BUILD}"
    );
}

#[test]
fn corruption_is_detected_in_results_of_every_release() {
    for release in RELEASES {
        let folder = Folder::from_release(release);
        folder.write("run/latency.csv", folder.read("run/latency.csv").replacen("200", "201", 1));
        folder.assert_exit("plot run", 2, &["latency.csv: is corrupt"]);
    }
    let folder = Folder::from_release("1b82a3f");
    folder.write("run/manifest.json", folder.read("run/manifest.json").replace("xxh3", "xxh2"));
    folder.assert_exit("plot run", 2, &["manifest.json: is corrupt"]);
}

#[test]
#[ignore = "slow"]
fn shards_of_every_release_merge_to_match_sweep() {
    assert_shards_merge(&RELEASES);
}

#[test]
fn oldest_and_newest_shards_merge_to_match_sweep() {
    assert_shards_merge(&OLDEST_AND_NEWEST);
}

fn assert_shards_merge(releases: &[&str]) {
    for &release in releases {
        let folder = Folder::from_release(release);
        folder.assert_exit(MERGE, 0, &[]);
        assert_same_values(&folder.table("merged/runs.csv"), &folder.table("sweep/runs.csv"));
        let (merged, original) = (folder.json("merged/manifest.json"), folder.json("sweep/manifest.json"));
        assert_eq!([&merged["program"], &merged["digests"]], [&original["program"], &original["digests"]]);
        assert_eq!(merged["build"], original["build"].as_str().unwrap_or(release));
        // Allow a difference of 0.1 %, the width of a histogram bucket, because release be0eea6 reported its upper end.
        for (file, column) in [("latency", "latency_ms"), ("staleness", "fresh"), ("windows", "get.latency.p50_ms")] {
            // Earlier formats pooled reads of other ages in each row.
            if file == "staleness" && original["format"].as_u64() < Some(18) {
                continue;
            }
            let [actual, expected] = ["merged", "sweep"].map(|directory| {
                let rows = folder.table(&format!("{directory}/{file}.csv"));
                rows.iter().filter_map(|row| row[column].parse().ok()).collect::<Vec<f64>>()
            });
            let is_close = |(actual, expected): (&f64, &f64)| (actual - expected).abs() <= expected * 1e-3;
            assert!(!expected.is_empty() && actual.len() == expected.len(), "{release} {file}");
            assert!(actual.iter().zip(&expected).all(is_close), "{release} {file}: {actual:?} {expected:?}");
        }
        folder.assert_exit("report merged", 0, &[]);
    }
}

#[test]
fn released_shards_keep_verdicts_with_any_line_endings() {
    let folder = Folder::from_release("1b82a3f/properties");
    folder.write("lf.json", folder.read("crlf.json").replace("\r\n", "\n"));
    for file in ["crlf.json", "lf.json"] {
        let messages = ["read_your_writes: violated", "data files"];
        folder.assert_exit(&format!("merge {file} shard-1-of-1 -o merged"), 1, &messages);
        // That release marked only the first run of a setting that violates the property.
        let mut runs = folder.table("runs.csv");
        for run in runs.iter_mut().filter(|run| run["session.read_your_writes.violations"] != "0") {
            run.insert("status".into(), "broken".into());
        }
        assert_same_values(&folder.table("merged/runs.csv"), &runs);
        assert_eq!(folder.json("merged/manifest.json").get("data"), Some(&Json::Null));
    }
}

/// Journal formats 1 and 5 store the values measured for expectations without names, sorted by `Metric`. Reordering the
/// metrics would therefore assign old values to the wrong ones.
#[test]
fn released_metrics_keep_their_order() {
    let paths = include_str!("../../crates/results/src/journal/released/5-columns.txt").split_whitespace();
    let metrics: Vec<Metric> = paths.map(|path| Metric::from_path(path).expect("a released metric stays")).collect();
    assert!(metrics.len() > 400 && metrics.is_sorted());
}

#[test]
#[ignore = "slow"]
fn suggested_command_salvages_old_interrupted_sweeps() {
    for (release, finished) in [("be0eea6", 2), ("1b82a3f", 4), ("format-3", 3), ("c970450", 7)] {
        let folder = Folder::from_release(release);
        let manifest = folder.json("sweep/manifest.json");
        let build = manifest["build"].as_str().unwrap_or(release);
        let (mut runs, mut expected) = (folder.salvage(build), folder.table("sweep/runs.csv"));
        assert_eq!(runs.len(), finished);
        // The archived complete sweep has three seeds.
        runs.retain(|run| run["seed"].parse::<u64>().is_ok_and(|seed| seed <= 3));
        expected.retain(|row| runs.iter().any(|run| run["digest"] == row["digest"]));
        // Columns that only other runs have are absent.
        expected.iter_mut().for_each(|row| row.retain(|column, cell| !cell.is_empty() || runs[0].contains_key(column)));
        assert_same_values(&runs, &expected);
        let manifest = folder.json("interrupted-partial/manifest.json");
        assert_eq!(manifest["partial"], json!({ "runs": finished, "of": 10_000 }));
        folder.assert_exit("sweep stored.json -o interrupted", 4, &[build, "--partial"]);
        folder.assert_exit(
            "merge stored.json interrupted --partial -o interrupted --force",
            2,
            &["one of the input shards"],
        );
    }
}

#[test]
#[ignore = "slow"]
fn unknown_metrics_are_kept_and_reported() {
    // Pretend that another build measured `hints.mislaid` instead of `stale.fraction`.
    let rename = |_: usize, line: &mut Json| {
        let text = line.to_string().replace("\"stale.fraction\"", "\"hints.mislaid\"");
        *line = serde_json::from_str(&text.replace("dynamo-sim 0.", "dynamo-sim 7.")).expect("it is JSON");
    };
    for release in ["be0eea6", "format-3"] {
        let folder = Folder::from_release(release);
        for shard in SHARDS {
            folder.edit_journal(&format!("{shard}/runs.jsonl"), rename);
            folder.edit_manifest(shard, |manifest| rename(0, manifest));
        }
        folder.assert_exit(
            MERGE,
            0,
            &["only in runs.csv: hints.mislaid", "omitted from windows.csv: hints.mislaid", "dynamo-sim 7."],
        );
        let mut expected = folder.table("sweep/runs.csv");
        for row in &mut expected {
            let cell = row.remove("stale.fraction").expect("it was measured");
            row.insert("hints.mislaid".into(), cell);
        }
        assert_same_values(&folder.table("merged/runs.csv"), &expected);
        folder.assert_exit("plot merged --format svg", 0, &[]);
        folder.assert_exit("report merged", 0, &[]);
        folder.edit_journal("interrupted/journal.partial", rename);
        assert_eq!(
            folder.salvage("dynamo-sim 7.")[0]["hints.mislaid"],
            folder.table("merged/runs.csv")[0]["hints.mislaid"]
        );
    }
}

#[test]
fn columns_are_found_by_name_in_any_order() {
    let folder = Folder::from_release("format-3");
    for shard in SHARDS {
        folder.edit_journal(&format!("{shard}/runs.jsonl"), |number, line| {
            if number == 0 {
                line["columns"].as_array_mut().expect("a list").swap(0, 1);
            }
        });
        folder.edit_manifest(shard, |_| {});
    }
    folder.assert_exit(MERGE, 0, &[]);
    let (actual, expected) = (&folder.table("merged/runs.csv")[0], &folder.table("sweep/runs.csv")[0]);
    assert_eq!([&actual["get.count"], &actual["put.count"]], [&expected["put.count"], &expected["get.count"]]);
}

#[test]
fn property_unchecked_by_other_build_is_inconclusive() {
    let folder = folder_with_data_file();
    let expect = r#""expect": [ { "property": "all" }, { "property": "no_invented_values" } ], "sweep""#;
    folder.write("data.json", WITH_DATA.replace("\"sweep\"", expect));
    folder.assert_exit("sweep data.json --seeds 2 --shard 1/1 -o shard", 0, &[]);
    folder.edit_journal("shard/runs.jsonl", |_, line| {
        *line = serde_json::from_str(&line.to_string().replace("no_invented_values", "no_miracles")).expect("JSON");
    });
    folder.edit_manifest("shard", |_| {});
    folder.assert_exit("merge data.json shard -o merged", 3, &["did not check this", "from the verdicts: no_miracles"]);
    let verdicts = &folder.json("merged/summary.json")["expect"];
    assert_eq!([&verdicts[0]["held"], &verdicts[1]["held"]], [&json!(true), &Json::Null]);
}

#[test]
fn unreleased_journal_formats_are_rejected_with_reason() {
    for (field, value, message) in [("journal", json!(99), "format 99"), ("metrics", json!("00"), "unreleased build")] {
        let folder = Folder::from_release("1b82a3f");
        folder.edit_journal("shard-1-of-2/runs.jsonl", |_, line| line[field] = value.clone());
        folder.assert_exit(MERGE, 2, &["runs.jsonl:1", message]);
    }
}

#[test]
fn merge_rejects_shards_of_different_builds() {
    let folder = Folder::from_release("1b82a3f");
    folder.add_released("be0eea6/shard-2-of-2", "older");
    folder.assert_exit("merge stored.json shard-1-of-2 older", 2, &["be0eea6", "1b82a3f"]);
    folder.assert_exit("sweep stored.json --shard 1/2 -o one", 0, &[]);
    folder.assert_exit("merge stored.json one shard-2-of-2", 2, &[BUILD, "1b82a3f"]);
    folder.assert_exit("sweep stored.json --shard 2/2 -o two", 0, &[]);
    folder.set_shard_field("two", "build", "0123456789ab");
    folder.assert_exit("merge stored.json one two", 2, &[BUILD, "0123456789ab"]);
    assert!(!folder.join("results").exists(), "nothing is written");
}

#[test]
fn merge_and_resume_reject_changed_data_file() {
    let folder = folder_with_data_file();
    folder.assert_exit("sweep data.json --shard 1/2 -o one", 0, &[]);
    folder.assert_exit("run data.json --seed 1 -o single", 0, &[]);
    folder.write("begun/journal.partial", folder.read("one/runs.jsonl"));
    folder.write("delays.csv", SLOW);
    folder.assert_exit("sweep data.json --shard 2/2 -o two", 0, &[]);
    folder.assert_exit("merge data.json one two", 2, &["one/runs.jsonl", "delays.csv"]);
    folder.assert_exit("sweep data.json --shard 1/2 --resume -o begun", 2, &["delays.csv"]);
    folder.assert_exit("sweep data.json --shard 1/2 --resume -o one", 4, &["delays.csv"]);
    folder.assert_exit("run data.json --seed 1 -o single", 4, &["delays.csv"]);
    // Restore the original data, as in a checkout with different line endings.
    folder.write("delays.csv", FAST.replace('\n', "\r\n"));
    folder.write("data.json", WITH_DATA.replace('\n', "\r\n"));
    folder.assert_exit("merge data.json one two", 2, &["two/runs.jsonl", "delays.csv"]);
    folder.assert_exit("sweep data.json --shard 1/2 --resume -o one", 0, &["already complete"]);
    folder.assert_exit("sweep data.json --shard 2/2 -o two --force", 0, &[]);
    folder.assert_exit("merge data.json one two", 0, &[]);
}

#[test]
fn resume_repeats_runs_after_zeroed_journal_block() {
    let folder = folder_with_data_file();
    folder.assert_exit("sweep data.json --shard 1/1 -o whole", 0, &[]);
    let journal = folder.read("whole/runs.jsonl");
    let line_starts: Vec<usize> = journal.match_indices('\n').map(|(offset, _)| offset + 1).collect();
    let (fifth, end) = (line_starts[3] + 10, journal.len());
    for (line, zeroed) in [(5, fifth..line_starts[5] + 10), (5, fifth..end), (1, 0..4_096)] {
        let mut bytes = journal.clone().into_bytes();
        bytes[zeroed].fill(0);
        folder.write("lost/journal.partial", &bytes);
        let location = format!("journal.partial:{line}: note");
        if line > 1 {
            folder.assert_exit(
                "merge data.json lost --partial -o some",
                0,
                &["line 5 of the journal", "3 of the sweep's 8 runs"],
            );
        }
        folder.assert_exit("sweep data.json --shard 1/1 --resume -o lost", 0, &[&location]);
        assert_eq!(folder.read("lost/runs.jsonl"), journal);
        assert_eq!(fs::read(folder.join("lost/journal.damaged.partial")).ok(), (line == 1).then_some(bytes));
        fs::remove_dir_all(folder.join("lost")).expect("it can be removed");
    }
}

#[test]
fn partial_merge_skips_unpaired_comparisons_and_keeps_complete_results() {
    let folder = folder_with_data_file();
    let sweep = r#""expect": [ { "metric": "get.count", "where": { "r": 2 }, "versus": { "where": { "r": 1 } }, "equals": 1 } ],
      "sweep": { "seeds": 3, "axes": [ { "name": "r", "path": "cluster.replication.r", "values": [1, 2] } ] }"#;
    folder.write("data.json", WITH_DATA.replace(r#""sweep": { "seeds": 8 }"#, sweep));
    folder.assert_exit("sweep data.json -o whole", 0, &[]);
    folder.assert_exit("sweep data.json --shard 1/2 -o half", 0, &[]);
    folder.assert_exit(
        "merge data.json half --partial -o some",
        3,
        &["different sets of seeds", "up to 2 seeds", "3 of the sweep's 6 runs"],
    );
    folder.assert_exit("merge data.json half --partial -o whole", 4, &["results with more runs"]);
    folder.assert_exit("sweep data.json --shard 1/6 -o sixth", 0, &[]);
    folder.assert_exit("merge data.json sixth --partial -o one", 3, &["1 of the sweep's 6 runs"]);
    folder.assert_exit("report one", 0, &[]);
}
