//! Tracks rings with fewer than N members for `fault_state`. A scenario may remove a node because another joins first,
//! but the leave also takes effect if that join has failed, or a node has not learnt of it yet.

use std::collections::BTreeMap;

use crate::kernel::ids::NodeId;
use crate::kernel::time::SimTime;
use crate::ring::Ring;

#[derive(Default)]
pub(super) struct ShortRings {
    /// For each node that uses a short ring, the number of members that hold data in it.
    sizes: BTreeMap<NodeId, usize>,
    /// When a node last gave up a short ring of each size.
    replaced_at: BTreeMap<usize, SimTime>,
}

impl ShortRings {
    /// Records the ring that a node, or the coordinator inside a client, has adopted.
    pub fn on_ring_adopted(&mut self, now: SimTime, node: NodeId, ring: &Ring) {
        if let Some(size) = self.sizes.remove(&node) {
            self.replaced_at.insert(size, now);
        }
        let size = ring.holders().len();
        // With vnodes, one node holds several replicas.
        if size < ring.replicas() as usize && !ring.has_vnodes() {
            self.sizes.insert(node, size);
        }
    }

    /// Returns whether some node has used a ring that is too short for `quorum` responses at any time from `since` on.
    pub fn has_lacked_quorum(&self, quorum: u8, since: SimTime) -> bool {
        let quorum = usize::from(quorum);
        self.sizes.values().any(|&size| size < quorum) || self.replaced_at.range(..quorum).any(|(_, &at)| at >= since)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn short_ring_explains_only_larger_quorums_while_it_was_in_use() {
        let rings = ShortRings { replaced_at: BTreeMap::from([(2, SimTime(5))]), ..ShortRings::default() };
        assert!(rings.has_lacked_quorum(3, SimTime(5)));
        assert!(!rings.has_lacked_quorum(2, SimTime(5)));
        assert!(!rings.has_lacked_quorum(3, SimTime(6)));
    }
}
