//! Helpers for all kinds of figures: axes, series, and the labels of metrics.

use std::collections::BTreeSet;

use super::settings::{Setting, Settings};
use crate::measure::Metric;
use crate::measure::humanize::precise_percent;
use crate::measure::metrics::Unit;
use crate::measure::number::plain;
use crate::plot::figure::{Axis, Form, Point, Scale, Series, SeriesStyle};
pub(crate) use crate::results::numbers::Estimate;
use crate::results::numbers::{Cell, Gap};
use crate::results::reader::{Row, RunFiles};
use crate::results::setup::Setup;
use crate::results::tables::POOLED;
use crate::scenario::sweep::written_name;
use crate::view::percentile::{Percentile, WITH_FAILURES};
pub use crate::view::place::window_words;

/// The largest number of series of dots in one panel, which is the number of colours in the palette.
pub const SERIES_MAX: usize = 7;
/// The largest number of lines that a reader can tell apart in one panel.
pub const LINES_MAX: usize = 5;
/// The largest number of panels that fit below each other.
pub const PANELS_MAX: usize = 6;
/// The largest number of settings whose names fit on a vertical axis.
pub const NAMES_MAX: usize = 60;
/// Kinds of operations.
pub const OPERATIONS: [&str; 4] = ["get", "put", "update", "multi_get"];

/// The label of a value on an axis. A bare number is prefixed with the name of the axis.
pub fn value_label(axis: &str, value: &str) -> String {
    if value.parse::<f64>().is_ok() || ["true", "false", "on", "off"].contains(&value) {
        shortened(&format!("{}={value}", written_name(axis)))
    } else {
        shortened(value)
    }
}

/// Shortens a text to the length that a label has room for.
pub fn shortened(text: &str) -> String {
    const LENGTH: usize = 28;
    match text.char_indices().nth(LENGTH) {
        Some((at, _)) => format!("{}…", &text[..at]),
        None => text.to_string(),
    }
}

/// The caption's remark that one storage worker per node was assumed; empty unless `is_assumed`.
pub fn one_worker_note(is_assumed: bool) -> &'static str {
    if is_assumed { ", one storage worker a node (the default)" } else { "" }
}

/// The name of a scenario, with its overrides in brackets.
pub(super) fn scenario_label(name: &str, setup: Option<&Setup>) -> String {
    match setup {
        Some(setup) if !setup.overrides.is_empty() => format!("{name} ({})", setup.overrides.join(", ")),
        _ => name.into(),
    }
}

/// The line below the title of a run's figure.
pub fn run_subtitle(run: &RunFiles, points: &str) -> String {
    let values: String = run.values.setting.0.iter().map(|(axis, value)| format!(", {axis}={value}")).collect();
    let worker = one_worker_note(run.values.assumes_one_worker);
    let scenario = scenario_label(&run.values.scenario, run.values.setup.as_ref());
    format!("{scenario}{values}, seed {}{worker}. {points}", run.values.seed).trim_end().to_string()
}

/// The value of a cell, if it is a finite number.
pub fn finite(row: &Row<'_>, column: &str) -> Option<f64> {
    row.number(column).filter(|value| value.is_finite())
}

/// The requested latency percentile of an operation, or else the highest percentile that is known for the most
/// settings. It covers only successes, unless `with_failures` is set or the results store no such percentile.
pub(super) fn tail<'a>(settings: &Settings, op: &'a str, window: &str, with_failures: bool) -> Option<Percentile<'a>> {
    let has = |setting: &Setting, column: &str| setting.column(column, window).size().is_some();
    let quantiles = ["p50", "p99", "p999"].map(|quantile| settings.request.percentile.unwrap_or(quantile));
    let mut kinds = Percentile::by_preference(op, "").into_iter().filter(|kind| kind.has_failures || !with_failures);
    kinds.find_map(|kind| {
        let all = quantiles.map(|quantile| Percentile { digits: &quantile[1..], ..kind });
        let counted = all.map(|percentile| {
            (settings.list.iter().filter(|setting| has(setting, &percentile.column())).count(), percentile)
        });
        counted
            .into_iter()
            .max_by_key(|(count, _)| *count)
            .filter(|(count, _)| *count > 0)
            .map(|(_, percentile)| percentile)
    })
}

/// The column of the [`tail`] with failures. Under overload, the successes alone would look fast.
pub fn tail_latency(settings: &Settings, op: &str, window: &str) -> Option<String> {
    tail(settings, op, window, true).map(Percentile::column)
}

/// A note that names the settings which cannot be plotted because their percentile falls among failed operations.
pub fn failing_settings_note(settings: &Settings, window: &str, column: &str) -> Option<String> {
    let failing = settings.list.iter().filter_map(|setting| {
        Some(format!("{} ({})", settings.label(setting), precise_percent(setting.column(column, window).failures()?)))
    });
    let failing: Vec<String> = failing.collect();
    if failing.is_empty() {
        return None;
    }
    Some(format!(
        "Not drawn, because failures reach the {}: {}.",
        metric_words(column).replace(&format!(" {WITH_FAILURES}"), ""),
        listed(&failing)
    ))
}

/// An axis without fixed limits, which spans the plotted values.
pub fn axis(label: impl Into<String>, scale: Scale, form: Form) -> Axis {
    Axis { label: label.into(), scale, form, least: None, most: None }
}

