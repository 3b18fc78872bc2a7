//! The faults that the runs of a check had, and those that none had. A check says nothing about the latter.

use std::collections::{BTreeMap, BTreeSet};

use crate::cluster::config::{Action, Fault, RunConfig};
use crate::cluster::outcome::{FaultResult, RunEnd};
use crate::kernel::ids::NodeId;
use crate::kernel::sort;
use crate::kernel::time::{SimTime, Span};
use crate::scenario::swarm::{FaultKind, Remedy, Swarm};

/// The faults of one run or of many.
#[derive(Clone, Default, Debug)]
pub(crate) struct TriedFaults {
    /// The runs that had each kind.
    pub runs: BTreeMap<FaultKind, u64>,
    /// The most nodes that were crashed or paused at the same time.
    pub down_max: usize,
    /// Whether those were all the nodes in some run.
    had_outage: bool,
    /// The time in which clients worked, and the part of it in which some fault lasted.
    load_ms: f64,
    faulty_ms: f64,
}

/// Faults that no run had.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct UntriedFault {
    pub key: &'static str,
    pub words: &'static str,
    pub remedy: Remedy,
}

/// The fault of the step behind a result.
pub(super) fn fault_of<'a>(config: &'a RunConfig, result: &FaultResult) -> Option<&'a Fault> {
    match &config.steps[result.step as usize].action {
        Action::Fault(fault) => Some(fault),
        _ => None,
    }
}

impl TriedFaults {
    pub fn of(config: &RunConfig, end: &RunEnd) -> TriedFaults {
        let faults = end.faults.iter().filter_map(|result| fault_of(config, result));
        let mut kinds: BTreeSet<FaultKind> = faults.filter_map(FaultKind::of).collect();
        kinds.extend(end.moves.first().map(|_| FaultKind::MembershipChange));
        let down_max = down_max(config, end);
        let load_ends = end.load_ended_at.unwrap_or(end.ended_at);
        TriedFaults {
            runs: kinds.into_iter().map(|kind| (kind, 1)).collect(),
            down_max,
            had_outage: down_max >= config.ring.initial_members.len(),
            load_ms: load_ends.as_ms(),
            faulty_ms: faulty_for(end, load_ends).as_ms(),
        }
    }

    pub fn has(&self, kind: FaultKind) -> bool {
        self.runs.contains_key(&kind)
    }

    pub fn add(&mut self, other: &TriedFaults) {
        other.runs.iter().for_each(|(kind, runs)| *self.runs.entry(*kind).or_default() += runs);
        self.down_max = self.down_max.max(other.down_max);
        self.had_outage |= other.had_outage;
        self.load_ms += other.load_ms;
        self.faulty_ms += other.faulty_ms;
    }

    /// The share of the time under load in which some fault lasted, if any did.
    pub fn faulty_share(&self) -> Option<f64> {
        (self.faulty_ms > 0.0).then(|| self.faulty_ms / self.load_ms)
    }

    pub fn untried(&self, swarm: &Swarm<'_>) -> Vec<UntriedFault> {
        let kinds = FaultKind::ALL.into_iter().filter(|kind| !self.has(*kind));
        let kinds = kinds.map(|kind| UntriedFault { key: kind.key(), words: kind.words(), remedy: swarm.remedy(kind) });
        let outage = UntriedFault { key: "outage", words: "all nodes together", remedy: swarm.remedy_for_outage() };
        kinds.chain(Some(outage).filter(|_| !self.had_outage)).collect()
    }
}

fn faulty_for(end: &RunEnd, until: SimTime) -> Span {
    let (mut total, mut counted_to) = (Span::ZERO, SimTime::ZERO);
    for fault in &end.faults {
        let (from, to) = (fault.from.max(counted_to), fault.to.unwrap_or(until).min(until));
        if to > from {
            total = total + to.since(from);
            counted_to = to;
        }
    }
    total
}

fn down_max(config: &RunConfig, end: &RunEnd) -> usize {
    // At one instant, a node that returns comes before one that goes down.
    let mut changes = Vec::new();
    for result in &end.faults {
        let Some(Fault::Crash { nodes, .. } | Fault::Pause { nodes }) = fault_of(config, result) else { continue };
        for &node in nodes.iter().filter(|_| result.to != Some(result.from)) {
            changes.push((result.from, true, node));
            changes.extend(result.to.map(|to| (to, false, node)));
        }
    }
    sort::ascending(&mut changes);
    let mut faults_by_node: BTreeMap<NodeId, u32> = BTreeMap::new();
    let mut most = 0;
    for (_, goes_down, node) in changes {
        let faults = faults_by_node.entry(node).or_default();
        *faults = if goes_down { *faults + 1 } else { *faults - 1 };
        if *faults == 0 {
            faults_by_node.remove(&node);
        }
        most = most.max(faults_by_node.len());
    }
    most
}
