//! The tables of the metrics that accompany a sweep's client outcomes, with a row for each setting.

use dynamo_sim_campaign::statistics::{Cell, MissingReason};
use dynamo_sim_core::measure::humanize::{
    compact_number, distinct_from_limit, duration_ms, precise_percent, round_significant, with_unit,
};
use dynamo_sim_core::measure::{Metric, Topic, Unit};
use dynamo_sim_results::summary::SweepSummary;
use dynamo_sim_results::{Average, Column};

use super::headings::Headings;
use super::labels::{all_settings_label, settings_sheet};
use super::selection::{shown_settings, unlisted_note};
use super::{DetailLevel, Sheet, SheetColumn};
use crate::cell::{NO_DATA, RUNS_FAILED, cell_text, legend, remarks_suffix};
use crate::columns::{Columns, metrics};
use crate::percentile::Percentile;
use crate::sync_notes::unequal_runs_note;

pub(crate) const ENDLESS_FAULT_NOTE: &str =
    "one fault never ends and the time to sync ignores it, so replicas may still be out of sync";

/// Builds a table with a row for each setting, or an empty one if there are no columns. The metrics that the user named
/// are shown for all settings.
pub(crate) fn metrics_sheet(sweep: &SweepSummary, columns: &[&Column]) -> Sheet {
    if columns.is_empty() {
        return Sheet::default();
    }
    let is_asked = columns.iter().any(|column| column.asked);
    let settings = shown_settings(sweep, if is_asked { DetailLevel::Full } else { DetailLevel::Standard });
    let mut sheet = with_columns(sweep, settings_sheet(sweep, &settings, false), columns);
    sheet.legend.extend(unlisted_note(sweep, &settings));
    sheet
}

pub(crate) fn with_columns(sweep: &SweepSummary, mut sheet: Sheet, columns: &[&Column]) -> Sheet {
    let headings = Headings::new(sweep, columns, false);
    sheet.columns = columns.iter().map(|column| sheet_column(sweep, &sheet, column, &headings)).collect();
    sheet.legend = legend_notes(sweep, &sheet, columns, &headings);
    sheet
}

/// Builds the table of the other metrics that differ, and the line of the mechanisms that do not.
pub(crate) fn others_sheet(sweep: &SweepSummary, chosen: &Columns<'_>) -> Sheet {
    let mut sheet = metrics_sheet(sweep, &chosen.others);
    for column in &chosen.unchanged {
        let (name, value) = describe_unchanged(column, metrics::cells(sweep, column));
        sheet.common.push(SheetColumn { name: vec![name], cells: vec![value], ..SheetColumn::default() });
    }
    sheet.common_label = all_settings_label(sweep);
    sheet
}

/// Returns the name of a column whose `cells` agree, and the range of their values.
pub(crate) fn describe_unchanged(column: &Column, mut cells: Vec<Cell>) -> (String, String) {
    let label = column.query().map_or(column.of.clone(), |query| query.metric.label());
    cells.sort_by(|a, b| a.rank_key(false).1.total_cmp(&b.rank_key(false).1));
    let is_duration = column_unit(column) == Unit::Ms;
    let mut ends: Vec<_> = cells
        .first()
        .into_iter()
        .chain(cells.last())
        .map(|cell| format_cell_with_unit(column, cell, is_duration))
        .collect();
    ends.dedup();
    (format!("{label} {}", column.narrowed).trim_end().into(), ends.join(" to "))
}

/// Returns the notes on how the runs behind a table of outcomes were aggregated.
pub(super) fn outcome_notes(sweep: &SweepSummary, sheet: &Sheet) -> Vec<String> {
    legend_notes(sweep, sheet, &[], &Headings::new(sweep, &[], true))
}

/// Explains how the runs were aggregated, and any cell texts that are not self-explanatory.
fn legend_notes(sweep: &SweepSummary, sheet: &Sheet, added: &[&Column], headings: &Headings<'_>) -> Vec<String> {
    let cells = added.iter().flat_map(|column| {
        (0..column.cells.len()).filter(|setting| !sweep.has_failed(*setting)).map(|setting| sweep.cell(column, setting))
    });
    let cells = Vec::from_iter(cells);
    let lacks_samples = |needs_probes: bool| {
        let is_probed =
            |column: &Column| matches!(Metric::from_path(&column.of), Some(Metric::Visibility(_) | Metric::FreshAt(_)));
        added.iter().any(|column| is_probed(column) == needs_probes && column.cells.iter().any(|cell| cell.too_few))
    };
    let has_never = sheet.all_columns().flat_map(|column| &column.cells).any(|cell| cell == legend::GUARANTEED_CELL);
    let candidates = [
        (
            cells.iter().any(|cell| cell.value == Err(MissingReason::NoData)),
            if sweep.is_sampled {
                "\"–\" means no data, or not measured in scaled-down runs"
            } else {
                "\"–\" means no data"
            },
        ),
        (lacks_samples(false), "too few: not enough samples; raise --seeds or `duration`"),
        (
            lacks_samples(true),
            "too few: not enough reads soon after a write; add clients with the mix `write_then_read`",
        ),
        (has_never, legend::NEVER),
        (omits_endless_fault(sweep, added), ENDLESS_FAULT_NOTE),
    ];
    let texts = candidates.into_iter().filter(|(applies, _)| *applies).map(|(_, text)| text.to_string());
    let mut notes: Vec<_> = headings.notes(added).into_iter().chain(texts).collect();
    if added.iter().any(|column| column.is_about_recovery()) {
        notes.extend(unequal_runs_note(sweep).map(String::from));
    }
    notes
}

