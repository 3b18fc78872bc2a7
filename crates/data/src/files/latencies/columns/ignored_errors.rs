//! Warns about columns that count errors but cannot be turned into a failure rate.

use std::collections::BTreeSet;

use super::rows::is_zero;
use super::{Columns, SeriesMap};
use crate::files::heading::Heading;
use crate::files::latencies::column_role::{ColumnRole, is_one_of, split_words};
use crate::files::sheet::{Sheet, is_numeric};
use crate::quantity::Dimension;
use crate::text::excerpt;

impl Columns {
    /// Adds a warning to each series that has a row with errors in a column that is otherwise ignored.
    pub(super) fn warn_of_ignored_errors(&self, sheet: &Sheet<'_>, series_map: &mut SeriesMap) {
        for (column, heading) in sheet.headings.iter().enumerate() {
            if !self.is_ignored_error_column(column, heading) {
                continue;
            }
            let kind = ColumnRole::from_heading(heading).kind;
            let mut warned = BTreeSet::new();
            for row in sheet.rows().filter(|row| self.is_included(row, &sheet.headings)) {
                let errors = row.cell(column);
                if !is_numeric(errors) || is_zero(errors) {
                    continue;
                }
                for (_, role) in &self.values {
                    let key = self.series_key(&row, role.kind);
                    let Some(series) = series_map.get_mut(&key) else { continue };
                    let is_other_operation = kind.is_some() && series.kind.is_some() && kind != series.kind;
                    if !is_other_operation && warned.insert(key) {
                        series.failure_warnings.push(format!(
                            "column {} is ignored, but contains {} on line {}, so failed requests may distort these \
                             latencies; in a table of percentiles, use columns named `requests` and `errors` to \
                             supply the failure rate",
                            excerpt(&heading.text),
                            excerpt(errors),
                            row.line
                        ));
                    }
                }
            }
        }
    }

    fn is_ignored_error_column(&self, column: usize, heading: &Heading) -> bool {
        let has_latencies = self.values.iter().any(|(values, _)| values.index == column);
        if has_latencies
            || self.metadata_columns().any(|used| used == column)
            || heading.suggests_dimension(Dimension::Time)
        {
            return false;
        }

        let words = split_words(&heading.text);
        let has = |word_list: &str| words.iter().any(|word| is_one_of(word, word_list));
        // On their own, `timeout` and `error` may be a setting and a standard error.
        let is_count = has("count rate ratio pct percent % num total return");
        let counts_timeouts = has("timeouts") || has("timeout") && is_count;
        let counts_errors = has("errors errs failures fails failed") || has("error err failure fail") && is_count;
        // If a failure column is already in use, another such column, like `Failures/s`, only restates it.
        counts_timeouts || counts_errors && self.failures.is_none()
    }
}
