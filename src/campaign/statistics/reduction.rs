//! Reduces the runs of a setting to one value, by the kind of the metric. Tables, figures, reports, bounds and rankings
//! have no other rule.

use super::cell::{Cell, Gap, Statistic, Unfinished, failures_reach};
use super::estimate::{Events, TAIL, exact, independent, mean, pooled};
use super::medians::median_interval;
use super::quantile::PooledQuantile;
use crate::kernel::time::Span;
use crate::measure::buckets::RankedLatencies;
use crate::measure::metrics::{Distribution, Kind, Unit};
use crate::measure::samples::Samples;
use crate::measure::{Metric, MetricValue};

/// What one run knows of a number.
#[derive(Clone, Debug)]
pub(crate) struct RunPart {
    pub seed: u64,
    pub value: MetricValue,
    /// Of a percentile of latency that counts a quick failure as fast: the least that the run counts with.
    pub floor: Option<f64>,
    /// The denominator of a share, a rate or a mean.
    pub weight: Option<f64>,
    /// Of a latency: the failed operations, and all.
    pub failures: Option<Events>,
    pub samples: Option<Samples>,
    /// Whether the mechanism that the metric measures was off, or had no event.
    pub absence: Option<Gap>,
    pub unfinished: Option<Unfinished>,
}

#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct Rule {
    /// Whether the user wants the median of the runs, whatever the kind.
    pub medians: bool,
    /// Whether to save the time for the confidence intervals of shares.
    pub skips_intervals: bool,
    /// For a verdict: the chance of error of each end of an interval. A mean then has a confidence interval too.
    pub tail: Option<f64>,
}

impl RunPart {
    pub fn new(seed: u64, value: MetricValue) -> RunPart {
        RunPart {
            seed,
            value,
            floor: None,
            weight: None,
            failures: None,
            samples: None,
            absence: None,
            unfinished: None,
        }
    }

    /// Its value, or what that is at least.
    pub fn least(&self) -> Option<f64> {
        if let MetricValue::AtLeast(least) = self.value { Some(least) } else { self.value.number() }
    }

    fn is_absent(&self) -> bool {
        matches!(self.value, MetricValue::NothingToMeasure | MetricValue::NotJudged)
    }

    pub fn has_data(&self) -> bool {
        self.samples.is_some() || self.floor.is_some() || !self.is_absent()
    }
}

pub(crate) fn reduce(metric: &Metric, runs: &[RunPart], rule: Rule) -> Cell {
    let statistic = match metric.kind() {
        _ if rule.medians => Statistic::Median,
        Kind::Count | Kind::Level(_) => Statistic::Mean,
        Kind::Share | Kind::Distribution => Statistic::Pooled,
        _ => Statistic::Median,
    };
    let with_data: Vec<_> = runs.iter().filter(|run| run.has_data()).collect();
    let cell = match statistic {
        _ if !runs.is_empty() && runs.iter().all(|run| run.absence == Some(Gap::Off)) => Cell::gap(Gap::Off, statistic),
        _ if with_data.is_empty() && !runs.is_empty() && runs.iter().all(|run| run.absence.is_some()) => {
            Cell::gap(Gap::NoEvent, statistic)
        }
        _ if with_data.is_empty() => Cell::gap(Gap::NoData, statistic),
        // The runs in which it is unknown are those with the stalest reads.
        _ if matches!(metric, Metric::WithinVersions(_) | Metric::WithinVersionsAt(..))
            && runs.iter().any(|run| run.is_absent() && run.weight > Some(0.0)) =>
        {
            Cell::gap(Gap::NoData, statistic)
        }
        Statistic::Pooled => {
            of_samples(metric, &with_data, rule).or_else(|| of_weights(metric, &with_data, rule)).unwrap_or_else(|| {
                of_values(
                    metric,
                    runs,
                    if metric.quantile() == Some(1.0) { statistic } else { Statistic::Median },
                    rule,
                )
            })
        }
        _ => of_values(metric, runs, statistic, rule),
    };
    let failed = Events::sum(&runs.iter().filter_map(|run| run.failures).collect::<Vec<_>>()).fraction();
    // Operations that never ended count as failed, and are reported so.
    let unfinished = runs.iter().filter(|run| failed == 0.0 && run.value.or_infinite() == Some(f64::INFINITY)).count();
    Cell {
        runs_unfinished: if unfinished < runs.len() { unfinished } else { 0 },
        are_seeds_apart: cell.are_seeds_apart && unfinished == 0,
        ..cell.with_failures(metric, failed)
    }
}

