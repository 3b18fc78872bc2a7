//! The keys that a scenario knows: their names, places and initial values. There may be millions.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use std::collections::BTreeMap;
use std::fmt::Write;
use std::ops::Range;

use crate::kernel::ids::{GroupId, KeyId, NodeId};

/// The position of a key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Place {
    /// The hash of its name.
    Hash,
    At(u128),
    /// The middle of the first range of this node.
    First(NodeId),
}

/// A value in a script.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Literal {
    /// A text, interned in [`RunConfig::texts`](super::config::RunConfig::texts).
    Text(u32),
    /// A set of texts.
    Set(Vec<u32>),
}

/// The initial value of a key.
#[derive(Clone, PartialEq, Debug)]
pub enum FirstValue {
    Literal(Literal),
    /// A value like those that a group of clients writes.
    OfGroup(GroupId),
}

/// Keys by number: first the numbered keys of client groups, all of one prefix together (`k1 …`), then those with names of
/// their own.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct KnownKeys {
    /// Prefix, number of the first key, how many.
    stretches: Vec<(String, u32, u32)>,
    named: Vec<String>,
    numbers: BTreeMap<String, KeyId>,
    /// Of keys that lie elsewhere than at the hash of their name.
    places: BTreeMap<KeyId, Place>,
    values: Vec<FirstValue>,
    /// Stretches of keys with one initial value, by their first key: where each ends, and the index in `values`.
    firsts: BTreeMap<u32, (u32, usize)>,
}

impl KnownKeys {
    /// How many keys there are.
    pub fn count(&self) -> u32 {
        self.counted() + self.named.len() as u32
    }

    /// How many of them clients count.
    fn counted(&self) -> u32 {
        self.stretches.last().map_or(0, |(_, first, count)| first + count)
    }

    /// All names, in the order of numbers.
    pub fn names(&self) -> impl Iterator<Item = String> {
        (0..self.count()).map(|key| self.name(KeyId(key)))
    }

    /// The name, whose hash is the default position. Those that clients make on the way are called by their number.
    pub fn name(&self, key: KeyId) -> String {
        let mut name = String::new();
        self.add_name(key, &mut name);
        name
    }

    /// Adds the name to a text.
    pub fn add_name(&self, key: KeyId, to: &mut String) {
        let is_written = if key.0 < self.counted() {
            let behind = self.stretches.partition_point(|(_, first, _)| *first <= key.0);
            let (prefix, first, _) = &self.stretches[behind - 1];
            to.push_str(prefix);
            write!(to, "{}", key.0 - first + 1)
        } else if let Some(named) = self.named.get((key.0 - self.counted()) as usize) {
            to.write_str(named)
        } else {
            write!(to, "new-{:08x}", key.0)
        };
        is_written.expect("a text takes all");
    }

    /// The number of a name.
    pub fn id(&self, name: &str) -> Option<KeyId> {
        let counted = self.stretches.iter().find_map(|(prefix, first, count)| {
            let number = counted(prefix, *count, name)?;
            Some(KeyId(first + number - 1))
        });
        counted.or_else(|| self.numbers.get(name).copied())
    }

    /// Where a key lies.
    pub fn place(&self, key: KeyId) -> Place {
        self.places.get(&key).copied().unwrap_or(Place::Hash)
    }

    /// The keys whose place is given.
    pub(super) fn places(&self) -> impl Iterator<Item = (KeyId, Place)> {
        self.places.iter().map(|(key, place)| (*key, *place))
    }

    /// The initial value at all replicas, as if coordinated by the first of them.
    pub fn first_value(&self, key: KeyId) -> Option<&FirstValue> {
        let (_, &(end, value)) = self.firsts.range(..=key.0).next_back()?;
        (key.0 < end).then(|| &self.values[value])
    }

