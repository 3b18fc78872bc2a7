//! Checks a scenario with many seeds, and reports in how many runs each property held, which seeds violated it, and
//! which coverage points were never reached.
//!
//! Each seed is judged separately and only a summary is kept, to save memory. Seeds are added up in order, so the
//! result does not depend on how many were simulated in parallel.

mod amounts;
mod audit;
mod candidates;
mod causes;
mod down;
mod experiments;
mod faults;
mod harms;
mod result;
mod survey;
mod totals;
pub(crate) mod wire;

use crate::cluster::notice::{HasNotices, Notice, NoticeKind};
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

pub use super::harms::CheckHarmKind;
use super::plan::Campaign;
use super::runs::result::{Checks, RunResult};
use crate::check::Property;
use crate::check::assumptions::Guarantee;
use crate::cluster::config::RunConfig;
use crate::scenario::Loaded;
use crate::scenario::input_error::InputError;
use crate::scenario::json::Node;
use crate::scenario::swarm::Swarm;
pub(crate) use faults::UntriedFault;
pub use harms::CheckHarm;
pub(crate) use harms::Fix;
pub(crate) use result::is_over_seeds;
use result::judge_seed;
pub use result::{SeedResult, Violation};
pub(crate) use survey::Survey;
pub(crate) use totals::Failure;
pub use totals::{Outcome, Row, Seeds};

pub(crate) const ADDED_FAULTS: &str = "the scenario has no faults, so random ones are added; --as-is runs it unchanged";

/// The seeds that are checked unless others are asked for.
pub const SEEDS: (u64, u64) = (1, 1_000);

/// The number of seeds with which the built-in profile must reach every coverage point.
const SEEDS_FOR_COVERAGE: u64 = 1_000;

/// The number of seeds per batch: enough to use all processors, few enough to keep in memory.
const BATCH: usize = 64;

/// Simulates one run, given its configuration and setting number. Returns the failure message if the simulator fails.
pub(crate) type Simulator<'a> = dyn Fn(&RunConfig, u32, &Arc<Checks>) -> Result<RunResult, String> + Sync + 'a;

/// Applies a judging function to a batch of seeds in parallel, and returns the results in the order of the seeds.
pub type Together<'a> = dyn Fn(&[u64], &(dyn Fn(u64) -> Result<Vec<SeedResult>, String> + Sync)) -> Vec<Result<Vec<SeedResult>, String>>
    + 'a;

/// A scenario whose seeds are checked.
pub struct Check<'a> {
    swarm: Swarm<'a>,
    /// The campaign of the first seed. Its expectations are the ones that are judged over several seeds.
    pub campaign: Campaign,
    /// Caveats to show with the result.
    pub notices: Vec<String>,
    questions: Questions,
    /// The failing seeds so far, less the passing ones. It decides only which run of a seed is tried first.
    lead_of_failures: AtomicI64,
}

/// What the runs of a campaign are asked, whatever their seed.
struct Questions {
    with_audit: Arc<Checks>,
    without_audit: Arc<Checks>,
    /// By setting, then by property: whether the configuration guarantees it.
    guaranteed: Vec<Vec<bool>>,
}

impl Questions {
    fn of(campaign: &Campaign) -> Questions {
        // Properties that are not asserted are measured as well.
        let [with_audit, without_audit] = [true, false].map(|is_audited| {
            let properties =
                Property::ALL.iter().copied().filter(|property| is_audited || !audit::tests_the_simulator(*property));
            Arc::new(Checks {
                properties: properties.collect(),
                marks: true,
                omits_notices: true,
                ..(*campaign.checks).clone()
            })
        });
        let guaranteed = campaign.loaded.settings.iter().map(|setting| {
            let guarantee = setting.spec.guarantees();
            Property::ALL.iter().map(|property| guarantee(*property) == Guarantee::Guaranteed).collect()
        });
        Questions { with_audit, without_audit, guaranteed: guaranteed.collect() }
    }
}

