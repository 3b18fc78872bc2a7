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
const POINTS_MAX: usize = 256;
const LISTS_MAX: usize = 64;

/// How giving a partition to a new owner would change the replicas of that partition and the partitions before it.
pub(super) struct ReassignmentEffect {
    /// How often a node would become a replica although the join or leave does not require it. Each case costs a
    /// needless transfer.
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
        let newcomer = !self.builder.circle().contains(&node);
        self.builder.set_owner(partition as usize, node);
        if newcomer {
            // The node may be in a rack that is new to the circle, so the racks must be counted again.
            self.builder = builder(self.layout, self.builder.circle().to_vec(), self.leaving);
        }
    }

    /// Exchanges the owners of two partitions.
    pub(super) fn swap(&mut self, a: u32, b: u32) {
        self.builder.swap_owners(a as usize, b as usize);
    }

    /// The owner of each partition after all reassignments.
    pub(super) fn into_owners(self) -> Vec<NodeId> {
        self.builder.circle().to_vec()
    }

    /// Evaluates how replicas would change if `node` owned `partition`, without making the assignment.
    pub(super) fn evaluate(&mut self, partition: u32, node: NodeId) -> ReassignmentEffect {
        let copies = self.before.replicas();
        let at = partition as usize;
        let count = self.builder.circle().len();
        let mut needless_replicas = 0;
        let mut lists = 0.0;
        for back in 0..count.min(LISTS_MAX) {
            let start = (at + count - back) % count;
            self.current_list.clear();
            self.builder.append_list(start, copies as usize, &mut self.current_list);
            // This walk ended before the partition, so walks that begin even earlier do not reach the partition either.
            if self.builder.points_visited() <= back {
                break;
            }
            let owner = self.builder.set_owner(at, node);
            self.proposed_list.clear();
            self.builder.append_list(start, copies as usize, &mut self.proposed_list);
            self.builder.set_owner(at, owner);
            let before = self.before.replicas_of(SegmentId(start as u32), copies);
            let new = self.proposed_list.iter().filter(|n| !before.contains(n));
            needless_replicas += match self.leaving {
                // One new replica is necessary, to replace the leaving node.
                Some(leaving) => new.count().saturating_sub(usize::from(before.contains(&leaving))),
                None => new.filter(|&&n| n != node).count(),
            };
            lists += f64::from(u8::from(self.proposed_list.contains(&node)))
                - f64::from(u8::from(self.current_list.contains(&node)));
        }
        ReassignmentEffect { extra_replicas: needless_replicas, partitions_gained: lists }
    }

    /// Counts the needless new replicas around a partition that already has its new owner.
    pub(super) fn extra_replicas_at(&mut self, partition: u32) -> usize {
        self.evaluate(partition, self.builder.circle()[partition as usize]).extra_replicas
    }
}

fn builder(layout: &Layout, owners: Vec<NodeId>, leaving: Option<NodeId>) -> ListBuilder<'_> {
    let config = layout.config();
    let limits = WalkLimits { excluded_node: leaving, max_points: POINTS_MAX };
    ListBuilder::new(owners, limits, &config.nodes, config.spread, config.replicas)
        .with_region_replicas(layout.per_region(), config.spread)
}
