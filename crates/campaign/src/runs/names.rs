//! Converts between the names of windows, clients, nodes and steps and their indices in a run.

use dynamo_sim_core::check::{QueryFilter, REGION_PREFIX};
use dynamo_sim_core::cluster::{Action, RunConfig, StepTrigger};
use dynamo_sim_core::kernel::{GroupId, NodeId};
use dynamo_sim_core::measure::Scope;
use dynamo_sim_core::measure::humanize::timestamp;
use dynamo_sim_data::narration::{TraceFormatter, group_names, step_name};

/// Returns the group ID by which a [`Scope`] selects the clients of a region. The index after the last region selects
/// the clients without a region.
pub fn region_group_id(config: &RunConfig, region: usize) -> GroupId {
    GroupId((config.groups.len() + config.scripted.len() + region) as u16)
}

/// Returns whether `step` is the name that results generate for an unnamed step.
pub fn is_unnamed(step: &str) -> bool {
    step.strip_prefix("step-").is_some_and(|number| number.parse::<u32>().is_ok())
}

/// Describes a step for use in a message: its name, or a phrase such as `the crash of n2`.
pub(crate) fn describe_step(config: &RunConfig, step_index: u32) -> String {
    let name = step_name(config, step_index);
    let names = TraceFormatter { config };
    let Some(step) = config.steps.get(step_index as usize) else { return name };
    if !is_unnamed(&name) {
        return name;
    }
    let suffix = if let StepTrigger::At(time) = step.when { format!(" at {}", timestamp(time)) } else { String::new() };
    match &step.action {
        Action::Fault(fault) if (1..=3).contains(&fault.nodes().len()) && step.turn.is_none() => {
            format!("the {} of {}", fault.facts().label, names.nodes(fault.nodes()))
        }
        Action::Fault(fault) => format!("the {}{suffix}", fault.facts().label),
        _ => format!("script.{step_index}"),
    }
}

/// Returns whether a query's `at` selector matches a node, by its name, its rack, its region, or `all`.
fn matches_node(config: &RunConfig, selector: &str, node: usize) -> bool {
    match selector.split_once(':') {
        Some(("rack", rack)) => config.rack_names.get(node).is_some_and(|name| name == rack),
        Some(("region", region)) => config.region_names[config.network.nodes[node].region as usize] == region,
        _ => selector == "all" || config.node_names[node] == selector,
    }
}

/// Resolves the names in `narrow` to indices of this run. Returns `None` if the run lacks the window, clients or step,
/// as some settings of a sweep may.
pub fn scope(config: &RunConfig, narrow: &QueryFilter) -> Option<Scope> {
    let window = match narrow.window.as_deref() {
        None => 0,
        Some(name) => config.windows.iter().position(|window| window.name == name)?,
    };
    let client = match narrow.client.as_deref() {
        None => None,
        Some(name) => Some(match name.strip_prefix(REGION_PREFIX) {
            Some("") => region_group_id(config, config.region_names.len()),
            Some(region) => {
                region_group_id(config, config.region_names.iter().position(|candidate| candidate == region)?)
            }
            None => GroupId(group_names(config).position(|group| group == name)? as u16),
        }),
    };
    let nodes = narrow.nodes.as_ref().map(|names| {
        let is_named = |node: &usize| names.iter().any(|name| matches_node(config, name, *node));
        (0..config.node_names.len()).filter(is_named).map(|node| NodeId(node as u32)).collect()
    });
    let step = match narrow.step.as_deref() {
        None => None,
        Some(name) => Some(config.steps.iter().position(|step| step.name.as_deref() == Some(name))? as u32),
    };
    Some(Scope { window: window as u32, client, nodes, step })
}
