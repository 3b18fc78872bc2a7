//! Tracks legitimate overwrites, because an overwritten write is lost only once its successor is.
//!
//! Under last write wins, a put or delete outside an update legitimately replaces every write of its key that began
//! before it was acknowledged or first read. Time is measured as the number of operations started, which also orders
//! events at the same instant.

use std::collections::BTreeMap;

use super::Recording;
use crate::kernel::time::SimTime;
use crate::version::Version;

/// Logical times for each write, keyed by the index of its operation. A logical time counts the operations started.
#[derive(Debug, Default)]
pub(super) struct Overwrites {
    /// When each write was acknowledged or first read.
    visible_at: BTreeMap<u32, u32>,
}

fn operation_index(recording: &Recording, version: &Version) -> Option<u32> {
    recording.versions[recording.version_index(version)? as usize].operation
}

impl Overwrites {
    /// Records that a version was acknowledged or read.
    pub fn record_visible(&mut self, recording: &Recording, version: &Version) {
        if let Some(operation) = operation_index(recording, version) {
            self.visible_at.entry(operation).or_insert(recording.operations.len() as u32);
        }
    }

    /// Makes each version count as held for as long as a write that legitimately overwrote it was held. `held_until` is
    /// indexed by version. On entry, it gives for the first version of each put the time until which that version or a
    /// descendant was held.
    pub fn extend_lifetimes(&self, recording: &Recording, held_until: &mut [SimTime]) {
        let mut bounds = Vec::new();
        for (write, index) in recording.operations.iter().zip(0..).filter(|(write, _)| !write.is_part) {
            let Some(&first_version) = write.created_versions.first() else { continue };
            let settled = self.visible_at.get(&index).copied();
            bounds.push((write.key, settled.unwrap_or(u32::MAX), held_until[first_version as usize]));
        }
        crate::kernel::sort::ascending(&mut bounds);
        for index in (1..bounds.len()).rev() {
            if bounds[index - 1].0 == bounds[index].0 {
                bounds[index - 1].2 = bounds[index - 1].2.max(bounds[index].2);
            }
        }
        for (created, held_until) in recording.versions.iter().zip(held_until) {
            let began = (created.key, created.operation.unwrap_or(0));
            let next = bounds.get(bounds.partition_point(|(key, bound, _)| (*key, *bound) <= began));
            *held_until =
                next.filter(|(key, ..)| *key == created.key).map_or(*held_until, |(.., last)| *last.max(held_until));
        }
    }
}
