//! Merges whole sets of siblings, as a read and its repair do (Dynamo §4.4, §5).
//!
//! The result is that of [`Siblings::apply`] for one version after the other, which would compare all pairs. A version
//! that both sets have is concurrent with all others, so only the rest is compared.

use super::siblings::difference_by_ptr;
use super::write::merged_clock;
use super::{ClockScope, Dot, NextCounter, Scheme, Siblings, Version, equals_or_supersedes};

/// With so few versions, comparing all pairs is fastest.
const FEW: usize = 4;

type Selection<'a> = Vec<&'a Version>;

/// Splits sorted versions into those that none of `others` equals or supersedes, and the rest.
fn split<'a>(versions: &[&'a Version], others: &[&Version], scheme: Scheme) -> (Selection<'a>, Selection<'a>) {
    if scheme != Scheme::Dotted || versions.len() <= FEW {
        return versions
            .iter()
            .partition(|version| !others.iter().any(|other| equals_or_supersedes(other, version, scheme)));
    }
    let mut unseen = Vec::with_capacity(versions.len());
    let mut seen = Vec::new();
    for of_actor in versions.chunk_by(|version, next| version.dot().actor == next.dot().actor) {
        let (first, last) = (of_actor[0].dot(), of_actor[of_actor.len() - 1].dot());
        let is_seen = seen_between(first, last, others);
        for version in of_actor {
            if is_seen[(version.dot().counter - first.counter) as usize] {
                seen.push(*version)
            } else {
                unseen.push(*version)
            }
        }
    }
    (unseen, seen)
}

/// For each dot of an actor from `first` to `last`, whether one of the versions has it or had seen it.
fn seen_between(first: Dot, last: Dot, versions: &[&Version]) -> Vec<bool> {
    let mut is_seen = vec![false; (last.counter - first.counter) as usize + 1];
    let mut counted = 0;
    let mut see = |dot: Dot| {
        if dot.actor == first.actor
            && let Some(is_seen) = is_seen.get_mut(dot.counter.wrapping_sub(first.counter) as usize)
        {
            *is_seen = true;
        }
    };
    for version in versions {
        counted = version.clock().get(first.actor).max(counted);
        see(version.dot());
        if let Some(dots) = version.extra_dot_set() {
            dots.for_each_in(&(first..=last), &mut see);
        }
    }
    is_seen[..(counted.min(last.counter) + 1).saturating_sub(first.counter) as usize].fill(true);
    is_seen
}

impl Siblings {
    /// Merges the versions that another replica has stored into these.
    pub(crate) fn merge(&mut self, other: &Siblings, scheme: Scheme) {
        match (other.len() > 2).then(|| self.merged_in_one_pass(other, scheme)).flatten() {
            Some(merged) => *self = merged,
            None => other.iter().for_each(|version| _ = self.apply(version, scheme, ClockScope::Stored)),
        }
    }

    /// Returns `None` if the result depends on the order, as it can once a dot was issued twice.
    fn merged_in_one_pass(&self, other: &Siblings, scheme: Scheme) -> Option<Siblings> {
        let theirs: Selection = difference_by_ptr(other, self).collect();
        if theirs.is_empty() {
            return Some(self.clone());
        }
        let mine: Selection = difference_by_ptr(self, other).collect();
        let (new, refused) = split(&theirs, &mine, scheme);
        if new.is_empty() {
            return Some(self.clone());
        }
        let (kept, replaced) = split(&mine, &new, scheme);
        if kept.is_empty() && refused.is_empty() {
            return Some(other.clone());
        }
        if !replaced.is_empty() && !split(&refused, &kept, scheme).0.is_empty() {
            return None;
        }
        let mut replaced = replaced.iter().peekable();
        let left = self.iter().filter(|version| replaced.next_if(|gone| gone.same(version)).is_none());
        Some(Siblings::from_unsorted(left.chain(new).cloned().collect()))
    }

    /// Those of another replica's versions that none of these equals or supersedes.
    pub(crate) fn unseen_in<'a>(&self, other: &'a [Version], scheme: Scheme) -> Selection<'a> {
        let theirs: Selection = difference_by_ptr(other, self).collect();
        let mine: Selection = if theirs.is_empty() { Vec::new() } else { self.iter().collect() };
        split(&theirs, &mine, scheme).0
    }

    /// Whether a write with this context would leave more than `most` siblings: itself, and those that it had not seen.
    pub(crate) fn would_exceed(&self, most: u32, context: &Siblings, scheme: Scheme) -> bool {
        self.len() >= most as usize
            && match scheme {
                Scheme::LastWriteWins => false,
                // A write that has not seen all siblings keeps all.
                Scheme::VectorClock { next: NextCounter::Merged, .. } => {
                    !merged_clock(context).descends(&merged_clock(self))
                }
                _ => context.unseen_in(self, scheme).len() >= most as usize,
            }
    }

    /// The versions of several sets that no other version supersedes.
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
        let (mut most, mut by_order) = (0, 0);
        for (seed, scheme) in (0..300).zip(clocks.chain([Scheme::Dotted; 3]).chain([Scheme::LastWriteWins]).cycle()) {
            let (mut replicas, mut reads) = (vec![Siblings::new(); 8], vec![Siblings::new()]);
            for step in 0..200 {
                let draw = |which, count: usize| derive(derive(seed, step), which) as usize % count;
                let (at, read) = (draw(0, replicas.len()), &reads[draw(1, reads.len())]);
                let held = &mut replicas[at];
                match draw(2, 20) {
                    // It loses its disk, and issues its dots again.
                    0 => *held = Siblings::new(),
                    1..=7 => {
                        let expected = reconcile(scheme, [&held[..], read]);
                        let lacks = |version: &&Version| held.iter().all(|held| held.hash() != version.hash());
                        assert!(missing_versions(&expected, held).iter().eq(expected.iter().filter(lacks)));
                        by_order += usize::from(held.merged_in_one_pass(read, scheme).is_none());
                        held.merge(read, scheme);
                        assert_eq!(*held, expected, "seed {seed}, step {step}");
                    }
                    _ => {
                        let context: Vec<Version> =
                            read.iter().skip(draw(3, 4)).step_by(1 + draw(4, 9)).cloned().collect();
                        let (actor, value) = (ActorId(at as u32), Value::Blob(step));
                        let write =
                            Write { actor, now_ms: 0, stamp: step, value, size: 1, write: WriteId(step), issued: 0 };
                        held.apply(&coordinate(scheme, held, &context, write), scheme, ClockScope::Write);
                    }
                }
                most = most.max(held.len());
                reads.push(held.clone());
            }
        }
        assert!(most > 4 * FEW && by_order > 0, "{most} siblings, {by_order} merges by order");
    }
}
