//! Reduces the runs of a setting to one value, according to the kind of metric. Tables, figures, reports, bounds and
//! rankings all use this rule.

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::measure::{Distribution, Freshness, Kind, Metric, MetricValue, RankedLatencies, Samples, Unit};

use super::cell::{Cell, MissingReason, Statistic, UnfinishedDuration, falls_among_failures};
use super::estimate::{EventCount, TAIL_95, mean, pooled_fraction};
use super::medians::median_interval;
use super::quantile::{Approximation, PooledQuantile};

/// One run's contribution to the value of a metric.
#[derive(Clone, Debug)]
pub struct RunContribution {
    pub seed: u64,
    pub value: MetricValue,
    /// A lower bound for a latency percentile in a run with failures. `value` may be too low, because it counts an
    /// operation that failed quickly as fast.
    pub floor: Option<f64>,
    /// The denominator of a fraction, a rate or a mean.
    pub weight: Option<f64>,
    /// For a latency, the numbers of failed and of all operations.
    pub failures: Option<EventCount>,
    pub samples: Option<Samples>,
    /// Set if the mechanism that the metric measures was off, or had no event.
    pub missing_reason: Option<MissingReason>,
    pub unfinished: Option<UnfinishedDuration>,
}

#[derive(Clone, Copy, Default, Debug)]
pub struct ReduceOptions {
    /// Whether to use the median of the runs for every kind of metric.
    pub use_median: bool,
    /// Whether to skip the confidence intervals of pooled fractions, rates and means, to save time.
    pub skip_intervals: bool,
    /// The error probability at each end of an interval. If it is set, as for a verdict, a mean also gets a confidence
    /// interval.
    pub tail: Option<f64>,
    /// If set, the 95 % interval of a pooled percentile gets an approximate upper end if it would have none.
    pub approximation: Option<Approximation>,
}

impl RunContribution {
    pub fn new(seed: u64, value: MetricValue) -> RunContribution {
        RunContribution {
            seed,
            value,
            floor: None,
            weight: None,
            failures: None,
            samples: None,
            missing_reason: None,
            unfinished: None,
        }
    }

    /// Returns the value, or its lower bound if only that is known.
    pub(crate) fn value_or_lower_bound(&self) -> Option<f64> {
        if let MetricValue::AtLeast(bound) = self.value { Some(bound) } else { self.value.number() }
    }

    fn is_absent(&self) -> bool {
        matches!(self.value, MetricValue::NothingToMeasure | MetricValue::NotJudged)
    }

    pub fn has_data(&self) -> bool {
        self.samples.is_some() || self.floor.is_some() || !self.is_absent()
    }
}

pub fn reduce(metric: &Metric, runs: &[RunContribution], rule: ReduceOptions) -> Cell {
    let statistic = match metric.kind() {
        _ if rule.use_median => Statistic::Median,
        // A user's function returns either ratios, which have a weight, or plain numbers.
        _ if metric.is_user_defined() && runs.iter().any(|run| run.has_data() && run.weight.is_none()) => {
            Statistic::Mean
        }
        Kind::Count | Kind::Level(_) => Statistic::Mean,
        Kind::Share | Kind::Distribution => Statistic::Pooled,
        _ => Statistic::Median,
    };
    let with_data: Vec<_> = runs.iter().filter(|run| run.has_data()).collect();
    let cell = match statistic {
        _ if !runs.is_empty() && runs.iter().all(|run| run.missing_reason == Some(MissingReason::Off)) => {
            Cell::missing(MissingReason::Off, statistic)
        }
        _ if with_data.is_empty() && !runs.is_empty() && runs.iter().all(|run| run.missing_reason.is_some()) => {
            Cell::missing(MissingReason::NoEvent, statistic)
        }
        _ if with_data.is_empty() => Cell::missing(MissingReason::NoData, statistic),
        // If a run had reads but no value, some were so stale that the writes they missed were no longer tracked.
        // Pooling only the other runs would be too optimistic.
        _ if matches!(metric, Metric::WithinVersions(_) | Metric::WithinVersionsAt(..))
            && runs.iter().any(|run| run.is_absent() && run.weight > Some(0.0)) =>
        {
            Cell::missing(MissingReason::NoData, statistic)
        }
        Statistic::Pooled => reduce_samples(metric, &with_data, rule)
            .or_else(|| reduce_weighted(metric, &with_data, rule))
            .unwrap_or_else(|| {
                reduce_values(
                    metric,
                    runs,
                    if metric.quantile() == Some(1.0) { statistic } else { Statistic::Median },
                    rule,
                )
            }),
        _ => reduce_values(metric, runs, statistic, rule),
    };
    let failed = EventCount::sum(&runs.iter().filter_map(|run| run.failures).collect::<Vec<_>>()).fraction();
    // Operations that never ended count as failed, and are reported as such.
    let unfinished = runs.iter().filter(|run| failed == 0.0 && run.value.or_infinite() == Some(f64::INFINITY)).count();
    Cell {
        unfinished_runs: if unfinished < runs.len() { unfinished } else { 0 },
        has_outlier_seeds: cell.has_outlier_seeds && unfinished == 0,
        ..cell.with_failures(metric, failed)
    }
}

