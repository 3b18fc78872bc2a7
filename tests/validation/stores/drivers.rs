//! Tests client drivers: routing, retries and failure detection.

use super::*;

/// Returns a scenario in which one session in the east writes `operations` times, 100 ms apart.
fn writer_scenario(operations: u32, w: &str) -> Json {
    let group = json!({ "name": "app", "location": "region:east", "start": "1s", "operations": operations, "w": w,
        "arrival": { "closed": { "think": "100ms" } }, "keys": { "only": ["K"] }, "mix": { "put": 1 } });
    with(with(with(two_regions(), "clients", [group]), "duration", "30s"), "network.client", "1ms")
}

fn contacted_nodes(execution: &Execution) -> Vec<&str> {
    execution.receivers(Leg::ClientRequest)
}

fn request_count(execution: &Execution, node: &str) -> usize {
    contacted_nodes(execution).iter().filter(|to| **to == node).count()
}

#[test]
fn driver_prefers_local_replicas_and_stays_in_region() {
    let healthy = simulate(writer_scenario(60, "one"), &[]);
    assert!(
        ["E1", "E2", "E3"].iter().all(|node| request_count(&healthy, node) > 5) && request_count(&healthy, "E4") == 0
    );
    let crashed = simulate(writer_scenario(60, "one"), &[announced_crash(&["E1", "E2", "E3"])]);
    assert_eq!((request_count(&crashed, "E4"), contacted_nodes(&crashed).len()), (60, 63));
    let gone = simulate(writer_scenario(5, "one"), &[announced_crash(&["E1", "E2", "E3", "E4"])]);
    assert!(contacted_nodes(&gone).iter().all(|node| node.starts_with('E')));
}

#[test]
fn driver_sends_no_requests_to_remote_ring_source() {
    let mut scenario = writer_scenario(20, "one");
    scenario["clients"][0]["routing"] = json!({ "ring_aware": { "among": "near", "poll": "1ms" } });
    let execution = simulate(scenario, &[announced_crash(&["E1", "E2", "E3", "E4"])]);
    assert_eq!(["W1", "W2", "W3"].map(|node| request_count(&execution, node)), [0, 0, 0]);
    assert_eq!(["E1", "E2", "E3", "E4"].map(|node| request_count(&execution, node)), [1, 1, 1, 1]);
}

#[test]
fn unavailable_is_retried_once_at_another_node() {
    let execution = simulate(writer_scenario(1, "all"), &[announced_crash(&["W1"])]);
    assert!(
        matches!(contacted_nodes(&execution)[..], [first, second] if first != second),
        "{:?}",
        contacted_nodes(&execution)
    );
}

#[test]
fn timed_out_write_is_not_retried() {
    assert_eq!(contacted_nodes(&simulate(writer_scenario(1, "all"), &[unannounced_crash("W1")])).len(), 1);
}

#[test]
fn retry_can_target_same_node() {
    let mut scenario = writer_scenario(1, "all");
    scenario["clients"][0]["retries"] = json!({ "times": 5, "to": "same" });
    let execution = simulate(scenario, &[announced_crash(&["W1"])]);
    assert_eq!(request_count(&execution, contacted_nodes(&execution)[0]), 6);
}

#[test]
fn driver_detects_crash_after_one_refusal_and_reconnects() {
    let execution = simulate(writer_scenario(280, "one"), &[with(unannounced_crash("E1"), "for", "10s")]);
    let seconds = execution
        .sent
        .iter()
        .filter(|sent| sent.from == "client" && sent.to == "E1")
        .map(|sent| sent.at.0 / 1_000_000_000);
    let (before, after): (Vec<u64>, Vec<u64>) = seconds.partition(|second| *second < 10);
    // The node admits clients 10 s after its restart.
    assert!(before.len() == 1 && (20..=21).contains(&after[0]), "{before:?} {after:?}");
    assert_eq!(execution.end.nodes.iter().map(|node| node.puts_coordinated).sum::<u64>(), 280);
}

#[test]
fn driver_avoids_paused_node_after_timeout() {
    let execution = simulate(writer_scenario(100, "one"), &[json!({ "at": "0s", "pause": { "nodes": "E1" } })]);
    assert_eq!(request_count(&execution, "E1"), 1);
}

