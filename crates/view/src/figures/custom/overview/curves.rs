//! Selects the columns of a sweep's tables that the overview draws.

use dynamo_sim_campaign::harms::CheckHarmKindExt;
use std::collections::BTreeSet;

use dynamo_sim_campaign::harms::CheckHarmKind;
use dynamo_sim_campaign::statistics::{Cell, MissingReason, Statistic};
use dynamo_sim_core::check::{Query, QueryFilter};
use dynamo_sim_core::measure::{Metric, MetricOp, OpClass, Stat, Unit};
use dynamo_sim_plot::Style;
use dynamo_sim_results::is_seen_by_clients;
use dynamo_sim_results::outcomes::{ALL_CLIENTS, CLASSES, Outcome, PERCENTILES, Window, needs_maximum, windows};
use dynamo_sim_scenario::show::{DataSource, PlottedQuantity};

use super::ranking::Relevance;
use crate::cell::cells_agree;
use crate::columns::metrics::{do_failed_writes_explain_sync, second_table, unequal_runs_note};
use crate::figures::common::{SERIES_MAX, uppercase_first};
use crate::figures::metric_labels::QuantityLabels;
use crate::figures::settings::Settings;
use crate::outcome_tables::by_setting::row_outcomes;
use crate::outcome_tables::measure::{Measure, add_p90, all_measures, class_label};
use crate::outcome_tables::selection::{MAX_SHOWN_SETTINGS, shown_settings};
use crate::outcome_tables::{DetailLevel, run_harms};
use crate::percentile::stat_label;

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
    /// Whether `quantity` describes the curve. It always covers all clients, since runs need not store it for a group.
    pub covers_all_clients: bool,
    /// For a column of the first table, its cell for each setting.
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
            covers_all_clients: true,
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

/// Returns a curve for each column of the tables that differs, in each window.
pub(super) fn select(settings: &Settings) -> Vec<Curve> {
    let table = &settings.files.values.outcomes;
    let windows = windows(table);
    let mut rows = row_outcomes(&settings.files.values);
    let numbers: BTreeSet<_> = settings.list.iter().map(|setting| setting.number).collect();
    rows.retain(|outcome| numbers.contains(&outcome.setting));
    // The lines can stand for clients only if no second axis needs them.
    if settings.axes.len() > 1 || client_names(&rows).len() > SERIES_MAX {
        rows.retain(|outcome| outcome.covers_all_clients());
    }
    let clients = client_names(&rows);
    let shown: Vec<_> = rows.iter().copied().filter(|outcome| windows.contains(&outcome.window)).collect();

    let mut measures = all_measures(table, &shown);
    // Every pair is examined, so a long sweep is represented by the settings in its table.
    if settings.list.len() > MAX_SHOWN_SETTINGS {
        let listed = shown_settings(&settings.files.values, DetailLevel::Standard);
        rows.retain(|outcome| listed.contains(&outcome.setting));
    }
    add_p90(&mut measures, &rows);
    let queries: Vec<_> = measures.iter().flat_map(|measure| measure.queries(&shown)).collect();
    measures.retain(|measure| is_drawn(settings, *measure, &shown));

    let mut curves = Vec::new();
    for &measure in &measures {
        // If the lines stand for clients or the values of a second axis, each measure needs a panel of its own.
        let sharing = measures.iter().filter(|other| may_share_panel(measure, **other)).count();
        let shares_panel = sharing > 1 && settings.axes.len() == 1 && clients.len() == 1;
        for &window in &windows {
            for (index, &name) in clients.iter().enumerate() {
                let has_rows = shown.iter().any(|outcome| outcome.window == window && outcome.clients == name);
                if name != ALL_CLIENTS && !has_rows {
                    continue;
                }
                let mut curve = outcome_curve(measure, window, shares_panel);
                curve.table_cells = Some(table_cells(settings, measure, window, name));
                if name != ALL_CLIENTS {
                    curve = Curve { line_name: name.into(), style: index - 1, covers_all_clients: false, ..curve };
                } else if clients.len() > 1 {
                    curve.line_name = "all clients".into();
                }
                curves.push(curve);
            }
        }
    }

    for (quantity, relevance) in whole_run_quantities(settings, &queries) {
        let label = quantity.axis().label;
        curves.push(Curve { relevance, ..Curve::new(Window::Whole, quantity, label) });
    }
    curves
}

/// Returns notes on what the drawn `curves` lack.
pub(super) fn notes(settings: &Settings, curves: &[Curve]) -> Vec<String> {
    let mut notes = latency_notes(settings, curves);
    if curves.iter().any(|curve| matches!(curve.quantity.metric(), Some(Metric::SyncTime | Metric::SyncKeysBehind))) {
        notes.extend(unequal_runs_note(&settings.files.values).map(|note| uppercase_first(note) + "."));
    }
    notes
}

