//! Phi accrual: how unlikely it is that a peer has sent nothing for so long, from the intervals between its heartbeats.
//!
//! Source: Hayashibara, Défago, Yared, Katayama, "The φ accrual failure detector", 2004, with exponential
//! intervals as in Cassandra: φ = −log10 P(no heartbeat for t) = t / mean × log10 e. So a threshold of 8
//! convicts after 18.42 mean intervals, wrongly once in 10^8 heartbeats if intervals are exponential.
//! This file does not know who sends heartbeats, nor what suspicion does.

use crate::kernel::prefetch::prefetch;
use crate::kernel::time::{SimTime, Span};

/// Intervals are kept in these many nanoseconds, so that one takes four bytes.
const UNIT: u64 = 1_000;

/// Intervals of one peer that lie side by side: a cache line.
const BLOCK: usize = 16;

/// The last intervals of all peers of a node. Each row has a block for each peer, and all peers write in nearly the same
/// row, so a large cluster works on few pages of memory.
#[derive(Clone, Debug, Default)]
pub struct Windows(Vec<Vec<[u32; BLOCK]>>);

impl Windows {
    #[inline]
    fn entry(&mut self, column: usize, place: usize) -> &mut u32 {
        let row = place / BLOCK;
        if self.0.get(row).is_none_or(|row| row.len() <= column) {
            return &mut self.grow(column, row)[place % BLOCK];
        }
        &mut self.0[row][column][place % BLOCK]
    }

    #[cold]
    fn grow(&mut self, column: usize, row: usize) -> &mut [u32; BLOCK] {
        let width = self.0.first().map_or(0, Vec::len).max(column + 1);
        self.0.resize_with(self.0.len().max(row + 1), Vec::new);
        self.0[row].resize(width, [0; BLOCK]);
        &mut self.0[row][column]
    }
}

/// The heartbeats of one peer.
#[derive(Clone, Debug)]
pub struct Arrivals {
    /// Its column of the [`Windows`], the intervals there, and the place of the next: that of the oldest once they are all.
    column: u32,
    count: u32,
    next: u32,
    /// In units of [`UNIT`].
    sum: u64,
    /// The last sign of life. The time without one counts from here.
    last_at: SimTime,
    /// When the last heartbeat came, and of which life of the peer: it takes two of one life to make an interval.
    heartbeat_at: SimTime,
    life: Option<u32>,
}

impl Arrivals {
    /// Nothing has come yet from the peer with this column; the time without a sign of life counts from now.
    pub fn since(now: SimTime, column: u32) -> Arrivals {
        Arrivals { column, count: 0, next: 0, sum: 0, last_at: now, heartbeat_at: now, life: None }
    }

    /// A heartbeat has come from the peer's `life`. Of the intervals the last `window` are kept, those that ended a
    /// suspicion too: without the longest ones the mean would be short, and the threshold wrong more often than it
    /// promises. The time from one life to the next is no interval: a dead process sends nothing.
    #[inline]
    pub fn record(&mut self, now: SimTime, life: u32, window: u32, windows: &mut Windows) {
        if let Some(interval) = self.beat(now, life) {
            self.add(interval, window, windows);
        }
    }

    /// Notes a heartbeat, and returns the interval that it ends.
    #[inline]
    pub(crate) fn beat(&mut self, now: SimTime, life: u32) -> Option<Span> {
        self.last_at = now;
        let interval = now.since(std::mem::replace(&mut self.heartbeat_at, now));
        (self.life.replace(life) == Some(life)).then_some(interval)
    }

    /// A heartbeat that comes now ends no interval if the last one is longer ago than this. So a long partition does not
    /// delay the next suspicion (as in Cassandra).
    #[inline]
    pub(crate) fn skip_interval_above(&mut self, now: SimTime, longest: Span) {
        self.life = self.life.filter(|_| now.since(self.heartbeat_at) <= longest);
    }

    /// Adds an interval.
    // A call would be a tenth of a quiet run of 300 nodes.
    #[inline(always)]
    pub(crate) fn add(&mut self, interval: Span, window: u32, windows: &mut Windows) {
        let interval = u32::try_from(interval.0 / UNIT).unwrap_or(u32::MAX);
        let oldest = std::mem::replace(windows.entry(self.column as usize, self.next as usize), interval);
        self.sum = self.sum + u64::from(interval) - u64::from(oldest);
        self.count = self.count.max(self.next + 1);
        self.next = if self.next + 1 < window { self.next + 1 } else { 0 };
    }

