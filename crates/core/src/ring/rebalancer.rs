//! Balances ownership after a join or leave under rack- or region-aware placement.
//!
//! With such placement, a node stores every partition back to the previous one owned by its rack, so a fair partition
//! count does not imply a fair share of the data. This local search swaps partition owners to reduce the imbalance.
//! Each node keeps its partition count, and only partitions of the joining or leaving node end up with a new owner.

use std::cmp::Ordering;

use crate::kernel::ids::{NodeId, SegmentId};
use crate::kernel::rng::Stream;

use smallvec::SmallVec;

use super::Ring;
use super::change::partitions_by_node;
use super::layout::Layout;
use super::preference_list::ListBuilder;
use super::walk::WalkLimits;

/// The number of swaps attempted per moved partition.
const SWAPS_PER_PARTITION: usize = 32;
/// The total number of points that the search may visit. This bounds the running time when there are many partitions,
/// or a tiny rack makes walks long.
const MAX_POINTS_VISITED: usize = 1 << 19;
/// The weight of the joining node's imbalance. That node can only take replicas from other nodes, so with equal weight
/// it would stay below its target wherever they are already below theirs.
const JOINING_NODE_WEIGHT: f64 = 4.0;
/// The smallest improvement that is not treated as a rounding error.
const MIN_IMPROVEMENT: f64 = 1e-9;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Change {
    Join(NodeId),
    Leave(NodeId),
}

/// The replicas of a partition.
struct Replicas {
    nodes: SmallVec<NodeId, 4>,
    /// The number of points that the walk visited to find the replicas.
    walk_length: usize,
}

pub(super) struct Rebalancer<'a> {
    before: &'a Ring,
    change: Change,
    builder: ListBuilder<'a>,
    replication_factor: usize,
    replicas: Vec<Replicas>,
    /// For each node, the number of partitions of which it is a replica.
    replica_counts: Vec<i32>,
    /// For each node, the fraction of the partitions of which it should be a replica.
    target_ownership: &'a [f64],
    points_visited: usize,
    list_buffer: Vec<NodeId>,
}

