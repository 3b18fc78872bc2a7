//! The released checker of linearizability, which runs `search` on successive parts of each key's history. Runs use
//! `check::judge::linearizability` instead.
//!
//! Whenever a key has no operation in flight, all its past operations precede all future ones, so they can be checked
//! as a separate *part*. The result is the set of configurations in which the part may have ended: the state, and which
//! operations with unknown outcomes have taken effect. The next part may start from any of them. This is exact:
//! checking in parts gives the same verdict as checking the whole history.
//!
//! An operation abandoned by its client may still create versions after its part was checked. These are treated as
//! invoked when they appear, which can only make the history harder to linearize. If the key then fails the check, it
//! is reported as undecided.

use std::collections::BTreeMap;

use crate::check::linear::search::{Configuration, Search};
use crate::check::linear::{HistoryVerdict, KeyVerdict, Model, Operation};
use crate::kernel::ids::KeyId;
use crate::kernel::map::Map;

/// The outcome of an operation as observed by its client.
#[derive(Clone, PartialEq, Eq, Debug)]
#[doc(alias = "Completion")]
pub enum Ended<I> {
    /// The operation succeeded with this request and response.
    Ok(I),
    /// The operation had no effect: a failed read, or a write that was refused before any message was sent.
    NeverHappened,
    /// A write that may have taken effect, or may still do so.
    Unknown,
}

/// Limits on the checker's memory and work.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Limits {
    /// The number of operations that a key accumulates before a part is checked.
    pub part: usize,
    /// The maximum number of configurations to visit per part. If it is exceeded, the part keeps growing.
    pub part_budget: u64,
    /// The maximum length of a part; a key that exceeds it is undecided.
    pub part_max: usize,
    /// The maximum number of configurations to visit for the last part.
    pub budget: u64,
}

impl Default for Limits {
    fn default() -> Limits {
        Limits { part: 64, part_budget: 20_000, part_max: 100_000, budget: 1_000_000 }
    }
}

/// An online linearizability checker for all keys of a run.
pub struct KeyHistories<M: Model> {
    model: M,
    limits: Limits,
    keys: BTreeMap<KeyId, KeyHistory<M>>,
    /// A logical clock that gives every invocation and return a distinct time.
    clock: u64,
}

/// The history of a key since its last part was checked.
struct KeyHistory<M: Model> {
    starts: Vec<Configuration<M::State>>,
    part: Vec<Operation<M::Input>>,
    /// The caller's ID for each operation in `part`.
    ids: Vec<u64>,
    /// For each operation in flight, its invocation time and whether it has created a version.
    in_flight: Map<u64, (u64, bool)>,
    /// Invocation times of the current part's abandoned operations, whose writes may still appear.
    abandoned: Map<u64, u64>,
    /// The length of `part` that triggers the next check.
    next_check_len: usize,
    has_late_write: bool,
    verdict: Option<KeyVerdict>,
}

