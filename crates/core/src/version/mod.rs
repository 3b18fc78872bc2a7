//! Versions of values and their causal order (Dynamo §4.4).
//!
//! Every write makes an immutable [`Version`] with a vector [`Clock`]. If no counter of one clock exceeds the other's,
//! the first version is an ancestor and can be forgotten. Versions of which neither is an ancestor are kept as
//! [`Siblings`] until a client reconciles them. To follow the paper in the source, read `vector_clock`, `write`,
//! `siblings` and `value`.
//!
//! A version is created once, by the coordinator of its write, and then shared by handle between replicas, messages and
//! the contexts of clients. One API, [`Siblings`], serves three schemes: vector clocks, dotted version vectors and last
//! write wins. This module is independent of nodes, messages and quorums.

#![allow(missing_docs, reason = "self-explanatory fields and variants are not documented")]

pub(crate) mod causal_context;
mod causality;
mod counters;
mod dot_runs;
mod dot_set;
#[cfg(test)]
mod laws;
mod memory;
mod merge;
mod persistent_set;
#[cfg(test)]
mod published_examples;
pub(crate) mod repair;
pub mod siblings;
pub(crate) mod value;
pub mod vector_clock;
pub(crate) mod write;

use std::cell::{Cell, OnceCell};
use std::fmt;
use std::rc::Rc;

pub use causal_context::CausalContext;
pub(crate) use causality::equals_or_supersedes;
pub use causality::order;
pub(crate) use counters::{max_counter, max_timestamp};
pub(crate) use dot_set::DotSet;
pub(crate) use memory::PrefetchAddress;
pub use memory::WeakVersion;
pub(crate) use repair::{missing_versions, read_repair_plan};
pub(crate) use siblings::Applied;
#[cfg(test)]
pub(crate) use siblings::reconcile;
pub use siblings::{ClockScope, Siblings};
pub use value::{CounterValue, MergeRule, SetValue, Value, merge_values};
pub use vector_clock::{Clock, Dot, Entry, Order};
pub use write::{Write, coordinate};
use xxhash_rust::xxh3::xxh3_64;

use crate::kernel::ids::KeyId;
use crate::kernel::time::SimTime;

/// The maximum size of a value in bytes: 2 GiB. Larger sizes drawn from a heavy-tailed distribution are capped to it.
pub const VALUE_BYTES_MAX: u64 = 1 << 31;

/// The id of a write, unique within a run.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct WriteId(pub u64);

impl WriteId {
    /// The bit that marks the id of a preloaded value. It is never set in the id of a client's write.
    const INITIAL: u64 = 1 << 63;

    /// The id of the value that a key holds before the run begins.
    pub const fn of_initial_value(key: KeyId) -> WriteId {
        WriteId(WriteId::INITIAL | key.0 as u64)
    }
}

/// How versions are identified and ordered.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Scheme {
    /// Dynamo's vector clocks over the ids of coordinators.
    ///
    /// Two writes by one coordinator from one context do not appear concurrent: with [`NextCounter::LocalMax`] the
    /// later one dominates, with [`NextCounter::Context`] both have the same clock.
    VectorClock {
        /// How the coordinator finds its next counter.
        next: NextCounter,
        /// The maximum number of entries in a clock; `None` for no limit.
        max_entries: Option<u32>,
    },
    /// Dotted version vectors: each version is one event (a dot) and the exact set of events before it.
    ///
    /// Source: Preguiça, Baquero, Almeida, Fonte, Gonçalves, "Dotted Version Vectors", 2010.
    Dotted,
    /// Each key keeps only the version with the latest timestamp, as in Cassandra. [`Version::cmp_by_age`] breaks ties.
    LastWriteWins,
}

/// How a coordinator with vector clocks finds the counter of its next write.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NextCounter {
    /// The coordinator adds one to its greatest counter in its stored versions and the client's context.
    LocalMax,
    /// The coordinator adds one to its counter in the client's context. Two of its writes from one context therefore
    /// get equal clocks.
    Context,
    /// The coordinator merges the clocks of its stored versions and the context, and increments its counter in the
    /// result. If the context does not cover all stored versions, they stay as siblings, so alternating writers
    /// accumulate siblings. Riak does this without dotted version vectors.
    Merged,
}

