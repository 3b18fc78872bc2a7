//! Searches for the smallest failing candidate by delta debugging (Zeller and Hildebrandt 2002), within a budget of
//! runs.
//!
//! The search sees candidates only as text, and runs only as verdicts. Candidates are judged in a fixed order and the
//! first that fails is taken, so the result does not depend on how many are judged in parallel.

use std::collections::BTreeSet;
use std::fmt::Display;

use xxhash_rust::xxh3::xxh3_128;

/// How a candidate was judged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// The candidate still has the original violation.
    Fails,
    /// The candidate does not have the original violation.
    Holds,
    /// The candidate is invalid, and was not run.
    NoScenario,
}

/// Judges candidate texts in order, at least up to the first that fails. Returning no verdicts stops the search.
pub type Judge<'a> = dyn FnMut(&[String]) -> Vec<Verdict> + 'a;

/// Judges candidates in chunks of `at_once`, until a chunk has one that fails.
pub fn judge_by(at_once: usize, candidates: &[String], judge: impl Fn(&[String]) -> Vec<Verdict>) -> Vec<Verdict> {
    let mut verdicts = Vec::with_capacity(candidates.len());
    for together in candidates.chunks(at_once) {
        verdicts.extend(judge(together));
        if verdicts.contains(&Verdict::Fails) {
            break;
        }
    }
    verdicts
}

/// The number of candidates passed to the judge in one call.
const BATCH: usize = 8;

/// The state of a search: the smallest failing candidate so far, and the runs used.
pub struct Search<'a, T> {
    /// The smallest candidate known to fail.
    pub best: T,
    best_hash: u128,
    /// Runs so far.
    pub runs: u64,
    budget: u64,
    is_stopped: bool,
    is_cancelled: &'a dyn Fn() -> bool,
    /// Hashes of the texts that did not fail.
    known: BTreeSet<u128>,
    judge: &'a mut Judge<'a>,
    progress: &'a mut dyn FnMut(u64, &T),
}

