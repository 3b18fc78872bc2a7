//! Finds the metrics that the settings of a sweep change, one for each family.

use std::io;

use super::{DISTINCT_RATIO, StoredCell, spread};
use crate::campaign::aggregate::{Aggregate, Numbers};
use crate::campaign::statistics::reduction::{Rule, RunPart, reduce};
use crate::kernel::sort;
use crate::measure::metrics::Unit;
use crate::measure::{Metric, MetricValue};
use crate::scenario::Loaded;

/// For the mechanism that an axis sets, a smaller difference is an answer too.
const DISTINCT_RATIO_OF_AN_AXIS: f64 = 1.05;
/// A count of 0 beside one of 1 is no great difference.
const COUNT_FLOOR: f64 = 10.0;

/// Metrics that tell the same story, of which one column is enough.
struct Family {
    /// The first of them that varies gets the column.
    metrics: &'static str,
    /// An axis sets the family's mechanism if its path has one of these words.
    fields: &'static str,
}

/// What clients and operators notice comes before what it costs. Harms and latencies have their columns in any case.
const FAMILIES: &[Family] = &[
    Family { metrics: "shadowed.fraction", fields: "skew clocks timestamps" },
    Family { metrics: "resurrected.lasting lost.items", fields: "deletes data merge" },
    Family { metrics: "ops.throughput", fields: "rate arrival count factor" },
    Family { metrics: "detection.latency.mean", fields: "detector membership" },
    Family { metrics: "detection.false_share", fields: "detector" },
    Family { metrics: "movement.time", fields: "transfer streaming join leave" },
    Family { metrics: "movement.share movement.keys", fields: "ring nodes join leave" },
    Family { metrics: "recovery.time divergent_keys.mean", fields: "anti_entropy hints read_repair repair" },
    Family { metrics: "gossip.convergence.time", fields: "membership" },
    Family { metrics: "load.max_over_mean ring.max_over_mean", fields: "ring keys zipf" },
    Family { metrics: "siblings.mean siblings.max", fields: "versioning context" },
    Family { metrics: "clock.entries.max clock.entries.mean", fields: "versioning" },
    Family {
        metrics: "hints.dropped hints.expired hints.past_window hints.drain_time hints.created",
        fields: "hints quorum",
    },
    Family { metrics: "read_repair.writes", fields: "read_repair" },
    Family { metrics: "anti_entropy.bytes anti_entropy.hashes", fields: "anti_entropy" },
    Family { metrics: "gossip.messages gossip.bytes", fields: "membership" },
    Family { metrics: "storage.utilization cpu.utilization", fields: "storage cpu rate nodes" },
    Family { metrics: "ops.tries reads.hedged", fields: "retries retry hedge" },
    Family { metrics: "routing.extra_hops", fields: "routing write_coordinator" },
    Family { metrics: "bytes.across_regions messages.all", fields: "ask" },
];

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
    let (measured, mut differences) = (aggregate.metrics(), Vec::new());
    let measured = Vec::from_iter(FAMILIES.iter().flat_map(Family::each).filter(|metric| measured.contains(metric)));
    aggregate.of_metrics(&measured, |metric, numbers| differences.push(Difference::of(metric, numbers)))?;
    let words = words_of_axes(loaded);
    let find = |is_enough: &dyn Fn(&Difference, bool) -> bool| {
        let of_family = |family: &Family| {
            let is_of_an_axis = family.is_named_by(&words);
            let varies =
                |metric: &Metric| differences.iter().any(|own| own.metric == *metric && is_enough(own, is_of_an_axis));
            family.each().find(varies).map(|metric| Varying { metric, is_of_an_axis, is_equal: false })
        };
        Vec::from_iter(FAMILIES.iter().filter_map(of_family))
    };
    let mut found = find(&Difference::is_telling);
    if found.is_empty() && takes_any {
        found = find(&|own, _| own.spread > 1.0);
    }
    // A faster detector seems better in every way, unless its false alarms stand beside it.
    let metric = Metric::DetectionFalseShare;
    if words.contains(&"detector") && found.iter().all(|one| one.metric != metric) && measured.contains(&metric) {
        found.push(Varying { metric, is_of_an_axis: true, is_equal: true });
    }
    sort::by_key(&mut found, |one| !one.is_of_an_axis);
    Ok(found)
}

