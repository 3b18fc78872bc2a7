//! Finds the write that a read missed, and classifies the cause.

use std::collections::BTreeSet;

use super::tracker::{ReplicaEvent, TrackedOp, WriteTracker};
use crate::check::Property;
use crate::kernel::ids::NodeId;
use crate::kernel::time::SimTime;
use crate::protocol::disk::DiskFate;
use crate::protocol::operation::operation_of;
use crate::version::{Scheme, Version};
use crate::workload::OpKind;

/// The reason why a read missed a write.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum StaleReadCause {
    NoOverlap,
    StandIn,
    OwnersChanged,
    Unflushed,
    LostDisk,
    Discarded,
    Hidden,
    NotAcknowledged,
    LostOutsideOverlap,
}

impl StaleReadCause {
    pub const fn description(self) -> &'static str {
        match self {
            StaleReadCause::NoOverlap => "the read and write quorums need not overlap",
            StaleReadCause::StandIn => {
                "a stand-in counted towards a sloppy quorum, so the two quorums need not overlap"
            }
            StaleReadCause::OwnersChanged => "the owners of the key changed between the write and the read",
            StaleReadCause::Unflushed => "every replica common to both quorums went down before flushing the write",
            StaleReadCause::LostDisk => "every replica common to both quorums lost its disk",
            StaleReadCause::Discarded => "every replica common to both quorums discarded the write",
            StaleReadCause::Hidden => "the write is hidden by another write's timestamp or vector clock",
            StaleReadCause::NotAcknowledged => "an in-flight or failed write reached only some replicas",
            StaleReadCause::LostOutsideOverlap => "a replica that responded had stored the write but later lost it",
        }
    }
}

