//! The requests that a node coordinates (Dynamo §4.5, §4.6).
//!
//! The paper's protocol is in these files, in the order in which to read them:
//!
//! | file | content |
//! |---|---|
//! | `quorum` | sloppy quorum: the first N healthy nodes of the preference list |
//! | `put`, `get` | one operation, from the client's request to the reply |
//! | `tally`, `read` | counting answers up to R or W, and deciding the next step of a get |
//! | `versions` | the new version of a put |
//! | `forward` | forwarding a put to a node that may coordinate it |
//! | `repair` | read repair |
//!
//! A request that follows only the paper is *plain*. An *extended* request uses features of later stores:
//!
//! | file | content |
//! |---|---|
//! | `put::extended`, `get::extended` | the steps of an extended request |
//! | `plan`, `quotas` | the targets and quotas of consistency levels |
//! | `spares` | replicas that a get asks only after a failure or in a speculative retry |
//! | `order`, `snitch`, `selector` | the order in which a get prefers replicas |
//! | `hedge`, `round_trips`, `tail_latency` | the delay of speculative retries |
//! | `relay`, `hinting` | Cassandra's relayed writes, and its hints at the coordinator |
//! | `reaping`, `vnodes` | Riak's removal of tombstones, and its several replicas on one node |
//!
//! Both kinds use `admission` for limits and deadlines, `redirect` when a replica has given up its range, `slots` for
//! ids, and `instrumentation` for events and coverage.
//!
//! This file contains the logic shared by gets and puts: timeouts, calling stand-ins (fallback nodes), and access to
//! the coordinator's own storage.

pub(super) mod admission;
mod forward;
mod get;
pub(crate) mod hedge;
mod hinting;
mod instrumentation;
mod order;
mod plan;
mod put;
mod quorum;
mod quotas;
mod read;
mod reaping;
mod redirect;
mod relay;
mod repair;
mod round_trips;
mod selector;
pub(crate) mod slots;
mod snitch;
pub(super) mod spares;
pub(crate) mod tail_latency;
mod tally;
mod versions;
mod vnodes;

pub(super) use forward::IncomingPut;
use hedge::HedgeDelay;
use quorum::Access;
pub(super) use relay::on_relay;
use round_trips::RoundTrips;
use selector::Selector;
pub use slots::INCARNATIONS_MAX;
use slots::Slots;
use smallvec::SmallVec;
use snitch::LatencyScores;
use tally::{ReplyState, Request, RequestState, Target};

use crate::kernel::ids::{Endpoint, NodeId, OpId};
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::time::{SimTime, Span};
use crate::node::Context;
use crate::node::members::heartbeat;
use crate::node::message::Message;
use crate::node::outputs::{BackgroundTimer, RequestHeader, Timer};
use crate::node::storage::queue::{Job, JobWork};
use crate::node::storage::workers::JobResult;
use crate::protocol::config::{Counting, Quorum, QuorumSettings, QuorumSettingsId};
use crate::protocol::coverage::CoveragePoint;
use crate::protocol::operation::RequestId;
use crate::ring::Placement;

/// The gets and puts that this node is coordinating. They are kept in memory, so a crash loses them.
#[derive(Debug)]
pub(crate) struct Requests {
    pub open: Slots<Request>,
    /// The measured latency of each replica, if reads order replicas by latency.
    scores: Option<Box<LatencyScores>>,
    /// The replica selection policy and its state, if a policy orders the replicas of reads.
    selector: Option<Box<Selector>>,
    /// The histogram of read latencies, if the delay of speculative retries is a percentile.
    hedge_delay: Option<Box<HedgeDelay>>,
    /// The gets that have not yet given `hedge_delay` a sample, if its samples are round trips to replicas.
    round_trips: Option<Box<RoundTrips>>,
}

/// Looks up the quorum settings (N, R, W, timeouts) that an operation uses.
fn profile(cx: &Context, id: QuorumSettingsId) -> QuorumSettings {
    cx.shared.config.profiles[usize::from(id.0)]
}

