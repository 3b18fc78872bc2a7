//! Compares the spread of writes with an enumeration of all quorums in small clusters.

use dynamo_sim_core::ring::NodeSpec;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::strategy::ValueTree;
use proptest::test_runner::TestRunner;
use serde_json::{Value as Json, json};

use super::*;
use crate::source::Memory;
use crate::{build, load};

const REGIONS: [&str; 3] = ["a", "b", "c"];

fn draw<T: std::fmt::Debug>(runner: &mut TestRunner, strategy: impl Strategy<Value = T>) -> T {
    strategy.new_tree(runner).expect("the strategy rejects nothing").current()
}

/// Draws a cluster with uneven racks and regions, and one group of clients. The scenario may be invalid.
fn draw_scenario(runner: &mut TestRunner) -> Json {
    let regions = &REGIONS[..draw(runner, 1..=3_usize)];
    let mut nodes = Vec::new();
    let mut per_region = json!({});
    for region in regions {
        for _ in 0..draw(runner, 1..=4) {
            let rack = format!("{region}{}", draw(runner, 0..3));
            nodes.push(json!({ "name": format!("n{}", nodes.len()), "region": region, "rack": rack }));
        }
        per_region[region] = draw(runner, 0..=3_u32).into();
    }
    let names: Vec<Json> = nodes.iter().map(|node| node["name"].clone()).collect();
    let mut cluster = json!({ "nodes": nodes, "regions": regions, "replication": { "n": draw(runner, 1..=6), "r": 1, "w": 1 },
        "ring": { "equal_partitions": { "partitions": 16 } } });
    match draw(runner, 0..5) {
        0 => {
            let sets = draw(runner, prop::collection::vec(Just(names).prop_shuffle(), 1..4));
            cluster["placement"] = json!({ "replicas": { "sets": sets } });
        }
        1 => cluster["placement"] = json!({ "spread": "partitions" }),
        2 => cluster["placement"] = json!({ "spread": draw(runner, select(&["nodes", "racks", "regions"][..])) }),
        _ => {
            cluster["ring"] = json!({ "random_tokens": { "per_node": 2 } });
            cluster["replication"]["n"] = json!({ "per_region": per_region });
        }
    }

    let named = ["any", "quorum", "all", "local_one", "local_quorum", "each_quorum"].map(Json::from);
    let combined = [json!([3, "local_quorum"]), json!(["quorum", { "count": 1, "of": "each_region" }])];
    let level = draw(runner, select([&named[..], &combined, &[json!(1), json!(2), json!(3)]].concat()));
    let home = draw(runner, select(regions));
    json!({ "version": 2, "duration": "1s", "cluster": cluster, "network": { "between_regions": "1ms" },
        "clients": [{ "rate": "1/s", "w": level, "location": format!("region:{home}") }] })
}

/// Returns whether the acknowledgements of `acked` meet a level, by the manual's definitions.
fn is_met(level: &Json, n: &Json, local: usize, acked: &[&NodeSpec]) -> bool {
    let count_in = |region: usize| acked.iter().filter(|node| node.region as usize == region).count() as u64;
    let factors = REGIONS.map(|region| n["per_region"][region].as_u64().unwrap_or(0));
    let total = n.as_u64().unwrap_or(factors.iter().sum());
    let mut used_regions = (0..3).filter(|region| factors[*region] > 0);
    match level {
        Json::Array(levels) => levels.iter().all(|level| is_met(level, n, local, acked)),
        Json::Number(count) => Some(acked.len() as u64) >= count.as_u64(),
        Json::Object(_) => !acked.is_empty() && used_regions.all(|region| count_in(region) > 0),
        _ => match level.as_str().unwrap() {
            "any" => true,
            "all" => acked.len() as u64 == total,
            "local_one" => count_in(local) > 0,
            "local_quorum" => 2 * count_in(local) > n.as_u64().unwrap_or(factors[local]),
            "each_quorum" if n.is_object() => used_regions.all(|region| 2 * count_in(region) > factors[region]),
            _ => 2 * acked.len() as u64 > total,
        },
    }
}

/// Tries every subset of every range's replicas. Returns the fewest acknowledgements and domains of those that meet the
/// scenario's write level at a coordinator in the region `local`.
fn enumerate_quorums(scenario: &Json, layout: &Layout, local: usize) -> Option<(u32, DomainCounts)> {
    let config = layout.config();
    let ring = layout.initial_ring(&config.initial_members);
    let owner_sets = BTreeSet::from_iter(ring.range_ends().iter().map(|range| ring.votes_of(*range, config.replicas)));
    let mut quorums = Vec::new();
    for owners in owner_sets {
        for subset in 0..1_u32 << owners.len() {
            let ids: Vec<_> = (0..owners.len()).filter(|bit| subset >> bit & 1 == 1).map(|bit| owners[bit]).collect();
            let acked: Vec<&NodeSpec> = ids.iter().map(|id| &config.nodes[id.index()]).collect();
            if is_met(&scenario["clients"][0]["w"], &scenario["cluster"]["replication"]["n"], local, &acked) {
                let domains = DomainCounts {
                    nodes: BTreeSet::from_iter(ids).len() as u32,
                    racks: BTreeSet::from_iter(acked.iter().map(|node| (node.region, node.rack))).len() as u32,
                    regions: BTreeSet::from_iter(acked.iter().map(|node| node.region)).len() as u32,
                };
                quorums.push((acked.len() as u32, domains));
            }
        }
    }
    quorums.into_iter().reduce(|fewest, other| (fewest.0.min(other.0), fewest.1.min(other.1)))
}

/// Checks `count` valid clusters, and returns the distinct results.
fn check_clusters(count: usize) -> BTreeSet<[u32; 4]> {
    let mut runner = TestRunner::deterministic();
    let mut results = BTreeSet::new();
    let mut checked = 0;
    while checked < count {
        let scenario = draw_scenario(&mut runner);
        let Ok(loaded) = load(&Memory::new("s.json", &scenario.to_string()), &[]) else { continue };
        let spec = &loaded.settings[0].spec;
        let layout = build::build_run_config(spec, checked as u64, &loaded.files).unwrap().layout();
        let spreads = write_spreads(spec, &mut std::iter::once(layout.clone()));
        // The clients fail over, so every region may coordinate their writes.
        for (index, region) in NameTable::of(spec).regions.iter().enumerate() {
            let spread = spreads.iter().find(|spread| spread.region == *region);
            let computed = spread.and_then(|spread| Some((spread.acks, spread.domains?)));
            assert_eq!(computed, enumerate_quorums(&scenario, &layout, index), "region {region} of {scenario}");
            results.extend(computed.map(|(acks, domains)| [acks, domains.nodes, domains.racks, domains.regions]));
        }
        checked += 1;
    }
    results
}

#[test]
fn spread_matches_enumeration_of_quorums() {
    assert!(check_clusters(50).len() > 5);
}

#[test]
#[ignore = "slow"]
fn spread_matches_enumeration_in_a_thousand_clusters() {
    let results = check_clusters(1_000);
    // Each count must sometimes differ from the next, or a mix-up of the two would pass.
    for index in 0..3 {
        assert!(results.iter().any(|counts| counts[index] > counts[index + 1]), "{results:?}");
    }
}
