//! Narrates a counterexample as a list of sentences.

use super::background::{Background, Timed};
use crate::kernel::sort;
use crate::kernel::time::SimTime;
use crate::protocol::config::JoinMode;
use std::sync::Arc;

use crate::campaign::runs::result::Checks;
use crate::campaign::runs::simulate::simulate_observed;
use crate::campaign::stories::{Choice, Goal, KEY, Next, Onset, Outage, Phase, Scope, Story};
use crate::measure::humanize::span;
use crate::network::Leg;
use crate::protocol::disk::DiskFate;
use crate::scenario::input_error::InputError;
use crate::scenario::spec::Spec;
use crate::trace::explain::{WriteTracker, with_and};
use crate::trace::verb;

/// Replays a counterexample. Returns its events as sentences, and the cause of the violation if it is known.
pub(super) fn told(
    scope: &Scope,
    execution: &Story,
    spec: &Spec,
    goal: &Goal,
) -> Result<(Vec<String>, Option<String>), InputError> {
    let property = goal.property;
    let config = scope.config_of(spec)?;
    let key = config.keys.id(KEY);
    let mut tracker = WriteTracker::new(&config, key);
    let mut observer = Background::new(&config, key);
    let checks = Arc::new(Checks { properties: [property].into(), omits_notices: true, ..Checks::default() });
    let run = simulate_observed(&config, 0, &checks, false, vec![&mut tracker, &mut observer]);
    let site = run.end.violations.get(property.name());
    let cause = site.and_then(|site| tracker.explain(property, site));
    let mut steps = own_steps(scope, execution, spec, &observer, tracker.told());
    // Events after a stale read do not explain it.
    let last_read = if goal.is_of_reads() { observer.operations.last().map(|read| read.began) } else { None };
    let until = last_read.or(site.and_then(|site| site.at)).unwrap_or(SimTime::MAX);
    steps
        .extend(observer.happenings.iter().filter(|event| event.at <= until).map(|event| (event.at, event.sentence())));
    sort::by_key(&mut steps, |(at, _)| *at);
    Ok((steps.into_iter().map(|(_, step)| step).collect(), cause.map(|explanation| explanation.cause)))
}

/// Describes the choices and operations of an execution, with their times. `operations` describes the result of each
/// operation.
fn own_steps(
    scope: &Scope,
    execution: &Story,
    spec: &Spec,
    observer: &Background<'_>,
    operations: Vec<String>,
) -> Vec<(SimTime, String)> {
    let mut faults =
        spec.script.iter().zip(&observer.steps).filter(|(step, _)| !step.action.is_operation()).map(|(_, at)| *at);
    let mut operations = operations.into_iter().zip(&observer.operations);
    let mut steps = Vec::new();
    let mut now = SimTime::ZERO;
    let mut meanwhile = "";
    let participants = &scope.cases[execution.case].participants;
    let replicas: usize = participants.iter().map(|participant| participant.copies).sum();
    for (position, participant) in participants.iter().enumerate().filter(|(_, participant)| participant.copies > 1) {
        steps.push((
            now,
            format!(
                "{} has {} of the {replicas} replicas of {KEY}.",
                scope.name(execution.case, position),
                participant.copies
            ),
        ));
    }
    for (index, phase) in execution.phases.iter().enumerate() {
        for choice in phase.in_order() {
            let began = faults.by_ref().take(usize::from(choice.is_a_step())).fold(now, SimTime::max);
            let Some(sentence) = sentence(scope, execution, index, choice) else { continue };
            now = began;
            steps.push((now, sentence));
        }
        let Some((operation, via)) = phase.operation else { continue };
        let Some((description, &Timed { op, began, ended })) = operations.next() else { break };
        now = now.max(began);
        let lost: Vec<_> =
            observer.losses.iter().filter(|(lost_op, _)| *lost_op == op).map(|(_, text)| text.clone()).collect();
        if !lost.is_empty() {
            steps.push((now, format!("During the following {}, {}.", verb(operation.kind), with_and(lost))));
        }
        // Events during an operation are listed before its result.
        now = if operation.next == Next::AfterIt { ended.unwrap_or(now) } else { now };
        let remarks = remarks(scope, execution, phase);
        steps.push((
            now,
            match operation.next {
                Next::WhileUnderWay => format!(
                    "{} begins a {} through {}{remarks}. Only after the following reads, {description}.",
                    operation.client.name(),
                    verb(operation.kind),
                    scope.name(execution.case, via)
                ),
                _ => format!("{meanwhile}{description}{remarks}."),
            },
        ));
        meanwhile = if operation.next == Next::WithIt { "Meanwhile " } else { "" };
    }
    steps
}

