//! Chooses the runs of a sweep's next round, from its [`Sampling`] rule and the results so far.

use std::collections::BTreeMap;
use std::io;

use dynamo_sim_core::check::Subject;

use super::Campaign;
use crate::advice::axes::Contender;
use crate::advice::bounds::Fit;
use crate::advice::cases::group_by_candidate;
use crate::advice::evidence::Evidence;
use crate::advice::precision::SettingPrecision;
use crate::advice::ranking::Ranking;
use crate::advice::sampling::{PRECISION_STEP, Sampling};
use crate::aggregate::Aggregate;

/// Plans the rounds of a sweep. It caches the measurements of runs, so that each run is read only once.
#[derive(Debug, Default)]
pub struct RoundPlanner {
    evidence: Evidence,
    contenders: Vec<Contender>,
}

impl RoundPlanner {
    /// Returns the setting index and seed of each run that must finish before the next decision. Empty when the sweep
    /// is over.
    pub fn next_round(&mut self, campaign: &Campaign, aggregate: &Aggregate) -> io::Result<Vec<(usize, u64)>> {
        let settings = campaign.loaded.settings.len();
        let schedule = campaign.sampling.analysis_schedule(campaign.budget());
        // Complete any round in progress first.
        let progress = |setting: usize| {
            let seeds = aggregate.setting_runs(setting as u32).count();
            (seeds, schedule.iter().copied().find(|analysis| *analysis >= seeds).unwrap_or(campaign.budget()))
        };
        let (done, mut wanted): (Vec<usize>, Vec<usize>) = (0..settings).map(progress).unzip();
        match campaign.sampling {
            Sampling::Fixed => {}
            _ if done != wanted => {}
            Sampling::Choice => self.extend_for_choice(campaign, aggregate, &mut wanted)?,
            Sampling::Precision { target, .. } => {
                self.extend_for_precision(campaign, aggregate, target, &mut wanted)?
            }
        }
        let jobs = wanted.into_iter().enumerate();
        let jobs =
            jobs.flat_map(|(setting, seeds)| (0..seeds as u64).map(move |seed| (setting, campaign.seeds.0 + seed)));
        Ok(jobs.filter(|(setting, seed)| !aggregate.has(*setting as u32, *seed)).collect())
    }

    /// Estimates the number of runs that will follow `round`, which lists settings and seeds. `choose` confirms a
    /// candidate only with all seeds, so one candidate per load is assumed to get them all.
    pub fn estimate_remaining_runs(&mut self, campaign: &Campaign, round: impl Iterator<Item = (usize, u64)>) -> usize {
        if campaign.sampling != Sampling::Choice || self.init_contenders(campaign).is_err() {
            return 0;
        }
        // Seeds ascend, so the map keeps the last one of each setting.
        let remaining: BTreeMap<usize, u64> = round.map(|(setting, seed)| (setting, campaign.seeds.1 - seed)).collect();
        let mut by_load: BTreeMap<&str, u64> = BTreeMap::new();
        for cases in group_by_candidate(&self.contenders) {
            let max_remaining = by_load.entry(&self.contenders[cases[0]].load).or_default();
            *max_remaining = cases.iter().filter_map(|setting| remaining.get(setting)).sum::<u64>().max(*max_remaining);
        }
        by_load.values().sum::<u64>() as usize
    }

    fn init_contenders(&mut self, campaign: &Campaign) -> io::Result<()> {
        if self.contenders.is_empty() {
            self.contenders =
                Contender::for_all_settings(&campaign.loaded, campaign.seeds.0).map_err(io::Error::other)?;
        }
        Ok(())
    }

    fn update_evidence(&mut self, campaign: &Campaign, aggregate: &Aggregate) -> io::Result<Vec<usize>> {
        if self.evidence.settings.is_empty() {
            self.evidence = Evidence::new(campaign.loaded.settings.len());
        }
        self.evidence.add_new_runs(aggregate, campaign.advice_request())
    }

    /// Decides which settings get more seeds in `choose`. For each load, these are the settings of the best-ranked
    /// candidate that can still meet the bounds. If some candidates have too few samples to be ranked, they get seeds
    /// first. Each chosen setting's entry in `seeds` is raised to the count at which it is next evaluated.
    fn extend_for_choice(&mut self, campaign: &Campaign, aggregate: &Aggregate, seeds: &mut [usize]) -> io::Result<()> {
        self.update_evidence(campaign, aggregate)?;
        self.init_contenders(campaign)?;
        let test = campaign.trial();
        let ranking = Ranking::new(&self.contenders, &self.evidence, campaign.rank_by.as_ref());
        let mut loads: BTreeMap<&str, Vec<Vec<usize>>> = BTreeMap::new();
        for cases in group_by_candidate(&self.contenders) {
            loads.entry(&self.contenders[cases[0]].load).or_default().push(cases);
        }
        for mut competitors in loads.into_values() {
            competitors.sort_by(|a, b| ranking.compare(a[0], b[0]).then(a.cmp(b)));
            let evaluate = |setting: &usize| (*setting, test.evaluate(&self.evidence.settings[*setting]));
            let verdicts = competitors.iter().map(|cases| cases.iter().map(evaluate).collect::<Vec<_>>());
            let mut viable = verdicts.filter(|cases| {
                cases.iter().all(|(_, verdict)| verdict.fit == Fit::Meets || verdict.next_analysis.is_some())
            });
            let first = viable.next();
            // Candidates without a rank come last, and any of them may turn out to be the best.
            let has_unranked = competitors.iter().any(|cases| ranking.lacks_samples(cases[0]));
            let considered = first.iter().cloned().chain(viable.take(if has_unranked { usize::MAX } else { 0 }));
            let unranked = considered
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
    fn extend_for_precision(
        &mut self,
        campaign: &Campaign,
        aggregate: &Aggregate,
        target: f64,
        seeds: &mut [usize],
    ) -> io::Result<()> {
        for setting in self.update_evidence(campaign, aggregate)? {
            self.evidence.pool_latencies(aggregate, setting, campaign.advice_request(), campaign.trial().tail)?;
        }
        let Evidence { settings, latencies, .. } = &self.evidence;
        let needs_seeds = |setting: usize| {
            SettingPrecision::new(setting, &settings[setting], &latencies[setting], &campaign.requirements, target)
                .needs_seeds()
        };
        // An expectation that compares settings needs the same seeds in both.
        let compares_settings = campaign
            .expectations
            .iter()
            .any(|expectation| matches!(expectation.subject, Subject::Metric { versus: Some(_), .. }));
        let extend_all = compares_settings && (0..seeds.len()).any(needs_seeds);
        for (_, seeds) in seeds.iter_mut().enumerate().filter(|(setting, _)| extend_all || needs_seeds(*setting)) {
            *seeds = (*seeds + PRECISION_STEP).min(campaign.budget());
        }
        Ok(())
    }
}
