//! What a choice of N, R and W promises and costs, and which choices `choose` tries.
//!
//! Durability enters a comparison here, by configuration, since no affordable number of seeds would show it.

use crate::cluster::config::RunConfig;
use crate::encoding::keyed;
use crate::protocol::config::{Quorum, QuorumSettings, QuorumSettingsId};
use crate::protocol::level::{ReplicaCounts, Scope};
use crate::scenario::levels::quotas_meet;

/// Which reads are guaranteed to share a replica with which writes, assuming that only owners answer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Overlap {
    /// A read can miss any write.
    None,
    /// Reads overlap with the writes that are coordinated in the same region.
    WithinRegion,
    /// Every read overlaps with every write.
    Always,
}

keyed!(Overlap, [Overlap::None, Overlap::WithinRegion, Overlap::Always], Overlap::key);

impl Overlap {
    /// The overlap that these quorum settings give. `per_region` is empty unless replication is set per region.
    pub fn from_quorums(profile: &QuorumSettings, per_region: &[u32]) -> Overlap {
        let copies = ReplicaCounts { n: profile.n.into(), per_region };
        let quotas = |of_writes: bool, region: u32| {
            let quotas = profile.level(of_writes).quotas(copies, region).into_iter();
            quotas.filter(|quota| quota.scope != Scope::HintsToo).collect::<Vec<_>>()
        };
        let meet = |reader: u32, writer: u32| quotas_meet(&quotas(false, reader), &quotas(true, writer), copies);
        let with_copies = per_region.iter().zip(0..).filter(|(copies, _)| **copies > 0).map(|(_, region)| region);
        let regions: Vec<u32> = if per_region.is_empty() { vec![0] } else { with_copies.collect() };
        if regions.iter().all(|reader| regions.iter().all(|writer| meet(*reader, *writer))) {
            Overlap::Always
        } else if regions.iter().all(|region| meet(*region, *region)) {
            Overlap::WithinRegion
        } else {
            Overlap::None
        }
    }

    /// Its name in `summary.json`.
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
pub struct Promise {
    /// N.
    pub copies: u32,
    /// R.
    pub read_answers: u32,
    /// W: the copies that a write has when it is acknowledged.
    pub write_acks: u32,
    /// Whether every read asks a replica that has acknowledged the last write.
    pub overlaps: bool,
    /// Whether reads and writes overlap at least when they are coordinated in the same region.
    pub overlaps_within_region: bool,
}

impl Promise {
    /// The guarantees of these quorum settings, when replication is not set per region.
    pub fn from_quorums(profile: &QuorumSettings) -> Promise {
        Promise::in_regions(profile, &[])
    }

    fn in_regions(profile: &QuorumSettings, per_region: &[u32]) -> Promise {
        let [copies, read_answers, write_acks] = [profile.n, profile.r, profile.copies_at_ack()].map(u32::from);
        let overlap =
            if profile.quorum == Quorum::Strict { Overlap::from_quorums(profile, per_region) } else { Overlap::None };
        let overlaps = overlap == Overlap::Always;
        let overlaps_within_region = overlap != Overlap::None;
        Promise { copies, read_answers, write_acks, overlaps, overlaps_within_region }
    }

    /// One for each group of clients, which may have an R and a W of its own.
    pub fn of_clients(config: &RunConfig) -> Vec<Promise> {
        let profiles = &config.node.profiles;
        let per_region = &config.node.per_region;
        let of_pair = |read: &QuorumSettingsId, write: &QuorumSettingsId| {
            let QuorumSettings { w, write_level, .. } = profiles[usize::from(write.0)];
            Promise::in_regions(&QuorumSettings { w, write_level, ..profiles[usize::from(read.0)] }, per_region)
        };
        let of_groups = config.groups.iter().map(|group| {
            // A policy may choose any of the listed levels.
            let lists = group.levels.iter().map(|choice| &choice.profiles);
            let pairs = lists.flat_map(|[reads, writes]| {
                reads.iter().flat_map(move |read| writes.iter().map(move |write| of_pair(read, write)))
            });
            pairs.fold(of_pair(&group.profile, &group.profile), Promise::weaker)
        });
        of_groups.chain(config.groups.is_empty().then(|| Promise::in_regions(&profiles[0], per_region))).collect()
    }

    /// The guarantees that both `self` and `other` give.
    fn weaker(self, other: Promise) -> Promise {
        Promise {
            copies: self.copies.min(other.copies),
            read_answers: self.read_answers.min(other.read_answers),
            write_acks: self.write_acks.min(other.write_acks),
            overlaps: self.overlaps && other.overlaps,
            overlaps_within_region: self.overlaps_within_region && other.overlaps_within_region,
        }
    }