fn names(scope: &Scope, execution: &Story, phase: &Phase, test: impl Fn(Choice) -> bool) -> Vec<String> {
    let mut nodes: Vec<_> =
        phase.choices.iter().filter(|choice| test(**choice)).filter_map(|choice| choice.node()).collect();
    sort::ascending(&mut nodes);
    nodes.into_iter().map(|node| scope.name(execution.case, node).into()).collect()
}

/// Describes the non-fault choices of an operation, as clauses to append to its sentence.
fn remarks(scope: &Scope, execution: &Story, phase: &Phase) -> String {
    let legs =
        [(Leg::WriteRequest, "write to"), (Leg::ReadResponse, "answer from"), (Leg::ReadRepair, "read repair of")];
    let mut remarks = String::new();
    for (leg, label) in legs {
        let nodes =
            names(scope, execution, phase, |choice| matches!(choice, Choice::Late(late_leg, _) if late_leg == leg));
        if !nodes.is_empty() {
            remarks += &format!("; the {label} {} is late", with_and(nodes));
        }
    }
    if phase.choices.contains(&Choice::NoRepair) {
        remarks += "; by chance, it repairs no replica";
    }
    remarks
}

fn sentence(scope: &Scope, execution: &Story, phase: usize, choice: Choice) -> Option<String> {
    let name = choice.node().map_or("", |node| scope.name(execution.case, node));
    let scripted = execution.phases[phase].operation.map(|(operation, _)| operation);
    let operation = scripted.map_or("", |operation| verb(operation.kind));
    Some(match choice {
        Choice::Asks(_) | Choice::ForwardsTo(_) | Choice::NoRepair => return None,
        Choice::Late(..) | Choice::Lost(..) | Choice::Unconfirmed(_) | Choice::StaysOut(_) => return None,
        Choice::Out { node, how, onset } => {
            let end = execution.end_of_outage(phase, node).map(|gap| gap.at);
            let phase_label = |later: &Arc<Phase>| match later.operation {
                Some((operation, _)) => Some(verb(operation.kind).to_string()),
                None => later.choices.iter().any(|choice| matches!(choice, Choice::Wait(_))).then(|| "wait".into()),
            };
            let during = execution.phases[phase..].iter().filter(|later| end.is_none_or(|end| later.at < end));
            let during = with_and(during.filter_map(phase_label).collect());
            let (state, after) = match how {
                Outage::Down(DiskFate::Kept) => (format!("{name} is down"), ""),
                Outage::Down(DiskFate::TailLost) => {
                    (format!("{name} loses power and what it had not flushed, and is down"), "")
                }
                Outage::Down(DiskFate::Lost) => (format!("{name} crashes, loses its disk, and is down"), ""),
                Outage::Paused => (format!("{name} is paused"), ", and then handles what it was sent"),
                Outage::CutOff => {
                    let [far, near] = scope.sides(execution, phase);
                    let (smaller, larger) = if near.len() < far.len() { (near, far) } else { (far, near) };
                    let rest = if smaller.len() == 1 || larger.len() > 4 {
                        "the other nodes".into()
                    } else {
                        with_and(larger)
                    };
                    (format!("A partition cuts {} off from {rest}", with_and(smaller)), "")
                }
            };
            let detection = match onset {
                Onset::Sudden => "",
                Onset::Noticed => "; the failure detector notices that beforehand",
                Onset::PastHintWindow => "; by then that has lasted longer than the hint window",
            };
            format!("{state} during the following {during}{after}{detection}.")
        }
        Choice::Skew { node, is_ahead } => {
            let owner = node.map_or(scripted?.client.name(), |_| name);
            format!(
                "The clock of {owner} is {} {} during the following {operation}, and is then set right.",
                span(scope.pace.skew),
                if is_ahead { "ahead" } else { "behind" }
            )
        }
        Choice::Crash(_, DiskFate::Kept) => format!("{name} crashes, and restarts with its disk."),
        Choice::Crash(_, DiskFate::TailLost) => {
            format!("{name} loses power, and restarts without what it had not flushed.")
        }
        Choice::Crash(_, DiskFate::Lost) => format!("{name} crashes, and restarts with an empty disk."),
        Choice::Wipe(_) => format!("{name} loses its disk."),
        Choice::Join(_) if scope.spec.cluster.transfer.joins == JoinMode::Empty => {
            format!("{name} joins the ring without data.")
        }
        Choice::Join(_) => format!("{name} begins to join the ring."),
        Choice::Wait(_) => format!("A wait of {} begins.", span(scope.wait_in(execution, phase).unwrap_or_default())),
    })
}
