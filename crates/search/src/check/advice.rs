//! Applies the one rule for all advice: a change is a fix only if, on the same seeds, fewer runs show the problem.
//!
//! The searches that propose a change look only at the worst seeds or at one script. There, a change can remove one
//! violation and still cause more of them elsewhere.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use dynamo_sim_campaign::harms::{CLIENT_VISIBLE, CheckHarmKind};
use dynamo_sim_core::check::{Guarantee, Property};
use dynamo_sim_scenario::Setting;
use dynamo_sim_scenario::spec::Spec;
use dynamo_sim_scenario::sweep::axis_labels;

use super::experiments::{RunTrials, Trial, TrialResult, Variation};
use super::{Check, Failure, Overrides, Seeds};

/// The maximum number of seeds on which a change is judged.
const JUDGED_SEEDS: u64 = 20;

/// The number of seeds that run in parallel, before a change that can no longer help is given up.
const BATCH_SIZE: usize = 5;

/// A harm has grown if its total rises by a quarter, and by at least this many events.
const MIN_GROWTH: u64 = 16;

/// Something that a run can show, and that a fix should make rarer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Problem {
    Violation(Property),
    Harm(CheckHarmKind),
}

/// The number of runs that show a problem, without and with a change.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct AffectedRuns {
    pub before: u64,
    pub after: u64,
}

/// What a fix does to the runs of the same seeds.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Effect {
    pub seeds: RangeInclusive<u64>,
    /// The runs with the problem that the fix is for.
    pub affected: AffectedRuns,
    /// The problems that more runs show with the fix.
    pub worsened: Vec<(Problem, AffectedRuns)>,
    /// The other harms that grow within their runs, with their totals without and with the fix.
    pub grown: Vec<(CheckHarmKind, [u64; 2])>,
    /// The client-visible properties that are no longer guaranteed, or that can no longer hold.
    pub lost_guarantees: Vec<Property>,
}

/// Judges changes by repeating the seeds of a check.
pub struct Judge<'a> {
    check: &'a Check<'a>,
    seeds: &'a Seeds,
    run: &'a RunTrials<'a>,
    /// One change often fixes several problems.
    results: RefCell<BTreeMap<Trial, Option<TrialResult>>>,
}

