//! The topology: regions, racks, nodes and client sites, and the shortest routes between regions.
//!
//! The topology is a petgraph graph, built once and compiled into lookup tables by `path_table`. Nodes belong to racks
//! and racks to regions, and regions are joined by links with delays. Regions without a direct link use the route with
//! the lowest mean delay, so a WAN can be a few edges or a full matrix. Faults are handled by `faults`.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};

use petgraph::Direction::Incoming;
use petgraph::graph::{Graph, NodeIndex};
use petgraph::visit::EdgeRef;

use super::config::{ClientSite, Config, Delay, EndpointSet, LinkRule, NodePlace};
use super::leg::Leg;
use crate::kernel::dist::Dist;
use crate::kernel::ids::NodeId;

/// A vertex of the graph.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Vertex {
    /// A region, by index.
    Region(u32),
    /// A rack of a region.
    Rack { region: u32, rack: u32 },
    /// A node, by index.
    Node(u32),
    /// A client group, by index.
    Site(u16),
}

/// An edge of the graph.
#[derive(Clone, PartialEq, Debug)]
pub enum Edge {
    /// Membership of a node in its rack, of a rack or client site in its region. No delay.
    Member,
    /// A directed link between two regions.
    Wire {
        /// Index into [`Topology::delays`].
        delay: usize,
        /// The edge weight: the mean delay over all legs, in nanoseconds.
        mean_ns: u64,
    },
}

/// The properties of the link between two regions, or within one.
#[derive(Clone, Debug, Default)]
pub(super) struct RegionLink {
    /// Index into [`Topology::delays`]; `None` if the regions are not directly connected.
    pub delay: Option<usize>,
    /// Whether a link rule set the delay.
    pub has_explicit_delay: bool,
    pub loss: Option<f64>,
    pub duplicate: Option<f64>,
    pub bandwidth: Option<f64>,
    pub fifo: Option<bool>,
}

/// The network graph, with its edge delays and precomputed routes.
#[derive(Clone, Debug)]
pub struct Topology {
    /// The graph. `Edge::Wire` edges join only regions.
    pub graph: Graph<Vertex, Edge>,
    pub delays: Vec<Delay>,
    /// The mean of each delay over all legs, in nanoseconds.
    means: Vec<u64>,
    regions: usize,
    region_links: Vec<RegionLink>,
    /// The regions on the route of each ordered pair, both ends included; empty if there is no route.
    routes: Vec<Vec<u32>>,
}

/// Indices of the default delays in [`Topology::delays`].
pub(super) const WITHIN_REGION_DELAY: usize = 0;
pub(super) const WITHIN_RACK_DELAY: usize = 1;
pub(super) const CLIENT_DELAY: usize = 2;

impl Topology {
    /// Builds the graph of a configuration and finds the shortest routes.
    ///
    /// # Panics
    /// Panics if the configuration refers to something that does not exist, which `check` reports earlier.
    pub fn new(config: &Config) -> Topology {
        let mut delays = vec![
            config.within_region.clone(),
            config.within_rack.clone().unwrap_or_else(|| config.within_region.clone()),
            config.client.clone().unwrap_or_else(|| config.within_region.clone()),
        ];
        let regions = config.regions as usize;
        let region_links = build_region_links(config, &mut delays);
        let means: Vec<u64> = delays.iter().map(mean_ns).collect();

        let mut graph = Graph::new();
        // Add regions first, so that vertex indices equal region indices.
        for region in 0..config.regions {
            graph.add_node(Vertex::Region(region));
        }
        add_members(config, &mut graph);
        for from in 0..regions {
            for to in 0..regions {
                if from != to
                    && let Some(delay) = region_links[from * regions + to].delay
                {
                    let edge = Edge::Wire { delay, mean_ns: means[delay] };
                    graph.add_edge(NodeIndex::new(from), NodeIndex::new(to), edge);
                }
            }
        }
        let mut topology = Topology { graph, delays, means, regions, region_links, routes: Vec::new() };
        topology.find_routes();
        topology
    }

    /// Returns the regions on the route, including `from` and `to`; empty if there is no route.
    pub fn route(&self, from: u32, to: u32) -> &[u32] {
        &self.routes[from as usize * self.regions + to as usize]
    }

