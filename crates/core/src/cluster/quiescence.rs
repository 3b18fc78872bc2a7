//! Skips periodic rounds while a sampled run is quiescent. As long as no view, suspicion or link changes, rounds of
//! gossip, heartbeats and probes would only repeat themselves, so they are not simulated (`docs/methods/drills.md`).
//!
//! The failure detectors' clocks are frozen meanwhile. The next fault therefore finds them in their steady state, as it
//! would if every round had been simulated.

mod idle_repair;

use crate::kernel::ids::NodeId;
use crate::kernel::time::{SimTime, Span};
use crate::node::members::heartbeat::probe_period;
use crate::node::outputs::BackgroundTimer;
use crate::protocol::config::Detector;

use super::config::{Fault, RunConfig};
use super::environment::Environment;
use super::event::Event;
use idle_repair::IdleRepair;

/// The number of rounds without a change after which every rumour has reached all nodes, and the mean interval between
/// heartbeats is steady.
const QUIET_ROUNDS: u64 = 100;
/// The lowest phi threshold at which rounds may be skipped, which is Cassandra's default. With a lower threshold the
/// detector may occasionally convict a healthy node, and the results must reflect that.
const MIN_PHI_THRESHOLD: f64 = 8.0;

/// A periodic round that was due while the cluster was quiescent, and was postponed.
struct SkippedRound {
    node: NodeId,
    incarnation: u32,
    timer: BackgroundTimer,
    due_at: SimTime,
}

/// Tracks whether the cluster is quiescent, and holds the periodic rounds that are postponed until something changes.
#[derive(Default)]
pub(super) struct Quiescence {
    /// The time without changes after which the cluster counts as quiescent; `None` if every round is simulated.
    quiet_period: Option<Span>,
    /// The earliest time at which the cluster is checked for quiescence again.
    next_check_at: SimTime,
    /// The number of active link and slow-node faults. They can cause a suspicion at any time, so they rule out
    /// quiescence.
    degrading_fault_count: u32,
    quiescent_since: Option<SimTime>,
    skipped: Vec<SkippedRound>,
    repair: IdleRepair,
}

impl Quiescence {
    pub(super) fn new(config: &RunConfig, is_lossless: bool) -> Quiescence {
        let quiet_period = if config.sample > 1 && is_lossless { required_quiet_period(config) } else { None };
        Quiescence {
            quiet_period,
            next_check_at: SimTime::ZERO + quiet_period.unwrap_or(Span::ZERO),
            ..Quiescence::default()
        }
    }

    /// Returns whether this run may skip rounds.
    #[inline(always)]
    pub(super) fn may_skip(&self) -> bool {
        self.quiet_period.is_some()
    }
}

/// Returns how long gossip and failure detection need after a change to reach their steady state. Returns `None` if
/// they may change something at any time, or if there are no rounds.
fn required_quiet_period(config: &RunConfig) -> Option<Span> {
    // A policy may keep state across rounds, or need any number of them to spread a rumour.
    if config.node.gossip_peers.is_some() {
        return None;
    }
    let periods = |period: Span, count: u64| period.0.saturating_mul(count);
    let detection = match config.node.detector {
        Detector::Phi { threshold, .. } if threshold < MIN_PHI_THRESHOLD => return None,
        // An outage leaves one long heartbeat interval, which raises the mean until it drops out of the detector's
        // window.
        Detector::Phi { heartbeat_every, window, longest_interval: None, .. } => {
            periods(heartbeat_every, QUIET_ROUNDS + u64::from(window))
        }
        Detector::Phi { heartbeat_every, .. } => periods(heartbeat_every, QUIET_ROUNDS),
        Detector::Ping { timeout, .. } if 2.0 * config.network.delay_exceeded(1e-12) >= timeout.0 as f64 => {
            return None;
        }
        Detector::Ping { every, timeout, failures, .. } => {
            periods(every, u64::from(failures) + 2).saturating_add(timeout.0)
        }
        Detector::Local { .. } | Detector::Gossiped { .. } | Detector::Perfect => 0,
        Detector::Policy { .. } => return None,
    };
    let gossip = config.node.membership.gossip_every.map_or(0, |period| periods(period, QUIET_ROUNDS));
    let probes = probe_period(&config.node).map_or(0, |period| periods(period, 3));
    let announcements = config.node.detector.announces_within().map_or(0, |period| periods(period, 2));
    Some(Span(detection.max(gossip).max(announcements).max(probes)))
        .filter(|quiet| (1..=Span::MAX.0).contains(&quiet.0))
}

