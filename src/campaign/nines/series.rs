//! A series of episodes: its estimates, how far they can be trusted, and when it has run long enough.
//!
//! A cycle is the healthy time before an episode and the episode. A rate is the ratio of harm to time over all cycles, and
//! its error follows by the delta method (Goyal et al., "A Unified Framework for Simulating Markovian Models of Highly
//! Dependable Systems", 1992).

use std::ops::Range;

use super::episode::Episode;

/// The quantile of the normal distribution for a 95 % interval.
const Z: f64 = 1.96;
/// With a smaller effective sample size, the variance is too uncertain for an interval.
pub const EFFECTIVE_MIN: f64 = 50.0;
/// The size of the first round of episodes.
const FIRST_ROUND: u64 = 64;
/// The most episodes whose outcomes are in memory together.
const ROUND_MAX: u64 = 1 << 16;

/// Running sums of one quantity over the episodes.
#[derive(Clone, Copy, Default, Debug)]
struct Sums {
    total: f64,
    squares: f64,
    /// The sum of the quantity's products with the cycle lengths.
    products: f64,
}

/// An estimated rate of harm, per nanosecond.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Rate {
    pub value: f64,
    /// Half of the 95 % interval, as a share of the value.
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
    /// The sums of the two harms in [`Episode::harms`].
    sums: [Sums; 2],
}

impl Series {
    pub fn new(total_rate: f64) -> Series {
        let sums = Sums::default();
        Series { healthy: 1.0 / total_rate, episodes: 0, unfinished: 0, cycles: sums, weights: sums, sums: [sums; 2] }
    }

    /// Runs rounds of episodes until all rates have this precision, or the budget is spent. The size of a round depends
    /// only on the rounds before, so it does not matter how `run` shares the work.
    pub fn run<E>(
        &mut self,
        precision: f64,
        budget: u64,
        mut run: impl FnMut(Range<u64>) -> Result<Vec<Episode>, E>,
    ) -> Result<(), E> {
        let mut round = FIRST_ROUND;
        while self.episodes < budget && self.unfinished == 0 {
            for episode in run(self.episodes..budget.min(self.episodes + round))? {
                self.add(episode);
            }
            let growth = |harm: usize| {
                let Some(Rate { error, effective, .. }) = self.rate(harm) else { return f64::INFINITY };
                (error * error / (precision * precision)).max(EFFECTIVE_MIN / effective)
            };
            let growth = growth(0).max(growth(1));
            if growth <= 1.0 && self.has_fair_weights() {
                break;
            }
            let more = (growth - 1.0).clamp(0.1, 1.0) * self.episodes as f64;
            round = (more as u64).clamp(FIRST_ROUND / 4, ROUND_MAX);
        }
        Ok(())
    }

    fn add(&mut self, episode: Episode) {
        self.episodes += 1;
        let Episode { length: Some(length), weight, harms, .. } = episode else {
            self.unfinished += 1;
            return;
        };
        let cycle = self.healthy + weight * length;
        let pairs = self.sums.iter_mut().zip(harms).chain([(&mut self.cycles, cycle), (&mut self.weights, weight)]);
        for (sums, value) in pairs {
            sums.total += value;
            sums.squares += value * value;
            sums.products += value * cycle;
        }
    }

    /// The rate of a harm; `None` if no episode had any.
    pub fn rate(&self, harm: usize) -> Option<Rate> {
        let Sums { total, squares, products } = self.sums[harm];
        let value = total / self.cycles.total;
        let residuals = (squares - 2.0 * value * products + value * value * self.cycles.squares).max(0.0);
        if squares > 0.0 {
            Some(Rate { value, error: Z * residuals.sqrt() / total, effective: total * total / squares })
        } else {
            None
        }
    }

    /// The mean of the weights, which is 1 in expectation, and its standard error.
    pub fn mean_weight(&self) -> (f64, f64) {
        let count = (self.episodes - self.unfinished).max(1) as f64;
        let mean = self.weights.total / count;
        (mean, ((self.weights.squares / count - mean * mean).max(0.0) / count).sqrt())
    }

    /// Whether the mean weight is 1 within its error. If not, the paths that matter most have not been seen.
    pub fn has_fair_weights(&self) -> bool {
        let (mean, error) = self.mean_weight();
        (mean - 1.0).abs() <= 4.0 * error + 0.01
    }
}