    /// Describes the first guarantee in which `self` is weaker than `other`, if any.
    pub fn shortfall(self, other: Promise) -> Option<&'static str> {
        match self {
            _ if self.copies < other.copies => Some("has fewer copies"),
            _ if self.write_acks < other.write_acks => Some("has fewer copies at the acknowledgement"),
            _ if other.overlaps_within_region && !self.overlaps_within_region => Some("has no overlapping quorums"),
            _ if other.overlaps && !self.overlaps => Some("has quorums that overlap only within a region"),
            _ => None,
        }
    }

    /// The cost as `(N, R + W)`, to be compared in that order.
    pub fn cost(self) -> (u32, u32) {
        (self.copies, self.read_answers + self.write_acks)
    }
}

/// The N, R and W that `choose` tries on a cluster of so many nodes, besides the scenario's own, in ascending order.
///
/// N is 2, 3, 5 or the scenario's; one copy would win every scenario without a lost disk. R and W are 1, 2, a majority
/// or N, and wait for no more answers than an overlap needs, unless both are majorities.
pub fn candidates(written: [u32; 3], nodes: u32) -> Vec<[u32; 3]> {
    let mut all = std::collections::BTreeSet::from([written]);
    for n in [2, 3, 5, written[0]].into_iter().filter(|n| *n <= nodes) {
        let majority = n / 2 + 1;
        let counts = [1, n.min(2), majority, n];
        let pairs = counts.into_iter().flat_map(|r| counts.map(|w| [n, r, w]));
        all.extend(pairs.filter(|[_, r, w]| r + w <= n + 1 || [*r, *w] == [majority; 2]));
    }
    all.into_iter().collect()
}

/// The name of the consistency level that waits for `count` of `n` replicas, if there is one.
pub fn level_of(count: u32, n: u32) -> Option<&'static str> {
    let named = [(1, "one"), (n / 2 + 1, "quorum"), (n, "all"), (2, "two")];
    named.into_iter().find(|(needed, _)| *needed == count).map(|(_, name)| name)
}

/// The pairs of read and write levels that `choose` tries when replication is set per region.
pub fn levels(regions: usize) -> Vec<[&'static str; 2]> {
    let (reads, writes): (&[&str], &[&str]) = match regions {
        0 | 1 => (&["one", "quorum", "all"], &["one", "quorum", "all"]),
        _ => (&["local_one", "local_quorum", "quorum"], &["local_one", "local_quorum", "quorum", "each_quorum"]),
    };
    reads.iter().flat_map(|read| writes.iter().map(|write| [*read, *write])).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::level::{Count, Level};

    #[test]
    fn local_quorums_overlap_within_a_region_and_with_a_quorum_in_each() {
        let (one, quorum) = (Count::Number(1), Count::Quorum);
        let promise = |read: (Count, Scope), write: (Count, Scope)| {
            let [read_level, write_level] = [read, write].map(|(count, of)| Some(Level::single(count, of)));
            let profile =
                QuorumSettings { read_level, write_level, ..QuorumSettings::new((6, 2, 2), Quorum::Strict, None) };
            Promise::in_regions(&profile, &[3, 0, 3])
        };
        let local = (quorum, Scope::Local);
        let (never, within) = (promise((one, Scope::Local), local), promise(local, local));
        let always = promise(local, (quorum, Scope::EachRegion));
        assert_eq!(never.shortfall(within), Some("has no overlapping quorums"));
        assert_eq!(within.shortfall(always), Some("has quorums that overlap only within a region"));
        assert_eq!((always.shortfall(within), within.shortfall(never)), (None, None));
        // A quorum of four out of six replicas may miss two of a region's three.
        assert!(!promise(local, (quorum, Scope::Any)).overlaps_within_region);
        assert!(!promise((Count::All, Scope::Any), (one, Scope::HintsToo)).overlaps_within_region);
    }

    #[test]
    fn candidates_fit_the_cluster_and_include_the_scenarios_own() {
        let of_three = [[3, 1, 1], [3, 1, 2], [3, 1, 3], [3, 2, 1], [3, 2, 2], [3, 3, 1], [3, 3, 3]];
        let of_two = [[2, 1, 1], [2, 1, 2], [2, 2, 1], [2, 2, 2]];
        assert_eq!(candidates([3, 3, 3], 4), [&of_two[..], &of_three].concat());
        assert_eq!(candidates([1, 1, 1], 1), [[1, 1, 1]]);
        assert_eq!(candidates([3, 2, 2], 10).len(), 21);
    }
}
