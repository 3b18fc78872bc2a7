//! The keys that a scenario defines: their names, ring positions and initial values. There may be millions, so
//! consecutive keys are stored as ranges.

#![allow(missing_docs, reason = "self-explanatory fields and variants are not documented")]

use std::collections::BTreeMap;
use std::fmt::Write;
use std::ops::Range;

use crate::kernel::ids::{GroupId, KeyId, NodeId};
use crate::kernel::name_set::NameSet;
use crate::kernel::weights::{KeyWeights, Stratum};

/// How the position of a key on the ring is determined.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum KeyPosition {
    /// The key lies at the hash of its name.
    Hash,
    At(u128),
    /// The key lies in the middle of the first range that this node owns.
    First(NodeId),
}

/// A value in a script.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Literal {
    /// A string, interned in [`RunConfig::texts`](super::config::RunConfig::texts).
    Text(u32),
    /// A set of interned strings.
    Set(Vec<u32>),
}

/// The initial value of a key.
#[derive(Clone, PartialEq, Debug)]
pub enum InitialValue {
    Literal(Literal),
    /// A generated value of the type and size that this group of clients writes.
    OfGroup(GroupId),
}

/// The keys of a scenario, indexed by id. The numbered keys of client groups (`k1`, `k2` …) come first, grouped by
/// prefix. Individually named keys follow.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct KnownKeys {
    /// The ranges of numbered keys, as (name prefix, id of the first key, number of keys).
    numbered_ranges: Vec<(String, u32, u32)>,
    named: NameSet,
    /// The ring positions that the scenario sets explicitly. All other keys lie at the hash of their name.
    positions: BTreeMap<KeyId, KeyPosition>,
    values: Vec<InitialValue>,
    /// The ranges of keys that share an initial value. Maps the first key id of a range to its exclusive end and an
    /// index into `values`.
    value_ranges: BTreeMap<u32, (u32, usize)>,
    pub(crate) weights: KeyWeights,
}

impl KnownKeys {
    /// Returns the total number of keys, numbered and named.
    pub fn count(&self) -> u32 {
        self.numbered_count() + self.named.len() as u32
    }

