//! Finds the cause of a harm by experiment. The most affected seeds are rerun without faults, and without each
//! weakness of the configuration. If no cause was recorded, they are also rerun without each kind of fault.
//!
//! Any change shifts a run's timing, and a rare harm may vanish for that reason alone. A control run therefore repeats
//! the faults with different randomness for clients and delays, and a candidate counts only if the harm recurs there.

use crate::check::harms::CheckHarmExt;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use dynamo_sim_campaign::aggregate::Record;
use dynamo_sim_campaign::harms::CheckHarmKind;
use dynamo_sim_campaign::runs::Checks;
use dynamo_sim_core::check::{Property, PropertyResult, Query};
use dynamo_sim_core::cluster::{Action, Fault, RunConfig, WindowSpan};
use dynamo_sim_core::kernel::Dist;
use dynamo_sim_core::measure::MetricValue;
use dynamo_sim_scenario::build::run_config;
use dynamo_sim_scenario::generate::FaultKind;
use dynamo_sim_scenario::sweep::{axis_labels, describe};
use dynamo_sim_scenario::{Loaded, Setting};

use super::advice::{Demand, Judge, Problem};
use super::candidates::{self, CandidateCause, Overrides};
use super::faults::is_fault;
use super::harm_amounts::{HarmAmount, HarmAmounts};
use super::harms::{CheckHarm, Fix, HarmedRun};
use super::{Check, Seeds, Simulator};

/// The budget of runs for experiments. It is raised to the check's own number of runs if that is larger.
const MIN_BUDGET: u64 = 50;

/// The usual and the maximum number of seeds on which a harm is tested. More than the usual number are used only if the
/// seeds have fewer than `MIN_EVENTS` occurrences in total.
const SEEDS_PER_HARM: (usize, usize) = (3, 5);
const MIN_EVENTS: u64 = 16;

/// How a trial differs from the check's original run.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Variation {
    Set(Overrides),
    NoFaults,
    Without(FaultKind),
    /// A control run, which keeps the ring and the faults and changes all other random draws.
    Control,
}

/// One run of an experiment.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Trial {
    pub(super) seed: u64,
    /// The setting's label on each axis.
    pub(super) setting: Vec<String>,
    pub(super) variation: Variation,
    /// The properties to check.
    pub(super) properties: BTreeSet<Property>,
    /// The metrics to measure, besides the harms.
    pub(super) queries: BTreeSet<Query>,
    kept: Kept,
}

/// What a trial keeps of its run. Each variant includes the earlier ones, and takes longer.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Kept {
    Verdicts,
    Harms,
    /// All that a sweep would store.
    Record,
}

impl Trial {
    pub(super) const fn new(seed: u64, setting: Vec<String>, variation: Variation, kept: Kept) -> Trial {
        Trial { seed, setting, variation, properties: BTreeSet::new(), queries: BTreeSet::new(), kept }
    }

    /// Returns whether the run must keep all its measurements.
    pub fn needs_measurements(&self) -> bool {
        self.kept > Kept::Verdicts
    }
}

/// What a trial has found.
#[derive(Clone, Debug)]
pub struct TrialResult {
    pub(super) amounts: HarmAmounts,
    pub(super) findings: BTreeMap<Property, PropertyResult>,
    pub(super) values: BTreeMap<Query, MetricValue>,
    pub(super) record: Option<Record>,
}

/// The scenarios with the changes of some trials, by setting and change; `None` for an invalid one.
pub struct ChangedScenarios<'t>(BTreeMap<(&'t [String], &'t Overrides), Option<Loaded>>);

/// Simulates trials in parallel. The second argument is the number of trials already run, and the third is the budget.
pub(crate) type RunTrials<'a> = dyn Fn(&[Trial], u64, u64) -> Vec<Option<TrialResult>> + 'a;

/// How much the experiments find out about each harm.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Depth {
    /// Only whether it occurs without faults.
    NeedForFaults,
    CauseAndFix,
}

