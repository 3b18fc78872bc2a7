//! Estimates the ratio of a metric between two settings. Runs with the same seed are correlated, which the confidence
//! interval takes into account.
//!
//! The interval is derived from those of the two values, so it inherits their skew, and their unbounded or
//! approximate ends.
//!
//! Source: Donner and Zou, "Closed-form confidence intervals for functions of the normal mean and standard deviation",
//! 2012.

use std::collections::BTreeSet;

use dynamo_sim_core::kernel::sqrt;
use dynamo_sim_core::measure::Metric;

use super::cell::{Cell, MissingReason, Statistic};
use super::medians::median_interval;
use super::reduction::RunContribution;

/// The maximum number of seed groups in the jackknife, since each replicate pools all histograms again.
const MAX_JACKKNIFE_GROUPS: usize = 20;

/// The factor by which the interval for a ratio of percentiles is widened at each end. Histograms round each of the two
/// percentiles by up to 0.2 %. That error is the same in all seeds, so the variation between seeds does not reveal it.
const ROUNDING_FACTOR: f64 = 1.004;

/// Estimates the ratio of the subject's runs to the baseline's. `reduce` returns the value of a set of runs, with its
/// confidence interval if requested. The ratio has no value unless both sides have one and the baseline's is above 0.
pub(crate) fn ratio(
    metric: &Metric,
    runs: [&[RunContribution]; 2],
    reduce: &dyn Fn(&[RunContribution], bool) -> Cell,
) -> Cell {
    let [subject, baseline] = runs.map(|side| reduce(side, true));
    let statistic = subject.statistic;
    let [a, b] = match (subject.value, baseline.value) {
        (Ok(subject), Ok(baseline)) if baseline > 0.0 => [subject, baseline],
        _ => return Cell::missing(MissingReason::NoData, statistic),
    };
    if statistic == Statistic::Median {
        return median_paired_ratio(runs, &|runs| reduce(runs, false));
    }
    // Give no interval if the subject was 0 in every run, since that says nothing about how often it is non-zero.
    let interval = subject.interval.filter(|(_, high)| *high > 0.0).zip(baseline.interval).map(
        |((a_low, a_high), (b_low, b_high))| {
            let correlation = correlation(runs, &|runs| reduce(runs, false));
            let low = fieller_lower_limit([a, b], [a - a_low, b_high - b], correlation);
            let high = 1.0 / fieller_lower_limit([b, a], [b - b_low, a_high - a], correlation);
            let rounding = if metric.quantile().is_some() { ROUNDING_FACTOR } else { 1.0 };
            (low / rounding, high * rounding)
        },
    );
    let is_approximate = interval.is_some() && (subject.is_approximate || baseline.is_approximate);
    Cell { is_approximate, ..Cell::new((a / b, interval), statistic) }
}

/// Returns the median of the per-seed ratios. The jackknife does not work for medians.
fn median_paired_ratio(
    [subject, baseline]: [&[RunContribution]; 2],
    reduce: &dyn Fn(&[RunContribution]) -> Cell,
) -> Cell {
    let baseline = std::collections::BTreeMap::from_iter(baseline.iter().map(|run| (run.seed, run)));
    let pairs =
        subject.iter().filter_map(|run| run_value(reduce, run).zip(run_value(reduce, baseline.get(&run.seed)?)));
    let ratios: Vec<_> = pairs.map(|(subject, baseline)| subject / baseline).filter(|ratio| !ratio.is_nan()).collect();
    match median_interval(&ratios).filter(|ratio| ratio.median.is_finite()) {
        Some(ratio) => Cell {
            omitted_runs: subject.len() - ratios.len(),
            ..Cell::new((ratio.median, (ratio.seeds > 1).then_some((ratio.low, ratio.high))), Statistic::Median)
        },
        None => Cell::missing(MissingReason::NoData, Statistic::Median),
    }
}

fn run_value(reduce: &dyn Fn(&[RunContribution]) -> Cell, run: &RunContribution) -> Option<f64> {
    match reduce(std::slice::from_ref(run)).value {
        Ok(value) => Some(value),
        Err(MissingReason::NeverEnded | MissingReason::TooManyFailures) => Some(f64::INFINITY),
        Err(_) => None,
    }
}

