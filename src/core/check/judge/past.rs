//! Sets of events. The latest 64, which are all that most keys have at a time, are one word.
//!
//! A log of hints keeps every version of an outage alive, each with the set of what it had seen. These sets have a gap for
//! every failed or overwritten write, but differ only near their ends, so they share their earlier words.

mod sweep;
#[cfg(test)]
mod tests;
mod tree;

use std::ops::Range;
use std::rc::Rc;

pub(super) use sweep::{Renumbering, WeightAccumulator};
pub(super) use tree::SetOpCache;
use tree::{BitTree, SetOp, TreePosition};

/// A put or a version, by its index among those of its key.
pub(super) type EventIndex = u32;

/// The events of a word.
const BITS: EventIndex = u64::BITS;

/// A set of events.
#[derive(Clone, Default, Debug)]
pub(super) struct EventSet {
    latest: u64,
    earlier: Option<Rc<Earlier>>,
}

/// The words before the latest.
#[derive(Clone, Debug)]
struct Earlier {
    words: u32,
    tree: BitTree,
}

/// The height of the lowest tree with room for so many words.
fn height_for(words: u32) -> u32 {
    u32::BITS - words.saturating_sub(1).leading_zeros()
}

impl Earlier {
    fn place(&self) -> TreePosition {
        TreePosition { height: height_for(self.words), first_word: 0 }
    }
}

/// Visits the intervals of a [`Tree::Word`], in order.
#[inline(always)]
fn each_run(mut word: u64, place: TreePosition, mut visit: impl FnMut(Range<EventIndex>)) {
    let offset = place.first_word * BITS;
    while word != 0 {
        let first = word.trailing_zeros();
        // The carry runs through the interval.
        let behind = word.wrapping_add(1 << first);
        word &= behind;
        visit(offset + first..offset + (behind.trailing_zeros() << place.height));
    }
}

impl EventSet {
    /// All events before one.
    pub fn all_below(event: EventIndex) -> EventSet {
        let Some(last) = event.checked_sub(1) else { return EventSet::default() };
        let words = last / BITS;
        let earlier = if words > 0 {
            Some(Rc::new(Earlier { words, tree: BitTree::filled(height_for(words), words) }))
        } else {
            None
        };
        EventSet { latest: u64::MAX >> (BITS - 1 - last % BITS), earlier }
    }

    pub fn is_empty(&self) -> bool {
        self.latest == 0 && self.earlier.is_none()
    }

    /// The index of the latest word.
    #[inline(always)]
    fn words(&self) -> u32 {
        self.earlier.as_ref().map_or(0, |earlier| earlier.words)
    }

    #[inline(always)]
    fn place_of_latest(&self) -> TreePosition {
        TreePosition { height: 0, first_word: self.words() }
    }

    #[inline(always)]
    pub fn contains(&self, event: EventIndex) -> bool {
        let word = if event / BITS == self.words() { self.latest } else { self.other_word(event / BITS) };
        word >> (event % BITS) & 1 == 1
    }

    #[inline(never)]
    fn other_word(&self, index: u32) -> u64 {
        let earlier = self.earlier.as_ref().filter(|earlier| index < earlier.words);
        earlier.map_or(0, |earlier| earlier.tree.word(earlier.place().height, index))
    }

    #[inline(always)]
    pub fn insert(&mut self, event: EventIndex) {
        self.add_word(event / BITS, 1 << (event % BITS));
    }

    /// Adds an odd event and the one before it.
    #[inline(always)]
    pub fn insert_pair(&mut self, second: EventIndex) {
        self.add_word(second / BITS, 0b11 << ((second % BITS) & !1));
    }

    #[inline(always)]
    fn add_word(&mut self, index: u32, word: u64) {
        if index == self.words() { self.latest |= word } else { self.change_word(SetOp::Union, index, word) }
    }

