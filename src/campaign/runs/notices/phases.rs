//! The phases of a run, as far as they are known before it: which nodes serve, and what open clients offer.

use std::collections::BTreeMap;

use crate::cluster::config::{Action, Fault, RunConfig, When};
use crate::kernel::ids::NodeId;
use crate::kernel::sort;
use crate::kernel::time::{SimTime, Span};
use crate::protocol::admin::Admin;
use crate::workload::rate_at;

/// The maximum number of repetitions of a step to examine. Later ones are assumed to be alike.
const RECURRENCES_MAX: u32 = 1_000;
/// The maximum number of intervals of a run to examine.
const INTERVALS_MAX: usize = 2_000;

/// All intervals of a run that have the same client rates and the same numbers of nodes up and down.
pub(super) struct Phase {
    /// When the first of the intervals begins.
    pub from: SimTime,
    /// The total length of the intervals.
    pub lasts: Span,
    /// Members that run, and those that are crashed or paused.
    pub up: Vec<NodeId>,
    pub down: Vec<NodeId>,
    /// Operations per second of each client group; 0 for groups that are not open-loop.
    pub rates: Vec<f64>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Change {
    Resumes,
    Stops,
    Joins,
    Leaves,
}

/// The phases in which clients work, in the order of their beginnings. A change of the members counts from its command.
pub(super) fn phases(config: &RunConfig) -> Vec<Phase> {
    let mut is_member = vec![false; config.node_names.len()];
    for node in &config.ring.initial_members {
        is_member[node.index()] = true;
    }
    let mut stops = vec![0u32; is_member.len()];
    let mut changes = changes(config).into_iter().peekable();
    let mut phases = Vec::<Phase>::new();
    let mut known = BTreeMap::new();
    let mut at = SimTime::ZERO;
    let end = config.duration.unwrap_or(SimTime::ZERO);
    for _ in 0..INTERVALS_MAX {
        if at >= end {
            break;
        }
        while let Some((_, change, node)) = changes.next_if(|(when, ..)| *when <= at) {
            match change {
                Change::Stops => stops[node.index()] += 1,
                Change::Resumes => stops[node.index()] = stops[node.index()].saturating_sub(1),
                Change::Joins | Change::Leaves => is_member[node.index()] = change == Change::Joins,
            }
        }
        let (rates, untils): (Vec<f64>, Vec<SimTime>) = config.groups.iter().map(|group| rate_at(group, at)).unzip();
        let until = untils.into_iter().chain(changes.peek().map(|(when, ..)| *when)).fold(end, SimTime::min);
        let members = (0..is_member.len() as u32).map(NodeId).filter(|node| is_member[node.index()]);
        let (up, down): (Vec<NodeId>, Vec<NodeId>) = members.partition(|node| stops[node.index()] == 0);
        // Compare only the number of down nodes: which ones hardly matters, and random faults hit different ones each
        // time.
        let kind = (up.len(), down.len(), rates.iter().map(|rate| rate.to_bits()).collect::<Vec<_>>());
        let index = *known.entry(kind).or_insert_with(|| {
            let rates = rates.iter().map(|rate| rate * 1e9).collect();
            phases.push(Phase { from: at, lasts: Span::ZERO, up, down, rates });
            phases.len() - 1
        });
        phases[index].lasts = phases[index].lasts + until.since(at);
        at = until;
    }
    phases
}

/// What the steps do to nodes, in the order of time. Delays that are drawn have their means, and commands take no time.
fn changes(config: &RunConfig) -> Vec<(SimTime, Change, NodeId)> {
    let mut changes = Vec::new();
    let mut ends: Vec<Option<SimTime>> = Vec::with_capacity(config.steps.len());
    for step in &config.steps {
        let begins = match &step.when {
            When::At(at) => Some(*at),
            // A recovery is taken to be immediate. The last turn of a step may come later in the list.
            When::After { step, plus } | When::Recovered { step, plus } => {
                ends.get(*step as usize).copied().flatten().map(|end| later(end, plus.mean()))
            }
        };
        let (every, times) = step.repeat.unwrap_or((Span::ZERO, 1));
        let nth = |round: u32| begins.map(|begins| later(begins, every.0 as f64 * f64::from(round)));
        let end_of = |at: SimTime| match &step.action {
            Action::Fault(Fault::Wipe { .. }) => Some(at),
            Action::Fault(_) => step.lasts.as_ref().map(|lasts| later(at, lasts.mean())),
            _ => Some(at),
        };
        ends.push(nth(times.saturating_sub(1)).and_then(end_of));
        for at in (0..times.min(RECURRENCES_MAX)).filter_map(nth) {
            let mut add = |at, change, nodes: &[NodeId]| changes.extend(nodes.iter().map(|node| (at, change, *node)));
            match step.action {
                Action::Fault(Fault::Crash { ref nodes, .. } | Fault::Pause { ref nodes }) => {
                    add(at, Change::Stops, nodes);
                    if let Some(end) = end_of(at) {
                        add(end, Change::Resumes, nodes);
                    }
                }
                Action::Restart(ref nodes) => add(at, Change::Resumes, nodes),
                Action::Admin { command: Admin::Join(node), .. } => add(at, Change::Joins, &[node]),
                Action::Admin { command: Admin::Leave(node), .. } => add(at, Change::Leaves, &[node]),
                Action::Admin { command: Admin::Replace { old, new }, .. } => {
                    add(at, Change::Leaves, &[old]);
                    add(at, Change::Joins, &[new]);
                }
                Action::Fault(
                    Fault::Wipe { .. }
                    | Fault::Slow { .. }
                    | Fault::DiskError { .. }
                    | Fault::Skew { .. }
                    | Fault::Cut(_)
                    | Fault::Link { .. }
                    | Fault::Load(_),
                ) => {}
                Action::Operation(_)
                | Action::Inspect(_)
                | Action::Cleanup(_)
                | Action::Run { .. }
                | Action::Repair { .. }
                | Action::Replicate { .. } => {}
            }
        }
    }
    sort::ascending(&mut changes);
    changes
}

fn later(at: SimTime, ns: f64) -> SimTime {
    SimTime(at.0.saturating_add(ns as u64))
}
