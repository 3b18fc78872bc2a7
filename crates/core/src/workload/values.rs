//! Builds the values that clients write from the siblings they have read (Dynamo §4.4).
//!
//! The functions are pure: callers supply unique ids.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use std::rc::Rc;

use crate::version::{CounterValue, MergeRule, SetValue, Value};

use super::config::{Data, OperationKind};
use super::session::scale_to_range;

pub(crate) use crate::version::value::WriterTotals;

/// The per-write inputs to [`build_value`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct WriteParams {
    /// An id unique within the run, used as the added item or the blob's content.
    pub unique_id: u32,
    /// The totals that the writing session has added to this counter so far. A stale read may lack some of them.
    pub writer_totals: WriterTotals,
    /// Random bits that choose the item to remove; see [`super::session::PlannedOperation::item_selector`].
    pub item_selector: u64,
    /// The minimum size in bytes.
    pub min_size: u32,
}

/// A new value.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct NewValue {
    pub value: Value,
    pub size: u32,
    /// The item that was added to a set.
    pub added: Option<u32>,
    /// The item that was removed from a set.
    pub removed: Option<u32>,
}

/// Builds a write's value. Only `Update` and `Remove` call `merged`, which merges the siblings read.
///
/// An update adds the write's item to a set, or increments a counter. A removal removes an item from a non-empty set,
/// or decrements a counter. Blobs are replaced.
///
/// # Panics
/// If the operation is a read.
#[inline(always)]
pub(crate) fn build_value(
    data: Data,
    operation: OperationKind,
    merged: impl FnOnce() -> Value,
    params: WriteParams,
) -> NewValue {
    let id = params.unique_id;
    let rule = data.merge();
    let mut added = None;
    let mut removed = None;
    let value = match (operation, data) {
        (OperationKind::Get, _) => panic!("a read has no value to write"),
        (OperationKind::Delete, _) => Value::Tombstone,
        (_, Data::Blob(_)) => Value::Blob(u64::from(id)),
        (OperationKind::Put | OperationKind::WriteThenRead, Data::Set(_)) => {
            added = Some(id);
            Value::Set(Rc::new(SetValue::from_items(&[id], u64::from(id), rule)))
        }
        (OperationKind::Update, Data::Set(_)) => {
            added = Some(id);
            merged().with_item(id, u64::from(id), rule)
        }
        (OperationKind::Remove, Data::Set(_)) => {
            let merged = merged();
            removed = random_item(&merged, params.item_selector);
            match removed {
                Some(item) => merged.without_item(item, rule),
                None => empty_if_deleted(merged, rule),
            }
        }
        (OperationKind::Put | OperationKind::WriteThenRead, Data::Counter(_)) => {
            Value::Counter(Rc::new(CounterValue::starting_at(params.writer_totals.writer, 1)))
        }
        (OperationKind::Update, Data::Counter(_)) => add_to_counter(&merged(), params.writer_totals, 1),
        (OperationKind::Remove, Data::Counter(_)) => add_to_counter(&merged(), params.writer_totals, -1),
    };
    let size = match operation {
        OperationKind::Delete => 0,
        _ => params.min_size.max(value.bytes().unwrap_or(0)),
    };
    NewValue { value, size, added, removed }
}

/// Returns a random item of a set.
fn random_item(value: &Value, bits: u64) -> Option<u32> {
    value.nth_item(scale_to_range(bits, value.count() as u64) as usize)
}

/// Returns `value` if it is a set, otherwise an empty set.
fn empty_if_deleted(value: Value, rule: MergeRule) -> Value {
    match value {
        Value::Set(_) => value,
        _ => Value::Set(Rc::new(SetValue::from_items(&[], 0, rule))),
    }
}

