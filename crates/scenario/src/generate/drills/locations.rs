//! Chooses the regions, racks and nodes that a drill targets: one of each distinct kind, because losing a small rack
//! says nothing about losing a large one.

use std::collections::BTreeSet;

use dynamo_sim_core::kernel::{NodeId, SegmentId};
use dynamo_sim_core::network::ClientSite;
use dynamo_sim_core::workload::Routing;

use super::DrillContext;
use super::context::loads_by_region;
use crate::name_table::NameTable;
use crate::spec::{Action, Spec};

/// Shares and loads that differ by less than this fraction count as equal. Random tokens alone cause such differences.
const TOLERANCE: f64 = 0.1;

/// The part of the cluster that a drill affects.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Target {
    /// The cluster as a whole.
    Cluster,
    Node,
    Rack,
    Region,
    /// The links between one region and all others.
    Links,
}

/// A location for a drill: its name, and the cluster context with the victim chosen there.
pub(super) struct Location<'a> {
    pub name: String,
    pub subject: DrillContext<'a>,
}

/// The properties of a set of members that determine the effect of losing them.
struct LossSignature {
    /// The member with the largest share of the ring, and that share.
    largest_owner: (NodeId, f64),
    /// The members' capacities, in ascending order.
    capacities: Vec<f64>,
    /// At index `i`, the fraction of all keys that have more than `i` replicas on these members.
    replica_fractions: Vec<f64>,
    /// For each client group: how many of these members its load balancer lists, and whether its clients are in their
    /// rack.
    clients: Vec<(usize, bool)>,
}

impl LossSignature {
    fn new(subject: &DrillContext<'_>, nodes: &[NodeId]) -> LossSignature {
        let config = subject.config;
        let layout = subject.config.layout();
        let ring = layout.initial_ring(&config.ring.initial_members);
        let mut fractions = Vec::new();
        for segment in (0..ring.segments()).map(SegmentId) {
            let owners = ring.votes_of(segment, config.ring.replicas);
            let local_replicas = owners.iter().filter(|owner| nodes.binary_search(owner).is_ok()).count();
            fractions.resize(fractions.len().max(local_replicas), 0.0);
            for share in &mut fractions[..local_replicas] {
                *share += layout.share_of(segment);
            }
        }
        let mut capacities: Vec<f64> =
            nodes.iter().map(|node| subject.name_table.nodes[node.index()].capacity).collect();
        capacities.sort_by(f64::total_cmp);
        let clients = config.groups.iter().zip(&config.network.groups).map(|(group, site)| {
            let listed = pinned_nodes(&group.routing).iter().filter(|node| nodes.contains(node)).count();
            (listed, nodes.iter().any(|node| *site == ClientSite::Rack(config.network.nodes[node.index()])))
        });
        let largest_owner = subject.largest_owner(|node| nodes.contains(&node)).unwrap_or((nodes[0], 0.0));
        LossSignature { largest_owner, capacities, replica_fractions: fractions, clients: clients.collect() }
    }

    /// Returns whether losing these members is representative of losing the `other` members.
    fn represents(&self, other: &LossSignature) -> bool {
        self.capacities == other.capacities
            && self.clients == other.clients
            && self.replica_fractions.len() == other.replica_fractions.len()
            && self
                .replica_fractions
                .iter()
                .zip(&other.replica_fractions)
                .all(|(fractions, other)| *other <= fractions * (1.0 + TOLERANCE))
    }
}

/// Returns the nodes to which a client group is restricted, or an empty slice if the scenario lists none.
fn pinned_nodes(routing: &Routing) -> &[NodeId] {
    match routing {
        Routing::LoadBalancer { among, .. } => among.as_deref().unwrap_or(&[]),
        Routing::RingAware { .. } | Routing::ClientDriven { .. } => &[],
    }
}

/// The properties of a region that has members.
struct RegionSignature {
    signature: LossSignature,
    /// The region's racks, starting with those that hold the most replicas of a key.
    racks: Vec<LossSignature>,
    /// For each client group, the operations per second of its clients in this region.
    loads: Vec<f64>,
}

impl RegionSignature {
    fn new(subject: &DrillContext<'_>, region: u32) -> Option<RegionSignature> {
        let location = |node: &NodeId| subject.config.network.nodes[node.index()];
        let mut nodes = subject.config.ring.initial_members.clone();
        nodes.retain(|node| location(node).region == region);
        nodes.sort();
        let signature = nodes.first().map(|_| LossSignature::new(subject, &nodes))?;
        nodes.sort_by_key(|node| (location(node).rack, *node));
        let racks = nodes.chunk_by(|left, right| location(left).rack == location(right).rack);
        let mut racks: Vec<LossSignature> = racks.map(|nodes| LossSignature::new(subject, nodes)).collect();
        // Round, because sums of equal shares differ by floating-point error.
        let weight = |rack: &LossSignature| {
            [rack.replica_fractions.last().copied().unwrap_or(0.0), rack.largest_owner.1]
                .map(|share| (share * 1e6).round() as u64)
        };
        racks.sort_by_key(|rack| {
            (std::cmp::Reverse((rack.replica_fractions.len(), weight(rack))), rack.largest_owner.0)
        });
        let loads =
            loads_by_region(subject.config, &subject.rates).iter().map(|group| group[region as usize]).collect();
        Some(RegionSignature { signature, racks, loads })
    }

