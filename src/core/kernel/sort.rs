//! A stable sort that is compiled once, for code that is not hot.
//!
//! The standard sorts are compiled anew for each type and each closure, which adds up to several seconds of the build. These
//! sort indices by a dynamic comparison, so they allocate and are a few times slower.

use std::cmp::Ordering;

/// Sorts as [`slice::sort`] does.
pub fn ascending<T: Ord>(items: &mut [T]) {
    by(items, T::cmp);
}

/// Sorts as [`slice::sort_by_key`] does.
pub fn by_key<T, K: Ord>(items: &mut [T], key: impl Fn(&T) -> K) {
    by(items, |left, right| key(left).cmp(&key(right)));
}

/// Sorts as [`slice::sort_by`] does.
pub fn by<T>(items: &mut [T], compare: impl Fn(&T, &T) -> Ordering) {
    let order = sorted_indices(items.len(), &|left, right| compare(&items[left], &items[right]));
    permute(order, &mut |left, right| items.swap(left, right));
}

/// The exception, for the replicas of a request: a stable insertion sort that computes each key once.
#[inline]
pub(crate) fn insertion_sort_by_key<T: Copy, K: Ord + Copy + Default>(items: &mut [T], key: impl Fn(&T) -> K) {
    let mut keys = [K::default(); 12];
    let Some(keys) = keys.get_mut(..items.len()) else { return by_key(items, key) };
    for next in 0..items.len() {
        let item = items[next];
        let next_key = key(&items[next]);
        let mut at = next;
        while at > 0 && keys[at - 1] > next_key {
            items[at] = items[at - 1];
            keys[at] = keys[at - 1];
            at -= 1;
        }
        items[at] = item;
        keys[at] = next_key;
    }
}

#[inline(never)]
fn sorted_indices(count: usize, compare: &dyn Fn(usize, usize) -> Ordering) -> Vec<usize> {
    let mut order: Vec<usize> = (0..count).collect();
    order.sort_by(|&left, &right| compare(left, right));
    order
}

/// Moves item `order[i]` to place `i`, cycle by cycle.
#[inline(never)]
fn permute(mut order: Vec<usize>, swap: &mut dyn FnMut(usize, usize)) {
    for first in 0..order.len() {
        let mut place = first;
        loop {
            let from = std::mem::replace(&mut order[place], place);
            if from == first {
                break;
            }
            swap(place, from);
            place = from;
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn it_agrees_with_the_standard_stable_sort(mut ours in prop::collection::vec((0u8..8, any::<u8>()), 0..100)) {
            let mut theirs = ours.clone();
            super::by_key(&mut ours, |pair| pair.0);
            theirs.sort_by_key(|pair| pair.0);
            prop_assert_eq!(&ours, &theirs);
            super::ascending(&mut ours);
            prop_assert!(ours.is_sorted());
        }
    }
}
