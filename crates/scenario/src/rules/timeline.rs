//! Validates timing: when steps run, and whether their nodes are in a suitable state at that time.

mod ineffective_steps;

use dynamo_sim_core::cluster::NoticeKind;
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_core::protocol::AdminCommandPolicy;

use super::RuleChecker;
use crate::spec::*;

pub(super) fn check(rules: &mut RuleChecker<'_>) {
    check_durations(rules);
    check_step_times(rules);
    check_node_states(rules);
    ineffective_steps::check(rules);
}

fn check_durations(rules: &mut RuleChecker<'_>) {
    let spec = rules.spec;
    let Some(duration) = spec.duration else {
        if !spec.clients.is_empty() || spec.chaos.is_some() {
            let section = if spec.clients.is_empty() { "chaos" } else { "clients" };
            rules.fail("", format!("field `duration` is required with `{section}`; add `\"duration\": \"10s\"`"));
        }
        return;
    };
    if duration == Span::ZERO {
        rules.fail("duration", "must be longer than 0s");
        return;
    }
    if spec.warmup >= duration {
        rules.fail("warmup", format!("must be less than `duration` ({duration}), got {}", spec.warmup));
    }
    if duration.0.checked_add(spec.settle.0).is_none_or(|end| end > Span::MAX.0) {
        rules.fail("settle", "`duration` + `settle` must be at most 292 years");
    }
    for group in spec.clients.iter().filter(|group| group.start >= duration) {
        rules.fail(
            format!("clients.{}.start", group.name),
            format!("must be less than `duration` ({duration}), got {}", group.start),
        );
    }
    for group in &spec.clients {
        if let Some(stop) = group.stop.filter(|stop| *stop > duration) {
            rules.fail(
                format!("clients.{}.stop", group.name),
                format!("must be at most `duration` ({duration}), got {stop}"),
            );
        }
    }
    if let Some(chaos) = &spec.chaos
        && let Some(to) = chaos.to.filter(|to| *to > duration)
    {
        rules.fail("chaos.to", format!("must be at most `duration` ({duration}), got {to}"));
    }
    for (name, window) in spec.windows.iter() {
        if window.to.0 > duration.0.saturating_add(spec.settle.0) {
            let run_end = Span(duration.0.saturating_add(spec.settle.0));
            rules.fail(format!("windows.{name}.to"), format!("{} is after the end of the run ({run_end})", window.to));
        }
    }
}

/// The maximum time from the first to the last repetition of a step. It applies only if the run has no `duration`, and
/// would have to simulate gossip or anti-entropy for all that time.
const MAX_REPEAT_SPAN: Span = Span::from_secs(365 * 86_400);

fn has_background_work(spec: &Spec) -> bool {
    let has_repairs = spec.cluster.anti_entropy.as_on().is_some_and(|repair| repair.every.is_some());
    has_repairs || spec.cluster.membership.gossip_every.0.is_some()
}

/// Checks that all steps lie within the run.
fn check_step_times(rules: &mut RuleChecker<'_>) {
    let spec = rules.spec;
    for (index, step) in spec.script.iter().enumerate() {
        let path = rules.step_paths[index].clone();
        if let Action::Replace(replace) = &step.action
            && let Some([old, new]) = rules.name_table.nodes_if_racks_differ(&replace.node, &replace.with)
        {
            let message = format!(
                "{} is in rack {} but replaces {} in rack {}, so more data may move than {} held; put both in the \
                 same rack in `cluster.nodes`",
                new.name, new.rack, old.name, old.rack, old.name
            );
            rules.notice(NoticeKind::FieldEffect, &format!("{path}.replace.with"), message);
        }
        rules.require_nonzero(format!("{path}.for"), step.for_.unwrap_or(Span::MAX));
        if let Some(repeat) = &step.repeat {
            rules.require_positive(format!("{path}.repeat.times"), repeat.times);
            rules.require_nonzero(format!("{path}.repeat.every"), repeat.every);
            if repeat.times > 1 && step.for_.is_some_and(|length| length > repeat.every) {
                rules.fail(
                    format!("{path}.repeat.every"),
                    "is shorter than the fault, so the fault would repeat before it has ended",
                );
            }
            let length = repeat.every.0.saturating_mul(u64::from(repeat.times.saturating_sub(1)));
            if spec.duration.is_none() && has_background_work(spec) && length > MAX_REPEAT_SPAN.0 {
                let reason = format!(
                    "the repetitions would make the run last more than {} days; shorten the interval, or set \
                     `duration` if this is intended",
                    MAX_REPEAT_SPAN.as_secs() / 86_400.0
                );
                rules.fail(format!("{path}.repeat.every"), reason);
            }
        }
        let (Some(start), Some(duration)) = (step.at, spec.duration) else { continue };
        let is_inspect = matches!(step.action, Action::Inspect(_));
        let run_end = Span(duration.0.saturating_add(spec.settle.0));
        if is_inspect && start > run_end {
            rules.fail(format!("{path}.at"), format!("{start} is after the end of the run ({run_end})"));
        } else if !is_inspect && start >= duration {
            rules.fail(format!("{path}.at"), format!("must be less than `duration` ({duration}), got {start}"));
        }
        let last_start = step.repeat.as_ref().map(|repeat| {
            start.0.saturating_add(repeat.every.0.saturating_mul(u64::from(repeat.times.saturating_sub(1))))
        });
        if last_start.is_some_and(|last_start| last_start >= duration.0 && start < duration) {
            rules.fail(
                format!("{path}.repeat"),
                format!("the last repetition must start before the end of `duration` ({duration})"),
            );
        }
    }
}

