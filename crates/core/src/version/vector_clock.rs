//! Vector clocks: lists of (actor, counter) pairs (Dynamo §4.4). An actor is a node that coordinates writes.
//!
//! The paper uses four operations: [`Clock::increment`] for a write, [`Clock::compare`] to detect conflicts,
//! [`Clock::merge`] to reconcile them, and [`Clock::truncate`] to bound the size of a clock.
//!
//! Each entry has the time of its last increment, because Dynamo drops the oldest entry of a clock that has grown too
//! long. Comparisons ignore these times.

#![allow(missing_docs, reason = "self-explanatory fields and variants are not documented")]

use std::fmt;

use smallvec::SmallVec;

use crate::kernel::ids::ActorId;
use crate::kernel::mutant::{self, Mutant};

/// A vector clock. Its entries are sorted by actor, and actors with the counter 0 are left out.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Clock(SmallVec<Entry, 4>);

/// One actor's entry in a clock.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Entry {
    pub actor: ActorId,
    /// The counter of the actor's latest write, starting at 1. An actor without an entry has the counter 0.
    pub counter: u32,
    /// When the counter was last incremented, in milliseconds of the actor's clock. Truncation drops the oldest entry
    /// by this time.
    pub at_ms: u32,
}

/// Identifies one write to a key by the actor that coordinated it and that actor's counter.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Dot {
    pub actor: ActorId,
    /// The sequence number of the write among the actor's writes to the key, starting at 1.
    pub counter: u32,
}

/// The causal order of two clocks or versions.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Order {
    /// The two clocks have equal counters for every actor.
    Equal,
    /// The first clock or version is an ancestor of the second.
    Before,
    /// The first clock or version descends from the second.
    After,
    /// Neither descends from the other, so the two versions conflict.
    Concurrent,
}

impl Order {
    /// The order with the operands exchanged.
    pub const fn reversed(self) -> Order {
        match self {
            Order::Before => Order::After,
            Order::After => Order::Before,
            Order::Equal | Order::Concurrent => self,
        }
    }
}

impl Clock {
    /// The empty clock.
    pub fn new() -> Clock {
        Clock::default()
    }

    /// Increments the counter of `actor` for a write at the time `at_ms`, and returns the write's dot.
    ///
    /// # Panics
    /// If the actor's counter is already `u32::MAX`.
    pub fn increment(&mut self, actor: ActorId, at_ms: u32) -> Dot {
        let counter = self.get(actor).checked_add(1).expect("an actor writes a key fewer than 2^32 times");
        self.set(Entry { actor, counter, at_ms });
        Dot { actor, counter }
    }

    /// Compares two clocks causally. A clock is an ancestor of a different clock if none of its counters is greater. If
    /// each has a greater counter, they are concurrent. An absent entry counts as 0, and times are ignored.
    pub fn compare(&self, other: &Clock) -> Order {
        let mine = self.entries();
        let theirs = other.entries();
        let mut ahead = false;
        let mut behind = false;
        // Fast path for the common prefix of actors, since two clocks of a key usually have the same actors.
        let mut common = 0;
        for (x, y) in mine.iter().zip(theirs).take_while(|(x, y)| x.actor == y.actor) {
            ahead |= x.counter > y.counter;
            behind |= x.counter < y.counter;
            common += 1;
        }
        let mut mine = &mine[common..];
        let mut theirs = &theirs[common..];
        let absent_is_zero = !mutant::is(Mutant::MISSING_ACTOR_IS_EQUAL);
        while let ([x, my_rest @ ..], [y, their_rest @ ..]) = (mine, theirs) {
            if x.actor == y.actor {
                ahead |= x.counter > y.counter;
                behind |= x.counter < y.counter;
                mine = my_rest;
                theirs = their_rest;
            } else if x.actor < y.actor {
                ahead |= absent_is_zero;
                mine = my_rest;
            } else {
                behind |= absent_is_zero;
                theirs = their_rest;
            }
        }
        ahead |= absent_is_zero && !mine.is_empty();
        behind |= absent_is_zero && !theirs.is_empty();
        match (ahead, behind) {
            (false, false) => Order::Equal,
            (false, true) => Order::Before,
            (true, false) => Order::After,
            (true, true) => Order::Concurrent,
        }
    }

