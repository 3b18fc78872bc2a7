//! The nodes that have fallen silent without closing their connections, as drivers see them.
//!
//! A real driver keeps such a node until a heartbeat has failed. Requests that have timed out stay in flight meanwhile.

use std::collections::BTreeMap;

use super::pool::Pool;
use crate::kernel::ids::NodeId;
use crate::kernel::time::SimTime;
use crate::workload::config::Patience;

struct Silence {
    since: SimTime,
    /// The requests that have timed out since.
    abandoned: u32,
}

#[derive(Default)]
pub(super) struct Silences {
    nodes: BTreeMap<(Pool, NodeId), Silence>,
}

impl Silences {
    pub fn is_empty(&self) -> bool {
        self.nodes.is_empty()
    }

    /// A request that was sent at this time has timed out at a silent node.
    pub fn abandon(&mut self, pool: Pool, node: NodeId, sent_at: SimTime) {
        self.nodes.entry((pool, node)).or_insert(Silence { since: sent_at, abandoned: 0 }).abandoned += 1;
    }

    pub fn abandoned(&self, pool: Pool, node: NodeId) -> u32 {
        self.nodes.get(&(pool, node)).map_or(0, |silence| silence.abandoned)
    }

    /// Forgets the nodes that are no longer silent, and takes out those for which the patience has run out.
    pub fn take_lost(
        &mut self,
        pool: Pool,
        now: SimTime,
        patience: Patience,
        is_silent: impl Fn(NodeId) -> bool,
    ) -> Vec<NodeId> {
        let mut lost = Vec::new();
        self.nodes.retain(|&(of, node), silence| {
            if of != pool || !is_silent(node) {
                return of != pool;
            }
            let is_lost = now.since(silence.since) >= patience.silent_for
                || patience.abandoned_max.is_some_and(|most| silence.abandoned > most);
            lost.extend(is_lost.then_some(node));
            !is_lost
        });
        lost
    }
}
