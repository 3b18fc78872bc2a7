//! The output of go-ycsb: `READ   - Takes(s): 20.0, Count: 20000, …, 99th(us): 2500`.
//!
//! It prints such lines during a run too. Each covers the run so far, so the last line of an operation counts.

use std::collections::BTreeMap;

use super::Resolution;
use super::columns::{QuantileRow, RawSeries};
use super::keywords::{strip_failure_suffix, ycsb_operation};
use super::report::{Report, count, latency, lines, share_of_failures};
use super::ycsb::{BUCKET, add_failures_of_parts, centre_in_buckets};
use crate::kernel::time::Span;
use crate::scenario::files::FileErrors;
use crate::scenario::files::quantile_labels::parse_named_quantile;
use crate::scenario::input_error::InputError;
use crate::scenario::text::{contains, excerpt};

const SIGN: &str = "- Takes(s):";

/// `None` if the text is not go-ycsb's.
pub(super) fn read(text: &str) -> Result<Option<Report>, FileErrors> {
    if !contains(text, SIGN) {
        return Ok(None);
    }
    let second_run = |line| InputError::new("a second run").hint("give each run a file of its own").on_line(line);
    let mut report = Report::default();
    let mut is_finished = false;
    let mut failures = BTreeMap::new();
    for (number, line) in lines(text) {
        if line.contains("Run finished") && std::mem::replace(&mut is_finished, true) {
            return Err(second_run(number).into());
        }
        let Some((before, fields)) = line.split_once(SIGN) else { continue };
        let name = before.split_whitespace().next_back().unwrap_or("");
        let cells = summary(fields, number).map_err(|error| error.on_line(number))?;
        if let Some(operation) = strip_failure_suffix(name) {
            failures.insert(operation.to_string(), cells.count.unwrap_or(0));
            report.errors.push(number);
            continue;
        }
        let known = report.operation(name)?;
        if cells.count < known.count {
            return Err(second_run(number).into());
        }
        *known = RawSeries { kind: ycsb_operation(&name.replace('_', "-")), ..cells };
        report.load = Some(number);
    }
    for (name, cells) in &mut report.operations {
        cells.failure_rate =
            cells.count.zip(failures.get(name)).map_or(0.0, |(good, bad)| share_of_failures(good, *bad));
        cells.omits_failures = true;
    }
    add_failures_of_parts(&mut report);
    if report.operations.iter().any(|(_, cells)| cells.resolution == Resolution::Step(BUCKET)) {
        report.notes.push("its percentiles are the upper edges of buckets of 1 ms, whose middles are taken".into());
    }
    Ok(Some(report))
}

/// The latencies of one line, from the value of `Takes(s)` on.
fn summary(fields: &str, line: u32) -> Result<RawSeries, InputError> {
    let mut cells = RawSeries { resolution: Resolution::Step(Span::from_us(1)), ..RawSeries::default() };
    let mut fastest = None;
    for field in fields.split(',').skip(1).map(str::trim) {
        let unknown = || InputError::new("not a field of go-ycsb").got(excerpt(field));
        let (name, value) = field.split_once(':').ok_or_else(unknown)?;
        match name {
            "OPS" => {}
            "Avg(us)" => cells.mean = latency(value, 1e3).ok(),
            "Count" => cells.count = Some(count(value).map_err(|error| error.field(name))?),
            "Min(us)" => fastest = Some(latency(value, 1e3)?),
            _ => {
                let percent = if name == "Max(us)" { Some("100") } else { name.strip_suffix("th(us)") };
                let fraction =
                    percent.and_then(|percent| parse_named_quantile(&format!("p{percent}"))).map(|at| at.to_f64());
                let fraction = fraction.filter(|at| *at <= 1.0).ok_or_else(unknown)?;
                cells.quantiles.push(QuantileRow { fraction, value: latency(value, 1e3)?, line });
            }
        }
    }
    // Old releases count in buckets, print their upper edges, and have no median.
    let is_edge = |row: &QuantileRow| row.fraction > 0.5 && row.value.0 > 0 && row.value.0.is_multiple_of(BUCKET.0);
    if cells.quantiles.iter().filter(|row| row.fraction < 1.0).all(is_edge) {
        for row in cells.quantiles.iter_mut().filter(|row| row.fraction < 1.0) {
            row.value.0 -= BUCKET.0;
        }
        centre_in_buckets(&mut cells, fastest);
    }
    Ok(cells)
}
