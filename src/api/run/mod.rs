//! Simulates a single run and exposes its results.

pub(super) mod playback;
pub(super) mod replay;
pub(super) mod trace;

use std::fmt;
use std::io::Write;
use std::ops::Deref;

use dynamo_sim_campaign::Campaign;
use dynamo_sim_campaign::aggregate::{Aggregate, Record};
use dynamo_sim_campaign::runs::{RunResult, RunSummary};
use dynamo_sim_core::cluster::{Observer, RunConfig};
use dynamo_sim_results::{Provenance, SingleRun, ongoing, tables};

use super::host::Abort;
use super::sweep::stored_extras::StoredExtras;
use super::{Destination, Error, History, HistoryFormat, Plan, Results, Scenario};
use crate::history::log::HistoryLog;

pub(super) const HISTORY_FILE: &str = "history.jsonl";

/// A finished run. Dereferences to its [`Results`].
///
/// # Examples
///
/// ```
/// use dynamo_sim::{Scenario, Status};
///
/// let scenario = Scenario::from_text(r#"{
///   "version": 2, "duration": "1s", "cluster": { "nodes": 3 }, "clients": [{ "rate": "100/s" }],
///   "expect": [{ "metric": "get.success", "at_least": 0.9 }]
/// }"#)?;
/// let run = scenario.seed(7).run()?;
///
/// assert_eq!(run.seed(), 7);
/// assert_eq!(run.metric("get.success"), Some(1.0));
/// assert_eq!(run.status(), Status::Passed);
/// # Ok::<(), dynamo_sim::Error>(())
/// ```
pub struct Run {
    results: Results,
    simulation: Box<Simulation>,
    run: Box<RunResult>,
}

impl Scenario {
    /// Simulates the scenario's single run in memory. See [`Run`] for an example.
    ///
    /// # Errors
    ///
    /// - Any error of [`validate`](crate::Scenario::validate).
    /// - [`Error::Input`] if the scenario has several runs. Use [`seed`](Scenario::seed) to pick one, or
    ///   [`sweep`](Scenario::sweep) to simulate all.
    /// - [`Error::Interrupted`] if the host cancels the work.
    /// - [`Error::Bug`] if the simulator or a policy panics.
    pub fn run(&self) -> Result<Run, Error> {
        self.validate()?.run()
    }
}

impl Plan {
    /// Simulates the plan's single run in memory, like [`Scenario::run`].
    ///
    /// # Errors
    ///
    /// - [`Error::Input`] if the plan has several runs.
    /// - [`Error::Interrupted`] if the host cancels the work.
    /// - [`Error::Bug`] if the simulator or a policy panics.
    pub fn run(&self) -> Result<Run, Error> {
        let simulation = Simulation::from_plan(self)?;
        let (run, history) = simulation.run(simulation.has_history().then(Vec::new))?;
        let single = simulation.evaluate(&run);
        let mut files = single.files();
        files.extend(history.map(|history| (HISTORY_FILE, history.expect("memory can be written"))));
        let results = self.results(files, &single.kept.digests())?;
        Ok(Run { results, simulation: Box::new(simulation), run: Box::new(run) })
    }

    /// Simulates the plan's single run and writes its results to a directory, which is checked before the run starts. A
    /// history is streamed to disk during the run.
    ///
    /// # Errors
    ///
    /// - Any error of [`run`](Plan::run).
    /// - [`Error::Input`] if the destination requests a long table, or if the results would overwrite the scenario or a
    ///   file that it needs.
    /// - [`Error::Output`] if the directory cannot be written, is locked by another process, or has content that may
    ///   not be replaced.
    pub fn run_into(&self, destination: impl Into<Destination>) -> Result<Run, Error> {
        let destination = destination.into();
        let extras = StoredExtras::read(self, &destination);
        let plan = self.with_extras(&extras).history(self.scenario.history || extras.has_history);
        let simulation = Simulation::from_plan(&plan)?;
        destination.reject_long_table()?;
        let provenance = Provenance::from_campaign(&plan.campaign, None);
        let mut directory = self.prepare_directory(&destination, &provenance)?;
        let history = simulation.has_history().then(|| directory.begin(HISTORY_FILE)).transpose()?;
        let (run, history) = simulation.run(history)?;
        history.map(|history| directory.keep(HISTORY_FILE, history)).transpose()?;
        let single = simulation.evaluate(&run);
        for (name, bytes) in single.files().into_iter().filter(|(name, _)| *name != "scenario.json") {
            directory.write(name, &bytes)?;
        }
        ongoing::close(&mut directory, &self.campaign, &self.scenario.set, None, &single.kept.digests())?;
        let results = Results::open_written(&destination.path)?;
        Ok(Run { results, simulation: Box::new(simulation), run: Box::new(run) })
    }
}

