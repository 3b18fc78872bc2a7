//! The set of configurations that `search` has visited, as a hash table that cannot be iterated.
//!
//! The table stores 128-bit fingerprints instead of configurations, so each entry takes only a few words. Among a
//! million configurations, the probability of a collision is below 10^-26.

use std::hash::{Hash, Hasher};

use xxhash_rust::xxh3::{xxh3_64, xxh3_128};

const NONE: u32 = u32::MAX;

/// A map from each configuration's fingerprint to the sets of placed open operations with which it was reached.
#[derive(Debug)]
pub(super) struct VisitedSet {
    /// Open-addressed slots of fingerprint and head of a linked list of sets. The length is a power of two.
    slots: Vec<(u128, u32)>,
    used: usize,
    /// For each set, the index of the next set in its list.
    next: Vec<u32>,
    /// The sets, `width` words each.
    sets: Vec<u64>,
    width: usize,
    /// Scratch buffer for fingerprinting.
    buffer: HashBuffer,
}

impl VisitedSet {
    /// Creates an empty table for bit sets of `width` words.
    pub(super) fn new(width: usize) -> VisitedSet {
        VisitedSet {
            slots: vec![(0, NONE); 64],
            used: 0,
            next: Vec::new(),
            sets: Vec::new(),
            width,
            buffer: HashBuffer::default(),
        }
    }

    /// Inserts a configuration with its set of placed open operations.
    ///
    /// Returns `false` if it was already visited with a subset of `open`. Open operations are optional, so having
    /// placed fewer of them allows every continuation.
    pub(super) fn insert(&mut self, configuration: &impl Hash, open: &[u64]) -> bool {
        let fingerprint = self.buffer.fingerprint(configuration);
        if self.used * 2 >= self.slots.len() {
            self.grow();
        }
        let slot = find_slot(&self.slots, fingerprint);
        let (key, head) = self.slots[slot];
        let mut entry = if key == fingerprint { head } else { NONE };
        if entry == NONE {
            self.used += 1;
        }
        while entry != NONE {
            let start = entry as usize * self.width;
            if self.sets[start..start + self.width].iter().zip(open).all(|(stored, new)| stored & !new == 0) {
                return false;
            }
            entry = self.next[entry as usize];
        }
        let new_entry = u32::try_from(self.next.len()).expect("the search budget keeps the entry count within u32");
        self.next.push(if key == fingerprint { head } else { NONE });
        self.sets.extend_from_slice(open);
        self.slots[slot] = (fingerprint, new_entry);
        true
    }

    fn grow(&mut self) {
        let mut slots = vec![(0, NONE); self.slots.len() * 2];
        for &(key, head) in self.slots.iter().filter(|(_, head)| *head != NONE) {
            let slot = find_slot(&slots, key);
            slots[slot] = (key, head);
        }
        self.slots = slots;
    }
}

/// Returns the slot that holds `fingerprint`, or the free slot where it belongs.
fn find_slot(slots: &[(u128, u32)], fingerprint: u128) -> usize {
    let mask = slots.len() - 1;
    let mut slot = fingerprint as usize & mask;
    while slots[slot].1 != NONE && slots[slot].0 != fingerprint {
        slot = (slot + 1) & mask;
    }
    slot
}

/// A hasher that buffers its input, because hashing it in one call is faster than hashing incrementally.
#[derive(Default, Debug)]
struct HashBuffer(Vec<u8>);

impl HashBuffer {
    fn fingerprint(&mut self, value: &impl Hash) -> u128 {
        self.0.clear();
        value.hash(self);
        xxh3_128(&self.0)
    }
}

impl Hasher for HashBuffer {
    fn write(&mut self, bytes: &[u8]) {
        self.0.extend_from_slice(bytes);
    }
    fn finish(&self) -> u64 {
        xxh3_64(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fewer_placed_open_operations_subsume_more() {
        let mut visited = VisitedSet::new(1);
        assert!(visited.insert(&7, &[0b110]));
        assert!(!visited.insert(&7, &[0b110]) && !visited.insert(&7, &[0b111]), "supersets are subsumed");
        assert!(visited.insert(&7, &[0b001]) && visited.insert(&7, &[0b100]), "disjoint sets and subsets are new");
        assert!(visited.insert(&8, &[0b110]), "another configuration");
    }

    #[test]
    fn entries_survive_growth() {
        let mut visited = VisitedSet::new(0);
        assert!((0..5_000).all(|key| visited.insert(&key, &[])));
        assert!(!(0..5_000).any(|key| visited.insert(&key, &[])));
    }
}