/// Looks up an operation's quorum settings, and caps N at the number of owners that the ring provides. A ring has fewer
/// than N owners when a region has fewer nodes than it should hold replicas.
#[inline(always)]
fn profile_on(cx: &Context, placement: &Placement, id: QuorumSettingsId) -> QuorumSettings {
    let profile = profile(cx, id);
    QuorumSettings { n: u32::from(profile.n).min(placement.ring.max_replicas()) as u8, ..profile }
}

/// Returns the overall timeout of `request`. Gets and puts have separate timeouts.
fn timeout_of(cx: &Context, request: &Request) -> Option<Span> {
    let profile = profile(cx, request.header.profile);
    if matches!(request.state, RequestState::Get(_)) || mutant::is(Mutant::WRITE_HAS_READ_TIMEOUT) {
        profile.timeout
    } else {
        profile.put_timeout
    }
}

/// Collects from the configuration the rules by which [`quorum::plan`] chooses the targets of a request.
#[inline(always)]
fn target_rules<'a>(
    cx: &Context,
    list: &'a [NodeId],
    profile: QuorumSettings,
    access: Access,
) -> quorum::TargetRules<'a> {
    let config = &cx.shared.config;
    let quorum = if mutant::is(Mutant::STRICT_QUORUM_COUNTS_STAND_INS) { Quorum::Sloppy } else { profile.quorum };
    // A write may leave hints on stand-ins even under a strict quorum, provided their acknowledgements do not count.
    let keeps_hints = access == Access::Write
        && config.stand_in_acks == Counting::Ignore
        && config.hints.is_some()
        && !config.coordinators_hint();
    quorum::TargetRules {
        preference_list: list,
        n: usize::from(profile.n),
        required: usize::from(if access == Access::Read { profile.r } else { profile.w }),
        quorum,
        stand_ins: (quorum == Quorum::Sloppy || keeps_hints).then_some(config.stand_in_acks),
        own_ack: config.own_ack,
        me: cx.id,
        perfect_detector: cx.shared.certain,
        unavailable: config.coordination.unavailable,
    }
}

/// Builds the read or write message that the coordinator sends to `target`.
#[inline(always)]
fn replica_message(id: RequestId, request: &Request, target: &Target, durable: bool) -> Message {
    let key = request.header.key;
    let owner = target.owner;
    let vnode = target.vnode;
    let deadline = request.propagated_deadline;
    match &request.state {
        RequestState::Put { version } => {
            Message::Write { request: id, vnode, key, owner, durable, version: version.clone(), deadline }
        }
        RequestState::Get(_) | RequestState::Forward { .. } => {
            Message::Read { request: id, vnode, key, as_owner: owner.is_none(), part: target.part, deadline }
        }
    }
}

/// Sets the timer of a new request to the peer timeout or the overall timeout, whichever is shorter. One timer is
/// enough, because the peer timeout sets the overall timeout when it fires.
#[inline(always)]
fn set_first_timer(cx: &mut Context, id: RequestId, timeout: Option<Span>) {
    match (cx.shared.config.coordination.peer_timeout, timeout) {
        (Some(peer), None) => cx.out.set_timer(peer, Timer::Peer(id)),
        (Some(peer), Some(timeout)) if peer < timeout => cx.out.set_timer(peer, Timer::Peer(id)),
        (_, Some(timeout)) => cx.out.set_timer(timeout, Timer::Deadline(id)),
        (None, None) => {}
    }
}

/// Sets a peer timeout for targets that were added after the request began, if the peer timeout is shorter than the
/// request's overall timeout.
fn set_later_timer(cx: &mut Context, id: RequestId, request: &Request) {
    if let Some(peer) = cx.shared.config.coordination.peer_timeout
        && timeout_of(cx, request).is_none_or(|timeout| peer < timeout)
    {
        cx.out.set_timer(peer, Timer::Peer(id));
    }
}

/// Panics because a response has violated `invariant`, unless the seeded bug that reuses request ids is active. That
/// bug routes responses to the wrong requests, and its runs must continue so that the checker can catch it.
#[cold]
#[track_caller]
fn unreachable_with_unique_ids(invariant: &str) {
    assert!(mutant::is(Mutant::REUSES_REQUEST_IDS), "{invariant}");
}