fn range(values: &[f64]) -> Option<(f64, f64)> {
    let [low, high] = [f64::min, f64::max].map(|end| values.iter().copied().reduce(end));
    if values.len() > 1 { low.zip(high) } else { None }
}

/// From the value of each run. Only a maximum can be pooled that way.
fn of_values(metric: &Metric, runs: &[RunPart], statistic: Statistic, rule: Rule) -> Cell {
    // Results omit a count of which a run had no occasion. Lasting divergence is omitted where it is unknown.
    let is_count = metric.kind() == Kind::Count && *metric != Metric::DivergentKeysLasting;
    // Each value, and what it is at least.
    let mut pairs = Vec::new();
    for run in runs {
        pairs.extend(match run.value {
            _ if run.failures.is_some_and(|all| failures_reach(metric, all.fraction())) && run.has_data() => {
                Some((f64::INFINITY, f64::INFINITY))
            }
            MetricValue::TooFewSamples => return Cell::gap(Gap::TooFewSamples, statistic),
            MetricValue::AtLeast(least) => Some((f64::INFINITY, least)),
            MetricValue::NothingToMeasure if is_count => Some((0.0, 0.0)),
            value => value.number().into_iter().chain(run.floor).reduce(f64::max).map(|value| (value, value)),
        });
    }
    let (values, leasts): (Vec<f64>, Vec<f64>) = pairs.into_iter().unzip();
    let estimate = |values: &[f64]| {
        let median = median_interval(values)?;
        let range = range(values);
        Some(match statistic {
            Statistic::Median => (median.median, range.and(Some((median.low, median.high)))),
            Statistic::Mean => {
                let mean = mean(values, rule.tail.unwrap_or(TAIL));
                (mean.value, if rule.tail.is_some() { mean.interval } else { range })
            }
            Statistic::Pooled => (range.map_or(values[0], |(_, highest)| highest), None),
        })
    };
    let Some(estimated) = estimate(&values) else { return Cell::gap(Gap::NoData, statistic) };
    let least = estimated.0.is_infinite().then(|| estimate(&leasts)).flatten().map(|(least, _)| least);
    Cell {
        range: range(&values),
        runs_without: if statistic == Statistic::Pooled { 0 } else { runs.len() - values.len() },
        least: least.filter(|least| least.is_finite()),
        unfinished: if estimated.0.is_infinite() { unfinished_median(runs) } else { None },
        ..Cell::new(estimated, statistic)
    }
}

/// The median of a time, with each unfinished one counted until the end of its run. `None` if such a run does not say how
/// long that was.
fn unfinished_median(runs: &[RunPart]) -> Option<Unfinished> {
    let mut times = Vec::new();
    let mut needs_repair = true;
    for run in runs {
        match run.value.or_infinite() {
            Some(f64::INFINITY) => {
                let unfinished = run.unfinished?;
                times.push(unfinished.lasted_ms);
                needs_repair &= unfinished.needs_repair;
            }
            Some(ms) => times.push(ms),
            None => {}
        }
    }
    let lasted_ms = median_interval(&times)?.median;
    runs.iter().any(|run| run.unfinished.is_some()).then_some(Unfinished { lasted_ms, needs_repair })
}

