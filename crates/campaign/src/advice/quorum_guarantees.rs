//! The guarantees and cost of a choice of N, R and W, and the choices that `choose` tries.
//!
//! Durability is compared by configuration here, because no affordable number of seeds would measure it.

use dynamo_sim_core::cluster::RunConfig;
use dynamo_sim_core::protocol::{Quorum, QuorumSettings, QuorumSettingsId, ReplicaCounts, Scope};
use dynamo_sim_scenario::analysis::{DomainCounts, WriteSpread, quotas_intersect};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Which reads are guaranteed to share a replica with which writes, assuming that only owners respond.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Overlap {
    /// A read can miss any write.
    None,
    /// Reads overlap with the writes that are coordinated in the same region.
    WithinRegion,
    /// Every read overlaps with every write.
    Always,
}

impl Overlap {
    /// Computes the overlap of these quorum settings. `per_region` is empty unless replication is set per region.
    pub fn from_quorums(profile: &QuorumSettings, per_region: &[u32]) -> Overlap {
        let replicas = ReplicaCounts { n: profile.n.into(), per_region };
        let quotas = |is_write: bool, region: u32| {
            let quotas = profile.level(is_write).quotas(replicas, region).into_iter();
            quotas.filter(|quota| quota.scope != Scope::HintsToo).collect::<Vec<_>>()
        };
        let intersect =
            |reader: u32, writer: u32| quotas_intersect(&quotas(false, reader), &quotas(true, writer), replicas);
        let with_replicas = per_region.iter().zip(0..).filter(|(replicas, _)| **replicas > 0).map(|(_, region)| region);
        let regions: Vec<u32> = if per_region.is_empty() { vec![0] } else { with_replicas.collect() };
        if regions.iter().all(|reader| regions.iter().all(|writer| intersect(*reader, *writer))) {
            Overlap::Always
        } else if regions.iter().all(|region| intersect(*region, *region)) {
            Overlap::WithinRegion
        } else {
            Overlap::None
        }
    }

    /// Returns the name used in `summary.json`.
    pub const fn key(self) -> &'static str {
        match self {
            Overlap::None => "none",
            Overlap::WithinRegion => "within_region",
            Overlap::Always => "always",
        }
    }
}

/// The durability and consistency guarantees that a group of clients gets from its replication settings.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct QuorumGuarantees {
    /// N: the number of replicas of a key.
    pub replicas: u32,
    /// R: the number of responses that a read waits for.
    pub read_responses: u32,
    /// W: the number of replicas that hold a write when it is acknowledged.
    pub write_acks: u32,
    /// The fewest nodes, racks and regions that hold those replicas, if known.
    pub(crate) write_domains: Option<DomainCounts>,
    /// Whether every read queries a replica that has acknowledged the last write.
    pub overlaps: bool,
    /// Whether reads and writes overlap at least when they are coordinated in the same region.
    pub overlaps_within_region: bool,
}

impl QuorumGuarantees {
    /// Returns the guarantees of these quorum settings when replication is not set per region.
    pub fn from_quorums(profile: &QuorumSettings) -> QuorumGuarantees {
        QuorumGuarantees::from_regional_quorums(profile, &[])
    }

    fn from_regional_quorums(profile: &QuorumSettings, per_region: &[u32]) -> QuorumGuarantees {
        let [replicas, read_responses, write_acks] = [profile.n, profile.r, profile.copies_at_ack()].map(u32::from);
        let overlap =
            if profile.quorum == Quorum::Strict { Overlap::from_quorums(profile, per_region) } else { Overlap::None };
        let overlaps = overlap == Overlap::Always;
        let overlaps_within_region = overlap != Overlap::None;
        QuorumGuarantees { replicas, read_responses, write_acks, write_domains: None, overlaps, overlaps_within_region }
    }

    /// Returns the guarantees of each client group, since groups may override R and W.
    pub(crate) fn for_client_groups(config: &RunConfig) -> Vec<QuorumGuarantees> {
        let profiles = &config.node.profiles;
        let per_region = &config.node.per_region;
        let for_pair = |read: &QuorumSettingsId, write: &QuorumSettingsId| {
            let QuorumSettings { w, write_level, .. } = profiles[usize::from(write.0)];
            QuorumGuarantees::from_regional_quorums(
                &QuorumSettings { w, write_level, ..profiles[usize::from(read.0)] },
                per_region,
            )
        };
        let per_group = config.groups.iter().map(|group| {
            // A group's policy may pick any of its listed consistency levels, so keep only what every pair of a read
            // level and a write level guarantees.
            let lists = group.levels.iter().map(|choice| &choice.profiles);
            let pairs = lists.flat_map(|[reads, writes]| {
                reads.iter().flat_map(move |read| writes.iter().map(move |write| for_pair(read, write)))
            });
            pairs.fold(for_pair(&group.profile, &group.profile), QuorumGuarantees::intersection)
        });
        per_group
            .chain(config.groups.is_empty().then(|| QuorumGuarantees::from_regional_quorums(&profiles[0], per_region)))
            .collect()
    }

    /// Returns the guarantees that both `self` and `other` give.
    fn intersection(self, other: QuorumGuarantees) -> QuorumGuarantees {
        QuorumGuarantees {
            replicas: self.replicas.min(other.replicas),
            read_responses: self.read_responses.min(other.read_responses),
            write_acks: self.write_acks.min(other.write_acks),
            write_domains: None,
            overlaps: self.overlaps && other.overlaps,
            overlaps_within_region: self.overlaps_within_region && other.overlaps_within_region,
        }
    }

