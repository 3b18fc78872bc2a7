//! The causal past of a reader for one key: a clock, and events beyond its gaps (the context of Dynamo §4.4).
//!
//! A client that has seen the second event of an actor but not the first has a past with a gap. With a plain clock, its
//! next write would replace a value that it never saw.

use std::borrow::Cow;

use super::vector_clock::{Clock, Dot, Entry};
use super::{Scheme, Version};
use crate::kernel::ids::ActorId;

/// The set of writes that a reader has seen: every write up to the counters of a clock, plus single dots that follow a
/// missing counter.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Past {
    clock: Clock,
    scattered: Vec<Dot>,
}

impl Past {
    /// The causal past of a client that has read `versions`.
    pub fn of(versions: &[Version], scheme: Scheme) -> Past {
        if versions.len() > 1 && scheme == Scheme::Dotted {
            return Past::of_dotted(versions);
        }
        let mut past = Past::default();
        for version in versions {
            past.see(version, scheme);
        }
        past
    }

    /// The causal past of several dotted versions, without closing the gaps anew for each.
    fn of_dotted(versions: &[Version]) -> Past {
        let mut own: Vec<Dot> = versions.iter().map(Version::dot).collect();
        own.sort_unstable();
        own.dedup();
        let mut past = Past { clock: Clock::new(), scattered: united(&scattered_of(versions), &own) };
        versions.iter().for_each(|version| past.clock.merge(version.clock()));
        past.close_gaps();
        past
    }

    /// The clock that covers each actor's writes up to the first missing counter.
    #[cfg(test)]
    pub fn clock(&self) -> &Clock {
        &self.clock
    }

    /// The sorted dots that follow a missing counter. Only dotted version vectors have any.
    #[cfg(test)]
    pub fn scattered(&self) -> &[Dot] {
        &self.scattered
    }

    pub fn covers(&self, dot: Dot) -> bool {
        self.clock.covers(dot) || self.scattered.binary_search(&dot).is_ok()
    }

    /// The greatest counter of `actor` in this causal past, even if smaller counters are missing.
    pub fn greatest(&self, actor: ActorId) -> u32 {
        greatest_counter(&self.scattered, actor).max(self.clock.get(actor))
    }

    /// The context's size on the wire: 12 bytes for each clock entry and 8 for each separate dot.
    #[cfg(test)]
    pub fn wire_bytes(&self) -> u64 {
        12 * self.clock.len() as u64 + 8 * self.scattered.len() as u64
    }

    /// Adds a version's own write, and all writes that the version has seen, to this causal past.
    pub fn see(&mut self, version: &Version, scheme: Scheme) {
        self.clock.merge(version.clock());
        if let Scheme::Dotted = scheme {
            let Dot { actor, counter } = version.dot();
            if self.scattered.is_empty() && version.scattered().is_empty() && counter == self.clock.get(actor) + 1 {
                self.clock.set(Entry { actor, counter, at_ms: 0 });
                return;
            }
            self.scattered = united(version.scattered(), &united(&self.scattered, &[version.dot()]));
            self.close_gaps();
        }
    }

    /// Removes the dots that the clock covers, and moves those into it that continue it.
    fn close_gaps(&mut self) {
        let mut first = 0;
        while let Some(&Dot { actor, .. }) = self.scattered.get(first) {
            let of_actor = &self.scattered[first..self.scattered.partition_point(|dot| dot.actor <= actor)];
            let seen = self.clock.get(actor);
            let covered = of_actor.partition_point(|dot| dot.counter <= seen);
            let next =
                of_actor[covered..].iter().zip(seen + 1..).take_while(|(dot, next)| dot.counter == *next).count();
            if next > 0 {
                self.clock.set(Entry { actor, counter: seen + next as u32, at_ms: 0 });
            }
            let left = of_actor.len() - covered - next;
            self.scattered.drain(first..first + covered + next);
            first += left;
        }
    }

    /// Splits the causal past into its clock and the dots that the clock does not cover.
    pub fn into_parts(self) -> (Clock, Box<[Dot]>) {
        (self.clock, self.scattered.into_boxed_slice())
    }
}

/// The greatest counter of an actor among sorted dots; 0 if it has none.
pub(super) fn greatest_counter(dots: &[Dot], actor: ActorId) -> u32 {
    let last = dots[..dots.partition_point(|dot| dot.actor <= actor)].last();
    last.filter(|dot| dot.actor == actor).map_or(0, |dot| dot.counter)
}

/// The scattered dots of all these versions, sorted and each once.
fn scattered_of(versions: &[Version]) -> Cow<'_, [Dot]> {
    if let [one] = versions {
        return one.scattered().into();
    }
    let (first, second) = versions.split_at(versions.len() / 2);
    match (scattered_of(first), scattered_of(second)) {
        (none, all) | (all, none) if none.is_empty() => all,
        (first, second) => united(&first, &second).into(),
    }
}

