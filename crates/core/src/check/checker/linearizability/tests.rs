//! Compares the online checker with the general search, and tests its memory bounds.

use std::cell::Cell;

use proptest::prelude::*;
use proptest::test_runner::TestRunner;

use super::*;
use crate::check::linear::models::{MultiValueCall, MultiValueRegister};
use crate::check::linear::{Operation, check};
use crate::kernel::ids::ActorId;
use crate::version::{Value, Write, coordinate};

const KEY: KeyId = KeyId(0);

fn version(id: u64, is_delete: bool) -> Version {
    let value = if is_delete { Value::Tombstone } else { Value::Blob(id) };
    let write = Write { actor: ActorId(0), now_ms: 0, stamp: id, value, size: 1, write: WriteId(id), issued: 0 };
    coordinate(Scheme::LastWriteWins, &[], &[], write)
}

fn ids(versions: &[Version]) -> Vec<u64> {
    let mut ids: Vec<u64> = versions.iter().map(|version| version.write().0).collect();
    ids.sort_unstable();
    ids
}

fn checker(scheme: Scheme) -> LinearizabilityChecker {
    let mut checker = LinearizabilityChecker::new(scheme, 1_000_000);
    checker.add_key(KEY, None);
    checker
}

/// A client's operation in a random execution.
struct Pending {
    /// The index in the history, which is also the ID of the operation and of its write.
    index: usize,
    /// The version to write; `None` for a read.
    written: Option<Version>,
    context: Vec<Version>,
    /// What the store held when it served the operation.
    result: Option<Vec<Version>>,
}

/// A store that sometimes serves stale reads or loses writes, with clients whose history both checkers receive.
struct Execution {
    scheme: Scheme,
    online: LinearizabilityChecker,
    history: Vec<Operation<MultiValueCall>>,
    /// The store's siblings after each write.
    snapshots: Vec<Vec<Version>>,
    pending: [Option<Pending>; 6],
    last_read: [Vec<Version>; 6],
    /// Failed writes that have not reached the store.
    delayed: Vec<Pending>,
}

impl Execution {
    fn invoke(&mut self, time: u64, client: usize, is_read: bool, is_delete: bool) {
        let index = self.history.len();
        let id = index as u64;
        let context = self.last_read[client].clone();
        let written = (!is_read).then(|| version(id, is_delete));
        self.online.on_started(KEY, OpId(id), !is_read && is_delete);
        // Until it returns or is coordinated, an operation is an open read, which constrains nothing.
        self.history.push(Operation::open(time, MultiValueCall::Read(Vec::new())));
        self.pending[client] = Some(Pending { index, written, context, result: None });
    }

    fn serve(&mut self, pending: &mut Pending, is_faulty: bool) {
        let age = if is_faulty { 2 } else { 1 };
        let mut siblings = self.snapshots[self.snapshots.len().saturating_sub(age)].clone();
        pending.result = Some(siblings.clone());
        let Some(written) = &pending.written else { return };
        let id = pending.index as u64;
        self.online.on_version_created(KEY, OpId(id), written, &pending.context);
        self.history[pending.index].input =
            MultiValueCall::Write { id, replaces: ids(&pending.context), deletes: written.is_tombstone() };
        siblings
            .retain(|sibling| self.scheme == Scheme::Dotted && !pending.context.iter().any(|old| old.same(sibling)));
        if !written.is_tombstone() {
            siblings.push(written.clone());
        }
        self.snapshots.push(siblings);
    }

    fn succeed(&mut self, time: u64, client: usize, pending: Pending) {
        let op = OpId(pending.index as u64);
        self.history[pending.index].returned = Some(time);
        if let Some(written) = &pending.written {
            return self.online.on_finished(KEY, op, Response::Written(written));
        }
        let read = pending.result.expect("the read was served");
        self.online.on_finished(KEY, op, Response::Read(&read));
        self.history[pending.index].input = MultiValueCall::Read(ids(&read));
        self.last_read[client] = read;
    }

