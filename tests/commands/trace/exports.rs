//! Tests the export formats of `trace` for other tools and for papers, parsing them as those tools would.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim::history::judge::{KeyReport, judge};
use dynamo_sim::history::{self, History};
use dynamo_sim_core::check::linear::HistoryVerdict;
use serde_json::Value as Json;

use crate::common::{self, assert_one_with_terms, assert_terms, folder, run_in_root};

const CART: &[&str] = &["scenarios/cart-split-brain.json", "--where", "variant=blind"];
const CE3: &[&str] = &["scenarios/ce-3-sloppy-stale-after-ack.json"];
/// Crashes, cuts, hints and several clients, in four seconds.
const CHAOS: &[&str] = &["--chaos", "--seed", "3", "--set", "duration=4s"];
/// Three of five nodes crash, and hundreds of operations time out.
const TIMEOUTS: &[&str] = &["tests/data/traces/perfetto-flows.json"];

#[track_caller]
fn run_trace(scenario_args: &[&str], options: &[&str]) -> String {
    common::trace_stdout(&[scenario_args, options].concat())
}

#[test]
#[ignore = "slow"]
fn stale_read_is_found_with_missed_write() {
    let (status, out, stderr) = run_in_root(&[&["trace"], CE3, &["--stale"]].concat());
    assert_eq!(status, 0, "{stderr}");
    assert!(stderr.ends_with(": 1 stale read: g1\n"), "{stderr}");
    let line_count = |op: &str| out.lines().filter(|line| line.contains(&format!("  {op}  "))).count();
    assert!(line_count("g1") == 6 && line_count("p1") > 5 && line_count("g2") == 0, "{out}");
    for (option, found) in [
        ("--conflicts", "conflicting write"),
        ("--lost", "no matching operations"),
        ("--failed", "no matching operations"),
    ] {
        let (status, _, stderr) = run_in_root(&[&["trace"], CART, &[option]].concat());
        assert!(status == 0 && stderr.contains(found), "{option}: {stderr}");
    }
    let (_, _, stderr) = run_in_root(&["trace", "scenarios/lost-updates.json", "--setting", "0", "--slowest", "3"]);
    assert!(stderr.contains("3 slow operations: "), "{stderr}");
}

/// Returns whether `line` is in the subset of Mermaid that `trace` writes. Adds declared participants to `known`.
fn is_valid_mermaid_line(line: &str, known: &mut BTreeSet<String>) -> bool {
    let Some(line) = line.strip_prefix("    ") else { return false };
    if line == "end" || (line.starts_with("rect rgba(") && line.ends_with(')')) {
        return true;
    }
    // `;` ends a statement except in an entity, and `#` starts an entity.
    let is_text = |text: &str| {
        let parts: Vec<&str> = text.split('#').collect();
        !text.trim().is_empty()
            && !parts[0].contains(';')
            && parts[1..].iter().all(|part| {
                part.split_once(';').is_some_and(|(number, rest)| number.parse::<u32>().is_ok() && !rest.contains(';'))
            })
    };
    if let Some((id, name)) =
        line.strip_prefix("actor ").or(line.strip_prefix("participant ")).and_then(|rest| rest.split_once(" as "))
    {
        return is_text(name) && known.insert(id.to_string());
    }
    let Some((head, text)) = line.split_once(": ") else { return false };
    let are_known = |ids: Vec<&str>| ids.iter().all(|id| known.contains(*id));
    if let Some(over) = head.strip_prefix("Note over ") {
        return are_known(over.split(',').collect()) && is_text(text);
    }
    let arrow = ["-->>", "->>", "--x", "-x"].into_iter().find(|arrow| head.contains(arrow));
    arrow.is_some_and(|arrow| are_known(head.split(arrow).collect()) && is_text(text))
}

#[test]
fn mermaid_output_follows_the_mermaid_grammar() {
    for scenario_args in
        [CART, CE3, &["scenarios/ce-2-failed-write-visible.json"], &["scenarios/hint-exercise.json", "--setting", "0"]]
    {
        let text = run_trace(scenario_args, &["--format", "mermaid"]);
        let mut lines = text.lines();
        assert_eq!(lines.next(), Some("sequenceDiagram"));
        let mut known = BTreeSet::new();
        for line in lines {
            assert!(is_valid_mermaid_line(line, &mut known), "{line:?} of\n{text}");
        }
        assert_eq!(text.matches("    rect ").count(), text.matches("    end\n").count(), "{text}");
        assert!(known.len() > 2 && text.contains("-->>"), "{text}");
    }
}

