//! The nodes that the client of a next operation may contact.

use super::quorums::{has, members, set_of};
use super::schedules::Operation;
use super::story::{Choice, Onset, Outage, Phase};
use super::successors::Successors;
use crate::check::probe::Places;
use crate::kernel::time::Span;

impl Successors<'_> {
    /// The phases of a next operation, one for each node that its client may contact.
    pub fn operations(&self, at: Span, operation: Operation, rows: &[u64], is_last_read: bool) -> Vec<Phase> {
        let (case, role) = (self.case, self.case.clients.role(operation.client));
        let stopped = self.outages.iter().filter(|it| it.how != Outage::CutOff).fold(0, |all, it| all | 1 << it.node);
        let outsider = case.joiner.filter(|_| !self.has_join()).map_or(0, |node| 1 << node);
        let reachable = case.contacts[operation.client as usize] & !stopped & !outsider;
        let (mut contacts, others): (Vec<usize>, Vec<usize>) = members(reachable)
            .into_iter()
            .partition(|it| case.participants[*it].copies > 0 || Some(*it) == case.joiner);
        if !role.knows_the_ring() || contacts.is_empty() {
            let nature = |place: usize| {
                (case.participants[place].faults, case.participants[place].region, has(self.out(), place))
            };
            let is_first =
                |(at, place): &(usize, &usize)| others[..*at].iter().all(|it| nature(*it) != nature(**place));
            contacts.extend(others.iter().enumerate().filter(is_first).map(|(_, place)| *place));
        }
        let earlier =
            || self.story.phases.iter().rev().filter_map(|it| it.operation).find(|it| it.0.client == operation.client);
        let usual = match role.keeps_its_node() {
            true if role.knows_the_ring() => contacts.first().copied(),
            true => earlier().map(|(_, via)| via).filter(|via| !has(stopped, *via)),
            false => None,
        };
        let is_calm =
            || self.outages.is_empty() && case.joiner.is_none() && self.seen.nodes.iter().all(|it| !it.suspects);
        let regions = Vec::from_iter(case.participants.iter().map(|it| u64::from(it.region)));
        // Then the coordinator need not be among those that answer, and only its region matters.
        let is_any_good = is_last_read && usual.is_none() && self.scope.traits.order_is_a_choice && is_calm();
        let is_any_good = is_any_good && self.scope.any_quorum_may_answer(case, operation);
        let phase = |via: usize| {
            // A client leaves its usual node only if that is down.
            let Some(node) = usual.filter(|usual| *usual != via) else {
                return vec![Phase { at, operation: Some((operation, via)), choices: Vec::new() }];
            };
            let crashes = self.crashes(case.participants[node].faults, &self.seen.nodes[node]).into_iter();
            let down = crashes.filter(|_| !has(self.out(), node)).map(|disk| Choice::Out {
                node,
                how: Outage::Down(disk),
                onset: Onset::Sudden,
            });
            down.map(|down| Phase { at, operation: Some((operation, via)), choices: vec![down] }).collect()
        };
        let near = self.distinct(set_of(&contacts), if is_any_good { &regions } else { rows });
        near.into_iter().flat_map(phase).chain(self.failovers(at, operation, stopped | outsider, rows)).collect()
    }

    /// The phases in which all nodes of the client's region are down, so that it contacts one elsewhere.
    fn failovers(&self, at: Span, operation: Operation, gone: Places, rows: &[u64]) -> Vec<Phase> {
        let (case, near) = (self.case, self.case.contacts[operation.client as usize]);
        let far = self.all() & !near & !gone;
        if far == 0 || !case.clients.role(operation.client).fails_over() || !case.has_all_contacts(operation.client) {
            return Vec::new();
        }
        let crash = |node: usize| {
            let disk = *self.crashes(case.participants[node].faults, &self.seen.nodes[node]).first()?;
            (!has(self.out(), node)).then_some(Choice::Out { node, how: Outage::Down(disk), onset: Onset::Sudden })
        };
        let Some(choices) = members(near & !gone).into_iter().map(crash).collect::<Option<Vec<Choice>>>() else {
            return Vec::new();
        };
        let phase = |via| Phase { at, operation: Some((operation, via)), choices: choices.clone() };
        self.distinct(far, rows).into_iter().map(phase).collect()
    }
}
