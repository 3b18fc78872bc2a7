//! Tests Riak's ring: the claim algorithm, preference lists that repeat a node, and fallbacks that share a node.

use dynamo_sim::kernel::ids::{NodeId, SegmentId};
use dynamo_sim::ring::Ring;

use super::*;
use crate::common::{read, read_json};

pub struct Change {
    pub moved: usize,
    ring: Ring,
}

fn owners(ring: &Ring) -> Vec<u32> {
    (0..ring.segments()).map(|segment| ring.primary(SegmentId(segment)).0).collect()
}

fn lists_with_a_node_twice(ring: &Ring) -> usize {
    (0..ring.segments()).filter(|&segment| ring.replicas_of(SegmentId(segment), 3).len() < 3).count()
}

/// Returns a ring of `nodes` nodes, and the changes caused by a join and by the last node leaving.
pub fn changes(nodes: u32, partitions: u32) -> (Ring, [Change; 2]) {
    let cluster = json!({ "nodes": nodes, "spares": 1, "ring": { "equal_partitions": { "partitions": partitions } } });
    let config =
        config(&json!({ "version": 1, "store": "riak-3", "duration": "1s", "cluster": cluster }).to_string(), &[], 1);
    let layout = config.layout();
    let before = layout.initial_ring(&config.ring.initial_members);
    let after = [layout.after_join(&before, NodeId(nodes)), layout.after_leave(&before, NodeId(nodes - 1))];
    let moved = |ring: &Ring| owners(&before).iter().zip(owners(ring)).filter(|(old, new)| *old != new).count();
    let after = after.map(|ring| Change { moved: moved(&ring), ring });
    (before, after)
}

#[test]
fn the_claim_algorithm_matches_the_recorded_output_of_riak() {
    let recorded = read("tests/data/riak/real/claim.csv");
    let line = |line: &str| {
        let nodes = line.split(',').nth(1).unwrap();
        let (ring, after) = changes(nodes.parse().unwrap(), 64);
        let [join, leave] = after.map(|change| format!("{},{}", change.moved, lists_with_a_node_twice(&change.ring)));
        format!("64,{nodes},{},{join},{leave}", lists_with_a_node_twice(&ring))
    };
    let lines: Vec<&str> = recorded.lines().skip(1).collect();
    assert_eq!(lines.iter().map(|row| line(row)).collect::<Vec<_>>(), lines);

    let format_ring = |ring: &Ring| owners(ring).iter().map(|owner| (owner + 1).to_string()).collect::<String>();
    let timings = read("tests/data/riak/real/timings.csv");
    assert!(timings.contains(&format!("join.1,ring,{}", format_ring(&changes(4, 64).1[0].ring))));
    assert!(timings.contains(&format!("leave.1,ring,{}", format_ring(&changes(5, 64).1[1].ring))));
}

#[test]
fn larger_rings_keep_three_copies_apart_and_give_each_node_its_share() {
    for (nodes, partitions) in [(6, 16), (7, 128), (12, 64), (17, 256), (33, 1024)] {
        let (before, [join, leave]) = changes(nodes, partitions);
        for ring in [before, join.ring, leave.ring] {
            let (owners, members) = (owners(&ring), ring.members());
            assert!(owners.windows(3).all(|list| list[0] != list[1] && list[0] != list[2]), "{owners:?}");
            let fewest = members.iter().map(|node| owners.iter().filter(|owner| **owner == node.0).count()).min();
            assert_eq!(fewest, Some(owners.len() / members.len()), "{owners:?}");
        }
    }
}

/// Each of 32 nodes has 16 partitions. Any node except the leaver's six neighbours can take one of its partitions, so
/// none needs to take two.
#[test]
fn a_leave_spreads_its_partitions_over_the_emptiest_nodes() {
    let (_, [_, leave]) = changes(32, 512);
    let owners = owners(&leave.ring);
    let most = (0..31).map(|node| owners.iter().filter(|owner| **owner == node).count()).max();
    assert_eq!((leave.moved, most), (16, Some(17)));
}

/// The new stripes are independent of the old ones, in which a node lacked two of five ranges.
#[test]
fn a_leave_from_five_nodes_moves_two_fifths_of_the_copies() {
    // The leave begins at 10 s, and takes six ticks of 10 s.
    let scenario = with(read_json("tests/data/stores/riak/leave.json"), "duration", "90s");
    let run = Scenario::from_text(&scenario.to_string()).unwrap().run().unwrap();
    assert!((0.35..0.42).contains(&run.metric("movement.share").unwrap()));
}

