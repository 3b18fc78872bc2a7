//! Weak handles, prefetching and search hints for versions. They save the simulator time and memory, and are not part
//! of the protocol.

use std::rc::{Rc, Weak};

use super::{Body, Version};
use crate::kernel::prefetch::prefetch;

impl Version {
    /// Returns a weak reference, which does not keep the version alive.
    pub fn weak(&self) -> WeakVersion {
        WeakVersion(Rc::downgrade(&self.0))
    }

    #[inline]
    pub(crate) fn prefetch(&self) {
        PrefetchAddress::new(Some(self)).prefetch();
    }

    /// The index at which this version was last found in a list. The index only saves a search, and the caller must
    /// verify it, because it may refer to another list.
    #[inline(always)]
    pub(crate) fn index_hint(&self) -> usize {
        self.0.index_hint.get() as usize
    }

    #[inline(always)]
    pub(crate) fn set_index_hint(&self, index: usize) {
        self.0.index_hint.set(index as u32);
    }
}

/// A weak reference to a version. Observers use it for records that can be dropped once the version is gone.
#[derive(Clone, Debug)]
pub struct WeakVersion(Weak<Body>);

impl WeakVersion {
    pub fn is(&self, version: &Version) -> bool {
        std::ptr::eq(self.0.as_ptr(), Rc::as_ptr(&version.0))
    }

    /// Returns the version if a strong reference to it still exists.
    pub fn get(&self) -> Option<Version> {
        self.0.upgrade().map(Version)
    }

    /// Whether the last strong reference was dropped, so that the version can never appear again. Use this only to free
    /// memory. Observers hold references too, so a result that depended on it would depend on the observers.
    pub fn is_gone(&self) -> bool {
        self.0.strong_count() == 0
    }
}

/// The memory address of a version. It is never dereferenced, and serves only to prefetch the version into the CPU
/// cache.
#[derive(Clone, Copy)]
pub(crate) struct PrefetchAddress(*const ([usize; 2], Body));

impl PrefetchAddress {
    /// Returns the address of a version. For `None` it returns a dummy address that stays in the CPU cache, because
    /// prefetching an invalid address would cost a page table walk.
    #[inline(always)]
    pub(crate) fn new(version: Option<&Version>) -> PrefetchAddress {
        static DUMMY: [u8; 256] = [0; 256];
        PrefetchAddress(version.map_or(DUMMY.as_ptr().cast(), |version| ref_counts_ptr(Rc::as_ptr(&version.0)).cast()))
    }

    #[inline(always)]
    pub(crate) fn prefetch(self) {
        prefetch(self.0);
    }
}

/// The address of an `Rc`'s two reference counts, which lie just before its contents.
#[inline]
fn ref_counts_ptr(body: *const Body) -> *const usize {
    body.cast::<usize>().wrapping_sub(2)
}
