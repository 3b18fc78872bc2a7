//! The ground truth of which nodes can reach each other, which the perfect failure detector reports.

use crate::kernel::ids::{Endpoint, GroupId, NodeId};
use crate::network::Network;

use crate::cluster::faults::processes::Processes;

/// For each node, the peers that it can reach in both directions.
pub(crate) struct Reachability {
    node_count: usize,
    reachable: Vec<bool>,
}

impl Reachability {
    pub(crate) fn new(node_count: usize) -> Reachability {
        Reachability { node_count, reachable: vec![true; node_count * node_count] }
    }

    /// Recomputes reachability, and returns the changes since the last update as (node, peer, is reachable), sorted by
    /// node and peer.
    pub(crate) fn update(&mut self, network: &Network, processes: &Processes) -> Vec<(NodeId, NodeId, bool)> {
        let mut changes = Vec::new();
        for a in 0..self.node_count {
            for b in 0..self.node_count {
                let (from, to) = (NodeId(a as u32), NodeId(b as u32));
                if a == b || !processes.is_up(from) {
                    continue;
                }
                let is_reachable =
                    processes.is_up(to) && network.reachable(Endpoint::node(from), Endpoint::node(to), GroupId(0));
                let previous = &mut self.reachable[a * self.node_count + b];
                if *previous != is_reachable {
                    *previous = is_reachable;
                    changes.push((from, to, is_reachable));
                }
            }
        }
        changes
    }

    /// Marks all peers as reachable from `node`, which is what a node assumes after a restart.
    pub(crate) fn reset(&mut self, node: NodeId) {
        let row = node.index() * self.node_count;
        self.reachable[row..row + self.node_count].fill(true);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::dist::Dist;
    use crate::kernel::time::SimTime;
    use crate::network::{Config, EndpointSet, FaultId, PartitionSpec};

    #[test]
    fn partition_and_heal_are_reported_once_to_both_sides() {
        let mut network = Network::new(&Config::simple(3, Dist::Constant(1)), 1);
        let mut reachability = Reachability::new(3);
        let processes = Processes::new(3);
        assert!(reachability.update(&network, &processes).is_empty());
        network.add_cut(
            FaultId(0),
            &PartitionSpec::OneWay { from: EndpointSet::of_nodes([0]), to: EndpointSet::of_nodes([1]) },
        );
        let (a, b) = (NodeId(0), NodeId(1));
        assert_eq!(
            reachability.update(&network, &processes),
            [(a, b, false), (b, a, false)],
            "a one-way cut separates both nodes"
        );
        assert!(reachability.update(&network, &processes).is_empty());
        network.remove_fault(SimTime(5), FaultId(0));
        assert_eq!(reachability.update(&network, &processes), [(a, b, true), (b, a, true)]);
    }

    #[test]
    fn crashed_node_is_unreachable_and_gets_no_updates() {
        let network = Network::new(&Config::simple(2, Dist::Constant(1)), 1);
        let mut reachability = Reachability::new(2);
        let mut processes = Processes::new(2);
        processes.crash(crate::kernel::time::SimTime::ZERO, NodeId(1), 0, 0);
        assert_eq!(reachability.update(&network, &processes), [(NodeId(0), NodeId(1), false)]);
    }
}
