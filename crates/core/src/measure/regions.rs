//! Per-region client timelines. A cluster-wide success rate would hide a region that is down.

use super::tally::DurationStats;
use crate::cluster::config::RunConfig;
use crate::cluster::observation::{FinishedOperation, Observation};
use crate::cluster::outcome::UnfinishedOperation;
use crate::kernel::ids::{GroupId, SessionId};
use crate::kernel::time::{SimTime, Span};
use crate::protocol::operation::Outcome;
use crate::workload::OpKind;

/// The number of samples needed for a 99th percentile.
const MIN_P99_SAMPLES: u64 = 1_000;

/// A region's operations that began in one timeline bucket. Operations killed by a fault count where the fault began.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct RegionBucket {
    /// Excludes the parts of updates.
    pub operations: u64,
    /// Operations that failed or never ended.
    pub failed: u64,
    /// Successful reads.
    pub reads: u64,
    /// Successful reads that were stale.
    pub stale: u64,
    /// Stale reads that missed only writes from other regions.
    pub stale_remote: u64,
    /// The p99 latency of successful reads in nanoseconds, pooled over enough buckets for 1,000 samples.
    pub read_p99: Option<u64>,
}

/// One timeline per region, then one for clients without a region.
#[derive(Clone, Debug)]
pub(super) struct RegionTimelines {
    client_locations: Vec<crate::cluster::config::ClientLocation>,
    timeline_count: usize,
    bucket_length: Span,
    /// Indexed by region, then by bucket.
    pub timelines: Vec<Vec<RegionBucket>>,
    /// Indexed by region.
    pools: Vec<LatencyPool>,
    /// Whether the next reported read missed only writes from other regions.
    is_next_remote: bool,
    fault_began_at: SimTime,
}

/// Read latencies since `first_bucket`, and those of the last full pool.
#[derive(Clone, Debug, Default)]
struct LatencyPool {
    first_bucket: usize,
    latencies: DurationStats<9>,
    previous: DurationStats<9>,
}

impl RegionTimelines {
    pub(super) fn new(config: &RunConfig) -> RegionTimelines {
        let timeline_count = config.region_names.len() + 1;
        RegionTimelines {
            client_locations: (0..config.groups.len() + config.scripted.len())
                .map(|group| config.client_location(group))
                .collect(),
            timeline_count,
            bucket_length: config.measure.bucket,
            timelines: vec![Vec::new(); timeline_count],
            pools: vec![LatencyPool::default(); timeline_count],
            is_next_remote: false,
            fault_began_at: SimTime::ZERO,
        }
    }

    fn region(&self, group: GroupId, session: SessionId) -> usize {
        self.client_locations[group.index()]
            .region_of(session)
            .map_or(self.timeline_count - 1, |region| region as usize)
    }

    fn bucket_at(&mut self, region: usize, time: SimTime) -> &mut RegionBucket {
        let timeline = &mut self.timelines[region];
        let bucket = (time.0 / self.bucket_length.0) as usize;
        timeline.resize(timeline.len().max(bucket + 1), RegionBucket::default());
        &mut timeline[bucket]
    }

    #[inline(never)]
    pub(super) fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        match *observation {
            Observation::Finished(finished) => {
                self.add_to_timeline(self.region(finished.group, finished.session), finished)
            }
            Observation::MissedOnlyRemoteWrites => self.is_next_remote = true,
            Observation::FaultBegins { .. } => {
                self.fault_began_at = now;
                self.close_pools(now, true);
            }
            Observation::FaultEnds { .. } => self.close_pools(now, true),
            Observation::Bucket { .. } => self.close_pools(now, false),
            _ => {}
        }
    }

    fn add_to_timeline(&mut self, region: usize, finished: &FinishedOperation<'_>) {
        let weight = u64::from(!finished.part);
        if finished.outcome != Outcome::Ok {
            let bucket = self.bucket_at(region, finished.intended_at.max(self.fault_began_at));
            let failed = weight * (1 + u64::from(finished.never_tried.is_some()));
            bucket.operations += failed;
            bucket.failed += failed;
            return;
        }
        self.bucket_at(region, finished.intended_at).operations += weight;
        if let Some(verdict) = finished.verdict
            && finished.kind == OpKind::Get
        {
            let is_remote = std::mem::take(&mut self.is_next_remote);
            let bucket = self.bucket_at(region, finished.intended_at);
            bucket.reads += 1;
            bucket.stale += u64::from(verdict.is_stale());
            bucket.stale_remote += u64::from(is_remote);
            self.pools[region].latencies.record(finished.ended_at.since(finished.intended_at).0);
        }
    }

    /// Assigns a p99 to buckets once their pool has enough reads. Pools never span a fault's start or end: the
    /// remainder joins the previous pool.
    fn close_pools(&mut self, now: SimTime, ends_phase: bool) {
        let next = (now.0 / self.bucket_length.0) as usize;
        for (timeline, pool) in self.timelines.iter_mut().zip(&mut self.pools) {
            if ends_phase && pool.latencies.count() < MIN_P99_SAMPLES {
                pool.latencies.add(&pool.previous);
            }
            if pool.latencies.count() >= MIN_P99_SAMPLES {
                let buckets = timeline.iter_mut().take(next).skip(pool.first_bucket).filter(|bucket| bucket.reads > 0);
                for bucket in buckets {
                    bucket.read_p99 = Some(pool.latencies.quantile(0.99));
                }
                pool.first_bucket = next;
                pool.previous = std::mem::take(&mut pool.latencies);
            }
            if ends_phase {
                *pool = LatencyPool { first_bucket: next, ..LatencyPool::default() };
            }
        }
    }

    /// Counts an unfinished operation as failed in its region's last non-empty bucket.
    pub(super) fn record_unfinished(&mut self, op: &UnfinishedOperation) {
        let region = self.region(op.group, op.session);
        let last = self.timelines[region].len().saturating_sub(1) as u64;
        let bucket = self.bucket_at(region, SimTime(last * self.bucket_length.0));
        let weight = u64::from(!op.is_part);
        bucket.operations += weight;
        bucket.failed += weight;
    }
}
