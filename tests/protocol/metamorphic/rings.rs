//! Compares preference lists and ownership after membership changes with independent reference implementations.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim::ring::{
    Assignment, Boundary, Config, HashKind, Layout, NodeSpec, PartitionCount, Ring, RingKind, Spread,
};
use dynamo_sim_core::kernel::{NodeId, SegmentId};

use super::generator::{CaseRng, cases};

/// Builds a ring configuration with members in uneven racks and regions, and two spares.
fn config(rng: &mut CaseRng, members: u32, kind: RingKind) -> Config {
    let (racks, regions) = (rng.in_range(1..=6), rng.in_range(1..=3));
    let racks = (0..members + 2).map(|_| rng.in_range(0..=racks - 1));
    Config {
        nodes: racks.map(|rack| NodeSpec { capacity: 1.0, rack, region: rack % regions }).collect(),
        kind,
        hash: HashKind::Md5,
        boundary: rng.choose(&[Boundary::AtOrAfter, Boundary::After]),
        spread: rng.choose(&[Spread::Regions, Spread::Racks, Spread::Nodes, Spread::Partitions]),
        by_capacity: true,
        replicas: rng.in_range(1..=members.min(6)),
        seed: rng.seed,
        initial_members: (0..members).map(NodeId).collect(),
    }
}

fn distinct(nodes: &[NodeId]) -> Vec<NodeId> {
    let mut seen = BTreeSet::new();
    nodes.iter().copied().filter(|&node| seen.insert(node)).collect()
}

/// Computes the expected preference list. Each owner is the first node in an unused region, else in the least used
/// rack, else in the least used region. The other nodes follow clockwise.
fn expected_preference_list(config: &Config, clockwise: &[NodeId]) -> Vec<NodeId> {
    let mut owners: Vec<NodeId> = Vec::new();
    for _ in 0..config.replicas {
        let next = clockwise.iter().filter(|node| !owners.contains(node)).min_by_key(|node| {
            let (candidate, taken) =
                (config.nodes[node.index()], owners.iter().map(|owner| config.nodes[owner.index()]));
            let in_rack = taken.clone().filter(|other| other.rack == candidate.rack).count();
            let in_region = taken.filter(|other| other.region == candidate.region).count();
            match config.spread {
                Spread::Regions => (in_region > 0, in_rack, in_region),
                Spread::Racks => (false, in_rack, 0),
                Spread::Nodes | Spread::Partitions => (false, 0, 0),
            }
        });
        owners.extend(next);
    }
    distinct(&[&owners, clockwise].concat())
}

#[test]
#[ignore = "slow"]
fn preference_lists_follow_tokens_through_membership_changes() {
    for mut rng in cases(150) {
        let members = rng.in_range(2..=9);
        // The low digits make the tokens of different nodes distinct.
        let mut sample_tokens =
            |node| (0..3).map(|third| u128::from((third * 50 + rng.in_range(0..=49)) * 16 + node) << 116).collect();
        let tokens: BTreeMap<NodeId, Vec<u128>> =
            (0..members + 2).map(|node| (NodeId(node), sample_tokens(node))).collect();
        let config = config(&mut rng, members, RingKind::Tokens(tokens.clone()));
        let layout = Layout::new(config.clone());
        let compare = |ring: &Ring, circle: &BTreeMap<u128, NodeId>| {
            for key in tokens.values().flatten().flat_map(|&token| [token, token + 1]) {
                let from = key + u128::from(config.boundary == Boundary::After);
                let clockwise: Vec<NodeId> =
                    circle.range(from..).chain(circle.range(..from)).map(|entry| *entry.1).collect();
                assert_eq!(
                    ring.list(layout.segment_of(key)),
                    expected_preference_list(&config, &distinct(&clockwise)),
                    "{key} {config:?}"
                );
            }
        };
        let points = |node: NodeId| tokens[&node].iter().map(move |&token| (token, node));
        let mut circle: BTreeMap<u128, NodeId> = (0..members).map(NodeId).flat_map(points).collect();
        let ring = layout.initial_ring(&config.initial_members);
        compare(&ring, &circle);

        let ring = layout.after_join(&ring, NodeId(members));
        circle.extend(points(NodeId(members)));
        compare(&ring, &circle);

        let (old, new) = (rng.choose(ring.members()), NodeId(members + 1));
        let ring = layout.after_replace(&ring, old, new);
        circle.extend(points(old).map(|(token, _)| (token, new)));
        compare(&ring, &circle);

        let leaver = rng.choose(ring.members());
        circle.retain(|_, node| *node != leaver);
        compare(&layout.after_leave(&ring, leaver), &circle);
    }
}

