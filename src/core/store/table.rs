//! A node's versions by key (Dynamo §5, local persistence engine).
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
    /// For a key with several siblings, their index in `Table::many` plus 1. Otherwise 0.
    many_plus_1: u32,
    one: Option<Version>,
}

#[cfg(target_pointer_width = "64")]
const _: () = assert!(size_of::<Slot>() == 16);

/// A node's local storage engine: a map from each key to its sibling versions.
#[derive(Clone, Default)]
pub struct Table {
    slots: Vec<Slot>,
    /// The versions of the keys that have several siblings, which do not fit into a slot. Unused entries are empty.
    many: Vec<Siblings>,
    many_free: Vec<u32>,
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
    /// An empty table.
    pub fn new() -> Table {
        Table::default()
    }

    /// Creates a table that starts with the preloaded values of `share`. `keys` is their number.
    pub(crate) fn with_initial(share: NodeInitialValues, keys: u32) -> Table {
        Table { keys, initial: Some(share), ..Table::default() }
    }

    /// The preloaded values that the table started with. Returns `None` if there were none or the table has been
    /// cleared.
    pub(crate) fn initial(&self) -> Option<&NodeInitialValues> {
        self.initial.as_ref()
    }

    fn initial_value(&self, key: KeyId) -> Option<&Version> {
        self.initial.as_ref()?.get(key)
    }

    /// The keys whose versions may differ from `share`, the preloaded values that the table started with. The list is
    /// unsorted and may have duplicates.
    pub(crate) fn keys_changed_since(&self, share: Option<&NodeInitialValues>) -> Vec<KeyId> {
        let cleared = match share {
            Some(share) if self.initial.is_none() => share.keys(),
            _ => &[],
        };
        let touched = self.slots.iter().filter_map(|slot| slot.key_plus_1.checked_sub(1)).map(KeyId);
        touched.chain(cleared.iter().copied()).collect()
    }

    /// The number of keys with a version.
    pub fn len(&self) -> u32 {
        self.keys
    }

    /// Whether no key has a version.
    pub fn is_empty(&self) -> bool {
        self.keys == 0
    }

    /// The versions of a key; empty if there is none.
    #[inline]
    pub fn get(&self, key: KeyId) -> &[Version] {
        match self.find(key) {
            Some(at) => self.held(at),
            None => self.initial_value(key).map_or(&[], std::slice::from_ref),
        }
    }

    #[inline]
    pub(crate) fn prefetch(&self, key: KeyId) {
        prefetch_entry(&self.slots, self.home(key_plus_1(key)));
    }

    /// The versions of a key as an owned set, which does not borrow the table.
    #[inline(always)]
    pub fn siblings(&self, key: KeyId) -> Siblings {
        match self.find(key).map(|at| &self.slots[at]) {
            Some(Slot { one: Some(only), .. }) => Siblings::one(only.clone()),
            Some(Slot { many_plus_1: 0, .. }) => Siblings::new(),
            Some(slot) => self.many[slot.many_plus_1 as usize - 1].clone(),
            None => self.initial_value(key).cloned().map_or_else(Siblings::new, Siblings::one),
        }
    }

    /// Whether applying `incoming` would replace at least one stored version of `key`.
    pub fn replaces_any(&self, key: KeyId, incoming: &Version, scheme: Scheme, scope: ClockScope) -> bool {
        self.get(key).iter().any(|held| merge_effect(held, incoming, scheme, scope) == MergeEffect::Replaces)
    }

    /// The hash that a key with its versions contributes to a Merkle tree, or 0 if the key has no version.
    pub fn hash(&self, key: KeyId) -> u64 {
        let initial = || self.initial.as_ref().map_or(0, |share| share.values.hash_on_node(share.node, key));
        entry_hash(key, self.find(key).map_or_else(initial, |at| versions_hash(self.held(at))))
    }

