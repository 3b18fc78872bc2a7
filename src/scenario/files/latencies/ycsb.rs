//! The output of YCSB: its summary, `[READ], 99thPercentileLatency(us), 2500`, and its raw data, `READ,1700000000000,1439`.

mod not_found;

use std::collections::BTreeMap;

use super::Resolution;
use super::columns::{QuantileRow, RawSeries};
use super::keywords::{normalize_level, strip_failure_suffix, ycsb_operation};
use super::report::{Report, count, latency, lines, share_of_failures};
use crate::kernel::time::Span;
use crate::scenario::files::FileErrors;
use crate::scenario::files::quantile_labels::parse_named_quantile;
use crate::scenario::input_error::InputError;
use crate::scenario::text::contains;
use crate::workload::OpKind;

const RAW: &str = " latency raw data:";

/// The beginnings of metrics that a fit has no use for, in lower case. Those with a digit first are buckets.
const UNUSED: [&str; 7] = ["latencyvariance", "return=", "below is", "runtime", "count", "time(", ">"];

const SUCCESSES: [&str; 3] = ["ok", "0", "batched_ok"];

/// The status of a request for an absent key, which is an answer.
const NOT_FOUND: &str = "not_found";

/// The width of the buckets of `measurementtype=histogram`.
pub(super) const BUCKET: Span = Span(1_000_000);

/// The `Return=` counts of an operation.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
struct Returns {
    succeeded: u64,
    not_found: u64,
    failed: u64,
}

impl Returns {
    /// Adds a line such as `Return=ERROR, 7`.
    fn add(&mut self, cells: &[&str]) {
        if let [metric, value] = cells
            && let (Some(status), Ok(value)) = (metric.to_lowercase().strip_prefix("return="), count(value))
        {
            let sum = match status {
                NOT_FOUND => &mut self.not_found,
                _ if SUCCESSES.contains(&status) => &mut self.succeeded,
                _ => &mut self.failed,
            };
            *sum = sum.saturating_add(value);
        }
    }

    fn failure_rate(self) -> f64 {
        share_of_failures(self.succeeded.saturating_add(self.not_found), self.failed)
    }
}

/// `None` if the text is not YCSB's. `tag` is the operation that the user has selected.
pub(super) fn read(text: &str, lower: &str, tag: Option<&str>) -> Result<Option<Report>, FileErrors> {
    let is_summary = ["percentilelatency(", "[overall]"].iter().any(|sign| contains(lower, sign)) && text.contains(']');
    if !is_summary && !contains(lower, RAW) {
        return Ok(None);
    }
    let mut report = Report::default();
    let mut errors = FileErrors::default();
    let mut raw = None::<String>;
    let mut fastest = BTreeMap::new();
    let mut returns = BTreeMap::<String, Returns>::new();
    let [read_level, write_level] =
        ["readconsistencylevel=", "writeconsistencylevel="].map(|name| property(lower, name));
    for (number, line) in lines(text) {
        let separator = ['\t', ';', '|'].into_iter().find(|sign| line.trim().contains(*sign)).unwrap_or(',');
        let cells = line.split(separator).map(|cell| cell.trim().trim_matches('"').trim());
        let cells: Vec<&str> = cells.filter(|cell| !cell.is_empty()).collect();
        let Some(first) = cells.first() else { continue };
        let done = if let Some(end) = first.to_ascii_lowercase().find(RAW) {
            raw = Some(first[..end].trim_start_matches(['#', ' ']).into());
            Ok(())
        } else if let Some(name) = first.strip_prefix('[').and_then(|rest| rest.strip_suffix(']'))
            && cells.len() > 1
        {
            returns.entry(name.to_string()).or_default().add(&cells[1..]);
            metric(&mut report, &mut fastest, name, &cells[1..], number)
        } else if raw.is_some() && cells.len() > 1 && (raw.as_deref() == Some(first) || ycsb_operation(first).is_some())
        {
            let name = raw.as_deref().filter(|name| name.eq_ignore_ascii_case(first)).unwrap_or(first);
            match cells[1..] {
                [_, value] => {
                    latency(value, 1e3).and_then(|value| report.operation(name).map(|cells| cells.samples.push(value)))
                }
                _ => Err(InputError::new("a row of raw data needs an operation, a time and a latency")),
            }
        } else {
            if raw.is_some() || line.contains(['[', ']']) && !line.contains(" sec: ") {
                report.unread.push(number);
            }
            Ok(())
        };
        done.unwrap_or_else(|error| errors.add(number, error));
    }
    not_found::count_as_answers(&mut report, &returns, &mut fastest, tag);
    add_failures(&mut report, &returns);
    // YCSB also times the closing of its connections.
    report
        .operations
        .retain(|(name, cells)| !name.ends_with("CLEANUP") && cells.samples.len() + cells.quantiles.len() > 0);
    for (name, cells) in &mut report.operations {
        cells.kind = ycsb_operation(name);
        // A series has one level for all requests unless it has another for writes, and YCSB's default differs by release.
        cells.level = if cells.kind == Some(OpKind::Get) || write_level.is_some() { read_level.clone() } else { None };
    }
    report.write_level = write_level;
    add_failures_of_parts(&mut report);
    // Only YCSB's histogram mode prints a variance. Old releases had no other mode, and printed milliseconds.
    let percentiles = report.operations.iter().flat_map(|(_, cells)| &cells.quantiles).filter(|row| row.fraction < 1.0);
    let are_whole = percentiles.into_iter().all(|row| row.value.0.is_multiple_of(BUCKET.0));
    if are_whole && ["latencyvariance", "percentilelatency(ms)"].iter().any(|sign| contains(lower, sign)) {
        for (name, cells) in &mut report.operations {
            centre_in_buckets(cells, fastest.get(name).copied());
        }
        let note = "its percentiles are the lower edges of buckets of 1 ms, whose middles are taken; \
                    `measurementtype=hdrhistogram` gives exact ones";
        report.notes.push(note.into());
    }
    errors.into_result(Some(report))
}

