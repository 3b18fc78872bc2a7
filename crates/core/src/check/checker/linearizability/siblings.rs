//! The possible states of a multi-value register, in which a write replaces the siblings in its context.
//!
//! A client learns of a value before it sends a write that replaces it, so concurrent writes commute, and the visible
//! siblings tell which active writes have taken effect: a put has if it is visible, and a delete has if nothing that it
//! replaces is. Writes take effect as late as possible, when they return or when a read needs them. Only the order of
//! concurrent reads with different results is searched.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use smallvec::SmallVec;

use super::operation::{Call, Operation, Tick, Values};
use super::states::{self, Budget, BudgetExceeded, PossibleState};
use crate::version::WriteId;

struct State {
    visible: Values,
    /// The active reads that have taken effect, by return time, sorted.
    placed_reads: SmallVec<Tick, 4>,
}

impl PossibleState for State {
    fn subsumes(&self, other: &State) -> bool {
        self.visible == other.visible && other.placed_reads.iter().all(|read| contains(&self.placed_reads, read))
    }
}

fn contains<T: Ord>(sorted: &[T], item: &T) -> bool {
    sorted.binary_search(item).is_ok()
}

fn overlap(left: &[WriteId], right: &[WriteId]) -> bool {
    left.iter().any(|id| contains(right, id))
}

fn difference(left: &[WriteId], right: &[WriteId]) -> Values {
    left.iter().copied().filter(|id| !contains(right, id)).collect()
}

/// Returns whether `call` is a write that has taken effect if `visible` are the siblings.
fn is_applied(call: &Call, visible: &[WriteId]) -> bool {
    match call {
        Call::Read(_) => false,
        Call::Put { id, .. } => contains(visible, id),
        Call::Delete { replaces, .. } => !overlap(replaces, visible),
    }
}

/// Returns the siblings after `call`, or `None` if it is not a write.
fn apply(call: &Call, visible: &[WriteId]) -> Option<Values> {
    match call {
        Call::Read(_) => None,
        Call::Put { id, replaces } => {
            let mut next = difference(visible, replaces);
            next.insert(next.partition_point(|other| other < id), *id);
            Some(next)
        }
        Call::Delete { replaces, .. } => Some(difference(visible, replaces)),
    }
}

/// The operations that may take effect before the current return.
#[derive(Default)]
struct Candidates<'a> {
    /// The return time and result of each read.
    reads: SmallVec<(Tick, &'a Values), 8>,
    /// The ID and context of each put, sorted by ID.
    puts: SmallVec<(WriteId, &'a Values), 8>,
    /// The context of each delete.
    deletes: SmallVec<&'a Values, 8>,
}

impl<'a> Candidates<'a> {
    fn new(active: &'a [Operation], open_deletes: &'a [Values]) -> Candidates<'a> {
        let mut candidates = Candidates { deletes: open_deletes.iter().collect(), ..Candidates::default() };
        for operation in active {
            match &operation.call {
                Call::Read(values) => candidates.reads.extend(operation.returned.map(|returned| (returned, values))),
                Call::Put { id, replaces } => candidates.puts.push((*id, replaces)),
                Call::Delete { replaces, .. } => candidates.deletes.push(replaces),
            }
        }
        candidates.puts.sort_unstable_by_key(|(id, _)| *id);
        candidates
    }

    /// Returns a key that grows with every change of the siblings, since each adds a put or only removes values.
    fn progress(&self, visible: &[WriteId]) -> (usize, Reverse<usize>) {
        (self.puts.iter().filter(|(id, _)| contains(visible, id)).count(), Reverse(visible.len()))
    }

    /// Returns whether some writes turn the siblings `from` into `to`.
    fn can_change(&self, from: &[WriteId], to: &[WriteId]) -> bool {
        let mut contexts: SmallVec<&Values, 8> = SmallVec::new();
        for added in to.iter().filter(|id| !contains(from, id)) {
            match self.puts.binary_search_by_key(added, |(id, _)| *id) {
                Ok(index) if !overlap(self.puts[index].1, to) => contexts.push(self.puts[index].1),
                Ok(_) | Err(_) => return false,
            }
        }
        contexts.extend(self.deletes.iter().copied().filter(|context| !overlap(context, to)));
        from.iter().all(|id| contains(to, id) || contexts.iter().any(|context| contains(context, id)))
    }

    /// Places the reads that return exactly the visible siblings. Doing so at once never rules out a linearization.
    fn place_matching_reads(&self, state: &mut State) {
        for (read, values) in &self.reads {
            if let Err(index) = state.placed_reads.binary_search(read)
                && **values == state.visible
            {
                state.placed_reads.insert(index, *read);
            }
        }
    }

    /// Returns `state` with other siblings, or `None` if that removes a value that an unplaced read has yet to return.
    fn change(&self, state: &State, visible: Values) -> Option<State> {
        let removed = difference(&state.visible, &visible);
        if self.reads.iter().any(|(read, values)| overlap(&removed, values) && !contains(&state.placed_reads, read)) {
            return None;
        }
        let mut next = State { visible, placed_reads: state.placed_reads.clone() };
        self.place_matching_reads(&mut next);
        Some(next)
    }
}