/// The error for an experiment that would exceed the budget.
struct OverBudget;

/// A cache of the trials so far. A trial measures all harms, so different harms can share it.
struct Experiments<'a, 'j> {
    run: &'a RunTrials<'a>,
    judge: &'a Judge<'j>,
    results: BTreeMap<Trial, Option<HarmAmounts>>,
    budget: u64,
}

/// The state of the search for one harm's cause.
struct HarmUnderTest<'a> {
    harm: &'a mut CheckHarm,
    setting: &'a Setting,
    /// The runs to repeat, the most harmed first.
    runs: Vec<&'a HarmedRun>,
    is_unresolved: bool,
    /// A description of the kind of fault that the harm requires.
    fault: Option<String>,
}

impl Check<'_> {
    /// Loads each changed scenario once for all its seeds, since that can take as long as a run.
    pub fn changed_scenarios<'t>(&self, trials: &'t [Trial]) -> ChangedScenarios<'t> {
        let mut scenarios = BTreeMap::new();
        for trial in trials {
            if let Variation::Set(overrides) = &trial.variation
                && !self.swarm.decodes_each_seed()
            {
                let load = || self.changed_scenario(trial.seed, &trial.setting, overrides);
                scenarios.entry((&trial.setting[..], overrides)).or_insert_with(load);
            }
        }
        ChangedScenarios(scenarios)
    }

    /// Runs a trial. Returns `None` if its changes make the scenario invalid or the run fails.
    pub fn run_trial<'t>(
        &self,
        trial: &'t Trial,
        changed: &ChangedScenarios<'t>,
        simulate: &Simulator<'_>,
    ) -> Option<TrialResult> {
        let of_seed;
        let (loaded, setting) = if self.swarm.decodes_each_seed() {
            let changes = if let Variation::Set(overrides) = &trial.variation { &overrides[..] } else { &[] };
            of_seed = self.changed_scenario(trial.seed, &trial.setting, changes)?;
            (&of_seed, of_seed.settings.first()?)
        } else if let Variation::Set(overrides) = &trial.variation {
            let loaded = changed.0.get(&(&trial.setting[..], overrides))?.as_ref()?;
            (loaded, loaded.settings.first()?)
        } else {
            let loaded = &self.campaign.loaded;
            (loaded, loaded.settings.iter().find(|setting| axis_labels(&setting.values) == trial.setting)?)
        };
        let spec = self.swarm.resample(&setting.spec, trial.seed);
        let mut config = run_config(&spec, trial.seed, &loaded.files).ok()?.config;
        config.precomputed = Arc::clone(&self.campaign.precomputed);
        config.region_totals = dynamo_sim_campaign::aggregate::has_regions(&config);
        if trial.kept == Kept::Harms {
            // Harms are counted over the whole run, and these windows would record every operation a second time.
            config
                .windows
                .retain(|window| !matches!(window.span, WindowSpan::Before | WindowSpan::During | WindowSpan::After));
        }
        match trial.variation {
            Variation::Set(_) => {}
            Variation::NoFaults => disable_faults(&mut config, None),
            Variation::Without(kind) => disable_faults(&mut config, Some(kind)),
            Variation::Control => config.seed = !config.seed,
        }
        let (properties, queries) = (trial.properties.clone(), trial.queries.clone());
        let checks = Checks { properties, queries, omits_notices: true, ..Checks::default() };
        let run = simulate(&config, setting.number, &Arc::new(checks)).ok()?;
        let amounts = if trial.needs_measurements() {
            HarmAmounts::from_run(&spec, &config, &run)?
        } else {
            HarmAmounts::default()
        };
        let record = (trial.kept == Kept::Record).then(|| Record::from_run(&config, &run));
        Some(TrialResult { amounts, findings: run.findings, values: run.values, record })
    }

    /// Searches for the causes of each kind of harm in its worst setting. Returns the number of runs used.
    pub fn explain(
        &self,
        seeds: &Seeds,
        harms: &mut [CheckHarm],
        depth: Depth,
        run: &RunTrials<'_>,
        judge: &Judge<'_>,
    ) -> u64 {
        let mut experiments = Experiments { run, judge, results: BTreeMap::new(), budget: MIN_BUDGET.max(seeds.runs) };
        let mut cases = self.harms_under_test(seeds, harms);
        // Each step is taken for all harms before the next, so that one harm does not use up the budget.
        for case in &mut cases {
            let _ = experiments.try_without_faults(case);
        }
        if depth == Depth::NeedForFaults {
            return experiments.results.len() as u64;
        }
        for case in cases.iter_mut().filter(|case| case.needs_faults()) {
            // A recorded cause that involves timestamps does not show whether clock skew reordered them.
            let has_skew = case.runs.iter().any(|run| run.faults.contains(&FaultKind::Skew));
            if !case.harm.has_recorded_cause || has_skew {
                case.fault = experiments.responsible_fault(case).ok().flatten();
            }
        }

        let is_reached = |point| seeds.coverage.get(&point).is_some_and(|(runs, _)| *runs > 0);
        let weaknesses = |case: &HarmUnderTest<'_>| {
            let groups = Vec::from_iter(&case.setting.spec.clients);
            candidates::configuration_weaknesses(case.harm.kind, &case.setting.spec, &groups, &is_reached)
        };
        experiments.search(&mut cases, &|experiments, case| experiments.best_candidate(case, weaknesses(case)));
        experiments.search(&mut cases, &|experiments, case| experiments.smallest_combination(case, weaknesses(case)));
        experiments.search(&mut cases, &|experiments, case| {
            let fails_without_faults = case.harm.kind == CheckHarmKind::FailedOperations && !case.needs_faults();
            let changes =
                if fails_without_faults { vec![candidates::short_timeouts(&case.setting.spec)] } else { Vec::new() };
            experiments.best_candidate(case, changes)
        });
        for case in cases.iter_mut().filter(|case| case.is_unresolved) {
            case.resolve(Err("none of the configuration changes that were tried prevents this problem"));
        }
        experiments.results.len() as u64
    }

    /// Selects the worst setting and runs for each kind of harm. Harms without a recorded cause come first.
    fn harms_under_test<'a>(&'a self, seeds: &'a Seeds, harms: &'a mut [CheckHarm]) -> Vec<HarmUnderTest<'a>> {
        let mut cases: Vec<HarmUnderTest<'a>> = Vec::new();
        let mut worst: Vec<&mut CheckHarm> = (harms.chunk_by_mut(|left, right| left.kind == right.kind))
            .filter_map(|same_kind| same_kind.iter_mut().rev().max_by_key(|harm| harm.severity()))
            .collect();
        worst.sort_by_key(|harm| harm.has_recorded_cause);
        for harm in worst {
            let mut settings = self.campaign.loaded.settings.iter();
            let Some(setting) = settings.find(|setting| describe(&setting.values) == harm.setting) else { continue };
            let Some(survey) = &seeds.survey else { continue };
            let is_already_repeated =
                |run: &HarmedRun| cases.iter().flat_map(|case| &case.runs).any(|other| other.seed == run.seed);
            let runs = worst_runs(survey.harmed_runs(setting.number), harm.kind, &is_already_repeated);
            if !runs.is_empty() {
                cases.push(HarmUnderTest { harm, setting, runs, is_unresolved: true, fault: None });
            }
        }
        cases
    }
}

