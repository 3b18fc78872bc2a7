//! The last pass over operations, which tries to delete every sequence of consecutive operations.
//!
//! The earlier passes use delta debugging, which misses some reductions. It tries only some of the chunks, so
//! it can overlook operations that must be removed together. It also cannot delete an operation without deleting those
//! that wait for it.

use std::collections::BTreeSet;

use dynamo_sim_scenario::spec::Spec;

use super::Search;
use super::script::{self, step_indices, without_steps};

/// Removes sequences of operations until none can be removed. Returns whether it finished within the budget.
pub(super) fn remove_sequences(search: &mut Search<'_>) -> bool {
    search.take(script::sort_steps(&search.best));
    loop {
        let best = search.best.clone();
        let indices: Vec<usize> = step_indices(&best, |step| !step.action.disturbs()).into_iter().collect();
        let sequences = (1..=indices.len()).rev().flat_map(|length| indices.windows(length));
        let candidates = sequences.map(|sequence| without_sequence(&best, &sequence.iter().copied().collect()));
        if search.take_first(candidates).is_none() {
            return !search.is_spent();
        }
    }
}

/// Returns the scenario without the steps in `removed`. A step that waited for a removed step inherits its start.
fn without_sequence(spec: &Spec, removed: &BTreeSet<usize>) -> Spec {
    let mut spec = spec.clone();
    for &index in removed {
        let step = spec.script[index].clone();
        for dependent in spec.script.iter_mut().filter(|dependent| step.name.is_some() && dependent.after == step.name)
        {
            dependent.at = step.at;
            dependent.after = step.after.clone();
            dependent.awaits_recovery = step.awaits_recovery;
        }
    }
    without_steps(&spec, removed)
}
