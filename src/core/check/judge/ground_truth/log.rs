//! The records of a key's writes, in the order in which they began. Record i has two events: 2i is its put, 2i + 1 its
//! version.

use super::Write;

use crate::check::judge::past::Event;
use crate::kernel::ids::OpId;
use crate::kernel::prefetch::prefetch;
use crate::version::Version;

/// Requests of a key that are remembered after their clients have heard how they ended: another coordinator may still be
/// asked for them.
pub(super) const ENDED: u32 = 6;

/// The index of an event's record.
pub(super) fn index_of(event: Event) -> usize {
    event as usize / 2
}

#[derive(Default, Debug)]
pub(super) struct Log {
    pub writes: Vec<Write>,
    /// How many requests have ended.
    pub ended: u32,
    /// Whether a write may have been lost since that was last looked for.
    pub may_have_lost: bool,
    pub old_requests: Option<Box<OldRequests>>,
}

/// The remembered requests among the older records of a long log. A node that wakes up asks for thousands that are not.
#[derive(Default, Debug)]
pub(super) struct OldRequests {
    /// The number of records that have been searched.
    searched: usize,
    found: Vec<usize>,
}

/// The newest records, which are searched directly.
const RECENT: usize = 64;

impl Log {
    /// The index of a version's record.
    #[inline(always)]
    pub fn position(&self, version: &Version) -> Option<usize> {
        let at = version.bookmark();
        if self.writes.get(at).is_some_and(|write| write.is_of(version)) { Some(at) } else { self.search(version) }
    }

    #[cold]
    fn search(&self, version: &Version) -> Option<usize> {
        self.writes.iter().rposition(|write| write.is_of(version)).inspect(|&at| version.set_bookmark(at))
    }

    #[inline(always)]
    pub fn find(&self, version: &Version) -> Option<&Write> {
        self.writes.get(self.position(version)?)
    }

    #[inline(always)]
    pub fn find_mut(&mut self, version: &Version) -> Option<&mut Write> {
        self.position(version).and_then(|at| self.writes.get_mut(at))
    }

    /// The event of the put that begins next.
    pub fn next_event(&self) -> Event {
        2 * self.writes.len() as Event
    }

    /// Adds a record without a version, and returns its index.
    #[inline]
    pub fn push(&mut self, op: OpId) -> usize {
        let at = self.writes.len();
        self.writes.push(Write::new(op, 2 * at as Event));
        at
    }

    #[inline(always)]
    pub fn set_version(&mut self, at: usize, version: &Version) -> &mut Write {
        let write = &mut self.writes[at];
        write.version = Some(version.weak());
        write.dot = version.dot();
        version.set_bookmark(at);
        write
    }

    /// A client sends a request.
    #[inline]
    pub fn begin(&mut self, op: OpId) -> &mut Write {
        let at = self.push(op);
        self.writes[at].remembered_until = u32::MAX;
        &mut self.writes[at]
    }

    /// The index of a request that is under way, or among the last that ended.
    #[inline(always)]
    pub fn request(&mut self, op: OpId) -> Option<usize> {
        let old = self.writes.len().saturating_sub(RECENT);
        let recent = self.writes[old..].iter().rposition(|write| write.op == op && write.remembered_until > self.ended);
        if recent.is_some() || old == 0 { recent.map(|at| old + at) } else { self.old_request(op, old) }
    }

    #[cold]
    fn old_request(&mut self, op: OpId, below: usize) -> Option<usize> {
        let OldRequests { searched, found } = &mut **self.old_requests.get_or_insert_default();
        found.extend(std::mem::replace(searched, below)..below);
        found.retain(|&at| self.writes[at].remembered_until > self.ended);
        found.iter().copied().rfind(|&at| self.writes[at].op == op)
    }

    pub fn oldest_request(&self) -> Option<&Write> {
        let (found, searched) = self.old_requests.as_ref().map_or((&[][..], 0), |old| (&old.found[..], old.searched));
        found
            .iter()
            .map(|&at| &self.writes[at])
            .chain(&self.writes[searched..])
            .find(|write| write.remembered_until > self.ended)
    }

    /// The client of a request that was under way has heard how it ended.
    #[inline]
    pub fn end(&mut self, op: OpId) -> Option<&mut Write> {
        let request = self.writes.iter_mut().rfind(|write| write.op == op && write.remembered_until == u32::MAX)?;
        self.ended += 1;
        request.remembered_until = self.ended + ENDED;
        Some(request)
    }

    /// Prefetches the newest record and the place of the next.
    #[inline(always)]
    pub fn prefetch(&self) {
        prefetch(self.writes.as_ptr_range().end.wrapping_sub(1).cast::<[Write; 2]>());
    }
}