/// The sum of the numerators over the sum of the denominators; `None` if a run lacks its weight.
fn of_weights(metric: &Metric, runs: &[&RunPart], rule: Rule) -> Option<Cell> {
    if metric.quantile().is_some() {
        return None;
    }
    let is_unfinished = runs.iter().any(|run| matches!(run.value, MetricValue::AtLeast(_)));
    let runs = runs.iter().filter_map(|run| Some((run.least()?, run.weight)));
    let (values, weights): (Vec<f64>, Vec<f64>) =
        runs.map(|(value, weight)| Some((value, weight?))).collect::<Option<_>>()?;
    let pairs = || values.iter().zip(&weights);
    let whole = weights.iter().sum::<f64>();
    let count = values.len() as f64;
    let value = (whole > 0.0).then(|| pairs().map(|(value, weight)| value * weight).sum::<f64>() / whole)?;
    if is_unfinished {
        return Some(Cell { least: Some(value), ..Cell::gap(Gap::Never, Statistic::Pooled) });
    }
    let is_fraction = metric.unit() == Unit::Fraction && values.iter().all(|share| *share <= 1.0);
    let nearest_end = if is_fraction { value.min(1.0 - value) } else { value };
    let tail = rule.tail.unwrap_or(TAIL);
    // Without any event, nothing tells how events cluster in runs. A verdict comes with a note on that.
    let interval = if rule.skips_intervals || nearest_end <= 0.0 && rule.tail.is_none() {
        None
    } else if is_fraction {
        let events =
            pairs().map(|(share, all)| Events { count: (share * all).round() as u64, operations: all.round() as u64 });
        pooled(&Vec::from_iter(events), tail).interval
    } else {
        // The variance of a ratio estimator is that of these residuals (Cochran, "Sampling Techniques", §6.4).
        let residuals = pairs().map(|(of_run, weight)| value + (of_run - value) * weight * count / whole);
        mean(&Vec::from_iter(residuals), tail).interval.map(|(low, high)| (low.max(0.0), high))
    };
    // Closed clients send most in their fast seeds, which then outweigh the others.
    let are_seeds_apart = (values.iter().sum::<f64>() / count - value).abs() > 0.25 * nearest_end + 1e-12;
    Some(Cell { range: range(&values), are_seeds_apart, ..Cell::new((value, interval), Statistic::Pooled) })
}

/// From the samples of all runs together; `None` if a run lacks them, or if the metric needs none.
fn of_samples(metric: &Metric, parts: &[&RunPart], rule: Rule) -> Option<Cell> {
    // Stored samples are rounded, so a single run keeps the value that its expectations see.
    if let [RunPart { value: MetricValue::Number(value), failures: None | Some(Events { count: 0, .. }), .. }] = parts {
        return Some(Cell::new((*value, None), Statistic::Pooled));
    }
    let runs: Vec<(u64, &Samples)> =
        parts.iter().map(|run| Some((run.seed, run.samples.as_ref()?))).collect::<Option<_>>()?;
    let all = Samples::pooled(&runs);
    // The runs know what their samples do not: that their quorums overlap, or that one group would hide another.
    let is_in_all = |value: f64| parts.iter().all(|run| run.value == MetricValue::Number(value));
    if let (Metric::FreshAt(after), Samples::Freshness(freshness)) = (metric, &all) {
        let has_reads =
            |run: &RunPart| matches!(&run.samples, Some(Samples::Freshness(reads)) if reads.around(after.0)[1] > 0);
        if parts.iter().any(|run| run.is_absent() && has_reads(run)) {
            return Some(Cell::gap(Gap::NoData, Statistic::Pooled));
        }
        let [fresh, reads] = Some(freshness.around(after.0)).filter(|[_, reads]| *reads > 0)?;
        let value = fresh as f64 / reads as f64;
        let band = freshness.band(after.0).map(|(low, high, _)| (low, high));
        let band = rule.tail.map_or(band, |tail| fresh_share_interval(&runs, after.0, value, tail));
        return Some(if reads < metric.samples_needed() && !is_in_all(1.0) {
            Cell::gap(Gap::TooFewSamples, Statistic::Pooled)
        } else {
            Cell::new((value, band), Statistic::Pooled)
        });
    }
    let of = metric.distribution()?;
    let q = metric.quantile()?;
    if of == Distribution::Visibility && is_in_all(0.0) {
        return Some(Cell::new((0.0, None), Statistic::Pooled));
    }
    if all.count(of) < metric.samples_needed() {
        return Some(Cell::gap(Gap::TooFewSamples, Statistic::Pooled));
    }
    if let Samples::Freshness(freshness) = &all {
        return Some(visibility_cell(freshness.time_until_visible(q, metric.samples_needed()), parts));
    }
    let times = all.latencies(of)?;
    let mut quantile = PooledQuantile::new(metric, times)?;
    for run in runs.iter().filter_map(|(_, run)| run.latencies(of)) {
        quantile.add(run);
    }
    let cell = quantile.cell(rule.tail.unwrap_or(TAIL));
    let is_unfinished = cell.value == Err(Gap::Never) && of.op_class().is_none();
    let least = if is_unfinished { Some(least_quantile(parts, of, times, q)) } else { None };
    Some(Cell { least: least.filter(|least| least.is_finite()), ..cell })
}

