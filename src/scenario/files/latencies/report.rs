//! What the reports of load generators have in common: operations by name, and lines that are left out.

use std::borrow::Cow;

use super::columns::{QuantileRow, RawSeries};
use super::keywords::normalize_level;
use crate::kernel::time::Span;
use crate::measure::humanize::truncated_list;
use crate::scenario::files::FileErrors;
use crate::scenario::files::paste::undecorated;
use crate::scenario::files::quantile_labels::{parse_named_quantile, parse_quantile};
use crate::scenario::input_error::InputError;
use crate::scenario::quantity::{self, DecimalMark, Dimension, ParseContext};
use crate::scenario::text::excerpt;

const NAMES_MAX: usize = 256;

#[derive(Default)]
pub(super) struct Report {
    /// The latencies of each operation, under the generator's name for it.
    pub operations: Vec<(String, RawSeries)>,
    /// The consistency level that was printed last.
    pub level: Option<String>,
    /// The consistency level of writes, if it is printed separately.
    pub write_level: Option<String>,
    /// The line that gives the load.
    pub load: Option<u32>,
    /// Lines that look as if they had latencies.
    pub unread: Vec<u32>,
    /// Lines that count failed requests.
    pub errors: Vec<u32>,
    pub notes: Vec<String>,
}

impl Report {
    /// Reads a text line by line. `read` gets the number and the words of each.
    pub fn of_lines(
        text: &str,
        mut read: impl FnMut(&mut Report, u32, &[&str]) -> Result<(), InputError>,
    ) -> Result<Report, FileErrors> {
        let mut report = Report::default();
        let mut errors = FileErrors::default();
        for (number, line) in lines(text) {
            read(&mut report, number, &line.split_whitespace().collect::<Vec<_>>())
                .unwrap_or_else(|error| errors.add(number, error));
        }
        errors.into_result(report)
    }

    /// Adds the mean, or a quantile such as `99.9` or `median`, whose value has a unit.
    pub fn timed_quantile(&mut self, name: &str, (rank, value): (&str, &str), line: u32) -> Result<(), InputError> {
        if ["mean", "avg"].contains(&rank) {
            return self.mean(name, duration(value), line);
        }
        let fraction = parse_named_quantile(rank)
            .or_else(|| parse_named_quantile(&format!("p{rank}")))
            .map(|at| at.to_f64())
            .filter(|at| *at <= 1.0);
        let fraction = fraction.ok_or_else(|| InputError::new("not a percentile").got(excerpt(rank)))?;
        self.quantile(name, QuantileRow { fraction, value: duration(value)?, line }).map(drop)
    }

    /// Adds a mean. The percentiles are enough, so one that cannot be read is only named.
    pub fn mean(&mut self, name: &str, mean: Result<Span, InputError>, line: u32) -> Result<(), InputError> {
        match mean {
            Ok(mean) => self.operation(name)?.mean = Some(mean),
            Err(_) => self.unread.push(line),
        }
        Ok(())
    }

    /// Takes the level from a pasted command, in which `option` stands before it. A printed level replaces it later.
    pub fn level_of_command(&mut self, words: &[&str], option: &str, line: u32) {
        let mut parts = words.iter().flat_map(|word| word.split('='));
        if parts.any(|part| part == option || part.strip_prefix('-') == Some(option)) {
            self.level = parts.next().and_then(|word| normalize_level(word.trim_matches(['"', '\''])));
            if self.level.is_none() {
                self.unread.push(line);
            }
        }
    }

    /// Warns that a share of the requests may have failed, or been answered.
    pub fn doubt(&mut self, share: f64, reason: &str) {
        let percent = (100.0 * share).clamp(0.01, 100.0);
        for (_, cells) in &mut self.operations {
            cells.failure_warnings.push(format!("up to {percent:.2}% of the requests may have failed; {reason}"));
        }
    }

    /// Gives all operations the number of their requests, and the share of these that failed.
    pub fn with_requests(mut self, count: Option<u64>, failed: f64) -> Report {
        for (_, cells) in &mut self.operations {
            cells.count = count;
            cells.failure_rate = failed;
        }
        self
    }

