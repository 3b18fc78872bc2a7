//! The schedule of anti-entropy: when a node begins an exchange, and with which peer. The paper leaves both open.

use std::collections::BTreeSet;

use crate::kernel::ids::{NodeId, SegmentId};
use crate::kernel::rng::{Purpose, tag};
use crate::kernel::time::Span;
use crate::node::Context;
use crate::node::outputs::BackgroundTimer;
use crate::protocol::config::Pairs;
use crate::protocol::node_event::TraceDetail;
use crate::protocol::plugin::Plugin;
use crate::protocol::policy::PeerSelection;

use super::{Exchanges, RepairRequest, ownership};

/// A node chooses no further peer while this many exchanges that it has begun are still open.
const MAX_OUTGOING_EXCHANGES: usize = 4;

impl Exchanges {
    /// Schedules the first anti-entropy round after the start of the process, at a random offset within the period.
    pub(crate) fn start(&self, cx: &mut Context) {
        if let Some(period) = cx.shared.config.anti_entropy.and_then(|config| config.every) {
            let bits = cx.shared.draws.bits(Purpose::AntiEntropy, u64::from(cx.id.0), tag(0, cx.disk.incarnation, 0));
            cx.out.set_background_timer(
                Span(((u128::from(bits) * u128::from(period.0)) >> 64) as u64 + 1),
                BackgroundTimer::AntiEntropy,
            );
        }
    }

    /// Runs the periodic anti-entropy round, and schedules the next round.
    pub(crate) fn on_round_timer(&mut self, cx: &mut Context) {
        if cx.shared.config.anti_entropy.is_some_and(|config| config.pairs == Pairs::OneRange) {
            self.compare_next_range(cx);
        } else {
            let open_before = self.in_progress();
            self.run_round(cx, None);
            if self.in_progress() == open_before && shares_a_range(cx) {
                count_skipped_round(cx);
            }
        }
        let period = cx.shared.config.anti_entropy.and_then(|config| config.every);
        cx.out.set_background_timer(period.expect("only periodic rounds have a timer"), BackgroundTimer::AntiEntropy);
    }

    /// Runs one anti-entropy round, which compares all ranges shared with one peer. If `requested_peer` is
    /// `None`, the node chooses a peer, or with [`Pairs::All`] repairs its primary ranges with all their replicas.
    pub(crate) fn run_round(&mut self, cx: &mut Context, requested_peer: Option<NodeId>) {
        if requested_peer.is_none() && cx.shared.config.anti_entropy.is_some_and(|config| config.pairs == Pairs::All) {
            self.request_repair(cx, RepairRequest { script_id: None, peer_filter: None });
        } else if let (None, Some(policy)) = (requested_peer, cx.shared.config.anti_entropy_peers.clone()) {
            self.begin_with_chosen_peers(cx, &policy);
        } else if let Some(peer) = requested_peer.or_else(|| self.choose_peer(cx)) {
            self.begin(cx, peer);
        }
    }

    /// Begins an exchange with each peer that a policy chooses, unless this node's previous one with it is still open.
    fn begin_with_chosen_peers(&mut self, cx: &mut Context, policy: &Plugin<dyn PeerSelection>) {
        if cx.shared.keys.is_empty() {
            return;
        }
        let placement = cx.placement();
        let ring = &placement.ring;
        let owned = ownership::owned_ranges(cx, &placement);
        let owners = owned[cx.id.index()].iter().flat_map(|&range| ring.replicas_of(range, ring.replicas()));
        let candidates: BTreeSet<NodeId> = owners.copied().filter(|&node| node != cx.id).collect();
        let period = cx.shared.config.anti_entropy.and_then(|config| config.every);
        for peer in
            self.peer_selector.choose(cx, policy, Purpose::AntiEntropyPeers, period, &Vec::from_iter(candidates))
        {
            if !self.has_begun_with(peer) {
                self.begin(cx, peer);
            }
        }
    }

    /// Chooses the peer of a round among the unsuspected replicas with which this node has begun no open exchange.
    fn choose_peer(&mut self, cx: &mut Context) -> Option<NodeId> {
        let config = cx.shared.config.anti_entropy?;
        // In a run without keys nothing can differ, so the cost of computing the ring is saved.
        let outgoing = self.exchanges.values().filter(|exchange| exchange.is_initiator);
        if cx.shared.keys.is_empty() || outgoing.count() >= MAX_OUTGOING_EXCHANGES {
            return None;
        }
        let round = self.rounds;
        self.rounds += 1;
        let placement = cx.placement();
        let ring = &placement.ring;
        let owned = ownership::owned_ranges(cx, &placement);
        let owned = &owned[cx.id.index()];
        let is_eligible = |node: NodeId| node != cx.id && cx.trusts(node) && !self.has_begun_with(node);
        let owners = |range: SegmentId| {
            ring.replicas_of(range, ring.replicas()).iter().copied().filter(|&node| is_eligible(node))
        };
        match config.pairs {
            Pairs::Random if owned.is_empty() => None,
            Pairs::Random => {
                let range = owned[random_index(cx, round, 1, owned.len())];
                let candidate_count = owners(range).count();
                if candidate_count == 0 { None } else { owners(range).nth(random_index(cx, round, 2, candidate_count)) }
            }
            Pairs::InTurn | Pairs::All | Pairs::OneRange => {
                // An exchange covers all ranges shared with the peer, so the round robin is over peers, not ranges.
                // Peers are ordered by the first range that they share with this node.
                let mut peers: Vec<NodeId> = Vec::new();
                for node in owned.iter().flat_map(|&range| owners(range)) {
                    if !peers.contains(&node) {
                        peers.push(node);
                    }
                }
                if peers.is_empty() { None } else { Some(peers[round as usize % peers.len()]) }
            }
        }
    }
}

/// Whether the node shares a range with another replica. False for a spare or a sole replica, or if there are no keys.
fn shares_a_range(cx: &mut Context) -> bool {
    if cx.shared.keys.is_empty() {
        return false;
    }
    let placement = cx.placement();
    let ring = &placement.ring;
    let owned = ownership::owned_ranges(cx, &placement);
    owned[cx.id.index()].iter().any(|&range| ring.replicas_of(range, ring.replicas()).len() > 1)
}

pub(super) fn count_skipped_round(cx: &mut Context) {
    cx.stats.rounds_skipped += 1;
    cx.out.record_trace_detail(TraceDetail::RoundSkipped);
}

/// Returns a random index below `bound`. `draw_id` distinguishes the draws within one round.
fn random_index(cx: &Context, round: u32, draw_id: u8, bound: usize) -> usize {
    let tag = tag(draw_id, round, cx.disk.incarnation as u16);
    let bits = cx.shared.draws.bits(Purpose::AntiEntropy, u64::from(cx.id.0), tag);
    ((u128::from(bits) * bound as u128) >> 64) as usize
}