impl<'a, T: Clone + Display> Search<'a, T> {
    /// A search that begins at a candidate known to fail. `progress` is told the number of runs and the best so far.
    pub fn new(start: T, budget: u64, judge: &'a mut Judge<'a>, progress: &'a mut dyn FnMut(u64, &T)) -> Search<'a, T> {
        let best_hash = xxh3_128(start.to_string().as_bytes());
        Search {
            best: start,
            best_hash,
            runs: 0,
            budget,
            is_stopped: false,
            is_cancelled: &|| false,
            known: BTreeSet::new(),
            judge,
            progress,
        }
    }

    /// Also stops between two candidates, since writing out one large scenario can take longer than its run.
    pub(super) fn stopping_when(self, is_cancelled: &'a dyn Fn() -> bool) -> Search<'a, T> {
        Search { is_cancelled, ..self }
    }

    /// Whether no more runs may be made.
    pub fn is_spent(&self) -> bool {
        self.is_stopped || self.runs >= self.budget || (self.is_cancelled)()
    }

    /// Sets the remaining budget to `runs`.
    pub fn allow(&mut self, runs: u64) {
        self.budget = self.runs + runs;
    }

    /// Makes the first failing candidate the best, and returns its index. Candidates that are `None` are skipped.
    pub fn take_first<C: Into<Option<T>>>(&mut self, candidates: impl IntoIterator<Item = C>) -> Option<usize> {
        let candidates = candidates.into_iter().enumerate();
        let mut candidates = candidates.filter_map(|(index, candidate)| Some((index, candidate.into()?))).peekable();
        while !self.is_spent() && candidates.peek().is_some() {
            let room = (self.budget - self.runs).min(BATCH as u64) as usize;
            let mut batch: Vec<(usize, T, u128)> = Vec::with_capacity(room);
            let mut texts = Vec::with_capacity(room);
            while batch.len() < room
                && !self.is_spent()
                && let Some((index, candidate)) = candidates.next()
            {
                let text = candidate.to_string();
                let hash = xxh3_128(text.as_bytes());
                let is_new = hash != self.best_hash && !self.known.contains(&hash);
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
                self.known.insert(hash);
            }
            (self.progress)(self.runs, &self.best);
        }
        None
    }

    /// Returns to an earlier best candidate.
    pub(super) fn go_back(&mut self, earlier: T) {
        self.best_hash = xxh3_128(earlier.to_string().as_bytes());
        self.best = earlier;
    }

    /// Makes a candidate the best if it fails. Returns whether it did.
    pub fn take(&mut self, candidate: impl Into<Option<T>>) -> bool {
        self.take_first([candidate]).is_some()
    }

    /// Removes as many of `count` items as possible: all, then halves, then quarters, down to single items, which are
    /// retried until none can be removed. `without` builds a candidate from the original and the indices to remove.
    /// Returns whether any item was removed.
    pub fn take_away<C: Into<Option<T>>>(&mut self, count: usize, without: impl Fn(&T, &BTreeSet<usize>) -> C) -> bool {
        if self.is_spent() {
            return false;
        }
        let whole = self.best.clone();
        let mut left: Vec<usize> = (0..count).collect();
        let mut size = count;
        while size > 0 && !left.is_empty() && !self.is_spent() {
            let before = left.len();
            let mut from = 0;
            while from < left.len() && !self.is_spent() {
                let gone = |start: usize| -> BTreeSet<usize> {
                    let kept = |thing: &usize| {
                        let index = left.binary_search(thing);
                        index.is_ok_and(|index| index < start || index >= start + size)
                    };
                    (0..count).filter(|thing| !kept(thing)).collect()
                };
                let starts: Vec<usize> = (from..left.len()).step_by(size).collect();
                let candidates = starts.iter().map(|start| without(&whole, &gone(*start)));
                let Some(index) = self.take_first(candidates) else { break };
                let start = starts[index];
                left.drain(start..(start + size).min(left.len()));
                from = start;
            }
            if size > 1 {
                size = size.div_ceil(2);
            } else if left.len() == before {
                break;
            }
        }
        left.len() < count
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn numbers(text: &str) -> Vec<u64> {
        text.split_whitespace().filter_map(|number| number.parse().ok()).collect()
    }

    fn text(numbers: impl IntoIterator<Item = u64>) -> String {
        numbers.into_iter().map(|number| format!("{number} ")).collect()
    }

    fn without(whole: &str, gone: &BTreeSet<usize>) -> String {
        text(numbers(whole).into_iter().filter(|number| !gone.contains(&(*number as usize))))
    }

    /// Shrinks the list 0 … count − 1 under a predicate; returns what is left, and how many runs it took.
    fn shrunk(count: u64, budget: u64, fails: impl Fn(&[u64]) -> bool) -> (Vec<u64>, u64) {
        let mut judge = |candidates: &[String]| -> Vec<Verdict> {
            let verdict = |text: &String| if fails(&numbers(text)) { Verdict::Fails } else { Verdict::Holds };
            candidates.iter().map(verdict).collect()
        };
        let mut silent = |_, _: &String| {};
        let mut search = Search::new(text(0..count), budget, &mut judge, &mut silent);
        search.take_away(count as usize, |whole, gone| without(whole, gone));
        (numbers(&search.best), search.runs)
    }

    #[test]
    fn the_failing_items_are_found_in_a_long_list() {
        let (left, runs) = shrunk(1000, 10_000, |list| list.contains(&3) && list.contains(&777));
        assert_eq!(left, [3, 777]);
        assert!(runs < 100, "halving finds two of a thousand: {runs} runs");
        assert_eq!(shrunk(1000, 10_000, |list| list.contains(&500)).0, [500]);
        assert!(shrunk(10, 10_000, |_| true).0.is_empty(), "nothing is needed");
    }

    #[test]
    fn no_single_item_of_the_result_can_be_removed() {
        for seed in 0..50u64 {
            // The list fails if it has any three of these numbers.
            let needed: Vec<u64> = (0..40).filter(|n| (n * 7 + seed) % 5 == 0).collect();
            let fails = |list: &[u64]| list.iter().filter(|n| needed.contains(n)).count() >= 3;
            let (left, _) = shrunk(40, 10_000, fails);
            assert_eq!(left.len(), 3, "seed {seed}: {left:?}");
        }
    }

    #[test]
    fn the_budget_is_kept_and_the_best_so_far_still_fails() {
        let fails = |list: &[u64]| list.iter().filter(|n| *n % 3 == 0).count() >= 20;
        for budget in [0, 1, 7, 30] {
            let (left, runs) = shrunk(100, budget, fails);
            assert!(runs <= budget && fails(&left), "{runs} of {budget} runs, left {left:?}");
        }
    }

    #[test]
    fn the_result_does_not_depend_on_the_batch_size() {
        let fails = |list: &[u64]| list.contains(&11) && list.iter().sum::<u64>() > 60;
        let results: Vec<_> = [1, 3, 100]
            .map(|together: usize| {
                let mut judge = |candidates: &[String]| -> Vec<Verdict> {
                    let mut verdicts = Vec::new();
                    for chunk in candidates.chunks(together) {
                        let verdict =
                            |text: &String| if fails(&numbers(text)) { Verdict::Fails } else { Verdict::Holds };
                        verdicts.extend(chunk.iter().map(verdict));
                        if verdicts.contains(&Verdict::Fails) {
                            break;
                        }
                    }
                    verdicts
                };
                let mut silent = |_, _: &String| {};
                let mut search = Search::new(text(0..50), 1000, &mut judge, &mut silent);
                search.take_away(50, |whole, gone| without(whole, gone));
                (search.best.clone(), search.runs)
            })
            .to_vec();
        assert!(results.iter().all(|result| *result == results[0]), "{results:?}");
    }
}
