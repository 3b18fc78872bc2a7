//! Tests that a regression test's roles resolve to the current owners of its key when the ring changes.

use serde_json::{Value as Json, json};

use crate::common::Folder;
use crate::common::gate_scenarios;

fn set_cluster_field(dir: &Folder, field: &str, value: Json) {
    let mut base = dir.json("project/cluster.json");
    base["cluster"][field] = value;
    dir.write("project/cluster.json", base.to_string());
}

fn set_flush(dir: &Folder, flush: &str) {
    let mut storage = dir.json("project/cluster.json")["cluster"]["storage"].clone();
    storage["flush"] = flush.into();
    set_cluster_field(dir, "storage", storage);
}

#[test]
#[ignore = "slow"]
fn generated_tests_fail_on_other_rings_until_bug_is_fixed() {
    let dir = gate_scenarios();
    set_flush(&dir, "10s");
    dir.assert_exit("check project/s/chaos.json --exhaustive --faults 1 --test -o t", 1, &["1 fault"]);
    dir.run_ok("shrink project/s/chaos.json --chaos --seed 10 --test -o t/shrunk.json");
    for (nodes, tokens) in [(6, 16), (6, 1), (6, 8), (6, 256), (7, 16), (9, 16), (30, 4)] {
        set_cluster_field(&dir, "nodes", json!(nodes));
        set_cluster_field(&dir, "ring", json!({ "random_tokens": { "per_node": tokens } }));
        for (flush, status) in [("10s", 1), ("before_ack", 0)] {
            set_flush(&dir, flush);
            for test in ["chaos-read_your_writes", "shrunk"] {
                dir.assert_exit(&format!("run t/{test}.json --force"), status, &[&format!("{nodes} nodes")]);
            }
        }
    }
}

/// With N = 2 and W = 2, a put fails if and only if one of the first two nodes on its key's preference list is down.
const ROLES: &str = r#"{ "version": 2, "roles": { "key": "K", "places": { "n1": 2, "n2": 3 } },
  "cluster": { "nodes": 9, "ring": { "random_tokens": { "per_node": 4 } }, "replication": { "n": 2, "r": 1, "w": 2, "quorum": "strict" } },
  "script": [ { "at": "0s", "crash": "n1" }, { "at": "1s", "client": "ann", "put": { "key": "K", "value": "v", "via": "n2" } } ],
  "expect": ["put.success = 0"] }"#;

#[test]
fn role_resolves_by_preference_list_position_on_every_ring() {
    let dir = gate_scenarios();
    dir.write("x.json", ROLES);
    dir.assert_exit("run x.json --seeds 10", 0, &["roles: with seed 1", "n1 becomes n8"]);
    dir.assert_exit("run x.json --seeds 10 --force --set roles.places.n1=4", 1, &["in 10 of 10 runs"]);
}

#[test]
fn unresolvable_roles_are_rejected() {
    let dir = gate_scenarios();
    dir.write("x.json", ROLES);
    for (set, message) in [
        ("n1=10", "between 1 and 9"),
        ("n1=0", "between 1 and 9"),
        ("n1=3", "two nodes have position 3"),
        ("n77=1", "unknown node n77"),
    ] {
        dir.assert_refused(&format!("run x.json --set roles.places.{set}"), 2, message);
    }
    dir.assert_refused("run x.json --set roles.key=L", 2, "no script step uses the key");
}

#[test]
fn role_of_removed_node_suggests_new_name() {
    let dir = gate_scenarios();
    dir.write("x.json", ROLES.replace("n2", "n9"));
    dir.assert_refused("run x.json --set cluster.nodes=4", 2, "such as `n2`");
    dir.write("x.json", ROLES);
    dir.run_ok("run x.json --set cluster.nodes=4");
}

#[test]
#[ignore = "slow"]
fn generated_test_still_fails_with_multi_region_replicas() {
    let dir = gate_scenarios();
    let mut base = json!({
        "version": 2, "duration": "3s", "chaos": ["crash"], "cluster": { "nodes": 6 }, "expect": ["read_your_writes"],
        "clients": [{ "count": 2, "rate": "50/s", "keys": 5, "mix": { "get": 1, "put": 1 } }],
    });
    dir.write("x.json", base.to_string());
    let output = dir.assert_exit("check x.json --exhaustive --test -o t", 1, &["sloppy"]);
    assert!(!output.contains("per-client quorums"), "{output}");
    base["cluster"]["regions"] = json!(["us", "eu"]);
    base["network"] = json!({ "between_regions": "80ms" });
    dir.write("x.json", base.to_string());
    dir.assert_exit("run t/x-read_your_writes.json --seeds 10", 1, &["in 10 of 10 runs"]);
    dir.run_ok("run t/x-read_your_writes.json --seeds 10 --set cluster.replication.quorum=strict");
}
