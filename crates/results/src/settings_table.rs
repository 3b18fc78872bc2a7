//! Chooses the columns of the `--details` table, which compares the settings of a sweep.
//!
//! A column uses the same window and kind of average as the sentences around the table, so that their numbers agree.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

mod mechanisms;
pub(super) mod requested;
mod subset_columns;
mod topics;
mod varying;

use dynamo_sim_core::check::QueryExt;
use std::io;

use dynamo_sim_campaign::Results;
use dynamo_sim_campaign::advice::{
    ALL, BoundFit, COMPARED_PERCENTILES, LatencyEstimate, PooledLatency, find_pooled, is_fit_axis,
};
use dynamo_sim_campaign::harms::HarmKind;
use dynamo_sim_campaign::statistics::{Cell, MissingReason, Percentile, Statistic, UnfinishedDuration};
use dynamo_sim_core::check::{Query, QueryFilter};
use dynamo_sim_core::measure::{Metric, MetricOp, Stat, Unit};
use dynamo_sim_data::encoding::{is_default, rounded_option};
use dynamo_sim_scenario::Loaded;
pub(super) use mechanisms::{MetricColumns, metric_columns};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
pub use subset_columns::ColumnScope;
use subset_columns::DURING;
pub(super) use topics::active_topics;
pub use topics::hide_idle;
use varying::VaryingMetric;
pub use varying::is_seen_by_clients;

/// A metric distinguishes settings if its greatest value is at least this multiple of its least.
const DISTINCT_RATIO: f64 = 1.25;
/// Once this many columns distinguish the settings, more are added only for a mechanism that an axis sets.
const ENOUGH_DISTINGUISHING_COLUMNS: usize = 3;

/// One metric, with a value for each setting.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Column {
    /// The path of a metric, or the kind of harm whose rate the column shows.
    pub of: String,
    /// The window, clients or nodes that the column is restricted to, such as `in before`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub narrowed: String,
    pub average: Average,
    /// The limit of the bound on this metric.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit: Option<f64>,
    /// Whether `show` or `--show` requested the column.
    #[serde(default, skip_serializing_if = "is_default")]
    pub asked: bool,
    /// A count omits the events during `settle`. If some setting omits a large part, this is the highest number
    /// omitted per run in any setting. Since format 10.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub in_settle: Option<f64>,
    /// The window and clients where settings or groups differ most, if that is why the column was added. Since
    /// format 9.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub apart: Option<ColumnScope>,
    /// Whether the column is stored only for programs, because another is displayed in its place or it is an
    /// uninformative metric of a topic. Since format 9.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_hidden: bool,
    /// Whether the metric varies with the settings. Such columns come first and get figures. Since format 12.
    #[serde(default, skip_serializing_if = "is_default")]
    pub leads: bool,
    /// One cell per setting.
    pub cells: Vec<StoredCell>,
}

/// The stored form of a cell, in the unit of its metric. All fields are missing if there is no data.
#[derive(Clone, Copy, PartialEq, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct StoredCell {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<f64>,
    /// Whether the value is a duration that had not ended when the runs did.
    #[serde(default, skip_serializing_if = "is_default")]
    pub never: bool,
    /// The failure rate, which is stored instead of `value` if a percentile falls among the failed operations.
    #[serde(default, skip_serializing_if = "Option::is_none", serialize_with = "rounded_option")]
    pub failed: Option<f64>,
    /// If the column's `average` is `precise`, the 95 % margin of error relative to the value; missing if it is
    /// infinite.
    #[serde(default, skip_serializing_if = "Option::is_none", serialize_with = "rounded_option")]
    pub reach: Option<f64>,
    /// Whether the measured mechanism is off. This and the fields below exist since format 11.
    #[serde(default, skip_serializing_if = "is_default")]
    pub off: bool,
    /// The lowest and highest per-seed values, if they are far from the pooled value. The highest is missing if
    /// that seed's percentile falls among its failed operations.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lowest_seed: Option<f64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub highest_seed: Option<f64>,
    /// The failure rate, if the value includes failed operations with the time that they took.
    #[serde(default, skip_serializing_if = "Option::is_none", serialize_with = "rounded_option")]
    pub includes_failed: Option<f64>,
    /// The runs that the value omits because they had no such event.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub runs_without: Option<usize>,
    /// With `never`, a lower bound on the duration, if known. This and the next field exist since format 12.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_least: Option<f64>,
    /// The number of runs in which the duration had not ended, unless that applies to all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub runs_unfinished: Option<usize>,
    /// Whether the runs had too few samples. This and the next field exist since format 13.
    #[serde(default, skip_serializing_if = "is_default")]
    pub too_few: bool,
    /// Whether none of the measured events occurred.
    #[serde(default, skip_serializing_if = "is_default")]
    pub no_event: bool,
    /// With `never`, the time elapsed when the runs ended. This and the next field exist since format 14.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lasted_ms: Option<f64>,
    /// Whether no mechanism that could end the duration was still active.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_stalled: bool,
}

