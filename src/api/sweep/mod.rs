//! Runs all settings of a scenario with all seeds: in memory, into a directory, or in shards that are merged later.

pub(super) mod choose;
#[cfg(feature = "cli")]
pub(super) mod cost;
pub(super) mod drills;
#[cfg(feature = "cli")]
pub(super) mod dry_run;
pub(super) mod plan;
pub(super) mod spot_check;
pub(super) mod stored_extras;
pub(super) mod writer;

use std::fmt;
use std::ops::Deref;
use std::path::PathBuf;
use std::str::FromStr;
use std::sync::Arc;

use dynamo_sim_campaign::advice::Sampling;
use dynamo_sim_campaign::aggregate::Aggregate;
use dynamo_sim_campaign::runs::RunSummary;
use dynamo_sim_campaign::{MAX_RUNS, RoundPlanner};
use dynamo_sim_results::journal::{Codec, Shelf};
use dynamo_sim_results::ongoing::{OpenSweep, QUARANTINED_JOURNAL};
use dynamo_sim_results::{
    MergedRuns, Provenance, RunDir, StoredResults, journal, merge_journals, ongoing, read_shard_provenance, sweep,
    untrusted, withdraw_unpaired,
};
use dynamo_sim_scenario::source::Dialect;

use super::files::overwrite_guard::is_same_path;
use super::scenario::catalog;
use super::{Coverage, Destination, Error, Existing, Job, Plan, Results, Scenario, Status, SweepWriter};
use crate::api::sweep::stored_extras::StoredExtras;
use crate::api::sweep::writer::Simulator;

/// A finished sweep. Dereferences to its [`Results`].
///
/// # Examples
///
/// ```
/// use dynamo_sim::Scenario;
///
/// let scenario = Scenario::from_text(r#"{
///   "version": 2, "duration": "1s", "cluster": { "nodes": 3 }, "clients": [{ "rate": "100/s" }]
/// }"#)?;
/// let sweep = scenario.axis("w", "cluster.replication.w", [1, 3])?.seeds(3).sweep()?;
///
/// assert_eq!(sweep.settings().len(), 2);
/// assert_eq!(sweep.digests().len(), 2 * 3);
/// # Ok::<(), dynamo_sim::Error>(())
/// ```
pub struct Sweep {
    pub(super) results: Results,
    pub(super) reused: usize,
}

/// One of several equal parts of a sweep, written as `2/4`.
///
/// # Examples
///
/// ```
/// use dynamo_sim::{Coverage, Scenario, Shard};
///
/// let scenario = Scenario::from_text(r#"{
///   "version": 2, "duration": "1s", "cluster": { "nodes": 3 }, "clients": [{ "rate": "100/s" }]
/// }"#)?;
/// let plan = scenario.seeds(4).validate()?;
///
/// let directory = tempfile::tempdir()?;
/// let shards = ["first", "second"].map(|name| directory.path().join(name));
/// assert_eq!(plan.shard_into(Shard::new(1, 2)?, &shards[0])?.runs, 2);
/// assert_eq!(plan.shard_into(Shard::new(2, 2)?, &shards[1])?.runs, 2);
///
/// let sweep = plan.merge(&shards, Coverage::Complete, directory.path().join("merged"))?;
/// assert_eq!(sweep.digests().len(), 4);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Shard {
    number: u32,
    count: u32,
}

/// The outcome of a complete shard. Expectations are evaluated when the shards are [merged](Plan::merge).
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct ShardResult {
    /// The number of runs in the shard.
    pub runs: usize,
    /// The number of runs in which the simulator failed.
    pub failed: usize,
    /// Whether the shard was already complete, so that nothing was simulated.
    pub was_complete: bool,
}

impl Scenario {
    /// Simulates all settings with all seeds in memory. Use [`Plan::sweep_into`] for long or large sweeps. See
    /// [`Sweep`] for an example.
    ///
    /// # Errors
    ///
    /// Returns any error of [`validate`](Scenario::validate) or [`Plan::sweep`].
    pub fn sweep(&self) -> Result<Sweep, Error> {
        self.validate()?.sweep()
    }
}

impl Plan {
    /// Simulates all settings with all seeds in memory, like [`Scenario::sweep`]. A panic in a run is not an error; it
    /// makes the status [`Status::Failed`].
    ///
    /// # Errors
    ///
    /// - [`Error::Input`] if a run cannot be configured.
    /// - [`Error::Interrupted`] if the host cancels the work.
    pub fn sweep(&self) -> Result<Sweep, Error> {
        self.sweep_in_memory(None, false)
    }

