//! Tests the Riak preset: primary quorums, "not found" responses, tombstone reaping and bucket types.

use super::*;

/// Returns a scenario in which K has primaries A, B and C, and fallbacks D and E. X coordinates.
fn riak() -> Json {
    let owners = ["A", "B", "C", "D", "E"];
    let nodes = json!(["A", "B", "C", "D", "E", { "name": "X", "capacity": 0 }]);
    let cluster = json!({ "nodes": nodes, "ring": { "owners": owners }, "detector": "perfect", "anti_entropy": "off",
        "coordination": { "write_coordinator": "contacted" } });
    with(with(one_region(), "store", "riak-3"), "cluster", cluster)
}

fn and_of_primaries(count: u32) -> Json {
    json!([2, { "count": count, "of": "owners" }])
}

#[test]
fn fallbacks_answer_not_found_unless_primaries_are_required() {
    let late_primary = |r: Json| with(get("X", r), "get.legs", json!({ "read_response": { "C": "9ms" } }));
    assert_eq!(story(riak(), &[down(&["A", "B"]), late_primary(and_of_primaries(2))]).last(), UNAVAILABLE);
    let from_fallbacks = story(riak(), &[down(&["A", "B"]), late_primary(json!(2))]);
    assert_eq!((from_fallbacks.last(), from_fallbacks.read().len()), (("ok", 2), 0));
    assert_eq!(story(riak(), &[down(&["A", "B"]), late_primary(and_of_primaries(1))]).read(), ["old"]);
}

/// Reads K when only `holder` has the value. A, B and C respond in that order.
fn only_at(holder: &str, r: u32, not_found: &str) -> Story {
    let others: Vec<&str> = ["A", "B", "C"].into_iter().filter(|node| *node != holder).collect();
    let read = with(get("X", r), "get.legs", json!({ "read_response": { "A": "1ms", "B": "2ms", "C": "3ms" } }));
    story(
        with(riak(), "cluster.reads.not_found", not_found),
        &[json!({ "at": "0s", "wipe": { "nodes": others } }), read],
    )
}

#[test]
fn not_found_counts_towards_r_is_ignored_or_needs_a_majority_as_configured() {
    for (not_found, latency, values) in [("counts", 2, 0), ("waits", 4, 1), ("majority", 3, 0)] {
        let execution = only_at("C", 1, not_found);
        assert_eq!((execution.last(), execution.read().len()), (("ok", latency), values), "{not_found}");
    }
}

#[test]
fn a_read_at_r_2_that_finds_one_value_fails_but_still_repairs() {
    let execution = only_at("A", 2, "waits");
    assert_eq!((execution.last(), &execution.end.stored_keys[..3]), (("too_few_replicas", 4), &[1, 1, 1][..]));
}

#[test]
fn a_fallback_counts_for_w_and_not_for_pw() {
    let acks = json!({ "write_ack": { "A": "1ms", "D": "2ms", "C": "3ms" } });
    let latency = |w: Json| story(riak(), &[down(&["B"]), with(put("X", w), "put.legs", acks.clone())]).last();
    assert_eq!((latency(json!(2)), latency(and_of_primaries(2))), (("ok", 3), ("ok", 4)));
}

fn tombstones(steps: &[Json], settle: &str) -> u64 {
    let delete = json!({ "at": "1s", "client": "ann", "delete": { "key": "K", "via": "X" } });
    story(with(riak(), "settle", settle), &[&[delete], steps].concat()).end.stored_keys.iter().sum()
}

#[test]
fn tombstones_go_three_seconds_after_a_delete_that_all_primaries_have() {
    assert_eq!((tombstones(&[], "2.9s"), tombstones(&[], "3.1s")), (3, 0));
}

#[test]
fn tombstones_of_an_outage_stay_until_a_get_finds_them_at_all_primaries() {
    let (outage, read) = (with(down(&["C"]), "for", "10s"), |at| with(get("X", 2), "at", at));
    assert_eq!(tombstones(&[outage.clone(), read("5s")], "10min"), 3);
    // The fallback has handed off by then.
    let after = [outage, read("140s")];
    assert_eq!((tombstones(&after, "2.9s"), tombstones(&after, "3.1s")), (3, 0));
}

fn fixture(name: &str) -> Scenario {
    Scenario::load(crate::common::root().join(format!("tests/data/stores/riak/{name}.json"))).unwrap()
}

#[test]
fn a_long_network_partition_loses_updates_unless_siblings_are_kept() {
    let run = fixture("allow-mult-false").set("cluster.versioning", "newest_sibling").unwrap().run().unwrap();
    assert!(run.status() == Status::Violated && (0.15..0.45).contains(&run.metric("lost.fraction").unwrap()));
    assert_eq!(fixture("allow-mult-false").run().unwrap().metric("lost.writes"), Some(0.0));
}

#[test]
fn a_short_network_partition_fails_no_operation() {
    let run = fixture("short-cut").run().unwrap();
    assert_eq!(run.metric("ops.success"), Some(1.0));
    assert!(run.details(120).contains("delayed or dropped"));
}

