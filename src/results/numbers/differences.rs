//! The differences between neighbouring settings that `differences.csv` has, paired by seed.

use std::collections::BTreeMap;

use super::{Cell, Files, Numbers, Statistic};

/// A setting, the one that it is compared with, the median difference of their runs, and the ends of its interval.
type Paired = (usize, usize, f64, f64, f64);

/// By the name of the metric's column.
pub(crate) struct Differences<'a>(BTreeMap<&'a str, Vec<Paired>>);

impl<'a> Numbers<'a> {
    pub fn differences(&self) -> Differences<'a> {
        let mut all: BTreeMap<&str, Vec<Paired>> = BTreeMap::new();
        if let Files::Sweep(sweep) = self.files {
            let columns = ["setting", "versus", "difference", "low", "high"].map(|name| sweep.differences.index(name));
            for row in sweep.differences.rows() {
                if let [Some(setting), Some(versus), Some(value), Some(low), Some(high)] =
                    columns.map(|at| row.number_at(at?))
                {
                    all.entry(row.text("metric")).or_default().push((
                        setting as usize,
                        versus as usize,
                        value,
                        low,
                        high,
                    ));
                }
            }
        }
        Differences(all)
    }
}

impl Differences<'_> {
    /// Those of a column that fit its cells. Typical runs may differ in another way than all runs together do.
    pub fn agreeing(&self, column: &str, cells: &[Cell]) -> Vec<Paired> {
        // Files have six decimals.
        const ROUNDING: f64 = 2e-6;
        let agrees = |&(setting, versus, _, low, high): &Paired| {
            let (cell, other) = cells.get(setting).zip(cells.get(versus))?;
            let difference = cell.value.ok()? - other.value.ok()?;
            Some(cell.statistic == Statistic::Median || (low - ROUNDING..=high + ROUNDING).contains(&difference))
        };
        self.0.get(column).into_iter().flatten().filter(|pair| agrees(pair) == Some(true)).copied().collect()
    }
}
