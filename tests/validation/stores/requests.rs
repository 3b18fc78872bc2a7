//! Tests rules of reads and writes in which Riak, ScyllaDB and Cassandra differ, against the stores' source code.

use crate::common::{FileRun, Invocation, run_file, scenario_text, summary_notices};

fn run(name: &str, set: &[&str]) -> FileRun {
    run_file(&format!("stores/requests/{name}"), set)
}

/// The script expects a timeout, because two of three primaries are frozen.
#[test]
fn riak_put_waits_for_the_larger_of_w_and_dw() {
    run("riak-write-at-one", &[]).assert_status(0).assert_warns(&["dw", "1", "2"]);
    let lowered = run("riak-write-at-one", &["cluster.replication.dw=1"]);
    assert_eq!(lowered.metric("put.success"), 1.0);
    assert!(summary_notices(&lowered.summary).iter().all(|notice| !notice.contains("dw")));
}

const WRITERS: &str = r#"{ "version": 2, "store": "riak-3", "duration": "1s", "settle": "0s", "cluster": { "nodes": 5 },
  "clients": [{ "name": "app", "rate": "100/s", "mix": { "put": 1 } }] }"#;

#[test]
fn sweep_over_w_names_dw() {
    let sweep = Invocation::new("sweep x.json --seeds 1 --axis w=1,2,3", WRITERS, &[]);
    sweep.assert_success().assert_prints("cluster.replication.dw");
}

#[test]
fn choose_tries_no_w_below_dw() {
    let plan = |set| Invocation::new("choose x.json --dry-run --require put.latency.p50<1s", WRITERS, set);
    plan(&[]).assert_prints("3/quorum/quorum").assert_does_not_print("3/quorum/one");
    plan(&["cluster.replication.dw=1"]).assert_prints("3/quorum/one");
}

#[test]
fn dw_must_not_exceed_n() {
    let refused = Invocation::new("validate x.json", WRITERS, &["cluster.replication.dw=4"]);
    assert_eq!(refused.assert_prints("cluster.replication.dw").assert_prints("(3)").status, 2);
}

/// Each of five nodes coordinates about a fifth of the puts.
#[test]
fn riak_put_fails_with_its_first_copy() {
    for storage in ["200us", "0s"] {
        let times = ["read", "write"].map(|access| format!("cluster.storage.{access}={storage}"));
        let success = run("riak-own-copy-fails", &["duration=5s", &times[0], &times[1]]).metric("put.success");
        assert!((0.74..0.86).contains(&success), "{storage}: {success}");
    }
    let restored = run("riak-own-copy-fails", &["duration=5s", "cluster.coordination.own_copy=first"]);
    assert_eq!(restored.metric("put.success"), 1.0);
}

/// The file expects a P90 below 200 ms, although the queues of one node hold seconds of work.
#[test]
fn busy_riak_vnode_leaves_puts_to_others() {
    let short = ["duration=12s", "settle=20s", "windows.late.from=10s", "windows.late.to=11s", "clients.app.keys=1000"];
    let run_with = |set: &[&str]| run("riak-one-overloaded-node", &[&short[..], set].concat());
    run_with(&[]).assert_status(0);
    run_with(&["cluster.coordination.busy_queue=unlimited"]).assert_status(1);
}

/// With every vnode busy, a put costs one poll and must not wait for the poll's timeout of 100 ms.
#[test]
fn put_is_coordinated_at_once_if_all_vnodes_are_busy() {
    let scenario = r#"{ "version": 2, "store": "riak-3", "duration": "1s", "settle": "0s",
      "cluster": { "nodes": 5, "storage": { "read": "0s", "write": "1ms" }, "coordination": { "busy_queue": 1 } },
      "clients": [{ "name": "app", "count": 20, "arrival": { "closed": { "think": "0s" } }, "keys": 1,
        "mix": { "put": 1 } }] }"#;
    let run = Invocation::new("run x.json --out out", scenario, &["cluster.versioning=last_write_wins"]);
    assert_eq!(run.metric("put.success"), 1.0);
    assert!(run.metric("put.latency.max_ms") < 100.0, "{}", run.output);
}

/// Without the comparison, n3 is never repaired, and serves a third of 6,000 reads.
#[test]
fn scylladb_repairs_after_a_late_digest() {
    let stale = run("scylla-late-answer", &[]).metric("stale.reads");
    assert!((250.0..=400.0).contains(&stale), "{stale}");
}

#[test]
fn node_that_cannot_send_suspects_its_peers() {
    run("scylladb-node-cannot-send", &["duration=50s", "settle=0s", "windows.late.from=35s", "windows.late.to=45s"])
        .assert_status(0);
}

/// Four peers suspect n3, and n3 suspects them, once and for all.
#[test]
fn one_way_cut_breaks_riak_connections_in_both_directions() {
    let set = ["store=riak-3", "duration=200s", "settle=0s", "clients.app.rate=2/s", "expect=null"];
    assert_eq!(run("scylladb-node-cannot-send", &set).metric("suspicions.cut_off"), 8.0);
}

#[test]
fn scylladb_read_outlasts_an_error_until_its_speculative_retry() {
    assert_eq!(run("scylla-read-error", &["duration=14s"]).metric("get.success"), 1.0);
    let unhedged = run("scylla-read-error", &["duration=14s", "cluster.reads.hedge=never"]);
    assert!(unhedged.metric("get.success") < 1.0);
    assert_eq!(unhedged.metric("get.failures.timeout"), 0.0, "it fails at once");
}

/// One of four nodes is down, and holds the only copy of about a quarter of the keys.
#[test]
fn scylladb_write_at_any_needs_a_replica_or_a_hint() {
    for script in [None, Some(r#"script=[{"at":"1s","for":"15s","crash":"n3"}]"#)] {
        let failing = run("scylla-any", script.as_slice());
        assert_eq!(failing.metric("lost.writes"), 0.0);
        assert!((0.65..0.85).contains(&failing.metric("put.success")), "{}", failing.output);
    }
    assert_eq!(run("scylla-any", &["cluster.hints=on"]).metric("put.success"), 1.0);
}

#[test]
fn scylladb_local_quorum_finds_nothing_in_a_region_without_replicas() {
    let empty = run("scylla-empty-region", &[]);
    assert_eq!((empty.metric("get.success"), empty.metric("stale.fraction")), (1.0, 1.0));
    for failing in ["cluster.replication.r=local_one", "store=cassandra-4.1"] {
        assert_eq!(run("scylla-empty-region", &[failing]).metric("get.success"), 0.0, "{failing}");
    }
}

#[test]
fn stale_read_in_a_region_without_replicas_blames_no_stand_in() {
    let scenario = scenario_text("stores/requests/scylla-empty-region");
    let check =
        Invocation::new("check x.json --seeds 1", &scenario, &[r#"expect=[{"metric":"stale.reads","equals":0}]"#]);
    check.assert_prints("no replicas").assert_does_not_print("stand-in");
}

/// Such a read overlaps with no write, so nothing about freshness may be asserted.
#[test]
fn check_accepts_reads_in_a_region_without_replicas() {
    let set = ["cluster.replication.w=all", r#"expect=["all"]"#, "untested=passes"];
    let scenario = scenario_text("stores/requests/scylla-empty-region");
    Invocation::new("check x.json --seeds 1", &scenario, &set).assert_success();
}

/// The script expects that the members are unchanged.
#[test]
fn cassandra_refuses_a_seed_as_a_replacement() {
    let refused = run("the-replacement-is-a-seed", &["clients=null", "untested=passes"]);
    refused.assert_status(0).assert_prints("seed");
}
