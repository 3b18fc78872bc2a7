//! Seed discovery: a node outside the ring has to reach a seed before it can announce a join.
//!
//! Without a seed, the node starts a separate ring in the paper (Dynamo §4.8.2), gives up in Cassandra
//! (`Gossiper.doShadowRound`), and keeps trying in ScyllaDB (`raft_group0::discover_group0`).

use crate::cluster::environment::Environment;
use crate::kernel::ids::{Endpoint, GroupId, NodeId};
use crate::kernel::time::Span;
use crate::protocol::config::AdminCommandPolicy;

/// Cassandra's ring delay. A seed waits this long for another seed, and any other node twice as long.
const RING_DELAY: Span = Span::from_secs(30);
const CASSANDRA_RETRY_INTERVAL: Span = Span::from_secs(5);
const SCYLLADB_RETRY_INTERVAL: Span = Span::from_secs(1);

/// The result of one attempt to find the ring.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Discovery {
    /// This node knows the ring, and announces the join.
    Found(NodeId),
    /// No seed is reachable, and the next attempt follows after this delay.
    RetryAfter(Span),
    /// No seed is reachable, so the join creates a separate ring.
    SeparateRing,
    /// No seed is reachable, so the join fails.
    Failed,
}

/// Attempts to discover the ring on behalf of `via`, which received a join command `elapsed` ago.
pub(crate) fn discover(env: &Environment<'_>, via: NodeId, elapsed: Span) -> Discovery {
    // A node that is down does no discovery. The caller reports that the command was not received.
    if knows_ring(env, via) || !env.processes.is_up(via) {
        return Discovery::Found(via);
    }
    let membership = &env.config.node.membership;
    if let Some(&seed) = membership.seeds.iter().find(|&&seed| can_introduce(env, seed, via)) {
        return Discovery::Found(seed);
    }

    let is_seed = membership.seeds.contains(&via);
    if is_seed && membership.seeds.iter().all(|&seed| seed == via) {
        return Discovery::SeparateRing;
    }
    match membership.commands {
        AdminCommandPolicy::Forced => Discovery::SeparateRing,
        AdminCommandPolicy::Queued => Discovery::RetryAfter(SCYLLADB_RETRY_INTERVAL),
        AdminCommandPolicy::Checked if is_seed && elapsed >= RING_DELAY => Discovery::SeparateRing,
        AdminCommandPolicy::Checked if elapsed >= RING_DELAY * 2 => Discovery::Failed,
        AdminCommandPolicy::Checked => Discovery::RetryAfter(CASSANDRA_RETRY_INTERVAL),
    }
}

fn knows_ring(env: &Environment<'_>, node: NodeId) -> bool {
    env.nodes[node.index()].view().numbers().next().is_some()
}

/// Returns whether `seed` can currently tell `node` about the ring.
fn can_introduce(env: &Environment<'_>, seed: NodeId, node: NodeId) -> bool {
    // Cassandra and ScyllaDB stop gossiping once they have left the ring.
    let is_gossiping = env.serving[seed.index()] || env.config.node.membership.commands == AdminCommandPolicy::Forced;
    let is_reachable = env.transport.network.reachable(Endpoint::node(node), Endpoint::node(seed), GroupId(0));
    env.processes.is_up(seed) && knows_ring(env, seed) && is_gossiping && is_reachable
}
