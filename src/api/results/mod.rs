//! The results of a run or a sweep. Fresh results are also read back from their files, so they equal results that are
//! opened later.

use dynamo_sim_campaign::advice::AnswerExt;
pub(super) mod changes;
pub(super) mod choose;
pub(super) mod compare;
pub(super) mod latency_breakdown;
#[cfg(feature = "cli")]
pub(super) mod next_steps;
pub(super) mod queries;
#[cfg(feature = "cli")]
pub(super) mod reproduction;
#[cfg(feature = "cli")]
pub(super) mod result_set;
pub(super) mod setting;
pub(super) mod stored_scenario;
pub(super) mod stored_source;
pub(super) mod summary;

use dynamo_sim_campaign::StatusExt;
use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::fmt;
use std::io::Read;
use std::path::Path;

use dynamo_sim_results::summary::{RunExpectation, SUMMARY_FILE, Summary, SweepExpectation, SweepSummary, Value};
use dynamo_sim_results::{
    Cause, MANIFEST, Manifest, ManifestFile, Provenance, RunDir, Store, StoredResults, data_copies, journal, ongoing,
    reader as files, untrusted,
};
#[cfg(feature = "cli")]
use dynamo_sim_view::terminal;
#[cfg(feature = "cli")]
use dynamo_sim_view::terminal::Verbosity;
use xxhash_rust::xxh3::xxh3_128;

use super::files::overwrite_guard::{check_no_data_file_in, is_same_path};
use super::{Answer, CaseTable, Destination, Error, Existing, Frontier, Harm, Plan, Precision, Setting, Status};

/// The evaluated results of a run or a sweep, in memory or in a directory.
///
/// # Examples
///
/// ```
/// use dynamo_sim::{Results, Scenario};
///
/// let scenario = Scenario::from_text(r#"{
///   "version": 2, "duration": "1s", "cluster": { "nodes": 3 }, "clients": [{ "rate": "100/s" }]
/// }"#)?;
/// let run = scenario.run()?;
///
/// let directory = tempfile::tempdir()?;
/// run.save(directory.path())?;
/// let results = Results::open(directory.path())?;
///
/// assert!(!results.is_sweep());
/// assert_eq!(results.digests(), run.digests());
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub struct Results {
    pub(super) store: Store,
    pub(super) manifest: ManifestFile,
    pub(super) summary: Summary,
    settings: Vec<Setting>,
    /// Whether the status and the text report the recommendation instead of the expectations.
    is_choice: bool,
    /// All tables. They are large, so they are loaded on first use.
    pub(super) tables: OnceCell<files::Results>,
}

/// The verdict on one expectation of the scenario, in one setting.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct Expectation {
    /// A description of the expectation.
    pub text: String,
    /// The number of the setting.
    pub setting: usize,
    /// Whether the expectation passed, was violated or is inconclusive.
    pub status: Status,
    /// The measured value, if the expectation is about a metric.
    pub value: Option<f64>,
    /// Why the expectation is violated or inconclusive.
    pub reason: String,
}

impl Plan {
    /// Assembles results from the files and digests of this plan's runs, which the caller has kept outside a
    /// [`Results`].
    ///
    /// # Errors
    ///
    /// Returns [`Error::Stored`] if `summary.json`, or the `summary.csv` of a sweep, is missing or malformed.
    pub fn results(
        &self,
        files: impl IntoIterator<Item = (impl Into<String>, Vec<u8>)>,
        digests: &[String],
    ) -> Result<Results, Error> {
        self.results_with_provenance(files, digests, &Provenance::from_campaign(&self.campaign, None))
    }

    pub(super) fn results_with_provenance(
        &self,
        files: impl IntoIterator<Item = (impl Into<String>, Vec<u8>)>,
        digests: &[String],
        provenance: &Provenance,
    ) -> Result<Results, Error> {
        let mut files: BTreeMap<String, Vec<u8>> =
            files.into_iter().map(|(name, bytes)| (name.into(), bytes)).collect();
        files.extend(
            data_copies::contents(&self.campaign.loaded).into_iter().map(|(name, bytes)| (name, bytes.to_vec())),
        );
        // A sweep that stops early has fewer seeds than its plan.
        let summary = files.get(SUMMARY_FILE).and_then(|bytes| SweepSummary::parse(bytes).ok());
        let seeds = summary.map(|summary| summary.seeds);
        let hash = self.hash();
        let seeds = seeds.unwrap_or_else(|| self.seeds().collect());
        let manifest = Manifest { scenario_hash: &hash, set: &self.scenario.set, shard: None, seeds: &seeds, digests };
        let hashes: Vec<_> = files.iter().map(|(name, bytes)| (name.clone(), xxh3_128(bytes))).collect();
        let text = manifest.render(provenance, &hashes);
        files.insert(MANIFEST.into(), text.into_bytes());
        Results::from_store(Store::Memory(files.into()))
    }
}

