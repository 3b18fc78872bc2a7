//! Values, and their semantic reconciliation by clients (Dynamo §4.4).
//!
//! Blobs are opaque, sets are the shopping carts of the paper, counters are sums. Replicas never interpret values.

use std::rc::Rc;

use smallvec::SmallVec;

use super::Version;
use super::persistent_set::{PersistentSet, min_element, unpack_item};

/// The value stored under a key. The order of values breaks ties between equal timestamps: the larger value wins, and a
/// tombstone is the largest.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Value {
    /// Opaque bytes, identified by a number.
    Blob(u64),
    /// The id of a string from the scenario. The caller interns the strings, and gives a later string a larger id.
    Text(u32),
    /// A set of items, such as the paper's shopping cart.
    Set(Rc<SetValue>),
    /// A counter that clients can increment and decrement concurrently.
    Counter(Rc<CounterValue>),
    /// The marker of a deleted key.
    Tombstone,
}

impl Value {
    /// The first bytes of a blob, which break a tie before its number does. Blobs are numbered in the order of their
    /// writes, so the number alone would always let the later write win. Any other value sorts after all blobs.
    pub const fn leading_bytes(&self) -> u16 {
        match self {
            Value::Blob(number) => (crate::kernel::rng::derive(0, *number) % 1_000) as u16,
            Value::Text(_) | Value::Set(_) | Value::Counter(_) | Value::Tombstone => u16::MAX,
        }
    }

    /// The value's size in bytes: 4 for each item of a plain set, 12 for each tag of an observed-remove set, and 20 for
    /// each writer of a counter. Returns `None` for blobs and texts, whose size the workload defines.
    pub fn bytes(&self) -> Option<u32> {
        match self {
            Value::Tombstone => Some(0),
            Value::Blob(_) | Value::Text(_) => None,
            Value::Set(set) => Some(set.bytes()),
            Value::Counter(counter) => Some(20 * counter.parts.len() as u32),
        }
    }

    /// The items of a set, in ascending order. Empty if the value is not a set.
    pub fn items(&self) -> Vec<u32> {
        self.as_set().map_or_else(Vec::new, SetValue::items)
    }

    /// The number of items in a set, or 0 if the value is not a set.
    pub fn count(&self) -> usize {
        self.as_set().map_or(0, |set| set.elements().item_count())
    }

    /// The item of a set with the index `nth` in ascending order. Returns `None` if the set is too small or the value
    /// is not a set.
    pub fn nth_item(&self, nth: usize) -> Option<u32> {
        self.as_set()?.elements().nth_item(nth).map(|item| item as u32)
    }

    /// Whether the value is a set that contains `item`.
    pub fn has_item(&self, item: u32) -> bool {
        self.as_set().is_some_and(|set| set.elements().item_elements(item.into()).next().is_some())
    }

    /// Whether both values are sets that point to one allocation.
    pub(crate) fn is_same_set(&self, other: &Value) -> bool {
        matches!((self, other), (Value::Set(set), Value::Set(other)) if Rc::ptr_eq(set, other))
    }

    /// Calls `visit` with the item of each addition that only one of two sets has, and `true` if that set is `self`. If
    /// one set was derived from the other, the cost depends on the differences rather than on the sizes.
    pub(crate) fn for_each_difference(&self, other: &Value, visit: &mut dyn FnMut(u32, bool)) {
        let empty = PersistentSet::default();
        let [mine, theirs] = [self, other].map(|value| value.as_set().map_or(&empty, SetValue::elements));
        mine.for_each_difference(theirs, |element, is_mine| visit(unpack_item(element) as u32, is_mine));
    }

    fn as_set(&self) -> Option<&SetValue> {
        if let Value::Set(set) = self { Some(set) } else { None }
    }

    /// The totals of each writer of a counter, sorted by writer. Empty if this value is not a counter.
    pub(crate) fn writer_totals(&self) -> &[WriterTotals] {
        if let Value::Counter(counter) = self { counter.writer_totals() } else { &[] }
    }

