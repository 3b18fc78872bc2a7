//! Tests the output of `sweep`: it is the same for any jobs or shards, and no finished run is lost when a sweep is
//! stopped.

#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "a test starts the program, stops it and looks at its files"
)]

mod added_seeds;
mod approximate_intervals;
mod recommendations;
mod shards_and_resume;

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Output;

use dynamo_sim_campaign::Campaign;
use dynamo_sim_campaign::aggregate::{Record, Rows};
#[cfg(unix)]
use dynamo_sim_campaign::statistics::MedianInterval;
use dynamo_sim_campaign::statistics::{median_interval, paired};
use dynamo_sim_results::Header;
use dynamo_sim_results::journal::{self, Codec, DamagePolicy, Journal, Shelf};
use dynamo_sim_scenario::load;
use dynamo_sim_scenario::source::Memory;

use crate::common::{Folder, Process, assert_same_files, entries, folder, text, wait_until};

/// A sweep of short runs with twelve seeds and three settings. A fourth setting is invalid and skipped.
const SMALL: &str = r#"{
  "version": 1, "duration": "500ms", "settle": "3s", "cluster": { "nodes": 5, "replication": { "quorum": "strict" } },
  "network": { "within_region": { "exponential": { "mean": "1ms" } } },
  "clients": [ { "name": "users", "count": 4, "arrival": { "open": { "rate": "400/s" } },
    "keys": { "uniform": { "count": 20 } }, "mix": { "get": 0.5, "put": 0.5 } } ],
  // A comment stays in the copy of the scenario.
  "script": [ { "name": "off", "at": "200ms", "for": "100ms", "crash": { "nodes": "n2" } } ],
  "expect": [ { "metric": "get.success", "over": "mean", "at_least": 0.5 } ],
  "sweep": { "seeds": 12, "axes": [
    { "name": "n", "path": "cluster.replication.n", "values": [1, 3] },
    { "name": "w", "path": "cluster.replication.w", "values": [1, 2] },
    { "name": "r", "path": "cluster.replication.r", "values": [1] } ] }
}"#;
const RUNS: usize = 36;

fn small_project() -> Folder {
    folder(&[("small.jsonc", SMALL)])
}

impl Folder {
    /// Starts a sweep into `out`, and stops it when the journal has some but not all runs. On a busy machine the sweep
    /// may finish before the test is scheduled. In that case the directory is restored and the sweep is retried.
    fn stop_sweep_midway(&self, stop: impl Fn(&mut Process)) -> Output {
        std::fs::create_dir_all(self.join("out")).expect("it can be made");
        let before = self.files("out");
        let journal = self.join("out/journal.partial");
        let runs_done = || std::fs::read_to_string(&journal).map_or(0, |text| text.lines().skip(1).count());
        for _ in 0..20 {
            let mut process = Process::start(&mut self.command("sweep small.jsonc -o out -j 1 -q"));
            wait_until("runs are in the journal", || runs_done() >= 3 || process.has_ended());
            stop(&mut process);
            let output = process.output();
            if (3..RUNS).contains(&runs_done()) {
                return output;
            }
            std::fs::remove_dir_all(self.join("out")).expect("it can go");
            before.iter().for_each(|(name, bytes)| self.write(&format!("out/{name}"), bytes));
        }
        panic!("the sweep never stopped before its end");
    }
}

fn json(bytes: &[u8]) -> serde_json::Value {
    serde_json::from_slice(bytes).expect("it is JSON")
}

