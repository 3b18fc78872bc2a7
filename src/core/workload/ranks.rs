//! Maps Zipf ranks to the simulated keys that represent them.
//!
//! This implements the released `KeyChoice::ZipfByRank`. Scenarios use `sampled` instead.

use super::zipf::{Zipf, power_sum};
use crate::kernel::math;

/// A mapping of adjacent ranks to one key, which therefore has their mean rate.
#[derive(Clone, Debug)]
pub(super) struct RankMapping {
    /// The distribution over all real keys.
    pub distribution: Zipf,
    count: u64,
    ranks_per_key: u64,
    /// The exclusive end rank of each of the hottest keys, which represent fewer ranks.
    head_ends: Vec<u64>,
    /// The number of single-rank keys. They keep their ids, and therefore their ring positions.
    single_rank_keys: u64,
    shift: u64,
}

impl RankMapping {
    pub fn new(count: u64, exponent: f64, ranks_per_key: u64, share_max: f64, shift: u64) -> RankMapping {
        let real_key_count = count * ranks_per_key;
        let total = power_sum(exponent, 1, real_key_count);
        let mut head_ends = Vec::new();
        let mut end = 0;
        while (head_ends.len() as u64) < count / 4 {
            let ranks = (share_max * total * math::pow((end + 1) as f64, exponent)).max(1.0) as u64;
            if ranks >= ranks_per_key {
                break;
            }
            end += ranks;
            head_ends.push(end);
        }
        let single_rank_keys = head_ends.iter().zip(1..).take_while(|(end, keys)| *end == keys).count() as u64;
        RankMapping {
            distribution: Zipf::new(real_key_count, exponent),
            count,
            ranks_per_key,
            head_ends,
            single_rank_keys,
            shift: shift % (count - single_rank_keys),
        }
    }

    #[inline(never)]
    pub fn key_for_rank(&self, rank: u64) -> u64 {
        let key = match rank.checked_sub(self.head_ends.last().copied().unwrap_or(0)) {
            Some(tail_rank) => self.head_ends.len() as u64 + tail_rank / self.ranks_per_key,
            None => self.head_ends.partition_point(|end| *end <= rank) as u64,
        };
        // The coldest ranks share keys, because the head uses extra keys.
        let key = if key < self.count { key } else { 2 * self.count - 1 - key };
        key.checked_sub(self.single_rank_keys)
            .map_or(key, |offset| self.single_rank_keys + (offset + self.shift) % (self.count - self.single_rank_keys))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn merged_keys_stay_near_share_limit() {
        let ranks = RankMapping::new(1_000, 1.0, 100, 0.02, 7);
        let total: f64 = (1..=100_000).map(|rank| 1.0 / f64::from(rank)).sum();
        let mut shares = [0.0; 1_000];
        for rank in 0..100_000 {
            shares[ranks.key_for_rank(rank) as usize] += 1.0 / (rank + 1) as f64 / total;
        }
        // Each of the first four ranks exceeds the limit alone.
        assert!((0..4).all(|rank| ranks.key_for_rank(rank) == rank && shares[rank as usize] > 0.02));
        assert!(shares[4..].iter().all(|share| *share > 0.0 && *share <= 0.021), "{shares:?}");
    }
}
