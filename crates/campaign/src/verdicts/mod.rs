//! Evaluates a scenario's expectations, adding the rules that `check::evaluate` cannot apply from metrics alone.

pub(crate) mod adjusted_values;
pub(crate) mod bound_rule;
pub(crate) mod checklist;
pub(crate) mod decision;
pub(crate) mod exemptions;
pub mod expect;
pub(crate) mod in_flight;
pub(crate) mod missing_values;
pub mod sampled;
pub(crate) mod sampling_caveats;
pub(crate) mod unsettled;
pub(crate) mod untested;