impl Requests {
    /// Creates an empty set of requests for one incarnation of the node's process.
    pub(crate) fn new(incarnation: u32) -> Requests {
        Requests { open: Slots::new(incarnation), scores: None, selector: None, hedge_delay: None, round_trips: None }
    }

    /// Returns the open requests that have not replied to their client.
    fn unanswered(&self) -> impl Iterator<Item = &Request> {
        self.open.values().filter(|request| !request.replied)
    }

    pub(super) fn has_unanswered_since(&self, time: SimTime) -> bool {
        self.unanswered().any(|request| request.started_at <= time)
    }

    pub(super) fn unanswered_headers(&self) -> impl Iterator<Item = RequestHeader> {
        self.unanswered().map(|request| request.header)
    }

    /// Returns the header of an open request, and the first node whose response it still awaits.
    pub(super) fn header_and_silent_peer(&mut self, id: RequestId) -> Option<(RequestHeader, Option<NodeId>)> {
        let request = self.open.get_mut(id)?;
        let silent_peer = match &request.state {
            RequestState::Forward { tried, .. } => tried.last().copied(),
            RequestState::Get(_) | RequestState::Put { .. } => request
                .targets
                .iter()
                .find(|target| target.reply_state == ReplyState::Waiting)
                .map(|target| target.node),
        };
        Some((request.header, silent_peer))
    }

    /// Sends `message` to a replica: over the network, or directly to local storage if the replica is this node. Local
    /// storage may answer immediately, so the request may have ended when this call returns.
    #[inline(always)]
    fn send(&mut self, cx: &mut Context, to: NodeId, (op, attempt): (OpId, u16), message: Message) {
        if to != cx.id {
            cx.out.send(Endpoint::node(to), op, attempt, message);
        } else {
            self.ask_own_storage(cx, (op, attempt), message);
        }
    }

    /// Submits a read, write or repair to the coordinator's own storage, and handles the answer if it is immediate.
    fn ask_own_storage(&mut self, cx: &mut Context, (op, attempt): (OpId, u16), message: Message) {
        if cx.shared.config.cpu != Span::ZERO {
            cx.hardware.charge_cpu(&cx.shared.config, (cx.now, cx.id), cx.stats);
        }
        if let Some(JobResult::Response(response)) =
            cx.submit(Job { from: cx.id, op, attempt, work: JobWork::Request(message) })
        {
            self.on_local_response(cx, response);
        }
    }

    /// Handles the answer of the coordinator's own storage like the answer of any other replica.
    pub(crate) fn on_local_response(&mut self, cx: &mut Context, response: Message) {
        if !cx.shared.has_plain_writes
            && let Message::WriteAck { request, .. } | Message::NotOwner { request, .. } = response
        {
            if matches!(response, Message::WriteAck { stored: false, .. }) {
                self.fail_put_without_own_copy(cx, request);
            }
            self.send_deferred_writes(cx, request);
        }
        match response {
            Message::ReadReply { request, vnode, siblings, part, queue_length, service } => {
                self.on_read_response(cx, (cx.id, vnode), (request, part), siblings, (queue_length, service))
            }
            Message::WriteAck { request, vnode, stored } => self.on_write_ack(cx, (cx.id, vnode), request, stored),
            Message::NotOwner { request, vnode, view, .. } => self.on_not_owner(cx, (cx.id, vnode), request, &view),
            Message::RepairAck { request, version } => self.on_repair_ack(cx, cx.id, request, &version),
            other => unreachable!("{other:?} is not a response"),
        }
    }

    /// Handles a refused connection: `from` has crashed, so the message `refused` fails without waiting for a timeout.
    pub(crate) fn on_refused(&mut self, cx: &mut Context, from: NodeId, refused: Message) {
        match refused {
            Message::Read { request, vnode, part, .. } => {
                self.on_read_response(cx, (from, vnode), (request, part), None, (0, Span::ZERO))
            }
            Message::Write { request, vnode, .. } => self.on_write_ack(cx, (from, vnode), request, false),
            Message::Relay(relay) => self.on_relay_refused(cx, from, &relay),
            Message::Put { forwarded, .. } if self.open.contains(forwarded) => self.retry_forward(cx, forwarded),
            _ => {}
        }
    }

