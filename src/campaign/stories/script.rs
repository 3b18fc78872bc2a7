//! Writes a story as a scenario.

use std::sync::Arc;

use super::clients::{Clients, Role};
use super::goals::Goal;
use super::schedules::{Next, Operation, Session};
use super::scope::Scope;
use super::story::{Choice, Outage, Phase, Story};
use crate::check::assumptions::Guarantee;
use crate::cluster::config::{LegFate, RunConfig};
use crate::kernel::ids::NodeId;
use crate::kernel::time::Span;
use crate::network::Leg;
use crate::protocol::config::Detector;
use crate::protocol::disk::DiskFate;
use crate::scenario::build::{TIMEOUT, config_or_error};
use crate::scenario::input_error::InputError;
use crate::scenario::spec::*;
use crate::scenario::story_file::Expected;
use crate::scenario::swarm::FaultKind;
use crate::version::MergeRule;
use crate::workload::OpKind;

pub(crate) const KEY: &str = "K";

/// A key with the same owners, for the operations that are no part of the schedule.
const OTHER_KEY: &str = "other";

/// A join is complete this long after its data may move.
const JOIN_TIME: Span = Span::from_secs(60);

/// How long a story waits for a policy to suspect a node, and for an operation that has no timeout.
const UNKNOWN_TIME: Span = Span::from_secs(120);

/// How a story ends.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Ending {
    /// It is inspected after its last phase, and ends soon.
    Open,
    /// All faults have healed by this time, and the cluster comes to rest.
    Settled(Span),
    /// Likewise, and the story begins with its operations on another key, without faults. A fix may make the operations
    /// of the story fail, and the property must then still be tested.
    WithControl(Span),
}

struct Writer<'a> {
    scope: &'a Scope,
    story: &'a Story,
    cast: &'a Clients,
    steps: Vec<Step>,
}

impl Scope {
    /// The time of the first phase.
    pub(super) fn start(&self) -> Span {
        self.pace.pause * 10
    }

    pub(super) fn spec_of(&self, story: &Story, ending: Ending) -> Spec {
        let mut writer = Writer { scope: self, story, cast: &self.casts[story.cast], steps: Vec::new() };
        if let Ending::WithControl(_) = ending {
            writer.control();
        }
        let mut last = None;
        for (number, phase) in story.phases.iter().enumerate() {
            last = Some(match phase.operation {
                Some(operation) => writer.operation(number, operation),
                None => (writer.gap(number), None),
            });
        }
        let mut spec = Spec { settle: self.pace.patience(), ..self.spec.clone() };
        match ending {
            Ending::Open => writer.steps.extend(last.map(|(time, after)| inspection(time, after))),
            Ending::Settled(at) | Ending::WithControl(at) => {
                (spec.duration, spec.settle) = (Some(at + self.pace.pause), self.settle);
                spec.measure.until_settled = true;
            }
        }
        let key = |value| KeySpec { first: None, at: Some(self.position), value };
        let mut keys = vec![(KEY.into(), key(writer.cast.writer.group.preload.then(|| writer.value(0))))];
        let has_other = writer.steps.iter().any(|step| step.action.keys() == [OTHER_KEY]);
        keys.extend(has_other.then(|| (OTHER_KEY.into(), key(None))));
        Spec { keys: Map(keys), script: writer.steps, ..spec }
    }

    /// Lets each step follow the operation before it. At fixed times, a change that makes a write slower would let the
    /// read overlap it, and the story would pass whether or not the cluster is mended.
    pub(super) fn in_sequence(&self, story: &Story, spec: &Spec) -> Spec {
        let (mut spec, mut operations) = (spec.clone(), Vec::new());
        let pairs =
            story.phases.windows(2).filter_map(|pair| Some((pair[0].operation?.0, &pair[0].choices, pair[1].at)));
        for (number, (cue, choices, gap_at)) in pairs.enumerate() {
            let name = Name(format!("op-{}", number + 1));
            operations.extend((cue.next == Next::AfterIt).then(|| (name, gap_at, self.rest_after(choices))));
        }
        for step in &mut spec.script {
            let Some((name, gap_at, rest)) = operations.iter().rfind(|(_, gap_at, _)| step.at >= Some(*gap_at)) else {
                continue;
            };
            let plus = step.at.take().map(|at| DistSpec::Constant(Span(at.0 - gap_at.0) + *rest + self.pace.pause));
            (step.after, step.plus) = (Some(name.clone()), plus);
        }
        spec
    }

