//! The ground truth of which nodes can reach each other, which the perfect failure detector reports.

use crate::kernel::ids::{Endpoint, GroupId, NodeId};
use crate::network::Network;

use crate::cluster::faults::processes::Processes;

/// For each node, the peers that it can reach in both directions.
pub(crate) struct Reachability {
    nodes: usize,
    reachable: Vec<bool>,
}

impl Reachability {
    pub fn new(nodes: usize) -> Reachability {
        Reachability { nodes, reachable: vec![true; nodes * nodes] }
    }

    /// Recomputes reachability, and returns the changes since the last update as (node, peer, is reachable), sorted by
    /// node and peer.
    pub fn update(&mut self, network: &Network, processes: &Processes) -> Vec<(NodeId, NodeId, bool)> {
        let mut changes = Vec::new();
        for a in 0..self.nodes {
            for b in 0..self.nodes {
                let (from, to) = (NodeId(a as u32), NodeId(b as u32));
                if a == b || !processes.is_up(from) {
                    continue;
                }
                let is_reachable =
                    processes.is_up(to) && network.reachable(Endpoint::node(from), Endpoint::node(to), GroupId(0));
                let known = &mut self.reachable[a * self.nodes + b];
                if *known != is_reachable {
                    *known = is_reachable;
                    changes.push((from, to, is_reachable));
                }
            }
        }
        changes
    }

    /// Marks all peers as reachable from `node`, which is what a node assumes after a restart.
    pub fn reset(&mut self, node: NodeId) {
        let row = node.index() * self.nodes;
        self.reachable[row..row + self.nodes].fill(true);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::dist::Dist;
    use crate::kernel::time::SimTime;
    use crate::network::{Config, CutSpec, EndpointSet, FaultId};

    #[test]
    fn a_cut_and_its_end_are_reported_once_to_both_sides() {
        let mut network = Network::new(&Config::simple(3, Dist::Constant(1)), 1);
        let mut reach = Reachability::new(3);
        let up = Processes::new(3);
        assert!(reach.update(&network, &up).is_empty());
        network
            .add_cut(FaultId(0), &CutSpec::OneWay { from: EndpointSet::of_nodes([0]), to: EndpointSet::of_nodes([1]) });
        let (a, b) = (NodeId(0), NodeId(1));
        assert_eq!(reach.update(&network, &up), [(a, b, false), (b, a, false)], "one way is enough to part two nodes");
        assert!(reach.update(&network, &up).is_empty());
        network.remove_fault(SimTime(5), FaultId(0));
        assert_eq!(reach.update(&network, &up), [(a, b, true), (b, a, true)]);
    }

    #[test]
    fn a_crashed_node_is_unreachable_and_learns_nothing() {
        let network = Network::new(&Config::simple(2, Dist::Constant(1)), 1);
        let mut reach = Reachability::new(2);
        let mut processes = Processes::new(2);
        processes.crash(crate::kernel::time::SimTime::ZERO, NodeId(1), 0, 0);
        assert_eq!(reach.update(&network, &processes), [(NodeId(0), NodeId(1), false)]);
    }
}
