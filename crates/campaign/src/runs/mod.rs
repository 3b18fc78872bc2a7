//! Simulates a single run, evaluates the requested checks, and summarizes the result.

pub(crate) mod abort;
pub(crate) mod backlog;
pub(crate) mod bound_metrics;
pub mod facts;
pub mod late_writes;
pub mod names;
pub(crate) mod notices;
pub(crate) mod opportunity;
pub mod region_timeline;
pub(crate) mod result;
pub mod sampling_error;
pub mod series;
pub mod simulate;
pub(crate) mod status;
pub(crate) mod summaries;
pub(crate) mod unfinished;