    pub(crate) fn discount_wait(&mut self, id: RequestId, is_client_waiting: impl Fn(OpId, u16) -> bool) {
        if let Some(request) = self.open.get_mut(id) {
            request.is_wait_counted |= !is_client_waiting(request.header.op, request.header.attempt);
        }
    }

    pub(crate) fn on_timer(&mut self, cx: &mut Context, timer: Timer) {
        let id = timer.request();
        // The end of a request does not cancel a deadline that is a background timer.
        let Some(request) = self.open.get_mut(id) else { return };
        match (timer, &request.state) {
            (Timer::Peer(_), RequestState::Forward { .. }) => self.on_forward_timeout(cx, id),
            (Timer::Peer(_), RequestState::Get(_) | RequestState::Put { .. }) => self.on_peer_timeout(cx, id),
            (Timer::Deadline(_), RequestState::Get(_)) => self.on_get_timeout(cx, id),
            (Timer::Deadline(_), RequestState::Put { .. }) => self.on_put_timeout(cx, id),
            (Timer::Late(_), RequestState::Get(_)) => self.finish_get(cx, id),
            (Timer::Late(_), RequestState::Forward { .. }) => self.end_poll(cx, id, None),
            (Timer::Deadline(_), RequestState::Forward { .. }) => self.retry_forward(cx, id),
            (Timer::Late(_), RequestState::Put { .. }) => unreachable!("no such timer is set"),
        }
    }

    /// Handles the peer timeout of a get or a put. Silent targets are reported to the failure detector, and the next
    /// nodes of the preference list are asked in their place, with a new peer timeout. The first peer timeout of a
    /// request also sets the timer of its overall timeout.
    fn on_peer_timeout(&mut self, cx: &mut Context, id: RequestId) {
        let request = self.open.get_mut(id).expect("a request with a live timer is open");
        let peer_timeout = cx.shared.config.coordination.peer_timeout.expect("a peer timeout is configured");
        for peer in request.mark_timed_out(SimTime(cx.now.0 - peer_timeout.0)) {
            heartbeat::on_peer_timeout(cx, peer);
        }
        if request.replied && matches!(request.state, RequestState::Get(_)) {
            let until = request.replied_at + repair::late_response_timeout(cx);
            if until > cx.now {
                cx.out.set_background_timer(until.since(cx.now), BackgroundTimer::Late(id));
            } else {
                self.finish_get(cx, id);
            }
            return;
        }
        let is_first_wait = !std::mem::replace(&mut request.is_wait_counted, true) && !request.replied;
        let is_read = matches!(request.state, RequestState::Get(_));
        self.send_deferred_writes(cx, id);
        let has_asked_others = self.call_stand_ins(cx, id, ReplyState::TimedOut);
        if is_first_wait && has_asked_others {
            instrumentation::waited_for_peer(cx, is_read);
        }
        // The coordinator may have asked its own storage, whose immediate answer can end the request.
        let Some(request) = self.open.get_mut(id) else { return };
        let waited = cx.now.since(request.started_at);
        if has_asked_others {
            cx.out.set_timer(peer_timeout, Timer::Peer(id));
        }
        if let Some(timeout) = timeout_of(cx, request)
            && !std::mem::replace(&mut request.has_deadline, true)
        {
            let remaining = if mutant::is(Mutant::TIMEOUT_STARTS_LATE) {
                timeout
            } else {
                Span(timeout.0.saturating_sub(waited.0))
            };
            if waited == peer_timeout {
                cx.out.set_timer(remaining, Timer::Deadline(id));
            } else {
                // After a process pause the remaining time is arbitrary. Request timers have one queue for each
                // duration, so an arbitrary duration needs a background timer.
                cx.out.set_background_timer(remaining, BackgroundTimer::Deadline(id));
            }
        }
        self.close(cx, id);
    }

