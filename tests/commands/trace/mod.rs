//! Tests the lines and filters of `trace`.
//!
//! `UPDATE_GOLDEN=1 cargo test trace::` rewrites the golden trace. Read it through before committing it.

#![allow(clippy::disallowed_types, reason = "a test measures how soon the program ends")]

mod diagrams;
mod exports;
mod lost_writes;
mod operation_table;

use std::io::{BufRead, BufReader};

use dynamo_sim_core::cluster;
use dynamo_sim_trace::{Lines, Style, Trace, TraceFilter};
use serde_json::Value as Json;

use crate::common::{
    Invocation, Process, assert_golden, build_run_config, config, load_file, program, root, run_in_root, scenario_text,
    text, trace_stdout,
};

pub const CE1: &str = "scenarios/ce-1-new-old-inversion.json";
pub const CE3: &str = "scenarios/ce-3-sloppy-stale-after-ack.json";

/// Arguments for the quickstart example, shortened to three seconds.
pub const QUICKSTART: &[&str] = &[
    "scenarios/quickstart.json",
    "--set",
    "duration=\"3s\"",
    "--set",
    "warmup=\"1s\"",
    "--set",
    "settle=\"1s\"",
    "--set",
    "script.split.at=\"2s\"",
    "--set",
    "script.split.for=\"500ms\"",
];

#[track_caller]
fn assert_rejected(arguments: &[&str], expected: &[&str]) {
    let (status, out, stderr) = run_in_root(arguments);
    assert_eq!((status, out.as_str()), (2, ""), "{stderr}");
    for expected in expected {
        assert!(stderr.contains(expected), "{stderr:?} does not say {expected:?}");
    }
}

/// Returns the lines of a trace except those about script steps, faults and the end of the run.
fn event_lines(trace: &str) -> Vec<&str> {
    trace.lines().filter(|line| !["  fault ", "  script ", "  run "].iter().any(|who| line.contains(who))).collect()
}

#[test]
fn sloppy_quorum_stale_read_trace_matches_golden_file() {
    assert_golden("tests/golden/ce-3-trace.txt", &trace_stdout(&[CE3]), "UPDATE_GOLDEN=1 cargo test trace::");
}

#[test]
fn filters_select_events_by_operation_node_or_key() {
    let all = trace_stdout(&[CE3]);
    let by_op = trace_stdout(&[CE3, "--op", "g1"]);
    assert_eq!(
        event_lines(&by_op).len(),
        6,
        "a get, the own answer, a request, its answer, the client's answer, the end:\n{by_op}"
    );
    assert!(event_lines(&by_op).iter().all(|line| line.contains(" g1 ") && all.contains(*line)), "{by_op}");
    assert_eq!(trace_stdout(&[CE3, "--op", "bob#0"]), by_op, "the same operation by its client and number");

    let by_node = trace_stdout(&[CE3, "--node", "E"]);
    assert!(
        event_lines(&by_node).len() > 5 && event_lines(&by_node).iter().all(|line| line.contains('E')),
        "{by_node}"
    );

    let by_time = trace_stdout(&[CE3, "--from", "50ms", "--to", "54ms"]);
    assert_eq!(by_time.lines().count(), 6, "{by_time}");
    assert!(by_time.lines().last().is_some_and(|line| line.contains("STALE")), "{by_time}");

    let operations = trace_stdout(&[CE3, "--kind", "operations"]);
    assert_eq!(operations.lines().count(), 6, "three begin and three end:\n{operations}");
    assert!(operations.contains("begins: put K"), "{operations}");

    let more = trace_stdout(&[CE3, "--all"]);
    assert!(more.contains("(received)") && !all.contains("(received)"), "{more}");

    let by_key = trace_stdout(&[QUICKSTART, &["--key", "k7", "--format", "json"]].concat());
    let is_frame = |event: &Json| event["kind"] == "faults";
    let events: Vec<Json> = by_key.lines().map(|line| serde_json::from_str(line).expect("it is JSON")).collect();
    assert!(events.iter().filter(|event| !is_frame(event)).count() > 10, "{by_key}");
    for event in events.iter().filter(|event| !is_frame(event)) {
        let keys = event["keys"].as_array();
        assert!(event["key"] == "k7" || keys.is_some_and(|keys| keys.contains(&"k7".into())), "{event}");
    }
}

