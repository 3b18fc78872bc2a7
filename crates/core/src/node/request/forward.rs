//! Choosing the coordinator of a put (Dynamo §4.5, §5). A node that is not among the first N of the key's preference
//! list forwards the put to a node that is.

use std::rc::Rc;

use smallvec::SmallVec;

use crate::kernel::ids::{Endpoint, KeyId, NodeId, SegmentId};
use crate::kernel::rng::{Purpose, tag};
use crate::kernel::time::{SimTime, Span};
use crate::node::Context;
use crate::node::members::heartbeat;
use crate::node::message::{Message, Put};
use crate::node::outputs::{BackgroundTimer, RequestHeader, Timer};
use crate::node::request::admission::put_time_budget;
use crate::node::request::tally::{BusyNodes, Request, RequestState};
use crate::node::request::{Requests, profile, profile_on, unreachable_with_unique_ids, vnodes};
use crate::protocol::config::{Coordination, Quorum, QuorumSettings, QuorumSettingsId, Unavailable, WriteCoordinator};
use crate::protocol::coverage::CoveragePoint;
use crate::protocol::operation::{Outcome, RequestId};
use crate::ring::{Placement, Ring};

/// A put that has arrived at this node, from a client or from a forwarding node.
#[derive(Debug)]
pub(in crate::node) struct IncomingPut {
    pub header: RequestHeader,
    /// The id of the request at the forwarding node, or [`RequestId::NONE`] if the put came straight from the client.
    pub forwarder_request: RequestId,
    /// When the put reached this node. Repeated forwarding keeps this time, so that all tries share one timeout.
    pub arrived_at: SimTime,
    /// Whether the put was sent to another node before, which may be coordinating it already.
    pub maybe_duplicate: bool,
    pub put: Rc<Put>,
}

/// Builds the reply to a rejected put. If an earlier try may still succeed on another node (`maybe_duplicate`), the
/// outcome is unknown, so the client gets a timeout instead of a definite failure.
fn failure_reply(outcome: Outcome, maybe_duplicate: bool) -> Message {
    Message::PutReply { outcome: if maybe_duplicate { Outcome::Timeout } else { outcome }, version: None }
}

/// Rejects a put with `outcome`. The answer goes to the sender: the client, or the node that forwarded the put.
pub(super) fn refuse(cx: &mut Context, from: Endpoint, arrival: &IncomingPut, outcome: Outcome) {
    let RequestHeader { op, attempt, .. } = arrival.header;
    match from.as_node() {
        None => cx.out.reply_to_client(arrival.header, failure_reply(outcome, arrival.maybe_duplicate)),
        Some(_) => {
            let request = arrival.forwarder_request;
            let refused = Some(outcome);
            cx.out.send(from, op, attempt, Message::ForwardAck { request, refused });
        }
    }
}

/// Returns the nodes that may coordinate a put: the first N healthy nodes of the preference list. A strict quorum has
/// no stand-ins, so it allows only the healthy nodes among the first N.
fn eligible_coordinators(
    list: &[NodeId],
    profile: QuorumSettings,
    is_healthy: impl Fn(NodeId) -> bool,
) -> impl Iterator<Item = NodeId> {
    let n = usize::from(profile.n);
    let list = match profile.quorum {
        Quorum::Strict => &list[..n.min(list.len())],
        Quorum::Sloppy => list,
    };
    list.iter().copied().filter(move |&node| is_healthy(node)).take(n)
}

/// Returns the distinct nodes that may coordinate a put on a ring like Riak's, where one node may hold several of the N
/// replicas.
#[inline(never)]
fn eligible_vnode_coordinators(
    ring: &Ring,
    segment: SegmentId,
    profile: QuorumSettings,
    is_healthy: &dyn Fn(NodeId) -> bool,
) -> SmallVec<NodeId, 8> {
    let mut eligible = SmallVec::new();
    for node in
        eligible_coordinators(&vnodes::preference_list(ring, segment, profile.n, is_healthy), profile, is_healthy)
    {
        if !eligible.contains(&node) {
            eligible.push(node);
        }
    }
    eligible
}

