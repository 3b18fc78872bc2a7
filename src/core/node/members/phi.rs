//! Phi accrual: how unlikely it is that a peer has sent nothing for so long, from the intervals between its heartbeats.
//!
//! Source: Hayashibara, Défago, Yared, Katayama, "The φ accrual failure detector", 2004, with exponential
//! intervals as in Cassandra: φ = −log10 P(no heartbeat for t) = t / mean × log10 e. So a threshold of 8
//! convicts after 18.42 mean intervals, wrongly once in 10^8 heartbeats if intervals are exponential.
//! This file does not know who sends heartbeats, nor what suspicion does.

use std::collections::VecDeque;

use crate::kernel::time::{SimTime, Span};

/// Intervals are kept in these many nanoseconds, so that one takes four bytes.
const UNIT: u64 = 1_000;

/// The last intervals between one peer's heartbeats.
#[derive(Clone, Debug)]
pub struct Arrivals {
    /// In units of [`UNIT`].
    intervals: VecDeque<u32>,
    sum: u64,
    /// The last sign of life. The time without one counts from here.
    last_at: SimTime,
    /// When the last heartbeat came, and of which life of the peer: it takes two of one life to make an interval.
    heartbeat: Option<(SimTime, u32)>,
}

impl Arrivals {
    /// Nothing has come yet; the time without a sign of life counts from now.
    pub fn since(now: SimTime) -> Arrivals {
        Arrivals { intervals: VecDeque::new(), sum: 0, last_at: now, heartbeat: None }
    }

    /// A heartbeat has come from the peer's `life`. Of the intervals the last `window` are kept, those that ended a
    /// suspicion too: without the longest ones the mean would be short, and the threshold wrong more often than it
    /// promises. The time from one life to the next is no interval: a dead process sends nothing.
    pub fn record(&mut self, now: SimTime, life: u32, window: u32) {
        self.last_at = now;
        let Some((before, same)) = self.heartbeat.replace((now, life)) else { return };
        if same != life {
            return;
        }
        let interval = u32::try_from(now.since(before).0 / UNIT).unwrap_or(u32::MAX);
        while self.intervals.len() >= window.max(1) as usize {
            self.sum -= u64::from(self.intervals.pop_front().expect("it has at least one interval"));
        }
        self.intervals.push_back(interval);
        self.sum += u64::from(interval);
    }

    /// A heartbeat that comes now ends no interval if the last one is longer ago than this. So a long partition does not
    /// delay the next suspicion (as in Cassandra).
    pub(crate) fn skip_interval_above(&mut self, now: SimTime, longest: Span) {
        self.heartbeat.take_if(|(before, _)| now.since(*before) > longest);
    }

    /// Adds an interval that was not seen.
    pub(crate) fn assume(&mut self, interval: Span) {
        let interval = u32::try_from(interval.0 / UNIT).unwrap_or(u32::MAX);
        self.intervals.push_back(interval);
        self.sum += u64::from(interval);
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
        let mean = match self.intervals.len() {
            0 => period.0 as f64,
            count => (self.sum * UNIT) as f64 / count as f64,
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
        let mut arrivals = Arrivals::since(SimTime::ZERO);
        for at in [111, 222, 333, 444, 555] {
            arrivals.record(ms(at), 0, 4);
        }
        assert_eq!(arrivals.intervals.len(), 4);
        assert!((arrivals.phi(ms(666), Span::from_secs(1)) - std::f64::consts::LOG10_E).abs() < 0.01);
        assert!((arrivals.phi(ms(3000), Span::from_secs(1)) - 9.566).abs() < 0.01);
    }

    #[test]
    fn threshold_8_convicts_after_18_42_mean_intervals() {
        let mut arrivals = Arrivals::since(SimTime::ZERO);
        for at in 1..=10 {
            arrivals.record(ms(at * 100), 0, 5);
        }
        assert!(arrivals.phi(ms(1_000 + 1_842), Span::from_secs(1)) < 8.0);
        assert!(arrivals.phi(ms(1_000 + 1_843), Span::from_secs(1)) > 8.0);
    }

    #[test]
    fn the_mean_is_the_period_before_an_interval_is_known_and_the_windows_after() {
        let mut arrivals = Arrivals::since(ms(50));
        let after = |arrivals: &Arrivals, span: u64| {
            arrivals.phi(SimTime(arrivals.last_at.0 + Span::from_ms(span).0), Span::from_ms(10))
        };
        assert!((after(&arrivals, 10) - std::f64::consts::LOG10_E).abs() < 1e-12);
        for at in [50, 150, 250, 260, 270] {
            arrivals.record(ms(at), 0, 2);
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
        let mut arrivals = Arrivals::since(SimTime::ZERO);
        let (mut now, mut wrong, heartbeats) = (0u64, 0u32, 40_000);
        for _ in 0..heartbeats {
            now += (-math::ln(1.0 - stream.unit()) * 1e9) as u64;
            wrong += u32::from(arrivals.phi(SimTime(now), Span::from_secs(1)) > 1.0);
            arrivals.record(SimTime(now), 0, 1000);
        }
        let share = f64::from(wrong) / f64::from(heartbeats);
        // 4.5 standard errors, and 1 % for the window's own error.
        assert!((share - 0.1).abs() < 4.5 * (0.09f64 / f64::from(heartbeats)).sqrt() + 0.001, "{share}");
    }
}
