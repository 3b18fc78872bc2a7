//! Who may coordinate a write (Dynamo §4.5, §5), and how a node that may not passes it on to one that may.

use std::rc::Rc;

use smallvec::SmallVec;

use crate::kernel::ids::{Endpoint, KeyId, NodeId, SegmentId};
use crate::kernel::rng::{Purpose, tag};
use crate::kernel::time::SimTime;
use crate::node::Context;
use crate::node::members::heartbeat;
use crate::node::message::{Message, Put};
use crate::node::outputs::{Asked, Timer};
use crate::node::request::tally::{Request, Work};
use crate::node::request::{Requests, profile, profile_on, vnodes};
use crate::protocol::config::{Coordination, Profile, ProfileId, Quorum, Unavailable, WriteCoordinator};
use crate::protocol::marks::Mark;
use crate::protocol::operation::{Outcome, RequestId};
use crate::ring::{Placement, Ring};

/// A client's write as it comes in.
pub(in crate::node) struct Arrival {
    pub asked: Asked,
    /// The request at the node that passed it on, or [`RequestId::NONE`].
    pub forwarded: RequestId,
    /// When the node that the client asked got it.
    pub began_at: SimTime,
    /// Whether another node may be coordinating it already.
    pub again: bool,
    pub put: Rc<Put>,
}

/// The answer to a write that is not coordinated here. If another node may be at it, nobody knows whether it happens.
fn did_not_happen(outcome: Outcome, again: bool) -> Message {
    Message::PutReply { outcome: if again { Outcome::Timeout } else { outcome }, version: None }
}

/// Refuses to coordinate a write: the answer goes to the client, or to the node that passed the write on.
pub(super) fn refuse(cx: &mut Context, from: Endpoint, arrival: &Arrival, outcome: Outcome) {
    let Asked { op, attempt, .. } = arrival.asked;
    match from.as_node() {
        None => cx.out.answer(arrival.asked, did_not_happen(outcome, arrival.again)),
        Some(_) => {
            let (request, refused) = (arrival.forwarded, Some(outcome));
            cx.out.send(from, op, attempt, Message::ForwardAck { request, refused });
        }
    }
}

/// Who may coordinate a write: the first N of the preference list that are healthy. A strict quorum knows no stand-ins, so
/// there it is one of the first N or nobody.
fn able_to_coordinate(
    list: &[NodeId],
    profile: Profile,
    is_healthy: impl Fn(NodeId) -> bool,
) -> impl Iterator<Item = NodeId> {
    let n = usize::from(profile.n);
    let list = match profile.quorum {
        Quorum::Strict => &list[..n.min(list.len())],
        Quorum::Sloppy => list,
    };
    list.iter().copied().filter(move |&node| is_healthy(node)).take(n)
}

/// The same where a node may have several of the N places.
#[inline(never)]
fn able_vnodes(
    ring: &Ring,
    segment: SegmentId,
    profile: Profile,
    is_healthy: &dyn Fn(NodeId) -> bool,
) -> SmallVec<[NodeId; 8]> {
    let mut able = SmallVec::new();
    for node in able_to_coordinate(&vnodes::list(ring, segment, profile.n, is_healthy), profile, is_healthy) {
        if !able.contains(&node) {
            able.push(node);
        }
    }
    able
}

/// Whether this node may coordinate a write of the key.
fn may_coordinate(cx: &Context, placement: &Placement, key: KeyId, id: ProfileId) -> bool {
    if cx.is_within_client() {
        return true;
    }
    let (ring, segment) = (&placement.ring, cx.commons.keys.segment(key));
    let list = if ring.has_vnodes() {
        &able_vnodes(ring, segment, profile(cx, id), &|node| cx.trusts(node))[..]
    } else {
        ring.list(segment)
    };
    let mut able = able_to_coordinate(list, profile_on(cx, placement, id), |node| cx.trusts(node));
    match cx.commons.config.coordination.write_coordinator {
        WriteCoordinator::Contacted => true,
        WriteCoordinator::First => able.next() == Some(cx.id),
        WriteCoordinator::AnyOfList | WriteCoordinator::Polled | WriteCoordinator::FastestReader => {
            able.any(|node| node == cx.id)
        }
    }
}

