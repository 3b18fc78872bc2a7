//! Load generators whose tables mean something that their headings do not say.

use std::borrow::Cow;

use super::meaning::{is_among, words};
use super::words::{kind, ycsb_operation};
use crate::files::heading::Heading;
use crate::kernel::time::Span;
use crate::workload::OpKind;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Tool {
    /// `elapsed` is the whole request. `Latency` ends at the first byte, and is 0 for many samplers.
    JMeter,
    /// Its raw output, whose operations are YCSB's.
    GoYcsb,
    /// `elapsed` is the clock, and a row has the percentiles of an interval.
    BashoBench,
    /// Its statistics, in milliseconds.
    Locust,
}

impl Tool {
    pub fn detect(headings: &[Heading]) -> Option<Tool> {
        const SIGNS: [(Tool, [&str; 3]); 4] = [
            (Tool::JMeter, ["timeStamp", "elapsed", "label"]),
            (Tool::GoYcsb, ["operation", "timestamp_us", "latency_us"]),
            (Tool::BashoBench, ["elapsed", "window", "n"]),
            (Tool::Locust, ["Name", "Request Count", "Median Response Time"]),
        ];
        let has = |name: &&str| headings.iter().any(|heading| heading.text.eq_ignore_ascii_case(name));
        SIGNS.into_iter().find(|(_, names)| names.iter().all(has)).map(|(tool, _)| tool)
    }

    /// The unit of the tool's latencies, for headings that state none.
    pub fn unit(self) -> Option<Span> {
        match self {
            Tool::JMeter | Tool::Locust => Some(Span::from_us(1_000)),
            Tool::BashoBench => Some(Span::from_us(1)),
            Tool::GoYcsb => None,
        }
    }
}

/// Joins each multi-line row of a JMeter table into one line; the message of a failed assertion spans several lines.
/// Blank lines are inserted to preserve the line numbers of later rows. Any other text is returned unchanged.
pub(super) fn with_whole_rows(text: &str) -> Cow<'_, str> {
    if !text.get(..9).is_some_and(|first| first.eq_ignore_ascii_case("timeStamp")) {
        return text.into();
    }
    let (mut rows, mut is_quoted, mut joined) = (String::with_capacity(text.len()), false, 0);
    for line in text.lines() {
        is_quoted ^= line.matches('"').count() % 2 == 1;
        rows += line;
        joined += 1;
        rows += &if is_quoted { " ".into() } else { "\n".repeat(std::mem::take(&mut joined)) };
    }
    // An unclosed quote is left alone, so that the error is reported on its own line.
    if is_quoted { text.into() } else { rows.into() }
}

/// Whether a cell is the message of a JMeter transaction, whose row sums up the requests before it (`TransactionController`).
pub(super) fn is_of_transaction(cell: &str) -> bool {
    cell.starts_with("Number of samples in transaction")
}

/// The operation that a cell names. A label is free text, such as "Read user", and must name only one.
pub(super) fn operation(tool: Option<Tool>, is_label: bool, cell: &str) -> Option<OpKind> {
    if tool == Some(Tool::GoYcsb) {
        return ycsb_operation(&cell.replace('_', "-"));
    }
    if tool == Some(Tool::Locust) && is_among(cell, "post patch") {
        return Some(OpKind::Put);
    }
    let within = || {
        let words = Some(words(cell))
            .filter(|words| tool.is_some() || !words.iter().any(|word| is_among(word, "repair failed error")))?;
        let mut kinds = words.into_iter().filter_map(|word| kind(&word));
        kinds.next().filter(|first| kinds.all(|other| other == *first))
    };
    kind(cell).or_else(|| is_label.then(within)?)
}
