//! Tests whether one setting is significantly better than another, using log ratios paired by seed.
//!
//! The test for "better" is corrected for the number of comparisons (Bonferroni). The tests for "not worse" need no
//! correction, because all of them must pass (Berger 1982).

use std::cell::RefCell;
use std::collections::BTreeMap;

use dynamo_sim_core::kernel::ln;
use dynamo_sim_core::measure::share::student_t_critical;
use dynamo_sim_data::Numbers;

use crate::statistics::estimate::{MIN_SEEDS, mean_and_error};

/// The largest ratio between two values that still counts as no difference: 1.05 ignores up to 5 %.
pub(super) const MARGIN: f64 = 1.05;

/// The probability that any setting of a group is wrongly declared better than another.
const SIGNIFICANCE_LEVEL: f64 = 0.05;

/// A per-run measurement by which settings are compared. Lower is better.
#[derive(Clone, Debug)]
pub(super) struct Criterion {
    /// The logarithms by setting, then by seed; NaN if missing.
    logs: Vec<Vec<f64>>,
    /// The mean logarithm by setting; NaN if a seed is missing.
    means: Vec<f64>,
    is_latency: bool,
}

impl Criterion {
    /// Creates a latency criterion, in which a dominating setting must be shown not to be worse.
    pub(super) fn latency(times: &Numbers) -> Criterion {
        // The resolution of virtual time, so that operations that take no time compare as equal.
        const NANOSECOND: f64 = 1e-6;
        Criterion::new(times, |time, _| time.max(NANOSECOND), true)
    }

    /// Creates a criterion for a latency during faults. It varies too much between seeds to be shown not to be worse, so
    /// the caller compares its pooled values, as for a harm.
    pub(super) fn fault_latency(times: &Numbers) -> Criterion {
        Criterion { is_latency: false, ..Criterion::latency(times) }
    }

    /// Creates a criterion for the fraction of harmed operations. `operations` has each seed's total. One harmed
    /// operation is added to each fraction, so that zero has a logarithm.
    pub(super) fn harm(fractions: &Numbers, operations: &[u64]) -> Criterion {
        Criterion::new(fractions, |fraction, seed| fraction + 1.0 / operations[seed].max(1) as f64, false)
    }

    fn new(numbers: &Numbers, positive: impl Fn(f64, usize) -> f64, is_latency: bool) -> Criterion {
        let log = |(seed, number): (usize, &Option<f64>)| number.map_or(f64::NAN, |number| ln(positive(number, seed)));
        let logs: Vec<Vec<f64>> = numbers.iter().map(|seeds| seeds.iter().enumerate().map(log).collect()).collect();
        let means = logs.iter().map(|logs| logs.iter().sum::<f64>() / logs.len() as f64).collect();
        Criterion { logs, means, is_latency }
    }
}

/// Pairwise statistical comparisons among a group of competing settings.
#[derive(Debug)]
pub(super) struct PairwiseComparison {
    criteria: Vec<Criterion>,
    tail: f64,
    /// Cached critical values of Student's t for "not worse" and "better", by number of seeds.
    thresholds: RefCell<BTreeMap<usize, [f64; 2]>>,
}

/// A criterion in which one setting is shown to be better than another.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) struct Advantage {
    /// The index of the criterion.
    pub criterion: usize,
    /// The mean over seeds of ln(worse setting's value / better setting's value).
    pub log_ratio: f64,
}

impl PairwiseComparison {
    /// Prepares the comparisons. `settings` is the number of competing settings.
    pub(super) fn new(criteria: Vec<Criterion>, settings: usize) -> PairwiseComparison {
        let comparisons = settings * settings.saturating_sub(1) * criteria.len();
        PairwiseComparison {
            criteria,
            tail: SIGNIFICANCE_LEVEL / comparisons.max(1) as f64,
            thresholds: RefCell::default(),
        }
    }

    /// Returns the sum of a setting's mean logarithms. Settings with a low score are the most likely to dominate.
    pub(super) fn score(&self, setting: usize) -> f64 {
        self.criteria.iter().map(|criterion| criterion.means[setting]).filter(|mean| !mean.is_nan()).sum()
    }

