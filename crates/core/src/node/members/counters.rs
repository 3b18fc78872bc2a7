//! Heartbeats that travel with gossip, as in Cassandra's `Gossiper`.
//!
//! In each round a node increments its heartbeat counter and starts an exchange with up to three peers:
//!
//! | message | Cassandra's name | content |
//! |---|---|---|
//! | digest | `GossipDigestSyn` | all counters that the initiator knows, which the responder only compares |
//! | ack | `GossipDigestAck` | the responder's newer counters, and a request for the initiator's newer ones |
//! | final ack | `GossipDigestAck2` | the current values of the requested counters |
//!
//! Only the two acks update counters. Both carry current values, so the digests that queue up during a partition or a
//! pause result in one heartbeat, and do not shorten the mean interval of the failure detector.
//!
//! Any increase of a peer's counter is a heartbeat for phi accrual, whichever node relayed it, so a single cut link
//! convicts no node. A suspected peer is trusted again once its counter has increased and it has answered a direct
//! probe.

use std::borrow::Cow;
use std::rc::Rc;

use smallvec::SmallVec;

use crate::kernel::ids::{NodeId, OpId};
use crate::kernel::rng::{Purpose, Stream};
use crate::kernel::time::{SimTime, Span};
use crate::node::members::detector::CounterIncrease;
use crate::node::members::steady_state::{SteadyGossip, mean_heartbeat_interval};
use crate::node::message::Message;
use crate::node::{Context, Memory};
use crate::protocol::config::Detector;

/// How long a node convicts no peer after a pause of its own (Cassandra's `max_local_pause_in_ms`).
const GRACE_AFTER_PAUSE: Span = Span::from_secs(5);

/// A round that is later than this reveals a pause. Cassandra's limit is 5 s between two rounds that are due every
/// second.
const ROUND_DELAY_MAX: Span = Span::from_secs(4);

/// The gossiped heartbeat counters that a process knows.
#[derive(Debug, Default)]
pub(crate) struct HeartbeatCounters {
    /// The highest known counter of each node, or 0 if none is known. The upper 32 bits hold the node's incarnation,
    /// and the lower 32 bits its number of rounds.
    known: Vec<u64>,
    last_round_at: Option<SimTime>,
    /// The end of the grace period after the last pause of this process.
    convicts_from: SimTime,
}

impl HeartbeatCounters {
    /// Moves the time of the last round forward, so that rounds skipped by the simulator are not mistaken for a pause
    /// of the process.
    pub(crate) fn skip_rounds(&mut self, now: SimTime, skipped: Span) {
        self.last_round_at = self.last_round_at.map(|time| now.min(time + skipped));
    }

    /// Records the start of a round, and returns whether the round may convict peers.
    fn begin_round(&mut self, now: SimTime, period: Span) -> bool {
        if let Some(last) = self.last_round_at.replace(now)
            && now.since(last) > period + ROUND_DELAY_MAX
        {
            self.convicts_from = now + GRACE_AFTER_PAUSE;
        }
        now >= self.convicts_from
    }
}

fn known<'a>(cx: &'a mut Context) -> &'a mut Vec<u64> {
    cx.memory.counters.known.resize(cx.shared.config.capacity.len(), 0);
    &mut cx.memory.counters.known
}

/// Chooses the gossip targets of a round: one live peer; a suspected peer with probability suspects / (live + 1); and a
/// seed with probability seeds / peers, or always if no peer is live. The seed is omitted if the live peer is a seed,
/// unless there are fewer live peers than seeds. `peers` must be sorted.
fn choose_targets(cx: &Context, peers: &[NodeId], round: u32) -> SmallVec<NodeId, 3> {
    let entity = u64::from(cx.id.0) << 40 ^ u64::from(cx.disk.incarnation) << 28 ^ u64::from(round);
    let mut rng = Stream::new(cx.shared.config.seed, Purpose::Heartbeats, entity);
    let suspects: Vec<NodeId> =
        cx.memory.detector.suspects().filter(|peer| peers.binary_search(peer).is_ok()).collect();
    let live: Cow<'_, [NodeId]> = if suspects.is_empty() {
        peers.into()
    } else {
        peers.iter().copied().filter(|&peer| cx.trusts(peer)).collect()
    };
    let seeds: SmallVec<NodeId, 8> =
        cx.shared.config.membership.seeds.iter().copied().filter(|seed| peers.binary_search(seed).is_ok()).collect();
    // Picks a random element of `nodes` with probability `nodes.len() / total`, or always if `total` is smaller.
    let mut pick =
        |nodes: &[NodeId], total: usize| nodes.get(rng.below(total.max(nodes.len()).max(1) as u64) as usize).copied();
    let live_peer = pick(&live, 0);
    let suspect = pick(&suspects, live.len() + 1);
    let seed = match live_peer {
        None => pick(&seeds, 0),
        Some(live_peer) if seeds.contains(&live_peer) && live.len() >= seeds.len() => None,
        Some(_) => pick(&seeds, peers.len()),
    };
    live_peer.into_iter().chain(suspect).chain(seed).collect()
}

