//! `sweep`: all settings of a scenario with all seeds, at once, with interruptions, or in shards.

use std::fs::File;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::Duration;

use indicatif::ProgressBar;

use super::dry_run::dry_run;
use super::out::{Stop, about, print_data, print_styled, say, title, written};
use super::plan::{NO_HISTORY, Plan, pool};
use super::progress::bar;
use super::stop::Listening;
use super::{BROKEN, Common, FAILED, Format, HELD, INTERRUPTED, NOT_JUDGED};
use crate::campaign::MAX_RUNS;
use crate::campaign::fold::{Folded, Record};
use crate::kernel::sort;
use crate::report::journal::{self, Damage, Header};
use crate::report::merge::withdraw_unpaired;
use crate::report::ongoing::{self, Ongoing, REPORT, Refusal, Resumption, SET_ASIDE};
use crate::report::provenance::Provenance;
use crate::report::run_dir::{Written, write_new};
use crate::report::sweep::{Sweep, unfinished};
use crate::report::terminal;
use crate::report::{May, RunDir};

/// The interval at which a sweep checks for interruptions.
const GLANCE: Duration = Duration::from_millis(50);

/// How long finished runs gather before they are written. Waking the writer for each short run would cost two system calls.
const GATHERING: Duration = Duration::from_millis(5);

#[derive(Debug, Default, clap::Args)]
pub(super) struct SweepArguments {
    /// Scenario file or name of an example; `-` is standard input
    file: String,
    #[command(flatten)]
    common: Common,
    #[command(flatten)]
    how: How,
}

/// Options of sweeps.
#[derive(Debug, Default, clap::Args)]
pub(super) struct How {
    /// Print the planned runs and their estimated cost without running them
    #[arg(long, conflicts_with_all = ["resume"])]
    dry_run: bool,
    /// Run only every N-th run, from the I-th on; `merge` joins the shards
    #[arg(long, value_name = "I/N", value_parser = shard)]
    shard: Option<(u32, u32)>,
    /// Resume an interrupted sweep
    #[arg(long, conflicts_with = "force")]
    resume: bool,
    /// Also write long.csv: a row for each run, window and metric
    #[arg(long, conflicts_with_all = ["dry_run", "shard"])]
    long: bool,
}

/// `I/N` of `--shard`.
fn shard(text: &str) -> Result<(u32, u32), String> {
    const FORM: &str = "needs the form I/N, like 1/4 for the first of four";
    let (number, of) = text.split_once('/').ok_or(FORM)?;
    match (number.parse(), of.parse()) {
        (Ok::<u32, _>(_), Ok(of)) if u64::from(of) > MAX_RUNS => Err(format!("there are at most {MAX_RUNS} shards")),
        (Ok(number), Ok(of)) if (1..=of).contains(&number) => Ok((number, of)),
        (Ok::<u32, _>(_), Ok::<u32, _>(of)) if of > 0 => Err(format!("shards of {of} have the numbers 1 to {of}")),
        _ => Err(FORM.into()),
    }
}

/// Plays the sweep of a scenario.
pub(super) fn sweep(arguments: &SweepArguments) -> Result<u8, Stop> {
    let mut plan = Plan::read(&arguments.file, &arguments.common, false)?;
    play(&mut plan, &arguments.common, &arguments.how, false)
}

