//! Tests Riak's ring: the claim algorithm, preference lists that repeat a node, and fallbacks that share a node.

use dynamo_sim::ring::Ring;
use dynamo_sim_core::kernel::{NodeId, SegmentId};

use super::*;
use crate::common::{read, read_json};

pub struct RingChange {
    pub moved: usize,
    ring: Ring,
}

fn owners(ring: &Ring) -> Vec<u32> {
    (0..ring.segments()).map(|segment| ring.primary(SegmentId(segment)).0).collect()
}

fn count_lists_with_duplicate_node(ring: &Ring) -> usize {
    (0..ring.segments()).filter(|&segment| ring.replicas_of(SegmentId(segment), 3).len() < 3).count()
}

/// Returns a ring of `nodes` nodes, and the changes caused by a join and by the last node leaving.
pub fn ring_changes(nodes: u32, partitions: u32) -> (Ring, [RingChange; 2]) {
    let cluster = json!({ "nodes": nodes, "spares": 1, "ring": { "equal_partitions": { "partitions": partitions } } });
    let config =
        config(&json!({ "version": 1, "store": "riak-3", "duration": "1s", "cluster": cluster }).to_string(), &[], 1);
    let layout = config.layout();
    let before = layout.initial_ring(&config.ring.initial_members);
    let after = [layout.after_join(&before, NodeId(nodes)), layout.after_leave(&before, NodeId(nodes - 1))];
    let moved = |ring: &Ring| owners(&before).iter().zip(owners(ring)).filter(|(old, new)| *old != new).count();
    let after = after.map(|ring| RingChange { moved: moved(&ring), ring });
    (before, after)
}

#[test]
fn claim_algorithm_matches_recorded_riak_output() {
    let recorded = read("tests/data/riak/real/claim.csv");
    let line = |line: &str| {
        let nodes = line.split(',').nth(1).unwrap();
        let (ring, after) = ring_changes(nodes.parse().unwrap(), 64);
        let [join, leave] =
            after.map(|change| format!("{},{}", change.moved, count_lists_with_duplicate_node(&change.ring)));
        format!("64,{nodes},{},{join},{leave}", count_lists_with_duplicate_node(&ring))
    };
    let lines: Vec<&str> = recorded.lines().skip(1).collect();
    assert_eq!(lines.iter().map(|row| line(row)).collect::<Vec<_>>(), lines);

    let format_ring = |ring: &Ring| owners(ring).iter().map(|owner| (owner + 1).to_string()).collect::<String>();
    let timings = read("tests/data/riak/real/timings.csv");
    assert!(timings.contains(&format!("join.1,ring,{}", format_ring(&ring_changes(4, 64).1[0].ring))));
    assert!(timings.contains(&format!("leave.1,ring,{}", format_ring(&ring_changes(5, 64).1[1].ring))));
}

#[test]
fn larger_rings_separate_replicas_and_balance_partitions() {
    for (nodes, partitions) in [(6, 16), (7, 128), (12, 64), (17, 256), (33, 1024)] {
        let (before, [join, leave]) = ring_changes(nodes, partitions);
        for ring in [before, join.ring, leave.ring] {
            let (owners, members) = (owners(&ring), ring.members());
            assert!(owners.windows(3).all(|list| list[0] != list[1] && list[0] != list[2]), "{owners:?}");
            let fewest = members.iter().map(|node| owners.iter().filter(|owner| **owner == node.0).count()).min();
            assert_eq!(fewest, Some(owners.len() / members.len()), "{owners:?}");
        }
    }
}

/// Each of 32 nodes has 16 partitions. Only the six nodes next to the leaver's partitions are too close to take one.
/// That leaves 25 nodes for 16 partitions, so none needs to take two.
#[test]
fn leave_spreads_partitions_over_least_loaded_nodes() {
    let (_, [_, leave]) = ring_changes(32, 512);
    let owners = owners(&leave.ring);
    let most = (0..31).map(|node| owners.iter().filter(|owner| **owner == node).count()).max();
    assert_eq!((leave.moved, most), (16, Some(17)));
}

/// The leave reassigns the whole ring, regardless of the old owners. With N = 3, each of the five nodes lacked two
/// fifths of the ranges, so about two fifths of the new replicas must be transferred.
#[test]
fn leave_from_five_nodes_moves_two_fifths_of_replicas() {
    // The leave begins at 10 s, and takes six ticks of 10 s.
    let scenario = with(read_json("tests/data/stores/riak/leave.json"), "duration", "90s");
    let run = Scenario::from_text(&scenario.to_string()).unwrap().run().unwrap();
    assert!((0.35..0.42).contains(&run.metric("movement.share").unwrap()));
}