pub fn series(name: impl Into<String>, color: usize, mark: SeriesStyle, points: Vec<Point>) -> Series {
    Series { name: name.into(), color, pale: false, mark, points }
}

/// The axis of a metric, by the name of its column.
pub fn metric_axis(column: &str, scale: Scale) -> Axis {
    axis(metric_label(column), scale, metric_form(column))
}

/// The plural of one of the [`OPERATIONS`], such as `gets` or `multi-gets`.
pub fn plural(op: &str) -> String {
    format!("{}s", op.replace('_', "-"))
}

fn metric_of(column: &str) -> Option<Metric> {
    let column = column.strip_prefix(POOLED).unwrap_or(column);
    Metric::from_column(column).or_else(|| Metric::from_path(column))
}

/// How a metric's values are formatted: as percentages or as plain numbers.
fn metric_form(column: &str) -> Form {
    let is_share = match metric_of(column) {
        Some(metric) => metric.unit() == Unit::Fraction,
        None => column.ends_with(".fraction"),
    };
    if is_share { Form::Percent } else { Form::Plain }
}

/// The label of a column, with its unit.
pub fn metric_label(column: &str) -> String {
    with_unit(metric_name(column))
}

pub fn with_unit((words, unit): (String, &str)) -> String {
    if unit.is_empty() { words } else { format!("{words} ({unit})") }
}

/// What a column measures, and its unit.
pub fn metric_name(column: &str) -> (String, &'static str) {
    let (name, unit) = split_unit(column.strip_prefix(POOLED).unwrap_or(column));
    if let Some(percentile) = Percentile::in_file(column)
        && unit == "ms"
    {
        return (percentile.label(&format!(" of {}", operations_name(percentile.op))), unit);
    }
    let metric = metric_of(column);
    let words = metric.as_ref().map_or(name.into(), |metric| metric.figure_label());
    // The names of these columns need not end in a unit suffix.
    let unit = match metric.as_ref().map(Metric::unit) {
        Some(Unit::PerOp) => "per operation",
        Some(Unit::Bytes) => "bytes",
        _ => unit,
    };
    // An unknown column, as a later version may write, keeps its raw name.
    (if words == name { words } else { capital(&words) }, unit)
}

fn operations_name(word: &str) -> String {
    match word {
        "ops" => "all operations".to_string(),
        word if OPERATIONS.contains(&word) => plural(word),
        other => other.to_string(),
    }
}

/// The name of a metric for use within a sentence, without its unit.
pub fn metric_words(column: &str) -> String {
    lower(&metric_name(column).0)
}

/// Lowercases the first letter for use within a sentence, except in names such as `P99`.
pub fn lower(text: &str) -> String {
    let mut chars = text.chars();
    match (chars.next(), chars.next()) {
        (Some(first), Some(second)) if second.is_lowercase() => {
            first.to_lowercase().to_string() + &text[first.len_utf8()..]
        }
        _ => text.to_string(),
    }
}

/// Capitalizes the first letter.
pub fn capital(text: &str) -> String {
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

/// Words joined as in a sentence that lists them, shortened if there are many.
pub fn listed(items: &[String]) -> String {
    const SHOWN: usize = 8;
    let more = items.len().saturating_sub(SHOWN);
    let separator = if items.iter().any(|item| item.contains(',')) { "; " } else { ", " };
    let shown = items.iter().take(SHOWN).cloned().collect::<Vec<_>>().join(separator);
    if more == 0 { shown } else { format!("{shown} and {} more", plain(more as f64)) }
}

/// A note that names the items after the first `most`, which are not drawn.
pub fn not_drawn_note(all: &[String], most: usize) -> Option<String> {
    if all.len() <= most {
        return None;
    }
    Some(format!("Not drawn: {}.", listed(&all[most..])))
}

/// The coordinate of a value that had not ended with the runs: infinite, with an interval from its lower bound if that is known.
pub(super) fn unfinished_estimate(cell: &Cell) -> Option<Estimate> {
    if cell.value != Err(Gap::Never) {
        return None;
    }
    let lower_bound = cell.least.or(cell.unfinished.map(|time| time.lasted_ms));
    Some((f64::INFINITY, lower_bound.map(|low| (low, f64::INFINITY))))
}

/// How a note on the values of a metric that have no end begins.
pub fn open_ended(metric: Option<&Metric>) -> String {
    match metric.and_then(Metric::cause_of_lower_bound) {
        Some(why) => format!("Only a lower bound, because {why}"),
        None => "Not reached by the end of the run".into(),
    }
}

/// The distinct values, in the order of their first occurrence.
pub fn distinct<'a>(values: impl IntoIterator<Item = &'a str>) -> Vec<String> {
    let mut seen = BTreeSet::new();
    values.into_iter().filter(|value| seen.insert(*value)).map(String::from).collect()
}

/// Turns a text into a file name that is valid on every file system.
pub fn file_name(text: &str) -> String {
    let plain = |c: char| if c.is_ascii_alphanumeric() { c } else { '-' };
    let name: String = text.chars().map(plain).collect();
    name.split('-').filter(|part| !part.is_empty()).collect::<Vec<_>>().join("-")
}
