//! The measures that a table of outcomes can show, with their headings and cell formats.

use dynamo_sim_campaign::harms::HarmKind;
use dynamo_sim_campaign::statistics::{Cell, MissingReason, Statistic};
use dynamo_sim_core::check::Query;
use dynamo_sim_core::measure::humanize::{compact_number, precise_percent, round_significant, with_commas};
use dynamo_sim_core::measure::{Metric, MetricOp, OpClass, Stat};
use dynamo_sim_plot::APPROXIMATE_MARK;
use dynamo_sim_results::outcomes::{CLASSES, OperationOutcome, Outcome, PERCENTILES, Window, sample_size};
use dynamo_sim_results::summary::SettingSummary;

use super::SheetColumn;
use crate::cell::{NO_DATA, RUNS_FAILED, cell_text, remarks_suffix};
use crate::harm_text::{AffectedRuns, format_per_run};
use crate::percentile::stat_label;

/// If all failure rates of a single run are below this, failures are shown as counts.
const MIN_DISPLAYED_RATE: f64 = 0.001;

/// The data behind one table row in one window.
#[derive(Clone, Copy)]
pub(super) enum RowSource<'a> {
    NoOperations,
    /// Every run of the setting ended with an error.
    Failed,
    Run(&'a Outcome),
    Setting(&'a Outcome, &'a SettingSummary),
}

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Measure {
    Count,
    FailedOperations,
    Failed(OpClass),
    Stale,
    Throughput,
    /// The latency of successful operations.
    Latency(OpClass, Stat),
    /// A percentile with failures ranked as the slowest, or the maximum if few operations fail.
    Tail(OpClass, Stat),
}

impl<'a> RowSource<'a> {
    pub(super) fn outcome(&self) -> Option<&'a Outcome> {
        match *self {
            RowSource::Run(outcome) | RowSource::Setting(outcome, _) => Some(outcome),
            RowSource::NoOperations | RowSource::Failed => None,
        }
    }

    fn runs(&self) -> usize {
        if let RowSource::Setting(_, setting) = self { setting.runs } else { 1 }
    }
}

/// Returns the measures of a table that shows these outcomes: harms, the throughput of a closed loop, and latencies.
pub(crate) fn all_measures(table: &[Outcome], shown: &[&Outcome]) -> Vec<Measure> {
    let mut measures = harm_measures(shown);
    if shown.iter().any(|outcome| outcome.throughput_per_s.is_some()) {
        measures.push(Measure::Throughput);
    }
    for class in operation_classes(shown) {
        measures.extend(latency_measures(table, shown, class));
    }
    measures
}

/// Returns the measures for the harms in `outcomes`. If one operation class fails, all classes are included, because
/// their zeros are informative too.
pub(super) fn harm_measures(outcomes: &[&Outcome]) -> Vec<Measure> {
    let mut harms = Vec::new();
    if outcomes.iter().any(|outcome| outcome.failed > 0 && outcome.operations.is_empty()) {
        // Early formats do not break down a group's operations by class.
        harms.push(Measure::FailedOperations);
    } else if outcomes.iter().any(|outcome| outcome.failed > 0) {
        harms.extend(operation_classes(outcomes).into_iter().map(Measure::Failed));
    }
    if outcomes.iter().any(|outcome| outcome.stale > 0) {
        harms.push(Measure::Stale);
    }
    harms
}

/// Returns the operation classes that occur in `outcomes`.
pub(super) fn operation_classes(outcomes: &[&Outcome]) -> Vec<OpClass> {
    CLASSES.into_iter().filter(|class| outcomes.iter().any(|outcome| outcome.operation(*class).is_some())).collect()
}

/// Returns the percentiles of `class` for which any `shown` outcome has enough samples. Adds the maximum if one of them
/// covers a fault but has too few samples for P99.
fn latency_measures(table: &[Outcome], shown: &[&Outcome], class: OpClass) -> Vec<Measure> {
    let mut stats = PERCENTILES.to_vec();
    if shown.iter().any(|outcome| sample_size::needs_maximum(table, outcome, class)) {
        stats.push(Stat::Max);
    }
    stats.retain(|stat| shown.iter().any(|outcome| outcome.latency(class, *stat).value.is_ok()));
    stats.into_iter().map(|stat| Measure::Latency(class, stat)).collect()
}

pub(crate) fn class_label(class: OpClass) -> String {
    class.as_str().replace('_', "-")
}

pub(crate) fn format_ms(ms: f64) -> String {
    compact_number(if ms < 1.0 { round_significant(ms, 3) } else { ms })
}