/// How the runs of a setting are reduced to one value.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Average {
    Median,
    Mean,
    /// The value that the recommendation checked against a bound, used if the runs did not measure the metric.
    Verdict,
    /// A pooled percentile with the relative width of its interval.
    Precise,
    /// A harm or percentile pooled over all runs.
    Pooled,
}

impl Column {
    /// Returns the query that the column shows, or `None` for a harm rate.
    pub fn query(&self) -> Option<Query> {
        Query::as_written(&format!("{} {}", self.of, self.narrowed)).ok()
    }

    /// Returns whether this is the time until replicas catch up. Results before format 15 have only `recovery.time`.
    pub fn is_recovery_time(&self) -> bool {
        matches!(Metric::from_path(&self.of), Some(Metric::SyncTime | Metric::RecoveryTime))
    }

    /// Returns whether this is one of the recovery columns, which are added whenever the script has a fault.
    pub fn is_about_recovery(&self) -> bool {
        self.is_recovery_time() || Metric::from_path(&self.of) == Some(Metric::SyncKeysBehind)
    }

    /// Returns the cell of a setting. Intervals are not stored.
    pub fn cell(&self, setting: usize) -> Cell {
        let stored = self.cells.get(setting).copied().unwrap_or_default();
        stored.to_cell(match self.average {
            Average::Median => Statistic::Median,
            Average::Mean => Statistic::Mean,
            Average::Verdict | Average::Precise | Average::Pooled => Statistic::Pooled,
        })
    }
}

impl StoredCell {
    pub fn from_cell(cell: &Cell) -> StoredCell {
        let mut stored = StoredCell {
            value: cell.value.ok(),
            failed: cell.dominant_failure_rate(),
            at_least: cell.lower_bound,
            never: cell.value == Err(MissingReason::NeverEnded),
            off: cell.value == Err(MissingReason::Off),
            too_few: cell.value == Err(MissingReason::TooFewSamples),
            no_event: cell.value == Err(MissingReason::NoEvent),
            lasted_ms: cell.unfinished.map(|time| time.lasted_ms),
            is_stalled: cell.unfinished.is_some_and(|time| time.is_stalled),
            ..StoredCell::default()
        };
        if cell.unfinished_runs > 0 && (cell.value.is_ok() || stored.never) {
            stored.runs_unfinished = Some(cell.unfinished_runs);
        }
        if cell.value.is_err() {
            return stored;
        }

        stored.includes_failed = cell.included_failure_rate;
        if cell.omitted_runs > 0 {
            stored.runs_without = Some(cell.omitted_runs);
        }
        if cell.has_outlier_seeds
            && let Some((lowest, highest)) = cell.range
        {
            stored.lowest_seed = Some(lowest);
            stored.highest_seed = highest.is_finite().then_some(highest);
        }
        stored
    }

    pub fn to_cell(self, statistic: Statistic) -> Cell {
        let gaps = [
            (self.failed.is_some(), MissingReason::TooManyFailures),
            (self.never, MissingReason::NeverEnded),
            (self.off, MissingReason::Off),
            (self.no_event, MissingReason::NoEvent),
            (self.too_few, MissingReason::TooFewSamples),
        ];
        let gap = gaps.into_iter().find(|(applies, _)| *applies).map_or(MissingReason::NoData, |(_, gap)| gap);
        Cell {
            value: self.value.ok_or(gap),
            range: self.lowest_seed.map(|lowest| (lowest, self.highest_seed.unwrap_or(f64::INFINITY))),
            has_outlier_seeds: self.lowest_seed.is_some(),
            failure_rate: self.failed.or(self.includes_failed).unwrap_or(0.0),
            included_failure_rate: self.includes_failed,
            omitted_runs: self.runs_without.unwrap_or(0),
            lower_bound: self.at_least,
            unfinished: self.lasted_ms.map(|lasted_ms| UnfinishedDuration { lasted_ms, is_stalled: self.is_stalled }),
            unfinished_runs: self.runs_unfinished.unwrap_or(0),
            ..Cell::missing(gap, statistic)
        }
    }

