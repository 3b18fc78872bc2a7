//! Under last write wins, a put or delete outside an update legitimately replaces every write of its key that began
//! before it was acknowledged or first read. Time is measured as the number of operations begun, which also orders
//! events at the same instant.

use std::collections::BTreeMap;

use super::Recording;
use crate::kernel::time::SimTime;
use crate::version::Version;

/// Logical times for each write, keyed by the index of its operation. A logical time is the number of operations begun.
#[derive(Debug, Default)]
pub(super) struct Overwrites {
    /// When each write was acknowledged or first read.
    settled: BTreeMap<u32, u32>,
    /// When a replica last discarded the tombstone of each delete.
    discarded: BTreeMap<u32, u32>,
}

fn operation_of(recording: &Recording, version: &Version) -> Option<u32> {
    recording.versions[recording.index_of(version)? as usize].operation
}

impl Overwrites {
    /// Records that a version was acknowledged or read.
    pub fn settle(&mut self, recording: &Recording, version: &Version) {
        if let Some(operation) = operation_of(recording, version) {
            self.settled.entry(operation).or_insert(recording.operations.len() as u32);
        }
    }

    /// Records that a replica dropped a version without replacing it by a newer one.
    pub fn discard(&mut self, recording: &Recording, version: &Version) {
        if version.is_tombstone()
            && let Some(operation) = operation_of(recording, version)
        {
            self.discarded.insert(operation, recording.operations.len() as u32);
        }
    }

    /// Extends each entry of `until` to the lifetime of the writes that legitimately overwrote it. `until` gives, for
    /// the first version of each put, how long that version or a descendant was held. A discarded tombstone counts as
    /// held.
    pub fn prolong(&self, recording: &Recording, until: &mut [SimTime]) {
        let mut bounds = Vec::new();
        for (write, index) in recording.operations.iter().zip(0..).filter(|(write, _)| !write.part) {
            let Some(&first) = write.made.first() else { continue };
            let settled = self.settled.get(&index).copied();
            bounds.push((write.key, settled.unwrap_or(u32::MAX), until[first as usize]));
            bounds.extend(self.discarded.get(&index).map(|at| (write.key, settled.unwrap_or(*at), SimTime::MAX)));
        }
        crate::kernel::sort::ascending(&mut bounds);
        for at in (1..bounds.len()).rev() {
            if bounds[at - 1].0 == bounds[at].0 {
                bounds[at - 1].2 = bounds[at - 1].2.max(bounds[at].2);
            }
        }
        for (made, until) in recording.versions.iter().zip(until) {
            let began = (made.key, made.operation.unwrap_or(0));
            let next = bounds.get(bounds.partition_point(|(key, bound, _)| (*key, *bound) <= began));
            *until = next.filter(|(key, ..)| *key == made.key).map_or(*until, |(.., last)| *last.max(until));
        }
    }
}
