//! Tests when the stores wait and when they do not: reconnects, replacements, drains, handoffs and failed writes.

use super::*;
use crate::common::{Invocation, read_json, run_text, scenario_digest};

fn run(scenario: Json, steps: &[Json]) -> Invocation {
    run_text(&with(with(scenario, "cluster.cpu", "0s"), "script", steps).to_string(), &[])
}

/// Schedules an operation at `at` and expects it to end with `outcome` after `ms` milliseconds.
fn expect_outcome(step: Json, at: &str, outcome: &str, ms: u64) -> Json {
    let expected = json!({ "outcome": outcome, "latency": format!("{ms}ms") });
    with(with(with(step, "at", at), "client", format!("c{at}")), "expect", expected)
}

#[test]
fn requests_late_in_long_partition_succeed_after_reconnect() {
    // A and C hear of each other through B, and abandon their connection after 30 s.
    let cut = json!({ "at": "1s", "for": "60s", "cut": { "between": ["A", "C"] } });
    let passes = |last: Json| _ = run(one_region(), &[cut.clone(), put("A", 2), last]).assert_success();
    passes(expect_outcome(put("A", 3), "60s", "ok", 1_502));
    passes(expect_outcome(put("A", 3), "59s", "timeout", 2_000));
    // A tries to reconnect every 1.5 s, so a read's 5 s timeout allows three attempts. The read then finds C stale,
    // which adds a second round and a repair.
    passes(expect_outcome(get("A", 3), "57s", "ok", 4_506));
}

fn scenario_with_spare(store: &str) -> Json {
    json!({ "version": 2, "store": store, "settle": "40s", "cluster": { "nodes": 3, "spares": 1 },
        "network": { "within_region": "1ms", "client": "0s" }, "keys": { "K": { "value": "old" } } })
}

fn run_replacement(store: &str) -> Invocation {
    let replace = json!({ "at": "2s", "replace": { "node": "n3", "with": "n4" } });
    run(with(scenario_with_spare(store), "duration", "150s"), &[announced_crash(&["n3"]), put("n1", 2), replace])
}

#[test]
fn cassandra_drops_hints_for_replaced_node() {
    let hints = |store| {
        ["created", "delivered", "expired"].map(|counter| run_replacement(store).metric(&format!("hints.{counter}")))
    };
    assert_eq!([hints("cassandra-4.1"), hints("scylladb-6")], [[1.0, 0.0, 1.0], [1.0, 1.0, 0.0]]);
}

#[test]
fn replacement_waits_one_minute_before_ring_delay() {
    assert!((90e3..96e3).contains(&run_replacement("cassandra-5.0").metric("movement.time_ms")));
    let replace = json!({ "at": "2s", "replace": { "node": "n3", "with": "n4" } });
    let scenario = || scenario_with_spare("cassandra-4.1");
    run(scenario(), &[with(announced_crash(&["n3"]), "for", "30s"), replace.clone()])
        .assert_prints("to be replaced is still up");
    run(with(scenario(), "duration", "5s"), &[announced_crash(&["n3"]), replace]).assert_prints("replacement_wait");
}

#[test]
fn speculative_retry_delay_updates_once_per_read_timeout() {
    let file = with(read_json("tests/data/stores/short-timeout.json"), "duration", "23s");
    let digest = |hedge| scenario_digest(&file, &[("cluster.reads.hedge", hedge)]);
    assert_eq!(digest("{}"), digest(r#"{"every":"500ms"}"#));
    assert_eq!(digest(r#""90p""#), digest(r#"{"percentile":0.9,"every":"500ms","warm":false}"#));
    assert_ne!(digest("{}"), digest(r#"{"every":"5s"}"#));
}

#[test]
fn cassandra_5_drain_finishes_requests_and_refuses_new_ones() {
    let slow = |store: &str| with(with(one_region(), "store", store), "cluster.storage.write", "250ms");
    let stop = || with(announced_crash(&["X"]), "at", "1010ms");
    let write = |outcome, ms| expect_outcome(put("X", 3), "1s", outcome, ms);
    run(slow("cassandra-4.1"), &[write("timeout", 10), stop()]).assert_success();
    // The draining node polls every 100 ms.
    let refused = expect_outcome(get("X", 1), "1300ms", "no_coordinator", 0);
    run(slow("cassandra-5.0"), &[write("ok", 252), stop(), refused]).assert_success();
    let impatient = with(slow("cassandra-5.0"), "cluster.membership.drain_timeout", "150ms");
    run(impatient, &[write("timeout", 160), stop()]).assert_success();
    let back = || expect_outcome(get("X", 1), "9s", "ok", 2);
    run(slow("cassandra-5.0"), &[write("timeout", 60), with(stop(), "for", "50ms"), back()]).assert_success();
    let restart = json!({ "at": "1050ms", "restart": { "nodes": "X" } });
    run(slow("cassandra-5.0"), &[write("timeout", 50), stop(), restart, back()]).assert_success();
}

#[test]
fn riak_starts_eight_handoffs_every_ten_seconds() {
    // A join moves 12 partitions to the fifth node, and its leave moves 48. At eight per 10 s tick, that is 2 or 6
    // ticks.
    for (step, nodes, ticks) in [("join", 4, 2.0), ("leave", 5, 6.0)] {
        let scenario = with(scenario_with_spare("riak-3"), "cluster.nodes", nodes);
        let seconds = run(scenario, &[json!({ "at": "1s", step: { "node": "n5" } })]).metric("movement.time_ms") / 1e3;
        assert!((10.0 * ticks..10.0 * ticks + 6.0).contains(&seconds), "{step}: {seconds}");
    }
}

#[test]
fn write_fails_early_when_too_many_replicas_fail() {
    let broken = |nodes: &[&str]| json!({ "at": "0s", "disk_error": { "nodes": nodes, "on": "write" } });
    for store in ["cassandra-4.1", "scylladb-6", "riak-3"] {
        run(scenario_with_spare(store), &[broken(&["n2", "n3"]), expect_outcome(put("n1", 3), "1s", "timeout", 2)])
            .assert_success();
    }
    let scenario = || with(one_region(), "duration", "5s");
    run(scenario(), &[broken(&["B"]), expect_outcome(put("X", 2), "1s", "ok", 2)]).assert_success();
    let failed =
        run(scenario(), &[broken(&["B"]), unannounced_crash("C"), expect_outcome(put("X", 3), "1s", "timeout", 2)]);
    assert_eq!(failed.assert_success().metric("hints.created"), 2.0, "the silent replica still gets its hint");
}

#[test]
fn riak_rejects_put_beyond_100_siblings() {
    for versioning in ["dotted", "vector_clock"] {
        let blind = || with(put("n1", 3), "put.context", "none");
        let expects = |step, at: &str, outcome: &str| with(with(step, "at", at), "expect.outcome", outcome);
        // The initial value is the first sibling.
        let mut steps: Vec<_> = (0..99).map(|at| expects(blind(), &format!("{}ms", 1_000 + 10 * at), "ok")).collect();
        steps.extend([
            expects(blind(), "3s", "refused"),
            expects(get("n1", 3), "4s", "ok"),
            expects(put("n1", 3), "5s", "ok"),
        ]);
        run(with(scenario_with_spare("riak-3"), "cluster.versioning", versioning), &steps).assert_success();
    }
}
