//! Determines whether `settle` is long enough for the properties that must hold eventually.

use dynamo_sim_core::check::{Property, ViolatedPrecondition};
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::measure::REPAIR_SETTLE_TIME;
use dynamo_sim_core::network::Leg;
use dynamo_sim_core::node::EXCHANGE_TIMEOUT;
use dynamo_sim_core::protocol::{Pairs, REPAIR_ROUNDS, TombstoneTtlStart};

use super::KeySetFacts;
use crate::name_table::NameTable;
use crate::spec::*;

impl Spec {
    /// Returns a `settle` time in which anti-entropy reaches every range: the first multiple of `REPAIR_SETTLE_TIME`
    /// that suffices, or the current `settle` if that is longer. If no candidate suffices, returns the shortest.
    pub fn min_settle_for_repair(&self) -> Span {
        let mut spec = self.clone();
        for factor in [1, 3, 6, 12, 24, 48] {
            spec.settle = self.settle.max(REPAIR_SETTLE_TIME * factor);
            if !spec.threats().has(ViolatedPrecondition::FewRepairRounds)
                && !spec.threats().needs_only_longer_settle(Property::Convergence)
            {
                return spec.settle;
            }
        }
        self.settle.max(REPAIR_SETTLE_TIME)
    }

    /// Returns the `settle` after which replicas that still differ count as a harm, or `None` if it is out of reach.
    pub fn conclusive_settle(&self) -> Option<Span> {
        let exchanges = self
            .cluster
            .anti_entropy
            .as_on()
            .and_then(|repair| Some((repair.every?, self.repair_rounds(repair.pairs, &NameTable::of(self)))));
        let scans = self.cluster.hints.as_on().and_then(|hints| Some((hints.scan_every?, REPAIR_ROUNDS)));
        [exchanges, scans].into_iter().flatten().try_fold(REPAIR_SETTLE_TIME, |longest, (every, rounds)| {
            Some(longest.max(Span(every.0.checked_mul(rounds)?)))
        })
    }

    fn repair_rounds(&self, pairs: Pairs, names: &NameTable) -> u64 {
        let partitions = match (&self.cluster.ring, &self.cluster.placement.replicas) {
            (_, ReplicaSource::Sets(sets)) => Some(sets.len() as u32),
            (Ring::Owners(owners), _) => Some(owners.len() as u32),
            (ring, _) => ring.counts().1,
        };
        // A token-based ring has too many ranges for `one_range` to finish them in any run.
        pairs.rounds_to_meet(names.nodes.len(), partitions.map_or(u64::MAX, u64::from), self.cluster.replication.n)
    }
}