/// Estimates the correlation of two settings' errors by leaving the same seeds out of both. Returns 0 if that is not
/// possible.
fn correlation(runs: [&[RunContribution]; 2], reduce: &dyn Fn(&[RunContribution]) -> Cell) -> f64 {
    let seeds = Vec::from_iter(BTreeSet::from_iter(runs.into_iter().flatten().map(|run| run.seed)));
    let groups = runs.iter().map(|side| side.len()).fold(MAX_JACKKNIFE_GROUPS, usize::min);
    // Two points always lie on a line, so their correlation would be a meaningless ±1.
    if groups <= 2 {
        return 0.0;
    }
    let [Some(a), Some(b)] = runs.map(|side| jackknife_deviations(side, &seeds, groups, reduce)) else { return 0.0 };
    let scale = sqrt(dot(&a, &a) * dot(&b, &b));
    if scale > 0.0 { (dot(&a, &b) / scale).clamp(-1.0, 1.0) } else { 0.0 }
}

/// Returns the value with each group of seeds left out, minus the mean of these values.
fn jackknife_deviations(
    runs: &[RunContribution],
    seeds: &[u64],
    groups: usize,
    reduce: &dyn Fn(&[RunContribution]) -> Cell,
) -> Option<Vec<f64>> {
    let mut values = Vec::new();
    for group in 0..groups {
        let kept = runs.iter().filter(|run| seeds.binary_search(&run.seed).is_ok_and(|index| index % groups != group));
        values.push(reduce(&kept.cloned().collect::<Vec<_>>()).value.ok()?);
    }
    let mean = values.iter().sum::<f64>() / groups as f64;
    Some(values.iter().map(|value| value - mean).collect())
}

fn dot(left: &[f64], right: &[f64]) -> f64 {
    left.iter().zip(right).map(|(x, y)| x * y).sum::<f64>()
}

/// Returns the lower limit of `a / b` by Fieller's theorem, where `a` may be lower by `down` and `b` higher by `up`.
fn fieller_lower_limit([a, b]: [f64; 2], [down, up]: [f64; 2], correlation: f64) -> f64 {
    // The limit is the smaller root of ρ² square − 2 ρ mixed + constant.
    let square = b * b - up * up;
    let mixed = a * b - correlation * down * up;
    let constant = a * a - down * down;
    let divisor = mixed + sqrt((mixed * mixed - square * constant).max(0.0));
    if up.is_finite() && constant > 0.0 && divisor > 0.0 { (constant / divisor).min(a / b) } else { 0.0 }
}

#[cfg(test)]
mod tests {
    use dynamo_sim_core::measure::MetricValue;

    use super::super::reduction::{ReduceOptions, reduce};
    use super::*;

    fn ratio_cell(name: &str, subject: &[f64], baseline: &[f64]) -> Cell {
        let metric = Metric::from_path(name).unwrap();
        let runs = |values: &[f64]| {
            (1..)
                .zip(values)
                .map(|(seed, value)| RunContribution::new(seed, MetricValue::Number(*value)))
                .collect::<Vec<_>>()
        };
        ratio(&metric, [&runs(subject), &runs(baseline)], &|runs, _| {
            reduce(&metric, runs, ReduceOptions { tail: Some(0.025), ..ReduceOptions::default() })
        })
    }

    #[test]
    fn constant_baseline_gives_student_t_interval() {
        // The mean is 14, its standard error is 2 / √3, and Student's t with two degrees of freedom is 4.3027. Dividing
        // by the constant baseline of 2 gives 7 ± 4.3027 / √3.
        let (value, interval) = ratio_cell("hints.created", &[12.0, 14.0, 16.0], &[2.0; 3]).estimate().unwrap();
        let ((low, high), half_width) = (interval.unwrap(), 4.3027 / sqrt(3.0));
        assert!(
            value == 7.0 && (low - 7.0 + half_width).abs() < 1e-3 && (high - 7.0 - half_width).abs() < 1e-3,
            "{interval:?}"
        );
    }

    #[test]
    fn noise_shared_by_equal_seeds_cancels() {
        let (low, high) =
            ratio_cell("hints.created", &[20.0, 40.0, 30.0, 24.0], &[10.0, 20.0, 15.0, 12.0]).interval.unwrap();
        assert!(low > 1.999 && high < 2.001, "{low} to {high}");
        let medians = ratio_cell("convergence.time", &[2.0, 30.0, 400.0], &[1.0, 10.0, 100.0]);
        assert_eq!(medians.estimate(), Some((3.0, Some((2.0, 4.0)))));
    }

    #[test]
    fn a_baseline_that_may_be_zero_gives_no_upper_limit() {
        assert_eq!(ratio_cell("hints.created", &[5.0; 3], &[0.0, 0.0, 3.0]).interval.unwrap().1, f64::INFINITY);
        assert_eq!(ratio_cell("hints.created", &[5.0; 3], &[0.0; 3]).value, Err(MissingReason::NoData));
        assert_eq!(ratio_cell("hints.created", &[0.0; 3], &[5.0; 3]).estimate(), Some((0.0, None)));
    }
}
