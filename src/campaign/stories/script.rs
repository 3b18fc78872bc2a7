//! Converts an execution into a scenario with a script.

use std::collections::{BTreeMap, BTreeSet};

use super::cases::StoryCase;
use super::goals::Goal;
use super::pace::UNKNOWN_TIME;
use super::quorums::members;
use super::schedules::{Next, Operation, Session};
use super::scope::Scope;
use super::story::{Choice, Onset, Outage, Phase, Story};
use crate::check::assumptions::Guarantee;
use crate::check::probe::NodeMask;
use crate::cluster::config::LegFate;
use crate::kernel::time::Span;
use crate::network::Leg;
use crate::protocol::config::Detector;
use crate::scenario::build::TIMEOUT;
use crate::scenario::spec::*;
use crate::scenario::story_file::Expected;
use crate::workload::OpKind;

pub(crate) const KEY: &str = "K";

/// A key with the same owners, for operations that are not part of the schedule.
const OTHER_KEY: &str = "other";

/// The client whose requests serve only to make the failure detector notice an outage.
pub(crate) const PROBING_CLIENT: &str = "eve";

/// The time allowed for a join to complete once its data may move.
const JOIN_TIME: Span = Span::from_secs(60);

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

struct Writer<'a> {
    scope: &'a Scope,
    story: &'a Story,
    case: &'a StoryCase,
    steps: Vec<Step>,
}

