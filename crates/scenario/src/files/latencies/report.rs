//! The representation of a load generator's report, and helpers shared by the parsers for each tool.

use std::borrow::Cow;

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::measure::humanize::truncated_list;
use dynamo_sim_data::files::FileErrors;
use dynamo_sim_data::quantity::{DecimalMark, Dimension, ParseContext};
use dynamo_sim_data::text::excerpt;
use dynamo_sim_data::{InputError, quantity};

use super::columns::{QuantileRow, RawSeries};
use super::keywords::normalize_level;
use crate::files::pasted_text::strip_decorations;
use crate::files::quantile_labels::{parse_named_quantile, parse_quantile};

const MAX_OPERATIONS: usize = 256;

#[derive(Default)]
pub(super) struct Report {
    /// The latencies of each operation, under the generator's name for it.
    pub operations: Vec<(String, RawSeries)>,
    /// The consistency level that was printed last.
    pub level: Option<String>,
    /// The consistency level of writes, if it is printed separately.
    pub write_level: Option<String>,
    /// The number of the line that reports the load, that is, the request rate.
    pub load_line: Option<u32>,
    /// The lines that appear to hold latencies but were not parsed.
    pub unparsed_lines: Vec<u32>,
    /// The lines that count failed requests.
    pub error_lines: Vec<u32>,
    pub notes: Vec<String>,
}

impl Report {
    /// Builds a report by calling `parse_line` with the number and the words of each line.
    pub(super) fn from_lines(
        text: &str,
        mut parse_line: impl FnMut(&mut Report, u32, &[&str]) -> Result<(), InputError>,
    ) -> Result<Report, FileErrors> {
        let mut report = Report::default();
        let mut errors = FileErrors::default();
        for (number, line) in content_lines(text) {
            parse_line(&mut report, number, &line.split_whitespace().collect::<Vec<_>>())
                .unwrap_or_else(|error| errors.add(number, error));
        }
        errors.into_result(report)
    }

    /// Adds the mean, or a quantile such as `99.9` or `median`, from a value with a unit.
    pub(super) fn add_statistic(
        &mut self,
        name: &str,
        (rank, value): (&str, &str),
        line: u32,
    ) -> Result<(), InputError> {
        if ["mean", "avg"].contains(&rank) {
            return self.set_mean(name, parse_span(value), line);
        }
        let fraction = parse_named_quantile(rank)
            .or_else(|| parse_named_quantile(&format!("p{rank}")))
            .map(|quantile| quantile.to_f64())
            .filter(|quantile| *quantile <= 1.0);
        let fraction = fraction.ok_or_else(|| InputError::new("invalid percentile").got(excerpt(rank)))?;
        self.add_quantile(name, QuantileRow { fraction, value: parse_span(value)?, line }).map(drop)
    }

    /// Sets a mean. An invalid one causes only a notice, since the percentiles are sufficient.
    pub(super) fn set_mean(&mut self, name: &str, mean: Result<Span, InputError>, line: u32) -> Result<(), InputError> {
        match mean {
            Ok(mean) => self.series_mut(name)?.mean = Some(mean),
            Err(_) => self.unparsed_lines.push(line),
        }
        Ok(())
    }

    /// Takes the consistency level from `option` in a pasted command line. A level printed in the report overrides it.
    pub(super) fn parse_level_option(&mut self, words: &[&str], option: &str, line: u32) {
        let mut parts = words.iter().flat_map(|word| word.split('='));
        if parts.any(|part| part == option || part.strip_prefix('-') == Some(option)) {
            self.level = parts.next().and_then(|word| normalize_level(word.trim_matches(['"', '\''])));
            if self.level.is_none() {
                self.unparsed_lines.push(line);
            }
        }
    }

    /// Warns that up to `fraction` of the requests may have failed.
    pub(super) fn warn_possible_failures(&mut self, fraction: f64, reason: &str) {
        let percent = (100.0 * fraction).clamp(0.01, 100.0);
        for (_, series) in &mut self.operations {
            series.failure_warnings.push(format!("up to {percent:.2}% of the requests may have failed; {reason}"));
        }
    }

    /// Sets the request count and the failure rate of all operations.
    pub(super) fn with_requests(mut self, count: Option<u64>, failure_rate: f64) -> Report {
        for (_, series) in &mut self.operations {
            series.count = count;
            series.failure_rate = failure_rate;
        }
        self
    }

    pub(super) fn series_mut(&mut self, name: &str) -> Result<&mut RawSeries, InputError> {
        let index = self.operations.iter().position(|(existing, _)| existing == name).unwrap_or(self.operations.len());
        if index == MAX_OPERATIONS {
            return Err(InputError::over_limit(MAX_OPERATIONS, "operations"));
        } else if index == self.operations.len() {
            self.operations.push((name.into(), RawSeries { level: self.level.clone(), ..RawSeries::default() }));
        }
        Ok(&mut self.operations[index].1)
    }

