//! The versions that each replica lacks after a read (Dynamo §5, read repair).

use super::siblings::difference_by_ptr;
use super::{Scheme, Siblings, Version};
use crate::kernel::ids::NodeId;
use smallvec::SmallVec;

/// Returns the versions in `reconciled` that are missing from `stored`.
pub(crate) fn missing_versions(reconciled: &[Version], stored: &[Version]) -> Siblings {
    if let [only] = reconciled {
        let is_stored = stored.iter().any(|mine| mine.same(only) || mine.hash() == only.hash());
        return if is_stored { Siblings::new() } else { Siblings::one(only.clone()) };
    }
    let mut hashes: SmallVec<u64, 4> = difference_by_ptr(stored, reconciled).map(Version::hash).collect();
    hashes.sort_unstable();
    let missing =
        difference_by_ptr(reconciled, stored).filter(|version| hashes.binary_search(&version.hash()).is_err());
    Siblings::from_unsorted(missing.cloned().collect())
}

/// Plans read repair. For each stale replica, returns the index of its reply and the versions that it lacks.
pub(crate) fn read_repair_plan(scheme: Scheme, replies: &[(NodeId, Siblings)]) -> Vec<(usize, Siblings)> {
    let reconciled = Siblings::merged(scheme, replies.iter().map(|(_, stored)| stored));
    let plan = replies.iter().map(|(_, stored)| missing_versions(&reconciled, stored)).enumerate();
    plan.filter(|(_, missing)| !missing.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::ids::ActorId;
    use crate::version::{Clock, NextCounter, Parts, Value, WriteId};

    const VECTOR: Scheme = Scheme::VectorClock { next: NextCounter::LocalMax, max_entries: None };

    /// Builds a version whose clock is incremented once for each entry of `actors`. The last actor is the coordinator.
    fn version(actors: &[u32]) -> Version {
        let mut clock = Clock::new();
        let mut dot = clock.increment(ActorId(actors[0]), 0);
        for &actor in &actors[1..] {
            dot = clock.increment(ActorId(actor), 0);
        }
        let write = WriteId(actors.iter().fold(0, |sum, &actor| sum * 10 + u64::from(actor)));
        let (evicted, scattered, kept) = Default::default();
        let parts = Parts { clock, dot, evicted, scattered, kept, stamp: 0, value: Value::Blob(0), size: 1, write };
        Version::new(VECTOR, parts)
    }

    /// Asserts that read repair sends the `expected` versions after these `replies`. Both list pairs of a node and its
    /// clocks.
    fn assert_plan(replies: &[(u32, &[&[u32]])], expected: &[(u32, &[&[u32]])]) {
        let siblings = |clocks: &[&[u32]]| {
            let versions: Vec<Version> = clocks.iter().map(|actors| version(actors)).collect();
            Siblings::from(&versions[..])
        };
        let replies: Vec<_> = replies.iter().map(|&(node, clocks)| (NodeId(node), siblings(clocks))).collect();
        let plan: Vec<_> = read_repair_plan(VECTOR, &replies)
            .into_iter()
            .map(|(index, missing)| (replies[index].0, missing))
            .collect();
        let expected: Vec<_> = expected.iter().map(|&(node, clocks)| (NodeId(node), siblings(clocks))).collect();
        assert_eq!(plan, expected, "replies: {replies:?}");
    }

    #[test]
    fn only_the_stale_replica_is_repaired() {
        assert_plan(&[(1, &[&[1, 2]]), (2, &[&[1, 2]]), (3, &[&[1]])], &[(3, &[&[1, 2]])]);
    }

    // The other cases of Voldemort's ReadRepairerTest.
    #[test]
    fn voldemort_plans() {
        assert_plan(&[], &[]);
        assert_plan(&[(1, &[&[1]])], &[]);
        assert_plan(&[(1, &[&[1]]), (2, &[&[1]]), (3, &[&[1]])], &[]);
        assert_plan(&[(1, &[&[1]]), (2, &[&[1, 1]])], &[(1, &[&[1, 1]])]);
        assert_plan(
            &[(1, &[&[1]]), (2, &[&[2]]), (3, &[&[3]])],
            &[(1, &[&[2], &[3]]), (2, &[&[1], &[3]]), (3, &[&[1], &[2]])],
        );
        let late: &[u32] = &[1, 1, 2, 2];
        assert_plan(&[(1, &[late]), (2, &[&[1]]), (3, &[&[2]])], &[(2, &[late]), (3, &[late])]);
    }

    #[test]
    fn replica_without_key_is_repaired() {
        assert_plan(&[(0, &[]), (1, &[&[1]])], &[(0, &[&[1]])]);
    }

    #[test]
    fn applying_plan_makes_replicas_converge() {
        let mut replies = [(NodeId(1), vec![version(&[1, 1]), version(&[2])]), (NodeId(2), vec![version(&[1])])]
            .map(|(node, versions)| (node, Siblings::from(&versions[..])));
        for (index, missing) in read_repair_plan(VECTOR, &replies) {
            for version in missing.iter() {
                replies[index].1.apply(version, VECTOR, crate::version::ClockScope::Stored);
            }
        }
        assert_eq!(replies[0].1, replies[1].1);
        assert!(read_repair_plan(VECTOR, &replies).is_empty());
    }
}
