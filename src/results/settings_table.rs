//! The table of `--details` that compares the settings of a sweep: which columns it has.
//!
//! A column uses the same window and kind of average as the sentences around the table, so that their numbers agree.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

mod apart;
pub(super) mod asked;
mod mechanisms;
mod topics;
mod varying;

pub use apart::WindowAndClients;
pub(super) use mechanisms::mechanisms;
pub(super) use topics::active_topics;
pub(crate) use topics::hide_idle;

use std::io;

use apart::DURING;
use varying::Varying;

use crate::campaign::Results;
use crate::campaign::advice::answer::BoundFit;
use crate::campaign::advice::axes::is_of_fits;
use crate::campaign::advice::evidence::{ALL, pooled_in};
use crate::campaign::advice::latency::{Latency, STATS};
use crate::campaign::advice::precision::LatencyEstimate;
use crate::campaign::harms::HarmKind;
use crate::campaign::statistics::cell::{Cell, Gap, Statistic, Unfinished};
use crate::campaign::statistics::latencies::Percentile;
use crate::check::expectation::{Narrow, Query};
use crate::encoding::{keyed, record};
use crate::kernel::sort;
use crate::measure::Metric;
use crate::measure::metrics::{MetricOp, Stat, Unit};
use crate::scenario::Loaded;

/// A metric distinguishes settings if its greatest value is at least this multiple of its least.
const DISTINCT_RATIO: f64 = 1.25;
/// If as many columns tell the settings apart, a further one is added only for the mechanism that an axis sets.
const TELLING_ENOUGH: usize = 3;

record! {
    /// One number of each setting.
    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct Column {
        /// The path of a metric, or the kind of a harm, whose share it is.
        pub of: String,
        /// The window, clients or nodes that it is narrowed to, such as `in before`.
        pub narrowed: String [Sparse],
        pub average: Average,
        /// The limit of its bound.
        pub limit: Option<f64> [Sparse],
        /// Whether `show` or `--show` asked for it.
        pub asked: bool [Sparse],
        /// If much of such a count falls into `settle`, which it leaves out: the most of any setting. Since format 10.
        pub in_settle: Option<f64> [Sparse],
        /// If it is there because settings or groups are furthest apart in this place. Since format 9.
        pub apart: Option<WindowAndClients> [Sparse],
        /// Whether it is stored only for programs, because screens show another column in its place, or it is an idle
        /// number of a topic. Since format 9.
        pub is_hidden: bool [Sparse],
        /// Whether it is a metric that the settings change. Tables begin with such columns, and they get figures. Since format 12.
        pub leads: bool [Sparse],
        /// By setting.
        pub cells: Vec<StoredCell>,
    }
}

record! {
    /// A cell as files have it, in the unit of its metric. It has no field if there are no data.
    #[derive(Clone, Copy, PartialEq, Debug, Default)]
    #[non_exhaustive]
    pub struct StoredCell {
        pub value: Option<f64> [Sparse],
        /// Whether it is a time that had not ended with the runs.
        pub never: bool [Sparse],
        /// In place of a percentile that failed operations reach: their share.
        pub failed: Option<f64> [Sparse, Rounded],
        /// With `precise`, how far the 95 % interval reaches, as a share of the value; missing if it has no end.
        pub reach: Option<f64> [Sparse, Rounded],
        /// Whether the mechanism that it measures is off. This and the fields below exist since format 11.
        pub off: bool [Sparse],
        /// If seeds lie far from a pooled value: the lowest and the highest. The latter is missing if failures reach it.
        pub lowest_seed: Option<f64> [Sparse],
        pub highest_seed: Option<f64> [Sparse],
        /// The share of failed operations, if the value counts them with the time that they took.
        pub includes_failed: Option<f64> [Sparse, Rounded],
        /// The runs that the value omits because they had no such event.
        pub runs_without: Option<usize> [Sparse],
        /// With `never`: what the time is at least, if the runs tell. This and the next field exist since format 12.
        pub at_least: Option<f64> [Sparse],
        /// The runs in which the time had not ended, unless that is so in all.
        pub runs_unfinished: Option<usize> [Sparse],
        /// Whether the runs had too few samples for it. This and the next field exist since format 13.
        pub too_few: bool [Sparse],
        /// Whether none of the events happened that it describes.
        pub no_event: bool [Sparse],
        /// With `never`: how long the time had lasted when the runs ended. This and the next field exist since format 14.
        pub lasted_ms: Option<f64> [Sparse],
        /// Whether nothing was at work any more that could end it.
        pub needs_repair: bool [Sparse],
    }
}

