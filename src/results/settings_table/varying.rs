//! Finds the metrics that the settings of a sweep change, one for each family.

use std::io;

use super::{DISTINCT_RATIO, StoredCell, spread};
use crate::campaign::aggregate::{Aggregate, Numbers};
use crate::campaign::statistics::reduction::{Rule, RunPart, reduce};
use crate::kernel::sort;
use crate::measure::metrics::{MetricFamily, Unit};
use crate::measure::{Metric, MetricValue};
use crate::scenario::Loaded;

/// For the mechanism that an axis sets, a smaller difference is an answer too.
const DISTINCT_RATIO_OF_AN_AXIS: f64 = 1.05;
/// A count of 0 beside one of 1 is no great difference.
const COUNT_FLOOR: f64 = 10.0;

/// A faster detector seems better in every way, unless this stands beside it.
pub(super) const FALSE_ALARMS: Metric = Metric::SuspicionsHealthy;

/// A metric that differs between the settings, and more than between the seeds of one.
pub(super) struct Varying {
    pub metric: Metric,
    /// Whether it measures the mechanism that an axis sets.
    pub is_of_an_axis: bool,
    /// Whether it does not vary after all, and is shown because that is half of the answer.
    pub is_equal: bool,
}

/// The varying metrics, those of the axes' mechanisms first. With `takes_any`, the least difference is
/// better than none.
///
/// # Errors
/// The numbers of the runs cannot be read.
pub(super) fn metrics(loaded: &Loaded, aggregate: &Aggregate, takes_any: bool) -> io::Result<Vec<Varying>> {
    let words = words_of_axes(loaded);
    let mut found = Vec::new();
    let mut slight = Vec::new();
    for FamilyDifferences { family, members } in differences_by_family(aggregate)? {
        let is_of_an_axis = is_named_by(family, &words);
        if let Some(member) = members.iter().find(|member| member.is_telling(is_of_an_axis)) {
            found.push(Varying { metric: member.metric.clone(), is_of_an_axis, is_equal: false });
        } else if let Some(member) = members.iter().find(|member| member.spread > 1.0) {
            slight.push(Varying { metric: member.metric.clone(), is_of_an_axis, is_equal: false });
        }
    }
    if found.is_empty() && takes_any {
        found = slight;
    }

    let lacks_false_alarms = found.iter().all(|varying| varying.metric != FALSE_ALARMS);
    if is_named_by(MetricFamily::FalseAlarms, &words)
        && lacks_false_alarms
        && aggregate.metrics().contains(&FALSE_ALARMS)
    {
        found.push(Varying { metric: FALSE_ALARMS, is_of_an_axis: true, is_equal: true });
    }
    sort::by_key(&mut found, |varying| !varying.is_of_an_axis);
    Ok(found)
}

/// For each mechanism that an axis sets: the first of its metrics that varies, or else the first that was measured.
///
/// # Errors
/// The numbers of the runs cannot be read.
pub(super) fn of_axes(loaded: &Loaded, aggregate: &Aggregate) -> io::Result<Vec<(MetricFamily, Metric)>> {
    let words = words_of_axes(loaded);
    let mut metrics = Vec::new();
    for FamilyDifferences { family, members } in differences_by_family(aggregate)? {
        if is_named_by(family, &words) {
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
    /// Those that were measured, by rank.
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

/// How a metric differs between the settings.
pub(super) struct Difference {
    pub metric: Metric,
    pub spread: f64,
    /// Whether some settings have it and others do not, as when a slow detector misses a short crash.
    is_partial: bool,
}

impl Difference {
    pub fn of(metric: &Metric, mut numbers: Numbers) -> Difference {
        // Runs have no count of a mechanism that is off.
        if metric.is_additive() {
            for number in numbers.iter_mut().flatten() {
                *number = number.or(Some(0.0));
            }
        }
        let any_has_all =
            |is_known: bool| numbers.iter().any(|seeds| seeds.iter().all(|number| number.is_some() == is_known));
        let is_partial = any_has_all(true) && any_has_all(false);
        Difference { metric: metric.clone(), spread: spread_beyond_seeds(metric, &numbers), is_partial }
    }

    fn is_telling(&self, is_of_an_axis: bool) -> bool {
        if is_of_an_axis {
            self.spread >= DISTINCT_RATIO_OF_AN_AXIS || self.is_partial
        } else {
            // A time that does not end may only lack `settle`, which is no answer to a question about something else.
            self.spread >= DISTINCT_RATIO && (self.spread.is_finite() || self.metric.unit() != Unit::Ms)
        }
    }
}

fn is_named_by(family: MetricFamily, words: &[&str]) -> bool {
    family.scenario_fields().iter().any(|field| words.contains(field))
}

pub(super) fn words_of_axes(loaded: &Loaded) -> Vec<&str> {
    let paths = loaded.base.sweep.axes.iter().flat_map(|axis| {
        let of_points = axis.points.iter().flatten().flat_map(|point| point.set.iter()).map(|(path, _)| path);
        of_points.chain(axis.path.as_deref())
    });
    paths.flat_map(|path| path.split('.')).collect()
}

/// The greatest value of a setting over the least; 1 unless all seeds of one setting lie below all seeds of another.
fn spread_beyond_seeds(metric: &Metric, numbers: &Numbers) -> f64 {
    let highest = numbers.iter().filter_map(|seeds| seeds.iter().copied().flatten().reduce(f64::max));
    let lowest = numbers.iter().filter_map(|seeds| seeds.iter().copied().flatten().reduce(f64::min));
    let do_all_ranges_overlap = highest.reduce(f64::min) >= lowest.reduce(f64::max);
    if do_all_ranges_overlap {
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
