//! Tests that sequence diagrams show the faults and background messages that affect their keys, and highlight
//! violations.
//!
//! All formats are rendered from the same rows, so most tests read the Mermaid text.

use crate::common::{self, folder};

const LOST_WRITE: &str = "tests/data/traces/lost-write-diagram.json";
const HIGHLIGHT: &str = "rect rgba(";

/// A write to a cluster in which only the script's own steps repair anything. `D` is not a replica of `K`.
const SCRIPT: &str = r#"{ "version": 2, "settle": "5s",
  "cluster": { "nodes": ["A", "B", "C", "D"], "ring": { "owners": ["A", "B", "C", "D"] }, "versioning": "dotted",
    "hints": "off", "read_repair": "off", "anti_entropy": "off", "replication": { "quorum": "strict" } },
  "network": { "within_region": "1ms" },
  "keys": { "J": { "first": "A", "value": "j0" }, "K": { "first": "A", "value": "v0" } },
  "script": [ { "name": "p", "at": "0s", "client": "ann", "put": { "key": "K", "value": "v1", "via": "A" } }, STEPS ] }"#;

#[track_caller]
fn trace_file(file: &str, format: &str, more: &[&str]) -> String {
    common::trace_stdout(&[&[file, "--format", format], more].concat())
}

#[track_caller]
fn script_diagram(steps: &str, more: &[&str]) -> String {
    let folder = folder(&[("script.json", &SCRIPT.replace("STEPS", steps))]);
    trace_file(&folder.join("script.json").to_string_lossy(), "mermaid", more)
}

#[track_caller]
fn assert_in_order(diagram: &str, parts: &[&str]) {
    let mut rest = diagram;
    for part in parts {
        rest = rest.split_once(part).unwrap_or_else(|| panic!("{part:?} is missing or too early in\n{diagram}")).1;
    }
}

#[test]
fn lost_write_is_drawn_with_crashes_that_caused_it() {
    let sequence = ["n5 crashes", "ok n1:1", "n1 crashes, loses k37 = v10 n1:1", "n3 crashes, loses k37", "is LOST"];
    for filter in [&[][..], &["--lost"], &["--key", "k37"]] {
        let sequence = if filter == ["--lost"] { &sequence[1..] } else { &sequence[..] };
        assert_in_order(&trace_file(LOST_WRITE, "mermaid", filter), sequence);
    }
    let violated = "VIOLATED no_lost_acknowledged_writes: ";
    assert_in_order(
        &trace_file(LOST_WRITE, "mermaid", &[]),
        &[HIGHLIGHT, "is LOST", "n1 restarts", HIGHLIGHT, violated],
    );
    let svg = trace_file(LOST_WRITE, "svg", &[]);
    assert_in_order(&svg, &sequence);
    assert!(svg.contains(violated), "{svg}");
}

#[test]
fn harmless_crash_is_not_highlighted() {
    let lost = trace_file("buffer-lost", "mermaid", &["--where", "buffer=on"]);
    assert_in_order(&lost, &["ok ", "A crashes, loses K = v1", "C crashes, loses K = v1", HIGHLIGHT, "is LOST"]);
    let kept = trace_file("buffer-lost", "mermaid", &["--where", "buffer=off"]);
    assert_in_order(&kept, &["ok ", "A crashes\n", "A restarts"]);
    assert!(!kept.contains(HIGHLIGHT) && !kept.contains("loses"), "{kept}");
}

#[test]
fn wipes_pauses_and_cuts_after_the_last_message_are_drawn() {
    let steps = r#"{ "at": "1s", "wipe": { "nodes": "B" } }, { "at": "2s", "for": "100ms", "pause": { "nodes": "C" } },
        { "at": "3s", "for": "100ms", "cut": { "between": ["A", "B"] } }, { "at": "4s", "crash": { "nodes": "D" } }"#;
    let all = script_diagram(steps, &[]);
    let sequence = ["1000 ms", "B is wiped, loses K = v1", "C pauses", "C resumes", "begins: cut", "ends: cut"];
    assert_in_order(&all, &sequence);
    assert!(all.contains("begins: crash of D") && !all.contains("ends: crash"), "D stays down: {all}");
    let key_diagram = script_diagram(steps, &["--key", "K"]);
    assert_in_order(&key_diagram, &sequence);
    assert!(!key_diagram.contains("crash"), "D has nothing to do with K: {key_diagram}");
    assert!(!script_diagram(steps, &["--op", "p"]).contains("wiped"), "the write is over and survives");
}

