//! Finds the write that a read missed, and classifies the cause.

use std::collections::BTreeSet;

use super::tracker::{Fate, Operation, WriteTracker};
use crate::check::Property;
use crate::kernel::ids::NodeId;
use crate::kernel::time::SimTime;
use crate::protocol::disk::DiskFate;
use crate::protocol::operation::operation_of;
use crate::version::{Scheme, Version};
use crate::workload::OpKind;

/// The reason why a read missed a write.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Cause {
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

impl Cause {
    pub const fn words(self) -> &'static str {
        match self {
            Cause::NoOverlap => "the replicas that a read and a write wait for need not overlap",
            Cause::StandIn => "a stand-in counted towards a sloppy quorum, so the two quorums need not overlap",
            Cause::OwnersChanged => "the owners of the key changed between the write and the read",
            Cause::Unflushed => "each replica that is in both quorums went down before it had flushed the write",
            Cause::LostDisk => "each replica that is in both quorums has lost its disk",
            Cause::Discarded => "each replica that is in both quorums has discarded the write",
            Cause::Hidden => "the timestamp or the clock of another write hides it",
            Cause::NotAcknowledged => "a write that is under way or has failed is on only some replicas",
            Cause::LostOutsideOverlap => "a replica that answered had stored the write, but has lost it since",
        }
    }
}

