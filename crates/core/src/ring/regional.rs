//! Per-region replication factors, following Cassandra's `NetworkTopologyStrategy`.
//!
//! Each region picks its own replicas in clockwise order. A node in an unused rack is always picked. A node in a used
//! rack is picked while the region may still repeat a rack, which it may do as often as its replication factor exceeds
//! its number of racks. So the repeats go to the first nodes that the walk finds.

use crate::kernel::ids::NodeId;
use crate::kernel::mutant::{self, Mutant};

use super::layout::{NodeSpec, Spread};
use super::walk::RingWalker;

/// How many more replicas a region needs in the current preference list, and how many of them may lie in a rack that is
/// already used.
#[derive(Clone, Copy, Default)]
struct RegionQuota {
    replicas: u32,
    rack_repeats: u32,
}

/// A reusable selector for the replicas of each region.
pub(super) struct RegionalPicker {
    /// The quota of each region before any replica is picked.
    initial: Vec<RegionQuota>,
    remaining: Vec<RegionQuota>,
    racks_used: Vec<u32>,
}

impl RegionalPicker {
    /// Creates a picker that selects `factors[region]` replicas per region among the nodes `present` on the circle.
    pub(super) fn new(factors: &[u32], present: &[&NodeSpec], spread: Spread) -> RegionalPicker {
        let quota = |(&factor, region): (&u32, u32)| {
            let mut racks: Vec<u32> = present.iter().filter(|n| n.region == region).map(|node| node.rack).collect();
            let replicas = factor.min(racks.len() as u32);
            racks.sort_unstable();
            racks.dedup();
            let rack_repeats = if spread.minds_racks() { factor.saturating_sub(racks.len() as u32) } else { factor };
            RegionQuota { replicas, rack_repeats }
        };
        let initial: Vec<RegionQuota> = factors.iter().zip(0..).map(quota).collect();
        RegionalPicker { remaining: initial.clone(), initial, racks_used: Vec::new() }
    }

    /// Returns the number of replicas in each preference list, summed over all regions.
    pub(super) fn replica_count(&self) -> usize {
        self.initial.iter().map(|region| region.replicas as usize).sum()
    }

    /// Picks the replicas of all regions from the walk, at most `max`, and appends them to the empty list `picked`.
    #[inline]
    pub(super) fn pick_replicas(
        &mut self,
        walk: &mut RingWalker,
        nodes: &[NodeSpec],
        max: usize,
        picked: &mut Vec<NodeId>,
    ) {
        self.remaining.clone_from(&self.initial);
        self.racks_used.clear();
        let count = self.replica_count().min(max);
        let mut index = 0;
        while picked.len() < count
            && let Some(node) = walk.nth_node(index)
        {
            index += 1;
            if self.try_pick(nodes[node.index()]) {
                picked.push(node);
            }
        }
    }

    /// Counts `node` as a replica if its region needs another and its rack is allowed. Returns whether the node was
    /// picked.
    fn try_pick(&mut self, node: NodeSpec) -> bool {
        let Some(region) = self.remaining.get_mut(node.region as usize).filter(|region| region.replicas > 0) else {
            return false;
        };
        if !self.racks_used.contains(&node.rack) {
            self.racks_used.push(node.rack);
        } else if region.rack_repeats > 0 {
            region.rack_repeats -= u32::from(!mutant::is(Mutant::REPEATS_RACKS_FREELY));
        } else {
            return false;
        }
        region.replicas -= 1;
        true
    }
}
