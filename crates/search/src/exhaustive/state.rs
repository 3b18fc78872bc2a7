//! State hashing, which detects equivalent executions so that only the first has to be run or extended.
//!
//! A state has one hash per node. They are combined independently of order, so states that differ only by swapping
//! nodes of one class are equal.

use dynamo_sim_core::check::{NodeState, ProbeReport, hash_ordered, hash_unordered};

use super::cases::SearchCase;
use super::execution::{Choice, Execution, OpenOutage, Phase};
use super::scope::Scope;

/// The state in which a phase begins.
pub(super) struct State {
    /// A hash of the whole state, including the operations so far.
    pub hash: u64,
    pub node_hashes: Vec<u64>,
    pub nodes: Vec<NodeState>,
}

/// How much of a node's state is used to distinguish executions.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Granularity {
    Full,
    /// Only the state that determines the result of a final read.
    Visible,
}

impl State {
    pub(super) fn initial(case_index: usize, case: &SearchCase) -> State {
        let node_hashes = case.participants.iter().map(|participant| participant.class).collect();
        State { hash: case_index as u64, node_hashes, nodes: vec![NodeState::default(); case.nodes.len()] }
    }

    /// Computes the state at the end of an execution.
    pub(super) fn from_report(
        scope: &Scope,
        execution: &Execution,
        (report, outages): (&ProbeReport, &[OpenOutage]),
        granularity: Granularity,
    ) -> State {
        let case = &scope.cases[execution.case];
        let mut parts = vec![execution.case as u64, granularity as u64];
        let mut has_join = false;
        let mut has_skew = false;
        for phase in &execution.phases {
            parts.push(if let Some((operation, _)) = phase.operation { operation.code() } else { u64::MAX });
            for choice in &phase.choices {
                match choice {
                    Choice::Join(_) => has_join = true,
                    Choice::Skew { .. } => has_skew = true,
                    _ => continue,
                }
                parts.push(choice.code());
            }
        }
        // If clocks do not track causality exactly, a write's clock depends on which nodes have coordinated earlier
        // writes, and which have lost data since. That history is then part of the state.
        let history_matters = case.clients.has_sticky_session
            || granularity == Granularity::Full && (scope.traits.has_inexact_clocks || has_skew);
        let mut node_hashes = Vec::with_capacity(report.nodes.len());
        for index in 0..report.nodes.len() {
            let node = &report.nodes[index];
            let contents = if granularity == Granularity::Full { node.full_hash } else { node.visible_hash };
            let view = if has_join { node.view_hash } else { 0 };
            let history = if history_matters { history_bits(execution, index) } else { 0 };
            node_hashes.push(hash_ordered(&[case.participants[index].class, contents, view, history]));
        }
        for outage in outages {
            node_hashes[outage.node] =
                hash_ordered(&[node_hashes[outage.node], outage.kind.code(), outage.phase as u64]);
        }
        parts.push(report.state_hash(&node_hashes));
        State { hash: hash_ordered(&parts), node_hashes, nodes: report.nodes.clone() }
    }

    /// Returns the node hashes for a phase that starts in this state, including its choices and the contacted node.
    pub(super) fn phase_node_hashes(&self, phase: &Phase) -> Vec<u64> {
        let mut node_hashes = self.node_hashes.clone();
        if let Some((_, via)) = phase.operation {
            node_hashes[via] = hash_ordered(&[node_hashes[via]]);
        }
        add_choices(&mut node_hashes, &phase.choices);
        node_hashes
    }

    /// Hashes a phase that starts in this state and has the given node hashes, with `extra` choices added.
    pub(super) fn phase_hash(&self, phase: &Phase, node_hashes: &[u64], extra: &[Choice]) -> u64 {
        let mut node_hashes = node_hashes.to_vec();
        add_choices(&mut node_hashes, extra);
        let mut global_hash = if let Some((operation, _)) = phase.operation { operation.code() } else { u64::MAX };
        for choice in [&phase.choices[..], extra].concat() {
            if choice.node().is_none() {
                global_hash = global_hash.wrapping_add(hash_ordered(&[choice.code()]));
            }
        }
        hash_ordered(&[self.hash, global_hash, hash_unordered(&node_hashes)])
    }
}

/// Mixes each choice into its node's hash by addition, so that the order of the choices does not matter.
fn add_choices(node_hashes: &mut [u64], choices: &[Choice]) {
    for choice in choices {
        if let Some(node) = choice.node() {
            node_hashes[node] = node_hashes[node].wrapping_add(hash_ordered(&[choice.code()]));
        }
    }
}

/// Returns two bits per phase: whether the node coordinated, and whether it lost data.
fn history_bits(execution: &Execution, index: usize) -> u64 {
    execution.phases.iter().fold(0, |bits, phase| {
        let loses_data =
            |choice: &Choice| choice.node() == Some(index) && choice.fault_kind().is_some_and(|kind| kind.loses_data());
        let forwarded =
            phase.choices.iter().find_map(|choice| if let Choice::ForwardTo(to) = choice { Some(*to) } else { None });
        let coordinates = phase.operation.is_some_and(|(_, via)| via == index) || forwarded == Some(index);
        bits << 2 | u64::from(coordinates) << 1 | u64::from(phase.choices.iter().any(loses_data))
    })
}
