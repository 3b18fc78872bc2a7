//! Narrates a counterexample as a list of sentences.

use super::background::{BackgroundObserver, LostMessage, TimedOperation};
use crate::kernel::ids::OpId;
use crate::kernel::time::SimTime;
use crate::protocol::config::JoinMode;
use std::sync::Arc;

use super::{Choice, Execution, Goal, GoalOutcome, KEY, NextStart, Onset, OutageKind, Phase, Scope, SearchOutcome};
use crate::campaign::runs::result::Checks;
use crate::campaign::runs::simulate::simulate_observed;
use crate::measure::humanize::span;
use crate::network::Leg;
use crate::protocol::disk::DiskFate;
use crate::scenario::input_error::InputError;
use crate::scenario::spec::Spec;
use crate::trace::explain::{WriteTracker, join_with_and};
use crate::trace::op_kind_name;

/// The events of a counterexample as sentences, and the cause of its violation if that is known.
#[derive(Default)]
pub struct Narration {
    pub steps: Vec<String>,
    pub cause: Option<String>,
}

impl SearchOutcome {
    /// Replays the counterexamples. Returns a narration for each goal, which is empty unless the goal is violated.
    pub fn narrate(&self, scope: &Scope) -> Result<Vec<Narration>, InputError> {
        let narrations = scope.goals.iter().zip(&self.outcomes).map(|(goal, outcome)| match outcome {
            GoalOutcome::Violated { execution, spec, .. } => narrate(scope, execution, spec, goal),
            GoalOutcome::Survived(_) | GoalOutcome::NotTested(_) => Ok(Narration::default()),
        });
        narrations.collect()
    }
}

fn narrate(scope: &Scope, execution: &Execution, spec: &Spec, goal: &Goal) -> Result<Narration, InputError> {
    let property = goal.property;
    let config = scope.build_config(spec)?;
    let key = config.keys.id(KEY);
    let mut tracker = WriteTracker::new(&config, key);
    let mut observer = BackgroundObserver::new(&config, key);
    let checks = Arc::new(Checks {
        properties: [property].into(),
        omits_notices: true,
        lists_incidents: true,
        ..Checks::default()
    });
    let run = simulate_observed(&config, 0, &checks, false, vec![&mut tracker, &mut observer]);
    let site = run.end.violations.get(property.name());
    let cause = tracker.explain(property, &run);
    let mut steps = describe_steps(scope, execution, spec, &observer, tracker.describe_operations());
    // Events after a stale read do not explain it.
    let last_read = if goal.concerns_reads() { observer.operations.last().map(|read| read.started_at) } else { None };
    let until = last_read.or(site.and_then(|site| site.at)).unwrap_or(SimTime::MAX);
    steps.extend(observer.events.iter().filter(|event| event.at <= until).map(|event| (event.at, event.sentence())));
    steps.sort_by_key(|(at, _)| *at);
    Ok(Narration {
        steps: steps.into_iter().map(|(_, step)| step).collect(),
        cause: cause.map(|explanation| explanation.cause.text),
    })
}

