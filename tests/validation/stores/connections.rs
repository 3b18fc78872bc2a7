//! Tests connections that outlive a network partition. A message takes 1 ms, and is retransmitted 0.2, 0.4, 0.8 … s
//! after it was first blocked.

use super::*;

/// Returns a scenario whose only traffic is the script's requests, which have no client timeout.
fn quiet_scenario(connections: Json) -> Json {
    let mut scenario = with(with(one_region(), "store", Json::Null), "network.connections", connections);
    scenario["cluster"]["coordination"] = json!({ "timeout": "10min", "peer_timeout": "never" });
    scenario["cluster"]["membership"] = json!({ "gossip_every": "never" });
    with(with(scenario, "cluster.anti_entropy", "off"), "settle", "11min")
}

fn cut(at: &str, duration: &str) -> Json {
    json!({ "at": at, "for": duration, "cut": { "between": [["A", "B", "X"], ["C"]] } })
}

const TIMED_OUT: (&str, u64) = ("timeout", 600_000);

#[test]
fn message_arrives_with_first_retransmission_after_heal() {
    let write = |connections, duration| {
        simulate(quiet_scenario(json!(connections)), &[cut("1s", duration), put("A", 3)]).last_outcome()
    };
    // From 204.8 s on, the retransmission interval is 120 s.
    for (duration, waits) in [("100ms", 200), ("3s", 3_200), ("4s", 6_400), ("210s", 324_800)] {
        assert_eq!(write("on", duration), ("ok", waits + 2), "{duration}");
    }
    assert_eq!(write("off", "100ms"), TIMED_OUT);
}

#[test]
fn later_messages_wait_behind_held_ones() {
    let read = with(with(get("A", 3), "at", "6s"), "client", "bob");
    let execution = simulate(quiet_scenario(json!("on")), &[cut("1s", "4s"), put("A", 2), read]);
    // The write arrives first, so the read finds nothing to repair.
    assert_eq!((execution.last_outcome(), execution.stats("A").repairs_sent), (("ok", 1_402), 0));
}

#[test]
fn abandoned_connection_drops_held_messages_and_reopens() {
    let soon = || quiet_scenario(json!({ "give_up_after": "2s" }));
    assert_eq!(simulate(soon(), &[cut("1s", "3s"), put("A", 3)]).last_outcome(), TIMED_OUT);
    let again = [cut("1s", "3s"), put("A", 2), cut("5s", "1s"), with(put("A", 3), "at", "5s")];
    assert_eq!(simulate(soon(), &again).last_outcome(), ("ok", 1_602));
    let restart = json!({ "at": "2s", "for": "100ms", "crash": { "nodes": "C" } });
    assert_eq!(
        simulate(quiet_scenario(json!("on")), &[cut("1s", "3s"), put("A", 3), restart]).last_outcome(),
        TIMED_OUT
    );
}

#[test]
fn suspicion_closes_connection_only_with_give_up_suspects() {
    let outcome = |gives_up: bool| {
        let scenario =
            with(quiet_scenario(json!({ "give_up_suspects": gives_up })), "cluster.coordination.peer_timeout", "1s");
        simulate(scenario, &[cut("1s", "3s"), put("A", 3)]).last_outcome()
    };
    assert_eq!((outcome(false), outcome(true)), (("ok", 3_202), TIMED_OUT));
}

#[test]
fn cassandra_drops_held_write_past_its_timeout() {
    let writes = |duration| {
        simulate(with(one_region(), "cluster.hints", "off"), &[cut("1s", duration), put("A", 2)]).stats("C").writes
    };
    assert_eq!((writes("1s"), writes("3s")), (1, 0));
}

