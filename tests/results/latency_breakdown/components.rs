//! Tests each component of the latency breakdown against a calculated value.

use dynamo_sim::{LatencyComponent, Scenario};

use super::checked_paths;
use crate::common::config;

/// The key `k` is on n1, n2 and n3, in this order.
const CLUSTER: &str = r#"{ "version": 2,
  "cluster": { "nodes": 4, "ring": { "owners": ["n1", "n2", "n3", "n4"] }, "anti_entropy": "off",
    "storage": { "read": "3ms", "write": "5ms", "workers": 1 } },
  "network": { "client": "1ms", "within_region": "2ms" },
  "keys": { "k": { "first": "n1" } }, "script": [STEPS] }"#;

const GET: &str = r#"{ "at": "10ms", "client": "a", "get": { "key": "k", "via": "n1" } }"#;
const OTHER_GET: &str = r#"{ "at": "10ms", "client": "b", "get": { "key": "k", "via": "n1" } }"#;
const PUT: &str = r#"{ "at": "10ms", "client": "a", "put": { "key": "k", "value": "v", "via": "n1" } }"#;
const CRASH_N2: &str = r#"{ "at": "1ms", "crash": "n2" }"#;
const R1: (&str, &str) = ("cluster.replication.r", "1");
const R3: (&str, &str) = ("cluster.replication.r", "3");

/// Returns the critical path of the last successful operation: the component, node and milliseconds of each wait.
fn last_path(steps: &[&str], set: &[(&str, &str)]) -> Vec<String> {
    let config = config(&CLUSTER.replace("STEPS", &steps.join(",")), set, 1);
    let mut waits = Vec::new();
    for segment in checked_paths(&config).pop().expect("an operation succeeds") {
        let node = segment.node.map_or("-", |node| &config.node_names[node.index()]);
        waits.push(format!("{} {node} {}", segment.component.name(), segment.duration().as_ms()));
    }
    waits
}

/// Asserts that the critical path is `expected`, with 1 ms of client network time to and from n1 at either end.
#[track_caller]
fn assert_cluster_path(steps: &[&str], set: &[(&str, &str)], expected: &[&str]) {
    let hop = ["client network n1 1"];
    assert_eq!(last_path(steps, set), [&hop, expected, &hop].concat());
}

/// Returns the path of the last operation of a client group that starts one per millisecond, with R = W = 1.
fn last_group_path(steps: &[&str], fields: &str, set: &[(&str, &str)]) -> Vec<String> {
    let clients = format!(
        r#"[{{ "name": "web", "arrival": {{ "open": {{ "rate": "1000/s", "spacing": "even" }} }}, "start": "10ms",
          "keys": {{ "only": ["k"] }}, "r": 1, "w": 1, "routing": {{ "load_balancer": {{ "among": "n1" }} }}, {fields} }}]"#
    );
    last_path(steps, &[&[("duration", "1s"), ("clients", clients.as_str())], set].concat())
}

#[test]
fn path_follows_the_response_that_completes_the_quorum() {
    let slow = r#"{ "at": "1ms", "slow": { "nodes": "n2", "storage": 10 } }"#;
    assert_cluster_path(&[slow, GET], &[R1], &["disk service n1 3"]);
    assert_cluster_path(&[slow, GET], &[], &["local network n3 2", "disk service n3 3", "local network n3 2"]);
    assert_cluster_path(&[slow, GET], &[R3], &["local network n2 2", "disk service n2 30", "local network n2 2"]);

    let delete = GET.replace("get", "delete");
    assert_cluster_path(&[slow, &delete], &[], &["local network n3 2", "disk service n3 5", "local network n3 2"]);
}

