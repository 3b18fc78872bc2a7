//! All settings of a scenario with all seeds: in memory, in a directory, or in shards that are merged.

use std::fmt;
use std::ops::Deref;
use std::path::PathBuf;
use std::str::FromStr;
use std::sync::Arc;

use super::inputs::is_same_path;
use super::{Coverage, Destination, Error, Existing, Job, Plan, Results, Scenario, Status, SweepWriter};
use crate::campaign::MAX_RUNS;
use crate::campaign::advice::sampling::Sampling;
use crate::campaign::aggregate::Aggregate;
use crate::campaign::plan::rounds::Rounds;
use crate::campaign::runs::result::RunSummary;
use crate::results::journal::{Codec, Shelf};
use crate::results::merge::{MergedRuns, build_of_shard, join, withdraw_unpaired};
use crate::results::ongoing::{self, OpenSweep, SET_ASIDE};
use crate::results::provenance::Provenance;
use crate::results::run_dir::{RunDir, StoredResults};
use crate::results::{journal, sweep, untrusted};
use crate::scenario::examples;
use crate::scenario::switches::WithResettingSwitches;

/// A finished sweep. It dereferences to its [`Results`].
pub struct Sweep {
    pub(super) results: Results,
    pub(super) reused: usize,
}

/// One of several equal parts of a sweep; it is written `2/4`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Shard {
    number: u32,
    of: u32,
}

/// A complete shard. Expectations are judged when all shards are [merged](Plan::merge).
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
    /// Simulates all settings with all seeds, in memory. [`Plan::sweep_into`] suits sweeps that are long or large.
    pub fn sweep(&self) -> Result<Sweep, Error> {
        self.validate()?.sweep()
    }
}

impl Plan {
    /// Simulates all settings with all seeds in memory, like [`Scenario::sweep`].
    pub fn sweep(&self) -> Result<Sweep, Error> {
        self.sweep_of(None, false)
    }

    /// Simulates `only` these runs in memory, or else all that are needed.
    pub(super) fn sweep_of(&self, mut only: Option<Vec<Job>>, has_long_tables: bool) -> Result<Sweep, Error> {
        let mut aggregate = Aggregate::default();
        let codec = Codec::for_campaign(&self.campaign);
        let mut rounds = Rounds::default();
        while let jobs @ [_, ..] = &match &mut only {
            Some(jobs) => std::mem::take(jobs),
            None => self.round(None, &aggregate, &mut rounds)?,
        }[..]
        {
            self.simulate(jobs, aggregate.count(), &mut rounds, |record| {
                let line = Shelf::in_memory(&record, &codec);
                aggregate.insert_stored(record, line, 0);
                Ok(())
            })?;
        }
        self.conclude_in_memory(aggregate, &Provenance::of(&self.campaign, None), has_long_tables)
    }

    /// Evaluates the runs, and builds their files in memory.
    pub(super) fn conclude_in_memory(
        &self,
        aggregate: Aggregate,
        provenance: &Provenance,
        has_long_tables: bool,
    ) -> Result<Sweep, Error> {
        self.conclude(aggregate, |sweep| {
            let mut files = sweep
                .in_memory(has_long_tables, provenance.keeps_journal())
                .map_err(|error| Error::stored(error.to_string()))?;
            if provenance.keeps_journal() {
                let mut runs = Vec::new();
                journal::write(
                    &mut runs,
                    provenance,
                    &Codec::for_campaign(&self.campaign),
                    sweep.results.folded.texts(),
                )
                .expect("memory can be written");
                files.push((journal::FINISHED, runs));
            }
            files.push(("scenario.json", self.campaign.loaded.text.clone().into_bytes()));
            self.results_with_provenance(files, &sweep.results.kept.digests(), provenance)
        })
    }

    /// Simulates all runs into a directory. Their numbers stay on disk, and an interrupted sweep can be resumed. If the
    /// directory holds the same sweep with fewer seeds, only the new runs are simulated.
    pub fn sweep_into(&self, destination: impl Into<Destination>) -> Result<Sweep, Error> {
        let mut writer = self.begin_sweep(destination)?;
        writer.simulate_pending()?;
        writer.finish()
    }

