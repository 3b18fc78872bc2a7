//! Static analysis of a scenario: the effects of its clients and faults, its quorums and its guarantees.

pub(crate) mod effects;
pub mod guarantees;
pub(crate) mod quorums;
