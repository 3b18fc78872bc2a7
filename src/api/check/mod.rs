//! Checks properties over many seeds with random faults.
//!
//! Seeds run in parallel but are evaluated in order, so the result does not depend on the number of threads.

pub(super) mod causes;
pub(super) mod counterexample_files;
pub(super) mod distributed;
pub(super) mod exhaustive;
pub(super) mod seed_scenario;

use std::cell::LazyCell;
use std::collections::BTreeMap;
use std::sync::Arc;

use distributed::{Distributor, SeedWork};
use dynamo_sim_campaign::runs::{Checks, NoticeKinds};
use dynamo_sim_campaign::verdicts::is_sampled;
use dynamo_sim_core::check::Expectation;
use dynamo_sim_core::cluster::{Notice, RunConfig, texts};
use dynamo_sim_core::kernel::Span;
use dynamo_sim_data::{InputError, pretty};
use dynamo_sim_results::command;
use dynamo_sim_scenario::Node;
use dynamo_sim_scenario::generate::{Additions, PinnedField, Swarm};
use dynamo_sim_search::check::{CheckHarm, Depth, Judge, Outcome, SEEDS, SeedResult, Simulator, Trial, UntriedFault};
use dynamo_sim_search::{Diagnosis, check};
use dynamo_sim_view::check::{MAX_SHOWN_VIOLATIONS, Report, price};
use dynamo_sim_view::{check_format as report, ci};

use super::host::Abort;
use super::{Error, Listing, Progress, Scenario, Status};

/// Options for [`Scenario::check_with`].
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct CheckOptions {
    /// Runs the scenario unchanged, without random faults or a random configuration.
    pub as_is: bool,
    /// Stops after this many failing seeds.
    pub fail_fast: Option<u64>,
    /// Whether the caller shows the notices itself, in which case they are not sent to the host before the result.
    pub(crate) defers_notices: bool,
    /// Whether the caller shows only [`Check::text`], so that causes which it omits need not be found.
    pub(crate) is_summary_only: bool,
}

/// The result of checking properties over many seeds.
///
/// # Examples
///
/// ```
/// use dynamo_sim::Scenario;
///
/// let scenario = Scenario::from_text(r#"{
///   "version": 2, "duration": "2s", "cluster": { "nodes": 5, "versioning": "dotted" },
///   "clients": [{ "name": "users", "rate": "100/s" }]
/// }"#)?;
///
/// // Without expectations, the properties that the configuration guarantees are checked.
/// let check = scenario.seeds(1..=3).check()?;
/// assert_eq!(check.seed_count(), 3);
/// assert!(check.failing().is_empty());
/// # Ok::<(), dynamo_sim::Error>(())
/// ```
pub struct Check {
    pub(super) scenario: Scenario,
    pub(super) additions: Additions,
    pub(super) name: String,
    notices: Vec<Notice>,
    /// The messages of `notices`, which the public API returns by reference.
    notice_texts: Vec<String>,
    pub(super) expectations: Vec<Expectation>,
    seeds: check::Seeds,
    outcome: Outcome,
    pub(super) is_built_in: bool,
    has_added_faults: bool,
    has_only_own_faults: bool,
    pinned_fields: Vec<PinnedField>,
    has_sample: bool,
    longer_settle: Option<Span>,
    harms: Vec<CheckHarm>,
    diagnoses: Vec<Option<Diagnosis>>,
    experiment_runs: u64,
    pub(super) own_expectation_count: usize,
    untried_faults: Vec<UntriedFault>,
    unguaranteed: Vec<(String, &'static str)>,
    /// The random faults and configuration of each failing seed, as paths and values.
    random_overrides: BTreeMap<u64, Vec<(String, Node)>>,
}

/// What a check finds out by repeating some of its runs.
struct Causes {
    harms: Vec<CheckHarm>,
    diagnoses: Vec<Option<Diagnosis>>,
    experiment_runs: u64,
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
    /// Searches for seeds that violate a property, by default among seeds 1 to 1000. Each seed gets its own random
    /// faults, unless the scenario has other faults and no `chaos`. A violation or a panic is reported in the
    /// [`Check`], not as an error.
    ///
    /// # Errors
    ///
    /// - [`Error::Scenario`] if the scenario is invalid.
    /// - [`Error::Memory`] if a run would exceed [`max_memory`](crate::Scenario::max_memory).
    /// - [`Error::Input`] if there are no seeds or too many runs, if a [`setting`](Scenario::setting) is selected, or
    ///   if a seed gives no valid run.
    /// - [`Error::Interrupted`] if the host cancels the work.
    pub fn check(&self) -> Result<Check, Error> {
        self.check_with(&CheckOptions::default())
    }

