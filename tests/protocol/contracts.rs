//! Minimal scenarios in which a mechanism must satisfy its contract, as checked by the auditor.

use dynamo_sim_campaign::{Checks, simulate};
use dynamo_sim_core::check::{Auditor, Property, PropertyResult};

use crate::common::{build_run_config, load_text};

/// Asserts, for each seed, that all audited properties and all step expectations hold.
fn assert_contracts_hold(scenario: &str, seeds: impl IntoIterator<Item = u64>) {
    let loaded = load_text(scenario, &[]);
    let properties = Property::ALL.iter().copied().filter(|property| Auditor::is_required_for(*property)).collect();
    let checks = Checks { properties, ..Checks::default() }.into();
    for seed in seeds {
        let run = simulate(&build_run_config(&loaded, 0, seed), 0, &checks, false);
        for (property, finding) in &run.findings {
            assert_eq!(*finding, PropertyResult::Held, "seed {seed}: {}", property.name());
        }
        for step in &run.end.steps {
            assert!(
                step.broken.as_ref().is_none_or(Vec::is_empty),
                "seed {seed}, step {}: {:?}",
                step.step,
                step.broken
            );
        }
    }
}

/// Builds a scenario in which A, B and C own the key, D and E are its stand-ins, and a message takes 1 ms.
fn scripted_scenario(cluster: &str, steps: &str) -> String {
    format!(
        r#"{{ "version": 2, "settle": "5s",
          "cluster": {{ "nodes": ["A", "B", "C", "D", "E"], "ring": {{ "owners": ["A", "B", "C", "D", "E"] }}, {cluster} }},
          "network": {{ "within_region": "1ms" }}, "keys": {{ "K": {{ "first": "A", "value": "v0" }} }}, "script": [{steps}] }}"#
    )
}

#[test]
fn concurrent_join_and_leave_both_take_effect() {
    let scenario = r#"{ "version": 2, "settle": "60s",
      "cluster": { "nodes": [
          { "name": "n1", "rack": "r1", "capacity": 0.5 }, { "name": "n2", "rack": "r2", "capacity": 0.5 },
          { "name": "n3", "rack": "r1", "capacity": 0.5 }, { "name": "n4", "rack": "r2", "capacity": 0.5 },
          { "name": "n5", "rack": "r1" }, { "name": "n6", "rack": "r2" },
          { "name": "n8", "rack": "r2", "member": false }, { "name": "n9", "rack": "r1", "member": false } ],
        "ring": { "random_tokens": { "per_node": 8 } }, "placement": { "hash": "siphash" },
        "replication": { "n": 4 }, "anti_entropy": "off", "membership": { "rounds": "together" } },
      "script": [
        { "at": "1s", "leave": { "node": "n6", "via": "n2" } },
        { "at": "2s", "join": { "node": "n9", "via": "n1" } },
        { "at": "2s", "client": "c", "get": { "key": "k1", "via": "n3" } } ] }"#;
    assert_contracts_hold(scenario, 260..300);
}

#[test]
fn stand_in_gets_full_peer_timeout() {
    // B's disk error reaches A at 3 ms, so A tries the stand-in D. D is paused, so after the 100 ms peer timeout A
    // tries E, at 103 ms. The client gets its response at 106 ms.
    let steps = r#"{ "at": "0s", "disk_error": { "nodes": "B", "on": "write" } }, { "at": "0s", "pause": { "nodes": "D" } },
      { "at": "0s", "client": "c", "put": { "key": "K", "value": "v1", "via": "A", "w": 3 },
        "expect": { "outcome": "ok", "latency": { "at_least": "106ms", "at_most": "106ms" } } }"#;
    assert_contracts_hold(
        &scripted_scenario(r#""coordination": { "peer_timeout": "100ms", "timeout": "1s" }"#, steps),
        [1],
    );
}

#[test]
fn coordinator_pause_does_not_extend_request_timeout() {
    let steps = r#"{ "at": "0s", "pause": { "nodes": ["B", "C"] } }, { "at": "50ms", "for": "450ms", "pause": { "nodes": "A" } },
      { "at": "0s", "client": "c", "get": { "key": "K", "via": "A", "quorum": "strict", "timeout": "5s" },
        "expect": { "outcome": "timeout", "latency": { "at_least": "802ms", "at_most": "802ms" } } }"#;
    assert_contracts_hold(
        &scripted_scenario(r#""coordination": { "peer_timeout": "100ms", "timeout": "800ms" }"#, steps),
        [1],
    );
}

#[test]
fn gossip_rounds_stay_synchronized_after_pause() {
    let steps = r#"{ "at": "500ms", "for": "800ms", "pause": { "nodes": "A" } },
      { "at": "2s", "client": "c", "get": { "key": "K" } }"#;
    assert_contracts_hold(&scripted_scenario(r#""membership": { "rounds": "together" }"#, steps), [1]);
}

#[test]
fn node_learns_of_own_join_through_pull_gossip() {
    let scenario = r#"{ "version": 2, "settle": "90s",
      "cluster": { "nodes": 4, "spares": 1, "membership": { "mode": "pull" } }, "keys": { "K": { "value": "v0" } },
      "script": [
        { "at": "0s", "for": "2s", "cut": { "from": "n1", "to": "n5" } },
        { "at": "1s", "join": { "node": "n5", "via": "n1" } },
        { "at": "2s", "client": "c", "get": { "key": "K" } } ] }"#;
    assert_contracts_hold(scenario, 1..=3);
}

#[test]
fn update_latency_from_send_includes_its_get() {
    assert_contracts_hold(
        &scripted_scenario(
            r#""versioning": "dotted""#,
            r#"{ "at": "0s", "client": "c", "update": { "key": "K", "add": "x", "via": "A" } }"#,
        ),
        [1],
    );
}
