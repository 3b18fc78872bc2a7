//! Bulk operations on all of a key's event sets, for compaction. Shared subtrees are visited once.

use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;

use super::tree::{BitTree, SetOpCache, TreePosition};
use super::{EarlierWords, EventIndex, EventSet, WORD_BITS, for_each_run};
use crate::kernel::map::Map;

/// Sums, for each event, the weights of the sets containing it.
#[derive(Default)]
pub(crate) struct WeightAccumulator {
    /// Keyed by position and hash, so the tallest trees sort last.
    pending: BTreeMap<(TreePosition, u64), (BitTree, u64)>,
}

impl WeightAccumulator {
    /// Calls `add` with event ranges and their weights, deferring some to [`WeightAccumulator::finish`].
    #[inline(always)]
    pub(crate) fn add_set(&mut self, set: &EventSet, weight: u64, mut add: impl FnMut(Range<EventIndex>, u64)) {
        for_each_run(set.latest, set.latest_position(), |run| add(run, weight));
        if let Some(earlier) = &set.earlier {
            self.defer(&earlier.tree, earlier.position(), weight);
        }
    }

    #[inline(never)]
    fn defer(&mut self, tree: &BitTree, position: TreePosition, weight: u64) {
        let (_, sum) = self.pending.entry((position, tree.hash())).or_insert_with(|| (tree.clone(), 0));
        *sum = sum.wrapping_add(weight);
    }

    pub(crate) fn finish(mut self, mut add: impl FnMut(Range<EventIndex>, u64)) {
        while let Some(((position, _), (tree, weight))) = self.pending.pop_last() {
            match tree {
                BitTree::Word(word) => for_each_run(word, position, |run| add(run, weight)),
                BitTree::Split(split) => {
                    (0..2).for_each(|side| self.defer(&split.halves[side], position.half(side), weight))
                }
            }
        }
    }
}

/// Renumbers events after some were dropped.
pub(crate) struct Renumbering<'a> {
    /// Number of surviving events before each event, and before the end.
    kept_before: &'a [EventIndex],
    memo: &'a SetOpCache,
    /// Cached result per tree, by position and hash.
    renumbered: Map<(TreePosition, u64), EventSet>,
    /// Results interned by length and hash, so that equal sets share memory.
    interned: Map<(u32, u64), Rc<EarlierWords>>,
}

impl<'a> Renumbering<'a> {
    pub(crate) fn new(kept_before: &'a [EventIndex], memo: &'a SetOpCache) -> Renumbering<'a> {
        Renumbering { kept_before, memo, renumbered: Map::default(), interned: Map::default() }
    }

    pub(crate) fn renumber(&mut self, set: &mut EventSet) {
        let old = std::mem::take(set);
        if let Some(earlier) = &old.earlier {
            *set = self.renumber_tree(&earlier.tree, earlier.position());
        }
        self.add_word(set, old.latest, old.latest_position());
        if let Some(earlier) = &mut set.earlier {
            *earlier = self.interned.entry((earlier.words, earlier.tree.hash())).or_insert(earlier.clone()).clone();
        }
    }

    #[inline(always)]
    fn add_word(&self, set: &mut EventSet, word: u64, position: TreePosition) {
        for_each_run(word, position, |run| {
            let first = self.kept_before[run.start as usize];
            let end = self.kept_before[run.end as usize];
            let free_bits = WORD_BITS - first % WORD_BITS;
            match end - first {
                0 => {}
                count if count <= free_bits + WORD_BITS => {
                    set.add_word(
                        first / WORD_BITS,
                        u64::MAX >> (WORD_BITS - count.min(free_bits)) << (first % WORD_BITS),
                    );
                    if count > free_bits {
                        set.add_word(first / WORD_BITS + 1, u64::MAX >> (WORD_BITS - (count - free_bits)));
                    }
                }
                _ => set.union_with(
                    &EventSet::all_below(end).difference(&EventSet::all_below(first), self.memo),
                    self.memo,
                ),
            }
        });
    }

    fn renumber_tree(&mut self, tree: &BitTree, position: TreePosition) -> EventSet {
        if let Some(cached) = self.renumbered.get(&(position, tree.hash())) {
            return cached.clone();
        }
        let mut set = EventSet::default();
        match tree {
            BitTree::Word(word) => self.add_word(&mut set, *word, position),
            BitTree::Split(split) => (0..2).for_each(|side| {
                set.union_with(&self.renumber_tree(&split.halves[side], position.half(side)), self.memo)
            }),
        }
        self.renumbered.insert((position, tree.hash()), set.clone());
        set
    }
}