/// Gives an initial member the heartbeat history of a cluster that has run for long, unless the cluster is new.
pub(crate) fn start(cx: &mut Context) {
    let config = &cx.shared.config;
    let Detector::Phi { window, .. } = config.detector else { return };
    if cx.disk.incarnation > 0 || !cx.shared.changes.is_initial_member(cx.id) {
        return;
    }
    let nodes = (0..config.capacity.len() as u32).map(NodeId);
    let members: Vec<NodeId> = nodes.filter(|&node| cx.shared.changes.is_initial_member(node)).collect();
    let Some(gossip) = SteadyGossip::of(config, members.len()) else { return };
    let mean = *cx.shared.mean_heartbeat_interval.get_or_insert_with(|| mean_heartbeat_interval(gossip));
    for peer in members.into_iter().filter(|&peer| peer != cx.id) {
        cx.memory.detector.assume_history(cx.now, peer, mean, window);
    }
}

/// Increments this node's counter and sends its digest, if other nodes monitor this node. Returns whether this node
/// may convict peers in this round.
pub(crate) fn on_round(cx: &mut Context, peers: &[NodeId], period: Span, is_monitored: bool) -> bool {
    if is_monitored {
        let me = cx.id.index();
        let initial_counter = u64::from(cx.disk.incarnation) << 32;
        let counter = &mut known(cx)[me];
        *counter = initial_counter.max(*counter) + 1;
        let round = *counter as u32;
        let digest: Rc<[u64]> = Rc::from(&known(cx)[..]);
        for peer in choose_targets(cx, peers, round) {
            let op = cx.next_background_op();
            cx.out.send_to_node(peer, op, Message::Counters { counters: Rc::clone(&digest), answers: false });
        }
    }
    cx.memory.counters.begin_round(cx.now, period)
}

/// Answers a peer's digest with an ack.
pub(crate) fn on_digest(cx: &mut Context, from: NodeId, op: OpId, digest: Rc<[u64]>) {
    // In a one-way partition, this node keeps answering digests while its acks are held up. Each delayed ack then
    // counts as a heartbeat, which shortens the mean interval at the peer and hastens later suspicions.
    let counters = Rc::from(&known(cx)[..]);
    cx.out.send_to_node(from, op, Message::CountersAck { digest, counters });
}

/// Merges the counters of an ack, and answers with the counters that the responder has requested.
pub(crate) fn on_ack(cx: &mut Context, from: NodeId, op: OpId, digest: &[u64], theirs: &[u64]) {
    // This process has sent no digest yet, so the ack was meant for an earlier incarnation.
    if cx.memory.counters.last_round_at.is_none() {
        return;
    }
    merge(cx, theirs);

    let is_requested = digest.iter().zip(theirs).map(|(sent, theirs)| sent > theirs);
    let counters =
        known(cx).iter().zip(is_requested).map(|(&mine, is_requested)| if is_requested { mine } else { 0 }).collect();
    cx.out.send_to_node(from, op, Message::Counters { counters, answers: true });
}

/// Merges a peer's counters into this node's. Records a heartbeat for each counter that has increased, and probes the
/// suspected nodes among those.
#[inline(never)]
pub(crate) fn merge(cx: &mut Context, theirs: &[u64]) {
    let me = cx.id.index();
    let is_quiescent = cx.memory.detector.is_quiescent();
    let is_new_cluster = cx.shared.config.membership.just_started;
    for (base, theirs) in (0..).step_by(64).zip(theirs.chunks(64)) {
        let mine = &mut known(cx)[base..base + theirs.len()];
        // A bit mask replaces branches, because the CPU cannot predict which counters have increased.
        let mut increased =
            theirs.iter().zip(&*mine).rev().fold(0u64, |bits, (theirs, mine)| bits << 1 | u64::from(theirs > mine));
        increased &= !me.checked_sub(base).filter(|&bit| bit < 64).map_or(0, |bit| 1 << bit);
        let offsets = std::iter::successors(Some(increased), |bits| Some(bits & bits.wrapping_sub(1)));
        let offsets = offsets.take_while(|&bits| bits != 0).map(|bits| bits.trailing_zeros() as usize);
        let Memory { detector, counters, .. } = &mut *cx.memory;
        // This saves over 10 % of an idle cluster of 300 nodes.
        for offset in offsets.clone() {
            detector.prefetch_heartbeat(NodeId((base + offset) as u32));
        }
        let runs_since_start = |node, incarnation| incarnation == 0 && cx.shared.changes.is_initial_member(node);
        let increases = offsets.clone().map(|offset| {
            let peer = NodeId((base + offset) as u32);
            let incarnation = (theirs[offset] >> 32) as u32;
            let previous = std::mem::replace(&mut counters.known[base + offset], theirs[offset]);
            if previous != 0 && previous >> 32 == u64::from(incarnation) {
                (peer, CounterIncrease::SameIncarnation)
            } else if previous != 0 {
                (peer, CounterIncrease::Restarted)
            } else if runs_since_start(cx.id, cx.disk.incarnation) && runs_since_start(peer, incarnation) {
                (peer, if is_new_cluster { CounterIncrease::Initial } else { CounterIncrease::SameIncarnation })
            } else {
                (peer, CounterIncrease::FirstContact)
            }
        });
        detector.record_counter_increases(&cx.shared.config.detector, cx.now, increases);
        for peer in offsets.take_while(|_| !is_quiescent).map(|offset| NodeId((base + offset) as u32)) {
            if !cx.trusts(peer) {
                let op = cx.next_background_op();
                cx.out.send_to_node(peer, op, Message::Probe { sent_at: cx.now });
            }
        }
    }
}
