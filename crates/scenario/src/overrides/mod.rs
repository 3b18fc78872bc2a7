//! Reads and sets scenario fields by dotted path, for `--set` and sweep axes.

pub(crate) mod paths;
pub(crate) mod switches;