    /// Prefetches the place of the next interval.
    #[inline]
    pub(crate) fn prefetch(&self, windows: &Windows) {
        windows.0.get(self.next as usize / BLOCK).into_iter().for_each(|row| {
            prefetch(
                row.as_ptr().wrapping_add(self.column as usize).cast::<u32>().wrapping_add(self.next as usize % BLOCK),
            );
        });
    }

    /// Whether the silence is surely shorter than so many mean intervals. It takes no division.
    #[inline]
    pub(crate) fn is_within(&self, now: SimTime, intervals: u32) -> bool {
        let silence = u128::from(now.since(self.last_at).0);
        silence * u128::from(self.count) < u128::from(self.sum) * u128::from(u64::from(intervals) * UNIT)
    }

    /// The time until now that has passed without rounds counts neither as silence nor as an interval.
    pub(crate) fn skip(&mut self, now: SimTime, skipped: Span) {
        self.last_at = now.min(self.last_at + skipped);
        self.heartbeat_at = now.min(self.heartbeat_at + skipped);
    }

    pub(crate) fn last_at(&self) -> SimTime {
        self.last_at
    }

    /// The peer lives, but this was no heartbeat: the time counts from now, the interval goes on.
    pub fn seen(&mut self, now: SimTime) {
        self.last_at = self.last_at.max(now);
    }

    /// The level of suspicion. While no interval is known, `period` stands for the mean.
    pub fn phi(&self, now: SimTime, period: Span) -> f64 {
        let mean = match self.count {
            0 => period.0 as f64,
            count => (self.sum * UNIT) as f64 / f64::from(count),
        };
        now.since(self.last_at).0 as f64 / mean.max(1.0) * std::f64::consts::LOG10_E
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
    fn phi_is_that_of_cassandras_arrival_window() {
        let (mut arrivals, mut windows) = (Arrivals::since(SimTime::ZERO, 3), Windows::default());
        for at in [111, 222, 333, 444, 555] {
            arrivals.record(ms(at), 0, 4, &mut windows);
        }
        assert_eq!(arrivals.count, 4);
        assert!((arrivals.phi(ms(666), Span::from_secs(1)) - std::f64::consts::LOG10_E).abs() < 0.01);
        assert!((arrivals.phi(ms(3000), Span::from_secs(1)) - 9.566).abs() < 0.01);
    }

    #[test]
    fn threshold_8_convicts_after_18_42_mean_intervals() {
        let (mut arrivals, mut windows) = (Arrivals::since(SimTime::ZERO, 3), Windows::default());
        for at in 1..=10 {
            arrivals.record(ms(at * 100), 0, 5, &mut windows);
        }
        assert!(arrivals.is_within(ms(1_000 + 1_799), 18) && !arrivals.is_within(ms(1_000 + 1_801), 18));
        assert!(arrivals.phi(ms(1_000 + 1_842), Span::from_secs(1)) < 8.0);
        assert!(arrivals.phi(ms(1_000 + 1_843), Span::from_secs(1)) > 8.0);
    }

    #[test]
    fn the_mean_is_the_period_before_an_interval_is_known_and_the_windows_after() {
        let (mut arrivals, mut windows) = (Arrivals::since(ms(50), 3), Windows::default());
        let after = |arrivals: &Arrivals, span: u64| {
            arrivals.phi(SimTime(arrivals.last_at.0 + Span::from_ms(span).0), Span::from_ms(10))
        };
        assert!((after(&arrivals, 10) - std::f64::consts::LOG10_E).abs() < 1e-12);
        for at in [50, 150, 250, 260, 270] {
            arrivals.record(ms(at), 0, 2, &mut windows);
        }
        assert!(
            (after(&arrivals, 10) - std::f64::consts::LOG10_E).abs() < 1e-12,
            "the long intervals have left the window"
        );
    }

    #[test]
    fn a_threshold_is_wrong_as_often_as_it_promises() {
        // Exponential intervals of a known mean: P(φ > 1 before the next heartbeat) = 10^-1.
        let mut stream = Stream::new(7, Purpose::Phase, 0);
        let (mut arrivals, mut windows) = (Arrivals::since(SimTime::ZERO, 3), Windows::default());
        let (mut now, mut wrong, heartbeats) = (0u64, 0u32, 40_000);
        for _ in 0..heartbeats {
            now += (-math::ln(1.0 - stream.unit()) * 1e9) as u64;
            wrong += u32::from(arrivals.phi(SimTime(now), Span::from_secs(1)) > 1.0);
            arrivals.record(SimTime(now), 0, 1000, &mut windows);
        }
        let share = f64::from(wrong) / f64::from(heartbeats);
        // 4.5 standard errors, and 1 % for the window's own error.
        assert!((share - 0.1).abs() < 4.5 * (0.09f64 / f64::from(heartbeats)).sqrt() + 0.001, "{share}");
    }
}
