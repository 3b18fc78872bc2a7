//! Collects the stored values of one query from all runs of a sweep.

use std::borrow::Cow;

use dynamo_sim_core::check::{Query, QueryFilter};
use dynamo_sim_core::measure::{Distribution, Metric, MetricOp, MetricValue, Samples};
use dynamo_sim_data::packed_run::{pack_samples, unpack_samples};
use dynamo_sim_scenario::show::NameCatalog;

use super::{Distributions, Row};
use crate::harms::total::Harm;
use crate::harms::{HarmExt, HarmKind};
use crate::runs::unfinished;
use crate::statistics::cell::{Cell, MissingReason, Statistic};
use crate::statistics::estimate::{EventCount, TAIL_95};
use crate::statistics::latencies::{Percentile, Population};
use crate::statistics::quantile::Approximation;
use crate::statistics::ratio::ratio;
use crate::statistics::reduction::{ReduceOptions, RunContribution, reduce};

#[derive(Clone, Debug)]
pub struct MetricSlice {
    pub query: Query,
    /// The query under which the runs store the metric.
    pub stored: Query,
    /// Whether the query's window lies within the window `during`.
    is_fault_window: bool,
    /// For a metric that is derived from a distribution on request, such as P97, that distribution's P99 if every run
    /// stores it by default.
    stored_p99: Option<Metric>,
    /// Whether some run has an entry for the query, and whether some run has none.
    pub is_present_in_some_runs: bool,
    pub is_missing_in_some_runs: bool,
    pub settings: Vec<SettingSlice>,
}

#[derive(Clone, Debug, Default)]
pub struct SettingSlice {
    pub runs: Vec<RunContribution>,
    /// The median from `windows.csv`, for results that lack per-run values.
    pub stored_median: Option<Cell>,
    /// Set if the setting's queues are known not to grow, so that percentiles may get an approximate upper end.
    pub approximation: Option<Approximation>,
    sample_factor: u64,
    /// The number of events, summed over the runs, that the count omits because they fall into the window `settle`.
    settle_events: f64,
}

impl MetricSlice {
    pub fn new(query: &Query, parts: &NameCatalog, settings: usize) -> MetricSlice {
        let stored = parts.stored_query(query);
        MetricSlice {
            query: query.clone(),
            is_fault_window: stored.narrow.window.as_ref().is_some_and(|window| parts.fault_windows.contains(window)),
            stored,
            stored_p99: derived_from(&query.metric)
                .map(Distribution::p99)
                .filter(|p99| parts.stores_by_default(&Query { metric: p99.clone(), ..query.clone() })),
            is_present_in_some_runs: false,
            is_missing_in_some_runs: false,
            settings: vec![SettingSlice::default(); settings],
        }
    }

    pub fn add(&mut self, setting: usize, seed: u64, row: &Row, latencies: &Distributions) {
        // A run in which the simulator failed has no metrics, and is reported as failed.
        if row.columns.is_empty() || setting >= self.settings.len() {
            return;
        }
        let Query { metric, narrow } = &self.stored;
        let samples = stored_samples(&self.stored, self.is_fault_window, row, latencies);
        let has_value = stored_value(&self.stored, row, samples.as_ref()).is_some();
        // If a run lacks even the P99 that is stored by default, it had nothing to measure, so its value does not count
        // as missing.
        let is_present = has_value || self.stored_p99.as_ref().is_some_and(|p99| row.value(p99, narrow).is_none());
        self.is_present_in_some_runs |= has_value;
        self.is_missing_in_some_runs |= !is_present;
        let slice = &mut self.settings[setting];
        slice.runs.push(RunContribution::with_samples(&self.stored, seed, row, samples));
        slice.sample_factor = row.sample_factor();
        if metric.is_additive() && narrow.window.is_none() {
            let settle = QueryFilter { window: Some("settle".into()), ..narrow.clone() };
            slice.settle_events += row.value(metric, &settle).and_then(MetricValue::number).unwrap_or(0.0);
        }
    }

