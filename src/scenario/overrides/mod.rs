//! Reads and sets scenario fields by dotted path, for `--set` and sweep axes.

pub(super) mod path_lookup;
pub mod paths;
pub(crate) mod rewrite;
pub(crate) mod switches;