    /// Simulates the runs in `only` in memory, or all required runs if it is `None`.
    pub(super) fn sweep_in_memory(&self, mut only: Option<Vec<Job>>, has_long_tables: bool) -> Result<Sweep, Error> {
        self.check_user_metrics()?;
        let mut aggregate = Aggregate::default();
        let codec = Codec::for_campaign(&self.campaign);
        let mut rounds = RoundPlanner::default();
        while let jobs @ [_, ..] = &match &mut only {
            Some(jobs) => std::mem::take(jobs),
            None => self.next_round(None, &aggregate, &mut rounds)?,
        }[..]
        {
            self.simulate(jobs, aggregate.count(), &mut rounds, |record| {
                let line = Shelf::in_memory(&record, &codec);
                aggregate.insert_stored(record, line, 0);
                Ok(())
            })?;
        }
        self.finalize_in_memory(aggregate, &Provenance::from_campaign(&self.campaign, None), has_long_tables)
    }

    /// Evaluates the runs, and builds their files in memory.
    pub(super) fn finalize_in_memory(
        &self,
        aggregate: Aggregate,
        provenance: &Provenance,
        has_long_tables: bool,
    ) -> Result<Sweep, Error> {
        self.finalize(aggregate, |sweep| {
            let mut files = sweep
                .files_in_memory(has_long_tables, provenance.keeps_journal())
                .map_err(|error| Error::stored(error.to_string()))?;
            if provenance.keeps_journal() {
                let mut runs = Vec::new();
                journal::write(
                    &mut runs,
                    provenance,
                    &Codec::for_campaign(&self.campaign),
                    sweep.results.folded.journal_entries(),
                )
                .expect("memory can be written");
                files.push((journal::FINISHED, runs));
            }
            files.push(("scenario.json", self.campaign.loaded.stored_text().into_bytes()));
            self.results_with_provenance(files, &sweep.results.kept.digests(), provenance)
        })
    }

    /// Simulates all runs into a directory. Their data stays on disk, and an interrupted sweep can be resumed. If the
    /// directory holds the same sweep with fewer seeds, only the new runs are simulated.
    ///
    /// # Errors
    ///
    /// - [`Error::Input`] if a run cannot be configured, or if the results would overwrite the scenario or a file that
    ///   it needs.
    /// - [`Error::Stored`] if the journal to resume is damaged or belongs to other runs, or if [`Existing::Resume`]
    ///   finds nothing to resume.
    /// - [`Error::Output`] if the directory cannot be written, is locked by another process, or has content that may
    ///   not be replaced.
    /// - [`Error::Interrupted`] if the host cancels the sweep. The finished runs stay in the journal.
    pub fn sweep_into(&self, destination: impl Into<Destination>) -> Result<Sweep, Error> {
        let mut writer = SweepWriter::open(self, &destination.into(), None, Simulator::Writer)?;
        writer.simulate_pending()?;
        writer.finish()
    }

    /// Simulates one shard into a directory. When resuming, a missing shard is started and a complete shard is left
    /// alone, so that a batch system can repeat the same command.
    ///
    /// # Errors
    ///
    /// - [`Error::Input`] if the sweep adds seeds adaptively, if the destination requests a long table, if a run cannot
    ///   be configured, or if the shard would overwrite the scenario or a file that it needs.
    /// - [`Error::Stored`] if the journal to resume belongs to other runs.
    /// - [`Error::Output`] if the directory cannot be written, is locked by another process, or has content that may
    ///   not be replaced.
    /// - [`Error::Interrupted`] if the host cancels the work.
    pub fn shard_into(&self, shard: Shard, destination: impl Into<Destination>) -> Result<ShardResult, Error> {
        let destination = destination.into();
        destination.reject_long_table()?;
        self.check_shardable()?;
        let path = destination.path();
        let provenance = Provenance::from_campaign(&self.campaign, Some(shard.pair()));
        if matches!(destination.existing, Existing::Resume | Existing::ResumeIfInterrupted) {
            if ongoing::quarantine_headerless_journal(path, &provenance)? {
                self.report_damage(
                    path,
                    1,
                    &format!("the file was renamed to {QUARANTINED_JOURNAL}, and all runs will be repeated"),
                );
            }
            if !path.join(journal::NAME).is_file()
                && let Some(stored) = StoredResults::open_matching(path, &provenance)
            {
                // A run in which the simulator failed has no digest.
                let digests = stored.decoded.digests.len();
                let runs = self.pending_jobs(Some(shard), &Aggregate::default()).len();
                return Ok(ShardResult { runs, failed: runs.saturating_sub(digests), was_complete: true });
            }
        }
        let mut writer = SweepWriter::open(self, &destination, Some(shard), Simulator::Writer)?;
        writer.simulate_pending()?;
        let OpenSweep { mut directory, journal, folded: aggregate, .. } = writer.open_sweep;
        let summaries = aggregate.summaries_for_verdicts(&self.campaign.checks);
        directory.stream(journal::COMPLETE, |out| journal.sorted(out).map_err(|error| error.to_string()))?;
        ongoing::close(&mut directory, &self.campaign, &self.scenario.set, Some(shard.pair()), &summaries.digests())?;
        Ok(ShardResult { runs: aggregate.count(), failed: summaries.failed_runs().count(), was_complete: false })
    }

