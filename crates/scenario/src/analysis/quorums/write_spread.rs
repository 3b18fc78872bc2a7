//! Computes the fewest replicas, nodes, racks and regions that may hold a write when it is acknowledged.
//!
//! Only a key's owners in the initial ring are considered. The stand-ins of a sloppy quorum may be anywhere.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[cfg(test)]
mod tests;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_core::protocol::{Quota, Scope, required_in_region, required_responses};
use dynamo_sim_core::ring::{Layout, Spread};
use dynamo_sim_core::workload::Failover;
use dynamo_sim_data::encoding::is_default;

use super::coordinators::coordinator_regions;
use super::{QuorumOverride, ReplicationFactors};
use crate::name_table::NameTable;
use crate::spec::{Action, Among, ClientGroup, Routing, Spec};

/// No further ring is examined after this many ranges. Rings of other seeds would repeat the same patterns.
const ENOUGH_RANGES: usize = 10_000;

/// The least that is certain to hold an acknowledged write of some clients, if it is coordinated in one region.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct WriteSpread {
    /// The client group; missing for the script's writes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clients: Option<String>,
    /// The coordinator's region.
    pub region: String,
    /// Whether the clients use this region only while their own is unreachable.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_failover: bool,
    /// The number of acknowledgements; 0 if a hint is enough.
    pub acks: u32,
    /// Missing if the placement is unknown, or if no range has enough replicas for such a write.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub domains: Option<DomainCounts>,
}

/// A number of failure domains of each size.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct DomainCounts {
    pub nodes: u32,
    pub racks: u32,
    pub regions: u32,
}

impl DomainCounts {
    /// Returns the lower count for each size of domain.
    pub fn min(self, other: DomainCounts) -> DomainCounts {
        DomainCounts {
            nodes: self.nodes.min(other.nodes),
            racks: self.racks.min(other.racks),
            regions: self.regions.min(other.regions),
        }
    }

    /// Returns the largest size of domain of which `self` has fewer than `other`, as a plural noun, and the counts of
    /// `other` and `self`.
    pub fn shortfall(self, other: DomainCounts) -> Option<(&'static str, [u32; 2])> {
        let counts = [
            ("regions", [other.regions, self.regions]),
            ("racks", [other.racks, self.racks]),
            ("nodes", [other.nodes, self.nodes]),
        ];
        counts.into_iter().find(|(_, [other, own])| own < other)
    }
}

/// Returns the spread of the writes of each client group and of the script, for each region that can coordinate them.
///
/// `layouts` are the scenario's placements for one or more seeds, or none if the placement is unknown. They are built
/// only if they matter.
pub fn write_spreads(spec: &Spec, layouts: &mut dyn Iterator<Item = Layout>) -> Vec<WriteSpread> {
    let names = NameTable::of(spec);
    let factors = ReplicationFactors::new(spec, &names);
    let mut writes = scripted_writes(spec, &names);
    for group in spec.clients.iter().filter(|group| group.writes()) {
        writes.extend(group_writes(spec, &names, group));
    }
    let Some(max_n) = writes.iter().map(|write| factors.replica_counts(write.quorums.n).n).max() else {
        return Vec::new();
    };
    let replica_sets = if names.racks.len() == 1 && spec.cluster.placement.spread != Spread::Partitions {
        let nodes = 0..max_n.min(names.holders() as u32);
        BTreeSet::from([nodes.map(|node| Replica { region: 0, rack: 0, node }).collect()])
    } else {
        distinct_replica_sets(layouts, max_n)
    };

    let mut known_domains: Vec<(WriteQuorum, Option<DomainCounts>)> = Vec::new();
    let mut spreads: BTreeMap<_, WriteSpread> = BTreeMap::new();
    for write in writes {
        let Some(quorum) = WriteQuorum::new(&factors, &write) else { continue };
        let acks = required_responses(&quorum.quotas);
        let domains = match known_domains.iter().find(|(known, _)| *known == quorum) {
            Some((_, domains)) => *domains,
            None => {
                let domains = replica_sets.iter().filter_map(|set| quorum.min_domains(set)).reduce(DomainCounts::min);
                known_domains.push((quorum, domains));
                domains
            }
        };

        let spread = spreads.entry((write.clients, write.is_failover, write.region)).or_insert_with(|| WriteSpread {
            clients: write.clients.map(String::from),
            region: names.regions[write.region as usize].clone(),
            is_failover: write.is_failover,
            acks,
            domains,
        });
        spread.acks = spread.acks.min(acks);
        spread.domains = spread.domains.into_iter().chain(domains).reduce(DomainCounts::min);
    }
    spreads.into_values().collect()
}

/// The writes of some clients at one consistency level, with the coordinator in one region.
struct Write<'a> {
    clients: Option<&'a str>,
    quorums: QuorumOverride,
    region: u32,
    is_failover: bool,
}

