//! State for the keys that something has happened to. Most keys of a large run are never written.

use crate::kernel::ids::KeyId;
use crate::kernel::prefetch::prefetch_entry;

/// A value for some of the keys. The values lie side by side, on as few pages of memory as possible.
pub(crate) struct PerKey<T> {
    /// By key: the index of its value plus 1; 0 for none.
    places: Vec<u32>,
    values: Vec<T>,
}

impl<T> Default for PerKey<T> {
    fn default() -> Self {
        PerKey { places: Vec::new(), values: Vec::new() }
    }
}

impl<T> PerKey<T> {
    /// Beyond the end of `values` for a key without a value.
    #[inline(always)]
    fn place(&self, key: KeyId) -> usize {
        self.places.get(key.index()).map_or(0, |&place| place as usize).wrapping_sub(1)
    }

    #[inline(always)]
    pub fn get(&self, key: KeyId) -> Option<&T> {
        self.values.get(self.place(key))
    }

    #[inline(always)]
    pub fn get_or_insert_with(&mut self, key: KeyId, new: impl FnOnce() -> T) -> &mut T {
        let place = self.place(key);
        if place < self.values.len() { &mut self.values[place] } else { self.insert(key, new) }
    }

    #[cold]
    fn insert(&mut self, key: KeyId, new: impl FnOnce() -> T) -> &mut T {
        let place = self.values.len();
        self.values.push(new());
        self.places.resize(self.places.len().max(key.index() + 1), 0);
        self.places[key.index()] = place as u32 + 1;
        &mut self.values[place]
    }

    /// In the order of keys.
    pub fn iter(&self) -> impl Iterator<Item = (KeyId, &T)> {
        (0..self.places.len() as u32).filter_map(|key| Some((KeyId(key), self.get(KeyId(key))?)))
    }

    pub fn for_each_mut(&mut self, mut visit: impl FnMut(KeyId, &mut T)) {
        for (key, &place) in self.places.iter().enumerate().filter(|(_, place)| **place > 0) {
            visit(KeyId(key as u32), &mut self.values[place as usize - 1]);
        }
    }

    #[inline(always)]
    pub fn prefetch_place(&self, key: KeyId) {
        prefetch_entry(&self.places, key.index());
    }

    #[inline(always)]
    pub fn prefetch(&self, key: KeyId) {
        prefetch_entry(&self.values, self.place(key));
    }
}