impl<'a> Rebalancer<'a> {
    /// Creates a rebalancer that starts from `owners`, a valid result of applying `change` to the ring `before`.
    pub(super) fn new(
        layout: &'a Layout,
        before: &'a Ring,
        change: Change,
        owners: Vec<NodeId>,
        target_ownership: &'a [f64],
    ) -> Rebalancer<'a> {
        let config = layout.config();
        let partitions = owners.len();
        let builder = ListBuilder::new(owners, WalkLimits::NONE, &config.nodes, config.spread, config.replicas)
            .with_region_replicas(layout.per_region(), config.spread);
        let mut rebalancer = Rebalancer {
            before,
            change,
            replication_factor: builder.regional_replica_count().unwrap_or(config.replicas as usize),
            builder,
            replicas: Vec::with_capacity(partitions),
            replica_counts: vec![0; config.nodes.len()],
            target_ownership,
            points_visited: 0,
            list_buffer: Vec::new(),
        };
        for partition in 0..partitions {
            let replicas = rebalancer.walk_from(partition);
            for node in &replicas.nodes {
                rebalancer.replica_counts[node.index()] += 1;
            }
            rebalancer.replicas.push(replicas);
        }
        rebalancer
    }

    /// Tries random swaps, keeps the improving ones, and returns the owner of each partition.
    pub(super) fn run(mut self, stream: &mut Stream) -> Vec<NodeId> {
        let former_owners = &self.before.owners;
        let formerly_owned = partitions_by_node(former_owners, self.replica_counts.len());
        let has_moved = |&partition: &usize| self.builder.circle()[partition] != former_owners[partition];
        let mut moved: Vec<usize> = (0..former_owners.len()).filter(has_moved).collect();

        for attempt in 0..SWAPS_PER_PARTITION * moved.len() {
            if self.points_visited > MAX_POINTS_VISITED {
                break;
            }
            let index = attempt % moved.len();
            let partition = moved[index];
            // Swap only partitions with the same former owner, so that none moves between uninvolved nodes.
            let candidates = &formerly_owned[former_owners[partition].index()];
            let other = candidates[stream.below(candidates.len() as u64) as usize] as usize;
            self.swap_if_better(partition, other);
            if self.builder.circle()[partition] == former_owners[partition] {
                moved[index] = other;
            }
        }
        self.builder.circle().to_vec()
    }

    fn swap_if_better(&mut self, a: usize, b: usize) {
        if self.builder.circle()[a] == self.builder.circle()[b] {
            return;
        }
        let mut affected: Vec<usize> = self.walks_reaching(a).chain(self.walks_reaching(b)).collect();
        affected.sort_unstable();
        affected.dedup();

        let extra_before = self.extra_transfers(&affected);
        self.builder.swap_owners(a, b);
        let mut improvement = 0.0;
        let mut replaced = Vec::with_capacity(affected.len());
        for &partition in &affected {
            let mut replicas = self.walk_from(partition);
            self.points_visited += replicas.walk_length;
            improvement += self.exchange_replicas(partition, &mut replicas);
            replaced.push((partition, replicas));
        }

        let is_better = match self.extra_transfers(&affected).cmp(&extra_before) {
            Ordering::Less => improvement > -MIN_IMPROVEMENT,
            Ordering::Equal => improvement > MIN_IMPROVEMENT,
            Ordering::Greater => false,
        };
        if !is_better {
            self.builder.swap_owners(a, b);
            for (partition, mut replicas) in replaced {
                self.exchange_replicas(partition, &mut replicas);
            }
        }
    }

    /// Returns the partitions whose walks visit `point`, scanning backwards until a walk falls short.
    fn walks_reaching(&self, point: usize) -> impl Iterator<Item = usize> {
        let count = self.replicas.len();
        let start = move |distance: usize| (point + count - distance) % count;
        (0..count).take_while(move |&distance| self.replicas[start(distance)].walk_length > distance).map(start)
    }

    fn walk_from(&mut self, partition: usize) -> Replicas {
        self.list_buffer.clear();
        self.builder.append_list(partition, self.replication_factor, &mut self.list_buffer);
        Replicas { nodes: SmallVec::from(&self.list_buffer[..]), walk_length: self.builder.points_visited() }
    }

    /// Swaps a partition's replicas with `replicas`, and returns the resulting decrease in imbalance.
    fn exchange_replicas(&mut self, partition: usize, replicas: &mut Replicas) -> f64 {
        let mut improvement = 0.0;
        std::mem::swap(&mut self.replicas[partition], replicas);

        let old = &replicas.nodes;
        let new = &self.replicas[partition].nodes;
        for &loser in old.iter().filter(|node| !new.contains(node)) {
            improvement += self.imbalance(loser);
            self.replica_counts[loser.index()] -= 1;
            improvement -= self.imbalance(loser);
        }
        for &receiver in new.iter().filter(|node| !old.contains(node)) {
            improvement += self.imbalance(receiver);
            self.replica_counts[receiver.index()] += 1;
            improvement -= self.imbalance(receiver);
        }
        improvement
    }

    /// Returns the squared deviation of a node's replica count from its target, divided by the target.
    fn imbalance(&self, node: NodeId) -> f64 {
        let target = self.target_ownership[node.index()] * self.replicas.len() as f64;
        let excess = f64::from(self.replica_counts[node.index()]) - target;
        let weight = if self.change == Change::Join(node) { JOINING_NODE_WEIGHT } else { 1.0 };
        weight * excess * excess / target.max(1.0)
    }

    /// Counts the replicas of `partitions` that move between uninvolved nodes. No swap may increase this count.
    fn extra_transfers(&self, partitions: &[usize]) -> usize {
        partitions.iter().map(|&partition| self.extra_transfers_at(partition)).sum()
    }

    fn extra_transfers_at(&self, partition: usize) -> usize {
        let old = self.before.replicas_of(SegmentId(partition as u32), self.before.replicas());
        let new = &self.replicas[partition].nodes;
        match self.change {
            Change::Join(joining) => new.iter().filter(|&&node| node != joining && !old.contains(&node)).count(),
            Change::Leave(leaving) => old.iter().filter(|&&node| node != leaving && !new.contains(&node)).count(),
        }
    }
}
