//! Tests when the stores wait and when they do not: reconnects, replacements, drains, handoffs and failed writes.

use super::*;
use crate::common::{Invocation, digest_of, read_json, run_text};

fn run(scenario: Json, steps: &[Json]) -> Invocation {
    run_text(&with(with(scenario, "cluster.cpu", "0s"), "script", steps).to_string(), &[])
}

/// Schedules an operation at `at` and expects it to end with `outcome` after `ms` milliseconds.
fn ends(step: Json, at: &str, outcome: &str, ms: u64) -> Json {
    let expected = json!({ "outcome": outcome, "latency": format!("{ms}ms") });
    with(with(with(step, "at", at), "client", format!("c{at}")), "expect", expected)
}

#[test]
fn requests_from_the_end_of_a_long_cut_succeed_with_the_new_connection() {
    // A and C hear of each other through B, and abandon their connection after 30 s.
    let cut = json!({ "at": "1s", "for": "60s", "cut": { "between": ["A", "C"] } });
    let passes = |last: Json| _ = run(one_region(), &[cut.clone(), put("A", 2), last]).must_pass();
    passes(ends(put("A", 3), "60s", "ok", 1_502));
    passes(ends(put("A", 3), "59s", "timeout", 2_000));
    // A read has time for three attempts. It then finds C stale, which adds a second round and a repair.
    passes(ends(get("A", 3), "57s", "ok", 4_506));
}

fn with_spare(store: &str) -> Json {
    json!({ "version": 1, "store": store, "settle": "40s", "cluster": { "nodes": 3, "spares": 1 },
        "network": { "within_region": "1ms", "client": "0s" }, "keys": { "K": { "value": "old" } } })
}

fn replaced(store: &str) -> Invocation {
    let replace = json!({ "at": "2s", "replace": { "node": "n3", "with": "n4" } });
    run(with(with_spare(store), "duration", "150s"), &[down(&["n3"]), put("n1", 2), replace])
}

#[test]
fn cassandra_gives_the_hints_for_a_replaced_node_to_nobody() {
    let hints =
        |store| ["created", "delivered", "expired"].map(|counter| replaced(store).metric(&format!("hints.{counter}")));
    assert_eq!([hints("cassandra-4.1"), hints("scylladb-6")], [[1.0, 0.0, 1.0], [1.0, 1.0, 0.0]]);
}

#[test]
fn a_replacement_sleeps_for_a_minute_before_the_ring_delay() {
    assert!((90e3..96e3).contains(&replaced("cassandra-5.0").metric("movement.time_ms")));
    let replace = json!({ "at": "2s", "replace": { "node": "n3", "with": "n4" } });
    let scenario = || with_spare("cassandra-4.1");
    run(scenario(), &[with(down(&["n3"]), "for", "30s"), replace.clone()]).must_say("that node is alive");
    run(with(scenario(), "duration", "5s"), &[down(&["n3"]), replace]).must_say("replacement_wait");
}

#[test]
fn the_delay_of_speculative_retries_is_renewed_once_in_each_read_timeout() {
    let file = with(read_json("tests/data/stores/short-timeout.json"), "duration", "23s");
    let digest = |hedge| digest_of(&file, &[("cluster.reads.hedge", hedge)]);
    assert_eq!(digest("{}"), digest(r#"{"every":"500ms"}"#));
    assert_eq!(digest(r#""90p""#), digest(r#"{"percentile":0.9,"every":"500ms","warm":false}"#));
    assert_ne!(digest("{}"), digest(r#"{"every":"5s"}"#));
}

#[test]
fn a_drained_cassandra_5_finishes_its_requests_and_refuses_new_ones() {
    let slow = |store: &str| with(with(one_region(), "store", store), "cluster.storage.write", "250ms");
    let stop = || with(down(&["X"]), "at", "1010ms");
    let write = |outcome, ms| ends(put("X", 3), "1s", outcome, ms);
    run(slow("cassandra-4.1"), &[write("timeout", 10), stop()]).must_pass();
    // The draining node polls every 100 ms.
    let refused = ends(get("X", 1), "1300ms", "no_coordinator", 0);
    run(slow("cassandra-5.0"), &[write("ok", 252), stop(), refused]).must_pass();
    let impatient = with(slow("cassandra-5.0"), "cluster.membership.drain_timeout", "150ms");
    run(impatient, &[write("timeout", 160), stop()]).must_pass();
    let back = || ends(get("X", 1), "9s", "ok", 2);
    run(slow("cassandra-5.0"), &[write("timeout", 60), with(stop(), "for", "50ms"), back()]).must_pass();
    let restart = json!({ "at": "1050ms", "restart": { "nodes": "X" } });
    run(slow("cassandra-5.0"), &[write("timeout", 50), stop(), restart, back()]).must_pass();
}

#[test]
fn riak_begins_eight_handoffs_every_ten_seconds() {
    // A fifth node takes 12 partitions, and its leave moves 48.
    for (step, nodes, ticks) in [("join", 4, 2.0), ("leave", 5, 6.0)] {
        let scenario = with(with_spare("riak-3"), "cluster.nodes", nodes);
        let seconds = run(scenario, &[json!({ "at": "1s", step: { "node": "n5" } })]).metric("movement.time_ms") / 1e3;
        assert!((10.0 * ticks..10.0 * ticks + 6.0).contains(&seconds), "{step}: {seconds}");
    }
}

#[test]
fn a_write_fails_as_soon_as_too_many_replicas_have() {
    let broken = |nodes: &[&str]| json!({ "at": "0s", "disk_error": { "nodes": nodes, "on": "write" } });
    for store in ["cassandra-4.1", "scylladb-6", "riak-3"] {
        run(with_spare(store), &[broken(&["n2", "n3"]), ends(put("n1", 3), "1s", "timeout", 2)]).must_pass();
    }
    let scenario = || with(one_region(), "duration", "5s");
    run(scenario(), &[broken(&["B"]), ends(put("X", 2), "1s", "ok", 2)]).must_pass();
    let failed = run(scenario(), &[broken(&["B"]), silent("C"), ends(put("X", 3), "1s", "timeout", 2)]);
    assert_eq!(failed.must_pass().metric("hints.created"), 2.0, "the silent replica still gets its hint");
}

#[test]
fn riak_refuses_the_put_that_would_make_a_hundred_and_one_siblings() {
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
        run(with(with_spare("riak-3"), "cluster.versioning", versioning), &steps).must_pass();
    }
}
