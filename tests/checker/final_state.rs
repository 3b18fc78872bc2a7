//! Tests the verdicts on the final state of the replicas: convergence and resurrected deletes.

use crate::common::gate_scenarios;

const CONVERGENCE: &str = r#"--set expect=["convergence"]"#;

#[test]
fn a_write_under_way_leaves_convergence_open_and_settling_decides() {
    for command in ["run", "check --as-is"] {
        let command = format!("{command} plain.json --seeds 20 {CONVERGENCE}");
        gate_scenarios().exits(&command, 3, &["raise `settle` ("]);
        gate_scenarios().ok(&format!("{command} --set settle=1s"));
    }
}

/// With constant delays of a microsecond, no request is in flight at the end.
#[test]
fn replicas_that_nothing_can_mend_violate_convergence_at_once() {
    let folder = gate_scenarios();
    folder.write(
        "x.json",
        r#"{ "version": 2, "duration": "3s", "network": { "within_region": "1us" }, "expect": ["convergence"],
        "cluster": { "nodes": 3, "hints": "off", "anti_entropy": "off" }, "script": [{ "at": "1s", "for": "500ms", "crash": "n2" }],
        "clients": [{ "rate": "50/s", "keys": 1000, "mix": { "put": 1 } }] }"#,
    );
    for command in ["run --force", "check"] {
        folder.exits(&format!("{command} x.json --seeds 2"), 1, &["convergence"]);
        folder.exits(&format!("{command} x.json --seeds 2 --set cluster.anti_entropy=on"), 3, &["raise `settle`"]);
    }
}

#[test]
#[ignore = "slow"]
fn check_waits_for_the_slow_anti_entropy_of_riak() {
    gate_scenarios()
        .ok(&format!(r#"check riak.json --seeds 20 {CONVERGENCE} --set clients.0.mix={{"get":6,"update":3}}"#));
}

#[test]
fn a_deleted_value_on_one_owner_has_returned_once_no_tombstone_is_left() {
    gate_scenarios().exits("run grace-scripted.json", 1, &["which an acknowledged delete had replaced"]);
    gate_scenarios().ok("run grace-scripted.json --set cluster.deletes.tombstone.keep=10d --set cluster.hints=off");
}
