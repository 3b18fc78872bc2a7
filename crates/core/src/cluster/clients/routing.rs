//! Routes client requests: to a node chosen by a load balancer, to a replica chosen by a ring-aware client, or to the
//! client's own coordinator in a client-driven group (Dynamo §5, §6.4).

mod order;

use std::collections::BTreeSet;
use std::rc::Rc;

use smallvec::SmallVec;

use crate::cluster::config::RunConfig;
use crate::cluster::environment::Environment;
use crate::kernel::ids::{Endpoint, GroupId, NodeId};
use crate::kernel::map::Map;
use crate::kernel::rng::{Purpose, tag};
use crate::kernel::time::{SimTime, Span};
use crate::protocol::config::{Quorum, WriteCoordinator};
use crate::ring::{Placement, View};
use crate::version::Scheme;
use crate::workload::config::{Failover, LoadBalancingStrategy, ReplicaOrder, Routing};
use crate::workload::session::scale_to_range;

use super::down_nodes::{DownNodes, PoolId};
use super::operation::PendingOperation;
use super::unresponsive::UnresponsiveNodes;

/// A client group's cached copy of the ring.
struct CachedRing {
    placement: Rc<Placement>,
    view: View,
    polled_at: SimTime,
}

pub(super) struct Router {
    ring_caches: Vec<Option<CachedRing>>,
    /// For each group, its next round-robin index, or the node index of its first sticky session.
    node_offsets: Vec<u64>,
    /// A cache of the available nodes, keyed by client group, region and whether other regions are ruled out. The flag
    /// is in the key because a driver that keeps its requests local still fetches the ring from any region.
    available: Map<(GroupId, u32, bool), Vec<NodeId>>,
    /// The state for which `available` is valid: the number of reachability changes, and the number of restarted nodes
    /// that do not admit clients yet.
    cache_validity: (u64, usize),
    down_nodes: DownNodes,
    unresponsive: UnresponsiveNodes,
    /// The id, starting at 1, of each connection whose outstanding requests are counted for load-aware routing.
    connection_ids: Map<(PoolId, NodeId), u32>,
    /// How often ring-aware clients refreshed a stale ring.
    pub redirects: u64,
}

impl Router {
    pub(super) fn new(config: &RunConfig) -> Router {
        Router {
            ring_caches: config.groups.iter().map(|_| None).collect(),
            node_offsets: super::stagger::initial_node_offsets(config),
            available: Map::default(),
            cache_validity: (0, 0),
            down_nodes: DownNodes::default(),
            unresponsive: UnresponsiveNodes::default(),
            connection_ids: Map::default(),
            redirects: 0,
        }
    }

    /// Chooses the node to which a client sends its request; `None` if no node accepts the connection.
    pub(super) fn route(&mut self, env: &mut Environment<'_>, op: &PendingOperation) -> Option<NodeId> {
        if let Some(via) = op.via {
            // The machine of a crashed process refuses the connection. A machine without power cannot refuse, so the
            // request is sent and gets no response.
            return (!env.processes.is_down(via) || env.processes.is_powered_off(via)).then_some(via);
        }
        if !self.unresponsive.is_empty() {
            self.mark_unresponsive_down(env, op);
        }
        if !self.down_nodes.is_empty() {
            self.reconnect(env, op);
        }
        if op
            .target_node
            .is_some_and(|node| node.index() >= env.node_count || is_reachable(env, &self.down_nodes, op, node))
        {
            return op.target_node;
        }
        let bits = env.shared.draws.bits(Purpose::Routing, env.shared.draw_key(op.op), tag(0, 0, op.attempt));
        match env.config.groups.get(op.group.index()).map(|group| &group.routing) {
            None => self.load_balance(env, op, None, (LoadBalancingStrategy::Random, Failover::Nearest), bits),
            Some(Routing::LoadBalancer { among, pick, failover }) => {
                self.load_balance(env, op, among.as_deref(), (*pick, *failover), bits)
            }
            Some(Routing::RingAware { poll }) => {
                self.poll_ring(env, op, *poll, bits);
                self.choose_replica(env, op, bits).inspect(|&node| self.track_in_flight(env, op, node))
            }
            Some(Routing::ClientDriven { poll }) => {
                self.poll_ring(env, op, *poll, bits);
                // Dynamo §6.4: without vector clocks the client may coordinate writes too; with them a replica must.
                if op.is_read() || env.config.node.versioning.scheme == Scheme::LastWriteWins {
                    env.transport.client_coordinator(op.group)
                } else {
                    self.choose_replica(env, op, bits).inspect(|&node| self.track_in_flight(env, op, node))
                }
            }
        }
    }

