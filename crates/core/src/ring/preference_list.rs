//! Builds preference lists (Dynamo §4.3, §4.6).
//!
//! A preference list has the distinct physical nodes in the order in which the clockwise walk finds them. The first N
//! are the replicas, and the rest are stand-ins. Where racks or regions matter, a rule picks the replicas from the walk
//! and moves them to the front: see `failure_domains`, and `regional` for Cassandra's rule.

use crate::kernel::ids::NodeId;

use super::failure_domains::FailureDomains;
use super::layout::{NodeSpec, Spread};
use super::regional::RegionalPicker;
use super::walk::{RingWalker, WalkLimits};

/// A reusable builder for the preference lists of one circle.
pub(super) struct ListBuilder<'a> {
    walk: RingWalker,
    rule: ReplicaRule<'a>,
    nodes: &'a [NodeSpec],
    /// The replicas that the rule has moved to the front of the current list.
    picked: Vec<NodeId>,
}

/// How the replicas are chosen among the nodes that the walk finds.
enum ReplicaRule<'a> {
    /// The first N nodes are the replicas (Dynamo §4.3).
    Clockwise,
    /// The replicas lie in as many failure domains as possible (Dynamo §4.6).
    AcrossDomains { domains: FailureDomains<'a>, replicas: usize },
    /// Each region has its own replication factor, as with Cassandra's `NetworkTopologyStrategy`.
    PerRegion(RegionalPicker),
}

impl<'a> ListBuilder<'a> {
    /// Appends to `lists` the preference list of up to `length` nodes whose walk begins at the point `start`.
    pub(super) fn append_list(&mut self, start: usize, length: usize, lists: &mut Vec<NodeId>) {
        let ListBuilder { walk, rule, nodes, picked } = self;
        walk.restart_at(start);
        picked.clear();
        match rule {
            ReplicaRule::Clockwise => {}
            ReplicaRule::AcrossDomains { domains, replicas } => {
                domains.pick_replicas(walk, length.min(*replicas), picked)
            }
            ReplicaRule::PerRegion(regional) => regional.pick_replicas(walk, nodes, length, picked),
        }
        lists.extend_from_slice(picked);

        // All other nodes follow in clockwise order.
        let mut remaining = length - picked.len();
        let mut index = 0;
        while remaining > 0
            && let Some(node) = walk.nth_node(index)
        {
            index += 1;
            if !picked.contains(&node) {
                lists.push(node);
                remaining -= 1;
            }
        }
    }

    /// Creates a builder for `circle`, which has the owner of each point in clockwise order. With `limits`, lists can
    /// be shorter or span fewer racks than those of a complete walk.
    ///
    /// # Panics
    /// If the circle is empty.
    pub(super) fn new(
        circle: Vec<NodeId>,
        limits: WalkLimits,
        nodes: &'a [NodeSpec],
        spread: Spread,
        replicas: u32,
    ) -> Self {
        assert!(!circle.is_empty(), "a circle has an owner");
        let mut is_present = vec![false; nodes.len()];
        for node in circle.iter().filter(|&&node| Some(node) != limits.excluded_node) {
            is_present[node.index()] = true;
        }
        let present: Vec<&NodeSpec> =
            nodes.iter().zip(is_present).filter(|(_, is_present)| *is_present).map(|(node, _)| node).collect();
        let domains = FailureDomains::new(nodes, &present, spread);
        let rule = if spread.minds_racks() && domains.rack_count > 1 {
            ReplicaRule::AcrossDomains { domains, replicas: replicas as usize }
        } else {
            ReplicaRule::Clockwise
        };
        ListBuilder {
            walk: RingWalker::new(circle, limits, present.len(), nodes.len()),
            rule,
            nodes,
            picked: Vec::new(),
        }
    }

    /// Places `copies[region]` replicas in each region. An empty slice changes nothing.
    pub(super) fn with_region_replicas(mut self, copies: &[u32], spread: Spread) -> Self {
        if !copies.is_empty() {
            let present: Vec<&NodeSpec> = self.walk.all_nodes().iter().map(|node| &self.nodes[node.index()]).collect();
            self.rule = ReplicaRule::PerRegion(RegionalPicker::new(copies, &present, spread));
        }
        self
    }

