//! Read repair (Dynamo §5): every replica that answered with less than the others gets what it lacks in one message,
//! and no other does.

use super::targets::TargetState;
use super::{Open, SharedRequestState};
use crate::check::audit::step::{AuditContext, AuditedStep};
use crate::check::properties::Property;
use crate::kernel::ids::NodeId;
use crate::measure::humanize::timestamp;
use crate::protocol::config::{RepairMode, StandIns};
use crate::protocol::operation::Outcome;
use crate::version::siblings::difference_by_ptr;
use crate::version::{Siblings, Version};

/// So many standard deviations do not happen by chance.
const DEVIATIONS: f64 = 7.0;

/// The repairs of one read.
#[derive(Default)]
pub(super) struct ReadRepairAudit {
    /// Those that have not been compared with the answers.
    sent: Vec<(NodeId, Vec<Version>)>,
    /// Those that the reply waits for.
    unacknowledged: Vec<(NodeId, Version)>,
    /// Whether the read repairs, once that has shown.
    is_drawn: Option<bool>,
}

impl ReadRepairAudit {
    pub fn on_ack(&mut self, from: NodeId, version: &Version) {
        let place = self.unacknowledged.iter().position(|(node, sent)| *node == from && sent == version);
        place.map(|place| self.unacknowledged.swap_remove(place));
    }

    pub fn is_awaiting_acks(&self) -> bool {
        !self.unacknowledged.is_empty()
    }
}

impl Open {
    fn owner_behind(&self, node: NodeId) -> Option<NodeId> {
        self.targets.iter().find(|target| target.node == node).and_then(|target| target.owner)
    }

    /// Whether the owner behind every stand-in is known. A read does not name it.
    fn knows_roles(&self) -> bool {
        self.targets.is_basic_quorum || self.targets.iter().all(|target| target.owner.is_none())
    }

    pub(super) fn on_repair(
        &mut self,
        at: &AuditedStep<'_>,
        (to, owner): (NodeId, Option<NodeId>),
        versions: &[Version],
    ) {
        let has_role = !self.knows_roles() || owner == self.owner_behind(to);
        require!(at, StaleReplicasAreRepaired, has_role, "repaired {} in the wrong role", at.names().node(to));
        self.repairs.sent.push((to, versions.to_vec()));
        if self.reply.is_none() {
            let blocks = at.protocol().read_repair.is_some_and(|repair| repair.mode == RepairMode::Blocking);
            require!(at, StaleReplicasAreRepaired, blocks, "repaired {} before its reply", at.names().key(self.key));
            self.repairs.unacknowledged.push((to, versions[0].clone()));
        }
    }

    /// A blocking read has repaired its quorum.
    pub(super) fn before_reply(&mut self, at: &AuditedStep<'_>, merged: &Siblings, is_met: bool) {
        let name = at.names().key(self.key);
        require!(
            at,
            StaleReplicasAreRepaired,
            !self.repairs.is_awaiting_acks(),
            "replied for {name} before its repairs were done"
        );
        let count = self.gathered.unwrap_or(0);
        let blocks = at.protocol().read_repair.is_some_and(|repair| repair.mode == RepairMode::Blocking);
        if blocks && is_met {
            self.compare_repairs(at, count);
        }
        if !std::mem::take(&mut self.repairs.sent).is_empty() {
            for (_, held) in &mut self.answers[..count] {
                *held = merged.clone();
            }
        }
    }

    /// A read that has replied waits for late answers as long as configured, and then repairs.
    pub(super) fn after_reply(&mut self, at: &AuditedStep<'_>, is_open: bool, shared: &mut SharedRequestState) {
        let Some((Outcome::Ok, replied_at)) = self.reply else { return };
        let name = at.names().key(self.key);
        if is_open {
            return require!(at, StaleReplicasAreRepaired, self.repairs.sent.is_empty(), "repaired {name} too early");
        }
        if !self.knows_roles() {
            return;
        }
        self.compare_repairs(at, self.answers.len());
        let Some(repair) = at.protocol().read_repair else { return };
        shared.stale_reads += u64::from(self.repairs.is_drawn.is_some());
        shared.repairing_reads += u64::from(self.repairs.is_drawn == Some(true));
        if repair.chance >= 1.0 || self.repairs.is_drawn == Some(true) {
            let due = replied_at + repair.wait;
            let is_waiting = self.targets.iter().any(|target| target.state == TargetState::Waiting);
            let is_early = is_waiting && at.now < due && self.deadline.is_none_or(|deadline| at.now < deadline);
            let is_kept = !is_early && !at.is_overdue(due);
            require!(
                at,
                TimeoutsAreKept,
                is_kept,
                "ended its wait for late answers on {name}, due at {}",
                timestamp(due)
            );
        }
    }

    /// Compares the repairs that were sent with what the first so many answers lack.
    fn compare_repairs(&mut self, at: &AuditedStep<'_>, count: usize) {
        let answers = &self.answers[..count];
        let repair = at.protocol().read_repair;
        if self.repairs.sent.is_empty()
            && (repair.is_none() || answers.iter().all(|(_, held)| held.same(&answers[0].1)))
        {
            return;
        }
        let merged = Siblings::merged(at.scheme(), answers.iter().map(|(_, held)| held));
        let mut lacking: Vec<(NodeId, Vec<Version>)> = Vec::new();
        for (node, held) in answers {
            let is_repaired = self.owner_behind(*node).is_none_or(|owner| {
                repair.is_some_and(|repair| repair.stand_ins == StandIns::Repaired)
                    && answers.iter().all(|(other, _)| *other != owner)
            });
            let lacks = |version: &&Version| held.iter().all(|held| held.hash() != version.hash());
            let versions: Vec<Version> = difference_by_ptr(&merged, held).filter(lacks).cloned().collect();
            if is_repaired && !versions.is_empty() {
                lacking.push((*node, versions));
            }
        }
        let sent = &self.repairs.sent;
        let names = at.names();
        let is_drawn = repair.is_some_and(|repair| repair.chance >= 1.0) || !sent.is_empty();
        if !self.knows_roles() {
            return;
        }
        for entry @ (node, _) in sent {
            let is_needed = repair.is_some() && lacking.contains(entry);
            require!(at, StaleReplicasAreRepaired, is_needed, "repaired {} without need", names.node(*node));
        }
        if is_drawn || self.repairs.is_drawn == Some(true) {
            for entry @ (node, _) in &lacking {
                let is_sent = sent.contains(entry);
                require!(
                    at,
                    StaleReplicasAreRepaired,
                    is_sent,
                    "left {} stale for {}",
                    names.node(*node),
                    names.key(self.key)
                );
            }
        }
        if !lacking.is_empty() {
            self.repairs.is_drawn = Some(is_drawn);
        }
    }
}

impl SharedRequestState {
    /// The share of reads that repair is the configured chance.
    pub fn check_read_repair_rate(&self, at: &AuditContext<'_>) {
        let Some(chance) = at.protocol().read_repair.map(|repair| repair.chance) else { return };
        let all = self.stale_reads;
        let some = self.repairing_reads;
        let spread = (all as f64 * chance * (1.0 - chance)).sqrt();
        if (some as f64 - all as f64 * chance).abs() > DEVIATIONS * (spread + 1.0) {
            let text = format!("{some} of {all} reads that found stale replicas repaired them; the chance is {chance}");
            at.report_cluster_violation(Property::StaleReplicasAreRepaired, text);
        }
    }
}
