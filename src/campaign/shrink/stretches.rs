//! The last pass over operations, which tries to delete every sequence of consecutive operations.
//!
//! Delta debugging tries only halves, quarters and so on. It stops early where operations can only be removed together,
//! and it deletes an operation together with all those that wait for it.

use std::collections::BTreeSet;

use super::Search;
use super::script::{self, numbers_of, without_steps};
use crate::scenario::spec::Spec;

/// Deletes sequences of operations until none can be removed. Returns whether the budget was enough.
pub(super) fn delete_all(search: &mut Search<'_>) -> bool {
    search.take(script::sorted(&search.best));
    loop {
        let best = search.best.clone();
        let numbers: Vec<usize> = numbers_of(&best, |step| !step.action.disturbs()).into_iter().collect();
        let sequences = (1..=numbers.len()).rev().flat_map(|length| numbers.windows(length));
        let candidates = sequences.map(|sequence| without_sequence(&best, &sequence.iter().copied().collect()));
        if search.take_first(candidates).is_none() {
            return !search.is_spent();
        }
    }
}

/// The scenario without these steps. A step that waited for a removed step inherits that step's start.
fn without_sequence(spec: &Spec, gone: &BTreeSet<usize>) -> Spec {
    let mut spec = spec.clone();
    for &number in gone {
        let step = spec.script[number].clone();
        for later in spec.script.iter_mut().filter(|later| step.name.is_some() && later.after == step.name) {
            later.at = step.at;
            later.after = step.after.clone();
            later.awaits_recovery = step.awaits_recovery;
        }
    }
    without_steps(&spec, gone)
}
