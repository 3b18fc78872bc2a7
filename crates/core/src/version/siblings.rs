//! The versions that a replica holds for a key, or that a read returns (Dynamo §4.4, §4.5).
//!
//! No sibling replaces another. A key nearly always has a single version, whose allocation all replicas share, so
//! comparisons try pointer equality first.

use std::ops::Deref;
use std::rc::Rc;

use super::Dot;
use super::dot_runs::DotRuns;
use super::vector_clock::Order;
use super::{Scheme, Version, order};

/// A set of versions of one key, none of which replaces another, sorted by dot.
#[derive(Clone, Default)]
pub struct Siblings(Repr);

#[derive(Clone, Default)]
enum Repr {
    #[default]
    None,
    One(Version),
    /// Two or more versions. The list is shared, since replies, contexts and the checker all hold it. An
    /// `Rc<[Version]>` would grow every `Siblings` to 24 bytes.
    Many(Rc<Vec<Version>>),
}

/// Whether the entries that truncation dropped from an incoming version's clock count when the version is compared with
/// stored versions.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ClockScope {
    /// The dropped entries count. This applies to a write from its coordinator, or to its hint. Otherwise every write
    /// that truncates the clock would become a sibling of its predecessor.
    Write,
    /// Only the truncated clock counts. This applies to versions copied from storage by read repair, transfer or
    /// anti-entropy.
    Stored,
}

/// The result of merging an incoming version into the stored versions of its key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Applied {
    /// The version is stored.
    Stored {
        /// The number of stored versions that the incoming version replaced.
        dropped: u32,
    },
    /// Nothing changed, because this version, or a version that the scheme cannot distinguish from it, was already
    /// stored.
    AlreadyThere,
    /// The incoming version was discarded, because a stored version supersedes it.
    Obsolete,
}

/// The relation of an incoming version to a stored one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum MergeEffect {
    Replaces,
    Concurrent,
    Duplicate,
    Obsolete,
}

#[inline(always)]
pub(crate) fn merge_effect(stored: &Version, incoming: &Version, scheme: Scheme, scope: ClockScope) -> MergeEffect {
    match order(stored, incoming, scheme) {
        Order::Equal => MergeEffect::Duplicate,
        Order::After => MergeEffect::Obsolete,
        Order::Before => MergeEffect::Replaces,
        Order::Concurrent => {
            let truncated = scope == ClockScope::Write && !incoming.evicted().is_empty();
            let covered = truncated && !incoming.keeps(stored) && incoming.whole_clock_covers(stored.clock());
            if covered { MergeEffect::Replaces } else { MergeEffect::Concurrent }
        }
    }
}

/// Returns a test that recognises most versions that are concurrent with `incoming` without comparing whole clocks, which
/// is several times faster for a key with thousands of siblings. The versions must be tested in order of their dots.
#[inline(always)]
fn concurrency_filter(incoming: &Version, scheme: Scheme) -> impl FnMut(&Version) -> bool {
    let dot = incoming.dot();
    let mut kept = incoming.kept_runs().filter(|_| incoming.clock().covers(dot)).map(DotRuns::cursor);
    move |stored| match scheme {
        Scheme::Dotted => stored.dot() != dot && !stored.has_seen(dot) && !incoming.has_seen(stored.dot()),
        Scheme::VectorClock { .. } => {
            kept.as_mut().is_some_and(|is_kept| is_kept(stored.dot())) && !stored.clock().covers(dot)
        }
        Scheme::LastWriteWins => false,
    }
}

/// Returns what merging `incoming` into the sorted versions `stored` would do.
#[inline]
fn effect_on(stored: &[Version], incoming: &Version, scheme: Scheme, scope: ClockScope) -> Applied {
    let mut dropped = 0;
    let mut is_concurrent = concurrency_filter(incoming, scheme);
    for version in stored.iter().filter(|stored| !is_concurrent(stored)) {
        match merge_effect(version, incoming, scheme, scope) {
            MergeEffect::Duplicate => return Applied::AlreadyThere,
            MergeEffect::Obsolete => return Applied::Obsolete,
            MergeEffect::Concurrent => {}
            MergeEffect::Replaces => dropped += 1,
        }
    }
    Applied::Stored { dropped }
}

#[inline]
fn drop_replaced(stored: &mut Vec<Version>, incoming: &Version, scheme: Scheme, scope: ClockScope) {
    let mut is_concurrent = concurrency_filter(incoming, scheme);
    stored.retain(|version| {
        is_concurrent(version) || merge_effect(version, incoming, scheme, scope) != MergeEffect::Replaces
    });
}

