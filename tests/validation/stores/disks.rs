//! Tests how the store presets handle disk failures and reads of absent keys.

use super::*;
use crate::common::{read_json, run_text};

fn bad_disk(on: &str) -> Json {
    json!({ "at": "500ms", "disk_error": { "nodes": "C", "on": on } })
}

#[test]
fn cassandra_takes_a_node_with_a_failed_disk_out_of_service() {
    let file =
        with(read_json("tests/data/stores/bad-disk.json"), "clients", json!([{ "name": "app", "rate": "20/s" }]));
    let stopped = run_text(&file.to_string(), &[]);
    assert!(stopped.must_pass().must_say("n3 shut down at 5.").details().contains("caused 1 disk error"));
    // A corrupt SSTable leaves the node serving, and it is one of the two replicas that most reads query.
    let serving = run_text(&file.to_string(), &["cluster.storage.stops_on_error=false"]);
    assert!(serving.metric("get.success") < 0.7);
}

#[test]
fn a_node_stops_at_its_first_failed_access_and_not_before() {
    let later = |step: Json, at: &str| with(step, "at", at);
    let steps = [bad_disk("write"), get("X", "all")];
    assert_eq!(story(one_region(), &steps).last().0, "ok");
    let steps = [bad_disk("write"), put("X", 2), later(get("X", "all"), "2s")];
    assert_eq!(story(one_region(), &steps).last(), ("too_few_replicas", 0));
}

#[test]
fn a_stopped_node_starts_again_with_its_data_when_its_disk_is_mended() {
    let read = with(with(get("C", 1), "at", "30s"), "expect", json!({ "values": ["new"] }));
    let steps = [with(put("X", 3), "at", "0s"), with(bad_disk("read"), "for", "2s"), get("X", "all"), read];
    assert_eq!(story(one_region(), &steps).last(), ("ok", 0));
}

#[test]
fn a_node_that_is_restarted_with_its_bad_disk_stops_again() {
    let all = |at| with(get("X", "all"), "at", at);
    let steps = [bad_disk("read"), all("1s"), json!({ "at": "2s", "restart": { "nodes": "C" } }), all("20s")];
    assert_eq!(story(one_region(), &steps).last().0, "refused");
    assert_eq!(story(one_region(), &[&steps[..], &[all("21s")]].concat()).last().0, "too_few_replicas");
}

#[test]
fn riak_reads_an_absent_key_without_its_disk() {
    let riak = json!({ "version": 2, "store": "riak-3", "settle": "1s", "keys": { "K": { "value": "old" } },
        "cluster": { "nodes": 5, "storage": { "read": "5ms" } }, "network": { "within_region": "1ms", "client": "0s" } });
    let get_key = |key: &str| with(get("n1", "all"), "get.key", key);
    assert_eq!(story(riak.clone(), &[get_key("K")]).last(), ("ok", 7));
    assert_eq!(story(riak.clone(), &[get_key("absent")]).last(), ("ok", 2));
    assert_eq!(story(with(riak, "cluster.storage.keys_in_memory", false), &[get_key("absent")]).last(), ("ok", 7));
}
