//! Generates the successors of an execution that lose messages.
//!
//! Each lost message counts as a fault, and so does a node whose links lose everything. If one fault could lose any
//! subset of a node's messages, a typical search would need hundreds of times as many executions.

use dynamo_sim_core::network::Leg;
use dynamo_sim_core::workload::OpKind;
use dynamo_sim_scenario::generate::FaultKind;

use super::execution::{Choice, OutageKind};
use super::quorums::mask_contains;
use super::schedules::Operation;
use super::state::State;
use super::successors::{Choices, Successors};

const LOSSY_LEGS: [Leg; 5] = [Leg::WriteRequest, Leg::WriteAck, Leg::ReadRequest, Leg::ReadRepair, Leg::Forward];

impl Successors<'_> {
    /// Returns the ways to lose more messages of the last operation. The first choice of each is the loss.
    pub(super) fn message_losses(&self, start_state: &State, node_hashes: &[u64]) -> Vec<Choices> {
        let Some((operation, via)) = self.execution.last_phase().operation else { return Vec::new() };
        if self.is_covered_without_faults(operation) || self.is_contact_disconnected() {
            return Vec::new();
        }
        let has_link_faults = |node: usize| self.case.participants[node].faults.contains(FaultKind::Link);
        let mut alternatives = Vec::new();
        let among = if self.prunes { self.report.contacted() | 1 << via } else { self.all_nodes() };
        for node in self.distinct_nodes(among & !self.unreachable_nodes(), node_hashes) {
            if self.is_irrelevant_to_last_read(start_state, node) || !has_link_faults(node) && !has_link_faults(via) {
                continue;
            }
            let mut losses = Vec::new();
            for leg in LOSSY_LEGS {
                if mask_contains(self.report.messages(leg), node) && self.may_lose(operation, leg, node) {
                    losses.push(Choice::Lost(leg, node));
                }
            }
            if self.may_lose_confirmation(operation, via, node) {
                losses.push(Choice::ConfirmationLost(node));
            }
            for loss in losses {
                alternatives.extend(self.loss_variants(operation, via, node, loss));
            }
            if has_link_faults(node) && self.may_add_outage(node) {
                for onset in self.onsets() {
                    alternatives.push(vec![Choice::Unreachable { node, kind: OutageKind::Disconnected, onset }]);
                }
            }
        }
        alternatives
    }

    /// Returns whether the last operation goes to a node whose links lose everything.
    pub(super) fn is_contact_disconnected(&self) -> bool {
        let Some((_, via)) = self.execution.last_phase().operation else { return false };
        self.outages.iter().any(|outage| outage.node == via && outage.kind == OutageKind::Disconnected)
    }

    fn may_lose(&self, operation: Operation, leg: Leg, node: usize) -> bool {
        let choices = &self.execution.last_phase().choices;
        if choices.contains(&Choice::Lost(leg, node)) || choices.contains(&Choice::Late(leg, node)) {
            return false;
        }
        match leg {
            _ if !self.prunes => true,
            // Late messages decide which replicas are repaired, so a repair may be lost after they have been chosen.
            Leg::ReadRepair => !self.is_last_read && Some(node) != self.report.coordinator,
            // A second fault at the same node adds nothing, unless the two affect the two requests of an update.
            _ => !self.has_late_messages() && (!self.is_faulty(node) || operation.kind == OpKind::Update),
        }
    }

    /// Unlike most faults, a lost confirmation may be added to an operation that has late messages. It is scripted as a
    /// link fault, which also drops the coordinator's on-time messages to the contacted node.
    fn may_lose_confirmation(&self, operation: Operation, via: usize, node: usize) -> bool {
        let may_confirm = self.report.coordinator == Some(node) && node != via && operation.kind != OpKind::Get;
        let is_lost = self.execution.last_phase().choices.contains(&Choice::ConfirmationLost(node));
        may_confirm && !is_lost && !self.is_faulty(node)
    }

    fn loss_variants(&self, operation: Operation, via: usize, node: usize, loss: Choice) -> Vec<Choices> {
        let mut variants = vec![vec![loss]];
        let late_write = Choice::Late(Leg::WriteRequest, via);
        let also_drops_write = loss == Choice::ConfirmationLost(node)
            && mask_contains(self.report.messages(Leg::WriteRequest), via)
            && !self.execution.last_phase().choices.contains(&late_write);
        if also_drops_write {
            variants.push(vec![loss, late_write]);
        }
        if self.may_relay(operation, node) && !matches!(loss, Choice::Lost(Leg::WriteAck, _)) {
            variants.push(vec![loss, Choice::ForwardTo(node)]);
        }
        variants
    }
}