    /// Returns the criteria in which `leader` is significantly better than `other`. Empty unless all latencies of
    /// `leader` are shown not to be worse.
    pub(super) fn advantages(&self, leader: usize, other: usize) -> Vec<Advantage> {
        let margin = ln(MARGIN);
        // The means rule out most pairs of a large sweep without examining individual seeds.
        let gap = |criterion: &Criterion| criterion.means[other] - criterion.means[leader];
        if self.criteria.iter().any(|criterion| criterion.is_latency && gap(criterion) < -margin)
            || self.criteria.iter().all(|criterion| gap(criterion) <= margin)
        {
            return Vec::new();
        }
        let mut advantages = Vec::new();
        for (index, criterion) in self.criteria.iter().enumerate() {
            let ratios =
                criterion.logs[other].iter().zip(&criterion.logs[leader]).map(|(other, leader_log)| other - leader_log);
            let ratios: Vec<f64> = ratios.filter(|ratio| !ratio.is_nan()).collect();
            let paired = if ratios.len() >= MIN_SEEDS {
                Some((mean_and_error(&ratios), self.thresholds(ratios.len())))
            } else {
                None
            };
            let is_not_worse = paired.is_some_and(|((mean, error), [t, _])| mean - t * error >= -margin);
            if criterion.is_latency && !is_not_worse {
                return Vec::new();
            }
            let better = paired.filter(|((mean, error), [_, t])| *mean > margin && *mean > t * error);
            advantages.extend(better.map(|((log_ratio, _), _)| Advantage { criterion: index, log_ratio }));
        }
        advantages
    }

    fn thresholds(&self, seeds: usize) -> [f64; 2] {
        *self
            .thresholds
            .borrow_mut()
            .entry(seeds)
            .or_insert_with(|| [SIGNIFICANCE_LEVEL, self.tail].map(|tail| student_t_critical(tail, seeds - 1)))
    }
}

/// Returns the indices of the settings that dominate each setting by `criteria` alone; lower values are better. A
/// criterion that contains a zero is treated as a harm, and any other as a latency.
pub fn dominators(criteria: &[Numbers], settings: usize) -> Vec<Vec<usize>> {
    let (harms, latencies): (Vec<&Numbers>, Vec<&Numbers>) =
        criteria.iter().partition(|numbers| present_values(numbers).contains(&0.0));
    let comparison = PairwiseComparison::new(
        latencies.into_iter().map(Criterion::latency).chain(harms.iter().copied().map(harm_criterion)).collect(),
        settings,
    );
    let dominates = |leader: usize, other: usize| {
        harms.iter().all(|fractions| total(fractions, leader) <= MARGIN * total(fractions, other))
            && !comparison.advantages(leader, other).is_empty()
    };
    (0..settings).map(|other| (0..settings).filter(|leader| dominates(*leader, other)).collect()).collect()
}

/// Creates a harm criterion without knowing the number of operations. It estimates that number by assuming that the
/// smallest nonzero fraction is one harmed operation, so 0.001 implies 1,000 operations.
fn harm_criterion(fractions: &Numbers) -> Criterion {
    let smallest = present_values(fractions).into_iter().filter(|fraction| *fraction > 0.0).fold(1.0, f64::min);
    Criterion::harm(fractions, &vec![(1.0 / smallest) as u64; fractions.iter().map(Vec::len).max().unwrap_or(0)])
}

fn present_values(numbers: &Numbers) -> Vec<f64> {
    numbers.iter().flatten().flatten().copied().collect::<Vec<f64>>()
}

fn total(fractions: &Numbers, setting: usize) -> f64 {
    fractions[setting].iter().flatten().sum::<f64>()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn numbers<const SEEDS: usize>(settings: &[[f64; SEEDS]]) -> Numbers {
        settings.iter().map(|seeds| seeds.map(Some).to_vec()).collect()
    }

    const FAST: [f64; 6] = [1.0, 1.2, 0.9, 1.1, 1.0, 1.3];
    const NONE: [Vec<usize>; 2] = [Vec::new(), Vec::new()];

    #[test]
    fn clearly_faster_setting_dominates() {
        let slow = [1.5, 1.7, 1.4, 1.7, 1.5, 2.0];
        assert_eq!(dominators(&[numbers(&[FAST, slow])], 2), [vec![], vec![0]]);
        let four_seeds = numbers(&[[1.0; 4], [2.0; 4]]);
        assert_eq!(dominators(&[four_seeds], 2), NONE);
    }

    #[test]
    fn difference_within_margin_or_noise_is_ignored() {
        assert_eq!(dominators(&[numbers(&[FAST, FAST.map(|time| time * 1.04)])], 2), NONE);
        assert_eq!(dominators(&[numbers(&[FAST, [1.01, 1.21, 0.91, 1.11, 1.01, 9.0]])], 2), NONE);
    }

    #[test]
    fn harm_in_one_run_is_not_averaged_away() {
        let latency = numbers(&[FAST, FAST.map(|time| time * 2.0)]);
        let lost = numbers(&[[0.0, 0.0, 0.0, 0.001, 0.0, 0.0], [0.0; 6]]);
        assert_eq!(dominators(&[latency, lost], 2), NONE);
    }

    #[test]
    fn possibly_worse_latency_prevents_dominance() {
        let reads = numbers(&[FAST, FAST.map(|time| time * 2.0)]);
        assert_eq!(dominators(&[reads.clone(), numbers(&[FAST, FAST])], 2), [vec![], vec![0]]);
        assert_eq!(dominators(&[reads, numbers(&[FAST, [1.5, 0.8, 1.3, 0.7, 1.4, 0.9]])], 2), NONE);
    }
}
