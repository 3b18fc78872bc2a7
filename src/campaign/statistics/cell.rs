//! A cell is one number of one setting: a value, or the reason why there is none. Views lay cells out, and bounds and
//! rankings judge them.

use crate::measure::Metric;
use crate::measure::metrics::Distribution;

/// A value with its interval, if it has one.
pub(crate) type Estimate = (f64, Option<(f64, f64)>);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Statistic {
    Median,
    Mean,
    Pooled,
}

/// Why a number has no value.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Gap {
    Off,
    NoData,
    TooFewSamples,
    /// A time that had not ended with the run.
    Never,
    /// Failed operations reach a latency.
    Failures,
}

/// A number of one setting.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) struct Cell {
    pub value: Result<f64, Gap>,
    pub statistic: Statistic,
    /// The confidence interval of a pooled value or a median, or the range of the seeds around a mean.
    pub interval: Option<(f64, f64)>,
    /// The lowest and the highest value of a seed.
    pub range: Option<(f64, f64)>,
    /// Whether a pooled value hides seeds that are far from it.
    pub are_seeds_apart: bool,
    /// Of a latency: the share of operations that failed.
    pub failed: f64,
    /// The runs that a mean or median omits because they had no such event, such as a recovery.
    pub runs_without: usize,
    /// In the place of a time that had not ended: what it is at least, if the runs tell.
    pub least: Option<f64>,
    /// The runs in which a time had not ended, unless that is so in all.
    pub runs_unfinished: usize,
}

impl Cell {
    pub fn gap(gap: Gap, statistic: Statistic) -> Cell {
        Cell { value: Err(gap), ..Cell::new((0.0, None), statistic) }
    }

    pub fn new((value, interval): Estimate, statistic: Statistic) -> Cell {
        let value = if value.is_finite() { Ok(value) } else { Err(Gap::Never) };
        Cell {
            value,
            statistic,
            interval,
            range: None,
            are_seeds_apart: false,
            failed: 0.0,
            runs_without: 0,
            least: None,
            runs_unfinished: 0,
        }
    }

    pub fn estimate(&self) -> Option<Estimate> {
        Some((self.value.ok()?, self.interval))
    }

    /// The share of failures from a success rate.
    pub fn complement(self) -> Cell {
        let [interval, range] = [self.interval, self.range].map(|ends| ends.map(|(low, high)| (1.0 - high, 1.0 - low)));
        Cell { value: self.value.map(|share| 1.0 - share), interval, range, ..self }
    }

    /// Gives a latency the share of its operations that failed, which takes the place of a value that they reach.
    pub fn with_failures(self, metric: &Metric, failed: f64) -> Cell {
        let is_unknown = self.value == Err(Gap::Never) && self.least.is_none();
        let is_reached = failed > 0.0 && (is_unknown || failures_reach(metric, failed));
        Cell { failed, ..if is_reached { Cell::gap(Gap::Failures, self.statistic) } else { self } }
    }
}

/// Whether so many operations failed that a latency has no value. A mean counts as the median does.
pub(crate) fn failures_reach(metric: &Metric, failed: f64) -> bool {
    let has_failures = metric.distribution().is_some_and(Distribution::has_failures);
    failed == 1.0 || has_failures && failed > 1.0 - metric.quantile().unwrap_or(0.5) + 1e-12
}
