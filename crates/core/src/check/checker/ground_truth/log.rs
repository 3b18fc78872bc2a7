//! A key's write records, in start order. Record `i` has two events: `2i` is its put and `2i + 1` its version.

use super::WriteRecord;

use crate::check::checker::past::EventIndex;
use crate::kernel::ids::OpId;
use crate::kernel::prefetch::prefetch;
use crate::version::Version;

/// Number of completed requests retained per key, since another coordinator may still receive them.
pub(super) const RETAINED_REQUESTS: u32 = 6;

/// Returns the index of an event's record.
pub(super) fn record_index(event: EventIndex) -> usize {
    event as usize / 2
}

#[derive(Default, Debug)]
pub(super) struct WriteLog {
    pub writes: Vec<WriteRecord>,
    /// Number of completed requests.
    pub ended_count: u32,
    /// Whether a write may have been lost since the last check.
    pub may_have_lost_writes: bool,
    pub old_requests: Option<Box<OldRequestIndex>>,
}

/// Indexes the retained requests among a long log's older records, because a resuming node causes thousands of
/// lookups of requests that are no longer retained.
#[derive(Default, Debug)]
pub(super) struct OldRequestIndex {
    /// Number of records scanned so far.
    scanned: usize,
    indices: Vec<usize>,
}

/// Number of newest records that are searched linearly.
const RECENT_RECORDS: usize = 64;

impl WriteLog {
    /// Returns the index of a version's record.
    #[inline(always)]
    pub(super) fn position(&self, version: &Version) -> Option<usize> {
        let index = version.index_hint();
        if self.writes.get(index).is_some_and(|write| write.matches_version(version)) {
            Some(index)
        } else {
            self.search(version)
        }
    }

    #[cold]
    fn search(&self, version: &Version) -> Option<usize> {
        self.writes
            .iter()
            .rposition(|write| write.matches_version(version))
            .inspect(|&index| version.set_index_hint(index))
    }

    #[inline(always)]
    pub(super) fn find(&self, version: &Version) -> Option<&WriteRecord> {
        self.writes.get(self.position(version)?)
    }

    #[inline(always)]
    pub(super) fn find_mut(&mut self, version: &Version) -> Option<&mut WriteRecord> {
        self.position(version).and_then(|index| self.writes.get_mut(index))
    }

    /// Returns the next put's event index.
    pub(super) fn next_event(&self) -> EventIndex {
        2 * self.writes.len() as EventIndex
    }

    /// Adds a record without a version, and returns its index.
    #[inline]
    pub(super) fn push(&mut self, op: OpId) -> usize {
        let index = self.writes.len();
        self.writes.push(WriteRecord::new(op, 2 * index as EventIndex));
        index
    }

    #[inline(always)]
    pub(super) fn set_version(&mut self, index: usize, version: &Version) -> &mut WriteRecord {
        let write = &mut self.writes[index];
        write.version = Some(version.weak());
        write.dot = version.dot();
        version.set_index_hint(index);
        write
    }

    /// Adds a record for an in-flight request.
    #[inline]
    pub(super) fn begin_request(&mut self, op: OpId) -> &mut WriteRecord {
        let index = self.push(op);
        self.writes[index].retained_until = u32::MAX;
        &mut self.writes[index]
    }

    /// Returns the index of an in-flight or recently completed request.
    #[inline(always)]
    pub(super) fn find_request(&mut self, op: OpId) -> Option<usize> {
        let recent_start = self.writes.len().saturating_sub(RECENT_RECORDS);
        let recent = self.writes[recent_start..]
            .iter()
            .rposition(|write| write.op == op && write.retained_until > self.ended_count);
        if recent.is_some() || recent_start == 0 {
            recent.map(|index| recent_start + index)
        } else {
            self.find_old_request(op, recent_start)
        }
    }

    #[cold]
    fn find_old_request(&mut self, op: OpId, end: usize) -> Option<usize> {
        let OldRequestIndex { scanned, indices } = &mut **self.old_requests.get_or_insert_default();
        indices.extend(std::mem::replace(scanned, end)..end);
        indices.retain(|&index| self.writes[index].retained_until > self.ended_count);
        indices.iter().copied().rfind(|&index| self.writes[index].op == op)
    }

    pub(super) fn oldest_request(&self) -> Option<&WriteRecord> {
        let (indices, scanned) = self.old_requests.as_ref().map_or((&[][..], 0), |old| (&old.indices[..], old.scanned));
        indices
            .iter()
            .map(|&index| &self.writes[index])
            .chain(&self.writes[scanned..])
            .find(|write| write.retained_until > self.ended_count)
    }

    /// Marks an in-flight request as completed.
    #[inline]
    pub(super) fn end_request(&mut self, op: OpId) -> Option<&mut WriteRecord> {
        let request = self.writes.iter_mut().rfind(|write| write.op == op && write.retained_until == u32::MAX)?;
        self.ended_count += 1;
        request.retained_until = self.ended_count + RETAINED_REQUESTS;
        Some(request)
    }

    /// Prefetches the newest record and the next slot.
    #[inline(always)]
    pub(super) fn prefetch(&self) {
        prefetch(self.writes.as_ptr_range().end.wrapping_sub(1).cast::<[WriteRecord; 2]>());
    }
}
