//! What the owners of a range must be able to do: answer a read, answer a write, or keep a copy.

use std::collections::BTreeSet;

use super::ranges::Ranges;
use crate::cluster::config::RunConfig;
use crate::measure::metrics::RiskKind;
use crate::protocol::config::{Quorum, WriteCoordinator};
use crate::protocol::level::{Count, Level, Quota, Scope};
use crate::scenario::input_error::InputError;
use crate::scenario::levels::{QuorumOverride, Replicas};
use crate::scenario::name_table::NameTable;
use crate::scenario::spec::{Among, ClientGroup, Location, Reach, Routing, Spec};

/// The quorum requirement of some clients' reads or writes.
#[derive(Clone, Debug)]
pub struct QuorumCase {
    /// The first client group with this requirement; `None` if no group sends such requests.
    pub group: Option<String>,
    /// The required responses for a coordinator in each region that sends requests, in equal shares. Holds a single
    /// entry if all regions need the same. An entry is empty if a hint counts as a copy.
    pub levels: Vec<Vec<Quota>>,
    pub quorum: Quorum,
    /// Whether the requests go to fewer than all owners.
    pub skips_owners: bool,
}

#[derive(Clone, Debug)]
pub struct Quorums {
    /// The region of each node.
    pub regions: Vec<u32>,
    /// The requirements of reads, of writes, and of keeping at least one copy.
    cases: [Vec<QuorumCase>; 3],
}

impl Quorums {
    /// `spec` has the clients, and `config` is that of the cluster without them.
    ///
    /// # Errors
    /// A level is not met even while all nodes run.
    pub fn new(spec: &Spec, config: &RunConfig, ranges: &Ranges) -> Result<Quorums, InputError> {
        if let Some(group) = spec.clients.iter().find(|group| group.levels.is_some()) {
            let why =
                format!("clients.{}.levels: nines need a fixed R and W, and here a policy chooses them", group.name);
            return Err(InputError::new(why));
        }
        let regions: Vec<u32> = config.ring.nodes.iter().map(|node| node.region).collect();
        let owning = regions.iter().zip(&ranges.owned).filter(|(_, owned)| !owned.is_empty());
        let owning: BTreeSet<u32> = owning.map(|(region, _)| *region).collect();
        let name_table = NameTable::of(spec);

        let cases_of = |of_writes: bool| {
            let mut groups: Vec<_> = spec.clients.iter().filter(|group| sends(group, of_writes)).map(Some).collect();
            if groups.is_empty() {
                groups.push(None);
            }
            let mut cases: Vec<QuorumCase> = Vec::new();
            for group in groups {
                let case = case_of(spec, &name_table, ranges, &owning, group, of_writes);
                if cases.iter().any(|known| known.is_like(&case)) {
                    continue;
                }
                if case.levels.iter().flatten().any(|quota| is_unmet(quota, ranges, &regions)) {
                    return Err(unmet(group, of_writes));
                }
                cases.push(case);
            }
            Ok(cases)
        };
        let levels = vec![vec![Quota { count: 1, region: None, scope: Scope::Any }]];
        let last_copy = QuorumCase { group: None, levels, quorum: Quorum::Strict, skips_owners: false };
        Ok(Quorums { cases: [cases_of(false)?, cases_of(true)?, vec![last_copy]], regions })
    }

    /// The distinct requirements that apply to a kind of risk.
    pub fn cases(&self, kind: RiskKind) -> &[QuorumCase] {
        match kind {
            RiskKind::Reads | RiskKind::ReadOutages => &self.cases[0],
            RiskKind::Writes | RiskKind::WriteOutages => &self.cases[1],
            _ => &self.cases[2],
        }
    }
}

impl QuorumCase {
    fn is_like(&self, other: &QuorumCase) -> bool {
        (&self.levels, self.quorum, self.skips_owners) == (&other.levels, other.quorum, other.skips_owners)
    }

    /// Whether a single owner in any region is enough.
    pub fn needs_one_of_all(&self) -> bool {
        self.levels.iter().flatten().all(|quota| quota.count == 1 && quota.region.is_none())
    }
}

