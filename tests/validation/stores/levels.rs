//! Tests consistency levels, pending replicas, and how writes are relayed to another region.

use dynamo_sim::check::Property;
use dynamo_sim::check::assumptions::Guarantee;

use super::*;
use crate::common::load_text;

#[test]
fn local_levels_are_unavailable_without_local_replicas() {
    let outcome = |operation| story(two_regions(), &[down(&["E2", "E3"]), operation]).last();
    for operation in [get, put] as [fn(&str, &'static str) -> Json; 2] {
        assert_eq!(outcome(operation("E1", "local_quorum")), UNAVAILABLE);
        assert_eq!(outcome(operation("E1", "each_quorum")), UNAVAILABLE);
        assert_eq!(outcome(operation("E1", "quorum")).0, "ok");
        assert_eq!(outcome(operation("E1", "local_one")), ("ok", 0));
    }
}

#[test]
fn an_unavailable_write_leaves_no_hint_and_a_local_one_hints_the_other_region() {
    let west = down(&["W1", "W2", "W3"]);
    let refused = story(two_regions(), &[west.clone(), put("E1", "quorum")]);
    assert_eq!((refused.last(), refused.end.hints_pending, refused.between_nodes().count()), (UNAVAILABLE, 0, 0));
    let local = story(two_regions(), &[west, put("E1", "local_quorum")]);
    assert_eq!((local.last(), local.stats("E1").hints_held, local.end.hints_pending), (("ok", 2), 3, 3));
    assert_eq!(local.receivers(Leg::WriteRequest), ["E2", "E3"]);
}

#[test]
fn each_quorum_tolerates_one_failure_in_each_region() {
    let outcome = |level| story(two_regions(), &[down(&["E3", "W3"]), put("E1", level)]).last();
    assert_eq!((outcome("each_quorum"), outcome("all")), (("ok", 81), UNAVAILABLE));
}

#[test]
fn level_one_crosses_to_another_region_and_local_one_does_not() {
    let outcome = |level| story(two_regions(), &[down(&["E1", "E2", "E3"]), get("E4", level)]).last();
    assert_eq!((outcome("local_one"), outcome("ONE")), (UNAVAILABLE, ("ok", 80)));
}

#[test]
fn a_write_is_sent_to_a_remote_region_once_and_acknowledged_by_each_replica() {
    for (level, latency) in [("local_quorum", 2), ("quorum", 80), ("each_quorum", 81), ("all", 81)] {
        let execution = story(two_regions(), &[put("E1", level)]);
        let crossings = |from, to| {
            execution.sent.iter().filter(|sent| sent.from.starts_with(from) && sent.to.starts_with(to)).count()
        };
        assert_eq!((execution.last(), crossings('E', 'W'), crossings('W', 'E')), (("ok", latency), 1, 3), "{level}");
    }
    let direct = with(two_regions(), "cluster.coordination.remote_writes", "direct");
    assert_eq!(story(direct, &[put("E1", "all")]).last(), ("ok", 80));
}

#[test]
fn an_unresponsive_forwarding_replica_makes_its_whole_region_miss_the_write() {
    let write = |key: u32| with(put("E1", "quorum"), "put.key", format!("k{key}"));
    let execution = story(
        with(with(two_regions(), "cluster.cpu", "0s"), "cluster.coordination.admission.limit", "unlimited"),
        &[silent("W1")].into_iter().chain((0..300).map(write)).collect::<Vec<_>>(),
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
fn with_pending(faults: &[Json], operation: Json) -> Story {
    let in_rack = |name| json!({ "name": name, "rack": "a" });
    let (pending, coordinator) =
        (json!({ "name": "P", "rack": "b", "member": false }), json!({ "name": "X", "capacity": 0 }));
    let nodes = json!([in_rack("A"), in_rack("B"), in_rack("C"), coordinator, pending]);
    let tokens = json!({ "tokens": { "A": [10], "B": [20], "C": [30] } });
    let cluster =
        json!({ "nodes": nodes, "ring": tokens, "detector": "perfect", "replication": { "n": { "per_region": 3 } } });
    let cut = json!({ "at": "0s", "cut": { "between": ["P", ["A", "B", "C"]] } });
    let join = json!({ "at": "0s", "join": { "node": "P", "via": "X" } });
    story(with(one_region(), "cluster", cluster), &[&[cut, join], faults, &[operation]].concat())
}

#[test]
fn a_pending_replica_raises_every_level_but_any_by_one() {
    let acks = json!({ "write_ack": { "P": "1ms", "A": "2ms", "B": "3ms", "C": "4ms" } });
    for (level, count) in [("any", 1), ("one", 2), ("quorum", 3), ("all", 4)] {
        assert_eq!(
            with_pending(&[], with(put("X", level), "put.legs", acks.clone())).last(),
            ("ok", 1 + count),
            "{level}"
        );
    }
}

#[test]
fn a_pending_replica_that_is_down_makes_writes_unavailable_and_not_reads() {
    let crash = [json!({ "at": "500ms", "crash": { "nodes": ["P", "C"] } })];
    assert_eq!(with_pending(&crash, put("X", "quorum")).last(), UNAVAILABLE);
    assert_eq!(with_pending(&crash, get("X", "quorum")).last(), ("ok", 2));
    assert!(!with_pending(&[], get("X", "all")).receivers(Leg::ReadRequest).contains(&"P"));
}

#[test]
fn level_any_succeeds_with_only_hints_and_even_without_them() {
    let steps = [down(&["A", "B", "C"]), put("X", "any")];
    let hinted = story(one_region(), &steps);
    assert_eq!((hinted.last(), hinted.stats("X").hints_held), (("ok", 0), 3));
    let without = with(one_region(), "cluster.hints", "off");
    assert_eq!(story(without.clone(), &steps).last(), ("ok", 2_000));
    let run = Scenario::from_text(&with(without, "script", &steps[..]).to_string()).unwrap().run().unwrap();
    assert_eq!(["lost.writes", "lost.never_stored"].map(|metric| run.metric(metric)), [Some(1.0); 2]);
}

#[test]
fn reads_and_writes_time_out_after_their_own_times() {
    let outcome = |operation| story(one_region(), &[silent("A"), operation]).last();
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
fn an_unknown_level_is_refused_with_the_levels_and_the_count() {
    let folder = crate::common::folder(&[]);
    for (r, allowed) in
        [("many", r#"allowed a count, "one", "#), (r#"{"count":"many"}"#, r#"allowed a count, "quorum", "#)]
    {
        folder.refused(&format!("validate smallest --set cluster.replication.r={r}"), 2, allowed);
    }
}
