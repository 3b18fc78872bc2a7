//! Predicts the phases of a run from its configuration: which nodes are up, and what load open-loop clients offer.

use std::collections::BTreeMap;

use dynamo_sim_core::cluster::{Action, RunConfig, StepTrigger};
use dynamo_sim_core::kernel::{NodeId, SimTime, Span};
use dynamo_sim_core::protocol::Admin;
use dynamo_sim_core::workload::rate_at;

/// The maximum number of repetitions of a step to examine. Later ones are assumed to be alike.
const MAX_REPETITIONS: u32 = 1_000;
/// The maximum number of intervals of a run to examine.
const MAX_INTERVALS: usize = 2_000;

/// All intervals of a run that have the same client rates and the same numbers of nodes up and down.
pub(super) struct Phase {
    /// When the first of the intervals begins.
    pub start: SimTime,
    /// The total length of the intervals.
    pub duration: Span,
    /// The members that are running.
    pub up: Vec<NodeId>,
    /// The members that are crashed or paused.
    pub down: Vec<NodeId>,
    /// Operations per second of each client group; 0 for groups that are not open-loop.
    pub rates: Vec<f64>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum NodeChange {
    Resume,
    Stop,
    Join,
    Leave,
}

/// Returns the phases of the load, ordered by start time. A membership change takes effect at its command.
pub(super) fn predict_phases(config: &RunConfig) -> Vec<Phase> {
    let mut is_member = vec![false; config.node_names.len()];
    for node in &config.ring.initial_members {
        is_member[node.index()] = true;
    }
    let mut stops = vec![0u32; is_member.len()];
    let mut changes = node_changes(config).into_iter().peekable();
    let mut phases = Vec::<Phase>::new();
    let mut phase_indices = BTreeMap::new();
    let mut time = SimTime::ZERO;
    let end = config.duration.unwrap_or(SimTime::ZERO);
    for _ in 0..MAX_INTERVALS {
        if time >= end {
            break;
        }
        while let Some((_, change, node)) = changes.next_if(|(when, ..)| *when <= time) {
            match change {
                NodeChange::Stop => stops[node.index()] += 1,
                NodeChange::Resume => stops[node.index()] = stops[node.index()].saturating_sub(1),
                NodeChange::Join | NodeChange::Leave => is_member[node.index()] = change == NodeChange::Join,
            }
        }
        let (rates, rate_ends): (Vec<f64>, Vec<SimTime>) =
            config.groups.iter().map(|group| rate_at(group, time)).unzip();
        let until = rate_ends.into_iter().chain(changes.peek().map(|(when, ..)| *when)).fold(end, SimTime::min);
        let members = (0..is_member.len() as u32).map(NodeId).filter(|node| is_member[node.index()]);
        let (up, down): (Vec<NodeId>, Vec<NodeId>) = members.partition(|node| stops[node.index()] == 0);
        // Compare only the number of down nodes: which ones hardly matters, and random faults hit different ones each
        // time.
        let key = (up.len(), down.len(), rates.iter().map(|rate| rate.to_bits()).collect::<Vec<_>>());
        let index = *phase_indices.entry(key).or_insert_with(|| {
            let rates = rates.iter().map(|rate| rate * 1e9).collect();
            phases.push(Phase { start: time, duration: Span::ZERO, up, down, rates });
            phases.len() - 1
        });
        phases[index].duration = phases[index].duration + until.since(time);
        time = until;
    }
    phases
}

/// Returns the node state changes in chronological order. Random delays take their mean, and commands take no time.
fn node_changes(config: &RunConfig) -> Vec<(SimTime, NodeChange, NodeId)> {
    let mut changes = Vec::new();
    let mut ends: Vec<Option<SimTime>> = Vec::with_capacity(config.steps.len());
    for step in &config.steps {
        let start = match &step.when {
            StepTrigger::At(time) => Some(*time),
            // Assume that recovery is immediate. The awaited step may have no entry in `ends` yet, because the last
            // turn of a rolling fault can come later in the list.
            StepTrigger::After { step, plus } | StepTrigger::Recovered { step, plus } => {
                ends.get(*step as usize).copied().flatten().map(|end| add_ns(end, plus.mean()))
            }
        };
        let (every, times) = step.repeat.unwrap_or((Span::ZERO, 1));
        let nth = |round: u32| start.map(|start| add_ns(start, every.0 as f64 * f64::from(round)));
        let end_of = |time: SimTime| match &step.action {
            Action::Fault(fault) if fault.facts().lasts => {
                step.lasts.as_ref().map(|duration| add_ns(time, duration.mean()))
            }
            _ => Some(time),
        };
        ends.push(nth(times.saturating_sub(1)).and_then(end_of));
        for time in (0..times.min(MAX_REPETITIONS)).filter_map(nth) {
            let mut add =
                |time, change, nodes: &[NodeId]| changes.extend(nodes.iter().map(|node| (time, change, *node)));
            match step.action {
                Action::Fault(ref fault) if fault.stops_nodes() => {
                    add(time, NodeChange::Stop, fault.nodes());
                    if let Some(end) = end_of(time) {
                        add(end, NodeChange::Resume, fault.nodes());
                    }
                }
                Action::Restart(ref nodes) => add(time, NodeChange::Resume, nodes),
                Action::Admin { command: Admin::Join(node), .. } => add(time, NodeChange::Join, &[node]),
                Action::Admin { command: Admin::Leave(node), .. } => add(time, NodeChange::Leave, &[node]),
                Action::Admin { command: Admin::Replace { old, new }, .. } => {
                    add(time, NodeChange::Leave, &[old]);
                    add(time, NodeChange::Join, &[new]);
                }
                Action::Fault(_)
                | Action::Operation(_)
                | Action::Inspect(_)
                | Action::Cleanup(_)
                | Action::Run { .. }
                | Action::Repair { .. }
                | Action::Replicate { .. } => {}
            }
        }
    }
    changes.sort();
    changes
}

fn add_ns(time: SimTime, ns: f64) -> SimTime {
    SimTime(time.0.saturating_add(ns as u64))
}
