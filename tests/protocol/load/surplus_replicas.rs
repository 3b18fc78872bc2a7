//! Tests the surplus replicas that stay on disk after N is lowered.

use serde_json::{Value as Json, json};

use super::{fixture, passes};

#[test]
fn lowering_n_leaves_a_stale_third_copy() {
    passes(&fixture("lowering-n-leaves-dead-data"));
}

/// Lowers N from 3 to 2, runs `steps`, and asserts that `copies` replicas of the initial value remain.
#[track_caller]
fn leaves(copies: u32, steps: &[Json]) {
    let mut scenario = fixture("lowering-n-leaves-dead-data");
    scenario.as_object_mut().unwrap().remove("store");
    let inspect = json!({ "at": "90s", "inspect": { "key": "K" }, "expect": { "copies": { "v0": copies } } });
    scenario["script"] = json!([&[scenario["script"][0].clone()], steps, &[inspect]].concat());
    scenario["duration"] = json!("100s");
    scenario["clients"] = json!([{ "name": "app", "operations": 10, "arrival": "closed" }]);
    scenario["expect"] = json!([{ "property": "moves_complete" }]);
    passes(&scenario);
}

#[test]
fn a_surplus_copy_survives_a_restart_but_not_a_cleanup() {
    for at in ["500ms", "2s"] {
        leaves(3, &[json!({ "at": at, "for": "1s", "crash": { "nodes": "C" } })]);
    }
    leaves(2, &[json!({ "at": "2s", "cleanup": { "nodes": "all" } })]);
}

/// D takes over the key, and C does not keep a fourth replica.
#[test]
fn a_surplus_copy_that_is_owned_again_is_handed_over_at_a_leave() {
    leaves(3, &[json!({ "at": "2s", "replicate": { "n": 3 } }), json!({ "at": "3s", "leave": { "node": "C" } })]);
}
