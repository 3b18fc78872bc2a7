//! The mean interval between gossiped heartbeats in a cluster that has run for long.
//!
//! A node sees a peer's counter only when gossip brings it, so it skips some values, and the mean interval exceeds the
//! period in a large cluster. Simulating a full window of 1,000 rounds before each run would cost more than most runs.
//! Instead, this module follows the counter of a single node, which costs one step per exchange.

use std::cmp::Ordering;

use crate::kernel::rng::derive;
use crate::kernel::time::Span;
use crate::protocol::config::{Config, Detector, HeartbeatMode};

/// The number of intervals that the mean is taken over, which makes it accurate to about 0.5 %.
const INTERVALS: u64 = 10_000;
/// The rounds that are simulated before intervals count, and at least as many afterwards.
const WARMUP_ROUNDS: u64 = 20;

/// The settings of a cluster that determine the mean interval.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct SteadyGossip {
    members: usize,
    seeds: usize,
    period: Span,
    longest: Span,
}

impl SteadyGossip {
    /// Returns `None` unless the `members` of the cluster begin with a history of gossiped heartbeats.
    pub(crate) fn of(config: &Config, members: usize) -> Option<SteadyGossip> {
        match config.detector {
            Detector::Phi { heartbeats: HeartbeatMode::Gossiped, heartbeat_every, longest_interval, .. }
                if !config.membership.just_started =>
            {
                let longest = longest_interval.unwrap_or(Span::MAX);
                Some(SteadyGossip { members, seeds: config.membership.seeds.len(), period: heartbeat_every, longest })
            }
            _ => None,
        }
    }
}

/// Returns the mean of the intervals up to `longest` at which a node sees a counter increase in a healthy cluster. The
/// rounds follow the rules of `counters`, without network delays.
pub(crate) fn mean_heartbeat_interval(SteadyGossip { members, seeds, period, longest }: SteadyGossip) -> Span {
    if members <= 2 {
        return period;
    }
    let mut draws = 0;
    let mut below = |bound: usize| {
        draws += 1;
        (derive(0, draws) % bound as u64) as usize
    };
    // Time counts turns: in each round, the nodes take theirs in order. The last node is the one that is observed.
    let observed = members - 1;
    let mut counters = vec![0; members];
    let mut increased_at = vec![0; members];
    let (mut sum, mut count) = (0.0, 0.0);
    let rounds = WARMUP_ROUNDS + WARMUP_ROUNDS.max(INTERVALS / members as u64);
    for now in 0..rounds * members as u64 {
        let node = now as usize % members;
        counters[node] += u64::from(node == observed);
        let peer = (node + 1 + below(members - 1)) % members;
        let seed = Some(below(members - 1)).filter(|&seed| seed < seeds && peer >= seeds);
        for other in [Some(peer), seed].into_iter().flatten() {
            let (behind, ahead) = if counters[node] < counters[other] { (node, other) } else { (other, node) };
            if counters[behind] == counters[ahead] {
                continue;
            }
            counters[behind] = counters[ahead];
            let turns = now - std::mem::replace(&mut increased_at[behind], now);
            let interval = u128::from(turns) * u128::from(period.0) / members as u128;
            // Intervals of whole periods are common. Network delays put half of those at the limit beyond it.
            let weight = match interval.cmp(&u128::from(longest.0)) {
                _ if now < WARMUP_ROUNDS * members as u64 => 0.0,
                Ordering::Less => 1.0,
                Ordering::Equal => 0.5,
                Ordering::Greater => 0.0,
            };
            sum += weight * interval as f64;
            count += weight;
        }
    }
    if count == 0.0 { period } else { Span((sum / count) as u64) }
}