    pub(super) fn invalidate_ring_caches(&mut self) {
        self.ring_caches.fill_with(|| None);
    }

    /// Marks a node as down in the client's connection pool until a reconnection succeeds. Does nothing unless the
    /// driver detects failures by itself (`reconnect` is set).
    pub(super) fn mark_down(&mut self, env: &Environment<'_>, op: &PendingOperation, node: NodeId) {
        if let Some(period) = reconnect_period(env, op) {
            self.down_nodes.insert(pool_of(env, op), node, env.now + period);
            self.available.clear();
        }
    }

    /// Records a timed-out request against its node, which the driver may then mark down. A node that would still
    /// respond to the driver's heartbeat is merely slow and stays up. The request must still be outstanding.
    pub(super) fn on_timeout(&mut self, env: &mut Environment<'_>, op: &PendingOperation, attempt: u16) {
        let Some(group) = env.config.groups.get(op.group.index()).filter(|group| group.driver.reconnect.is_some())
        else {
            return;
        };
        let Some(node) = op.attempt_target(attempt).filter(|&node| node.index() < env.node_count) else { return };
        if is_responsive(env, op, node) {
            return orphan_request(env, op, attempt);
        }
        let sent_at = SimTime(env.now.0 - group.timeout.map_or(0, |timeout| timeout.0));
        self.unresponsive.record_timeout(pool_of(env, op), node, sent_at);
        self.mark_unresponsive_down(env, op);
    }

    #[cold]
    fn mark_unresponsive_down(&mut self, env: &Environment<'_>, op: &PendingOperation) {
        let Some(group) = env.config.groups.get(op.group.index()) else { return };
        let is_unresponsive = |node| !is_responsive(env, op, node);
        for node in
            self.unresponsive.take_failed(pool_of(env, op), env.now, group.driver.unresponsive_limits, is_unresponsive)
        {
            self.mark_down(env, op, node);
        }
    }

    #[cold]
    fn reconnect(&mut self, env: &Environment<'_>, op: &PendingOperation) {
        if let Some(period) = reconnect_period(env, op)
            && self.down_nodes.reconnect(pool_of(env, op), env.now, period, |node| is_responsive(env, op, node))
        {
            self.available.clear();
        }
    }

