//! Chooses the keys that a sample simulates, by stratified sampling.
//!
//! The real keys that share a `key_prefix` are split into strata, which are ranges of about equally popular keys. In
//! each stratum, one key is simulated per `sample` real keys. Operations are reduced by the same factor, so a simulated
//! key gets as many as a real key. A stratum keeps more keys if a group would otherwise have too few.

use std::collections::BTreeSet;
use std::ops::Range;

use dynamo_sim_core::kernel::Stratum;
use dynamo_sim_core::workload::{SCRAMBLED_RANKS, zipf_sum};

use super::{changes_membership, real_keys_per_declared_key};
use crate::files::Files;
use crate::name_table::NameTable;
use crate::spec::{Arrival, ClientGroup, KeyChoice, Spec};

/// The minimum number of simulated keys of a client group, in total and on each node. With fewer, the fraction of the
/// keys that a node holds would be too inaccurate.
const MIN_KEYS: f64 = 60.0;
const MIN_KEYS_PER_NODE: f64 = 30.0;
/// The target number of simulated keys for a group that has enough operations.
const TARGET_KEYS: f64 = 500.0;
/// The writes that each simulated key should get during a fault. With this many, a faulty replica almost surely misses
/// a write to the key, as it would for each of the busier real keys that the key represents.
const WRITES_PER_KEY: f64 = 5.0;
/// The minimum number of operations on each simulated hot key. With fewer, a stale key would wait for its next
/// operation for a large part of the run.
const OPERATIONS_PER_HOT_KEY: f64 = 200.0;
/// The minimum and maximum number of keys that are simulated for a membership change.
const KEYS_TO_MOVE: (f64, f64) = (20_000.0, 500_000.0);
/// The number of keys that each node should stream in a membership change, so that its fraction of the moved data is
/// accurate to a few percent.
const KEYS_PER_SOURCE: f64 = 500.0;

/// The simulated keys of a scenario.
pub(super) struct KeySample {
    pub strata: Vec<Stratum>,
    /// The keys of each client group; `None` for a group without a key count.
    pub groups: Vec<Option<GroupKeys>>,
}

#[derive(Clone)]
pub(super) struct GroupKeys {
    /// The indices of the strata that the group's clients use.
    pub strata: Range<usize>,
    /// The number of keys that the group uses, plus the cold keys that it preloads.
    pub count: u32,
}

/// A client group whose keys are given by a count.
struct Group<'a> {
    index: usize,
    spec: &'a ClientGroup,
    count: u64,
    operation_rate: f64,
    write_rate: f64,
}