/// Marks a formatted count that was scaled up from a sample, unless it is zero or missing.
pub(super) fn mark_as_estimate(count: &mut String) {
    if count.starts_with(|first| matches!(first, '1'..='9')) {
        count.insert_str(0, APPROXIMATE_MARK);
    }
}

/// Returns whether failures are shown as counts, which is the case for a single run with very few failures.
fn shows_failure_counts(rows: &[RowSource<'_>]) -> bool {
    rows.iter().all(|row| match row {
        RowSource::Run(outcome) => {
            (outcome.failed as f64) < MIN_DISPLAYED_RATE * outcome.count as f64
                && outcome.operations.iter().all(|operations| operations.failure_rate() < MIN_DISPLAYED_RATE)
        }
        RowSource::Setting(..) => false,
        RowSource::NoOperations | RowSource::Failed => true,
    })
}

impl Measure {
    pub(crate) fn cell(self, outcome: &Outcome) -> Cell {
        match self {
            Measure::Count => Cell::new((outcome.count as f64, None), Statistic::Pooled),
            Measure::FailedOperations => outcome.harm(HarmKind::FailedOperations),
            Measure::Failed(class) => outcome.failure_rate(class),
            Measure::Stale => outcome.harm(HarmKind::StaleReads),
            Measure::Throughput => outcome.throughput(),
            Measure::Latency(class, stat) => outcome.latency(class, stat),
            Measure::Tail(class, Stat::Max) if outcome.marked_failure_rate(class).is_none() => {
                outcome.latency(class, Stat::Max)
            }
            Measure::Tail(class, stat) => outcome.tail_latency(class, stat),
        }
    }

    /// Returns the cell for a sweep setting, which knows whether its configuration rules out stale reads.
    pub(crate) fn setting_cell(self, outcome: &Outcome, setting: &SettingSummary) -> Cell {
        let cell = self.cell(outcome);
        if self == Measure::Stale { setting.annotate_harm_zero(HarmKind::StaleReads, cell) } else { cell }
    }

    pub(crate) fn affected_runs(self, outcome: &Outcome, runs: usize) -> Option<AffectedRuns> {
        let harmed = match self {
            Measure::FailedOperations => outcome.runs_with_failures,
            Measure::Failed(class) => outcome.operation(class)?.runs_with_failures,
            Measure::Stale => outcome.runs_with_stale_reads,
            Measure::Count | Measure::Throughput | Measure::Latency(..) | Measure::Tail(..) => return None,
        };
        AffectedRuns::new(harmed as usize, runs)
    }

    /// Returns the subject of the heading, such as `get`, and the rest of it.
    fn heading(self) -> (String, String) {
        match self {
            Measure::Count => (String::new(), "ops".into()),
            Measure::FailedOperations => ("failed".into(), "ops".into()),
            Measure::Failed(class) => ("failed".into(), class_label(class) + "s"),
            Measure::Stale => (String::new(), "stale reads".into()),
            Measure::Throughput => (String::new(), "ops/s".into()),
            Measure::Latency(class, stat) | Measure::Tail(class, stat) => (class_label(class), stat_label(stat)),
        }
    }

    /// Returns a name such as `get P99`.
    pub(crate) fn label(self) -> String {
        let (subject, name) = self.heading();
        format!("{subject} {name}").trim_start().into()
    }

    /// Returns the operations and the statistic of a latency.
    pub(crate) fn latency(self) -> Option<(OpClass, Stat)> {
        match self {
            Measure::Latency(class, stat) | Measure::Tail(class, stat) => Some((class, stat)),
            _ => None,
        }
    }

    /// Builds a column. `is_sampled` means that some runs simulated only a sample of their operations.
    pub(super) fn column(self, rows: &[RowSource<'_>], is_sampled: bool) -> SheetColumn {
        let (subject, mut name) = self.heading();
        if self == Measure::Count && rows.iter().any(|row| row.runs() > 1) {
            name += " per run";
        }
        let mut column = SheetColumn {
            subject,
            name: vec![name],
            queries: self.queries(&Vec::from_iter(rows.iter().filter_map(RowSource::outcome))),
            ..self.headless_column(rows)
        };
        let has_counts = self == Measure::Count || matches!(self, Measure::Failed(_)) && shows_failure_counts(rows);
        if is_sampled && has_counts {
            for (text, row) in column.cells.iter_mut().zip(rows) {
                // Of the settings of a sweep, only those that simulated their full load have latencies.
                if row.outcome().is_some_and(|outcome| !outcome.operations.iter().any(OperationOutcome::has_latencies))
                {
                    mark_as_estimate(text);
                }
            }
        }
        column
    }

    /// Builds a column without a heading.
    pub(super) fn headless_column(self, rows: &[RowSource<'_>]) -> SheetColumn {
        let mut column = SheetColumn::default();
        let as_counts = shows_failure_counts(rows);
        for row in rows {
            self.push_cell(&mut column, row, as_counts);
        }
        column
    }

    fn push_cell(self, column: &mut SheetColumn, row: &RowSource<'_>, as_counts: bool) {
        let (outcome, cell) = match *row {
            RowSource::NoOperations => return column.push(NO_DATA.into(), None),
            RowSource::Failed => return column.push(RUNS_FAILED.into(), None),
            RowSource::Run(outcome) => (outcome, self.cell(outcome)),
            RowSource::Setting(outcome, setting) => (outcome, self.setting_cell(outcome, setting)),
        };
        match (self, cell.value) {
            (Measure::Tail(..), Err(MissingReason::TooManyFailures)) => column.push(cell_text(&cell, &format_ms), None),
            // The legend gives the reason.
            (_, Err(_)) => column.push(NO_DATA.into(), None),
            (Measure::Count, Ok(operations)) => column.push(format_per_run(operations, row.runs()), None),
            (Measure::Throughput, Ok(rate)) => column.push(compact_number(rate), Some(rate)),
            (Measure::Latency(..) | Measure::Tail(..), Ok(ms)) => {
                let remarks = remarks_suffix(&cell, &format_ms);
                column.push(format_ms(ms) + &remarks, remarks.is_empty().then_some(ms));
            }
            (_, Ok(0.0)) => column.push(cell_text(&cell, &compact_number), None),
            (Measure::Failed(class), Ok(_)) if as_counts => {
                let failed = outcome.operation(class).map_or(0, |operations| operations.failed);
                column.push_harm(with_commas(failed), None, None);
            }
            (Measure::FailedOperations | Measure::Failed(_) | Measure::Stale, Ok(fraction)) => {
                column.push_harm(precise_percent(fraction), Some(fraction), self.affected_runs(outcome, row.runs()));
            }
        }
    }

    /// Returns the queries with which a user can request this measure of `outcomes`.
    pub(crate) fn queries(self, outcomes: &[&Outcome]) -> Vec<Query> {
        let mut queries = Vec::new();
        let mut scopes = Vec::new();
        for outcome in outcomes {
            if scopes.contains(&(outcome.window, &outcome.clients)) {
                continue;
            }
            scopes.push((outcome.window, &outcome.clients));
            for metric in self.metrics(outcome.window, outcomes) {
                queries.push(Query { metric, narrow: outcome.window.to_filter(&outcome.clients) });
            }
        }
        queries
    }

    /// Returns the metric behind this measure. For failures, it is the success rate.
    pub(crate) fn metric(self) -> Metric {
        match self {
            Measure::Count => Metric::Count(MetricOp::Ops),
            Measure::FailedOperations => Metric::Success(MetricOp::Ops),
            Measure::Failed(class) => class.success_metric(),
            Measure::Stale => Metric::StaleFraction,
            Measure::Throughput => Metric::Throughput(MetricOp::Ops),
            Measure::Latency(class, stat) | Measure::Tail(class, stat @ Stat::Max) => {
                class.single_op().map_or(class.latency_metric(stat), |op| Metric::LatencyOk(op, stat))
            }
            Measure::Tail(class, stat) => class.latency_metric(stat),
        }
    }

    /// Returns the metrics whose values this measure's cells show in `window`.
    fn metrics(self, window: Window, outcomes: &[&Outcome]) -> Vec<Metric> {
        match self {
            Measure::Count
            | Measure::FailedOperations
            | Measure::Failed(_)
            | Measure::Throughput
            | Measure::Tail(..) => {
                vec![self.metric()]
            }
            Measure::Stale => vec![self.metric(), Metric::StaleReads],
            Measure::Latency(class, stat) => {
                let mut metrics: Vec<_> = class.single_op().map(|op| Metric::LatencyOk(op, stat)).into_iter().collect();
                let in_window = outcomes.iter().filter(|outcome| outcome.window == window);
                if in_window.filter_map(|outcome| outcome.operation(class)).all(|operations| operations.failed == 0) {
                    metrics.push(class.latency_metric(stat));
                }
                metrics
            }
        }
    }
}