fn min_max(values: &[f64]) -> Option<(f64, f64)> {
    let [low, high] = [f64::min, f64::max].map(|end| values.iter().copied().reduce(end));
    if values.len() > 1 { low.zip(high) } else { None }
}

/// Reduces the runs using only each run's value. `Statistic::Pooled` takes the largest value, so it is valid here only
/// for a maximum.
fn reduce_values(metric: &Metric, runs: &[RunContribution], statistic: Statistic, rule: ReduceOptions) -> Cell {
    // A missing count means zero, since results omit a count that a run had no occasion to measure. The exception is
    // lasting divergence, which is omitted when it is unknown.
    let is_count = metric.kind() == Kind::Count && *metric != Metric::DivergentKeysLasting;
    // Each value with its lower bound.
    let mut pairs = Vec::new();
    for run in runs {
        pairs.extend(match run.value {
            _ if run.failures.is_some_and(|failures| falls_among_failures(metric, failures.fraction()))
                && run.has_data() =>
            {
                Some((f64::INFINITY, f64::INFINITY))
            }
            MetricValue::TooFewSamples => return Cell::missing(MissingReason::TooFewSamples, statistic),
            MetricValue::AtLeast(lower_bound) => Some((f64::INFINITY, lower_bound)),
            MetricValue::NothingToMeasure if is_count => Some((0.0, 0.0)),
            value => value.number().into_iter().chain(run.floor).reduce(f64::max).map(|value| (value, value)),
        });
    }
    let (values, lower_bounds): (Vec<f64>, Vec<f64>) = pairs.into_iter().unzip();
    let estimate = |values: &[f64]| {
        let median = median_interval(values)?;
        let range = min_max(values);
        Some(match statistic {
            Statistic::Median => (median.median, range.and(Some((median.low, median.high)))),
            Statistic::Mean => {
                let mean = mean(values, rule.tail.unwrap_or(TAIL_95));
                (mean.value, if rule.tail.is_some() || metric.is_user_defined() { mean.interval } else { range })
            }
            Statistic::Pooled => (range.map_or(values[0], |(_, highest)| highest), None),
        })
    };
    let Some(estimated) = estimate(&values) else { return Cell::missing(MissingReason::NoData, statistic) };
    let lower_bound =
        estimated.0.is_infinite().then(|| estimate(&lower_bounds)).flatten().map(|(lower_bound, _)| lower_bound);
    Cell {
        range: min_max(&values),
        omitted_runs: if statistic == Statistic::Pooled { 0 } else { runs.len() - values.len() },
        lower_bound: lower_bound.filter(|lower_bound| lower_bound.is_finite()),
        unfinished: if estimated.0.is_infinite() { unfinished_median(runs) } else { None },
        ..Cell::new(estimated, statistic)
    }
}

/// Returns the median duration, counting each unfinished one until the end of its run. Returns `None` if such a run did
/// not record that time.
fn unfinished_median(runs: &[RunContribution]) -> Option<UnfinishedDuration> {
    let mut times = Vec::new();
    let mut is_stalled = true;
    for run in runs {
        match run.value.or_infinite() {
            Some(f64::INFINITY) => {
                let unfinished = run.unfinished?;
                times.push(unfinished.lasted_ms);
                is_stalled &= unfinished.is_stalled;
            }
            Some(ms) => times.push(ms),
            None => {}
        }
    }
    let lasted_ms = median_interval(&times)?.median;
    runs.iter().any(|run| run.unfinished.is_some()).then_some(UnfinishedDuration { lasted_ms, is_stalled })
}