/// The driver keeps using the node for 42 s, during which its 1,024 request slots fill four times. The real driver
/// 3.11.5 failed 3,541 requests at this rate, and 4,096 at 3,000 per second.
#[test]
fn java_driver_3_limits_in_flight_requests_per_node() {
    let scenario = json!({ "version": 2, "store": "scylladb-6", "duration": "46s", "cluster": { "nodes": 3 },
        "clients": [{ "name": "app", "arrival": { "open": { "rate": "1200/s" } }, "mix": { "get": 1 } }],
        "script": [{ "at": "0s", "crash": { "nodes": "n2", "silent": true } }] });
    for scenario in [scenario.clone(), with(scenario, "sample", 16)] {
        let run = Scenario::from_text(&scenario.to_string()).unwrap().run().unwrap();
        assert_eq!(run.metric("ops.failures.timeout").unwrap(), 4.0 * 1_024.0);
        assert!(run.notices().iter().any(|notice| notice.contains("1,024 requests in flight")));
    }
}

/// Returns the send times of requests to n1 and n2, in milliseconds since both paused. All nodes are replicas.
fn request_times_to_paused_nodes(nodes: u32, rate: &str, delay: &str, driver: &str) -> Vec<u64> {
    let scenario = json!({ "version": 2, "store": "cassandra-4.1", "duration": "12s",
        "cluster": { "nodes": nodes, "replication": { "n": nodes } }, "network": { "client": delay },
        "clients": [{ "rate": rate, "mix": { "put": 1 }, "timeout": "12s",
            "failures_known": { "by_effects": { "driver": driver } } }] });
    let execution = simulate(scenario, &[json!({ "at": "2s", "pause": ["n1", "n2"] })]);
    let sent = execution.sent.iter().filter(|sent| sent.from == "client" && ["n1", "n2"].contains(&&*sent.to));
    sent.filter_map(|sent| (sent.at.0 / 1_000_000).checked_sub(2_000)).collect()
}

#[test]
fn java_driver_4_avoids_busy_unresponsive_replicas() {
    // The driver picks the less busy of two random replicas, so a paused node wins only against the other paused node.
    // The two therefore alternate, until one has ten requests in flight and the other nine.
    assert_eq!(request_times_to_paused_nodes(5, "50/s", "1us", "java-4").len(), 10 + 9);
    // With 80 in flight each, they count as slow 200 ms after their last responses, which take 100 ms to arrive.
    let last = *request_times_to_paused_nodes(5, "2000/s", "100ms", "java-4").last().unwrap();
    assert!((270..=300).contains(&last), "{last}");
}

/// A request goes to a paused node if both random choices are paused: one pair in six with four nodes, one in ten with
/// five.
#[test]
fn avoiding_slow_replicas_needs_java_4_and_healthy_majority() {
    for (nodes, driver, pairs) in [(4, "java-4", 6.0), (5, "python", 10.0)] {
        let sent =
            request_times_to_paused_nodes(nodes, "500/s", "100ms", driver).iter().filter(|ms| **ms >= 2_000).count()
                as f64;
        assert!((sent * pairs / 4_000.0 - 1.0).abs() < 0.15, "{driver}: {sent}");
    }
}

/// Returns the send times, in seconds, of requests to A from one session that reads continuously with a 2 s timeout.
fn request_times_to_node_a(group: Json, fault: Json) -> Vec<f64> {
    let mut reader = json!({ "name": "app", "start": "1s", "r": "quorum", "timeout": "2s",
        "arrival": { "closed": { "think": "10ms" } }, "keys": { "only": ["K"] }, "mix": { "get": 1 } });
    reader.as_object_mut().unwrap().extend(group.as_object().unwrap().clone());
    let execution = simulate(with(with(one_region(), "clients", [reader]), "duration", "13s"), &[fault]);
    let to_a = execution.sent.iter().filter(|sent| sent.leg == Leg::ClientRequest && sent.to == "A");
    to_a.map(|sent| sent.at.0 as f64 / 1e9).collect()
}

/// Node A cannot reach a quorum, so it responds only at its 5 s timeout, long after the client has given up. Until then
/// the driver counts that request as in flight, and prefers the other replicas.
#[test]
fn abandoned_request_stays_in_flight_until_response() {
    let alone = json!({ "at": "0s", "cut": { "between": ["A", ["B", "C"]] } });
    for group in [json!({}), json!({ "hedge": "20ms" })] {
        let times = request_times_to_node_a(group, alone.clone());
        assert!(
            times.len() == 3 && times.windows(2).all(|pair| (5.0..5.5).contains(&(pair[1] - pair[0]))),
            "{times:?}"
        );
    }
    let ideal = json!({ "failures_known": "at_once" });
    assert!(request_times_to_node_a(ideal, alone).len() > 4);
}

#[test]
fn lost_request_stops_counting_as_in_flight_after_timeout() {
    let times = request_times_to_node_a(
        json!({}),
        json!({ "at": "0s", "for": "2s", "cut": { "between": ["A", "client:app"] } }),
    );
    assert!(times[1] - times[0] < 2.5, "{times:?}");
}
