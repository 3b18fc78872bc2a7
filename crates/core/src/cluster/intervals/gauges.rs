//! Reads the nodes' gauges at each window or bucket boundary, if an observer asks for them.

use crate::cluster::environment::Environment;
use crate::cluster::observation::{GaugeSnapshot, Observation, Totals};
use crate::kernel::ids::NodeId;
use crate::node::Node;

impl Environment<'_> {
    /// Reports the start or end of a window or bucket, preceded by the gauge readings for the interval before it.
    pub(crate) fn observe_boundary(&mut self, build: impl for<'t> Fn(&'t Totals<'t>) -> Observation<'t>) {
        if self.interest.levels {
            let peaks = self.nodes[..self.node_count].iter_mut().map(Node::take_peaks).collect();
            let gauges =
                GaugeSnapshot { peaks, stored_keys: self.member_key_counts(), views: self.views.take_gauges(self.now) };
            self.observe(&Observation::Levels(&gauges));
        }
        self.observe_totals(build);
    }

    /// Returns the key count of each node that owns or is receiving data. Keys left on a former member do not count as
    /// cluster data.
    fn member_key_counts(&mut self) -> Vec<(NodeId, u64)> {
        let Some(placement) = self.newest_placement() else { return Vec::new() };
        let mut members = placement.ring.holders().to_vec();
        members.extend(placement.gaining.values().flatten());
        members.sort_unstable();
        members.dedup();
        members.into_iter().map(|node| (node, self.nodes[node.index()].table().len().into())).collect()
    }
}
