//! Who owns which partition by Riak's claim, version 2 (`riak_core_membership_claim`, `riak_core_membership_leave`).
//!
//! It keeps the partitions of a node four apart, so that three in a row are on three machines. Where moving a few
//! partitions cannot keep that, it stripes the whole ring anew. With fewer than four nodes it cannot be kept at all.

use std::collections::BTreeMap;

use crate::kernel::ids::NodeId;
use crate::kernel::rng::Stream;

/// Riak's `target_n_val`.
const SPACING: usize = 4;

/// The owners after the other nodes have joined the first in one plan. `nodes` is ascending, here and below.
pub(super) fn initial(nodes: &[NodeId], partitions: usize) -> Vec<NodeId> {
    if nodes.len() >= SPACING { stripes(nodes, partitions) } else { balance(nodes, vec![nodes[0]; partitions]) }
}

/// Each node that is below its share claims partitions, as after a join.
pub(super) fn balance(nodes: &[NodeId], mut owners: Vec<NodeId>) -> Vec<NodeId> {
    let can_be_spaced = nodes.len() > SPACING || nodes.len() == SPACING && owners.len().is_multiple_of(SPACING);
    for &node in nodes {
        while count(&owners, node) < owners.len() / nodes.len() {
            let order =
                if can_be_spaced { crowded_first(&owners) } else { own_stripe_first(nodes, node, owners.len()) };
            let has_claimed = claim(nodes, node, &order, &mut owners);
            // Riak accepts neighbours across the end of the ring.
            let is_crowded =
                (0..owners.len()).any(|at| owners[at.saturating_sub(SPACING - 1)..at].contains(&owners[at]));
            if !has_claimed || can_be_spaced && is_crowded {
                return stripes(nodes, owners.len());
            }
        }
    }
    owners
}

/// Each partition of a node that has left goes to the emptiest node that keeps the spacing.
pub(super) fn after_leave(nodes: &[NodeId], mut owners: Vec<NodeId>, stream: &mut Stream) -> Vec<NodeId> {
    let mut counts = counts(nodes, &owners);
    for at in 0..owners.len() {
        if counts.contains_key(&owners[at]) {
            continue;
        }
        let mut able: Vec<NodeId> = nodes.iter().copied().filter(|&node| !is_near(&owners, at, node)).collect();
        let Some(fewest) = able.iter().map(|node| counts[node]).min() else { return stripes(nodes, owners.len()) };
        able.retain(|node| counts[node] == fewest);
        owners[at] = able[stream.below(able.len() as u64) as usize];
        counts.insert(owners[at], fewest + 1);
    }
    balance(nodes, owners)
}

/// Round robin. A last round that is too short for the spacing borrows nodes from the rounds before it.
fn stripes(nodes: &[NodeId], partitions: usize) -> Vec<NodeId> {
    let (rounds, rest) = (partitions / nodes.len(), partitions % nodes.len());
    let missing = if rest == 0 { 0 } else { SPACING.saturating_sub(rest) };
    if missing == 0 || rounds * nodes.len().saturating_sub(SPACING) < missing {
        return nodes.iter().copied().cycle().take(partitions).collect();
    }
    let mut borrowed: Vec<&[NodeId]> = nodes[rest..SPACING].chunks(missing.div_ceil(rounds)).collect();
    borrowed.resize(rounds, &[]);
    let shortened = borrowed.iter().rev().flat_map(|gone| nodes.iter().filter(|node| !gone.contains(node)));
    shortened.chain(&nodes[..SPACING]).copied().collect()
}

/// A node takes partitions in some order from those that have too many. Returns whether it got any.
fn claim(nodes: &[NodeId], node: NodeId, order: &[usize], owners: &mut [NodeId]) -> bool {
    let (mut surplus, length) = (surpluses(nodes, owners), owners.len());
    let free: Vec<usize> = order.iter().copied().filter(|&at| !is_near(owners, at, node)).collect();
    let mut last: Option<usize> = None;
    for at in free {
        let is_apart = last.is_none_or(|last| at.abs_diff(last).min(length - at.abs_diff(last)) >= SPACING);
        if is_apart && surplus[&node] < 0 && surplus[&owners[at]] > 0 {
            *surplus.entry(owners[at]).or_default() -= 1;
            *surplus.entry(node).or_default() += 1;
            (owners[at], last) = (node, Some(at));
        }
    }
    last.is_some()
}

/// How many partitions each node has beyond its share. Those that do not divide stay where they are, if possible.
fn surpluses(nodes: &[NodeId], owners: &[NodeId]) -> BTreeMap<NodeId, isize> {
    let (share, rest, counts) = (owners.len() / nodes.len(), owners.len() % nodes.len(), counts(nodes, owners));
    let (above, below) =
        (nodes.iter().filter(|node| counts[node] > share), nodes.iter().filter(|node| counts[node] < share));
    let with_one_more: Vec<&NodeId> = above.chain(below).take(rest).collect();
    let surplus = |node: &NodeId| counts[node] as isize - share as isize - isize::from(with_one_more.contains(&node));
    nodes.iter().map(|node| (*node, surplus(node))).collect()
}

/// All partitions, beginning with the pairs of one owner that are too close.
fn crowded_first(owners: &[NodeId]) -> Vec<usize> {
    let length = owners.len();
    let pair = |at: usize| {
        let before =
            (at.saturating_sub(SPACING - 1)..at).rfind(|before| owners[before % length] == owners[at % length])?;
        Some([before % length, at % length])
    };
    let mut order: Vec<usize> = (0..length + SPACING - 1).filter_map(pair).flatten().collect();
    let mut is_crowded = vec![false; length];
    order.iter().for_each(|&at| is_crowded[at] = true);
    order.extend((0..length).filter(|&at| !is_crowded[at]));
    order
}

/// All partitions, beginning with those that a node would have among four.
fn own_stripe_first(nodes: &[NodeId], node: NodeId, partitions: usize) -> Vec<usize> {
    let place = nodes.partition_point(|&other| other < node);
    (0..SPACING)
        .flat_map(|shift| (place..partitions).step_by(SPACING).map(move |at| (at + shift) % partitions))
        .collect()
}

/// Whether a node owns a partition, or one that is too close to it.
fn is_near(owners: &[NodeId], at: usize, node: NodeId) -> bool {
    let length = owners.len();
    (0..SPACING.min(length))
        .any(|step| owners[(at + step) % length] == node || owners[(at + length - step) % length] == node)
}

fn count(owners: &[NodeId], node: NodeId) -> usize {
    owners.iter().filter(|&&owner| owner == node).count()
}

fn counts(nodes: &[NodeId], owners: &[NodeId]) -> BTreeMap<NodeId, usize> {
    nodes.iter().map(|&node| (node, count(owners, node))).collect()
}
