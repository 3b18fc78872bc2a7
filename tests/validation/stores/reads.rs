//! Tests reads that query only as many replicas as they need: digests, the second round and speculative retry.

use dynamo_sim_core::node::ReadPart;

use super::*;

/// Returns the replicas that were asked for the given part (data or digest).
fn queried_replicas(execution: &Execution, wanted: ReadPart) -> Vec<&str> {
    let is_for = |sent: &&SentMessage| matches!(sent.message, Message::Read { part, .. } if part == wanted);
    execution.sent.iter().filter(is_for).map(|sent| &sent.to[..]).collect()
}

/// Runs `read` after a write that reaches only `replica` and leaves no hints.
fn read_after_partial_write(replica: &str, read: Json, scenario: Json) -> Execution {
    let write = with(with(put("X", "one"), "put.reaches", [replica]), "at", "0s");
    simulate(with(scenario, "cluster.hints", "off"), &[write, read])
}

#[test]
fn quorum_read_requests_one_value_and_one_digest() {
    let execution = simulate(one_region(), &[get("X", "quorum")]);
    assert_eq!(
        (
            execution.last_outcome(),
            queried_replicas(&execution, ReadPart::Data),
            queried_replicas(&execution, ReadPart::Digest)
        ),
        (("ok", 2), vec!["A"], vec!["B"])
    );
    let digest = execution.internode_messages().find(|sent| sent.from == "B").unwrap();
    assert_eq!(digest.message.bytes(), 48 + 16);
}

#[test]
fn digest_mismatch_and_blocking_repair_each_add_a_round() {
    let messages =
        |execution: &Execution| execution.internode_messages().filter(|sent| sent.at.0 >= 1_000_000_000).count();
    let blocking = read_after_partial_write("A", get("X", "quorum"), one_region());
    assert_eq!(
        (blocking.last_outcome(), messages(&blocking), blocking.last_read_values()),
        (("ok", 6), 10, &["new".to_string()][..])
    );
    assert_eq!(blocking.receivers(Leg::ReadRepair), ["B", "X"]);
    let none = read_after_partial_write("A", get("X", "quorum"), with(one_region(), "cluster.read_repair", "off"));
    assert_eq!(
        (none.last_outcome(), messages(&none), none.last_read_values()),
        (("ok", 4), 8, &["new".to_string()][..])
    );
}

#[test]
fn read_returns_newer_version_from_digest_replica() {
    assert_eq!(read_after_partial_write("B", get("X", "quorum"), one_region()).last_read_values(), ["new"]);
}

#[test]
fn second_read_round_samples_new_network_delays() {
    let jitter = with(one_region(), "network.within_region", json!({ "exponential": { "mean": "1ms" } }));
    let execution = read_after_partial_write("A", get("X", "quorum"), jitter);
    let times = |leg| execution.sent.iter().filter(move |sent| sent.leg == leg && (sent.from == "A" || sent.to == "A"));
    let delays: Vec<u64> =
        times(Leg::ReadRequest).zip(times(Leg::ReadResponse)).map(|(to, from)| from.at.0 - to.at.0).collect();
    assert!(delays.len() == 2 && delays[0] != delays[1], "{delays:?}");
}

#[test]
fn repeated_reads_at_one_stay_stale_and_repair_nothing() {
    let again =
        |second: u32| with(with(get("X", "one"), "at", format!("{second}s")), "expect", json!({ "values": ["old"] }));
    let write = with(with(put("X", "one"), "put.reaches", ["B", "C"]), "at", "0s");
    let in_order = with(with(one_region(), "cluster.hints", "off"), "cluster.reads.order", "nearest");
    let execution = simulate(in_order, &[write, again(1), again(2), again(3)]);
    assert_eq!((execution.receivers(Leg::ReadRequest), execution.receivers(Leg::ReadRepair)), (vec!["A"; 3], vec![]));
}