    /// The value of a counter, or 0 if this value is not a counter.
    pub fn total(&self) -> i64 {
        match self {
            Value::Counter(counter) => counter.total(),
            _ => 0,
        }
    }

    /// Returns a copy of this set with `item` added. A value that is not a set counts as an empty set. `tag` must be
    /// unique to the write, and only an observed-remove set uses it.
    pub fn with_item(&self, item: u32, tag: u64, rule: MergeRule) -> Value {
        let mut set = self.to_set(rule);
        set.add(item, tag);
        Value::Set(Rc::new(set))
    }

    /// Returns a copy of this set with `item` removed. A value that is not a set counts as an empty set.
    pub fn without_item(&self, item: u32, rule: MergeRule) -> Value {
        let mut set = self.to_set(rule);
        set.remove(item);
        Value::Set(Rc::new(set))
    }

    /// Returns a copy of this counter with `amount` added by `writer`. A value that is not a counter counts as 0.
    pub fn with_amount(&self, writer: u64, amount: i64) -> Value {
        let mut counter = match self {
            Value::Counter(counter) => (**counter).clone(),
            _ => CounterValue::default(),
        };
        counter.add(writer, amount);
        Value::Counter(Rc::new(counter))
    }

    fn to_set(&self, rule: MergeRule) -> SetValue {
        match self {
            Value::Set(set) if rule == MergeRule::SetOrSet => set.to_tagged(),
            Value::Set(set) => (**set).clone(),
            _ if rule == MergeRule::SetOrSet => SetValue::Tagged(ObservedRemoveSet::default()),
            _ => SetValue::Plain(PersistentSet::default()),
        }
    }
}

/// A set of items. Its elements are pairs of an item and a tag.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum SetValue {
    /// A set that keeps no record of removals. Every item has the tag 0.
    Plain(PersistentSet),
    /// An observed-remove set, which gives each addition a unique tag and remembers the removed additions.
    Tagged(ObservedRemoveSet),
}

/// An observed-remove set (Shapiro et al. 2011).
///
/// A removal refers to the additions that it has seen. A concurrent addition survives it, and a removed item does not
/// return in a merge with an older sibling.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct ObservedRemoveSet {
    /// The additions, as pairs of item and tag, that have not been removed.
    added: PersistentSet,
    /// The additions that have been removed. These tombstones are kept forever.
    removed: PersistentSet,
}

impl SetValue {
    /// Creates a set of the kind that `rule` merges, from items in any order. In an observed-remove set all items get
    /// `tag`.
    pub fn from_items(items: &[u32], tag: u64, rule: MergeRule) -> SetValue {
        let mut set = Value::Tombstone.to_set(rule);
        for &item in items {
            set.add(item, tag);
        }
        set
    }

    /// Converts the set to an observed-remove set. The items of a plain set, which comes from a script or an initial
    /// value, all have tag 0, so a removal in one sibling removes the item in all siblings.
    fn to_tagged(&self) -> SetValue {
        match self {
            SetValue::Plain(items) => {
                SetValue::Tagged(ObservedRemoveSet { added: items.clone(), ..ObservedRemoveSet::default() })
            }
            SetValue::Tagged(_) => self.clone(),
        }
    }

    fn elements(&self) -> &PersistentSet {
        match self {
            SetValue::Plain(elements) | SetValue::Tagged(ObservedRemoveSet { added: elements, .. }) => elements,
        }
    }

    /// The items, sorted.
    pub fn items(&self) -> Vec<u32> {
        let mut items: Vec<u32> =
            self.elements().elements().into_iter().map(|element| unpack_item(element) as u32).collect();
        items.dedup();
        items
    }

    /// Adds an item. `tag` identifies the write, and must differ from the tag of every other addition of the item.
    pub fn add(&mut self, item: u32, tag: u64) {
        match self {
            SetValue::Plain(items) => items.insert(min_element(item.into())),
            SetValue::Tagged(tags) => tags.added.insert(min_element(item.into()) | u128::from(tag)),
        }
    }

