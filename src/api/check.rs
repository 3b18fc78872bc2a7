//! Checks properties over many seeds with random faults.
//!
//! Seeds run in parallel but are judged in order, so the result does not depend on the number of threads.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::check_plan::{Distribute, SeedWork};
use super::host::Abort;
use super::{Error, Listing, Progress, Scenario, Status, check_causes};
use crate::campaign::check::{self, CheckHarm, Outcome, SEEDS, SeedResult, Simulator, UntriedFault};
use crate::campaign::runs::result::Checks;
use crate::campaign::verdicts::sampled::is_sample;
use crate::check::Expectation;
use crate::cluster::config::RunConfig;
use crate::results::command;
use crate::results::files::pretty;
use crate::scenario::json::Node;
use crate::scenario::swarm::{Additions, Swarm};
use crate::trace::explain::Explanation;
use crate::view::check::Report;
use crate::view::{check_wording as report, ci};

/// Options of [`Scenario::check_with`].
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct CheckOptions {
    /// Runs the scenario as it is, without random faults and settings.
    pub as_is: bool,
    /// Stops after this number of failing seeds.
    pub fail_fast: Option<u64>,
    /// Whether the caller shows the notices itself, so that the host does not get them before the answer.
    pub(crate) defers_notices: bool,
}

/// The result of checking properties over seeds.
pub struct Check {
    pub(super) scenario: Scenario,
    pub(super) additions: Additions,
    pub(super) name: String,
    notices: Vec<String>,
    pub(super) expectations: Vec<Expectation>,
    seeds: check::Seeds,
    outcome: Outcome,
    pub(super) is_built_in: bool,
    has_added_faults: bool,
    has_sample: bool,
    harms: Vec<CheckHarm>,
    explanation: Option<Explanation>,
    experiment_runs: u64,
    pub(super) own_expectations: usize,
    untried: Vec<UntriedFault>,
    /// The random faults and settings that each failing seed drew, as paths and values.
    drawn: BTreeMap<u64, Vec<(String, Node)>>,
}

/// A run that violated a property or an expectation.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct FailingRun {
    /// The seed of the run.
    pub seed: u64,
    /// The first property or expectation that the run violated.
    pub violated: String,
    /// An example of the violation.
    pub example: String,
    /// The shell command that repeats the run.
    pub command: String,
}

impl Scenario {
    /// Looks for seeds that violate a property, by default among 1 to 1000. Each seed draws faults of its own.
    pub fn check(&self) -> Result<Check, Error> {
        self.check_with(&CheckOptions::default())
    }

    /// Searches for seeds that violate a property, like [`check`](Scenario::check), with options.
    pub fn check_with(&self, options: &CheckOptions) -> Result<Check, Error> {
        self.check_by(options, &mut |work| self.host.for_each(work.seeds, work.judge, work.take))
    }

