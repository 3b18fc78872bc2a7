//! Renders the metrics that accompany the client outcomes: those from `show`, bounds and mechanisms.

use dynamo_sim_campaign::statistics::{Cell, MissingReason};
use dynamo_sim_core::check::Query;
use dynamo_sim_core::measure::humanize::{
    compact_number, distinct_from_limit, duration_ms, pluralize, precise_percent, round_significant, with_unit,
};
use dynamo_sim_core::measure::{Metric, Topic, Unit};
use dynamo_sim_results::summary::SweepSummary;
use dynamo_sim_results::{Average, Column};

use super::{sheet, write_paragraph};
use crate::cell::{NO_DATA, RUNS_FAILED, cell_text, legend, remarks_suffix};
use crate::columns::metrics::{self, has_custom_table};
use crate::outcome_tables::by_setting::sweep_sheet;
use crate::outcome_tables::findings::unsynced_sentence;
use crate::outcome_tables::headings::Headings;
use crate::outcome_tables::labels::settings_sheet;
use crate::outcome_tables::selection::{shown_settings, unlisted_note};
use crate::outcome_tables::{DetailLevel, Sheet, SheetColumn};
use crate::percentile::Percentile;

const ENDLESS_FAULT_NOTE: &str =
    "one fault never ends and the time to sync ignores it, so replicas may still be out of sync";

/// Returns the requested columns and those of the mechanisms, which accompany a grid or a single setting.
fn requested_and_mechanisms(sweep: &SweepSummary) -> Vec<&Column> {
    let mut selected = metrics::requested(sweep);
    for column in metrics::mechanisms(sweep) {
        if selected.iter().all(|known| known.query() != column.query()) {
            selected.push(column);
        }
    }
    selected
}

/// Returns whether a column was requested, or measures a mechanism that an axis varies.
fn is_leading(sweep: &SweepSummary, column: &Column) -> bool {
    column.asked || sweep.mechanisms.iter().any(|mechanism| mechanism.leads && mechanism.query() == column.query())
}

/// Returns whether any columns precede the latencies.
pub(super) fn has_leading_columns(sweep: &SweepSummary) -> bool {
    requested_and_mechanisms(sweep).iter().any(|column| is_leading(sweep, column))
}

/// Writes the tables of several settings, and returns their metrics. The details have a table of all metrics instead of
/// the second one.
pub(super) fn write_tables(out: &mut String, sweep: &SweepSummary, level: DetailLevel, width: usize) -> Vec<Query> {
    let mut outcomes = sweep_sheet(sweep, level);
    let mut displayed: Vec<_> = outcomes.all_columns().flat_map(|column| column.queries.clone()).collect();
    let mut columns = Vec::new();
    if level != DetailLevel::Full {
        columns = metrics::second_table(sweep, &displayed);
        if !has_custom_table(sweep) && !columns.iter().any(|column| column.is_recovery_time()) {
            outcomes.findings.harms.extend(sync_findings(sweep));
        }
    }
    if outcomes.all_columns().next().is_some() {
        outcomes.legend.extend(legend_notes(sweep, &outcomes, &[], &Headings::new(sweep, &[], true)));
    } else {
        outcomes.legend.clear();
    }

    let mut metrics = metrics_sheet(sweep, &columns);
    metrics.legend.retain(|note| !outcomes.legend.contains(note));
    let mut tables = [String::new(), String::new()];
    sheet::write(&mut tables[0], &outcomes, width);
    sheet::write(&mut tables[1], &metrics, width);
    write_settle_notes(&mut tables[1], &columns, width);
    let outcomes_differ = !outcomes.columns.is_empty() && outcomes.rows.iter().any(|row| row.setting.is_some());
    let metrics_differ = columns.iter().any(|column| metrics::differs(sweep, column));
    if !outcomes_differ && (metrics_differ || outcomes.all_columns().next().is_none()) {
        tables.reverse();
    }
    out.push_str(&tables.join("\n"));

    displayed.extend(columns.iter().filter_map(|column| column.query()));
    displayed
}

/// Returns the sentences that replace a time to sync that has no column, if it had not ended.
fn sync_findings(sweep: &SweepSummary) -> Vec<String> {
    let mut sentences = Vec::from_iter(unsynced_sentence(sweep));
    let mut cells = sweep.mechanisms.iter().filter(|column| column.is_recovery_time()).flat_map(|column| &column.cells);
    if !sentences.is_empty() && cells.any(|cell| cell.is_stalled) {
        sentences.push("The sync is stalled: the enabled background repairs cannot complete it.".into());
    }
    sentences
}

