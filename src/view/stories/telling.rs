//! Tells a story in sentences.

use std::sync::Arc;

use crate::campaign::runs::result::Checks;
use crate::campaign::runs::simulate::simulate_observed;
use crate::campaign::stories::{Act, KEY, Next, Outage, Stage, Story, Twist};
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
    stage: &Stage,
    story: &Story,
    spec: &Spec,
    property: Property,
) -> Result<(Vec<String>, Option<String>), InputError> {
    let config = stage.config_of(spec)?;
    let mut tracker = WriteTracker::new(&config, config.keys.id(KEY));
    let checks = Arc::new(Checks { properties: [property].into(), omits_notices: true, ..Checks::default() });
    let run = simulate_observed(&config, 0, &checks, false, vec![&mut tracker]);
    let cause = run.end.violations.get(property.name()).and_then(|site| tracker.explain(property, site));
    let (mut operations, mut steps, mut meanwhile) = (tracker.told().into_iter(), Vec::new(), "");
    for (number, act) in story.acts.iter().enumerate() {
        let mut twists = act.twists.clone();
        // As in the script, a join comes before the wait, and the wait before the other faults.
        crate::kernel::sort::by_key(&mut twists, |it| (!matches!(it, Twist::Join(_)), !matches!(it, Twist::Wait(_))));
        steps.extend(twists.iter().filter_map(|twist| sentence(stage, story, number, *twist)));
        let Some((cue, _)) = act.operation else { continue };
        let after = if cue.next == Next::WhileUnderWay { ", but only after the following reads" } else { "" };
        steps.push(format!("{meanwhile}{}{after}{}.", operations.next().unwrap_or_default(), late(stage, &twists)));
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

fn late(stage: &Stage, twists: &[Twist]) -> String {
    let of_leg = |leg: Leg| {
        let late = twists.iter().filter(|twist| matches!(twist, Twist::Late(own, _) if *own == leg));
        let nodes = Vec::from_iter(late.filter_map(|twist| Some(stage.name(twist.node()?).to_string())));
        (!nodes.is_empty()).then(|| format!("; the {} {} is late", message(leg), with_and(nodes)))
    };
    Leg::ALL.into_iter().filter_map(of_leg).collect()
}

fn sentence(stage: &Stage, story: &Story, act: usize, twist: Twist) -> Option<String> {
    let name = twist.node().map_or("", |node| stage.name(node));
    let cue = story.acts[act].operation.map(|(cue, _)| cue);
    let operation = cue.map_or("", |cue| verb(cue.kind));
    Some(match twist {
        Twist::Late(..) | Twist::StaysOut(_) => return None,
        Twist::Lost(leg, _) => format!("During the following {operation}, the {} {name} is lost.", message(leg)),
        Twist::Out { node, how, is_noticed } => {
            let end = story.end_of_outage(act, node).map(|gap| gap.at);
            let word = |it: &Act| match it.operation {
                Some((cue, _)) => Some(verb(cue.kind).to_string()),
                None => it.twists.iter().any(|twist| matches!(twist, Twist::Wait(_))).then(|| "wait".into()),
            };
            let during = story.acts[act..].iter().filter(|it| end.is_none_or(|end| it.at < end));
            let during = with_and(during.filter_map(word).collect());
            let state = match how {
                Outage::Down => "down",
                Outage::CutOff => "cut off from the other nodes",
                Outage::Paused => "paused",
            };
            let noticed = if is_noticed { ", which the failure detector has noticed" } else { "" };
            format!("{name} is {state} during the following {during}{noticed}.")
        }
        Twist::Skew(node) => {
            let whose = node.map_or(cue?.client.name(), |_| name);
            format!("The clock of {whose} is {} ahead.", length(stage.pace.skew()))
        }
        Twist::Crash(_, DiskFate::Kept) => format!("{name} crashes, and restarts with its disk."),
        Twist::Crash(_, DiskFate::TailLost) => {
            format!("{name} loses power, and restarts without what it had not flushed.")
        }
        Twist::Crash(_, DiskFate::Lost) => format!("{name} crashes, and restarts with an empty disk."),
        Twist::Wipe(_) => format!("{name} loses its disk."),
        Twist::Join(_) => format!("{name} begins to join the ring, in which it will own the key."),
        Twist::Wait(_) => format!("{} pass.", capitalized(&length(stage.wait_in(story, act).unwrap_or_default()))),
    })
}