/// Returns whether `columns` include the time until replicas are in sync, although a fault never ends. That time
/// ignores the endless fault, so a reader could wrongly conclude that the runs ended in sync.
pub(crate) fn omits_endless_fault(sweep: &SweepSummary, columns: &[&Column]) -> bool {
    sweep.setup.as_ref().is_some_and(|setup| setup.has_endless_fault)
        && columns.iter().any(|column| column.is_recovery_time())
}

fn sheet_column(sweep: &SweepSummary, sheet: &Sheet, column: &Column, headings: &Headings<'_>) -> SheetColumn {
    let cells =
        sheet.rows.iter().map(|row| row.setting.map(|setting| format_cell(sweep, column, setting)).unwrap_or_default());
    SheetColumn {
        name: headings.lines(column, !has_unit_per_cell(sweep, column)),
        cells: cells.collect(),
        queries: column.query().into_iter().collect(),
        ..SheetColumn::default()
    }
}

/// Returns whether each cell carries its unit, because mechanism durations range from milliseconds to hours.
pub(crate) fn has_unit_per_cell(sweep: &SweepSummary, column: &Column) -> bool {
    let is_mechanism_metric = sweep.mechanisms.iter().chain(&sweep.varying).any(|other| std::ptr::eq(other, column));
    sweep.settings.len() > 1 && is_topic_duration(column)
        || is_mechanism_metric && column_unit(column) == Unit::Ms && Percentile::from_table_column(column).is_none()
}

/// Returns whether a column is a duration that belongs to a topic such as `hints`, was requested, and has no bound.
/// Durations with a bound are instead shown in milliseconds, with the precision that the bound needs.
fn is_topic_duration(column: &Column) -> bool {
    let Some(metric) = Metric::from_path(&column.of) else { return false };
    let is_topic_metric = Topic::each().any(|topic| topic.heading(&metric).is_some());
    is_topic_metric && metric.unit() == Unit::Ms && column.asked && column.limit.is_none()
}

pub(crate) fn format_cell_with_unit(column: &Column, cell: &Cell, is_duration: bool) -> String {
    let format_value =
        &|value: f64| if is_duration { duration_ms(value) } else { with_unit(value, column_unit(column)) };
    let value = cell_text(cell, format_value) + &remarks_suffix(cell, format_value);
    if value == NO_DATA { "no data".into() } else { value }
}

/// Returns a column's unit. A column that names no metric holds a harm's rate.
fn column_unit(column: &Column) -> Unit {
    Metric::from_path(&column.of).map_or(Unit::Fraction, |metric| metric.unit())
}

/// Formats a cell, without its unit if the heading has that.
fn format_cell(sweep: &SweepSummary, column: &Column, setting: usize) -> String {
    if sweep.has_failed(setting) {
        return RUNS_FAILED.into();
    }
    let cell = sweep.cell(column, setting);
    let reach = column.cells.get(setting).and_then(|stored| stored.reach);
    let format_value = |value: f64| match column_unit(column) {
        _ if has_unit_per_cell(sweep, column) => duration_ms(value),
        Unit::Fraction => precise_percent(value),
        _ if value.abs() < 1.0 => compact_number(round_significant(value, 3)),
        _ => compact_number(value),
    };
    let with_digits = |value: f64| match (column.limit, column_unit(column), reach) {
        _ if cell.value.is_err() => format_value(value),
        (Some(limit), unit @ (Unit::Fraction | Unit::Risk), _) => distinct_from_limit(value, limit, unit),
        (Some(limit), ..) => distinct_from_limit(value, limit, Unit::Ratio),
        (_, _, Some(reach)) => format!("{} ±{}%", compact_number(value), round_significant(100.0 * reach, 2)),
        _ if column.average == Average::Precise => format!("{} ±∞", compact_number(value)),
        _ => format_value(value),
    };
    cell_text(&cell, &with_digits) + &remarks_suffix(&cell, &format_value)
}
