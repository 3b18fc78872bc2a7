//! Searches for a linearization (Wing and Gong 1993, with Lowe's 2017 memoisation of configurations).
//!
//! The search *places* (linearizes) one operation at a time. An operation may come next if no unplaced operation
//! returned before it was invoked. A configuration is the set of placed operations plus the object's state, and is
//! explored at most once. Three exact optimisations keep the number of configurations small:
//!
//! - A read-only operation is placed as soon as it is legal, without branching, because any valid order can be
//!   rearranged to start with it.
//! - An open operation (one with an unknown outcome) need not be placed, so a configuration that has placed fewer of
//!   them subsumes one that has placed more (see `visited`).
//! - The placed set is identified by a prefix and a window after it, whose width depends on how far operations overlap.

use smallvec::SmallVec;

use super::visited::VisitedSet;
use super::{HistoryVerdict, Model, Operation};
use crate::kernel::mutant::{self, Mutant};

/// The maximum number of related operations reported with the witness.
const MAX_INVOLVED: usize = 8;

/// A starting point of a search: the placed open operations and the object's state.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Configuration<S> {
    /// Sorted history indices of the open operations that have been placed.
    pub placed: Vec<usize>,
    /// The state of the object.
    pub state: S,
}

/// Checks whether `history` is linearizable, visiting at most `budget` configurations.
pub fn check<M: Model>(model: &M, history: &[Operation<M::Input>], budget: u64) -> HistoryVerdict {
    let start = Configuration { placed: Vec::new(), state: model.initial() };
    Search::new(model, history, budget).verdict(&[start])
}

struct Search<'a, M: Model> {
    model: &'a M,
    history: &'a [Operation<M::Input>],
    budget: u64,
    /// History indices of the completed operations, in invocation order.
    closed: Vec<usize>,
    /// History indices of the open operations, in invocation order.
    open: Vec<usize>,
    visited: VisitedSet,
    states: u64,
    current: SearchState<M::State>,
    /// Scratch buffer for the operations eligible to be placed next.
    eligible: Vec<usize>,
    /// The latest return time that any partial linearization has reached, with its operation and related ones.
    furthest: Option<(u64, usize, SmallVec<usize, MAX_INVOLVED>)>,
}

/// The current configuration of the search.
struct SearchState<S> {
    /// Bit set of the placed entries of `closed`.
    placed: Vec<u64>,
    /// All entries of `closed` before this index are placed.
    low: usize,
    /// No entry of `closed` at or after this index is placed.
    high: usize,
    /// Bit set of the placed entries of `open`.
    open: Vec<u64>,
    state: S,
    /// The last operation that changed the state.
    last_writer: Option<usize>,
}

/// An operation that can be placed next.
struct Candidate<S> {
    /// The operation's index in the concatenation of `closed` and `open`.
    op_index: usize,
    /// The state after the operation.
    state: S,
}

/// A list of candidates, which nearly always has length one.
type Candidates<S> = SmallVec<Candidate<S>, 1>;

/// A backtracking frame: a placed operation and the configuration before it.
struct Frame<S> {
    op_index: usize,
    low: usize,
    high: usize,
    state: S,
    last_writer: Option<usize>,
    /// The candidates not yet tried at this depth.
    alternatives: Candidates<S>,
}

/// Why a search stopped.
enum StopReason {
    /// All completed operations are placed, and the caller asked to stop.
    Placed,
    /// Every candidate was tried.
    Exhausted,
    /// The budget is spent.
    BudgetExceeded,
}

