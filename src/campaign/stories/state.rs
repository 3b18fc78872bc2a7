//! Tells which stories are alike, so that only the first of them needs to run or to go on.
//!
//! A state has a row for each node, which is a hash. Rows count in any order, so states are equal that only swap nodes of one
//! class.

use super::cases::StoryCase;
use super::scope::Scope;
use super::story::{Choice, OpenOutage, Phase, Story};
use crate::check::probe::{NodeState, ProbeReport, hash_ordered, hash_unordered};

/// The state in which a phase begins.
pub(super) struct State {
    /// A hash of all of it, with the operations so far.
    pub key: u64,
    pub rows: Vec<u64>,
    pub nodes: Vec<NodeState>,
}

/// How much of a node's state tells two stories apart.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Grain {
    All,
    /// What decides the result of a read, if nothing follows that.
    Visible,
}

impl State {
    pub fn initial(number: usize, case: &StoryCase) -> State {
        let rows = case.participants.iter().map(|participant| participant.class).collect();
        State { key: number as u64, rows, nodes: vec![NodeState::default(); case.nodes.len()] }
    }

    /// The state after a story.
    pub fn after(scope: &Scope, story: &Story, (seen, outages): (&ProbeReport, &[OpenOutage]), grain: Grain) -> State {
        let case = &scope.cases[story.case];
        let mut lasting = vec![story.case as u64, grain as u64];
        let mut has_join = false;
        let mut has_skew = false;
        for phase in &story.phases {
            lasting.push(if let Some((operation, _)) = phase.operation { operation.code() } else { u64::MAX });
            for choice in &phase.choices {
                match choice {
                    Choice::Join(_) => has_join = true,
                    Choice::Skew { .. } => has_skew = true,
                    _ => continue,
                }
                lasting.push(choice.code());
            }
        }
        // Who has coordinated a write, and who has lost data since, shows in clocks that are not exact.
        let minds_the_past =
            case.clients.keep_their_nodes || grain == Grain::All && (scope.traits.has_rough_clocks || has_skew);
        let mut rows = Vec::with_capacity(seen.nodes.len());
        for place in 0..seen.nodes.len() {
            let node = &seen.nodes[place];
            let contents = if grain == Grain::All { node.full_hash } else { node.visible_hash };
            let view = if has_join { node.view_hash } else { 0 };
            let past = if minds_the_past { past(story, place) } else { 0 };
            rows.push(hash_ordered(&[case.participants[place].class, contents, view, past]));
        }
        for outage in outages {
            rows[outage.node] = hash_ordered(&[rows[outage.node], outage.how.code(), outage.phase as u64]);
        }
        lasting.push(seen.state_hash(&rows));
        State { key: hash_ordered(&lasting), rows, nodes: seen.nodes.clone() }
    }

    /// The rows of the nodes within a phase that begins in this state: with their choices, and whether the client contacts them.
    pub fn rows_within(&self, phase: &Phase) -> Vec<u64> {
        let mut rows = self.rows.clone();
        if let Some((_, via)) = phase.operation {
            rows[via] = hash_ordered(&[rows[via]]);
        }
        add_choices(&mut rows, &phase.choices);
        rows
    }

    /// A hash of a phase that begins in this state and has these rows, with more choices.
    pub fn key_within(&self, phase: &Phase, rows: &[u64], more: &[Choice]) -> u64 {
        let mut rows = rows.to_vec();
        add_choices(&mut rows, more);
        let mut of_no_node = if let Some((operation, _)) = phase.operation { operation.code() } else { u64::MAX };
        for choice in [&phase.choices[..], more].concat() {
            if choice.node().is_none() {
                of_no_node = of_no_node.wrapping_add(hash_ordered(&[choice.code()]));
            }
        }
        hash_ordered(&[self.key, of_no_node, hash_unordered(&rows)])
    }
}

/// A sum does not depend on the order of the choices.
fn add_choices(rows: &mut [u64], choices: &[Choice]) {
    for choice in choices {
        if let Some(node) = choice.node() {
            rows[node] = rows[node].wrapping_add(hash_ordered(&[choice.code()]));
        }
    }
}

/// A bit for each phase in which a node has coordinated, and one for each in which it has lost data.
fn past(story: &Story, place: usize) -> u64 {
    story.phases.iter().fold(0, |bits, phase| {
        let loses_data =
            |choice: &Choice| choice.node() == Some(place) && choice.fault().is_some_and(|kind| kind.loses_data());
        let forwarded =
            phase.choices.iter().find_map(|choice| if let Choice::ForwardsTo(to) = choice { Some(*to) } else { None });
        let coordinates = phase.operation.is_some_and(|(_, via)| via == place) || forwarded == Some(place);
        bits << 2 | u64::from(coordinates) << 1 | u64::from(phase.choices.iter().any(loses_data))
    })
}
