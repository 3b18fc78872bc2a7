//! Judges histories online, key by key, in bounded memory.
//!
//! Whenever no operation of a key is in progress, all operations so far precede all later ones, so they can be judged
//! as a part of their own. The result is the set of configurations in which the part may have ended: the state, and
//! which operations of unknown outcome have taken effect. The next part begins from any of them. This is exact: a
//! history judged in parts gets the verdict of the whole.
//!
//! An operation whose client gave up may create versions later, even after its part was judged. They then count as
//! invoked at that time, which can only make a history harder to order. A key that is illegal after that is reported as
//! undecided.

use std::collections::BTreeMap;

use super::search::{Configuration, Search};
use super::{HistoryVerdict, Model, Operation};
use crate::kernel::ids::KeyId;
use crate::kernel::map::Map;

/// The end of an operation as its client observed it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Ended<I> {
    /// The operation succeeded with this request and answer.
    Ok(I),
    /// The operation had no effect: a failed read, or a write that was refused before any message was sent.
    NeverHappened,
    /// A write that may have taken effect, or may still do so.
    Unknown,
}

/// Bounds on the memory and work of the judge.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Limits {
    /// Operations of a key before a part is judged.
    pub part: usize,
    /// Configurations that the search of a part may visit; if that is not enough, the part keeps growing.
    pub part_budget: u64,
    /// The maximum length of a part; a key that exceeds it is undecided.
    pub part_max: usize,
    /// Configurations that the search of the last part may visit.
    pub budget: u64,
}

impl Default for Limits {
    fn default() -> Limits {
        Limits { part: 64, part_budget: 20_000, part_max: 100_000, budget: 1_000_000 }
    }
}

/// The verdict on a key.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum KeyVerdict {
    /// Its operations fit into one order.
    Legal,
    /// The operations of the key fit into no order.
    Illegal {
        /// The first operation that cannot be placed, by the number that the caller gave it.
        witness: u64,
    },
    /// The search exceeded its budget, or a write appeared too late.
    Undecided,
}

/// The judge of all keys of a run.
pub struct KeyHistories<M: Model> {
    model: M,
    limits: Limits,
    keys: BTreeMap<KeyId, KeyHistory<M>>,
    /// A logical clock of invocations and returns, so that no two share an instant.
    clock: u64,
}

/// The history of a key since its last part was judged.
struct KeyHistory<M: Model> {
    starts: Vec<Configuration<M::State>>,
    part: Vec<Operation<M::Input>>,
    /// The caller's number of each operation of `part`.
    names: Vec<u64>,
    /// Operations in progress: when each was invoked, and whether it has created a version.
    under_way: Map<u64, (u64, bool)>,
    /// Operations of the current part whose clients gave up and whose writes may still appear.
    given_up: Map<u64, u64>,
    /// The length at which the part is judged next.
    next_try: usize,
    came_late: bool,
    verdict: Option<KeyVerdict>,
}