    /// Returns the ordered region pairs that have no route.
    pub(crate) fn unrouted(&self) -> Vec<(u32, u32)> {
        let pairs = (0..self.regions as u32).flat_map(|from| (0..self.regions as u32).map(move |to| (from, to)));
        pairs.filter(|&(from, to)| self.route(from, to).is_empty()).collect()
    }

    pub(super) fn region_link(&self, from: u32, to: u32) -> &RegionLink {
        &self.region_links[from as usize * self.regions + to as usize]
    }

    /// Returns the mean delay from one region to another, in nanoseconds.
    pub fn mean_ns(&self, from: u32, to: u32) -> u64 {
        let hops = self.route(from, to).windows(2).map(|pair| self.region_link(pair[0], pair[1]));
        hops.filter_map(|link| Some(self.means[link.delay?])).sum()
    }

    /// Returns the maximum over node pairs of the given one-way delay quantile, in nanoseconds. A multi-hop route
    /// counts as the sum of its links' quantiles.
    pub fn slowest_between_nodes(&self, config: &Config, quantile: f64) -> f64 {
        let quantiles: Vec<_> = self.delays.iter().map(|delay| slowest_leg_between_nodes(quantile, delay)).collect();
        let links: Vec<_> = config.links.iter().filter(|link| !is_region_link(link) && link.delay.is_some()).collect();
        let ends = representative_nodes(config, &links);

        let default_delay = |from: NodePlace, to: NodePlace| match self.region_link(from.region, to.region).delay {
            _ if from.region != to.region => {
                let hops = self.route(from.region, to.region).windows(2);
                hops.filter_map(|pair| self.region_link(pair[0], pair[1]).delay).map(|delay| quantiles[delay]).sum()
            }
            Some(delay) => quantiles[delay],
            None if from.rack == to.rack => quantiles[WITHIN_RACK_DELAY],
            None => quantiles[WITHIN_REGION_DELAY],
        };
        // A later link overrides an earlier one.
        let mut overridden = BTreeMap::new();
        for link in links {
            let delay = slowest_leg_between_nodes(quantile, link.delay.as_ref().expect("the link has a delay"));
            let members = |set: &EndpointSet| {
                Vec::from_iter(
                    ends.iter().filter(|(node, place)| set.contains_node(*node, place.region)).map(|end| end.0),
                )
            };
            let receivers = members(&link.to);
            for from in members(&link.from) {
                for &to in &receivers {
                    overridden.insert((from, to), delay);
                    if link.symmetric {
                        overridden.insert((to, from), delay);
                    }
                }
            }
        }

        let mut slowest: f64 = 0.0;
        for &(from, from_place) in &ends {
            for &(to, to_place) in ends.iter().filter(|(to, _)| *to != from) {
                let delay = overridden.get(&(from, to)).copied();
                slowest = slowest.max(delay.unwrap_or_else(|| default_delay(from_place, to_place)));
            }
        }
        slowest
    }

    /// Returns the region links that are slower than routing through a third region, as `[from, via, to]`.
    pub fn detours(&self) -> Vec<[u32; 3]> {
        let regions = 0..self.regions as u32;
        let pairs = regions.clone().flat_map(|from| regions.clone().map(move |to| (from, to)));
        let linked = pairs.filter(|&(from, to)| from != to && self.region_link(from, to).has_explicit_delay);
        let find_detour = |(from, to)| {
            let others = regions.clone().filter(|via| *via != from && *via != to);
            let (delay, via) = others.map(|via| (self.mean_ns(from, via) + self.mean_ns(via, to), via)).min()?;
            (delay < self.mean_ns(from, to)).then_some([from, via, to])
        };
        linked.filter_map(find_detour).collect()
    }

    /// Computes all routes. Directly linked regions always use their link, even if it is slow; other pairs use the
    /// shortest route.
    fn find_routes(&mut self) {
        let regions = self.regions as u32;
        let mut routes = vec![Vec::new(); self.regions * self.regions];
        for to in 0..regions {
            let mut costs = None;
            for from in 0..regions {
                routes[(from * regions + to) as usize] = if from == to {
                    vec![from]
                } else if self.region_link(from, to).delay.is_some() {
                    vec![from, to]
                } else {
                    self.shortest_route(from, to, costs.get_or_insert_with(|| self.costs_to(to)))
                };
            }
        }
        self.routes = routes;
    }