    fn from_value(value: Option<f64>) -> StoredCell {
        StoredCell {
            value: value.filter(|value| value.is_finite()),
            never: value == Some(f64::INFINITY),
            ..StoredCell::default()
        }
    }

    /// Returns the value for comparing cells, which is infinite for an unfinished duration or a failed percentile.
    fn comparable_value(&self) -> Option<f64> {
        self.value.or((self.never || self.failed.is_some()).then_some(f64::INFINITY))
    }
}

/// A builder for the table's columns, which avoids duplicates.
struct ColumnsBuilder<'a> {
    loaded: &'a Loaded,
    results: &'a Results,
    columns: Vec<Column>,
    shown: Vec<Query>,
    hidden: Vec<Column>,
}

/// Chooses the table's columns, the most important first. `ranked` is the metric that orders the settings.
///
/// # Errors
/// Fails if the run data cannot be read.
pub(super) fn choose_columns(loaded: &Loaded, results: &Results, ranked: Option<&Query>) -> io::Result<Vec<Column>> {
    let mut builder = ColumnsBuilder { loaded, results, columns: Vec::new(), shown: Vec::new(), hidden: Vec::new() };
    let latencies = &results.advice.latencies;
    builder.add_precise_latencies();
    builder.add_bounded_metrics()?;
    builder.add_queries(ranked.cloned())?;
    let essential = builder.columns.len();
    builder.add_queries(results.kept.queries().iter().cloned())?;
    let fixed = builder.columns.len();
    builder.add_harms();
    if !loaded.base.has_cases() {
        builder.columns.extend(subset_columns::latency_columns(results)?);
    }
    builder.columns.extend(subset_columns::group_columns(results)?);
    // In a scenario written by `fit`, the scripted pauses model normal operation rather than faults, so show latencies
    // over whole runs.
    if loaded.base.sweep.axes.iter().any(is_fit_axis) {
        for stat in [Stat::P99, Stat::P50] {
            builder.add_latencies(&[MetricOp::Get, MetricOp::Put].map(|op| Metric::Latency(op, stat)), ALL)?;
        }
    }
    if latencies.window != ALL && !loaded.base.has_cases() {
        builder.add_fault_tail_latencies(latencies.window)?;
    }
    // If a latency already has a column, such as for a bound on one window, don't add it again for whole runs. That
    // would mostly be a near-duplicate.
    let compared = latencies.metrics.iter().filter(|metric| latencies.window != ALL || !builder.has_metric(metric));
    builder.add_latencies(&compared.cloned().collect::<Vec<_>>(), latencies.window)?;
    builder
        .add_latencies(&[MetricOp::Get, MetricOp::Put].map(|op| Metric::Latency(op, Stat::P99)), latencies.window)?;
    if loaded.settings.iter().flat_map(|setting| &setting.spec.clients).any(|group| group.levels.is_some()) {
        let shares = Metric::all().into_iter().filter(|metric| matches!(metric, Metric::LevelShare(..)));
        builder.add_metrics(&Vec::from_iter(shares), ALL)?;
    }
    // Don't look for varying metrics among cases, which differ in length and therefore in every count. Nor in a
    // scenario for `nines`, whose runs only build a ring.
    let is_for_nines = loaded.base.failures.is_some() && loaded.base.duration.is_none();
    if loaded.settings.len() > 1 && !loaded.base.has_cases() && !is_for_nines {
        builder.prioritize_varying_metrics(fixed)?;
    }
    requested::record_settle_counts(loaded, &mut builder.columns, &results.folded)?;
    if !loaded.base.has_cases() {
        builder.columns.extend(subset_columns::outage_column(loaded, results)?);
        if results.folded.metrics().contains(&Metric::RecoveryTime) {
            builder.add_metrics(&[Metric::RecoveryTime], ALL)?;
        }
    }
    // Hide the default metric columns, but keep the harm rates.
    if loaded.show_config.replaces_columns {
        for column in &mut builder.columns[essential..] {
            column.is_hidden = column.query().is_some();
        }
    }
    let requested = requested::sweep_columns(loaded, &loaded.show_config.columns, &results.folded)?;
    for column in requested::hide_idle_topic_columns(requested, &loaded.show_config.columns_by_name) {
        column.merge_into(&mut builder.columns);
    }
    for column in builder.hidden {
        if builder.columns.iter().all(|existing| (&existing.of, &existing.narrowed) != (&column.of, &column.narrowed)) {
            builder.columns.push(column);
        }
    }
    Ok(builder.columns)
}

