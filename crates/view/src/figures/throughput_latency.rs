//! Plots latency and throughput against load, with the sweep's bounds.

use std::collections::BTreeMap;

use dynamo_sim_campaign::advice::Bound;
use dynamo_sim_campaign::statistics::{Cell, Statistic};
use dynamo_sim_core::kernel::sqrt;
use dynamo_sim_core::measure::humanize::{exact_with_unit, precise_percent};
use dynamo_sim_core::measure::{Metric, MetricOp, OpClass, Unit};
use dynamo_sim_plot::figure::{Axis, Figure, NumberFormat, Panel, Point, Scale, Series, SeriesStyle, Shade};
use dynamo_sim_results::outcomes::{ALL_CLIENTS, GETS, PUTS, PercentileBasis};
use dynamo_sim_scenario::show::POOLED_PREFIX;
use dynamo_sim_scenario::values::AxisUnit;

use super::common::{
    LINES_MAX, axis, describe_window, distinct, format_list, metric_axis, metric_label, metric_phrase, not_drawn_note,
    series,
};
use super::metric::{choose_scale, choose_sweep_axis_scale};
use super::numeric_axis::NumericAxis;
use super::settings::{Setting, Settings};
use super::table_cells::{Latency, MARK_MEANING, failure_mark, table_rows};
use crate::cell::are_close;
use crate::percentile::WITH_FAILURES;

pub(super) const NAME: &str = "throughput-latency";
const LATENCY_PANELS_MAX: usize = 3;
/// The palette index for bounds: black.
const BOUND_COLOR: usize = 6;

/// The settings along the load axis, with one line per combination of the other axes.
struct LoadCurves<'a> {
    load: NumericAxis,
    /// Each line's name, style and settings.
    lines: Vec<(String, usize, Vec<&'a Setting<'a>>)>,
}

impl LoadCurves<'_> {
    fn series(&self, cell_of: impl Fn(&Setting) -> Option<Cell>) -> Vec<Series> {
        let mut all_series = Vec::new();
        for (name, style, settings) in &self.lines {
            let mut points = Vec::new();
            for setting in settings {
                let Some(cell) = cell_of(setting) else { continue };
                let Some((y, y_interval)) = cell.estimate() else { continue };
                let Some(x) = self.load.position(setting) else { continue };
                let point = Point { x, y, y_interval, is_y_approximate: cell.is_approximate, ..setting.point() };
                points.push(Point { marked_failure_rate: failure_mark(&cell), ..point });
            }
            points.sort_by(|a, b| a.x.total_cmp(&b.x));
            if !points.is_empty() {
                all_series.push(series(name.clone(), *style, SeriesStyle::Line, points));
            }
        }
        all_series
    }
}

/// Returns the numeric load axis with the most values.
fn load_axis(settings: &Settings) -> Option<NumericAxis> {
    let numeric = settings.files.values.axes.iter().filter_map(|sweep_axis| {
        let axis = NumericAxis::from_settings(settings, &sweep_axis.name)?;
        if sweep_axis.load && settings.axes.contains(&axis.name) { Some(axis) } else { None }
    });
    numeric.max_by_key(|axis| settings.values(&axis.name).len())
}

/// Returns whether the clients' operations per run vary along the load axis. More clients that share one rate, for
/// example, add no load. A multi-get counts once, however many keys it reads.
pub(super) fn does_load_vary(settings: &Settings) -> bool {
    let Some(load) = load_axis(settings) else { return false };
    let mut counts_by_line: BTreeMap<Vec<&str>, Vec<f64>> = BTreeMap::new();
    for setting in &settings.list {
        // Early formats have no table, so the axis must be trusted.
        let Some(outcome) = setting.outcome("all", ALL_CLIENTS) else { return true };
        let line = settings.axes.iter().filter(|axis| **axis != load.name).map(|axis| setting.value(axis));
        let count = |class| outcome.operation(class).map(|operations| operations.count);
        let requests = outcome.count.saturating_sub(count(GETS).unwrap_or(0))
            + count(OpClass::MultiGet).or(count(GETS)).unwrap_or(0);
        let count = requests as f64 / setting.stored.runs.max(1) as f64;
        counts_by_line.entry(line.collect()).or_default().push(count);
    }
    counts_by_line.values().any(|counts| {
        let lowest = counts.iter().copied().fold(f64::INFINITY, f64::min);
        // Random arrivals move a count by a few times its square root.
        !are_close(counts) && counts.iter().any(|count| count - lowest > 4.0 * sqrt(*count))
    })
}

