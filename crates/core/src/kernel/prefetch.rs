//! CPU cache prefetching. Has no effect on results.
//!
//! The state of ten thousand keys exceeds the caches, and a miss costs as much as a whole event. Prefetching helps
//! because a request's key is known when the client sends it, many events before a replica accesses it.
//!
//! Without any prefetching, the reference case takes 17 % longer. The single prefetches at the ends of queues and
//! buffers save about 5 % together.

/// The cache line size in bytes.
const CACHE_LINE_BYTES: usize = 64;

/// The key count below which state stays cached without prefetching.
pub(crate) const PREFETCH_MIN_KEYS: u32 = 1_024;

/// Prefetches a value. The address need not be valid.
#[inline(always)]
pub(crate) fn prefetch<T>(value: *const T) {
    let load = |offset| branches::prefetch_read_data::<u8, 0>(value.cast::<u8>().wrapping_add(offset));
    for line in 0..size_of::<T>().div_ceil(CACHE_LINE_BYTES) {
        load(line * CACHE_LINE_BYTES);
    }
    if size_of::<T>() > align_of::<T>() && align_of::<T>() < CACHE_LINE_BYTES {
        load(size_of::<T>() - 1);
    }
}

/// Prefetches `table[index]`. The index may be out of bounds.
#[inline(always)]
pub(crate) fn prefetch_entry<T>(table: &[T], index: usize) {
    prefetch(table.as_ptr().wrapping_add(index));
}