impl KeySetFacts<'_> {
    /// Returns whether too few rounds of anti-entropy follow the last fault for replicas to meet.
    pub(super) fn has_too_few_repair_rounds(&self) -> bool {
        let Some(repair) = self.spec.cluster.anti_entropy.as_on() else { return false };
        let rounds = self.spec.repair_rounds(repair.pairs, self.name_table());
        // An exchange descends the Merkle tree with one message per level. It then reads and writes keys, at worst on
        // the node with the lowest capacity.
        let capacities = self.name_table().nodes.iter().map(|node| node.capacity).filter(|capacity| *capacity > 0.0);
        let exchange_time = || {
            self.timing.round_duration(
                Leg::AntiEntropy,
                u32::from(repair.depth) + 4,
                3.0 / capacities.fold(1.0, f64::min),
            )
        };
        repair.every.is_some_and(|every| {
            self.spec.settle.0 / every.0.max(1) < rounds
                || self.rounds_after_suspicions(EXCHANGE_TIMEOUT, every.max(exchange_time())) < rounds
        })
    }

    /// Returns how long connections may stay stalled after the last network partition or packet loss.
    pub(super) fn max_stall(&self) -> Span {
        let has_cuts = self.any_in_script_or_chaos(
            |action| action.is_fault_that(|facts| facts.blocks_messages()),
            |chaos| chaos.cut != Mechanism::Off,
        );
        let has_lossy_faults = self.any_in_script_or_chaos(
            |action| action.is_fault_that(|facts| facts.may_lose_messages()),
            |chaos| chaos.link != Mechanism::Off,
        );
        if has_cuts || has_lossy_faults || self.loses_messages() {
            self.timing.max_stall(has_cuts, self.spec.duration.unwrap_or(Span::MAX))
        } else {
            Span::ZERO
        }
    }

    /// Returns the part of `settle` during which messages are delivered, in nanoseconds.
    fn settling_time_ns(&self) -> u64 {
        self.spec.settle.0.saturating_sub(self.max_stall().0)
    }

    /// Returns how long after the load the last membership change may begin to stream. Changes take turns, and each
    /// first waits for `transfer.wait`.
    pub(super) fn membership_backlog(&self) -> Span {
        let wait = self.spec.cluster.transfer.wait;
        let load_end = self.spec.duration.unwrap_or(Span::ZERO);
        let is_change = |step: &&Step| matches!(step.action, Action::Join(_) | Action::Leave(_) | Action::Replace(_));
        let mut starts: Vec<Span> =
            self.spec.script.iter().filter(is_change).map(|step| step.at.unwrap_or(load_end).min(load_end)).collect();
        if let Some(chaos) = &self.spec.chaos {
            let nodes = &self.name_table().nodes;
            let joins = if chaos.join == Mechanism::Off { 0 } else { nodes.iter().filter(|node| !node.member).count() };
            let remaining =
                if chaos.leave == Mechanism::Off { nodes.len() } else { self.spec.cluster.replication.n as usize + 1 };
            starts.extend(std::iter::repeat_n(load_end, joins + nodes.len().saturating_sub(remaining)));
        }
        starts.sort();
        let end = starts.into_iter().fold(0, |end, start| start.0.max(end).saturating_add(wait.0));
        Span(end.saturating_sub(load_end.0))
    }

    /// Returns how many hint or gossip rounds with period `every` fit into the settling time.
    pub(super) fn rounds_while_settling(&self, leg: Leg, every: Span) -> u64 {
        self.rounds_after_suspicions(Span::ZERO, every.max(self.timing.round_duration(leg, 2, 0.0)))
    }

    /// Returns how many rounds remain after the last suspicion is cleared. A round interrupted by a fault blocks
    /// further rounds for `timeout`.
    fn rounds_after_suspicions(&self, timeout: Span, every: Span) -> u64 {
        let blocked = if self.has_faults() {
            timeout.0.saturating_add(self.timing.max_stale_suspicion().0)
        } else if self.timing.may_respond_late() {
            self.timing.max_stale_suspicion().0
        } else {
            0
        };
        // The required round counts already include a 10% margin, so subtract only the blocked time that exceeds a
        // tenth of the total.
        let time = self.settling_time_ns();
        time.saturating_sub(blocked.saturating_sub(time / 10)) / every.0.max(1)
    }

    /// Returns whether the last request, including its retries, has finished at every node by the end of the run.
    pub(super) fn requests_end_in_time(&self) -> bool {
        // A delete may be followed by a read that looks for its tombstone.
        let requests =
            if matches!(self.spec.cluster.deletes, Deletes::Tombstone { from: TombstoneTtlStart::AllHaveIt, .. }) {
                2
            } else {
                1
            };
        self.timing.max_request_time().is_some_and(|timeout| {
            let attempts_ns =
                |group: &ClientGroup| group.max_request_ns(group.timeout.0.map_or(timeout, |limit| limit.max(timeout)));
            let longest = self.groups().map(attempts_ns).max().unwrap_or(0);
            self.settling_time_ns() > longest.saturating_add(timeout.0.saturating_mul(requests))
        })
    }
}
