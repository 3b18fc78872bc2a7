//! Checks properties of runs, and evaluates expectations across settings and seeds.
//!
//! Checkers only observe runs and cannot affect them. The scenario file format is left to `scenario`.

pub(crate) mod assumptions;
pub(crate) mod audit;
pub(crate) mod checker;
pub(crate) mod coverage;
pub(crate) mod delivery;
pub mod evaluate;
pub(crate) mod expectation;
pub mod linear;
pub(crate) mod opportunities;
pub(crate) mod probe;
pub mod properties;
pub(crate) mod query;

pub use assumptions::{Guarantee, ViolatedPrecondition};
pub use audit::Auditor;
pub use checker::{
    Anomaly, AnomalyKind, Checker, CheckerOptions, Incident, Loss, RetainedState, Violations, is_cut_between,
    is_hidden_by_truncation,
};
pub use coverage::CoverageTracker;
pub use evaluate::{ExpectationResult, Runs, Verdict, evaluate, exit_status, median, range_across_seeds};
pub use expectation::{
    Bound, BoundKind, Comparison, Expectation, Query, QueryFilter, SeedAggregation, Subject, Tolerance, Versus, shown,
};
pub use opportunities::Opportunities;
pub use probe::{MAX_PROBED_NODES, NodeMask, NodeState, Probe, ProbeReport, hash_ordered, hash_unordered};
pub use properties::{NO_RUNNING_OWNERS, Property, PropertyGroup, PropertyResult, Rings, judge};
pub use query::QueryExt;
pub use query::{QueryError, REGION_PREFIX};
