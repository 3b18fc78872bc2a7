//! Writes a sweep to its directory, while its runs are simulated in this or in other processes.

use std::path::Path;

use dynamo_sim_campaign::RoundPlanner;
use dynamo_sim_campaign::advice::Sampling;
use dynamo_sim_campaign::aggregate::{Aggregate, Record};
use dynamo_sim_campaign::runs::RunSummary;
use dynamo_sim_core::cluster::Observer;
use dynamo_sim_core::protocol::plugin;
use dynamo_sim_results::files::replace;
use dynamo_sim_results::folders::{Permission, interrupted_sweep_error};
use dynamo_sim_results::journal::{Codec, DamagePolicy};
use dynamo_sim_results::ongoing::{OpenSweep, REPORT, Refusal, ResumeOptions};
use dynamo_sim_results::sweep::unfinished;
use dynamo_sim_results::{Provenance, ReusableRuns, journal};

use super::stored_extras::StoredExtras;
use crate::api::host::Abort;
use crate::api::{Destination, Error, Existing, Host, Plan, Progress, Shard, Sweep};

/// Identifies one run of a sweep.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Job {
    /// The 0-based number of the setting.
    pub setting: usize,
    /// The seed of the run.
    pub seed: u64,
}

/// A sweep in progress. It locks its directory, and appends each run to a journal from which the sweep can be resumed.
///
/// # Examples
///
/// ```
/// use dynamo_sim::{Scenario, Threads};
///
/// let scenario = Scenario::from_text(r#"{
///   "version": 2, "duration": "1s", "cluster": { "nodes": 3 }, "clients": [{ "rate": "100/s" }]
/// }"#)?;
/// let plan = scenario.seeds(3).validate()?;
///
/// let directory = tempfile::tempdir()?;
/// let mut writer = plan.begin_sweep(directory.path())?;
/// let worker = plan.worker();
/// while let Some(&job) = writer.pending().first() {
///     writer.add(&worker.simulate(job, &Threads(1))?)?;
/// }
/// assert_eq!(writer.finish()?.digests().len(), 3);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug)]
pub struct SweepWriter {
    plan: Plan,
    shard: Option<Shard>,
    destination: Destination,
    pub(in crate::api) open_sweep: OpenSweep,
    /// The runs that must finish before more are planned, sorted by seed and setting. `missing` counts the unfinished
    /// ones.
    round: Vec<Job>,
    missing: usize,
    rounds: RoundPlanner,
    earlier_runs: Option<ReusableRuns>,
    /// The number of runs that were reused from earlier results.
    reused: usize,
}

/// What simulates the runs of a sweep.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::api) enum Simulator {
    Writer,
    /// The caller's workers, which record only what the caller's plan requests.
    Workers,
}

/// Simulates runs for a [`SweepWriter`] in another thread or process, which must have the same plan and build.
#[derive(Debug)]
pub struct Worker {
    plan: Plan,
    codec: Codec,
}

impl Plan {
    /// Starts a sweep whose runs the caller distributes. See [`SweepWriter`] for an example.
    ///
    /// # Errors
    ///
    /// - [`Error::Input`] if the results would overwrite the scenario or a file that it needs.
    /// - [`Error::Stored`] if the journal to resume is damaged or belongs to other runs, or if [`Existing::Resume`]
    ///   finds nothing to resume.
    /// - [`Error::Output`] if the directory cannot be written, is locked by another process, or has content that may
    ///   not be replaced.
    pub fn begin_sweep(&self, destination: impl Into<Destination>) -> Result<SweepWriter, Error> {
        SweepWriter::open(self, &destination.into(), None, Simulator::Workers)
    }

    /// Creates a worker that simulates runs for a sweep started with [`begin_sweep`](Plan::begin_sweep).
    pub fn worker(&self) -> Worker {
        Worker { plan: self.clone(), codec: Codec::for_campaign(&self.campaign) }
    }

    /// Returns all runs, ordered by seed so that an interrupted sweep has runs of all settings. If the sweep adds seeds
    /// adaptively, only the first round is returned.
    pub fn jobs(&self) -> Vec<Job> {
        self.next_round(None, &Aggregate::default(), &mut RoundPlanner::default()).expect("there is no run to read")
    }

