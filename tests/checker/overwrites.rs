//! Tests which writes count as overwritten and which as lost under last write wins.

use dynamo_sim_core::check::ViolatedPrecondition;

use crate::checker::observer_independence::check_against_full_history;
use crate::common::{
    Invocation, assert_one_with_terms, run_file, run_text, scenario_text, summary_notices_of_kind, three_owner_scenario,
};

fn lost_and_overwritten(run: &Invocation) -> [f64; 2] {
    ["lost.writes", "overwritten.writes"].map(|metric| run.metric(metric))
}

/// With W = ONE, ann's put is acknowledged before bob's begins. With W = ALL, the two puts overlap.
#[test]
fn overlapping_put_is_overwritten_not_lost() {
    for (w, overwritten) in [("cluster.replication.w=one", 0.0), ("cluster.replication.w=all", 1.0)] {
        assert_eq!(
            lost_and_overwritten(
                run_text(&scenario_text("judge/two-plain-writes"), &[w, "expect.0=null"]).assert_success()
            ),
            [0.0, overwritten]
        );
    }
}

#[test]
fn healthy_cluster_loses_no_put_to_hot_key() {
    let set = ["clients.app.arrival.open.rate=20000/s", "duration=50ms"];
    let [lost, overwritten] = lost_and_overwritten(&run_text(&scenario_text("judge/overwrites-by-run-length"), &set));
    assert!(lost == 0.0 && overwritten > 0.0, "{lost} {overwritten}");
}

/// Ann's put is on A at 1 ms, and is acknowledged at 502 ms. Bob's put begins at 100 ms, but loses to Ann's because A's
/// clock is ahead.
const SLOW_ACK: &str = r#"{ "at": "0s", "skew": { "nodes": "A", "by": "1s" } },
  { "at": "0s", "client": "ann", "put": { "key": "K", "value": "a", "via": "A", "legs": { "write_ack": "499ms" } } },
  { "at": "100ms", "client": "bob", "put": { "key": "K", "value": "b", "via": "B" } }"#;

