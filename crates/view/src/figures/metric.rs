//! Builds the standard single-metric figures: convergence, balance, and metrics with expectations.

use super::common::{self, distinct, metric_axis, sanitize_file_name, series, unfinished_estimate};
use super::criteria::metric_bar;
use super::harms::{harm_kind_for_column, unseen_zero_note};
use super::levels::Parameter;
use super::numeric_axis::NumericAxis;
use super::settings::{Setting, Settings};
use super::{Request, custom};
use crate::campaign::harms::HarmKind;
use crate::figures::metric_labels::QuantityLabels;
use crate::measure::Metric;
use crate::plot::Drawing;
use crate::plot::figure::{Axis, Figure, NumberFormat, Panel, Point, Scale, SeriesStyle};
use crate::results::lookup::{Cell, LookupError, MissingReason};
use crate::results::reader::SweepFiles;
use crate::scenario::show::custom_figure::PlottedQuantity;

/// The maximum number of figures that are added for metrics whose values vary with the settings.
const LEADING_FIGURES_MAX: usize = 2;
/// The maximum number of automatic figures for metrics with expectations.
const EXPECTATION_FIGURES_MAX: usize = 6;

/// Plots metric `y` against an axis or another metric, with one colour per value of the axis `by`.
///
/// # Errors
/// Fails if a metric or axis is unknown, suggesting the nearest name.
pub fn against(sweep: &SweepFiles, y: &str, x: &str, by: Option<&str>) -> Result<Figure, String> {
    custom::chart(&Settings::new(sweep, &Request::default()), y, x, by).map_err(|error| match error {
        LookupError::InvalidQuery(error) => error.into(),
        LookupError::Unreadable(error) => error.into(),
    })
}

/// Suggests a custom figure for results that have no standard figure.
#[cfg(not(target_family = "wasm"))]
pub fn custom_figure_hint(results: &crate::results::reader::Results) -> String {
    let crate::results::reader::Results::Sweep(sweep) = results else { return "this run has no data to plot".into() };
    let request = Request::default();
    let settings = Settings::new(sweep, &request);
    let differs = |metric: &String| {
        let mut values = settings.list.iter().filter_map(|setting| setting.column_cell(metric, "all").value.ok());
        values.next().is_some_and(|first| values.any(|value| value != first))
    };
    let options =
        settings.numbers.column_names().into_iter().filter(differs).take(4).map(|metric| format!(" --y {metric}"));
    match options.collect::<String>().as_str() {
        "" => "no metric differs between settings".into(),
        options => format!("to plot the metrics that differ between settings, use{options}"),
    }
}

fn parse_finite(text: &str) -> Option<f64> {
    text.parse().ok().filter(|value: &f64| value.is_finite())
}

/// Chooses a logarithmic scale if the values span more than a decade.
pub(super) fn choose_scale(values: impl Iterator<Item = f64> + Clone) -> Scale {
    let min = values.clone().fold(f64::INFINITY, f64::min);
    let max = values.fold(0.0, f64::max);
    if min > 0.0 && max / min > 10.0 { Scale::Log } else { Scale::Linear }
}

/// Chooses the scale for a sweep axis: logarithmic only if that also narrows the widest gap between its values.
pub(super) fn choose_sweep_axis_scale(values: impl Iterator<Item = f64> + Clone) -> Scale {
    let mut sorted = Vec::from_iter(values.clone());
    sorted.sort_by(f64::total_cmp);
    let widest_gap = |transform: fn(f64) -> f64| {
        let gaps = sorted.windows(2).map(|pair| transform(pair[1]) - transform(pair[0]));
        gaps.clone().fold(0.0, f64::max) / gaps.sum::<f64>()
    };
    match choose_scale(values) {
        Scale::Log if widest_gap(crate::kernel::math::ln) < widest_gap(|value| value) => Scale::Log,
        _ => Scale::Linear,
    }
}

/// Plots one metric, with one row per setting.
pub(super) fn figure_by_setting(settings: &Settings, column: &str) -> Option<Figure> {
    dot_plot(settings, column, |_, _| true)
}

