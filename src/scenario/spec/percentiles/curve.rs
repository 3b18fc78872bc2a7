//! The lognormal pieces through some percentiles. Against the normal score z of its fraction, the logarithm of a
//! lognormal quantile is a straight line, whose slope is sigma.

use super::Percentiles;
use crate::kernel::math::{exp, ln, normal_cdf, normal_quantile, sqrt};
use crate::scenario::numbers::Fraction;
use crate::scenario::spec::distribution::{QuantilePoint, Quantity};

/// The curve is flat beyond these scores: for one draw in 30,000, and for one in 50 million.
const LOWEST_SCORE: f64 = -4.0;
const HIGHEST_SCORE: f64 = 5.5;

/// The relative error of the straight lines between the quantiles.
const ERROR_MAX: f64 = 0.005;
const STEP_MAX: f64 = 0.4;

/// A fraction with as many digits as survive in a file.
pub(super) fn rounded(fraction: f64) -> f64 {
    (fraction * 1e9).round() / 1e9
}

struct Piece {
    log_median: f64,
    sigma: f64,
}

impl Piece {
    fn value_at(&self, score: f64) -> f64 {
        exp(self.log_median + self.sigma * score)
    }

    /// `None` if the piece is flat.
    fn score_of(&self, value: u64) -> Option<f64> {
        if self.sigma > 0.0 { Some((ln(value.max(1) as f64) - self.log_median) / self.sigma) } else { None }
    }

    /// A chord over a step h misses the curve by h²·σ(σ + |z|)/8 at most.
    fn step_at(&self, score: f64) -> f64 {
        sqrt(8.0 * ERROR_MAX / (self.sigma * (self.sigma + score.abs() + STEP_MAX))).min(STEP_MAX)
    }
}

impl<T: Quantity> Percentiles<T> {
    /// The piece that begins at or below a fraction, or else the nearest one.
    fn piece_at(&self, fraction: f64) -> Piece {
        let upper = self.points.partition_point(|point| point.at.0 <= fraction).clamp(1, self.points.len() - 1);
        let ends = [self.points[upper - 1], self.points[upper]];
        let scores = ends.map(|point| normal_quantile(point.at.0));
        let logs = ends.map(|point| ln(point.value.amount() as f64));
        let sigma = (logs[1] - logs[0]) / (scores[1] - scores[0]);
        Piece { log_median: logs[0] - sigma * scores[0], sigma }
    }

    pub(super) fn value_at(&self, fraction: f64) -> u64 {
        let score = normal_quantile(fraction.clamp(1e-9, 1.0 - 1e-9)).clamp(LOWEST_SCORE, HIGHEST_SCORE);
        let value = self.piece_at(fraction).value_at(score);
        (value.round() as u64).clamp(self.min.amount(), self.max.amount())
    }

    /// The share of the draws that `max` cuts short.
    pub(super) fn share_at_max(&self) -> f64 {
        self.piece_at(1.0).score_of(self.max.amount()).map_or(0.0, |score| normal_cdf(-score))
    }

    /// The fractions at which the curve bends: where it leaves `min`, the given ones, and where it reaches `max`.
    fn bends(&self) -> Vec<f64> {
        let fraction_of = |score: f64| rounded(normal_cdf(score.clamp(LOWEST_SCORE, HIGHEST_SCORE)));
        let start = self.piece_at(0.0).score_of(self.min.amount()).map(fraction_of);
        let end = self.piece_at(1.0).score_of(self.max.amount()).map(fraction_of);
        start.into_iter().chain(self.points.iter().map(|point| point.at.0)).chain(end).collect()
    }

    /// Quantiles from 0 to 1, so dense that straight lines between them follow the curve.
    pub(super) fn quantiles(&self) -> Vec<QuantilePoint<T>> {
        let bends = self.bends();
        let mut fractions = vec![0.0, bends[0]];
        for (&from, &to) in bends.iter().zip(&bends[1..]) {
            let piece = self.piece_at(from);
            let end = normal_quantile(to);
            let mut score = normal_quantile(from);
            while score < end {
                score += piece.step_at(score);
                fractions.push(rounded(normal_cdf(score)).min(to));
            }
        }
        fractions.push(1.0);
        fractions.dedup_by(|next, last| next <= last);

        let mut points = Vec::new();
        let mut value = 0;
        for fraction in fractions {
            // Rounding must not make the curve fall.
            value = self.value_at(fraction).max(value);
            points.push(QuantilePoint { at: Fraction(fraction), value: T::of(value) });
        }
        points
    }
}
