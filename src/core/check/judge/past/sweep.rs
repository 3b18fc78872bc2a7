//! Work on all sets of a key together. A part that several of them share is visited once.

use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;

use super::tree::{BitTree, SetOpCache, TreePosition};
use super::{BITS, Earlier, EventIndex, EventSet, each_run};
use crate::kernel::map::Map;

/// Gives each event the sum of the weights of the sets that have it.
#[derive(Default)]
pub struct WeightAccumulator {
    /// By place and hash, so the highest come last.
    waiting: BTreeMap<(TreePosition, u64), (BitTree, u64)>,
}

impl WeightAccumulator {
    /// Calls `add` with intervals and their weights. Some are left to [`WeightAccumulator::finish`].
    #[inline(always)]
    pub fn add_set(&mut self, set: &EventSet, weight: u64, mut add: impl FnMut(Range<EventIndex>, u64)) {
        each_run(set.latest, set.place_of_latest(), |run| add(run, weight));
        if let Some(earlier) = &set.earlier {
            self.put_off(&earlier.tree, earlier.place(), weight);
        }
    }

    #[inline(never)]
    fn put_off(&mut self, tree: &BitTree, place: TreePosition, weight: u64) {
        let (_, sum) = self.waiting.entry((place, tree.hash())).or_insert_with(|| (tree.clone(), 0));
        *sum = sum.wrapping_add(weight);
    }

    pub fn finish(mut self, mut add: impl FnMut(Range<EventIndex>, u64)) {
        while let Some(((place, _), (tree, weight))) = self.waiting.pop_last() {
            match tree {
                BitTree::Word(word) => each_run(word, place, |run| add(run, weight)),
                BitTree::Split(split) => {
                    (0..2).for_each(|side| self.put_off(&split.halves[side], place.half(side), weight))
                }
            }
        }
    }
}

/// Renumbers events after some were dropped.
pub struct Renumbering<'a> {
    /// The number of events that are kept before each event, and before the end.
    kept_before: &'a [EventIndex],
    memo: &'a SetOpCache,
    /// What has become of each tree, by place and hash.
    renumbered: Map<(TreePosition, u64), EventSet>,
    /// The results by length and hash, so that equal ones share their memory.
    shared: Map<(u32, u64), Rc<Earlier>>,
}

impl<'a> Renumbering<'a> {
    pub fn new(kept_before: &'a [EventIndex], memo: &'a SetOpCache) -> Renumbering<'a> {
        Renumbering { kept_before, memo, renumbered: Map::default(), shared: Map::default() }
    }

    pub fn renumber(&mut self, set: &mut EventSet) {
        let old = std::mem::take(set);
        if let Some(earlier) = &old.earlier {
            *set = self.of_tree(&earlier.tree, earlier.place());
        }
        self.add_word(set, old.latest, old.place_of_latest());
        if let Some(earlier) = &mut set.earlier {
            *earlier = self.shared.entry((earlier.words, earlier.tree.hash())).or_insert(earlier.clone()).clone();
        }
    }

    #[inline(always)]
    fn add_word(&self, set: &mut EventSet, word: u64, place: TreePosition) {
        each_run(word, place, |run| {
            let first = self.kept_before[run.start as usize];
            let behind = self.kept_before[run.end as usize];
            let room = BITS - first % BITS;
            match behind - first {
                0 => {}
                count if count <= room + BITS => {
                    set.add_word(first / BITS, u64::MAX >> (BITS - count.min(room)) << (first % BITS));
                    if count > room {
                        set.add_word(first / BITS + 1, u64::MAX >> (BITS - (count - room)));
                    }
                }
                _ => set.union_with(
                    &EventSet::all_below(behind).difference(&EventSet::all_below(first), self.memo),
                    self.memo,
                ),
            }
        });
    }

    fn of_tree(&mut self, tree: &BitTree, place: TreePosition) -> EventSet {
        if let Some(known) = self.renumbered.get(&(place, tree.hash())) {
            return known.clone();
        }
        let mut set = EventSet::default();
        match tree {
            BitTree::Word(word) => self.add_word(&mut set, *word, place),
            BitTree::Split(split) => {
                (0..2).for_each(|side| set.union_with(&self.of_tree(&split.halves[side], place.half(side)), self.memo))
            }
        }
        self.renumbered.insert((place, tree.hash()), set.clone());
        set
    }
}
