//! Derives new scenarios from existing ones: single runs, drills, random configurations and counterexamples.

pub mod drills;
pub mod edit;
pub mod execution_template;
pub(super) mod fault_free;
pub(super) mod lost_key_script;
pub mod rewrite;
pub mod single_write;
pub mod swarm;
