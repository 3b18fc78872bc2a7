//! Checks behaviour observed on a real Cassandra cluster against analytically derived values. `scripts/cassandra/`
//! compares the simulator with the measurements themselves.

use dynamo_sim::Scenario;
use serde_json::{Value as Json, json};

/// Returns a scenario with `nodes` nodes, up to three replicas, and 50 writes per second at ONE.
fn cluster(nodes: u32, duration: &str, script: Json) -> Json {
    json!({ "version": 1, "store": "cassandra-4.1", "warmup": "0s", "duration": duration, "settle": "5s",
        "cluster": { "nodes": nodes, "replication": { "n": nodes.min(3), "r": "one", "w": "one" } },
        "clients": [ { "name": "app", "count": 1, "arrival": { "open": { "rate": "50/s" } }, "mix": { "put": 1 }, "timeout": "2s",
            "keys": { "uniform": { "count": 1_000 } } } ],
        "script": script })
}

/// Returns the mean of a metric over seeds 1 to `seeds`.
fn mean_metric(scenario: &Json, metric: &str, seeds: u64) -> f64 {
    let scenario = Scenario::from_text(&scenario.to_string()).expect("it is a scenario");
    let value = |seed| scenario.clone().seed(seed).run().expect("it runs").metric(metric).expect("it is measured");
    (1..=seeds).map(value).sum::<f64>() / seeds as f64
}

#[track_caller]
fn assert_near(label: &str, actual: f64, expected: f64, tolerance: f64) {
    assert!((actual / expected - 1.0).abs() <= tolerance, "{label}: {actual} is not within {tolerance} of {expected}");
}

fn mean_failed_operations(scenario: &Json) -> f64 {
    mean_metric(scenario, "ops.count", 2) * (1.0 - mean_metric(scenario, "ops.success", 2))
}

/// Half of the 50 requests per second go to the paused node, and time out until the driver abandons it. That happens
/// after the first 2 s timeout (`ideal`), after 257 timeouts (`java-4`), after 32 s (`java-3`) or after 75 s
/// (`python`).
#[test]
#[ignore = "slow"]
fn each_driver_abandons_paused_node_after_its_own_delay() {
    let mut scenario = cluster(2, "90s", json!([{ "at": "1s", "pause": { "nodes": "n1" } }]));
    for (driver, expected) in
        [("ideal", 25.0 * 2.0), ("java-4", 257.0 + 25.0 * 2.0), ("java-3", 25.0 * 32.0), ("python", 25.0 * 75.0)]
    {
        scenario["clients"][0]["failures_known"] = json!({ "by_effects": { "driver": driver } });
        assert_near(driver, mean_failed_operations(&scenario), expected, if driver == "ideal" { 0.3 } else { 0.08 });
    }
    // At this rate only five requests per second time out, so `java-4` stays below its limit of 256 timeouts and
    // abandons the node after 35 s.
    scenario["clients"][0]["failures_known"] = json!("by_effects");
    scenario["clients"][0]["arrival"]["open"]["rate"] = json!("10/s");
    assert_near("few requests", mean_failed_operations(&scenario), 5.0 * 35.0, 0.15);
}

/// A request that has timed out still counts as in flight, so the node loses every comparison with an idle one.
#[test]
fn java_driver_avoids_one_paused_replica_of_three() {
    assert!(mean_failed_operations(&cluster(3, "30s", json!([{ "at": "1s", "pause": { "nodes": "n1" } }]))) < 4.0);
}

#[test]
fn power_loss_causes_timeouts_but_killed_process_does_not() {
    let crash = |silent: bool| {
        cluster(2, "30s", json!([{ "at": "1s", "for": "20s", "crash": { "nodes": "n1", "silent": silent } }]))
    };
    assert_near("without power", mean_failed_operations(&crash(true)), 257.0 + 25.0 * 2.0, 0.08);
    assert!(mean_failed_operations(&crash(false)) < 1.0);
}

