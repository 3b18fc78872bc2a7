//! The non-fault choices of an operation: the outcomes of random decisions, and late messages.
//!
//! What matters is which replicas have a write when the next operation begins, and which replicas answer a read. The
//! more replicas have a write, the fewer reads miss it, so a write reaches either all in time or only as many as its
//! level requires.

use dynamo_sim_core::check::NodeMask;
use dynamo_sim_core::network::Leg;
use dynamo_sim_core::protocol::{Fanout, NotFoundPolicy, required_in_region, required_responses};
use dynamo_sim_core::workload::OpKind;

use super::execution::Choice;
use super::quorums::{Quorums, mask_contains, mask_from_indices, mask_indices};
use super::schedules::{NextStart, Operation};
use super::successors::{Choices, Successors};

const fn includes_read(operation: Operation) -> bool {
    matches!(operation.kind, OpKind::Get | OpKind::Update)
}

fn late_choices(leg: Leg, nodes: NodeMask) -> Choices {
    mask_indices(nodes).into_iter().map(|node| Choice::Late(leg, node)).collect()
}

impl Successors<'_> {
    /// Returns the subsets of `candidates` that give a read or a write as many responses as the nodes in `reference`
    /// did.
    fn quorums(
        &self,
        operation: Operation,
        is_read: bool,
        reference: &[usize],
        candidates: NodeMask,
        node_hashes: &[u64],
    ) -> Vec<NodeMask> {
        let unique_hashes = Vec::from_iter(0..node_hashes.len() as u64);
        let is_regional = self.scope.regional_level(self.case, operation, is_read).is_some();
        let node_hashes = if self.prunes { node_hashes } else { &unique_hashes };
        Quorums { participants: &self.case.participants, node_hashes, is_regional }
            .equivalent_sets(reference, candidates)
    }

    /// Returns the smallest subsets of `candidates` that meet the level of an operation that `responders` have
    /// answered.
    ///
    /// `responders` may be more than the level needs: while a coordinator waits for a remote region, extra local
    /// replicas respond.
    fn smallest_quorums(
        &self,
        operation: Operation,
        is_read: bool,
        responders: &[usize],
        candidates: NodeMask,
        node_hashes: &[u64],
    ) -> Vec<NodeMask> {
        let (Some(level), Some((_, via))) =
            (self.scope.regional_level(self.case, operation, is_read), self.execution.last_phase().operation)
        else {
            return self.quorums(operation, is_read, responders, candidates, node_hashes);
        };
        let node_region = |node: usize| self.case.participants[node].region;
        let coordinator = if is_read { via } else { self.report.coordinator.unwrap_or(via) };
        let quotas = self.scope.quotas(level, node_region(coordinator));

        let mut needed = responders.to_vec();
        let mut sets = Vec::new();
        for (index, &node) in responders.iter().enumerate().rev() {
            let in_its_region = needed.iter().filter(|other| node_region(**other) == node_region(node)).count();
            let is_surplus = in_its_region > required_in_region(&quotas, node_region(node)) as usize
                && needed.len() > required_responses(&quotas) as usize;
            if !is_surplus || !mask_contains(candidates, node) {
                continue;
            }
            // A joining node may raise the quota.
            if self.has_join() {
                sets.extend(self.quorums(operation, is_read, &needed, candidates, node_hashes));
            }
            needed.remove(index);
        }
        sets.extend(self.quorums(operation, is_read, &needed, candidates, node_hashes));
        sets
    }

    /// Returns whether replicas may respond differently to a read. They all agree during the first operation.
    fn responses_may_differ(&self, operation: Operation) -> bool {
        includes_read(operation) && (self.execution.phases.len() > 2 || !self.prunes)
    }

    /// If the last operation chose its read targets or its coordinator at random, returns the actual choices and all
    /// possible ones.
    pub(super) fn random_outcomes(&self, node_hashes: &[u64]) -> Option<(Choices, Vec<Choices>)> {
        let (operation, via) =
            self.execution.last_phase().operation.filter(|(operation, _)| operation.next != NextStart::DuringUpdate)?;
        let joiner = if self.has_join() { self.case.joiner } else { None };
        let owners = mask_from_indices(&self.case.owners().chain(joiner).collect::<Vec<_>>());
        let is_undecided = |predicate: fn(Choice) -> bool| self.affected_nodes(predicate) == 0;
        if self.scope.traits.has_random_read_order
            && self.responses_may_differ(operation)
            && is_undecided(|choice| matches!(choice, Choice::ReadFrom(_)))
        {
            let asked =
                (self.report.messages(Leg::ReadRequest) | mask_from_indices(&self.report.read_responders)) & owners;
            let asks = |nodes: NodeMask| mask_indices(nodes).into_iter().map(Choice::ReadFrom).collect::<Vec<_>>();
            if asked != 0 {
                return Some((
                    asks(asked),
                    self.quorums(operation, true, &mask_indices(asked), owners, node_hashes)
                        .into_iter()
                        .map(asks)
                        .collect(),
                ));
            }
        }
        let is_forwarded = operation.kind != OpKind::Get && self.scope.traits.has_random_forwarding;
        let coordinator =
            self.report.coordinator.filter(|node| is_forwarded && *node != via && mask_contains(owners, *node))?;
        let others = self
            .distinct_nodes(owners & !(1 << via), node_hashes)
            .into_iter()
            .map(|node| vec![Choice::ForwardTo(node)]);
        if !is_undecided(|choice| matches!(choice, Choice::ForwardTo(_))) {
            return None;
        }
        Some((vec![Choice::ForwardTo(coordinator)], others.collect()))
    }

    /// Returns the late messages that may be added to the last operation, and the option to skip its read repair.
    pub(super) fn delay_choices(&self, node_hashes: &[u64]) -> Vec<Choices> {
        let Some((operation, _)) = self.execution.last_phase().operation else { return Vec::new() };
        let is_late =
            |leg: Leg| self.affected_nodes(|choice| matches!(choice, Choice::Late(chosen, _) if chosen == leg));
        let is_lost =
            |leg: Leg| self.affected_nodes(|choice| matches!(choice, Choice::Lost(chosen, _) if chosen == leg));
        let on_time_nodes = |leg: Leg| match leg {
            // A scripted delay would override the link fault that drops the message.
            Leg::WriteRequest | Leg::ReadRepair if self.is_contact_disconnected() => 0,
            _ => self.report.messages(leg) & !self.unreachable_nodes() & !is_late(leg) & !is_lost(leg),
        };
        let mut alternatives = Vec::new();
        let repairs = on_time_nodes(Leg::ReadRepair) & !self.report.coordinator.map_or(0, |node| 1 << node);
        let may_skip_repair =
            self.scope.traits.has_random_read_repair && includes_read(operation) && !(self.prunes && self.is_last_read);
        if may_skip_repair && !self.execution.last_phase().choices.contains(&Choice::NoRepair) {
            alternatives.push(vec![Choice::NoRepair]);
        }
        if !self.prunes {
            for leg in [Leg::WriteRequest, Leg::ReadResponse, Leg::ReadRepair] {
                alternatives
                    .extend(mask_indices(on_time_nodes(leg)).into_iter().map(|node| late_choices(leg, 1 << node)));
            }
            return alternatives;
        }
        // Delaying a write or a repair matters only if a later operation or a join can happen before it arrives.
        let may_be_overtaken = !self.is_last_read && (!self.is_last_operation || self.case.joiner.is_some());
        // To avoid generating a set of late messages twice, add them in a fixed order: responses, then repairs, then
        // writes.
        if is_late(Leg::WriteRequest) == 0 {
            if is_late(Leg::ReadRepair) == 0 {
                let response_sets = self.late_response_sets(
                    operation,
                    on_time_nodes(Leg::ReadResponse),
                    is_late(Leg::ReadResponse),
                    node_hashes,
                );
                alternatives.extend(response_sets.into_iter().map(|nodes| late_choices(Leg::ReadResponse, nodes)));
                alternatives.push(late_choices(Leg::ReadRepair, if may_be_overtaken { repairs } else { 0 }));
            }
            if may_be_overtaken {
                let writes = self.late_write_sets(
                    operation,
                    on_time_nodes(Leg::WriteRequest),
                    on_time_nodes(Leg::WriteAck),
                    node_hashes,
                );
                alternatives.extend(writes.into_iter().map(|nodes| late_choices(Leg::WriteRequest, nodes)));
            }
        }
        alternatives.retain(|choices| !choices.is_empty());
        alternatives
    }

    fn late_response_sets(
        &self,
        operation: Operation,
        on_time_nodes: NodeMask,
        late_nodes: NodeMask,
        node_hashes: &[u64],
    ) -> Vec<NodeMask> {
        let reads = &self.scope.spec.cluster.reads;
        let responders = mask_from_indices(&self.report.read_responders);
        let is_chosen =
            self.scope.traits.has_random_read_order && self.scope.any_quorum_may_answer(self.case, operation);
        if !self.responses_may_differ(operation) || is_chosen && (self.is_last_read || on_time_nodes & !responders == 0)
        {
            Vec::new()
        } else if reads.not_found != NotFoundPolicy::Counts || reads.ask != Fanout::All {
            // A late response may make the read ask another replica, or wait for more.
            mask_indices(on_time_nodes & responders).into_iter().map(|node| 1 << node).collect()
        } else if late_nodes != 0 {
            Vec::new()
        } else {
            self.smallest_quorums(operation, true, &self.report.read_responders, on_time_nodes, node_hashes)
                .into_iter()
                .map(|quorum| on_time_nodes & !quorum)
                .collect()
        }
    }

    fn late_write_sets(
        &self,
        operation: Operation,
        receivers: NodeMask,
        acknowledging: NodeMask,
        node_hashes: &[u64],
    ) -> Vec<NodeMask> {
        let holders = match operation.next {
            _ if operation.kind == OpKind::Get => Vec::new(),
            // The coordinator's own copy needs no message.
            NextStart::WhileInFlight => [0]
                .into_iter()
                .chain(self.distinct_nodes(receivers, node_hashes).into_iter().map(|node| 1 << node))
                .collect(),
            _ => self.smallest_quorums(
                operation,
                false,
                &self.report.write_responders,
                receivers & acknowledging,
                node_hashes,
            ),
        };
        holders.into_iter().map(|holders: NodeMask| receivers & !holders).collect()
    }

    /// Returns whether the last operation waited for one of its late messages, so that the delay changed nothing.
    pub(super) fn waited_for_late_message(&self) -> bool {
        self.execution.last_phase().choices.iter().any(|choice| match choice {
            Choice::Late(Leg::WriteRequest, node) => {
                self.report.write_responders.contains(node) && !self.report.was_in_flight
            }
            Choice::Late(Leg::ReadResponse, node) => self.report.read_responders.contains(node),
            _ => false,
        })
    }
}