impl Results {
    /// Opens the directory of a run or a sweep, which any release may have written. Each file is verified when it is
    /// read.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Stored`] if the directory holds no finished results, holds a shard or results in a newer
    /// format, or if a file is missing, damaged or edited.
    pub fn open(path: impl AsRef<Path>) -> Result<Results, Error> {
        Results::from_tables(files::Results::from_directory(path.as_ref())?)
    }

    /// Opens the results in a directory or, if it has none of its own, all results below it, as in `results/NAME`.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Stored`] if there are no finished results, or if any of them cannot be [opened](Results::open).
    pub fn open_all(path: impl AsRef<Path>) -> Result<Vec<Results>, Error> {
        files::Results::read_all(path.as_ref())?.into_iter().map(Results::from_tables).collect()
    }

    /// Returns sentences that describe the checks that were requested but not evaluated, such as dropped expectations.
    #[cfg(feature = "cli")]
    pub(crate) fn omissions(&self) -> Vec<String> {
        dynamo_sim_view::describe_omissions(&self.summary.omissions())
    }

    fn from_tables(tables: files::Results) -> Result<Results, Error> {
        let results = Results::new(Store::open(tables.path())?, tables.manifest().clone(), tables.summary())?;
        Ok(Results { tables: tables.into(), ..results })
    }

    /// Opens results that this program has just written to a directory.
    pub(super) fn open_written(path: &Path) -> Result<Results, Error> {
        Results::from_store(Store::open(path)?)
    }

    fn from_store(store: Store) -> Result<Results, Error> {
        let manifest = store.read_with(MANIFEST, ManifestFile::parse)?;
        let summary = if manifest.is_sweep() {
            Summary::Sweep(Box::new(store.read_with(SUMMARY_FILE, SweepSummary::parse)?))
        } else {
            Summary::Run(Box::new(store.read_with(SUMMARY_FILE, dynamo_sim_results::summary::SingleRunSummary::parse)?))
        };
        Results::new(store, manifest, summary)
    }

    fn new(store: Store, manifest: ManifestFile, mut summary: Summary) -> Result<Results, Error> {
        let name = match &mut summary {
            Summary::Run(run) => &mut run.scenario,
            Summary::Sweep(sweep) => &mut sweep.scenario,
        };
        *name = untrusted::experiment_name(name).into();
        let settings = match &summary {
            Summary::Run(run) => vec![Setting::from_run(run)],
            Summary::Sweep(sweep) => {
                let table =
                    files::Table::parse(&store.file_path("summary.csv"), &store.read_bytes("summary.csv")?, |_| true)?;
                Setting::all_from_sweep(sweep, &table)
            }
        };
        Ok(Results { is_choice: manifest.is_choice(), store, manifest, summary, settings, tables: OnceCell::new() })
    }

    /// Makes the status and the text report the recommendation. The files remain those of a sweep.
    pub(super) fn present_as_choice(&mut self) {
        self.is_choice = true;
        if let Summary::Sweep(sweep) = &mut self.summary
            && let Some(answer) = &sweep.answer
            && sweep.status != Status::Failed
        {
            sweep.status = answer.status();
        }
    }

    fn sweep_summary(&self) -> Option<&SweepSummary> {
        match &self.summary {
            Summary::Run(_) => None,
            Summary::Sweep(sweep) => Some(sweep),
        }
    }

    /// Returns the name of the experiment.
    pub fn name(&self) -> &str {
        match &self.summary {
            Summary::Run(run) => &run.scenario,
            Summary::Sweep(sweep) => &sweep.scenario,
        }
    }

    /// Returns the directory of the results, or `None` if they are in memory.
    pub fn path(&self) -> Option<&Path> {
        self.store.path()
    }

    /// Returns whether the results come from a sweep rather than a single run.
    pub fn is_sweep(&self) -> bool {
        self.sweep_summary().is_some()
    }

    /// Returns the overall verdict.
    pub fn status(&self) -> Status {
        match &self.summary {
            Summary::Run(run) => run.status,
            Summary::Sweep(sweep) => sweep.status,
        }
    }

    /// Returns the settings with their metrics. A single run has one setting.
    pub fn settings(&self) -> &[Setting] {
        &self.settings
    }

    /// Returns the verdict on each expectation in each setting.
    pub fn expectations(&self) -> Vec<Expectation> {
        match &self.summary {
            Summary::Run(run) => run.expect.iter().map(run_expectation).collect(),
            Summary::Sweep(sweep) => sweep.expect.iter().map(sweep_expectation).collect(),
        }
    }