    /// Removes an item. An observed-remove set records all additions of the item that it has seen as removed.
    pub fn remove(&mut self, item: u32) {
        match self {
            SetValue::Plain(items) => items.remove(min_element(item.into())),
            SetValue::Tagged(tags) => {
                let observed: SmallVec<u128, 2> = tags.added.item_elements(item.into()).collect();
                for element in observed {
                    tags.added.remove(element);
                    tags.removed.insert(element);
                }
            }
        }
    }

    /// Merges another set into this set by union. Observed-remove sets leave out the additions that either side has
    /// removed.
    pub fn merge(&mut self, other: &SetValue) {
        match (self, other) {
            (SetValue::Tagged(mine), SetValue::Tagged(theirs)) => {
                mine.removed.merge(&theirs.removed);
                // Start from the larger set, so that the result shares most of its memory.
                let mut other = theirs.added.clone();
                if other.len() > mine.added.len() {
                    std::mem::swap(&mut other, &mut mine.added);
                }
                // Only the differences need a check, because an addition that both sets still have was removed by
                // neither.
                mine.added.clone().for_each_difference(&other, |element, is_in_mine| {
                    match (is_in_mine, mine.removed.contains(element)) {
                        (true, true) => mine.added.remove(element),
                        (false, false) => mine.added.insert(element),
                        _ => {}
                    }
                });
            }
            (SetValue::Plain(mine), SetValue::Plain(theirs)) => mine.merge(theirs),
            (mine, theirs) => {
                let items = [mine.items(), theirs.items()].concat();
                *mine = SetValue::from_items(&items, 0, MergeRule::SetUnion);
            }
        }
    }

    fn bytes(&self) -> u32 {
        match self {
            SetValue::Plain(items) => 4 * items.len() as u32,
            SetValue::Tagged(tags) => 12 * (tags.added.len() + tags.removed.len()) as u32,
        }
    }
}

/// A PN-counter, which keeps the totals that each writer has added and subtracted.
///
/// Merging takes the greater totals of each writer, so a sum over siblings counts no addition twice. It is exact if
/// every writer continues from its own last totals, see [`CounterValue::set_part`].
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct CounterValue {
    parts: SmallVec<WriterTotals, 2>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct WriterTotals {
    pub writer: u64,
    pub added: u64,
    pub subtracted: u64,
}

impl CounterValue {
    /// Creates a counter whose value `amount` was contributed by a single writer.
    pub fn starting_at(writer: u64, amount: i64) -> CounterValue {
        let mut counter = CounterValue::default();
        counter.add(writer, amount);
        counter
    }

    /// The totals of each writer, sorted by writer.
    pub(crate) fn writer_totals(&self) -> &[WriterTotals] {
        &self.parts
    }

    /// The counter's value: the sum of all increments minus the sum of all decrements.
    pub fn total(&self) -> i64 {
        self.parts
            .iter()
            .fold(0i64, |sum, part| sum.wrapping_add_unsigned(part.added).wrapping_sub_unsigned(part.subtracted))
    }

    /// Adds `amount`, which may be negative, to the totals of `writer`. If this counter is stale and lacks the writer's
    /// last addition, a merge loses an addition. So a writer that may read stale values must keep its totals itself.
    pub fn add(&mut self, writer: u64, amount: i64) {
        let part = self.totals_mut(writer);
        match amount {
            0.. => part.added += amount.unsigned_abs(),
            _ => part.subtracted += amount.unsigned_abs(),
        }
    }

    /// Raises a writer's totals to the totals that the writer has kept itself. Smaller totals have no effect.
    pub fn set_part(&mut self, totals: WriterTotals) {
        let part = self.totals_mut(totals.writer);
        part.added = part.added.max(totals.added);
        part.subtracted = part.subtracted.max(totals.subtracted);
    }

    /// Merges another counter into this counter by taking the greater totals of each writer.
    pub fn merge(&mut self, other: &CounterValue) {
        for &part in &other.parts {
            self.set_part(part);
        }
    }

    fn totals_mut(&mut self, writer: u64) -> &mut WriterTotals {
        let index = match self.parts.binary_search_by_key(&writer, |part| part.writer) {
            Ok(index) => index,
            Err(index) => {
                self.parts.insert(index, WriterTotals { writer, added: 0, subtracted: 0 });
                index
            }
        };
        &mut self.parts[index]
    }
}

/// How a client merges siblings into one value.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MergeRule {
    /// The blob with the latest timestamp wins.
    BlobNewest,
    /// The blob with the earliest timestamp wins.
    BlobFirst,
    /// The result has all items of all siblings. No addition is lost, but deleted items can return (Dynamo §4.4).
    SetUnion,
    /// Siblings merge as observed-remove sets: an addition survives unless a removal had seen it.
    SetOrSet,
    /// The set with the latest timestamp wins, and the other siblings are discarded.
    SetNewest,
    /// Siblings merge as PN-counters, so the result sums the contributions of all writers.
    CounterSum,
    /// The counter with the latest timestamp wins, and the other siblings are discarded.
    CounterNewest,
}