    pub(super) fn check_by(&self, options: &CheckOptions, distribute: &mut Distribute<'_>) -> Result<Check, Error> {
        self.refuse_a_choice()?;
        let additions = if options.as_is { Additions::Expectation } else { Additions::Chaos };
        let swarm = Swarm::read(self.sharing_source(), &self.set, additions)?;
        let (first, last) = self.seed_bounds(swarm.own_seed())?.unwrap_or(SEEDS);
        let loaded = self.affordable(swarm.loaded(first)?)?;
        // The built-in profile draws a different cluster for each seed, so summed harms would describe no real cluster.
        let is_built_in = swarm.is_built_in();
        let has_added_faults = swarm.has_added_chaos();
        let mut check = check::Check::from_swarm(swarm, loaded, (first, last)).map_err(|reason| self.error(reason))?;
        check.campaign.options.left_out.clone_from(&self.left_out);
        let host = &*self.host;
        if !options.defers_notices {
            for notice in &check.notices {
                host.say(&format!("{}: note: {notice}", self.argument()));
            }
        }

        let simulate = |config: &RunConfig, setting, checks: &Arc<Checks>| {
            host.simulate(config, setting, checks, !is_built_in, None).map_err(why)
        };
        let failing_max = options.fail_fast.unwrap_or(u64::MAX).max(1);
        let seeds = self.judge_seeds(&check, &simulate, additions, failing_max, distribute)?;

        let command =
            |seed| self.source.policies().command(&command::check_of_seed(self.argument(), additions, &self.set, seed));
        let mut harms = seeds.survey.as_ref().map_or_else(Vec::new, |survey| survey.harms(&command));
        check_causes::of_stale_reads(host, &check, &mut harms);
        let explanation = if is_built_in { None } else { check_causes::first_violation(host, &check, &seeds) };
        let experiment_runs = check.explain(&seeds, &mut harms, &|trials, done, budget| {
            host.progress(Progress::Experiments { done, budget });
            host.map(trials, |trial| host.guarded(|| check.run_trial(trial, &simulate)).ok().flatten())
        });
        if host.is_stopped() {
            return Err(self.interrupted(&seeds, last, additions));
        }
        Ok(Check {
            is_built_in,
            has_added_faults,
            has_sample: check.campaign.loaded.settings.iter().any(|setting| is_sample(&setting.spec)),
            harms,
            explanation,
            experiment_runs,
            own_expectations: check.own_expectation_count(),
            untried: check.untried(&seeds),
            outcome: check.finish(&seeds),
            drawn: seeds.failures.iter().map(|failure| (failure.seed, check.drawn(failure.seed))).collect(),
            scenario: self.clone(),
            additions,
            name: check.campaign.loaded.name,
            notices: check.notices,
            expectations: check.campaign.expectations,
            seeds,
        })
    }

    /// Judges the seeds in their order, until `failing_max` of them have failed.
    fn judge_seeds(
        &self,
        check: &check::Check<'_>,
        simulate: &Simulator<'_>,
        additions: Additions,
        failing_max: u64,
        distribute: &mut Distribute<'_>,
    ) -> Result<check::Seeds, Error> {
        let host = &*self.host;
        let (first, last) = check.campaign.seeds;
        let all = Vec::from_iter(first..=last);
        let total = last - first + 1;
        host.progress(Progress::Seeds { done: 0, total, failing: 0, lines: None });
        // A panic before or after the simulation also counts as a failure of that seed.
        let judge = |seed: &u64| match host.guarded(|| Ok(check.seen(*seed, simulate)?)) {
            Ok(runs) => runs,
            Err(abort) => Ok(vec![SeedResult::failed(*seed, 0, String::new(), why(abort))]),
        };

        let mut seeds = check::Seeds::default();
        let mut early = BTreeMap::new();
        // `Err(None)` ends the work without an error.
        let take = &mut |at: usize, runs: Result<Vec<SeedResult>, String>| {
            early.insert(at as u64, runs);
            while let Some(runs) = early.remove(&seeds.count()) {
                if host.is_stopped() {
                    return Err(Some(self.interrupted(&seeds, last, additions)));
                }
                let has_failed = seeds.add(runs.map_err(|reason| self.error(reason))?);
                let lines = has_failed.then(|| report::lines_of_last(&seeds, &self.repeat(additions, seeds.last_seed)));
                let done = seeds.count();
                let failing = seeds.failing();
                host.progress(Progress::Seeds { done, total, failing, lines: lines.as_deref() });
                if failing >= failing_max {
                    return Err(None);
                }
            }
            Ok(())
        };

        match distribute(SeedWork { campaign: &check.campaign, seeds: &all, judge: &judge, take }) {
            Err(Some(error)) => Err(error),
            Ok(()) | Err(None) => Ok(seeds),
        }
    }

    /// Tells the host what the seeds so far have shown.
    fn interrupted(&self, seeds: &check::Seeds, last: u64, additions: Additions) -> Error {
        if seeds.count() > 0 {
            self.host.say(&report::so_far(seeds, last, &|seed| self.repeat(additions, seed)));
        }
        Error::interrupted()
    }

