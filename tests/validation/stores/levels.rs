//! Tests consistency levels, pending replicas, and how writes are relayed to another region.

use dynamo_sim_core::check::{Guarantee, Property};

use super::*;
use crate::common::load_text;

#[test]
fn local_levels_are_unavailable_without_local_replicas() {
    let outcome = |operation| simulate(two_regions(), &[announced_crash(&["E2", "E3"]), operation]).last_outcome();
    for operation in [get, put] as [fn(&str, &'static str) -> Json; 2] {
        assert_eq!(outcome(operation("E1", "local_quorum")), UNAVAILABLE);
        assert_eq!(outcome(operation("E1", "each_quorum")), UNAVAILABLE);
        assert_eq!(outcome(operation("E1", "quorum")).0, "ok");
        assert_eq!(outcome(operation("E1", "local_one")), ("ok", 0));
    }
}

#[test]
fn unavailable_write_stores_no_hint_but_local_quorum_does() {
    let west = announced_crash(&["W1", "W2", "W3"]);
    let refused = simulate(two_regions(), &[west.clone(), put("E1", "quorum")]);
    assert_eq!(
        (refused.last_outcome(), refused.end.hints_pending, refused.internode_messages().count()),
        (UNAVAILABLE, 0, 0)
    );
    let local = simulate(two_regions(), &[west, put("E1", "local_quorum")]);
    assert_eq!((local.last_outcome(), local.stats("E1").hints_held, local.end.hints_pending), (("ok", 2), 3, 3));
    assert_eq!(local.receivers(Leg::WriteRequest), ["E2", "E3"]);
}

#[test]
fn each_quorum_tolerates_one_failure_in_each_region() {
    let outcome = |level| simulate(two_regions(), &[announced_crash(&["E3", "W3"]), put("E1", level)]).last_outcome();
    assert_eq!((outcome("each_quorum"), outcome("all")), (("ok", 81), UNAVAILABLE));
}

#[test]
fn level_one_crosses_regions_but_local_one_does_not() {
    let outcome =
        |level| simulate(two_regions(), &[announced_crash(&["E1", "E2", "E3"]), get("E4", level)]).last_outcome();
    assert_eq!((outcome("local_one"), outcome("ONE")), (UNAVAILABLE, ("ok", 80)));
}

#[test]
fn write_crosses_regions_once_and_each_replica_acks() {
    for (level, latency) in [("local_quorum", 2), ("quorum", 80), ("each_quorum", 81), ("all", 81)] {
        let execution = simulate(two_regions(), &[put("E1", level)]);
        let crossings = |from, to| {
            execution.sent.iter().filter(|sent| sent.from.starts_with(from) && sent.to.starts_with(to)).count()
        };
        assert_eq!(
            (execution.last_outcome(), crossings('E', 'W'), crossings('W', 'E')),
            (("ok", latency), 1, 3),
            "{level}"
        );
    }
    let direct = with(two_regions(), "cluster.coordination.remote_writes", "direct");
    assert_eq!(simulate(direct, &[put("E1", "all")]).last_outcome(), ("ok", 80));
}

#[test]
fn unresponsive_relay_makes_its_region_miss_write() {
    let write = |key: u32| with(put("E1", "quorum"), "put.key", format!("k{key}"));
    let execution = simulate(
        with(with(two_regions(), "cluster.cpu", "0s"), "cluster.coordination.admission.limit", "unlimited"),
        &[unannounced_crash("W1")].into_iter().chain((0..300).map(write)).collect::<Vec<_>>(),
    );
    let ended = |outcome: &str, ms: u64| {
        let steps = execution.end.steps.iter();
        steps
            .filter(|step| (step.outcome.unwrap().word(), step.latency.unwrap().0) == (outcome, ms * 1_000_000))
            .count() as u64
    };
    let (late, ok) = (ended("timeout", 2_000), ended("ok", 80));
    assert!(late + ok == 300 && (68..=132).contains(&late), "{late} and {ok}");
    assert_eq!(execution.stats("E1").hints_created, 3 * late + ok);
}

/// Runs `operation` while P is joining. P is alone in its rack, so it gains every range. It is partitioned from the
/// owners, so it stays pending.
fn simulate_with_pending_replica(faults: &[Json], operation: Json) -> Execution {
    let in_rack = |name| json!({ "name": name, "rack": "a" });
    let (pending, coordinator) =
        (json!({ "name": "P", "rack": "b", "member": false }), json!({ "name": "X", "capacity": 0 }));
    let nodes = json!([in_rack("A"), in_rack("B"), in_rack("C"), coordinator, pending]);
    let tokens = json!({ "tokens": { "A": [10], "B": [20], "C": [30] } });
    let cluster = json!({ "nodes": nodes, "ring": tokens, "detector": "perfect", "replication": { "n": { "per_region": 3 } },
        "membership": { "seeds": ["X"] } });
    let cut = json!({ "at": "0s", "cut": { "between": ["P", ["A", "B", "C"]] } });
    let join = json!({ "at": "0s", "join": { "node": "P", "via": "X" } });
    simulate(with(one_region(), "cluster", cluster), &[&[cut, join], faults, &[operation]].concat())
}

#[test]
fn pending_replica_raises_write_levels_except_any() {
    let acks = json!({ "write_ack": { "P": "1ms", "A": "2ms", "B": "3ms", "C": "4ms" } });
    for (level, count) in [("any", 1), ("one", 2), ("quorum", 3), ("all", 4)] {
        assert_eq!(
            simulate_with_pending_replica(&[], with(put("X", level), "put.legs", acks.clone())).last_outcome(),
            ("ok", 1 + count),
            "{level}"
        );
    }
}

#[test]
fn crashed_pending_replica_fails_writes_but_not_reads() {
    let crash = [json!({ "at": "500ms", "crash": { "nodes": ["P", "C"] } })];
    assert_eq!(simulate_with_pending_replica(&crash, put("X", "quorum")).last_outcome(), UNAVAILABLE);
    assert_eq!(simulate_with_pending_replica(&crash, get("X", "quorum")).last_outcome(), ("ok", 2));
    assert!(!simulate_with_pending_replica(&[], get("X", "all")).receivers(Leg::ReadRequest).contains(&"P"));
}

#[test]
fn level_any_succeeds_without_live_replicas() {
    let steps = [announced_crash(&["A", "B", "C"]), put("X", "any")];
    let hinted = simulate(one_region(), &steps);
    assert_eq!((hinted.last_outcome(), hinted.stats("X").hints_held), (("ok", 0), 3));
    let without = with(one_region(), "cluster.hints", "off");
    assert_eq!(simulate(without.clone(), &steps).last_outcome(), ("ok", 2_000));
    let run = Scenario::from_text(&with(without, "script", &steps[..]).to_string()).unwrap().run().unwrap();
    assert_eq!(["lost.writes", "lost.never_stored"].map(|metric| run.metric(metric)), [Some(1.0); 2]);
}

#[test]
fn reads_and_writes_have_separate_timeouts() {
    let outcome = |operation| simulate(one_region(), &[unannounced_crash("A"), operation]).last_outcome();
    assert_eq!((outcome(get("X", "all")), outcome(put("X", "all"))), (("timeout", 5_000), ("timeout", 2_000)));
}

#[test]
fn local_quorums_guarantee_fresh_reads_only_within_a_region() {
    let is_regular = |write: Json, read: Json| {
        let plain =
            with(with(two_regions(), "cluster.versioning", "dotted"), "cluster.deletes.tombstone.keep", "forever");
        let loaded = load_text(&with(plain, "script", [write, read]).to_string(), &[]);
        loaded.settings[0].spec.guarantee(Property::Regular) == Guarantee::Guaranteed
    };
    assert!(is_regular(put("E1", "local_quorum"), get("E2", "local_quorum")));
    assert!(!is_regular(put("E1", "local_quorum"), get("W1", "local_quorum")));
    assert!(is_regular(put("E1", "each_quorum"), get("W1", "local_quorum")));
    assert!(!is_regular(put("E1", "quorum"), get("W1", "local_quorum")));
    assert!(is_regular(put("E1", "quorum"), get("W1", "quorum")));
    assert!(!is_regular(put("E1", "any"), get("E1", "all")));
}

#[test]
fn unknown_level_error_lists_allowed_values() {
    let folder = crate::common::folder(&[]);
    for (r, allowed) in
        [("many", r#"expected a count, "one", "#), (r#"{"count":"many"}"#, r#"expected a count, "quorum" or "all""#)]
    {
        folder.assert_refused(&format!("validate smallest --set cluster.replication.r={r}"), 2, allowed);
    }
}
