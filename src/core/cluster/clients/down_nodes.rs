//! The nodes that client drivers have marked as down, for drivers that detect failures only through their own requests.
//!
//! A driver gives up a node that refuses its connection, or that has not responded for too long (see `unresponsive`).
//! The driver then tries to reconnect at a fixed period. The sessions of a group in one region share this state.

use std::collections::BTreeMap;

use crate::kernel::ids::{GroupId, NodeId};
use crate::kernel::time::{SimTime, Span};

/// Identifies a connection pool by client group and region. The group's sessions in that region share the pool.
pub(super) type PoolId = (GroupId, u32);

#[derive(Default)]
pub(super) struct DownNodes {
    /// The time of the next reconnection attempt, for each node that a pool has given up.
    nodes: BTreeMap<(PoolId, NodeId), SimTime>,
}

impl DownNodes {
    pub fn is_empty(&self) -> bool {
        self.nodes.is_empty()
    }

    pub fn contains(&self, pool: PoolId, node: NodeId) -> bool {
        self.nodes.contains_key(&(pool, node))
    }

    pub fn insert(&mut self, pool: PoolId, node: NodeId, tried_next_at: SimTime) {
        self.nodes.entry((pool, node)).or_insert(tried_next_at);
    }

    /// Makes the attempts to reconnect that are due. Returns whether one has succeeded.
    pub fn reconnect(&mut self, pool: PoolId, now: SimTime, period: Span, answers: impl Fn(NodeId) -> bool) -> bool {
        let count = self.nodes.len();
        self.nodes.retain(|&(node_pool, node), tried_at| {
            if node_pool != pool || now < *tried_at {
                return true;
            }
            *tried_at = *tried_at + Span((now.since(*tried_at).0 / period.0 + 1) * period.0);
            !answers(node)
        });
        self.nodes.len() < count
    }
}