    fn repeat(&self, additions: Additions, seed: u64) -> String {
        self.source.policies().command(&command::of_seed(self.argument(), additions, &self.set, seed))
    }
}

fn why(abort: Abort) -> String {
    if let Abort::Panic(why) = abort { why } else { "stopped".into() }
}

impl Check {
    /// The overall verdict.
    pub fn status(&self) -> Status {
        self.outcome.verdict
    }

    /// What to know about the scenario before believing the result.
    pub fn notices(&self) -> &[String] {
        &self.notices
    }

    /// The number of seeds that were checked.
    pub fn seed_count(&self) -> u64 {
        self.seeds.count()
    }

    /// The failing runs, in the order of their seeds.
    pub fn failing(&self) -> Vec<FailingRun> {
        let failing = self.seeds.failures.iter().map(|failure| FailingRun {
            seed: failure.seed,
            violated: failure.broken[0].what.clone(),
            example: failure.broken[0].example.clone(),
            command: self.scenario.repeat(self.additions, failure.seed),
        });
        failing.collect()
    }

    /// The anomalies that clients suffered, such as lost writes, by kind and then by setting. A harm changes the
    /// [`status`](Check::status) only if an expectation forbids that harm. The list is empty for the built-in profile,
    /// which draws a different cluster for each seed.
    pub fn harms(&self) -> &[CheckHarm] {
        &self.harms
    }

    /// The coverage points (rare states) that no run reached, although the built-in profile must reach them within the
    /// number of seeds checked.
    pub fn missed_coverage_points(&self) -> Vec<Listing> {
        let marks = self.outcome.coverage_broken().iter();
        marks.map(|mark| Listing { name: mark.name().into(), about: mark.about().into() }).collect()
    }

    /// The number of events in all runs.
    pub fn event_count(&self) -> u64 {
        self.seeds.work().0
    }

    /// The virtual time of all runs, in milliseconds.
    pub fn simulated_ms(&self) -> f64 {
        self.seeds.work().1
    }

    /// The summary that the command line prints: the verdict, the harms, and the faults that were tried.
    pub fn text(&self) -> String {
        self.shown(|report| report.text())
    }

    /// The summary of the check with the table of properties, as `--details` prints it.
    pub fn details(&self) -> String {
        self.shown(|report| report.details())
    }

    /// The whole result as JSON, including the faults and settings that each failing seed drew.
    pub fn json(&self) -> String {
        let about = |seed| (self.scenario.repeat(self.additions, seed), self.drawn[&seed].clone());
        let mut json = report::json(&self.seeds, &self.name, &self.outcome, &self.notices, about);
        self.shown(|report| report.add_survey(&mut json));
        pretty(&json)
    }

    /// JUnit XML for CI systems, with a test case for each property and expectation.
    pub fn junit(&self) -> String {
        self.shown(ci::check::suite).xml()
    }

    /// Markdown for a pull request, with the verdict first.
    pub fn markdown(&self) -> String {
        self.shown(ci::check::markdown)
    }

    /// JUnit XML for a check that could not be carried out. A CI system would ignore an empty report.
    pub fn junit_of_error(scenario: &str, reason: &str) -> String {
        ci::junit_of_error(scenario, "check", reason)
    }

    pub(crate) fn shown<T>(&self, show: impl FnOnce(&Report<'_>) -> T) -> T {
        show(&Report {
            name: &self.name,
            is_built_in: self.is_built_in,
            has_added_faults: self.has_added_faults,
            has_sample: self.has_sample,
            seeds: &self.seeds,
            outcome: &self.outcome,
            expectations: &self.expectations,
            harms: &self.harms,
            explanation: self.explanation.as_ref(),
            experiment_runs: self.experiment_runs,
            untried: &self.untried,
            own_expectations: self.own_expectations,
            shrink: &|failure, violation| self.shrink_command(failure, violation),
            test: &|failure, violation| self.test_command(failure, violation),
            replay: &|seed| self.scenario.repeat(self.additions, seed),
        })
    }
}
