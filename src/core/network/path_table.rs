//! The topology compiled into tables by class of path, not by pair of nodes.
//!
//! A spot is a node, or a group of clients in one region. Spots lie in zones, and a pair of zones (or a rack) is a
//! class of paths with common delays, loss and pipes. Finding the class of a message takes two loads and a
//! multiplication. Faults and links between single nodes are not part of the map.

use std::collections::BTreeSet;

use smallvec::SmallVec;

use crate::kernel::dist::{Dist, Sampler, VALUE_MAX};
use crate::kernel::ids::{Endpoint, GroupId};
use crate::kernel::rng::derive;
use crate::kernel::sampler::SamplerCache;

use super::config::{Config, Delay, EndpointSet, Site};
use super::leg::Leg;
use super::topology::{CLIENT_DELAY, RegionLink, Topology, WITHIN_RACK_DELAY, WITHIN_REGION_DELAY};

/// A sender or receiver of messages: a node, or a group of clients in one region.
#[derive(Clone, Copy, Debug)]
pub(super) struct EndpointLocation {
    /// First one zone for the nodes of each region, then one for the clients of each region, then one for clients in no
    /// region.
    zone: u32,
    rack: u32,
}

#[derive(Clone, Copy, Debug)]
struct GroupSpots {
    first: u32,
    /// The number of spots over which its sessions are spread.
    spread: u32,
}

/// The properties of a class of paths, except for its delays.
#[derive(Clone, Debug)]
pub(super) struct ClassProperties {
    pub loss: f64,
    pub duplicate: f64,
    /// Numbers of the pipes on the path; if empty, the sender's own.
    pub pipes: SmallVec<[u32; 2]>,
    pub fifo: bool,
}

/// The numbers of the delays on a path, in order.
pub(super) type Hops = SmallVec<[u16; 4]>;

/// In place of a sampler: the path has several delays, or none.
const SEVERAL: u16 = u16::MAX;

/// Spots, classes of paths and samplers.
#[derive(Clone, Debug)]
pub(super) struct PathTable {
    nodes: u32,
    spots: Vec<EndpointLocation>,
    groups: Vec<GroupSpots>,
    zones: u32,
    /// By class (zone × zone, then one for each region's racks) and leg, the number of the sampler; or [`SEVERAL`].
    direct: Vec<[u16; Leg::COUNT]>,
    /// Indexed by class.
    hops: Vec<Hops>,
    terms: Vec<ClassProperties>,
    /// By delay and leg, the number of its sampler. Equal distributions share one.
    legs: Vec<[u16; Leg::COUNT]>,
    samplers: Vec<Sampler>,
    dists: Vec<Dist>,
    /// Of each distribution, in nanoseconds.
    means: Vec<f64>,
    /// Bytes per second of each pipe.
    pub pipes: Vec<f64>,
}

impl PathTable {
    /// # Panics
    /// If two regions are not connected, which `check` reports before.
    pub fn new(config: &Config, topology: &Topology, shared: &SamplerCache) -> PathTable {
        let unrouted = topology.unrouted();
        assert!(unrouted.is_empty(), "every region can be reached from every other: {unrouted:?}");
        let regions = config.regions;
        let mut map = PathTable {
            nodes: config.nodes.len() as u32,
            spots: config.nodes.iter().map(|place| EndpointLocation { zone: place.region, rack: place.rack }).collect(),
            groups: Vec::new(),
            zones: 2 * regions + 1,
            direct: Vec::new(),
            hops: Vec::new(),
            terms: Vec::new(),
            legs: Vec::new(),
            samplers: Vec::new(),
            dists: Vec::new(),
            means: Vec::new(),
            pipes: Vec::new(),
        };
        for site in &config.groups {
            map.add_group(*site, regions);
        }
        for delay in &topology.delays {
            map.add_delay(delay, shared);
        }
        map.add_classes(config, topology);
        map
    }

    fn add_group(&mut self, site: Site, regions: u32) {
        // A client is in no rack, so its rack number differs from that of any node.
        let client = |zone| EndpointLocation { zone, rack: u32::MAX };
        let first = self.spots.len() as u32;
        let spread = if site == Site::Spread { regions } else { 1 };
        self.groups.push(GroupSpots { first, spread });
        match site {
            Site::Region(region) => self.spots.push(client(regions + region)),
            Site::Rack(place) => self.spots.push(client(regions + place.region)),
            Site::Nowhere => self.spots.push(client(2 * regions)),
            Site::Spread => self.spots.extend((0..regions).map(|region| client(regions + region))),
        }
    }

