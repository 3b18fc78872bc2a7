//! Tests which writes count as overwritten and which as lost under last write wins.

use dynamo_sim::check::assumptions::Threat;

use crate::checker::observer_independence::judged_beside_a_historian;
use crate::common::{
    Invocation, assert_one_with_terms, run_file, run_text, scenario_text, summary_notices_of_kind, three_owners,
};

fn lost_and_overwritten(run: &Invocation) -> [f64; 2] {
    ["lost.writes", "overwritten.writes"].map(|metric| run.metric(metric))
}

/// At ONE ann's put is acknowledged before bob's begins; at ALL they overlap.
#[test]
fn of_two_puts_that_overlap_one_is_overwritten_and_none_is_lost() {
    for (w, overwritten) in [("cluster.replication.w=one", 0.0), ("cluster.replication.w=all", 1.0)] {
        assert_eq!(
            lost_and_overwritten(run_text(&scenario_text("judge/two-plain-writes"), &[w, "expect.0=null"]).must_pass()),
            [0.0, overwritten]
        );
    }
}

#[test]
fn a_healthy_cluster_loses_no_put_of_a_hot_key() {
    let set = ["clients.app.arrival.open.rate=20000/s", "duration=50ms"];
    let [lost, overwritten] = lost_and_overwritten(&run_text(&scenario_text("judge/overwrites-by-run-length"), &set));
    assert!(lost == 0.0 && overwritten > 0.0, "{lost} {overwritten}");
}

/// Ann's put is on A at 1 ms, and is acknowledged at 502 ms. A's clock is ahead, so it beats bob's, which begins at 100 ms.
const SLOW_ACK: &str = r#"{ "at": "0s", "skew": { "nodes": "A", "by": "1s" } },
  { "at": "0s", "client": "ann", "put": { "key": "K", "value": "a", "via": "A", "legs": { "write_ack": "499ms" } } },
  { "at": "100ms", "client": "bob", "put": { "key": "K", "value": "b", "via": "B" } }"#;

