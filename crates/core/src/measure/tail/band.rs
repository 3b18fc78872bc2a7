//! Selects the slowest operations from the sums, and totals their components.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::sums::{BucketSums, OperationSums};
use crate::cluster::critical_path::Component;
use crate::kernel::ids::NodeId;

/// The minimum number of operations in a tail band.
const MIN_BAND_OPERATIONS: u64 = 10;

/// The successful operations above some latency.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct TailBand {
    /// The number of operations.
    pub operations: u64,
    /// The components with non-zero time, largest first.
    pub components: Vec<ComponentTotal>,
}

/// The time that the operations of a band spent in one component.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ComponentTotal {
    /// The critical-path component.
    pub component: Component,
    /// The total time over all operations.
    pub time_ns: u128,
    /// The number of operations in which this component was the largest.
    pub dominant_count: u64,
    /// The node that contributed the most time, and its contribution.
    pub top_node: Option<(NodeId, u128)>,
}

impl OperationSums {
    /// Returns about the slowest `1 / one_in` of the successful operations, or `None` if they are too few.
    ///
    /// A band consists of whole buckets, so it ends at the bucket boundary nearest to the target count.
    pub fn slowest_band(&self, one_in: u64) -> Option<TailBand> {
        let target = self.succeeded() / one_in;
        let min_operations = if one_in == 1 { 1 } else { MIN_BAND_OPERATIONS };
        if target < min_operations {
            return None;
        }

        let mut buckets = Vec::new();
        let mut operations = 0;
        for bucket in self.buckets.values().rev() {
            let with_bucket = operations + bucket.operations;
            if operations >= min_operations && target.abs_diff(operations) < target.abs_diff(with_bucket) {
                break;
            }
            buckets.push(bucket);
            operations = with_bucket;
        }

        let mut components: Vec<_> = Component::ALL.iter().map(|&component| total(component, &buckets)).collect();
        components.retain(|total| total.time_ns > 0);
        components.sort_by_key(|total| Reverse(total.time_ns));
        Some(TailBand { operations, components })
    }
}

fn total(component: Component, buckets: &[&BucketSums]) -> ComponentTotal {
    let mut total = ComponentTotal { component, time_ns: 0, dominant_count: 0, top_node: None };
    let mut by_node: BTreeMap<NodeId, u128> = BTreeMap::new();
    for bucket in buckets {
        if let Some((_, operations)) = bucket.dominant_counts().iter().find(|(largest, _)| *largest == component) {
            total.dominant_count += operations;
        }
        for (_, node, time_ns) in bucket.component_times().filter(|(other, ..)| *other == component) {
            total.time_ns += u128::from(time_ns);
            if let Some(node) = node {
                *by_node.entry(node).or_default() += u128::from(time_ns);
            }
        }
    }
    total.top_node = by_node.into_iter().min_by_key(|(_, time_ns)| Reverse(*time_ns));
    total
}