    /// The mean delay of a leg between two spots, in nanoseconds.
    pub fn mean_delay(&self, from: u32, to: u32, leg: Leg) -> f64 {
        self.mean_delay_for_hops(self.hops(self.path_class(from, to)), leg)
    }

    /// The mean delay of a message over these hops, in nanoseconds.
    pub fn mean_delay_for_hops(&self, hops: &[u16], leg: Leg) -> f64 {
        let sampler = |hop: &u16| usize::from(self.legs[usize::from(*hop)][leg.index()]);
        hops.iter().map(|hop| self.means[sampler(hop)]).sum()
    }

    /// Upper estimates of the round trip of a read, but for the chance `tail`, in nanoseconds. The rows are the zones
    /// of the coordinator, and one more has the round trips within a rack. The columns are the regions of the replica.
    pub fn tail_round_trips(&self, tail: f64) -> Vec<Vec<u64>> {
        let quantiles = Vec::from_iter(self.dists.iter().map(|dist| dist.upper_quantile(tail)));
        let slow = |class: usize, leg: Leg| -> f64 {
            self.hops(class).iter().map(|&hop| quantiles[usize::from(self.legs[usize::from(hop)][leg.index()])]).sum()
        };
        let zones = self.zones as usize;
        let round_trip = |zone: usize, region: usize| {
            let back = if zone < zones { region * zones + zone } else { zone * zones + region };
            (slow(zone * zones + region, Leg::ReadRequest) + slow(back, Leg::ReadResponse)) as u64
        };
        (0..=zones).map(|zone| (0..zones / 2).map(|region| round_trip(zone, region)).collect()).collect()
    }

    /// Adds a delay and returns its number.
    pub fn add_delay(&mut self, delay: &Delay, shared: &SamplerCache) -> u16 {
        let mut last = None;
        let legs: [usize; Leg::COUNT] = std::array::from_fn(|leg| {
            let dist = &delay.legs[leg];
            // Most delays are the same for all legs.
            let as_before = if leg > 0 && *dist == delay.legs[leg - 1] { last } else { None };
            let known = as_before.or_else(|| self.dists.iter().position(|other| other == dist));
            let sampler = known.unwrap_or_else(|| {
                self.dists.push(dist.clone());
                self.means.push(dist.mean());
                self.samplers.push(shared.get(dist));
                self.samplers.len() - 1
            });
            last = Some(sampler);
            sampler
        });
        assert!(self.samplers.len() < SEVERAL as usize, "fewer than 65 535 distributions are given");
        let legs = legs.map(|sampler| sampler as u16);
        self.legs.push(legs);
        u16::try_from(self.legs.len() - 1).expect("fewer than 65 536 delays are given")
    }

    fn add_classes(&mut self, config: &Config, topology: &Topology) {
        let regions = config.regions;
        // One pipe for each direction of each wire with a bandwidth.
        let mut pipes = vec![None; (regions * regions) as usize];
        for from in 0..regions {
            for to in 0..regions {
                if let Some(bandwidth) = topology.region_link(from, to).bandwidth {
                    pipes[(from * regions + to) as usize] = Some(self.pipes.len() as u32);
                    self.pipes.push(bandwidth);
                }
            }
        }
        let pipe = |from: u32, to: u32| pipes[(from * regions + to) as usize];
        for from in 0..self.zones {
            for to in 0..self.zones {
                let (hops, terms) = path(config, topology, &pipe, from, to);
                self.hops.push(hops);
                self.terms.push(terms);
            }
        }
        for region in 0..regions {
            let (mut hops, terms) = path(config, topology, &pipe, region, region);
            if !topology.region_link(region, region).has_explicit_delay {
                hops = Hops::from_slice(&[WITHIN_RACK_DELAY as u16]);
            }
            self.hops.push(hops);
            self.terms.push(terms);
        }
        for hops in &self.hops {
            let several = [SEVERAL; Leg::COUNT];
            self.direct.push(if let [hop] = hops[..] { self.legs[hop as usize] } else { several });
        }
    }

