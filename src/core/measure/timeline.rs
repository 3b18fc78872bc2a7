//! The timeline: a run in equal buckets of time.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use super::tally::DurationStats;
use super::window::{Traffic, traffic_by_class};
use crate::cluster::observation::Totals;
use crate::kernel::time::SimTime;
use crate::network::TrafficClass;

/// As many latencies speak for a 99th percentile.
const SAMPLES: u64 = 1_000;
/// The 99th percentile of fewer latencies is just their maximum.
const LEAST_SUCCESSES: u64 = 100;

/// A bucket of the timeline.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct TimelineRow {
    pub at: SimTime,
    pub to: SimTime,
    /// Operations that began, parts of updates apart.
    pub started: u64,
    /// Gets and puts that ended, and of them those answered `ok`.
    pub ended: [[u64; 2]; 2],
    /// The 99th percentile of the latency of gets and of puts that ended, in nanoseconds: of as many buckets together as
    /// have 1000. `None` in those at the end that have fewer.
    pub p99: [Option<u64>; 2],
    /// The 99th percentile of the successes among these operations. The buckets at the end have one too.
    pub p99_ok: [Option<u64>; 2],
    /// Successful reads that were stale, and all successful reads.
    pub stale: [u64; 2],
    /// Hints held at the end.
    pub hints_pending: u64,
    pub bytes: [u64; TrafficClass::COUNT],
    /// Steps whose faults were on at some time in it.
    pub faults: Vec<u32>,
}

/// Counts and latencies by bucket of virtual time.
#[derive(Clone, Debug, Default)]
pub struct Timeline {
    pub rows: Vec<TimelineRow>,
    /// The bucket that is not over yet.
    current: TimelineRow,
    /// Coarser than the whole run's: half a percent is fine for a bucket, and a cache holds it. For gets and for puts,
    /// the failures and the successes.
    latency: [[DurationStats<9>; 2]; 2],
    /// The first row whose latencies are in it.
    since: [usize; 2],
    before: Traffic,
    on: Vec<u32>,
}

impl Timeline {
    /// An operation begins.
    #[inline]
    pub fn record_started(&mut self) {
        self.current.started += 1;
    }

    /// A get (0) or a put (1) has ended.
    #[inline(always)]
    pub fn record_ended(&mut self, kind: usize, ok: bool, ns: u64) {
        self.current.ended[kind][0] += 1;
        self.current.ended[kind][1] += u64::from(ok);
        self.latency[kind][usize::from(ok)].record(ns);
    }

    /// A read has succeeded.
    #[inline]
    pub fn record_read(&mut self, stale: bool) {
        self.current.stale[0] += u64::from(stale);
        self.current.stale[1] += 1;
    }

    /// The fault of a step begins.
    pub fn on_fault_start(&mut self, step: u32) {
        self.on.push(step);
        self.current.faults.push(step);
    }

    /// The fault of a step ends.
    pub fn on_fault_end(&mut self, step: u32) {
        if let Some(at) = self.on.iter().position(|on| *on == step) {
            self.on.remove(at);
        }
    }

    /// A bucket is over.
    pub fn close_bucket(&mut self, now: SimTime, totals: &Totals<'_>) {
        self.record_traffic(traffic_by_class(totals.network));
        self.push(now, totals.nodes.iter().map(|stats| stats.hints_held).sum());
    }

    /// Gives the current bucket the bytes since the last one.
    pub(super) fn record_traffic(&mut self, traffic: Traffic) {
        for (sum, (now, before)) in self.current.bytes.iter_mut().zip(traffic.iter().zip(&self.before)) {
            *sum = now[1] - before[1];
        }
        self.before = traffic;
    }

    /// The run is over. What has come since the last bucket becomes a shorter one if anything has.
    pub fn finish(&mut self, now: SimTime, hints_pending: u64) {
        if self.current.started > 0 || self.current.ended != [[0; 2]; 2] {
            self.push(now, hints_pending);
        }
        // Without the remainder, a line could end at the latency of a fault from which the run has recovered.
        for (kind, [_, rest]) in self.latency.iter().enumerate() {
            if self.since[kind] > 0 && rest.count() >= LEAST_SUCCESSES {
                let p99 = rest.quantile(0.99);
                let rows = &mut self.rows[self.since[kind]..];
                for row in rows.iter_mut().rev().skip_while(|row| row.ended[kind][1] == 0) {
                    row.p99_ok[kind] = Some(p99);
                }
            }
        }
    }

    fn push(&mut self, now: SimTime, hints_pending: u64) {
        let next = TimelineRow { at: now, faults: self.on.clone(), ..TimelineRow::default() };
        let mut row = std::mem::replace(&mut self.current, next);
        row.to = now;
        row.hints_pending = hints_pending;
        row.faults.sort_unstable();
        row.faults.dedup();
        self.rows.push(row);
        for (kind, [failures, pool]) in self.latency.iter_mut().enumerate() {
            if failures.count() + pool.count() < SAMPLES {
                continue;
            }
            let p99_ok = if pool.count() >= LEAST_SUCCESSES { Some(pool.quantile(0.99)) } else { None };
            let mut p99 = p99_ok;
            if failures.count() > 0 {
                pool.add(failures);
                failures.clear();
                p99 = Some(pool.quantile(0.99));
            }
            for row in &mut self.rows[self.since[kind]..] {
                let [ended, ok] = row.ended[kind];
                row.p99[kind] = p99;
                row.p99_ok[kind] = if ok > 0 || ended == 0 { p99_ok } else { None };
            }
            self.since[kind] = self.rows.len();
            pool.clear();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::network;
    use crate::protocol::stats::Stats;

    #[test]
    fn a_bucket_holds_what_came_in_it() {
        let mut timeline = Timeline::default();
        timeline.record_started();
        timeline.record_ended(0, true, 5);
        timeline.on_fault_start(4);
        timeline.on_fault_end(4);
        let stats = [Stats { hints_held: 2, ..Stats::default() }, Stats { hints_held: 1, ..Stats::default() }];
        let network = network::TrafficTotals::default();
        timeline.close_bucket(SimTime(1_000), &Totals { nodes: &stats, network: &network, links: &[], agreement: 1.0 });
        timeline.record_started();
        timeline.finish(SimTime(1_500), 0);
        let rows = timeline.rows;
        assert_eq!((rows.len(), rows[0].started, rows[0].ended[0], rows[0].hints_pending), (2, 1, [1, 1], 3));
        assert_eq!((rows[0].faults.as_slice(), rows[1].faults.as_slice()), (&[4][..], &[][..]));
        assert_eq!((rows[1].at, rows[1].to), (SimTime(1_000), SimTime(1_500)));
        assert_eq!(rows[0].p99[0], None, "one sample is no percentile");
    }

    #[test]
    fn buckets_with_few_operations_share_a_percentile() {
        let mut timeline = Timeline::default();
        for bucket in 0..5 {
            for _ in 0..400 {
                timeline.record_ended(0, true, if bucket < 3 { 1_000 } else { 9_000 });
            }
            timeline.push(SimTime(1_000 * (bucket + 1)), 0);
        }
        let gets: Vec<Option<u64>> = timeline.rows.iter().map(|row| row.p99[0]).collect();
        assert!(gets[0].is_some_and(|ns| ns < 1_100), "{gets:?}");
        assert_eq!(gets, [gets[0], gets[0], gets[0], None, None], "1,200 gets in three buckets, 800 are left");
    }
}
