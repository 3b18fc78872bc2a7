//! Defaults that depend on the rest of the validated scenario.

pub mod peer_timeout;
pub mod write_coordinator;
