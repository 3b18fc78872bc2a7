//! Translates between the names of windows, clients, nodes and steps and their numbers in a run.

pub use dynamo_sim_data::narration::names::{group_names, step_name};

use crate::check::expectation::Narrow;
use crate::cluster::config::{Action, Fault, RunConfig, When};
use crate::kernel::ids::{GroupId, NodeId};
use crate::measure::Scope;
use crate::measure::humanize::timestamp;
use dynamo_sim_data::narration::names::TraceFormatter;

pub(crate) use crate::check::query::REGION_PREFIX;

/// The group ID by which a [`Scope`] selects the clients of a region. The index after the last region selects the
/// clients in no region.
pub(crate) fn clients_in(config: &RunConfig, region: usize) -> GroupId {
    GroupId((config.groups.len() + config.scripted.len() + region) as u16)
}

/// Whether this is the name that results give to a step without one.
pub(crate) fn is_unnamed(step: &str) -> bool {
    step.strip_prefix("step-").is_some_and(|number| number.parse::<u32>().is_ok())
}

/// What a sentence calls a step: its name, or words such as `the crash of n2`.
pub(crate) fn step_words(config: &RunConfig, number: u32) -> String {
    let name = step_name(config, number);
    let names = TraceFormatter { config };
    let Some(step) = config.steps.get(number as usize) else { return name };
    if !is_unnamed(&name) {
        return name;
    }
    let at = if let When::At(at) = step.when { format!(" at {}", timestamp(at)) } else { String::new() };
    match &step.action {
        Action::Fault(fault) if (1..=3).contains(&fault.nodes().len()) && step.turn.is_none() => {
            format!("the {} of {}", noun(fault), names.nodes(fault.nodes()))
        }
        Action::Fault(fault) => format!("the {}{at}", noun(fault)),
        _ => format!("script.{number}"),
    }
}

fn noun(fault: &Fault) -> &'static str {
    match fault {
        Fault::Slow { .. } => "slowdown",
        Fault::DiskError { .. } => "disk error",
        Fault::Skew { .. } => "clock skew",
        Fault::Link { .. } => "bad link",
        Fault::Load(_) => "change of the load",
        Fault::Crash { .. } | Fault::Wipe { .. } | Fault::Pause { .. } | Fault::Cut(_) => fault.name(),
    }
}

/// Whether a word after `at` stands for a node: its name, its rack, its region, or `all`.
fn selects(config: &RunConfig, word: &str, node: usize) -> bool {
    match word.split_once(':') {
        Some(("rack", rack)) => config.rack_names.get(node).is_some_and(|name| name == rack),
        Some(("region", region)) => config.region_names[config.network.nodes[node].region as usize] == region,
        _ => word == "all" || config.node_names[node] == word,
    }
}

/// Resolves the names in `narrow` to indices of this run. `None` if the run lacks the window, clients or step, as some
/// settings of a sweep may.
pub fn scope(config: &RunConfig, narrow: &Narrow) -> Option<Scope> {
    let window = match narrow.window.as_deref() {
        None => 0,
        Some(name) => config.windows.iter().position(|window| window.name == name)?,
    };
    let client = match narrow.client.as_deref() {
        None => None,
        Some(name) => Some(match name.strip_prefix(REGION_PREFIX) {
            Some("") => clients_in(config, config.region_names.len()),
            Some(region) => clients_in(config, config.region_names.iter().position(|known| known == region)?),
            None => GroupId(group_names(config).position(|group| group == name)? as u16),
        }),
    };
    let nodes = narrow.nodes.as_ref().map(|names| {
        let is_named = |node: &usize| names.iter().any(|name| selects(config, name, *node));
        (0..config.node_names.len()).filter(is_named).map(|node| NodeId(node as u32)).collect()
    });
    let step = match narrow.step.as_deref() {
        None => None,
        Some(name) => Some(config.steps.iter().position(|step| step.name.as_deref() == Some(name))? as u32),
    };
    Some(Scope { window: window as u32, client, nodes, step })
}
