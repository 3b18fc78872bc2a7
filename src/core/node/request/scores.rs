//! The measured read latency of each replica at one coordinator, by the rules of Cassandra's dynamic snitch.
//!
//! A score is the median of the last samples, with young ones weighing more. It is 0 without samples, so a replica that
//! nothing is known of is tried. Scores are renewed when somebody asks, so an idle coordinator has no timers.

use std::collections::{BTreeMap, VecDeque};

use crate::kernel::ids::NodeId;
use crate::kernel::math::exp;
use crate::kernel::sort;
use crate::kernel::time::{SimTime, Span};
use crate::protocol::operation::RequestId;

/// Samples kept of each replica.
const SAMPLES: usize = 100;
/// A sample weighs e^(-DECAY × its age in seconds).
const DECAY: f64 = 0.75;

/// The periods and the resolution of scores.
#[derive(Clone, Copy, Debug)]
pub struct Rules {
    pub every: Span,
    pub reset: Span,
    pub tick: Span,
    /// An unanswered read counts as this long once it has passed.
    pub timeout: Span,
}

#[derive(Debug, Default)]
struct Replica {
    /// When, and the latency in ticks.
    samples: VecDeque<(SimTime, u64)>,
    has_news: bool,
    score: u64,
}

#[derive(Debug)]
pub struct Scores {
    rules: Rules,
    replicas: BTreeMap<NodeId, Replica>,
    /// When the unanswered reads were sent.
    open: BTreeMap<(RequestId, NodeId), SimTime>,
    /// All reads of the last timeout, the oldest first.
    sent: VecDeque<(SimTime, RequestId, NodeId)>,
    renews_at: SimTime,
    resets_at: SimTime,
}

/// The first multiple of a period after now.
pub fn next_multiple(now: SimTime, period: Span) -> SimTime {
    SimTime((now.0 / period.0 + 1).saturating_mul(period.0))
}

impl Scores {
    pub fn new(rules: Rules, now: SimTime) -> Scores {
        let (replicas, open, sent) = Default::default();
        let (renews_at, resets_at) = (next_multiple(now, rules.every), next_multiple(now, rules.reset));
        Scores { rules, replicas, open, sent, renews_at, resets_at }
    }

    pub fn sent(&mut self, now: SimTime, request: RequestId, to: NodeId) {
        self.open.insert((request, to), now);
        self.sent.push_back((now, request, to));
    }

    /// A replica has answered, also if the read has ended meanwhile. An error says nothing of its speed.
    pub fn answered(&mut self, now: SimTime, request: RequestId, from: NodeId, is_error: bool) {
        self.advance(now);
        if let Some(sent_at) = self.open.remove(&(request, from)).filter(|_| !is_error) {
            self.add(now, from, now.since(sent_at));
        }
    }

    fn add(&mut self, at: SimTime, node: NodeId, latency: Span) {
        let replica = self.replicas.entry(node).or_default();
        if replica.samples.len() == SAMPLES {
            replica.samples.pop_front();
        }
        replica.samples.push_back((at, latency.0 / self.rules.tick.0));
        replica.has_news = true;
    }

    /// Brings the scores to the last renewal before now.
    pub fn advance(&mut self, now: SimTime) {
        if now < self.renews_at {
            return;
        }
        self.renews_at = next_multiple(now, self.rules.every);
        if now >= self.resets_at {
            self.resets_at = next_multiple(now, self.rules.reset);
            self.replicas.clear();
        }
        let timeout = self.rules.timeout;
        while let Some(&(at, request, to)) = self.sent.front().filter(|(at, ..)| now.since(*at) >= timeout) {
            self.sent.pop_front();
            if self.open.get(&(request, to)) == Some(&at) {
                self.open.remove(&(request, to));
                self.add(at + timeout, to, timeout);
            }
        }
        for replica in self.replicas.values_mut().filter(|replica| replica.has_news) {
            (replica.score, replica.has_news) = (median(&replica.samples), false);
        }
    }

    /// In ticks.
    pub fn of(&self, node: NodeId) -> u64 {
        self.replicas.get(&node).map_or(0, |replica| replica.score)
    }
}

