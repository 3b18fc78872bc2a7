//! Static analysis of a scenario: the effects of its clients and faults, quorums, guarantees and memory usage.

pub(crate) mod effects;
pub mod guarantees;
pub mod memory_estimate;
pub(crate) mod quorums;
