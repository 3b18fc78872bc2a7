//! The choices of an operation that are no faults: the outcomes of chances, and late messages.
//!
//! What matters is which set of replicas has a write when the next operation begins, and which set answers a read. A write
//! that more replicas have is missed by fewer reads, so it reaches either all in time, or no more than its level needs.

use super::quorums::{Quorums, has, members, set_of};
use super::schedules::{Next, Operation};
use super::story::Choice;
use super::successors::{Choices, Successors};
use crate::check::probe::NodeMask;
use crate::network::Leg;
use crate::protocol::config::{Fanout, NotFoundPolicy};
use crate::protocol::level::{required_in_region, required_responses};
use crate::workload::OpKind;

const fn reads(operation: Operation) -> bool {
    matches!(operation.kind, OpKind::Get | OpKind::Update)
}

fn late(leg: Leg, nodes: NodeMask) -> Choices {
    members(nodes).into_iter().map(|node| Choice::Late(leg, node)).collect()
}

impl Successors<'_> {
    /// The sets among `candidates` that can take the place of `like` in a read or a write.
    fn quorums(
        &self,
        operation: Operation,
        of_read: bool,
        like: &[usize],
        candidates: NodeMask,
        rows: &[u64],
    ) -> Vec<NodeMask> {
        let all_differ = Vec::from_iter(0..rows.len() as u64);
        let is_regional = self.scope.regional_level(self.case, operation, of_read).is_some();
        let rows = if self.prunes { rows } else { &all_differ };
        Quorums { participants: &self.case.participants, rows, is_regional }.like(like, candidates)
    }

    /// The smallest sets among `candidates` that meet the level of an operation that these nodes have `answered`.
    ///
    /// While a coordinator waits for a far region, more replicas of a near one answer than it needs.
    fn smallest_quorums(
        &self,
        operation: Operation,
        of_read: bool,
        answered: &[usize],
        candidates: NodeMask,
        rows: &[u64],
    ) -> Vec<NodeMask> {
        let (Some(level), Some((_, via))) =
            (self.scope.regional_level(self.case, operation, of_read), self.story.last().operation)
        else {
            return self.quorums(operation, of_read, answered, candidates, rows);
        };
        let region_of = |node: usize| self.case.participants[node].region;
        let coordinator = if of_read { via } else { self.seen.coordinator.unwrap_or(via) };
        let quotas = self.scope.quotas(level, region_of(coordinator));

        let mut needed = answered.to_vec();
        let mut sets = Vec::new();
        for (index, &node) in answered.iter().enumerate().rev() {
            let in_its_region = needed.iter().filter(|other| region_of(**other) == region_of(node)).count();
            let is_surplus = in_its_region > required_in_region(&quotas, region_of(node)) as usize
                && needed.len() > required_responses(&quotas) as usize;
            if !is_surplus || !has(candidates, node) {
                continue;
            }
            // A node that joins may raise the quota.
            if self.has_join() {
                sets.extend(self.quorums(operation, of_read, &needed, candidates, rows));
            }
            needed.remove(index);
        }
        sets.extend(self.quorums(operation, of_read, &needed, candidates, rows));
        sets
    }

    /// All replicas give the first operation the same answer.
    fn may_answers_differ(&self, operation: Operation) -> bool {
        reads(operation) && (self.story.phases.len() > 2 || !self.prunes)
    }

    /// If chance has decided whom the last operation asks or forwards to: what it has decided, and all that it could have.
    pub fn chance(&self, rows: &[u64]) -> Option<(Choices, Vec<Choices>)> {
        let (operation, via) = self.story.last().operation.filter(|(operation, _)| operation.next != Next::WithIt)?;
        let joiner = if self.has_join() { self.case.joiner } else { None };
        let owners = set_of(&self.case.owners().chain(joiner).collect::<Vec<_>>());
        let is_open = |test: fn(Choice) -> bool| self.chosen(test) == 0;
        if self.scope.traits.order_is_a_choice
            && self.may_answers_differ(operation)
            && is_open(|choice| matches!(choice, Choice::Asks(_)))
        {
            let asked = (self.seen.messages(Leg::ReadRequest) | set_of(&self.seen.read_responders)) & owners;
            let asks = |nodes: NodeMask| members(nodes).into_iter().map(Choice::Asks).collect::<Vec<_>>();
            if asked != 0 {
                return Some((
                    asks(asked),
                    self.quorums(operation, true, &members(asked), owners, rows).into_iter().map(asks).collect(),
                ));
            }
        }
        let is_forwarded = operation.kind != OpKind::Get && self.scope.traits.forwards_by_chance;
        let coordinator = self.seen.coordinator.filter(|node| is_forwarded && *node != via && has(owners, *node))?;
        let others = self.distinct(owners & !(1 << via), rows).into_iter().map(|node| vec![Choice::ForwardsTo(node)]);
        if !is_open(|choice| matches!(choice, Choice::ForwardsTo(_))) {
            return None;
        }
        Some((vec![Choice::ForwardsTo(coordinator)], others.collect()))
    }

    /// The late messages that may be added to the last operation, and a read repair that does not happen.
    pub fn lateness(&self, rows: &[u64]) -> Vec<Choices> {
        let Some((operation, _)) = self.story.last().operation else { return Vec::new() };
        let is_late = |leg: Leg| self.chosen(|choice| matches!(choice, Choice::Late(chosen, _) if chosen == leg));
        let is_lost = |leg: Leg| self.chosen(|choice| matches!(choice, Choice::Lost(chosen, _) if chosen == leg));
        let prompt = |leg: Leg| self.seen.messages(leg) & !self.out() & !is_late(leg) & !is_lost(leg);
        let mut all = Vec::new();
        let repairs = prompt(Leg::ReadRepair) & !self.seen.coordinator.map_or(0, |node| 1 << node);
        let may_skip_repair =
            self.scope.traits.repair_is_a_choice && reads(operation) && !(self.prunes && self.is_last_read);
        if may_skip_repair && !self.story.last().choices.contains(&Choice::NoRepair) {
            all.push(vec![Choice::NoRepair]);
        }
        if !self.prunes {
            for leg in [Leg::WriteRequest, Leg::ReadResponse, Leg::ReadRepair] {
                all.extend(members(prompt(leg)).into_iter().map(|node| late(leg, 1 << node)));
            }
            return all;
        }
        // If nothing overtakes a write or a repair, it may as well arrive in time.
        let may_be_overtaken = !self.is_last_read && (!self.is_last || self.case.joiner.is_some());
        // Each set of late messages is reached in one order: answers, then repairs, then writes.
        if is_late(Leg::WriteRequest) == 0 {
            if is_late(Leg::ReadRepair) == 0 {
                let answers = self.late_answers(operation, prompt(Leg::ReadResponse), is_late(Leg::ReadResponse), rows);
                all.extend(answers.into_iter().map(|nodes| late(Leg::ReadResponse, nodes)));
                all.push(late(Leg::ReadRepair, if may_be_overtaken { repairs } else { 0 }));
            }
            if may_be_overtaken {
                let writes = self.late_writes(operation, prompt(Leg::WriteRequest), prompt(Leg::WriteAck), rows);
                all.extend(writes.into_iter().map(|nodes| late(Leg::WriteRequest, nodes)));
            }
        }
        all.retain(|choices| !choices.is_empty());
        all
    }

    fn late_answers(&self, operation: Operation, prompt: NodeMask, late: NodeMask, rows: &[u64]) -> Vec<NodeMask> {
        let reads = &self.scope.spec.cluster.reads;
        let answered = set_of(&self.seen.read_responders);
        let is_chosen = self.scope.traits.order_is_a_choice && self.scope.any_quorum_may_answer(self.case, operation);
        if !self.may_answers_differ(operation) || is_chosen && (self.is_last_read || prompt & !answered == 0) {
            Vec::new()
        } else if reads.not_found != NotFoundPolicy::Counts || reads.ask != Fanout::All {
            // A late answer may make the read ask another replica, or wait for more.
            members(prompt & answered).into_iter().map(|node| 1 << node).collect()
        } else if late != 0 {
            Vec::new()
        } else {
            self.smallest_quorums(operation, true, &self.seen.read_responders, prompt, rows)
                .into_iter()
                .map(|quorum| prompt & !quorum)
                .collect()
        }
    }

    fn late_writes(
        &self,
        operation: Operation,
        receivers: NodeMask,
        acknowledging: NodeMask,
        rows: &[u64],
    ) -> Vec<NodeMask> {
        let holders = match operation.next {
            _ if operation.kind == OpKind::Get => Vec::new(),
            // The coordinator's own copy needs no message.
            Next::WhileUnderWay => {
                [0].into_iter().chain(self.distinct(receivers, rows).into_iter().map(|node| 1 << node)).collect()
            }
            _ => self.smallest_quorums(operation, false, &self.seen.write_responders, receivers & acknowledging, rows),
        };
        holders.into_iter().map(|holders: NodeMask| receivers & !holders).collect()
    }

    /// Whether the last operation has waited for one of its late messages, whose lateness has then changed nothing.
    pub fn has_waited(&self) -> bool {
        self.story.last().choices.iter().any(|choice| match choice {
            Choice::Late(Leg::WriteRequest, node) => {
                self.seen.write_responders.contains(node) && !self.seen.was_in_flight
            }
            Choice::Late(Leg::ReadResponse, node) => self.seen.read_responders.contains(node),
            _ => false,
        })
    }
}
