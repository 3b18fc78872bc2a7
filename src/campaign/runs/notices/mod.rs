//! Notices: warnings that the numbers of a run may mislead.

mod defaults;
pub(super) mod forgotten;
pub(crate) mod ineffective_faults;
pub(crate) mod kind;
pub(crate) mod load;
mod phases;
pub(crate) mod recovery;
pub(super) mod throttles;