    /// Merges an incoming version into the stored versions of `key`, by the rule of [`Siblings::apply`].
    #[inline(always)]
    pub fn apply(&mut self, key: KeyId, incoming: &Version, scheme: Scheme, scope: ClockScope) -> ApplyResult {
        let at = self.find_or_insert(key);
        let old = versions_hash(self.held(at));
        let slot = &mut self.slots[at];
        let applied = match (&mut slot.one, slot.many_plus_1) {
            (None, 0) => {
                slot.one = Some(incoming.clone());
                self.keys += 1;
                Applied::Stored { dropped: 0 }
            }
            (Some(held), _) => match merge_effect(held, incoming, scheme, scope) {
                MergeEffect::Duplicate => Applied::AlreadyThere,
                MergeEffect::Obsolete => Applied::Obsolete,
                MergeEffect::Replaces => {
                    *held = incoming.clone();
                    Applied::Stored { dropped: 1 }
                }
                MergeEffect::Concurrent => {
                    let mut siblings = Siblings::one(held.clone());
                    let applied = siblings.apply(incoming, scheme, scope);
                    self.set_many(at, siblings);
                    applied
                }
            },
            (None, many) => {
                let siblings = &mut self.many[many as usize - 1];
                let applied = siblings.apply(incoming, scheme, scope);
                if let [only] = &siblings[..] {
                    let only = only.clone();
                    self.free_many(at);
                    self.slots[at].one = Some(only);
                }
                applied
            }
        };
        let new = match applied {
            Applied::Stored { .. } => versions_hash(self.held(at)),
            Applied::AlreadyThere | Applied::Obsolete => old,
        };
        ApplyResult { applied, old, new }
    }

