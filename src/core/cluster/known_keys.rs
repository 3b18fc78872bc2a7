//! The keys that a scenario defines: their names, ring positions and initial values. There may be millions, so
//! consecutive keys are stored as ranges.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use std::collections::BTreeMap;
use std::fmt::Write;
use std::ops::Range;

use crate::kernel::ids::{GroupId, KeyId, NodeId};
use crate::kernel::weights::{KeyWeights, Stratum};

/// How the position of a key on the ring is determined.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Place {
    /// The key lies at the hash of its name.
    Hash,
    At(u128),
    /// The key lies in the middle of the first range that this node owns.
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
    /// A generated value of the type and size that this group of clients writes.
    OfGroup(GroupId),
}

/// The keys of a scenario, indexed by id. The numbered keys of client groups (`k1`, `k2` …) come first, grouped by
/// prefix. Individually named keys follow.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct KnownKeys {
    /// The ranges of numbered keys, as (name prefix, id of the first key, number of keys).
    stretches: Vec<(String, u32, u32)>,
    named: Vec<String>,
    numbers: BTreeMap<String, KeyId>,
    /// The ring positions that the scenario sets explicitly. All other keys lie at the hash of their name.
    places: BTreeMap<KeyId, Place>,
    values: Vec<FirstValue>,
    /// The ranges of keys that share an initial value. Maps the first key id of a range to its exclusive end and an
    /// index into `values`.
    firsts: BTreeMap<u32, (u32, usize)>,
    pub(crate) weights: KeyWeights,
}

impl KnownKeys {
    /// The total number of keys, numbered and named.
    pub fn count(&self) -> u32 {
        self.counted() + self.named.len() as u32
    }

    /// The number of numbered keys (`k1`, `k2` …) over all prefixes.
    fn counted(&self) -> u32 {
        self.stretches.last().map_or(0, |(_, first, count)| first + count)
    }

    /// Iterates over the names of all keys in the order of their ids.
    pub fn names(&self) -> impl Iterator<Item = String> {
        (0..self.count()).map(|key| self.name(KeyId(key)))
    }

    /// Returns the name of a key, whose hash is the key's default ring position. A key that clients create during the
    /// run is named after its id.
    pub fn name(&self, key: KeyId) -> String {
        let mut name = String::new();
        self.add_name(key, &mut name);
        name
    }

    /// Appends the name of a key to `to`.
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

    /// Looks up the id of the key with this name.
    pub fn id(&self, name: &str) -> Option<KeyId> {
        let counted = self.stretches.iter().find_map(|(prefix, first, count)| {
            let number = counted(prefix, *count, name)?;
            Some(KeyId(first + number - 1))
        });
        counted.or_else(|| self.numbers.get(name).copied())
    }

    /// Returns how the ring position of a key is determined.
    pub fn place(&self, key: KeyId) -> Place {
        self.places.get(&key).copied().unwrap_or(Place::Hash)
    }

    /// Iterates over the keys whose ring position the scenario sets explicitly.
    pub(super) fn explicit_positions(&self) -> impl Iterator<Item = (KeyId, Place)> {
        self.places.iter().map(|(key, place)| (*key, *place))
    }

    /// Returns the value with which all replicas of a key start, as if the first replica had coordinated its write.
    pub fn first_value(&self, key: KeyId) -> Option<&FirstValue> {
        let (_, &(end, value)) = self.firsts.range(..=key.0).next_back()?;
        (key.0 < end).then(|| &self.values[value])
    }

    /// Iterates over the ranges of key ids that share an initial value, in ascending order.
    pub(super) fn initial_value_ranges(&self) -> impl Iterator<Item = (Range<u32>, &FirstValue)> {
        self.firsts.iter().map(|(&first, &(end, value))| (first..end, &self.values[value]))
    }

    /// Returns one more than the highest id of a key with an initial value, or 0 if no key has one.
    pub fn preloaded(&self) -> usize {
        self.firsts.values().next_back().map_or(0, |&(end, _)| end as usize)
    }

    /// Returns the id of the first numbered key with this name prefix.
    pub fn first_of(&self, prefix: &str) -> Option<KeyId> {
        self.stretches.iter().find(|(known, ..)| known == prefix).map(|(_, first, _)| KeyId(*first))
    }

    /// Adds `count` numbered keys with a name prefix. This must happen before any named key is added. Returns an
    /// earlier prefix whose key names collide with the new names, if there is one.
    pub fn add_counted(&mut self, prefix: &str, count: u32) -> Option<&str> {
        self.stretches.push((prefix.to_string(), self.counted(), count));
        let (_, others) = self.stretches.split_last()?;
        // For example, the first key of the prefix `k1` is `k11`, which is also the eleventh key of the prefix `k`.
        let clash = others.iter().find(|(other, _, most)| {
            counted(other, *most, &format!("{prefix}1")).is_some()
                || counted(prefix, count, &format!("{other}1")).is_some()
        });
        clash.map(|(other, ..)| other.as_str())
    }

    /// Returns the id of the key with this name, and adds the key if it is new.
    pub fn enter(&mut self, name: &str) -> KeyId {
        if let Some(key) = self.id(name) {
            return key;
        }
        let key = KeyId(self.count());
        self.named.push(name.to_string());
        self.numbers.insert(name.to_string(), key);
        key
    }

    /// Makes these keys a sample. `strata` cover the numbered keys, and any other key stands for `sample` real ones.
    pub fn set_sample(&mut self, strata: Vec<Stratum>, sample: u32) {
        self.weights = KeyWeights { strata, default_weight: sample.into() };
    }

    /// The numbered keys of a sample; empty in a full run.
    pub fn strata(&self) -> &[Stratum] {
        &self.weights.strata
    }

    /// The number of real keys that a key stands for.
    #[inline]
    pub fn weight(&self, key: KeyId) -> u64 {
        self.weights.weight(key)
    }

    /// Sets the position of a key on the ring.
    pub fn put(&mut self, key: KeyId, place: Place) {
        self.places.insert(key, place);
    }

    /// Gives an initial value to each of the `keys` that has none yet.
    pub fn preload(&mut self, keys: impl IntoIterator<Item = KeyId>, value: FirstValue) {
        self.values.push(value);
        for key in keys {
            self.give_last_value(key.0..key.0 + 1);
        }
    }

    /// Gives an initial value to `count` consecutive keys, starting at `first`. A key that has an initial value already
    /// keeps it.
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

/// Parses a key name of the form `<prefix><number>`. Returns the number if it is between 1 and `count`.
fn counted(prefix: &str, count: u32, name: &str) -> Option<u32> {
    let digits = name.strip_prefix(prefix)?;
    let number = digits.parse::<u32>().ok()?;
    let plain = !digits.starts_with(['0', '+']);
    if plain && number >= 1 && number <= count { Some(number) } else { None }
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
