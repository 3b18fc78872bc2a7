//! Instrumentation of gets and puts: node events, coverage points, and seeded bugs that test the checker. Nothing here
//! belongs to the protocol, and without a seeded bug nothing here changes a request.

use crate::kernel::ids::{KeyId, NodeId};
use crate::kernel::mutant::{self, Mutant};
use crate::node::Context;
use crate::node::message::{Message, Put};
use crate::node::outputs::RequestHeader;
use crate::node::request::Requests;
use crate::node::request::tally::{ReplyState, Request, RequestState, Target};
use crate::protocol::coverage::CoveragePoint;
use crate::protocol::node_event::{NodeEvent, TraceDetail};
use crate::protocol::operation::{Outcome, RequestId};
use crate::version::{self, Scheme, Siblings, Version};

/// Reports the coverage points of a new version: its timestamp is older than one that it should supersede, or the
/// coordinator has issued counters that its stored versions do not show.
#[inline(always)]
pub(super) fn version_created(cx: &mut Context, key: KeyId, local: &Siblings, put: &Put, new_version: &Version) {
    match cx.disk.scheme {
        _ if !cx.out.interest.marks => {}
        Scheme::LastWriteWins if new_version.stamp() < version::max_timestamp(local, &put.context) => {
            cx.out.reach(CoveragePoint::StampBehind);
        }
        Scheme::LastWriteWins => {}
        Scheme::VectorClock { .. } | Scheme::Dotted => {
            let max_stored = version::max_counter(local, cx.disk.actor);
            if cx.disk.issued_counters.get(&key).is_some_and(|&issued| issued > max_stored) {
                cx.out.reach(CoveragePoint::DotBeyondStored);
            }
        }
    }
}

/// Reports to observers that this node has created `version` for a put.
#[inline(always)]
pub(super) fn put_coordinated(cx: &mut Context, header: RequestHeader, put: &Put, version: &Version) {
    let RequestHeader { op, key, .. } = header;
    let node_event = || NodeEvent::Coordinated { op, key, version: version.clone(), context: put.context.clone() };
    if op.is_scripted() {
        // Scripts need to know the coordinator, even if no observer has subscribed.
        cx.out.notify(node_event());
    } else {
        cx.out.record_change(node_event);
    }
}

/// Injects a seeded bug that acknowledges a put when its copies are sent, before they are stored.
#[inline(always)]
pub(super) fn writes_sent(
    requests: &mut Requests,
    cx: &mut Context,
    id: RequestId,
    header: RequestHeader,
    version: &Version,
) {
    if mutant::is(Mutant::ACKS_WHEN_SENT)
        && let Some(request) = requests.open.get_mut(id)
        && !std::mem::replace(&mut request.replied, true)
    {
        cx.out.reply_to_client(header, Message::PutReply { outcome: Outcome::Ok, version: Some(version.clone()) });
    }
}

/// Injects a seeded bug that counts the coordinator's own copy twice towards W.
#[inline(always)]
pub(super) fn write_counted(cx: &Context, request: &mut Request, from: NodeId, stored: bool) {
    if mutant::is(Mutant::OWN_COPY_COUNTS_TWICE) && stored && from == cx.id {
        request.counted += 1;
    }
}

/// Reports the coverage point of a put whose quorum includes a stand-in.
#[inline(always)]
pub(super) fn put_has_quorum(cx: &mut Context, request: &Request) {
    let has_answered = |target: &Target| target.reply_state == ReplyState::Answered;
    if cx.out.interest.marks
        && request
            .targets
            .iter()
            .any(|target| target.owner.is_some() && target.counts_toward_quorum && has_answered(target))
    {
        cx.out.reach(CoveragePoint::AckedWithStandIn);
    }
}

/// Reports the coverage point of a put that timed out although some replica has stored it.
#[inline(always)]
pub(super) fn put_timed_out(cx: &mut Context, request: &Request) {
    if request.targets.iter().any(|target| target.reply_state == ReplyState::Answered) {
        cx.out.reach(CoveragePoint::TimedOutThoughStored);
    }
}

/// Reports the coverage point of a stand-in that answers a read with data. A seeded bug counts stand-ins twice.
#[inline(always)]
pub(super) fn read_counted(cx: &mut Context, target: &Target, siblings: Option<&Siblings>, counted: &mut u8) {
    if mutant::is(Mutant::STAND_IN_ANSWERS_FOR_OWNER) && target.owner.is_some() {
        *counted += 1;
    }
    if target.owner.is_some() && siblings.is_some_and(|versions| !versions.is_empty()) {
        cx.out.reach(CoveragePoint::ReadByStandIn);
    }
}

/// Records that the target at `index` is being contacted.
#[inline(always)]
pub(super) fn target_contacted(cx: &mut Context, request: &mut Request, index: usize) {
    if let Some(owner) = request.targets[index].owner {
        stand_in_asked(cx, request, request.targets[index].node, owner);
    }
}

#[cold]
fn stand_in_asked(cx: &mut Context, request: &mut Request, stand_in: NodeId, owner: NodeId) {
    if !request.is_sloppy {
        request.is_sloppy = true;
        cx.stats.sloppy_requests += 1;
    }
    let RequestHeader { op, key, .. } = request.header;
    let is_write = matches!(request.state, RequestState::Put { .. });
    cx.out.record_trace_detail(TraceDetail::StandInAsked { op, key, stand_in, owner, is_write });
}

/// Prevents double counting of a put's peer timeout: the forwarding node has already waited for another coordinator.
#[cold]
pub(super) fn forward_retried(requests: &mut Requests, id: RequestId) {
    requests.open.get_mut(id).expect("the caller has just opened it").is_wait_counted = true;
}

/// Counts a request whose client has waited for a peer timeout.
pub(super) fn waited_for_peer(cx: &mut Context, is_read: bool) {
    if is_read {
        cx.stats.reads_past_peer_timeout += 1;
    } else {
        cx.stats.writes_past_peer_timeout += 1;
    }
}
