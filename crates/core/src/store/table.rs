//! A node's local key-value store (Dynamo §5, local persistence engine).
//!
//! A hash table with linear probing over 16-byte slots that hold a single version: a lookup takes one or two cache
//! lines. The order of the slots depends on the history, so there is no iteration except over sorted keys.
//!
//! A preloaded key takes no slot until it is first written or removed. Until then it is read from `initial`.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use crate::kernel::ids::KeyId;
use crate::kernel::prefetch::prefetch_entry;
use crate::store::NodeInitialValues;
use crate::store::merkle::entry_hash;
use crate::version::siblings::{MergeEffect, merge_effect, versions_hash};
use crate::version::{Applied, ClockScope, Scheme, Siblings, Version};

/// One slot of the hash table, which is free if `key_plus_1` is 0. A slot with a key but no version records that the
/// key's preloaded value was removed.
#[derive(Clone, Default)]
struct Slot {
    key_plus_1: u32,
    /// For a key with several siblings, their index in `Table::sibling_sets` plus 1. Otherwise 0.
    sibling_set_plus_1: u32,
    single: Option<Version>,
}

#[cfg(target_pointer_width = "64")]
const _: () = assert!(size_of::<Slot>() == 16);

/// A node's local storage engine: a map from each key to its sibling versions.
#[derive(Clone, Default)]
pub struct Table {
    slots: Vec<Slot>,
    /// The versions of the keys that have several siblings, which do not fit into a slot. Unused entries are empty.
    sibling_sets: Vec<Siblings>,
    free_sibling_sets: Vec<u32>,
    keys: u32,
    /// The number of occupied slots.
    occupied: u32,
    initial: Option<NodeInitialValues>,
}

/// The result of [`Table::apply`], with the hashes that are needed to update a Merkle tree.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ApplyResult {
    pub applied: Applied,
    /// The hash of the key's versions before the call, or 0 if it had none. It equals `new` if nothing changed.
    pub old: u64,
    pub new: u64,
}

impl Table {
    /// Creates an empty table.
    pub fn new() -> Table {
        Table::default()
    }

    /// Creates a table that starts with the values in `preloaded`, which has `keys` keys.
    pub(crate) fn with_initial(preloaded: NodeInitialValues, keys: u32) -> Table {
        Table { keys, initial: Some(preloaded), ..Table::default() }
    }

    /// Returns the preloaded values that the table started with. Returns `None` if there were none or the table has
    /// been cleared.
    pub(crate) fn initial(&self) -> Option<&NodeInitialValues> {
        self.initial.as_ref()
    }

    fn initial_value(&self, key: KeyId) -> Option<&Version> {
        self.initial.as_ref()?.get(key)
    }

    /// Returns the keys whose versions may differ from `preloaded`, the values that the table started with.
    /// The list is unsorted and may have duplicates.
    pub(crate) fn keys_changed_since(&self, preloaded: Option<&NodeInitialValues>) -> Vec<KeyId> {
        let cleared = match preloaded {
            Some(preloaded) if self.initial.is_none() => preloaded.keys(),
            _ => &[],
        };
        let touched = self.slots.iter().filter_map(|slot| slot.key_plus_1.checked_sub(1)).map(KeyId);
        touched.chain(cleared.iter().copied()).collect()
    }

    /// Returns the number of keys with a version.
    pub fn len(&self) -> u32 {
        self.keys
    }

    /// Returns whether no key has a version.
    pub fn is_empty(&self) -> bool {
        self.keys == 0
    }

    /// Returns the versions of a key; empty if there is none.
    #[inline]
    pub fn get(&self, key: KeyId) -> &[Version] {
        match self.find(key) {
            Some(index) => self.versions_at(index),
            None => self.initial_value(key).map_or(&[], std::slice::from_ref),
        }
    }

    #[inline]
    pub(crate) fn prefetch(&self, key: KeyId) {
        prefetch_entry(&self.slots, self.home_slot(key_plus_1(key)));
    }

