//! Tests client drivers: routing, retries and failure detection.

use super::*;

/// Returns a scenario in which one session in the east writes `operations` times, 100 ms apart.
fn app(operations: u32, w: &str) -> Json {
    let group = json!({ "name": "app", "location": "region:east", "start": "1s", "operations": operations, "w": w,
        "arrival": { "closed": { "think": "100ms" } }, "keys": { "only": ["K"] }, "mix": { "put": 1 } });
    with(with(with(two_regions(), "clients", [group]), "duration", "30s"), "network.client", "1ms")
}

fn contacted(execution: &Story) -> Vec<&str> {
    execution.receivers(Leg::ClientRequest)
}

fn count(execution: &Story, node: &str) -> usize {
    contacted(execution).iter().filter(|to| **to == node).count()
}

#[test]
fn a_driver_contacts_local_replicas_and_then_other_local_nodes_only() {
    let healthy = story(app(60, "one"), &[]);
    assert!(["E1", "E2", "E3"].iter().all(|node| count(&healthy, node) > 5) && count(&healthy, "E4") == 0);
    let crashed = story(app(60, "one"), &[down(&["E1", "E2", "E3"])]);
    assert_eq!((count(&crashed, "E4"), contacted(&crashed).len()), (60, 63));
    let gone = story(app(5, "one"), &[down(&["E1", "E2", "E3", "E4"])]);
    assert!(contacted(&gone).iter().all(|node| node.starts_with('E')));
}

#[test]
fn a_driver_that_fetches_the_ring_from_another_region_sends_no_request_there() {
    let mut scenario = app(20, "one");
    scenario["clients"][0]["routing"] = json!({ "ring_aware": { "among": "near", "poll": "1ms" } });
    let execution = story(scenario, &[down(&["E1", "E2", "E3", "E4"])]);
    assert_eq!(["W1", "W2", "W3"].map(|node| count(&execution, node)), [0, 0, 0]);
    assert_eq!(["E1", "E2", "E3", "E4"].map(|node| count(&execution, node)), [1, 1, 1, 1]);
}

#[test]
fn unavailable_is_retried_once_at_another_node() {
    let execution = story(app(1, "all"), &[down(&["W1"])]);
    assert!(matches!(contacted(&execution)[..], [first, second] if first != second), "{:?}", contacted(&execution));
}

#[test]
fn a_write_that_times_out_is_not_retried() {
    assert_eq!(contacted(&story(app(1, "all"), &[silent("W1")])).len(), 1);
}

#[test]
fn a_retry_can_stay_with_its_node() {
    let mut scenario = app(1, "all");
    scenario["clients"][0]["retries"] = json!({ "times": 5, "to": "same" });
    let execution = story(scenario, &[down(&["W1"])]);
    assert_eq!(count(&execution, contacted(&execution)[0]), 6);
}