/// How the runs of a setting are reduced to one value.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum Average {
    Median,
    Mean,
    /// The value on which the answer's verdict rests, where the runs have no such number.
    Verdict,
    /// A pooled percentile with the relative width of its interval.
    Precise,
    /// A harm, or a percentile of all runs together.
    Pooled,
}

keyed!(Average, [Average::Median, Average::Mean, Average::Verdict, Average::Precise, Average::Pooled], Average::key);

impl Average {
    const fn key(self) -> &'static str {
        match self {
            Average::Median => "median",
            Average::Mean => "mean",
            Average::Verdict => "verdict",
            Average::Precise => "precise",
            Average::Pooled => "pooled",
        }
    }
}

impl Column {
    /// The query that the column shows; `None` for the share of a harm.
    pub(crate) fn query(&self) -> Option<Query> {
        Query::as_written(&format!("{} {}", self.of, self.narrowed)).ok()
    }

    /// Whether it holds the time until the replicas have caught up. Results before format 15 have only `recovery.time`.
    pub(crate) fn is_recovery_time(&self) -> bool {
        matches!(Metric::from_path(&self.of), Some(Metric::SyncTime | Metric::RecoveryTime))
    }

    /// Whether it is one of the columns that any fault adds.
    pub(crate) fn is_about_recovery(&self) -> bool {
        self.is_recovery_time() || Metric::from_path(&self.of) == Some(Metric::SyncKeysBehind)
    }

    /// The cell of a setting. Files have no intervals.
    pub(crate) fn cell(&self, setting: usize) -> Cell {
        let stored = self.cells.get(setting).copied().unwrap_or_default();
        stored.cell(match self.average {
            Average::Median => Statistic::Median,
            Average::Mean => Statistic::Mean,
            Average::Verdict | Average::Precise | Average::Pooled => Statistic::Pooled,
        })
    }
}

impl StoredCell {
    pub(crate) fn from_cell(cell: &Cell) -> StoredCell {
        let mut stored = StoredCell {
            value: cell.value.ok(),
            failed: cell.failures(),
            at_least: cell.least,
            never: cell.value == Err(Gap::Never),
            off: cell.value == Err(Gap::Off),
            too_few: cell.value == Err(Gap::TooFewSamples),
            no_event: cell.value == Err(Gap::NoEvent),
            lasted_ms: cell.unfinished.map(|time| time.lasted_ms),
            needs_repair: cell.unfinished.is_some_and(|time| time.needs_repair),
            ..StoredCell::default()
        };
        if cell.runs_unfinished > 0 && (cell.value.is_ok() || stored.never) {
            stored.runs_unfinished = Some(cell.runs_unfinished);
        }
        if cell.value.is_err() {
            return stored;
        }

        stored.includes_failed = cell.includes_failed;
        if cell.runs_without > 0 {
            stored.runs_without = Some(cell.runs_without);
        }
        if cell.are_seeds_apart
            && let Some((lowest, highest)) = cell.range
        {
            stored.lowest_seed = Some(lowest);
            stored.highest_seed = highest.is_finite().then_some(highest);
        }
        stored
    }

