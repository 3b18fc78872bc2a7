//! Tests requests that are in flight at a node when it crashes.

use serde_json::{Value as Json, json};

use super::{fixture, numbers, passes};
use crate::common::{count_with_terms, summary_notices};

#[test]
#[ignore = "slow"]
fn requests_in_flight_fail_at_a_crash_without_a_timeout_in_each_store() {
    for store in ["cassandra-4.1", "scylladb-6", "riak-3"] {
        for is_announced in [false, true] {
            let mut scenario = fixture("in-flight-at-a-kill");
            scenario["store"] = store.into();
            scenario["script"][0]["crash"]["announced"] = is_announced.into();
            scenario["expect"].as_array_mut().unwrap().push(json!({ "property": "all" }));
            let notices = summary_notices(&passes(&scenario));
            assert_eq!(count_with_terms(&notices, &["times out"]), 0, "no time has run out: {notices:?}");
            let has_gap = count_with_terms(&notices, &["forwarded", "coordinator", "killed"]) > 0;
            assert_eq!(has_gap, store == "riak-3", "{notices:?}");
        }
    }
}

/// Builds a scenario with one request, which is sent at 0 s, reaches `n1` at 10 ms, and would complete at 120 ms. Its
/// timeout is 2 s.
fn one_request(kind: &str, crash_at: &str) -> Json {
    json!({
        "version": 1, "duration": "900ms", "settle": "5s",
        "cluster": {
            "nodes": 3, "versioning": "last_write_wins", "storage": { "read": "100ms", "write": "100ms", "workers": 4 },
            "coordination": { "peer_timeout": "never" }
        },
        "network": { "within_region": "0s", "client": "10ms", "connections": { "close_on_crash": true } },
        "clients": [{
            "name": "app", "arrival": { "open": { "rate": "1/s", "spacing": "even" } }, "mix": { kind: 1 }, "timeout": "2s",
            "routing": { "load_balancer": { "among": ["n1", "n2"], "pick": "sticky" } }
        }],
        "script": [{ "at": crash_at, "crash": { "nodes": "n1" } }],
        "expect": [{ "property": "all" }]
    })
}

/// Returns whether the only operation succeeded, and its latency in whole milliseconds.
fn fate(scenario: &Json) -> (bool, f64) {
    passes(scenario);
    let [count, success, latency] = numbers(scenario, ["ops.count", "ops.success", "ops.latency.mean"]);
    assert_eq!(count, 1.0);
    (success == 1.0, latency.round())
}

#[test]
fn a_request_ends_one_message_after_the_crash_unless_its_response_has_left() {
    for kind in ["get", "put"] {
        assert_eq!(fate(&one_request(kind, "5ms")), (false, 20.0), "on its way");
        assert_eq!(fate(&one_request(kind, "50ms")), (false, 60.0));
        assert_eq!(fate(&one_request(kind, "115ms")), (true, 120.0));
    }
    assert_eq!(numbers(&one_request("put", "50ms"), ["put.failures.timeout"]), [1.0], "it may have taken effect");
}

#[test]
fn a_request_queued_at_a_paused_node_fails_at_once_when_the_node_crashes() {
    let mut scenario = one_request("get", "50ms");
    scenario["script"].as_array_mut().unwrap().push(json!({ "at": "1ms", "for": "1s", "pause": { "nodes": "n1" } }));
    assert_eq!(fate(&scenario), (false, 60.0));
}

#[test]
fn a_request_times_out_if_no_connection_reset_reaches_the_client() {
    let [mut silent, mut cut, mut off] = [(); 3].map(|()| one_request("put", "50ms"));
    silent["script"][0]["crash"]["silent"] = true.into();
    let step = json!({ "at": "20ms", "for": "500ms", "cut": { "between": ["n1", "client:app"] } });
    cut["script"].as_array_mut().unwrap().push(step);
    off["network"]["connections"] = "on".into();
    assert_eq!([silent, cut, off].map(|scenario| fate(&scenario)), [(false, 2_000.0); 3]);
}

#[test]
fn the_python_driver_sends_every_request_again_and_the_java_drivers_only_idempotent_ones() {
    let (fails, is_resent) = ((false, 60.0), (true, 180.0));
    for (driver, hedge, expected) in [
        ("python", "never", [is_resent, is_resent]),
        ("java-4", "never", [fails, fails]),
        ("java-3", "never", [fails, fails]),
        ("java-4", "1s", [is_resent, fails]),
    ] {
        let outcomes = ["get", "put"].map(|kind| {
            let mut scenario = one_request(kind, "50ms");
            scenario["clients"][0]["failures_known"] = json!({ "by_effects": { "driver": driver } });
            scenario["clients"][0]["hedge"] = hedge.into();
            fate(&scenario)
        });
        assert_eq!(outcomes, expected, "{driver}, {hedge}");
    }
}