    /// The spot of an endpoint; `group` is that of the client.
    #[inline]
    pub fn location(&self, end: Endpoint, group: GroupId) -> u32 {
        match (end.as_node(), end.as_client()) {
            (Some(node), _) => {
                debug_assert!(node.0 < self.nodes, "a message has an end that is a node of the network");
                node.0
            }
            (_, Some(session)) => {
                let group = self.groups[group.index()];
                if group.spread == 1 { group.first } else { group.first + session.0 % group.spread }
            }
            (None, None) => unreachable!("an end is a node or a client"),
        }
    }

    /// The region of a spot; `None` for a client in no region.
    #[inline]
    pub fn region(&self, spot: u32) -> Option<u32> {
        let regions = (self.zones - 1) / 2;
        let zone = self.spots[spot as usize].zone;
        if zone < regions { Some(zone) } else { Some(zone - regions).filter(|&region| region < regions) }
    }

    /// The class of the path between two spots.
    #[inline]
    pub fn path_class(&self, from: u32, to: u32) -> usize {
        let (from, to) = (self.spots[from as usize], self.spots[to as usize]);
        if from.zone == to.zone && from.rack == to.rack {
            self.zones as usize * self.zones as usize + from.zone as usize
        } else {
            from.zone as usize * self.zones as usize + to.zone as usize
        }
    }

    #[inline]
    pub fn hops(&self, class: usize) -> &[u16] {
        &self.hops[class]
    }

    pub fn properties(&self, class: usize) -> &ClassProperties {
        &self.terms[class]
    }

    pub fn is_lossless(&self) -> bool {
        self.terms.iter().all(|terms| terms.loss == 0.0)
    }

    /// The chance of a loss, if it is the same on all paths and nothing else but a delay happens to messages.
    pub fn uniform_loss(&self) -> Option<f64> {
        let loss = self.terms.first().map_or(0.0, |terms| terms.loss);
        let mut all = self.terms.iter();
        if !all.all(|terms| terms.loss == loss && terms.duplicate == 0.0 && terms.pipes.is_empty() && !terms.fifo) {
            return None;
        }
        Some(loss)
    }

    /// By leg, between nodes or between a node and a client: the sampler of its delay, if that is the same on all paths.
    pub fn uniform_samplers(&self, with_client: bool) -> [Option<Sampler>; Leg::COUNT] {
        let zones = self.zones as usize;
        let (nodes, clients) = self.spots.split_at(self.nodes as usize);
        let [nodes, clients] =
            [nodes, clients].map(|spots| BTreeSet::from_iter(spots.iter().map(|spot| spot.zone as usize)));
        let others = if with_client { &clients } else { &nodes };
        let across = nodes
            .iter()
            .flat_map(|node| others.iter().flat_map(move |other| [node * zones + other, other * zones + node]));
        let mut classes: Vec<usize> = across.collect();
        if !with_client {
            classes.extend(nodes.iter().map(|zone| zones * zones + zone));
        }
        std::array::from_fn(|leg| {
            let mut samplers = classes.iter().map(|&class| self.direct[class][leg]);
            let first = samplers.next().filter(|&first| first != SEVERAL)?;
            samplers.all(|other| other == first).then(|| self.samplers[usize::from(first)].clone())
        })
    }

    /// Draws the delay of a path of this class in nanoseconds.
    #[inline(always)]
    pub fn sample_class(&self, class: usize, leg: Leg, bits: u64) -> u64 {
        match self.direct[class][leg.index()] {
            SEVERAL => self.sample(&self.hops[class], leg, bits),
            sampler => self.samplers[sampler as usize].sample(bits),
        }
    }

    /// Draws the sum of these delays in nanoseconds. The first uses `bits`, each further one bits derived from them.
    pub fn sample(&self, hops: &[u16], leg: Leg, bits: u64) -> u64 {
        debug_assert!(!hops.is_empty(), "a message goes between two nodes, or a client and a node");
        match hops {
            [hop] => self.samplers[usize::from(self.legs[usize::from(*hop)][leg.index()])].sample(bits),
            _ => sample_sum(self.samplers(hops, leg), bits),
        }
    }

    /// The first delay that is equal to this one.
    pub fn canonical_hop(&self, hop: u16) -> u16 {
        let legs = &self.legs[hop as usize];
        let first = self.legs.iter().position(|other| other == legs);
        first.map_or(hop, |first| first as u16)
    }

    /// The samplers of a leg over these delays, in order.
    pub fn samplers(&self, hops: &[u16], leg: Leg) -> impl Iterator<Item = &Sampler> {
        hops.iter().map(move |&hop| &self.samplers[self.legs[hop as usize][leg.index()] as usize])
    }

