//! Samples a Zipf distribution: the i-th most popular of `count` items has weight 1 / i^exponent.
//!
//! Sampling is exact for any non-negative exponent and takes constant time. The first ranks use a cumulative table with
//! a guide table; later ranks use rejection-inversion (Hörmann and Derflinger 1996), which rarely rejects there.

use std::sync::Arc;

use crate::kernel::math;
use crate::kernel::rng::unit;

/// The maximum number of ranks in the table.
const HEAD_MAX: u64 = 1 << 16;

/// A Zipf distribution over ranks from 0. Cloning is cheap: the table is shared.
#[derive(Clone, Debug)]
pub(crate) struct Zipf {
    head: Arc<Head>,
    tail: Option<Tail>,
}

#[derive(Debug)]
struct Head {
    /// The largest random `u64` that selects each rank.
    thresholds: Vec<u64>,
    /// The lowest possible rank for each value of the leading random bits.
    guide: Vec<u32>,
    guide_shift: u32,
}

#[derive(Clone, Debug)]
struct Tail {
    exponent: f64,
    count: u64,
    /// The start of the tail. Ranks are measured in multiples of it, or the integral would lose precision after a steep
    /// head.
    start: f64,
    /// The integral over the tail.
    total_integral: f64,
}

impl Zipf {
    /// Creates a distribution over `count` ranks.
    ///
    /// # Panics
    /// If `count` is 0, or the exponent is negative or not finite.
    pub(crate) fn new(count: u64, exponent: f64) -> Zipf {
        assert!(count > 0, "count must be positive");
        assert!(exponent >= 0.0 && exponent.is_finite(), "Zipf exponent must be finite and non-negative");
        const U64_RANGE: f64 = (1u128 << 64) as f64;
        let head = count.min(HEAD_MAX);
        let weight = |rank: u64| math::pow((rank + 1) as f64, -exponent);
        let mut sums: Vec<f64> = Vec::with_capacity(head as usize);
        let mut sum = 0.0;
        for rank in 0..head {
            sum += weight(rank);
            sums.push(sum);
        }
        let tail = if head < count {
            let start = head as f64 + 0.5;
            Some(Tail { exponent, count, start, total_integral: integral(exponent, (count as f64 + 0.5) / start) })
        } else {
            None
        };
        let total = sum + if head < count { power_sum(exponent, head + 1, count) } else { 0.0 };
        let mut thresholds: Vec<u64> =
            sums.iter().map(|sum| ((sum / total * U64_RANGE) as u128).saturating_sub(1)).map(saturate_to_u64).collect();
        if head == count {
            *thresholds.last_mut().expect("the head is not empty") = u64::MAX;
        }
        let guide_bits = head.next_power_of_two().trailing_zeros().max(1);
        let mut rank = 0;
        let guide = (0..1u64 << guide_bits).map(|bucket| {
            let first = bucket << (64 - guide_bits);
            while rank < thresholds.len() && thresholds[rank] < first {
                rank += 1;
            }
            rank as u32
        });
        let guide = guide.collect();
        Zipf { head: Arc::new(Head { thresholds, guide, guide_shift: 64 - guide_bits }), tail }
    }

    /// Samples a zero-based rank. `bits` must deterministically map each draw index to 64 random bits.
    #[inline]
    pub(crate) fn sample(&self, bits: impl Fn(u64) -> u64) -> u64 {
        let position = bits(0);
        let head = &*self.head;
        let mut rank = head.guide[(position >> head.guide_shift) as usize] as usize;
        while rank < head.thresholds.len() {
            if position <= head.thresholds[rank] {
                return rank as u64;
            }
            rank += 1;
        }
        self.tail.as_ref().expect("without a tail the head covers all positions").sample(bits)
    }
}

impl Tail {
    #[cold]
    fn sample(&self, bits: impl Fn(u64) -> u64) -> u64 {
        // Draw 0 selected the tail and is not reused.
        for draw_index in 1.. {
            let area = self.total_integral * unit(bits(draw_index));
            let point = integral_inverse(self.exponent, area) * self.start;
            let rank = ((point + 0.5) as u64).clamp(HEAD_MAX + 1, self.count);
            // Rejected points lie within s(s + 1) / (24 rank^2) of a rank's lower edge. Points farther away can skip
            // the exact test, for every exponent whose tail can be sampled at all.
            if rank as f64 - point < 0.49 {
                return rank - 1;
            }
            // By convexity, the integral around a rank is at least that rank's weight.
            let area_above = integral(self.exponent, (rank as f64 + 0.5) / self.start) - area;
            if area_above <= math::pow(rank as f64 / self.start, -self.exponent) / self.start {
                return rank - 1;
            }
        }
        unreachable!("a sample is accepted within 2^64 attempts")
    }
}

/// Returns the integral of t^-s from 1 to `x`.
pub(super) fn integral(s: f64, x: f64) -> f64 {
    let ln = math::ln(x);
    // `exp_m1` preserves precision when s is close to 1.
    if s == 1.0 { ln } else { math::exp_m1((1.0 - s) * ln) / (1.0 - s) }
}

pub(super) fn integral_inverse(s: f64, y: f64) -> f64 {
    if s == 1.0 { math::exp(y) } else { math::exp(math::ln_1p((1.0 - s) * y) / (1.0 - s)) }
}

