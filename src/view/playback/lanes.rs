//! Orders the lanes of a run from top to bottom: clients lie near their coordinators, and each side of a cut stays
//! together.

use std::collections::BTreeMap;

use serde_json::{Value as Json, json};

use crate::cluster::config::{Action, Fault, RunConfig};
use crate::kernel::ids::{Endpoint, GroupId, NodeId, SessionId};
use crate::kernel::sort;
use crate::network::{CutSpec, EndpointSet, Site};
use crate::trace::recording::Operation;
use crate::workload::config::{GroupConfig, Routing};
use dynamo_sim_data::narration::names::TraceFormatter;

/// Up to this total number of sessions, each session has its own lane. With more, each client group has one lane.
const SESSION_LANES_MAX: u32 = 6;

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
    of_nodes: Vec<i64>,
    apart: bool,
}

impl<'a> Lanes<'a> {
    pub fn new(config: &'a RunConfig, operations: &[Operation]) -> Lanes<'a> {
        let sessions: u32 = config.groups.iter().map(|group| group.sessions).sum();
        let apart = sessions <= SESSION_LANES_MAX && !config.groups.iter().any(shares_a_lane);
        let mut lanes =
            Lanes { config, order: Vec::new(), lane_by_owner: BTreeMap::new(), of_nodes: Vec::new(), apart };

        let mut nodes: Vec<NodeId> = (0..config.node_names.len() as u32).map(NodeId).collect();
        let sides = first_cut(config).map(|cut| lanes.sides(cut)).unwrap_or_default();
        // Nodes on neither side of the cut go between the first side and the others.
        let side = |node: NodeId| match sides.iter().position(|side| side.contains(&LaneOwner::Node(node))) {
            Some(0) => 0,
            Some(side) => side + 1,
            None => 1,
        };
        sort::by_key(&mut nodes, |node| (config.network.nodes[node.index()].region, side(*node), *node));
        let mut positions = vec![0; nodes.len()];
        for (position, node) in nodes.iter().enumerate() {
            positions[node.index()] = position;
        }

        let mut served: BTreeMap<LaneOwner, BTreeMap<usize, usize>> = BTreeMap::new();
        for operation in operations {
            let by = operation.coordinator.and_then(|by| positions.get(by.index()).copied());
            let counts = served.entry(lanes.clients(operation.group, operation.session)).or_default();
            if let Some(by) = by {
                *counts.entry(by).or_default() += 1;
            }
        }
        let mut clients: Vec<(usize, LaneOwner)> =
            served.iter().map(|(who, counts)| (usual_coordinator(counts), *who)).collect();
        sort::ascending(&mut clients);
        // Lanes of several sessions go above all nodes, as do clients whose coordinator is in the upper half.
        let mut above = Vec::new();
        let mut below = Vec::new();
        for (coordinator, client) in clients {
            if lanes.count(client) > 1 || 2 * coordinator < nodes.len() {
                above.push(client);
            } else {
                below.push(client);
            }
        }

        lanes.order = above.into_iter().chain(nodes.into_iter().map(LaneOwner::Node)).chain(below).collect();
        lanes.lane_by_owner = lanes.order.iter().enumerate().map(|(position, who)| (*who, position as i64)).collect();
        lanes.of_nodes =
            (0..positions.len() as u32).map(|node| lanes.lane_by_owner[&LaneOwner::Node(NodeId(node))]).collect();
        lanes
    }

    fn clients(&self, group: GroupId, session: SessionId) -> LaneOwner {
        match self.config.groups.get(group.index()) {
            Some(of) if !self.apart => LaneOwner::Clients(group, of.first_session),
            _ => LaneOwner::Clients(group, session),
        }
    }

    fn count(&self, who: LaneOwner) -> u32 {
        match who {
            LaneOwner::Clients(group, _) if !self.apart => {
                self.config.groups.get(group.index()).map_or(1, |group| group.sessions)
            }
            _ => 1,
        }
    }

    /// The lane of a node. A coordinator that is embedded in clients is on the lane of those clients.
    pub fn node(&self, node: NodeId) -> i64 {
        let Some(hidden) = node.index().checked_sub(self.config.node_names.len()) else {
            return self.of_nodes[node.index()];
        };
        let carries = |(_, routing): &(usize, &Routing)| matches!(routing, Routing::ClientDriven { .. });
        let routings = self.config.groups.iter().map(|group| &group.routing).enumerate();
        let group = routings.filter(carries).nth(hidden).map(|(group, _)| GroupId(group as u16));
        let lane = group.and_then(|group| {
            self.order.iter().position(|who| matches!(who, LaneOwner::Clients(of, _) if *of == group))
        });
        lane.unwrap_or(0) as i64
    }

    pub fn session(&self, session: SessionId) -> i64 {
        let groups = &self.config.groups;
        let group = groups.partition_point(|group| group.first_session.0 + group.sessions <= session.0);
        let after = groups.last().map_or(0, |group| group.first_session.0 + group.sessions);
        let group = if group < groups.len() { group } else { groups.len() + (session.0 - after) as usize };
        let who = self.clients(GroupId(group as u16), session);
        self.lane_by_owner.get(&who).copied().unwrap_or(0)
    }

    pub fn end(&self, end: Endpoint) -> i64 {
        match (end.as_node(), end.as_client()) {
            (Some(node), _) => self.node(node),
            (None, Some(session)) => self.session(session),
            (None, None) => unreachable!("an end is a node or a client"),
        }
    }

    /// The lanes of each side of a cut.
    pub fn cut(&self, cut: &CutSpec) -> Vec<Vec<i64>> {
        let lane = |who: &LaneOwner| self.lane_by_owner.get(who).copied();
        self.sides(cut).iter().map(|side| side.iter().filter_map(lane).collect()).collect()
    }

    fn sides(&self, cut: &CutSpec) -> Vec<Vec<LaneOwner>> {
        match cut {
            CutSpec::Between(sets) => sets.iter().map(|set| self.members(set)).collect(),
            CutSpec::OneWay { from, to } => vec![self.members(from), self.members(to)],
        }
    }

    fn members(&self, set: &EndpointSet) -> Vec<LaneOwner> {
        let network = &self.config.network;
        let nodes = (0..self.config.node_names.len()).filter(|node| {
            set.nodes.contains(&NodeId(*node as u32)) || set.regions.contains(&network.nodes[*node].region)
        });
        let is_there = |group: GroupId| {
            let region = match network.groups.get(group.index()) {
                Some(Site::Region(region)) => Some(*region),
                Some(Site::Rack(rack)) => Some(rack.region),
                _ => None,
            };
            set.groups.contains(&group) || region.is_some_and(|region| set.regions.contains(&region))
        };
        let clients = self.order.iter().filter(|who| matches!(who, LaneOwner::Clients(group, _) if is_there(*group)));
        nodes.map(|node| LaneOwner::Node(NodeId(node as u32))).chain(clients.copied()).collect()
    }

    /// The description of each lane as JSON for the page.
    pub fn described(&self) -> Json {
        let names = TraceFormatter { config: self.config };
        let regions = &self.config.region_names;
        let describe = |who: &LaneOwner| match *who {
            LaneOwner::Node(node) => {
                let region = self.config.network.nodes[node.index()].region as usize;
                let region = if regions.len() > 1 { regions.get(region) } else { None };
                json!({ "name": names.node(node), "node": node.0, "region": region })
            }
            LaneOwner::Clients(group, session) => {
                let of = self.config.groups.get(group.index());
                let is_apart = self.apart && of.is_none_or(|of| of.sessions > 1);
                let name = match of {
                    Some(of) if !is_apart => of.name.clone(),
                    _ => names.session(session),
                };
                json!({ "name": name, "count": self.count(*who) })
            }
        };
        self.order.iter().map(describe).collect()
    }
}

/// The cut by whose sides the lanes are ordered.
fn first_cut(config: &RunConfig) -> Option<&CutSpec> {
    config.steps.iter().find_map(|step| match &step.action {
        Action::Fault(Fault::Cut(cuts)) => cuts.first(),
        _ => None,
    })
}

/// With client-driven routing, all sessions of a group share one embedded coordinator, and therefore one lane.
fn shares_a_lane(group: &GroupConfig) -> bool {
    group.sessions > 1 && matches!(group.routing, Routing::ClientDriven { .. })
}

/// The position of the node that coordinated most requests. `counts` are by position.
fn usual_coordinator(counts: &BTreeMap<usize, usize>) -> usize {
    let most = counts.iter().max_by_key(|(position, count)| (**count, usize::MAX - **position));
    most.map_or(0, |(position, _)| *position)
}
