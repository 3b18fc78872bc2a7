//! Generates the successors of an execution, which add faults or a wait to its last phase.
//!
//! A fault that cannot affect the outcome needs no execution. So faults target only messages that the run has sent, or
//! nodes that hold data for the key (Alvaro et al., "Lineage-driven Fault Injection", 2015). No fault kind substitutes
//! for another.

use super::cases::StoryCase;
use super::faults::Kinds;
use super::quorums::{has, members};
use super::schedules::Operation;
use super::scope::Scope;
use super::state::State;
use super::story::{Choice, Onset, OpenOutage, Outage, Phase, Story};
use crate::check::probe::{NodeMask, NodeState, ProbeReport};
use crate::network::Leg;
use crate::protocol::config::StampClock;
use crate::protocol::disk::DiskFate;
use crate::scenario::spec::Versioning;
use crate::scenario::swarm::FaultKind;
use crate::workload::OpKind;

const MAY_BE_LOST: [Leg; 5] = [Leg::WriteRequest, Leg::WriteAck, Leg::ReadRequest, Leg::ReadRepair, Leg::Forward];

/// Choices that are made together.
pub(super) type Choices = Vec<Choice>;

/// An execution with the report of its run, from which its successors are generated.
pub(super) struct Successors<'a> {
    pub scope: &'a Scope,
    pub case: &'a StoryCase,
    pub story: &'a Story,
    pub seen: &'a ProbeReport,
    pub outages: &'a [OpenOutage],
    /// Whether to skip executions that cannot differ from others. Only tests disable this.
    pub prunes: bool,
    /// Whether the last phase is a read of which only the result matters.
    pub is_last_read: bool,
    /// Whether no further operation follows.
    pub is_last: bool,
}