#[test]
fn csv_column_types_are_consistent_across_sweeps() {
    let dir = small_project();
    dir.run_ok("sweep small.jsonc --seeds 1..2 --long -q -o one");
    dir.run_ok("sweep small.jsonc --seeds 3..4 --long -q -o two");
    let is_text =
        |column: &str| ["digest", "status", "op", "outcome", "window", "axis", "metric", "unit"].contains(&column);
    for file in ["runs", "summary", "windows", "latency", "differences", "long"] {
        let tables = ["one", "two"].map(|sweep| dir.table(&format!("{sweep}/{file}.csv")));
        let mut is_integer: BTreeMap<&str, bool> = BTreeMap::new();
        for (column, value) in
            tables.iter().flatten().flatten().filter(|(column, value)| !is_text(column) && !value.is_empty())
        {
            let parses_as_integer = value.parse::<i64>().is_ok();
            assert_eq!(
                *is_integer.entry(column).or_insert(parses_as_integer),
                parses_as_integer,
                "{file}.csv, {column}: {value}"
            );
        }
        assert!(is_integer.len() > 3, "{file}.csv has numbers");
    }
    let [runs, long] = ["runs", "long"].map(|file| dir.table(&format!("two/{file}.csv")));
    let find = |setting: &str, window: &str, metric: &str| {
        let is_match = |row: &&BTreeMap<String, String>| {
            [("setting", setting), ("seed", "4"), ("window", window), ("metric", metric)]
                .iter()
                .all(|(column, value)| row[*column] == *value)
        };
        long.iter().find(is_match).unwrap_or_else(|| panic!("{metric} in {window}"))
    };
    let run = runs.iter().find(|row| row["setting"] == "1" && row["seed"] == "4").expect("it was run");
    let median = find("1", "all", "get.latency.p50");
    assert_eq!((&median["value"], &median["unit"][..]), (&run["get.latency.p50_ms"], "ms"));
    assert!(
        find("0", "off", "put.success")["value"].parse::<f64>().is_ok_and(|share| share < 1.0),
        "the only owner of some keys is down"
    );
}

#[test]
fn output_is_independent_of_jobs_and_shards() {
    let dir = small_project();
    dir.run_ok("sweep small.jsonc -o one -j 1 -q");
    let expected = dir.files("one");
    let names = [
        "differences.csv",
        "histograms.csv",
        "journal.jsonl",
        "latency.csv",
        "manifest.json",
        "runs.csv",
        "scenario.json",
        "staleness.csv",
        "summary.csv",
        "summary.json",
        "windows.csv",
    ];
    assert_eq!(expected.keys().collect::<Vec<_>>(), names);
    assert_eq!(text(&expected["scenario.json"]), SMALL, "the text as it was given");
    let manifest = json(&expected["manifest.json"]);
    for name in names.iter().filter(|name| **name != "manifest.json") {
        let hash = format!("{:032x}", xxhash_rust::xxh3::xxh3_128(&expected[*name]));
        assert_eq!(manifest["files"][*name], hash, "{name}");
    }
    assert_eq!(manifest["digests"].as_array().map(Vec::len), Some(RUNS));
    let printed = dir.run_ok("sweep small.jsonc -o two -j 2 --format json");
    assert_same_files(&expected, &dir.files("two"));
    assert_eq!(printed.as_bytes(), expected["summary.json"], "what is printed is the file");
    dir.run_ok("run small.jsonc -o three -q");
    assert_same_files(&expected, &dir.files("three"));
    let shards = ["3", "1", "2"].map(|number| format!("results/small/shard-{number}-of-3"));
    for number in 1..=3 {
        // This is the command that a batch system runs: it starts a new shard, and leaves a complete one untouched.
        dir.run_ok(&format!("sweep small.jsonc --shard {number}/3 --resume -q"));
    }
    let first = std::fs::metadata(dir.join(&shards[1])).and_then(|metadata| metadata.modified()).expect("it is there");
    dir.run_ok("sweep small.jsonc --shard 1/3 --resume -q");
    let again = std::fs::metadata(dir.join(&shards[1])).and_then(|metadata| metadata.modified()).expect("it is there");
    assert_eq!(first, again, "nothing is written");
    dir.run_ok(&format!("merge small.jsonc {} -o merged -q", shards.join(" ")));
    assert_same_files(&expected, &dir.files("merged"));
    // A shard is the same with any number of jobs, too.
    dir.run_ok("sweep small.jsonc --shard 2/3 -j 2 -o second -q");
    assert_same_files(&dir.files(&shards[2]), &dir.files("second"));

    dir.assert_refused(&format!("merge small.jsonc {} {} -o no", shards[0], shards[1]), 2, "missing shards: 2/3");
    dir.assert_refused(&format!("merge small.jsonc {} {0} {} -o no", shards[0], shards[1]), 2, "the same shard as");
    dir.assert_refused(&format!("merge small.jsonc {} one -o no", shards[0]), 2, "one: contains no sweep shard");
    dir.write("other.jsonc", SMALL.replace("500ms", "501ms"));
    dir.assert_refused(&format!("merge other.jsonc {} -o no", shards.join(" ")), 2, "different scenario");
    dir.assert_refused(
        &format!("merge small.jsonc {} --set cluster.nodes=6 -o no", shards.join(" ")),
        2,
        "different --set",
    );
    dir.run_ok("sweep small.jsonc --shard 1/2 --seeds 2 -q -o half");
    dir.assert_refused(&format!("merge small.jsonc {} half -o no", shards[0]), 2, "has seeds 1..2, expected 1..12");
    dir.assert_refused("merge small.jsonc half --seeds 2 -o no", 2, "omit '--seeds'");
    // Results of another version of the program are not mixed in.
    let journal = dir.join(&shards[1]).join("runs.jsonl");
    let intact = std::fs::read_to_string(&journal).expect("it is there");
    std::fs::write(&journal, intact.replacen("dynamo-sim 0.", "dynamo-sim 9.", 1)).expect("it can be written");
    dir.assert_refused(
        &format!("merge small.jsonc {} -o no", shards.join(" ")),
        2,
        "runs.jsonl: was written by dynamo-sim 9.",
    );
    let cut: String = intact.lines().take(3).map(|line| format!("{line}\n")).collect();
    std::fs::write(&journal, cut).expect("it can be written");
    dir.assert_refused(&format!("merge small.jsonc {} -o no", shards.join(" ")), 2, "runs are missing");
    std::fs::write(&journal, intact.replacen("\"seed\":", "\"sead\":", 1)).expect("it can be written");
    dir.assert_refused(
        &format!("merge small.jsonc {} -o no", shards.join(" ")),
        2,
        "runs.jsonl:2: the line is corrupt",
    );
    assert!(!dir.join("no").exists(), "nothing is written");
}

