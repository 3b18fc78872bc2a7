//! Tests reads that query only as many replicas as they need: digests, the second round and speculative retry.

use dynamo_sim_core::node::message::ReadPart;

use super::*;

/// Returns the replicas that were asked for the given part (data or digest).
fn asked(execution: &Story, wanted: ReadPart) -> Vec<&str> {
    let is_for = |sent: &&Sent| matches!(sent.message, Message::Read { part, .. } if part == wanted);
    execution.sent.iter().filter(is_for).map(|sent| &sent.to[..]).collect()
}

/// Runs `read` after a write that reaches only `replica` and leaves no hints.
fn written_to(replica: &str, read: Json, scenario: Json) -> Story {
    let write = with(with(put("X", "one"), "put.reaches", [replica]), "at", "0s");
    story(with(scenario, "cluster.hints", "off"), &[write, read])
}

#[test]
fn a_quorum_read_asks_one_replica_for_the_value_and_one_for_a_digest() {
    let execution = story(one_region(), &[get("X", "quorum")]);
    assert_eq!(
        (execution.last(), asked(&execution, ReadPart::Data), asked(&execution, ReadPart::Digest)),
        (("ok", 2), vec!["A"], vec!["B"])
    );
    let digest = execution.between_nodes().find(|sent| sent.from == "B").unwrap();
    assert_eq!(digest.message.bytes(), 48 + 16);
}

#[test]
fn differing_digests_cost_a_second_round_and_a_blocking_repair_a_third() {
    let messages = |execution: &Story| execution.between_nodes().filter(|sent| sent.at.0 >= 1_000_000_000).count();
    let blocking = written_to("A", get("X", "quorum"), one_region());
    assert_eq!((blocking.last(), messages(&blocking), blocking.read()), (("ok", 6), 10, &["new".to_string()][..]));
    assert_eq!(blocking.receivers(Leg::ReadRepair), ["B", "X"]);
    let none = written_to("A", get("X", "quorum"), with(one_region(), "cluster.read_repair", "off"));
    assert_eq!((none.last(), messages(&none), none.read()), (("ok", 4), 8, &["new".to_string()][..]));
}

#[test]
fn a_newer_digest_is_not_outvoted_by_the_value() {
    assert_eq!(written_to("B", get("X", "quorum"), one_region()).read(), ["new"]);
}

#[test]
fn the_second_read_round_after_a_digest_mismatch_draws_new_network_delays() {
    let jitter = with(one_region(), "network.within_region", json!({ "exponential": { "mean": "1ms" } }));
    let execution = written_to("A", get("X", "quorum"), jitter);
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
    let execution = story(in_order, &[write, again(1), again(2), again(3)]);
    assert_eq!((execution.receivers(Leg::ReadRequest), execution.receivers(Leg::ReadRepair)), (vec!["A"; 3], vec![]));
}

#[test]
fn speculative_retry_bounds_the_wait_for_a_silent_replica() {
    for (hedge, outcome) in [("10ms", ("ok", 12)), ("never", ("timeout", 5_000)), ("99p", ("ok", 2_502))] {
        for dead in ["A", "B"] {
            let execution =
                story(with(one_region(), "cluster.reads.hedge", hedge), &[silent(dead), get("X", "quorum")]);
            assert_eq!(execution.last(), outcome, "{hedge} without {dead}");
            // The retry requests the value only if it has not arrived yet.
            assert_eq!(asked(&execution, ReadPart::Data).contains(&"C"), hedge != "never" && dead == "A");
        }
    }
}

#[test]
fn each_quorum_never_retries_speculatively() {
    let execution =
        story(with(two_regions(), "cluster.reads.hedge", "10ms"), &[silent("W1"), get("E1", "each_quorum")]);
    assert_eq!(execution.last(), ("timeout", 5_000));
}

#[test]
fn speculative_retry_always_asks_one_extra_replica_at_the_start() {
    let parts = |level| {
        let execution = story(with(one_region(), "cluster.reads.hedge", "always"), &[get("X", level)]);
        [ReadPart::Data, ReadPart::Digest].map(|part| asked(&execution, part).len())
    };
    assert_eq!((parts("one"), parts("quorum")), ([2, 0], [1, 2]));
}

#[test]
fn a_read_asks_the_configured_number_of_replicas_but_at_least_its_level() {
    let count = |ask: u8, level| {
        story(with(one_region(), "cluster.reads.ask", ask), &[get("X", level)]).receivers(Leg::ReadRequest).len()
    };
    assert_eq!([count(2, "one"), count(1, "quorum"), count(9, "one")], [2, 2, 3]);
}

#[test]
fn replicas_are_asked_in_list_nearest_or_random_order_as_configured() {
    let firsts = |order: &str| {
        let execution = story(
            with(two_regions(), "cluster.reads", json!({ "order": order, "hedge": "never" })),
            &vec![get("W3", "one"); 60],
        );
        execution.names.iter().filter(|node| execution.stats(node).reads > 0).cloned().collect::<Vec<_>>().join(" ")
    };
    assert_eq!(["list", "nearest", "random"].map(firsts), ["E1", "W3", "E1 E2 E3 W1 W2 W3"]);
}

#[test]
fn the_dynamic_snitch_moves_reads_away_from_a_slow_replica() {
    let slow = json!({ "at": "0s", "slow": { "nodes": "A", "network": 10 } });
    let reads = (0..20).map(|number| with(get("X", "one"), "at", format!("{}ms", 1_000 + 200 * number)));
    let execution = story(one_region(), &[slow].into_iter().chain(reads).collect::<Vec<_>>());
    assert_eq!((execution.stats("A").reads, execution.last()), (1, ("ok", 2)));
}

