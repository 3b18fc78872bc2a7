//! Parses YCSB output: the summary (`[READ], 99thPercentileLatency(us), 2500`) and raw data
//! (`READ,1700000000000,1439`).

mod not_found;

use std::collections::BTreeMap;

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::workload::OpKind;
use dynamo_sim_data::InputError;
use dynamo_sim_data::files::FileErrors;
use dynamo_sim_data::text::contains;

use super::Resolution;
use super::columns::{QuantileRow, RawSeries};
use super::keywords::{normalize_level, strip_failure_suffix, ycsb_operation};
use super::report::{Report, content_lines, failure_fraction, parse_count, parse_latency};
use crate::files::quantile_labels::parse_named_quantile;

const RAW_DATA_MARKER: &str = " latency raw data:";

/// The lowercase name prefixes of YCSB metrics that `fit` does not need. A metric whose name is a number is a histogram
/// bucket, and is ignored too.
const IGNORED_METRICS: [&str; 7] = ["latencyvariance", "return=", "below is", "runtime", "count", "time(", ">"];

const SUCCESS_STATUSES: [&str; 3] = ["ok", "0", "batched_ok"];

/// The status of a request for a missing key, which counts as a valid response.
const NOT_FOUND: &str = "not_found";

/// The width of the buckets of `measurementtype=histogram`.
pub(super) const BUCKET_WIDTH: Span = Span(1_000_000);

/// The `Return=` counts of an operation.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
struct ReturnCounts {
    succeeded: u64,
    not_found: u64,
    failed: u64,
}

impl ReturnCounts {
    /// Adds a line such as `Return=ERROR, 7`.
    fn record(&mut self, cells: &[&str]) {
        if let [metric, value] = cells
            && let (Some(status), Ok(value)) = (metric.to_lowercase().strip_prefix("return="), parse_count(value))
        {
            let sum = match status {
                NOT_FOUND => &mut self.not_found,
                _ if SUCCESS_STATUSES.contains(&status) => &mut self.succeeded,
                _ => &mut self.failed,
            };
            *sum = sum.saturating_add(value);
        }
    }

    fn failure_rate(self) -> f64 {
        failure_fraction(self.succeeded.saturating_add(self.not_found), self.failed)
    }
}

/// Parses a report, or returns `None` if the text is not from YCSB. `tag` is the operation selected by the user.
pub(super) fn read(text: &str, lower: &str, tag: Option<&str>) -> Result<Option<Report>, FileErrors> {
    let is_summary =
        ["percentilelatency(", "[overall]"].iter().any(|marker| contains(lower, marker)) && text.contains(']');
    if !is_summary && !contains(lower, RAW_DATA_MARKER) {
        return Ok(None);
    }
    let mut report = Report::default();
    let mut errors = FileErrors::default();
    let mut raw_section = None::<String>;
    let mut min_latency = BTreeMap::new();
    let mut returns = BTreeMap::<String, ReturnCounts>::new();
    let [read_level, write_level] =
        ["readconsistencylevel=", "writeconsistencylevel="].map(|name| parse_level_property(lower, name));
    for (number, line) in content_lines(text) {
        let separator = ['\t', ';', '|'].into_iter().find(|symbol| line.trim().contains(*symbol)).unwrap_or(',');
        let cells = line.split(separator).map(|cell| cell.trim().trim_matches('"').trim());
        let cells: Vec<&str> = cells.filter(|cell| !cell.is_empty()).collect();
        let Some(first) = cells.first() else { continue };
        let result = if let Some(end) = first.to_ascii_lowercase().find(RAW_DATA_MARKER) {
            raw_section = Some(first[..end].trim_start_matches(['#', ' ']).into());
            Ok(())
        } else if let Some(name) = first.strip_prefix('[').and_then(|rest| rest.strip_suffix(']'))
            && cells.len() > 1
        {
            returns.entry(name.to_string()).or_default().record(&cells[1..]);
            parse_metric(&mut report, &mut min_latency, name, &cells[1..], number)
        } else if raw_section.is_some()
            && cells.len() > 1
            && (raw_section.as_deref() == Some(first) || ycsb_operation(first).is_some())
        {
            let name = raw_section.as_deref().filter(|name| name.eq_ignore_ascii_case(first)).unwrap_or(first);
            match cells[1..] {
                [_, value] => parse_latency(value, 1e3)
                    .and_then(|value| report.series_mut(name).map(|series| series.samples.push(value))),
                _ => Err(InputError::new("expected an operation, a timestamp and a latency in each row of raw data")),
            }
        } else {
            if raw_section.is_some() || line.contains(['[', ']']) && !line.contains(" sec: ") {
                report.unparsed_lines.push(number);
            }
            Ok(())
        };
        result.unwrap_or_else(|error| errors.add(number, error));
    }
    not_found::merge_into_operations(&mut report, &returns, &mut min_latency, tag);
    add_failures(&mut report, &returns);
    // YCSB also times the closing of its connections.
    report
        .operations
        .retain(|(name, series)| !name.ends_with("CLEANUP") && series.samples.len() + series.quantiles.len() > 0);
    for (name, series) in &mut report.operations {
        series.kind = ycsb_operation(name);
        series.has_ycsb_name = true;
        // `series.level` is also used for writes unless the write level is known. YCSB's default write level varies by
        // release and need not equal the read level, so leave the level of a writing series unset in that case.
        series.level =
            if series.kind == Some(OpKind::Get) || write_level.is_some() { read_level.clone() } else { None };
    }
    report.write_level = write_level;
    add_read_modify_write_failures(&mut report);
    // Detect YCSB's histogram mode, in which percentiles are the lower edges of 1 ms buckets. Only that mode prints a
    // variance. Old releases had no other mode, and are recognised by percentiles in milliseconds.
    let percentiles =
        report.operations.iter().flat_map(|(_, series)| &series.quantiles).filter(|row| row.fraction < 1.0);
    let are_whole_millis = percentiles.into_iter().all(|row| row.value.0.is_multiple_of(BUCKET_WIDTH.0));
    if are_whole_millis && ["latencyvariance", "percentilelatency(ms)"].iter().any(|marker| contains(lower, marker)) {
        for (name, series) in &mut report.operations {
            centre_in_buckets(series, min_latency.get(name).copied());
        }
        let note = "the reported percentiles are the lower bounds of 1 ms buckets, so the bucket midpoints are used; \
            run YCSB with `measurementtype=hdrhistogram` for exact percentiles";
        report.notes.push(note.into());
    }
    errors.into_result(Some(report))
}

