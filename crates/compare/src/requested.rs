//! Compares the metrics that runs have only on request, such as `get.slower_than(50ms)`. Each gets a row, since someone
//! asked for it.

use std::collections::BTreeSet;

use dynamo_sim_campaign::aggregate::MetricSlice;
use dynamo_sim_core::check::Query;
use dynamo_sim_core::measure::{Direction, Metric};

use super::family::RowFamily;
use super::pairs::PairedRuns;
use super::run::StoredRun;
use super::second_tier::unit_name;
use super::verdict::{MeasureKind, Measurement};

impl PairedRuns<'_> {
    /// Returns a row for each deadline that either side recorded. The other side can derive it from its histograms.
    pub(super) fn deadline_rows(&self) -> Vec<Measurement> {
        let mut queries = BTreeSet::new();
        for run in self.runs.iter().filter_map(|runs| runs.first()) {
            let recorded = run.record.0.asked.iter().chain(&run.record.0.expected).map(|(query, _)| query);
            queries.extend(recorded.filter(|query| matches!(query.metric, Metric::SlowerThan(..))));
        }
        queries.into_iter().filter_map(|query| self.requested_row(query, Direction::HigherIsWorse)).collect()
    }

    /// Returns `None` unless some pair of runs has the metric on both sides.
    fn requested_row(&self, query: &Query, direction: Direction) -> Option<Measurement> {
        let mut values = Vec::new();
        for [old, new] in &self.pairs {
            if let (Some(before), Some(after)) = (self.run_value(0, old, query), self.run_value(1, new, query)) {
                values.push((new.seed, [before, after]));
            }
        }
        let subject = MeasureKind::Requested(direction);
        let mut measurement = self.mean_row(subject, &query.to_string(), unit_name(&query.metric), &values)?;
        if direction == Direction::LowerIsWorse {
            for difference in &mut measurement.differences {
                *difference = -*difference;
            }
            let worst = values.iter().min_by(|a, b| a.1[1].total_cmp(&b.1[1]));
            measurement.worst_run = worst.map(|(seed, _)| (*seed, format!("seed {seed}")));
        }
        measurement.family = RowFamily::from_metric(&query.metric);
        measurement.cells = self.table_cells([query; 2]);
        Some(measurement)
    }

    fn run_value(&self, side: usize, run: &StoredRun, query: &Query) -> Option<f64> {
        let (row, latencies) = &*run.record;
        if let Some(value) = row.value(&query.metric, &query.narrow) {
            return value.number();
        }
        let mut slice = MetricSlice::new(query, &self.parts[side], 1);
        slice.add(0, run.seed, row, latencies);
        slice.settings[0].runs.first()?.value.number()
    }
}
