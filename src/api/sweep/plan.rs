//! The runs of a validated scenario, and the destination of their results.

use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use dynamo_sim_campaign::runs::RunSummary;
use dynamo_sim_campaign::{Campaign, Replication};
use dynamo_sim_core::cluster::{Notice, NoticeKind, texts};
use dynamo_sim_core::protocol::plugin;
#[cfg(feature = "cli")]
use dynamo_sim_results::ReusableRuns;
use dynamo_sim_results::files::is_provisional;
#[cfg(feature = "cli")]
use dynamo_sim_results::folders::{ChosenFolder, FolderRequest, NewRuns, has_matching_journal};
use dynamo_sim_results::folders::{FORCE, FolderWriter, Permission};
use dynamo_sim_results::{DataHashes, Provenance, RunDir};
use dynamo_sim_scenario::sweep::describe;

use crate::api::{Error, Host, OutputError, Scenario};

/// The runs of a validated scenario: each setting with each seed.
///
/// # Examples
///
/// ```
/// use dynamo_sim::Scenario;
///
/// let scenario = Scenario::example("smallest")?.axis("nodes", "cluster.nodes", [3, 6])?;
/// let plan = scenario.seeds(1..=4).validate()?;
///
/// assert_eq!(plan.setting_count(), 2);
/// assert_eq!(plan.seeds(), 1..=4);
/// assert_eq!(plan.run_count(), 2 * 4);
/// # Ok::<(), dynamo_sim::Error>(())
/// ```
#[derive(Clone, Debug)]
pub struct Plan {
    pub(in crate::api) scenario: Scenario,
    pub(in crate::api) campaign: Arc<Campaign>,
    pub(in crate::api) notices: Vec<Notice>,
    /// The messages of `notices`, which the public API returns by reference.
    notice_texts: Vec<String>,
    /// N, R and W by setting.
    pub(in crate::api) replication: Vec<Replication>,
}

impl Scenario {
    /// Validates the scenario, its overrides and the first run of each setting, without simulating the runs.
    ///
    /// # Errors
    ///
    /// - [`Error::Scenario`] if the scenario is invalid.
    /// - [`Error::Memory`] if a run would exceed [`max_memory`](crate::Scenario::max_memory).
    /// - [`Error::Input`] if there are no seeds or more than a million runs, if a [`setting`](Scenario::setting) is
    ///   selected, if a run cannot be configured, or if an option such as [`precision`](Scenario::precision) or
    ///   [`show`](Scenario::show) is invalid for the scenario.
    pub fn validate(&self) -> Result<Plan, Error> {
        self.plan(self.sweep_campaign()?)
    }

    pub(in crate::api) fn plan(&self, campaign: Campaign) -> Result<Plan, Error> {
        let (replication, mut notices) = campaign.first_runs().map_err(|reason| self.input_error(reason))?;
        if !campaign.is_single() && (self.history || campaign.loaded.base.measure.history) {
            notices.push(Notice::new(
                NoticeKind::IdleField,
                "a history is written only for a single run; select one with --seed",
            ));
        }
        Ok(Plan {
            scenario: self.clone(),
            campaign: Arc::new(campaign),
            notice_texts: texts(&notices),
            notices,
            replication,
        })
    }

    /// Returns the scenario as JSON, with its overrides applied and the defaults of its `store` written out. The result
    /// gives the same runs.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Scenario`] if the text is not JSON, or if the path of an override cannot be followed.
    pub fn expanded(&self) -> Result<String, Error> {
        Ok(dynamo_sim_scenario::Draft::read(self.loader(), &self.set)?.to_expanded_text())
    }
}

impl Plan {
    /// Returns the name of the experiment.
    pub fn name(&self) -> &str {
        &self.campaign.loaded.name
    }

    /// Returns caveats about the scenario that affect how far its results can be trusted.
    pub fn notices(&self) -> &[String] {
        &self.notice_texts
    }

    pub(in crate::api) fn add_notices(&mut self, texts: Vec<String>) {
        self.notices.extend(texts.iter().map(|text| Notice::new(NoticeKind::StoredRuns, text)));
        self.notice_texts.extend(texts);
    }

    /// Predicts which percentiles will have too few samples. These are not notices, because results have the true counts.
    #[cfg(feature = "cli")]
    pub(crate) fn sample_warnings(&self) -> Vec<String> {
        self.campaign.sample_warnings()
    }

