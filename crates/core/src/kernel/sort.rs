//! A sort for short slices on hot paths.

/// Sorts a short slice, such as a request's replicas, with a stable insertion sort that computes each key
/// once.
#[inline]
pub(crate) fn insertion_sort_by_key<T: Copy, K: Ord + Copy + Default>(items: &mut [T], key: impl Fn(&T) -> K) {
    let mut keys = [K::default(); 12];
    let Some(keys) = keys.get_mut(..items.len()) else { return items.sort_by_key(key) };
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

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn matches_std_stable_sort(mut actual in prop::collection::vec((0u8..8, any::<u8>()), 0..20)) {
            let mut expected = actual.clone();
            super::insertion_sort_by_key(&mut actual, |pair| pair.0);
            expected.sort_by_key(|pair| pair.0);
            prop_assert_eq!(actual, expected);
        }
    }
}
