//! The measured read latency of each replica at one coordinator, by the rules of Cassandra's dynamic snitch.
//!
//! A replica's score is the weighted median of its latest latencies, in which recent samples count more. A replica
//! without samples scores 0, so it gets tried. Scores are updated on demand, so an idle coordinator has no timers.
//!
//! Local reads never contact other regions. Those replicas keep the score 0, so in a multi-region cluster the order
//! always exceeds the badness threshold and is sorted.

use std::collections::VecDeque;

use crate::kernel::ids::NodeId;
use crate::kernel::map::Map;
use crate::kernel::math::exp;
use crate::kernel::time::{SimTime, Span};
use crate::protocol::operation::RequestId;

/// The number of latency samples that are kept for each replica.
const SAMPLES: usize = 100;
/// The decay rate of samples: a sample has the weight e^(-DECAY × its age in seconds).
const DECAY: f64 = 0.75;

/// How often scores are recomputed and cleared, and the resolution of latency samples.
#[derive(Clone, Copy, Debug)]
pub(super) struct SnitchConfig {
    pub update_interval: Span,
    pub reset_interval: Span,
    pub resolution: Span,
    /// A read that stays unanswered for this long is recorded with this latency.
    pub timeout: Span,
}

/// All weights are scaled down when a new weight would exceed e to this power, so that they cannot overflow.
const EXPONENT_MAX: f64 = 200.0;

/// The latest latency samples of one replica. A sample's weight is computed once, relative to a fixed time. Ageing
/// would scale all weights by the same factor, which does not change the median.
#[derive(Debug, Default)]
struct Samples {
    /// The latency in ticks and the weight of each sample, oldest first.
    recent: VecDeque<(u64, f64)>,
    /// The samples grouped by latency, ascending: the latency, the number of samples, and their total weight.
    sums: Vec<(u64, u32, f64)>,
    /// The reference time of the weights: a sample taken at this time has weight 1.
    landmark: Option<SimTime>,
}

impl Samples {
    fn add(&mut self, at: SimTime, ticks: u64) {
        if self.recent.len() == SAMPLES {
            let (ticks, weight) = self.recent.pop_front().expect("there are samples");
            let index = self.sums.partition_point(|sum| sum.0 < ticks);
            self.sums[index].1 -= 1;
            self.sums[index].2 -= weight;
            if self.sums[index].1 == 0 {
                self.sums.remove(index);
            }
        }
        let landmark = *self.landmark.get_or_insert(at);
        let mut exponent = DECAY * (at.0 as i64 - landmark.0 as i64) as f64 / 1e9;
        if exponent > EXPONENT_MAX {
            let factor = exp(-exponent);
            for sample in &mut self.recent {
                sample.1 *= factor;
            }
            for sum in &mut self.sums {
                sum.2 *= factor;
            }
            self.landmark = Some(at);
            exponent = 0.0;
        }
        let weight = exp(exponent);
        let index = self.sums.partition_point(|sum| sum.0 < ticks);
        self.recent.push_back((ticks, weight));
        match self.sums.get_mut(index).filter(|sum| sum.0 == ticks) {
            Some((_, count, sum)) => (*count, *sum) = (*count + 1, *sum + weight),
            None => self.sums.insert(index, (ticks, 1, weight)),
        }
    }

    fn median(&self) -> u64 {
        let mut remaining = self.sums.iter().map(|sum| sum.2).sum::<f64>() / 2.0;
        let is_middle = |sum: &&(u64, u32, f64)| {
            remaining -= sum.2;
            remaining < 0.0
        };
        self.sums.iter().find(is_middle).map_or(0, |sum| sum.0)
    }
}

#[derive(Debug, Default)]
struct Replica {
    samples: Samples,
    has_new_samples: bool,
    score: u64,
}

