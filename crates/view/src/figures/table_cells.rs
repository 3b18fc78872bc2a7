//! Reads cells from the sweep's table, so that all figures and the terminal agree on percentiles, intervals and marks.
//!
//! The table has only the whole run and the phases. The cells of other windows come from the stored samples.

use dynamo_sim_campaign::advice::Bound;
use dynamo_sim_campaign::harms::HarmKind;
use dynamo_sim_campaign::statistics::{Cell, MIN_REPORTED_FAILURE_RATE, MissingReason};
use dynamo_sim_core::check::{Query, QueryFilter};
use dynamo_sim_core::measure::{Metric, OpClass, Stat};
use dynamo_sim_results::lookup::{MetricReader, ResultFiles};
use dynamo_sim_results::outcomes;
use dynamo_sim_results::outcomes::{ALL_CLIENTS, CLASSES, Outcome, PERCENTILES, PercentileBasis, common_percentile};
use dynamo_sim_scenario::show::POOLED_PREFIX;

use super::common::tail_percentile;
use super::settings::{Setting, Settings, window_query};
use crate::cell::with_stored_interval;
use crate::outcome_tables::measure::Measure;
use crate::percentile::{Percentile, stat_label};

/// The legend's words for a latency that has a [`failure_mark`].
pub(super) const MARK_MEANING: &str = "over 1% fail";

/// Returns the failure rate that must accompany a latency. The cell must have passed through this module.
pub(super) fn failure_mark(cell: &Cell) -> Option<f64> {
    (cell.failure_rate > MIN_REPORTED_FAILURE_RATE).then_some(cell.failure_rate)
}

/// Returns the table's row and operations for a latency query.
fn latency_row<'a>(numbers: &MetricReader<'a>, query: &Query, setting: usize) -> Option<(&'a Outcome, OpClass)> {
    let class = query.metric.distribution()?.op_class()?;
    let table = match numbers.files {
        ResultFiles::Run(run) => &run.values.outcomes,
        ResultFiles::Sweep(sweep) => outcomes::for_setting(&sweep.values.outcomes, setting),
    };
    let outcome = table.iter().find(|outcome| outcome.window.to_filter(&outcome.clients) == query.narrow)?;
    outcome.operation(class).map(|_| (outcome, class))
}

/// Lets the table decide the [`failure_mark`] of the cell for `query`, if it is a latency that the table has.
pub(super) fn with_table_mark(numbers: &MetricReader, query: &Query, setting: usize, cell: Cell) -> Cell {
    match latency_row(numbers, query, setting) {
        Some((outcome, class)) if cell.dominant_failure_rate().is_none() => {
            Cell { failure_rate: outcome.marked_failure_rate(class).unwrap_or(0.0), ..cell }
        }
        Some(_) | None => cell,
    }
}

fn scoped_query(metric: Metric, window: &str, clients: &str) -> Query {
    let mut query = window_query(metric, window);
    if clients != ALL_CLIENTS {
        query.narrow.client = Some(clients.into());
    }
    query
}

/// Returns the table's rows for all clients of these settings.
pub(super) fn table_rows<'a>(settings: &[&Setting<'a>], window: &str) -> Vec<&'a Outcome> {
    settings.iter().filter_map(|setting| setting.outcome(window, ALL_CLIENTS)).collect()
}

