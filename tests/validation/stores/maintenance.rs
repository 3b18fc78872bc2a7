//! Tests cleanups, replacements, timestamp ties and failure detection in the store presets.

use super::*;

#[test]
fn timestamp_tie_is_won_by_delete_or_larger_value() {
    let text = |value: &str| with(put("X", "all"), "put.value", value);
    let delete = json!({ "at": "1s", "client": "bob", "delete": { "key": "K", "via": "X", "w": "all" } });
    // One driver never issues a timestamp twice, so the second write is Bob's.
    for (first, second, winner) in
        [(text("b"), with(text("ab"), "client", "bob"), &["b"][..]), (text("b"), delete, &[])]
    {
        for steps in [[first.clone(), second.clone()], [second, first]] {
            let execution = simulate(one_region(), &[&steps[..], &[with(get("X", "all"), "at", "2s")]].concat());
            assert_eq!(execution.last_read_values(), winner);
        }
    }
}

fn mean_detection_seconds(store: &str, steps: Json) -> f64 {
    let scenario =
        json!({ "version": 2, "store": store, "duration": "900s", "cluster": { "nodes": 3 }, "script": steps });
    Scenario::from_text(&scenario.to_string()).unwrap().run().unwrap().metric("detection.latency.mean").unwrap() / 1e3
}

#[test]
fn long_partition_does_not_delay_next_conviction() {
    let cut = json!({ "at": "60s", "for": "10min", "cut": { "between": ["n1", ["n2", "n3"]] } });
    let crash = json!({ "at": "720s", "crash": { "nodes": "n1" } });
    let (after_cut, without) = (
        mean_detection_seconds("cassandra-4.1", json!([cut, crash])),
        mean_detection_seconds("cassandra-4.1", json!([crash])),
    );
    assert!((17.4..19.5).contains(&without) && (after_cut - without).abs() < 0.01, "{after_cut} and {without}");
}

#[test]
fn ping_detector_convicts_crash_late_and_announced_stop_immediately() {
    let crash = json!({ "at": "720s", "crash": { "nodes": "n1" } });
    assert!((20.0..=22.0).contains(&mean_detection_seconds("scylladb-6", json!([crash]))));
    assert!(mean_detection_seconds("scylladb-6", json!([with(crash, "crash.announced", true)])) < 0.01);
}

#[test]
fn late_ack_does_not_mark_stopped_node_up() {
    let write = with(put("X", "quorum"), "put.legs", json!({ "write_ack": { "C": "50ms" } }));
    let stop = with(announced_crash(&["C"]), "at", "1010ms");
    assert_eq!(simulate(one_region(), &[write, stop, with(put("X", "all"), "at", "2s")]).last_outcome(), UNAVAILABLE);
}

/// Adds a third node to two that hold 200 keys with one replica each. Returns the key count of each node and the number
/// of lost initial values.
fn simulate_join(transfer: Json, cleans_up: bool) -> (Vec<u64>, f64) {
    let reader = json!({ "name": "app", "operations": 1, "arrival": { "closed": {} }, "keys": { "uniform": { "count": 200 } }, "mix": { "get": 1 } });
    let scenario = json!({ "version": 2, "store": "cassandra-4.1", "duration": "60s", "clients": [reader],
        "cluster": { "nodes": 2, "spares": 1, "replication": { "n": 1 }, "transfer": transfer } });
    let mut steps = vec![json!({ "at": "1s", "join": { "node": "n3" } })];
    steps.extend(cleans_up.then(|| json!({ "at": "50s", "cleanup": { "nodes": "all" } })));
    let run = Scenario::from_text(&with(scenario.clone(), "script", &steps[..]).to_string()).unwrap().run().unwrap();
    (simulate(scenario, &steps).end.stored_keys, run.metric("lost.initial_values").unwrap())
}

#[test]
fn former_owners_keep_keys_until_cleanup() {
    let ((kept, _), (cleaned, lost)) = (simulate_join(json!({}), false), simulate_join(json!({}), true));
    assert!(kept[2] > 0 && kept[0] + kept[1] == 200, "{kept:?}");
    assert_eq!((cleaned.iter().sum::<u64>(), lost), (200, 0.0));
}

#[test]
fn cleanup_after_empty_join_loses_moved_keys() {
    let moved = simulate_join(json!({}), false).0[2];
    let (keys, lost) = simulate_join(json!({ "joins": "empty" }), true);
    assert_eq!((keys[2], lost), (0, moved as f64));
}

#[test]
fn returning_replaced_node_resurrects_key_unless_banned() {
    let resurrected = |replaced_nodes: &str| {
        let scenario = Scenario::load("tests/data/stores/user_reports/replaced-node-returns.json").unwrap();
        let scenario = scenario.set("cluster.transfer.leftovers", "handed_over").unwrap();
        scenario
            .set("cluster.membership.replaced_nodes", replaced_nodes)
            .unwrap()
            .run()
            .unwrap()
            .metric("resurrected.items")
    };
    assert_eq!((resurrected("admitted"), resurrected("banned")), (Some(1.0), Some(0.0)));
}