/// Returns the counter after a writer with these totals adds `delta`.
fn add_to_counter(read: &Value, totals: WriterTotals, delta: i64) -> Value {
    let mut counter = match read {
        Value::Counter(counter) => (**counter).clone(),
        _ => CounterValue::default(),
    };
    counter.set_part(totals);
    counter.add(totals.writer, delta);
    Value::Counter(Rc::new(counter))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::ids::{ActorId, NodeId};
    use crate::version::{Clock, Dot, Parts, Scheme, Version, WriteId, merge_values};

    const CART: Data = Data::Set(MergeRule::SetUnion);
    const COUNTER: Data = Data::Counter(MergeRule::CounterSum);

    fn params(number: u32, writer: u64) -> WriteParams {
        WriteParams {
            unique_id: number,
            writer_totals: WriterTotals { writer, added: 0, subtracted: 0 },
            item_selector: 0,
            min_size: 10,
        }
    }

    fn version(write: u32, value: &Value) -> Version {
        let dot = Dot { actor: ActorId::new(NodeId(write), 0), counter: 1 };
        Version::new(
            Scheme::Dotted,
            Parts {
                clock: Clock::new(),
                dot,
                evicted: Default::default(),
                scattered: Box::default(),
                kept: Box::default(),
                stamp: u64::from(write),
                value: value.clone(),
                size: 10,
                write: WriteId(u64::from(write)),
            },
        )
    }

    fn build(data: Data, operation: OperationKind, siblings: &[Version], params: WriteParams) -> NewValue {
        build_value(data, operation, || merge_values(data.merge(), siblings), params)
    }

    fn cart(items: &[u32]) -> Value {
        Value::Set(Rc::new(SetValue::from_items(items, u64::from(items[0]), MergeRule::SetUnion)))
    }

    #[test]
    fn cart_update_merges_siblings_and_adds_item() {
        let siblings = [version(1, &cart(&[1, 2])), version(2, &cart(&[2, 3]))];
        let written = build(CART, OperationKind::Update, &siblings, params(9, 0));
        assert_eq!(written.value.items().as_slice(), [1, 2, 3, 9]);
        assert_eq!(
            (written.added, written.removed, written.size),
            (Some(9), None, 16),
            "4 items of 4 bytes are more than 10"
        );
    }

    #[test]
    fn remove_picks_item_uniformly() {
        let siblings = [version(1, &cart(&[1, 2, 3, 4]))];
        let mut counts = [0u32; 4];
        for number in 0..4_000u64 {
            let bits = crate::kernel::rng::Keyed::new(1).bits(crate::kernel::rng::Purpose::Item, number, 0);
            let written =
                build(CART, OperationKind::Remove, &siblings, WriteParams { item_selector: bits, ..params(9, 0) });
            let removed = written.removed.expect("the set is not empty");
            assert!(written.value.items().len() == 3 && !written.value.items().contains(&removed));
            counts[removed as usize - 1] += 1;
        }
        let sd = (4_000.0f64 * 0.25 * 0.75).sqrt();
        assert!(counts.iter().all(|&count| (f64::from(count) - 1000.0).abs() < 4.5 * sd), "{counts:?}");
    }

    #[test]
    fn remove_from_missing_or_deleted_set_writes_empty_set() {
        for siblings in [vec![], vec![version(1, &Value::Tombstone)]] {
            let written = build(CART, OperationKind::Remove, &siblings, params(9, 0));
            assert_eq!((written.removed, written.value.items().len()), (None, 0));
            assert!(matches!(written.value, Value::Set(_)), "expected an empty cart");
        }
    }

    #[test]
    fn put_ignores_siblings_and_delete_writes_tombstone() {
        let siblings = [version(1, &cart(&[1, 2]))];
        for operation in [OperationKind::Put, OperationKind::WriteThenRead] {
            assert_eq!(build(CART, operation, &siblings, params(9, 0)).value.items().as_slice(), [9]);
            assert_eq!(build(COUNTER, operation, &siblings, params(9, 4)).value.total(), 1);
            let blob = build(Data::Blob(MergeRule::BlobNewest), operation, &siblings, params(9, 0));
            assert_eq!((blob.value, blob.size), (Value::Blob(9), 10));
        }
        let deleted = build(CART, OperationKind::Delete, &siblings, params(9, 0));
        assert_eq!((deleted.value, deleted.size), (Value::Tombstone, 0));
    }

    #[test]
    fn counter_changes_apply_to_sum_of_siblings() {
        let value = |writer| Value::Counter(Rc::new(CounterValue::starting_at(writer, 5)));
        let siblings = [version(1, &value(1)), version(2, &value(2))];
        assert_eq!(build(COUNTER, OperationKind::Update, &siblings, params(9, 1)).value.total(), 11);
        assert_eq!(build(COUNTER, OperationKind::Remove, &siblings, params(9, 3)).value.total(), 9);
    }

    #[test]
    fn writer_totals_compensate_for_stale_read() {
        let first = build(COUNTER, OperationKind::Update, &[], params(1, 7)).value;
        let totals = WriterTotals { writer: 7, added: 1, subtracted: 0 };
        let second =
            build(COUNTER, OperationKind::Update, &[], WriteParams { writer_totals: totals, ..params(2, 7) }).value;
        let merged = merge_values(MergeRule::CounterSum, &[version(1, &first), version(2, &second)]);
        assert_eq!(merged.total(), 2, "both increments count, although the second did not see the first");
    }

    #[test]
    fn removed_item_does_not_reappear_in_or_set() {
        let data = Data::Set(MergeRule::SetOrSet);
        let full = build(data, OperationKind::Put, &[], params(5, 0)).value;
        let emptied = build(data, OperationKind::Remove, &[version(1, &full)], params(6, 0)).value;
        let siblings = [version(1, &full), version(2, &emptied)];
        assert_eq!(build(data, OperationKind::Update, &siblings, params(7, 0)).value.items().as_slice(), [7]);
        let union: Vec<u32> = {
            let emptied = build(CART, OperationKind::Remove, &[version(1, &cart(&[5]))], params(6, 0)).value;
            let siblings = [version(1, &cart(&[5])), version(2, &emptied)];
            build(CART, OperationKind::Update, &siblings, params(7, 0)).value.items().to_vec()
        };
        assert_eq!(union, [5, 7], "the item reappears under plain union (Dynamo §4.4)");
    }
}