#[test]
fn restarted_node_rejects_clients_for_ten_seconds() {
    let mut scenario = cluster(1, "40s", json!([{ "at": "1s", "for": "2s", "crash": { "nodes": "n1" } }]));
    scenario["expect"] = json!([{ "property": "failures_are_explained" }, { "property": "available_when_reachable" }]);
    assert_near("failed", mean_failed_operations(&scenario), 50.0 * (2.0 + 10.0), 0.08);
    assert_eq!(Scenario::from_text(&scenario.to_string()).unwrap().run().unwrap().status(), dynamo_sim::Status::Passed);
}

/// Each of the two hint holders first scans s = 0 to 10 s after n1 returns. If it has flushed a hint by then, which has
/// probability (1 + s)/10, it sends all hints at its second scan, and otherwise at its third. On average, the slower
/// holder finishes after 21.3 s, or after 16.7 s if hints are not buffered.
#[test]
#[ignore = "slow"]
fn hint_delivery_waits_for_flush_and_up_to_two_scans() {
    let mut scenario =
        cluster(3, "1s", json!([{ "at": "1s", "for": "1s", "crash": { "nodes": "n1", "announced": true } }]));
    scenario["duration"] = json!({ "after_recovery": "1s", "at_most": "60s" });
    assert_near("with the buffer", mean_metric(&scenario, "recovered.after", 30), 21_300.0, 0.1);
    scenario["cluster"]["hints"] = json!({ "flush_every": "0s" });
    assert_near("without", mean_metric(&scenario, "recovered.after", 30), 16_700.0, 0.1);
}

/// A kill is detected after 18 s, so earlier scans have already closed hint files. All hints are therefore sent at the
/// first scan after the return, which for the later of two holders comes after 6.7 s on average.
#[test]
fn hints_are_delivered_at_first_scan_after_kill() {
    let mut scenario = cluster(3, "1s", json!([{ "at": "1s", "for": "40s", "crash": { "nodes": "n1" } }]));
    scenario["duration"] = json!({ "after_recovery": "1s", "at_most": "90s" });
    scenario["clients"][0]["arrival"]["open"]["rate"] = json!("10/s");
    (scenario["cluster"]["hints"], scenario["cluster"]["membership"]) =
        (json!({ "flush_every": "0s" }), json!({ "admits_clients_after": "0s" }));
    assert_near("recovery", mean_metric(&scenario, "recovered.after", 30), 7_200.0, 0.2);
}

/// C holds the ranges of the lists ABC, BCD and CDA, each a quarter of 40 MB. Their first live owners A, B and D each
/// stream 1 MB/s in parallel, after the 60 s sleep and the 30 s ring delay.
#[test]
fn replacement_streams_each_range_from_first_live_owner() {
    let script = json!([{ "at": "1s", "crash": { "nodes": "C", "disk": "lost" } }, { "at": "40s", "replace": { "node": "C", "with": "E" } }]);
    let mut scenario = cluster(4, "150s", script);
    scenario["sample"] = json!(2);
    scenario["cluster"] = json!({ "nodes": ["A", "B", "C", "D", { "name": "E", "member": false }], "ring": { "owners": ["A", "B", "C", "D"] },
        "data": "40MB", "transfer": { "throttle": "1MB/s" } });
    assert_near("time", mean_metric(&scenario, "movement.time", 1), 90_000.0 + 10_000.0, 0.04);
}

/// Cassandra's allocator leaves the fullest of 12 nodes with 1.02 to 1.03 times the mean, and random tokens with 1.24 to 1.43.
#[test]
fn allocated_tokens_are_balanced_across_rack_and_region_layouts() {
    for (racks, regions) in
        [(1, json!(["east"])), (3, json!(["east"])), (6, json!(["east"])), (6, json!(["east", "west"]))]
    {
        let mut scenario = json!({ "version": 2, "store": "cassandra-4.1", "cluster": { "nodes": 12, "racks": racks, "regions": regions } });
        scenario["network"] = json!({ "between_regions": "30ms" });
        let allocated = mean_metric(&scenario, "ring.max_over_mean", 6);
        scenario["cluster"]["placement"] = json!({ "tokens": "random" });
        let random = mean_metric(&scenario, "ring.max_over_mean", 6);
        assert!(allocated < 1.07 && random > 1.1, "{racks} racks in {regions}: {allocated} and {random}");
    }
}