/// Plays all runs of a plan and writes their results.
pub(super) fn play(plan: &mut Plan<'_>, common: &Common, how: &How, wants_history: bool) -> Result<u8, Stop> {
    if wants_history && !plan.campaign.loaded.base.measure.history {
        plan.notices.push(NO_HISTORY.into());
    }
    let name = how.shard.map_or("sweep".into(), |(number, of)| format!("shard-{number}-of-{of}"));
    let path = common.out.clone().unwrap_or_else(|| plan.results(&name));
    let mut jobs = plan.campaign.jobs();
    if let Some((number, of)) = how.shard {
        jobs = jobs.into_iter().skip(number as usize - 1).step_by(of as usize).collect();
    }
    if how.dry_run {
        return dry_run(plan, common, &jobs, how.shard, &path);
    }
    let runs = Provenance::of(&plan.campaign, how.shard);
    let header = &runs.header;
    if how.resume && how.shard.is_some() && ongoing::set_aside_headless(&path, &runs)? {
        let place = path.join(journal::NAME);
        say(&format!(
            "{}:1: note: the line is damaged; the file is now {SET_ASIDE}, and all runs are repeated",
            place.display()
        ));
    }
    // A batch system starts a shard by the same command whatever has become of the last try.
    let is_fresh = how.shard.is_some() && !path.join(journal::NAME).is_file();
    let complete = if how.resume && is_fresh { Written::of_runs(&path, &runs) } else { None };
    if let Some(written) = complete {
        return Ok(leave_complete(&written, &path, jobs.len(), common.quiet));
    }
    let ongoing = if how.resume && !is_fresh {
        resume(plan, &common.set, &path, header)?
    } else {
        let may = if common.force { May::Overwrite } else { May::Begin };
        Ongoing::begin(&path, &plan.campaign, header, may)?
    };
    let folded = &ongoing.folded;
    folded.runs().for_each(|run| plan.say_failed(run, &common.set));
    let all = jobs.len();
    jobs.retain(|(setting, seed)| !folded.has(plan.campaign.loaded.settings[*setting].number, *seed));
    let bar = bar(all as u64, "{pos}/{len} runs", common.quiet);
    // Earlier runs do not count for the estimated time.
    bar.set_position(folded.count() as u64);
    bar.reset_eta();
    let mut under_way = UnderWay { plan, set: &common.set, ongoing, all, bar, listening: Listening::begin() };
    let played = under_way.play(jobs, common.jobs);
    under_way.bar.finish_and_clear();
    played?;
    let UnderWay { ongoing, listening, .. } = under_way;
    drop(listening);
    match how.shard {
        None => finish(plan, common, how.long, ongoing.directory, ongoing.folded),
        Some(shard) => finish_shard(plan, common, ongoing, shard),
    }
}

/// Says that a shard has all its runs, and returns the status that it ended with.
fn leave_complete(written: &Written, path: &Path, runs: usize, quiet: bool) -> u8 {
    // A run in which the program failed has no digest.
    let whole = written.manifest["digests"].as_array().map_or(0, Vec::len);
    if whole < runs {
        let failed = runs - whole;
        say(&format!("{} is complete, but the program failed in {failed} of {runs} runs", path.display()));
        return FAILED;
    }
    if !quiet {
        say(&format!("{} is complete", path.display()));
    }
    HELD
}

fn resume(plan: &Plan<'_>, set: &[(String, String)], path: &Path, header: &Header) -> Result<Ongoing, Stop> {
    // A batch system can only retry the same command, so a shard repairs its journal.
    let damage = if header.shard.is_some() { Damage::Drop } else { Damage::Refuse };
    let how = Resumption { damage, file: plan.file, set };
    let resumed = Ongoing::resume_with(path, &plan.campaign, header, &how).map_err(|refusal| match refusal {
        Refusal::Output(error) => Stop::from(error),
        Refusal::Journal(why) => about(plan.file)(why),
    });
    let nothing = || about(plan.file)(format!("nothing to resume: {} holds no interrupted sweep", path.display()));
    let ongoing = resumed?.ok_or_else(nothing)?;
    if let Some(line) = ongoing.journal.lines().damaged_line() {
        let place = path.join(journal::NAME);
        say(&format!("{}:{line}: note: the line is damaged; the runs from there on are repeated", place.display()));
    }
    Ok(ongoing)
}

/// A sweep in progress.
struct UnderWay<'a> {
    plan: &'a Plan<'a>,
    set: &'a [(String, String)],
    ongoing: Ongoing,
    all: usize,
    bar: ProgressBar,
    listening: Listening,
}