    /// Returns the cost of the shortest route from each region to `goal`: mean nanoseconds, then hop count.
    ///
    /// Runs Dijkstra's algorithm on the reversed edges. The petgraph implementation is avoided because it returns a
    /// hash map.
    fn costs_to(&self, goal: u32) -> Vec<Option<u128>> {
        let mut costs = vec![None; self.regions];
        let mut frontier = BinaryHeap::from([Reverse((0, goal))]);
        while let Some(Reverse((cost, region))) = frontier.pop() {
            if costs[region as usize].is_some() {
                continue;
            }
            costs[region as usize] = Some(cost);
            for edge in self.graph.edges_directed(NodeIndex::new(region as usize), Incoming) {
                if let Edge::Wire { mean_ns, .. } = *edge.weight() {
                    frontier.push(Reverse((cost + edge_cost(mean_ns), edge.source().index() as u32)));
                }
            }
        }
        costs
    }

    /// Returns the shortest route, breaking ties by hop count and then by lowest region index.
    fn shortest_route(&self, from: u32, to: u32, costs: &[Option<u128>]) -> Vec<u32> {
        let Some(mut cost) = costs[from as usize] else {
            return Vec::new();
        };
        let mut route = vec![from];
        let mut current = from;
        while current != to {
            let edges = self.graph.edges(NodeIndex::new(current as usize));
            let next = edges.filter_map(|edge| {
                let Edge::Wire { mean_ns, .. } = *edge.weight() else { return None };
                let next = edge.target().index();
                let remaining = costs[next]?;
                (remaining + edge_cost(mean_ns) == cost).then_some((next as u32, remaining))
            });
            (current, cost) = next.min().expect("a reachable region has an edge on a shortest route");
            route.push(current);
        }
        route
    }
}

fn slowest_leg_between_nodes(quantile: f64, delay: &Delay) -> f64 {
    let legs = Leg::ALL.into_iter().filter(|leg| !matches!(leg, Leg::ClientRequest | Leg::ClientResponse));
    let mut dists: Vec<_> = legs.map(|leg| &delay.legs[leg.index()]).collect();
    dists.dedup();
    dists.into_iter().map(|dist| dist.quantile(quantile)).fold(0.0, f64::max)
}

/// Returns the cost of an edge: its mean delay in the high bits, and a hop count of 1 in the low bits.
fn edge_cost(mean_ns: u64) -> u128 {
    u128::from(mean_ns) << 32 | 1
}

/// The cap on mean delays, in nanoseconds (104 days), so that the sum over a route cannot overflow.
pub const LONGEST: u64 = 1 << 53;

/// Returns the mean over all legs, in nanoseconds. A distribution without a finite mean counts as [`LONGEST`].
fn mean_ns(delay: &Delay) -> u64 {
    let mean = delay.legs.iter().map(Dist::mean).sum::<f64>() / Leg::COUNT as f64;
    if mean < LONGEST as f64 { mean as u64 } else { LONGEST }
}

fn add_members(config: &Config, graph: &mut Graph<Vertex, Edge>) {
    let mut racks = BTreeMap::new();
    for (node, place) in config.nodes.iter().enumerate() {
        let region = NodeIndex::new(place.region as usize);
        let rack = *racks.entry((place.region, place.rack)).or_insert_with(|| {
            let rack = graph.add_node(Vertex::Rack { region: place.region, rack: place.rack });
            graph.add_edge(rack, region, Edge::Member);
            rack
        });
        let node = graph.add_node(Vertex::Node(node as u32));
        graph.add_edge(node, rack, Edge::Member);
    }
    for (group, site) in config.groups.iter().enumerate() {
        let vertex = graph.add_node(Vertex::Site(group as u16));
        let regions = match *site {
            ClientSite::Region(region) => region..region + 1,
            ClientSite::Rack(place) => place.region..place.region + 1,
            ClientSite::Spread | ClientSite::Nowhere => 0..config.regions,
        };
        for region in regions {
            graph.add_edge(vertex, NodeIndex::new(region as usize), Edge::Member);
        }
    }
}

