//! Chooses among a key's reachable replicas in the client driver's order of preference.

use smallvec::SmallVec;

use crate::cluster::clients::operation::PendingOperation;
use crate::cluster::environment::{Environment, group_location};
use crate::kernel::ids::{Endpoint, NodeId};
use crate::kernel::rng::derive;
use crate::kernel::time::Span;
use crate::workload::config::ReplicaOrder;
use crate::workload::session::scale_to_range;

use super::{PoolId, Router, is_responsive, pool_of};

/// The Java driver 4.19 considers a replica slow if it has this many requests in flight and fewer than two responses
/// within `SLOW_WINDOW` (`DefaultLoadBalancingPolicy`).
const SLOW_IN_FLIGHT: u32 = 10;
const SLOW_WINDOW: Span = Span::from_ms(200);

/// Converts real requests to simulated requests, each of which represents several in a sampled run.
fn scale_to_sample(env: &Environment<'_>, requests: u32) -> u32 {
    let sample = env.config.sample.max(1);
    ((requests + sample / 2) / sample).max(1)
}

fn replica_order(env: &Environment<'_>, op: &PendingOperation) -> ReplicaOrder {
    env.config.groups[op.group.index()].driver.order
}

fn max_in_flight(env: &Environment<'_>, op: &PendingOperation) -> Option<u32> {
    env.config.groups[op.group.index()].driver.unresponsive_limits.max_in_flight
}

/// Returns a sort key for the distance from a client to a node: the client's rack comes first, then its region, then
/// other regions by their delay.
fn distance_key(env: &Environment<'_>, op: &PendingOperation, node: NodeId) -> (u8, u64) {
    let location = env.config.network.nodes[node.index()];
    match group_location(env.config, op.group.index()).region_and_rack(op.session()) {
        Some((region, rack)) if region == location.region => (u8::from(rack != Some(location.rack)), 0),
        Some(_) => {
            let client = Endpoint::client(op.session());
            let node = Endpoint::node(node);
            (2, env.transport.network.distance(client, node, op.group) as u64)
        }
        None => (0, 0),
    }
}

impl Router {
    /// Returns the driver's first choice among the replicas that the operation has not tried. `replicas` must be in the
    /// order of the preference list.
    pub(super) fn preferred_replica(
        &self,
        env: &Environment<'_>,
        op: &PendingOperation,
        replicas: impl Iterator<Item = NodeId>,
        bits: u64,
    ) -> Option<NodeId> {
        let mut untried: SmallVec<NodeId, 8> = replicas.collect();
        // As in Cassandra's Java driver, load is compared only if there are at least three replicas. Already tried
        // replicas count too, so the rule also applies to retries.
        let order = replica_order(env, op);
        let compares_load = order == ReplicaOrder::TwoChoices && untried.len() >= 3;
        if compares_load && env.config.groups[op.group.index()].driver.avoids_slow_replicas {
            self.remove_slow_replicas(env, op, &mut untried);
        }
        if !op.avoided_nodes.is_empty() {
            untried.retain(|node| !op.avoided_nodes.contains(node));
        }
        if let Some(limit) = max_in_flight(env, op)
            && !self.connection_ids.is_empty()
        {
            self.remove_saturated_nodes(env, op, limit, &mut untried);
        }
        match order {
            ReplicaOrder::Random | ReplicaOrder::TwoChoices => {}
            ReplicaOrder::List => untried.truncate(1),
            ReplicaOrder::Nearest => {
                let nearest = untried.iter().map(|&node| distance_key(env, op, node)).min();
                untried.retain(|node| Some(distance_key(env, op, *node)) == nearest);
            }
        }
        let count = untried.len() as u64;
        let index = scale_to_range(bits, count.max(1));
        let first = *untried.get(index as usize)?;
        if !compares_load || count < 2 {
            return Some(first);
        }
        let second = untried[((index + 1 + scale_to_range(derive(bits, 1), count - 1)) % count) as usize];
        let pool = pool_of(env, op);
        Some(if self.in_flight(env, pool, second) < self.in_flight(env, pool, first) { second } else { first })
    }

    /// Returns the number of unanswered requests to a node, including those the driver has abandoned. An unresponsive
    /// node therefore keeps looking busy.
    fn in_flight(&self, env: &Environment<'_>, pool: PoolId, node: NodeId) -> u32 {
        self.connection_ids.get(&(pool, node)).map_or(0, |&connection| env.outstanding.in_flight_count(connection))
            + self.unresponsive.timeout_count(pool, node)
    }

    /// Removes slow replicas, provided they are a minority and another untried replica remains.
    fn remove_slow_replicas(&self, env: &Environment<'_>, op: &PendingOperation, replicas: &mut SmallVec<NodeId, 8>) {
        let pool = pool_of(env, op);
        let window = Span(SLOW_WINDOW.0 * u64::from(env.config.sample.max(1)));
        let is_slow = |node: NodeId| {
            // As in the driver, a node cannot count as slow before its second response.
            let second_last_response_at = self
                .connection_ids
                .get(&(pool, node))
                .and_then(|&connection| env.outstanding.second_last_response_at(connection));
            second_last_response_at.is_some_and(|at| env.now.since(at) > window)
                && self.in_flight(env, pool, node) >= scale_to_sample(env, SLOW_IN_FLIGHT)
        };
        let slow_count = replicas.iter().filter(|&&node| is_slow(node)).count();
        let has_alternative = || replicas.iter().any(|node| !is_slow(*node) && !op.avoided_nodes.contains(node));
        if slow_count > 0 && 2 * slow_count < replicas.len() && has_alternative() {
            replicas.retain(|node| !is_slow(*node));
        }
    }

    /// Removes unresponsive nodes that already have `limit` requests in flight.
    #[cold]
    fn remove_saturated_nodes(
        &self,
        env: &Environment<'_>,
        op: &PendingOperation,
        limit: u32,
        nodes: &mut SmallVec<NodeId, 8>,
    ) {
        let pool = pool_of(env, op);
        let limit = scale_to_sample(env, limit);
        let is_saturated = |node| {
            self.connection_ids
                .get(&(pool, node))
                .is_some_and(|&connection| env.outstanding.in_flight_count(connection) >= limit)
        };
        nodes.retain(|&node| !is_saturated(node) || is_responsive(env, op, node));
    }

    /// Counts a new request as outstanding on the connection to `node`, if the driver is load-aware, or if it limits
    /// requests to unresponsive nodes and `node` may be unresponsive.
    pub(super) fn track_in_flight(&mut self, env: &mut Environment<'_>, op: &PendingOperation, node: NodeId) {
        let may_be_silent = || !env.processes.is_up(node) || !env.transport.network.has_no_cuts();
        if replica_order(env, op) == ReplicaOrder::TwoChoices || max_in_flight(env, op).is_some() && may_be_silent() {
            env.outstanding.remove_expired_orphans(env.now);
            let next_id = self.connection_ids.len() as u32 + 1;
            env.outstanding.assign_connection(
                (op.op, op.attempt),
                *self.connection_ids.entry((pool_of(env, op), node)).or_insert(next_id),
            );
        }
    }
}