impl WriteTracker<'_> {
    pub(super) fn uses_timestamps(&self) -> bool {
        self.names.config.node.versioning.scheme == Scheme::LastWriteWins
    }

    /// Returns the latest write that `property` required the read to return, but that it missed. If the requirement
    /// stems from an earlier read that returned the write, that read is returned too.
    pub(super) fn find_missed_write(
        &self,
        read: &TrackedOp,
        property: Property,
    ) -> Option<(&TrackedOp, Option<&TrackedOp>)> {
        let is_session_property = matches!(property, Property::ReadYourWrites | Property::MonotonicReads);
        let constrains_read = |earlier: &TrackedOp| {
            earlier.succeeded_by(read.started_at) && (!is_session_property || earlier.id.session() == read.id.session())
        };
        let required =
            self.operations_for_key(Some(read.key)).rev().filter(|earlier| constrains_read(earlier)).flat_map(
                |earlier| {
                    let is_read = earlier.kind == OpKind::Get;
                    let written =
                        if !is_read && property != Property::MonotonicReads { Some((earlier, None)) } else { None };
                    let follows_reads = matches!(property, Property::MonotonicReads | Property::Linearizable);
                    let versions: &[_] = if follows_reads { &earlier.read } else { &[] };
                    let returned = versions.iter().filter_map(|version| self.source_write(version));
                    returned.map(move |write| (write, Some(earlier))).chain(written)
                },
            );
        // The most recent writes suffice, because any older write has been replaced or hidden by one of them.
        required.take(64).find(|(write, _)| write.version.is_some() && !self.read_reflects(read, write))
    }

    fn source_write(&self, version: &Version) -> Option<&TrackedOp> {
        self.operation(operation_of(version.write()))
    }

    /// Returns whether a read returned `write` or something newer.
    fn read_reflects(&self, read: &TrackedOp, write: &TrackedOp) -> bool {
        if read.returned(write) {
            return true;
        }
        if read.read.is_empty() {
            let mut deletes = self.operations_for_key(Some(read.key)).filter(|other| other.is_delete());
            return deletes.any(|delete| delete.id == write.id || self.supersedes(delete, write));
        }
        read.read.iter().filter_map(|version| self.source_write(version)).any(|other| self.supersedes(other, write))
    }

    fn supersedes(&self, later: &TrackedOp, write: &TrackedOp) -> bool {
        if self.uses_timestamps() {
            rank(later) > rank(write) && later.ended_at() > write.started_at
        } else {
            self.descends_from(later, write)
        }
    }

    /// Returns whether `later` descends from `earlier` according to the client contexts, regardless of its clock.
    fn descends_from(&self, later: &TrackedOp, earlier: &TrackedOp) -> bool {
        let mut stack = later.parents.clone();
        let mut seen = BTreeSet::new();
        while !seen.contains(&earlier.id)
            && let Some(parent) = stack.pop()
        {
            let is_new = seen.insert(parent);
            let candidate = self.operation(parent).filter(|write| is_new && write.started_at >= earlier.started_at);
            stack.extend(candidate.iter().flat_map(|write| &write.parents));
        }
        seen.contains(&earlier.id)
    }

    /// Returns whether `later` is entitled to replace `earlier`.
    pub(super) fn may_replace(&self, later: &TrackedOp, earlier: &TrackedOp) -> bool {
        self.descends_from(later, earlier)
            || self.uses_timestamps() && !later.is_part && later.ended_at() > earlier.started_at
    }

    /// Returns the write that displaced `write` on the replicas. Prefers the first later write that was entitled to
    /// replace it and overwrote a stored copy or hint. Otherwise returns the first one that displaced it without being
    /// such a successor. A copy that a fault destroyed has no replacement.
    pub(super) fn replacing_write(&self, write: &TrackedOp) -> Option<&TrackedOp> {
        let replacements = write.replica_events.iter().enumerate().filter_map(|(index, (_, node, fate))| {
            let ReplicaEvent::Displaced(winner) = fate else { return None };
            let before = write.replica_events[..index]
                .iter()
                .rfind(|(_, replica, fate)| replica == node && !fate.is_message_event());
            Some((
                self.operation(*winner)?,
                matches!(before, Some((.., ReplicaEvent::Stored | ReplicaEvent::Hinted(_)))),
            ))
        });
        let is_successor =
            |replacement: &TrackedOp| replacement.started_at > write.started_at && self.may_replace(replacement, write);
        let successor = replacements.clone().find(|(replacement, was_held)| *was_held && is_successor(replacement));
        successor
            .or(replacements.clone().find(|(replacement, _)| !is_successor(replacement)))
            .map(|(replacement, _)| replacement)
    }

    /// Returns the write that hides `write` from a read. `write` reached a replica that answered the read, but lost to
    /// this other write, either on that replica or when the responses were merged.
    pub(super) fn find_hiding_write(&self, read: &TrackedOp, write: &TrackedOp) -> Option<&TrackedOp> {
        read.quorum_replicas.iter().find_map(|node| match write.last_event(*node, read.responded_at(*node))?.1 {
            ReplicaEvent::Displaced(winner) => {
                self.operation(winner).filter(|winner| read.returned(winner) || !self.may_replace(winner, write))
            }
            ReplicaEvent::Stored if !read.has_stand_in() => {
                read.read.iter().find_map(|version| self.source_write(version))
            }
            _ => None,
        })
    }

    pub(super) fn classify_miss(&self, read: &TrackedOp, write: &TrackedOp) -> StaleReadCause {
        if self.find_hiding_write(read, write).is_some() {
            return StaleReadCause::Hidden;
        }
        if !write.succeeded_by(read.started_at) {
            return StaleReadCause::NotAcknowledged;
        }
        let overlap: Vec<_> =
            read.quorum_replicas.iter().copied().filter(|node| write.quorum_replicas.contains(node)).collect();
        if let Some(loss) = overlap.iter().find_map(|node| self.loss_cause(write, *node, read.responded_at(*node))) {
            return loss;
        }

        let has_new_owner = read.owners.iter().any(|owner| !write.owners.contains(owner));
        if has_new_owner || quorum_has_former_owner(read) || quorum_has_former_owner(write) {
            return StaleReadCause::OwnersChanged;
        }
        let quorums_too_small =
            overlap.is_empty() && read.quorum_replicas.len() + write.quorum_replicas.len() <= write.owners.len();
        if !quorums_too_small && (read.has_stand_in() || write.has_stand_in()) {
            return StaleReadCause::StandIn;
        }

        // If a replica that answered the read had stored the write and then lost it, blame that loss. Overlapping
        // quorums would not have helped.
        let has_lost_write = |node: &NodeId| self.loss_cause(write, *node, read.responded_at(*node)).is_some();
        let is_displaced = |node: &NodeId| {
            matches!(write.last_event(*node, read.responded_at(*node)), Some((_, ReplicaEvent::Displaced(_))))
        };
        if read.quorum_replicas.iter().any(has_lost_write) {
            StaleReadCause::LostOutsideOverlap
        } else if overlap.iter().any(is_displaced) {
            StaleReadCause::Hidden
        } else {
            StaleReadCause::NoOverlap
        }
    }

    /// Returns how `node` lost a write by time `until`, or `None` if it did not.
    fn loss_cause(&self, write: &TrackedOp, node: NodeId, until: SimTime) -> Option<StaleReadCause> {
        let mut fate = write.last_event(node, until)?;
        // A later write may have replaced this one before the fault, and the two are lost together.
        while let (displaced_at, ReplicaEvent::Displaced(winner)) = fate {
            fate = self.operation(winner)?.last_event(node, until).filter(|(next, _)| *next > displaced_at)?;
        }
        match fate.1 {
            ReplicaEvent::Destroyed(DiskFate::Lost) => Some(StaleReadCause::LostDisk),
            ReplicaEvent::Destroyed(_) => Some(StaleReadCause::Unflushed),
            ReplicaEvent::Discarded | ReplicaEvent::HintDropped | ReplicaEvent::CleanedUp => {
                Some(StaleReadCause::Discarded)
            }
            _ => None,
        }
    }
}

fn rank(write: &TrackedOp) -> Option<impl Ord> {
    write.version.as_ref().map(Version::rank)
}

fn quorum_has_former_owner(operation: &TrackedOp) -> bool {
    operation.quorum_replicas.iter().any(|node| operation.former_owners.contains(node))
}