    pub fn operation(&mut self, name: &str) -> Result<&mut RawSeries, InputError> {
        let at = self.operations.iter().position(|(known, _)| known == name).unwrap_or(self.operations.len());
        if at == NAMES_MAX {
            return Err(InputError::over_limit(NAMES_MAX, "operations"));
        } else if at == self.operations.len() {
            self.operations.push((name.into(), RawSeries { level: self.level.clone(), ..RawSeries::default() }));
        }
        Ok(&mut self.operations[at].1)
    }

    /// Adds a quantile, which an operation has only once in a run.
    pub fn quantile(&mut self, name: &str, row: QuantileRow) -> Result<&mut RawSeries, InputError> {
        const QUANTILES_MAX: usize = 1_000;
        let cells = self.operation(name)?;
        if let Some(earlier) = cells.quantiles.iter().find(|earlier| earlier.fraction == row.fraction) {
            let reason = format!("line {} already has this percentile of {}", earlier.line, excerpt(name));
            return Err(InputError::new(reason).hint("give each run a file of its own"));
        } else if cells.quantiles.len() == QUANTILES_MAX {
            return Err(InputError::over_limit(QUANTILES_MAX, "percentiles"));
        }
        cells.quantiles.push(row);
        Ok(cells)
    }

    /// All notices about the report. The notice about the load is omitted if the label gives a rate.
    pub fn notes(&self, has_rate: bool) -> Vec<String> {
        let lines: Vec<String> = self.unread.iter().map(u32::to_string).collect();
        let unread = format!(
            "these lines are not understood, and left out: {}",
            truncated_list(lines.iter().map(String::as_str), 8)
        );
        let unused_load = if !has_rate { self.load } else { None };
        let load = unused_load.map(|line| {
            format!("the load in line {line} is left out, and the scenario's is simulated; `rate:RATE=FILE` sets it")
        });
        let errors = self.errors.first().map(|line| {
            format!(
                "line {line} counts errors: requests failed, so these latencies may not be those of normal operation"
            )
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

/// The lines that are not blank, with their numbers, without colours and the marks of a quotation.
pub(super) fn lines(text: &str) -> impl Iterator<Item = (u32, Cow<'_, str>)> {
    (1..).zip(text.lines().map(undecorated)).filter(|(_, line)| !line.trim().is_empty())
}

/// A printed number of some unit. Java writes it in the user's locale, with at most one decimal after a comma.
pub(super) fn latency(text: &str, unit_ns: f64) -> Result<Span, InputError> {
    const HOUR_NS: f64 = 3.6e12;
    let digits: String = text.chars().filter(|sign| !sign.is_whitespace() && *sign != '\'').collect();
    let has_decimal_comma = digits.rsplit_once(',').is_some_and(|(_, decimals)| decimals.len() == 1);
    let plain = if has_decimal_comma {
        digits.replace('.', "").replace(',', ".")
    } else if digits.rfind(',') < digits.rfind('.') {
        digits.replace(',', "")
    } else {
        digits
    };
    let ns =
        plain.parse::<f64>().ok().map(|number| (number * unit_ns).round()).filter(|ns| (0.0..=HOUR_NS).contains(ns));
    ns.map(|ns| Span(ns as u64))
        .ok_or_else(|| InputError::new("not a latency").got(excerpt(text)).allowed("one number, at most an hour"))
}

/// A printed number with its unit.
pub(super) fn duration(text: &str) -> Result<Span, InputError> {
    let ns = Dimension::Time
        .parse(text, ParseContext::default())
        .map_err(|refusal| Dimension::Time.to_input_error(&refusal, text))?;
    let ns = u64::try_from(ns.floor()).ok().filter(|ns| *ns <= Span::MAX.0);
    ns.map(Span).ok_or_else(|| InputError::new("too large").got(excerpt(text)))
}

/// A printed count.
pub(super) fn count(text: &str) -> Result<u64, InputError> {
    quantity::parse_count(text, DecimalMark::Point)
        .map_err(|refusal| refusal.to_input_error(text, "count", "a whole number"))
}

/// The share of failures among all requests.
pub(super) fn share_of_failures(succeeded: u64, failed: u64) -> f64 {
    failed as f64 / succeeded.saturating_add(failed).max(1) as f64
}

/// A printed percentage, as a share.
pub(super) fn share(text: &str) -> Result<f64, InputError> {
    parse_quantile(text, ParseContext::default(), true)
}