#[test]
fn tiny_run_takes_about_one_kilobyte_per_shard_record() {
    let dir = small_project();
    dir.write("tiny.json", include_str!("../../../benches/tiny.json"));
    dir.run_ok("sweep tiny.json --seeds 20 --shard 1/1 -q -o tiny");
    let bytes: usize = text(&dir.files("tiny")["runs.jsonl"]).lines().skip(1).map(str::len).sum();
    assert!(bytes < 20 * 1_200, "{} bytes a run", bytes / 20);
}

/// Returns `count` offsets of bytes that match `wanted`, spread deterministically over `bytes`.
fn sample_offsets(bytes: &[u8], count: usize, wanted: impl Fn(u8) -> bool) -> Vec<usize> {
    let offsets: Vec<usize> = (0..bytes.len()).filter(|&offset| wanted(bytes[offset])).collect();
    // A prime stride hits every kind of field.
    (0..count).map(|number| offsets[number * 7_919 % offsets.len()]).collect()
}

#[test]
#[ignore = "slow"]
fn changed_digit_in_shard_is_detected() {
    let dir = small_project();
    for number in 1..=2 {
        dir.run_ok(&format!("sweep small.jsonc --seeds 2 --shard {number}/2 -q -o shard-{number}"));
    }
    dir.run_ok("merge small.jsonc shard-1 shard-2 -q -o merged");
    for (file, count) in [("runs.jsonl", 80), ("manifest.json", 30), ("scenario.json", 10)] {
        let path = dir.join("shard-2").join(file);
        let intact = std::fs::read(&path).expect("it is there");
        for offset in sample_offsets(&intact, count, |byte| byte.is_ascii_digit()) {
            let mut damaged = intact.clone();
            damaged[offset] = b'0' + (damaged[offset] - b'0' + 1 + offset as u8 % 9) % 10;
            std::fs::write(&path, damaged).expect("it can be written");
            let message = if file == "runs.jsonl" { "shard-2/runs.jsonl" } else { "shard-2/" };
            dir.assert_refused("merge small.jsonc shard-1 shard-2 -o no", 2, message);
        }
        std::fs::write(&path, intact).expect("it can be written");
    }
    // The journal is intact, but the manifest is that of the same shard of a different sweep.
    dir.run_ok("sweep small.jsonc --seeds 2 --shard 2/2 -q -o again --set cluster.nodes=6");
    std::fs::copy(dir.join("again/manifest.json"), dir.join("shard-2/manifest.json")).expect("it can be copied");
    dir.assert_refused("merge small.jsonc shard-1 shard-2 -o no", 2, "runs.jsonl: is corrupt or was edited");
    std::fs::remove_file(dir.join("shard-2/manifest.json")).expect("it is there");
    dir.assert_refused("merge small.jsonc shard-1 shard-2 -o no", 2, "shard-2/manifest.json: ");
    assert!(!dir.join("no").exists(), "nothing is written");
}