#[test]
fn without_dots_nothing_is_lost_and_ten_sessions_make_about_eleven_siblings() {
    let run = fixture("no-dvv").run().unwrap();
    assert!(run.metric("lost.writes") == Some(0.0) && (9.0..13.0).contains(&run.metric("siblings.mean").unwrap()));
}

/// The clock of A is an hour ahead when it stamps the first write. Bob writes later, through B.
#[test]
fn the_newest_sibling_goes_by_time_only_between_concurrent_writes() {
    let outcome = |versioning: &str, context: &str| {
        let bob = |at, step| with(with(step, "at", at), "client", "bob");
        let second = with(with(put("B", 3), "put.value", "newer"), "put.context", context);
        let skew = json!({ "at": "0s", "skew": { "nodes": "A", "by": "1h" } });
        let steps = [skew, put("A", 3), bob("2s", get("B", 3)), bob("3s", second), bob("4s", get("B", 3))];
        story(with(riak(), "cluster.versioning", versioning), &steps).read().join(" ")
    };
    assert_eq!(outcome("newest_sibling", "last_read"), "newer");
    assert_eq!(outcome("newest_sibling", "none"), "new");
    assert_eq!(outcome("last_write_wins", "last_read"), "new");
}

#[test]
fn a_discarded_sibling_is_lost_although_last_write_wins_calls_it_overwritten() {
    let lost = |versioning: &str| {
        let script = [put("A", 3), with(with(put("B", 3), "at", "2s"), "client", "bob")];
        let scenario = with(with(riak(), "cluster.versioning", versioning), "script", script);
        Scenario::from_text(&scenario.to_string()).unwrap().run().unwrap().metric("lost.writes").unwrap()
    };
    assert_eq!(["newest_sibling", "last_write_wins", "dotted"].map(lost), [1.0, 0.0, 0.0]);
}

#[test]
fn a_put_goes_to_the_replica_that_answers_the_poll() {
    let scenario = with(with(riak(), "cluster.coordination", Json::Null), "cluster.detector", Json::Null);
    for paused in [["A", "B"], ["A", "C"], ["B", "C"]] {
        let pause = json!({ "at": "0s", "pause": { "nodes": paused } });
        // One hop each for the poll, its response and the forwarded put.
        assert_eq!(story(scenario.clone(), &[pause, put("X", 1)]).last(), ("ok", 3));
    }
}

/// The recreated key has no causal link to the original, whose tombstone has been reaped.
#[test]
fn a_key_that_was_deleted_twice_is_not_stale() {
    let delete = json!({ "client": "ann", "delete": { "key": "K", "via": "A" } });
    let steps = [get("A", 3), delete.clone(), get("B", 3), put("B", 3), get("B", 3), delete, get("B", 3)];
    let script: Vec<Json> =
        steps.into_iter().zip(1..).map(|(step, turn)| with(step, "at", format!("{turn}0s"))).collect();
    let run = Scenario::from_text(&with(riak(), "script", script).to_string()).unwrap().run().unwrap();
    assert_eq!(run.metric("stale.reads"), Some(0.0));
}

#[test]
fn a_stale_replica_gets_all_its_missing_siblings_in_one_repair() {
    for (mode, latency) in [("async", 2), ("blocking", 4)] {
        let mut scenario = with(one_region(), "store", Json::Null);
        scenario["cluster"] = json!({ "nodes": ["A", "B", "C"], "versioning": "dotted", "hints": "off", "anti_entropy": "off",
            "read_repair": { "mode": mode } });
        let write = |client: &str| with(with(put("A", 3), "client", client), "put.value", client);
        let wipe = json!({ "at": "2s", "wipe": { "nodes": "C" } });
        let execution = story(scenario, &[write("x"), write("y"), write("z"), wipe, with(get("A", 3), "at", "3s")]);
        let repairs = execution.sent.iter().map(|sent| sent.message.repaired().len()).filter(|versions| *versions > 0);
        assert_eq!((repairs.collect::<Vec<_>>(), execution.stats("A").repairs_sent), (vec![3], 1), "{mode}");
        assert_eq!(execution.last(), ("ok", latency), "{mode}");
    }
}

/// A real vnode keeps the last write to arrive (`prepare_blind_put`), which is not modelled. `allow_mult: false` is.
#[test]
fn last_write_wins_is_reported_as_a_gap() {
    let is_reported = |versioning: &str| {
        let scenario = json!({ "version": 2, "store": "riak-3", "duration": "1s", "cluster": { "nodes": 5, "versioning": versioning },
            "clients": [{ "rate": "10/s" }] });
        crate::common::run_text(&scenario.to_string(), &[])
            .screen
            .contains("differs from Riak 3: with `last_write_wins`")
    };
    assert_eq!(["last_write_wins", "newest_sibling", "dotted"].map(is_reported), [true, false, false]);
}
