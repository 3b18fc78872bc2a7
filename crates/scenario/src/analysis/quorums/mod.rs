//! Computes the quorums that a scenario's operations wait for, and whether read and write quorums intersect.

pub(crate) mod coordinators;
pub(crate) mod overlap;
pub(crate) mod write_spread;

use dynamo_sim_core::protocol::{
    Count, Need, Quorum, Quota, ReplicaCounts, Scope, WriteCoordinator, required_in_region, required_responses,
};
use dynamo_sim_core::workload::Failover;
use serde_json::Value as Json;

use super::effects::key_sharing::KeySharingClients;
use crate::decode::Decode;
use crate::name_table::NameTable;
use crate::spec::reads::ReadConfig;
use crate::spec::*;

/// The N, R and W that a client group or a step overrides. Unset values are the cluster's.
#[derive(Clone, Copy, Default, Debug)]
pub struct QuorumOverride {
    /// N: how many nodes of the preference list an operation uses.
    pub n: Option<u32>,
    /// R, as a count or a consistency level.
    pub r: (Option<u32>, Option<Level>),
    /// W, as a count or a consistency level.
    pub w: (Option<u32>, Option<Level>),
    /// Whether the quorum is strict or sloppy.
    pub quorum: Option<Quorum>,
}

impl QuorumOverride {
    /// Returns the overrides of a client group.
    pub fn from_group(group: &ClientGroup) -> QuorumOverride {
        QuorumOverride {
            n: group.n,
            r: (group.r, group.read_level),
            w: (group.w, group.write_level),
            quorum: group.quorum,
        }
    }

    /// Returns every combination of R and W that a group's requests may use. There is only one unless it lists
    /// `levels`.
    pub fn all_from_group(group: &ClientGroup) -> Vec<QuorumOverride> {
        let [reads, writes] = QuorumOverride::per_level(group);
        reads.iter().flat_map(|read| writes.iter().map(|write| QuorumOverride { w: write.w, ..*read })).collect()
    }

    /// Returns the group's overrides for each listed read level and for each listed write level. Without a list, the
    /// group's own R or W is used.
    pub(crate) fn per_level(group: &ClientGroup) -> [Vec<QuorumOverride>; 2] {
        let overrides = QuorumOverride::from_group(group);
        let Some(LevelChoice { r, w, .. }) = &group.levels else { return [vec![overrides], vec![overrides]] };
        [
            r.as_ref().map_or(vec![overrides], |levels| {
                levels.iter().map(|level| QuorumOverride { r: (level.0, level.1), ..overrides }).collect()
            }),
            w.as_ref().map_or(vec![overrides], |levels| {
                levels.iter().map(|level| QuorumOverride { w: (level.0, level.1), ..overrides }).collect()
            }),
        ]
    }

    /// Returns the overrides of a scripted operation.
    pub(crate) fn from_operation(op: &Operation<'_>) -> QuorumOverride {
        QuorumOverride { n: *op.n, r: (*op.r, op.read_level), w: (*op.w, op.write_level), quorum: *op.quorum }
    }
}

/// The responses that a read or a write waits for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RequiredResponses {
    /// The smallest number of responses that can suffice.
    pub count: u32,
    /// The consistency level that restricts which replicas count; `None` if any replica counts.
    pub level: Option<Level>,
}

/// The replication factors of a scenario.
pub struct ReplicationFactors<'a> {
    replication: &'a Replication,
    reads: &'a ReadConfig,
    /// The replicas in each region, by region index. Empty if replication is not configured per region.
    pub per_region: Vec<u32>,
    region_count: u32,
    /// Whether a script step changes the replication factor. The number of responses that a level such as `quorum`
    /// requires then changes during the run.
    may_change: bool,
}

impl<'a> ReplicationFactors<'a> {
    /// Returns the scenario's initial replication factors.
    pub fn new(spec: &'a Spec, name_table: &NameTable) -> ReplicationFactors<'a> {
        let replication = &spec.cluster.replication;
        let regions = &name_table.regions;
        let per_region = replication.per_region.as_ref().map_or_else(Vec::new, |copies| copies.counts_for(regions));
        ReplicationFactors {
            replication,
            reads: &spec.cluster.reads,
            per_region,
            region_count: regions.len() as u32,
            may_change: name_table.changes_replication,
        }
    }

    /// Returns the replica counts for operations that override N with `n`.
    pub fn replica_counts(&self, n: Option<u32>) -> ReplicaCounts<'_> {
        ReplicaCounts { n: n.unwrap_or(self.replication.n), per_region: &self.per_region }
    }

