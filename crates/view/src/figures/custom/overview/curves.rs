//! Turns the columns of a sweep's tables into the curves of the overview.

use dynamo_sim_campaign::harms::{CheckHarmKind, CheckHarmKindExt};
use dynamo_sim_campaign::statistics::{Cell, MissingReason, Statistic};
use dynamo_sim_core::check::{Query, QueryFilter};
use dynamo_sim_core::measure::humanize::{compact_number, precise_percent};
use dynamo_sim_core::measure::{Metric, MetricOp, Stat, Unit};
use dynamo_sim_plot::Style;
use dynamo_sim_results::Column;
use dynamo_sim_results::outcomes::{ALL_CLIENTS, CLASSES, Outcome, PERCENTILES, Window};
use dynamo_sim_scenario::show::{DataSource, PlottedQuantity};

use super::ranking::Relevance;
use crate::cell::cells_agree;
use crate::columns::measures::{differs, differs_from_before, in_window, values};
use crate::columns::metrics::is_seen_by_clients;
use crate::figures::common::uppercase_first;
use crate::figures::metric_labels::QuantityLabels;
use crate::figures::settings::Settings;
use crate::outcome_tables::measure::{Measure, class_label, format_ms};
use crate::outcome_tables::metrics::describe_unchanged;
use crate::outcome_tables::run_harms;
use crate::percentile::stat_label;
use crate::sync_notes::{do_failed_writes_explain_sync, unequal_runs_note};

/// The style of a line that is alone in its panel: black and solid, with circles.
const PLAIN_STYLE: Style = Style::new([6, 0, 0]);
/// P90 is rarely drawn, so it takes none of the usual styles.
const P90_STYLE: Style = Style::new([6, 3, 3]);

/// One column of the tables in one window.
pub(super) struct Curve {
    pub window: Window,
    pub quantity: PlottedQuantity,
    /// The label of the vertical axis. Curves with the same label share a scale, and in one window a panel.
    pub axis_label: String,
    /// The name that distinguishes the curve from others in its panel; empty if there are none.
    pub line_name: String,
    pub style: usize,
    /// For a client outcome, its cell for each setting.
    pub table_cells: Option<Vec<Cell>>,
    pub relevance: Relevance,
}

impl Curve {
    fn new(window: Window, quantity: PlottedQuantity, axis_label: String) -> Curve {
        Curve {
            window,
            quantity,
            axis_label,
            line_name: String::new(),
            style: PLAIN_STYLE.index(),
            table_cells: None,
            relevance: Relevance::SeenByClients,
        }
    }

    /// Returns the cell of each setting.
    pub(super) fn cells(&self, settings: &Settings) -> Vec<Cell> {
        match (&self.table_cells, self.quantity.metric()) {
            (Some(cells), _) => cells.clone(),
            (None, Some(metric)) => {
                let query = Query { metric: metric.clone(), narrow: self.quantity.narrow.clone() };
                settings.list.iter().map(|setting| settings.numbers.cell(&query, setting.number)).collect()
            }
            (None, None) => Vec::new(),
        }
    }
}

/// The curves of the columns that differ, and a phrase with the value of each other column.
#[derive(Default)]
pub(super) struct Curves {
    pub curves: Vec<Curve>,
    pub unchanged: Vec<String>,
}

impl Curves {
    pub(super) fn new(settings: &Settings) -> Curves {
        let mut curves = Curves::default();
        for column in &settings.columns.named {
            curves.add_column(settings, column, Relevance::Requested);
        }
        curves.add_measures(settings);
        for kind in run_harms::seen(&settings.files.values) {
            let is_rate = kind == CheckHarmKind::LostWrites;
            let metric = if is_rate { Metric::LostFraction } else { kind.declaration().metric.clone() };
            curves.add_query(Query { metric, narrow: QueryFilter::default() }, Relevance::SeenByClients);
        }

        let hides_sync = do_failed_writes_explain_sync(&settings.files.values);
        for column in settings.columns.others.iter().chain(&settings.columns.unchanged) {
            if !(hides_sync && column.is_about_recovery()) {
                let is_seen = is_seen_by_clients(column);
                curves.add_column(
                    settings,
                    column,
                    if is_seen { Relevance::SeenByClients } else { Relevance::Internal },
                );
            }
        }
        curves
    }

