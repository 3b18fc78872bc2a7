//! Loading memory into the processor's caches before it is needed. Nothing here has an effect on results.
//!
//! The state of ten thousand keys does not fit the caches, and a miss costs as much as a whole event. But the key of a
//! request is known from when its client sends it, many events before a replica or the judge looks at it.

use super::ids::KeyId;

/// Bytes of a cache line.
const LINE: usize = 64;

/// The state of fewer keys stays in the caches by itself.
const KEYS_MIN: u32 = 1_024;

/// Begins to load a value. The address need not be valid.
#[inline(always)]
pub fn prefetch<T>(value: *const T) {
    let load = |offset| branches::prefetch_read_data::<u8, 0>(value.cast::<u8>().wrapping_add(offset));
    (0..size_of::<T>().div_ceil(LINE)).for_each(|line| load(line * LINE));
    if size_of::<T>() > align_of::<T>() && align_of::<T>() < LINE {
        load(size_of::<T>() - 1);
    }
}

/// Begins to load an entry of a table, which may lie beyond its end.
#[inline(always)]
pub fn prefetch_entry<T>(table: &[T], index: usize) {
    prefetch(table.as_ptr().wrapping_add(index));
}

/// The keys of the last requests. A pointer can be followed only once it is loaded, so each new request takes the keys
/// before it one pointer further.
#[derive(Clone, Copy, Debug)]
pub struct RecentKeys<const N: usize>([KeyId; N]);

impl<const N: usize> RecentKeys<N> {
    /// For a run that begins with so many keys; `None` if they are too few to gain anything.
    pub fn new(key_count: u32) -> Option<Self> {
        (key_count >= KEYS_MIN).then_some(RecentKeys([KeyId(0); N]))
    }

    /// Adds a key, and returns all of them, newest first.
    #[inline(always)]
    pub fn push(&mut self, key: KeyId) -> [KeyId; N] {
        self.0 = std::array::from_fn(|age| if age == 0 { key } else { self.0[age - 1] });
        self.0
    }
}
