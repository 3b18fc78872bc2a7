//! Detects ring forks for `fault_state`: disagreements about the ring that redirects cannot bridge. Until gossip ends
//! them, a node may refuse a range for which the coordinator has no other replica.
//!
//! Membership changes are not globally ordered, so nodes may apply overlapping ones in different orders. A change
//! without a transfer can also return a range to a former owner that does not know of it, and still refuses the range.

use std::collections::{BTreeSet, VecDeque};
use std::rc::Rc;

use crate::cluster::inspector::Inspector;
use crate::kernel::ids::NodeId;
use crate::protocol::config::JoinMode;
use crate::ring::{Placement, Ring, View, movement};

/// Number of change sets remembered.
const MAX_CHANGE_SETS: usize = 16;

#[derive(Default)]
pub(super) struct RingForkDetector {
    /// The most recent change sets in effect on any node.
    in_force: VecDeque<Vec<u32>>,
    /// The ring of the most recent of those sets.
    latest_ring: Option<Rc<Ring>>,
    /// The changes that have been pending on any node.
    announced: BTreeSet<u32>,
    /// The changes that some node has discarded, as it does with a join whose node leaves before it is complete.
    cancelled: BTreeSet<u32>,
    /// Whether a fork has begun, and views have differed since.
    pub is_forked: bool,
}

impl RingForkDetector {
    /// Records the placement that a node derives from its `view`.
    pub(super) fn on_placement_changed(&mut self, placement: &Placement, view: &View, joins: JoinMode) {
        let in_force = &placement.in_force;
        let has_extra_change =
            |left: &[u32], right: &[u32]| left.iter().any(|change| right.binary_search(change).is_err());
        self.is_forked |=
            self.in_force.iter().any(|other| has_extra_change(in_force, other) && has_extra_change(other, in_force));
        if !self.in_force.contains(in_force) {
            self.in_force.truncate(MAX_CHANGE_SETS - 1);
            self.in_force.push_front(in_force.clone());
            // The first change finds no former owners.
            if let Some(before) = self.latest_ring.replace(Rc::clone(&placement.ring))
                && joins == JoinMode::Empty
                && in_force.len() > 1
            {
                self.is_forked |= is_join_that_moves_ranges_between_members(&before, &placement.ring);
            }
        }

        self.announced.extend(&placement.pending);
        for &change in self.announced.iter().filter(|&&change| view.contains(change)) {
            if !placement.pending.contains(&change) && in_force.binary_search(&change).is_err() {
                self.cancelled.insert(change);
            }
        }
        let is_in_force_elsewhere = |change: &u32| self.in_force.iter().any(|other| other.contains(change));
        self.is_forked |= self.cancelled.extract_if(.., is_in_force_elsewhere).count() > 0;
    }

    /// Ends the fork if all running members share one view, and returns whether it did.
    pub(super) fn try_resolve(
        &mut self,
        placement: &Placement,
        nodes: Inspector<'_>,
        is_up: impl Fn(NodeId) -> bool,
    ) -> bool {
        let members = placement.ring.members().iter().filter(|member| is_up(**member));
        let mut views = members.map(|member| nodes.node(*member).view().hash());
        let is_resolved = self.is_forked && views.next().is_some_and(|first| views.all(|view| view == first));
        self.is_forked &= !is_resolved;
        is_resolved
    }
}

fn is_join_that_moves_ranges_between_members(before: &Ring, after: &Ring) -> bool {
    if after.members().len() <= before.members().len() {
        return false;
    }
    let moves = movement(before, after, after.replicas());
    moves.iter().flat_map(|moved| &moved.gainers).any(|&node| before.is_member(node))
}
