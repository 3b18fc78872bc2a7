//! Stores the notices of one run of a sweep. If the sweep has cases, or an expectation is limited to a region, also
//! stores a timeline of the operations of each region's clients.

#![allow(missing_docs, reason = "a field whose name says it has no comment")]

use dynamo_sim_core::cluster::{Notice, RunConfig, WindowSpan};
use dynamo_sim_core::kernel::SimTime;
use dynamo_sim_core::measure::{MetricOp, RegionBucket, RunMetrics};
use dynamo_sim_data::encoding::is_default;
use serde::{Deserialize, Serialize};

use super::names::region_group_id;
use super::notices::ineffective_faults;
use super::notices::kind::NoticeKinds;
use super::result::RunResult;

/// A timeline bucket belongs to an outage if its failure rate is at least this fraction of the worst bucket's.
const OUTAGE_THRESHOLD: f64 = 0.1;

/// The timelines of one run, by region. Times are in nanoseconds, and counts are of simulated operations.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct RegionTimeline {
    pub bucket: u64,
    pub load_ends: u64,
    /// The start and end of each fault and membership change.
    pub faults: Vec<(u64, u64)>,
    /// The start and end of each recovery from a fault or membership change.
    pub recoveries: Vec<(u64, u64)>,
    /// The regions that have clients; empty unless the run measures regions.
    pub regions: Vec<RegionSeries>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notices: Vec<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub notice_kinds: NoticeKinds,
    /// The names of the faults that had no effect.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ineffective_faults: Vec<String>,
}

/// The operations of one region's clients. The lists of numbers have one entry per timeline bucket.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct RegionSeries {
    /// The name of the region; empty for clients without a region.
    pub name: String,
    pub windows: Vec<RegionWindow>,
    pub operations: Vec<u64>,
    pub failed: Vec<u64>,
    pub reads: Vec<u64>,
    pub stale: Vec<u64>,
    /// The stale reads that missed only writes of other regions. Journals before format 9 lack them.
    #[serde(default)]
    pub stale_remote: Vec<u64>,
    pub read_p99: Vec<Option<u64>>,
}

/// The operations of one region's clients within a window.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct RegionWindow {
    pub window: String,
    pub operations: u64,
    pub failed: u64,
    /// The number of successful reads.
    pub reads: u64,
    pub stale: u64,
    /// The 99th percentile of the latency of successful reads, however few there are.
    pub read_p99: Option<u64>,
    /// The 99th percentile of the latency of successful writes, however few there are.
    pub write_p99: Option<u64>,
}

/// The failures of a region as a severity and a duration. A failure rate over the whole run would depend on its length.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub struct Outage {
    /// The number of failed operations in the whole run.
    pub failed: u64,
    /// The fraction of operations that failed during the outage.
    pub failure_rate: f64,
    pub buckets: u64,
}

impl RegionTimeline {
    /// Builds the timeline of a run. Returns `None` if the run has no notices and does not measure regions.
    pub fn from_run(config: &RunConfig, run: &RunResult) -> Option<RegionTimeline> {
        let measured = run.measured.as_ref()?;
        let mut notice_kinds = NoticeKinds::default();
        let notices = notice_kinds.record_all(run.end.notices.clone());
        let ineffective_faults = ineffective_faults::step_names(config, &run.end);
        if !config.by_region {
            return (!notices.is_empty()).then(|| RegionTimeline {
                notices,
                notice_kinds,
                ineffective_faults,
                ..RegionTimeline::default()
            });
        }
        let end = measured.end();
        let load_ends = end.load_ended_at.unwrap_or(end.ended_at).0;
        // A permanent crash is shown as ending when its node is replaced.
        let replaced = end.moves.iter().map(|change| change.to).max().flatten();
        let faults =
            end.faults.iter().map(|fault| (fault.from, fault.to.or(replaced.filter(|time| *time > fault.from))));
        let faults = faults.chain(end.moves.iter().map(|change| (change.from, change.to)));
        let span = |(from, to): (SimTime, Option<SimTime>)| (from.0, to.map_or(end.ended_at.0, |to| to.0));
        let timelines = measured.timelines_by_region().iter().enumerate();
        let regions = timelines.filter(|(_, timeline)| !timeline.is_empty());
        Some(RegionTimeline {
            notices,
            notice_kinds,
            ineffective_faults,
            bucket: config.measure.bucket.0,
            load_ends,
            faults: faults.map(span).collect(),
            recoveries: end.recoveries.iter().map(|recovery| span((recovery.from, recovery.to))).collect(),
            regions: regions
                .map(|(region, timeline)| RegionSeries::from_buckets(config, measured, region, timeline))
                .collect(),
        })
    }

