//! Tells a story in sentences.

use std::sync::Arc;

use crate::campaign::runs::result::Checks;
use crate::campaign::runs::simulate::simulate_observed;
use crate::campaign::stories::{Choice, KEY, Next, Outage, Phase, Scope, Story};
use crate::check::Property;
use crate::measure::wording::{capitalized, length};
use crate::network::Leg;
use crate::protocol::disk::DiskFate;
use crate::scenario::input_error::InputError;
use crate::scenario::spec::Spec;
use crate::trace::explain::{WriteTracker, with_and};
use crate::trace::verb;

/// Runs a violating story once more. Returns what happens in it, and the cause of the violation if that is known.
pub(super) fn told(
    scope: &Scope,
    story: &Story,
    spec: &Spec,
    property: Property,
) -> Result<(Vec<String>, Option<String>), InputError> {
    let config = scope.config_of(spec)?;
    let mut tracker = WriteTracker::new(&config, config.keys.id(KEY));
    let checks = Arc::new(Checks { properties: [property].into(), omits_notices: true, ..Checks::default() });
    let run = simulate_observed(&config, 0, &checks, false, vec![&mut tracker]);
    let cause = run.end.violations.get(property.name()).and_then(|site| tracker.explain(property, site));
    let (mut operations, mut steps, mut meanwhile) = (tracker.told().into_iter(), Vec::new(), "");
    for (number, phase) in story.phases.iter().enumerate() {
        let mut choices = phase.choices.clone();
        // As in the script, a join comes before the wait, and the wait before the other faults.
        crate::kernel::sort::by_key(&mut choices, |it| {
            (!matches!(it, Choice::Join(_)), !matches!(it, Choice::Wait(_)))
        });
        steps.extend(choices.iter().filter_map(|choice| sentence(scope, story, number, *choice)));
        let Some((cue, _)) = phase.operation else { continue };
        let after = if cue.next == Next::WhileUnderWay { ", but only after the following reads" } else { "" };
        steps.push(format!("{meanwhile}{}{after}{}.", operations.next().unwrap_or_default(), late(scope, &choices)));
        meanwhile = if cue.next == Next::WithIt { "Meanwhile " } else { "" };
    }
    Ok((steps, cause.map(|explanation| explanation.cause)))
}

fn message(leg: Leg) -> &'static str {
    match leg {
        Leg::WriteRequest => "write to",
        Leg::WriteAck => "acknowledgement from",
        Leg::ReadRequest => "read request to",
        Leg::ReadResponse => "answer from",
        Leg::ReadRepair => "read repair of",
        _ => "forwarded request to",
    }
}

fn late(scope: &Scope, choices: &[Choice]) -> String {
    let of_leg = |leg: Leg| {
        let late = choices.iter().filter(|choice| matches!(choice, Choice::Late(own, _) if *own == leg));
        let nodes = Vec::from_iter(late.filter_map(|choice| Some(scope.name(choice.node()?).to_string())));
        (!nodes.is_empty()).then(|| format!("; the {} {} is late", message(leg), with_and(nodes)))
    };
    Leg::ALL.into_iter().filter_map(of_leg).collect()
}

fn sentence(scope: &Scope, story: &Story, phase: usize, choice: Choice) -> Option<String> {
    let name = choice.node().map_or("", |node| scope.name(node));
    let cue = story.phases[phase].operation.map(|(cue, _)| cue);
    let operation = cue.map_or("", |cue| verb(cue.kind));
    Some(match choice {
        Choice::Late(..) | Choice::StaysOut(_) => return None,
        Choice::Lost(leg, _) => format!("During the following {operation}, the {} {name} is lost.", message(leg)),
        Choice::Out { node, how, is_noticed } => {
            let end = story.end_of_outage(phase, node).map(|gap| gap.at);
            let word = |it: &Phase| match it.operation {
                Some((cue, _)) => Some(verb(cue.kind).to_string()),
                None => it.choices.iter().any(|choice| matches!(choice, Choice::Wait(_))).then(|| "wait".into()),
            };
            let during = story.phases[phase..].iter().filter(|it| end.is_none_or(|end| it.at < end));
            let during = with_and(during.filter_map(word).collect());
            let state = match how {
                Outage::Down => "down",
                Outage::CutOff => "cut off from the other nodes",
                Outage::Paused => "paused",
            };
            let noticed = if is_noticed { ", which the failure detector has noticed" } else { "" };
            format!("{name} is {state} during the following {during}{noticed}.")
        }
        Choice::Skew(node) => {
            let whose = node.map_or(cue?.client.name(), |_| name);
            format!("The clock of {whose} is {} ahead.", length(scope.pace.skew()))
        }
        Choice::Crash(_, DiskFate::Kept) => format!("{name} crashes, and restarts with its disk."),
        Choice::Crash(_, DiskFate::TailLost) => {
            format!("{name} loses power, and restarts without what it had not flushed.")
        }
        Choice::Crash(_, DiskFate::Lost) => format!("{name} crashes, and restarts with an empty disk."),
        Choice::Wipe(_) => format!("{name} loses its disk."),
        Choice::Join(_) => format!("{name} begins to join the ring, in which it will own the key."),
        Choice::Wait(_) => format!("{} pass.", capitalized(&length(scope.wait_in(story, phase).unwrap_or_default()))),
    })
}