    fn add_column(&mut self, settings: &Settings, column: &Column, relevance: Relevance) {
        let cells: Vec<_> = settings.list.iter().map(|setting| column.cell(setting.number)).collect();
        if cells_agree(&cells) {
            let (name, value) = describe_unchanged(column, cells);
            self.unchanged.push(format!("{name} {value}"));
        } else if let Some(query) = column.query() {
            self.add_query(query, relevance);
        }
    }

    fn add_query(&mut self, query: Query, relevance: Relevance) {
        let quantity = PlottedQuantity::new(DataSource::Metric(query.metric), query.narrow);
        if self.curves.iter().all(|curve| curve.quantity != quantity) {
            let label = quantity.axis().label;
            self.curves.push(Curve { relevance, ..Curve::new(Window::Whole, quantity, label) });
        }
    }

    fn add_measures(&mut self, settings: &Settings) {
        let mut rows = settings.columns.rows.clone();
        rows.retain(|outcome| settings.find(outcome.setting).is_some());
        let mut drawn = Vec::new();
        for measure in requested_measures(settings) {
            // The whole run only stands in for phases that have too few samples.
            let mut windows = settings.columns.windows.clone();
            let (whole, phases): (Vec<_>, Vec<_>) = rows.iter().partition(|outcome| outcome.window == Window::Whole);
            let has_phases = !values(measure, &phases).is_empty();
            windows.retain(|window| (*window != Window::Whole) == has_phases);
            let rows = if has_phases { phases } else { whole };
            if is_drawn(settings, measure, &rows) {
                drawn.push((measure, windows));
            } else {
                self.unchanged.extend(describe_range(measure, &values(measure, &rows)));
            }
        }

        for (measure, windows) in &drawn {
            // If the lines stand for the values of a second axis, each measure needs a panel of its own.
            let sharing = drawn.iter().filter(|(other, _)| may_share_panel(*measure, *other)).count();
            for &window in windows {
                let curve = outcome_curve(*measure, window, sharing > 1 && settings.axes.len() == 1);
                if self.curves.iter().all(|named| named.quantity != curve.quantity || window != Window::Whole) {
                    self.curves.push(Curve { table_cells: Some(table_cells(settings, *measure, window)), ..curve });
                }
            }
        }
    }
}

/// Returns the measures of the tables. `--percentile` replaces their percentiles.
fn requested_measures(settings: &Settings) -> Vec<Measure> {
    let requested = PERCENTILES.into_iter().find(|stat| Some(stat.word()) == settings.request.percentile);
    let with_percentile = |measure: &Measure| match (*measure, requested) {
        (Measure::Latency(class, _), Some(stat)) => Measure::Latency(class, stat),
        (Measure::Tail(class, _), Some(stat)) => Measure::Tail(class, stat),
        (other, _) => other,
    };
    let mut measures: Vec<_> = settings.columns.measures.iter().map(with_percentile).collect();
    measures.dedup();
    measures.retain(|measure| *measure != Measure::Count);
    measures
}

/// Formats a phrase such as `get P50 1.77–1.78 ms`, if there are any `values`.
fn describe_range(measure: Measure, values: &[f64]) -> Option<String> {
    let (format, unit): (fn(f64) -> String, _) = match measure {
        Measure::Latency(..) | Measure::Tail(..) => (format_ms, " ms"),
        Measure::Count | Measure::Throughput => (compact_number, ""),
        Measure::FailedOperations | Measure::Failed(_) | Measure::Stale => (precise_percent, ""),
    };
    let mut ends =
        vec![format(values.iter().copied().reduce(f64::min)?), format(values.iter().copied().reduce(f64::max)?)];
    ends.dedup();
    Some(format!("{} {}{unit}", measure.label(), ends.join("–")))
}

/// Returns notes on what the drawn `curves` lack.
pub(super) fn notes(settings: &Settings, curves: &[Curve]) -> Vec<String> {
    let mut notes = latency_notes(settings, curves);
    if do_failed_writes_explain_sync(&settings.files.values)
        && settings.columns.others.iter().any(|column| column.is_about_recovery())
    {
        notes.push("Recovery is in the sweep's table, but not drawn: failed writes leave less to sync.".into());
    }
    if curves.iter().any(|curve| matches!(curve.quantity.metric(), Some(Metric::SyncTime | Metric::SyncKeysBehind))) {
        notes.extend(unequal_runs_note(&settings.files.values).map(|note| uppercase_first(note) + "."));
    }
    notes
}

