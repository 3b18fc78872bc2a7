//! Generates the successors of an execution in which a fault begins or ends between the get and the put of an update.

use dynamo_sim_core::protocol::DiskFate;

use super::execution::{Choice, Execution, Onset, OpenOutage, OutageKind};
use super::quorums::mask_contains;
use super::schedules::NextStart;
use super::state::State;
use super::successors::{Choices, Successors};

impl Successors<'_> {
    /// Returns whether sparing the get or the put of an update from an outage could give a new result. If the outage
    /// did not disturb the get, it has acted as if it began afterwards.
    fn may_split_update(&self) -> bool {
        self.has_update_read() && (self.traffic.has_disturbed_read || !self.prunes)
    }

    fn has_update_read(&self) -> bool {
        self.traffic.update_read.is_some() && self.execution.updater(self.execution.phases.len() - 1).is_some()
    }

    /// Returns whether an outage may be the reason why the client avoids its usual node or region. Both requests of an
    /// update go to the same node, so such an outage must cover both.
    fn may_redirect_client(&self, kind: OutageKind) -> bool {
        let Some((operation, via)) = self.execution.last_phase().operation else { return false };
        let is_remote = !mask_contains(self.case.contacts[operation.client as usize], via);
        matches!(kind, OutageKind::Down(_)) && (is_remote || self.case.clients.role(operation.client).is_sticky())
    }

    /// Returns variants of the execution in which one of the last phase's outages begins only after the get.
    pub(super) fn postponed_outages(&self) -> Vec<Execution> {
        if !self.may_split_update() {
            return Vec::new();
        }
        let phase = self.execution.last_phase();
        let mut variants = Vec::new();
        for outage in phase.ordered_choices() {
            let Choice::Unreachable { node, kind, onset: Onset::Sudden } = outage else { continue };
            if phase.choices.contains(&Choice::ReachableAfterRead(node)) || self.may_redirect_client(kind) {
                continue;
            }
            let mut choices = phase.choices.clone();
            for choice in &mut choices {
                let is_same_outage = *choice == outage || choice.is_partition() && outage.is_partition();
                if is_same_outage && let Choice::Unreachable { onset, .. } = choice {
                    *onset = Onset::AfterRead;
                }
            }
            variants.push(self.execution.with_last_phase(|phase| phase.choices = choices));
        }
        variants
    }

    /// Returns the ways to end one outage after the get.
    pub(super) fn outage_endings(&self) -> Vec<Choices> {
        let has_succeeded = self.traffic.update_read.is_some_and(|read| read.has_succeeded);
        // The replicas agree during the first operation, so it does not matter which of them a get misses.
        let is_first_operation = self.execution.phases.len() == 2;
        if !self.may_split_update() || !has_succeeded || self.prunes && is_first_operation {
            return Vec::new();
        }
        let last_phase = self.execution.phases.len() - 1;
        let may_end = |outage: &&OpenOutage| {
            let began_after_read = outage.phase == last_phase && outage.onset == Onset::AfterRead;
            !began_after_read && !self.may_redirect_client(outage.kind)
        };
        let outages = self.outages.iter().filter(may_end);
        outages.map(|outage| outage.nodes(self.outages).map(Choice::ReachableAfterRead).collect()).collect()
    }

    /// Returns the ways in which a node may lose data after the get.
    ///
    /// Such a loss differs from one before or after the update only if it makes a coordinator forget the counter that
    /// it has just used for a concurrent write.
    pub(super) fn losses_after_read(&self, start_state: &State, node_hashes: &[u64]) -> Vec<Choices> {
        let is_concurrent =
            self.execution.operations().iter().rev().take(2).any(|operation| operation.next == NextStart::DuringUpdate);
        let may_reuse_counter = is_concurrent && self.scope.traits.has_inexact_clocks;
        if !self.has_update_read() || self.prunes && !may_reuse_counter {
            return Vec::new();
        }
        let mut alternatives = Vec::new();
        for node in self.distinct_nodes(self.all_nodes() & !self.unreachable_nodes(), node_hashes) {
            let is_relevant = if self.prunes {
                self.report.coordinator == Some(node)
            } else {
                is_concurrent || start_state.nodes[node].has_write
            };
            if !is_relevant || self.is_faulty(node) {
                continue;
            }
            let faults = self.case.participants[node].faults;
            if faults.has_wipe() {
                alternatives.push(vec![Choice::Wipe(node)]);
            }
            for disk in [DiskFate::TailLost, DiskFate::Lost] {
                if faults.has_crash(disk) {
                    alternatives.push(vec![Choice::Crash(node, disk)]);
                }
            }
        }
        alternatives
    }
}