/// Gives each operation its failures: by its returns, or else by the operation under which YCSB has timed them.
fn add_failures(report: &mut Report, returns: &BTreeMap<String, Returns>) {
    let timed = report.operations.iter().filter_map(|(name, cells)| {
        Some((strip_failure_suffix(name)?.to_string(), (cells.count.unwrap_or(0), cells.samples.clone())))
    });
    let mut timed = BTreeMap::from_iter(timed);
    for (name, cells) in &mut report.operations {
        cells.omits_failures |= timed.contains_key(name);
        let (count, samples) = timed.remove(name).unwrap_or_default();
        match returns.get(name.trim_start_matches("Intended-")).filter(|returns| **returns != Returns::default()) {
            _ if !samples.is_empty() => cells.failed_samples = samples,
            Some(returns) => cells.failure_rate = returns.failure_rate(),
            None => cells.failure_rate = cells.count.map_or(0.0, |succeeded| share_of_failures(succeeded, count)),
        }
    }
}

/// A read-modify-write is timed as a success even if its read or its write has failed.
pub(super) fn add_failures_of_parts(report: &mut Report) {
    let mut failed = 0.0;
    for (name, cells) in &report.operations {
        if ["READ", "UPDATE"].contains(&name.as_str()) {
            let of_samples = share_of_failures(cells.samples.len() as u64, cells.failed_samples.len() as u64);
            failed += cells.failure_rate.max(of_samples);
        }
    }
    for (_, cells) in report.operations.iter_mut().filter(|(_, cells)| cells.kind == Some(OpKind::Update)) {
        cells.failure_rate = cells.failure_rate.max(failed).min(1.0);
        cells.omits_failures = false;
    }
}

/// The level that a property such as `cassandra.readconsistencylevel` has in a printed or pasted command. The last one
/// counts.
fn property(lower: &str, name: &str) -> Option<String> {
    let is_command = |line: &&str| line.contains("command line:") || line.contains("-p ");
    let (_, value) = lower.lines().rev().filter(is_command).find_map(|line| line.rsplit_once(name))?;
    normalize_level(value.split_whitespace().next()?.trim_matches(['"', '\'']))
}

/// Moves each percentile to the middle of that part of its bucket which lies between the fastest and the slowest request.
pub(super) fn centre_in_buckets(cells: &mut RawSeries, fastest: Option<Span>) {
    let slowest = cells.quantiles.iter().find(|row| row.fraction == 1.0).map(|row| row.value);
    for row in cells.quantiles.iter_mut().filter(|row| row.fraction < 1.0) {
        let (low, high) = (row.value, row.value + BUCKET);
        let within = |edge: Option<Span>, default: Span| edge.map_or(default, |edge| edge.clamp(low, high)).0;
        row.value = Span(u64::midpoint(within(fastest, low), within(slowest, high)));
    }
    cells.resolution = Resolution::Step(BUCKET);
}

fn metric(
    report: &mut Report,
    fastest: &mut BTreeMap<String, Span>,
    name: &str,
    cells: &[&str],
    line: u32,
) -> Result<(), InputError> {
    let metric = cells[0].to_lowercase();
    let (word, unit_ns) =
        metric.strip_suffix("(ms)").map_or((metric.trim_end_matches("(us)"), 1e3), |word| (word, 1e6));
    let word = word.trim_end_matches("latency");
    let percent =
        word.strip_suffix("percentile").map(|ordinal| format!("p{}", ordinal.trim_end_matches(char::is_alphabetic)));
    let value = || match cells {
        [_, value] => Ok(*value),
        _ => Err(InputError::new("needs one value").field(cells[0])),
    };
    if metric.starts_with("throughput") {
        report.load = Some(line);
    } else if word == "average" {
        // It is not a number if there were no operations.
        if value() != Ok("NaN") {
            report.mean(name, value().and_then(|value| latency(value, unit_ns)), line)?;
        }
    } else if metric.starts_with("min") {
        // If there were no operations, the value is not a latency and is ignored.
        fastest.extend(value().and_then(|value| latency(value, unit_ns)).ok().map(|value| (name.into(), value)));
    } else if metric.strip_prefix("return=").is_some_and(|status| !SUCCESSES.contains(&status) && status != NOT_FOUND) {
        report.errors.push(line);
    } else if UNUSED.iter().any(|unused| metric.starts_with(unused)) || metric.parse::<f64>().is_ok() {
    } else if word.ends_with("operations") {
        report.operation(name)?.count = Some(count(value()?).map_err(|error| error.field(cells[0]))?);
    } else if let Some(fraction) =
        parse_named_quantile(percent.as_deref().unwrap_or(word)).map(|at| at.to_f64()).filter(|at| *at <= 1.0)
    {
        let value = latency(value()?, unit_ns).map_err(|error| error.field(cells[0]))?;
        report.quantile(name, QuantileRow { fraction, value, line })?.resolution =
            Resolution::Step(Span(unit_ns as u64));
    } else {
        report.unread.push(line);
    }
    Ok(())
}