    /// Returns the count of numbered keys (`k1`, `k2` …) across all prefixes.
    fn numbered_count(&self) -> u32 {
        self.numbered_ranges.last().map_or(0, |(_, first, count)| first + count)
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

    /// Appends the name of a key to `out`.
    pub(crate) fn add_name(&self, key: KeyId, out: &mut String) {
        let result = if key.0 < self.numbered_count() {
            let next_range = self.numbered_ranges.partition_point(|(_, first, _)| *first <= key.0);
            let (prefix, first, _) = &self.numbered_ranges[next_range - 1];
            out.push_str(prefix);
            write!(out, "{}", key.0 - first + 1)
        } else if let Some(named) = self.named.get(key.0 - self.numbered_count()) {
            out.write_str(named)
        } else {
            write!(out, "new-{:08x}", key.0)
        };
        result.expect("writing to a String cannot fail");
    }

    /// Looks up the id of the key with this name.
    pub fn id(&self, name: &str) -> Option<KeyId> {
        self.numbered_id(name).or_else(|| Some(KeyId(self.numbered_count() + self.named.index_of(name)?)))
    }

    fn numbered_id(&self, name: &str) -> Option<KeyId> {
        self.numbered_ranges.iter().find_map(|(prefix, first, count)| {
            let number = parse_key_number(prefix, *count, name)?;
            Some(KeyId(first + number - 1))
        })
    }

    /// Returns how the ring position of a key is determined.
    pub fn place(&self, key: KeyId) -> KeyPosition {
        self.positions.get(&key).copied().unwrap_or(KeyPosition::Hash)
    }

    /// Iterates over the keys whose ring position the scenario sets explicitly.
    pub(super) fn explicit_positions(&self) -> impl Iterator<Item = (KeyId, KeyPosition)> {
        self.positions.iter().map(|(key, place)| (*key, *place))
    }

    /// Returns the initial value of a key. All replicas start with it, as if the first replica had coordinated its
    /// write.
    pub fn first_value(&self, key: KeyId) -> Option<&InitialValue> {
        let (_, &(end, value)) = self.value_ranges.range(..=key.0).next_back()?;
        (key.0 < end).then(|| &self.values[value])
    }

    /// Iterates over the ranges of key ids that share an initial value, in ascending order.
    pub(super) fn initial_value_ranges(&self) -> impl Iterator<Item = (Range<u32>, &InitialValue)> {
        self.value_ranges.iter().map(|(&first, &(end, value))| (first..end, &self.values[value]))
    }

    /// Returns one more than the highest id of a key with an initial value, or 0 if no key has one.
    pub fn preloaded(&self) -> usize {
        self.value_ranges.values().next_back().map_or(0, |&(end, _)| end as usize)
    }

    /// Returns the id of the first numbered key with this name prefix.
    pub fn first_of(&self, prefix: &str) -> Option<KeyId> {
        self.numbered_ranges.iter().find(|(range_prefix, ..)| range_prefix == prefix).map(|(_, first, _)| KeyId(*first))
    }

    /// Adds `count` numbered keys with a name prefix. This must happen before any named key is added. Returns an
    /// earlier prefix whose key names collide with the new names, if there is one.
    pub fn add_counted(&mut self, prefix: &str, count: u32) -> Option<&str> {
        self.numbered_ranges.push((prefix.to_string(), self.numbered_count(), count));
        let (_, others) = self.numbered_ranges.split_last()?;
        // For example, the first key of the prefix `k1` is `k11`, which is also the eleventh key of the prefix `k`.
        let collision = others.iter().find(|(other, _, other_count)| {
            parse_key_number(other, *other_count, &format!("{prefix}1")).is_some()
                || parse_key_number(prefix, count, &format!("{other}1")).is_some()
        });
        collision.map(|(other, ..)| other.as_str())
    }

    /// Returns the id of the key with this name, and adds the key if it is new.
    pub fn enter(&mut self, name: &str) -> KeyId {
        self.numbered_id(name).unwrap_or_else(|| KeyId(self.numbered_count() + self.named.insert(name)))
    }

    /// Marks the keys as a sample of a larger key space. `strata` cover the numbered keys, and every other key
    /// represents `sample` real keys.
    pub fn set_sample(&mut self, strata: Vec<Stratum>, sample: u32) {
        self.weights = KeyWeights { strata, default_weight: sample.into() };
    }

    /// Returns the strata of the numbered keys in a sampled run; empty in a full run.
    pub fn strata(&self) -> &[Stratum] {
        &self.weights.strata
    }

    /// Returns the number of real keys that a key represents.
    #[inline]
    pub fn weight(&self, key: KeyId) -> u64 {
        self.weights.weight(key)
    }

    /// Sets the position of a key on the ring.
    pub fn put(&mut self, key: KeyId, place: KeyPosition) {
        self.positions.insert(key, place);
    }

    /// Sets the initial value of each of the `keys` that has none yet.
    pub fn preload(&mut self, keys: impl IntoIterator<Item = KeyId>, value: InitialValue) {
        self.values.push(value);
        let mut consecutive = 0..0;
        for KeyId(key) in keys {
            if key != consecutive.end {
                self.assign_last_value(std::mem::replace(&mut consecutive, key..key));
            }
            consecutive.end += 1;
        }
        self.assign_last_value(consecutive);
    }

    /// Sets the initial value of `count` consecutive keys, starting at `first`. Existing initial values are kept.
    pub fn preload_counted(&mut self, first: KeyId, count: u32, value: InitialValue) {
        self.values.push(value);
        self.assign_last_value(first.0..first.0 + count);
    }

    /// Assigns the last entry of `values` to those `keys` that have no initial value yet.
    fn assign_last_value(&mut self, mut keys: Range<u32>) {
        let value = self.values.len() - 1;
        while !keys.is_empty() {
            let gap_end =
                self.value_ranges.range(keys.start + 1..).next().map_or(keys.end, |(&first, _)| first.min(keys.end));
            match self.value_ranges.range_mut(..=keys.start).next_back() {
                Some((_, (end, _))) if *end > keys.start => {
                    keys.start = *end;
                    continue;
                }
                Some((_, (end, range_value))) if (*end, *range_value) == (keys.start, value) => *end = gap_end,
                _ => _ = self.value_ranges.insert(keys.start, (gap_end, value)),
            }
            keys.start = gap_end;
        }
    }
}

/// Parses a key name of the form `<prefix><number>`. Returns the number if it is between 1 and `count`.
fn parse_key_number(prefix: &str, count: u32, name: &str) -> Option<u32> {
    let digits = name.strip_prefix(prefix)?;
    let number = digits.parse::<u32>().ok()?;
    let is_canonical = !digits.starts_with(['0', '+']);
    if is_canonical && number >= 1 && number <= count { Some(number) } else { None }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn preload_does_not_overwrite_initial_values() {
        let mut keys = KnownKeys::default();
        let group_value = |group| InitialValue::OfGroup(GroupId(group));
        keys.add_counted("k", 10);
        keys.preload([KeyId(4), KeyId(2), KeyId(3)], group_value(1));
        keys.preload_counted(KeyId(0), 3, group_value(2));
        keys.preload_counted(KeyId(1), 7, group_value(3));
        let values: Vec<_> = (0..10).map(|key| keys.first_value(KeyId(key)).cloned()).collect();
        assert_eq!(values, [2, 2, 1, 1, 1, 3, 3, 3, 0, 0].map(|group| (group > 0).then(|| group_value(group))));
        assert_eq!(keys.preloaded(), 8);
    }
}
