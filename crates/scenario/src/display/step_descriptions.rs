//! Describes the faults and commands of a script in English. Descriptions use the file's selectors rather than resolved
//! nodes, so that they are true for every seed.

use dynamo_sim_core::kernel::{SimTime, Span};
use dynamo_sim_core::measure::humanize::{compact_number, pluralize, precise_percent, span, timestamp, truncated_list};
use dynamo_sim_core::protocol::{DiskFate, FailingAccess};

use crate::spec::{Action, ClientGroup, Crash, DistSpec, LinkFault, Select, Selector, Slow, Spec, Step, TurnBy, Wipe};

/// The maximum number of selector terms listed in a description.
const MAX_LISTED_TERMS: usize = 6;

/// Returns a sentence such as `n2 is down from 10 s to 70 s` for each step, except client operations, `inspect` and
/// `run`.
pub fn describe_steps(spec: &Spec) -> Vec<String> {
    let has_restarts = spec.script.iter().any(|step| matches!(step.action, Action::Restart(_)));
    spec.script.iter().filter_map(|step| describe_step(step, spec, has_restarts)).collect()
}

fn describe_step(step: &Step, spec: &Spec, has_restarts: bool) -> Option<String> {
    let (description, suffix) = match &step.action {
        Action::Crash(crash) => describe_crash(crash, step.for_.is_none() && has_restarts, spec),
        Action::Wipe(wipe) => (describe_wipe(wipe), " (without going down)".into()),
        Action::Cut(cut)
            if !spec.clients.is_empty() && cut.between.as_ref().is_some_and(|sides| are_only_nodes(sides)) =>
        {
            (describe_action(&step.action)?, " (clients can reach all sides)".into())
        }
        other => (describe_action(other)?, String::new()),
    };
    let is_open_ended = step.action.may_last() && !(has_restarts && matches!(step.action, Action::Crash(_)));
    let name = step.name.as_ref().map_or(String::new(), |name| format!("`{name}`: "));
    Some(format!("{name}{description} {}{suffix}", describe_timing(step, is_open_ended)))
}

/// Returns a table label for the period in which a fault lasts, such as `n2 down`. Returns `None` unless the
/// step selects a single node, rack or region with a short name.
pub fn phase_name(step: &Step) -> Option<String> {
    let state = step.action.facts()?.phase?;
    let nodes = step.action.nodes()?;
    let [Select::Node(name) | Select::Rack(name) | Select::Region(name)] = &nodes.0[..] else { return None };
    (name.len() <= 8).then(|| format!("{name} {state}"))
}

/// Returns whether the sides contain no clients. A rack or region includes the clients in it.
fn are_only_nodes(sides: &[Selector]) -> bool {
    let mut parts = sides.iter().flat_map(|side| &side.0);
    parts.all(|part| matches!(part, Select::Node(_) | Select::All | Select::Replicas(_) | Select::Some(..)))
}

fn describe_selector(selector: &Selector) -> String {
    fn describe_term(part: &Select) -> String {
        match part {
            Select::Node(name) => name.to_string(),
            Select::All => "all nodes".into(),
            Select::Rack(name) => format!("rack {name}"),
            Select::Region(name) => format!("region {name}"),
            Select::Replicas(key) => format!("the replicas of {}", dynamo_sim_data::text::escape_control_chars(key)),
            Select::Client(name) => format!("client {name}"),
            Select::Clients => "all clients".into(),
            Select::Some(count, inner) if **inner == Select::All => pluralize(count, "random node"),
            Select::Some(count, inner) => format!("{} of {}", pluralize(count, "node"), describe_term(inner)),
        }
    }
    truncated_list(
        selector.0.iter().map(describe_term).collect::<Vec<_>>().iter().map(String::as_str),
        MAX_LISTED_TERMS,
    )
}

