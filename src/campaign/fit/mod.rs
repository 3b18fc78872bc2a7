//! Adjusts free delays of a scenario until its latencies match measured ones, and compares the two.
//!
//! `docs/methods/fit.md` describes the method. The comparison uses other random draws than the search, so it also shows
//! the error that comes from fitting noise.

mod assumptions;
mod comparison;
mod delay;
mod descent;
mod forecast;
mod matrix;
mod pauses;
mod problem;
mod result;
mod sample;
mod search;
mod shape;
mod warnings;

pub use delay::Delay;
pub use pauses::known_pauses;
pub(crate) use problem::FitError;
pub use problem::{Driver, Effort, Problem, SERIES_MAX};
pub use result::{ComparedMean, ComparedQuantile, ComparedSeries, Fitted, FittedDelay, Forecast};
pub use sample::{Batch, Latencies};
pub use search::Ending;
pub use warnings::{Warning, WarningKind};
#[cfg(feature = "cli")]
pub use {forecast::FORECAST, result::percentile};

use forecast::Forecasts;
use search::SearchResult;

use crate::scenario::spec::Spec;

/// The fits before their comparison with the measurements.
pub struct Solution {
    found: SearchResult,
    forecasts: Forecasts,
}

impl Solution {
    pub fn ending(&self) -> Ending {
        self.found.ending
    }
}

impl Problem<'_> {
    /// Fits the free delays, if there are any, and forecasts the scenario at other levels, which are given by name.
    ///
    /// # Errors
    /// The scenario makes too few of the measured requests, or the driver fails. An interruption is an error only before
    /// the first evaluation has ended.
    pub fn solve(&self, levels: &[(&'static str, Spec)], driver: &dyn Driver) -> Result<Solution, FitError> {
        let mut found = search::search(self, driver)?;
        let forecasts = forecast::forecasts(self, levels, &mut found, driver)?;
        Ok(Solution { found, forecasts })
    }
}