/// The contents of a [`Version`]. The fields that every message needs come first, so that they share a cache line
/// with the reference counts.
#[derive(Clone, Debug)]
#[repr(C)]
struct Body {
    hash: u64,
    dot: Dot,
    wire_bytes: u32,
    size: u32,
    index_hint: Cell<u32>,
    stamp: u64,
    write: WriteId,
    clock: Clock,
    value: Value,
    rare: Option<Box<RareFields>>,
}

/// The fields that few versions need. They are boxed so that all other versions take less memory.
#[derive(Clone, Default, Debug)]
struct RareFields {
    evicted: Vec<Entry>,
    scattered: DotSet,
    /// `scattered` as a list, built lazily by [`Version::scattered`].
    scattered_list: OnceCell<Box<[Dot]>>,
    kept: Box<[Dot]>,
    /// `kept` in the form that is searched and merged.
    kept_runs: dot_runs::DotRuns,
    deleted_at: SimTime,
    /// Whether this version's clock, or a clock from which it was derived, lost an entry to truncation.
    truncated: bool,
}

/// The fields from which [`Version::new`] builds a version.
#[derive(Clone, Debug)]
pub struct Parts {
    /// The clock to store. A vector clock includes this write. With dotted version vectors it is the part of the causal
    /// past that has no gaps, and with last write wins it is empty.
    pub clock: Clock,
    /// The coordinator and counter that identify this write.
    pub dot: Dot,
    /// The entries that truncation dropped from the vector clock. The write still replaces the versions that they
    /// cover.
    pub evicted: Vec<Entry>,
    /// With dotted version vectors, the writes in the causal past that `clock` cannot express because an earlier
    /// counter is missing. The dots are sorted.
    pub scattered: Box<[Dot]>,
    /// With [`NextCounter::Merged`], the sorted dots of the siblings that this write did not replace.
    pub kept: Box<[Dot]>,
    /// The write's timestamp, in the unit of the scheme's clock. It orders versions under last write wins and in
    /// `newest` merges.
    pub stamp: u64,
    pub value: Value,
    /// Size of the value in bytes.
    pub size: u32,
    pub write: WriteId,
}

/// An immutable version of one key's value, with its clock. It is reference-counted, so cloning is cheap.
#[derive(Clone)]
pub struct Version(Rc<Body>);

impl Version {
    /// Creates a version. The scheme decides which fields identify it, see [`Version::hash`].
    #[inline(always)]
    pub fn new(scheme: Scheme, parts: Parts) -> Version {
        let scattered = DotSet::from_dots(&parts.scattered);
        Version::with_lineage(scheme, parts, scattered, false)
    }

    /// Creates a version with `scattered` in place of the list in `parts`. `truncated` says whether the clock of a
    /// predecessor lost entries to truncation.
    #[inline(always)]
    fn with_lineage(scheme: Scheme, parts: Parts, scattered: DotSet, truncated: bool) -> Version {
        let truncated = truncated || !parts.evicted.is_empty();
        let Parts { clock, dot, evicted, scattered: _, kept, stamp, value, size, write } = parts;
        let hash = identity_hash(scheme, &clock, dot, stamp, write);
        let dot_count = 1 + scattered.len() as usize + kept.len();
        let deleted_at_bytes = if value == Value::Tombstone { 8 } else { 0 };
        let wire_bytes =
            size.saturating_add((12 * (clock.len() + evicted.len()) + 8 * dot_count + deleted_at_bytes) as u32);
        let rare = if truncated || dot_count > 1 {
            let kept_runs = dot_runs::DotRuns::new(&kept);
            Some(Box::new(RareFields { evicted, scattered, kept, kept_runs, truncated, ..RareFields::default() }))
        } else {
            None
        };
        Version(Rc::new(Body {
            hash,
            dot,
            wire_bytes,
            size,
            index_hint: Cell::new(0),
            stamp,
            write,
            clock,
            value,
            rare,
        }))
    }