    /// How long after its end an operation with these choices has no more answers under way.
    fn rest_after(&self, choices: &[Choice]) -> Span {
        let has_slow_answer = choices.iter().any(|choice| matches!(choice, Choice::Late(Leg::ReadResponse, _)));
        self.pace.pause + if has_slow_answer { self.pace.slow } else { Span::ZERO }
    }

    pub(crate) fn config_of(&self, spec: &Spec) -> Result<RunConfig, InputError> {
        let config = config_or_error(spec, spec.seed.0, &self.files)?;
        Ok(RunConfig { precomputed: Arc::clone(&self.precomputed), ..config })
    }

    /// The text of a file that fails while a story violates a goal, and passes once the cluster is mended.
    pub(crate) fn file_of(&self, spec: &Spec, goal: &Goal, about: &str) -> String {
        let name = goal.name();
        // A file may name a property that cannot hold only to see it violated.
        let must_break = goal.must_break() || matches!(spec.guarantee(goal.property), Guarantee::CannotHold(_));
        let expectation = match goal.metric {
            Some(_) => Expected::Zero(&name),
            None if must_break => Expected::Violation(&name),
            None => Expected::Property(&name),
        };
        self.file.with_script(spec, expectation, about)
    }

    /// How much time passes in a gap, if it has a wait.
    pub(crate) fn wait_in(&self, story: &Story, gap: usize) -> Option<Span> {
        let choices = &story.phases[gap].choices;
        let given = choices.iter().find_map(|it| if let Choice::Wait(time) = it { Some(*time) } else { None })?;
        if given.is_some() {
            return given;
        }
        let so_far = || story.phases[..=gap].iter();
        let has_join = so_far().flat_map(|phase| &phase.choices).any(|choice| matches!(choice, Choice::Join(_)));
        let has_delete = so_far().any(|phase| phase.operation.is_some_and(|(cue, _)| cue.kind == OpKind::Delete));
        let of_join = has_join.then(|| self.spec.cluster.transfer.wait + JOIN_TIME);
        let of_tombstones = self.tombstone_life().filter(|_| has_delete).map(|life| life * 2 + self.pace.patience());
        let of_hints = self.hint_life().filter(|_| choices.iter().any(|choice| matches!(choice, Choice::StaysOut(_))));
        Some([of_join, of_tombstones, of_hints].into_iter().flatten().fold(self.pace.patience(), Span::max))
    }

    /// How long a story waits until an outage is noticed; `None` if no time is needed.
    pub(super) fn time_to_notice(&self) -> Option<Span> {
        let (cluster, coordination) = (&self.spec.cluster, &self.spec.cluster.coordination);
        let time = match cluster.detector {
            Detector::Perfect => return None,
            Detector::Local { .. } | Detector::Gossiped { .. } => {
                coordination.peer_timeout.0.or(coordination.timeout.0)?
            }
            Detector::Policy { .. } => UNKNOWN_TIME,
            // Heartbeats that travel by gossip come at uneven intervals, which makes the detector more patient.
            Detector::Phi { .. } | Detector::Ping { .. } => {
                Span::from_secs((1.5 * crate::scenario::effects::detection_time(cluster.detector).as_secs()) as u64 + 1)
            }
        };
        Some(time + self.pace.pause)
    }
}

fn inspection(time: Span, after: Option<Name>) -> Step {
    let step = Step::at(time, Action::Inspect(Inspect { key: Some(KEY.into()), node: None }));
    if after.is_none() { step } else { Step { at: None, after, plus: Some(DistSpec::Constant(time)), ..step } }
}