#[test]
fn leave_is_drawn_with_key_transfer() {
    let diagram = script_diagram(r#"{ "at": "1s", "leave": { "node": "C", "via": "A" } }"#, &["--key", "K"]);
    assert_in_order(&diagram, &["ok ", "begins: C leaves", "transfer: K A:2", "ends: C leaves"]);
    assert!(diagram.contains("C drops K = v1") && !diagram.contains(" J "), "{diagram}");
}

#[test]
fn anti_entropy_batch_is_labelled_with_selected_key() {
    let wipe = r#"{ "at": "1s", "wipe": { "nodes": "B" } }"#;
    let repaired = ["--set", r#"cluster.anti_entropy={"every":"1s"}"#];
    for filter in [["--key", "K"], ["--op", "p"]] {
        let diagram = script_diagram(wipe, &[&repaired[..], &filter].concat());
        assert_in_order(&diagram, &["B is wiped, loses K", "anti-entropy: K A:2 and 1 more key"]);
    }
    let messages_only = script_diagram(wipe, &[&repaired[..], &["--kind", "messages"]].concat());
    assert!(!messages_only.contains("anti-entropy"), "{messages_only}");
}

#[test]
fn write_is_drawn_with_read_repair_that_restores_it() {
    let steps = r#"{ "at": "1s", "wipe": { "nodes": "B" } }, { "at": "2s", "client": "bob", "get": { "key": "K", "via": "A" } }"#;
    let diagram = script_diagram(steps, &["--op", "p", "--set", "cluster.read_repair={}"]);
    assert_in_order(&diagram, &["ok ", "B is wiped", "read repair A:2"]);
    assert!(!diagram.contains("bob"), "{diagram}");
}

#[test]
fn hint_is_drawn_at_handoff() {
    let diagram = trace_file("ce-3-sloppy-stale-after-ack", "mermaid", &[]);
    assert_in_order(&diagram, &[", for ", HIGHLIGHT, "STALE", "hint: "]);
}

#[test]
fn violation_is_highlighted_when_it_happens() {
    let steps = r#"{ "at": "1s", "wipe": { "nodes": "all" } },
        { "name": "g", "at": "2s", "client": "ann", "get": { "key": "K", "via": "A" }, "expect": { "values": ["v1"] } },
        { "at": "3s", "client": "bob", "get": { "key": "J", "via": "A" } }"#;
    let expect = ["--set", r#"expect=[{"property":"read_your_writes"}]"#];
    let sequence =
        ["get K", HIGHLIGHT, "VIOLATED read_your_writes: ann read K", HIGHLIGHT, "VIOLATED step g: ", "get J"];
    assert_in_order(&script_diagram(steps, &expect), &sequence);
    for elsewhere in [["--key", "J"], ["--to", "1s"]] {
        let diagram = script_diagram(steps, &[expect, elsewhere].concat());
        assert!(!diagram.contains("VIOLATED"), "{diagram}");
    }
}

#[test]
fn repeating_fault_does_not_flood_diagram() {
    let steps =
        r#"{ "at": "1s", "for": "1ms", "repeat": { "every": "2ms", "times": 500 }, "pause": { "nodes": "C" } }"#;
    let diagram = script_diagram(steps, &[]);
    assert!(diagram.contains("not shown: 940 fault events") && diagram.lines().count() < 150, "{diagram}");
}

#[test]
fn operation_named_by_violation_is_labelled_on_its_arrow() {
    let inversion = trace_file("ce-1-new-old-inversion", "mermaid", &["--setting", "0"]);
    assert_in_order(&inversion, &[": get K", ": reader#35;1: get K", "operation reader#35;1 on K"]);
    assert_eq!(inversion.matches("reader#").count(), 2, "{inversion}");
    let get =
        r#"{ "name": "look", "at": "1s", "client": "bob", "get": { "key": "K" }, "expect": { "values": ["v0"] } }"#;
    assert_in_order(&script_diagram(get, &[]), &[": put K", ": look: get K", "VIOLATED step look"]);
}

#[test]
fn violation_follows_its_operation_despite_time_rounding() {
    let late = ["--set", "script.g1.at=1860.0000005s", "--set", "script.split.for=1h", "--set", "script.g2=null"];
    let diagram = trace_file("ce-3-sloppy-stale-after-ack", "mermaid", &[&late[..], &["--op", "g1"]].concat());
    assert_in_order(
        &diagram,
        &["STALE", "VIOLATED regular: bob read K and missed 1 acknowledged write that was 31 min old"],
    );
}

#[test]
fn paper_figure_3_shows_all_messages_or_only_operations() {
    assert_in_order(&trace_file("figure-3", "mermaid", &[]), &["D1 {Sx: 1}", "keeps", "D5 {Sx: 3, Sy: 1, Sz: 1}"]);
    let clients = trace_file("figure-3", "mermaid", &["--kind", "operations"]);
    assert_eq!(clients.matches("->>").count(), 2 * 7, "five puts and two gets: {clients}");
    assert_in_order(&clients, &["= D1", "cut", "D3 {Sx: 2, Sy: 1} | D4 {Sx: 2, Sz: 1}", "ok {Sx: 3, Sy: 1, Sz: 1}"]);
    assert!(!clients.contains("keeps"), "{clients}");
}

#[test]
fn coordinating_client_is_drawn_with_replica_requests() {
    let clients = r#"clients=[{ "name": "u", "count": 1, "routing": "client_driven", "mix": { "get": 1 },
        "arrival": { "open": { "rate": "4/s" } }, "keys": { "uniform": { "count": 1 } } }]"#;
    let more = ["--set", clients, "--set", "duration=1s", "--kind", "operations", "--op", "u/1#1"];
    assert_in_order(&trace_file("figure-3", "mermaid", &more), &["as u/1", ": read", ": read", ": read"]);
}

#[test]
fn merkle_exchange_is_drawn_from_roots_to_key() {
    let filter = ["--setting", "0", "--from", "600ms", "--to", "700ms", "--kind", "background"];
    let sequence =
        ["root hashes of", "p1-->>p0", "level 0", "p0->>p1", "level 1", "hash of K", "K {A: 1, B: 1}", "done"];
    assert_in_order(&trace_file("hint-exercise", "mermaid", &filter), &sequence);
}
