//! How long an owner that is back lacks the writes which it has missed, in nanoseconds.
//!
//! A write is lost with the disks of one set of owners. So these are the times until the owner has caught up with an
//! average set, which is sooner than with all its sets.

use std::collections::BTreeSet;

use super::episode::mean;
use super::ranges::Ranges;
use crate::kernel::math::pow;
use crate::kernel::time::Span;
use crate::protocol::config::{Deliver, Pairs};

/// So many sets of owners stand for all.
const SETS_MAX: usize = 64;

/// Each other owner has coordinated some writes, and scans its hints at a phase of its own.
pub(super) fn by_hints(ranges: &Ranges, deliver: Deliver, scan_every: Span) -> f64 {
    let period = scan_every.0 as f64;
    let last_holder = last_of(ranges.copies() - 1);
    match deliver {
        Deliver::Recovery => 0.0,
        Deliver::Scan => last_holder * period,
        Deliver::SecondScan => (1.0 + last_holder) * period,
        Deliver::Idle(rule) => (1.0 + last_holder) * rule.idle.0 as f64 + period / 2.0,
    }
}

pub(super) fn by_anti_entropy(ranges: &Ranges, pairs: Pairs, every: Span) -> f64 {
    let mut rounds = Vec::new();
    for set in (0..ranges.sets.len()).step_by(ranges.sets.len().div_ceil(SETS_MAX)) {
        let owners = &ranges.sets[set].owners;
        for &node in owners {
            let owner = Owner { ranges, set, node };
            rounds.push(match pairs {
                _ if owners.len() == 1 => 0.0,
                Pairs::Random => owner.random_rounds(),
                Pairs::InTurn => owner.rounds_in_turn(),
                Pairs::All => owner.rounds_of_full_repairs(),
                Pairs::OneRange => owner.rounds_of_single_ranges(),
            });
        }
    }
    mean(rounds.into_iter()) * every.0 as f64
}

/// The mean of the largest of so many numbers that are uniform from 0 to 1.
fn last_of(count: usize) -> f64 {
    count as f64 / (count + 1) as f64
}

/// The integral from 0 to 1.
fn integral(function: impl Fn(f64) -> f64) -> f64 {
    mean((0..100).map(|step| function((f64::from(step) + 0.5) / 100.0)))
}

/// A node that is behind the other owners of a set.
struct Owner<'a> {
    ranges: &'a Ranges,
    set: usize,
    node: usize,
}

impl Owner<'_> {
    fn sources(&self) -> impl Iterator<Item = usize> {
        self.ranges.sets[self.set].owners.iter().copied().filter(|owner| *owner != self.node)
    }

    fn ranges_of_set(&self) -> impl Iterator<Item = usize> {
        self.ranges.owned[self.node].iter().copied().filter(|range| self.ranges.all[*range].set == self.set)
    }

    /// The other owners of each range of a node.
    fn partners(&self, node: usize) -> Vec<usize> {
        let owners = self.ranges.owned[node].iter().flat_map(|range| self.ranges.owners(*range));
        owners.copied().filter(|owner| *owner != node).collect()
    }

    /// The chance that a round of `node` is with `peer`.
    fn chance(&self, node: usize, peer: usize) -> f64 {
        mean(self.partners(node).iter().map(|partner| f64::from(*partner == peer)))
    }

    /// An exchange compares all that two nodes share, so one with any source is enough, whoever begins it.
    fn random_rounds(&self) -> f64 {
        let mut chances: Vec<_> = self.sources().map(|source| self.chance(source, self.node)).collect();
        chances.push(self.sources().map(|source| self.chance(self.node, source)).sum());
        let is_behind_after = |time: f64| chances.iter().map(|chance| 1.0 - chance * time).product::<f64>();
        integral(is_behind_after) / (1.0 - is_behind_after(1.0))
    }

    /// A cycle through the peers has two exchanges with each source, of which the first counts.
    fn rounds_in_turn(&self) -> f64 {
        let cycle = BTreeSet::from_iter(self.partners(self.node)).len() as f64;
        cycle * (1.0 - last_of(2 * self.sources().count()))
    }

    /// Each range waits for the round of its first owner.
    fn rounds_of_full_repairs(&self) -> f64 {
        last_of(BTreeSet::from_iter(self.ranges_of_set().map(|range| self.ranges.all[range].primary)).len())
    }

    /// The earlier owner begins an exchange. So a range comes up once in a cycle at its first owner, and at others twice.
    fn rounds_of_single_ranges(&self) -> f64 {
        let as_first = self.ranges_of_set().filter(|range| self.ranges.all[*range].primary == self.node).count();
        let as_later = self.ranges_of_set().count() - as_first;
        let turns = self.sources().count().min(2) as f64;
        let is_done_after = |time: f64| pow(time, as_first as f64) * pow(1.0 - pow(1.0 - time, turns), as_later as f64);
        self.partners(self.node).len() as f64 * (1.0 - integral(is_done_after))
    }
}
