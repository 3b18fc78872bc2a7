//! Gets back the keys of a range that a node has dropped and owns again.
//!
//! Two membership changes can complete in ignorance of each other. The earlier one then prevails, and the later one is
//! pending again. Its former owners own their ranges once more, but may have dropped the keys. Such a node fetches them
//! from the owners to which it left them, and until then does not offer the range to anyone.

use std::collections::BTreeMap;

use smallvec::SmallVec;

use crate::kernel::ids::{KeyId, NodeId, SegmentId};
use crate::node::Context;
use crate::node::transfer::message::{LeftoverMessage, TransferMessage, send};
use crate::ring::Placement;
use crate::version::Siblings;

/// The round of a request for dropped keys. The rounds of a handover begin at 1.
pub(super) const ROUND: u32 = 0;
/// A node asks this often, once per review. It then gives up, so that dead owners do not block a transfer forever.
const MAX_REQUESTS: u32 = 30;

/// The segments from which a node has dropped keys, and which it has not received since.
pub(crate) type DroppedSegments = BTreeMap<SegmentId, DroppedSegment>;

#[derive(Debug)]
pub(crate) struct DroppedSegment {
    /// The membership changes that were in force when the keys were dropped, in ascending order.
    in_force: Vec<u32>,
    /// The segment's owners at that time.
    owners: SmallVec<NodeId, 4>,
    requests: u32,
}

impl DroppedSegment {
    /// Returns whether a change that was in force when the keys were dropped is pending again.
    fn is_undone(&self, placement: &Placement) -> bool {
        placement.pending.iter().any(|change| self.in_force.binary_search(change).is_ok())
    }
}

/// Deletes a key that this node does not own, and records where it can get the key back.
pub(super) fn drop_key(cx: &mut Context, placement: &Placement, key: KeyId) {
    cx.disk.retain_versions(cx.shared, key, Siblings::new());
    let segment = cx.shared.keys.segment(key);
    if cx.disk.dropped_segments.get(&segment).is_none_or(|dropped| dropped.in_force != placement.in_force) {
        let owners = placement.ring.replicas_of(segment, placement.ring.replicas()).into();
        let dropped = DroppedSegment { in_force: placement.in_force.clone(), owners, requests: 0 };
        cx.disk.dropped_segments.insert(segment, dropped);
    }
}

/// Returns whether this node has dropped keys of `segment` because of a change that is pending again.
pub(super) fn lacks_keys(cx: &Context, placement: &Placement, segment: SegmentId) -> bool {
    cx.disk.dropped_segments.get(&segment).is_some_and(|dropped| dropped.is_undone(placement))
}

/// Requests the dropped keys of each segment that this node owns again.
pub(super) fn request_keys(cx: &mut Context) {
    if cx.disk.dropped_segments.is_empty() {
        return;
    }
    let placement = cx.placement();
    let mut requests = Vec::new();
    cx.disk.dropped_segments.retain(|&segment, dropped| {
        if placement.ring.holds(cx.id, segment) && dropped.is_undone(&placement) {
            dropped.requests += 1;
            requests.extend(dropped.owners.iter().map(|&owner| (owner, segment)));
        }
        dropped.requests < MAX_REQUESTS
    });
    for (owner, segment) in requests {
        let keys = cx.shared.keys.keys_of(segment).to_vec();
        send(cx, owner, TransferMessage::Leftover(LeftoverMessage::Want { segment, round: ROUND, keys }));
    }
}
