//! Faults that can make a running node unreachable. Used to classify suspicions and time hint drains.

use std::collections::BTreeMap;

use crate::cluster::config::{Action, RunConfig};
use crate::kernel::ids::NodeId;
use crate::network::PartitionSpec;
use crate::network::config::EndpointSet;

#[derive(Clone, Debug)]
pub(super) enum ReachabilityFault {
    Partition(Vec<PartitionSpec>),
    DegradedLink(PartitionSpec),
    /// These nodes are slow, or their disks fail.
    DegradedNodes(Vec<NodeId>),
}

impl ReachabilityFault {
    pub(super) fn by_step(config: &RunConfig) -> BTreeMap<u32, ReachabilityFault> {
        let steps = (0..).zip(&config.steps);
        steps.filter_map(|(index, step)| Some((index, ReachabilityFault::from_action(&step.action)?))).collect()
    }

    fn from_action(action: &Action) -> Option<ReachabilityFault> {
        let Action::Fault(fault) = action else { return None };
        let facts = fault.facts();
        if facts.blocks_messages() {
            Some(ReachabilityFault::Partition(fault.links().to_vec()))
        } else if let [ends] = fault.links() {
            Some(ReachabilityFault::DegradedLink(ends.clone()))
        } else if facts.affects_messages() || facts.slows_disk() || facts.fails_disk() {
            Some(ReachabilityFault::DegradedNodes(fault.nodes().to_vec()))
        } else {
            None
        }
    }

    /// Returns whether the fault affects a request or its response. `regions` is indexed by node.
    pub(super) fn affects(&self, from: NodeId, to: NodeId, regions: &[u32]) -> bool {
        let is_in = |node: NodeId| move |set: &EndpointSet| set.contains_node(node, regions[node.index()]);
        let separates =
            |ends: &PartitionSpec| ends.affects(is_in(from), is_in(to)) || ends.affects(is_in(to), is_in(from));
        match self {
            ReachabilityFault::Partition(cuts) => cuts.iter().any(separates),
            ReachabilityFault::DegradedLink(ends) => separates(ends),
            ReachabilityFault::DegradedNodes(nodes) => nodes.contains(&to),
        }
    }
}
