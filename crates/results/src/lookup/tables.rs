//! Reads precomputed cells from `summary.csv` and `windows.csv`, so that views need no pass over the runs.

use std::collections::BTreeMap;
use std::rc::Rc;

use dynamo_sim_campaign::statistics::{Cell, MissingReason, Statistic};
use dynamo_sim_core::measure::Metric;
use dynamo_sim_scenario::show::POOLED_PREFIX;

use super::{MetricReader, ResultFiles};
use crate::reader::{Row, Table};
use crate::tables::APPROXIMATE_SUFFIX;

/// The name of the window that covers the whole run.
const WHOLE_RUN: &str = "all";

/// The positions of a column and its interval bounds in a table.
struct ColumnIndices {
    value: Option<usize>,
    bounds: [Option<usize>; 2],
    is_approximate: Option<usize>,
    seeds: Option<usize>,
    statistic: Statistic,
    /// For a latency, its metric and the position of its failure or success rate.
    latency: Option<(Metric, Option<usize>)>,
}

impl ColumnIndices {
    fn new(table: &Table, column: &str) -> ColumnIndices {
        let (name, is_pooled) = column.strip_prefix(POOLED_PREFIX).map_or((column, false), |name| (name, true));
        let latency = name.contains(".latency").then(|| Metric::from_column(name)).flatten().and_then(|metric| {
            let class = metric.distribution()?.op_class()?;
            let rate_column = if is_pooled {
                format!("{POOLED_PREFIX}{}.failed.fraction", class.as_str())
            } else {
                class.success_metric().column()
            };
            Some((metric, table.column_index(&rate_column)))
        });
        ColumnIndices {
            value: table.column_index(column),
            bounds: [".low", ".high"].map(|suffix| table.column_index(&format!("{column}{suffix}"))),
            is_approximate: table.column_index(&format!("{column}{APPROXIMATE_SUFFIX}")),
            seeds: table.column_index("seeds"),
            statistic: if is_pooled || column.starts_with("harms.") { Statistic::Pooled } else { Statistic::Median },
            latency,
        }
    }

    fn read_cell(&self, row: Row<'_>) -> Cell {
        let number = |index: Option<usize>| row.number_at(index?);
        let failed = self.latency.as_ref().and_then(|(metric, index)| {
            let rate = number(*index)?;
            Some((metric, if self.statistic == Statistic::Pooled { rate } else { 1.0 - rate }))
        });
        let Some(value) = number(self.value) else {
            return match failed {
                Some((_, 1.0)) => Cell { statistic: self.statistic, ..Cell::from_failure_rate(1.0) },
                Some(_) => Cell::missing(MissingReason::TooFewSamples, self.statistic),
                None => Cell::missing(MissingReason::NoData, self.statistic),
            };
        };
        let interval = number(self.bounds[0]).zip(number(self.bounds[1]));
        let interval = interval.filter(|(low, high)| low.is_finite() && (low < high || number(self.seeds) > Some(1.0)));
        let is_approximate = interval.is_some() && number(self.is_approximate) == Some(1.0);
        let cell = Cell { is_approximate, ..Cell::new((value, interval), self.statistic) };
        failed.map_or(cell, |(metric, rate)| cell.with_failures(metric, rate))
    }
}

/// Returns the rows of each setting: first the one for whole runs, then one per window.
pub(super) fn rows_by_setting(files: ResultFiles<'_>) -> Vec<Vec<(&str, Row<'_>)>> {
    let ResultFiles::Sweep(sweep) = files else { return Vec::new() };
    let mut by_setting: Vec<_> = sweep.settings.rows().map(|row| vec![(WHOLE_RUN, row)]).collect();
    for row in sweep.windows.rows() {
        let setting_rows = row.number("setting").and_then(|setting| by_setting.get_mut(setting as usize));
        if let Some(setting_rows) = setting_rows {
            setting_rows.push((row.text("window"), row));
        }
    }
    by_setting
}

impl<'a> MetricReader<'a> {
    /// Returns the windows of a setting's runs, excluding `all` and `settle`.
    pub fn windows(&self, setting: usize) -> impl Iterator<Item = &'a str> {
        self.rows.get(setting).into_iter().flat_map(|rows| &rows[1..]).map(|(name, _)| *name)
    }

    /// Returns the number of a setting's seeds that have metrics.
    pub fn seed_count(&self, setting: usize) -> Option<u64> {
        Some(self.rows.get(setting)?[0].1.number("seeds")? as u64)
    }

    /// Returns the names of a sweep's whole-run columns.
    pub fn column_names(&self) -> Vec<String> {
        if let ResultFiles::Sweep(sweep) = self.files { sweep.settings.metrics() } else { Vec::new() }
    }

    /// Returns a sweep's column in a window, with one cell per setting.
    pub fn column(&self, column: &str, window: &str) -> Rc<[Cell]> {
        let mut cache = self.column_cache.borrow_mut();
        let cells = cache.entry((column.into(), window.into())).or_insert_with(|| self.read_column(column, window));
        Rc::clone(cells)
    }

    /// Like [`column`](Self::column), but does not keep the cells.
    pub fn read_column(&self, column: &str, window: &str) -> Rc<[Cell]> {
        let ResultFiles::Sweep(sweep) = self.files else { return Rc::default() };
        let indices = ColumnIndices::new(if window == WHOLE_RUN { &sweep.settings } else { &sweep.windows }, column);
        let cells = self.rows.iter().map(|rows| match rows.iter().find(|(name, _)| *name == window) {
            Some((_, row)) => indices.read_cell(*row),
            None => Cell::missing(MissingReason::NoData, indices.statistic),
        });
        cells.collect()
    }

    /// Returns one setting's cell in a column and window.
    pub fn column_cell(&self, column: &str, window: &str, setting: usize) -> Cell {
        self.column(column, window)
            .get(setting)
            .copied()
            .unwrap_or(Cell::missing(MissingReason::NoData, Statistic::Median))
    }

    /// Sums the counts that `is_wanted` accepts over each setting's runs. A count that no run measured is absent.
    pub fn totals(&self, is_wanted: impl Fn(&str) -> bool) -> BTreeMap<usize, BTreeMap<&'a str, f64>> {
        let mut totals: BTreeMap<usize, BTreeMap<&str, f64>> = BTreeMap::new();
        let ResultFiles::Sweep(sweep) = self.files else { return totals };
        let columns: Vec<_> = sweep.runs.header().iter().enumerate().filter(|(_, name)| is_wanted(name)).collect();
        for row in sweep.runs.rows() {
            let sums = totals.entry(row.number("setting").unwrap_or(0.0) as usize).or_default();
            for (name, count) in columns.iter().filter_map(|(index, name)| Some((name, row.number_at(*index)?))) {
                *sums.entry(name).or_default() += count;
            }
        }
        totals
    }
}
