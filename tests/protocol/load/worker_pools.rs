//! Tests separate worker pools for reads and writes.

use serde_json::{Value as Json, json};

use super::{fixture, run_metrics};
use crate::common::{assert_one_with_terms, summary_notices_of_kind};

/// Under this load, a real Cassandra 4.1.10 failed no writes and had a write P50 of 13.8 ms and a read P99 of 2,947 ms.
#[test]
fn saturated_reads_do_not_delay_cassandra_writes() {
    let names = ["put.success", "put.latency.p50", "put.latency.p99", "get.latency.p99", "storage.utilization"];
    let mut scenario = fixture("busy-reads");
    let [success, p50, p99, read_p99, utilization] = run_metrics(&scenario, names);
    scenario["clients"].as_array_mut().unwrap().remove(0);
    let [p99_without_reads] = run_metrics(&scenario, ["put.latency.p99"]);
    assert_eq!(success, 1.0);
    assert!(
        (p50 / 13.8 - 1.0).abs() < 0.1 && (p99 / p99_without_reads - 1.0).abs() < 0.1,
        "{p50}, {p99} against {p99_without_reads}"
    );
    assert!((read_p99 / 2_947.0 - 1.0).abs() < 0.25 && utilization > 0.92, "{read_p99}, {utilization}");
}

/// Builds a one-node scenario in which each stage receives a request every 10 ms. A read takes 40 ms.
fn single_node_scenario(storage: Json) -> Json {
    let group = |name: &str| json!({ "name": name, "arrival": { "open": { "rate": "100/s", "spacing": "even" } }, "mix": { name: 1 } });
    let mut scenario = json!({
        "version": 2, "warmup": "1s", "duration": "5s",
        "cluster": {
            "nodes": 1, "versioning": "last_write_wins", "replication": { "n": 1, "r": 1, "w": 1 }, "storage": storage,
            "coordination": { "peer_timeout": "never" }
        },
        "network": { "client": "0s" }, "clients": [group("get"), group("put")]
    });
    scenario["cluster"]["storage"]["workers_per"] = "stage".into();
    scenario["cluster"]["storage"]["read"] = "40ms".into();
    scenario
}

#[test]
fn full_read_queue_does_not_refuse_writes() {
    let scenario = single_node_scenario(json!({ "write": "5ms", "queue": { "limit": 2 } }));
    let [gets, puts, slowest] = run_metrics(&scenario, ["get.success", "put.success", "put.latency.max"]);
    assert!((gets - 0.25).abs() < 0.01 && puts == 1.0 && (slowest - 5.0).abs() < 0.01, "{gets}, {puts}, {slowest}");
}

#[test]
fn utilization_reports_busier_stage() {
    // Reads keep 4 of 10 workers busy, and writes 3.
    for (write_workers, expected) in [(json!(null), 0.4), (json!(4), 0.75), (json!("unlimited"), 0.4)] {
        let scenario = single_node_scenario(json!({ "write": "30ms", "workers": 10, "write_workers": write_workers }));
        let [utilization] = run_metrics(&scenario, ["storage.utilization"]);
        assert!((utilization - expected).abs() < 1e-6, "{write_workers}: {utilization}");
    }
}

#[test]
fn overload_notice_names_saturated_worker_pool() {
    let scenario = single_node_scenario(json!({ "write": "30ms", "workers": 10, "write_workers": 2 }));
    let notices = summary_notices_of_kind(&super::run_passing(&scenario), "offered_load");
    assert_one_with_terms(notices, &["150%", "write worker", "`cluster.storage.write_workers`", "2"]);
}

#[test]
fn hints_use_write_pool_and_do_not_delay_reads() {
    let scenario = json!({
        "version": 2, "store": "cassandra-4.1", "duration": "60s", "settle": "0s",
        "cluster": {
            "nodes": 3, "storage": { "read": "1ms", "write": "20ms", "workers": 1 }, "membership": { "admits_clients_after": "0s" }
        },
        "network": { "within_region": "0s", "client": "0s" },
        "clients": [
            { "name": "w", "arrival": { "open": { "rate": "10/s", "spacing": "even" } }, "mix": { "put": 1 }, "w": "all" },
            { "name": "r", "arrival": { "open": { "rate": "50/s", "spacing": "even" } }, "mix": { "get": 1 }, "key_prefix": "r" }
        ],
        "script": [{ "at": "1s", "for": "10s", "crash": { "nodes": "n3" } }]
    });
    let [hints, get, put] = run_metrics(&scenario, ["hints.delivered", "get.latency.max", "put.latency_ok.max"]);
    assert!(hints >= 90.0 && get < 1.1 && put > 25.0, "{hints}, {get}, {put}");
}

#[test]
fn expired_request_frees_its_queue_slot() {
    // The first read is served until 40 ms. The second expires at 11 ms, so the third fits in the queue and waits 5 ms.
    let mut scenario = single_node_scenario(json!({ "queue": { "limit": 1, "expire_after": "10ms" } }));
    let get = |at: u32| json!({ "at": format!("{at}ms"), "client": format!("c{at}"), "get": { "key": "K" } });
    (scenario["clients"], scenario["warmup"], scenario["script"]) =
        (json!([]), json!("0s"), json!([0, 1, 35].map(get)));
    assert_eq!(run_metrics(&scenario, ["queue.refused", "queue.expired"]), [0.0, 1.0]);
}
