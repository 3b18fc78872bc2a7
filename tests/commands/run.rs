//! Tests the files, output and exit status of `run`.

use dynamo_sim::{History, Scenario, Status};
use dynamo_sim_core::measure::Metric;
use serde_json::{Value as Json, json};

use super::check::NO_FAULTS;
use crate::common::{Folder, folder, run, status, text};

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

/// Returns a folder whose `pair.json` is [`PAIR`] with the given expectations.
fn folder_with_expectations(expect: &str) -> Folder {
    folder(&[("pair.json", &PAIR.replace("EXPECT", expect))])
}

/// Returns a folder with one run of [`LOAD`] in `out`.
fn run_under_load(seed: u64) -> Folder {
    let folder = folder(&[("load.json", LOAD)]);
    folder.run_ok(&format!("run load.json --seed {seed} --set sweep=null -o out"));
    folder
}

fn exit_status(expect: &str) -> i32 {
    status(&folder_with_expectations(expect).run("run pair.json"))
}

#[test]
fn run_writes_metrics_to_disk() {
    let folder = folder_with_expectations(r#"{ "metric": "stale.reads", "equals": 0 }"#);
    folder.run_ok("run pair.json -o a");
    let names: Vec<_> = folder.files("a").into_keys().collect();
    let expected = [
        "distributions.csv",
        "latency.csv",
        "latency.hlog",
        "manifest.json",
        "scenario.json",
        "staleness.csv",
        "summary.json",
        "timeline.csv",
    ];
    assert_eq!(names, expected);
    let summary = folder.json("a/summary.json");
    assert_eq!((&summary["status"], &summary["scenario"]), (&json!("held"), &json!("pair")));
    let metrics = &summary["metrics"];
    // Four messages of one millisecond each: from the client to A, to a replica, back to A, and back to the client.
    assert_eq!((&metrics["get.latency.max_ms"], &metrics["get.count"]), (&json!(4.0), &json!(1)));
    assert_eq!((&metrics["stale.reads"], &metrics["put.success"]), (&json!(0), &json!(1.0)));
    assert_eq!(
        summary["expect"][0],
        json!({ "text": "stale.reads equals 0", "value": 0, "unit": "count", "held": true, "subject": { "metric": "stale.reads" },
            "words": { "measure": "stale.reads", "query": "stale.reads", "measured": "0", "target": "0" }, "decision": "passed" })
    );
    assert_eq!(summary["clients"]["bob"]["get.count"], json!(1));
    // A second run gives the same bytes.
    folder.run_ok("run pair.json -o b");
    assert_eq!(folder.files("a"), folder.files("b"));
}

#[test]
fn run_history_is_written_and_checked() {
    let folder = folder_with_expectations("");
    folder.run_ok("run pair.json -o plain");
    folder.run_ok("run pair.json -o out --history");
    assert_eq!(folder.read("out/history.jsonl"), GOLDEN_HISTORY);
    let check = History::load(folder.join("out/history.jsonl"), None).expect("it is a history").check();
    assert_eq!(check.keys().collect::<Vec<_>>(), [("K", Status::Passed)]);
    // Recording the history does not change the run, and the manifest lists one more file.
    let manifest = folder.json("out/manifest.json");
    assert_eq!(folder.json("plain/manifest.json")["digests"], manifest["digests"]);
    let hash = format!("{:032x}", xxhash_rust::xxh3::xxh3_128(GOLDEN_HISTORY.as_bytes()));
    assert_eq!(manifest["files"]["history.jsonl"], json!(hash));
    folder.run_ok("run pair.json -o field --set measure.history=true");
    assert_eq!(folder.read("field/history.jsonl"), GOLDEN_HISTORY);
}

const GOLDEN_HISTORY: &str = r#"{"format":"dynamo-sim history","version":2,"object":"siblings"}
{"at_ns":0,"event":"invoke","op":1,"client":"alice","kind":"put","key":"K"}
{"at_ns":1000000,"event":"write","op":1,"write":1,"context":[]}
{"at_ns":4000000,"event":"return","op":1,"outcome":"ok","write":1}
{"at_ns":20000000,"event":"invoke","op":2,"client":"bob","kind":"get","key":"K"}
{"at_ns":24000000,"event":"return","op":2,"outcome":"ok","values":[1]}
"#;

#[test]
fn run_exit_status_reflects_verdict() {
    assert_eq!(exit_status(r#"{ "metric": "get.count", "equals": 1 }"#), 0);
    assert_eq!(exit_status(r#"{ "metric": "get.count", "above": 1 }"#), 1);
    assert_eq!(exit_status(r#"{ "metric": "get.latency.p999", "at_most": "1s" }"#), 3, "one sample is no percentile");
    assert_eq!(exit_status(r#"{ "metric": "lost.writes", "equals": 0 }"#), 0);
    assert_eq!(exit_status(r#"{ "metric": "no.such.metric", "equals": 0 }"#), 2);
    assert_eq!(exit_status(r#"{ "property": "lists_are_distinct" }, { "property": "ranges_cover_ring" }"#), 0);
}

#[test]
fn manifest_lists_hash_of_every_file() {
    let folder = run_under_load(3);
    let (files, manifest) = (folder.files("out"), folder.json("out/manifest.json"));
    let others: Vec<_> = files.iter().filter(|(name, _)| *name != "manifest.json").collect();
    assert_eq!(manifest["files"].as_object().expect("a map").len(), others.len());
    for (name, bytes) in others {
        let hash = format!("{:032x}", xxhash_rust::xxh3::xxh3_128(bytes));
        assert_eq!(manifest["files"][name], json!(hash), "{name}");
    }
    let summary = folder.json("out/summary.json");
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
        "unfinished_times",
        "replicas",
    ];
    assert_eq!(fields, documented);
}

#[test]
fn histogram_log_decodes_and_matches_latency_table() {
    use dynamo_sim_data::files::decode_base64;
    use hdrhistogram::serialization::Deserializer;
    use hdrhistogram::serialization::interval_log::{IntervalLogIterator, LogEntry};
    let folder = run_under_load(3);
    let (log, csv) = (folder.read("out/latency.hlog"), folder.read("out/latency.csv"));
    let mut read = 0;
    for entry in IntervalLogIterator::new(log.as_bytes()) {
        let LogEntry::Interval(interval) = entry.expect("each line is one of a log") else { continue };
        let bytes = decode_base64(interval.encoded_histogram()).expect("it is base64");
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
    let folder = folder(&[("load.json", LOAD)]);
    folder.run_ok("run load.json -j 1 -o one");
    folder.run_ok("run load.json -j 3 -o three");
    let files = folder.files("one");
    assert_eq!(files, folder.files("three"));
    let runs = text(&files["runs.csv"]);
    assert!(runs.starts_with("setting,r,seed,digest,status,get.count,"), "{runs}");
    assert_eq!(runs.lines().count(), 7, "two settings and three seeds");
    let header: Vec<&str> = runs.lines().next().expect("a header").split(',').skip(5).collect();
    let order: Vec<String> = Metric::all().iter().map(Metric::column).collect();
    let positions: Vec<Option<usize>> =
        header.iter().map(|column| order.iter().position(|known| known == column)).collect();
    assert!(
        positions.iter().all(Option::is_some) && positions.is_sorted(),
        "columns stand as in the reference: {header:?}"
    );
    let p9999 = header.iter().position(|column| *column == "get.latency.p9999_ms").expect("gets were answered");
    let rows = runs.lines().skip(1).map(|row| row.split(',').skip(5).collect::<Vec<_>>());
    for row in rows {
        assert_eq!((row.len(), row[p9999]), (header.len(), ""), "too few samples leave a cell empty");
    }
    let summary = text(&files["summary.csv"]);
    assert!(summary.starts_with("setting,r,seeds,broken,get.count,get.count.low,get.count.high,"), "{summary}");
}

#[test]
fn fault_appears_in_windows_nodes_and_timeline() {
    let folder = run_under_load(7);
    let summary = folder.json("out/summary.json");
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
    let timeline = folder.read("out/timeline.csv");
    let rows: Vec<&str> = timeline.lines().collect();
    assert!(rows[1].ends_with(",off,,"), "{timeline}");
    assert!(rows[2].ends_with(",,,"), "no fault was on in the second bucket: {timeline}");
}

#[test]
fn unwritable_output_is_rejected_before_run() {
    let folder = folder_with_expectations("");
    folder.write("file", "");
    folder.assert_exit("run pair.json -o file", 4, &[]);
    folder.write("full/mine.txt", "keep");
    folder.assert_exit("run pair.json -o full", 4, &[]);
    assert_eq!(folder.files("full").len(), 1, "nothing was written");
    folder.run_ok("run pair.json -o full --force");
}

#[test]
fn invalid_input_exits_with_status_2() {
    let folder = folder(&[("torn.json", "{"), ("load.json", LOAD)]);
    for input in ["torn.json", "missing.json", r#"load.json --set sweep.seeds="1..9000000000""#] {
        folder.assert_exit(&format!("run {input} -o out"), 2, &[]);
    }
    assert!(!folder.join("out").exists(), "nothing is written for a scenario that cannot run");
}

#[test]
fn text_summary_matches_golden_output() {
    let folder =
        folder_with_expectations(r#"{ "metric": "get.count", "above": 1 }, { "metric": "lost.writes", "equals": 0 }"#);
    let text =
        Scenario::load(folder.join("pair.json")).and_then(|scenario| scenario.run()).expect("it runs").details(80);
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

              ops   max
  whole run     2
    get         1     4
    put         1     4
  latencies in ms

  failed       0
  lost writes  0
  stale reads  0
  clocks       no read had siblings; at most 1 entry per clock

  ✗ get.count    1  expected > 1
  ✓ lost.writes  0  expected 0
  note disk latency is not modelled";

#[test]
fn coverage_points_can_be_used_in_expectations() {
    let marks = r#"{ "metric": "marks.hint_stored", "above": 0 }, { "metric": "marks.hint_delivered", "above": 0 },
      { "metric": "marks.true_suspicion", "above": 0 }, { "metric": "marks.hint_expired", "equals": 0 }"#;
    let crash = r#""script": [ { "at": "5s", "for": "5s", "crash": { "nodes": "n1" } } ], "expect""#;
    let scenario =
        NO_FAULTS.replace(r#"{ "metric": "faults.hits", "equals": 0 }"#, marks).replace(r#""expect""#, crash);
    let scenario = scenario.replace(r#""get""#, r#""put""#).replace(r#""settle": "5s""#, r#""settle": "15s""#);
    let directory = folder(&[("own.json", &scenario)]);
    let output = run(&["run", "own.json", "--set", "clients.users.mix.update=1"], directory.path());
    assert_eq!(status(&output), 0, "{}{}", text(&output.stdout), text(&output.stderr));
}

#[test]
#[ignore = "slow"]
fn sampled_run_marks_its_counts_as_estimates() {
    let folder = crate::common::folder_with_scenario("curves/sampled");
    let counts = |command: &str| {
        let output = folder.run_ok(command);
        let rows = output.lines().filter(|line| line.starts_with("  before "));
        Vec::from_iter(rows.map(|row| row.split_whitespace().nth(1).unwrap().starts_with('~')))
    };
    assert_eq!(counts("run s.json -o a"), [true]);
    assert_eq!(counts("run s.json --details -o b"), [true]);
    assert_eq!(counts("sweep s.json --seeds 2 -o c"), [true]);
    let full_load = r#"--set sample=1 --set duration=2s --set script=[{"at":"1s","crash":"n6"}]"#;
    assert_eq!(counts(&format!("run s.json {full_load} -o d")), [false]);
}
