//! The topology: regions, racks, nodes and client sites, and the shortest routes between regions.
//!
//! It is built once, as a petgraph graph. A node is a member of its rack, a rack of its region; regions are joined by
//! wires with delays. Where two regions have no wire, a message takes the route with the least mean delay, so a WAN may be
//! a few edges or a matrix. Faults are not part of it.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};

use petgraph::Direction::Incoming;
use petgraph::graph::{Graph, NodeIndex};
use petgraph::visit::EdgeRef;

use crate::kernel::dist::Dist;

use super::config::{Config, Delay, EndpointSet, LinkRule, Site};
use super::leg::Leg;

/// A vertex of the graph.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Vertex {
    /// A region, by number.
    Region(u32),
    /// A rack of a region.
    Rack { region: u32, rack: u32 },
    /// A node, by number.
    Node(u32),
    /// A group of clients, by number.
    Site(u16),
}

/// An edge of the graph.
#[derive(Clone, PartialEq, Debug)]
pub enum Edge {
    /// Membership of a node in its rack, of a rack or client site in its region. No delay.
    Member,
    /// From a region to another.
    Wire {
        /// Number in [`Topology::delays`].
        delay: usize,
        /// Mean over all legs, in nanoseconds: the weight of the edge.
        mean_ns: u64,
    },
}

/// The settings of the connection between two regions, or within one.
#[derive(Clone, Debug, Default)]
pub(super) struct RegionLink {
    /// Number of the delay; `None` if the regions are not connected directly.
    pub delay: Option<usize>,
    /// Whether the delay comes from a link.
    pub has_explicit_delay: bool,
    pub loss: Option<f64>,
    pub duplicate: Option<f64>,
    pub bandwidth: Option<f64>,
    pub fifo: Option<bool>,
}

/// The graph, the delays on its edges and the routes over it.
#[derive(Clone, Debug)]
pub struct Topology {
    /// Wires join regions only.
    pub graph: Graph<Vertex, Edge>,
    pub delays: Vec<Delay>,
    /// Of each delay over all legs, in nanoseconds.
    means: Vec<u64>,
    regions: usize,
    wires: Vec<RegionLink>,
    /// The regions on the route of each ordered pair, both ends included; empty if there is no route.
    routes: Vec<Vec<u32>>,
}

/// Numbers of the general delays in [`Topology::delays`].
pub(super) const WITHIN_REGION_DELAY: usize = 0;
pub(super) const WITHIN_RACK_DELAY: usize = 1;
pub(super) const CLIENT_DELAY: usize = 2;

impl Topology {
    /// Builds the graph of a configuration and finds the shortest routes.
    ///
    /// # Panics
    /// If the configuration refers to something that does not exist, which `check` reports before.
    pub fn new(config: &Config) -> Topology {
        let mut delays = vec![
            config.within_region.clone(),
            config.within_rack.clone().unwrap_or_else(|| config.within_region.clone()),
            config.client.clone().unwrap_or_else(|| config.within_region.clone()),
        ];
        let regions = config.regions as usize;
        let wires = wires(config, &mut delays);
        let means: Vec<u64> = delays.iter().map(mean_ns).collect();

        let mut graph = Graph::new();
        // Regions first, so that a region's vertex has the region's number.
        for region in 0..config.regions {
            graph.add_node(Vertex::Region(region));
        }
        add_members(config, &mut graph);
        for from in 0..regions {
            for to in 0..regions {
                if from != to
                    && let Some(delay) = wires[from * regions + to].delay
                {
                    let edge = Edge::Wire { delay, mean_ns: means[delay] };
                    graph.add_edge(NodeIndex::new(from), NodeIndex::new(to), edge);
                }
            }
        }
        let mut topology = Topology { graph, delays, means, regions, wires, routes: Vec::new() };
        topology.find_routes();
        topology
    }

    /// The regions from `from` to `to`, both included; empty if there is no route.
    pub fn route(&self, from: u32, to: u32) -> &[u32] {
        &self.routes[from as usize * self.regions + to as usize]
    }

    /// The ordered pairs of regions without a route.
    pub fn unrouted(&self) -> Vec<(u32, u32)> {
        let all = (0..self.regions as u32).flat_map(|from| (0..self.regions as u32).map(move |to| (from, to)));
        all.filter(|&(from, to)| self.route(from, to).is_empty()).collect()
    }

