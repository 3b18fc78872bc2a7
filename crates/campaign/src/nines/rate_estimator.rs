//! Estimates loss rates and their confidence intervals from episodes, and decides when enough episodes have run.
//!
//! A cycle consists of an episode and the healthy time before it. A rate is the ratio of loss to time over all cycles,
//! and its error follows by the delta method (Goyal et al., "A Unified Framework for Simulating Markovian Models of
//! Highly Dependable Systems", 1992).

use std::ops::Range;

use super::episode::Episode;

/// The quantile of the normal distribution for a 95 % interval.
const Z_95: f64 = 1.96;
/// With a smaller effective sample size, the variance is too uncertain for an interval.
pub(super) const MIN_EFFECTIVE_SAMPLES: f64 = 50.0;
/// The size of the first round of episodes.
const FIRST_ROUND_SIZE: u64 = 64;
/// The maximum size of a round, which limits the number of episode outcomes in memory.
const MAX_ROUND_SIZE: u64 = 1 << 16;

/// Running sums of one quantity over the episodes.
#[derive(Clone, Copy, Default, Debug)]
struct RunningSums {
    total: f64,
    squares: f64,
    /// The sum of the quantity's products with the cycle lengths.
    products: f64,
}

/// An estimated loss rate, per nanosecond.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) struct RateEstimate {
    pub value: f64,
    /// The half-width of the 95 % interval, relative to the value.
    pub relative_error: f64,
    /// The effective sample size, (Σy)² / Σy².
    pub effective_samples: f64,
}

#[derive(Clone, Debug)]
pub(super) struct RateEstimator {
    /// The mean time to the next failure of a healthy cluster, in nanoseconds.
    mean_healthy_ns: f64,
    pub episodes: u64,
    /// The number of episodes that were cut off.
    pub unfinished: u64,
    cycles: RunningSums,
    weights: RunningSums,
    /// The sums of the two values in [`Episode::losses`].
    losses: [RunningSums; 2],
}

impl RateEstimator {
    pub(super) fn new(total_rate: f64) -> RateEstimator {
        let sums = RunningSums::default();
        RateEstimator {
            mean_healthy_ns: 1.0 / total_rate,
            episodes: 0,
            unfinished: 0,
            cycles: sums,
            weights: sums,
            losses: [sums; 2],
        }
    }

    /// Runs rounds of episodes until all rates reach `precision`, the budget is spent, or an episode is cut off. The
    /// size of a round depends only on earlier rounds, so it does not matter how `run` distributes the work.
    pub(super) fn run<E>(
        &mut self,
        precision: f64,
        budget: u64,
        mut run: impl FnMut(Range<u64>) -> Result<Vec<Episode>, E>,
    ) -> Result<(), E> {
        let mut round_size = FIRST_ROUND_SIZE;
        while self.episodes < budget && self.unfinished == 0 {
            for episode in run(self.episodes..budget.min(self.episodes + round_size))? {
                self.record(episode);
            }
            let growth = |loss_index: usize| {
                let Some(RateEstimate { relative_error: error, effective_samples: effective, .. }) =
                    self.rate(loss_index)
                else {
                    return f64::INFINITY;
                };
                (error * error / (precision * precision)).max(MIN_EFFECTIVE_SAMPLES / effective)
            };
            let growth = growth(0).max(growth(1));
            if growth <= 1.0 && self.has_unit_mean_weight() {
                break;
            }
            let needed = (growth - 1.0).clamp(0.1, 1.0) * self.episodes as f64;
            round_size = (needed as u64).clamp(FIRST_ROUND_SIZE / 4, MAX_ROUND_SIZE);
        }
        Ok(())
    }

    fn record(&mut self, episode: Episode) {
        self.episodes += 1;
        let Episode { duration_ns: Some(length), weight, losses, .. } = episode else {
            self.unfinished += 1;
            return;
        };
        let cycle = self.mean_healthy_ns + weight * length;
        let pairs = self.losses.iter_mut().zip(losses).chain([(&mut self.cycles, cycle), (&mut self.weights, weight)]);
        for (sums, value) in pairs {
            sums.total += value;
            sums.squares += value * value;
            sums.products += value * cycle;
        }
    }

    /// Returns the rate of one kind of loss, or `None` if no episode had any.
    pub(super) fn rate(&self, loss_index: usize) -> Option<RateEstimate> {
        let RunningSums { total, squares, products } = self.losses[loss_index];
        let value = total / self.cycles.total;
        let residuals = (squares - 2.0 * value * products + value * value * self.cycles.squares).max(0.0);
        if squares > 0.0 {
            Some(RateEstimate {
                value,
                relative_error: Z_95 * residuals.sqrt() / total,
                effective_samples: total * total / squares,
            })
        } else {
            None
        }
    }

    /// Returns the mean weight, whose expected value is 1, and its standard error.
    pub(super) fn mean_weight(&self) -> (f64, f64) {
        let count = (self.episodes - self.unfinished).max(1) as f64;
        let mean = self.weights.total / count;
        (mean, ((self.weights.squares / count - mean * mean).max(0.0) / count).sqrt())
    }

    /// Returns whether the mean weight is 1 within its sampling error. If not, the failure sequences with the largest
    /// weights have not been sampled yet.
    pub(super) fn has_unit_mean_weight(&self) -> bool {
        let (mean, error) = self.mean_weight();
        (mean - 1.0).abs() <= 4.0 * error + 0.01
    }
}
