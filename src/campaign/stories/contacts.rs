//! Enumerates the nodes that the client of the next operation may contact.

use super::quorums::{has, members, set_of};
use super::schedules::Operation;
use super::story::{Choice, Onset, Outage, Phase};
use super::successors::Successors;
use crate::check::probe::NodeMask;
use crate::kernel::time::Span;

impl Successors<'_> {
    /// Returns the possible phases for the next operation, one for each node that its client may contact.
    pub fn operations(&self, at: Span, operation: Operation, node_hashes: &[u64], is_last_read: bool) -> Vec<Phase> {
        let case = self.case;
        let role = self.case.clients.role(operation.client);
        let stopped = self
            .outages
            .iter()
            .filter(|outage| outage.how != Outage::CutOff)
            .fold(0, |mask, outage| mask | 1 << outage.node);
        let not_joined = match case.joiner {
            Some(node) if !self.has_join() => 1 << node,
            _ => 0,
        };
        let reachable = case.contacts[operation.client as usize] & !stopped & !not_joined;
        let (mut contacts, others): (Vec<usize>, Vec<usize>) = members(reachable)
            .into_iter()
            .partition(|index| case.participants[*index].copies > 0 || Some(*index) == case.joiner);
        if !role.knows_the_ring() || contacts.is_empty() {
            // Among the non-owners, one of each kind is enough.
            let mut kinds = Vec::new();
            for index in others {
                let kind = (case.participants[index].faults, case.participants[index].region, has(self.out(), index));
                if !kinds.contains(&kind) {
                    kinds.push(kind);
                    contacts.push(index);
                }
            }
        }

        let sticky_node = if !role.keeps_its_node() {
            None
        } else if role.knows_the_ring() {
            contacts.first().copied()
        } else {
            let mut earlier = self.story.phases.iter().rev().filter_map(|phase| phase.operation);
            let last = earlier.find(|(earlier, _)| earlier.client == operation.client);
            last.map(|(_, via)| via).filter(|via| !has(stopped, *via))
        };
        let is_fault_free =
            self.outages.is_empty() && case.joiner.is_none() && self.seen.nodes.iter().all(|node| !node.has_suspects);
        let regions: Vec<_> = case.participants.iter().map(|participant| u64::from(participant.region)).collect();
        // In this case the coordinator need not be among the responders, so only its region matters.
        let only_region_matters =
            is_last_read && sticky_node.is_none() && self.scope.traits.order_is_a_choice && is_fault_free;
        let only_region_matters = only_region_matters && self.scope.any_quorum_may_answer(case, operation);

        let mut phases = Vec::new();
        for via in self.distinct(set_of(&contacts), if only_region_matters { &regions } else { node_hashes }) {
            let operation = Some((operation, via));
            // A client leaves its usual node only if that is down.
            match sticky_node.filter(|sticky_node| *sticky_node != via) {
                None => phases.push(Phase { at, operation, choices: Vec::new() }),
                Some(node) if has(self.out(), node) => {}
                Some(node) => {
                    for disk in self.crashes(case.participants[node].faults, &self.seen.nodes[node]) {
                        let down = Choice::Out { node, how: Outage::Down(disk), onset: Onset::Sudden };
                        phases.push(Phase { at, operation, choices: vec![down] });
                    }
                }
            }
        }
        phases.extend(self.failovers(at, operation, stopped | not_joined, node_hashes));
        phases
    }

    /// Returns the phases in which all nodes of the client's region are down, so that it contacts another region.
    fn failovers(&self, at: Span, operation: Operation, unavailable: NodeMask, node_hashes: &[u64]) -> Vec<Phase> {
        let case = self.case;
        let near = self.case.contacts[operation.client as usize];
        let far = self.all() & !near & !unavailable;
        if far == 0 || !case.clients.role(operation.client).fails_over() || !case.has_all_contacts(operation.client) {
            return Vec::new();
        }
        let mut choices = Vec::new();
        for node in members(near & !unavailable) {
            match self.crashes(case.participants[node].faults, &self.seen.nodes[node]).first() {
                Some(&disk) if !has(self.out(), node) => {
                    choices.push(Choice::Out { node, how: Outage::Down(disk), onset: Onset::Sudden })
                }
                _ => return Vec::new(),
            }
        }
        let phase = |via| Phase { at, operation: Some((operation, via)), choices: choices.clone() };
        self.distinct(far, node_hashes).into_iter().map(phase).collect()
    }
}