/// Formats the selector as a subject, followed by the singular or plural form of the verb.
fn subject_and_verb(selector: &Selector, [singular, plural]: [&str; 2]) -> String {
    let is_singular = matches!(
        selector.0[..],
        [Select::Node(_) | Select::Rack(_) | Select::Region(_) | Select::Client(_) | Select::Some(1, _)]
    );
    format!("{} {}", describe_selector(selector), if is_singular { singular } else { plural })
}

fn describe_crash(crash: &Crash, is_instant: bool, spec: &Spec) -> (String, String) {
    // Mention it if clients notice a power failure immediately, because that is unrealistic. A node without power does
    // not reject requests, so real clients would wait for it.
    let is_detected_immediately = spec.clients.iter().any(ClientGroup::detects_failures_immediately);
    let mut details = Vec::new();
    if crash.announced {
        details.push("clean shutdown");
    }
    if crash.silent {
        details.push(if is_detected_immediately {
            "power failure, detected instantly by clients"
        } else {
            "power failure"
        });
    }
    match crash.disk() {
        DiskFate::Kept => {}
        DiskFate::TailLost => details.push("unflushed writes lost"),
        DiskFate::Lost => details.push("disk lost"),
    }

    let detail_list = details.join(", ");
    let verb = if is_instant { ["crashes", "crash"] } else { ["is down", "are down"] };
    (
        subject_and_verb(&crash.nodes, verb),
        if detail_list.is_empty() { detail_list } else { format!(" ({detail_list})") },
    )
}

fn describe_wipe(wipe: &Wipe) -> String {
    let lost = match (&wipe.keys, wipe.fraction) {
        (Some(keys), _) => pluralize(keys.len(), "key"),
        (None, Some(fraction)) => format!("{} of the keys", precise_percent(fraction.0)),
        (None, None) => "all data".into(),
    };
    format!("{} {lost}", subject_and_verb(&wipe.nodes, ["loses", "lose"]))
}

fn describe_slowdown(slow: &Slow) -> String {
    let parts = [("disks", slow.storage), ("links", slow.network)].into_iter().filter(|(_, factor)| *factor != 1.0);
    let parts: Vec<_> =
        parts.map(|(resource, factor)| format!("{} times slower {resource}", compact_number(factor))).collect();
    let effect = match &parts[..] {
        [] => "normal speed".into(),
        [disks, _] if slow.storage == slow.network => format!("{disks} and links"),
        _ => parts.join(" and "),
    };
    format!("{} {effect}", subject_and_verb(&slow.nodes, ["has", "have"]))
}

fn describe_endpoints(between: Option<&Vec<Selector>>, from: Option<&Selector>, to: Option<&Selector>) -> String {
    match between {
        Some(sides) => format!("between {}", sides.iter().map(describe_selector).collect::<Vec<_>>().join(" | ")),
        None => format!(
            "from {} to {}",
            from.map_or("anywhere".into(), describe_selector),
            to.map_or("anywhere".into(), describe_selector)
        ),
    }
}

fn describe_link_fault(link: &LinkFault) -> String {
    let effects = [
        link.loss.map(|loss| format!("lose {} of messages", precise_percent(loss.0))),
        link.duplicate.map(|fraction| format!("duplicate {} of messages", precise_percent(fraction.0))),
        link.slower.map(|factor| format!("are {} times slower", compact_number(factor))),
        link.extra.as_ref().map(|_| "have higher latency".into()),
    ];
    let effects = effects.into_iter().flatten().collect::<Vec<_>>().join(" and ");
    format!("links {} {effects}", describe_endpoints(link.between.as_ref(), link.from.as_ref(), link.to.as_ref()))
}

