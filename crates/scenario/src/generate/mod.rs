//! Derives new scenarios from existing ones: single runs, drills, random configurations and counterexamples.

pub(crate) mod drills;
pub mod edit;
pub(crate) mod execution_template;
pub(super) mod fault_free;
pub(super) mod lost_key_script;
pub(crate) mod rewrite;
pub(crate) mod single_write;
pub mod swarm;