/// Whether this node may coordinate a write of the key.
fn may_coordinate(cx: &Context, placement: &Placement, key: KeyId, id: QuorumSettingsId) -> bool {
    if cx.is_client_coordinator() {
        return true;
    }
    let ring = &placement.ring;
    let segment = cx.shared.keys.segment(key);
    let list = if ring.has_vnodes() {
        &eligible_vnode_coordinators(ring, segment, profile(cx, id), &|node| cx.trusts(node))[..]
    } else {
        ring.list(segment)
    };
    let mut eligible = eligible_coordinators(list, profile_on(cx, placement, id), |node| cx.trusts(node));
    match cx.shared.config.coordination.write_coordinator {
        WriteCoordinator::Contacted => true,
        WriteCoordinator::First => eligible.next() == Some(cx.id),
        WriteCoordinator::AnyOfList | WriteCoordinator::Polled | WriteCoordinator::FastestReader => {
            eligible.any(|node| node == cx.id)
        }
    }
}

/// Whether this node looks for another coordinator because its own queue is long, as in Riak's `select_coordinator`.
#[inline(always)]
fn is_too_busy(cx: &mut Context, placement: &Placement, header: RequestHeader) -> bool {
    cx.shared.config.coordination.write_coordinator == WriteCoordinator::Polled
        && cx.busy_queue_length(header.key).is_some()
        && candidates(cx, placement, header, &[]).iter().any(|&node| node != cx.id)
}

/// Returns the nodes that a put can be forwarded to, excluding the nodes in `tried`. Suspects are candidates only if no
/// healthy node is left.
#[inline(never)]
fn candidates(cx: &Context, placement: &Placement, header: RequestHeader, tried: &[NodeId]) -> SmallVec<NodeId, 8> {
    let ring = &placement.ring;
    let segment = cx.shared.keys.segment(header.key);
    let candidates_where = |is_allowed: &dyn Fn(NodeId) -> bool| -> SmallVec<NodeId, 8> {
        let is_allowed = |node| is_allowed(node) && !tried.contains(&node);
        if ring.has_vnodes() {
            return eligible_vnode_coordinators(ring, segment, profile(cx, header.profile), &is_allowed);
        }
        eligible_coordinators(ring.list(segment), profile_on(cx, placement, header.profile), is_allowed).collect()
    };
    let healthy = candidates_where(&|node| cx.trusts(node));
    let tries_suspects = !cx.shared.certain && cx.shared.config.coordination.unavailable == Unavailable::Tried;
    if healthy.is_empty() && tries_suspects { candidates_where(&|_| true) } else { healthy }
}

/// Chooses the node to forward a put to, by the configured rule and without the nodes in `tried`.
#[inline(always)]
fn choose_coordinator(cx: &Context, placement: &Placement, arrival: &IncomingPut, tried: &[NodeId]) -> Option<NodeId> {
    let RequestHeader { op, attempt, key, .. } = arrival.header;
    let eligible = if tried.is_empty() && cx.memory.detector.is_quiescent() {
        placement.ring.replicas_of(cx.shared.keys.segment(key), profile(cx, arrival.header.profile).n.into())
    } else {
        &candidates(cx, placement, arrival.header, tried)[..]
    };
    match cx.shared.config.coordination.write_coordinator {
        _ if eligible.is_empty() => None,
        WriteCoordinator::First => Some(eligible[0]),
        WriteCoordinator::FastestReader if arrival.put.preferred.is_some_and(|node| eligible.contains(&node)) => {
            arrival.put.preferred
        }
        WriteCoordinator::AnyOfList
        | WriteCoordinator::FastestReader
        | WriteCoordinator::Polled
        | WriteCoordinator::Contacted => {
            if let Some(scripted) = cx.shared.scripted_choices(op).and_then(|choices| choices.forward_target(eligible))
            {
                return Some(scripted);
            }
            let bits = cx.shared.draws.bits(Purpose::Coordinator, cx.shared.draw_key(op), tag(0, 0, attempt));
            Some(eligible[((u128::from(bits) * eligible.len() as u128) >> 64) as usize])
        }
    }
}

/// Returns how much longer a put may still wait for a coordinator.
fn time_left(cx: &Context, header: RequestHeader, arrived_at: SimTime) -> Option<Span> {
    put_time_budget(cx, header).map(|timeout| Span(timeout.0.saturating_sub(cx.now.since(arrived_at).0)))
}

/// Sets the timer of a forwarded put: to the forwarding timeout or the remainder of the
/// overall `timeout`, whichever is shorter.
#[inline(always)]
fn set_forward_timer(cx: &mut Context, id: RequestId, arrived_at: SimTime, timeout: Option<Span>) {
    let Some(wait) = cx.shared.config.coordination.forward_timeout().or(timeout) else { return };
    match timeout.map(|timeout| Span(timeout.0.saturating_sub(cx.now.since(arrived_at).0))) {
        Some(remaining) if remaining < wait && arrived_at == cx.now => cx.out.set_timer(remaining, Timer::Deadline(id)),
        // Request timers have one queue for each duration, so an arbitrary duration needs a background timer.
        Some(remaining) if remaining < wait => cx.out.set_background_timer(remaining, BackgroundTimer::Deadline(id)),
        _ => cx.out.set_timer(wait, Timer::Peer(id)),
    }
}

