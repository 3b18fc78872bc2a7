//! Tests that a write held only by non-owners counts as lost, unless an enabled mechanism will deliver it.

use serde_json::{Value as Json, json};

use crate::common::{Invocation, copy, folder, released_path, run_text};

/// A and B own K. They are cut off during the only put, so the stand-ins C and D acknowledge it.
const ON_STAND_INS: &str = r#"{ "version": 2, "duration": "3s", "settle": "1s",
  "cluster": { "nodes": ["A", "B", "C", "D"], "ring": { "owners": ["A", "B", "C", "D"] }, "replication": { "n": 2, "r": 2, "w": 2 },
    "coordination": { "peer_timeout": "50ms", "write_coordinator": "contacted" } },
  "network": { "within_region": "1ms" }, "keys": { "K": { "first": "A", "value": "v0" } },
  "script": [ { "at": "0s", "for": "2s", "cut": [["A", "B"], ["C", "D"]] },
    { "at": "1s", "client": "ann", "put": { "key": "K", "value": "v1", "via": "C" }, "expect": { "outcome": "ok" } } ] }"#;

fn is_guaranteed(run: &Invocation) -> bool {
    let summary = run.summary();
    let mut guarantees = summary["guarantees"].as_array().unwrap().iter();
    let guarantee = guarantees.find(|guarantee| guarantee["property"] == "no_lost_acknowledged_writes").unwrap();
    // A reason with the origin "runs" means that the rules claimed the guarantee, and that it was withdrawn only after
    // the run violated it. That still counts as claimed.
    guarantee["reasons"].as_array().into_iter().flatten().all(|reason| reason["origin"] == "runs")
}

#[test]
fn write_on_stand_ins_is_lost_unless_it_will_be_delivered() {
    let lasting_partition = "script.0.for=null";
    let paused_owners = r#"script.0={"at": "0s", "pause": ["A", "B"]}"#;
    let crashed_owners = r#"script.0={"at": "0s", "crash": ["A", "B"]}"#;
    let never_scanned = "cluster.hints.scan_every=never";
    let cases: [(&[&str], f64); 10] = [
        (&["cluster.hints=off"], 1.0),
        (&["cluster.hints=off", "cluster.anti_entropy.every=50ms"], 1.0),
        (&["cluster.hints=off", paused_owners], 0.0),
        (&["cluster.hints.scan_every=1h"], 0.0),
        (&[lasting_partition], 0.0),
        (&[never_scanned], 1.0),
        (&[never_scanned, crashed_owners], 1.0),
        (&[never_scanned, crashed_owners, "cluster.hints.recovered_node=waits"], 0.0),
        (&[never_scanned, lasting_partition, "cluster.hints.deliver=recovery", "cluster.detector=perfect"], 0.0),
        (&[r#"cluster.hints.deliver={"idle": "60s", "restarted_every": "10s"}"#], 1.0),
    ];
    for (set, lost) in cases {
        let run = run_text(ON_STAND_INS, set);
        assert_eq!(run.metric("lost.writes"), lost, "{set:?}");
        assert_eq!(run.metric("lost.stranded"), lost, "{set:?}");
        assert!(lost == 0.0 || !is_guaranteed(&run), "{set:?}");
    }
}

fn with_step(step: Json) -> String {
    let mut scenario: Json = serde_json::from_str(ON_STAND_INS).unwrap();
    scenario["script"].as_array_mut().unwrap().push(step);
    scenario.to_string()
}

#[test]
fn crashed_stand_in_hands_over_after_its_restart_unless_leftovers_are_kept() {
    for crash in [json!({ "at": "2100ms", "crash": "C" }), json!({ "at": "2100ms", "for": "100ms", "crash": "C" })] {
        let scenario = with_step(crash);
        assert_eq!(run_text(&scenario, &["cluster.hints=off"]).metric("lost.writes"), 0.0);
        assert_eq!(
            run_text(&scenario, &["cluster.hints=off", "cluster.transfer.leftovers=kept"]).metric("lost.writes"),
            1.0
        );
    }
}

#[test]
fn stranded_delete_is_lost() {
    let delete = r#"script.1={"at": "1s", "client": "ann", "delete": {"key": "K", "via": "C"}}"#;
    let run = run_text(ON_STAND_INS, &["cluster.hints=off", "cluster.versioning=last_write_wins", delete]);
    assert_eq!(run.metric("lost.writes"), 1.0);
}

/// The stand-in keeps v1, the successor of Bob's delete. The owners get v1 too, and later delete and purge it.
#[test]
fn purged_delete_is_not_lost_although_a_stand_in_keeps_a_copy() {
    let script = r#"script=[{ "at": "0s", "for": "1s", "crash": "A" },
        { "at": "100ms", "client": "bob", "delete": { "key": "K", "via": "B" } },
        { "at": "300ms", "client": "bob", "put": { "key": "K", "value": "v1", "via": "B" } },
        { "at": "3s", "client": "ann", "get": { "key": "K", "via": "A" } },
        { "at": "3100ms", "client": "ann", "delete": { "key": "K", "via": "A" } },
        { "at": "5s", "client": "cat", "put": { "key": "K", "value": "v2", "via": "A" } }]"#;
    let run = run_text(ON_STAND_INS, &["hints=off", "duration=6s", "deletes.tombstone.keep=500ms", script]);
    assert_eq!(run.metric("lost.writes"), 0.0);
}

#[test]
fn superseded_hint_that_will_be_replayed_is_not_stranded() {
    let scenario = r#"{ "version": 2, "duration": "1s", "settle": "3s", "store": "cassandra-4.1", "cluster": { "nodes": 3 },
      "network": { "within_region": "5ms" }, "clients": [{ "count": 2, "rate": "100/s", "keys": 1, "mix": { "update": 1 } }],
      "script": [{ "at": "0s", "crash": "n3" }] }"#;
    let run = run_text(scenario, &[]);
    assert!(run.metric("hints.pending_end") > 1.0);
    assert_eq!(run.metric("lost.stranded"), 0.0);
}

#[test]
fn trace_finds_stranded_write() {
    for set in ["cluster.hints=off", "cluster.hints.scan_every=never"] {
        Invocation::new("trace x.json --lost", ON_STAND_INS, &[set]).assert_success().assert_prints("v1");
    }
}

#[test]
fn compare_ignores_stranded_writes_only_against_older_baselines() {
    let folder = folder(&[]);
    copy(&released_path("0.13-repair"), folder.path());
    folder.run_ok("run stranded.json -o run");
    assert!(folder.json("run/summary.json")["metrics"]["lost.writes"].as_u64() > Some(0));
    folder.assert_exit("compare stranded-run run", 0, &["lost.stranded"]);

    // The edit changes the events, so that the runs are not simply recognized as the same.
    folder.run_ok("sweep stranded.json --seeds 6 --set cluster.membership.gossip_every=999ms -o edited");
    folder.assert_exit("compare stranded-sweep edited", 0, &["lost.stranded"]);

    folder.run_ok("sweep stranded.json --seeds 6 --set cluster.hints=on -o hinted");
    assert!(!folder.assert_exit("compare hinted edited", 1, &["lost writes"]).contains("lost.stranded"));
}