    /// Returns the setting and seed of the first run of a sweep that violates an expectation, optionally restricted to
    /// one setting.
    #[cfg(feature = "cli")]
    pub(crate) fn first_failing_run(&self, setting: Option<u32>) -> Option<(u32, u64)> {
        let Summary::Sweep(sweep) = &self.summary else { return None };
        let violated =
            sweep.expect.iter().filter(|expectation| Status::from_verdict(expectation.held) == Status::Violated);
        let mut runs = violated.filter_map(|expectation| Some((expectation.setting as u32, expectation.seed?)));
        runs.find(|(number, _)| setting.is_none_or(|setting| setting == *number))
    }

    /// Returns the recommendation: which settings of a sweep meet its bounds. Returns `None` if there are no bounds, or
    /// if there is only one setting or one seed, unless the results come from `choose`.
    pub fn answer(&self) -> Option<Answer> {
        self.sweep_summary()?.answer.clone()
    }

    /// Returns the lost writes, stale reads and failed operations of each setting of a sweep, in all its runs.
    pub fn harms(&self) -> Vec<Harm> {
        self.sweep_summary().map_or_else(Vec::new, |sweep| sweep.harms.clone())
    }

    /// Returns the Pareto frontier: the settings of a sweep that no other setting dominates. Returns `None` if no
    /// settings compete.
    pub fn frontier(&self) -> Option<Frontier> {
        self.sweep_summary()?.frontier.clone()
    }

    /// Returns the headline latencies of a sweep with a target [`precision`](crate::Scenario::precision).
    pub fn precision(&self) -> Option<Precision> {
        self.sweep_summary()?.precision.clone()
    }

    /// Returns the tables of drills or other cases with their assumptions, one for each configuration. The list is
    /// empty if the sweep has no cases.
    pub fn cases(&self) -> &[CaseTable] {
        self.sweep_summary().map_or(&[], |sweep| &sweep.cases)
    }

    /// Returns the field paths of the delays whose values are guesses, rather than given, measured or fitted. All
    /// reported latencies depend on these guesses.
    pub fn assumed_delays(&self) -> Vec<String> {
        match &self.summary {
            Summary::Run(run) => run.assumed_delays.clone(),
            Summary::Sweep(sweep) => sweep.assumed_delays(),
        }
    }

    /// Returns the summary of the results as the command line prints it, `width` columns wide, with ANSI styles.
    #[cfg(feature = "cli")]
    pub fn text(&self, width: usize) -> String {
        self.render(Verbosity::Summary, width)
    }

    /// Returns the summary with all settings, tables and reasons, as `--details` prints it.
    #[cfg(feature = "cli")]
    pub fn details(&self, width: usize) -> String {
        self.render(Verbosity::Details, width)
    }

    #[cfg(feature = "cli")]
    fn render(&self, verbosity: Verbosity, width: usize) -> String {
        match &self.summary {
            Summary::Run(run) => terminal::render_run(run, verbosity, width),
            Summary::Sweep(sweep) => terminal::render_sweep(sweep, self.is_choice, verbosity, width),
        }
    }

    /// Returns a Markdown report for a pull request, with the verdict first.
    #[cfg(feature = "cli")]
    pub fn markdown(&self) -> String {
        self.ci_report().markdown()
    }

    /// Returns a JUnit XML report for CI systems, with a test case for each expectation in each setting.
    #[cfg(feature = "cli")]
    pub fn junit(&self) -> String {
        self.ci_report().suite().to_xml()
    }