/// Picks the runs to repeat, preferring those with the most harm. A seed that was already picked for another harm can
/// reuse cached trials, so its events count double.
fn worst_runs<'a>(
    harmed_runs: &'a [HarmedRun],
    kind: CheckHarmKind,
    is_already_repeated: &dyn Fn(&HarmedRun) -> bool,
) -> Vec<&'a HarmedRun> {
    let events = |run: &HarmedRun| run.amounts.get(kind).events;
    let mut runs: Vec<&HarmedRun> = harmed_runs.iter().filter(|run| events(run) > 0).collect();
    runs.sort_by_key(|run| u64::MAX - (events(run) << u32::from(is_already_repeated(run))));
    runs.truncate(SEEDS_PER_HARM.1);
    while runs.len() > SEEDS_PER_HARM.0
        && runs[..runs.len() - 1].iter().map(|run| events(run) / run.sample_factor).sum::<u64>() >= MIN_EVENTS
    {
        runs.pop();
    }
    runs.sort_by_key(|run| u64::MAX - events(run));
    runs
}

/// Disables the faults of the kind `only`, or all faults and membership changes if it is `None`. The steps remain as
/// no-ops, since other steps and windows may wait for them.
fn disable_faults(config: &mut RunConfig, only: Option<FaultKind>) {
    let is_selected = |action: &Action| is_fault(action) && (only.is_none() || only == fault_kind(action));
    for step in config.steps.iter_mut().filter(|step| is_selected(&step.action)) {
        if !step.action.is_fault_that(|facts| facts.lasts) {
            step.lasts = Some(Dist::Constant(1));
        }
        step.action = Action::Fault(Fault::Skew { nodes: Vec::new(), clients: Vec::new(), by: 0 });
    }
}

