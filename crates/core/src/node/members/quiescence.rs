//! An optimisation of the simulator, not a part of the protocol. A link is *quiescent* if no fault has affected it
//! recently, so that a ping is certain to be answered in time. Such a ping is counted as traffic, but is not simulated.

use crate::kernel::ids::NodeId;
use crate::kernel::time::{SimTime, Span};

/// Tracks which nodes and links are free of recent faults, so that pings between them need not be simulated.
#[derive(Debug, Default)]
pub(crate) struct QuiescentLinks {
    /// The faults that affect each node or its links, indexed by node. Empty if pings can be late or lost even without
    /// a fault, so that all pings are simulated.
    nodes: Vec<NodeFaults>,
    /// How long pings are still simulated after a fault has ended, so that they can clear all suspicions.
    settles_after: Span,
    /// The peers whose pings the last round did not simulate. These pings are still added to the traffic statistics.
    pub skipped_pings: Vec<NodeId>,
    /// Whether the simulator is currently skipping heartbeat rounds, so that missing heartbeats must not cause
    /// suspicion.
    pub skips_rounds: bool,
}

#[derive(Clone, Copy, Debug, Default)]
struct NodeFaults {
    active: u32,
    quiescent_at: SimTime,
}

impl QuiescentLinks {
    /// Tracks the links between `nodes` nodes, all of which start free of faults.
    pub(crate) fn new(nodes: usize, settles_after: Span) -> QuiescentLinks {
        QuiescentLinks { nodes: vec![NodeFaults::default(); nodes], settles_after, ..QuiescentLinks::default() }
    }

    /// Records the start or end of a fault that affects `nodes`. `None` stands for a network fault, which affects all
    /// nodes.
    pub(crate) fn on_fault(&mut self, now: SimTime, nodes: Option<&[NodeId]>, begins: bool) {
        for (node, faults) in (0..).map(NodeId).zip(&mut self.nodes) {
            if nodes.is_none_or(|nodes| nodes.contains(&node)) {
                faults.active = if begins { faults.active + 1 } else { faults.active - 1 };
                faults.quiescent_at = now + self.settles_after;
            }
        }
    }

    /// Returns whether `node` is up, and no fault has recently affected the node or its links.
    pub(crate) fn is_quiescent(&self, now: SimTime, node: NodeId) -> bool {
        self.nodes.get(node.index()).is_some_and(|faults| faults.active == 0 && faults.quiescent_at <= now)
    }
}