    #[cfg(feature = "cli")]
    pub(crate) fn ci_report(&self) -> dynamo_sim_view::ci::Report<'_> {
        // The details of a sweep can exceed the size limit of a report.
        let screen = if self.is_sweep() { self.text(100) } else { self.details(100) };
        dynamo_sim_view::ci::Report {
            name: self.name(),
            status: self.status(),
            summary: &self.summary,
            is_choice: self.is_choice,
            replay: Box::new(|setting, seed| {
                Some(dynamo_sim_results::command::replay_command(self.path()?, &self.manifest, Some(setting), seed))
            }),
            replay_commands: self.violation_replay_commands(),
            table: Box::new(|| self.summary_table()),
            terminal_output: super::strip_styles(&screen),
        }
    }

    /// Returns caveats that affect how far the results can be trusted.
    pub fn notices(&self) -> Vec<String> {
        match &self.summary {
            Summary::Run(run) => run.notices.clone(),
            Summary::Sweep(sweep) => sweep.notices.clone(),
        }
    }

    /// Returns the digest of each run in hexadecimal, ordered by setting and then by seed.
    pub fn digests(&self) -> Vec<String> {
        self.manifest.digests.clone()
    }

    /// Returns the names of the files, without `manifest.json`.
    pub fn file_names(&self) -> impl Iterator<Item = &str> {
        self.manifest.files.names()
    }

    /// Returns the content of a result file, such as `runs.csv`.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Stored`] if there is no such file, or if the file or the directory's results have changed on
    /// disk.
    pub fn file(&self, name: &str) -> Result<Vec<u8>, Error> {
        self.verify([])?;
        Ok(self.store.read_bytes(name)?)
    }

    /// Opens a result file for streaming.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Stored`] if there is no such file, or if the file or the directory's results have changed on
    /// disk.
    pub fn reader(&self, name: &str) -> Result<Box<dyn Read + '_>, Error> {
        self.verify([])?;
        Ok(self.store.reader(name)?)
    }

    /// Verifies that the directory still holds these results, and that the files in `names` are unchanged.
    fn verify<'a>(&self, names: impl IntoIterator<Item = &'a str>) -> Result<(), Error> {
        let Some(path) = self.path() else { return Ok(()) };
        let stored = StoredResults::read(path)?;
        if stored.decoded.files != self.manifest.files {
            return Err(Cause::Overwritten.at(path).into());
        }
        Ok(names.into_iter().filter(|name| *name != MANIFEST).try_for_each(|name| stored.verify_file(name))?)
    }

    /// Writes all result files to a directory, as the command line does.
    ///
    /// # Errors
    ///
    /// - [`Error::Input`] if the destination requests a long table.
    /// - [`Error::Stored`] if a result file is missing, damaged or has changed.
    /// - [`Error::Output`] if the directory cannot be written, is locked by another process, or has content that may
    ///   not be replaced.
    pub fn save(&self, destination: impl Into<Destination>) -> Result<(), Error> {
        let destination = destination.into();
        destination.reject_long_table()?;
        self.verify(self.file_names())?;
        if self.path().is_some_and(|path| is_same_path(path, destination.path())) {
            return Ok(());
        }
        check_no_data_file_in(destination.path(), &self.data_hashes())?;
        let provenance = self.manifest.provenance();
        let mut directory = RunDir::prepare(destination.path(), &provenance, destination.permission())?;
        self.copy_files(self.file_names(), &mut directory)?;
        match self.results_with_more_files(&destination) {
            None => self.copy_files([MANIFEST].into_iter(), &mut directory)?,
            Some(earlier) => {
                earlier.copy_files(earlier.file_names().filter(|name| !self.store.contains(name)), &mut directory)?;
                directory.finish_like(&self.manifest)?;
            }
        }
        // Remove the journal of an interrupted sweep, or resuming that sweep would overwrite these results.
        directory.remove(journal::NAME)?;
        Ok(directory.remove(ongoing::REPORT)?)
    }

    fn copy_files<'a>(&self, names: impl Iterator<Item = &'a str>, directory: &mut RunDir) -> Result<(), Error> {
        for name in names {
            let mut file = self.store.reader(name)?;
            directory.stream(name, |out| std::io::copy(&mut file, out).map(drop).map_err(|error| error.to_string()))?;
        }
        Ok(())
    }

    /// Returns the intact results in `destination`, if they are of the same runs and have a file that these lack, such
    /// as a history.
    fn results_with_more_files(&self, destination: &Destination) -> Option<Results> {
        if destination.existing == Existing::Overwrite {
            return None;
        }
        let earlier = Results::open_lazily(destination.path()).ok()?;
        earlier.verify(earlier.file_names()).ok()?;
        let is_same_kind = earlier.manifest.has_scenario_and_build_of(&self.manifest.provenance())
            && earlier.manifest.has_current_format()
            && earlier.is_sweep() == self.is_sweep();
        let has_more_files = earlier.file_names().any(|name| !self.store.contains(name));
        if is_same_kind && has_more_files { Some(earlier) } else { None }
    }

    pub(super) fn tables(&self) -> Result<&files::Results, Error> {
        if let Some(tables) = self.tables.get() {
            return Ok(tables);
        }
        self.verify([])?;
        let tables = files::Results::from_store(&self.store, self.manifest.clone(), self.is_sweep())?;
        Ok(self.tables.get_or_init(|| tables))
    }
}

fn sweep_expectation(stored: &SweepExpectation) -> Expectation {
    Expectation {
        text: stored.text.clone(),
        setting: stored.setting,
        status: Status::from_verdict(stored.held),
        value: stored.value.as_f64(),
        reason: stored.because.clone(),
    }
}

fn run_expectation(stored: &RunExpectation) -> Expectation {
    Expectation {
        text: stored.text.clone(),
        setting: 0,
        status: Status::from_verdict(stored.held),
        value: stored.value.and_then(Value::as_f64),
        reason: stored.because.clone(),
    }
}

impl fmt::Debug for Results {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = f.debug_struct("Results");
        fields.field("name", &self.name()).field("status", &self.status()).finish_non_exhaustive()
    }
}
