//! How many seeds each setting gets.
//!
//! Seeds are added in rounds, and a setting is judged only when its round is complete. So the runs of a sweep depend on
//! neither the number of jobs nor interruptions.

use std::collections::BTreeMap;
use std::io;

use super::axes::Contender;
use super::bounds::Fit;
use super::cases::candidates;
use super::estimate::SEEDS_MIN;
use super::evidence::Evidence;
use super::precision::SettingPrecision;
use super::ranking::Ranking;
use crate::campaign::Campaign;
use crate::campaign::fold::Aggregate;
use crate::check::expectation::Subject;
use crate::kernel::sort;

/// Looking after fewer new seeds stops too often on a streak of similar runs.
const PRECISION_STEP: usize = 10;

/// The rule that ends the runs of a setting. The seeds of a [`Campaign`] are the budget.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub enum Sampling {
    /// All seeds.
    #[default]
    Fixed,
    /// Until the first setting that has not failed meets all bounds.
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
}

/// Plans the rounds of a sweep. It remembers what it has read, so that each run is read once.
#[derive(Debug, Default)]
pub(crate) struct Rounds {
    evidence: Evidence,
    contenders: Vec<Contender>,
}

impl Rounds {
    /// The place of the setting and the seed of each run that must end before the next decision. Empty when the sweep is over.
    pub fn next(&mut self, campaign: &Campaign, folded: &Aggregate) -> io::Result<Vec<(usize, u64)>> {
        let (settings, looks) = (campaign.loaded.settings.len(), campaign.sampling.looks(campaign.budget()));
        // A round that was begun is completed first.
        let begun = |setting: usize| {
            let seeds = folded.runs_of(setting as u32).count();
            (seeds, looks.iter().copied().find(|look| *look >= seeds).unwrap_or(campaign.budget()))
        };
        let (done, mut wanted): (Vec<usize>, Vec<usize>) = (0..settings).map(begun).unzip();
        match campaign.sampling {
            Sampling::Fixed => {}
            _ if done != wanted => {}
            Sampling::Choice => self.confirm(campaign, folded, &mut wanted)?,
            Sampling::Precision { target, .. } => self.narrow(campaign, folded, target, &mut wanted)?,
        }
        let jobs = wanted.into_iter().enumerate();
        let jobs =
            jobs.flat_map(|(setting, seeds)| (0..seeds as u64).map(move |seed| (setting, campaign.seeds.0 + seed)));
        Ok(jobs.filter(|(setting, seed)| !folded.has(*setting as u32, *seed)).collect())
    }

    /// The runs that are expected after a round, given by their setting and seed. A choice is confirmed only with all seeds, so
    /// one candidate of each load in the round is expected to get them.
    pub fn expected_after(&mut self, campaign: &Campaign, round: impl Iterator<Item = (usize, u64)>) -> usize {
        if campaign.sampling != Sampling::Choice || self.meet_contenders(campaign).is_err() {
            return 0;
        }
        // Seeds ascend, so the last one of each setting stays.
        let left: BTreeMap<usize, u64> = round.map(|(setting, seed)| (setting, campaign.seeds.1 - seed)).collect();
        let mut by_load: BTreeMap<&str, u64> = BTreeMap::new();
        for cases in candidates(&self.contenders) {
            let most = by_load.entry(&self.contenders[cases[0]].load).or_default();
            *most = cases.iter().filter_map(|setting| left.get(setting)).sum::<u64>().max(*most);
        }
        by_load.values().sum::<u64>() as usize
    }

    fn meet_contenders(&mut self, campaign: &Campaign) -> io::Result<()> {
        if self.contenders.is_empty() {
            self.contenders = Contender::all(&campaign.loaded, campaign.seeds.0).map_err(io::Error::other)?;
        }
        Ok(())
    }

    fn catch_up(&mut self, campaign: &Campaign, folded: &Aggregate) -> io::Result<Vec<usize>> {
        if self.evidence.settings.is_empty() {
            self.evidence = Evidence::new(campaign.loaded.settings.len());
        }
        self.evidence.catch_up(folded, campaign.questions())
    }

    /// For each load, gives its next look to the first setting that can still meet the bounds.
    fn confirm(&mut self, campaign: &Campaign, folded: &Aggregate, seeds: &mut [usize]) -> io::Result<()> {
        self.catch_up(campaign, folded)?;
        self.meet_contenders(campaign)?;
        let (trial, ranking) =
            (campaign.trial(), Ranking::new(&self.contenders, &self.evidence, campaign.rank_by.as_ref()));
        let mut loads: BTreeMap<&str, Vec<Vec<usize>>> = BTreeMap::new();
        for cases in candidates(&self.contenders) {
            loads.entry(&self.contenders[cases[0]].load).or_default().push(cases);
        }
        for mut rivals in loads.into_values() {
            sort::by(&mut rivals, |a, b| ranking.compare(a[0], b[0]).then(a.cmp(b)));
            let judge = |setting: &usize| (*setting, trial.judge(&self.evidence.settings[*setting]));
            let mut standings = rivals.iter().map(|cases| cases.iter().map(judge).collect::<Vec<_>>());
            let first =
                standings.find(|cases| cases.iter().all(|(_, one)| one.fit == Fit::Meets || one.next_look.is_some()));
            for (setting, standing) in first.into_iter().flatten() {
                seeds[setting] = standing.next_look.unwrap_or(seeds[setting]);
            }
        }
        Ok(())
    }

    /// Gives their next look to the settings whose latencies are not known well enough.
    fn narrow(&mut self, campaign: &Campaign, folded: &Aggregate, target: f64, seeds: &mut [usize]) -> io::Result<()> {
        for setting in self.catch_up(campaign, folded)? {
            self.evidence.pool(folded, setting, campaign.questions(), campaign.trial().tail)?;
        }
        let Evidence { settings, latencies, .. } = &self.evidence;
        let needs_seeds = |at: usize| {
            SettingPrecision::of(at, &settings[at], &latencies[at], &campaign.requirements, target).needs_seeds()
        };
        // An expectation that compares settings needs the same seeds of both.
        let compares =
            campaign.expectations.iter().any(|one| matches!(one.subject, Subject::Metric { versus: Some(_), .. }));
        let all_go_on = compares && (0..seeds.len()).any(needs_seeds);
        for (_, seeds) in seeds.iter_mut().enumerate().filter(|(at, _)| all_go_on || needs_seeds(*at)) {
            *seeds = (*seeds + PRECISION_STEP).min(campaign.budget());
        }
        Ok(())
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
