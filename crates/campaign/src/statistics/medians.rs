//! Statistics of settings over their seeds: medians, and differences paired by seed.
//!
//! With the same seed, all settings get the same random numbers, so a difference within a seed comes from the settings.
//! It varies much less than the values themselves.

use std::collections::BTreeMap;

use crate::check::evaluate::median;
use crate::kernel::math::{normal_cdf, sqrt};
use crate::scenario::Loaded;

/// A median over seeds with a distribution-free confidence interval from order statistics: the narrowest with at least
/// 95 % confidence. With fewer than six values no interval reaches that level, and the minimum and maximum are used.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct MedianInterval {
    /// The median.
    pub median: f64,
    /// The lower end of the interval.
    pub low: f64,
    /// The upper end of the interval.
    pub high: f64,
    /// The confidence level of the interval. The true level is higher if values can be tied.
    pub level: f64,
    /// The number of seeds that have a value.
    pub seeds: usize,
}

/// Returns the median with its confidence interval, or `None` if `values` is empty.
pub fn median_interval(values: &[f64]) -> Option<MedianInterval> {
    if values.is_empty() {
        return None;
    }
    let mut sorted = values.to_vec();
    sorted.sort_unstable_by(f64::total_cmp);
    let (below, level) = interval_rank(sorted.len());
    let (low, high) = (sorted[below], sorted[sorted.len() - 1 - below]);
    Some(MedianInterval { median: median(&sorted), low, high, level, seeds: values.len() })
}

/// Returns the confidence level of the median's interval for this number of seeds.
pub fn level(seeds: usize) -> f64 {
    interval_rank(seeds).1
}

/// Returns how many values lie outside the interval at each end, and the interval's confidence level. That number is
/// the largest k for which `count` tosses of a fair coin show at most k heads with a probability of at most 2.5 %.
fn interval_rank(count: usize) -> (usize, f64) {
    if count > 1_000 {
        // Use the normal approximation, which agrees with the exact result at a thousand values.
        let half = 0.5 * sqrt(count as f64);
        let rank = (count as f64 / 2.0 - 1.96 * half).floor();
        return (rank as usize, 1.0 - 2.0 * normal_cdf((rank + 0.5 - count as f64 / 2.0) / half));
    }
    let mut term = 1.0;
    for _ in 0..count {
        term /= 2.0;
    }
    // Start at rank 0, where the interval runs from the minimum to the maximum. That interval is used even if its
    // confidence level is under 95 %.
    let mut rank = 0;
    let mut tail = term;
    let mut cumulative = term;
    for heads in 1..count / 2 {
        term = term * (count + 1 - heads) as f64 / heads as f64;
        cumulative += term;
        if cumulative > 0.025 {
            break;
        }
        rank = heads;
        tail = cumulative;
    }
    (rank, (1.0 - 2.0 * tail).max(0.0))
}

/// Returns the median of `a - b` over the seeds that have both values. Two infinite values differ by 0.
pub fn paired(a: &[Option<f64>], b: &[Option<f64>]) -> Option<MedianInterval> {
    let pairs = a.iter().zip(b).filter_map(|(a, b)| Some(((*a)?, (*b)?)));
    let differences: Vec<f64> = pairs.map(|(a, b)| if a == b { 0.0 } else { a - b }).collect();
    median_interval(&differences)
}

/// Returns the pairs of settings that are adjacent on one axis and equal on all others, as (setting, previous setting,
/// axis index). Skipped combinations are ignored.
pub fn neighbours(loaded: &Loaded) -> Vec<(u32, u32, usize)> {
    let labels: Vec<Vec<String>> = loaded
        .settings
        .iter()
        .map(|setting| setting.values.iter().map(|value| value.value.label()).collect())
        .collect();
    // Maps the labels on all axes but one to the last setting seen with those labels. Settings are ordered by their
    // points, so that setting is the nearest predecessor on the remaining axis.
    let mut last: BTreeMap<(&[String], &[String]), u32> = BTreeMap::new();
    let mut pairs = Vec::new();
    for (setting, labels) in loaded.settings.iter().zip(&labels) {
        for axis in 0..labels.len() {
            let previous = last.insert((&labels[..axis], &labels[axis + 1..]), setting.number);
            pairs.extend(previous.map(|previous| (setting.number, previous, axis)));
        }
    }
    pairs
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::measure::share::percent;

    #[test]
    fn median_interval_matches_published_tables() {
        // Ranks of the 95 % interval for a median: 10 values 2nd to 9th, 20 values 6th to 15th, 50 values 18th to 33rd.
        let ranks = |count: usize| {
            let values: Vec<f64> = (1..=count).map(|value| value as f64).collect();
            let median_interval = median_interval(&values).expect("there are values");
            (median_interval.low, median_interval.high, percent(median_interval.level))
        };
        assert_eq!(ranks(1), (1.0, 1.0, "0 %".into()), "one value says nothing of others");
        assert_eq!(ranks(5), (1.0, 5.0, "93.8 %".into()));
        assert_eq!(ranks(6), (1.0, 6.0, "96.9 %".into()));
        assert_eq!(ranks(8), (1.0, 8.0, "99.2 %".into()));
        assert_eq!(ranks(10), (2.0, 9.0, "97.9 %".into()));
        assert_eq!(ranks(16), (4.0, 13.0, "97.9 %".into()));
        assert_eq!(ranks(20), (6.0, 15.0, "95.9 %".into()));
        assert_eq!(ranks(50), (18.0, 33.0, "96.7 %".into()));
        assert_eq!(ranks(1_000), (469.0, 532.0, "95.4 %".into()));
        let [exact, limit] = [1_000, 1_001].map(level);
        assert!((exact - limit).abs() < 0.005, "{exact} and {limit}");
    }

    #[test]
    fn differences_are_paired_by_seed() {
        let a = [Some(10.0), Some(21.0), Some(32.0), None, Some(5.0)];
        let b = [Some(9.0), Some(19.0), Some(29.0), Some(1.0), None];
        assert_eq!(paired(&a, &b), Some(MedianInterval { median: 2.0, low: 1.0, high: 3.0, level: 0.75, seeds: 3 }));
        assert_eq!(
            paired(&b, &a),
            Some(MedianInterval { median: -2.0, low: -3.0, high: -1.0, level: 0.75, seeds: 3 }),
            "the sign turns"
        );
        let never = [Some(f64::INFINITY)];
        assert_eq!(paired(&never, &never).map(|median_interval| median_interval.median), Some(0.0));
        assert_eq!(paired(&a[3..4], &b[3..4]), None);
    }

    #[test]
    fn ten_seed_interval_excludes_min_and_max() {
        // The values of `b` range over 0 … 900, but the differences only over 1 … 10. The interval runs from the 2nd to
        // the 9th difference. It misses the true median if at most one difference lies below it or at most one above
        // it, each with probability 11/1024.
        let b: Vec<Option<f64>> = (0..10).map(|seed| Some(f64::from(seed) * 100.0)).collect();
        let a: Vec<Option<f64>> = (0..10).map(|seed| Some(f64::from(seed) * 101.0 + 1.0)).collect();
        assert_eq!(
            paired(&a, &b),
            Some(MedianInterval { median: 5.5, low: 2.0, high: 9.0, level: 1.0 - 22.0 / 1024.0, seeds: 10 })
        );
    }
}