/// Returns whether `number` is a non-negative integer, apart from rounding.
fn is_count(number: f64) -> bool {
    number >= 0.0 && (number - number.round()).abs() < 1e-6
}

/// Returns the sum of the numerators over the sum of the denominators, or `None` if a run lacks its weight.
fn reduce_weighted(metric: &Metric, runs: &[&RunContribution], rule: ReduceOptions) -> Option<Cell> {
    if metric.quantile().is_some() {
        return None;
    }
    let is_unfinished = runs.iter().any(|run| matches!(run.value, MetricValue::AtLeast(_)));
    let runs = runs.iter().filter_map(|run| Some((run.value_or_lower_bound()?, run.weight)));
    let (values, weights): (Vec<f64>, Vec<f64>) =
        runs.map(|(value, weight)| Some((value, weight?))).collect::<Option<_>>()?;
    let pairs = || values.iter().zip(&weights);
    let total_weight = weights.iter().sum::<f64>();
    let count = values.len() as f64;
    let value =
        (total_weight > 0.0).then(|| pairs().map(|(value, weight)| value * weight).sum::<f64>() / total_weight)?;
    if is_unfinished {
        return Some(Cell { lower_bound: Some(value), ..Cell::missing(MissingReason::NeverEnded, Statistic::Pooled) });
    }
    let counts_events = if metric.is_user_defined() {
        pairs().all(|(ratio, total)| is_count(*total) && is_count(ratio * total))
    } else {
        metric.unit() == Unit::Fraction
    };
    let is_fraction = counts_events && values.iter().all(|fraction| *fraction <= 1.0);
    let distance_to_limit = if is_fraction { value.min(1.0 - value) } else { value.abs() };
    let tail = rule.tail.unwrap_or(TAIL_95);
    // Without any event, it is unknown how events cluster in runs, so there is no interval. A verdict (`rule.tail` is
    // set) gets one anyway, and adds a note about that.
    let interval = if rule.skip_intervals || distance_to_limit <= 0.0 && rule.tail.is_none() {
        None
    } else if is_fraction {
        let events = pairs().map(|(fraction, total)| EventCount {
            count: (fraction * total).round() as u64,
            operations: total.round() as u64,
        });
        pooled_fraction(&Vec::from_iter(events), tail).interval
    } else {
        // The variance of a ratio estimator is that of these residuals (Cochran, "Sampling Techniques", §6.4).
        let residuals = pairs().map(|(run_value, weight)| value + (run_value - value) * weight * count / total_weight);
        let floor = if values.iter().all(|value| *value >= 0.0) { 0.0 } else { f64::NEG_INFINITY };
        mean(&Vec::from_iter(residuals), tail).interval.map(|(low, high)| (low.max(floor), high))
    };
    // Compare with the unweighted mean of the runs. Closed-loop clients send the most operations in their fast runs,
    // which can then outweigh the slow runs in the pooled value. A difference of over a quarter is reported.
    let has_outlier_seeds = (values.iter().sum::<f64>() / count - value).abs() > 0.25 * distance_to_limit + 1e-12;
    Some(Cell { range: min_max(&values), has_outlier_seeds, ..Cell::new((value, interval), Statistic::Pooled) })
}

