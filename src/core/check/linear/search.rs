//! The search for a linearization (Wing and Gong 1993, with the memoization of configurations by Lowe 2017).
//!
//! Operations are placed one after another. An operation may come next if no other unplaced one returned before it was
//! invoked. A configuration is the set of placed operations and the state of the object; none is visited twice. Three
//! optimizations keep the number of configurations small, and all are exact:
//!
//! - An operation that never changes a state, such as a read, is placed as soon as it fits, without alternatives: in any
//!   order it can be moved to the front.
//! - An operation of unknown outcome need not be placed, so a configuration with fewer of them covers one with more (see
//!   `seen`).
//! - Placed operations are kept as a prefix and a window after it, which is as wide as operations overlap.

use smallvec::{SmallVec, smallvec};

use super::visited::VisitedSet;
use super::{HistoryVerdict, Model, Operation};
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::sort;

/// How many related operations are reported beside the witness.
const INVOLVED: usize = 8;

/// The maximum number of final configurations from which a search continues.
const ENDS: usize = 256;

/// The start or end of a search: the operations of unknown outcome that have been placed, and the state.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Configuration<S> {
    /// Indexes of the operations of unknown outcome that have been placed, sorted.
    pub placed: Vec<usize>,
    /// The state of the object.
    pub state: S,
}

/// Judges a history, visiting no more than `budget` configurations.
pub fn check<M: Model>(model: &M, history: &[Operation<M::Input>], budget: u64) -> HistoryVerdict {
    let start = Configuration { placed: Vec::new(), state: model.initial() };
    Search::new(model, history, budget).verdict(&[start])
}

pub(crate) struct Search<'a, M: Model> {
    model: &'a M,
    history: &'a [Operation<M::Input>],
    budget: u64,
    /// Indexes of the operations that returned, by invocation.
    closed: Vec<usize>,
    /// Indexes of those of unknown outcome, by invocation.
    open: Vec<usize>,
    seen: VisitedSet,
    states: u64,
    now: Current<M::State>,
    /// The operations that could be placed next, for the last configuration.
    unplaced: Vec<usize>,
    /// The latest return that an order has reached, with its operation and the related ones.
    furthest: Option<(u64, usize, SmallVec<[usize; INVOLVED]>)>,
}

/// The current configuration of the search.
struct Current<S> {
    /// A bit for each of `closed` that is placed.
    placed: Vec<u64>,
    /// All of `closed` before this one are placed.
    low: usize,
    /// None of `closed` from this one on is placed.
    high: usize,
    /// A bit for each of `open` that is placed.
    open: Vec<u64>,
    state: S,
    /// The last operation that changed the state.
    writer: Option<usize>,
}

/// An operation that can be placed next.
struct Candidate<S> {
    /// The index in `closed`; for one in `open`, its index there plus the length of `closed`.
    number: usize,
    /// The state after the operation.
    state: S,
}

/// Nearly always there is one.
type Candidates<S> = SmallVec<[Candidate<S>; 1]>;

/// A placed operation, with the configuration before it.
struct Frame<S> {
    number: usize,
    low: usize,
    high: usize,
    state: S,
    writer: Option<usize>,
    /// The alternatives to it.
    others: Candidates<S>,
}

/// Why a search stopped.
enum Stopped {
    /// All operations are placed.
    Placed,
    /// Every candidate was tried.
    Exhausted,
    /// The budget is spent.
    CutOff,
}

