//! Extra copies of a put for pending replicas: the nodes that are receiving the key's range in a membership change
//! (Dynamo §4.9). These copies do not count towards W. Pending replicas that do count are targets; see `plan`.

use smallvec::SmallVec;

use crate::kernel::ids::{NodeId, SegmentId};
use crate::node::Context;
use crate::node::message::Message;
use crate::node::outputs::RequestHeader;
use crate::node::request::Requests;
use crate::protocol::config::PendingReplicaPolicy;
use crate::protocol::coverage::CoveragePoint;
use crate::protocol::operation::RequestId;
use crate::ring::Placement;
use crate::version::Version;

/// The pending replicas that get an extra copy. `None` in the usual case that the key's range is not moving.
type Recipients = Option<SmallVec<NodeId, 2>>;

impl Requests {
    /// Returns the pending replicas that get a copy of the put, although the coordinator does not wait for their
    /// answers. Call this before sending to the targets, because the coordinator's own answer may end the request.
    #[inline(always)]
    pub(super) fn uncounted_pending_replicas(
        &mut self,
        cx: &Context,
        id: RequestId,
        placement: &Placement,
        segment: SegmentId,
    ) -> Recipients {
        placement.gaining.get(&segment).and_then(|_| self.non_target_pending_replicas(cx, id, placement, segment))
    }

    /// Sends the new version to the pending replicas that `uncounted_pending_replicas` has chosen.
    #[inline(always)]
    pub(super) fn send_to_pending(
        &mut self,
        cx: &mut Context,
        id: RequestId,
        header: RequestHeader,
        version: &Version,
        pending: Recipients,
    ) {
        let Some(pending) = pending else { return };
        let RequestHeader { op, attempt, key, .. } = header;
        // These copies are neither awaited nor hinted, so a late copy is still useful.
        let deadline = Message::NO_DEADLINE;
        for node in pending {
            cx.out.reach(CoveragePoint::WriteToFutureOwner);
            let copy = Message::Write {
                request: id,
                vnode: 0,
                key,
                owner: None,
                durable: false,
                version: version.clone(),
                deadline,
            };
            self.send(cx, node, (op, attempt), copy);
        }
    }

    #[cold]
    fn non_target_pending_replicas(
        &mut self,
        cx: &Context,
        id: RequestId,
        placement: &Placement,
        segment: SegmentId,
    ) -> Recipients {
        if cx.shared.config.pending != PendingReplicaPolicy::Ignore {
            return None;
        }
        let request = self.open.get_mut(id).expect("the request was just opened");
        Some(cx.pending_replicas(placement, segment).into_iter().filter(|&node| !request.has_tried(node)).collect())
    }
}