    /// Returns the responses that reads and writes wait for: R, and the larger of W and `dw`.
    pub fn required_responses(&self, overrides: QuorumOverride) -> [RequiredResponses; 2] {
        let [reads, writes] = self.declared_responses(overrides);
        match self.replication.dw {
            Some(dw) => [reads, self.raise_to(dw, writes, self.replica_counts(overrides.n))],
            None => [reads, writes],
        }
    }

    /// Returns `writes` with the further requirement of `dw` acknowledgements from any nodes.
    fn raise_to(&self, dw: Count, writes: RequiredResponses, copies: ReplicaCounts<'_>) -> RequiredResponses {
        // Like an inherited W, `dw` is capped at an overridden `n`.
        let dw_count = dw.resolve(copies.n).min(copies.n);
        let dw = if matches!(dw, Count::Number(_)) { Count::Number(dw_count as u8) } else { dw };
        let count = writes.count.max(dw_count);
        let follows_n = self.may_change && !matches!(dw, Count::Number(_));
        let mut needs: Vec<Need> = match writes.level {
            Some(level) => level.requirements().collect(),
            None if follows_n => vec![Need { count: Count::Number(writes.count as u8), of: Scope::Any }],
            None => return RequiredResponses { count, level: None },
        };
        // The hint that level ANY accepts is not a durable write.
        needs.retain(|need| need.of != Scope::HintsToo);
        let durable = Need { count: dw, of: Scope::Any };
        if needs.is_empty() || (follows_n || writes.count < dw_count) && !needs.contains(&durable) {
            needs.push(durable);
        }
        // Validation rejects a level that has no room for `dw`.
        RequiredResponses { count, level: Level::new(&needs).or(writes.level) }
    }

    /// Returns R and W as the scenario sets them. An R or W inherited from the cluster is capped at an overridden `n`.
    pub fn declared_responses(&self, overrides: QuorumOverride) -> [RequiredResponses; 2] {
        let Replication { r, w, read_level, write_level, .. } = *self.replication;
        let copies = self.replica_counts(overrides.n);
        [(overrides.r, r, read_level), (overrides.w, w, write_level)].map(
            |(overridden, default_count, default_level)| match (overridden, default_level) {
                ((Some(count), None), _) => RequiredResponses { count, level: None },
                ((_, Some(level)), _) | (_, Some(level)) => RequiredResponses {
                    count: level.min_responses(copies),
                    level: Some(level).filter(|level| self.may_change || !self.is_count(level)),
                },
                ((None, None), None) => RequiredResponses { count: default_count.min(copies.n), level: None },
            },
        )
    }

    /// Returns whether a level is a plain count that any replicas can satisfy.
    fn is_count(&self, level: &Level) -> bool {
        level.requirements().all(|need| match need.of {
            Scope::Any => true,
            Scope::Local => self.region_count == 1,
            Scope::EachRegion => self.per_region.is_empty(),
            Scope::Owners | Scope::HintsToo => false,
        })
    }
}

/// Derives N from the per-region replica counts, and R and W from their consistency levels.
pub(crate) fn derive_quorum_counts(mut spec: Spec) -> Spec {
    let Replication { per_region, read_level, write_level, .. } = &spec.cluster.replication;
    if per_region.is_none() && read_level.is_none() && write_level.is_none() {
        return spec;
    }
    let name_table = NameTable::of(&spec);
    if let Some(copies) = per_region {
        spec.cluster.replication.n = copies.counts_for(&name_table.regions).into_iter().fold(0, u32::saturating_add);
    }
    // Sums of larger numbers could overflow, and validation rejects them anyway.
    if spec.cluster.replication.n <= u8::MAX.into() {
        let [r, w] = ReplicationFactors::new(&spec, &name_table).declared_responses(QuorumOverride::default());
        let replication = &mut spec.cluster.replication;
        replication.r = if replication.read_level.is_some() { r.count } else { replication.r };
        replication.w = if replication.write_level.is_some() { w.count } else { replication.w };
    }
    spec
}

/// The quorum requirement of the reads, or of the writes, of a client group or a step.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct QuorumRequirement {
    /// The responses that the operations wait for.
    pub responses: RequiredResponses,
    /// N: how many nodes of the preference list the operations use.
    pub n: u32,
    /// Whether the quorum is strict or sloppy.
    pub quorum: Quorum,
    /// The coordinator's region, if it is always the same.
    region: Option<u32>,
    is_read: bool,
}