impl Requests {
    /// Coordinates a put if this node may, and forwards it otherwise. A forwarded put is never forwarded further.
    pub(in crate::node) fn on_put(&mut self, cx: &mut Context, from: Endpoint, arrival: IncomingPut) {
        let placement = cx.placement();
        let RequestHeader { key, profile, .. } = arrival.header;
        if arrival.forwarder_request != RequestId::NONE
            || may_coordinate(cx, &placement, key, profile) && !is_too_busy(cx, &placement, arrival.header)
        {
            self.coordinate_put(cx, &placement, from, arrival);
        } else {
            self.forward(cx, &placement, arrival, SmallVec::new());
        }
    }

    /// Forwards a put to a node that may coordinate it, after polling the candidates if the configuration says so.
    fn forward(&mut self, cx: &mut Context, placement: &Placement, arrival: IncomingPut, tried: SmallVec<NodeId, 3>) {
        let chosen = choose_coordinator(cx, placement, &arrival, &tried);
        if chosen.is_some() && cx.shared.config.coordination.write_coordinator == WriteCoordinator::Polled {
            self.poll(cx, placement, arrival, tried);
        } else {
            self.forward_to(cx, chosen, arrival, tried);
        }
    }

    /// Polls all nodes that may coordinate a put. The first node that is not busy becomes the coordinator.
    #[inline(never)]
    fn poll(&mut self, cx: &mut Context, placement: &Placement, arrival: IncomingPut, tried: SmallVec<NodeId, 3>) {
        let IncomingPut { header, arrived_at, put, .. } = arrival;
        let polled = candidates(cx, placement, header, &tried);
        let state = RequestState::Forward { put, tried, busy_nodes: None };
        let request = self.open.insert(Request::new(header, 1, arrived_at, (SmallVec::new(), 0), state));
        for node in polled {
            cx.out.send(Endpoint::node(node), header.op, header.attempt, Message::Poll { request, key: header.key });
        }
        match time_left(cx, header, arrived_at).filter(|remaining| *remaining <= Coordination::POLL_TIMEOUT) {
            Some(remaining) => cx.out.set_background_timer(remaining, BackgroundTimer::Deadline(request)),
            None => cx.out.set_timer(Coordination::POLL_TIMEOUT, Timer::Late(request)),
        }
    }

    /// Handles an answer to a poll. The poll ends at the first node that is not busy, or when all candidates are busy.
    pub(in crate::node) fn on_poll_ack(
        &mut self,
        cx: &mut Context,
        from: NodeId,
        id: RequestId,
        busy_queue: Option<u32>,
    ) {
        let Some(length) = busy_queue else { return self.end_poll(cx, id, Some(from)) };
        let Some(Request { header, state: RequestState::Forward { tried, busy_nodes, .. }, .. }) =
            self.open.get_mut(id)
        else {
            return;
        };
        let BusyNodes(busy) = &mut **busy_nodes.get_or_insert_default();
        busy.push((from, length));
        let placement = cx.placement();
        let is_busy = |node: &NodeId| busy.iter().any(|(other, _)| other == node);
        if candidates(cx, &placement, *header, tried).iter().all(is_busy) {
            self.end_poll(cx, id, None);
        }
    }

    /// Forwards a put to the node `available`. Failing that, it prefers this node to other busy ones, then the shortest
    /// queue. If no node has answered, it takes a random candidate.
    pub(in crate::node) fn end_poll(&mut self, cx: &mut Context, id: RequestId, available: Option<NodeId>) {
        // Answers that arrive after the poll has ended find no request.
        let Some(Request { header, started_at, state, .. }) = self.open.remove(id) else { return };
        let RequestState::Forward { put, tried, busy_nodes } = state else {
            return unreachable_with_unique_ids("only a forward polls");
        };
        // A paused process may get here after the deadline.
        if time_left(cx, header, started_at) == Some(Span::ZERO) {
            return cx.out.reply_to_client(header, failure_reply(Outcome::Timeout, true));
        }
        let placement = cx.placement();
        let maybe_duplicate = !tried.is_empty();
        let arrival =
            IncomingPut { header, forwarder_request: RequestId::NONE, arrived_at: started_at, maybe_duplicate, put };
        let busy = busy_nodes.iter().flat_map(|busy| &busy.0);
        let least_busy = busy.min_by_key(|&&(node, length)| (node != cx.id, length)).map(|&(node, _)| node);
        let chosen = available.or(least_busy).or_else(|| choose_coordinator(cx, &placement, &arrival, &tried));
        self.forward_to(cx, chosen, arrival, tried);
    }

