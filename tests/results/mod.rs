//! Tests of stored results: their directories, and the metrics that can be read from them.

mod directories;
pub mod harms;
mod latency_breakdown;
pub mod mechanism_metrics;
pub mod metrics;
mod tidy_table;
mod untrusted_input;
