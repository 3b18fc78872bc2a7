//! What the clients of each region get, by window and over time. A share of all clients hides a region that is down.

use super::tally::{DurationStats, EndedOperation, Tally};
use crate::cluster::config::{RunConfig, WindowSpan};
use crate::cluster::observation::{Finished, Observation};
use crate::cluster::outcome::UnfinishedOperation;
use crate::kernel::ids::{GroupId, SessionId};
use crate::kernel::per_key::PerKey;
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

/// The tallies and timelines of the regions. Clients that are in none come last.
#[derive(Clone, Debug)]
pub(super) struct Regions {
    places: Vec<crate::cluster::config::ClientPlace>,
    count: usize,
    bucket: Span,
    /// A bit for each window that is measured.
    windows: u64,
    /// By window, then by region.
    tallies: Vec<Tally>,
    /// By region, then by bucket. Empty if only totals are measured.
    pub timelines: Vec<Vec<RegionBucket>>,
    /// By region.
    pools: Vec<Pool>,
    /// By region: when its clients last had a write of each key acknowledged.
    written_at: Vec<PerKey<SimTime>>,
    fault_began_at: SimTime,
}

/// The latencies of reads since a bucket, and those of the buckets that last had enough.
#[derive(Clone, Debug, Default)]
struct Pool {
    since: usize,
    latencies: DurationStats<9>,
    earlier: DurationStats<9>,
}

impl Regions {
    pub fn new(config: &RunConfig) -> Regions {
        let count = config.region_names.len() + 1;
        let during = config.windows.iter().position(|window| window.span == WindowSpan::During).unwrap_or(0);
        let windows = if config.by_region { config.windows.len().max(1) } else { during + 1 };
        Regions {
            windows: if config.by_region { u64::MAX >> (64 - windows) } else { 1 | 1 << during },
            places: (0..config.groups.len() + config.scripted.len()).map(|group| config.place_of(group)).collect(),
            count,
            bucket: config.measure.bucket,
            tallies: vec![Tally::default(); windows * count],
            timelines: vec![Vec::new(); if config.by_region { count } else { 0 }],
            pools: vec![Pool::default(); count],
            written_at: vec![PerKey::default(); count],
            fault_began_at: SimTime::ZERO,
        }
    }

    pub fn tally(&self, window: u32, region: usize) -> &Tally {
        &self.tallies[window as usize * self.count + region]
    }

    fn region(&self, group: GroupId, session: SessionId) -> usize {
        self.places[group.index()].region_of(session).map_or(self.count - 1, |region| region as usize)
    }

    fn each_open(&mut self, windows: u64, region: usize, mut visit: impl FnMut(&mut Tally)) {
        let mut rest = windows & self.windows;
        while rest != 0 {
            visit(&mut self.tallies[rest.trailing_zeros() as usize * self.count + region]);
            rest &= rest - 1;
        }
    }

    fn at(&mut self, region: usize, at: SimTime) -> &mut RegionBucket {
        let (timeline, bucket) = (&mut self.timelines[region], (at.0 / self.bucket.0) as usize);
        timeline.resize(timeline.len().max(bucket + 1), RegionBucket::default());
        &mut timeline[bucket]
    }

