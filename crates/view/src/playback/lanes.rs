//! Orders the lanes of a run from top to bottom, so that clients are near their coordinators and each side of a network
//! partition stays together.

use std::collections::BTreeMap;

use dynamo_sim_core::cluster::{Action, Fault, RunConfig};
use dynamo_sim_core::kernel::{Endpoint, GroupId, NodeId, SessionId};
use dynamo_sim_core::network::{ClientSite, EndpointSet, PartitionSpec};
use dynamo_sim_core::workload::{GroupConfig, Routing};
use dynamo_sim_data::narration::TraceFormatter;
use dynamo_sim_trace::recording::Operation;
use serde_json::{Value as Json, json};

/// Up to this total number of sessions, each session has its own lane. With more, each client group has one lane.
const MAX_SESSION_LANES: u32 = 6;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum LaneOwner {
    Node(NodeId),
    /// A single session, or a whole group represented by its first session.
    Clients(GroupId, SessionId),
}

/// The assignment of nodes and clients to lanes.
#[derive(Debug)]
pub(super) struct Lanes<'a> {
    config: &'a RunConfig,
    order: Vec<LaneOwner>,
    lane_by_owner: BTreeMap<LaneOwner, i64>,
    /// The lane of each node, cached because every message needs two look-ups.
    node_lanes: Vec<i64>,
    /// Whether each session has its own lane.
    has_session_lanes: bool,
}