impl Siblings {
    /// Creates an empty set of versions, which stands for a key that does not exist.
    pub fn new() -> Siblings {
        Siblings::default()
    }

    /// Creates a set that contains only `version`.
    pub fn one(version: Version) -> Siblings {
        Siblings(Repr::One(version))
    }

    /// The versions, sorted by dot.
    #[inline(always)]
    pub fn versions(&self) -> &[Version] {
        match &self.0 {
            Repr::None => &[],
            Repr::One(version) => std::slice::from_ref(version),
            Repr::Many(versions) => versions,
        }
    }

    /// Replaces each version by the result of `f`, which must be an equal version so that the set stays sorted.
    #[inline(always)]
    pub(crate) fn map(&self, mut f: impl FnMut(&Version) -> Version) -> Siblings {
        match &self.0 {
            Repr::One(version) => Siblings::one(f(version)),
            _ => Siblings::from_sorted(self.iter().map(f).collect()),
        }
    }

    /// Merges an incoming version into the set. It is discarded if a stored version equals or supersedes it. Otherwise
    /// it replaces its ancestors, and concurrent versions stay as its siblings.
    pub fn apply(&mut self, incoming: &Version, scheme: Scheme, scope: ClockScope) -> Applied {
        match &mut self.0 {
            Repr::None => {
                self.0 = Repr::One(incoming.clone());
                Applied::Stored { dropped: 0 }
            }
            Repr::One(stored) => match merge_effect(stored, incoming, scheme, scope) {
                MergeEffect::Duplicate => Applied::AlreadyThere,
                MergeEffect::Obsolete => Applied::Obsolete,
                MergeEffect::Replaces => {
                    *stored = incoming.clone();
                    Applied::Stored { dropped: 1 }
                }
                MergeEffect::Concurrent => {
                    *self = Siblings::from_unsorted(vec![stored.clone(), incoming.clone()]);
                    Applied::Stored { dropped: 0 }
                }
            },
            Repr::Many(stored) => {
                let index = stored.partition_point(|version| sort_key(version) < sort_key(incoming));
                if stored.get(index).is_some_and(|version| version.same(incoming)) {
                    return Applied::AlreadyThere;
                }
                let applied = effect_on(stored, incoming, scheme, scope);
                if let Applied::Stored { dropped } = applied {
                    let mut survivors = [&stored[..index], std::slice::from_ref(incoming), &stored[index..]].concat();
                    if dropped > 0 {
                        drop_replaced(&mut survivors, incoming, scheme, scope);
                    }
                    *self = Siblings::from_sorted(survivors);
                }
                applied
            }
        }
    }

    /// Applies each of `incoming`, all of which must be concurrent with the earlier ones. That saves comparing them with
    /// each other, which would take quadratic time.
    pub(crate) fn apply_concurrent<'a>(
        &mut self,
        incoming: impl Iterator<Item = &'a Version>,
        scheme: Scheme,
        scope: ClockScope,
    ) {
        let mut stored = self.to_vec();
        let mut added = Vec::new();
        for version in incoming {
            let Applied::Stored { dropped } = effect_on(&stored, version, scheme, scope) else { continue };
            if dropped > 0 {
                drop_replaced(&mut stored, version, scheme, scope);
            }
            added.push(version.clone());
        }
        stored.append(&mut added);
        *self = Siblings::from_unsorted(stored);
    }

    /// Removes the versions whose dot is in `past`, and returns their number. This is meant for dotted version vectors.
    #[cfg(test)]
    pub fn remove_covered(&mut self, past: &super::CausalContext) -> u32 {
        let kept: Vec<Version> = self.iter().filter(|version| !past.covers(version.dot())).cloned().collect();
        let dropped = (self.len() - kept.len()) as u32;
        if dropped > 0 {
            *self = Siblings::from_sorted(kept);
        }
        dropped
    }

    /// The causal context that a client gets by reading these versions.
    #[cfg(test)]
    pub fn context(&self, scheme: Scheme) -> super::CausalContext {
        super::CausalContext::from_versions(self, scheme)
    }

    /// Whether each of `others` is among these versions, or replaced by one of them.
    pub fn covers(&self, others: &[Version], scheme: Scheme) -> bool {
        difference_by_ptr(others, self)
            .all(|other| self.iter().any(|stored| matches!(order(stored, other, scheme), Order::Equal | Order::After)))
    }

    /// Whether the set has this very allocation of `version`.
    pub(crate) fn contains_ptr(&self, version: &Version) -> bool {
        let index = self.partition_point(|stored| sort_key(stored) < sort_key(version));
        self.get(index).is_some_and(|stored| stored.same(version))
    }

    /// Whether this set and `other` have equal versions, as far as the versioning scheme can distinguish versions.
    pub fn same(&self, other: &[Version]) -> bool {
        same_versions(self, other)
    }

    /// The sum of the versions' hashes, mod 2^64. It is 0 for an empty set.
    #[inline(always)]
    pub fn hash(&self) -> u64 {
        versions_hash(self)
    }

    #[inline(never)]
    fn from_many(versions: &[Version]) -> Siblings {
        Siblings::from_unsorted(versions.to_vec())
    }

    pub(crate) fn from_unsorted(mut versions: Vec<Version>) -> Siblings {
        versions.sort_by_key(sort_key);
        Siblings::from_sorted(versions)
    }

    fn from_sorted(mut versions: Vec<Version>) -> Siblings {
        Siblings(match versions.len() {
            0 => Repr::None,
            1 => Repr::One(versions.remove(0)),
            _ => Repr::Many(Rc::new(versions)),
        })
    }
}

