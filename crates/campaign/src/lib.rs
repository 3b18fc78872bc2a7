//! Runs a scenario once or many times, evaluates its expectations, and returns the results as plain data.
//!
//! The submodules form layers, and each imports only from the layers below it:
//!
//! | layer | responsibility |
//! |---|---|
//! | `plan` | planning a scenario's runs and combining their results |
//! | `advice` | which settings meet the bounds, and which are best |
//! | `nines` | durability and availability from failure rates |
//! | `verdicts` | evaluating expectations |
//! | `aggregate` | accumulating the metrics of runs as they finish |
//! | `runs` | a single run: what it evaluates, and its summary |
//! | `harms` | the catalogue of harms, and what a configuration guarantees |
//! | `statistics` | estimates and confidence intervals across runs |
//!
//! Nothing here opens a file, prints, or starts a thread.

#![allow(missing_docs, reason = "an item whose name says it has no comment")]

pub mod advice;
pub mod aggregate;
pub mod harms;
pub mod nines;
mod plan;
pub mod runs;
pub mod statistics;
pub mod verdicts;

pub use advice::replication::{ClientLevels, LEVEL_SEPARATOR, Replication, replica_count_label};
pub use plan::backfill::{Backfill, MissingData};
pub use plan::rounds::RoundPlanner;
pub use plan::{Campaign, MAX_RUNS, Results, SummaryOptions};
pub use runs::result::{Checks, RunResult, RunSummary};
pub use runs::simulate::simulate;
pub use runs::status::Status;
pub use runs::status::StatusExt;
pub use runs::summaries::RunSummaries;
