//! Chooses the regions, racks and nodes in which a drill is tried: one of each distinct kind, because losing a small
//! rack says nothing about losing a large one.

use std::collections::BTreeSet;

use super::Subject;
use super::subject::loads;
use crate::kernel::ids::{NodeId, SegmentId};
use crate::kernel::sort;
use crate::network::Site;
use crate::scenario::name_table::NameTable;
use crate::scenario::spec::{Action, Spec};
use crate::workload::config::Routing;

/// Shares and loads that differ by less than this fraction count as equal. Random tokens alone cause such differences.
const TOLERANCE: f64 = 0.1;

/// What a drill hits.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Target {
    /// The cluster as a whole.
    Cluster,
    Node,
    Rack,
    Region,
    /// The links of a region to all others.
    Links,
}

/// A location for a drill: its name, and the cluster with the victim chosen there.
pub(super) struct Location<'a> {
    pub name: String,
    pub subject: Subject<'a>,
}

/// The properties of a set of members that determine the effect of losing them.
struct LossSignature {
    /// The member with the largest share of the ring, and that share.
    fullest: (NodeId, f64),
    /// The members' capacities, in ascending order.
    capacities: Vec<f64>,
    /// The shares of all keys that have at least one copy here, two, and so on.
    copies: Vec<f64>,
    /// For each client group: how many of these members its load balancer names, and whether its clients are in their
    /// rack.
    clients: Vec<(usize, bool)>,
}

impl LossSignature {
    fn new(subject: &Subject<'_>, nodes: &[NodeId]) -> LossSignature {
        let config = subject.config;
        let layout = subject.config.layout();
        let ring = layout.initial_ring(&config.ring.initial_members);
        let mut copies = Vec::new();
        for segment in (0..ring.segments()).map(SegmentId) {
            let owners = ring.votes_of(segment, config.ring.replicas);
            let here = owners.iter().filter(|owner| nodes.binary_search(owner).is_ok()).count();
            copies.resize(copies.len().max(here), 0.0);
            for share in &mut copies[..here] {
                *share += layout.share_of(segment);
            }
        }
        let mut capacities: Vec<f64> =
            nodes.iter().map(|node| subject.name_table.nodes[node.index()].capacity).collect();
        sort::by(&mut capacities, f64::total_cmp);
        let clients = config.groups.iter().zip(&config.network.groups).map(|(group, site)| {
            let named = named_nodes(&group.routing).iter().filter(|node| nodes.contains(node)).count();
            (named, nodes.iter().any(|node| *site == Site::Rack(config.network.nodes[node.index()])))
        });
        let fullest = subject.fullest(|node| nodes.contains(&node)).unwrap_or((nodes[0], 0.0));
        LossSignature { fullest, capacities, copies, clients: clients.collect() }
    }

    /// Whether losing these members is representative of losing the `other` members.
    fn stands_for(&self, other: &LossSignature) -> bool {
        self.capacities == other.capacities
            && self.clients == other.clients
            && self.copies.len() == other.copies.len()
            && self.copies.iter().zip(&other.copies).all(|(copies, other)| *other <= copies * (1.0 + TOLERANCE))
    }
}

/// The only nodes that a group of clients sends to, if the scenario names them.
fn named_nodes(routing: &Routing) -> &[NodeId] {
    match routing {
        Routing::LoadBalancer { among, .. } => among.as_deref().unwrap_or(&[]),
        Routing::RingAware { .. } | Routing::ClientDriven { .. } => &[],
    }
}

/// A region with members.
struct Region {
    whole: LossSignature,
    /// The region's racks, those with the most copies of a key first.
    racks: Vec<LossSignature>,
    /// For each client group, the operations per second of its clients in this region.
    loads: Vec<f64>,
}

impl Region {
    fn new(subject: &Subject<'_>, region: u32) -> Option<Region> {
        let location = |node: &NodeId| subject.config.network.nodes[node.index()];
        let mut nodes = subject.config.ring.initial_members.clone();
        nodes.retain(|node| location(node).region == region);
        sort::ascending(&mut nodes);
        let whole = nodes.first().map(|_| LossSignature::new(subject, &nodes))?;
        sort::by_key(&mut nodes, |node| (location(node).rack, *node));
        let racks = nodes.chunk_by(|left, right| location(left).rack == location(right).rack);
        let mut racks: Vec<LossSignature> = racks.map(|nodes| LossSignature::new(subject, nodes)).collect();
        // Sums of equal shares differ by rounding.
        let weight = |rack: &LossSignature| {
            [rack.copies.last().copied().unwrap_or(0.0), rack.fullest.1].map(|share| (share * 1e6).round() as u64)
        };
        sort::by_key(&mut racks, |rack| (std::cmp::Reverse((rack.copies.len(), weight(rack))), rack.fullest.0));
        let loads = loads(subject.config, &subject.rates).iter().map(|group| group[region as usize]).collect();
        Some(Region { whole, racks, loads })
    }