impl<'a> Check<'a> {
    /// Plans the seeds from the first to the last; `loaded` is the scenario of the first.
    ///
    /// # Errors
    /// An expectation that this build cannot ask, or more than [`MAX_RUNS`](super::MAX_RUNS) runs.
    pub(crate) fn from_swarm(swarm: Swarm<'a>, loaded: Loaded, seeds: (u64, u64)) -> Result<Check<'a>, String> {
        let campaign = Campaign::without_nines(loaded, Some(seeds))?;
        // The notices of the built-in profile are about the random setting of the first seed.
        let of_scenario = if swarm.is_built_in() { Vec::new() } else { campaign.loaded.typed_notices() };
        // The report has these among what was not judged.
        let is_left_out = |notice: &Notice| matches!(notice.kind, NoticeKind::Skipped | NoticeKind::OfOtherSettings);
        let mut notices: Vec<_> =
            of_scenario.into_iter().filter(|notice| !is_left_out(notice)).map(|notice| notice.text).collect();
        notices.extend(swarm.unnamed_classes());
        if swarm.has_added_chaos() {
            notices.push(ADDED_FAULTS.into());
        }
        if swarm.has_replaced_settle() {
            let settle = campaign.loaded.base.settle;
            notices.push(format!(
                "`settle` is 0s, but the cluster needs time to recover from the added faults, so it is set to {settle}"
            ));
        }
        Ok(Check { swarm, questions: Questions::of(&campaign), campaign, notices, lead_of_failures: AtomicI64::new(0) })
    }

    /// Simulates and judges the seeds in order. After each seed, `each` receives the totals and whether the seed
    /// failed, and returns whether to continue.
    ///
    /// # Errors
    /// A seed's scenario cannot be turned into a run.
    pub(crate) fn judge_seeds(
        &self,
        simulate: &Simulator<'_>,
        together: &Together<'_>,
        each: &mut dyn FnMut(&Seeds, bool) -> bool,
    ) -> Result<Seeds, String> {
        let (first, last) = self.campaign.seeds;
        let mut seeds = Seeds::default();
        let mut left = first..=last;
        while !left.is_empty() {
            let batch: Vec<u64> = left.by_ref().take(BATCH).collect();
            for runs in together(&batch, &|seed| Ok(self.seen(seed, simulate)?)) {
                let is_broken = seeds.add(runs?);
                if !each(&seeds, is_broken) {
                    return Ok(seeds);
                }
            }
        }
        Ok(seeds)
    }

    /// Runs and judges one seed in each setting.
    pub(crate) fn seen(&self, seed: u64, simulate: &Simulator<'_>) -> Result<Vec<SeedResult>, InputError> {
        let is_asked_for =
            !self.swarm.has_added_properties() && self.campaign.expectations.iter().any(audit::is_needed_by);
        let is_audited =
            self.swarm.is_built_in() || is_asked_for || audit::is_scheduled(seed - self.campaign.seeds.0 + 1);
        let runs = if is_audited { self.judge(seed, simulate, true)? } else { self.audit_if_failing(seed, simulate)? };
        self.lead_of_failures.fetch_add(if has_failed(&runs) { 1 } else { -1 }, Ordering::Relaxed);
        Ok(runs)
    }

    /// The runs of a seed without the audit if they pass, and otherwise with it, since it tells whether a failure is the
    /// simulator's fault. Where most seeds fail, the audit comes first, and mostly makes the other runs needless.
    fn audit_if_failing(&self, seed: u64, simulate: &Simulator<'_>) -> Result<Vec<SeedResult>, InputError> {
        let mut audited = None;
        if self.lead_of_failures.load(Ordering::Relaxed) > 0 {
            let runs = self.judge(seed, simulate, true)?;
            if runs.iter().any(audit::fails_without_it) {
                return Ok(runs);
            }
            audited = Some(runs);
        }
        let runs = self.judge(seed, simulate, false)?;
        if has_failed(&runs) { audited.map_or_else(|| self.judge(seed, simulate, true), Ok) } else { Ok(runs) }
    }

    /// The number of expectations that the user has written and the check judges.
    pub(crate) fn own_expectation_count(&self) -> usize {
        let judged = self.campaign.expectations.iter().filter(|expectation| !super::nines::is_about_nines(expectation));
        judged.count() - usize::from(self.swarm.has_added_properties())
    }

    fn judge(&self, seed: u64, simulate: &Simulator<'_>, is_audited: bool) -> Result<Vec<SeedResult>, InputError> {
        let of_seed = |reason: String| InputError::new(reason).field(format!("seed {seed}"));
        let redrawn;
        let (campaign, questions) = if self.swarm.decodes_each_seed() {
            let loaded = self.swarm.loaded(seed).map_err(|errors| of_seed(errors.to_string()))?;
            let mut campaign = Campaign::without_nines(loaded, Some((seed, seed))).map_err(of_seed)?;
            campaign.precomputed = Arc::clone(&self.campaign.precomputed);
            redrawn = (Questions::of(&campaign), campaign);
            (&redrawn.1, &redrawn.0)
        } else {
            (&self.campaign, &self.questions)
        };
        let checks = if is_audited { &questions.with_audit } else { &questions.without_audit };
        let mut runs = Vec::with_capacity(campaign.loaded.settings.len());
        let mut surveys = Vec::new();
        for (setting, guaranteed) in campaign.loaded.settings.iter().zip(&questions.guaranteed) {
            let (config, _) = campaign.config_of(&self.swarm.redrawn(&setting.spec, seed), seed).map_err(of_seed)?;
            let mut outcome = simulate(&config, setting.number, checks);
            // All numbers of all settings would not fit into memory.
            surveys.push(outcome.as_mut().ok().and_then(|run| Survey::take(setting, guaranteed, &config, run)));
            runs.push((config, outcome));
        }
        let results = judge_seed(campaign, checks, seed, runs).into_iter().zip(surveys);
        Ok(results.map(|(result, survey)| SeedResult { survey, is_audited, ..result }).collect())
    }

    /// The configuration of a seed's run in the setting that these words describe.
    pub(crate) fn config(&self, seed: u64, setting: &str) -> Option<RunConfig> {
        let of_seed = self.swarm.decodes_each_seed().then(|| self.swarm.loaded(seed)).transpose().ok()?;
        let settings = &of_seed.as_ref().unwrap_or(&self.campaign.loaded).settings;
        let setting =
            settings.iter().find(|candidate| crate::scenario::sweep::describe(&candidate.values) == setting)?;
        Some(self.campaign.config_of(&self.swarm.redrawn(&setting.spec, seed), seed).ok()?.0)
    }

    /// The random values that this seed chooses for the scenario, by path.
    pub fn drawn(&self, seed: u64) -> Vec<(String, Node)> {
        self.swarm.drawn(seed)
    }

    /// The faults that none of these seeds had.
    pub(crate) fn untried(&self, seeds: &Seeds) -> Vec<UntriedFault> {
        seeds.survey.as_ref().map_or_else(Vec::new, |survey| survey.faults.untried(&self.swarm))
    }

    /// Judges the expectations over all seeds. Every coverage point must have been reached if the whole built-in
    /// profile ran with enough seeds.
    pub fn finish(&self, seeds: &Seeds) -> Outcome {
        let written = self.campaign.expectations.len() - usize::from(self.swarm.has_added_properties());
        // The built-in profile draws another scenario for each seed.
        let written = if self.swarm.is_built_in() { 0 } else { written };
        seeds.finish(&self.campaign, written, self.swarm.is_whole_profile() && seeds.seeds >= SEEDS_FOR_COVERAGE)
    }
}

fn has_failed(runs: &[SeedResult]) -> bool {
    runs.iter().any(|run| !run.broken.is_empty())
}
