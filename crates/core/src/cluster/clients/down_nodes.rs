//! The nodes that client drivers have marked as down, for drivers that detect failures only through their own requests.
//!
//! A driver marks a node down if it refuses or closes a connection, or stays silent for too long (see `unresponsive`),
//! and then tries to reconnect at a fixed interval. A group's sessions in one region share this state.

use std::collections::BTreeMap;

use crate::kernel::ids::{GroupId, NodeId};
use crate::kernel::time::{SimTime, Span};

/// Identifies a connection pool by client group and region. The group's sessions in that region share the pool.
pub(super) type PoolId = (GroupId, u32);

#[derive(Default)]
pub(super) struct DownNodes {
    /// The time of the next reconnection attempt, for each node that a pool has marked down.
    nodes: BTreeMap<(PoolId, NodeId), SimTime>,
}

impl DownNodes {
    pub(super) fn is_empty(&self) -> bool {
        self.nodes.is_empty()
    }

    pub(super) fn contains(&self, pool: PoolId, node: NodeId) -> bool {
        self.nodes.contains_key(&(pool, node))
    }

    pub(super) fn insert(&mut self, pool: PoolId, node: NodeId, next_attempt_at: SimTime) {
        self.nodes.entry((pool, node)).or_insert(next_attempt_at);
    }

    /// Runs the reconnection attempts that are due, and returns whether any succeeded.
    pub(super) fn reconnect(
        &mut self,
        pool: PoolId,
        now: SimTime,
        period: Span,
        is_responsive: impl Fn(NodeId) -> bool,
    ) -> bool {
        let count_before = self.nodes.len();
        self.nodes.retain(|&(node_pool, node), next_attempt_at| {
            if node_pool != pool || now < *next_attempt_at {
                return true;
            }
            *next_attempt_at = *next_attempt_at + Span((now.since(*next_attempt_at).0 / period.0 + 1) * period.0);
            !is_responsive(node)
        });
        self.nodes.len() < count_before
    }
}
