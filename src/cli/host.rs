//! The terminal as the host of simulations: progress on standard error, which never appears in files and pipes.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};

use super::out::{Stop, is_heard_by_a_person, print_data, say, say_again};
use super::{panics, stop};
use crate::{Host, Progress, Scenario, Threads};

/// A run that takes less is over before anybody has read its bar.
const SOON: Duration = Duration::from_secs(1);

/// What is shown besides messages.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Display {
    /// No progress.
    Quiet,
    /// The progress of sweeps, checks and shrinking.
    Progress,
    /// The virtual time of a single run.
    Time,
    /// Progress, and each failing seed on standard output.
    FailingSeeds,
}

pub(super) struct Terminal {
    threads: Threads,
    display: Display,
    bar: ProgressBar,
    /// Whether a line of progress is on the screen.
    has_line: AtomicBool,
    /// Why standard output cannot be written, which ends the work.
    #[expect(clippy::disallowed_types, reason = "a host is shared between threads")]
    unheard: std::sync::OnceLock<Stop>,
}

impl Terminal {
    pub fn new(jobs: Option<u16>, display: Display) -> Arc<Terminal> {
        let is_shown = display != Display::Quiet && is_heard_by_a_person();
        let target = if is_shown { ProgressDrawTarget::stderr() } else { ProgressDrawTarget::hidden() };
        let (threads, bar) = (Threads(jobs.map_or(0, usize::from)), ProgressBar::with_draw_target(None, target));
        Arc::new(Terminal { threads, display, bar, has_line: false.into(), unheard: Default::default() })
    }

    /// Does some work with a scenario in this host.
    pub fn with<T>(
        self: Arc<Terminal>,
        scenario: Scenario,
        work: impl FnOnce(Scenario) -> Result<T, crate::Error>,
    ) -> Result<T, Stop> {
        self.end(work(scenario.host(self.clone())))
    }

    /// Removes the progress before a result or an error is printed.
    pub fn end<T>(&self, result: Result<T, crate::Error>) -> Result<T, Stop> {
        if self.bar.length().is_some() {
            self.bar.finish_and_clear();
        } else if self.has_line.load(Ordering::Relaxed) {
            say_again("");
        }
        self.unheard.get().map_or(Ok(()), |stop| Err(stop.clone()))?;
        Ok(result?)
    }

    fn show_line(&self, line: &str) {
        self.has_line.store(true, Ordering::Relaxed);
        say_again(line);
    }

    fn show(&self, position: u64, length: u64, counts: &str) {
        let is_new = self.bar.length().is_none();
        if is_new {
            let style = ProgressStyle::with_template(&format!("{{bar:30}} {counts}, {{eta}} left"));
            self.bar.set_style(style.expect("the template is well-formed"));
        }
        // A sweep that adds seeds grows.
        self.bar.set_length(length);
        self.bar.set_position(position);
        if is_new {
            // What was done before does not count for the estimated time.
            self.bar.reset_eta();
        }
    }
}

impl Host for Terminal {
    fn threads(&self) -> usize {
        self.threads.threads()
    }

    fn is_stopped(&self) -> bool {
        stop::is_asked() || self.unheard.get().is_some()
    }

    fn catch(&self, work: &mut dyn FnMut()) -> Result<(), String> {
        panics::caught(work)
    }

    fn progress(&self, progress: Progress<'_>) {
        match progress {
            Progress::Message(line) if self.bar.length().is_some() => self.bar.suspend(|| say(line)),
            Progress::Message(line) => say(line),
            Progress::Runs { done, total } => {
                stop::listen(done < total);
                self.show(done as u64, total as u64, "{pos}/{len} runs");
            }
            Progress::Seeds { done, total, failing, lines } => {
                if let Some(Err(stop)) =
                    lines.filter(|_| self.display == Display::FailingSeeds).map(|lines| print_data(lines.as_bytes()))
                {
                    self.unheard.get_or_init(|| stop);
                }
                if !self.bar.is_hidden() && done.is_multiple_of(64) {
                    self.show_line(&format!("{done} of {total} seeds, {failing} failing"));
                }
            }
            Progress::Fitting { rounds, runs, error } => {
                stop::listen(true);
                if !self.bar.is_hidden() {
                    let error = error.map_or(String::new(), |error| format!(", largest error {:.0}%", 100.0 * error));
                    self.show_line(&format!("round {}, {runs} runs{error}", rounds + 1));
                }
            }
            _ if self.bar.is_hidden() => {}
            Progress::Time(share) if self.display == Display::Time && self.bar.elapsed() > SOON => {
                self.show((share * 1e4) as u64, 10_000, "{percent} %");
            }
            Progress::Time(_) if self.bar.length().is_some() => self.bar.tick(),
            Progress::Time(_) => {}
            Progress::Episodes { setting, settings, done } if done.is_multiple_of(8) => {
                self.show_line(&format!("setting {} of {settings}, {done} episodes", setting + 1));
            }
            Progress::Episodes { .. } => {}
            Progress::Shrinking { runs, operations, faults } => {
                self.show_line(&format!("runs: {runs}; left: operations {operations}, faults {faults}"));
            }
        }
    }
}
