//! Explains how a deleted or replaced value came back.

use super::StaleReadCause::{LostDisk, Unflushed};
use super::tracker::{ReplicaEvent, TrackedOp, WriteTracker};
use super::{Cause, Explanation};
use crate::kernel::ids::NodeId;
use crate::kernel::time::SimTime;
use crate::node_events::applied_by_labels;
use crate::protocol::node_event::AppliedBy;

/// A node's copy of a write, and the event with which the node got it.
#[derive(Clone, Copy)]
struct HeldCopy {
    node: NodeId,
    since: SimTime,
    event: ReplicaEvent,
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

/// A value that has come back, although a write or a delete had replaced it.
struct Resurrection<'t> {
    old: &'t TrackedOp,
    replacement: &'t TrackedOp,
    is_deleted: bool,
    /// The noun phrase for the old value.
    value: String,
}

impl WriteTracker<'_> {
    /// Explains why a replica has `old` at `time`, although an acknowledged write, or delete if `is_deleted`, replaced it.
    pub(super) fn explain_resurrection(&self, old: &TrackedOp, is_deleted: bool, time: SimTime) -> Option<Explanation> {
        let replacement = self.find_replacement(old, is_deleted, time)?;
        let value = if old.is_initial() {
            "the initial value".into()
        } else {
            format!("the value of {}", self.distinct_subject(old, replacement))
        };
        let is_stored = |node: &NodeId| {
            matches!(old.last_event(*node, time), Some((_, ReplicaEvent::Stored | ReplicaEvent::Restored)))
        };
        let (replicas, sighting) = match self.reads().find(|read| read.ended_at() == time && read.returned(old)) {
            Some(read) => (read.quorum_replicas.clone(), self.read_event(read, &format!("returns {value}"))),
            None => {
                let replicas = Vec::from_iter(old.involved_nodes().filter(is_stored));
                let clause = format!("the run ends with {value} on {}", self.node_names(replicas.clone()));
                (replicas, (time, clause))
            }
        };
        let seen_at = sighting.0;
        let mut events = [self.write_events(old), self.write_events(replacement), vec![sighting]].concat();
        if replacement.version.as_ref().zip(old.version.as_ref()).is_some_and(|(new, old)| self.prevails(old, new)) {
            return Some(self.explanation(replacement, events, self.describe_hiding(replacement, old)));
        }

        // Follow the value back to the copy that outlived its replacement.
        let seen = oldest_copy(old, replicas.into_iter(), seen_at);
        let mut source = seen.or_else(|| oldest_copy(old, old.involved_nodes(), time))?;
        while source.event != ReplicaEvent::Restored
            && source.since > replacement.ended_at()
            && let Some(earlier) = origin(old, source)
            && earlier.since < source.since
        {
            events.push((source.since, self.describe_store(old, &value, source)));
            source = earlier;
        }
        let lacking = replacement.involved_nodes().filter(|node| !replacement.is_held_by(*node, seen_at));
        events.extend(lacking.map(|node| self.absence_event(replacement, node, seen_at)));

        let (mut cause, clause) = self.describe_source(&Resurrection { old, replacement, is_deleted, value }, source);
        if source.since > SimTime::ZERO {
            let node = self.node_name(source.node);
            events.retain(|(time, clause)| *time != source.since || clause.split(' ').next() != Some(&node));
            events.push((source.since, clause));
        }
        let mut deletes = self.writes().filter(|write| write.is_delete() && self.replaces(write, old));
        if is_deleted && deletes.all(|delete| delete.involved_nodes().all(|node| !delete.is_held_by(node, time))) {
            cause.text += ", and no tombstone was left to remove it";
            for (loss, how) in [(Unflushed, "went down before flushing it"), (LostDisk, "lost it with a disk")] {
                let has_loss = |node: &NodeId| self.loss_cause(replacement, *node, seen_at) == Some(loss);
                let nodes = Vec::from_iter(replacement.involved_nodes().filter(has_loss));
                if !nodes.is_empty() && source.event != ReplicaEvent::Restored {
                    cause.text += &format!("; {} had stored the delete, but {how}", self.node_names(nodes));
                }
            }
        }
        Some(self.explanation(replacement, events, cause))
    }

    /// Returns the first write, or delete if `is_deleted`, that had replaced `old` by `time`, or else should have.
    fn find_replacement(&self, old: &TrackedOp, is_deleted: bool, time: SimTime) -> Option<&TrackedOp> {
        let is_later = |write: &&TrackedOp| write.started_at >= old.started_at && write.id != old.id;
        let later = self.writes().filter(|write| write.succeeded_by(time) && (write.is_delete() || !is_deleted));
        let later = Vec::from_iter(later.filter(is_later));
        let mut replacements = later.iter().filter(|write| self.replaces(write, old));
        // A value counts as resurrected only once some delete has no tombstone left.
        let is_gone =
            |write: &&&TrackedOp| is_deleted && write.involved_nodes().all(|node| !write.is_held_by(node, time));
        replacements.clone().find(is_gone).or(replacements.next()).or(later.first()).copied()
    }

    /// Returns whether `write` prevails over the first version of `old`.
    fn replaces(&self, write: &TrackedOp, old: &TrackedOp) -> bool {
        write.version.as_ref().zip(old.versions().next()).is_some_and(|(version, old)| self.prevails(version, old))
    }

    /// Describes why the copy `source` outlived its replacement, and how its node got it.
    fn describe_source(&self, resurrection: &Resurrection<'_>, source: HeldCopy) -> (Cause, String) {
        let Resurrection { old, replacement, is_deleted, ref value } = *resurrection;
        let node = self.node_name(source.node);
        let it = if is_deleted { "the delete" } else { "the newer write" };
        let mut clause = self.describe_store(old, value, source);
        let (mechanism, text) = match source.event {
            ReplicaEvent::Restored => {
                let is_undone = |write: &&TrackedOp| {
                    let last = write.last_event(source.node, source.since);
                    matches!(last, Some((at, ReplicaEvent::Destroyed(_))) if at == source.since)
                };
                let undone = self.writes().rfind(is_undone).filter(|_| !is_undone(&replacement));
                let undone = undone.map_or(it.into(), |write| self.dated_subject(write));
                let crashes = self.crash_verb(source.node, source.since);
                clause = format!("{node} {crashes} before flushing {undone}, and has {value} again");
                (
                    "a crash that restores an old value",
                    format!(
                        "{node} went down before flushing any write that replaced the old value, which restored it"
                    ),
                )
            }
            ReplicaEvent::Hinted(_) => ("an old value in a hint", format!("{node} still had the old value as a hint")),
            _ if source.since <= replacement.ended_at() => {
                ("a replica that missed a write", format!("{node} missed {it} and kept the old value"))
            }
            _ => ("an old value that arrives late", format!("the old value reached {node} after {it}")),
        };
        (Cause { mechanism, text }, clause)
    }

    /// Describes how a node got its `copy` of `write`, which is called `value`.
    fn describe_store(&self, write: &TrackedOp, value: &str, copy: HeldCopy) -> String {
        let repair = write.repairs.iter().find(|(time, node, _)| (*time, *node) == (copy.since, copy.node));
        let how = repair.map_or("", |(.., by)| applied_by_labels(*by).1);
        let node = self.node_name(copy.node);
        let before = write.last_event(copy.node, SimTime(copy.since.0.saturating_sub(1)));
        let was_stored = matches!(before, Some((_, ReplicaEvent::Stored | ReplicaEvent::Restored)));
        match copy.event {
            ReplicaEvent::Hinted(owner) if was_stored => {
                format!("{node} no longer stores {value}, but has it as a hint for {}", self.node_name(owner))
            }
            ReplicaEvent::Hinted(owner) => format!("{node} keeps {value} as a hint for {}{how}", self.node_name(owner)),
            _ => format!("{node} stores {value}{how}"),
        }
    }
}
