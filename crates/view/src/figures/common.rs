//! Helpers shared by all figures: axes, series, and metric labels.

use std::collections::BTreeSet;

use dynamo_sim_campaign::statistics::{Cell, MissingReason, ValueWithInterval};
use dynamo_sim_core::measure::{Metric, Unit, plain};
use dynamo_sim_plot::figure::{Axis, NumberFormat, Point, Scale, Series, SeriesStyle};
use dynamo_sim_results::Setup;
use dynamo_sim_results::reader::{Row, RunFiles};
use dynamo_sim_scenario::show::POOLED_PREFIX;
use dynamo_sim_scenario::sweep::original_axis_name;

use super::settings::{Setting, Settings};
use crate::percentile::Percentile;
pub(crate) use crate::scope_labels::describe_window;

/// The maximum number of dot series per panel, which is the size of the colour palette.
pub(crate) const SERIES_MAX: usize = 7;
/// The maximum number of lines that a reader can distinguish in one panel.
pub(crate) const LINES_MAX: usize = 5;
/// The maximum number of vertically stacked panels.
pub(crate) const PANELS_MAX: usize = 6;
/// The maximum number of setting names that fit on a vertical axis.
pub(crate) const NAMES_MAX: usize = 60;
/// The operation kinds.
pub(crate) const OPERATIONS: [&str; 4] = ["get", "put", "update", "multi_get"];

/// Formats an axis value. Bare numbers and booleans are prefixed with the axis name.
pub(crate) fn value_label(axis: &str, value: &str) -> String {
    if value.parse::<f64>().is_ok() || ["true", "false", "on", "off"].contains(&value) {
        truncate_label(&format!("{}={value}", original_axis_name(axis)))
    } else {
        truncate_label(value)
    }
}

/// Truncates `text` to fit in a label.
pub(crate) fn truncate_label(text: &str) -> String {
    const LENGTH: usize = 28;
    match text.char_indices().nth(LENGTH) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_string(),
    }
}

/// Returns the caption's note that one storage worker per node was assumed; empty unless `is_assumed`.
pub(crate) fn one_worker_note(is_assumed: bool) -> &'static str {
    if is_assumed { ", one storage worker per node (the default)" } else { "" }
}

/// Returns the scenario name, with its overrides in parentheses.
pub(super) fn scenario_label(name: &str, setup: Option<&Setup>) -> String {
    match setup {
        Some(setup) if !setup.overrides.is_empty() => format!("{name} ({})", setup.overrides.join(", ")),
        _ => name.into(),
    }
}

/// Builds the subtitle for a figure of a single run.
pub(crate) fn run_subtitle(run: &RunFiles, description: &str) -> String {
    let values: String = run.values.setting.0.iter().map(|(axis, value)| format!(", {axis}={value}")).collect();
    let worker = one_worker_note(run.values.assumes_one_worker);
    let scenario = scenario_label(&run.values.scenario, run.values.setup.as_ref());
    format!("{scenario}{values}, seed {}{worker}. {description}", run.values.seed).trim_end().to_string()
}

/// Returns the value in `column` if it is a finite number.
pub(crate) fn finite_value(row: &Row<'_>, column: &str) -> Option<f64> {
    row.number(column).filter(|value| value.is_finite())
}

/// Chooses the latency percentile of `op` to plot. Unless the user requested one, it is the one of P50, P99 and P99.9
/// that the most settings have a value for, and the highest in a tie. It covers only successful operations, unless
/// `with_failures` is set or the results store no such percentile.
pub(super) fn tail_percentile<'a>(
    settings: &Settings,
    op: &'a str,
    window: &str,
    with_failures: bool,
) -> Option<Percentile<'a>> {
    let has_value = |setting: &Setting, column: &str| setting.column_cell(column, window).magnitude().is_some();
    let quantiles = ["p50", "p99", "p999"].map(|quantile| settings.request.percentile.unwrap_or(quantile));
    let mut kinds =
        Percentile::with_fallbacks(op, "").into_iter().filter(|kind| kind.includes_failures || !with_failures);
    kinds.find_map(|kind| {
        let candidates = quantiles.map(|quantile| Percentile { digits: &quantile[1..], ..kind });
        let counts = candidates.map(|percentile| {
            (settings.list.iter().filter(|setting| has_value(setting, &percentile.column_name())).count(), percentile)
        });
        counts
            .into_iter()
            .max_by_key(|(count, _)| *count)
            .filter(|(count, _)| *count > 0)
            .map(|(_, percentile)| percentile)
    })
}

/// Creates an axis without fixed limits, which spans the plotted values.
pub(crate) fn axis(label: impl Into<String>, scale: Scale, form: NumberFormat) -> Axis {
    Axis { label: label.into(), scale, form, least: None, most: None }
}

pub(crate) fn series(name: impl Into<String>, color: usize, mark: SeriesStyle, points: Vec<Point>) -> Series {
    Series { name: name.into(), color, pale: false, mark, points }
}

/// Creates the axis for the metric in `column`.
pub(crate) fn metric_axis(column: &str, scale: Scale) -> Axis {
    axis(metric_label(column), scale, metric_format(column))
}

/// Pluralizes one of the [`OPERATIONS`], as in `gets` or `multi-gets`.
pub(crate) fn pluralize_op(op: &str) -> String {
    format!("{}s", op.replace('_', "-"))
}

pub(super) fn parse_metric(column: &str) -> Option<Metric> {
    let column = column.strip_prefix(POOLED_PREFIX).unwrap_or(column);
    Metric::from_column(column).or_else(|| Metric::from_path(column))
}