impl<'a> Setting<'a> {
    /// Returns the table's row for these clients, or `None` if it has none, as for a window that is no phase.
    pub(super) fn outcome(&self, window: &str, clients: &str) -> Option<&'a Outcome> {
        self.outcomes.iter().find(|outcome| outcome.window.key() == window && outcome.clients == clients)
    }

    /// Returns whether any kind of operation is marked in a window. For the whole run, each phase counts too.
    pub(super) fn has_failures_in(&self, window: &str) -> bool {
        let is_marked = |row: &Outcome| CLASSES.into_iter().any(|class| row.marked_failure_rate(class).is_some());
        let is_in_window = |row: &&Outcome| row.covers_all_clients() && ["all", row.window.key()].contains(&window);
        let mut rows = self.outcomes.iter().filter(is_in_window).peekable();
        if rows.peek().is_none() {
            return self.harm(HarmKind::FailedOperations).is_some_and(|harm| harm.fraction > MIN_REPORTED_FAILURE_RATE);
        }
        rows.any(is_marked)
    }

    /// Returns the table's cell with its mark. It may lack its interval, which can take a pass over the runs.
    pub(super) fn table_value(&self, measure: Measure, window: &str, clients: &str) -> Option<Cell> {
        let cell = measure.setting_cell(self.outcome(window, clients)?, self.stored);
        Some(with_table_mark(&self.numbers, &scoped_query(measure.metric(), window, clients), self.number, cell))
    }

    /// Returns the table's cell with its mark and its interval.
    pub(super) fn table_cell(&self, measure: Measure, window: &str, clients: &str) -> Cell {
        let query = scoped_query(measure.metric(), window, clients);
        let cell = self.table_value(measure, window, clients);
        if measure != Measure::FailedOperations {
            return self.complete(cell, &query);
        }
        let failures = self.complete(cell.map(Cell::complement), &query).complement();
        // Complementing twice would round the table's value.
        let value = cell.map_or(failures.value, |cell| cell.value);
        self.stored.annotate_harm_zero(HarmKind::FailedOperations, Cell { value, ..failures })
    }

    /// Adds the interval of the stored samples to a cell of the table, or returns their cell if the table has none.
    fn complete(&self, cell: Option<Cell>, query: &Query) -> Cell {
        let Some(cell) = cell else { return self.numbers.cell(query, self.number) };
        if cell.value.is_err() || cell.interval.is_some() {
            return cell;
        }
        let column = format!("{POOLED_PREFIX}{}", query.metric.column());
        let mut stored = self.column_cell(&column, query.narrow.window.as_deref().unwrap_or("all"));
        if stored.value.is_err() || query.narrow.client.is_some() {
            stored = self.numbers.cell(query, self.number);
        }
        with_stored_interval(cell, &stored)
    }

    /// Returns the rate of a harm, if it was measured. Lost writes are known only for whole runs.
    pub(super) fn harm_rate(&self, kind: HarmKind, window: &str, clients: &str) -> Option<Cell> {
        let measure = match kind {
            _ if window == "all" && clients == ALL_CLIENTS => return self.harm_cell(kind),
            HarmKind::StaleReads => Measure::Stale,
            HarmKind::FailedOperations => Measure::FailedOperations,
            _ => return None,
        };
        let cell = self.table_cell(measure, window, clients);
        // A note gives the upper limit of a zero.
        Some(if cell.value == Ok(0.0) { Cell { interval: None, ..cell } } else { cell })
    }

    /// Returns the failure rate that must accompany the value of a bound, if that limits a latency.
    pub(super) fn bound_mark(&self, bound: &Bound) -> Option<f64> {
        let name = bound.metric.as_deref()?;
        let metric = Metric::from_column(name)?;
        metric.distribution()?.op_class()?;
        let text = format!("{name} {}", bound.scope.as_deref().unwrap_or_default());
        let (_, narrow) = QueryFilter::split(&text).ok()?;
        let query = Query { metric, narrow: QueryFilter { window: bound.window.clone(), ..narrow } };
        match latency_row(&self.numbers, &query, self.number) {
            Some((outcome, class)) => outcome.marked_failure_rate(class),
            None => failure_mark(&self.numbers.cell(&query, self.number)),
        }
    }
}

/// The percentile of one class of operations that a figure shows in all its phases.
#[derive(Clone, Copy)]
pub(super) struct Latency {
    pub class: OpClass,
    pub stat: Stat,
    basis: PercentileBasis,
    /// The column to read if the table has no latencies for the figure's window.
    pub stored: Option<Percentile<'static>>,
}

impl Latency {
    /// Selects the requested percentile, or else the table's for these `rows`. If they have no latencies, selects a
    /// stored column of `window`.
    pub(super) fn select(
        settings: &Settings,
        class: OpClass,
        basis: PercentileBasis,
        rows: &[&Outcome],
        window: &str,
    ) -> Option<Latency> {
        let find = |word: &str| PERCENTILES.into_iter().find(|stat| stat.word() == word);
        if let Some(common) = common_percentile(rows, class) {
            let stat = settings.request.percentile.and_then(find).unwrap_or(common);
            return Some(Latency { class, stat, basis, stored: None });
        }
        let stored = tail_percentile(settings, class.as_str(), window, basis == PercentileBasis::All)?;
        Some(Latency { class, stat: find(&format!("p{}", stored.digits))?, basis, stored: Some(stored) })
    }

    /// Returns a name such as `P99.9`.
    pub(super) fn name(self) -> String {
        self.stored.map_or_else(|| stat_label(self.stat), |stored| stored.label(""))
    }

    /// Returns the name of the column in `summary.csv`.
    pub(super) fn column(self) -> String {
        self.stored.map_or_else(|| format!("{POOLED_PREFIX}{}", self.metric().column()), Percentile::column_name)
    }

    pub(super) fn metric(self) -> Metric {
        match self.basis {
            PercentileBasis::Successes => Measure::Latency(self.class, self.stat).metric(),
            PercentileBasis::All => self.class.latency_metric(self.stat),
        }
    }

    /// Returns a setting's cell. If failures are ranked last, their rate replaces a latency that would be marked.
    pub(super) fn cell(self, setting: &Setting, window: &str, clients: &str) -> Cell {
        let query = scoped_query(self.metric(), window, clients);
        let cell = match (self.stored, self.basis) {
            (Some(stored), _) => setting.column_cell(&stored.column_name(), window),
            (None, PercentileBasis::Successes) => {
                setting.table_cell(Measure::Latency(self.class, self.stat), window, clients)
            }
            (None, PercentileBasis::All) => {
                let outcome = setting.outcome(window, clients);
                setting.complete(outcome.map(|outcome| outcome.tail_latency(self.class, self.stat)), &query)
            }
        };
        // A setting without these operations must not seem to have a latency of zero.
        if cell.value == Err(MissingReason::NoEvent) {
            return Cell::missing(MissingReason::NoData, cell.statistic);
        }
        let cell = with_table_mark(&setting.numbers, &query, setting.number, cell);
        match (self.basis, failure_mark(&cell)) {
            (PercentileBasis::All, Some(failed)) => Cell::from_failure_rate(failed),
            (PercentileBasis::All, None) | (PercentileBasis::Successes, _) => cell,
        }
    }
}
