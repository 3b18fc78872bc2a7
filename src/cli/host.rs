//! The command line's `Host`, which connects simulations to signal handling, panic handling and the progress line.

#![expect(clippy::disallowed_types, reason = "a host is shared between threads")]

use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::thread::ThreadId;

use super::meter::{self, Reading};
use super::out::{Stop, print_data, say};
use super::{memory, panics, stop};
use crate::{Host, Progress, Scenario, Threads};

/// The kind of progress that is shown in addition to messages.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Display {
    /// The progress of sweeps, checks and shrinking.
    Progress,
    /// The virtual time of a single run.
    Time,
    /// Progress, and each failing seed on standard output.
    FailingSeeds,
    /// Progress, and a line on standard error for each counterexample of an exhaustive check.
    Counterexamples,
}

/// A `Host` that reports progress on the terminal, and stops the work after a signal or an output error.
pub(super) struct Terminal {
    threads: Threads,
    display: Display,
    runs: Mutex<Runs>,
    /// The error from writing to standard output, which stops the work.
    output_error: OnceLock<Stop>,
}

/// The combined progress of many runs. Unfinished runs count fractionally, since each may take hours.
#[derive(Default)]
struct Runs {
    text: String,
    done: f64,
    total: f64,
    /// The work done, in runs: those finished at the start, plus the fractions that all other runs have reported.
    worked: Option<f64>,
    /// The completed fraction of the current run on each thread.
    shares: Vec<(ThreadId, f64)>,
}

impl Runs {
    /// Records that `done` of `total` runs have finished.
    fn count(&mut self, done: u64, total: u64, text: String) -> Reading {
        self.done = done as f64;
        self.total = total as f64;
        self.text = text;
        self.worked.get_or_insert(self.done);
        self.reading()
    }

    /// Records the completed fraction of the current thread's run. Returns `None` unless runs are being counted.
    fn advance(&mut self, fraction: f64) -> Option<Reading> {
        let work_done = self.worked.as_mut()?;
        let thread = std::thread::current().id();
        // Each batch has new threads, so this thread may not have an entry yet.
        let previous =
            self.shares.iter().rposition(|(worker, _)| *worker == thread).map(|index| self.shares.remove(index).1);
        *work_done += fraction - previous.filter(|&before| before <= fraction).unwrap_or(0.0);
        self.shares.drain(..self.shares.len().saturating_sub(1024));
        self.shares.push((thread, fraction));
        Some(self.reading())
    }

    fn reading(&self) -> Reading {
        let fraction = self.done.max(self.worked.unwrap_or(0.0)) / self.total.max(1.0);
        Reading { phase: "runs", text: self.text.clone(), share: fraction, may_end_early: false }
    }
}

impl Terminal {
    pub fn new(jobs: Option<u16>, display: Display) -> Arc<Terminal> {
        // With interpreted policies, more threads would only wait for the interpreter's lock.
        let threads = Threads(if super::load::are_policies_interpreted() { 1 } else { jobs.map_or(0, usize::from) });
        Arc::new(Terminal { threads, display, runs: Mutex::default(), output_error: OnceLock::new() })
    }

    /// Calls `work` with a scenario that uses this host.
    pub fn with<T>(
        self: Arc<Terminal>,
        scenario: Scenario,
        work: impl FnOnce(Scenario) -> Result<T, crate::Error>,
    ) -> Result<T, Stop> {
        self.end(work(scenario.host(self.clone())))
    }

    /// Returns the result of the work, or the output error if writing has failed.
    pub fn end<T>(&self, result: Result<T, crate::Error>) -> Result<T, Stop> {
        self.output_error.get().map_or(Ok(()), |error| Err(error.clone()))?;
        Ok(result?)
    }

    /// Converts a progress report into the next state of the progress line.
    fn reading(&self, progress: Progress<'_>) -> Option<Reading> {
        let mut runs = self.runs.lock().unwrap_or_else(PoisonError::into_inner);
        let run_state = |phase, fraction: f64| Reading {
            phase,
            text: format!("{phase}: {:.0}%", (100.0 * fraction).floor()),
            share: fraction,
            may_end_early: false,
        };
        let search_state = |text, used: u64, budget: u64| Reading {
            phase: "search",
            text,
            share: used as f64 / budget.max(1) as f64,
            may_end_early: true,
        };
        match progress {
            Progress::Time(fraction) if self.display == Display::Time => Some(run_state("simulating", fraction)),
            Progress::Settling(fraction) if self.display == Display::Time => Some(run_state("settling", fraction)),
            Progress::Time(fraction) => runs.advance(fraction),
            Progress::Settling(_) => runs.advance(1.0),
            Progress::Runs { done, total, expected } => {
                let about = if expected > total { "about " } else { "" };
                Some(runs.count(done as u64, expected as u64, format!("{done} of {about}{expected} runs")))
            }
            Progress::Seeds { done, total, failing, .. } => {
                Some(runs.count(done, total, format!("{done} of {total} seeds, {failing} failing")))
            }
            Progress::Experiments { done, budget } => {
                // The runs that look for causes must not count towards the progress of the seeds.
                runs.worked = None;
                Some(search_state(format!("looking for causes, {done} runs"), done, budget))
            }
            Progress::Stories { setting, settings, faults, done, budget } => {
                let prefix =
                    if settings > 1 { format!("setting {} of {settings}, ", setting + 1) } else { String::new() };
                let text = format!("{prefix}{done} stories, now those with {}", crate::pluralize(faults, "fault"));
                Some(search_state(text, setting as u64 * budget + done, (settings as u64).saturating_mul(budget)))
            }
            Progress::Fitting { rounds, runs, runs_max, error } => {
                let error = error.map_or(String::new(), |error| format!(", largest error {:.0}%", 100.0 * error));
                Some(search_state(format!("round {}, {runs} runs{error}", rounds + 1), runs, runs_max))
            }
            Progress::Episodes { setting, settings, done, budget } => {
                let text = format!("setting {} of {settings}, {done} episodes", setting + 1);
                Some(search_state(text, setting as u64 * budget + done, settings as u64 * budget))
            }
            Progress::Shrinking { runs, budget, operations, faults } => Some(search_state(
                format!("{runs} runs, down to {operations} operations and {faults} faults"),
                runs,
                budget,
            )),
            Progress::Message(_) | Progress::Counterexample { .. } => None,
        }
    }
}

impl Host for Terminal {
    fn threads(&self) -> usize {
        self.threads.threads()
    }

    fn is_stopped(&self) -> bool {
        stop::is_requested() || self.output_error.get().is_some()
    }

    fn catch(&self, work: &mut dyn FnMut()) -> Result<(), String> {
        memory::count_as_run(|| panics::caught(work))
    }

    fn progress(&self, progress: Progress<'_>) {
        match progress {
            Progress::Message(line) => say(line),
            Progress::Counterexample { line } if self.display == Display::Counterexamples => say(line),
            Progress::Runs { done, total, .. } => stop::listen(done < total),
            Progress::Fitting { .. }
            | Progress::Shrinking { .. }
            | Progress::Seeds { done: 0, .. }
            | Progress::Stories { done: 0, .. } => stop::listen(true),
            Progress::Seeds { lines: Some(lines), .. } if self.display == Display::FailingSeeds => {
                if let Err(error) = print_data(lines.as_bytes()) {
                    self.output_error.get_or_init(|| error);
                }
            }
            _ => {}
        }
        self.reading(progress).into_iter().for_each(meter::show);
    }
}
