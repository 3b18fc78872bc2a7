//! Riak's variant of replica placement: a key's replicas are the next N partitions (vnodes), even if one physical node
//! owns several of them. That node stores one copy, but its reply counts several times towards a quorum.

use crate::kernel::ids::{NodeId, SegmentId};

use super::Ring;

impl Ring {
    /// Returns whether one physical node may count as several replicas of a key, as with Riak's vnodes.
    pub(crate) fn has_vnodes(&self) -> bool {
        self.has_vnodes
    }

    /// Returns the owner of every partition, clockwise from `segment`, with repetitions. Meant for rings where
    /// [`Ring::has_vnodes`] is true.
    pub(crate) fn vnode_owners(&self, segment: SegmentId) -> impl Iterator<Item = NodeId> {
        let (before, onward) = self.owners.split_at(segment.index());
        onward.iter().chain(before).copied()
    }

    /// Returns the replicas of a segment, each listed as often as its reply counts towards a quorum. The result differs
    /// from [`Ring::replicas_of`] only where one node owns several of the `n` partitions.
    pub fn votes_of(&self, segment: SegmentId, n: u32) -> Vec<NodeId> {
        if self.has_vnodes {
            self.vnode_owners(segment).take(n as usize).collect()
        } else {
            self.replicas_of(segment, n).to_vec()
        }
    }

    /// Counts the distinct owners of the `n` partitions that begin at `segment`. This relies on the preference list
    /// having those owners in clockwise order.
    #[inline(never)]
    pub(super) fn distinct_owner_count(&self, segment: SegmentId, n: u32) -> u32 {
        let list = self.list(segment);
        self.vnode_owners(segment)
            .take(n as usize)
            .fold(0, |found, node| found + u32::from(list.get(found as usize) == Some(&node)))
    }
}
