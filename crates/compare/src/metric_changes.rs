//! Measures the change in each stored metric of a setting, over the whole run and per window or client group. Metrics
//! are treated generically, by unit, direction and scope. Two-element arrays are `[old, new]`.

use std::collections::BTreeMap;

use dynamo_sim_campaign::aggregate::{OperationSubset, Row};
use dynamo_sim_campaign::statistics::{MIN_SEEDS, find_missing_reason, mean_and_error};
use dynamo_sim_core::measure::{Direction, FilterDimension, Metric, MetricOp, Unit};
use dynamo_sim_data::packed_run::Values;

use super::pairs::RECOVERY_RESOLUTION_MS;
use super::run::StoredRun;

/// Smaller latency differences are ignored.
const LATENCY_RESOLUTION_MS: f64 = 0.5;

/// The metric values of a run for each subset of operations, sorted by metric. A duration that never ended is infinite.
pub(super) type MetricsBySubset = BTreeMap<OperationSubset, Vec<(Metric, f64)>>;

pub(super) fn metrics_by_subset(row: &Row) -> MetricsBySubset {
    let mut numbers = MetricsBySubset::new();
    for (name, values) in &row.windows {
        let part = OperationSubset { window: Some(name.clone()), clients: None };
        extend_sorted(numbers.entry(part).or_default(), values);
    }
    for (part, values) in row.parts.iter().filter(|(part, _)| is_compared(part)) {
        let client_visible: Vec<_> = values.iter().filter(|(metric, _)| metric.is_stored_by_part()).cloned().collect();
        extend_sorted(numbers.entry(part.clone()).or_default(), &client_visible);
    }
    extend_sorted(numbers.entry(OperationSubset::default()).or_default(), &row.columns);
    numbers
}

/// Returns whether a stored part is compared. Only some are, since each additional test reduces the statistical power.
pub(super) fn is_compared(part: &OperationSubset) -> bool {
    match part.window.as_deref() {
        Some("settle") => false,
        None | Some("during") => true,
        Some(_) => part.clients.is_none(),
    }
}

fn extend_sorted(numbers: &mut Vec<(Metric, f64)>, values: &Values) {
    numbers.extend(values.iter().filter_map(|(metric, value)| Some((metric.clone(), value.or_infinite()?))));
    numbers.sort_by(|a, b| a.0.cmp(&b.0));
}

/// The change in one metric for one subset of operations, over the pairs in which both runs have the metric.
pub(super) struct MetricChange {
    pub metric: Metric,
    pub subset: OperationSubset,
    pub pair_count: usize,
    /// For each side, the mean of the finite values. `never_ended` counts the runs whose value is infinite.
    pub means: [Option<f64>; 2],
    pub never_ended: [usize; 2],
    /// For each side, the mean number of operations in the subset.
    pub operations: [f64; 2],
    /// The mean over pairs of (new − old) / (new + old), signed so that positive is worse. Each term is within ±1, so
    /// no extreme or infinite value outweighs the others.
    pub mean_change: f64,
    pub standard_error: f64,
    pub worst_seed: u64,
}

/// One metric in one pair of runs.
struct PairedSample {
    seed: u64,
    values: [f64; 2],
    operations: [f64; 2],
}

/// The metrics of one subset of operations in all pairs. Thousands of metrics share what describes a pair.
#[derive(Default)]
struct SubsetSamples {
    /// Each pair's seed and numbers of operations.
    runs: Vec<(u64, [f64; 2])>,
    /// An index into `runs`, and that pair's values.
    by_metric: BTreeMap<Metric, Vec<(usize, [f64; 2])>>,
}

/// Returns the changes in all metrics that differ between the sides. `old_name` maps a group's new name to its old one.
pub(super) fn metric_changes(pairs: &[[&StoredRun; 2]], old_name: &dyn Fn(&str) -> String) -> Vec<MetricChange> {
    let mut by_subset: BTreeMap<OperationSubset, SubsetSamples> = BTreeMap::new();
    for [old, new] in pairs {
        let old_metrics = old.metrics();
        for (part, new_values) in &new.metrics() {
            let old_part = OperationSubset { clients: part.clients.as_deref().map(old_name), ..part.clone() };
            let Some(old_values) = old_metrics.get(&old_part) else { continue };
            let operations =
                [old_values, new_values].map(|values| find_value(values, &Metric::Count(MetricOp::Ops)).unwrap_or(0.0));
            let SubsetSamples { runs, by_metric } = by_subset.entry(part.clone()).or_default();
            let only_new = new_values.iter().filter(|(metric, _)| find_value(old_values, metric).is_none());
            for (metric, _) in old_values.iter().chain(only_new) {
                let samples = by_metric.entry(metric.clone()).or_insert_with(|| Vec::with_capacity(pairs.len()));
                if let (Some(before), Some(after)) =
                    (compared_value(old, old_values, metric), compared_value(new, new_values, metric))
                {
                    samples.push((runs.len(), [before, after]));
                }
            }
            runs.push((new.seed, operations));
        }
    }

    let mut shifts = Vec::new();
    for (part, SubsetSamples { runs, by_metric }) in &by_subset {
        let to_sample = |&(pair, values): &(usize, [f64; 2])| {
            let (seed, operations) = runs[pair];
            PairedSample { seed, values, operations }
        };
        for (metric, samples) in by_metric {
            shifts.extend(MetricChange::from_samples(metric, part, &Vec::from_iter(samples.iter().map(to_sample))));
        }
    }
    shifts
}

