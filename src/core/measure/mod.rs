//! The metrics of a run: latency, staleness, load, repair, cost (Dynamo §6, and Bailis et al., "Probabilistically
//! Bounded Staleness").
//!
//! A [`Recorder`] observes the run and becomes [`Measured`] at its end.

mod before;
pub mod buckets;
mod cohorts;
pub(crate) mod detection;
mod draining;
mod durations;
mod entry;
mod formulas;
pub mod freshness;
pub mod histogram;
mod intervals;
pub mod judged;
pub(crate) mod levels;
pub(crate) mod load;
pub(crate) mod measured;
pub mod metrics;
pub mod models;
pub mod number;
mod obstacle;
mod outages;
pub(crate) mod recorder;
mod refusals;
pub mod regions;
pub mod samples;
pub mod series;
mod setup;
pub mod share;
mod slots;
mod suspicions;
pub mod sync;
pub mod tail;
pub mod tally;
pub(crate) mod timeline;
pub(crate) mod trials;
mod unfinished;
mod visibility;
mod whole_run;
pub(crate) mod window;
pub mod wording;

pub use measured::MetricValue;
pub use measured::{Measured, Scope};
pub use metrics::Metric;
pub use recorder::Recorder;

#[doc(hidden)]
pub use crate::released::measure::*;

/// A part of a run's measurements that is worked out when it is first asked for. Threads may share the measurements.
#[expect(clippy::disallowed_types, reason = "it is a field, not global state")]
type Lazy<T> = std::sync::OnceLock<T>;
