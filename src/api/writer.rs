//! A sweep in its directory, whose runs are simulated here or in other processes.

use std::path::Path;

use super::host::Abort;
use super::{Destination, Error, Existing, Host, Plan, Progress, Shard, Sweep};
use crate::campaign::RunSummary;
use crate::campaign::fold::{Aggregate, Record};
use crate::kernel::sort;
use crate::results::files::write_new;
use crate::results::journal::{self, Codec, Damage};
use crate::results::ongoing::{OpenSweep, REPORT, Refusal, Resumption};
use crate::results::provenance::Provenance;
use crate::results::sweep::unfinished;

/// One run of a sweep.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Job {
    /// The number of the setting, from 0.
    pub setting: usize,
    /// The seed.
    pub seed: u64,
}

/// A sweep in progress. It locks its directory, and keeps each run in a journal from which it can be resumed.
#[derive(Debug)]
pub struct SweepWriter {
    plan: Plan,
    shard: Option<Shard>,
    long_table: bool,
    pub(super) ongoing: OpenSweep,
}

/// Simulates runs for a [`SweepWriter`] in another thread or process, which has the same plan and build.
#[derive(Debug)]
pub struct Worker {
    plan: Plan,
    codec: Codec,
}

impl Plan {
    /// Begins a sweep whose runs the caller distributes.
    pub fn begin_sweep(&self, destination: impl Into<Destination>) -> Result<SweepWriter, Error> {
        SweepWriter::open(self, &destination.into(), None)
    }

    /// A worker for such a sweep.
    pub fn worker(&self) -> Worker {
        Worker { plan: self.clone(), codec: Codec::new(&self.campaign) }
    }

    /// All runs, seed by seed, so that an interrupted sweep has runs of all settings.
    pub fn jobs(&self) -> Vec<Job> {
        self.jobs_of(None, &Aggregate::default())
    }

    /// Those of a shard that are not done.
    pub(super) fn jobs_of(&self, shard: Option<Shard>, done: &Aggregate) -> Vec<Job> {
        let (number, of) = shard.map_or((1, 1), Shard::pair);
        let jobs = self.campaign.jobs().into_iter().skip(number as usize - 1).step_by(of as usize);
        let jobs = jobs.filter(|(setting, seed)| !done.has(self.campaign.loaded.settings[*setting].number, *seed));
        let mut jobs: Vec<Job> = jobs.map(|(setting, seed)| Job { setting, seed }).collect();
        sort::by_key(&mut jobs, |job| (job.seed, job.setting));
        jobs
    }

    /// Simulates one run of many. A panic is its result.
    fn record(&self, host: &dyn Host, job: Job) -> Result<Record, Error> {
        let (wanted, Job { setting, seed }) = (&self.campaign.wanted, job);
        let Some(number) = self.campaign.loaded.settings.get(setting).map(|setting| setting.number) else {
            return Err(self.scenario.error(format!("no setting {setting}")));
        };
        let record = host.guarded(|| {
            let (config, _) = self.campaign.config(setting, seed)?;
            Ok(host.simulate(&config, number, wanted, true, None).map(|run| Record::of(&config, &run)))
        });
        match record.unwrap_or_else(|abort| Ok(Err(abort))).map_err(|reason| self.scenario.error(reason))? {
            Ok(record) => Ok(record),
            Err(Abort::Panic(why)) => Ok(Record::failed(RunSummary::failed(number, seed, wanted, why))),
            Err(Abort::Stopped) => Err(Error::interrupted()),
        }
    }

    /// Simulates jobs in parallel, and keeps them in the order in which they end. Others were `done` before.
    pub(super) fn simulate(
        &self,
        jobs: &[Job],
        mut done: usize,
        mut keep: impl FnMut(Record) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let (host, total) = (&*self.scenario.host, done + jobs.len());
        host.progress(Progress::Runs { done, total });
        host.for_each(
            jobs,
            |job| self.record(host, *job),
            |_, record| {
                let record = record?;
                self.report_bug(&record.kept);
                keep(record)?;
                done += 1;
                host.progress(Progress::Runs { done, total });
                Ok(())
            },
        )
    }
}