pub(super) struct SiblingStates {
    states: Vec<State>,
    /// The distinct contexts of the open deletes that can still remove a sibling.
    open_deletes: Vec<Values>,
}

impl SiblingStates {
    pub(super) fn new(initial: Option<WriteId>) -> SiblingStates {
        let state = State { visible: initial.into_iter().collect(), placed_reads: SmallVec::new() };
        SiblingStates { states: vec![state], open_deletes: Vec::new() }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.states.is_empty()
    }

    pub(super) fn on_invoked(&mut self, operation: &Operation) {
        if let Call::Delete { replaces, .. } = &operation.call
            && operation.returned.is_none()
            && !self.open_deletes.contains(replaces)
        {
            self.open_deletes.push(replaces.clone());
        }
    }

    /// Keeps the states in which `returning`, one of the `active` operations, has taken effect by `now`.
    pub(super) fn on_returned(
        &mut self,
        now: Tick,
        returning: &Operation,
        active: &[Operation],
        budget: &mut Budget,
    ) -> Result<(), BudgetExceeded> {
        self.states =
            search(std::mem::take(&mut self.states), now, &returning.call, active, &self.open_deletes, budget)?;
        self.open_deletes.retain(|context| self.states.iter().any(|state| overlap(context, &state.visible)));
        Ok(())
    }
}

/// Returns the states that `starts` reach by placing any reads and then `call`, which returns at `now`.
fn search(
    starts: Vec<State>,
    now: Tick,
    call: &Call,
    active: &[Operation],
    open_deletes: &[Values],
    budget: &mut Budget,
) -> Result<Vec<State>, BudgetExceeded> {
    let candidates = Candidates::new(active, open_deletes);
    let mut ends = Vec::new();
    // States are expanded in order of progress, so that all that could subsume a state are known before its turn.
    let mut unexpanded: BTreeMap<_, Vec<State>> = BTreeMap::new();
    let mut reached = starts;
    for state in &mut reached {
        candidates.place_matching_reads(state);
    }

    loop {
        for mut state in reached.drain(..) {
            if is_applied(call, &state.visible) || contains(&state.placed_reads, &now) {
                state.placed_reads.retain(|read| *read != now);
                states::insert(&mut ends, state, budget)?;
            } else {
                states::insert(unexpanded.entry(candidates.progress(&state.visible)).or_default(), state, budget)?;
            }
        }
        let Some((_, level)) = unexpanded.pop_first() else { return Ok(ends) };

        for state in level {
            reached.extend(apply(call, &state.visible).and_then(|visible| candidates.change(&state, visible)));
            for &(read, values) in &candidates.reads {
                // A read that follows the returning write can be placed later.
                if contains(&state.placed_reads, &read) || is_applied(call, values) {
                    continue;
                }
                budget.spend(1)?;
                if candidates.can_change(&state.visible, values) {
                    reached.extend(candidates.change(&state, values.clone()));
                }
            }
        }
    }
}