    fn stands_for(&self, other: &Region) -> bool {
        let is_near = |(left, right): (&f64, &f64)| (left - right).abs() <= TOLERANCE * left.max(*right);
        self.whole.stands_for(&other.whole)
            && self.loads.iter().zip(&other.loads).all(is_near)
            && other.racks.iter().all(|rack| self.racks.iter().any(|known| known.stands_for(rack)))
    }
}

/// Keeps one representative of each kind: an item is dropped if an earlier item stands for it.
fn distinct_kinds<T>(all: impl IntoIterator<Item = T>, stands_for: impl Fn(&T, &T) -> bool) -> Vec<T> {
    let mut kept: Vec<T> = Vec::new();
    for candidate in all {
        if !kept.iter().any(|known| stands_for(known, &candidate)) {
            kept.push(candidate);
        }
    }
    kept
}

/// The distinct kinds of regions, racks and nodes in a cluster.
pub(super) struct Locations<'s, 'a> {
    subject: &'s Subject<'a>,
    /// One region of each kind, beginning with the region of the subject's victim.
    regions: Vec<Region>,
    region_count: usize,
}

impl<'s, 'a> Locations<'s, 'a> {
    pub fn new(subject: &'s Subject<'a>) -> Locations<'s, 'a> {
        let network = &subject.config.network;
        let mut regions: Vec<Region> = (0..network.regions).filter_map(|region| Region::new(subject, region)).collect();
        let is_elsewhere = |region: &Region| subject.info(region.whole.fullest.0).region != subject.victim.region;
        sort::by_key(&mut regions, |region| (is_elsewhere(region), region.whole.fullest.0));
        // Links give each region delays of its own, unless there is just the one between two regions.
        let has_one_link = regions.len() == 2 && matches!(&network.links[..], [link] if link.symmetric);
        let region_count = regions.len();
        let have_equal_links = network.links.is_empty() || has_one_link;
        let regions = distinct_kinds(regions, |left, right| have_equal_links && left.stands_for(right));
        Locations { subject, regions, region_count }
    }

    /// Where a drill with this target is tried.
    pub fn for_drill(&self, target: Target) -> Vec<Location<'a>> {
        let of_regions = self.regions.iter().map(|region| region.whole.fullest);
        let victims: Vec<(NodeId, f64)> = match target {
            Target::Cluster => of_regions.take(1).collect(),
            // Two regions have one cut between them.
            Target::Links if self.region_count == 2 => of_regions.take(1).collect(),
            Target::Region | Target::Links => of_regions.collect(),
            Target::Node => self.with_named_nodes(of_regions.collect()),
            Target::Rack => {
                let racks = self
                    .regions
                    .iter()
                    .flat_map(|region| distinct_kinds(&region.racks, |left, right| left.stands_for(right)));
                racks.map(|rack| rack.fullest).collect()
            }
        };
        let location = |(node, share): (NodeId, f64)| {
            let victim = self.subject.info(node).clone();
            let name = match target {
                Target::Node => &victim.name,
                Target::Rack => &victim.rack,
                Target::Cluster | Target::Region | Target::Links => &victim.region,
            };
            Location { name: name.clone(), subject: Subject { victim, share, ..self.subject.clone() } }
        };
        victims.into_iter().map(location).collect()
    }

    /// Adds a victim for each client group that sends to none of the existing victims.
    fn with_named_nodes(&self, mut victims: Vec<(NodeId, f64)>) -> Vec<(NodeId, f64)> {
        for named in self.subject.config.groups.iter().map(|group| named_nodes(&group.routing)) {
            if !victims.iter().any(|(victim, _)| named.contains(victim)) {
                let member = named.iter().find(|node| self.subject.info(**node).member);
                victims.extend(self.subject.fullest(|node| named.contains(&node)).or(member.map(|node| (*node, 0.0))));
            }
        }
        victims
    }
}

/// The region that a written drill hits, judging by its first step; `None` unless that is a single region.
pub(crate) fn target_region(drill: &Spec) -> Option<String> {
    let names = NameTable::of(drill);
    let only_region = |nodes: BTreeSet<usize>| {
        let region = &names.nodes[*nodes.first()?].region;
        nodes.iter().all(|node| names.nodes[*node].region == *region).then(|| region.clone())
    };
    let selector = match &drill.script.first()?.action {
        Action::Crash(crash) => &crash.nodes,
        Action::Pause(pause) => &pause.nodes,
        Action::Slow(slow) => &slow.nodes,
        Action::Join(join) => return Some(names.nodes[names.node(&join.node)?].region.clone()),
        Action::Cut(cut) => {
            let [isolated, others] = cut.between.as_deref()? else { return None };
            // A partition between two regions hits both alike.
            if only_region(names.nodes_of(others)?).is_some() {
                return None;
            }
            isolated
        }
        // No drill with a place begins with another action.
        _ => return None,
    };
    only_region(names.nodes_of(selector)?)
}
