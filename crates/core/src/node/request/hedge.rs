//! The delay of a speculative retry (a hedge), as a percentile of earlier read latencies. The latencies are kept in a
//! histogram whose counts decay, and the delay is the upper edge of the percentile's bucket.

use std::collections::BTreeMap;

use crate::kernel::math::pow;
use crate::kernel::time::{SimTime, Span};
use crate::node::request::snitch::next_multiple;
use crate::protocol::config::{HedgePercentile, HedgeSamples};

/// The number of coarse buckets, which is enough for latencies of some hours.
const BUCKETS: usize = 128;

/// The upper edges of the coarse buckets, in microseconds. Each edge is 1.2 times the previous edge, rounded, and
/// exceeds it by at least 1.
const EDGES: [u64; BUCKETS] = {
    let mut edges = [1; BUCKETS];
    let mut index = 1;
    while index < BUCKETS {
        let next = (edges[index - 1] * 12 + 5) / 10;
        edges[index] = if next == edges[index - 1] { next + 1 } else { next };
        index += 1;
    }
    edges
};

/// The resolution of the latency histogram.
#[derive(Clone, Copy, Debug)]
pub(crate) enum BucketResolution {
    /// Each bucket's edge is 20 % above the previous edge, as at Cassandra's coordinators.
    Coarse,
    /// A bucket spans at most 0.1 % of its value, as in the HDR histograms of drivers. If latencies differ little, one
    /// coarse bucket would hold them all, and no read would be hedged.
    Fine,
}

impl BucketResolution {
    fn upper_edge(self, latency: Span) -> Span {
        match self {
            BucketResolution::Coarse => {
                Span::from_us(EDGES[EDGES.partition_point(|&edge| edge < latency.0 / 1_000).min(BUCKETS - 1)])
            }
            BucketResolution::Fine => Span(
                (latency.0 | latency.0.checked_ilog2().map_or(0, |top| (1 << top.saturating_sub(10)) - 1))
                    .saturating_add(1),
            ),
        }
    }
}

/// A decaying histogram of read latencies, and the delay of speculative retries derived from it.
#[derive(Debug)]
pub(crate) struct HedgeDelay {
    rules: HedgePercentile,
    buckets: BucketResolution,
    /// The decayed sample count of each bucket, keyed by the bucket's upper edge.
    weights: BTreeMap<Span, f64>,
    /// The delay before it is clamped to the configured limits. `None` while there is neither a sample nor a timeout.
    delay: Option<Span>,
    next_update_at: SimTime,
    /// How long before each multiple of the period the delay is recomputed.
    phase: Span,
    warm_start: Option<WarmStart>,
}

/// The initial phase of a run, in which estimates substitute for the latencies that a running cluster would have
/// measured.
#[derive(Debug)]
struct WarmStart {
    /// The estimated latencies of the reads so far, in ascending order, each with its count.
    estimates: Vec<(Span, u64)>,
    /// The delay derived from `estimates`.
    delay: Span,
    /// An update at or after this time ends the warm start. An earlier update may only raise the delay, since the first
    /// few reads say little about a percentile, but do show a queue.
    until: SimTime,
}

impl HedgeDelay {
    /// Creates an empty histogram. Until it has samples, the delay is half of the read timeout, or the configured
    /// minimum if the samples are round trips to replicas.
    pub(crate) fn new(
        mut rules: HedgePercentile,
        buckets: BucketResolution,
        timeout: Option<Span>,
        now: SimTime,
    ) -> HedgeDelay {
        let half_timeout = timeout.map(|timeout| Span(timeout.0 / 2));
        let delay = match rules.of {
            HedgeSamples::Reads => half_timeout,
            HedgeSamples::Replies => {
                // ScyllaDB leaves a retry half of the timeout.
                rules.at_most = rules.at_most.or(half_timeout.map(|half| half.max(rules.at_least)));
                Some(rules.at_least)
            }
        };
        let next_update_at = next_multiple(now, rules.every);
        HedgeDelay {
            rules,
            buckets,
            weights: BTreeMap::new(),
            delay,
            next_update_at,
            phase: Span::ZERO,
            warm_start: None,
        }
    }

    /// Offsets the periodic updates, so that nodes are not synchronised with each other or with faults scheduled at
    /// round numbers of seconds.
    pub(crate) fn with_phase(mut self, phase: Span, now: SimTime) -> HedgeDelay {
        self.phase = phase;
        self.next_update_at = self.next_update(now);
        self
    }

    fn next_update(&self, now: SimTime) -> SimTime {
        SimTime(next_multiple(now + self.phase, self.rules.every).0 - self.phase.0)
    }

