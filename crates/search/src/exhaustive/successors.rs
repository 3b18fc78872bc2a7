//! Generates the successors of an execution, which add faults or a wait to its last phase.
//!
//! A fault that cannot affect the outcome needs no execution. So faults target only messages that the run has sent, or
//! nodes that hold data for the key (Alvaro et al., "Lineage-driven Fault Injection", 2015). No fault kind substitutes
//! for another.

use dynamo_sim_core::check::{NodeMask, NodeState, ProbeReport};
use dynamo_sim_core::protocol::{DiskFate, StampClock};
use dynamo_sim_core::workload::OpKind;
use dynamo_sim_scenario::generate::FaultKind;
use dynamo_sim_scenario::spec::Versioning;

use super::cases::SearchCase;
use super::execution::{Choice, Execution, Onset, OpenOutage, OutageKind};
use super::faults::FaultKindSet;
use super::quorums::{mask_contains, mask_indices};
use super::schedules::Operation;
use super::scope::Scope;
use super::state::State;
use super::traffic::Traffic;

/// Choices that are made together.
pub(super) type Choices = Vec<Choice>;

/// An execution with the report of its run, from which its successors are generated.
pub(super) struct Successors<'a> {
    pub scope: &'a Scope,
    pub case: &'a SearchCase,
    pub execution: &'a Execution,
    pub report: &'a ProbeReport,
    pub traffic: &'a Traffic,
    pub outages: &'a [OpenOutage],
    /// Whether to skip executions that cannot differ from others. Only tests disable this.
    pub prunes: bool,
    /// Whether the last phase is a read of which only the result matters.
    pub is_last_read: bool,
    /// Whether no further operation follows.
    pub is_last_operation: bool,
}

