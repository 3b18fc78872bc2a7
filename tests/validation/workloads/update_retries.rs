//! Tests that an update whose put is refused restarts from its get.

use super::*;

/// Returns a scenario in which four sessions update one key in lockstep. Each round takes 4 ms and has one winner.
fn contended_updates(retries: &str) -> Scenario {
    let set = [
        ("cluster.coordination.conflicts", "refused"),
        ("network.client", "1ms"),
        ("clients.u.arrival", "closed"),
        ("clients.u.count", "4"),
        ("clients.u.operations", "1"),
        ("clients.u.keys", r#"{ "only": ["K"] }"#),
        ("clients.u.mix", r#"{ "update": 1 }"#),
        ("clients.u.retries", &format!(r#"{{ "on": ["refused"], {retries} }}"#)),
    ];
    with_overrides(ideal_scenario(&set), &CHECKED)
}

#[test]
fn retried_update_reads_again_and_counts_once() {
    let metrics = ["update.count", "update.success", "get.count", "put.count", "update.tries", "update.latency.max"];
    for (retries, expected) in [
        (r#""times": 3"#, [4.0, 1.0, 10.0, 10.0, 2.5, 16.0]),
        (r#""times": 1"#, [4.0, 0.5, 7.0, 7.0, 1.75, 8.0]),
        (r#""times": 3, "backoff": { "base": "10ms", "jitter": "none" }"#, [4.0, 1.0, 10.0, 10.0, 2.5, 86.0]),
        // The requests of a restarted update earn no retry budget tokens.
        (r#""times": 3, "budget": { "ratio": 1, "burst": 2 }"#, [4.0, 0.5, 6.0, 6.0, 1.5, 8.0]),
    ] {
        let run = run_passing(contended_updates(retries));
        assert_eq!(metrics.map(|name| run.metric(name).unwrap()), expected, "{retries}");
    }
}

#[test]
fn retried_update_increments_counter_once() {
    let read = r#"[{ "at": "1s", "client": "ann", "get": { "key": "K" }, "expect": { "values": ["4"] } }]"#;
    run_passing(with_overrides(
        contended_updates(r#""times": 3"#),
        &[("clients.u.data", "counter"), ("clients.u.preload", "false"), ("script", read)],
    ));
}