fn fault_kind(action: &Action) -> Option<FaultKind> {
    match action {
        Action::Fault(fault) => FaultKind::from_fault(fault),
        Action::Admin { .. } => Some(FaultKind::MembershipChange),
        Action::Operation(_)
        | Action::Inspect(_)
        | Action::Restart(_)
        | Action::Cleanup(_)
        | Action::Run { .. }
        | Action::Repair { .. }
        | Action::Replicate { .. } => None,
    }
}

impl HarmUnderTest<'_> {
    fn baseline(&self) -> HarmAmount {
        self.runs.iter().map(|run| run.amounts.get(self.harm.kind)).sum()
    }

    /// Returns whether a harm's count has fallen to less than a quarter, from `from` to `to`. To guard against chance,
    /// one simulated event is added to `to`, so even a fall to zero needs four events in `from`. If the change had no
    /// effect, all four would land in `from` with a probability of only (1/2)^4 = 1/16.
    fn has_fallen(&self, from: u64, to: u64) -> bool {
        4 * (to + self.runs[0].sample_factor) <= from
    }

    fn trial(&self, run: &HarmedRun, variation: Variation) -> Trial {
        Trial::new(run.seed, axis_labels(&self.setting.values), variation, Kept::Harms)
    }

    /// Returns whether a run without faults has, on average, less than a quarter of the harm.
    fn needs_faults(&self) -> bool {
        let fault_free = self.harm.fault_free;
        4 * fault_free.amount.events * (self.runs.len() as u64) < self.baseline().events * fault_free.runs
    }

    /// Ends the search with the weakness that was found, or with the reason why none was.
    fn resolve(&mut self, weakness: Result<&str, &str>) {
        self.is_unresolved = false;
        let mechanism = if self.harm.has_recorded_cause { Ok(self.harm.cause.as_str()) } else { weakness };
        self.harm.cause = match (&self.fault, mechanism) {
            (Some(fault), Ok(mechanism)) => format!("{mechanism} ({fault})"),
            (Some(fault), Err(_)) => fault.clone(),
            (None, Ok(mechanism)) => mechanism.into(),
            (None, Err(reason)) => format!("unknown: {reason}"),
        };
    }
}

/// The result of a search step: the candidate whose removal removed the harm, and the number of events that remained.
type SearchResult = Result<Option<(CandidateCause, u64)>, OverBudget>;

