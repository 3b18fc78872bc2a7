//! Partitioning and replication: which nodes store which keys (Dynamo §4.2, §4.3 and §6.2).
//!
//! A key is hashed to a position on a circle, on which the nodes own tokens. The distinct physical nodes clockwise from
//! that position are the key's preference list, and the first N of them store the key.
//!
//! A [`Layout`] is fixed during a run: the tokens of all nodes that may ever join, and the split of the circle into
//! segments, the smallest ranges whose owners can differ. A [`Ring`] is the placement under one membership: a
//! preference list for each segment. Joins, leaves and replacements make a new ring and never change the segments, so a
//! key is mapped to its segment once. This module ignores messages and failures.
//!
//! Administrators announce membership changes in a `ChangeLog`. A [`View`] is the set of changes that one node knows,
//! and a [`Placement`] is the ring derived from a view (Dynamo §4.8.1).
//!
//! To follow the paper in the source, read `hash`, `circle`, `walk` and `preference_list`. The strategies of §6.2 are in
//! `strategies`, Cassandra's variants in `regional` and `allocation`, and Riak's in `vnodes` and `claim`. A user's own
//! placement is in `custom`.

mod allocation;
mod balance;
mod change;
mod circle;
mod claim;
mod custom;
mod directory;
mod failure_domains;
pub(crate) mod hash;
mod layout;
mod membership;
mod movement;
mod ownership_diff;
mod placement;
mod preference_list;
#[cfg(test)]
mod proptests;
mod reassignment;
mod rebalancer;
mod regional;
mod strategies;
mod target_ownership;
mod view;
mod vnodes;
mod walk;

use crate::kernel::ids::{NodeId, SegmentId};

pub use allocation::with_allocated_tokens;
pub use balance::{cv, efficiency, max_over_mean, shares_any, shares_primary, spread_violations};
pub(crate) use balance::{jain_index, min_domains};
pub use custom::CustomPlacement;
pub(crate) use custom::Placer;
pub use directory::Directory;
pub use hash::{HashKind, position_from_degrees};
pub use layout::{Assignment, Boundary, Config, Layout, NodeSpec, PartitionCount, RingKind, Spread};
pub use membership::agreement;
pub(crate) use membership::{ChangeKind, ChangeLog, MemberStatus};
pub use movement::{Move, Owners, movement, trees_rebuilt};
pub(crate) use ownership_diff::OwnershipDiffCache;
pub use placement::Placement;
pub(crate) use placement::{PlacementCache, RingTransition};
pub(crate) use view::Difference;
pub use view::View;

/// The preference list of every segment of the key space, for one set of members (Dynamo §4.3).
///
/// A ring is immutable and shared, so a membership change makes a new ring. It does not depend on which nodes are up.
#[derive(Clone, PartialEq, Debug)]
pub struct Ring {
    members: Vec<NodeId>,
    /// The members that store data and own a token or partition, sorted by id.
    holders: Vec<NodeId>,
    /// For each node, the node whose tokens it uses. That is the node itself until a replacement swaps two entries, so
    /// the list is a permutation of all nodes.
    token_source: Vec<NodeId>,
    /// The owner of each partition under strategy 3 (equal partitions). Empty for other kinds of ring.
    owners: Vec<NodeId>,
    replicas: u32,
    list_length: u32,
    /// The maximum number of replicas in a preference list. It is below N if a region has fewer nodes than its
    /// replication factor.
    owners_max: u32,
    has_vnodes: bool,
    /// The preference lists of all segments, one after another, each with `list_length` nodes.
    preference_lists: Vec<NodeId>,
    /// The last segment of each key range. Under strategy 1 a range ends at a member's token; otherwise every segment
    /// is a range.
    range_ends: Vec<SegmentId>,
}

impl Ring {
    /// Returns the preference list of a segment: distinct physical nodes that hold data, the first N spread over
    /// failure domains, then the rest in clockwise order.
    #[inline]
    pub fn list(&self, segment: SegmentId) -> &[NodeId] {
        let list_length = self.list_length as usize;
        &self.preference_lists[segment.index() * list_length..][..list_length]
    }

    /// Returns the nodes that store a segment at replication factor `n`: the first `n` of its preference list. There
    /// are fewer if the cluster or a region is too small, or if one node owns several of the `n` partitions under
    /// [`Spread::Partitions`].
    #[inline]
    pub fn replicas_of(&self, segment: SegmentId, n: u32) -> &[NodeId] {
        let n = if self.has_vnodes { self.distinct_owner_count(segment, n) } else { n };
        &self.list(segment)[..n.min(self.owners_max) as usize]
    }

    /// Returns the maximum number of nodes that [`Ring::replicas_of`] can return.
    pub(crate) fn max_replicas(&self) -> u32 {
        self.owners_max
    }

    /// Returns the first node of a segment's preference list, which owns the segment's token or partition.
    pub fn primary(&self, segment: SegmentId) -> NodeId {
        self.preference_lists[segment.index() * self.list_length as usize]
    }

    /// Returns the owner of each partition under strategy 3. An owner is not the primary if its region has no replicas.
    pub(crate) fn partition_owners(&self) -> &[NodeId] {
        &self.owners
    }

    /// All members of the ring, including those that store no data, sorted by id.
    pub fn members(&self) -> &[NodeId] {
        &self.members
    }

    /// Returns the members that store data and own a token or partition, sorted by id.
    pub fn holders(&self) -> &[NodeId] {
        &self.holders
    }

    /// Returns whether a node is a member.
    pub fn is_member(&self, node: NodeId) -> bool {
        self.members.binary_search(&node).is_ok()
    }

    /// Returns the number of segments, the same for all rings of a layout.
    pub fn segments(&self) -> u32 {
        self.preference_lists.len() as u32 / self.list_length
    }

    /// Returns the replication factor N.
    pub fn replicas(&self) -> u32 {
        self.replicas
    }

    /// Returns whether `node` is a replica of `segment`, that is, among the first N of its preference list.
    #[inline]
    pub fn holds(&self, node: NodeId, segment: SegmentId) -> bool {
        // Avoids `contains`, which is optimised for long slices.
        self.replicas_of(segment, self.replicas).iter().any(|replica| replica.0 == node.0)
    }

    /// Returns the segments of which `node` is a replica, in ascending order. Each call scans the whole ring.
    pub fn held(&self, node: NodeId) -> Vec<SegmentId> {
        (0..self.segments()).map(SegmentId).filter(|&segment| self.holds(node, segment)).collect()
    }

    /// Returns the last segment of each key range, in ascending order. A range ends at a member's token (strategy 1),
    /// or is one partition. The segments of a range share one preference list and one Merkle tree.
    pub fn range_ends(&self) -> &[SegmentId] {
        &self.range_ends
    }

    /// Returns whether a key range ends at this segment.
    #[inline]
    pub(crate) fn is_range_end(&self, segment: SegmentId) -> bool {
        // Fast path: usually every segment is its own range.
        self.range_ends.get(segment.index()) == Some(&segment) || self.range_ends.binary_search(&segment).is_ok()
    }

    /// Returns the last segment of the range that contains `segment`.
    pub fn range_of(&self, segment: SegmentId) -> SegmentId {
        let i = self.range_ends.partition_point(|&end| end < segment);
        self.range_ends[if i == self.range_ends.len() { 0 } else { i }]
    }
}
