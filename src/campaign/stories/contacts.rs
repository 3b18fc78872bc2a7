//! The nodes that the client of a next operation may contact.

use super::quorums::{has, members, set_of};
use super::schedules::Operation;
use super::story::{Choice, Onset, Outage, Phase};
use super::successors::Successors;
use crate::check::probe::NodeMask;
use crate::kernel::time::Span;

impl Successors<'_> {
    /// The phases of a next operation, one for each node that its client may contact.
    pub fn operations(&self, at: Span, operation: Operation, rows: &[u64], is_last_read: bool) -> Vec<Phase> {
        let case = self.case;
        let role = self.case.clients.role(operation.client);
        let stopped = self
            .outages
            .iter()
            .filter(|outage| outage.how != Outage::CutOff)
            .fold(0, |all, outage| all | 1 << outage.node);
        let outsider = match case.joiner {
            Some(node) if !self.has_join() => 1 << node,
            _ => 0,
        };
        let reachable = case.contacts[operation.client as usize] & !stopped & !outsider;
        let (mut contacts, others): (Vec<usize>, Vec<usize>) = members(reachable)
            .into_iter()
            .partition(|place| case.participants[*place].copies > 0 || Some(*place) == case.joiner);
        if !role.knows_the_ring() || contacts.is_empty() {
            // Of the other nodes, one of each kind is enough.
            let mut kinds = Vec::new();
            for place in others {
                let kind = (case.participants[place].faults, case.participants[place].region, has(self.out(), place));
                if !kinds.contains(&kind) {
                    kinds.push(kind);
                    contacts.push(place);
                }
            }
        }

        let usual = if !role.keeps_its_node() {
            None
        } else if role.knows_the_ring() {
            contacts.first().copied()
        } else {
            let mut earlier = self.story.phases.iter().rev().filter_map(|phase| phase.operation);
            let last = earlier.find(|(earlier, _)| earlier.client == operation.client);
            last.map(|(_, via)| via).filter(|via| !has(stopped, *via))
        };
        let is_calm =
            self.outages.is_empty() && case.joiner.is_none() && self.seen.nodes.iter().all(|node| !node.has_suspects);
        let regions: Vec<_> = case.participants.iter().map(|participant| u64::from(participant.region)).collect();
        // Then the coordinator need not be among those that answer, and only its region matters.
        let is_any_good = is_last_read && usual.is_none() && self.scope.traits.order_is_a_choice && is_calm;
        let is_any_good = is_any_good && self.scope.any_quorum_may_answer(case, operation);

        let mut phases = Vec::new();
        for via in self.distinct(set_of(&contacts), if is_any_good { &regions } else { rows }) {
            let operation = Some((operation, via));
            // A client leaves its usual node only if that is down.
            match usual.filter(|usual| *usual != via) {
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
        phases.extend(self.failovers(at, operation, stopped | outsider, rows));
        phases
    }

    /// The phases in which all nodes of the client's region are down, so that it contacts one elsewhere.
    fn failovers(&self, at: Span, operation: Operation, gone: NodeMask, rows: &[u64]) -> Vec<Phase> {
        let case = self.case;
        let near = self.case.contacts[operation.client as usize];
        let far = self.all() & !near & !gone;
        if far == 0 || !case.clients.role(operation.client).fails_over() || !case.has_all_contacts(operation.client) {
            return Vec::new();
        }
        let mut choices = Vec::new();
        for node in members(near & !gone) {
            match self.crashes(case.participants[node].faults, &self.seen.nodes[node]).first() {
                Some(&disk) if !has(self.out(), node) => {
                    choices.push(Choice::Out { node, how: Outage::Down(disk), onset: Onset::Sudden })
                }
                _ => return Vec::new(),
            }
        }
        let phase = |via| Phase { at, operation: Some((operation, via)), choices: choices.clone() };
        self.distinct(far, rows).into_iter().map(phase).collect()
    }
}
