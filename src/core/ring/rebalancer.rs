//! Evens out the copies that nodes store after a join or leave, where replicas are spread over racks and regions.
//!
//! There a node stores the partitions back to the previous one of its rack, so a fair number of partitions is not yet a
//! fair share of the data. This search swaps the owners of two partitions wherever that helps. Each node keeps its
//! number of partitions, and only those of the joining or leaving node end with another owner than before the change.

use std::cmp::Ordering;

use crate::kernel::ids::{NodeId, SegmentId};
use crate::kernel::rng::Stream;

use super::Ring;
use super::change::partitions_by_node;
use super::layout::Layout;
use super::movement::Owners;
use super::preference_list::ListBuilder;
use super::walk::WalkLimits;

/// How many swaps are tried for each partition that moves.
const ROUNDS: usize = 32;
/// The search ends once its walks have visited this many points. That bounds its time if there are very many
/// partitions, or if walks are long because a rack is tiny.
const POINTS_MAX: usize = 1 << 19;
/// A joining node can only take copies away. If it counted like the others, it would go short wherever they already do.
const JOINING_NODE_WEIGHT: f64 = 4.0;
/// Smaller gains are rounding errors.
const GAIN_MIN: f64 = 1e-9;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Change {
    Join(NodeId),
    Leave(NodeId),
}

/// The replicas of a partition.
struct Replicas {
    nodes: Owners,
    /// The number of points that the walk visited to find them.
    reach: usize,
}

pub(super) struct Rebalancer<'a> {
    before: &'a Ring,
    change: Change,
    builder: ListBuilder<'a>,
    replication_factor: usize,
    replicas: Vec<Replicas>,
    /// For each node, the number of partitions of which it is a replica.
    copies: Vec<i32>,
    /// For each node, the fraction of the partitions of which it should be a replica.
    fair_copies: &'a [f64],
    points_visited: usize,
    list_buffer: Vec<NodeId>,
}

impl<'a> Rebalancer<'a> {
    /// Starts from `owners`, a valid outcome of applying `change` to the ring `before`.
    pub(super) fn new(
        layout: &'a Layout,
        before: &'a Ring,
        change: Change,
        owners: Vec<NodeId>,
        fair_copies: &'a [f64],
    ) -> Rebalancer<'a> {
        let config = layout.config();
        let partitions = owners.len();
        let builder = ListBuilder::new(owners, WalkLimits::NONE, &config.nodes, config.spread, config.replicas)
            .with_region_replicas(layout.per_region(), config.spread);
        let mut levelling = Rebalancer {
            before,
            change,
            replication_factor: builder.regional_replica_count().unwrap_or(config.replicas as usize),
            builder,
            replicas: Vec::with_capacity(partitions),
            copies: vec![0; config.nodes.len()],
            fair_copies,
            points_visited: 0,
            list_buffer: Vec::new(),
        };
        for partition in 0..partitions {
            let replicas = levelling.walk_from(partition);
            for node in &replicas.nodes {
                levelling.copies[node.index()] += 1;
            }
            levelling.replicas.push(replicas);
        }
        levelling
    }

    /// Tries random swaps, and returns the owner of each partition after those that helped.
    pub(super) fn run(mut self, stream: &mut Stream) -> Vec<NodeId> {
        let former_owners = &self.before.owners;
        let formerly_held = partitions_by_node(former_owners, self.copies.len());
        let has_moved = |&partition: &usize| self.builder.circle()[partition] != former_owners[partition];
        let mut moved: Vec<usize> = (0..former_owners.len()).filter(has_moved).collect();

        for attempt in 0..ROUNDS * moved.len() {
            if self.points_visited > POINTS_MAX {
                break;
            }
            let index = attempt % moved.len();
            let partition = moved[index];
            // Both had the same owner, so that no partition passes from one bystander to another.
            let candidates = &formerly_held[former_owners[partition].index()];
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

        let needless_before = self.needless_transfers(&affected);
        self.builder.swap_owners(a, b);
        let mut gain = 0.0;
        let mut replaced = Vec::with_capacity(affected.len());
        for &partition in &affected {
            let mut replicas = self.walk_from(partition);
            self.points_visited += replicas.reach;
            gain += self.exchange_replicas(partition, &mut replicas);
            replaced.push((partition, replicas));
        }

        let is_better = match self.needless_transfers(&affected).cmp(&needless_before) {
            Ordering::Less => gain > -GAIN_MIN,
            Ordering::Equal => gain > GAIN_MIN,
            Ordering::Greater => false,
        };
        if !is_better {
            self.builder.swap_owners(a, b);
            for (partition, mut replicas) in replaced {
                self.exchange_replicas(partition, &mut replicas);
            }
        }
    }

    /// The partitions whose walks visit `point`, going back from it until a walk ends too early.
    fn walks_reaching(&self, point: usize) -> impl Iterator<Item = usize> {
        let count = self.replicas.len();
        let start = move |back: usize| (point + count - back) % count;
        (0..count).take_while(move |&back| self.replicas[start(back)].reach > back).map(start)
    }

    fn walk_from(&mut self, partition: usize) -> Replicas {
        self.list_buffer.clear();
        self.builder.append_list(partition, self.replication_factor, &mut self.list_buffer);
        Replicas { nodes: Owners::from_slice(&self.list_buffer), reach: self.builder.points_visited() }
    }

    /// Gives a partition these `replicas`, and leaves its former ones in their place. Returns how far the imbalance falls.
    fn exchange_replicas(&mut self, partition: usize, replicas: &mut Replicas) -> f64 {
        let mut gain = 0.0;
        std::mem::swap(&mut self.replicas[partition], replicas);

        let old = &replicas.nodes;
        let new = &self.replicas[partition].nodes;
        for &loser in old.iter().filter(|node| !new.contains(node)) {
            gain += self.imbalance(loser);
            self.copies[loser.index()] -= 1;
            gain -= self.imbalance(loser);
        }
        for &receiver in new.iter().filter(|node| !old.contains(node)) {
            gain += self.imbalance(receiver);
            self.copies[receiver.index()] += 1;
            gain -= self.imbalance(receiver);
        }
        gain
    }

    /// The squared distance of a node's copies from their fair number, relative to that number.
    fn imbalance(&self, node: NodeId) -> f64 {
        let fair = self.fair_copies[node.index()] * self.replicas.len() as f64;
        let excess = f64::from(self.copies[node.index()]) - fair;
        let weight = if self.change == Change::Join(node) { JOINING_NODE_WEIGHT } else { 1.0 };
        weight * excess * excess / fair.max(1.0)
    }

    /// The copies of some partitions that move from one bystander to another. No swap may add to them.
    fn needless_transfers(&self, partitions: &[usize]) -> usize {
        partitions.iter().map(|&partition| self.needless_transfers_at(partition)).sum()
    }

    fn needless_transfers_at(&self, partition: usize) -> usize {
        let old = self.before.replicas_of(SegmentId(partition as u32), self.before.replicas());
        let new = &self.replicas[partition].nodes;
        match self.change {
            Change::Join(joining) => new.iter().filter(|&&node| node != joining && !old.contains(&node)).count(),
            Change::Leave(leaving) => old.iter().filter(|&&node| node != leaving && !new.contains(&node)).count(),
        }
    }
}
