//! Reads the mean latencies that accompany a table of percentiles.

use std::collections::BTreeMap;

use dynamo_sim_core::kernel::Span;

use super::{Columns, SeriesKey, SeriesMap};
use crate::files::heading::{Heading, is_unit};
use crate::files::latencies::column_role::{ColumnContent, ColumnRole, is_one_of, split_words};
use crate::files::sheet::{QuantityColumn, Sheet};
use crate::files::table::TableLine;
use crate::quantity::{Dimension, ParsedUnit};

const MEAN_WORDS: &str = "mean avg average";

impl Columns {
    /// Finds the mean columns that match a percentile column: `read_avg_ms` matches `read_p99_ms`, but `avg_gc_ms` does
    /// not.
    pub(super) fn find_mean_columns(&mut self, headings: &[Heading]) {
        for (index, heading) in headings.iter().enumerate() {
            let role = ColumnRole::from_heading(heading);
            let Some((percentile, _)) = self.values.iter().find(|(_, other)| other.kind == role.kind) else {
                continue;
            };
            if role.content != ColumnContent::Summary || !is_matching_mean(heading, &headings[percentile.index]) {
                continue;
            }
            let mut column = QuantityColumn { index, ..*percentile };
            match heading.parse_unit(Dimension::Time) {
                ParsedUnit::Known(unit) => column.context.default_unit = Some(unit),
                _ if heading.unit == headings[percentile.index].unit => {}
                _ => continue,
            }
            self.means.push((column, role));
        }
    }

    pub(super) fn is_mean_row(&self, row: &TableLine<'_>) -> bool {
        self.quantile.is_some_and(|column| is_one_of(row.cell(column), MEAN_WORDS))
    }

    /// Sets the mean of each series. With several rows, uses the median of their means, as for percentiles.
    pub(super) fn add_means(&self, sheet: &Sheet<'_>, series_map: &mut SeriesMap) {
        if self.means.is_empty() && self.quantile.is_none() {
            return;
        }
        let mut means: BTreeMap<SeriesKey, Vec<u64>> = BTreeMap::new();
        for row in sheet.rows().filter(|row| self.is_selected(row)) {
            let columns = if self.is_mean_row(&row) {
                &self.values
            } else if self.is_included(&row, &sheet.headings) {
                &self.means
            } else {
                continue;
            };
            for (column, role) in columns {
                if let Ok(Some(mean @ 1..)) = column.parse_amount(&row) {
                    means.entry(self.series_key(&row, role.kind)).or_default().push(mean);
                }
            }
        }
        for (key, mut values) in means {
            values.sort_unstable();
            if let Some(series) = series_map.get_mut(&key) {
                series.mean = Some(Span(values[values.len() / 2]));
            }
        }
    }
}

fn is_matching_mean(heading: &Heading, percentile: &Heading) -> bool {
    let shared = split_words(&percentile.text);
    let mut rest = split_words(&heading.text);
    rest.retain(|word| !shared.contains(word) && !is_unit(word) && !is_one_of(word, "latency response time"));
    matches!(&rest[..], [word] if is_one_of(word, MEAN_WORDS))
}
