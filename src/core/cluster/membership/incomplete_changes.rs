//! Explains why membership changes are still incomplete at the end of a run.

use std::collections::BTreeSet;

use crate::kernel::ids::NodeId;
use crate::protocol::admin::Admin;
use crate::ring::RingTransition;

use crate::cluster::config::Action;
use crate::cluster::environment::Environment;
use crate::cluster::faults::processes::ProcessState;
use crate::cluster::script::{Script, step_name};

/// Returns a notice for each incomplete membership change, which says what the change is waiting for.
pub(crate) fn notices(env: &mut Environment<'_>, script: &Script) -> Vec<String> {
    let waiting = script.deferred.iter().filter(|begun| begun.nodes_to_drain(env.config).is_empty()).map(|begun| {
        let cause = match env.config.steps[begun.step as usize].action {
            Action::Admin { command: Admin::Join(_), .. } => "it is waiting for a seed (`cluster.membership.seeds`)",
            _ => "the new node has not announced itself yet (`cluster.membership.replacement_wait`)",
        };
        format!("{} was not complete when the run ended: {cause}", described(env, begun.step))
    });
    let waiting: Vec<String> = waiting.collect();
    if script.pending_changes.is_empty() {
        return waiting;
    }
    let step = env.newest_placement().and_then(|placement| placement.step.clone());
    let notice = |(change, &place): (&u32, &usize)| {
        let cause = match &step {
            Some(step) if step.changes.contains(change) => obstacle(env, step),
            Some(step) if script.pending_changes.contains_key(&step.change) => {
                format!(
                    "it is queued behind {}",
                    described(env, script.moves[script.pending_changes[&step.change]].step)
                )
            }
            _ => "gossip has not spread it".into(),
        };
        format!("{} was not complete when the run ended: {cause}", described(env, script.moves[place].step))
    };
    script.pending_changes.iter().map(notice).chain(waiting).collect()
}

fn described(env: &Environment<'_>, step: u32) -> String {
    let Action::Admin { command, .. } = env.config.steps[step as usize].action else {
        unreachable!("a change comes from a command")
    };
    format!("{} ({})", command.described(&env.config.node_names), step_name(env.config, step))
}

/// Describes what keeps the pending replicas of a membership change from receiving all their ranges.
fn obstacle(env: &Environment<'_>, step: &RingTransition) -> String {
    let is_stopped = |node: &NodeId| !env.processes.is_up(*node);
    let mut late: BTreeSet<NodeId> = step.gainers.iter().copied().collect();
    late.retain(|node| env.shared.changes.ready_entry(step.to, *node).is_none());
    let stopped: BTreeSet<NodeId> = late.iter().copied().filter(is_stopped).collect();
    if !stopped.is_empty() {
        return format!(
            "it is waiting for {} to receive ranges; a `leave` or a `restart` unblocks it",
            format_node_list(env, &stopped)
        );
    }
    let awaited = step.moves.iter().filter(|moved| {
        moved.gainers.iter().any(|node| late.contains(node)) && !env.shared.keys.keys_of(moved.segment).is_empty()
    });
    let sources =
        awaited.filter_map(|moved| step.before.as_ref().map(|ring| ring.replicas_of(moved.segment, ring.replicas())));
    let stopped: BTreeSet<NodeId> = sources.filter(|owners| owners.iter().all(is_stopped)).flatten().copied().collect();
    if !stopped.is_empty() {
        return format!("it is waiting for ranges that only {} can send", format_node_list(env, &stopped));
    }

    let mut unaware = late.clone();
    unaware.retain(|node| step.changes.iter().any(|&change| !env.nodes[node.index()].view().contains(change)));
    if late.is_empty() {
        "all ranges have arrived, but gossip has not yet told all nodes".into()
    } else if !unaware.is_empty() {
        format!("gossip has not reached {}", format_node_list(env, &unaware))
    } else if env.config.node.membership.handoff_ticks.is_some() {
        format!(
            "ranges reach {} only a few at a time (`cluster.membership.handoff_ticks`)",
            format_node_list(env, &late)
        )
    } else {
        format!("it is waiting for ranges to arrive at {}", format_node_list(env, &late))
    }
}

pub(crate) fn format_node_list(env: &Environment<'_>, nodes: &BTreeSet<NodeId>) -> String {
    const SHOWN: usize = 5;
    let names: Vec<String> = nodes.iter().take(SHOWN).map(|node| name_with_state(env, node)).collect();
    match nodes.len().saturating_sub(SHOWN) {
        0 => names.join(", "),
        more => format!("{} and {more} more", names.join(", ")),
    }
}

fn name_with_state(env: &Environment<'_>, node: &NodeId) -> String {
    let state = match env.processes.state(*node) {
        ProcessState::Up => "",
        ProcessState::Down => " (down)",
        ProcessState::Paused => " (paused)",
    };
    format!("{}{state}", env.config.node_names[node.index()])
}
