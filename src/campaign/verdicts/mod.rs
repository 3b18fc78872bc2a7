//! Evaluates a scenario's expectations, adding the rules that `check::evaluate` cannot apply from metrics alone.

pub(crate) mod bound_rule;
pub(crate) mod checklist;
pub(crate) mod doubts;
pub(crate) mod excused;
pub mod expect;
pub(crate) mod ruling;
pub mod sampled;
pub(crate) mod under_way;
pub(crate) mod uneventful;
pub(crate) mod unsettled;
pub(crate) mod untested;
