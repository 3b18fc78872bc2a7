//! The phi accrual failure detector, which estimates from past heartbeat intervals how unlikely a peer's current
//! silence is.
//!
//! Source: Hayashibara, Défago, Yared, Katayama, "The φ accrual failure detector", 2004, with exponential intervals as
//! in Cassandra: φ = −log10 P(no heartbeat for t) = t / mean × log10 e. So a threshold of 8 convicts after 18.42 mean
//! intervals, wrongly once in 10^8 heartbeats if intervals are exponential. `heartbeat` and `counters` send the
//! heartbeats, and `detector` applies the threshold.
//!
//! The `phi-accrual` example checks the detector against the following calculation:
//!
//! - With 30 % of heartbeats lost, the mean interval is 1/0.7 s. Phi reaches the example's threshold of 1 after ln 10
//!   mean intervals, or 3.29 s.
//! - A node's timer checks phi at a fixed offset u after each heartbeat is due, uniform in [0, 1) s across pairs of
//!   nodes. If u exceeds 0.29, three lost heartbeats (probability 0.3³) cause a suspicion; otherwise it takes four
//!   (0.3⁴).
//! - A suspicion lasts 1 − u s until the next heartbeat, plus on average 0.3/0.7 s for further losses. Probability ×
//!   duration × 0.7 received heartbeats per second, averaged over u, gives 1.26 % of the time under suspicion.

use crate::kernel::prefetch::prefetch;
use crate::kernel::time::{SimTime, Span};

/// The unit of stored heartbeat intervals, in nanoseconds. In microseconds an interval fits in four bytes.
const UNIT_NS: u64 = 1_000;

/// The number of one peer's intervals that are stored contiguously. They fill one cache line.
const BLOCK_LEN: usize = 16;

/// The sliding windows of recent heartbeat intervals for all peers of a node. Each row has one block of intervals per
/// peer. All peers write to nearly the same row at any time, so a large cluster touches few pages of memory.
#[derive(Clone, Debug, Default)]
pub(super) struct IntervalWindows(Vec<Vec<[u32; BLOCK_LEN]>>);

impl IntervalWindows {
    #[inline]
    fn entry(&mut self, column: usize, index: usize) -> &mut u32 {
        let row = index / BLOCK_LEN;
        if self.0.get(row).is_none_or(|row| row.len() <= column) {
            return &mut self.grow(column, row)[index % BLOCK_LEN];
        }
        &mut self.0[row][column][index % BLOCK_LEN]
    }

    #[cold]
    fn grow(&mut self, column: usize, row: usize) -> &mut [u32; BLOCK_LEN] {
        let width = self.0.first().map_or(0, Vec::len).max(column + 1);
        self.0.resize_with(self.0.len().max(row + 1), Vec::new);
        self.0[row].resize(width, [0; BLOCK_LEN]);
        &mut self.0[row][column]
    }
}

/// The arrival history of one peer's heartbeats.
#[derive(Clone, Debug)]
pub(super) struct ArrivalHistory {
    /// The peer's column in [`IntervalWindows`].
    column: u32,
    /// The number of intervals in the peer's window.
    count: u32,
    /// The index in the window for the next interval. In a full window the oldest interval is there.
    next: u32,
    /// The assumed length of the intervals from before the run, which are not stored. Zero once all are overwritten.
    assumed: u32,
    /// The sum of the intervals in the window, in units of [`UNIT_NS`].
    sum: u64,
    /// The time of the peer's last sign of life, from which its silence is measured.
    last_seen_at: SimTime,
    /// When the last heartbeat arrived.
    heartbeat_at: SimTime,
    /// The peer's incarnation at its last heartbeat. Only two heartbeats of one incarnation form an interval.
    incarnation: Option<u32>,
}

impl ArrivalHistory {
    /// Creates an empty history for the peer that has `column` in [`IntervalWindows`]. The peer's silence is measured
    /// from `now`.
    pub(super) fn new(now: SimTime, column: u32) -> ArrivalHistory {
        ArrivalHistory {
            column,
            count: 0,
            next: 0,
            assumed: 0,
            sum: 0,
            last_seen_at: now,
            heartbeat_at: now,
            incarnation: None,
        }
    }

