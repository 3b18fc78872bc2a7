//! Builds the input of `wars::simulate` from a run configuration: leg delays, preference lists and coordinator
//! locations.
//!
//! As in the WARS model, the coordinator is the node that the client contacts, and every leg has a delay even if that
//! node is itself a replica.

use std::collections::{BTreeMap, BTreeSet};

use super::wars::{ClientClass, CoordinatorPlace, Deployment, Legs};
use crate::cluster::config::{Action, RunConfig, ScriptedKind};
use crate::kernel::ids::{Endpoint, GroupId, NodeId, SegmentId, SessionId};
use crate::kernel::map::Map;
use crate::network::{ClientSite, Leg, Network};
use crate::protocol::config::{Fanout, Hedge, NotFoundPolicy, RemoteWriteMode, WriteCoordinator};
use crate::version::Scheme;
use crate::workload::config::{Arrival, GroupConfig, LoadBalancingStrategy, OperationKind, Routing};

/// The maximum number of (coordinator, node) pairs.
const MAX_PAIRS: usize = 4_000_000;

/// The quorum parameters to predict, for one client group or all groups.
#[derive(Clone, PartialEq, Debug)]
pub struct Question {
    /// The reading group, or `None` if all groups share N, R and W.
    pub client: Option<GroupId>,
    /// Replicas of a key.
    pub n: u8,
    /// Responses that a read waits for.
    pub r: u8,
    /// Acks that a write waits for.
    pub w: u8,
}

/// The model input for a [`Question`].
#[derive(Clone, Debug)]
pub struct TrialSetup {
    /// The modelled cluster.
    pub deployment: Deployment,
    /// The highest message loss probability on any leg. The model ignores loss.
    pub loss: f64,
}

/// Returns a single question if all groups share N, R and W, otherwise one per reading group. A read-only group is
/// assumed to read the data of the first writing group, so it uses that group's W.
pub fn questions(config: &RunConfig) -> Vec<Question> {
    let profile = |group: &GroupConfig| config.node.profiles[usize::from(group.profile.0)];
    let Some(first) = config.groups.first().map(profile) else { return Vec::new() };
    let has_same_quorums = |group: &GroupConfig| {
        let quorums = profile(group);
        (quorums.n, quorums.r, quorums.w) == (first.n, first.r, first.w)
    };
    if config.groups.iter().all(has_same_quorums) {
        return vec![Question { client: None, n: first.n, r: first.r, w: first.w }];
    }
    let writer = config.groups.iter().find(|group| writes(group)).map_or(first, profile);
    let groups = config.groups.iter().enumerate().filter(|(_, group)| reads(group));
    groups
        .map(|(index, group)| {
            let quorums = profile(group);
            let w = if writes(group) { quorums.w } else { writer.w.min(quorums.n) };
            Question { client: Some(GroupId(index as u16)), n: quorums.n, r: quorums.r, w }
        })
        .collect()
}

/// Returns why WARS does not apply to `config`, if it does not. The model contacts all N replicas and accepts any R or
/// W responses.
pub(crate) fn unsupported_reason(config: &RunConfig) -> Option<&'static str> {
    let node = &config.node;
    let mut profiles = config.groups.iter().map(|group| &node.profiles[usize::from(group.profile.0)]);
    if config.groups.iter().any(|group| group.levels.is_some()) {
        Some("it assumes fixed R and W, but a client group's `levels` policy chooses them per request")
    } else if profiles.any(|profile| profile.read_level.is_some() || profile.write_level.is_some()) {
        Some(
            "it assumes that any R or W replicas form a quorum, but a consistency level determines which responses \
             count",
        )
    } else if node.reads.ask != Fanout::All {
        Some("it assumes that reads contact all N replicas, but `cluster.reads.ask` selects fewer")
    } else if config.groups.iter().any(|group| group.driver.hedge != Hedge::Never) {
        Some("it assumes that clients send each read once, but `hedge` can send a second request")
    } else if node.reads.digests {
        Some("it assumes that reads take one round trip, but `cluster.reads.digests` can add a second")
    } else if node.reads.not_found != NotFoundPolicy::Counts {
        Some("it assumes that every response counts, but `cluster.reads.not_found` treats \"not found\" differently")
    } else if node.coordination.remote_writes == RemoteWriteMode::Relayed && config.network.regions > 1 {
        Some("it assumes that writes go directly to each replica, but `cluster.coordination.remote_writes` relays them")
    } else {
        None
    }
}