/// For each mechanism that an axis sets: the first of its metrics that varies, or else the first that was measured.
///
/// # Errors
/// The numbers of the runs cannot be read.
pub(super) fn of_axes(loaded: &Loaded, aggregate: &Aggregate) -> io::Result<Vec<Metric>> {
    let (words, measured, mut varying) = (words_of_axes(loaded), aggregate.metrics(), Vec::new());
    let families = || FAMILIES.iter().filter(|family| family.is_named_by(&words));
    let candidates = Vec::from_iter(families().flat_map(Family::each).filter(|metric| measured.contains(metric)));
    aggregate.of_metrics(&candidates, |metric, numbers| {
        varying.extend(Difference::of(metric, numbers).is_telling(true).then(|| metric.clone()));
    })?;
    let first_of = |family: &Family, some: &[Metric]| family.each().find(|metric| some.contains(metric));
    Ok(families().filter_map(|family| first_of(family, &varying).or_else(|| first_of(family, &candidates))).collect())
}

/// How a metric differs between the settings.
struct Difference {
    metric: Metric,
    spread: f64,
    /// Whether some settings have it and others do not, as when a slow detector misses a short crash.
    is_partial: bool,
}

impl Difference {
    fn of(metric: &Metric, mut numbers: Numbers) -> Difference {
        // Runs have no count of a mechanism that is off.
        if metric.is_additive() {
            numbers.iter_mut().flatten().for_each(|number| *number = number.or(Some(0.0)));
        }
        let any_has_all =
            |is_known: bool| numbers.iter().any(|seeds| seeds.iter().all(|one| one.is_some() == is_known));
        let is_partial = any_has_all(true) && any_has_all(false);
        Difference { metric: metric.clone(), spread: spread_beyond_seeds(metric, &numbers), is_partial }
    }

    fn is_telling(&self, is_of_an_axis: bool) -> bool {
        match is_of_an_axis {
            true => self.spread >= DISTINCT_RATIO_OF_AN_AXIS || self.is_partial,
            // A time that does not end may only lack `settle`, which is no answer to a question about something else.
            false => self.spread >= DISTINCT_RATIO && (self.spread.is_finite() || self.metric.unit() != Unit::Ms),
        }
    }
}

impl Family {
    fn is_named_by(&self, words: &[&str]) -> bool {
        self.fields.split_whitespace().any(|field| words.contains(&field))
    }

    fn each(&self) -> impl Iterator<Item = Metric> {
        self.metrics.split_whitespace().map(|path| Metric::from_path(path).expect("it is a metric"))
    }
}

fn words_of_axes(loaded: &Loaded) -> Vec<&str> {
    let paths = loaded.base.sweep.axes.iter().flat_map(|axis| {
        let of_points = axis.points.iter().flatten().flat_map(|point| point.set.iter()).map(|(path, _)| path);
        of_points.chain(axis.path.as_deref())
    });
    paths.flat_map(|path| path.split('.')).collect()
}

/// The greatest value of a setting over the least; 1 unless all seeds of one setting lie below all seeds of another.
fn spread_beyond_seeds(metric: &Metric, numbers: &Numbers) -> f64 {
    let ends =
        |end: fn(f64, f64) -> f64| numbers.iter().filter_map(move |seeds| seeds.iter().copied().flatten().reduce(end));
    if ends(f64::max).reduce(f64::min) >= ends(f64::min).reduce(f64::max) {
        return 1.0;
    }
    // The runs' values alone suffice to choose a column.
    let run = |number: &Option<f64>| RunPart::new(0, number.map_or(MetricValue::NothingToMeasure, MetricValue::Number));
    let cell = numbers.iter().map(|seeds| reduce(metric, &Vec::from_iter(seeds.iter().map(run)), Rule::default()));
    let cells = Vec::from_iter(cell.map(|one| StoredCell::from_cell(&one)));
    let is_event_count = metric.unit() == Unit::Count && metric.is_additive();
    spread(&cells, if is_event_count { COUNT_FLOOR } else { 0.0 })
}