impl Deref for Siblings {
    type Target = [Version];
    fn deref(&self) -> &[Version] {
        self.versions()
    }
}

impl std::fmt::Debug for Siblings {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

/// Two sets of siblings are equal if their versions come from the same writes.
impl PartialEq for Siblings {
    fn eq(&self, other: &Siblings) -> bool {
        self[..] == other[..]
    }
}

impl Eq for Siblings {}

impl From<&[Version]> for Siblings {
    /// Collects versions that are given in any order. The caller ensures that none of them supersedes another.
    #[inline(always)]
    fn from(versions: &[Version]) -> Siblings {
        match versions {
            [] => Siblings::new(),
            [only] => Siblings::one(only.clone()),
            many => Siblings::from_many(many),
        }
    }
}

/// Merges the replies of several replicas, and keeps the versions that no other version supersedes. This is the paper's
/// syntactic reconciliation.
pub fn reconcile<'a>(scheme: Scheme, replies: impl IntoIterator<Item = &'a [Version]>) -> Siblings {
    let mut replies = replies.into_iter();
    let mut all = Siblings::from(replies.next().unwrap_or(&[]));
    for reply in replies {
        if all.len() == reply.len() && all.iter().zip(reply).all(|(mine, theirs)| mine.same(theirs)) {
            continue;
        }
        for version in reply {
            all.apply(version, scheme, ClockScope::Stored);
        }
    }
    all
}

/// Yields the `versions` that are not among `others` by pointer. Both lists are sorted as siblings are.
#[inline]
pub(crate) fn difference_by_ptr<'v>(
    versions: &'v [Version],
    mut others: &[Version],
) -> impl Iterator<Item = &'v Version> {
    versions.iter().filter(move |version| {
        while let [other, rest @ ..] = others {
            let is_same = other.same(version);
            if !is_same && sort_key(other) > sort_key(version) {
                break;
            }
            others = rest;
            if is_same {
                return false;
            }
        }
        true
    })
}

/// Whether two sets have the same versions, as far as the scheme can distinguish them.
#[inline(always)]
pub fn same_versions(a: &[Version], b: &[Version]) -> bool {
    let same = |(x, y): (&Version, &Version)| x.same(y) || x.hash() == y.hash();
    match (a, b) {
        ([x], [y]) => same((x, y)),
        _ => a.len() == b.len() && a.iter().zip(b).all(same),
    }
}

/// The sum of the versions' hashes, mod 2^64. It is 0 for an empty slice.
#[inline(always)]
pub fn versions_hash(versions: &[Version]) -> u64 {
    match versions {
        [only] => only.hash(),
        _ => versions.iter().fold(0, |sum, version| sum.wrapping_add(version.hash())),
    }
}

#[inline(always)]
fn sort_key(version: &Version) -> (Dot, u64) {
    (version.dot(), version.hash())
}

#[cfg(test)]
mod tests {
    use std::slice::from_ref;

    use super::*;
    use crate::kernel::ids::ActorId;
    use crate::version::{NextCounter, Value, Write, WriteId, coordinate};

    const VECTOR: Scheme = Scheme::VectorClock { next: NextCounter::LocalMax, max_entries: Some(10) };
    const SCHEMES: [Scheme; 3] = [VECTOR, Scheme::Dotted, Scheme::LastWriteWins];