impl Successors<'_> {
    /// Returns the first node for each distinct hash in `among`, or all of them without pruning.
    pub fn distinct(&self, among: NodeMask, node_hashes: &[u64]) -> Vec<usize> {
        let mut nodes: Vec<usize> = Vec::new();
        for node in members(among) {
            if !self.prunes || !nodes.iter().any(|earlier| node_hashes[*earlier] == node_hashes[node]) {
                nodes.push(node);
            }
        }
        nodes
    }

    pub fn all(&self) -> NodeMask {
        NodeMask::MAX >> (NodeMask::BITS as usize - self.case.nodes.len())
    }

    /// Returns the nodes that are unreachable.
    pub fn out(&self) -> NodeMask {
        self.outages.iter().fold(0, |mask, outage| mask | 1 << outage.node)
    }

    /// Returns the nodes affected by the last phase's choices that satisfy `predicate`.
    pub fn chosen(&self, predicate: impl Fn(Choice) -> bool) -> NodeMask {
        let mut nodes = 0;
        for choice in &self.story.last().choices {
            if let Some(node) = choice.node()
                && predicate(*choice)
            {
                nodes |= 1 << node;
            }
        }
        nodes
    }

    /// Returns the faults that may be added to the last operation. Unless `may_add_fault` is set, only those that widen
    /// its partition are returned.
    pub fn faults_of_operation(&self, start_state: &State, node_hashes: &[u64], may_add_fault: bool) -> Vec<Choices> {
        let Some((operation, via)) = self.story.last().operation else { return Vec::new() };
        if self.prunes && self.is_last_read && self.scope.any_quorum_may_answer(self.case, operation) {
            return Vec::new();
        }
        let partition = self.story.last().choices.iter().find(|choice| choice.is_cut());
        // Faults are added before late messages, except where late messages decide which replicas are repaired.
        let has_late = self.prunes && self.chosen(|choice| matches!(choice, Choice::Late(..))) != 0;
        let faulty = self.chosen(|choice| choice.fault().is_some());
        let mut alternatives = Vec::new();
        let among = if self.prunes { self.seen.contacted() | 1 << via } else { self.all() };
        for node in
            self.distinct(if may_add_fault || partition.is_some() { among & !self.out() } else { 0 }, node_hashes)
        {
            // An unresponsive replica makes a read miss more only if that replica holds a write.
            if self.prunes && self.is_last_read && !start_state.nodes[node].has_write {
                continue;
            }
            let is_untouched = !self.prunes || !has(faulty, node) && !has_late;
            let mut choices =
                if may_add_fault { self.losses((operation, via), node, is_untouched, has_late) } else { Vec::new() };
            match (is_untouched, partition) {
                (true, Some(&Choice::Out { how: kind, onset, .. })) if self.may_cut(node, via) => {
                    choices.push(Choice::Out { node, how: kind, onset });
                    choices.extend(
                        self.outages_of(node, via, &start_state.nodes[node])
                            .filter(|choice| may_add_fault && !choice.is_cut()),
                    );
                }
                (true, _) if may_add_fault => choices.extend(self.outages_of(node, via, &start_state.nodes[node])),
                _ => {}
            }
            let may_relay = self.may_relay(operation, node);
            for choice in choices {
                alternatives.push(vec![choice]);
                let also_drops_write = choice == Choice::Unconfirmed(node)
                    && has(self.seen.messages(Leg::WriteRequest), via)
                    && !self.story.last().choices.contains(&Choice::Late(Leg::WriteRequest, via));
                if also_drops_write {
                    alternatives.push(vec![choice, Choice::Late(Leg::WriteRequest, via)]);
                }
                if may_relay && !matches!(choice, Choice::Lost(Leg::WriteAck, _)) {
                    alternatives.push(vec![choice, Choice::ForwardsTo(node)]);
                }
            }
        }
        if may_add_fault && !has_late && partition.is_none() {
            alternatives.extend(self.isolations(via));
        }
        alternatives
    }

    /// Returns whether a write may be relayed through `node`, whose fault then keeps it from that node's region.
    fn may_relay(&self, operation: Operation, node: usize) -> bool {
        let region = |index: usize| self.case.participants[index].region;
        let relays = || members(self.chosen(|choice| matches!(choice, Choice::ForwardsTo(_))));
        self.scope.traits.relays
            && operation.kind != OpKind::Get
            && self.story.last().operation.is_some_and(|(_, via)| region(via) != region(node))
            && relays().into_iter().all(|relay| region(relay) != region(node))
    }

    fn losses(&self, (operation, via): (Operation, usize), node: usize, is_untouched: bool, has_late: bool) -> Choices {
        if ![node, via].iter().any(|index| self.case.participants[*index].faults.has(FaultKind::Link)) {
            return Choices::new();
        }
        let matters = |leg: &Leg| match leg {
            _ if !has(self.seen.messages(*leg), node) => false,
            _ if self.story.last().choices.contains(&Choice::Lost(*leg, node)) => false,
            _ if !self.prunes => !self.story.last().choices.contains(&Choice::Late(*leg, node)),
            Leg::ReadRepair => {
                let is_late = self.story.last().choices.contains(&Choice::Late(*leg, node));
                !self.is_last_read && !is_late && Some(node) != self.seen.coordinator
            }
            // A second fault at the same node adds nothing, unless the two affect the two requests of an update.
            _ => is_untouched || operation.kind == OpKind::Update && !has_late,
        };
        let mut choices: Choices =
            MAY_BE_LOST.iter().filter(|leg| matters(leg)).map(|leg| Choice::Lost(*leg, node)).collect();

        let may_confirm = self.seen.coordinator == Some(node) && node != via && operation.kind != OpKind::Get;
        // A lost confirmation may be added after late messages, since it also drops the on-time messages to the
        // contacted node.
        let may_lose_confirmation = may_confirm
            && (is_untouched || !has(self.chosen(|choice| choice.fault().is_some()), node))
            && !self.story.last().choices.contains(&Choice::Unconfirmed(node));
        if may_lose_confirmation {
            choices.push(Choice::Unconfirmed(node));
        }
        choices
    }

    fn may_cut(&self, node: usize, via: usize) -> bool {
        node != via && self.case.participants[node].faults.has(FaultKind::Cut)
    }

    fn onsets(&self) -> Vec<Onset> {
        let mut onsets = vec![Onset::Sudden];
        if self.scope.pace.time_to_notice.is_some() {
            onsets.push(Onset::Noticed);
        }
        let is_write = self.story.last().operation.is_some_and(|(operation, _)| operation.kind != OpKind::Get);
        if is_write && self.scope.pace.time_past_hint_window.is_some() {
            onsets.push(Onset::PastHintWindow);
        }
        onsets
    }

    /// Returns the possible outages of `node`. A client never contacts a node that is down, and the contacted node
    /// `via` is always on the near side of a partition.
    fn outages_of(&self, node: usize, via: usize, state: &NodeState) -> impl Iterator<Item = Choice> {
        let faults = self.case.participants[node].faults;
        let mut kinds = Vec::new();
        if node != via {
            kinds.extend(self.crashes(faults, state).into_iter().map(Outage::Down));
        }
        if self.may_cut(node, via) {
            kinds.push(Outage::CutOff);
        }
        if faults.has(FaultKind::Pause) {
            kinds.push(Outage::Paused);
        }
        let onsets = if node == via { vec![Onset::Sudden] } else { self.onsets() };
        let mut outages = Vec::new();
        for kind in kinds {
            outages.extend(onsets.iter().map(|&onset| Choice::Out { node, how: kind, onset }));
        }
        outages.into_iter()
    }

    /// Returns the allowed crashes that differ in the data that the node loses.
    pub fn crashes(&self, faults: Kinds, state: &NodeState) -> Vec<DiskFate> {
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
    fn isolations(&self, via: usize) -> Vec<Choices> {
        let far = members(self.all() & !self.out() & !(1 << via));
        let is_possible = self.case.participants[via].faults.has(FaultKind::Cut) && !far.is_empty();
        let cut = |&onset: &Onset| {
            far.iter().map(|&node| Choice::Out { node, how: Outage::CutOff, onset }).collect::<Vec<_>>()
        };
        if is_possible { self.onsets().iter().map(cut).collect() } else { Vec::new() }
    }

    /// Returns the skews of the last write's clock: ahead if another write follows, and behind if one came before.
    pub fn skews(&self, has_later_write: bool) -> Choices {
        let Some((operation, via)) = self.story.last().operation.filter(|(operation, _)| operation.kind != OpKind::Get)
        else {
            return Vec::new();
        };
        let coordinator = self.seen.coordinator.unwrap_or(via);
        let (node, may_be_skewed) = match &self.scope.spec.cluster.versioning {
            Versioning::LastWriteWins(stamps) if stamps.clock == StampClock::Client => {
                (None, self.scope.faults.may_skew(&self.case.clients.role(operation.client).group))
            }
            scheme => (
                Some(coordinator),
                scheme.keeps_one_version() && self.case.participants[coordinator].faults.has(FaultKind::Skew),
            ),
        };
        if !may_be_skewed || self.story.last().choices.iter().any(|choice| matches!(choice, Choice::Skew { .. })) {
            return Vec::new();
        }
        let has_earlier_write =
            self.story.operations().iter().filter(|operation| operation.kind != OpKind::Get).count() > 1;
        let directions = [(true, has_later_write), (false, has_earlier_write)];
        directions
            .into_iter()
            .filter(|(_, matters)| *matters)
            .map(|(is_ahead, _)| Choice::Skew { node, is_ahead })
            .collect()
    }

    /// Returns the faults that may be added to the last gap.
    pub fn faults_of_gap(&self, node_hashes: &[u64]) -> Choices {
        let mut choices = Vec::new();
        let untouched = self.all() & !self.chosen(|_| true);
        for node in self.distinct(if self.story.phases.len() > 1 { untouched } else { 0 }, node_hashes) {
            let state = &self.seen.nodes[node];
            let faults = self.case.participants[node].faults;
            let is_volatile = !self.prunes || state.is_unflushed || state.is_coordinating || state.has_hints;
            let matters = |disk: &DiskFate| is_volatile || state.has_write && *disk == DiskFate::Lost;
            choices
                .extend(self.crashes(faults, state).into_iter().filter(matters).map(|disk| Choice::Crash(node, disk)));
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

    pub fn has_join(&self) -> bool {
        self.case.joiner.is_some_and(|node| self.story.choices().any(|choice| choice == Choice::Join(node)))
    }

    /// Returns whether hints or tombstones may expire, or a join may make progress.
    pub fn may_time_matter(&self) -> bool {
        let timing = &self.scope.pace;
        let mut operations = self.story.phases.iter().filter_map(|phase| phase.operation);
        let has_tombstones =
            timing.tombstone_life.is_some() && operations.any(|(operation, _)| operation.kind == OpKind::Delete);
        timing.hint_life.is_some() || has_tombstones || self.has_join()
    }

    /// Returns the non-fault choices for the last gap: waiting, or continuing one of the `open_outages`.
    pub fn other_choices_of_gap(&self, open_outages: &[OpenOutage]) -> Vec<Choices> {
        let touched = self.chosen(|_| true);
        let mut alternatives = Vec::new();
        for outage in open_outages.iter().filter(|outage| !has(touched, outage.node)) {
            let is_cut = |other: &OpenOutage| other.how == Outage::CutOff && other.phase == outage.phase;
            let together =
                open_outages.iter().filter(|other| other.node == outage.node || is_cut(outage) && is_cut(other));
            alternatives.push(together.map(|other| Choice::StaysOut(other.node)).collect());
        }
        let tombstones_expire = self.scope.pace.tombstone_life.is_some();
        let hints_expire = self.scope.pace.hint_life.is_some();
        let is_pending = |state: &NodeState| {
            state.has_incoming_write
                || state.is_coordinating
                || state.has_tombstone && tombstones_expire
                || state.has_hints && hints_expire
        };
        let has_wait = self.story.last().choices.iter().any(|choice| matches!(choice, Choice::Wait(_)));
        if !has_wait && (self.seen.nodes.iter().any(is_pending) || self.has_join()) {
            alternatives.push(vec![Choice::Wait(None)]);
        }
        alternatives
    }

    /// If the execution has just waited for a join, returns variants that wait only until a node learns of one of its
    /// steps.
    pub fn shorter_waits(&self) -> Vec<Story> {
        let phase = self.story.last();
        let pause = self.scope.pace.pause;
        let Some((Choice::Wait(None), others)) = phase.choices.split_last() else { return Vec::new() };
        let changes = self.seen.view_changes.iter().filter(|at| **at > phase.at + pause);
        let mut waits: Vec<_> = changes.map(|at| pause * (at.0 - phase.at.0).div_ceil(pause.0)).collect();
        waits.dedup();
        let shortened = |wait| {
            let mut execution = self.story.clone();
            let choices = [others, &[Choice::Wait(Some(wait))]].concat();
            execution.phases[self.story.phases.len() - 1] = Phase { choices, ..*phase }.into();
            execution
        };
        waits.into_iter().map(shortened).collect()
    }
}