#[test]
fn overwritten_write_must_start_before_winner_is_acked_or_read() {
    let read_at = |at: &str| {
        three_owner_scenario(&format!(r#"{SLOW_ACK}, {{ "at": "{at}", "client": "cat", "get": {{ "key": "K" }} }}"#))
    };
    assert_eq!(lost_and_overwritten(&run_text(&read_at("200ms"), &[])), [0.0, 1.0]);
    assert_eq!(lost_and_overwritten(&run_text(&read_at("50ms"), &[])), [1.0, 0.0]);
    assert_eq!(lost_and_overwritten(&run_text(&three_owner_scenario(SLOW_ACK), &["script.2.at=503ms"])), [1.0, 0.0]);
}

const OVERLAPPING: &str = r#"{ "at": "0s", "client": "ann", "put": { "key": "K", "value": ["a"], "via": "A" } },
  { "at": "1ms", "client": "bob", "put": { "key": "K", "value": ["b"], "via": "B" } }"#;

#[test]
fn update_supersedes_only_write_it_read_and_its_overwrites() {
    let update = |at: &str, client: &str| {
        format!(
            r#"{{ "at": "{at}", "client": "{client}", "update": {{ "key": "K", "add": "{client}", "via": "C" }} }}"#
        )
    };
    let one_update = format!("{OVERLAPPING}, {}", update("100ms", "cat"));
    assert_eq!(lost_and_overwritten(&run_text(&three_owner_scenario(&one_update), &[])), [0.0, 1.0]);
    let two_updates = format!("{one_update}, {}", update("101ms", "dan"));
    assert_eq!(lost_and_overwritten(&run_text(&three_owner_scenario(&two_updates), &[])), [1.0, 1.0]);
}

#[test]
fn overwritten_write_shares_the_fate_of_its_replacement() {
    let wiped = run_text(
        &three_owner_scenario(&format!(r#"{OVERLAPPING}, {{ "at": "1s", "wipe": {{ "nodes": "all" }} }}"#)),
        &[],
    );
    assert_eq!(["lost.disk_loss", "lost.last_write_wins"].map(|metric| wiped.metric(metric)), [2.0, 0.0]);
    let down = run_text(
        &three_owner_scenario(&format!(r#"{OVERLAPPING}, {{ "at": "1s", "crash": {{ "nodes": "all" }} }}"#)),
        &[],
    );
    assert_eq!(["lost.writes", "unreachable.writes"].map(|metric| down.metric(metric)), [0.0, 2.0]);
}

#[test]
fn write_is_overwritten_by_delete_only_if_delete_takes_effect() {
    let steps = r#"{ "at": "0s", "client": "ann", "put": { "key": "K", "value": "a", "via": "A" } },
      { "at": "2ms", "client": "bob", "delete": { "key": "K", "via": "B" } }"#;
    let expiring = r#"cluster.deletes={ "tombstone": { "keep": "500ms" } }"#;
    for deletes in ["cluster.deletes=remove", expiring] {
        assert_eq!(lost_and_overwritten(&run_text(&three_owner_scenario(steps), &[deletes])), [0.0, 1.0], "{deletes}");
    }
    let skewed = three_owner_scenario(&format!(r#"{{ "at": "0s", "skew": {{ "nodes": "A", "by": "1s" }} }}, {steps}"#));
    assert_eq!(
        lost_and_overwritten(&run_text(&skewed, &[expiring, "script.2.at=100ms"])),
        [1.0, 0.0],
        "it deletes nothing"
    );
}

#[test]
#[ignore = "slow"]
fn lww_durability_is_not_guaranteed_with_updates_skew_ties_lamport_or_retries() {
    let scenario = r#"{ "version": 1, "duration": "100ms", "cluster": { "nodes": 3, "versioning": { "last_write_wins": {} } },
      "clients": [ { "name": "u", "count": 5, "arrival": "closed", "keys": { "uniform": { "count": 1 } },
        "mix": { "get": 1, "put": 1, "delete": 1 } } ], "expect": [ { "property": "no_lost_acknowledged_writes" } ] }"#;
    let skew = r#"script=[{ "at": "0s", "skew": { "nodes": "n1", "by": "1s" } }]"#;
    let by_clients = "cluster.versioning.last_write_wins.clock=client";
    let unguaranteed = |run: &Invocation| summary_notices_of_kind(&run.summary(), "unguaranteed");
    for set in [&[][..], &[skew, by_clients], &["network.duplicate=0.1", by_clients]] {
        let notices = unguaranteed(run_text(scenario, set).assert_success());
        assert!(notices.is_empty(), "{notices:?}");
    }
    for (set, threat) in [
        ("clients.u.mix.update=1", ViolatedPrecondition::TimestampsDiscard),
        (skew, ViolatedPrecondition::TimestampsSkewed),
        ("cluster.versioning.last_write_wins.tick=10ms", ViolatedPrecondition::TimestampsTie),
        ("network.client=0s", ViolatedPrecondition::TimestampsTie),
        ("cluster.versioning.last_write_wins.clock=lamport", ViolatedPrecondition::TimestampsCount),
        ("clients.u.retries=1", ViolatedPrecondition::TimestampsRenewed),
        ("network.duplicate=0.1", ViolatedPrecondition::TimestampsRenewed),
    ] {
        let run = run_text(scenario, &[set]);
        let notice = assert_one_with_terms(unguaranteed(&run), &[threat.reason()]);
        assert!(run.details().contains(threat.reason()), "the details lack {notice:?}");
    }
}

/// The two-key histories are long enough for the checker to discard state, while the oracle keeps all of it.
#[test]
#[ignore = "slow"]
fn lost_and_overwritten_counts_match_full_history() {
    let small = [
        ("duration", r#""300ms""#),
        ("settle", r#""1s""#),
        ("cluster.versioning", r#"{ "last_write_wins": {} }"#),
        ("clients.0.operations", "25"),
        ("clients.0.timeout", r#""20ms""#),
        ("clients.0.keys.uniform.count", "2"),
        ("clients.0.arrival.closed.think", r#"{ "exponential": { "mean": "2ms" } }"#),
        ("clients.0.mix", r#"{ "get": 2, "update": 1, "put": 3, "delete": 1 }"#),
        ("network.within_region", r#"{ "exponential": { "mean": "1ms" } }"#),
        ("chaos", "null"),
    ];
    let skew = ("script", r#"[{ "at": "0s", "skew": { "nodes": "n1", "by": "5ms" } }]"#);
    let wipes = ("script", r#"[{ "at": "120ms", "wipe": { "nodes": "5 of all" } }]"#);
    for more in [
        &[][..],
        &[skew],
        &[wipes],
        &[("cluster.versioning.last_write_wins.clock", r#""lamport""#), ("cluster.replication.r", "1")],
        &[
            ("cluster.versioning.last_write_wins.clock", r#""client""#),
            ("network.loss", "0.1"),
            ("clients.0.retries", "1"),
        ],
        &[skew, ("cluster.deletes", r#""remove""#)],
        &[skew, ("cluster.deletes", r#"{ "tombstone": { "keep": "10ms" } }"#)],
    ] {
        let (lost, overwritten) = check_against_full_history(&[&small, more].concat(), 1..=25);
        assert!(lost > 0 && overwritten > 0, "{more:?}: {lost} lost, {overwritten} overwritten");
    }
}

#[test]
fn slow_winning_put_overwrites_concurrent_writes_without_loss() {
    let lost = run_file("judge/winner-that-a-loser-had-seen", &[]);
    lost.assert_status(0);
    assert_eq!((lost.metric("lost.writes"), lost.metric("overwritten.writes")), (0.0, 2.0));
}

#[test]
fn write_at_time_zero_or_with_slow_clock_replaces_initial_value() {
    run_file("judge/first-put-ties-with-initial-value", &[]).assert_status(0);
    let behind = r#"script=[{"at": "0s", "skew": {"nodes": "all", "by": "-10s"}},
        {"at": "1s", "client": "ann", "put": {"key": "K", "value": "new"}},
        {"at": "2s", "client": "ann", "get": {"key": "K"}, "expect": {"values": ["new"]}}]"#;
    run_file("judge/first-put-ties-with-initial-value", &["cluster.versioning.last_write_wins.clock=wall", behind])
        .assert_status(0);
}
