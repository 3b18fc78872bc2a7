//! Reads stored time series, and suggests a bucket length that would close their gaps.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_campaign::statistics::{Cell, EventCount, ReduceOptions, RunContribution, reduce};
use dynamo_sim_core::check::Query;
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::measure::{Distribution, Metric, MetricValue};
use dynamo_sim_scenario::show::check_series;
use dynamo_sim_scenario::values::duration_text;

use super::runs::parse_filter;
use super::tidy_tables::TidyTable;
use super::{LookupError, MetricReader};
use crate::command::assignments;

/// The value of a time series in one bucket of one run.
#[derive(Clone, Copy, PartialEq, Debug)]
#[non_exhaustive]
pub struct SeriesPoint {
    /// The index of the setting.
    pub setting: usize,
    /// The seed of the run.
    pub seed: u64,
    /// The start of the bucket.
    pub at_ms: f64,
    /// The end of the bucket.
    pub to_ms: f64,
    /// The value, or `None` if there is no data or there are too few samples.
    pub value: Option<f64>,
    /// The sample count if the metric is a statistic of a distribution, and otherwise 0.
    pub samples: u64,
    weight: Option<f64>,
    failed: u64,
    with_failures_last: Option<f64>,
}

/// The methods of [`SeriesPoint`] that the root crate does not export.
pub trait SeriesPointExt {
    /// Returns the number of operations behind this latency, including failures.
    fn operation_count(&self, metric: &Metric) -> u64;

    /// Reduces one bucket across the runs of a setting.
    fn reduce_bucket(runs: &[SeriesPoint], metric: &Metric, rule: ReduceOptions) -> Cell;
}

impl SeriesPointExt for SeriesPoint {
    fn operation_count(&self, metric: &Metric) -> u64 {
        self.samples + if metric.distribution().is_some_and(Distribution::includes_failures) { 0 } else { self.failed }
    }

    fn reduce_bucket(runs: &[SeriesPoint], metric: &Metric, rule: ReduceOptions) -> Cell {
        reduce(
            metric,
            &runs.iter().map(|run| run_contribution(metric, run)).collect::<Vec<_>>(),
            ReduceOptions { skip_intervals: true, ..rule },
        )
    }
}

fn run_contribution(metric: &Metric, run: &SeriesPoint) -> RunContribution {
    let missing = if run.samples > 0 { MetricValue::TooFewSamples } else { MetricValue::NothingToMeasure };
    RunContribution {
        weight: run.weight,
        failures: Some(EventCount { count: run.failed, operations: run.operation_count(metric) }),
        ..RunContribution::new(run.seed, run.with_failures_last.or(run.value).map_or(missing, MetricValue::Number))
    }
}

/// The points of each series, ordered by setting, seed and time.
pub type SeriesByQuery = BTreeMap<Query, Vec<SeriesPoint>>;

