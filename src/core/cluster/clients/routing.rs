//! Routing of requests: to a node that a load balancer chooses, to a replica that a ring-aware client knows, or to the
//! coordinator within a client of a client-driven group (Dynamo §5, §6.4).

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
use crate::workload::config::{Failover, Pick, ReplicaOrder, Routing};
use crate::workload::session::scale_to_range;

use super::down_nodes::{DownNodes, PoolId};
use super::operation::PendingOperation;
use super::unresponsive::UnresponsiveNodes;

/// The ring as a group of clients knows it.
struct KnownRing {
    placement: Rc<Placement>,
    view: View,
    polled_at: SimTime,
}

pub(super) struct Router {
    known: Vec<Option<KnownRing>>,
    /// By group: the next index of its round robin, or the index of its first sticky session.
    turns: Vec<u64>,
    /// A cache of the available nodes, keyed by client group, region and whether other regions are ruled out. The flag
    /// is in the key because a driver that keeps its requests local still fetches the ring from any region.
    available: Map<(GroupId, u32, bool), Vec<NodeId>>,
    /// The state for which the cache `available` is valid: the count of reachability changes, and the number of
    /// restarted nodes that do not admit clients yet.
    connections: (u64, usize),
    given_up: DownNodes,
    unresponsive: UnresponsiveNodes,
    /// The id, starting at 1, of each connection whose outstanding requests are counted for load-aware routing.
    counted: Map<(PoolId, NodeId), u32>,
    /// How often ring-aware clients refreshed a stale ring.
    pub redirects: u64,
}

impl Router {
    pub fn new(config: &RunConfig) -> Router {
        Router {
            known: config.groups.iter().map(|_| None).collect(),
            turns: super::stagger::initial_node_offsets(config),
            available: Map::default(),
            connections: (0, 0),
            given_up: DownNodes::default(),
            unresponsive: UnresponsiveNodes::default(),
            counted: Map::default(),
            redirects: 0,
        }
    }

    /// Chooses the node to which a client sends its request; `None` if no node accepts the connection.
    pub fn route(&mut self, env: &mut Environment<'_>, op: &PendingOperation) -> Option<NodeId> {
        if let Some(via) = op.via {
            // The machine of a crashed process refuses the connection. A machine without power cannot refuse, so the
            // request is sent and gets no response.
            return (!env.processes.is_down(via) || env.processes.is_powered_off(via)).then_some(via);
        }
        if !self.unresponsive.is_empty() {
            self.give_up_unresponsive(env, op);
        }
        if !self.given_up.is_empty() {
            self.reconnect(env, op);
        }
        if op
            .target_node
            .is_some_and(|same| same.index() >= env.node_count || is_reachable(env, &self.given_up, op, same))
        {
            return op.target_node;
        }
        let bits = env.shared.draws.bits(Purpose::Routing, env.shared.draw_key(op.op), tag(0, 0, op.attempt));
        match env.config.groups.get(op.group.index()).map(|group| &group.routing) {
            None => self.balance(env, op, None, (Pick::Random, Failover::Nearest), bits),
            Some(Routing::LoadBalancer { among, pick, failover }) => {
                self.balance(env, op, among.as_deref(), (*pick, *failover), bits)
            }
            Some(Routing::RingAware { poll }) => {
                self.poll(env, op, *poll, bits);
                self.replica(env, op, bits).inspect(|&node| self.track_in_flight(env, op, node))
            }
            Some(Routing::ClientDriven { poll }) => {
                self.poll(env, op, *poll, bits);
                // Dynamo §6.4: without vector clocks the client may coordinate writes too; with them a replica must.
                if op.is_read() || env.config.node.versioning.scheme == Scheme::LastWriteWins {
                    env.transport.client_coordinator(op.group)
                } else {
                    self.replica(env, op, bits).inspect(|&node| self.track_in_flight(env, op, node))
                }
            }
        }
    }

    pub fn invalidate_ring_caches(&mut self) {
        self.known.fill_with(|| None);
    }

    /// Marks a node as down in the client's connection pool until a reconnection succeeds. Does nothing unless the
    /// driver detects failures by itself (`reconnect` is set).
    pub fn mark_down(&mut self, env: &Environment<'_>, op: &PendingOperation, node: NodeId) {
        if let Some(period) = reconnect_period(env, op) {
            self.given_up.insert(pool_of(env, op), node, env.now + period);
            self.available.clear();
        }
    }