    /// Returns whether the results have any data for this metric.
    pub fn is_stored(&self) -> bool {
        self.is_present_in_some_runs || self.has_only_medians()
    }

    /// Returns a setting's runs. Only runs whose clients can retry or hedge count their tries, so beside such runs, the
    /// others get one try per operation.
    fn completed_runs<'a>(&self, setting: &'a SettingSlice) -> Cow<'a, [RunContribution]> {
        let mut runs = Cow::from(&setting.runs[..]);
        if matches!(self.query.metric, Metric::Tries(_)) && self.is_present_in_some_runs {
            for run in runs.to_mut().iter_mut().filter(|run| run.value.number().is_none() && run.weight > Some(0.0)) {
                run.value = MetricValue::Number(1.0);
                run.missing_reason = None;
            }
        }
        runs
    }

    /// Returns each setting's estimate. If some setting lacks the data for pooling, all use medians to stay comparable.
    pub fn cells(&self, rule: ReduceOptions) -> Vec<Cell> {
        let to_cell = |setting: &SettingSlice| {
            let rule = ReduceOptions { approximation: setting.approximation, ..rule };
            setting.stored_median.unwrap_or_else(|| reduce(&self.query.metric, &self.completed_runs(setting), rule))
        };
        let cells: Vec<_> = self.settings.iter().map(to_cell).collect();
        let has_medians = cells.iter().any(|cell| {
            cell.statistic == Statistic::Median
                && !matches!(cell.value, Err(MissingReason::NoData | MissingReason::NoEvent))
        });
        let has_others = cells.iter().any(|cell| cell.statistic != Statistic::Median);
        let has_seeds = self.settings.iter().any(|setting| setting.runs.len() > 1);
        if has_medians && has_others && has_seeds {
            self.cells(ReduceOptions { use_median: true, ..rule })
        } else {
            cells
        }
    }

    /// Returns whether a setting's cell withholds a value although some of its runs have one.
    pub fn withholds_value(&self, cells: &[Cell]) -> bool {
        self.settings.iter().zip(cells).any(|(setting, cell)| {
            matches!(cell.value, Err(MissingReason::TooManyFailures | MissingReason::TooFewSamples))
                && setting.runs.iter().any(|run| run.value.number().is_some())
        })
    }

    /// Returns whether some setting has only a stored median, and no per-run values.
    pub fn has_only_medians(&self) -> bool {
        self.settings.iter().any(|setting| setting.stored_median.is_some())
    }

    /// Returns the ratio of two settings' values. With `use_complement`, success rates are compared as failure rates.
    pub fn ratio(&self, settings: [usize; 2], medians: bool, use_complement: bool) -> Cell {
        let metric = &self.query.metric;
        let [first, second] = settings.map(|setting| self.completed_runs(&self.settings[setting]));
        let approximation = match settings.map(|setting| self.settings[setting].approximation) {
            [Some(first), Some(second)] => {
                Some(Approximation { timeout_ms: first.timeout_ms.zip(second.timeout_ms).map(|(a, b)| a.max(b)) })
            }
            _ => None,
        };
        ratio(metric, [&first[..], &second[..]], &|runs, has_interval| {
            let cell = reduce(
                metric,
                runs,
                ReduceOptions {
                    use_median: medians,
                    skip_intervals: !has_interval,
                    tail: Some(TAIL_95),
                    approximation,
                },
            );
            if use_complement { cell.complement() } else { cell }
        })
    }

    /// Returns the stale reads behind `stale.fraction`, or the failures behind a success rate.
    pub fn harm(&self, setting: usize) -> Option<Harm> {
        let slice = self.settings.get(setting)?;
        let is_stale = self.query.metric == Metric::StaleFraction;
        let runs = slice.runs.iter().filter_map(|run| {
            let fraction = run.value.number()?;
            Some(events_from_fraction(
                if is_stale { fraction } else { 1.0 - fraction },
                run.weight? * slice.sample_factor as f64,
            ))
        });
        let kind = if is_stale { HarmKind::StaleReads } else { HarmKind::FailedOperations };
        Harm::from_runs(setting, kind, &Vec::from_iter(runs), slice.sample_factor)
    }

    /// Counts exclude the events in the window `settle`. Returns how many such events a run has on average, in the
    /// setting with the most. Ignores settings in which they amount to at most a quarter of the reported count.
    pub fn omitted_settle_count(&self) -> Option<f64> {
        let total = |setting: &SettingSlice| setting.runs.iter().filter_map(|run| run.value.number()).sum::<f64>();
        let large = self.settings.iter().filter(|setting| setting.settle_events > 0.25 * total(setting).abs());
        large.map(|setting| setting.settle_events / setting.runs.len().max(1) as f64).reduce(f64::max)
    }
}

