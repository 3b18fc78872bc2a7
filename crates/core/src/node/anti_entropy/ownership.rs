//! The ranges that each node replicates. For speed they are computed once per membership view, not in every round.

use std::collections::VecDeque;
use std::rc::Rc;

use crate::kernel::ids::SegmentId;
use crate::node::Context;
use crate::ring::Placement;

/// A cache of the ranges that each node replicates under recent membership views. All simulated nodes share the cache.
#[derive(Debug, Default)]
pub struct OwnedRanges {
    /// The cached entries, newest last. Each has the hash of a membership view, and every node's ranges in ascending
    /// order.
    entries: VecDeque<(u128, Rc<Vec<Vec<SegmentId>>>)>,
}

impl OwnedRanges {
    /// The maximum number of membership views in the cache.
    const MAX_ENTRIES: usize = 4;

    /// The ranges that each node replicates under `placement`, indexed by node.
    pub(super) fn get_or_compute(&mut self, placement: &Placement, nodes: usize) -> Rc<Vec<Vec<SegmentId>>> {
        if let Some((_, owned)) = self.entries.iter().find(|(view, _)| *view == placement.view) {
            return Rc::clone(owned);
        }
        let ring = &placement.ring;
        let mut owned = vec![Vec::new(); nodes];
        for &range in ring.range_ends() {
            for owner in ring.replicas_of(range, ring.replicas()) {
                owned[owner.index()].push(range);
            }
        }
        let owned = Rc::new(owned);
        if self.entries.len() == Self::MAX_ENTRIES {
            self.entries.pop_front();
        }
        self.entries.push_back((placement.view, Rc::clone(&owned)));
        owned
    }
}

/// The ranges that each node replicates under `placement`, indexed by node and taken from the shared cache.
pub(super) fn owned_ranges(cx: &mut Context, placement: &Placement) -> Rc<Vec<Vec<SegmentId>>> {
    let nodes = cx.shared.layout.config().nodes.len();
    cx.shared.owned.get_or_compute(placement, nodes)
}
