//! Reduces the runs of a setting to one value, by the kind of the metric. Tables, figures and reports have no other rule.

use super::advice::estimate::{Events, TAIL, mean, pooled};
use super::advice::latency::PooledQuantile;
use super::statistics::median_interval;
use crate::measure::metrics::{Distribution, Kind, Unit};
use crate::measure::samples::Samples;
use crate::measure::{Metric, MetricValue};

/// A value with its interval, if it has one.
pub(crate) type Estimate = (f64, Option<(f64, f64)>);

/// What one run knows of a number.
#[derive(Clone, Debug)]
pub(crate) struct RunPart {
    pub seed: u64,
    pub value: MetricValue,
    /// Where that value is known to be too low: the least that the run counts with.
    pub floor: Option<f64>,
    /// The denominator of a share, a rate or a mean.
    pub weight: Option<f64>,
    /// Of a latency: the failed operations, and all.
    pub failures: Option<Events>,
    pub samples: Option<Samples>,
    /// Whether the mechanism that the metric measures was off.
    pub is_off: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Statistic {
    Median,
    Mean,
    Pooled,
}

/// Why a number has no value.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Gap {
    Off,
    NoData,
    TooFewSamples,
    /// A time that was never reached.
    Never,
    /// Failed operations reach a latency.
    Failures,
}

/// A number of one setting.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) struct Reduced {
    pub value: Result<f64, Gap>,
    pub statistic: Statistic,
    /// The confidence interval of a pooled value or a median, or the range of the seeds around a mean.
    pub interval: Option<(f64, f64)>,
    /// The lowest and the highest value of a seed.
    pub range: Option<(f64, f64)>,
    /// Whether a pooled value hides seeds that are far from it.
    pub are_seeds_apart: bool,
    /// Of a latency: the share of operations that failed.
    pub failed: f64,
    /// The runs that a mean or median omits because they had no such event, such as a recovery.
    pub runs_without: usize,
}

#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct Rule {
    /// Whether the user wants the median of the runs, whatever the kind.
    pub medians: bool,
    /// Whether to save the time for the confidence intervals of shares.
    pub skips_intervals: bool,
}

impl RunPart {
    pub fn new(seed: u64, value: MetricValue) -> RunPart {
        RunPart { seed, value, floor: None, weight: None, failures: None, samples: None, is_off: false }
    }

    pub fn has_data(&self) -> bool {
        self.samples.is_some()
            || self.floor.is_some()
            || !matches!(self.value, MetricValue::NothingToMeasure | MetricValue::NotJudged)
    }
}

impl Reduced {
    pub fn gap(gap: Gap, statistic: Statistic) -> Reduced {
        Reduced { value: Err(gap), ..Reduced::new((0.0, None), statistic) }
    }

    pub fn new((value, interval): Estimate, statistic: Statistic) -> Reduced {
        let value = if value.is_finite() { Ok(value) } else { Err(Gap::Never) };
        Reduced { value, statistic, interval, range: None, are_seeds_apart: false, failed: 0.0, runs_without: 0 }
    }

    pub fn estimate(&self) -> Option<Estimate> {
        Some((self.value.ok()?, self.interval))
    }

    /// The share of failures from a success rate.
    pub fn complement(self) -> Reduced {
        let [interval, range] = [self.interval, self.range].map(|ends| ends.map(|(low, high)| (1.0 - high, 1.0 - low)));
        Reduced { value: self.value.map(|share| 1.0 - share), interval, range, ..self }
    }

    /// Gives a latency the share of its operations that failed, which takes the place of a value that they reach.
    pub fn with_failures(self, metric: &Metric, failed: f64) -> Reduced {
        let is_reached = failed > 0.0 && (self.value == Err(Gap::Never) || failures_reach(metric, failed));
        Reduced { failed, ..if is_reached { Reduced::gap(Gap::Failures, self.statistic) } else { self } }
    }
}

/// Whether so many operations failed that a latency has no value. A mean counts as the median does.
fn failures_reach(metric: &Metric, failed: f64) -> bool {
    let has_failures = metric.distribution().is_some_and(Distribution::has_failures);
    failed == 1.0 || has_failures && failed > 1.0 - metric.quantile().unwrap_or(0.5) + 1e-12
}

pub(crate) fn reduce(metric: &Metric, runs: &[RunPart], rule: Rule) -> Reduced {
    let statistic = match metric.kind() {
        _ if rule.medians => Statistic::Median,
        Kind::Count | Kind::Level(_) => Statistic::Mean,
        Kind::Share | Kind::Distribution => Statistic::Pooled,
        _ => Statistic::Median,
    };
    let with_data = Vec::from_iter(runs.iter().filter(|run| run.has_data()));
    let reduced = match statistic {
        _ if !runs.is_empty() && runs.iter().all(|run| run.is_off) => Reduced::gap(Gap::Off, statistic),
        _ if with_data.is_empty() => Reduced::gap(Gap::NoData, statistic),
        Statistic::Pooled => {
            of_samples(metric, &with_data).or_else(|| of_weights(metric, &with_data, rule)).unwrap_or_else(|| {
                of_values(metric, runs, if metric.quantile() == Some(1.0) { statistic } else { Statistic::Median })
            })
        }
        _ => of_values(metric, runs, statistic),
    };
    reduced.with_failures(metric, Events::sum(&Vec::from_iter(runs.iter().filter_map(|run| run.failures))).fraction())
}

fn range(values: &[f64]) -> Option<(f64, f64)> {
    let [low, high] = [f64::min, f64::max].map(|end| values.iter().copied().reduce(end));
    low.zip(high).filter(|_| values.len() > 1)
}