impl<'a, M: Model> Search<'a, M> {
    /// A new search.
    pub fn new(model: &'a M, history: &'a [Operation<M::Input>], budget: u64) -> Search<'a, M> {
        let mut closed: Vec<usize> = (0..history.len()).filter(|&i| history[i].returned.is_some()).collect();
        let mut open: Vec<usize> = (0..history.len()).filter(|&i| history[i].returned.is_none()).collect();
        if mutant::is(Mutant::TIMED_OUT_WRITE_IS_FAILED) {
            open.clear();
        }
        sort::by_key(&mut closed, |&i| (history[i].invoked, i));
        sort::by_key(&mut open, |&i| (history[i].invoked, i));
        let now = Current {
            placed: vec![0; closed.len().div_ceil(64)],
            low: 0,
            high: 0,
            open: vec![0; open.len().div_ceil(64)],
            state: model.initial(),
            writer: None,
        };
        let seen = VisitedSet::new(now.open.len());
        Search { model, history, budget, closed, open, seen, states: 0, now, unplaced: Vec::new(), furthest: None }
    }

    /// Whether an order exists from one of these configurations.
    pub fn verdict(mut self, starts: &[Configuration<M::State>]) -> HistoryVerdict {
        for start in starts {
            match self.run(start, &mut |_| true) {
                Stopped::Placed => return HistoryVerdict::Legal,
                Stopped::CutOff => return HistoryVerdict::Undecided { states: self.states },
                Stopped::Exhausted => {}
            }
        }
        let (_, witness, involved) = self.furthest.expect("what cannot be placed returned");
        HistoryVerdict::Illegal { witness, involved: involved.into_vec() }
    }

    /// All configurations in which every operation that returned is placed, without those that another covers. `None`
    /// if the budget does not suffice, or there are too many. Empty if there is no order.
    pub fn final_configurations(mut self, starts: &[Configuration<M::State>]) -> Option<Vec<Configuration<M::State>>> {
        let mut ends = Vec::new();
        for start in starts {
            let end = self.run(start, &mut |end| {
                ends.push(end);
                ends.len() > ENDS
            });
            if !matches!(end, Stopped::Exhausted) {
                return None;
            }
        }
        sort::ascending(&mut ends);
        let covered = |left: &Configuration<M::State>, right: &Configuration<M::State>| {
            left != right
                && left.state == right.state
                && right.placed.iter().all(|place| left.placed.binary_search(place).is_ok())
        };
        let keep: Vec<bool> = ends.iter().map(|end| !ends.iter().any(|other| covered(end, other))).collect();
        let mut keep = keep.into_iter();
        ends.retain(|_| keep.next().expect("one for each"));
        ends.dedup();
        Some(ends)
    }

    fn run(
        &mut self,
        start: &Configuration<M::State>,
        found: &mut dyn FnMut(Configuration<M::State>) -> bool,
    ) -> Stopped {
        self.now.placed.fill(0);
        self.now.low = 0;
        self.now.high = 0;
        self.now.writer = None;
        self.now.open.fill(0);
        self.now.state = start.state.clone();
        for (number, place) in self.open.iter().enumerate() {
            if start.placed.binary_search(place).is_ok() {
                set(&mut self.now.open, number);
            }
        }
        let mut stack: Vec<Frame<M::State>> = Vec::new();
        if !self.enter() {
            return Stopped::Exhausted;
        }
        loop {
            let mut ways = Candidates::new();
            if self.now.low < self.closed.len() {
                ways = self.ways();
            } else if found(self.configuration()) {
                return Stopped::Placed;
            }
            // The next candidate here, or at the latest step that has another.
            loop {
                let Some(way) = ways.pop() else {
                    let Some(frame) = stack.pop() else { return Stopped::Exhausted };
                    ways = self.take_back(frame);
                    continue;
                };
                let frame = self.place(way, ways);
                if self.states == self.budget {
                    return Stopped::CutOff;
                }
                if self.enter() {
                    stack.push(frame);
                    break;
                }
                ways = self.take_back(frame);
            }
        }
    }

    /// Remembers the current configuration; false if it need not be searched.
    fn enter(&mut self) -> bool {
        self.states += 1;
        let now = &self.now;
        // All before `low` and some before `high` are placed; together with the state this is the whole configuration.
        let window = if now.high > now.low { &now.placed[now.low / 64..now.high.div_ceil(64)] } else { &[] };
        self.seen.insert(&(now.low as u64, window, &now.state), &now.open)
    }

    /// The operations that may be placed next, with the states after them; the last is tried first.
    fn ways(&mut self) -> Candidates<M::State> {
        let mut list = std::mem::take(&mut self.unplaced);
        let first = self.candidates(&mut list);
        self.record_furthest(first, &list);
        let ways = self.ways_of(&list);
        self.unplaced = list;
        ways
    }

    fn ways_of(&self, list: &[usize]) -> Candidates<M::State> {
        let mut ways = Candidates::new();
        for &number in list {
            let place = self.place_of(number);
            let Some(state) = self.model.step(&self.now.state, &self.history[place].input) else { continue };
            let is_open = number >= self.closed.len();
            if !is_open && self.model.observes(&self.history[place].input) {
                // It fits and never changes a state: no other candidate needs to be tried.
                return smallvec![Candidate { number, state }];
            }
            // An open operation need not be placed, so one without an effect here is deferred.
            if !is_open || state != self.now.state {
                ways.push(Candidate { number, state });
            }
        }
        ways
    }

    /// The operation not placed that returns first. `list` gets all that were invoked before its return: only these may be
    /// placed next.
    fn candidates(&self, list: &mut Vec<usize>) -> usize {
        let now = &self.now;
        let mut first_return = u64::MAX;
        let mut first = now.low;
        list.clear();
        for number in now.low..self.closed.len() {
            let operation = &self.history[self.closed[number]];
            if operation.invoked > first_return {
                break;
            }
            if !is_set(&now.placed, number) {
                list.push(number);
                let returned = operation.returned.expect("it is closed");
                if returned < first_return {
                    first_return = returned;
                    first = number;
                }
            }
        }
        let open = self.open.iter().take_while(|&&place| self.history[place].invoked <= first_return);
        let open = open.enumerate().filter(|(number, _)| !is_set(&now.open, *number));
        list.extend(open.map(|(number, _)| self.closed.len() + number));
        list.reverse();
        first
    }

    /// Remembers the latest return that some order reaches, and the operations that block it.
    fn record_furthest(&mut self, first: usize, list: &[usize]) {
        let first = self.closed[first];
        let first_return = self.history[first].returned.expect("it is closed");
        if self.furthest.as_ref().is_some_and(|(furthest, ..)| first_return <= *furthest) {
            return;
        }
        let mut involved: SmallVec<[usize; INVOLVED]> = self.now.writer.into_iter().collect();
        let beside = list.iter().rev().map(|&number| self.place_of(number)).filter(|&place| place != first);
        involved.extend(beside.take(INVOLVED - involved.len()));
        self.furthest = Some((first_return, first, involved));
    }

    /// The index in the history of a number in `closed`, or beyond it in `open`.
    fn place_of(&self, number: usize) -> usize {
        self.closed.get(number).copied().unwrap_or_else(|| self.open[number - self.closed.len()])
    }

    fn place(&mut self, way: Candidate<M::State>, others: Candidates<M::State>) -> Frame<M::State> {
        let place = self.place_of(way.number);
        let now = &mut self.now;
        let closed = self.closed.len();
        let writer = if way.state == now.state { now.writer } else { Some(place) };
        let frame = Frame {
            number: way.number,
            low: now.low,
            high: now.high,
            state: std::mem::replace(&mut now.state, way.state),
            writer: std::mem::replace(&mut now.writer, writer),
            others,
        };
        if way.number >= closed {
            set(&mut now.open, way.number - closed);
        } else {
            set(&mut now.placed, way.number);
            now.high = now.high.max(way.number + 1);
            while now.low < closed && is_set(&now.placed, now.low) {
                now.low += 1;
            }
        }
        frame
    }

    /// Undoes a step; returns the alternatives to it.
    fn take_back(&mut self, frame: Frame<M::State>) -> Candidates<M::State> {
        let now = &mut self.now;
        if frame.number >= self.closed.len() {
            clear(&mut now.open, frame.number - self.closed.len());
        } else {
            clear(&mut now.placed, frame.number);
        }
        now.low = frame.low;
        now.high = frame.high;
        now.state = frame.state;
        now.writer = frame.writer;
        frame.others
    }

    fn configuration(&self) -> Configuration<M::State> {
        let placed = self.open.iter().enumerate().filter(|(number, _)| is_set(&self.now.open, *number));
        let mut placed: Vec<usize> = placed.map(|(_, &place)| place).collect();
        placed.sort_unstable();
        Configuration { placed, state: self.now.state.clone() }
    }
}

fn set(bits: &mut [u64], number: usize) {
    bits[number / 64] |= 1 << (number % 64);
}

fn clear(bits: &mut [u64], number: usize) {
    bits[number / 64] &= !(1 << (number % 64));
}

fn is_set(bits: &[u64], number: usize) -> bool {
    bits[number / 64] >> (number % 64) & 1 == 1
}
