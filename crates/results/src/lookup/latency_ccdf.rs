//! Complementary cumulative distribution functions (CCDFs) of the latency of successful operations. Each point is a
//! latency in milliseconds and the fraction of operations that are slower.

use super::{MetricReader, ResultFiles};
use crate::reader::{Row, RunFiles, Table};

/// A curve ends where fewer than this many operations are slower.
pub const MIN_SLOWER_OPERATIONS: f64 = 10.0;

impl RunFiles {
    /// Returns the latency CCDF of one kind of operation.
    pub fn latency_ccdf(&self, op: &str) -> Vec<[f64; 2]> {
        ccdf_points(&Vec::from_iter(self.histograms.rows()), &Vec::from_iter(self.latency.rows()), op)
    }
}

impl MetricReader<'_> {
    /// Returns the latency CCDF of one kind of operation for each setting of a sweep.
    pub fn latency_ccdfs(&self, op: &str) -> Vec<Vec<[f64; 2]>> {
        let ResultFiles::Sweep(sweep) = self.files else { return Vec::new() };
        let [bins, quantiles] =
            [&sweep.histograms, &sweep.latency].map(|table| group_by_setting(table, sweep.values.settings.len()));
        bins.iter().zip(&quantiles).map(|(bins, quantiles)| ccdf_points(bins, quantiles, op)).collect()
    }

    /// Returns whether the CCDFs consist of only a few quantiles, as in early formats.
    pub fn has_coarse_ccdfs(&self) -> bool {
        matches!(self.files, ResultFiles::Sweep(sweep) if !sweep.histograms.has("count"))
    }
}

fn group_by_setting(table: &Table, settings: usize) -> Vec<Vec<Row<'_>>> {
    let mut groups = vec![Vec::new(); settings];
    for row in table.rows() {
        if let Some(setting) = row.number("setting")
            && let Some(rows) = groups.get_mut(setting as usize)
        {
            rows.push(row);
        }
    }
    groups
}

fn finite_number(row: &Row<'_>, column: &str) -> Option<f64> {
    row.number(column).filter(|value| value.is_finite())
}

/// Computes the CCDF of one kind of operation, from its histogram bins if they were stored.
fn ccdf_points(bins: &[Row<'_>], quantiles: &[Row<'_>], op: &str) -> Vec<[f64; 2]> {
    let bin = |row: &Row<'_>| {
        Some([finite_number(row, "from_ms")?, finite_number(row, "to_ms")?, finite_number(row, "count")?])
    };
    let bins: Vec<[f64; 3]> = bins.iter().filter(|row| row.text("op") == op).filter_map(bin).collect();
    if bins.is_empty() {
        return quantile_points(quantiles, op);
    }
    let total: f64 = bins.iter().map(|[.., count]| count).sum();
    let mut points = Vec::<[f64; 2]>::new();
    let mut slower = total;
    for [from, to, count] in bins {
        if slower <= MIN_SLOWER_OPERATIONS {
            break;
        }
        // The curve stays flat across a gap between two bins.
        if points.last().is_none_or(|last| from > 1.02 * last[0]) {
            points.push([from, slower / total]);
        }
        slower -= count;
        points.push([to, slower.max(MIN_SLOWER_OPERATIONS) / total]);
    }
    points
}

/// Computes the CCDF of successful operations from stored quantiles, skipping those with too few samples.
fn quantile_points(rows: &[Row<'_>], op: &str) -> Vec<[f64; 2]> {
    let successes = rows.iter().copied().filter(|row| row.text("op") == op && row.text("outcome") == "ok");
    let mut points = Vec::new();
    for row in successes {
        let (Some(quantile), Some(ms)) = (finite_number(&row, "quantile"), finite_number(&row, "latency_ms")) else {
            continue;
        };
        let slower = 1.0 - quantile;
        // The maximum has a fraction of 0, which a logarithmic axis cannot show.
        if slower > 1e-9 {
            points.push([ms, slower]);
        }
    }
    points
}