    #[inline(always)]
    pub fn union_with(&mut self, other: &EventSet, memo: &SetOpCache) {
        if self.earlier.as_ref().map(Rc::as_ptr) == other.earlier.as_ref().map(Rc::as_ptr) {
            self.latest |= other.latest;
        } else {
            self.merge_earlier(other, memo);
        }
    }

    #[inline(never)]
    fn merge_earlier(&mut self, other: &EventSet, memo: &SetOpCache) {
        if other.words() > self.words() {
            let shorter = std::mem::replace(self, other.clone());
            self.change(SetOp::Union, &shorter, memo);
        } else {
            self.change(SetOp::Union, other, memo);
        }
    }

    /// The events that another set lacks.
    #[inline]
    pub fn difference(&self, other: &EventSet, memo: &SetOpCache) -> EventSet {
        if self.earlier.is_none() {
            let first = if other.earlier.is_none() { other.latest } else { other.other_word(0) };
            return EventSet { latest: self.latest & !first, earlier: None };
        }
        let mut rest = self.clone();
        rest.change(SetOp::Difference, other, memo);
        let is_empty = rest.latest == 0 && rest.earlier.as_ref().is_some_and(|earlier| earlier.tree.is_empty());
        if is_empty { EventSet::default() } else { rest }
    }

    /// The events from one on.
    pub fn at_or_after(&self, first: EventIndex, memo: &SetOpCache) -> EventSet {
        if first / BITS > self.words() {
            EventSet::default()
        } else {
            self.difference(&EventSet::all_below(first), memo)
        }
    }

    #[inline(never)]
    fn change(&mut self, operation: SetOp, other: &EventSet, memo: &SetOpCache) {
        if let Some(earlier) = &other.earlier {
            self.extend_to(earlier.words);
            self.change_earlier(operation, &earlier.tree, earlier.place(), memo);
            if self
                .earlier
                .as_ref()
                .is_some_and(|known| (known.words, known.tree.hash()) == (earlier.words, earlier.tree.hash()))
            {
                self.earlier = Some(Rc::clone(earlier));
            }
        }
        if other.latest != 0 {
            self.change_word(operation, other.words(), other.latest);
        }
    }

    #[inline(never)]
    fn change_word(&mut self, operation: SetOp, index: u32, word: u64) {
        self.extend_to(index);
        if index == self.words() {
            self.latest = operation.apply(self.latest, word);
        } else {
            self.change_earlier_word(operation, index, word);
        }
    }

    fn change_earlier_word(&mut self, operation: SetOp, first_word: u32, word: u64) {
        // No result for a single word is worth remembering.
        self.change_earlier(
            operation,
            &BitTree::Word(word),
            TreePosition { height: 0, first_word },
            &SetOpCache::default(),
        );
    }

    fn change_earlier(&mut self, operation: SetOp, part: &BitTree, place: TreePosition, memo: &SetOpCache) {
        let earlier = self.earlier.as_mut().expect("the set was extended");
        if let Some(tree) = earlier.tree.apply_at(earlier.place().height, operation, part, place, memo) {
            Rc::make_mut(earlier).tree = tree;
        }
    }

    /// Makes the word with this index the latest, unless a later one is.
    fn extend_to(&mut self, words: u32) {
        let place = self.place_of_latest();
        if words <= place.first_word {
            return;
        }
        let mut tree = self.earlier.as_ref().map_or(BitTree::EMPTY, |earlier| earlier.tree.clone());
        for _ in height_for(place.first_word)..height_for(words) {
            tree = BitTree::from_halves([tree, BitTree::EMPTY]);
        }
        self.earlier = Some(Rc::new(Earlier { words, tree }));
        let latest = std::mem::take(&mut self.latest);
        self.change_earlier_word(SetOp::Union, place.first_word, latest);
    }

    /// Its events, in any order.
    pub fn events(&self) -> Vec<EventIndex> {
        let mut events = Vec::new();
        let mut weighing = WeightAccumulator::default();
        weighing.add_set(self, 0, |run, _| events.extend(run));
        weighing.finish(|run, _| events.extend(run));
        events
    }
}
