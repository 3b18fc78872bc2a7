//! What `run` writes, prints and exits with.

use std::path::Path;

use serde_json::{Value as Json, json};

use super::*;
use crate::cli::options::{ResultOptions, Where};
use crate::cli::{BAD_INPUT, NO_OUTPUT};
use crate::results::files::sorted_entries;
use crate::{History, Status};

const HISTORY: &str = "history.jsonl";

/// Runs the command, and returns its exit status.
fn run(arguments: &RunArguments) -> u8 {
    super::run(arguments).unwrap_or_else(Stop::say)
}

/// A scenario with one put and one get, in which each message takes one millisecond.
const PAIR: &str = r#"{
  "version": 1, "about": "One write, one read.",
  "cluster": { "nodes": ["A", "B", "C"] },
  "network": { "within_region": "1ms", "client": "1ms" },
  "script": [
    { "name": "w", "at": "0ms", "client": "alice", "put": { "key": "K", "value": "v1", "via": "A" } },
    { "name": "r", "at": "20ms", "client": "bob", "get": { "key": "K", "via": "A" }, "expect": { "values": ["v1"] } }
  ],
  "expect": [ EXPECT ]
}"#;

const LOAD: &str = r#"{
  "version": 1, "duration": "2s", "cluster": { "nodes": 5 },
  "clients": [ { "name": "users", "count": 4, "arrival": { "open": { "rate": "200/s" } }, "keys": { "uniform": { "count": 20 } } } ],
  "script": [ { "name": "off", "at": "500ms", "for": "400ms", "crash": { "nodes": "n2" } } ],
  "expect": [ { "metric": "get.success", "over": "mean", "at_least": 0.5 } ],
  "sweep": { "seeds": 3, "axes": [ { "name": "r", "path": "cluster.replication.r", "values": [1, 2] } ] }
}"#;

fn arguments(directory: &Path, scenario: &str, out: &str, more: fn(&mut RunArguments)) -> RunArguments {
    let file = directory.join("pair.json");
    std::fs::write(&file, scenario).expect("it can be written");
    let mut arguments = RunArguments {
        files: vec![file.to_string_lossy().into_owned()],
        only: Where::default(),
        common: Common {
            results: ResultOptions { out: Some(directory.join(out)), quiet: true, ..ResultOptions::default() },
            ..Common::default()
        },
        show: Default::default(),
        chaos: false,
        history: false,
    };
    more(&mut arguments);
    arguments
}

fn contents(directory: &Path) -> Vec<(String, Vec<u8>)> {
    let names = sorted_entries(directory).expect("it is there");
    names.into_iter().map(|name| (name.clone(), std::fs::read(directory.join(name)).expect("it is a file"))).collect()
}

fn status_of(expect: &str) -> u8 {
    let directory = tempfile::tempdir().expect("a temporary directory");
    run(&arguments(directory.path(), &PAIR.replace("EXPECT", expect), "out", |_| {}))
}

#[test]
fn a_run_writes_its_metrics_to_disk() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let path = directory.path();
    let scenario = PAIR.replace("EXPECT", r#"{ "metric": "stale.reads", "equals": 0 }"#);
    assert_eq!(run(&arguments(path, &scenario, "a", |_| {})), HELD);
    let names: Vec<String> = contents(&path.join("a")).into_iter().map(|(name, _)| name).collect();
    let wanted = [
        "distributions.csv",
        "latency.csv",
        "latency.hlog",
        "manifest.json",
        "scenario.json",
        "staleness.csv",
        "summary.json",
        "timeline.csv",
    ];
    assert_eq!(names, wanted);
    let summary = std::fs::read_to_string(path.join("a/summary.json")).expect("it is there");
    let summary: Json = serde_json::from_str(&summary).expect("it is JSON");
    assert_eq!((&summary["status"], &summary["scenario"]), (&json!("held"), &json!("pair")));
    let metrics = &summary["metrics"];
    // Four messages of one millisecond each: from the client to A, to a replica, back to A, and back to the client.
    assert_eq!((&metrics["get.latency.max_ms"], &metrics["get.count"]), (&json!(4.0), &json!(1)));
    assert_eq!((&metrics["stale.reads"], &metrics["put.success"]), (&json!(0), &json!(1.0)));
    assert_eq!(
        summary["expect"][0],
        json!({ "text": "stale.reads equals 0", "value": 0, "unit": "count", "held": true, "subject": { "metric": "stale.reads" },
            "words": { "measure": "stale.reads", "measured": "0", "target": "0" }, "decision": "passed" })
    );
    assert_eq!(summary["clients"]["bob"]["get.count"], json!(1));
    // A second run gives the same bytes.
    assert_eq!(run(&arguments(path, &scenario, "b", |_| {})), HELD);
    assert_eq!(contents(&path.join("a")), contents(&path.join("b")));
}

