//! Network configuration: the locations of nodes and clients, and the delays between them.
//!
//! These types are independent of the scenario file format. [`check`] finds every inconsistency up front, so the run
//! itself needs no error handling.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use super::leg::Leg;
use super::topology::Topology;
use crate::kernel::dist::Dist;
use crate::kernel::ids::{GroupId, NodeId};
use crate::kernel::time::Span;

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

    /// Replaces the distribution of one leg.
    #[cfg(test)]
    pub(crate) fn with_leg(mut self, leg: Leg, dist: Dist) -> Delay {
        self.legs[leg.index()] = dist;
        self
    }
}

/// The region and rack of a node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct NodePlace {
    /// Zero-based region index.
    pub region: u32,
    /// Rack index. Two nodes share a rack only if their regions are also equal.
    pub rack: u32,
}

/// The location of a client group's sessions.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ClientSite {
    Region(u32),
    /// In one rack. The client delay applies rather than the intra-rack delay.
    Rack(NodePlace),
    /// In no region: the client delay applies to every node. Used for scripted clients.
    Nowhere,
    /// Spread over the regions: session i is in region i mod `regions`, whatever its group.
    Spread,
}

/// The endpoints selected by a link or partition: the union of the three lists.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct EndpointSet {
    /// Individual nodes.
    pub nodes: Vec<NodeId>,
    /// All sessions of these groups.
    pub groups: Vec<GroupId>,
    /// All nodes of these regions and the client sessions located there.
    pub regions: Vec<u32>,
}

impl EndpointSet {
    /// Creates a set of the given nodes.
    pub fn of_nodes(nodes: impl IntoIterator<Item = u32>) -> EndpointSet {
        EndpointSet { nodes: nodes.into_iter().map(NodeId).collect(), ..EndpointSet::default() }
    }

    /// Creates a set of the given client groups.
    #[cfg(test)]
    pub(crate) fn of_groups(groups: impl IntoIterator<Item = u16>) -> EndpointSet {
        EndpointSet { groups: groups.into_iter().map(GroupId).collect(), ..EndpointSet::default() }
    }

    /// Creates a set of all endpoints in the given regions.
    pub fn of_regions(regions: impl IntoIterator<Item = u32>) -> EndpointSet {
        EndpointSet { regions: regions.into_iter().collect(), ..EndpointSet::default() }
    }

    pub fn is_empty(&self) -> bool {
        self.nodes.is_empty() && self.groups.is_empty() && self.regions.is_empty()
    }

    /// Returns whether the set includes `node`, directly or through its region.
    pub(crate) fn contains_node(&self, node: NodeId, region: u32) -> bool {
        self.nodes.contains(&node) || self.regions.contains(&region)
    }

    /// Returns whether the set consists only of whole regions.
    pub(super) fn is_regional(&self) -> bool {
        !self.regions.is_empty() && self.nodes.is_empty() && self.groups.is_empty()
    }
}

/// A link between two sets of endpoints. Its fields override the general settings.
///
/// A link between whole regions is a *region link*, part of the topology. It sets the delay between (or within) those
/// regions: routes may pass through it, and a client's delay to its own region is added. Any other link sets the
/// end-to-end delay and takes precedence over region links, regardless of list order. Among links of the same kind,
/// later ones override earlier ones field by field.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct LinkRule {
    pub from: EndpointSet,
    pub to: EndpointSet,
    /// Whether the link applies to the opposite direction as well.
    pub symmetric: bool,
    pub delay: Option<Delay>,
    /// Probability that a message is lost, from 0 to 1.
    pub loss: Option<f64>,
    /// Probability that a message is duplicated, from 0 to 1.
    pub duplicate: Option<f64>,
    /// Bytes per second in each direction, shared by all senders. Replaces the senders' own limit, so infinity removes
    /// it.
    pub bandwidth: Option<f64>,
    /// Whether messages from one sender to one receiver arrive in order.
    pub fifo: Option<bool>,
}