    /// Records a heartbeat from the given incarnation of the peer, and keeps the last `window` intervals.
    ///
    /// Intervals that ended a suspicion are kept too. Without these longest intervals the mean would be too short, and
    /// false suspicions more frequent than the threshold promises. The gap between two incarnations is not an interval,
    /// because a dead process sends nothing.
    #[inline]
    pub(super) fn record(&mut self, now: SimTime, incarnation: u32, window: u32, windows: &mut IntervalWindows) {
        let interval = self.advance_heartbeat(now);
        if self.incarnation.replace(incarnation) == Some(incarnation) {
            self.push_interval(interval, window, windows);
        }
    }

    /// Records the time of a heartbeat, and returns the interval since the previous one.
    #[inline]
    pub(crate) fn advance_heartbeat(&mut self, now: SimTime) -> Span {
        self.last_seen_at = now;
        now.since(std::mem::replace(&mut self.heartbeat_at, now))
    }

    /// Empties the window.
    #[cold]
    pub(crate) fn clear(&mut self, windows: &mut IntervalWindows) {
        // `push_interval` subtracts the entry that it overwrites from the sum.
        for index in 0..if self.assumed == 0 { self.count } else { self.next } {
            *windows.entry(self.column as usize, index as usize) = 0;
        }
        self.count = 0;
        self.next = 0;
        self.assumed = 0;
        self.sum = 0;
    }

    /// Fills an empty window with `window` intervals of length `mean`.
    pub(crate) fn assume_history(&mut self, mean: Span, window: u32) {
        self.assumed = u32::try_from(mean.0 / UNIT_NS).unwrap_or(u32::MAX).max(1);
        self.count = window;
        self.sum = u64::from(self.assumed) * u64::from(window);
    }

    /// Keeps the current interval out of the window if it exceeds `longest`, so that a long partition does not delay
    /// the next suspicion (as in Cassandra).
    #[inline]
    pub(crate) fn skip_interval_above(&mut self, now: SimTime, longest: Span) {
        if self.incarnation.is_some() && now.since(self.heartbeat_at) > longest {
            self.incarnation = None;
        }
    }

    /// Adds an interval to the window, replacing the oldest interval if the window is full.
    // Without inlining, the call would take a tenth of the time of a quiet run of 300 nodes.
    #[inline(always)]
    pub(crate) fn push_interval(&mut self, interval: Span, window: u32, windows: &mut IntervalWindows) {
        let interval = u32::try_from(interval.0 / UNIT_NS).unwrap_or(u32::MAX);
        let oldest = std::mem::replace(windows.entry(self.column as usize, self.next as usize), interval);
        self.sum = self.sum + u64::from(interval) - u64::from(oldest) - u64::from(self.assumed);
        self.count = self.count.max(self.next + 1);
        self.next += 1;
        if self.next >= window {
            self.next = 0;
            self.assumed = 0;
        }
    }

    /// Prefetches the memory to which the next interval will be written.
    #[inline]
    pub(crate) fn prefetch(&self, windows: &IntervalWindows) {
        if let Some(row) = windows.0.get(self.next as usize / BLOCK_LEN) {
            let block = row.as_ptr().wrapping_add(self.column as usize).cast::<u32>();
            prefetch(block.wrapping_add(self.next as usize % BLOCK_LEN));
        }
    }

    /// Returns whether the peer's silence is certainly shorter than `intervals` mean intervals. Unlike phi, this check
    /// needs no division.
    #[inline]
    pub(crate) fn is_silence_within(&self, now: SimTime, intervals: u32) -> bool {
        let silence = u128::from(now.since(self.last_seen_at).0);
        silence * u128::from(self.count) < u128::from(self.sum) * u128::from(u64::from(intervals) * UNIT_NS)
    }

    /// Moves the recorded times forward by `skipped`, so that time in which no heartbeat rounds were simulated counts
    /// neither as silence nor towards an interval.
    pub(crate) fn skip_time(&mut self, now: SimTime, skipped: Span) {
        self.last_seen_at = now.min(self.last_seen_at + skipped);
        self.heartbeat_at = now.min(self.heartbeat_at + skipped);
    }

    pub(crate) fn last_seen_at(&self) -> SimTime {
        self.last_seen_at
    }

