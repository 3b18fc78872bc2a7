//! Whether a history of operations could have come from one object: linearizability, and regularity of registers.
//!
//! A history is a list of operations with the instants at which they were invoked and returned. A checker knows nothing
//! of clusters, keys and files. The caller splits a history by key, since linearizability is local: a history is
//! linearizable if and only if the part of each key is (Herlihy and Wing 1990).

pub mod models;
pub mod online;
pub mod regular;
pub mod search;
mod visited;
pub mod widening;

use std::collections::BTreeMap;
use std::hash::Hash;

pub use search::check;

/// An operation as its client saw it. Instants are whole numbers of any unit: nanoseconds, or lines of a log.
///
/// An operation precedes another if it returned before the other was invoked.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Operation<I> {
    /// When it was invoked.
    pub invoked: u64,
    /// When it returned. `None` if its outcome is unknown: it may take effect at any time from `invoked` on, or never.
    pub returned: Option<u64>,
    /// The request and its answer.
    pub input: I,
}

impl<I> Operation<I> {
    /// An operation that has returned.
    pub fn new(invoked: u64, returned: u64, input: I) -> Operation<I> {
        Operation { invoked, returned: Some(returned), input }
    }

    /// An operation of unknown outcome.
    pub fn open(invoked: u64, input: I) -> Operation<I> {
        Operation { invoked, returned: None, input }
    }

    /// Whether this operation precedes the other.
    pub fn is_before(&self, other: &Operation<I>) -> bool {
        self.returned.is_some_and(|returned| returned < other.invoked)
    }
}

/// The sequential specification of an object.
pub trait Model {
    /// All that the object remembers.
    type State: Clone + Ord + Hash;
    /// An operation with its answer.
    type Input;
    /// The initial state.
    fn initial(&self) -> Self::State;
    /// The state after an operation; `None` if the object would not have given that answer.
    fn step(&self, state: &Self::State, input: &Self::Input) -> Option<Self::State>;
    /// Whether the operation never changes any state, as a read. A write of the current value does not qualify: placed
    /// elsewhere in the order it would change the state.
    fn observes(&self, input: &Self::Input) -> bool;
}

/// The verdict on a history.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum HistoryVerdict {
    /// The operations fit into one order.
    Legal,
    /// The operations fit into no order.
    Illegal {
        /// Index of the first operation that cannot be placed: the history is legal until just before its return.
        witness: usize,
        /// Indexes of related operations: the last one placed that changed the state, and concurrent ones that could
        /// not be placed either.
        involved: Vec<usize>,
    },
    /// The search was cut off.
    Undecided {
        /// Configurations that the search visited.
        states: u64,
    },
}

impl HistoryVerdict {
    /// Whether the operations fit into one order.
    pub fn is_legal(&self) -> bool {
        *self == HistoryVerdict::Legal
    }
}

/// Splits a history by key in the order of operations, each with its index in the whole history.
pub fn by_key<K: Ord, I: Clone>(
    history: &[Operation<I>],
    key: impl Fn(&I) -> K,
) -> BTreeMap<K, Vec<(usize, Operation<I>)>> {
    let mut parts: BTreeMap<K, Vec<(usize, Operation<I>)>> = BTreeMap::new();
    for (place, operation) in history.iter().enumerate() {
        parts.entry(key(&operation.input)).or_default().push((place, operation.clone()));
    }
    parts
}
