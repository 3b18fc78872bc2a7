//! Tracks, for client drivers, the nodes that have stopped responding without closing their connections.
//!
//! A real driver keeps using such a node until a heartbeat fails. Meanwhile, requests that have timed out still count
//! as in flight on the connection.

use std::collections::BTreeMap;

use super::down_nodes::PoolId;
use crate::kernel::ids::NodeId;
use crate::kernel::time::SimTime;
use crate::workload::config::UnresponsiveLimits;

struct Unresponsive {
    since: SimTime,
    /// The number of requests that have timed out since the node stopped responding.
    abandoned: u32,
}

#[derive(Default)]
pub(super) struct UnresponsiveNodes {
    nodes: BTreeMap<(PoolId, NodeId), Unresponsive>,
}

impl UnresponsiveNodes {
    pub fn is_empty(&self) -> bool {
        self.nodes.is_empty()
    }

    /// Records that a request to an unresponsive node has timed out. The node counts as unresponsive from the `sent_at`
    /// of the first such request.
    pub fn record_timeout(&mut self, pool: PoolId, node: NodeId, sent_at: SimTime) {
        self.nodes.entry((pool, node)).or_insert(Unresponsive { since: sent_at, abandoned: 0 }).abandoned += 1;
    }

    pub fn timeout_count(&self, pool: PoolId, node: NodeId) -> u32 {
        self.nodes.get(&(pool, node)).map_or(0, |state| state.abandoned)
    }

    /// Removes and returns the nodes that a pool should give up, because they have been unresponsive for too long or
    /// have too many timed-out requests. Nodes that respond again are forgotten.
    pub fn take_failed(
        &mut self,
        pool: PoolId,
        now: SimTime,
        patience: UnresponsiveLimits,
        is_unresponsive: impl Fn(NodeId) -> bool,
    ) -> Vec<NodeId> {
        let mut lost = Vec::new();
        self.nodes.retain(|&(node_pool, node), state| {
            if node_pool != pool {
                return true;
            }
            if !is_unresponsive(node) {
                return false;
            }
            let is_lost = now.since(state.since) >= patience.max_silence
                || patience.max_timed_out.is_some_and(|most| state.abandoned > most);
            if is_lost {
                lost.push(node);
            }
            !is_lost
        });
        lost
    }
}
