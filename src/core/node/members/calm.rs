//! Links on which a ping is sure to be answered in time. Such a ping is counted, and not simulated.

use crate::kernel::ids::NodeId;
use crate::kernel::time::{SimTime, Span};

/// What faults have done to the links between nodes.
#[derive(Debug, Default)]
pub(crate) struct CalmLinks {
    /// By node: the faults that touch it or its links. Empty if pings may be late or lost without any.
    nodes: Vec<Touched>,
    /// After a fault pings are sent for so long, until they have cleared all suspicions.
    aftermath: Span,
    /// The peers that the last round has spared, for the counts of traffic.
    pub spared: Vec<NodeId>,
    /// Whether rounds of heartbeats are not simulated just now, so that silence means nothing.
    pub skips_rounds: bool,
}

#[derive(Clone, Copy, Debug, Default)]
struct Touched {
    active: u32,
    calm_from: SimTime,
}

impl CalmLinks {
    /// The links between so many nodes, all of which are calm.
    pub fn new(nodes: usize, aftermath: Span) -> CalmLinks {
        CalmLinks { nodes: vec![Touched::default(); nodes], aftermath, ..CalmLinks::default() }
    }

    /// A fault of these nodes begins or ends; `None` for one of the network.
    pub fn on_fault(&mut self, now: SimTime, nodes: Option<&[NodeId]>, begins: bool) {
        for (node, touched) in (0..).map(NodeId).zip(&mut self.nodes) {
            if nodes.is_none_or(|nodes| nodes.contains(&node)) {
                touched.active = if begins { touched.active + 1 } else { touched.active - 1 };
                touched.calm_from = now + self.aftermath;
            }
        }
    }

    /// Whether a node runs, and nothing has happened to it or its links lately.
    pub fn is_calm(&self, now: SimTime, node: NodeId) -> bool {
        self.nodes.get(node.index()).is_some_and(|touched| touched.active == 0 && touched.calm_from <= now)
    }
}
