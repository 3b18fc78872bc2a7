//! Merges whole sets of siblings, as a read and its repair do (Dynamo §4.4, §5).
//!
//! The result equals calling [`Siblings::apply`] for each version, but avoids comparing all pairs. A version that is in
//! both sets is concurrent with all other versions, so only the differences are compared.

use super::siblings::difference_by_ptr;
use super::write::merged_clock;
use super::{ClockScope, Dot, NextCounter, Scheme, Siblings, Version, equals_or_supersedes};

/// Up to this many versions, pairwise comparison is fastest.
const PAIRWISE_MAX_LEN: usize = 4;

type Selection<'a> = Vec<&'a Version>;

/// Splits sorted versions into those that none of `others` equals or supersedes, and the rest.
fn partition_unseen<'a>(
    versions: &[&'a Version],
    others: &[&Version],
    scheme: Scheme,
) -> (Selection<'a>, Selection<'a>) {
    if scheme != Scheme::Dotted || versions.len() <= PAIRWISE_MAX_LEN {
        return versions
            .iter()
            .partition(|version| !others.iter().any(|other| equals_or_supersedes(other, version, scheme)));
    }
    let mut unseen = Vec::with_capacity(versions.len());
    let mut seen = Vec::new();
    for actor_versions in versions.chunk_by(|version, next| version.dot().actor == next.dot().actor) {
        let (first, last) = (actor_versions[0].dot(), actor_versions[actor_versions.len() - 1].dot());
        let is_seen = seen_between(first, last, others);
        for version in actor_versions {
            if is_seen[(version.dot().counter - first.counter) as usize] {
                seen.push(*version)
            } else {
                unseen.push(*version)
            }
        }
    }
    (unseen, seen)
}

/// Returns, for each of one actor's dots in `first..=last`, whether any of `versions` has or has seen that dot.
fn seen_between(first: Dot, last: Dot, versions: &[&Version]) -> Vec<bool> {
    let mut is_seen = vec![false; (last.counter - first.counter) as usize + 1];
    let mut clock_max = 0;
    let mut mark_seen = |dot: Dot| {
        if dot.actor == first.actor
            && let Some(is_seen) = is_seen.get_mut(dot.counter.wrapping_sub(first.counter) as usize)
        {
            *is_seen = true;
        }
    };
    for version in versions {
        clock_max = version.clock().get(first.actor).max(clock_max);
        mark_seen(version.dot());
        if let Some(dots) = version.extra_dot_set() {
            dots.for_each_in(&(first..=last), &mut mark_seen);
        }
    }
    is_seen[..(clock_max.min(last.counter) + 1).saturating_sub(first.counter) as usize].fill(true);
    is_seen
}

impl Siblings {
    /// Merges the versions that another replica has stored into this set.
    pub(crate) fn merge(&mut self, other: &Siblings, scheme: Scheme) {
        match (other.len() > 2).then(|| self.merged_in_one_pass(other, scheme)).flatten() {
            Some(merged) => *self = merged,
            None => other.iter().for_each(|version| _ = self.apply(version, scheme, ClockScope::Stored)),
        }
    }

    /// Returns the merged set, or `None` if the result depends on merge order, which can happen if a dot was reissued.
    fn merged_in_one_pass(&self, other: &Siblings, scheme: Scheme) -> Option<Siblings> {
        let theirs: Selection = difference_by_ptr(other, self).collect();
        if theirs.is_empty() {
            return Some(self.clone());
        }
        let mine: Selection = difference_by_ptr(self, other).collect();
        let (new, rejected) = partition_unseen(&theirs, &mine, scheme);
        if new.is_empty() {
            return Some(self.clone());
        }
        let (kept, replaced) = partition_unseen(&mine, &new, scheme);
        if kept.is_empty() && rejected.is_empty() {
            return Some(other.clone());
        }
        if !replaced.is_empty() && !partition_unseen(&rejected, &kept, scheme).0.is_empty() {
            return None;
        }
        let mut replaced = replaced.iter().peekable();
        let survivors = self.iter().filter(|version| replaced.next_if(|old| old.same(version)).is_none());
        Some(Siblings::from_unsorted(survivors.chain(new).cloned().collect()))
    }

