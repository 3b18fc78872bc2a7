//! Extracts the compared values from a stored run.

use dynamo_sim_campaign::harms::CheckHarmKindExt;
use std::collections::BTreeMap;
use std::rc::Rc;

use dynamo_sim_campaign::aggregate::{Distributions, GroupCounts, OperationSubset, Row};
use dynamo_sim_campaign::harms::{CheckHarmKind, Denominator, refuting_metrics};
use dynamo_sim_campaign::runs::RegionTimeline;
use dynamo_sim_campaign::statistics::{EventCount, LatencyPool, Percentile, Population};
use dynamo_sim_core::check::{Property, Query, QueryFilter};
use dynamo_sim_core::measure::{Metric, MetricOp, OpClass, Stat};

use super::metric_changes::{self, MetricsBySubset};

/// The operations whose latency is compared. An update counts as a get and a put.
pub(super) const OPS: [OpClass; 3] =
    [OpClass::Single(MetricOp::Get), OpClass::Single(MetricOp::Put), OpClass::MultiGet];

/// One run, or the part of it observed by one client group.
#[derive(Clone, Default)]
pub(super) struct StoredRun {
    pub seed: u64,
    pub digest: String,
    /// The measured harms. A harm without a rate has a denominator of 1, so that its fraction is its count per run.
    pub harms: BTreeMap<CheckHarmKind, EventCount>,
    /// `lost.stranded`, if the run has that metric.
    pub stranded: Option<u64>,
    /// `ring.min_nodes`, `ring.min_racks` and `ring.min_regions`, if the run has those metrics.
    pub min_domains: [Option<u32>; 3],
    /// The properties that the run's counts refute.
    pub violated: Vec<Property>,
    /// Whether the keys that differ at the end might still converge.
    pub may_still_converge: bool,
    /// `recovered.after`, which is infinite if the cluster did not recover.
    pub recovered_ms: Option<f64>,
    /// `recovery.time`, which is infinite if some replicas were never restored.
    pub restored_ms: Option<f64>,
    /// Successful operations per second.
    pub throughput: Option<f64>,
    /// The latencies and failures for each of [`OPS`]; `None` if no histograms were stored.
    pub latencies: Option<[LatencyPool; 3]>,
    /// For a drill with a fault, its timeline and the number of real operations per simulated one.
    pub drill: Option<(Box<RegionTimeline>, u64)>,
    pub groups: Vec<(String, StoredRun)>,
    /// The raw data from which table cells are computed, without the parts that are not compared.
    pub record: Rc<(Row, Distributions)>,
}

impl StoredRun {
    /// Creates a run from its metrics alone.
    pub(super) fn from_metrics(seed: u64, digest: &str, metric_value: &dyn Fn(&Metric) -> Option<f64>) -> StoredRun {
        // Compare all keys that differ at the end, not only those that differ permanently. Keys that may still be
        // repaired are not a harm, but having more of them after the same time is still worse.
        let divergent_keys = metric_value(&Metric::DivergentKeysEnd);
        let compared_value = |metric: &Metric| {
            if *metric == Metric::DivergentKeysLasting { divergent_keys } else { metric_value(metric) }
        };
        let mut harms = BTreeMap::new();
        for kind in CheckHarmKind::ALL {
            let Some(mut events) = kind.events(&compared_value) else { continue };
            if kind.declaration().denominator == Denominator::StoredData {
                events.operations = 1;
            }
            if events.operations > 0 {
                harms.insert(kind, events);
            }
        }

        StoredRun {
            seed,
            digest: digest.into(),
            harms,
            stranded: metric_value(&Metric::LostStranded).map(|count| count as u64),
            min_domains: [Metric::MinNodes, Metric::MinRacks, Metric::MinRegions]
                .map(|metric| Some(metric_value(&metric)? as u32)),
            violated: refuting_metrics()
                .filter(|(_, metric)| metric_value(metric) > Some(0.0))
                .map(|(property, _)| property)
                .collect(),
            may_still_converge: divergent_keys > Some(0.0) && metric_value(&Metric::DivergentKeysLasting).is_none(),
            recovered_ms: metric_value(&Metric::RecoveredAfter),
            restored_ms: metric_value(&Metric::RecoveryTime),
            throughput: metric_value(&Metric::Throughput(MetricOp::Ops)),
            ..StoredRun::default()
        }
    }

    /// Creates a run from a journal record.
    pub(super) fn from_record(seed: u64, digest: &str, mut record: (Row, Distributions), is_drill: bool) -> StoredRun {
        record.0.parts.retain(|(part, _)| metric_changes::is_compared(part));
        record.0.weights.retain(|(part, _)| metric_changes::is_compared(part));
        let (row, latencies) = &record;
        let mut run = StoredRun::from_metrics(seed, digest, &|metric| row.number(metric));
        run.latencies = Some(latency_pools(latencies, None, None));
        if let Some(timeline) = row.course.as_ref().filter(|timeline| is_drill && !timeline.faults.is_empty()) {
            run.restrict_to_fault(timeline, row.sample_factor(), latencies);
        }
        let succeeded: u64 = row.groups.iter().map(|group| group.operations.saturating_sub(group.failed)).sum();
        run.groups =
            row.groups.iter().map(|group| (group.name.clone(), run.for_group(group, succeeded, latencies))).collect();
        record.1.pools.retain(|Population { window, client, .. }, _| {
            metric_changes::is_compared(&OperationSubset { window: window.clone(), clients: client.clone() })
        });
        StoredRun { record: record.into(), ..run }
    }

