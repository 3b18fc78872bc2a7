//! Tests bounds that hold for every run. Each bound must also be reached, so that a cluster that does too little fails.

use std::collections::BTreeMap;

use dynamo_sim_core::cluster::{Interest, Observation, Observer};
use dynamo_sim_core::kernel::{NodeId, SimTime};
use dynamo_sim_core::measure::Scope;
use dynamo_sim_core::network::Leg;
use serde_json::{Value as Json, json};

use super::generator::{CaseRng, cases, push};
use super::{metric, run, run_with_observers};

#[test]
fn overloaded_node_serves_at_worker_capacity() {
    for mut rng in cases(16) {
        let (count, workers, service_ms) = (rng.in_range(4..=6), rng.in_range(1..=2), rng.in_range(80..=120));
        let (workers_per, queues) = rng.choose(&[("node", 1), ("partition", 2)]);
        let scenario = json!({
            "version": 2, "seed": rng.seed, "duration": "4s", "script": rng.faults(3),
            "cluster": {
                "nodes": rng.nodes(count), "ring": { "equal_partitions": { "per_node": 2, "assignment": "striped" } },
                "placement": { "by_capacity": false, "spread": rng.choose(&["nodes", "partitions"]) },
                "replication": { "r": 3, "quorum": "strict" }, "read_repair": "off", "anti_entropy": "off",
                "storage": { "read": format!("{service_ms}ms"), "workers": workers, "workers_per": workers_per,
                    "queue": rng.choose_json(json!([{}, { "limit": 20 }, { "expire_after": "500ms" }])) }
            },
            "clients": [{ "name": "app", "arrival": { "open": { "rate": "500/s" } }, "mix": { "get": 1 } }]
        });
        let run = run(&scenario, &[]);
        for node in (0..count).map(NodeId) {
            let capacity = scenario["cluster"]["nodes"][node.index()]["capacity"].as_f64().unwrap();
            let max_reads = f64::from(workers * queues) * capacity * 4_000.0 / f64::from(service_ms);
            let served = run.stats(&Scope { nodes: Some(vec![node]), ..Scope::default() }).reads as f64;
            // Faults affect only the first three nodes.
            let min_reads = if node.0 < 3 { 0.0 } else { 0.9 * max_reads };
            assert!(
                (min_reads..=max_reads).contains(&served),
                "node {node} served {served} of {max_reads}\n{scenario}"
            );
        }
    }
}

/// Builds a cluster of five to seven nodes and a spare, with 1,000 keys of 1 kB and almost no load.
fn idle_cluster(rng: &mut CaseRng) -> Json {
    let mut nodes = json!([{ "name": "n", "count": rng.in_range(5..=7) }]);
    push(&mut nodes, json!({ "name": "new", "member": false }));
    json!({
        "version": 1, "seed": rng.seed, "duration": "100s",
        "cluster": { "nodes": nodes, "anti_entropy": "off" },
        "clients": [{ "name": "app", "arrival": { "open": { "rate": "1/h" } }, "mix": { "get": 1 } }],
        "script": [{ "at": "1s", "join": { "node": "new", "via": "n3" } }]
    })
}

#[test]
fn joins_and_leaves_without_faults_cause_no_false_suspicion() {
    for mut rng in cases(4) {
        let mut scenario = idle_cluster(&mut rng);
        let detectors = json!(["phi", { "phi": { "heartbeats": "gossiped" } }, "ping", "gossiped"]);
        scenario["cluster"]["detector"] = detectors[rng.seed as usize % 4].clone();
        scenario["script"][0]["at"] = rng.duration_ms(30_000..=60_000).into();
        push(&mut scenario["script"], json!({ "at": rng.duration_ms(0..=60_000), "leave": { "node": "n4" } }));
        assert_eq!(metric(&run(&scenario, &[]), "detection.false_positive"), 0.0, "{scenario}");
    }
}

/// Records the time in seconds and the size of each message of `leg` that carries values, by sender or by receiver.
struct TrafficRecorder {
    leg: Leg,
    by_receiver: bool,
    batches: BTreeMap<Option<NodeId>, Vec<(f64, f64)>>,
}

impl Observer for TrafficRecorder {
    fn interest(&self) -> Interest {
        Interest { messages: true, ..Interest::default() }
    }

    fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        if let Observation::Sent { header, message, .. } = observation
            && header.leg == self.leg
            && message.bytes() > 1_000
        {
            let end = if self.by_receiver { header.to } else { header.from };
            self.batches.entry(end.as_node()).or_default().push((now.0 as f64 / 1e9, message.bytes() as f64));
        }
    }
}

impl TrafficRecorder {
    /// Runs the scenario and asserts that no node exceeds `rate` by more than `burst` batches in any interval, and that
    /// some node sustains half the rate.
    fn assert_throttled(mut self, scenario: &Json, rate: f64, burst: f64) {
        run_with_observers(scenario, &[], vec![&mut self]);
        let mut is_reached = false;
        for (node, batches) in &self.batches {
            let allowance = burst * batches.iter().map(|&(_, bytes)| bytes).fold(0.0, f64::max);
            for (first, (from, _)) in batches.iter().enumerate() {
                let mut sum = 0.0;
                for (to, bytes) in &batches[first..] {
                    sum += bytes;
                    assert!(
                        sum <= rate * (to - from) + allowance,
                        "{node:?}: {sum} B from {from} to {to} s\n{scenario}"
                    );
                    is_reached |= sum > allowance && sum - bytes > 0.5 * rate * (to - from);
                }
            }
        }
        assert!(is_reached, "the throttle is not what limits\n{scenario}");
    }
}

