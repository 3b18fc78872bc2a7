//! Tests branches that only unusual scenarios reach.

use crate::common::{assert_terms, run_text, three_owner_scenario};

/// Each read takes 150 ms, which exceeds the peer timeout, so another replica is queried.
#[test]
fn partial_read_counts_replicas_queried_after_timeout() {
    let file = r#"{ "version": 2, "duration": "10s", "clients": [{ "rate": "30/s", "mix": { "get": 1 } }],
      "cluster": { "nodes": 6, "reads": { "ask": "needed" }, "storage": { "read": "150ms" }, "detector": "perfect" } }"#;
    run_text(file, &[]).assert_success().assert_warns(&["missed the peer timeout", "stand-ins", "load"]);
}

/// Half of the multi-gets fail, so their CDF ends at 0.5.
#[test]
fn latency_cdf_excludes_failed_multi_gets() {
    let file = r#"{ "version": 2, "duration": "4s", "cluster": { "nodes": 3, "replication": { "r": 3, "quorum": "strict" } },
      "clients": [{ "arrival": { "open": { "rate": "100/s", "spacing": "even" } }, "mix": { "get": 1 }, "fan_out": 2 }],
      "script": [{ "at": "2s", "crash": "n1" }], "show": { "figures": [{ "name": "cdf", "y": "multi_get.latency" }] } }"#;
    let run = run_text(file, &[]);
    run.folder.run_ok("plot out --figure cdf -o f.csv");
    let cdf_end: f64 = run.folder.table("f.csv").last().unwrap()["y"].parse().unwrap();
    assert!((cdf_end - 0.5).abs() < 0.01, "{cdf_end}");
}

/// C is down until 3 s, and A stores a hint for it. With `NO_SCANS`, only a script step delivers the hint.
const HINT_STEPS: &str = r#"{ "at": "0s", "for": "3s", "crash": "C" },
    { "at": "10ms", "client": "c", "put": { "key": "K", "value": "v", "via": "A" } }"#;
const NO_SCANS: [&str; 3] =
    [r#"cluster.hints={"holder":"coordinator","scan_every":"never"}"#, "cluster.detector=perfect", "duration=5s"];

#[test]
fn undelivered_hint_for_live_owner_is_violation() {
    let run =
        run_text(&three_owner_scenario(HINT_STEPS), &[&NO_SCANS[..], &[r#"expect=["hints_find_owners"]"#]].concat());
    assert_eq!(run.status, 1, "{}", run.output);
    let summary = run.summary();
    assert_terms(summary["expect"][0]["because"].as_str().expect("a reason"), &["A", "1 hint", "for C", "up"]);
}

/// B stays down after C restarts. The hint for C is sent 1 s after C's restart and acknowledged 2 ms later.
#[test]
fn hint_drain_time_starts_at_owner_restart() {
    let steps = r#"{ "at": "0s", "crash": ["B", "C"] }, { "at": "3s", "restart": "C" },
        { "at": "10ms", "client": "c", "put": { "key": "K", "value": "v", "via": "A", "w": 1 } },
        { "at": "4s", "run": { "task": "hints", "node": "A" } },
        { "at": "4500ms", "restart": "B" }, { "at": "4600ms", "run": { "task": "hints", "node": "A" } }"#;
    assert_eq!(run_text(&three_owner_scenario(steps), &NO_SCANS).metric("hints.drain_time_ms"), 1_002.0);
}

#[test]
fn skew_within_one_tick_keeps_timestamp() {
    let steps = r#"{ "at": "0s", "skew": { "nodes": "A", "by": "100ms" } },
        { "at": "500ms", "client": "c", "put": { "key": "K", "value": "a", "via": "A" } },
        { "at": "950ms", "client": "c", "put": { "key": "K", "value": "b", "via": "A" } }"#;
    let details = run_text(&three_owner_scenario(steps), &["cluster.versioning.last_write_wins.tick=1s"]).details();
    assert!(details.contains("changed 1 timestamp"), "{details}");
}

#[test]
fn wiping_one_tombstone_replica_loses_no_write() {
    let steps = r#"{ "at": "0s", "client": "c", "put": { "key": "X", "value": "v" } },
        { "at": "10ms", "client": "c", "delete": { "key": "X" } }, { "at": "30ms", "wipe": "A" }"#;
    let set = ["cluster.versioning=dotted", r#"cluster.deletes={"tombstone":{"keep":"100ms"}}"#];
    assert_eq!(run_text(&three_owner_scenario(steps), &set).metric("lost.writes"), 0.0);
}

/// The read queries two replicas, one of which is the coordinator. So there are four messages: a request and a response
/// each for the client and for the other replica.
#[test]
fn read_queries_configured_number_of_replicas() {
    let get = three_owner_scenario(r#"{ "at": "0s", "client": "c", "get": { "key": "K", "via": "A", "r": 1 } }"#);
    assert_eq!(
        run_text(&get, &[r#"cluster.reads={"ask":2,"order":"nearest"}"#, "duration=1s"]).metric("messages.foreground"),
        4.0
    );
}

#[test]
fn overlapping_repairs_run_sequentially() {
    let repair = r#"{ "at": "0s", "repair": { "nodes": "A" } }"#;
    let exchanges = |count| {
        let set = [r#"cluster.anti_entropy={"every":"never"}"#, "duration=5s"];
        run_text(&three_owner_scenario(&vec![repair; count].join(",")), &set).metric("anti_entropy.rounds")
    };
    // A repair exchanges with both peers, and then with the first one again.
    assert_eq!([1, 2].map(exchanges), [3.0, 6.0]);
}

#[test]
fn writes_from_same_context_can_reuse_dot() {
    let put = |client: &str| {
        format!(r#"{{ "at": "0s", "client": "{client}", "put": {{ "key": "X", "value": "{client}", "via": "A" }} }}"#)
    };
    let set = [r#"cluster.versioning={"vector_clock":{"next":"context"}}"#, r#"expect=["dots_unique"]"#];
    run_text(&three_owner_scenario(&[put("a"), put("b")].join(",")), &set)
        .assert_prints("A reused the write ID (dot) A:1");
}
