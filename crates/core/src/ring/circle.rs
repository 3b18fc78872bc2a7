//! Consistent hashing (Dynamo §4.2) and the resulting preference lists (§4.3).
//!
//! Each member has several tokens, which are points on a circle. A key belongs to the first token clockwise from its
//! position, and its preference list holds the distinct nodes clockwise from there. All keys of a segment start at the
//! same point, so each segment has one list. `strategies` builds the points for other kinds of ring.

use crate::kernel::ids::{NodeId, SegmentId};

use super::Ring;
use super::layout::Layout;
use super::preference_list::ListBuilder;
use super::walk::WalkLimits;

/// The minimum length of a preference list, given enough members. The nodes beyond the first N serve as stand-ins.
const MIN_LIST_LENGTH: u32 = 16;

/// The points on the circle under one membership.
pub(super) struct Circle {
    /// The owner of each point, clockwise.
    pub owners: Vec<NodeId>,
    /// For each segment, the index of the point at which the walk for its preference list starts.
    pub walk_starts: Vec<u32>,
    /// The last segment of each key range.
    pub range_ends: Vec<SegmentId>,
}

impl Circle {
    /// Builds the circle from the members' tokens. `token_users` maps each node to the member that uses its tokens: the
    /// node itself, its replacement, or none.
    pub(super) fn from_tokens(layout: &Layout, token_users: &[Option<NodeId>]) -> Circle {
        let in_use = layout
            .tokens
            .iter()
            .filter_map(|&(position, original_owner)| Some((position, token_users[original_owner.index()]?)));
        let (tokens, owners): (Vec<u128>, Vec<NodeId>) = in_use.unzip();

        let mut walk_starts = Vec::with_capacity(layout.segments() as usize);
        let mut range_ends = Vec::new();
        for segment in (0..layout.segments()).map(SegmentId) {
            let end = layout.segment_bounds(segment).end;
            // Beyond the last token, the circle wraps round to the first.
            let next_clockwise = tokens.partition_point(|&token| token < end) % tokens.len().max(1);
            walk_starts.push(next_clockwise as u32);
            if tokens.get(next_clockwise) == Some(&end) {
                range_ends.push(segment);
            }
        }
        Circle { owners, range_ends, walk_starts }
    }
}

impl Layout {
    /// Returns the length of the preference lists if this many nodes store data.
    pub(super) fn list_length(&self, holders: usize) -> usize {
        holders.min(MIN_LIST_LENGTH.max(self.config.replicas + 8) as usize)
    }

    /// Builds the preference list of every segment. `token_source` maps each node to the node whose tokens it uses, and
    /// `owners` maps each partition, if any, to its owner.
    pub(super) fn build_ring(&self, members: Vec<NodeId>, token_source: Vec<NodeId>, owners: Vec<NodeId>) -> Ring {
        let circle = Circle::from_strategy(self, &members, &token_source, &owners);
        assert!(!circle.owners.is_empty(), "some member that holds data owns a part of the circle");
        let replicas = self.config.replicas;
        let spread = self.config.spread;
        let mut builder =
            ListBuilder::new(circle.owners.clone(), WalkLimits::NONE, &self.config.nodes, spread, replicas)
                .with_region_replicas(self.per_region(), spread);
        let list_length = self.list_length(builder.node_count());

        // Walk clockwise from each segment's point. Neighbours that start at the same point have the same list.
        let mut preference_lists = Vec::with_capacity(circle.walk_starts.len() * list_length);
        let mut previous_start = None;
        for &start in &circle.walk_starts {
            if previous_start == Some(start) {
                preference_lists.extend_from_within(preference_lists.len() - list_length..);
            } else {
                builder.append_list(start as usize, list_length, &mut preference_lists);
            }
            previous_start = Some(start);
        }
        assert_eq!(
            preference_lists.len(),
            circle.walk_starts.len() * list_length,
            "a walk all the way round meets every node"
        );

        let mut holders = circle.owners;
        holders.sort_unstable();
        holders.dedup();
        Ring {
            members,
            holders,
            token_source,
            owners,
            replicas,
            list_length: list_length as u32,
            owners_max: builder.regional_replica_count().unwrap_or(list_length) as u32,
            has_vnodes: self.config.has_vnodes() && self.per_region().is_empty(),
            preference_lists,
            range_ends: circle.range_ends,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::layout::RingKind;
    use super::super::layout::tests::config;
    use super::*;

    #[test]
    fn ring_maps_segments_to_replicas() {
        let layout = Layout::new(config(4, RingKind::Owners([0, 1, 2, 3].map(NodeId).to_vec())));
        let ring = layout.initial_ring(&layout.config().initial_members);
        let segment = layout.segment_of(1 << 126);
        assert_eq!(ring.list(segment), [0, 1, 2, 3].map(NodeId), "a position at a quarter ends the first partition");
        assert_eq!(ring.replicas_of(segment, 3), [0, 1, 2].map(NodeId));
        assert_eq!(ring.primary(segment), NodeId(0));
        assert_eq!(ring.held(NodeId(0)), [0, 2, 3].map(SegmentId), "its own and those of the two before it");
        assert!(ring.is_member(NodeId(3)) && !ring.is_member(NodeId(4)));
    }

    #[test]
    fn list_length_exceeds_replica_count_but_is_bounded() {
        let layout = Layout::new(config(40, RingKind::RandomTokens { per_node: 2 }));
        let ring = layout.initial_ring(&layout.config().initial_members);
        assert_eq!(ring.list(SegmentId(0)).len(), 16);
        let layout = Layout::new(super::super::Config { replicas: 10, ..config(40, RingKind::Modulo) });
        let ring = layout.initial_ring(&layout.config().initial_members);
        assert_eq!(ring.list(SegmentId(0)).len(), 18);
    }

    #[test]
    fn spare_tokens_split_ranges_into_segments() {
        let mut config = config(3, RingKind::RandomTokens { per_node: 8 });
        config.initial_members.pop();
        let layout = Layout::new(config);
        let ring = layout.initial_ring(&layout.config().initial_members);
        assert_eq!((layout.segments(), ring.range_ends().len()), (24, 16));
        let last = *ring.range_ends().last().expect("there are ranges");
        let wrapped = SegmentId((last.0 + 1) % 24);
        assert!(ring.range_of(wrapped) != last, "the range after the last begins anew");
        assert_eq!(ring.range_of(last), last);
    }

    #[test]
    #[should_panic(expected = "owners of partitions are members")]
    fn non_member_owner_panics() {
        let layout = Layout::new(config(2, RingKind::Owners([0, 1].map(NodeId).to_vec())));
        layout.initial_ring(&[NodeId(0)]);
    }
}
