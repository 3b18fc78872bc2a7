//! Combines the values of several runs into one estimate with an interval. Depends on metrics, but not on bounds or
//! advice.

pub mod cell;
pub mod estimate;
pub mod latencies;
mod medians;
pub mod quantile;
pub mod ratio;
pub mod reduction;

pub use medians::{MedianInterval, level, median_interval, neighbours, paired};
