//! The cause of a violation as a plain value, and its mechanism.
//!
//! `cause_sentences` turns it into words, after everything else has used it.

use std::collections::BTreeSet;

use dynamo_sim_core::check::is_hidden_by_truncation;
use dynamo_sim_core::kernel::{NodeId, SimTime};
use dynamo_sim_core::measure::LossCause;
use dynamo_sim_core::protocol::{Outcome, operation_of};
use dynamo_sim_core::version::{Order, Scheme, Version, order};

use super::Mechanism;
use super::failures::SilentNode;
use super::tracker::{ClockSkew, ReplicaEvent, TrackedOp, WriteTracker};

/// The nodes that have lost a write, each with the way in which it did.
pub(super) type LostCopies = Vec<(NodeId, Mechanism)>;

/// What caused a violation.
pub(super) enum Reason<'t> {
    /// No replica that served the read had the write.
    Miss {
        read: &'t TrackedOp,
        write: &'t TrackedOp,
    },
    /// Replicas prefer `winner`, although it was not entitled to replace `loser`.
    Hiding {
        loser: &'t TrackedOp,
        winner: &'t TrackedOp,
    },
    /// Each of two reads missed a write that the other returned, one of them for this reason.
    Disagreement(Box<Reason<'t>>),
    MissingInitialValue {
        read: &'t TrackedOp,
    },
    Loss {
        write: &'t TrackedOp,
        cause: LossCause,
        copies: LostCopies,
    },
    /// A second version of `write` has undone `successor`, or else become a sibling of the first.
    Reapplied {
        write: &'t TrackedOp,
        successor: Option<&'t TrackedOp>,
    },
    OutOfOrder {
        node: NodeId,
        earlier: &'t TrackedOp,
        later: &'t TrackedOp,
    },
    Unrepaired {
        node: NodeId,
        is_lost: bool,
        is_past_hint_window: bool,
    },
    /// An old value on `node` has outlived its replacement. `tombstones` is set if a delete has none left.
    Survival {
        node: NodeId,
        mechanism: Mechanism,
        is_deleted: bool,
        tombstones: Option<LostCopies>,
    },
    /// `successor` descends from `old`, but its truncated clock no longer shows that.
    ForgottenAncestor {
        old: &'t TrackedOp,
        successor: &'t TrackedOp,
    },
    Failure {
        request: &'t TrackedOp,
        silent: Vec<SilentNode>,
    },
    LossyMerge {
        read: &'t TrackedOp,
    },
    /// `rival` still has the item that the concurrent `removal` had removed.
    RestoredItem {
        removal: &'t TrackedOp,
        rival: &'t TrackedOp,
    },
    Unreachable {
        holders: Vec<NodeId>,
    },
    LostInitialValue {
        copies: LostCopies,
    },
}

