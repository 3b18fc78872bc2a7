//! Reads `differences.csv`, which has the differences between neighbouring settings, paired by seed.

use std::collections::BTreeMap;

use dynamo_sim_campaign::statistics::{Cell, Statistic};

use super::{MetricReader, ResultFiles};

/// `(setting, baseline setting, median difference, interval low, interval high)`.
type PairedDifference = (usize, usize, f64, f64, f64);

/// The paired differences, keyed by the metric's column name.
pub struct PairedDifferences<'a>(BTreeMap<&'a str, Vec<PairedDifference>>);

impl<'a> MetricReader<'a> {
    pub fn differences(&self) -> PairedDifferences<'a> {
        let mut by_metric: BTreeMap<&str, Vec<PairedDifference>> = BTreeMap::new();
        if let ResultFiles::Sweep(sweep) = self.files {
            let columns =
                ["setting", "versus", "difference", "low", "high"].map(|name| sweep.differences.column_index(name));
            for row in sweep.differences.rows() {
                if let [Some(setting), Some(versus), Some(value), Some(low), Some(high)] =
                    columns.map(|index| row.number_at(index?))
                {
                    by_metric.entry(row.text("metric")).or_default().push((
                        setting as usize,
                        versus as usize,
                        value,
                        low,
                        high,
                    ));
                }
            }
        }
        PairedDifferences(by_metric)
    }
}

impl PairedDifferences<'_> {
    /// Returns the differences of a column that are consistent with its displayed `cells`. The stored differences are
    /// medians over seeds, so their interval may exclude the difference between two cells that pool all seeds.
    pub fn consistent_with(&self, column: &str, cells: &[Cell]) -> Vec<PairedDifference> {
        // Files store six decimals.
        const ROUNDING: f64 = 2e-6;
        let agrees = |&(setting, versus, _, low, high): &PairedDifference| {
            let (cell, other) = cells.get(setting).zip(cells.get(versus))?;
            let difference = cell.value.ok()? - other.value.ok()?;
            Some(cell.statistic == Statistic::Median || (low - ROUNDING..=high + ROUNDING).contains(&difference))
        };
        self.0.get(column).into_iter().flatten().filter(|pair| agrees(pair) == Some(true)).copied().collect()
    }
}