/// Merges the versions of a read into one value. No versions, or only tombstones, give a tombstone.
///
/// Rules that pick the earliest or latest version use [`Version::cmp_by_age`], as last write wins does. A tombstone
/// adds nothing to a union or a sum.
pub fn merge_values(rule: MergeRule, versions: &[Version]) -> Value {
    if let [only] = versions {
        return only.value().clone();
    }
    let by_age = |left: &&Version, right: &&Version| left.cmp_by_age(right);
    match rule {
        MergeRule::BlobNewest | MergeRule::SetNewest | MergeRule::CounterNewest => {
            versions.iter().max_by(by_age).map_or(Value::Tombstone, |version| version.value().clone())
        }
        MergeRule::BlobFirst => {
            versions.iter().min_by(by_age).map_or(Value::Tombstone, |version| version.value().clone())
        }
        MergeRule::SetUnion | MergeRule::SetOrSet => {
            let sets = versions.iter().filter_map(|version| match version.value() {
                Value::Set(_) => Some(version.value().to_set(rule)),
                _ => None,
            });
            let merged = sets.reduce(|mut all, set| {
                all.merge(&set);
                all
            });
            merged.map_or(Value::Tombstone, |set| Value::Set(Rc::new(set)))
        }
        MergeRule::CounterSum => {
            let counters = versions.iter().filter_map(|version| match version.value() {
                Value::Counter(counter) => Some((**counter).clone()),
                _ => None,
            });
            let merged = counters.reduce(|mut all, counter| {
                all.merge(&counter);
                all
            });
            merged.map_or(Value::Tombstone, |counter| Value::Counter(Rc::new(counter)))
        }
    }
}