/// Returns the highest get and put percentiles for which every setting has enough pooled samples: first including
/// failures, then for successes only.
///
/// # Errors
/// Fails if the run data cannot be read.
pub(super) fn tail_latencies(loaded: &Loaded, results: &Results) -> io::Result<Vec<Column>> {
    let window = results.advice.latencies.window;
    let is_known = |metric: &Metric| {
        results.advice.pooled_latencies.iter().all(|latencies| find_pooled(latencies, window, metric).is_some())
    };
    let highest = |op| COMPARED_PERCENTILES.into_iter().map(|stat| Metric::Latency(op, stat)).find(is_known);
    let mut tails = ColumnsBuilder { loaded, results, columns: Vec::new(), shown: Vec::new(), hidden: Vec::new() };
    let metrics: Vec<_> = [MetricOp::Get, MetricOp::Put].into_iter().filter_map(highest).collect();
    tails.add_metrics(&metrics, window)?;
    tails.add_metrics(&metrics.iter().map(to_success_metric).collect::<Vec<_>>(), window)?;
    Ok(tails.columns)
}

/// Returns whether a query is a whole-run harm, which has its own column.
fn is_harm(Query { metric, narrow }: &Query) -> bool {
    use Metric::*;
    *narrow == QueryFilter::default()
        && matches!(metric, LostWrites | LostFraction | StaleReads | StaleFraction | Success(MetricOp::Ops))
}

fn to_success_metric(metric: &Metric) -> Metric {
    if let Metric::Latency(op, stat) = metric { Metric::LatencyOk(*op, *stat) } else { metric.clone() }
}

/// Returns the ratio of the maximum to the minimum. `floor` is added to both, so that counts of 0 and 1 are close.
fn max_min_ratio(cells: &[StoredCell], floor: f64) -> f64 {
    let sizes = || cells.iter().filter_map(StoredCell::comparable_value);
    match sizes().reduce(f64::min).zip(sizes().reduce(f64::max)) {
        Some((min, max)) if min < max => (max + floor) / (min + floor),
        _ => 1.0,
    }
}

