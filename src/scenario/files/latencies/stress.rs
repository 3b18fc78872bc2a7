//! The results of cassandra-stress: `Latency 99th percentile : 2.5 ms [READ: 2.6 ms, WRITE: 2.1 ms]`.

use std::collections::BTreeMap;

use super::columns::{QuantileRow, RawSeries};
use super::keywords::normalize_level;
use super::report::{Report, latency, lines, share_of_failures};
use super::{Resolution, parse_op_kind};
use crate::kernel::time::Span;
use crate::scenario::files::FileErrors;
use crate::scenario::files::quantile_labels::parse_named_quantile;
use crate::scenario::input_error::InputError;
use crate::workload::OpKind;

/// cassandra-stress prints milliseconds with one decimal.
const STEP: Span = Span(100_000);

/// The shorter of Cassandra's default timeouts.
const WRITE_TIMEOUT: Span = Span::from_secs(2);

/// `None` if the text is not of cassandra-stress.
pub(super) fn read(text: &str, lower: &str) -> Result<Option<Report>, FileErrors> {
    let is_key = |(at, sign): (usize, &str)| lower[at + sign.len()..].trim_start().starts_with(':');
    if !["latency median", "th percentile"].iter().any(|sign| lower.match_indices(sign).any(is_key)) {
        return Ok(None);
    }
    let mut report = Report::default();
    let mut wrong = FileErrors::default();
    let mut totals = Totals::default();
    for (number, line) in lines(text) {
        // A log may have a time before each line.
        let line =
            line.trim().strip_prefix('[').and_then(|rest| rest.split_once("] ")).map_or(&*line, |(_, rest)| rest);
        report.level_of_command(&line.split_whitespace().collect::<Vec<_>>(), "cl", number);
        totals.count_timeout(line);
        let (key, value) = line.split_once(':').unwrap_or((line, ""));
        let key = key.to_lowercase();
        let done = match key.split_whitespace().collect::<Vec<_>>()[..] {
            ["consistency", "level"] => {
                report.level = normalize_level(value.trim());
                if report.level.is_none() {
                    report.unread.push(number);
                }
                Ok(())
            }
            ["op", "rate"] => {
                report.load = Some(number);
                totals.rates = counts(value);
                Ok(())
            }
            ["total", "partitions"] => {
                totals.partitions = counts(value);
                Ok(())
            }
            ["total", "errors"] => {
                totals.errors = counts(value);
                if totals.errors.get("").is_some_and(|count| *count > 0) {
                    report.errors.push(number);
                }
                Ok(())
            }
            ["total", "operation", "time"] => {
                totals.seconds = seconds(value);
                Ok(())
            }
            ["latency", "mean"] => {
                totals.means = latencies(value).unwrap_or_default();
                if totals.means.is_empty() {
                    report.unread.push(number);
                }
                Ok(())
            }
            ["latency", word @ ("median" | "max")] => quantile(&mut report, word, value, number),
            ["latency", ordinal, "percentile"] => {
                quantile(&mut report, &format!("p{}", ordinal.trim_end_matches("th")), value, number)
            }
            _ => {
                let signs = ["percentile", "median", "latency max", "ms ["];
                let is_level = key.contains("consistency") && !key.contains("serial")
                    || key.trim().ends_with(" level") && !key.contains("serial");
                if is_level || signs.iter().any(|sign| line.to_lowercase().contains(sign)) {
                    report.unread.push(number);
                }
                Ok(())
            }
        };
        done.unwrap_or_else(|error| wrong.add(number, error));
    }
    for (name, cells) in &mut report.operations {
        cells.kind = parse_op_kind(name);
        totals.apply_to(name, cells);
    }
    wrong.into_result(Some(report))
}

/// What the output has besides percentiles.
#[derive(Default)]
struct Totals {
    means: Vec<(String, Span)>,
    rates: BTreeMap<String, u64>,
    partitions: BTreeMap<String, u64>,
    errors: BTreeMap<String, u64>,
    seconds: Option<u64>,
    /// The timeouts that were logged. Such a request is tried again, and counts as one slow success.
    read_timeouts: u64,
    write_timeouts: u64,
    client_timeouts: u64,
}

impl Totals {
    fn count_timeout(&mut self, line: &str) {
        // A stack trace names its exception several times, but only once with a colon at the start of a line.
        let Some((class, _)) = line.split_once(':').filter(|(class, _)| !class.starts_with("Caused by")) else {
            return;
        };
        self.read_timeouts += u64::from(class.ends_with("ReadTimeoutException"));
        self.write_timeouts += u64::from(class.ends_with("WriteTimeoutException"));
        self.client_timeouts += u64::from(class.ends_with("OperationTimedOutException"));
    }