/// Whether merging `versions` by [`MergeRule::SetUnion`] would give a set with `item`. For speed, the merged set is
/// built only if plain and observed-remove sets are mixed.
pub(crate) fn union_contains(versions: &[Version], item: u32) -> bool {
    let sets = || versions.iter().filter_map(|version| version.value().as_set());
    let tagged = || sets().filter_map(|set| if let SetValue::Tagged(tags) = set { Some(tags) } else { None });
    if tagged().next().is_some() && tagged().count() < sets().count() {
        return merge_values(MergeRule::SetUnion, versions).has_item(item);
    }
    let is_removed = |element| tagged().any(|tags| !tags.added.contains(element) && tags.removed.contains(element));
    sets()
        .any(|set| set.elements().item_elements(item.into()).any(|element| versions.len() == 1 || !is_removed(element)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::ids::ActorId;
    use crate::version::{Clock, Dot, Parts, Scheme, WriteId};

    #[test]
    fn union_contains_matches_merged_set() {
        let rule = MergeRule::SetOrSet;
        let first = Value::Set(SetValue::from_items(&[1, 2], 0, rule).into());
        let (removed_once, added_twice) = (first.without_item(1, rule), first.with_item(1, 7, rule));
        let plain = |items: &[u32]| Value::Set(SetValue::from_items(items, 0, MergeRule::SetUnion).into());
        let values = [
            removed_once.with_item(1, 8, rule),
            added_twice.without_item(1, rule),
            removed_once.with_item(3, 9, rule),
            first,
            removed_once,
            added_twice,
            plain(&[1]),
            plain(&[3]),
            Value::Tombstone,
        ];
        for chosen in 0..1 << values.len() {
            let siblings: Vec<Version> = (0..values.len())
                .filter(|index| chosen >> index & 1 == 1)
                .map(|index| sibling(index as u64, values[index].clone()))
                .collect();
            let items: Vec<u32> = (0..5).filter(|&item| union_contains(&siblings, item)).collect();
            assert_eq!(items, merge_values(MergeRule::SetUnion, &siblings).items(), "{siblings:?}");
        }
    }

    /// Builds a sibling that holds `value`. `number` is its actor, timestamp and write id.
    fn sibling(number: u64, value: Value) -> Version {
        let dot = Dot { actor: ActorId(number as u32), counter: 1 };
        let (evicted, scattered, kept) = Default::default();
        let (clock, stamp, size, write) = (Clock::new(), number, 1, WriteId(number));
        Version::new(Scheme::Dotted, Parts { clock, dot, evicted, scattered, kept, stamp, value, size, write })
    }

    fn set(items: &[u32], tag: u64, rule: MergeRule) -> Value {
        Value::Set(Rc::new(SetValue::from_items(items, tag, rule)))
    }

    const BOOK: u32 = 1;
    const DVD: u32 = 2;

    #[test]
    fn union_keeps_additions_and_resurrects_removed_items() {
        let rule = MergeRule::SetUnion;
        let cart = set(&[BOOK], 0, rule);
        let ann = cart.with_item(DVD, 10, rule);
        let ben = cart.without_item(BOOK, rule);
        let merged = merge_values(rule, &[sibling(1, ann), sibling(2, ben)]);
        assert_eq!(merged.items()[..], [BOOK, DVD], "the book is back");
    }

    #[test]
    fn or_set_removes_only_observed_additions() {
        let rule = MergeRule::SetOrSet;
        let cart = set(&[BOOK], 0, rule);
        let ann = cart.with_item(DVD, 10, rule);
        let ben = cart.without_item(BOOK, rule);
        let merged = merge_values(rule, &[sibling(1, ann), sibling(2, ben.clone())]);
        assert_eq!(merged.items()[..], [DVD]);
        // The book stays removed even if the old cart is merged in again.
        let again = merge_values(rule, &[sibling(3, merged), sibling(4, cart.clone())]);
        assert_eq!(again.items()[..], [DVD]);
        // An addition of the book that is concurrent with the removal survives.
        let eve = cart.with_item(BOOK, 20, rule);
        assert_eq!(merge_values(rule, &[sibling(5, ben), sibling(6, eve)]).items()[..], [BOOK]);
    }

    #[test]
    fn plain_set_converts_to_same_tags_in_every_sibling() {
        let rule = MergeRule::SetOrSet;
        let cart = set(&[BOOK], 7, MergeRule::SetUnion);
        let ann = cart.with_item(DVD, 10, rule);
        let ben = cart.without_item(BOOK, rule);
        assert_eq!(merge_values(rule, &[sibling(1, ann), sibling(2, ben)]).items()[..], [DVD]);
    }

    #[test]
    fn set_merges_do_not_depend_on_order() {
        for rule in [MergeRule::SetUnion, MergeRule::SetOrSet] {
            let a = set(&[3, 1], 0, rule).without_item(3, rule);
            let b = set(&[2, 3], 10, rule);
            let c = set(&[3, 1], 0, rule).with_item(5, 30, rule);
            let all = [sibling(1, a), sibling(2, b), sibling(3, c)];
            let expected = merge_values(rule, &all);
            for order in [[0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]] {
                let shuffled = order.map(|index| all[index].clone());
                assert_eq!(merge_values(rule, &shuffled).items(), expected.items(), "{rule:?} {order:?}");
            }
        }
    }

    #[test]
    fn set_newest_discards_older_sibling() {
        let rule = MergeRule::SetNewest;
        let siblings = [sibling(2, set(&[BOOK], 0, rule)), sibling(1, set(&[DVD], 0, rule))];
        assert_eq!(merge_values(rule, &siblings).items()[..], [BOOK]);
    }

    #[test]
    fn counter_merge_sums_all_writers() {
        let start = Value::Counter(Rc::new(CounterValue::starting_at(0, 100)));
        let ann = start.with_amount(1, 5);
        let ben = start.with_amount(2, -3);
        let siblings = [sibling(1, ann), sibling(2, ben)];
        assert_eq!(merge_values(MergeRule::CounterSum, &siblings).total(), 102);
        assert_eq!(merge_values(MergeRule::CounterNewest, &siblings).total(), 97, "Ann's five are lost");
    }

    #[test]
    fn writer_totals_survive_stale_read() {
        let stale = CounterValue::default();
        let mut first = stale.clone();
        first.set_part(WriterTotals { writer: 1, added: 1, subtracted: 0 });
        let mut second = stale;
        second.set_part(WriterTotals { writer: 1, added: 2, subtracted: 0 });
        second.merge(&first);
        assert_eq!(second.total(), 2);
    }

    #[test]
    fn blob_rules_order_by_age_including_tombstones() {
        let siblings = [sibling(2, Value::Blob(2)), sibling(1, Value::Blob(1))];
        assert_eq!(merge_values(MergeRule::BlobNewest, &siblings), Value::Blob(2));
        assert_eq!(merge_values(MergeRule::BlobFirst, &siblings), Value::Blob(1));
        let deleted = [sibling(1, Value::Blob(1)), sibling(3, Value::Tombstone)];
        assert_eq!(merge_values(MergeRule::BlobNewest, &deleted), Value::Tombstone);
        assert_eq!(merge_values(MergeRule::SetUnion, &[]), Value::Tombstone);
    }

    #[test]
    fn byte_size_depends_on_contents() {
        let rule = MergeRule::SetOrSet;
        let tagged = set(&[1, 2], 0, rule).without_item(1, rule);
        assert_eq!(tagged.bytes(), Some(24), "a removed item still costs its tag");
        assert_eq!(set(&[1, 2], 0, MergeRule::SetUnion).bytes(), Some(8));
        assert_eq!(Value::Counter(Rc::new(CounterValue::starting_at(7, 1))).bytes(), Some(20));
        assert_eq!(Value::Blob(1).bytes(), None);
    }

    #[test]
    fn large_or_sets_merge_to_additions_minus_removals() {
        // Both carts begin with the items 0..300. Each adds its own items and removes the multiples of a number.
        let cart = |added: std::ops::Range<u32>, divisor: u32| {
            let items: Vec<u32> = (0..300).chain(added).collect();
            let mut cart = SetValue::from_items(&items, 1, MergeRule::SetOrSet);
            for &item in items.iter().filter(|item| item.is_multiple_of(divisor)) {
                cart.remove(item);
            }
            cart
        };
        let (small, large) = (cart(300..350, 3), cart(350..900, 7));
        let survives = |item: &u32| match item {
            0..300 => !item.is_multiple_of(3) && !item.is_multiple_of(7),
            300..350 => !item.is_multiple_of(3),
            _ => !item.is_multiple_of(7),
        };
        for (mut merged, other) in [(small.clone(), &large), (large.clone(), &small)] {
            merged.merge(other);
            assert_eq!(merged.items(), (0..900).filter(survives).collect::<Vec<_>>());
        }
    }
}