impl Scope {
    pub(super) fn spec_of(&self, execution: &Story, ending: Ending) -> Spec {
        let mut builder =
            Writer { scope: self, story: execution, case: &self.cases[execution.case], steps: Vec::new() };
        if let Ending::WithControl(_) = ending {
            builder.control();
        }
        let mut last = None;
        for (index, phase) in execution.phases.iter().enumerate() {
            last = Some(match phase.operation {
                Some(operation) => builder.operation(index, operation),
                None => (builder.gap(index), None),
            });
        }
        let mut spec = Spec { settle: self.pace.patience, ..self.spec.clone() };
        match ending {
            Ending::Open => builder.steps.extend(last.map(|(time, after)| inspection(time, after))),
            Ending::Settled(at) | Ending::WithControl(at) => {
                spec.duration = Some(at + self.pace.pause);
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
    pub(super) fn in_sequence(&self, execution: &Story, spec: &Spec) -> Spec {
        let mut spec = spec.clone();
        let mut operations = Vec::new();
        let pairs =
            execution.phases.windows(2).filter_map(|pair| Some((pair[0].operation?.0, &pair[0].choices, pair[1].at)));
        for (index, (operation, choices, gap_at)) in pairs.enumerate() {
            let name = Name(format!("op-{}", index + 1));
            if operation.next == Next::AfterIt {
                operations.push((name, gap_at, self.rest_after(choices)));
            }
        }
        for step in &mut spec.script {
            let Some((name, gap_at, response_wait)) =
                operations.iter().rfind(|(_, gap_at, _)| step.at >= Some(*gap_at))
            else {
                continue;
            };
            let plus =
                step.at.take().map(|at| DistSpec::Constant(Span(at.0 - gap_at.0) + *response_wait + self.pace.pause));
            step.after = Some(name.clone());
            step.plus = plus;
        }
        spec
    }

    /// Returns how long after its end an operation with these choices may still have responses in flight.
    fn rest_after(&self, choices: &[Choice]) -> Span {
        let has_late_response = choices.iter().any(|choice| matches!(choice, Choice::Late(Leg::ReadResponse, _)));
        self.pace.pause + if has_late_response { self.pace.slow } else { Span::ZERO }
    }

    /// Renders a scenario file that fails while the execution violates `goal`, and passes once the cluster is fixed.
    pub(crate) fn file_of(&self, spec: &Spec, goal: &Goal, about: &str) -> String {
        let name = goal.name();
        // A file may name a property that cannot hold only if it expects the violation.
        let must_break = goal.must_break() || matches!(spec.guarantee(goal.property), Guarantee::CannotHold(_));
        let expectation = match goal.metric {
            Some(_) => Expected::Zero(&name),
            None if must_break => Expected::Violation(&name),
            None => Expected::Property(&name),
        };
        self.file.with_script(spec, expectation, about)
    }

    /// Maps each client of an execution to the name of its group.
    pub(crate) fn client_groups(&self, execution: &Story) -> BTreeMap<String, String> {
        let clients = &self.cases[execution.case].clients;
        Session::ALL.map(|session| (session.name().into(), clients.role(session).group.name.0.clone())).into()
    }

    /// Returns the far and near sides of the partition that begins in `phase`. Non-participants can stand in for
    /// owners, so they join the partitioned stand-ins, if there are any.
    pub(crate) fn sides(&self, execution: &Story, phase: usize) -> [Vec<String>; 2] {
        let case = &self.cases[execution.case];
        let partitioned: Vec<_> = execution.phases[phase]
            .choices
            .iter()
            .filter(|choice| choice.is_cut())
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
    pub(crate) fn wait_in(&self, execution: &Story, gap: usize) -> Option<Span> {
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
        let outage_continues = choices.iter().any(|choice| matches!(choice, Choice::StaysOut(_)));

        let mut wait = self.pace.patience;
        if has_join {
            wait = wait.max(self.spec.cluster.transfer.wait + JOIN_TIME);
        }
        if has_delete && let Some(lifetime) = self.pace.tombstone_life {
            wait = wait.max(lifetime * 2 + self.pace.patience);
        }
        if outage_continues && let Some(lifetime) = self.pace.hint_life {
            wait = wait.max(lifetime);
        }
        Some(wait)
    }
}

fn inspection(time: Span, after: Option<Name>) -> Step {
    let step = Step::at(time, Action::Inspect(Inspect { key: Some(KEY.into()), node: None }));
    if after.is_none() { step } else { Step { at: None, after, plus: Some(DistSpec::Constant(time)), ..step } }
}

impl Writer<'_> {
    fn name(&self, node: usize) -> Name {
        Name(self.scope.name(self.story.case, node).into())
    }

    fn selector(&self, nodes: impl IntoIterator<Item = usize>) -> Selector {
        Selector(nodes.into_iter().map(|node| Select::Node(self.name(node))).collect())
    }

    fn value(&self, number: usize) -> ItemValue {
        if self.case.clients.have_sets {
            OneOrMany::Many(vec![format!("v{number}")])
        } else {
            OneOrMany::One(format!("v{number}"))
        }
    }

    fn control(&mut self) {
        let operations = self.story.phases.iter().filter_map(|phase| phase.operation);
        for (number, (operation, via)) in operations.enumerate() {
            let step = self.request(
                self.scope.pace.pause * (3 * number as u64),
                (operation, via),
                (OTHER_KEY, number + 1),
                &[],
            );
            self.steps.push(Step { name: Some(Name(format!("control-{}", number + 1))), ..step });
        }
    }

    fn request(
        &self,
        at: Span,
        (operation, via): (Operation, usize),
        (key, number): (&str, usize),
        choices: &[Choice],
    ) -> Step {
        let group = &self.case.clients.role(operation.client).group;
        let picks = self.picks((operation, via), choices);
        let &ClientGroup { n, r, w, read_level, write_level, quorum, .. } = group;
        let timeout = Some(group.timeout.0.unwrap_or(UNKNOWN_TIME))
            .filter(|timeout| *timeout != TIMEOUT)
            .map(|timeout| OrNever(Some(timeout)));
        let key = key.to_string();
        let via = Some(self.name(via));
        let legs = self.legs(choices);
        let reaches = None;
        let context = PutContext::Rule(group.context_of_writes().unwrap_or(group.context));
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
        let is_forwarded = traits.forwards_by_chance && (case.participants[via].copies == 0 || case.joiner.is_some());
        let mut asked: NodeMask = 0;
        let mut preferred: NodeMask = 0;
        let mut affected: NodeMask = 0;
        for choice in choices {
            match *choice {
                Choice::Asks(node) => asked |= 1 << node,
                Choice::ForwardsTo(node) => preferred |= 1 << node,
                other => affected |= other.node().map_or(0, |node| 1 << node),
            }
        }
        let owners =
            NodeMask::MAX >> (NodeMask::BITS as usize - case.owners().end) | case.joiner.map_or(0, |node| 1 << node);
        let names = |sets: &[NodeMask]| {
            let mut names = Vec::new();
            for set in sets {
                for node in members(set & owners) {
                    names.push(self.name(node));
                }
            }
            names
        };
        let asks = if reads && traits.order_is_a_choice { names(&[asked, !asked]) } else { Vec::new() };
        let has_forward_target = operation.kind != OpKind::Get && (is_forwarded || traits.relays);
        let forwards_to = if has_forward_target {
            names(&[preferred, !preferred & !affected, !preferred & affected])
        } else {
            Vec::new()
        };
        let read_repair =
            if reads && traits.repair_is_a_choice { Some(!choices.contains(&Choice::NoRepair)) } else { None };
        if asks.is_empty() && forwards_to.is_empty() && read_repair.is_none() {
            return None;
        }
        Some(Picks { asks, forwards_to, read_repair })
    }

    fn legs(&self, choices: &[Choice]) -> Option<Legs> {
        let timing = self.scope.pace;
        let mut legs: Vec<(String, LegFates)> = Vec::new();
        for choice in choices {
            let (leg, node, fate) = match *choice {
                Choice::Late(leg @ Leg::ReadResponse, node) => (leg, node, LegFate::Takes(timing.slow)),
                Choice::Late(leg, node) => (leg, node, LegFate::Takes(timing.late)),
                Choice::Lost(leg, node) => (leg, node, LegFate::Lost),
                _ => continue,
            };
            match legs.iter_mut().find(|(name, _)| name == leg.name()) {
                Some((_, LegFates::ByNode(fates))) => fates.0.push((self.name(node).0, fate)),
                _ => legs.push((leg.name().into(), LegFates::ByNode(Map(vec![(self.name(node).0, fate)])))),
            }
        }
        (!legs.is_empty()).then_some(Map(legs))
    }

    /// Appends an operation with its faults. Returns when to inspect the key: at a time, or that long after the named
    /// step.
    fn operation(&mut self, phase_index: usize, (operation, via): (Operation, usize)) -> (Span, Option<Name>) {
        let Phase { at, choices, .. } = &*self.story.phases[phase_index];
        let timing = self.scope.pace;
        let lead = |choice: &Choice| match choice {
            Choice::Out { onset: Onset::Noticed, .. } => timing.time_to_notice,
            Choice::Out { onset: Onset::PastHintWindow, .. } => timing.time_past_hint_window,
            _ => None,
        };
        let leads = BTreeSet::from_iter(choices.iter().filter_map(lead));
        let at = *at + leads.last().copied().unwrap_or_default();
        for choice in self.story.phases[phase_index].in_order() {
            self.fault(Span(at.0 - lead(&choice).unwrap_or_default().0), phase_index, choice);
        }
        for lead in leads.iter().rev() {
            self.unanswered_requests(Span(at.0 - lead.0), via);
        }
        let count = self.story.phases[..=phase_index].iter().filter(|phase| phase.operation.is_some()).count();
        let name = Name(format!("op-{count}"));
        self.steps.push(Step { name: Some(name.clone()), ..self.request(at, (operation, via), (KEY, count), choices) });
        let response_wait = self.scope.rest_after(choices);
        match operation.next {
            Next::AfterIt => (response_wait, Some(name)),
            Next::WhileUnderWay => (at + response_wait + timing.pause, None),
            Next::WithIt => (at + timing.hop, None),
        }
    }

    /// Appends reads that make the failure detector notice an outage. Without heartbeats, it relies on unanswered
    /// requests.
    fn unanswered_requests(&mut self, at: Span, via: usize) {
        let (Detector::Local { failures, .. } | Detector::Gossiped { failures, .. }) = self.scope.spec.cluster.detector
        else {
            return;
        };
        let key = OTHER_KEY.into();
        let via = Some(self.name(via));
        let r = Some(self.case.owners().len() as u32);
        let get =
            Get { key, via, r, read_level: None, n: None, quorum: None, timeout: None, reaches: None, legs: None };
        let step = Step { client: Some(Name(PROBING_CLIENT.into())), ..Step::at(at, Action::Get(get)) };
        self.steps.extend(std::iter::repeat_n(step, failures as usize));
    }

    /// Appends the steps of a gap, and returns its end time.
    fn gap(&mut self, phase_index: usize) -> Span {
        let Phase { at, choices, .. } = &*self.story.phases[phase_index];
        let scope = self.scope;
        // An outage ends as the gap begins, and its node may crash again.
        let start = *at;
        let at = *at + scope.wait_in(self.story, phase_index).unwrap_or_default() + scope.pace.pause;
        for choice in self.story.phases[phase_index].in_order() {
            self.fault(if matches!(choice, Choice::Join(_)) { start } else { at }, phase_index, choice);
        }
        at + scope.pace.pause * if choices.iter().any(|choice| choice.fault().is_some()) { 2 } else { 0 }
    }

    fn fault(&mut self, mut at: Span, phase_index: usize, choice: Choice) {
        let scope = self.scope;
        let phase = &self.story.phases[phase_index];
        let nodes = self.selector(choice.node());
        let crash = |nodes, disk| Action::Crash(Crash { nodes, disk, announced: false, silent: false });
        let until = move |gap: Option<&Phase>| gap.map(|gap| Span(gap.at.0 - at.0));
        let (action, duration) = match choice {
            Choice::Out { node, how: kind, .. } => {
                let action = match kind {
                    Outage::Down(disk) => crash(nodes, disk),
                    Outage::CutOff => Action::Cut(Cut {
                        between: Some(scope.sides(self.story, phase_index).map(side_of_cut).into()),
                        from: None,
                        to: None,
                    }),
                    Outage::Paused => Action::Pause(NodesOnly { nodes }),
                };
                (action, until(self.story.end_of_outage(phase_index, node)))
            }
            Choice::Skew { node, is_ahead } => {
                let client = phase.operation.map(|(operation, _)| Select::Client(Name(operation.client.name().into())));
                let nodes = if node.is_some() { nodes } else { Selector(Vec::from_iter(client)) };
                let gap = self.story.phases[phase_index..].iter().find(|phase| phase.operation.is_none());
                (
                    Action::Skew(Skew {
                        nodes,
                        by: SignedSpan(scope.pace.skew.0 as i64 * if is_ahead { 1 } else { -1 }),
                    }),
                    until(gap.map(|phase| &**phase)),
                )
            }
            Choice::Unconfirmed(_) => {
                let (operation, via) = phase.operation.expect("only a write is forwarded");
                // `legs` would drop the confirmations of all coordinators. An update's read finishes before this fault
                // begins.
                at = at + scope.pace.hop * if operation.kind == OpKind::Update { 4 } else { 0 };
                let from = Some(nodes);
                let to = Some(self.selector([via]));
                let loss = Some(Fraction(1.0));
                let link = LinkFault { between: None, from, to, loss, duplicate: None, slower: None, extra: None };
                (Action::Link(link), Some(scope.pace.pause))
            }
            Choice::Crash(_, disk) => (crash(nodes, disk), Some(scope.pace.pause)),
            Choice::Wipe(_) => (Action::Wipe(Wipe { nodes, keys: None, fraction: None }), None),
            Choice::Join(node) => (Action::Join(Admin { node: self.name(node), via: None }), None),
            Choice::Asks(_) | Choice::ForwardsTo(_) | Choice::NoRepair => return,
            Choice::Late(..) | Choice::Lost(..) | Choice::StaysOut(_) | Choice::Wait(_) => return,
        };
        self.steps.push(Step { for_: duration, ..Step::at(at, action) });
    }
}

fn side_of_cut(names: Vec<String>) -> Selector {
    Selector(names.into_iter().map(|name| Select::Node(Name(name))).collect())
}
