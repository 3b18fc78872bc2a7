//! Tests per-region replica placement against the rule of `NetworkTopologyStrategy`.

use dynamo_sim::ring::shares_any;
use dynamo_sim_core::kernel::SegmentId;

use super::*;

/// Returns a scenario with nodes A, B, … in ring order and one range each. Each letter of `racks` is one node's rack.
fn ring_scenario(racks: &str, copies: u32) -> Json {
    let names: Vec<String> = ('A'..).take(racks.len()).map(String::from).collect();
    let nodes = names.iter().zip(racks.chars()).map(|(name, rack)| json!({ "name": name, "rack": rack.to_string() }));
    let cluster = json!({ "nodes": nodes.collect::<Json>(), "ring": { "owners": names }, "replication": { "n": { "per_region": copies } } });
    with(one_region(), "cluster", cluster)
}

fn replicas(racks: &str, copies: u32) -> String {
    let config = config(&ring_scenario(racks, copies).to_string(), &[], 1);
    let ring = config.layout().initial_ring(&config.ring.initial_members);
    ring.replicas_of(SegmentId(0), copies).iter().map(|node| &config.node_names[node.index()][..]).collect()
}

#[test]
fn each_rack_is_used_once_before_any_twice() {
    assert_eq!(replicas("aabbc", 3), "ACE");
}

#[test]
fn replicas_beyond_rack_count_go_to_first_skipped_nodes() {
    assert_eq!((&replicas("aaabb", 3)[..], &replicas("aaabb", 4)[..]), ("ABD", "ABCD"));
}

#[test]
fn sole_node_in_rack_owns_all_ranges() {
    let config = config(&ring_scenario("aaaaab", 3).to_string(), &[], 1);
    let layout = config.layout();
    let shares = shares_any(&layout, &layout.initial_ring(&config.ring.initial_members), 3);
    let whole: f64 = shares.iter().sum::<f64>() / 3.0;
    assert_eq!(
        shares.iter().map(|share| (share / whole * 6.0).round()).collect::<Vec<_>>(),
        [3.0, 3.0, 2.0, 2.0, 2.0, 6.0]
    );
}

#[test]
fn levels_use_configured_replication_factor_with_fewer_nodes() {
    assert_eq!(simulate(ring_scenario("aa", 3), &[put("A", "quorum")]).last_outcome(), ("ok", 2));
    assert_eq!(simulate(ring_scenario("aa", 3), &[put("A", "all")]).last_outcome(), UNAVAILABLE);
}

#[test]
fn small_region_does_not_place_replicas_elsewhere() {
    let uneven = with(two_regions(), "cluster.replication.n.per_region", json!({ "east": 1, "west": 4 }));
    let execution = simulate(uneven, &[put("E1", "quorum")]);
    assert_eq!(execution.end.stored_keys, [1, 0, 0, 0, 1, 1, 1]);
    assert!(["E2", "E3"].iter().all(|node| execution.stats(node).writes == 0));
}
