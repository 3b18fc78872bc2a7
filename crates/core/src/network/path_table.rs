//! Compiles the topology into lookup tables indexed by path class rather than by node pair.
//!
//! A *location* is a node, or the sessions of a client group in one region. Locations belong to *zones*. Each pair of
//! zones forms a *path class* with shared delays, loss and pipes (bandwidth limits), as do the intra-rack paths of each
//! region. Finding a message's class takes two loads and a multiplication. Faults and link overrides are handled by
//! `faults` and `links`.

use std::collections::BTreeSet;

use smallvec::SmallVec;

use crate::kernel::dist::{Dist, Sampler, VALUE_MAX};
use crate::kernel::ids::{Endpoint, GroupId};
use crate::kernel::rng::derive;
use crate::kernel::sampler::SamplerCache;

use super::config::{ClientSite, Config, Delay, EndpointSet};
use super::leg::Leg;
use super::topology::{CLIENT_DELAY, RegionLink, Topology, WITHIN_RACK_DELAY, WITHIN_REGION_DELAY};

/// The zone and rack of a node, or of a client group's sessions in one region.
#[derive(Clone, Copy, Debug)]
pub(super) struct EndpointLocation {
    /// The zone index. Zones are ordered: each region's nodes, each region's clients, then clients without a region.
    zone: u32,
    rack: u32,
}

#[derive(Clone, Copy, Debug)]
struct GroupLocations {
    first: u32,
    /// The number of locations over which the group's sessions are spread.
    count: u32,
}

/// The properties of a path class, other than its delays.
#[derive(Clone, Debug)]
pub(super) struct ClassProperties {
    pub loss: f64,
    pub duplicate: f64,
    /// Indices of the pipes on the path. If empty, the sender's own limit applies.
    pub pipes: SmallVec<u32, 2>,
    pub fifo: bool,
}

/// The delay index of each hop on a path, in order.
pub(super) type Hops = SmallVec<u16, 4>;

/// The sentinel sampler index for a path that does not have exactly one hop.
const NOT_SINGLE_HOP: u16 = u16::MAX;

/// Lookup tables for locations, path classes and delay samplers.
#[derive(Clone, Debug)]
pub(super) struct PathTable {
    node_count: u32,
    locations: Vec<EndpointLocation>,
    groups: Vec<GroupLocations>,
    zone_count: u32,
    /// The sampler index by class and leg, or [`NOT_SINGLE_HOP`]. Classes are zone × zone, then one intra-rack class
    /// per region.
    single_hop_samplers: Vec<[u16; Leg::COUNT]>,
    /// Indexed by class.
    hops: Vec<Hops>,
    properties: Vec<ClassProperties>,
    /// The sampler index by delay and leg. Equal distributions share a sampler.
    legs: Vec<[u16; Leg::COUNT]>,
    samplers: Vec<Sampler>,
    dists: Vec<Dist>,
    /// The mean of each distribution, in nanoseconds.
    means: Vec<f64>,
    /// Bytes per second of each pipe.
    pub pipes: Vec<f64>,
}

impl PathTable {
    /// # Panics
    /// Panics if two regions are not connected, which `check` reports earlier.
    pub(super) fn new(config: &Config, topology: &Topology, cache: &SamplerCache) -> PathTable {
        let unrouted = topology.unrouted();
        assert!(unrouted.is_empty(), "no route between regions: {unrouted:?}");
        let regions = config.regions;
        let mut table = PathTable {
            node_count: config.nodes.len() as u32,
            locations: config
                .nodes
                .iter()
                .map(|place| EndpointLocation { zone: place.region, rack: place.rack })
                .collect(),
            groups: Vec::new(),
            zone_count: 2 * regions + 1,
            single_hop_samplers: Vec::new(),
            hops: Vec::new(),
            properties: Vec::new(),
            legs: Vec::new(),
            samplers: Vec::new(),
            dists: Vec::new(),
            means: Vec::new(),
            pipes: Vec::new(),
        };
        for site in &config.groups {
            table.add_group(*site, regions);
        }
        for delay in &topology.delays {
            table.add_delay(delay, cache);
        }
        table.add_classes(config, topology);
        table
    }

    fn add_group(&mut self, site: ClientSite, regions: u32) {
        // A client is in no rack, so its rack number differs from that of any node.
        let client = |zone| EndpointLocation { zone, rack: u32::MAX };
        let first = self.locations.len() as u32;
        let count = if site == ClientSite::Spread { regions } else { 1 };
        self.groups.push(GroupLocations { first, count });
        match site {
            ClientSite::Region(region) => self.locations.push(client(regions + region)),
            ClientSite::Rack(place) => self.locations.push(client(regions + place.region)),
            ClientSite::Nowhere => self.locations.push(client(2 * regions)),
            ClientSite::Spread => self.locations.extend((0..regions).map(|region| client(regions + region))),
        }
    }