/// Reduces the pooled samples of all runs. Returns `None` if a run lacks samples, or if the metric needs none.
fn reduce_samples(metric: &Metric, parts: &[&RunContribution], rule: ReduceOptions) -> Option<Cell> {
    // Stored samples are rounded, so a single run keeps the value that its expectations see.
    if let [
        RunContribution {
            value: MetricValue::Number(value), failures: None | Some(EventCount { count: 0, .. }), ..
        },
    ] = parts
    {
        return Some(Cell::new((*value, None), Statistic::Pooled));
    }
    let runs: Vec<(u64, &Samples)> =
        parts.iter().map(|run| Some((run.seed, run.samples.as_ref()?))).collect::<Option<_>>()?;
    let pooled_samples = Samples::pooled(&runs);
    // The runs' own values are also consulted below, because they reflect two things that the samples do not: that
    // overlapping quorums rule out stale reads, and that one client group's reads would hide another's.
    let all_runs_equal = |value: f64| parts.iter().all(|run| run.value == MetricValue::Number(value));
    if let (Metric::FreshAt(after), Samples::Freshness(freshness)) = (metric, &pooled_samples) {
        let has_reads = |run: &RunContribution| matches!(&run.samples, Some(Samples::Freshness(reads)) if reads.counts_at(after.0)[1] > 0);
        if parts.iter().any(|run| run.is_absent() && has_reads(run)) {
            return Some(Cell::missing(MissingReason::NoData, Statistic::Pooled));
        }
        let [fresh, reads] = Some(freshness.counts_at(after.0)).filter(|[_, reads]| *reads > 0)?;
        let value = fresh as f64 / reads as f64;
        let band = freshness.band(after.0).map(|band| (band.low, band.high));
        let band = rule.tail.map_or(band, |tail| fresh_fraction_interval(freshness, &runs, after.0, tail));
        return Some(if reads < metric.samples_needed() && !all_runs_equal(1.0) {
            Cell::missing(MissingReason::TooFewSamples, Statistic::Pooled)
        } else {
            Cell::new((value, band), Statistic::Pooled)
        });
    }
    let distribution = metric.distribution()?;
    let q = metric.quantile()?;
    if distribution == Distribution::Visibility && all_runs_equal(0.0) {
        return Some(Cell::new((0.0, None), Statistic::Pooled));
    }
    if pooled_samples.count(distribution) < metric.samples_needed() {
        return Some(Cell::missing(MissingReason::TooFewSamples, Statistic::Pooled));
    }
    if let Samples::Freshness(freshness) = &pooled_samples {
        return Some(visibility_cell(freshness, parts, |reads| reads.time_until_visible(q, metric.samples_needed())));
    }
    let latencies = pooled_samples.latencies(distribution)?;
    let mut quantile = PooledQuantile::new(metric, latencies)?;
    for run in runs.iter().filter_map(|(_, run)| run.latencies(distribution)) {
        quantile.add_run(run);
    }
    let mut cell = quantile.to_cell(rule.tail.unwrap_or(TAIL_95));
    if rule.approximation.is_some() {
        cell = cell.or_approximate_high(quantile.approximate_high(), rule.approximation);
    }
    let is_unfinished = cell.value == Err(MissingReason::NeverEnded) && distribution.op_class().is_none();
    let lower_bound = if is_unfinished { Some(quantile_lower_bound(parts, distribution, latencies, q)) } else { None };
    Some(Cell { lower_bound: lower_bound.filter(|lower_bound| lower_bound.is_finite()), ..cell })
}

/// Builds the cell for the time until a write is visible to reads. `pooled` has the reads of all runs together.
fn visibility_cell(
    pooled: &Freshness,
    runs: &[&RunContribution],
    estimate: impl Fn(&Freshness) -> MetricValue,
) -> Cell {
    let at_least = |lower_bound| Cell { lower_bound, ..Cell::missing(MissingReason::NeverEnded, Statistic::Pooled) };
    let has_only_lower_bounds = runs.iter().all(|run| matches!(run.value, MetricValue::AtLeast(_)));
    // Pooling improves on a bound that is due to too few reads. It would hide one that is due to a single client group.
    let follows_from_reads = |run: &&RunContribution| match (&run.samples, run.value) {
        (Some(Samples::Freshness(reads)), MetricValue::AtLeast(bound)) => {
            matches!(estimate(reads), MetricValue::AtLeast(own) if (own - bound).abs() <= 1e-3 * bound)
        }
        _ => false,
    };
    match estimate(pooled) {
        MetricValue::Never => at_least(None),
        value
            if has_only_lower_bounds
                && (value == MetricValue::TooFewSamples || !runs.iter().all(follows_from_reads)) =>
        {
            at_least(runs.iter().filter_map(|run| run.value_or_lower_bound()).reduce(f64::min))
        }
        MetricValue::AtLeast(lower_bound) => at_least(Some(lower_bound)),
        MetricValue::Number(ms) => Cell::new((ms, None), Statistic::Pooled),
        _ => Cell::missing(MissingReason::TooFewSamples, Statistic::Pooled),
    }
}

