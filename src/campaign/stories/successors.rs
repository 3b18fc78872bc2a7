//! The ways in which a story can go on: with one more choice in its last phase, or with a next operation.
//!
//! A fault that cannot touch the outcome needs no story. So a choice hits only a message that the run has sent, or a node
//! that holds something of the key (Alvaro et al., "Lineage-driven Fault Injection", 2015).

use super::probe::{NodeState, Observed};
use super::schedules::{Next, Operation, Session};
use super::scope::{Part, Scope};
use super::state::Row;
use super::story::{Choice, Outage, Phase, Story};
use crate::kernel::ids::NodeId;
use crate::kernel::time::Span;
use crate::network::Leg;
use crate::protocol::config::{CrashedPeers, Fanout, NotFound, Quorum, StampClock};
use crate::protocol::disk::DiskFate;
use crate::scenario::spec::Versioning;
use crate::scenario::swarm::FaultKind;
use crate::workload::OpKind;

const MAY_BE_LATE: [Leg; 3] = [Leg::WriteRequest, Leg::ReadResponse, Leg::ReadRepair];
const MAY_BE_LOST: [Leg; 5] = [Leg::WriteRequest, Leg::WriteAck, Leg::ReadRequest, Leg::ReadRepair, Leg::Forward];

/// A story that has run.
pub(super) struct Successors<'a> {
    pub scope: &'a Scope,
    pub story: &'a Story,
    pub seen: &'a Observed,
    /// Whether stories are left out that cannot differ from others. Only tests do without.
    pub prunes: bool,
}

