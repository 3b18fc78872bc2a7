//! The notes about the versions of a key, found by handle. Older notes lie apart from their handles, so that a search
//! touches little memory.

use std::collections::VecDeque;

use super::Write;
use crate::kernel::prefetch::prefetch;
use crate::version::{Version, WeakVersion};

#[derive(Clone, Default, Debug)]
pub(super) struct Notes {
    /// Nearly all questions are about this one.
    newest: Option<(WeakVersion, Write)>,
    /// The others, oldest first.
    older: VecDeque<(WeakVersion, Box<Write>)>,
}

impl Notes {
    /// The notes about a version.
    #[inline]
    pub fn find(&self, version: &Version) -> Option<&Write> {
        match &self.newest {
            Some((handle, write)) if handle.is(version) => Some(write),
            _ => self.older.iter().rfind(|(handle, _)| handle.is(version)).map(|(_, write)| &**write),
        }
    }

    #[inline]
    pub fn find_mut(&mut self, version: &Version) -> Option<&mut Write> {
        match &mut self.newest {
            Some((handle, write)) if handle.is(version) => Some(write),
            _ => self.older.iter_mut().rfind(|(handle, _)| handle.is(version)).map(|(_, write)| &mut **write),
        }
    }

    #[inline]
    pub fn add(&mut self, version: &Version, write: Write) {
        if let Some((handle, write)) = self.newest.replace((version.weak(), write)) {
            self.older.push_back((handle, Box::new(write)));
            let (oldest, write) = &self.older[0];
            oldest.prefetch();
            prefetch(&**write);
        }
    }

    pub fn iter(&self) -> impl Iterator<Item = &Write> {
        self.older.iter().map(|(_, write)| &**write).chain(self.newest.as_ref().map(|(_, write)| write))
    }

    pub fn iter_mut(&mut self) -> impl Iterator<Item = &mut Write> {
        self.with_handles().map(|(_, write)| write)
    }

    /// With the versions that still exist.
    pub fn with_handles(&mut self) -> impl Iterator<Item = (&WeakVersion, &mut Write)> {
        let older = self.older.iter_mut().map(|(handle, write)| (&*handle, &mut **write));
        older.chain(self.newest.as_mut().map(|(handle, write)| (&*handle, write)))
    }

    pub fn len(&self) -> usize {
        self.older.len() + usize::from(self.newest.is_some())
    }

    /// Prefetches both ends of the queue of older notes.
    #[inline]
    pub fn prefetch(&self) {
        self.older.front().into_iter().chain(self.older.back()).for_each(|end| prefetch(end));
    }

    /// Drops the oldest notes if their version no longer exists. Versions mostly go in the order in which they came, and
    /// the memory of one at a time is used again while it is in the caches.
    #[inline]
    pub fn forget_oldest(&mut self) {
        if self.older.front().is_some_and(|(handle, _)| handle.is_gone()) {
            self.older.pop_front();
        }
    }

    /// Drops all notes about versions that no longer exist.
    pub fn forget_gone(&mut self) {
        for (handle, write) in &self.older {
            handle.prefetch();
            prefetch(&**write);
        }
        self.older.retain(|(handle, _)| !handle.is_gone());
        if self.older.len() + 4 < self.older.capacity() / 4 {
            self.older.shrink_to(self.older.capacity() / 2);
        }
    }
}
