//! Tests which writes count as lost, unreachable, shadowed or masked, and which failed or deleted ones as visible.

use super::shadowed_writes::LOST_WRITES;
use crate::common::{Folder, assert_one_with_terms, copy_fixtures, folder, run_file};

#[test]
fn write_held_only_by_stopped_nodes_is_unreachable_not_lost() {
    let stopped_by = |fault: &str| {
        let put = r#"{"at": "1s", "client": "ann", "put": {"key": "K", "value": "v1"}}"#;
        let stopped = run_file("judge/paused-is-not-lost", &[&format!(r#"script=[{put}, {{"at": "2s", {fault}}}]"#)]);
        ["lost.writes", "lost.disk_loss", "unreachable.writes"].map(|column| stopped.assert_status(0).metric(column))
    };
    assert_eq!(stopped_by(r#""pause": {"nodes": ["A", "B", "C"]}"#), [0.0, 0.0, 1.0]);
    assert_eq!(stopped_by(r#""crash": {"nodes": ["A", "B", "C"]}"#), [0.0, 0.0, 1.0]);
    assert_eq!(stopped_by(r#""crash": {"nodes": ["A", "B"]}"#), [0.0, 0.0, 0.0]);
    assert_eq!(stopped_by(r#""crash": {"nodes": ["A", "B", "C"], "disk": "lost"}"#), [1.0, 1.0, 0.0]);
    let paused = run_file("judge/paused-is-not-lost", &[]);
    assert_one_with_terms(paused.output.split(". "), &["1 write", "down", "paused"]);
    paused.assert_details_contain("unreachable writes 1");
}

#[test]
fn preloaded_values_lost_in_wipe_are_reported() {
    let wiped = run_file("judge/only-copy-wiped", &[]);
    let deleted = wiped.summary["faults"][0]["hits"].as_f64().expect("keys were wiped");
    let initial_values = "initial values";
    wiped.assert_status(0).assert_prints(&format!("{} {initial_values}", wiped.metric("lost.initial_values")));
    assert_eq!((wiped.metric("copies.min"), wiped.metric("copies.end_min")), (0.0, 0.0));
    let read_only = run_file("judge/only-copy-wiped", &[r#"clients.app.mix={"get": 1}"#]);
    assert_eq!(read_only.assert_status(0).metric("lost.initial_values"), deleted);
    let replicated = run_file("judge/only-copy-wiped", &["cluster.replication.n=2", "expect=null"]);
    assert_eq!((replicated.metric("lost.initial_values"), replicated.metric("copies.min")), (0.0, 1.0));
    assert!(!replicated.contains_text(initial_values));
}

#[test]
fn write_removed_by_failed_delete_is_not_lost() {
    let script = r#"script=[{"at": "1s", "client": "ann", "put": {"key": "K", "value": "v1"}},
        {"at": "2s", "client": "ann", "delete": {"key": "K", "legs": {"client_response": "lost"}}, "expect": {"outcome": "timeout"}}]"#;
    assert_eq!(
        run_file("judge/paused-is-not-lost", &[script, "cluster.deletes=remove"])
            .assert_status(0)
            .metric("lost.writes"),
        0.0
    );
}

#[test]
fn phantom_write_is_counted_once_despite_retries() {
    run_file("judge/phantoms-without-a-failure", &[]).assert_status(0);
    let cut = r#"script=[{"at": "1s", "cut": {"between": ["n1", "n2", "n3"]}}]"#;
    let retried = run_file("judge/phantoms-without-a-failure", &[cut, "clients.app.retries=2", "expect=null"]);
    assert!(retried.metric("phantom.writes") > 1_000.0, "{}", retried.output);
    assert_eq!(retried.metric("phantom.writes"), retried.metric("put.failures.timeout"), "each try made a version");
}

#[test]
fn phantom_writes_are_reported_next_to_failures() {
    let cut = r#"script=[{"at": "1s", "for": "10ms", "cut": {"from": "all", "to": "clients"}}]"#;
    let unanswered = run_file("judge/phantoms-without-a-failure", &[cut, "expect=null"]);
    let took_effect = "took effect";
    unanswered.assert_prints(&format!("; {} failed writes {took_effect}", unanswered.metric("phantom.writes")));
    assert!(!run_file("judge/phantoms-without-a-failure", &[]).contains_text(took_effect));
}

fn shadowed_fraction(folder: &Folder, options: &str) -> f64 {
    folder.run_ok(&format!("sweep skewed.json --seeds 1 --long {options} -o out --force"));
    let rows = folder.table("out/slices.csv");
    let is_match = |row: &&_| {
        let row: &std::collections::BTreeMap<String, String> = row;
        (&*row["metric"], &*row["client"], &*row["window"]) == ("shadowed.fraction", "exact", "all")
    };
    rows.iter().find(is_match).expect("it is stored")["value"].parse().unwrap()
}

#[test]
#[ignore = "slow"]
fn shadowed_fraction_is_independent_of_run_length() {
    let (folder, expected) = (copy_fixtures(&["judge"]), 0.393_469);
    // A write of the client group `ahead` shadows two writes of the group `exact` on average, so these are not
    // independent. The sampling error therefore depends on the 10 writes a second of `ahead`.
    for (seconds, error) in [(50, 0.022), (500, 0.006_3)] {
        let fraction = shadowed_fraction(&folder, &format!("--set duration={seconds}s"));
        assert!((fraction - expected).abs() < 3.0 * error, "{fraction} in {seconds} s");
    }
    assert_eq!(shadowed_fraction(&folder, "--set duration=50s --set script=[]"), 0.0);
}

#[test]
#[ignore = "slow"]
fn shadowed_writes_are_reported_after_being_replaced() {
    let (folder, options) = (copy_fixtures(&["judge"]), "--set duration=60s --set script.skew.for=20s");
    let output = folder.assert_exit(&format!("run skewed.json {options} -o out"), 0, &["shadowed"]);
    assert!(!output.contains(LOST_WRITES), "{output}");
    assert_eq!(folder.json("out/summary.json")["metrics"]["lost.writes"], 0);
    let expect = r#"--set expect=[{"property":"no_lost_acknowledged_writes"}]"#;
    folder.assert_exit(&format!("run skewed.json {options} {expect}"), 1, &["lower timestamp"]);
    let output = folder.assert_exit(&format!("sweep skewed.json {options} --seeds 2 -o sweep"), 0, &["hadowed writes"]);
    assert!(!output.contains(LOST_WRITES), "{output}");
    let output =
        folder.assert_exit(&format!("check skewed.json {options} --seeds 2"), 0, &["shadowed writes in 2 of 2"]);
    assert!(!output.contains(LOST_WRITES), "{output}");
}

/// Ann's clock is ahead, so Bob's first three writes (two to `a`, one to `b`) lose to hers and count as shadowed. His
/// last write supersedes the two to `a`, so only the one to `b` also counts as lost.
const TWO_CLOCKS: &str = r#"{ "version": 1, "cluster": { "nodes": 3, "versioning": { "last_write_wins": { "clock": "client" } } },
  "script": [ { "at": "0s", "skew": { "nodes": "client:ann", "by": "5s" } },
    { "at": "1s", "client": "ann", "put": { "key": "a", "value": "1" } }, { "at": "1s", "client": "ann", "put": { "key": "b", "value": "1" } },
    { "at": "2s", "client": "bob", "put": { "key": "a", "value": "2" } }, { "at": "3s", "client": "bob", "delete": { "key": "a" } },
    { "at": "2s", "client": "bob", "put": { "key": "b", "value": "2" } },
    { "at": "9s", "client": "bob", "put": { "key": "a", "value": "3" } } ] }"#;

#[test]
fn shadowed_and_lost_write_is_printed_once() {
    let folder = folder(&[("s.json", TWO_CLOCKS)]);
    folder.assert_exit(
        "run s.json -o out",
        0,
        &["1 acknowledged write (16.7%) was lost", "2 shadowed writes had no effect"],
    );
    let metrics = &folder.json("out/summary.json")["metrics"];
    let counts =
        ["shadowed.writes", "shadowed.lost", "lost.writes", "masked.writes"].map(|name| metrics[name].as_u64());
    assert_eq!(counts, [3, 1, 1, 0].map(Some));
    folder.assert_exit(
        "sweep s.json --seeds 3 -o sweep",
        0,
        &["1 acknowledged write per run", "2 shadowed writes per run had no effect"],
    );
}

#[test]
fn wiped_write_is_reported_after_being_replaced() {
    let scenario = r#"{ "version": 2, "cluster": { "nodes": 3, "versioning": "last_write_wins" }, "script": [
        { "at": "1s", "client": "ann", "put": { "key": "a", "value": "1" } }, { "name": "wipe", "at": "2s", "wipe": { "nodes": "all" } },
        { "at": "3s", "client": "ann", "put": { "key": "a", "value": "2" } } ], "expect": [ { "property": "no_lost_acknowledged_writes" } ] }"#;
    let folder = folder(&[("s.json", scenario)]);
    for versioning in ["last_write_wins", "dotted"] {
        folder.assert_exit(
            &format!("run s.json --set cluster.versioning={versioning} -o out --force"),
            1,
            &["disk_loss"],
        );
        let metrics = &folder.json("out/summary.json")["metrics"];
        assert_eq!((&metrics["masked.writes"], &metrics["lost.writes"]), (&1.into(), &0.into()), "{versioning}");
    }
    folder.run_ok(r#"run s.json --set script.wipe.wipe.nodes=["n1","n2"]"#);
}

/// Writes a three-node scenario that uses last write wins with client clocks, and has the extra `fields`.
fn with_client_clocks(fields: &str) -> Folder {
    let cluster = r#"{ "nodes": 3, "versioning": { "last_write_wins": { "clock": "client" } } }"#;
    folder(&[("s.json", &format!(r#"{{ "version": 1, "cluster": {cluster}, {fields} }}"#))])
}

const SHADOWING: &str = r#"{ "at": "0s", "skew": { "nodes": "client:ann", "by": "2s" } },
    { "at": "1s", "client": "ann", "put": { "key": "a", "value": "1" } }, { "at": "2s", "client": "bob", "put": { "key": "a", "value": "2" } },
    { "at": "6s", "client": "bob", "put": { "key": "a", "value": "3" } }"#;

#[test]
fn masked_write_is_reported_despite_warmup_or_later_wipe() {
    let in_warm_up = format!(r#""warmup": "3s", "duration": "8s", "script": [{SHADOWING}]"#);
    let wiped = format!(r#""script": [{SHADOWING}, {{ "at": "4s", "wipe": {{ "nodes": "all" }} }}]"#);
    for (fields, shadowed) in [(in_warm_up, 0), (wiped, 1)] {
        let folder = with_client_clocks(&fields);
        let output = folder.assert_exit("run s.json -o out", 0, &["1 masked write"]);
        assert!(!output.contains(LOST_WRITES), "{output}");
        assert_eq!(folder.json("out/summary.json")["metrics"]["shadowed.writes"], shadowed);
    }
}

#[test]
fn stale_read_is_not_resurrection_if_put_replaced_tombstone() {
    let late = r#""via": "n1", "w": 1, "legs": { "write_request": { "n3": "100ms" } }"#;
    let folder = with_client_clocks(&format!(
        r#""network": {{ "within_region": "1ms" }}, "keys": {{ "k": {{ "value": "old" }} }}, "script": [
        {{ "at": "0ms", "client": "ann", "delete": {{ "key": "k", {late} }} }},
        {{ "at": "1ms", "client": "bob", "put": {{ "key": "k", "value": "new", {late} }} }},
        {{ "at": "11ms", "client": "eve", "get": {{ "key": "k", "via": "n3", "r": 1 }} }} ]"#
    ));
    folder.run_ok("run s.json -o out");
    let metrics = &folder.json("out/summary.json")["metrics"];
    assert_eq!((&metrics["stale.reads"], &metrics["resurrected.items"]), (&1.into(), &0.into()));
}

/// Bob's put loses to the timestamp of Ann's. With the longer delay, it is acknowledged only after all disks are wiped.
#[test]
fn write_that_shadowed_another_is_lost_with_the_disks() {
    for ack_delay in ["1ms", "500ms"] {
        let folder = with_client_clocks(&format!(
            r#""expect": ["losses_are_explained"], "script": [{{ "at": "0s", "skew": {{ "nodes": "client:ann", "by": "2s" }} }},
            {{ "at": "1s", "client": "ann", "put": {{ "key": "a", "value": "1" }} }},
            {{ "at": "2s", "client": "bob", "put": {{ "key": "a", "value": "2", "legs": {{ "client_response": "{ack_delay}" }} }} }},
            {{ "at": "2.1s", "wipe": {{ "nodes": "all" }} }}]"#
        ));
        folder.run_ok("run s.json -o out");
        let metrics = &folder.json("out/summary.json")["metrics"];
        assert_eq!((&metrics["lost.disk_loss"], &metrics["lost.last_write_wins"]), (&1.into(), &1.into()));
    }
}