    /// Returns all metrics, for the tests in `second_tier`. They are not kept, since they would enlarge each run.
    pub(super) fn metrics(&self) -> MetricsBySubset {
        metric_changes::metrics_by_subset(&self.record.0)
    }

    /// Restricts latencies and throughput to the duration of the fault. A drill lasts until recovery, so over the whole
    /// run a slower recovery would dilute the fault and look better.
    fn restrict_to_fault(&mut self, timeline: &RegionTimeline, sample: u64, latencies: &Distributions) {
        let during: Vec<_> = timeline.windows().filter(|phase| phase.window == "during").collect();
        self.drill = Some((Box::new(timeline.clone()), sample));
        if during.is_empty() {
            return;
        }
        let pools = latency_pools(latencies, Some("during"), None);
        // Version 0.5 measured these latencies, but stored only their P99.
        let lacks_histograms = during.iter().any(|phase| {
            phase.read_p99.is_some() && pools[0].ok.count == 0 || phase.write_p99.is_some() && pools[1].ok.count == 0
        });
        self.latencies = if lacks_histograms { None } else { Some(pools) };

        let mut faulty_ns = 0;
        let mut counted_until = 0;
        for &(from, to) in &timeline.faults {
            faulty_ns += to.min(timeline.load_ends).saturating_sub(from.max(counted_until));
            counted_until = counted_until.max(to);
        }
        let succeeded: u64 = during.iter().map(|phase| phase.operations.saturating_sub(phase.failed)).sum();
        self.throughput =
            if faulty_ns > 0 { Some(succeeded as f64 * sample as f64 * 1e9 / faulty_ns as f64) } else { None };
    }

    /// Returns the part of this run observed by one client group. `succeeded` counts the successes of all groups.
    fn for_group(&self, group: &GroupCounts, succeeded: u64, latencies: &Distributions) -> StoredRun {
        let harms = [
            (CheckHarmKind::StaleReads, EventCount { count: group.stale, operations: group.reads }),
            (CheckHarmKind::FailedOperations, EventCount { count: group.failed, operations: group.operations }),
        ];
        let fraction = group.operations.saturating_sub(group.failed) as f64 / succeeded.max(1) as f64;
        StoredRun {
            seed: self.seed,
            digest: self.digest.clone(),
            harms: harms.into_iter().filter(|(_, events)| events.operations > 0).collect(),
            throughput: self.throughput.map(|total| total * fraction),
            latencies: Some(latency_pools(latencies, group.window.as_deref(), Some(&group.name))),
            ..StoredRun::default()
        }
    }
}

fn latency_pools(latencies: &Distributions, window: Option<&str>, client: Option<&String>) -> [LatencyPool; 3] {
    OPS.map(|op| {
        let narrow =
            QueryFilter { window: window.map(String::from), client: client.cloned(), ..QueryFilter::default() };
        let median = Percentile::from_query(&Query { metric: op.latency_metric(Stat::P50), narrow });
        median
            .and_then(|median| latencies.ranked_latencies(&median))
            .map_or_else(LatencyPool::default, |ranked| LatencyPool { ok: ranked.ok.clone(), failed: ranked.failed })
    })
}

/// Counts a harm in an old and a new drill, from the fault until the shorter drill ends. Returns `None` if the
/// timelines lack the harm.
///
/// Each drill ends soon after its own recovery, so counting each to its own end would favour a change that merely
/// declares recovery sooner. If the new drill is still recovering when the old one ends, its harm is counted until it
/// has recovered.
pub(super) fn events_over_common_period(kind: CheckHarmKind, [old, new]: [&StoredRun; 2]) -> Option<[EventCount; 2]> {
    let (old, new) = (old.drill.as_ref()?, new.drill.as_ref()?);
    let common_end = old.0.load_ends.min(new.0.load_ends);
    let new_recovered = new.0.faults.iter().chain(&new.0.recoveries).map(|span| span.1).fold(common_end, u64::max);
    let count = events_since_fault(kind, new, new_recovered)?.count;
    let operations = events_since_fault(kind, new, common_end)?.operations.max(count);
    Some([events_since_fault(kind, old, common_end)?, EventCount { count, operations }])
}

fn events_since_fault(
    kind: CheckHarmKind,
    (timeline, sample): &(Box<RegionTimeline>, u64),
    until: u64,
) -> Option<EventCount> {
    let bucket = timeline.bucket.max(1);
    let first_bucket = timeline.faults.iter().map(|span| span.0).min()? / bucket;
    // The bucket that contains `until` counts proportionally.
    let weight = |index: u64| match index.saturating_mul(bucket) {
        _ if until >= timeline.load_ends => 1.0,
        from => (until.saturating_sub(from) as f64 / timeline.load_ends.saturating_sub(from).clamp(1, bucket) as f64)
            .min(1.0),
    };
    let mut sums = [0.0; 2];
    for region in &timeline.regions {
        let series = match kind {
            CheckHarmKind::StaleReads => [&region.stale, &region.reads],
            CheckHarmKind::FailedOperations => [&region.failed, &region.operations],
            _ => return None,
        };
        for (sum, counts) in sums.iter_mut().zip(series) {
            *sum += counts
                .iter()
                .zip(0..)
                .skip(first_bucket as usize)
                .map(|(count, index)| *count as f64 * weight(index))
                .sum::<f64>();
        }
    }
    let [count, operations] = sums.map(|sum| (sum * *sample as f64).round() as u64);
    (operations > 0).then_some(EventCount { count, operations })
}
