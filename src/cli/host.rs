//! The command line's `Host`, which connects simulations to signal handling, panic handling and the progress line.

#![expect(clippy::disallowed_types, reason = "a host is shared between threads")]

use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::thread::ThreadId;

use super::output::{CliError, print_data, print_message};
use super::progress::{self, ProgressState};
use super::{memory, panics, signals};
use crate::{Host, Progress, Scenario, Threads};

/// The kind of progress that is shown in addition to messages.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ProgressMode {
    /// The progress of sweeps, checks and shrinking.
    Aggregate,
    /// The virtual time of a single run.
    VirtualTime,
    /// Progress, and each failing seed on standard output.
    FailingSeeds,
    /// Progress, and a line on standard error for each counterexample of an exhaustive check.
    Counterexamples,
}

/// A `Host` that reports progress on the terminal, and stops the work after a signal or an output error.
pub(super) struct TerminalHost {
    threads: Threads,
    mode: ProgressMode,
    runs: Mutex<RunProgress>,
    /// The error from writing to standard output, which stops the work.
    output_error: OnceLock<CliError>,
}

/// The combined progress of many runs. Unfinished runs count fractionally, since each may take hours.
#[derive(Default)]
struct RunProgress {
    text: String,
    done: f64,
    total: f64,
    /// The work done so far, measured in runs: the number that had finished when counting began, plus the fractions
    /// reported since. `None` while runs are not being counted.
    work_done: Option<f64>,
    /// The completed fraction of the current run on each thread.
    thread_fractions: Vec<(ThreadId, f64)>,
}

impl RunProgress {
    /// Records that `done` of `total` runs have finished.
    fn set_counts(&mut self, done: u64, total: u64, text: String) -> ProgressState {
        self.done = done as f64;
        self.total = total as f64;
        self.text = text;
        self.work_done.get_or_insert(self.done);
        self.state()
    }

    /// Records the completed fraction of the current thread's run. Returns `None` unless runs are being counted.
    fn advance(&mut self, fraction: f64) -> Option<ProgressState> {
        let work_done = self.work_done.as_mut()?;
        let thread = std::thread::current().id();
        // Each batch has new threads, so this thread may not have an entry yet.
        let previous = self
            .thread_fractions
            .iter()
            .rposition(|(worker, _)| *worker == thread)
            .map(|index| self.thread_fractions.remove(index).1);
        *work_done += fraction - previous.filter(|&before| before <= fraction).unwrap_or(0.0);
        self.thread_fractions.drain(..self.thread_fractions.len().saturating_sub(1024));
        self.thread_fractions.push((thread, fraction));
        Some(self.state())
    }

    fn state(&self) -> ProgressState {
        let fraction = self.done.max(self.work_done.unwrap_or(0.0)) / self.total.max(1.0);
        ProgressState { phase: "runs", text: self.text.clone(), fraction, may_end_early: false }
    }
}

impl TerminalHost {
    pub(super) fn new(jobs: Option<u16>, display: ProgressMode) -> Arc<TerminalHost> {
        // With interpreted policies, more threads would only wait for the interpreter's lock.
        let threads = Threads(if super::load::are_policies_interpreted() { 1 } else { jobs.map_or(0, usize::from) });
        Arc::new(TerminalHost { threads, mode: display, runs: Mutex::default(), output_error: OnceLock::new() })
    }

    /// Calls `work` with a scenario that uses this host.
    pub(super) fn run<T>(
        self: Arc<TerminalHost>,
        scenario: Scenario,
        work: impl FnOnce(Scenario) -> Result<T, crate::Error>,
    ) -> Result<T, CliError> {
        self.finish(work(scenario.host(self.clone())))
    }

    /// Returns the result of the work, or the output error if writing has failed.
    pub(super) fn finish<T>(&self, result: Result<T, crate::Error>) -> Result<T, CliError> {
        self.output_error.get().map_or(Ok(()), |error| Err(error.clone()))?;
        Ok(result?)
    }

    /// Converts a progress report into the next state of the progress line.
    fn update_progress(&self, progress: Progress<'_>) -> Option<ProgressState> {
        let mut runs = self.runs.lock().unwrap_or_else(PoisonError::into_inner);
        let run_state = |phase, fraction: f64| ProgressState {
            phase,
            text: format!("{phase}: {:.0}%", (100.0 * fraction).floor()),
            fraction,
            may_end_early: false,
        };
        let search_state = |text, used: u64, budget: u64| ProgressState {
            phase: "search",
            text,
            fraction: used as f64 / budget.max(1) as f64,
            may_end_early: true,
        };
        match progress {
            Progress::Time(fraction) if self.mode == ProgressMode::VirtualTime => {
                Some(run_state("simulating", fraction))
            }
            Progress::Settling(fraction) if self.mode == ProgressMode::VirtualTime => {
                Some(run_state("settling", fraction))
            }
            Progress::Time(fraction) => runs.advance(fraction),
            Progress::Settling(_) => runs.advance(1.0),
            Progress::Runs { done, total, expected } => {
                let about = if expected > total { "about " } else { "" };
                Some(runs.set_counts(done as u64, expected as u64, format!("{done} of {about}{expected} runs")))
            }
            Progress::Seeds { done, total, failing, .. } => {
                Some(runs.set_counts(done, total, format!("{done} of {total} seeds, {failing} failing")))
            }
            Progress::Experiments { done, budget } => {
                // The runs that look for causes must not count towards the progress of the seeds.
                runs.work_done = None;
                Some(search_state(format!("searching for causes, {done} runs"), done, budget))
            }
            Progress::Stories { setting, settings, faults, done, budget } => {
                let prefix =
                    if settings > 1 { format!("setting {} of {settings}, ", setting + 1) } else { String::new() };
                let text = format!("{prefix}{done} executions, now trying {}", crate::pluralize(faults, "fault"));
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
                format!(
                    "{}, down to {} and {}",
                    crate::pluralize(runs, "run"),
                    crate::pluralize(operations, "operation"),
                    crate::pluralize(faults, "fault")
                ),
                runs,
                budget,
            )),
            Progress::Message(_) | Progress::Counterexample { .. } => None,
        }
    }
}

impl Host for TerminalHost {
    fn threads(&self) -> usize {
        self.threads.threads()
    }

    fn is_stopped(&self) -> bool {
        signals::is_stop_requested() || self.output_error.get().is_some()
    }

    fn catch(&self, work: &mut dyn FnMut()) -> Result<(), String> {
        memory::track_run(|| panics::catch_panic(work))
    }

    fn progress(&self, progress: Progress<'_>) {
        match progress {
            Progress::Message(line) => print_message(line),
            Progress::Counterexample { line } if self.mode == ProgressMode::Counterexamples => print_message(line),
            Progress::Runs { done, total, .. } => signals::set_deferred(done < total),
            Progress::Fitting { .. }
            | Progress::Shrinking { .. }
            | Progress::Seeds { done: 0, .. }
            | Progress::Stories { done: 0, .. } => signals::set_deferred(true),
            Progress::Seeds { lines: Some(lines), .. } if self.mode == ProgressMode::FailingSeeds => {
                if let Err(error) = print_data(lines.as_bytes()) {
                    self.output_error.get_or_init(|| error);
                }
            }
            _ => {}
        }
        self.update_progress(progress).into_iter().for_each(progress::update);
    }
}
