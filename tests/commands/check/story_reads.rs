//! Tests the explanations of reads that overlap writes, find siblings or reach stand-ins.

use serde_json::{Value as Json, json};

use super::story_details::explanation;
use crate::common::assert_has_all;

fn put(at: &str, client: &str, value: &str, via: &str, write_request: Json) -> Json {
    json!({ "at": at, "client": client,
        "put": { "key": "K", "value": value, "via": via, "legs": { "write_request": write_request } } })
}

/// Returns a get whose quorum lacks the replica `late`.
fn get(at: &str, client: &str, via: &str, late: &str) -> Json {
    json!({ "at": at, "client": client,
        "get": { "key": "K", "via": via, "legs": { "read_request": { late: "500ms" } } } })
}

/// Explains why a script on three nodes is not linearizable. Each message takes 1 ms.
fn explain(versioning: &str, script: &[Json]) -> Json {
    let file = json!({
        "version": 2, "cluster": { "nodes": 3, "versioning": versioning, "read_repair": "off" },
        "network": { "within_region": "1ms" }, "script": script, "expect": ["linearizable"],
    });
    explanation(&file, 1)
}

/// b reaches n1 after c, which supersedes it. n1 also has the sibling a, which does not. Later, d and e are in flight,
/// and each of two reads finds one of them.
#[test]
fn reads_that_disagree_are_told_and_no_sibling_is_blamed() {
    let script = [
        put("0s", "ann", "a", "n1", json!("1ms")),
        put("10ms", "bob", "b", "n2", json!({ "n1": "30ms" })),
        put("20ms", "bob", "c", "n2", json!("1ms")),
        put("100ms", "cat", "d", "n1", json!("30ms")),
        put("100ms", "dan", "e", "n2", json!("30ms")),
        get("110ms", "eve", "n1", "n2"),
        get("110ms", "fay", "n2", "n1"),
    ];
    let story = explain("dotted", &script).to_string();
    assert_has_all(&story, &["K = d", "K = e", "eve's get", "fay's get"]);
    assert!(!story.contains("K = a"), "{story}");
}

/// a has the clock {n1: 1} and b has {n1: 2}. n2 has only a and n3 has only b, so only the merge hides a.
#[test]
fn write_that_a_merge_hides_is_told() {
    let script = [
        put("0s", "ann", "a", "n1", json!({ "n3": "300ms" })),
        put("10ms", "bob", "b", "n1", json!({ "n2": "300ms" })),
        get("20ms", "eve", "n2", "n1"),
    ];
    assert_has_all(explain("vector_clock", &script)["cause"].as_str().unwrap(), &["K = a", "K = b", "counter"]);
}

/// a is still in flight when b, with the clock {n1: 2}, replaces it. Only Eve's get shows that a had taken effect.
#[test]
fn hidden_write_that_was_never_acknowledged_is_told_with_its_read() {
    let mut script = [
        put("0s", "ann", "a", "n1", json!("1ms")),
        get("10ms", "eve", "n2", "n1"),
        put("20ms", "bob", "b", "n1", json!("1ms")),
        get("30ms", "fay", "n2", "n1"),
    ];
    script[0]["put"]["legs"]["client_response"] = "5s".into();
    assert_has_all(&explain("vector_clock", &script).to_string(), &["eve's get", "fay's get", "counter"]);
}

/// At 31 ms, n2 serves Fay's get and then stores b. The older value a hides nothing.
#[test]
fn write_stored_just_after_a_read_is_not_called_hidden() {
    let mut script = vec![
        put("0s", "ann", "a", "n1", json!("1ms")),
        json!({ "at": "5ms", "for": "26ms", "pause": { "nodes": "n2" } }),
        put("10ms", "ann", "b", "n1", json!({ "n2": "15ms", "n3": "300ms" })),
        get("12ms", "eve", "n1", "n2"),
    ];
    script.push(get("20ms", "fay", "n2", "n1"));
    for versioning in ["dotted", "vector_clock", "last_write_wins"] {
        assert_has_all(explain(versioning, &script)["cause"].as_str().unwrap(), &["only some replicas"]);
    }
}

/// n1's disk takes 100 ms, so only n2 has the write when Fay's get is served at 22 ms.
#[test]
fn coordinator_that_is_still_writing_is_not_said_to_miss_a_message() {
    let file = json!({
        "version": 2, "network": { "within_region": "1ms" }, "expect": ["linearizable"],
        "cluster": { "nodes": 3, "read_repair": "off", "storage": { "write": "1ms", "workers": 8 } },
        "script": [
            { "at": "0s", "for": "1s", "slow": { "nodes": "n1", "storage": 100 } },
            put("0s", "ann", "a", "n1", json!({ "n3": "300ms" })),
            get("10ms", "eve", "n2", "n1"),
            get("20ms", "fay", "n3", "n2"),
        ],
    });
    assert_has_all(&explanation(&file, 1)["events"].to_string(), &["At 22 ms n1 has coordinated"]);
}

/// The two stand-ins never had the key, so neither a missing copy nor a join is to blame.
#[test]
fn stand_ins_are_named_if_the_initial_value_is_missing() {
    let file = json!({
        "version": 2, "keys": { "K": { "first": "n1", "value": "old" } }, "expect": ["regular"],
        "cluster": { "nodes": 5, "ring": { "owners": ["n1", "n2", "n3", "n4", "n5"] } },
        "script": [
            { "at": "0s", "for": "9s", "cut": { "between": [["n1", "n2", "n3"], ["n4", "n5"]] } },
            { "at": "1s", "client": "ann", "get": { "key": "K", "via": "n4" } },
        ],
    });
    assert_has_all(explanation(&file, 1)["cause"].as_str().unwrap(), &["n4 and n5", "stood in"]);
}

/// Slow disks cause retries, which no script repeats.
fn slow_disks() -> Json {
    json!({
        "version": 2, "duration": "2s", "expect": ["linearizable"],
        "cluster": { "nodes": 3, "versioning": "dotted", "read_repair": { "mode": "blocking" },
            "storage": { "write": { "lognormal": { "median": "3ms", "p99": "200ms" } }, "workers": 8 } },
        "clients": [{ "name": "a", "count": 2, "arrival": { "closed": { "think": "5ms" } }, "keys": 1,
            "mix": { "get": 2, "put": 1 }, "timeout": "25ms", "retries": 1 }],
    })
}

#[test]
fn steps_of_a_run_without_faults_omit_none() {
    assert_eq!(explanation(&slow_disks(), 1)["has_all_faults"], true);
}

/// In the trace, a put is coordinated at 714.85 ms and at 739.849 ms. The first version appears after the second has
/// been replaced.
#[test]
fn first_version_of_a_retried_write_may_be_the_one_that_reappears() {
    assert_has_all(&explanation(&slow_disks(), 2)["events"].to_string(), &["At 714.85 ms", "At 739.849 ms"]);
}