    /// Stretches of keys with one initial value, in order.
    pub(super) fn first_values(&self) -> impl Iterator<Item = (Range<u32>, &FirstValue)> {
        self.firsts.iter().map(|(&first, &(end, value))| (first..end, &self.values[value]))
    }

    /// The number of keys up to the last one with an initial value.
    pub fn preloaded(&self) -> usize {
        self.firsts.values().next_back().map_or(0, |&(end, _)| end as usize)
    }

    /// The first key of a prefix.
    pub fn first_of(&self, prefix: &str) -> Option<KeyId> {
        self.stretches.iter().find(|(known, ..)| known == prefix).map(|(_, first, _)| KeyId(*first))
    }

    /// Adds a stretch of keys, before any that is named. Returns a prefix that gives one name to two keys.
    pub fn add_counted(&mut self, prefix: &str, count: u32) -> Option<&str> {
        self.stretches.push((prefix.to_string(), self.counted(), count));
        let (_, others) = self.stretches.split_last()?;
        // `k1` counts `k11`, which `k` may count, too.
        let clash = others.iter().find(|(other, _, most)| {
            counted(other, *most, &format!("{prefix}1")).is_some()
                || counted(prefix, count, &format!("{other}1")).is_some()
        });
        clash.map(|(other, ..)| other.as_str())
    }

    /// The number of a key by name, which may be new.
    pub fn enter(&mut self, name: &str) -> KeyId {
        if let Some(key) = self.id(name) {
            return key;
        }
        let key = KeyId(self.count());
        self.named.push(name.to_string());
        self.numbers.insert(name.to_string(), key);
        key
    }

    /// Says where a key lies.
    pub fn put(&mut self, key: KeyId, place: Place) {
        self.places.insert(key, place);
    }

    /// Gives these keys a first value, unless they have one.
    pub fn preload(&mut self, keys: impl IntoIterator<Item = KeyId>, value: FirstValue) {
        self.values.push(value);
        keys.into_iter().for_each(|key| self.give_last_value(key.0..key.0 + 1));
    }

    /// The same for so many keys from one on.
    pub fn preload_counted(&mut self, first: KeyId, count: u32, value: FirstValue) {
        self.values.push(value);
        self.give_last_value(first.0..first.0 + count);
    }

    fn give_last_value(&mut self, mut keys: Range<u32>) {
        let value = self.values.len() - 1;
        while !keys.is_empty() {
            let next = self.firsts.range(keys.start + 1..).next().map_or(keys.end, |(&first, _)| first.min(keys.end));
            match self.firsts.range_mut(..=keys.start).next_back() {
                Some((_, (end, _))) if *end > keys.start => {
                    keys.start = *end;
                    continue;
                }
                Some((_, (end, same))) if (*end, *same) == (keys.start, value) => *end = next,
                _ => _ = self.firsts.insert(keys.start, (next, value)),
            }
            keys.start = next;
        }
    }
}

/// Which of `count` keys of a prefix has this name, from 1.
fn counted(prefix: &str, count: u32, name: &str) -> Option<u32> {
    let digits = name.strip_prefix(prefix)?;
    let number = digits.parse::<u32>().ok()?;
    let plain = !digits.starts_with(['0', '+']);
    (plain && number >= 1 && number <= count).then_some(number)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_keeps_the_first_value_that_it_is_given() {
        let mut keys = KnownKeys::default();
        let of = |group| FirstValue::OfGroup(GroupId(group));
        keys.add_counted("k", 10);
        keys.preload([KeyId(4), KeyId(2), KeyId(3)], of(1));
        keys.preload_counted(KeyId(0), 3, of(2));
        keys.preload_counted(KeyId(1), 7, of(3));
        let values: Vec<_> = (0..10).map(|key| keys.first_value(KeyId(key)).cloned()).collect();
        assert_eq!(values, [2, 2, 1, 1, 1, 3, 3, 3, 0, 0].map(|group| (group > 0).then(|| of(group))));
        assert_eq!(keys.preloaded(), 8);
    }
}
