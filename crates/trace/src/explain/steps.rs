//! The steps of an explanation as plain values, and the steps that tell a write, a read or a missing copy.
//!
//! `sentences` turns them into words, after everything else has used them.

use std::collections::BTreeSet;

use dynamo_sim_core::kernel::{NodeId, OpId, SimTime};
use dynamo_sim_core::protocol::{AppliedBy, operation_of};

use super::failures::SilentNode;
use super::mechanism::Refusal;
use super::tracker::{ReplicaEvent, TrackedOp, WriteTracker};

/// An event that led to a violation.
#[derive(Clone, Debug)]
pub(super) struct Step {
    pub at: SimTime,
    pub event: Event,
}

#[derive(Clone, Debug)]
pub(super) enum Event {
    Request(OpId, Stage),
    Read(OpId, Finding),
    /// Something happens to a node's copy of a write, or keeps the node from having one.
    Replica(NodeId, Change),
    RunEnds {
        value: Mention,
        holders: Vec<NodeId>,
        lacking: Option<NodeId>,
    },
}

/// A point in the life of a request.
#[derive(Clone, Copy, Debug)]
pub(super) enum Stage {
    /// The request is sent. If `is_whole`, no other stage is told, so this one includes the result.
    Sent {
        is_whole: bool,
        supersedes: Option<OpId>,
    },
    Retried,
    /// The request waits at this paused node.
    HeldUp(NodeId),
    Forwarded {
        from: NodeId,
        to: NodeId,
    },
    /// The version with this index in `creations` is created.
    Coordinated(usize),
    Ended,
}

/// What a read returns or misses.
#[derive(Clone, Copy, Debug)]
pub(super) enum Finding {
    ReturnsValues,
    Returns(Mention),
    ReturnsAgain(Mention),
    ReturnsOnly {
        returned: Mention,
        missed: Mention,
    },
    ReturnsTwoVersions,
    ReturnsSiblings,
    Misses(Mention),
    /// The read belongs to an update, which therefore conflicts with the write.
    DoesNotSee(Mention),
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Change {
    /// The node lacks `write`. If `replaced` is set, `write` had taken the place of that one.
    Lacks {
        write: OpId,
        it: Mention,
        reason: Absence,
        replaced: Option<Mention>,
    },
    LosesDisk,
    StaysDown,
    IsSilent(OpId, SilentNode),
    HasReplicas {
        count: usize,
        of: usize,
    },
    Refuses(Mention, Refusal),
    Drops {
        dropped: Mention,
        kept: Mention,
    },
    /// The node gets a copy of `write` with this event.
    Obtains {
        write: OpId,
        it: Mention,
        event: ReplicaEvent,
    },
    /// A crash undoes a write, and brings back the value that it had replaced.
    Restores {
        undone: Mention,
        value: Mention,
    },
}

/// Why a node lacks a write.
#[derive(Clone, Copy, Debug)]
pub(super) enum Absence {
    CoordinatedOnly,
    SentLater(SimTime),
    ForwardedOnly,
    SuspectedBy(NodeId),
    NotOwner,
    /// This coordinator still uses an earlier ring.
    EarlierRing(NodeId),
    NotSent,
    NeverStored,
    /// The last event of the write at the node, and when the node stores it later.
    Fate(ReplicaEvent, Option<SimTime>),
}

/// A reference to a write.
#[derive(Clone, Copy, Debug)]
pub(super) enum Mention {
    /// The write that the explanation is about.
    TheWrite,
    TheDelete,
    TheNewerWrite,
    TheInitialValue,
    Subject(OpId),
    /// The first write, in a way that distinguishes it from the second.
    Distinct(OpId, OpId),
    Dated(OpId),
    /// The value of the first write, which the second has replaced.
    ValueOf(OpId, OpId),
    /// The item that the first write has removed, and the second still has.
    RemovedItem(OpId, OpId),
}

impl Step {
    pub(super) fn at_replica(at: SimTime, node: NodeId, change: Change) -> Step {
        Step { at, event: Event::Replica(node, change) }
    }

    /// Returns the step of a read, at the time when it was served.
    pub(super) fn of_read(read: &TrackedOp, finding: Finding) -> Step {
        Step { at: read.served_at(), event: Event::Read(read.id, finding) }
    }

    /// Returns whether this step tells what happens on `node` at `time`.
    pub(super) fn is_on(&self, time: SimTime, node: NodeId) -> bool {
        self.at == time && matches!(self.event, Event::Replica(replica, _) if replica == node)
    }