    /// The version that `actor`, with nothing stored, creates from `context`. `number` is its timestamp, value and
    /// write id.
    fn write(scheme: Scheme, actor: u32, context: &[Version], number: u64) -> Version {
        let (actor, now_ms, stamp) = (ActorId(actor), number as u32, number);
        let (value, size, write) = (Value::Blob(number), 1, WriteId(number));
        coordinate(scheme, &[], context, Write { actor, now_ms, stamp, value, size, write, issued: 0 })
    }

    #[test]
    fn concurrent_versions_replace_only_their_own_ancestors() {
        for scheme in [VECTOR, Scheme::Dotted] {
            let [old, shared, unrelated, outdated, blind] = [1, 2, 3, 4, 5].map(|n| write(scheme, n, &[], n.into()));
            let newer = write(scheme, 4, from_ref(&outdated), 6);
            let successor = write(scheme, 1, from_ref(&old), 7);
            let mut siblings = Siblings::from(&[old, shared.clone(), unrelated, newer][..]);
            siblings.apply_concurrent([&blind, &outdated, &shared, &successor].into_iter(), scheme, ClockScope::Write);
            assert_eq!(Vec::from_iter(siblings.iter().map(|version| version.write().0)), [7, 2, 3, 6, 5]);
        }
    }

    #[test]
    fn apply_replaces_ancestors_and_keeps_concurrent_versions() {
        for scheme in SCHEMES {
            let v1 = write(scheme, 1, &[], 1);
            let v2 = write(scheme, 2, from_ref(&v1), 2);
            let v3 = write(scheme, 3, from_ref(&v1), 3);
            let mut stored = Siblings::new();
            assert_eq!(stored.apply(&v1, scheme, ClockScope::Write), Applied::Stored { dropped: 0 });
            assert_eq!(stored.apply(&v1, scheme, ClockScope::Write), Applied::AlreadyThere);
            assert_eq!(stored.apply(&v2, scheme, ClockScope::Write), Applied::Stored { dropped: 1 });
            assert_eq!(stored.apply(&v1, scheme, ClockScope::Write), Applied::Obsolete);
            let last_wins = scheme == Scheme::LastWriteWins;
            let dropped = u32::from(last_wins);
            assert_eq!(stored.apply(&v3, scheme, ClockScope::Write), Applied::Stored { dropped });
            assert_eq!(stored.len(), if last_wins { 1 } else { 2 });
            let all = stored.clone();
            let v4 = write(scheme, 1, &all, 4);
            assert_eq!(stored.apply(&v4, scheme, ClockScope::Write), Applied::Stored { dropped: all.len() as u32 });
            assert_eq!(stored, Siblings::one(v4));
            assert!(stored.covers(&all, scheme) && !all.covers(&stored, scheme));
        }
    }

    #[test]
    fn reconcile_drops_ancestors_and_merges_contexts() {
        let [a, b, c] = [1, 2, 3];
        let v0 = write(VECTOR, a, &[], 1);
        let v1 = write(VECTOR, a, &[v0], 2);
        let v2 = write(VECTOR, b, from_ref(&v1), 3);
        let v3 = write(VECTOR, c, from_ref(&v1), 4);
        let read = reconcile(VECTOR, [from_ref(&v1), from_ref(&v2), from_ref(&v3)]);
        assert_eq!(read[..], [v2, v3], "the two conflict and replace the first");
        assert_eq!(read.context(VECTOR).clock().to_string(), "[1:2, 2:1, 3:1]");
    }

    #[test]
    fn sibling_order_is_independent_of_arrival_order() {
        for scheme in [VECTOR, Scheme::Dotted] {
            let versions = [1, 2, 3].map(|actor| write(scheme, actor, &[], u64::from(actor)));
            let forward = reconcile(scheme, versions.iter().map(from_ref));
            let backward = reconcile(scheme, versions.iter().rev().map(from_ref));
            assert_eq!(forward[..], backward[..]);
            assert!(forward.same(&backward) && forward.hash() == backward.hash());
            assert_eq!(reconcile(scheme, [&forward[..], &forward[..1]]), forward);
        }
    }

    #[test]
    fn last_write_wins_keeps_single_version() {
        let scheme = Scheme::LastWriteWins;
        let versions = [(1, 5), (2, 7), (3, 7), (1, 6)].map(|(actor, stamp)| write(scheme, actor, &[], stamp));
        let stored = reconcile(scheme, versions.iter().map(from_ref));
        assert_eq!(stored[..], [versions[2].clone()], "the greater actor wins a timestamp tie");
    }

    #[test]
    fn handles_are_small() {
        assert_eq!((size_of::<Version>(), size_of::<Siblings>()), (8, 16));
        assert_eq!(size_of::<Option<Version>>(), 8);
    }
}
