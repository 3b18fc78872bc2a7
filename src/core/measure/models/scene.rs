//! The setup of WARS trials: legs, positions and coordinators from the configuration of a run.
//!
//! As in the model, a coordinator is at the node that a client contacts, and all its legs take time even if that node
//! is a replica itself.

use std::collections::{BTreeMap, BTreeSet};

use super::wars::{CoordinatorPlace, Deployment, Legs, Seat};
use crate::cluster::config::{Action, RunConfig, ScriptedKind};
use crate::kernel::ids::{Endpoint, GroupId, NodeId, SegmentId, SessionId};
use crate::kernel::map::Map;
use crate::network::{Leg, Network, Site};
use crate::protocol::config::WriteCoordinator;
use crate::protocol::config::{Fanout, Hedge, NotFoundPolicy, RemoteWriteMode};
use crate::version::Scheme;
use crate::workload::config::{Arrival, GroupConfig, OperationKind, Pick, Routing};

/// The maximum number of pairs of a coordinator and a node.
const PAIRS_MAX: usize = 4_000_000;

/// The trials of a group of clients, or of all groups.
#[derive(Clone, PartialEq, Debug)]
pub struct Question {
    /// The group that reads; `None`: all groups have one N, R and W.
    pub client: Option<GroupId>,
    /// Replicas of a key.
    pub n: u8,
    /// Responses that a read waits for.
    pub r: u8,
    /// Acks that a write waits for.
    pub w: u8,
}

/// The trials of a question.
#[derive(Clone, Debug)]
pub struct TrialSetup {
    /// The cluster of the trials.
    pub deployment: Deployment,
    /// The greatest chance that a message of the four legs is lost: the model loses none.
    pub loss: f64,
}

/// One question if all groups have the same N, R and W, else one for each group that reads. A group that does not
/// write reads what the first group that does has written, with that one's W.
pub fn questions(config: &RunConfig) -> Vec<Question> {
    let profile = |group: &GroupConfig| config.node.profiles[usize::from(group.profile.0)];
    let Some(first) = config.groups.first().map(profile) else { return Vec::new() };
    let alike = |group: &GroupConfig| {
        let quorums = profile(group);
        (quorums.n, quorums.r, quorums.w) == (first.n, first.r, first.w)
    };
    if config.groups.iter().all(alike) {
        return vec![Question { client: None, n: first.n, r: first.r, w: first.w }];
    }
    let writer = config.groups.iter().find(|group| writes(group)).map_or(first, profile);
    let groups = config.groups.iter().enumerate().filter(|(_, group)| reads(group));
    groups
        .map(|(number, group)| {
            let quorums = profile(group);
            let w = if writes(group) { quorums.w } else { writer.w.min(quorums.n) };
            Question { client: Some(GroupId(number as u16)), n: quorums.n, r: quorums.r, w }
        })
        .collect()
}

/// What the WARS model, in which all N replicas are asked and any R or W of them suffice, has no place for.
pub fn unsupported_reason(config: &RunConfig) -> Option<&'static str> {
    let node = &config.node;
    let mut profiles = config.groups.iter().map(|group| &node.profiles[usize::from(group.profile.0)]);
    if config.groups.iter().any(|group| group.levels.is_some()) {
        Some("its R and W are fixed, and here a policy chooses them")
    } else if profiles.any(|profile| profile.read_level.is_some() || profile.write_level.is_some()) {
        Some("it waits for any R or W replicas, and here a level says whose responses count")
    } else if node.reads.ask != Fanout::All {
        Some("its reads ask all N replicas, and here `cluster.reads.ask` has them ask fewer")
    } else if config.groups.iter().any(|group| group.driver.hedge != Hedge::Never) {
        Some("its clients send each read once, and here their `hedge` sends a second")
    } else if node.reads.digests {
        Some("its reads take one round, and here `cluster.reads.digests` can add a second")
    } else if node.reads.not_found != NotFoundPolicy::Counts {
        Some("it counts every response, and here `cluster.reads.not_found` does not")
    } else if node.coordination.remote_writes == RemoteWriteMode::Relayed && config.network.regions > 1 {
        Some("its writes go to each replica directly, and here `cluster.coordination.remote_writes` relays them")
    } else {
        None
    }
}

/// Operations of a group and their weights.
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