impl Successors<'_> {
    /// The nodes that can play a part, without those whose row equals that of an earlier one.
    fn distinct(&self, rows: &[Row]) -> Vec<(usize, NodeId)> {
        let parts = self.scope.parts.iter().map(|part| part.node).enumerate();
        parts.filter(|(at, _)| !self.prunes || !rows[..*at].contains(&rows[*at])).collect()
    }

    /// The choices that may be added to the last phase. With `is_last_read`, only the result of its operation matters.
    pub fn choices(&self, rows: &[Row], is_last_read: bool, has_later_write: bool) -> Vec<Choice> {
        let (phase, mut choices) = (self.story.last(), Vec::new());
        match phase.operation {
            Some((Operation { next: Next::WithIt, .. }, _)) => {}
            Some((cue, via)) => {
                let is_out = |node| self.story.outages().iter().any(|(own, _)| *own == node);
                // A read misses more only if a replica fails to answer that has something to miss.
                let matters = |at: usize| !self.prunes || !is_last_read || self.seen.nodes[at].has_write;
                for (_, node) in self.distinct(rows).into_iter().filter(|(at, node)| !is_out(*node) && matters(*at)) {
                    choices.extend(self.in_operation((cue, via), node, is_last_read));
                }
                choices
                    .retain(|choice| !(self.prunes && is_last_read && choice.is_fault() && self.lateness_suffices()));
                choices.extend(self.skew(via).filter(|_| has_later_write && cue.kind != OpKind::Get));
            }
            None => {
                let is_spared = |node| phase.choices.iter().all(|choice| choice.node() != Some(node));
                let spared = self.distinct(rows).into_iter().filter(|(_, node)| is_spared(*node));
                choices.extend(spared.flat_map(|(at, node)| self.in_gap(at, node)));
                let has_join = self.story.has_join();
                choices.extend(self.scope.joiner.filter(|_| !has_join).map(Choice::Join));
                let (tombstones, hints) = (self.scope.tombstone_life().is_some(), self.scope.hint_life().is_some());
                let may_expire = |it: &NodeState| it.has_tombstone && tombstones || !it.hints.is_empty() && hints;
                let mut nodes = self.seen.nodes.iter();
                let is_pending =
                    has_join || nodes.any(|it| !it.awaited.is_empty() || it.is_coordinating || may_expire(it));
                let has_wait = phase.choices.iter().any(|choice| matches!(choice, Choice::Wait(_)));
                choices.extend((is_pending && !has_wait).then_some(Choice::Wait(None)));
            }
        }
        choices.retain(|choice| !phase.choices.contains(choice));
        choices
    }

    /// If the story has just waited for a join, those that wait only until a node has learnt of one of its steps.
    pub fn shorter_waits(&self) -> Vec<Story> {
        let (phase, pause) = (self.story.last(), self.scope.pace.pause);
        let changes = self.seen.view_changes.iter().filter(|at| **at > phase.at + pause);
        let mut waits = Vec::from_iter(changes.map(|at| pause * (at.0 - phase.at.0).div_ceil(pause.0)));
        waits.dedup();
        let shortened = |wait| {
            let mut story = self.story.clone();
            let last = story.phases.last_mut()?.choices.last_mut().filter(|choice| **choice == Choice::Wait(None))?;
            *last = Choice::Wait(Some(wait));
            Some(story)
        };
        waits.into_iter().filter_map(shortened).collect()
    }

    /// Whether late answers alone let any R replicas answer a read, so that no fault adds anything.
    fn lateness_suffices(&self) -> bool {
        let (cluster, reader) = (&self.scope.spec.cluster, &self.scope.casts[self.story.cast].reader().group);
        let is_strict = reader.quorum.unwrap_or(cluster.replication.quorum) == Quorum::Strict;
        is_strict
            && cluster.reads.ask == Fanout::All
            && cluster.reads.not_found == NotFound::Counts
            && !cluster.reads.digests
    }

    fn in_operation(&self, (cue, via): (Operation, NodeId), node: NodeId, is_last_read: bool) -> Vec<Choice> {
        let (seen, faults, own) = (self.seen, &self.scope.faults, &self.story.last().choices);
        let has_counted = |leg| !self.prunes || seen.counted.contains(&(leg, node));
        let is_twisted = |leg| own.contains(&Choice::Late(leg, node)) || own.contains(&Choice::Lost(leg, node));
        let matters = |leg: &Leg| {
            let is_relevant = match leg {
                // All replicas give the first operation the same answer.
                Leg::ReadRequest | Leg::ReadResponse if self.prunes && self.story.phases.len() == 2 => false,
                Leg::ReadRequest if is_last_read => has_counted(Leg::ReadResponse),
                Leg::ReadResponse | Leg::WriteAck => has_counted(*leg),
                Leg::ReadRepair => !is_last_read || !self.prunes,
                _ => true,
            };
            seen.messages.contains(&(*leg, node)) && is_relevant && !is_twisted(*leg)
        };
        let mut choices = Vec::from_iter(MAY_BE_LATE.into_iter().filter(matters).map(|leg| Choice::Late(leg, node)));
        // One choice of a node is as good as two, unless they hit the two requests of an update, or a read and its repair.
        let is_spared = !self.prunes || own.iter().all(|choice| choice.node() != Some(node));
        let may_lose = faults.may_hit(FaultKind::Link, node) || faults.may_hit(FaultKind::Link, via);
        let lost = MAY_BE_LOST.into_iter().filter(|leg| may_lose && matters(leg));
        let lost = lost.filter(|leg| is_spared || cue.kind == OpKind::Update || *leg == Leg::ReadRepair);
        choices.extend(lost.map(|leg| Choice::Lost(leg, node)));
        let is_asked =
            seen.messages.iter().any(|(_, own)| *own == node) && (!is_last_read || has_counted(Leg::ReadResponse));
        if is_spared && (is_asked || node == via || !self.prunes) {
            let timings = if self.scope.time_to_notice().is_some() { &[false, true][..] } else { &[false] };
            for how in self.outages(node, via, may_lose) {
                choices.extend(timings.iter().map(|&is_noticed| Choice::Out { node, how, is_noticed }));
            }
        }
        choices
    }

    /// To the others, a node that is down is like one that is cut off or paused, unless they can tell a crash. A
    /// coordinator that is down coordinates nothing, but one that is cut off does.
    fn outages(&self, node: NodeId, via: NodeId, may_lose: bool) -> Vec<Outage> {
        let may_hit = |kind| self.scope.faults.may_hit(kind, node);
        let is_coordinator = node == via || Some(node) == self.seen.coordinator;
        let may_crash = node != via && (may_hit(FaultKind::Crash) || may_hit(FaultKind::PowerFailure));
        let is_crash_known = self.scope.spec.cluster.coordination.crashed_peers != CrashedPeers::Silent;
        let needs_cut = !may_crash || is_coordinator || is_crash_known && !may_lose;
        let kinds = [
            (Outage::Down, may_crash),
            (Outage::CutOff, may_hit(FaultKind::Cut) && (needs_cut || !self.prunes)),
            (
                Outage::Paused,
                node != via && may_hit(FaultKind::Pause) && (needs_cut && !may_hit(FaultKind::Cut) || !self.prunes),
            ),
        ];
        kinds.into_iter().filter_map(|(how, is_tried)| is_tried.then_some(how)).collect()
    }

    fn skew(&self, via: NodeId) -> Option<Choice> {
        let (faults, coordinator) = (&self.scope.faults, self.seen.coordinator.unwrap_or(via));
        match &self.scope.spec.cluster.versioning {
            Versioning::LastWriteWins(it) if it.clock == StampClock::Client => {
                faults.has(FaultKind::Skew).then_some(Choice::Skew(None))
            }
            scheme => (scheme.keeps_one_version() && faults.may_hit(FaultKind::Skew, coordinator))
                .then_some(Choice::Skew(Some(coordinator))),
        }
    }

    fn in_gap(&self, part: usize, node: NodeId) -> Vec<Choice> {
        let (phases, state, faults) = (&self.story.phases, &self.seen.nodes[part], &self.scope.faults);
        if phases.len() == 1 {
            return Vec::new();
        }
        let before = Story { cast: self.story.cast, phases: phases[..phases.len() - 1].to_vec() };
        let was_out = before.outages().iter().any(|(own, _)| *own == node);
        let is_volatile = !self.prunes || state.is_unflushed || state.is_coordinating || !state.hints.is_empty();
        let may_hit = |kind| faults.may_hit(kind, node);
        let loses_disk = may_hit(FaultKind::LostDisk) && (state.has_write || !self.prunes);
        // A power failure loses all that a crash of the process does.
        let only_crashes = may_hit(FaultKind::Crash) && (!may_hit(FaultKind::PowerFailure) || !self.prunes);
        let choices = [
            (was_out, Choice::StaysOut(node)),
            (is_volatile && only_crashes, Choice::Crash(node, DiskFate::Kept)),
            (is_volatile && may_hit(FaultKind::PowerFailure), Choice::Crash(node, DiskFate::TailLost)),
            (loses_disk, if faults.wipes { Choice::Wipe(node) } else { Choice::Crash(node, DiskFate::Lost) }),
        ];
        choices.into_iter().filter_map(|(is_tried, choice)| is_tried.then_some(choice)).collect()
    }

    /// The phases that play an operation, one for each node that its client may contact.
    pub fn operations(&self, at: Span, cue: Operation, rows: &[Row]) -> Vec<Phase> {
        let (scope, outages) = (self.scope, self.story.outages());
        let cast = &scope.casts[self.story.cast];
        let role = if cue.client == Session::Cleo { cast.reader() } else { &cast.writer };
        let is_running = |node: &NodeId| outages.iter().all(|(own, how)| own != node || *how == Outage::CutOff);
        let reachable =
            scope.parts.iter().filter(|it| role.contacts.contains(&it.node.index()) && Some(it.node) != scope.joiner);
        let (owners, others): (Vec<&Part>, Vec<&Part>) =
            reachable.filter(|part| is_running(&part.node)).partition(|part| part.is_owner);
        let other = others.first().filter(|_| !role.knows_the_ring() || owners.is_empty()).copied();
        let mut contacts = Vec::from_iter(owners.into_iter().chain(other).map(|part| part.node));
        let earlier = self
            .story
            .phases
            .iter()
            .rev()
            .filter_map(|phase| phase.operation)
            .find(|(own, _)| own.client == cue.client);
        let usual = match role.keeps_its_node() {
            true if role.knows_the_ring() => contacts.first().copied(),
            true => earlier.map(|(_, via)| via).filter(is_running),
            false => None,
        };
        let has_joined = self.story.has_join();
        contacts.extend(
            scope.joiner.filter(|node| has_joined && is_running(node) && role.contacts.contains(&node.index())),
        );
        let distinct = self.distinct(rows);
        contacts.retain(|node| distinct.iter().any(|(_, own)| own == node));
        let phase = |via: NodeId| {
            // A client leaves its usual node only if that is down.
            let left = usual.filter(|usual| *usual != via);
            let may_crash =
                |node| [FaultKind::Crash, FaultKind::PowerFailure].into_iter().any(|it| scope.faults.may_hit(it, node));
            let is_possible = left.is_none_or(|node| may_crash(node) && outages.iter().all(|(own, _)| *own != node));
            let choices = Vec::from_iter(left.map(|node| Choice::Out { node, how: Outage::Down, is_noticed: false }));
            is_possible.then_some(Phase { at, operation: Some((cue, via)), choices })
        };
        contacts.into_iter().filter_map(phase).collect()
    }
}
