//! The ways in which a story can go on: with faults in its last phase, or with time that passes.
//!
//! A fault that cannot touch the outcome needs no story. So one hits only a message that the run has sent, or a node that
//! holds something of the key (Alvaro et al., "Lineage-driven Fault Injection", 2015). No kind of fault stands for another.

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

/// A story that has run.
pub(super) struct Successors<'a> {
    pub scope: &'a Scope,
    pub case: &'a StoryCase,
    pub story: &'a Story,
    pub seen: &'a ProbeReport,
    pub outages: &'a [OpenOutage],
    /// Whether stories are left out that cannot differ from others. Only tests do without.
    pub prunes: bool,
    /// Whether its last phase is a read, of which only the result matters.
    pub is_last_read: bool,
    /// Whether no operation follows its last one.
    pub is_last: bool,
}

impl Successors<'_> {
    /// Those of some nodes whose row differs from that of each earlier one.
    pub fn distinct(&self, among: NodeMask, rows: &[u64]) -> Vec<usize> {
        let mut places: Vec<usize> = Vec::new();
        for place in members(among) {
            if !self.prunes || !places.iter().any(|earlier| rows[*earlier] == rows[place]) {
                places.push(place);
            }
        }
        places
    }

    pub fn all(&self) -> NodeMask {
        NodeMask::MAX >> (NodeMask::BITS as usize - self.case.nodes.len())
    }

    /// The nodes that are out of reach.
    pub fn out(&self) -> NodeMask {
        self.outages.iter().fold(0, |all, outage| all | 1 << outage.node)
    }

    /// The nodes of those choices of the last phase that pass a test.
    pub fn chosen(&self, test: impl Fn(Choice) -> bool) -> NodeMask {
        let mut places = 0;
        for choice in &self.story.last().choices {
            if let Some(node) = choice.node()
                && test(*choice)
            {
                places |= 1 << node;
            }
        }
        places
    }

    /// The faults that may be added to the last operation. Without `may_add`, only those that widen its partition.
    pub fn faults_of_operation(&self, before: &State, rows: &[u64], may_add: bool) -> Vec<Choices> {
        let Some((operation, via)) = self.story.last().operation else { return Vec::new() };
        if self.prunes && self.is_last_read && self.scope.any_quorum_may_answer(self.case, operation) {
            return Vec::new();
        }
        let partition = self.story.last().choices.iter().find(|choice| choice.is_cut());
        // Faults come before late messages, except that these decide which replicas are repaired.
        let has_late = self.prunes && self.chosen(|choice| matches!(choice, Choice::Late(..))) != 0;
        let hit = self.chosen(|choice| choice.fault().is_some());
        let mut all = Vec::new();
        let among = if self.prunes { self.seen.contacted() | 1 << via } else { self.all() };
        for node in self.distinct(if may_add || partition.is_some() { among & !self.out() } else { 0 }, rows) {
            // A read misses more only if a replica fails to answer that has something to miss.
            if self.prunes && self.is_last_read && !before.nodes[node].has_write {
                continue;
            }
            let is_spared = !self.prunes || !has(hit, node) && !has_late;
            let mut choices =
                if may_add { self.losses((operation, via), node, is_spared, has_late) } else { Vec::new() };
            match (is_spared, partition) {
                (true, Some(&Choice::Out { how, onset, .. })) if self.may_cut(node, via) => {
                    choices.push(Choice::Out { node, how, onset });
                    choices.extend(
                        self.outages_of(node, via, &before.nodes[node]).filter(|choice| may_add && !choice.is_cut()),
                    );
                }
                (true, _) if may_add => choices.extend(self.outages_of(node, via, &before.nodes[node])),
                _ => {}
            }
            let may_relay = self.may_relay(operation, node);
            for choice in choices {
                all.push(vec![choice]);
                let takes_write_along = choice == Choice::Unconfirmed(node)
                    && has(self.seen.messages(Leg::WriteRequest), via)
                    && !self.story.last().choices.contains(&Choice::Late(Leg::WriteRequest, via));
                if takes_write_along {
                    all.push(vec![choice, Choice::Late(Leg::WriteRequest, via)]);
                }
                if may_relay && !matches!(choice, Choice::Lost(Leg::WriteAck, _)) {
                    all.push(vec![choice, Choice::ForwardsTo(node)]);
                }
            }
        }
        if may_add && !has_late && partition.is_none() {
            all.extend(self.isolations(via));
        }
        all
    }

    /// Whether a write may be relayed through a node, whose fault then keeps it from the node's region.
    fn may_relay(&self, operation: Operation, node: usize) -> bool {
        let region = |place: usize| self.case.participants[place].region;
        let relays = || members(self.chosen(|choice| matches!(choice, Choice::ForwardsTo(_))));
        self.scope.traits.relays
            && operation.kind != OpKind::Get
            && self.story.last().operation.is_some_and(|(_, via)| region(via) != region(node))
            && relays().into_iter().all(|relay| region(relay) != region(node))
    }

    fn losses(&self, (operation, via): (Operation, usize), node: usize, is_spared: bool, has_late: bool) -> Choices {
        if ![node, via].iter().any(|place| self.case.participants[*place].faults.has(FaultKind::Link)) {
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
            // One fault of a node is as good as two, unless they hit the two requests of an update.
            _ => is_spared || operation.kind == OpKind::Update && !has_late,
        };
        let mut choices: Choices =
            MAY_BE_LOST.iter().filter(|leg| matters(leg)).map(|leg| Choice::Lost(*leg, node)).collect();

        let may_confirm = self.seen.coordinator == Some(node) && node != via && operation.kind != OpKind::Get;
        // It may follow late messages, since it takes along those to the contacted node that are in time.
        let is_open = may_confirm
            && (is_spared || !has(self.chosen(|choice| choice.fault().is_some()), node))
            && !self.story.last().choices.contains(&Choice::Unconfirmed(node));
        if is_open {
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

    /// A client contacts no node that is down, and the near side of a partition is that of the node it contacts.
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
        for how in kinds {
            outages.extend(onsets.iter().map(|&onset| Choice::Out { node, how, onset }));
        }
        outages.into_iter()
    }

    /// The crashes that differ in what they take from a node.
    pub fn crashes(&self, faults: Kinds, state: &NodeState) -> Vec<DiskFate> {
        let mut all = Vec::new();
        for (disk, loses_more) in
            [(DiskFate::Kept, true), (DiskFate::TailLost, state.is_unflushed), (DiskFate::Lost, state.has_write)]
        {
            if faults.has_crash(disk) && (all.is_empty() || loses_more || !self.prunes) {
                all.push(disk);
            }
        }
        all
    }

    /// The partitions that leave the contacted node alone.
    fn isolations(&self, via: usize) -> Vec<Choices> {
        let far = members(self.all() & !self.out() & !(1 << via));
        let is_possible = self.case.participants[via].faults.has(FaultKind::Cut) && !far.is_empty();
        let cut = |&onset: &Onset| {
            far.iter().map(|&node| Choice::Out { node, how: Outage::CutOff, onset }).collect::<Vec<_>>()
        };
        if is_possible { self.onsets().iter().map(cut).collect() } else { Vec::new() }
    }

    /// The skews of the clock that stamps the last write: ahead if another write follows, and behind if one came before.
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

    /// The faults that may be added to the last gap.
    pub fn faults_of_gap(&self, rows: &[u64]) -> Choices {
        let mut all = Vec::new();
        let untouched = self.all() & !self.chosen(|_| true);
        for node in self.distinct(if self.story.phases.len() > 1 { untouched } else { 0 }, rows) {
            let state = &self.seen.nodes[node];
            let faults = self.case.participants[node].faults;
            let is_volatile = !self.prunes || state.is_unflushed || state.is_coordinating || state.has_hints;
            let matters = |disk: &DiskFate| is_volatile || state.has_write && *disk == DiskFate::Lost;
            all.extend(self.crashes(faults, state).into_iter().filter(matters).map(|disk| Choice::Crash(node, disk)));
            if faults.has_wipe() && (state.has_write || !self.prunes) {
                all.push(Choice::Wipe(node));
            }
        }
        if let Some(joiner) = self.case.joiner
            && !self.has_join()
        {
            all.push(Choice::Join(joiner));
        }
        all
    }

    pub fn has_join(&self) -> bool {
        self.case.joiner.is_some_and(|node| self.story.choices().any(|choice| choice == Choice::Join(node)))
    }

    /// Whether hints or tombstones may expire, or a join may go on.
    pub fn may_time_matter(&self) -> bool {
        let pace = &self.scope.pace;
        let mut operations = self.story.phases.iter().filter_map(|phase| phase.operation);
        let has_tombstones =
            pace.tombstone_life.is_some() && operations.any(|(operation, _)| operation.kind == OpKind::Delete);
        pace.hint_life.is_some() || has_tombstones || self.has_join()
    }

    /// What else may happen in the last gap: time passes, and an outage that was on in `before` goes on.
    pub fn other_choices_of_gap(&self, before: &[OpenOutage]) -> Vec<Choices> {
        let touched = self.chosen(|_| true);
        let mut all = Vec::new();
        for outage in before.iter().filter(|outage| !has(touched, outage.node)) {
            let is_cut = |other: &OpenOutage| other.how == Outage::CutOff && other.phase == outage.phase;
            let together = before.iter().filter(|other| other.node == outage.node || is_cut(outage) && is_cut(other));
            all.push(together.map(|other| Choice::StaysOut(other.node)).collect());
        }
        let tombstones = self.scope.pace.tombstone_life.is_some();
        let hints = self.scope.pace.hint_life.is_some();
        let is_pending = |state: &NodeState| {
            state.has_incoming_write
                || state.is_coordinating
                || state.has_tombstone && tombstones
                || state.has_hints && hints
        };
        let has_wait = self.story.last().choices.iter().any(|choice| matches!(choice, Choice::Wait(_)));
        if !has_wait && (self.seen.nodes.iter().any(is_pending) || self.has_join()) {
            all.push(vec![Choice::Wait(None)]);
        }
        all
    }

    /// If the story has just waited for a join, those that wait only until a node has learnt of one of its steps.
    pub fn shorter_waits(&self) -> Vec<Story> {
        let phase = self.story.last();
        let pause = self.scope.pace.pause;
        let Some((Choice::Wait(None), others)) = phase.choices.split_last() else { return Vec::new() };
        let changes = self.seen.view_changes.iter().filter(|at| **at > phase.at + pause);
        let mut waits: Vec<_> = changes.map(|at| pause * (at.0 - phase.at.0).div_ceil(pause.0)).collect();
        waits.dedup();
        let shortened = |wait| {
            let mut story = self.story.clone();
            let choices = [others, &[Choice::Wait(Some(wait))]].concat();
            story.phases[self.story.phases.len() - 1] = Phase { choices, ..*phase }.into();
            story
        };
        waits.into_iter().map(shortened).collect()
    }
}