    /// Records a timed-out request against its node, which the driver may then give up. A node that would still answer
    /// the driver's heartbeat is only slow, and is kept. The request must still be outstanding.
    pub fn on_timeout(&mut self, env: &mut Environment<'_>, op: &PendingOperation, attempt: u16) {
        let Some(group) = env.config.groups.get(op.group.index()).filter(|group| group.driver.reconnect.is_some())
        else {
            return;
        };
        let Some(node) = op.attempt_target(attempt).filter(|&node| node.index() < env.node_count) else { return };
        if answers(env, op, node) {
            return orphan_request(env, op, attempt);
        }
        let sent_at = SimTime(env.now.0 - group.timeout.map_or(0, |timeout| timeout.0));
        self.unresponsive.record_timeout(pool_of(env, op), node, sent_at);
        self.give_up_unresponsive(env, op);
    }

    #[cold]
    fn give_up_unresponsive(&mut self, env: &Environment<'_>, op: &PendingOperation) {
        let Some(group) = env.config.groups.get(op.group.index()) else { return };
        let is_unresponsive = |node| !answers(env, op, node);
        for node in
            self.unresponsive.take_failed(pool_of(env, op), env.now, group.driver.unresponsive_limits, is_unresponsive)
        {
            self.mark_down(env, op, node);
        }
    }

    #[cold]
    fn reconnect(&mut self, env: &Environment<'_>, op: &PendingOperation) {
        if let Some(period) = reconnect_period(env, op)
            && self.given_up.reconnect(pool_of(env, op), env.now, period, |node| answers(env, op, node))
        {
            self.available.clear();
        }
    }

    /// The load balancer's choice among the reachable nodes.
    #[inline(always)]
    fn balance(
        &mut self,
        env: &Environment<'_>,
        op: &PendingOperation,
        among: Option<&[NodeId]>,
        (pick, failover): (Pick, Failover),
        bits: u64,
    ) -> Option<NodeId> {
        let connections = (env.connectivity_epoch, env.processes.starting_nodes(env.now).count());
        if self.connections != connections {
            self.connections = connections;
            self.available.clear();
        }
        let region = env.transport.network.region_of(Endpoint::client(op.session()), op.group);
        let stays = failover == Failover::Never;
        let nodes = self.available.entry((op.group, region.unwrap_or(NOWHERE), stays)).or_insert_with(|| match among {
            Some(nodes) => nodes.iter().copied().filter(|&node| is_reachable(env, &self.given_up, op, node)).collect(),
            None => nearest_reachable_nodes(env, &self.given_up, op, failover),
        });
        if nodes.is_empty() {
            return None;
        }
        if !op.excluded_nodes.is_empty()
            && let Some(next) = any_untried(op, nodes.iter().copied(), bits)
        {
            return Some(next);
        }
        let index = match pick {
            Pick::Random => scale_to_range(bits, nodes.len() as u64) as usize,
            Pick::InTurn => {
                let turn = &mut self.turns[op.group.index()];
                *turn += 1;
                ((*turn - 1) % nodes.len() as u64) as usize
            }
            Pick::Sticky => {
                let first = env.config.groups.get(op.group.index()).map_or(op.session(), |group| group.first_session);
                let number = (op.session().0 - first.0) as usize + self.turns[op.group.index()] as usize;
                // A sticky session stays with its assigned node as long as that node is reachable.
                if let Some(among) = among {
                    let assigned = among[number % among.len()];
                    if nodes.contains(&assigned) {
                        return Some(assigned);
                    }
                }
                number % nodes.len()
            }
        };
        Some(nodes[index])
    }

    /// Fetches the ring for a ring-aware client if its copy is missing or at least `period` old (Dynamo §6.4: every 10
    /// s).
    fn poll(&mut self, env: &mut Environment<'_>, op: &PendingOperation, period: Span, bits: u64) {
        let known = &self.known[op.group.index()];
        if known.as_ref().is_none_or(|known| env.now.since(known.polled_at) >= period) {
            self.refresh(env, op, bits);
        }
    }

    /// Fetches the membership view of a random reachable node, and makes it the view of the client's group.
    fn refresh(&mut self, env: &mut Environment<'_>, op: &PendingOperation, bits: u64) {
        let Some(node) = self.balance(env, op, None, (Pick::Random, Failover::Nearest), bits.rotate_left(32)) else {
            return;
        };
        let view = env.nodes[node.index()].view().clone();
        self.adopt(env, op.group, view);
    }