/// Returns a Riak scenario with the given partition owners. K is in the first partition.
fn ring_of(owners: &[&str]) -> Json {
    with(with(with(one_region(), "store", "riak-3"), "cluster.ring.owners", owners), "cluster.detector", "perfect")
}

#[test]
fn two_vnodes_on_one_node_satisfy_a_primary_quorum() {
    let primaries = json!([2, { "count": 2, "of": "owners" }]);
    let without = |node| story(ring_of(&["A", "B", "B", "C"]), &[down(&[node]), get("X", primaries.clone())]).last();
    assert_eq!((without("A"), without("B")), (("ok", 2), UNAVAILABLE));
    let written = story(ring_of(&["A", "B", "B", "C"]), &[put("A", 3)]);
    assert_eq!(
        (written.last(), written.receivers(Leg::WriteRequest), written.stored_keys("C")),
        (("ok", 2), vec!["B", "B"], 0)
    );
}

#[test]
fn a_duplicated_answer_does_not_count_for_another_vnode() {
    let mut scenario = with(ring_of(&["A", "B", "B", "C"]), "network.duplicate", 1);
    scenario["cluster"]["storage"] = json!({ "read": "10ms", "workers_per": "node" });
    // B serves the first vnode, its duplicate, and only then the second.
    assert_eq!(story(scenario, &[get("X", 3)]).last(), ("ok", 32));
}

#[test]
fn fallback_vnodes_on_a_primarys_node_start_empty_and_keep_hints() {
    let alone = |step| story(ring_of(&["A", "B", "C"].repeat(3)), &[down(&["B", "C"]), step]);
    let (read_two, read_all) = (alone(get("X", 2)), alone(get("X", 3)));
    assert_eq!((read_two.last(), read_two.read().len(), read_all.read()), (("ok", 2), 0, &["old".to_string()][..]));
    let written = alone(put("A", 3));
    assert_eq!((written.last(), written.stats("A").hints_created), (("ok", 0), 2));
}

/// With three nodes, half of the preference lists contain a node twice, and every pair of nodes shares such lists.
#[test]
fn durability_and_availability_estimates_treat_vnodes_of_one_machine_as_failing_together() {
    let scenario = json!({ "version": 1, "store": "riak-3", "cluster": { "nodes": 3 } });
    let nines = |failures: Json| {
        Scenario::from_text(&with(scenario.clone(), "failures", failures).to_string()).unwrap().nines().unwrap()
    };
    let is_near = |risk: Option<dynamo_sim::Risk>, expected: f64| {
        assert!((risk.unwrap().value / expected - 1.0).abs() < 0.05, "{risk:?}")
    };
    // A machine is down for q = 1/1,000 of the time, and the lists that contain it twice lose their quorum: q/2.
    let outages = nines(json!({ "machine": { "mtbf": "999h", "back_after": "1h" } }));
    is_near(outages.settings().next().unwrap().reads_without_quorum(), 5e-4);
    // Any second disk fails within a day of the first: 3λ × 2λ × 1 d.
    let disks = nines(json!({ "disk": { "afr": 0.02, "replaced_after": "1d" } }));
    is_near(disks.settings().next().unwrap().any_loss(), 6.0 * 0.02 * 0.02 / 365.0);
}

#[test]
fn three_riak_nodes_violate_no_property_in_a_long_partition_and_a_long_pause() {
    let scenario = json!({ "version": 1, "store": "riak-3", "duration": "220s", "settle": "8min", "sweep": { "seeds": 3 },
        "cluster": { "nodes": 3, "storage": { "read": { "exponential": { "mean": "1ms" } }, "write": "1ms" } },
        "clients": [{ "name": "app", "arrival": { "open": { "rate": "3/s" } }, "keys": { "uniform": { "count": 30 } }, "mix": { "get": 3, "update": 2 } }],
        "script": [{ "at": "5s", "for": "100s", "cut": { "between": [["n1"], ["n2", "n3"]] } }, { "at": "120s", "for": "90s", "pause": { "nodes": "n2" } }],
        "expect": [{ "property": "all" }, { "metric": "lost.writes", "equals": 0 }] });
    let sweep = Scenario::from_text(&scenario.to_string()).unwrap().sweep().unwrap();
    assert_eq!(sweep.status(), Status::Passed, "{}", sweep.text(120).unwrap());
}
