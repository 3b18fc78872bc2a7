//! Records a run's faults for the other audits. Checks that every lost message, and every stalled membership change, is
//! explained by a fault, a script or the network's configuration.

use super::step::AuditContext;
use crate::check::checker::{is_cut_between, stalled_until};
use crate::check::properties::Property;
use crate::cluster::config::{Action, Fault, RunConfig};
use crate::cluster::observation::{FinalState, Header, Reception};
use crate::kernel::ids::{Endpoint, NodeId};
use crate::kernel::time::{SimTime, Span};
use crate::measure::humanize::timestamp;
use crate::network::{DropReason, MessageFate};
use crate::node::message::Message;
use crate::ring::Placement;

/// Time without progress after which a membership change has stalled. Exceeds every transfer timeout.
const STALL_TIMEOUT: Span = Span::from_secs(45);
/// Gossip rounds allowed for a change to reach all nodes.
const GOSSIP_SPREAD_ROUNDS: u64 = 30;

/// An active or ended fault.
struct FaultRecord {
    step: u32,
    ended_at: Option<SimTime>,
}

/// The faults injected so far.
pub(super) struct FaultLog {
    faults: Vec<FaultRecord>,
    /// Indices of the active entries in `faults`.
    active: Vec<usize>,
    crashed: Vec<bool>,
    /// Whether links lose messages without a fault.
    is_lossy: bool,
    /// When a fault last began or ended.
    changed_at: Option<SimTime>,
    /// When a view last changed or a transfer batch was acknowledged.
    pub membership_progress_at: SimTime,
    /// When the throttles will have released all transfer batches.
    pub throttled_until: SimTime,
}

fn fault_at_step(config: &RunConfig, step: u32) -> Option<&Fault> {
    match &config.steps[step as usize].action {
        Action::Fault(fault) => Some(fault),
        _ => None,
    }
}

fn loses_packets(config: &RunConfig, step: u32) -> bool {
    matches!(fault_at_step(config, step), Some(Fault::Link { degrade, .. }) if degrade.loss > 0.0)
}

impl FaultLog {
    pub(super) fn new(config: &RunConfig) -> FaultLog {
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

    pub(super) fn on_fault(&mut self, now: SimTime, step: u32, is_start: bool) {
        self.changed_at = Some(now);
        if is_start {
            self.active.push(self.faults.len());
            self.faults.push(FaultRecord { step, ended_at: None });
        } else if let Some(index) = self.active.iter().position(|&fault| self.faults[fault].step == step) {
            self.faults[self.active.remove(index)].ended_at = Some(now);
        }
    }

    pub(super) fn set_crashed(&mut self, node: NodeId, has_crashed: bool) {
        self.crashed[node.index()] = has_crashed;
    }

    /// Returns the most recently started fault's scenario step. Wipes take effect as they start.
    pub(super) fn latest_fault_step(&self) -> Option<u32> {
        self.faults.last().map(|fault| fault.step)
    }

    fn active_steps(&self) -> impl Iterator<Item = u32> + '_ {
        self.active.iter().map(|&fault| self.faults[fault].step)
    }

    /// Returns whether any fault has been active since `since`, or membership has ever changed.
    pub(super) fn is_disturbed_since(&self, since: SimTime) -> bool {
        !self.active.is_empty()
            || self.changed_at.is_some_and(|changed_at| changed_at >= since)
            || self.membership_progress_at > SimTime::ZERO
    }

    /// Returns whether `peer` is neither crashed nor partitioned from `node`.
    pub(super) fn is_reachable(&self, ctx: &AuditContext<'_>, node: NodeId, peer: NodeId) -> bool {
        let endpoint = Endpoint::node(node);
        let other = Endpoint::node(peer);
        let separates = |step| {
            is_cut_between(ctx.config, step, endpoint, other) || is_cut_between(ctx.config, step, other, endpoint)
        };
        !self.crashed[peer.index()] && !self.active.iter().any(|&fault| separates(self.faults[fault].step))
    }

