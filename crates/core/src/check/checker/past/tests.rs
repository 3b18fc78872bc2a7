//! Compares `EventSet` with `BTreeSet`.

use std::collections::BTreeSet;

use super::*;
use crate::kernel::rng::derive;

fn assert_same(set: &EventSet, model: &BTreeSet<EventIndex>, end: EventIndex) {
    let mut events = set.events();
    events.sort_unstable();
    assert!(events.iter().eq(model), "{events:?} is not {model:?}");
    assert!((0..end + 200).filter(|event| set.contains(*event)).eq(events));
    assert_eq!(set.is_empty(), model.is_empty());
}

/// Generates random sets of events below `end`, each derived from earlier ones.
fn random_sets(seed: u64, end: EventIndex) -> Vec<(EventSet, BTreeSet<EventIndex>)> {
    let (mut sets, memo) = (vec![(EventSet::default(), BTreeSet::new())], &SetOpCache::default());
    for step in 0..150 {
        let sample = |stream, count: usize| derive(derive(seed, step), stream) as usize % count;
        let ((mut set, mut model), other) = (sets[sample(0, sets.len())].clone(), &sets[sample(1, sets.len())]);
        let event = sample(2, end as usize) as EventIndex;
        match sample(3, 8) {
            0 => (set, model) = (EventSet::all_below(event), (0..event).collect()),
            1 => (set, model) = (set.at_or_after(event, memo), model.split_off(&event)),
            2 | 3 => (set, model) = (set.difference(&other.0, memo), &model - &other.1),
            4 | 5 => {
                set.union_with(&other.0, memo);
                model.extend(&other.1);
            }
            6 => {
                set.insert_pair(event | 1);
                model.extend([event & !1, event | 1]);
            }
            _ => (0..event).rev().step_by(1 + sample(4, 90)).for_each(|event| {
                set.insert(event);
                model.insert(event);
            }),
        }
        sets.push((set, model));
    }
    sets
}

/// Sizes within one word, at its boundary, and large enough for cached tree operations.
const SIZES: [EventIndex; 6] = [10, 64, 66, 130, 600, 5000];

#[test]
fn set_operations_match_btree_set() {
    for (seed, end) in (0..60).zip(SIZES.into_iter().cycle()) {
        for (set, model) in random_sets(seed, end).iter() {
            assert_same(set, model, end);
        }
    }
}

#[test]
fn event_weight_is_sum_of_containing_set_weights() {
    for end in SIZES {
        let (mut sums, mut expected) = (vec![0; end as usize], vec![0; end as usize]);
        let mut add = |run: Range<EventIndex>, weight| run.for_each(|event| sums[event as usize] += weight);
        let mut accumulator = WeightAccumulator::default();
        for ((set, model), weight) in random_sets(1, end).iter().zip(1..) {
            accumulator.add_set(set, weight, &mut add);
            for &event in model.iter() {
                expected[event as usize] += weight;
            }
        }
        accumulator.finish(add);
        assert_eq!(sums, expected);
    }
}

#[test]
fn renumbering_skips_dropped_events() {
    for (seed, end) in (0..18).zip(SIZES.into_iter().cycle()) {
        // Each event is dropped, kept, or also absorbs its neighbour's index.
        let mut kept_before = vec![0];
        for index in 0..end {
            kept_before.push(kept_before[index as usize] + (derive(seed, index.into()) % 3) as EventIndex);
        }
        let memo = SetOpCache::default();
        let mut renumbering = Renumbering::new(&kept_before, &memo);
        for (mut set, model) in random_sets(seed, end) {
            renumbering.renumber(&mut set);
            let new_range = |event: EventIndex| kept_before[event as usize]..kept_before[event as usize + 1];
            assert_same(&set, &model.into_iter().flat_map(new_range).collect(), 2 * end);
        }
    }
}