    /// Accounts for the location of the client group `name` and the placement of replicas, which quorum settings omit.
    pub(crate) fn apply_write_spreads(&mut self, spreads: &[WriteSpread], name: &str) {
        let usual = spreads.iter().filter(|spread| spread.clients.as_deref() == Some(name) && !spread.is_failover);
        self.write_acks = usual.clone().map(|spread| spread.acks).min().unwrap_or(self.write_acks);
        self.write_domains = usual.filter_map(|spread| spread.domains).reduce(DomainCounts::min);
    }

    /// Describes the first guarantee in which `self` is weaker than `other`, if any.
    pub(crate) fn first_weakness(self, other: QuorumGuarantees) -> Option<&'static str> {
        let narrower_domains =
            self.write_domains.zip(other.write_domains).and_then(|(own, other)| own.shortfall(other));
        match self {
            _ if self.replicas < other.replicas => Some("has fewer replicas"),
            _ if self.write_acks < other.write_acks => Some("waits for fewer write acknowledgements"),
            _ if narrower_domains.is_some() => Some("may acknowledge a write from fewer nodes, racks or regions"),
            _ if other.overlaps_within_region && !self.overlaps_within_region => {
                Some("has read and write quorums that need not overlap")
            }
            _ if other.overlaps && !self.overlaps => Some("has quorums that overlap only within a region"),
            _ => None,
        }
    }

    /// Returns the cost as `(N, R + W)`, to be compared in that order.
    pub fn cost(self) -> (u32, u32) {
        (self.replicas, self.read_responses + self.write_acks)
    }
}

/// Returns the `configured` N, R and W and the others that `choose` tries up to `max_n`, in ascending order.
///
/// N is 2, 3, 5 or the configured value. N = 1 is not added, since it would win every scenario in which no disk is
/// lost. R and W are each 1, 2, a majority or N. Pairs with R + W > N + 1 wait for more responses than overlapping
/// quorums need, and are skipped unless both are majorities.
pub fn candidate_quorums(configured: [u32; 3], max_n: u32) -> Vec<[u32; 3]> {
    let mut quorums = std::collections::BTreeSet::from([configured]);
    for n in [2, 3, 5, configured[0]].into_iter().filter(|n| *n <= max_n) {
        let majority = n / 2 + 1;
        let counts = [1, n.min(2), majority, n];
        let pairs = counts.into_iter().flat_map(|r| counts.map(|w| [n, r, w]));
        quorums.extend(pairs.filter(|[_, r, w]| r + w <= n + 1 || [*r, *w] == [majority; 2]));
    }
    quorums.into_iter().collect()
}

/// Returns the name of the consistency level that waits for `count` of `n` replicas, if there is one.
pub fn level_name(count: u32, n: u32) -> Option<&'static str> {
    let names = [(1, "one"), (n / 2 + 1, "quorum"), (n, "all"), (2, "two")];
    names.into_iter().find(|(needed, _)| *needed == count).map(|(_, name)| name)
}

/// Returns the pairs of read and write levels that `choose` tries when replication is set per region.
pub fn candidate_levels(regions: usize) -> Vec<[&'static str; 2]> {
    let (reads, writes): (&[&str], &[&str]) = match regions {
        0 | 1 => (&["one", "quorum", "all"], &["one", "quorum", "all"]),
        _ => (&["local_one", "local_quorum", "quorum"], &["local_one", "local_quorum", "quorum", "each_quorum"]),
    };
    reads.iter().flat_map(|read| writes.iter().map(|write| [*read, *write])).collect()
}

#[cfg(test)]
mod tests {
    use dynamo_sim_core::protocol::{Count, Level};

    use super::*;

    #[test]
    fn local_quorum_overlaps_locally_and_with_each_quorum() {
        let (one, quorum) = (Count::Number(1), Count::Quorum);
        let guarantees = |read: (Count, Scope), write: (Count, Scope)| {
            let [read_level, write_level] = [read, write].map(|(count, scope)| Some(Level::single(count, scope)));
            let profile =
                QuorumSettings { read_level, write_level, ..QuorumSettings::new((6, 2, 2), Quorum::Strict, None) };
            QuorumGuarantees::from_regional_quorums(&profile, &[3, 0, 3])
        };
        let local = (quorum, Scope::Local);
        let (never, within) = (guarantees((one, Scope::Local), local), guarantees(local, local));
        let always = guarantees(local, (quorum, Scope::EachRegion));
        assert_eq!(never.first_weakness(within), Some("has read and write quorums that need not overlap"));
        assert_eq!(within.first_weakness(always), Some("has quorums that overlap only within a region"));
        assert_eq!((always.first_weakness(within), within.first_weakness(never)), (None, None));
        // A write to any four of the six replicas may reach only one of a region's three. A local read of the other two
        // then misses it.
        assert!(!guarantees(local, (quorum, Scope::Any)).overlaps_within_region);
        assert!(!guarantees((Count::All, Scope::Any), (one, Scope::HintsToo)).overlaps_within_region);
    }

    #[test]
    fn candidates_fit_cluster_and_include_configured_quorums() {
        let three_replicas = [[3, 1, 1], [3, 1, 2], [3, 1, 3], [3, 2, 1], [3, 2, 2], [3, 3, 1], [3, 3, 3]];
        let two_replicas = [[2, 1, 1], [2, 1, 2], [2, 2, 1], [2, 2, 2]];
        assert_eq!(candidate_quorums([3, 3, 3], 4), [&two_replicas[..], &three_replicas].concat());
        assert_eq!(candidate_quorums([1, 1, 1], 1), [[1, 1, 1]]);
        assert_eq!(candidate_quorums([3, 2, 2], 10).len(), 21);
    }
}