/// On real Linux, partitions of 15 and 20 s stalled a connection for 19.8 and 39.5 s. Here, retransmissions occur after
/// 280 ms (200 ms plus the 80 ms round trip) times a power of two, which gives 17.9 and 35.8 s.
#[test]
fn initial_retransmission_timeout_can_include_round_trip() {
    let far = with(quiet_scenario(json!({ "adds_round_trip": true })), "network.within_region", "40ms");
    let write = |duration| simulate(far.clone(), &[cut("1s", duration), put("A", 3)]).last_outcome();
    assert_eq!([write("15s"), write("20s")], [("ok", 64 * 280 + 80), ("ok", 128 * 280 + 80)]);
}

fn loss_recovery_scenario() -> Json {
    quiet_scenario(json!({ "recovers_losses": true, "give_up_after": "5s" }))
}

fn total_loss(duration: &str) -> Json {
    json!({ "at": "1s", "for": duration, "link": { "from": "A", "to": "C", "loss": 1 } })
}

#[test]
fn loss_on_idle_connection_waits_for_retransmission_timeout() {
    let write = |duration| simulate(loss_recovery_scenario(), &[total_loss(duration), put("A", 3)]).last_outcome();
    assert_eq!(["10ms", "1s", "6s"].map(write), [("ok", 202), ("ok", 1_602), TIMED_OUT]);
    assert_eq!(simulate(quiet_scenario(json!("on")), &[total_loss("10ms"), put("A", 3)]).last_outcome(), TIMED_OUT);
}

#[test]
fn later_message_triggers_retransmission_and_waits_for_it() {
    let latencies = |duration, at: &str| {
        let later = with(with(put("A", 3), "at", at), "client", "bob");
        let steps = simulate(loss_recovery_scenario(), &[total_loss(duration), put("A", 3), later]).end.steps;
        steps.iter().filter_map(|step| Some(step.latency?.0 / 1_000_000)).collect::<Vec<_>>()
    };
    // The second write arrives at 1,051 ms, the retransmission a round trip later, and both acknowledgements at 1,054 ms.
    assert_eq!(latencies("10ms", "1050ms"), [54, 4]);
    // After a timeout nothing new is sent until a retransmission gets through, which is at 2,601 ms.
    assert_eq!(latencies("1s", "2100ms"), [1_602, 504]);
}

#[test]
fn retransmission_survives_partition_but_not_crash() {
    let write = |fault| simulate(loss_recovery_scenario(), &[total_loss("10ms"), put("A", 3), fault]).last_outcome();
    assert_eq!(write(cut("1100ms", "200ms")), ("ok", 402));
    assert_eq!(write(json!({ "at": "1100ms", "for": "10ms", "crash": { "nodes": "C" } })), TIMED_OUT);
}

/// With 10 % loss each way, 1 - 0.9² = 19 % of the requests lose a packet, and 2.8 % lose more than one. The P90 is
/// therefore the latency of a request with exactly one loss.
#[test]
fn packet_loss_costs_timeout_except_on_busy_shared_connection() {
    let p90 = |failures_known: &str, arrival: Json| {
        let scenario = json!({ "version": 2, "duration": "60s",
            "cluster": { "nodes": 1, "replication": { "n": 1, "r": 1, "w": 1 } },
            "network": { "client": "1ms", "loss": 0.1, "connections": { "recovers_losses": true } },
            "clients": [{ "name": "app", "count": 1, "arrival": arrival, "mix": { "get": 1 }, "timeout": "never",
                "failures_known": failures_known }] });
        let run = Scenario::from_text(&scenario.to_string()).unwrap().run().unwrap();
        assert_eq!(run.metric("ops.success").unwrap(), 1.0);
        run.metric("ops.latency.p90").unwrap()
    };
    let busy = || json!({ "open": { "rate": "50/s", "spacing": "even" } });
    // On the shared connection the next request follows after 20 ms, and the retransmission 2 ms after that.
    for (failures_known, arrival, ms) in
        [("at_once", busy(), 202.0), ("by_effects", json!("closed"), 202.0), ("by_effects", busy(), 24.0)]
    {
        let got = p90(failures_known, arrival);
        assert!((got / ms - 1.0).abs() < 0.01, "{failures_known}: {got}, not {ms}");
    }
}
