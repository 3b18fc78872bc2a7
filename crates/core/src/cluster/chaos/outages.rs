//! The intervals in which random faults take nodes down.

use std::collections::{BTreeMap, BTreeSet};

use crate::kernel::ids::NodeId;
use crate::kernel::time::SimTime;

/// A set of outages that finds those at a given time without a scan of all of them.
#[derive(Default)]
pub(super) struct Outages {
    /// The start, end and node of each outage, grouped by a power of two that its duration does not exceed. Within a
    /// group, only the outages that began that recently can still be active.
    by_duration: BTreeMap<u64, BTreeSet<(SimTime, SimTime, NodeId)>>,
}

impl Outages {
    pub(super) fn insert(&mut self, node: NodeId, from: SimTime, to: SimTime) {
        let longest = to.since(from).0.checked_next_power_of_two().unwrap_or(u64::MAX);
        self.by_duration.entry(longest).or_default().insert((from, to, node));
    }

    /// Returns the node, start and end of the outages that overlap an interval. All intervals include both ends.
    pub(super) fn overlapping(&self, from: SimTime, to: SimTime) -> impl Iterator<Item = (NodeId, SimTime, SimTime)> {
        let candidates = self.by_duration.iter().flat_map(move |(longest, outages)| {
            let earliest = (SimTime(from.0.saturating_sub(*longest)), SimTime::ZERO, NodeId(0));
            outages.range(earliest..).take_while(move |(since, ..)| *since <= to)
        });
        candidates.filter(move |(_, until, _)| from <= *until).map(|&(since, until, node)| (node, since, until))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_long_and_touching_outages() {
        let mut outages = Outages::default();
        for (node, (from, to)) in (0..).zip([(0, 1_000), (92, 100), (90, 99), (110, 111), (111, 500)]) {
            outages.insert(NodeId(node), SimTime(from), SimTime(to));
        }
        let found = BTreeSet::from_iter(outages.overlapping(SimTime(100), SimTime(110)).map(|(node, ..)| node.0));
        assert_eq!(found, BTreeSet::from([0, 1, 3]));
    }
}