    /// Returns the versions in `other` that no version in this set equals or supersedes.
    pub(crate) fn unseen_in<'a>(&self, other: &'a [Version], scheme: Scheme) -> Selection<'a> {
        let theirs: Selection = difference_by_ptr(other, self).collect();
        let mine: Selection = if theirs.is_empty() { Vec::new() } else { self.iter().collect() };
        partition_unseen(&theirs, &mine, scheme).0
    }

    /// Whether a write with this context would leave more than `max_siblings` versions, counting the write
    /// and the siblings that it has not seen.
    pub(crate) fn would_exceed(&self, max_siblings: u32, context: &Siblings, scheme: Scheme) -> bool {
        self.len() >= max_siblings as usize
            && match scheme {
                Scheme::LastWriteWins => false,
                // A write that has missed any sibling keeps every sibling.
                Scheme::VectorClock { next: NextCounter::Merged, .. } => {
                    !merged_clock(context).descends(&merged_clock(self))
                }
                _ => context.unseen_in(self, scheme).len() >= max_siblings as usize,
            }
    }

    /// Merges several sets, keeping the versions that no other version supersedes.
    pub(crate) fn merged<'a>(scheme: Scheme, sets: impl IntoIterator<Item = &'a Siblings>) -> Siblings {
        let mut sets = sets.into_iter();
        let mut all = sets.next().cloned().unwrap_or_default();
        for set in sets {
            all.merge(set, scheme);
        }
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::ids::ActorId;
    use crate::kernel::rng::derive;
    use crate::version::{Value, Write, WriteId, coordinate, missing_versions, reconcile};

    #[test]
    fn merging_a_set_equals_applying_its_versions_one_by_one() {
        let clocks = [NextCounter::LocalMax, NextCounter::Context, NextCounter::Merged].into_iter();
        let clocks =
            clocks.flat_map(|next| [None, Some(2)].map(|max_entries| Scheme::VectorClock { next, max_entries }));
        let (mut max_siblings, mut order_dependent) = (0, 0);
        for (seed, scheme) in (0..300).zip(clocks.chain([Scheme::Dotted; 3]).chain([Scheme::LastWriteWins]).cycle()) {
            let (mut replicas, mut reads) = (vec![Siblings::new(); 8], vec![Siblings::new()]);
            for step in 0..200 {
                let draw = |which, count: usize| derive(derive(seed, step), which) as usize % count;
                let (index, read) = (draw(0, replicas.len()), &reads[draw(1, reads.len())]);
                let stored = &mut replicas[index];
                match draw(2, 20) {
                    // The replica loses its disk, and will reissue its dots.
                    0 => *stored = Siblings::new(),
                    1..=7 => {
                        let expected = reconcile(scheme, [&stored[..], read]);
                        let is_missing =
                            |version: &&Version| stored.iter().all(|stored| stored.hash() != version.hash());
                        assert!(missing_versions(&expected, stored).iter().eq(expected.iter().filter(is_missing)));
                        order_dependent += usize::from(stored.merged_in_one_pass(read, scheme).is_none());
                        stored.merge(read, scheme);
                        assert_eq!(*stored, expected, "seed {seed}, step {step}");
                    }
                    _ => {
                        let context: Vec<Version> =
                            read.iter().skip(draw(3, 4)).step_by(1 + draw(4, 9)).cloned().collect();
                        let (actor, value) = (ActorId(index as u32), Value::Blob(step));
                        let write =
                            Write { actor, now_ms: 0, stamp: step, value, size: 1, write: WriteId(step), issued: 0 };
                        stored.apply(&coordinate(scheme, stored, &context, write), scheme, ClockScope::Write);
                    }
                }
                max_siblings = max_siblings.max(stored.len());
                reads.push(stored.clone());
            }
        }
        assert!(
            max_siblings > 4 * PAIRWISE_MAX_LEN && order_dependent > 0,
            "{max_siblings} siblings, {order_dependent} order-dependent merges"
        );
    }
}