fn owners(ring: &Ring) -> Vec<NodeId> {
    (0..ring.segments()).map(|partition| ring.primary(SegmentId(partition))).collect()
}

/// Returns whether every partition that changed owner moved to or from `node`.
fn only_moves_involving(node: NodeId, before: &Ring, after: &Ring) -> bool {
    owners(before).into_iter().zip(owners(after)).all(|(old, new)| old == new || old == node || new == node)
}

#[test]
fn preference_lists_follow_partitions_and_shares_stay_even() {
    for mut rng in cases(100) {
        let (members, partitions) = (rng.in_range(2..=9), rng.choose(&[16, 32, 64]));
        let assignment = rng.choose(&[Assignment::Random, Assignment::Striped, Assignment::Claimed]);
        let config = config(
            &mut rng,
            members,
            RingKind::EqualPartitions { by: PartitionCount::Partitions(partitions), assignment },
        );
        let (layout, n) = (Layout::new(config.clone()), config.replicas);
        let (joiner, leaver) = (NodeId(members), NodeId(rng.in_range(0..=members)));
        let first = layout.initial_ring(&config.initial_members);
        let joined = layout.after_join(&first, joiner);
        let left = layout.after_leave(&joined, leaver);
        let is_minimal = only_moves_involving(joiner, &first, &joined) && only_moves_involving(leaver, &joined, &left);
        assert!(is_minimal || assignment == Assignment::Claimed, "{config:?}");
        for ring in [first, joined, left] {
            let mut clockwise = owners(&ring);
            for member in ring.members() {
                let held = clockwise.iter().filter(|&owner| owner == member).count();
                let surplus = held.checked_sub(clockwise.len() / ring.members().len());
                // Riak's claim only tops up members that have too few partitions.
                assert!(
                    surplus.is_some_and(|excess| excess <= 1 || assignment == Assignment::Claimed),
                    "{member} has {held}: {config:?}"
                );
            }
            for partition in (0..partitions).map(SegmentId) {
                let list = expected_preference_list(&config, &distinct(&clockwise));
                let votes = &(if config.spread == Spread::Partitions { &clockwise } else { &list })[..n as usize];
                assert_eq!(ring.list(partition), list, "{config:?}");
                assert_eq!(ring.votes_of(partition, n), votes, "{config:?}");
                assert_eq!(ring.replicas_of(partition, n), distinct(votes), "{config:?}");
                clockwise.rotate_left(1);
            }
        }
    }
}

#[test]
fn riak_claim_keeps_spacing_and_leave_moves_few_partitions() {
    let (mut few, mut many) = (0, 0);
    for mut rng in cases(60) {
        let (members, by) = (rng.in_range(5..=24), PartitionCount::Partitions(rng.choose(&[64, 128])));
        let config = config(&mut rng, members, RingKind::EqualPartitions { by, assignment: Assignment::Claimed });
        let layout = Layout::new(config.clone());
        let first = layout.initial_ring(&config.initial_members);
        let left = layout.after_leave(&first, rng.choose(first.members()));
        for ring in [&first, &left, &layout.after_join(&first, NodeId(members))] {
            assert!(owners(ring).windows(4).all(|four| distinct(four).len() == 4), "{config:?}");
        }
        // Two partitions of one node must be at least four apart, so the six nodes next to the leaving node's
        // partitions cannot take any of them. Each of the six may claim one other partition instead.
        let moved = owners(&first).into_iter().zip(owners(&left)).filter(|(old, new)| old != new).count() as u32;
        if members >= 16 {
            *(if moved <= first.segments().div_ceil(members) + 6 { &mut few } else { &mut many }) += 1;
        }
    }
    // Many partitions move only if one of those six nodes finds none to claim, and the whole ring is reassigned.
    assert!(few > 4 * many, "{few} leaves moved few partitions, and {many} many");
}

#[test]
fn zero_capacity_member_changes_no_owner() {
    for mut rng in cases(20) {
        let (members, by) = (rng.in_range(2..=9), PartitionCount::Partitions(32));
        let assignment = rng.choose(&[Assignment::Random, Assignment::Striped, Assignment::Claimed]);
        let mut config = config(&mut rng, members, RingKind::EqualPartitions { by, assignment });
        config.nodes[members as usize].capacity = 0.0;
        let layout = Layout::new(config.clone());
        let without = layout.initial_ring(&config.initial_members);
        let joined = layout.after_join(&without, NodeId(members));
        assert_eq!(owners(&joined), owners(&without), "{config:?}");
        assert_eq!(owners(&layout.initial_ring(joined.members())), owners(&without), "{config:?}");
    }
}
