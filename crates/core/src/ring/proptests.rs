//! Property tests of placement, over random clusters and random joins, leaves and replacements.

use std::collections::BTreeSet;

use proptest::prelude::*;

use crate::kernel::ids::{NodeId, SegmentId};

use super::layout::Bounds;
use super::movement::Move;
use super::*;

fn kinds() -> impl Strategy<Value = RingKind> {
    prop_oneof![
        (1u32..8).prop_map(|per_node| RingKind::RandomTokens { per_node }),
        (1u32..8, 1u32..40)
            .prop_map(|(per_node, partitions)| RingKind::RandomTokensOverPartitions { per_node, partitions }),
        (1u32..8, any::<bool>()).prop_map(|(count, random)| RingKind::EqualPartitions {
            by: PartitionCount::PerNode(count),
            assignment: if random { Assignment::Random } else { Assignment::Striped },
        }),
        // These tokens lie at adjacent positions, in some cases across the wrap-around of the circle.
        (1u128..4, prop_oneof![Just(0), Just(1), Just(u128::MAX - 20), any::<u128>()]).prop_map(|(per_node, start)| {
            let tokens = |node: u128| (0..per_node).map(|i| start.wrapping_add(i * 12 + node)).collect();
            RingKind::Tokens((0..12).map(|node| (NodeId(node), tokens(node.into()))).collect())
        }),
        Just(RingKind::Modulo),
    ]
}

fn configs() -> impl Strategy<Value = Config> {
    let node = (prop_oneof![3 => Just(1.0), 1 => Just(2.0), 1 => Just(0.5), 1 => Just(0.0)], 0u32..5)
        // Racks 0, 2 and 4 lie in region 0, the others in region 1.
        .prop_map(|(capacity, rack)| NodeSpec { capacity, rack, region: rack % 2 });
    let spread = prop_oneof![Just(Spread::Nodes), Just(Spread::Racks), Just(Spread::Regions)];
    let boundary = prop_oneof![Just(Boundary::AtOrAfter), Just(Boundary::After)];
    (prop::collection::vec(node, 3..12), kinds(), boundary, spread, any::<bool>(), 1u32..5, any::<u64>()).prop_map(
        |(mut nodes, mut kind, boundary, spread, by_capacity, replicas, seed)| {
            // Node 0 never leaves, so that some member always holds data.
            nodes[0].capacity = 1.0;
            if let RingKind::Tokens(explicit) = &mut kind {
                explicit.retain(|node, _| node.index() < nodes.len());
            }
            let initial_members = (0..nodes.len().div_ceil(2) as u32).map(NodeId).collect();
            Config { nodes, kind, hash: HashKind::Md5, boundary, spread, by_capacity, replicas, seed, initial_members }
        },
    )
}

#[derive(Clone, Copy, PartialEq, Debug)]
enum Change {
    Join(NodeId),
    Leave(NodeId),
    Replace(NodeId, NodeId),
}

/// Turns two random numbers into a join, leave or replacement that is valid on `ring`. Node 0 is never removed.
fn change(ring: &Ring, nodes: usize, a: usize, b: usize) -> Option<Change> {
    let a = NodeId((1 + a % (nodes - 1)) as u32);
    let b = NodeId((1 + b % (nodes - 1)) as u32);
    match (ring.is_member(a), ring.is_member(b)) {
        (false, _) => Some(Change::Join(a)),
        (true, true) => Some(Change::Leave(a)),
        (true, false) => Some(Change::Replace(a, b)),
    }
}

fn apply(layout: &Layout, ring: &Ring, change: Change) -> Ring {
    match change {
        Change::Join(node) => layout.after_join(ring, node),
        Change::Leave(node) => layout.after_leave(ring, node),
        Change::Replace(old, new) => layout.after_replace(ring, old, new),
    }
}

fn segments(ring: &Ring) -> impl Iterator<Item = SegmentId> + use<> {
    (0..ring.segments()).map(SegmentId)
}

/// Returns whether tokens decide which nodes store a key (strategies 1 and 2).
fn uses_tokens(layout: &Layout) -> bool {
    matches!(
        layout.config().kind,
        RingKind::RandomTokens { .. } | RingKind::RandomTokensOverPartitions { .. } | RingKind::Tokens(_)
    )
}

fn has_partitions(layout: &Layout) -> bool {
    matches!(layout.config().kind, RingKind::EqualPartitions { .. })
}

fn count_domains(layout: &Layout, list: &[NodeId], domain_of: fn(&NodeSpec) -> u32) -> usize {
    list.iter().map(|node| domain_of(&layout.config().nodes[node.index()])).collect::<BTreeSet<u32>>().len()
}