fn group_writes<'a>(spec: &Spec, names: &NameTable, group: &'a ClientGroup) -> Vec<Write<'a>> {
    let usual_regions = match &group.routing {
        // Only a node can add to a version's clock, so these clients send their writes to a replica in any region.
        Routing::ClientDriven(_) if !spec.cluster.versioning.keeps_one_version() => None,
        _ => coordinator_regions(spec, names, group, true),
    };
    let may_fail_over = matches!(&group.routing, Routing::LoadBalancer(balancer)
        if balancer.among == Among::Near && balancer.failover != Failover::Never);

    let [_, levels] = QuorumOverride::per_level(group);
    let mut writes = Vec::new();
    for region in 0..names.regions.len() as u32 {
        let is_failover = usual_regions.as_ref().is_some_and(|usual| !usual.contains(&region));
        if !is_failover || may_fail_over {
            let clients = Some(&*group.name);
            writes.extend(levels.iter().map(|&quorums| Write { clients, quorums, region, is_failover }));
        }
    }
    writes
}

fn scripted_writes<'a>(spec: &Spec, names: &NameTable) -> Vec<Write<'a>> {
    let mut writes = Vec::new();
    for step in spec.script.iter().filter(|step| !matches!(step.action, Action::Get(_))) {
        let Some(operation) = step.action.operation() else { continue };
        let quorums = QuorumOverride::from_operation(&operation);
        let via = operation.via.as_ref().and_then(|via| names.node(via));
        for (region, name) in (0..).zip(&names.regions) {
            if via.is_none_or(|node| names.nodes[node].region == *name) {
                writes.push(Write { clients: None, quorums, region, is_failover: false });
            }
        }
    }
    writes
}

/// The failure domains of one replica. Racks are numbered across regions.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Replica {
    region: u32,
    rack: u32,
    /// Tells the nodes of one replica set apart. It is not a node's id, so that similar sets are equal.
    node: u32,
}

/// Returns the first `n` replicas of all ranges, in the order of their preference lists.
fn distinct_replica_sets(layouts: &mut dyn Iterator<Item = Layout>, n: u32) -> BTreeSet<Vec<Replica>> {
    let mut sets = BTreeSet::new();
    let mut range_count = 0;
    for layout in layouts {
        let config = layout.config();
        let ring = layout.initial_ring(&config.initial_members);
        for &range in ring.range_ends() {
            let owners = ring.votes_of(range, n);
            let replicas = owners.iter().map(|owner| Replica {
                region: config.nodes[owner.index()].region,
                rack: config.nodes[owner.index()].rack,
                node: owners.iter().take_while(|other| *other != owner).count() as u32,
            });
            sets.insert(replicas.collect());
        }
        range_count += ring.range_ends().len();
        if range_count >= ENOUGH_RANGES {
            break;
        }
    }
    sets
}

/// The acknowledgements that a write needs from the first `n` replicas of its key.
#[derive(PartialEq)]
struct WriteQuorum {
    n: u32,
    quotas: Vec<Quota>,
}

impl WriteQuorum {
    /// Returns `None` if the write needs more replicas from a region than the region is configured to have.
    fn new(factors: &ReplicationFactors<'_>, write: &Write<'_>) -> Option<WriteQuorum> {
        let copies = factors.replica_counts(write.quorums.n);
        let [_, responses] = factors.required_responses(write.quorums);
        let mut quotas = match responses.level {
            Some(level) => level.quotas(copies, write.region).to_vec(),
            None => vec![Quota { count: responses.count, region: None, scope: Scope::Any }],
        };
        quotas.retain(|quota| quota.scope != Scope::HintsToo);
        let mut regions = (0..).zip(copies.per_region);
        if regions.any(|(region, &replicas)| required_in_region(&quotas, region) > replicas) {
            return None;
        }
        Some(WriteQuorum { n: copies.n, quotas })
    }

    /// Returns the fewest domains of any quorum in a replica set, or `None` if the set has no quorum.
    fn min_domains(&self, set: &[Replica]) -> Option<DomainCounts> {
        let replicas = &set[..set.len().min(self.n as usize)];
        Some(DomainCounts {
            nodes: self.fewest(replicas, |replica| replica.node)?,
            racks: self.fewest(replicas, |replica| replica.rack)?,
            regions: self.fewest(replicas, |replica| replica.region)?,
        })
    }

    /// Returns the fewest domains whose replicas meet the quotas.
    ///
    /// Each domain lies within one region, so the greedy choice is optimal: first the largest domains of each region
    /// until its own quota is met, and then the largest remaining ones until the total is.
    fn fewest(&self, replicas: &[Replica], domain_of: fn(&Replica) -> u32) -> Option<u32> {
        let mut sizes = BTreeMap::new();
        for replica in replicas {
            *sizes.entry((replica.region, domain_of(replica))).or_insert(0) += 1;
        }
        let mut domains = Vec::from_iter(sizes);
        domains.sort_by_key(|(_, size)| Reverse(*size));

        let mut chosen = 0;
        let mut acks_by_region = BTreeMap::new();
        let mut remaining = Vec::new();
        for ((region, _), size) in domains {
            let acks = acks_by_region.entry(region).or_insert(0);
            if *acks < required_in_region(&self.quotas, region) {
                *acks += size;
                chosen += 1;
            } else {
                remaining.push(size);
            }
        }
        for quota in &self.quotas {
            if quota.region.is_some_and(|region| acks_by_region.get(&region).is_none_or(|acks| *acks < quota.count)) {
                return None;
            }
        }

        let mut acks: u32 = acks_by_region.values().sum();
        let mut remaining = remaining.into_iter();
        while acks < required_responses(&self.quotas) {
            acks += remaining.next()?;
            chosen += 1;
        }
        Some(chosen)
    }
}