impl UnderWay<'_> {
    /// Plays runs in parallel, and keeps them in the order in which they finish. They begin seed by seed, so that an
    /// interrupted sweep has runs of all settings.
    ///
    /// # Errors
    /// If a run is invalid, or cannot be written.
    fn play(&mut self, mut jobs: Vec<(usize, u64)>, threads: Option<u16>) -> Result<(), Stop> {
        sort::by_key(&mut jobs, |(setting, seed)| (*seed, *setting));
        let plan = self.plan;
        let pool = pool(threads).map_err(about(plan.file))?;
        let is_over = AtomicBool::new(false);
        let (sender, receiver) = channel();
        // This thread does not belong to the pool: it writes the results of the others.
        pool.in_place_scope(|scope| {
            for (setting, seed) in jobs {
                let (sender, is_over) = (sender.clone(), &is_over);
                scope.spawn(move |_| {
                    if !is_over.load(Ordering::Relaxed) {
                        // The receiver is gone if the sweep has failed.
                        let _ = sender.send(plan.play_one(setting, seed));
                    }
                });
            }
            drop(sender);
            let ended = loop {
                let next = receiver.try_recv().or_else(|_| {
                    std::thread::park_timeout(GATHERING);
                    receiver.recv_timeout(GLANCE)
                });
                let kept = match next {
                    Ok(record) => record.map_err(about(plan.file)).and_then(|record| self.keep(record)),
                    Err(RecvTimeoutError::Timeout) => Ok(()),
                    Err(RecvTimeoutError::Disconnected) => break Ok(()),
                };
                if kept.is_err() {
                    break kept;
                }
                self.bar.tick();
                if self.listening.is_asked() {
                    self.leave();
                }
            };
            is_over.store(true, Ordering::Relaxed);
            ended
        })
    }

    /// A run has finished.
    fn keep(&mut self, record: Record) -> Result<(), Stop> {
        self.bar.suspend(|| self.plan.say_failed(&record.kept, self.set));
        self.ongoing.add(record)?;
        self.bar.inc(1);
        Ok(())
    }

    /// Writes the intermediate report and exits. Runs in progress are discarded.
    fn leave(&self) -> ! {
        self.bar.finish_and_clear();
        let Ongoing { directory, folded, .. } = &self.ongoing;
        let report = unfinished(&self.plan.campaign, self.all, folded);
        let write = |text: String| write_new(&directory.path().join(REPORT), text.as_bytes());
        let written = report.and_then(|text| write(text).map_err(|error| error.to_string()));
        let (done, place) = (folded.count(), directory.path().display());
        say(&match written {
            Ok(()) => format!(
                "interrupted: {done} of {} runs are done, {place}/{REPORT} has their numbers; \
                 `sweep` with the same arguments and --resume goes on",
                self.all
            ),
            Err(error) => error.clone(),
        });
        std::process::exit(INTERRUPTED)
    }
}

/// Judges the runs of a sweep, writes its files and prints the results.
pub(super) fn finish(
    plan: &Plan<'_>,
    common: &Common,
    long: bool,
    mut directory: RunDir,
    folded: Folded,
) -> Result<u8, Stop> {
    let campaign = &plan.campaign;
    let unread = |why: String| about(plan.file)(why);
    let mut results = campaign.judge(folded).map_err(unread)?;
    withdraw_unpaired(campaign, &mut results);
    let failed: Vec<(u32, u64, String, String)> = results
        .kept
        .failed()
        .map(|run| {
            let why = run.failed.clone().unwrap_or_default();
            (run.setting, run.seed, why, plan.replay(run.setting, run.seed, &common.set))
        })
        .collect();
    let status = match results.status() {
        "held" => HELD,
        "broken" => BROKEN,
        "failed" => FAILED,
        _ => NOT_JUDGED,
    };
    let (replication, notices) = (&plan.replication, &plan.notices);
    let sweep = Sweep { campaign, results: &results, replication, failed: &failed, notices };
    sweep.write(&mut directory, long)?;
    let seeds: Vec<u64> = results.folded.seeds().into_iter().collect();
    ongoing::close_with_seeds(&mut directory, campaign, &common.set, None, &seeds, &results.kept.digests())?;
    if common.quiet {
        return Ok(status);
    }
    match common.format {
        Format::Json => print_data(sweep.summary().as_bytes()),
        Format::Csv => {
            let runs = File::open(directory.path().join("runs.csv"));
            written(runs.and_then(|mut runs| std::io::copy(&mut runs, &mut std::io::stdout().lock())).map(|_| ()))
        }
        Format::Text => {
            let loaded = &campaign.loaded;
            let mut asked: Vec<_> = campaign.wanted.queries.iter().map(|query| query.metric.clone()).collect();
            asked.dedup();
            let text = terminal::sweep(&title(loaded, notices), loaded, &results, &asked).map_err(unread)?;
            print_styled(&format!("{text}results in {}\n", directory.path().display()))
        }
    }?;
    Ok(status)
}

/// A shard consists of its sorted journal. Expectations are judged when all shards are joined.
fn finish_shard(plan: &Plan<'_>, common: &Common, ongoing: Ongoing, shard: (u32, u32)) -> Result<u8, Stop> {
    let Ongoing { mut directory, journal, folded, .. } = ongoing;
    let kept = folded.kept(&plan.campaign.wanted);
    let status = if kept.failed().next().is_some() { FAILED } else { HELD };
    directory.stream(journal::COMPLETE, |out| journal.sorted(out).map_err(|error| error.to_string()))?;
    ongoing::close(&mut directory, &plan.campaign, &common.set, Some(shard), &kept.digests())?;
    if !common.quiet {
        let (number, of) = shard;
        say(&format!(
            "shard {number} of {of}: {} runs in {}; `merge` joins the {of} shards and judges them",
            folded.count(),
            directory.path().display()
        ));
    }
    Ok(status)
}