    /// Returns the notices about swept fields that have no effect.
    #[cfg(feature = "cli")]
    pub(crate) fn idle_axis_warnings(&self) -> Vec<String> {
        self.campaign.idle_axis_warnings()
    }

    /// Returns the number of settings.
    pub fn setting_count(&self) -> usize {
        self.campaign.loaded.settings.len()
    }

    /// Returns the seeds of each setting. A sweep that adds seeds adaptively may use only some of them.
    pub fn seeds(&self) -> RangeInclusive<u64> {
        self.campaign.seeds.0..=self.campaign.seeds.1
    }

    /// Returns the number of runs, which is an upper limit if the sweep adds seeds adaptively.
    pub fn run_count(&self) -> usize {
        self.setting_count() * self.seeds().count()
    }

    /// Returns whether the scenario has client groups, as opposed to only a script.
    pub fn has_clients(&self) -> bool {
        !self.campaign.loaded.base.clients.is_empty()
    }

    /// Returns whether the plan's runs store metrics beyond the default ones.
    #[cfg(feature = "cli")]
    pub(crate) fn stores_extra_metrics(&self) -> bool {
        let shown = &self.campaign.loaded.show_config;
        !shown.extra_metrics.is_empty() || !shown.extra_histograms.is_empty() || shown.records_tail
    }

    /// Returns the hash of the scenario and its overrides.
    pub fn hash(&self) -> String {
        format!("{:032x}", self.campaign.loaded.hash)
    }

    /// Returns all overrides as path and value, including the overrides generated for bounds and for the candidates of
    /// a choice.
    pub fn overrides(&self) -> &[(String, String)] {
        &self.scenario.set
    }

    /// Returns the hash of each data file, by name.
    pub fn data_files(&self) -> DataHashes {
        Provenance::from_campaign(&self.campaign, None).data.unwrap_or_default()
    }

    /// Replaces the plan's [`Host`], which controls threads, cancellation and progress reports.
    pub fn host(self, host: Arc<dyn Host>) -> Plan {
        Plan { scenario: self.scenario.host(host), ..self }
    }

    /// Sets whether the plan's single run records the history of its operations.
    pub fn history(self, history: bool) -> Plan {
        Plan { scenario: self.scenario.history(history), ..self }
    }

    /// Returns the command that repeats a run.
    pub(in crate::api) fn replay_command(&self, setting: u32, seed: u64) -> String {
        let setting = if self.setting_count() > 1 { format!(" --setting {setting}") } else { String::new() };
        self.scenario.command_with("replay", &format!("{setting} --seed {seed}"))
    }

    /// Returns the error message for a run that panicked, or `None` for any other run.
    pub(in crate::api) fn panic_message(&self, run: &RunSummary) -> Option<String> {
        let message = run.failed.as_ref()?;
        let values = describe(&self.campaign.loaded.settings.get(run.setting as usize)?.values);
        let setting = if values.is_empty() { values } else { format!(", setting {} ({values})", run.setting) };
        let file = self.scenario.cli_argument();
        let replay = self.replay_command(run.setting, run.seed);
        let blame = if plugin::is_policy_failure(message) { "" } else { "internal error: " };
        Some(format!("{file}{setting}, seed {}: {blame}{message}; {replay}", run.seed))
    }

    pub(in crate::api) fn report_panic(&self, run: &RunSummary) {
        self.panic_message(run).inspect(|message| self.scenario.host.notify(message));
    }

    /// Chooses the directory to which a command writes these runs.
    #[cfg(feature = "cli")]
    pub(crate) fn choose_folder(&self, request: &FolderRequest<'_>) -> ChosenFolder {
        request.resolve(&NewRuns {
            scenario: self.name(),
            provenance: &Provenance::from_campaign(&self.campaign, None),
            extends_sweep_in: &|path| ReusableRuns::open(path, &self.campaign).is_some(),
        })
    }

    /// Returns whether the destination holds an interrupted sweep of exactly these runs.
    #[cfg(feature = "cli")]
    pub(crate) fn has_journal_in(&self, destination: &Destination) -> bool {
        has_matching_journal(destination.path(), &Provenance::from_campaign(&self.campaign, None))
    }

    /// Locks a directory for results that are written in a single step.
    pub(in crate::api) fn prepare_directory(
        &self,
        destination: &Destination,
        provenance: &Provenance,
    ) -> Result<RunDir, Error> {
        self.scenario.check_output_directory(destination.path(), &self.campaign.loaded)?;
        let directory = RunDir::prepare(destination.path(), provenance, destination.permission())?;
        destination.report_previous_contents(directory.folder(), &*self.scenario.host);
        Ok(directory)
    }

