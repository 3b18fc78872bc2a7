//! Searches for the smallest failing candidate by delta debugging (Zeller and Hildebrandt 2002), within a budget of
//! runs.
//!
//! The search sees candidates only as text, and runs only as verdicts. Candidates are checked in a fixed order and the
//! first that fails is taken, so the result does not depend on how many are checked in parallel.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::iter::successors;

use xxhash_rust::xxh3::xxh3_128;

/// The outcome of checking a candidate.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// The candidate still has the original violation.
    Fails,
    /// The candidate does not have the original violation.
    Holds,
    /// The candidate is invalid, changes something that shrinking must preserve, or had its run cancelled. It does not
    /// count against the budget.
    NoScenario,
}

/// Checks candidate texts in order, at least up to the first that fails. Returning no verdicts stops the search.
pub type Judge<'a> = dyn FnMut(&[String]) -> Vec<Verdict> + 'a;

/// Checks candidates in chunks of `chunk_size`, until a chunk has one that fails.
pub fn judge_by(chunk_size: usize, candidates: &[String], judge: impl Fn(&[String]) -> Vec<Verdict>) -> Vec<Verdict> {
    let mut verdicts = Vec::with_capacity(candidates.len());
    for chunk in candidates.chunks(chunk_size) {
        verdicts.extend(judge(chunk));
        if verdicts.contains(&Verdict::Fails) {
            break;
        }
    }
    verdicts
}

/// Tries to remove `items` in one pass, in chunks that begin with `len` items, double after a success and halve after a
/// failure. `remove_first` removes the first of the given chunks that can be removed, and returns its index.
pub(crate) fn remove_chunks<T>(
    mut items: &[T],
    mut len: usize,
    mut remove_first: impl FnMut(&[&[T]]) -> Option<usize>,
) {
    while !items.is_empty() {
        let lengths = successors(Some(len.clamp(1, items.len())), |len| Some(len / 2)).take_while(|len| *len > 0);
        let prefixes = lengths.map(|len| 0..len);
        let ranges = Vec::from_iter(prefixes.chain((1..items.len()).map(|index| index..index + 1)));
        let chunks = Vec::from_iter(ranges.iter().map(|range| &items[range.clone()]));
        let Some(index) = remove_first(&chunks) else { return };
        len = 2 * ranges[index].len();
        items = &items[ranges[index].end..];
    }
}

/// The maximum number of candidates passed to the [`Judge`] in one call.
const BATCH_SIZE: usize = 8;

/// The state of a search: the smallest failing candidate so far, and the runs used.
pub(crate) struct Search<'a, T> {
    /// The smallest candidate known to fail.
    pub best: T,
    best_hash: u128,
    /// The number of runs so far.
    pub runs: u64,
    budget: u64,
    is_stopped: bool,
    is_cancelled: &'a dyn Fn() -> bool,
    /// Hashes of the texts that did not fail.
    rejected: BTreeSet<u128>,
    judge: &'a mut Judge<'a>,
    progress: &'a mut dyn FnMut(u64, &T),
}