#[test]
fn speculative_retry_bounds_wait_for_unresponsive_replica() {
    for (hedge, outcome) in [("10ms", ("ok", 12)), ("never", ("timeout", 5_000)), ("99p", ("ok", 2_502))] {
        for dead in ["A", "B"] {
            let execution = simulate(
                with(one_region(), "cluster.reads.hedge", hedge),
                &[unannounced_crash(dead), get("X", "quorum")],
            );
            assert_eq!(execution.last_outcome(), outcome, "{hedge} without {dead}");
            // The retry requests the value only if it has not arrived yet.
            assert_eq!(queried_replicas(&execution, ReadPart::Data).contains(&"C"), hedge != "never" && dead == "A");
        }
    }
}

#[test]
fn each_quorum_never_retries_speculatively() {
    let execution = simulate(
        with(two_regions(), "cluster.reads.hedge", "10ms"),
        &[unannounced_crash("W1"), get("E1", "each_quorum")],
    );
    assert_eq!(execution.last_outcome(), ("timeout", 5_000));
}

#[test]
fn speculative_retry_always_queries_extra_replica_upfront() {
    let parts = |level| {
        let execution = simulate(with(one_region(), "cluster.reads.hedge", "always"), &[get("X", level)]);
        [ReadPart::Data, ReadPart::Digest].map(|part| queried_replicas(&execution, part).len())
    };
    assert_eq!((parts("one"), parts("quorum")), ([2, 0], [1, 2]));
}

#[test]
fn queried_replica_count_is_larger_of_ask_and_consistency_level() {
    let count = |ask: u8, level| {
        simulate(with(one_region(), "cluster.reads.ask", ask), &[get("X", level)]).receivers(Leg::ReadRequest).len()
    };
    assert_eq!([count(2, "one"), count(1, "quorum"), count(9, "one")], [2, 2, 3]);
}

#[test]
fn replica_order_follows_configuration() {
    let firsts = |order: &str| {
        let execution = simulate(
            with(two_regions(), "cluster.reads", json!({ "order": order, "hedge": "never" })),
            &vec![get("W3", "one"); 60],
        );
        execution.names.iter().filter(|node| execution.stats(node).reads > 0).cloned().collect::<Vec<_>>().join(" ")
    };
    assert_eq!(["list", "nearest", "random"].map(firsts), ["E1", "W3", "E1 E2 E3 W1 W2 W3"]);
}

#[test]
fn dynamic_snitch_avoids_slow_replica() {
    let slow = json!({ "at": "0s", "slow": { "nodes": "A", "network": 10 } });
    let reads = (0..20).map(|number| with(get("X", "one"), "at", format!("{}ms", 1_000 + 200 * number)));
    let execution = simulate(one_region(), &[slow].into_iter().chain(reads).collect::<Vec<_>>());
    assert_eq!((execution.stats("A").reads, execution.last_outcome()), (1, ("ok", 2)));
}

#[test]
fn crashed_replica_refuses_and_paused_replica_times_out() {
    let scenario =
        with(with(one_region(), "cluster.coordination.crashed_peers", "refuse"), "cluster.reads.hedge", "never");
    let scenario = with(scenario, "cluster.reads.on_error", "another");
    let later = with(get("X", "quorum"), "at", "2s");
    assert_eq!(simulate(scenario.clone(), &[unannounced_crash("A"), get("X", "quorum")]).last_outcome(), ("ok", 4));
    assert_eq!(
        simulate(scenario.clone(), &[unannounced_crash("A"), get("X", "quorum"), later]).last_outcome(),
        ("ok", 2)
    );
    let pause = json!({ "at": "0s", "pause": { "nodes": "A" } });
    assert_eq!(simulate(scenario, &[pause, get("X", "quorum")]).last_outcome(), ("timeout", 5_000));
}

#[test]
fn peer_timeout_falls_back_to_next_replica_with_fresh_timeout() {
    let scenario =
        with(with(one_region(), "cluster.coordination.peer_timeout", "100ms"), "cluster.reads.hedge", "never");
    assert_eq!(simulate(scenario.clone(), &[unannounced_crash("A"), get("X", "one")]).last_outcome(), ("ok", 102));
    let hedged = with(scenario, "cluster.reads.hedge", "90ms");
    assert_eq!(
        simulate(hedged, &[unannounced_crash("A"), unannounced_crash("B"), get("X", "one")]).last_outcome(),
        ("ok", 192)
    );
}

