//! Fits a scenario's free delays to measured latencies, and compares the fitted model with the measurements.
//!
//! `docs/methods/fit.md` describes the method. The comparison uses different random numbers than the search, so it also
//! reveals overfitting to noise.

mod assumptions;
mod batch;
mod comparison;
mod delay;
mod forecast;
mod matrix;
mod optimizer;
mod parametric_dist;
mod pauses;
mod problem;
mod result;
mod search;
mod warnings;

pub use batch::{Batch, Latencies};
pub use delay::Delay;
pub use pauses::background_stalls;
pub use problem::FitError;
pub use problem::{Driver, FitLimits, MAX_SERIES, Problem, skip_unsent_updates};
pub use result::{ComparedMean, ComparedQuantile, ComparedSeries, FitResult, FittedDelay, Forecast};
pub use search::StopReason;
pub use warnings::{Warning, WarningKind};
pub use {forecast::FORECAST_QUANTILES, result::percentile_label};

use forecast::Forecasts;
use search::SearchResult;

use crate::scenario::spec::Spec;

/// The fits and their forecasts, before the comparison with the measurements.
pub struct Solution {
    search_result: SearchResult,
    forecasts: Forecasts,
}

impl Solution {
    pub fn stop_reason(&self) -> StopReason {
        self.search_result.stop_reason
    }
}

impl Problem<'_> {
    /// Fits the free delays, if any, and forecasts latencies at the named consistency `levels`.
    ///
    /// # Errors
    /// Fails if the scenario issues too few of the measured requests, or if the driver fails. An interruption is an
    /// error only during the first evaluation.
    pub fn solve(&self, levels: &[(&'static str, Spec)], driver: &dyn Driver) -> Result<Solution, FitError> {
        let mut search_result = search::search(self, driver)?;
        let forecasts = forecast::simulate_forecasts(self, levels, &mut search_result, driver)?;
        Ok(Solution { search_result, forecasts })
    }
}
