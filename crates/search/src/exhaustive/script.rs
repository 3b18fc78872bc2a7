//! Converts an execution into a scenario with a script.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_core::check::{Guarantee, NodeMask};
use dynamo_sim_core::cluster::MessageOverride;
use dynamo_sim_core::kernel::{NodeId, Span};
use dynamo_sim_core::network::Leg;
use dynamo_sim_core::protocol::Detector;
use dynamo_sim_core::workload::OpKind;
use dynamo_sim_scenario::build::DEFAULT_CLIENT_TIMEOUT;
use dynamo_sim_scenario::generate::ExpectedOutcome;
use dynamo_sim_scenario::spec::*;

use super::cases::SearchCase;
use super::execution::{Choice, Execution, Onset, OutageKind, Phase};
use super::goals::Goal;
use super::quorums::mask_indices;
use super::schedules::{MAX_OPERATIONS, NextStart, Operation, Session};
use super::scope::Scope;
use super::timing::FALLBACK_WAIT;

pub const KEY: &str = "K";

/// A key with the same owners, for operations that are not part of the schedule.
const OTHER_KEY: &str = "other";

/// The client whose requests serve only to make the failure detector notice an outage.
pub const PROBING_CLIENT: &str = "eve";

/// The time allowed for a join to complete once its data may move.
const JOIN_DURATION: Span = Span::from_secs(60);

/// How the scenario of an execution ends.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Ending {
    /// The key is inspected after the last phase, and the run ends soon afterwards.
    Open,
    /// All faults have healed by this time, and the cluster then settles.
    Settled(Span),
    /// Like `Settled`, but the operations first run on another key, without faults. A fix may make the execution's
    /// operations fail, and the property must then still be tested.
    WithControl(Span),
}

struct ScriptBuilder<'a> {
    scope: &'a Scope,
    execution: &'a Execution,
    case: &'a SearchCase,
    steps: Vec<Step>,
}

impl Scope {
    pub(super) fn build_spec(&self, execution: &Execution, ending: Ending) -> Spec {
        let mut builder =
            ScriptBuilder { scope: self, execution, case: &self.cases[execution.case], steps: Vec::new() };
        if let Ending::WithControl(_) = ending {
            builder.push_control_operations();
        }
        let mut last = None;
        for (index, phase) in execution.phases.iter().enumerate() {
            last = Some(match phase.operation {
                Some(operation) => builder.push_operation(index, operation),
                None => (builder.push_gap(index), None),
            });
        }
        let mut spec = Spec { settle: self.timing.drain_time, ..self.spec.clone() };
        match ending {
            Ending::Open => builder.steps.extend(last.map(|(time, after)| inspect_step(time, after))),
            Ending::Settled(at) | Ending::WithControl(at) => {
                spec.duration = Some(at + self.timing.pause);
                spec.settle = self.settle;
                spec.measure.until_settled = true;
            }
        }
        let key = |value| KeySpec { first: None, at: Some(builder.case.position), value };
        let mut keys = vec![(KEY.into(), key(builder.case.clients.writer.group.preload.then(|| builder.value(0))))];
        let has_other = builder.steps.iter().any(|step| step.action.keys() == [OTHER_KEY]);
        if has_other {
            keys.push((OTHER_KEY.into(), key(None)));
        }
        Spec { keys: Map(keys), script: builder.steps, ..spec }
    }

    /// Makes each step start relative to the preceding operation. With fixed times, a change that slows a write down
    /// would let the read overlap it, and the scenario would pass whether or not the cluster is fixed.
    pub(super) fn chain_steps(&self, execution: &Execution, spec: &Spec) -> Spec {
        let mut spec = spec.clone();
        let mut operations = Vec::new();
        let pairs =
            execution.phases.windows(2).filter_map(|pair| Some((pair[0].operation?.0, &pair[0].choices, pair[1].at)));
        for (index, (operation, choices, gap_at)) in pairs.enumerate() {
            let name = Name(format!("op-{}", index + 1));
            if operation.next == NextStart::AfterCompletion {
                operations.push((name, gap_at, self.response_wait(choices)));
            }
        }
        for step in &mut spec.script {
            let Some((name, gap_at, response_wait)) =
                operations.iter().rfind(|(_, gap_at, _)| step.at >= Some(*gap_at))
            else {
                continue;
            };
            let plus =
                step.at.take().map(|at| DistSpec::Constant(Span(at.0 - gap_at.0) + *response_wait + self.timing.pause));
            step.after = Some(name.clone());
            step.plus = plus;
        }
        spec
    }

