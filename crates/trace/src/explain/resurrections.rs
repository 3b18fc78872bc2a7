//! Explains how a deleted or replaced value came back.

use dynamo_sim_core::kernel::{NodeId, SimTime};
use dynamo_sim_core::protocol::AppliedBy;
use dynamo_sim_core::version::Scheme;

use super::causes::Reason;
use super::steps::{Change, Event, Finding, Mention, Step};
use super::tracker::{ReplicaEvent, TrackedOp, WriteTracker};
use super::{Explanation, Mechanism};

/// A node's copy of a write, and the event with which the node got it.
#[derive(Clone, Copy)]
struct HeldCopy {
    node: NodeId,
    since: SimTime,
    event: ReplicaEvent,
}

impl HeldCopy {
    /// Tells how the node got this copy of `write`, which is called `it`.
    fn step(self, write: &TrackedOp, it: Mention) -> Step {
        Step::at_replica(self.since, self.node, Change::Obtains { write: write.id, it, event: self.event })
    }
}

/// Returns the copy of `write` that one of `nodes` has held the longest at `time`.
fn oldest_copy(write: &TrackedOp, nodes: impl Iterator<Item = NodeId>, time: SimTime) -> Option<HeldCopy> {
    let copies =
        nodes.filter_map(|node| write.last_event(node, time).map(|(since, event)| HeldCopy { node, since, event }));
    copies.filter(|copy| copy.event.is_holding()).min_by_key(|copy| copy.since)
}

/// Returns the copy of `write` from which a node got `copy`: a hint for that node, or else the oldest copy.
fn origin(write: &TrackedOp, copy: HeldCopy) -> Option<HeldCopy> {
    let has_hint = |node: &NodeId| matches!(write.last_event(*node, copy.since), Some((_, ReplicaEvent::Hinted(owner))) if owner == copy.node);
    let is_handed_off = write.repairs.contains(&(copy.since, copy.node, AppliedBy::Hint));
    let hint = oldest_copy(write, write.involved_nodes().filter(has_hint), copy.since).filter(|_| is_handed_off);
    hint.or_else(|| oldest_copy(write, write.involved_nodes(), copy.since))
}