/// Returns the `(setting, seed)` of each run in a journal.
fn read_journal_runs(path: &Path, codec: &mut Codec) -> Result<Vec<(u32, u64)>, String> {
    let mut runs = Vec::new();
    let each = |record: Record, _| {
        let run = (record.summary.setting, record.summary.seed);
        let is_new = !runs.contains(&run);
        runs.push(run);
        is_new
    };
    journal::read_with(path, |_| None, DamagePolicy::Reject, codec, each)
        .map(|_| runs)
        .map_err(|error| error.to_string())
}

#[test]
#[ignore = "slow"]
fn journal_detects_corruption_and_drops_only_torn_last_line() {
    let dir = small_project();
    let loaded = load(&Memory::new("small.jsonc", SMALL), &[]).unwrap_or_else(|errors| panic!("{errors}"));
    let campaign = Campaign::from_scenario(loaded, Some((1, 3))).expect("they can be judged");
    let mut codec = Codec::for_campaign(&campaign);
    let header = Header::new("00ff".into(), (1, 3), None);
    let path = dir.join("journal.partial");
    let mut written = Journal::begin(&path, &header).expect("it can be written");
    let (mut all_runs, mut rows) = (Vec::new(), Vec::new());
    for seed in 1..=3 {
        for setting in 0..campaign.loaded.settings.len() {
            let mut run = crate::common::simulate_record(&campaign, setting, seed);
            let position =
                written.append(run.summary.setting, run.summary.seed, &codec.encode(&run)).expect("it can be written");
            all_runs.push((setting as u32, seed));
            // `Shelf::row` does not decode these fields, so clear them in the expected row.
            run.row.parts = Default::default();
            run.row.expected = Default::default();
            (run.row.weights, run.row.single_weights, run.row.samples) = Default::default();
            rows.push((position, run.row));
        }
    }
    drop(written);
    for stays_open in [true, false] {
        let shelf = Shelf::open(&path, &codec, stays_open).expect("it is there");
        assert!(
            rows.iter().all(|(position, row)| shelf.row(*position).as_ref() == Ok(row)),
            "stays open: {stays_open}"
        );
    }
    let intact = std::fs::read(&path).expect("it is there");
    let mut read = |bytes: &[u8]| {
        std::fs::write(&path, bytes).expect("it can be written");
        read_journal_runs(&path, &mut codec)
    };
    assert_eq!(read(&intact), Ok(all_runs.clone()));

    for position in sample_offsets(&intact, 500, |byte| byte.is_ascii_digit()) {
        let mut damaged = intact.clone();
        damaged[position] = b'0' + (damaged[position] - b'0' + 1 + position as u8 % 9) % 10;
        let line = intact[..position].iter().filter(|byte| **byte == b'\n').count() + 1;
        let reason = read(&damaged).expect_err("a digit has changed");
        assert!(reason.contains(&format!("journal.partial:{line}: ")), "byte {position} is in line {line}: {reason}");
    }
    for (number, position) in sample_offsets(&intact, 1_000, |_| true).into_iter().enumerate() {
        let mut damaged = intact.clone();
        damaged[position] ^= 1 << (number % 8);
        let found = read(&damaged);
        // A last line without a newline counts as torn.
        let is_torn = position == intact.len() - 1 && found.as_deref() == Ok(&all_runs[..all_runs.len() - 1]);
        assert!(found.is_err() || is_torn, "bit {} of byte {position} has changed", number % 8);
    }
    for position in sample_offsets(&intact, 300, |_| true).into_iter().chain([0, 1, intact.len() - 1, intact.len()]) {
        let lines = intact[..position].iter().filter(|byte| **byte == b'\n').count();
        assert_eq!(
            read(&intact[..position]),
            Ok(all_runs[..lines.saturating_sub(1)].to_vec()),
            "cut to {position} bytes"
        );
    }
    let lines: Vec<&[u8]> = intact.split_inclusive(|byte| *byte == b'\n').collect();
    for position in 0..lines.len() {
        let mut doubled = lines.clone();
        doubled.insert(position, lines[position]);
        assert!(read(&doubled.concat()).is_err(), "line {} is there twice", position + 1);
        for other in position + 1..lines.len() {
            let mut swapped = lines.clone();
            swapped.swap(position, other);
            assert!(read(&swapped.concat()).is_err(), "lines {} and {} are swapped", position + 1, other + 1);
        }
        if position + 1 < lines.len() {
            let mut missing = lines.clone();
            missing.remove(position);
            assert!(read(&missing.concat()).is_err(), "line {} is missing", position + 1);
        }
    }
}