impl<'a, T: Clone + Display> Search<'a, T> {
    /// Creates a search from a candidate that is known to fail. `progress` receives the run count and the best
    /// candidate.
    pub(crate) fn new(
        start: T,
        budget: u64,
        judge: &'a mut Judge<'a>,
        progress: &'a mut dyn FnMut(u64, &T),
    ) -> Search<'a, T> {
        let best_hash = xxh3_128(start.to_string().as_bytes());
        Search {
            best: start,
            best_hash,
            runs: 0,
            budget,
            is_stopped: false,
            is_cancelled: &|| false,
            rejected: BTreeSet::new(),
            judge,
            progress,
        }
    }

    /// Adds a cancellation check between candidates, since serializing a large scenario can take longer than its run.
    pub(super) fn with_stop_check(self, is_cancelled: &'a dyn Fn() -> bool) -> Search<'a, T> {
        Search { is_cancelled, ..self }
    }

    /// Returns whether the budget is exhausted or the search was stopped.
    pub(crate) fn is_spent(&self) -> bool {
        self.is_stopped || self.runs >= self.budget || (self.is_cancelled)()
    }

    /// Sets the remaining budget to `runs`.
    pub(crate) fn allow(&mut self, runs: u64) {
        self.budget = self.runs + runs;
    }

    /// Makes the first failing candidate the best, and returns its index. Candidates that are `None` are skipped.
    pub(crate) fn take_first<C: Into<Option<T>>>(&mut self, candidates: impl IntoIterator<Item = C>) -> Option<usize> {
        let candidates = candidates.into_iter().enumerate();
        let mut candidates = candidates.filter_map(|(index, candidate)| Some((index, candidate.into()?))).peekable();
        while !self.is_spent() && candidates.peek().is_some() {
            let capacity = (self.budget - self.runs).min(BATCH_SIZE as u64) as usize;
            let mut batch: Vec<(usize, T, u128)> = Vec::with_capacity(capacity);
            let mut texts = Vec::with_capacity(capacity);
            while batch.len() < capacity
                && !self.is_spent()
                && let Some((index, candidate)) = candidates.next()
            {
                let text = candidate.to_string();
                let hash = xxh3_128(text.as_bytes());
                let is_new = hash != self.best_hash && !self.rejected.contains(&hash);
                if is_new && !batch.iter().any(|(.., other)| *other == hash) {
                    batch.push((index, candidate, hash));
                    texts.push(text);
                }
            }
            let verdicts = (self.judge)(&texts);
            self.is_stopped = verdicts.is_empty() && !texts.is_empty();
            for ((index, candidate, hash), verdict) in batch.into_iter().zip(verdicts) {
                self.runs += u64::from(verdict != Verdict::NoScenario);
                if verdict == Verdict::Fails {
                    self.best = candidate;
                    self.best_hash = hash;
                    (self.progress)(self.runs, &self.best);
                    return Some(index);
                }
                self.rejected.insert(hash);
            }
            (self.progress)(self.runs, &self.best);
        }
        None
    }

    /// Restores an earlier best candidate.
    pub(super) fn revert_to(&mut self, earlier: T) {
        self.best_hash = xxh3_128(earlier.to_string().as_bytes());
        self.best = earlier;
    }

    /// Makes a candidate the best if it fails. Returns whether it did.
    pub(crate) fn take(&mut self, candidate: impl Into<Option<T>>) -> bool {
        self.take_first([candidate]).is_some()
    }

    /// Removes as many of `count` items as possible, in passes that are repeated until none can be removed.
    /// `without` builds a candidate from the original and the indices to remove. Returns whether any item was removed.
    pub(crate) fn take_away<C: Into<Option<T>>>(
        &mut self,
        count: usize,
        without: impl Fn(&T, &BTreeSet<usize>) -> C,
    ) -> bool {
        if self.is_spent() {
            return false;
        }
        let original = self.best.clone();
        let mut removed = BTreeSet::new();
        loop {
            let remaining = Vec::from_iter((0..count).filter(|item| !removed.contains(item)));
            remove_chunks(&remaining, remaining.len(), |chunks| {
                let with_chunk = |chunk: &[usize]| removed.iter().chain(chunk).copied().collect();
                let index = self.take_first(chunks.iter().map(|chunk| without(&original, &with_chunk(chunk))))?;
                removed.extend(chunks[index].iter().copied());
                Some(index)
            });
            if removed.len() + remaining.len() == count {
                return !removed.is_empty();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse_numbers(text: &str) -> Vec<u64> {
        text.split_whitespace().filter_map(|number| number.parse().ok()).collect()
    }

    fn format_numbers(numbers: impl IntoIterator<Item = u64>) -> String {
        numbers.into_iter().map(|number| format!("{number} ")).collect()
    }

    fn without(original: &str, removed: &BTreeSet<usize>) -> String {
        format_numbers(parse_numbers(original).into_iter().filter(|number| !removed.contains(&(*number as usize))))
    }

    /// Shrinks the list `0..count` under a predicate. Returns the remaining items and the number of runs.
    fn shrink_list(count: u64, budget: u64, fails: impl Fn(&[u64]) -> bool) -> (Vec<u64>, u64) {
        let mut judge = |candidates: &[String]| -> Vec<Verdict> {
            let verdict = |text: &String| if fails(&parse_numbers(text)) { Verdict::Fails } else { Verdict::Holds };
            candidates.iter().map(verdict).collect()
        };
        let mut no_progress = |_, _: &String| {};
        let mut search = Search::new(format_numbers(0..count), budget, &mut judge, &mut no_progress);
        search.take_away(count as usize, |original, removed| without(original, removed));
        (parse_numbers(&search.best), search.runs)
    }

    #[test]
    fn finds_failing_items_in_long_list() {
        let (left, runs) = shrink_list(1000, 10_000, |list| list.contains(&3) && list.contains(&777));
        assert_eq!(left, [3, 777]);
        assert!(runs < 100, "halving finds two of a thousand: {runs} runs");
        assert_eq!(shrink_list(1000, 10_000, |list| list.contains(&500)).0, [500]);
        assert!(shrink_list(10, 10_000, |_| true).0.is_empty(), "nothing is needed");
    }

    #[test]
    fn result_has_no_removable_item() {
        for seed in 0..50u64 {
            // The list fails if it has any three of these numbers.
            let needed: Vec<u64> = (0..40).filter(|n| (n * 7 + seed) % 5 == 0).collect();
            let fails = |list: &[u64]| list.iter().filter(|n| needed.contains(n)).count() >= 3;
            let (left, _) = shrink_list(40, 10_000, fails);
            assert_eq!(left.len(), 3, "seed {seed}: {left:?}");
        }
    }

    #[test]
    fn stays_within_budget_and_best_still_fails() {
        let fails = |list: &[u64]| list.iter().filter(|n| *n % 3 == 0).count() >= 20;
        for budget in [0, 1, 7, 30] {
            let (left, runs) = shrink_list(100, budget, fails);
            assert!(runs <= budget && fails(&left), "{runs} of {budget} runs, left {left:?}");
        }
    }

    #[test]
    fn result_is_independent_of_batch_size() {
        let fails = |list: &[u64]| list.contains(&11) && list.iter().sum::<u64>() > 60;
        let results: Vec<_> = [1, 3, 100]
            .map(|chunk_size: usize| {
                let mut judge = |candidates: &[String]| -> Vec<Verdict> {
                    let mut verdicts = Vec::new();
                    for chunk in candidates.chunks(chunk_size) {
                        let verdict =
                            |text: &String| if fails(&parse_numbers(text)) { Verdict::Fails } else { Verdict::Holds };
                        verdicts.extend(chunk.iter().map(verdict));
                        if verdicts.contains(&Verdict::Fails) {
                            break;
                        }
                    }
                    verdicts
                };
                let mut no_progress = |_, _: &String| {};
                let mut search = Search::new(format_numbers(0..50), 1000, &mut judge, &mut no_progress);
                search.take_away(50, |original, removed| without(original, removed));
                (search.best.clone(), search.runs)
            })
            .to_vec();
        assert!(results.iter().all(|result| *result == results[0]), "{results:?}");
    }
}
