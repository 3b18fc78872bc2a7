//! The metrics of a run: latency, staleness, load, repair, cost (Dynamo §6, and Bailis et al., "Probabilistically
//! Bounded Staleness").
//!
//! A [`Recorder`] observes the run and becomes [`RunMetrics`] at its end.

pub(crate) mod buckets;
pub(crate) mod checker_metrics;
mod cohorts;
mod deferred_entries;
pub(crate) mod detection;
mod durations;
mod fault_failures;
mod formulas;
pub(crate) mod freshness;
mod freshness_curve;
pub(crate) mod freshness_trials;
pub(crate) mod gauges;
mod hint_drain;
mod hint_refusals;
pub(crate) mod histogram;
pub mod humanize;
mod intervals;
pub(crate) mod load;
mod metric_config;
pub mod metrics;
pub(crate) mod models;
pub(crate) mod number;
mod reachability_fault;
pub(crate) mod recorder;
pub(crate) mod regions;
pub(crate) mod run_metrics;
pub(crate) mod samples;
pub(crate) mod series;
pub mod share;
mod suspicions;
pub(crate) mod sync;
pub(crate) mod tail;
pub(crate) mod tally;
mod tally_event;
mod tally_slots;
pub(crate) mod timeline;
mod unfinished;
mod visibility;
mod whole_run;
pub(crate) mod window;

pub use buckets::{RankedLatencies, SparseHistogram};
pub use checker_metrics::{CheckerMetrics, Converged, MIN_SETTLE, REPAIR_SETTLE_TIME};
pub use freshness::{Freshness, Threshold};
pub use histogram::{Histogram, LARGEST};
pub use metrics::{
    After, AntiEntropyTotal, Direction, Distribution, FailureReason, FilterDimension, GaugeStat, HintCount, HintTotal,
    Kind, LevelName, LevelSide, LoadKind, LossCause, MessageClass, Metric, MetricFamily, MetricOp, NeutralEdit,
    OpClass, RiskKind, SamplingError, SamplingErrorGroup, SessionGuarantee, Stat, Topic, Unit, UserName,
    VisibilityQuantile, catalogue,
};
pub use models::cut_sets::{
    FailureBurst, FailureModel, MAX_CUT_SETS, MAX_OWNERS, MinimalCutSets, NodeLocation, ln_survival_probability,
};
pub use models::scene::{Question, questions, trial_setup};
pub use models::wars;
pub use models::wars::{Deployment, Estimate, Legs, Prediction, all_pairs, simulate};
pub use number::{decimal, plain, push_decimal, push_plain};
pub use recorder::Recorder;
pub use regions::RegionBucket;
pub use run_metrics::{MetricValue, RunMetrics, Scope};
pub use samples::Samples;
pub use series::BucketValue;
pub use sync::{SyncState, SyncStatus};
pub use tail::{BucketSums, OperationSums, TailRecorder, TailSums};
pub use tally::{DurationStats, Tally};

/// A measurement computed on first use. Thread-safe, because threads may share a run's measurements.
#[expect(clippy::disallowed_types, reason = "it is a field, not global state")]
type Lazy<T> = std::sync::OnceLock<T>;
