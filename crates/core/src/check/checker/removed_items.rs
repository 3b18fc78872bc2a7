//! Tracks removed set items to count their resurrections.

use std::cell::LazyCell;
use std::collections::BTreeSet;

use smallvec::SmallVec;

use super::AnomalyKind;
use crate::kernel::ids::{KeyId, OpId};
use crate::kernel::map::Map;
use crate::kernel::time::SimTime;
use crate::version::value::union_contains;
use crate::version::{MergeRule, Siblings, Value, Version, merge_values};

/// The most removals per generation by default; two generations are kept.
const GENERATION_CAPACITY: usize = 1 << 15;

/// Writes stop extending [`LastRead::values`] at this length.
const MAX_VALUES: usize = 8;

/// Removed items by key.
#[derive(Default)]
pub(super) struct RemovedItems {
    /// The items each in-flight write removes.
    pending: Map<OpId, Vec<u32>>,
    /// The items each write lacks only because its merge dropped them.
    dropped: Map<OpId, BTreeSet<u32>>,
    /// Two generations, the current one first.
    removed: [RemovalGeneration; 2],
    /// The removals per generation.
    pub capacity: usize,
    /// Only for keys with removals.
    last_reads: Map<KeyId, LastRead>,
    /// Number of items resurrected cluster-wide, rather than only on stale replicas.
    pub permanent_resurrections: u64,
    /// Permanent resurrections whose read also had a sibling without the item.
    pub resurrected_by_union: u64,
    /// The resurrections that the checker has yet to list.
    pub returned: Vec<(KeyId, AnomalyKind)>,
}

/// The last read of a key. The next read is checked only where it differs from this one.
#[derive(Default)]
struct LastRead {
    /// The values read, and those written from them.
    values: SmallVec<Value, 2>,
    /// A superset of the removed items in `values`.
    candidates: SmallVec<u32, 4>,
}

/// One generation of acknowledged removals.
#[derive(Default)]
struct RemovalGeneration {
    keys: Map<KeyId, Map<u32, Removal>>,
    count: usize,
    /// Items that only stale reads have returned so far.
    stale_reads: Vec<(KeyId, u32)>,
}

#[derive(Clone, Copy)]
struct Removal {
    acked_at: SimTime,
    /// Whether a read has returned the item since.
    is_counted: bool,
}

impl RemovalGeneration {
    fn add(&mut self, key: KeyId, item: u32, acked_at: SimTime) {
        let items = self.keys.entry(key).or_default();
        self.count += usize::from(items.insert(item, Removal { acked_at, is_counted: false }).is_none());
    }

    fn get(&self, key: KeyId, item: u32) -> Option<Removal> {
        self.keys.get(&key)?.get(&item).copied()
    }