#[test]
fn all_streams_of_a_node_share_its_throttle() {
    for mut rng in cases(12) {
        let (mut scenario, rate) = (idle_cluster(&mut rng), rng.in_range(10_000..=40_000));

        scenario["cluster"]["transfer"] = json!({  "throttle": format!("{rate}B/s"), "batch": "5kB" });
        if rng.seed % 2 == 0 {
            scenario["script"] = json!([{ "at": "1s", "leave": { "node": "n4", "via": "n3" } }]);
        }
        rng.faults(3).into_iter().for_each(|fault| push(&mut scenario["script"], fault));
        // Allow a burst of four batches: a regular one, and a retransmission to each of the three receivers that faults
        // affect. A retransmission is sent immediately, and counts against the throttle only afterwards.
        TrafficRecorder { leg: Leg::Transfer, by_receiver: false, batches: BTreeMap::new() }.assert_throttled(
            &scenario,
            rate.into(),
            4.0,
        );
    }
}

#[test]
fn hints_respect_sender_or_receiver_throttle() {
    for mut rng in cases(6) {
        let (mut scenario, rate) = (idle_cluster(&mut rng), rng.in_range(30_000..=60_000));
        let (by_receiver, throttle) = (rng.seed % 2 == 0, json!(format!("{rate}B/s")));
        scenario["cluster"]["hints"] =
            json!({ "throttle": if by_receiver { json!({ "shared": throttle }) } else { throttle } });
        scenario["clients"] = json!([{ "name": "app", "stop": "4s", "arrival": { "open": { "rate": "500/s" } }, "keys": "new", "mix": { "put": 1 } }]);
        scenario["script"] = json!([{ "at": "0s", "for": "5s", "crash": { "nodes": ["n1", "n2"] } }]);
        // Up to five hint holders may start at the same time.
        let burst = if by_receiver { 5.0 } else { 2.0 };
        TrafficRecorder { leg: Leg::Hint, by_receiver, batches: BTreeMap::new() }.assert_throttled(
            &scenario,
            rate.into(),
            burst,
        );
    }
}

/// In a leave one node sends all the data, and in a join one node receives it all. Streams get at most 90 % of its
/// disk.
#[test]
#[ignore = "slow"]
fn streaming_is_bounded_by_sender_and_receiver_disks() {
    for mut rng in cases(4) {
        let (mut scenario, disk) = (idle_cluster(&mut rng), rng.in_range(20..=40));
        (scenario["sample"], scenario["duration"]) = (json!(1_000), json!("1000s"));
        let cluster = &mut scenario["cluster"];
        (cluster["data"], cluster["ring"]) = (json!("10GB"), json!({ "random_tokens": { "per_node": 32 } }));
        cluster["storage"] = json!({ "throughput": format!("{disk}MB/s") });
        if rng.seed % 2 == 0 {
            scenario["script"] = json!([{ "at": "1s", "leave": { "node": "n4" } }]);
        }
        let run = run(&scenario, &[]);
        let share = metric(&run, "movement.bytes") / metric(&run, "movement.time") / (f64::from(disk) * 1e3);
        assert!((0.8..0.92).contains(&share), "streams took {share} of the disk\n{scenario}");
    }
}

/// The `movement.ratio` metric cannot show this. It compares the data sent with the data that the new ring reassigns,
/// so it misses a ring that reassigns too much.
#[test]
fn join_moves_little_more_than_new_node_share() {
    for mut rng in cases(12) {
        let mut scenario = idle_cluster(&mut rng);
        // `excess` is the allowed ratio of moved keys to the keys that the new node ends up with. When the new node
        // takes a partition from its owner, another old node can enter the preference lists of the preceding partitions
        // and receive keys too. Adding a token never has that effect.
        let (ring, spread, excess) = match rng.seed % 3 {
            0 => (json!({ "random_tokens": { "per_node": 64 } }), "nodes", 1.0),
            1 => (json!("equal_partitions"), "nodes", 1.1),
            _ => (json!({ "equal_partitions": { "partitions": 64, "assignment": "claimed" } }), "partitions", 1.0),
        };
        (scenario["cluster"]["ring"], scenario["cluster"]["placement"]) = (ring, json!({ "spread": spread }));
        let run = run(&scenario, &[]);
        let (stored, moved) = (&run.end().stored_keys, metric(&run, "movement.keys"));
        let (held, fair) = (stored[stored.len() - 1] as f64, 3_000.0 / stored.len() as f64);
        assert_eq!(stored.iter().sum::<u64>(), 3_000, "each key has three copies\n{scenario}");
        assert!((held..=held * excess).contains(&moved), "{moved} keys moved for {held}\n{scenario}");
        assert!((held / fair - 1.0).abs() < 0.3, "it holds {held} keys, and its share is {fair}\n{scenario}");
    }
}