fn median(samples: &VecDeque<(SimTime, u64)>) -> u64 {
    let newest = samples.iter().map(|(at, _)| *at).max().unwrap_or(SimTime::ZERO);
    let weight = |at: SimTime| exp(-DECAY * newest.since(at).0 as f64 / 1e9);
    let mut weighted: Vec<(u64, f64)> = samples.iter().map(|&(at, ticks)| (ticks, weight(at))).collect();
    sort::by_key(&mut weighted, |(ticks, _)| *ticks);
    let mut left = weighted.iter().map(|(_, weight)| weight).sum::<f64>() / 2.0;
    let is_middle = |(_, weight): &&(u64, f64)| {
        left -= weight;
        left < 0.0
    };
    weighted.iter().find(is_middle).map_or(0, |(ticks, _)| *ticks)
}

/// Sorts replicas by their scores, if in some place of their order a score is worse by more than `badness` than the one
/// that sorting would put there. Returns whether it did.
pub fn sort_if_bad<T>(replicas: &mut [T], badness: f64, score: impl Fn(&T) -> u64) -> bool {
    let mut sorted: smallvec::SmallVec<[u64; 8]> = replicas.iter().map(&score).collect();
    sorted.sort_unstable();
    let is_bad =
        replicas.iter().zip(sorted).any(|(replica, best)| score(replica) as f64 > (1.0 + badness) * best as f64);
    if is_bad {
        replicas.sort_by_key(score);
    }
    is_bad
}

#[cfg(test)]
mod tests {
    use super::*;

    const RULES: Rules = Rules {
        every: Span::from_ms(100),
        reset: Span::from_secs(600),
        tick: Span::from_ms(1),
        timeout: Span::from_secs(5),
    };

    fn at(ms: u64) -> SimTime {
        SimTime::ZERO + Span::from_ms(ms)
    }

    /// The order of the replicas 1, 2, … after one read of each with these latencies in microseconds.
    fn order(latencies: &[Option<u64>], badness: f64) -> Vec<u32> {
        let mut scores = Scores::new(RULES, SimTime::ZERO);
        for (latency, node) in latencies.iter().zip(1..) {
            if let Some(latency) = latency {
                scores.sent(SimTime::ZERO, RequestId(0), NodeId(node));
                scores.answered(SimTime::ZERO + Span::from_us(*latency), RequestId(0), NodeId(node), false);
            }
        }
        scores.advance(at(100));
        let mut nodes: Vec<u32> = (1..=latencies.len() as u32).collect();
        sort_if_bad(&mut nodes, badness, |&node| scores.of(NodeId(node)));
        nodes
    }

    #[test]
    fn a_slow_replica_goes_behind_and_one_without_samples_first() {
        assert_eq!(order(&[Some(10_000), Some(70_000), Some(20_000)], 0.1), [1, 3, 2]);
        assert_eq!(order(&[Some(10_000), Some(70_000), None], 0.1), [3, 1, 2]);
    }

    #[test]
    fn the_order_stays_until_a_replica_is_worse_than_the_badness_allows() {
        assert_eq!(order(&[Some(20_000), Some(10_000), Some(10_000)], 1.0), [1, 2, 3]);
        assert_eq!(order(&[Some(21_000), Some(10_000), Some(10_000)], 1.0), [2, 3, 1]);
    }

    #[test]
    fn differences_below_a_tick_are_not_seen() {
        assert_eq!(order(&[Some(900), Some(200), Some(200)], 1.0), [1, 2, 3]);
    }

    #[test]
    fn an_unanswered_read_counts_as_the_timeout_until_the_reset() {
        let mut scores = Scores::new(RULES, SimTime::ZERO);
        scores.sent(at(0), RequestId(0), NodeId(1));
        let score_at = |scores: &mut Scores, ms| (scores.advance(at(ms)), scores.of(NodeId(1))).1;
        assert_eq!([4_900, 5_000, 599_900, 600_000].map(|ms| score_at(&mut scores, ms)), [0, 5_000, 5_000, 0]);
    }

    #[test]
    fn young_samples_outweigh_more_old_ones() {
        let samples = [(at(0), 50), (at(0), 50), (at(0), 50), (at(2_000), 1)];
        assert_eq!(median(&samples.into()), 1);
    }
}