    /// Creates an [`Error::Stored`] that names the scenario's file.
    pub(in crate::api) fn stored_error(&self, reason: String) -> Error {
        Error::Stored { file: Some(self.scenario.loader().name().into()), reason }
    }
}

/// An output directory for results, with options. Any path converts into a destination with the default options.
#[derive(Clone, Debug)]
pub struct Destination {
    pub(in crate::api) path: PathBuf,
    pub(in crate::api) existing: Existing,
    pub(in crate::api) long_table: bool,
    /// Whether a [`SpotCheck`](crate::api::SpotCheck) precedes and follows the runs of a sweep.
    pub(crate) has_spot_checks: bool,
    /// Whether the command has no `--resume`, and resumes its interrupted sweep automatically.
    pub(crate) resumes_automatically: bool,
    /// The command-line options that error messages recommend for overwriting this directory.
    pub(crate) force_hint: String,
    /// Whether the host is notified of overwritten results.
    pub(crate) reports_overwrites: bool,
}

/// How to treat an output directory that is not empty.
///
/// Complete results of the same runs are replaced, but keep their history, long table, requested metrics and ranking,
/// except with `Overwrite`. Results of the same scenario from another build are moved to `earlier/` beside the directory.
/// A sweep with more seeds reuses the runs of a finished sweep, except with
/// `Overwrite`. Only sweeps and shards can be resumed; elsewhere the resuming variants act like `Refuse`.
#[doc(alias = "OverwritePolicy")]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub enum Existing {
    /// Unrelated content in the directory is an error.
    #[default]
    Refuse,
    /// Other results are replaced. An interrupted sweep is discarded, and finished results beside it are then backed up
    /// or keep their extras as with `Refuse`.
    Overwrite,
    /// An interrupted sweep is resumed; it is an error if there is none.
    Resume,
    /// An interrupted sweep is resumed if there is one.
    ResumeIfInterrupted,
}

impl Destination {
    /// Creates a destination with the default options. A missing directory is created when results are written.
    pub fn new(path: impl Into<PathBuf>) -> Destination {
        Destination {
            path: path.into(),
            existing: Existing::Refuse,
            long_table: false,
            has_spot_checks: false,
            resumes_automatically: false,
            force_hint: FORCE.into(),
            reports_overwrites: false,
        }
    }

    /// Sets how existing content of the directory is treated.
    pub fn existing(self, existing: Existing) -> Destination {
        Destination { existing, ..self }
    }

    /// Sets whether a sweep also writes `long.csv`, with a row for each run, window and metric.
    pub fn long_table(self, long_table: bool) -> Destination {
        Destination { long_table, ..self }
    }

    /// Returns the path of the output directory.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Fails if `long.csv` was requested. Called for results that lack the per-run rows which that table needs.
    pub(in crate::api) fn reject_long_table(&self) -> Result<(), Error> {
        if self.long_table { Err(Error::input("only `sweep_into` and `merge` write long.csv")) } else { Ok(()) }
    }

    /// Tells the host whether the folder's previous results are overwritten or moved to a backup.
    pub(in crate::api) fn report_previous_contents(&self, folder: &FolderWriter, host: &dyn Host) {
        let overwritten = folder.overwrite_note().filter(|_| self.reports_overwrites);
        for note in overwritten.into_iter().chain(folder.backup_note()) {
            host.notify(&note);
        }
    }

    pub(in crate::api) fn permission(&self) -> Permission<'_> {
        if self.existing == Existing::Overwrite {
            Permission::OverwriteAll
        } else {
            Permission::SameRuns { force_advice: &self.force_hint }
        }
    }
}

impl<P: AsRef<Path>> From<P> for Destination {
    fn from(path: P) -> Destination {
        Destination::new(path.as_ref())
    }
}

/// Checks that a file can be written, and that an existing file is overwritten only with `overwrite`.
pub(in crate::api) fn check_writable(path: &Path, overwrite: bool) -> Result<(), OutputError> {
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
    let reason = if path.is_dir() {
        "is a directory"
    } else if path.exists() && !overwrite && !is_provisional(path) {
        "already exists; use --force to overwrite it"
    } else if folder.is_some_and(|folder| !folder.is_dir()) {
        "the parent directory does not exist"
    } else {
        return Ok(());
    };
    Err(OutputError { path: path.to_path_buf(), reason: reason.into() })
}
