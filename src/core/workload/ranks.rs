//! A sample of keys under Zipf's law: which simulated key stands for which ranks.
//!
//! This serves the released `KeyChoice::ZipfByRank`. Scenarios use `sampled` instead.

use super::zipf::{Zipf, power_sum};
use crate::kernel::math;

/// Neighbouring ranks become one key, which so has their mean rate.
#[derive(Clone, Debug)]
pub(super) struct RankMapping {
    /// Over all real keys.
    pub distribution: Zipf,
    count: u64,
    ranks_per_key: u64,
    /// Where the ranks of the hottest keys end, which stand for fewer.
    head: Vec<u64>,
    /// The keys that stand for one rank. They keep their number, and so their place on the ring.
    singles: u64,
    shift: u64,
}

impl RankMapping {
    pub fn new(count: u64, exponent: f64, ranks_per_key: u64, share_max: f64, shift: u64) -> RankMapping {
        let real = count * ranks_per_key;
        let total = power_sum(exponent, 1, real);
        let mut head = Vec::new();
        let mut end = 0;
        while (head.len() as u64) < count / 4 {
            let ranks = (share_max * total * math::pow((end + 1) as f64, exponent)).max(1.0) as u64;
            if ranks >= ranks_per_key {
                break;
            }
            end += ranks;
            head.push(end);
        }
        let singles = head.iter().zip(1..).take_while(|(end, keys)| *end == keys).count() as u64;
        RankMapping {
            distribution: Zipf::new(real, exponent),
            count,
            ranks_per_key,
            head,
            singles,
            shift: shift % (count - singles),
        }
    }

    #[inline(never)]
    pub fn key_for_rank(&self, rank: u64) -> u64 {
        let key = match rank.checked_sub(self.head.last().copied().unwrap_or(0)) {
            Some(beyond) => self.head.len() as u64 + beyond / self.ranks_per_key,
            None => self.head.partition_point(|end| *end <= rank) as u64,
        };
        // The coldest ranks share keys, since the head has taken more than its part.
        let key = if key < self.count { key } else { 2 * self.count - 1 - key };
        key.checked_sub(self.singles)
            .map_or(key, |other| self.singles + (other + self.shift) % (self.count - self.singles))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_key_stands_for_much_more_than_its_share() {
        let ranks = RankMapping::new(1_000, 1.0, 100, 0.02, 7);
        let total: f64 = (1..=100_000).map(|rank| 1.0 / f64::from(rank)).sum();
        let mut shares = [0.0; 1_000];
        for rank in 0..100_000 {
            shares[ranks.key_for_rank(rank) as usize] += 1.0 / (rank + 1) as f64 / total;
        }
        // The first four ranks have more by themselves.
        assert!((0..4).all(|rank| ranks.key_for_rank(rank) == rank && shares[rank as usize] > 0.02));
        assert!(shares[4..].iter().all(|share| *share > 0.0 && *share <= 0.021), "{shares:?}");
    }
}