#[cfg(unix)]
#[test]
fn interrupted_sweep_resumes_where_it_stopped() {
    let dir = small_project();
    dir.run_ok("sweep small.jsonc -o whole -q");
    let complete = dir.files("whole");
    for signal in ["INT", "TERM"] {
        let output = dir.stop_sweep_midway(|process| process.signal(signal));
        assert_eq!(output.status.code(), Some(130), "{signal}");
        let stderr = text(&output.stderr);
        assert!(stderr.contains("--resume"), "{stderr}");
        let left = dir.files("out");
        assert_eq!(
            left.keys().collect::<Vec<_>>(),
            ["journal.partial", "report.partial"],
            "nothing looks like results"
        );
        let report = json(&left["report.partial"]);
        let done = report["runs_done"].as_u64().expect("a number") as usize;
        assert_eq!((&report["complete"], &report["runs"]), (&false.into(), &(RUNS as u64).into()));
        assert!((3..RUNS).contains(&done), "{done}");
        // Runs start in seed order, so the first seed is done in all settings, and its numbers match the complete
        // sweep.
        assert_eq!(report["seeds_done"][0], 1);
        let seeds = report["settings"][0]["seeds_done"].as_array().expect("a list");
        let counts: Vec<f64> = dir
            .table("whole/runs.csv")
            .iter()
            .filter(|row| row["setting"] == "0")
            .take(seeds.len())
            .map(|row| row["get.count"].parse().expect("a number"))
            .collect();
        let MedianInterval { median, low, high, .. } = median_interval(&counts).expect("there is one");
        let numbers = &report["settings"][0]["metrics"]["get.count"];
        let shown = ["median", "low", "high"].map(|name| numbers[name].as_f64());
        assert_eq!(shown, [Some(median), Some(low), Some(high)]);
        assert!(numbers["level"].is_number(), "{numbers}");

        dir.assert_refused("sweep small.jsonc -o out", 4, "--resume");
        dir.assert_refused("sweep small.jsonc -o out --resume --seeds 3", 2, "has seeds 1..12, expected 1..3");
        dir.assert_refused("sweep small.jsonc -o out --resume --set cluster.nodes=6", 2, "different --set");
        dir.assert_refused("sweep small.jsonc -o out --resume --shard 1/2", 2, "not to shard 1/2");
        assert_same_files(&left, &dir.files("out"));
        dir.run_ok("sweep small.jsonc -o out --resume -q -j 2");
        assert_same_files(&complete, &dir.files("out"));
        std::fs::remove_dir_all(dir.join("out")).expect("it can go");
    }
    dir.assert_refused("sweep small.jsonc -o whole --resume", 2, "nothing to resume");
    dir.assert_refused("sweep small.jsonc -o nowhere --resume", 2, "nothing to resume");
    assert!(!dir.join("nowhere").exists());
}