    pub(super) fn on_sent(&self, ctx: &AuditContext<'_>, header: Header, message: &Message, fate: MessageFate) {
        if let Some(node) = header.from.as_node()
            && message.is_sent_by_host()
        {
            let is_down = self.crashed[node.index()] || self.changed_at == Some(ctx.now);
            require!(ctx, FailuresAreExplained, is_down, "refused or closed a connection although it had not crashed");
        }
        let has_cause = match fate {
            MessageFate::Deliver(_) | MessageFate::Twice(..) => return,
            MessageFate::Lost(DropReason::Script) => header.op.is_scripted(),
            MessageFate::Lost(DropReason::Cut) => {
                self.active_steps().any(|step| is_cut_between(ctx.config, step, header.from, header.to))
            }
            MessageFate::Lost(DropReason::Chance) => {
                !ctx.config.network.recovers_losses()
                    && (self.is_lossy || self.active_steps().any(|step| loses_packets(ctx.config, step)))
            }
        };
        require!(
            ctx,
            FailuresAreExplained,
            has_cause,
            "lost a message ({}) that no fault or configured loss explains",
            header.leg.name()
        );
    }

    pub(super) fn on_arrived(&self, ctx: &AuditContext<'_>, header: Header, sent_at: SimTime, reception: Reception) {
        let has_cause = match reception {
            Reception::Taken | Reception::ReceiverPaused => return,
            // A connection that retransmits drops its pending messages when abandoned.
            Reception::Stopped if ctx.config.network.recovers_losses() && self.is_lossy => true,
            Reception::Stopped => self.faults.iter().rev().any(|fault| {
                fault.ended_at.is_none_or(|ended_at| stalled_until(ctx.config, fault.step, ended_at) >= sent_at)
                    && (is_cut_between(ctx.config, fault.step, header.from, header.to)
                        || ctx.config.network.recovers_losses() && loses_packets(ctx.config, fault.step))
            }),
            // A paused process loses its inbox as soon as it crashes.
            Reception::ReceiverDown => {
                header.to.as_node().is_some_and(|node| self.crashed[node.index()]) || self.changed_at == Some(ctx.now)
            }
        };
        require!(
            ctx,
            FailuresAreExplained,
            has_cause,
            "lost an in-flight message ({}) that no fault explains",
            header.leg.name()
        );
    }

    /// Checks that a pending membership change progresses, unless the network is lossy or has limited bandwidth, or a
    /// fault other than a crash of dispensable nodes is active.
    pub(super) fn check_membership_progress(&self, ctx: &AuditContext<'_>, ending: &FinalState<'_>) {
        let config = ctx.protocol();
        let (Some(placement), Some(period)) = (ending.placement, config.membership.gossip_every) else { return };
        // A policy may need any number of rounds to spread a change.
        if config.gossip_peers.is_some() {
            return;
        }
        let timeout = Span(STALL_TIMEOUT.0.max(GOSSIP_SPREAD_ROUNDS * period.0))
            + config.transfer.wait
            + config
                .membership
                .handoff_ticks
                .map_or(Span::ZERO, |ticks| ticks.time_for(placement.ring.segments() as usize))
            + config.detector.announces_within().unwrap_or_default();
        let since = self.membership_progress_at.max(self.throttled_until).max(self.changed_at.unwrap_or_default());
        let stall_ends =
            self.faults.iter().filter_map(|fault| Some(stalled_until(ctx.config, fault.step, fault.ended_at?)));
        let since = stall_ends.fold(since, SimTime::max);
        let are_faults_harmless = self.active_steps().all(|step| match fault_at_step(ctx.config, step) {
            Some(Fault::Crash { nodes, .. }) => nodes.iter().all(|node| is_dispensable(placement, *node)),
            _ => false,
        });
        let is_unimpeded = !self.is_lossy && ctx.config.network.bandwidth.is_none() && are_faults_harmless;
        if !placement.pending.is_empty() && is_unimpeded && ctx.now > since + timeout {
            let text = format!("a membership change has made no progress since {}", timestamp(since));
            ctx.report_cluster_violation(Property::MovesComplete, text);
        }
    }
}

/// Returns whether `node` is leaving, or is neither a member nor joining.
fn is_dispensable(placement: &Placement, node: NodeId) -> bool {
    let gains_ranges = placement.step.as_ref().is_some_and(|step| step.gainers.contains(&node));
    placement.leaving.contains(&node) || (!placement.ring.is_member(node) && !gains_ranges)
}