impl ColumnsBuilder<'_> {
    fn has_metric(&self, metric: &Metric) -> bool {
        self.shown.iter().any(|query| query.metric == *metric)
    }

    /// Adds and returns a column, unless it already exists or has no data.
    fn add(&mut self, query: &Query, average: Average, cells: Vec<StoredCell>) -> Option<&mut Column> {
        let query = normalize_window(query);
        if self.shown.contains(&query) || cells.iter().all(|cell| cell.comparable_value().is_none()) {
            return None;
        }
        self.columns.push(new_column(&query, average, cells));
        self.shown.push(query);
        self.columns.last_mut()
    }

    fn add_precise_latencies(&mut self) {
        let Some(precision) = &self.results.advice.precision else { return };
        let mut keys: Vec<(&str, &str)> = Vec::new();
        for latency in precision.settings.iter().flat_map(|setting| &setting.latencies) {
            if !keys.contains(&(&latency.metric, &latency.window)) {
                keys.push((&latency.metric, &latency.window));
            }
        }
        for (column, window) in keys {
            let Some(metric) = column.strip_suffix(Unit::Ms.suffix()).and_then(Metric::from_path) else { continue };
            let mut cells = Vec::new();
            for setting in &precision.settings {
                let estimate =
                    setting.latencies.iter().find(|latency| latency.metric == column && latency.window == window);
                cells.push(estimate.map(precise_cell).unwrap_or_default());
            }
            self.add(&in_window(&metric, window), Average::Precise, cells);
        }
    }

    fn add_bounded_metrics(&mut self) -> io::Result<()> {
        let advice = &self.results.advice;
        let Some(answer) = &advice.answer else { return Ok(()) };
        let bounds = advice.requirements.iter().enumerate();
        let bounds = bounds.filter_map(|(index, requirement)| {
            Some((normalize_window(requirement.query()?), (index, requirement.bound.limit?)))
        });
        // A harm count is shown in the column for its rate.
        let (queries, bounds): (Vec<Query>, Vec<_>) =
            bounds.filter(|(query, _)| !is_harm(query) || query.metric.unit() != Unit::Count).unzip();
        for ((query, (index, limit)), mut bound_column) in queries.iter().zip(bounds).zip(self.build_columns(&queries)?)
        {
            // The runs may have no value for the metric: nines are calculated rather than measured, and a sampled run
            // has failure rates but no latencies. Use the values that the recommendation checked instead.
            let is_empty =
                bound_column.cells.iter().all(|cell| StoredCell { too_few: false, ..*cell } == StoredCell::default());
            if is_empty {
                bound_column.average = Average::Verdict;
                for setting in &answer.settings {
                    let BoundFit { value, failed, .. } = setting.bounds[index];
                    let failed = if value.is_none() { failed } else { None };
                    bound_column.cells[setting.setting] = StoredCell { failed, ..StoredCell::from_value(value) };
                }
            }
            if let Some(column) = self.add(query, bound_column.average, bound_column.cells) {
                column.limit = Some(limit);
            }
        }
        Ok(())
    }

    fn add_harms(&mut self) {
        let advice = &self.results.advice;
        let bounded = [Metric::LostFraction, Metric::StaleFraction, Metric::Success(MetricOp::Ops)];
        for (kind, metric) in HarmKind::ALL.into_iter().zip(bounded) {
            let harms = || advice.harms.iter().filter(|harm| harm.kind == kind);
            if harms().any(|harm| harm.total > 0) && !self.has_metric(&metric) {
                let mut cells = vec![StoredCell::default(); advice.contenders.len()];
                for harm in harms() {
                    cells[harm.setting] = StoredCell::from_value(Some(harm.fraction));
                }
                let metric_column = new_column(&in_window(&metric, ALL), Average::Pooled, cells);
                self.columns.push(Column { of: kind.key().into(), narrowed: String::new(), ..metric_column });
            }
        }
    }

    fn add_metrics(&mut self, metrics: &[Metric], window: &str) -> io::Result<()> {
        self.add_queries(metrics.iter().map(|metric| in_window(metric, window)))
    }

    fn add_queries(&mut self, queries: impl IntoIterator<Item = Query>) -> io::Result<()> {
        let mut queries: Vec<_> = queries.into_iter().map(|query| normalize_window(&query)).collect();
        queries.retain(|query| !is_harm(query) && !self.shown.contains(query));
        for (query, column) in queries.iter().zip(self.build_columns(&queries)?) {
            self.add(query, column.average, column.cells);
        }
        Ok(())
    }

    /// Adds percentiles of successful operations, or percentiles including failures if the runs have only those.
    fn add_latencies(&mut self, metrics: &[Metric], window: &str) -> io::Result<()> {
        let measured = self.results.folded.metrics();
        for metric in metrics.iter().filter(|metric| measured.contains(metric)) {
            let success_metric = to_success_metric(metric);
            let is_known = self
                .results
                .advice
                .pooled_latencies
                .iter()
                .any(|latencies| find_pooled(latencies, window, &success_metric).is_some());
            let query = normalize_window(&in_window(metric, window));
            if !self.shown.contains(&query) {
                let count = self.columns.len();
                self.add_metrics(&[if is_known { success_metric } else { metric.clone() }], window)?;
                // Drop a column without any latency value. It could show only failure rates, which have their own
                // column.
                if self.columns.get(count).is_some_and(|new| new.cells.iter().all(|cell| cell.value.is_none())) {
                    self.columns.pop();
                }
            }
            if is_known {
                let column = self.build_columns(&[query])?.remove(0);
                self.hidden.push(Column { is_hidden: true, asked: false, ..column });
            }
        }
        Ok(())
    }

    /// Adds the P99 of gets and puts during faults, if the faults raise it. The other latencies use the `baseline`
    /// window.
    fn add_fault_tail_latencies(&mut self, baseline: &str) -> io::Result<()> {
        for op in [MetricOp::Get, MetricOp::Put] {
            let percentile = |latencies: &[PooledLatency], window, stat| {
                Some(find_pooled(latencies, window, &Metric::LatencyOk(op, stat))?.value)
            };
            let is_raised = self.results.advice.pooled_latencies.iter().any(|latencies| {
                let both = percentile(latencies, DURING, Stat::P99).zip(percentile(latencies, baseline, Stat::P99));
                both.is_some_and(|(during, before)| during >= DISTINCT_RATIO * before)
            });
            let query = in_window(&Metric::LatencyOk(op, Stat::P99), DURING);
            if is_raised && self.columns.iter().all(|column| column.query().as_ref() != Some(&query)) {
                self.add_queries([query])?;
            }
        }
        Ok(())
    }

    /// Builds a column for each query, reading the runs only for values that the advice has not already pooled.
    fn build_columns(&self, queries: &[Query]) -> io::Result<Vec<Column>> {
        let others: Vec<_> =
            queries.iter().filter(|query| self.pooled_percentile_column(query).is_none()).cloned().collect();
        let mut others = requested::sweep_columns(self.loaded, &others, &self.results.folded)?.into_iter();
        Ok(queries.iter().filter_map(|query| self.pooled_percentile_column(query).or_else(|| others.next())).collect())
    }

    fn pooled_percentile_column(&self, query: &Query) -> Option<Column> {
        let wanted = Percentile::from_query(query)?;
        let latencies_by_setting = self
            .results
            .advice
            .pooled_latencies
            .iter()
            .map(|latencies| latencies.iter().find(|latency| latency.percentile == wanted));
        let cells = latencies_by_setting.map(|latency| latency.map(|latency| latency.cell));
        Some(Column::from_cells(query, &cells.collect::<Option<Vec<_>>>()?))
    }

    /// Adds the metrics that vary with the settings, and sorts all but the first `fixed` columns by how well they
    /// distinguish the settings.
    fn prioritize_varying_metrics(&mut self, fixed: usize) -> io::Result<()> {
        for column in self.columns.iter_mut().filter(|column| !is_harm_column(column)) {
            column.leads = distinguishes(column);
        }
        let mut axis_metrics = Vec::new();
        for VaryingMetric { metric, is_on_axis: is_of_an_axis, is_constant: is_equal } in
            varying::find_varying_metrics(self.loaded, &self.results.folded, self.columns.is_empty())?
        {
            let distinguishing = self.columns.iter().filter(|column| column.leads || distinguishes(column)).count();
            if self.has_metric(&metric) || !is_of_an_axis && distinguishing >= ENOUGH_DISTINGUISHING_COLUMNS {
                continue;
            }
            let first_new = self.columns.len();
            self.add_queries([in_window(&metric, ALL)])?;
            for column in &mut self.columns[first_new..] {
                column.leads = !is_equal;
                if is_of_an_axis {
                    axis_metrics.push(column.of.clone());
                }
            }
        }

        let mut movable = self.columns.split_off(fixed);
        movable.sort_by_key(|column| match column {
            _ if is_harm_column(column) || column.apart.is_some() => 0,
            _ if axis_metrics.contains(&column.of) => 1,
            _ if column.leads => 2,
            _ => 3,
        });
        self.columns.extend(movable);
        Ok(())
    }
}

