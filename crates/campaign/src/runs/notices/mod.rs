//! Notices: warnings that the numbers of a run may mislead.

pub(super) mod checker_memory;
mod defaults;
pub mod ineffective_faults;
pub(crate) mod kind;
pub(crate) mod load;
pub(super) mod missing_operations;
pub(super) mod partition_noise;
mod phases;
pub(crate) mod recovery;
pub(super) mod throttles;
