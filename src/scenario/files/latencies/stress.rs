//! The results of cassandra-stress: `Latency 99th percentile : 2.5 ms [READ: 2.6 ms, WRITE: 2.1 ms]`.

use std::collections::BTreeMap;

use super::columns::QuantileRow;
use super::report::{Report, latency, lines, share_of_failures};
use super::words::level;
use super::{Resolution, kind};
use crate::kernel::time::Span;
use crate::scenario::files::FileErrors;
use crate::scenario::files::fractions::named;
use crate::scenario::input_error::InputError;

/// cassandra-stress prints milliseconds with one decimal.
const STEP: Span = Span(100_000);

/// `None` if the text is not of cassandra-stress.
pub(super) fn read(text: &str, lower: &str) -> Result<Option<Report>, FileErrors> {
    let is_key = |(at, sign): (usize, &str)| lower[at + sign.len()..].trim_start().starts_with(':');
    if !["latency median", "th percentile"].iter().any(|sign| lower.match_indices(sign).any(is_key)) {
        return Ok(None);
    }
    let (mut report, mut wrong) = (Report::default(), FileErrors::default());
    let (mut partitions, mut errors) = (BTreeMap::new(), BTreeMap::new());
    for (number, line) in lines(text) {
        // A log may have a time before each line.
        let line =
            line.trim().strip_prefix('[').and_then(|rest| rest.split_once("] ")).map_or(&*line, |(_, rest)| rest);
        let (key, value) = line.split_once(':').unwrap_or((line, ""));
        let key = key.to_lowercase();
        let done = match key.split_whitespace().collect::<Vec<_>>()[..] {
            ["consistency", "level"] => {
                report.level = level(value.trim());
                report.unread.extend(report.level.is_none().then_some(number));
                Ok(())
            }
            ["op", "rate"] => {
                report.load = Some(number);
                Ok(())
            }
            ["total", "partitions"] => {
                partitions = counts(value);
                Ok(())
            }
            ["total", "errors"] => {
                errors = counts(value);
                report.errors.extend(errors.get("").is_some_and(|count| *count > 0).then_some(number));
                Ok(())
            }
            ["latency", "mean"] => Ok(()),
            ["latency", word @ ("median" | "max")] => quantile(&mut report, word, value, number),
            ["latency", ordinal, "percentile"] => {
                quantile(&mut report, &format!("p{}", ordinal.trim_end_matches("th")), value, number)
            }
            _ => {
                let signs = ["percentile", "median", "latency max", "ms ["];
                let is_level = key.contains("consistency") && !key.contains("serial")
                    || key.trim().ends_with(" level") && !key.contains("serial");
                report.unread.extend(
                    (is_level || signs.iter().any(|sign| line.to_lowercase().contains(sign))).then_some(number),
                );
                Ok(())
            }
        };
        done.unwrap_or_else(|error| wrong.add(number, error));
    }
    for (name, cells) in &mut report.operations {
        let own = |counts: &BTreeMap<String, u64>| counts.get(name.as_str()).or(counts.get("")).copied();
        // A request may have several partitions.
        (cells.kind, cells.count_at_most) = (kind(name), own(&partitions));
        cells.failed = own(&partitions).zip(own(&errors)).map_or(0.0, |(good, bad)| share_of_failures(good, bad));
    }
    wrong.or(Some(report))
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
    let fraction =
        named(name).map(|at| at.to_f64()).filter(|at| *at <= 1.0).ok_or_else(|| InputError::new("not a percentile"))?;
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
    for (operation, value) in parts {
        let is_new = report.operations.iter().all(|(own, _)| own != operation.trim());
        if is_new && fraction > 0.5 && !report.operations.is_empty() {
            return Err(
                InputError::new("its operations are not those of the median above").hint("is a line cut or missing?")
            );
        }
        let value = latency(value.trim().trim_end_matches("ms"), 1e6)?;
        report.quantile(operation.trim(), QuantileRow { fraction, value, line })?.resolution = Resolution::Step(STEP);
    }
    Ok(())
}