/// Returns a group's operation types and their weights.
fn mix(group: &GroupConfig) -> Vec<(OperationKind, f64)> {
    match &group.arrival {
        Arrival::Trace(trace) => {
            let mut counts = BTreeMap::new();
            for row in trace.rows.iter() {
                *counts.entry(row.operation).or_default() += 1.0;
            }
            counts.into_iter().collect()
        }
        _ => group.mix.clone(),
    }
}

fn writes(group: &GroupConfig) -> bool {
    mix(group).iter().any(|(kind, _)| *kind != OperationKind::Get)
}

fn reads(group: &GroupConfig) -> bool {
    mix(group).iter().any(|(kind, _)| !matches!(kind, OperationKind::Put | OperationKind::Delete))
}

/// Builds the model input for `question`.
///
/// # Errors
/// Returns the reason if the model cannot be applied.
pub fn trial_setup(config: &RunConfig, question: &Question) -> Result<TrialSetup, String> {
    if let Some(reason) = unsupported_reason(config) {
        return Err(format!("the model does not apply because {reason}"));
    }
    let network = Network::new(&config.network, config.seed);
    let mut locations = Locations { network: &network, config, endpoints: Vec::new(), indices: Map::default() };
    // Register nodes first, so that a node's location index equals its ID.
    for node in 0..config.node_names.len() as u32 {
        locations.intern(Endpoint::node(NodeId(node)), GroupId(0));
    }
    let seats = seats(&mut locations, question);
    if seats.iter().all(|seat| seat.writes == 0.0) {
        return Err("no client sends writes".into());
    }
    if seats.iter().all(|seat| seat.reads == 0.0 && seat.follows == 0.0) {
        return Err("no client sends reads".into());
    }
    let layout = config.layout();
    let ring = layout.initial_ring(&config.ring.initial_members);
    let mut lists: BTreeMap<Vec<u32>, f64> = BTreeMap::new();
    for segment in (0..layout.segments()).map(SegmentId) {
        let list = ring.votes_of(segment, u32::from(question.n)).iter().map(|node| node.0).collect();
        *lists.entry(list).or_default() += layout.share_of(segment);
    }
    let lists: Vec<(f64, Vec<u32>)> = lists.into_iter().map(|(list, share)| (share, list)).collect();
    let n = usize::from(question.n);
    if lists.iter().any(|(_, list)| list.len() < n) {
        return Err(format!("preference lists have fewer than n = {n} nodes"));
    }
    let endpoints = locations.endpoints;
    if endpoints.len() * config.node_names.len() > MAX_PAIRS {
        return Err(format!(
            "coordinators and nodes are in too many distinct network locations ({}) for the model",
            endpoints.len()
        ));
    }
    let (legs, between) = legs(&network, config, &endpoints);
    if legs.iter().all(|legs| [&legs.write, &legs.ack, &legs.read, &legs.response].iter().all(|leg| leg.is_zero())) {
        return Err("there is no delay between coordinators and replicas; set a delay in `network`".into());
    }
    let (min_loss, loss) = loss_range(&network, &endpoints, &seats, &lists);
    if min_loss >= 1.0 {
        return Err("all messages between coordinators and replicas are lost".into());
    }
    Ok(TrialSetup { deployment: Deployment { n, legs, between, lists, seats }, loss })
}

/// Interned coordinator locations: nodes first, then clients that act as their own coordinator.
struct Locations<'a> {
    network: &'a Network,
    config: &'a RunConfig,
    endpoints: Vec<(Endpoint, GroupId)>,
    indices: Map<(Endpoint, GroupId), u32>,
}

impl Locations<'_> {
    fn intern(&mut self, endpoint: Endpoint, group: GroupId) -> u32 {
        let next = self.endpoints.len() as u32;
        let index = *self.indices.entry((endpoint, group)).or_insert(next);
        if index == next {
            self.endpoints.push((endpoint, group));
        }
        index
    }

    /// Returns the nodes that a session's load balancer chooses from when all are up.
    fn load_balancer_targets(&self, among: Option<&[NodeId]>, session: SessionId, group: GroupId) -> Vec<u32> {
        if let Some(nodes) = among {
            return nodes.iter().map(|node| node.0).collect();
        }
        let region = self.network.region_of(Endpoint::client(session), group);
        let is_local =
            |node: &&NodeId| region.is_none() || self.network.region_of(Endpoint::node(**node), group) == region;
        self.config.ring.initial_members.iter().filter(is_local).map(|node| node.0).collect()
    }
}