    /// Begins a warm start that lasts for at least a period. If `is_permanent` is set, measurements are never used.
    pub(crate) fn with_warm_start(self, is_permanent: bool) -> HedgeDelay {
        let warm_start =
            WarmStart { estimates: Vec::new(), delay: Span::ZERO, until: self.next_update(self.next_update_at) };
        let next_update_at = if is_permanent { SimTime::MAX } else { self.next_update_at };
        HedgeDelay { warm_start: Some(warm_start), delay: Some(Span::ZERO), next_update_at, ..self }
    }

    /// Records the estimated latency of a new read during a warm start.
    pub(crate) fn record_estimate(&mut self, estimate: impl FnOnce() -> Span) {
        let Some(WarmStart { estimates, delay, .. }) = &mut self.warm_start else { return };
        let estimate = estimate();
        match estimates.binary_search_by_key(&estimate, |(latency, _)| *latency) {
            Ok(index) => estimates[index].1 += 1,
            Err(index) => estimates.insert(index, (estimate, 1)),
        }
        let mut above = (1.0 - self.rules.percentile) * estimates.iter().map(|(_, count)| count).sum::<u64>() as f64;
        let reaches_percentile = |(_, count): &&(Span, u64)| {
            above -= *count as f64;
            above < 0.0
        };
        let (latency, _) = estimates.iter().rev().find(reaches_percentile).unwrap_or(&estimates[0]);
        *delay = self.buckets.upper_edge(*latency);
    }

    /// Adds the latency of a finished read to the histogram, whether the read succeeded or not.
    pub(crate) fn record(&mut self, now: SimTime, latency: Span) {
        self.advance(now);
        *self.weights.entry(self.buckets.upper_edge(latency)).or_default() += 1.0;
    }

    /// Returns the speculative retry delay for a read that begins at `now`.
    pub(crate) fn delay_at(&mut self, now: SimTime) -> Option<Span> {
        self.advance(now);
        let min_delay = self.warm_start.as_ref().map_or(Span::ZERO, |warm| warm.delay).max(self.rules.at_least);
        let delay = self.delay.map(|delay| delay.max(min_delay));
        delay.into_iter().chain(self.rules.at_most).min()
    }

    /// Recomputes the delay and decays the counts, once in each period.
    fn advance(&mut self, now: SimTime) {
        if now < self.next_update_at {
            return;
        }
        let next = self.next_update(now);
        match self.rules.of {
            HedgeSamples::Reads => self.update_from_reads(now, next.since(self.next_update_at)),
            HedgeSamples::Replies => self.update_from_replies(now),
        }
        self.next_update_at = next;
    }

    fn update_from_reads(&mut self, now: SimTime, elapsed: Span) {
        let total: f64 = self.weights.values().sum();
        if let Some(edge) = self.edge_at_rank(self.rules.percentile * total) {
            self.delay = Some(edge);
            self.warm_start.take_if(|warm| warm.until <= now);
        }
        let factor = self.decay_factor(elapsed);
        for weight in self.weights.values_mut() {
            *weight *= factor;
        }
    }

    /// Follows ScyllaDB's `table::get_coordinator_read_latency_percentile`, which rounds the rank, the delay and the
    /// decayed counts down. A bucket with one sample is empty after one update, so low rates lead to earlier hedges.
    fn update_from_replies(&mut self, now: SimTime) {
        let total: f64 = self.weights.values().sum();
        match self.edge_at_rank((self.rules.percentile * total).floor()) {
            Some(edge) => {
                self.delay = Some(if edge >= Span::from_ms(1) { Span::from_ms(edge.0 / 1_000_000) } else { edge });
                self.warm_start.take_if(|warm| warm.until <= now);
            }
            None => self.delay = Some(self.rules.at_least),
        }
        // Reads trigger the updates, so periods without reads cause no decay.
        let factor = self.decay_factor(self.rules.every);
        for weight in self.weights.values_mut() {
            *weight = (*weight * factor).floor();
        }
    }

    /// Returns the upper edge of the first non-empty bucket at which the cumulative count reaches `rank`.
    fn edge_at_rank(&self, rank: f64) -> Option<Span> {
        let mut cumulative = 0.0;
        for (&edge, &weight) in &self.weights {
            cumulative += weight;
            if weight > 0.0 && cumulative >= rank {
                return Some(edge);
            }
        }
        None
    }

