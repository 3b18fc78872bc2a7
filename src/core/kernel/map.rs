//! A hash map with a fixed hash, and without any way to learn its order.
//!
//! The standard map is seeded by the system, so results that depend on its order differ between runs. This map offers no
//! iteration but over sorted keys. It also compiles faster than a `BTreeMap`, which is for maps that are
//! iterated.

#![expect(clippy::disallowed_types, reason = "its order cannot leak")]

use std::collections::hash_map::{Entry, HashMap};
use std::hash::{BuildHasherDefault, Hash, Hasher};

/// Mixes the few words of an id: one multiplication each, whose upper half is folded back.
#[derive(Clone, Default)]
struct Mixer(u64);

impl Mixer {
    fn mix(&mut self, word: u64) {
        // The odd number next to 2^64 divided by the golden ratio.
        let product = u128::from(self.0 ^ word ^ 0x2545_f491_4f6c_dd1d) * 0x9e37_79b9_7f4a_7c15;
        self.0 = product as u64 ^ (product >> 64) as u64;
    }
}

impl Hasher for Mixer {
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

/// A map from ids.
#[derive(Clone)]
pub struct Map<K, V>(HashMap<K, V, BuildHasherDefault<Mixer>>);

impl<K, V> std::fmt::Debug for Map<K, V> {
    /// Its size; the order of its entries must not show.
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
    /// The number of entries.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether there is none.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The value of a key.
    pub fn get(&self, key: &K) -> Option<&V> {
        self.0.get(key)
    }

    /// Whether a key has a value.
    pub fn contains_key(&self, key: &K) -> bool {
        self.get(key).is_some()
    }

    /// The value of a key, to change.
    pub fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        self.0.get_mut(key)
    }

    /// The place of a key's value.
    pub fn entry(&mut self, key: K) -> Entry<'_, K, V> {
        self.0.entry(key)
    }

    /// Sets the value of a key, and returns the former one.
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        self.0.insert(key, value)
    }

    /// Removes a key and returns its value.
    pub fn remove(&mut self, key: &K) -> Option<V> {
        // Many maps are empty in most runs, and the standard one would hash the key first.
        if self.is_empty() { None } else { self.0.remove(key) }
    }

    /// Removes the keys that fail a test. The test is an `Fn`, so that it cannot record the order.
    pub fn retain(&mut self, stays: impl Fn(&K) -> bool) {
        self.0.retain(|key, _| stays(key));
    }

    /// Its keys in their own order.
    pub fn sorted_keys(&self) -> Vec<K>
    where
        K: Ord + Copy,
    {
        let mut keys: Vec<K> = self.0.keys().copied().collect();
        keys.sort_unstable();
        keys
    }

    /// Removes all, and keeps the memory.
    pub fn clear(&mut self) {
        self.0.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_that_are_close_are_spread_over_the_table() {
        let hash = |id: (u32, u32)| {
            let mut mixer = Mixer::default();
            id.hash(&mut mixer);
            mixer.finish()
        };
        let pairs = || (0..64).flat_map(|first| (0..64).map(move |other| (first, other)));
        // The map takes the bucket from the lower bits and a tag from the uppermost seven.
        for shift in [0, 57] {
            let mut counts = [0u32; 128];
            for pair in pairs() {
                counts[(hash(pair) >> shift) as usize % 128] += 1;
            }
            let mean = 4096.0 / 128.0;
            let chi: f64 = counts
                .iter()
                .map(|&count| {
                    let off = f64::from(count) - mean;
                    off * off / mean
                })
                .sum();
            assert!(chi < 127.0 + 4.0 * (2.0 * 127.0f64).sqrt(), "{chi}");
        }
    }
}