/// The single run of a plan, ready to be simulated.
struct Simulation {
    plan: Plan,
    /// The plan's campaign, extended to check all properties, including those that the scenario does not expect.
    campaign: Campaign,
    config: RunConfig,
}

impl Simulation {
    fn from_plan(plan: &Plan) -> Result<Simulation, Error> {
        if !plan.campaign.is_single() {
            let runs = plan.run_count();
            return Err(plan.scenario.input_error(format!(
                "expected a single run, got {runs}; use `sweep` to simulate them all, or `seed` to select one"
            )));
        }
        plan.check_user_metrics()?;
        let campaign = Campaign::clone(&plan.campaign).with_all_properties();
        let (config, _) = campaign.config(0, campaign.seeds.0).map_err(|reason| plan.scenario.input_error(reason))?;
        Ok(Simulation { plan: plan.clone(), campaign, config })
    }

    fn has_history(&self) -> bool {
        self.plan.scenario.history || self.config.measure.history
    }

    /// Simulates the run. Returns its result, and the writer that received its history.
    fn run<W: Write>(&self, history: Option<W>) -> Result<(RunResult, Option<std::io::Result<W>>), Error> {
        let Campaign { loaded, checks, seeds: (seed, _), .. } = &self.campaign;
        let host = &*self.plan.scenario.host;
        let setting = loaded.settings[0].number;
        let mut log = history.map(|out| HistoryLog::new(&self.config, out));
        let mut recorder = self.plan.operation_recorder(&self.config);
        let mut observers: Vec<&mut dyn Observer> = Vec::new();
        observers.extend(log.as_mut().map(|log| log as &mut dyn Observer));
        observers.extend(recorder.as_mut().map(|recorder| recorder as &mut dyn Observer));
        let mut run = match host.simulate_observed(&self.config, setting, checks, true, observers) {
            Ok(run) => run,
            Err(Abort::Stopped) => return Err(Error::interrupted()),
            Err(Abort::Panic(message)) => {
                return Err(Error::Bug(
                    self.plan.panic_message(&RunSummary::failed(setting, *seed, checks, message)).unwrap_or_default(),
                ));
            }
        };
        self.plan.evaluate_user_metrics(recorder, &mut run, host)?;
        self.campaign.add_caveat_to_steps(run.seed, &mut run.end);
        Ok((run, log.map(HistoryLog::finish)))
    }

    fn evaluate<'a>(&'a self, run: &'a RunResult) -> SingleRun<'a> {
        SingleRun::new(&self.campaign, &self.plan.notices, &self.config, run)
    }
}

impl Run {
    /// Returns the seed of the run.
    pub fn seed(&self) -> u64 {
        self.run.seed
    }

    /// Returns the hash of the run's events. Equal digests mean equal events.
    pub fn digest(&self) -> u128 {
        self.run.end.digest
    }

    /// Returns the value of a metric, or of any other stored [`Query`](crate::Query). Use [`Results::values`] to find
    /// out why a value is missing.
    pub fn metric(&self, name: &str) -> Option<f64> {
        if name.contains(' ') { self.values(name).ok()?.first()?.value } else { self.settings()[0].metric(name) }
    }

    /// Returns the history of the run's operations.
    ///
    /// # Errors
    ///
    /// - [`Error::Stored`] if neither [`Scenario::history`] nor the field `measure.history` enabled recording, or if
    ///   the file has changed.
    /// - [`Error::Input`] if the history is too large to read.
    pub fn history(&self) -> Result<History, Error> {
        History::from_bytes(HISTORY_FILE, self.file(HISTORY_FILE)?, Some(HistoryFormat::Jsonl))
    }

    /// Returns the run as CSV: the header and one row of `runs.csv`.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Stored`] if the table cannot be built.
    pub fn csv(&self) -> Result<Vec<u8>, Error> {
        let single = self.simulation.evaluate(&self.run);
        let mut aggregate = Aggregate::default();
        let mut table = Vec::new();
        aggregate.insert(Record::from_run(single.config, &self.run));
        tables::runs(&single.campaign.loaded, &aggregate, &single.kept, &single.judgements, &mut table)
            .map_err(Error::stored)?;
        Ok(table)
    }

    /// Returns the summary of the run as the command line prints it, `width` columns wide, with ANSI styles.
    #[cfg(feature = "cli")]
    pub fn text(&self, width: usize) -> String {
        self.results.text(width)
    }
}

#[cfg(feature = "cli")]
impl Run {
    pub(super) fn into_results(self) -> Results {
        self.results
    }
}

impl Deref for Run {
    type Target = Results;

    fn deref(&self) -> &Results {
        &self.results
    }
}

impl fmt::Debug for Run {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.results.fmt(f)
    }
}