    /// Records a sign of life other than a heartbeat. The peer's silence restarts, but the current heartbeat interval
    /// continues.
    pub(super) fn mark_seen(&mut self, now: SimTime) {
        self.last_seen_at = self.last_seen_at.max(now);
    }

    /// Returns the suspicion level φ of the peer. Until an interval has been recorded, `period` is used as the mean.
    pub(super) fn phi(&self, now: SimTime, period: Span) -> f64 {
        let mean = match self.count {
            0 => period.0 as f64,
            count => (self.sum * UNIT_NS) as f64 / f64::from(count),
        };
        now.since(self.last_seen_at).0 as f64 / mean.max(1.0) * std::f64::consts::LOG10_E
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::math;
    use crate::kernel::rng::{Purpose, Stream};

    fn ms(ms: u64) -> SimTime {
        SimTime::ZERO + Span::from_ms(ms)
    }

    #[test]
    fn phi_matches_cassandra_arrival_window() {
        let (mut arrivals, mut windows) = (ArrivalHistory::new(SimTime::ZERO, 3), IntervalWindows::default());
        for time in [111, 222, 333, 444, 555] {
            arrivals.record(ms(time), 0, 4, &mut windows);
        }
        assert_eq!(arrivals.count, 4);
        assert!((arrivals.phi(ms(666), Span::from_secs(1)) - std::f64::consts::LOG10_E).abs() < 0.01);
        assert!((arrivals.phi(ms(3000), Span::from_secs(1)) - 9.566).abs() < 0.01);
    }

    #[test]
    fn threshold_8_convicts_after_18_42_mean_intervals() {
        let (mut arrivals, mut windows) = (ArrivalHistory::new(SimTime::ZERO, 3), IntervalWindows::default());
        for time in 1..=10 {
            arrivals.record(ms(time * 100), 0, 5, &mut windows);
        }
        assert!(
            arrivals.is_silence_within(ms(1_000 + 1_799), 18) && !arrivals.is_silence_within(ms(1_000 + 1_801), 18)
        );
        assert!(arrivals.phi(ms(1_000 + 1_842), Span::from_secs(1)) < 8.0);
        assert!(arrivals.phi(ms(1_000 + 1_843), Span::from_secs(1)) > 8.0);
    }

    #[test]
    fn mean_defaults_to_period_then_follows_window() {
        let (mut arrivals, mut windows) = (ArrivalHistory::new(ms(50), 3), IntervalWindows::default());
        let phi_after = |arrivals: &ArrivalHistory, span: u64| {
            arrivals.phi(SimTime(arrivals.last_seen_at.0 + Span::from_ms(span).0), Span::from_ms(10))
        };
        assert!((phi_after(&arrivals, 10) - std::f64::consts::LOG10_E).abs() < 1e-12);
        for time in [50, 150, 250, 260, 270] {
            arrivals.record(ms(time), 0, 2, &mut windows);
        }
        assert!(
            (phi_after(&arrivals, 10) - std::f64::consts::LOG10_E).abs() < 1e-12,
            "the long intervals have left the window"
        );
    }

    #[test]
    fn false_suspicion_rate_matches_threshold() {
        // Exponential intervals of a known mean: P(φ > 1 before the next heartbeat) = 10^-1.
        let mut stream = Stream::new(7, Purpose::Phase, 0);
        let (mut arrivals, mut windows) = (ArrivalHistory::new(SimTime::ZERO, 3), IntervalWindows::default());
        let (mut now, mut false_suspicions, heartbeats) = (0u64, 0u32, 40_000);
        for _ in 0..heartbeats {
            now += (-math::ln(1.0 - stream.unit()) * 1e9) as u64;
            false_suspicions += u32::from(arrivals.phi(SimTime(now), Span::from_secs(1)) > 1.0);
            arrivals.record(SimTime(now), 0, 1000, &mut windows);
        }
        let rate = f64::from(false_suspicions) / f64::from(heartbeats);
        // The tolerance is 4.5 standard errors, plus 1 % for the sampling error of the window's mean.
        assert!((rate - 0.1).abs() < 4.5 * (0.09f64 / f64::from(heartbeats)).sqrt() + 0.001, "{rate}");
    }
}