/// Returns the sum of i^-s over `first..=last` by the Euler–Maclaurin formula, accurate to floating-point precision for
/// `first` >= 1000.
pub fn power_sum(s: f64, first: u64, last: u64) -> f64 {
    let a = first as f64;
    let b = last as f64;
    let f = |x: f64| math::pow(x, -s);
    let slope = |x: f64| -s * math::pow(x, -s - 1.0);
    let endpoint_correction = 0.5 * (f(a) + f(b)) + (slope(b) - slope(a)) / 12.0;
    math::pow(a, 1.0 - s) * integral(s, b / a) + endpoint_correction
}

fn saturate_to_u64(position: u128) -> u64 {
    position.min(u128::from(u64::MAX)) as u64
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::rng::{Keyed, Purpose};

    fn samples(zipf: &Zipf, count: u64) -> impl Iterator<Item = u64> {
        let keyed = Keyed::new(11);
        (0..count).map(move |n| zipf.sample(|draw_index| keyed.bits(Purpose::Key, n, draw_index)))
    }

    /// Returns the z-score of the chi-square statistic of `counts` against `probabilities`.
    fn chi_square_z(counts: &[u64], probabilities: &[f64]) -> f64 {
        let total = counts.iter().sum::<u64>() as f64;
        let terms = counts.iter().zip(probabilities).map(|(&count, p)| {
            let expected = total * p;
            assert!(expected > 20.0, "too few samples in a bin for the normal approximation: {expected}");
            (count as f64 - expected) * (count as f64 - expected) / expected
        });
        let degrees_of_freedom = (counts.len() - 1) as f64;
        (terms.sum::<f64>() - degrees_of_freedom) / (2.0 * degrees_of_freedom).sqrt()
    }

    #[test]
    fn rank_frequencies_follow_power_law() {
        for exponent in [0.0, 0.5, 0.99, 1.0, 1.5] {
            let zipf = Zipf::new(40, exponent);
            let mut counts = [0; 40];
            for rank in samples(&zipf, 200_000) {
                counts[rank as usize] += 1;
            }
            let weights: Vec<f64> = (1..=40).map(|i| math::pow(f64::from(i), -exponent)).collect();
            let total: f64 = weights.iter().sum();
            let probabilities: Vec<f64> = weights.iter().map(|weight| weight / total).collect();
            assert!(
                chi_square_z(&counts, &probabilities).abs() < 4.5,
                "exponent {exponent}: {}",
                chi_square_z(&counts, &probabilities)
            );
        }
    }

    #[test]
    fn tail_rank_frequencies_follow_power_law() {
        // Four bins for the table and four for the tail, with probabilities from the exact weights.
        let count = 300_000u64;
        for exponent in [0.0, 0.99, 1.0, 1.2] {
            let zipf = Zipf::new(count, exponent);
            let edges = [16, 256, 4_096, HEAD_MAX, HEAD_MAX + 7_000, 100_000, 200_000, count];
            let bin = |rank: u64| edges.iter().position(|&edge| rank < edge).expect("a rank is below the count");
            let (mut counts, mut sums) = (vec![0; edges.len()], vec![0.0; edges.len()]);
            for rank in samples(&zipf, 400_000) {
                counts[bin(rank)] += 1;
            }
            for rank in 0..count {
                sums[bin(rank)] += math::pow((rank + 1) as f64, -exponent);
            }
            let total: f64 = sums.iter().sum();
            // Merge each bin with a very low expected count into the next.
            let (mut merged_counts, mut probabilities) = (vec![0u64], vec![0.0]);
            for (&n, sum) in counts.iter().zip(&sums) {
                if *probabilities.last().unwrap() * 4e5 > 20.0 {
                    merged_counts.push(0);
                    probabilities.push(0.0);
                }
                *merged_counts.last_mut().unwrap() += n;
                *probabilities.last_mut().unwrap() += sum / total;
            }
            assert!(
                chi_square_z(&merged_counts, &probabilities).abs() < 4.5,
                "exponent {exponent}: {merged_counts:?} for {probabilities:?}"
            );
        }
    }

    #[test]
    fn adjacent_tail_ranks_are_equally_likely() {
        // Rejection must leave adjacent high ranks equally likely, even at the tail's edges.
        let zipf = Zipf::new(HEAD_MAX + 4, 0.99);
        let mut counts = [0u64; 4];
        let tail = zipf.tail.as_ref().expect("there is a tail");
        let keyed = Keyed::new(3);
        for n in 0..40_000 {
            counts[(tail.sample(|draw_index| keyed.bits(Purpose::Key, n, draw_index)) - HEAD_MAX) as usize] += 1;
        }
        assert!(chi_square_z(&counts, &[0.25; 4]).abs() < 4.5, "{counts:?}");
    }

    #[test]
    fn power_sum_matches_direct_summation() {
        for exponent in [0.0, 0.3, 0.99, 1.0, 1.0 + 1e-9, 2.5] {
            let direct_sum: f64 = (65_537..=90_000u32).rev().map(|i| math::pow(f64::from(i), -exponent)).sum();
            let sum = power_sum(exponent, 65_537, 90_000);
            assert!((sum / direct_sum - 1.0).abs() < 1e-11, "exponent {exponent}: {sum} and {direct_sum}");
        }
    }

    #[test]
    fn handles_minimum_and_maximum_counts() {
        assert!(samples(&Zipf::new(1, 0.99), 100).all(|rank| rank == 0));
        let zipf = Zipf::new(1 << 32, 0.0);
        let greatest = samples(&zipf, 10_000).max().expect("there are draws");
        assert!(greatest < 1 << 32 && greatest > (1 << 32) / 1000 * 995, "ranks reach the end: {greatest}");
    }
}
