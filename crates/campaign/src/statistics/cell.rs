//! Defines `Cell`, the value of one metric for one setting or the reason why it has none. Views display cells, and
//! bounds and rankings evaluate them.

use dynamo_sim_core::measure::humanize::duration_ms;
use dynamo_sim_core::measure::{Distribution, Metric};

use super::quantile::{ApproximateEnd, Approximation};

/// The minimum failure rate that is mentioned next to a latency.
pub const MIN_REPORTED_FAILURE_RATE: f64 = 0.01;

/// A value with its interval, if it has one.
pub type ValueWithInterval = (f64, Option<(f64, f64)>);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Statistic {
    Median,
    Mean,
    Pooled,
}

/// The reason why a cell has no value.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MissingReason {
    /// The mechanism that the metric measures is off.
    Off,
    /// Nothing happened that the metric could measure, such as the age of stale reads if no read was stale.
    NoEvent,
    NoData,
    TooFewSamples,
    /// The duration had not ended when the run did.
    NeverEnded,
    /// So many operations failed that the latency has no value: over 1 % for P99, or over half for a mean.
    TooManyFailures,
}

/// The meaning of a harm whose value is zero.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ZeroMeaning {
    /// The configuration makes the harm impossible.
    Guaranteed,
    /// The harm is possible, but did not occur in this many runs.
    NotObserved { runs: usize },
}

/// A duration that had not ended when its runs did. Only views use it: verdicts treat the duration as infinite.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct UnfinishedDuration {
    pub lasted_ms: f64,
    /// Whether a longer `settle` would not have ended it either.
    pub is_stalled: bool,
}

impl UnfinishedDuration {
    pub fn label(self) -> String {
        if self.is_stalled { "stalled".into() } else { format!("> {}", duration_ms(self.lasted_ms)) }
    }
}

/// The value of one metric for one setting, aggregated over its runs.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Cell {
    pub value: Result<f64, MissingReason>,
    pub statistic: Statistic,
    /// The confidence interval. For a mean it is the range of the seeds instead, unless `ReduceOptions::tail` was set.
    pub interval: Option<(f64, f64)>,
    /// Whether `interval` rests on the approximate upper end of a percentile. The cells of verdicts never do.
    pub is_approximate: bool,
    /// The lowest and the highest value of any seed.
    pub range: Option<(f64, f64)>,
    /// Whether a pooled value hides seeds that are far from it.
    pub has_outlier_seeds: bool,
    /// For a latency, the fraction of operations that failed.
    pub failure_rate: f64,
    /// The failure rate, if it is large enough to mention and the value includes the time that failed operations took.
    pub included_failure_rate: Option<f64>,
    /// For a harm or a success rate, whether a count of zero harmed operations is guaranteed or merely observed.
    pub meaning_if_zero: Option<ZeroMeaning>,
    /// The runs that a mean or median omits because they had no such event, such as a recovery.
    pub omitted_runs: usize,
    /// A lower bound for an unfinished duration, if the runs provide one.
    pub lower_bound: Option<f64>,
    /// The number of runs in which a duration was unfinished; 0 if it was unfinished in all of them.
    pub unfinished_runs: usize,
    pub unfinished: Option<UnfinishedDuration>,
}

impl Cell {
    pub fn missing(gap: MissingReason, statistic: Statistic) -> Cell {
        Cell { value: Err(gap), ..Cell::new((0.0, None), statistic) }
    }

    pub fn new((value, interval): ValueWithInterval, statistic: Statistic) -> Cell {
        let value = if value.is_finite() { Ok(value) } else { Err(MissingReason::NeverEnded) };
        Cell {
            value,
            statistic,
            interval,
            is_approximate: false,
            range: None,
            has_outlier_seeds: false,
            failure_rate: 0.0,
            included_failure_rate: None,
            meaning_if_zero: None,
            omitted_runs: 0,
            lower_bound: None,
            unfinished_runs: 0,
            unfinished: None,
        }
    }

    /// Creates the cell for a latency that has no value because too many operations failed.
    pub fn from_failure_rate(failure_rate: f64) -> Cell {
        Cell { failure_rate, ..Cell::missing(MissingReason::TooManyFailures, Statistic::Pooled) }
    }

    /// Returns the failure rate, if it is so high that this latency has no value.
    pub fn dominant_failure_rate(&self) -> Option<f64> {
        (self.value == Err(MissingReason::TooManyFailures)).then_some(self.failure_rate)
    }

    pub fn zero_meaning(&self) -> Option<ZeroMeaning> {
        if self.value == Ok(0.0) { self.meaning_if_zero } else { None }
    }