impl Successors<'_> {
    /// Returns the first node for each distinct hash in `among`, or all of them without pruning.
    pub(super) fn distinct_nodes(&self, among: NodeMask, node_hashes: &[u64]) -> Vec<usize> {
        let mut nodes: Vec<usize> = Vec::new();
        for node in mask_indices(among) {
            if !self.prunes || !nodes.iter().any(|earlier| node_hashes[*earlier] == node_hashes[node]) {
                nodes.push(node);
            }
        }
        nodes
    }

    pub(super) fn all_nodes(&self) -> NodeMask {
        NodeMask::MAX >> (NodeMask::BITS as usize - self.case.nodes.len())
    }

    /// Returns the nodes that are unreachable.
    pub(super) fn unreachable_nodes(&self) -> NodeMask {
        self.outages.iter().fold(0, |mask, outage| mask | 1 << outage.node)
    }

    /// Returns the nodes affected by the last phase's choices that satisfy `predicate`.
    pub(super) fn affected_nodes(&self, predicate: impl Fn(Choice) -> bool) -> NodeMask {
        let mut nodes = 0;
        for choice in &self.execution.last_phase().choices {
            if let Some(node) = choice.node()
                && predicate(*choice)
            {
                nodes |= 1 << node;
            }
        }
        nodes
    }

    /// Returns whether the last operation is a final read that fault-free executions already try with every quorum.
    pub(super) fn is_covered_without_faults(&self, operation: Operation) -> bool {
        self.prunes && self.is_last_read && self.scope.any_quorum_may_answer(self.case, operation)
    }

    /// For the final read, a fault at a replica matters only if the replica holds a write that the read could then miss.
    pub(super) fn is_irrelevant_to_last_read(&self, start_state: &State, node: usize) -> bool {
        self.prunes && self.is_last_read && !start_state.nodes[node].has_write
    }

    /// To avoid duplicates, faults are normally not added to an operation that already has late messages.
    pub(super) fn has_late_messages(&self) -> bool {
        self.prunes && self.affected_nodes(|choice| matches!(choice, Choice::Late(..))) != 0
    }

    /// Returns whether a fault already affects `node` in the last phase, so that another would add nothing.
    pub(super) fn is_faulty(&self, node: usize) -> bool {
        self.prunes && mask_contains(self.affected_nodes(|choice| choice.fault_kind().is_some()), node)
    }

    /// Returns whether an outage may be added to the last operation. Outages are ended only after all have been chosen.
    fn may_add_outages(&self) -> bool {
        !self.has_late_messages() && self.affected_nodes(|choice| matches!(choice, Choice::ReachableAfterRead(_))) == 0
    }

    pub(super) fn may_add_outage(&self, node: usize) -> bool {
        self.may_add_outages() && !self.is_faulty(node)
    }

    /// Returns the outages that may be added to the last operation. Unless `may_add_fault` is set, only those that
    /// widen its partition are returned.
    pub(super) fn operation_outages(
        &self,
        start_state: &State,
        node_hashes: &[u64],
        may_add_fault: bool,
    ) -> Vec<Choices> {
        let Some((operation, via)) = self.execution.last_phase().operation else { return Vec::new() };
        let partition = self.execution.last_phase().choices.iter().find(|choice| choice.is_partition());
        if self.is_covered_without_faults(operation) || !self.may_add_outages() || !may_add_fault && partition.is_none()
        {
            return Vec::new();
        }
        let mut alternatives = Vec::new();
        let among = if self.prunes { self.report.contacted() | 1 << via } else { self.all_nodes() };
        for node in self.distinct_nodes(among & !self.unreachable_nodes(), node_hashes) {
            if self.is_irrelevant_to_last_read(start_state, node) || self.is_faulty(node) {
                continue;
            }
            let mut choices = Vec::new();
            if let Some(&Choice::Unreachable { kind, onset, .. }) = partition
                && self.may_partition(node, via)
            {
                choices.push(Choice::Unreachable { node, kind, onset });
            }
            if may_add_fault {
                let outages = self.node_outages(node, via, &start_state.nodes[node]);
                choices.extend(outages.filter(|choice| partition.is_none() || !choice.is_partition()));
            }
            for choice in choices {
                alternatives.push(vec![choice]);
                if self.may_relay(operation, node) {
                    alternatives.push(vec![choice, Choice::ForwardTo(node)]);
                }
            }
        }
        if partition.is_none() {
            alternatives.extend(self.isolating_partitions(via));
        }
        alternatives
    }

    /// Returns whether a write to a remote region may be relayed through `node`. A fault at that node would then keep
    /// the write from its whole region.
    pub(super) fn may_relay(&self, operation: Operation, node: usize) -> bool {
        let region = |index: usize| self.case.participants[index].region;
        let relays = || mask_indices(self.affected_nodes(|choice| matches!(choice, Choice::ForwardTo(_))));
        self.scope.traits.relays_writes
            && operation.kind != OpKind::Get
            && self.execution.last_phase().operation.is_some_and(|(_, via)| region(via) != region(node))
            && relays().into_iter().all(|relay| region(relay) != region(node))
    }

    fn may_partition(&self, node: usize, via: usize) -> bool {
        node != via && self.case.participants[node].faults.contains(FaultKind::Cut)
    }

    pub(super) fn onsets(&self) -> Vec<Onset> {
        let mut onsets = vec![Onset::Sudden];
        if self.scope.timing.detection_time.is_some() {
            onsets.push(Onset::Detected);
        }
        let is_write =
            self.execution.last_phase().operation.is_some_and(|(operation, _)| operation.kind != OpKind::Get);
        if is_write && self.scope.timing.time_past_hint_window.is_some() {
            onsets.push(Onset::PastHintWindow);
        }
        onsets
    }

    /// Returns the possible outages of `node`. A client never contacts a node that is down, and the contacted node
    /// `via` is always on the near side of a partition.
    fn node_outages(&self, node: usize, via: usize, state: &NodeState) -> impl Iterator<Item = Choice> {
        let faults = self.case.participants[node].faults;
        let mut kinds = Vec::new();
        if node != via {
            kinds.extend(self.distinct_crashes(faults, state).into_iter().map(OutageKind::Down));
        }
        if self.may_partition(node, via) {
            kinds.push(OutageKind::Partitioned);
        }
        if faults.contains(FaultKind::Pause) {
            kinds.push(OutageKind::Paused);
        }
        let onsets = if node == via { vec![Onset::Sudden] } else { self.onsets() };
        let mut outages = Vec::new();
        for kind in kinds {
            outages.extend(onsets.iter().map(|&onset| Choice::Unreachable { node, kind, onset }));
        }
        outages.into_iter()
    }

    /// Returns the allowed crashes that differ in the data that the node loses.
    pub(super) fn distinct_crashes(&self, faults: FaultKindSet, state: &NodeState) -> Vec<DiskFate> {
        let mut fates = Vec::new();
        for (disk, loses_more) in
            [(DiskFate::Kept, true), (DiskFate::TailLost, state.is_unflushed), (DiskFate::Lost, state.has_write)]
        {
            if faults.has_crash(disk) && (fates.is_empty() || loses_more || !self.prunes) {
                fates.push(disk);
            }
        }
        fates
    }

    /// Returns the partitions that isolate the contacted node.
    fn isolating_partitions(&self, via: usize) -> Vec<Choices> {
        let far = mask_indices(self.all_nodes() & !self.unreachable_nodes() & !(1 << via));
        let is_possible = self.case.participants[via].faults.contains(FaultKind::Cut) && !far.is_empty();
        let cut = |&onset: &Onset| {
            far.iter()
                .map(|&node| Choice::Unreachable { node, kind: OutageKind::Partitioned, onset })
                .collect::<Vec<_>>()
        };
        if is_possible { self.onsets().iter().map(cut).collect() } else { Vec::new() }
    }

    /// Returns the skews of the last write's clock: ahead if another write follows, and behind if one came before.
    pub(super) fn clock_skews(&self, has_later_write: bool) -> Choices {
        let Some((operation, via)) =
            self.execution.last_phase().operation.filter(|(operation, _)| operation.kind != OpKind::Get)
        else {
            return Vec::new();
        };
        let coordinator = self.report.coordinator.unwrap_or(via);
        let (node, may_be_skewed) = match &self.scope.spec.cluster.versioning {
            Versioning::LastWriteWins(stamps) if stamps.clock == StampClock::Client => {
                (None, self.scope.faults.may_skew(&self.case.clients.role(operation.client).group))
            }
            scheme => (
                Some(coordinator),
                scheme.keeps_one_version() && self.case.participants[coordinator].faults.contains(FaultKind::Skew),
            ),
        };
        if !may_be_skewed
            || self.execution.last_phase().choices.iter().any(|choice| matches!(choice, Choice::Skew { .. }))
        {
            return Vec::new();
        }
        let has_earlier_write =
            self.execution.operations().iter().filter(|operation| operation.kind != OpKind::Get).count() > 1;
        let directions = [(true, has_later_write), (false, has_earlier_write)];
        directions
            .into_iter()
            .filter(|(_, matters)| *matters)
            .map(|(is_ahead, _)| Choice::Skew { node, is_ahead })
            .collect()
    }

    /// Returns the faults that may be added to the last gap.
    pub(super) fn gap_faults(&self, node_hashes: &[u64]) -> Choices {
        let mut choices = Vec::new();
        let untouched = self.all_nodes() & !self.affected_nodes(|_| true);
        for node in self.distinct_nodes(if self.execution.phases.len() > 1 { untouched } else { 0 }, node_hashes) {
            let state = &self.report.nodes[node];
            let faults = self.case.participants[node].faults;
            let is_volatile = !self.prunes || state.is_unflushed || state.is_coordinating || state.has_hints;
            let matters = |disk: &DiskFate| is_volatile || state.has_write && *disk == DiskFate::Lost;
            choices.extend(
                self.distinct_crashes(faults, state).into_iter().filter(matters).map(|disk| Choice::Crash(node, disk)),
            );
            if faults.has_wipe() && (state.has_write || !self.prunes) {
                choices.push(Choice::Wipe(node));
            }
        }
        if let Some(joiner) = self.case.joiner
            && !self.has_join()
        {
            choices.push(Choice::Join(joiner));
        }
        choices
    }

    pub(super) fn has_join(&self) -> bool {
        self.case.joiner.is_some_and(|node| self.execution.choices().any(|choice| choice == Choice::Join(node)))
    }

    /// Returns whether hints or tombstones may expire, or a join may make progress.
    pub(super) fn is_time_sensitive(&self) -> bool {
        let timing = &self.scope.timing;
        let mut operations = self.execution.phases.iter().filter_map(|phase| phase.operation);
        let has_tombstones =
            timing.tombstone_lifetime.is_some() && operations.any(|(operation, _)| operation.kind == OpKind::Delete);
        timing.hint_lifetime.is_some() || has_tombstones || self.has_join()
    }

    /// Returns the non-fault choices for the last gap: waiting, or continuing one of the `open_outages`.
    pub(super) fn non_fault_gap_choices(&self, open_outages: &[OpenOutage]) -> Vec<Choices> {
        let touched = self.affected_nodes(|_| true);
        let mut alternatives = Vec::new();
        for outage in open_outages.iter().filter(|outage| !mask_contains(touched, outage.node)) {
            alternatives.push(outage.nodes(open_outages).map(Choice::StaysUnreachable).collect());
        }
        let tombstones_expire = self.scope.timing.tombstone_lifetime.is_some();
        let hints_expire = self.scope.timing.hint_lifetime.is_some();
        let is_pending = |state: &NodeState| {
            state.has_incoming_write
                || state.is_coordinating
                || state.has_tombstone && tombstones_expire
                || state.has_hints && hints_expire
        };
        let has_wait = self.execution.last_phase().choices.iter().any(|choice| matches!(choice, Choice::Wait(_)));
        if !has_wait && (self.report.nodes.iter().any(is_pending) || self.has_join()) {
            alternatives.push(vec![Choice::Wait(None)]);
        }
        alternatives
    }

    /// If the execution ends by waiting for a join to complete, returns variants with shorter waits: one for each
    /// moment at which a node's view of the membership changes.
    pub(super) fn shorter_waits(&self) -> Vec<Execution> {
        let phase = self.execution.last_phase();
        let pause = self.scope.timing.pause;
        let Some((Choice::Wait(None), others)) = phase.choices.split_last() else { return Vec::new() };
        let changes = self.report.view_changes.iter().filter(|at| **at > phase.at + pause);
        let mut waits: Vec<_> = changes.map(|at| pause * (at.0 - phase.at.0).div_ceil(pause.0)).collect();
        waits.dedup();
        let shortened = |wait| {
            self.execution.with_last_phase(|phase| phase.choices = [others, &[Choice::Wait(Some(wait))]].concat())
        };
        waits.into_iter().map(shortened).collect()
    }
}