impl QuorumRequirement {
    /// Returns whether any requirement of the consistency level has this scope.
    pub fn has_scope(&self, scope: Scope) -> bool {
        self.responses.level.is_some_and(|level| level.has_scope(scope))
    }

    /// Returns whether some responses must come from owners.
    pub(crate) fn needs_owners(&self) -> bool {
        self.quorum == Quorum::Strict || self.has_scope(Scope::Owners)
    }
}

/// The quorum requirements of all reads and writes of a scenario. Without operations, the cluster's N, R and W are
/// used.
pub struct QuorumRequirements<'a> {
    replicas: ReplicationFactors<'a>,
    /// The distinct requirements of reads.
    pub reads: Vec<QuorumRequirement>,
    /// The distinct requirements of writes.
    pub writes: Vec<QuorumRequirement>,
}

impl<'a> QuorumRequirements<'a> {
    /// Collects the requirements of all clients of a scenario.
    pub fn from_spec(spec: &'a Spec, name_table: &NameTable) -> QuorumRequirements<'a> {
        QuorumRequirements::for_clients(spec, name_table, &KeySharingClients::all(spec))
    }

    /// Collects the requirements of one set of clients that share keys.
    pub(super) fn for_clients(
        spec: &'a Spec,
        name_table: &NameTable,
        clients: &KeySharingClients<'_>,
    ) -> QuorumRequirements<'a> {
        let mut requirements = QuorumRequirements {
            replicas: ReplicationFactors::new(spec, name_table),
            reads: Vec::new(),
            writes: Vec::new(),
        };
        let region_of =
            |name: &str| name_table.regions.iter().position(|region| region == name).map(|index| index as u32);
        let contacted_coordinates = spec.cluster.coordination.write_coordinator == WriteCoordinator::Contacted;
        // The R of a write-only group is ignored if other clients read, and the W of a read-only group if other clients
        // write.
        let nobody_reads = !clients.groups.iter().any(|group| group.reads());
        let nobody_writes = !clients.groups.iter().any(|group| group.writes());
        for group in &clients.groups {
            let region = home_region(group, name_table).and_then(region_of);
            let writes_locally = contacted_coordinates && !matches!(group.routing, Routing::ClientDriven(_));
            for overrides in QuorumOverride::all_from_group(group) {
                if nobody_reads || group.reads() {
                    requirements.add_read(overrides, region);
                }
                if nobody_writes || group.writes() {
                    requirements.add_write(overrides, if writes_locally { region } else { None });
                }
            }
        }

        if clients.has_script {
            for step in &spec.script {
                let Some(operation) = step.action.operation() else { continue };
                let via = operation.via.as_ref().and_then(|via| name_table.node(via));
                let region = via.and_then(|node| region_of(&name_table.nodes[node].region));
                let overrides = QuorumOverride::from_operation(&operation);
                if !matches!(step.action, Action::Put(_) | Action::Delete(_)) {
                    requirements.add_read(overrides, region);
                }
                if !matches!(step.action, Action::Get(_)) {
                    requirements.add_write(overrides, if contacted_coordinates { region } else { None });
                }
            }
        }

        // If there are no reads or no writes, fall back to the cluster's R or W.
        let quorum = requirements.iter().next().map(|requirement| requirement.quorum);
        let cluster_default = QuorumOverride { quorum, ..QuorumOverride::default() };
        if requirements.reads.is_empty() {
            requirements.add_read(cluster_default, None);
        }
        if requirements.writes.is_empty() {
            requirements.add_write(cluster_default, None);
        }
        requirements
    }

    /// Adds a read requirement. `region` is the coordinator's region, if known.
    fn add_read(&mut self, overrides: QuorumOverride, region: Option<u32>) {
        let [responses, _] = self.replicas.required_responses(overrides);
        let requirement = QuorumRequirement { is_read: true, ..self.requirement(overrides, responses, region) };
        if !self.reads.contains(&requirement) {
            self.reads.push(requirement);
        }
    }

    fn add_write(&mut self, overrides: QuorumOverride, region: Option<u32>) {
        let [_, responses] = self.replicas.required_responses(overrides);
        let requirement = self.requirement(overrides, responses, region);
        if !self.writes.contains(&requirement) {
            self.writes.push(requirement);
        }
    }

    fn requirement(
        &self,
        overrides: QuorumOverride,
        responses: RequiredResponses,
        region: Option<u32>,
    ) -> QuorumRequirement {
        let n = self.replicas.replica_counts(overrides.n).n;
        let quorum = overrides.quorum.unwrap_or(self.replicas.replication.quorum);
        QuorumRequirement { responses, n, quorum, region, is_read: false }
    }