#[test]
fn forwarding_across_regions_is_cross_region_network() {
    let set = [
        ("cluster.regions", r#"["a", "b", "c", "d"]"#),
        ("network.between_regions", "20ms"),
        ("cluster.coordination.write_coordinator", "first"),
        ("cluster.replication.w", "1"),
    ];
    let path = last_path(&[&PUT.replace("n1", "n4")], &set);
    assert_eq!(path[1..path.len() - 1], ["cross-region network n1 20", "disk service n1 5"]);
}

#[test]
fn second_request_waits_in_the_limiting_queue() {
    let both = [GET, OTHER_GET];
    assert_cluster_path(&both, &[R1], &["disk queue n1 3", "disk service n1 3"]);
    let one_at_a_time = ("cluster.coordination.admission.limit", "1");
    assert_cluster_path(&both, &[R1, one_at_a_time], &["admission queue n1 3", "disk service n1 3"]);
    // The first get uses the CPU twice: to coordinate, and to read locally.
    assert_cluster_path(&both, &[R1, ("cluster.cpu", "4ms")], &["CPU n1 8", "disk service n1 3"]);
}

#[test]
fn waiting_for_disk_throughput_is_queueing() {
    let set = [("cluster.storage.workers", "8"), ("cluster.storage.throughput", "1MB/s")];
    let puts = r#""operations": 2, "mix": { "put": 1 }, "value_size": "10kB""#;
    assert_eq!(last_group_path(&[], puts, &set)[1..3], ["disk queue n1 9", "disk service n1 15"]);

    // The second put arrives at 12 ms. From 15 ms on, all remaining work takes twice as long.
    let slow = r#"{ "at": "15ms", "slow": { "nodes": ["n1", "n2", "n3"], "storage": 2 } }"#;
    assert_eq!(last_group_path(&[slow], puts, &set)[1..3], ["disk queue n1 15", "disk service n1 30"]);
}

#[test]
fn timeout_and_hedge_delay_are_attributed_to_unresponsive_peer() {
    let stand_in = ["peer timeout n2 100", "local network n4 2", "disk service n4 3", "local network n4 2"];
    assert_cluster_path(&[CRASH_N2, GET], &[R3], &stand_in);

    let hedging = ("cluster.reads", r#"{ "ask": "needed", "hedge": "15ms" }"#);
    let spare = ["hedge delay n2 15", "local network n3 2", "disk service n3 3", "local network n3 2"];
    assert_cluster_path(&[CRASH_N2, GET], &[hedging], &spare);
}

#[test]
fn pause_counts_only_while_it_delays_the_request() {
    let pause = |at, length| format!(r#"{{ "at": "{at}ms", "for": "{length}ms", "pause": "n1" }}"#);
    // The gets arrive at 11 ms.
    assert_cluster_path(&[&pause(5, 20), GET], &[R1], &["coordinator pause n1 14", "disk service n1 3"]);
    assert_cluster_path(&[GET, &pause(12, 1)], &[R1], &["disk service n1 3"]);
    assert_cluster_path(&[GET, &pause(12, 20)], &[R1], &["disk service n1 3", "coordinator pause n1 18"]);
    let queued = ["disk queue n1 1", "coordinator pause n1 20", "disk service n1 3"];
    assert_cluster_path(&[GET, OTHER_GET, &pause(12, 20)], &[R1, ("cluster.reads.ask", "needed")], &queued);
}

#[test]
fn pause_of_a_replica_is_not_that_of_the_coordinator() {
    let pause = r#"{ "at": "5ms", "for": "20ms", "pause": "n2" }"#;
    let path = ["local network n2 2", "pause n2 12", "disk service n2 3", "local network n2 2"];
    assert_cluster_path(&[pause, GET], &[R3], &path);
}

/// n2 misses the put, so its digest differs. The get then reads n2 again, and repairs it before responding.
#[test]
fn second_round_and_blocking_repair_are_one_component() {
    let text = r#"{ "version": 2, "store": "cassandra-4.1",
      "cluster": { "nodes": 2, "hints": "off", "replication": { "n": 2, "r": "all", "w": "one" }, "storage": null },
      "network": { "client": "1ms", "within_region": "2ms" },
      "script": [{ "at": "1ms", "for": "20ms", "link": { "between": ["n1", "n2"], "loss": 1 } },
        { "at": "10ms", "client": "a", "put": { "key": "k", "value": "v", "via": "n1" } },
        { "at": "1s", "client": "a", "get": { "key": "k", "via": "n1" } }] }"#;
    let path = checked_paths(&config(text, &[("network.connections", "off")], 1)).pop().unwrap();
    let total = |component| -> f64 {
        path.iter().filter(|wait| wait.component == component).map(|wait| wait.duration().as_ms()).sum()
    };
    assert_eq!([LatencyComponent::LocalNetwork, LatencyComponent::SecondRound].map(total), [4.0, 8.0]);
}

#[test]
fn partition_holds_a_message_until_its_retransmission() {
    let cut = r#"{ "at": "1ms", "for": "50ms", "cut": { "between": ["n1", "n2"] } }"#;
    let set = [R3, ("network.connections", "on"), ("cluster.coordination.peer_timeout", "never")];
    let path = ["local network n2 2", "retransmission n2 200", "disk service n2 3", "local network n2 2"];
    assert_cluster_path(&[cut, GET], &set, &path);
}

#[test]
fn retry_covers_the_failed_attempt_and_the_backoff() {
    let lossy = r#"{ "at": "1ms", "for": "20ms", "link": { "between": ["client:web", "n1"], "loss": 1 } }"#;
    let get = r#""operations": 1, "mix": { "get": 1 }, "timeout": "30ms",
      "retries": { "backoff": { "base": "7ms", "jitter": "none" } }"#;
    let path = ["client retry n1 37", "client network n1 1", "disk service n1 3", "client network n1 1"];
    assert_eq!(last_group_path(&[lossy], get, &[]), path);
}

#[test]
fn update_path_includes_client_wait_get_and_put() {
    // The first update takes 12 ms. The second is due 1 ms after the first began, so it waits 11 ms at the client.
    let updates = r#""operations": 2, "mix": { "update": 1 }, "one_at_a_time": true"#;
    let hop = "client network n1 1";
    let path = ["client wait - 11", hop, "disk service n1 3", hop, hop, "disk service n1 5", hop];
    assert_eq!(last_group_path(&[], updates, &[]), path);
}

#[test]
fn disk_queue_matches_the_mm1_formula() {
    let text = r#"{ "version": 2, "duration": "200s",
      "cluster": { "nodes": 1, "replication": { "n": 1, "r": 1, "w": 1 },
        "storage": { "read": { "exponential": { "mean": "1ms" } }, "workers": 1 } },
      "clients": [ { "rate": "600/s", "mix": { "get": 1 } } ] }"#;
    let run = Scenario::from_text(text).unwrap().show("tail").unwrap().run().unwrap();
    let all = &run.tail().unwrap()[0].bands[0];
    // The mean wait in an M/M/1 queue is ρ / (μ − λ) = 0.6 / (1,000/s − 600/s) = 1.5 ms.
    assert!((all.component_ms(LatencyComponent::DiskQueue) / 1.5 - 1.0).abs() < 0.05, "{all:?}");
    assert!((all.component_ms(LatencyComponent::DiskService) - 1.0).abs() < 0.02, "{all:?}");
}