/// Returns `ALL_CLIENTS`, followed by the groups and regions among `rows`.
fn client_names<'a>(rows: &[&'a Outcome]) -> Vec<&'a str> {
    let mut names = vec![ALL_CLIENTS];
    for outcome in rows {
        if !names.contains(&outcome.clients.as_str()) {
            names.push(&outcome.clients);
        }
    }
    names
}

fn table_cells(settings: &Settings, measure: Measure, window: Window, clients: &str) -> Vec<Cell> {
    let missing = Cell::missing(MissingReason::NoData, Statistic::Pooled);
    settings.list.iter().map(|setting| setting.table_value(measure, window.key(), clients).unwrap_or(missing)).collect()
}

/// Returns whether a measure differs between any two of the `shown` outcomes. One that differs only between the phases
/// is drawn too, because it shows what no setting cures.
fn is_drawn(settings: &Settings, measure: Measure, shown: &[&Outcome]) -> bool {
    match (measure, settings.request.percentile) {
        (Measure::Latency(_, stat), Some(requested)) => stat.word() == requested && differs(measure, shown),
        (Measure::Latency(class, Stat::Max), None) => does_maximum_differ(class, shown),
        // The maximum stands in for a missing P99, so the P99 is drawn beside it where it is known.
        (Measure::Latency(class, Stat::P99), None) => {
            let has_maximum =
                shown.iter().any(|outcome| needs_maximum(&settings.files.values.outcomes, outcome, class));
            differs(measure, shown) || has_maximum && does_maximum_differ(class, shown)
        }
        _ => differs(measure, shown),
    }
}

fn differs(measure: Measure, outcomes: &[&Outcome]) -> bool {
    let mut cells: Vec<_> = outcomes.iter().map(|outcome| measure.cell(outcome)).collect();
    cells.retain(|cell| cell.value.is_ok());
    !cells_agree(&cells)
}

/// Returns whether the maximum differs within a phase, or is twice as high as before the fault. A smaller change between
/// the phases follows from chance and from their lengths.
fn does_maximum_differ(class: OpClass, shown: &[&Outcome]) -> bool {
    let measure = Measure::Latency(class, Stat::Max);
    let in_window = |window| Vec::from_iter(shown.iter().copied().filter(|outcome| outcome.window == window));
    let highest = |outcomes: &[&Outcome]| {
        outcomes.iter().filter_map(|outcome| measure.cell(outcome).value.ok()).fold(0.0, f64::max)
    };
    let phases = [Window::Before, Window::During, Window::After];
    phases.into_iter().any(|window| differs(measure, &in_window(window)))
        || highest(shown) > 2.0 * highest(&in_window(Window::Before))
}

fn may_share_panel(measure: Measure, other: Measure) -> bool {
    match (measure, other) {
        (Measure::Failed(_), Measure::Failed(_)) => true,
        (Measure::Latency(class, _), Measure::Latency(other_class, _)) => class == other_class,
        _ => false,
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
        Measure::Latency(class, stat) => {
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
    if has_gap(MissingReason::TooManyFailures) {
        notes
            .push("Latencies cover only successful operations, and are not drawn where most operations failed.".into());
    } else if !cells.is_empty() && outcomes.any(|outcome| outcome.failed > 0) {
        notes.push("Latencies cover only successful operations.".into());
    }
    if has_gap(MissingReason::TooFewSamples) {
        notes.push("A percentile is not drawn where it has too few samples.".into());
    }
    notes
}

/// Returns the harms that are counted per run, and the columns of the second table that differ. `displayed` lists the
/// queries of the first table.
fn whole_run_quantities(settings: &Settings, displayed: &[Query]) -> Vec<(PlottedQuantity, Relevance)> {
    let sweep = &settings.files.values;
    let mut quantities = Vec::new();
    for kind in run_harms::seen(sweep) {
        let is_rate = kind == CheckHarmKind::LostWrites;
        let metric = if is_rate { Metric::LostFraction } else { kind.declaration().metric.clone() };
        let quantity = PlottedQuantity::new(DataSource::Metric(metric), QueryFilter::default());
        quantities.push((quantity, Relevance::SeenByClients));
    }

    let hides_sync = do_failed_writes_explain_sync(sweep);
    for column in second_table(sweep, displayed) {
        let Some(query) = column.query().filter(|query| !displayed.contains(query)) else { continue };
        let relevance = if column.asked || column.limit.is_some() {
            Relevance::Requested
        } else if is_seen_by_clients(&query.metric) {
            Relevance::SeenByClients
        } else {
            Relevance::Internal
        };
        let quantity = PlottedQuantity::new(DataSource::Metric(query.metric), query.narrow);
        let cells: Vec<_> = settings.list.iter().map(|setting| column.cell(setting.number)).collect();
        let is_misleading = hides_sync && column.is_about_recovery();
        if !cells_agree(&cells) && !is_misleading && quantities.iter().all(|(known, _)| *known != quantity) {
            quantities.push((quantity, relevance));
        }
    }
    quantities
}