/// `pooled` is the time until visible by the reads of all runs together.
fn visibility_cell(pooled: MetricValue, runs: &[&RunPart]) -> Cell {
    let at_least = |least| Cell { least, ..Cell::gap(Gap::Never, Statistic::Pooled) };
    let has_only_lower_bounds = runs.iter().all(|run| matches!(run.value, MetricValue::AtLeast(_)));
    match pooled {
        MetricValue::Never => at_least(None),
        _ if has_only_lower_bounds => at_least(runs.iter().filter_map(|run| run.least()).reduce(f64::min)),
        MetricValue::AtLeast(least) => at_least(Some(least)),
        MetricValue::Number(ms) => Cell::new((ms, None), Statistic::Pooled),
        _ => Cell::gap(Gap::TooFewSamples, Statistic::Pooled),
    }
}

/// The interval of a pooled share of fresh reads, with each run as one independent part.
fn fresh_share_interval(runs: &[(u64, &Samples)], after: Span, share: f64, tail: f64) -> Option<(f64, f64)> {
    let reads = runs.iter().filter_map(|(_, run)| match run {
        Samples::Freshness(freshness) => Some(freshness.around(after)),
        _ => None,
    });
    let fresh: Vec<_> = reads.map(|[count, operations]| Events { count, operations }).collect();
    Some(exact(share, independent(&fresh, tail)?, tail))
}

/// What a pooled quantile is at least, if unfinished times reach it. The samples do not say how long those had lasted.
fn least_quantile(runs: &[&RunPart], of: Distribution, times: RankedLatencies<'_>, q: f64) -> f64 {
    let of_runs = runs.iter().map(|run| run.least().unwrap_or(0.0));
    let among_ended = (q * times.total_count() as f64 - times.failed as f64) / times.ok.count as f64;
    let of_ended = if among_ended > 0.0 { of.to_metric_unit(times.ok.quantile(among_ended)) } else { 0.0 };
    of_runs.reduce(if q < 1.0 { f64::min } else { f64::max }).unwrap_or(0.0).max(of_ended)
}

#[cfg(test)]
mod tests {
    use super::*;
    use MetricValue::{AtLeast, Never, NothingToMeasure, Number, TooFewSamples};

    fn of(name: &str, runs: &[(MetricValue, f64)]) -> Cell {
        let run = |&(value, weight)| RunPart { weight: (weight > 0.0).then_some(weight), ..RunPart::new(0, value) };
        reduce(&Metric::from_path(name).unwrap(), &runs.iter().map(run).collect::<Vec<_>>(), Rule::default())
    }

    #[test]
    fn each_kind_of_metric_has_its_statistic() {
        let runs = [(Number(1.0), 8.0), (Number(2.0), 1.0), (Number(9.0), 1.0)];
        let names =
            ["hints.created", "hints.held_max", "ops.rate", "siblings.mean", "siblings.max", "convergence.time"];
        assert_eq!(names.map(|name| of(name, &runs).value), [4.0, 4.0, 1.9, 1.9, 9.0, 2.0].map(Ok));
        assert!(of("ops.rate", &runs).are_seeds_apart);
    }

    #[test]
    fn no_run_is_left_out_silently() {
        let beside_a_four = |name, other| of(name, &[(Number(4.0), 1.0), (other, 0.0)]);
        assert_eq!(beside_a_four("stale.age.p99", TooFewSamples).value, Err(Gap::TooFewSamples));
        assert_eq!(beside_a_four("convergence.time", Never).value, Err(Gap::Never));
        assert_eq!(beside_a_four("stale.reads", NothingToMeasure).value, Ok(2.0));
        assert_eq!(beside_a_four("recovery.time", NothingToMeasure).runs_without, 1);
        assert_eq!(beside_a_four("ops.rate", Number(2.0)).statistic, Statistic::Median);
    }

    #[test]
    fn a_time_that_has_not_ended_gives_a_lower_bound_or_is_counted() {
        let runs = [(Number(4.0), 3.0), (Number(6.0), 1.0), (AtLeast(2.0), 1.0)];
        let seen = |name| (of(name, &runs).value, of(name, &runs).least, of(name, &runs).runs_unfinished);
        assert_eq!(seen("vulnerability.max"), (Err(Gap::Never), Some(6.0), 1));
        assert_eq!(seen("vulnerability.mean"), (Err(Gap::Never), Some(4.0), 1));
        assert_eq!(seen("hints.age_max"), (Ok(6.0), None, 1));
    }
}