impl Experiments<'_, '_> {
    /// Returns the harm in each trial, running those that are not cached.
    fn measure(&mut self, kind: CheckHarmKind, trials: &[Trial]) -> Result<Vec<Option<HarmAmount>>, OverBudget> {
        let new: Vec<Trial> = trials.iter().filter(|trial| !self.results.contains_key(trial)).cloned().collect();
        let done = self.results.len() as u64;
        if done + new.len() as u64 > self.budget {
            return Err(OverBudget);
        }
        let amounts = (self.run)(&new, done, self.budget).into_iter().map(|result| Some(result?.amounts));
        self.results.extend(new.into_iter().zip(amounts));
        Ok(trials.iter().map(|trial| self.results[trial].map(|amounts| amounts.get(kind))).collect())
    }

    /// Reruns seeds without faults, until a fault-free run has the harm or three fault-free runs do not.
    fn try_without_faults(&mut self, case: &mut HarmUnderTest<'_>) -> Result<(), OverBudget> {
        // The worst seed (index 0) is rerun without faults even if the check already had three fault-free runs.
        for (index, run) in case.runs.iter().filter(|run| run.has_faults).enumerate() {
            let fault_free = &case.harm.fault_free;
            if fault_free.amount.events > 0 || index > 0 && fault_free.runs >= SEEDS_PER_HARM.0 as u64 {
                break;
            }
            if let Some(amount) = self.measure(case.harm.kind, &[case.trial(run, Variation::NoFaults)])?[0] {
                case.harm.fault_free.add_runs(1, amount);
            }
        }
        Ok(())
    }

