//! A persistent set of dots: a changed copy shares all unchanged parts with the original. It exists for speed and
//! memory.
//!
//! A client that writes a shared key and never reads it has a dot in its context for each of its writes, and each of
//! its versions holds that context. The set is a binary trie whose leaves are bitmaps of 64 counters, so each new
//! version copies only one path. The trie's shape depends only on its contents.

use std::ops::RangeInclusive;
use std::rc::Rc;

use super::vector_clock::{Clock, Dot, Entry};
use crate::kernel::ids::ActorId;
use crate::kernel::rng::derive;

/// The number of low key bits that index into a leaf's bitmap.
const LEAF_BITS: u32 = 6;
const LEAF_MASK: u64 = (1 << LEAF_BITS) - 1;

/// A sorted set of dots.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct DotSet(Option<Rc<Node>>);

/// A subtree, which is never empty.
#[derive(PartialEq, Eq, Debug)]
struct Node {
    first: u64,
    last: u64,
    len: u64,
    /// The wrapping sum of the subtree's leaf hashes.
    hash: u64,
    kind: NodeKind,
}

#[derive(PartialEq, Eq, Debug)]
enum NodeKind {
    Bitmap(u64),
    /// Two subtrees, split at the highest bit in which `first` and `last` differ.
    Branch([DotSet; 2]),
}
use NodeKind::{Bitmap, Branch};

/// Packs a dot into a trie key, preserving order.
fn pack_dot(dot: Dot) -> u64 {
    u64::from(dot.actor.0) << 32 | u64::from(dot.counter)
}

fn unpack_dot(key: u64) -> Dot {
    Dot { actor: ActorId((key >> 32) as u32), counter: key as u32 }
}

impl DotSet {
    /// Builds a set from `dots`. Sorted input is fastest.
    pub(crate) fn from_dots(dots: &[Dot]) -> DotSet {
        let leaves = dots.chunk_by(|dot, next| pack_dot(*dot) >> LEAF_BITS == pack_dot(*next) >> LEAF_BITS);
        leaves.fold(DotSet::default(), |all, dots| {
            let bitmap = dots.iter().fold(0, |bitmap, dot| bitmap | 1 << (pack_dot(*dot) & LEAF_MASK));
            all.union(&DotSet::leaf(pack_dot(dots[0]), bitmap))
        })
    }

    pub(crate) fn len(&self) -> u64 {
        self.0.as_ref().map_or(0, |node| node.len)
    }

