//! The configurations that a search has visited: a hash table without iteration.
//!
//! It keeps a fingerprint of 128 bits instead of the configuration, so that each takes a few words of memory.
//! Two of a million configurations share a fingerprint with a probability below 10^-26.

use std::hash::{Hash, Hasher};

use xxhash_rust::xxh3::{xxh3_64, xxh3_128};

const NONE: u32 = u32::MAX;

/// Configurations by fingerprint, each with the sets of open operations with which it was reached.
#[derive(Debug)]
pub(super) struct VisitedSet {
    /// Fingerprint and the first set of its list; open addressing, a power of two.
    slots: Vec<(u128, u32)>,
    used: usize,
    /// The next set of the same list.
    next: Vec<u32>,
    /// The sets, `width` words each.
    sets: Vec<u64>,
    width: usize,
    /// The configuration that is looked up.
    bytes: Bytes,
}

impl VisitedSet {
    /// An empty table; sets have `width` words.
    pub fn new(width: usize) -> VisitedSet {
        VisitedSet {
            slots: vec![(0, NONE); 64],
            used: 0,
            next: Vec::new(),
            sets: Vec::new(),
            width,
            bytes: Bytes::default(),
        }
    }

    /// Adds a configuration with the set of open operations that have been placed. False if it was there with a subset:
    /// open operations need not be placed, so a configuration with fewer of them allows every continuation.
    pub fn insert(&mut self, configuration: &impl Hash, open: &[u64]) -> bool {
        let fingerprint = self.bytes.fingerprint(configuration);
        if self.used * 2 >= self.slots.len() {
            self.grow();
        }
        let at = find(&self.slots, fingerprint);
        let (key, head) = self.slots[at];
        let mut entry = if key == fingerprint { head } else { NONE };
        if entry == NONE {
            self.used += 1;
        }
        while entry != NONE {
            let start = entry as usize * self.width;
            if self.sets[start..start + self.width].iter().zip(open).all(|(held, new)| held & !new == 0) {
                return false;
            }
            entry = self.next[entry as usize];
        }
        let number = u32::try_from(self.next.len()).expect("a search is cut off long before");
        self.next.push(if key == fingerprint { head } else { NONE });
        self.sets.extend_from_slice(open);
        self.slots[at] = (fingerprint, number);
        true
    }

    fn grow(&mut self) {
        let mut slots = vec![(0, NONE); self.slots.len() * 2];
        for &(key, head) in self.slots.iter().filter(|(_, head)| *head != NONE) {
            let at = find(&slots, key);
            slots[at] = (key, head);
        }
        self.slots = slots;
    }
}

/// The slot of a fingerprint, or the free one where it belongs.
fn find(slots: &[(u128, u32)], fingerprint: u128) -> usize {
    let mask = slots.len() - 1;
    let mut at = fingerprint as usize & mask;
    while slots[at].1 != NONE && slots[at].0 != fingerprint {
        at = (at + 1) & mask;
    }
    at
}

/// Collects the bytes that a value gives to a hasher: hashing them at once is faster than piece by piece.
#[derive(Default, Debug)]
struct Bytes(Vec<u8>);

impl Bytes {
    fn fingerprint(&mut self, value: &impl Hash) -> u128 {
        self.0.clear();
        value.hash(self);
        xxh3_128(&self.0)
    }
}

impl Hasher for Bytes {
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
    fn who_has_placed_fewer_open_operations_covers_who_has_placed_more() {
        let mut seen = VisitedSet::new(1);
        assert!(seen.insert(&7, &[0b110]));
        assert!(!seen.insert(&7, &[0b110]) && !seen.insert(&7, &[0b111]), "more is no news");
        assert!(seen.insert(&7, &[0b001]) && seen.insert(&7, &[0b100]), "others and fewer are");
        assert!(seen.insert(&8, &[0b110]), "another configuration");
    }

    #[test]
    fn nothing_is_forgotten_when_the_table_grows() {
        let mut seen = VisitedSet::new(0);
        assert!((0..5_000).all(|key| seen.insert(&key, &[])));
        assert!(!(0..5_000).any(|key| seen.insert(&key, &[])));
    }
}
