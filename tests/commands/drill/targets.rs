//! Tests that a drill targets every node, rack or region that differs from the others, so that a cluster passes only if
//! it survives the worst case.

use serde_json::{Value as Json, json};

use super::{cluster, scenario_folder};

const GATE: &str = "--require ops.success>=99.9%";

/// Returns one node for each `(region, rack)` pair.
fn nodes(places: &[(&str, &str)]) -> Json {
    places
        .iter()
        .zip(1..)
        .map(|((region, rack), number)| json!({ "name": format!("n{number}"), "region": region, "rack": rack }))
        .collect()
}

fn group(name: &str, region: &str, rate: u32) -> Json {
    json!({ "name": name, "count": 4, "location": format!("region:{region}"), "arrival": { "open": { "rate": format!("{rate}/s") } },
        "mix": { "get": 0.5, "put": 0.5 }, "keys": { "uniform": { "count": 1_000 } } })
}

fn cassandra(places: &[(&str, &str)], replication: Json, clients: Json) -> Json {
    json!({ "version": 2, "store": "cassandra-4.1", "duration": "1s", "network": { "between_regions": "30ms" },
        "cluster": { "nodes": nodes(places), "replication": replication }, "clients": clients })
}

/// Returns the case labels generated for `drills`, without the baseline, and the file's `about` text.
fn cases(scenario: &Json, drills: &str) -> (Vec<String>, String) {
    let folder = scenario_folder(scenario);
    folder.run_ok(&format!("drill x.json {drills} --write drills.json"));
    let file = folder.json("drills.json");
    let points = file["sweep"]["axes"][0]["points"].as_array().expect("the axis has points");
    let labels = points.iter().skip(1).map(|point| point["label"].as_str().expect("it is a text").into());
    (labels.collect(), file["about"].as_str().expect("it is a text").into())
}

fn assert_fails(scenario: &Json, drill: &str) {
    scenario_folder(scenario).assert_exit(&format!("drill x.json none=1s {drill}=5s {GATE} -o out"), 1, &[]);
}

#[test]
fn symmetric_cluster_gets_one_target_per_drill() {
    let drills = "node-down rack-down region-down region-cut";
    assert_eq!(cases(&cluster(&["east", "west"], 100, 1_000), drills).0, drills.split(' ').collect::<Vec<_>>());
}

/// The node that is alone in rack `b` holds the most data. But losing rack `a` is worse, because it has two of every
/// key's three replicas.
#[test]
fn rack_down_targets_both_unequal_racks() {
    let places = [("east", "a"), ("east", "a"), ("east", "a"), ("east", "b")];
    let scenario = cassandra(&places, json!({ "r": "quorum", "w": "quorum" }), json!([group("app", "east", 50)]));
    assert_eq!(cases(&scenario, "rack-down").0, ["rack-down", "rack-down:b"]);
    assert_fails(&scenario, "rack-down");
}

const TWO_REGIONS: [(&str, &str); 5] = [("east", "a"), ("east", "b"), ("east", "c"), ("west", "d"), ("west", "e")];

/// The west has only two replicas, so its local quorum needs both, and fails if one of its nodes is down.
#[test]
fn node_down_also_targets_region_with_fewer_replicas() {
    let replication =
        json!({ "n": { "per_region": { "east": 3, "west": 2 } }, "r": "local_quorum", "w": "local_quorum" });
    let scenario = cassandra(&TWO_REGIONS, replication, json!([group("many", "east", 50), group("few", "west", 10)]));
    assert_eq!(cases(&scenario, "node-down region-cut").0, ["node-down", "node-down:n4", "region-cut"]);
    assert_fails(&scenario, "node-down");
}

/// The east has no clients, but without its three replicas only two of five remain, which is no quorum.
#[test]
fn region_down_also_targets_region_without_clients() {
    let replication = json!({ "n": { "per_region": { "east": 3, "west": 2 } }, "r": "quorum", "w": "quorum" });
    let scenario = cassandra(&TWO_REGIONS, replication, json!([group("app", "west", 50)]));
    assert_eq!(cases(&scenario, "region-down").0, ["region-down", "region-down:east"]);
}

#[test]
fn node_down_also_targets_pinned_coordinator() {
    let mut pinned = group("batch", "east", 10);
    pinned["routing"] = json!({ "load_balancer": { "among": "n3" } });
    let scenario = cassandra(&TWO_REGIONS[..3], json!({}), json!([group("app", "east", 50), pinned]));
    assert_eq!(cases(&scenario, "node-down").0, ["node-down", "node-down:n3"]);
    assert_fails(&scenario, "node-down");
}

#[test]
fn targets_beyond_limit_are_listed_as_not_run() {
    let racks: Vec<String> = (1..=9).flat_map(|size| vec![format!("r{size}"); size]).collect();
    let places: Vec<(&str, &str)> = racks.iter().map(|rack| ("east", rack.as_str())).collect();
    let (labels, about) = cases(&cassandra(&places, json!({}), json!([group("app", "east", 50)])), "rack-down");
    assert_eq!(labels.len(), 8);
    assert!(about.contains("Not run: rack-down of r1 (too many places differ)"), "{about}");
}