    /// Sets the time at which the coordinator deleted the key, on a version that is not shared yet.
    pub fn deleted(mut self, time: SimTime) -> Version {
        let body = Rc::get_mut(&mut self.0).expect("a new version is not shared");
        body.rare.get_or_insert_default().deleted_at = time;
        self
    }

    /// The version's clock. A vector clock includes the version's own write. With dotted version vectors it is the part
    /// of the causal past that has no gaps, and with last write wins it is empty.
    pub fn clock(&self) -> &Clock {
        &self.0.clock
    }

    /// The write event that made the version.
    pub fn dot(&self) -> Dot {
        self.0.dot
    }

    /// Whether this version's clock, or a clock from which it was derived, lost an entry to truncation.
    pub fn is_truncated(&self) -> bool {
        self.0.rare.as_ref().is_some_and(|rare| rare.truncated)
    }

    /// Entries that truncation dropped from the clock.
    pub fn evicted(&self) -> &[Entry] {
        self.0.rare.as_ref().map_or(&[], |rare| &rare.evicted)
    }

    /// With dotted version vectors, the writes in the causal past that the clock cannot express because an earlier
    /// counter is missing.
    pub fn scattered(&self) -> &[Dot] {
        self.0.rare.as_ref().map_or(&[], |rare| rare.scattered_list.get_or_init(|| rare.scattered.to_vec().into()))
    }

    /// The dots of [`Version::scattered`], without the cost of listing them. Nearly all versions have none.
    #[inline(always)]
    pub(crate) fn extra_dot_set(&self) -> Option<&DotSet> {
        self.0.rare.as_ref().map(|rare| &rare.scattered).filter(|dots| !dots.is_empty())
    }

    /// The dots of the siblings that this write did not replace although its clock covers them, see
    /// [`NextCounter::Merged`].
    pub fn kept(&self) -> &[Dot] {
        self.0.rare.as_ref().map_or(&[], |rare| &rare.kept)
    }

    pub fn stamp(&self) -> u64 {
        self.0.stamp
    }

    /// The value that was written.
    pub fn value(&self) -> &Value {
        &self.0.value
    }

    /// Whether the write deleted the key.
    pub fn is_tombstone(&self) -> bool {
        matches!(self.0.value, Value::Tombstone)
    }

    /// For a tombstone, the time of the delete by the coordinator's clock. It is kept apart from the write's timestamp,
    /// which may come from a client or a Lamport clock.
    pub fn deleted_at(&self) -> SimTime {
        self.0.rare.as_ref().map_or(SimTime::ZERO, |rare| rare.deleted_at)
    }

    /// The sort key under last write wins. The later timestamp wins. In a tie a delete wins, and then the larger value,
    /// as in Cassandra, so that the result does not depend on the coordinator. The writer breaks any remaining tie.
    pub fn rank(&self) -> (u64, u16, &Value, Dot, WriteId) {
        (self.0.stamp, self.0.value.leading_bytes(), &self.0.value, self.0.dot, self.0.write)
    }

    /// Whether this version was preloaded before the run began, rather than written by a client.
    pub fn is_initial(&self) -> bool {
        self.0.write.0 & WriteId::INITIAL != 0
    }

    /// Orders two versions from older to newer by [`Version::rank`]. A preloaded value is older than every write, even
    /// a write with timestamp 0.
    pub fn cmp_by_age(&self, other: &Version) -> std::cmp::Ordering {
        other
            .is_initial()
            .cmp(&self.is_initial())
            .then(self.0.stamp.cmp(&other.0.stamp))
            .then_with(|| self.rank().cmp(&other.rank()))
    }

    /// Size of the value in bytes.
    pub fn size(&self) -> u32 {
        self.0.size
    }

    /// The write that made the version.
    pub fn write(&self) -> WriteId {
        self.0.write
    }