    /// Returns the versions of a key as an owned set, which does not borrow the table.
    #[inline(always)]
    pub fn siblings(&self, key: KeyId) -> Siblings {
        match self.find(key).map(|index| &self.slots[index]) {
            Some(Slot { single: Some(only), .. }) => Siblings::one(only.clone()),
            Some(Slot { sibling_set_plus_1: 0, .. }) => Siblings::new(),
            Some(slot) => self.sibling_sets[slot.sibling_set_plus_1 as usize - 1].clone(),
            None => self.initial_value(key).cloned().map_or_else(Siblings::new, Siblings::one),
        }
    }

    /// Returns whether applying `incoming` would replace at least one stored version of `key`.
    pub fn replaces_any(&self, key: KeyId, incoming: &Version, scheme: Scheme, scope: ClockScope) -> bool {
        self.get(key).iter().any(|stored| merge_effect(stored, incoming, scheme, scope) == MergeEffect::Replaces)
    }

    /// Returns the hash that a key with its versions contributes to a Merkle tree, or 0 if the key has no version.
    pub fn hash(&self, key: KeyId) -> u64 {
        let initial =
            || self.initial.as_ref().map_or(0, |preloaded| preloaded.values.hash_on_node(preloaded.node, key));
        entry_hash(key, self.find(key).map_or_else(initial, |index| versions_hash(self.versions_at(index))))
    }

    /// Merges an incoming version into the stored versions of `key`, by the rule of [`Siblings::apply`].
    #[inline(always)]
    pub fn apply(&mut self, key: KeyId, incoming: &Version, scheme: Scheme, scope: ClockScope) -> ApplyResult {
        let index = self.find_or_insert(key);
        let old = versions_hash(self.versions_at(index));
        let slot = &mut self.slots[index];
        let applied = match (&mut slot.single, slot.sibling_set_plus_1) {
            (None, 0) => {
                slot.single = Some(incoming.clone());
                self.keys += 1;
                Applied::Stored { dropped: 0 }
            }
            (Some(stored), _) => match merge_effect(stored, incoming, scheme, scope) {
                MergeEffect::Duplicate => Applied::AlreadyThere,
                MergeEffect::Obsolete => Applied::Obsolete,
                MergeEffect::Replaces => {
                    *stored = incoming.clone();
                    Applied::Stored { dropped: 1 }
                }
                MergeEffect::Concurrent => {
                    let mut siblings = Siblings::one(stored.clone());
                    let applied = siblings.apply(incoming, scheme, scope);
                    self.store_siblings(index, siblings);
                    applied
                }
            },
            (None, set_plus_1) => {
                let siblings = &mut self.sibling_sets[set_plus_1 as usize - 1];
                let applied = siblings.apply(incoming, scheme, scope);
                if let [only] = &siblings[..] {
                    let only = only.clone();
                    self.free_siblings(index);
                    self.slots[index].single = Some(only);
                }
                applied
            }
        };
        let new = match applied {
            Applied::Stored { .. } => versions_hash(self.versions_at(index)),
            Applied::AlreadyThere | Applied::Obsolete => old,
        };
        ApplyResult { applied, old, new }
    }

    /// Overwrites the versions of a key regardless of their causal order, and returns the former versions.
    pub fn replace(&mut self, key: KeyId, siblings: Siblings) -> Siblings {
        let before = self.remove(key);
        if !siblings.is_empty() {
            let index = self.find_or_insert(key);
            self.keys += 1;
            match &siblings[..] {
                [only] => self.slots[index].single = Some(only.clone()),
                _ => self.store_siblings(index, siblings),
            }
        }
        before
    }

    /// Removes a key and returns its versions.
    pub fn remove(&mut self, key: KeyId) -> Siblings {
        let removed = self.siblings(key);
        if removed.is_empty() {
            return removed;
        }
        let index = self.find_or_insert(key);
        if self.slots[index].sibling_set_plus_1 != 0 {
            self.free_siblings(index);
        }
        self.keys -= 1;
        self.slots[index].single = None;
        if self.initial_value(key).is_none() {
            self.occupied -= 1;
            self.close_gap(index);
        }
        removed
    }

