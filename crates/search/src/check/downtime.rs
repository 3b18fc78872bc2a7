//! Tracks which members were down simultaneously. Spares, and nodes that have left or were replaced, are not members.

use std::collections::BTreeMap;

use dynamo_sim_core::cluster::{Action, RunConfig, RunOutcome, StepTrigger};
use dynamo_sim_core::kernel::{NodeId, SimTime};
use dynamo_sim_core::protocol::Admin;
use dynamo_sim_scenario::NameTable;
use serde::{Deserialize, Serialize};

use super::faults::step_fault;

/// A failure domain: a set of nodes that can fail together.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(super) enum FailureDomain {
    /// A rack, identified by its region and its name.
    Rack(String, String),
    Region(String),
    Cluster,
}

/// Which members were down at the same time, in one run or in several.
#[derive(Clone, Default, Debug, Serialize, Deserialize)]
pub struct Downtime {
    /// The maximum number of members that were crashed or paused at the same time.
    pub max_down: usize,
    /// Whether all members of a domain were ever down together.
    pub(super) domains: BTreeMap<FailureDomain, bool>,
}

/// A change of a node's state. Simultaneous changes sort so that those which lower the count of down members come
/// first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum StateChange {
    Recover,
    Leave,
    Join,
    Stop,
}

impl Downtime {
    pub fn from_run(name_table: &NameTable, config: &RunConfig, end: &RunOutcome) -> Downtime {
        let mut downtime = Downtime::default();
        // Per node: whether it is a member, and how many faults stop it. Per domain: how many members it has, and how
        // many of them are down.
        let mut nodes: BTreeMap<NodeId, (bool, u32)> = BTreeMap::new();
        let mut counts: BTreeMap<FailureDomain, (usize, usize)> = BTreeMap::new();
        for (_, change, node) in state_changes(config, end) {
            let (is_member, faults) = nodes.entry(node).or_default();
            let before = (usize::from(*is_member), usize::from(*is_member && *faults > 0));
            match change {
                StateChange::Recover => *faults -= 1,
                StateChange::Stop => *faults += 1,
                StateChange::Leave | StateChange::Join => *is_member = change == StateChange::Join,
            }
            for domain in failure_domains(name_table, node) {
                let (members, down) = counts.entry(domain.clone()).or_default();
                *members = *members + usize::from(*is_member) - before.0;
                *down = *down + usize::from(*is_member && *faults > 0) - before.1;
                downtime.max_down = downtime.max_down.max(*down);
                if *members > 0 {
                    *downtime.domains.entry(domain).or_default() |= down == members;
                }
            }
        }
        downtime
    }

    pub fn merge(&mut self, other: &Downtime) {
        self.max_down = self.max_down.max(other.max_down);
        for (domain, was_down) in &other.domains {
            *self.domains.entry(domain.clone()).or_default() |= was_down;
        }
    }
}

/// Returns the failure domains that contain a node. A region's only rack and a cluster's only region do not count.
/// Replacement nodes that `failures` adds belong only to the cluster.
fn failure_domains(name_table: &NameTable, node: NodeId) -> impl Iterator<Item = FailureDomain> {
    let info = name_table.nodes.get(node.index());
    let rack = if name_table.racks.len() > name_table.regions.len() { info } else { None };
    let region = if name_table.regions.len() > 1 { info } else { None };
    let rack = rack.map(|node| FailureDomain::Rack(node.region.clone(), node.rack.clone()));
    [rack, region.map(|node| FailureDomain::Region(node.region.clone())), Some(FailureDomain::Cluster)]
        .into_iter()
        .flatten()
}

/// Returns all node state changes in a run, in time order.
fn state_changes(config: &RunConfig, end: &RunOutcome) -> Vec<(SimTime, StateChange, NodeId)> {
    let mut changes: Vec<_> =
        config.ring.initial_members.iter().map(|&node| (SimTime::ZERO, StateChange::Join, node)).collect();
    for (time, step) in end.moves.iter().filter_map(|result| Some((result.to?, result.step))) {
        let Action::Admin { command, .. } = config.steps[step as usize].action else { continue };
        match command {
            Admin::Join(node) => changes.push((time, StateChange::Join, node)),
            Admin::Leave(node) => changes.push((time, StateChange::Leave, node)),
            Admin::Replace { old, new } => {
                changes.extend([(time, StateChange::Leave, old), (time, StateChange::Join, new)])
            }
        }
    }
    let restarts = config.steps.iter().filter_map(|step| match (&step.action, &step.when) {
        (Action::Restart(nodes), StepTrigger::At(time)) => Some((*time, nodes)),
        _ => None,
    });
    let restarts: Vec<(SimTime, &Vec<NodeId>)> = restarts.collect();
    for result in &end.faults {
        let Some(fault) = step_fault(config, result).filter(|fault| fault.stops_nodes()) else { continue };
        if result.to != Some(result.from) {
            for &node in fault.nodes() {
                // A crash of several nodes lasts until the last of them has restarted.
                let later = restarts.iter().filter(|(time, nodes)| *time > result.from && nodes.contains(&node));
                let restarted = if fault.facts().crashes() { later.map(|(time, _)| *time).min() } else { None };
                changes.push((result.from, StateChange::Stop, node));
                changes.extend(restarted.into_iter().chain(result.to).min().map(|to| (to, StateChange::Recover, node)));
            }
        }
    }
    changes.sort();
    changes
}