/// Builds the region link matrix from the defaults, then applies the region link rules in order.
fn build_region_links(config: &Config, delays: &mut Vec<Delay>) -> Vec<RegionLink> {
    let regions = config.regions as usize;
    let between = config.between_regions.as_ref().map(|delay| push_delay(delays, delay));
    let mut region_links = vec![RegionLink { delay: between, ..RegionLink::default() }; regions * regions];
    for region in 0..regions {
        region_links[region * regions + region].delay = None;
    }
    for rule in config.links.iter().filter(|rule| is_region_link(rule)) {
        let delay = rule.delay.as_ref().map(|delay| push_delay(delays, delay));
        let mut apply_rule = |from: &EndpointSet, to: &EndpointSet| {
            for &from in &from.regions {
                for &to in &to.regions {
                    let link = &mut region_links[from as usize * regions + to as usize];
                    link.has_explicit_delay |= delay.is_some();
                    link.delay = delay.or(link.delay);
                    link.loss = rule.loss.or(link.loss);
                    link.duplicate = rule.duplicate.or(link.duplicate);
                    link.bandwidth = rule.bandwidth.or(link.bandwidth);
                    link.fifo = rule.fifo.or(link.fifo);
                }
            }
        };
        apply_rule(&rule.from, &rule.to);
        if rule.symmetric {
            apply_rule(&rule.to, &rule.from);
        }
    }
    region_links
}

/// Returns enough nodes that their pairs have every delay: for each set of nodes that share a region and their `links`,
/// two racks, and a pair within one rack. All racks are kept if one may span such sets and has its own delay.
fn representative_nodes(config: &Config, links: &[&LinkRule]) -> Vec<(NodeId, NodePlace)> {
    let mut racks_by_class: BTreeMap<_, Vec<Vec<_>>> = BTreeMap::new();
    for (node, &place) in (0..).map(NodeId).zip(&config.nodes) {
        let sets = links.iter().flat_map(|link| [&link.from, &link.to]);
        let class = (place.region, Vec::from_iter(sets.map(|set| set.contains_node(node, place.region))));
        let racks: &mut Vec<Vec<(NodeId, NodePlace)>> = racks_by_class.entry(class).or_default();
        match racks.iter_mut().find(|rack| rack[0].1.rack == place.rack) {
            Some(rack) => rack.push((node, place)),
            None => racks.push(vec![(node, place)]),
        }
    }

    let mut nodes = Vec::new();
    for mut racks in racks_by_class.into_values() {
        let largest = (0..racks.len()).max_by_key(|rack| racks[*rack].len()).unwrap_or(0);
        racks.swap(0, largest);
        racks.truncate(if links.is_empty() || config.within_rack.is_none() { 2 } else { usize::MAX });
        nodes.extend(racks.iter().flat_map(|rack| rack.iter().take(2)));
    }
    nodes
}

/// Returns whether both ends of `rule` are whole regions.
pub(super) fn is_region_link(rule: &LinkRule) -> bool {
    rule.from.is_regional() && rule.to.is_regional()
}