/// The trials of a question.
///
/// # Errors
/// Why there are none.
pub fn trial_setup(config: &RunConfig, question: &Question) -> Result<TrialSetup, String> {
    if let Some(reason) = unsupported_reason(config) {
        return Err(format!("the model does not apply: {reason}"));
    }
    let network = Network::new(&config.network, config.seed);
    let mut places = Places { network: &network, config, spots: Vec::new(), numbers: Map::default() };
    // A node's spot has its number.
    for node in 0..config.node_names.len() as u32 {
        places.spot(Endpoint::node(NodeId(node)), GroupId(0));
    }
    let seats = seats(&mut places, question);
    if seats.iter().all(|seat| seat.writes == 0.0) {
        return Err("no client writes".into());
    }
    if seats.iter().all(|seat| seat.reads == 0.0 && seat.follows == 0.0) {
        return Err("no client reads".into());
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
    let spots = places.spots;
    if spots.len() * config.node_names.len() > PAIRS_MAX {
        return Err(format!("too many distinct locations of coordinators and nodes ({})", spots.len()));
    }
    let (legs, between) = legs(&network, config, &spots);
    if legs.iter().all(|legs| [&legs.write, &legs.ack, &legs.read, &legs.response].iter().all(|leg| leg.is_zero())) {
        return Err("there is no delay between coordinators and replicas – give `network` a delay".into());
    }
    let (least, loss) = losses(&network, &spots, &seats, &lists);
    if least >= 1.0 {
        return Err("all messages between coordinators and replicas are lost".into());
    }
    Ok(TrialSetup { deployment: Deployment { n, legs, between, lists, seats }, loss })
}

/// The possible positions of coordinators: nodes, then clients that coordinate themselves.
struct Places<'a> {
    network: &'a Network,
    config: &'a RunConfig,
    spots: Vec<(Endpoint, GroupId)>,
    numbers: Map<(Endpoint, GroupId), u32>,
}

impl Places<'_> {
    fn spot(&mut self, end: Endpoint, group: GroupId) -> u32 {
        let next = self.spots.len() as u32;
        let number = *self.numbers.entry((end, group)).or_insert(next);
        if number == next {
            self.spots.push((end, group));
        }
        number
    }

    /// The nodes of a load balancer for a session, if all are up.
    fn balanced(&self, among: Option<&[NodeId]>, session: SessionId, group: GroupId) -> Vec<u32> {
        if let Some(nodes) = among {
            return nodes.iter().map(|node| node.0).collect();
        }
        let region = self.network.region_of(Endpoint::client(session), group);
        let is_near =
            |node: &&NodeId| region.is_none() || self.network.region_of(Endpoint::node(**node), group) == region;
        self.config.ring.initial_members.iter().filter(is_near).map(|node| node.0).collect()
    }
}

