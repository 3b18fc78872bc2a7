//! Derives new scenarios from existing ones: single runs, drills, random configurations and counterexamples.

pub mod drills;
pub(crate) mod edit;
pub(crate) mod execution_template;
pub(super) mod fault_free;
pub(super) mod lost_key_script;
pub(crate) mod rewrite;
pub mod single_write;
pub mod swarm;

pub use drills::{BASELINE, DrillContext, REPLACED_FIELDS, target_region};
pub use execution_template::{ExecutionTemplate, ExpectedOutcome};
pub use rewrite::{rewrite_with_overrides, with_files_renamed};
pub use swarm::{Additions, BUILT_IN, CRASH_DISK_WEIGHTS, FaultKind, Generator, PinnedField, Remedy, Swarm};