    fn decay_factor(&self, elapsed: Span) -> f64 {
        pow(0.5, elapsed.0 as f64 / self.rules.half_life.0 as f64)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RULES: HedgePercentile = HedgePercentile {
        percentile: 0.99,
        at_least: Span::ZERO,
        at_most: None,
        every: Span::from_secs(5),
        half_life: Span::from_secs(60),
        of: HedgeSamples::Reads,
        warm: false,
    };

    fn at(seconds: u64) -> SimTime {
        SimTime::ZERO + Span::from_secs(seconds)
    }

    fn after_reads(rules: HedgePercentile) -> HedgeDelay {
        let mut delay = HedgeDelay::new(rules, BucketResolution::Coarse, Some(Span::from_secs(5)), at(0));
        for _ in 0..995 {
            delay.record(at(1), Span::from_ms(1));
        }
        for _ in 0..5 {
            delay.record(at(1), Span::from_ms(100));
        }
        delay
    }

    #[test]
    fn delay_starts_at_half_timeout_then_tracks_percentile() {
        assert!(EDGES.windows(3).any(|edges| edges == [924, 1109, 1331]));
        let mut delay = after_reads(RULES);
        assert_eq!(delay.delay_at(at(4)), Some(Span::from_ms(2_500)));
        assert_eq!(delay.delay_at(at(5)), Some(Span::from_us(1_109)));
        assert_eq!(delay.delay_at(at(100_000)), Some(Span::from_us(1_109)));
    }

    #[test]
    fn warm_start_ignores_estimates_beyond_percentile() {
        let mut delay = HedgeDelay::new(RULES, BucketResolution::Coarse, None, at(0)).with_warm_start(false);
        let mut after = |reads: u32, us: u64| {
            for _ in 0..reads {
                delay.record_estimate(|| Span::from_us(us));
            }
            delay.delay_at(at(1))
        };
        assert_eq!(after(1, 1_300), Some(Span::from_us(1_331)));
        assert_eq!(after(90, 1_000), Some(Span::from_us(1_331)), "1 of 91 is more than 1 %");
        assert_eq!(after(20, 1_000), Some(Span::from_us(1_109)));
    }

    #[test]
    fn first_update_after_warm_start_only_raises_delay() {
        let delays = |measured_us: u64| {
            let mut delay = HedgeDelay::new(RULES, BucketResolution::Coarse, None, at(0)).with_warm_start(false);
            delay.record_estimate(|| Span::from_us(1_000));
            delay.record(at(1), Span::from_us(measured_us));
            [4, 5, 10].map(|second| delay.delay_at(at(second)).map(|delay| delay.0 / 1_000))
        };
        assert_eq!(delays(1_300), [1_109, 1_331, 1_331].map(Some));
        assert_eq!(delays(900), [1_109, 1_109, 924].map(Some));
    }

    #[test]
    fn round_trip_delay_is_whole_ms_and_capped_at_half_timeout() {
        let rules = HedgePercentile { of: HedgeSamples::Replies, ..RULES };
        for (trip_us, delay_ms) in [(2_500, 2), (4_000_000, 2_500)] {
            let mut delay = HedgeDelay::new(rules, BucketResolution::Coarse, Some(Span::from_secs(5)), at(0));
            delay.record(at(1), Span::from_us(trip_us));
            assert_eq!(delay.delay_at(at(5)), Some(Span::from_ms(delay_ms)));
        }
    }

    /// Of 10 samples, the P99 has rank floor(9.9) = 9. One update later, the counts 8 and 2 have decayed to 7 and 1,
    /// and the rank is floor(7.92) = 7.
    #[test]
    fn round_trip_counts_decay_in_integers() {
        let (every, half_life) = (Span::from_secs(1), Span::from_ms(6_600));
        let rules = HedgePercentile { of: HedgeSamples::Replies, every, half_life, ..RULES };
        let mut delay = HedgeDelay::new(rules, BucketResolution::Coarse, None, at(0));
        for trip_us in [2_500; 8].into_iter().chain([9_500; 2]) {
            delay.record(at(0), Span::from_us(trip_us));
        }
        assert_eq!([1, 2].map(|second| delay.delay_at(at(second))), [9, 2].map(|ms| Some(Span::from_ms(ms))));
    }

    #[test]
    fn old_samples_decay() {
        let mut delay = after_reads(RULES);
        delay.record(at(600), Span::from_us(1_200));
        assert_eq!(delay.delay_at(at(605)), Some(Span::from_us(1_331)));
    }

    #[test]
    fn delay_is_clamped_to_limits() {
        let (at_least, at_most) = (Span::from_ms(2), Some(Span::from_ms(50)));
        let mut delay = after_reads(HedgePercentile { at_least, at_most, ..RULES });
        assert_eq!((delay.delay_at(at(4)), delay.delay_at(at(5))), (at_most, Some(at_least)));
    }
}
