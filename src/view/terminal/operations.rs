//! The table of the operations of one run: counts and percentiles, in total and before, during and after faults.

use std::fmt::Write;

use super::{DIM, align, paragraph, table};
use crate::campaign::play::RunResult;
use crate::cluster::config::{RunConfig, WindowSpan};
use crate::measure::metrics::{MetricOp, Stat};
use crate::measure::wording::{brief, count, percent};
use crate::measure::{Measured, Metric, MetricValue, Scope};

const STATS: [Stat; 4] = [Stat::P50, Stat::P99, Stat::P999, Stat::Max];

struct Row {
    label: String,
    count: u64,
    success: Option<f64>,
    latencies: [MetricValue; STATS.len()],
}

/// A row for each kind of operation, and below it one for each phase of a run with faults.
pub(super) fn operations(out: &mut String, config: &RunConfig, run: &RunResult, measured: &Measured, width: usize) {
    let phases = phases(config, measured);
    let mut rows = Vec::new();
    for op in MetricOp::ALL.iter().copied().filter(|op| *op != MetricOp::Ops) {
        let total = rows_of(measured, op, 0, op.word());
        if total.is_empty() {
            continue;
        }
        rows.extend(total);
        for &window in &phases {
            rows.extend(rows_of(measured, op, window, &format!("  {}", config.windows[window as usize].name)));
        }
    }
    if rows.is_empty() {
        return;
    }
    let header = ["", "count", "success", "p50 ms", "p99 ms", "p99.9 ms", "max ms"].map(String::from);
    let header = if measured.has_full_load() { &header[..] } else { &header[..3] };
    let mut shown = table(header);
    for row in &rows {
        let first = [row.label.clone(), count(row.count), row.success.map_or(String::new(), percent)];
        shown.add_row(first.into_iter().chain(row.latencies.map(cell)).take(header.len()));
    }
    let _ = write!(out, "\n{}", align(&mut shown, 1));
    let has = |wanted: fn(&MetricValue) -> bool| rows.iter().flat_map(|row| &row.latencies).any(wanted);
    let has_updates = rows.iter().any(|row| row.label == MetricOp::Update.word());
    let notes = [
        (!phases.is_empty(), phases_note(config, run)),
        (!measured.has_full_load(), sample_note(measured.sample())),
        (has_updates, "an update is a get and a put, which count in their rows too".into()),
        (
            has(|value| *value == MetricValue::TooFewSamples),
            "– too few samples: p50 needs 20, p99 1,000, p99.9 10,000".into(),
        ),
        (
            has(|value| matches!(value, MetricValue::AtLeast(_))),
            "≥ a lower bound: some operations never finished".into(),
        ),
    ];
    for (_, note) in notes.iter().filter(|(applies, _)| *applies) {
        paragraph(out, "  ", 2, note, width, DIM);
    }
}

/// The windows before, during and after the faults that have operations. None if there is nothing to compare: all
/// operations are in one of them, or none has enough for a percentile.
fn phases(config: &RunConfig, measured: &Measured) -> Vec<u32> {
    let is_phase = |window: &u32| {
        matches!(config.windows[*window as usize].span, WindowSpan::Before | WindowSpan::During | WindowSpan::After)
    };
    let of = |metric: Metric, window: u32| measured.value(&metric, &Scope { window, ..Scope::default() });
    let has_operations = |window: &u32| of(Metric::Count(MetricOp::Ops), *window).number().is_some_and(|ops| ops > 0.0);
    let phases: Vec<u32> = (0..config.windows.len() as u32).filter(is_phase).filter(has_operations).collect();
    let has_median =
        |window: &u32| of(Metric::Latency(MetricOp::Ops, Stat::P50), *window) != MetricValue::TooFewSamples;
    if phases.len() > 1 && phases.iter().any(has_median) { phases } else { Vec::new() }
}

fn sample_note(sample: u64) -> String {
    format!("1 in {} keys and operations is simulated: counts are multiplied, and latency is unknown", count(sample))
}

fn phases_note(config: &RunConfig, run: &RunResult) -> String {
    let faults = &run.end.faults;
    let covers_changes = config.after_recovery.is_some() && !run.end.moves.is_empty();
    let during = match (faults.len(), covers_changes) {
        (0, _) => "while the members change",
        (1, false) => "while the fault lasts",
        (_, false) => "from first fault to end of last",
        _ => "from first fault or change of members to end of last",
    };
    // Such a fault opens its windows early, so the phases add up to more than the total.
    let warm_up = if faults.iter().any(|fault| fault.from < config.warmup) { ", warm-up included" } else { "" };
    format!("during: {during}{warm_up}; operations count in the phase in which they began")
}

/// The row of a window, and below it one of its successes if failures change its latencies. None without operations.
fn rows_of(measured: &Measured, op: MetricOp, window: u32, label: &str) -> Vec<Row> {
    let [begun, ok] = measured.tally(window, None).started_and_ok(op as usize);
    if begun == 0 {
        return Vec::new();
    }
    let scope = Scope { window, ..Scope::default() };
    let all = STATS.map(|stat| measured.value(&Metric::Latency(op, stat), &scope));
    let of_successes = STATS.map(|stat| measured.value(&Metric::LatencyOk(op, stat), &scope));
    let mut rows = vec![Row {
        label: label.into(),
        count: begun * measured.sample(),
        success: Some(ok as f64 / begun as f64),
        latencies: all,
    }];
    // One timeout changes the maximum, so only percentiles decide.
    if 0 < ok && ok < begun && all[..3].iter().zip(of_successes).any(|(all, ok)| are_apart(*all, ok)) {
        let indent = label.len() - label.trim_start().len();
        rows.push(Row { label: format!("{:indent$}  ok only", ""), count: ok, success: None, latencies: of_successes });
    }
    rows
}

/// Whether a latency of successes is more than a tenth away from that of all operations, or is known where that is not.
fn are_apart(all: MetricValue, of_successes: MetricValue) -> bool {
    match (all, of_successes) {
        (MetricValue::Number(all), MetricValue::Number(ok)) => (all - ok).abs() > 0.1 * all.min(ok),
        (MetricValue::AtLeast(_), MetricValue::Number(_)) => true,
        _ => false,
    }
}

fn cell(latency: MetricValue) -> String {
    match latency {
        MetricValue::AtLeast(least) => format!("≥ {}", brief(least)),
        latency => latency.number().map_or("–".into(), brief),
    }
}