impl<'a> Group<'a> {
    fn from_spec((index, spec): (usize, &'a ClientGroup)) -> Option<Group<'a>> {
        let count = spec.keys.count().filter(|count| *count > 0)?.into();
        let operation_rate = if let Arrival::Open(open) = &spec.arrival { open.rate.per_second() } else { 0.0 };
        Some(Group { index, spec, count, operation_rate, write_rate: operation_rate * super::write_fraction(spec) })
    }

    /// Returns the indices of the real keys at which the group's key popularity changes.
    fn boundaries(&self) -> Vec<u64> {
        let inner = match &self.spec.keys {
            KeyChoice::Zipf(_) => (0..32).map(|power| 1 << power).collect(),
            KeyChoice::Hot(keys) => vec![keys.hot.into()],
            _ => Vec::new(),
        };
        inner.into_iter().filter(|boundary| (1..self.count).contains(boundary)).chain([self.count]).collect()
    }

    /// Returns the fraction of the group's operations that go to the real keys in `range`.
    fn operation_fraction(&self, range: &Range<u64>) -> f64 {
        let fraction_of = |count: u64| (range.end - range.start) as f64 / count as f64;
        match &self.spec.keys {
            // A scrambled Zipf distribution has far more popularity ranks than keys. The operations of the extra ranks
            // (`tail`) are spread evenly over all keys.
            KeyChoice::Zipf(zipf) if self.spec.scrambled => {
                let sum = |first, last| zipf_sum(zipf.exponent, first, last);
                let tail = sum(self.count + 1, SCRAMBLED_RANKS) * fraction_of(self.count);
                (sum(range.start + 1, range.end) + tail) / sum(1, SCRAMBLED_RANKS)
            }
            KeyChoice::Zipf(zipf) => {
                zipf_sum(zipf.exponent, range.start + 1, range.end) / zipf_sum(zipf.exponent, 1, self.count)
            }
            KeyChoice::Hot(keys) if (1..self.count).contains(&keys.hot.into()) => match u64::from(keys.hot) {
                hot if range.start < hot => keys.share.0 * fraction_of(hot),
                hot => (1.0 - keys.share.0) * fraction_of(self.count - hot),
            },
            _ => fraction_of(self.count),
        }
    }
}

/// The inputs, other than the client groups, that decide how many keys are simulated.
struct SamplingParams {
    sample: f64,
    /// The duration of the longest fault, or else of the run.
    seconds: f64,
    min_keys: f64,
    /// `None` unless the membership changes.
    keys_to_move: Option<f64>,
}

impl SamplingParams {
    fn from_spec(spec: &Spec, sample: u32) -> SamplingParams {
        let name_table = NameTable::of(spec);
        let members = name_table.nodes.iter().filter(|node| node.member).count().max(1) as f64;
        let node_share = (f64::from(spec.cluster.replication.n) / members).min(1.0);
        let to_move = KEYS_PER_SOURCE * members / name_table.regions.len().max(1) as f64 / node_share;
        let duration = spec.script.iter().filter_map(|step| step.for_).max().or(spec.duration);
        SamplingParams {
            sample: sample.into(),
            seconds: duration.map_or(0.0, |span| span.as_secs()),
            min_keys: MIN_KEYS.max(MIN_KEYS_PER_NODE / node_share),
            keys_to_move: changes_membership(spec).then(|| to_move.clamp(KEYS_TO_MOVE.0, KEYS_TO_MOVE.1)),
        }
    }

    /// Returns the number of simulated keys that a group needs for a range of its real keys.
    fn required_keys(&self, group: &Group<'_>, range: &Range<u64>) -> f64 {
        let keys =
            |rate: f64, per_key: f64| (rate * self.seconds / self.sample / per_key).min(TARGET_KEYS).max(self.min_keys);
        let operation_fraction = group.operation_fraction(range);
        let key_fraction = (range.end - range.start) as f64 / group.count as f64;
        let needed_if_hot = keys(group.operation_rate, OPERATIONS_PER_HOT_KEY) * operation_fraction;
        needed_if_hot.max(keys(group.write_rate, WRITES_PER_KEY) * operation_fraction.min(key_fraction))
    }
}

impl KeySample {
    pub(super) fn from_spec(spec: &Spec, files: &Files, sample: u32) -> KeySample {
        let sizes = SamplingParams::from_spec(spec, sample);
        let mut keys = KeySample { strata: Vec::new(), groups: vec![None; spec.clients.len()] };
        let mut remaining: Vec<Group<'_>> = spec.clients.iter().enumerate().filter_map(Group::from_spec).collect();
        let largest = remaining.iter().filter(|group| group.spec.preload).map(|group| group.count).max().unwrap_or(1);
        // `Builder::reserve_key_ranges` assigns key ids to the prefixes in this order too.
        while let Some(prefix) = remaining.first().map(|group| &group.spec.key_prefix) {
            let same_prefix: Vec<Group<'_>>;
            (same_prefix, remaining) = remaining.into_iter().partition(|group| group.spec.key_prefix == *prefix);
            let first = keys.count();
            keys.add_active_keys(&same_prefix, &sizes);
            let preloading = same_prefix.iter().filter(|group| group.spec.preload && spec.cluster.data.is_some());
            let Some(group) = preloading.max_by_key(|group| group.count) else { continue };
            let real = group.count as f64 * real_keys_per_declared_key(spec, files);
            let cold = (real - group.count as f64).max(0.0);
            let simulated = match sizes.keys_to_move {
                Some(keys_to_move) => {
                    real.min(keys_to_move * group.count as f64 / largest as f64) - f64::from(keys.count() - first)
                }
                None => cold / sizes.sample,
            };
            let simulated = simulated.max(sizes.min_keys.min(cold)).round();
            if simulated > 0.0 {
                keys.add_stratum(Stratum::default(), cold.round() as u64, simulated as u64);
                let count = keys.count() - first;
                if let Some(sampled) = &mut keys.groups[group.index] {
                    sampled.count = count;
                }
            }
        }
        keys
    }

    /// Returns the number of simulated keys. It saturates far above the limit for a run.
    fn count(&self) -> u32 {
        self.strata.last().map_or(0, |last| last.first.saturating_add(last.count))
    }

    /// Adds strata for the keys used by `groups`, which share a prefix.
    fn add_active_keys(&mut self, groups: &[Group<'_>], sizes: &SamplingParams) {
        let first_stratum = self.strata.len();
        let first_key = self.count();
        let mut start = 0;
        for end in groups.iter().flat_map(Group::boundaries).collect::<BTreeSet<u64>>() {
            let range = start..end;
            let real = (end - start) as f64;
            let mut stratum = Stratum::default();
            let mut simulated = real / sizes.sample;
            for group in groups.iter().filter(|group| end <= group.count) {
                simulated = simulated.max(sizes.required_keys(group, &range));
                stratum.operation_rate += group.operation_rate * group.operation_fraction(&range) / real;
                stratum.write_rate += group.write_rate * group.operation_fraction(&range) / real;
            }
            let simulated = simulated.ceil().min(real) as u64;
            stratum.is_real = u64::from(self.count() - first_key) + simulated == end;
            self.add_stratum(stratum, end - start, simulated);
            let keys = GroupKeys { strata: first_stratum..self.strata.len(), count: self.count() - first_key };
            for group in groups.iter().filter(|group| group.count == end) {
                self.groups[group.index] = Some(keys.clone());
            }
            start = end;
        }
    }

    /// Adds a stratum, dividing its `real` keys among the `simulated` ones. Weights are integers, so a remainder splits
    /// it in two: 10 real keys over 4 simulated ones give two keys of weight 3 and two of weight 2.
    fn add_stratum(&mut self, mut stratum: Stratum, real: u64, simulated: u64) {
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