#[test]
fn a_crashed_replica_refuses_and_a_paused_one_is_silent() {
    let scenario =
        with(with(one_region(), "cluster.coordination.crashed_peers", "refuse"), "cluster.reads.hedge", "never");
    let scenario = with(scenario, "cluster.reads.on_error", "another");
    let later = with(get("X", "quorum"), "at", "2s");
    assert_eq!(story(scenario.clone(), &[silent("A"), get("X", "quorum")]).last(), ("ok", 4));
    assert_eq!(story(scenario.clone(), &[silent("A"), get("X", "quorum"), later]).last(), ("ok", 2));
    let pause = json!({ "at": "0s", "pause": { "nodes": "A" } });
    assert_eq!(story(scenario, &[pause, get("X", "quorum")]).last(), ("timeout", 5_000));
}

#[test]
fn the_next_replica_is_asked_after_the_peer_timeout_and_gets_its_own_timeout() {
    let scenario =
        with(with(one_region(), "cluster.coordination.peer_timeout", "100ms"), "cluster.reads.hedge", "never");
    assert_eq!(story(scenario.clone(), &[silent("A"), get("X", "one")]).last(), ("ok", 102));
    let hedged = with(scenario, "cluster.reads.hedge", "90ms");
    assert_eq!(story(hedged, &[silent("A"), silent("B"), get("X", "one")]).last(), ("ok", 192));
}

/// A responds in 20 ms. B responds in 2 ms, but as a speculative retry after 15 ms, and 20 is less than twice 17.
#[test]
fn cassandra_stays_with_a_slow_replica_while_the_other_only_answers_retries() {
    let slow = json!({ "at": "0s", "slow": { "nodes": "A", "network": 10 } });
    let steps = [down(&["C"]), slow, get("X", "one"), with(get("X", "one"), "at", "2s")];
    let scenario = with(one_region(), "cluster.reads.hedge", "15ms");
    assert_eq!(story(scenario.clone(), &steps).last(), ("ok", 17));
    assert_eq!(story(with(scenario, "cluster.reads.order.latency.from_start", false), &steps).last(), ("ok", 2));
}

/// B has handed K over to D, which X does not know. B is still the first replica of L.
#[test]
fn a_former_owner_that_refuses_a_read_is_not_scored_as_timed_out() {
    let scenario = json!({ "version": 1,
        "cluster": { "nodes": ["A", "B", "C", "X", { "name": "D", "member": false }],
            "ring": { "tokens": { "D": ["50deg"], "A": ["100deg"], "B": ["200deg"], "C": ["300deg"], "X": ["350deg"] } },
            "replication": { "n": 2 }, "reads": { "ask": "needed", "order": "latency" }, "read_repair": "off",
            "membership": { "gossip_every": "never" }, "transfer": { "joins": "empty" } },
        "keys": { "K": { "at": "10deg", "value": "k" }, "L": { "at": "150deg", "value": "l" } } });
    let join = json!({ "at": "0s", "join": { "node": "D", "via": "B" } });
    let later = with(with(get("X", 1), "get.key", "L"), "at", "10s");
    assert_eq!(story(scenario, &[join, get("X", 2), later]).receivers(Leg::ReadRequest), ["A", "B", "D", "B"]);
}

/// A real coordinator sent 1,511 of 1,538 local reads to one peer (`tests/data/cassandra/measured/early-pause.jsonl`).
#[test]
fn with_two_regions_the_snitch_prefers_the_faster_local_replica_however_little_faster() {
    let mut scenario = with(two_regions(), "cluster.storage", json!({ "read": "10ms" }));
    scenario["duration"] = "3s".into();
    scenario["clients"] = json!([{
        "name": "app", "arrival": { "open": { "rate": "100/s" } }, "mix": { "get": 1 }, "r": "local_quorum",
        "routing": { "load_balancer": { "among": ["E1"] } }
    }]);
    let execution = story(scenario, &[json!({ "at": "0s", "slow": { "nodes": "E2", "storage": 1.2 } })]);
    let later = execution.sent.iter().filter(|sent| sent.leg == Leg::ReadRequest && sent.at.0 > 1_000_000_000);
    let receivers: Vec<_> = later.map(|sent| &sent.to[..]).collect();
    assert!(receivers.len() > 150 && receivers.iter().filter(|node| **node == "E2").count() < 10, "{receivers:?}");
}

/// ScyllaDB rounds its decayed counts down. At 20 reads a second, each node's histogram then forgets the tail within a
/// second, and far more than 1 % of the reads exceed its P99.
#[test]
fn scylladb_hedges_more_reads_at_a_low_rate() {
    let hedged = |rate: &str, duration: &str| {
        let scenario = json!({ "version": 2, "store": "scylladb-6", "duration": duration, "warmup": "20s",
            "cluster": { "nodes": 3, "storage": { "read": { "lognormal": { "median": "20ms", "p99": "200ms" } } } },
            "clients": [{ "rate": rate, "mix": { "get": 1 } }] });
        crate::common::run_text(&scenario.to_string(), &[]).metric("reads.hedged")
    };
    let (low, high) = (hedged("60/s", "220s"), hedged("1500/s", "30s"));
    assert!(low > 2.0 * high, "{low} and {high}");
}
