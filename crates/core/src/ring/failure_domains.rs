//! Spreads the replicas of a key over regions and racks, so that the key survives the loss of one (Dynamo §4.6).
//!
//! The paper gives the goal but no rule. Here each replica is the first node clockwise in the least used region and
//! rack, so every region, and then every rack, is used once before any is used again.

use crate::kernel::ids::NodeId;

use super::layout::{NodeSpec, Spread};
use super::walk::RingWalker;

/// The replicas already picked in a node's failure domains: (region has a replica, replicas in rack, replicas in
/// region). The node with the smallest tuple is preferred.
pub(super) type DomainUsage = (bool, u32, u32);

/// Per-rack and per-region replica counts for the current preference list.
pub(super) struct FailureDomains<'a> {
    nodes: &'a [NodeSpec],
    by_region: bool,
    /// The number of racks that have a node on the circle.
    pub(super) rack_count: usize,
    /// The number of regions that have a node on the circle.
    regions: usize,
    /// For each rack, the number of its nodes on the circle.
    rack_size: Vec<u32>,
    /// For each rack, the number of replicas picked from it.
    rack_used: Vec<u32>,
    rack_region: Vec<u32>,
    /// For each region, the number of its racks on the circle.
    region_racks: Vec<u32>,
    /// For each region, the number of its racks that have a replica.
    region_racks_used: Vec<u32>,
    /// For each region, the number of replicas picked from it.
    region_used: Vec<u32>,
    racks_in_use: usize,
    regions_in_use: usize,
}

impl<'a> FailureDomains<'a> {
    /// Picks up to `count` replicas from the walk, and appends them to the empty list `picked`.
    #[inline]
    pub(super) fn pick_replicas(&mut self, walk: &mut RingWalker, count: usize, picked: &mut Vec<NodeId>) {
        for _ in 0..count {
            let Some(node) = self.next_replica(walk, picked) else { break };
            self.count_replica(node);
            picked.push(node);
        }
        for &node in picked.iter() {
            self.reset_counts(node);
        }
    }

    /// Returns the first node in clockwise order that is not picked yet and lies in the least used region and rack.
    fn next_replica(&self, walk: &mut RingWalker, picked: &[NodeId]) -> Option<NodeId> {
        let min_usage = self.least_usage();
        let mut best: Option<(DomainUsage, NodeId)> = None;
        let mut index = 0;
        // The search stops at a node of the least used rack, because no later node can be better.
        while best.is_none_or(|(usage, _)| Some(usage) > min_usage)
            && let Some(node) = walk.nth_node(index)
        {
            index += 1;
            let usage = self.usage_of(node);
            if !picked.contains(&node) && best.is_none_or(|(best_usage, _)| usage < best_usage) {
                best = Some((usage, node));
            }
        }
        best.map(|(_, node)| node)
    }

    pub(super) fn new(nodes: &'a [NodeSpec], present: &[&NodeSpec], spread: Spread) -> FailureDomains<'a> {
        let racks = nodes.iter().map(|node| node.rack + 1).max().unwrap_or(0) as usize;
        let regions = nodes.iter().map(|node| node.region + 1).max().unwrap_or(0) as usize;
        let mut rack_size = vec![0; racks];
        let mut rack_region = vec![0; racks];
        let mut region_racks = vec![0; regions];
        for node in present {
            let rack = node.rack as usize;
            if rack_size[rack] == 0 {
                region_racks[node.region as usize] += 1;
            }
            rack_size[rack] += 1;
            rack_region[rack] = node.region;
        }
        FailureDomains {
            nodes,
            by_region: spread == Spread::Regions,
            rack_count: rack_size.iter().filter(|&&size| size > 0).count(),
            regions: region_racks.iter().filter(|&&count| count > 0).count(),
            rack_size,
            rack_used: vec![0; racks],
            rack_region,
            region_racks,
            region_racks_used: vec![0; regions],
            region_used: vec![0; regions],
            racks_in_use: 0,
            regions_in_use: 0,
        }
    }

    fn usage_of(&self, node: NodeId) -> DomainUsage {
        let spec = self.nodes[node.index()];
        let region = if self.by_region { self.region_used[spec.region as usize] } else { 0 };
        (region > 0, self.rack_used[spec.rack as usize], region)
    }

    /// Returns the lowest usage among the racks that still have a node to pick, or `None` if all nodes are picked.
    fn least_usage(&self) -> Option<DomainUsage> {
        if self.by_region && self.regions_in_use < self.regions {
            return Some((false, 0, 0));
        }
        if self.racks_in_use < self.rack_count {
            let regions = 0..self.region_racks.len();
            let region = regions
                .filter(|&r| self.region_racks_used[r] < self.region_racks[r])
                .map(|r| self.region_used[r])
                .min();
            return if self.by_region { region.map(|used| (true, 0, used)) } else { Some((false, 0, 0)) };
        }
        let racks = 0..self.rack_size.len();
        racks
            .filter(|&rack| self.rack_used[rack] < self.rack_size[rack])
            .map(|rack| {
                let region = if self.by_region { self.region_used[self.rack_region[rack] as usize] } else { 0 };
                (region > 0, self.rack_used[rack], region)
            })
            .min()
    }

    fn count_replica(&mut self, node: NodeId) {
        let NodeSpec { rack, region, .. } = self.nodes[node.index()];
        let rack = rack as usize;
        let region = region as usize;
        if self.rack_used[rack] == 0 {
            self.racks_in_use += 1;
            self.region_racks_used[region] += 1;
        }
        if self.region_used[region] == 0 {
            self.regions_in_use += 1;
        }
        self.rack_used[rack] += 1;
        self.region_used[region] += 1;
    }

    /// Sets the counts of a node's rack and region to zero. Call this for every replica of a list before the next list
    /// begins.
    fn reset_counts(&mut self, node: NodeId) {
        let NodeSpec { rack, region, .. } = self.nodes[node.index()];
        self.rack_used[rack as usize] = 0;
        self.region_used[region as usize] = 0;
        self.region_racks_used[region as usize] = 0;
        self.racks_in_use = 0;
        self.regions_in_use = 0;
    }
}