impl RunContribution {
    /// Extracts a run's data for a query, keeping the samples only if pooling needs them.
    pub(crate) fn from_row(query: &Query, seed: u64, row: &Row, latencies: &Distributions) -> RunContribution {
        let mut run = RunContribution::with_samples(query, seed, row, stored_samples(query, false, row, latencies));
        run.samples.take_if(|_| query.metric.quantile().is_none() && !matches!(query.metric, Metric::FreshAt(_)));
        run
    }

    fn with_samples(query: &Query, seed: u64, row: &Row, mut samples: Option<Samples>) -> RunContribution {
        let Query { metric, narrow } = query;
        let value = stored_value(query, row, samples.as_ref());
        let number = |metric: Metric| row.value(&metric, narrow)?.number();
        let failures = metric.distribution().and_then(Distribution::op_class).and_then(|class| match &samples {
            Some(Samples::Histogram(ok, failed)) => Some(EventCount { count: *failed, operations: ok.count + failed }),
            _ => Some(events_from_fraction(1.0 - number(class.success_metric())?, number(class.count_metric())?)),
        });
        let mut weight = weight_from_counts(row, query).or_else(|| row.weight(metric, narrow));
        // The fraction of slow operations is pooled by its counts, so its histogram need not stay in memory.
        if let Metric::SlowerThan(class, _) = *metric
            && let Some(samples) = samples.take()
        {
            weight = Some(samples.count(Distribution::Latency(class)) as f64);
        }
        let mut run = RunContribution {
            weight,
            missing_reason: if value.and_then(MetricValue::number).is_none_or(|number| number == 0.0) {
                row.absence_reason(query)
            } else {
                None
            },
            unfinished: unfinished::find(&row.unfinished_times, query),
            failures,
            samples,
            ..RunContribution::new(seed, value.unwrap_or(MetricValue::NothingToMeasure))
        };
        run.floor = latency_floor(row, query, &run);
        // Results omit the rate of an operation type that a run never issued.
        if let (None, &(Metric::Rate(op) | Metric::Goodput(op) | Metric::Throughput(op))) = (value, metric)
            && number(Metric::Count(op)).is_none()
        {
            run.weight = row.weight(&Metric::Throughput(MetricOp::Ops), narrow);
            run.value = run.weight.map_or(run.value, |_| MetricValue::Number(0.0));
        }
        run
    }
}

/// Returns the distribution of a metric that runs do not store by default, but that follows from their samples.
fn derived_from(metric: &Metric) -> Option<Distribution> {
    match *metric {
        Metric::Percentile(distribution, _) => Some(distribution),
        Metric::SlowerThan(class, _) => Some(Distribution::Latency(class)),
        _ => None,
    }
}

