//! State for the keys that something has happened to. Most keys of a large run are never written.

use crate::kernel::ids::KeyId;
use crate::kernel::prefetch::prefetch_entry;

/// A value for some of the keys. The values lie side by side, on as few pages of memory as possible.
#[derive(Clone, Debug)]
pub(crate) struct KeyMap<T> {
    /// By key: the index of its value plus 1; 0 for none.
    places: Vec<u32>,
    values: Vec<T>,
    /// The key of each value.
    keys: Vec<KeyId>,
}

impl<T> Default for KeyMap<T> {
    fn default() -> Self {
        KeyMap { places: Vec::new(), values: Vec::new(), keys: Vec::new() }
    }
}

impl<T> KeyMap<T> {
    /// Beyond the end of `values` for a key without a value.
    #[inline(always)]
    fn place(&self, key: KeyId) -> usize {
        self.places.get(key.index()).map_or(0, |&place| place as usize).wrapping_sub(1)
    }

    #[inline(always)]
    pub fn get(&self, key: KeyId) -> Option<&T> {
        self.values.get(self.place(key))
    }

    pub fn get_mut(&mut self, key: KeyId) -> Option<&mut T> {
        let place = self.place(key);
        self.values.get_mut(place)
    }

    #[inline(always)]
    pub fn get_or_insert_with(&mut self, key: KeyId, new: impl FnOnce() -> T) -> &mut T {
        let place = self.place(key);
        if place < self.values.len() { &mut self.values[place] } else { self.insert(key, new) }
    }

    pub fn set(&mut self, key: KeyId, value: T) {
        match self.get_mut(key) {
            Some(known) => *known = value,
            None => _ = self.insert(key, || value),
        }
    }

    /// Makes room for the values of so many keys.
    pub fn reserve(&mut self, keys: usize) {
        self.values.reserve_exact(keys.saturating_sub(self.values.len()));
    }

    #[cold]
    fn insert(&mut self, key: KeyId, new: impl FnOnce() -> T) -> &mut T {
        let place = self.values.len();
        self.values.push(new());
        self.keys.push(key);
        self.places.resize(self.places.len().max(key.index() + 1), 0);
        self.places[key.index()] = place as u32 + 1;
        &mut self.values[place]
    }

    /// In the order of keys.
    pub fn iter(&self) -> impl Iterator<Item = (KeyId, &T)> {
        let taken = (0..).map(KeyId).zip(&self.places).filter(|(_, place)| **place > 0);
        taken.map(|(key, &place)| (key, &self.values[place as usize - 1]))
    }

    /// Some of the keys, in order.
    pub fn keys_where(&self, is_wanted: impl Fn(KeyId, &T) -> bool) -> Vec<KeyId> {
        let wanted = self.keys.iter().zip(&self.values).filter(|(key, value)| is_wanted(**key, value));
        let mut keys: Vec<KeyId> = wanted.map(|(key, _)| *key).collect();
        keys.sort_unstable();
        keys
    }

    pub fn values_mut(&mut self) -> &mut [T] {
        &mut self.values
    }

    #[inline(always)]
    pub fn prefetch_index(&self, key: KeyId) {
        prefetch_entry(&self.places, key.index());
    }

    #[inline(always)]
    pub fn prefetch(&self, key: KeyId) {
        prefetch_entry(&self.values, self.place(key));
    }
}
