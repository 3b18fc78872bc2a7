//! Tests the Riak preset: primary quorums, "not found" responses, tombstone reaping and bucket types.

use super::*;

/// Returns a scenario in which K has primaries A, B and C, and fallbacks D and E. X coordinates.
fn riak_scenario() -> Json {
    let owners = ["A", "B", "C", "D", "E"];
    let nodes = json!(["A", "B", "C", "D", "E", { "name": "X", "capacity": 0 }]);
    let cluster = json!({ "nodes": nodes, "ring": { "owners": owners }, "detector": "perfect", "anti_entropy": "off",
        "coordination": { "write_coordinator": "contacted" } });
    with(with(one_region(), "store", "riak-3"), "cluster", cluster)
}

fn quorum_with_primaries(count: u32) -> Json {
    json!([2, { "count": count, "of": "owners" }])
}

#[test]
fn fallbacks_return_not_found_unless_primaries_are_required() {
    let late_primary = |r: Json| with(get("X", r), "get.legs", json!({ "read_response": { "C": "9ms" } }));
    assert_eq!(
        simulate(riak_scenario(), &[announced_crash(&["A", "B"]), late_primary(quorum_with_primaries(2))])
            .last_outcome(),
        UNAVAILABLE
    );
    let from_fallbacks = simulate(riak_scenario(), &[announced_crash(&["A", "B"]), late_primary(json!(2))]);
    assert_eq!((from_fallbacks.last_outcome(), from_fallbacks.last_read_values().len()), (("ok", 2), 0));
    assert_eq!(
        simulate(riak_scenario(), &[announced_crash(&["A", "B"]), late_primary(quorum_with_primaries(1))])
            .last_read_values(),
        ["old"]
    );
}

/// Reads K when only `holder` has the value. A, B and C respond in that order.
fn read_with_single_holder(holder: &str, r: u32, not_found: &str) -> Execution {
    let others: Vec<&str> = ["A", "B", "C"].into_iter().filter(|node| *node != holder).collect();
    let read = with(get("X", r), "get.legs", json!({ "read_response": { "A": "1ms", "B": "2ms", "C": "3ms" } }));
    simulate(
        with(riak_scenario(), "cluster.reads.not_found", not_found),
        &[json!({ "at": "0s", "wipe": { "nodes": others } }), read],
    )
}

#[test]
fn not_found_handling_follows_configuration() {
    for (not_found, latency, values) in [("counts", 2, 0), ("waits", 4, 1), ("majority", 3, 0)] {
        let execution = read_with_single_holder("C", 1, not_found);
        assert_eq!(
            (execution.last_outcome(), execution.last_read_values().len()),
            (("ok", latency), values),
            "{not_found}"
        );
    }
}

#[test]
fn read_with_too_few_values_fails_but_still_repairs() {
    let execution = read_with_single_holder("A", 2, "waits");
    assert_eq!((execution.last_outcome(), &execution.end.stored_keys[..3]), (("too_few_replicas", 4), &[1, 1, 1][..]));
}

#[test]
fn fallback_counts_for_w_but_not_pw() {
    let acks = json!({ "write_ack": { "A": "1ms", "D": "2ms", "C": "3ms" } });
    let latency = |w: Json| {
        simulate(riak_scenario(), &[announced_crash(&["B"]), with(put("X", w), "put.legs", acks.clone())])
            .last_outcome()
    };
    assert_eq!((latency(json!(2)), latency(quorum_with_primaries(2))), (("ok", 3), ("ok", 4)));
}

fn count_tombstones(steps: &[Json], settle: &str) -> u64 {
    let delete = json!({ "at": "1s", "client": "ann", "delete": { "key": "K", "via": "X" } });
    simulate(with(riak_scenario(), "settle", settle), &[&[delete], steps].concat()).end.stored_keys.iter().sum()
}

#[test]
fn tombstones_are_reaped_three_seconds_after_complete_delete() {
    assert_eq!((count_tombstones(&[], "2.9s"), count_tombstones(&[], "3.1s")), (3, 0));
}

#[test]
fn tombstones_remain_until_get_sees_them_on_all_primaries() {
    let (outage, read) = (with(announced_crash(&["C"]), "for", "10s"), |at| with(get("X", 2), "at", at));
    assert_eq!(count_tombstones(&[outage.clone(), read("5s")], "10min"), 3);
    // The fallback has handed off by then.
    let after = [outage, read("140s")];
    assert_eq!((count_tombstones(&after, "2.9s"), count_tombstones(&after, "3.1s")), (3, 0));
}

fn fixture(name: &str) -> Scenario {
    Scenario::load(crate::common::root().join(format!("tests/data/stores/riak/{name}.json"))).unwrap()
}

#[test]
fn long_partition_loses_updates_unless_siblings_are_kept() {
    let run = fixture("allow-mult-false").set("cluster.versioning", "newest_sibling").unwrap().run().unwrap();
    assert!(run.status() == Status::Violated && (0.15..0.45).contains(&run.metric("lost.fraction").unwrap()));
    assert_eq!(fixture("allow-mult-false").run().unwrap().metric("lost.writes"), Some(0.0));
}