/// Writes the requested columns, to accompany a grid or another table of client outcomes.
pub(super) fn write_requested_columns(
    out: &mut String,
    sweep: &SweepSummary,
    has_mechanisms: bool,
    width: usize,
) -> Vec<Query> {
    let mut columns = requested_and_mechanisms(sweep);
    columns.retain(|column| column.asked || has_mechanisms && sweep.mechanisms.contains(column));
    sheet::write(out, &metrics_sheet(sweep, &columns), width);
    write_settle_notes(out, &columns, width);
    columns.iter().filter_map(|column| column.query()).collect()
}

/// Builds a table with a row for each setting, or an empty one if there are no columns. The metrics that the user named
/// are shown for all settings.
fn metrics_sheet(sweep: &SweepSummary, columns: &[&Column]) -> Sheet {
    if columns.is_empty() {
        return Sheet::default();
    }
    let is_asked = columns.iter().any(|column| column.asked);
    let settings = shown_settings(sweep, if is_asked { DetailLevel::Full } else { DetailLevel::Standard });
    let mut sheet = with_columns(sweep, settings_sheet(sweep, &settings, false), columns);
    sheet.legend.extend(unlisted_note(sweep, &settings));
    sheet
}

fn with_columns(sweep: &SweepSummary, mut sheet: Sheet, columns: &[&Column]) -> Sheet {
    let headings = Headings::new(sweep, columns, false);
    sheet.columns = columns.iter().map(|column| sheet_column(sweep, &sheet, column, &headings)).collect();
    sheet.legend = legend_notes(sweep, &sheet, columns, &headings);
    sheet
}

/// Writes every stored column for every setting.
pub(super) fn write_details(out: &mut String, sweep: &SweepSummary, width: usize) {
    let mut all_columns: Vec<_> = sweep.columns.iter().filter(|column| !column.is_hidden).collect();
    for column in &sweep.mechanisms {
        if all_columns.iter().all(|known| known.query() != column.query()) {
            all_columns.push(column);
        }
    }
    let settings = shown_settings(sweep, DetailLevel::Full);
    let mut sheet = with_columns(sweep, settings_sheet(sweep, &settings, true), &all_columns);
    if all_columns.is_empty() {
        sheet.legend.push("see summary.csv for per-setting metrics".into());
    }
    sheet::write(out, &sheet, width);
    write_settle_notes(out, &all_columns, width);
}

/// Explains how the runs were aggregated, and any cell texts that are not self-explanatory.
fn legend_notes(sweep: &SweepSummary, sheet: &Sheet, added: &[&Column], headings: &Headings<'_>) -> Vec<String> {
    let cells = added.iter().flat_map(|column| {
        (0..column.cells.len()).filter(|setting| !sweep.has_failed(*setting)).map(|setting| sweep.cell(column, setting))
    });
    let cells = Vec::from_iter(cells);
    let has_gap = |gap: MissingReason| cells.iter().any(|cell| cell.value == Err(gap));
    let has_never = sheet.all_columns().flat_map(|column| &column.cells).any(|cell| cell == legend::GUARANTEED_CELL);
    let candidates = [
        (
            has_gap(MissingReason::NoData),
            if sweep.is_sampled {
                "\"–\" means no data, or not measured in scaled-down runs"
            } else {
                "\"–\" means no data"
            },
        ),
        (has_gap(MissingReason::TooFewSamples), "too few: not enough samples to compute the value"),
        (has_never, legend::NEVER),
        (omits_endless_fault(sweep, added), ENDLESS_FAULT_NOTE),
    ];
    let texts = candidates.into_iter().filter(|(applies, _)| *applies).map(|(_, text)| text.to_string());
    let mut notes: Vec<_> = headings.notes(added).into_iter().chain(texts).collect();
    if added.iter().any(|column| column.is_about_recovery()) {
        notes.extend(metrics::unequal_runs_note(sweep).map(String::from));
    }
    notes
}

/// Returns whether `columns` include the time until replicas are in sync, although a fault never ends. That time
/// ignores the endless fault, so a reader could wrongly conclude that the runs ended in sync.
fn omits_endless_fault(sweep: &SweepSummary, columns: &[&Column]) -> bool {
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
fn has_unit_per_cell(sweep: &SweepSummary, column: &Column) -> bool {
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

/// Writes the metrics of a single-setting sweep, one per line, and returns them.
pub(super) fn write_sweep_metrics(
    out: &mut String,
    sweep: &SweepSummary,
    displayed: &[Query],
    width: usize,
) -> Vec<Query> {
    let requested: Vec<_> = requested_and_mechanisms(sweep)
        .into_iter()
        .filter(|column| (column.asked || !sweep.is_script()) && is_new(column, displayed))
        .collect();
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

fn format_cell_with_unit(column: &Column, cell: &Cell, is_duration: bool) -> String {
    let format_value =
        &|value: f64| if is_duration { duration_ms(value) } else { with_unit(value, column_unit(column)) };
    let value = cell_text(cell, format_value) + &remarks_suffix(cell, format_value);
    if value == NO_DATA { "no data".into() } else { value }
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
