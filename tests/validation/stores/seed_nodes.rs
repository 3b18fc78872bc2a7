//! Tests joins issued at a node outside the ring, which must discover the ring through a seed node.

use super::*;
use crate::common::{Invocation, run_text};

/// Returns a scenario with four members, the first of which is the seed, and two spares.
fn scenario_with_spares(store: Json, steps: &[Json]) -> Json {
    json!({ "version": 2, "store": store, "duration": "200s", "settle": "0s", "cluster": { "nodes": 4, "spares": 2 },
        "clients": [{ "rate": "5/s", "keys": 200, "mix": { "get": 1 } }], "script": steps })
}

fn join_via(via: &str) -> Json {
    json!({ "at": "10s", "join": { "node": "n5", "via": via } })
}

fn run(store: Json, steps: &[Json]) -> Invocation {
    run_text(&scenario_with_spares(store, steps).to_string(), &[])
}

/// Returns the times at which the join of n5 is announced, in seconds.
fn join_announcement_times(scenario: &Json) -> Vec<f64> {
    let is_join = |event: &&Json| event["text"].as_str().unwrap().starts_with("announces: n5 joins");
    traced_events(scenario, "membership").iter().filter(is_join).map(event_seconds).collect()
}

#[test]
fn join_via_spare_matches_join_via_seed() {
    for store in [Json::Null, json!("cassandra-4.1"), json!("scylladb-6"), json!("riak-3")] {
        let movement = |via| {
            let run = run(store.clone(), &[join_via(via)]);
            (run.metric("movement.reassigned"), run.metric("movement.time_ms"))
        };
        let via_seed = movement("n1");
        assert!((via_seed.0 - 0.2).abs() < 0.1, "{store}: the fifth node takes about a fifth, got {via_seed:?}");
        assert_eq!(["n5", "n6"].map(movement), [via_seed; 2], "{store}");
    }
}

/// Cassandra retries every 5 s for 60 s, and ScyllaDB every second indefinitely.
#[test]
fn joining_node_waits_for_unreachable_seed() {
    for (kind, target) in [("pause", json!("n1")), ("cut", json!([["n1"], ["n5"]]))] {
        let announced = |store: &str, outage: &str| {
            let fault = json!({ "at": "9s", "for": outage, kind: target });
            join_announcement_times(&scenario_with_spares(json!(store), &[fault, join_via("n5")]))
        };
        assert_eq!(announced("cassandra-4.1", "7500ms"), [20.0], "{kind}");
        assert_eq!(announced("scylladb-6", "7500ms"), [17.0], "{kind}");
    }
    let long_cut = json!({ "at": "9s", "for": "70500ms", "cut": [["n1"], ["n5"]] });
    let announced =
        |store| join_announcement_times(&scenario_with_spares(json!(store), &[long_cut.clone(), join_via("n5")]));
    assert_eq!(["cassandra-4.1", "scylladb-6"].map(announced), [vec![], vec![80.0]]);
}

#[test]
fn store_presets_require_live_seed_to_join() {
    let crash = json!({ "at": "1s", "crash": "n1" });
    for store in ["cassandra-4.1", "scylladb-6", "riak-3"] {
        let scenario = scenario_with_spares(json!(store), &[crash.clone(), join_via("n5")]);
        assert_eq!(join_announcement_times(&scenario), [0.0; 0], "{store}");
    }
    let leave = json!({ "at": "1s", "leave": { "node": "n1" } });
    let after_leave = run(json!("cassandra-4.1"), &[leave, with(join_via("n5"), "at", "90s")]);
    after_leave.assert_prints("cluster.membership.seeds");
    assert_eq!(after_leave.metric("stale.reads"), 0.0);
}

/// A joining node that cannot reach a seed forms its own ring, which merges once the seed is reachable (Dynamo §4.8.2).
#[test]
fn without_preset_separate_ring_forms_and_merges_via_seed() {
    let rings = |outage: &str| {
        let cut = json!({ "at": "9s", "for": outage, "cut": [["n1"], ["n5"]] });
        run(Json::Null, &[cut, join_via("n5")]).assert_prints("separate ring").metric("gossip.split_rings")
    };
    assert_eq!(["20s", "1h"].map(rings), [1.0, 2.0]);
}

#[test]
fn trace_names_both_nodes_of_delayed_replacement() {
    let steps =
        [json!({ "at": "1s", "crash": "n2" }), json!({ "at": "10s", "replace": { "node": "n2", "with": "n5" } })];
    let events = traced_events(&scenario_with_spares(json!("cassandra-4.1"), &steps), "membership");
    let announcement = events.iter().find(|event| event["event"] == "view_changed").unwrap();
    let news = announcement["news"][0].as_str().unwrap();
    assert!(event_seconds(announcement) == 70.0 && news.contains("n2") && news.contains("n5"), "{announcement}");
}

/// The retry at 20 s coincides with the seed's restart, when the seed still suspects all members.
#[test]
fn just_restarted_seed_does_not_reject_join() {
    let crash = json!({ "at": "9s", "for": "11s", "crash": "n1" });
    let announced =
        |store| join_announcement_times(&scenario_with_spares(json!(store), &[crash.clone(), join_via("n5")]));
    assert_eq!(["cassandra-4.1", "scylladb-6"].map(announced), [[25.0], [21.0]]);
}

#[test]
fn joining_node_resumes_retries_after_pause() {
    let cut = json!({ "at": "9s", "for": "3s", "cut": [["n1"], ["n5"]] });
    let pause = json!({ "at": "11s", "for": "6s", "pause": "n5" });
    let scenario = scenario_with_spares(json!("cassandra-4.1"), &[cut, join_via("n5"), pause]);
    assert_eq!(join_announcement_times(&scenario), [20.0]);
    assert_eq!(run_text(&scenario.to_string(), &[]).metric("faults.unhit"), 0.0);
}
