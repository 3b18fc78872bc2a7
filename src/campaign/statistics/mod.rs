//! How the numbers of several runs become one value with an interval. It knows metrics, and nothing of bounds or advice.

pub(crate) mod cell;
pub mod estimate;
pub(crate) mod latencies;
mod medians;
pub(crate) mod quantile;
pub(crate) mod ratio;
pub(crate) mod reduction;

#[doc(hidden)]
pub use crate::released::statistics::*;
pub use medians::{MedianInterval, level, median_interval, neighbours, paired};
