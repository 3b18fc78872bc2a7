//! The records of a key's writes, in the order in which they began. Record i has two events: 2i is its put, 2i + 1 its
//! version.

use super::WriteRecord;

use crate::check::judge::past::EventIndex;
use crate::kernel::ids::OpId;
use crate::kernel::prefetch::prefetch;
use crate::version::Version;

/// Requests of a key that are remembered after their clients have heard how they ended: another coordinator may still be
/// asked for them.
pub(super) const RETAINED_REQUESTS: u32 = 6;

/// The index of an event's record.
pub(super) fn record_index(event: EventIndex) -> usize {
    event as usize / 2
}

#[derive(Default, Debug)]
pub(super) struct WriteLog {
    pub writes: Vec<WriteRecord>,
    /// How many requests have ended.
    pub ended_count: u32,
    /// Whether a write may have been lost since that was last looked for.
    pub may_have_lost_writes: bool,
    pub old_requests: Option<Box<OldRequestIndex>>,
}

/// The remembered requests among the older records of a long log. A node that wakes up asks for thousands that are not.
#[derive(Default, Debug)]
pub(super) struct OldRequestIndex {
    /// The number of records that have been searched.
    searched: usize,
    found: Vec<usize>,
}

/// The newest records, which are searched directly.
const RECENT: usize = 64;

impl WriteLog {
    /// The index of a version's record.
    #[inline(always)]
    pub fn position(&self, version: &Version) -> Option<usize> {
        let at = version.index_hint();
        if self.writes.get(at).is_some_and(|write| write.matches_version(version)) {
            Some(at)
        } else {
            self.search(version)
        }
    }

    #[cold]
    fn search(&self, version: &Version) -> Option<usize> {
        self.writes.iter().rposition(|write| write.matches_version(version)).inspect(|&at| version.set_index_hint(at))
    }

    #[inline(always)]
    pub fn find(&self, version: &Version) -> Option<&WriteRecord> {
        self.writes.get(self.position(version)?)
    }

    #[inline(always)]
    pub fn find_mut(&mut self, version: &Version) -> Option<&mut WriteRecord> {
        self.position(version).and_then(|at| self.writes.get_mut(at))
    }

    /// The event of the put that begins next.
    pub fn next_event(&self) -> EventIndex {
        2 * self.writes.len() as EventIndex
    }

    /// Adds a record without a version, and returns its index.
    #[inline]
    pub fn push(&mut self, op: OpId) -> usize {
        let at = self.writes.len();
        self.writes.push(WriteRecord::new(op, 2 * at as EventIndex));
        at
    }

    #[inline(always)]
    pub fn set_version(&mut self, at: usize, version: &Version) -> &mut WriteRecord {
        let write = &mut self.writes[at];
        write.version = Some(version.weak());
        write.dot = version.dot();
        version.set_index_hint(at);
        write
    }

    /// A client sends a request.
    #[inline]
    pub fn begin_request(&mut self, op: OpId) -> &mut WriteRecord {
        let at = self.push(op);
        self.writes[at].retained_until = u32::MAX;
        &mut self.writes[at]
    }

    /// The index of a request that is under way, or among the last that ended.
    #[inline(always)]
    pub fn find_request(&mut self, op: OpId) -> Option<usize> {
        let old = self.writes.len().saturating_sub(RECENT);
        let recent =
            self.writes[old..].iter().rposition(|write| write.op == op && write.retained_until > self.ended_count);
        if recent.is_some() || old == 0 { recent.map(|at| old + at) } else { self.old_request(op, old) }
    }

    #[cold]
    fn old_request(&mut self, op: OpId, below: usize) -> Option<usize> {
        let OldRequestIndex { searched, found } = &mut **self.old_requests.get_or_insert_default();
        found.extend(std::mem::replace(searched, below)..below);
        found.retain(|&at| self.writes[at].retained_until > self.ended_count);
        found.iter().copied().rfind(|&at| self.writes[at].op == op)
    }

    pub fn oldest_request(&self) -> Option<&WriteRecord> {
        let (found, searched) = self.old_requests.as_ref().map_or((&[][..], 0), |old| (&old.found[..], old.searched));
        found
            .iter()
            .map(|&at| &self.writes[at])
            .chain(&self.writes[searched..])
            .find(|write| write.retained_until > self.ended_count)
    }

    /// The client of a request that was under way has heard how it ended.
    #[inline]
    pub fn end_request(&mut self, op: OpId) -> Option<&mut WriteRecord> {
        let request = self.writes.iter_mut().rfind(|write| write.op == op && write.retained_until == u32::MAX)?;
        self.ended_count += 1;
        request.retained_until = self.ended_count + RETAINED_REQUESTS;
        Some(request)
    }

    /// Prefetches the newest record and the place of the next.
    #[inline(always)]
    pub fn prefetch(&self) {
        prefetch(self.writes.as_ptr_range().end.wrapping_sub(1).cast::<[WriteRecord; 2]>());
    }
}