pub(super) fn figure(settings: &Settings) -> Option<Figure> {
    let load = load_axis(settings)?;
    let other_axes: Vec<String> = settings.axes.iter().filter(|axis| **axis != load.name).cloned().collect();
    let mut names = vec![String::new(); settings.list.len()];
    if !other_axes.is_empty() {
        names = settings.list.iter().map(|setting| settings.label_for_axes(setting, &other_axes)).collect();
    }
    let line_names = distinct(names.iter().map(String::as_str));
    let mut lines = LoadCurves { load, lines: Vec::new() };
    for line_name in line_names.iter().take(LINES_MAX) {
        let members = settings.list.iter().zip(&names).filter(|(_, name)| *name == line_name);
        let members: Vec<_> = members.map(|(setting, _)| setting).collect();
        lines.lines.push((line_name.clone(), settings.style_for_axes(members[0], &other_axes), members));
    }

    let LatencyPanels { mut panels, failures, are_pooled } = latency_panels(settings, &lines);

    if panels.is_empty() {
        return None;
    }
    let (throughput, caveat) = throughput_panel(settings, &lines);
    panels.push(throughput);

    let mut limits: Vec<_> = settings.answer.iter().flat_map(|answer| &answer.load_limits).collect();
    limits.retain(|limit| limit.within.iter().chain(&limit.beyond).all(|number| settings.find(*number).is_some()));
    let mut notes: Vec<String> = limits.iter().take(2 * LINES_MAX).map(|limit| format!("{}.", limit.text)).collect();
    let mut title = String::from("Latency and throughput vs. load");
    let mut shades = Vec::new();
    // With a single line, its load limit is the main result, so it becomes the title.
    if line_names.len() == 1
        && let Some(limit) = limits.first()
    {
        notes.remove(0);
        title.clone_from(&limit.text);
        let ends = [limit.within, limit.beyond].map(|number| lines.load.position(settings.find(number?)?));
        if let [Some(from), Some(to)] = ends {
            shades.push(Shade { from, to, label: "load limit".into() });
        }
    }
    notes.extend(
        failures.into_iter().chain(caveat).chain(not_drawn_note(&line_names, LINES_MAX)).chain(settings.warnings()),
    );

    let label = match lines.load.unit {
        AxisUnit::PerSecond => format!("Offered load: {}", lines.load.label()),
        _ => format!("Load: {}", lines.load.label()),
    };
    let scale = choose_sweep_axis_scale(settings.list.iter().filter_map(|setting| lines.load.position(setting)));
    Some(Figure {
        name: NAME.into(),
        title,
        about: settings.subtitle(&statistics_note(settings, are_pooled)),
        x: axis(label, scale, lines.load.form),
        panels,
        shades,
        notes,
    })
}

/// Describes how the seeds are aggregated.
fn statistics_note(settings: &Settings, are_pooled: bool) -> String {
    let mut throughputs = settings.list.iter().map(|setting| setting.cell(Metric::Throughput(MetricOp::Ops), "all"));
    let values = if !are_pooled {
        "Medians across seeds"
    } else if throughputs.any(|cell| cell.statistic == Statistic::Median) {
        "Percentiles are pooled, throughput is the median"
    } else {
        "Pooled across seeds"
    };
    if settings.seed_count_range.1 > 1 {
        format!("{values}; bars are confidence intervals.")
    } else {
        settings.describe_medians()
    }
}

fn panel(label: String, series: Vec<Series>) -> Panel {
    let scale = choose_scale(series.iter().flat_map(|series| &series.points).map(|point| point.y));
    let least = if scale == Scale::Linear { Some(0.0) } else { None };
    Panel { title: String::new(), y: Axis { least, ..axis(label, scale, NumberFormat::Milliseconds) }, series }
}

/// Builds the throughput panel, with a note if it could be misread.
fn throughput_panel(settings: &Settings, lines: &LoadCurves<'_>) -> (Panel, Option<String>) {
    const METRIC: &str = "ops.throughput_per_s";
    let is_stored = settings.list.iter().any(|setting| setting.column_cell(METRIC, "all").value.is_ok());
    let metric = if is_stored { METRIC } else { "ops.goodput_per_s" };
    let y = Axis { least: Some(0.0), ..metric_axis(metric, Scale::Linear) };
    let series = lines.series(|setting| Some(setting.cell(Metric::from_column(metric)?, "all")));
    let caveat = "These results count operations by start time, so goodput is overestimated beyond saturation.";
    let multi_get_note = settings.has_column("multi_get.count").then_some("Throughput counts each get of a multi-get.");
    (Panel { title: String::new(), y, series }, (!is_stored).then_some(caveat).or(multi_get_note).map(String::from))
}