    /// Returns the request whose course this step tells.
    pub(super) fn request(&self) -> Option<OpId> {
        match self.event {
            Event::Request(op, _) | Event::Read(op, _) => Some(op),
            Event::Replica(..) | Event::RunEnds { .. } => None,
        }
    }
}

impl TrackedOp {
    pub(super) fn mention(&self) -> Mention {
        if self.is_delete() { Mention::TheDelete } else { Mention::TheWrite }
    }
}

impl WriteTracker<'_> {
    /// Tells how a write was sent, each retry, and each further version that a coordinator created for it.
    pub(super) fn write_steps(&self, write: &TrackedOp) -> Vec<Step> {
        self.stages(write, None, false)
    }

    /// Like `write_steps`, but an acknowledgement that `read` did not wait for is a step of its own.
    pub(super) fn missed_write_steps(&self, write: &TrackedOp, read: &TrackedOp) -> Vec<Step> {
        self.stages(write, None, write.succeeded_by(SimTime::MAX) && !write.succeeded_by(read.started_at))
    }

    /// Tells a later write in which `write` had survived, unless it is `write` itself.
    pub(super) fn successor_steps(&self, write: &TrackedOp, successor: &TrackedOp) -> Vec<Step> {
        if successor.id == write.id { Vec::new() } else { self.stages(successor, Some(write.id), false) }
    }

    fn stages(&self, write: &TrackedOp, supersedes: Option<OpId>, ends_late: bool) -> Vec<Step> {
        if write.is_initial() {
            return Vec::new();
        }
        let last_creation = write.creations.last().map(|(time, ..)| *time);
        let forwards = write.forwards.iter().filter(|(time, ..)| Some(*time) <= last_creation);
        let is_forwarded_again = write.creations.len() > 1 || forwards.clone().count() > 1;
        let is_whole = !ends_late && write.resends.is_empty() && write.holdups.is_empty() && !is_forwarded_again;

        let mut stages = vec![(write.started_at, Stage::Sent { is_whole, supersedes })];
        if !is_whole {
            stages.extend(write.resends.iter().map(|time| (*time, Stage::Retried)));
            stages.extend(write.holdups.iter().map(|(time, node)| (*time, Stage::HeldUp(*node))));
            if is_forwarded_again {
                let to_others = forwards.filter(|(_, from, to)| from != to);
                stages.extend(to_others.map(|&(time, from, to)| (time, Stage::Forwarded { from, to })));
            }
            let creations = write.creations.iter().enumerate();
            stages.extend(creations.map(|(index, (time, ..))| (*time, Stage::Coordinated(index))));
            stages.extend(write.ended.map(|(time, _)| (time, Stage::Ended)));
        }
        stages.into_iter().map(|(at, stage)| Step { at, event: Event::Request(write.id, stage) }).collect()
    }

    /// Tells a read that returns `write`, and the hints from which it does.
    pub(super) fn sighting_steps(&self, write: &TrackedOp, read: &TrackedOp) -> Vec<Step> {
        let mut steps = vec![Step::of_read(read, Finding::Returns(Mention::TheWrite))];
        for node in BTreeSet::from_iter(read.quorum_replicas.iter().copied()) {
            if let Some((time, ReplicaEvent::Hinted(_))) = write.last_event(node, read.responded_at(node)) {
                steps.push(self.absence_step(write, node, time));
            }
        }
        steps
    }

    /// Tells why `node` lacks a write at time `until`.
    pub(super) fn absence_step(&self, write: &TrackedOp, node: NodeId, until: SimTime) -> Step {
        self.named_absence_step((write, write.mention()), node, until)
    }

    /// Tells why each replica that served `read` lacked a write, which is called `it`.
    pub(super) fn absences_from_read(&self, (write, it): (&TrackedOp, Mention), read: &TrackedOp) -> Vec<Step> {
        let responses = BTreeSet::from_iter(read.quorum_replicas.iter().map(|node| (*node, read.responded_at(*node))));
        let lacking = responses.into_iter().filter(|(node, time)| !write.is_held_by(*node, *time));
        lacking.map(|(node, time)| self.named_absence_step((write, it), node, time)).collect()
    }

    /// Tells why the replicas that served `read` lacked `write`, which `hiding_write` hides by its timestamp. Other
    /// writes that have replaced `write` on some of them are not to blame.
    pub(super) fn hiding_steps(&self, read: &TrackedOp, write: &TrackedOp, hiding_write: &TrackedOp) -> Vec<Step> {
        let mut steps = self.absences_from_read((write, write.mention()), read);
        steps.retain_mut(|step| {
            let Event::Replica(node, Change::Lacks { reason, .. }) = step.event else { return true };
            if !matches!(reason, Absence::Fate(ReplicaEvent::Displaced(other), _) if other != hiding_write.id) {
                return true;
            }
            let copy = hiding_write.last_event(node, read.responded_at(node)).filter(|(_, event)| event.is_holding());
            let Some((since, event)) = copy else { return false };
            let it = Mention::Distinct(hiding_write.id, write.id);
            *step = Step::at_replica(since, node, Change::Obtains { write: hiding_write.id, it, event });
            true
        });
        steps
    }

