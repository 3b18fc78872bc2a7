//! The clockwise walk around the ring (Dynamo §4.3).
//!
//! A key is stored at the first N nodes clockwise from its position. A physical node owns many points of the circle
//! (virtual nodes), so the walk skips every point whose owner it has already found. Only the order of the points
//! matters here, not their positions. Racks and regions are left to `preference_list`.

use crate::kernel::ids::NodeId;
use crate::kernel::mutant::{self, Mutant};

/// A cursor over the distinct physical nodes clockwise from a point. It reuses its buffers across walks.
pub(super) struct RingWalker {
    /// The owner of each point, in clockwise order.
    pub circle: Vec<NodeId>,
    limits: WalkLimits,
    /// The number of distinct nodes that a full turn finds. A walk stops early once it has found them all.
    pub node_count: usize,
    found: FoundNodes,
    /// The point at which the current walk began.
    start: usize,
    /// The number of points that the current walk has visited, including those that it skipped.
    pub points_visited: usize,
}

impl RingWalker {
    /// Returns the distinct node with this index (from 0) in clockwise order, walking only as far as necessary.
    /// Returns `None` if the walk ends before it finds that many nodes.
    #[inline(always)]
    pub(super) fn nth_node(&mut self, index: usize) -> Option<NodeId> {
        while self.found.in_order.len() <= index {
            let found_all = self.found.in_order.len() == self.node_count && !mutant::is(Mutant::LIST_REPEATS_NODE);
            if self.points_visited == self.limits.max_points || found_all {
                return None;
            }
            let point = self.start + self.points_visited;
            let node = self.circle[if point < self.circle.len() { point } else { point - self.circle.len() }];
            self.points_visited += 1;
            let is_new = !self.found.contains(node) || mutant::is(Mutant::LIST_REPEATS_NODE);
            if is_new && Some(node) != self.limits.excluded_node {
                self.found.push(node);
            }
        }
        Some(self.found.in_order[index])
    }

    /// Begins a new walk at a point of the circle.
    #[inline]
    pub(super) fn restart_at(&mut self, point: usize) {
        self.found.clear();
        self.start = point;
        self.points_visited = 0;
    }

    /// Creates a walker over `circle`, which has `node_count` distinct owners besides the excluded node. All node ids
    /// must be below `id_count`.
    pub(super) fn new(circle: Vec<NodeId>, limits: WalkLimits, node_count: usize, id_count: usize) -> RingWalker {
        let limits = WalkLimits { max_points: limits.max_points.min(circle.len()), ..limits };
        let found = FoundNodes { in_order: Vec::new(), last_found_in: vec![0; id_count], walk_number: 0 };
        RingWalker { circle, limits, node_count, found, start: 0, points_visited: 0 }
    }

    /// Returns the nodes that a full turn finds, sorted by id.
    pub(super) fn all_nodes(&self) -> Vec<NodeId> {
        let mut nodes: Vec<NodeId> =
            self.circle.iter().copied().filter(|&node| Some(node) != self.limits.excluded_node).collect();
        nodes.sort_unstable();
        nodes.dedup();
        nodes
    }
}

/// Limits on a walk, which let `reassignment` cheaply estimate the effect of a join or leave on preference lists.
#[derive(Clone, Copy)]
pub(super) struct WalkLimits {
    /// A leaving node, whose points the walk ignores.
    pub excluded_node: Option<NodeId>,
    /// The maximum number of points that one walk visits.
    pub max_points: usize,
}

impl WalkLimits {
    /// The paper's walk, which ignores no node and may go once around the whole circle.
    pub(super) const NONE: WalkLimits = WalkLimits { excluded_node: None, max_points: usize::MAX };
}

/// The nodes that the current walk has found: an ordered set that is searched and cleared in constant time.
struct FoundNodes {
    in_order: Vec<NodeId>,
    /// For each node id, the number of the last walk that found the node.
    last_found_in: Vec<u32>,
    walk_number: u32,
}

impl FoundNodes {
    #[inline]
    fn contains(&self, node: NodeId) -> bool {
        self.last_found_in[node.index()] == self.walk_number
    }

    #[inline]
    fn push(&mut self, node: NodeId) {
        self.last_found_in[node.index()] = self.walk_number;
        self.in_order.push(node);
    }

    #[inline]
    fn clear(&mut self) {
        self.in_order.clear();
        self.walk_number += 1;
    }
}
