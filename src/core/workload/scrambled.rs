//! YCSB's `zipfian` keys, after its `ScrambledZipfianGenerator`: a rank among ten billion is hashed onto the keys.
//!
//! So the share of the hottest keys hardly depends on the number of keys, and most other keys are about equally likely.

use super::zipf::{integral, integral_inverse, power_sum};
use crate::kernel::math;
use crate::kernel::rng::unit;

/// The number of ranks that YCSB draws from, whatever the number of keys.
pub const RANK_COUNT: u64 = 10_000_000_000;
/// The ranks whose weights are added one by one, because `power_sum` is exact only beyond them.
const ADDED_RANKS: u64 = 1_000;

#[derive(Clone, Debug)]
pub(super) struct ScrambledZipf {
    count: u64,
    exponent: f64,
    /// The share of the first rank, and that of the first two together.
    first: f64,
    first_two: f64,
    /// The integral of the power law over the other ranks, which are measured in multiples of 2.
    rest: f64,
}

impl ScrambledZipf {
    pub fn new(count: u64, exponent: f64) -> ScrambledZipf {
        let weight = |rank: u64| math::pow(rank as f64, -exponent);
        let total = (1..=ADDED_RANKS).map(weight).sum::<f64>() + power_sum(exponent, ADDED_RANKS + 1, RANK_COUNT);
        let rest = integral(exponent, RANK_COUNT as f64 / 2.0);
        ScrambledZipf { count, exponent, first: 1.0 / total, first_two: (1.0 + weight(2)) / total, rest }
    }

    /// The index of the key that 64 random bits choose.
    #[inline(never)]
    pub fn sample(&self, bits: u64) -> u64 {
        hash(self.rank(bits)) % self.count
    }

    /// Chooses with the same shares as `sample`, but numbers the keys from the hottest down, as a sampled run needs them.
    pub fn sample_by_popularity(&self, bits: u64) -> u64 {
        let rank = self.rank(bits);
        if rank < self.count { rank } else { hash(rank) % self.count }
    }

    /// As in YCSB, only the first two ranks have their exact shares, and the others follow the continuous power law.
    fn rank(&self, bits: u64) -> u64 {
        let position = unit(bits);
        if position < self.first_two {
            u64::from(position >= self.first)
        } else {
            let among_rest = (position - self.first_two) / (1.0 - self.first_two);
            (2.0 * integral_inverse(self.exponent, among_rest * self.rest)) as u64
        }
    }
}

/// FNV-1a, made positive as a signed number.
fn hash(rank: u64) -> u64 {
    let step = |hash: u64, byte: u8| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3);
    (rank.to_le_bytes().into_iter().fold(0xcbf2_9ce4_8422_2325, step) as i64).unsigned_abs()
}