    /// Like [`check`](Scenario::check), with options.
    ///
    /// # Errors
    ///
    /// See [`check`](Scenario::check).
    pub fn check_with(&self, options: &CheckOptions) -> Result<Check, Error> {
        self.run_check(options, &mut |work| self.host.for_each(work.seeds, work.evaluate, work.on_result))
    }

    pub(super) fn run_check(&self, options: &CheckOptions, distribute: &mut Distributor<'_>) -> Result<Check, Error> {
        self.reject_setting_selection()?;
        let additions = if options.as_is { Additions::Expectation } else { Additions::Chaos };
        let swarm = Swarm::read(self.loader(), &self.set, additions)?;
        let (first, last) = self.seed_bounds(swarm.own_seed())?.unwrap_or(SEEDS);
        let loaded = self.check_memory_limit(swarm.loaded(first)?)?;
        // The built-in profile generates a different cluster for each seed, so summed harms would describe no real
        // cluster.
        let is_built_in = swarm.is_built_in();
        let has_added_faults = swarm.has_added_chaos();
        let has_only_own_faults = swarm.has_only_own_faults();
        let pinned_fields = swarm.pinned_fields();
        let mut check =
            check::Check::from_swarm(swarm, loaded, (first, last)).map_err(|reason| self.input_error(reason))?;
        check.campaign.options.left_out.clone_from(&self.omissions);
        let host = &*self.host;
        if !options.defers_notices {
            for notice in &check.notices {
                host.notify(&format!("{}: note: {}", self.cli_argument(), notice.text));
            }
        }

        let simulate = |config: &RunConfig, setting, checks: &Arc<Checks>| {
            host.simulate(config, setting, checks, !is_built_in, None).map_err(abort_message)
        };
        let max_failing = options.fail_fast.unwrap_or(u64::MAX).max(1);
        let seeds = self.evaluate_seeds(&check, &simulate, additions, max_failing, distribute)?;

        let command = |seed| {
            self.loader().policies().rewrite_command(&command::check_command(
                self.cli_argument(),
                additions,
                &self.set,
                seed,
            ))
        };
        let harms = seeds.survey.as_ref().map_or_else(Vec::new, |survey| survey.harms(&command));
        let Causes { harms, diagnoses, experiment_runs } = self.find_causes(&check, &seeds, harms, options);
        if host.is_stopped() {
            return Err(self.report_interrupted_check(&seeds, last, additions));
        }
        Ok(Check {
            is_built_in,
            has_added_faults,
            has_only_own_faults,
            pinned_fields,
            has_sample: check.campaign.loaded.settings.iter().any(|setting| is_sampled(&setting.spec)),
            longer_settle: (check.campaign.loaded.settings.iter())
                .filter_map(|setting| setting.spec.conclusive_settle().filter(|&settle| settle > setting.spec.settle))
                .max(),
            harms,
            diagnoses,
            experiment_runs,
            own_expectation_count: check.user_expectation_count(),
            untried_faults: check.untried_faults(&seeds),
            unguaranteed: check.unguaranteed(),
            outcome: check.finish(&seeds),
            random_overrides: seeds.failures.iter().map(|failure| (failure.seed, check.drawn(failure.seed))).collect(),
            scenario: self.clone(),
            additions,
            name: check.campaign.loaded.name,
            notice_texts: texts(&check.notices),
            notices: check.notices,
            expectations: check.campaign.expectations,
            seeds,
        })
    }

