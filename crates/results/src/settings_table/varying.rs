//! Finds the metrics that vary across the settings of a sweep, one per family.

use std::io;

use dynamo_sim_campaign::aggregate::Aggregate;
use dynamo_sim_campaign::statistics::{ReduceOptions, RunContribution, reduce};
use dynamo_sim_core::measure::{Metric, MetricFamily, MetricValue, Unit};
use dynamo_sim_data::Numbers;
use dynamo_sim_scenario::Loaded;

use super::{DISTINCT_RATIO, StoredCell, max_min_ratio};

/// The max/min ratio at which a metric distinguishes the settings, if an axis sets the mechanism that it measures. It
/// is lower than `DISTINCT_RATIO` because even a small difference is then informative.
const AXIS_DISTINCT_RATIO: f64 = 1.05;
/// Added to counts before comparing them, so that 0 and 1 do not differ greatly.
const COUNT_FLOOR: f64 = 10.0;

/// The suspicions of healthy nodes. It is shown whenever an axis sets the failure detector, because without it a faster
/// detector looks better in every way.
pub(super) const FALSE_ALARMS: Metric = Metric::SuspicionsHealthy;

/// A metric that varies more between settings than between the seeds of one setting.
pub(super) struct VaryingMetric {
    pub metric: Metric,
    /// Whether it measures the mechanism that an axis sets.
    pub is_on_axis: bool,
    /// Whether the metric does not actually vary, and is shown because that is itself informative.
    pub is_constant: bool,
}

/// Returns the varying metrics, starting with those of mechanisms that an axis sets. With `allow_slight`, falls back to
/// any difference if none is large enough.
///
/// # Errors
/// Fails if the run data cannot be read.
pub(super) fn find_varying_metrics(
    loaded: &Loaded,
    aggregate: &Aggregate,
    allow_slight: bool,
) -> io::Result<Vec<VaryingMetric>> {
    let axis_fields = axis_path_segments(loaded);
    let mut found = Vec::new();
    let mut slight = Vec::new();
    for FamilyVariation { family, members } in variation_by_family(aggregate)? {
        let is_on_axis = is_set_by_axis(family, &axis_fields);
        if let Some(member) = members.iter().find(|member| member.is_distinguishing(is_on_axis)) {
            found.push(VaryingMetric { metric: member.metric.clone(), is_on_axis, is_constant: false });
        } else if let Some(member) = members.iter().find(|member| member.ratio > 1.0) {
            slight.push(VaryingMetric { metric: member.metric.clone(), is_on_axis, is_constant: false });
        }
    }
    if found.is_empty() && allow_slight {
        found = slight;
    }

    let lacks_false_alarms = found.iter().all(|varying| varying.metric != FALSE_ALARMS);
    if is_set_by_axis(MetricFamily::FalseAlarms, &axis_fields)
        && lacks_false_alarms
        && aggregate.metrics().contains(&FALSE_ALARMS)
    {
        found.push(VaryingMetric { metric: FALSE_ALARMS, is_on_axis: true, is_constant: true });
    }
    found.sort_by_key(|varying| !varying.is_on_axis);
    Ok(found)
}

/// For each mechanism that an axis sets, returns its first varying metric, or else its first measured one.
pub(super) fn find_axis_metrics(loaded: &Loaded, families: &[FamilyVariation]) -> Vec<(MetricFamily, Metric)> {
    let axis_fields = axis_path_segments(loaded);
    let mut metrics = Vec::new();
    for &FamilyVariation { family, ref members } in families {
        if is_set_by_axis(family, &axis_fields) {
            let varying = members.iter().find(|member| member.is_distinguishing(true));
            // For anti-entropy, always add the family's main metric too. The varying one may be the number of hashes,
            // which is only part of the cost: a shallow Merkle tree compares fewer hashes, but sends more keys.
            if family == MetricFamily::AntiEntropy {
                metrics.push((family, members[0].metric.clone()));
            }
            metrics.push((family, varying.unwrap_or(&members[0]).metric.clone()));
        }
    }
    metrics
}

/// Returns a distinguishing metric for each family that has none in `involved`: first those that clients see, and then
/// the largest difference first.
pub(super) fn most_varying_metrics(families: &[FamilyVariation], involved: &[Metric]) -> Vec<Metric> {
    let mut found = Vec::new();
    for FamilyVariation { members, .. } in families {
        if members.iter().all(|member| !involved.contains(&member.metric)) {
            found.extend(members.iter().find(|member| member.is_distinguishing(false)));
        }
    }
    found.sort_by(|a, b| b.ratio.total_cmp(&a.ratio));
    found.sort_by_key(|member| !is_seen_by_clients(&member.metric));
    found.into_iter().map(|member| member.metric.clone()).collect()
}