#[test]
fn a_write_is_overwritten_only_if_it_began_before_the_winner_was_acknowledged_or_read() {
    let read_at = |at: &str| {
        three_owners(&format!(r#"{SLOW_ACK}, {{ "at": "{at}", "client": "cat", "get": {{ "key": "K" }} }}"#))
    };
    assert_eq!(lost_and_overwritten(&run_text(&read_at("200ms"), &[])), [0.0, 1.0]);
    assert_eq!(lost_and_overwritten(&run_text(&read_at("50ms"), &[])), [1.0, 0.0]);
    assert_eq!(lost_and_overwritten(&run_text(&three_owners(SLOW_ACK), &["script.2.at=503ms"])), [1.0, 0.0]);
}

const OVERLAPPING: &str = r#"{ "at": "0s", "client": "ann", "put": { "key": "K", "value": ["a"], "via": "A" } },
  { "at": "1ms", "client": "bob", "put": { "key": "K", "value": ["b"], "via": "B" } }"#;

#[test]
fn an_update_supersedes_only_the_write_it_read_and_those_that_write_overwrote() {
    let update = |at: &str, client: &str| {
        format!(
            r#"{{ "at": "{at}", "client": "{client}", "update": {{ "key": "K", "add": "{client}", "via": "C" }} }}"#
        )
    };
    let one_update = format!("{OVERLAPPING}, {}", update("100ms", "cat"));
    assert_eq!(lost_and_overwritten(&run_text(&three_owners(&one_update), &[])), [0.0, 1.0]);
    let two_updates = format!("{one_update}, {}", update("101ms", "dan"));
    assert_eq!(lost_and_overwritten(&run_text(&three_owners(&two_updates), &[])), [1.0, 1.0]);
}

#[test]
fn an_overwritten_write_is_lost_when_its_replacement_is_and_for_the_same_cause() {
    let wiped =
        run_text(&three_owners(&format!(r#"{OVERLAPPING}, {{ "at": "1s", "wipe": {{ "nodes": "all" }} }}"#)), &[]);
    assert_eq!(["lost.disk_loss", "lost.last_write_wins"].map(|metric| wiped.metric(metric)), [2.0, 0.0]);
    let down =
        run_text(&three_owners(&format!(r#"{OVERLAPPING}, {{ "at": "1s", "crash": {{ "nodes": "all" }} }}"#)), &[]);
    assert_eq!(["lost.writes", "unreachable.writes"].map(|metric| down.metric(metric)), [0.0, 2.0]);
}

#[test]
fn a_write_that_loses_to_a_delete_is_overwritten_only_if_the_delete_takes_effect() {
    let steps = r#"{ "at": "0s", "client": "ann", "put": { "key": "K", "value": "a", "via": "A" } },
      { "at": "2ms", "client": "bob", "delete": { "key": "K", "via": "B" } }"#;
    let expiring = r#"cluster.deletes={ "tombstone": { "keep": "500ms" } }"#;
    for deletes in ["cluster.deletes=remove", expiring] {
        assert_eq!(lost_and_overwritten(&run_text(&three_owners(steps), &[deletes])), [0.0, 1.0], "{deletes}");
    }
    let skewed = three_owners(&format!(r#"{{ "at": "0s", "skew": {{ "nodes": "A", "by": "1s" }} }}, {steps}"#));
    assert_eq!(
        lost_and_overwritten(&run_text(&skewed, &[expiring, "script.2.at=100ms"])),
        [1.0, 0.0],
        "it deletes nothing"
    );
}

#[test]
#[ignore = "slow"]
fn no_lost_writes_is_guaranteed_only_without_updates_skew_ties_lamport_clocks_and_retries() {
    let scenario = r#"{ "version": 1, "duration": "100ms", "cluster": { "nodes": 3, "versioning": { "last_write_wins": {} } },
      "clients": [ { "name": "u", "count": 5, "arrival": "closed", "keys": { "uniform": { "count": 1 } },
        "mix": { "get": 1, "put": 1, "delete": 1 } } ], "expect": [ { "property": "no_lost_acknowledged_writes" } ] }"#;
    let skew = r#"script=[{ "at": "0s", "skew": { "nodes": "n1", "by": "1s" } }]"#;
    let by_clients = "cluster.versioning.last_write_wins.clock=client";
    let unguaranteed = |run: &Invocation| summary_notices_of_kind(&run.summary(), "unguaranteed");
    for set in [&[][..], &[skew, by_clients], &["network.duplicate=0.1", by_clients]] {
        let notices = unguaranteed(run_text(scenario, set).must_pass());
        assert!(notices.is_empty(), "{notices:?}");
    }
    for (set, threat) in [
        ("clients.u.mix.update=1", Threat::TimestampsDiscard),
        (skew, Threat::TimestampsSkewed),
        ("cluster.versioning.last_write_wins.tick=10ms", Threat::TimestampsTie),
        ("network.client=0s", Threat::TimestampsTie),
        ("cluster.versioning.last_write_wins.clock=lamport", Threat::TimestampsCount),
        ("clients.u.retries=1", Threat::TimestampsRenewed),
        ("network.duplicate=0.1", Threat::TimestampsRenewed),
    ] {
        let run = run_text(scenario, &[set]);
        let notice = assert_one_with_terms(unguaranteed(&run), &[threat.reason()]);
        assert!(run.details().contains(threat.reason()), "the details lack {notice:?}");
    }
}

/// The two-key histories are long enough for the checker to discard state, while the oracle keeps all of it.
#[test]
#[ignore = "slow"]
fn lost_and_overwritten_counts_match_those_from_the_full_history() {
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
        let (lost, overwritten) = judged_beside_a_historian(&[&small, more].concat(), 1..=25);
        assert!(lost > 0 && overwritten > 0, "{more:?}: {lost} lost, {overwritten} overwritten");
    }
}

#[test]
fn a_slow_put_that_wins_last_overwrites_both_concurrent_writes_without_loss() {
    let lost = run_file("judge/winner-that-a-loser-had-seen", &[]);
    lost.must_exit(0);
    assert_eq!((lost.metric("lost.writes"), lost.metric("overwritten.writes")), (0.0, 2.0));
}

#[test]
fn a_write_at_time_zero_or_with_a_clock_behind_replaces_the_initial_value() {
    run_file("judge/first-put-ties-with-initial-value", &[]).must_exit(0);
    let behind = r#"script=[{"at": "0s", "skew": {"nodes": "all", "by": "-10s"}},
        {"at": "1s", "client": "ann", "put": {"key": "K", "value": "new"}},
        {"at": "2s", "client": "ann", "get": {"key": "K"}, "expect": {"values": ["new"]}}]"#;
    run_file("judge/first-put-ties-with-initial-value", &["cluster.versioning.last_write_wins.clock=wall", behind])
        .must_exit(0);
}
