//! Items that were removed from sets, and whether they return.

use std::cell::LazyCell;
use std::collections::BTreeSet;

use smallvec::SmallVec;

use crate::kernel::ids::{KeyId, OpId};
use crate::kernel::map::Map;
use crate::kernel::time::SimTime;
use crate::version::value::union_contains;
use crate::version::{MergeRule, Siblings, Value, Version, merge_values};

/// At least this many removals are remembered, and at most twice as many.
const REMEMBERED: usize = 1 << 15;

/// Writes add to the values of the last read up to so many.
const VALUES_MAX: usize = 8;

/// Removed items by key.
#[derive(Default)]
pub(super) struct RemovedItems {
    /// The items that a write in progress removes.
    pending: Map<OpId, Vec<u32>>,
    /// The items that it lacks only because its merge has dropped them.
    dropped: Map<OpId, BTreeSet<u32>>,
    /// In two generations: the current one first.
    removed: [Removed; 2],
    /// Of keys of which items were removed.
    last_reads: Map<KeyId, LastRead>,
    /// The returned items that the cluster as a whole had again, and not only some stale replicas.
    pub permanent_resurrections: u64,
    /// Those of them whose read also had a sibling without the item.
    pub resurrected_by_union: u64,
}

/// The last read of a key. The next read is checked only where it differs from this one.
#[derive(Default)]
struct LastRead {
    /// What it returned, and what was written from that.
    values: SmallVec<[Value; 2]>,
    /// Contains all removed items that any of these values has.
    suspects: SmallVec<[u32; 4]>,
}

/// The acknowledged removals.
#[derive(Default)]
struct Removed {
    keys: Map<KeyId, Map<u32, Removal>>,
    count: usize,
    /// The items that only stale reads have shown so far.
    shown_stale: Vec<(KeyId, u32)>,
}

#[derive(Clone, Copy)]
struct Removal {
    acked_at: SimTime,
    /// Whether a read has returned the item since.
    is_counted: bool,
}

impl Removed {
    fn add(&mut self, key: KeyId, item: u32, acked_at: SimTime) {
        let items = self.keys.entry(key).or_default();
        self.count += usize::from(items.insert(item, Removal { acked_at, is_counted: false }).is_none());
    }

    fn get(&self, key: KeyId, item: u32) -> Option<Removal> {
        self.keys.get(&key)?.get(&item).copied()
    }

    /// Keeps the removal, since a write that is made from the stale read may yet undo it.
    fn note_stale_read(&mut self, key: KeyId, item: u32) {
        let Some(removal) = self.keys.get_mut(&key).and_then(|items| items.get_mut(&item)) else { return };
        if !removal.is_counted {
            removal.is_counted = true;
            self.shown_stale.push((key, item));
        }
    }

    fn forget(&mut self, key: KeyId, item: u32) {
        let Some(items) = self.keys.get_mut(&key) else { return };
        self.count -= usize::from(items.remove(&item).is_some());
        if items.is_empty() {
            self.keys.remove(&key);
        }
    }
}

impl RemovedItems {
    /// A write was made from a context. Items that it adds are in the set again; items that it lacks are removed once
    /// it is acknowledged. A write without an operation is never acknowledged.
    pub fn on_version_created(&mut self, key: KeyId, op: Option<OpId>, version: &Version, context: &Siblings) {
        if !matches!(version.value(), Value::Set(_)) {
            return;
        }
        let mut changed = SmallVec::<[u32; 16]>::new();
        // A single sibling, such as that of a blind write, may differ in every item.
        let seen = merge_values(MergeRule::SetUnion, context);
        seen.for_each_difference(version.value(), &mut |item, _| changed.push(item));
        changed.sort_unstable();
        changed.dedup();
        let mut removals = Vec::new();
        for item in changed {
            match (seen.has_item(item), version.value().has_item(item)) {
                (true, false) => removals.push(item),
                (false, true) => self.removed.iter_mut().for_each(|removed| removed.forget(key, item)),
                _ => {}
            }
        }
        // Any removed item in the new value is also in its context, and so is a suspect already.
        if let Some(LastRead { values, .. }) = self.last_reads.get_mut(&key)
            && values.len() < VALUES_MAX
            && context.iter().all(|seen| values.iter().any(|value| value.is_same_set(seen.value())))
        {
            values.push(version.value().clone());
        }
        if let Some(op) = op
            && !removals.is_empty()
        {
            self.pending.insert(op, removals);
        }
    }