/// The statically known state of a node at some point in the script.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct NodeState {
    /// The step that crashed the node, and the time at which it restarts, if scheduled.
    down: Option<(usize, Option<Span>)>,
    member: bool,
    /// The step that last changed the node's membership.
    changed_by: Option<usize>,
    /// Whether the node's state depends on a random choice or an unknown time.
    uncertain: bool,
    /// Whether the node has crashed, and may exit when it starts again because it finds no peer.
    may_have_exited: bool,
    /// Whether the command of `changed_by` may have gone to a node that was not running.
    may_have_missed_command: bool,
}

/// Tracks the nodes through the script, to find a restart of a running node, a crash of a crashed node, a join of a
/// member, or a leave that leaves too few members. Steps that wait for other steps, and random selectors, make the
/// nodes that they touch uncertain.
fn check_node_states(rules: &mut RuleChecker<'_>) {
    let spec = rules.spec;
    let name_table = rules.name_table;
    let mut states: Vec<NodeState> =
        name_table.nodes.iter().map(|node| NodeState { member: node.member, ..NodeState::default() }).collect();
    let mut order: Vec<(Span, usize)> = Vec::new();
    for (index, step) in spec.script.iter().enumerate() {
        match step.at {
            Some(start) if step.repeat.is_none() && step.in_turn.is_none() => order.push((start, index)),
            _ => affected_nodes(rules, step).into_iter().for_each(|node| states[node].uncertain = true),
        }
    }
    order.sort_by_key(|(start, _)| *start);
    let mut leaves: Vec<usize> = Vec::new();
    let joins_may_fail = joins_may_fail(spec);
    for (start, index) in order {
        for state in &mut states {
            if matches!(state.down, Some((_, Some(until))) if until <= start) {
                state.down = None;
            }
        }
        let step = &spec.script[index];
        let path = rules.step_paths[index].clone();
        match &step.action {
            Action::Crash(Crash { nodes, .. }) | Action::Restart(NodesOnly { nodes })
                if name_table.nodes_of(nodes).is_none() =>
            {
                for state in &mut states {
                    state.uncertain = true;
                }
            }
            Action::Crash(Crash { nodes, .. }) => {
                let until = step.for_.map(|length| Span(start.0.saturating_add(length.0)));
                for node in name_table.nodes_of(nodes).into_iter().flatten() {
                    if let (Some((earlier, _)), false) = (states[node].down, states[node].uncertain) {
                        let name = &name_table.nodes[node].name;
                        let earlier = rules.step_name(earlier);
                        let message = format!("node {name:?} is already down after step {earlier}");
                        rules.fail(format!("{path}.crash.nodes"), message);
                    }
                    states[node].down = Some((index, until));
                    states[node].may_have_exited = spec.cluster.membership.commands.safeguards().restart_needs_peer();
                }
            }
            Action::Restart(NodesOnly { nodes }) => {
                for node in name_table.nodes_of(nodes).into_iter().flatten() {
                    let NodeState { down, uncertain, may_have_exited, .. } = states[node];
                    if down.is_none() && !uncertain && !may_have_exited && spec.chaos.is_none() {
                        let message = format!(
                            "cannot restart node {:?} because it is already running",
                            name_table.nodes[node].name
                        );
                        rules.fail(format!("{path}.restart.nodes"), message);
                    }
                    states[node].down = None;
                }
            }
            Action::Join(admin) => {
                set_membership(rules, &format!("{path}.join.node"), &admin.node, true, index, &mut states);
                if let Some(node) = name_table.node(&admin.node) {
                    states[node].uncertain |= joins_may_fail;
                }
            }
            Action::Leave(admin) => {
                set_membership(rules, &format!("{path}.leave.node"), &admin.node, false, index, &mut states);
                leaves.push(index);
                check_remaining_members(rules, &format!("{path}.leave"), &leaves, &states);
            }
            Action::Replace(replace) => {
                set_membership(rules, &format!("{path}.replace.node"), &replace.node, false, index, &mut states);
                set_membership(rules, &format!("{path}.replace.with"), &replace.with, true, index, &mut states);
            }
            // Such as a disk error, which may or may not stop its nodes.
            _ => affected_nodes(rules, step).into_iter().for_each(|node| states[node].uncertain = true),
        }
        if let Action::Join(_) | Action::Leave(_) | Action::Replace(_) = step.action {
            let may_be_lost = command_may_be_lost(rules, step, &states);
            for node in affected_nodes(rules, step) {
                states[node].may_have_missed_command = may_be_lost;
            }
        }
    }
}

