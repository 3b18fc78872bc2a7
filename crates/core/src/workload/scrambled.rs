//! YCSB's `zipfian` key distribution (`ScrambledZipfianGenerator`): one of ten billion ranks is hashed onto the keys.
//!
//! The hottest keys' probabilities therefore barely depend on the key count, and most other keys are about equally
//! likely.

use super::zipf::{integral, integral_inverse, power_sum};
use crate::kernel::math;
use crate::kernel::rng::unit;

/// The number of ranks that YCSB samples from, regardless of the key count.
pub const RANK_COUNT: u64 = 10_000_000_000;
/// The number of ranks summed directly, because `power_sum` is accurate only beyond them.
const DIRECTLY_SUMMED_RANKS: u64 = 1_000;

#[derive(Clone, Debug)]
pub(super) struct ScrambledZipf {
    count: u64,
    exponent: f64,
    /// The probability of the first rank, and of the first two combined.
    first_probability: f64,
    first_two_probability: f64,
    /// The integral of the power law over the remaining ranks, measured in units of two ranks.
    tail_integral: f64,
}

impl ScrambledZipf {
    pub(super) fn new(count: u64, exponent: f64) -> ScrambledZipf {
        let weight = |rank: u64| math::pow(rank as f64, -exponent);
        let total = (1..=DIRECTLY_SUMMED_RANKS).map(weight).sum::<f64>()
            + power_sum(exponent, DIRECTLY_SUMMED_RANKS + 1, RANK_COUNT);
        let tail_integral = integral(exponent, RANK_COUNT as f64 / 2.0);
        ScrambledZipf {
            count,
            exponent,
            first_probability: 1.0 / total,
            first_two_probability: (1.0 + weight(2)) / total,
            tail_integral,
        }
    }

    /// Returns the key index selected by 64 random bits.
    #[inline(never)]
    pub(super) fn sample(&self, bits: u64) -> u64 {
        hash(self.rank(bits)) % self.count
    }

    /// Samples with the same probabilities as `sample`, but numbers keys from the hottest down, as sampled runs
    /// require.
    pub(super) fn sample_by_popularity(&self, bits: u64) -> u64 {
        let rank = self.rank(bits);
        if rank < self.count { rank } else { hash(rank) % self.count }
    }

    /// Samples a rank. As in YCSB, only the first two have exact probabilities; the rest follow the continuous power
    /// law.
    fn rank(&self, bits: u64) -> u64 {
        let position = unit(bits);
        if position < self.first_two_probability {
            u64::from(position >= self.first_probability)
        } else {
            let tail_position = (position - self.first_two_probability) / (1.0 - self.first_two_probability);
            (2.0 * integral_inverse(self.exponent, tail_position * self.tail_integral)) as u64
        }
    }
}

/// Returns the absolute value of the FNV-1a hash, read as signed.
fn hash(rank: u64) -> u64 {
    let step = |hash: u64, byte: u8| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3);
    (rank.to_le_bytes().into_iter().fold(0xcbf2_9ce4_8422_2325, step) as i64).unsigned_abs()
}