    pub(super) fn region_link(&self, from: u32, to: u32) -> &RegionLink {
        &self.wires[from as usize * self.regions + to as usize]
    }

    /// The mean time from one region to another in nanoseconds.
    pub fn mean_ns(&self, from: u32, to: u32) -> u64 {
        let wires = self.route(from, to).windows(2).map(|pair| self.region_link(pair[0], pair[1]));
        wires.filter_map(|wire| Some(self.means[wire.delay?])).sum()
    }

    /// The greatest quantile of the one-way delays between nodes, in nanoseconds. For a route over several wires it is
    /// the sum of their quantiles.
    pub fn slowest_between_nodes(&self, config: &Config, quantile: f64) -> f64 {
        let quantiles = Vec::from_iter(self.delays.iter().map(|delay| slowest_leg_between_nodes(quantile, delay)));
        let regions = BTreeSet::from_iter(config.nodes.iter().map(|place| place.region));
        let racks = BTreeSet::from_iter(config.nodes.iter().map(|place| (place.region, place.rack)));
        let mut all = Vec::new();
        if racks.len() > regions.len() {
            all.push(quantiles[WITHIN_REGION_DELAY]);
        }
        if config.nodes.len() > racks.len() {
            all.push(quantiles[WITHIN_RACK_DELAY]);
        }
        for &from in &regions {
            all.extend(self.region_link(from, from).delay.map(|delay| quantiles[delay]));
            for &to in &regions {
                let wires = self.route(from, to).windows(2).filter_map(|pair| self.region_link(pair[0], pair[1]).delay);
                all.push(wires.map(|delay| quantiles[delay]).sum());
            }
        }
        let has_nodes =
            |end: &EndpointSet| !end.nodes.is_empty() || end.regions.iter().any(|region| regions.contains(region));
        let links =
            config.links.iter().filter(|link| !is_region_link(link) && has_nodes(&link.from) && has_nodes(&link.to));
        links
            .filter_map(|link| link.delay.as_ref())
            .map(|delay| slowest_leg_between_nodes(quantile, delay))
            .chain(all)
            .fold(0.0, f64::max)
    }

    /// Links between regions that take longer than the way over a third region: from, that region, to.
    pub fn detours(&self) -> Vec<[u32; 3]> {
        let regions = 0..self.regions as u32;
        let pairs = regions.clone().flat_map(|from| regions.clone().map(move |to| (from, to)));
        let linked = pairs.filter(|&(from, to)| from != to && self.region_link(from, to).has_explicit_delay);
        let shorter = |(from, to)| {
            let others = regions.clone().filter(|over| *over != from && *over != to);
            let (time, over) = others.map(|over| (self.mean_ns(from, over) + self.mean_ns(over, to), over)).min()?;
            (time < self.mean_ns(from, to)).then_some([from, over, to])
        };
        linked.filter_map(shorter).collect()
    }

    /// Two regions with a wire have exactly its delay: a slow link is not bypassed. Between others messages take the
    /// shortest route over the wires.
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
                    self.cheapest(from, to, costs.get_or_insert_with(|| self.costs_to(to)))
                };
            }
        }
        self.routes = routes;
    }

    /// The cost of the shortest route from each region to `goal`: mean nanoseconds, then the number of wires. This is
    /// Dijkstra's algorithm against the direction of the wires; that of petgraph returns a hash map.
    fn costs_to(&self, goal: u32) -> Vec<Option<u128>> {
        let mut costs = vec![None; self.regions];
        let mut reached = BinaryHeap::from([Reverse((0, goal))]);
        while let Some(Reverse((cost, region))) = reached.pop() {
            if costs[region as usize].is_some() {
                continue;
            }
            costs[region as usize] = Some(cost);
            for edge in self.graph.edges_directed(NodeIndex::new(region as usize), Incoming) {
                if let Edge::Wire { mean_ns, .. } = *edge.weight() {
                    reached.push(Reverse((cost + price(mean_ns), edge.source().index() as u32)));
                }
            }
        }
        costs
    }

    /// The shortest route; among equals the one with the fewest wires, then the lowest numbers of regions.
    fn cheapest(&self, from: u32, to: u32, costs: &[Option<u128>]) -> Vec<u32> {
        let Some(mut cost) = costs[from as usize] else {
            return Vec::new();
        };
        let mut route = vec![from];
        let mut at = from;
        while at != to {
            let wires = self.graph.edges(NodeIndex::new(at as usize));
            let next = wires.filter_map(|edge| {
                let Edge::Wire { mean_ns, .. } = *edge.weight() else { return None };
                let next = edge.target().index();
                let rest = costs[next]?;
                (rest + price(mean_ns) == cost).then_some((next as u32, rest))
            });
            (at, cost) = next.min().expect("a region with a cost has a wire on a cheapest chain");
            route.push(at);
        }
        route
    }
}

