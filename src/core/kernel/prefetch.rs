//! Loading memory into the processor's caches before it is needed. Nothing here has an effect on results.
//!
//! The state of ten thousand keys does not fit the caches, and a miss costs as much as a whole event. But the key of a
//! request is known from when its client sends it, many events before a replica looks at it.

/// Bytes of a cache line.
const LINE: usize = 64;

/// The state of fewer keys stays in the caches by itself.
pub const PREFETCH_MIN_KEYS: u32 = 1_024;

/// Begins to load a value. The address need not be valid.
#[inline(always)]
pub fn prefetch<T>(value: *const T) {
    let load = |offset| branches::prefetch_read_data::<u8, 0>(value.cast::<u8>().wrapping_add(offset));
    for line in 0..size_of::<T>().div_ceil(LINE) {
        load(line * LINE);
    }
    if size_of::<T>() > align_of::<T>() && align_of::<T>() < LINE {
        load(size_of::<T>() - 1);
    }
}

/// Begins to load an entry of a table, which may lie beyond its end.
#[inline(always)]
pub fn prefetch_entry<T>(table: &[T], index: usize) {
    prefetch(table.as_ptr().wrapping_add(index));
}
