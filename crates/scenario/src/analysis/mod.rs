//! Static analysis of a scenario: the effects of its clients and faults, its quorums and its guarantees.

pub mod effects;
pub mod guarantees;
pub mod quorums;
