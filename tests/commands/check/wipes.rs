//! Tests that the wipes which `check` draws destroy only one copy of a key.

use std::collections::BTreeSet;

use crate::common::{Folder, folder};

const WIPES: &str = r#"{ "version": 2, "duration": "10s", "chaos": ["wipe"],
  "cluster": { "nodes": 5, "replication": { "r": 1, "w": 1 } },
  "network": { "within_region": { "exponential": { "mean": "5ms" } } },
  "clients": [{ "rate": "200/s", "keys": 100, "mix": { "get": 1, "update": 1 } }],
  "expect": ["no_lost_acknowledged_writes"] }"#;

/// A write that one node has acknowledged is lost with that node. Of two copies, 2 − 1 = 1 survives.
#[test]
#[ignore = "slow"]
fn drawn_wipes_lose_one_copy_but_not_two() {
    let dir = folder(&[("a.json", WIPES)]);
    let check = r#"check a.json --seeds 8 --set chaos=["wipe","cut"]"#;
    dir.run_expecting(check, 1);
    let survived = dir.json_output(&format!("{check} --set w=2 --set cluster.replication.quorum=strict"), 0);
    assert!(survived["faults"]["tried"]["lost_disk"].as_u64() >= Some(3), "{survived}");
}

/// Returns the nodes that a run of `check` wipes.
fn wiped_nodes(dir: &Folder, options: &str) -> BTreeSet<String> {
    dir.run(&format!("run a.json --chaos --set clients.0.rate=10/s -o out --force {options}"));
    let summary = dir.json("out/summary.json");
    let nodes = summary["faults"].as_array().unwrap().iter().flat_map(|fault| fault["nodes"].as_array().unwrap());
    nodes.map(|node| node.as_str().unwrap().to_string()).collect()
}

#[test]
fn seed_chooses_one_member_to_wipe() {
    let dir = folder(&[("a.json", WIPES)]);
    let runs = Vec::from_iter((1..=6).map(|seed| wiped_nodes(&dir, &format!("--seed {seed} --set cluster.spares=4"))));
    assert!(runs.iter().all(|nodes| nodes.len() == 1), "{runs:?}");
    let nodes: BTreeSet<&str> = runs.iter().flatten().map(String::as_str).collect();
    assert!(nodes.len() > 1 && nodes.is_subset(&BTreeSet::from(["n1", "n2", "n3", "n4", "n5"])), "{nodes:?}");
}

#[test]
fn given_rate_or_targets_of_wipes_are_followed() {
    let dir = folder(&[("a.json", WIPES)]);
    for field in ["among=all", "every=100ms"] {
        assert!(wiped_nodes(&dir, &format!("--seed 3 --set chaos.wipe.{field}")).len() > 1, "{field}");
    }
}
