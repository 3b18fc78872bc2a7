//! Chooses the runs of the next round of a sweep, by its rule of [`Sampling`] and the results so far.

use std::collections::BTreeMap;
use std::io;

use super::Campaign;
use crate::campaign::advice::axes::Contender;
use crate::campaign::advice::bounds::Fit;
use crate::campaign::advice::cases::candidates;
use crate::campaign::advice::evidence::Evidence;
use crate::campaign::advice::precision::SettingPrecision;
use crate::campaign::advice::ranking::Ranking;
use crate::campaign::advice::sampling::{PRECISION_STEP, Sampling};
use crate::campaign::aggregate::Aggregate;
use crate::check::expectation::Subject;
use crate::kernel::sort;

/// Plans the rounds of a sweep. It caches the measurements of runs, so that each run is read only once.
#[derive(Debug, Default)]
pub(crate) struct Rounds {
    evidence: Evidence,
    contenders: Vec<Contender>,
}

impl Rounds {
    /// The setting index and the seed of each run that must finish before the next decision. Empty when the sweep is
    /// over.
    pub fn next(&mut self, campaign: &Campaign, aggregate: &Aggregate) -> io::Result<Vec<(usize, u64)>> {
        let settings = campaign.loaded.settings.len();
        let analyses = campaign.sampling.analyses(campaign.budget());
        // A round that was begun is completed first.
        let begun = |setting: usize| {
            let seeds = aggregate.runs_of(setting as u32).count();
            (seeds, analyses.iter().copied().find(|analysis| *analysis >= seeds).unwrap_or(campaign.budget()))
        };
        let (done, mut wanted): (Vec<usize>, Vec<usize>) = (0..settings).map(begun).unzip();
        match campaign.sampling {
            Sampling::Fixed => {}
            _ if done != wanted => {}
            Sampling::Choice => self.confirm(campaign, aggregate, &mut wanted)?,
            Sampling::Precision { target, .. } => self.narrow(campaign, aggregate, target, &mut wanted)?,
        }
        let jobs = wanted.into_iter().enumerate();
        let jobs =
            jobs.flat_map(|(setting, seeds)| (0..seeds as u64).map(move |seed| (setting, campaign.seeds.0 + seed)));
        Ok(jobs.filter(|(setting, seed)| !aggregate.has(*setting as u32, *seed)).collect())
    }

    /// Estimates the number of runs that will follow `round`, which lists settings and seeds. `choose` confirms a
    /// candidate only with all seeds, so one candidate per load is assumed to get them all.
    pub fn expected_after(&mut self, campaign: &Campaign, round: impl Iterator<Item = (usize, u64)>) -> usize {
        if campaign.sampling != Sampling::Choice || self.load_contenders(campaign).is_err() {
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

    fn load_contenders(&mut self, campaign: &Campaign) -> io::Result<()> {
        if self.contenders.is_empty() {
            self.contenders = Contender::all(&campaign.loaded, campaign.seeds.0).map_err(io::Error::other)?;
        }
        Ok(())
    }

    fn catch_up(&mut self, campaign: &Campaign, aggregate: &Aggregate) -> io::Result<Vec<usize>> {
        if self.evidence.settings.is_empty() {
            self.evidence = Evidence::new(campaign.loaded.settings.len());
        }
        self.evidence.catch_up(aggregate, campaign.questions())
    }

    /// For each load, raises the seeds of the best-ranked candidate that can still meet the bounds to its next
    /// analysis. Before that, all candidates get the seeds that they need to be ranked.
    fn confirm(&mut self, campaign: &Campaign, aggregate: &Aggregate, seeds: &mut [usize]) -> io::Result<()> {
        self.catch_up(campaign, aggregate)?;
        self.load_contenders(campaign)?;
        let trial = campaign.trial();
        let ranking = Ranking::new(&self.contenders, &self.evidence, campaign.rank_by.as_ref());
        let mut loads: BTreeMap<&str, Vec<Vec<usize>>> = BTreeMap::new();
        for cases in candidates(&self.contenders) {
            loads.entry(&self.contenders[cases[0]].load).or_default().push(cases);
        }
        for mut rivals in loads.into_values() {
            sort::by(&mut rivals, |a, b| ranking.compare(a[0], b[0]).then(a.cmp(b)));
            let judge = |setting: &usize| (*setting, trial.judge(&self.evidence.settings[*setting]));
            let verdicts = rivals.iter().map(|cases| cases.iter().map(judge).collect::<Vec<_>>());
            let mut open = verdicts.filter(|cases| {
                cases.iter().all(|(_, verdict)| verdict.fit == Fit::Meets || verdict.next_analysis.is_some())
            });
            let first = open.next();
            // Candidates without a rank come last, and any of them may turn out to be the best.
            let has_unranked = rivals.iter().any(|cases| ranking.lacks_samples(cases[0]));
            let all = first.iter().cloned().chain(open.take(if has_unranked { usize::MAX } else { 0 }));
            let unranked = all
                .flatten()
                .filter(|(setting, verdict)| ranking.lacks_samples(*setting) && verdict.next_analysis.is_some());
            let unranked = Vec::from_iter(unranked);
            for (setting, verdict) in if unranked.is_empty() { first.unwrap_or_default() } else { unranked } {
                seeds[setting] = verdict.next_analysis.unwrap_or(seeds[setting]);
            }
        }
        Ok(())
    }

    /// Adds seeds to the settings whose latencies have not reached the target precision.
    fn narrow(
        &mut self,
        campaign: &Campaign,
        aggregate: &Aggregate,
        target: f64,
        seeds: &mut [usize],
    ) -> io::Result<()> {
        for setting in self.catch_up(campaign, aggregate)? {
            self.evidence.pool(aggregate, setting, campaign.questions(), campaign.trial().tail)?;
        }
        let Evidence { settings, latencies, .. } = &self.evidence;
        let needs_seeds = |at: usize| {
            SettingPrecision::new(at, &settings[at], &latencies[at], &campaign.requirements, target).needs_seeds()
        };
        // An expectation that compares settings needs the same seeds of both.
        let compares = campaign
            .expectations
            .iter()
            .any(|expectation| matches!(expectation.subject, Subject::Metric { versus: Some(_), .. }));
        let all_go_on = compares && (0..seeds.len()).any(needs_seeds);
        for (_, seeds) in seeds.iter_mut().enumerate().filter(|(at, _)| all_go_on || needs_seeds(*at)) {
            *seeds = (*seeds + PRECISION_STEP).min(campaign.budget());
        }
        Ok(())
    }
}
