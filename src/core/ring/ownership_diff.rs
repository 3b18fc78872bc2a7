//! What the change from one ring to another means for each node. A scan of the ring by each node would cost the square of
//! the cluster's size, so one scan serves all of them.

use std::collections::VecDeque;
use std::rc::{Rc, Weak};

use super::Ring;
use super::layout::Layout;
use super::movement::new_ranges;
use crate::kernel::ids::{NodeId, SegmentId};
use crate::kernel::map::Map;

/// How many pairs of rings are remembered. Nodes that learn of changes in different orders see different pairs.
const PAIRS_MAX: usize = 16;

/// How a new ring differs from an earlier one for one node.
#[derive(Clone, Debug, Default)]
pub(crate) struct OwnershipDiff {
    pub lost: Vec<SegmentId>,
    pub gained: Vec<SegmentId>,
    /// See [`trees_rebuilt`](super::trees_rebuilt).
    pub trees_rebuilt: u32,
}

type ByNode = Map<NodeId, OwnershipDiff>;

/// A cache of differences. A weak reference keeps the address of a ring from being reused, but not its lists.
#[derive(Debug, Default)]
pub(crate) struct OwnershipDiffCache(VecDeque<([Weak<Ring>; 2], ByNode)>);

impl OwnershipDiffCache {
    pub fn get_or_compute(&mut self, node: NodeId, layout: &Layout, old: &Rc<Ring>, new: &Rc<Ring>) -> OwnershipDiff {
        let pair = [old, new].map(Rc::downgrade);
        let known = self.0.iter().position(|(rings, _)| rings[0].ptr_eq(&pair[0]) && rings[1].ptr_eq(&pair[1]));
        if known.is_none() {
            self.0.truncate(PAIRS_MAX - 1);
            self.0.push_front((pair, by_node(layout, old, new)));
        }
        self.0[known.unwrap_or(0)].1.get(&node).cloned().unwrap_or_default()
    }
}

fn by_node(layout: &Layout, old: &Ring, new: &Ring) -> ByNode {
    let mut all = ByNode::default();
    for segment in (0..new.segments()).map(SegmentId) {
        let [before, after] = [old, new].map(|ring| ring.replicas_of(segment, ring.replicas()));
        for &node in before.iter().filter(|node| !after.contains(node)) {
            all.entry(node).or_default().lost.push(segment);
        }
        for &node in after.iter().filter(|node| !before.contains(node)) {
            all.entry(node).or_default().gained.push(segment);
        }
    }
    for &node in new_ranges(layout, old, new).flat_map(|end| new.replicas_of(end, new.replicas())) {
        all.entry(node).or_default().trees_rebuilt += 1;
    }
    all
}
