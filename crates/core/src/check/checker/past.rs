//! Sets of events, used for causal pasts. The latest 64 events, which are all that most keys have at any one time, fit
//! in one word.
//!
//! A hint log keeps every version from an outage alive, each with its own past. These sets have a gap for every failed
//! or overwritten write, but differ only near the end, so they share their earlier words.

mod sweep;
#[cfg(test)]
mod tests;
mod tree;

use std::ops::Range;
use std::rc::Rc;

pub(super) use sweep::{Renumbering, WeightAccumulator};
pub(super) use tree::SetOpCache;
use tree::{BitTree, SetOp, TreePosition};

/// The index of a put or version among its key's events.
pub(super) type EventIndex = u32;

/// Number of events per word.
const WORD_BITS: EventIndex = u64::BITS;

/// A bit set of events with structural sharing.
#[derive(Clone, Default, Debug)]
pub(super) struct EventSet {
    latest: u64,
    earlier: Option<Rc<EarlierWords>>,
}

/// All words before the latest.
#[derive(Clone, Debug)]
struct EarlierWords {
    words: u32,
    tree: BitTree,
}

/// Returns the minimum tree height that holds `words` words.
fn height_for(words: u32) -> u32 {
    u32::BITS - words.saturating_sub(1).leading_zeros()
}

impl EarlierWords {
    fn position(&self) -> TreePosition {
        TreePosition { height: height_for(self.words), first_word: 0 }
    }
}

/// Visits the runs of set bits in a [`BitTree::Word`], in order.
#[inline(always)]
fn for_each_run(mut word: u64, position: TreePosition, mut visit: impl FnMut(Range<EventIndex>)) {
    let offset = position.first_word * WORD_BITS;
    while word != 0 {
        let first = word.trailing_zeros();
        // The carry propagates through the run.
        let carried = word.wrapping_add(1 << first);
        word &= carried;
        visit(offset + first..offset + (carried.trailing_zeros() << position.height));
    }
}

impl EventSet {
    /// Returns the set `0..event`.
    pub(super) fn all_below(event: EventIndex) -> EventSet {
        let Some(last) = event.checked_sub(1) else { return EventSet::default() };
        let words = last / WORD_BITS;
        let earlier = if words > 0 {
            Some(Rc::new(EarlierWords { words, tree: BitTree::filled(height_for(words), words) }))
        } else {
            None
        };
        EventSet { latest: u64::MAX >> (WORD_BITS - 1 - last % WORD_BITS), earlier }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.latest == 0 && self.earlier.is_none()
    }

    /// Returns the latest word's index.
    #[inline(always)]
    fn latest_index(&self) -> u32 {
        self.earlier.as_ref().map_or(0, |earlier| earlier.words)
    }

    #[inline(always)]
    fn latest_position(&self) -> TreePosition {
        TreePosition { height: 0, first_word: self.latest_index() }
    }

    #[inline(always)]
    pub(super) fn contains(&self, event: EventIndex) -> bool {
        let word =
            if event / WORD_BITS == self.latest_index() { self.latest } else { self.other_word(event / WORD_BITS) };
        word >> (event % WORD_BITS) & 1 == 1
    }

    #[inline(never)]
    fn other_word(&self, index: u32) -> u64 {
        let earlier = self.earlier.as_ref().filter(|earlier| index < earlier.words);
        earlier.map_or(0, |earlier| earlier.tree.word(earlier.position().height, index))
    }

    #[inline(always)]
    pub(super) fn insert(&mut self, event: EventIndex) {
        self.add_word(event / WORD_BITS, 1 << (event % WORD_BITS));
    }

    /// Inserts the odd event `second` and its predecessor.
    #[inline(always)]
    pub(super) fn insert_pair(&mut self, second: EventIndex) {
        self.add_word(second / WORD_BITS, 0b11 << ((second % WORD_BITS) & !1));
    }

    #[inline(always)]
    fn add_word(&mut self, index: u32, word: u64) {
        if index == self.latest_index() { self.latest |= word } else { self.apply_word(SetOp::Union, index, word) }
    }