/// Returns the interval of a pooled fraction of fresh reads, treating runs as independent clusters.
fn fresh_fraction_interval(pooled: &Freshness, runs: &[(u64, &Samples)], after: Span, tail: f64) -> Option<(f64, f64)> {
    let reads = runs.iter().filter_map(|(_, run)| match run {
        Samples::Freshness(freshness) => Some(pooled.run_counts_at(freshness, after)),
        _ => None,
    });
    let fresh: Vec<_> = reads.map(|[count, operations]| EventCount { count, operations }).collect();
    pooled_fraction(&fresh, tail).interval
}

/// Returns a lower bound for a pooled quantile that has no value because too many durations had not ended when their
/// runs did. The samples do not record how long those had lasted.
fn quantile_lower_bound(
    runs: &[&RunContribution],
    distribution: Distribution,
    latencies: RankedLatencies<'_>,
    q: f64,
) -> f64 {
    let run_bounds = runs.iter().map(|run| run.value_or_lower_bound().unwrap_or(0.0));
    let finished_quantile = (q * latencies.total_count() as f64 - latencies.failed as f64) / latencies.ok.count as f64;
    let finished_bound = if finished_quantile > 0.0 {
        distribution.to_metric_unit(latencies.ok.quantile(finished_quantile))
    } else {
        0.0
    };
    run_bounds.reduce(if q < 1.0 { f64::min } else { f64::max }).unwrap_or(0.0).max(finished_bound)
}

#[cfg(test)]
mod tests {
    use MetricValue::{AtLeast, Never, NothingToMeasure, Number, TooFewSamples};

    use super::*;

    fn reduce_runs(name: &str, runs: &[(MetricValue, f64)]) -> Cell {
        let run = |&(value, weight)| RunContribution {
            weight: (weight > 0.0).then_some(weight),
            ..RunContribution::new(0, value)
        };
        reduce(&Metric::from_path(name).unwrap(), &runs.iter().map(run).collect::<Vec<_>>(), ReduceOptions::default())
    }

    #[test]
    fn each_kind_of_metric_has_its_statistic() {
        let runs = [(Number(1.0), 8.0), (Number(2.0), 1.0), (Number(9.0), 1.0)];
        let names =
            ["hints.created", "hints.held_max", "ops.rate", "siblings.mean", "siblings.max", "convergence.time"];
        assert_eq!(names.map(|name| reduce_runs(name, &runs).value), [4.0, 4.0, 1.9, 1.9, 9.0, 2.0].map(Ok));
        assert!(reduce_runs("ops.rate", &runs).has_outlier_seeds);
    }

    #[test]
    fn no_run_is_left_out_silently() {
        let reduce_with_four = |name, other| reduce_runs(name, &[(Number(4.0), 1.0), (other, 0.0)]);
        assert_eq!(reduce_with_four("stale.age.p99", TooFewSamples).value, Err(MissingReason::TooFewSamples));
        assert_eq!(reduce_with_four("convergence.time", Never).value, Err(MissingReason::NeverEnded));
        assert_eq!(reduce_with_four("stale.reads", NothingToMeasure).value, Ok(2.0));
        assert_eq!(reduce_with_four("recovery.time", NothingToMeasure).omitted_runs, 1);
        assert_eq!(reduce_with_four("ops.rate", Number(2.0)).statistic, Statistic::Median);
    }

    #[test]
    fn unfinished_duration_gives_lower_bound_or_is_counted() {
        let runs = [(Number(4.0), 3.0), (Number(6.0), 1.0), (AtLeast(2.0), 1.0)];
        let summarize = |name| {
            (
                reduce_runs(name, &runs).value,
                reduce_runs(name, &runs).lower_bound,
                reduce_runs(name, &runs).unfinished_runs,
            )
        };
        assert_eq!(summarize("vulnerability.max"), (Err(MissingReason::NeverEnded), Some(6.0), 1));
        assert_eq!(summarize("vulnerability.mean"), (Err(MissingReason::NeverEnded), Some(4.0), 1));
        assert_eq!(summarize("hints.age_max"), (Ok(6.0), None, 1));
    }
}