/// Checks law R1: a preference list is as long as the members allow, repeats no node, and spreads its replicas over as
/// many racks as possible.
fn assert_lists_distinct(layout: &Layout, ring: &Ring) {
    let n = layout.config().replicas;
    let data_nodes: Vec<NodeId> = ring.members().iter().copied().filter(|&m| layout.holds_data(m)).collect();
    if !has_partitions(layout) || data_nodes.len() <= ring.segments() as usize {
        assert_eq!(ring.holders(), data_nodes, "every member that holds data owns a part of the circle");
    }
    for segment in segments(ring) {
        let list = ring.list(segment);
        assert_eq!(list.len(), ring.holders().len().min(16), "lists of up to 16");
        assert_eq!(list.iter().collect::<BTreeSet<_>>().len(), list.len(), "a list names no node twice: {list:?}");
        assert!(list.iter().all(|node| ring.holders().contains(node)));
        let first = ring.replicas_of(segment, n);
        let spread = layout.config().spread;
        if spread != Spread::Nodes {
            let racks = count_domains(layout, ring.holders(), |node| node.rack);
            assert_eq!(
                count_domains(layout, first, |node| node.rack),
                racks.min(n as usize).min(list.len()),
                "racks of {first:?}"
            );
        }
        if spread == Spread::Regions {
            let regions = count_domains(layout, ring.holders(), |node| node.region);
            assert_eq!(
                count_domains(layout, first, |node| node.region),
                regions.min(n as usize),
                "regions of {first:?}"
            );
        }
    }
}

/// Checks law R2: a token ring depends only on the set of members, not on the order of joins and leaves.
fn assert_history_independent(layout: &Layout, ring: &Ring) {
    if !has_partitions(layout) {
        assert!(*ring == layout.initial_ring(ring.members()), "the same members, the same ring");
    }
}

/// Checks law R3: a membership change moves no more ranges than necessary.
fn assert_minimal_movement(layout: &Layout, old: &Ring, new: &Ring, change: Change) {
    if layout.config().kind == RingKind::Modulo {
        return;
    }
    let is_plain_token_ring = layout.config().spread == Spread::Nodes && uses_tokens(layout);
    for segment in segments(old) {
        let old_primary = old.primary(segment);
        let new_primary = new.primary(segment);
        match change {
            Change::Join(node) => {
                assert!(old_primary == new_primary || new_primary == node, "only the new node takes first places")
            }
            Change::Leave(node) => {
                assert!(old_primary == new_primary || old_primary == node, "only the old node's first places change")
            }
            Change::Replace(replaced_node, node) if layout.holds_data(node) && layout.holds_data(replaced_node) => {
                assert_eq!(
                    new_primary,
                    if old_primary == replaced_node { node } else { old_primary },
                    "the new node has the old one's places"
                )
            }
            Change::Replace(..) => {}
        }
    }
    for Move { gainers, losers, segment } in movement(old, new, layout.config().replicas) {
        match change {
            Change::Join(node) if is_plain_token_ring => {
                assert_eq!(gainers[..], [node], "only the new node gains {segment}");
                assert!(losers.len() <= 1, "one joins, at most one is pushed out");
            }
            Change::Leave(node) if is_plain_token_ring => {
                assert_eq!(losers[..], [node], "only lists with the old node change");
                assert!(gainers.len() <= 1, "one leaves, at most one comes in");
            }
            Change::Replace(replaced_node, node)
                if is_plain_token_ring && layout.holds_data(node) && layout.holds_data(replaced_node) =>
            {
                assert_eq!((&gainers[..], &losers[..]), (&[node][..], &[replaced_node][..]));
            }
            _ => {}
        }
    }
}

/// Checks law R4: the segments cover the circle exactly once, and their end points follow the configured [`Boundary`].
fn assert_ranges_cover_circle(layout: &Layout, ring: &Ring) {
    let config = layout.config();
    if config.kind != RingKind::Modulo {
        let mut total = 0u128;
        for segment in segments(ring) {
            let Bounds { start, end } = layout.segment_bounds(segment);
            total = total.wrapping_add(end.wrapping_sub(start));
            let next = SegmentId((segment.0 + 1) % ring.segments());
            assert_eq!(layout.segment_bounds(next).start, end, "segments follow each other");
            let (first, last) = match config.boundary {
                Boundary::AtOrAfter => (start.wrapping_add(1), end),
                Boundary::After => (start, end.wrapping_sub(1)),
            };
            for inside in [first, last, layout.middle_of(segment)] {
                assert_eq!(layout.segment_of(inside), segment, "{inside} lies in its segment");
            }
            assert_eq!(layout.segment_of(last.wrapping_add(1)), next, "the next position lies in the next segment");
        }
        assert_eq!(total, 0, "lengths add up to 2^128");
    }
    let expected = config.replicas.min(ring.holders().len() as u32);
    let sum: f64 = shares_any(layout, ring, config.replicas).iter().sum();
    assert!((sum - f64::from(expected)).abs() < 1e-9, "shares add up to the number of copies, not {sum}");
    // All segments of a range have the same preference list.
    for segment in segments(ring) {
        assert_eq!(ring.list(segment), ring.list(ring.range_of(segment)));
    }
}

