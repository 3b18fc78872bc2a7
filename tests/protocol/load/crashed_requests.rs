//! Tests requests that are in flight at a node when it crashes.

use serde_json::{Value as Json, json};

use super::{fixture, run_metrics, run_passing};
use crate::common::{count_with_terms, summary_notices};

#[test]
#[ignore = "slow"]
fn crash_fails_in_flight_requests_promptly_in_each_store() {
    for store in ["cassandra-4.1", "scylladb-6", "riak-3"] {
        for is_announced in [false, true] {
            let mut scenario = fixture("in-flight-at-a-kill");
            scenario["store"] = store.into();
            scenario["script"][0]["crash"]["announced"] = is_announced.into();
            scenario["expect"].as_array_mut().unwrap().push(json!({ "property": "all" }));
            let notices = summary_notices(&run_passing(&scenario));
            assert_eq!(count_with_terms(&notices, &["times out"]), 0, "no time has run out: {notices:?}");
            let has_gap = count_with_terms(&notices, &["forwarded", "coordinator", "killed"]) > 0;
            assert_eq!(has_gap, store == "riak-3", "{notices:?}");
        }
    }
}

/// Builds a scenario with one request, which is sent at 0 s, reaches `n1` at 10 ms, and would complete at 120 ms. Its
/// timeout is 2 s.
fn single_request_scenario(kind: &str, crash_at: &str) -> Json {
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
fn request_outcome(scenario: &Json) -> (bool, f64) {
    run_passing(scenario);
    let [count, success, latency] = run_metrics(scenario, ["ops.count", "ops.success", "ops.latency.mean"]);
    assert_eq!(count, 1.0);
    (success == 1.0, latency.round())
}

#[test]
fn crash_fails_request_unless_response_was_sent() {
    for kind in ["get", "put"] {
        assert_eq!(request_outcome(&single_request_scenario(kind, "5ms")), (false, 20.0), "on its way");
        assert_eq!(request_outcome(&single_request_scenario(kind, "50ms")), (false, 60.0));
        assert_eq!(request_outcome(&single_request_scenario(kind, "115ms")), (true, 120.0));
    }
    assert_eq!(
        run_metrics(&single_request_scenario("put", "50ms"), ["put.failures.timeout"]),
        [1.0],
        "it may have taken effect"
    );
}

#[test]
fn crash_immediately_fails_request_queued_at_paused_node() {
    let mut scenario = single_request_scenario("get", "50ms");
    scenario["script"].as_array_mut().unwrap().push(json!({ "at": "1ms", "for": "1s", "pause": { "nodes": "n1" } }));
    assert_eq!(request_outcome(&scenario), (false, 60.0));
}

#[test]
fn request_times_out_without_connection_reset() {
    let [mut silent, mut cut, mut off] = [(); 3].map(|()| single_request_scenario("put", "50ms"));
    silent["script"][0]["crash"]["silent"] = true.into();
    let step = json!({ "at": "20ms", "for": "500ms", "cut": { "between": ["n1", "client:app"] } });
    cut["script"].as_array_mut().unwrap().push(step);
    off["network"]["connections"] = "on".into();
    assert_eq!([silent, cut, off].map(|scenario| request_outcome(&scenario)), [(false, 2_000.0); 3]);
}

#[test]
fn python_driver_resends_all_requests_java_only_idempotent() {
    let (fails, is_resent) = ((false, 60.0), (true, 180.0));
    for (driver, hedge, expected) in [
        ("python", "never", [is_resent, is_resent]),
        ("java-4", "never", [fails, fails]),
        ("java-3", "never", [fails, fails]),
        ("java-4", "1s", [is_resent, fails]),
    ] {
        let outcomes = ["get", "put"].map(|kind| {
            let mut scenario = single_request_scenario(kind, "50ms");
            scenario["clients"][0]["failures_known"] = json!({ "by_effects": { "driver": driver } });
            scenario["clients"][0]["hedge"] = hedge.into();
            request_outcome(&scenario)
        });
        assert_eq!(outcomes, expected, "{driver}, {hedge}");
    }
}