#[derive(Debug)]
pub(super) struct LatencyScores {
    rules: SnitchConfig,
    replicas: Map<NodeId, Replica>,
    /// The replicas that have received samples since the scores were last recomputed.
    with_new_samples: Vec<NodeId>,
    /// The time at which each unanswered read was sent, and the earlier wait that counts towards its latency.
    open: Map<(RequestId, NodeId), (SimTime, Span)>,
    /// The reads that have not been checked for a timeout yet, oldest first.
    sent: VecDeque<(SimTime, RequestId, NodeId)>,
    next_update_at: SimTime,
    next_reset_at: SimTime,
}

/// Returns the first multiple of `period` after `now`.
pub(super) fn next_multiple(now: SimTime, period: Span) -> SimTime {
    SimTime((now.0 / period.0 + 1).saturating_mul(period.0))
}

impl LatencyScores {
    pub(super) fn new(rules: SnitchConfig, now: SimTime) -> LatencyScores {
        let (replicas, with_new_samples, open, sent) = Default::default();
        let next_update_at = next_multiple(now, rules.update_interval);
        let next_reset_at = next_multiple(now, rules.reset_interval);
        LatencyScores { rules, replicas, with_new_samples, open, sent, next_update_at, next_reset_at }
    }

    pub(super) fn on_sent(&mut self, now: SimTime, request: RequestId, to: NodeId, waited: Span) {
        self.open.insert((request, to), (now, waited));
        self.sent.push_back((now, request, to));
    }

    /// Records the latency of a replica's answer, even if the get has ended. An error is not sampled, because it says
    /// nothing about the replica's speed.
    pub(super) fn on_response(&mut self, now: SimTime, request: RequestId, from: NodeId, is_error: bool) {
        self.advance(now);
        // A read is no longer open if it has been answered before, or recorded as a timeout.
        if let Some((sent_at, waited)) = self.open.remove(&(request, from))
            && !is_error
        {
            self.add(now, from, waited + now.since(sent_at));
        }
    }

    fn add(&mut self, at: SimTime, node: NodeId, latency: Span) {
        let replica = self.replicas.entry(node).or_default();
        replica.samples.add(at, latency.0 / self.rules.resolution.0);
        if !std::mem::replace(&mut replica.has_new_samples, true) {
            self.with_new_samples.push(node);
        }
    }

    /// Recomputes the scores if their periodic update is due.
    #[inline(always)]
    pub(super) fn advance(&mut self, now: SimTime) {
        if now >= self.next_update_at {
            self.update_scores(now);
        }
    }

    #[inline(never)]
    fn update_scores(&mut self, now: SimTime) {
        self.next_update_at = next_multiple(now, self.rules.update_interval);
        if now >= self.next_reset_at {
            self.next_reset_at = next_multiple(now, self.rules.reset_interval);
            self.replicas.clear();
            self.with_new_samples.clear();
        }
        let timeout = self.rules.timeout;
        while let Some(&(at, request, to)) = self.sent.front().filter(|(at, ..)| now.since(*at) >= timeout) {
            self.sent.pop_front();
            if self.open.get(&(request, to)).is_some_and(|&(sent_at, _)| sent_at == at) {
                self.open.remove(&(request, to));
                self.add(at + timeout, to, timeout);
            }
        }
        for node in self.with_new_samples.drain(..) {
            let replica = self.replicas.get_mut(&node).expect("it has samples");
            replica.score = replica.samples.median();
            replica.has_new_samples = false;
        }
    }

    /// Returns the score of `node`: its median latency in ticks, or 0 without samples. Lower is better.
    pub(super) fn score(&self, node: NodeId) -> u64 {
        self.replicas.get(&node).map_or(0, |replica| replica.score)
    }
}

