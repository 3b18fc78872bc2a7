//! A node's view of the membership: the set of changes that it knows (Dynamo §4.8.1).
//!
//! The set only grows, so two views reconcile by union, in any order and any number of times. Thousands of nodes hold
//! nearly equal views and compare them every second; therefore a view is an immutable list of shared chunks with a hash
//! of each and of all. Equal views have equal hashes, a superset is adopted by cloning its pointer, and a merge copies
//! only the chunks that differ.
//!
//! Tokens are fixed before the run, so the set determines the node's ring, and nodes need not gossip token maps as in
//! the paper. Traffic metrics still count gossip messages at their real size.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use std::rc::Rc;

const WORDS_PER_CHUNK: usize = 16;
/// The number of membership changes that one chunk of the bit set covers.
const CHANGES_PER_CHUNK: u32 = 64 * WORDS_PER_CHUNK as u32;

#[derive(Clone, Default, Debug)]
struct Chunk {
    hash: u128,
    words: [u64; WORDS_PER_CHUNK],
}

/// The set of membership changes that a node knows, by their numbers in the change log. Gossip merges these sets.
#[derive(Clone, Debug)]
pub struct View {
    hash: u128,
    chunks: Rc<[Rc<Chunk>]>,
}

impl PartialEq for View {
    fn eq(&self, other: &View) -> bool {
        self.hash == other.hash
    }
}

impl Eq for View {}

/// The number of changes that each of two views has and the other lacks.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Difference {
    pub mine: u32,
    pub theirs: u32,
}

/// Returns the hash of one membership change. The hash of a set of changes is the XOR of these hashes.
pub(super) fn change_hash(number: u32) -> u128 {
    xxhash_rust::xxh3::xxh3_128(&number.to_le_bytes())
}

impl View {
    /// Returns the view of a node that knows no membership change, not even the initial joins.
    pub fn empty() -> View {
        View { hash: 0, chunks: Rc::from([]) }
    }

    /// Returns a view that contains the changes numbered below `count`. The initial members start with such a view of
    /// their own joins.
    pub fn below(count: u32) -> View {
        let mut chunks = vec![Chunk::default(); count.div_ceil(CHANGES_PER_CHUNK) as usize];
        let mut hash = 0;
        for number in 0..count {
            let entry_hash = change_hash(number);
            chunks[(number / CHANGES_PER_CHUNK) as usize].add(number % CHANGES_PER_CHUNK, entry_hash);
            hash ^= entry_hash;
        }
        View { hash, chunks: chunks.into_iter().map(Rc::new).collect() }
    }

    /// Returns a hash of the set of known changes. Views are compared by this hash alone.
    pub fn hash(&self) -> u128 {
        self.hash
    }

    /// Returns whether the view contains the membership change with this number.
    pub fn contains(&self, number: u32) -> bool {
        self.chunks
            .get((number / CHANGES_PER_CHUNK) as usize)
            .is_some_and(|chunk| chunk.contains(number % CHANGES_PER_CHUNK))
    }

    /// Returns whether the view contains every change of `other`.
    pub(crate) fn includes(&self, other: &View) -> bool {
        self.difference(other).theirs == 0
    }

    /// Adds a membership change to the view, and returns whether the change was unknown before.
    pub fn insert(&mut self, number: u32) -> bool {
        if self.contains(number) {
            return false;
        }
        let index = (number / CHANGES_PER_CHUNK) as usize;
        let mut chunks = self.chunks.to_vec();
        while chunks.len() <= index {
            chunks.push(Rc::default());
        }
        let entry_hash = change_hash(number);
        Rc::make_mut(&mut chunks[index]).add(number % CHANGES_PER_CHUNK, entry_hash);
        self.hash ^= entry_hash;
        self.chunks = chunks.into();
        true
    }

    /// Counts the changes that each of two views has and the other lacks. Chunks that both share are skipped by
    /// comparing pointers.
    pub fn difference(&self, other: &View) -> Difference {
        let mut difference = Difference::default();
        if self.hash == other.hash {
            return difference;
        }
        for index in 0..self.chunks.len().max(other.chunks.len()) {
            match (self.chunks.get(index), other.chunks.get(index)) {
                (Some(mine), Some(theirs)) => {
                    if !Rc::ptr_eq(mine, theirs) && mine.hash != theirs.hash {
                        for (a, b) in mine.words.iter().zip(&theirs.words) {
                            difference.mine += (a & !b).count_ones();
                            difference.theirs += (b & !a).count_ones();
                        }
                    }
                }
                (Some(mine), None) => difference.mine += mine.len(),
                (None, Some(theirs)) => difference.theirs += theirs.len(),
                (None, None) => unreachable!("the index lies inside the longer list"),
            }
        }
        difference
    }

    /// Adds all changes of another view. Returns how many are new.
    #[cfg(test)]
    pub fn merge(&mut self, other: &View) -> u32 {
        let difference = self.difference(other);
        self.merge_known(other, difference);
        difference.theirs
    }