/// Returns whether the node that receives the membership command of `step` may be crashed or paused.
fn command_may_be_lost(rules: &RuleChecker<'_>, step: &Step, states: &[NodeState]) -> bool {
    let spec = rules.spec;
    let via = match &step.action {
        Action::Join(admin) | Action::Leave(admin) => admin.via.as_ref(),
        Action::Replace(replace) => replace.via.as_ref(),
        _ => None,
    };
    let affected = affected_nodes(rules, step);
    let may_be_down = |node: usize| states[node].down.is_some() || states[node].uncertain;
    let recipient_may_be_down = match via {
        Some(via) => rules.name_table.node(via).is_some_and(may_be_down),
        None => (0..states.len()).filter(|node| !affected.contains(node)).any(may_be_down),
    };
    let has_pause = spec.script.iter().any(|step| matches!(step.action, Action::Pause(_)));
    recipient_may_be_down || has_pause || spec.chaos.is_some() || spec.failures.is_some()
}

/// Returns whether a crash may make a join fail, in which case a script may legitimately repeat the join.
fn joins_may_fail(spec: &Spec) -> bool {
    let crashes = spec.script.iter().any(|step| spec.cluster.storage.may_crash_on(&step.action));
    spec.cluster.transfer.source_crash_fails_join && (crashes || spec.chaos.is_some() || spec.failures.is_some())
}

/// Returns the nodes whose state a step may change.
fn affected_nodes(rules: &RuleChecker<'_>, step: &Step) -> Vec<usize> {
    let name_table = rules.name_table;
    let action = &step.action;
    if let Some(nodes) = action.nodes()
        && (matches!(action, Action::Restart(_)) || rules.spec.cluster.storage.may_crash_on(action))
    {
        return match name_table.nodes_of(nodes) {
            Some(nodes) => nodes.into_iter().collect(),
            None => (0..name_table.nodes.len()).collect(),
        };
    }
    match action {
        Action::Join(admin) | Action::Leave(admin) => name_table.node(&admin.node).into_iter().collect(),
        Action::Replace(replace) => {
            name_table.node(&replace.node).into_iter().chain(name_table.node(&replace.with)).collect()
        }
        Action::Get(_) | Action::Put(_) | Action::Delete(_) | Action::Update(_) | Action::Inspect(_) => Vec::new(),
        Action::Restart(_) | Action::Run(_) | Action::Cleanup(_) | Action::Repair(_) => Vec::new(),
        Action::Replicate(_) | any_fault!() => Vec::new(),
    }
}

/// Records that step `index` adds or removes a member, and reports an error if the node is already in that state.
fn set_membership(
    rules: &mut RuleChecker<'_>,
    path: &str,
    name: &str,
    member: bool,
    index: usize,
    states: &mut [NodeState],
) {
    let Some(node) = rules.name_table.node(name) else { return };
    let state = &mut states[node];
    // A store may have refused or failed the earlier command for this node, so a script may repeat it.
    let membership = &rules.spec.cluster.membership;
    let may_be_refused = state.changed_by.is_some()
        && (membership.commands != AdminCommandPolicy::Forced || membership.rules.supervises_changes());
    if state.member == member && !state.uncertain && !may_be_refused && !state.may_have_missed_command {
        let since = state.changed_by.map(|earlier| format!(" after step {}", rules.step_name(earlier)));
        let problem = if member { "is already a member" } else { "is not a member" };
        rules.fail(path, format!("node {name:?} {problem}{}", since.unwrap_or_default()));
    }
    state.member = member;
    state.changed_by = Some(index);
}

fn check_remaining_members(rules: &mut RuleChecker<'_>, path: &str, leaves: &[usize], states: &[NodeState]) {
    let remaining =
        || states.iter().zip(&rules.name_table.nodes).filter(|(state, node)| state.member && node.capacity > 0.0);
    if let Some(per_region) = &rules.spec.cluster.replication.per_region {
        if remaining().all(|(_, node)| per_region.counts_for(std::slice::from_ref(&node.region)) == [0]) {
            rules.fail(path, "this would leave no members in any region that holds replicas");
        }
        return;
    }
    let remaining = remaining().count();
    let n = rules.spec.cluster.replication.n;
    // A cluster that never had enough members has been reported already.
    if remaining >= n as usize || rules.name_table.holders() < n as usize {
        return;
    }
    let names: Vec<&str> = leaves.iter().map(|index| rules.step_name(*index)).collect();
    let steps = if names.len() == 1 { format!("step {}", names[0]) } else { format!("steps {}", names.join(", ")) };
    let message =
        format!("{steps} would leave {}, fewer than cluster.replication.n ({n})", pluralize(remaining, "member"));
    rules.fail(path, message);
}