fn new_column(query: &Query, average: Average, cells: Vec<StoredCell>) -> Column {
    Column {
        of: query.metric.to_string(),
        narrowed: query.narrow.to_string().trim().into(),
        in_settle: None,
        average,
        limit: None,
        asked: false,
        apart: None,
        is_hidden: false,
        leads: false,
        cells,
    }
}

fn normalize_window(query: &Query) -> Query {
    let mut query = query.clone();
    query.narrow.window.take_if(|window| window == ALL);
    query
}

pub(super) fn in_window(metric: &Metric, window: &str) -> Query {
    Query { metric: metric.clone(), narrow: QueryFilter { window: Some(window.into()), ..QueryFilter::default() } }
}

/// Returns whether a column's values distinguish the settings.
fn distinguishes(column: &Column) -> bool {
    max_min_ratio(&column.cells, 0.0) >= DISTINCT_RATIO
}

fn is_harm_column(column: &Column) -> bool {
    column.query().is_none()
}

fn precise_cell(estimate: &LatencyEstimate) -> StoredCell {
    if estimate.failed.is_some() {
        return StoredCell { failed: estimate.failed, ..StoredCell::default() };
    }
    let margin = Some(estimate.reach()).filter(|margin| margin.is_finite());
    StoredCell { reach: margin, ..StoredCell::from_value(Some(estimate.value)) }
}