#[test]
#[ignore = "slow"]
fn killed_sweep_can_be_resumed() {
    let dir = small_project();
    dir.run_ok("sweep small.jsonc -o out -q");
    let complete = dir.files("out");
    // The sweep starts over on top of the old results, which stay until the new ones are complete.
    dir.stop_sweep_midway(|process| process.child.kill().expect("it is our child"));
    let journal = dir.join("out/journal.partial");
    let mut left = dir.files("out");
    let lines = left.remove("journal.partial").expect("it is there");
    assert_same_files(&complete, &left);
    // Only part of the last line reached the disk.
    let cut = &lines[..lines.len() - 100];
    std::fs::write(&journal, cut).expect("it can be written");
    dir.run_ok("sweep small.jsonc -o out --resume -q");
    assert_same_files(&complete, &dir.files("out"));
    // Not even the first line reached the disk in full.
    std::fs::write(&journal, &lines[..20]).expect("it can be written");
    dir.run_ok("sweep small.jsonc -o out --resume -q");
    assert_same_files(&complete, &dir.files("out"));
    // A line in the middle is damaged, or another program wrote the journal.
    let damaged = text(&lines).replacen("\"seed\":", "\"sead\":", 1);
    std::fs::write(&journal, damaged).expect("it can be written");
    dir.assert_refused("sweep small.jsonc -o out --resume", 2, "journal.partial:2: the line is corrupt");
    std::fs::write(&journal, text(&lines).replacen("dynamo-sim 0.", "dynamo-sim 9.", 1)).expect("it can be written");
    dir.assert_refused("sweep small.jsonc -o out --resume", 2, "was written by dynamo-sim 9.");
    std::fs::write(&journal, "no journal\n").expect("it can be written");
    dir.assert_refused("sweep small.jsonc -o out --resume", 2, "journal.partial:1: is not a sweep journal");
    // Killed while writing the result files: the journal and some of the files exist, but the manifest does not.
    std::fs::write(&journal, &lines).expect("it can be written");
    std::fs::remove_file(dir.join("out/manifest.json")).expect("it is there");
    dir.run_ok("sweep small.jsonc -o out --resume -q");
    assert_same_files(&complete, &dir.files("out"));
}

#[test]
fn aggregates_match_individual_runs() {
    let dir = small_project();
    dir.run_ok("sweep small.jsonc -o out -q");
    let runs = dir.table("out/runs.csv");
    let metric_values = |setting: &str, metric: &str| -> Vec<Option<f64>> {
        let setting_runs = runs.iter().filter(|row| row["setting"] == setting);
        setting_runs.map(|row| row[metric].parse().ok()).collect()
    };
    let rows = dir.table("out/differences.csv");
    // The settings are n=1 w=1, n=3 w=1, n=3 w=2: two pairs of neighbours.
    let pairs = |row: &BTreeMap<String, String>| (row["setting"].clone(), row["versus"].clone(), row["axis"].clone());
    let mut found: Vec<_> = rows.iter().map(pairs).collect();
    found.dedup();
    let pair = |a: &str, b: &str, axis: &str| (a.to_string(), b.to_string(), axis.to_string());
    assert_eq!(found, [pair("1", "0", "n"), pair("2", "1", "w")]);
    for row in &rows {
        let expected =
            paired(&metric_values(&row["setting"], &row["metric"]), &metric_values(&row["versus"], &row["metric"]));
        let expected = expected.expect("both settings have the metric");
        let number = |name: &str| row[name].parse::<f64>().expect("a number");
        for (name, value) in
            [("difference", expected.median), ("low", expected.low), ("high", expected.high), ("level", expected.level)]
        {
            assert!((number(name) - value).abs() < 2e-6, "{name} of {row:?} is {value}");
        }
        assert_eq!(row["seeds"], expected.seeds.to_string());
    }
    // A put that waits for two acks takes longer than one that waits for the first, and never the other way round.
    let put =
        rows.iter().find(|row| row["setting"] == "2" && row["metric"] == "put.latency.p50_ms").expect("it is there");
    let number = |name: &str| put[name].parse::<f64>().expect("a number");
    assert!(number("low") > 0.0 && number("difference") > 0.2, "{put:?}");
    // Both settings saw the same arrivals and delays, so the paired difference has a narrower interval than an unpaired
    // one.
    let [two, one] = ["2", "1"].map(|setting| {
        let values: Vec<f64> = metric_values(setting, "put.latency.p50_ms").into_iter().flatten().collect();
        median_interval(&values).expect("there are values")
    });
    let unpaired = (two.high - one.low) - (two.low - one.high);
    let width = number("high") - number("low");
    assert!(width < 0.7 * unpaired, "{width} against {unpaired}");

    let latency = dir.table("out/latency.csv");
    let cell = |quantile: &str| {
        let is_match = |row: &&BTreeMap<String, String>| {
            row["setting"] == "0" && row["op"] == "get" && row["outcome"] == "ok" && row["quantile"] == quantile
        };
        latency.iter().find(is_match).map(|row| row["latency_ms"].clone()).expect("it is there")
    };
    assert!(!cell("0.99").is_empty(), "1,200 gets are enough for P99 although the hundred of a run are not");
    assert_eq!((cell("0.999"), cell("0.9999")), (String::new(), String::new()), "and too few for P99.9");
    assert!(metric_values("0", "get.latency.p99_ms").iter().all(Option::is_none));

    let windows = dir.table("out/windows.csv");
    let names: Vec<&str> =
        windows.iter().filter(|row| row["setting"] == "1").map(|row| row["window"].as_str()).collect();
    assert_eq!(names, ["before", "during", "after", "off", "recovery"]);
    let off = windows.iter().find(|row| row["setting"] == "0" && row["window"] == "off").expect("it is there");
    let (median, low) = (off["ops.success"].parse::<f64>(), off["ops.success.low"].parse::<f64>());
    assert!(
        median.expect("a number") < 1.0 && low.expect("a number") < 1.0,
        "the only copy of some keys is away: {off:?}"
    );
    let fresh = dir.table("out/staleness.csv");
    assert!(fresh.iter().any(|row| row["setting"] == "2" && row["independent"] == "seeds"), "{fresh:?}");
}

