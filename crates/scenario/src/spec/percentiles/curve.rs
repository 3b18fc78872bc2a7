//! Piecewise lognormal interpolation through a set of percentiles.
//!
//! The normal score z of a fraction is its quantile in the standard normal distribution, such as 2.33 for 0.99. The
//! logarithm of a lognormal quantile is linear in z, with slope sigma.

use dynamo_sim_core::kernel::{exp, ln, normal_cdf, normal_quantile, sqrt};

use super::Percentiles;
use crate::spec::distribution::{QuantilePoint, Quantity};
use crate::values::numbers::Fraction;

/// The curve is flat below `MIN_SCORE` and above `MAX_SCORE`. That affects one sample in 30,000 at the lower end, and
/// one in 50 million at the upper end.
const MIN_SCORE: f64 = -4.0;
const MAX_SCORE: f64 = 5.5;

/// The maximum relative error of linear interpolation between the generated quantiles.
const MAX_RELATIVE_ERROR: f64 = 0.005;
const MAX_STEP: f64 = 0.4;

/// Rounds a fraction to the precision that survives a round trip through a file.
pub(super) fn round_fraction(fraction: f64) -> f64 {
    (fraction * 1e9).round() / 1e9
}

struct LognormalSegment {
    log_median: f64,
    sigma: f64,
}

impl LognormalSegment {
    fn value_at(&self, score: f64) -> f64 {
        exp(self.log_median + self.sigma * score)
    }

    /// Returns the normal score at which the segment reaches `value`, or `None` if the segment is flat.
    fn score_at(&self, value: u64) -> Option<f64> {
        if self.sigma > 0.0 { Some((ln(value.max(1) as f64) - self.log_median) / self.sigma) } else { None }
    }

    /// Returns how far to advance from `score` so that linear interpolation stays within `MAX_RELATIVE_ERROR`. Over a
    /// step h at score z, the relative error of a straight line is at most h²·σ(σ + |z|)/8.
    fn step_size(&self, score: f64) -> f64 {
        sqrt(8.0 * MAX_RELATIVE_ERROR / (self.sigma * (self.sigma + score.abs() + MAX_STEP))).min(MAX_STEP)
    }
}

impl<T: Quantity> Percentiles<T> {
    /// Returns the segment that contains `fraction`, or the nearest one if it lies outside the given percentiles.
    fn segment_at(&self, fraction: f64) -> LognormalSegment {
        let upper = self.points.partition_point(|point| point.at.0 <= fraction).clamp(1, self.points.len() - 1);
        let ends = [self.points[upper - 1], self.points[upper]];
        let scores = ends.map(|point| normal_quantile(point.at.0));
        let logs = ends.map(|point| ln(point.value.amount() as f64));
        let sigma = (logs[1] - logs[0]) / (scores[1] - scores[0]);
        LognormalSegment { log_median: logs[0] - sigma * scores[0], sigma }
    }

    pub(super) fn value_at(&self, fraction: f64) -> u64 {
        let score = normal_quantile(fraction.clamp(1e-9, 1.0 - 1e-9)).clamp(MIN_SCORE, MAX_SCORE);
        let value = self.segment_at(fraction).value_at(score);
        (value.round() as u64).clamp(self.min.amount(), self.max.amount())
    }

    /// Returns the fraction of samples that are clamped to `max`.
    pub(super) fn clamped_fraction(&self) -> f64 {
        self.segment_at(1.0).score_at(self.max.amount()).map_or(0.0, |score| normal_cdf(-score))
    }

    /// Returns the fractions at which the curve bends: where it leaves `min`, each given percentile, and where it
    /// reaches `max`.
    fn knots(&self) -> Vec<f64> {
        let to_fraction = |score: f64| round_fraction(normal_cdf(score.clamp(MIN_SCORE, MAX_SCORE)));
        let start = self.segment_at(0.0).score_at(self.min.amount()).map(to_fraction);
        let end = self.segment_at(1.0).score_at(self.max.amount()).map(to_fraction);
        start.into_iter().chain(self.points.iter().map(|point| point.at.0)).chain(end).collect()
    }

    /// Returns quantiles from 0 to 1 that are dense enough for linear interpolation to follow the curve.
    pub(super) fn to_quantiles(&self) -> Vec<QuantilePoint<T>> {
        let knots = self.knots();
        let mut fractions = vec![0.0, knots[0]];
        for (&from, &to) in knots.iter().zip(&knots[1..]) {
            let segment = self.segment_at(from);
            let end = normal_quantile(to);
            let mut score = normal_quantile(from);
            while score < end {
                score += segment.step_size(score);
                fractions.push(round_fraction(normal_cdf(score)).min(to));
            }
        }
        fractions.push(1.0);
        fractions.dedup_by(|next, last| next <= last);

        let mut points = Vec::new();
        let mut value = 0;
        for fraction in fractions {
            // Keep the curve monotonic despite rounding.
            value = self.value_at(fraction).max(value);
            points.push(QuantilePoint { at: Fraction(fraction), value: T::of(value) });
        }
        points
    }
}