fn describe_action(action: &Action) -> Option<String> {
    Some(match action {
        Action::Restart(step) => subject_and_verb(&step.nodes, ["restarts", "restart"]),
        Action::Pause(step) => subject_and_verb(&step.nodes, ["is paused", "are paused"]),
        Action::Slow(slow) => describe_slowdown(slow),
        Action::DiskError(error) => {
            let access = match error.on {
                FailingAccess::Read => "reads",
                FailingAccess::Write => "writes",
                FailingAccess::Both => "reads and writes",
            };
            format!("{} of disk {access} fail on {}", precise_percent(error.chance.0), describe_selector(&error.nodes))
        }
        Action::Skew(skew) => {
            let offset = span(Span(skew.by.0.unsigned_abs()));
            let direction = if skew.by.0 < 0 { "behind" } else { "ahead" };
            format!("{} {offset} {direction}", subject_and_verb(&skew.nodes, ["has a clock", "have clocks"]))
        }
        Action::Cut(cut) if cut.between.is_none() => {
            format!("messages {} are blocked one way", describe_endpoints(None, cut.from.as_ref(), cut.to.as_ref()))
        }
        Action::Cut(cut) => {
            format!(
                "the network is partitioned {}",
                describe_endpoints(cut.between.as_ref(), cut.from.as_ref(), cut.to.as_ref())
            )
        }
        Action::Link(link) => describe_link_fault(link),
        Action::Join(step) => format!("{} joins", step.node),
        Action::Leave(step) => format!("{} leaves", step.node),
        Action::Replace(step) => format!("{} replaces {}", step.with, step.node),
        Action::Cleanup(step) => subject_and_verb(&step.nodes, ["is cleaned up", "are cleaned up"]),
        Action::Repair(step) => subject_and_verb(&step.nodes, ["is repaired", "are repaired"]),
        Action::Replicate(_) => "the replication factor changes".into(),
        Action::Load(load) if load.hot.0 == 0.0 => format!("the load is multiplied by {}", compact_number(load.factor)),
        Action::Load(load) if load.factor == 1.0 => format!("one key gets {} of the load", precise_percent(load.hot.0)),
        Action::Load(load) => {
            format!(
                "the load is multiplied by {} and one key gets {} of it",
                compact_number(load.factor),
                precise_percent(load.hot.0)
            )
        }
        Action::Get(_)
        | Action::Put(_)
        | Action::Delete(_)
        | Action::Update(_)
        | Action::Inspect(_)
        | Action::Crash(_)
        | Action::Wipe(_)
        | Action::Run(_) => return None,
    })
}

/// Describes when a step happens. If `is_open_ended` is set, a step without `for` lasts until the end of the run.
fn describe_timing(step: &Step, is_open_ended: bool) -> String {
    let format_time = |time: Span| if time == Span::ZERO { "0 s".into() } else { timestamp(SimTime(time.0)) };
    let is_instant = !is_open_ended && step.for_.is_none() && step.in_turn.is_none() && step.repeat.is_none();
    let preposition = if is_instant { "" } else { "from " };
    let delay = match &step.plus {
        None | Some(DistSpec::Constant(Span::ZERO)) => String::new(),
        Some(DistSpec::Constant(delay)) => format!("{preposition}{} ", span(*delay)),
        Some(_) => format!("{preposition}a random time "),
    };
    let start = match (step.at, &step.after) {
        (Some(from), _) => format!("from {}", format_time(from)),
        (None, Some(other)) if step.awaits_recovery => format!("{delay}after recovery from `{other}`"),
        (None, other) => format!("{delay}after `{}`", other.as_deref().unwrap_or_default()),
    };
    let duration = step.for_.map_or(String::new(), |length| format!("for {} ", span(length)));
    match (&step.in_turn, &step.repeat, step.at, step.for_) {
        (Some(turns), ..) => {
            format!("{duration}one {} at a time, {start}", if turns.by == TurnBy::Rack { "rack" } else { "node" })
        }
        (_, Some(repeat), ..) => {
            format!("{duration}every {} ({}, starting {start})", span(repeat.every), pluralize(repeat.times, "time"))
        }
        (_, _, Some(from), Some(span)) => match format_time(Span(from.0.saturating_add(span.0))) {
            end if end == format_time(from) => format!("{duration}at {end}"),
            end => format!("{start} to {end}"),
        },
        (_, _, Some(_), None) if is_open_ended => format!("{start} on"),
        (_, _, Some(from), None) => format!("at {}", format_time(from)),
        (_, _, None, _) => format!("{duration}{start}"),
    }
}
