//! Explains why a read was stale or a write was lost: which replicas acknowledged the write, what happened to each
//! copy, and which replicas responded to the read.
//!
//! `tracker` observes the run, and `symptom` finds the event that an expectation counts. This module, `losses`,
//! `resurrections`, `items` and `failures` explain it as `steps` and one of the `causes`. `told` lists the facts in those
//! steps. `sentences` and `cause_sentences` word them last, and no code reads the words.

mod cause_sentences;
mod causes;
mod failures;
mod items;
mod losses;
mod mechanism;
mod resurrections;
mod sentences;
mod steps;
mod symptom;
mod told;
mod tracker;

use std::collections::BTreeSet;

use causes::Reason;
use dynamo_sim_campaign::runs::RunResult;
use dynamo_sim_core::check::{Anomaly, AnomalyKind, Property};
use dynamo_sim_core::kernel::{NodeId, OpId, SimTime};
use dynamo_sim_core::measure::SessionGuarantee;
use dynamo_sim_core::protocol::Outcome;
use dynamo_sim_core::version::Version;
use dynamo_sim_core::workload::OpKind;
pub use mechanism::{Mechanism, Refusal, Silence};
pub use sentences::join_with_and;
use steps::{Change, Event, Finding, Mention, Step};
use symptom::SiteEvent;
pub use symptom::{RequestLog, Site, Symptom};
pub use told::Told;
pub use tracker::{ClockSkew, WriteTracker};
use tracker::{ReplicaEvent, TrackedOp};

pub const RENAMED_KEY: &str = "key1";

/// The number of reads before a read that are searched for a newer value.
const MAX_EARLIER_READS: usize = 64;

/// The events that led to a violation, and its cause.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Explanation {
    /// The events, in no particular order.
    pub events: Vec<TimedClause>,
    pub cause: Cause,
    /// The name of the key.
    pub key: String,
    /// When the write that was lost, missed or undone began and ended.
    pub write_span: (SimTime, SimTime),
    pub told: Told,
}

/// Why a violation happened.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Cause {
    pub mechanism: Mechanism,
    /// What happened in this run, as the end of a sentence that begins with "because".
    pub text: String,
    /// The clock skews that are part of the cause.
    pub skews: Vec<ClockSkew>,
}

/// The time of an event and a clause that describes it.
pub type TimedClause = (SimTime, String);

impl Explanation {
    /// Returns whether `other`, from a variation of the same run, is about the same write and the same mechanism.
    pub fn is_same_violation(&self, other: &Explanation) -> bool {
        let (own, other_span) = (self.write_span, other.write_span);
        let is_same_key = other.key == self.key || other.key == RENAMED_KEY;
        is_same_key && self.cause.mechanism == other.cause.mechanism && own.0 <= other_span.1 && other_span.0 <= own.1
    }

    /// Returns whether `smaller`, from a reduced run, has this mechanism and relies on no further weakness. Otherwise a
    /// change could cure the reduced run and leave the original violation.
    pub fn has_cause_of(&self, smaller: &Explanation) -> bool {
        self.cause.mechanism == smaller.cause.mechanism
            && smaller.told.weaknesses.iter().all(|weakness| self.told.weaknesses.contains(weakness))
    }
}