    /// Returns the mean delay of `leg` between two locations, in nanoseconds.
    pub(super) fn mean_delay(&self, from: u32, to: u32, leg: Leg) -> f64 {
        self.mean_delay_for_hops(self.hops(self.path_class(from, to)), leg)
    }

    /// Returns the mean delay of `leg` over `hops`, in nanoseconds.
    pub(super) fn mean_delay_for_hops(&self, hops: &[u16], leg: Leg) -> f64 {
        let sampler = |hop: &u16| usize::from(self.legs[usize::from(*hop)][leg.index()]);
        hops.iter().map(|hop| self.means[sampler(hop)]).sum()
    }

    /// Returns read round-trip times, in nanoseconds, that are exceeded with at most about probability `tail`. Rows are
    /// the coordinator's zone, plus one row for intra-rack round trips. Columns are the replica's region.
    pub(super) fn tail_round_trips(&self, tail: f64) -> Vec<Vec<u64>> {
        let quantiles: Vec<_> = self.dists.iter().map(|dist| dist.upper_quantile(tail)).collect();
        let tail_delay = |class: usize, leg: Leg| -> f64 {
            self.hops(class).iter().map(|&hop| quantiles[usize::from(self.legs[usize::from(hop)][leg.index()])]).sum()
        };
        let zones = self.zone_count as usize;
        let round_trip = |zone: usize, region: usize| {
            let return_class = if zone < zones { region * zones + zone } else { zone * zones + region };
            (tail_delay(zone * zones + region, Leg::ReadRequest) + tail_delay(return_class, Leg::ReadResponse)) as u64
        };
        (0..=zones).map(|zone| (0..zones / 2).map(|region| round_trip(zone, region)).collect()).collect()
    }

    /// Adds a delay and returns its index.
    pub(super) fn add_delay(&mut self, delay: &Delay, cache: &SamplerCache) -> u16 {
        let mut previous = None;
        let legs: [usize; Leg::COUNT] = std::array::from_fn(|leg| {
            let dist = &delay.legs[leg];
            // Most delays are the same for all legs.
            let same_as_previous = if leg > 0 && *dist == delay.legs[leg - 1] { previous } else { None };
            let existing = same_as_previous.or_else(|| self.dists.iter().position(|other| other == dist));
            let sampler = existing.unwrap_or_else(|| {
                self.dists.push(dist.clone());
                self.means.push(dist.mean());
                self.samplers.push(cache.get(dist));
                self.samplers.len() - 1
            });
            previous = Some(sampler);
            sampler
        });
        assert!(self.samplers.len() < NOT_SINGLE_HOP as usize, "too many distinct delay distributions for a u16 index");
        let legs = legs.map(|sampler| sampler as u16);
        self.legs.push(legs);
        u16::try_from(self.legs.len() - 1).expect("too many delays for a u16 index")
    }

    fn add_classes(&mut self, config: &Config, topology: &Topology) {
        let regions = config.regions;
        // Create one pipe per direction of each region link with a bandwidth limit.
        let mut pipes = vec![None; (regions * regions) as usize];
        for from in 0..regions {
            for to in 0..regions {
                if let Some(bandwidth) = topology.region_link(from, to).bandwidth {
                    pipes[(from * regions + to) as usize] = Some(self.pipes.len() as u32);
                    self.pipes.push(bandwidth);
                }
            }
        }
        let pipe_index = |from: u32, to: u32| pipes[(from * regions + to) as usize];
        for from in 0..self.zone_count {
            for to in 0..self.zone_count {
                let (hops, properties) = build_path(config, topology, &pipe_index, from, to);
                self.hops.push(hops);
                self.properties.push(properties);
            }
        }
        for region in 0..regions {
            let (mut hops, properties) = build_path(config, topology, &pipe_index, region, region);
            if !topology.region_link(region, region).has_explicit_delay {
                hops = Hops::from([WITHIN_RACK_DELAY as u16]);
            }
            self.hops.push(hops);
            self.properties.push(properties);
        }
        for hops in &self.hops {
            let no_samplers = [NOT_SINGLE_HOP; Leg::COUNT];
            self.single_hop_samplers.push(if let [hop] = hops[..] { self.legs[hop as usize] } else { no_samplers });
        }
    }