    /// Merges a replica's membership view into the view of a client group. A replica sends its view when a coordinating
    /// client asks it for a range that it no longer owns.
    pub fn merge_view(&mut self, env: &mut Environment<'_>, group: GroupId, theirs: &View) {
        let Some(mut view) = self.known[group.index()].as_ref().map(|known| known.view.clone()) else { return };
        let difference = view.difference(theirs);
        if difference.theirs > 0 {
            view.merge_known(theirs, difference);
            self.redirects += 1;
            self.adopt(env, group, view);
        }
    }

    fn adopt(&mut self, env: &mut Environment<'_>, group: GroupId, view: View) {
        let placement = env.shared.placement(&view);
        if let Some(coordinator) = env.transport.client_coordinator(group) {
            env.nodes[coordinator.index()].set_view(view.clone());
        }
        self.known[group.index()] = Some(KnownRing { placement, view, polled_at: env.now });
        env.notify_ring_fetched(group);
    }

    /// Chooses a reachable replica of the operation's key, according to the client's copy of the ring.
    fn replica(&mut self, env: &mut Environment<'_>, op: &PendingOperation, bits: u64) -> Option<NodeId> {
        let profile = &env.shared.config.profiles[usize::from(op.profile.0)];
        let n = usize::from(profile.n);
        let is_strict = profile.quorum == Quorum::Strict;
        let segment = env.shared.keys.segment(op.key);
        for is_refreshed in [false, true] {
            let known = self.known[op.group.index()].as_ref()?;
            let ring = &known.placement.ring;
            if env.config.groups[op.group.index()].driver.stays_local {
                return self.local_replica(env, op, Rc::clone(ring).replicas_of(segment, n as u32), bits);
            }
            let list = ring.list(segment).iter().copied().filter(|&node| is_reachable(env, &self.given_up, op, node));
            let mut reachable: SmallVec<[NodeId; 8]> = SmallVec::new();
            // Collecting into a `SmallVec` takes three times as long.
            for node in list.take(n.min(ring.max_replicas() as usize)) {
                reachable.push(node);
            }
            // A strict quorum has no stand-ins, so other nodes come only when no replica is left to try.
            if is_strict {
                let replicas = ring.replicas_of(segment, n as u32);
                let count = reachable.iter().take_while(|node| replicas.contains(node)).count();
                if reachable[..count].iter().any(|node| !op.excluded_nodes.contains(node)) {
                    reachable.truncate(count);
                }
            }
            if reachable.is_empty() {
                return None;
            }
            let untried = self.preferred_replica(env, op, reachable.iter().copied(), bits);
            if !op.excluded_nodes.is_empty() && untried.is_some() {
                return untried;
            }
            let any = untried.unwrap_or(reachable[scale_to_range(bits, reachable.len() as u64) as usize]);
            let node = match env.config.node.coordination.write_coordinator {
                _ if op.is_read() => any,
                WriteCoordinator::First => reachable[0],
                WriteCoordinator::FastestReader => {
                    op.fastest_replica.filter(|node| reachable.contains(node)).unwrap_or(any)
                }
                WriteCoordinator::AnyOfList | WriteCoordinator::Polled | WriteCoordinator::Contacted => any,
            };
            // A node that does not own the key by its own ring rejects the request, and the client refreshes its ring.
            let owns = known.view.hash() == env.nodes[node.index()].view().hash()
                || env.node_placement(node).ring.list(segment).iter().take(n).any(|&owner| owner == node);
            if owns || is_refreshed {
                return Some(node);
            }
            self.redirects += 1;
            env.nodes[node.index()].stats.misrouted += 1;
            self.refresh(env, op, bits);
        }
        unreachable!("the pass after the refresh always returns")
    }

    /// Chooses a node as Cassandra's drivers do: a replica in the client's region if possible, and otherwise any node
    /// in that region.
    fn local_replica(
        &mut self,
        env: &Environment<'_>,
        op: &PendingOperation,
        owners: &[NodeId],
        bits: u64,
    ) -> Option<NodeId> {
        let (_, region) = pool_of(env, op);
        let is_local = |node: &NodeId| region == NOWHERE || env.config.ring.nodes[node.index()].region == region;
        let reachable =
            owners.iter().copied().filter(is_local).filter(|&node| is_reachable(env, &self.given_up, op, node));
        self.preferred_replica(env, op, reachable, bits)
            .or_else(|| self.balance(env, op, None, (Pick::Random, Failover::Never), bits))
    }
}

