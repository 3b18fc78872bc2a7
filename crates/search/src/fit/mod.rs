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
use dynamo_sim_scenario::spec::Spec;
pub use forecast::FORECAST_QUANTILES;
use forecast::Forecasts;
pub use pauses::background_stalls;
pub use problem::{Driver, FitError, FitLimits, MAX_SERIES, Problem, skip_unsent_updates};
pub use result::{ComparedMean, ComparedQuantile, ComparedSeries, FitResult, FittedDelay, Forecast, percentile_label};
use search::SearchResult;
pub use search::StopReason;
pub use warnings::{Warning, WarningKind};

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
