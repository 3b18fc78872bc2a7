//! Sums of critical paths by latency bucket. They are integers, so runs merge exactly and in any order.

use std::collections::BTreeMap;

use crate::cluster::critical_path::{Component, Segment, time_by_component};
use crate::kernel::ids::NodeId;
use crate::measure::histogram::{Histogram, LARGEST};
use crate::measure::metrics::OpClass;

/// Buckets are at most 3.2 % wide. Journals store their indices.
type Scale = Histogram<6>;

/// The critical paths of one run, or of several runs of one setting.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct TailSums {
    /// The number of runs that were recorded.
    pub runs: u64,
    /// Keyed by [`OpClass::index`] and the names of all windows that contain the operations, so that each operation is
    /// stored once even if windows overlap.
    pub groups: BTreeMap<(usize, Vec<String>), OperationSums>,
}

/// The critical paths of a set of operations.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct OperationSums {
    /// The number of failed or unfinished operations.
    pub failed: u64,
    /// The successful operations, by the index of their latency bucket.
    pub buckets: BTreeMap<u16, BucketSums>,
}

/// The critical paths of operations with similar latencies.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct BucketSums {
    /// The number of operations.
    pub operations: u64,
    /// The number of operations in which each component was the largest.
    largest: Vec<(Component, u64)>,
    /// Nanoseconds by component and node.
    times: Vec<((Component, Option<NodeId>), u64)>,
}

/// Adds `amount` to the entry for `key` in a sorted list.
fn add_sorted<K: Ord + Copy>(entries: &mut Vec<(K, u64)>, key: K, amount: u64) {
    match entries.binary_search_by_key(&key, |entry| entry.0) {
        Ok(index) => entries[index].1 = entries[index].1.saturating_add(amount),
        Err(index) => entries.insert(index, (key, amount)),
    }
}

impl BucketSums {
    /// The number of operations in which each component was the largest.
    pub fn dominant_counts(&self) -> &[(Component, u64)] {
        &self.largest
    }

    /// Returns the nanoseconds spent in each component at each node.
    pub fn component_times(&self) -> impl ExactSizeIterator<Item = (Component, Option<NodeId>, u64)> {
        self.times.iter().map(|&((component, node), time_ns)| (component, node, time_ns))
    }

    /// Counts operations in which `component` was the largest.
    pub fn add_dominant(&mut self, component: Component, operations: u64) {
        add_sorted(&mut self.largest, component, operations);
    }

    /// Adds time to a component at a node.
    pub fn add_time(&mut self, component: Component, node: Option<NodeId>, time_ns: u64) {
        add_sorted(&mut self.times, (component, node), time_ns);
    }

    fn merge(&mut self, other: &BucketSums) {
        self.operations += other.operations;
        for &(component, operations) in &other.largest {
            self.add_dominant(component, operations);
        }
        for (component, node, time_ns) in other.component_times() {
            self.add_time(component, node, time_ns);
        }
    }
}

impl OperationSums {
    /// Returns the number of successful operations.
    pub fn succeeded(&self) -> u64 {
        self.buckets.values().map(|bucket| bucket.operations).sum()
    }

    pub(super) fn add_path(&mut self, path: &[Segment]) {
        let latency_ns: u64 = path.iter().map(|segment| segment.duration().0).sum();
        let bucket = self.buckets.entry(Scale::cell(latency_ns.min(LARGEST)) as u16).or_default();
        bucket.operations += 1;
        for segment in path {
            bucket.add_time(segment.component, segment.node, segment.duration().0);
        }
        if let Some((largest, _)) = time_by_component(path).max_by_key(|(_, time)| *time) {
            bucket.add_dominant(largest, 1);
        }
    }

    fn merge(&mut self, other: &OperationSums) {
        self.failed += other.failed;
        for (index, bucket) in &other.buckets {
            self.buckets.entry(*index).or_default().merge(bucket);
        }
    }
}

impl TailSums {
    /// Adds the sums of other runs.
    pub fn merge(&mut self, other: &TailSums) {
        self.runs += other.runs;
        for (key, sums) in &other.groups {
            self.groups.entry(key.clone()).or_default().merge(sums);
        }
    }

    /// Returns the sums for one type of operation in one window.
    pub fn select(&self, class: OpClass, window: &str) -> OperationSums {
        let mut selected = OperationSums::default();
        for ((class_index, windows), sums) in &self.groups {
            if *class_index == class.index() && windows.iter().any(|name| name == window) {
                selected.merge(sums);
            }
        }
        selected
    }
}