/// The placeholder region of clients that are not located in any region.
const NOWHERE: u32 = u32::MAX;

/// Picks a random node among the `nodes` that the operation has not tried yet.
fn any_untried(op: &PendingOperation, nodes: impl Iterator<Item = NodeId>, bits: u64) -> Option<NodeId> {
    let untried: SmallVec<[NodeId; 8]> = nodes.filter(|node| !op.excluded_nodes.contains(node)).collect();
    if untried.is_empty() {
        return None;
    }
    Some(untried[scale_to_range(bits, untried.len() as u64) as usize])
}

/// The serving nodes that a client can reach in its own region. If there are none, and the client may fail over, those
/// of the nearest region that has some.
fn nearest_reachable_nodes(
    env: &Environment<'_>,
    given_up: &DownNodes,
    op: &PendingOperation,
    failover: Failover,
) -> Vec<NodeId> {
    let network = &env.transport.network;
    let client = Endpoint::client(op.session());
    let serving = (0..env.node_count as u32).map(NodeId).filter(|node| env.serving[node.index()]);
    let mut reachable: Vec<NodeId> = serving.filter(|&node| is_reachable(env, given_up, op, node)).collect();
    let mut region = network.region_of(client, op.group);
    if region.is_none() {
        return reachable;
    }

    let region_of = |node: NodeId| network.region_of(Endpoint::node(node), op.group);
    let is_served = reachable.iter().any(|&node| region_of(node) == region);
    if !is_served && failover != Failover::Never {
        let distance = |node: NodeId| network.distance(client, Endpoint::node(node), op.group);
        let nearest = reachable.iter().copied().min_by(|&a, &b| distance(a).total_cmp(&distance(b)));
        region = nearest.and_then(region_of);
    }
    reachable.retain(|&node| region_of(node) == region);
    reachable
}

fn pool_of(env: &Environment<'_>, op: &PendingOperation) -> PoolId {
    (op.group, env.transport.network.region_of(Endpoint::client(op.session()), op.group).unwrap_or(NOWHERE))
}

fn reconnect_period(env: &Environment<'_>, op: &PendingOperation) -> Option<Span> {
    env.config.groups.get(op.group.index())?.driver.reconnect
}

/// Lets a driver that compares load count a request that it gives up until the response comes, as the Java driver's
/// `InFlightHandler` does. If a node drops the request, it counts for as long as the driver would bear silence.
pub(super) fn orphan_request(env: &mut Environment<'_>, op: &PendingOperation, attempt: u16) {
    let driver = &env.config.groups[op.group.index()].driver;
    if let (ReplicaOrder::TwoChoices, Some(node)) = (driver.order, op.attempt_target(attempt))
        && driver.unresponsive_limits.max_silence > Span::ZERO
    {
        env.outstanding.mark_orphaned((op.op, attempt), node, env.now + driver.unresponsive_limits.max_silence);
    }
}

/// Whether a node would answer a client now.
fn answers(env: &Environment<'_>, op: &PendingOperation, node: NodeId) -> bool {
    let client = Endpoint::client(op.session());
    env.processes.is_up(node) && env.transport.network.reachable(client, Endpoint::node(node), op.group)
}

/// Whether the client believes that it can connect to a node. A driver that detects failures by itself goes by the
/// nodes that it has given up; other clients know the true state.
fn is_reachable(env: &Environment<'_>, given_up: &DownNodes, op: &PendingOperation, node: NodeId) -> bool {
    if env.processes.starting_nodes(env.now).any(|starting| starting == node)
        && op.group.index() < env.config.groups.len()
    {
        return false;
    }
    if reconnect_period(env, op).is_some() {
        return given_up.is_empty() || !given_up.contains(pool_of(env, op), node);
    }
    let client = Endpoint::client(op.session());
    !env.processes.is_down(node) && env.transport.network.reachable(client, Endpoint::node(node), op.group)
}

/// Counts an operation that finds no coordinator as an effect of the faults that keep its client from the candidates.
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
        if env.processes.is_down(node) && crashes.insert(env.processes.stopping_fault(node)) {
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
