//! The effects of a membership change: which segments move between which nodes, and which ranges get new boundaries, so
//! that their Merkle trees must be rebuilt (Dynamo §6.2, §4.7).

use crate::kernel::ids::{NodeId, SegmentId};

use super::Ring;
use super::layout::Layout;

/// A short list of nodes, such as the nodes that become or cease to be replicas of a segment.
pub type Owners = Vec<NodeId>;

/// A segment whose replica set changed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Move {
    /// The segment that moves.
    pub segment: SegmentId,
    /// The nodes that become replicas of the segment, in the order of the new preference list.
    pub gainers: Owners,
    /// The nodes that cease to be replicas of the segment, in the order of the old preference list.
    pub losers: Owners,
}

/// Lists the segments whose set of `n` replicas differs between two rings, in ascending order.
///
/// # Panics
/// If the rings are of different layouts.
pub fn movement(old: &Ring, new: &Ring, n: u32) -> Vec<Move> {
    assert_eq!(old.segments(), new.segments(), "rings of one layout have the same segments");
    let difference = |list: &[NodeId], other: &[NodeId]| {
        list.iter().copied().filter(|node| !other.contains(node)).collect::<Owners>()
    };
    let mut moves = Vec::new();
    for segment in (0..old.segments()).map(SegmentId) {
        let before = old.replicas_of(segment, n);
        let after = new.replicas_of(segment, n);
        if before == after {
            continue;
        }
        let gainers = difference(after, before);
        let losers = difference(before, after);
        if !gainers.is_empty() || !losers.is_empty() {
            moves.push(Move { segment, gainers, losers });
        }
    }
    moves
}

/// Counts the Merkle trees that `node` must rebuild after a membership change: the ranges of `new` that it stores at
/// replication factor `n` and whose boundaries match no range of `old`. The count is 0 with fixed partitions
/// (strategies 2 and 3).
pub fn trees_rebuilt(layout: &Layout, old: &Ring, new: &Ring, node: NodeId, n: u32) -> u32 {
    new_ranges(layout, old, new).filter(|&end| new.replicas_of(end, n).contains(&node)).count() as u32
}

/// Returns the last segments of the ranges of `new` whose boundaries match no range of `old`.
pub(super) fn new_ranges<'a>(
    layout: &Layout,
    old: &'a Ring,
    new: &'a Ring,
) -> impl Iterator<Item = SegmentId> + use<'a> {
    let ends = if layout.ranges_follow_tokens() { new.range_ends() } else { &[] };
    let ranges = ends.last().into_iter().chain(ends).zip(ends);
    ranges.filter(|(before, end)| !has_range(old, **before, **end)).map(|(_, end)| *end)
}

/// Returns whether `ring` has a range that begins after segment `before` and ends with segment `end`.
fn has_range(ring: &Ring, before: SegmentId, end: SegmentId) -> bool {
    let ends = ring.range_ends();
    ends.binary_search(&end).is_ok_and(|i| ends[(i + ends.len() - 1) % ends.len()] == before)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::super::layout::RingKind;
    use super::super::layout::tests::config;
    use super::*;

    /// Returns a layout of nodes 0 to 3 with tokens 10, 20, 30 and 40, and the rings before and after node 3 joins.
    fn join_fixture() -> (Layout, Ring, Ring) {
        let tokens: BTreeMap<NodeId, Vec<u128>> = (0..4).map(|n| (NodeId(n), vec![u128::from(n + 1) * 10])).collect();
        let mut config = config(4, RingKind::Tokens(tokens));
        config.initial_members.pop();
        let layout = Layout::new(config);
        let ring = layout.initial_ring(&layout.config().initial_members);
        let joined = layout.after_join(&ring, NodeId(3));
        (layout, ring, joined)
    }

    #[test]
    fn join_moves_ranges_up_to_nth_predecessor() {
        let (_, old, new) = join_fixture();
        // With N = 2, node 3 takes (20, 30] from node 0 and (30, 40] from node 1. Each was the second replica of that
        // range.
        let moves = movement(&old, &new, 2);
        let summary: Vec<(u32, u32, u32)> =
            moves.iter().map(|m| (m.segment.0, m.gainers[0].0, m.losers[0].0)).collect();
        assert_eq!(summary, [(2, 3, 0), (3, 3, 1)]);
        assert!(movement(&new, &new, 2).is_empty());
    }

    #[test]
    fn range_split_rebuilds_tree_on_each_replica() {
        let (layout, old, new) = join_fixture();
        // (30, 10] became (30, 40] and (40, 10]. The first is held by nodes 3 and 0, the second by
        // nodes 0 and 1.
        let rebuilt = [0, 1, 2, 3].map(|node| trees_rebuilt(&layout, &old, &new, NodeId(node), 2));
        assert_eq!(rebuilt, [2, 1, 0, 1]);
    }
}
