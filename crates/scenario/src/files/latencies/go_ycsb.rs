//! Parses go-ycsb output: `READ   - Takes(s): 20.0, Count: 20000, …, 99th(us): 2500`.
//!
//! The tool also prints such lines during a run. They are cumulative, so the last line of each operation is used.

use std::collections::BTreeMap;

use dynamo_sim_core::kernel::Span;
use dynamo_sim_data::InputError;
use dynamo_sim_data::files::FileErrors;
use dynamo_sim_data::text::{contains, excerpt};

use super::Resolution;
use super::columns::{QuantileRow, RawSeries};
use super::keywords::{strip_failure_suffix, ycsb_operation};
use super::report::{Report, content_lines, failure_fraction, parse_count, parse_latency};
use super::ycsb::{BUCKET_WIDTH, add_read_modify_write_failures, centre_in_buckets};
use crate::files::quantile_labels::parse_named_quantile;

const SUMMARY_MARKER: &str = "- Takes(s):";

/// Parses a report, or returns `None` if the text is not from go-ycsb.
pub(super) fn read(text: &str) -> Result<Option<Report>, FileErrors> {
    if !contains(text, SUMMARY_MARKER) {
        return Ok(None);
    }
    let second_run = |line| {
        InputError::new("the file contains more than one run").hint("put each run in a separate file").on_line(line)
    };
    let mut report = Report::default();
    let mut is_finished = false;
    let mut failures = BTreeMap::new();
    for (number, line) in content_lines(text) {
        if line.contains("Run finished") && std::mem::replace(&mut is_finished, true) {
            return Err(second_run(number).into());
        }
        let Some((before, fields)) = line.split_once(SUMMARY_MARKER) else { continue };
        let name = before.split_whitespace().next_back().unwrap_or("");
        let series = parse_summary(fields, number).map_err(|error| error.on_line(number))?;
        if let Some(operation) = strip_failure_suffix(name) {
            failures.insert(operation.to_string(), series.count.unwrap_or(0));
            report.error_lines.push(number);
            continue;
        }
        let existing = report.series_mut(name)?;
        if series.count < existing.count {
            return Err(second_run(number).into());
        }
        *existing = RawSeries { kind: ycsb_operation(&name.replace('_', "-")), has_ycsb_name: true, ..series };
        report.load_line = Some(number);
    }
    for (name, series) in &mut report.operations {
        series.failure_rate = series
            .count
            .zip(failures.get(name))
            .map_or(0.0, |(succeeded, failed)| failure_fraction(succeeded, *failed));
        series.omits_failures = true;
    }
    add_read_modify_write_failures(&mut report);
    if report.operations.iter().any(|(_, series)| series.resolution == Resolution::Step(BUCKET_WIDTH)) {
        report.notes.push(
            "the reported percentiles are the upper bounds of 1 ms buckets, so the bucket midpoints are used".into(),
        );
    }
    Ok(Some(report))
}

/// Parses one summary line, starting at the value of `Takes(s)`.
fn parse_summary(fields: &str, line: u32) -> Result<RawSeries, InputError> {
    let mut series = RawSeries { resolution: Resolution::Step(Span::from_us(1)), ..RawSeries::default() };
    let mut min_latency = None;
    for field in fields.split(',').skip(1).map(str::trim) {
        let unknown = || InputError::new("invalid field in the go-ycsb summary").got(excerpt(field));
        let (name, value) = field.split_once(':').ok_or_else(unknown)?;
        match name {
            "OPS" => {}
            "Avg(us)" => series.mean = parse_latency(value, 1e3).ok(),
            "Count" => series.count = Some(parse_count(value).map_err(|error| error.field(name))?),
            "Min(us)" => min_latency = Some(parse_latency(value, 1e3)?),
            _ => {
                let percent = if name == "Max(us)" { Some("100") } else { name.strip_suffix("th(us)") };
                let fraction = percent
                    .and_then(|percent| parse_named_quantile(&format!("p{percent}")))
                    .map(|quantile| quantile.to_f64());
                let fraction = fraction.filter(|quantile| *quantile <= 1.0).ok_or_else(unknown)?;
                series.quantiles.push(QuantileRow { fraction, value: parse_latency(value, 1e3)?, line });
            }
        }
    }
    // Old releases of go-ycsb count latencies in 1 ms buckets, print each percentile as the upper edge of its bucket,
    // and print no median. Move such percentiles to the lower edge, which `centre_in_buckets` expects.
    let is_edge =
        |row: &QuantileRow| row.fraction > 0.5 && row.value.0 > 0 && row.value.0.is_multiple_of(BUCKET_WIDTH.0);
    if series.quantiles.iter().filter(|row| row.fraction < 1.0).all(is_edge) {
        for row in series.quantiles.iter_mut().filter(|row| row.fraction < 1.0) {
            row.value.0 -= BUCKET_WIDTH.0;
        }
        centre_in_buckets(&mut series, min_latency);
    }
    Ok(series)
}