    /// Returns the number by which cells are compared: zero if nothing happened, and infinite if beyond all known
    /// values.
    pub fn magnitude(&self) -> Option<f64> {
        match self.value {
            Ok(value) => Some(value),
            Err(MissingReason::Off | MissingReason::NoEvent) => Some(0.0),
            Err(MissingReason::NeverEnded | MissingReason::TooManyFailures) => Some(f64::INFINITY),
            Err(MissingReason::NoData | MissingReason::TooFewSamples) => None,
        }
    }

    /// Returns a sort key for rankings, lowest first: known values, lower bounds, failures, and then unknown values.
    pub fn rank_key(&self, prefers_more: bool) -> (u8, f64) {
        // Adding 0 turns -0 into 0, since -0 would rank before it.
        let signed = |value: f64| if prefers_more { -value + 0.0 } else { value };
        match self.value {
            Ok(value) => (0, signed(value)),
            Err(MissingReason::Off | MissingReason::NoEvent) => (0, 0.0),
            Err(MissingReason::NeverEnded) => (1, signed(self.lower_bound.unwrap_or(f64::INFINITY))),
            Err(MissingReason::TooManyFailures) => (2, self.failure_rate),
            Err(MissingReason::NoData | MissingReason::TooFewSamples) => (3, 0.0),
        }
    }

    pub fn estimate(&self) -> Option<ValueWithInterval> {
        Some((self.value.ok()?, self.interval))
    }

    /// Replaces an infinite upper end of the interval with an approximate one, if there is one and it is permitted.
    pub fn or_approximate_high(self, high: Option<ApproximateEnd>, approximation: Option<Approximation>) -> Cell {
        match (self.interval, high, approximation) {
            (Some((low, f64::INFINITY)), Some(high), Some(approximation)) => {
                Cell { interval: Some((low, approximation.limit(high))), is_approximate: true, ..self }
            }
            _ => self,
        }
    }

    /// Returns this cell with the interval of `other`.
    pub fn with_interval_of(self, other: &Cell) -> Cell {
        Cell { interval: other.interval, is_approximate: other.is_approximate, ..self }
    }

    /// Converts a success rate into a failure rate.
    pub fn complement(self) -> Cell {
        let [interval, range] = [self.interval, self.range].map(|ends| ends.map(|(low, high)| (1.0 - high, 1.0 - low)));
        Cell { value: self.value.map(|rate| 1.0 - rate), interval, range, ..self }
    }

    /// Attaches the failure rate to a latency. The rate replaces the value if too many operations failed, such as over
    /// 1 % for P99.
    pub fn with_failures(self, metric: &Metric, failure_rate: f64) -> Cell {
        let is_unknown = self.value == Err(MissingReason::NeverEnded) && self.lower_bound.is_none();
        let is_reached = failure_rate > 0.0 && (is_unknown || falls_among_failures(metric, failure_rate));
        if is_reached {
            return Cell { statistic: self.statistic, ..Cell::from_failure_rate(failure_rate) };
        }
        let ranks_failures_last = metric.quantile().is_some() && self.statistic == Statistic::Pooled;
        let includes_failures =
            metric.distribution().is_some_and(Distribution::includes_failures) && !ranks_failures_last;
        Cell {
            failure_rate,
            included_failure_rate: (includes_failures && failure_rate >= MIN_REPORTED_FAILURE_RATE)
                .then_some(failure_rate),
            ..self
        }
    }
}

/// Returns why a metric may have no value in a run: its mechanism was off, or none of its events occurred. `run_value`
/// looks up metrics of the whole run, and `scoped_value` those of the queried window, clients or nodes.
pub fn find_missing_reason(
    metric: &Metric,
    run_value: &dyn Fn(&Metric) -> Option<f64>,
    scoped_value: &dyn Fn(&Metric) -> Option<f64>,
) -> Option<MissingReason> {
    let is_sampled = || run_value(&Metric::RunSample).is_some();
    if metric
        .sign_of_mechanism()
        .is_some_and(|sign| run_value(&sign).is_none() && !(sign.needs_full_load() && is_sampled()))
    {
        return Some(MissingReason::Off);
    }
    let events = metric.events()?;
    if scoped_value(&events) == Some(0.0) || run_value(&events) == Some(0.0) && metric.is_of_the_whole_run() {
        Some(MissingReason::NoEvent)
    } else {
        None
    }
}

/// Returns whether so many operations failed that a latency has no value, such as over 1 % for P99. A mean is treated
/// like the median, so it has no value if over half failed.
pub fn falls_among_failures(metric: &Metric, failure_rate: f64) -> bool {
    let has_failures = metric.distribution().is_some_and(Distribution::includes_failures);
    failure_rate == 1.0 || has_failures && failure_rate > 1.0 - metric.quantile().unwrap_or(0.5) + 1e-12
}
