//! Tests known values on the smallest cluster, on a large one, and with roles mirrored. A single medium-sized example
//! may give the right value for the wrong reason.

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::protocol::Outcome;
use serde_json::{Value as Json, json};

use super::generator::push;
use super::run;

/// Builds a scenario in which nodes `n0` … own one range each, in order, holding keys `of0` …. Each message takes 1 ms.
fn ring_scenario(size: usize, n: usize) -> Json {
    let nodes: Vec<String> = (0..size).map(|node| format!("n{node}")).collect();
    let keys: Json =
        (0..size).map(|index| (format!("of{index}"), json!({ "first": nodes[index], "value": "v" }))).collect();
    json!({
        "version": 2, "seed": 1, "keys": keys, "script": [], "network": { "within_region": "1ms", "client": "1ms" },
        "cluster": { "nodes": nodes, "ring": { "owners": nodes }, "anti_entropy": "off",
            "replication": { "n": n, "r": n, "w": n, "quorum": "strict" },
            "coordination": { "write_coordinator": "contacted", "peer_timeout": "never" } }
    })
}

/// Adds a read and a write of the key in node `key`'s range, sent via node `via`.
fn add_read_and_write(scenario: &mut Json, at: &str, key: usize, via: usize) {
    let (key, via) = (format!("of{key}"), format!("n{via}"));
    push(&mut scenario["script"], json!({ "at": at, "client": "ann", "get": { "key": key, "via": via } }));
    push(
        &mut scenario["script"],
        json!({ "at": at, "client": "bob", "put": { "key": key, "via": via, "value": "w" } }),
    );
}

#[test]
fn unreachable_node_fails_exactly_the_keys_it_replicates() {
    for (size, n) in [(2, 1), (2, 2), (70, 3), (18, 17)] {
        for (unreachable, via) in [(0, size - 1), (size - 1, 0)] {
            for [from, to] in [[unreachable, via], [via, unreachable]].map(|ends| ends.map(|node| format!("n{node}"))) {
                let mut scenario = ring_scenario(size, n);
                (0..size).for_each(|key| add_read_and_write(&mut scenario, "1ms", key, via));
                push(&mut scenario["script"], json!({ "at": "0s", "cut": { "from": from, "to": to } }));
                let run = run(&scenario, &[]);
                let mut operations: Vec<_> = run.end().steps.iter().filter(|step| step.outcome.is_some()).collect();
                operations.sort_by_key(|step| step.step);
                let failed: Vec<bool> = operations.iter().map(|step| step.outcome != Some(Outcome::Ok)).collect();
                let expected: Vec<bool> =
                    (0..size).flat_map(|key| [(unreachable + size - key) % size < n; 2]).collect();
                assert_eq!(failed, expected, "{size} nodes, {n} copies, cut from {from} to {to}");
            }
        }
    }
}

/// A stream that uses a fraction s of a disk stretches a 9 ms access to 9 ms / (1 − s). Streams get at most 90 %.
#[test]
fn stream_slows_source_and_receiver_disks() {
    for (throttle, access_ms) in [("10MB/s", 10), ("50MB/s", 18), ("1GB/s", 90)] {
        for (source, receiver) in [(0, 1), (1, 0)] {
            let mut scenario = ring_scenario(2, 1);
            (scenario["sample"], scenario["duration"]) = (json!(1), json!("20s"));
            scenario["clients"] =
                json!([{ "name": "idle", "arrival": { "open": { "rate": "1/h" } }, "mix": { "get": 1 } }]);
            let cluster = &mut scenario["cluster"];
            (cluster["data"], cluster["transfer"]) = (json!("10GB"), json!({ "throttle": throttle }));
            cluster["storage"] =
                json!({ "read": "9ms", "write": "9ms", "workers": "unlimited", "throughput": "100MB/s" });
            [source, receiver].into_iter().for_each(|node| add_read_and_write(&mut scenario, "15s", node, node));
            push(&mut scenario["script"], json!({ "at": "1s", "leave": { "node": format!("n{source}") } }));
            let latencies: Vec<Span> = run(&scenario, &[]).end().steps.iter().filter_map(|step| step.latency).collect();
            let is_right = |latency: &Span| latency.0.abs_diff(Span::from_ms(access_ms + 2).0) < 1_000;
            assert!(latencies.len() == 4 && latencies.iter().all(is_right), "{latencies:?}\n{scenario}");
        }
    }
}
