//! Combines the values of several runs into one estimate with an interval. Depends on metrics, but not on bounds or
//! advice.

pub(crate) mod cell;
pub mod estimate;
pub(crate) mod latencies;
mod medians;
pub(crate) mod quantile;
pub(crate) mod ratio;
pub(crate) mod reduction;

pub use medians::{MedianInterval, level, median_interval, neighbours, paired};
