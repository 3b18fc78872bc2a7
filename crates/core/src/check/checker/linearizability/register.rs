//! The possible states of a last-write-wins register.
//!
//! A write is linearized as late as possible. When it returns, it either takes effect now, or is *hidden*: it took
//! effect just before the latest write, which overwrote it. A put can be hidden only if it and all its reads were
//! invoked by then. Without deletes there is thus at most one state per concurrent put, and no search; this is the zone
//! test of [`crate::check::linear::widening`], applied online.
//!
//! An empty read does not say which delete it saw. It uses the eligible delete that must take effect soonest, since
//! that leaves the most choices for later reads.

use smallvec::SmallVec;

use super::operation::{Call, Operation, Tick};
use super::states::{self, Budget, BudgetExceeded, PossibleState};
use crate::kernel::map::Map;
use crate::version::WriteId;

#[derive(Clone, Default)]
struct State {
    value: Option<WriteId>,
    /// When the latest write took effect.
    written_at: Tick,
    /// When the register was last empty, up to `written_at`.
    empty_at: Tick,
    /// The active deletes that have taken effect, by return time.
    used_deletes: SmallVec<Tick, 2>,
    /// The number of open deletes that have taken effect. They are interchangeable once invoked.
    used_open_deletes: u64,
    /// The number of open deletes that were invoked before `written_at`.
    eligible_open_deletes: u64,
}

impl PossibleState for State {
    fn subsumes(&self, other: &State) -> bool {
        self.value == other.value
            && self.written_at >= other.written_at
            && self.empty_at >= other.empty_at
            && self.used_open_deletes <= other.used_open_deletes
            && self.used_deletes.iter().all(|delete| other.used_deletes.contains(delete))
    }
}

impl State {
    /// Returns the state after a write at `now`, by when `open_deletes` open deletes have been invoked.
    fn after_write(&self, value: Option<WriteId>, now: Tick, open_deletes: u64) -> State {
        let empty_at = if self.value.is_none() || value.is_none() { now } else { self.empty_at };
        State { value, written_at: now, empty_at, eligible_open_deletes: open_deletes, ..self.clone() }
    }

    /// Lets a delete take effect at `written_at`. Returns `false` if none is left that was invoked by then.
    fn use_delete(&mut self, active: &[Operation]) -> bool {
        let eligible = active
            .iter()
            .filter(|operation| matches!(operation.call, Call::Delete { .. }) && operation.invoked < self.written_at);
        let unused = eligible.filter_map(|delete| delete.returned).filter(|id| !self.used_deletes.contains(id));
        match unused.min() {
            Some(delete) => self.used_deletes.push(delete),
            None if self.used_open_deletes < self.eligible_open_deletes => self.used_open_deletes += 1,
            None => return false,
        }
        self.empty_at = self.written_at;
        true
    }
}

pub(super) struct RegisterStates {
    states: Vec<State>,
    /// For each put that has yet to return, the latest invocation among the put and its reads so far.
    last_invocations: Map<WriteId, Tick>,
    /// The number of open deletes invoked so far.
    open_deletes: u64,
}

impl RegisterStates {
    pub(super) fn new(initial: Option<WriteId>) -> RegisterStates {
        let state = State { value: initial, ..State::default() };
        RegisterStates { states: vec![state], last_invocations: Map::default(), open_deletes: 0 }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.states.is_empty()
    }

    /// Announces a put. This must precede the invocation of its reads, which may be earlier than its own.
    pub(super) fn expect_put(&mut self, id: WriteId, invoked: Tick) {
        self.last_invocations.insert(id, invoked);
    }

    pub(super) fn on_invoked(&mut self, operation: &Operation) {
        match &operation.call {
            Call::Read(values) => match values[..] {
                [] => {}
                [value] => match self.last_invocations.get_mut(&value) {
                    Some(last) => *last = operation.invoked.max(*last),
                    // The put has taken effect, and an overwritten value never comes back.
                    None => self.states.retain(|state| state.value == Some(value)),
                },
                _ => self.states.clear(),
            },
            Call::Delete { .. } if operation.returned.is_none() => self.open_deletes += 1,
            Call::Put { .. } | Call::Delete { .. } => {}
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
        match &returning.call {
            Call::Put { id, .. } => self.place_put(*id, now, budget),
            Call::Delete { .. } => self.place_delete(returning.invoked, now, budget),
            Call::Read(values) if values.is_empty() => self.place_empty_read(returning.invoked, now, active, budget),
            Call::Read(_) => Ok(()),
        }
    }

    fn place_put(&mut self, id: WriteId, now: Tick, budget: &mut Budget) -> Result<(), BudgetExceeded> {
        let last_invocation = self.last_invocations.remove(&id).expect("a put is announced before it returns");
        let mut written = Vec::new();
        for state in &self.states {
            states::insert(&mut written, state.after_write(Some(id), now, self.open_deletes), budget)?;
        }
        self.states.retain(|state| last_invocation < state.written_at);
        self.states.append(&mut written);
        Ok(())
    }

    fn place_delete(&mut self, invoked: Tick, now: Tick, budget: &mut Budget) -> Result<(), BudgetExceeded> {
        for mut state in std::mem::take(&mut self.states) {
            if state.used_deletes.contains(&now) {
                state.used_deletes.retain(|delete| *delete != now);
                states::insert(&mut self.states, state, budget)?;
                continue;
            }
            states::insert(&mut self.states, state.after_write(None, now, self.open_deletes), budget)?;
            if invoked < state.written_at {
                states::insert(&mut self.states, State { empty_at: state.written_at, ..state }, budget)?;
            }
        }
        Ok(())
    }

    fn place_empty_read(
        &mut self,
        invoked: Tick,
        now: Tick,
        active: &[Operation],
        budget: &mut Budget,
    ) -> Result<(), BudgetExceeded> {
        let was_empty = |state: &State| state.value.is_none() || invoked < state.empty_at;
        let unexplained: Vec<State> = self.states.extract_if(.., |state| !was_empty(state)).collect();
        for mut state in unexplained {
            let mut deleted = state.after_write(None, now, self.open_deletes);
            if deleted.use_delete(active) {
                states::insert(&mut self.states, deleted, budget)?;
            }
            if invoked < state.written_at && state.use_delete(active) {
                states::insert(&mut self.states, state, budget)?;
            }
        }
        Ok(())
    }
}