fn table_cells(settings: &Settings, measure: Measure, window: Window) -> Vec<Cell> {
    let missing = Cell::missing(MissingReason::NoData, Statistic::Pooled);
    settings
        .list
        .iter()
        .map(|setting| setting.table_value(measure, window.key(), ALL_CLIENTS).unwrap_or(missing))
        .collect()
}

/// Returns whether a measure differs between any two `rows`. One that differs only between the phases is drawn too,
/// because it shows what no setting cures, and so is one that only some settings have.
fn is_drawn(settings: &Settings, measure: Measure, rows: &[&Outcome]) -> bool {
    let is_partly_missing = |window: &Window| {
        let rows = in_window(rows, *window);
        (1..rows.len()).contains(&values(measure, &rows).len())
    };
    match measure.latency() {
        _ if settings.columns.windows.iter().any(is_partly_missing) => true,
        // A small change of a maximum between the phases follows from chance and from their lengths.
        Some((_, Stat::Max)) => {
            settings.columns.windows.iter().any(|window| differs(measure, &in_window(rows, *window)))
                || rows.iter().any(|row| differs_from_before(&settings.files.values.outcomes, row, measure))
        }
        _ => differs(measure, rows),
    }
}

fn may_share_panel(measure: Measure, other: Measure) -> bool {
    match (measure, other) {
        (Measure::Failed(_), Measure::Failed(_)) => true,
        _ => measure.latency().zip(other.latency()).is_some_and(|(own, other)| own.0 == other.0),
    }
}

fn outcome_curve(measure: Measure, window: Window, shares_panel: bool) -> Curve {
    let curve = |source, label: &str| {
        Curve::new(window, PlottedQuantity::new(source, window.to_filter(ALL_CLIENTS)), uppercase_first(label))
    };
    match measure {
        Measure::Count => curve(DataSource::Metric(measure.metric()), "operations"),
        Measure::FailedOperations => curve(DataSource::Failures(MetricOp::Ops.into()), "failed operations"),
        Measure::Stale => curve(DataSource::Metric(measure.metric()), "stale reads"),
        Measure::Throughput => curve(DataSource::Metric(measure.metric()), "throughput (ops/s)"),
        Measure::Failed(class) => {
            let line_name = class_label(class) + "s";
            if !shares_panel {
                return curve(DataSource::Failures(class), &format!("failed {line_name}"));
            }
            // One legend has both the operations and the percentiles, whose styles come first.
            let style = PERCENTILES.len() + 1 + CLASSES.iter().take_while(|other| **other != class).count();
            Curve { line_name, style, ..curve(DataSource::Failures(class), "failed operations") }
        }
        Measure::Latency(class, stat) | Measure::Tail(class, stat) => {
            let source = DataSource::Metric(measure.metric());
            if !shares_panel {
                return curve(source, &format!("{} {} (ms)", class_label(class), stat_label(stat)));
            }
            let style = match stat {
                Stat::P90 => P90_STYLE.index(),
                _ => PERCENTILES.iter().take_while(|other| **other != stat).count(),
            };
            Curve {
                line_name: stat_label(stat),
                style,
                ..curve(source, &format!("{} latency (ms)", class_label(class)))
            }
        }
    }
}

fn latency_notes(settings: &Settings, curves: &[Curve]) -> Vec<String> {
    let latencies = curves.iter().filter(|curve| curve.quantity.unit() == Unit::Ms);
    let cells: Vec<_> = latencies.flat_map(|curve| curve.table_cells.iter().flatten()).collect();
    let mut outcomes = settings.list.iter().flat_map(|setting| setting.outcomes);
    let has_gap = |reason| cells.iter().any(|cell| cell.value == Err(reason));

    let mut notes = Vec::new();
    let has_failures = !cells.is_empty() && outcomes.any(|outcome| outcome.failed > 0);
    if has_failures && settings.columns.grids.is_some() {
        notes.push(
            "Percentiles rank failures as the slowest, and are not drawn where too many operations failed.".into(),
        );
    } else if has_gap(MissingReason::TooManyFailures) {
        notes
            .push("Latencies cover only successful operations, and are not drawn where most operations failed.".into());
    } else if has_failures {
        notes.push("Latencies cover only successful operations.".into());
    }
    if has_gap(MissingReason::TooFewSamples) {
        notes.push("A percentile is not drawn where it has too few samples.".into());
    }
    notes
}