impl WriteTracker<'_> {
    pub(super) fn mechanism(&self, reason: &Reason<'_>) -> Mechanism {
        match reason {
            Reason::Miss { read, write } => self.classify_miss(read, write),
            Reason::Hiding { loser, winner } => self.classify_hiding(loser, winner),
            Reason::Disagreement(miss) => self.mechanism(miss),
            Reason::MissingInitialValue { .. } => Mechanism::MissingInitialValue,
            Reason::Loss { cause, .. } => Mechanism::Loss(*cause),
            Reason::Reapplied { .. } => Mechanism::RepeatedWrite,
            Reason::OutOfOrder { .. } => Mechanism::StoredOutOfOrder,
            Reason::Unrepaired { is_lost: true, .. } => Mechanism::UnrepairedLoss,
            Reason::Unrepaired { is_lost: false, .. } => Mechanism::UnrepairedMiss,
            Reason::Survival { mechanism, .. } => *mechanism,
            Reason::ForgottenAncestor { .. } => Mechanism::Loss(LossCause::Truncation),
            Reason::Failure { request, silent } => {
                match (request.refusals.last(), silent.iter().map(|node| node.why).min()) {
                    (Some((.., refusal)), _) => Mechanism::Refusal(*refusal),
                    (None, Some(silence)) => Mechanism::Silence(silence),
                    (None, None) => Mechanism::FailedRequest,
                }
            }
            Reason::LossyMerge { .. } => Mechanism::LossyMerge,
            Reason::RestoredItem { .. } => Mechanism::RestoredItem,
            Reason::Unreachable { .. } => Mechanism::HoldersDown,
            Reason::LostInitialValue { copies } => copies.last().map_or(Mechanism::UNKNOWN, |(_, loss)| *loss),
        }
    }

    pub(super) fn miss_reason<'t>(&'t self, read: &'t TrackedOp, write: &'t TrackedOp) -> Reason<'t> {
        match self.find_hiding(read, write) {
            Some((loser, winner)) => Reason::Hiding { loser, winner },
            None => Reason::Miss { read, write },
        }
    }

    pub(super) fn uses_timestamps(&self) -> bool {
        self.names.config.node.versioning.scheme == Scheme::LastWriteWins
    }

    /// Returns whether a replica that has `version` ignores `other`.
    pub(super) fn prevails(&self, version: &Version, other: &Version) -> bool {
        matches!(order(version, other, self.names.config.node.versioning.scheme), Order::Equal | Order::After)
    }

    /// Returns the writes that the checker says a read missed, oldest first.
    pub(super) fn missed_writes<'t>(&'t self, read: &'t TrackedOp) -> impl DoubleEndedIterator<Item = &'t TrackedOp> {
        let is_missed = |write: &&TrackedOp| {
            write.version.is_some() && write.outcome() == Some(Outcome::Ok) && read.missed.contains(&write.ended_at())
        };
        self.operations_for_key(Some(read.key)).filter(is_missed)
    }

    /// Returns the write that created `version`; `None` for an initial value.
    pub(super) fn source_write(&self, version: &Version) -> Option<&TrackedOp> {
        self.operation(operation_of(version.write())).filter(|_| !version.is_initial())
    }

    pub(super) fn returned_writes<'t>(&'t self, read: &TrackedOp) -> impl Iterator<Item = &'t TrackedOp> {
        read.read.iter().filter_map(|version| self.source_write(version))
    }

    /// Returns the write that hides `write` from a read. `write` reached a replica that answered the read, but lost to
    /// this other write, either on that replica or when the responses were merged.
    fn find_hiding_write(&self, read: &TrackedOp, write: &TrackedOp) -> Option<&TrackedOp> {
        read.quorum_replicas.iter().find_map(|&node| match write.last_event(node, read.responded_at(node))? {
            (time, ReplicaEvent::Displaced(winner)) => {
                let was_there_first = |winner: &TrackedOp| {
                    winner.last_event(node, time).is_some_and(|(since, event)| event.is_holding() && since < time)
                };
                // A winner that the node has lost since then hides nothing.
                let is_kept = || self.loss_cause(write, node, read.responded_at(node)).is_none();
                let direct = self.operation(winner);
                let direct = direct.filter(|winner| read.returned(winner) || was_there_first(winner) && is_kept());
                // The write that replaced this one may have lost to the returned one in turn.
                let by_timestamp = self.find_higher_timestamp(read, write).filter(|_| is_kept());
                by_timestamp.or(direct)
            }
            (_, ReplicaEvent::Stored | ReplicaEvent::Restored) if !read.has_stand_in() => {
                self.returned_writes(read).find(|winner| self.has_prevailed(winner.id, write.id))
            }
            _ => None,
        })
    }

    /// Returns the write that a read returned, if that has a higher timestamp than `write`.
    fn find_higher_timestamp(&self, read: &TrackedOp, write: &TrackedOp) -> Option<&TrackedOp> {
        let missed = write.version.as_ref().filter(|_| self.uses_timestamps())?;
        self.source_write(read.read.iter().find(|returned| self.prevails(returned, missed))?)
    }

    /// Returns the writes between which `write` was hidden from a read: `write` or a later one that includes it, and the
    /// write that replaced it without having seen it.
    pub(super) fn find_hiding<'t>(
        &'t self,
        read: &TrackedOp,
        write: &'t TrackedOp,
    ) -> Option<(&'t TrackedOp, &'t TrackedOp)> {
        self.find_collision(read, write).or_else(|| Some((write, self.find_hiding_write(read, write)?)))
    }

    /// Returns whether a version clock hid `write` from a read, on a replica or when the responses were merged.
    pub(super) fn is_hidden_by_clock(&self, read: &TrackedOp, write: &TrackedOp) -> bool {
        let is_hidden_in_merge = || {
            let is_held = |node: &NodeId| write.is_held_by(*node, read.responded_at(*node));
            read.quorum_replicas.iter().any(is_held)
                && self.find_hiding_write(read, write).is_some()
                && !self.returned_writes(read).any(|returned| self.has_seen(returned, write))
        };
        self.find_collision(read, write).is_some() || !self.uses_timestamps() && is_hidden_in_merge()
    }

    /// Like `find_hiding`, but only for a version clock that hid a write on a replica.
    fn find_collision<'t>(&'t self, read: &TrackedOp, write: &'t TrackedOp) -> Option<(&'t TrackedOp, &'t TrackedOp)> {
        if self.uses_timestamps() {
            return None;
        }
        let is_kept = |node: &&NodeId| self.loss_cause(write, **node, read.responded_at(**node)).is_none();
        read.quorum_replicas.iter().filter(is_kept).find_map(|&node| {
            let (mut loser, mut since) = (write, SimTime::ZERO);
            loop {
                let event = loser.last_event(node, read.responded_at(node)).filter(|(time, _)| *time > since)?;
                let (time, ReplicaEvent::Displaced(winner)) = event else { return None };
                let winner = self.operation(winner)?;
                if !self.has_seen(winner, loser) {
                    return Some((loser, winner));
                }
                (loser, since) = (winner, time);
            }
        })
    }

    /// Returns whether `earlier` is in the causal past of `write`.
    pub(super) fn has_seen(&self, write: &TrackedOp, earlier: &TrackedOp) -> bool {
        let (mut pending, mut visited) = (write.context.clone(), BTreeSet::new());
        while let Some(seen) = pending.pop() {
            if visited.insert(seen) {
                pending.extend(self.operation(seen).iter().flat_map(|seen| &seen.context));
            }
        }
        visited.contains(&earlier.id)
    }

    pub(super) fn classify_miss(&self, read: &TrackedOp, write: &TrackedOp) -> Mechanism {
        if self.find_hiding(read, write).is_some() {
            return Mechanism::HiddenWrite;
        }
        let has_lost_write = |node: &NodeId| self.loss_cause(write, *node, read.responded_at(*node)).is_some();
        if !write.succeeded_by(read.started_at) {
            let is_lost = read.quorum_replicas.iter().any(has_lost_write);
            return if is_lost { Mechanism::LostOutsideOverlap } else { Mechanism::PartialWrite };
        }
        let overlap: Vec<_> =
            read.quorum_replicas.iter().copied().filter(|node| write.quorum_replicas.contains(node)).collect();
        if let Some(loss) = overlap.iter().find_map(|node| self.loss_cause(write, *node, read.responded_at(*node))) {
            return loss;
        }

        let has_new_owner = read.owners.iter().any(|owner| !write.owners.contains(owner));
        if has_new_owner || quorum_has_former_owner(read) || quorum_has_former_owner(write) {
            return Mechanism::OwnersChanged;
        }
        if read.quorum_replicas.is_empty() {
            return Mechanism::NoOverlap;
        }
        let quorums_too_small = overlap.is_empty() && read.quorum_size() + write.quorum_size() <= write.owners.len();
        let has_no_owner = (0..read.quorum_replicas.len()).all(|position| read.is_stand_in(position));
        if has_no_owner || !quorums_too_small && (read.has_stand_in() || write.has_stand_in()) {
            return Mechanism::StandIn;
        }

        // If a replica that answered the read had stored the write and then lost it, blame that loss. Overlapping
        // quorums would not have helped.
        let is_displaced = |node: &NodeId| {
            matches!(write.last_event(*node, read.responded_at(*node)), Some((_, ReplicaEvent::Displaced(_))))
        };
        if read.quorum_replicas.iter().any(has_lost_write) {
            Mechanism::LostOutsideOverlap
        } else if overlap.iter().any(is_displaced) {
            Mechanism::HiddenWrite
        } else {
            Mechanism::NoOverlap
        }
    }

    /// Returns the latest event at `node`, up to `until`, of `write` or of the last of the writes that replaced it there
    /// in turn. Also returns that write.
    pub(super) fn last_fate<'t>(
        &'t self,
        mut write: &'t TrackedOp,
        node: NodeId,
        until: SimTime,
    ) -> Option<(&'t TrackedOp, SimTime, ReplicaEvent)> {
        let (mut time, mut event) = write.last_event(node, until)?;
        while let ReplicaEvent::Displaced(winner) = event {
            write = self.operation(winner)?;
            (time, event) = write.last_event(node, until).filter(|(next, _)| *next > time)?;
        }
        Some((write, time, event))
    }

    /// Returns how `node` lost a write by time `until`, or `None` if it did not.
    pub(super) fn loss_cause(&self, write: &TrackedOp, node: NodeId, until: SimTime) -> Option<Mechanism> {
        // A later write may have replaced this one before the fault, and the two are lost together.
        self.last_fate(write, node, until)?.2.loss()
    }

    fn classify_hiding(&self, loser: &TrackedOp, winner: &TrackedOp) -> Mechanism {
        let wins_only_when_repeated = match (&winner.creations[..], &loser.version) {
            ([(.., first), _, ..], Some(version)) => !self.prevails(first, version),
            _ => false,
        };
        let stamps = [loser, winner].map(|write| write.version.as_ref().map(Version::stamp));
        // Two updates conflict whatever their order.
        let is_older = !winner.is_part && winner.coordinated_at() < loser.coordinated_at();
        match self.names.config.node.versioning.scheme {
            Scheme::LastWriteWins if wins_only_when_repeated => Mechanism::RepeatedWrite,
            Scheme::LastWriteWins if stamps[0] == stamps[1] => Mechanism::EqualTimestamps,
            Scheme::LastWriteWins if is_older || winner.ended_at() <= loser.started_at => {
                Mechanism::TimestampsOutOfOrder
            }
            Scheme::LastWriteWins => Mechanism::Loss(LossCause::LastWriteWins),
            _ if !self.has_prevailed(winner.id, loser.id) => Mechanism::UNKNOWN,
            Scheme::VectorClock { .. } if self.is_truncation(loser, winner) => Mechanism::Loss(LossCause::Truncation),
            Scheme::VectorClock { .. } => Mechanism::Loss(LossCause::ClockCollision),
            Scheme::Dotted => Mechanism::ReusedVersionId,
        }
    }

    /// Returns whether truncation is why the first version of `winner` that dominates one of `loser` does so.
    fn is_truncation(&self, loser: &TrackedOp, winner: &TrackedOp) -> bool {
        let mut pairs = winner.versions().flat_map(|newer| loser.versions().map(move |older| (newer, older)));
        let pair = pairs.find(|(newer, older)| self.prevails(newer, older));
        pair.is_some_and(|(newer, older)| is_hidden_by_truncation(newer, older))
    }

    /// Returns the active skews that put the timestamps of two writes out of order, or else the last that has ended.
    pub(super) fn responsible_skews(&self, reason: &Reason<'_>) -> Vec<ClockSkew> {
        let (loser, winner) = match reason {
            Reason::Disagreement(miss) => return self.responsible_skews(miss),
            Reason::Hiding { loser, winner } if self.mechanism(reason) == Mechanism::TimestampsOutOfOrder => {
                (loser, winner)
            }
            _ => return Vec::new(),
        };
        let mut responsible = Vec::new();
        for (write, is_ahead) in [(winner, true), (loser, false)] {
            // The skews of one clock add up.
            let active = write.skews.iter().filter(|skew| !skew.has_ended);
            if active.clone().any(|skew| skew.is_ahead == is_ahead) {
                responsible.extend(active.copied());
            }
        }
        if responsible.is_empty() {
            responsible.extend(winner.skews.iter().rfind(|skew| skew.is_ahead).copied());
        }
        responsible
    }
}

fn quorum_has_former_owner(operation: &TrackedOp) -> bool {
    operation.quorum_replicas.iter().any(|node| operation.former_owners.contains(node))
}