impl<'a> Lanes<'a> {
    pub(super) fn new(config: &'a RunConfig, operations: &[Operation]) -> Lanes<'a> {
        let sessions: u32 = config.groups.iter().map(|group| group.sessions).sum();
        let has_session_lanes = sessions <= MAX_SESSION_LANES && !config.groups.iter().any(needs_shared_lane);
        let mut lanes = Lanes {
            config,
            order: Vec::new(),
            lane_by_owner: BTreeMap::new(),
            node_lanes: Vec::new(),
            has_session_lanes,
        };

        let mut nodes: Vec<NodeId> = (0..config.node_names.len() as u32).map(NodeId).collect();
        let sides = first_cut(config).map(|cut| lanes.sides(cut)).unwrap_or_default();
        // Nodes on neither side of the partition go between the first side and the others.
        let side = |node: NodeId| match sides.iter().position(|side| side.contains(&LaneOwner::Node(node))) {
            Some(0) => 0,
            Some(side) => side + 1,
            None => 1,
        };
        nodes.sort_by_key(|node| (config.network.nodes[node.index()].region, side(*node), *node));
        let mut positions = vec![0; nodes.len()];
        for (position, node) in nodes.iter().enumerate() {
            positions[node.index()] = position;
        }

        let mut request_counts: BTreeMap<LaneOwner, BTreeMap<usize, usize>> = BTreeMap::new();
        for operation in operations {
            let coordinator_position = operation.coordinator.and_then(|node| positions.get(node.index()).copied());
            let counts = request_counts.entry(lanes.client_owner(operation.group, operation.session)).or_default();
            if let Some(coordinator_position) = coordinator_position {
                *counts.entry(coordinator_position).or_default() += 1;
            }
        }
        let mut clients: Vec<(usize, LaneOwner)> =
            request_counts.iter().map(|(owner, counts)| (most_frequent_coordinator(counts), *owner)).collect();
        clients.sort();
        // Lanes of several sessions go above all nodes, as do clients whose coordinator is in the upper half.
        let mut above = Vec::new();
        let mut below = Vec::new();
        for (coordinator, client) in clients {
            if lanes.session_count(client) > 1 || 2 * coordinator < nodes.len() {
                above.push(client);
            } else {
                below.push(client);
            }
        }

        lanes.order = above.into_iter().chain(nodes.into_iter().map(LaneOwner::Node)).chain(below).collect();
        lanes.lane_by_owner =
            lanes.order.iter().enumerate().map(|(position, owner)| (*owner, position as i64)).collect();
        lanes.node_lanes =
            (0..positions.len() as u32).map(|node| lanes.lane_by_owner[&LaneOwner::Node(NodeId(node))]).collect();
        lanes
    }

    fn client_owner(&self, group: GroupId, session: SessionId) -> LaneOwner {
        match self.config.groups.get(group.index()) {
            Some(config) if !self.has_session_lanes => LaneOwner::Clients(group, config.first_session),
            _ => LaneOwner::Clients(group, session),
        }
    }

    fn session_count(&self, owner: LaneOwner) -> u32 {
        match owner {
            LaneOwner::Clients(group, _) if !self.has_session_lanes => {
                self.config.groups.get(group.index()).map_or(1, |group| group.sessions)
            }
            _ => 1,
        }
    }

    /// Returns the lane of a node. A coordinator that is embedded in clients is on the lane of those clients.
    pub(super) fn node_lane(&self, node: NodeId) -> i64 {
        let Some(embedded_index) = node.index().checked_sub(self.config.node_names.len()) else {
            return self.node_lanes[node.index()];
        };
        let embeds_coordinator = |(_, routing): &(usize, &Routing)| matches!(routing, Routing::ClientDriven { .. });
        let routings = self.config.groups.iter().map(|group| &group.routing).enumerate();
        let group = routings.filter(embeds_coordinator).nth(embedded_index).map(|(group, _)| GroupId(group as u16));
        let lane = group.and_then(|group| {
            self.order
                .iter()
                .position(|owner| matches!(owner, LaneOwner::Clients(lane_group, _) if *lane_group == group))
        });
        lane.unwrap_or(0) as i64
    }

    pub(super) fn session_lane(&self, session: SessionId) -> i64 {
        let groups = &self.config.groups;
        let group = groups.partition_point(|group| group.first_session.0 + group.sessions <= session.0);
        let session_count = groups.last().map_or(0, |group| group.first_session.0 + group.sessions);
        let group = if group < groups.len() { group } else { groups.len() + (session.0 - session_count) as usize };
        let owner = self.client_owner(GroupId(group as u16), session);
        self.lane_by_owner.get(&owner).copied().unwrap_or(0)
    }

    pub(super) fn endpoint_lane(&self, endpoint: Endpoint) -> i64 {
        match (endpoint.as_node(), endpoint.as_client()) {
            (Some(node), _) => self.node_lane(node),
            (None, Some(session)) => self.session_lane(session),
            (None, None) => unreachable!("an end is a node or a client"),
        }
    }

    /// Returns the lanes on each side of a network partition.
    pub(super) fn partition_lanes(&self, cut: &PartitionSpec) -> Vec<Vec<i64>> {
        let lane = |owner: &LaneOwner| self.lane_by_owner.get(owner).copied();
        self.sides(cut).iter().map(|side| side.iter().filter_map(lane).collect()).collect()
    }

    fn sides(&self, cut: &PartitionSpec) -> Vec<Vec<LaneOwner>> {
        match cut {
            PartitionSpec::Between(sets) => sets.iter().map(|set| self.members(set)).collect(),
            PartitionSpec::OneWay { from, to } => vec![self.members(from), self.members(to)],
        }
    }

    fn members(&self, set: &EndpointSet) -> Vec<LaneOwner> {
        let network = &self.config.network;
        let nodes = (0..self.config.node_names.len()).filter(|node| {
            set.nodes.contains(&NodeId(*node as u32)) || set.regions.contains(&network.nodes[*node].region)
        });
        let is_member = |group: GroupId| {
            let region = match network.groups.get(group.index()) {
                Some(ClientSite::Region(region)) => Some(*region),
                Some(ClientSite::Rack(rack)) => Some(rack.region),
                _ => None,
            };
            set.groups.contains(&group) || region.is_some_and(|region| set.regions.contains(&region))
        };
        let clients =
            self.order.iter().filter(|owner| matches!(owner, LaneOwner::Clients(group, _) if is_member(*group)));
        nodes.map(|node| LaneOwner::Node(NodeId(node as u32))).chain(clients.copied()).collect()
    }

    /// Encodes the description of each lane for the page.
    pub(super) fn encode(&self) -> Json {
        let names = TraceFormatter { config: self.config };
        let regions = &self.config.region_names;
        let describe = |owner: &LaneOwner| match *owner {
            LaneOwner::Node(node) => {
                let region = self.config.network.nodes[node.index()].region as usize;
                let region = if regions.len() > 1 { regions.get(region) } else { None };
                json!({ "name": names.node(node), "node": node.0, "region": region })
            }
            LaneOwner::Clients(group, session) => {
                let config = self.config.groups.get(group.index());
                let names_session = self.has_session_lanes && config.is_none_or(|config| config.sessions > 1);
                let name = match config {
                    Some(config) if !names_session => config.name.clone(),
                    _ => names.session(session),
                };
                json!({ "name": name, "count": self.session_count(*owner) })
            }
        };
        self.order.iter().map(describe).collect()
    }
}

/// Returns the first network partition in the script, whose sides determine the order of the lanes.
fn first_cut(config: &RunConfig) -> Option<&PartitionSpec> {
    config.steps.iter().find_map(|step| match &step.action {
        Action::Fault(Fault::Cut(cuts)) => cuts.first(),
        _ => None,
    })
}

/// With client-driven routing, all sessions of a group share one embedded coordinator, and therefore one lane.
fn needs_shared_lane(group: &GroupConfig) -> bool {
    group.sessions > 1 && matches!(group.routing, Routing::ClientDriven { .. })
}

/// Returns the position of the node that coordinated most requests. `counts` is keyed by position.
fn most_frequent_coordinator(counts: &BTreeMap<usize, usize>) -> usize {
    let busiest = counts.iter().max_by_key(|(position, count)| (**count, usize::MAX - **position));
    busiest.map_or(0, |(position, _)| *position)
}
