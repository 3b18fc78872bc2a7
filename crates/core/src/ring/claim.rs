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
const MIN_SPACING: usize = 4;

/// Returns the owner of each partition in a new cluster, where all other nodes have joined the first node in one
/// cluster plan.
pub(super) fn initial_owners(nodes: &[NodeId], partitions: usize) -> Vec<NodeId> {
    if nodes.len() >= MIN_SPACING {
        assign_round_robin(nodes, partitions)
    } else {
        rebalance(nodes, vec![nodes[0]; partitions])
    }
}

/// Lets each node that has less than its share claim partitions, as Riak does after a join. Returns the new owners.
pub(super) fn rebalance(nodes: &[NodeId], mut owners: Vec<NodeId>) -> Vec<NodeId> {
    let can_be_spaced =
        nodes.len() > MIN_SPACING || nodes.len() == MIN_SPACING && owners.len().is_multiple_of(MIN_SPACING);
    for &node in nodes {
        while count(&owners, node) < owners.len() / nodes.len() {
            let order = if can_be_spaced {
                spacing_violations_first(&owners)
            } else {
                round_robin_slots_first(nodes, node, owners.len())
            };
            let has_claimed = claim(nodes, node, &order, &mut owners);
            // Like Riak, this check ignores partitions of one node that are too close only across the wrap-around of
            // the ring.
            let violates_spacing = (0..owners.len()).any(|partition| {
                owners[partition.saturating_sub(MIN_SPACING - 1)..partition].contains(&owners[partition])
            });
            if !has_claimed || can_be_spaced && violates_spacing {
                return assign_round_robin(nodes, owners.len());
            }
        }
    }
    owners
}

/// Gives each partition of a departed node to the node with the fewest partitions that can take it without violating
/// the spacing.
pub(super) fn reassign_after_leave(nodes: &[NodeId], mut owners: Vec<NodeId>, stream: &mut Stream) -> Vec<NodeId> {
    let mut counts = counts(nodes, &owners);
    for partition in 0..owners.len() {
        if counts.contains_key(&owners[partition]) {
            continue;
        }
        let mut eligible: Vec<NodeId> =
            nodes.iter().copied().filter(|&node| !owns_nearby_partition(&owners, partition, node)).collect();
        let Some(fewest) = eligible.iter().map(|node| counts[node]).min() else {
            return assign_round_robin(nodes, owners.len());
        };
        eligible.retain(|node| counts[node] == fewest);
        owners[partition] = eligible[stream.below(eligible.len() as u64) as usize];
        counts.insert(owners[partition], fewest + 1);
    }
    rebalance(nodes, owners)
}

/// Deals the partitions to the nodes round robin. If the last round is too short to keep the spacing at the
/// wrap-around, it borrows nodes from earlier rounds.
fn assign_round_robin(nodes: &[NodeId], partitions: usize) -> Vec<NodeId> {
    let rounds = partitions / nodes.len();
    let remainder = partitions % nodes.len();
    let missing = if remainder == 0 { 0 } else { MIN_SPACING.saturating_sub(remainder) };
    if missing == 0 || rounds * nodes.len().saturating_sub(MIN_SPACING) < missing {
        return nodes.iter().copied().cycle().take(partitions).collect();
    }
    let mut borrowed: Vec<&[NodeId]> = nodes[remainder..MIN_SPACING].chunks(missing.div_ceil(rounds)).collect();
    borrowed.resize(rounds, &[]);
    let shortened = borrowed.iter().rev().flat_map(|omitted| nodes.iter().filter(|node| !omitted.contains(node)));
    shortened.chain(&nodes[..MIN_SPACING]).copied().collect()
}

/// Lets `node` take partitions from nodes that have more than their share, trying the partitions in `order`. Returns
/// whether it took any.
fn claim(nodes: &[NodeId], node: NodeId, order: &[usize], owners: &mut [NodeId]) -> bool {
    let mut surplus = surpluses(nodes, owners);
    let length = owners.len();
    let free: Vec<usize> =
        order.iter().copied().filter(|&partition| !owns_nearby_partition(owners, partition, node)).collect();
    let mut last: Option<usize> = None;
    for partition in free {
        let is_spaced =
            last.is_none_or(|last| partition.abs_diff(last).min(length - partition.abs_diff(last)) >= MIN_SPACING);
        if is_spaced && surplus[&node] < 0 && surplus[&owners[partition]] > 0 {
            *surplus.entry(owners[partition]).or_default() -= 1;
            *surplus.entry(node).or_default() += 1;
            owners[partition] = node;
            last = Some(partition);
        }
    }
    last.is_some()
}

/// Returns how many partitions each node has above its share, or below it if negative. The remainder of an uneven
/// division stays with its current owners if possible.
fn surpluses(nodes: &[NodeId], owners: &[NodeId]) -> BTreeMap<NodeId, isize> {
    let share = owners.len() / nodes.len();
    let remainder = owners.len() % nodes.len();
    let counts = counts(nodes, owners);
    let above = nodes.iter().filter(|node| counts[node] > share);
    let below = nodes.iter().filter(|node| counts[node] < share);
    let with_extra_partition: Vec<&NodeId> = above.chain(below).take(remainder).collect();
    let surplus =
        |node: &NodeId| counts[node] as isize - share as isize - isize::from(with_extra_partition.contains(&node));
    nodes.iter().map(|node| (*node, surplus(node))).collect()
}

/// Orders all partitions for claiming. Pairs that have one owner and lie too close together come first.
fn spacing_violations_first(owners: &[NodeId]) -> Vec<usize> {
    let length = owners.len();
    let pair = |partition: usize| {
        let before = (partition.saturating_sub(MIN_SPACING - 1)..partition)
            .rfind(|before| owners[before % length] == owners[partition % length])?;
        Some([before % length, partition % length])
    };
    let mut order: Vec<usize> = (0..length + MIN_SPACING - 1).filter_map(pair).flatten().collect();
    let mut violates_spacing = vec![false; length];
    for &partition in &order {
        violates_spacing[partition] = true;
    }
    order.extend((0..length).filter(|&partition| !violates_spacing[partition]));
    order
}

/// Orders all partitions for claiming. The partitions that `node` would get in a round robin of four nodes come first.
fn round_robin_slots_first(nodes: &[NodeId], node: NodeId, partitions: usize) -> Vec<usize> {
    let node_index = nodes.partition_point(|&other| other < node);
    (0..MIN_SPACING)
        .flat_map(|shift| {
            (node_index..partitions).step_by(MIN_SPACING).map(move |partition| (partition + shift) % partitions)
        })
        .collect()
}

/// Returns whether `node` owns `partition`, or a partition less than [`MIN_SPACING`] away from it.
fn owns_nearby_partition(owners: &[NodeId], partition: usize, node: NodeId) -> bool {
    let length = owners.len();
    (0..MIN_SPACING.min(length))
        .any(|step| owners[(partition + step) % length] == node || owners[(partition + length - step) % length] == node)
}

fn count(owners: &[NodeId], node: NodeId) -> usize {
    owners.iter().filter(|&&owner| owner == node).count()
}

fn counts(nodes: &[NodeId], owners: &[NodeId]) -> BTreeMap<NodeId, usize> {
    nodes.iter().map(|&node| (node, count(owners, node))).collect()
}