/// The locations of nodes and clients, and the properties of the links between them.
#[derive(Clone, PartialEq, Debug)]
pub struct Config {
    /// The number of regions; at least 1.
    pub regions: u32,
    /// The location of each node, including spares.
    pub nodes: Vec<NodePlace>,
    /// The location of each client group. A scripted client is a group of one.
    pub groups: Vec<ClientSite>,
    /// Delay between two nodes in a region.
    pub within_region: Delay,
    /// Delay between two nodes in a rack. Defaults to `within_region`.
    pub within_rack: Option<Delay>,
    /// Delay between regions. If absent, regions without a direct link use the shortest route over links.
    pub between_regions: Option<Delay>,
    /// Delay between a client and the nodes in its region. Defaults to `within_region`.
    pub client: Option<Delay>,
    pub links: Vec<LinkRule>,
    /// Probability that a message is lost, from 0 to 1.
    pub loss: f64,
    /// Probability that a message is duplicated, from 0 to 1.
    pub duplicate: f64,
    /// Bytes per second that a node can send; unlimited if absent. Clients are not limited.
    pub bandwidth: Option<f64>,
    /// Whether messages from one sender to one receiver arrive in order.
    pub fifo: bool,
    /// The connection model. If absent, messages dropped by a partition are never retransmitted.
    pub connections: Option<Connections>,
    /// The interval between a node's attempts to reopen an abandoned connection. If absent, the partition drops the
    /// node's requests.
    pub reconnect_every: Option<Span>,
}

/// Retransmission and timeout rules for connections. A stalled connection buffers its messages until it is abandoned.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Connections {
    /// How long a connection may stall before it is abandoned.
    pub give_up_after: Span,
    /// Whether to abandon a stalled connection as soon as one end suspects the other.
    pub give_up_suspects: bool,
    /// Whether randomly lost messages are retransmitted, including those of clients.
    pub recovers_losses: bool,
    /// Whether the initial retransmission timeout includes the round-trip time, as in Linux.
    pub adds_round_trip: bool,
    /// Whether a process crash closes its client connections, which ends their in-flight requests.
    pub close_on_crash: bool,
}

impl Connections {
    /// Linux's minimum and maximum retransmission timeouts, `TCP_RTO_MIN` and `TCP_RTO_MAX`.
    pub(crate) const RTO_BOUNDS: [Span; 2] = [Span::from_ms(200), Span::from_secs(120)];
    /// The cap on round-trip estimates, needed because a heavy-tailed delay may have an infinite mean.
    pub(crate) const MAX_ROUND_TRIP: Span = Span::from_secs(2);

    /// Returns the time until a stalled connection next retransmits or is abandoned. Each wait doubles the total stall.
    pub(crate) fn next_retransmit_delay(self, stalled_for: Span, round_trip: Span) -> Span {
        self.timeout(stalled_for, round_trip).min(Span(self.give_up_after.0.saturating_sub(stalled_for.0)))
    }

    /// Returns how long a connection may remain stalled after a partition heals, if it has stalled for at most
    /// `stalled_for`.
    pub fn max_recovery_delay(self, stalled_for: Span) -> Span {
        // Messages queued behind a lost packet follow one round trip later.
        let head_of_line_delay = if self.recovers_losses { Connections::MAX_ROUND_TRIP } else { Span::ZERO };
        let wait = |stalled_for| self.timeout(stalled_for, Connections::MAX_ROUND_TRIP).min(self.give_up_after);
        // A blocked message stalls its connection only when it is due, which may be after the partition.
        wait(stalled_for).max(Connections::RTO_BOUNDS[0] + wait(Span::ZERO)) + head_of_line_delay
    }

    fn timeout(self, stalled_for: Span, round_trip: Span) -> Span {
        let initial_timeout = Connections::RTO_BOUNDS[0] + if self.adds_round_trip { round_trip } else { Span::ZERO };
        stalled_for.clamp(initial_timeout, Connections::RTO_BOUNDS[1])
    }
}

impl Config {
    /// Returns whether connections retransmit randomly lost messages.
    pub fn recovers_losses(&self) -> bool {
        self.connections.is_some_and(|rules| rules.recovers_losses)
    }