/// Plots one row and dot per setting. A setting without a value gets a note that says why, and an arrow if it is an
/// unfinished duration, but only if `is_explained` returns true for it.
fn dot_plot(settings: &Settings, column: &str, is_explained: fn(&Setting, &Cell) -> bool) -> Option<Figure> {
    let y = settings.name_axis()?;
    let quantity = PlottedQuantity::from_name(column, &[]).ok()?;
    let metric = quantity.metric()?;
    let cells: Vec<_> = settings.list.iter().map(|setting| (setting, setting.cell(metric.clone(), "all"))).collect();
    let mut points = Vec::new();
    for (row, (setting, cell)) in cells.iter().enumerate() {
        let point = Point { y: row as f64, ..setting.point() };
        if let Some((x, x_interval)) = cell.estimate() {
            points.push(Point { x, x_interval, is_x_approximate: cell.is_approximate, ..point });
        } else if let Some((x, x_interval)) = unfinished_estimate(cell)
            && is_explained(setting, cell)
        {
            points.push(Point { x, x_interval, label: Some(metric_bar(cell, quantity.unit()).text), ..point });
        }
    }
    let dots: Vec<_> = points.iter().filter(|point| point.x.is_finite()).collect();
    if dots.is_empty() && !cells.iter().any(|(_, cell)| cell.value == Err(MissingReason::TooManyFailures)) {
        return None;
    }
    let marks = cells
        .iter()
        .filter(|(setting, cell)| is_explained(setting, cell))
        .map(|(setting, cell)| (settings.label(setting), *cell));
    let mut notes = custom::notes::point_notes(&quantity, &Vec::from_iter(marks));
    notes.extend(unseen_zero_note(&Vec::from_iter(&settings.list), harm_kind_for_column(column).as_slice()));
    let mut x = Axis { scale: choose_sweep_axis_scale(dots.iter().map(|point| point.x)), ..quantity.axis() };
    // An unfinished duration is drawn as an arrow at the edge. Start the axis at 0, because on an axis that spans only
    // the dots, the arrow would seem close to them.
    if dots.len() < points.len() && x.scale == Scale::Linear {
        x.least = Some(0.0);
    }
    Some(Figure {
        name: sanitize_file_name(column),
        title: format!("{} by {}", quantity.axis().label, settings.varied_axes_label()),
        about: settings.subtitle(&settings.describe_statistic(cells.iter().map(|(_, cell)| cell))),
        x,
        panels: vec![Panel { title: String::new(), y, series: vec![series("", 0, SeriesStyle::Dots, points)] }],
        shades: Vec::new(),
        notes,
    })
}

/// Plots each setting's time from the last write or the end of a fault until all replicas agree.
pub(super) fn convergence_figure(settings: &Settings) -> Option<Figure> {
    const TIME: &str = "convergence.time_ms";
    // A run without writes after a fault has a convergence time of 0, which is not worth a figure.
    settings.numbers.column(TIME, "all").iter().find(|time| time.magnitude() > Some(0.0))?;
    fn is_truncated(setting: &Setting, time: &Cell) -> bool {
        setting.stored.lacks_settle && time.value == Err(MissingReason::NeverEnded)
    }
    let mut figure = dot_plot(settings, TIME, |setting, time| !is_truncated(setting, time))?;
    if settings.list.iter().any(|setting| is_truncated(setting, &setting.cell(Metric::ConvergenceTime, "all"))) {
        if !settings.request.includes_sparse {
            return None;
        }
        figure.notes.insert(
            0,
            "Convergence cannot be measured without `settle`, because the run ends while its last writes are in \
                 flight."
                .into(),
        );
    }
    figure.name = "convergence".into();
    figure.title = "Time from the last write or fault until all replicas agree".into();
    add_recovery(settings, &mut figure);
    Some(figure)
}

/// Returns the column for the time that replicas take to catch up after a fault, if any.
fn recovery_column(settings: &Settings) -> Option<String> {
    let sweep = &settings.files.values;
    let columns = sweep.mechanisms.iter().chain(&sweep.columns).filter(|column| column.is_recovery_time());
    columns.filter_map(|column| column.query()).map(|query| query.metric.column()).next()
}