impl Environment<'_> {
    /// Postpones a periodic round if the cluster is quiescent. Returns whether the round was postponed.
    #[inline(never)]
    pub(super) fn skip_round_if_quiescent(&mut self, node: NodeId, incarnation: u32, timer: BackgroundTimer) -> bool {
        if self.quiescence.quiescent_since.is_none() && self.now >= self.quiescence.next_check_at {
            self.check_quiescence();
        }
        let round = SkippedRound { node, incarnation, timer, due_at: self.now };
        match timer {
            _ if self.quiescence.quiescent_since.is_none() => false,
            BackgroundTimer::Heartbeat | BackgroundTimer::Gossip | BackgroundTimer::Probe => {
                self.quiescence.skipped.push(round);
                true
            }
            _ => self.skip_repair_if_idle(round),
        }
    }

    /// Schedules a postponed round `delay` after it was first due.
    fn resume_round(&mut self, SkippedRound { node, incarnation, timer, due_at }: SkippedRound, delay: Span) {
        self.event_queue.schedule(due_at + delay, Event::BackgroundTimer { node, incarnation, timer });
    }

    fn check_quiescence(&mut self) {
        let Some(quiet_period) = self.quiescence.quiet_period else { return };
        self.quiescence.next_check_at = self.now + quiet_period;
        let heartbeat_cutoff = SimTime(self.now.0 - quiet_period.0 / 2);
        if self.quiescence.degrading_fault_count == 0
            && self.views.all_agree()
            && (0..self.node_count as u32).map(NodeId).all(|node| !self.is_about_to_suspect(node, heartbeat_cutoff))
        {
            self.quiescence.quiescent_since = Some(self.now);
            self.shared.quiescent_links.skips_rounds = true;
        }
    }

    /// Returns whether the phi detector of `node` still trusts a peer from which it has received no heartbeat since
    /// `since`.
    fn is_about_to_suspect(&mut self, node: NodeId, since: SimTime) -> bool {
        if !self.processes.is_up(node) || !matches!(self.config.node.detector, Detector::Phi { .. }) {
            return false;
        }
        let placement = self.node_placement(node);
        let monitored = placement.monitored_nodes(self.config.node.monitors_joiners());
        let monitor = &self.nodes[node.index()];
        let is_silent =
            |&peer: &NodeId| peer != node && monitor.trusts(peer) && monitor.last_heard_at(peer) < Some(since);
        monitored.contains(&node) && monitored.iter().any(is_silent)
    }

    /// Ends quiescence because a fault is about to begin or end, and keeps count of the faults that rule out
    /// quiescence.
    pub(super) fn end_quiescence_for_fault(&mut self, fault: &Fault, begins: bool) {
        // Rounds may be skipped only while it is certain whether each heartbeat would arrive in time.
        if fault.facts().delays_messages() {
            let count = &mut self.quiescence.degrading_fault_count;
            *count = if begins { *count + 1 } else { *count - 1 };
        }
        self.end_quiescence();
    }

    /// Ends quiescence because the cluster changes, and schedules the postponed rounds again.
    pub(super) fn end_quiescence(&mut self) {
        let Some(quiet_period) = self.quiescence.quiet_period else { return };
        self.quiescence.next_check_at = self.now + quiet_period;
        let Some(since) = self.quiescence.quiescent_since.take() else { return };
        self.shared.quiescent_links.skips_rounds = false;
        self.resume_repair();
        let skipped_time = self.now.since(since);
        for node in (0..self.node_count).filter(|&node| self.processes.is_up(NodeId(node as u32))) {
            self.nodes[node].skip_heartbeats(self.now, skipped_time);
        }
        for round in std::mem::take(&mut self.quiescence.skipped) {
            let period = match round.timer {
                BackgroundTimer::Gossip => self.config.node.membership.gossip_every,
                BackgroundTimer::Probe => probe_period(&self.config.node),
                _ => None,
            };
            // Heartbeats resume where they stopped. Other rounds keep their phase, which may be the result of an
            // earlier fault.
            let delay =
                period.map_or(skipped_time, |period| Span(self.now.since(round.due_at).0.next_multiple_of(period.0)));
            self.resume_round(round, delay);
        }
    }
}