    /// Returns the number of replicas in each list if regions have their own replication factors, and `None` otherwise.
    pub(super) fn regional_replica_count(&self) -> Option<usize> {
        match &self.rule {
            ReplicaRule::PerRegion(regional) => Some(regional.replica_count()),
            ReplicaRule::Clockwise | ReplicaRule::AcrossDomains { .. } => None,
        }
    }

    /// Returns the number of distinct nodes on the circle, which is the maximum length of a list.
    pub(super) fn node_count(&self) -> usize {
        self.walk.node_count
    }

    /// Returns the owner of each point of the circle, in clockwise order.
    pub(super) fn circle(&self) -> &[NodeId] {
        &self.walk.circle
    }

    /// Replaces the owner of a point and returns the former owner. The new owner should be on the circle already,
    /// because the builder does not count nodes, racks and regions again.
    pub(super) fn set_owner(&mut self, point: usize, owner: NodeId) -> NodeId {
        std::mem::replace(&mut self.walk.circle[point], owner)
    }

    /// Exchanges the owners of two points.
    pub(super) fn swap_owners(&mut self, a: usize, b: usize) {
        self.walk.circle.swap(a, b);
    }

    /// Returns the number of points that were visited to build the last list.
    pub(super) fn points_visited(&self) -> usize {
        self.walk.points_visited
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Builds the preference list of nodes that are given as (rack, region), in clockwise order.
    fn list(locations: &[(u32, u32)], spread: Spread, n: u32) -> Vec<u32> {
        let nodes: Vec<NodeSpec> =
            locations.iter().map(|&(rack, region)| NodeSpec { capacity: 1.0, rack, region }).collect();
        let circle: Vec<NodeId> = (0..nodes.len() as u32).map(NodeId).collect();
        let mut preference_list = Vec::new();
        ListBuilder::new(circle, WalkLimits::NONE, &nodes, spread, n).append_list(0, nodes.len(), &mut preference_list);
        preference_list.iter().map(|node| node.0).collect()
    }

    #[test]
    fn replicas_span_racks_and_stand_ins_follow_clockwise() {
        let locations = [(0, 0), (0, 0), (1, 0), (1, 0), (2, 0), (0, 0)];
        assert_eq!(list(&locations, Spread::Racks, 3), [0, 2, 4, 1, 3, 5]);
        assert_eq!(list(&locations, Spread::Nodes, 3), [0, 1, 2, 3, 4, 5]);
    }

    #[test]
    fn every_rack_is_used_before_any_repeats() {
        let locations = [(0, 0), (0, 0), (0, 0), (1, 0), (1, 0)];
        assert_eq!(list(&locations, Spread::Racks, 3), [0, 3, 1, 2, 4]);
        assert_eq!(list(&locations, Spread::Racks, 4), [0, 3, 1, 4, 2]);
    }

    #[test]
    fn exhausted_rack_is_skipped() {
        assert_eq!(list(&[(0, 0), (0, 0), (1, 0), (0, 0)], Spread::Racks, 4), [0, 2, 1, 3]);
    }

    #[test]
    fn regions_take_priority_over_racks() {
        let locations = [(0, 0), (1, 0), (2, 0), (3, 1), (3, 1), (4, 1)];
        assert_eq!(list(&locations, Spread::Regions, 3), [0, 3, 1, 2, 4, 5]);
        // The fourth replica goes to the region with fewer replicas, as long as that region has an unused rack.
        assert_eq!(list(&locations, Spread::Regions, 4), [0, 3, 1, 5, 2, 4]);
        // Region 1 has a single rack. Using distinct racks takes priority over balancing the regions.
        assert_eq!(list(&[(0, 0), (1, 0), (2, 0), (3, 1), (3, 1)], Spread::Regions, 4), [0, 3, 1, 2, 4]);
    }
}
