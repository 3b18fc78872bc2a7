//! Selects the size of randomized tests. `scripts/slow-tests.sh --beyond-ci` requests the full size.

/// Returns `in_full` if `FULL_SEARCHES` is set, and `in_ci` otherwise.
pub fn search_size<T>(in_ci: T, in_full: T) -> T {
    if std::env::var_os("FULL_SEARCHES").is_some() { in_full } else { in_ci }
}
