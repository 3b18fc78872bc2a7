//! Applies the rules for all advice. A change helps only if, on the same seeds, fewer runs show the problem. It is a
//! complete fix only if the check's failing seeds pass too. Its price is whatever a comparison calls worse.
//!
//! The searches that propose a change look only at the worst seeds or at one script. There, a change can remove one
//! violation and still cause more of them elsewhere.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::rc::Rc;

use dynamo_sim_campaign::aggregate::Record;
use dynamo_sim_campaign::harms::{CheckHarmKind, CheckHarmKindExt};
use dynamo_sim_campaign::statistics::MIN_SEEDS;
use dynamo_sim_core::check::{Property, PropertyResult, Subject};
use dynamo_sim_scenario::Setting;
use dynamo_sim_scenario::spec::Spec;
use dynamo_sim_scenario::sweep::axis_labels;
use dynamo_sim_trace::explain::Symptom;

use super::effect::{AffectedRuns, Cost, Effect};
use super::experiments::{Kept, RunTrials, Trial, TrialResult, Variation};
use super::harms::counts_with_lost_disk;
use super::limits::exceeds_limit;
use super::{Check, Overrides, Seeds, Violation};

/// The maximum number of seeds on which a change is judged.
const JUDGED_SEEDS: u64 = 20;

/// The maximum number of failing seeds that a complete fix must make pass.
const RECHECKED_SEEDS: usize = 100;

/// The number of seeds that run in parallel, before a change that can no longer help is given up.
const BATCH_SIZE: usize = 5;

/// Something that a run can show, and that a fix should make rarer.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Problem {
    Violation(Property),
    /// More of a harm than the expectation with this index allows.
    Excess(usize),
    Harm(CheckHarmKind),
}

/// What a change must achieve.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Demand {
    CompleteFix,
    FewerRuns,
}

/// Returns what is worse on the second side. Each has its scenario and its runs.
pub type Compare = fn([(&Spec, Vec<&Record>); 2]) -> Vec<Cost>;

/// Judges changes by repeating the seeds of a check.
pub struct Judge<'a> {
    check: &'a Check<'a>,
    seeds: &'a Seeds,
    run: &'a RunTrials<'a>,
    compare: Compare,
    /// By setting: the violated properties and limits, each with its failing seeds.
    failing: BTreeMap<u32, BTreeMap<Problem, BTreeSet<u64>>>,
    /// One change often fixes several problems.
    results: RefCell<BTreeMap<Trial, Option<Rc<TrialResult>>>>,
}

impl Check<'_> {
    /// Returns `None` unless the violation is of a property, or is too much of a harm.
    pub fn problem(&self, violation: &Violation) -> Option<Problem> {
        match Property::from_name(&violation.what) {
            Some(property) => Some(Problem::Violation(property)),
            None if violation.is_excess => self.campaign.expectations.iter().enumerate().find_map(|(index, limit)| {
                let has_name = (0..limit.settings.len()).any(|position| limit.text(position) == violation.what);
                has_name.then_some(Problem::Excess(index))
            }),
            None => None,
        }
    }

    /// Returns the events that a violated property or limit counts.
    pub fn symptom(&self, problem: Problem) -> Option<Symptom> {
        match problem {
            Problem::Violation(property) => Some(Symptom::of_property(property)),
            Problem::Excess(index) => match &self.campaign.expectations[index].subject {
                Subject::Metric { query, .. } => Symptom::of_query(query),
                Subject::Property { .. } => None,
            },
            Problem::Harm(_) => None,
        }
    }
}

