//! Estimators and confidence intervals over independent runs. `tail` is the probability that the true value lies beyond
//! one given end of an interval.

#![allow(missing_docs, reason = "a field whose name says it has no comment")]

use dynamo_sim_core::kernel::{beta_p_inverse, normal_quantile, sqrt};
use dynamo_sim_core::measure::share::{design_effect, student_t_critical};

use super::medians::rank_for_tail;

/// The tail probability of a 95 % interval.
pub const TAIL_95: f64 = 0.025;

/// The minimum number of seeds for a statistical verdict. With fewer, a latency that takes one of two values (a timeout
/// or not) gives wrong verdicts far more often than the confidence level allows.
pub const MIN_SEEDS: usize = 5;

/// The number of runs that must have an event for its interval to be reliable. Fewer say little about how bad a bad run
/// can be.
pub(crate) const MIN_RUNS_WITH_EVENTS: usize = 10;

/// A value and its confidence interval. One run gives no interval.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) struct Estimate {
    pub value: f64,
    pub interval: Option<(f64, f64)>,
}

/// The number of operations that an event affected, and the total number of operations.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct EventCount {
    pub count: u64,
    pub operations: u64,
}

impl EventCount {
    /// Adds up the counts of several runs.
    pub fn sum(runs: &[EventCount]) -> EventCount {
        let count = runs.iter().map(|run| run.count);
        let operations = runs.iter().map(|run| run.operations);
        EventCount { count: count.sum(), operations: operations.sum() }
    }

    /// Scales the counts down to the simulated operations, each of which stands for `sample` real ones. Confidence
    /// intervals must use the simulated counts.
    pub(crate) fn to_simulated(self, sample: u64) -> EventCount {
        EventCount { count: self.count / sample.max(1), operations: self.operations / sample.max(1) }
    }

    /// Returns the fraction of operations that were affected, or 0 if there were no operations.
    pub fn fraction(self) -> f64 {
        self.count as f64 / self.operations.max(1) as f64
    }
}

/// Returns the mean of a non-empty slice and its standard error, which is 0 for a single value.
pub fn mean_and_error(values: &[f64]) -> (f64, f64) {
    let count = values.len() as f64;
    let mean = values.iter().sum::<f64>() / count;
    let squares: f64 = values.iter().map(|value| (value - mean) * (value - mean)).sum();
    (mean, sqrt(squares / (count - 1.0).max(1.0) / count))
}

/// Estimates the mean of a non-empty slice, with a Student's t interval.
pub(crate) fn mean(values: &[f64], tail: f64) -> Estimate {
    let (value, error) = match values {
        // Return a constant value exactly. Summing could round it to the wrong side of a limit that it equals.
        [first, rest @ ..] if rest.iter().all(|value| value == first) => (*first, 0.0),
        _ if values.contains(&f64::INFINITY) => (f64::INFINITY, 0.0),
        _ => mean_and_error(values),
    };
    let half_width = if values.len() > 1 { Some(student_t_critical(tail, values.len() - 1) * error) } else { None };
    Estimate { value, interval: half_width.map(|half_width| (value - half_width, value + half_width)) }
}

/// Estimates the median of a non-empty slice. The interval lies between two of the values, and is unbounded if they are
/// too few.
pub(crate) fn median(values: &[f64], tail: f64) -> Estimate {
    let mut sorted = values.to_vec();
    sorted.sort_unstable_by(f64::total_cmp);
    let interval = match rank_for_tail(values.len(), tail) {
        Some((below, _)) => (sorted[below], sorted[values.len() - 1 - below]),
        None => (0.0, f64::INFINITY),
    };
    Estimate { value: dynamo_sim_core::check::median(values), interval: Some(interval) }
}

/// Returns the effective sample size of these runs, in independent operations. The operations of one run are
/// correlated, so the size is derived from the variance between runs. Returns `None` for fewer than two runs.
///
/// Source: Korn and Graubard 1998.
pub(crate) fn effective_sample_size(runs: &[EventCount], tail: f64) -> Option<f64> {
    let parts: Vec<[u64; 2]> =
        runs.iter().filter(|run| run.operations > 0).map(|run| [run.count, run.operations]).collect();
    if parts.len() <= 1 {
        return None;
    }

    let t_correction = -normal_quantile(tail) / student_t_critical(tail, parts.len() - 1);
    let operations = EventCount::sum(runs).operations as f64;
    Some((operations / design_effect(&parts).unwrap_or(1.0) * t_correction * t_correction).min(operations))
}

