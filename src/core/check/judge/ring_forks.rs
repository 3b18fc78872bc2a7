//! Detects ring forks for `fault_state`. Membership changes are not globally ordered, so nodes may apply overlapping
//! ones in different orders. Until gossip reconciles them, a node may refuse a range for which the coordinator has no
//! other replica.

use std::collections::VecDeque;

use crate::cluster::inspector::Inspector;
use crate::kernel::ids::NodeId;
use crate::ring::Placement;

/// Number of change sets remembered.
const MAX_CHANGE_SETS: usize = 16;

#[derive(Default)]
pub(super) struct RingForkDetector {
    /// The most recent change sets in effect on any node.
    in_force: VecDeque<Vec<u32>>,
    /// Whether two sets each had a change the other lacked, and views have differed since.
    pub is_forked: bool,
}

impl RingForkDetector {
    /// Records a placement that a node has adopted.
    pub fn on_placement_changed(&mut self, placement: &Placement) {
        let in_force = &placement.in_force;
        let has_extra_change =
            |left: &[u32], right: &[u32]| left.iter().any(|change| right.binary_search(change).is_err());
        self.is_forked |=
            self.in_force.iter().any(|other| has_extra_change(in_force, other) && has_extra_change(other, in_force));
        if !self.in_force.contains(in_force) {
            self.in_force.truncate(MAX_CHANGE_SETS - 1);
            self.in_force.push_front(in_force.clone());
        }
    }

    /// Ends the fork if all running members share one view, and returns whether it did.
    pub fn try_resolve(&mut self, placement: &Placement, nodes: Inspector<'_>, is_up: impl Fn(NodeId) -> bool) -> bool {
        let members = placement.ring.members().iter().filter(|member| is_up(**member));
        let mut views = members.map(|member| nodes.node(*member).view().hash());
        let is_resolved = self.is_forked && views.next().is_some_and(|first| views.all(|view| view == first));
        self.is_forked &= !is_resolved;
        is_resolved
    }
}