#[test]
fn a_driver_learns_of_a_crash_by_one_refusal_and_reconnects() {
    let execution = story(app(280, "one"), &[with(silent("E1"), "for", "10s")]);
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
fn a_driver_avoids_a_paused_node_after_a_timeout() {
    let execution = story(app(100, "one"), &[json!({ "at": "0s", "pause": { "nodes": "E1" } })]);
    assert_eq!(count(&execution, "E1"), 1);
}

/// The driver keeps using the node for 42 s, during which its 1,024 request slots fill four times. The real driver
/// 3.11.5 failed 3,541 requests at this rate, and 4,096 at 3,000 per second.
#[test]
fn the_java_driver_3_limits_the_requests_that_wait_for_a_silent_node() {
    let scenario = json!({ "version": 1, "store": "scylladb-6", "duration": "46s", "cluster": { "nodes": 3 },
        "clients": [{ "name": "app", "arrival": { "open": { "rate": "1200/s" } }, "mix": { "get": 1 } }],
        "script": [{ "at": "0s", "crash": { "nodes": "n2", "silent": true } }] });
    for scenario in [scenario.clone(), with(scenario, "sample", 16)] {
        let run = Scenario::from_text(&scenario.to_string()).unwrap().run().unwrap();
        assert_eq!(run.metric("ops.failures.timeout").unwrap(), 4.0 * 1_024.0);
        assert!(run.notices().iter().any(|notice| notice.contains("1,024 requests in flight")));
    }
}

/// Returns the send times of requests to n1 and n2, in milliseconds since both paused. All nodes are replicas.
fn sent_to_two_paused(nodes: u32, rate: &str, delay: &str, driver: &str) -> Vec<u64> {
    let scenario = json!({ "version": 1, "store": "cassandra-4.1", "duration": "12s",
        "cluster": { "nodes": nodes, "replication": { "n": nodes } }, "network": { "client": delay },
        "clients": [{ "rate": rate, "mix": { "put": 1 }, "timeout": "12s",
            "failures_known": { "by_effects": { "driver": driver } } }] });
    let execution = story(scenario, &[json!({ "at": "2s", "pause": ["n1", "n2"] })]);
    let sent = execution.sent.iter().filter(|sent| sent.from == "client" && ["n1", "n2"].contains(&&*sent.to));
    sent.filter_map(|sent| (sent.at.0 / 1_000_000).checked_sub(2_000)).collect()
}

#[test]
fn the_java_driver_4_avoids_replicas_with_ten_requests_in_flight_and_no_responses() {
    // The paused nodes are chosen only over each other, alternately, until one has ten requests in flight.
    assert_eq!(sent_to_two_paused(5, "50/s", "1us", "java-4").len(), 10 + 9);
    // With 80 in flight each, they count as slow 200 ms after their last responses, which take 100 ms to arrive.
    let last = *sent_to_two_paused(5, "2000/s", "100ms", "java-4").last().unwrap();
    assert!((270..=300).contains(&last), "{last}");
}

/// A request goes to a paused node if both random choices are paused: one pair in six with four nodes, one in ten with
/// five.
#[test]
fn slow_replicas_keep_their_share_if_they_are_half_of_all_or_the_driver_is_another() {
    for (nodes, driver, pairs) in [(4, "java-4", 6.0), (5, "python", 10.0)] {
        let sent = sent_to_two_paused(nodes, "500/s", "100ms", driver).iter().filter(|ms| **ms >= 2_000).count() as f64;
        assert!((sent * pairs / 4_000.0 - 1.0).abs() < 0.15, "{driver}: {sent}");
    }
}

/// Returns the send times, in seconds, of requests to A from one session that reads continuously with a 2 s timeout.
fn requests_to_a(group: Json, fault: Json) -> Vec<f64> {
    let mut reader = json!({ "name": "app", "start": "1s", "r": "quorum", "timeout": "2s",
        "arrival": { "closed": { "think": "10ms" } }, "keys": { "only": ["K"] }, "mix": { "get": 1 } });
    reader.as_object_mut().unwrap().extend(group.as_object().unwrap().clone());
    let execution = story(with(with(one_region(), "clients", [reader]), "duration", "13s"), &[fault]);
    let to_a = execution.sent.iter().filter(|sent| sent.leg == Leg::ClientRequest && sent.to == "A");
    to_a.map(|sent| sent.at.0 as f64 / 1e9).collect()
}

/// A responds after its own 5 s timeout. Until then it has one more request in flight than any other replica.
#[test]
fn a_request_that_the_driver_has_given_up_is_in_flight_until_its_response_comes() {
    let alone = json!({ "at": "0s", "cut": { "between": ["A", ["B", "C"]] } });
    for group in [json!({}), json!({ "hedge": "20ms" })] {
        let times = requests_to_a(group, alone.clone());
        assert!(
            times.len() == 3 && times.windows(2).all(|pair| (5.0..5.5).contains(&(pair[1] - pair[0]))),
            "{times:?}"
        );
    }
    let ideal = json!({ "failures_known": "at_once" });
    assert!(requests_to_a(ideal, alone).len() > 4);
}

#[test]
fn a_request_that_is_lost_is_not_in_flight_after_its_timeout() {
    let times = requests_to_a(json!({}), json!({ "at": "0s", "for": "2s", "cut": { "between": ["A", "client:app"] } }));
    assert!(times[1] - times[0] < 2.5, "{times:?}");
}