/// From the value of each run. Only a maximum can be pooled that way.
fn of_values(metric: &Metric, runs: &[RunPart], statistic: Statistic) -> Reduced {
    // Results omit a count of which a run had no occasion. Lasting divergence is omitted where it is unknown.
    let is_count = metric.kind() == Kind::Count && *metric != Metric::DivergentKeysLasting;
    let mut values = Vec::new();
    for run in runs {
        match run.value {
            _ if run.failures.is_some_and(|all| failures_reach(metric, all.fraction())) && run.has_data() => {
                values.push(f64::INFINITY)
            }
            MetricValue::TooFewSamples => return Reduced::gap(Gap::TooFewSamples, statistic),
            MetricValue::AtLeast(_) => values.push(f64::INFINITY),
            MetricValue::NothingToMeasure if is_count => values.push(0.0),
            value => values.extend(value.number().into_iter().chain(run.floor).reduce(f64::max)),
        }
    }
    let (Some(median), range) = (median_interval(&values), range(&values)) else {
        return Reduced::gap(Gap::NoData, statistic);
    };
    let estimate = match statistic {
        Statistic::Median => (median.median, range.and(Some((median.low, median.high)))),
        Statistic::Mean => (values.iter().sum::<f64>() / values.len() as f64, range),
        Statistic::Pooled => (range.map_or(values[0], |(_, highest)| highest), None),
    };
    let runs_without = if statistic == Statistic::Pooled { 0 } else { runs.len() - values.len() };
    Reduced { range, runs_without, ..Reduced::new(estimate, statistic) }
}

/// The sum of the numerators over the sum of the denominators; `None` if a run lacks its weight.
fn of_weights(metric: &Metric, runs: &[&RunPart], rule: Rule) -> Option<Reduced> {
    metric.quantile().is_none().then_some(())?;
    if runs.iter().any(|run| matches!(run.value, MetricValue::AtLeast(_))) {
        return Some(Reduced::gap(Gap::Never, Statistic::Pooled));
    }
    let runs = runs.iter().filter_map(|run| Some((run.value.number()?, run.weight)));
    let (values, weights): (Vec<f64>, Vec<f64>) =
        runs.map(|(value, weight)| Some((value, weight?))).collect::<Option<_>>()?;
    let (pairs, whole, count) = (|| values.iter().zip(&weights), weights.iter().sum::<f64>(), values.len() as f64);
    let value = (whole > 0.0).then(|| pairs().map(|(value, weight)| value * weight).sum::<f64>() / whole)?;
    let is_fraction = metric.unit() == Unit::Fraction && values.iter().all(|share| *share <= 1.0);
    let nearest_end = if is_fraction { value.min(1.0 - value) } else { value };
    // Without any event, nothing tells how events cluster in runs.
    let interval = if rule.skips_intervals || nearest_end <= 0.0 {
        None
    } else if is_fraction {
        let events =
            pairs().map(|(share, all)| Events { count: (share * all).round() as u64, operations: all.round() as u64 });
        pooled(&Vec::from_iter(events), TAIL).interval
    } else {
        // The variance of a ratio estimator is that of these residuals (Cochran, "Sampling Techniques", §6.4).
        let residuals = pairs().map(|(own, weight)| value + (own - value) * weight * count / whole);
        mean(&Vec::from_iter(residuals), TAIL).interval.map(|(low, high)| (low.max(0.0), high))
    };
    // Closed clients send most in their fast seeds, which then outweigh the others.
    let are_seeds_apart = (values.iter().sum::<f64>() / count - value).abs() > 0.25 * nearest_end + 1e-12;
    Some(Reduced { range: range(&values), are_seeds_apart, ..Reduced::new((value, interval), Statistic::Pooled) })
}

/// From the samples of all runs together; `None` if a run lacks them, or if the metric needs none.
fn of_samples(metric: &Metric, runs: &[&RunPart]) -> Option<Reduced> {
    // Stored samples are rounded, so a single run keeps the value that its expectations see.
    if let [RunPart { value: MetricValue::Number(value), failures: None | Some(Events { count: 0, .. }), .. }] = runs {
        return Some(Reduced::new((*value, None), Statistic::Pooled));
    }
    let runs: Vec<(u64, &Samples)> =
        runs.iter().map(|run| Some((run.seed, run.samples.as_ref()?))).collect::<Option<_>>()?;
    let all = Samples::pooled(&runs);
    if let (Metric::FreshAt(after), Samples::Freshness(freshness)) = (metric, &all) {
        let ([fresh, reads], band) = (freshness.around(after.0), freshness.band(after.0));
        let estimate = (fresh as f64 / reads as f64, band.map(|(low, high, _)| (low, high)));
        return (reads > 0).then(|| Reduced::new(estimate, Statistic::Pooled));
    }
    let (of, q) = (metric.distribution()?, metric.quantile()?);
    if all.count(of) < metric.samples_needed() {
        return Some(Reduced::gap(Gap::TooFewSamples, Statistic::Pooled));
    }
    let Some(times) = all.times(of) else { return Some(Reduced::new((all.quantile(of, q), None), Statistic::Pooled)) };
    let mut quantile = PooledQuantile::new(metric, times)?;
    runs.iter().filter_map(|(_, run)| run.times(of)).for_each(|run| quantile.add(run));
    Some(quantile.reduced())
}

#[cfg(test)]
mod tests {
    use super::*;
    use MetricValue::{Never, NothingToMeasure, Number, TooFewSamples};

    fn of(name: &str, runs: &[(MetricValue, f64)]) -> Reduced {
        let run = |&(value, weight)| RunPart { weight: (weight > 0.0).then_some(weight), ..RunPart::new(0, value) };
        reduce(&Metric::from_path(name).unwrap(), &Vec::from_iter(runs.iter().map(run)), Rule::default())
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
}
