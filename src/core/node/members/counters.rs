//! Heartbeats that travel with gossip, as in Cassandra. Each round a node raises its counter and exchanges all counters
//! that it knows with a peer or two. Phi is fed whenever a peer's counter is seen to have risen, from whomever, so one cut
//! link convicts nobody. A suspect is trusted again at a newer counter and a direct echo.

use std::rc::Rc;

use smallvec::SmallVec;

use crate::kernel::ids::{NodeId, OpId};
use crate::kernel::rng::{Purpose, Stream};
use crate::kernel::time::{SimTime, Span};
use crate::node::Context;
use crate::node::message::Message;
use crate::protocol::config::Detector;

/// A node that has itself stood still for so long convicts nobody in that round: it is the one that has not listened.
const OWN_PAUSE: Span = Span::from_secs(5);

/// The counters that a process knows.
#[derive(Debug, Default)]
pub(crate) struct Counters {
    /// By node: its life in the upper half, its rounds in the lower; 0 for none.
    known: Vec<u64>,
    last_round_at: Option<SimTime>,
}

fn known<'a>(cx: &'a mut Context) -> &'a mut Vec<u64> {
    cx.memory.counters.known.resize(cx.commons.config.capacity.len(), 0);
    &mut cx.memory.counters.known
}

fn send(cx: &mut Context, to: NodeId, op: OpId, answers: bool) {
    let counters = Rc::from(&known(cx)[..]);
    cx.out.send_node(to, op, Message::Counters { counters, answers });
}

/// A live peer; a suspect by the chance suspects / (live + 1); and unless the first is a seed, a seed by the chance
/// seeds / peers.
fn choose(cx: &Context, peers: &[NodeId], round: u32) -> SmallVec<[NodeId; 3]> {
    let entity = u64::from(cx.id.0) << 40 ^ u64::from(cx.disk.lives) << 28 ^ u64::from(round);
    let mut draws = Stream::new(cx.commons.config.seed, Purpose::Heartbeats, entity);
    let (live, suspects): (Vec<NodeId>, Vec<NodeId>) = peers.iter().partition(|&&peer| cx.trusts(peer));
    let seeds: Vec<NodeId> =
        cx.commons.config.membership.seeds.iter().copied().filter(|it| peers.contains(it)).collect();
    // One of these nodes by the chance of their number in so many.
    let mut one_of =
        |nodes: &[NodeId], all: usize| nodes.get(draws.below(all.max(nodes.len()).max(1) as u64) as usize).copied();
    let first = one_of(&live, 0);
    let suspect = one_of(&suspects, live.len() + 1);
    let seed = one_of(&seeds, peers.len()).filter(|_| first.is_none_or(|first| !seeds.contains(&first)));
    first.into_iter().chain(suspect).chain(seed).collect()
}

/// The round of a node that the others watch. Returns whether it may convict.
pub fn on_round(cx: &mut Context, peers: &[NodeId], period: Span, is_watched: bool) -> bool {
    let last = cx.memory.counters.last_round_at.replace(cx.now);
    if is_watched {
        let (me, first) = (cx.id.index(), u64::from(cx.disk.lives) << 32);
        let own = &mut known(cx)[me];
        *own = first.max(*own) + 1;
        let round = *own as u32;
        for peer in choose(cx, peers, round) {
            let op = cx.conversation();
            send(cx, peer, op, false);
        }
    }
    last.is_none_or(|last| cx.now.since(last) <= period + OWN_PAUSE)
}

pub fn on_counters(cx: &mut Context, (from, op): (NodeId, OpId), theirs: &[u64], answers: bool) {
    let Detector::Phi { window, longest_interval, heartbeat_every, .. } = cx.commons.config.detector else { return };
    for (peer, &counter) in (0..).map(NodeId).zip(theirs) {
        if peer == cx.id || counter <= known(cx)[peer.index()] {
            continue;
        }
        let is_first = std::mem::replace(&mut known(cx)[peer.index()], counter) == 0;
        let detector = &mut cx.memory.detector;
        longest_interval.into_iter().for_each(|longest| detector.skip_interval_above(cx.now, peer, longest));
        detector.heartbeat(cx.now, peer, (counter >> 32) as u32, window);
        if is_first {
            // Two counters may come in one millisecond, and must not be the whole mean.
            detector.assume_interval(peer, heartbeat_every);
        }
        if !cx.trusts(peer) {
            let op = cx.conversation();
            cx.out.send_node(peer, op, Message::Probe { sent_at: cx.now });
        }
    }
    if !answers {
        send(cx, from, op, true);
    }
}
