//! The faults that can keep a running node from being reached.

use std::collections::BTreeMap;

use crate::cluster::config::{Action, Fault, RunConfig};
use crate::kernel::ids::NodeId;
use crate::network::CutSpec;
use crate::network::config::EndpointSet;

#[derive(Clone, Debug)]
pub(super) enum Obstacle {
    Cut(Vec<CutSpec>),
    Link(CutSpec),
    /// These nodes are slow, or their disks fail.
    At(Vec<NodeId>),
}

impl Obstacle {
    pub fn by_step(config: &RunConfig) -> BTreeMap<u32, Obstacle> {
        let steps = (0..).zip(&config.steps);
        steps.filter_map(|(number, step)| Some((number, Obstacle::from_action(&step.action)?))).collect()
    }

    fn from_action(action: &Action) -> Option<Obstacle> {
        let Action::Fault(fault) = action else { return None };
        match fault {
            Fault::Cut(cuts) => Some(Obstacle::Cut(cuts.clone())),
            Fault::Link { ends, .. } => Some(Obstacle::Link(ends.clone())),
            Fault::Slow { nodes, .. } | Fault::DiskError { nodes, .. } => Some(Obstacle::At(nodes.clone())),
            Fault::Crash { .. } | Fault::Wipe { .. } | Fault::Pause { .. } | Fault::Skew { .. } | Fault::Load(_) => {
                None
            }
        }
    }

    /// Whether it affects a request from one node to another, or the answer. `regions` has the region of each node.
    pub fn hinders(&self, from: NodeId, to: NodeId, regions: &[u32]) -> bool {
        let is_in = |node: NodeId| move |set: &EndpointSet| set.has_node(node, regions[node.index()]);
        let separates = |ends: &CutSpec| ends.affects(is_in(from), is_in(to)) || ends.affects(is_in(to), is_in(from));
        match self {
            Obstacle::Cut(cuts) => cuts.iter().any(separates),
            Obstacle::Link(ends) => separates(ends),
            Obstacle::At(nodes) => nodes.contains(&to),
        }
    }
}