    /// Chooses a reachable node as the load balancer would.
    #[inline(always)]
    fn load_balance(
        &mut self,
        env: &Environment<'_>,
        op: &PendingOperation,
        candidates: Option<&[NodeId]>,
        (pick, failover): (LoadBalancingStrategy, Failover),
        bits: u64,
    ) -> Option<NodeId> {
        let cache_validity = (env.connectivity_epoch, env.processes.starting_nodes(env.now).count());
        if self.cache_validity != cache_validity {
            self.cache_validity = cache_validity;
            self.available.clear();
        }
        let region = env.transport.network.region_of(Endpoint::client(op.session()), op.group);
        let local_only = failover == Failover::Never;
        let nodes =
            self.available.entry((op.group, region.unwrap_or(NO_REGION), local_only)).or_insert_with(
                || match candidates {
                    Some(nodes) => {
                        nodes.iter().copied().filter(|&node| is_reachable(env, &self.down_nodes, op, node)).collect()
                    }
                    None => nearest_reachable_nodes(env, &self.down_nodes, op, failover),
                },
            );
        if nodes.is_empty() {
            return None;
        }
        if !op.avoided_nodes.is_empty()
            && let Some(next) = random_untried(op, nodes.iter().copied(), bits)
        {
            return Some(next);
        }
        let index = match pick {
            LoadBalancingStrategy::Random => scale_to_range(bits, nodes.len() as u64) as usize,
            LoadBalancingStrategy::RoundRobin => {
                let offset = &mut self.node_offsets[op.group.index()];
                *offset += 1;
                ((*offset - 1) % nodes.len() as u64) as usize
            }
            LoadBalancingStrategy::Sticky => {
                let first_session =
                    env.config.groups.get(op.group.index()).map_or(op.session(), |group| group.first_session);
                let position =
                    (op.session().0 - first_session.0) as usize + self.node_offsets[op.group.index()] as usize;
                // A sticky session stays with its assigned node as long as that node is reachable.
                if let Some(candidates) = candidates {
                    let assigned = candidates[position % candidates.len()];
                    if nodes.contains(&assigned) {
                        return Some(assigned);
                    }
                }
                position % nodes.len()
            }
        };
        Some(nodes[index])
    }

    /// Fetches the ring for a ring-aware client if its copy is missing or at least `period` old (10 s in Dynamo §6.4).
    fn poll_ring(&mut self, env: &mut Environment<'_>, op: &PendingOperation, period: Span, bits: u64) {
        let cached = &self.ring_caches[op.group.index()];
        if cached.as_ref().is_none_or(|cached| env.now.since(cached.polled_at) >= period) {
            self.refresh_ring(env, op, bits);
        }
    }

    /// Replaces the client group's membership view with that of a random reachable node.
    fn refresh_ring(&mut self, env: &mut Environment<'_>, op: &PendingOperation, bits: u64) {
        let Some(node) =
            self.load_balance(env, op, None, (LoadBalancingStrategy::Random, Failover::Nearest), bits.rotate_left(32))
        else {
            return;
        };
        let view = env.nodes[node.index()].view().clone();
        self.set_cached_ring(env, op.group, view);
    }

    /// Merges a replica's membership view into the view of a client group. A replica sends its view when a coordinating
    /// client asks it for a range that it no longer owns.
    pub(super) fn merge_view(&mut self, env: &mut Environment<'_>, group: GroupId, replica_view: &View) {
        let Some(mut view) = self.ring_caches[group.index()].as_ref().map(|cached| cached.view.clone()) else { return };
        let difference = view.difference(replica_view);
        if difference.theirs > 0 {
            view.merge_known(replica_view, difference);
            self.redirects += 1;
            self.set_cached_ring(env, group, view);
        }
    }

    fn set_cached_ring(&mut self, env: &mut Environment<'_>, group: GroupId, view: View) {
        let placement = env.shared.placement(&view);
        if let Some(coordinator) = env.transport.client_coordinator(group) {
            env.nodes[coordinator.index()].set_view(view.clone());
        }
        env.notify_ring_fetched(group, &placement);
        self.ring_caches[group.index()] = Some(CachedRing { placement, view, polled_at: env.now });
    }