/// Returns a metric's value in one subset of a run. A missing cost metric counts as zero if the mechanism that it
/// measures was off or idle.
fn compared_value(run: &StoredRun, subset_values: &[(Metric, f64)], metric: &Metric) -> Option<f64> {
    let value = find_value(subset_values, metric);
    if value.is_some() || metric.direction() != Direction::Descriptive {
        return value;
    }
    let absence =
        find_missing_reason(metric, &|needed| run.record.0.number(needed), &|needed| find_value(subset_values, needed));
    absence.map(|_| 0.0)
}

fn find_value(numbers: &[(Metric, f64)], metric: &Metric) -> Option<f64> {
    numbers.binary_search_by(|(candidate, _)| candidate.cmp(metric)).ok().map(|index| numbers[index].1)
}

/// Transforms `[old, new]` so that the second value is greater if the new side is worse. A success rate becomes a
/// failure rate: going from 99.9 to 99 % is ten times as bad.
fn orient_higher_is_worse(metric: &Metric, [old, new]: [f64; 2]) -> [f64; 2] {
    match (metric.direction(), metric.unit()) {
        (Direction::LowerIsWorse, Unit::Fraction) => [1.0 - old, 1.0 - new],
        (Direction::LowerIsWorse, _) => [new, old],
        _ => [old, new],
    }
}

/// Returns the largest difference that is considered negligible.
pub(super) fn resolution(metric: &Metric) -> f64 {
    match (metric.unit(), metric.narrowing()) {
        (Unit::Ms, FilterDimension::Client | FilterDimension::Node) => LATENCY_RESOLUTION_MS,
        (Unit::Ms, FilterDimension::Run | FilterDimension::Step) => RECOVERY_RESOLUTION_MS,
        _ => 1e-9,
    }
}

impl PairedSample {
    fn difference(&self, metric: &Metric) -> f64 {
        let [old, new] = orient_higher_is_worse(metric, self.values);
        match (old.is_finite(), new.is_finite()) {
            // Adding one event to each side makes a change from 0 to 1 weigh less than one from 0 to 100.
            (true, true) => (new - old) / (new + old + 2.0 * self.event_size(metric)),
            (old_ended, new_ended) => f64::from(old_ended) - f64::from(new_ended),
        }
    }

    fn event_size(&self, metric: &Metric) -> f64 {
        match metric.unit() {
            _ if metric.is_whole() => 1.0,
            Unit::Fraction | Unit::Count => 1.0 / self.operations[0].max(1.0),
            _ => resolution(metric),
        }
    }
}

impl MetricChange {
    fn from_samples(metric: &Metric, part: &OperationSubset, samples: &[PairedSample]) -> Option<MetricChange> {
        if samples.len() < MIN_SEEDS || samples.iter().all(|sample| sample.values[0] == sample.values[1]) {
            return None;
        }
        let differences: Vec<_> = samples.iter().map(|sample| sample.difference(metric)).collect();
        let (mean, error) = mean_and_error(&differences);
        let worst = samples.iter().zip(&differences).rev().max_by(|a, b| a.1.total_cmp(b.1))?;
        let finite_values = [0, 1].map(|side| {
            samples.iter().map(|sample| sample.values[side]).filter(|value| value.is_finite()).collect::<Vec<_>>()
        });
        Some(MetricChange {
            metric: metric.clone(),
            subset: part.clone(),
            pair_count: samples.len(),
            means: finite_values
                .each_ref()
                .map(|values| (!values.is_empty()).then(|| values.iter().sum::<f64>() / values.len() as f64)),
            never_ended: finite_values.map(|values| samples.len() - values.len()),
            operations: [0, 1]
                .map(|side| samples.iter().map(|sample| sample.operations[side]).sum::<f64>() / samples.len() as f64),
            mean_change: mean,
            standard_error: error,
            worst_seed: worst.0.seed,
        })
    }

    /// Returns the factor by which the metric changed in the direction of `mean_change`. For a count, this is the
    /// factor for the total or the factor for the count per operation, whichever is smaller.
    pub(super) fn factor(&self) -> f64 {
        let (better, worse) = if self.mean_change > 0.0 { (0, 1) } else { (1, 0) };
        if self.never_ended[worse] > self.never_ended[better] {
            return f64::INFINITY;
        }
        let [Some(old), Some(new)] = self.means else { return 1.0 };
        let values = orient_higher_is_worse(&self.metric, [old, new]);
        let ops_ratio = self.operations[better].max(1.0) / self.operations[worse].max(1.0);
        match values[worse] / values[better] {
            _ if values[worse] - values[better] <= resolution(&self.metric) => 1.0,
            factor if self.metric.is_whole() => factor * ops_ratio.min(1.0),
            factor => factor,
        }
    }
}