    pub(crate) fn cell(&self, statistic: Statistic) -> Cell {
        let gaps = [
            (self.failed.is_some(), Gap::Failures),
            (self.never, Gap::Never),
            (self.off, Gap::Off),
            (self.no_event, Gap::NoEvent),
            (self.too_few, Gap::TooFewSamples),
        ];
        let gap = gaps.into_iter().find(|(is_it, _)| *is_it).map_or(Gap::NoData, |(_, gap)| gap);
        Cell {
            value: self.value.ok_or(gap),
            range: self.lowest_seed.map(|lowest| (lowest, self.highest_seed.unwrap_or(f64::INFINITY))),
            are_seeds_apart: self.lowest_seed.is_some(),
            failed: self.failed.or(self.includes_failed).unwrap_or(0.0),
            includes_failed: self.includes_failed,
            runs_without: self.runs_without.unwrap_or(0),
            least: self.at_least,
            unfinished: self.lasted_ms.map(|lasted_ms| Unfinished { lasted_ms, needs_repair: self.needs_repair }),
            runs_unfinished: self.runs_unfinished.unwrap_or(0),
            ..Cell::gap(gap, statistic)
        }
    }

    fn from_value(value: Option<f64>) -> StoredCell {
        StoredCell {
            value: value.filter(|value| value.is_finite()),
            never: value == Some(f64::INFINITY),
            ..StoredCell::default()
        }
    }

    /// The value for comparing cells; infinite for a time that was never reached or a percentile that failed.
    fn size(&self) -> Option<f64> {
        self.value.or((self.never || self.failed.is_some()).then_some(f64::INFINITY))
    }
}

/// A builder for the table's columns, which avoids duplicates.
struct Columns<'a> {
    loaded: &'a Loaded,
    results: &'a Results,
    columns: Vec<Column>,
    shown: Vec<Query>,
    hidden: Vec<Column>,
}

/// Chooses the table's columns, the most important first. `ranked` is the metric that orders the settings.
///
/// # Errors
/// The numbers of the runs cannot be read.
pub(super) fn columns(loaded: &Loaded, results: &Results, ranked: Option<&Query>) -> io::Result<Vec<Column>> {
    let mut all = Columns { loaded, results, columns: Vec::new(), shown: Vec::new(), hidden: Vec::new() };
    let latencies = &results.advice.latencies;
    all.precise();
    all.bounded()?;
    all.numbers(ranked.cloned())?;
    let essential = all.columns.len();
    all.numbers(results.kept.queries().iter().cloned())?;
    let fixed = all.columns.len();
    all.harms();
    if !loaded.base.has_cases() {
        all.columns.extend(apart::latencies(results)?);
    }
    all.columns.extend(apart::groups(results)?);
    // The pauses in the script of a fitted scenario are normal operation, so whole runs count.
    if loaded.base.sweep.axes.iter().any(is_of_fits) {
        for stat in [Stat::P99, Stat::P50] {
            all.latencies(&[MetricOp::Get, MetricOp::Put].map(|op| Metric::Latency(op, stat)), ALL)?;
        }
    }
    if latencies.window != ALL && !loaded.base.has_cases() {
        all.tails_during_faults(latencies.window)?;
    }
    // Beside a bound in a window, the same metric of whole runs would mostly repeat it with other last digits.
    let compared = latencies.metrics.iter().filter(|metric| latencies.window != ALL || !all.has(metric));
    all.latencies(&compared.cloned().collect::<Vec<_>>(), latencies.window)?;
    all.latencies(&[MetricOp::Get, MetricOp::Put].map(|op| Metric::Latency(op, Stat::P99)), latencies.window)?;
    if loaded.settings.iter().flat_map(|setting| &setting.spec.clients).any(|group| group.levels.is_some()) {
        let shares = Metric::all().into_iter().filter(|metric| matches!(metric, Metric::LevelShare(..)));
        all.of_rows(&Vec::from_iter(shares), ALL)?;
    }
    // Cases differ in their length, and so in every count. The runs of a scenario for `nines` have only a ring.
    let is_for_nines = loaded.base.failures.is_some() && loaded.base.duration.is_none();
    if loaded.settings.len() > 1 && !loaded.base.has_cases() && !is_for_nines {
        all.lead_with_what_varies(fixed)?;
    }
    asked::note_settle(loaded, &mut all.columns, &results.folded)?;
    if !loaded.base.has_cases() {
        all.columns.extend(apart::outage(results)?);
        if results.folded.metrics().contains(&Metric::RecoveryTime) {
            all.of_rows(&[Metric::RecoveryTime], ALL)?;
        }
    }
    // Hide the default metric columns, but keep the shares of harms.
    if loaded.shown.replaces_columns {
        for column in &mut all.columns[essential..] {
            column.is_hidden = column.query().is_some();
        }
    }
    let asked = asked::of_sweep(loaded, &loaded.shown.columns, &results.folded)?;
    for column in asked::without_idle(asked, &loaded.shown.columns_by_name) {
        column.join(&mut all.columns);
    }
    for column in all.hidden {
        if all.columns.iter().all(|known| (&known.of, &known.narrowed) != (&column.of, &column.narrowed)) {
            all.columns.push(column);
        }
    }
    Ok(all.columns)
}

