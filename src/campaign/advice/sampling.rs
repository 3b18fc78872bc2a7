//! How many seeds each setting gets.
//!
//! Seeds are added in rounds, and a setting is judged only when its round is complete. So the runs of a sweep depend on
//! neither the number of jobs nor interruptions.

use super::answer::Trial;
use super::estimate::SEEDS_MIN;
use super::evidence::Evidence;
use super::precision::SettingPrecision;
use crate::campaign::Campaign;
use crate::campaign::fold::Aggregate;
use crate::check::expectation::Subject;

/// Looking after fewer new seeds stops too often on a streak of similar runs.
pub const PRECISION_STEP: usize = 10;

/// The rule that ends the runs of a setting. The seeds of a [`Campaign`] are the budget.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub enum Sampling {
    /// All seeds.
    #[default]
    Fixed,
    /// Until the setting meets all bounds or fails one.
    Choice,
    /// Until its headline latencies are known to within a share.
    Precision {
        /// That share.
        target: f64,
        /// The seeds of the first round.
        first: usize,
    },
}

// A target is never NaN.
impl Eq for Sampling {}

impl Sampling {
    /// The numbers of seeds after which a setting is judged.
    pub fn looks(self, budget: usize) -> Vec<usize> {
        let first = match self {
            Sampling::Fixed => budget,
            Sampling::Choice => SEEDS_MIN,
            Sampling::Precision { first, .. } => first,
        };
        let next = |seeds: &usize| Some(if self == Sampling::Choice { 2 * seeds } else { seeds + PRECISION_STEP });
        std::iter::successors(Some(first), next).take_while(|seeds| *seeds < budget).chain([budget]).collect()
    }

    /// Whether a sweep by this rule goes on from where one with so many seeds by an earlier rule has ended.
    pub fn continues(self, earlier: Sampling, seeds: usize) -> bool {
        match (self, earlier) {
            (Sampling::Fixed, _) | (Sampling::Choice, Sampling::Choice) => true,
            (Sampling::Precision { first, .. }, Sampling::Fixed) => seeds <= first,
            (Sampling::Precision { target, first }, Sampling::Precision { target: looser, first: same }) => {
                target <= looser && first == same
            }
            _ => false,
        }
    }
}

impl Campaign {
    /// The number of seeds that a setting gets at most.
    pub fn budget(&self) -> usize {
        (self.seeds.1 - self.seeds.0) as usize + 1
    }

    /// The place of the setting and the seed of each run that must end before the next decision. Empty when the sweep is over.
    ///
    /// # Errors
    /// A row cannot be read.
    pub fn next_round(&self, folded: &Aggregate) -> Result<Vec<(usize, u64)>, String> {
        let wanted = match self.sampling {
            Sampling::Fixed => vec![self.budget(); self.loaded.settings.len()],
            _ => self.seeds_wanted(&self.evidence(folded)?),
        };
        let jobs = wanted.into_iter().enumerate();
        let jobs = jobs.flat_map(|(setting, seeds)| (0..seeds as u64).map(move |seed| (setting, self.seeds.0 + seed)));
        Ok(jobs.filter(|(setting, seed)| !folded.has(self.loaded.settings[*setting].number, *seed)).collect())
    }

    /// How many seeds each setting should have, given those that it has.
    pub fn seeds_wanted(&self, evidence: &Evidence) -> Vec<usize> {
        let (looks, settings) = (self.sampling.looks(self.budget()), &evidence.settings);
        let Sampling::Precision { target, .. } = self.sampling else {
            let trial = Trial::new(&self.requirements, settings.len(), looks);
            return settings.iter().map(|samples| trial.judge(samples).1).collect();
        };
        // An expectation that compares settings needs the same seeds of both.
        let compares =
            self.expectations.iter().any(|one| matches!(one.subject, Subject::Metric { versus: Some(_), .. }));
        let wanted = settings.chunks(if compares { settings.len() } else { 1 }).flat_map(|together| {
            let ends = |seeds: &usize| {
                let precision = |samples| SettingPrecision::of(0, samples, &self.requirements, target);
                let so_far: Option<Vec<_>> = together.iter().map(|samples| samples.get(..*seeds)).collect();
                so_far.is_none_or(|all| !all.into_iter().any(|samples| precision(samples).needs_seeds()))
            };
            vec![looks.iter().copied().find(ends).unwrap_or(self.budget()); together.len()]
        });
        wanted.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_look_is_at_the_budget() {
        assert_eq!(Sampling::Choice.looks(80), [5, 10, 20, 40, 80]);
        assert_eq!(Sampling::Choice.looks(12), [5, 10, 12]);
        assert_eq!(Sampling::Precision { target: 0.02, first: 10 }.looks(35), [10, 20, 30, 35]);
        assert_eq!(Sampling::Fixed.looks(8), [8]);
    }
}
