//! Assigns partitions to nodes by Riak's claim algorithm, version 2 (`riak_core_membership_claim`,
//! `riak_core_membership_leave`).
//!
//! The algorithm keeps a node's partitions at least four apart, so that three consecutive partitions are on three
//! machines. If moving a few partitions cannot keep that spacing, it deals out the whole ring again round robin. With
//! fewer than four nodes the spacing is impossible. Throughout this file, `nodes` is sorted by id.

use std::collections::BTreeMap;

use crate::kernel::ids::NodeId;
use crate::kernel::rng::Stream;

/// The minimum distance between two partitions of one node: Riak's `target_n_val`.
const SPACING: usize = 4;

/// The owner of each partition in a new cluster, where all other nodes have joined the first node in one cluster plan.
pub(super) fn initial_owners(nodes: &[NodeId], partitions: usize) -> Vec<NodeId> {
    if nodes.len() >= SPACING { stripes(nodes, partitions) } else { rebalance(nodes, vec![nodes[0]; partitions]) }
}

/// Lets each node that has less than its share claim partitions, as Riak does after a join. Returns the new owners.
pub(super) fn rebalance(nodes: &[NodeId], mut owners: Vec<NodeId>) -> Vec<NodeId> {
    let can_be_spaced = nodes.len() > SPACING || nodes.len() == SPACING && owners.len().is_multiple_of(SPACING);
    for &node in nodes {
        while count(&owners, node) < owners.len() / nodes.len() {
            let order =
                if can_be_spaced { crowded_first(&owners) } else { own_stripe_first(nodes, node, owners.len()) };
            let has_claimed = claim(nodes, node, &order, &mut owners);
            // Like Riak, this check ignores partitions of one node that are too close only across the wrap-around of
            // the ring.
            let is_crowded =
                (0..owners.len()).any(|at| owners[at.saturating_sub(SPACING - 1)..at].contains(&owners[at]));
            if !has_claimed || can_be_spaced && is_crowded {
                return stripes(nodes, owners.len());
            }
        }
    }
    owners
}

/// Gives each partition of a departed node to the node with the fewest partitions that can take it without violating
/// the spacing.
pub(super) fn reassign_after_leave(nodes: &[NodeId], mut owners: Vec<NodeId>, stream: &mut Stream) -> Vec<NodeId> {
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
    rebalance(nodes, owners)
}

/// Deals the partitions to the nodes round robin. If the last round is too short to keep the spacing at the
/// wrap-around, it borrows nodes from earlier rounds.
fn stripes(nodes: &[NodeId], partitions: usize) -> Vec<NodeId> {
    let rounds = partitions / nodes.len();
    let rest = partitions % nodes.len();
    let missing = if rest == 0 { 0 } else { SPACING.saturating_sub(rest) };
    if missing == 0 || rounds * nodes.len().saturating_sub(SPACING) < missing {
        return nodes.iter().copied().cycle().take(partitions).collect();
    }
    let mut borrowed: Vec<&[NodeId]> = nodes[rest..SPACING].chunks(missing.div_ceil(rounds)).collect();
    borrowed.resize(rounds, &[]);
    let shortened = borrowed.iter().rev().flat_map(|gone| nodes.iter().filter(|node| !gone.contains(node)));
    shortened.chain(&nodes[..SPACING]).copied().collect()
}

/// Lets `node` take partitions from nodes that have more than their share, trying the partitions in `order`. Returns
/// whether it took any.
fn claim(nodes: &[NodeId], node: NodeId, order: &[usize], owners: &mut [NodeId]) -> bool {
    let mut surplus = surpluses(nodes, owners);
    let length = owners.len();
    let free: Vec<usize> = order.iter().copied().filter(|&at| !is_near(owners, at, node)).collect();
    let mut last: Option<usize> = None;
    for at in free {
        let is_apart = last.is_none_or(|last| at.abs_diff(last).min(length - at.abs_diff(last)) >= SPACING);
        if is_apart && surplus[&node] < 0 && surplus[&owners[at]] > 0 {
            *surplus.entry(owners[at]).or_default() -= 1;
            *surplus.entry(node).or_default() += 1;
            owners[at] = node;
            last = Some(at);
        }
    }
    last.is_some()
}

/// How many partitions each node has above its share, or below it if negative. The remainder of an uneven division
/// stays with its current owners if possible.
fn surpluses(nodes: &[NodeId], owners: &[NodeId]) -> BTreeMap<NodeId, isize> {
    let share = owners.len() / nodes.len();
    let rest = owners.len() % nodes.len();
    let counts = counts(nodes, owners);
    let above = nodes.iter().filter(|node| counts[node] > share);
    let below = nodes.iter().filter(|node| counts[node] < share);
    let with_one_more: Vec<&NodeId> = above.chain(below).take(rest).collect();
    let surplus = |node: &NodeId| counts[node] as isize - share as isize - isize::from(with_one_more.contains(&node));
    nodes.iter().map(|node| (*node, surplus(node))).collect()
}

/// Orders all partitions for claiming. Pairs that have one owner and lie too close together come first.
fn crowded_first(owners: &[NodeId]) -> Vec<usize> {
    let length = owners.len();
    let pair = |at: usize| {
        let before =
            (at.saturating_sub(SPACING - 1)..at).rfind(|before| owners[before % length] == owners[at % length])?;
        Some([before % length, at % length])
    };
    let mut order: Vec<usize> = (0..length + SPACING - 1).filter_map(pair).flatten().collect();
    let mut is_crowded = vec![false; length];
    for &at in &order {
        is_crowded[at] = true;
    }
    order.extend((0..length).filter(|&at| !is_crowded[at]));
    order
}

/// Orders all partitions for claiming. The partitions that `node` would get in a round robin of four nodes come first.
fn own_stripe_first(nodes: &[NodeId], node: NodeId, partitions: usize) -> Vec<usize> {
    let place = nodes.partition_point(|&other| other < node);
    (0..SPACING)
        .flat_map(|shift| (place..partitions).step_by(SPACING).map(move |at| (at + shift) % partitions))
        .collect()
}

/// Whether `node` owns the partition `at`, or a partition less than [`SPACING`] away from it.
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