    /// Returns the runs that test policies for determinism: the first run of each combination of policies, with the
    /// error to report if two simulations of that run differ.
    pub fn policy_probes(&self) -> Vec<(Job, Error)> {
        let mut seen = std::collections::BTreeSet::new();
        let seed = self.campaign.seeds.0;
        let policies = self.campaign.loaded.settings.iter().map(|setting| setting.spec.policy_names()).enumerate();
        let probes =
            policies.filter(|(_, names)| !names.is_empty() && seen.insert(names.clone())).map(|(setting, names)| {
                let message = format!(
                    "is not deterministic: two runs of setting {setting} with seed {seed} differ. Get time and \
                     randomness from the policy's `cx` argument, avoid libraries with global state, and do not depend \
                     on \
                     hash set iteration order"
                );
                (
                    Job { setting, seed },
                    Error::Bug(plugin::failure_message(&Vec::from_iter(names).join("` or `"), &message)),
                )
            });
        probes.collect()
    }

    /// Returns the runs that are known to be needed and are not in `done`.
    pub(in crate::api) fn next_round(
        &self,
        shard: Option<Shard>,
        done: &Aggregate,
        rounds: &mut RoundPlanner,
    ) -> Result<Vec<Job>, Error> {
        if shard.is_some() {
            return Ok(self.pending_jobs(shard, done));
        }
        let jobs = rounds.next_round(&self.campaign, done).map_err(|error| self.stored_error(error.to_string()))?;
        let mut jobs: Vec<Job> = jobs.into_iter().map(|(setting, seed)| Job { setting, seed }).collect();
        jobs.sort_by_key(|job| (job.seed, job.setting));
        Ok(jobs)
    }

    /// Returns the runs that a sweep into `destination` would reuse from finished results.
    pub(in crate::api) fn earlier_runs(&self, destination: &Destination) -> Option<ReusableRuns> {
        (destination.existing != Existing::Overwrite).then(|| ReusableRuns::open(destination.path(), &self.campaign))?
    }

    fn can_reuse_all(&self, earlier: &ReusableRuns) -> bool {
        self.pending_jobs(None, &Aggregate::default()).iter().all(|job| earlier.has(job.setting as u32, job.seed))
    }

    /// Returns the runs of a shard that are not in `done`.
    pub(in crate::api) fn pending_jobs(&self, shard: Option<Shard>, done: &Aggregate) -> Vec<Job> {
        let (number, count) = shard.map_or((1, 1), Shard::pair);
        let jobs = self.campaign.jobs().into_iter().skip(number as usize - 1).step_by(count as usize);
        let jobs = jobs.filter(|(setting, seed)| !done.has(self.campaign.loaded.settings[*setting].number, *seed));
        let mut jobs: Vec<Job> = jobs.map(|(setting, seed)| Job { setting, seed }).collect();
        jobs.sort_by_key(|job| (job.seed, job.setting));
        jobs
    }

    /// Simulates one run of a sweep. A panic is recorded as the result of the run.
    pub(in crate::api) fn simulate_job(&self, host: &dyn Host, job: Job) -> Result<Record, Error> {
        let checks = &self.campaign.checks;
        let Job { setting, seed } = job;
        let Some(number) = self.campaign.loaded.settings.get(setting).map(|setting| setting.number) else {
            return Err(self.scenario.input_error(format!("unknown setting {setting}")));
        };
        let record = host.catch_unless_stopped(|| {
            let (config, _) =
                self.campaign.config(setting, seed).map_err(|reason| self.scenario.input_error(reason))?;
            let mut recorder = self.operation_recorder(&config);
            let observers = recorder.iter_mut().map(|recorder| recorder as &mut dyn Observer).collect();
            let mut run = match host.simulate_observed(&config, number, checks, true, observers) {
                Ok(run) => run,
                Err(abort) => return Ok(Err(abort)),
            };
            self.evaluate_user_metrics(recorder, &mut run, host)?;
            Ok::<_, Error>(Ok(Record::from_run(&config, &run)))
        });
        match record.unwrap_or_else(|abort| Ok(Err(abort)))? {
            Ok(record) => Ok(record),
            Err(Abort::Panic(message)) => Ok(Record::failed(RunSummary::failed(number, seed, checks, message))),
            Err(Abort::Stopped) => Err(Error::interrupted()),
        }
    }

    /// Simulates jobs in parallel, and passes each result to `on_record` as it arrives. `done` counts the runs finished
    /// earlier.
    pub(in crate::api) fn simulate(
        &self,
        jobs: &[Job],
        mut done: usize,
        rounds: &mut RoundPlanner,
        mut on_record: impl FnMut(Record) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let host = &*self.scenario.host;
        let total = done + jobs.len();
        let expected =
            total + rounds.estimate_remaining_runs(&self.campaign, jobs.iter().map(|job| (job.setting, job.seed)));
        host.progress(Progress::Runs { done, total, expected });
        host.for_each(
            jobs,
            |job| self.simulate_job(host, *job),
            |_, record| {
                let record = record?;
                self.report_panic(&record.summary);
                on_record(record)?;
                done += 1;
                host.progress(Progress::Runs { done, total, expected });
                Ok(())
            },
        )
    }
}