    /// Adds all changes of another view. `difference` must be the result of `self.difference(other)`.
    pub fn merge_known(&mut self, other: &View, difference: Difference) {
        match difference {
            // The other view contains all of this view, so both can share its chunks.
            Difference { mine: 0, .. } => {
                if !Rc::ptr_eq(&self.chunks, &other.chunks) {
                    *self = other.clone();
                }
            }
            Difference { theirs: 0, .. } => {}
            Difference { .. } => self.union_with(other),
        }
    }

    fn union_with(&mut self, other: &View) {
        let mut chunks = Vec::with_capacity(self.chunks.len().max(other.chunks.len()));
        let mut hash = 0;
        for index in 0..chunks.capacity() {
            let chunk = match (self.chunks.get(index), other.chunks.get(index)) {
                (Some(mine), Some(theirs)) if mine.hash != theirs.hash => {
                    mine.union_from(theirs, index as u32 * CHANGES_PER_CHUNK)
                }
                (Some(chunk), _) | (None, Some(chunk)) => Rc::clone(chunk),
                (None, None) => break,
            };
            hash ^= chunk.hash;
            chunks.push(chunk);
        }
        *self = View { hash, chunks: chunks.into() };
    }

    /// Returns the numbers of the membership changes in the view, in ascending order.
    pub fn numbers(&self) -> impl Iterator<Item = u32> + '_ {
        let words = self.chunks.iter().flat_map(|chunk| chunk.words.iter());
        words.enumerate().flat_map(|(index, &word)| set_bits(word).map(move |bit| index as u32 * 64 + bit))
    }
}

impl Chunk {
    fn contains(&self, bit: u32) -> bool {
        self.words[(bit / 64) as usize] >> (bit % 64) & 1 == 1
    }

    fn add(&mut self, bit: u32, entry_hash: u128) {
        self.words[(bit / 64) as usize] |= 1 << (bit % 64);
        self.hash ^= entry_hash;
    }

    fn len(&self) -> u32 {
        self.words.iter().map(|word| word.count_ones()).sum()
    }

    /// Returns the union of two different chunks whose bit 0 stands for the change `first`. A chunk that contains the
    /// other is reused.
    fn union_from(self: &Rc<Chunk>, other: &Rc<Chunk>, first: u32) -> Rc<Chunk> {
        let mut merged = Chunk::clone(self);
        for (index, &theirs) in other.words.iter().enumerate() {
            for bit in set_bits(theirs & !self.words[index]) {
                let bit = index as u32 * 64 + bit;
                merged.add(bit, change_hash(first + bit));
            }
        }
        match merged.hash {
            hash if hash == self.hash => Rc::clone(self),
            hash if hash == other.hash => Rc::clone(other),
            _ => Rc::new(merged),
        }
    }
}

fn set_bits(mut word: u64) -> impl Iterator<Item = u32> {
    std::iter::from_fn(move || {
        let bit = word.trailing_zeros();
        word &= word.wrapping_sub(1);
        (bit < 64).then_some(bit)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::BTreeSet;

    fn view(numbers: &BTreeSet<u32>) -> View {
        let mut view = View::empty();
        for &number in numbers {
            view.insert(number);
        }
        view
    }

    #[test]
    fn views_reconcile_by_union() {
        let (mut mine, mut theirs) = (View::below(3), View::below(3));
        mine.insert(3);
        theirs.insert(2_000);
        assert_eq!(mine.difference(&theirs), Difference { mine: 1, theirs: 1 });
        assert_eq!(mine.merge(&theirs), 1);
        assert_eq!(theirs.merge(&mine), 1);
        assert_eq!(mine, theirs);
        assert_eq!(mine.numbers().collect::<Vec<_>>(), [0, 1, 2, 3, 2_000]);
    }

    #[test]
    fn superset_is_adopted_without_copying() {
        let old = View::below(5_000);
        let mut newer = old.clone();
        newer.insert(5_000);
        let mut mine = old.clone();
        assert_eq!(mine.merge(&newer), 1);
        assert!(Rc::ptr_eq(&mine.chunks, &newer.chunks));
        assert!(Rc::ptr_eq(&mine.chunks[0], &old.chunks[0]), "untouched chunks stay shared");
        assert_eq!(mine.merge(&old), 0);
        assert!(Rc::ptr_eq(&mine.chunks, &newer.chunks));
    }

    proptest! {
        #[test]
        fn merging_is_union_in_any_order(
            a in prop::collection::btree_set(0u32..2_500, 0..40),
            b in prop::collection::btree_set(0u32..2_500, 0..40),
            c in prop::collection::btree_set(0u32..2_500, 0..40),
        ) {
            let union: BTreeSet<u32> = a.iter().chain(&b).chain(&c).copied().collect();
            let (va, vb, vc) = (view(&a), view(&b), view(&c));
            let mut left = va.clone();
            let added = left.merge(&vb);
            prop_assert_eq!(added as usize, b.difference(&a).count());
            left.merge(&vc);
            let mut right = vc.clone();
            right.merge(&vb);
            right.merge(&va);
            prop_assert_eq!(&left, &right);
            prop_assert_eq!(left.hash(), view(&union).hash());
            prop_assert_eq!(left.numbers().collect::<Vec<_>>(), union.into_iter().collect::<Vec<_>>());
            prop_assert_eq!(left.merge(&right), 0);
        }
    }
}