#[test]
fn offer_of_leftovers_differs_from_its_confirmation() {
    let trace = trace_stdout(&["tests/data/alarms/hidden-write-dropped.json", "--all"]);
    let received = trace.lines().filter(|line| line.ends_with("(received)"));
    let messages: Vec<&str> = received.filter_map(|line| Some(line.split_once("transfer: ")?.1)).collect();
    assert!(matches!(messages[..], [offer, confirmation] if offer != confirmation), "{trace}");
}

#[test]
#[ignore = "slow"]
fn op_filter_selects_operation_of_group_session() {
    let followed = trace_stdout(&[QUICKSTART, &["--op", "shoppers/2#3"]].concat());
    assert!(event_lines(&followed).len() >= 4, "{followed}");
    assert!(event_lines(&followed).iter().all(|line| line.contains("shoppers/2#3")), "{followed}");
    let split = trace_stdout(&[QUICKSTART, &["--kind", "messages"]].concat());
    for expected in ["LOST: cut", "LOST, blocked in flight", "forwards: put"] {
        assert!(split.contains(expected), "nobody says {expected:?}");
    }
}

#[test]
fn unknown_names_are_rejected_with_suggestions() {
    assert_rejected(&["trace", CE3, "--node", "AA"], &["unknown node", "`A`"]);
    assert_rejected(&["trace", CE3, "--key", "k"], &["unknown key", "K"]);
    assert_rejected(&["trace", CE3, "--op", "g3"], &["unknown operation", "g"]);
    assert_rejected(&["trace", CE3, "--op", "split"], &["unknown operation", "p1"]);
    assert_rejected(&["trace", CE3, "--op", "bab#0"], &["unknown client", "`bob`"]);
    assert_rejected(&["trace", CE3, "--from", "5s", "--to", "1s"], &["--from", "is after --to"]);
    assert_rejected(&["trace", CE3, "--kind", "message"], &["`messages`"]);
    assert_rejected(&["trace", CE3, "--from", "5"], &["needs a unit"]);
    assert_rejected(&[&["trace"], QUICKSTART, &["--op", "shoppers/61#0"]].concat(), &["unknown session", "1 to 60"]);
    assert_rejected(&["replay", CE3, "--expect-digest", "12"], &["hexadecimal"]);
}

#[test]
fn tracing_a_sweep_requires_selecting_one_setting() {
    assert_rejected(&["trace", CE1], &["2 settings", "--setting 1", "w=three"]);
    assert_rejected(&["trace", CE1, "--setting", "2"], &["unknown setting 2", "0 to 1"]);
    assert_rejected(&["replay", CE1, "--where", "v=three"], &["unknown axis", "`w`"]);
    assert_rejected(&["replay", CE1, "--where", "w=tree"], &["`three`"]);
    let by_number = trace_stdout(&[CE1, "--setting", "1"]);
    assert_eq!(trace_stdout(&[CE1, "--where", "w=three"]), by_number);
    assert_ne!(trace_stdout(&[CE1, "--where", "w=two"]), by_number);
    assert!(by_number.contains("(LOST: script)"), "{by_number}");
}

#[test]
fn empty_trace_explains_why() {
    let (status, out, stderr) =
        run_in_root(&["trace", "scenarios/ring-example.json", "--setting", "0", "--set", "script.write=null"]);
    assert_eq!((status, out.as_str()), (0, ""));
    assert!(stderr.contains("nothing to trace"), "{stderr}");
    let (status, out, stderr) = run_in_root(&["trace", CE3, "--kind", "repair"]);
    assert_eq!((status, out.as_str()), (0, ""));
    assert!(stderr.contains("no matching events"), "{stderr}");
}

