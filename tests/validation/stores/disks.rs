//! Tests how the store presets handle disk failures and reads of absent keys.

use super::*;
use crate::common::{read_json, run_text};

fn disk_error(on: &str) -> Json {
    json!({ "at": "500ms", "disk_error": { "nodes": "C", "on": on } })
}

#[test]
fn cassandra_stops_node_with_failed_disk() {
    let file =
        with(read_json("tests/data/stores/bad-disk.json"), "clients", json!([{ "name": "app", "rate": "20/s" }]));
    let stopped = run_text(&file.to_string(), &[]);
    assert!(stopped.assert_success().assert_prints("n3 shut down at 5.").details().contains("caused 1 disk error"));
    // A corrupt SSTable leaves the node serving, and it is one of the two replicas that most reads query.
    let serving = run_text(&file.to_string(), &["cluster.storage.stops_on_error=false"]);
    assert!(serving.metric("get.success") < 0.7);
}

#[test]
fn node_stops_only_at_first_failed_disk_access() {
    let later = |step: Json, at: &str| with(step, "at", at);
    let steps = [disk_error("write"), get("X", "all")];
    assert_eq!(simulate(one_region(), &steps).last_outcome().0, "ok");
    let steps = [disk_error("write"), put("X", 2), later(get("X", "all"), "2s")];
    assert_eq!(simulate(one_region(), &steps).last_outcome(), ("too_few_replicas", 0));
}

#[test]
fn stopped_node_restarts_with_data_after_disk_recovers() {
    let read = with(with(get("C", 1), "at", "30s"), "expect", json!({ "values": ["new"] }));
    let steps = [with(put("X", 3), "at", "0s"), with(disk_error("read"), "for", "2s"), get("X", "all"), read];
    assert_eq!(simulate(one_region(), &steps).last_outcome(), ("ok", 0));
}

#[test]
fn node_restarted_with_failed_disk_stops_again() {
    let all = |at| with(get("X", "all"), "at", at);
    let steps = [disk_error("read"), all("1s"), json!({ "at": "2s", "restart": { "nodes": "C" } }), all("20s")];
    assert_eq!(simulate(one_region(), &steps).last_outcome().0, "refused");
    assert_eq!(simulate(one_region(), &[&steps[..], &[all("21s")]].concat()).last_outcome().0, "too_few_replicas");
}

#[test]
fn riak_reads_absent_key_without_disk_access() {
    let riak = json!({ "version": 2, "store": "riak-3", "settle": "1s", "keys": { "K": { "value": "old" } },
        "cluster": { "nodes": 5, "storage": { "read": "5ms" } }, "network": { "within_region": "1ms", "client": "0s" } });
    let get_key = |key: &str| with(get("n1", "all"), "get.key", key);
    assert_eq!(simulate(riak.clone(), &[get_key("K")]).last_outcome(), ("ok", 7));
    assert_eq!(simulate(riak.clone(), &[get_key("absent")]).last_outcome(), ("ok", 2));
    assert_eq!(
        simulate(with(riak, "cluster.storage.keys_in_memory", false), &[get_key("absent")]).last_outcome(),
        ("ok", 7)
    );
}
