//! Requests that go to partitions (vnodes) rather than to nodes, as Riak's do (`riak_core_apl`). A node may then be
//! asked several times, as an owner or as a stand-in, and each of its answers counts.

use smallvec::SmallVec;

use crate::kernel::ids::{NodeId, SegmentId};
use crate::node::request::tally::Target;
use crate::ring::Ring;

/// Returns the preference list with one entry per vnode, so that nodes may repeat. The list ends once `n` entries pass
/// `is_available`, which provides a stand-in for each owner that does not.
pub(super) fn preference_list(
    ring: &Ring,
    segment: SegmentId,
    n: u8,
    is_available: impl Fn(NodeId) -> bool,
) -> SmallVec<NodeId, 8> {
    let mut list = SmallVec::new();
    let mut missing = n;
    for node in ring.vnode_owners(segment) {
        if missing == 0 {
            break;
        }
        missing -= u8::from(is_available(node));
        list.push(node);
    }
    list
}

/// Numbers the targets on each node from 0, so that their answers can be distinguished. Owners get the lower numbers.
pub(super) fn assign_indices(targets: &mut [Target]) {
    for index in 1..targets.len() {
        targets[index].vnode = targets[..index].iter().filter(|other| other.node == targets[index].node).count() as u8;
    }
}

/// Orders the targets so that a node's stand-in vnodes answer a read before its owner vnodes, if both take equally
/// long. The reason is that Riak's storage engines find that a key is missing without reading the disk.
pub(super) fn sort_stand_ins_first(targets: &mut [Target]) {
    targets.sort_by_key(|target| target.owner.is_none() || target.vnode == 0);
}
