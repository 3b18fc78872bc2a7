//! A reader's causal context for one key (Dynamo §4.4): a clock, plus the non-contiguous dots that it cannot express.
//!
//! A client that has seen the second event of an actor but not the first has a past with a gap. With a plain clock, its
//! next write would replace a value that it never saw.

use super::vector_clock::{Clock, Dot, Entry};
use super::write::merged_clock;
use super::{DotSet, Scheme, Version};
use crate::kernel::ids::ActorId;

/// The set of writes that a reader has seen: every write up to the counters of a clock, plus single dots that follow a
/// missing counter.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct CausalContext {
    clock: Clock,
    scattered: DotSet,
}

impl CausalContext {
    /// The causal past of a client that has read `versions`.
    pub(crate) fn from_versions(versions: &[Version], scheme: Scheme) -> CausalContext {
        if versions.len() > 1 && scheme == Scheme::Dotted {
            return CausalContext::from_dotted_versions(versions);
        }
        let mut past = CausalContext::default();
        for version in versions {
            past.observe(version, scheme);
        }
        past
    }

    /// Builds the context of several dotted versions. The clocks are merged first, since one clock often covers most
    /// dots of the other versions.
    fn from_dotted_versions(versions: &[Version]) -> CausalContext {
        let mut clock = merged_clock(versions);
        let dots: Vec<_> = versions.iter().map(Version::dot).collect();
        let sets = versions.iter().filter_map(Version::extra_dot_set);
        let extra_dots =
            sets.fold(DotSet::from_dots(&dots), |extra_dots, set| extra_dots.union(&set.compact_into(&mut clock)));
        CausalContext { scattered: extra_dots.compact_into(&mut clock), clock }
    }

    /// The clock that covers each actor's writes up to the first missing counter.
    #[cfg(test)]
    pub fn clock(&self) -> &Clock {
        &self.clock
    }

    /// The sorted dots that follow a missing counter. Only dotted version vectors have any.
    #[cfg(test)]
    pub fn extra_dots(&self) -> Vec<Dot> {
        self.scattered.to_vec()
    }

    pub(crate) fn covers(&self, dot: Dot) -> bool {
        self.clock.covers(dot) || self.scattered.contains(dot)
    }

    /// The greatest counter of `actor` in this causal past, even if smaller counters are missing.
    pub(crate) fn max_counter(&self, actor: ActorId) -> u32 {
        self.scattered.max_counter(actor).max(self.clock.get(actor))
    }

    /// The context's size on the wire: 12 bytes for each clock entry and 8 for each separate dot.
    #[cfg(test)]
    pub fn wire_bytes(&self) -> u64 {
        12 * self.clock.len() as u64 + 8 * self.scattered.len()
    }

    /// Adds a version's own write, and all writes that the version has seen, to this causal past.
    pub(crate) fn observe(&mut self, version: &Version, scheme: Scheme) {
        self.clock.merge(version.clock());
        if let Scheme::Dotted = scheme {
            let Dot { actor, counter } = version.dot();
            if self.scattered.is_empty() && version.extra_dot_set().is_none() && counter == self.clock.get(actor) + 1 {
                self.clock.set(Entry { actor, counter, at_ms: 0 });
                return;
            }
            let with_dot = self.scattered.union(&DotSet::from_dots(&[version.dot()]));
            let extra_dots = version.extra_dot_set().map(|dots| dots.union(&with_dot)).unwrap_or(with_dot);
            self.scattered = extra_dots.compact_into(&mut self.clock);
        }
    }

    /// Splits the causal past into its clock and the dots that the clock does not cover.
    pub(super) fn into_parts(self) -> (Clock, DotSet) {
        (self.clock, self.scattered)
    }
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
    fn extra_dots_compact_into_clock_once_gap_is_filled() {
        let (first, second, third) = (version(1, 1, &[]), version(1, 2, &[]), version(1, 3, &[]));
        let mut past = CausalContext::from_versions(&[third.clone(), second.clone()], Scheme::Dotted);
        assert_eq!((past.clock().len(), past.extra_dots()), (0, vec![second.dot(), third.dot()]));
        assert!(past.covers(third.dot()) && !past.covers(first.dot()));
        assert_eq!((past.max_counter(ActorId(1)), past.wire_bytes()), (3, 16));
        past.observe(&first, Scheme::Dotted);
        assert_eq!((past.clock().to_string(), past.extra_dots()), ("[1:3]".into(), vec![]));
        assert_eq!(past.wire_bytes(), 12);
    }

    #[test]
    fn gaps_are_tracked_per_actor() {
        let past = CausalContext::from_versions(
            &[version(1, 2, &[]), version(2, 1, &[]), version(3, 5, &[(3, 3)])],
            Scheme::Dotted,
        );
        let [a, b, c] = [(1, 2), (2, 1), (3, 5)].map(|(actor, counter)| Dot { actor: ActorId(actor), counter });
        assert_eq!(past.clock().to_string(), "[2:1, 3:3]");
        assert_eq!(past.extra_dots(), [a, c]);
        assert!([a, b, c].into_iter().all(|dot| past.covers(dot)));
        assert!(!past.covers(Dot { actor: ActorId(3), counter: 4 }));
    }
}