    fn apply_to(&self, name: &str, cells: &mut RawSeries) {
        let of_operation = |counts: &BTreeMap<String, u64>| counts.get(name).or(counts.get("")).copied();
        cells.mean = self.means.iter().find(|(operation, _)| operation == name).map(|(_, mean)| *mean);

        // A request may have several partitions, and has none if it finds no row.
        let errors = of_operation(&self.errors).unwrap_or(0);
        let sent = of_operation(&self.rates).zip(self.seconds).map(|(rate, seconds)| rate.saturating_mul(seconds));
        let successes = of_operation(&self.partitions).max(sent.map(|sent| sent.saturating_sub(errors)));
        cells.max_count = successes.filter(|count| *count > 0);

        let timeouts = self.client_timeouts
            + match cells.kind {
                Some(OpKind::Get) => self.read_timeouts,
                Some(OpKind::Put | OpKind::Update | OpKind::Delete) => self.write_timeouts,
                None => self.read_timeouts + self.write_timeouts,
            };
        cells.failure_rate = successes.map_or(0.0, |successes| share_of_failures(successes, errors.max(timeouts)));
        let has_timeout_length = |row: &QuantileRow| row.fraction < 1.0 && row.value >= WRITE_TIMEOUT;
        if let Some(row) = cells.quantiles.iter().find(|row| cells.failure_rate == 0.0 && has_timeout_length(row)) {
            cells.failure_warnings.push(format!(
                "line {} is as slow as a timeout, which cassandra-stress retries and times as a success; measure with \
                 `-errors retries=0 ignore`",
                row.line
            ));
        }
    }
}

/// The seconds of `00:01:30`.
fn seconds(text: &str) -> Option<u64> {
    text.trim().split(':').try_fold(0_u64, |sum, part| sum.checked_mul(60)?.checked_add(part.parse().ok()?))
}

/// The counts of `1,000 [READ: 600, WRITE: 400]` by operation, and their total under no name.
fn counts(text: &str) -> BTreeMap<String, u64> {
    let (total, parts) = text.split_once('[').unwrap_or((text, ""));
    let parts = parts.trim().trim_end_matches(']').split(", ").filter_map(|part| part.split_once(':'));
    // Java groups the digits as the user's locale does.
    let whole = |text: &str| String::from_iter(text.chars().filter(char::is_ascii_digit)).parse().ok();
    parts.chain([("", total)]).filter_map(|(name, count)| Some((name.trim().to_string(), whole(count)?))).collect()
}

/// Adds a quantile for each operation listed in brackets, or else for all operations together.
fn quantile(report: &mut Report, name: &str, text: &str, line: u32) -> Result<(), InputError> {
    let fraction = parse_named_quantile(name)
        .map(|at| at.to_f64())
        .filter(|at| *at <= 1.0)
        .ok_or_else(|| InputError::new("not a percentile"))?;
    for (operation, value) in latencies(text)? {
        let is_new = report.operations.iter().all(|(known, _)| *known != operation);
        if is_new && fraction > 0.5 && !report.operations.is_empty() {
            return Err(
                InputError::new("its operations are not those of the median above").hint("is a line cut or missing?")
            );
        }
        report.quantile(&operation, QuantileRow { fraction, value, line })?.resolution = Resolution::Step(STEP);
    }
    Ok(())
}

/// The latencies of `2.5 ms [READ: 2.6 ms, WRITE: 2.1 ms]` by operation, or without brackets the one under no name.
fn latencies(text: &str) -> Result<Vec<(String, Span)>, InputError> {
    let cut = || InputError::new("the list of operations is cut or wrong").allowed("[READ: 1.2 ms, WRITE: 0.9 ms]");
    let parts: Vec<(&str, &str)> = match text.split_once('[') {
        Some((_, rest)) => rest
            .split_once(']')
            .ok_or_else(cut)?
            .0
            .split(", ")
            .map(|part| part.split_once(':'))
            .collect::<Option<_>>()
            .ok_or_else(cut)?,
        None => vec![("", text)],
    };
    let mut latencies = Vec::new();
    for (operation, value) in parts {
        latencies.push((operation.trim().into(), latency(value.trim().trim_end_matches("ms"), 1e6)?));
    }
    Ok(latencies)
}