    /// Returns whether a process crash ends its clients' in-flight requests.
    pub fn closes_on_crash(&self) -> bool {
        self.connections.is_some_and(|rules| rules.close_on_crash)
    }

    /// Returns a message delay, in nanoseconds, that is exceeded with at most about `probability`. Ignores faults and
    /// queueing.
    pub fn delay_exceeded(&self, probability: f64) -> f64 {
        let max_quantile =
            |delay: &Delay| delay.legs.iter().map(|leg| leg.upper_quantile(probability)).fold(0.0, f64::max);
        let general = [&self.within_rack, &self.between_regions, &self.client].into_iter().flatten();
        let links = self.links.iter().filter_map(|link| link.delay.as_ref());
        // A path uses each delay at most once, and a multi-hop route may use every link.
        general.chain(links).map(max_quantile).sum::<f64>() + 2.0 * max_quantile(&self.within_region)
    }

    /// Creates a lossless network of `nodes` nodes in a single rack, with no clients.
    pub fn simple(nodes: u32, delay: Dist) -> Config {
        Config {
            regions: 1,
            nodes: (0..nodes).map(|_| NodePlace { region: 0, rack: 0 }).collect(),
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

/// The maximum number of regions. Bounds the size of tables indexed by region pair.
pub const REGIONS_MAX: u32 = 256;

/// Validates `config` and returns one message per error.
pub fn check(config: &Config) -> Vec<String> {
    let mut errors = check_fields(config);
    if errors.is_empty() {
        for (from, to) in Topology::new(config).unrouted() {
            errors.push(format!(
                "no delay is configured from region {from} to region {to}, either directly or through other regions"
            ));
        }
    }
    errors
}

/// Returns all errors in `config` except missing routes.
pub(super) fn check_fields(config: &Config) -> Vec<String> {
    let mut errors = Vec::new();
    if config.nodes.is_empty() {
        errors.push("the network has no nodes".to_string());
    }
    if config.regions == 0 || config.regions > REGIONS_MAX {
        errors.push(format!("the number of regions must be between 1 and {REGIONS_MAX}, got {}", config.regions));
        return errors;
    }
    let mut check_region = |kind: &str, index: usize, region: u32| {
        if region >= config.regions {
            errors
                .push(format!("{kind} {index} is in region {region}, but the number of regions is {}", config.regions));
        }
    };
    for (node, location) in config.nodes.iter().enumerate() {
        check_region("node", node, location.region);
    }
    for (group, site) in config.groups.iter().enumerate() {
        match *site {
            ClientSite::Region(region) => check_region("client group", group, region),
            ClientSite::Rack(location) => check_region("client group", group, location.region),
            ClientSite::Nowhere | ClientSite::Spread => {}
        }
    }
    for (index, link) in config.links.iter().enumerate() {
        for (side, endpoints) in [("from", &link.from), ("to", &link.to)] {
            let context = format!("link {index}, {side}");
            if endpoints.is_empty() {
                errors.push(format!("{context}: must select at least one endpoint"));
            }
            errors.extend(unknown_endpoints(config, endpoints).into_iter().map(|error| format!("{context}: {error}")));
        }
        check_link_properties(&format!("link {index}, "), link.loss, link.duplicate, link.bandwidth, &mut errors);
    }
    for (context, delay) in configured_delays(config) {
        for leg in Leg::ALL {
            if let Err(error) = delay.legs[leg.index()].check() {
                errors.push(format!("{context}, {}: {error}", leg.name()));
            }
        }
    }
    check_link_properties("", Some(config.loss), Some(config.duplicate), config.bandwidth, &mut errors);

    errors
}

fn configured_delays(config: &Config) -> impl Iterator<Item = (String, &Delay)> {
    let general = [
        ("within_region", Some(&config.within_region)),
        ("within_rack", config.within_rack.as_ref()),
        ("between_regions", config.between_regions.as_ref()),
        ("client", config.client.as_ref()),
    ];
    let links = config.links.iter().enumerate().map(|(index, link)| (format!("link {index}, delay"), &link.delay));
    let general = general.into_iter().filter_map(|(context, delay)| Some((context.to_string(), delay?)));
    general.chain(links.filter_map(|(context, delay)| Some((context, delay.as_ref()?))))
}

fn unknown_endpoints(config: &Config, endpoints: &EndpointSet) -> Vec<String> {
    let nodes = endpoints.nodes.iter().filter(|node| node.index() >= config.nodes.len());
    let groups = endpoints.groups.iter().filter(|group| group.index() >= config.groups.len());
    let regions = endpoints.regions.iter().filter(|region| **region >= config.regions);
    nodes
        .map(|node| format!("unknown node {node}"))
        .chain(groups.map(|group| format!("unknown client group {group}")))
        .chain(regions.map(|region| format!("unknown region {region}")))
        .collect()
}

fn check_link_properties(
    prefix: &str,
    loss: Option<f64>,
    duplicate: Option<f64>,
    bandwidth: Option<f64>,
    errors: &mut Vec<String>,
) {
    for (field, probability) in [("loss", loss), ("duplicate", duplicate)] {
        if let Some(probability) = probability
            && !(0.0..=1.0).contains(&probability)
        {
            errors.push(format!("{prefix}{field}: must be between 0 and 1, got {probability}"));
        }
    }
    if let Some(bandwidth) = bandwidth
        && (bandwidth.is_nan() || bandwidth <= 0.0)
    {
        errors.push(format!("{prefix}bandwidth: must be positive, got {bandwidth} bytes per second"));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn simple_config_is_valid() {
        assert_eq!(check(&Config::simple(3, Dist::Constant(1_000_000))), Vec::<String>::new());
    }

    #[test]
    fn invalid_configs_report_specific_errors() {
        let valid = Config::simple(3, Dist::Constant(1));
        let link = LinkRule { from: EndpointSet::of_nodes([0]), to: EndpointSet::of_nodes([1]), ..LinkRule::default() };
        let with_link = |link: LinkRule| Config { links: vec![link], ..valid.clone() };
        let inverted_range = Dist::Uniform { min: 2, max: 1 };
        let cases = [
            (Config { nodes: Vec::new(), ..valid.clone() }, "the network has no nodes"),
            (Config { regions: 0, ..valid.clone() }, "the number of regions must be between 1 and 256, got 0"),
            (
                Config { nodes: vec![NodePlace { region: 1, rack: 0 }], ..valid.clone() },
                "node 0 is in region 1, but the number of regions is 1",
            ),
            (
                Config { groups: vec![ClientSite::Region(3)], ..valid.clone() },
                "client group 0 is in region 3, but the number of regions is 1",
            ),
            (Config { loss: 1.5, ..valid.clone() }, "loss: must be between 0 and 1, got 1.5"),
            (Config { duplicate: f64::NAN, ..valid.clone() }, "duplicate: must be between 0 and 1, got NaN"),
            (Config { bandwidth: Some(0.0), ..valid.clone() }, "bandwidth: must be positive, got 0 bytes per second"),
            (
                Config { regions: 2, ..valid.clone() },
                "no delay is configured from region 0 to region 1, either directly or through other regions",
            ),
            (
                with_link(LinkRule { to: EndpointSet::default(), ..link.clone() }),
                "link 0, to: must select at least one endpoint",
            ),
            (with_link(LinkRule { to: EndpointSet::of_nodes([7]), ..link.clone() }), "link 0, to: unknown node 7"),
            (
                with_link(LinkRule { from: EndpointSet::of_groups([0]), ..link.clone() }),
                "link 0, from: unknown client group 0",
            ),
            (
                with_link(LinkRule { from: EndpointSet::of_regions([1]), ..link.clone() }),
                "link 0, from: unknown region 1",
            ),
            (
                with_link(LinkRule { loss: Some(-0.1), ..link.clone() }),
                "link 0, loss: must be between 0 and 1, got -0.1",
            ),
            (
                Config {
                    client: Some(Delay::same(Dist::Constant(1)).with_leg(Leg::Hint, inverted_range)),
                    ..valid.clone()
                },
                "client, hint: min must be at most max (1), got 2",
            ),
        ];
        for (config, expected) in cases {
            assert_eq!(check(&config).first().map(String::as_str), Some(expected));
        }
    }
}
