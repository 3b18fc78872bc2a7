//! Explains why membership changes are still incomplete at the end of a run.

use std::collections::BTreeSet;

use crate::cluster::config::Action;
use crate::cluster::environment::Environment;
use crate::cluster::faults::processes::ProcessState;
use crate::cluster::notice::NoticeKind;
use crate::cluster::script::step_outcomes::StepReport;
use crate::cluster::script::{Script, step_name};
use crate::kernel::ids::NodeId;
use crate::protocol::admin::Admin;
use crate::protocol::membership_rules::Switch;
use crate::ring::RingTransition;

/// Returns a notice for each incomplete membership change, which says what the change is waiting for.
pub(crate) fn notices(env: &mut Environment<'_>, script: &Script) -> Vec<StepReport> {
    let deferred_notices =
        script.deferred.iter().filter(|pending| pending.nodes_to_drain(env.config).is_empty()).map(|pending| {
            let awaited = pending.awaited_members(env, script);
            let cause = match env.config.steps[pending.step as usize].action {
                _ if !awaited.is_empty() => &format!(
                    "the command is waiting for {} (`cluster.membership.rules`)",
                    format_node_list(env, &awaited)
                ),
                Action::Admin { command: Admin::Join(_), .. } => {
                    "the joining node is waiting to reach a seed node (`cluster.membership.seeds`)"
                }
                _ if pending.found_ring_at(script).is_none() => {
                    "the new node is waiting to reach a seed node (`cluster.membership.seeds`)"
                }
                _ => "the new node has not announced itself yet (`cluster.membership.replacement_wait`)",
            };
            incomplete(env, script, pending.step, cause)
        });
    let deferred_notices: Vec<StepReport> = deferred_notices.collect();
    if script.pending_changes.is_empty() {
        return deferred_notices;
    }
    let transition = env.newest_placement().and_then(|placement| placement.step.clone());
    let notice = |(change, &move_index): (&u32, &usize)| {
        let cause = match &transition {
            Some(active) if active.changes.contains(change) => describe_blocker(env, script, active),
            Some(active) if script.pending_changes.contains_key(&active.change) => {
                format!(
                    "the change is queued behind {}",
                    describe_change(env, script, script.moves[script.pending_changes[&active.change]].step)
                )
            }
            _ => "gossip has not propagated the change".into(),
        };
        incomplete(env, script, script.moves[move_index].step, &cause)
    };
    script.pending_changes.iter().map(notice).chain(deferred_notices).collect()
}

fn incomplete(env: &Environment<'_>, script: &Script, step: u32, cause: &str) -> StepReport {
    let text = format!("{} was not complete when the run ended: {cause}", describe_change(env, script, step));
    StepReport { kind: NoticeKind::StepUnfinished, step, text }
}

fn describe_change(env: &Environment<'_>, script: &Script, step: u32) -> String {
    let Action::Admin { command, .. } = env.config.steps[step as usize].action else {
        unreachable!("membership changes originate from admin steps")
    };
    let names = &env.config.node_names;
    let description = if script.deferred.iter().any(|pending| pending.step == step) {
        command.described(names)
    } else {
        command.described_as(script.removals.contains(&step), names)
    };
    format!("{description} ({})", step_name(env.config, step))
}

/// Describes what prevents the pending replicas of a membership change from receiving all their ranges.
fn describe_blocker(env: &Environment<'_>, script: &Script, transition: &RingTransition) -> String {
    let is_stopped = |node: &NodeId| !env.processes.is_up(*node);
    let mut unready: BTreeSet<NodeId> = env.shared.receivers(transition).into_iter().collect();
    unready.retain(|node| env.shared.changes.ready_entry(transition.to, *node).is_none());
    if let Some(plan) = env.shared.plans.get(&transition.change) {
        unready.retain(|node| !plan.skipped.contains(node));
        if env.config.node.membership_rules(plan.command).switch.rule == Switch::Barriers {
            if !script.supervisor.log.has_leader() {
                return "no member can reach a majority of the members".into();
            }
            let is_streaming =
                env.nodes.iter().any(|node| env.shared.changes.has_passed_barrier(node.view(), transition.to));
            if !is_streaming || unready.is_empty() {
                return "the change is waiting for all members to acknowledge it".into();
            }
        } else if !env.processes.is_up(plan.runner) && !unready.contains(&plan.runner) {
            return format!("the change is waiting for {}, which runs the command", name_with_state(env, &plan.runner));
        }
    }
    let stopped: BTreeSet<NodeId> = unready.iter().copied().filter(is_stopped).collect();
    if !stopped.is_empty() {
        return format!(
            "the change is waiting for {} to receive ranges; add a `restart` or `leave` step for each such node",
            format_node_list(env, &stopped)
        );
    }
    let pending_moves = transition.moves.iter().filter(|range_move| {
        range_move.gainers.iter().any(|node| unready.contains(node))
            && !env.shared.keys.keys_of(range_move.segment).is_empty()
    });
    let sources = pending_moves.filter_map(|range_move| {
        transition.before.as_ref().map(|ring| ring.replicas_of(range_move.segment, ring.replicas()))
    });
    let stopped: BTreeSet<NodeId> =
        sources.clone().filter(|owners| owners.iter().all(is_stopped)).flatten().copied().collect();
    if !stopped.is_empty() {
        return format!("the change is waiting for ranges that only {} can send", format_node_list(env, &stopped));
    }

    let mut unaware = unready.clone();
    unaware.extend(sources.flatten().filter(|node| !is_stopped(node)));
    unaware.retain(|node| transition.changes.iter().any(|&change| !env.nodes[node.index()].view().contains(change)));
    if unready.is_empty() {
        "all ranges have been transferred, but gossip has not yet informed all nodes".into()
    } else if !unaware.is_empty() {
        format!("gossip has not reached {}", format_node_list(env, &unaware))
    } else if env.config.node.membership.handoff_ticks.is_some() {
        format!(
            "ranges are still being transferred to {}, at a rate limited by `cluster.membership.handoff_ticks`",
            format_node_list(env, &unready)
        )
    } else {
        format!("ranges are still being transferred to {}", format_node_list(env, &unready))
    }
}

pub(crate) fn format_node_list(env: &Environment<'_>, nodes: &BTreeSet<NodeId>) -> String {
    const MAX_SHOWN: usize = 5;
    let names: Vec<String> = nodes.iter().take(MAX_SHOWN).map(|node| name_with_state(env, node)).collect();
    match nodes.len().saturating_sub(MAX_SHOWN) {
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