#[test]
fn distributions_pool_samples_of_all_seeds() {
    let dir = small_project();
    dir.run_ok("sweep small.jsonc --set sweep.axes=[] --seeds 2 -q -o both");
    for seed in [1, 2] {
        dir.run_ok(&format!("run small.jsonc --set sweep.axes=[] --seed {seed} -q -o {seed}"));
    }
    let mut compared = 0;
    for row in dir.table("both/latency.csv").iter().filter(|row| row["quantile"] == "1.0") {
        let is_same = |other: &BTreeMap<String, String>| {
            ["op", "outcome", "quantile"].iter().all(|name| other[*name] == row[*name])
        };
        let row_for_seed = |seed: &str| dir.table(&format!("{seed}/latency.csv")).into_iter().find(is_same);
        let seeds: Vec<_> = ["1", "2"].into_iter().filter_map(row_for_seed).collect();
        let number = |row: &BTreeMap<String, String>, name: &str| row[name].parse::<f64>().expect("a number");
        assert_eq!(
            number(row, "samples"),
            seeds.iter().map(|seed_row| number(seed_row, "samples")).sum::<f64>(),
            "{row:?}"
        );
        let greatest = seeds.iter().map(|seed_row| number(seed_row, "latency_ms")).fold(0.0, f64::max);
        assert_eq!(number(row, "latency_ms"), greatest, "{row:?}");
        compared += 1;
    }
    assert!(compared >= 2, "gets and puts");
}