/// Returns the run's stored value, or computes it from the samples.
fn stored_value(Query { metric, narrow }: &Query, row: &Row, samples: Option<&Samples>) -> Option<MetricValue> {
    row.value(metric, narrow).or_else(|| {
        let samples = samples?;
        if let Metric::SlowerThan(class, deadline) = *metric {
            let latencies = samples.latencies(Distribution::Latency(class))?;
            let slow =
                EventCount { count: latencies.count_slower_than(deadline.0), operations: latencies.total_count() };
            return Some(MetricValue::Number(slow.fraction()));
        }
        let distribution = metric.distribution()?;
        let q = metric.quantile()?;
        Some(match samples {
            Samples::Freshness(freshness) => freshness.time_until_visible(q, metric.samples_needed()),
            _ if samples.count(distribution) < metric.samples_needed() => MetricValue::TooFewSamples,
            _ => MetricValue::Number(samples.quantile(distribution, q)),
        })
    })
}

/// Returns a run's samples for a query. `is_fault_window` means that the query's window lies within `during`.
pub(crate) fn stored_samples(
    query: &Query,
    is_fault_window: bool,
    row: &Row,
    latencies: &Distributions,
) -> Option<Samples> {
    let distribution = query.metric.pooled_from()?;
    let narrow = &query.narrow;
    if let Some(packed) = row.packed_samples(distribution, narrow) {
        return unpack_samples(packed);
    }
    if distribution == Distribution::Visibility && *narrow == QueryFilter::default() && latencies.freshness.reads() > 0
    {
        // Packing rounds the samples, and a run must give the same result before and after it is stored.
        return unpack_samples(&pack_samples(&Samples::Freshness(Box::new(latencies.freshness.clone()))));
    }
    let percentile = Percentile::from_query(&Query { metric: distribution.p99(), narrow: narrow.clone() })?;
    let times = latencies.ranked_latencies(&percentile).or_else(|| {
        // Runs store the latencies of the window `during` by default. Use those for a fault's own window if both
        // windows have the same number of operations.
        let count = |window: &str| row.number_in(window, &Metric::Count(MetricOp::Ops));
        if !is_fault_window || count(narrow.window.as_deref()?)? != count("during")? {
            return None;
        }
        latencies.ranked_latencies(&Percentile {
            population: Population { window: Some("during".into()), ..percentile.population },
            ..percentile
        })
    })?;
    Some(Samples::Histogram(times.ok.clone(), times.failed))
}

/// Returns a lower bound for a run's latency percentile if some operations failed. The stored percentile may be too
/// low, because it counts an operation that failed quickly as fast.
fn latency_floor(row: &Row, Query { metric, narrow }: &Query, run: &RunContribution) -> Option<f64> {
    match (metric, &run.samples) {
        _ if run.failures?.count == 0 || !metric.distribution()?.includes_failures() => None,
        (_, Some(samples)) => Some(samples.quantile(metric.distribution()?, metric.quantile()?)),
        (&Metric::Latency(op, stat), None) => {
            metric.quantile().and(row.value(&Metric::LatencyOk(op, stat), narrow)?.number())
        }
        _ => None,
    }
}

fn events_from_fraction(fraction: f64, operations: f64) -> EventCount {
    EventCount { count: (fraction * operations).round() as u64, operations: operations.round() as u64 }
}

/// Derives the denominator of a fraction or mean, in simulated operations, from the counts that all result formats
/// have.
fn weight_from_counts(row: &Row, Query { metric, narrow }: &Query) -> Option<f64> {
    let number = |metric: Metric| row.value(&metric, narrow)?.number();
    let full_scale_count = match metric.counted_among() {
        Some((class, false)) => number(class.count_metric())?,
        Some((class, true)) => number(class.count_metric())? * number(class.success_metric())?,
        // Use the denominator of the corresponding harm.
        None if *metric == Metric::LostFraction => row.events(HarmKind::LostWrites)?.operations as f64,
        None => return None,
    };
    Some((full_scale_count / row.sample_factor() as f64).round())
}