/// Returns a Riak scenario with the given partition owners. K is in the first partition.
fn scenario_with_owners(owners: &[&str]) -> Json {
    with(with(with(one_region(), "store", "riak-3"), "cluster.ring.owners", owners), "cluster.detector", "perfect")
}

#[test]
fn two_vnodes_on_one_node_satisfy_primary_quorum() {
    let primaries = json!([2, { "count": 2, "of": "owners" }]);
    let without = |node| {
        simulate(scenario_with_owners(&["A", "B", "B", "C"]), &[announced_crash(&[node]), get("X", primaries.clone())])
            .last_outcome()
    };
    assert_eq!((without("A"), without("B")), (("ok", 2), UNAVAILABLE));
    let written = simulate(scenario_with_owners(&["A", "B", "B", "C"]), &[put("A", 3)]);
    assert_eq!(
        (written.last_outcome(), written.receivers(Leg::WriteRequest), written.stored_keys("C")),
        (("ok", 2), vec!["B", "B"], 0)
    );
}

#[test]
fn duplicate_response_does_not_count_for_another_vnode() {
    let mut scenario = with(scenario_with_owners(&["A", "B", "B", "C"]), "network.duplicate", 1);
    scenario["cluster"]["storage"] = json!({ "read": "10ms", "workers_per": "node" });
    // Every message is duplicated. B reads for its first vnode, then for that request's duplicate, and only then for
    // its second vnode: three reads of 10 ms, plus a 2 ms round trip.
    assert_eq!(simulate(scenario, &[get("X", 3)]).last_outcome(), ("ok", 32));
}

#[test]
fn fallback_vnodes_on_primary_node_start_empty_and_keep_hints() {
    let alone =
        |step| simulate(scenario_with_owners(&["A", "B", "C"].repeat(3)), &[announced_crash(&["B", "C"]), step]);
    let (read_two, read_all) = (alone(get("X", 2)), alone(get("X", 3)));
    assert_eq!(
        (read_two.last_outcome(), read_two.last_read_values().len(), read_all.last_read_values()),
        (("ok", 2), 0, &["old".to_string()][..])
    );
    let written = alone(put("A", 3));
    assert_eq!((written.last_outcome(), written.stats("A").hints_created), (("ok", 0), 2));
}

/// With three nodes, half of the preference lists contain a node twice, and every pair of nodes shares such lists.
#[test]
fn nines_treats_colocated_vnodes_as_failing_together() {
    let scenario = json!({ "version": 2, "store": "riak-3", "cluster": { "nodes": 3 } });
    let nines = |failures: Json| {
        Scenario::from_text(&with(scenario.clone(), "failures", failures).to_string()).unwrap().nines().unwrap()
    };
    let is_near = |risk: Option<dynamo_sim::Risk>, expected: f64| {
        assert!((risk.unwrap().value / expected - 1.0).abs() < 0.05, "{risk:?}")
    };
    // A machine is down for q = 1/1,000 of the time, and the lists that contain it twice lose their quorum: q/2.
    let outages = nines(json!({ "machine": { "mtbf": "999h", "back_after": "1h" } }));
    is_near(outages.settings().next().unwrap().reads_without_quorum(), 5e-4);
    // Data is lost if one of the three disks fails, and either of the others fails in the day before it is replaced.
    // With λ = 0.02 failures per year, that happens at a rate of 3λ × 2λ × 1 day.
    let disks = nines(json!({ "disk": { "afr": 0.02, "replaced_after": "1d" } }));
    is_near(disks.settings().next().unwrap().any_loss(), 6.0 * 0.02 * 0.02 / 365.0);
}

#[test]
fn three_nodes_keep_properties_through_long_partition_and_pause() {
    let scenario = json!({ "version": 2, "store": "riak-3", "duration": "220s", "settle": "8min", "sweep": { "seeds": 3 },
        "cluster": { "nodes": 3, "storage": { "read": { "exponential": { "mean": "1ms" } }, "write": "1ms" } },
        "clients": [{ "name": "app", "arrival": { "open": { "rate": "3/s" } }, "keys": { "uniform": { "count": 30 } }, "mix": { "get": 3, "update": 2 } }],
        "script": [{ "at": "5s", "for": "100s", "cut": { "between": [["n1"], ["n2", "n3"]] } }, { "at": "120s", "for": "90s", "pause": { "nodes": "n2" } }],
        "expect": [{ "property": "all" }, { "metric": "lost.writes", "equals": 0 }] });
    let sweep = Scenario::from_text(&scenario.to_string()).unwrap().sweep().unwrap();
    assert_eq!(sweep.status(), Status::Passed, "{}", sweep.text(120).unwrap());
}