    /// The merge before this write has dropped an item. Nobody meant to remove it, so it cannot return.
    pub fn on_dropped_by_merge(&mut self, write: OpId, item: u32) {
        self.dropped.entry(write).or_default().insert(item);
    }

    /// The operation has ended. Returns the items that it removes if it was acknowledged.
    pub fn take_pending_removals(&mut self, op: OpId) -> Vec<u32> {
        let mut removals = self.pending.remove(&op).unwrap_or_default();
        if !self.dropped.is_empty()
            && let Some(dropped) = self.dropped.remove(&op)
        {
            removals.retain(|item| !dropped.contains(item));
        }
        removals
    }

    /// The removal of these items was acknowledged.
    pub fn on_removals_acked(&mut self, now: SimTime, key: KeyId, removals: Vec<u32>) {
        for item in removals {
            if self.removed[0].count == REMEMBERED {
                self.removed.swap(0, 1);
                self.removed[0] = Removed::default();
                self.last_reads.clear();
            }
            self.removed[0].add(key, item, now);
            if let Some(last) = self.last_reads.get_mut(&key) {
                last.suspects.push(item);
            }
        }
    }

    /// How many items a read returns that had been removed before it was sent. Each return counts once.
    /// `reconciled` gives the siblings that would remain if all copies of the key met.
    #[inline]
    pub fn count_resurrected(
        &mut self,
        key: KeyId,
        sent_at: SimTime,
        read: &Siblings,
        reconciled: &dyn Fn() -> Siblings,
    ) -> u64 {
        if self.removed.iter().all(|removed| removed.keys.get(&key).is_none()) {
            self.last_reads.remove(&key);
            return 0;
        }
        self.count_returns(key, sent_at, read, reconciled)
    }

    /// Counts the items that only stale reads have shown, and that the cluster has again when the run ends.
    pub fn count_final_resurrections(&mut self, reconciled: &dyn Fn(KeyId) -> Siblings) {
        for generation in 0..self.removed.len() {
            for (key, item) in std::mem::take(&mut self.removed[generation].shown_stale) {
                let is_open = self.removed[generation].get(key, item).is_some_and(|removal| removal.is_counted);
                if is_open && union_contains(&reconciled(key), item) {
                    self.permanent_resurrections += 1;
                    for removed in &mut self.removed {
                        removed.forget(key, item);
                    }
                }
            }
        }
    }

