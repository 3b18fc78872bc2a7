//! The faults of a run: every lost message has one as its cause, and without one a membership change does not stall.

use super::step::AuditContext;
use crate::check::judge::{is_cut_between, stalled_until};
use crate::check::properties::Property;
use crate::cluster::config::{Action, Fault, RunConfig};
use crate::cluster::observation::{Ending, Header, Reception};
use crate::kernel::ids::{Endpoint, NodeId};
use crate::kernel::time::{SimTime, Span};
use crate::measure::humanize::timestamp;
use crate::network::{DropReason, MessageFate};
use crate::node::message::Message;
use crate::ring::Placement;

/// A change that has made no progress for so long has stalled. It exceeds every timeout of transfers.
const STALL: Span = Span::from_secs(45);
/// Rounds of gossip in which all nodes learn a change.
const ROUNDS: u64 = 30;

/// A fault that has begun.
struct Begun {
    step: u32,
    ended_at: Option<SimTime>,
}

/// The faults so far.
pub(super) struct FaultLog {
    faults: Vec<Begun>,
    /// The places of those that are active.
    active: Vec<usize>,
    crashed: Vec<bool>,
    /// Whether links lose messages without a fault.
    is_lossy: bool,
    /// When a fault last began or ended.
    changed_at: Option<SimTime>,
    /// When a view last changed, or a batch of a transfer was acknowledged.
    pub membership_progress_at: SimTime,
    /// By when the throttles have let all batches of transfers through.
    pub throttled_until: SimTime,
}

fn fault_of(config: &RunConfig, step: u32) -> Option<&Fault> {
    match &config.steps[step as usize].action {
        Action::Fault(fault) => Some(fault),
        _ => None,
    }
}

fn loses_packets(config: &RunConfig, step: u32) -> bool {
    matches!(fault_of(config, step), Some(Fault::Link { degrade, .. }) if degrade.loss > 0.0)
}

impl FaultLog {
    pub fn new(config: &RunConfig) -> FaultLog {
        FaultLog {
            faults: Vec::new(),
            active: Vec::new(),
            crashed: vec![false; config.node_names.len()],
            is_lossy: config.network.loss > 0.0 || config.network.links.iter().any(|link| link.loss.is_some()),
            changed_at: None,
            membership_progress_at: SimTime::ZERO,
            throttled_until: SimTime::ZERO,
        }
    }

    pub fn on_fault(&mut self, now: SimTime, step: u32, begins: bool) {
        self.changed_at = Some(now);
        if begins {
            self.active.push(self.faults.len());
            self.faults.push(Begun { step, ended_at: None });
        } else if let Some(place) = self.active.iter().position(|&fault| self.faults[fault].step == step) {
            self.faults[self.active.remove(place)].ended_at = Some(now);
        }
    }

    pub fn set_crashed(&mut self, node: NodeId, has_crashed: bool) {
        self.crashed[node.index()] = has_crashed;
    }

    /// The step of the fault that began last. A wipe happens as it begins.
    pub fn latest_fault_step(&self) -> Option<u32> {
        self.faults.last().map(|fault| fault.step)
    }