impl<M: Model> KeyHistories<M>
where
    M::Input: Clone + PartialEq,
{
    /// A judge without any history.
    pub fn new(model: M, limits: Limits) -> KeyHistories<M> {
        KeyHistories { model, limits, keys: BTreeMap::new(), clock: 0 }
    }

    fn tick(&mut self) -> u64 {
        self.clock += 1;
        self.clock
    }

    fn key(&mut self, key: KeyId) -> &mut KeyHistory<M> {
        let model = &self.model;
        let limits = self.limits;
        self.keys.entry(key).or_insert_with(|| KeyHistory {
            starts: vec![Configuration { placed: Vec::new(), state: model.initial() }],
            part: Vec::new(),
            names: Vec::new(),
            under_way: Map::default(),
            given_up: Map::default(),
            next_try: limits.part,
            came_late: false,
            verdict: None,
        })
    }

    /// An operation has begun. Numbers are unique among the operations of a key.
    pub fn began(&mut self, key: KeyId, operation: u64) {
        let now = self.tick();
        let key = self.key(key);
        key.under_way.insert(operation, (now, false));
    }

    /// An attempt of this operation has created a version. Its outcome is unknown unless [`KeyHistories::ended`] names
    /// it as the one that the client was answered.
    pub fn wrote(&mut self, key: KeyId, operation: u64, input: M::Input) {
        let now = self.tick();
        let max = self.limits.part_max;
        let key = self.key(key);
        let under_way = key.under_way.get_mut(&operation).map(|(invoked, has_written)| {
            *has_written = true;
            *invoked
        });
        let invoked = under_way.or_else(|| key.given_up.get(&operation).copied());
        key.came_late |= invoked.is_none();
        key.push(operation, Operation::open(invoked.unwrap_or(now), input), max);
    }

    /// An operation has ended, or its client has given up.
    ///
    /// # Panics
    /// If it had not begun.
    pub fn ended(&mut self, key: KeyId, operation: u64, end: Ended<M::Input>) {
        let now = self.tick();
        let model = &self.model;
        let limits = self.limits;
        let key = self.keys.get_mut(&key).expect("an operation begins before it ends");
        let (invoked, has_written) = key.under_way.remove(&operation).expect("an operation begins before it ends");
        match end {
            Ended::Ok(input) => {
                let of_this = |(at, held): &(usize, &Operation<M::Input>)| {
                    key.names[*at] == operation && held.returned.is_none() && held.input == input
                };
                let known = if has_written { key.part.iter().enumerate().rev().find(of_this) } else { None };
                match known.map(|(at, _)| at) {
                    Some(at) => key.part[at].returned = Some(now),
                    None => key.push(operation, Operation::new(invoked, now, input), limits.part_max),
                }
            }
            Ended::NeverHappened => {}
            Ended::Unknown => {
                key.given_up.insert(operation, invoked);
            }
        }
        if key.under_way.is_empty() && key.part.len() >= key.next_try && key.verdict.is_none() {
            key.cut(model, &limits);
        }
    }

    /// The verdict on each key at the end of the run.
    pub fn finish(self) -> Vec<(KeyId, KeyVerdict)> {
        let judge = |key: KeyHistory<M>| key.judge(&self.model, self.limits.budget);
        self.keys.into_iter().map(|(id, mut key)| (id, key.verdict.take().unwrap_or_else(|| judge(key)))).collect()
    }
}

impl<M: Model> KeyHistory<M> {
    fn push(&mut self, name: u64, operation: Operation<M::Input>, max: usize) {
        if self.verdict.is_some() {
            return;
        }
        if self.part.len() >= max {
            self.decide(KeyVerdict::Undecided);
            return;
        }
        // A key with a few operations mostly gets more.
        if self.part.len() == 4 {
            self.part.reserve(12);
            self.names.reserve(12);
        }
        self.part.push(operation);
        self.names.push(name);
    }

    /// Stores the verdict and frees the history.
    fn decide(&mut self, verdict: KeyVerdict) {
        self.verdict = Some(verdict);
        self.part = Vec::new();
        self.names = Vec::new();
        self.starts = Vec::new();
    }

    /// Judges the current part and begins a new one, if the budget allows.
    fn cut(&mut self, model: &M, limits: &Limits) {
        let Some(ends) = Search::new(model, &self.part, limits.part_budget).final_configurations(&self.starts) else {
            self.next_try = self.part.len() * 2;
            return;
        };
        if ends.is_empty() {
            let verdict = self.judge(model, limits.budget);
            self.decide(verdict);
            return;
        }
        // Operations of unknown outcome that some final configuration has not placed may take effect later.
        let stays = |at: &usize| {
            self.part[*at].returned.is_none() && ends.iter().any(|end| end.placed.binary_search(at).is_err())
        };
        let left: Vec<usize> = (0..self.part.len()).filter(stays).collect();
        if left.len() > self.part.len() / 2 {
            self.next_try = self.part.len() * 2;
            return;
        }
        let renumber = |end: Configuration<M::State>| {
            let placed = end.placed.iter().filter_map(|at| left.binary_search(at).ok()).collect();
            Configuration { placed, state: end.state }
        };
        self.starts = ends.into_iter().map(renumber).collect();
        let mut at = 0;
        self.part.retain(|_| {
            at += 1;
            left.binary_search(&(at - 1)).is_ok()
        });
        self.names = left.iter().map(|&at| self.names[at]).collect();
        self.given_up.clear();
        self.next_try = self.part.len() + limits.part;
    }