    #[inline(never)]
    fn count_returns(
        &mut self,
        key: KeyId,
        sent_at: SimTime,
        read: &Siblings,
        reconciled: &dyn Fn() -> Siblings,
    ) -> u64 {
        let LastRead { values, suspects } = self.last_reads.entry(key).or_default();
        let mut has_changed = values.len() != read.len();
        for new in read.iter().map(Version::value).filter(|new| !values.iter().any(|old| old.is_same_set(new))) {
            let nearest = values.iter().chain([&Value::Tombstone]).min_by_key(|old| old.count().abs_diff(new.count()));
            new.for_each_difference(nearest.expect("the empty set is one"), &mut |item, is_new| {
                if is_new {
                    suspects.push(item)
                }
            });
            has_changed = true;
        }
        if has_changed {
            *values = read.iter().map(Version::value).cloned().collect();
            suspects.sort_unstable();
            suspects.dedup();
        }
        let mut returned = 0;
        let in_cluster = LazyCell::new(reconciled);
        suspects.retain(|&mut item| {
            if !values.iter().any(|value| value.has_item(item)) {
                return false;
            }
            let removals = self.removed.each_ref().map(|removed| removed.get(key, item));
            let due = removals.map(|removal| removal.filter(|removal| removal.acked_at <= sent_at));
            if due.iter().any(Option::is_some) && union_contains(read, item) {
                returned += u64::from(due.iter().flatten().any(|removal| !removal.is_counted));
                let lasts = union_contains(&in_cluster, item);
                if lasts {
                    self.permanent_resurrections += 1;
                    self.resurrected_by_union += u64::from(read.iter().any(|sibling| !sibling.value().has_item(item)));
                }
                for (removed, due) in self.removed.iter_mut().zip(due) {
                    match due {
                        Some(_) if lasts => removed.forget(key, item),
                        Some(_) => removed.note_stale_read(key, item),
                        None => {}
                    }
                }
            }
            removals.iter().any(Option::is_some)
        });
        returned
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::ids::ActorId;
    use crate::version::{Scheme, SetValue, Write, WriteId, coordinate, reconcile};

    const KEY: KeyId = KeyId(3);
    const FIRST: OpId = OpId(1);
    const SECOND: OpId = OpId(2);

    impl RemovedItems {
        fn read_everywhere(&mut self, key: KeyId, sent_at: SimTime, read: &Siblings) -> u64 {
            self.count_resurrected(key, sent_at, read, &|| read.clone())
        }
    }

    #[test]
    fn an_item_that_a_stale_read_shows_lasts_only_if_the_cluster_gets_it_back() {
        let (full, less) = (Siblings::one(set(1, &[1, 2, 3])), set(2, &[]));
        let mut items = RemovedItems::default();
        items.on_version_created(KEY, Some(FIRST), &less, &full);
        let removals = items.take_pending_removals(FIRST);
        items.on_removals_acked(SimTime(50), KEY, removals);
        assert_eq!(items.count_resurrected(KEY, SimTime(60), &full, &|| Siblings::one(less.clone())), 3);
        assert_eq!(items.permanent_resurrections, 0);
        assert_eq!(items.read_everywhere(KEY, SimTime(70), &Siblings::one(set(3, &[1]))), 0, "it was counted");
        assert_eq!(items.permanent_resurrections, 1);
        items.count_final_resurrections(&|_| Siblings::one(set(4, &[1, 2])));
        assert_eq!(items.permanent_resurrections, 2);
    }

    fn set(number: u64, items: &[u32]) -> Version {
        let write = Write {
            actor: ActorId(0),
            now_ms: 0,
            stamp: number,
            value: Value::Set(SetValue::from_items(items, 0, MergeRule::SetUnion).into()),
            size: 1,
            write: WriteId(number),
            issued: number as u32,
        };
        coordinate(Scheme::Dotted, &[], &[], write)
    }

    #[test]
    fn an_item_returns_once_and_only_to_reads_sent_after_its_removal_was_acknowledged() {
        let (full, less) = (Siblings::one(set(1, &[1, 2])), set(2, &[1]));
        let mut items = RemovedItems::default();
        items.on_version_created(KEY, Some(FIRST), &less, &full);
        assert_eq!(items.read_everywhere(KEY, SimTime(90), &full), 0, "nobody has acknowledged the removal");
        let removals = items.take_pending_removals(FIRST);
        items.on_removals_acked(SimTime(50), KEY, removals);
        assert_eq!(items.read_everywhere(KEY, SimTime(49), &full), 0, "the read was sent before");
        assert_eq!(items.read_everywhere(KEY, SimTime(50), &Siblings::one(less)), 0, "it is not there");
        assert_eq!(items.read_everywhere(KeyId(4), SimTime(50), &full), 0, "another key's");
        assert_eq!(items.read_everywhere(KEY, SimTime(50), &full), 1);
        assert_eq!(items.read_everywhere(KEY, SimTime(60), &full), 0, "one return counts once");
    }

    #[test]
    fn an_item_returns_after_reads_that_showed_it_rightly() {
        let remove = |items: &mut RemovedItems, at: u64, before: &Siblings, after: &Version| {
            items.on_version_created(KEY, Some(FIRST), after, before);
            let removals = items.take_pending_removals(FIRST);
            items.on_removals_acked(SimTime(at), KEY, removals);
        };
        let (full, two, last) = (Siblings::one(set(1, &[1, 2, 3])), set(2, &[2, 3]), set(3, &[3]));
        let two_of_them = Siblings::one(two.clone());
        let mut items = RemovedItems::default();
        remove(&mut items, 50, &full, &two);
        assert_eq!(items.read_everywhere(KEY, SimTime(60), &two_of_them), 0);
        remove(&mut items, 70, &two_of_them, &last);
        assert_eq!(items.read_everywhere(KEY, SimTime(65), &two_of_them), 0, "the read was sent before");
        assert_eq!(items.read_everywhere(KEY, SimTime(80), &two_of_them), 1);
        assert_eq!(items.read_everywhere(KEY, SimTime(80), &full), 1, "the first one, too");
        assert_eq!(items.read_everywhere(KEY, SimTime(90), &full), 0);
    }

    #[test]
    fn an_item_that_a_sibling_knows_to_be_removed_is_not_shown() {
        let version = |number, set| {
            let write = Write {
                actor: ActorId(number as u32),
                now_ms: 0,
                stamp: number,
                value: set,
                size: 1,
                write: WriteId(number),
                issued: 1,
            };
            coordinate(Scheme::Dotted, &[], &[], write)
        };
        let rule = MergeRule::SetOrSet;
        let full = Value::Set(SetValue::from_items(&[1], 0, rule).into());
        let (more, less) = (version(2, full.with_item(2, 9, rule)), version(3, full.without_item(1, rule)));
        let mut items = RemovedItems::default();
        items.on_version_created(KEY, Some(FIRST), &less, &Siblings::one(version(1, full)));
        let removals = items.take_pending_removals(FIRST);
        items.on_removals_acked(SimTime(50), KEY, removals);
        let both = reconcile(Scheme::Dotted, [&[more.clone()][..], &[less][..]]);
        assert_eq!(items.read_everywhere(KEY, SimTime(60), &both), 0, "one of the two says that it is removed");
        assert_eq!(items.read_everywhere(KEY, SimTime(60), &Siblings::one(more)), 1, "alone the other shows it");
    }

    #[test]
    fn an_item_that_is_added_again_has_not_returned() {
        let (full, less) = (Siblings::one(set(1, &[1, 2])), set(2, &[1]));
        let mut items = RemovedItems::default();
        items.on_version_created(KEY, Some(FIRST), &less, &full);
        let removals = items.take_pending_removals(FIRST);
        items.on_removals_acked(SimTime(50), KEY, removals);
        items.on_version_created(KEY, Some(SECOND), &set(3, &[1, 2]), &Siblings::one(less));
        assert_eq!(items.read_everywhere(KEY, SimTime(60), &full), 0);
    }

    #[test]
    fn an_item_returns_in_a_write_from_a_stale_context() {
        let (full, less, stale) = (Siblings::one(set(1, &[1, 2])), set(2, &[1]), set(3, &[1, 2, 3]));
        let mut items = RemovedItems::default();
        items.on_version_created(KEY, Some(FIRST), &less, &full);
        let removals = items.take_pending_removals(FIRST);
        items.on_removals_acked(SimTime(50), KEY, removals);
        assert_eq!(items.read_everywhere(KEY, SimTime(60), &Siblings::one(less)), 0);
        items.on_version_created(KEY, Some(SECOND), &stale, &full);
        assert_eq!(items.read_everywhere(KEY, SimTime(70), &Siblings::one(stale)), 1);
    }
}