    /// Diagnoses the violations that the summary shows, and adds causes and fixes to `harms`.
    fn find_causes(
        &self,
        check: &check::Check<'_>,
        seeds: &check::Seeds,
        harms: Vec<CheckHarm>,
        options: &CheckOptions,
    ) -> Causes {
        let host = &*self.host;
        let run_trials = |trials: &[Trial], done, budget| {
            host.progress(Progress::Experiments { done, budget });
            let changed = check.changed_scenarios(trials);
            host.map(trials, |trial| {
                let simulate = |config: &RunConfig, setting, checks: &Arc<Checks>| {
                    host.simulate(config, setting, checks, trial.needs_measurements(), None).map_err(abort_message)
                };
                host.catch_unless_stopped(|| check.run_trial(trial, &changed, &simulate)).ok().flatten()
            })
        };
        let judge = Judge::new(check, seeds, &run_trials, price);
        let explain = |depth| {
            let mut harms = harms.clone();
            // A summary of a pass, or with a diagnosis, shows no other cause.
            if depth == Depth::CauseAndFix {
                causes::explain_stale_reads(host, check, &mut harms);
            }
            let runs = check.explain(seeds, &mut harms, depth, &run_trials, &judge);
            (harms, runs)
        };
        let explained = LazyCell::new(|| explain(Depth::CauseAndFix));
        let mut diagnoses = Vec::new();
        for (_, runs) in seeds.violations().iter().take(if check.is_built_in() { 0 } else { MAX_SHOWN_VIOLATIONS }) {
            let diagnose = || causes::diagnose_violation(self, check, runs, &judge, &|| &explained.0);
            diagnoses.push(host.catch_unless_stopped(diagnose).ok().flatten());
        }
        let is_diagnosis_enough =
            options.is_summary_only && check.user_expectation_count() > 0 && diagnoses.iter().all(Option::is_some);
        let (harms, runs) = if is_diagnosis_enough { explain(Depth::NeedForFaults) } else { explained.clone() };
        Causes { harms, diagnoses, experiment_runs: runs + judge.runs() }
    }

    /// Evaluates the seeds in order, until `max_failing` of them have failed.
    fn evaluate_seeds(
        &self,
        check: &check::Check<'_>,
        simulate: &Simulator<'_>,
        additions: Additions,
        max_failing: u64,
        distribute: &mut Distributor<'_>,
    ) -> Result<check::Seeds, Error> {
        let host = &*self.host;
        let (first, last) = check.campaign.seeds;
        let all_seeds = Vec::from_iter(first..=last);
        let total = last - first + 1;
        host.progress(Progress::Seeds { done: 0, total, failing: 0, lines: None });
        // A panic before or after the simulation also counts as a failure of that seed.
        let guard = |seed: u64, work: &dyn Fn() -> Result<Vec<SeedResult>, InputError>| {
            let runs = host.catch_unless_stopped(|| Ok(work()?));
            runs.unwrap_or_else(|abort| Ok(vec![SeedResult::failed(seed, 0, String::new(), abort_message(abort))]))
        };
        let evaluate = |seed: &u64| guard(*seed, &|| check.check_seed(*seed, simulate));

        let mut seeds = check::Seeds::default();
        let mut out_of_order = BTreeMap::new();
        // `Err(None)` ends the work without an error.
        let on_result = &mut |index: usize, runs: Result<Vec<SeedResult>, String>| {
            out_of_order.insert(index as u64, runs);
            while let Some(mut runs) = out_of_order.remove(&seeds.count()) {
                if runs.as_ref().is_ok_and(|runs| seeds.needs_audit(runs)) {
                    let seed = first + seeds.count();
                    runs = guard(seed, &|| check.audit_seed(seed, simulate));
                }
                if host.is_stopped() {
                    return Err(Some(self.report_interrupted_check(&seeds, last, additions)));
                }
                let has_failed = seeds.add(runs.map_err(|reason| self.input_error(reason))?);
                let lines =
                    has_failed.then(|| report::lines_of_last(&seeds, &self.repeat_command(additions, seeds.last_seed)));
                let done = seeds.count();
                let failing = seeds.failing();
                host.progress(Progress::Seeds { done, total, failing, lines: lines.as_deref() });
                if failing >= max_failing {
                    return Err(None);
                }
            }
            Ok(())
        };

        match distribute(SeedWork { campaign: &check.campaign, seeds: &all_seeds, evaluate: &evaluate, on_result }) {
            Err(Some(error)) => Err(error),
            Ok(()) | Err(None) => Ok(seeds),
        }
    }

    /// Sends the findings so far to the host, and returns the error for a cancelled check.
    fn report_interrupted_check(&self, seeds: &check::Seeds, last: u64, additions: Additions) -> Error {
        if seeds.count() > 0 {
            self.host.notify(&report::interrupted_summary(seeds, last, &|seed| self.repeat_command(additions, seed)));
        }
        Error::interrupted()
    }

    fn repeat_command(&self, additions: Additions, seed: u64) -> String {
        self.loader().policies().rewrite_command(&command::of_seed(self.cli_argument(), additions, &self.set, seed))
    }
}

fn abort_message(abort: Abort) -> String {
    if let Abort::Panic(message) = abort { message } else { "stopped".into() }
}

impl Check {
    /// Returns the overall verdict.
    pub fn status(&self) -> Status {
        self.outcome.verdict
    }

    /// Returns caveats about the scenario that affect how far the result can be trusted.
    pub fn notices(&self) -> &[String] {
        &self.notice_texts
    }