/// Of gets and of puts, the highest percentile for which all runs of each setting together have enough samples:
/// first with failures, then of successes.
///
/// # Errors
/// The numbers of the runs cannot be read.
pub(super) fn tail_latencies(loaded: &Loaded, results: &Results) -> io::Result<Vec<Column>> {
    let window = results.advice.latencies.window;
    let is_known =
        |metric: &Metric| results.advice.pooled.iter().all(|latencies| pooled_in(latencies, window, metric).is_some());
    let highest = |op| STATS.into_iter().map(|stat| Metric::Latency(op, stat)).find(is_known);
    let mut tails = Columns { loaded, results, columns: Vec::new(), shown: Vec::new(), hidden: Vec::new() };
    let metrics: Vec<_> = [MetricOp::Get, MetricOp::Put].into_iter().filter_map(highest).collect();
    tails.of_rows(&metrics, window)?;
    tails.of_rows(&metrics.iter().map(of_successes).collect::<Vec<_>>(), window)?;
    Ok(tails.columns)
}

/// Whether a number is a harm of whole runs, which has a column of its own.
fn is_harm(Query { metric, narrow }: &Query) -> bool {
    use Metric::*;
    *narrow == Narrow::default()
        && matches!(metric, LostWrites | LostFraction | StaleReads | StaleFraction | Success(MetricOp::Ops))
}

fn of_successes(metric: &Metric) -> Metric {
    if let Metric::Latency(op, stat) = metric { Metric::LatencyOk(*op, *stat) } else { metric.clone() }
}

/// The greatest value over the least. `floor` is added to both, so that a count of 0 beside 1 is no great difference.
fn spread(cells: &[StoredCell], floor: f64) -> f64 {
    let sizes = || cells.iter().filter_map(StoredCell::size);
    match sizes().reduce(f64::min).zip(sizes().reduce(f64::max)) {
        Some((least, most)) if least < most => (most + floor) / (least + floor),
        _ => 1.0,
    }
}

