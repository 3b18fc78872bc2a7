//! The notes about the versions of a key, found by handle. They lie apart from the handles, so that a search touches
//! little memory.

use super::Write;
use crate::kernel::prefetch::prefetch_entry;
use crate::version::{Version, WeakVersion};

#[derive(Clone, Default, Debug)]
pub(super) struct Notes {
    /// Nearly all questions are about this one.
    newest: Option<(WeakVersion, Write)>,
    /// The others, oldest first.
    handles: Vec<WeakVersion>,
    writes: Vec<Write>,
}

impl Notes {
    /// The notes about a version.
    #[inline]
    pub fn find(&self, version: &Version) -> Option<&Write> {
        match &self.newest {
            Some((handle, write)) if handle.is(version) => Some(write),
            _ => self.writes.get(place(&self.handles, version)?),
        }
    }

    #[inline]
    pub fn find_mut(&mut self, version: &Version) -> Option<&mut Write> {
        match &mut self.newest {
            Some((handle, write)) if handle.is(version) => Some(write),
            _ => self.writes.get_mut(place(&self.handles, version)?),
        }
    }

    #[inline]
    pub fn add(&mut self, version: &Version, write: Write) {
        if let Some((handle, write)) = self.newest.replace((version.weak(), write)) {
            self.handles.push(handle);
            self.writes.push(write);
        }
    }

    pub fn iter(&self) -> impl Iterator<Item = &Write> {
        self.writes.iter().chain(self.newest.as_ref().map(|(_, write)| write))
    }

    pub fn iter_mut(&mut self) -> impl Iterator<Item = &mut Write> {
        self.with_handles().map(|(_, write)| write)
    }

    /// With the versions that still exist.
    pub fn with_handles(&mut self) -> impl Iterator<Item = (&WeakVersion, &mut Write)> {
        self.handles.iter().zip(&mut self.writes).chain(self.newest.as_mut().map(|(handle, write)| (&*handle, write)))
    }

    pub fn len(&self) -> usize {
        self.writes.len() + usize::from(self.newest.is_some())
    }

    /// Whether one more would need more memory.
    pub fn is_full(&self) -> bool {
        self.writes.len() == self.writes.capacity()
    }

    /// Prefetches the room for one more.
    #[inline]
    pub fn prefetch(&self) {
        prefetch_entry(&self.handles, self.handles.len());
        prefetch_entry(&self.writes, self.writes.len());
    }

    /// Drops the notes about versions that no longer exist. The next look is worth the while only after half as many
    /// writes as are left.
    pub fn forget_gone(&mut self) {
        self.handles.iter().for_each(WeakVersion::prefetch);
        
        let mut handles = self.handles.iter();
        self.writes.retain(|_| handles.next().is_some_and(|handle| !handle.is_gone()));
        self.handles.retain(|handle| !handle.is_gone());
        let (left, room) = (self.writes.len(), self.writes.capacity());
        if left < room / 8 {
            self.writes.shrink_to(room / 2);
            self.handles.shrink_to(room / 2);
        } else if room <= left + left / 2 {
            self.writes.reserve_exact(left / 2 + 2);
        }
    }
}

/// Newer versions are looked for more often.
#[inline]
fn place(handles: &[WeakVersion], version: &Version) -> Option<usize> {
    handles.iter().rposition(|handle| handle.is(version))
}
