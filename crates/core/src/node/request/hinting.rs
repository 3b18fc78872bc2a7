//! Hints that the coordinator stores itself, as in Cassandra. A replica that a put skips, or that reports a failure,
//! gets its hint immediately. A silent replica gets its hint at the put's timeout, even if the put has succeeded.

use crate::node::handoff::HintSource;
use smallvec::SmallVec;

use crate::kernel::ids::NodeId;
use crate::kernel::mutant::{self, Mutant};
use crate::node::Context;
use crate::node::request::tally::{Request, RequestState};
use crate::node::request::{Requests, unreachable_with_unique_ids};
use crate::protocol::coverage::CoveragePoint;
use crate::protocol::operation::RequestId;
use crate::ring::Placement;
use crate::store::Added;

/// Stores a hint of the put for each of `replicas` other than this node, and counts the hints that were kept.
fn store_hints(cx: &mut Context, request: &mut Request, replicas: &[NodeId]) {
    let (RequestState::Put { version }, Some(level_state)) = (&request.state, &mut request.level_state) else {
        return unreachable_with_unique_ids("a coordinator keeps hints only for an extended put");
    };
    for &replica in replicas {
        if replica != cx.id && cx.store_hint(replica, request.header.key, version, HintSource::Write) != Added::Dropped
        {
            level_state.quotas.hints += 1;
        }
    }
}

/// Returns the open request if this coordinator stores hints. A coordinator inside a client has no disk for them.
fn request_if_hinting<'a>(requests: &'a mut Requests, cx: &Context, id: RequestId) -> Option<&'a mut Request> {
    let keeps_hints = cx.shared.config.coordinators_hint() && !cx.is_client_coordinator();
    keeps_hints.then(|| requests.open.get_mut(id).expect("the request is open"))
}

/// Stores hints for the owners and the suspected pending replicas that a put is not sent to.
pub(super) fn store_hints_for_skipped(requests: &mut Requests, cx: &mut Context, id: RequestId, placement: &Placement) {
    let Some(request) = request_if_hinting(requests, cx, id) else { return };
    let segment = cx.shared.keys.segment(request.header.key);
    let n = cx.shared.config.profiles[usize::from(request.header.profile.0)].n;
    let pending = cx.pending_replicas(placement, segment).into_iter().filter(|&node| !cx.trusts(node));
    let replicas = placement.ring.replicas_of(segment, n.into()).iter().copied().chain(pending);
    let skipped: SmallVec<NodeId, 4> = replicas.filter(|&node| !request.has_tried(node)).collect();
    store_hints(cx, request, &skipped);
}

/// Stores a hint for a replica that has failed to store a put.
pub(super) fn store_hint_for_failed(requests: &mut Requests, cx: &mut Context, id: RequestId, replica: NodeId) {
    if let Some(request) = request_if_hinting(requests, cx, id) {
        cx.out.reach(CoveragePoint::HintAfterRequest);
        store_hints(cx, request, &[replica]);
    }
}

/// Stores hints for the targets that have not answered by the end of a put.
pub(super) fn store_hints_for_unresponsive(requests: &mut Requests, cx: &mut Context, id: RequestId) {
    let Some(request) = request_if_hinting(requests, cx, id) else { return };
    let silent = request.targets.iter().filter(|target| target.reply_state.is_outstanding());
    let silent: SmallVec<NodeId, 4> = silent.map(|target| target.node).collect();
    let skips_hints = mutant::is(Mutant::NO_HINT_AFTER_REPLY) && request.replied;
    if !silent.is_empty() && !skips_hints {
        cx.out.reach(CoveragePoint::HintAfterRequest);
        store_hints(cx, request, &silent);
    }
}
