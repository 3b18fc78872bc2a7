//! Finds the metrics that vary across the settings of a sweep, one per family.

use std::io;

use super::{DISTINCT_RATIO, StoredCell, spread};
use crate::campaign::aggregate::{Aggregate, Numbers};
use crate::campaign::statistics::reduction::{Rule, RunPart, reduce};
use crate::kernel::sort;
use crate::measure::metrics::{MetricFamily, Unit};
use crate::measure::{Metric, MetricValue};
use crate::scenario::Loaded;

/// The lower threshold for a mechanism that an axis sets, where even a small difference is informative.
const DISTINCT_RATIO_OF_AN_AXIS: f64 = 1.05;
/// Added to counts before comparing them, so that 0 and 1 do not differ greatly.
const COUNT_FLOOR: f64 = 10.0;

/// Without this metric next to it, a faster failure detector looks better in every way.
pub(super) const FALSE_ALARMS: Metric = Metric::SuspicionsHealthy;

/// A metric that varies more between settings than between the seeds of one setting.
pub(super) struct Varying {
    pub metric: Metric,
    /// Whether it measures the mechanism that an axis sets.
    pub is_of_an_axis: bool,
    /// Whether the metric does not actually vary, and is shown because that is itself informative.
    pub is_equal: bool,
}

/// Returns the varying metrics, starting with those of mechanisms that an axis sets. With `allow_slight`, falls back to
/// any difference if none is large enough.
///
/// # Errors
/// Fails if the run data cannot be read.
pub(super) fn metrics(loaded: &Loaded, aggregate: &Aggregate, allow_slight: bool) -> io::Result<Vec<Varying>> {
    let axis_fields = words_of_axes(loaded);
    let mut found = Vec::new();
    let mut slight = Vec::new();
    for FamilyDifferences { family, members } in differences_by_family(aggregate)? {
        let is_on_axis = is_named_by(family, &axis_fields);
        if let Some(member) = members.iter().find(|member| member.is_telling(is_on_axis)) {
            found.push(Varying { metric: member.metric.clone(), is_of_an_axis: is_on_axis, is_equal: false });
        } else if let Some(member) = members.iter().find(|member| member.spread > 1.0) {
            slight.push(Varying { metric: member.metric.clone(), is_of_an_axis: is_on_axis, is_equal: false });
        }
    }
    if found.is_empty() && allow_slight {
        found = slight;
    }

    let lacks_false_alarms = found.iter().all(|varying| varying.metric != FALSE_ALARMS);
    if is_named_by(MetricFamily::FalseAlarms, &axis_fields)
        && lacks_false_alarms
        && aggregate.metrics().contains(&FALSE_ALARMS)
    {
        found.push(Varying { metric: FALSE_ALARMS, is_of_an_axis: true, is_equal: true });
    }
    sort::by_key(&mut found, |varying| !varying.is_of_an_axis);
    Ok(found)
}

/// For each mechanism that an axis sets, returns its first varying metric, or else its first measured one.
///
/// # Errors
/// Fails if the run data cannot be read.
pub(super) fn of_axes(loaded: &Loaded, aggregate: &Aggregate) -> io::Result<Vec<(MetricFamily, Metric)>> {
    let axis_fields = words_of_axes(loaded);
    let mut metrics = Vec::new();
    for FamilyDifferences { family, members } in differences_by_family(aggregate)? {
        if is_named_by(family, &axis_fields) {
            let varying = members.iter().find(|member| member.is_telling(true));
            // Hashes are only a part of the cost: a shallow tree compares fewer, but sends more keys.
            if family == MetricFamily::AntiEntropy {
                metrics.push((family, members[0].metric.clone()));
            }
            metrics.push((family, varying.unwrap_or(&members[0]).metric.clone()));
        }
    }
    Ok(metrics)
}

struct FamilyDifferences {
    family: MetricFamily,
    /// The measured metrics of the family, ordered by rank.
    members: Vec<Difference>,
}

fn differences_by_family(aggregate: &Aggregate) -> io::Result<Vec<FamilyDifferences>> {
    let families = MetricFamily::group_metrics(&aggregate.metrics());
    // One pass over the runs serves all families.
    let metrics: Vec<_> = families.iter().flat_map(|(_, members)| members).cloned().collect();
    let mut differences = Vec::new();
    aggregate.of_metrics(&metrics, |metric, numbers| differences.push(Difference::of(metric, numbers)))?;

    let mut by_family = Vec::new();
    for (family, members) in families {
        by_family.push(FamilyDifferences { family, members: differences.drain(..members.len()).collect() });
    }
    Ok(by_family)
}

/// The variation of a metric across settings.
pub(super) struct Difference {
    pub metric: Metric,
    pub spread: f64,
    /// Whether only some settings have a value, as when a slow detector misses a short crash.
    is_partial: bool,
}

impl Difference {
    pub fn of(metric: &Metric, mut numbers: Numbers) -> Difference {
        // Runs store no count for a disabled mechanism.
        if metric.is_additive() {
            for number in numbers.iter_mut().flatten() {
                *number = number.or(Some(0.0));
            }
        }
        let any_setting_all =
            |is_known: bool| numbers.iter().any(|seeds| seeds.iter().all(|number| number.is_some() == is_known));
        let is_partial = any_setting_all(true) && any_setting_all(false);
        Difference { metric: metric.clone(), spread: spread_beyond_seeds(metric, &numbers), is_partial }
    }

    fn is_telling(&self, is_on_axis: bool) -> bool {
        if is_on_axis {
            self.spread >= DISTINCT_RATIO_OF_AN_AXIS || self.is_partial
        } else {
            // A duration that never ends may only need a longer `settle`, which says nothing about an unrelated axis.
            self.spread >= DISTINCT_RATIO && (self.spread.is_finite() || self.metric.unit() != Unit::Ms)
        }
    }
}

fn is_named_by(family: MetricFamily, axis_fields: &[&str]) -> bool {
    family.scenario_fields().iter().any(|field| axis_fields.contains(field))
}

pub(super) fn words_of_axes(loaded: &Loaded) -> Vec<&str> {
    let paths = loaded.base.sweep.axes.iter().flat_map(|axis| {
        let point_paths = axis.points.iter().flatten().flat_map(|point| point.set.iter()).map(|(path, _)| path);
        point_paths.chain(axis.path.as_deref())
    });
    paths.flat_map(|path| path.split('.')).collect()
}

/// Returns the max/min ratio across settings, or 1 unless all seeds of one setting lie below all seeds of another.
fn spread_beyond_seeds(metric: &Metric, numbers: &Numbers) -> f64 {
    let highest = numbers.iter().filter_map(|seeds| seeds.iter().copied().flatten().reduce(f64::max));
    let lowest = numbers.iter().filter_map(|seeds| seeds.iter().copied().flatten().reduce(f64::min));
    let all_ranges_overlap = highest.reduce(f64::min) >= lowest.reduce(f64::max);
    if all_ranges_overlap {
        return 1.0;
    }
    // The runs' values alone suffice to choose a column.
    let mut cells = Vec::new();
    for seeds in numbers {
        let values = seeds.iter().map(|number| number.map_or(MetricValue::NothingToMeasure, MetricValue::Number));
        let runs: Vec<_> = values.map(|value| RunPart::new(0, value)).collect();
        cells.push(StoredCell::from_cell(&reduce(metric, &runs, Rule::default())));
    }
    let is_event_count = metric.unit() == Unit::Count && metric.is_additive();
    spread(&cells, if is_event_count { COUNT_FLOOR } else { 0.0 })
}