/// Sorts `replicas` by score if their order is bad enough, and returns whether it sorted. The order is bad if the score
/// at some position exceeds `1 + badness` times the score that sorting would put there.
pub(super) fn sort_if_badness_exceeded<T: Copy>(replicas: &mut [T], badness: f64, score: impl Fn(&T) -> u64) -> bool {
    let scores: smallvec::SmallVec<u64, 8> = replicas.iter().map(&score).collect();
    if badness >= 0.0 && scores.is_sorted() {
        return false;
    }
    let mut sorted = smallvec::SmallVec::<u64, 8>::from(&scores[..]);
    sorted.sort_unstable();
    let is_bad = scores.iter().zip(&sorted).any(|(&score, &best)| score as f64 > (1.0 + badness) * best as f64);
    if is_bad {
        crate::kernel::sort::insertion_sort_by_key(replicas, score);
    }
    is_bad
}

#[cfg(test)]
mod tests {
    use super::*;

    const RULES: SnitchConfig = SnitchConfig {
        update_interval: Span::from_ms(100),
        reset_interval: Span::from_secs(600),
        resolution: Span::from_ms(1),
        timeout: Span::from_secs(5),
    };

    fn at(ms: u64) -> SimTime {
        SimTime::ZERO + Span::from_ms(ms)
    }

    /// The order of the replicas 1, 2, … after one read of each with these latencies in microseconds.
    fn order(latencies: &[Option<u64>], badness: f64) -> Vec<u32> {
        let mut scores = LatencyScores::new(RULES, SimTime::ZERO);
        for (latency, node) in latencies.iter().zip(1..) {
            if let Some(latency) = latency {
                scores.on_sent(SimTime::ZERO, RequestId(0), NodeId(node), Span::ZERO);
                scores.on_response(SimTime::ZERO + Span::from_us(*latency), RequestId(0), NodeId(node), false);
            }
        }
        scores.advance(at(100));
        let mut nodes: Vec<u32> = (1..=latencies.len() as u32).collect();
        sort_if_badness_exceeded(&mut nodes, badness, |&node| scores.score(NodeId(node)));
        nodes
    }

    #[test]
    fn slow_replica_sorts_last_and_unsampled_replica_first() {
        assert_eq!(order(&[Some(10_000), Some(70_000), Some(20_000)], 0.1), [1, 3, 2]);
        assert_eq!(order(&[Some(10_000), Some(70_000), None], 0.1), [3, 1, 2]);
    }

    #[test]
    fn order_is_kept_within_badness_threshold() {
        assert_eq!(order(&[Some(20_000), Some(10_000), Some(10_000)], 1.0), [1, 2, 3]);
        assert_eq!(order(&[Some(21_000), Some(10_000), Some(10_000)], 1.0), [2, 3, 1]);
    }

    #[test]
    fn differences_below_resolution_are_ignored() {
        assert_eq!(order(&[Some(900), Some(200), Some(200)], 1.0), [1, 2, 3]);
    }

    #[test]
    fn an_unanswered_read_counts_as_the_timeout_until_the_reset() {
        let mut scores = LatencyScores::new(RULES, SimTime::ZERO);
        scores.on_sent(at(0), RequestId(0), NodeId(1), Span::ZERO);
        let score_at = |scores: &mut LatencyScores, ms| (scores.advance(at(ms)), scores.score(NodeId(1))).1;
        assert_eq!([4_900, 5_000, 599_900, 600_000].map(|ms| score_at(&mut scores, ms)), [0, 5_000, 5_000, 0]);
    }

    #[test]
    fn recent_samples_outweigh_older_ones() {
        // Three samples of age t have 3 e^(-0.75 t) times the weight of a new sample, so they break even at t = 1.46 s.
        // That must also hold after an idle day.
        for start in [0, 86_400_000] {
            for (age, median) in [(1_400, 50), (1_500, 1)] {
                let mut samples = Samples::default();
                for _ in 0..2 * SAMPLES * usize::from(start > 0) {
                    samples.add(at(0), 7);
                }
                for _ in 0..3 {
                    samples.add(at(start), 50);
                }
                samples.add(at(start + age), 1);
                assert_eq!(samples.median(), median);
            }
        }
    }
}