#[test]
fn diagram_is_limited_to_sixty_messages() {
    let command =
        "trace quickstart --to 1s --format svg --set duration=6s --set settle=0s --set script=[] --set expect=[]";
    let (status, out, stderr) = run_in_root(&command.split(' ').collect::<Vec<_>>());
    assert_eq!((status, &*out), (2, ""), "{stderr}");
    assert_terms(&stderr, &["60", "--op shoppers"]);
    let folder = folder(&[]);
    let file = folder.join("cart.svg");
    let file = file.to_str().expect("a path");
    assert_eq!(run_trace(CART, &["--format", "svg", "--width", "84mm", "--out", file]).trim(), file);
    let svg = std::fs::read_to_string(file).expect("it was written");
    assert!(svg.contains("width=\"317.333") && svg.contains("aria-label=\"keeps [book] | [dvd]\""), "{}", &svg[..400]);
    let (status, _, stderr) = run_in_root(&[&["trace"], CART, &["--format", "svg", "--width", "40mm"]].concat());
    assert!(status == 2 && stderr.contains("--width: "), "{stderr}");
}

/// Returns a numeric field of a trace event.
fn number(event: &Json, field: &str) -> f64 {
    event[field].as_f64().unwrap_or_else(|| panic!("{field} is no number in {event}"))
}

/// Checks each phase against the fields that the "Trace Event Format" defines for it.
#[test]
fn trace_events_have_their_documented_fields() {
    let text = run_trace(CHAOS, &["--format", "perfetto", "--all"]);
    let trace: Json = serde_json::from_str(&text).expect("it is JSON");
    let events = trace["traceEvents"].as_array().expect("there are events");
    let (mut named, mut last) = (BTreeSet::new(), 0.0);
    let mut open: BTreeMap<(u64, u64), Vec<f64>> = BTreeMap::new();
    let mut phases: BTreeMap<&str, usize> = BTreeMap::new();
    for event in events {
        let phase = event["ph"].as_str().expect("a phase");
        *phases.entry(phase).or_default() += 1;
        let (process, at) = (number(event, "pid") as u64, number(event, "ts"));
        assert!(event["name"].is_string() && at >= last, "time goes back at {event}");
        last = at;
        match phase {
            "M" if event["name"] == "process_name" => {
                assert!(event["args"]["name"].is_string() && named.insert(process))
            }
            "M" => {}
            "X" => {
                let ends = at + number(event, "dur");
                let open = open.entry((process, number(event, "tid") as u64)).or_default();
                open.retain(|end| *end > at + 1e-6);
                assert!(open.last().is_none_or(|end| ends <= end + 1e-6), "{event} ends after what it lies in");
                open.push(ends);
            }
            "C" => assert!(number(&event["args"], "value") >= 0.0, "{event}"),
            _ => panic!("an unknown phase: {event}"),
        }
        assert!(named.contains(&process), "nobody has named the process of {event}");
    }
    assert!(phases["C"] > 10 && phases["X"] > 1_000, "{phases:?}");
}

