//! Reads the levels of the nodes wherever a window or a bucket begins or ends, if an observer asks for them.

use crate::cluster::environment::Environment;
use crate::cluster::observation::{GaugeSnapshot, Observation, Totals};
use crate::kernel::ids::NodeId;
use crate::node::Node;

impl Environment<'_> {
    /// Reports the beginning or the end of a window or a bucket, after the levels that led up to it.
    pub fn observe_boundary(&mut self, build: impl for<'t> Fn(&'t Totals<'t>) -> Observation<'t>) {
        if self.interest.levels {
            let peaks = self.nodes[..self.node_count].iter_mut().map(Node::take_peaks).collect();
            let levels =
                GaugeSnapshot { peaks, stored_keys: self.keys_of_members(), views: self.views.take_gauges(self.now) };
            self.observe(&Observation::Levels(&levels));
        }
        self.observe_totals(build);
    }

    /// The keys of each node that owns data or is receiving it. What a former member still has is no data of the cluster.
    fn keys_of_members(&mut self) -> Vec<(NodeId, u64)> {
        let Some(placement) = self.newest_placement() else { return Vec::new() };
        let mut members = placement.ring.holders().to_vec();
        members.extend(placement.gaining.values().flatten());
        members.sort_unstable();
        members.dedup();
        members.into_iter().map(|node| (node, self.nodes[node.index()].table().len().into())).collect()
    }
}