    /// Asks a stand-in for each target that is in the given reply state and has no stand-in yet, while the preference
    /// list has nodes left (Dynamo §4.6). Returns whether any node was asked.
    fn call_stand_ins(&mut self, cx: &mut Context, id: RequestId, reply_state: ReplyState) -> bool {
        let placement = cx.placement();
        let request = self.open.get_mut(id).expect("the request is open");
        if !cx.shared.reads_as_dynamo && matches!(request.state, RequestState::Get(_)) {
            return spares::fail_over_to_spares(self, cx, id, reply_state);
        }
        let RequestHeader { op, attempt, key, .. } = request.header;
        let access = if matches!(request.state, RequestState::Get(_)) { Access::Read } else { Access::Write };
        let list = placement.ring.list(cx.shared.keys.segment(key));
        let rules = target_rules(cx, list, profile_on(cx, &placement, request.header.profile), access);
        let mut added: SmallVec<(NodeId, Message), 4> = SmallVec::new();
        for owner in request.owners_needing_stand_in(reply_state) {
            // After a ring change, an earlier iteration may have asked this owner as a stand-in.
            let is_tried = request.has_tried(owner);
            // If the ring has changed since the request began, the next node of the list may have been asked already.
            let may_ask = |node| cx.trusts(node) && !request.has_tried(node);
            if let Some((target, next)) =
                quorum::next_stand_in_for(rules, request.next_stand_in, owner, is_tried, may_ask)
            {
                cx.out.reach(if target.owner.is_some() {
                    CoveragePoint::StandInCalled
                } else {
                    CoveragePoint::SuspectTriedAfterAll
                });
                request.next_stand_in = next;
                let target = request.add_target(target);
                instrumentation::target_contacted(cx, request, request.targets.len() - 1);
                request.late_targets.push((target.replica(), cx.now));
                added.push((target.node, replica_message(id, request, &target, false)));
            }
        }
        let asked_any = !added.is_empty();
        // After a timeout the caller sets the next timer.
        if asked_any && reply_state != ReplyState::TimedOut {
            set_later_timer(cx, id, request);
        }
        cx.stats.asked_after_timeout += if reply_state == ReplyState::TimedOut { added.len() as u64 } else { 0 };
        for (node, message) in added {
            self.send(cx, node, (op, attempt), message);
        }
        asked_any
    }

    /// Ends the request if the client has its reply and no target is awaited. A get then repairs stale replicas.
    #[inline(always)]
    fn close(&mut self, cx: &mut Context, id: RequestId) {
        match self.open.get_mut(id) {
            Some(request) if !request.is_finished() => {}
            Some(Request { state: RequestState::Get(_), .. }) => self.finish_get(cx, id),
            Some(Request { level_state: Some(_), .. }) => self.finish_put(cx, id),
            _ => self.open.discard(id),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::ids::SessionId;
    use crate::node::outputs::Output;
    use crate::node::testing::{TestCluster, config};
    use crate::protocol::operation::Outcome;
    use crate::version::Siblings;

    #[test]
    fn get_contacts_n_replicas_and_replies_after_r_responses() {
        let mut world = TestCluster::new(config(3), 4, 4);
        let key = world.add_keys(1)[0];
        let owners = world.owners(0, key);
        let me = (0..4).find(|node| !owners.contains(&NodeId(*node))).expect("there are four nodes");
        let (client, op) = (Endpoint::client(SessionId(0)), OpId::of_session(SessionId(0), 0));
        let header = RequestHeader { client, op, attempt: 0, key, profile: QuorumSettingsId(0) };
        let mut requests = Requests::new(0);
        let sent = world.outputs(me, |cx| requests.on_get(cx, header, SimTime::ZERO));
        let reads = sent.iter().map(|output| match output {
            Output::Send { to, message: Message::Read { request, .. }, .. } => (to.as_node().unwrap(), *request),
            other => panic!("expected a replica read, got {other:?}"),
        });
        let (asked, ids): (Vec<NodeId>, Vec<RequestId>) = reads.unzip();
        assert_eq!(asked, owners);
        let mut respond =
            |from: NodeId| world.outputs(me, |cx| requests.on_read_reply(cx, (from, 0), ids[0], Some(Siblings::new())));
        assert!(respond(owners[2]).is_empty() && respond(owners[2]).is_empty(), "a duplicate counts once");
        let reply = respond(owners[0]);
        let [Output::Send { to, message: Message::GetReply { outcome: Outcome::Ok, fastest, .. }, .. }] = &reply[..]
        else {
            panic!("one good reply, not {reply:?}")
        };
        assert_eq!((*to, *fastest), (client, owners[2]));
    }
}