    pub(super) fn check_shardable(&self) -> Result<(), Error> {
        match self.campaign.sampling {
            Sampling::Fixed => Ok(()),
            _ => Err(self.scenario.input_error(
                "sharding requires a fixed set of seeds, because a shard cannot tell when the other shards have run \
                 enough seeds"
                    .into(),
            )),
        }
    }

    /// Merges the directories of shards, or that of an interrupted sweep, into results. Their seeds replace the plan's.
    ///
    /// # Errors
    ///
    /// - [`Error::Stored`] if a directory holds no shard or a damaged one, or if the shards differ in scenario, data
    ///   files, seeds or build. With [`Coverage::Complete`], also if a shard is missing or incomplete.
    /// - [`Error::Input`] if the destination is one of the shards, or if the results would overwrite the scenario or a
    ///   file that it needs.
    /// - [`Error::Output`] if the directory cannot be written, is locked by another process, or has content that may
    ///   not be replaced.
    pub fn merge(
        &self,
        shards: &[PathBuf],
        coverage: Coverage,
        destination: impl Into<Destination>,
    ) -> Result<Sweep, Error> {
        let destination = destination.into();
        let mut plan = self.plan_for_earlier_example(shards).unwrap_or_else(|| self.clone());
        let origins: Vec<Provenance> = shards.iter().filter_map(|shard| read_shard_provenance(shard)).collect();
        let dialect = origins.first().map_or(Dialect::CURRENT, |origin| origin.build().dialect());
        if dialect != Dialect::CURRENT {
            plan = plan.scenario.clone().in_dialect(dialect).validate()?;
        }
        // The shards have the values of the user's metrics, so merging needs no function.
        if let Some(origin) = origins.iter().max_by_key(|origin| origin.user_metrics.len())
            && plan.campaign.user_metrics.is_empty()
            && !origin.user_metrics.is_empty()
        {
            plan = Scenario { user_metrics: origin.user_metrics.clone(), ..plan.scenario }.validate()?;
        }
        plan.check_user_metrics()?;
        let extras = StoredExtras::read(&plan, &destination).for_shards(shards, &origins);
        let mut plan = plan.with_extras(&extras);
        let merged = merge_journals(Arc::make_mut(&mut plan.campaign), shards, coverage);
        let MergedRuns { aggregate, provenance, notices } = merged.map_err(|error| self.stored_error(error.into()))?;
        plan.add_notices(notices);
        for run in aggregate.summaries() {
            plan.report_panic(run);
        }
        // Preparing a shard's directory for output would delete the shard's journal before it is read.
        if shards.iter().any(|shard| is_same_path(shard, destination.path())) {
            return Err(Error::input(format!("--out: {} is one of the input shards", destination.path.display())));
        }
        let directory = plan.prepare_directory(&destination, &provenance)?;
        plan.write_sweep(directory, aggregate, destination.long_table || extras.has_long_table)
    }

    /// Returns a plan for the shards' stored scenario, if this scenario is a built-in example that has changed since an
    /// earlier version wrote the shards.
    fn plan_for_earlier_example(&self, shards: &[PathBuf]) -> Option<Plan> {
        let source = self.scenario.loader();
        let first = shards.first()?;
        let stored = StoredResults::read(first).ok().filter(|stored| stored.verify_file("scenario.json").is_ok())?;
        let hash = u128::from_str_radix(&stored.decoded.scenario_hash, 16).ok()?;
        let text = String::from_utf8(untrusted::read(&first.join("scenario.json"), Scenario::MAX_BYTES).ok()?).ok()?;
        let example = catalog::find_earlier_version(source, text)?;
        if self.campaign.loaded.has_hash(hash) {
            return None;
        }
        self.scenario
            .clone()
            .with_source(Scenario::from_loader(example).policies(&self.scenario.source().policies()).shared_source())
            .validate()
            .ok()
    }