/// The nodes that a write can be forwarded to, among those that have not been tried.
#[inline(never)]
fn candidates(cx: &Context, placement: &Placement, asked: Asked, tried: &[NodeId]) -> SmallVec<[NodeId; 8]> {
    let (ring, segment) = (&placement.ring, cx.commons.keys.segment(asked.key));
    let among = |passes: &dyn Fn(NodeId) -> bool| -> SmallVec<[NodeId; 8]> {
        let passes = |node| passes(node) && !tried.contains(&node);
        if ring.has_vnodes() {
            return able_vnodes(ring, segment, profile(cx, asked.profile), &passes);
        }
        able_to_coordinate(ring.list(segment), profile_on(cx, placement, asked.profile), passes).collect()
    };
    let healthy = among(&|node| cx.trusts(node));
    let tries_suspects = !cx.commons.certain && cx.commons.config.coordination.unavailable == Unavailable::Tried;
    if healthy.is_empty() && tries_suspects { among(&|_| true) } else { healthy }
}

/// Chooses who is to coordinate a write that this node may not, among those that have not been tried.
#[inline(always)]
fn choose_coordinator(cx: &Context, placement: &Placement, arrival: &Arrival, tried: &[NodeId]) -> Option<NodeId> {
    let Asked { op, attempt, key, .. } = arrival.asked;
    let able = if tried.is_empty() && cx.memory.detector.calm() {
        placement.ring.replicas_of(cx.commons.keys.segment(key), profile(cx, arrival.asked.profile).n.into())
    } else {
        &candidates(cx, placement, arrival.asked, tried)[..]
    };
    match cx.commons.config.coordination.write_coordinator {
        _ if able.is_empty() => None,
        WriteCoordinator::First => Some(able[0]),
        WriteCoordinator::FastestReader if arrival.put.preferred.is_some_and(|node| able.contains(&node)) => {
            arrival.put.preferred
        }
        WriteCoordinator::AnyOfList
        | WriteCoordinator::FastestReader
        | WriteCoordinator::Polled
        | WriteCoordinator::Contacted => {
            let bits = cx.commons.draws.bits(Purpose::Coordinator, cx.commons.luck(op), tag(0, 0, attempt));
            Some(able[((u128::from(bits) * able.len() as u128) >> 64) as usize])
        }
    }
}

impl Requests {
    pub(in crate::node) fn on_put(&mut self, cx: &mut Context, from: Endpoint, arrival: Arrival) {
        let placement = cx.placement();
        let Asked { key, profile, .. } = arrival.asked;
        if arrival.forwarded != RequestId::NONE || may_coordinate(cx, &placement, key, profile) {
            self.coordinate_put(cx, &placement, from, arrival);
        } else {
            self.forward(cx, &placement, arrival, SmallVec::new());
        }
    }

    /// Passes a write on to a node that may coordinate it.
    fn forward(&mut self, cx: &mut Context, placement: &Placement, arrival: Arrival, tried: SmallVec<[NodeId; 3]>) {
        let chosen = choose_coordinator(cx, placement, &arrival, &tried);
        if chosen.is_some() && cx.commons.config.coordination.write_coordinator == WriteCoordinator::Polled {
            self.poll(cx, placement, arrival, tried);
        } else {
            self.forward_to(cx, chosen, arrival, tried);
        }
    }

    /// Asks all nodes that may coordinate a write whether they are there.
    #[inline(never)]
    fn poll(&mut self, cx: &mut Context, placement: &Placement, arrival: Arrival, tried: SmallVec<[NodeId; 3]>) {
        let Arrival { asked, began_at, put, .. } = arrival;
        let polled = candidates(cx, placement, asked, &tried);
        let request =
            self.open.insert(Request::new(asked, 1, began_at, (SmallVec::new(), 0), Work::Forward { put, tried }));
        for node in polled {
            cx.out.send(Endpoint::node(node), asked.op, asked.attempt, Message::Poll { request });
        }
        cx.out.set_timer(Coordination::POLL_TIMEOUT, Timer::Late(request));
    }

