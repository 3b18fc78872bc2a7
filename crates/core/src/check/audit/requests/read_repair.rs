//! Audits read repair (Dynamo §5): each stale responder receives its missing versions in one message, and no other
//! replica is repaired.

use super::targets::TargetState;
use super::{InFlightRequest, SharedRequestState};
use crate::check::audit::step::{AuditContext, AuditedStep};
use crate::check::properties::Property;
use crate::kernel::ids::NodeId;
use crate::measure::humanize::timestamp;
use crate::protocol::config::{RepairMode, StandIns};
use crate::protocol::operation::Outcome;
use crate::version::siblings::difference_by_ptr;
use crate::version::{Siblings, Version};

/// The repair rate's tolerance, in standard deviations. Chance alone does not exceed it.
const MAX_STD_DEVS: f64 = 7.0;

/// Audits one read's repairs.
#[derive(Default)]
pub(super) struct ReadRepairAudit {
    /// Repairs not yet checked against the responses.
    sent: Vec<(NodeId, Vec<Version>)>,
    /// Repairs that block the reply.
    unacknowledged: Vec<(NodeId, Version)>,
    /// Whether the read was sampled for repair, once known.
    is_sampled: Option<bool>,
    /// The number of responses that arrived before the wait for late responses was over.
    timely_responses: usize,
}

impl ReadRepairAudit {
    pub(super) fn on_ack(&mut self, from: NodeId, version: &Version) {
        let index = self.unacknowledged.iter().position(|(node, sent)| *node == from && sent == version);
        index.map(|index| self.unacknowledged.swap_remove(index));
    }

    pub(super) fn is_awaiting_acks(&self) -> bool {
        !self.unacknowledged.is_empty()
    }
}

impl InFlightRequest {
    fn stand_in_owner(&self, node: NodeId) -> Option<NodeId> {
        self.targets.iter().find(|target| target.node == node).and_then(|target| target.owner)
    }

    /// Returns whether every stand-in's owner is known. Read messages do not name the owner.
    fn are_roles_known(&self) -> bool {
        self.targets.is_basic_quorum || self.targets.iter().all(|target| target.owner.is_none())
    }

    pub(super) fn on_repair(
        &mut self,
        step: &AuditedStep<'_>,
        (to, owner): (NodeId, Option<NodeId>),
        versions: &[Version],
    ) {
        let has_correct_role = !self.are_roles_known() || owner == self.stand_in_owner(to);
        require!(
            step,
            StaleReplicasAreRepaired,
            has_correct_role,
            "sent a read repair to {} with the wrong role (owner or stand-in)",
            step.names().node(to)
        );
        self.repairs.sent.push((to, versions.to_vec()));
        if self.reply.is_none() {
            let is_blocking = step.protocol().read_repair.is_some_and(|repair| repair.mode == RepairMode::Blocking);
            require!(
                step,
                StaleReplicasAreRepaired,
                is_blocking,
                "repaired {} before replying although read repair is not blocking",
                step.names().key(self.key)
            );
            self.repairs.unacknowledged.push((to, versions[0].clone()));
        }
    }

    /// Checks that a blocking read has repaired its quorum.
    pub(super) fn before_reply(&mut self, step: &AuditedStep<'_>, merged: &Siblings, has_quorum: bool) {
        let name = step.names().key(self.key);
        require!(
            step,
            StaleReplicasAreRepaired,
            !self.repairs.is_awaiting_acks(),
            "replied to a read of {name} before the blocking read repair had finished"
        );
        let count = self.responses_in_reply.unwrap_or(0);
        let is_blocking = step.protocol().read_repair.is_some_and(|repair| repair.mode == RepairMode::Blocking);
        if is_blocking && has_quorum {
            self.check_repairs(step, count);
        }
        if !std::mem::take(&mut self.repairs.sent).is_empty() {
            for (_, returned) in &mut self.responses[..count] {
                *returned = merged.clone();
            }
        }
    }