impl<'a> Judge<'a> {
    pub fn new(check: &'a Check<'a>, seeds: &'a Seeds, run: &'a RunTrials<'a>, compare: Compare) -> Judge<'a> {
        let mut failing: BTreeMap<u32, BTreeMap<Problem, BTreeSet<u64>>> = BTreeMap::new();
        for failure in &seeds.failures {
            for problem in failure.violations.iter().filter_map(|violation| check.problem(violation)) {
                failing.entry(failure.setting_number).or_default().entry(problem).or_default().insert(failure.seed);
            }
        }
        Judge { check, seeds, run, compare, failing, results: RefCell::default() }
    }

    /// Returns the number of runs so far.
    pub fn runs(&self) -> u64 {
        self.results.borrow().len() as u64
    }

    /// Returns the effect of `overrides` on the setting with this number, or `None` if they do not meet `demand`. The
    /// effect has no price yet.
    pub fn assess(&self, problem: Problem, setting: u32, overrides: &Overrides, demand: Demand) -> Option<Effect> {
        let setting = self.check.campaign.loaded.settings.get(setting as usize)?;
        let affected = self.affected_seeds(problem, setting.number);
        let seeds = self.seeds_to_judge(*affected.first()?)?;
        let before = affected.range(seeds.clone()).count() as u64;
        let limit = if demand == Demand::CompleteFix { 1 } else { before };

        // A change that does not help is given up soonest on the affected seeds.
        let mut trials = Vec::from_iter(seeds.clone().map(|seed| self.trial(seed, setting, overrides, Kept::Record)));
        trials.sort_by_key(|trial| !affected.contains(&trial.seed));
        let mut after = 0;
        for batch in trials.chunks(BATCH_SIZE) {
            after += self.seeds_showing(problem, setting.number, batch)?.len() as u64;
            if after >= limit {
                return None;
            }
        }

        let affected = AffectedRuns { before, after };
        let mut effect = Effect { seeds, affected, other_passing: 0, still_failing: None, price: Vec::new() };
        if after == 0 {
            self.recheck(problem, setting, overrides, &mut effect)?;
        }
        (effect.is_complete() || demand == Demand::FewerRuns).then_some(effect)
    }

    /// Repeats the other seeds that `problem` has made fail, until one fails again.
    fn recheck(&self, problem: Problem, setting: &Setting, overrides: &Overrides, effect: &mut Effect) -> Option<()> {
        let is_meant = |violated: Problem| match problem {
            Problem::Harm(kind) => {
                let harm = self.check.symptom(violated).and_then(|symptom| symptom.harm());
                harm.is_some_and(|harm| kind.is_subsumed_by(harm))
            }
            Problem::Violation(_) | Problem::Excess(_) => violated == problem,
        };
        let mut passing = BTreeSet::new();
        for (&violated, seeds) in self.failing_in(setting.number).filter(|(violated, _)| is_meant(**violated)) {
            let trials = Vec::from_iter(seeds.iter().take(RECHECKED_SEEDS).map(|&seed| {
                let kept = if effect.seeds.contains(&seed) { Kept::Record } else { Kept::Verdicts };
                self.trial(seed, setting, overrides, kept)
            }));
            for batch in trials.chunks(BATCH_SIZE) {
                effect.still_failing = self.seeds_showing(violated, setting.number, batch)?.first().copied();
                if effect.still_failing.is_some() {
                    return Some(());
                }
            }
            passing.extend(trials.iter().map(|trial| trial.seed).filter(|seed| !effect.seeds.contains(seed)));
        }
        effect.other_passing = passing.len() as u64;
        Some(())
    }

    /// Adds the price to the effect of `overrides`. Returns `None` if it cannot be measured.
    pub fn with_price(&self, effect: Effect, setting: u32, overrides: &Overrides) -> Option<Effect> {
        let (first, last) = effect.seeds.clone().into_inner();
        // A comparison of fewer seeds decides nothing.
        let seeds = first..=last.max(first.saturating_add(MIN_SEEDS as u64 - 1));
        let chosen = self.check.campaign.loaded.settings.get(setting as usize)?;
        let side = |overrides: &Overrides| {
            let trials = Vec::from_iter(seeds.clone().map(|seed| self.trial(seed, chosen, overrides, Kept::Record)));
            Some((self.check.spec(first, setting, overrides)?, self.measure(&trials)?))
        };
        let sides = [side(&Overrides::new())?, side(overrides)?];
        let records = sides.each_ref().map(|(spec, runs)| (spec, runs.iter().flat_map(|run| &run.record).collect()));
        Some(Effect { price: (self.compare)(records), ..effect })
    }

    fn trial(&self, seed: u64, setting: &Setting, overrides: &Overrides, kept: Kept) -> Trial {
        let mut trial = Trial::new(seed, axis_labels(&setting.values), Variation::Set(overrides.clone()), kept);
        for (problem, _) in self.failing_in(setting.number) {
            match *problem {
                Problem::Violation(property) => _ = trial.properties.insert(property),
                Problem::Excess(index) => {
                    if let Subject::Metric { query, .. } = &self.check.campaign.expectations[index].subject {
                        trial.queries.insert(query.clone());
                    }
                }
                Problem::Harm(_) => {}
            }
        }
        trial
    }

    fn failing_in(&self, setting: u32) -> impl Iterator<Item = (&Problem, &BTreeSet<u64>)> {
        self.failing.get(&setting).into_iter().flatten()
    }

    /// Returns the first seeds of the check or, if none of them shows the problem, those up to the first that does.
    /// Choosing only affected seeds would favour any change that merely shifts the timing.
    fn seeds_to_judge(&self, first_affected: u64) -> Option<RangeInclusive<u64>> {
        let first = self.seeds.first_seed?.max(first_affected.saturating_sub(JUDGED_SEEDS - 1));
        Some(first..=self.seeds.last_seed.min(first.saturating_add(JUDGED_SEEDS - 1)))
    }

    /// Returns the seeds whose runs showed `problem` in the check.
    fn affected_seeds(&self, problem: Problem, setting: u32) -> BTreeSet<u64> {
        match problem {
            Problem::Harm(kind) => {
                let runs = self.seeds.survey.iter().flat_map(|survey| survey.harmed_runs(setting));
                runs.filter(|run| run.amounts.get(kind).events > 0).map(|run| run.seed).collect()
            }
            Problem::Violation(_) | Problem::Excess(_) => {
                self.failing.get(&setting).and_then(|failing| failing.get(&problem)).cloned().unwrap_or_default()
            }
        }
    }

    /// Returns the seeds of the trials that show `problem`.
    fn seeds_showing(&self, problem: Problem, setting: u32, trials: &[Trial]) -> Option<Vec<u64>> {
        let results = trials.iter().map(|trial| trial.seed).zip(self.measure(trials)?);
        Some(results.filter(|(seed, run)| self.shows(problem, setting, *seed, run)).map(|(seed, _)| seed).collect())
    }

    fn shows(&self, problem: Problem, setting: u32, seed: u64, run: &TrialResult) -> bool {
        let swarm = &self.check.swarm;
        let counts_for_all = !swarm.loses_disk(seed);
        // A failing seed that ends without a verdict has not passed.
        let has_failed = || self.failing_in(setting).any(|(other, seeds)| *other == problem && seeds.contains(&seed));
        match problem {
            Problem::Harm(kind) => run.amounts.get(kind).events > 0 && (counts_for_all || counts_with_lost_disk(kind)),
            Problem::Violation(property) => match run.findings.get(&property) {
                Some(PropertyResult::Held) => false,
                Some(PropertyResult::Violated { .. }) => {
                    counts_for_all || property == Property::NoLostAcknowledgedWrites
                }
                Some(PropertyResult::NotJudged(_)) | None => has_failed(),
            },
            Problem::Excess(index) => {
                let limit = &self.check.campaign.expectations[index];
                let Subject::Metric { query, .. } = &limit.subject else { return false };
                match run.values.get(query).and_then(|value| value.number()) {
                    Some(value) => {
                        exceeds_limit(limit, setting, value)
                            && (counts_for_all || swarm.lost_disk_expectations().contains(&index))
                    }
                    None => has_failed(),
                }
            }
        }
    }

    /// Runs the trials that are not cached. Returns `None` if any of them is invalid or fails.
    fn measure(&self, trials: &[Trial]) -> Option<Vec<Rc<TrialResult>>> {
        let mut results = self.results.borrow_mut();
        let new = Vec::from_iter(trials.iter().filter(|trial| !results.contains_key(trial)).cloned());
        if !new.is_empty() {
            let done = results.len() as u64;
            let measured = (self.run)(&new, done, (done + 1).next_multiple_of(JUDGED_SEEDS));
            results.extend(new.into_iter().zip(measured.into_iter().map(|result| result.map(Rc::new))));
        }
        trials.iter().map(|trial| results[trial].clone()).collect()
    }
}