impl<'a, M: Model> Search<'a, M> {
    /// Creates a search that visits at most `budget` configurations.
    fn new(model: &'a M, history: &'a [Operation<M::Input>], budget: u64) -> Search<'a, M> {
        let mut closed: Vec<usize> = (0..history.len()).filter(|&i| history[i].returned.is_some()).collect();
        let mut open: Vec<usize> = (0..history.len()).filter(|&i| history[i].returned.is_none()).collect();
        if mutant::is(Mutant::TIMED_OUT_WRITE_IS_FAILED) {
            open.clear();
        }
        closed.sort_by_key(|&i| (history[i].invoked, i));
        open.sort_by_key(|&i| (history[i].invoked, i));
        let current = SearchState {
            placed: vec![0; closed.len().div_ceil(64)],
            low: 0,
            high: 0,
            open: vec![0; open.len().div_ceil(64)],
            state: model.initial(),
            last_writer: None,
        };
        let visited = VisitedSet::new(current.open.len());
        Search {
            model,
            history,
            budget,
            closed,
            open,
            visited,
            states: 0,
            current,
            eligible: Vec::new(),
            furthest: None,
        }
    }

    /// Returns whether the history is linearizable from any of `starts`.
    fn verdict(mut self, starts: &[Configuration<M::State>]) -> HistoryVerdict {
        for start in starts {
            match self.run(start) {
                StopReason::Placed => return HistoryVerdict::Legal,
                StopReason::BudgetExceeded => return HistoryVerdict::Undecided { states: self.states },
                StopReason::Exhausted => {}
            }
        }
        let (_, witness, involved) = self.furthest.expect("a failed search records the operation that blocked it");
        HistoryVerdict::Illegal { witness, involved: involved.into_vec() }
    }

    fn run(&mut self, start: &Configuration<M::State>) -> StopReason {
        self.current.placed.fill(0);
        self.current.low = 0;
        self.current.high = 0;
        self.current.last_writer = None;
        self.current.open.fill(0);
        self.current.state = start.state.clone();
        for (op_index, history_index) in self.open.iter().enumerate() {
            if start.placed.binary_search(history_index).is_ok() {
                set_bit(&mut self.current.open, op_index);
            }
        }
        let mut stack: Vec<Frame<M::State>> = Vec::new();
        if !self.mark_visited() {
            return StopReason::Exhausted;
        }
        loop {
            if self.current.low >= self.closed.len() {
                return StopReason::Placed;
            }
            let mut candidates = self.next_candidates();
            // Try the next candidate, backtracking to the most recent frame that has one.
            loop {
                let Some(candidate) = candidates.pop() else {
                    let Some(frame) = stack.pop() else { return StopReason::Exhausted };
                    candidates = self.backtrack(frame);
                    continue;
                };
                let frame = self.place(candidate, candidates);
                if self.states == self.budget {
                    return StopReason::BudgetExceeded;
                }
                if self.mark_visited() {
                    stack.push(frame);
                    break;
                }
                candidates = self.backtrack(frame);
            }
        }
    }

    /// Marks the current configuration as visited. Returns `false` if it need not be explored.
    fn mark_visited(&mut self) -> bool {
        self.states += 1;
        let current = &self.current;
        // `low`, the window up to `high` and the state identify the configuration, apart from its open operations.
        let window =
            if current.high > current.low { &current.placed[current.low / 64..current.high.div_ceil(64)] } else { &[] };
        self.visited.insert(&(current.low as u64, window, &current.state), &current.open)
    }

    /// Returns the operations that can be placed next, with their resulting states. The last is tried first.
    fn next_candidates(&mut self) -> Candidates<M::State> {
        let mut eligible = std::mem::take(&mut self.eligible);
        let first = self.collect_eligible(&mut eligible);
        self.record_furthest(first, &eligible);
        let candidates = self.legal_candidates(&eligible);
        self.eligible = eligible;
        candidates
    }

    fn legal_candidates(&self, eligible: &[usize]) -> Candidates<M::State> {
        let mut candidates = Candidates::new();
        for &op_index in eligible {
            let history_index = self.to_history_index(op_index);
            let Some(state) = self.model.step(&self.current.state, &self.history[history_index].input) else {
                continue;
            };
            let is_open = op_index >= self.closed.len();
            if !is_open && self.model.observes(&self.history[history_index].input) {
                // A legal read-only operation makes all other candidates redundant.
                return SmallVec::from([Candidate { op_index, state }]);
            }
            // An open operation is optional, so defer it if it has no effect here.
            if !is_open || state != self.current.state {
                candidates.push(Candidate { op_index, state });
            }
        }
        candidates
    }

    /// Returns the unplaced operation that returns first, and fills `eligible` with the unplaced operations invoked by
    /// then. Only these may be placed next.
    fn collect_eligible(&self, eligible: &mut Vec<usize>) -> usize {
        let current = &self.current;
        let mut first_return = u64::MAX;
        let mut first = current.low;
        eligible.clear();
        for op_index in current.low..self.closed.len() {
            let operation = &self.history[self.closed[op_index]];
            if operation.invoked > first_return {
                break;
            }
            if !is_bit_set(&current.placed, op_index) {
                eligible.push(op_index);
                let returned = operation.returned.expect("closed operations have a return time");
                if returned < first_return {
                    first_return = returned;
                    first = op_index;
                }
            }
        }
        let open = self.open.iter().take_while(|&&history_index| self.history[history_index].invoked <= first_return);
        let open = open.enumerate().filter(|(op_index, _)| !is_bit_set(&current.open, *op_index));
        eligible.extend(open.map(|(op_index, _)| self.closed.len() + op_index));
        eligible.reverse();
        first
    }

    /// Records the latest return that any partial linearization reaches, and the operations that block it.
    fn record_furthest(&mut self, first: usize, eligible: &[usize]) {
        let first = self.closed[first];
        let first_return = self.history[first].returned.expect("closed operations have a return time");
        if self.furthest.as_ref().is_some_and(|(furthest, ..)| first_return <= *furthest) {
            return;
        }
        let mut involved: SmallVec<usize, MAX_INVOLVED> = self.current.last_writer.into_iter().collect();
        let concurrent = eligible
            .iter()
            .rev()
            .map(|&op_index| self.to_history_index(op_index))
            .filter(|&history_index| history_index != first);
        involved.extend(concurrent.take(MAX_INVOLVED - involved.len()));
        self.furthest = Some((first_return, first, involved));
    }

    /// Converts an index into the concatenation of `closed` and `open` to a history index.
    fn to_history_index(&self, op_index: usize) -> usize {
        self.closed.get(op_index).copied().unwrap_or_else(|| self.open[op_index - self.closed.len()])
    }

    fn place(&mut self, candidate: Candidate<M::State>, alternatives: Candidates<M::State>) -> Frame<M::State> {
        let history_index = self.to_history_index(candidate.op_index);
        let current = &mut self.current;
        let closed_count = self.closed.len();
        let last_writer = if candidate.state == current.state { current.last_writer } else { Some(history_index) };
        let frame = Frame {
            op_index: candidate.op_index,
            low: current.low,
            high: current.high,
            state: std::mem::replace(&mut current.state, candidate.state),
            last_writer: std::mem::replace(&mut current.last_writer, last_writer),
            alternatives,
        };
        if candidate.op_index >= closed_count {
            set_bit(&mut current.open, candidate.op_index - closed_count);
        } else {
            set_bit(&mut current.placed, candidate.op_index);
            current.high = current.high.max(candidate.op_index + 1);
            while current.low < closed_count && is_bit_set(&current.placed, current.low) {
                current.low += 1;
            }
        }
        frame
    }

    /// Undoes a placement and returns its untried alternatives.
    fn backtrack(&mut self, frame: Frame<M::State>) -> Candidates<M::State> {
        let current = &mut self.current;
        if frame.op_index >= self.closed.len() {
            clear_bit(&mut current.open, frame.op_index - self.closed.len());
        } else {
            clear_bit(&mut current.placed, frame.op_index);
        }
        current.low = frame.low;
        current.high = frame.high;
        current.state = frame.state;
        current.last_writer = frame.last_writer;
        frame.alternatives
    }
}

fn set_bit(bits: &mut [u64], index: usize) {
    bits[index / 64] |= 1 << (index % 64);
}

fn clear_bit(bits: &mut [u64], index: usize) {
    bits[index / 64] &= !(1 << (index % 64));
}

fn is_bit_set(bits: &[u64], index: usize) -> bool {
    bits[index / 64] >> (index % 64) & 1 == 1
}
