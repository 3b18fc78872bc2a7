//! Tests that `check --exhaustive` tries the kinds of fault in the script that it replaces.

use serde_json::{Value as Json, json};

use crate::common::folder;

/// Searches a cluster with a single replica and the default `chaos`, unless `options` sets another.
#[track_caller]
fn search_with_step(step: Json, options: &str, status: i32) -> Json {
    let file = json!({
        "version": 2, "duration": "10s", "cluster": { "nodes": 2, "replication": { "n": 1, "r": 1, "w": 1, "quorum": "strict" } },
        "clients": [{ "rate": "10/s", "mix": { "update": 1 } }], "expect": ["no_lost_acknowledged_writes"], "script": [step],
    });
    let command = format!("check a.json --exhaustive --faults 1 {options}");
    folder(&[("a.json", &file.to_string())]).json_output(&command, status)
}

#[test]
fn scripted_loss_of_disk_is_tried() {
    let wipe = json!({ "at": "5s", "wipe": "n2" });
    let crash = json!({ "at": "5s", "for": "1s", "crash": { "nodes": "n2", "disk": "lost" } });
    for step in [wipe, crash] {
        for options in ["", r#"--set chaos=["pause"]"#] {
            // One lost disk destroys the only copy.
            assert_eq!(search_with_step(step.clone(), options, 1)["findings"][0]["faults"], 1);
        }
    }
}

#[test]
fn only_scripted_kinds_are_added() {
    let crash = json!({ "at": "5s", "for": "1s", "crash": "n2" });
    let report = search_with_step(crash, r#"--set chaos=["pause"]"#, 0);
    assert_eq!(report["faults"]["tried"], json!(["crash", "pause"]));
}
