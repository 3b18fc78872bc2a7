//! The table of the operations of one run: counts and percentiles, in total and before, during and after faults.

use std::fmt::Write;

use super::{DIM, align, paragraph, table};
use crate::measure::metrics::{MetricOp, OpClass};
use crate::measure::wording::{brief, count, percent};
use crate::results::overview::{OperationRow, RunOverview};
use crate::results::summary::Value;

/// A row for each kind of operation, and below it one for each phase of a run with faults.
pub(super) fn operations(out: &mut String, overview: &RunOverview, width: usize) {
    let RunOverview { operations: rows, during, sample, .. } = overview;
    if rows.is_empty() {
        return;
    }
    let header = ["", "count", "success", "p50 ms", "p99 ms", "p99.9 ms", "max ms"].map(String::from);
    let mut shown = table(if *sample > 1 { &header[..3] } else { &header[..] });
    shown.add_rows(rows.iter().map(cells));
    let _ = write!(out, "\n{}", align(&mut shown, 1));
    let notes = [
        (!during.is_empty(), format!("during: {during}; operations count in the phase in which they began")),
        (*sample > 1, sample_note(*sample)),
        (
            rows.iter().any(|row| row.op == MetricOp::Update.word()),
            "an update is a get and a put, which count in their rows too".into(),
        ),
        (
            rows.iter().any(|row| row.op == OpClass::MultiGet.word()),
            "a multi_get waits for all its gets, which count in their row too".into(),
        ),
        (
            rows.iter().any(|row| row.latencies_ms.contains(&Value::Unknown)),
            "– too few samples: p50 needs 20, p99 1,000, p99.9 10,000".into(),
        ),
        (rows.iter().any(|row| !row.lower_bounds.is_empty()), "≥ a lower bound: some operations never finished".into()),
    ];
    for (_, note) in notes.iter().filter(|(applies, _)| *applies) {
        paragraph(out, "  ", 2, note, width, DIM);
    }
}

pub(super) fn sample_note(sample: u64) -> String {
    format!("1 in {} keys and operations is simulated: counts are multiplied, and latency is unknown", count(sample))
}

fn cells(row: &OperationRow) -> Vec<String> {
    let label = match (row.phase.as_str(), row.ok_only) {
        ("", false) => row.op.clone(),
        ("", true) => "  ok only".into(),
        (phase, false) => format!("  {phase}"),
        (_, true) => "    ok only".into(),
    };
    let latency = |(at, latency): (usize, &Value)| match latency.number() {
        Some(least) if row.lower_bounds.contains(&at) => format!("≥ {}", brief(least)),
        number => number.map_or("–".into(), brief),
    };
    let success = if row.ok_only { String::new() } else { percent(row.success) };
    [label, count(row.count), success].into_iter().chain(row.latencies_ms.iter().enumerate().map(latency)).collect()
}
