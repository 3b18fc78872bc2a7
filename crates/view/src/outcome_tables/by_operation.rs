//! The detailed table of a run's outcomes, with a row for each kind of operation below each phase and client group.

use dynamo_sim_core::measure::humanize::{precise_percent, with_commas};
use dynamo_sim_core::measure::{Metric, MetricOp, OpClass};
use dynamo_sim_results::outcomes::{ALL_CLIENTS, Outcome};
use dynamo_sim_results::summary::{SingleRunSummary, Value};
use dynamo_sim_results::{OperationRow, STATS};

use super::legend::sample_factor;
use super::measure::{Measure, RowSource, class_label, format_ms, mark_as_estimate, operation_classes};
use super::{Sheet, SheetColumn, SheetRow};
use crate::cell::NO_DATA;
use crate::percentile::{WITH_FAILURES, stat_label};

#[derive(Default)]
struct Row {
    label: String,
    count: String,
    failed: String,
    stale: String,
    latencies: [String; STATS.len()],
}

/// Replaces the rows and columns of `sheet`. `outcomes` are the phases and client groups, each with its label.
pub(super) fn expand(sheet: &mut Sheet, run: &SingleRunSummary, outcomes: &[(String, &Outcome)]) {
    let mut rows: Vec<Row> = outcomes.iter().flat_map(|(label, outcome)| outcome_rows(run, label, outcome)).collect();
    if sample_factor(run) > 1 {
        for row in &mut rows {
            mark_as_estimate(&mut row.count);
        }
    }
    let column = |name: &str, cell: &dyn Fn(&Row) -> &String| SheetColumn {
        name: vec![name.into()],
        cells: rows.iter().map(|row| cell(row).clone()).collect(),
        ..SheetColumn::default()
    };
    let queries = sheet.columns.drain(..).flat_map(|column| column.queries).collect();
    sheet.columns.push(SheetColumn { queries, ..column("ops", &|row| &row.count) });
    for mut harm in [column("failed", &|row| &row.failed), column("stale reads", &|row| &row.stale)] {
        harm.harmed_rows = (0..rows.len()).filter(|row| harm.cells[*row].contains('%')).collect();
        if !harm.harmed_rows.is_empty() {
            sheet.columns.push(harm);
        }
    }
    for (index, stat) in STATS.into_iter().enumerate() {
        let latency = column(&stat_label(stat), &|row| &row.latencies[index]);
        if latency.cells.iter().any(|cell| !cell.is_empty() && cell != NO_DATA) {
            sheet.columns.push(latency);
        }
    }
    sheet.labels = vec![String::new()];
    sheet.rows = rows.iter().map(|row| SheetRow { labels: vec![row.label.clone()], setting: None }).collect();

    let has_row = |label: &str| rows.iter().any(|row| row.label.trim_start() == label);
    let has_bounds = rows.iter().flat_map(|row| &row.latencies).any(|cell| cell.starts_with('≥'));
    let notes = [
        (has_row(MetricOp::Update.word()), "an update also counts as a get and a put"),
        (has_row(&class_label(OpClass::MultiGet)), "the gets of a multi-get also count as gets"),
        (has_bounds, "\"≥\" marks a lower bound, because some operations had not finished"),
    ];
    sheet.legend.extend(notes.into_iter().filter(|(applies, _)| *applies).map(|(_, note)| note.to_string()));
}

/// Returns the row of an outcome, followed by those of its operations.
fn outcome_rows(run: &SingleRunSummary, label: &str, outcome: &Outcome) -> Vec<Row> {
    let (indent, suffix) = if outcome.covers_all_clients() { ("  ", "") } else { ("    ", " clients") };
    let mut rows = vec![Row {
        label: format!("{label}{suffix}"),
        count: with_commas(outcome.count),
        failed: format_rate(outcome.failed as f64 / outcome.count.max(1) as f64),
        stale: Measure::Stale.headless_column(&[RowSource::Run(outcome)]).cells.remove(0),
        ..Row::default()
    }];
    for class in operation_classes(&[outcome]) {
        let Some(operations) = outcome.operation(class) else { continue };
        let row = Row {
            label: format!("{indent}{}", class_label(class)),
            count: with_commas(operations.count),
            failed: format_rate(operations.failure_rate()),
            latencies: STATS.map(|stat| operations.success_latency(stat).value.map_or(NO_DATA.into(), format_ms)),
            ..Row::default()
        };
        push_with_failures(&mut rows, row, overview_row(run, outcome, class.as_str()));
    }
    if let Some(updates) = overview_row(run, outcome, MetricOp::Update.word()) {
        let metrics = if updates.phase.is_empty() { Some(&run.metrics) } else { run.windows.get(&updates.phase) };
        let latency = |stat| metrics?.get(&Metric::LatencyOk(MetricOp::Update, stat).column())?.as_f64();
        let row = Row {
            label: format!("{indent}{}", updates.op),
            count: with_commas(updates.count),
            failed: format_rate(1.0 - updates.success),
            latencies: if updates.success == 1.0 {
                latencies_with_failures(updates)
            } else {
                STATS.map(|stat| latency(stat).map_or(NO_DATA.into(), format_ms))
            },
            ..Row::default()
        };
        push_with_failures(&mut rows, row, Some(updates));
    }
    rows
}

/// Returns the stored row that includes failed operations. Client groups have none.
fn overview_row<'a>(run: &'a SingleRunSummary, outcome: &Outcome, op: &str) -> Option<&'a OperationRow> {
    if !outcome.covers_all_clients() {
        return None;
    }
    let phase = outcome.window.to_filter(ALL_CLIENTS).window.unwrap_or_default();
    run.overview.as_ref()?.operations.iter().find(|row| row.op == op && row.phase == phase && !row.ok_only)
}

/// Adds a row of successes, and a second that includes failures if they change any latency.
fn push_with_failures(rows: &mut Vec<Row>, successes: Row, all: Option<&OperationRow>) {
    let with_failures = all.filter(|all| all.success < 1.0).map(latencies_with_failures);
    let with_failures = with_failures.filter(|latencies| *latencies != successes.latencies);
    rows.push(successes);
    if let Some(latencies) = with_failures {
        rows.push(Row { label: format!("    {WITH_FAILURES}"), latencies, ..Row::default() });
    }
}

fn latencies_with_failures(row: &OperationRow) -> [String; STATS.len()] {
    std::array::from_fn(|index| match row.latencies_ms.get(index).copied().and_then(Value::as_f64) {
        Some(bound) if row.lower_bounds.contains(&index) => format!("≥ {}", format_ms(bound)),
        Some(ms) => format_ms(ms),
        None => NO_DATA.into(),
    })
}

fn format_rate(fraction: f64) -> String {
    if fraction == 0.0 { "0".into() } else { precise_percent(fraction) }
}
