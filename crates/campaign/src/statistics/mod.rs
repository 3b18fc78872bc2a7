//! Combines the values of several runs into one estimate with an interval. Depends on metrics, but not on bounds or
//! advice.

pub(crate) mod cell;
pub(crate) mod estimate;
pub(crate) mod latencies;
mod medians;
pub(crate) mod quantile;
pub(crate) mod ratio;
pub(crate) mod reduction;

pub use cell::{
    Cell, MIN_REPORTED_FAILURE_RATE, MissingReason, Statistic, UnfinishedDuration, ValueWithInterval, ZeroMeaning,
    falls_among_failures, find_missing_reason,
};
pub use estimate::{EventCount, MIN_SEEDS, TAIL_95, mean_and_error};
pub use latencies::{LatencyPool, Percentile, Population};
pub use medians::{MedianInterval, level, median_interval, neighbours, paired};
pub use quantile::{Approximation, PooledQuantile};
pub use reduction::{ReduceOptions, RunContribution, reduce};
