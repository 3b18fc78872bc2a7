//! Evaluates a scenario's expectations, adding the rules that `check::evaluate` cannot apply from metrics alone.

pub(crate) mod adjusted_values;
pub mod bound_rule;
pub mod checklist;
pub mod decision;
pub(crate) mod exemptions;
pub mod expect;
pub mod in_flight;
pub mod missing_values;
pub mod sampled;
pub mod sampling_caveats;
pub mod unsettled;
pub mod untested;