#[test]
#[ignore = "slow"]
fn json_trace_lines_have_required_fields() {
    for arguments in [&[CE3, "--all"][..], &[CE1, "--setting", "0"], QUICKSTART] {
        let out = trace_stdout(&[arguments, &["--format", "json"]].concat());
        let mut last = 0.0;
        for line in out.lines() {
            let event: Json = serde_json::from_str(line).unwrap_or_else(|error| panic!("{error}: {line}"));
            let at = event["at_ms"].as_f64().unwrap_or_else(|| panic!("no time: {line}"));
            assert!(at >= last, "time goes on: {line}");
            last = at;
            for name in ["kind", "event", "text"] {
                assert!(event[name].is_string(), "no {name}: {line}");
            }
            let is_message = event["event"] == "sent" || event["event"] == "arrived";
            for name in ["from", "leg"] {
                assert_eq!(event[name].is_string(), is_message, "{line}");
            }
            assert!(event["to"].is_string() || !is_message, "{line}");
        }
        assert!(out.lines().count() > 10);
    }
    let out = trace_stdout(&[CE3, "--format", "json", "--op", "g1", "--kind", "operations"]);
    let events: Vec<Json> = out.lines().map(|line| serde_json::from_str(line).expect("it is JSON")).collect();
    assert_eq!((&events[0]["event"], &events[0]["client"]), (&Json::from("started"), &Json::from("bob")));
    let end = &events[1];
    assert_eq!((&end["missed"], &end["latency_ms"], &end["values"][0]), (&1.into(), &4.0.into(), &"v0".into()));
}

#[test]
fn tracing_does_not_change_the_run() {
    for (file, setting) in [(CE3, 0), (CE1, 1), ("scenarios/chaos.json", 0), ("scenarios/hint-exercise.json", 0)] {
        let path = root().join(file);
        let config = build_run_config(&load_file(&path, &[]), setting, 3);
        for all in [false, true] {
            let lines = Lines::default();
            let filter = TraceFilter { all, ..TraceFilter::default() };
            let mut trace = Trace::new(&config, &filter, Style::Text, &lines).expect("it asks for no name");
            let observed = cluster::run(&config, &mut [&mut trace]);
            assert!(lines.take().is_some(), "{file}: there is something to tell");
            assert!(observed == cluster::run(&config, &mut []), "{file}: a trace cannot touch the run");
        }
    }
}

#[test]
fn trace_shows_messages_held_by_pause_and_lost_in_crash() {
    let trace_with_pause = |fault: &str| {
        let text = format!(
            r#"{{ "version": 1, "settle": "100ms", "cluster": {{ "nodes": ["A", "B", "C"], "ring": {{ "owners": ["A", "B", "C"] }} }},
              "network": {{ "within_region": "1ms" }}, "keys": {{ "K": {{ "first": "A" }} }},
              "script": [ {{ "name": "nap", "at": "0ms", "for": "20ms", "pause": {{ "nodes": "B" }} }}, {fault}
                {{ "name": "w", "at": "1ms", "client": "z", "put": {{ "key": "K", "value": "v", "via": "A" }} }} ] }}"#
        );
        let config = config(&text, &[], 1);
        let lines = Lines::default();
        let mut trace = Trace::new(&config, &TraceFilter::default(), Style::Text, &lines).expect("it asks for no name");
        cluster::run(&config, &mut [&mut trace]);
        std::iter::from_fn(|| lines.take()).collect::<Vec<String>>().join("\n")
    };
    let paused = trace_with_pause("");
    let position =
        |expected: &str| paused.find(expected).unwrap_or_else(|| panic!("nobody says {expected:?}:\n{paused}"));
    let waits = position("3.000 ms  A -> B  w    write request K = v {A: 1}  (queued, B is paused)");
    assert!(waits < position("20.000 ms  A -> B  w    write request K = v {A: 1}  (received after B resumed)"));
    let crashed = trace_with_pause(r#"{ "name": "dies", "at": "10ms", "crash": { "nodes": "B" } },"#);
    assert!(crashed.contains("10.000 ms  A -> B  w     write request K = v {A: 1}  (LOST, B is down)"), "{crashed}");
}