    /// Returns the location of an endpoint; `group` is the client's group.
    #[inline]
    pub(super) fn location(&self, endpoint: Endpoint, group: GroupId) -> u32 {
        match (endpoint.as_node(), endpoint.as_client()) {
            (Some(node), _) => {
                debug_assert!(node.0 < self.node_count, "endpoint is not a node of this network");
                node.0
            }
            (_, Some(session)) => {
                let group = self.groups[group.index()];
                if group.count == 1 { group.first } else { group.first + session.0 % group.count }
            }
            (None, None) => unreachable!("an endpoint is a node or a client"),
        }
    }

    /// Returns the region of a location, or `None` for a client without a region.
    #[inline]
    pub(super) fn region(&self, location: u32) -> Option<u32> {
        let regions = (self.zone_count - 1) / 2;
        let zone = self.locations[location as usize].zone;
        if zone < regions { Some(zone) } else { Some(zone - regions).filter(|&region| region < regions) }
    }

    /// Returns the class of the path between two locations.
    #[inline]
    pub(super) fn path_class(&self, from: u32, to: u32) -> usize {
        let (from, to) = (self.locations[from as usize], self.locations[to as usize]);
        if from.zone == to.zone && from.rack == to.rack {
            self.zone_count as usize * self.zone_count as usize + from.zone as usize
        } else {
            from.zone as usize * self.zone_count as usize + to.zone as usize
        }
    }

    #[inline]
    pub(super) fn hops(&self, class: usize) -> &[u16] {
        &self.hops[class]
    }

    pub(super) fn properties(&self, class: usize) -> &ClassProperties {
        &self.properties[class]
    }

    pub(super) fn is_lossless(&self) -> bool {
        self.properties.iter().all(|properties| properties.loss == 0.0)
    }

    /// Returns the loss probability if all paths share it and none has duplication, bandwidth limits or FIFO order.
    pub(super) fn uniform_loss(&self) -> Option<f64> {
        let loss = self.properties.first().map_or(0.0, |properties| properties.loss);
        let mut classes = self.properties.iter();
        if !classes.all(|properties| {
            properties.loss == loss && properties.duplicate == 0.0 && properties.pipes.is_empty() && !properties.fifo
        }) {
            return None;
        }
        Some(loss)
    }

    /// Returns each leg's delay sampler, if all paths share it. Considers node-client paths if `with_client`, and
    /// node-node paths otherwise.
    pub(super) fn uniform_samplers(&self, with_client: bool) -> [Option<Sampler>; Leg::COUNT] {
        let zones = self.zone_count as usize;
        let (nodes, clients) = self.locations.split_at(self.node_count as usize);
        let [nodes, clients] = [nodes, clients]
            .map(|locations| BTreeSet::from_iter(locations.iter().map(|location| location.zone as usize)));
        let others = if with_client { &clients } else { &nodes };
        let zone_pairs = nodes
            .iter()
            .flat_map(|node| others.iter().flat_map(move |other| [node * zones + other, other * zones + node]));
        let mut classes: Vec<usize> = zone_pairs.collect();
        if !with_client {
            classes.extend(nodes.iter().map(|zone| zones * zones + zone));
        }
        std::array::from_fn(|leg| {
            let mut samplers = classes.iter().map(|&class| self.single_hop_samplers[class][leg]);
            let first = samplers.next().filter(|&first| first != NOT_SINGLE_HOP)?;
            samplers.all(|other| other == first).then(|| self.samplers[usize::from(first)].clone())
        })
    }

    /// Samples the delay of a path in `class`, in nanoseconds.
    #[inline(always)]
    pub(super) fn sample_class(&self, class: usize, leg: Leg, bits: u64) -> u64 {
        match self.single_hop_samplers[class][leg.index()] {
            NOT_SINGLE_HOP => self.sample(&self.hops[class], leg, bits),
            sampler => self.samplers[sampler as usize].sample(bits),
        }
    }

    /// Samples the total delay over `hops`, in nanoseconds. The first hop uses `bits`; later hops use derived bits.
    pub(super) fn sample(&self, hops: &[u16], leg: Leg, bits: u64) -> u64 {
        debug_assert!(!hops.is_empty(), "client-to-client paths are not supported");
        match hops {
            [hop] => self.samplers[usize::from(self.legs[usize::from(*hop)][leg.index()])].sample(bits),
            _ => sample_sum(self.samplers(hops, leg), bits),
        }
    }

    /// Returns the index of the first delay equal to `hop`.
    pub(super) fn canonical_hop(&self, hop: u16) -> u16 {
        let legs = &self.legs[hop as usize];
        let first = self.legs.iter().position(|other| other == legs);
        first.map_or(hop, |first| first as u16)
    }

    /// Returns the sampler of `leg` for each hop, in order.
    pub(super) fn samplers(&self, hops: &[u16], leg: Leg) -> impl Iterator<Item = &Sampler> {
        hops.iter().map(move |&hop| &self.samplers[self.legs[hop as usize][leg.index()] as usize])
    }

