//! The result types of a fit.

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::measure::plain;
use dynamo_sim_scenario::spec::DistSpec;

use super::warnings::Warning;

/// The result of a fit.
#[derive(Clone, Debug)]
pub struct FitResult {
    /// The free delays.
    pub delays: Vec<FittedDelay>,
    /// The measured and the simulated quantiles of each series.
    pub series: Vec<ComparedSeries>,
    pub forecasts: Vec<Forecast>,
    /// A suggestion for the measurement that would narrow the forecasts most, if they are wide.
    pub advice: Option<String>,
    /// Reasons not to trust the model.
    pub warnings: Vec<Warning>,
    /// Further remarks on how to read the numbers.
    pub notes: Vec<String>,
}

impl FitResult {
    /// Returns the largest relative error of any quantile or mean.
    pub fn largest_error(&self) -> f64 {
        self.series.iter().flat_map(ComparedSeries::errors).map(|(_, error)| error.abs()).fold(0.0, f64::max)
    }
}

/// A free delay after the fit.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct FittedDelay {
    /// The delay's path in the scenario.
    pub path: String,
    /// The delay's median in milliseconds.
    pub p50_ms: f64,
    /// The delay's 99th percentile in milliseconds.
    pub p99_ms: f64,
    /// The largest factor by which the median differs in the equally good fits; infinite if there are no such fits.
    pub uncertainty: f64,
    /// The minimum and maximum median among the equally good fits, in milliseconds.
    pub p50_range_ms: Option<(f64, f64)>,
    /// Whether the measured latencies depend on this delay. If not, its value is still a guess.
    #[doc(hidden)]
    pub affects_measurements: bool,
    /// The delay's distribution in each fit, best first.
    #[doc(hidden)]
    pub values: Vec<DistSpec<Span>>,
}

/// A measured quantile and its simulated counterpart.
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub struct ComparedQuantile {
    /// The quantile as a fraction, such as 0.99 for P99.
    pub fraction: f64,
    /// The measured latency in milliseconds; for the upper edge of a histogram bucket, the bucket's geometric middle.
    pub measured_ms: f64,
    /// The edges of the histogram bucket in milliseconds, if the file reports only its upper edge or its middle.
    pub bucket_ms: Option<(f64, f64)>,
    /// The simulated latency in milliseconds.
    pub simulated_ms: f64,
}

impl ComparedQuantile {
    /// Returns the relative error of the simulation. For example, 0.1 means 10 % too slow.
    pub fn error(&self) -> f64 {
        self.simulated_ms / self.measured_ms - 1.0
    }
}

/// A measured mean and its simulated counterpart.
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub struct ComparedMean {
    /// The measured mean in milliseconds.
    pub measured_ms: f64,
    /// The simulated mean in milliseconds.
    pub simulated_ms: f64,
}

impl ComparedMean {
    /// Returns the relative error of the simulation. For example, 0.1 means 10 % too slow.
    pub fn error(&self) -> f64 {
        self.simulated_ms / self.measured_ms - 1.0
    }
}

/// The measured and simulated latencies of one kind of request.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ComparedSeries {
    /// A unique name, such as `get`, `put of east` or `get at one`.
    pub name: String,
    /// The kind of request: `get`, `put`, `update` or `delete`.
    pub operation: &'static str,
    /// The client group, if only one was measured.
    pub client: Option<String>,
    /// The consistency level, if the measurement's label or file gives one.
    pub level: Option<String>,
    /// The request rate, if the measurement's label gives one.
    pub rate: Option<String>,
    /// Whether requests are timed at the coordinator rather than at the client.
    pub is_at_coordinator: bool,
    /// The comparison for each measured quantile.
    pub quantiles: Vec<ComparedQuantile>,
    /// The comparison of the means, if the measurement has a usable mean.
    pub mean: Option<ComparedMean>,
    /// The simulated distribution for the figure, as pairs of quantile and latency in milliseconds.
    #[doc(hidden)]
    pub curve: Vec<(f64, f64)>,
}

impl ComparedSeries {
    /// Returns the label and relative error of each quantile, followed by those of the mean.
    pub(super) fn errors(&self) -> impl Iterator<Item = (String, f64)> {
        let quantile_errors =
            self.quantiles.iter().map(|quantile| (percentile_label(quantile.fraction), quantile.error()));
        quantile_errors.chain(self.mean.map(|mean| ("mean".into(), mean.error())))
    }
}

/// A predicted latency quantile at a consistency level that was not measured. Its range is the spread over the equally
/// good fits, not a confidence interval.
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub struct Forecast {
    /// The consistency level: `one`, `quorum` or `all`.
    pub level: &'static str,
    /// The kind of request: `get`, `put`, `update` or `delete`.
    pub operation: &'static str,
    /// The quantile as a fraction, such as 0.99 for P99.
    pub fraction: f64,
    /// The latency in the best fit, in milliseconds.
    pub best_ms: f64,
    /// The minimum and maximum latency among all fits, in milliseconds.
    pub range_ms: (f64, f64),
}

/// Formats a quantile as a percentile label, such as `P99.9` for 0.999.
pub fn percentile_label(fraction: f64) -> String {
    format!("P{}", plain((fraction * 1e6).round() / 1e4))
}

/// Returns the minimum and maximum of non-negative values.
pub(super) fn min_max(values: &[f64]) -> (f64, f64) {
    values.iter().fold((f64::INFINITY, 0.0), |(low, high), value| (value.min(low), value.max(high)))
}

/// Returns the larger of the two ratios between `value` and the ends of a range that contains it.
pub(super) fn spread_factor(value: f64, (low, high): (f64, f64)) -> f64 {
    if low == high { 1.0 } else { (value / low).max(high / value) }
}