    /// Iterates over the requirements of both reads and writes.
    pub fn iter(&self) -> impl Iterator<Item = &QuorumRequirement> {
        self.reads.iter().chain(&self.writes)
    }

    /// Returns the largest N.
    pub fn max_n(&self) -> u32 {
        self.iter().map(|requirement| requirement.n).max().expect("there is a read and a write")
    }

    /// Returns whether every quorum of `left` intersects every quorum of `right`.
    pub fn intersect(&self, left: &[QuorumRequirement], right: &[QuorumRequirement]) -> bool {
        let [left, right] = [left, right].map(|requirements| {
            requirements.iter().flat_map(|requirement| self.quotas(requirement)).collect::<Vec<_>>()
        });
        let copies = self.replicas.replica_counts(Some(self.max_n()));
        left.iter().all(|quotas| right.iter().all(|other| quotas_intersect(quotas, other, copies)))
    }

    /// Returns the replica quotas that a requirement imposes, for each region that its coordinator may be in.
    pub fn quotas(&self, requirement: &QuorumRequirement) -> Vec<Vec<Quota>> {
        let Some(level) = requirement.responses.level else {
            return vec![vec![Quota { count: requirement.responses.count, region: None, scope: Scope::Any }]];
        };
        let only_owners_count = requirement.quorum == Quorum::Sloppy && requirement.has_scope(Scope::Owners);
        let is_binding =
            |quota: &Quota| quota.scope != Scope::HintsToo && (!only_owners_count || quota.scope == Scope::Owners);
        let regions = requirement.region.map_or(0..self.replicas.region_count, |region| region..region + 1);
        let copies = self.replicas.replica_counts(Some(requirement.n));
        let quotas_in = |region| {
            if requirement.is_read && self.replicas.reads.needs_no_answer(Some(level), copies.per_region, region) {
                return Vec::new();
            }
            level.quotas(copies, region).into_iter().filter(is_binding).collect()
        };
        regions.map(quotas_in).collect()
    }
}

/// Returns whether every set of responses that satisfies `left` shares a replica with every set that satisfies `right`.
pub fn quotas_intersect(left: &[Quota], right: &[Quota], copies: ReplicaCounts<'_>) -> bool {
    let mut regions = copies.per_region.iter().zip(0..);
    u64::from(required_responses(left)) + u64::from(required_responses(right)) > u64::from(copies.n)
        || regions
            .any(|(&copies, region)| required_in_region(left, region) + required_in_region(right, region) > copies)
}

/// Encodes R or W as in a scenario file: the level if there is one, otherwise the count.
pub fn encode_level(count: u32, level: Option<Level>) -> Json {
    levels::QuorumSizeRepr(count, level).encode()
}

/// Formats R or W as a label: the consistency level without JSON quotes if there is one, otherwise the count.
pub fn level_label(count: u32, level: Option<Level>) -> String {
    let json = encode_level(count, level);
    json.as_str().map_or_else(|| json.to_string(), String::from)
}

/// Returns the region that a group's requests are confined to, if any.
pub(crate) fn home_region<'w>(group: &'w ClientGroup, name_table: &'w NameTable) -> Option<&'w str> {
    let is_local = match &group.routing {
        Routing::LoadBalancer(balancer) => balancer.among == Among::Near && balancer.failover == Failover::Never,
        Routing::RingAware(polling) => polling.among == Reach::Near,
        Routing::ClientDriven(_) => true,
    };
    if is_local { client_region(group, name_table) } else { None }
}

/// Returns the region of a group's clients, if they are all in one.
fn client_region<'w>(group: &'w ClientGroup, name_table: &'w NameTable) -> Option<&'w str> {
    match &group.location {
        Location::Region(region) => Some(region),
        Location::Rack(rack) => {
            name_table.racks.iter().find(|(name, _)| *name == rack.0).map(|(_, region)| &region[..])
        }
        _ => None,
    }
}

/// Returns the maximum number of responses that can count towards `need`.
pub(crate) fn max_responses(need: Need, copies: ReplicaCounts<'_>) -> u32 {
    let regions = || copies.per_region.iter().copied().filter(|&copies| copies > 0);
    match (need.of, need.count) {
        (Scope::HintsToo, Count::Number(_)) => 1,
        (Scope::Local, _) => regions().max().unwrap_or(copies.n),
        (Scope::EachRegion, _) => regions().min().unwrap_or(copies.n),
        _ => copies.n,
    }
}
