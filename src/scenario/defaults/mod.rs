//! Fills in values that depend on the store, the format version or other fields.

pub(super) mod format_version;
pub(crate) mod peer_timeout;
pub(super) mod spares;
pub(crate) mod stores;
pub(super) mod write_coordinator;