    /// Whether every counter of this clock is at least the corresponding counter of `other`.
    pub fn descends(&self, other: &Clock) -> bool {
        matches!(self.compare(other), Order::Equal | Order::After)
    }

    /// Whether this clock descends from `other` and has at least one greater counter.
    pub fn dominates(&self, other: &Clock) -> bool {
        self.compare(other) == Order::After
    }

    /// Merges another clock: the result is the least clock that descends from both.
    pub fn merge(&mut self, other: &Clock) {
        if self.is_empty() {
            self.0 = SmallVec::from(&other.0[..]);
            return;
        }
        for (index, &entry) in other.0.iter().enumerate() {
            // Fast path: the clocks of siblings usually have the same actors and no newer entries.
            let is_covered = self.0.get(index).is_some_and(|mine| {
                mine.actor == entry.actor && (mine.counter, mine.at_ms) >= (entry.counter, entry.at_ms)
            });
            if !is_covered || mutant::is(Mutant::MERGE_TAKES_LAST_COUNTER) {
                self.raise(entry);
            }
        }
    }

    /// Returns the least clock that descends from both `self` and `other`.
    pub fn merged(&self, other: &Clock) -> Clock {
        let mut clock = self.clone();
        clock.merge(other);
        clock
    }

    /// Drops the oldest entries, by (time, actor), until at most `max_entries` are left, and returns them in
    /// actor order. The entry of `keep` stays: an actor that forgot its own counter would issue it again.
    ///
    /// Source: Dynamo §4.4, clock truncation.
    pub fn truncate(&mut self, max_entries: u32, keep: ActorId) -> Vec<Entry> {
        let mut evicted = Vec::new();
        while self.0.len() > (max_entries as usize).max(1) {
            let oldest = (0..self.0.len())
                .filter(|&index| self.0[index].actor != keep)
                .min_by_key(|&index| {
                    let entry = self.0[index];
                    // The seeded bug drops the smallest counter, which is the oldest entry only if all actors write
                    // equally often.
                    (
                        if mutant::is(Mutant::TRUNCATES_SMALLEST_COUNTER) { entry.counter } else { entry.at_ms },
                        entry.actor,
                    )
                })
                .expect("a clock of two entries has one that is not the writer's");
            evicted.push(self.0.remove(oldest));
        }
        evicted.sort_unstable();
        evicted
    }

    /// Builds a clock from entries in any order. If an actor has several entries, the largest counter wins.
    #[inline]
    pub fn from_entries(entries: impl IntoIterator<Item = Entry>) -> Clock {
        let mut clock = Clock::new();
        for entry in entries {
            clock.raise(entry);
        }
        clock
    }

    /// The entries in actor order.
    pub fn entries(&self) -> &[Entry] {
        &self.0
    }

    pub fn len(&self) -> usize {
        self.0.len()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn entry(&self, actor: ActorId) -> Option<&Entry> {
        self.0.iter().find(|entry| entry.actor == actor)
    }

    /// The counter of an actor; 0 without an entry.
    pub fn get(&self, actor: ActorId) -> u32 {
        self.entry(actor).map_or(0, |entry| entry.counter)
    }

    pub fn covers(&self, dot: Dot) -> bool {
        dot.counter <= self.get(dot.actor)
    }

    /// Merges one entry into the clock. The larger counter wins, and between equal counters the later time wins.
    #[inline]
    pub fn raise(&mut self, entry: Entry) {
        if entry.counter == 0 {
            return;
        }
        match self.search(entry.actor) {
            Ok(index) => {
                let mine = &mut self.0[index];
                if (mine.counter, mine.at_ms) < (entry.counter, entry.at_ms)
                    || mutant::is(Mutant::MERGE_TAKES_LAST_COUNTER)
                {
                    *mine = entry;
                }
            }
            Err(index) if index == self.0.len() => self.0.push(entry),
            Err(index) => self.0.insert(index, entry),
        }
    }

    /// Inserts an actor's entry, or overwrites it even if the old counter was larger.
    pub fn set(&mut self, entry: Entry) {
        match self.search(entry.actor) {
            Ok(index) => self.0[index] = entry,
            Err(index) => self.0.insert(index, entry),
        }
    }

    fn search(&self, actor: ActorId) -> Result<usize, usize> {
        // Clocks have few entries, so a linear search is faster than a binary one.
        for (index, entry) in self.0.iter().enumerate() {
            if entry.actor >= actor {
                return if entry.actor == actor { Ok(index) } else { Err(index) };
            }
        }
        Err(self.0.len())
    }
}

/// Formats a clock as `[3:2, 5:1]`, with pairs of node and counter as in Dynamo's Figure 3. In `3'1:2`, the actor is
/// node 3 after it has lost its disk once.
impl fmt::Display for Clock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("[")?;
        for (index, entry) in self.0.iter().enumerate() {
            let comma = if index == 0 { "" } else { ", " };
            write!(f, "{comma}{}", Dot { actor: entry.actor, counter: entry.counter })?;
        }
        f.write_str("]")
    }
}