/// Sets the failures of each operation from its `Return=` counts, or else from the entry under which YCSB timed its
/// failed requests, such as `READ-FAILED` for `READ`.
fn add_failures(report: &mut Report, returns: &BTreeMap<String, ReturnCounts>) {
    let timed_failures = report.operations.iter().filter_map(|(name, series)| {
        Some((strip_failure_suffix(name)?.to_string(), (series.count.unwrap_or(0), series.samples.clone())))
    });
    let mut timed_failures = BTreeMap::from_iter(timed_failures);
    for (name, series) in &mut report.operations {
        series.omits_failures |= timed_failures.contains_key(name);
        let (count, samples) = timed_failures.remove(name).unwrap_or_default();
        match returns.get(name.trim_start_matches("Intended-")).filter(|returns| **returns != ReturnCounts::default()) {
            _ if !samples.is_empty() => series.failed_samples = samples,
            Some(returns) => series.failure_rate = returns.failure_rate(),
            None => series.failure_rate = series.count.map_or(0.0, |succeeded| failure_fraction(succeeded, count)),
        }
    }
}

/// Adds read and write failures to read-modify-writes, which YCSB times as successes even if either part failed.
pub(super) fn add_read_modify_write_failures(report: &mut Report) {
    let mut failure_rate = 0.0;
    for (name, series) in &report.operations {
        if ["READ", "UPDATE"].contains(&name.as_str()) {
            let sampled_rate = failure_fraction(series.samples.len() as u64, series.failed_samples.len() as u64);
            failure_rate += series.failure_rate.max(sampled_rate);
        }
    }
    for (_, series) in report.operations.iter_mut().filter(|(_, series)| series.kind == Some(OpKind::Update)) {
        series.failure_rate = series.failure_rate.max(failure_rate).min(1.0);
        series.omits_failures = false;
    }
}

/// Parses the level of a property such as `cassandra.readconsistencylevel` in a printed or pasted command. The last
/// occurrence wins.
fn parse_level_property(lower: &str, name: &str) -> Option<String> {
    let is_command = |line: &&str| line.contains("command line:") || line.contains("-p ");
    let (_, value) = lower.lines().rev().filter(is_command).find_map(|line| line.rsplit_once(name))?;
    normalize_level(value.split_whitespace().next()?.trim_matches(['"', '\'']))
}

/// Moves each percentile to the middle of its bucket, after clipping the bucket to the minimum and maximum latency.
pub(super) fn centre_in_buckets(series: &mut RawSeries, min_latency: Option<Span>) {
    let max_latency = series.quantiles.iter().find(|row| row.fraction == 1.0).map(|row| row.value);
    for row in series.quantiles.iter_mut().filter(|row| row.fraction < 1.0) {
        let (low, high) = (row.value, row.value + BUCKET_WIDTH);
        let clip = |edge: Option<Span>, default: Span| edge.map_or(default, |edge| edge.clamp(low, high)).0;
        row.value = Span(u64::midpoint(clip(min_latency, low), clip(max_latency, high)));
    }
    series.resolution = Resolution::Step(BUCKET_WIDTH);
}

fn parse_metric(
    report: &mut Report,
    min_latency: &mut BTreeMap<String, Span>,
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
        _ => Err(InputError::new("expected exactly one value").field(cells[0])),
    };
    if metric.starts_with("throughput") {
        report.load_line = Some(line);
    } else if word == "average" {
        // The average is NaN if there were no operations.
        if value() != Ok("NaN") {
            report.set_mean(name, value().and_then(|value| parse_latency(value, unit_ns)), line)?;
        }
    } else if metric.starts_with("min") {
        // If there were no operations, the value is not a latency and is ignored.
        min_latency
            .extend(value().and_then(|value| parse_latency(value, unit_ns)).ok().map(|value| (name.into(), value)));
    } else if metric
        .strip_prefix("return=")
        .is_some_and(|status| !SUCCESS_STATUSES.contains(&status) && status != NOT_FOUND)
    {
        report.error_lines.push(line);
    } else if IGNORED_METRICS.iter().any(|unused| metric.starts_with(unused)) || metric.parse::<f64>().is_ok() {
    } else if word.ends_with("operations") {
        report.series_mut(name)?.count = Some(parse_count(value()?).map_err(|error| error.field(cells[0]))?);
    } else if let Some(fraction) = parse_named_quantile(percent.as_deref().unwrap_or(word))
        .map(|quantile| quantile.to_f64())
        .filter(|quantile| *quantile <= 1.0)
    {
        let value = parse_latency(value()?, unit_ns).map_err(|error| error.field(cells[0]))?;
        report.add_quantile(name, QuantileRow { fraction, value, line })?.resolution =
            Resolution::Step(Span(unit_ns as u64));
    } else {
        report.unparsed_lines.push(line);
    }
    Ok(())
}
