//! Sparse per-key state. Most keys in a large run are never written.

use crate::kernel::ids::KeyId;
use crate::kernel::prefetch::prefetch_entry;

/// A sparse map from keys to values. Values are stored contiguously, to touch few memory pages.
#[derive(Clone, Debug)]
pub(crate) struct KeyMap<T> {
    /// For each key, its index in `values` plus 1, or 0 if absent.
    slots: Vec<u32>,
    values: Vec<T>,
    /// The key of each value.
    keys: Vec<KeyId>,
}

impl<T> Default for KeyMap<T> {
    fn default() -> Self {
        KeyMap { slots: Vec::new(), values: Vec::new(), keys: Vec::new() }
    }
}

impl<T> KeyMap<T> {
    /// Returns the key's index in `values`, which is out of bounds if the key is absent.
    #[inline(always)]
    fn value_index(&self, key: KeyId) -> usize {
        self.slots.get(key.index()).map_or(0, |&slot| slot as usize).wrapping_sub(1)
    }

    #[inline(always)]
    pub(crate) fn get(&self, key: KeyId) -> Option<&T> {
        self.values.get(self.value_index(key))
    }

    pub(crate) fn get_mut(&mut self, key: KeyId) -> Option<&mut T> {
        let slot = self.value_index(key);
        self.values.get_mut(slot)
    }

    #[inline(always)]
    pub(crate) fn get_or_insert_with(&mut self, key: KeyId, new: impl FnOnce() -> T) -> &mut T {
        let slot = self.value_index(key);
        if slot < self.values.len() { &mut self.values[slot] } else { self.insert(key, new) }
    }

    pub(crate) fn set(&mut self, key: KeyId, value: T) {
        match self.get_mut(key) {
            Some(existing) => *existing = value,
            None => _ = self.insert(key, || value),
        }
    }

    #[cold]
    fn insert(&mut self, key: KeyId, new: impl FnOnce() -> T) -> &mut T {
        let slot = self.values.len();
        self.values.push(new());
        self.keys.push(key);
        self.slots.resize(self.slots.len().max(key.index() + 1), 0);
        self.slots[key.index()] = slot as u32 + 1;
        &mut self.values[slot]
    }

    /// Iterates in key order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (KeyId, &T)> {
        let occupied = (0..).map(KeyId).zip(&self.slots).filter(|(_, slot)| **slot > 0);
        occupied.map(|(key, &slot)| (key, &self.values[slot as usize - 1]))
    }

    /// Returns the sorted keys whose entries satisfy `predicate`.
    pub(crate) fn keys_where(&self, predicate: impl Fn(KeyId, &T) -> bool) -> Vec<KeyId> {
        let matching = self.keys.iter().zip(&self.values).filter(|(key, value)| predicate(**key, value));
        let mut keys: Vec<KeyId> = matching.map(|(key, _)| *key).collect();
        keys.sort_unstable();
        keys
    }

    pub(crate) fn values_mut(&mut self) -> &mut [T] {
        &mut self.values
    }

    #[inline(always)]
    pub(crate) fn prefetch_index(&self, key: KeyId) {
        prefetch_entry(&self.slots, key.index());
    }

    #[inline(always)]
    pub(crate) fn prefetch(&self, key: KeyId) {
        prefetch_entry(&self.values, self.value_index(key));
    }
}
