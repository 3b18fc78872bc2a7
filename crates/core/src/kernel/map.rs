//! A deterministic hash map that does not expose its iteration order.
//!
//! The standard `HashMap` is randomly seeded, so results that depend on its order vary between runs. This map can only
//! list its keys sorted. It also compiles faster than `BTreeMap`, which should be used where iteration is needed.

#![expect(clippy::disallowed_types, reason = "its order cannot leak")]

use std::collections::hash_map::{Entry, HashMap};
use std::hash::{BuildHasherDefault, Hash, Hasher};

/// A fast hasher for IDs: one folded multiplication per word.
#[derive(Clone, Default)]
struct IdHasher(u64);

impl IdHasher {
    fn mix(&mut self, word: u64) {
        // The multiplier is the odd integer nearest to 2^64 divided by the golden ratio.
        let product = u128::from(self.0 ^ word ^ 0x2545_f491_4f6c_dd1d) * 0x9e37_79b9_7f4a_7c15;
        self.0 = product as u64 ^ (product >> 64) as u64;
    }
}

impl Hasher for IdHasher {
    fn finish(&self) -> u64 {
        self.0
    }

    fn write(&mut self, bytes: &[u8]) {
        for &byte in bytes {
            self.mix(byte.into());
        }
    }

    fn write_u16(&mut self, word: u16) {
        self.mix(word.into());
    }

    fn write_u32(&mut self, word: u32) {
        self.mix(word.into());
    }

    fn write_u64(&mut self, word: u64) {
        self.mix(word);
    }
}

/// A hash map for ID keys, with a fixed hasher.
#[derive(Clone)]
pub struct Map<K, V>(HashMap<K, V, BuildHasherDefault<IdHasher>>);

impl<K, V> std::fmt::Debug for Map<K, V> {
    /// Prints only the length, to hide the entry order.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "a map of {}", self.0.len())
    }
}

impl<K, V> Default for Map<K, V> {
    fn default() -> Map<K, V> {
        Map(HashMap::default())
    }
}

impl<K: Eq + Hash, V> Map<K, V> {
    /// Returns the number of entries.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns whether the map is empty.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the value for `key`.
    pub fn get(&self, key: &K) -> Option<&V> {
        self.0.get(key)
    }

    /// Returns whether `key` is present.
    pub fn contains_key(&self, key: &K) -> bool {
        self.get(key).is_some()
    }

    /// Returns the value for `key` mutably.
    pub fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        self.0.get_mut(key)
    }

    /// Returns the entry for `key`.
    pub fn entry(&mut self, key: K) -> Entry<'_, K, V> {
        self.0.entry(key)
    }

    /// Inserts a value and returns the previous one.
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        self.0.insert(key, value)
    }

    /// Removes a key and returns its value.
    pub fn remove(&mut self, key: &K) -> Option<V> {
        // Many maps are usually empty, and `HashMap::remove` would still hash the key.
        if self.is_empty() { None } else { self.0.remove(key) }
    }

    /// Retains the keys that satisfy `keep`. It is an `Fn`, so that it cannot record the order.
    pub fn retain(&mut self, keep: impl Fn(&K) -> bool) {
        self.0.retain(|key, _| keep(key));
    }

    /// Returns the keys in ascending order.
    pub(crate) fn sorted_keys(&self) -> Vec<K>
    where
        K: Ord + Copy,
    {
        let mut keys: Vec<K> = self.0.keys().copied().collect();
        keys.sort_unstable();
        keys
    }

    /// Removes all entries, keeping the allocation.
    pub fn clear(&mut self) {
        self.0.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn adjacent_ids_hash_uniformly() {
        let hash = |id: (u32, u32)| {
            let mut hasher = IdHasher::default();
            id.hash(&mut hasher);
            hasher.finish()
        };
        let pairs = || (0..64).flat_map(|first| (0..64).map(move |other| (first, other)));
        // `HashMap` takes the bucket from the low bits and a tag from the top seven.
        for shift in [0, 57] {
            let mut counts = [0u32; 128];
            for pair in pairs() {
                counts[(hash(pair) >> shift) as usize % 128] += 1;
            }
            let mean = 4096.0 / 128.0;
            let chi_squared: f64 = counts
                .iter()
                .map(|&count| {
                    let deviation = f64::from(count) - mean;
                    deviation * deviation / mean
                })
                .sum();
            assert!(chi_squared < 127.0 + 4.0 * (2.0 * 127.0f64).sqrt(), "{chi_squared}");
        }
    }
}
