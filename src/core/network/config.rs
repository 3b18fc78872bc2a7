//! The configuration of the network: where nodes and clients are, and the delays between them.
//!
//! Plain values, independent of the format of scenario files. [`check`] finds every inconsistency, so that the run
//! itself needs no errors.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use crate::kernel::dist::Dist;
use crate::kernel::ids::{GroupId, NodeId};
use crate::kernel::time::Span;

use super::leg::Leg;
use super::topology::Topology;

/// The one-way delay of each leg; distributions are over nanoseconds.
#[derive(Clone, PartialEq, Debug)]
pub struct Delay {
    /// One distribution for each leg, indexed by [`Leg::index`].
    pub legs: [Dist; Leg::COUNT],
}

impl Delay {
    /// Uses `dist` as the delay distribution of every leg.
    pub fn same(dist: Dist) -> Delay {
        Delay { legs: std::array::from_fn(|_| dist.clone()) }
    }

    /// This delay, with another distribution for one leg.
    #[cfg(test)]
    pub fn with_leg(mut self, leg: Leg, dist: Dist) -> Delay {
        self.legs[leg.index()] = dist;
        self
    }
}

/// Where a node is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Place {
    /// Region, from 0.
    pub region: u32,
    /// Rack. Two nodes share a rack if rack and region are equal.
    pub rack: u32,
}

/// Where the sessions of a group of clients are.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Site {
    Region(u32),
    /// All in one rack. The delay of clients applies, not that within the rack.
    Rack(Place),
    /// In no region: the delay of clients applies to every node. Scripted clients are here.
    Nowhere,
    /// Spread over the regions: session i is in region i mod `regions`, whatever its group.
    Spread,
}

/// A set of endpoints of links and cuts: the union of the lists.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct EndpointSet {
    /// Nodes one by one.
    pub nodes: Vec<NodeId>,
    /// All sessions of these groups.
    pub groups: Vec<GroupId>,
    /// All nodes of these regions and the client sessions located there.
    pub regions: Vec<u32>,
}

impl EndpointSet {
    /// A set of nodes.
    pub fn of_nodes(nodes: impl IntoIterator<Item = u32>) -> EndpointSet {
        EndpointSet { nodes: nodes.into_iter().map(NodeId).collect(), ..EndpointSet::default() }
    }

    /// These groups of clients.
    #[cfg(test)]
    pub fn of_groups(groups: impl IntoIterator<Item = u16>) -> EndpointSet {
        EndpointSet { groups: groups.into_iter().map(GroupId).collect(), ..EndpointSet::default() }
    }

    /// Everything in these regions.
    pub fn of_regions(regions: impl IntoIterator<Item = u32>) -> EndpointSet {
        EndpointSet { regions: regions.into_iter().collect(), ..EndpointSet::default() }
    }

    pub fn is_empty(&self) -> bool {
        self.nodes.is_empty() && self.groups.is_empty() && self.regions.is_empty()
    }

    /// Whether the set names a node or its region.
    pub(crate) fn contains_node(&self, node: NodeId, region: u32) -> bool {
        self.nodes.contains(&node) || self.regions.contains(&region)
    }

    /// Whether the set is made of whole regions only.
    pub(super) fn is_regional(&self) -> bool {
        !self.regions.is_empty() && self.nodes.is_empty() && self.groups.is_empty()
    }
}

/// A link between two sets of endpoints. Its fields override the general settings.
///
/// A link between whole regions is a wire of the map. Its delay is the one between the regions (or within one): routes
/// may use it, and the delay of a client to its region is added. Any other link sets the whole delay between its
/// endpoints and takes precedence over wires, whatever the order of the list. Among links of one kind a later one takes
/// precedence, field by field.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct LinkRule {
    pub from: EndpointSet,
    pub to: EndpointSet,
    /// Whether the link applies to the opposite direction as well.
    pub symmetric: bool,
    pub delay: Option<Delay>,
    /// Chance that a message is lost, 0 to 1.
    pub loss: Option<f64>,
    /// Chance that a message arrives twice, 0 to 1.
    pub duplicate: Option<f64>,
    /// Bytes per second in one direction, shared by all senders. It replaces the bandwidth of the senders; an infinite
    /// one removes their limit.
    pub bandwidth: Option<f64>,
    /// Whether messages of one sender to one receiver keep their order.
    pub fifo: Option<bool>,
}

