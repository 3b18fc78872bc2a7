//! Implements `in_turn`, which expands a fault into one step per node or rack.

use dynamo_sim_core::cluster::{Action, Fault, RollingTurn, Step, StepTrigger};
use dynamo_sim_core::kernel::{Dist, NodeId};

use super::Builder;
use crate::spec::{InTurn, TurnBy};

impl Builder<'_> {
    /// Expands each step with `in_turn` into one step per turn. The first turn keeps the step's index and the others
    /// are appended, so that no step changes its number. Steps that wait for the original step wait for its last turn.
    pub(super) fn expand_turns(&self, steps: &mut Vec<Step>) {
        let mut last_turns: Vec<u32> = (0..steps.len() as u32).collect();
        for (first, step_spec) in self.spec.script.iter().enumerate() {
            let (Some(in_turn), Action::Fault(fault)) = (&step_spec.in_turn, &steps[first].action) else { continue };
            let turns = self.split_into_turns(fault, in_turn);
            let original = steps[first].clone();
            let count = turns.len();
            for (index, fault) in turns.into_iter().enumerate() {
                let turn = Some(RollingTurn { first_step: first as u32, is_last: index + 1 == count });
                let step = Step { turn, action: Action::Fault(fault), ..original.clone() };
                if index == 0 {
                    steps[first] = step;
                    continue;
                }
                let previous = std::mem::replace(&mut last_turns[first], steps.len() as u32);
                let when = match in_turn.wait.0 {
                    Some(wait) => StepTrigger::After { step: previous, plus: Dist::Constant(wait.0) },
                    None => StepTrigger::Recovered { step: previous, plus: Dist::Constant(0) },
                };
                steps.push(Step { when, ..step });
            }
        }
        for step in &mut steps[..last_turns.len()] {
            if let StepTrigger::After { step, .. } | StepTrigger::Recovered { step, .. } = &mut step.when {
                *step = last_turns[*step as usize];
            }
        }
    }

    fn split_into_turns(&self, fault: &Fault, in_turn: &InTurn) -> Vec<Fault> {
        let location =
            |node: NodeId| (&self.name_table.nodes[node.index()].region, &self.name_table.nodes[node.index()].rack);
        let mut turns: Vec<Vec<NodeId>> = Vec::new();
        for &node in fault.nodes() {
            let rack = if in_turn.by == TurnBy::Rack {
                Some(turns.iter().position(|turn| location(turn[0]) == location(node)))
            } else {
                None
            };
            match rack.flatten() {
                Some(turn) => turns[turn].push(node),
                None => turns.push(vec![node]),
            }
        }
        turns.into_iter().map(|nodes| fault.of_nodes(nodes)).collect()
    }
}
