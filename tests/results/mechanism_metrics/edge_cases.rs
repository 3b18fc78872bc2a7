//! Tests mechanism lines and topics in cases where the obvious metric would mislead.

use super::{assert_sync_state, topic_line};
use crate::common::{Folder, assert_line, combined_output, folder};

const CRASH: &str = r#"{ "version": 2, "duration": "6s", "cluster": { "nodes": 6 },
  "clients": [{ "rate": "150/s", "keys": 500, "mix": { "get": 1, "update": 1 } }],
  "script": [{ "at": "1s", "for": "2s", "crash": "n2" }] }"#;

fn crash_fixture() -> Folder {
    folder(&[("x.json", CRASH)])
}

#[test]
fn replicas_awaiting_flush_count_as_in_sync() {
    let run = "run x.json --set cluster.storage.flush=1h --set settle=30s";
    let pause = r#"--set script=[{"at":"1s","for":"2s","pause":"n2"}]"#;
    let place = crash_fixture();
    let screen = place.run_ok(&format!("{run} {pause} --details -o out"));
    assert_sync_state(&place.json("out/summary.json"), &screen, "caught_up");
    assert_line(&screen, &["fault", "not all", "on disk"]);
}

#[test]
fn ineffective_fault_has_no_recovery() {
    let skew = r#"--set script=[{"at":"1s","for":"4s","skew":{"nodes":"n1","by":"1s"}}]"#;
    let screen = crash_fixture().run_ok(&format!("run x.json --set store=cassandra-4.1 {skew}"));
    assert!(screen.contains("had no effect") && !screen.contains("after the fault"), "{screen}");
}

#[test]
fn requests_also_restore_replicas() {
    let run = "run x.json --set cluster.hints=off --set cluster.anti_entropy=off";
    for (options, state) in [("", "stalled"), ("--set duration=100s", "caught_up")] {
        let place = crash_fixture();
        let screen = place.run_ok(&format!("{run} {options} -o out"));
        assert_sync_state(&place.json("out/summary.json"), &screen, state);
    }
}

#[test]
fn output_names_busiest_node_and_counts_keys() {
    let hot = r#"--set keys={"K":{"first":"n4"}} --set clients.0.keys={"only":["K"]} --set n=1 --set r=1 --set w=1"#;
    crash_fixture().assert_exit(&format!("run x.json {hot}"), 0, &["the busiest node (n4) served 6 times"]);
    let wiped = r#"--set script=[{"at":"1s","wipe":"n2"}] --set clients.0.mix={"get":1}"#;
    let unrepaired = r#"--set cluster={"nodes":3,"read_repair":"off","anti_entropy":"off"}"#;
    crash_fixture().assert_exit(&format!("run x.json {wiped} {unrepaired}"), 0, &["writes to 500 keys"]);
}

/// With N=3, each of the three nodes serves every request, so their load is even. A fourth node joins shortly before
/// the end and serves almost nothing. Including it in the mean would put the other three at 4/3 of the mean load.
#[test]
fn late_join_does_not_skew_ring_imbalance() {
    let join = r#"--set cluster={"nodes":3,"spares":1} --set script=[{"at":"5s","join":"n4"}] --set settle=5s"#;
    let ring = topic_line(&crash_fixture().run_ok(&format!("run x.json {join} --details")), "ring");
    assert!(
        ring.contains("initially the busiest node served 1 times") && ring.contains("ring layout predicts"),
        "{ring}"
    );
}

#[test]
fn hints_topic_includes_pending_hints() {
    crash_fixture().assert_exit("run x.json --set script.0.for=null --show hints", 0, &["hints.pending"]);
}

#[test]
fn ring_topic_at_node_shows_its_shares() {
    let place = crash_fixture();
    let screen = combined_output(&place.command("run x.json -o out").args(["--show", "ring at n2"]).output().unwrap());
    assert!(screen.contains("load.share at n2") && !screen.contains("max_over_mean"), "{screen}");
    place.run_ok("plot out --y ring --by node -o nodes.svg");
    place.command("sweep x.json --axis w=1,2 --seeds 1 -o both").args(["--show", "ring at n2"]).output().unwrap();
    assert!(place.command("plot both -o n2.svg").args(["--y", "ring at n2"]).output().unwrap().status.success());
}

#[test]
fn misnamed_mechanism_suggests_its_topic() {
    for (typed, topic) in
        [("hint", "hints"), ("Gossip", "gossip"), ("hinted_handoff", "hints"), ("vector-clocks", "clocks")]
    {
        crash_fixture().assert_refused(&format!("run x.json --show {typed}"), 2, &format!("`--show {topic}`"));
    }
}
