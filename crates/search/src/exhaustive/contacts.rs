//! Enumerates the nodes that the client of the next operation may contact.

use dynamo_sim_core::check::NodeMask;
use dynamo_sim_core::kernel::Span;

use super::execution::{Choice, Onset, OutageKind, Phase};
use super::quorums::{mask_contains, mask_from_indices, mask_indices};
use super::schedules::Operation;
use super::successors::Successors;

impl Successors<'_> {
    /// Returns the possible phases for the next operation, one for each node that its client may contact.
    pub(super) fn next_phases(
        &self,
        at: Span,
        operation: Operation,
        node_hashes: &[u64],
        is_last_read: bool,
    ) -> Vec<Phase> {
        let case = self.case;
        let role = self.case.clients.role(operation.client);
        let stopped = self
            .outages
            .iter()
            .filter(|outage| matches!(outage.kind, OutageKind::Down(_) | OutageKind::Paused))
            .fold(0, |mask, outage| mask | 1 << outage.node);
        let not_joined = match case.joiner {
            Some(node) if !self.has_join() => 1 << node,
            _ => 0,
        };
        let reachable = case.contacts[operation.client as usize] & !stopped & !not_joined;
        let (mut contacts, others): (Vec<usize>, Vec<usize>) = mask_indices(reachable)
            .into_iter()
            .partition(|index| case.participants[*index].replica_count > 0 || Some(*index) == case.joiner);
        if !role.is_ring_aware() || contacts.is_empty() {
            // Among the non-owners, one of each kind is enough.
            let mut kinds = Vec::new();
            for index in others {
                let kind = (
                    case.participants[index].faults,
                    case.participants[index].region,
                    mask_contains(self.unreachable_nodes(), index),
                );
                if !kinds.contains(&kind) {
                    kinds.push(kind);
                    contacts.push(index);
                }
            }
        }

        let sticky_node = if !role.is_sticky() {
            None
        } else if role.is_ring_aware() {
            contacts.first().copied()
        } else {
            let mut earlier = self.execution.phases.iter().rev().filter_map(|phase| phase.operation);
            let last = earlier.find(|(earlier, _)| earlier.client == operation.client);
            last.map(|(_, via)| via).filter(|via| !mask_contains(stopped, *via))
        };
        let is_fault_free =
            self.outages.is_empty() && case.joiner.is_none() && self.report.nodes.iter().all(|node| !node.has_suspects);
        let regions: Vec<_> = case.participants.iter().map(|participant| u64::from(participant.region)).collect();
        // If the final read has no faults and may be answered by any quorum, it makes no difference what its
        // coordinator stores. One coordinator per region is then enough.
        let only_region_matters =
            is_last_read && sticky_node.is_none() && self.scope.traits.has_random_read_order && is_fault_free;
        let only_region_matters = only_region_matters && self.scope.any_quorum_may_answer(case, operation);

        let mut phases = Vec::new();
        for via in
            self.distinct_nodes(mask_from_indices(&contacts), if only_region_matters { &regions } else { node_hashes })
        {
            // A client leaves its usual node only if that is down.
            match sticky_node.filter(|sticky_node| *sticky_node != via) {
                None => phases.push(Phase::operation(at, operation, via, Vec::new())),
                Some(node) if mask_contains(self.unreachable_nodes(), node) => {}
                Some(node) => {
                    for disk in self.distinct_crashes(case.participants[node].faults, &self.report.nodes[node]) {
                        let down = Choice::Unreachable { node, kind: OutageKind::Down(disk), onset: Onset::Sudden };
                        phases.push(Phase::operation(at, operation, via, vec![down]));
                    }
                }
            }
        }
        phases.extend(self.failover_phases(at, operation, stopped | not_joined, node_hashes));
        phases
    }

    /// Returns the phases in which all nodes of the client's region are down, so that it contacts another region.
    fn failover_phases(
        &self,
        at: Span,
        operation: Operation,
        unavailable: NodeMask,
        node_hashes: &[u64],
    ) -> Vec<Phase> {
        let case = self.case;
        let near = self.case.contacts[operation.client as usize];
        let far = self.all_nodes() & !near & !unavailable;
        if far == 0 || !case.clients.role(operation.client).fails_over() || !case.has_all_contacts(operation.client) {
            return Vec::new();
        }
        let mut choices = Vec::new();
        for node in mask_indices(near & !unavailable) {
            match self.distinct_crashes(case.participants[node].faults, &self.report.nodes[node]).first() {
                Some(&disk) if !mask_contains(self.unreachable_nodes(), node) => {
                    choices.push(Choice::Unreachable { node, kind: OutageKind::Down(disk), onset: Onset::Sudden })
                }
                _ => return Vec::new(),
            }
        }
        let phase = |via| Phase::operation(at, operation, via, choices.clone());
        self.distinct_nodes(far, node_hashes).into_iter().map(phase).collect()
    }
}