    /// Returns how long after its end an operation with these choices may still have responses in flight.
    fn response_wait(&self, choices: &[Choice]) -> Span {
        let has_late_response = choices.iter().any(|choice| matches!(choice, Choice::Late(Leg::ReadResponse, _)));
        self.timing.pause + if has_late_response { self.timing.late_response_delay } else { Span::ZERO }
    }

    /// Renders a scenario file that fails while the execution violates `goal`, and passes once the cluster is fixed.
    pub fn render_file(&self, spec: &Spec, goal: &Goal, about: &str) -> String {
        // The clients of an execution belong to no group or region.
        let name = goal.metric.as_ref().map_or(goal.name(), |query| query.metric.to_string());
        // A file may name a property that cannot hold only if it expects the violation.
        let must_break = goal.must_break() || matches!(spec.guarantee(goal.property), Guarantee::CannotHold(_));
        let expectation = match goal.metric {
            Some(_) => ExpectedOutcome::Zero(&name),
            None if must_break => ExpectedOutcome::Violation(&name),
            None => ExpectedOutcome::Property(&name),
        };
        self.file.with_script(spec, expectation, about)
    }

    /// Maps each client of an execution to the name of its group.
    pub fn client_groups(&self, execution: &Execution) -> BTreeMap<String, String> {
        let clients = &self.cases[execution.case].clients;
        Session::ALL.map(|session| (session.name().into(), clients.role(session).group.name.0.clone())).into()
    }

    /// Returns the node names on the two sides of the partition that begins in `phase`: first the far side, then the
    /// near side, which has the contacted node. Nodes outside the case could act as stand-ins, so they go to the far
    /// side if a stand-in is there, or if the contacted node is to be isolated.
    fn partition_sides(&self, execution: &Execution, phase: usize) -> [Vec<String>; 2] {
        let case = &self.cases[execution.case];
        let partitioned: Vec<_> = execution.phases[phase]
            .choices
            .iter()
            .filter(|choice| choice.is_partition())
            .filter_map(|choice| choice.node())
            .collect();
        let are_others_far = partitioned.iter().any(|node| *node >= case.owners().end && Some(*node) != case.joiner)
            || partitioned.len() + 1 == case.nodes.len();
        let mut sides = [Vec::new(), Vec::new()];
        for (node_index, node) in self.names.nodes.iter().enumerate() {
            let participant = case.nodes.iter().position(|node| node.index() == node_index);
            let is_far = participant.map_or(are_others_far, |participant| partitioned.contains(&participant));
            sides[usize::from(!is_far)].push(node.name.clone());
        }
        sides
    }

    /// Returns how much time passes in a gap, if it has a wait.
    fn wait_duration(&self, execution: &Execution, gap: usize) -> Option<Span> {
        let choices = &execution.phases[gap].choices;
        let explicit =
            choices.iter().find_map(|choice| if let Choice::Wait(time) = choice { Some(*time) } else { None })?;
        if explicit.is_some() {
            return explicit;
        }
        let so_far = || execution.phases[..=gap].iter();
        let has_join = so_far().flat_map(|phase| &phase.choices).any(|choice| matches!(choice, Choice::Join(_)));
        let has_delete =
            so_far().any(|phase| phase.operation.is_some_and(|(operation, _)| operation.kind == OpKind::Delete));
        let outage_continues = choices.iter().any(|choice| matches!(choice, Choice::StaysUnreachable(_)));

        let mut wait = self.timing.drain_time;
        if has_join {
            wait = wait.max(self.spec.cluster.transfer.wait + JOIN_DURATION);
        }
        if has_delete && let Some(lifetime) = self.timing.tombstone_lifetime {
            wait = wait.max(lifetime * 2 + self.timing.drain_time);
        }
        if outage_continues && let Some(lifetime) = self.timing.hint_lifetime {
            wait = wait.max(lifetime);
        }
        Some(wait)
    }
}

fn inspect_step(time: Span, after: Option<Name>) -> Step {
    let step = Step::at(time, Action::Inspect(Inspect { key: Some(KEY.into()), node: None }));
    if after.is_none() { step } else { Step { at: None, after, plus: Some(DistSpec::Constant(time)), ..step } }
}