impl fmt::Display for Dot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.actor.node())?;
        if self.actor.epoch() > 0 {
            write!(f, "'{}", self.actor.epoch())?;
        }
        write!(f, ":{}", self.counter)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A clock of (actor, counter) pairs, all at time 0.
    fn clock(pairs: &[(u32, u32)]) -> Clock {
        Clock::from_entries(pairs.iter().map(|&(actor, counter)| Entry { actor: ActorId(actor), counter, at_ms: 0 }))
    }

    /// Builds a clock from (actor, counter, time) triples.
    fn timed(entries: &[(u32, u32, u32)]) -> Clock {
        let entry = |&(actor, counter, at_ms): &(u32, u32, u32)| Entry { actor: ActorId(actor), counter, at_ms };
        Clock::from_entries(entries.iter().map(entry))
    }

    /// A clock made by one increment for each actor named.
    fn events(actors: &[u32]) -> Clock {
        let mut clock = Clock::new();
        for &actor in actors {
            clock.increment(ActorId(actor), 0);
        }
        clock
    }

    #[test]
    fn increments_descend_and_different_actors_conflict() {
        let first = events(&[1]);
        let second = events(&[1, 1]);
        let branch = events(&[1, 2]);
        assert_eq!(first.compare(&second), Order::Before);
        assert_eq!(second.compare(&branch), Order::Concurrent);
        assert_eq!(second.merged(&branch), clock(&[(1, 2), (2, 1)]));
        assert_eq!(branch.to_string(), "[1:1, 2:1]");
    }

    // The cases of riak_core's vclock tests.
    #[test]
    fn riak_descent() {
        let (a, b, c) = (1, 2, 3);
        for x in [clock(&[]), clock(&[(a, 1)]), clock(&[(a, 2), (b, 1)])] {
            assert!(x.descends(&Clock::new()) && x.descends(&x));
        }
        let (a1, b1, a2) = (clock(&[(a, 1)]), clock(&[(b, 1)]), clock(&[(a, 2)]));
        assert!(!a1.descends(&b1));
        let mut c1 = a2.merged(&b1);
        assert_eq!(c1, clock(&[(a, 2), (b, 1)]));
        c1.increment(ActorId(c), 0);
        assert_eq!(c1, clock(&[(a, 2), (b, 1), (c, 1)]));
        assert!(c1.descends(&a2) && c1.descends(&b1) && !b1.descends(&c1) && !b1.descends(&a1));
    }

    #[test]
    fn riak_dominance() {
        let (a3, b4, b5) = (clock(&[(1, 2), (2, 1)]), clock(&[(1, 2), (2, 2)]), clock(&[(2, 2), (1, 2)]));
        assert!(b4.dominates(&a3) && !a3.dominates(&b4));
        assert_eq!(b4.compare(&b5), Order::Equal);
        assert!(!b4.dominates(&b5) && !b5.dominates(&b4));
    }

    #[test]
    fn riak_merges() {
        let merge = |x: &[(u32, u32, u32)], y: &[(u32, u32, u32)], expected: &[(u32, u32, u32)]| {
            assert_eq!(timed(x).merged(&timed(y)), timed(expected));
            assert_eq!(timed(y).merged(&timed(x)), timed(expected));
        };
        merge(
            &[(1, 1, 1), (2, 2, 2), (4, 4, 4)],
            &[(3, 3, 3), (4, 3, 3)],
            &[(1, 1, 1), (2, 2, 2), (3, 3, 3), (4, 4, 4)],
        );
        merge(&[(5, 5, 5)], &[(6, 6, 6), (7, 7, 7)], &[(5, 5, 5), (6, 6, 6), (7, 7, 7)]);
        // Between entries with equal counters, the merge keeps the later time.
        merge(&[(1, 1, 2), (2, 1, 4)], &[(1, 1, 3), (3, 1, 5)], &[(1, 1, 3), (2, 1, 4), (3, 1, 5)]);
    }

    #[test]
    fn riak_accessors() {
        let x = timed(&[(1, 1, 7), (2, 2, 9)]);
        assert_eq!((x.get(ActorId(2)), x.get(ActorId(5))), (2, 0));
        assert_eq!(x.entry(ActorId(1)).map(|entry| entry.at_ms), Some(7));
        assert_eq!(x.entry(ActorId(5)), None);
        assert_eq!(x.entries().iter().map(|entry| entry.actor.0).collect::<Vec<_>>(), [1, 2]);
    }

    #[test]
    fn same_counters_at_different_times_are_equal() {
        assert_eq!(timed(&[(1, 1, 7)]).compare(&timed(&[(1, 1, 8)])), Order::Equal);
    }

    #[test]
    fn truncation_drops_the_oldest_and_breaks_ties_by_actor() {
        let mut x = timed(&[(1, 1, 30), (2, 1, 10), (3, 1, 20)]);
        assert_eq!(x.truncate(3, ActorId(9)).len(), 0);
        let evicted = x.truncate(1, ActorId(9));
        assert_eq!(evicted.iter().map(|entry| entry.actor.0).collect::<Vec<_>>(), [2, 3]);
        assert_eq!(x, timed(&[(1, 1, 30)]));
        // This is Riak's test prune_order. Which of two equally old entries survives must not depend on the order of
        // insertion.
        for order in [[(1, 1, 5), (2, 1, 5)], [(2, 1, 5), (1, 1, 5)]] {
            let mut x = timed(&order);
            x.truncate(1, ActorId(9));
            assert_eq!(x, timed(&[(2, 1, 5)]));
        }
    }

    #[test]
    fn truncation_never_drops_the_writer() {
        let mut x = timed(&[(1, 1, 0), (2, 1, 10), (3, 1, 20)]);
        let evicted = x.truncate(1, ActorId(1));
        assert_eq!(x, timed(&[(1, 1, 0)]));
        assert_eq!(evicted.len(), 2);
    }

    // The cases of Voldemort's VectorClockTest.
    #[test]
    fn voldemort_comparisons() {
        let cases: [(&[u32], &[u32], Order); 9] = [
            (&[], &[], Order::Equal),
            (&[1, 1, 2], &[1, 1, 2], Order::Equal),
            (&[1, 1, 2], &[1, 1, 2, 3], Order::Before),
            (&[1], &[2], Order::Concurrent),
            (&[1, 1, 2], &[1, 1, 3], Order::Concurrent),
            (&[1, 2, 3, 3], &[1, 1, 2, 3], Order::Concurrent),
            (&[2, 2], &[1, 2, 2, 3], Order::Before),
            (&[1, 2, 2, 3], &[2, 2], Order::After),
            (&[], &[1], Order::Before),
        ];
        for (x, y, expected) in cases {
            assert_eq!(events(x).compare(&events(y)), expected, "{x:?} and {y:?}");
            assert_eq!(events(y).compare(&events(x)), expected.reversed(), "{y:?} and {x:?}");
        }
    }

    #[test]
    fn voldemort_merges() {
        let cases: [(&[u32], &[u32], &[u32]); 4] = [
            (&[1], &[2], &[1, 2]),
            (&[1], &[1, 2], &[1, 2]),
            (&[1, 1, 1, 2, 3, 5], &[1, 2, 2, 4], &[1, 1, 1, 2, 2, 3, 4, 5]),
            (&[2, 3, 5], &[1, 2, 2, 4, 7], &[1, 2, 2, 3, 4, 5, 7]),
        ];
        for (x, y, expected) in cases {
            assert_eq!(events(x).merged(&events(y)), events(expected), "{x:?} and {y:?}");
        }
    }

    #[test]
    fn voldemort_counts_beyond_sixteen_and_thirty_one_bits() {
        for large in [32_768, 65_536, 1 << 31, u32::MAX - 1] {
            let mut merged = clock(&[(1, 1)]).merged(&clock(&[(1, large)]));
            assert_eq!(merged.get(ActorId(1)), large);
            assert_eq!(merged.increment(ActorId(1), 0).counter, large + 1);
            assert_eq!(clock(&[(1, large)]).compare(&merged), Order::Before);
        }
        let mut x = Clock::new();
        for _ in 0..3_001 {
            x.increment(ActorId(7), 0);
        }
        assert_eq!(x.get(ActorId(7)), 3_001);
    }

    #[test]
    fn voldemort_order_of_increments_does_not_matter() {
        assert_eq!(events(&[3, 1, 2, 1, 3, 3]), events(&[1, 1, 2, 3, 3, 3]));
        assert_eq!(clock(&[(9, 1), (2, 4)]), clock(&[(2, 4), (9, 1)]));
    }

    /// All clocks over two actors with up to three events each.
    fn small_clocks() -> Vec<Clock> {
        (0..=3).flat_map(|a| (0..=3).map(move |b| clock(&[(1, a), (2, b)]))).collect()
    }

    #[test]
    fn compare_is_partial_order_on_all_small_clocks() {
        let clocks = small_clocks();
        for a in &clocks {
            for b in &clocks {
                let order = a.compare(b);
                assert_eq!(order == Order::Equal, a == b);
                assert_eq!(b.compare(a), order.reversed());
                for c in &clocks {
                    if a.descends(b) && b.descends(c) {
                        assert!(a.descends(c), "descent is transitive: {a} {b} {c}");
                    }
                }
            }
            for actor in [1, 2, 3] {
                let mut next = a.clone();
                next.increment(ActorId(actor), 0);
                assert!(next.dominates(a), "an incremented clock dominates the original");
            }
        }
    }

    #[test]
    fn merge_is_least_upper_bound_on_all_small_clocks() {
        let clocks = small_clocks();
        for a in &clocks {
            assert_eq!(&a.merged(a), a);
            assert_eq!(&a.merged(&Clock::new()), a);
            for b in &clocks {
                let both = a.merged(b);
                assert_eq!(both, b.merged(a));
                assert!(both.descends(a) && both.descends(b));
                for c in &clocks {
                    assert_eq!(both.merged(c), a.merged(&b.merged(c)));
                    if c.descends(a) && c.descends(b) {
                        assert!(c.descends(&both), "no upper bound is below the merge: {a} {b} {c}");
                    }
                }
            }
        }
    }

    proptest::proptest! {
        #![proptest_config(proptest::prelude::ProptestConfig { failure_persistence: None, ..Default::default() })]
        #[test]
        fn laws_hold_for_large_clocks_with_times(
            a in proptest::collection::vec((0u32..6, 0u32..4, 0u32..4), 0..8),
            b in proptest::collection::vec((0u32..6, 0u32..4, 0u32..4), 0..8),
            c in proptest::collection::vec((0u32..6, 0u32..4, 0u32..4), 0..8),
        ) {
            let (a, b, c) = (timed(&a), timed(&b), timed(&c));
            assert_eq!(a.merged(&b), b.merged(&a));
            assert_eq!(a.merged(&b).merged(&c), a.merged(&b.merged(&c)));
            assert_eq!(a.merged(&a), a);
            assert!(a.merged(&b).descends(&a));
            assert_eq!(a.compare(&b), b.compare(&a).reversed());
            assert_eq!(a.descends(&b), a.merged(&b).compare(&a) == Order::Equal);
            let mut truncated = a.clone();
            let evicted = truncated.truncate(2, ActorId(0));
            assert!(a.descends(&truncated), "truncation never raises a counter");
            let mut restored = truncated.clone();
            evicted.iter().for_each(|&entry| restored.raise(entry));
            assert_eq!(restored, a, "the evicted entries restore the original clock");
        }
    }
}
