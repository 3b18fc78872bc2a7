//! The exhaustive check, which runs every small execution on a scenario's cluster to find the fewest faults that
//! violate each property.

use dynamo_sim_campaign::Campaign;
use dynamo_sim_data::{InputError, pretty};
use dynamo_sim_scenario::generate::{Additions, PinnedField, Swarm};
use dynamo_sim_scenario::sweep::axis_labels;
use dynamo_sim_scenario::{NameTable, Setting};
use dynamo_sim_search::exhaustive::{Goal, GoalOutcome, GoalSelection, Limits, Scope, Search, SearchOutcome};
use dynamo_sim_view::ci;
use dynamo_sim_view::exhaustive::Report;
pub use dynamo_sim_view::exhaustive::StoryFinding;

use crate::api::host::Abort;
use crate::api::{Error, Progress, Scenario, Status};

/// Options for [`Scenario::check_exhaustively_with`].
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct ExhaustiveOptions {
    /// The maximum number of faults in an execution; by default 3.
    pub faults: u32,
    /// The maximum number of executions per setting; by default 200,000. A search that needs more is inconclusive.
    pub budget: u64,
    /// Ends the search once this many findings fail the check. The unfinished findings are inconclusive.
    pub fail_fast: Option<u64>,
}

impl Default for ExhaustiveOptions {
    fn default() -> ExhaustiveOptions {
        ExhaustiveOptions { faults: 3, budget: 200_000, fail_fast: None }
    }
}

/// The result of running every small execution. Names in this API call such an execution a *story*.
///
/// # Examples
///
/// ```
/// use dynamo_sim::{ExhaustiveOptions, Scenario};
///
/// let scenario = Scenario::from_text(r#"{
///   "version": 2, "duration": "10s", "chaos": ["wipe"],
///   "cluster": { "nodes": 3, "replication": { "n": 2, "r": 2, "w": 2, "quorum": "strict" } },
///   "clients": [{ "arrival": "closed", "mix": { "get": 1, "put": 1 } }],
///   "expect": ["no_lost_acknowledged_writes"]
/// }"#)?;
/// let mut options = ExhaustiveOptions::default();
/// options.faults = 2;
/// let check = scenario.check_exhaustively_with(&options)?;
///
/// // A write on two replicas is lost only if both disks are wiped.
/// assert_eq!(check.findings()[0].faults, Some(2));
/// # Ok::<(), dynamo_sim::Error>(())
/// ```
#[doc(alias = "ModelCheck")]
pub struct ExhaustiveCheck {
    pub(in crate::api) scenario: Scenario,
    pub(crate) report: Report,
}

impl Scenario {
    /// Runs every execution of a few operations on one key with up to three faults, of the kinds that the scenario's
    /// `chaos` enables. See [`ExhaustiveCheck`] for an example.
    ///
    /// # Errors
    ///
    /// - [`Error::Scenario`] if the scenario is invalid.
    /// - [`Error::Input`] if the scenario is the built-in profile, if seeds or a setting were selected, or if no
    ///   executions can be built for a setting.
    /// - [`Error::Interrupted`] if the host cancels the work.
    /// - [`Error::Bug`] if the simulator or a policy panics.
    pub fn check_exhaustively(&self) -> Result<ExhaustiveCheck, Error> {
        self.check_exhaustively_with(&ExhaustiveOptions::default())
    }

    /// Like [`check_exhaustively`](Scenario::check_exhaustively), with options.
    ///
    /// # Errors
    ///
    /// See [`check_exhaustively`](Scenario::check_exhaustively).
    pub fn check_exhaustively_with(&self, options: &ExhaustiveOptions) -> Result<ExhaustiveCheck, Error> {
        let check = self.check_exhaustively_until_stopped(options)?;
        if check.report.is_interrupted {
            self.host.notify(check.text().trim_end());
            return Err(Error::interrupted());
        }
        Ok(check)
    }

    /// Runs the search. If the host cancels it, returns the findings for the settings and numbers of faults that had
    /// been fully searched.
    pub(crate) fn check_exhaustively_until_stopped(
        &self,
        options: &ExhaustiveOptions,
    ) -> Result<ExhaustiveCheck, Error> {
        self.reject_setting_selection()?;
        let swarm = Swarm::read(self.loader(), &self.set, Additions::Chaos)?;
        if swarm.is_built_in() {
            return Err(self.input_error(
                "an exhaustive check requires a scenario file; without one, `check` generates random clusters, \
                 which cannot be searched exhaustively"
                    .into(),
            ));
        } else if self.seeds.is_some() {
            return Err(self.input_error("an exhaustive check uses no randomness, so it does not accept seeds".into()));
        }
        let seed = swarm.own_seed();
        let limits = Limits { faults: options.faults, executions: options.budget };
        let draft = swarm.base_draft()?;
        let campaign = Campaign::without_nines(draft.understand()?, Some((seed, seed)))
            .map_err(|reason| self.input_error(reason))?;
        let mut report = Report::new(&campaign.loaded, limits);
        report.pinned_fields = swarm.pinned_fields().into_iter().filter(PinnedField::excludes_fault_kind).collect();
        let max_failures = options.fail_fast.unwrap_or(u64::MAX).max(1);
        let mut drafts = draft.combinations();
        for setting in &campaign.loaded.settings {
            let (_, draft) =
                drafts.find(|(values, _)| *values == axis_labels(&setting.values)).expect("settings keep their order");
            let new_scope = |selection: GoalSelection<'_>| {
                Scope::new(&campaign, &swarm, (setting, draft.clone()), self.loader(), selection)
                    .map_err(|reason| self.input_error(reason.into()))
            };
            let position = (setting.number as usize, campaign.loaded.settings.len());
            let mut searches = Vec::new();
            if swarm.lost_disk_expectations().is_empty() || limits.faults == 0 {
                searches.push(vec![new_scope(GoalSelection::All)?]);
            } else {
                let nodes = first_member_of_each_region(setting);
                searches.push(
                    nodes.iter().map(|node| new_scope(GoalSelection::LostDiskOf(node))).collect::<Result<_, _>>()?,
                );
                searches.push(vec![new_scope(GoalSelection::WithoutLostDisk)?]);
                searches.retain(|scopes: &Vec<Scope>| !scopes[0].goals.is_empty());
                if searches.is_empty() {
                    searches.push(vec![new_scope(GoalSelection::All)?]);
                }
            }
            for scopes in &searches {
                self.search_scopes(&mut report, (setting, position), scopes, max_failures)?;
            }
        }

