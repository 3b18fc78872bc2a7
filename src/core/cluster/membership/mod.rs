//! Membership changes as the simulator sees them: the rules for commands, their progress, and how far views agree.
//!
//! `script` issues the commands. The protocol that carries them out is in [`crate::node`].

pub(super) mod commands;
pub(super) mod failed_joins;
pub(super) mod incomplete_changes;
pub(super) mod seed_discovery;
pub(super) mod streaming_load;
pub(super) mod view_agreement;