    #[inline(always)]
    pub(super) fn union_with(&mut self, other: &EventSet, memo: &SetOpCache) {
        if self.earlier.as_ref().map(Rc::as_ptr) == other.earlier.as_ref().map(Rc::as_ptr) {
            self.latest |= other.latest;
        } else {
            self.merge_earlier(other, memo);
        }
    }

    #[inline(never)]
    fn merge_earlier(&mut self, other: &EventSet, memo: &SetOpCache) {
        if other.latest_index() > self.latest_index() {
            let shorter = std::mem::replace(self, other.clone());
            self.apply(SetOp::Union, &shorter, memo);
        } else {
            self.apply(SetOp::Union, other, memo);
        }
    }

    /// Returns the events not in `other`.
    #[inline]
    pub(super) fn difference(&self, other: &EventSet, memo: &SetOpCache) -> EventSet {
        if self.earlier.is_none() {
            let first = if other.earlier.is_none() { other.latest } else { other.other_word(0) };
            return EventSet { latest: self.latest & !first, earlier: None };
        }
        let mut rest = self.clone();
        rest.apply(SetOp::Difference, other, memo);
        let is_empty = rest.latest == 0 && rest.earlier.as_ref().is_some_and(|earlier| earlier.tree.is_empty());
        if is_empty { EventSet::default() } else { rest }
    }

    /// Returns the events from `first` onwards.
    pub(super) fn at_or_after(&self, first: EventIndex, memo: &SetOpCache) -> EventSet {
        if first / WORD_BITS > self.latest_index() {
            EventSet::default()
        } else {
            self.difference(&EventSet::all_below(first), memo)
        }
    }

    #[inline(never)]
    fn apply(&mut self, operation: SetOp, other: &EventSet, memo: &SetOpCache) {
        if let Some(earlier) = &other.earlier {
            self.extend_to(earlier.words);
            self.apply_earlier(operation, &earlier.tree, earlier.position(), memo);
            if self
                .earlier
                .as_ref()
                .is_some_and(|current| (current.words, current.tree.hash()) == (earlier.words, earlier.tree.hash()))
            {
                self.earlier = Some(Rc::clone(earlier));
            }
        }
        if other.latest != 0 {
            self.apply_word(operation, other.latest_index(), other.latest);
        }
    }

    #[inline(never)]
    fn apply_word(&mut self, operation: SetOp, index: u32, word: u64) {
        self.extend_to(index);
        if index == self.latest_index() {
            self.latest = operation.apply(self.latest, word);
        } else {
            self.apply_earlier_word(operation, index, word);
        }
    }

    fn apply_earlier_word(&mut self, operation: SetOp, first_word: u32, word: u64) {
        // Single-word results are not worth caching.
        self.apply_earlier(
            operation,
            &BitTree::Word(word),
            TreePosition { height: 0, first_word },
            &SetOpCache::default(),
        );
    }

    fn apply_earlier(&mut self, operation: SetOp, subtree: &BitTree, position: TreePosition, memo: &SetOpCache) {
        let earlier = self.earlier.as_mut().expect("the set was extended");
        if let Some(tree) = earlier.tree.apply_at(earlier.position().height, operation, subtree, position, memo) {
            Rc::make_mut(earlier).tree = tree;
        }
    }

    /// Extends the set so that its latest word's index is at least `words`.
    fn extend_to(&mut self, words: u32) {
        let position = self.latest_position();
        if words <= position.first_word {
            return;
        }
        let mut tree = self.earlier.as_ref().map_or(BitTree::EMPTY, |earlier| earlier.tree.clone());
        for _ in height_for(position.first_word)..height_for(words) {
            tree = BitTree::from_halves([tree, BitTree::EMPTY]);
        }
        self.earlier = Some(Rc::new(EarlierWords { words, tree }));
        let latest = std::mem::take(&mut self.latest);
        self.apply_earlier_word(SetOp::Union, position.first_word, latest);
    }

    /// Returns the events in arbitrary order.
    pub(super) fn events(&self) -> Vec<EventIndex> {
        let mut events = Vec::new();
        let mut accumulator = WeightAccumulator::default();
        accumulator.add_set(self, 0, |run, _| events.extend(run));
        accumulator.finish(|run, _| events.extend(run));
        events
    }
}
