//! Rings that have forked. Nobody orders changes of the membership, so overlapping ones may come into force in one order
//! for some nodes and in another for the rest. Until gossip has settled that, a node may refuse a range that its
//! coordinator has nobody else to ask for.

use std::collections::VecDeque;

use crate::cluster::inspector::Inspector;
use crate::kernel::ids::NodeId;
use crate::ring::Placement;

/// Sets of changes that are remembered.
const SETS_MAX: usize = 16;

#[derive(Default)]
pub(super) struct RingForkDetector {
    /// The latest sets of changes that were in force for some node.
    in_force: VecDeque<Vec<u32>>,
    /// Whether two of them have each had a change that the other lacks, and views have differed ever since.
    pub is_forked: bool,
}

impl RingForkDetector {
    /// A node goes by this placement from now on.
    pub fn on_placement_changed(&mut self, placement: &Placement) {
        let in_force = &placement.in_force;
        let exceeds = |left: &[u32], right: &[u32]| left.iter().any(|change| right.binary_search(change).is_err());
        self.is_forked |= self.in_force.iter().any(|other| exceeds(in_force, other) && exceeds(other, in_force));
        if !self.in_force.contains(in_force) {
            self.in_force.truncate(SETS_MAX - 1);
            self.in_force.push_front(in_force.clone());
        }
    }

    /// Returns whether a fork has ended: the members that run have one view.
    pub fn try_resolve(&mut self, placement: &Placement, nodes: Inspector<'_>, is_up: impl Fn(NodeId) -> bool) -> bool {
        let members = placement.ring.members().iter().filter(|member| is_up(**member));
        let mut views = members.map(|member| nodes.node(*member).view().hash());
        let closes = self.is_forked && views.next().is_some_and(|first| views.all(|view| view == first));
        self.is_forked &= !closes;
        closes
    }
}