/// Adds the recovery time to the convergence figure. If writes continue after a fault, convergence only measures how
/// fast the last write spreads, however long the recovery took.
fn add_recovery(settings: &Settings, figure: &mut Figure) {
    let Some(mut recovery) = recovery_column(settings).and_then(|column| figure_by_setting(settings, &column)) else {
        return;
    };
    let panel_series = &mut figure.panels[0].series;
    panel_series[0].name = "after writes".into();
    panel_series.push(series("after the fault", 1, SeriesStyle::Dots, recovery.panels[0].series.remove(0).points));

    figure.title = "Time until replicas catch up after the fault, and agree after the last write".into();
    figure.x = Axis { scale: Scale::Log, least: None, ..figure.x.clone() };
    recovery.notes.retain(|note| !figure.notes.contains(note));
    figure
        .notes
        .extend(recovery.notes.iter().map(|note| format!("After the fault: {}", common::lowercase_first(note))));
}

/// Plots ring balance against metadata size (Dynamo, Figure 8).
pub(super) fn balance_figure(settings: &Settings) -> Option<Figure> {
    const BALANCE: &str = "ring.efficiency";
    const FIELD: &str = "per_node";
    let sweep = settings.files;
    let axis = settings.axes.iter().find(|axis| *axis == FIELD || sweep.axis_varies(axis, FIELD))?;
    let is_numeric = |setting: &Setting| parse_finite(setting.value(axis)).is_some();
    if !settings.has_column(BALANCE) || !settings.list.iter().all(is_numeric) {
        return None;
    }
    let mut figure = custom::chart(settings, BALANCE, axis, None).ok()?;
    let mut sizes = Vec::new();
    for panel in &mut figure.panels {
        panel.y = Axis { most: Some(1.0), ..metric_axis(BALANCE, Scale::Linear) };
        for point in panel.series.iter_mut().flat_map(|series| &mut series.points) {
            point.x *= settings.find(point.setting? as usize)?.stored.nodes as f64;
            sizes.push(point.x);
        }
    }
    figure.x = common::axis(
        format!("Size of the metadata: nodes × {axis}"),
        choose_scale(sizes.into_iter()),
        NumberFormat::Plain,
    );
    let title = "Ring balance vs. metadata size (Dynamo, Figure 8)".into();
    Some(Figure { name: "balance".into(), title, ..figure })
}

/// Plots the metrics that have expectations, against the longest numeric axis or else by setting. Skips metrics that
/// are always 0 or that another figure already shows.
pub(super) fn expectation_figures(settings: &Settings, others: &[Drawing]) -> Vec<Figure> {
    let sweep = settings.files;
    let metric_names = sweep.values.expect.iter().filter_map(|verdict| verdict.subject.as_ref()?.metric.as_deref());
    let columns: Vec<String> = metric_names.filter_map(|name| Some(Metric::from_column(name)?.column())).collect();
    let wanted = columns
        .iter()
        .map(String::as_str)
        .filter(|column| !is_already_shown(column, others) && is_ever_above_zero(settings, column));
    let columns = distinct(wanted);
    let longest = longest_numeric_axis(settings);
    let build_figure = |column: &String| column_figure(settings, column, longest.as_deref());
    let mut figures: Vec<Figure> = columns.iter().filter_map(build_figure).take(EXPECTATION_FIGURES_MAX).collect();

    // A user who sweeps over a number wants to see that number on an axis.
    let has_axis = others.iter().any(|drawing| ["throughput-latency", "balance"].contains(&drawing.caption().name));
    if figures.is_empty() && longest.is_some() && !has_axis {
        let harms = HarmKind::ALL
            .into_iter()
            .map(super::harms::rate_column)
            .filter(|column| is_ever_above_zero(settings, column));
        let tails = ["get", "put"]
            .into_iter()
            .filter_map(|op| Some(common::tail_percentile(settings, op, "all", false)?.column_name()));
        figures.extend(harms.chain(tails).filter_map(|column| build_figure(&column)));
    }
    figures
}