#[test]
fn the_history_of_a_run_is_written_and_judged() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let path = directory.path();
    let scenario = PAIR.replace("EXPECT", "");
    assert_eq!(run(&arguments(path, &scenario, "plain", |_| {})), HELD);
    assert_eq!(run(&arguments(path, &scenario, "out", |a| a.history = true)), HELD);
    let text = std::fs::read_to_string(path.join("out").join(HISTORY)).expect("it is there");
    assert_eq!(text, GOLDEN_HISTORY);
    let check = History::load(path.join("out").join(HISTORY), None).expect("it is a history").check();
    assert_eq!(check.keys().collect::<Vec<_>>(), [("K", Status::Passed)]);
    // The run is the same, and the manifest names one file more.
    let manifest = |name: &str| -> Json {
        let text = std::fs::read_to_string(path.join(name).join("manifest.json")).expect("it is there");
        serde_json::from_str(&text).expect("it is JSON")
    };
    assert_eq!(manifest("plain")["digests"], manifest("out")["digests"]);
    let hash = format!("{:032x}", xxhash_rust::xxh3::xxh3_128(text.as_bytes()));
    assert_eq!(manifest("out")["files"][HISTORY], json!(hash));
    let field = |a: &mut RunArguments| a.common.results.set = vec![("measure.history".into(), "true".into())];
    assert_eq!(run(&arguments(path, &scenario, "field", field)), HELD);
    assert_eq!(std::fs::read_to_string(path.join("field").join(HISTORY)).expect("it is there"), text);
}

const GOLDEN_HISTORY: &str = r#"{"format":"dynamo-sim history","version":2,"object":"siblings"}
{"at_ns":0,"event":"invoke","op":1,"client":"alice","kind":"put","key":"K"}
{"at_ns":1000000,"event":"write","op":1,"write":1,"context":[]}
{"at_ns":4000000,"event":"return","op":1,"outcome":"ok","write":1}
{"at_ns":20000000,"event":"invoke","op":2,"client":"bob","kind":"get","key":"K"}
{"at_ns":24000000,"event":"return","op":2,"outcome":"ok","values":[1]}
"#;

