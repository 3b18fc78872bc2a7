//! Defaults that depend on the store, the format version or the script.

pub(super) mod format_version;
pub(super) mod spares;
pub(crate) mod stores;
