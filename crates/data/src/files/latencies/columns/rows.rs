//! Selects the rows of a latency table that measure complete, successful requests.

use std::collections::BTreeMap;

use dynamo_sim_core::kernel::Span;

use super::{Columns, SeriesKey, TableSelection, cell, find_column};
use crate::files::heading::Heading;
use crate::files::latencies::column_role::is_one_of;
use crate::files::latencies::keywords::{is_success_status, parse_op_kind, strip_failure_suffix};
use crate::files::latencies::load_generators::{self, K6_METRIC, LoadGenerator};
use crate::files::quantile_labels::parse_named_quantile;
use crate::files::samples::mixed_metrics_warning;
use crate::files::sheet::{Sheet, is_missing, is_summary};
use crate::files::table::TableLine;
use crate::input_error::InputError;
use crate::quantity::{self, DecimalMark, ParseContext, parse_unambiguous_count};
use crate::text::excerpt;

impl Columns {
    /// Selects the rows that match the tags or the tool's latency metric. Fails if the `values` column mixes several
    /// metrics.
    pub(super) fn select_rows(
        &mut self,
        sheet: &Sheet<'_>,
        selection: TableSelection<'_>,
        values: usize,
    ) -> Result<(), InputError> {
        for tag in selection.tags {
            let column = self.find_tag(sheet, tag)?;
            self.required.push((column, tag.clone()));
        }
        let has_tags = !selection.tags.is_empty();
        if let Some(column) = find_column(&sheet.headings, "metric_name")
            && self.tool == Some(LoadGenerator::K6)
            && self.required.iter().all(|(other, _)| *other != column)
            && sheet.rows().any(|row| row.cell(column) == K6_METRIC)
        {
            self.required.push((column, K6_METRIC.into()));
        }
        self.op =
            self.op.filter(|column| sheet.rows().any(|row| self.is_selected(&row) && !row.cell(*column).is_empty()));
        if has_tags || self.request.is_some() {
            // The file's label sets the operation for a tag or a method such as POST, unless the rows have several
            // operations.
            let mut kinds = Vec::new();
            let mut has_plain_method = false;
            for row in sheet.rows().filter(|row| self.is_selected(row) && cell(row, self.op).is_some()) {
                let operation = self.operation(&row);
                if !kinds.contains(&operation) {
                    kinds.push(operation);
                }
                has_plain_method |= cell(&row, self.op).and_then(parse_op_kind).is_some();
            }
            self.kind = if kinds.len() == 1 && (has_tags || !has_plain_method) { selection.kind } else { None };
            self.has_no_operations = kinds == [None];
        }
        let is_included = |row: &TableLine<'_>| self.is_included(row, &sheet.headings);
        match mixed_metrics_warning(
            sheet,
            values,
            &self.metadata_columns().chain(self.request).collect::<Vec<_>>(),
            &is_included,
        ) {
            Some(reason) => Err(InputError::new(reason).hint("select the rows of one metric, as in `tag:NAME=FILE`")),
            None => Ok(()),
        }
    }

    /// Returns the column that has `tag` in the rows selected so far, and that no earlier tag has taken.
    fn find_tag(&self, sheet: &Sheet<'_>, tag: &str) -> Result<usize, InputError> {
        let is_free = |column: &usize| self.required.iter().all(|(taken, _)| taken != column);
        let position =
            |row: TableLine<'_>| (0..row.cells.len()).filter(is_free).find(|column| row.cell(*column) == tag);
        // A tag such as `2` may also occur as a measurement, so take the leftmost match: labels precede measurements.
        let column = sheet.rows().filter(|row| self.is_selected(row)).filter_map(position).min();
        column.ok_or_else(|| {
            let others = if self.required.is_empty() { "" } else { " together with the earlier tags" };
            InputError::new(format!("no row has the tag {}{others}", excerpt(tag)))
                .hint("a tag must match an entire cell, such as a metric name")
        })
    }

    pub(super) fn is_included(&self, row: &TableLine<'_>, headings: &[Heading]) -> bool {
        self.is_selected(row) && self.skip_reason(row, headings).is_none()
    }

    pub(super) fn is_selected(&self, row: &TableLine<'_>) -> bool {
        self.required.iter().all(|(column, cell)| row.cell(*column) == cell)
    }