#[test]
fn the_exit_status_reflects_the_verdict() {
    assert_eq!(status_of(r#"{ "metric": "get.count", "equals": 1 }"#), 0);
    assert_eq!(status_of(r#"{ "metric": "get.count", "above": 1 }"#), 1);
    assert_eq!(status_of(r#"{ "metric": "get.latency.p999", "at_most": "1s" }"#), 3, "one sample is no percentile");
    assert_eq!(status_of(r#"{ "metric": "lost.writes", "equals": 0 }"#), 0);
    assert_eq!(status_of(r#"{ "metric": "no.such.metric", "equals": 0 }"#), 2);
    assert_eq!(status_of(r#"{ "property": "lists_are_distinct" }, { "property": "ranges_cover_ring" }"#), 0);
}

#[test]
fn the_manifest_names_every_file_by_its_hash() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let path = directory.path();
    let single = |a: &mut RunArguments| {
        a.common.seed = Some(3);
        a.common.results.set = vec![("sweep".into(), "null".into())];
    };
    assert_eq!(run(&arguments(path, LOAD, "out", single)), HELD);
    let files = contents(&path.join("out"));
    let manifest = &files.iter().find(|(name, _)| name == "manifest.json").expect("it is there").1;
    let manifest: Json = serde_json::from_slice(manifest).expect("it is JSON");
    let others: Vec<_> = files.iter().filter(|(name, _)| name != "manifest.json").collect();
    assert_eq!(manifest["files"].as_object().expect("a map").len(), others.len());
    for (name, bytes) in others {
        let hash = format!("{:032x}", xxhash_rust::xxh3::xxh3_128(bytes));
        assert_eq!(manifest["files"][name], json!(hash), "{name}");
    }
    let summary = &files.iter().find(|(name, _)| name == "summary.json").expect("it is there").1;
    let summary: Json = serde_json::from_slice(summary).expect("it is JSON");
    assert_eq!((&manifest["seeds"], &manifest["digests"]), (&json!([3]), &json!([summary["digest"]])));
    let fields: Vec<&String> = summary.as_object().expect("an object").keys().collect();
    let documented = [
        "format",
        "scenario",
        "seed",
        "digest",
        "status",
        "virtual_ms",
        "setting",
        "metrics",
        "windows",
        "clients",
        "nodes",
        "samples",
        "faults",
        "steps",
        "expect",
        "properties",
        "notices",
        "notice_kinds",
        "guarantees",
        "overview",
        "setup",
        "outcomes",
    ];
    assert_eq!(fields, documented);
}

#[test]
fn the_histograms_of_a_run_are_read_back_whole() {
    use crate::scenario::files::histogram_log::from_base64;
    use hdrhistogram::serialization::Deserializer;
    use hdrhistogram::serialization::interval_log::{IntervalLogIterator, LogEntry};
    let directory = tempfile::tempdir().expect("a temporary directory");
    let path = directory.path();
    let single = |a: &mut RunArguments| {
        a.common.seed = Some(3);
        a.common.results.set = vec![("sweep".into(), "null".into())];
    };
    assert_eq!(run(&arguments(path, LOAD, "out", single)), HELD);
    let log = std::fs::read(path.join("out/latency.hlog")).expect("it is there");
    let csv = std::fs::read_to_string(path.join("out/latency.csv")).expect("it is there");
    let mut read = 0;
    for entry in IntervalLogIterator::new(&log) {
        let LogEntry::Interval(interval) = entry.expect("each line is one of a log") else { continue };
        let bytes = from_base64(interval.encoded_histogram()).expect("it is base64");
        let histogram: hdrhistogram::Histogram<u64> =
            Deserializer::new().deserialize(&mut &bytes[..]).expect("it is a histogram");
        let tag = interval.tag().expect("each has a tag").as_str().replace('.', ",");
        // The median in the table lies in the histogram's median bin, and both have the same number of samples.
        let row = csv.lines().find(|row| row.starts_with(&format!("{tag},0.5,"))).expect("it is in the table");
        let cells: Vec<&str> = row.rsplit(',').collect();
        let median = (cells[1].parse::<f64>().expect("a number") * 1e6).round() as u64;
        assert!(histogram.equivalent(median, histogram.value_at_quantile(0.5)), "{row}");
        assert_eq!(cells[0], histogram.len().to_string());
        read += 1;
    }
    assert!(read >= 2, "gets and puts are there");
}

#[test]
fn results_do_not_depend_on_the_number_of_jobs() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let path = directory.path();
    assert_eq!(run(&arguments(path, LOAD, "one", |a| a.common.jobs.count = Some(1))), HELD);
    assert_eq!(run(&arguments(path, LOAD, "three", |a| a.common.jobs.count = Some(3))), HELD);
    let one = contents(&path.join("one"));
    assert_eq!(one, contents(&path.join("three")));
    let runs = String::from_utf8(one.iter().find(|(name, _)| name == "runs.csv").expect("it is there").1.clone());
    let runs = runs.expect("it is text");
    assert!(runs.starts_with("setting,r,seed,digest,status,get.count,"), "{runs}");
    assert_eq!(runs.lines().count(), 7, "two settings and three seeds");
    let header: Vec<&str> = runs.lines().next().expect("a header").split(',').skip(5).collect();
    let order: Vec<String> = crate::measure::Metric::all().iter().map(crate::measure::Metric::column).collect();
    let places: Vec<Option<usize>> =
        header.iter().map(|column| order.iter().position(|known| known == column)).collect();
    assert!(places.iter().all(Option::is_some) && places.is_sorted(), "columns stand as in the reference: {header:?}");
    let p9999 = header.iter().position(|column| *column == "get.latency.p9999_ms").expect("gets were answered");
    let rows = runs.lines().skip(1).map(|row| row.split(',').skip(5).collect::<Vec<_>>());
    for row in rows {
        assert_eq!((row.len(), row[p9999]), (header.len(), ""), "too few samples leave a cell empty");
    }
    let summary = &one.iter().find(|(name, _)| name == "summary.csv").expect("it is there").1;
    let summary = String::from_utf8_lossy(summary);
    assert!(summary.starts_with("setting,r,seeds,broken,get.count,get.count.low,get.count.high,"), "{summary}");
}

#[test]
fn a_fault_shows_in_windows_nodes_and_timeline() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let path = directory.path();
    let single = |a: &mut RunArguments| {
        a.common.seed = Some(7);
        a.common.results.set = vec![("sweep".into(), "null".into())];
    };
    assert_eq!(run(&arguments(path, LOAD, "out", single)), HELD);
    let summary = std::fs::read_to_string(path.join("out/summary.json")).expect("it is there");
    let summary: Json = serde_json::from_str(&summary).expect("it is JSON");
    let number = |json: &Json| json.as_f64().unwrap_or_else(|| panic!("{json} is no number in {summary}"));
    let [all, off] = [&summary["metrics"], &summary["windows"]["off"]];
    assert!(number(&off["ops.count"]) > 50.0 && number(&off["ops.count"]) < number(&all["ops.count"]) / 2.0);
    assert!(number(&all["hints.created"]) > 0.0, "the crash bit");
    assert_eq!(
        all["hints.created"],
        json!(
            ["n1", "n2", "n3", "n4", "n5"]
                .iter()
                .map(|node| { summary["nodes"][node]["hints.created"].as_u64().expect("a count") })
                .sum::<u64>()
        ),
        "nodes add up to the whole"
    );
    let shares: f64 =
        ["n1", "n2", "n3", "n4", "n5"].iter().map(|node| number(&summary["nodes"][node]["load.share"])).sum();
    assert!((shares - 1.0).abs() < 1e-5, "{shares}");
    assert_eq!((&summary["faults"][0]["kind"], &summary["faults"][0]["to_ms"]), (&json!("crash"), &json!(900.0)));
    assert_eq!(all["ops.count"], summary["clients"]["users"]["ops.count"]);
    let timeline = std::fs::read_to_string(path.join("out/timeline.csv")).expect("it is there");
    let rows: Vec<&str> = timeline.lines().collect();
    assert!(rows[1].ends_with(",off,,"), "{timeline}");
    assert!(rows[2].ends_with(",,,"), "no fault was on in the second bucket: {timeline}");
}

#[test]
fn output_that_cannot_be_written_is_refused_before_the_run() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let path = directory.path();
    let scenario = PAIR.replace("EXPECT", "");
    std::fs::write(path.join("file"), b"").expect("it can be written");
    assert_eq!(run(&arguments(path, &scenario, "file", |_| {})), NO_OUTPUT);
    std::fs::create_dir(path.join("full")).expect("it can be made");
    std::fs::write(path.join("full/mine.txt"), b"keep").expect("it can be written");
    assert_eq!(run(&arguments(path, &scenario, "full", |_| {})), NO_OUTPUT);
    assert_eq!(contents(&path.join("full")).len(), 1, "nothing was written");
    assert_eq!(run(&arguments(path, &scenario, "full", |a| a.common.results.force = true)), HELD);
}

#[test]
fn bad_input_has_its_own_exit_status() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let path = directory.path();
    assert_eq!(run(&arguments(path, "{", "out", |_| {})), BAD_INPUT);
    assert_eq!(run(&arguments(path, LOAD, "out", |a| a.files[0] = "missing.json".into())), BAD_INPUT);
    assert!(!path.join("out").exists(), "nothing is written for a scenario that cannot run");
    let many = |a: &mut RunArguments| a.common.results.set = vec![("sweep.seeds".into(), "\"1..9000000000\"".into())];
    assert_eq!(run(&arguments(path, LOAD, "out", many)), BAD_INPUT);
}

#[test]
fn the_text_summarizes_the_run() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let scenario =
        PAIR.replace("EXPECT", r#"{ "metric": "get.count", "above": 1 }, { "metric": "lost.writes", "equals": 0 }"#);
    let arguments = arguments(directory.path(), &scenario, "out", |_| {});
    let text = Scenario::load(&arguments.files[0]).and_then(|scenario| scenario.run()).expect("it runs").details(80);
    let plain = anstream::adapter::strip_str(&text).to_string();
    let lines: Vec<&str> = plain.lines().filter(|line| !line.contains("digest") && !line.contains("events")).collect();
    assert_eq!(lines.join("\n"), GOLDEN, "{plain}");
}

const GOLDEN: &str = "\
✗ pair: 1 of 3 expectations violated
  One write, one read.
  3 nodes, N=3 R=2 W=2 sloppy, seed 1

     0 ms  alice: put K = v1 via A → ok {A: 1} in 4 ms
  ✓ 20 ms  bob: get K via A → v1 {A: 1} in 4 ms

       count  success  p50 ms  p99 ms  p99.9 ms  max ms
  get      1     100%       –       –         –       4
  put      1     100%       –       –         –       4
  – too few samples: p50 needs 20, p99 1,000, p99.9 10,000

  failed       0
  lost writes  0
  stale reads  0

  ✗ get.count    1  expected > 1
  ✓ lost.writes  0  expected 0
  note disk latency is not modelled";