    #[inline(always)]
    fn forward_to(
        &mut self,
        cx: &mut Context,
        chosen: Option<NodeId>,
        arrival: IncomingPut,
        mut tried: SmallVec<NodeId, 3>,
    ) {
        let IncomingPut { header, arrived_at, maybe_duplicate: again, put, .. } = arrival;
        let Some(to) = chosen else {
            cx.out.reply_to_client(header, failure_reply(Outcome::NoCoordinator, again));
            return;
        };
        cx.stats.forwarded += 1;
        tried.push(to);
        let state = RequestState::Forward { put: Rc::clone(&put), tried, busy_nodes: None };
        let id = self.open.insert(Request::new(header, 1, arrived_at, (SmallVec::new(), 0), state));
        let RequestHeader { op, attempt, key, profile: profile_id, .. } = header;
        let message = Message::Put { key, profile: profile_id, forwarded: id, again, put };
        cx.out.send(Endpoint::node(to), op, attempt, message);
        set_forward_timer(cx, id, arrived_at, put_time_budget(cx, header));
    }

    /// Ends a forwarded put that the coordinator has accepted or refused. A refusal is passed on to the client.
    pub(in crate::node) fn on_forward_ack(&mut self, cx: &mut Context, id: RequestId, refused: Option<Outcome>) {
        // A late or duplicate answer finds no request.
        if let Some(outcome) = refused
            && let Some(Request { header, state, .. }) = self.open.get_mut(id)
        {
            match state {
                RequestState::Forward { tried, .. } => {
                    cx.out.reply_to_client(*header, failure_reply(outcome, tried.len() > 1))
                }
                RequestState::Get(_) | RequestState::Put { .. } => {
                    unreachable_with_unique_ids("only a forward waits for a coordinator")
                }
            }
        }
        self.open.discard(id);
    }

    /// Handles the timeout of a forwarded put: reports the silent coordinator to the failure detector, and tries
    /// another.
    pub(super) fn on_forward_timeout(&mut self, cx: &mut Context, id: RequestId) {
        let Some(Request { state: RequestState::Forward { tried, .. }, is_wait_counted, .. }) = self.open.get_mut(id)
        else {
            unreachable!("only a forwarded put has this timeout")
        };
        cx.out.reach(CoveragePoint::ForwardSilent);
        if tried.len() == 1 && !*is_wait_counted && cx.shared.config.coordination.peer_timeout.is_some() {
            super::instrumentation::waited_for_peer(cx, false);
        }
        heartbeat::on_peer_timeout(cx, *tried.last().expect("the put was forwarded at least once"));
        self.retry_forward(cx, id);
    }

    /// Forwards a put to another node, or fails it if its overall timeout has passed.
    pub(super) fn retry_forward(&mut self, cx: &mut Context, id: RequestId) {
        let Request { header, started_at, state, .. } = self.open.remove(id).expect("the request is open");
        let RequestState::Forward { put, tried, .. } = state else { unreachable!("only a forwarded put is retried") };
        if time_left(cx, header, started_at) != Some(Span::ZERO) {
            let placement = cx.placement();
            let arrival = IncomingPut {
                header,
                forwarder_request: RequestId::NONE,
                arrived_at: started_at,
                maybe_duplicate: true,
                put,
            };
            self.forward(cx, &placement, arrival, tried);
        } else {
            cx.out.reply_to_client(header, failure_reply(Outcome::Timeout, true));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn first_n_healthy_nodes_are_eligible_coordinators() {
        let list: Vec<NodeId> = (0..5).map(NodeId).collect();
        let eligible = |quorum| {
            let profile = QuorumSettings::new((3, 2, 2), quorum, None);
            eligible_coordinators(&list, profile, |node| node != NodeId(1)).map(|node| node.0).collect::<Vec<_>>()
        };
        assert_eq!(eligible(Quorum::Sloppy), [0, 2, 3]);
        assert_eq!(eligible(Quorum::Strict), [0, 2], "a strict quorum has no stand-ins");
    }
}
