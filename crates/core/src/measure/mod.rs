//! The metrics of a run: latency, staleness, load, repair, cost (Dynamo §6, and Bailis et al., "Probabilistically
//! Bounded Staleness").
//!
//! A [`Recorder`] observes the run and becomes [`RunMetrics`] at its end.

pub mod buckets;
pub mod checker_metrics;
mod cohorts;
mod deferred_entries;
pub(crate) mod detection;
mod durations;
mod fault_failures;
mod formulas;
pub mod freshness;
pub(crate) mod freshness_trials;
pub(crate) mod gauges;
mod hint_drain;
mod hint_refusals;
pub mod histogram;
pub mod humanize;
mod intervals;
pub(crate) mod load;
mod metric_config;
pub mod metrics;
pub mod models;
pub mod number;
mod reachability_fault;
pub(crate) mod recorder;
pub mod regions;
pub(crate) mod run_metrics;
pub mod samples;
pub mod series;
pub mod share;
mod suspicions;
pub mod sync;
pub mod tail;
pub mod tally;
mod tally_event;
mod tally_slots;
pub(crate) mod timeline;
mod unfinished;
mod visibility;
mod whole_run;
pub(crate) mod window;

pub use metrics::Metric;
pub use recorder::Recorder;
pub use run_metrics::MetricValue;
pub use run_metrics::{RunMetrics, Scope};

/// A measurement computed on first use. Thread-safe, because threads may share a run's measurements.
#[expect(clippy::disallowed_types, reason = "it is a field, not global state")]
type Lazy<T> = std::sync::OnceLock<T>;
