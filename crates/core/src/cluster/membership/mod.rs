//! The simulator's side of membership changes: command validation, progress tracking and view agreement.
//!
//! `script` issues the commands. The protocol that executes them is in [`crate::node`].

pub(super) mod commands;
pub(super) mod failed_joins;
pub(super) mod failures;
pub(super) mod incomplete_changes;
pub(super) mod seed_discovery;
pub(super) mod streaming_load;
pub(super) mod supervisor;
pub(super) mod topology_log;
pub(super) mod view_agreement;
