//! Tests the surplus replicas that stay on disk after N is lowered.

use serde_json::{Value as Json, json};

use super::{fixture, run_passing};

#[test]
fn lowering_n_leaves_stale_third_replica() {
    run_passing(&fixture("lowering-n-leaves-dead-data"));
}

/// Lowers N from 3 to 2, runs `steps`, and asserts that `copies` replicas of the initial value remain.
#[track_caller]
fn assert_remaining_replicas(copies: u32, steps: &[Json]) {
    let mut scenario = fixture("lowering-n-leaves-dead-data");
    scenario.as_object_mut().unwrap().remove("store");
    let inspect = json!({ "at": "90s", "inspect": { "key": "K" }, "expect": { "copies": { "v0": copies } } });
    scenario["script"] = json!([&[scenario["script"][0].clone()], steps, &[inspect]].concat());
    scenario["duration"] = json!("100s");
    scenario["clients"] = json!([{ "name": "app", "operations": 10, "arrival": "closed" }]);
    scenario["expect"] = json!([{ "property": "moves_complete" }]);
    run_passing(&scenario);
}

#[test]
fn surplus_replica_survives_restart_but_not_cleanup() {
    for at in ["500ms", "2s"] {
        assert_remaining_replicas(3, &[json!({ "at": at, "for": "1s", "crash": { "nodes": "C" } })]);
    }
    assert_remaining_replicas(2, &[json!({ "at": "2s", "cleanup": { "nodes": "all" } })]);
}

/// Raising N back to 3 makes C an owner of its surplus replica again. When C then leaves, it must hand the key over to
/// D and delete its own replica, so that three remain and not four.
#[test]
fn leave_transfers_surplus_replica_that_is_owned_again() {
    assert_remaining_replicas(
        3,
        &[json!({ "at": "2s", "replicate": { "n": 3 } }), json!({ "at": "3s", "leave": { "node": "C" } })],
    );
}