    /// Tells the range transfers from which the replicas that served `read` had the values that it returned.
    pub(super) fn transfer_steps(&self, read: &TrackedOp) -> Vec<Step> {
        let mut steps = Vec::new();
        for write in read.read.iter().filter_map(|version| self.operation(operation_of(version.write()))) {
            for &(at, node, by) in &write.repairs {
                if by == AppliedBy::Transfer && read.quorum_replicas.contains(&node) && at <= read.responded_at(node) {
                    let it = if write.is_initial() { Mention::TheInitialValue } else { Mention::Dated(write.id) };
                    let change = Change::Obtains { write: write.id, it, event: ReplicaEvent::Stored };
                    steps.push(Step::at_replica(at, node, change));
                }
            }
        }
        steps
    }

    /// Like `absence_step`, but calls the write `it`.
    pub(super) fn named_absence_step(&self, (write, it): (&TrackedOp, Mention), node: NodeId, until: SimTime) -> Step {
        let (write, it, replaced) = match self.last_fate(write, node, until) {
            Some((successor, _, fate)) if successor.id != write.id && !fate.is_holding() => {
                (successor, Mention::Dated(successor.id), Some(it))
            }
            _ => (write, it, None),
        };
        let (at, reason) = find_absence(write, node, until);
        Step::at_replica(at, node, Change::Lacks { write: write.id, it, reason, replaced })
    }

    /// Tells how the last replica that held `write` drops it, or else how the last one ignores it for `winner`.
    pub(super) fn displacement_step(&self, write: &TrackedOp, winner: &TrackedOp) -> Option<Step> {
        let mut displacements = write.replica_events.iter().filter_map(|(time, node, fate)| match fate {
            ReplicaEvent::Displaced(other) => Some((*time, *node, self.operation(*other)?.id)),
            _ => None,
        });
        let was_held = |time: SimTime, node| write.is_held_by(node, SimTime(time.0.saturating_sub(1)));
        let (time, node, kept) = (displacements.clone().rfind(|(time, node, _)| was_held(*time, *node)))
            .or_else(|| displacements.rfind(|(.., other)| *other == winner.id))?;
        let kept = if kept == winner.id { Mention::Distinct(kept, write.id) } else { Mention::Dated(kept) };
        Some(Step::at_replica(time, node, Change::Drops { dropped: Mention::Distinct(write.id, winner.id), kept }))
    }
}

/// Returns why `node` lacks `write` at time `until`, and since when.
fn find_absence(write: &TrackedOp, node: NodeId, until: SimTime) -> (SimTime, Absence) {
    let Some((time, fate)) = write.last_event(node, until) else { return find_unsent_reason(write, node, until) };
    if write.last_event(node, SimTime::MAX) == Some((time, ReplicaEvent::Received)) {
        return (time, Absence::NeverStored);
    }
    let mut later = write.replica_events.iter().filter(|(time, ..)| *time > until);
    let stored = later.find(|(_, replica, event)| *replica == node && *event == ReplicaEvent::Stored);
    let is_pending = matches!(fate, ReplicaEvent::Sent | ReplicaEvent::Received) && until != SimTime::MAX;
    (if is_pending { until } else { time }, Absence::Fate(fate, stored.map(|(time, ..)| *time)))
}

/// Like `find_absence`, for a node to which nothing was sent by `until`.
fn find_unsent_reason(write: &TrackedOp, node: NodeId, until: SimTime) -> (SimTime, Absence) {
    if write.coordinator == Some(node) && write.owners.contains(&node) && write.coordinated_at() <= until {
        return (if until == SimTime::MAX { write.coordinated_at() } else { until }, Absence::CoordinatedOnly);
    }
    let first = write.replica_events.iter().find(|(_, replica, _)| *replica == node);
    if let Some((time, ..)) = first.filter(|(.., event)| event.is_message_event() || write.coordinated_at() > until) {
        return (until, Absence::SentLater(*time));
    }
    let forward = write.forwards.iter().find(|(_, from, _)| *from == node && !write.owners.contains(from));
    if let Some((time, ..)) = forward {
        return (*time, Absence::ForwardedOnly);
    }
    let reason = match write.coordinator {
        Some(coordinator) if write.suspected.contains(&node) => Absence::SuspectedBy(coordinator),
        _ if !write.owners.contains(&node) => Absence::NotOwner,
        Some(coordinator) if write.quorum_replicas.iter().any(|node| write.former_owners.contains(node)) => {
            Absence::EarlierRing(coordinator)
        }
        _ => Absence::NotSent,
    };
    (write.coordinated_at(), reason)
}