#[test]
#[ignore = "slow"]
fn perfetto_flow_links_send_and_receive_slices() {
    let client_driven = [TIMEOUTS, &["--set", "clients.app.routing=client_driven"]].concat();
    for scenario_args in [TIMEOUTS, &client_driven] {
        let trace: Json =
            serde_json::from_str(&run_trace(scenario_args, &["--format", "perfetto"])).expect("it is JSON");
        let events = trace["traceEvents"].as_array().expect("there are events");
        let (mut open, mut ids) = (BTreeMap::new(), BTreeSet::new());
        for event in events {
            let id = event["bind_id"].as_str();
            match event["args"]["fate"].as_str() {
                Some("sent") => {
                    assert!(event["flow_out"] == true && ids.insert(id.expect("an id")), "{event}");
                    open.insert(id, event);
                }
                Some("taken") => {
                    let sent = open.remove(&id).unwrap_or_else(|| panic!("{event} was not sent"));
                    assert!(event["flow_in"] == true && number(sent, "ts") < number(event, "ts"), "{event}");
                    assert_eq!(sent["args"]["message"], event["args"]["message"]);
                }
                _ => assert_eq!(id, None, "{event}"),
            }
        }
        assert!(open.is_empty() && ids.len() > 1_000, "{} flows, {} without an end", ids.len(), open.len());
        // Perfetto merges a thread into its process if its id is 0 or that of the process.
        let named = |name: &'static str| events.iter().filter(move |event| event["name"] == name);
        let threads: BTreeMap<_, _> =
            named("thread_name").map(|thread| (thread["tid"].as_u64(), &thread["pid"])).collect();
        let processes = named("process_name").map(|process| process["pid"].as_u64());
        let mut track_ids: Vec<_> =
            named("thread_name").map(|thread| thread["tid"].as_u64()).chain(processes).collect();
        track_ids.sort_unstable();
        assert!(track_ids[0] > Some(0) && track_ids.windows(2).all(|pair| pair[0] < pair[1]), "{track_ids:?}");
        for slice in events.iter().filter(|event| event["ph"] == "X") {
            assert_eq!(threads.get(&slice["tid"].as_u64()), Some(&&slice["pid"]), "{slice}");
        }
    }
}

/// Returns the value of a field in a line of EDN. The value must not contain a comma.
fn field<'a>(line: &'a str, name: &str) -> &'a str {
    line.split_once(&format!(":{name} ")).and_then(|(_, rest)| rest.split([',', '}']).next()).unwrap_or("")
}

#[test]
fn jepsen_timeouts_are_failed_reads_or_indeterminate_writes() {
    let edn = run_trace(TIMEOUTS, &["--format", "edn"]);
    let (mut busy, mut retired) = (BTreeSet::new(), BTreeSet::new());
    let mut timeouts: BTreeMap<(&str, &str), usize> = BTreeMap::new();
    for line in edn.lines().filter(|line| field(line, "process") != ":nemesis") {
        let (process, kind) = (field(line, "process"), field(line, "type"));
        assert!(!retired.contains(process), "a process goes on after :info: {line}");
        assert!(if kind == ":invoke" { busy.insert(process) } else { busy.remove(process) }, "{line}");
        if kind == ":info" {
            retired.insert(process);
        }
        if field(line, "error") == ":timeout" {
            *timeouts.entry((field(line, "f"), kind)).or_default() += 1;
        }
    }
    assert!(busy.is_empty(), "never completed: {busy:?}");
    assert_eq!(timeouts.keys().collect::<Vec<_>>(), [&(":read", ":fail"), &(":write", ":info")]);
    let in_csv = run_trace(TIMEOUTS, &["--format", "csv"]).matches(",timeout,").count();
    assert_eq!(timeouts.values().sum::<usize>(), in_csv);
}

#[test]
fn permanent_fault_has_no_nemesis_stop_event() {
    let forever = r#"script=[{"at":"1s","crash":{"nodes":"n1"}},{"at":"0s","for":"1s","pause":{"nodes":"n2"}}]"#;
    let edn = run_trace(TIMEOUTS, &["--format", "edn", "--set", forever]);
    assert_eq!((edn.matches(":f :start").count(), edn.matches(":f :stop").count()), (2, 1));
}

/// Returns each key with its number of completed operations and whether they are linearizable.
fn verdicts(history: &History) -> Vec<(String, usize, bool)> {
    let returned = || history.operations.iter().filter(|entry| entry.operation.returned.is_some());
    let verdict = |report: KeyReport| {
        assert!(!matches!(report.verdict, HistoryVerdict::Undecided { .. }), "{report:?}");
        (report.key.clone(), returned().filter(|entry| entry.key == report.key).count(), report.verdict.is_legal())
    };
    judge(history, None, 1_000_000).into_iter().map(verdict).collect()
}

