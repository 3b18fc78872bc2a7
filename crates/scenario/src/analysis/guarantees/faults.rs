//! Determines which kinds of faults and membership changes a scenario can contain.

use dynamo_sim_core::protocol::Flush;

use super::KeySetFacts;
use crate::name_table::{NodeInfo, any_action};
use crate::spec::*;

impl KeySetFacts<'_> {
    /// Returns whether a script step satisfies `in_script`, or the chaos section satisfies `in_chaos`.
    pub(super) fn any_in_script_or_chaos(&self, in_script: fn(&Action) -> bool, in_chaos: fn(&Chaos) -> bool) -> bool {
        any_action(self.spec, in_script) || self.spec.chaos.as_ref().is_some_and(in_chaos)
    }

    /// Returns whether a write may be acknowledged before it is durable.
    pub(super) fn acks_before_durable(&self) -> bool {
        let storage = &self.spec.cluster.storage;
        storage.flush != Flush::BeforeAck || storage.buffer != Mechanism::Off
    }

    /// Returns whether a crash may lose acknowledged writes.
    pub(super) fn loses_unflushed_writes(&self) -> bool {
        self.acks_before_durable() && self.may_crash()
    }

    /// Returns whether a node may crash, or shut down because of a disk error.
    pub(super) fn may_crash(&self) -> bool {
        any_action(self.spec, |action| self.spec.cluster.storage.may_crash_on(action))
            || self.spec.chaos.as_ref().is_some_and(|chaos| chaos.crash != Mechanism::Off)
    }

    pub(super) fn may_lose_data(&self) -> bool {
        let crash_loses_disk = |chaos: &Chaos| chaos.crash.as_on().is_some_and(|crash| crash.disk.lost > 0.0);
        self.any_in_script_or_chaos(Action::destroys_data, |chaos| chaos.wipe != Mechanism::Off)
            || self.spec.chaos.as_ref().is_some_and(crash_loses_disk)
    }

    pub(super) fn has_leaves(&self) -> bool {
        self.any_in_script_or_chaos(|action| matches!(action, Action::Leave(_)), |chaos| chaos.leave != Mechanism::Off)
    }

    pub(super) fn changes_membership(&self) -> bool {
        let joins = |action: &Action| matches!(action, Action::Join(_) | Action::Replace(_));
        self.has_leaves() || self.any_in_script_or_chaos(joins, |chaos| chaos.join != Mechanism::Off)
    }

    /// Returns whether racks or regions influence preference lists.
    pub(super) fn has_topology_aware_lists(&self) -> bool {
        let differ = |pair: &[NodeInfo]| (&pair[0].rack, &pair[0].region) != (&pair[1].rack, &pair[1].region);
        let cluster = &self.spec.cluster;
        (cluster.placement.spread.minds_racks() || cluster.replication.per_region.is_some())
            && self.name_table().nodes.windows(2).any(differ)
    }

    pub(super) fn replaces_across_racks(&self) -> bool {
        any_action(self.spec, |action| {
            let Action::Replace(replace) = action else { return false };
            self.name_table().nodes_if_racks_differ(&replace.node, &replace.with).is_some()
        })
    }

    /// Returns whether messages are lost at random, even without faults.
    pub(super) fn loses_messages(&self) -> bool {
        let network = &self.spec.network;
        network.loss.0 > 0.0 || network.links.iter().any(|link| link.loss.is_some_and(|loss| loss.0 > 0.0))
    }

    /// Returns whether messages may be lost, links degraded, nodes slow or disks faulty. Network partitions do not
    /// count.
    pub(super) fn is_degraded(&self) -> bool {
        let chaos_degrades = |chaos: &Chaos| chaos.link != Mechanism::Off || chaos.slow != Mechanism::Off;
        let degrades = |action: &Action| action.is_fault_that(|facts| facts.threatens_availability);
        self.loses_messages() || self.any_in_script_or_chaos(degrades, chaos_degrades)
    }

    pub(super) fn has_faults(&self) -> bool {
        self.loses_messages() || self.spec.failures.is_some() || self.any_in_script_or_chaos(Action::may_last, |_| true)
    }

    /// Returns whether a fault may still be active when the workload ends.
    pub(super) fn has_unhealed_faults(&self) -> bool {
        // A node that is replaced never comes back.
        self.spec.failures.as_ref().is_some_and(Failures::replaces_nodes) || !self.script.heals
    }

    /// Returns whether a join can move partitions between nodes other than the joining node and those it takes load
    /// from.
    pub(super) fn join_moves_other_partitions(&self) -> bool {
        let differ = |pair: &[NodeInfo]| pair[0].capacity != pair[1].capacity;
        matches!(self.spec.cluster.ring, Ring::EqualPartitions(_) | Ring::Owners(_))
            && self.any_in_script_or_chaos(
                |action| matches!(action, Action::Join(_)),
                |chaos| chaos.join != Mechanism::Off,
            )
            && (self.has_topology_aware_lists() || self.name_table().nodes.windows(2).any(differ))
    }
}