        // If the file expects no property, `check` has appended the expectation `all`. Leave that one out here.
        let file_expectation_count = campaign.expectations.len() - usize::from(swarm.has_added_properties());
        report.finish(&campaign.loaded, &campaign.expectations[..file_expectation_count]);
        Ok(ExhaustiveCheck { scenario: self.clone(), report })
    }

    /// Searches scopes that have the same goals until a goal does not survive, and reports the last search.
    fn search_scopes(
        &self,
        report: &mut Report,
        (setting, position): (&Setting, (usize, usize)),
        scopes: &[Scope],
        max_failures: u64,
    ) -> Result<(), Error> {
        let limits = report.limits;
        for (index, scope) in scopes.iter().enumerate() {
            let announce = |goal: &Goal, faults: u32| {
                self.host.progress(Progress::Counterexample { line: &report.violation_message(setting, goal, faults) });
            };
            let mut search = Search::new(scope, limits);
            search.failures_left = max_failures.saturating_sub(report.failure_count());
            search.on_failure = &announce;
            let outcome = self.search_executions(search, limits, position)?;

            let has_survived =
                |found: &GoalOutcome| matches!(found, GoalOutcome::Survived(faults) if *faults == Some(limits.faults));
            if index + 1 < scopes.len() && outcome.outcomes.iter().all(has_survived) {
                report.executions += outcome.executions;
                continue;
            }
            let narrations = scope.goals.iter().zip(&outcome.outcomes).map(|(goal, found)| found.narrate(scope, goal));
            let narrations = narrations.collect::<Result<_, _>>().map_err(|reason| self.input_error(reason.into()))?;
            report.add(setting, scope, outcome, narrations);
            break;
        }
        Ok(())
    }

    fn search_executions(
        &self,
        search: Search<'_>,
        limits: Limits,
        (setting, settings): (usize, usize),
    ) -> Result<SearchOutcome, Error> {
        let host = &*self.host;
        let panic = std::cell::Cell::new(None);
        let outcome = search.run(&|jobs, simulate, (done, faults)| {
            host.progress(Progress::Stories { setting, settings, faults, done, budget: limits.executions });
            let results: Result<Vec<Result<_, InputError>>, Abort> =
                host.map(jobs, |job| host.catch_unless_stopped(|| simulate(job))).into_iter().collect();
            results.map_err(|abort| panic.set(if let Abort::Panic(reason) = abort { Some(reason) } else { None })).ok()
        });
        match panic.take() {
            Some(reason) => Err(Error::from_panic(&reason)),
            None => outcome.map_err(|reason| self.input_error(reason.into())),
        }
    }
}

/// Returns the nodes whose disks a search may lose, one at a time. It tries keys that have such a node in every position.
fn first_member_of_each_region(setting: &Setting) -> Vec<String> {
    let mut members = NameTable::of(&setting.spec).nodes;
    let mut regions = std::collections::BTreeSet::new();
    members.retain(|node| node.member && node.capacity > 0.0 && regions.insert(node.region.clone()));
    members.into_iter().map(|node| node.name).collect()
}

impl ExhaustiveCheck {
    /// Returns the overall verdict.
    pub fn status(&self) -> Status {
        self.report.status()
    }

    /// Returns the finding for each property in each setting.
    pub fn findings(&self) -> &[StoryFinding] {
        &self.report.findings
    }

    /// Returns caveats about the scenario that affect how far the result can be trusted.
    pub fn notices(&self) -> &[String] {
        &self.report.notices
    }

    /// Returns the number of executions that were run.
    pub fn story_count(&self) -> u64 {
        self.report.executions
    }

    /// Returns the summary that the command line prints: the verdict, the fewest faults, and the first counterexamples.
    pub fn text(&self) -> String {
        self.report.text(false)
    }

    /// Returns the summary with every counterexample, as `--details` prints it.
    pub fn details(&self) -> String {
        self.report.text(true)
    }

    /// Returns the whole result as JSON.
    pub fn json(&self) -> String {
        pretty(&self.report.json())
    }

    /// Returns a JUnit XML report for CI systems, with a test case for each property in each setting.
    pub fn junit(&self) -> String {
        ci::exhaustive::suite(&self.report).to_xml()
    }

    /// Returns a Markdown report for a pull request, with the verdict first.
    pub fn markdown(&self) -> String {
        ci::exhaustive::markdown(&self.report)
    }
}
