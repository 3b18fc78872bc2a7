//! Experiments with scenarios: one run or many, what is expected of them, and what they came to, as plain data.
//!
//! Each folder is a floor, and imports only from the floors below it:
//!
//! | floor | job |
//! |---|---|
//! | `check`, `shrink`, `fit`, `predict` | the searches and models behind these commands |
//! | `plan` | the runs that a scenario asks for, and the results of them all |
//! | `advice` | which settings meet the bounds, and which are best |
//! | `nines` | durability and availability from failure rates |
//! | `verdicts` | the verdicts on expectations |
//! | `aggregate` | the numbers of many runs, added up as they finish |
//! | `runs` | one run: what it is asked, and what is kept of it |
//! | `harms` | what counts as bad, and what a configuration guarantees |
//! | `statistics` | one value with an interval from the numbers of several runs |
//!
//! Nothing here opens a file, prints, or starts a thread. [`run`] is the whole way in one call:
//!
//! ```
//! use std::sync::atomic::AtomicBool;
//!
//! use dynamo_sim::campaign;
//! use dynamo_sim::scenario::source::Memory;
//!
//! let text = r#"{ "version": 1, "duration": "1s", "cluster": { "nodes": 3 },
//!   "clients": [ { "name": "users", "arrival": { "open": { "rate": "100/s" } } } ],
//!   "expect": [ { "metric": "get.success", "at_least": 0.99 } ] }"#;
//! let overrides = [("cluster.replication.r".to_string(), "1".to_string())];
//! let (stop, mut run_count) = (AtomicBool::new(false), 0);
//! let source = Memory::new("tiny.json", text);
//! let (campaign, results) = campaign::run(&source, &overrides, Some((7, 9)), &stop, &mut |_| run_count += 1)?;
//! assert_eq!((campaign.loaded.settings.len(), run_count), (1, 3));
//! assert_eq!(results.kept.runs()[0].seed, 7);
//! results.folded.each(|run, row| {
//!     println!("{:032x}", run.digest);
//!     row.columns.iter().for_each(|(metric, value)| println!("{metric}: {:?}", value.number()));
//! })?;
//! results.judgements.iter().for_each(|judgement| println!("{}: {:?}", judgement.text, judgement.verdict));
//! # Ok::<(), String>(())
//! ```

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
pub mod verdicts;

#[doc(hidden)]
pub use crate::released::campaign::*;
pub use advice::replication::Replication;
pub(crate) use advice::replication::{ClientLevels, LEVEL_SEPARATOR, copies_label};
pub use plan::{Campaign, MAX_RUNS, Results, run};
pub use runs::result::{Checks, RunResult, RunSummary};
pub use runs::simulate::{self, simulate};
pub use runs::status::Status;
pub use runs::summaries::RunSummaries;
