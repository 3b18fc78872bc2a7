//! A sorted list of dots as runs of consecutive counters.
//!
//! With merged vector clocks, each of thousands of siblings may keep thousands of dots. An actor issues its counters in
//! order, so they form only a few runs.

use super::Dot;

/// The first and the last dot of each run, in ascending order.
#[derive(Clone, Default, Debug)]
pub(super) struct DotRuns(Box<[(Dot, Dot)]>);

impl DotRuns {
    /// Groups dots, which must be sorted.
    pub(super) fn new(dots: &[Dot]) -> DotRuns {
        let follows = |dot: &Dot, next: &Dot| dot.actor == next.actor && next.counter.wrapping_sub(dot.counter) <= 1;
        DotRuns(dots.chunk_by(follows).map(|run| (run[0], run[run.len() - 1])).collect())
    }

    pub(super) fn contains(&self, dot: Dot) -> bool {
        self.0.get(self.0.partition_point(|(_, last)| *last < dot)).is_some_and(|(first, _)| *first <= dot)
    }

    /// Returns a faster [`contains`](Self::contains) for dots that are tested in ascending order.
    pub(super) fn cursor(&self) -> impl FnMut(Dot) -> bool {
        let mut runs = self.0.iter().peekable();
        move |dot| {
            while runs.next_if(|(_, last)| *last < dot).is_some() {}
            runs.peek().is_some_and(|(first, _)| *first <= dot)
        }
    }

    /// Returns each dot that is among `dots` or in one of `sets`, in ascending order.
    pub(super) fn union<'a>(dots: impl Iterator<Item = Dot>, sets: impl Iterator<Item = &'a DotRuns>) -> Box<[Dot]> {
        let mut runs: Vec<_> = dots.map(|dot| (dot, dot)).chain(sets.flat_map(|set| set.0.iter().copied())).collect();
        runs.sort_unstable();
        let mut union: Vec<Dot> = Vec::new();
        for (first, last) in runs {
            let start = match union.last() {
                Some(listed) if *listed >= last => continue,
                Some(listed) if *listed >= first => listed.counter + 1,
                _ => first.counter,
            };
            union.extend((start..=last.counter).map(|counter| Dot { actor: first.actor, counter }));
        }
        union.into_boxed_slice()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::ids::ActorId;

    #[test]
    fn runs_agree_with_lists_for_all_subsets_of_six_dots() {
        let all = [(1, 1), (1, 2), (1, 3), (1, u32::MAX), (2, 1), (2, 2)];
        let all = all.map(|(actor, counter)| Dot { actor: ActorId(actor), counter });
        let subset =
            |bits: usize| -> Vec<Dot> { (0..6).filter(|bit| bits >> bit & 1 == 1).map(|bit| all[bit]).collect() };
        for left in 0..64 {
            let runs = DotRuns::new(&subset(left));
            assert_eq!(Vec::from_iter(all.into_iter().filter(|dot| runs.contains(*dot))), subset(left));
            let mut cursor = runs.cursor();
            assert_eq!(Vec::from_iter(all.into_iter().filter(|dot| cursor(*dot))), subset(left));
            for right in 0..64 {
                let other = DotRuns::new(&subset(right));
                let union = DotRuns::union(subset(0b01_0010).into_iter(), [&runs, &other].into_iter());
                assert_eq!(union.to_vec(), subset(left | right | 0b01_0010));
            }
        }
    }
}
