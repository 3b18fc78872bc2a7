//! Tests that the steps, the cause, the fix and the shrunk scenario of a failed check describe what happened.

use serde_json::{Value as Json, json};

use super::json_output;
use crate::common::{Folder, assert_has_all, copy_fixtures, has_all};

const DURABLE: &str = "--set cluster.storage.flush=before_ack";

fn fixtures() -> Folder {
    copy_fixtures(&["check/stories"])
}

/// Returns the explanation of a check, and its steps.
fn story(dir: &Folder, arguments: &str) -> (Json, Vec<String>) {
    let explanation = json_output(dir, &format!("check {arguments}"))["explanation"].take();
    let steps = serde_json::from_value(explanation["events"].clone()).unwrap();
    (explanation, steps)
}

fn count_steps(steps: &[String], parts: &[&str]) -> usize {
    steps.iter().filter(|step| has_all(step, parts)).count()
}

fn steps_of_kind<'a>(file: &'a Json, kind: &'a str) -> Vec<&'a Json> {
    file["script"].as_array().unwrap().iter().filter_map(|step| step.get(kind)).collect()
}

/// The write is acknowledged by n2 and n3, which lose power at the same instant.
#[test]
#[ignore = "slow"]
fn masked_write_has_the_cause_that_run_gives() {
    let dir = fixtures();
    let (explanation, steps) = story(&dir, "cassandra-quorum.json --seeds 1..1");
    assert!(dir.run_expecting("run cassandra-quorum.json --chaos --seed 1", 1).contains("unflushed"));
    for node in ["n2", "n3"] {
        assert_eq!(count_steps(&steps, &["5.749611 s", node, "loses power"]), 1, "{steps:#?}");
    }
    assert_has_all(explanation["cause"].as_str().unwrap(), &["n2", "n3", "flushing"]);
    assert_eq!(explanation["fix"]["set"], json!({ "cluster.storage.flush": "before_ack" }));
    assert_eq!(explanation["fix"]["remaining"], 0);
}

#[test]
#[ignore = "slow"]
fn retry_is_a_step_and_the_cause() {
    let (explanation, steps) = story(&fixtures(), "retry-zombie.json --seeds 2..2");
    // The put is sent at 21.280609 s, and its timeout is 500 ms.
    assert_eq!(count_steps(&steps, &["21.780609 s", "app/3", "retried"]), 1, "{steps:#?}");
    assert_has_all(explanation["cause"].as_str().unwrap(), &["app/3", "retried", "app/9"]);
    assert_eq!(explanation["fix"]["set"], json!({ "clients.app.retries": "0" }));
}

#[test]
#[ignore = "slow"]
fn resurrection_names_the_node_that_restored_the_value() {
    let (explanation, steps) = story(&fixtures(), "riak-reap.json --seeds 1..1");
    assert_eq!(count_steps(&steps, &["discards", "tombstone"]), 3, "{steps:#?}");
    assert_eq!(count_steps(&steps, &["16.759878 s", "n3 loses power"]), 1, "{steps:#?}");
    assert_has_all(explanation["cause"].as_str().unwrap(), &["n3", "flushing"]);
}

/// The read also needs a power failure. With `joins=with_data` the seed still fails, and with durable writes it passes.
#[test]
#[ignore = "slow"]
fn join_is_a_step() {
    let (explanation, steps) = story(&fixtures(), "empty-join.json --seeds 1..1");
    assert_eq!(count_steps(&steps, &["n10 joins"]), 1, "{steps:#?}");
    assert_has_all(explanation["cause"].as_str().unwrap(), &["n10", "n9"]);
    assert_eq!(explanation["fix"]["set"], json!({ "cluster.storage.flush": "before_ack" }));
}

/// Seed 1 has a tie of timestamps, and seed 3 loses a write to power failures.
#[test]
#[ignore = "slow"]
fn fix_belongs_to_the_told_violation() {
    let (explanation, _) = story(&fixtures(), "ms-ties.json --seeds 1..3");
    assert_eq!(explanation["fix"]["set"], json!({ "cluster.versioning.last_write_wins.tick": "1us" }));
    let first_seeds = explanation["mechanisms"].as_array().unwrap().iter().map(|mechanism| &mechanism["seeds"][0]);
    assert_eq!(Vec::from_iter(first_seeds), [1, 3]);
}

#[test]
fn store_is_offered_only_settings_that_it_has() {
    let dir = fixtures();
    let mut file = json!({ "version": 2, "duration": "2s", "expect": ["no_lost_acknowledged_writes"],
        "cluster": { "nodes": 3, "replication": { "r": "quorum", "w": "quorum" }, "versioning": "last_write_wins" },
        "clients": [{ "count": 4, "arrival": "closed", "operations": 20, "keys": 1, "mix": { "update": 1 } }] });
    dir.write("plain.json", file.to_string());
    assert_eq!(story(&dir, "plain.json --seeds 1 --as-is").0["fix"]["set"], json!({ "cluster.versioning": "dotted" }));
    file["store"] = "cassandra-4.1".into();
    dir.write("store.json", file.to_string());
    assert!(!dir.run_expecting("check store.json --seeds 1 --as-is --details", 1).contains("versioning=dotted"));
}