/// Returns whether clients can observe a metric, apart from the harms and latencies that every table has.
pub fn is_seen_by_clients(metric: &Metric) -> bool {
    const SEEN: [MetricFamily; 4] =
        [MetricFamily::Shadowing, MetricFamily::Items, MetricFamily::Throughput, MetricFamily::Siblings];
    MetricFamily::group_metrics(std::slice::from_ref(metric)).iter().any(|(family, _)| SEEN.contains(family))
}

pub(super) struct FamilyVariation {
    family: MetricFamily,
    /// The measured metrics of the family, ordered by rank.
    members: Vec<MetricVariation>,
}

pub(super) fn variation_by_family(aggregate: &Aggregate) -> io::Result<Vec<FamilyVariation>> {
    let families = MetricFamily::group_metrics(&aggregate.metrics());
    // One pass over the runs serves all families.
    let metrics: Vec<_> = families.iter().flat_map(|(_, members)| members).cloned().collect();
    let mut differences = Vec::new();
    aggregate
        .for_each_metric_column(&metrics, |metric, numbers| differences.push(MetricVariation::new(metric, numbers)))?;

    let mut by_family = Vec::new();
    for (family, members) in families {
        by_family.push(FamilyVariation { family, members: differences.drain(..members.len()).collect() });
    }
    Ok(by_family)
}

/// The variation of a metric across settings.
pub(super) struct MetricVariation {
    pub metric: Metric,
    pub ratio: f64,
    /// Whether only some settings have a value, as when a slow detector misses a short crash.
    is_partial: bool,
}

impl MetricVariation {
    pub(super) fn new(metric: &Metric, mut numbers: Numbers) -> MetricVariation {
        // Runs store no count for a disabled mechanism.
        if metric.is_additive() {
            for number in numbers.iter_mut().flatten() {
                *number = number.or(Some(0.0));
            }
        }
        let any_setting_all =
            |is_known: bool| numbers.iter().any(|seeds| seeds.iter().all(|number| number.is_some() == is_known));
        let is_partial = any_setting_all(true) && any_setting_all(false);
        MetricVariation { metric: metric.clone(), ratio: ratio_beyond_seed_noise(metric, &numbers), is_partial }
    }

    fn is_distinguishing(&self, is_on_axis: bool) -> bool {
        if is_on_axis {
            self.ratio >= AXIS_DISTINCT_RATIO || self.is_partial
        } else {
            // No axis sets this mechanism, so ignore a duration that never ends in some setting. It may only need a
            // longer `settle`, which says nothing about the axes.
            self.ratio >= DISTINCT_RATIO && (self.ratio.is_finite() || self.metric.unit() != Unit::Ms)
        }
    }
}

fn is_set_by_axis(family: MetricFamily, axis_fields: &[&str]) -> bool {
    family.scenario_fields().iter().any(|field| axis_fields.contains(field))
}

pub(super) fn axis_path_segments(loaded: &Loaded) -> Vec<&str> {
    let paths = loaded.base.sweep.axes.iter().flat_map(|axis| {
        let point_paths = axis.points.iter().flatten().flat_map(|point| point.set.iter()).map(|(path, _)| path);
        point_paths.chain(axis.path.as_deref())
    });
    paths.flat_map(|path| path.split('.')).collect()
}

/// Returns the max/min ratio across settings, or 1 unless all seeds of one setting lie below all seeds of another.
fn ratio_beyond_seed_noise(metric: &Metric, numbers: &Numbers) -> f64 {
    let highest = numbers.iter().filter_map(|seeds| seeds.iter().copied().flatten().reduce(f64::max));
    let lowest = numbers.iter().filter_map(|seeds| seeds.iter().copied().flatten().reduce(f64::min));
    let all_ranges_overlap = highest.reduce(f64::min) >= lowest.reduce(f64::max);
    if all_ranges_overlap {
        return 1.0;
    }
    // Reduce the per-run values without pooling their samples, which is accurate enough for choosing a column.
    let mut cells = Vec::new();
    for seeds in numbers {
        let values = seeds.iter().map(|number| number.map_or(MetricValue::NothingToMeasure, MetricValue::Number));
        let runs: Vec<_> = values.map(|value| RunContribution::new(0, value)).collect();
        cells.push(StoredCell::from_cell(&reduce(metric, &runs, ReduceOptions::default())));
    }
    let is_event_count = metric.unit() == Unit::Count && metric.is_additive();
    max_min_ratio(&cells, if is_event_count { COUNT_FLOOR } else { 0.0 })
}
