//! Evaluates a scenario's expectations, adding the rules that `check::evaluate` cannot apply from metrics alone.

pub(crate) mod adjusted_values;
pub mod bound_rule;
pub(crate) mod checklist;
pub(crate) mod decision;
pub(crate) mod exemptions;
pub mod expect;
pub mod in_flight;
pub(crate) mod missing_values;
pub(crate) mod sampled;
pub(crate) mod sampling_caveats;
pub(crate) mod unsettled;
pub mod untested;

pub use bound_rule::apply;
pub use checklist::{Checklist, CommandScope, Handling, Omission, OmissionKind, handling_from_judgements};
pub use decision::{Decision, ExpectationDecision};
pub use expect::{Inspection, asserted_properties, expectations};
pub use missing_values::{NO_FAULT_REASON, is_excluded};
pub use sampled::{SamplingCaveat, is_sampled};
pub use sampling_caveats::unconfirmed_properties;
pub use unsettled::{UNSETTLED_REASON, is_settle_too_short};
pub use untested::OpportunityCheck;
