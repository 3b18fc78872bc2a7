//! Computes the segments that each node gains and loses between two rings. One cached scan serves all nodes, because a
//! scan per node would be quadratic in the cluster size.

use std::collections::VecDeque;
use std::rc::{Rc, Weak};

use super::Ring;
use super::layout::Layout;
use super::movement::new_ranges;
use crate::kernel::ids::{NodeId, SegmentId};
use crate::kernel::map::Map;

/// The maximum number of cached ring pairs. Nodes that learn of changes in different orders see different pairs.
const MAX_CACHED_PAIRS: usize = 16;

/// The change in one node's ownership between two rings.
#[derive(Clone, Debug, Default)]
pub(crate) struct OwnershipDiff {
    pub lost: Vec<SegmentId>,
    pub gained: Vec<SegmentId>,
    /// See [`trees_rebuilt`](super::trees_rebuilt).
    pub trees_rebuilt: u32,
}

type DiffsByNode = Map<NodeId, OwnershipDiff>;

/// A cache of diffs, keyed by ring address. Weak references prevent address reuse without keeping the preference lists
/// alive.
#[derive(Debug, Default)]
pub(crate) struct OwnershipDiffCache(VecDeque<([Weak<Ring>; 2], DiffsByNode)>);

impl OwnershipDiffCache {
    pub(crate) fn get_or_compute(
        &mut self,
        node: NodeId,
        layout: &Layout,
        old: &Rc<Ring>,
        new: &Rc<Ring>,
    ) -> OwnershipDiff {
        let pair = [old, new].map(Rc::downgrade);
        let cached_index = self.0.iter().position(|(rings, _)| rings[0].ptr_eq(&pair[0]) && rings[1].ptr_eq(&pair[1]));
        if cached_index.is_none() {
            self.0.truncate(MAX_CACHED_PAIRS - 1);
            self.0.push_front((pair, compute_diffs(layout, old, new)));
        }
        self.0[cached_index.unwrap_or(0)].1.get(&node).cloned().unwrap_or_default()
    }
}

fn compute_diffs(layout: &Layout, old: &Ring, new: &Ring) -> DiffsByNode {
    let mut diffs = DiffsByNode::default();
    for segment in (0..new.segments()).map(SegmentId) {
        let [before, after] = [old, new].map(|ring| ring.replicas_of(segment, ring.replicas()));
        for &node in before.iter().filter(|node| !after.contains(node)) {
            diffs.entry(node).or_default().lost.push(segment);
        }
        for &node in after.iter().filter(|node| !before.contains(node)) {
            diffs.entry(node).or_default().gained.push(segment);
        }
    }
    for &node in new_ranges(layout, old, new).flat_map(|end| new.replicas_of(end, new.replicas())) {
        diffs.entry(node).or_default().trees_rebuilt += 1;
    }
    diffs
}