impl ScriptBuilder<'_> {
    fn node_name(&self, node: usize) -> Name {
        Name(self.scope.node_name(self.execution.case, node).into())
    }

    fn node_names_except(&self, excluded: &[NodeId]) -> Vec<String> {
        let nodes = self.scope.names.nodes.iter().zip(0..);
        nodes.filter(|(_, index)| !excluded.contains(&NodeId(*index))).map(|(node, _)| node.name.clone()).collect()
    }

    fn selector(&self, nodes: impl IntoIterator<Item = usize>) -> Selector {
        Selector(nodes.into_iter().map(|node| Select::Node(self.node_name(node))).collect())
    }

    /// Returns the value of the operation with this number; 0 is the initial value.
    fn value(&self, number: usize) -> ItemValue {
        // The larger value wins a tie. If that were the later write, the tie would change nothing.
        let may_tie = self.scope.timing.has_ties || self.scope.traits.has_counting_timestamps;
        let number = if may_tie && number > 0 { MAX_OPERATIONS + 1 - number } else { number };
        if self.case.clients.uses_sets {
            OneOrMany::Many(vec![format!("v{number}")])
        } else {
            OneOrMany::One(format!("v{number}"))
        }
    }

    fn push_control_operations(&mut self) {
        let operations = self.execution.phases.iter().filter_map(|phase| phase.operation);
        for (number, (operation, via)) in operations.enumerate() {
            let step = self.request_step(
                self.scope.timing.pause * (3 * number as u64),
                (operation, via),
                (OTHER_KEY, number + 1),
                &[],
            );
            self.steps.push(Step { name: Some(Name(format!("control-{}", number + 1))), ..step });
        }
    }

    fn request_step(
        &self,
        at: Span,
        (operation, via): (Operation, usize),
        (key, number): (&str, usize),
        choices: &[Choice],
    ) -> Step {
        let group = &self.case.clients.role(operation.client).group;
        let picks = self.picks((operation, via), choices);
        let &ClientGroup { n, r, w, read_level, write_level, quorum, .. } = group;
        let timeout = Some(group.timeout.0.unwrap_or(FALLBACK_WAIT))
            .filter(|timeout| *timeout != DEFAULT_CLIENT_TIMEOUT)
            .map(|timeout| OrNever(Some(timeout)));
        let key = key.to_string();
        let via = Some(self.node_name(via));
        let legs = self.legs(choices);
        let reaches = None;
        let context = PutContext::Rule(group.write_context().unwrap_or(group.context));
        let value = self.value(number);
        let merge = group.scripted_merge();
        #[rustfmt::skip]
        let action = match operation.kind {
            OpKind::Get => Action::Get(Get { key, via, r, read_level, n, quorum, timeout, reaches, legs }),
            OpKind::Put => Action::Put(Put { key, value, via, w, write_level, n, quorum, timeout, reaches, legs, context }),
            OpKind::Delete => Action::Delete(Delete { key, via, w, write_level, n, quorum, timeout, reaches, legs, context }),
            OpKind::Update => Action::Update(Update {
                key, add: Some(value), remove: None, merge, merge_policy: group.merge_policy.clone(),
                via, r, read_level, w, write_level, timeout, n, quorum, legs,
            }),
        };
        Step { client: Some(Name(operation.client.name().into())), picks, ..Step::at(at, action) }
    }

    /// Pins every random decision of an operation. By default, a read asks the first owners and repairs them, and a
    /// write is forwarded to a node that no other choice affects.
    fn picks(&self, (operation, via): (Operation, usize), choices: &[Choice]) -> Option<Picks> {
        let traits = self.scope.traits;
        let case = self.case;
        let reads = matches!(operation.kind, OpKind::Get | OpKind::Update);
        let is_forwarded =
            traits.has_random_forwarding && (case.participants[via].replica_count == 0 || case.joiner.is_some());
        let mut asked: NodeMask = 0;
        let mut preferred: NodeMask = 0;
        let mut affected: NodeMask = 0;
        for choice in choices {
            match *choice {
                Choice::ReadFrom(node) => asked |= 1 << node,
                Choice::ForwardTo(node) => preferred |= 1 << node,
                other => affected |= other.node().map_or(0, |node| 1 << node),
            }
        }
        let owners =
            NodeMask::MAX >> (NodeMask::BITS as usize - case.owners().end) | case.joiner.map_or(0, |node| 1 << node);
        let names = |sets: &[NodeMask]| {
            let mut names = Vec::new();
            for set in sets {
                for node in mask_indices(set & owners) {
                    names.push(self.node_name(node));
                }
            }
            names
        };
        let asks = if reads && traits.has_random_read_order { names(&[asked, !asked]) } else { Vec::new() };
        let has_forward_target = operation.kind != OpKind::Get && (is_forwarded || traits.relays_writes);
        let forwards_to = if has_forward_target {
            names(&[preferred, !preferred & !affected, !preferred & affected])
        } else {
            Vec::new()
        };
        let read_repair =
            if reads && traits.has_random_read_repair { Some(!choices.contains(&Choice::NoRepair)) } else { None };
        if asks.is_empty() && forwards_to.is_empty() && read_repair.is_none() {
            return None;
        }
        Some(Picks { asks, forwards_to, read_repair })
    }

    fn legs(&self, choices: &[Choice]) -> Option<Legs> {
        let timing = self.scope.timing;
        let mut legs: Vec<(String, LegFates)> = Vec::new();
        for choice in choices {
            let (leg, node, fate) = match *choice {
                Choice::Late(leg @ Leg::ReadResponse, node) => {
                    (leg, node, MessageOverride::Takes(timing.late_response_delay))
                }
                Choice::Late(leg, node) => (leg, node, MessageOverride::Takes(timing.late_write_delay)),
                Choice::Lost(leg, node) => (leg, node, MessageOverride::Lost),
                _ => continue,
            };
            match legs.iter_mut().find(|(name, _)| name == leg.name()) {
                Some((_, LegFates::ByNode(fates))) => fates.0.push((self.node_name(node).0, fate)),
                _ => legs.push((leg.name().into(), LegFates::ByNode(Map(vec![(self.node_name(node).0, fate)])))),
            }
        }
        (!legs.is_empty()).then_some(Map(legs))
    }

    /// Appends an operation with its faults. Returns when to inspect the key: `(time, None)` for an absolute time, or
    /// `(delay, Some(step))` for a delay after that step.
    fn push_operation(&mut self, phase_index: usize, (operation, via): (Operation, usize)) -> (Span, Option<Name>) {
        let Phase { at, choices, .. } = &*self.execution.phases[phase_index];
        let timing = self.scope.timing;
        let lead = |choice: &Choice| match choice {
            Choice::Unreachable { onset: Onset::Detected, .. } => timing.detection_time,
            Choice::Unreachable { onset: Onset::PastHintWindow, .. } => timing.time_past_hint_window,
            _ => None,
        };
        let leads = BTreeSet::from_iter(choices.iter().filter_map(lead));
        let at = *at + leads.last().copied().unwrap_or_default();
        for choice in self.execution.phases[phase_index].ordered_choices() {
            self.push_fault(Span(at.0 - lead(&choice).unwrap_or_default().0), phase_index, choice);
        }
        for lead in leads.iter().rev() {
            self.push_probe_requests(Span(at.0 - lead.0), via);
        }
        let count = self.execution.phases[..=phase_index].iter().filter(|phase| phase.operation.is_some()).count();
        let name = Name(format!("op-{count}"));
        self.steps
            .push(Step { name: Some(name.clone()), ..self.request_step(at, (operation, via), (KEY, count), choices) });
        let response_wait = self.scope.response_wait(choices);
        match operation.next {
            NextStart::AfterCompletion => (response_wait, Some(name)),
            NextStart::WhileInFlight => (at + response_wait + timing.pause, None),
            NextStart::DuringUpdate => (at + timing.hop_delay, None),
        }
    }

    /// Appends reads that make the failure detector notice an outage. Without heartbeats, it relies on unanswered
    /// requests.
    fn push_probe_requests(&mut self, at: Span, via: usize) {
        let (Detector::Local { failures, .. } | Detector::Gossiped { failures, .. }) = self.scope.spec.cluster.detector
        else {
            return;
        };
        let key = OTHER_KEY.into();
        let via = Some(self.node_name(via));
        let r = Some(self.case.owners().len() as u32);
        let get =
            Get { key, via, r, read_level: None, n: None, quorum: None, timeout: None, reaches: None, legs: None };
        let step = Step { client: Some(Name(PROBING_CLIENT.into())), ..Step::at(at, Action::Get(get)) };
        self.steps.extend(std::iter::repeat_n(step, failures as usize));
    }

    /// Appends the steps of a gap, and returns its end time.
    fn push_gap(&mut self, phase_index: usize) -> Span {
        let Phase { at, choices, .. } = &*self.execution.phases[phase_index];
        let scope = self.scope;
        // Earlier outages end as the gap begins. Faults come at least one pause later, so that a node that has just
        // restarted can crash again.
        let start = *at;
        let at = *at + scope.wait_duration(self.execution, phase_index).unwrap_or_default() + scope.timing.pause;
        for choice in self.execution.phases[phase_index].ordered_choices() {
            self.push_fault(if matches!(choice, Choice::Join(_)) { start } else { at }, phase_index, choice);
        }
        at + scope.timing.pause * if choices.iter().any(|choice| choice.fault_kind().is_some()) { 2 } else { 0 }
    }

    fn push_fault(&mut self, mut at: Span, phase_index: usize, choice: Choice) {
        let scope = self.scope;
        let phase = &self.execution.phases[phase_index];
        let is_after_read = phase.is_after_read(choice);
        if is_after_read {
            // Until the end of the get is known, the execution runs without this fault to measure it.
            let Some(read_end) = phase.read_ended_at else { return };
            at = scope.timing.after_read(read_end);
        }
        let nodes = self.selector(choice.node());
        let crash = |nodes, disk| Action::Crash(Crash::new(nodes, disk));
        let until = |end: Option<&Phase>| {
            let end = end?;
            let end_time = if end.operation.is_some() { scope.timing.after_read(end.read_ended_at?) } else { end.at };
            end_time.0.checked_sub(at.0).map(Span)
        };
        let lose_all = |between, from, to| {
            let loss = Some(Fraction(1.0));
            Action::Link(LinkFault { between, from, to, loss, duplicate: None, slower: None, extra: None })
        };
        let (action, duration) = match choice {
            Choice::Unreachable { node, kind, .. } => {
                let action = match kind {
                    OutageKind::Down(disk) => crash(nodes, disk),
                    OutageKind::Partitioned => Action::Cut(Cut {
                        between: Some(
                            scope.partition_sides(self.execution, phase_index).map(selector_from_names).into(),
                        ),
                        from: None,
                        to: None,
                    }),
                    OutageKind::Paused => Action::Pause(NodesOnly { nodes }),
                    OutageKind::Disconnected => {
                        let others = selector_from_names(self.node_names_except(&[self.case.nodes[node]]));
                        lose_all(Some(vec![nodes, others]), None, None)
                    }
                };
                (action, until(self.execution.outage_end(phase_index, node)))
            }
            Choice::Skew { node, is_ahead } => {
                let client = phase.operation.map(|(operation, _)| Select::Client(Name(operation.client.name().into())));
                let nodes = if node.is_some() { nodes } else { Selector(Vec::from_iter(client)) };
                let gap = self.execution.phases[phase_index..].iter().find(|phase| phase.operation.is_none());
                (
                    Action::Skew(Skew {
                        nodes,
                        by: SignedSpan(scope.timing.skew.0 as i64 * if is_ahead { 1 } else { -1 }),
                    }),
                    until(gap.map(|phase| &**phase)),
                )
            }
            Choice::ConfirmationLost(_) => {
                let (_, via) = phase.operation.expect("only a write is forwarded");
                // Use a link fault, because a `legs` rule would drop the confirmations of all coordinators.
                (lose_all(None, Some(nodes), Some(self.selector([via]))), Some(scope.timing.pause))
            }
            Choice::Crash(_, disk) if is_after_read => (crash(nodes, disk), Some(scope.timing.instant_restart())),
            Choice::Crash(_, disk) => (crash(nodes, disk), Some(scope.timing.pause)),
            Choice::Wipe(_) => (Action::Wipe(Wipe { nodes, keys: None, fraction: None }), None),
            Choice::Join(node) => (Action::Join(Admin { node: self.node_name(node), via: None }), None),
            Choice::ReadFrom(_) | Choice::ForwardTo(_) | Choice::NoRepair => return,
            Choice::Late(..) | Choice::Lost(..) => return,
            Choice::StaysUnreachable(_) | Choice::ReachableAfterRead(_) | Choice::Wait(_) => return,
        };
        self.steps.push(Step { for_: duration, ..Step::at(at, action) });
    }
}

fn selector_from_names(names: Vec<String>) -> Selector {
    Selector(names.into_iter().map(|name| Select::Node(Name(name))).collect())
}