/// Returns the client classes for `question`: one per group and region with sessions.
fn seats(locations: &mut Locations<'_>, question: &Question) -> Vec<ClientClass> {
    let config = locations.config;
    if config.groups.is_empty() {
        return scripted_seat(config).into_iter().collect();
    }
    let is_open = config.groups.iter().all(|group| matches!(group.arrival, Arrival::Open { .. }));
    let mut seats = Vec::new();
    for (index, group) in config.groups.iter().enumerate() {
        let id = GroupId(index as u16);
        let mix = mix(group);
        let total: f64 = mix.iter().map(|(_, weight)| weight).sum();
        let share = |kinds: &[OperationKind]| {
            let matching = mix.iter().filter(|(kind, _)| kinds.contains(kind));
            matching.map(|(_, weight)| weight).sum::<f64>() / total.max(f64::MIN_POSITIVE)
        };
        // Weight groups by rate, or by session count if any group has no rate.
        let group_weight = match &group.arrival {
            Arrival::Open { rate, .. } if is_open => *rate,
            _ => f64::from(group.sessions),
        };
        use OperationKind::{Delete, Get, Put, Remove, Update, WriteThenRead};
        let mut writes = share(&[Put, Update, Remove, Delete, WriteThenRead]);
        let mut reads = share(&[Get, Update, Remove]);
        let mut follows = if writes > 0.0 { share(&[WriteThenRead]) / writes } else { 0.0 };
        let is_other = question.client.is_some_and(|client| client != id);
        if is_other {
            // Reads of other groups do not count.
            reads = 0.0;
            follows = 0.0;
        }
        writes *= group_weight;
        reads *= group_weight;
        for (session, fraction) in sessions_by_region(config, index, group) {
            let (writes_from, reads_from, is_sticky) = coordinators(locations, group, id, session);
            seats.push(ClientClass {
                writes_from,
                reads_from,
                writes: writes * fraction,
                reads: reads * fraction,
                follows,
                is_sticky,
            });
        }
    }
    // A writing group is evaluated against its own writes, because other groups may use a different W.
    let reader_group = question.client.map(|client| usize::from(client.0));
    if reader_group.is_some_and(|index| writes(&config.groups[index])) {
        let is_reader = |seat: &ClientClass| seat.reads > 0.0 || seat.follows > 0.0;
        if seats.iter().any(|seat| is_reader(seat) && seat.writes > 0.0) {
            seats.retain(is_reader);
        }
    }
    let reads: f64 = seats.iter().map(|seat| seat.reads).sum();
    if reads == 0.0 {
        // Only sessions that read their own writes count.
        for seat in &mut seats {
            seat.writes *= seat.follows;
            seat.follows = if seat.writes > 0.0 { 1.0 } else { 0.0 };
        }
    }
    seats
}

/// Derives a client class from a script's first write and first read, if both name their coordinator.
fn scripted_seat(config: &RunConfig) -> Option<ClientClass> {
    let mut operations = config.steps.iter().filter_map(|step| match &step.action {
        Action::Operation(operation) => Some(operation),
        _ => None,
    });
    let first_write = operations.clone().find(|operation| operation.kind != ScriptedKind::Get)?;
    let first_read = operations.find(|operation| operation.kind == ScriptedKind::Get)?;
    let writes_from = CoordinatorPlace::Spots(vec![first_write.via?.0]);
    let reads_from = CoordinatorPlace::Spots(vec![first_read.via?.0]);
    Some(ClientClass { writes_from, reads_from, writes: 1.0, reads: 0.0, follows: 1.0, is_sticky: false })
}

/// Returns a representative session for each region that the group occupies, with the region's fraction of the
/// sessions.
fn sessions_by_region(config: &RunConfig, index: usize, group: &GroupConfig) -> Vec<(SessionId, f64)> {
    let regions = if config.network.groups[index] == ClientSite::Spread { config.network.regions } else { 1 };
    let mut by_region: BTreeMap<u32, (SessionId, u32)> = BTreeMap::new();
    for session in group.first_session.0..group.first_session.0 + group.sessions {
        by_region.entry(session % regions).or_insert((SessionId(session), 0)).1 += 1;
    }
    by_region.into_values().map(|(session, count)| (session, f64::from(count) / f64::from(group.sessions))).collect()
}

