//! Parses cassandra-stress output: `Latency 99th percentile : 2.5 ms [READ: 2.6 ms, WRITE: 2.1 ms]`.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::workload::OpKind;
use dynamo_sim_data::InputError;
use dynamo_sim_data::files::FileErrors;

use super::columns::{QuantileRow, RawSeries};
use super::keywords::normalize_level;
use super::report::{Report, content_lines, failure_fraction, parse_latency};
use super::{Resolution, parse_op_kind};
use crate::files::quantile_labels::parse_named_quantile;

/// cassandra-stress prints milliseconds with one decimal.
const RESOLUTION: Span = Span(100_000);

/// Cassandra's default write timeout, which is shorter than its default read timeout.
const WRITE_TIMEOUT: Span = Span::from_secs(2);

/// Parses a report, or returns `None` if the text is not from cassandra-stress.
pub(super) fn read(text: &str, lower: &str) -> Result<Option<Report>, FileErrors> {
    let is_key = |(index, marker): (usize, &str)| lower[index + marker.len()..].trim_start().starts_with(':');
    if !["latency median", "th percentile"].iter().any(|marker| lower.match_indices(marker).any(is_key)) {
        return Ok(None);
    }
    let mut report = Report::default();
    let mut errors = FileErrors::default();
    let mut runs = Runs::default();
    for (number, line) in content_lines(text) {
        // A log may prefix each line with a timestamp.
        let line =
            line.trim().strip_prefix('[').and_then(|rest| rest.split_once("] ")).map_or(&*line, |(_, rest)| rest);
        report.parse_level_option(&line.split_whitespace().collect::<Vec<_>>(), "cl", number);
        runs.pending_timeouts.count(line);
        let (key, value) = line.split_once(':').unwrap_or((line, ""));
        let key = key.to_lowercase();
        let words: Vec<&str> = key.split_whitespace().collect();
        let totals = runs.totals_for(&words);
        let result = match words[..] {
            ["consistency", "level"] => {
                report.level = normalize_level(value.trim());
                if report.level.is_none() {
                    report.unparsed_lines.push(number);
                }
                Ok(())
            }
            ["op", "rate"] => {
                report.load_line = Some(number);
                totals.rates = parse_counts(value);
                Ok(())
            }
            ["total", "partitions"] => {
                totals.partitions = parse_counts(value);
                Ok(())
            }
            ["total", "errors"] => {
                totals.errors = parse_counts(value);
                if totals.errors.get("").is_some_and(|count| *count > 0) {
                    report.error_lines.push(number);
                }
                Ok(())
            }
            ["total", "operation", "time"] => {
                totals.seconds = parse_seconds(value);
                Ok(())
            }
            ["latency", "mean"] => {
                totals.means = parse_latencies(value).unwrap_or_default();
                if totals.means.is_empty() {
                    report.unparsed_lines.push(number);
                }
                Ok(())
            }
            ["latency", word @ ("median" | "max")] => add_quantiles(&mut report, word, value, number),
            ["latency", ordinal, "percentile"] => {
                add_quantiles(&mut report, &format!("p{}", ordinal.trim_end_matches("th")), value, number)
            }
            _ => {
                let markers = ["percentile", "median", "latency max", "ms ["];
                let is_level = key.contains("consistency") && !key.contains("serial")
                    || key.trim().ends_with(" level") && !key.contains("serial");
                if is_level || markers.iter().any(|marker| line.to_lowercase().contains(marker)) {
                    report.unparsed_lines.push(number);
                }
                Ok(())
            }
        };
        result.unwrap_or_else(|error| errors.add(number, error));
        runs.current.operations_end = report.operations.len();
    }
    let runs = runs.finish();
    for (index, (name, series)) in report.operations.iter_mut().enumerate() {
        series.kind = parse_op_kind(name);
        let run = runs.iter().find(|run| index < run.operations_end).expect("each operation belongs to a run");
        run.apply_to(name, series);
    }
    errors.into_result(Some(report))
}

/// The lines of a run's summary of which a repetition begins the next run.
const SUMMARY_KEYS: [&[&str]; 6] = [
    &["op", "rate"],
    &["latency", "mean"],
    &["latency", "median"],
    &["total", "partitions"],
    &["total", "errors"],
    &["total", "operation", "time"],
];

/// Separates the runs of a file, which usually holds one for writes and then one for reads.
#[derive(Default)]
struct Runs {
    finished: Vec<Totals>,
    current: Totals,
    /// Which of [`SUMMARY_KEYS`] the current run has printed.
    seen: BTreeSet<usize>,
    /// The timeouts since the last line of a summary. They belong to the next summary, if there is one.
    pending_timeouts: Timeouts,
}

impl Runs {
    /// Returns the totals of the run that prints a line with this key.
    fn totals_for(&mut self, key: &[&str]) -> &mut Totals {
        if let Some(position) = SUMMARY_KEYS.iter().position(|known| *known == key) {
            if !self.seen.insert(position) {
                self.seen = BTreeSet::from([position]);
                self.finished.push(std::mem::take(&mut self.current));
            }
            self.current.timeouts.take_from(&mut self.pending_timeouts);
        }
        &mut self.current
    }

    fn finish(mut self) -> Vec<Totals> {
        self.current.timeouts.take_from(&mut self.pending_timeouts);
        self.finished.push(self.current);
        self.finished
    }
}

/// The number of timeout exceptions in the log, by kind. cassandra-stress retries a request that times out, and reports
/// it as one slow success.
#[derive(Default)]
struct Timeouts {
    reads: u64,
    writes: u64,
    clients: u64,
}

