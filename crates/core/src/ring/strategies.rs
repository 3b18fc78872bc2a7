//! Builds the circle for each partitioning strategy: the three of Dynamo §6.2, and the modulo baseline.

use crate::kernel::ids::{NodeId, SegmentId};

use super::circle::Circle;
use super::layout::{Layout, RingKind};
use super::{Ring, change};

impl Circle {
    /// Builds the circle for the layout's strategy. `partitions` gives each partition's owner under strategy 3.
    pub(super) fn from_strategy(
        layout: &Layout,
        members: &[NodeId],
        token_source: &[NodeId],
        partitions: &[NodeId],
    ) -> Circle {
        let mut token_users: Vec<Option<NodeId>> = vec![None; token_source.len()];
        for &member in members.iter().filter(|&&member| layout.holds_data(member)) {
            token_users[token_source[member.index()].index()] = Some(member);
        }
        let segments = || 0..layout.segments();
        let one_range_per_segment = || segments().map(SegmentId).collect();
        match layout.config.kind {
            // Strategy 1: the tokens bound the ranges.
            RingKind::RandomTokens { .. } | RingKind::Tokens(_) => Circle::from_tokens(layout, &token_users),
            // Strategy 2: equal partitions are the ranges, and the walk starts at a partition's end.
            RingKind::RandomTokensOverPartitions { .. } => {
                let mut circle =
                    Circle { range_ends: one_range_per_segment(), ..Circle::from_tokens(layout, &token_users) };
                // The last partition ends after every token, so its walk wraps to the first token.
                *circle.walk_starts.last_mut().expect("there is a partition") = 0;
                circle
            }
            // Strategy 3: each partition is a point.
            RingKind::EqualPartitions { .. } | RingKind::Owners(_) => Circle {
                owners: partitions.to_vec(),
                walk_starts: segments().collect(),
                range_ends: one_range_per_segment(),
            },
            RingKind::Modulo => {
                let owners: Vec<NodeId> = token_users.into_iter().flatten().collect();
                let walk_starts = segments().map(|residue| residue % owners.len().max(1) as u32).collect();
                Circle { owners, walk_starts, range_ends: one_range_per_segment() }
            }
        }
    }
}

impl Layout {
    /// Builds the ring of the initial members, before any membership change.
    ///
    /// # Panics
    /// If none of `members` stores data or owns part of the circle, or [`RingKind::Owners`] names a node that is not in
    /// `members` or stores no data.
    pub fn initial_ring(&self, members: &[NodeId]) -> Ring {
        let mut members = members.to_vec();
        members.sort_unstable();
        members.dedup();
        if let Some(custom) = &self.custom {
            return custom.ring(self, members, None);
        }
        let owners = match &self.config.kind {
            RingKind::Owners(owners) => owners.clone(),
            RingKind::EqualPartitions { assignment, .. } => change::assign_initial_owners(self, &members, *assignment),
            RingKind::RandomTokens { .. }
            | RingKind::RandomTokensOverPartitions { .. }
            | RingKind::Tokens(_)
            | RingKind::Modulo => Vec::new(),
        };
        let is_valid_owner = |owner: &NodeId| members.binary_search(owner).is_ok() && self.holds_data(*owner);
        assert!(owners.iter().all(is_valid_owner), "owners of partitions are members that hold data");
        let token_source = (0..self.config.nodes.len() as u32).map(NodeId).collect();
        self.build_ring(members, token_source, owners)
    }

    /// Returns a position whose preference list begins with `node`: the middle of the first such segment. Returns
    /// `None` if the node is first in no list.
    pub fn position_owned_by(&self, ring: &Ring, node: NodeId) -> Option<u128> {
        (0..self.segments()).map(SegmentId).find(|&s| ring.primary(s) == node).map(|s| self.middle_of(s))
    }
}