/// The union of two sorted lists. A client that only writes has a dot for each of its writes, but its lists differ in few
/// places, so whole stretches are copied.
fn united<'a>(mut one: &'a [Dot], mut other: &'a [Dot]) -> Vec<Dot> {
    let mut all = Vec::with_capacity(one.len().max(other.len()) + one.len().min(other.len()).min(8));
    while let (Some(first), Some(second)) = (one.first(), other.first()) {
        if second < first {
            std::mem::swap(&mut one, &mut other);
            continue;
        }
        let common = common_length(one, other);
        let length = if common > 0 { common } else { count_below(one, second) };
        all.extend_from_slice(&one[..length]);
        (one, other) = (&one[length..], &other[common..]);
    }
    all.extend_from_slice(one);
    all.extend_from_slice(other);
    all
}

/// The number of dots with which both lists begin.
fn common_length(one: &[Dot], other: &[Dot]) -> usize {
    const BLOCK: usize = 16;
    // Without an early exit, the comparison of a block is vectorised.
    let difference = |(one, other): (&Dot, &Dot)| (one.actor.0 ^ other.actor.0) | (one.counter ^ other.counter);
    let are_equal = |(one, other): &(&[Dot; BLOCK], &[Dot; BLOCK])| {
        one.iter().zip(*other).map(difference).fold(0, |all, bits| all | bits) == 0
    };
    if one[0] != other[0] {
        return 0;
    }
    let known = BLOCK * one.as_chunks().0.iter().zip(other.as_chunks().0).take_while(are_equal).count();
    known + one[known..].iter().zip(&other[known..]).take_while(|(one, other)| one == other).count()
}

/// How many sorted dots are less than `limit`, found in the logarithm of that number.
fn count_below(dots: &[Dot], limit: &Dot) -> usize {
    let mut end = 1;
    while end < dots.len() && dots[end] < *limit {
        end *= 2;
    }
    end / 2 + dots[end / 2..end.min(dots.len())].partition_point(|dot| dot < limit)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::version::{Parts, Value, WriteId};

    /// Builds a dotted version with the dot (`actor`, `counter`) and the causal past `clock`.
    fn version(actor: u32, counter: u32, clock: &[(u32, u32)]) -> Version {
        let entry = |&(actor, counter): &(u32, u32)| Entry { actor: ActorId(actor), counter, at_ms: 0 };
        let clock = Clock::from_entries(clock.iter().map(entry));
        let dot = Dot { actor: ActorId(actor), counter };
        let (evicted, scattered, kept) = Default::default();
        let (value, write) = (Value::Blob(0), WriteId(u64::from(counter)));
        let parts = Parts { clock, dot, evicted, scattered, kept, stamp: 0, value, size: 1, write };
        Version::new(Scheme::Dotted, parts)
    }

    #[test]
    fn a_gap_stays_until_it_is_filled() {
        let (first, second, third) = (version(1, 1, &[]), version(1, 2, &[]), version(1, 3, &[]));
        let mut past = Past::of(&[third.clone(), second.clone()], Scheme::Dotted);
        assert_eq!((past.clock().len(), past.scattered()), (0, &[second.dot(), third.dot()][..]));
        assert!(past.covers(third.dot()) && !past.covers(first.dot()));
        assert_eq!((past.greatest(ActorId(1)), past.wire_bytes()), (3, 16));
        past.see(&first, Scheme::Dotted);
        assert_eq!((past.clock().to_string(), past.scattered()), ("[1:3]".into(), &[][..]));
        assert_eq!(past.wire_bytes(), 12);
    }

    #[test]
    fn the_union_of_two_lists_is_that_of_two_sets() {
        let mut draws = crate::kernel::rng::Stream::new(1, crate::kernel::rng::Purpose::Delay, 0);
        for case in 0..300 {
            let all = (0..case % 150).map(|at| Dot { actor: ActorId(at / 60), counter: at % 60 + 1 });
            let [one, other] = [case % 5, case % 7].map(|often| {
                let chance = [1.0, 0.98, 0.5, 0.05, 0.0, 0.9, 0.99][often as usize];
                Vec::from_iter(all.clone().filter(|_| draws.chance(chance)))
            });
            let both = Vec::from_iter(all.filter(|dot| one.contains(dot) || other.contains(dot)));
            assert_eq!(united(&one, &other), both, "{case}");
        }
    }

    #[test]
    fn gaps_of_several_actors_do_not_mix() {
        let past = Past::of(&[version(1, 2, &[]), version(2, 1, &[]), version(3, 5, &[(3, 3)])], Scheme::Dotted);
        let [a, b, c] = [(1, 2), (2, 1), (3, 5)].map(|(actor, counter)| Dot { actor: ActorId(actor), counter });
        assert_eq!(past.clock().to_string(), "[2:1, 3:3]");
        assert_eq!(past.scattered(), [a, c]);
        assert!([a, b, c].into_iter().all(|dot| past.covers(dot)));
        assert!(!past.covers(Dot { actor: ActorId(3), counter: 4 }));
    }
}