    /// Returns the notices that [`text`](Check::text) does not cover. After a pass, it says what is not guaranteed.
    #[cfg(feature = "cli")]
    pub(crate) fn notices_beside_text(&self) -> Vec<String> {
        let is_covered = |notice: &Notice| {
            self.status() == Status::Passed && notice.kind == dynamo_sim_core::cluster::NoticeKind::Unguaranteed
        };
        self.notices.iter().filter(|notice| !is_covered(notice)).map(|notice| notice.text.clone()).collect()
    }

    /// Returns the number of seeds that were checked.
    pub fn seed_count(&self) -> u64 {
        self.seeds.count()
    }

    /// Returns the failing runs, in the order of their seeds.
    pub fn failing(&self) -> Vec<FailingRun> {
        let failing = self.seeds.failures.iter().map(|failure| FailingRun {
            seed: failure.seed,
            violated: failure.violations[0].what.clone(),
            example: failure.violations[0].example.clone(),
            command: self.scenario.repeat_command(self.additions, failure.seed),
        });
        failing.collect()
    }

    /// Returns the anomalies that clients suffered, such as lost writes, by kind and then by setting. A harm changes
    /// the [`status`](Check::status) only if an expectation forbids that harm. The list is empty for the built-in
    /// profile, which generates a different cluster for each seed.
    pub fn harms(&self) -> &[CheckHarm] {
        &self.harms
    }

    /// Returns the coverage points (rare states) that should have been reached, but were not. The built-in profile is
    /// required to reach each point within a certain number of seeds.
    pub fn missed_coverage_points(&self) -> Vec<Listing> {
        let points = self.outcome.coverage_broken().iter();
        points.map(|point| Listing { name: point.name().into(), about: point.about().into() }).collect()
    }

    /// Returns the number of events in all runs.
    pub fn event_count(&self) -> u64 {
        self.seeds.work().0
    }

    /// Returns the total virtual time of all runs, in milliseconds.
    pub fn simulated_ms(&self) -> f64 {
        self.seeds.work().1
    }

    /// Returns the summary that the command line prints: the verdict, the harms, and the faults that were tried.
    pub fn text(&self) -> String {
        self.with_report(|report| report.text())
    }

    /// Returns the summary of the check with the table of properties, as `--details` prints it.
    pub fn details(&self) -> String {
        self.with_report(|report| report.details())
    }

    /// Returns the whole result as JSON, including the random faults and configuration of each failing seed.
    pub fn json(&self) -> String {
        let describe_seed =
            |seed| (self.scenario.repeat_command(self.additions, seed), self.random_overrides[&seed].clone());
        let mut kinds = NoticeKinds::default();
        let notices = kinds.record_all(self.notices.iter().chain(&self.outcome.doubts).cloned());
        let mut json = report::json(&self.seeds, &self.name, &self.outcome, &notices, describe_seed);
        json["notice_kinds"] = serde_json::json!(kinds);
        self.with_report(|report| report.add_survey(&mut json));
        pretty(&json)
    }

    /// Returns a JUnit XML report for CI systems, with a test case for each property and expectation.
    pub fn junit(&self) -> String {
        self.with_report(ci::check::suite).to_xml()
    }

    /// Returns a Markdown report for a pull request, with the verdict first.
    pub fn markdown(&self) -> String {
        self.with_report(ci::check::markdown)
    }

    /// Returns a JUnit XML report for a check that could not be run, since a CI system would ignore an empty report.
    pub fn junit_of_error(scenario: &str, reason: &str) -> String {
        ci::junit_error_report(scenario, "check", reason)
    }

    pub(crate) fn with_report<T>(&self, render: impl FnOnce(&Report<'_>) -> T) -> T {
        render(&Report {
            name: &self.name,
            is_built_in: self.is_built_in,
            has_added_faults: self.has_added_faults,
            has_only_own_faults: self.has_only_own_faults,
            pinned_fields: &self.pinned_fields,
            has_sample: self.has_sample,
            longer_settle: self.longer_settle,
            seeds: &self.seeds,
            outcome: &self.outcome,
            expectations: &self.expectations,
            harms: &self.harms,
            diagnoses: &self.diagnoses,
            experiment_runs: self.experiment_runs,
            untried_faults: &self.untried_faults,
            unguaranteed: &self.unguaranteed,
            user_expectation_count: self.own_expectation_count,
            shrink: &|failure, violation| self.shrink_command(failure, violation),
            test: &|failure, violation| self.test_command(failure, violation),
            replay: &|seed| self.scenario.repeat_command(self.additions, seed),
        })
    }
}
