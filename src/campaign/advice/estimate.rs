//! Estimates over independent runs with their confidence intervals. `tail` is the chance that the truth lies beyond one
//! given end of an interval.

#![allow(missing_docs, reason = "a field whose name says it has no comment")]

use crate::kernel::math::{beta_p_inverse, exp, ln, normal_quantile, sqrt};
use crate::measure::share::design_effect;

/// The tail of a 95 % interval.
pub const TAIL: f64 = 0.025;

/// With fewer seeds, latencies of two values (a timeout or not) give wrong verdicts far more often than the level says.
pub const SEEDS_MIN: usize = 5;

/// Events in fewer runs than this say little about how bad a bad run can be.
pub const RUNS_WITH_EVENTS_MIN: usize = 10;

/// A value and its confidence interval. One run gives no interval.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Estimate {
    pub value: f64,
    pub interval: Option<(f64, f64)>,
}

/// How many of a run's operations something happened to.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Events {
    pub count: u64,
    pub operations: u64,
}

impl Events {
    /// Of all these runs together.
    pub fn sum(runs: &[Events]) -> Events {
        let (count, operations) = (runs.iter().map(|run| run.count), runs.iter().map(|run| run.operations));
        Events { count: count.sum(), operations: operations.sum() }
    }

    /// Their share of the operations; 0 without operations.
    pub fn fraction(self) -> f64 {
        self.count as f64 / self.operations.max(1) as f64
    }
}

/// What Student's t exceeds with the chance `tail`.
pub fn student(tail: f64, freedom: usize) -> f64 {
    let freedom = freedom as f64;
    let x = beta_p_inverse(freedom / 2.0, 0.5, 2.0 * tail);
    sqrt(freedom * (1.0 - x) / x)
}

/// The mean of at least one value, and its standard error, which is 0 of one.
pub fn mean_and_error(values: &[f64]) -> (f64, f64) {
    let count = values.len() as f64;
    let mean = values.iter().sum::<f64>() / count;
    let squares: f64 = values.iter().map(|value| (value - mean) * (value - mean)).sum();
    (mean, sqrt(squares / (count - 1.0).max(1.0) / count))
}

/// The arithmetic mean of at least one value.
pub fn mean(values: &[f64], tail: f64) -> Estimate {
    let (value, error) = match values {
        // Rounding must not move a constant across a limit that it lies on.
        [first, rest @ ..] if rest.iter().all(|value| value == first) => (*first, 0.0),
        _ if values.contains(&f64::INFINITY) => (f64::INFINITY, 0.0),
        _ => mean_and_error(values),
    };
    let reach = (values.len() > 1).then(|| student(tail, values.len() - 1) * error);
    Estimate { value, interval: reach.map(|reach| (value - reach, value + reach)) }
}

/// The geometric mean of at least one time, or the arithmetic one if a time is zero.
pub fn geometric_mean(times: &[f64], tail: f64) -> Estimate {
    if times.iter().any(|time| *time <= 0.0) || times.iter().all(|time| *time == times[0]) {
        return mean(times, tail);
    }
    let Estimate { value, interval } = mean(&times.iter().map(|time| ln(*time)).collect::<Vec<_>>(), tail);
    Estimate { value: exp(value), interval: interval.map(|(low, high)| (exp(low), exp(high))) }
}

/// The share of all operations. Those of one run are correlated, so the spread between runs decides how many independent
/// ones they are worth.
///
/// Source: Korn and Graubard 1998, as in [`crate::measure::share::of_clusters`], here at any level.
pub fn pooled(runs: &[Events], tail: f64) -> Estimate {
    let parts: Vec<[u64; 2]> =
        runs.iter().filter(|run| run.operations > 0).map(|run| [run.count, run.operations]).collect();
    let all = Events::sum(runs);
    let interval = (parts.len() > 1).then(|| {
        let widened = -normal_quantile(tail) / student(tail, parts.len() - 1);
        let operations = all.operations as f64;
        let independent = (operations / design_effect(&parts).unwrap_or(1.0) * widened * widened).min(operations);
        let count = all.fraction() * independent;
        let low = if all.count == 0 { 0.0 } else { beta_p_inverse(count, independent - count + 1.0, tail) };
        let is_all = all.count >= all.operations;
        (low, if is_all { 1.0 } else { beta_p_inverse(count + 1.0, independent - count, 1.0 - tail) })
    });
    Estimate { value: all.fraction(), interval }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn assert_interval(estimate: Estimate, wanted: [f64; 3]) {
        let (low, high) = estimate.interval.expect("there are several runs");
        for (found, wanted) in [estimate.value, low, high].into_iter().zip(wanted) {
            assert!((found / wanted - 1.0).abs() < 1e-4, "{estimate:?} should have {wanted}");
        }
    }

    #[test]
    fn a_harm_that_comes_in_bursts_has_a_wide_interval() {
        let runs = [0, 0, 0, 0, 0, 5, 0, 120].map(|count| Events { count, operations: 1_000 });
        assert_interval(pooled(&runs, TAIL), [0.015_625, 0.000_129_56, 0.102_98]);
        assert_eq!(pooled(&runs[7..], TAIL), Estimate { value: 0.12, interval: None });
    }

    #[test]
    fn times_are_averaged_on_a_logarithmic_scale() {
        // The logarithms are 0, ln 2 and ln 4, with the standard error ln 2 / √3; t is 4.30265.
        assert_interval(geometric_mean(&[1.0, 2.0, 4.0], TAIL), [2.0, 0.357_46, 11.190]);
        assert_eq!(geometric_mean(&[0.1; 7], TAIL), Estimate { value: 0.1, interval: Some((0.1, 0.1)) });
        assert_eq!(geometric_mean(&[1.0, f64::INFINITY], TAIL).value, f64::INFINITY);
        assert_eq!(geometric_mean(&[0.0, 4.0], TAIL).value, 2.0);
    }

    #[test]
    fn far_tails_of_students_distribution_are_those_of_the_tables() {
        assert!((student(0.05 / (13.0 * 12.0 * 4.0), 7) - 7.318).abs() < 1e-3);
        assert!((student(0.05, 4) - 2.131_85).abs() < 1e-5);
    }
}
