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
    let mut at = 1;
    while at < BUCKETS {
        let next = (edges[at - 1] * 12 + 5) / 10;
        edges[at] = if next == edges[at - 1] { next + 1 } else { next };
        at += 1;
    }
    edges
};

/// The resolution of the latency histogram.
#[derive(Clone, Copy, Debug)]
pub enum BucketResolution {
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

/// A decaying histogram of read latencies, and the delay of speculative retries that follows from it.
#[derive(Debug)]
pub struct HedgeDelay {
    rules: HedgePercentile,
    buckets: BucketResolution,
    /// The decayed sample count of each bucket, keyed by the bucket's upper edge.
    weights: BTreeMap<Span, f64>,
    /// The delay before it is clamped to the configured limits. `None` while there is neither a sample nor a timeout.
    delay: Option<Span>,
    renews_at: SimTime,
    /// How long before each multiple of the period the delay is renewed.
    phase: Span,
    warm_start: Option<WarmStart>,
}

/// The beginning of a run, in which estimates stand for the reads that a running cluster would have measured.
#[derive(Debug)]
struct WarmStart {
    /// The estimated latencies of the reads so far, in ascending order, each with its count.
    estimates: Vec<(Span, u64)>,
    /// The delay that follows from them.
    delay: Span,
    /// A renewal from this time on ends the warm start. An earlier one may only raise the delay, since the first few
    /// reads say little about a percentile, but do show a queue.
    until: SimTime,
}

impl HedgeDelay {
    /// Creates an empty histogram. Until it has samples, the delay is half of the read timeout, or the configured
    /// minimum if the samples are round trips to replicas.
    pub fn new(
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
        let renews_at = next_multiple(now, rules.every);
        HedgeDelay { rules, buckets, weights: BTreeMap::new(), delay, renews_at, phase: Span::ZERO, warm_start: None }
    }

    /// Shifts the renewals, so that nodes are in step neither with each other nor with a fault at a round time.
    pub fn with_phase(mut self, phase: Span, now: SimTime) -> HedgeDelay {
        self.phase = phase;
        self.renews_at = self.next_renewal(now);
        self
    }

    fn next_renewal(&self, now: SimTime) -> SimTime {
        SimTime(next_multiple(now + self.phase, self.rules.every).0 - self.phase.0)
    }

    /// Begins a warm start that lasts for at least a period. If it is `for_good`, measurements never count.
    pub fn with_warm_start(self, for_good: bool) -> HedgeDelay {
        let warm_start =
            WarmStart { estimates: Vec::new(), delay: Span::ZERO, until: self.next_renewal(self.renews_at) };
        let renews_at = if for_good { SimTime::MAX } else { self.renews_at };
        HedgeDelay { warm_start: Some(warm_start), delay: Some(Span::ZERO), renews_at, ..self }
    }

    /// During a warm start, counts the estimated latency of a read that begins.
    pub fn record_estimate(&mut self, estimate: impl FnOnce() -> Span) {
        let Some(WarmStart { estimates, delay, .. }) = &mut self.warm_start else { return };
        let estimate = estimate();
        match estimates.binary_search_by_key(&estimate, |(known, _)| *known) {
            Ok(place) => estimates[place].1 += 1,
            Err(place) => estimates.insert(place, (estimate, 1)),
        }
        let mut above = (1.0 - self.rules.percentile) * estimates.iter().map(|(_, count)| count).sum::<u64>() as f64;
        let reaches = |(_, count): &&(Span, u64)| {
            above -= *count as f64;
            above < 0.0
        };
        let (latency, _) = estimates.iter().rev().find(reaches).unwrap_or(&estimates[0]);
        *delay = self.buckets.upper_edge(*latency);
    }

    /// Adds the latency of a finished read to the histogram, whether the read succeeded or not.
    pub fn record(&mut self, now: SimTime, latency: Span) {
        self.advance(now);
        *self.weights.entry(self.buckets.upper_edge(latency)).or_default() += 1.0;
    }

    /// The delay of the speculative retry for a read that begins at `now`.
    pub fn delay_at(&mut self, now: SimTime) -> Option<Span> {
        self.advance(now);
        let least = self.warm_start.as_ref().map_or(Span::ZERO, |warm| warm.delay).max(self.rules.at_least);
        let delay = self.delay.map(|delay| delay.max(least));
        delay.into_iter().chain(self.rules.at_most).min()
    }

    /// Recomputes the delay and decays the counts, once in each period.
    fn advance(&mut self, now: SimTime) {
        if now < self.renews_at {
            return;
        }
        let next = self.next_renewal(now);
        match self.rules.of {
            HedgeSamples::Reads => self.renew_from_reads(now, next.since(self.renews_at)),
            HedgeSamples::Replies => self.renew_from_replies(now),
        }
        self.renews_at = next;
    }

    fn renew_from_reads(&mut self, now: SimTime, elapsed: Span) {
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
    /// decayed counts down. A bucket with one sample is empty after one renewal, so low rates lead to earlier hedges.
    fn renew_from_replies(&mut self, now: SimTime) {
        let total: f64 = self.weights.values().sum();
        match self.edge_at_rank((self.rules.percentile * total).floor()) {
            Some(edge) => {
                self.delay = Some(if edge >= Span::from_ms(1) { Span::from_ms(edge.0 / 1_000_000) } else { edge });
                self.warm_start.take_if(|warm| warm.until <= now);
            }
            None => self.delay = Some(self.rules.at_least),
        }
        // Reads trigger the renewals, so periods without reads cause no decay.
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
    fn the_delay_is_half_the_timeout_and_then_the_upper_edge_of_the_percentile() {
        assert!(EDGES.windows(3).any(|edges| edges == [924, 1109, 1331]));
        let mut delay = after_reads(RULES);
        assert_eq!(delay.delay_at(at(4)), Some(Span::from_ms(2_500)));
        assert_eq!(delay.delay_at(at(5)), Some(Span::from_us(1_109)));
        assert_eq!(delay.delay_at(at(100_000)), Some(Span::from_us(1_109)));
    }

    #[test]
    fn a_warm_start_ignores_a_kind_of_read_that_is_rarer_than_the_tail() {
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
    fn the_first_renewal_of_a_warm_start_may_only_raise_the_delay() {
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
    fn a_delay_from_round_trips_has_whole_milliseconds_and_is_at_most_half_the_timeout() {
        let rules = HedgePercentile { of: HedgeSamples::Replies, ..RULES };
        for (trip_us, delay_ms) in [(2_500, 2), (4_000_000, 2_500)] {
            let mut delay = HedgeDelay::new(rules, BucketResolution::Coarse, Some(Span::from_secs(5)), at(0));
            delay.record(at(1), Span::from_us(trip_us));
            assert_eq!(delay.delay_at(at(5)), Some(Span::from_ms(delay_ms)));
        }
    }

    /// Of 10 samples, the P99 has rank floor(9.9) = 9. One renewal later, the counts 8 and 2 have decayed to 7 and 1, and
    /// the rank is floor(7.92) = 7.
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
    fn old_samples_fade() {
        let mut delay = after_reads(RULES);
        delay.record(at(600), Span::from_us(1_200));
        assert_eq!(delay.delay_at(at(605)), Some(Span::from_us(1_331)));
    }

    #[test]
    fn the_delay_keeps_to_its_limits() {
        let (at_least, at_most) = (Span::from_ms(2), Some(Span::from_ms(50)));
        let mut delay = after_reads(HedgePercentile { at_least, at_most, ..RULES });
        assert_eq!((delay.delay_at(at(4)), delay.delay_at(at(5))), (at_most, Some(at_least)));
    }
}
