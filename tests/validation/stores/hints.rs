//! Tests hints stored at the coordinator: hint window, TTL, scan timer and throttle.

use super::*;

/// Takes C down for `hours` while a new key is written every minute.
fn simulate_outage(hours: u32, scenario: Json) -> Execution {
    let duration = format!("{hours}h");
    let writer = json!({ "name": "app", "arrival": { "open": { "rate": "1/min", "spacing": "even" } }, "keys": "new", "mix": { "put": 1 },
        "routing": { "load_balancer": { "among": "X" } } });
    let scenario = with(with(with(scenario, "clients", [writer]), "duration", &duration[..]), "settle", "1min");
    simulate(with(scenario, "keys", json!({})), &[with(announced_crash(&["C"]), "for", duration)])
}

#[test]
fn only_first_three_hours_of_outage_are_hinted() {
    let execution = simulate_outage(4, one_region());
    assert!(
        execution.stored_keys("A").abs_diff(240) <= 1 && execution.stored_keys("C").abs_diff(180) <= 1,
        "{:?}",
        execution.end.stored_keys
    );
    assert_eq!(execution.stats("X").hints_past_window, execution.stored_keys("A") - execution.stored_keys("C"));
}

#[test]
fn expired_hints_are_not_applied() {
    let execution = simulate_outage(2, with(one_region(), "cluster.hints.ttl", "1h"));
    assert!(execution.stored_keys("C").abs_diff(60) <= 1, "{:?}", execution.end.stored_keys);
}

#[test]
fn coordinator_restart_does_not_reset_hint_window() {
    let restart = json!({ "at": "40s", "for": "1s", "crash": { "nodes": "X" } });
    let late = with(with(put("X", "one"), "at", "42s"), "put.key", "L");
    let execution = simulate(
        with(one_region(), "cluster.hints.window", "30s"),
        &[announced_crash(&["C"]), put("X", "one"), restart, late],
    );
    assert_eq!((execution.stats("X").hints_created, execution.stats("X").hints_past_window), (1, 1));
}

#[test]
fn unresponsive_replica_is_hinted_at_timeout_after_client_ack() {
    let hints_after = |settle| {
        simulate(with(one_region(), "settle", settle), &[unannounced_crash("C"), put("X", "quorum")]).end.hints_pending
    };
    assert_eq!((hints_after("1.9s"), hints_after("2.1s")), (0, 1));
}

#[test]
fn reads_ignore_coordinator_hints() {
    let lost_at_home = with(put("A", "any"), "put.reaches", json!([]));
    let failing = json!({ "at": "0s", "for": "2s", "disk_error": { "nodes": "A", "on": "write" } });
    let execution = simulate(
        one_region(),
        &[announced_crash(&["B", "C"]), failing, lost_at_home, with(get("A", "one"), "at", "3s")],
    );
    assert_eq!((execution.stats("A").hints_held, execution.last_read_values()), (2, &["old".to_string()][..]));
}

/// Returns the seconds from a node's return until the first and the last hint are sent to it.
fn hint_replay_interval(holders: usize) -> (f64, f64) {
    let among: Vec<String> = (2..2 + holders).map(|node| format!("n{node}")).collect();
    let writer = json!({ "name": "app", "start": "1s", "operations": 1024 * holders, "arrival": { "closed": {} }, "keys": "new",
        "mix": { "put": 1 }, "value_size": "100KiB", "routing": { "load_balancer": { "among": among, "pick": "in_turn" } } });
    let scenario = json!({ "version": 2, "store": "cassandra-4.1", "duration": "20s", "settle": "1100s", "clients": [writer],
        "cluster": { "nodes": 11, "ring": { "random_tokens": { "per_node": 1 } }, "replication": { "n": 11 } } });
    let execution = simulate(scenario, &[with(announced_crash(&["n1"]), "for", "20s")]);
    assert_eq!(execution.stored_keys("n1"), 1024 * holders as u64);
    let times: Vec<f64> =
        execution.sent.iter().filter(|sent| sent.leg == Leg::Hint).map(|sent| sent.at.0 as f64 / 1e9 - 20.0).collect();
    (times[0], times[times.len() - 1])
}

#[test]
fn hint_replay_starts_at_second_scan_and_splits_throttle() {
    for holders in [1, 10] {
        let (first, last) = hint_replay_interval(holders);
        // Gossip needs up to four rounds to spread the return to eleven nodes.
        assert!(
            (10.0..24.0).contains(&first) && (1_009.0..1_024.0).contains(&last),
            "{holders}: {first} s to {last} s"
        );
    }
}

/// Returns the times at which X sends hint batches, in seconds.
fn hint_batch_times(scenario: Json, steps: &[Json]) -> Vec<f64> {
    let is_batch = |event: &&Json| event["event"] == "sent" && event["leg"] == "hint" && event["from"] == "X";
    traced_events(&with(scenario, "script", steps), "hints").iter().filter(is_batch).map(event_seconds).collect()
}

/// Follows Cassandra's `HintsCatalog.load` and `HintsService.startDispatch`. X restarts at 30 s and scans 10 s later.
#[test]
fn restarted_node_sends_hint_files_after_ten_seconds() {
    let restart = json!({ "at": "20s", "for": "10s", "crash": "X" });
    let steps = [with(announced_crash(&["C"]), "for", "25s"), put("X", "one"), restart];
    assert_eq!(hint_batch_times(with(one_region(), "settle", "40s"), &steps), [40.0]);
}

/// Follows Cassandra's `HintsDispatchTrigger.run`. The hint for key K is in flight from 10 s to 10.8 s, so the scan at
/// 10.5 s is skipped. The hint for key L is stored when its write times out, at 10.2 s. The scan at 15 s closes its
/// file, and the scan at 20 s sends it.
#[test]
fn scan_closes_no_hint_file_during_dispatch() {
    let scenario = with(one_region(), "cluster.hints", json!({ "scan_every": "never", "flush_every": "0s" }));
    let missing_c = |at: &str, key: &str| {
        with(with(with(put("X", "one"), "at", at), "put.key", key), "put.reaches", json!(["A", "B"]))
    };
    let scans =
        ["5s", "10s", "10500ms", "15s", "20s"].map(|at| json!({ "at": at, "run": { "task": "hints", "node": "X" } }));
    let steps = [&[missing_c("1s", "K"), missing_c("8200ms", "L")], &scans[..]].concat();
    assert_eq!(hint_batch_times(with(scenario, "network.within_region", "400ms"), &steps), [10.0, 20.0]);
}