fn unmet(group: Option<&ClientGroup>, of_writes: bool) -> InputError {
    let owner = group
        .filter(|group| has_own_quorum(of_writes, group))
        .map_or("cluster.replication".into(), |group| format!("clients.{}", group.name));
    let reason = "some keys have too few owners for this level even while all nodes run, so `nines` cannot estimate its availability";
    InputError::new(reason).field(format!("{owner}.{}", if of_writes { "w" } else { "r" }))
}

fn has_own_quorum(of_writes: bool, group: &ClientGroup) -> bool {
    if of_writes {
        group.w.is_some() || group.write_level.is_some()
    } else {
        group.r.is_some() || group.read_level.is_some()
    }
}

fn sends(group: &ClientGroup, of_writes: bool) -> bool {
    if of_writes { group.writes() } else { group.reads() }
}

/// The regions of the coordinators of a group; `None` if they are anywhere.
fn coordinators(spec: &Spec, name_table: &NameTable, group: &ClientGroup, of_writes: bool) -> Option<BTreeSet<u32>> {
    let number = |name: &str| name_table.regions.iter().position(|region| region == name).map(|at| at as u32);
    let is_forwarded = of_writes && spec.cluster.coordination.write_coordinator != WriteCoordinator::Contacted;
    match &group.routing {
        _ if is_forwarded => return None,
        Routing::LoadBalancer(balancer) => {
            if let Among::Of(selector) = &balancer.among {
                return name_table
                    .nodes_of(selector)?
                    .into_iter()
                    .map(|node| number(&name_table.nodes[node].region))
                    .collect();
            }
        }
        Routing::RingAware(polling) if polling.among != Reach::Near => return None,
        Routing::RingAware(_) | Routing::ClientDriven(_) => {}
    }
    let home = match &group.location {
        Location::Region(region) => number(region),
        Location::Rack(rack) => number(&name_table.racks.iter().find(|(name, _)| *name == rack.0)?.1),
        _ => None,
    };
    home.map(|home| BTreeSet::from([home]))
}

/// What the reads or writes of a group need. `owning` has the regions that own data.
fn case_of(
    spec: &Spec,
    name_table: &NameTable,
    ranges: &Ranges,
    owning: &BTreeSet<u32>,
    group: Option<&ClientGroup>,
    of_writes: bool,
) -> QuorumCase {
    let replicas = Replicas::of(spec, name_table);
    let overrides = group.map_or_else(QuorumOverride::default, QuorumOverride::of_group);
    let answers = replicas.answers(overrides)[usize::from(of_writes)];
    let level = answers.level.unwrap_or(Level::single(Count::Number(answers.count as u8), Scope::Any));
    let of_region = |&region: &u32| {
        let quotas = level.quotas(replicas.copies(overrides.n), region).into_iter();
        let is_narrower = |region: &u32| owning.iter().any(|other| other != region);
        let of_owners = quotas.filter(|quota| quota.scope != Scope::HintsToo);
        of_owners.map(|quota| Quota { region: quota.region.filter(is_narrower), ..quota }).collect()
    };
    let near = group.and_then(|group| coordinators(spec, name_table, group, of_writes));
    let near = near.map(|near| &near & owning).filter(|near| !near.is_empty());
    let mut levels: Vec<Vec<Quota>> = near.as_ref().unwrap_or(owning).iter().map(of_region).collect();
    levels.dedup();
    QuorumCase {
        group: group.map(|group| group.name.to_string()),
        levels,
        quorum: overrides.quorum.unwrap_or(spec.cluster.replication.quorum),
        skips_owners: overrides.n.is_some_and(|n| (n as usize) < ranges.copies()),
    }
}

/// Whether some range has too few owners for a quota, even while all nodes run.
fn is_unmet(quota: &Quota, ranges: &Ranges, regions: &[u32]) -> bool {
    let counts = |owner: &&usize| quota.region.is_none_or(|region| regions[**owner] == region);
    ranges.sets.iter().any(|set| set.votes.iter().filter(counts).count() < quota.count as usize)
}