impl Timeouts {
    fn count(&mut self, line: &str) {
        // A stack trace names its exception several times, but only once with a colon at the start of a line.
        let Some((class, _)) = line.split_once(':').filter(|(class, _)| !class.starts_with("Caused by")) else {
            return;
        };
        self.reads += u64::from(class.ends_with("ReadTimeoutException"));
        self.writes += u64::from(class.ends_with("WriteTimeoutException"));
        self.clients += u64::from(class.ends_with("OperationTimedOutException"));
    }

    fn take_from(&mut self, other: &mut Timeouts) {
        let Timeouts { reads, writes, clients } = std::mem::take(other);
        self.reads += reads;
        self.writes += writes;
        self.clients += clients;
    }
}

/// The statistics of one run other than percentiles.
#[derive(Default)]
struct Totals {
    /// The number of operations that this run and earlier ones have reported.
    operations_end: usize,
    means: Vec<(String, Span)>,
    rates: BTreeMap<String, u64>,
    partitions: BTreeMap<String, u64>,
    errors: BTreeMap<String, u64>,
    seconds: Option<u64>,
    timeouts: Timeouts,
}

impl Totals {
    fn apply_to(&self, name: &str, series: &mut RawSeries) {
        let count_in = |counts: &BTreeMap<String, u64>| counts.get(name).or(counts.get("")).copied();
        series.mean = self.means.iter().find(|(operation, _)| operation == name).map(|(_, mean)| *mean);

        // The partition count only approximates the request count: a request may touch several partitions, or none if
        // it finds no row. So also estimate the count as rate × duration, and use the larger number.
        let errors = count_in(&self.errors).unwrap_or(0);
        let sent = count_in(&self.rates).zip(self.seconds).map(|(rate, seconds)| rate.saturating_mul(seconds));
        let successes = count_in(&self.partitions).max(sent.map(|sent| sent.saturating_sub(errors)));
        series.max_count = successes.filter(|count| *count > 0);

        let timeouts = self.timeouts.clients
            + match series.kind {
                Some(OpKind::Get) => self.timeouts.reads,
                Some(OpKind::Put | OpKind::Update | OpKind::Delete) => self.timeouts.writes,
                None => self.timeouts.reads + self.timeouts.writes,
            };
        series.failure_rate = successes.map_or(0.0, |successes| failure_fraction(successes, errors.max(timeouts)));
        let has_timeout_length = |row: &QuantileRow| row.fraction < 1.0 && row.value >= WRITE_TIMEOUT;
        if let Some(row) = series.quantiles.iter().find(|row| series.failure_rate == 0.0 && has_timeout_length(row)) {
            series.failure_warnings.push(format!(
                "the latency on line {} is as high as a timeout, and cassandra-stress retries timeouts and counts \
                 them as slow successes; measure with `-errors retries=0 ignore`",
                row.line
            ));
        }
    }
}

/// Parses a time such as `00:01:30` into seconds.
fn parse_seconds(text: &str) -> Option<u64> {
    text.trim().split(':').try_fold(0_u64, |sum, part| sum.checked_mul(60)?.checked_add(part.parse().ok()?))
}

/// Parses `1,000 [READ: 600, WRITE: 400]` into counts by operation, with the total under the empty name.
fn parse_counts(text: &str) -> BTreeMap<String, u64> {
    let (total, parts) = text.split_once('[').unwrap_or((text, ""));
    let parts = parts.trim().trim_end_matches(']').split(", ").filter_map(|part| part.split_once(':'));
    // Java groups digits according to the user's locale.
    let parse_digits = |text: &str| String::from_iter(text.chars().filter(char::is_ascii_digit)).parse().ok();
    parts
        .chain([("", total)])
        .filter_map(|(name, count)| Some((name.trim().to_string(), parse_digits(count)?)))
        .collect()
}

/// Adds a quantile for each operation listed in brackets, or else for all operations together.
fn add_quantiles(report: &mut Report, name: &str, text: &str, line: u32) -> Result<(), InputError> {
    let fraction = parse_named_quantile(name)
        .map(|rank| rank.to_f64())
        .filter(|rank| *rank <= 1.0)
        .ok_or_else(|| InputError::new("invalid percentile"))?;
    for (operation, value) in parse_latencies(text)? {
        let is_new = report.operations.iter().all(|(existing, _)| *existing != operation);
        if is_new && fraction > 0.5 && !report.operations.is_empty() {
            return Err(InputError::new("this line lists an operation that is missing from the median line above")
                .hint("check for a truncated or missing line"));
        }
        report.add_quantile(&operation, QuantileRow { fraction, value, line })?.resolution =
            Resolution::Step(RESOLUTION);
    }
    Ok(())
}

/// Parses `2.5 ms [READ: 2.6 ms, WRITE: 2.1 ms]` by operation. Without brackets, the one latency has the empty name.
fn parse_latencies(text: &str) -> Result<Vec<(String, Span)>, InputError> {
    let malformed = || {
        InputError::new("the list of operations is truncated or malformed")
            .allowed("a list such as [READ: 1.2 ms, WRITE: 0.9 ms]")
    };
    let parts: Vec<(&str, &str)> = match text.split_once('[') {
        Some((_, rest)) => rest
            .split_once(']')
            .ok_or_else(malformed)?
            .0
            .split(", ")
            .map(|part| part.split_once(':'))
            .collect::<Option<_>>()
            .ok_or_else(malformed)?,
        None => vec![("", text)],
    };
    let mut result = Vec::new();
    for (operation, value) in parts {
        result.push((operation.trim().into(), parse_latency(value.trim().trim_end_matches("ms"), 1e6)?));
    }
    Ok(result)
}
