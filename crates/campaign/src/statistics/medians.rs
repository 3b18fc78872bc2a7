//! Statistics of settings over their seeds: medians, and differences paired by seed.
//!
//! With the same seed, all settings get the same random numbers, so a difference within a seed comes from the settings.
//! It varies much less than the values themselves.

use std::collections::BTreeMap;

use dynamo_sim_core::check::median;
use dynamo_sim_scenario::Loaded;

use super::estimate::TAIL_95;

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

/// Returns how many values lie outside the 95 % interval at each end, and the interval's confidence level.
fn interval_rank(count: usize) -> (usize, f64) {
    // The interval from the minimum to the maximum is used even if its confidence level is under 95 %.
    let (rank, tail) = rank_for_tail(count, TAIL_95).unwrap_or_else(|| (0, halved(1.0, count)));
    (rank, (1.0 - 2.0 * tail).max(0.0))
}

/// Returns the largest k for which `count` tosses of a fair coin show at most k heads with a probability of at most
/// `tail`, and that probability. The median's interval leaves out k values at each end.
pub(super) fn rank_for_tail(count: usize, tail: f64) -> Option<(usize, f64)> {
    // The sum of binomial coefficients would overflow, so it is divided by 2^count bit by bit, as it grows.
    let mut halvings_left = count;
    let mut term = 1.0;
    let mut sum = 0.0;
    let mut largest = None;
    for heads in 0..count / 2 {
        sum += term;
        while sum > tail && halvings_left > 0 {
            sum /= 2.0;
            term /= 2.0;
            halvings_left -= 1;
        }
        if sum > tail {
            break;
        }
        largest = Some((heads, sum, halvings_left));
        term = term * (count - heads) as f64 / (heads + 1) as f64;
    }
    largest.map(|(rank, sum, halvings_left)| (rank, halved(sum, halvings_left)))
}

fn halved(value: f64, times: usize) -> f64 {
    (0..times).fold(value, |value, _| value / 2.0)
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
    use dynamo_sim_core::measure::share::percent;

    use super::*;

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
        // From sums of binomial coefficients. Leaving out one more value would give less than 95 %.
        assert_eq!(ranks(2_000), (956.0, 1_045.0, "95.3 %".into()));
        assert_eq!(ranks(1_002), (470.0, 533.0, "95.3 %".into()));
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
