//! Checks a scenario with many seeds, and reports in how many runs each property held, which seeds violated it, and
//! which coverage points were never reached.
//!
//! Each seed is evaluated separately and only a summary is kept, to save memory. Seeds are accumulated in order, so the
//! result does not depend on how many were simulated in parallel.

mod advice;
mod audit;
pub(crate) mod candidates;
mod causes;
mod downtime;
mod effect;
mod experiments;
mod faults;
mod harm_amounts;
mod harms;
mod limits;
mod narrow_fixes;
mod result;
mod setting_verdicts;
mod survey;
mod totals;

use std::borrow::Cow;
use std::sync::Arc;

pub use advice::{Compare, Demand, Judge, Problem};
pub use candidates::Overrides;
use dynamo_sim_campaign::Campaign;
use dynamo_sim_campaign::harms::ForbiddenHarm;
use dynamo_sim_campaign::runs::{Checks, DoubtSet, Fact, RunResult};
use dynamo_sim_core::check::{Expectation, Guarantee, Property, Subject, ViolatedPrecondition};
use dynamo_sim_core::cluster::{Notice, NoticeKind, RunConfig};
use dynamo_sim_data::InputError;
use dynamo_sim_scenario::generate::Swarm;
use dynamo_sim_scenario::generate::swarm::{FaultKind, Remedy};
use dynamo_sim_scenario::spec::Spec;
use dynamo_sim_scenario::sweep::axis_labels;
use dynamo_sim_scenario::{Loaded, Node};
pub use effect::{AffectedRuns, Cost, Effect, HarmCost};
pub use experiments::{Depth, Trial};
pub use faults::UntriedFault;
pub use harms::{CheckHarm, CheckHarmExt, Fix};
use result::evaluate_seed;
pub use result::{SIMULATOR_BUG, SeedResult, Sighting, Violation, is_cross_seed};
pub use setting_verdicts::SettingVerdict;
pub use survey::Survey;
use totals::VerdictScope;
pub use totals::{Failure, Outcome, Row, Seeds};

pub const ADDED_FAULTS_NOTICE: &str =
    "the scenario has no faults, so random faults are added; pass --as-is to run it unchanged";

/// The default range of seeds.
pub const SEEDS: (u64, u64) = (1, 1_000);

/// The number of seeds with which the built-in profile must reach every coverage point.
const SEEDS_FOR_COVERAGE: u64 = 1_000;

/// Simulates one run, given its configuration and setting number. Returns the failure message if the simulator fails.
pub type Simulator<'a> = dyn Fn(&RunConfig, u32, &Arc<Checks>) -> Result<RunResult, String> + Sync + 'a;

/// Applies a checking function to a batch of seeds in parallel, and returns the results in seed order.
pub type Together<'a> = dyn Fn(&[u64], &(dyn Fn(u64) -> Result<Vec<SeedResult>, String> + Sync)) -> Vec<Result<Vec<SeedResult>, String>>
    + 'a;

/// A scenario to be checked with many seeds.
pub struct Check<'a> {
    swarm: Swarm<'a>,
    /// The campaign of the first seed, whose expectations are the ones evaluated across seeds.
    pub campaign: Campaign,
    /// Caveats to show with the result.
    pub notices: Vec<Notice>,
    run_checks: RunChecks,
}

/// The checks that a campaign's runs evaluate, independent of the seed.
struct RunChecks {
    with_audit: Arc<Checks>,
    without_audit: Arc<Checks>,
    /// By setting, then by property: whether the configuration guarantees it.
    guaranteed: Vec<Vec<bool>>,
}

impl RunChecks {
    fn new(campaign: &Campaign) -> RunChecks {
        // Properties that are not asserted are measured as well.
        let [with_audit, without_audit] = [true, false].map(|is_audited| {
            let properties =
                Property::ALL.iter().copied().filter(|property| is_audited || !audit::is_self_test(*property));
            Arc::new(Checks {
                properties: properties.collect(),
                facts: campaign.checks.facts.iter().cloned().chain([Fact::Opportunities]).collect(),
                counts_coverage: true,
                omits_notices: true,
                ..(*campaign.checks).clone()
            })
        });
        let guaranteed = campaign.loaded.settings.iter().map(|setting| {
            let guarantee = setting.spec.guarantees();
            Property::ALL.iter().map(|property| guarantee(*property) == Guarantee::Guaranteed).collect()
        });
        RunChecks { with_audit, without_audit, guaranteed: guaranteed.collect() }
    }
}

