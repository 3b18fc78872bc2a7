//! A stable sort that is compiled once, for code that is not hot.
//!
//! The standard sorts are monomorphised for each type and closure, which adds several seconds to the build. These
//! functions sort indices through a dynamic comparator, so they allocate and are a few times slower.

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

/// Sorts short slices on hot paths, such as a request's replicas, with a stable insertion sort that computes each key
/// once.
#[inline]
pub(crate) fn insertion_sort_by_key<T: Copy, K: Ord + Copy + Default>(items: &mut [T], key: impl Fn(&T) -> K) {
    let mut keys = [K::default(); 12];
    let Some(keys) = keys.get_mut(..items.len()) else { return by_key(items, key) };
    for next in 0..items.len() {
        let item = items[next];
        let next_key = key(&items[next]);
        let mut index = next;
        while index > 0 && keys[index - 1] > next_key {
            items[index] = items[index - 1];
            keys[index] = keys[index - 1];
            index -= 1;
        }
        items[index] = item;
        keys[index] = next_key;
    }
}

#[inline(never)]
fn sorted_indices(count: usize, compare: &dyn Fn(usize, usize) -> Ordering) -> Vec<usize> {
    let mut order: Vec<usize> = (0..count).collect();
    order.sort_by(|&left, &right| compare(left, right));
    order
}

/// Moves item `order[i]` to index `i` by following the permutation's cycles.
#[inline(never)]
fn permute(mut order: Vec<usize>, swap: &mut dyn FnMut(usize, usize)) {
    for first in 0..order.len() {
        let mut index = first;
        loop {
            let from = std::mem::replace(&mut order[index], index);
            if from == first {
                break;
            }
            swap(index, from);
            index = from;
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn matches_std_stable_sort(mut actual in prop::collection::vec((0u8..8, any::<u8>()), 0..100)) {
            let mut expected = actual.clone();
            super::by_key(&mut actual, |pair| pair.0);
            expected.sort_by_key(|pair| pair.0);
            prop_assert_eq!(&actual, &expected);
            super::ascending(&mut actual);
            prop_assert!(actual.is_sorted());
        }
    }
}