#[test]
fn jepsen_export_matches_history_and_includes_faults() {
    let folder = folder(&[]);
    let out = folder.join("run");
    let (status, _, stderr) = run_in_root(
        &[&["run"], CHAOS, &["--history", "--quiet", "--force", "--out", out.to_str().expect("a path")]].concat(),
    );
    assert!(status < 2, "{stderr}");
    let parsed =
        |text: &str| history::parse(text, None).unwrap_or_else(|problems| panic!("{}", problems.text("history")));
    let ours = parsed(&std::fs::read_to_string(out.join("history.jsonl")).expect("the history is there"));
    let edn = run_trace(CHAOS, &["--format", "edn"]);
    let again = parsed(&edn);
    // The export omits keys that have only their initial value.
    let used = |history| verdicts(history).into_iter().filter(|(_, count, _)| *count > 1).collect::<Vec<_>>();
    assert_eq!(used(&again), used(&ours), "the same keys, operations and verdicts");
    assert!(edn.contains(":process :nemesis, :type :info, :f :start, :value \""), "{edn}");
    assert_one_with_terms(
        &again.notices,
        &["client", "skipped", &edn.matches(":process :nemesis").count().to_string()],
    );
    let key = &verdicts(&ours)[0];
    assert_eq!(verdicts(&parsed(&run_trace(CHAOS, &["--format", "edn", "--key", &key.0]))), std::slice::from_ref(key));
}

/// The CSV starts with the columns of a workload trace, so clients can replay the operations in another scenario.
#[test]
fn operations_can_be_replayed_from_their_csv() {
    let folder = folder(&[]);
    let csv = run_trace(CHAOS, &["--format", "csv"]);
    let rows = csv.lines().count() - 1;
    assert!(rows > 50 && csv.starts_with("at_ms,op,key,size_bytes,client,"), "{csv}");
    std::fs::write(folder.join("operations.csv"), &csv).expect("it is written");
    let scenario = r#"{ "version": 2, "duration": "5s", "cluster": { "nodes": 3 },
        "clients": [ { "name": "again", "arrival": { "trace": { "file": "operations.csv" } } } ],
        "expect": [ { "metric": "ops.count", "above": 50 } ] }"#;
    let file = folder.join("again.json");
    std::fs::write(&file, scenario).expect("it is written");
    let out = folder.join("run");
    let (status, _, stderr) =
        run_in_root(&["run", file.to_str().expect("a path"), "--force", "--out", out.to_str().expect("a path")]);
    assert_eq!(status, 0, "{stderr}");
}

#[test]
fn every_export_numbers_the_sessions_of_a_group_from_1() {
    let scenario_args = &["tests/data/traces/session-names.json"];
    let folder = folder(&[]);
    let out = folder.join("run");
    let (status, _, stderr) =
        run_in_root(&["run", scenario_args[0], "--history", "-q", "--force", "--out", out.to_str().expect("a path")]);
    assert_eq!(status, 0, "{stderr}");
    let history = std::fs::read_to_string(out.join("history.jsonl")).expect("the history is there");
    assert!(history.starts_with(r#"{"format":"dynamo-sim history","version":2,"#), "{history}");
    let exports =
        ["text", "json", "csv", "edn", "perfetto"].map(|format| run_trace(scenario_args, &["--format", format]));
    for text in exports.iter().chain([&history]) {
        let sessions: BTreeSet<&str> = text.split("users/").skip(1).map(|rest| &rest[..1]).collect();
        assert_eq!(sessions, BTreeSet::from(["1", "2"]), "{}", &text[..400]);
    }
}

#[test]
#[cfg(unix)]
fn export_writes_to_named_pipe_without_replacing_it() {
    use std::process::{Command, Stdio};
    let dir = folder(&[]);
    let pipe = dir.join("pipe");
    assert!(Command::new("mkfifo").arg(&pipe).status().unwrap().success());
    let reader = common::Process::start(Command::new("cat").arg(&pipe).stdout(Stdio::piped()));
    dir.run_ok("trace ce-2-failed-write-visible --format csv -o pipe");
    assert!(!pipe.is_file(), "the pipe was replaced by a file");
    let read = common::text(&reader.output().stdout);
    assert_eq!(read, dir.run_ok("trace ce-2-failed-write-visible --format csv"));
}

#[test]
fn mermaid_text_has_no_colon_that_could_start_a_colour() {
    let scenario = r#"{ "version": 2, "cluster": { "nodes": 3 },
      "script": [{ "at": "0s", "client": "ann", "put": { "key": "lifestyle:#1", "value": "v" } }] }"#;
    // 58 and 35 are the code points of the colon and the hash sign.
    crate::common::folder(&[("s.json", scenario)]).assert_exit(
        "trace s.json --format mermaid",
        0,
        &["lifestyle#58;#35;1"],
    );
}