impl<M: Model> KeyHistories<M>
where
    M::Input: Clone + PartialEq,
{
    /// Creates a checker with an empty history.
    pub fn new(model: M, limits: Limits) -> KeyHistories<M> {
        KeyHistories { model, limits, keys: BTreeMap::new(), clock: 0 }
    }

    fn tick(&mut self) -> u64 {
        self.clock += 1;
        self.clock
    }

    fn history_mut(&mut self, key: KeyId) -> &mut KeyHistory<M> {
        let model = &self.model;
        let limits = self.limits;
        self.keys.entry(key).or_insert_with(|| KeyHistory {
            starts: vec![Configuration { placed: Vec::new(), state: model.initial() }],
            part: Vec::new(),
            ids: Vec::new(),
            in_flight: Map::default(),
            abandoned: Map::default(),
            next_check_len: limits.part,
            has_late_write: false,
            verdict: None,
        })
    }

    /// Records the invocation of an operation. IDs must be unique per key.
    pub fn began(&mut self, key: KeyId, operation: u64) {
        let now = self.tick();
        let history = self.history_mut(key);
        history.in_flight.insert(operation, (now, false));
    }

    /// Records that an attempt of `operation` created a version. The attempt's outcome stays unknown unless
    /// [`KeyHistories::ended`] reports it as the one acknowledged to the client.
    pub fn wrote(&mut self, key: KeyId, operation: u64, input: M::Input) {
        let now = self.tick();
        let max_len = self.limits.part_max;
        let history = self.history_mut(key);
        let invoked_in_flight = history.in_flight.get_mut(&operation).map(|(invoked, has_written)| {
            *has_written = true;
            *invoked
        });
        let invoked = invoked_in_flight.or_else(|| history.abandoned.get(&operation).copied());
        history.has_late_write |= invoked.is_none();
        history.push(operation, Operation::open(invoked.unwrap_or(now), input), max_len);
    }

    /// Records that an operation returned, or that its client gave up.
    ///
    /// # Panics
    /// Panics if the operation was never started.
    pub fn ended(&mut self, key: KeyId, operation: u64, end: Ended<M::Input>) {
        let now = self.tick();
        let model = &self.model;
        let limits = self.limits;
        let history = self.keys.get_mut(&key).expect("an operation begins before it ends");
        let (invoked, has_written) = history.in_flight.remove(&operation).expect("an operation begins before it ends");
        match end {
            Ended::Ok(input) => {
                let is_same_attempt = |(index, attempt): &(usize, &Operation<M::Input>)| {
                    history.ids[*index] == operation && attempt.returned.is_none() && attempt.input == input
                };
                let recorded =
                    if has_written { history.part.iter().enumerate().rev().find(is_same_attempt) } else { None };
                match recorded.map(|(index, _)| index) {
                    Some(index) => history.part[index].returned = Some(now),
                    None => history.push(operation, Operation::new(invoked, now, input), limits.part_max),
                }
            }
            Ended::NeverHappened => {}
            Ended::Unknown => {
                history.abandoned.insert(operation, invoked);
            }
        }
        if history.in_flight.is_empty() && history.part.len() >= history.next_check_len && history.verdict.is_none() {
            history.checkpoint(model, &limits);
        }
    }

    /// Returns the verdict for each key at the end of the run.
    pub fn finish(self) -> Vec<(KeyId, KeyVerdict)> {
        let check = |history: KeyHistory<M>| history.check(&self.model, self.limits.budget);
        self.keys
            .into_iter()
            .map(|(key, mut history)| (key, history.verdict.take().unwrap_or_else(|| check(history))))
            .collect()
    }
}

impl<M: Model> KeyHistory<M> {
    fn push(&mut self, id: u64, operation: Operation<M::Input>, max_len: usize) {
        if self.verdict.is_some() {
            return;
        }
        if self.part.len() >= max_len {
            self.decide(KeyVerdict::Undecided);
            return;
        }
        // A key that has had a few operations usually gets more.
        if self.part.len() == 4 {
            self.part.reserve(12);
            self.ids.reserve(12);
        }
        self.part.push(operation);
        self.ids.push(id);
    }

    /// Stores the verdict and frees the history.
    fn decide(&mut self, verdict: KeyVerdict) {
        self.verdict = Some(verdict);
        self.part = Vec::new();
        self.ids = Vec::new();
        self.starts = Vec::new();
    }

    /// Checks the current part and starts a new one, if the budget allows.
    fn checkpoint(&mut self, model: &M, limits: &Limits) {
        let Some(ends) = Search::new(model, &self.part, limits.part_budget).final_configurations(&self.starts) else {
            self.next_check_len = self.part.len() * 2;
            return;
        };
        if ends.is_empty() {
            let verdict = self.check(model, limits.budget);
            self.decide(verdict);
            return;
        }
        // Carry over open operations that some final configuration has not linearized: they may take effect later.
        let is_carried_over = |index: &usize| {
            self.part[*index].returned.is_none() && ends.iter().any(|end| end.placed.binary_search(index).is_err())
        };
        let carried_over: Vec<usize> = (0..self.part.len()).filter(is_carried_over).collect();
        if carried_over.len() > self.part.len() / 2 {
            self.next_check_len = self.part.len() * 2;
            return;
        }
        let renumber = |end: Configuration<M::State>| {
            let placed = end.placed.iter().filter_map(|index| carried_over.binary_search(index).ok()).collect();
            Configuration { placed, state: end.state }
        };
        self.starts = ends.into_iter().map(renumber).collect();
        let mut index = 0;
        self.part.retain(|_| {
            index += 1;
            carried_over.binary_search(&(index - 1)).is_ok()
        });
        self.ids = carried_over.iter().map(|&index| self.ids[index]).collect();
        self.abandoned.clear();
        self.next_check_len = self.part.len() + limits.part;
    }

    fn check(&self, model: &M, budget: u64) -> KeyVerdict {
        match Search::new(model, &self.part, budget).verdict(&self.starts) {
            HistoryVerdict::Legal => KeyVerdict::Legal,
            HistoryVerdict::Undecided { .. } => KeyVerdict::Undecided,
            HistoryVerdict::Illegal { .. } if self.has_late_write => KeyVerdict::Undecided,
            HistoryVerdict::Illegal { witness, .. } => KeyVerdict::Illegal { witness: self.ids[witness] },
        }
    }
}