    /// Chooses a reachable replica of the operation's key, according to the client's copy of the ring.
    fn choose_replica(&mut self, env: &mut Environment<'_>, op: &PendingOperation, bits: u64) -> Option<NodeId> {
        let profile = &env.shared.config.profiles[usize::from(op.profile.0)];
        let n = usize::from(profile.n);
        let is_strict = profile.quorum == Quorum::Strict;
        let segment = env.shared.keys.segment(op.key);
        for is_refreshed in [false, true] {
            let cached = self.ring_caches[op.group.index()].as_ref()?;
            let ring = &cached.placement.ring;
            if env.config.groups[op.group.index()].driver.stays_local {
                return self.choose_local_replica(env, op, Rc::clone(ring).replicas_of(segment, n as u32), bits);
            }
            let list = ring.list(segment).iter().copied().filter(|&node| is_reachable(env, &self.down_nodes, op, node));
            let mut reachable: SmallVec<NodeId, 8> = SmallVec::new();
            // Collecting into a `SmallVec` takes three times as long.
            for node in list.take(n.min(ring.max_replicas() as usize)) {
                reachable.push(node);
            }
            // A strict quorum has no stand-ins, so consider other nodes only after all reachable replicas have been
            // tried.
            if is_strict {
                let replicas = ring.replicas_of(segment, n as u32);
                let count = reachable.iter().take_while(|node| replicas.contains(node)).count();
                if reachable[..count].iter().any(|node| !op.avoided_nodes.contains(node)) {
                    reachable.truncate(count);
                }
            }
            if reachable.is_empty() {
                return None;
            }
            let untried = self.preferred_replica(env, op, reachable.iter().copied(), bits);
            if !op.avoided_nodes.is_empty() && untried.is_some() {
                return untried;
            }
            let default_choice = untried.unwrap_or(reachable[scale_to_range(bits, reachable.len() as u64) as usize]);
            let node = match env.config.node.coordination.write_coordinator {
                _ if op.is_read() => default_choice,
                WriteCoordinator::First => reachable[0],
                WriteCoordinator::FastestReader => {
                    op.fastest_replica.filter(|node| reachable.contains(node)).unwrap_or(default_choice)
                }
                WriteCoordinator::AnyOfList | WriteCoordinator::Polled | WriteCoordinator::Contacted => default_choice,
            };
            // A node rejects keys that it does not own according to its own ring, and the client then refreshes its
            // copy.
            let is_owner = cached.view.hash() == env.nodes[node.index()].view().hash()
                || env.node_placement(node).ring.list(segment).iter().take(n).any(|&owner| owner == node);
            if is_owner || is_refreshed {
                return Some(node);
            }
            self.redirects += 1;
            env.nodes[node.index()].stats.misrouted += 1;
            self.refresh_ring(env, op, bits);
        }
        unreachable!("the pass after the refresh always returns")
    }

    /// Chooses a node as Cassandra's drivers do: a replica in the client's region if possible, and otherwise any node
    /// in that region.
    fn choose_local_replica(
        &mut self,
        env: &Environment<'_>,
        op: &PendingOperation,
        owners: &[NodeId],
        bits: u64,
    ) -> Option<NodeId> {
        let (_, region) = pool_of(env, op);
        let is_local = |node: &NodeId| region == NO_REGION || env.config.ring.nodes[node.index()].region == region;
        let reachable =
            owners.iter().copied().filter(is_local).filter(|&node| is_reachable(env, &self.down_nodes, op, node));
        self.preferred_replica(env, op, reachable, bits)
            .or_else(|| self.load_balance(env, op, None, (LoadBalancingStrategy::Random, Failover::Never), bits))
    }
}

/// The placeholder region of clients that are not located in any region.
const NO_REGION: u32 = u32::MAX;

/// Picks a random node among the `nodes` that the operation has not tried yet.
fn random_untried(op: &PendingOperation, nodes: impl Iterator<Item = NodeId>, bits: u64) -> Option<NodeId> {
    let untried: SmallVec<NodeId, 8> = nodes.filter(|node| !op.avoided_nodes.contains(node)).collect();
    if untried.is_empty() {
        return None;
    }
    Some(untried[scale_to_range(bits, untried.len() as u64) as usize])
}