#[test]
fn closed_pipe_ends_trace_without_error() {
    for command in [&["trace"][..], &["replay", "--stream"]] {
        // If the run continued without a reader, the test would time out.
        let arguments = [command, &["scenarios/quickstart.json", "--set", "duration=\"12000s\""]].concat();
        let mut process = Process::start(&mut program(&arguments, root()));
        let mut reader = BufReader::new(process.child.stdout.take().expect("it was asked for"));
        let mut line = String::new();
        reader.read_line(&mut line).expect("it says something");
        assert!(!line.is_empty());
        drop(reader);
        let output = process.output();
        assert_eq!((output.status.code(), text(&output.stderr).as_str()), (Some(0), ""));
    }
}

#[test]
fn text_says_initial_value_while_json_and_csv_keep_first_value() {
    let first_read = ["smallest", "--op", "users/1#0", "--to", "1s", "--format"];
    let lines = trace_stdout(&[&first_read[..], &["json"]].concat());
    let events = lines.lines().map(|line| serde_json::from_str::<Json>(line).expect("a line is JSON"));
    let read = events.into_iter().find(|event| event.get("values").is_some()).expect("the operation reads");
    assert!(read["text"].as_str().is_some_and(|text| text.contains(": initial value ")), "{read}");
    assert_eq!(read["values"], serde_json::json!(["first value"]));
    assert!(trace_stdout(&[&first_read[..], &["csv"]].concat()).contains("first value "));
}

#[test]
fn trace_names_client_or_node_that_assigned_timestamp() {
    let trace = |set| {
        Invocation::new("trace x.json", &scenario_text("judge/two-plain-writes"), &["sweep=null", "expect=[]", set])
    };
    trace("cluster.versioning.last_write_wins.clock=client").assert_prints("by ann").assert_prints("by bob");
    trace("cluster.versioning.last_write_wins.clock=node").assert_prints("by n1").assert_does_not_print("by ann");
}

/// Returns a trace of 20 keys with stale reads, timeouts, hints and repairs.
fn busy_trace() -> dynamo_sim::Trace {
    let text = r#"{ "version": 2, "duration": "1s", "settle": "12s",
        "cluster": { "nodes": 5, "replication": { "r": 1, "w": 1 } }, "network": { "loss": 0.05 },
        "clients": [ { "count": 5, "rate": "300/s", "keys": 20, "mix": { "get": 1, "update": 1 } } ],
        "script": [ { "at": "200ms", "for": "500ms", "crash": "n2" } ] }"#;
    dynamo_sim::Scenario::from_text(text).unwrap().trace().unwrap()
}

