//! Chooses the keys that a sample simulates, by stratified sampling.
//!
//! The real keys of a prefix are split into strata wherever their popularity changes. In each stratum, one key is
//! simulated per `sample` real keys, and so gets as many operations as a real key. A stratum keeps more keys if a group
//! would otherwise have too few.

use std::collections::BTreeSet;
use std::ops::Range;

use super::{changes_members, real_keys_per_counted_key};
use crate::kernel::weights::Stratum;
use crate::scenario::files::Files;
use crate::scenario::name_table::NameTable;
use crate::scenario::spec::{Arrival, ClientGroup, KeyChoice, Spec};
use crate::workload::{SCRAMBLED_RANKS, zipf_sum};

/// The fewest keys of a group, in all and on each node. With fewer, a node's share of them would be too coarse.
const KEYS_MIN: f64 = 60.0;
const KEYS_OF_NODE_MIN: f64 = 30.0;
/// The target number of simulated keys for a group that has enough operations.
const KEYS_WANTED: f64 = 500.0;
/// The writes per key during a fault at which a key almost surely misses one, as do the busier real keys that it
/// represents.
const WRITES_PER_KEY: f64 = 5.0;
/// With fewer operations, a hot key would stay stale for a large part of the run.
const OPERATIONS_OF_HOT_KEY: f64 = 200.0;
/// The minimum and maximum number of keys that are simulated for a membership change.
const KEYS_TO_MOVE: (f64, f64) = (20_000.0, 500_000.0);
/// The keys that each source of a stream should send, so that its share is accurate to a few percent.
const KEYS_PER_SOURCE: f64 = 500.0;

/// The simulated keys of a scenario.
pub(super) struct KeySample {
    pub strata: Vec<Stratum>,
    /// The keys of each client group; `None` for a group without a key count.
    pub groups: Vec<Option<GroupKeys>>,
}

#[derive(Clone)]
pub(super) struct GroupKeys {
    /// The strata that the group's clients use.
    pub used: Range<usize>,
    /// The number of the group's used keys, plus the cold keys that it preloads.
    pub count: u32,
}

/// A client group whose keys are given by a count.
struct Group<'a> {
    number: usize,
    spec: &'a ClientGroup,
    count: u64,
    operation_rate: f64,
    write_rate: f64,
}