impl Worker {
    /// Simulates a run, and returns the encoded line that [`SweepWriter::add`] takes. A panic is recorded as the result
    /// of the run.
    ///
    /// # Errors
    ///
    /// - [`Error::Input`] if the job's setting does not exist, or if its run cannot be configured.
    /// - [`Error::Interrupted`] if `host` cancels the run.
    pub fn simulate(&self, job: Job, host: &dyn Host) -> Result<String, Error> {
        Ok(self.codec.encode(&self.plan.simulate_job(host, job)?))
    }
}

impl SweepWriter {
    pub(in crate::api) fn open(
        plan: &Plan,
        destination: &Destination,
        shard: Option<Shard>,
        simulator: Simulator,
    ) -> Result<SweepWriter, Error> {
        plan.check_user_metrics()?;
        plan.scenario.check_output_directory(destination.path(), &plan.campaign.loaded)?;
        if destination.has_spot_checks {
            plan.build_spot_check(destination, shard).simulate()?;
        }
        let path = destination.path();
        let header = Provenance::from_campaign(&plan.campaign, shard.map(Shard::pair)).header;
        let resumes = matches!(destination.existing, Existing::Resume | Existing::ResumeIfInterrupted);
        // A batch system can only retry the same command, so a shard truncates a damaged journal instead of failing.
        let damage = if shard.is_some() { DamagePolicy::Truncate } else { DamagePolicy::Reject };
        let earlier = if shard.is_none() { plan.earlier_runs(destination) } else { None };
        let mut extras = StoredExtras::read(plan, destination);
        if simulator == Simulator::Workers && !earlier.as_ref().is_some_and(|earlier| plan.can_reuse_all(earlier)) {
            extras.retain_recorded(|_| false);
        }
        let plan = &plan.with_extras(&extras);
        // Overwriting the results that are being extended loses nothing: their files stay until the new ones, which
        // include all their runs, are written.
        let permission = if earlier.is_some() { Permission::Continue } else { destination.permission() };
        let resumption =
            ResumeOptions { damage, permission, file: plan.scenario.cli_argument(), set: &plan.scenario.set };
        let resumed =
            if resumes { OpenSweep::resume_with(path, &plan.campaign, &header, &resumption) } else { Ok(None) };
        let open_sweep = match resumed {
            Ok(Some(open_sweep)) => open_sweep,
            Ok(None) if earlier.is_some() && journal::has_runs(&path.join(journal::NAME)) => {
                let provenance = Provenance::from_campaign(&plan.campaign, None);
                return Err(interrupted_sweep_error(path, &provenance, &destination.force_hint).into());
            }
            Ok(None) if destination.existing == Existing::Resume && shard.is_none() && earlier.is_none() => {
                let reason = format!("nothing to resume: {} contains no interrupted sweep", path.display());
                return Err(plan.stored_error(reason));
            }
            Ok(None) => OpenSweep::create(path, &plan.campaign, &header, permission)?,
            Err(Refusal::Output(error)) => return Err(error.into()),
            Err(Refusal::Journal(reason)) => return Err(plan.stored_error(reason)),
        };
        if let Some(line) = open_sweep.journal.lines().damaged_line() {
            plan.report_damage(path, line, "the runs from this line on will be repeated");
        }
        destination.report_previous_contents(open_sweep.directory.folder(), &*plan.scenario.host);
        for run in open_sweep.folded.summaries() {
            plan.report_panic(run);
        }
        let mut writer = SweepWriter {
            plan: plan.clone(),
            shard,
            destination: destination.clone().long_table(destination.long_table || extras.has_long_table),
            open_sweep,
            round: Vec::new(),
            missing: 0,
            rounds: RoundPlanner::default(),
            earlier_runs: earlier,
            reused: 0,
        };
        writer.advance()?;
        Ok(writer)
    }

    /// Starts the next round that has runs to simulate, if the current one is complete.
    fn advance(&mut self) -> Result<(), Error> {
        while self.missing == 0 {
            self.round = self.plan.next_round(self.shard, &self.open_sweep.folded, &mut self.rounds)?;
            if self.round.is_empty() {
                break;
            }
            for job in &self.round {
                match self.earlier_runs.as_ref().and_then(|earlier| earlier.text(job.setting as u32, job.seed)) {
                    Some(text) if self.open_sweep.add_text(&text)? => self.reused += 1,
                    _ => self.missing += 1,
                }
            }
        }
        Ok(())
    }

