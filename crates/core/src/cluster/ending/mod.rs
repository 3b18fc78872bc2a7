//! The end of a run: `settling` ends the cool-down early, and `drain` completes the operations in flight.

pub(super) mod drain;
pub(super) mod settling;
