//! A regression test follows its key to the nodes that own it now.

use serde_json::{Value as Json, json};

use crate::common::Folder;
use crate::common::gate_scenarios;

fn change(place: &Folder, field: &str, value: Json) {
    let mut base = place.json("project/cluster.json");
    base["cluster"][field] = value;
    place.write("project/cluster.json", base.to_string());
}

fn set_flush(place: &Folder, flush: &str) {
    let mut storage = place.json("project/cluster.json")["cluster"]["storage"].clone();
    storage["flush"] = flush.into();
    change(place, "storage", storage);
}

#[test]
#[ignore = "slow"]
fn tests_of_a_story_and_of_a_seed_stay_red_on_other_rings_until_the_bug_is_mended() {
    let place = gate_scenarios();
    set_flush(&place, "10s");
    place.exits("check project/s/chaos.json --exhaustive --faults 1 --test -o t", 1, &["1 fault"]);
    place.ok("shrink project/s/chaos.json --chaos --seed 10 --test -o t/shrunk.json");
    for (nodes, tokens) in [(6, 16), (6, 1), (6, 8), (6, 256), (7, 16), (9, 16), (30, 4)] {
        change(&place, "nodes", json!(nodes));
        change(&place, "ring", json!({ "random_tokens": { "per_node": tokens } }));
        for (flush, status) in [("10s", 1), ("before_ack", 0)] {
            set_flush(&place, flush);
            for test in ["chaos-read_your_writes", "shrunk"] {
                place.exits(&format!("run t/{test}.json --force"), status, &[&format!("{nodes} nodes")]);
            }
        }
    }
}

/// With N = 2 and W = 2, a put fails exactly if one of the first two nodes on its key's list is down.
const ROLES: &str = r#"{ "version": 2, "roles": { "key": "K", "places": { "n1": 2, "n2": 3 } },
  "cluster": { "nodes": 9, "ring": { "random_tokens": { "per_node": 4 } }, "replication": { "n": 2, "r": 1, "w": 2, "quorum": "strict" } },
  "script": [ { "at": "0s", "crash": "n1" }, { "at": "1s", "client": "ann", "put": { "key": "K", "value": "v", "via": "n2" } } ],
  "expect": ["put.success = 0"] }"#;

#[test]
fn a_role_is_played_by_the_node_at_its_place_on_every_ring() {
    let place = gate_scenarios();
    place.write("x.json", ROLES);
    place.exits("run x.json --seeds 10", 0, &["stands for"]);
    place.exits("run x.json --seeds 10 --force --set roles.places.n1=4", 1, &["in 10 of 10 runs"]);
}

#[test]
fn roles_that_no_node_can_play_are_refused() {
    let place = gate_scenarios();
    place.write("x.json", ROLES);
    for (set, words) in [("n1=10", "from 1 to 9"), ("n1=0", "from 1 to 9"), ("n1=3", "two names"), ("n77=1", "no node")]
    {
        place.refused(&format!("run x.json --set roles.places.{set}"), 2, words);
    }
    place.refused("run x.json --set roles.key=L", 2, "no step");
}

#[test]
fn a_role_whose_node_is_gone_says_how_to_rename_it() {
    let place = gate_scenarios();
    place.write("x.json", ROLES.replace("n2", "n9"));
    place.refused("run x.json --set cluster.nodes=4", 2, "write `n2` in its place");
    place.write("x.json", ROLES);
    place.ok("run x.json --set cluster.nodes=4");
}

#[test]
#[ignore = "slow"]
fn a_test_stays_red_when_its_copies_are_spread_over_regions() {
    let place = gate_scenarios();
    let mut base = json!({
        "version": 2, "duration": "3s", "chaos": ["crash"], "cluster": { "nodes": 6 }, "expect": ["read_your_writes"],
        "clients": [{ "count": 2, "rate": "50/s", "keys": 5, "mix": { "get": 1, "put": 1 } }],
    });
    place.write("x.json", base.to_string());
    let screen = place.exits("check x.json --exhaustive --test -o t", 1, &["sloppy"]);
    assert!(!screen.contains("own quorums"), "{screen}");
    base["cluster"]["regions"] = json!(["us", "eu"]);
    base["network"] = json!({ "between_regions": "80ms" });
    place.write("x.json", base.to_string());
    place.exits("run t/x-read_your_writes.json --seeds 10", 1, &["in 10 of 10 runs"]);
    place.ok("run t/x-read_your_writes.json --seeds 10 --set cluster.replication.quorum=strict");
}