impl WriteTracker<'_> {
    /// Explains the first event of a symptom, which must be on the tracked key. Returns `None` if no missing write or
    /// failed request is behind it. The checker must have listed the incidents of lost writes.
    pub fn explain(&self, site: &Site, run: &RunResult) -> Option<Explanation> {
        match &site.event {
            SiteEvent::Violation(property) => self.explain_violation(*property, run),
            SiteEvent::Anomaly(anomaly) => self.explain_anomaly(anomaly, anomaly.at.unwrap_or(run.end.ended_at)),
            SiteEvent::Failure(request) => Some(self.explain_failure(self.operation(*request)?)),
        }
    }

    fn explain_anomaly(&self, anomaly: &Anomaly, time: SimTime) -> Option<Explanation> {
        let request = anomaly.request.and_then(|request| self.operation(request));
        let write = anomaly.write.and_then(|write| self.operation(write));
        match anomaly.kind {
            AnomalyKind::StaleRead => self.explain_stale_read(request?),
            AnomalyKind::SessionViolation(guarantee) => match guarantee {
                SessionGuarantee::ReadYourWrites => Some(self.explain_miss(request?, write?, None)),
                SessionGuarantee::MonotonicReads => self.explain_regress(request?, write?),
                SessionGuarantee::MonotonicWrites => {
                    self.explain_order(write?, Property::MonotonicWrites, (anomaly.node, time))
                }
                SessionGuarantee::WritesFollowReads => {
                    self.explain_order(write?, Property::WritesFollowReads, (anomaly.node, time))
                }
            },
            AnomalyKind::LostWrite
            | AnomalyKind::ShadowedWrite
            | AnomalyKind::MaskedWrite
            | AnomalyKind::ItemsOfLostWrite => Some(self.explain_loss(write?, anomaly.loss.as_ref()?)),
            AnomalyKind::UnreachableWrite => Some(self.explain_unreachable(write?, time)),
            AnomalyKind::LostInitialValue => self.explain_lost_initial_value(time),
            AnomalyKind::DroppedItems => Some(self.explain_lossy_merge(request?)),
            AnomalyKind::ReturnedValue => self.explain_resurrection(write?, true, time),
            AnomalyKind::ReturnedItem { item, .. } => self.explain_returned_item(item, request, time),
        }
    }

    /// Explains why `read` missed `write`, which an earlier read of its session had returned.
    fn explain_regress(&self, read: &TrackedOp, write: &TrackedOp) -> Option<Explanation> {
        let is_earlier =
            |earlier: &&TrackedOp| earlier.id.session() == read.id.session() && earlier.ended_at() < read.ended_at();
        let earlier = self.reads().filter(is_earlier).rfind(|earlier| earlier.returned(write))?;
        Some(self.explain_miss(read, write, Some(earlier)))
    }

    /// Explains the first violation of a property, like [`WriteTracker::explain`].
    pub fn explain_violation(&self, property: Property, run: &RunResult) -> Option<Explanation> {
        use Property::*;
        let site = run.end.violations.get(property.name())?;
        let write = site.write.and_then(|write| self.operation(write));
        let time = site.at.unwrap_or(run.end.ended_at);
        let mut reads = self.reads().filter(|read| read.ended_at() == time);
        match property {
            Regular => reads.find_map(|read| self.explain_stale_read(read)),
            ReadYourWrites => {
                let write = write?;
                Some(self.explain_miss(reads.find(|read| read.id.session() == write.id.session())?, write, None))
            }
            MonotonicReads => reads.find_map(|read| self.explain_regress(read, write?)),
            Linearizable => self.explain_linearizability(self.operation(site.operation?)?),
            NoLostAcknowledgedWrites | RecreatedKeysSurvive | PruningIsSafe => {
                Some(self.explain_loss(write?, run.first_losses.get(&property)?))
            }
            MonotonicWrites | WritesFollowReads => {
                self.explain_order(write?, property, (site.nodes.first().copied(), time))
            }
            Convergence | NewestWriteWins => self.explain_divergence(&site.nodes, time),
            NoResurrectedDeletes | NoResurrectedSiblings => {
                self.explain_resurrection(write?, property == NoResurrectedDeletes, time)
            }
            AvailableWhenReachable => {
                let has_failed = |request: &&TrackedOp| request.ended_at() == time && !request.succeeded_by(time);
                Some(self.explain_failure(self.tracked_operations().find(has_failed)?))
            }
            MergesKeepItems => Some(self.explain_lossy_merge(reads.find(|read| read.read.len() > 1)?)),
            _ => None,
        }
    }

    /// Describes the last write of the tracked key that was coordinated by `time`.
    pub fn last_write_events(&self, time: SimTime) -> Vec<TimedClause> {
        let write =
            self.writes().filter(|write| write.coordinated_at() <= time).max_by_key(|write| write.coordinated_at());
        let steps = write.into_iter().flat_map(|write| self.write_steps(write));
        steps.map(|step| (step.at, self.clause(&step))).collect()
    }

    /// Describes the requests for the tracked key that are not among the `told` facts, and each node with several of
    /// the key's replicas.
    pub fn untold_events(&self, told: Option<&Told>) -> Vec<TimedClause> {
        let mut steps = Vec::new();
        let owners = self.tracked_operations().next().map_or(&[][..], |first| &first.owners);
        for node in BTreeSet::from_iter(owners) {
            let count = owners.iter().filter(|owner| *owner == node).count();
            if count > 1 {
                steps.push(Step::at_replica(SimTime::ZERO, *node, Change::HasReplicas { count, of: owners.len() }));
            }
        }

        for request in
            self.tracked_operations().filter(|request| !told.is_some_and(|told| told.has_request(request.id)))
        {
            if request.kind == OpKind::Get && request.outcome() == Some(Outcome::Ok) {
                steps.push(Step::of_read(request, Finding::ReturnsValues));
            } else {
                steps.extend(self.write_steps(request));
            }
        }
        steps.iter().map(|step| (step.at, self.clause(step))).collect()
    }

    fn explanation(&self, write: &TrackedOp, steps: Vec<Step>, reason: Reason<'_>) -> Explanation {
        let cause = Cause {
            mechanism: self.mechanism(&reason),
            skews: self.responsible_skews(&reason),
            text: self.describe_reason(&reason),
        };
        Explanation {
            told: self.told(&steps, &cause),
            key: self.names.config.keys.name(write.key),
            write_span: (write.started_at, write.ended_at()),
            events: steps.iter().map(|step| (step.at, self.clause(step))).collect(),
            cause,
        }
    }

    /// Explains why `witness` fits into no order, by the reads that it overlaps. Earlier reads may look odd too, but they
    /// fit into one.
    fn explain_linearizability(&self, witness: &TrackedOp) -> Option<Explanation> {
        let is_involved = |read: &&TrackedOp| {
            read.started_at <= witness.ended_at()
                && (read.id == witness.id || witness.kind != OpKind::Get || read.ended_at() >= witness.started_at)
        };
        let mut involved = Vec::from_iter(self.reads().filter(is_involved));
        involved.sort_by_key(|read| (read.id == witness.id, read.started_at));
        involved.into_iter().rev().find_map(|read| {
            self.explain_stale_read(read)
                .or_else(|| self.explain_inversion(read))
                .or_else(|| self.explain_reappearance(read))
                .or_else(|| self.explain_duplicate(read))
                .or_else(|| self.explain_collision(read))
                .or_else(|| self.explain_disagreement(read))
        })
    }

    /// Explains a read that misses a write which a version clock has hidden. Such a read does not count as stale.
    fn explain_collision(&self, read: &TrackedOp) -> Option<Explanation> {
        let mut hidden =
            self.writes().rev().filter(|write| !read.returned(write) && self.is_hidden_by_clock(read, write));
        hidden.find_map(|write| {
            if write.succeeded_by(read.started_at) {
                return Some(self.explain_miss(read, write, None));
            }
            let earlier =
                self.reads().rfind(|earlier| earlier.succeeded_by(read.started_at) && earlier.returned(write))?;
            Some(self.explain_miss(read, write, Some(earlier)))
        })
    }

    /// Explains divergence by the latest write that some node holds but one of `replicas` lacks.
    fn explain_divergence(&self, replicas: &[NodeId], time: SimTime) -> Option<Explanation> {
        for write in self.writes().rev() {
            let holders = write.holders(time);
            if !holders.is_empty()
                && let Some(node) = replicas.iter().find(|node| !holders.contains(node))
            {
                let mut steps = self.write_steps(write);
                let others = write.involved_nodes().filter(|other| other != node && !holders.contains(other));
                steps.extend([*node].into_iter().chain(others).map(|node| self.absence_step(write, node, time)));
                let event = Event::RunEnds { value: Mention::TheWrite, holders, lacking: Some(*node) };
                steps.push(Step { at: time, event });
                if let Some(winner) = self.displacer(write, *node, time).filter(|winner| winner.id != write.id) {
                    steps.extend(self.write_steps(winner));
                    return Some(self.explanation(write, steps, Reason::Hiding { loser: write, winner }));
                }
                let is_lost = self.loss_cause(write, *node, time).is_some();
                let is_past_hint_window = self.past_hint_window.contains(&(write.id, *node));
                let reason = Reason::Unrepaired { node: *node, is_lost, is_past_hint_window };
                return Some(self.explanation(write, steps, reason));
            }
        }
        None
    }

    /// Returns the write that `node` keeps instead of `write` at `time`.
    fn displacer(&self, write: &TrackedOp, node: NodeId, time: SimTime) -> Option<&TrackedOp> {
        let (_, ReplicaEvent::Displaced(winner)) = write.last_event(node, time)? else { return None };
        self.operation(winner).filter(|winner| winner.is_held_by(node, time))
    }

    /// Returns a one-line explanation of why a read that has just finished is stale.
    pub(crate) fn stale_read_summary(&self, read: OpId) -> Option<String> {
        let read = self.operation(read)?;
        let write = self.missed_writes(read).next_back()?;
        let write_quorum = self.describe_quorum(write);
        let read_quorum = self.describe_quorum(read);
        let cause = self.describe_reason(&self.miss_reason(read, write));
        Some(format!("{write_quorum} acknowledged the write and {read_quorum} served the read; {cause}"))
    }

    fn explain_stale_read(&self, read: &TrackedOp) -> Option<Explanation> {
        match self.missed_writes(read).next_back() {
            Some(write) => Some(self.explain_miss(read, write, None)),
            None if read.missed.is_empty() => None,
            None => self.explain_missing_initial_value(read, None),
        }
    }

    /// Returns a write that `other` returned, although `read` returned neither it nor anything that supersedes it.
    fn find_unseen_write(&self, read: &TrackedOp, other: &TrackedOp) -> Option<&TrackedOp> {
        let is_missed = |version: &&Version| match &read.read[..] {
            [] => !version.is_tombstone() && !self.writes().any(|write| write.is_delete()),
            returned => !returned.iter().any(|newer| self.prevails(newer, version)),
        };
        self.source_write(other.read.iter().find(is_missed)?)
    }

    /// Explains a read that returns something older than what an earlier read had returned.
    fn explain_inversion(&self, read: &TrackedOp) -> Option<Explanation> {
        let mut earlier_reads =
            self.reads().rev().filter(|earlier| earlier.succeeded_by(read.started_at)).take(MAX_EARLIER_READS);
        earlier_reads
            .find_map(|earlier| Some(self.explain_miss(read, self.find_unseen_write(read, earlier)?, Some(earlier))))
    }

    /// Explains two overlapping reads of which each returns a sibling that the other lacks, so that neither can be first.
    fn explain_disagreement(&self, read: &TrackedOp) -> Option<Explanation> {
        let overlaps = |other: &&TrackedOp| other.started_at <= read.ended_at() && read.started_at <= other.ended_at();
        let (other, missed, seen) = self.reads().filter(overlaps).find_map(|other| {
            Some((other, self.find_unseen_write(read, other)?, self.find_unseen_write(other, read)?))
        })?;
        let names = [Mention::Distinct(missed.id, seen.id), Mention::Distinct(seen.id, missed.id)];
        let mut steps = Vec::new();
        for (read, write, [lacks, returns]) in [(read, missed, [0, 1]), (other, seen, [1, 0])] {
            steps.extend(self.write_steps(write));
            steps.extend(self.absences_from_read((write, names[lacks]), read));
            steps.push(Step::of_read(read, Finding::ReturnsOnly { returned: names[returns], missed: names[lacks] }));
        }
        // A read may miss a write that is still in flight, so the other miss matters more.
        let (read, write) = if seen.succeeded_by(other.started_at) { (other, seen) } else { (read, missed) };
        Some(self.explanation(write, steps, Reason::Disagreement(Box::new(self.miss_reason(read, write)))))
    }

    /// Explains why `read` missed `write`, which the read `earlier` had returned.
    fn explain_miss(&self, read: &TrackedOp, write: &TrackedOp, earlier: Option<&TrackedOp>) -> Explanation {
        if write.is_initial()
            && let Some(explanation) = self.explain_missing_initial_value(read, earlier)
        {
            return explanation;
        }
        let mut steps = self.missed_write_steps(write, read);
        let hiding = self.find_hiding(read, write);
        if let Some((loser, winner)) = hiding {
            steps.extend(self.successor_steps(write, loser));
            steps.extend(self.write_steps(winner));
            steps.extend(self.first_read_step(winner, loser, read).filter(|_| winner.creations.len() > 1));
        }
        steps.extend(earlier.into_iter().flat_map(|earlier| self.sighting_steps(write, earlier)));
        steps.extend(match hiding {
            Some((_, winner)) if self.uses_timestamps() => self.hiding_steps(read, write, winner),
            _ => [self.absences_from_read((write, write.mention()), read), self.transfer_steps(read)].concat(),
        });
        steps.push(Step::of_read(read, Finding::Misses(Mention::TheWrite)));
        self.explanation(write, steps, self.miss_reason(read, write))
    }

    /// Explains a read that returns an already replaced write, because a second version of that write was created.
    fn explain_reappearance(&self, read: &TrackedOp) -> Option<Explanation> {
        let mut repeated = self.writes().filter(|write| write.creations.len() > 1 && read.returned(write));
        let (write, successor) = repeated.find_map(|write| {
            let replaces_a_version = |successor: &&TrackedOp| {
                let version = successor.versions().next();
                successor.id != write.id
                    && version.is_some_and(|new| write.versions().any(|old| self.prevails(new, old)))
            };
            let mut successors = self.writes().filter(replaces_a_version);
            let successor =
                successors.find(|successor| successor.succeeded_by(read.started_at) || read.returned(successor))?;
            Some((write, successor))
        })?;

        let mut steps = [self.write_steps(write), self.write_steps(successor)].concat();
        steps.extend(self.first_read_step(write, successor, read));
        steps.push(Step::of_read(read, Finding::ReturnsAgain(Mention::Distinct(write.id, successor.id))));
        Some(self.explanation(successor, steps, Reason::Reapplied { write, successor: Some(successor) }))
    }

    /// Explains a read that returns two versions of one write as siblings.
    fn explain_duplicate(&self, read: &TrackedOp) -> Option<Explanation> {
        let count =
            |write: &TrackedOp| write.creations.iter().filter(|(.., version)| read.read.contains(version)).count();
        let write = self.writes().find(|write| count(write) > 1)?;
        let mut steps = self.write_steps(write);
        steps.push(Step::of_read(read, Finding::ReturnsTwoVersions));
        Some(self.explanation(write, steps, Reason::Reapplied { write, successor: None }))
    }

    /// Describes the first read before `last` that returned a repeated write, and so orders it before `other`.
    fn first_read_step(&self, write: &TrackedOp, other: &TrackedOp, last: &TrackedOp) -> Option<Step> {
        let reads = self.reads().filter(|read| read.ended_at() <= last.started_at && read.returned(write));
        let first = reads.min_by_key(|read| read.ended_at())?;
        Some(Step::of_read(first, Finding::Returns(Mention::Distinct(write.id, other.id))))
    }

    fn explain_missing_initial_value(&self, read: &TrackedOp, earlier: Option<&TrackedOp>) -> Option<Explanation> {
        // A node may answer both as an owner and as a stand-in.
        let responders = BTreeSet::from_iter(read.quorum_replicas.iter().copied());
        let losses = responders.iter().filter_map(|node| Some((self.disk_lost_at(*node, read.ended_at())?, *node)));
        let mut steps: Vec<_> = losses.map(|(time, node)| Step::at_replica(time, node, Change::LosesDisk)).collect();
        steps.extend(earlier.map(|earlier| Step::of_read(earlier, Finding::Returns(Mention::TheInitialValue))));
        steps.push(Step::of_read(read, Finding::Misses(Mention::TheInitialValue)));
        read.read
            .iter()
            .all(|version| !version.is_initial())
            .then(|| self.explanation(read, steps, Reason::MissingInitialValue { read }))
    }

    /// Explains why a node stored a write without an earlier one that the same session had written or read, or preferred
    /// the earlier one.
    fn explain_order(
        &self,
        later: &TrackedOp,
        property: Property,
        (node, time): (Option<NodeId>, SimTime),
    ) -> Option<Explanation> {
        let is_earlier_in_session = |operation: &&TrackedOp| {
            operation.id.session() == later.id.session() && operation.ended_at() <= later.started_at
        };
        let read =
            if property == Property::WritesFollowReads { self.reads().rfind(is_earlier_in_session) } else { None };
        let wins = |write: &TrackedOp| {
            let versions = write.version.as_ref().zip(later.version.as_ref());
            versions.is_some_and(|(earlier, later)| self.prevails(earlier, later))
        };
        let earlier = match read {
            Some(read) => self.writes().rfind(|write| {
                read.returned(write) && (wins(write) || node.is_some_and(|node| !write.is_held_by(node, time)))
            })?,
            None => self.writes().filter(is_earlier_in_session).rfind(|write| write.outcome() == Some(Outcome::Ok))?,
        };
        let mut steps = self.write_steps(earlier);
        steps.extend(read.into_iter().flat_map(|read| self.sighting_steps(earlier, read)));
        if wins(earlier) {
            steps.extend(self.write_steps(later));
            return Some(self.explanation(later, steps, Reason::Hiding { loser: later, winner: earlier }));
        }
        let node = node?;
        steps.push(self.absence_step(earlier, node, time));
        let change = Change::Obtains { write: later.id, it: Mention::Subject(later.id), event: ReplicaEvent::Stored };
        steps.push(Step::at_replica(time, node, change));
        Some(self.explanation(later, steps, Reason::OutOfOrder { node, earlier, later }))
    }
}
