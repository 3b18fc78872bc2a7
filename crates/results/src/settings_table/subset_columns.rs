//! Builds columns for the window, group or region in which the settings differ most, which totals would hide.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use dynamo_sim_campaign::Results;
use dynamo_sim_campaign::advice::{ALL, PooledLatency};
use dynamo_sim_campaign::harms::HarmKind;
use dynamo_sim_campaign::statistics::{EventCount, Percentile};
use dynamo_sim_core::check::{Query, QueryFilter};
use dynamo_sim_core::measure::{MessageClass, Metric, MetricOp, Stat};
use dynamo_sim_scenario::Loaded;
use dynamo_sim_scenario::show::FAULT_PHASES;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Average, Column, DISTINCT_RATIO, StoredCell, max_min_ratio, new_column, normalize_window};
use crate::rates::significantly_exceeds;

pub(super) const DURING: &str = "during";

/// The failure rate that a window must exceed to count as an outage.
const MIN_OUTAGE_RATE: f64 = 0.05;

/// A subset of each run's operations, selected by window and by clients.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ColumnScope {
    /// A group, or `region:NAME`; missing for all clients.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clients: Option<String>,
    pub window: String,
    /// The step whose window is open at the same time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub step: Option<String>,
}

impl ColumnScope {
    fn new(window: Option<&str>, clients: Option<&str>) -> ColumnScope {
        ColumnScope { window: window.unwrap_or(ALL).into(), clients: clients.map(String::from), step: None }
    }

    fn to_query(&self, metric: Metric) -> Query {
        let narrow =
            QueryFilter { window: Some(self.window.clone()), client: self.clients.clone(), ..QueryFilter::default() };
        normalize_window(&Query { metric, narrow })
    }

    fn to_column(&self, metric: Metric, cells: Vec<StoredCell>) -> Column {
        Column { apart: Some(self.clone()), ..new_column(&self.to_query(metric), Average::Pooled, cells) }
    }
}

/// Returns P50 and P99 columns for gets or puts in the window and clients where the settings differ most, the larger
/// difference first. Empty if the default window shows nearly as much.
pub(super) fn latency_columns(results: &Results) -> io::Result<Vec<Column>> {
    /// Each operation, with the percentile that is compared and the one shown next to it.
    const CANDIDATES: [(MetricOp, [Stat; 2]); 4] = [
        (MetricOp::Get, [Stat::P50, Stat::P99]),
        (MetricOp::Put, [Stat::P50, Stat::P99]),
        (MetricOp::Get, [Stat::P99, Stat::P50]),
        (MetricOp::Put, [Stat::P99, Stat::P50]),
    ];

    let step = sole_step_window(results)?;
    let mut subsets = BTreeSet::new();
    for setting in 0..results.advice.contenders.len() as u32 {
        let Some(distributions) = results.folded.distributions(setting) else { continue };
        for population in distributions.pools.keys() {
            if step.is_none() || population.window != step {
                subsets.insert(ColumnScope::new(population.window.as_deref(), population.client.as_deref()));
            }
        }
    }

    let default_subset = ColumnScope::new(Some(results.advice.latencies.window), None);
    let default_ratios =
        CANDIDATES.map(|(op, [compared, _])| value_ratio(latency_column(results, &default_subset, op, compared)));
    let mut max_ratio = default_ratios.into_iter().fold(1.0, f64::max);
    let mut best = None;
    // Prefer all clients to a subset, and medians to tails: a later candidate must show a clearly larger difference.
    for subset in &subsets {
        for (op, stats) in CANDIDATES {
            let ratio = value_ratio(latency_column(results, subset, op, stats[0]));
            if ratio > DISTINCT_RATIO * max_ratio {
                max_ratio = ratio;
                best = Some((subset.clone(), op, stats));
            }
        }
    }

    let Some((mut subset, op, stats)) = best else { return Ok(Vec::new()) };
    if subset.window == DURING {
        subset.step = step;
    }
    let columns = stats.into_iter().map(|stat| latency_column(results, &subset, op, stat));
    Ok(columns.filter(|column| column.cells.iter().any(|cell| cell.value.is_some())).collect())
}

fn latency_column(results: &Results, subset: &ColumnScope, op: MetricOp, stat: Stat) -> Column {
    let metric = Metric::LatencyOk(op, stat);
    let successes_only = Percentile::from_query(&subset.to_query(metric.clone())).expect("it is a percentile");
    let with_failures =
        Percentile::from_query(&subset.to_query(Metric::Latency(op, stat))).expect("it is a percentile");

    let mut cells = vec![StoredCell::default(); results.advice.contenders.len()];
    for (setting, cell) in (0..).zip(&mut cells) {
        let Some(distributions) = results.folded.distributions(setting) else { continue };
        let Some(ranked) = distributions.ranked_latencies(&with_failures) else { continue };
        let failed = ranked.failed as f64 / ranked.total_count() as f64;
        // If most operations fail, show the failure rate, since the few successes are not representative.
        if failed > 0.5 {
            cell.failed = Some(failed);
        } else if let Some(latency) = PooledLatency::point_estimate(&successes_only, distributions) {
            *cell = StoredCell::from_cell(&latency);
        }
    }
    subset.to_column(metric, cells)
}

/// Returns the ratio of a column's maximum to its minimum. Ignores failed cells, since failures have their own columns.
fn value_ratio(mut column: Column) -> f64 {
    column.cells.retain(|cell| cell.value.is_some());
    max_min_ratio(&column.cells, 0.0)
}

