//! Estimates how long a restarted owner takes to receive the writes that it missed, in nanoseconds.
//!
//! A node shares different key ranges with different sets of owners, and losing a write takes the disks of only one
//! such set. What matters is therefore when the node has caught up with an average set, which is sooner than with all
//! of them.

use std::collections::BTreeSet;

use dynamo_sim_core::kernel::{Span, pow};
use dynamo_sim_core::protocol::{Deliver, Pairs};

use super::episode::mean;
use super::ranges::RangeTable;

/// The maximum number of owner sets to sample.
const MAX_SAMPLED_SETS: usize = 64;

/// Returns the mean catch-up time with hinted handoff. Each other owner holds hints for the writes that it coordinated,
/// and scans them on its own timer, so the restarted owner waits for the last of these scans.
pub(super) fn hinted_handoff_lag(ranges: &RangeTable, deliver: Deliver, scan_every: Span) -> f64 {
    let period = scan_every.0 as f64;
    let last_holder = expected_uniform_max(ranges.replication_factor() - 1);
    match deliver {
        Deliver::Recovery => 0.0,
        Deliver::Scan => last_holder * period,
        Deliver::SecondScan => (1.0 + last_holder) * period,
        Deliver::Idle(rule) => (1.0 + last_holder) * rule.idle.0 as f64 + period / 2.0,
    }
}

pub(super) fn anti_entropy_lag(ranges: &RangeTable, pairs: Pairs, every: Span) -> f64 {
    let mut rounds = Vec::new();
    for set in (0..ranges.sets.len()).step_by(ranges.sets.len().div_ceil(MAX_SAMPLED_SETS)) {
        let owners = &ranges.sets[set].owners;
        for &node in owners {
            let lagging = LaggingOwner { ranges, set, node };
            rounds.push(match pairs {
                _ if owners.len() == 1 => 0.0,
                Pairs::Random => lagging.random_rounds(),
                Pairs::InTurn => lagging.round_robin_rounds(),
                Pairs::All => lagging.full_repair_rounds(),
                Pairs::OneRange => lagging.single_range_rounds(),
            });
        }
    }
    mean(rounds.into_iter()) * every.0 as f64
}

/// Returns the expected maximum of `count` values that are uniform on [0, 1].
fn expected_uniform_max(count: usize) -> f64 {
    count as f64 / (count + 1) as f64
}

/// Integrates `function` from 0 to 1.
fn integrate(function: impl Fn(f64) -> f64) -> f64 {
    mean((0..100).map(|step| function((f64::from(step) + 0.5) / 100.0)))
}

/// A node that lags behind the other owners of a set.
struct LaggingOwner<'a> {
    ranges: &'a RangeTable,
    set: usize,
    node: usize,
}

impl LaggingOwner<'_> {
    fn sources(&self) -> impl Iterator<Item = usize> {
        self.ranges.sets[self.set].owners.iter().copied().filter(|owner| *owner != self.node)
    }

    fn shared_ranges(&self) -> impl Iterator<Item = usize> {
        self.ranges.owned[self.node].iter().copied().filter(|range| self.ranges.all[*range].set == self.set)
    }

    /// Returns the other owners of each of the node's ranges, with repetitions.
    fn partners(&self, node: usize) -> Vec<usize> {
        let owners = self.ranges.owned[node].iter().flat_map(|range| self.ranges.owners(*range));
        owners.copied().filter(|owner| *owner != node).collect()
    }

    /// Returns the probability that `node` picks `peer` in a round.
    fn pick_probability(&self, node: usize, peer: usize) -> f64 {
        mean(self.partners(node).iter().map(|partner| f64::from(*partner == peer)))
    }

    /// Returns the mean number of anti-entropy rounds to catch up if peers are picked at random. An exchange compares
    /// everything that two nodes share, so one exchange with any other owner is enough, whichever side starts it.
    fn random_rounds(&self) -> f64 {
        let mut chances: Vec<_> = self.sources().map(|source| self.pick_probability(source, self.node)).collect();
        chances.push(self.sources().map(|source| self.pick_probability(self.node, source)).sum());
        let probability_behind = |time: f64| chances.iter().map(|chance| 1.0 - chance * time).product::<f64>();
        integrate(probability_behind) / (1.0 - probability_behind(1.0))
    }

    /// Returns the mean number of anti-entropy rounds to catch up if peers are picked in turn. In one cycle through its
    /// peers, the node has two exchanges with each other owner, one started by each side. The first of these suffices.
    fn round_robin_rounds(&self) -> f64 {
        let cycle = BTreeSet::from_iter(self.partners(self.node)).len() as f64;
        cycle * (1.0 - expected_uniform_max(2 * self.sources().count()))
    }

    /// Returns the mean number of anti-entropy rounds to catch up if each round repairs all primary ranges of a node.
    /// Each range then waits for the next round of its primary owner.
    fn full_repair_rounds(&self) -> f64 {
        expected_uniform_max(
            BTreeSet::from_iter(self.shared_ranges().map(|range| self.ranges.all[range].primary)).len(),
        )
    }

    /// Returns the mean number of anti-entropy rounds to catch up if each round compares one range with one peer. Of
    /// two owners, only the one earlier in the preference list starts an exchange. A range is therefore taken to be
    /// repaired once per cycle at its primary owner, and twice at the others.
    fn single_range_rounds(&self) -> f64 {
        let primary_ranges = self.shared_ranges().filter(|range| self.ranges.all[*range].primary == self.node).count();
        let other_ranges = self.shared_ranges().count() - primary_ranges;
        let exchanges = self.sources().count().min(2) as f64;
        let probability_done =
            |time: f64| pow(time, primary_ranges as f64) * pow(1.0 - pow(1.0 - time, exchanges), other_ranges as f64);
        self.partners(self.node).len() as f64 * (1.0 - integrate(probability_done))
    }
}