impl<'a> Judge<'a> {
    pub fn new(check: &'a Check<'a>, seeds: &'a Seeds, run: &'a RunTrials<'a>) -> Judge<'a> {
        Judge { check, seeds, run, results: RefCell::default() }
    }

    /// Returns the number of runs so far.
    pub fn runs(&self) -> u64 {
        self.results.borrow().len() as u64
    }

    /// Returns the effect of `overrides` on the setting with this number, or `None` if they do not fix `problem`.
    pub fn assess(&self, problem: Problem, setting: u32, overrides: &Overrides) -> Option<Effect> {
        let setting = self.check.campaign.loaded.settings.get(setting as usize)?;
        let seeds = self.seeds_to_judge(problem, setting)?;
        let count_before = |problem| self.affected_seeds(problem, setting).range(seeds.clone()).count() as u64;
        let before = count_before(problem);

        let mut properties = self.asserted_properties();
        if let Problem::Violation(property) = problem {
            properties.insert(property);
        }
        let trial = |seed| Trial {
            seed,
            setting: axis_labels(&setting.values),
            variation: Variation::Set(overrides.clone()),
            properties: properties.clone(),
        };
        // A change that does not help is given up soonest on the affected seeds.
        let affected = self.affected_seeds(problem, setting);
        let mut trials = Vec::from_iter(seeds.clone().map(trial));
        trials.sort_by_key(|trial| !affected.contains(&trial.seed));
        let mut results = Vec::new();
        for batch in trials.chunks(BATCH_SIZE) {
            results.extend(self.measure(batch)?);
            if count_runs(problem, &results) >= before {
                return None;
            }
        }

        let compare = |problem| AffectedRuns { before: count_before(problem), after: count_runs(problem, &results) };
        let violations = properties.iter().copied().map(Problem::Violation);
        let problems = violations.chain(CheckHarmKind::ALL.map(Problem::Harm));
        let worsened = problems.map(|other| (other, compare(other))).filter(|(_, runs)| runs.after > runs.before);
        let worsened: Vec<_> = worsened.collect();
        // A count of runs cannot rise if every run already has the harm.
        let mut grown = Vec::new();
        for kind in CheckHarmKind::ALL {
            let runs = self.seeds.survey.iter().flat_map(|survey| survey.harmed_runs(setting.number));
            let before: u64 =
                runs.filter(|run| seeds.contains(&run.seed)).map(|run| run.amounts.get(kind).events).sum();
            let after: u64 = results.iter().map(|result| result.amounts.get(kind).events).sum();
            let is_named = worsened.iter().any(|(problem, _)| *problem == Problem::Harm(kind));
            if !is_named && after >= before + (before / 4).max(MIN_GROWTH) {
                grown.push((kind, [before, after]));
            }
        }
        let original = self.check.spec(*seeds.start(), setting.number, &[])?;
        let changed = self.check.spec(*seeds.start(), setting.number, overrides)?;
        Some(Effect {
            seeds: seeds.clone(),
            affected: compare(problem),
            worsened,
            grown,
            lost_guarantees: lost_guarantees(&original, &changed),
        })
    }

    /// Returns the first seeds of the check or, if none of them shows `problem`, those up to the first that does.
    /// Choosing only affected seeds would favour any change that merely shifts the timing.
    fn seeds_to_judge(&self, problem: Problem, setting: &Setting) -> Option<RangeInclusive<u64>> {
        let first_affected = *self.affected_seeds(problem, setting).first()?;
        let first = self.seeds.first_seed?.max(first_affected.saturating_sub(JUDGED_SEEDS - 1));
        Some(first..=self.seeds.last_seed.min(first.saturating_add(JUDGED_SEEDS - 1)))
    }

    /// Returns the seeds whose runs showed `problem` in the check.
    fn affected_seeds(&self, problem: Problem, setting: &Setting) -> BTreeSet<u64> {
        match problem {
            Problem::Violation(property) => {
                let failures = self.seeds.failures.iter().filter(|failure| failure.setting_number == setting.number);
                failures.filter(|failure| violates(failure, property)).map(|failure| failure.seed).collect()
            }
            Problem::Harm(kind) => {
                let runs = self.seeds.survey.iter().flat_map(|survey| survey.harmed_runs(setting.number));
                runs.filter(|run| run.amounts.get(kind).events > 0).map(|run| run.seed).collect()
            }
        }
    }

    fn asserted_properties(&self) -> BTreeSet<Property> {
        let is_asserted = |property: &Property| self.seeds.rows.get(property).is_some_and(|row| row.asserted > 0);
        CLIENT_VISIBLE.into_iter().filter(is_asserted).collect()
    }

    /// Runs the trials that are not cached. Returns `None` if any of them is invalid or fails.
    fn measure(&self, trials: &[Trial]) -> Option<Vec<TrialResult>> {
        let mut results = self.results.borrow_mut();
        let new = Vec::from_iter(trials.iter().filter(|trial| !results.contains_key(trial)).cloned());
        let done = results.len() as u64;
        let measured = (self.run)(&new, done, (done + 1).next_multiple_of(JUDGED_SEEDS));
        results.extend(new.into_iter().zip(measured));
        trials.iter().map(|trial| results[trial].clone()).collect()
    }
}

fn violates(failure: &Failure, property: Property) -> bool {
    failure.sightings.contains_key(&property)
        || failure.violations.iter().any(|violation| violation.what == property.name())
}

fn count_runs(problem: Problem, results: &[TrialResult]) -> u64 {
    let shows_problem = |result: &&TrialResult| match problem {
        Problem::Violation(property) => result.violated.contains(&property),
        Problem::Harm(kind) => result.amounts.get(kind).events > 0,
    };
    results.iter().filter(shows_problem).count() as u64
}

/// Compares the guarantees without faults too, since a scenario's faults may already void a guarantee that its
/// configuration gives.
fn lost_guarantees(original: &Spec, changed: &Spec) -> Vec<Property> {
    let healthy = [original.without_faults(), changed.without_faults()];
    let pairs = [[original, changed], healthy.each_ref()].map(|pair| pair.map(Spec::guarantees));
    let is_lost = |property: &Property| {
        pairs.iter().any(|[before, after]| strength(after(*property)) < strength(before(*property)))
    };
    CLIENT_VISIBLE.into_iter().filter(is_lost).collect()
}

const fn strength(guarantee: Guarantee) -> u8 {
    match guarantee {
        Guarantee::CannotHold(_) => 0,
        Guarantee::NotGuaranteed(_) => 1,
        Guarantee::Guaranteed => 2,
    }
}