    /// The write goes to the node that has answered its poll first, or after the poll's timeout to any.
    pub(in crate::node) fn end_poll(&mut self, cx: &mut Context, id: RequestId, first: Option<NodeId>) {
        let Some(Request { asked, began_at, work: Work::Forward { put, tried }, .. }) = self.open.remove(id) else {
            return;
        };
        let (placement, again) = (cx.placement(), !tried.is_empty());
        let arrival = Arrival { asked, forwarded: RequestId::NONE, began_at, again, put };
        let chosen = first.or_else(|| choose_coordinator(cx, &placement, &arrival, &tried));
        self.forward_to(cx, chosen, arrival, tried);
    }

    #[inline(always)]
    fn forward_to(
        &mut self,
        cx: &mut Context,
        chosen: Option<NodeId>,
        arrival: Arrival,
        mut tried: SmallVec<[NodeId; 3]>,
    ) {
        let Arrival { asked, began_at, again, put, .. } = arrival;
        let Some(to) = chosen else {
            cx.out.answer(asked, did_not_happen(Outcome::NoCoordinator, again));
            return;
        };
        cx.stats.forwarded += 1;
        tried.push(to);
        let work = Work::Forward { put: Rc::clone(&put), tried };
        let id = self.open.insert(Request::new(asked, 1, began_at, (SmallVec::new(), 0), work));
        let Asked { op, attempt, key, profile: profile_id, .. } = asked;
        let message = Message::Put { key, profile: profile_id, forwarded: id, again, put };
        cx.out.send(Endpoint::node(to), op, attempt, message);
        if let Some(timeout) = cx.commons.config.coordination.forward_timeout().or(profile(cx, profile_id).put_timeout)
        {
            cx.out.set_timer(timeout, Timer::Peer(id));
        }
    }

    /// The node that got the write has taken it over, or will not coordinate it.
    pub(in crate::node) fn on_forward_ack(&mut self, cx: &mut Context, id: RequestId, refused: Option<Outcome>) {
        if let Some(outcome) = refused
            && let Some(Request { asked, work: Work::Forward { tried, .. }, .. }) = self.open.get_mut(id)
        {
            cx.out.answer(*asked, did_not_happen(outcome, tried.len() > 1));
        }
        self.open.end(id);
    }

    /// The chosen coordinator has not taken the write over in time: the next one is tried.
    pub(super) fn on_forward_timeout(&mut self, cx: &mut Context, id: RequestId) {
        let Some(Request { work: Work::Forward { tried, .. }, .. }) = self.open.get_mut(id) else {
            unreachable!("only a forward waits like this")
        };
        cx.out.reach(Mark::ForwardSilent);
        heartbeat::on_peer_timeout(cx, *tried.last().expect("it went to somebody"));
        self.forward_again(cx, id);
    }

    /// Forwards a write to another node, if there is time left.
    pub(super) fn forward_again(&mut self, cx: &mut Context, id: RequestId) {
        let Request { asked, began_at, work, .. } = self.open.remove(id).expect("the caller found it");
        let Work::Forward { put, tried } = work else { unreachable!("only a forward is passed on") };
        let waited = cx.now.since(began_at);
        if profile(cx, asked.profile).put_timeout.is_none_or(|timeout| waited < timeout) {
            let placement = cx.placement();
            let arrival = Arrival { asked, forwarded: RequestId::NONE, began_at, again: true, put };
            self.forward(cx, &placement, arrival, tried);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_healthy_nodes_of_the_list_may_coordinate_a_write() {
        let list: Vec<NodeId> = (0..5).map(NodeId).collect();
        let able = |quorum| {
            let profile = Profile::new((3, 2, 2), quorum, None);
            able_to_coordinate(&list, profile, |node| node != NodeId(1)).map(|node| node.0).collect::<Vec<_>>()
        };
        assert_eq!(able(Quorum::Sloppy), [0, 2, 3]);
        assert_eq!(able(Quorum::Strict), [0, 2], "a strict quorum knows no stand-ins");
    }
}