    fn active_steps(&self) -> impl Iterator<Item = u32> + '_ {
        self.active.iter().map(|&fault| self.faults[fault].step)
    }

    /// Whether a fault has been active at some time since this one, or the members have ever changed.
    pub fn is_disturbed_since(&self, since: SimTime) -> bool {
        !self.active.is_empty()
            || self.changed_at.is_some_and(|at| at >= since)
            || self.membership_progress_at > SimTime::ZERO
    }

    /// Whether a peer has not crashed, and no cut lies between it and a node.
    pub fn is_reachable(&self, at: &AuditContext<'_>, node: NodeId, peer: NodeId) -> bool {
        let endpoint = Endpoint::node(node);
        let other = Endpoint::node(peer);
        let cuts =
            |step| is_cut_between(at.config, step, endpoint, other) || is_cut_between(at.config, step, other, endpoint);
        !self.crashed[peer.index()] && !self.active.iter().any(|&fault| cuts(self.faults[fault].step))
    }

    pub fn on_sent(&self, at: &AuditContext<'_>, header: Header, message: &Message, fate: MessageFate) {
        if let Some(node) = header.from.as_node()
            && message.is_sent_by_host()
        {
            let is_down = self.crashed[node.index()] || self.changed_at == Some(at.now);
            require!(at, FailuresAreExplained, is_down, "refused or closed a connection without having crashed");
        }
        let has_cause = match fate {
            MessageFate::Deliver(_) | MessageFate::Twice(..) => return,
            MessageFate::Lost(DropReason::Script) => header.op.is_scripted(),
            MessageFate::Lost(DropReason::Cut) => {
                self.active_steps().any(|step| is_cut_between(at.config, step, header.from, header.to))
            }
            MessageFate::Lost(DropReason::Chance) => {
                !at.config.network.recovers_losses()
                    && (self.is_lossy || self.active_steps().any(|step| loses_packets(at.config, step)))
            }
        };
        require!(at, FailuresAreExplained, has_cause, "lost a message ({}) without a cause", header.leg.name());
    }

    pub fn on_arrived(&self, at: &AuditContext<'_>, header: Header, sent_at: SimTime, end: Reception) {
        let has_cause = match end {
            Reception::Taken | Reception::ReceiverPaused => return,
            // A connection that recovers losses drops what it holds when it is given up.
            Reception::Stopped if at.config.network.recovers_losses() && self.is_lossy => true,
            Reception::Stopped => self.faults.iter().rev().any(|fault| {
                fault.ended_at.is_none_or(|end| stalled_until(at.config, fault.step, end) >= sent_at)
                    && (is_cut_between(at.config, fault.step, header.from, header.to)
                        || at.config.network.recovers_losses() && loses_packets(at.config, fault.step))
            }),
            // The inbox of a paused process is lost as its crash begins.
            Reception::ReceiverDown => {
                header.to.as_node().is_some_and(|node| self.crashed[node.index()]) || self.changed_at == Some(at.now)
            }
        };
        require!(
            at,
            FailuresAreExplained,
            has_cause,
            "lost a message ({}) in flight without a cause",
            header.leg.name()
        );
    }

    /// A pending change makes progress unless a fault keeps it from the nodes that stay.
    pub fn check_membership_progress(&self, at: &AuditContext<'_>, ending: &Ending<'_>) {
        let config = at.protocol();
        let (Some(placement), Some(period)) = (ending.placement, config.membership.gossip_every) else { return };
        let patience = Span(STALL.0.max(ROUNDS * period.0))
            + config.transfer.wait
            + config
                .membership
                .handoff_ticks
                .map_or(Span::ZERO, |ticks| ticks.time_for(placement.ring.segments() as usize))
            + config.detector.announces_within().unwrap_or_default();
        let since = self.membership_progress_at.max(self.throttled_until).max(self.changed_at.unwrap_or_default());
        let stalls = self.faults.iter().filter_map(|fault| Some(stalled_until(at.config, fault.step, fault.ended_at?)));
        let since = stalls.fold(since, SimTime::max);
        let are_faults_harmless = self.active_steps().all(|step| match fault_of(at.config, step) {
            Some(Fault::Crash { nodes, .. }) => nodes.iter().all(|node| is_dispensable(placement, *node)),
            _ => false,
        });
        let is_free = !self.is_lossy && at.config.network.bandwidth.is_none() && are_faults_harmless;
        if !placement.pending.is_empty() && is_free && at.now > since + patience {
            let text = format!("a membership change has made no progress since {}", timestamp(since));
            at.report_cluster_violation(Property::MovesComplete, text);
        }
    }
}

/// Whether a node is leaving, or is neither a member nor about to become one.
fn is_dispensable(placement: &Placement, node: NodeId) -> bool {
    let gains_ranges = placement.step.as_ref().is_some_and(|step| step.gainers.contains(&node));
    placement.leaving.contains(&node) || (!placement.ring.is_member(node) && !gains_ranges)
}