    /// Returns the outage of the region with the most failed operations.
    pub fn outage(&self) -> Outage {
        self.regions.iter().map(RegionSeries::outage).max_by_key(|outage| outage.failed).unwrap_or_default()
    }

    /// Returns the windows of all regions.
    pub fn windows(&self) -> impl Iterator<Item = &RegionWindow> {
        self.regions.iter().flat_map(|region| &region.windows)
    }

    /// Returns whether each region's per-bucket lists have equal lengths, which a corrupt file may violate. Ignores
    /// `stale_remote`, which older journals lack.
    pub fn is_well_formed(&self) -> bool {
        self.regions.iter().all(has_equal_lengths)
    }
}

fn has_equal_lengths(region: &RegionSeries) -> bool {
    let others = [region.failed.len(), region.reads.len(), region.stale.len(), region.read_p99.len()];
    others == [region.operations.len(); 4]
}

impl RegionSeries {
    fn from_buckets(
        config: &RunConfig,
        measured: &RunMetrics,
        region: usize,
        timeline: &[RegionBucket],
    ) -> RegionSeries {
        let client = Some(region_group_id(config, region));
        let windows = config.windows.iter().zip(0..).filter(|(window, _)| window.span != WindowSpan::Settle);
        let windows = windows.filter(|(_, number)| measured.was_open(*number)).map(|(window, number)| {
            let tally = measured.tally(number, client);
            // Bypass the metric, which needs 1000 operations and would miss a short stall.
            let [read_p99, write_p99] = [MetricOp::Get, MetricOp::Put].map(|op| {
                let latency = tally.latency(op as usize, Some(0), false);
                if latency.count() > 0 && measured.has_full_load() { Some(latency.quantile(0.99)) } else { None }
            });
            let [operations, ok] = tally.started_and_ok(MetricOp::Ops as usize);
            let window = window.name.clone();
            let reads = tally.missed.count();
            let stale = tally.stale;
            RegionWindow { window, operations, failed: operations - ok, reads, stale, read_p99, write_p99 }
        });
        let per_bucket = |count: fn(&RegionBucket) -> u64| timeline.iter().map(count).collect();
        RegionSeries {
            name: config.region_names.get(region).cloned().unwrap_or_default(),
            windows: windows.collect(),
            operations: per_bucket(|bucket| bucket.operations),
            failed: per_bucket(|bucket| bucket.failed),
            reads: per_bucket(|bucket| bucket.reads),
            stale: per_bucket(|bucket| bucket.stale),
            stale_remote: per_bucket(|bucket| bucket.stale_remote),
            read_p99: timeline
                .iter()
                .map(|bucket| if measured.has_full_load() { bucket.read_p99 } else { None })
                .collect(),
        }
    }

    fn outage(&self) -> Outage {
        let buckets = self.failed.iter().copied().zip(self.operations.iter().copied());
        let failure_rate = |failed: u64, operations: u64| failed as f64 / operations.max(1) as f64;
        let worst = buckets.clone().map(|(failed, operations)| failure_rate(failed, operations)).fold(0.0, f64::max);

        let mut failed_within = 0;
        let mut operations_within = 0;
        let mut length = 0;
        let mut in_outage = false;
        for (failed, operations) in buckets {
            let is_within = failed > 0 && failure_rate(failed, operations) >= OUTAGE_THRESHOLD * worst;
            if is_within {
                failed_within += failed;
                operations_within += operations;
            }
            // A bucket without operations does not end an outage, since closed-loop clients start nothing while they
            // wait for an operation that will fail.
            if operations > 0 {
                in_outage = is_within;
            }
            if in_outage {
                length += 1;
            }
        }
        Outage {
            failed: self.failed.iter().sum(),
            failure_rate: failure_rate(failed_within, operations_within),
            buckets: length,
        }
    }
}

impl RegionTimeline {
    pub fn typed_notices(&self) -> Vec<Notice> {
        self.notice_kinds.notices(&self.notices)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn outage(operations: &[u64], failed: &[u64]) -> Outage {
        RegionSeries { operations: operations.into(), failed: failed.into(), ..RegionSeries::default() }.outage()
    }

    #[test]
    fn outage_excludes_buckets_with_few_failures() {
        assert_eq!(outage(&[100; 5], &[0, 60, 40, 1, 0]), Outage { failed: 101, failure_rate: 0.5, buckets: 2 });
        assert_eq!(outage(&[100; 3], &[0; 3]), Outage::default());
    }

    #[test]
    fn outage_lasts_while_closed_loop_clients_wait() {
        assert_eq!(
            outage(&[100, 4, 0, 4, 0, 100], &[0, 4, 0, 4, 0, 0]),
            Outage { failed: 8, failure_rate: 1.0, buckets: 4 }
        );
    }
}