#[test]
fn summary_lists_pareto_frontier_settings() {
    let dir = small_project();
    let printed = dir.run_ok("sweep small.jsonc -o out -j 2");
    let summary = json(&dir.files("out")["summary.json"]);
    let mut setting = summary["settings"][2].clone();
    assert!(setting.as_object_mut().and_then(|keys| keys.remove("guarantees")).is_some());
    let others = setting.as_object_mut().and_then(|keys| keys.remove("other_harms")).expect("reads can miss writes");
    assert!(others["own_writes_missed"].as_u64() > Some(0), "{others}");
    assert!(setting.as_object_mut().and_then(|keys| keys.remove("runs_with_other_harms")).is_some());
    assert!(setting.as_object_mut().and_then(|keys| keys.remove("keys_in_repair")).is_some());
    let notices = setting.as_object_mut().and_then(|keys| keys.remove("notices")).expect("R + W is not above N");
    assert!(notices[0].as_str().is_some_and(|notice| notice.contains("partial quorum (R + W = 1 + 2")), "{notices}");
    assert_eq!(setting, json(br#"{ "setting": 2, "values": { "n": "3", "w": "2", "r": "1" }, "n": 3, "r": 1, "w": 2, "quorum": "strict", "nodes": 5, "timeout_ms": 2000.0, "name": "N=3 R=1 W=2", "runs": 12, "has_stable_queues": true }"#));
    assert_eq!(summary["axes"][1], json(br#"{ "name": "w", "values": ["1", "2"], "path": "cluster.replication.w" }"#));
    let skipped = json(br#"{ "values": { "n": "1", "w": "2", "r": "1" }, "because": "cluster.replication.w: must be at most cluster.replication.n (1), got 2" }"#);
    assert_eq!(summary["skipped"], serde_json::Value::Array(vec![skipped]));
    assert_eq!((&summary["status"], summary["expect"].as_array().map(Vec::len)), (&"held".into(), Some(3)));
    // N=3 W=1 is the fastest, but dominates neither other setting: N=1 has overlapping quorums, and W=2 has more copies
    // of each acknowledged write.
    let frontier = &summary["frontier"];
    assert_eq!(frontier["of"].as_array().map(Vec::len), Some(5), "vector clocks lose writes: {frontier}");
    assert_eq!(frontier["best"], json(b"[0, 1, 2]"), "{frontier}");
    assert!(summary["statements"][0].as_str().expect("a sentence").starts_with("On the frontier: all settings"));
    assert!(dir.run_ok("report out --text --details").contains("On the frontier: all settings"));
    for text in ["skipped n=1, w=2, r=1", "12 seeds combined"] {
        assert!(printed.contains(text), "{printed}");
    }
}

#[test]
fn dry_run_prints_plan_and_writes_nothing() {
    let dir = small_project();
    let plan = dir.run_ok("sweep small.jsonc --dry-run -j 2");
    for text in [
        "runs        36 (3 settings, seeds 1 to 12)",
        "operations  about 7,200",
        "skipped n=1, w=2, r=1: cluster.replication.w: must be at most cluster.replication.n (1), got 2",
        "extrapolated",
        "2 at a time",
        "results     results/small/sweep",
    ] {
        assert!(plan.contains(text), "{plan}");
    }
    let plan = dir.run_ok("sweep small.jsonc --dry-run --shard 2/5 --format json -o there");
    let plan = json(plan.as_bytes());
    assert_eq!((&plan["runs"], &plan["operations"], &plan["out"]), (&7.into(), &1400.0.into(), &"there".into()));
    assert_eq!(entries(dir.path()).len(), 1, "the scenario is alone");
}

#[test]
fn invalid_input_is_rejected_before_running() {
    let dir = small_project();
    for shard in ["0/3", "4/3", "x", "1/0", "1", "-1/3", "1/3/5"] {
        dir.assert_refused(&format!("sweep small.jsonc --shard={shard}"), 2, "--shard");
    }
    dir.assert_refused_with("sweep small.jsonc --shard 4/3", 2, &["--shard", "4/3", "between 1 and 3"]);
    dir.assert_refused("sweep small.jsonc --resume --force", 2, "cannot be used with");
    dir.write(
        "typo.json",
        SMALL
            .replace("  // A comment stays in the copy of the scenario.\n", "")
            .replace("cluster.replication.w", "cluster.replicaton.w"),
    );
    dir.assert_refused("sweep typo.json", 2, "typo.json:");
    dir.assert_refused("sweep typo.json --dry-run", 2, "`cluster.replication.w`");
    dir.write("file", "");
    dir.assert_refused("sweep small.jsonc -o file", 4, "found a file");
    dir.assert_refused("merge small.jsonc nowhere", 2, "nowhere: contains no sweep shard");
    dir.assert_refused("sweep small.jsonc --seeds 1000000", 2, "at most 1000000, got 3000000");
    assert!(!dir.join("results").exists());
    if Path::new("/proc/version").exists() {
        dir.assert_refused("sweep small.jsonc -o /proc/out", 4, "/proc/out");
    }
}

/// The playground's tests cover the smaller sweeps.
#[test]
#[ignore = "slow"]
fn each_setting_of_a_large_example_is_a_valid_scenario() {
    let mut count = 0;
    for entry in std::fs::read_dir(crate::common::root().join("scenarios")).unwrap() {
        let path = entry.unwrap().path();
        if path.extension().is_none_or(|extension| extension != "json") {
            continue;
        }
        let loaded = crate::common::load_file(&path, &[]);
        if loaded.settings.len() > 40 {
            let campaign = dynamo_sim_campaign::Campaign::from_scenario(loaded, None).unwrap();
            for setting in &campaign.loaded.settings {
                let alone = crate::common::load_text(&campaign.standalone_spec(setting, 1).to_string(), &[]);
                assert!(dynamo_sim_campaign::Campaign::from_scenario(alone, None).is_ok(), "{}", path.display());
                count += 1;
            }
        }
    }
    assert!(count >= 220);
}