    #[inline(always)]
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_none()
    }

    /// A hash of all dots, in constant time. It is part of the digest of a run, so it must not change.
    pub(crate) fn hash(&self) -> u64 {
        self.0.as_ref().map_or(0, |node| node.hash)
    }

    #[inline(never)]
    pub(crate) fn contains(&self, dot: Dot) -> bool {
        let key = pack_dot(dot);
        let mut set = self;
        while let Some(node) = set.0.as_ref().filter(|node| node.first <= key && key <= node.last) {
            match &node.kind {
                Bitmap(bitmap) => return bitmap >> (key & LEAF_MASK) & 1 == 1,
                Branch(children) => set = &children[(key >> (node.first ^ node.last).ilog2() & 1) as usize],
            }
        }
        false
    }

    /// The greatest counter of an actor; 0 if it has no dot.
    #[inline(never)]
    pub(crate) fn max_counter(&self, actor: ActorId) -> u32 {
        let mut set = self;
        while let Some(node) = &set.0 {
            let (first, last) = (unpack_dot(node.first), unpack_dot(node.last));
            match &node.kind {
                _ if last.actor == actor => return last.counter,
                Branch(children) if first.actor <= actor && actor < last.actor => {
                    set = &children[(actor.0 >> (first.actor.0 ^ last.actor.0).ilog2() & 1) as usize];
                }
                _ => break,
            }
        }
        0
    }

    /// Visits all dots in ascending order.
    pub(crate) fn for_each(&self, mut visit: impl FnMut(Dot)) {
        self.for_each_in(&(unpack_dot(0)..=unpack_dot(u64::MAX)), &mut visit);
    }

    /// Visits the dots of a range in ascending order.
    pub(crate) fn for_each_in(&self, range: &RangeInclusive<Dot>, visit: &mut impl FnMut(Dot)) {
        let Some(node) = &self.0 else { return };
        let first = pack_dot(*range.start()).max(node.first);
        let last = pack_dot(*range.end()).min(node.last);
        match &node.kind {
            _ if first > last => {}
            Branch(children) => children.iter().for_each(|half| half.for_each_in(range, visit)),
            Bitmap(bitmap) => {
                let mut remaining = bitmap & u64::MAX << (first & LEAF_MASK) & u64::MAX >> (!last & LEAF_MASK);
                while remaining != 0 {
                    visit(unpack_dot(first & !LEAF_MASK | u64::from(remaining.trailing_zeros())));
                    remaining &= remaining - 1;
                }
            }
        }
    }

    /// All dots in ascending order.
    pub(crate) fn to_vec(&self) -> Vec<Dot> {
        let mut dots = Vec::with_capacity(self.len() as usize);
        self.for_each(|dot| dots.push(dot));
        dots
    }

    /// Returns the union. Two subtrees are not traversed if they are shared, or if one has no gaps and spans the other.
    pub(crate) fn union(&self, other: &DotSet) -> DotSet {
        let (Some(mine), Some(theirs)) = (&self.0, &other.0) else {
            return if self.is_empty() { other.clone() } else { self.clone() };
        };
        let (first, last) = (mine.first.min(theirs.first), mine.last.max(theirs.last));
        if Rc::ptr_eq(mine, theirs) || mine.len > last - first {
            return self.clone();
        } else if theirs.len > last - first {
            return other.clone();
        }
        let reuse_operand = |len: u64| [self, other].into_iter().find(|set| set.len() == len).cloned();
        match (&mine.kind, &theirs.kind) {
            (Bitmap(bits), Bitmap(other)) if first ^ last <= LEAF_MASK => {
                reuse_operand((bits | other).count_ones().into()).unwrap_or_else(|| DotSet::leaf(first, bits | other))
            }
            _ => {
                let bit = (first ^ last).ilog2();
                let [lower, upper] = [0, 1].map(|side| self.half(bit, side).union(other.half(bit, side)));
                reuse_operand(lower.len() + upper.len()).unwrap_or_else(|| DotSet::join(lower, upper))
            }
        }
    }

    /// Advances `clock` over the dots that are contiguous with it, and returns the dots that remain uncovered.
    pub(crate) fn compact_into(&self, clock: &mut Clock) -> DotSet {
        let Some(node) = &self.0 else { return DotSet::default() };
        let actor = unpack_dot(node.first).actor;
        let covered = pack_dot(Dot { actor, counter: clock.get(actor) });
        match &node.kind {
            _ if node.last <= covered => DotSet::default(),
            _ if node.first > covered + 1 && unpack_dot(node.last).actor == actor => self.clone(),
            Branch([lower, upper]) => {
                let lower = lower.compact_into(clock);
                let upper = upper.compact_into(clock);
                if lower.len() + upper.len() == node.len { self.clone() } else { DotSet::join(lower, upper) }
            }
            Bitmap(bitmap) => {
                let next = ((covered + 1) & LEAF_MASK) as u32;
                let contiguous = (bitmap >> next).trailing_ones();
                if contiguous > 0 {
                    clock.set(Entry { actor, counter: unpack_dot(covered).counter + contiguous, at_ms: 0 });
                }
                DotSet::leaf(node.first, bitmap & u64::MAX.unbounded_shl(next + contiguous))
            }
        }
    }

    /// Returns the subset whose keys have the value `side` at `bit`. All keys must agree above `bit`.
    fn half(&self, bit: u32, side: u64) -> &DotSet {
        match self.0.as_deref() {
            Some(Node { first, last, kind: Branch(children), .. }) if (first ^ last) >> bit == 1 => {
                &children[side as usize]
            }
            Some(node) if node.first >> bit & 1 == side => self,
            _ => &DotSet(None),
        }
    }

    /// Builds the leaf for the 64-key block of `key`, or an empty set if `bitmap` is 0.
    fn leaf(key: u64, bitmap: u64) -> DotSet {
        let base = key & !LEAF_MASK;
        DotSet((bitmap != 0).then(|| {
            Rc::new(Node {
                first: base | u64::from(bitmap.trailing_zeros()),
                last: base | u64::from(bitmap.ilog2()),
                len: bitmap.count_ones().into(),
                hash: derive(derive(base, 1) ^ bitmap, 1),
                kind: Bitmap(bitmap),
            })
        }))
    }

    /// Joins the two sides of a split, either of which may be empty.
    fn join(lower: DotSet, upper: DotSet) -> DotSet {
        let (Some(low), Some(high)) = (&lower.0, &upper.0) else { return DotSet(lower.0.or(upper.0)) };
        let first = low.first;
        let last = high.last;
        let len = low.len + high.len;
        let hash = low.hash.wrapping_add(high.hash);
        DotSet(Some(Rc::new(Node { first, last, len, hash, kind: Branch([lower, upper]) })))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::kernel::rng::{Purpose, Stream};

    const ACTORS: [u32; 4] = [0, 1, 6, u32::MAX];

    fn dot(actor: u32, counter: u32) -> Dot {
        Dot { actor: ActorId(actor), counter }
    }

    /// Returns random sorted dot lists, from dense to empty. Some reach the maximum counter.
    fn sample_dot_lists() -> Vec<Vec<Dot>> {
        let mut draws = Stream::new(1, Purpose::Delay, 0);
        (0..60)
            .map(|case: u32| {
                let counters = (1..case * 5).chain((u32::MAX - 70..=u32::MAX).filter(|_| case % 4 == 1));
                let all = ACTORS.into_iter().flat_map(|actor| counters.clone().map(move |counter| dot(actor, counter)));
                all.filter(|_| draws.chance([1.0, 0.98, 0.5, 0.05, 0.005, 0.9, 0.995][case as usize % 7])).collect()
            })
            .collect()
    }

    #[test]
    fn queries_match_sorted_list() {
        for list in sample_dot_lists() {
            let set = DotSet::from_dots(&list);
            assert_eq!((set.to_vec(), set.len()), (list.clone(), list.len() as u64));
            for actor in ACTORS.into_iter().chain([3, 7]) {
                let last = list.iter().rfind(|dot| dot.actor.0 == actor);
                assert_eq!(set.max_counter(ActorId(actor)), last.map_or(0, |dot| dot.counter));
                for dot in (0..320).chain([u32::MAX]).map(|counter| dot(actor, counter)) {
                    assert_eq!(set.contains(dot), list.binary_search(&dot).is_ok(), "{dot}");
                }
                for (first, last) in [(1, 1), (5, 63), (63, 64), (64, 200), (130, u32::MAX)] {
                    let (range, mut found) = (dot(actor, first)..=dot(actor, last), Vec::new());
                    set.for_each_in(&range, &mut |dot| found.push(dot));
                    assert!(found.iter().eq(list.iter().filter(|dot| range.contains(dot))), "{range:?}");
                }
            }
        }
    }

    #[test]
    fn union_shape_and_hash_depend_only_on_contents() {
        let lists = sample_dot_lists();
        for (left, right) in lists.iter().flat_map(|list| lists.iter().step_by(5).map(move |other| (list, other))) {
            let both = Vec::from_iter(BTreeSet::from_iter(left.iter().chain(right).copied()));
            let union = DotSet::from_dots(left).union(&DotSet::from_dots(right));
            assert!(union.to_vec() == both && union == DotSet::from_dots(&both));
            assert_eq!(union.hash() == DotSet::from_dots(left).hash(), both == *left);
        }
    }

    #[test]
    fn compact_into_advances_clock_to_first_gap() {
        for list in sample_dot_lists() {
            for counter in [0, 1, 62, 63, 64, 127, 250, u32::MAX - 71, u32::MAX] {
                let entry = |Dot { actor, counter }| Entry { actor, counter, at_ms: 0 };
                let mut clock = Clock::from_entries(ACTORS[1..].iter().map(|actor| entry(dot(*actor, counter))));
                let (mut expected_clock, mut remaining) = (clock.clone(), Vec::new());
                for &dot in list.iter().filter(|dot| !clock.covers(**dot)) {
                    if dot.counter == expected_clock.get(dot.actor) + 1 {
                        expected_clock.set(entry(dot))
                    } else {
                        remaining.push(dot)
                    }
                }
                assert_eq!(
                    (DotSet::from_dots(&list).compact_into(&mut clock), clock),
                    (DotSet::from_dots(&remaining), expected_clock)
                );
            }
        }
    }
}