    /// Overwrites the versions of a key regardless of their causal order, and returns the former versions.
    pub fn replace(&mut self, key: KeyId, siblings: Siblings) -> Siblings {
        let before = self.remove(key);
        if !siblings.is_empty() {
            let at = self.find_or_insert(key);
            self.keys += 1;
            match &siblings[..] {
                [only] => self.slots[at].one = Some(only.clone()),
                _ => self.set_many(at, siblings),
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
        let at = self.find_or_insert(key);
        if self.slots[at].many_plus_1 != 0 {
            self.free_many(at);
        }
        self.keys -= 1;
        self.slots[at].one = None;
        if self.initial_value(key).is_none() {
            self.occupied -= 1;
            self.close_gap(at);
        }
        removed
    }

    /// Removes all keys, including the preloaded keys, as when the disk is wiped.
    pub fn clear(&mut self) {
        *self = Table::default();
    }

    /// The stored keys that satisfy `is_wanted`, in ascending order. This scans the whole table.
    pub fn keys_sorted_where(&self, is_wanted: impl Fn(KeyId) -> bool) -> Vec<KeyId> {
        let occupied = self.slots.iter().filter(|slot| slot.one.is_some() || slot.many_plus_1 != 0);
        let mut keys: Vec<KeyId> =
            occupied.map(|slot| KeyId(slot.key_plus_1 - 1)).filter(|key| is_wanted(*key)).collect();
        keys.sort_unstable();
        let initial = self.initial.as_ref().map_or(&[][..], NodeInitialValues::keys).iter();
        keys.extend(initial.filter(|key| is_wanted(**key) && self.find(**key).is_none()));
        // The list consists of two sorted runs, which the stable sort only has to merge.
        keys.sort();
        keys
    }

    /// All keys, sorted. Scans the whole table.
    pub fn keys_sorted(&self) -> Vec<KeyId> {
        self.keys_sorted_where(|_| true)
    }

    #[inline(always)]
    fn held(&self, at: usize) -> &[Version] {
        let slot = &self.slots[at];
        match (&slot.one, slot.many_plus_1) {
            (Some(only), _) => std::slice::from_ref(only),
            (None, 0) => &[],
            (None, many) => &self.many[many as usize - 1],
        }
    }

    fn set_many(&mut self, at: usize, siblings: Siblings) {
        let place = self.many_free.pop().unwrap_or_else(|| {
            self.many.push(Siblings::new());
            self.many.len() as u32 - 1
        });
        self.many[place as usize] = siblings;
        self.slots[at].one = None;
        self.slots[at].many_plus_1 = place + 1;
    }

    fn free_many(&mut self, at: usize) {
        let place = self.slots[at].many_plus_1 - 1;
        self.slots[at].many_plus_1 = 0;
        self.many[place as usize] = Siblings::new();
        self.many_free.push(place);
    }

    fn home(&self, key_plus_1: u32) -> usize {
        // Fibonacci hashing: a multiple of 2^64 divided by the golden ratio, scaled from 2^64 to the number of slots.
        let mixed = u64::from(key_plus_1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        ((u128::from(mixed) * self.slots.len() as u128) >> 64) as usize
    }

    /// The index of the slot after `at`, wrapping around at the end of the table.
    fn next(&self, at: usize) -> usize {
        if at + 1 < self.slots.len() { at + 1 } else { 0 }
    }

    /// The number of probe steps from the slot `from` to the slot `to`, wrapping around at the end of the table.
    fn steps(&self, from: usize, to: usize) -> usize {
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
        let mut at = self.home(wanted);
        loop {
            match self.slots[at].key_plus_1 {
                0 => return Err(at),
                found if found == wanted => return Ok(at),
                _ => at = self.next(at),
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
        self.slots[free] = Slot { key_plus_1: key_plus_1(key), many_plus_1: 0, one: self.initial_value(key).cloned() };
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
        let mut at = gap;
        loop {
            at = self.next(at);
            let key_plus_1 = self.slots[at].key_plus_1;
            if key_plus_1 == 0 {
                break;
            }
            if self.steps(self.home(key_plus_1), at) >= self.steps(gap, at) {
                self.slots[gap] = std::mem::take(&mut self.slots[at]);
                gap = at;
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
    fn a_key_has_one_version_then_two_then_one_again() {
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
    fn the_hash_of_a_key_depends_on_the_key() {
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
    fn keys_lie_close_to_their_homes_whatever_their_numbers() {
        let version = write(1, &[], &[], 1);
        let owns: [fn(u32) -> bool; 4] =
            [|_| true, |key| key % 5 < 3, |key| key < 3_000 || key % 50 == 0, |key| key % 64 == 0];
        for (pattern, owns) in owns.into_iter().enumerate() {
            let mut table = Table::new();
            for key in (0..12_500).filter(|key| owns(*key)) {
                table.apply(KeyId(key), &version, DOTTED, ClockScope::Write);
            }
            let occupied = table.slots.iter().enumerate().filter(|(_, slot)| slot.key_plus_1 != 0);
            let steps: usize = occupied.map(|(at, slot)| table.steps(table.home(slot.key_plus_1), at)).sum();
            assert!(steps < 2 * table.len() as usize, "{pattern}: {steps} steps for {} keys", table.len());
        }
    }

    #[test]
    fn the_table_does_what_a_map_does() {
        // In the small table, probe sequences often wrap around the end.
        [12, 300].into_iter().for_each(behaves_like_a_map);
    }

    /// Applies one random sequence of operations to a table and to a `BTreeMap`, and checks that they agree.
    fn behaves_like_a_map(keys: u64) {
        let mut table = Table::new();
        // Reserving gives the table sizes that are not powers of two.
        table.reserve(7);
        let mut map: BTreeMap<KeyId, Siblings> = BTreeMap::new();
        let mut chance = 1u64;
        for number in 0..20_000u64 {
            chance = chance.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            let draw = chance >> 33;
            // Some key ids are adjacent and some a thousand apart, so that clusters of occupied slots form and break
            // up.
            let key = KeyId((draw % keys) as u32 * if draw & 512 == 0 { 1 } else { 1_000 });
            let held = map.get(&key).cloned().unwrap_or_default();
            assert_eq!(table.get(key), &held[..]);
            match draw >> 10 & 7 {
                0 | 1 => {
                    assert_eq!(table.remove(key), held);
                    map.remove(&key);
                }
                2 => {
                    let single = Siblings::one(write(9, &held, &held, number));
                    assert_eq!(table.replace(key, single.clone()), held);
                    map.insert(key, single);
                }
                choice => {
                    let context = if choice & 1 == 0 { &held[..] } else { &[] };
                    let version = write(choice as u32, &held, context, number);
                    let before = versions_hash(&held);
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
        assert!(map.values().any(|held| held.len() > 2), "the side slab was used");
        for (key, held) in &map {
            assert_eq!(table.remove(*key), *held);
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
