//! Records a run's timeline in fixed-length buckets.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use super::tally::DurationStats;
use super::window::{Traffic, traffic_by_class};
use crate::cluster::observation::Totals;
use crate::kernel::time::SimTime;
use crate::network::TrafficClass;

/// The number of samples needed for a 99th percentile.
const MIN_P99_SAMPLES: u64 = 1_000;
/// With fewer samples, the 99th percentile is just the maximum.
const MIN_SUCCESSES: u64 = 100;

/// One timeline bucket.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct TimelineRow {
    pub at: SimTime,
    pub to: SimTime,
    /// Operations started, excluding update parts.
    pub started: u64,
    /// `[ended, ok]` counts for gets and for puts.
    pub ended: [[u64; 2]; 2],
    /// The p99 latency of ended gets and puts in nanoseconds, pooled over enough buckets for 1,000 samples. `None` in
    /// trailing buckets with fewer.
    pub p99: [Option<u64>; 2],
    /// The p99 latency of the successes in the same pool as `p99`, given at least `MIN_SUCCESSES`. Trailing buckets can
    /// have one too.
    pub p99_ok: [Option<u64>; 2],
    /// Successful reads: `[stale, total]`.
    pub stale: [u64; 2],
    /// Hints held at the bucket's end.
    pub hints_pending: u64,
    pub bytes: [u64; TrafficClass::COUNT],
    /// Steps whose faults were active during the bucket.
    pub faults: Vec<u32>,
}

/// Counts and latencies by bucket of virtual time.
#[derive(Clone, Debug, Default)]
pub(crate) struct Timeline {
    pub rows: Vec<TimelineRow>,
    /// The open bucket.
    current: TimelineRow,
    /// `[failures, successes]` for gets and puts. Coarser than whole-run histograms: 0.5 % suffices for a bucket, and
    /// fits in cache.
    latency: [[DurationStats<9>; 2]; 2],
    /// The first row included in `latency`, for gets and puts.
    pool_start: [usize; 2],
    previous_traffic: Traffic,
    active_faults: Vec<u32>,
}

impl Timeline {
    /// Records the start of an operation.
    #[inline]
    pub(crate) fn record_started(&mut self) {
        self.current.started += 1;
    }

    /// Records the end of a get (`kind` 0) or put (1).
    #[inline(always)]
    pub(crate) fn record_ended(&mut self, kind: usize, ok: bool, ns: u64) {
        self.current.ended[kind][0] += 1;
        self.current.ended[kind][1] += u64::from(ok);
        self.latency[kind][usize::from(ok)].record(ns);
    }

    /// Records a successful read.
    #[inline]
    pub(crate) fn record_read(&mut self, stale: bool) {
        self.current.stale[0] += u64::from(stale);
        self.current.stale[1] += 1;
    }

    /// Records the start of a step's fault.
    pub(crate) fn on_fault_start(&mut self, step: u32) {
        self.active_faults.push(step);
        self.current.faults.push(step);
    }

    /// Records the end of a step's fault.
    pub(crate) fn on_fault_end(&mut self, step: u32) {
        if let Some(index) = self.active_faults.iter().position(|active| *active == step) {
            self.active_faults.remove(index);
        }
    }

    /// Closes the current bucket.
    pub(crate) fn close_bucket(&mut self, now: SimTime, totals: &Totals<'_>) {
        self.record_traffic(traffic_by_class(totals.network));
        self.push(now, totals.nodes.iter().map(|stats| stats.hints_held).sum());
    }

    /// Assigns the bytes sent since the previous bucket to the current one.
    pub(super) fn record_traffic(&mut self, traffic: Traffic) {
        for (sum, (current, previous)) in self.current.bytes.iter_mut().zip(traffic.iter().zip(&self.previous_traffic))
        {
            *sum = current[1] - previous[1];
        }
        self.previous_traffic = traffic;
    }

    /// Ends the run. Adds a shorter final bucket if an operation started, or a get or put ended, since the last one.
    pub(crate) fn finish(&mut self, now: SimTime, hints_pending: u64) {
        if self.current.started > 0 || self.current.ended != [[0; 2]; 2] {
            self.push(now, hints_pending);
        }
        // Give the trailing buckets a `p99_ok` from the remaining samples. Otherwise a plot could end at the latency of
        // a fault that the run has recovered from.
        for (kind, [_, remainder]) in self.latency.iter().enumerate() {
            if self.pool_start[kind] > 0 && remainder.count() >= MIN_SUCCESSES {
                let p99 = remainder.quantile(0.99);
                let rows = &mut self.rows[self.pool_start[kind]..];
                for row in rows.iter_mut().rev().skip_while(|row| row.ended[kind][1] == 0) {
                    row.p99_ok[kind] = Some(p99);
                }
            }
        }
    }

    fn push(&mut self, now: SimTime, hints_pending: u64) {
        let next = TimelineRow { at: now, faults: self.active_faults.clone(), ..TimelineRow::default() };
        let mut row = std::mem::replace(&mut self.current, next);
        row.to = now;
        row.hints_pending = hints_pending;
        row.faults.sort_unstable();
        row.faults.dedup();
        self.rows.push(row);
        for (kind, [failures, pool]) in self.latency.iter_mut().enumerate() {
            if failures.count() + pool.count() < MIN_P99_SAMPLES {
                continue;
            }
            let p99_ok = if pool.count() >= MIN_SUCCESSES { Some(pool.quantile(0.99)) } else { None };
            let mut p99 = p99_ok;
            if failures.count() > 0 {
                pool.add(failures);
                failures.clear();
                p99 = Some(pool.quantile(0.99));
            }
            for row in &mut self.rows[self.pool_start[kind]..] {
                let [ended, ok] = row.ended[kind];
                row.p99[kind] = p99;
                row.p99_ok[kind] = if ok > 0 || ended == 0 { p99_ok } else { None };
            }
            self.pool_start[kind] = self.rows.len();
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
    fn bucket_contains_its_own_events() {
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
        assert_eq!(rows[0].p99[0], None, "one sample is too few for a percentile");
    }

    #[test]
    fn sparse_buckets_share_a_percentile() {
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
