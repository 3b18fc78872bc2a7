//! Consistency levels: which replicas a request waits for, and how many (Cassandra's levels, Riak's `pr` and `pw`).
//!
//! A level consists of a few requirements ([`Need`]), all of which must be met. A coordinator resolves them to concrete
//! numbers of replies ([`Quota`]), against which it counts the replies to a request.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use smallvec::SmallVec;

/// How many replies a consistency level requires. `Quorum` and `All` refer to the configured replication factor, even
/// if the cluster has fewer nodes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Count {
    Number(u8),
    /// More than half of the replicas must reply.
    Quorum,
    All,
}

/// Which nodes' replies count towards a requirement of a consistency level.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Scope {
    Any,
    /// Only replies from the coordinator's region count.
    Local,
    /// Each region that has replicas must supply the required number of replies by itself.
    EachRegion,
    /// Only replies from the key's owners count, and not those from stand-ins.
    Owners,
    /// A hint counts as a replica: Cassandra's `ANY`. The write never fails, unless `any_needs_copy` is set.
    HintsToo,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Need {
    pub count: Count,
    pub of: Scope,
}

/// A consistency level of reads or writes: a list of requirements that must all be met.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Level([Option<Need>; Level::MAX_REQUIREMENTS]);

/// The replication factor: how many replicas a key has, in total and by region.
#[derive(Clone, Copy, Debug)]
pub struct ReplicaCounts<'a> {
    /// The total number of replicas.
    pub n: u32,
    /// The number of replicas in each region. Empty if the ring does not place replicas by region.
    pub per_region: &'a [u32],
}

/// A requirement of a consistency level, resolved for one coordinator: `count` replies from nodes that match `region`
/// and `scope`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Quota {
    pub count: u32,
    /// The region from which the replies must come. `None` means any region.
    pub region: Option<u32>,
    pub scope: Scope,
}

impl Count {
    /// The number of replies required when there are `copies` replicas. `Quorum` and `All` require at least 1.
    pub fn resolve(self, copies: u32) -> u32 {
        match self {
            Count::Number(count) => count.into(),
            Count::Quorum => copies / 2 + 1,
            Count::All => copies.max(1),
        }
    }
}

impl Level {
    /// The maximum number of requirements in one consistency level.
    pub const MAX_REQUIREMENTS: usize = 4;

    /// Creates a level that requires all of `needs`. Returns `None` if `needs` is empty or longer than
    /// [`Level::MAX_REQUIREMENTS`].
    pub fn new(needs: &[Need]) -> Option<Level> {
        (1..=Level::MAX_REQUIREMENTS)
            .contains(&needs.len())
            .then(|| Level(std::array::from_fn(|index| needs.get(index).copied())))
    }

    /// Creates a level with a single requirement.
    pub fn single(count: Count, of: Scope) -> Level {
        Level(std::array::from_fn(|index| (index == 0).then_some(Need { count, of })))
    }

    pub fn requirements(&self) -> impl Iterator<Item = Need> + '_ {
        self.0.iter().flatten().copied()
    }

    /// Whether any requirement of this level has the given scope.
    pub fn has_scope(&self, scope: Scope) -> bool {
        self.requirements().any(|need| need.of == scope)
    }

    /// Resolves this level to the numbers of replies that a coordinator in the region `local` must collect.
    pub fn quotas(&self, copies: ReplicaCounts<'_>, local: u32) -> SmallVec<Quota, 2> {
        let mut quotas = SmallVec::new();
        for Need { count, of } in self.requirements() {
            let quota = |copies, region| Quota { count: count.resolve(copies), region, scope: of };
            match of {
                Scope::Local if copies.per_region.is_empty() => quotas.push(quota(copies.n, Some(local))),
                Scope::Local => {
                    quotas.push(quota(copies.per_region.get(local as usize).copied().unwrap_or(0), Some(local)));
                }
                Scope::EachRegion if !copies.per_region.is_empty() => {
                    let regions = copies.per_region.iter().zip(0..).filter(|(copies, _)| **copies > 0);
                    quotas.extend(regions.map(|(&copies, region)| quota(copies, Some(region))));
                }
                Scope::Any | Scope::EachRegion | Scope::Owners | Scope::HintsToo => quotas.push(quota(copies.n, None)),
            }
        }
        quotas
    }

    /// The fewest replies that can meet this level, over all coordinators whose region has replicas.
    pub fn min_responses(&self, copies: ReplicaCounts<'_>) -> u32 {
        let regions = copies.per_region.iter().zip(0..).filter(|(copies, _)| **copies > 0).map(|(_, region)| region);
        let responses = |local| required_responses(&self.quotas(copies, local));
        regions.map(responses).min().unwrap_or_else(|| responses(0))
    }
}

/// The number of replies that `quotas` require from `region` in particular.
pub fn required_in_region(quotas: &[Quota], region: u32) -> u32 {
    quotas.iter().filter(|quota| quota.region == Some(region)).map(|quota| quota.count).max().unwrap_or(0)
}

/// The fewest replies that meet all `quotas`. One reply may count towards several quotas.
pub fn required_responses(quotas: &[Quota]) -> u32 {
    let is_first = |index: usize| quotas[..index].iter().all(|earlier| earlier.region != quotas[index].region);
    let regions = (0..quotas.len()).filter(|&index| is_first(index)).filter_map(|index| quotas[index].region);
    let by_region = regions.map(|region| required_in_region(quotas, region)).sum();
    quotas.iter().map(|quota| quota.count).fold(by_region, u32::max)
}

#[cfg(test)]
mod tests {
    use super::*;

    const UNEVEN: ReplicaCounts = ReplicaCounts { n: 8, per_region: &[3, 0, 5] };

    fn counts(level: Level, local: u32) -> Vec<(u32, Option<u32>)> {
        level.quotas(UNEVEN, local).iter().map(|quota| (quota.count, quota.region)).collect()
    }

    #[test]
    fn quorum_is_majority_of_replicas_in_scope() {
        assert_eq!(counts(Level::single(Count::Quorum, Scope::Any), 0), [(5, None)]);
        assert_eq!(counts(Level::single(Count::Quorum, Scope::Local), 2), [(3, Some(2))]);
        assert_eq!(counts(Level::single(Count::Quorum, Scope::EachRegion), 1), [(2, Some(0)), (3, Some(2))]);
    }

    #[test]
    fn region_without_replicas_cannot_meet_local_level() {
        assert_eq!(counts(Level::single(Count::All, Scope::Local), 1), [(1, Some(1))]);
    }

    #[test]
    fn one_response_counts_towards_several_requirements() {
        let (local, each) = (Need { count: Count::All, of: Scope::Local }, Count::Number(1));
        let level = Level::new(&[local, Need { count: each, of: Scope::EachRegion }]).unwrap();
        assert_eq!(required_responses(&level.quotas(UNEVEN, 2)), 6);
        assert_eq!(level.min_responses(UNEVEN), 4);
    }
}