#[test]
fn short_partition_fails_no_operations() {
    let run = fixture("short-cut").run().unwrap();
    assert_eq!(run.metric("ops.success"), Some(1.0));
    assert!(run.details(120).contains("delayed or dropped"));
}

#[test]
fn disabling_dvv_loses_nothing_but_keeps_many_siblings() {
    let run = fixture("no-dvv").run().unwrap();
    assert!(run.metric("lost.writes") == Some(0.0) && (9.0..13.0).contains(&run.metric("siblings.mean").unwrap()));
}

/// The clock of A is an hour ahead when it stamps the first write. Bob writes later, through B.
#[test]
fn newest_sibling_uses_timestamps_only_for_concurrent_writes() {
    let outcome = |versioning: &str, context: &str| {
        let bob = |at, step| with(with(step, "at", at), "client", "bob");
        let second = with(with(put("B", 3), "put.value", "newer"), "put.context", context);
        let skew = json!({ "at": "0s", "skew": { "nodes": "A", "by": "1h" } });
        let steps = [skew, put("A", 3), bob("2s", get("B", 3)), bob("3s", second), bob("4s", get("B", 3))];
        simulate(with(riak_scenario(), "cluster.versioning", versioning), &steps).last_read_values().join(" ")
    };
    assert_eq!(outcome("newest_sibling", "last_read"), "newer");
    assert_eq!(outcome("newest_sibling", "none"), "new");
    assert_eq!(outcome("last_write_wins", "last_read"), "new");
}

#[test]
fn discarded_sibling_counts_as_lost_unlike_lww_overwrite() {
    let lost = |versioning: &str| {
        let script = [put("A", 3), with(with(put("B", 3), "at", "2s"), "client", "bob")];
        let scenario = with(with(riak_scenario(), "cluster.versioning", versioning), "script", script);
        Scenario::from_text(&scenario.to_string()).unwrap().run().unwrap().metric("lost.writes").unwrap()
    };
    assert_eq!(["newest_sibling", "last_write_wins", "dotted"].map(lost), [1.0, 0.0, 0.0]);
}

#[test]
fn put_is_forwarded_to_replica_that_answers_poll() {
    let scenario = with(with(riak_scenario(), "cluster.coordination", Json::Null), "cluster.detector", Json::Null);
    let scenario = with(scenario, "cluster.replication.dw", 1);
    for paused in [["A", "B"], ["A", "C"], ["B", "C"]] {
        let pause = json!({ "at": "0s", "pause": { "nodes": paused } });
        // One hop each for the poll, its response and the forwarded put.
        assert_eq!(simulate(scenario.clone(), &[pause, put("X", 1)]).last_outcome(), ("ok", 3));
    }
}

/// The recreated key has no causal link to the original, whose tombstone has been reaped.
#[test]
fn read_of_twice_deleted_key_is_not_stale() {
    let delete = json!({ "client": "ann", "delete": { "key": "K", "via": "A" } });
    let steps = [get("A", 3), delete.clone(), get("B", 3), put("B", 3), get("B", 3), delete, get("B", 3)];
    let script: Vec<Json> =
        steps.into_iter().zip(1..).map(|(step, turn)| with(step, "at", format!("{turn}0s"))).collect();
    let run = Scenario::from_text(&with(riak_scenario(), "script", script).to_string()).unwrap().run().unwrap();
    assert_eq!(run.metric("stale.reads"), Some(0.0));
}

#[test]
fn one_repair_delivers_all_missing_siblings() {
    for (mode, latency) in [("async", 2), ("blocking", 4)] {
        let mut scenario = with(one_region(), "store", Json::Null);
        scenario["cluster"] = json!({ "nodes": ["A", "B", "C"], "versioning": "dotted", "hints": "off", "anti_entropy": "off",
            "read_repair": { "mode": mode } });
        let write = |client: &str| with(with(put("A", 3), "client", client), "put.value", client);
        let wipe = json!({ "at": "2s", "wipe": { "nodes": "C" } });
        let execution = simulate(scenario, &[write("x"), write("y"), write("z"), wipe, with(get("A", 3), "at", "3s")]);
        let repairs = execution.sent.iter().map(|sent| sent.message.repaired().len()).filter(|versions| *versions > 0);
        assert_eq!((repairs.collect::<Vec<_>>(), execution.stats("A").repairs_sent), (vec![3], 1), "{mode}");
        assert_eq!(execution.last_outcome(), ("ok", latency), "{mode}");
    }
}

/// With `last_write_wins`, a real vnode keeps the last write to arrive (`prepare_blind_put`), which is not modelled.
/// Riak's `allow_mult: false` is modelled, as `newest_sibling`, and so gets no notice.
#[test]
fn last_write_wins_is_reported_as_modelling_gap() {
    let is_reported = |versioning: &str| {
        let scenario = json!({ "version": 2, "store": "riak-3", "duration": "1s", "cluster": { "nodes": 5, "versioning": versioning },
            "clients": [{ "rate": "10/s" }] });
        crate::common::run_text(&scenario.to_string(), &[])
            .output
            .contains("differs from Riak 3: with `last_write_wins`")
    };
    assert_eq!(["last_write_wins", "newest_sibling", "dotted"].map(is_reported), [true, false, false]);
}