    /// Checks that, after replying, a read waits the configured time for late responses and then repairs.
    pub(super) fn after_reply(&mut self, step: &AuditedStep<'_>, is_pending: bool, shared: &mut SharedRequestState) {
        let Some((Outcome::Ok, replied_at)) = self.reply else { return };
        let name = step.names().key(self.key);
        let repair = step.protocol().read_repair;
        if repair.is_some_and(|repair| step.now <= replied_at + repair.wait) {
            self.repairs.timely_responses = self.responses.len();
        }
        if is_pending {
            return require!(
                step,
                StaleReplicasAreRepaired,
                self.repairs.sent.is_empty(),
                "repaired {name} while still waiting for late responses"
            );
        }
        if !self.are_roles_known() {
            return;
        }
        // A read that was not sampled may stay open for longer than the wait. Counting the stale responses that it then
        // receives would bias the repair rate.
        let may_be_unsampled = self.repairs.sent.is_empty() && repair.is_some_and(|repair| repair.chance < 1.0);
        self.check_repairs(step, if may_be_unsampled { self.repairs.timely_responses } else { self.responses.len() });
        let Some(repair) = repair else { return };
        shared.stale_reads += u64::from(self.repairs.is_sampled.is_some());
        shared.repairing_reads += u64::from(self.repairs.is_sampled == Some(true));
        if repair.chance >= 1.0 || self.repairs.is_sampled == Some(true) {
            let due = replied_at + repair.wait;
            let is_waiting = self.targets.iter().any(|target| target.state == TargetState::Waiting);
            let is_early = is_waiting && step.now < due && self.deadline.is_none_or(|deadline| step.now < deadline);
            let is_on_time = !is_early && !step.is_overdue(due);
            require!(
                step,
                TimeoutsAreKept,
                is_on_time,
                "stopped waiting for late responses for {name} at the wrong time (expected {})",
                timestamp(due)
            );
        }
    }

    /// Compares the sent repairs with the versions missing from the first `count` responses.
    fn check_repairs(&mut self, step: &AuditedStep<'_>, count: usize) {
        let responses = &self.responses[..count];
        let repair = step.protocol().read_repair;
        if self.repairs.sent.is_empty()
            && (repair.is_none() || responses.iter().all(|(_, returned)| returned.same(&responses[0].1)))
        {
            return;
        }
        let merged = Siblings::merged(step.scheme(), responses.iter().map(|(_, returned)| returned));
        let mut expected_repairs: Vec<(NodeId, Vec<Version>)> = Vec::new();
        for (node, returned) in responses {
            let is_repairable = self.stand_in_owner(*node).is_none_or(|owner| {
                repair.is_some_and(|repair| repair.stand_ins == StandIns::Repaired)
                    && responses.iter().all(|(other, _)| *other != owner)
            });
            let is_missing = |version: &&Version| returned.iter().all(|other| other.hash() != version.hash());
            let versions: Vec<Version> = difference_by_ptr(&merged, returned).filter(is_missing).cloned().collect();
            if is_repairable && !versions.is_empty() {
                expected_repairs.push((*node, versions));
            }
        }
        let sent = &self.repairs.sent;
        let names = step.names();
        let is_sampled = repair.is_some_and(|repair| repair.chance >= 1.0) || !sent.is_empty();
        if !self.are_roles_known() {
            return;
        }
        for entry @ (node, _) in sent {
            let is_needed = repair.is_some() && expected_repairs.contains(entry);
            require!(
                step,
                StaleReplicasAreRepaired,
                is_needed,
                "sent an unnecessary read repair to {}",
                names.node(*node)
            );
        }
        if is_sampled || self.repairs.is_sampled == Some(true) {
            for entry @ (node, _) in &expected_repairs {
                let is_sent = sent.contains(entry);
                require!(
                    step,
                    StaleReplicasAreRepaired,
                    is_sent,
                    "did not repair the stale replica {} after a read of {}",
                    names.node(*node),
                    names.key(self.key)
                );
            }
        }
        if !expected_repairs.is_empty() {
            self.repairs.is_sampled = Some(is_sampled);
        }
    }
}

impl SharedRequestState {
    /// Checks that the repair rate matches the configured probability.
    pub(crate) fn check_read_repair_rate(&self, ctx: &AuditContext<'_>) {
        let Some(chance) = ctx.protocol().read_repair.map(|repair| repair.chance) else { return };
        let stale_reads = self.stale_reads;
        let repairing_reads = self.repairing_reads;
        let std_dev = (stale_reads as f64 * chance * (1.0 - chance)).sqrt();
        if (repairing_reads as f64 - stale_reads as f64 * chance).abs() > MAX_STD_DEVS * (std_dev + 1.0) {
            let text = format!(
                "{repairing_reads} of {stale_reads} reads that found stale replicas repaired them, but the \
                 configured probability is {chance}"
            );
            ctx.report_cluster_violation(Property::StaleReplicasAreRepaired, text);
        }
    }
}