impl Worker {
    /// Simulates a run, and returns the line that [`SweepWriter::add`] takes.
    pub fn simulate(&self, job: Job, host: &dyn Host) -> Result<String, Error> {
        Ok(self.codec.text(&self.plan.record(host, job)?))
    }
}

impl SweepWriter {
    pub(super) fn open(plan: &Plan, destination: &Destination, shard: Option<Shard>) -> Result<SweepWriter, Error> {
        let (path, header) = (destination.path(), Provenance::of(&plan.campaign, shard.map(Shard::pair)).header);
        let resumes = matches!(destination.existing, Existing::Resume | Existing::ResumeIfInterrupted);
        // A batch system can only retry the same command, so a shard repairs its journal.
        let damage = if shard.is_some() { Damage::Drop } else { Damage::Refuse };
        let how = Resumption { damage, file: plan.scenario.argument(), set: &plan.scenario.set };
        let resumed = if resumes { OpenSweep::resume_with(path, &plan.campaign, &header, &how) } else { Ok(None) };
        let ongoing = match resumed {
            Ok(Some(ongoing)) => ongoing,
            Ok(None) if destination.existing == Existing::Resume && shard.is_none() => {
                let reason = format!("nothing to resume: {} holds no interrupted sweep", path.display());
                return Err(plan.stored_error(reason));
            }
            Ok(None) => OpenSweep::begin(path, &plan.campaign, &header, destination.may())?,
            Err(Refusal::Output(error)) => return Err(error.into()),
            Err(Refusal::Journal(reason)) => return Err(plan.stored_error(reason)),
        };
        if let Some(line) = ongoing.journal.lines().damaged_line() {
            plan.report_damage(path, line, "the runs from there on are repeated");
        }
        ongoing.folded.runs().for_each(|run| plan.report_bug(run));
        Ok(SweepWriter { plan: plan.clone(), shard, long_table: destination.long_table, ongoing })
    }

    /// The runs that are still missing.
    pub fn pending(&self) -> Vec<Job> {
        self.plan.jobs_of(self.shard, &self.ongoing.folded)
    }

    /// Keeps a run that a [`Worker`] has simulated.
    pub fn add(&mut self, run: &str) -> Result<(), Error> {
        let is_new = self.ongoing.add_text(run)?;
        is_new
            .then_some(())
            .ok_or_else(|| Error::stored("a run is damaged, from another scenario, or a duplicate".into()))
    }

    /// Simulates the missing runs here. If it is stopped, it writes the numbers so far.
    pub fn simulate_pending(&mut self) -> Result<(), Error> {
        let (jobs, done) = (self.pending(), self.ongoing.folded.count());
        let ended = self.plan.simulate(&jobs, done, |record| Ok(self.ongoing.add(record)?));
        let Err(Error::Interrupted(_)) = ended else { return ended };
        let OpenSweep { directory, folded, .. } = &self.ongoing;
        let (total, place) = (done + jobs.len(), directory.path());
        let report = unfinished(&self.plan.campaign, total, folded);
        let write = |text: String| write_new(&place.join(REPORT), text.as_bytes()).map_err(|error| error.to_string());
        Err(Error::Interrupted(report.and_then(write).err().unwrap_or_else(|| {
            format!(
                "interrupted: {} of {total} runs are done, {}/{REPORT} has their numbers; \
                 `sweep` with the same arguments and --resume continues it",
                folded.count(),
                place.display()
            )
        })))
    }

    /// Judges the runs and writes the results.
    ///
    /// # Errors
    /// Also if runs are missing; the journal stays then.
    pub fn finish(self) -> Result<Sweep, Error> {
        match self.pending().len() {
            0 => self.plan.write_sweep(self.ongoing.directory, self.ongoing.folded, self.long_table),
            missing => Err(self.plan.stored_error(format!("{missing} runs are missing"))),
        }
    }
}

impl Plan {
    pub(super) fn report_damage(&self, directory: &Path, line: usize, consequence: &str) {
        let place = directory.join(journal::NAME);
        self.scenario.host.say(&format!("{}:{line}: note: the line is damaged; {consequence}", place.display()));
    }
}