/// Describes the choices and operations of an execution, with their times. `operations` describes the result of each
/// operation.
fn describe_steps(
    scope: &Scope,
    execution: &Execution,
    spec: &Spec,
    observer: &BackgroundObserver<'_>,
    operations: Vec<String>,
) -> Vec<(SimTime, String)> {
    let mut faults = spec
        .script
        .iter()
        .zip(&observer.step_start_times)
        .filter(|(step, _)| !step.action.is_operation())
        .map(|(_, at)| *at);
    let mut operations = operations.into_iter().zip(&observer.operations);
    let mut steps = Vec::new();
    let mut now = SimTime::ZERO;
    let mut meanwhile = "";
    let participants = &scope.cases[execution.case].participants;
    let replicas: usize = participants.iter().map(|participant| participant.replica_count).sum();
    for (position, participant) in
        participants.iter().enumerate().filter(|(_, participant)| participant.replica_count > 1)
    {
        steps.push((
            now,
            format!(
                "{} has {} of the {replicas} replicas of {KEY}, on different vnodes.",
                scope.node_name(execution.case, position),
                participant.replica_count
            ),
        ));
    }
    for (index, phase) in execution.phases.iter().enumerate() {
        for choice in phase.ordered_choices() {
            let began = faults.by_ref().take(usize::from(choice.has_script_step())).fold(now, SimTime::max);
            let Some(sentence) = describe_choice(scope, execution, index, choice) else { continue };
            now = began;
            steps.push((now, sentence));
        }
        let Some((operation, via)) = phase.operation else { continue };
        let Some((description, &TimedOperation { op, started_at: began, ended_at: ended })) = operations.next() else {
            break;
        };
        now = now.max(began);
        let lost = lost_messages(scope, execution, observer, op);
        if !lost.is_empty() {
            let verb = if lost.len() == 1 { "is" } else { "are" };
            let kind = op_kind_name(operation.kind);
            steps.push((now, format!("During the following {kind}, {} {verb} lost.", join_with_and(lost))));
        }
        // Events during an operation are listed before its result.
        now = if operation.next == NextStart::AfterCompletion { ended.unwrap_or(now) } else { now };
        let remarks = operation_remarks(scope, execution, phase);
        steps.push((
            now,
            match operation.next {
                NextStart::WhileInFlight => format!(
                    "{} starts its {} through {}{remarks}. The operation completes only after the reads below. \
                     Eventually, {description}.",
                    operation.client.name(),
                    op_kind_name(operation.kind),
                    scope.node_name(execution.case, via)
                ),
                _ => format!("{meanwhile}{description}{remarks}."),
            },
        ));
        meanwhile = if operation.next == NextStart::DuringUpdate { "Meanwhile " } else { "" };
    }
    steps
}

/// Describes the lost messages of an operation, except those that a disconnection already explains.
fn lost_messages(scope: &Scope, execution: &Execution, observer: &BackgroundObserver<'_>, op: OpId) -> Vec<String> {
    let mut disconnected = Vec::new();
    for choice in execution.choices() {
        if let Choice::Unreachable { node, kind: OutageKind::Disconnected, .. } = choice {
            disconnected.push(Some(scope.cases[execution.case].nodes[node]));
        }
    }
    let is_explained =
        |loss: &LostMessage| loss.is_by_link_step && loss.ends.iter().any(|end| disconnected.contains(end));
    let losses = observer.losses.iter().filter(|loss| loss.op == op && !is_explained(loss));
    losses.map(|loss| loss.description.clone()).collect()
}

/// Describes the operations and waits that an outage covers, such as "the following put and get".
fn outage_period(execution: &Execution, first: usize, node: usize, onset: Onset) -> String {
    let end = execution.outage_end(first, node);
    let mut covered = Vec::new();
    let mut parts = Vec::new();
    for (index, phase) in execution.phases.iter().enumerate().skip(first) {
        let is_end = end.is_some_and(|end| std::ptr::eq(end, &**phase));
        match (phase.operation, execution.updater(index)) {
            (_, Some(updater)) if index == first && onset == Onset::AfterRead => {
                parts.push(format!("after the get of {}'s update, during its put", updater.name()));
            }
            (_, Some(updater)) if is_end => {
                parts.extend(following(&mut covered));
                parts.push(format!("during the get of {}'s update, but not its put", updater.name()));
            }
            _ if is_end => {}
            (Some((operation, _)), _) => covered.push(op_kind_name(operation.kind).to_string()),
            (None, _) if phase.choices.iter().any(|choice| matches!(choice, Choice::Wait(_))) => {
                covered.push("waiting time".into());
            }
            (None, _) => {}
        }
        if is_end {
            break;
        }
    }
    parts.extend(following(&mut covered));
    parts.join(", and ")
}

fn following(labels: &mut Vec<String>) -> Option<String> {
    (!labels.is_empty()).then(|| format!("during the following {}", join_with_and(std::mem::take(labels))))
}

fn matching_node_names(
    scope: &Scope,
    execution: &Execution,
    phase: &Phase,
    test: impl Fn(Choice) -> bool,
) -> Vec<String> {
    let mut nodes: Vec<_> =
        phase.choices.iter().filter(|choice| test(**choice)).filter_map(|choice| choice.node()).collect();
    nodes.sort();
    nodes.into_iter().map(|node| scope.node_name(execution.case, node).into()).collect()
}