    /// Advances one client by a step. `dice` in `0..100` selects what happens.
    fn step(&mut self, time: u64, client: usize, dice: u8, delete_percent: u8) {
        match self.pending[client].take() {
            None => self.invoke(time, client, dice >= 50, dice < delete_percent),
            Some(pending) if dice >= 90 => {
                self.online.on_finished(KEY, OpId(pending.index as u64), Response::Failed);
                if pending.result.is_none() {
                    self.delayed.push(pending);
                }
            }
            Some(mut pending) if pending.result.is_none() => {
                self.serve(&mut pending, dice < 20);
                self.pending[client] = Some(pending);
            }
            Some(pending) => self.succeed(time, client, pending),
        }
        if dice.is_multiple_of(16)
            && let Some(mut late) = self.delayed.pop()
        {
            self.serve(&mut late, false);
        }
    }
}

#[test]
fn verdict_matches_general_search() {
    const CASES: u32 = 4000;
    let steps = prop::collection::vec((0_usize..60, 0_u8..100), 1..120);
    let cases = (any::<bool>(), prop::sample::select(vec![0_u8, 10, 25]), 2_usize..=6, steps);
    let config = ProptestConfig { cases: CASES, failure_persistence: None, ..ProptestConfig::default() };
    let legal = Cell::new(0);
    let result = TestRunner::new(config).run(&cases, |(last_write_wins, delete_percent, clients, steps)| {
        let scheme = if last_write_wins { Scheme::LastWriteWins } else { Scheme::Dotted };
        let mut execution = Execution {
            scheme,
            online: checker(scheme),
            history: Vec::new(),
            snapshots: vec![Vec::new()],
            pending: Default::default(),
            last_read: Default::default(),
            delayed: Vec::new(),
        };
        for (time, (client, dice)) in (1..).zip(steps) {
            execution.step(time, client % clients, dice, delete_percent);
        }
        let is_legal = check(&MultiValueRegister { last_write_wins }, &execution.history, u64::MAX).is_legal();
        let verdict = execution.online.finish().remove(0).1;
        prop_assert_ne!(&verdict, &KeyVerdict::Undecided);
        prop_assert_eq!(verdict == KeyVerdict::Legal, is_legal);
        legal.set(legal.get() + u32::from(is_legal));
        Ok(())
    });
    result.unwrap();
    assert!((CASES / 20..CASES - CASES / 20).contains(&legal.get()), "one verdict is rare: {legal:?} legal");
}

/// Some read is always in flight, and most writes time out.
#[test]
fn memory_does_not_grow_with_operations_or_timeouts() {
    for scheme in [Scheme::LastWriteWins, Scheme::Dotted] {
        let mut checker = checker(scheme);
        let mut stored = Vec::new();
        let mut peak = 0;
        checker.on_started(KEY, OpId(0), false);
        for round in 0..5_000 {
            let write = OpId(2 * round + 1);
            let written = version(write.0, round % 4 == 1);
            checker.on_started(KEY, write, written.is_tombstone());
            checker.on_version_created(KEY, write, &written, &stored);
            if round % 4 == 0 {
                checker.on_finished(KEY, write, Response::Written(&written));
                stored = vec![written];
            } else {
                checker.on_finished(KEY, write, Response::Failed);
            }
            checker.on_started(KEY, OpId(2 * round + 2), false);
            checker.on_finished(KEY, OpId(2 * round), Response::Read(&stored));
            peak = peak.max(checker.keys.get(KEY).expect("the key was added").retained());
        }
        // The check waits 1,000 requests for a failed delete, and each has at most one operation.
        assert!(peak < 2_050, "{peak}");
        assert_eq!(checker.finish(), [(KEY, KeyVerdict::Legal)]);
    }
}

#[test]
fn read_that_outlasts_the_wait_is_undecided_only_if_it_succeeds() {
    for (response, expected) in [(Response::Failed, KeyVerdict::Legal), (Response::Read(&[]), KeyVerdict::Undecided)] {
        let mut checker = checker(Scheme::LastWriteWins);
        checker.on_started(KEY, OpId(0), false);
        for op in (1..=100_000).map(OpId) {
            checker.on_started(KEY, op, false);
            checker.on_finished(KEY, op, Response::Read(&[]));
        }
        assert_eq!(checker.keys.get(KEY).expect("the key was added").retained(), 0);
        checker.on_finished(KEY, OpId(0), response);
        assert_eq!(checker.finish(), [(KEY, expected)]);
    }
}