/// Returns the reachable serving nodes in the client's region. If there are none and failover is allowed, uses the
/// nearest region that has some.
fn nearest_reachable_nodes(
    env: &Environment<'_>,
    down_nodes: &DownNodes,
    op: &PendingOperation,
    failover: Failover,
) -> Vec<NodeId> {
    let network = &env.transport.network;
    let client = Endpoint::client(op.session());
    let serving = (0..env.node_count as u32).map(NodeId).filter(|node| env.serving[node.index()]);
    let mut reachable: Vec<NodeId> = serving.filter(|&node| is_reachable(env, down_nodes, op, node)).collect();
    let mut region = network.region_of(client, op.group);
    if region.is_none() {
        return reachable;
    }

    let region_of = |node: NodeId| network.region_of(Endpoint::node(node), op.group);
    let has_local_node = reachable.iter().any(|&node| region_of(node) == region);
    if !has_local_node && failover != Failover::Never {
        let distance = |node: NodeId| network.distance(client, Endpoint::node(node), op.group);
        let nearest = reachable.iter().copied().min_by(|&a, &b| distance(a).total_cmp(&distance(b)));
        region = nearest.and_then(region_of);
    }
    reachable.retain(|&node| region_of(node) == region);
    reachable
}

fn pool_of(env: &Environment<'_>, op: &PendingOperation) -> PoolId {
    (op.group, env.transport.network.region_of(Endpoint::client(op.session()), op.group).unwrap_or(NO_REGION))
}

fn reconnect_period(env: &Environment<'_>, op: &PendingOperation) -> Option<Span> {
    env.config.groups.get(op.group.index())?.driver.reconnect
}

/// Makes a load-aware driver count an abandoned request until its response arrives, like the Java driver's
/// `InFlightHandler`. A request that the node drops counts for up to `max_silence`.
pub(super) fn orphan_request(env: &mut Environment<'_>, op: &PendingOperation, attempt: u16) {
    let driver = &env.config.groups[op.group.index()].driver;
    if let (ReplicaOrder::TwoChoices, Some(node)) = (driver.order, op.attempt_target(attempt))
        && driver.unresponsive_limits.max_silence > Span::ZERO
    {
        env.outstanding.mark_orphaned((op.op, attempt), node, env.now + driver.unresponsive_limits.max_silence);
    }
}

/// Returns whether a node would currently respond to the client.
fn is_responsive(env: &Environment<'_>, op: &PendingOperation, node: NodeId) -> bool {
    let client = Endpoint::client(op.session());
    env.processes.is_up(node) && env.transport.network.reachable(client, Endpoint::node(node), op.group)
}

/// Returns whether the client believes it can connect to a node. A driver with its own failure detection consults
/// `down_nodes`; other clients know the true state.
fn is_reachable(env: &Environment<'_>, down_nodes: &DownNodes, op: &PendingOperation, node: NodeId) -> bool {
    if env.processes.starting_nodes(env.now).any(|starting| starting == node)
        && op.group.index() < env.config.groups.len()
    {
        return false;
    }
    if reconnect_period(env, op).is_some() {
        return down_nodes.is_empty() || !down_nodes.contains(pool_of(env, op), node);
    }
    let client = Endpoint::client(op.session());
    !env.processes.is_down(node) && env.transport.network.reachable(client, Endpoint::node(node), op.group)
}

/// Attributes an operation that found no coordinator to the faults that made the candidate nodes unreachable.
#[cold]
pub(super) fn record_refusal_hits(env: &mut Environment<'_>, op: &PendingOperation) {
    let client = Endpoint::client(op.session());
    let candidates = match (op.via, env.config.groups.get(op.group.index()).map(|group| &group.routing)) {
        (Some(via), _) => vec![via],
        (None, Some(Routing::LoadBalancer { among: Some(nodes), .. })) => nodes.to_vec(),
        _ => (0..env.node_count as u32).map(NodeId).filter(|node| env.serving[node.index()]).collect(),
    };
    let mut crashes = BTreeSet::new();
    for &node in &candidates {
        if env.processes.is_down(node) && crashes.insert(env.processes.stopping_faults(node).last()) {
            env.processes.record_missed_message(node);
        }
    }
    for node in candidates {
        let is_cut_off = env.transport.network.record_cut_hits(client, Endpoint::node(node), op.group);
        if is_cut_off {
            break;
        }
    }
}