fn sole_step_window(results: &Results) -> io::Result<Option<String>> {
    let names = results.folded.windows(0).into_iter().map(|(name, _)| name);
    let [step] = names.filter(|name| !FAULT_PHASES.contains(name)).collect::<Vec<_>>()[..] else {
        return Ok(None);
    };
    // Check whether the step's window covers the same time as `during` by comparing their message counts. Operation
    // counts would differ even then, since `during` also includes the last operations before the fault.
    let messages = Metric::Messages(MessageClass::All);
    let [in_step, during] = [step, DURING].map(|window| results.folded.column(|row| row.number_in(window, &messages)));
    Ok((in_step? == during?).then(|| step.into()))
}

/// Returns a failure column for the window with the highest rate in any setting, unless whole runs show nearly as much.
pub(super) fn outage_column(loaded: &Loaded, results: &Results) -> io::Result<Option<Column>> {
    let windows = BTreeSet::from_iter(
        (0..results.advice.contenders.len() as u32)
            .flat_map(|setting| results.folded.windows(setting))
            .map(|(name, _)| name),
    );
    if windows.is_empty() {
        return Ok(None);
    }
    // On a tie the last window wins, so put step names last, since they are the most informative.
    // A step may take the name of the built-in window `recovery`.
    let script = || loaded.settings.iter().flat_map(|setting| &setting.spec.script);
    let is_step = |name: &str| script().any(|step| step.name.as_deref() == Some(name));
    let steps = windows.into_iter().filter(|name| !FAULT_PHASES.contains(name) || is_step(name));
    let names: Vec<_> = [DURING].into_iter().chain(steps).collect();
    let mut sums = vec![vec![EventCount::default(); results.advice.contenders.len()]; names.len()];
    results.folded.for_each_run(|run, row| {
        for (name, sums) in names.iter().zip(&mut sums) {
            let [count, success] = [Metric::Count, Metric::Success]
                .map(|metric| row.number_in(name, &metric(MetricOp::Ops)).unwrap_or(0.0));
            let sum = &mut sums[run.setting as usize];
            *sum = EventCount::sum(&[
                *sum,
                EventCount { count: (count * (1.0 - success)).round() as u64, operations: count as u64 },
            ]);
        }
    })?;

    let whole_run_failures = results.advice.harms.iter().filter(|harm| harm.kind == HarmKind::FailedOperations);
    let threshold = whole_run_failures.map(|harm| DISTINCT_RATIO * harm.fraction).fold(MIN_OUTAGE_RATE, f64::max);
    let worst = names.iter().zip(&sums).max_by(|a, b| max_rate(a.1).total_cmp(&max_rate(b.1)));
    let Some((name, sums)) = worst.filter(|(_, sums)| max_rate(sums) > threshold) else { return Ok(None) };

    let mut subset = ColumnScope::new(Some(name), None);
    if *name != DURING {
        subset.step = Some(name.to_string());
    }
    Ok(Some(harm_column(HarmKind::FailedOperations, &subset, sums)))
}

fn max_rate(by_setting: &[EventCount]) -> f64 {
    by_setting.iter().map(|events| events.fraction()).fold(0.0, f64::max)
}

fn harm_column(kind: HarmKind, subset: &ColumnScope, by_setting: &[EventCount]) -> Column {
    let rates = by_setting.iter().map(|events| (events.operations > 0).then(|| events.fraction()));
    let cells = rates.map(StoredCell::from_value).collect();
    Column { of: kind.key().into(), ..subset.to_column(Metric::Count(MetricOp::Ops), cells) }
}

/// Returns failure columns, or else stale-read columns, for the two client groups that differ most in one setting.
pub(super) fn group_columns(results: &Results) -> io::Result<Vec<Column>> {
    if !results.folded.has_groups {
        return Ok(Vec::new());
    }
    let settings = results.advice.contenders.len();
    let mut failed = BTreeMap::new();
    let mut stale = BTreeMap::new();
    results.folded.for_each_run(|run, row| {
        for group in &row.groups {
            let subset = ColumnScope::new(group.window.as_deref(), Some(&group.name));
            for (sums, count, operations) in
                [(&mut failed, group.failed, group.operations), (&mut stale, group.stale, group.reads)]
            {
                let by_setting = sums.entry(subset.clone()).or_insert_with(|| vec![EventCount::default(); settings]);
                let sum = &mut by_setting[run.setting as usize];
                *sum = EventCount::sum(&[*sum, EventCount { count, operations }]);
            }
        }
    })?;

    for (kind, sums) in [(HarmKind::FailedOperations, failed), (HarmKind::StaleReads, stale)] {
        let gaps = (0..settings).filter_map(|setting| gap_between_groups(&sums, setting));
        if let Some((_, subsets)) = gaps.max_by(|a, b| a.0.total_cmp(&b.0)) {
            return Ok(subsets.map(|subset| harm_column(kind, subset, &sums[subset])).into());
        }
    }
    Ok(Vec::new())
}

/// Returns the gap between a setting's most and least harmed clients, and those clients, if the gap is significant.
fn gap_between_groups(
    sums: &BTreeMap<ColumnScope, Vec<EventCount>>,
    setting: usize,
) -> Option<(f64, [&ColumnScope; 2])> {
    let groups = sums.iter().map(|(subset, by_setting)| (by_setting[setting], subset));
    let active = groups.filter(|(events, _)| events.operations > 0);
    let (max, worst) = active.clone().max_by(|a, b| a.0.fraction().total_cmp(&b.0.fraction()))?;
    let (min, best) = active.min_by(|a, b| a.0.fraction().total_cmp(&b.0.fraction()))?;
    if !significantly_exceeds((max.fraction(), max.operations as f64), (min.fraction(), min.operations as f64)) {
        return None;
    }
    Some((max.fraction() - min.fraction(), [worst, best]))
}