    pub(super) fn write_sweep(
        &self,
        mut directory: RunDir,
        aggregate: Aggregate,
        long_table: bool,
    ) -> Result<Sweep, Error> {
        self.finalize(aggregate, |sweep| {
            sweep.write(&mut directory, long_table)?;
            let provenance = directory.provenance().clone();
            if provenance.keeps_journal() {
                let codec = Codec::for_campaign(&self.campaign);
                let texts = sweep.results.folded.journal_entries();
                directory.stream(journal::FINISHED, |out| {
                    journal::write(out, &provenance, &codec, texts).map_err(|error| error.to_string())
                })?;
            }
            let seeds: Vec<u64> = sweep.results.folded.seeds().into_iter().collect();
            let digests = sweep.results.kept.digests();
            ongoing::close_with_seeds(&mut directory, &self.campaign, &self.scenario.set, None, &seeds, &digests)?;
            Results::open_written(directory.path())
        })
    }

    /// Evaluates the runs, and calls `store` to produce their files.
    fn finalize(
        &self,
        aggregate: Aggregate,
        store: impl FnOnce(sweep::Sweep<'_>) -> Result<Results, Error>,
    ) -> Result<Sweep, Error> {
        let Plan { campaign, notices, replication, .. } = self;
        let mut evaluated = campaign.conclude(aggregate).map_err(|reason| self.stored_error(reason))?;
        withdraw_unpaired(campaign, &mut evaluated);
        let failure = |run: &RunSummary| {
            (run.setting, run.seed, run.failed.clone().unwrap_or_default(), self.replay_command(run.setting, run.seed))
        };
        let failed: Vec<_> = evaluated.kept.failed_runs().map(failure).collect();
        let results = store(sweep::Sweep { campaign, results: &evaluated, replication, failed: &failed, notices })?;
        Ok(Sweep { results, reused: 0 })
    }
}

impl Sweep {
    #[cfg(feature = "cli")]
    pub(super) fn into_results(self) -> Results {
        self.results
    }

    /// Returns the number of runs that were reused from earlier results in the sweep's directory instead of being
    /// simulated.
    pub fn reused_runs(&self) -> usize {
        self.reused
    }

    /// Returns the summary of the results as the command line prints it, `width` columns wide, with ANSI styles.
    ///
    /// # Errors
    ///
    /// Currently never fails.
    #[cfg(feature = "cli")]
    pub fn text(&self, width: usize) -> Result<String, Error> {
        Ok(self.results.text(width))
    }

    /// Returns the summary with all settings, tables and reasons, as `--details` prints it.
    ///
    /// # Errors
    ///
    /// Currently never fails.
    #[cfg(feature = "cli")]
    pub fn details(&self, width: usize) -> Result<String, Error> {
        Ok(self.results.details(width))
    }
}

impl Deref for Sweep {
    type Target = Results;

    fn deref(&self) -> &Results {
        &self.results
    }
}

impl fmt::Debug for Sweep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.results.fmt(f)
    }
}

const SHARD_SYNTAX_ERROR: &str = "expected I/N, such as 1/4 for the first of four shards";

impl Shard {
    /// Creates shard `number`, counted from 1, out of `count` shards.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Input`] if `count` is zero or above a million, or if `number` is not in `1..=count`.
    pub fn new(number: u32, count: u32) -> Result<Shard, Error> {
        match count {
            0 => Err(Error::input(SHARD_SYNTAX_ERROR)),
            _ if u64::from(count) > MAX_RUNS => {
                Err(Error::input(format!("the number of shards must be at most {MAX_RUNS}")))
            }
            _ if (1..=count).contains(&number) => Ok(Shard { number, count }),
            _ => Err(Error::input(format!("the shard number must be between 1 and {count}"))),
        }
    }

    /// Returns the shard's number and the total number of shards.
    pub fn pair(self) -> (u32, u32) {
        (self.number, self.count)
    }
}

impl FromStr for Shard {
    type Err = Error;

    fn from_str(text: &str) -> Result<Shard, Error> {
        let numbers =
            text.split_once('/').and_then(|(number, count)| Some((number.parse().ok()?, count.parse().ok()?)));
        numbers.map_or(Err(Error::input(SHARD_SYNTAX_ERROR)), |(number, count)| Shard::new(number, count))
    }
}

impl ShardResult {
    /// Returns [`Status::Failed`] if the simulator failed in any run, and [`Status::Passed`] otherwise.
    pub fn status(&self) -> Status {
        if self.failed > 0 { Status::Failed } else { Status::Passed }
    }
}