fn is_already_shown(metric: &str, others: &[Drawing]) -> bool {
    let is_drawn = |name: &str| others.iter().any(|figure| figure.caption().name.starts_with(name));
    (is_drawn("trade-off")
        && (metric.starts_with("stale.") || metric.contains("latency.p999") && !metric.starts_with("multi_get")))
        || (is_drawn("throughput-latency") && metric.contains(".latency."))
        || (is_drawn("stale-reads") && harm_kind_for_column(metric).is_some() && metric.starts_with("stale."))
        || (is_drawn("availability") && metric.ends_with(".success"))
        || (is_drawn("lost-writes") && metric == "lost.writes")
        || (is_drawn("balance") && metric == "ring.efficiency")
        || (is_drawn("convergence") && metric == "convergence.time_ms")
}

fn is_ever_above_zero(settings: &Settings, column: &str) -> bool {
    let totals = settings.numbers.totals(|name| name == column);
    let kind = harm_kind_for_column(column);
    settings.list.iter().any(|setting| {
        let is_harmed = kind.and_then(|kind| setting.harm(kind)).is_some_and(|harm| harm.total > 0);
        let has_total = totals.get(&setting.number).is_some_and(|sums| sums.values().any(|sum| *sum != 0.0));
        is_harmed || has_total || setting.column_cell(column, "all").magnitude() > Some(0.0)
    })
}

/// Adds figures for the first few metrics that vary with the settings, and for the time to recover from a fault. Does
/// nothing for sweeps over R, W or the load, whose curves already show the effect of that axis.
pub(super) fn add_varying_metrics(settings: &Settings, drawings: &mut Vec<Drawing>) {
    if !super::levels::groups(settings).is_empty()
        || drawings.iter().any(|drawing| drawing.caption().name == "throughput-latency")
    {
        return;
    }
    let leading = settings.files.values.columns.iter().filter(|column| column.leads && !column.is_hidden);
    let queries = leading.filter_map(|column| column.query()).filter(|query| query.narrow == Default::default());
    let longest = longest_numeric_axis(settings);
    let figures = queries.filter_map(|query| column_figure(settings, &query.metric.column(), longest.as_deref()));
    let mut figures: Vec<_> = figures.take(LEADING_FIGURES_MAX).collect();
    // The first figures may show what repair costs, so put its benefit, the recovery time, among them.
    if let Some(column) = recovery_column(settings)
        && let Some(recovery) = column_figure(settings, &column, longest.as_deref())
        && figures.iter().all(|figure| figure.name != recovery.name)
    {
        figures.insert(figures.len().min(LEADING_FIGURES_MAX - 1), recovery);
    }
    // Insert them after the scorecard, which shows the client outcomes.
    let first = usize::from(drawings.first().is_some_and(|first| matches!(first, Drawing::Scorecard(_))));
    for (offset, figure) in figures.into_iter().enumerate() {
        drawings.retain(|other| other.caption().name != figure.name);
        drawings.insert(first + offset, Drawing::Chart(figure));
    }
}

/// Returns the numeric axis with the most values, ignoring N, R, W and axes with fewer than three values.
fn longest_numeric_axis(settings: &Settings) -> Option<String> {
    let quorum_axes = [Parameter::N, Parameter::R, Parameter::W].map(|parameter| parameter.axis(settings));
    let axes = settings.axes.iter().filter(|axis| !quorum_axes.contains(&axis.as_str()));
    let numeric =
        axes.filter_map(|axis| Some((NumericAxis::from_settings(settings, axis)?, settings.values(axis).len())));
    numeric.filter(|(_, count)| *count >= 3).max_by_key(|(_, count)| *count).map(|(axis, _)| axis.name)
}

/// Plots one metric against a numeric axis, or else by setting.
fn column_figure(settings: &Settings, column: &str, axis: Option<&str>) -> Option<Figure> {
    match axis {
        Some(axis) => custom::chart(settings, column, axis, None).ok(),
        None => figure_by_setting(settings, column),
    }
}