impl Writer<'_> {
    fn name(&self, node: NodeId) -> Name {
        Name(self.scope.name(node).into())
    }

    fn selector(&self, nodes: impl IntoIterator<Item = NodeId>) -> Selector {
        Selector(nodes.into_iter().map(|node| Select::Node(self.name(node))).collect())
    }

    fn value(&self, number: usize) -> ItemValue {
        let group = &self.cast.writer.group;
        let is_set = group.updates() || !matches!(group.data, Data::Blob(_));
        if is_set { OneOrMany::Many(vec![format!("v{number}")]) } else { OneOrMany::One(format!("v{number}")) }
    }

    fn control(&mut self) {
        let operations = self.story.phases.iter().filter_map(|phase| phase.operation);
        for (number, (cue, via)) in operations.enumerate() {
            let step =
                self.request(self.scope.pace.pause * (3 * number as u64), (cue, via), (OTHER_KEY, number + 1), &[]);
            self.steps.push(Step { name: Some(Name(format!("control-{}", number + 1))), ..step });
        }
    }

    fn request(
        &self,
        at: Span,
        (cue, via): (Operation, NodeId),
        (key, number): (&str, usize),
        choices: &[Choice],
    ) -> Step {
        let Role { group, .. } = if cue.client == Session::Cleo { self.cast.reader() } else { &self.cast.writer };
        let &ClientGroup { n, r, w, read_level, write_level, quorum, .. } = group;
        let timeout =
            Some(group.timeout.0.unwrap_or(UNKNOWN_TIME)).filter(|it| *it != TIMEOUT).map(|it| OrNever(Some(it)));
        let (key, via, legs, reaches) = (key.to_string(), Some(self.name(via)), self.legs(choices), None);
        let (context, value) =
            (PutContext::Rule(group.context_of_writes().unwrap_or(group.context)), self.value(number));
        let merge = match group.data {
            Data::Set(MergeRule::SetOrSet) => Some(UpdateMerge::OrSet),
            Data::Set(MergeRule::SetNewest) | Data::Counter(MergeRule::CounterNewest) => Some(UpdateMerge::Newest),
            _ => None,
        };
        #[rustfmt::skip]
        let action = match cue.kind {
            OpKind::Get => Action::Get(Get { key, via, r, read_level, n, quorum, timeout, reaches, legs }),
            OpKind::Put => Action::Put(Put { key, value, via, w, write_level, n, quorum, timeout, reaches, legs, context }),
            OpKind::Delete => Action::Delete(Delete { key, via, w, write_level, n, quorum, timeout, reaches, legs, context }),
            OpKind::Update => Action::Update(Update {
                key, add: Some(value), remove: None, merge, merge_policy: group.merge_policy.clone(),
                via, r, read_level, w, write_level, timeout, n, quorum, legs,
            }),
        };
        Step { client: Some(Name(cue.client.name().into())), ..Step::at(at, action) }
    }

    fn legs(&self, choices: &[Choice]) -> Option<Legs> {
        let pace = self.scope.pace;
        let mut legs: Vec<(String, LegFates)> = Vec::new();
        for choice in choices {
            let (leg, node, fate) = match *choice {
                Choice::Late(leg @ Leg::ReadResponse, node) => (leg, node, LegFate::Takes(pace.slow)),
                Choice::Late(leg, node) => (leg, node, LegFate::Takes(pace.late)),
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

    /// Writes an operation with its faults. Returns when it is inspected: at a time, or that long after a step.
    fn operation(&mut self, number: usize, (cue, via): (Operation, NodeId)) -> (Span, Option<Name>) {
        let (Phase { at, choices, .. }, pace) = (&self.story.phases[number], self.scope.pace);
        let is_noticed = |choice: &&Choice| matches!(choice, Choice::Out { is_noticed: true, .. });
        let wait = choices.iter().find(is_noticed).and_then(|_| self.scope.time_to_notice());
        choices.iter().filter(is_noticed).for_each(|choice| self.fault(*at, number, *choice));
        wait.into_iter().for_each(|_| self.unanswered_requests(*at, via));
        let at = *at + wait.unwrap_or_default();
        choices.iter().filter(|choice| !is_noticed(choice)).for_each(|choice| self.fault(at, number, *choice));
        let count = self.story.phases[..=number].iter().filter(|phase| phase.operation.is_some()).count();
        let name = Name(format!("op-{count}"));
        self.steps.push(Step { name: Some(name.clone()), ..self.request(at, (cue, via), (KEY, count), choices) });
        let rest = self.scope.rest_after(choices);
        match cue.next {
            Next::AfterIt => (rest, Some(name)),
            Next::WhileUnderWay => (at + rest + pace.pause, None),
            Next::WithIt => (at + pace.hop, None),
        }
    }

    /// A detector without heartbeats notices an outage only by requests that get no answer.
    fn unanswered_requests(&mut self, at: Span, via: NodeId) {
        let (Detector::Local { failures, .. } | Detector::Gossiped { failures, .. }) = self.scope.spec.cluster.detector
        else {
            return;
        };
        let (key, via, r) = (OTHER_KEY.into(), Some(self.name(via)), Some(self.scope.owners().count() as u32));
        let get =
            Get { key, via, r, read_level: None, n: None, quorum: None, timeout: None, reaches: None, legs: None };
        let step = Step { client: Some(Name("eve".into())), ..Step::at(at, Action::Get(get)) };
        self.steps.extend(std::iter::repeat_n(step, failures as usize));
    }

    /// Writes a gap: a join, then the wait, then the other faults. Returns its end.
    fn gap(&mut self, number: usize) -> Span {
        let (Phase { at, choices, .. }, scope) = (&self.story.phases[number], self.scope);
        let is_join = |choice: &&Choice| matches!(choice, Choice::Join(_));
        choices.iter().filter(is_join).for_each(|choice| self.fault(*at, number, *choice));
        let wait = scope.wait_in(self.story, number);
        // An outage ends as the gap begins, and its node may crash again.
        let at = *at + wait.unwrap_or_default() + scope.pace.pause;
        choices.iter().filter(|choice| !is_join(choice)).for_each(|choice| self.fault(at, number, *choice));
        at + scope.pace.pause * if choices.iter().any(|choice| choice.is_fault()) { 2 } else { 0 }
    }

    fn fault(&mut self, at: Span, phase: usize, choice: Choice) {
        let (scope, nodes) = (self.scope, self.selector(choice.node()));
        let crash = |nodes, disk| Action::Crash(Crash { nodes, disk, announced: false, silent: false });
        let (action, lasts) = match choice {
            Choice::Out { node, how, .. } => {
                let others = (0..scope.names.nodes.len() as u32).map(NodeId).filter(|other| *other != node);
                let action = match how {
                    Outage::Down if scope.faults.may_hit(FaultKind::Crash, node) => crash(nodes, DiskFate::Kept),
                    Outage::Down => crash(nodes, DiskFate::TailLost),
                    Outage::CutOff => {
                        Action::Cut(Cut { between: Some(vec![nodes, self.selector(others)]), from: None, to: None })
                    }
                    Outage::Paused => Action::Pause(NodesOnly { nodes }),
                };
                (action, self.story.end_of_outage(phase, node).map(|gap| Span(gap.at.0 - at.0)))
            }
            Choice::Skew(node) => {
                let client =
                    self.story.phases[phase].operation.map(|(cue, _)| Select::Client(Name(cue.client.name().into())));
                let nodes = if node.is_some() { nodes } else { Selector(Vec::from_iter(client)) };
                (Action::Skew(Skew { nodes, by: SignedSpan(scope.pace.skew().0 as i64) }), None)
            }
            Choice::Crash(_, disk) => (crash(nodes, disk), Some(scope.pace.pause)),
            Choice::Wipe(_) => (Action::Wipe(Wipe { nodes, keys: None, fraction: None }), None),
            Choice::Join(node) => (Action::Join(Admin { node: self.name(node), via: None }), None),
            Choice::Late(..) | Choice::Lost(..) | Choice::StaysOut(_) | Choice::Wait(_) => return,
        };
        self.steps.push(Step { for_: lasts, ..Step::at(at, action) });
    }
}
