//! Tests branches that only unusual scenarios reach.

use crate::common::{assert_terms, run_text, three_owners};

/// Each read takes 150 ms, which exceeds the peer timeout, so another replica is queried.
#[test]
fn a_partial_read_counts_the_replicas_that_it_asks_after_a_timeout() {
    let file = r#"{ "version": 1, "duration": "10s", "clients": [{ "rate": "30/s", "mix": { "get": 1 } }],
      "cluster": { "nodes": 6, "reads": { "ask": "needed" }, "storage": { "read": "150ms" }, "detector": "perfect" } }"#;
    run_text(file, &[]).must_pass().must_warn(&["late", "stand-ins", "load"]);
}

/// Half of the multi-gets fail, so their CDF ends at 0.5.
#[test]
fn a_failed_multi_get_is_not_among_the_successes() {
    let file = r#"{ "version": 2, "duration": "4s", "cluster": { "nodes": 3, "replication": { "r": 3, "quorum": "strict" } },
      "clients": [{ "arrival": { "open": { "rate": "100/s", "spacing": "even" } }, "mix": { "get": 1 }, "fan_out": 2 }],
      "script": [{ "at": "2s", "crash": "n1" }], "show": { "figures": [{ "name": "cdf", "y": "multi_get.latency" }] } }"#;
    let run = run_text(file, &[]);
    run.folder.ok("plot out --figure cdf -o f.csv");
    let cdf_end: f64 = run.folder.table("f.csv").last().unwrap()["y"].parse().unwrap();
    assert!((cdf_end - 0.5).abs() < 0.01, "{cdf_end}");
}

/// C is down until 3 s, and A stores a hint for it. With `NO_SCANS`, only a script step delivers the hint.
const HINTED: &str = r#"{ "at": "0s", "for": "3s", "crash": "C" },
    { "at": "10ms", "client": "c", "put": { "key": "K", "value": "v", "via": "A" } }"#;
const NO_SCANS: [&str; 3] =
    [r#"cluster.hints={"holder":"coordinator","scan_every":"never"}"#, "cluster.detector=perfect", "duration=5s"];

#[test]
fn a_hint_that_stays_although_its_owner_is_up_is_a_violation() {
    let run = run_text(&three_owners(HINTED), &[&NO_SCANS[..], &[r#"expect=["hints_find_owners"]"#]].concat());
    assert_eq!(run.status, 1, "{}", run.screen);
    let summary = run.summary();
    assert_terms(summary["expect"][0]["because"].as_str().expect("a reason"), &["A", "1 hint", "for C", "up"]);
}

/// B stays down after C restarts. The hint for C is sent 1 s after C's restart and acknowledged 2 ms later.
#[test]
fn hints_drain_from_the_restart_of_their_owner() {
    let steps = r#"{ "at": "0s", "crash": ["B", "C"] }, { "at": "3s", "restart": "C" },
        { "at": "10ms", "client": "c", "put": { "key": "K", "value": "v", "via": "A", "w": 1 } },
        { "at": "4s", "run": { "task": "hints", "node": "A" } },
        { "at": "4500ms", "restart": "B" }, { "at": "4600ms", "run": { "task": "hints", "node": "A" } }"#;
    assert_eq!(run_text(&three_owners(steps), &NO_SCANS).metric("hints.drain_time_ms"), 1_002.0);
}

#[test]
fn a_skew_within_one_tick_changes_no_timestamp() {
    let steps = r#"{ "at": "0s", "skew": { "nodes": "A", "by": "100ms" } },
        { "at": "500ms", "client": "c", "put": { "key": "K", "value": "a", "via": "A" } },
        { "at": "950ms", "client": "c", "put": { "key": "K", "value": "b", "via": "A" } }"#;
    let details = run_text(&three_owners(steps), &["cluster.versioning.last_write_wins.tick=1s"]).details();
    assert!(details.contains("changed 1 timestamp"), "{details}");
}

#[test]
fn a_deleted_value_is_not_lost_with_one_copy_of_its_tombstone() {
    let steps = r#"{ "at": "0s", "client": "c", "put": { "key": "X", "value": "v" } },
        { "at": "10ms", "client": "c", "delete": { "key": "X" } }, { "at": "30ms", "wipe": "A" }"#;
    let set = ["cluster.versioning=dotted", r#"cluster.deletes={"tombstone":{"keep":"100ms"}}"#];
    assert_eq!(run_text(&three_owners(steps), &set).metric("lost.writes"), 0.0);
}

/// The coordinator is one of the replicas. The client and each other replica account for two messages each.
#[test]
fn a_read_asks_as_many_replicas_as_it_is_told_to() {
    let get = three_owners(r#"{ "at": "0s", "client": "c", "get": { "key": "K", "via": "A", "r": 1 } }"#);
    assert_eq!(
        run_text(&get, &[r#"cluster.reads={"ask":2,"order":"nearest"}"#, "duration=1s"]).metric("messages.foreground"),
        4.0
    );
}

#[test]
fn a_repair_that_is_ordered_during_another_runs_after_it() {
    let repair = r#"{ "at": "0s", "repair": { "nodes": "A" } }"#;
    let exchanges = |count| {
        let set = [r#"cluster.anti_entropy={"every":"never"}"#, "duration=5s"];
        run_text(&three_owners(&vec![repair; count].join(",")), &set).metric("anti_entropy.rounds")
    };
    // A repair exchanges with both peers, and then with the first one again.
    assert_eq!([1, 2].map(exchanges), [3.0, 6.0]);
}

#[test]
fn two_writes_from_one_context_can_reuse_a_dot() {
    let put = |client: &str| {
        format!(r#"{{ "at": "0s", "client": "{client}", "put": {{ "key": "X", "value": "{client}", "via": "A" }} }}"#)
    };
    let set = [r#"cluster.versioning={"vector_clock":{"next":"context"}}"#, r#"expect=["dots_unique"]"#];
    run_text(&three_owners(&[put("a"), put("b")].join(",")), &set).must_say("A reused the dot A:1");
}
