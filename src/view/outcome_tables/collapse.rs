//! Collapses the phases of a sweep's table in which all settings have nearly the same numbers.

use super::clients::ClientRows;
use super::measure::{Measure, RowSource, format_ms};
use super::{DetailLevel, Sheet, SheetColumn, SheetRow};
use crate::measure::humanize::{pluralize, precise_percent};
use crate::results::outcomes::{ALL_CLIENTS, Window, find, windows};
use crate::results::summary::SweepSummary;
use crate::view::cell::cell_remarks;

/// Values agree if the largest is at most this multiple of the smallest.
const AGREEMENT_RATIO: f64 = 1.05;

/// Moves the phases in which all settings agree out of `sheet`, and returns them with one row of ranges for each client
/// group. Settings that `sheet` has no room for must agree too.
pub(in crate::view) fn take_agreeing_phases(sheet: &mut Sheet, sweep: &SweepSummary) -> Sheet {
    let windows = windows(&sweep.outcomes);
    let clients = ClientRows::new(&sweep.outcomes, &windows, DetailLevel::Standard);
    let groups = clients.names(&windows);
    let mut collapsed = Sheet { labels: vec![String::new()], ..Sheet::default() };
    for &group in &groups {
        let label = match group {
            ALL_CLIENTS => format!("all {}", pluralize(sweep.settings.len(), "setting")),
            _ => format!("  {group}"),
        };
        collapsed.rows.push(SheetRow { labels: vec![label], setting: None });
    }

    let window_of = |column: &SheetColumn| column.source.map(|(window, _)| window);
    let columns = std::mem::take(&mut sheet.columns);
    for phase in columns.chunk_by(|left, right| window_of(left) == window_of(right)) {
        let listed = match window_of(&phase[0]) {
            Some(Window::Whole) | None => groups.clone(),
            Some(window) => clients.names(&[window]),
        };
        let ranges: Option<Vec<_>> = phase.iter().map(|column| range_column(sweep, column, &groups, &listed)).collect();
        match ranges {
            Some(ranges) => collapsed.columns.extend(ranges),
            None => sheet.columns.extend_from_slice(phase),
        }
    }
    collapsed
}

/// Returns a range for each of `groups` that is `listed` in this phase, or `None` if the settings disagree.
fn range_column(sweep: &SweepSummary, column: &SheetColumn, groups: &[&str], listed: &[&str]) -> Option<SheetColumn> {
    let (window, measure) = column.source?;
    let mut cells = Vec::new();
    for group in groups {
        if !listed.contains(group) {
            cells.push(String::new());
            continue;
        }
        let rows = sweep.settings.iter().map(|setting| match find(&sweep.outcomes, setting.setting, window, group) {
            Some(outcome) => RowSource::Setting(outcome, setting),
            None => RowSource::NoOperations,
        });
        cells.push(format_range(measure, &rows.collect::<Vec<_>>())?);
    }
    Some(SheetColumn { cells, harmed_rows: Vec::new(), ..column.clone() })
}

/// Formats the range of a measure over `rows`, or returns `None` if they disagree.
fn format_range(measure: Measure, rows: &[RowSource<'_>]) -> Option<String> {
    let column = measure.headless_column(rows);
    if column.cells.iter().all(|text| *text == column.cells[0]) {
        return column.cells.into_iter().next();
    }

    let format = match measure {
        Measure::Count => return None,
        Measure::Latency(..) => format_ms,
        Measure::FailedOperations | Measure::Failed(_) | Measure::Stale => precise_percent,
    };
    let mut values = Vec::new();
    for row in rows {
        let RowSource::Setting(outcome, setting) = row else { return None };
        let cell = measure.cell(outcome);
        // A range has no room for remarks about single settings.
        let has_remarks = matches!(measure, Measure::Latency(..)) && !cell_remarks(&cell, &precise_percent).is_empty();
        if has_remarks || measure.affected_runs(outcome, setting.runs) != column.affected_runs {
            return None;
        }
        values.push(cell.value.ok()?);
    }
    let min = values.iter().copied().reduce(f64::min)?;
    let max = values.iter().copied().reduce(f64::max)?;
    // If all values are zero, their texts can differ only because some settings rule the harm out ("never") and others
    // do not ("none seen"). That is a disagreement.
    if max == 0.0 || max > AGREEMENT_RATIO * min {
        return None;
    }
    let range = format!("{}–{}", format(min).trim_end_matches('%'), format(max));
    Some(match column.affected_runs {
        Some(runs) => format!("{range} {}", runs.cell_suffix()),
        None => range,
    })
}