fn slowest_leg_between_nodes(quantile: f64, delay: &Delay) -> f64 {
    let legs = Leg::ALL.into_iter().filter(|leg| !matches!(leg, Leg::ClientRequest | Leg::ClientResponse));
    let mut dists = Vec::from_iter(legs.map(|leg| &delay.legs[leg.index()]));
    dists.dedup();
    dists.into_iter().map(|dist| dist.quantile(quantile)).fold(0.0, f64::max)
}

/// The cost of a wire: its mean delay in the high bits, a count of 1 in the low ones.
fn price(mean_ns: u64) -> u128 {
    u128::from(mean_ns) << 32 | 1
}

/// The longest mean delay that counts, 104 days: those of a whole route still add up.
pub const LONGEST: u64 = 1 << 53;

/// The mean over all legs, in nanoseconds. A distribution without a mean counts as the longest delay.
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
            Site::Region(region) => region..region + 1,
            Site::Rack(place) => place.region..place.region + 1,
            Site::Spread | Site::Nowhere => 0..config.regions,
        };
        for region in regions {
            graph.add_edge(vertex, NodeIndex::new(region as usize), Edge::Member);
        }
    }
}

/// The table of wires: the general settings, overridden by the links between whole regions in their order.
fn wires(config: &Config, delays: &mut Vec<Delay>) -> Vec<RegionLink> {
    let regions = config.regions as usize;
    let between = config.between_regions.as_ref().map(|delay| add(delays, delay));
    let mut wires = vec![RegionLink { delay: between, ..RegionLink::default() }; regions * regions];
    for region in 0..regions {
        wires[region * regions + region].delay = None;
    }
    for rule in config.links.iter().filter(|rule| is_region_link(rule)) {
        let delay = rule.delay.as_ref().map(|delay| add(delays, delay));
        let mut lay = |from: &EndpointSet, to: &EndpointSet| {
            for &from in &from.regions {
                for &to in &to.regions {
                    let wire = &mut wires[from as usize * regions + to as usize];
                    wire.has_explicit_delay |= delay.is_some();
                    wire.delay = delay.or(wire.delay);
                    wire.loss = rule.loss.or(wire.loss);
                    wire.duplicate = rule.duplicate.or(wire.duplicate);
                    wire.bandwidth = rule.bandwidth.or(wire.bandwidth);
                    wire.fifo = rule.fifo.or(wire.fifo);
                }
            }
        };
        lay(&rule.from, &rule.to);
        if rule.symmetric {
            lay(&rule.to, &rule.from);
        }
    }
    wires
}

/// Whether a link is a wire of the map: both its ends are whole regions.
pub(super) fn is_region_link(rule: &LinkRule) -> bool {
    rule.from.is_regional() && rule.to.is_regional()
}

