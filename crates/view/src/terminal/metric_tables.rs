//! Renders the metrics that accompany the client outcomes: those from `show`, bounds and mechanisms.

use dynamo_sim_core::check::Query;
use dynamo_sim_core::measure::humanize::{pluralize, round_significant};
use dynamo_sim_results::summary::SweepSummary;
use dynamo_sim_results::{Average, Column};

use super::{sheet, write_paragraph};
use crate::columns::metrics;
use crate::outcome_tables::labels::settings_sheet;
use crate::outcome_tables::metrics::{
    ENDLESS_FAULT_NOTE, format_cell_with_unit, has_unit_per_cell, metrics_sheet, omits_endless_fault, with_columns,
};

/// Writes the columns of `show` and `--show`, and returns their metrics.
pub(super) fn write_requested_columns(out: &mut String, sweep: &SweepSummary, width: usize) -> Vec<Query> {
    let mut columns = metrics::requested(sweep);
    columns.retain(|column| column.asked);
    sheet::write(out, &metrics_sheet(sweep, &columns), width);
    write_settle_notes(out, &columns, width);
    columns.iter().filter_map(|column| column.query()).collect()
}

/// Writes every stored column for every setting.
pub(super) fn write_details(out: &mut String, sweep: &SweepSummary, width: usize) {
    let mut columns: Vec<_> = sweep.columns.iter().filter(|column| !column.is_hidden).collect();
    add_new(&mut columns, sweep.mechanisms.iter().chain(&sweep.varying));
    if !columns.is_empty() {
        let settings = Vec::from_iter(0..sweep.settings.len());
        sheet::write(out, &with_columns(sweep, settings_sheet(sweep, &settings, true), &columns), width);
        write_settle_notes(out, &columns, width);
    }
}

fn add_new<'a>(columns: &mut Vec<&'a Column>, candidates: impl IntoIterator<Item = &'a Column>) {
    for column in candidates {
        if columns.iter().all(|known| known.query() != column.query()) {
            columns.push(column);
        }
    }
}

/// Writes the metrics of a single-setting sweep, one per line, and returns them.
pub(super) fn write_sweep_metrics(
    out: &mut String,
    sweep: &SweepSummary,
    displayed: &[Query],
    width: usize,
) -> Vec<Query> {
    let mut requested = metrics::requested(sweep);
    add_new(&mut requested, metrics::unnamed(sweep));
    requested.retain(|column| is_new(column, displayed));
    let line = |column: &&Column| {
        let runs = sweep.settings[0].runs;
        let value = format_cell_with_unit(column, &sweep.cell(column, 0), has_unit_per_cell(sweep, column));
        let reach = column.cells.first().and_then(|cell| cell.reach);
        let remark = match (column.average, reach) {
            (_, Some(reach)) => format!(" ±{}%", round_significant(100.0 * reach, 2)),
            (Average::Mean, _) if runs > 1 => format!(" (mean of {})", pluralize(runs, "seed")),
            (Average::Median, _) if runs > 1 => format!(" (median of {})", pluralize(runs, "seed")),
            _ => String::new(),
        };
        let label = match column.query() {
            Some(query) if sweep.mechanisms.contains(column) => query.metric.label(),
            _ => column_name(column),
        };
        (label, value + &remark)
    };
    super::facts::write(out, &requested.iter().map(line).collect::<Vec<_>>(), width);
    if omits_endless_fault(sweep, &requested) {
        write_paragraph(out, "  ", 2, ENDLESS_FAULT_NOTE, width, super::DIM);
    }
    write_settle_notes(out, &requested, width);
    requested.iter().filter_map(|column| column.query()).collect()
}

/// Returns the name and formatted value of each metric requested for a single run.
pub(super) fn run_metric_lines(stored_columns: &[Column], displayed: &[Query]) -> Vec<(String, String)> {
    stored_columns
        .iter()
        .filter(|column| !column.is_hidden && is_new(column, displayed))
        .map(|column| (column_name(column), format_cell_with_unit(column, &column.cell(0), false)))
        .collect()
}

/// Returns whether a metric is not yet `displayed`, or has an interval that the displayed value lacks.
fn is_new(column: &Column, displayed: &[Query]) -> bool {
    column.average == Average::Precise || column.query().is_none_or(|query| !displayed.contains(&query))
}

fn column_name(column: &Column) -> String {
    format!("{} {}", column.of, column.narrowed).trim_end().into()
}

pub(super) fn write_settle_notes(out: &mut String, stored_columns: &[&Column], width: usize) {
    let notes = stored_columns.iter().filter_map(|column| crate::scope_labels::settle_note(column));
    for note in notes {
        write_paragraph(out, "  ", 2, &note, width, super::DIM);
    }
}

/// Lists the topic metrics that have no column because they are zero.
pub(super) fn write_zero_note(out: &mut String, columns: &[Column], width: usize) {
    let zeros = crate::scope_labels::hidden_zero_labels(columns);
    if !zeros.is_empty() {
        write_paragraph(out, "  ", 2, &format!("metrics that are zero: {}", zeros.join(", ")), width, super::DIM);
    }
}