impl Columns<'_> {
    fn has(&self, metric: &Metric) -> bool {
        self.shown.iter().any(|query| query.metric == *metric)
    }

    /// Adds a column, unless it is there already or has no data. Returns it if it is new.
    fn add(&mut self, query: &Query, average: Average, cells: Vec<StoredCell>) -> Option<&mut Column> {
        let query = without_all(query);
        if self.shown.contains(&query) || cells.iter().all(|cell| cell.size().is_none()) {
            return None;
        }
        self.columns.push(column(&query, average, cells));
        self.shown.push(query);
        self.columns.last_mut()
    }

    fn precise(&mut self) {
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

    fn bounded(&mut self) -> io::Result<()> {
        let advice = &self.results.advice;
        let Some(answer) = &advice.answer else { return Ok(()) };
        let bounds = advice.requirements.iter().enumerate();
        let bounds = bounds
            .filter_map(|(at, requirement)| Some((without_all(requirement.query()?), (at, requirement.bound.limit?))));
        // A count of a harm has the column of its share.
        let (queries, bounds): (Vec<Query>, Vec<_>) =
            bounds.filter(|(query, _)| !is_harm(query) || query.metric.unit() != Unit::Count).unzip();
        for ((query, (at, limit)), mut bound_column) in queries.iter().zip(bounds).zip(self.columns_of(&queries)?) {
            // No run measures nines, and a sampled run knows only its failures.
            let is_empty =
                bound_column.cells.iter().all(|cell| StoredCell { too_few: false, ..*cell } == StoredCell::default());
            if is_empty {
                bound_column.average = Average::Verdict;
                for setting in &answer.settings {
                    let BoundFit { value, failed, .. } = setting.bounds[at];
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

    fn harms(&mut self) {
        let advice = &self.results.advice;
        let bounded = [Metric::LostFraction, Metric::StaleFraction, Metric::Success(MetricOp::Ops)];
        for (kind, metric) in HarmKind::ALL.into_iter().zip(bounded) {
            let harms = || advice.harms.iter().filter(|harm| harm.kind == kind);
            if harms().any(|harm| harm.total > 0) && !self.has(&metric) {
                let mut cells = vec![StoredCell::default(); advice.contenders.len()];
                for harm in harms() {
                    cells[harm.setting] = StoredCell::from_value(Some(harm.fraction));
                }
                let of_metric = column(&in_window(&metric, ALL), Average::Pooled, cells);
                self.columns.push(Column { of: kind.key().into(), narrowed: String::new(), ..of_metric });
            }
        }
    }

    fn of_rows(&mut self, metrics: &[Metric], window: &str) -> io::Result<()> {
        self.numbers(metrics.iter().map(|metric| in_window(metric, window)))
    }

    fn numbers(&mut self, queries: impl IntoIterator<Item = Query>) -> io::Result<()> {
        let mut queries: Vec<_> = queries.into_iter().map(|query| without_all(&query)).collect();
        queries.retain(|query| !is_harm(query) && !self.shown.contains(query));
        for (query, column) in queries.iter().zip(self.columns_of(&queries)?) {
            self.add(query, column.average, column.cells);
        }
        Ok(())
    }

    /// Adds percentiles of the successful operations, or with failures where the runs have no others.
    fn latencies(&mut self, metrics: &[Metric], window: &str) -> io::Result<()> {
        let measured = self.results.folded.metrics();
        for metric in metrics.iter().filter(|metric| measured.contains(metric)) {
            let plain = of_successes(metric);
            let is_known =
                self.results.advice.pooled.iter().any(|latencies| pooled_in(latencies, window, &plain).is_some());
            let query = without_all(&in_window(metric, window));
            if !self.shown.contains(&query) {
                let count = self.columns.len();
                self.of_rows(&[if is_known { plain } else { metric.clone() }], window)?;
                // Failures have a column of their own.
                if self.columns.get(count).is_some_and(|new| new.cells.iter().all(|cell| cell.value.is_none())) {
                    self.columns.pop();
                }
            }
            if is_known {
                let column = self.columns_of(&[query])?.remove(0);
                self.hidden.push(Column { is_hidden: true, asked: false, ..column });
            }
        }
        Ok(())
    }

    /// Adds the P99 of gets and puts during the faults, where these raise it. The other latencies are of the `usual` window.
    fn tails_during_faults(&mut self, usual: &str) -> io::Result<()> {
        for op in [MetricOp::Get, MetricOp::Put] {
            let of = |latencies: &[Latency], window, stat| {
                Some(pooled_in(latencies, window, &Metric::LatencyOk(op, stat))?.value)
            };
            let is_raised = self.results.advice.pooled.iter().any(|latencies| {
                let both = of(latencies, DURING, Stat::P99).zip(of(latencies, usual, Stat::P99));
                both.is_some_and(|(during, before)| during >= DISTINCT_RATIO * before)
            });
            let query = in_window(&Metric::LatencyOk(op, Stat::P99), DURING);
            if is_raised && self.columns.iter().all(|column| column.query().as_ref() != Some(&query)) {
                self.numbers([query])?;
            }
        }
        Ok(())
    }

    /// A column for each query. The runs are read only for what the advice has not pooled already.
    fn columns_of(&self, queries: &[Query]) -> io::Result<Vec<Column>> {
        let others: Vec<_> =
            queries.iter().filter(|query| self.pooled_percentile_column(query).is_none()).cloned().collect();
        let mut others = asked::of_sweep(self.loaded, &others, &self.results.folded)?.into_iter();
        Ok(queries.iter().filter_map(|query| self.pooled_percentile_column(query).or_else(|| others.next())).collect())
    }

    fn pooled_percentile_column(&self, query: &Query) -> Option<Column> {
        let wanted = Percentile::from_query(query)?;
        let all = self
            .results
            .advice
            .pooled
            .iter()
            .map(|latencies| latencies.iter().find(|latency| latency.percentile == wanted));
        let all = all.map(|latency| latency.map(|latency| latency.cell));
        Some(Column::from_cells(query, &all.collect::<Option<Vec<_>>>()?))
    }

    /// Adds the metrics that the settings change, and puts all columns after the first `fixed` into the order in which they
    /// tell the settings apart.
    fn lead_with_what_varies(&mut self, fixed: usize) -> io::Result<()> {
        for column in self.columns.iter_mut().filter(|column| !is_harm_column(column)) {
            column.leads = distinguishes(column);
        }
        let mut of_axes = Vec::new();
        for Varying { metric, is_of_an_axis, is_equal } in
            varying::metrics(self.loaded, &self.results.folded, self.columns.is_empty())?
        {
            let telling = self.columns.iter().filter(|column| column.leads || distinguishes(column)).count();
            if self.has(&metric) || !is_of_an_axis && telling >= TELLING_ENOUGH {
                continue;
            }
            let known = self.columns.len();
            self.numbers([in_window(&metric, ALL)])?;
            for column in &mut self.columns[known..] {
                column.leads = !is_equal;
                if is_of_an_axis {
                    of_axes.push(column.of.clone());
                }
            }
        }

        let mut free = self.columns.split_off(fixed);
        sort::by_key(&mut free, |column| match column {
            _ if is_harm_column(column) || column.apart.is_some() => 0,
            _ if of_axes.contains(&column.of) => 1,
            _ if column.leads => 2,
            _ => 3,
        });
        self.columns.extend(free);
        Ok(())
    }
}

fn column(query: &Query, average: Average, cells: Vec<StoredCell>) -> Column {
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

fn without_all(query: &Query) -> Query {
    let mut query = query.clone();
    query.narrow.window.take_if(|window| window == ALL);
    query
}

pub(super) fn in_window(metric: &Metric, window: &str) -> Query {
    Query { metric: metric.clone(), narrow: Narrow { window: Some(window.into()), ..Narrow::default() } }
}

/// Whether the values of a column tell the settings apart.
fn distinguishes(column: &Column) -> bool {
    spread(&column.cells, 0.0) >= DISTINCT_RATIO
}

fn is_harm_column(column: &Column) -> bool {
    column.query().is_none()
}

fn precise_cell(estimate: &LatencyEstimate) -> StoredCell {
    if estimate.failed.is_some() {
        return StoredCell { failed: estimate.failed, ..StoredCell::default() };
    }
    let reach = Some(estimate.reach()).filter(|reach| reach.is_finite());
    StoredCell { reach, ..StoredCell::from_value(Some(estimate.value)) }
}