    fn represents(&self, other: &RegionSignature) -> bool {
        let is_close = |(left, right): (&f64, &f64)| (left - right).abs() <= TOLERANCE * left.max(*right);
        self.signature.represents(&other.signature)
            && self.loads.iter().zip(&other.loads).all(is_close)
            && other.racks.iter().all(|rack| self.racks.iter().any(|own_rack| own_rack.represents(rack)))
    }
}

/// Removes redundant items: an item is dropped if `represents(earlier, item)` is true for an earlier item that was
/// kept.
fn representatives<T>(items: impl IntoIterator<Item = T>, represents: impl Fn(&T, &T) -> bool) -> Vec<T> {
    let mut kept: Vec<T> = Vec::new();
    for candidate in items {
        if !kept.iter().any(|earlier| represents(earlier, &candidate)) {
            kept.push(candidate);
        }
    }
    kept
}

/// The distinct kinds of regions, racks and nodes in a cluster.
pub(super) struct Locations<'s, 'a> {
    subject: &'s DrillContext<'a>,
    /// One region of each kind, starting with the region of the default victim.
    regions: Vec<RegionSignature>,
    region_count: usize,
}

impl<'s, 'a> Locations<'s, 'a> {
    pub(super) fn new(subject: &'s DrillContext<'a>) -> Locations<'s, 'a> {
        let network = &subject.config.network;
        let mut regions: Vec<RegionSignature> =
            (0..network.regions).filter_map(|region| RegionSignature::new(subject, region)).collect();
        let is_elsewhere = |region: &RegionSignature| {
            subject.node_info(region.signature.largest_owner.0).region != subject.victim.region
        };
        regions.sort_by_key(|region| (is_elsewhere(region), region.signature.largest_owner.0));
        // Entries in `network.links` may give each region different delays, and then no region can represent another.
        // The exception is a single symmetric link between the only two regions.
        let has_one_link = regions.len() == 2 && matches!(&network.links[..], [link] if link.symmetric);
        let region_count = regions.len();
        let have_equal_links = network.links.is_empty() || has_one_link;
        let regions = representatives(regions, |left, right| have_equal_links && left.represents(right));
        Locations { subject, regions, region_count }
    }

    /// Returns the locations at which to run a drill with this target.
    pub(super) fn for_target(&self, target: Target) -> Vec<Location<'a>> {
        let region_victims = self.regions.iter().map(|region| region.signature.largest_owner);
        let victims: Vec<(NodeId, f64)> = match target {
            Target::Cluster => region_victims.take(1).collect(),
            // There is only one way to partition two regions.
            Target::Links if self.region_count == 2 => region_victims.take(1).collect(),
            Target::Region | Target::Links => region_victims.collect(),
            Target::Node => self.add_pinned_victims(region_victims.collect()),
            Target::Rack => {
                let racks = self
                    .regions
                    .iter()
                    .flat_map(|region| representatives(&region.racks, |left, right| left.represents(right)));
                racks.map(|rack| rack.largest_owner).collect()
            }
        };
        let location = |(node, share): (NodeId, f64)| {
            let victim = self.subject.node_info(node).clone();
            let name = match target {
                Target::Node => &victim.name,
                Target::Rack => &victim.rack,
                Target::Cluster | Target::Region | Target::Links => &victim.region,
            };
            Location {
                name: name.clone(),
                subject: DrillContext { victim, victim_share: share, ..self.subject.clone() },
            }
        };
        victims.into_iter().map(location).collect()
    }

    /// Adds a victim for each client group that is restricted to certain nodes, unless one of those nodes is already a
    /// victim. Otherwise no drill would hit a node that the group sends its requests to.
    fn add_pinned_victims(&self, mut victims: Vec<(NodeId, f64)>) -> Vec<(NodeId, f64)> {
        for listed in self.subject.config.groups.iter().map(|group| pinned_nodes(&group.routing)) {
            if !victims.iter().any(|(victim, _)| listed.contains(victim)) {
                let member = listed.iter().find(|node| self.subject.node_info(**node).member);
                victims.extend(
                    self.subject.largest_owner(|node| listed.contains(&node)).or(member.map(|node| (*node, 0.0))),
                );
            }
        }
        victims
    }
}

/// Returns the region that a generated drill affects, based on its first step, or `None` unless it is a single region.
pub fn target_region(drill: &Spec) -> Option<String> {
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
            // A partition between two regions affects both equally.
            if only_region(names.nodes_of(others)?).is_some() {
                return None;
            }
            isolated
        }
        // No drill that has a location starts with any other action.
        _ => return None,
    };
    only_region(names.nodes_of(selector)?)
}