    /// Names the kind of fault whose removal leaves the least harm, if at most half remains.
    fn responsible_fault(&mut self, case: &HarmUnderTest<'_>) -> Result<Option<String>, OverBudget> {
        let kinds = BTreeSet::from_iter(case.runs.iter().flat_map(|run| run.faults.iter().copied()));
        if kinds.is_empty() || !self.recurs(case, 0)? {
            return Ok(None);
        }
        let mut best = None;
        let mut max_remaining = case.baseline().events / 2;
        'kinds: for &kind in &kinds {
            let events = |run: &&HarmedRun| run.amounts.get(case.harm.kind).events;
            let mut remaining: u64 = case.runs.iter().filter(|run| !run.faults.contains(&kind)).map(events).sum();
            for run in case.runs.iter().filter(|run| run.faults.contains(&kind)) {
                if remaining > max_remaining {
                    continue 'kinds;
                }
                let trial = case.trial(run, Variation::Without(kind));
                remaining += self.measure(case.harm.kind, &[trial])?[0].map_or(events(run), |amount| amount.events);
            }
            match &mut best {
                // Removing either kind removes the harm, so it needs both.
                Some(description) if remaining == 0 && max_remaining == 0 => {
                    *description = format!("{description} combined with {}", kind.label())
                }
                _ if remaining <= max_remaining => (best, max_remaining) = (Some(kind.label().to_string()), remaining),
                _ => {}
            }
        }
        let is_only_with_faults = case.harm.fault_free.amount.events == 0;
        let verb = if max_remaining == 0 && is_only_with_faults { "triggered by" } else { "triggered mostly by" };
        Ok(best.map(|description| format!("{verb} {description}")))
    }

    /// Takes one search step for each harm whose cause is still unresolved.
    fn search(
        &mut self,
        cases: &mut [HarmUnderTest<'_>],
        step: &dyn Fn(&mut Self, &HarmUnderTest<'_>) -> SearchResult,
    ) {
        for case in cases.iter_mut().filter(|case| case.is_unresolved) {
            match self.recurs(case, 0).and_then(|recurs| recurs.then(|| step(self, case)).transpose()) {
                Err(OverBudget) => case.resolve(Err("the experiments to find the cause exhausted their run budget")),
                Ok(None) => case.resolve(Err("too rare to identify the cause by experiment; try more --seeds")),
                Ok(Some(None)) => {}
                Ok(Some(Some((candidate, after)))) => {
                    case.resolve(Ok(&candidate.description));
                    case.harm.fix = self.judge_fix(case, candidate, after);
                }
            }
        }
    }

    /// Returns the narrowest form of a candidate that leaves no more than `after` events and is a complete fix, or else
    /// the candidate itself, if it helps.
    fn judge_fix(&mut self, case: &HarmUnderTest<'_>, candidate: CandidateCause, after: u64) -> Option<Fix> {
        let judge = self.judge;
        let fix = |overrides: Overrides, after, demand| {
            let effect = judge.assess(Problem::Harm(case.harm.kind), case.setting.number, &overrides, demand)?;
            let effect = judge.with_price(effect, case.setting.number, &overrides)?;
            Some(Fix { overrides, runs: case.runs.len() as u64, before: case.baseline().events, after, effect })
        };
        for overrides in candidate.narrower {
            let narrower = CandidateCause::new("", overrides);
            if let Ok(Some((narrower, remaining))) = self.best_candidate(case, vec![narrower])
                && remaining <= after
                && let Some(fix) = fix(narrower.overrides, remaining, Demand::CompleteFix)
            {
                return Some(fix);
            }
        }
        fix(candidate.overrides, after, Demand::FewerRuns)
    }

    /// Returns whether the harm is frequent enough that a fall to `remaining` events would not be chance. This must be
    /// true of both the original runs and the control runs, which repeat the faults with other random draws.
    fn recurs(&mut self, case: &HarmUnderTest<'_>, remaining: u64) -> Result<bool, OverBudget> {
        let mut events = 0;
        if case.has_fallen(case.baseline().events, remaining) {
            for run in &case.runs {
                let amount = self.measure(case.harm.kind, &[case.trial(run, Variation::Control)])?[0];
                events += amount.map_or(0, |amount| amount.events);
                if case.has_fallen(events, remaining) {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// Finds the candidate whose removal leaves the least harm. A candidate is dropped as soon as it leaves too much.
    fn best_candidate(&mut self, case: &HarmUnderTest<'_>, candidates: Vec<CandidateCause>) -> SearchResult {
        let baseline = case.baseline();
        let mut remaining: Vec<(CandidateCause, HarmAmount)> =
            candidates.into_iter().map(|candidate| (candidate, HarmAmount::default())).collect();
        for run in &case.runs {
            let trials: Vec<_> = remaining
                .iter()
                .map(|(candidate, _)| case.trial(run, Variation::Set(candidate.overrides.clone())))
                .collect();
            let amounts = self.measure(case.harm.kind, &trials)?;
            let sums = remaining
                .into_iter()
                .zip(amounts)
                .filter_map(|((candidate, sum), amount)| Some((candidate, sum + amount?)));
            remaining = sums.filter(|(_, sum)| case.has_fallen(baseline.events, sum.events)).collect();
        }
        // Reject a change that makes most operations fail: a failed read is never stale, but that is no fix.
        remaining.retain(|(_, sum)| 2 * sum.operations >= baseline.operations);
        let Some((best, sum)) = remaining.into_iter().min_by_key(|(_, sum)| sum.events) else { return Ok(None) };
        Ok(self.recurs(case, sum.events)?.then_some((best, sum.events)))
    }

    /// Removes all candidates together and, if that helps, restores each candidate whose removal is not needed.
    fn smallest_combination(&mut self, case: &HarmUnderTest<'_>, mut needed: Vec<CandidateCause>) -> SearchResult {
        let combined = if needed.len() > 1 { Some(CandidateCause::combine(&needed)) } else { None };
        let Some(mut found) = self.best_candidate(case, combined.into_iter().collect())? else { return Ok(None) };
        for index in (0..needed.len()).rev() {
            let mut others = needed.clone();
            others.remove(index);
            if let Some(fewer) = self.best_candidate(case, vec![CandidateCause::combine(&others)])? {
                found = fewer;
                needed = others;
            }
            // Stop at two candidates, since an earlier step showed that no single one removes the harm.
            if needed.len() == 2 {
                break;
            }
        }
        Ok(Some(found))
    }
}
