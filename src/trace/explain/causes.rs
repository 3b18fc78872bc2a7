//! Finds the write that a read has missed, and the mechanism by which it has.

use std::collections::BTreeSet;

use super::tracker::{Fate, Operation, WriteTracker};
use crate::check::Property;
use crate::kernel::ids::NodeId;
use crate::protocol::disk::DiskFate;
use crate::protocol::operation::operation_of;
use crate::version::{Scheme, Version};
use crate::workload::OpKind;

/// Why a read misses a write.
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
        }
    }
}

impl WriteTracker<'_> {
    pub(super) fn has_timestamps(&self) -> bool {
        self.names.config.node.versioning.scheme == Scheme::LastWriteWins
    }

    /// The latest write that a read had to return by a property, and has not. With it comes the earlier read that
    /// returned it, if that is what binds this one.
    pub(super) fn missed_by(&self, read: &Operation, property: Property) -> Option<(&Operation, Option<&Operation>)> {
        let is_of_session = matches!(property, Property::ReadYourWrites | Property::MonotonicReads);
        let binds = |it: &Operation| {
            it.is_acknowledged_by(read.began) && (!is_of_session || it.id.session() == read.id.session())
        };
        let bound = self.of_key(Some(read.key)).rev().filter(|it| binds(it)).flat_map(|earlier| {
            let is_read = earlier.kind == OpKind::Get;
            let own = (!is_read && property != Property::MonotonicReads).then_some((earlier, None));
            let follows_reads = matches!(property, Property::MonotonicReads | Property::Linearizable);
            let returned = earlier.read.iter().filter(move |_| follows_reads).filter_map(|it| self.write_of(it));
            returned.map(move |write| (write, Some(earlier))).chain(own)
        });
        // Whatever lies further back, one of these has replaced or hidden it.
        bound.take(64).find(|(write, _)| write.version.is_some() && !self.shows(read, write))
    }

    fn write_of(&self, version: &Version) -> Option<&Operation> {
        self.operation(operation_of(version.write()))
    }

    /// Whether a read returns a write, or something newer.
    fn shows(&self, read: &Operation, write: &Operation) -> bool {
        let is_newer = |other: &Operation| match self.has_timestamps() {
            true => rank(other) > rank(write) && other.ended_at() > write.began,
            false => self.has_seen(other, write),
        };
        let is_deleted = |other: &Operation| other.is_delete() && (other.id == write.id || is_newer(other));
        read.returns(write)
            || read.read.iter().filter_map(|version| self.write_of(version)).any(is_newer)
            || read.read.is_empty() && self.of_key(Some(read.key)).any(is_deleted)
    }

    /// Whether a write descends from another by the contexts of clients, whatever its clock says.
    fn has_seen(&self, later: &Operation, earlier: &Operation) -> bool {
        let (mut open, mut seen) = (later.parents.clone(), BTreeSet::new());
        while let Some(parent) = open.pop().filter(|_| !seen.contains(&earlier.id)) {
            let is_new = seen.insert(parent);
            let may_lead_there = self.operation(parent).filter(|it| is_new && it.began >= earlier.began);
            open.extend(may_lead_there.iter().flat_map(|it| &it.parents));
        }
        seen.contains(&earlier.id)
    }

    /// Whether a write has the right to replace another.
    pub(super) fn replaces(&self, later: &Operation, earlier: &Operation) -> bool {
        self.has_seen(later, earlier) || self.has_timestamps() && !later.is_part && later.ended_at() > earlier.began
    }

    /// The write that has taken the place of the last copy of another. A copy that a fault has destroyed had none.
    pub(super) fn rival_of(&self, write: &Operation) -> Option<&Operation> {
        let rivals = write.fates.iter().enumerate().filter_map(|(at, (_, node, fate))| {
            let Fate::Displaced(by) = fate else { return None };
            let before = write.fates[..at].iter().rfind(|(_, own, fate)| own == node && !fate.is_of_a_message());
            Some((self.operation(*by)?, matches!(before, Some((.., Fate::Stored | Fate::Hinted(_))))))
        });
        let is_successor = |rival: &Operation| rival.began > write.began && self.replaces(rival, write);
        let successor = rivals.clone().find(|(rival, was_held)| *was_held && is_successor(rival));
        successor.or(rivals.clone().find(|(rival, _)| !is_successor(rival))).map(|(rival, _)| rival)
    }

    /// The write that a read returns in the place of one that a replica has given it, or would have.
    pub(super) fn hider(&self, read: &Operation, write: &Operation) -> Option<&Operation> {
        read.counted.iter().find_map(|node| match write.fate_at(*node, read.answered_at(*node))?.1 {
            Fate::Displaced(by) => self.operation(by).filter(|by| read.returns(by) || !self.replaces(by, write)),
            Fate::Stored if !read.has_stand_in() => read.read.iter().find_map(|version| self.write_of(version)),
            _ => None,
        })
    }

    pub(super) fn cause(&self, read: &Operation, write: &Operation) -> Cause {
        let in_both = || read.counted.iter().filter(|node| write.counted.contains(node));
        // A later write may have replaced this one before the fault, and the two are lost together.
        let loss = |node: &NodeId| {
            let mut fate = write.fate_at(*node, read.answered_at(*node))?;
            while let (at, Fate::Displaced(by)) = fate {
                fate = self.operation(by)?.fate_at(*node, read.answered_at(*node)).filter(|(next, _)| *next > at)?;
            }
            match fate.1 {
                Fate::Destroyed(DiskFate::Lost) => Some(Cause::LostDisk),
                Fate::Destroyed(_) => Some(Cause::Unflushed),
                Fate::Discarded | Fate::HintDropped | Fate::CleanedUp => Some(Cause::Discarded),
                _ => None,
            }
        };
        let has_former_owner = |it: &Operation| it.counted.iter().any(|node| it.former_owners.contains(node));
        let have_moved = !read.owners.iter().all(|owner| write.owners.contains(owner))
            || has_former_owner(read)
            || has_former_owner(write);
        match in_both().find_map(loss) {
            _ if self.hider(read, write).is_some() => Cause::Hidden,
            _ if !write.is_acknowledged_by(read.began) => Cause::NotAcknowledged,
            Some(loss) => loss,
            None if have_moved => Cause::OwnersChanged,
            None if in_both().next().is_none() && read.counted.len() + write.counted.len() <= write.owners.len() => {
                Cause::NoOverlap
            }
            None if read.has_stand_in() || write.has_stand_in() => Cause::StandIn,
            None => Cause::NoOverlap,
        }
    }
}

fn rank(write: &Operation) -> Option<impl Ord> {
    write.version.as_ref().map(Version::rank)
}
