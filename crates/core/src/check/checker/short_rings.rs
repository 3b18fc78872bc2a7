//! Tracks rings with fewer than N members for `fault_state`. A scenario may remove a node because another joins first,
//! but the leave also takes effect if that join has failed, or a node has not learnt of it yet.

use std::collections::BTreeMap;

use crate::kernel::ids::{NodeId, OpId};
use crate::kernel::time::SimTime;
use crate::ring::Ring;

#[derive(Default)]
pub(super) struct ShortRings {
    /// For each node that uses a short ring, the number of members that hold data in it.
    sizes: BTreeMap<NodeId, usize>,
    /// When a node last gave up a short ring of each size.
    replaced_at: BTreeMap<(NodeId, usize), SimTime>,
    /// For each operation in flight that a coordinator with a short ring has failed, the size of the shortest ring.
    failed: BTreeMap<OpId, usize>,
}

impl ShortRings {
    /// Records the ring that a node, or the coordinator inside a client, has adopted.
    pub(super) fn on_ring_adopted(&mut self, now: SimTime, node: NodeId, ring: &Ring) {
        if let Some(size) = self.sizes.remove(&node) {
            self.replaced_at.insert((node, size), now);
        }
        let size = ring.holders().len();
        // With vnodes, one node holds several replicas.
        if size < ring.replicas() as usize && !ring.has_vnodes() {
            self.sizes.insert(node, size);
        }
    }

    /// Records that `coordinator` has failed an attempt of an operation that began at `started_at`.
    pub(super) fn on_attempt_failed(&mut self, coordinator: NodeId, op: OpId, started_at: SimTime) {
        let replaced = self.replaced_at.range((coordinator, 0)..=(coordinator, usize::MAX));
        let earlier = replaced.filter(|(_, at)| **at >= started_at).map(|((_, size), _)| size);
        if let Some(&size) = earlier.chain(self.sizes.get(&coordinator)).chain(self.failed.get(&op)).min() {
            self.failed.insert(op, size);
        }
    }

    /// Returns the size of the shortest short ring with which a coordinator has failed an operation that has now ended.
    #[inline(always)]
    pub(super) fn on_operation_ended(&mut self, op: OpId) -> Option<usize> {
        if self.failed.is_empty() { None } else { self.failed.remove(&op) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn short_ring_excuses_only_its_own_node_while_in_use() {
        let mut rings = ShortRings::default();
        rings.sizes.insert(NodeId(0), 2);
        rings.replaced_at.insert((NodeId(1), 1), SimTime(10));
        let mut excuse = |node, started_at| {
            rings.on_attempt_failed(NodeId(node), OpId(7), SimTime(started_at));
            rings.on_operation_ended(OpId(7))
        };
        assert_eq!([excuse(0, 20), excuse(1, 10), excuse(1, 11), excuse(2, 5)], [Some(2), Some(1), None, None]);
    }
}
