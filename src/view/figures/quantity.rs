//! What an axis of a custom figure shows: a metric of a sweep, over whole runs or in one window.

use super::common::{Estimate, distinct, listed, metric_axis, metric_label, window_words, with_interval};
use super::harms::{kind_of, pooled};
use super::settings::{Setting, Settings};
use crate::campaign::advice::harms::HarmKind;
use crate::plot::figure::{Axis, Scale};
use crate::results::reader::Table;
use crate::results::tables::POOLED;
use crate::scenario::input_error::InputError;

/// The endings of columns that users may leave out.
const UNITS: [&str; 4] = ["", "_ms", "_bytes", "_per_s"];

pub struct Quantity {
    pub column: String,
    /// `None` for whole runs.
    window: Option<String>,
}

impl Quantity {
    pub fn of_whole_runs(column: &str) -> Quantity {
        Quantity { column: column.into(), window: None }
    }

    /// Reads `METRIC` or `METRIC in WINDOW`; `None` if the sweep has no such metric.
    ///
    /// # Errors
    /// The sweep has no such window, or has the metric only for whole runs.
    pub fn find(settings: &Settings, text: &str) -> Result<Option<Quantity>, InputError> {
        let (name, window) = split(text);
        let of_whole_runs = column(&metrics(&settings.files.settings), name);
        let Some(window) = window else { return Ok(of_whole_runs.as_deref().map(Quantity::of_whole_runs)) };
        let rows = settings.list.iter().flat_map(|setting| &setting.windows);
        let windows = distinct(["all"].into_iter().chain(rows.map(|row| row.text("window"))));
        if !windows.iter().any(|known| known == window) {
            return Err(InputError::new(format!(
                "the sweep has no window `{window}`; the windows are {}",
                listed(&windows)
            )));
        }
        let known = metrics(&settings.files.windows);
        match column(&known, name) {
            None if of_whole_runs.is_some() => Err(InputError::new(format!(
                "results have `{name}` only for whole runs; windows.csv has {}",
                listed(&known)
            ))),
            found => Ok(found.map(|column| Quantity { column, window: Some(window.into()) })),
        }
    }

    /// The harm that it counts. Results have harms only for whole runs.
    pub fn harm(&self) -> Option<HarmKind> {
        kind_of(&self.column).filter(|_| self.window.is_none())
    }

    pub fn window(&self) -> &str {
        self.window.as_deref().unwrap_or("all")
    }

    /// Its median with the interval. A harm is pooled over the runs instead: as a share, or as the mean of a run.
    pub fn estimate(&self, setting: &Setting) -> Option<Estimate> {
        let Some(harm) = self.harm().and_then(|kind| setting.harm(kind)) else {
            return with_interval(setting.medians(self.window())?, &self.column);
        };
        let scale = if self.column.ends_with(".fraction") { 1.0 } else { harm.operations as f64 / harm.runs as f64 };
        let (value, interval) = pooled(harm);
        Some((value * scale, interval.map(|(low, high)| (low * scale, high * scale))))
    }

    /// Says what its estimates are.
    pub fn statistic(&self, settings: &Settings) -> String {
        let is_pooled = self.harm().is_some() || is_pooled_count(&self.column);
        if is_pooled { "All runs together.".into() } else { settings.of_column(&self.column) }
    }

    pub fn is_infinite(&self, setting: &Setting) -> bool {
        setting.medians(self.window()).and_then(|row| row.number(&self.column)) == Some(f64::INFINITY)
    }

    /// As an option spells it.
    pub fn name(&self) -> String {
        self.window.iter().fold(self.column.clone(), |column, window| format!("{column} in {window}"))
    }

    pub fn label(&self) -> String {
        self.window
            .iter()
            .fold(metric_label(&self.column), |label, window| format!("{label}, {}", window_words(window)))
    }

    pub fn axis(&self, scale: Scale) -> Axis {
        Axis { label: self.label(), ..metric_axis(&self.column, scale) }
    }
}

/// The metric and the window of `METRIC in WINDOW`.
pub fn split(text: &str) -> (&str, Option<&str>) {
    match text.split_whitespace().collect::<Vec<_>>()[..] {
        [metric, "in", window] => (metric, Some(window).filter(|window| *window != "all")),
        _ => (text.trim(), None),
    }
}

/// The labels that figures may give to `METRIC` or `METRIC in WINDOW`, one for each unit.
pub fn labels_of(text: &str) -> [String; 4] {
    let (name, window) = split(text);
    UNITS.map(|unit| Quantity { column: format!("{name}{unit}"), window: window.map(String::from) }.label())
}

/// The metrics of a table: columns with a `.low` beside them, and those of all runs together.
pub fn metrics(table: &Table) -> Vec<String> {
    let header = table.header();
    let pairs = header.windows(2).filter(|pair| pair[1].strip_suffix(".low") == Some(&pair[0]));
    let pooled =
        header.iter().filter(|name| is_pooled_count(name) && !name.ends_with(".low") && !name.ends_with(".high"));
    pairs.map(|pair| &pair[0]).chain(pooled).cloned().collect()
}

/// Whether a column has a total or a share of all runs together.
fn is_pooled_count(column: &str) -> bool {
    column.starts_with("harms.") || column.starts_with(POOLED) && column.ends_with(".fraction")
}

/// The column of a metric, whose name need not have its unit.
pub fn column(metrics: &[String], name: &str) -> Option<String> {
    UNITS.into_iter().map(|unit| format!("{name}{unit}")).find(|name| metrics.contains(name))
}