    /// Returns the cell that marks a row as a total, a failure, another operation or an unsupported level.
    pub(super) fn skip_reason(&self, row: &TableLine<'_>, headings: &[Heading]) -> Option<String> {
        if self.tool == Some(LoadGenerator::JMeter) && load_generators::is_transaction(row) {
            return Some("a JMeter transaction total".into());
        }
        if self.sub_results.as_ref().is_some_and(|(column, labels)| labels.contains(row.cell(*column))) {
            return Some("a JMeter sub-result".into());
        }
        // If rows name their operations, a row without one is a total, like Locust's `Aggregated`.
        if self.op.is_some_and(|column| row.cell(column).is_empty()) {
            return Some(cell(row, self.request).map_or("no operation".into(), excerpt));
        }
        let is_total =
            |first: &&str| is_summary(first) && !(self.quantile.is_some() && parse_named_quantile(first).is_some());
        let unknown_operation =
            if !self.has_no_operations && self.operation(row).is_none() { cell(row, self.op) } else { None };
        let reason = Some(row.cell(0)).filter(is_total).or(unknown_operation);
        if let (None, Some(level)) = (reason, self.unsupported_level(row)) {
            return Some(format!("unsupported consistency level {}", excerpt(level)));
        }
        reason.or(self.failure_marker(row, headings)).map(excerpt)
    }

    /// Returns the cell that marks the row's request as failed, if any.
    fn failure_marker<'a>(&self, row: &'a TableLine<'_>, headings: &[Heading]) -> Option<&'a str> {
        // Load generators report a missing key as a failure.
        if cell(row, self.http_status) == Some("404") {
            return None;
        }
        // Not-found samples can be pooled with the other responses, but their percentiles cannot.
        if self.has_samples
            && [self.outcome, self.error].into_iter().any(|column| cell(row, column).is_some_and(is_not_found))
        {
            return None;
        }
        // A status of 1 may be a success or a failure.
        if let Some(outcome) = cell(row, self.outcome)
            && !is_success(outcome)
        {
            let is_flag = self.outcome.is_some_and(|column| is_one_of(&headings[column].name, "success ok"));
            if !is_flag || parse_unambiguous_count(outcome) != Some(1) {
                return Some(outcome);
            }
        }
        cell(row, self.error).filter(|error| !is_missing(error) && !is_one_of(error, "false no") && !is_zero(error))
    }

    /// Records a skipped row's latency under its series if the row is a failed request.
    pub(super) fn add_failure(
        &self,
        row: &TableLine<'_>,
        headings: &[Heading],
        failures: &mut BTreeMap<SeriesKey, Vec<Span>>,
    ) {
        let named_as_failed = cell(row, self.op)
            .and_then(strip_failure_suffix)
            .and_then(|name| load_generators::parse_operation(self.tool, self.op_is_label, name));
        let marker = self.failure_marker(row, headings).map(excerpt);
        if named_as_failed.is_none() && (marker.is_none() || marker != self.skip_reason(row, headings)) {
            return;
        }
        let latencies = self.values.iter().map(|(column, role)| (role.kind, column.parse_amount(row).ok().flatten()));
        // With one column per operation, only a non-empty latency identifies the operation that failed.
        for (kind, latency) in latencies.filter(|(_, latency)| latency.is_some() || self.values.len() == 1) {
            let key = self.series_key(row, kind.or(named_as_failed));
            failures.entry(key).or_default().push(latency.map_or(Span::MAX, Span));
        }
    }
}

/// Returns whether a cell is a word for success, or a successful HTTP status.
pub(super) fn is_success(cell: &str) -> bool {
    is_one_of(cell, "ok success successful succeeded completed true yes") || is_success_status(cell)
}

fn is_not_found(cell: &str) -> bool {
    is_one_of(cell, "not_found not-found notfound") || cell.eq_ignore_ascii_case("not found")
}

pub(super) fn is_zero(cell: &str) -> bool {
    quantity::parse_number(cell, ParseContext::default()).is_ok_and(|number| number.digits == 0)
}

/// Parses a failure rate, given as a percentage or as a count out of `total`.
pub(super) fn parse_failure_rate(cell: &str, total: Option<u64>, mark: DecimalMark) -> Result<f64, InputError> {
    let rate = if cell.ends_with('%') || is_zero(cell) {
        quantity::parse_number(cell, ParseContext { decimal_mark: mark, ..ParseContext::default() })
            .ok()
            .map(|rate| rate.to_f64())
    } else {
        quantity::parse_count::<u64>(cell, mark).ok().zip(total).map(|(failed, total)| failed as f64 / total as f64)
    };
    rate.filter(|rate| *rate <= 1.0).ok_or_else(|| {
        InputError::new("invalid failure count")
            .got(excerpt(cell))
            .allowed("a percentage, or a count no greater than the request count")
    })
}

/// Extracts the failure rate from a title such as `Samples count: 940, 14.89% failures`.
pub(super) fn failure_rate_from_title(title: &str) -> Option<f64> {
    let words: Vec<_> = title.split_whitespace().map(|word| word.trim_matches([',', '.', '(', ')'])).collect();
    let pair = words.windows(2).find(|pair| pair[0].ends_with('%') && is_one_of(pair[1], "failures failed errors"))?;
    parse_failure_rate(pair[0], None, DecimalMark::Unknown).ok()
}