/// Where nodes and clients are, and how messages travel between them.
#[derive(Clone, PartialEq, Debug)]
pub struct Config {
    /// How many regions there are; at least 1.
    pub regions: u32,
    /// Where each node is, spares included.
    pub nodes: Vec<Place>,
    /// Where each group of clients is; a scripted client is a group of one.
    pub groups: Vec<Site>,
    /// Between two nodes of a region.
    pub within_region: Delay,
    /// Between two nodes of a rack; as `within_region` if absent.
    pub within_rack: Option<Delay>,
    /// Between nodes of different regions. Regions that neither it nor a link joins have the cheapest chain of links.
    pub between_regions: Option<Delay>,
    /// Between a client and the nodes of its region; as `within_region` if absent.
    pub client: Option<Delay>,
    pub links: Vec<LinkRule>,
    /// Chance that a message is lost, 0 to 1.
    pub loss: f64,
    /// Chance that a message arrives twice, 0 to 1.
    pub duplicate: f64,
    /// Bytes per second that a node can send; unlimited if absent. Clients are not limited.
    pub bandwidth: Option<f64>,
    /// Whether messages of one sender to one receiver keep their order.
    pub fifo: bool,
    /// Without them a cut drops messages for good.
    pub connections: Option<Connections>,
    /// How often a node tries to replace a connection that it has given up. Without it, the cut drops its requests.
    pub reconnect_every: Option<Span>,
}

/// How connections retransmit, and when a stalled one is given up. Until then it holds its messages.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Connections {
    /// After it has stalled for so long.
    pub give_up_after: Span,
    /// Whether also as soon as one end suspects the other.
    pub give_up_suspects: bool,
    /// Whether messages that are lost at random are retransmitted, also those of clients.
    pub recovers_losses: bool,
    /// Whether the first retransmission timeout is longer by the round trip, as in Linux.
    pub adds_round_trip: bool,
    /// Whether the crash of a process closes the connections of its clients, which ends their requests in flight.
    pub close_on_crash: bool,
}

impl Connections {
    /// Linux's least and greatest retransmission timeout, `TCP_RTO_MIN` and `TCP_RTO_MAX`.
    pub(crate) const RTO_BOUNDS: [Span; 2] = [Span::from_ms(200), Span::from_secs(120)];
    /// A longer round trip counts as this one, because the mean of a heavy-tailed delay may be infinite.
    pub(crate) const MAX_ROUND_TRIP: Span = Span::from_secs(2);

    /// The time until a connection that has stalled for so long retransmits, or is given up. Each wait doubles the stall.
    pub(crate) fn next_retransmit_delay(self, stalled_for: Span, round_trip: Span) -> Span {
        self.timeout(stalled_for, round_trip).min(Span(self.give_up_after.0.saturating_sub(stalled_for.0)))
    }

    /// How long after the heal a connection may still be stalled, if it has been for at most so long.
    pub fn max_recovery_delay(self, stalled_for: Span) -> Span {
        // What has waited behind a lost packet follows it a round trip later.
        let rest = if self.recovers_losses { Connections::MAX_ROUND_TRIP } else { Span::ZERO };
        self.timeout(stalled_for, Connections::MAX_ROUND_TRIP).min(self.give_up_after) + rest
    }

    fn timeout(self, stalled_for: Span, round_trip: Span) -> Span {
        let first = Connections::RTO_BOUNDS[0] + if self.adds_round_trip { round_trip } else { Span::ZERO };
        stalled_for.clamp(first, Connections::RTO_BOUNDS[1])
    }
}

impl Config {
    /// Whether connections retransmit the messages that are lost at random.
    pub fn recovers_losses(&self) -> bool {
        self.connections.is_some_and(|rules| rules.recovers_losses)
    }

