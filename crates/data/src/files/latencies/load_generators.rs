//! Recognises the output of specific load generators, whose conventions cannot be inferred from the headings.

use std::borrow::Cow;
use std::collections::BTreeSet;

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::workload::OpKind;

use super::column_role::{is_one_of, split_words};
use super::keywords::{parse_op_kind, ycsb_operation};
use crate::files::heading::Heading;
use crate::files::sheet::{Sheet, is_numeric};
use crate::files::table::TableLine;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum LoadGenerator {
    /// `elapsed` is the whole request. `Latency` ends at the first byte, and is 0 for many samplers.
    JMeter,
    /// The raw output of go-ycsb, which uses YCSB's operation names.
    GoYcsb,
    /// `elapsed` is the clock, and a row has the percentiles of an interval.
    BashoBench,
    /// Locust's statistics, in milliseconds.
    Locust,
    /// A row has one value of one metric, so a request has several rows.
    K6,
    /// A row has a request and its phases, in seconds.
    Hey,
}

/// The k6 metric for end-to-end request latency.
pub const K6_METRIC: &str = "http_req_duration";

impl LoadGenerator {
    pub(super) fn detect(headings: &[Heading]) -> Option<LoadGenerator> {
        const SIGNATURES: [(LoadGenerator, [&str; 3]); 7] = [
            (LoadGenerator::JMeter, ["timeStamp", "elapsed", "label"]),
            (LoadGenerator::GoYcsb, ["operation", "timestamp_us", "latency_us"]),
            (LoadGenerator::BashoBench, ["elapsed", "window", "n"]),
            (LoadGenerator::Locust, ["Name", "Request Count", "Median Response Time"]),
            (LoadGenerator::Locust, ["Name", "# requests", "Median response time"]),
            (LoadGenerator::K6, ["metric_name", "timestamp", "metric_value"]),
            (LoadGenerator::Hey, ["response-time", "Response-delay", "Response-read"]),
        ];
        let has = |name: &&str| headings.iter().any(|heading| heading.text.eq_ignore_ascii_case(name));
        SIGNATURES.into_iter().find(|(_, names)| names.iter().all(has)).map(|(tool, _)| tool)
    }

    /// Returns the unit of the tool's latencies, for headings that state none.
    pub(super) fn default_unit(self) -> Option<Span> {
        match self {
            LoadGenerator::Hey => Some(Span::from_secs(1)),
            LoadGenerator::JMeter | LoadGenerator::Locust | LoadGenerator::K6 => Some(Span::from_us(1_000)),
            LoadGenerator::BashoBench => Some(Span::from_us(1)),
            LoadGenerator::GoYcsb => None,
        }
    }

    /// Returns the end-to-end latency column, for tools that also report request phases.
    pub(super) fn latency_column(self) -> Option<&'static str> {
        match self {
            LoadGenerator::JMeter => Some("elapsed"),
            LoadGenerator::K6 => Some("metric_value"),
            LoadGenerator::Hey => Some("response-time"),
            LoadGenerator::GoYcsb | LoadGenerator::BashoBench | LoadGenerator::Locust => None,
        }
    }
}

/// Parses the output of `vegeta encode --to csv`, which has no header.
pub(super) fn parse_vegeta_csv(text: &str) -> Option<Sheet<'_>> {
    const NAMES: &str = "timestamp status latency_ns out_bytes in_bytes error body attack seq method url headers";
    let is_row =
        |row: &TableLine<'_>| (0..5).all(|column| is_numeric(row.cell(column))) && row.cell(10).contains("://");
    Sheet::parse_headerless(text, &NAMES.split(' ').collect::<Vec<_>>(), is_row)
}

/// Joins each multi-line row of a JMeter table into one line; the message of a failed assertion spans several lines.
/// Blank lines are inserted to preserve the line numbers of later rows. Any other text is returned unchanged.
pub(super) fn join_multiline_rows(text: &str) -> Cow<'_, str> {
    if !text.get(..9).is_some_and(|first| first.eq_ignore_ascii_case("timeStamp")) {
        return text.into();
    }
    let mut rows = String::with_capacity(text.len());
    let mut is_quoted = false;
    let mut joined = 0;
    for line in text.lines() {
        is_quoted ^= line.matches('"').count() % 2 == 1;
        rows += line;
        joined += 1;
        rows += &if is_quoted { " ".into() } else { "\n".repeat(std::mem::take(&mut joined)) };
    }
    // An unclosed quote is left alone, so that the error is reported on its own line.
    if is_quoted { text.into() } else { rows.into() }
}

/// Returns whether a row is a JMeter transaction, which sums up the requests before it (`TransactionController`).
pub(super) fn is_transaction(row: &TableLine<'_>) -> bool {
    row.cells.iter().any(|cell| cell.starts_with("Number of samples in transaction"))
}

/// Returns the labels of JMeter's sub-results, such as redirect steps. Sub-results of `Get` are numbered from `Get-0`.
pub(super) fn sub_result_labels(sheet: &Sheet<'_>, label: usize) -> BTreeSet<String> {
    let mut labels = BTreeSet::new();
    labels.extend(sheet.rows().filter(|row| !is_transaction(row)).map(|row| row.cell(label).to_string()));
    labels.iter().filter(|label| is_sub_result(&labels, label)).cloned().collect()
}

fn is_sub_result(labels: &BTreeSet<String>, label: &str) -> bool {
    label.rsplit_once('-').is_some_and(|(parent, number)| {
        number.parse::<u32>().is_ok() && labels.contains(parent) && labels.contains(&format!("{parent}-0"))
    })
}

/// Infers the operation from an HTTP method and a request name. Some stores use POST for everything, as in
/// `POST /GetItem`.
pub(super) fn http_operation(method: &str, name: &str) -> Option<OpKind> {
    let path = name.split_once("://").map_or(name, |(_, rest)| rest.split_once('/').map_or("", |(_, path)| path));
    if let Some(kind) = parse_op_kind(method) {
        return Some(kind);
    }
    if is_one_of(method, "head options") {
        return None;
    }
    match parse_operation(None, true, path) {
        // `POST /update` is one request, and an update is two.
        None | Some(OpKind::Update) if is_one_of(method, "post patch") => Some(OpKind::Put),
        by_name => by_name,
    }
}

/// Parses the operation in a cell. A label is free text, such as "Read user", and must name only one operation.
pub(super) fn parse_operation(tool: Option<LoadGenerator>, is_label: bool, cell: &str) -> Option<OpKind> {
    if tool == Some(LoadGenerator::GoYcsb) {
        return ycsb_operation(&cell.replace('_', "-"));
    }
    let parse_label = || {
        let words = Some(split_words(cell))
            .filter(|words| tool.is_some() || !words.iter().any(|word| is_one_of(word, "repair failed error")))?;
        let mut kinds = words.into_iter().filter_map(|word| parse_op_kind(&word));
        kinds.next().filter(|first| kinds.all(|other| other == *first))
    };
    parse_op_kind(cell).or_else(|| is_label.then(parse_label)?)
}
