//! Transposes the per-run rows of a sweep into columns.

use dynamo_sim_core::measure::{Metric, MetricValue};

use crate::packed_run::Values;

/// One value per run, indexed by setting and then by seed. All settings have the same number of entries.
pub type Numbers = Vec<Vec<Option<f64>>>;

pub fn metric_value(values: &Values, metric: &Metric) -> Option<f64> {
    let found = values.binary_search_by(|(known, _)| known.cmp(metric));
    found.ok().and_then(|index| values[index].1.number())
}

/// Looks up each metric's value as result files store it. Fastest if `metrics` is in vocabulary order.
pub fn metric_values(values: &Values, metrics: &[Metric]) -> Vec<Option<f64>> {
    let mut next = 0;
    let found = metrics.iter().map(|metric| {
        if values.get(next).is_none_or(|(known, _)| known != metric) {
            next = values.binary_search_by(|(known, _)| known.cmp(metric)).ok()?;
        }
        next += 1;
        values[next - 1].1.or_infinite()
    });
    found.collect()
}

/// Adds to `known` the metrics of `values` that it lacks.
pub fn add_metrics(known: &mut Vec<Metric>, values: &Values) {
    // Runs of one scenario mostly have the same metrics, or a subset of them.
    let mut rest = known.iter();
    if !values.iter().all(|(metric, _)| rest.any(|known| known == metric)) {
        known.extend(values.iter().map(|(metric, _)| metric.clone()));
        known.sort_unstable();
        known.dedup();
    }
}

/// Returns the numbers that are not `None`.
pub fn present_values(numbers: &[Option<f64>]) -> Vec<f64> {
    numbers.iter().copied().flatten().collect()
}

/// A column-oriented table with one row per run.
#[derive(Clone, Debug)]
pub struct RunColumns {
    /// NaN marks a missing value, which takes half the memory of an `Option`.
    columns: Vec<Vec<f64>>,
    /// For each run, the number of its setting and the index of its seed.
    runs: Vec<(u32, u32)>,
    seeds: Vec<u64>,
}

impl RunColumns {
    /// Creates an empty table. `seeds` must list the seeds of all runs in ascending order.
    pub fn new(count: usize, runs: usize, seeds: Vec<u64>) -> RunColumns {
        RunColumns {
            columns: (0..count).map(|_| Vec::with_capacity(runs)).collect(),
            runs: Vec::with_capacity(runs),
            seeds,
        }
    }

    pub fn push(&mut self, setting: u32, seed: u64, row: Vec<Option<f64>>) {
        self.runs.push((setting, self.seeds.partition_point(|known| *known < seed) as u32));
        for (column, number) in self.columns.iter_mut().zip(row) {
            column.push(number.unwrap_or(f64::NAN));
        }
    }

    /// Returns the column at `index`, grouped by setting. Without an index, all values are missing.
    pub fn get(&self, index: Option<usize>, settings: usize) -> Numbers {
        let mut numbers = vec![vec![None; self.seeds.len()]; settings];
        for ((setting, seed), number) in self.runs.iter().zip(index.map_or(&[][..], |index| &self.columns[index])) {
            numbers[*setting as usize][*seed as usize] = Some(*number).filter(|number| !number.is_nan());
        }
        numbers
    }
}

/// Adds the values from `more` for metrics that `known` lacks, keeping vocabulary order.
pub fn add_missing_values(known: &mut Vec<(Metric, MetricValue)>, more: &[(Metric, MetricValue)]) {
    known.extend_from_slice(more);
    known.sort_by(|left, right| left.0.cmp(&right.0));
    known.dedup_by(|later, first| later.0 == first.0);
}