fn metric_format(column: &str) -> NumberFormat {
    match parse_metric(column) {
        Some(metric) => number_format(metric.unit()),
        None if column.ends_with(".fraction") => NumberFormat::Percent,
        None if column.ends_with("_ms") => NumberFormat::Milliseconds,
        None => NumberFormat::Plain,
    }
}

pub(super) fn number_format(unit: Unit) -> NumberFormat {
    match unit {
        Unit::Fraction => NumberFormat::Percent,
        Unit::Ms => NumberFormat::Milliseconds,
        Unit::Count | Unit::Bytes | Unit::PerSecond | Unit::PerOp | Unit::Ratio | Unit::Risk => NumberFormat::Plain,
    }
}

/// Returns a column's label, including its unit.
pub(crate) fn metric_label(column: &str) -> String {
    append_unit(metric_name(column))
}

pub(crate) fn append_unit((label, unit): (String, &str)) -> String {
    if unit.is_empty() { label } else { format!("{label} ({unit})") }
}

/// Returns a column's display name and unit.
pub(crate) fn metric_name(column: &str) -> (String, &'static str) {
    let (name, unit) = split_unit(column.strip_prefix(POOLED_PREFIX).unwrap_or(column));
    if let Some(percentile) = Percentile::from_csv_column(column)
        && unit == "ms"
    {
        return (percentile.label(&format!(" of {}", operations_name(percentile.op))), unit);
    }
    let metric = parse_metric(column);
    let label = metric.as_ref().map_or(name.into(), |metric| metric.figure_label());
    // The names of these columns need not end in a unit suffix.
    let unit = match metric.as_ref().map(Metric::unit) {
        Some(Unit::PerOp) => "per operation",
        Some(Unit::Bytes) => "bytes",
        _ => unit,
    };
    // An unknown column, as a later version may write, keeps its raw name.
    (if label == name { label } else { uppercase_first(&label) }, unit)
}

fn operations_name(op: &str) -> String {
    match op {
        "ops" => "all operations".to_string(),
        op if OPERATIONS.contains(&op) => pluralize_op(op),
        other => other.to_string(),
    }
}

/// Returns a metric's name for use mid-sentence, without its unit.
pub(crate) fn metric_phrase(column: &str) -> String {
    lowercase_first(&metric_name(column).0)
}

/// Lowercases the first letter for use within a sentence, except in names such as `P99`.
pub(crate) fn lowercase_first(text: &str) -> String {
    let mut chars = text.chars();
    match (chars.next(), chars.next()) {
        (Some(first), Some(second)) if second.is_lowercase() => {
            first.to_lowercase().to_string() + &text[first.len_utf8()..]
        }
        _ => text.to_string(),
    }
}

pub(crate) fn uppercase_first(text: &str) -> String {
    text.get(..1).map_or_else(|| text.to_string(), |first| first.to_uppercase() + &text[1..])
}

fn split_unit(column: &str) -> (&str, &'static str) {
    for (suffix, unit) in [("_ms", "ms"), ("_bytes", "bytes"), ("_per_s", "per second")] {
        if let Some(name) = column.strip_suffix(suffix) {
            return (name, unit);
        }
    }
    (column, "")
}

/// Formats `items` as a list for a sentence, truncating it if long.
pub(crate) fn format_list(items: &[String]) -> String {
    const SHOWN: usize = 8;
    let omitted_count = items.len().saturating_sub(SHOWN);
    let separator = if items.iter().any(|item| item.contains(',')) { "; " } else { ", " };
    let list = items.iter().take(SHOWN).cloned().collect::<Vec<_>>().join(separator);
    if omitted_count == 0 { list } else { format!("{list} and {} more", plain(omitted_count as f64)) }
}

/// Lists the items after the first `limit` as not drawn.
pub(crate) fn not_drawn_note(items: &[String], limit: usize) -> Option<String> {
    if items.len() <= limit {
        return None;
    }
    Some(format!("Not drawn: {}.", format_list(&items[limit..])))
}

/// Returns the coordinate of an unfinished duration: infinity, with an interval from its lower bound if known.
pub(super) fn unfinished_estimate(cell: &Cell) -> Option<ValueWithInterval> {
    if cell.value != Err(MissingReason::NeverEnded) {
        return None;
    }
    let lower_bound = cell.lower_bound.or(cell.unfinished.map(|time| time.lasted_ms));
    Some((f64::INFINITY, lower_bound.map(|low| (low, f64::INFINITY))))
}

/// Returns the start of a note about unfinished values of `metric`.
pub(crate) fn unfinished_note_prefix(metric: Option<&Metric>) -> String {
    match metric.and_then(Metric::cause_of_lower_bound) {
        Some(cause) => format!("Only a lower bound, because {cause}"),
        None => "Not reached by the end of the run".into(),
    }
}

/// Returns the distinct values in order of first occurrence.
pub(crate) fn distinct<'a>(values: impl IntoIterator<Item = &'a str>) -> Vec<String> {
    let mut seen = BTreeSet::new();
    values.into_iter().filter(|value| seen.insert(*value)).map(String::from).collect()
}

/// Converts `text` to a file name that is valid on every file system.
pub fn sanitize_file_name(text: &str) -> String {
    let sanitize = |c: char| if c.is_ascii_alphanumeric() { c } else { '-' };
    let name: String = text.chars().map(sanitize).collect();
    name.split('-').filter(|part| !part.is_empty()).collect::<Vec<_>>().join("-")
}
