//! Immutable bit sets stored as binary trees with structural sharing.
//!
//! Operations skip equal subtrees and cache results for large ones, as with binary decision diagrams (Bryant 1986).
//! Their cost is proportional to the change since a similar operation, regardless of gaps in the sets.

use std::cell::RefCell;
use std::rc::Rc;

use xxhash_rust::xxh3::xxh3_64;

/// A tree of 2^h words. The caller tracks the height h.
#[derive(Clone, Debug)]
pub(super) enum BitTree {
    /// A single word, or any number of all-zero or all-one words.
    Word(u64),
    Split(Rc<Split>),
}

#[derive(Debug)]
pub(super) struct Split {
    pub halves: [BitTree; 2],
    hash: u64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum SetOp {
    Union,
    Difference,
}

impl SetOp {
    pub(super) fn apply(self, word: u64, other: u64) -> u64 {
        if self == SetOp::Union { word | other } else { word & !other }
    }
}

/// The position of a subtree within a set.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct TreePosition {
    pub height: u32,
    pub first_word: u32,
}

impl TreePosition {
    pub(super) fn half(self, side: usize) -> TreePosition {
        let height = self.height - 1;
        TreePosition { height, first_word: self.first_word + ((side as u32) << height) }
    }
}

/// Shorter trees are faster to combine than to look up.
const MIN_CACHED_HEIGHT: u32 = 3;

/// Cache slots per height. In one shared table, the many cheap results would evict the few expensive ones.
const SLOTS_PER_HEIGHT: usize = 1024;

/// An operation, its operands' hashes, and its result.
type CacheSlot = Option<((SetOp, u64, u64), BitTree)>;

/// Caches recent operations on large trees. Results depend only on the operands, so all keys of a run share one cache.
#[derive(Default)]
pub(crate) struct SetOpCache(RefCell<Vec<CacheSlot>>);

fn hash_pair(left: u64, right: u64) -> u64 {
    xxh3_64([left, right].map(u64::to_le_bytes).as_flattened())
}

impl BitTree {
    pub(super) const EMPTY: BitTree = BitTree::Word(0);
    const FULL: BitTree = BitTree::Word(u64::MAX);

    pub(super) fn from_halves(halves: [BitTree; 2]) -> BitTree {
        match halves {
            [BitTree::Word(0), BitTree::Word(0)] => BitTree::EMPTY,
            [BitTree::Word(u64::MAX), BitTree::Word(u64::MAX)] => BitTree::FULL,
            _ => BitTree::Split(Rc::new(Split { hash: hash_pair(halves[0].hash(), halves[1].hash()), halves })),
        }
    }

    /// Returns a tree whose first `words` words are all ones.
    pub(super) fn filled(height: u32, words: u32) -> BitTree {
        match words {
            0 => BitTree::EMPTY,
            _ if words >= 1 << height => BitTree::FULL,
            _ => BitTree::from_halves(
                [words, words.saturating_sub(1 << (height - 1))].map(|count| BitTree::filled(height - 1, count)),
            ),
        }
    }

    /// Returns the hash. Trees with equal hashes are treated as equal.
    pub(super) fn hash(&self) -> u64 {
        match self {
            BitTree::Word(word) => *word,
            BitTree::Split(split) => split.hash,
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        matches!(self, BitTree::Word(0))
    }

    fn half(&self, side: usize) -> &BitTree {
        if let BitTree::Split(split) = self { &split.halves[side] } else { self }
    }

    pub(super) fn word(&self, height: u32, index: u32) -> u64 {
        match self {
            BitTree::Word(word) => *word,
            BitTree::Split(split) => split.halves[(index >> (height - 1) & 1) as usize].word(height - 1, index),
        }
    }

    /// Applies `operation` with a possibly shorter tree at `position`. Returns `None` if nothing changes.
    pub(super) fn apply_at(
        &self,
        height: u32,
        operation: SetOp,
        subtree: &BitTree,
        position: TreePosition,
        memo: &SetOpCache,
    ) -> Option<BitTree> {
        if height == position.height {
            return Some(self.combine(height, operation, subtree, memo)).filter(|tree| tree.hash() != self.hash());
        }
        let side = (position.first_word >> (height - 1) & 1) as usize;
        let mut halves =
            [self.half(side).apply_at(height - 1, operation, subtree, position, memo)?, self.half(1 - side).clone()];
        halves.swap(0, side);
        Some(BitTree::from_halves(halves))
    }

    fn combine(&self, height: u32, operation: SetOp, other: &BitTree, memo: &SetOpCache) -> BitTree {
        use SetOp::{Difference, Union};
        match (operation, self, other) {
            (_, BitTree::Word(word), BitTree::Word(other)) => BitTree::Word(operation.apply(*word, *other)),
            (_, _, BitTree::Word(0)) | (Union, BitTree::Word(u64::MAX), _) => self.clone(),
            (Union, BitTree::Word(0), _) | (Union, _, BitTree::Word(u64::MAX)) => other.clone(),
            (Difference, BitTree::Word(0), _) | (Difference, _, BitTree::Word(u64::MAX)) => BitTree::EMPTY,
            (Union, ..) if self.hash() == other.hash() => self.clone(),
            (Difference, ..) if self.hash() == other.hash() => BitTree::EMPTY,
            _ if height < MIN_CACHED_HEIGHT => self.combine_halves(height, operation, other, memo),
            _ => self.combine_cached(height, operation, other, memo),
        }
    }

    fn combine_cached(&self, height: u32, operation: SetOp, other: &BitTree, memo: &SetOpCache) -> BitTree {
        let cache_key = (operation, self.hash(), other.hash());
        let hash = (cache_key.1 ^ cache_key.2.rotate_left(32) ^ operation as u64) as usize;
        let slot = (height - MIN_CACHED_HEIGHT) as usize * SLOTS_PER_HEIGHT + hash % SLOTS_PER_HEIGHT;
        if let Some(Some((cached_key, tree))) = memo.0.borrow().get(slot)
            && *cached_key == cache_key
        {
            return tree.clone();
        }
        let tree = self.combine_halves(height, operation, other, memo);
        let mut results = memo.0.borrow_mut();
        if results.len() <= slot {
            results.resize(slot + 1, None);
        }
        results[slot] = Some((cache_key, tree.clone()));
        tree
    }

    fn combine_halves(&self, height: u32, operation: SetOp, other: &BitTree, memo: &SetOpCache) -> BitTree {
        let half = |side| self.half(side).combine(height - 1, operation, other.half(side), memo);
        let halves = [half(0), half(1)];
        let has_same_halves = |tree: &&BitTree| (0..2).all(|side| tree.half(side).hash() == halves[side].hash());
        [self, other].into_iter().find(has_same_halves).cloned().unwrap_or_else(|| BitTree::from_halves(halves))
    }
}
