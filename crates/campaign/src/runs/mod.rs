//! Simulates a single run, evaluates the requested checks, and summarizes the result.

pub mod abort;
pub mod backlog;
pub(crate) mod bound_metrics;
pub mod facts;
pub mod late_writes;
pub mod names;
pub mod notices;
pub mod opportunity;
pub mod region_timeline;
pub mod result;
pub mod sampling_error;
pub mod series;
pub mod simulate;
pub mod status;
pub mod summaries;
pub mod unfinished;