    /// Whether the crash of a process ends the requests of its clients.
    pub fn closes_on_crash(&self) -> bool {
        self.connections.is_some_and(|rules| rules.close_on_crash)
    }

    /// An upper bound of the delay of a message in nanoseconds, without faults and queues, but for about this chance.
    pub fn delay_exceeded(&self, chance: f64) -> f64 {
        let most = |delay: &Delay| delay.legs.iter().map(|leg| leg.upper_quantile(chance)).fold(0.0, f64::max);
        let general = [&self.within_rack, &self.between_regions, &self.client].into_iter().flatten();
        let links = self.links.iter().filter_map(|link| link.delay.as_ref());
        // A path uses one of each at most; a chain of links uses all of them.
        general.chain(links).map(most).sum::<f64>() + 2.0 * most(&self.within_region)
    }

    /// One region with one rack and `nodes` nodes, no clients and no losses.
    pub fn simple(nodes: u32, delay: Dist) -> Config {
        Config {
            regions: 1,
            nodes: (0..nodes).map(|_| Place { region: 0, rack: 0 }).collect(),
            groups: Vec::new(),
            within_region: Delay::same(delay),
            within_rack: None,
            between_regions: None,
            client: None,
            links: Vec::new(),
            loss: 0.0,
            duplicate: 0.0,
            bandwidth: None,
            fifo: false,
            connections: None,
            reconnect_every: None,
        }
    }
}

/// The maximum number of regions, which bounds the tables by pair of regions.
pub const REGIONS_MAX: u32 = 256;

/// The errors of a configuration, a sentence each.
pub fn check(config: &Config) -> Vec<String> {
    let mut wrong = check_fields(config);
    if wrong.is_empty() {
        for (from, to) in Topology::new(config).unrouted() {
            wrong.push(format!(
                "no delay is given from region {from} to region {to}, and no chain of links leads there"
            ));
        }
    }
    wrong
}

/// What is wrong with a configuration, apart from missing routes.
pub(super) fn check_fields(config: &Config) -> Vec<String> {
    let mut wrong = Vec::new();
    if config.nodes.is_empty() {
        wrong.push("the network has no nodes".to_string());
    }
    if config.regions == 0 || config.regions > REGIONS_MAX {
        wrong.push(format!("{} regions: there are 1 to {REGIONS_MAX}", config.regions));
        return wrong;
    }
    let mut region = |what: &str, number: usize, region: u32| {
        if region >= config.regions {
            wrong.push(format!("{what} {number} is in region {region}, but there are only {}", config.regions));
        }
    };
    for (node, place) in config.nodes.iter().enumerate() {
        region("node", node, place.region);
    }
    for (group, site) in config.groups.iter().enumerate() {
        match *site {
            Site::Region(number) => region("client group", group, number),
            Site::Rack(place) => region("client group", group, place.region),
            Site::Nowhere | Site::Spread => {}
        }
    }
    for (number, link) in config.links.iter().enumerate() {
        for (side, ends) in [("from", &link.from), ("to", &link.to)] {
            let place = format!("link {number}, {side}");
            if ends.is_empty() {
                wrong.push(format!("{place}: nothing is selected"));
            }
            wrong.extend(unknown_ends(config, ends).into_iter().map(|what| format!("{place}: {what}")));
        }
        check_terms(&format!("link {number}, "), link.loss, link.duplicate, link.bandwidth, &mut wrong);
    }
    for (place, delay) in given_delays(config) {
        for leg in Leg::ALL {
            if let Err(what) = delay.legs[leg.index()].check() {
                wrong.push(format!("{place}, {}: {what}", leg.name()));
            }
        }
    }
    check_terms("", Some(config.loss), Some(config.duplicate), config.bandwidth, &mut wrong);

    wrong
}

fn given_delays(config: &Config) -> impl Iterator<Item = (String, &Delay)> {
    let general = [
        ("within_region", Some(&config.within_region)),
        ("within_rack", config.within_rack.as_ref()),
        ("between_regions", config.between_regions.as_ref()),
        ("client", config.client.as_ref()),
    ];
    let links = config.links.iter().enumerate().map(|(number, link)| (format!("link {number}, delay"), &link.delay));
    let general = general.into_iter().filter_map(|(place, delay)| Some((place.to_string(), delay?)));
    general.chain(links.filter_map(|(place, delay)| Some((place, delay.as_ref()?))))
}

