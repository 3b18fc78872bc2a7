//! Checks properties of runs, and evaluates expectations across settings and seeds.
//!
//! Checkers only observe runs and cannot affect them. The scenario file format is left to `scenario`.

pub mod assumptions;
pub mod audit;
pub mod checker;
pub(crate) mod coverage;
pub mod delivery;
pub mod evaluate;
pub mod expectation;
pub mod linear;
pub mod opportunities;
pub mod probe;
pub mod properties;
pub mod query;

pub use coverage::CoverageTracker;
pub use evaluate::{ExpectationResult, Runs, Verdict, evaluate, exit_status};
pub use expectation::Expectation;
pub use properties::{Property, PropertyResult};