impl MetricReader<'_> {
    fn canonical_series_query(&self, query: &Query) -> Query {
        let mut query = self.parts.stored_query(query);
        query.narrow.nodes = query.narrow.nodes.map(|nodes| BTreeSet::from_iter(nodes).into_iter().collect());
        query
    }

    /// Returns whether the latency series record failed operations.
    pub fn series_have_failures(&self) -> bool {
        self.manifest.contents().has_series_failures
    }

    /// Reads the series for these queries. Fails if any of them was not recorded.
    pub fn series(&self, queries: &[Query]) -> Result<SeriesByQuery, LookupError> {
        queries.iter().try_for_each(|query| self.parts.check_query(query).and_then(|()| check_series(query)))?;
        let mut points_by_query =
            SeriesByQuery::from_iter(queries.iter().map(|query| (self.canonical_series_query(query), Vec::new())));
        let seed_column = 1 + self.settings().first().map_or(0, |axes| axes.len());
        let mut current = None;
        let mut runs = BTreeSet::new();
        self.for_each_csv_row(TidyTable::Series.file_name(), &mut |cells| {
            let &[seed, group, region, nodes, metric, _, from, to, value, samples, ref optional @ ..] =
                cells.get(seed_column..)?
            else {
                return None;
            };
            let setting = cells[0].parse().ok()?;
            let seed = seed.parse().ok()?;
            let at_ms = from.parse().ok()?;
            if at_ms == 0.0 {
                runs.insert((setting, seed));
                current = Metric::from_path(metric)
                    .map(|metric| Query { metric, narrow: parse_filter(["", group, region, nodes, ""]) })
                    .map(|query| self.canonical_series_query(&query));
                // A run may have recorded one series under two names.
                current.take_if(|query| {
                    points_by_query.get(query).is_none_or(|points| {
                        points.last().is_some_and(|point| (point.setting, point.seed) == (setting, seed))
                    })
                });
            }
            if let Some(points) = current.as_ref().and_then(|query| points_by_query.get_mut(query)) {
                let to_ms = to.parse().ok()?;
                let value = value.parse().ok();
                let samples = samples.parse().unwrap_or(0);
                let [weight, failed, with_failures_last] =
                    [0, 1, 2].map(|index| optional.get(index)?.parse::<f64>().ok());
                let failed = failed.unwrap_or(0.0) as u64;
                points.push(SeriesPoint {
                    setting,
                    seed,
                    at_ms,
                    to_ms,
                    value,
                    samples,
                    weight,
                    failed,
                    with_failures_last,
                });
            }
            Some(())
        })?;
        // In format 10, runs that a sweep reused may have series that the other runs lack.
        let is_partial = |points: &[SeriesPoint]| {
            let mut settings = points.chunk_by(|point, next| point.setting == next.setting);
            settings.any(|setting_points| {
                setting_points.iter().filter(|point| point.at_ms == 0.0).count()
                    < runs.range((setting_points[0].setting, 0)..=(setting_points[0].setting, u64::MAX)).count()
            })
        };
        let missing: Vec<_> = points_by_query
            .iter()
            .filter(|(_, points)| points.is_empty() || is_partial(points))
            .map(|(query, _)| query.to_string())
            .collect();
        if let Some(first) = missing.first() {
            let series = serde_json::json!([&self.declared_series[..], &missing].concat()).to_string();
            return Err(self
                .not_stored_error(&format!("a time series of `{first}`"), &assignments(&[("series".into(), series)]))
                .into());
        }
        Ok(queries
            .iter()
            .map(|query| (query.clone(), points_by_query[&self.canonical_series_query(query)].clone()))
            .collect())
    }
}

/// Returns a note with advice if some buckets have too few samples for their series.
pub fn sparse_buckets_note(series: &SeriesByQuery) -> Option<String> {
    let mut runs = Vec::new();
    for (query, points) in series {
        runs.extend(points.chunk_by(|_, next| next.at_ms > 0.0).map(|run| (query, query.metric.samples_needed(), run)));
    }
    let sparse_runs =
        runs.iter().filter(|(_, needed, run)| run.iter().any(|point| (1..*needed).contains(&point.samples)));
    let (query, needed, sparse_run) = sparse_runs.max_by_key(|(_, needed, _)| *needed)?;
    let suffices = |factor: &usize| {
        runs.iter().all(|(_, needed, run)| {
            let sums = run.chunks(*factor).map(|merged| merged.iter().map(|point| point.samples).sum::<u64>());
            let sums: Vec<_> = sums.filter(|sum| *sum > 0).collect();
            // Ignore the last bucket: the load may end partway through it, so it can be sparse at any bucket length.
            sums.iter().take(sums.len().saturating_sub(1).max(1)).all(|sum| sum >= needed)
        })
    };
    let mut factors = (0..6).flat_map(|power| [1, 2, 3, 5].map(|digit| digit * 10usize.pow(power)));
    let advice = match factors.find(suffices) {
        Some(1) => "only the last bucket has too few".into(),
        Some(factor) if factor < sparse_run.len() => {
            format!(
                "set measure.bucket={} for longer buckets",
                duration_text(Span((sparse_run[0].to_ms * 1e6).round() as u64 * factor as u64))
            )
        }
        _ => "the runs have too few samples to fill two buckets; increase `duration` or the rate".into(),
    };
    Some(format!(
        "{} needs {} samples per time bucket; {advice}",
        query.metric,
        dynamo_sim_core::measure::humanize::with_commas(*needed)
    ))
}
