//! The sets against those of the standard library.

use std::collections::BTreeSet;

use super::*;
use crate::kernel::rng::derive;

fn assert_same(set: &EventSet, plain: &BTreeSet<EventIndex>, end: EventIndex) {
    let mut events = set.events();
    events.sort_unstable();
    assert!(events.iter().eq(plain), "{events:?} is not {plain:?}");
    assert!((0..end + 200).filter(|event| set.contains(*event)).eq(events));
    assert_eq!(set.is_empty(), plain.is_empty());
}

/// Sets of events before `end` that were made of each other.
fn drawn(seed: u64, end: EventIndex) -> Vec<(EventSet, BTreeSet<EventIndex>)> {
    let (mut sets, memo) = (vec![(EventSet::default(), BTreeSet::new())], &SetOpCache::default());
    for step in 0..150 {
        let draw = |which, count: usize| derive(derive(seed, step), which) as usize % count;
        let ((mut set, mut plain), other) = (sets[draw(0, sets.len())].clone(), &sets[draw(1, sets.len())]);
        let event = draw(2, end as usize) as EventIndex;
        match draw(3, 8) {
            0 => (set, plain) = (EventSet::all_below(event), (0..event).collect()),
            1 => (set, plain) = (set.at_or_after(event, memo), plain.split_off(&event)),
            2 | 3 => (set, plain) = (set.difference(&other.0, memo), &plain - &other.1),
            4 | 5 => {
                set.union_with(&other.0, memo);
                plain.extend(&other.1);
            }
            6 => {
                set.insert_pair(event | 1);
                plain.extend([event & !1, event | 1]);
            }
            _ => (0..event).rev().step_by(1 + draw(4, 90)).for_each(|event| {
                set.insert(event);
                plain.insert(event);
            }),
        }
        sets.push((set, plain));
    }
    sets
}

/// Within one word, at its end, and in trees whose results are remembered.
const ENDS: [EventIndex; 6] = [10, 64, 66, 130, 600, 5000];

#[test]
fn unions_and_differences_are_those_of_plain_sets() {
    for (seed, end) in (0..60).zip(ENDS.into_iter().cycle()) {
        for (set, plain) in drawn(seed, end).iter() {
            assert_same(set, plain, end);
        }
    }
}

#[test]
fn an_event_weighs_what_the_sets_weigh_that_have_it() {
    for end in ENDS {
        let (mut sums, mut expected) = (vec![0; end as usize], vec![0; end as usize]);
        let mut add = |run: Range<EventIndex>, weight| run.for_each(|event| sums[event as usize] += weight);
        let mut weighing = WeightAccumulator::default();
        for ((set, plain), weight) in drawn(1, end).iter().zip(1..) {
            weighing.add_set(set, weight, &mut add);
            for &event in plain.iter() {
                expected[event as usize] += weight;
            }
        }
        weighing.finish(add);
        assert_eq!(sums, expected);
    }
}

#[test]
fn numbers_are_given_anew_without_those_that_went() {
    for (seed, end) in (0..18).zip(ENDS.into_iter().cycle()) {
        // An event goes, stays, or takes over the number of its neighbour as well.
        let mut kept_before = vec![0];
        for at in 0..end {
            kept_before.push(kept_before[at as usize] + (derive(seed, at.into()) % 3) as EventIndex);
        }
        let memo = SetOpCache::default();
        let mut renumbering = Renumbering::new(&kept_before, &memo);
        for (mut set, plain) in drawn(seed, end) {
            renumbering.renumber(&mut set);
            let new = |event: EventIndex| kept_before[event as usize]..kept_before[event as usize + 1];
            assert_same(&set, &plain.into_iter().flat_map(new).collect(), 2 * end);
        }
    }
}
