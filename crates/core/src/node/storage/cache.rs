//! The read cache, which evicts the least recently used object.
//!
//! Entries form a doubly linked list inside an array, newest first, and a hash table with linear probing indexes them.
//! An access therefore touches a few CPU cache lines, however many objects there are. The cache tracks only keys;
//! `workers` decides how long a hit takes.

use crate::kernel::ids::KeyId;

/// The null link of the LRU list.
const NONE: u32 = u32::MAX;

/// A cached key, with the indices of its neighbours in the LRU list.
#[derive(Clone, Copy, Debug)]
struct Entry {
    key: KeyId,
    newer: u32,
    older: u32,
}

/// A set of keys with least-recently-used eviction.
#[derive(Clone, Debug)]
pub(crate) struct Cache {
    entries: Vec<Entry>,
    /// The hash table over `entries`. Each slot holds the index of an entry plus 1, or 0 if the slot is free.
    slots: Vec<u32>,
    newest: u32,
    oldest: u32,
}

impl Default for Cache {
    fn default() -> Cache {
        Cache { entries: Vec::new(), slots: Vec::new(), newest: NONE, oldest: NONE }
    }
}

impl Cache {
    /// Makes `key` the most recently used key, and returns whether it was a cache hit. A miss inserts the key, and
    /// evicts the least recently used one if the cache already holds `count` keys.
    pub(crate) fn touch(&mut self, key: KeyId, count: u32) -> bool {
        if count == 0 {
            return false;
        }
        if let Some(slot) = self.slot_of(key) {
            let entry = self.slots[slot] - 1;
            if entry != self.newest {
                self.unlink(entry);
                self.link_newest(entry);
            }
            return true;
        }
        let entry = if self.entries.len() < count as usize {
            self.entries.push(Entry { key, newer: NONE, older: NONE });
            if self.entries.len() * 4 > self.slots.len() * 3 {
                self.grow();
            } else {
                self.insert_slot(self.entries.len() as u32 - 1);
            }
            self.entries.len() as u32 - 1
        } else {
            let oldest = self.oldest;
            let evicted_slot =
                self.slot_of(self.entries[oldest as usize].key).expect("every list entry has a hash slot");
            self.free_slot(evicted_slot);
            self.unlink(oldest);
            self.entries[oldest as usize].key = key;
            self.insert_slot(oldest);
            oldest
        };
        self.link_newest(entry);
        false
    }

    fn home_slot(&self, key: KeyId) -> usize {
        let mixed = u64::from(key.0).wrapping_add(1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        (mixed >> (64 - self.slots.len().trailing_zeros())) as usize
    }

    fn slot_of(&self, key: KeyId) -> Option<usize> {
        if self.slots.is_empty() {
            return None;
        }
        let mut slot = self.home_slot(key);
        while self.slots[slot] != 0 {
            if self.entries[self.slots[slot] as usize - 1].key == key {
                return Some(slot);
            }
            slot = (slot + 1) & (self.slots.len() - 1);
        }
        None
    }

    fn insert_slot(&mut self, entry: u32) {
        let mut slot = self.home_slot(self.entries[entry as usize].key);
        while self.slots[slot] != 0 {
            slot = (slot + 1) & (self.slots.len() - 1);
        }
        self.slots[slot] = entry + 1;
    }

    fn grow(&mut self) {
        let size = (self.slots.len() * 2).max(8);
        self.slots = vec![0; size];
        for entry in 0..self.entries.len() as u32 {
            self.insert_slot(entry);
        }
    }

    /// Frees the hash table slot `gap`. Later entries that had probed past this slot are shifted back, so that lookups
    /// still find them.
    fn free_slot(&mut self, mut gap: usize) {
        let mask = self.slots.len() - 1;
        let mut slot = gap;
        loop {
            slot = (slot + 1) & mask;
            if self.slots[slot] == 0 {
                break;
            }
            let home_slot = self.home_slot(self.entries[self.slots[slot] as usize - 1].key);
            if slot.wrapping_sub(home_slot) & mask >= slot.wrapping_sub(gap) & mask {
                self.slots[gap] = self.slots[slot];
                gap = slot;
            }
        }
        self.slots[gap] = 0;
    }

    fn unlink(&mut self, entry: u32) {
        let Entry { newer, older, .. } = self.entries[entry as usize];
        match newer {
            NONE => self.newest = older,
            newer => self.entries[newer as usize].older = older,
        }
        match older {
            NONE => self.oldest = newer,
            older => self.entries[older as usize].newer = newer,
        }
    }

    fn link_newest(&mut self, entry: u32) {
        let previous_newest = self.newest;
        self.entries[entry as usize].newer = NONE;
        self.entries[entry as usize].older = previous_newest;
        match previous_newest {
            NONE => self.oldest = entry,
            previous_newest => self.entries[previous_newest as usize].newer = entry,
        }
        self.newest = entry;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::rng::{Purpose, Stream};

    #[test]
    fn evicts_least_recently_used_key() {
        let mut cache = Cache::default();
        assert!(!cache.touch(KeyId(1), 2));
        assert!(!cache.touch(KeyId(2), 2));
        assert!(cache.touch(KeyId(1), 2));
        assert!(!cache.touch(KeyId(3), 2), "evicts 2");
        assert!(!cache.touch(KeyId(2), 2), "2 was evicted; evicts 1");
        assert!(cache.touch(KeyId(3), 2));
    }

    #[test]
    fn the_cache_agrees_with_a_plain_lru_list() {
        for count in [0u32, 1, 2, 7, 100] {
            let mut stream = Stream::new(u64::from(count), Purpose::Key, 0);
            let (mut cache, mut list) = (Cache::default(), Vec::new());
            for _ in 0..5_000 {
                let key = KeyId(stream.below(150) as u32);
                let position = list.iter().position(|&other| other == key);
                if let Some(position) = position {
                    list.remove(position);
                }
                list.insert(0, key);
                list.truncate(count as usize);
                assert_eq!(cache.touch(key, count), position.is_some());
            }
        }
    }
}
