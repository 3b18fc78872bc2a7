//! Consistency checkers for operation histories: linearizability, and regularity of registers.
//!
//! A history is a list of operations with their invocation and return times. The checkers know nothing about clusters
//! or files. The caller splits a history by key, since linearizability is local: a history is linearizable if and only
//! if each key's subhistory is (Herlihy and Wing 1990).

pub mod models;
pub mod regular;
pub mod search;
mod visited;
pub mod widening;

use std::collections::BTreeMap;
use std::hash::Hash;

pub use search::check;

/// An operation as observed by its client. Times are integers in any unit, such as nanoseconds or log lines.
///
/// An operation precedes another if it returned before the other was invoked.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Operation<I> {
    /// The invocation time.
    pub invoked: u64,
    /// The return time, or `None` if the outcome is unknown. Such an *open* operation may take effect at any time from
    /// `invoked` on, or never.
    pub returned: Option<u64>,
    /// The request and its response.
    pub input: I,
}

impl<I> Operation<I> {
    /// Creates a completed operation.
    pub fn new(invoked: u64, returned: u64, input: I) -> Operation<I> {
        Operation { invoked, returned: Some(returned), input }
    }

    /// Creates an operation with an unknown outcome.
    pub fn open(invoked: u64, input: I) -> Operation<I> {
        Operation { invoked, returned: None, input }
    }

    /// Returns whether this operation precedes `other`.
    pub fn is_before(&self, other: &Operation<I>) -> bool {
        self.returned.is_some_and(|returned| returned < other.invoked)
    }
}

/// The sequential specification of an object.
pub trait Model {
    /// The complete state of the object.
    type State: Clone + Ord + Hash;
    /// A request together with its response.
    type Input;
    /// Returns the initial state.
    fn initial(&self) -> Self::State;
    /// Returns the state after applying `input`, or `None` if the object could not have given that response.
    fn step(&self, state: &Self::State, input: &Self::Input) -> Option<Self::State>;
    /// Returns whether the operation is read-only in every state. A write of the current value does not qualify,
    /// because it would change the state elsewhere in the order.
    fn observes(&self, input: &Self::Input) -> bool;
}

/// The verdict on a history.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum HistoryVerdict {
    /// The history is linearizable.
    Legal,
    /// The history is not linearizable.
    Illegal {
        /// Index of the first operation that cannot be linearized: the history is legal until just before its return.
        witness: usize,
        /// Indices of related operations: the last linearized one that changed the state, and concurrent ones that
        /// could not be linearized either.
        involved: Vec<usize>,
    },
    /// The search exceeded its budget.
    Undecided {
        /// The number of configurations visited.
        states: u64,
    },
}

/// The verdict on a key.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum KeyVerdict {
    /// The key's history is linearizable.
    Legal,
    /// The key's history is not linearizable.
    Illegal {
        /// The caller's ID for the first operation that cannot be linearized.
        witness: u64,
    },
    /// The check exceeded its budget, or a write appeared too late to be ordered.
    Undecided,
}

impl HistoryVerdict {
    /// Returns whether the history is linearizable.
    pub fn is_legal(&self) -> bool {
        *self == HistoryVerdict::Legal
    }
}

/// Splits a history by key, preserving order. Each operation is paired with its index in the full history.
pub fn by_key<K: Ord, I: Clone>(
    history: &[Operation<I>],
    key: impl Fn(&I) -> K,
) -> BTreeMap<K, Vec<(usize, Operation<I>)>> {
    let mut subhistories: BTreeMap<K, Vec<(usize, Operation<I>)>> = BTreeMap::new();
    for (index, operation) in history.iter().enumerate() {
        subhistories.entry(key(&operation.input)).or_default().push((index, operation.clone()));
    }
    subhistories
}