/// Describes what the search chose for an operation apart from faults: late messages, and whether a read skips its
/// repair. Returns clauses to append to the operation's sentence.
fn operation_remarks(scope: &Scope, execution: &Execution, phase: &Phase) -> String {
    let legs = [
        (Leg::WriteRequest, "write", "to"),
        (Leg::ReadResponse, "response", "from"),
        (Leg::ReadRepair, "read repair", "of"),
    ];
    let mut remarks = String::new();
    for (leg, label, preposition) in legs {
        let nodes = matching_node_names(
            scope,
            execution,
            phase,
            |choice| matches!(choice, Choice::Late(late_leg, _) if late_leg == leg),
        );
        if !nodes.is_empty() {
            let (ending, verb) = if nodes.len() == 1 { ("", "is") } else { ("s", "are") };
            remarks += &format!("; the {label}{ending} {preposition} {} {verb} late", join_with_and(nodes));
        }
    }
    if phase.choices.contains(&Choice::NoRepair) {
        remarks += "; by chance, read repair is skipped";
    }
    remarks
}

fn describe_choice(scope: &Scope, execution: &Execution, phase: usize, choice: Choice) -> Option<String> {
    let name = choice.node().map_or("", |node| scope.node_name(execution.case, node));
    let scripted = execution.phases[phase].operation.map(|(operation, _)| operation);
    let operation = scripted.map_or("", |operation| op_kind_name(operation.kind));
    let when = execution
        .updater(phase)
        .map_or(String::new(), |updater| format!("Between the get and the put of {}'s update, ", updater.name()));
    Some(match choice {
        Choice::ReadFrom(_) | Choice::ForwardTo(_) | Choice::NoRepair => return None,
        Choice::Late(..) | Choice::Lost(..) | Choice::ConfirmationLost(_) => return None,
        Choice::StaysUnreachable(_) | Choice::ReachableAfterRead(_) => return None,
        Choice::Unreachable { node, kind: how, onset } => {
            let during = outage_period(execution, phase, node, onset);
            let (state, after) = match how {
                OutageKind::Down(DiskFate::Kept) => (format!("{name} is down"), ""),
                OutageKind::Down(DiskFate::TailLost) => {
                    (format!("{name} loses its unflushed writes in a power failure, and is down"), "")
                }
                OutageKind::Down(DiskFate::Lost) => (format!("{name} crashes, loses its disk, and is down"), ""),
                OutageKind::Paused => (format!("{name} is paused"), ", and then processes its queued messages"),
                OutageKind::Disconnected => (format!("The links of {name} lose all messages"), ""),
                OutageKind::Partitioned => {
                    let [far, near] = scope.partition_sides(execution, phase);
                    let (smaller, larger) = if near.len() < far.len() { (near, far) } else { (far, near) };
                    let rest = if smaller.len() == 1 || larger.len() > 4 {
                        "the other nodes".into()
                    } else {
                        join_with_and(larger)
                    };
                    (format!("A network partition separates {} from {rest}", join_with_and(smaller)), "")
                }
            };
            let detection = match onset {
                Onset::Sudden | Onset::AfterRead => "",
                Onset::Detected => "; the failure detector has already detected the outage",
                Onset::PastHintWindow => "; by then the outage has outlasted the hint window",
            };
            format!("{state} {during}{after}{detection}.")
        }
        Choice::Skew { node, is_ahead } => {
            let owner = node.map_or(scripted?.client.name(), |_| name);
            format!(
                "The clock of {owner} is {} {} during the following {operation}, and is then corrected.",
                span(scope.timing.skew),
                if is_ahead { "ahead" } else { "behind" }
            )
        }
        Choice::Crash(_, DiskFate::Kept) => format!("{when}{name} crashes, and restarts with its disk intact."),
        Choice::Crash(_, DiskFate::TailLost) => {
            format!("{when}{name} loses power, and restarts without its unflushed writes.")
        }
        Choice::Crash(_, DiskFate::Lost) => format!("{when}{name} crashes, and restarts with an empty disk."),
        Choice::Wipe(_) => format!("{when}{name} loses its disk."),
        Choice::Join(_) if scope.spec.cluster.transfer.joins == JoinMode::Empty => {
            format!("{name} joins the ring without data.")
        }
        Choice::Join(_) => format!("{name} starts joining the ring."),
        Choice::Wait(_) => {
            format!("A wait of {} begins.", span(scope.wait_duration(execution, phase).unwrap_or_default()))
        }
    })
}
