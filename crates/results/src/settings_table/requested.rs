//! Builds the columns that the user requested. New runs and stored results follow the same rules.

use std::io;

use dynamo_sim_campaign::aggregate::{Aggregate, MetricSlice, Record};
use dynamo_sim_campaign::statistics::{Cell, ReduceOptions, Statistic};
use dynamo_sim_core::check::Query;
use dynamo_sim_scenario::Loaded;

use super::{Average, Column, StoredCell, hide_idle, new_column};

impl Column {
    /// Builds the column for a requested metric, even if it has no data.
    pub fn from_slice(slice: &MetricSlice) -> Column {
        Column {
            asked: true,
            in_settle: slice.omitted_settle_count(),
            ..Column::from_cells(&slice.query, &slice.cells(ReduceOptions::default()))
        }
    }

    /// Builds one column from the cells of a metric in several parts of a run.
    pub fn from_slices(slices: &[MetricSlice]) -> Column {
        let mut column = Column::from_slice(&slices[0]);
        for slice in &slices[1..] {
            column.cells.extend(Column::from_slice(slice).cells);
        }
        column
    }

    pub(crate) fn from_cells(query: &Query, settings: &[Cell]) -> Column {
        let average = match settings.iter().map(|cell| cell.statistic).max() {
            Some(Statistic::Pooled) => Average::Pooled,
            Some(Statistic::Mean) => Average::Mean,
            Some(Statistic::Median) | None => Average::Median,
        };
        new_column(query, average, settings.iter().map(StoredCell::from_cell).collect())
    }

    /// Appends this column to a table, merging it with an existing column for the same query.
    pub fn merge_into(self, columns: &mut Vec<Column>) {
        let existing =
            columns.iter().position(|existing| (&existing.of, &existing.narrowed) == (&self.of, &self.narrowed));
        let column = match existing.map(|index| columns.remove(index)) {
            Some(existing) if existing.limit.is_some() || existing.average == Average::Precise => {
                Column { asked: true, is_hidden: false, in_settle: self.in_settle, ..existing }
            }
            Some(existing) if existing.asked && self.is_hidden => existing,
            _ => self,
        };
        columns.push(column);
    }
}

fn empty_slices(loaded: &Loaded, queries: &[Query], settings: usize) -> Vec<MetricSlice> {
    let parts = loaded.name_catalog();
    queries.iter().map(|query| MetricSlice::new(query, &parts, settings)).collect()
}

pub(super) fn sweep_columns(loaded: &Loaded, queries: &[Query], aggregate: &Aggregate) -> io::Result<Vec<Column>> {
    if queries.is_empty() {
        return Ok(Vec::new());
    }
    let mut slices = empty_slices(loaded, queries, loaded.settings.len());
    let needs_samples = queries.iter().any(|query| query.metric.pooled_from().is_some());
    for run in aggregate.summaries() {
        let row = aggregate.whole_row(run)?;
        let latencies = if needs_samples { aggregate.latencies(run)? } else { Default::default() };
        for slice in &mut slices {
            slice.add(run.setting as usize, run.seed, &row, &latencies);
        }
    }
    Ok(slices.iter().map(Column::from_slice).collect())
}

pub(crate) fn run_columns(loaded: &Loaded, run: &Record) -> Vec<Column> {
    let mut slices = empty_slices(loaded, &loaded.show_config.columns, 1);
    for slice in &mut slices {
        slice.add(0, 0, &run.row, &run.distributions);
    }
    hide_idle_topic_columns(slices.iter().map(Column::from_slice).collect(), &loaded.show_config.columns_by_name)
}

/// Hides the empty, zero and duplicate columns that were requested only as part of a topic (a group of metrics).
/// `by_name` has the queries of each requested name.
pub(crate) fn hide_idle_topic_columns(mut columns: Vec<Column>, by_name: &[Vec<Query>]) -> Vec<Column> {
    let mut visible = Vec::new();
    for queries in by_name {
        let is_named = |column: &&Column| column.query().is_some_and(|query| queries.contains(&query));
        let mut named: Vec<_> = columns.iter().filter(is_named).cloned().collect();
        hide_idle(&mut named);
        visible.extend(named.iter().filter(|column| !column.is_hidden).map(Column::query));
    }
    for column in &mut columns {
        column.is_hidden = !visible.contains(&column.query());
    }
    columns
}