fn push_delay(delays: &mut Vec<Delay>, delay: &Delay) -> usize {
    delays.push(delay.clone());
    delays.len() - 1
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::network::config::{NodePlace, check};

    fn config_with_links(regions: u32, links: &[(u32, u32, u64)]) -> Config {
        let constant = |ns| Delay::same(Dist::Constant(ns));
        let link = |&(from, to, ns): &(u32, u32, u64)| LinkRule {
            from: EndpointSet::of_regions([from]),
            to: EndpointSet::of_regions([to]),
            symmetric: true,
            delay: Some(constant(ns)),
            ..LinkRule::default()
        };
        Config {
            regions,
            nodes: (0..regions).map(|region| NodePlace { region, rack: 0 }).collect(),
            links: links.iter().map(link).collect(),
            ..Config::simple(1, Dist::Constant(1))
        }
    }

    #[test]
    fn route_uses_direct_link_or_else_shortest_path() {
        let topology = Topology::new(&config_with_links(4, &[(0, 1, 30), (1, 2, 30), (0, 2, 100), (2, 3, 5)]));
        assert_eq!(topology.route(0, 2), [0, 2], "the direct link is used even if a detour is shorter");
        assert_eq!((topology.mean_ns(0, 2), topology.detours()), (100, vec![[0, 1, 2], [2, 1, 0]]));
        assert_eq!(topology.route(3, 0), [3, 2, 1, 0]);
        assert_eq!(topology.route(1, 1), [1]);
        assert!(topology.unrouted().is_empty());
    }

    #[test]
    fn route_ties_break_by_hop_count_then_id() {
        let topology = Topology::new(&config_with_links(4, &[(0, 2, 10), (2, 3, 10), (0, 1, 10), (1, 3, 10)]));
        assert_eq!(topology.route(0, 3), [0, 1, 3]);
        assert_eq!(topology.route(3, 0), [3, 1, 0]);
        let topology = Topology::new(&config_with_links(3, &[(0, 1, 10), (1, 2, 10), (0, 2, 20)]));
        assert_eq!(topology.route(0, 2), [0, 2], "fewer hops");
    }

    #[test]
    fn default_inter_region_delay_makes_all_routes_direct() {
        let mut config = config_with_links(3, &[(0, 1, 200)]);
        config.between_regions = Some(Delay::same(Dist::Constant(50)));
        assert_eq!(Topology::new(&config).route(0, 1), [0, 1]);
        config.links = config_with_links(3, &[(0, 1, 10), (1, 2, 10)]).links;
        assert_eq!(Topology::new(&config).route(0, 2), [0, 2]);
    }

    #[test]
    fn unrouted_lists_disconnected_region_pairs() {
        let mut config = config_with_links(3, &[(0, 1, 30)]);
        assert_eq!(Topology::new(&config).unrouted(), [(0, 2), (1, 2), (2, 0), (2, 1)]);
        assert_eq!(check(&config).len(), 4);
        config.links = config_with_links(3, &[(0, 1, 30), (1, 2, 30)]).links;
        config.links[1].symmetric = false;
        assert_eq!(Topology::new(&config).unrouted(), [(2, 0), (2, 1)], "an asymmetric link has no return route");
    }

    #[test]
    fn routes_match_brute_force_search() {
        // Compare with brute force on every four-region graph whose links are absent or have one of two lengths.
        let pairs = [(0, 1), (0, 2), (0, 3), (1, 2), (1, 3), (2, 3)];
        for choice in 0..3u32.pow(6) {
            let length = |index: usize| [None, Some(10), Some(25)][(choice / 3u32.pow(index as u32) % 3) as usize];
            let links: Vec<_> =
                pairs.iter().enumerate().filter_map(|(i, &(from, to))| Some((from, to, length(i)?))).collect();
            let topology = Topology::new(&config_with_links(4, &links));
            let hop = |a: u32, b: u32| {
                links.iter().find(|(from, to, _)| (*from, *to) == (a, b) || (*to, *from) == (a, b)).map(|link| link.2)
            };
            let total = |route: &[u32]| route.windows(2).map(|pair| hop(pair[0], pair[1])).sum::<Option<u64>>();
            for (from, to) in pairs {
                let others: Vec<u32> = (0..4).filter(|other| ![from, to].contains(other)).collect();
                let (a, b) = (others[0], others[1]);
                let candidates: [&[u32]; 5] =
                    [&[from, to], &[from, a, to], &[from, b, to], &[from, a, b, to], &[from, b, a, to]];
                let best = hop(from, to).or_else(|| candidates.iter().filter_map(|candidate| total(candidate)).min());
                let route = topology.route(from, to);
                assert_eq!(if route.is_empty() { None } else { total(route) }, best, "{links:?}: {from} to {to}");
            }
        }
    }

    #[test]
    fn graph_has_vertex_per_region_rack_node_and_group() {
        let mut config = config_with_links(2, &[(0, 1, 30)]);
        config.groups = vec![ClientSite::Spread, ClientSite::Region(1)];
        let topology = Topology::new(&config);
        let count =
            |predicate: fn(&Vertex) -> bool| topology.graph.node_weights().filter(|vertex| predicate(vertex)).count();
        assert_eq!(count(|vertex| matches!(vertex, Vertex::Region(_))), 2);
        assert_eq!(count(|vertex| matches!(vertex, Vertex::Rack { .. })), 2, "rack 0 of two regions is two racks");
        assert_eq!(count(|vertex| matches!(vertex, Vertex::Node(_))), 2);
        assert_eq!(count(|vertex| matches!(vertex, Vertex::Site(_))), 2);
    }
}