    pub fn locations(&self, ends: &EndpointSet) -> LocationSet {
        let mut spots = LocationSet(vec![0; self.spots.len().div_ceil(64)]);
        for node in &ends.nodes {
            assert!(node.0 < self.nodes, "a fault or link names nodes of the network");
            spots.add(node.0);
        }
        for group in &ends.groups {
            let group = self.groups[group.index()];
            for spot in group.first..group.first + group.spread {
                spots.add(spot);
            }
        }
        if !ends.regions.is_empty() {
            for spot in 0..self.spots.len() as u32 {
                if self.region(spot).is_some_and(|region| ends.regions.contains(&region)) {
                    spots.add(spot);
                }
            }
        }
        spots
    }

    pub fn location_count(&self) -> usize {
        self.spots.len()
    }
}

/// The sum of a draw from each sampler. The first uses `bits`, each further one bits derived from them.
#[inline]
pub(super) fn sample_sum<'a>(samplers: impl Iterator<Item = &'a Sampler>, bits: u64) -> u64 {
    let mut total = 0;
    for (number, sampler) in samplers.enumerate() {
        let bits = if number == 0 { bits } else { derive(bits, number as u64) };
        // Each draw and the sum are at most half of the largest number, so the addition cannot overflow.
        total = (total + sampler.sample(bits)).min(VALUE_MAX);
    }
    total
}

/// A set of spots, one bit each.
#[derive(Clone, Debug)]
pub(super) struct LocationSet(Vec<u64>);

impl LocationSet {
    fn add(&mut self, spot: u32) {
        self.0[spot as usize / 64] |= 1 << (spot % 64);
    }

    #[inline]
    pub fn contains(&self, spot: u32) -> bool {
        self.0[spot as usize / 64] >> (spot % 64) & 1 == 1
    }
}

/// Hops and terms of the path between two zones.
fn path(
    config: &Config,
    topology: &Topology,
    pipe: &impl Fn(u32, u32) -> Option<u32>,
    from: u32,
    to: u32,
) -> (Hops, ClassProperties) {
    let regions = config.regions;
    let general =
        ClassProperties { loss: config.loss, duplicate: config.duplicate, pipes: SmallVec::new(), fifo: config.fifo };
    let nowhere = 2 * regions;
    let client = regions..2 * regions + 1;
    let clients = u32::from(client.contains(&from)) + u32::from(client.contains(&to));
    if clients == 2 {
        // Clients send each other no messages.
        return (Hops::new(), general);
    }
    if from == nowhere || to == nowhere {
        return (Hops::from_slice(&[CLIENT_DELAY as u16]), general);
    }
    let (from, to) = (from % regions, to % regions);
    let mut hops = Hops::new();
    if clients == 1 {
        hops.push(CLIENT_DELAY as u16);
    } else if from == to {
        hops.push(topology.region_link(from, to).delay.unwrap_or(WITHIN_REGION_DELAY) as u16);
    }
    let route = topology.route(from, to);
    let mut taken: SmallVec<[(u32, u32); 4]> = route.windows(2).map(|pair| (pair[0], pair[1])).collect();
    for &(from, to) in &taken {
        hops.push(topology.region_link(from, to).delay.expect("a route leads over wires") as u16);
    }
    // A link between these two regions applies even if the route does not use it, or needs no wire.
    let direct = topology.region_link(from, to);
    if taken.is_empty() {
        taken.push((from, to));
    }
    let along_path = |term: fn(&RegionLink) -> Option<f64>| {
        // Losses on wires are independent.
        let given = taken.iter().filter_map(|&(from, to)| term(topology.region_link(from, to)));
        let passed = given.fold(None, |passed: Option<f64>, chance| Some(passed.unwrap_or(1.0) * (1.0 - chance)));
        term(direct).or(if taken.len() == 1 { None } else { passed.map(|passed| 1.0 - passed) })
    };
    let terms = ClassProperties {
        loss: along_path(|wire| wire.loss).unwrap_or(general.loss),
        duplicate: along_path(|wire| wire.duplicate).unwrap_or(general.duplicate),
        pipes: taken.iter().filter_map(|&(from, to)| pipe(from, to)).collect(),
        fifo: direct
            .fifo
            .or_else(|| {
                taken.iter().filter_map(|&(from, to)| topology.region_link(from, to).fifo).reduce(|a, b| a && b)
            })
            .unwrap_or(general.fifo),
    };
    (hops, terms)
}