fn unknown_ends(config: &Config, ends: &EndpointSet) -> Vec<String> {
    let nodes = ends.nodes.iter().filter(|node| node.index() >= config.nodes.len());
    let groups = ends.groups.iter().filter(|group| group.index() >= config.groups.len());
    let regions = ends.regions.iter().filter(|region| **region >= config.regions);
    nodes
        .map(|node| format!("there is no node {node}"))
        .chain(groups.map(|group| format!("there is no client group {group}")))
        .chain(regions.map(|region| format!("there is no region {region}")))
        .collect()
}

fn check_terms(
    place: &str,
    loss: Option<f64>,
    duplicate: Option<f64>,
    bandwidth: Option<f64>,
    wrong: &mut Vec<String>,
) {
    for (what, chance) in [("loss", loss), ("duplicate", duplicate)] {
        if let Some(chance) = chance
            && !(0.0..=1.0).contains(&chance)
        {
            wrong.push(format!("{place}{what}: {chance} is not a fraction from 0 to 1"));
        }
    }
    if let Some(bandwidth) = bandwidth
        && (bandwidth.is_nan() || bandwidth <= 0.0)
    {
        wrong.push(format!("{place}bandwidth: {bandwidth} bytes per second is not a throughput"));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_simple_network_is_in_order() {
        assert_eq!(check(&Config::simple(3, Dist::Constant(1_000_000))), Vec::<String>::new());
    }

    #[test]
    fn each_mistake_is_named() {
        let good = Config::simple(3, Dist::Constant(1));
        let link = LinkRule { from: EndpointSet::of_nodes([0]), to: EndpointSet::of_nodes([1]), ..LinkRule::default() };
        let linked = |link: LinkRule| Config { links: vec![link], ..good.clone() };
        let backwards = Dist::Uniform { min: 2, max: 1 };
        let cases = [
            (Config { nodes: Vec::new(), ..good.clone() }, "the network has no nodes"),
            (Config { regions: 0, ..good.clone() }, "0 regions: there are 1 to 256"),
            (
                Config { nodes: vec![Place { region: 1, rack: 0 }], ..good.clone() },
                "node 0 is in region 1, but there are only 1",
            ),
            (
                Config { groups: vec![Site::Region(3)], ..good.clone() },
                "client group 0 is in region 3, but there are only 1",
            ),
            (Config { loss: 1.5, ..good.clone() }, "loss: 1.5 is not a fraction from 0 to 1"),
            (Config { duplicate: f64::NAN, ..good.clone() }, "duplicate: NaN is not a fraction from 0 to 1"),
            (Config { bandwidth: Some(0.0), ..good.clone() }, "bandwidth: 0 bytes per second is not a throughput"),
            (
                Config { regions: 2, ..good.clone() },
                "no delay is given from region 0 to region 1, and no chain of links leads there",
            ),
            (linked(LinkRule { to: EndpointSet::default(), ..link.clone() }), "link 0, to: nothing is selected"),
            (linked(LinkRule { to: EndpointSet::of_nodes([7]), ..link.clone() }), "link 0, to: there is no node 7"),
            (
                linked(LinkRule { from: EndpointSet::of_groups([0]), ..link.clone() }),
                "link 0, from: there is no client group 0",
            ),
            (
                linked(LinkRule { from: EndpointSet::of_regions([1]), ..link.clone() }),
                "link 0, from: there is no region 1",
            ),
            (linked(LinkRule { loss: Some(-0.1), ..link.clone() }), "link 0, loss: -0.1 is not a fraction from 0 to 1"),
            (
                Config { client: Some(Delay::same(Dist::Constant(1)).with_leg(Leg::Hint, backwards)), ..good.clone() },
                "client, hint: min is 2, above max, which is 1",
            ),
        ];
        for (config, sentence) in cases {
            assert_eq!(check(&config).first().map(String::as_str), Some(sentence));
        }
    }
}