/// Returns a group's write and read coordinators, and whether sessions are sticky.
fn coordinators(
    locations: &mut Locations<'_>,
    group: &GroupConfig,
    id: GroupId,
    session: SessionId,
) -> (CoordinatorPlace, CoordinatorPlace, bool) {
    let config = locations.config;
    match &group.routing {
        Routing::LoadBalancer { among, pick, .. } => {
            let place = CoordinatorPlace::Spots(locations.load_balancer_targets(among.as_deref(), session, id));
            (place.clone(), place, *pick == LoadBalancingStrategy::Sticky)
        }
        Routing::RingAware { .. } => (write_coordinator_place(config), CoordinatorPlace::BesideReplica, false),
        Routing::ClientDriven { .. } => {
            let at_client = CoordinatorPlace::Spots(vec![locations.intern(Endpoint::client(session), id)]);
            let coordinates_writes = config.node.versioning.scheme == Scheme::LastWriteWins;
            (if coordinates_writes { at_client.clone() } else { write_coordinator_place(config) }, at_client, false)
        }
    }
}

fn write_coordinator_place(config: &RunConfig) -> CoordinatorPlace {
    match config.node.coordination.write_coordinator {
        WriteCoordinator::First => CoordinatorPlace::BesideFirst,
        WriteCoordinator::AnyOfList
        | WriteCoordinator::Polled
        | WriteCoordinator::FastestReader
        | WriteCoordinator::Contacted => CoordinatorPlace::BesideReplica,
    }
}

/// Returns the minimum and maximum message loss probability between coordinators and replicas.
fn loss_range(
    network: &Network,
    endpoints: &[(Endpoint, GroupId)],
    seats: &[ClientClass],
    lists: &[(f64, Vec<u32>)],
) -> (f64, f64) {
    let replicas: BTreeSet<u32> = lists.iter().flat_map(|(_, list)| list.iter().copied()).collect();
    let places = seats.iter().flat_map(|seat| [&seat.writes_from, &seat.reads_from]);
    let coordinators: BTreeSet<u32> = places
        .flat_map(|place| match place {
            CoordinatorPlace::Spots(endpoints) => endpoints.clone(),
            CoordinatorPlace::BesideReplica | CoordinatorPlace::BesideFirst => replicas.iter().copied().collect(),
        })
        .collect();
    let mut extremes = (1.0f64, 0.0f64);
    for &coordinator in &coordinators {
        let (coordinator, group) = endpoints[coordinator as usize];
        for node in replicas.iter().map(|&node| Endpoint::node(NodeId(node))) {
            for loss in [network.loss(coordinator, node, group), network.loss(node, coordinator, group)] {
                extremes = (extremes.0.min(loss), extremes.1.max(loss));
            }
        }
    }
    extremes
}

/// Returns the distinct legs, and an index into them by coordinator location and node.
fn legs(network: &Network, config: &RunConfig, endpoints: &[(Endpoint, GroupId)]) -> (Vec<Legs>, Vec<Vec<u32>>) {
    let mut distinct = Vec::new();
    let mut index_by_paths = BTreeMap::new();
    let mut index = |coordinator: Endpoint, node: Endpoint, group: GroupId| {
        let outbound = network.path(coordinator, node, group);
        let inbound = network.path(node, coordinator, group);
        let next = distinct.len() as u32;
        let index = *index_by_paths.entry((outbound.clone(), inbound.clone())).or_insert(next);
        if index == next {
            distinct.push(Legs {
                write: network.sampler(&outbound, Leg::WriteRequest),
                ack: network.sampler(&inbound, Leg::WriteAck),
                read: network.sampler(&outbound, Leg::ReadRequest),
                response: network.sampler(&inbound, Leg::ReadResponse),
            });
        }
        index
    };
    let nodes = || (0..config.node_names.len() as u32).map(|node| Endpoint::node(NodeId(node)));
    let between = endpoints
        .iter()
        .map(|&(coordinator, group)| nodes().map(|node| index(coordinator, node, group)).collect())
        .collect();
    (distinct, between)
}