    /// Marks the item as counted but keeps the removal, which a write based on the stale read may still undo.
    fn note_stale_read(&mut self, key: KeyId, item: u32) {
        let Some(removal) = self.keys.get_mut(&key).and_then(|items| items.get_mut(&item)) else { return };
        if !removal.is_counted {
            removal.is_counted = true;
            self.stale_reads.push((key, item));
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
    pub(super) fn new(capacity: usize) -> RemovedItems {
        RemovedItems { capacity: capacity.min(GENERATION_CAPACITY), ..RemovedItems::default() }
    }

    /// Compares a new version with its context. Added items are no longer removed; omitted items become removed on
    /// acknowledgement. If `op` is `None`, the write is never acknowledged. Returns the number of added items.
    pub(super) fn on_version_created(
        &mut self,
        key: KeyId,
        op: Option<OpId>,
        version: &Version,
        context: &Siblings,
    ) -> u32 {
        if !matches!(version.value(), Value::Set(_)) {
            return 0;
        }
        let mut changed = SmallVec::<u32, 16>::new();
        // A single sibling, such as that of a blind write, may differ in every item.
        let seen = merge_values(MergeRule::SetUnion, context);
        seen.for_each_difference(version.value(), &mut |item, _| changed.push(item));
        changed.sort_unstable();
        changed.dedup();
        let mut removals = Vec::new();
        let mut added = 0;
        for item in changed {
            match (seen.has_item(item), version.value().has_item(item)) {
                (true, false) => removals.push(item),
                (false, true) => {
                    added += 1;
                    self.removed.iter_mut().for_each(|removed| removed.forget(key, item));
                }
                _ => {}
            }
        }
        // Any removed item in the new value is also in its context, so is already a candidate.
        if let Some(LastRead { values, .. }) = self.last_reads.get_mut(&key)
            && values.len() < MAX_VALUES
            && context.iter().all(|seen| values.iter().any(|value| value.is_same_set(seen.value())))
        {
            values.push(version.value().clone());
        }
        if let Some(op) = op
            && !removals.is_empty()
        {
            self.pending.insert(op, removals);
        }
        added
    }

    /// Records an item dropped by the merge preceding `write`. No client meant to remove the item, so its return is not
    /// a resurrection.
    pub(super) fn on_dropped_by_merge(&mut self, write: OpId, item: u32) {
        self.dropped.entry(write).or_default().insert(item);
    }

    /// Returns the items that a completed operation removes if acknowledged.
    pub(super) fn take_pending_removals(&mut self, op: OpId) -> Vec<u32> {
        let mut removals = self.pending.remove(&op).unwrap_or_default();
        if !self.dropped.is_empty()
            && let Some(dropped) = self.dropped.remove(&op)
        {
            removals.retain(|item| !dropped.contains(item));
        }
        removals
    }

    /// Records acknowledged removals.
    pub(super) fn on_removals_acked(&mut self, now: SimTime, key: KeyId, removals: Vec<u32>) {
        for item in removals {
            if self.removed[0].count == self.capacity {
                self.removed.swap(0, 1);
                self.removed[0] = RemovalGeneration::default();
                self.last_reads.clear();
            }
            self.removed[0].add(key, item, now);
            if let Some(last) = self.last_reads.get_mut(&key) {
                last.candidates.push(item);
            }
        }
    }

    /// Counts the items in `read` that were removed before it was sent. Each resurrection counts once. `reconciled`
    /// returns the result of reconciling all the key's replicas and hints.
    #[inline]
    pub(super) fn count_resurrected(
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
        self.count_resurrected_slow(key, sent_at, read, reconciled)
    }

    /// Counts items returned only by stale reads that are resurrected cluster-wide at the end.
    pub(super) fn count_final_resurrections(&mut self, reconciled: &dyn Fn(KeyId) -> Siblings) {
        for generation in 0..self.removed.len() {
            for (key, item) in std::mem::take(&mut self.removed[generation].stale_reads) {
                let is_unresolved = self.removed[generation].get(key, item).is_some_and(|removal| removal.is_counted);
                if is_unresolved && union_contains(&reconciled(key), item) {
                    self.permanent_resurrections += 1;
                    self.returned.push((key, AnomalyKind::ReturnedItem { item, is_lasting: true }));
                    for removed in &mut self.removed {
                        removed.forget(key, item);
                    }
                }
            }
        }
    }

    #[inline(never)]
    fn count_resurrected_slow(
        &mut self,
        key: KeyId,
        sent_at: SimTime,
        read: &Siblings,
        reconciled: &dyn Fn() -> Siblings,
    ) -> u64 {
        let LastRead { values, candidates } = self.last_reads.entry(key).or_default();
        let mut has_changed = values.len() != read.len();
        for new in read.iter().map(Version::value).filter(|new| !values.iter().any(|old| old.is_same_set(new))) {
            let nearest = values.iter().chain([&Value::Tombstone]).min_by_key(|old| old.count().abs_diff(new.count()));
            new.for_each_difference(nearest.expect("the chain includes the empty set"), &mut |item, is_new| {
                if is_new {
                    candidates.push(item)
                }
            });
            has_changed = true;
        }
        if has_changed {
            *values = read.iter().map(Version::value).cloned().collect();
            candidates.sort_unstable();
            candidates.dedup();
        }
        let mut resurrected = 0;
        let cluster_state = LazyCell::new(reconciled);
        candidates.retain(|&item| {
            if !values.iter().any(|value| value.has_item(item)) {
                return false;
            }
            let removals = self.removed.each_ref().map(|removed| removed.get(key, item));
            let applicable = removals.map(|removal| removal.filter(|removal| removal.acked_at <= sent_at));
            if applicable.iter().any(Option::is_some) && union_contains(read, item) {
                resurrected += u64::from(applicable.iter().flatten().any(|removal| !removal.is_counted));
                let is_permanent = union_contains(&cluster_state, item);
                self.returned.push((key, AnomalyKind::ReturnedItem { item, is_lasting: is_permanent }));
                if is_permanent {
                    self.permanent_resurrections += 1;
                    self.resurrected_by_union += u64::from(read.iter().any(|sibling| !sibling.value().has_item(item)));
                }
                for (removed, applicable) in self.removed.iter_mut().zip(applicable) {
                    match applicable {
                        Some(_) if is_permanent => removed.forget(key, item),
                        Some(_) => removed.note_stale_read(key, item),
                        None => {}
                    }
                }
            }
            removals.iter().any(Option::is_some)
        });
        resurrected
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::ids::ActorId;
    use crate::version::{Scheme, SetValue, Write, WriteId, coordinate, reconcile};

    const KEY: KeyId = KeyId(3);
    const FIRST_OP: OpId = OpId(1);
    const SECOND_OP: OpId = OpId(2);

    impl RemovedItems {
        fn read_converged(&mut self, key: KeyId, sent_at: SimTime, read: &Siblings) -> u64 {
            self.count_resurrected(key, sent_at, read, &|| read.clone())
        }
    }

    #[test]
    fn stale_read_is_permanent_only_if_cluster_regains_item() {
        let (full, reduced) = (Siblings::one(set(1, &[1, 2, 3])), set(2, &[]));
        let mut items = RemovedItems::new(GENERATION_CAPACITY);
        items.on_version_created(KEY, Some(FIRST_OP), &reduced, &full);
        let removals = items.take_pending_removals(FIRST_OP);
        items.on_removals_acked(SimTime(50), KEY, removals);
        assert_eq!(items.count_resurrected(KEY, SimTime(60), &full, &|| Siblings::one(reduced.clone())), 3);
        assert_eq!(items.permanent_resurrections, 0);
        assert_eq!(items.read_converged(KEY, SimTime(70), &Siblings::one(set(3, &[1]))), 0, "already counted");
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
    fn resurrection_counts_once_and_only_after_removal_is_acked() {
        let (full, reduced) = (Siblings::one(set(1, &[1, 2])), set(2, &[1]));
        let mut items = RemovedItems::new(GENERATION_CAPACITY);
        items.on_version_created(KEY, Some(FIRST_OP), &reduced, &full);
        assert_eq!(items.read_converged(KEY, SimTime(90), &full), 0, "nobody has acknowledged the removal");
        let removals = items.take_pending_removals(FIRST_OP);
        items.on_removals_acked(SimTime(50), KEY, removals);
        assert_eq!(items.read_converged(KEY, SimTime(49), &full), 0, "the read was sent before");
        assert_eq!(items.read_converged(KEY, SimTime(50), &Siblings::one(reduced)), 0, "the item is absent");
        assert_eq!(items.read_converged(KeyId(4), SimTime(50), &full), 0, "different key");
        assert_eq!(items.read_converged(KEY, SimTime(50), &full), 1);
        assert_eq!(items.read_converged(KEY, SimTime(60), &full), 0, "a resurrection counts once");
    }

    #[test]
    fn resurrection_is_detected_after_legitimate_reads() {
        let remove = |items: &mut RemovedItems, acked_at: u64, before: &Siblings, after: &Version| {
            items.on_version_created(KEY, Some(FIRST_OP), after, before);
            let removals = items.take_pending_removals(FIRST_OP);
            items.on_removals_acked(SimTime(acked_at), KEY, removals);
        };
        let (full, two, last) = (Siblings::one(set(1, &[1, 2, 3])), set(2, &[2, 3]), set(3, &[3]));
        let two_items = Siblings::one(two.clone());
        let mut items = RemovedItems::new(GENERATION_CAPACITY);
        remove(&mut items, 50, &full, &two);
        assert_eq!(items.read_converged(KEY, SimTime(60), &two_items), 0);
        remove(&mut items, 70, &two_items, &last);
        assert_eq!(items.read_converged(KEY, SimTime(65), &two_items), 0, "the read was sent before");
        assert_eq!(items.read_converged(KEY, SimTime(80), &two_items), 1);
        assert_eq!(items.read_converged(KEY, SimTime(80), &full), 1, "the first item is resurrected too");
        assert_eq!(items.read_converged(KEY, SimTime(90), &full), 0);
    }

    #[test]
    fn item_removed_in_sibling_is_not_resurrected() {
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
        let (extended, reduced) = (version(2, full.with_item(2, 9, rule)), version(3, full.without_item(1, rule)));
        let mut items = RemovedItems::new(GENERATION_CAPACITY);
        items.on_version_created(KEY, Some(FIRST_OP), &reduced, &Siblings::one(version(1, full)));
        let removals = items.take_pending_removals(FIRST_OP);
        items.on_removals_acked(SimTime(50), KEY, removals);
        let both = reconcile(Scheme::Dotted, [&[extended.clone()][..], &[reduced][..]]);
        assert_eq!(items.read_converged(KEY, SimTime(60), &both), 0, "one sibling records the removal");
        assert_eq!(
            items.read_converged(KEY, SimTime(60), &Siblings::one(extended)),
            1,
            "the other sibling alone resurrects the item"
        );
    }

    #[test]
    fn readded_item_is_not_resurrected() {
        let (full, reduced) = (Siblings::one(set(1, &[1, 2])), set(2, &[1]));
        let mut items = RemovedItems::new(GENERATION_CAPACITY);
        items.on_version_created(KEY, Some(FIRST_OP), &reduced, &full);
        let removals = items.take_pending_removals(FIRST_OP);
        items.on_removals_acked(SimTime(50), KEY, removals);
        items.on_version_created(KEY, Some(SECOND_OP), &set(3, &[1, 2]), &Siblings::one(reduced));
        assert_eq!(items.read_converged(KEY, SimTime(60), &full), 0);
    }

    #[test]
    fn write_from_stale_context_resurrects_item() {
        let (full, reduced, stale) = (Siblings::one(set(1, &[1, 2])), set(2, &[1]), set(3, &[1, 2, 3]));
        let mut items = RemovedItems::new(GENERATION_CAPACITY);
        items.on_version_created(KEY, Some(FIRST_OP), &reduced, &full);
        let removals = items.take_pending_removals(FIRST_OP);
        items.on_removals_acked(SimTime(50), KEY, removals);
        assert_eq!(items.read_converged(KEY, SimTime(60), &Siblings::one(reduced)), 0);
        items.on_version_created(KEY, Some(SECOND_OP), &stale, &full);
        assert_eq!(items.read_converged(KEY, SimTime(70), &Siblings::one(stale)), 1);
    }
}
