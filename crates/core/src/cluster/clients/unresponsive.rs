//! Tracks, for client drivers, the nodes that have stopped responding without closing their connections.
//!
//! A real driver keeps using such a node until a heartbeat fails. Meanwhile, requests that have timed out still count
//! as in flight on the connection.

use std::collections::BTreeMap;

use super::down_nodes::PoolId;
use crate::kernel::ids::NodeId;
use crate::kernel::time::SimTime;
use crate::workload::config::UnresponsiveLimits;

struct UnresponsiveState {
    since: SimTime,
    /// The number of requests that have timed out since the node stopped responding.
    timeout_count: u32,
}

#[derive(Default)]
pub(super) struct UnresponsiveNodes {
    nodes: BTreeMap<(PoolId, NodeId), UnresponsiveState>,
}

impl UnresponsiveNodes {
    pub(super) fn is_empty(&self) -> bool {
        self.nodes.is_empty()
    }

    /// Records that a request to an unresponsive node has timed out. The node counts as unresponsive from the `sent_at`
    /// of the first such request.
    pub(super) fn record_timeout(&mut self, pool: PoolId, node: NodeId, sent_at: SimTime) {
        self.nodes
            .entry((pool, node))
            .or_insert(UnresponsiveState { since: sent_at, timeout_count: 0 })
            .timeout_count += 1;
    }

    pub(super) fn timeout_count(&self, pool: PoolId, node: NodeId) -> u32 {
        self.nodes.get(&(pool, node)).map_or(0, |state| state.timeout_count)
    }

    /// Removes and returns the nodes that a pool should mark down, because they have been unresponsive for too long or
    /// have too many timed-out requests. Nodes that respond again are forgotten.
    pub(super) fn take_failed(
        &mut self,
        pool: PoolId,
        now: SimTime,
        limits: UnresponsiveLimits,
        is_unresponsive: impl Fn(NodeId) -> bool,
    ) -> Vec<NodeId> {
        let mut failed = Vec::new();
        self.nodes.retain(|&(node_pool, node), state| {
            if node_pool != pool {
                return true;
            }
            if !is_unresponsive(node) {
                return false;
            }
            let has_failed = now.since(state.since) >= limits.max_silence
                || limits.max_timed_out.is_some_and(|max| state.timeout_count > max);
            if has_failed {
                failed.push(node);
            }
            !has_failed
        });
        failed
    }
}
