//! Reassigns partitions one by one and evaluates the effect of each choice on the preference lists around it.
//!
//! Reassigning a partition can make a bystander, a node that neither joins nor leaves, a replica of nearby partitions.
//! That would move data needlessly. How many partitions each node gives up is decided in `change`.

use crate::kernel::ids::{NodeId, SegmentId};

use super::Ring;
use super::layout::Layout;
use super::preference_list::ListBuilder;
use super::walk::WalkLimits;

/// Bounds on the cost of evaluating a reassignment: the partitions that one walk visits, and the preference lists that
/// are examined. Lists that begin further away are rarely affected, and a choice that ignores them is still valid.
const MAX_POINTS_PER_WALK: usize = 256;
const MAX_LISTS_EXAMINED: usize = 64;

/// The effect of reassigning a partition on the replicas of that partition and its predecessors.
pub(super) struct ReassignmentEffect {
    /// The number of new replicas that the join or leave does not require. Each costs an unnecessary transfer.
    pub(super) extra_replicas: usize,
    /// The increase in the number of partitions of which the new owner is a replica.
    pub(super) partitions_gained: f64,
}

pub(super) struct ReassignmentPlanner<'a> {
    layout: &'a Layout,
    before: &'a Ring,
    leaving: Option<NodeId>,
    builder: ListBuilder<'a>,
    current_list: Vec<NodeId>,
    proposed_list: Vec<NodeId>,
}

impl<'a> ReassignmentPlanner<'a> {
    /// Starts from the partition owners of `before`. If a node is `leaving`, preference lists skip it, and one new
    /// replica is expected wherever it was a replica. Otherwise only a partition's new owner is expected as a new
    /// replica.
    pub(super) fn new(layout: &'a Layout, before: &'a Ring, leaving: Option<NodeId>) -> ReassignmentPlanner<'a> {
        let builder = builder(layout, before.owners.clone(), leaving);
        ReassignmentPlanner { layout, before, leaving, builder, current_list: Vec::new(), proposed_list: Vec::new() }
    }

    /// Assigns a partition to a node permanently.
    pub(super) fn assign(&mut self, partition: u32, node: NodeId) {
        let is_new_to_circle = !self.builder.circle().contains(&node);
        self.builder.set_owner(partition as usize, node);
        if is_new_to_circle {
            // The node may be in a rack that is new to the circle, so the racks must be counted again.
            self.builder = builder(self.layout, self.builder.circle().to_vec(), self.leaving);
        }
    }

    /// Exchanges the owners of two partitions.
    pub(super) fn swap(&mut self, a: u32, b: u32) {
        self.builder.swap_owners(a as usize, b as usize);
    }

    /// Returns the owner of each partition after all reassignments.
    pub(super) fn into_owners(self) -> Vec<NodeId> {
        self.builder.circle().to_vec()
    }

    /// Evaluates how replicas would change if `node` owned `partition`, without making the assignment.
    pub(super) fn evaluate(&mut self, partition: u32, node: NodeId) -> ReassignmentEffect {
        let replication_factor = self.before.replicas();
        let point = partition as usize;
        let count = self.builder.circle().len();
        let mut extra_replicas = 0;
        let mut partitions_gained = 0.0;
        for distance in 0..count.min(MAX_LISTS_EXAMINED) {
            let start = (point + count - distance) % count;
            self.current_list.clear();
            self.builder.append_list(start, replication_factor as usize, &mut self.current_list);
            // This walk ended before the partition, so walks that begin even earlier do not reach the partition either.
            if self.builder.points_visited() <= distance {
                break;
            }
            let owner = self.builder.set_owner(point, node);
            self.proposed_list.clear();
            self.builder.append_list(start, replication_factor as usize, &mut self.proposed_list);
            self.builder.set_owner(point, owner);
            let before = self.before.replicas_of(SegmentId(start as u32), replication_factor);
            let new = self.proposed_list.iter().filter(|n| !before.contains(n));
            extra_replicas += match self.leaving {
                // One new replica is necessary, to replace the leaving node.
                Some(leaving) => new.count().saturating_sub(usize::from(before.contains(&leaving))),
                None => new.filter(|&&n| n != node).count(),
            };
            partitions_gained += f64::from(u8::from(self.proposed_list.contains(&node)))
                - f64::from(u8::from(self.current_list.contains(&node)));
        }
        ReassignmentEffect { extra_replicas, partitions_gained }
    }

    /// Counts the needless new replicas around a partition that already has its new owner.
    pub(super) fn extra_replicas_at(&mut self, partition: u32) -> usize {
        self.evaluate(partition, self.builder.circle()[partition as usize]).extra_replicas
    }
}

fn builder(layout: &Layout, owners: Vec<NodeId>, leaving: Option<NodeId>) -> ListBuilder<'_> {
    let config = layout.config();
    let limits = WalkLimits { excluded_node: leaving, max_points: MAX_POINTS_PER_WALK };
    ListBuilder::new(owners, limits, &config.nodes, config.spread, config.replicas)
        .with_region_replicas(layout.per_region(), config.spread)
}
