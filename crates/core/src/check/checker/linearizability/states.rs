//! Sets of possible states, and the budget that limits the work on them.

/// The budget for one operation is spent.
pub(super) struct BudgetExceeded;

/// The number of states that may still be visited for the current operation.
pub(super) struct Budget(pub u64);

impl Budget {
    pub(super) fn spend(&mut self, states: usize) -> Result<(), BudgetExceeded> {
        self.0 = self.0.checked_sub(states as u64).ok_or(BudgetExceeded)?;
        Ok(())
    }
}

/// A state in which a linearization of the operations so far may have left a key.
pub(super) trait PossibleState {
    /// Returns whether this state allows every continuation of the history that `other` allows.
    fn subsumes(&self, other: &Self) -> bool;
}

/// Adds a state to a list in which no state subsumes another.
pub(super) fn insert<S: PossibleState>(
    states: &mut Vec<S>,
    state: S,
    budget: &mut Budget,
) -> Result<(), BudgetExceeded> {
    budget.spend(1 + states.len())?;
    if !states.iter().any(|other| other.subsumes(&state)) {
        states.retain(|other| !state.subsumes(other));
        states.push(state);
    }
    Ok(())
}
