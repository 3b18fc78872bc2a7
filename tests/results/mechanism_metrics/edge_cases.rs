//! Tests mechanism lines and topics in cases where the obvious metric would mislead.

use super::{assert_sync_state, line};
use crate::common::{Folder, assert_line, folder, printed};

const CRASH: &str = r#"{ "version": 2, "duration": "6s", "cluster": { "nodes": 6 },
  "clients": [{ "rate": "150/s", "keys": 500, "mix": { "get": 1, "update": 1 } }],
  "script": [{ "at": "1s", "for": "2s", "crash": "n2" }] }"#;

fn crash() -> Folder {
    folder(&[("x.json", CRASH)])
}

#[test]
fn copies_that_wait_for_a_flush_are_not_missing() {
    let run = "run x.json --set cluster.storage.flush=1h --set settle=30s";
    let pause = r#"--set script=[{"at":"1s","for":"2s","pause":"n2"}]"#;
    let place = crash();
    let screen = place.ok(&format!("{run} {pause} --details -o out"));
    assert_sync_state(&place.json("out/summary.json"), &screen, "caught_up");
    assert_line(&screen, &["fault", "not all", "on disk"]);
}

#[test]
fn a_fault_without_effect_has_no_recovery() {
    let skew = r#"--set script=[{"at":"1s","for":"4s","skew":{"nodes":"n1","by":"1s"}}]"#;
    let screen = crash().ok(&format!("run x.json --set store=cassandra-4.1 {skew}"));
    assert!(screen.contains("had no effect") && !screen.contains("after the fault"), "{screen}");
}

#[test]
fn requests_restore_copies_too() {
    let run = "run x.json --set cluster.hints=off --set cluster.anti_entropy=off";
    for (options, state) in [("", "stalled"), ("--set duration=100s", "caught_up")] {
        let place = crash();
        let screen = place.ok(&format!("{run} {options} -o out"));
        assert_sync_state(&place.json("out/summary.json"), &screen, state);
    }
}

#[test]
fn the_busiest_node_has_its_name_and_missing_copies_their_number() {
    let hot = r#"--set keys={"K":{"first":"n4"}} --set clients.0.keys={"only":["K"]} --set n=1 --set r=1 --set w=1"#;
    crash().exits(&format!("run x.json {hot}"), 0, &["the busiest node (n4) served 6 times"]);
    let wiped = r#"--set script=[{"at":"1s","wipe":"n2"}] --set clients.0.mix={"get":1}"#;
    let unrepaired = r#"--set cluster={"nodes":3,"read_repair":"off","anti_entropy":"off"}"#;
    crash().exits(&format!("run x.json {wiped} {unrepaired}"), 0, &["of 500 keys"]);
}

/// With N=3, each of three nodes serves every request. The fourth joins so late that counting it would put their load
/// at 4/3 of the mean.
#[test]
fn a_late_join_does_not_make_an_even_ring_look_uneven() {
    let join = r#"--set cluster={"nodes":3,"spares":1} --set script=[{"at":"5s","join":"n4"}] --set settle=5s"#;
    let ring = line(&crash().ok(&format!("run x.json {join}")), "ring");
    assert!(ring.contains("at first the busiest node served 1 times") && ring.contains("by ownership"), "{ring}");
}

#[test]
fn the_topic_of_hints_has_those_that_still_wait() {
    crash().exits("run x.json --set script.0.for=null --show hints", 0, &["hints.pending"]);
}

#[test]
fn at_a_node_the_ring_stands_for_its_shares() {
    let place = crash();
    let screen = printed(&place.command("run x.json -o out").args(["--show", "ring at n2"]).output().unwrap());
    assert!(screen.contains("load.share at n2") && !screen.contains("max_over_mean"), "{screen}");
    place.ok("plot out --y ring --by node -o nodes.svg");
    place.command("sweep x.json --axis w=1,2 --seeds 1 -o both").args(["--show", "ring at n2"]).output().unwrap();
    assert!(place.command("plot both -o n2.svg").args(["--y", "ring at n2"]).output().unwrap().status.success());
}

#[test]
fn another_name_of_a_mechanism_leads_to_its_topic() {
    for (typed, topic) in
        [("hint", "hints"), ("Gossip", "gossip"), ("hinted_handoff", "hints"), ("vector-clocks", "clocks")]
    {
        crash().refused(&format!("run x.json --show {typed}"), 2, &format!("the topic `{topic}`"));
    }
}