/// Returns the Clopper-Pearson interval of a fraction that was observed in `sample_size` independent operations.
pub(crate) fn clopper_pearson(fraction: f64, sample_size: f64, tail: f64) -> (f64, f64) {
    (lower_limit(fraction, sample_size, tail), upper_limit(fraction, sample_size, tail))
}

pub(crate) fn lower_limit(fraction: f64, sample_size: f64, tail: f64) -> f64 {
    let count = fraction * sample_size;
    if fraction <= 0.0 { 0.0 } else { beta_p_inverse(count, sample_size - count + 1.0, tail) }
}

pub(crate) fn upper_limit(fraction: f64, sample_size: f64, tail: f64) -> f64 {
    let count = fraction * sample_size;
    if fraction >= 1.0 { 1.0 } else { beta_p_inverse(count + 1.0, sample_size - count, 1.0 - tail) }
}

/// Returns the upper confidence limit for the fraction of slow operations. Uses the smaller of two effective sample
/// sizes: that of the `slow` operations and that of `near`, which also counts nearly slow ones. Slow operations come in
/// rare bursts that all runs may miss, while nearly slow ones are common enough to show how much runs vary.
pub(crate) fn slow_fraction_upper_limit(
    fraction: f64,
    slow: &[EventCount],
    near: &[EventCount],
    tail: f64,
) -> Option<f64> {
    Some(upper_limit(fraction, effective_sample_size(slow, tail)?.min(effective_sample_size(near, tail)?), tail))
}

/// Estimates a fraction from the pooled operations of all runs.
pub(crate) fn pooled_fraction(runs: &[EventCount], tail: f64) -> Estimate {
    let value = EventCount::sum(runs).fraction();
    Estimate {
        value,
        interval: effective_sample_size(runs, tail).map(|sample_size| clopper_pearson(value, sample_size, tail)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn assert_interval(estimate: Estimate, expected: [f64; 3]) {
        let (low, high) = estimate.interval.expect("there are several runs");
        for (actual, expected) in [estimate.value, low, high].into_iter().zip(expected) {
            assert!((actual / expected - 1.0).abs() < 1e-4, "{estimate:?} should have {expected}");
        }
    }

    #[test]
    fn bursty_events_give_wide_interval() {
        let runs = [0, 0, 0, 0, 0, 5, 0, 120].map(|count| EventCount { count, operations: 1_000 });
        assert_interval(pooled_fraction(&runs, TAIL_95), [0.015_625, 0.000_129_56, 0.102_98]);
        assert_eq!(pooled_fraction(&runs[7..], TAIL_95), Estimate { value: 0.12, interval: None });
    }

    #[test]
    fn median_interval_matches_sign_test() {
        // Of 10 values, at most one lies below the true median with probability 11/1024, which is under 2.5 %. For at
        // most two it is 56/1024, which is over. So the interval drops one value at each end, and runs from 2 to 9.
        let values = [10.0, 1.0, 9.0, 2.0, 8.0, 3.0, 7.0, 4.0, 6.0, 5.0];
        assert_interval(median(&values, TAIL_95), [5.5, 2.0, 9.0]);
        assert_eq!(median(&values[..5], TAIL_95).interval, Some((0.0, f64::INFINITY)));
    }

    #[test]
    fn variance_between_runs_decides_the_effective_sample_size() {
        // The squared deviations from the mean count of 5 add up to 1,370. Independent operations would have a variance
        // of 10,000 · 0.005 · 0.995 = 49.75, so the design effect is 10/9 · 1,370 / 49.75 = 30.597. With the t
        // correction for 10 runs, the size is 10,000 / 30.597 · (1.960 / 2.262)² ≈ 245.3.
        let runs = [0, 3, 1, 0, 2, 40, 1, 0, 2, 1].map(|count| EventCount { count, operations: 1_000 });
        let effective_size = effective_sample_size(&runs, TAIL_95).expect("there are several runs");
        assert!((effective_size - 245.34).abs() < 0.01, "{effective_size}");
        let (low, high) = clopper_pearson(0.01, effective_size, TAIL_95);
        assert!((low - 0.001_626).abs() < 1e-6 && (high - 0.031_981).abs() < 1e-6, "{low} {high}");
    }
}