impl WriteTracker<'_> {
    /// Explains why a replica has `old` at `time`, although an acknowledged write, or delete if `is_deleted`, replaced it.
    pub(super) fn explain_resurrection(&self, old: &TrackedOp, is_deleted: bool, time: SimTime) -> Option<Explanation> {
        let replacement = self.find_replacement(old, is_deleted, time)?;
        let value = if old.is_initial() { Mention::TheInitialValue } else { Mention::ValueOf(old.id, replacement.id) };
        let is_stored = |node: &NodeId| {
            matches!(old.last_event(*node, time), Some((_, ReplicaEvent::Stored | ReplicaEvent::Restored)))
        };
        let (replicas, sighting) = match self.reads().find(|read| read.ended_at() == time && read.returned(old)) {
            Some(read) => (read.quorum_replicas.clone(), Step::of_read(read, Finding::Returns(value))),
            None => {
                let replicas = Vec::from_iter(old.involved_nodes().filter(is_stored));
                let event = Event::RunEnds { value, holders: replicas.clone(), lacking: None };
                (replicas, Step { at: time, event })
            }
        };
        let seen_at = sighting.at;
        if let Some(successor) = self.find_truncated_successor(old, &replicas, seen_at) {
            let mut steps = [self.write_steps(old), self.successor_steps(old, successor), vec![sighting]].concat();
            steps.extend(oldest_copy(old, replicas.into_iter(), seen_at).map(|copy| copy.step(old, value)));
            return Some(self.explanation(successor, steps, Reason::ForgottenAncestor { old, successor }));
        }
        let mut steps = [self.write_steps(old), self.write_steps(replacement), vec![sighting]].concat();
        if replacement.version.as_ref().zip(old.version.as_ref()).is_some_and(|(new, old)| self.prevails(old, new)) {
            return Some(self.explanation(replacement, steps, Reason::Hiding { loser: replacement, winner: old }));
        }

        // Follow the value back to the copy that outlived its replacement.
        let seen = oldest_copy(old, replicas.into_iter(), seen_at);
        let mut source = seen.or_else(|| oldest_copy(old, old.involved_nodes(), time))?;
        while source.event != ReplicaEvent::Restored
            && source.since > replacement.ended_at()
            && let Some(earlier) = origin(old, source)
            && earlier.since < source.since
        {
            steps.push(source.step(old, value));
            source = earlier;
        }
        let lacking = replacement.involved_nodes().filter(|node| !replacement.is_held_by(*node, seen_at));
        steps.extend(lacking.map(|node| self.absence_step(replacement, node, seen_at)));

        if source.since > SimTime::ZERO {
            steps.retain(|other| !other.is_on(source.since, source.node));
            steps.push(if source.event == ReplicaEvent::Restored {
                let undone = self.undone_write(replacement, is_deleted, source);
                Step::at_replica(source.since, source.node, Change::Restores { undone, value })
            } else {
                source.step(old, value)
            });
        }

        let mechanism = match source.event {
            ReplicaEvent::Restored => Mechanism::RestoredValue,
            ReplicaEvent::Hinted(_) => Mechanism::ValueInHint,
            _ if source.since <= replacement.ended_at() => Mechanism::MissedReplacement,
            _ => Mechanism::LateValue,
        };
        let mut deletes = self.writes().filter(|write| write.is_delete() && self.replaces(write, old));
        let is_gone = is_deleted && deletes.all(|delete| delete.holders(time).is_empty());
        let losses =
            replacement.involved_nodes().filter_map(|node| Some((node, self.loss_cause(replacement, node, seen_at)?)));
        let tombstones = is_gone.then(|| losses.collect());
        Some(self.explanation(
            replacement,
            steps,
            Reason::Survival { node: source.node, mechanism, is_deleted, tombstones },
        ))
    }

    /// Returns the first descendant of `old` whose clock does not dominate it, if one of `replicas` keeps such a write
    /// beside `old`. However `old` got there, a whole clock would have removed it.
    fn find_truncated_successor(&self, old: &TrackedOp, replicas: &[NodeId], time: SimTime) -> Option<&TrackedOp> {
        if !matches!(self.names.config.node.versioning.scheme, Scheme::VectorClock { max_entries: Some(_), .. }) {
            return None;
        }
        let has_forgotten = |write: &&TrackedOp| !self.replaces(write, old) && self.has_seen(write, old);
        let is_kept = |write: &&TrackedOp| replicas.iter().any(|node| write.is_held_by(*node, time));
        let kept = self.writes().filter(is_kept).find(has_forgotten)?;
        self.writes().filter(has_forgotten).find(|write| write.id == kept.id || self.has_seen(kept, write))
    }

    /// Returns the first write, or delete if `is_deleted`, that had replaced `old` by `time`, or else should have.
    fn find_replacement(&self, old: &TrackedOp, is_deleted: bool, time: SimTime) -> Option<&TrackedOp> {
        let is_later = |write: &&TrackedOp| write.started_at >= old.started_at && write.id != old.id;
        let later = self.writes().filter(|write| write.succeeded_by(time) && (write.is_delete() || !is_deleted));
        let later = Vec::from_iter(later.filter(is_later));
        let mut replacements = later.iter().filter(|write| self.replaces(write, old));
        // A value counts as resurrected only once some delete has no tombstone left.
        let is_gone = |write: &&&TrackedOp| is_deleted && write.holders(time).is_empty();
        replacements.clone().find(is_gone).or(replacements.next()).or(later.first()).copied()
    }

    /// Returns whether `write` prevails over the first version of `old`.
    fn replaces(&self, write: &TrackedOp, old: &TrackedOp) -> bool {
        write.version.as_ref().zip(old.versions().next()).is_some_and(|(version, old)| self.prevails(version, old))
    }

    /// Returns the write that a crash undid when it restored the copy `source`.
    fn undone_write(&self, replacement: &TrackedOp, is_deleted: bool, source: HeldCopy) -> Mention {
        let is_undone = |write: &&TrackedOp| {
            let last = write.last_event(source.node, source.since);
            last.is_some_and(|(at, event)| at == source.since && event.is_destroyed_by_fault())
        };
        match self.writes().rfind(is_undone) {
            Some(write) if !is_undone(&replacement) => Mention::Dated(write.id),
            _ if is_deleted => Mention::TheDelete,
            _ => Mention::TheNewerWrite,
        }
    }
}
