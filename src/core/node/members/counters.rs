//! Heartbeats that travel with gossip, as in Cassandra.
//!
//! In each round a node increments its heartbeat counter, and exchanges all counters that it knows with up to three
//! peers. Any increase of a peer's counter is a heartbeat for phi accrual, whichever node relayed it, so a single cut
//! link convicts no node. A suspected peer is trusted again once its counter has increased and it has answered a direct
//! probe.

use std::borrow::Cow;
use std::rc::Rc;

use smallvec::SmallVec;

use crate::kernel::ids::{NodeId, OpId};
use crate::kernel::rng::{Purpose, Stream};
use crate::kernel::time::{SimTime, Span};
use crate::node::members::detector::CounterIncrease;
use crate::node::message::Message;
use crate::node::{Context, Memory};

/// A node whose own round is late by more than this convicts no peer in that round, because its own pause explains the
/// missing heartbeats.
const OWN_PAUSE: Span = Span::from_secs(5);

/// The gossiped heartbeat counters that a process knows.
#[derive(Debug, Default)]
pub(crate) struct Counters {
    /// The highest known counter of each node, or 0 if none is known. The upper 32 bits hold the node's incarnation,
    /// and the lower 32 bits its number of rounds.
    known: Vec<u64>,
    last_round_at: Option<SimTime>,
}

impl Counters {
    /// Moves the time of the last round forward, so that rounds skipped by the simulator are not mistaken for a pause
    /// of the process.
    pub fn skip_rounds(&mut self, now: SimTime, skipped: Span) {
        self.last_round_at = self.last_round_at.map(|at| now.min(at + skipped));
    }
}

fn known<'a>(cx: &'a mut Context) -> &'a mut Vec<u64> {
    cx.memory.counters.known.resize(cx.shared.config.capacity.len(), 0);
    &mut cx.memory.counters.known
}

fn send(cx: &mut Context, to: NodeId, op: OpId, answers: bool) {
    let counters = Rc::from(&known(cx)[..]);
    cx.out.send_node(to, op, Message::Counters { counters, answers });
}

/// Chooses the gossip targets of a round: one live peer; a suspected peer with probability suspects / (live + 1); and,
/// unless the live peer is a seed, a seed with probability seeds / peers. `peers` must be sorted.
fn choose(cx: &Context, peers: &[NodeId], round: u32) -> SmallVec<[NodeId; 3]> {
    let entity = u64::from(cx.id.0) << 40 ^ u64::from(cx.disk.incarnation) << 28 ^ u64::from(round);
    let mut draws = Stream::new(cx.shared.config.seed, Purpose::Heartbeats, entity);
    let suspects: Vec<NodeId> =
        cx.memory.detector.suspects().filter(|peer| peers.binary_search(peer).is_ok()).collect();
    let live: Cow<'_, [NodeId]> = if suspects.is_empty() {
        peers.into()
    } else {
        peers.iter().copied().filter(|&peer| cx.trusts(peer)).collect()
    };
    let seeds: SmallVec<[NodeId; 8]> =
        cx.shared.config.membership.seeds.iter().copied().filter(|seed| peers.binary_search(seed).is_ok()).collect();
    // Picks a random element of `nodes` with probability `nodes.len() / all`, or always if `all` is smaller.
    let mut one_of =
        |nodes: &[NodeId], all: usize| nodes.get(draws.below(all.max(nodes.len()).max(1) as u64) as usize).copied();
    let first = one_of(&live, 0);
    let suspect = one_of(&suspects, live.len() + 1);
    let seed = if first.is_none_or(|first| !seeds.contains(&first)) { one_of(&seeds, peers.len()) } else { None };
    first.into_iter().chain(suspect).chain(seed).collect()
}

/// Increments this node's counter and gossips all counters, if other nodes monitor this node. Returns whether this node
/// may convict peers in this round, which it may not after a pause of its own.
pub fn on_round(cx: &mut Context, peers: &[NodeId], period: Span, is_watched: bool) -> bool {
    let last = cx.memory.counters.last_round_at.replace(cx.now);
    if is_watched {
        let me = cx.id.index();
        let first = u64::from(cx.disk.incarnation) << 32;
        let counter = &mut known(cx)[me];
        *counter = first.max(*counter) + 1;
        let round = *counter as u32;
        for peer in choose(cx, peers, round) {
            let op = cx.next_background_op();
            send(cx, peer, op, false);
        }
    }
    last.is_none_or(|last| cx.now.since(last) <= period + OWN_PAUSE)
}

/// Merges a peer's counters into this node's. Records a heartbeat for each counter that has increased, probes the
/// suspected nodes among those, and replies unless the message is itself a reply.
#[inline(never)]
pub fn on_counters(cx: &mut Context, (from, op): (NodeId, OpId), theirs: &[u64], answers: bool) {
    let me = cx.id.index();
    let is_quiescent = cx.memory.detector.is_quiescent();
    for (first, theirs) in (0..).step_by(64).zip(theirs.chunks(64)) {
        let mine = &mut known(cx)[first..first + theirs.len()];
        // A bit mask replaces branches, because the CPU cannot predict which counters have increased.
        let mut risen =
            theirs.iter().zip(&*mine).rev().fold(0u64, |bits, (theirs, mine)| bits << 1 | u64::from(theirs > mine));
        risen &= !me.checked_sub(first).filter(|&bit| bit < 64).map_or(0, |bit| 1 << bit);
        let places = std::iter::successors(Some(risen), |bits| Some(bits & bits.wrapping_sub(1)));
        let places = places.take_while(|&bits| bits != 0).map(|bits| bits.trailing_zeros() as usize);
        let Memory { detector, counters, .. } = &mut *cx.memory;
        for at in places.clone() {
            detector.prefetch_heartbeat(NodeId((first + at) as u32));
        }
        let increases = places.clone().map(|at| {
            let is_first = std::mem::replace(&mut counters.known[first + at], theirs[at]) == 0;
            CounterIncrease { peer: NodeId((first + at) as u32), incarnation: (theirs[at] >> 32) as u32, is_first }
        });
        detector.counters_have_risen(&cx.shared.config.detector, cx.now, increases);
        for peer in places.take_while(|_| !is_quiescent).map(|at| NodeId((first + at) as u32)) {
            if !cx.trusts(peer) {
                let op = cx.next_background_op();
                cx.out.send_node(peer, op, Message::Probe { sent_at: cx.now });
            }
        }
    }
    if !answers {
        send(cx, from, op, true);
    }
}
