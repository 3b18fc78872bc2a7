//! Samples the failures of an episode by importance sampling, along with the weight that removes the bias.
//!
//! Every disk fails at its true rate. In addition, failures are forced on the nodes that share ranges with those that
//! have failed, at the rate 1/(h + s), where h is about the length of a repair and s the time since forcing began. The
//! weight is the likelihood ratio of the true process to this one. Between failures it grows in proportion to h + s,
//! and a failure multiplies it by its true rate divided by its total rate.
//!
//! Since true failures are never suppressed and forcing stops when all owners of a range have failed, weights stay
//! moderate even when failures of other nodes are common.

use dynamo_sim_core::kernel::{Span, Stream, math};
use dynamo_sim_scenario::build::Failure;

use super::ranges::RangeTable;

/// The number of failures after which an episode is cut off.
pub(super) const MAX_FAILURES: usize = 64;
/// The number of mean repair times after which an episode is cut off.
pub(super) const MAX_REPAIR_TIMES: f64 = 50.0;
/// The fraction of forced failures that go to the ranges with the most failed owners. The rest go to any range with a
/// failed owner.
const FOCUS_FRACTION: f64 = 0.8;
/// The time of the first failure, 1 ns. A script step at time 0 would run before the nodes have started.
pub(super) const FIRST_FAILURE_TIME: Span = Span(1);

/// The failures of an episode.
#[derive(Clone, Debug)]
pub(super) struct FailureSchedule {
    /// The failures in chronological order. The first is at [`FIRST_FAILURE_TIME`].
    pub failures: Vec<Failure>,
    /// The time up to which failures were sampled.
    pub horizon: Span,
    /// The intervals between failures. A failure of a node that is already down also starts a new interval.
    intervals: Vec<Interval>,
}

#[derive(Clone, Copy, Debug)]
struct Interval {
    start: Span,
    weight: f64,
    /// The reciprocal of the forcing rate at the start of the interval; infinite without forcing.
    scale: f64,
}

impl Interval {
    fn weight_at(&self, time: Span) -> f64 {
        self.weight * (1.0 + (time - self.start).0 as f64 / self.scale)
    }
}

impl FailureSchedule {
    /// Creates a schedule with a single failure.
    pub(super) fn single(failure: Failure, horizon: Span) -> FailureSchedule {
        let intervals = vec![Interval { start: failure.at, weight: 1.0, scale: f64::INFINITY }];
        FailureSchedule { failures: vec![failure], horizon, intervals }
    }

    /// Returns the importance-sampling weight at `time`, including the effect of a failure at exactly that time.
    pub(super) fn weight_at(&self, time: Span) -> f64 {
        self.intervals[self.intervals.partition_point(|interval| interval.start <= time) - 1].weight_at(time)
    }
}

/// Samples the failures of episodes by importance sampling.
#[derive(Clone, Copy, Debug)]
pub(super) struct FailureSampler<'a> {
    pub ranges: &'a RangeTable,
    /// The failure rate of one disk, per nanosecond.
    pub rate: f64,
    /// The fixed time until a failed disk is replaced. With random waits, the rare long ones that cause most losses
    /// would hardly be sampled.
    pub wait: Span,
    /// The mean time from the replacement until the node has its data, in nanoseconds.
    pub copy_time: f64,
}