    /// Returns the runs that are still missing. A sweep that adds seeds adaptively may plan more once these are added,
    /// so call this until the list is empty.
    pub fn pending(&self) -> Vec<Job> {
        self.round.iter().copied().filter(|job| !self.open_sweep.folded.has(job.setting as u32, job.seed)).collect()
    }

    /// Adds a run that a [`Worker`] has simulated.
    ///
    /// # Errors
    ///
    /// - [`Error::Stored`] if the line is damaged, belongs to another scenario, or is not one of the pending runs.
    /// - [`Error::Output`] if the journal cannot be written.
    pub fn add(&mut self, run: &str) -> Result<(), Error> {
        let is_pending = |setting: u32, seed| {
            self.round.binary_search_by_key(&(seed, setting as usize), |job| (job.seed, job.setting)).is_ok()
        };
        if !self.open_sweep.add_text_if(run, is_pending)? {
            return Err(Error::stored(
                "a run record is corrupt, belongs to another scenario, or is a duplicate".into(),
            ));
        }
        self.missing -= 1;
        self.advance()
    }

    /// Simulates the missing runs in this process.
    ///
    /// # Errors
    ///
    /// - [`Error::Input`] if a run cannot be configured.
    /// - [`Error::Output`] if the journal cannot be written.
    /// - [`Error::Interrupted`] if the host cancels the sweep. The results so far are written first.
    pub fn simulate_pending(&mut self) -> Result<(), Error> {
        while self.missing > 0 {
            let jobs = self.pending();
            let done = self.open_sweep.folded.count();
            let outcome = self.plan.simulate(&jobs, done, &mut self.rounds, |record| {
                self.open_sweep.record(record)?;
                self.missing -= 1;
                Ok(())
            });
            match outcome {
                Err(Error::Interrupted(_)) => return Err(self.report_interruption(done + jobs.len())),
                outcome => outcome.and_then(|()| self.advance())?,
            }
        }
        if self.destination.has_spot_checks {
            // Spot checks are skipped for `Existing::Overwrite`, but the journal now holds this sweep's own runs.
            // Switch to `Resume` so that they are checked even after `--force`.
            let stored = self.destination.clone().existing(Existing::Resume);
            self.plan.build_spot_check(&stored, self.shard).simulate()?;
        }
        Ok(())
    }

    /// Writes a report of the finished runs, and returns an error that says how to resume.
    fn report_interruption(&self, total: usize) -> Error {
        let OpenSweep { directory, folded: aggregate, .. } = &self.open_sweep;
        let path = directory.path();
        let sampling = self.plan.campaign.sampling;
        let report = unfinished(&self.plan.campaign, total, aggregate);
        let write = |text: String| replace(&path.join(REPORT), text.as_bytes()).map_err(|error| error.to_string());
        Error::Interrupted(report.and_then(write).err().unwrap_or_else(|| {
            format!(
                "interrupted after {} of {}{total} runs; partial results are in {}/{REPORT}; to resume, run {}",
                aggregate.count(),
                if sampling == Sampling::Fixed { "" } else { "at least " },
                path.display(),
                resume_hint(&self.plan, &self.destination),
            )
        }))
    }

    /// Evaluates the runs and writes the results.
    ///
    /// # Errors
    ///
    /// - [`Error::Stored`] if runs are missing. The journal is kept in that case.
    /// - [`Error::Output`] if the results cannot be written.
    pub fn finish(self) -> Result<Sweep, Error> {
        if self.missing > 0 {
            return Err(self.plan.stored_error(format!("{} runs are missing", self.missing)));
        }
        // Not every operating system can remove an open file.
        drop(self.earlier_runs);
        let mut sweep =
            self.plan.write_sweep(self.open_sweep.directory, self.open_sweep.folded, self.destination.long_table)?;
        sweep.reused = self.reused;
        Ok(sweep)
    }
}

/// Describes the command that resumes an interrupted sweep.
fn resume_hint(plan: &Plan, destination: &Destination) -> &'static str {
    match plan.campaign.sampling {
        _ if destination.resumes_automatically && destination.existing == Existing::Overwrite => {
            "the same command without --force"
        }
        _ if destination.resumes_automatically => "the same command",
        _ if destination.existing == Existing::Overwrite => "the same command with --resume in place of --force",
        Sampling::Choice => "`choose` with the same arguments and --resume",
        _ if plan.campaign.loaded.base.has_cases() => "the same command with --resume",
        _ => "`sweep` with the same arguments and --resume",
    }
}

impl Plan {
    pub(in crate::api) fn report_damage(&self, directory: &Path, line: usize, consequence: &str) {
        let path = directory.join(journal::NAME);
        self.scenario.host.notify(&format!("{}:{line}: note: the line is corrupt; {consequence}", path.display()));
    }
}