/// Replica A responds in 20 ms. B needs only 2 ms, but is asked as a speculative retry after 15 ms, so the snitch
/// records 17 ms for it. A stays first, because it is less than twice as slow. With `from_start` off, B is recorded at
/// 2 ms and replaces A.
#[test]
fn snitch_keeps_slow_replica_when_other_only_serves_retries() {
    let slow = json!({ "at": "0s", "slow": { "nodes": "A", "network": 10 } });
    let steps = [announced_crash(&["C"]), slow, get("X", "one"), with(get("X", "one"), "at", "2s")];
    let scenario = with(one_region(), "cluster.reads.hedge", "15ms");
    assert_eq!(simulate(scenario.clone(), &steps).last_outcome(), ("ok", 17));
    assert_eq!(
        simulate(with(scenario, "cluster.reads.order.latency.from_start", false), &steps).last_outcome(),
        ("ok", 2)
    );
}

/// B has handed key K over to D, but the coordinator X does not know, so B refuses its read. That must not worsen B's
/// latency score: the later read of key L, whose first replica is B, must still go to B.
#[test]
fn refusal_by_former_owner_is_not_scored_as_timeout() {
    let scenario = json!({ "version": 2,
        "cluster": { "nodes": ["A", "B", "C", "X", { "name": "D", "member": false }],
            "ring": { "tokens": { "D": ["50deg"], "A": ["100deg"], "B": ["200deg"], "C": ["300deg"], "X": ["350deg"] } },
            "replication": { "n": 2 }, "reads": { "ask": "needed", "order": "latency" }, "read_repair": "off",
            "membership": { "gossip_every": "never" }, "transfer": { "joins": "empty" } },
        "keys": { "K": { "at": "10deg", "value": "k" }, "L": { "at": "150deg", "value": "l" } } });
    let join = json!({ "at": "0s", "join": { "node": "D", "via": "B" } });
    let later = with(with(get("X", 1), "get.key", "L"), "at", "10s");
    assert_eq!(simulate(scenario, &[join, get("X", 2), later]).receivers(Leg::ReadRequest), ["A", "B", "D", "B"]);
}

/// A real coordinator sent 1,511 of 1,538 local reads to one peer (`tests/data/cassandra/measured/early-pause.jsonl`).
#[test]
fn multi_region_snitch_prefers_slightly_faster_local_replica() {
    let mut scenario = with(two_regions(), "cluster.storage", json!({ "read": "10ms" }));
    scenario["duration"] = "3s".into();
    scenario["clients"] = json!([{
        "name": "app", "arrival": { "open": { "rate": "100/s" } }, "mix": { "get": 1 }, "r": "local_quorum",
        "routing": { "load_balancer": { "among": ["E1"] } }
    }]);
    let execution = simulate(scenario, &[json!({ "at": "0s", "slow": { "nodes": "E2", "storage": 1.2 } })]);
    let later = execution.sent.iter().filter(|sent| sent.leg == Leg::ReadRequest && sent.at.0 > 1_000_000_000);
    let receivers: Vec<_> = later.map(|sent| &sent.to[..]).collect();
    assert!(receivers.len() > 150 && receivers.iter().filter(|node| **node == "E2").count() < 10, "{receivers:?}");
}

/// ScyllaDB rounds its decayed counts down. At 20 reads a second, each node's histogram then forgets the tail within a
/// second, and far more than 1 % of the reads exceed its P99.
#[test]
fn scylladb_hedges_more_reads_at_low_rate() {
    let hedged = |rate: &str, duration: &str| {
        let scenario = json!({ "version": 2, "store": "scylladb-6", "duration": duration, "warmup": "20s",
            "cluster": { "nodes": 3, "storage": { "read": { "lognormal": { "median": "20ms", "p99": "200ms" } } } },
            "clients": [{ "rate": rate, "mix": { "get": 1 } }] });
        crate::common::run_text(&scenario.to_string(), &[]).metric("reads.hedged")
    };
    let (low, high) = (hedged("60/s", "220s"), hedged("1500/s", "30s"));
    assert!(low > 2.0 * high, "{low} and {high}");
}