    /// Simulates one shard. When resuming, a missing shard is started and a complete shard is left alone, so that a
    /// batch system can repeat the same command.
    pub fn shard_into(&self, shard: Shard, destination: impl Into<Destination>) -> Result<ShardResult, Error> {
        let destination = destination.into();
        destination.refuse_long_table()?;
        self.refuse_shards()?;
        let path = destination.path();
        let provenance = Provenance::of(&self.campaign, Some(shard.pair()));
        if matches!(destination.existing, Existing::Resume | Existing::ResumeIfInterrupted) {
            if ongoing::set_aside_headless(path, &provenance)? {
                self.report_damage(path, 1, &format!("the file is now {SET_ASIDE}, and all runs are repeated"));
            }
            if !path.join(journal::NAME).is_file()
                && let Some(written) = StoredResults::of_runs(path, &provenance)
            {
                // A run in which the program failed has no digest.
                let digests = written.declared.digests.len();
                let runs = self.jobs_of(Some(shard), &Aggregate::default()).len();
                return Ok(ShardResult { runs, failed: runs.saturating_sub(digests), was_complete: true });
            }
        }
        let mut writer = SweepWriter::open(self, &destination, Some(shard))?;
        writer.simulate_pending()?;
        let OpenSweep { mut directory, journal, folded: aggregate, .. } = writer.open_sweep;
        let kept = aggregate.for_verdicts(&self.campaign.checks);
        directory.stream(journal::COMPLETE, |out| journal.sorted(out).map_err(|error| error.to_string()))?;
        ongoing::close(&mut directory, &self.campaign, &self.scenario.set, Some(shard.pair()), &kept.digests())?;
        Ok(ShardResult { runs: aggregate.count(), failed: kept.failures().count(), was_complete: false })
    }

    pub(super) fn refuse_shards(&self) -> Result<(), Error> {
        match self.campaign.sampling {
            Sampling::Fixed => Ok(()),
            _ => {
                Err(self.scenario.error("shards need fixed seeds: one cannot know when the others have enough".into()))
            }
        }
    }

    /// Joins the directories of shards, or that of an interrupted sweep, into results. Their seeds replace the plan's.
    pub fn merge(
        &self,
        shards: &[PathBuf],
        coverage: Coverage,
        destination: impl Into<Destination>,
    ) -> Result<Sweep, Error> {
        let destination = destination.into();
        let mut plan = self.of_earlier_example(shards).unwrap_or_else(|| self.clone());
        let build = shards.first().and_then(|shard| build_of_shard(shard));
        if build.is_some_and(|build| build.resets_switched_mechanisms()) {
            let source = Scenario::from_source(WithResettingSwitches(Arc::clone(&plan.scenario.source))).source;
            plan = plan.scenario.clone().with_source(source).validate()?;
        }
        let merged = join(Arc::make_mut(&mut plan.campaign), shards, coverage);
        let MergedRuns { aggregate, provenance, notices } = merged.map_err(|error| self.stored_error(error.into()))?;
        plan.notices.extend(notices);
        for run in aggregate.summaries() {
            plan.report_bug(run);
        }
        // Preparing a shard's directory for output would delete the shard's journal before it is read.
        if shards.iter().any(|shard| is_same_path(shard, destination.path())) {
            return Err(Error::input(format!("--out: {} is one of the shards", destination.path.display())));
        }
        let directory = plan.prepare_directory(&destination, &provenance)?;
        plan.write_sweep(directory, aggregate, destination.long_table)
    }

    /// The plan from the shards' stored scenario, if this scenario is a built-in example that has changed since an
    /// earlier version made the shards.
    fn of_earlier_example(&self, shards: &[PathBuf]) -> Option<Plan> {
        let source = self.scenario.sharing_source();
        let first = shards.first()?;
        let stored = StoredResults::read(first).ok().filter(|stored| stored.check("scenario.json").is_ok())?;
        let hash = u128::from_str_radix(&stored.declared.scenario_hash, 16).ok()?;
        let text = String::from_utf8(untrusted::read(&first.join("scenario.json"), Scenario::MAX_BYTES).ok()?).ok()?;
        let example = examples::as_released(source, text)?;
        if self.campaign.loaded.has_hash(hash) {
            return None;
        }
        self.scenario
            .clone()
            .with_source(Scenario::from_source(example).policies(&source.policies()).source)
            .validate()
            .ok()
    }

