//! Network partition topologies for random faults.
//!
//! The order of the node list determines the sides. Clients belong to no side and reach all nodes.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use crate::kernel::ids::NodeId;
use crate::network::{EndpointSet, PartitionSpec};

/// The way in which a network partition divides the nodes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Shape {
    /// Two halves that cannot reach each other.
    Halves,
    Isolate,
    /// Messages from the first half of the nodes to the second half are lost. The other direction works.
    OneWay,
    /// Two halves that cannot reach each other, and one node that reaches both.
    Bridge,
    /// The nodes form a circle, and each reaches only its nearest neighbours. Every node sees a majority, but no two
    /// nodes see the same majority.
    MajoritiesRing,
}

impl Shape {
    #[cfg(test)]
    pub const ALL: [Shape; 5] = [Shape::Halves, Shape::Isolate, Shape::OneWay, Shape::Bridge, Shape::MajoritiesRing];

    /// Returns whether the shape is possible with this many nodes.
    pub const fn fits(self, nodes: usize) -> bool {
        match self {
            Shape::Halves | Shape::Isolate | Shape::OneWay => nodes >= 2,
            Shape::Bridge => nodes >= 3,
            Shape::MajoritiesRing => nodes >= 4,
        }
    }
}

/// Returns the cuts that partition `nodes` into `shape`. The front of the list becomes the first half, the isolated
/// node or the bridge. A ring follows the list order.
///
/// # Panics
/// If there are too few nodes for the shape; see [`Shape::fits`].
pub(super) fn cut_specs(shape: Shape, nodes: &[NodeId]) -> Vec<PartitionSpec> {
    assert!(shape.fits(nodes.len()), "{} nodes are too few for {shape:?}", nodes.len());
    match shape {
        Shape::Halves => {
            let (left, right) = halves(nodes);
            vec![PartitionSpec::Between(vec![left, right])]
        }
        Shape::Isolate => vec![PartitionSpec::Between(vec![endpoints(&nodes[..1]), endpoints(&nodes[1..])])],
        Shape::OneWay => {
            let (from, to) = halves(nodes);
            vec![PartitionSpec::OneWay { from, to }]
        }
        Shape::Bridge => {
            let (left, right) = halves(&nodes[1..]);
            vec![PartitionSpec::Between(vec![left, right])]
        }
        Shape::MajoritiesRing => {
            let count = nodes.len();
            // The number of neighbours a node needs on each side to form a majority.
            let radius = (count / 2).div_ceil(2);
            let distant_nodes = |i: usize| {
                (radius + 1..count - radius).map(move |distance| nodes[(i + distance) % count]).collect::<Vec<_>>()
            };
            // Distance is mutual, so cutting one direction at each node cuts both directions of each pair.
            (0..count)
                .map(|i| PartitionSpec::OneWay { from: endpoints(&nodes[i..=i]), to: endpoints(&distant_nodes(i)) })
                .collect()
        }
    }
}

/// Returns the cut that separates `isolated` from the rest of `nodes`, or `None` if either side would be empty.
pub(super) fn isolate(isolated: &[NodeId], nodes: &[NodeId]) -> Option<Vec<PartitionSpec>> {
    let (inside, outside): (Vec<NodeId>, Vec<NodeId>) = nodes.iter().partition(|node| isolated.contains(node));
    if inside.is_empty() || outside.is_empty() {
        return None;
    }
    Some(vec![PartitionSpec::Between(vec![endpoints(&inside), endpoints(&outside)])])
}

fn halves(nodes: &[NodeId]) -> (EndpointSet, EndpointSet) {
    let (left, right) = nodes.split_at(nodes.len() / 2);
    (endpoints(left), endpoints(right))
}

fn endpoints(nodes: &[NodeId]) -> EndpointSet {
    EndpointSet::of_nodes(nodes.iter().map(|node| node.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns whether messages get through the partition, as a matrix indexed by sender and receiver.
    fn reachability(shape: Shape, count: u32) -> Vec<Vec<bool>> {
        let nodes: Vec<NodeId> = (0..count).map(NodeId).collect();
        let specs = cut_specs(shape, &nodes);
        let is_cut = |from: NodeId, to: NodeId| {
            specs.iter().any(|spec| match spec {
                PartitionSpec::OneWay { from: senders, to: receivers } => {
                    senders.nodes.contains(&from) && receivers.nodes.contains(&to)
                }
                PartitionSpec::Between(groups) => {
                    let group_of = |node| groups.iter().position(|group| group.nodes.contains(&node));
                    matches!((group_of(from), group_of(to)), (Some(a), Some(b)) if a != b)
                }
            })
        };
        nodes.iter().map(|&from| nodes.iter().map(|&to| !is_cut(from, to)).collect()).collect()
    }

    fn senders_to(reachability: &[Vec<bool>], to: usize) -> Vec<usize> {
        (0..reachability.len()).filter(|&from| reachability[from][to]).collect()
    }

    #[test]
    fn each_half_receives_only_its_own_messages() {
        let reachability = reachability(Shape::Halves, 5);
        assert_eq!(senders_to(&reachability, 0), [0, 1]);
        assert_eq!(senders_to(&reachability, 4), [2, 3, 4]);
    }

    #[test]
    fn an_isolated_node_is_cut_off_in_both_directions() {
        let reachability = reachability(Shape::Isolate, 4);
        assert_eq!(senders_to(&reachability, 0), [0]);
        assert_eq!(senders_to(&reachability, 2), [1, 2, 3]);
    }

    #[test]
    fn a_one_way_cut_leaves_the_other_direction_open() {
        let reachability = reachability(Shape::OneWay, 4);
        assert_eq!(senders_to(&reachability, 0), [0, 1, 2, 3]);
        assert_eq!(senders_to(&reachability, 2), [2, 3]);
    }

    #[test]
    fn a_bridge_reaches_both_halves() {
        let reachability = reachability(Shape::Bridge, 5);
        assert_eq!(senders_to(&reachability, 0), [0, 1, 2, 3, 4]);
        assert_eq!(senders_to(&reachability, 1), [0, 1, 2]);
        assert_eq!(senders_to(&reachability, 4), [0, 3, 4]);
    }

    #[test]
    fn majorities_ring_gives_each_node_a_distinct_majority() {
        for count in 4..40 {
            let reachability = reachability(Shape::MajoritiesRing, count);
            let mut senders: Vec<Vec<usize>> = (0..count as usize).map(|to| senders_to(&reachability, to)).collect();
            assert!(
                senders.iter().all(|senders| senders.len() > count as usize / 2 && senders.len() < count as usize),
                "{count}: {senders:?}"
            );
            let is_symmetric =
                (0..count as usize).all(|a| (0..count as usize).all(|b| reachability[a][b] == reachability[b][a]));
            assert!(is_symmetric, "{count}: reachability must be symmetric");
            senders.sort_unstable();
            senders.dedup();
            assert_eq!(senders.len(), count as usize, "each node must see a different majority");
        }
    }

    #[test]
    fn every_valid_shape_cuts_a_link() {
        for shape in Shape::ALL {
            for count in (0..9).filter(|&count| shape.fits(count)) {
                assert!(
                    reachability(shape, count as u32).iter().flatten().any(|&reachable| !reachable),
                    "{shape:?} over {count}"
                );
            }
        }
    }
}