    /// Removes all keys, including the preloaded keys, as when the disk is wiped.
    pub fn clear(&mut self) {
        *self = Table::default();
    }

    /// Returns the stored keys that satisfy `is_wanted`, in ascending order. This scans the whole table.
    pub fn keys_sorted_where(&self, is_wanted: impl Fn(KeyId) -> bool) -> Vec<KeyId> {
        let occupied = self.slots.iter().filter(|slot| slot.single.is_some() || slot.sibling_set_plus_1 != 0);
        let mut keys: Vec<KeyId> =
            occupied.map(|slot| KeyId(slot.key_plus_1 - 1)).filter(|key| is_wanted(*key)).collect();
        keys.sort_unstable();
        let initial = self.initial.as_ref().map_or(&[][..], NodeInitialValues::keys).iter();
        keys.extend(initial.filter(|key| is_wanted(**key) && self.find(**key).is_none()));
        // The list consists of two sorted runs, which the stable sort only has to merge.
        keys.sort();
        keys
    }

    /// Returns all keys in ascending order. This scans the whole table.
    pub fn keys_sorted(&self) -> Vec<KeyId> {
        self.keys_sorted_where(|_| true)
    }

    #[inline(always)]
    fn versions_at(&self, index: usize) -> &[Version] {
        let slot = &self.slots[index];
        match (&slot.single, slot.sibling_set_plus_1) {
            (Some(only), _) => std::slice::from_ref(only),
            (None, 0) => &[],
            (None, set_plus_1) => &self.sibling_sets[set_plus_1 as usize - 1],
        }
    }

    fn store_siblings(&mut self, index: usize, siblings: Siblings) {
        let set_index = self.free_sibling_sets.pop().unwrap_or_else(|| {
            self.sibling_sets.push(Siblings::new());
            self.sibling_sets.len() as u32 - 1
        });
        self.sibling_sets[set_index as usize] = siblings;
        self.slots[index].single = None;
        self.slots[index].sibling_set_plus_1 = set_index + 1;
    }

    fn free_siblings(&mut self, index: usize) {
        let set_index = self.slots[index].sibling_set_plus_1 - 1;
        self.slots[index].sibling_set_plus_1 = 0;
        self.sibling_sets[set_index as usize] = Siblings::new();
        self.free_sibling_sets.push(set_index);
    }

