//! Immutable bit sets as binary trees, which share the parts in which they agree.
//!
//! An operation skips equal parts, and remembers its results for large ones, as with binary decision diagrams (Bryant
//! 1986). It therefore costs what has changed since a similar operation, however many gaps the sets have.

use std::cell::RefCell;
use std::rc::Rc;

use xxhash_rust::xxh3::xxh3_64;

/// The words of a set. A tree of height h has 2^h words, and its user knows h.
#[derive(Clone, Debug)]
pub(super) enum BitTree {
    /// One word or, if its bits are all equal, any number of such words.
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
    pub fn apply(self, word: u64, other: u64) -> u64 {
        if self == SetOp::Union { word | other } else { word & !other }
    }
}

/// Where a tree lies within a set.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct TreePosition {
    pub height: u32,
    pub first_word: u32,
}

impl TreePosition {
    pub fn half(self, side: usize) -> TreePosition {
        let height = self.height - 1;
        TreePosition { height, first_word: self.first_word + ((side as u32) << height) }
    }
}

/// Lower trees are combined faster than they are looked up.
const REMEMBERED_FROM: u32 = 3;

/// The results remembered for each height. With one table for all, the many cheap ones would displace the few dear ones.
const REMEMBERED: usize = 1024;

/// An operation, the hashes of its operands, and its result.
type Remembered = Option<((SetOp, u64, u64), BitTree)>;

/// The results of recent operations on large trees. They depend on the operands alone, so all keys of a run share them.
#[derive(Default)]
pub struct SetOpCache(RefCell<Vec<Remembered>>);

fn hash_of(left: u64, right: u64) -> u64 {
    xxh3_64([left, right].map(u64::to_le_bytes).as_flattened())
}

impl BitTree {
    pub const EMPTY: BitTree = BitTree::Word(0);
    const FULL: BitTree = BitTree::Word(u64::MAX);

    pub fn from_halves(halves: [BitTree; 2]) -> BitTree {
        match halves {
            [BitTree::Word(0), BitTree::Word(0)] => BitTree::EMPTY,
            [BitTree::Word(u64::MAX), BitTree::Word(u64::MAX)] => BitTree::FULL,
            _ => BitTree::Split(Rc::new(Split { hash: hash_of(halves[0].hash(), halves[1].hash()), halves })),
        }
    }

    /// A tree whose first `words` words are full.
    pub fn filled(height: u32, words: u32) -> BitTree {
        match words {
            0 => BitTree::EMPTY,
            _ if words >= 1 << height => BitTree::FULL,
            _ => BitTree::from_halves(
                [words, words.saturating_sub(1 << (height - 1))].map(|count| BitTree::filled(height - 1, count)),
            ),
        }
    }

    /// Trees with the same hash count as equal.
    pub fn hash(&self) -> u64 {
        match self {
            BitTree::Word(word) => *word,
            BitTree::Split(split) => split.hash,
        }
    }

    pub fn is_empty(&self) -> bool {
        matches!(self, BitTree::Word(0))
    }

    fn half(&self, side: usize) -> &BitTree {
        if let BitTree::Split(split) = self { &split.halves[side] } else { self }
    }

    pub fn word(&self, height: u32, index: u32) -> u64 {
        match self {
            BitTree::Word(word) => *word,
            BitTree::Split(split) => split.halves[(index >> (height - 1) & 1) as usize].word(height - 1, index),
        }
    }

    /// Adds or removes a tree that may be lower. Returns `None` if that changes nothing.
    pub fn apply_at(
        &self,
        height: u32,
        operation: SetOp,
        part: &BitTree,
        place: TreePosition,
        memo: &SetOpCache,
    ) -> Option<BitTree> {
        if height == place.height {
            return Some(self.combined(height, operation, part, memo)).filter(|tree| tree.hash() != self.hash());
        }
        let side = (place.first_word >> (height - 1) & 1) as usize;
        let mut halves =
            [self.half(side).apply_at(height - 1, operation, part, place, memo)?, self.half(1 - side).clone()];
        halves.swap(0, side);
        Some(BitTree::from_halves(halves))
    }

    fn combined(&self, height: u32, operation: SetOp, other: &BitTree, memo: &SetOpCache) -> BitTree {
        use SetOp::{Difference, Union};
        match (operation, self, other) {
            (_, BitTree::Word(word), BitTree::Word(other)) => BitTree::Word(operation.apply(*word, *other)),
            (_, _, BitTree::Word(0)) | (Union, BitTree::Word(u64::MAX), _) => self.clone(),
            (Union, BitTree::Word(0), _) | (Union, _, BitTree::Word(u64::MAX)) => other.clone(),
            (Difference, BitTree::Word(0), _) | (Difference, _, BitTree::Word(u64::MAX)) => BitTree::EMPTY,
            (Union, ..) if self.hash() == other.hash() => self.clone(),
            (Difference, ..) if self.hash() == other.hash() => BitTree::EMPTY,
            _ if height < REMEMBERED_FROM => self.combined_by_halves(height, operation, other, memo),
            _ => self.remembered(height, operation, other, memo),
        }
    }

    fn remembered(&self, height: u32, operation: SetOp, other: &BitTree, memo: &SetOpCache) -> BitTree {
        let question = (operation, self.hash(), other.hash());
        let hash = (question.1 ^ question.2.rotate_left(32) ^ operation as u64) as usize;
        let slot = (height - REMEMBERED_FROM) as usize * REMEMBERED + hash % REMEMBERED;
        if let Some(Some((asked, tree))) = memo.0.borrow().get(slot)
            && *asked == question
        {
            return tree.clone();
        }
        let tree = self.combined_by_halves(height, operation, other, memo);
        let mut results = memo.0.borrow_mut();
        if results.len() <= slot {
            results.resize(slot + 1, None);
        }
        results[slot] = Some((question, tree.clone()));
        tree
    }

    fn combined_by_halves(&self, height: u32, operation: SetOp, other: &BitTree, memo: &SetOpCache) -> BitTree {
        let half = |side| self.half(side).combined(height - 1, operation, other.half(side), memo);
        let halves = [half(0), half(1)];
        let has_them = |tree: &&BitTree| (0..2).all(|side| tree.half(side).hash() == halves[side].hash());
        [self, other].into_iter().find(has_them).cloned().unwrap_or_else(|| BitTree::from_halves(halves))
    }
}