/// Checks that under strategy 3 every node is within one partition of its fair share, or two if weighted by capacity.
fn assert_partitions_balanced(layout: &Layout, ring: &Ring) {
    if !has_partitions(layout) {
        return;
    }
    let total: f64 = ring.members().iter().map(|&m| layout.weight(m)).sum();
    for &member in ring.members() {
        let fair = f64::from(ring.segments()) * layout.weight(member) / total;
        let owned = segments(ring).filter(|&s| ring.primary(s) == member).count() as f64;
        // Changes move as few partitions as possible, so nodes of unequal capacity can drift up to two partitions from
        // their share.
        let tolerance = if layout.config().by_capacity { 2.0 } else { 1.0 };
        assert!((owned - fair).abs() < tolerance, "{member} owns {owned} partitions where {fair} are fair");
    }
}

/// Computes a reference preference list by sorting all tokens by their clockwise distance from `position`.
fn brute_force_list(layout: &Layout, ring: &Ring, position: u128) -> Vec<NodeId> {
    let mut tokens: Vec<(u128, NodeId)> = Vec::new();
    for &member in ring.members().iter().filter(|&&m| layout.holds_data(m)) {
        let token_source = ring.token_source[member.index()];
        tokens.extend(layout.tokens.iter().filter(|&&(_, node)| node == token_source).map(|&(token, _)| {
            let distance = match layout.config().boundary {
                Boundary::AtOrAfter => token.wrapping_sub(position),
                Boundary::After => token.wrapping_sub(position).wrapping_sub(1),
            };
            (distance, member)
        }));
    }
    tokens.sort_unstable();
    let mut list = Vec::new();
    for (_, node) in tokens {
        if !list.contains(&node) && list.len() < 16 {
            list.push(node);
        }
    }
    list
}

fn assert_lists_match_reference(layout: &Layout, ring: &Ring) {
    if layout.config().spread != Spread::Nodes || !layout.ranges_follow_tokens() {
        return;
    }
    let ends = layout.tokens.iter().flat_map(|&(token, _)| [token.wrapping_sub(1), token, token.wrapping_add(1)]);
    for position in ends.chain([0, 1, u128::MAX]) {
        let list = ring.list(layout.segment_of(position));
        assert_eq!(list, brute_force_list(layout, ring, position), "list at {position}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 400, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn laws_hold_after_every_change(
        config in configs(),
        choices in prop::collection::vec((any::<usize>(), any::<usize>()), 0..8),
    ) {
        let layout = Layout::new(config);
        let nodes = layout.config().nodes.len();
        let mut ring = layout.initial_ring(&layout.config().initial_members);
        let mut replaced = false;
        assert_lists_distinct(&layout, &ring);
        assert_ranges_cover_circle(&layout, &ring);
        assert_partitions_balanced(&layout, &ring);
        assert_lists_match_reference(&layout, &ring);
        for (a, b) in choices {
            let Some(change) = change(&ring, nodes, a, b) else { continue };
            let next = apply(&layout, &ring, change);
            prop_assert!(next == apply(&layout, &ring, change), "a change is a function");
            if let Change::Replace(..) = change {
                replaced = true;
            }
            assert_lists_distinct(&layout, &next);
            assert_minimal_movement(&layout, &ring, &next, change);
            assert_ranges_cover_circle(&layout, &next);
            assert_lists_match_reference(&layout, &next);
            if !replaced {
                assert_history_independent(&layout, &next);
                assert_partitions_balanced(&layout, &next);
            }
            ring = next;
        }
    }
}

#[test]
fn replaced_node_rejoins_with_unused_tokens() {
    let nodes = vec![NodeSpec { capacity: 1.0, rack: 0, region: 0 }; 4];
    let layout = Layout::new(Config {
        nodes,
        kind: RingKind::RandomTokens { per_node: 4 },
        hash: HashKind::Md5,
        boundary: Boundary::AtOrAfter,
        spread: Spread::Nodes,
        by_capacity: true,
        replicas: 3,
        seed: 7,
        initial_members: vec![NodeId(0), NodeId(1), NodeId(2)],
    });
    let ring = layout.initial_ring(&layout.config().initial_members);
    let replaced = layout.after_replace(&ring, NodeId(1), NodeId(3));
    let rejoined = layout.after_join(&replaced, NodeId(1));
    assert_eq!(rejoined.members().len(), 4);
    assert_eq!(rejoined.range_ends().len(), 16, "all four sets of tokens are in use");
    assert_lists_distinct(&layout, &rejoined);
}
