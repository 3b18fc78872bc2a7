//! The size of a search. `scripts/slow-tests.sh --beyond-ci` asks for the full one.

/// How many cases a search draws.
pub fn search_size<T>(in_ci: T, in_full: T) -> T {
    if std::env::var_os("FULL_SEARCHES").is_some() { in_full } else { in_ci }
}