    pub(super) fn locations(&self, endpoints: &EndpointSet) -> LocationSet {
        let mut set = LocationSet(vec![0; self.locations.len().div_ceil(64)]);
        for node in &endpoints.nodes {
            assert!(node.0 < self.node_count, "fault or link names an unknown node");
            set.add(node.0);
        }
        for group in &endpoints.groups {
            let group = self.groups[group.index()];
            for location in group.first..group.first + group.count {
                set.add(location);
            }
        }
        if !endpoints.regions.is_empty() {
            for location in 0..self.locations.len() as u32 {
                if self.region(location).is_some_and(|region| endpoints.regions.contains(&region)) {
                    set.add(location);
                }
            }
        }
        set
    }

    pub(super) fn location_count(&self) -> usize {
        self.locations.len()
    }
}

/// Sums one sample from each sampler. The first uses `bits`; the others use derived bits.
#[inline]
pub(super) fn sample_sum<'a>(samplers: impl Iterator<Item = &'a Sampler>, bits: u64) -> u64 {
    let mut total = 0;
    for (index, sampler) in samplers.enumerate() {
        let bits = if index == 0 { bits } else { derive(bits, index as u64) };
        // Each sample and the running total are at most half of `u64::MAX`, so the addition cannot overflow.
        total = (total + sampler.sample(bits)).min(VALUE_MAX);
    }
    total
}

/// A bit set of locations.
#[derive(Clone, Debug)]
pub(super) struct LocationSet(Vec<u64>);

impl LocationSet {
    fn add(&mut self, location: u32) {
        self.0[location as usize / 64] |= 1 << (location % 64);
    }

    #[inline]
    pub(super) fn contains(&self, location: u32) -> bool {
        self.0[location as usize / 64] >> (location % 64) & 1 == 1
    }
}

/// Computes the hops and properties of the path between two zones.
fn build_path(
    config: &Config,
    topology: &Topology,
    pipe_index: &impl Fn(u32, u32) -> Option<u32>,
    from: u32,
    to: u32,
) -> (Hops, ClassProperties) {
    let regions = config.regions;
    let defaults =
        ClassProperties { loss: config.loss, duplicate: config.duplicate, pipes: SmallVec::new(), fifo: config.fifo };
    let regionless_zone = 2 * regions;
    let client_zones = regions..2 * regions + 1;
    let client_count = u32::from(client_zones.contains(&from)) + u32::from(client_zones.contains(&to));
    if client_count == 2 {
        // Clients never message each other.
        return (Hops::new(), defaults);
    }
    if from == regionless_zone || to == regionless_zone {
        return (Hops::from([CLIENT_DELAY as u16]), defaults);
    }
    let (from, to) = (from % regions, to % regions);
    let mut hops = Hops::new();
    if client_count == 1 {
        hops.push(CLIENT_DELAY as u16);
    } else if from == to {
        hops.push(topology.region_link(from, to).delay.unwrap_or(WITHIN_REGION_DELAY) as u16);
    }
    let route = topology.route(from, to);
    let mut route_links: SmallVec<(u32, u32), 4> = route.windows(2).map(|pair| (pair[0], pair[1])).collect();
    for &(from, to) in &route_links {
        hops.push(topology.region_link(from, to).delay.expect("every hop of a route has a delay") as u16);
    }
    // A direct link between the two regions applies even if the route bypasses it or stays within one region.
    let direct = topology.region_link(from, to);
    if route_links.is_empty() {
        route_links.push((from, to));
    }
    let combined_probability = |field: fn(&RegionLink) -> Option<f64>| {
        // Each link loses or duplicates messages independently.
        let probabilities = route_links.iter().filter_map(|&(from, to)| field(topology.region_link(from, to)));
        let complement = probabilities
            .fold(None, |complement: Option<f64>, probability| Some(complement.unwrap_or(1.0) * (1.0 - probability)));
        field(direct).or(if route_links.len() == 1 { None } else { complement.map(|complement| 1.0 - complement) })
    };
    let properties = ClassProperties {
        loss: combined_probability(|link| link.loss).unwrap_or(defaults.loss),
        duplicate: combined_probability(|link| link.duplicate).unwrap_or(defaults.duplicate),
        pipes: route_links.iter().filter_map(|&(from, to)| pipe_index(from, to)).collect(),
        fifo: direct
            .fifo
            .or_else(|| {
                route_links.iter().filter_map(|&(from, to)| topology.region_link(from, to).fifo).reduce(|a, b| a && b)
            })
            .unwrap_or(defaults.fifo),
    };
    (hops, properties)
}
