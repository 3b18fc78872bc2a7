//! What the clients of each region get over time. A share of all clients hides a region that is down.

use super::tally::DurationStats;
use crate::cluster::config::RunConfig;
use crate::cluster::observation::{Finished, Observation};
use crate::cluster::outcome::UnfinishedOperation;
use crate::kernel::ids::{GroupId, SessionId};
use crate::kernel::time::{SimTime, Span};
use crate::protocol::operation::Outcome;
use crate::workload::OpKind;

/// As many latencies speak for a 99th percentile.
const SAMPLES: u64 = 1_000;

/// The operations of a region that began in a bucket of the timeline. One that a fault has killed counts where the fault
/// began.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct RegionBucket {
    /// Without the parts of updates.
    pub operations: u64,
    /// Those that failed or never ended.
    pub failed: u64,
    /// Reads that were answered.
    pub reads: u64,
    /// The stale ones among them.
    pub stale: u64,
    /// The stale reads that missed no write of the region's own clients.
    pub stale_remote: u64,
    /// Of answered reads, in nanoseconds: of as many buckets together as have 1000.
    pub read_p99: Option<u64>,
}

/// The timelines of the regions. Clients that are in none come last.
#[derive(Clone, Debug)]
pub(super) struct RegionTimelines {
    places: Vec<crate::cluster::config::ClientLocation>,
    count: usize,
    bucket: Span,
    /// By region, then by bucket.
    pub timelines: Vec<Vec<RegionBucket>>,
    /// By region.
    pools: Vec<Pool>,
    /// Whether the read that is reported next has missed only writes of other regions.
    is_next_remote: bool,
    fault_began_at: SimTime,
}

/// The latencies of reads since a bucket, and those of the buckets that last had enough.
#[derive(Clone, Debug, Default)]
struct Pool {
    since: usize,
    latencies: DurationStats<9>,
    earlier: DurationStats<9>,
}

impl RegionTimelines {
    pub fn new(config: &RunConfig) -> RegionTimelines {
        let count = config.region_names.len() + 1;
        RegionTimelines {
            places: (0..config.groups.len() + config.scripted.len())
                .map(|group| config.client_location(group))
                .collect(),
            count,
            bucket: config.measure.bucket,
            timelines: vec![Vec::new(); count],
            pools: vec![Pool::default(); count],
            is_next_remote: false,
            fault_began_at: SimTime::ZERO,
        }
    }

    fn region(&self, group: GroupId, session: SessionId) -> usize {
        self.places[group.index()].region_of(session).map_or(self.count - 1, |region| region as usize)
    }

    fn at(&mut self, region: usize, at: SimTime) -> &mut RegionBucket {
        let timeline = &mut self.timelines[region];
        let bucket = (at.0 / self.bucket.0) as usize;
        timeline.resize(timeline.len().max(bucket + 1), RegionBucket::default());
        &mut timeline[bucket]
    }

    #[inline(never)]
    pub fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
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

    fn add_to_timeline(&mut self, region: usize, finished: &Finished<'_>) {
        let whole = u64::from(!finished.part);
        if finished.outcome != Outcome::Ok {
            let bucket = self.at(region, finished.intended_at.max(self.fault_began_at));
            let failed = whole * (1 + u64::from(finished.never_tried.is_some()));
            bucket.operations += failed;
            bucket.failed += failed;
            return;
        }
        self.at(region, finished.intended_at).operations += whole;
        if let Some(verdict) = finished.verdict
            && finished.kind == OpKind::Get
        {
            let is_remote = std::mem::take(&mut self.is_next_remote);
            let bucket = self.at(region, finished.intended_at);
            bucket.reads += 1;
            bucket.stale += u64::from(verdict.is_stale());
            bucket.stale_remote += u64::from(is_remote);
            self.pools[region].latencies.record(finished.ended_at.since(finished.intended_at).0);
        }
    }

    /// Gives their P99 to the buckets that have enough reads. No pool spans the beginning or the end of a fault: there
    /// the rest goes with the buckets before it.
    fn close_pools(&mut self, now: SimTime, ends_phase: bool) {
        let next = (now.0 / self.bucket.0) as usize;
        for (timeline, pool) in self.timelines.iter_mut().zip(&mut self.pools) {
            if ends_phase && pool.latencies.count() < SAMPLES {
                pool.latencies.add(&pool.earlier);
            }
            if pool.latencies.count() >= SAMPLES {
                let buckets = timeline.iter_mut().take(next).skip(pool.since).filter(|bucket| bucket.reads > 0);
                for bucket in buckets {
                    bucket.read_p99 = Some(pool.latencies.quantile(0.99));
                }
                pool.since = next;
                pool.earlier = std::mem::take(&mut pool.latencies);
            }
            if ends_phase {
                *pool = Pool { since: next, ..Pool::default() };
            }
        }
    }

    /// An operation has not ended with the run. The timeline has it in its last bucket with any.
    pub fn record_unfinished(&mut self, op: &UnfinishedOperation) {
        let region = self.region(op.group, op.session);
        let last = self.timelines[region].len().saturating_sub(1) as u64;
        let bucket = self.at(region, SimTime(last * self.bucket.0));
        let whole = u64::from(!op.is_part);
        bucket.operations += whole;
        bucket.failed += whole;
    }
}