/// The clients that a question is about: each group, in each region where it has sessions.
fn seats(places: &mut Places<'_>, question: &Question) -> Vec<Seat> {
    let config = places.config;
    if config.groups.is_empty() {
        return scripted_seat(config).into_iter().collect();
    }
    let is_open = config.groups.iter().all(|group| matches!(group.arrival, Arrival::Open { .. }));
    let mut seats = Vec::new();
    for (number, group) in config.groups.iter().enumerate() {
        let id = GroupId(number as u16);
        let mix = mix(group);
        let total: f64 = mix.iter().map(|(_, weight)| weight).sum();
        let share = |kinds: &[OperationKind]| {
            let of_kinds = mix.iter().filter(|(kind, _)| kinds.contains(kind));
            of_kinds.map(|(_, weight)| weight).sum::<f64>() / total.max(f64::MIN_POSITIVE)
        };
        // The weight of a group: its rate, or its number of sessions if some group has no rate.
        let busy = match &group.arrival {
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
        writes *= busy;
        reads *= busy;
        for (session, part) in sessions_by_place(config, number, group) {
            let (writes_from, reads_from, is_sticky) = coordinators(places, group, id, session);
            seats.push(Seat {
                writes_from,
                reads_from,
                writes: writes * part,
                reads: reads * part,
                follows,
                is_sticky,
            });
        }
    }
    // A group that writes reads its own writes, since others have another W.
    let asked = question.client.map(|client| usize::from(client.0));
    if asked.is_some_and(|index| writes(&config.groups[index])) {
        let is_own = |seat: &Seat| seat.reads > 0.0 || seat.follows > 0.0;
        if seats.iter().any(|seat| is_own(seat) && seat.writes > 0.0) {
            seats.retain(is_own);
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

/// The first write and the first read of a script, if it says which nodes they go to.
fn scripted_seat(config: &RunConfig) -> Option<Seat> {
    let mut operations = config.steps.iter().filter_map(|step| match &step.action {
        Action::Operation(operation) => Some(operation),
        _ => None,
    });
    let first_write = operations.clone().find(|operation| operation.kind != ScriptedKind::Get)?;
    let first_read = operations.find(|operation| operation.kind == ScriptedKind::Get)?;
    let writes_from = CoordinatorPlace::Spots(vec![first_write.via?.0]);
    let reads_from = CoordinatorPlace::Spots(vec![first_read.via?.0]);
    Some(Seat { writes_from, reads_from, writes: 1.0, reads: 0.0, follows: 1.0, is_sticky: false })
}

/// A session of the group for each region in which it has any, and its share of them.
fn sessions_by_place(config: &RunConfig, number: usize, group: &GroupConfig) -> Vec<(SessionId, f64)> {
    let regions = if config.network.groups[number] == Site::Spread { config.network.regions } else { 1 };
    let mut places: BTreeMap<u32, (SessionId, u32)> = BTreeMap::new();
    for session in group.first_session.0..group.first_session.0 + group.sessions {
        places.entry(session % regions).or_insert((SessionId(session), 0)).1 += 1;
    }
    places.into_values().map(|(session, count)| (session, f64::from(count) / f64::from(group.sessions))).collect()
}

/// The coordinators of a group's writes and reads, and whether a session always uses the same one.
fn coordinators(
    places: &mut Places<'_>,
    group: &GroupConfig,
    id: GroupId,
    session: SessionId,
) -> (CoordinatorPlace, CoordinatorPlace, bool) {
    let config = places.config;
    match &group.routing {
        Routing::LoadBalancer { among, pick, .. } => {
            let lead = CoordinatorPlace::Spots(places.balanced(among.as_deref(), session, id));
            (lead.clone(), lead, *pick == Pick::Sticky)
        }
        Routing::RingAware { .. } => (beside(config), CoordinatorPlace::BesideReplica, false),
        Routing::ClientDriven { .. } => {
            let at_client = CoordinatorPlace::Spots(vec![places.spot(Endpoint::client(session), id)]);
            let leads_writes = config.node.versioning.scheme == Scheme::LastWriteWins;
            (if leads_writes { at_client.clone() } else { beside(config) }, at_client, false)
        }
    }
}

fn beside(config: &RunConfig) -> CoordinatorPlace {
    match config.node.coordination.write_coordinator {
        WriteCoordinator::First => CoordinatorPlace::BesideFirst,
        WriteCoordinator::AnyOfList
        | WriteCoordinator::Polled
        | WriteCoordinator::FastestReader
        | WriteCoordinator::Contacted => CoordinatorPlace::BesideReplica,
    }
}

/// The least and the greatest chance that a message between a coordinator and a replica is lost.
fn losses(network: &Network, spots: &[(Endpoint, GroupId)], seats: &[Seat], lists: &[(f64, Vec<u32>)]) -> (f64, f64) {
    let replicas: BTreeSet<u32> = lists.iter().flat_map(|(_, list)| list.iter().copied()).collect();
    let leads = seats.iter().flat_map(|seat| [&seat.writes_from, &seat.reads_from]);
    let coordinators: BTreeSet<u32> = leads
        .flat_map(|lead| match lead {
            CoordinatorPlace::Spots(spots) => spots.clone(),
            CoordinatorPlace::BesideReplica | CoordinatorPlace::BesideFirst => replicas.iter().copied().collect(),
        })
        .collect();
    let mut extremes = (1.0f64, 0.0f64);
    for &spot in &coordinators {
        let (spot, group) = spots[spot as usize];
        for node in replicas.iter().map(|&node| Endpoint::node(NodeId(node))) {
            for loss in [network.loss(spot, node, group), network.loss(node, spot, group)] {
                extremes = (extremes.0.min(loss), extremes.1.max(loss));
            }
        }
    }
    extremes
}

/// The distinct legs, and their numbers by spot and node.
fn legs(network: &Network, config: &RunConfig, spots: &[(Endpoint, GroupId)]) -> (Vec<Legs>, Vec<Vec<u32>>) {
    let mut all = Vec::new();
    let mut known = BTreeMap::new();
    let mut number = |spot: Endpoint, node: Endpoint, group: GroupId| {
        let there = network.path(spot, node, group);
        let back = network.path(node, spot, group);
        let next = all.len() as u32;
        let number = *known.entry((there.clone(), back.clone())).or_insert(next);
        if number == next {
            all.push(Legs {
                write: network.sampler(&there, Leg::WriteRequest),
                ack: network.sampler(&back, Leg::WriteAck),
                read: network.sampler(&there, Leg::ReadRequest),
                response: network.sampler(&back, Leg::ReadResponse),
            });
        }
        number
    };
    let nodes = || (0..config.node_names.len() as u32).map(|node| Endpoint::node(NodeId(node)));
    let between = spots.iter().map(|&(spot, group)| nodes().map(|node| number(spot, node, group)).collect()).collect();
    (all, between)
}