#[test]
fn loss_of_every_replica_is_called_so() {
    let dir = fixtures();
    let cause = |w: u32, nodes: Json| {
        let put =
            json!({ "at": "0s", "client": "a", "put": { "key": "K", "value": "v", "via": "n1", "reaches": nodes } });
        let cluster = json!({ "nodes": 3, "replication": { "w": w, "quorum": "strict" }, "hints": "off" });
        let file = json!({ "version": 2, "cluster": cluster, "script": [put, { "at": "1s", "wipe": nodes }],
            "expect": ["no_lost_acknowledged_writes"] });
        dir.write("a.json", file.to_string());
        story(&dir, "a.json --seeds 1").0["cause"].to_string()
    };
    assert_has_all(&cause(3, json!(["n1", "n2", "n3"])), &["every replica", "n1", "n2", "n3"]);
    assert!(!cause(2, json!(["n1", "n2"])).contains("every replica"));
}

#[test]
#[ignore = "slow"]
fn regression_test_keeps_the_partition() {
    let dir = fixtures();
    dir.run_ok("shrink primary-one.json --chaos --seed 1 --test -o test.json");
    assert_eq!(steps_of_kind(&dir.json("test.json"), "cut").len(), 1);
    dir.run_expecting(&format!("run primary-one.json --chaos --seed 1 {DURABLE}"), 1);
    dir.run_expecting(&format!("run test.json {DURABLE}"), 1);
}

#[test]
#[ignore = "slow"]
fn shrunk_scenario_keeps_store_and_levels() {
    let dir = fixtures();
    dir.run_ok("shrink cassandra-quorum.json --chaos --seed 1 -o small.json");
    let small = dir.json("small.json");
    assert_eq!(small["store"], "cassandra-4.1");
    assert_eq!(small["cluster"]["replication"], json!({ "r": "quorum", "w": "quorum" }));
    assert_eq!(small["cluster"]["nodes"].as_array().unwrap().len(), 3);
    dir.run_ok("run small.json");
}

#[test]
#[ignore = "slow"]
fn retried_write_shrinks_to_a_group_with_one_operation() {
    let dir = fixtures();
    dir.run_ok("shrink retry-zombie.json --chaos --seed 2 --test -o test.json");
    let test = dir.json("test.json");
    assert_eq!(Vec::from_iter(test["clients"].as_array().unwrap().iter().map(|group| &group["operations"])), [1]);
    assert!(test["script"].as_array().unwrap().len() <= 4, "{test}");
    dir.run_expecting("run test.json -o before", 1);
    let mut base = dir.json("retry-zombie.json");
    base["clients"][0]["retries"] = 0.into();
    dir.write("retry-zombie.json", base.to_string());
    dir.run_ok("run test.json -o after");
}

#[test]
#[ignore = "slow"]
fn rolling_restart_shrinks_to_one_crash() {
    let dir = fixtures();
    dir.run_ok("shrink in-turn.json -o small.json");
    let small = dir.json("small.json");
    assert_eq!(steps_of_kind(&small, "in_turn").len(), 0);
    assert!(matches!(steps_of_kind(&small, "crash")[..], [crash] if crash["nodes"].as_str().unwrap().starts_with('n')));
    assert_eq!(small["cluster"]["replication"], json!({ "r": 1, "w": 3, "quorum": "strict" }));
}

#[test]
fn raising_n_is_a_step() {
    let (explanation, steps) = story(&fixtures(), "raise-rf.json --seeds 1");
    assert_eq!(count_steps(&steps, &["At 5 s", "N to 3"]), 1, "{steps:#?}");
    assert_eq!(explanation["has_all_faults"], true);
}

/// In the trace, n3 coordinates a put of 280.413 ms again at 1.129864 s. The puts of a/2 and a/3 are in order.
#[test]
#[ignore = "slow"]
fn second_timestamp_of_an_old_put_is_a_step_and_the_cause() {
    let arguments = r#"stamped-twice.json --seeds 3..3 --set expect=["read_your_writes"]"#;
    let (explanation, steps) = story(&fixtures(), arguments);
    assert_eq!(count_steps(&steps, &["At 1.129864 s n3 coordinates", "280.413 ms"]), 1, "{steps:#?}");
    assert_eq!(count_steps(&steps, &["a/2"]) + count_steps(&steps, &["a/3"]), 0, "{steps:#?}");
    assert_has_all(explanation["cause"].as_str().unwrap(), &["280.413 ms", "778.314 ms"]);
}

/// In the trace, app/3's request for k5 fails at 7.813592 s, because the admission queue is full.
#[test]
fn refused_request_is_explained_by_the_admission_queue() {
    let (explanation, steps) = story(&fixtures(), "admission.json --seeds 10..10");
    assert_eq!(count_steps(&steps, &["At 7.813592 s", "app/3", "k5", "no_coordinator"]), 1, "{steps:#?}");
    assert_has_all(explanation["cause"].as_str().unwrap(), &["admission queue"]);
    assert_eq!(explanation["fix"]["set"], json!({ "cluster.coordination.admission.limit": "unlimited" }));
}

#[test]
#[ignore = "slow"]
fn empty_join_is_fixed_by_joining_with_data() {
    let arguments = format!("empty-join.json --seeds 1..1 --set r=one --set w=all --set chaos=[\"join\"] {DURABLE}");
    let (explanation, _) = story(&fixtures(), &arguments);
    assert_eq!(explanation["fix"]["set"], json!({ "cluster.transfer.joins": "with_data" }));
}