struct LatencyPanels {
    panels: Vec<Panel>,
    /// Notes on the percentiles that cannot be plotted because too many operations failed.
    failures: Vec<String>,
    are_pooled: bool,
}

/// Builds a panel for each latency that the sweep has a bound on. Without such bounds, builds panels for the tail
/// latencies of reads and writes.
fn latency_panels(settings: &Settings, lines: &LoadCurves<'_>) -> LatencyPanels {
    let mut panels = Vec::new();
    let mut failures = Vec::new();
    for (index, bound) in settings.answer.iter().flat_map(|answer| &answer.bounds).enumerate() {
        let failed = |setting: &Setting| setting.fit.as_ref()?.bounds.get(index)?.failed;
        let note = format!("Not drawn, because so many operations failed that `{}` is violated", bound.text);
        failures.extend(failure_note(settings, &note, failed));
        if panels.len() < LATENCY_PANELS_MAX
            && let Some(panel) = bound_panel(lines, index, bound)
        {
            panels.push(panel);
            let mark = |setting: &Setting| setting.bound_mark(bound).filter(|_| failed(setting).is_none());
            failures.extend(failure_note(settings, &format!("For `{}`, {MARK_MEANING}", bound.text), mark));
        }
    }
    if !panels.is_empty() {
        return LatencyPanels { panels, failures, are_pooled: true };
    }

    let mut are_pooled = false;
    let rows = table_rows(&Vec::from_iter(&settings.list), "all");
    for class in [OpClass::MultiGet, GETS, PUTS] {
        let Some(latency) = Latency::select(settings, class, PercentileBasis::All, &rows, "all") else { continue };
        let cell = |setting: &Setting| latency.cell(setting, "all", ALL_CLIENTS);
        let column = latency.column();
        are_pooled = column.starts_with(POOLED_PREFIX);
        let name = metric_phrase(&column).replace(&format!(" {WITH_FAILURES}"), "");
        let note = format!("Not drawn, because too many operations failed for the {name}");
        failures.extend(failure_note(settings, &note, |setting| cell(setting).dominant_failure_rate()));
        panels.push(panel(metric_label(&column), lines.series(|setting| Some(cell(setting)))));
    }
    LatencyPanels { panels, failures, are_pooled }
}

/// Completes `note` with the settings that have a `failure_rate`. Returns `None` if there are none.
fn failure_note(settings: &Settings, note: &str, failure_rate: impl Fn(&Setting) -> Option<f64>) -> Option<String> {
    let entry = |setting| Some(format!("{} ({})", settings.label(setting), precise_percent(failure_rate(setting)?)));
    let entries: Vec<String> = settings.list.iter().filter_map(entry).collect();
    (!entries.is_empty()).then(|| format!("{note}: {}.", format_list(&entries)))
}

/// Builds the panel for the latency that `bound` limits, from the same values that the verdicts use.
fn bound_panel(lines: &LoadCurves, bound_index: usize, bound: &Bound) -> Option<Panel> {
    let (metric, limit) = bound.metric.as_ref().filter(|metric| metric.contains(".latency")).zip(bound.limit)?;
    let mut all_series = lines.series(|setting| {
        let fit = setting.fit.as_ref()?.bounds.get(bound_index)?;
        let interval = fit.low.map(|low| (low, fit.high.unwrap_or(f64::INFINITY)));
        let failure_rate = setting.bound_mark(bound).unwrap_or(0.0);
        Some(Cell { failure_rate, ..Cell::new((fit.value?, interval), Statistic::Pooled) })
    });
    let x_values = || all_series.iter().flat_map(|series| &series.points).map(|point| point.x);
    let ends = [x_values().reduce(f64::min)?, x_values().reduce(f64::max)?];
    let line = ends.map(|x| Point { x, y: limit, ..Point::default() }).to_vec();
    all_series.push(series(
        format!("bound: {}", exact_with_unit(limit, Unit::Ms)),
        BOUND_COLOR,
        SeriesStyle::Dashed,
        line,
    ));
    let window = bound.window.as_deref().map_or(String::new(), |window| format!(", {}", describe_window(window)));
    Some(panel(metric_label(&format!("{POOLED_PREFIX}{metric}")) + &window, all_series))
}
