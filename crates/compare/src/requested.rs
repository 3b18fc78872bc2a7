//! Compares the metrics that runs have only on request, such as `get.slower_than(50ms)` and the user's own. Each gets
//! a row, since someone asked for it.

use std::collections::BTreeSet;

use dynamo_sim_campaign::aggregate::MetricSlice;
use dynamo_sim_campaign::runs::{UserMetrics, user_query};
use dynamo_sim_core::check::Query;
use dynamo_sim_core::measure::{Direction, Metric};

use super::ChangeVerdict;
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

    /// Returns a row for each of the user's metrics that both sides have, and adds notes on the others.
    pub(super) fn user_rows(&self, [old, new]: [&UserMetrics; 2], notes: &mut Vec<String>) -> Vec<Measurement> {
        let mut rows = Vec::new();
        for name in BTreeSet::from_iter(old.keys().chain(new.keys())) {
            let direction = match (old.get(name), new.get(name)) {
                (Some(before), Some(after)) if before.code == after.code => after.direction(),
                (Some(_), Some(_)) => {
                    notes.push(format!("`user.{name}` is only listed, because its function has changed"));
                    Direction::Descriptive
                }
                (before, _) => {
                    let side = if before.is_none() { "old" } else { "new" };
                    notes.push(format!("not compared: `user.{name}`; the {side} results do not include it"));
                    continue;
                }
            };
            match user_query(name).and_then(|query| self.requested_row(&query, direction)) {
                Some(row) => rows.push(row),
                None => notes.push(format!("not compared: `user.{name}`; no seed has a value on both sides")),
            }
        }
        rows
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
        if direction == Direction::Descriptive {
            measurement.worst_run = None;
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

impl Measurement {
    /// Replaces the verdict on a metric without a direction by one that cannot fail the comparison.
    pub(super) fn withhold_verdict_without_direction(&mut self) {
        if self.subject != MeasureKind::Requested(Direction::Descriptive) {
            return;
        }
        let row = &mut self.row;
        match row.verdict {
            ChangeVerdict::Worse | ChangeVerdict::Better => row.verdict = ChangeVerdict::Changed,
            ChangeVerdict::Undecided => row.verdict = ChangeVerdict::NoChangeSeen,
            _ => {}
        }
        row.worst_seed = None;
    }
}