impl<'a> Group<'a> {
    fn from_spec((number, spec): (usize, &'a ClientGroup)) -> Option<Group<'a>> {
        let count = spec.keys.count().filter(|count| *count > 0)?.into();
        let operation_rate = if let Arrival::Open(open) = &spec.arrival { open.rate.per_second() } else { 0.0 };
        Some(Group { number, spec, count, operation_rate, write_rate: operation_rate * super::write_share(spec) })
    }

    /// The indices of the real keys at which the group's key popularity changes.
    fn boundaries(&self) -> Vec<u64> {
        let inner = match &self.spec.keys {
            KeyChoice::Zipf(_) => (0..32).map(|power| 1 << power).collect(),
            KeyChoice::Hot(keys) => vec![keys.hot.into()],
            _ => Vec::new(),
        };
        inner.into_iter().filter(|cut| (1..self.count).contains(cut)).chain([self.count]).collect()
    }

    /// The share of the group's operations that go to the real keys in `part`.
    fn share(&self, part: &Range<u64>) -> f64 {
        let among = |count: u64| (part.end - part.start) as f64 / count as f64;
        match &self.spec.keys {
            // The ranks beyond the number of keys fall evenly on all keys.
            KeyChoice::Zipf(law) if self.spec.scrambled => {
                let sum = |first, last| zipf_sum(law.exponent, first, last);
                let beyond = sum(self.count + 1, SCRAMBLED_RANKS) * among(self.count);
                (sum(part.start + 1, part.end) + beyond) / sum(1, SCRAMBLED_RANKS)
            }
            KeyChoice::Zipf(law) => {
                zipf_sum(law.exponent, part.start + 1, part.end) / zipf_sum(law.exponent, 1, self.count)
            }
            KeyChoice::Hot(keys) if (1..self.count).contains(&keys.hot.into()) => match u64::from(keys.hot) {
                hot if part.start < hot => keys.share.0 * among(hot),
                hot => (1.0 - keys.share.0) * among(self.count - hot),
            },
            _ => among(self.count),
        }
    }
}

/// The inputs, other than the client groups, that decide how many keys are simulated.
struct Sizes {
    sample: f64,
    /// The length of the longest fault, or else of the run.
    seconds: f64,
    keys_min: f64,
    /// `None` unless the members change.
    keys_to_move: Option<f64>,
}

impl Sizes {
    fn from_spec(spec: &Spec, sample: u32) -> Sizes {
        let name_table = NameTable::of(spec);
        let members = name_table.nodes.iter().filter(|node| node.member).count().max(1) as f64;
        let share_of_node = (f64::from(spec.cluster.replication.n) / members).min(1.0);
        let to_move = KEYS_PER_SOURCE * members / name_table.regions.len().max(1) as f64 / share_of_node;
        let lasts = spec.script.iter().filter_map(|step| step.for_).max().or(spec.duration);
        Sizes {
            sample: sample.into(),
            seconds: lasts.map_or(0.0, |span| span.as_secs()),
            keys_min: KEYS_MIN.max(KEYS_OF_NODE_MIN / share_of_node),
            keys_to_move: changes_members(spec).then(|| to_move.clamp(KEYS_TO_MOVE.0, KEYS_TO_MOVE.1)),
        }
    }

    /// The simulated keys that a group needs for a part of its real ones.
    fn needed(&self, group: &Group<'_>, part: &Range<u64>) -> f64 {
        let keys =
            |rate: f64, each: f64| (rate * self.seconds / self.sample / each).min(KEYS_WANTED).max(self.keys_min);
        let of_operations = group.share(part);
        let of_keys = (part.end - part.start) as f64 / group.count as f64;
        let if_hot = keys(group.operation_rate, OPERATIONS_OF_HOT_KEY) * of_operations;
        if_hot.max(keys(group.write_rate, WRITES_PER_KEY) * of_operations.min(of_keys))
    }
}

impl KeySample {
    pub fn from_spec(spec: &Spec, files: &Files, sample: u32) -> KeySample {
        let sizes = Sizes::from_spec(spec, sample);
        let mut keys = KeySample { strata: Vec::new(), groups: vec![None; spec.clients.len()] };
        let mut rest: Vec<Group<'_>> = spec.clients.iter().enumerate().filter_map(Group::from_spec).collect();
        let largest = rest.iter().filter(|group| group.spec.preload).map(|group| group.count).max().unwrap_or(1);
        // A run numbers the keys of its prefixes in this order too.
        while let Some(prefix) = rest.first().map(|group| &group.spec.key_prefix) {
            let sharing: Vec<Group<'_>>;
            (sharing, rest) = rest.into_iter().partition(|group| group.spec.key_prefix == *prefix);
            let first = keys.count();
            keys.add_used(&sharing, &sizes);
            let preloading = sharing.iter().filter(|group| group.spec.preload && spec.cluster.data.is_some());
            let Some(group) = preloading.max_by_key(|group| group.count) else { continue };
            let real = group.count as f64 * real_keys_per_counted_key(spec, files);
            let cold = (real - group.count as f64).max(0.0);
            let simulated = match sizes.keys_to_move {
                Some(all) => real.min(all * group.count as f64 / largest as f64) - f64::from(keys.count() - first),
                None => cold / sizes.sample,
            };
            let simulated = simulated.max(sizes.keys_min.min(cold)).round();
            if simulated > 0.0 {
                keys.add(Stratum::default(), cold.round() as u64, simulated as u64);
                let count = keys.count() - first;
                if let Some(sampled) = &mut keys.groups[group.number] {
                    sampled.count = count;
                }
            }
        }
        keys
    }

    /// The number of simulated keys. It saturates, far above what a run may have.
    fn count(&self) -> u32 {
        self.strata.last().map_or(0, |last| last.first.saturating_add(last.count))
    }

    /// Adds the keys that the groups of one prefix use.
    fn add_used(&mut self, groups: &[Group<'_>], sizes: &Sizes) {
        let first_stratum = self.strata.len();
        let first_key = self.count();
        let mut start = 0;
        for end in groups.iter().flat_map(Group::boundaries).collect::<BTreeSet<u64>>() {
            let part = start..end;
            let real = (end - start) as f64;
            let mut stratum = Stratum::default();
            let mut simulated = real / sizes.sample;
            for group in groups.iter().filter(|group| end <= group.count) {
                simulated = simulated.max(sizes.needed(group, &part));
                stratum.operation_rate += group.operation_rate * group.share(&part) / real;
                stratum.write_rate += group.write_rate * group.share(&part) / real;
            }
            let simulated = simulated.ceil().min(real) as u64;
            stratum.is_real = u64::from(self.count() - first_key) + simulated == end;
            self.add(stratum, end - start, simulated);
            let keys = GroupKeys { used: first_stratum..self.strata.len(), count: self.count() - first_key };
            for group in groups.iter().filter(|group| group.count == end) {
                self.groups[group.number] = Some(keys.clone());
            }
            start = end;
        }
    }

    /// Adds a stratum, dividing its real keys among the simulated ones. Weights are integers, so the first keys may
    /// represent one more real key.
    fn add(&mut self, mut stratum: Stratum, real: u64, simulated: u64) {
        let weight = real / simulated;
        let heavier = real % simulated;
        for (count, weight) in [(heavier, weight.saturating_add(1)), (simulated - heavier, weight)] {
            stratum.first = self.count();
            stratum.count = count.try_into().unwrap_or(u32::MAX);
            stratum.weight = weight;
            if count > 0 {
                self.strata.push(stratum);
            }
        }
    }
}