impl FailureSampler<'_> {
    /// Returns the combined failure rate of all nodes, per nanosecond.
    pub(super) fn total_rate(&self) -> f64 {
        self.ranges.members.len() as f64 * self.rate
    }

    /// Returns the time to repair a failure if nothing else fails.
    fn repair_time(&self) -> f64 {
        self.wait.0 as f64 + self.copy_time
    }

    /// Samples the failures of one episode.
    pub(super) fn sample(&self, stream: &mut Stream) -> FailureSchedule {
        // Cap the horizon so that time arithmetic cannot overflow.
        let horizon =
            FIRST_FAILURE_TIME + Span((MAX_REPAIR_TIMES * self.repair_time()).min(Span::MAX.0 as f64 / 2.0) as u64);
        let mut time = FIRST_FAILURE_TIME;
        let mut node = self.random_member(stream);
        let mut weight = 1.0;
        let mut schedule = FailureSchedule { failures: Vec::new(), horizon, intervals: Vec::new() };
        let mut state = ForcingState { probabilities: Vec::new(), scale: 0.0, hits: 0 };
        loop {
            if !schedule.failures.iter().any(|earlier| earlier.node == node && time <= earlier.end_time()) {
                schedule.failures.push(Failure::disk(time, node, self.wait));
                self.retarget(&mut state, &schedule.failures);
            }
            let scale = if state.probabilities.is_empty() { f64::INFINITY } else { state.scale };
            let interval = Interval { start: time, weight, scale };
            schedule.intervals.push(interval);

            let natural_gap = -math::ln_1p(-stream.unit()) / self.total_rate();
            let uniform = stream.unit();
            let forced_gap = if scale.is_finite() { scale * uniform / (1.0 - uniform) } else { f64::INFINITY };
            let gap = Span((natural_gap.min(forced_gap) as u64).max(1));
            time = time + gap;
            if time >= horizon || schedule.intervals.len() == MAX_FAILURES {
                return FailureSchedule { horizon: horizon.min(time), ..schedule };
            }
            node = if forced_gap < natural_gap {
                sample_weighted(stream, &state.probabilities)
            } else {
                self.random_member(stream)
            };
            state.scale += gap.0 as f64;
            let forced_rate = state.probabilities.get(node).map_or(0.0, |chance| chance / state.scale);
            weight = interval.weight_at(time) * self.rate / (self.rate + forced_rate);
        }
    }

    fn random_member(&self, stream: &mut Stream) -> usize {
        self.ranges.members[stream.below(self.ranges.members.len() as u64) as usize]
    }

    /// Updates the forcing rate and targets after the last of `failures`.
    fn retarget(&self, state: &mut ForcingState, failures: &[Failure]) {
        let last = failures[failures.len() - 1];
        let copies = self.ranges.replication_factor();
        let is_hit = failures.len() == 1 || state.probabilities.get(last.node).is_some_and(|chance| *chance > 0.0);
        state.hits += usize::from(is_hit);
        // A loss needs `copies - 1` more failures within one repair time, so force them at about that pace.
        let scale = self.repair_time() / (copies.max(2) - 1) as f64;
        state.scale = if is_hit { scale } else { state.scale.max(scale) };
        // Stop forcing failures after `copies + 1` of them. The extra one is allowed because a forced failure may miss
        // the range that is closest to being lost.
        if state.hits > copies {
            return state.probabilities.clear();
        }
        // Count every node that has failed so far, since repair times are not known before the run.
        let mut failed: Vec<usize> = failures.iter().map(|failure| failure.node).collect();
        failed.sort_unstable();
        failed.dedup();
        state.probabilities = self.target_probabilities(&failed);
    }

    /// Returns each node's probability of getting the next forced failure. Empty if all owners of a range have failed.
    fn target_probabilities(&self, failed: &[usize]) -> Vec<f64> {
        // For each node, the largest number of failed owners in any of its ranges.
        let mut depths = vec![0; self.ranges.owned.len()];
        for owners in failed.iter().flat_map(|&node| &self.ranges.owned[node]).map(|&range| self.ranges.owners(range)) {
            let depth = owners.iter().filter(|owner| failed.contains(owner)).count();
            if depth == owners.len() {
                return Vec::new();
            }
            for &owner in owners {
                depths[owner] = depths[owner].max(depth);
            }
        }
        for &node in failed {
            depths[node] = 0;
        }
        if depths.iter().all(|&depth| depth == 0) {
            for &node in &self.ranges.members {
                depths[node] = 1;
            }
        }
        let deepest = depths.iter().copied().max().unwrap_or(0);
        let count = |min_depth: usize| depths.iter().filter(|&&depth| depth >= min_depth).count() as f64;
        let base_probability = (1.0 - FOCUS_FRACTION) / count(1);
        let focus_probability = FOCUS_FRACTION / count(deepest);
        let probability = |&depth: &usize| match depth {
            0 => 0.0,
            _ if depth == deepest => base_probability + focus_probability,
            _ => base_probability,
        };
        depths.iter().map(probability).collect()
    }
}

/// The current rate and targets of forced failures.
struct ForcingState {
    /// Each node's probability of getting the next forced failure; empty while nothing is forced.
    probabilities: Vec<f64>,
    /// The reciprocal of the forcing rate, in nanoseconds.
    scale: f64,
    /// The number of failures of targeted nodes, counting the first failure as one.
    hits: usize,
}

/// Samples an index with probability proportional to its weight.
fn sample_weighted(stream: &mut Stream, weights: &[f64]) -> usize {
    let mut remaining = stream.unit() * weights.iter().sum::<f64>();
    let mut picked = 0;
    for (index, weight) in weights.iter().enumerate().filter(|(_, weight)| **weight > 0.0) {
        picked = index;
        remaining -= weight;
        if remaining < 0.0 {
            break;
        }
    }
    picked
}
