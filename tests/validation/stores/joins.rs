//! Tests joins that fail or are refused in the real stores, and the cleanup before a leave.

use super::*;
use crate::common::read_json;

fn fixture(name: &str) -> Json {
    read_json(format!("tests/data/stores/user_reports/{name}.json"))
}

fn has_notice(scenario: &Json, text: &str) -> bool {
    let run = Scenario::from_text(&scenario.to_string()).unwrap().run().unwrap();
    run.notices().iter().any(|notice| notice.contains(text))
}

fn join(at: &str) -> Json {
    json!({ "at": at, "join": { "node": "n5" } })
}

fn fault(kind: &str, at: &str, duration: &str) -> Json {
    json!({ "at": at, "for": duration, kind: { "nodes": "n2" } })
}

/// Returns whether each join completed. The first starts at 1 s and streams for over a minute, in Cassandra from 31 s.
fn join_completions(store: Json, steps: &[Json]) -> Vec<bool> {
    let scenario = with(fixture("source-dies-during-a-join"), "store", store);
    simulate(scenario, &[&[join("1s")], steps].concat()).end.moves.iter().map(|moved| moved.to.is_some()).collect()
}

#[test]
fn join_fails_on_source_crash_and_succeeds_on_retry() {
    for store in ["cassandra-4.1", "scylladb-6"] {
        assert_eq!(
            join_completions(json!(store), &[fault("crash", "45s", "1s"), join("90s")]),
            [false, true],
            "{store}"
        );
    }
    assert_eq!(join_completions(Json::Null, &[fault("crash", "45s", "1s")]), [true]);
}

#[test]
fn join_fails_only_if_source_is_down_when_needed() {
    for (kind, at, duration, is_completed) in
        [("crash", "5s", "5s", true), ("crash", "5s", "60s", false), ("pause", "45s", "10s", true)]
    {
        assert_eq!(
            join_completions(json!("cassandra-4.1"), &[fault(kind, at, duration)]),
            [is_completed],
            "{kind} {at} {duration}"
        );
    }
}

#[test]
fn decommission_fails_on_receiver_crash() {
    let steps = [json!({ "at": "1s", "leave": { "node": "n4" } }), fault("crash", "45s", "1s")];
    let scenario = with(fixture("source-dies-during-a-join"), "cluster.transfer.throttle", "20kB/s");
    assert_eq!(simulate(scenario, &steps).end.failed_changes, [0]);
}

#[test]
fn leave_resurrects_deleted_value_in_cassandra_but_not_scylladb() {
    let values = |store: &str| {
        let scenario = with(fixture("scylla-cleans-before-a-leave"), "store", store);
        let mut steps = scenario["script"].as_array().unwrap().clone();
        steps[3]["expect"] = Json::Null;
        simulate(scenario, &steps).last_read_values().len()
    };
    assert_eq!(["cassandra-4.1", "scylladb-6"].map(values), [1, 0]);
}

#[test]
fn joining_seed_and_two_rack_join_get_notices() {
    let scenario = json!({ "version": 2, "store": "cassandra-4.1", "cluster": { "nodes": 4, "spares": 1 }, "script": [join("1s")] });
    let seeds = |seeds: [&str; 2]| with(scenario.clone(), "cluster.membership.seeds", seeds);
    assert_eq!([["n1", "n5"], ["n1", "n2"]].map(|names| has_notice(&seeds(names), "seed node joins")), [true, false]);
    let racks = |count: u32| with(scenario.clone(), "cluster.racks", count);
    assert_eq!([1, 2, 3].map(|count| has_notice(&racks(count), "in two racks")), [false, true, false]);
    assert!(!has_notice(&with(racks(2), "cluster.placement.tokens", "random"), "in two racks"));
}