impl<'a> Check<'a> {
    /// Plans a check of an inclusive range of seeds. `loaded` is the scenario of the first seed.
    ///
    /// # Errors
    /// Fails if this build cannot evaluate an expectation, or there would be more than [`MAX_RUNS`](dynamo_sim_campaign::MAX_RUNS)
    /// runs.
    pub fn from_swarm(swarm: Swarm<'a>, loaded: Loaded, seeds: (u64, u64)) -> Result<Check<'a>, String> {
        let campaign = Campaign::without_nines(loaded, Some(seeds))?;
        // The built-in profile's notices would describe only the random setting of the first seed.
        let scenario_notices = if swarm.is_built_in() { Vec::new() } else { campaign.loaded.notices.clone() };
        // The report already lists these among the omissions.
        let is_omission = |notice: &Notice| matches!(notice.kind, NoticeKind::Skipped | NoticeKind::OfOtherSettings);
        let mut notices: Vec<_> = scenario_notices.into_iter().filter(|notice| !is_omission(notice)).collect();
        notices.extend(swarm.unnamed_classes_notice().map(|text| Notice::new(NoticeKind::FieldEffect, text)));
        if swarm.has_added_chaos() {
            notices.push(Notice::new(NoticeKind::CheckAddition, ADDED_FAULTS_NOTICE));
        }
        if swarm.has_replaced_settle() {
            let settle = campaign.loaded.base.settle;
            notices.push(Notice::new(
                NoticeKind::CheckAddition,
                format!("raised `settle` from 0s to {settle}, so that the cluster has time to recover from the faults"),
            ));
        }
        Ok(Check { swarm, run_checks: RunChecks::new(&campaign), campaign, notices })
    }

    /// Runs and checks one seed in each setting.
    pub fn check_seed(&self, seed: u64, simulate: &Simulator<'_>) -> Result<Vec<SeedResult>, InputError> {
        let is_requested =
            !self.swarm.has_added_properties() && self.campaign.expectations.iter().any(audit::is_needed_by);
        let is_audited =
            self.swarm.is_built_in() || is_requested || audit::is_scheduled(seed - self.campaign.seeds.0 + 1);
        self.run_seed(seed, simulate, is_audited)
    }

    /// Runs a seed with the simulator's self-tests (the audit), which show whether its failure is a simulator bug.
    pub fn audit_seed(&self, seed: u64, simulate: &Simulator<'_>) -> Result<Vec<SeedResult>, InputError> {
        self.run_seed(seed, simulate, true)
    }

    pub fn is_built_in(&self) -> bool {
        self.swarm.is_built_in()
    }

    /// Returns the number of user-written expectations that the check evaluates.
    pub fn user_expectation_count(&self) -> usize {
        let judged = self
            .campaign
            .expectations
            .iter()
            .filter(|expectation| !dynamo_sim_campaign::nines::refers_to_nines(expectation));
        judged.count() - usize::from(self.swarm.has_added_properties())
    }

    fn run_seed(&self, seed: u64, simulate: &Simulator<'_>, is_audited: bool) -> Result<Vec<SeedResult>, InputError> {
        let seed_error = |reason: String| InputError::new(reason).field(format!("seed {seed}"));
        let per_seed;
        let (campaign, run_checks) = if self.swarm.decodes_each_seed() {
            let loaded = self.swarm.loaded(seed).map_err(|errors| seed_error(errors.to_string()))?;
            let mut campaign = Campaign::without_nines(loaded, Some((seed, seed))).map_err(seed_error)?;
            campaign.precomputed = Arc::clone(&self.campaign.precomputed);
            per_seed = (RunChecks::new(&campaign), campaign);
            (&per_seed.1, &per_seed.0)
        } else {
            (&self.campaign, &self.run_checks)
        };
        let checks = if is_audited { &run_checks.with_audit } else { &run_checks.without_audit };
        let loses_disk = self.swarm.loses_disk(seed);
        let mut runs = Vec::with_capacity(campaign.loaded.settings.len());
        let mut surveys = Vec::new();
        for (setting, guaranteed) in campaign.loaded.settings.iter().zip(&run_checks.guaranteed) {
            let (config, _) =
                campaign.config_for_spec(&self.swarm.resample(&setting.spec, seed), seed).map_err(seed_error)?;
            let mut outcome = simulate(&config, setting.number, checks);
            // Drop the measurements now, because those of all settings would not fit into memory.
            surveys.push(
                outcome.as_mut().ok().and_then(|run| Survey::extract(setting, guaranteed, &config, run, loses_disk)),
            );
            runs.push((config, outcome));
        }
        let mut results = evaluate_seed(campaign, &self.expectations_of_seed(campaign, seed), checks, seed, runs);
        for (result, survey) in results.iter_mut().zip(surveys) {
            result.survey = survey;
            result.is_audited = is_audited;
            if loses_disk {
                result.mark_as_losing_disk(self.has_only_lost_disk_runs());
            }
        }
        Ok(results)
    }

    /// Returns the expectations for which a seed's runs count.
    fn expectations_of_seed<'c>(&self, campaign: &'c Campaign, seed: u64) -> Cow<'c, [Expectation]> {
        if !self.swarm.loses_disk(seed) {
            return Cow::Borrowed(&campaign.expectations);
        }
        self.swarm.lost_disk_expectations().iter().map(|index| campaign.expectations[*index].clone()).collect()
    }

    fn has_only_lost_disk_runs(&self) -> bool {
        let (first, last) = self.campaign.seeds;
        first == last && self.swarm.loses_disk(first)
    }

    /// Returns the doubts that arise from the faults of all runs together.
    fn search_doubts(&self, seeds: &Seeds) -> DoubtSet {
        let Some(Survey { faults, .. }) = &seeds.survey else { return DoubtSet::default() };
        let mut kinds = Vec::new();
        if self.swarm.expects_faults() && faults.runs.is_empty() {
            kinds.push(NoticeKind::NoFaults);
        }
        // Selecting a single seed narrows the search.
        let could_lose_disk = !self.swarm.lost_disk_expectations().is_empty()
            && self.swarm.remedy(FaultKind::LostDisk) == Remedy::MoreSeeds
            && seeds.seeds > 1;
        if could_lose_disk && !faults.has(FaultKind::LostDisk) {
            kinds.push(NoticeKind::NoLostDisk);
        }
        kinds.into_iter().collect()
    }

    /// Returns the configuration of a seed's run in the setting with this description.
    pub fn config(&self, seed: u64, setting: &str) -> Option<RunConfig> {
        let seed_scenario = self.swarm.decodes_each_seed().then(|| self.swarm.loaded(seed)).transpose().ok()?;
        let settings = &seed_scenario.as_ref().unwrap_or(&self.campaign.loaded).settings;
        let setting =
            settings.iter().find(|candidate| dynamo_sim_scenario::sweep::describe(&candidate.values) == setting)?;
        Some(self.campaign.config_for_spec(&self.swarm.resample(&setting.spec, seed), seed).ok()?.0)
    }

    /// Returns the scenario of a seed's run in a setting, after applying `overrides`.
    pub fn spec(&self, seed: u64, setting: u32, overrides: &[(String, String)]) -> Option<Spec> {
        let labels = axis_labels(&self.campaign.loaded.settings.get(setting as usize)?.values);
        let loaded = self.changed_scenario(seed, &labels, overrides)?;
        let spec = &loaded.settings.first()?.spec;
        Some(if self.swarm.loses_disk(seed) { self.swarm.resample(spec, seed).single(seed) } else { spec.single(seed) })
    }

    fn changed_scenario(&self, seed: u64, setting: &[String], overrides: &[(String, String)]) -> Option<Loaded> {
        // Apply the axes first, since they would otherwise overwrite the overrides.
        let (_, draft) = self.swarm.draft(seed).ok()?.combinations().find(|(labels, _)| labels == setting)?;
        draft.with_overrides(overrides).ok()?.understand().ok()
    }

    /// Returns the random values that this seed chooses for the scenario, by path.
    pub fn drawn(&self, seed: u64) -> Vec<(String, Node)> {
        self.swarm.drawn(seed)
    }

    /// Returns the user's expectations that a setting does not guarantee, by property or metric, with the first reason.
    pub fn unguaranteed(&self) -> Vec<(String, &'static str)> {
        let mut found: Vec<(String, &'static str)> = Vec::new();
        for expectation in &self.campaign.expectations {
            for (position, setting) in expectation.settings.iter().enumerate() {
                let named = match &expectation.subject {
                    Subject::Property { properties, is_all: false, must_break: false } => {
                        properties[position].first().map(|property| (property.name().to_string(), *property))
                    }
                    Subject::Property { .. } => None,
                    Subject::Metric { .. } => {
                        ForbiddenHarm::of(expectation, position).map(|harm| (expectation.text(position), harm.property))
                    }
                };
                let Some((name, property)) = named else { continue };
                let spec = &self.campaign.loaded.settings[*setting as usize].spec;
                // Whether a policy is correct is what the check tests, so that doubt needs no warning.
                let is_doubted =
                    |threat| !ViolatedPrecondition::OF_POLICIES.contains(&threat) && spec.threats().has(threat);
                if found.iter().all(|(known, _)| *known != name)
                    && let Guarantee::NotGuaranteed(reason) | Guarantee::CannotHold(reason) =
                        property.standing_under(is_doubted)
                {
                    found.push((name, reason));
                }
            }
        }
        found
    }

    /// Returns the faults that none of these seeds tried.
    pub fn untried_faults(&self, seeds: &Seeds) -> Vec<UntriedFault> {
        seeds.survey.as_ref().map_or_else(Vec::new, |survey| survey.faults.untried(&self.swarm))
    }

    /// Evaluates the expectations over all seeds. Every coverage point must have been reached if the whole built-in
    /// profile ran with enough seeds.
    pub fn finish(&self, seeds: &Seeds) -> Outcome {
        let user_expectations = self.campaign.expectations.len() - usize::from(self.swarm.has_added_properties());
        // The built-in profile generates a different scenario for each seed.
        let user_expectations = if self.swarm.is_built_in() { 0 } else { user_expectations };
        let scope = VerdictScope {
            user_expectations,
            is_built_in: self.swarm.is_built_in(),
            coverage_needed: self.swarm.is_whole_profile() && seeds.seeds >= SEEDS_FOR_COVERAGE,
            doubts: self.search_doubts(seeds),
            only_evaluated: self.has_only_lost_disk_runs().then(|| self.swarm.lost_disk_expectations()),
        };
        seeds.finish(&self.campaign, &scope)
    }
}