fn add(delays: &mut Vec<Delay>, delay: &Delay) -> usize {
    delays.push(delay.clone());
    delays.len() - 1
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::network::config::{Place, check};

    fn world(regions: u32, links: &[(u32, u32, u64)]) -> Config {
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
            nodes: (0..regions).map(|region| Place { region, rack: 0 }).collect(),
            links: links.iter().map(link).collect(),
            ..Config::simple(1, Dist::Constant(1))
        }
    }

    #[test]
    fn a_route_is_the_link_of_its_pair_or_the_cheapest_chain() {
        let map = Topology::new(&world(4, &[(0, 1, 30), (1, 2, 30), (0, 2, 100), (2, 3, 5)]));
        assert_eq!(map.route(0, 2), [0, 2], "also where a chain would be shorter");
        assert_eq!((map.mean_ns(0, 2), map.detours()), (100, vec![[0, 1, 2], [2, 1, 0]]));
        assert_eq!(map.route(3, 0), [3, 2, 1, 0]);
        assert_eq!(map.route(1, 1), [1]);
        assert!(map.unrouted().is_empty());
    }

    #[test]
    fn equally_cheap_routes_are_told_apart_by_wires_and_then_by_numbers() {
        let map = Topology::new(&world(4, &[(0, 2, 10), (2, 3, 10), (0, 1, 10), (1, 3, 10)]));
        assert_eq!(map.route(0, 3), [0, 1, 3]);
        assert_eq!(map.route(3, 0), [3, 1, 0]);
        let map = Topology::new(&world(3, &[(0, 1, 10), (1, 2, 10), (0, 2, 20)]));
        assert_eq!(map.route(0, 2), [0, 2], "fewer wires");
    }

    #[test]
    fn where_a_delay_between_regions_is_given_there_are_no_chains() {
        let mut config = world(3, &[(0, 1, 200)]);
        config.between_regions = Some(Delay::same(Dist::Constant(50)));
        assert_eq!(Topology::new(&config).route(0, 1), [0, 1]);
        config.links = world(3, &[(0, 1, 10), (1, 2, 10)]).links;
        assert_eq!(Topology::new(&config).route(0, 2), [0, 2]);
    }

    #[test]
    fn regions_without_a_way_between_them_are_found() {
        let mut config = world(3, &[(0, 1, 30)]);
        assert_eq!(Topology::new(&config).unrouted(), [(0, 2), (1, 2), (2, 0), (2, 1)]);
        assert_eq!(check(&config).len(), 4);
        config.links = world(3, &[(0, 1, 30), (1, 2, 30)]).links;
        config.links[1].symmetric = false;
        assert_eq!(Topology::new(&config).unrouted(), [(2, 0), (2, 1)], "one way is not two");
    }

    #[test]
    fn routes_agree_with_trying_every_chain() {
        // Every graph over four regions with links of two lengths or none, against exhaustive search.
        let pairs = [(0, 1), (0, 2), (0, 3), (1, 2), (1, 3), (2, 3)];
        for choice in 0..3u32.pow(6) {
            let length = |index: usize| [None, Some(10), Some(25)][(choice / 3u32.pow(index as u32) % 3) as usize];
            let links: Vec<_> =
                pairs.iter().enumerate().filter_map(|(i, &(from, to))| Some((from, to, length(i)?))).collect();
            let map = Topology::new(&world(4, &links));
            let hop = |a: u32, b: u32| {
                links.iter().find(|(from, to, _)| (*from, *to) == (a, b) || (*to, *from) == (a, b)).map(|link| link.2)
            };
            let total = |route: &[u32]| route.windows(2).map(|pair| hop(pair[0], pair[1])).sum::<Option<u64>>();
            for (from, to) in pairs {
                let others: Vec<u32> = (0..4).filter(|other| ![from, to].contains(other)).collect();
                let (a, b) = (others[0], others[1]);
                let chains: [&[u32]; 5] =
                    [&[from, to], &[from, a, to], &[from, b, to], &[from, a, b, to], &[from, b, a, to]];
                let best = hop(from, to).or_else(|| chains.iter().filter_map(|chain| total(chain)).min());
                let route = map.route(from, to);
                assert_eq!(if route.is_empty() { None } else { total(route) }, best, "{links:?}: {from} to {to}");
            }
        }
    }

    #[test]
    fn the_map_has_a_vertex_for_everything_that_has_a_place() {
        let mut config = world(2, &[(0, 1, 30)]);
        config.groups = vec![Site::Spread, Site::Region(1)];
        let map = Topology::new(&config);
        let count = |which: fn(&Vertex) -> bool| map.graph.node_weights().filter(|vertex| which(vertex)).count();
        assert_eq!(count(|vertex| matches!(vertex, Vertex::Region(_))), 2);
        assert_eq!(count(|vertex| matches!(vertex, Vertex::Rack { .. })), 2, "rack 0 of two regions is two racks");
        assert_eq!(count(|vertex| matches!(vertex, Vertex::Node(_))), 2);
        assert_eq!(count(|vertex| matches!(vertex, Vertex::Site(_))), 2);
    }
}
