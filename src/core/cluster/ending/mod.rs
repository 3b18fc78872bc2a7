//! The end of a run: stopping the settle period early, and draining the operations in flight.

pub(super) mod drain;
pub(super) mod settling;