    /// `open` has a bit for each window that is open now.
    #[inline(never)]
    pub fn observe(&mut self, now: SimTime, open: u64, observation: &Observation<'_>) {
        match *observation {
            Observation::Started { kind, group, session, windows, part, .. } => {
                self.each_open(windows, self.region(group, session), |tally| tally.started(kind as usize, part));
            }
            Observation::LevelChosen { op, group, windows, is_write, level, .. } => {
                self.each_open(windows, self.region(group, op.session()), |tally| tally.levels.record(is_write, level));
            }
            Observation::Resent { op, kind, part, group, windows, resend, .. } => {
                let region = self.region(group, op.session());
                self.each_open(windows, region, |tally| tally.resends.record(kind, part, resend));
            }
            Observation::UpdateRestarts { put, group, windows, .. } => {
                self.each_open(windows, self.region(group, put.session()), |tally| tally.resends.record_restart());
            }
            Observation::MultiGetEnded(end) => {
                self.each_open(end.windows, self.region(end.group, end.session), |tally| tally.multi_get_ended(end));
            }
            Observation::Finished(finished) => self.on_finished(open, finished),
            Observation::FaultBegins { .. } => {
                self.fault_began_at = now;
                self.close_pools(now, true);
            }
            Observation::FaultEnds { .. } => self.close_pools(now, true),
            Observation::Bucket { .. } => self.close_pools(now, false),
            _ => {}
        }
    }

    fn on_finished(&mut self, open: u64, finished: &Finished<'_>) {
        let (region, windows) = (self.region(finished.group, finished.session), finished.windows);
        let entry = EndedOperation::of(finished);
        self.each_open(windows, region, |tally| tally.ended(&entry));
        if !self.timelines.is_empty() {
            self.add_to_timeline(region, finished);
        }
        if finished.outcome != Outcome::Ok {
            if let Some(kind) = finished.never_tried {
                self.each_open(windows, region, |tally| {
                    tally.started(kind as usize, entry.part);
                    tally.ended(&EndedOperation { kind, ..entry });
                });
            }
            return;
        }
        self.each_open(open & !windows, region, |tally| tally.crossings.record(finished, 1));
        self.each_open(windows & !open, region, |tally| tally.crossings.record(finished, -1));
        if let Some(verdict) = finished.verdict.filter(|_| finished.kind == OpKind::Get) {
            let bytes = finished.read.iter().map(|version| u64::from(version.size())).sum();
            self.each_open(windows, region, |tally| tally.read(finished, verdict, bytes));
        }
    }

    fn add_to_timeline(&mut self, region: usize, finished: &Finished<'_>) {
        let whole = u64::from(!finished.part);
        if finished.outcome != Outcome::Ok {
            let bucket = self.at(region, finished.intended_at.max(self.fault_began_at));
            let failed = whole * (1 + u64::from(finished.never_tried.is_some()));
            (bucket.operations, bucket.failed) = (bucket.operations + failed, bucket.failed + failed);
            return;
        }
        self.at(region, finished.intended_at).operations += whole;
        if finished.written.is_some() {
            self.written_at[region].set(finished.key, finished.ended_at);
        }
        if let Some(verdict) = finished.verdict.filter(|_| finished.kind == OpKind::Get) {
            // An initial value counts as written here, at time zero.
            let written_at = || self.written_at[region].get(finished.key).copied().unwrap_or(SimTime::ZERO);
            let is_remote = verdict.is_stale() && written_at() < verdict.oldest_missed[0];
            let bucket = self.at(region, finished.intended_at);
            (bucket.reads, bucket.stale) = (bucket.reads + 1, bucket.stale + u64::from(verdict.is_stale()));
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
                buckets.for_each(|bucket| bucket.read_p99 = Some(pool.latencies.quantile(0.99)));
                (pool.since, pool.earlier) = (next, std::mem::take(&mut pool.latencies));
            }
            if ends_phase {
                *pool = Pool { since: next, ..Pool::default() };
            }
        }
    }

    /// An operation has not ended with the run. The timeline has it in its last bucket with any.
    pub fn never_ended(&mut self, op: &UnfinishedOperation) {
        let region = self.region(op.group, op.session);
        self.each_open(op.windows, region, |tally| tally.never_ended(op));
        let Some(timeline) = self.timelines.get(region) else { return };
        let last = timeline.len().saturating_sub(1) as u64;
        let (bucket, whole) = (self.at(region, SimTime(last * self.bucket.0)), u64::from(!op.is_part));
        (bucket.operations, bucket.failed) = (bucket.operations + whole, bucket.failed + whole);
    }
}