impl WriteTracker<'_> {
    pub(super) fn has_timestamps(&self) -> bool {
        self.names.config.node.versioning.scheme == Scheme::LastWriteWins
    }

    /// Returns the latest write that `property` required the read to return, but that it missed. If the requirement
    /// stems from an earlier read that returned the write, that read is returned too.
    pub(super) fn missed_by(&self, read: &Operation, property: Property) -> Option<(&Operation, Option<&Operation>)> {
        let is_session_property = matches!(property, Property::ReadYourWrites | Property::MonotonicReads);
        let constrains_read = |earlier: &Operation| {
            earlier.is_acknowledged_by(read.began)
                && (!is_session_property || earlier.id.session() == read.id.session())
        };
        let required =
            self.of_key(Some(read.key)).rev().filter(|earlier| constrains_read(earlier)).flat_map(|earlier| {
                let is_read = earlier.kind == OpKind::Get;
                let written =
                    if !is_read && property != Property::MonotonicReads { Some((earlier, None)) } else { None };
                let follows_reads = matches!(property, Property::MonotonicReads | Property::Linearizable);
                let versions: &[_] = if follows_reads { &earlier.read } else { &[] };
                let returned = versions.iter().filter_map(|version| self.write_of(version));
                returned.map(move |write| (write, Some(earlier))).chain(written)
            });
        // Any older write has been replaced or hidden by one of these.
        required.take(64).find(|(write, _)| write.version.is_some() && !self.shows(read, write))
    }

    fn write_of(&self, version: &Version) -> Option<&Operation> {
        self.operation(operation_of(version.write()))
    }

    /// Returns whether a read returned `write` or something newer.
    fn shows(&self, read: &Operation, write: &Operation) -> bool {
        if read.returns(write) {
            return true;
        }
        if read.read.is_empty() {
            let mut deletes = self.of_key(Some(read.key)).filter(|other| other.is_delete());
            return deletes.any(|delete| delete.id == write.id || self.supersedes(delete, write));
        }
        read.read.iter().filter_map(|version| self.write_of(version)).any(|other| self.supersedes(other, write))
    }

    fn supersedes(&self, later: &Operation, write: &Operation) -> bool {
        if self.has_timestamps() {
            rank(later) > rank(write) && later.ended_at() > write.began
        } else {
            self.has_seen(later, write)
        }
    }

    /// Returns whether `later` descends from `earlier` according to the client contexts, regardless of its clock.
    fn has_seen(&self, later: &Operation, earlier: &Operation) -> bool {
        let mut stack = later.parents.clone();
        let mut seen = BTreeSet::new();
        while !seen.contains(&earlier.id)
            && let Some(parent) = stack.pop()
        {
            let is_new = seen.insert(parent);
            let candidate = self.operation(parent).filter(|write| is_new && write.began >= earlier.began);
            stack.extend(candidate.iter().flat_map(|write| &write.parents));
        }
        seen.contains(&earlier.id)
    }

    /// Returns whether `later` is entitled to replace `earlier`.
    pub(super) fn replaces(&self, later: &Operation, earlier: &Operation) -> bool {
        self.has_seen(later, earlier) || self.has_timestamps() && !later.is_part && later.ended_at() > earlier.began
    }

    /// Returns the write that displaced the last copy of `write`. A copy that a fault destroyed has no replacement.
    pub(super) fn rival_of(&self, write: &Operation) -> Option<&Operation> {
        let replacements = write.fates.iter().enumerate().filter_map(|(index, (_, node, fate))| {
            let Fate::Displaced(winner) = fate else { return None };
            let before =
                write.fates[..index].iter().rfind(|(_, replica, fate)| replica == node && !fate.is_of_a_message());
            Some((self.operation(*winner)?, matches!(before, Some((.., Fate::Stored | Fate::Hinted(_))))))
        });
        let is_successor =
            |replacement: &Operation| replacement.began > write.began && self.replaces(replacement, write);
        let successor = replacements.clone().find(|(replacement, was_held)| *was_held && is_successor(replacement));
        successor
            .or(replacements.clone().find(|(replacement, _)| !is_successor(replacement)))
            .map(|(replacement, _)| replacement)
    }

    /// Returns the write that hides `write` from a read: one that the read returns instead, although a replica gave it
    /// `write` or would have done so.
    pub(super) fn hider(&self, read: &Operation, write: &Operation) -> Option<&Operation> {
        read.counted.iter().find_map(|node| match write.fate_at(*node, read.answered_at(*node))?.1 {
            Fate::Displaced(winner) => {
                self.operation(winner).filter(|winner| read.returns(winner) || !self.replaces(winner, write))
            }
            Fate::Stored if !read.has_stand_in() => read.read.iter().find_map(|version| self.write_of(version)),
            _ => None,
        })
    }

    pub(super) fn cause(&self, read: &Operation, write: &Operation) -> Cause {
        if self.hider(read, write).is_some() {
            return Cause::Hidden;
        }
        if !write.is_acknowledged_by(read.began) {
            return Cause::NotAcknowledged;
        }
        let overlap: Vec<_> = read.counted.iter().copied().filter(|node| write.counted.contains(node)).collect();
        if let Some(loss) = overlap.iter().find_map(|node| self.loss_at(write, *node, read.answered_at(*node))) {
            return loss;
        }

        let has_new_owner = read.owners.iter().any(|owner| !write.owners.contains(owner));
        if has_new_owner || counts_a_former_owner(read) || counts_a_former_owner(write) {
            return Cause::OwnersChanged;
        }
        let quorums_too_small = overlap.is_empty() && read.counted.len() + write.counted.len() <= write.owners.len();
        if !quorums_too_small && (read.has_stand_in() || write.has_stand_in()) {
            return Cause::StandIn;
        }

        // Waiting for that replica too would not have saved the write.
        let has_lost_write = |node: &NodeId| self.loss_at(write, *node, read.answered_at(*node)).is_some();
        if read.counted.iter().any(has_lost_write) { Cause::LostOutsideOverlap } else { Cause::NoOverlap }
    }

    /// Returns how `node` lost a write by time `until`, or `None` if it did not.
    fn loss_at(&self, write: &Operation, node: NodeId, until: SimTime) -> Option<Cause> {
        let mut fate = write.fate_at(node, until)?;
        // A later write may have replaced this one before the fault, and the two are lost together.
        while let (displaced_at, Fate::Displaced(winner)) = fate {
            fate = self.operation(winner)?.fate_at(node, until).filter(|(next, _)| *next > displaced_at)?;
        }
        match fate.1 {
            Fate::Destroyed(DiskFate::Lost) => Some(Cause::LostDisk),
            Fate::Destroyed(_) => Some(Cause::Unflushed),
            Fate::Discarded | Fate::HintDropped | Fate::CleanedUp => Some(Cause::Discarded),
            _ => None,
        }
    }
}

fn rank(write: &Operation) -> Option<impl Ord> {
    write.version.as_ref().map(Version::rank)
}

fn counts_a_former_owner(operation: &Operation) -> bool {
    operation.counted.iter().any(|node| operation.former_owners.contains(node))
}
