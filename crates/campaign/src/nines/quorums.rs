//! Derives how many owners of a range must be available to serve reads, to serve writes, and to keep a copy.

use std::collections::BTreeSet;

use dynamo_sim_core::cluster::RunConfig;
use dynamo_sim_core::measure::RiskKind;
use dynamo_sim_core::protocol::{Count, Level, Quorum, Quota, Scope};
use dynamo_sim_data::InputError;
use dynamo_sim_scenario::NameTable;
use dynamo_sim_scenario::analysis::{QuorumOverride, ReplicationFactors, coordinator_regions};
use dynamo_sim_scenario::spec::{ClientGroup, Spec};

use super::ranges::RangeTable;

/// The quorum requirement of some clients' reads or writes.
#[derive(Clone, Debug)]
pub(super) struct QuorumRequirement {
    /// The first client group with this requirement; `None` if no group sends such requests.
    pub group: Option<String>,
    /// The responses that a coordinator needs, with one entry for each region in which it may be. The regions count
    /// equally, and there is a single entry if all need the same. An entry is empty if a hint alone is enough, as at
    /// the level `any`.
    pub levels: Vec<Vec<Quota>>,
    pub quorum: Quorum,
    /// Whether the requests go to fewer than all owners.
    pub skips_owners: bool,
}

#[derive(Clone, Debug)]
pub(super) struct QuorumRequirements {
    /// The region of each node.
    pub regions: Vec<u32>,
    /// The requirements of reads, of writes, and of keeping at least one copy.
    cases: [Vec<QuorumRequirement>; 3],
}

impl QuorumRequirements {
    /// Derives the requirements from the clients in `spec`. `config` describes the cluster without clients.
    ///
    /// # Errors
    /// Fails if a level cannot be met even while all nodes are up.
    pub(super) fn new(spec: &Spec, config: &RunConfig, ranges: &RangeTable) -> Result<QuorumRequirements, InputError> {
        if let Some(group) = spec.clients.iter().find(|group| group.levels.is_some()) {
            let reason = format!(
                "clients.{}.levels: `nines` requires a fixed R and W, but these clients choose them with a policy",
                group.name
            );
            return Err(InputError::new(reason));
        }
        let regions: Vec<u32> = config.ring.nodes.iter().map(|node| node.region).collect();
        let owner_regions = regions.iter().zip(&ranges.owned).filter(|(_, owned)| !owned.is_empty());
        let owner_regions: BTreeSet<u32> = owner_regions.map(|(region, _)| *region).collect();
        let name_table = NameTable::of(spec);

        let build_cases = |for_writes: bool| {
            let mut groups: Vec<_> =
                spec.clients.iter().filter(|group| sends_requests(group, for_writes)).map(Some).collect();
            if groups.is_empty() {
                groups.push(None);
            }
            let mut cases: Vec<QuorumRequirement> = Vec::new();
            for group in groups {
                let case = build_requirement(spec, &name_table, ranges, &owner_regions, group, for_writes);
                if cases.iter().any(|existing| existing.is_equivalent(&case)) {
                    continue;
                }
                if case.levels.iter().flatten().any(|quota| is_unsatisfiable(quota, ranges, &regions)) {
                    return Err(unsatisfiable_level_error(group, for_writes));
                }
                cases.push(case);
            }
            Ok(cases)
        };
        let levels = vec![vec![Quota { count: 1, region: None, scope: Scope::Any }]];
        let last_copy = QuorumRequirement { group: None, levels, quorum: Quorum::Strict, skips_owners: false };
        Ok(QuorumRequirements { cases: [build_cases(false)?, build_cases(true)?, vec![last_copy]], regions })
    }

    /// Returns the distinct requirements that apply to a kind of risk.
    pub(super) fn cases(&self, kind: RiskKind) -> &[QuorumRequirement] {
        match kind {
            RiskKind::Reads | RiskKind::ReadOutages => &self.cases[0],
            RiskKind::Writes | RiskKind::WriteOutages => &self.cases[1],
            _ => &self.cases[2],
        }
    }
}

impl QuorumRequirement {
    fn is_equivalent(&self, other: &QuorumRequirement) -> bool {
        (&self.levels, self.quorum, self.skips_owners) == (&other.levels, other.quorum, other.skips_owners)
    }

    /// Returns whether a single owner in any region is enough.
    pub(super) fn needs_single_owner(&self) -> bool {
        self.levels.iter().flatten().all(|quota| quota.count == 1 && quota.region.is_none())
    }
}

fn unsatisfiable_level_error(group: Option<&ClientGroup>, for_writes: bool) -> InputError {
    let parent_path = group
        .filter(|group| overrides_quorum(for_writes, group))
        .map_or("cluster.replication".into(), |group| format!("clients.{}", group.name));
    let reason = "some keys have too few owners for this consistency level even when all nodes are up, so `nines` cannot \
         estimate availability";
    InputError::new(reason).field(format!("{parent_path}.{}", if for_writes { "w" } else { "r" }))
}

fn overrides_quorum(for_writes: bool, group: &ClientGroup) -> bool {
    if for_writes {
        group.w.is_some() || group.write_level.is_some()
    } else {
        group.r.is_some() || group.read_level.is_some()
    }
}

fn sends_requests(group: &ClientGroup, for_writes: bool) -> bool {
    if for_writes { group.writes() } else { group.reads() }
}

/// Builds the requirement for a group's reads or writes. `owner_regions` lists the regions that own data.
fn build_requirement(
    spec: &Spec,
    name_table: &NameTable,
    ranges: &RangeTable,
    owner_regions: &BTreeSet<u32>,
    group: Option<&ClientGroup>,
    for_writes: bool,
) -> QuorumRequirement {
    let replicas = ReplicationFactors::new(spec, name_table);
    let overrides = group.map_or_else(QuorumOverride::default, QuorumOverride::from_group);
    let responses = replicas.required_responses(overrides)[usize::from(for_writes)];
    let level = responses.level.unwrap_or(Level::single(Count::Number(responses.count as u8), Scope::Any));
    let region_quotas = |&region: &u32| {
        let quotas = level.quotas(replicas.replica_counts(overrides.n), region).into_iter();
        let is_narrower = |region: &u32| owner_regions.iter().any(|other| other != region);
        let owner_quotas = quotas.filter(|quota| quota.scope != Scope::HintsToo);
        owner_quotas.map(|quota| Quota { region: quota.region.filter(is_narrower), ..quota }).collect()
    };
    let regions = group.and_then(|group| coordinator_regions(spec, name_table, group, for_writes));
    let regions = regions.map(|regions| &regions & owner_regions).filter(|regions| !regions.is_empty());
    let mut levels: Vec<Vec<Quota>> = regions.as_ref().unwrap_or(owner_regions).iter().map(region_quotas).collect();
    levels.dedup();
    QuorumRequirement {
        group: group.map(|group| group.name.to_string()),
        levels,
        quorum: overrides.quorum.unwrap_or(spec.cluster.replication.quorum),
        skips_owners: overrides.n.is_some_and(|n| (n as usize) < ranges.replication_factor()),
    }
}

/// Returns whether some range has too few owners for a quota, even while all nodes are up.
fn is_unsatisfiable(quota: &Quota, ranges: &RangeTable, regions: &[u32]) -> bool {
    let counts = |owner: &&usize| quota.region.is_none_or(|region| regions[**owner] == region);
    ranges.sets.iter().any(|set| set.votes.iter().filter(counts).count() < quota.count as usize)
}
