//! Renders a run's operations table: counts and percentiles, overall and before, during and after faults.

use std::fmt::Write;

use super::{DIM, new_table, render_table, write_paragraph};
use crate::measure::Metric;
use crate::measure::humanize::{compact_number, percent, with_commas};
use crate::measure::metrics::{MetricOp, OpClass};
use crate::results::overview::{OperationRow, RunOverview, STATS};
use crate::results::summary::{SingleRunSummary, Value};
use crate::view::percentile::WITH_FAILURES;

/// Writes one row per operation kind, followed by one per phase if the run has faults.
pub(super) fn write_operations(out: &mut String, run: &SingleRunSummary, overview: &RunOverview, width: usize) {
    let RunOverview { operations: rows, during, sample, .. } = overview;
    if rows.is_empty() {
        return;
    }
    let header = ["", "count", "success", "p50 ms", "p99 ms", "p99.9 ms", "max ms"].map(String::from);
    let mut output = new_table(if *sample > 1 { &header[..3] } else { &header[..] });
    let lines: Vec<_> =
        rows.chunk_by(|_, next| next.ok_only).flat_map(|pair| table_rows(run, &pair[0], pair.get(1))).collect();
    output.add_rows(&lines);
    let _ = write!(out, "\n{}", render_table(&mut output, 1));
    let notes = [
        (!during.is_empty(), format!("during: {during}; operations are counted in the phase in which they started")),
        (
            rows.iter().any(|row| row.op == MetricOp::Update.word()),
            "an update is a get plus a put, which are also counted in their own rows".into(),
        ),
        (
            rows.iter().any(|row| row.op == OpClass::MultiGet.as_str()),
            "a multi_get waits for all of its gets, which are also counted in the get row".into(),
        ),
        (
            lines.iter().flatten().any(|cell| cell == "–"),
            "\"–\" means too few samples: p50 needs 20, p99 1,000, p99.9 10,000".into(),
        ),
        (
            rows.iter().any(|row| !row.lower_bounds.is_empty()),
            "\"≥\" marks a lower bound: some operations had not finished".into(),
        ),
    ];
    for (_, note) in notes.iter().filter(|(applies, _)| *applies) {
        write_paragraph(out, "  ", 2, note, width, DIM);
    }
}

/// Returns a row with the latencies of successes, and a second that includes failures if they change any latency.
fn table_rows(run: &SingleRunSummary, row: &OperationRow, ok_only: Option<&OperationRow>) -> Vec<Vec<String>> {
    let (label, indent, metrics) = match row.phase.as_str() {
        "" => (row.op.clone(), "  ", Some(&run.metrics)),
        phase => (format!("  {phase}"), "    ", run.windows.get(phase)),
    };
    let op = MetricOp::ALL.iter().find(|op| op.word() == row.op);
    let measured = |stat| metrics?.get(&Metric::LatencyOk(*op?, stat).column())?.as_f64();
    let with_failures = format_latencies(row);
    let successes_only = match ok_only {
        Some(successes) => format_latencies(successes),
        None if row.success == 1.0 => with_failures.clone(),
        None => STATS
            .into_iter()
            .take(with_failures.len())
            .map(|stat| measured(stat).map_or("–".into(), compact_number))
            .collect(),
    };

    let do_failures_matter = successes_only != with_failures;
    let mut lines = vec![[vec![label, with_commas(row.count), percent(row.success)], successes_only].concat()];
    if do_failures_matter {
        lines.push([vec![format!("{indent}{WITH_FAILURES}"), String::new(), String::new()], with_failures].concat());
    }
    lines
}

fn format_latencies(row: &OperationRow) -> Vec<String> {
    let latency = |(index, latency): (usize, &Value)| match latency.as_f64() {
        Some(lower_bound) if row.lower_bounds.contains(&index) => format!("≥ {}", compact_number(lower_bound)),
        number => number.map_or("–".into(), compact_number),
    };
    row.latencies_ms.iter().enumerate().map(latency).collect()
}
