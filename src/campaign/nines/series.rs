//! Estimates loss rates and their confidence intervals from episodes, and decides when enough episodes have run.
//!
//! A cycle consists of an episode and the healthy time before it. A rate is the ratio of loss to time over all cycles,
//! and its error follows by the delta method (Goyal et al., "A Unified Framework for Simulating Markovian Models of
//! Highly Dependable Systems", 1992).

use std::ops::Range;

use super::episode::Episode;

/// The quantile of the normal distribution for a 95 % interval.
const Z: f64 = 1.96;
/// With a smaller effective sample size, the variance is too uncertain for an interval.
pub const EFFECTIVE_MIN: f64 = 50.0;
/// The size of the first round of episodes.
const FIRST_ROUND: u64 = 64;
/// The maximum size of a round, which limits the number of episode outcomes in memory.
const ROUND_MAX: u64 = 1 << 16;

/// Running sums of one quantity over the episodes.
#[derive(Clone, Copy, Default, Debug)]
struct Sums {
    total: f64,
    squares: f64,
    /// The sum of the quantity's products with the cycle lengths.
    products: f64,
}

/// An estimated loss rate, per nanosecond.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Rate {
    pub value: f64,
    /// The half-width of the 95 % interval, relative to the value.
    pub error: f64,
    /// The effective sample size, (Σy)² / Σy².
    pub effective: f64,
}

#[derive(Clone, Debug)]
pub struct Series {
    /// The mean time to the next failure of a healthy cluster, in nanoseconds.
    healthy: f64,
    pub episodes: u64,
    /// The number of episodes that were cut off.
    pub unfinished: u64,
    cycles: Sums,
    weights: Sums,
    /// The sums of the two values in [`Episode::losses`].
    sums: [Sums; 2],
}

impl Series {
    pub fn new(total_rate: f64) -> Series {
        let sums = Sums::default();
        Series { healthy: 1.0 / total_rate, episodes: 0, unfinished: 0, cycles: sums, weights: sums, sums: [sums; 2] }
    }

    /// Runs rounds of episodes until all rates reach `precision`, or the budget is spent. The size of a round depends
    /// only on earlier rounds, so it does not matter how `run` distributes the work.
    pub fn run<E>(
        &mut self,
        precision: f64,
        budget: u64,
        mut run: impl FnMut(Range<u64>) -> Result<Vec<Episode>, E>,
    ) -> Result<(), E> {
        let mut round_size = FIRST_ROUND;
        while self.episodes < budget && self.unfinished == 0 {
            for episode in run(self.episodes..budget.min(self.episodes + round_size))? {
                self.add(episode);
            }
            let growth = |loss_index: usize| {
                let Some(Rate { error, effective, .. }) = self.rate(loss_index) else { return f64::INFINITY };
                (error * error / (precision * precision)).max(EFFECTIVE_MIN / effective)
            };
            let growth = growth(0).max(growth(1));
            if growth <= 1.0 && self.has_fair_weights() {
                break;
            }
            let needed = (growth - 1.0).clamp(0.1, 1.0) * self.episodes as f64;
            round_size = (needed as u64).clamp(FIRST_ROUND / 4, ROUND_MAX);
        }
        Ok(())
    }

    fn add(&mut self, episode: Episode) {
        self.episodes += 1;
        let Episode { length: Some(length), weight, harms: losses, .. } = episode else {
            self.unfinished += 1;
            return;
        };
        let cycle = self.healthy + weight * length;
        let pairs = self.sums.iter_mut().zip(losses).chain([(&mut self.cycles, cycle), (&mut self.weights, weight)]);
        for (sums, value) in pairs {
            sums.total += value;
            sums.squares += value * value;
            sums.products += value * cycle;
        }
    }

    /// Returns the rate of one kind of loss, or `None` if no episode had any.
    pub fn rate(&self, loss_index: usize) -> Option<Rate> {
        let Sums { total, squares, products } = self.sums[loss_index];
        let value = total / self.cycles.total;
        let residuals = (squares - 2.0 * value * products + value * value * self.cycles.squares).max(0.0);
        if squares > 0.0 {
            Some(Rate { value, error: Z * residuals.sqrt() / total, effective: total * total / squares })
        } else {
            None
        }
    }

    /// Returns the mean weight, whose expected value is 1, and its standard error.
    pub fn mean_weight(&self) -> (f64, f64) {
        let count = (self.episodes - self.unfinished).max(1) as f64;
        let mean = self.weights.total / count;
        (mean, ((self.weights.squares / count - mean * mean).max(0.0) / count).sqrt())
    }

    /// Returns whether the mean weight is 1 within its error. If not, the most important paths have not been sampled.
    pub fn has_fair_weights(&self) -> bool {
        let (mean, error) = self.mean_weight();
        (mean - 1.0).abs() <= 4.0 * error + 0.01
    }
}
