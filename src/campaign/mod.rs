//! Experiments with scenarios: one run or many, what is expected of them, and what they came to, as plain data.
//!
//! Each folder is a floor, and imports only from the floors below it:
//!
//! | floor | job |
//! |---|---|
//! | `check`, `stories`, `shrink`, `fit`, `predict` | the searches and models behind these commands |
//! | `plan` | the runs that a scenario asks for, and the results of them all |
//! | `advice` | which settings meet the bounds, and which are best |
//! | `nines` | durability and availability from failure rates |
//! | `verdicts` | the verdicts on expectations |
//! | `aggregate` | the numbers of many runs, added up as they finish |
//! | `runs` | one run: what it is asked, and what is kept of it |
//! | `harms` | what counts as bad, and what a configuration guarantees |
//! | `statistics` | one value with an interval from the numbers of several runs |
//!
//! Nothing here opens a file, prints, or starts a thread.

pub mod advice;
pub mod aggregate;
pub mod check;
pub(crate) mod fit;
pub mod harms;
pub(crate) mod nines;
pub(crate) mod plan;
pub mod predict;
pub mod runs;
pub mod shrink;
pub mod statistics;
pub(crate) mod stories;
pub mod verdicts;

#[doc(hidden)]
pub use crate::released::campaign::*;
pub use advice::replication::Replication;
pub(crate) use advice::replication::{ClientLevels, LEVEL_SEPARATOR, copies_label};
pub(crate) use plan::SummaryOptions;
pub use plan::{Campaign, MAX_RUNS, Results};
pub use runs::status::Status;
pub use runs::summaries::RunSummaries;