    /// Adds a quantile. Fails if the operation already has it, since a run reports each only once.
    pub(super) fn add_quantile(&mut self, name: &str, row: QuantileRow) -> Result<&mut RawSeries, InputError> {
        const MAX_QUANTILES: usize = 1_000;
        let series = self.series_mut(name)?;
        if let Some(earlier) = series.quantiles.iter().find(|earlier| earlier.fraction == row.fraction) {
            let operation = if name.is_empty() { String::new() } else { format!(" for {}", excerpt(name)) };
            let reason = format!("duplicate percentile{operation}, first reported on line {}", earlier.line);
            return Err(InputError::new(reason).hint("put each run in a separate file"));
        } else if series.quantiles.len() == MAX_QUANTILES {
            return Err(InputError::over_limit(MAX_QUANTILES, "percentiles"));
        }
        series.quantiles.push(row);
        Ok(series)
    }

    /// Returns all notices about the report. The notice about the load is omitted if the label gives a rate.
    pub(super) fn notes(&self, has_rate: bool) -> Vec<String> {
        let lines: Vec<String> = self.unparsed_lines.iter().map(u32::to_string).collect();
        let unread = format!("ignoring unrecognised lines: {}", truncated_list(lines.iter().map(String::as_str), 8));
        let unused_load = if !has_rate { self.load_line } else { None };
        let load = unused_load.map(|line| {
            format!(
                "ignoring the request rate on line {line} and simulating the scenario's rate instead; use \
                 `rate:RATE=FILE` to set the rate"
            )
        });
        let errors = self.error_lines.first().map(|line| {
            format!("line {line} reports failed requests, so these latencies may not reflect normal operation")
        });
        (!lines.is_empty())
            .then_some(unread)
            .into_iter()
            .chain(load)
            .chain(errors)
            .chain(self.notes.iter().cloned())
            .collect()
    }
}

/// Returns the non-blank lines with their numbers, without colours or quote markers.
pub(super) fn content_lines(text: &str) -> impl Iterator<Item = (u32, Cow<'_, str>)> {
    (1..).zip(text.lines().map(strip_decorations)).filter(|(_, line)| !line.trim().is_empty())
}

/// Parses a latency that is a bare number, in a unit of `unit_ns` nanoseconds. Java tools print it in the user's
/// locale, so a comma before a single final digit is a decimal comma: `1.234,5` equals `1,234.5`.
pub(super) fn parse_latency(text: &str, unit_ns: f64) -> Result<Span, InputError> {
    const HOUR_NS: f64 = 3.6e12;
    let digits: String = text.chars().filter(|symbol| !symbol.is_whitespace() && *symbol != '\'').collect();
    let has_decimal_comma = digits.rsplit_once(',').is_some_and(|(_, decimals)| decimals.len() == 1);
    let normalized = if has_decimal_comma {
        digits.replace('.', "").replace(',', ".")
    } else if digits.rfind(',') < digits.rfind('.') {
        digits.replace(',', "")
    } else {
        digits
    };
    let ns = normalized
        .parse::<f64>()
        .ok()
        .map(|number| (number * unit_ns).round())
        .filter(|ns| (0.0..=HOUR_NS).contains(ns));
    ns.map(|ns| Span(ns as u64))
        .ok_or_else(|| InputError::new("invalid latency").got(excerpt(text)).allowed("a single number, up to 1 hour"))
}

/// Parses a duration with a unit.
pub(super) fn parse_span(text: &str) -> Result<Span, InputError> {
    let ns = Dimension::Time
        .parse(text, ParseContext::default())
        .map_err(|error| Dimension::Time.to_input_error(&error, text))?;
    let ns = u64::try_from(ns.floor()).ok().filter(|ns| *ns <= Span::MAX.0);
    ns.map(Span).ok_or_else(|| InputError::new("value is too large").got(excerpt(text)))
}

pub(super) fn parse_count(text: &str) -> Result<u64, InputError> {
    quantity::parse_count(text, DecimalMark::Point)
        .map_err(|error| error.to_input_error(text, "count", "a whole number"))
}

pub(super) fn failure_fraction(succeeded: u64, failed: u64) -> f64 {
    failed as f64 / succeeded.saturating_add(failed).max(1) as f64
}

/// Parses a percentage as a fraction.
pub(super) fn parse_percentage(text: &str) -> Result<f64, InputError> {
    parse_quantile(text, ParseContext::default(), true)
}
