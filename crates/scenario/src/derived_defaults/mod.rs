//! Defaults that depend on the rest of the validated scenario.

pub(crate) mod peer_timeout;
pub(crate) mod write_coordinator;
