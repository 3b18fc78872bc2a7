//! Expectations and properties, judged over settings and seeds.
//!
//! Judges read the results of runs and cannot touch them. The format of scenario files is unknown here.

pub mod assumptions;
pub mod audit;
pub(crate) mod coverage;
pub mod delivery;
pub mod evaluate;
pub mod expectation;
pub mod judge;
pub mod linear;
pub mod opportunities;
pub mod probe;
pub mod properties;
pub mod query;

pub use coverage::Marker;
pub use evaluate::{Judgement, Runs, Verdict, evaluate, exit_status};
pub use expectation::Expectation;
pub use properties::{Finding, Property};