#[test]
fn key_filter_keeps_every_line_about_that_key() {
    let lines_about_k3 = |trace: dynamo_sim::Trace| {
        let lines = trace.background(true).export(dynamo_sim::TraceFormat::Json, &Default::default()).unwrap();
        let lines = String::from_utf8(lines).unwrap();
        lines.lines().filter(|line| line.contains(r#""key":"k3""#)).map(String::from).collect::<Vec<_>>()
    };
    let baseline = lines_about_k3(busy_trace());
    assert!(baseline.len() > 100);
    assert_eq!(lines_about_k3(busy_trace().keys(["k3"])), baseline);
}

#[test]
fn searching_notable_keys_matches_searching_all_keys() {
    for (stale, failed, slowest) in [(true, false, 0), (false, true, 0), (false, false, 3)] {
        let mut finds = dynamo_sim::Finds::default();
        finds.stale = stale;
        finds.failed = failed;
        finds.slowest = slowest;
        let baseline = busy_trace().keys((1..=20).map(|key| format!("k{key}"))).find(&finds).unwrap();
        assert!(baseline.is_some(), "{finds:?}");
        assert_eq!(busy_trace().find(&finds).unwrap(), baseline);
    }
}

#[test]
fn late_hedged_read_is_still_traced_as_read() {
    let only_gets = r#"{ "version": 2, "duration": "1s", "cluster": { "nodes": 3 },
        "network": { "within_region": { "exponential": { "mean": "5ms" } } },
        "clients": [ { "count": 5, "rate": "500/s", "keys": 20, "mix": { "get": 1 }, "hedge": "8ms" } ] }"#;
    let lines = dynamo_sim::Scenario::from_text(only_gets).unwrap().trace().unwrap().background(true).lines().unwrap();
    assert!(lines.iter().any(|line| line.contains("reads locally")));
    assert_eq!(lines.iter().find(|line| line.contains("counts its local replica")), None);
}

#[test]
fn search_in_time_range_reports_only_that_range() {
    let folder = crate::common::folder(&[]);
    folder.assert_exit("trace ce-3-sloppy-stale-after-ack --stale", 0, &["STALE"]);
    folder.assert_exit(
        "trace ce-3-sloppy-stale-after-ack --stale --to 1ms",
        0,
        &["no matching operations", "selected keys and time range"],
    );
}

#[test]
fn lost_write_trace_shows_each_destroyed_copy_then_loss() {
    let scenario = r#"{ "version": 2, "cluster": { "nodes": 3, "anti_entropy": "off" }, "script": [
        { "at": "0s", "client": "ann", "put": { "key": "K", "value": "v1" } },
        { "at": "1s", "wipe": "n1" }, { "at": "2s", "wipe": ["n2", "n3"] } ] }"#;
    let dir = crate::common::folder(&[("s.json", scenario)]);
    let mut losses = Vec::new();
    for line in dir.run_ok("trace s.json --lost --format json").lines() {
        let line: serde_json::Value = serde_json::from_str(line).unwrap();
        if line["event"] == "copy_lost" || line["event"] == "write_lost" {
            losses.push(format!("{} {}", line["at_ms"].as_f64().unwrap(), line["node"].as_str().unwrap_or("all")));
        }
    }
    assert_eq!(losses, ["1000 n1", "2000 n2", "2000 n3", "2000 all"]);
    assert_eq!(dir.run_ok("trace s.json --lost").matches("LOST").count(), 1);
}

#[test]
fn shutdown_after_disk_error_is_a_crash_even_while_another_node_is_paused() {
    let scenario = r#"{ "version": 2, "keys": { "K": {} },
      "cluster": { "nodes": ["A", "B", "C"], "storage": { "stops_on_error": true } },
      "script": [ { "at": "1s", "for": "3s", "disk_error": { "nodes": "A", "on": "write" } },
        { "at": "1500ms", "for": "3s", "pause": "B" },
        { "at": "2s", "client": "ann", "put": { "key": "K", "value": "v", "via": "C" } } ] }"#;
    let trace = crate::common::folder(&[("x.json", scenario)]).run_ok("trace x.json --kind faults --format json");
    let events: Vec<Json> = trace.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let stops = events.iter().filter(|event| event["event"] == "down");
    let stops: Vec<_> = stops.map(|event| (event["node"].as_str().unwrap(), event["how"].as_str().unwrap())).collect();
    assert_eq!(stops, [("B", "paused"), ("A", "crashed")]);
}

#[test]
fn overlapping_pauses_stop_a_node_once() {
    let scenario = r#"{ "version": 2, "cluster": { "nodes": ["A", "B", "C"] },
      "script": [ { "at": "1s", "for": "2s", "pause": "B" }, { "at": "2s", "for": "2s", "pause": "B" },
        { "at": "5s", "for": "1s", "pause": "B" } ] }"#;
    let trace = crate::common::folder(&[("x.json", scenario)]).run_ok("trace x.json --kind faults --format json");
    let events: Vec<Json> = trace.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let times = |name: &str| -> Vec<f64> {
        events.iter().filter(|event| event["event"] == name).map(|event| event["at_ms"].as_f64().unwrap()).collect()
    };
    assert_eq!([times("down"), times("up")], [[1000.0, 5000.0], [4000.0, 6000.0]]);
}
