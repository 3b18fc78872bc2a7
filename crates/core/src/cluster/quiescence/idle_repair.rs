//! Skips hint scans and anti-entropy rounds while a sampled run is quiescent and they can find nothing: no node holds a
//! hint, and all replicas are equal. The skipped exchanges still count (`docs/methods/drills.md`).
//!
//! Nothing is skipped while a tombstone is waiting to expire, and skipping ends at the next request. Rounds with
//! `pairs` set to `all` or `one_range`, or with a policy, are always simulated.

use crate::kernel::ids::{KeyId, NodeId, SegmentId};
use crate::kernel::time::{SimTime, Span};
use crate::node::outputs::BackgroundTimer;
use crate::protocol::config::{Config, Pairs};
use crate::protocol::stats::Stats;
use crate::ring::Ring;

use super::SkippedRound;
use crate::cluster::ending::settling::{has_pending_work, owners_agree};
use crate::cluster::environment::Environment;

/// The number of keys that can be compared in about the time of one simulated round.
const KEYS_PER_ROUND: u64 = 100;

/// The rounds that are postponed until a client sends a request or the cluster changes.
#[derive(Default)]
pub(super) struct IdleRepair {
    /// While repair is idle: whether each node shares a range with another, and so begins an exchange in every round.
    shares_range: Option<Vec<bool>>,
    /// When a client last sent a request, or repair was last found to have work.
    last_busy_at: SimTime,
    skipped: Vec<SkippedRound>,
    /// The exchanges that each node skipped in earlier idle periods.
    exchanges: Vec<u64>,
}

/// Returns the period of `timer` if its rounds may be skipped, which requires knowing what they would have counted.
fn skippable_period(config: &Config, timer: BackgroundTimer) -> Option<Span> {
    match timer {
        BackgroundTimer::HintScan => config.hints?.scan_every,
        BackgroundTimer::AntiEntropy if config.anti_entropy_peers.is_none() && config.reconciliation.is_none() => {
            config.anti_entropy.filter(|repair| matches!(repair.pairs, Pairs::Random | Pairs::InTurn))?.every
        }
        _ => None,
    }
}

impl Environment<'_> {
    /// Postpones a round of a quiescent cluster if it can find nothing. Returns whether the round was postponed.
    pub(super) fn skip_repair_if_idle(&mut self, round: SkippedRound) -> bool {
        let Some(period) = skippable_period(&self.config.node, round.timer) else { return false };
        if self.quiescence.repair.shares_range.is_none() {
            // The check reads every key, so wait until the rounds since the last one have cost as much.
            let periods = 1 + u64::from(self.shared.keys.len()) / (KEYS_PER_ROUND * self.node_count as u64);
            if self.now.since(self.quiescence.repair.last_busy_at).0 / periods < period.0 {
                return false;
            }
            self.quiescence.repair.last_busy_at = self.now;
            match self.newest_placement() {
                Some(placement) if placement.pending.is_empty() && self.is_repair_idle(&placement.ring) => {
                    self.quiescence.repair.shares_range = Some(self.nodes_that_share_ranges(&placement.ring));
                }
                _ => return false,
            }
        }
        self.quiescence.repair.skipped.push(round);
        true
    }

    fn is_repair_idle(&self, ring: &Ring) -> bool {
        let is_idle = |id: NodeId| {
            if self.processes.is_up(id) {
                self.nodes[id.index()].is_quiescent(ring, SimTime(u64::MAX))
            } else {
                !ring.is_member(id)
            }
        };
        let compares_keys = self.config.node.anti_entropy.is_some_and(|repair| repair.every.is_some());
        self.transport.network.has_no_cuts()
            && self.stalled_connections.is_empty()
            && (0..self.nodes.len() as u32).map(NodeId).all(is_idle)
            && !has_pending_work(self)
            && (!compares_keys || (0..self.shared.keys.len()).all(|key| owners_agree(self, ring, KeyId(key))))
    }

    fn nodes_that_share_ranges(&self, ring: &Ring) -> Vec<bool> {
        let mut shares_range = vec![false; self.node_count];
        for segment in (0..ring.segments()).map(SegmentId).filter(|_| !self.shared.keys.is_empty()) {
            let owners = ring.replicas_of(segment, ring.replicas());
            for owner in owners {
                shares_range[owner.index()] |= owners.iter().any(|other| other != owner);
            }
        }
        shares_range
    }

    /// Schedules the postponed rounds again, in their old phase.
    #[inline(never)]
    pub(in crate::cluster) fn resume_repair(&mut self) {
        self.quiescence.repair.last_busy_at = self.now;
        if self.quiescence.repair.shares_range.is_none() {
            return;
        }
        self.quiescence.repair.exchanges = self.skipped_exchanges();
        self.quiescence.repair.shares_range = None;
        for round in std::mem::take(&mut self.quiescence.repair.skipped) {
            let period = skippable_period(&self.config.node, round.timer).expect("the round was skipped");
            let delay = self.now.since(round.due_at).0.next_multiple_of(period.0);
            self.resume_round(round, Span(delay));
        }
    }

    /// Returns the number of exchanges that each node has skipped so far. Empty if none was ever skipped.
    fn skipped_exchanges(&self) -> Vec<u64> {
        let IdleRepair { shares_range, skipped, exchanges, .. } = &self.quiescence.repair;
        let mut exchanges = exchanges.clone();
        let Some(shares_range) = shares_range else { return exchanges };
        exchanges.resize(self.node_count, 0);
        for round in skipped.iter().filter(|round| round.timer == BackgroundTimer::AntiEntropy) {
            let period = skippable_period(&self.config.node, round.timer).expect("the round was skipped");
            if shares_range[round.node.index()] {
                exchanges[round.node.index()] += self.now.since(round.due_at).0.div_ceil(period.0);
            }
        }
        exchanges
    }

    pub(in crate::cluster) fn add_skipped_exchanges(&self, stats: &mut [Stats]) {
        for (stats, exchanges) in stats.iter_mut().zip(self.skipped_exchanges()) {
            stats.exchanges += exchanges;
        }
    }
}