    /// Hash of the identity of the version in its scheme: the counters of a vector clock, a dot, or stamp and writer.
    /// Two versions with equal vector clocks have equal hashes even if their values differ, because the store cannot
    /// distinguish them.
    pub fn hash(&self) -> u64 {
        self.0.hash
    }

    /// Whether both versions point to one allocation, as [`Rc::ptr_eq`] tests.
    pub fn same(&self, other: &Version) -> bool {
        Rc::ptr_eq(&self.0, &other.0)
    }

    /// Copies the version's metadata, and puts a placeholder in place of its value.
    pub(crate) fn without_value(&self) -> Version {
        Version(Rc::new(Body { value: Value::Blob(0), ..(*self.0).clone() }))
    }

    /// Copies the version into a new allocation, whereas `clone` shares the allocation.
    pub fn copy(&self) -> Version {
        Version(Rc::new((*self.0).clone()))
    }

    /// Size in a message or on disk: the value, 12 bytes for each clock entry, 8 for each dot and 8 for the time of a
    /// delete.
    pub fn wire_bytes(&self) -> u64 {
        u64::from(self.0.wire_bytes)
    }

    /// Whether the write did not replace `other` although its merged clock covers it.
    pub fn keeps(&self, other: &Version) -> bool {
        self.kept_runs().is_some_and(|kept| kept.contains(other.0.dot))
    }

    fn kept_runs(&self) -> Option<&dot_runs::DotRuns> {
        self.0.rare.as_ref().map(|rare| &rare.kept_runs)
    }

    /// With dotted version vectors, whether the write `dot` is in this version's causal past.
    #[inline(always)]
    pub fn has_seen(&self, dot: Dot) -> bool {
        self.0.clock.covers(dot) || self.extra_dot_set().is_some_and(|dots| dots.contains(dot))
    }

    /// Whether this version's clock, as it was before truncation, equals or descends from `other`.
    pub fn whole_clock_covers(&self, other: &Clock) -> bool {
        other.entries().iter().all(|entry| {
            let evicted = self.evicted().iter().find(|dropped| dropped.actor == entry.actor);
            evicted.map_or(0, |dropped| dropped.counter).max(self.0.clock.get(entry.actor)) >= entry.counter
        })
    }
}

/// Two versions are equal if they come from one write and have equal identity hashes.
impl PartialEq for Version {
    fn eq(&self, other: &Version) -> bool {
        self.same(other) || self.0.write == other.0.write && self.0.hash == other.0.hash
    }
}

impl Eq for Version {}

impl fmt::Debug for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at {} {:?}", self.0.dot, self.0.clock, self.0.value)
    }
}

fn identity_hash(scheme: Scheme, clock: &Clock, dot: Dot, stamp: u64, write: WriteId) -> u64 {
    let pair = |actor: u32, counter: u32| u64::from(actor) << 32 | u64::from(counter);
    let packed_dot = pair(dot.actor.0, dot.counter);
    match scheme {
        Scheme::VectorClock { .. } => {
            let words = clock.entries().iter().map(|entry| pair(entry.actor.0, entry.counter).to_le_bytes());
            let mut buffer = [[0; 8]; 8];
            let Some(buffer) = buffer.get_mut(..clock.len()) else {
                return xxh3_64(words.collect::<Vec<_>>().as_flattened());
            };
            for (slot, word) in buffer.iter_mut().zip(words) {
                *slot = word;
            }
            xxh3_64(buffer.as_flattened())
        }
        Scheme::Dotted => xxh3_64(&packed_dot.to_le_bytes()),
        Scheme::LastWriteWins => xxh3_64([stamp, packed_dot, write.0].map(u64::to_le_bytes).as_flattened()),
    }
}

#[cfg(target_pointer_width = "64")]
const _: () = assert!(size_of::<Version>() == 8 && size_of::<Entry>() == 12 && size_of::<Siblings>() <= 24);
// The allocation of a version holds two reference counts in addition to the body.
const _: () = assert!(size_of::<Body>() <= 128, "Body must stay small: each key has several");