    fn judge(&self, model: &M, budget: u64) -> KeyVerdict {
        match Search::new(model, &self.part, budget).verdict(&self.starts) {
            HistoryVerdict::Legal => KeyVerdict::Legal,
            HistoryVerdict::Undecided { .. } => KeyVerdict::Undecided,
            HistoryVerdict::Illegal { .. } if self.came_late => KeyVerdict::Undecided,
            HistoryVerdict::Illegal { witness, .. } => KeyVerdict::Illegal { witness: self.names[witness] },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::models::{MultiValueCall, MultiValueRegister, Register, RegisterCall};
    use super::super::{HistoryVerdict, check};
    use super::*;
    use proptest::prelude::*;

    const K: KeyId = KeyId(0);
    const SMALL: Limits = Limits { part: 3, part_budget: 5_000, part_max: 1_000, budget: 1_000_000 };

    fn verdict_of<M: Model>(judge: KeyHistories<M>) -> KeyVerdict
    where
        M::Input: Clone + PartialEq,
    {
        judge.finish().remove(0).1
    }

    #[test]
    fn a_long_history_is_judged_in_parts() {
        let mut judge = KeyHistories::new(Register::default(), SMALL);
        for number in 0..1_000 {
            let value = Some(number as i64 / 2);
            judge.began(K, number);
            let call = if number % 2 == 0 { RegisterCall::Write(value) } else { RegisterCall::Read(value) };
            judge.ended(K, number, Ended::Ok(call));
            assert!(judge.keys[&K].part.len() <= 4, "the memory is bounded");
        }
        judge.began(K, 1_000);
        judge.ended(K, 1_000, Ended::Ok(RegisterCall::Read(Some(3))));
        assert!(matches!(verdict_of(judge), KeyVerdict::Illegal { witness: 1_000, .. }));
    }

    #[test]
    fn a_write_of_unknown_outcome_may_take_effect_after_a_cut() {
        let run = |reads: &[i64]| {
            let mut judge = KeyHistories::new(Register::default(), SMALL);
            judge.began(K, 0);
            judge.wrote(K, 0, RegisterCall::Write(Some(77)));
            judge.ended(K, 0, Ended::Unknown);
            for (number, &value) in (1..).zip(reads) {
                judge.began(K, number);
                let value = (value > 0).then_some(value);
                judge.ended(K, number, Ended::Ok(RegisterCall::Read(value)));
            }
            verdict_of(judge)
        };
        assert_eq!(run(&[0, 0, 0, 0, 0, 0, 77]), KeyVerdict::Legal);
        assert!(matches!(run(&[0, 77, 77, 77, 77, 77, 0]), KeyVerdict::Illegal { witness: 7, .. }));
    }

    #[test]
    fn what_comes_to_light_after_a_cut_is_never_called_illegal() {
        let mut judge = KeyHistories::new(Register::default(), SMALL);
        judge.began(K, 0);
        judge.ended(K, 0, Ended::Unknown);
        for number in 1..6 {
            judge.began(K, number);
            judge.ended(K, number, Ended::Ok(RegisterCall::Write(Some(number as i64))));
        }
        // A read that was under way all the time might have seen it before the writes; the cut forgot that.
        judge.wrote(K, 0, RegisterCall::Write(Some(77)));
        judge.began(K, 7);
        judge.ended(K, 7, Ended::Ok(RegisterCall::Read(Some(78))));
        assert_eq!(verdict_of(judge), KeyVerdict::Undecided);
    }

    #[test]
    fn the_write_that_the_client_heard_of_is_closed_and_its_other_tries_stay_open() {
        let write = |id| MultiValueCall::Write { id, replaces: vec![], deletes: false };
        let run = |read: Vec<u64>| {
            let mut judge = KeyHistories::new(MultiValueRegister::default(), SMALL);
            judge.began(K, 0);
            judge.wrote(K, 0, write(1));
            judge.wrote(K, 0, write(2));
            judge.ended(K, 0, Ended::Ok(write(2)));
            judge.began(K, 1);
            judge.ended(K, 1, Ended::Ok(MultiValueCall::Read(read)));
            verdict_of(judge)
        };
        assert_eq!(run(vec![2]), KeyVerdict::Legal);
        assert_eq!(run(vec![1, 2]), KeyVerdict::Legal);
        assert!(matches!(run(vec![1]), KeyVerdict::Illegal { .. }));
    }

    /// One history told to both judges: a list of who does something next, and what.
    #[derive(Clone, Debug)]
    struct Step {
        client: u8,
        call: u8,
        value: i64,
        unknown: bool,
    }

    fn steps() -> impl Strategy<Value = Vec<Step>> {
        let step = (0_u8..3, 0_u8..3, 0_i64..3, prop::bool::weighted(0.1));
        let step = step.prop_map(|(client, call, value, unknown)| Step { client, call, value, unknown });
        prop::collection::vec(step, 1..40)
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 3000, failure_persistence: None, ..ProptestConfig::default() })]
        #[test]
        fn parts_are_judged_as_the_whole_is(steps in steps()) {
            let mut judge = KeyHistories::new(Register { initial: Some(0) }, SMALL);
            let mut whole: Vec<Operation<RegisterCall>> = Vec::new();
            let mut under_way: [Option<usize>; 3] = [None; 3];
            // A register that answers as it should most of the time, so that histories are legal now and then.
            let mut truth = Some(0);
            for (at, step) in (1_u64..).zip(&steps) {
                let client = usize::from(step.client);
                match under_way[client].take() {
                    None => {
                        let call = match step.call {
                            0 => RegisterCall::Write(Some(step.value)),
                            1 => RegisterCall::Read(if step.unknown { Some(step.value) } else { truth }),
                            _ => RegisterCall::Cas { from: truth, to: Some(step.value), done: true },
                        };
                        truth = match call { RegisterCall::Write(to) | RegisterCall::Cas { to, .. } => to, _ => truth };
                        under_way[client] = Some(whole.len());
                        judge.began(K, whole.len() as u64);
                        judge.wrote_if_write(whole.len() as u64, call);
                        whole.push(Operation::open(at, call));
                    }
                    Some(place) => {
                        let call = whole[place].input;
                        let unknown = step.unknown && !matches!(call, RegisterCall::Read(_));
                        judge.ended(K, place as u64, if unknown { Ended::Unknown } else { Ended::Ok(call) });
                        if !unknown {
                            whole[place].returned = Some(at);
                        }
                    }
                }
            }
            // A read that never returned says nothing.
            whole.retain(|held| held.returned.is_some() || !matches!(held.input, RegisterCall::Read(_)));
            let expected = check(&Register { initial: Some(0) }, &whole, u64::MAX);
            match judge.finish().remove(0).1 {
                KeyVerdict::Legal => prop_assert_eq!(expected, HistoryVerdict::Legal),
                KeyVerdict::Illegal { .. } => prop_assert!(!expected.is_legal()),
                KeyVerdict::Undecided => prop_assert!(false, "there was budget enough"),
            }
        }
    }

    impl KeyHistories<Register> {
        fn wrote_if_write(&mut self, operation: u64, call: RegisterCall) {
            if !matches!(call, RegisterCall::Read(_)) {
                self.wrote(K, operation, call);
            }
        }
    }
}