    pub(super) fn write_sweep(
        &self,
        mut directory: RunDir,
        aggregate: Aggregate,
        long_table: bool,
    ) -> Result<Sweep, Error> {
        self.conclude(aggregate, |sweep| {
            sweep.write(&mut directory, long_table)?;
            let provenance = directory.provenance().clone();
            if provenance.keeps_journal() {
                let codec = Codec::for_campaign(&self.campaign);
                let texts = sweep.results.folded.texts();
                directory.stream(journal::FINISHED, |out| {
                    journal::write(out, &provenance, &codec, texts).map_err(|error| error.to_string())
                })?;
            }
            let seeds: Vec<u64> = sweep.results.folded.seeds().into_iter().collect();
            let digests = sweep.results.kept.digests();
            ongoing::close_with_seeds(&mut directory, &self.campaign, &self.scenario.set, None, &seeds, &digests)?;
            Results::written(directory.path())
        })
    }

    /// Judges the runs, and lets `store` make their files.
    fn conclude(
        &self,
        aggregate: Aggregate,
        store: impl FnOnce(sweep::Sweep<'_>) -> Result<Results, Error>,
    ) -> Result<Sweep, Error> {
        let Plan { campaign, notices, replication, .. } = self;
        let mut judged = campaign.conclude(aggregate).map_err(|reason| self.stored_error(reason))?;
        withdraw_unpaired(campaign, &mut judged);
        let failure = |run: &RunSummary| {
            (run.setting, run.seed, run.failed.clone().unwrap_or_default(), self.replay_command(run.setting, run.seed))
        };
        let failed: Vec<_> = judged.kept.failures().map(failure).collect();
        let results = store(sweep::Sweep { campaign, results: &judged, replication, failed: &failed, notices })?;
        Ok(Sweep { results, reused: 0 })
    }
}

impl Sweep {
    #[cfg(feature = "cli")]
    pub(super) fn into_results(self) -> Results {
        self.results
    }

    /// The number of runs that were reused from earlier results in the sweep's directory instead of being simulated.
    pub fn reused_runs(&self) -> usize {
        self.reused
    }

    /// The summary of the results as the command line prints it, `width` columns wide, with ANSI styles.
    #[cfg(feature = "cli")]
    pub fn text(&self, width: usize) -> Result<String, Error> {
        Ok(self.results.text(width))
    }

    /// The summary with all settings, tables and reasons, as `--details` prints it.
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

const FORM: &str = "needs the form I/N, like 1/4 for the first of four";

impl Shard {
    /// Selects shard `number`, counted from 1, out of `of` shards.
    pub fn new(number: u32, of: u32) -> Result<Shard, Error> {
        match of {
            0 => Err(Error::input(FORM)),
            _ if u64::from(of) > MAX_RUNS => Err(Error::input(format!("there are at most {MAX_RUNS} shards"))),
            _ if (1..=of).contains(&number) => Ok(Shard { number, of }),
            _ => Err(Error::input(format!("the shard number must be from 1 to {of}"))),
        }
    }

    /// The shard's number, and the number of shards.
    pub fn pair(self) -> (u32, u32) {
        (self.number, self.of)
    }
}

impl FromStr for Shard {
    type Err = Error;

    fn from_str(text: &str) -> Result<Shard, Error> {
        let numbers = text.split_once('/').and_then(|(number, of)| Some((number.parse().ok()?, of.parse().ok()?)));
        numbers.map_or(Err(Error::input(FORM)), |(number, of)| Shard::new(number, of))
    }
}

impl ShardResult {
    /// `Failed` if the simulator failed in a run.
    pub fn status(&self) -> Status {
        if self.failed > 0 { Status::Failed } else { Status::Passed }
    }
}