    fn home_slot(&self, key_plus_1: u32) -> usize {
        // Fibonacci hashing: a multiple of 2^64 divided by the golden ratio, scaled from 2^64 to the number of slots.
        let mixed = u64::from(key_plus_1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        ((u128::from(mixed) * self.slots.len() as u128) >> 64) as usize
    }

    /// Returns the index of the slot after `index`, wrapping around at the end of the table.
    fn next(&self, index: usize) -> usize {
        if index + 1 < self.slots.len() { index + 1 } else { 0 }
    }

    /// Returns the number of probe steps from the slot `from` to the slot `to`, wrapping around at the end of the
    /// table.
    fn probe_distance(&self, from: usize, to: usize) -> usize {
        if from <= to { to - from } else { to + self.slots.len() - from }
    }

    #[inline(always)]
    fn find(&self, key: KeyId) -> Option<usize> {
        if self.slots.is_empty() { None } else { self.search(key_plus_1(key)).ok() }
    }

    /// Returns `Ok` with the slot whose `key_plus_1` is `wanted`, or `Err` with the free slot where that key would be
    /// inserted.
    #[inline(always)]
    fn search(&self, wanted: u32) -> Result<usize, usize> {
        let mut index = self.home_slot(wanted);
        loop {
            match self.slots[index].key_plus_1 {
                0 => return Err(index),
                found if found == wanted => return Ok(index),
                _ => index = self.next(index),
            }
        }
    }

    /// Returns the index of the key's slot, and creates the slot if necessary. A new slot starts with the key's
    /// preloaded value, if any.
    #[inline(always)]
    fn find_or_insert(&mut self, key: KeyId) -> usize {
        self.find(key).unwrap_or_else(|| self.insert(key))
    }

    #[inline(never)]
    fn insert(&mut self, key: KeyId) -> usize {
        self.occupied += 1;
        if u64::from(self.occupied) * 4 > self.slots.len() as u64 * 3 {
            self.grow_to((self.slots.len() * 2).max(16));
        }
        let free = self.search(key_plus_1(key)).expect_err("a key has one slot");
        self.slots[free] =
            Slot { key_plus_1: key_plus_1(key), sibling_set_plus_1: 0, single: self.initial_value(key).cloned() };
        free
    }

    /// Reserves capacity for a total of `keys` keys.
    pub fn reserve(&mut self, keys: usize) {
        // This leaves room for 25 % more keys before the table has to grow.
        let slots = (keys * 5).div_ceil(3);
        if slots > self.slots.len().max(4) {
            self.grow_to(slots);
        }
    }

    #[cold]
    fn grow_to(&mut self, slots: usize) {
        let old = std::mem::replace(&mut self.slots, vec![Slot::default(); slots]);
        for slot in old {
            if slot.key_plus_1 != 0 {
                let free = self.search(slot.key_plus_1).expect_err("a key has one slot");
                self.slots[free] = slot;
            }
        }
    }

    /// Empties the slot `gap`, and shifts later entries back so that linear probing still finds them.
    fn close_gap(&mut self, mut gap: usize) {
        let mut index = gap;
        loop {
            index = self.next(index);
            let key_plus_1 = self.slots[index].key_plus_1;
            if key_plus_1 == 0 {
                break;
            }
            if self.probe_distance(self.home_slot(key_plus_1), index) >= self.probe_distance(gap, index) {
                self.slots[gap] = std::mem::take(&mut self.slots[index]);
                gap = index;
            }
        }
        self.slots[gap] = Slot::default();
    }
}

fn key_plus_1(key: KeyId) -> u32 {
    key.0.checked_add(1).expect("a run has less than 2^32 - 1 keys")
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;

    use crate::kernel::ids::ActorId;
    use crate::version::{Value, Write, WriteId, coordinate};

    const DOTTED: Scheme = Scheme::Dotted;

    fn write(actor: u32, local: &[Version], context: &[Version], number: u64) -> Version {
        let (actor, now_ms, stamp) = (ActorId(actor), 0, number);
        let (value, size, write) = (Value::Blob(number), 10, WriteId(number));
        coordinate(DOTTED, local, context, Write { actor, now_ms, stamp, value, size, write, issued: 0 })
    }

    #[test]
    fn siblings_are_added_then_superseded() {
        let mut table = Table::new();
        let key = KeyId(7);
        assert!(table.get(key).is_empty());
        let (v1, v2) = (write(1, &[], &[], 1), write(2, &[], &[], 2));
        let first = table.apply(key, &v1, DOTTED, ClockScope::Write);
        assert_eq!((first.old, first.new), (0, versions_hash(table.get(key))));
        let second = table.apply(key, &v2, DOTTED, ClockScope::Write);
        assert_eq!(second.old, first.new);
        assert_eq!(table.get(key), [v1.clone(), v2.clone()]);
        assert_eq!(table.len(), 1);
        let again = table.apply(key, &v1, DOTTED, ClockScope::Write);
        assert_eq!((again.applied, again.old), (Applied::AlreadyThere, again.new));
        let v3 = write(1, table.get(key), &[v1, v2], 3);
        let third = table.apply(key, &v3, DOTTED, ClockScope::Write);
        assert_eq!(third.applied, Applied::Stored { dropped: 2 });
        assert_eq!(table.get(key), [v3]);
        assert_eq!(table.len(), 1);
        assert_eq!(third.new, versions_hash(table.get(key)));
    }

    #[test]
    fn hash_depends_on_key() {
        let mut table = Table::new();
        let version = write(1, &[], &[], 1);
        let [a, b] = [KeyId(1), KeyId(2)].map(|key| {
            table.apply(key, &version, DOTTED, ClockScope::Write);
            table.hash(key)
        });
        assert_ne!(a, b);
    }

    /// A node stores only a subset of the key ids, and no pattern of ids may cause long probe sequences.
    #[test]
    fn probe_sequences_stay_short_for_any_key_pattern() {
        let version = write(1, &[], &[], 1);
        let owns: [fn(u32) -> bool; 4] =
            [|_| true, |key| key % 5 < 3, |key| key < 3_000 || key % 50 == 0, |key| key % 64 == 0];
        for (pattern, owns) in owns.into_iter().enumerate() {
            let mut table = Table::new();
            for key in (0..12_500).filter(|key| owns(*key)) {
                table.apply(KeyId(key), &version, DOTTED, ClockScope::Write);
            }
            let occupied = table.slots.iter().enumerate().filter(|(_, slot)| slot.key_plus_1 != 0);
            let probe_distance: usize =
                occupied.map(|(index, slot)| table.probe_distance(table.home_slot(slot.key_plus_1), index)).sum();
            assert!(
                probe_distance < 2 * table.len() as usize,
                "{pattern}: {probe_distance} steps for {} keys",
                table.len()
            );
        }
    }

    #[test]
    fn table_matches_btree_map() {
        // In the small table, probe sequences often wrap around the end.
        [12, 300].into_iter().for_each(behaves_like_a_map);
    }

    /// Applies one random sequence of operations to a table and to a `BTreeMap`, and checks that they agree.
    fn behaves_like_a_map(keys: u64) {
        let mut table = Table::new();
        // Reserving gives the table sizes that are not powers of two.
        table.reserve(7);
        let mut map: BTreeMap<KeyId, Siblings> = BTreeMap::new();
        let mut rng_state = 1u64;
        for number in 0..20_000u64 {
            rng_state = rng_state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            let sample = rng_state >> 33;
            // Some key ids are adjacent and some a thousand apart, so that clusters of occupied slots form and break
            // up.
            let key = KeyId((sample % keys) as u32 * if sample & 512 == 0 { 1 } else { 1_000 });
            let stored = map.get(&key).cloned().unwrap_or_default();
            assert_eq!(table.get(key), &stored[..]);
            match sample >> 10 & 7 {
                0 | 1 => {
                    assert_eq!(table.remove(key), stored);
                    map.remove(&key);
                }
                2 => {
                    let single = Siblings::one(write(9, &stored, &stored, number));
                    assert_eq!(table.replace(key, single.clone()), stored);
                    map.insert(key, single);
                }
                choice => {
                    let context = if choice & 1 == 0 { &stored[..] } else { &[] };
                    let version = write(choice as u32, &stored, context, number);
                    let before = versions_hash(&stored);
                    let change = table.apply(key, &version, DOTTED, ClockScope::Write);
                    let applied = map.entry(key).or_default().apply(&version, DOTTED, ClockScope::Write);
                    assert_eq!(
                        (change.applied, change.old, change.new),
                        (applied, before, versions_hash(table.get(key)))
                    );
                }
            }
        }
        assert_eq!(table.keys_sorted(), map.keys().copied().collect::<Vec<_>>());
        assert_eq!(u64::from(table.len()), map.len() as u64);
        assert!(map.values().any(|stored| stored.len() > 2), "the side slab was used");
        for (key, stored) in &map {
            assert_eq!(table.remove(*key), *stored);
        }
        assert!(table.is_empty());
    }

    #[test]
    fn small_and_wiped_tables_work() {
        let mut table = Table::new();
        assert!(table.get(KeyId(0)).is_empty());
        for key in 0..10 {
            table.apply(KeyId(key), &write(1, &[], &[], 1), DOTTED, ClockScope::Write);
        }
        assert_eq!(table.keys_sorted().len(), 10);
        table.clear();
        assert!(table.is_empty() && table.get(KeyId(0)).is_empty());
    }
}
