//! The services that an embedding program provides: threads, cancellation, catching of panics and progress reports.

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::channel;
use std::thread;
use std::time::Duration;

pub(super) use crate::campaign::runs::abort::Abort;
use crate::campaign::runs::result::{Checks, RunResult};
use crate::campaign::runs::simulate::simulate_while;
use crate::cluster::config::RunConfig;
use crate::cluster::observation::Observer;
use crate::kernel::time::{SimTime, Span};

/// The embedding program, which controls threads, cancellation and progress reports. A host never changes a result.
pub trait Host: Send + Sync {
    /// The number of parallel runs, by default one for each CPU. With 1, no thread is started.
    fn threads(&self) -> usize {
        Threads(0).threads()
    }

    /// Whether to cancel the work with [`Error::Interrupted`](crate::Error::Interrupted); once true, it must stay so.
    /// Measured runs and those of shrinking poll every thousand events, and a trace between lines. Diagrams, exports,
    /// playbacks and the trials of a prediction run to their end.
    fn is_stopped(&self) -> bool {
        false
    }

    /// Calls `work` and catches its panic, so that a bug in one run does not end the others.
    ///
    /// # Errors
    /// The message of the panic.
    fn catch(&self, work: &mut dyn FnMut()) -> Result<(), String> {
        // A run shares no state, so nothing inconsistent remains.
        catch_unwind(AssertUnwindSafe(work)).map_err(|payload| message(&*payload).into())
    }

    /// Reports progress, from any thread.
    fn progress(&self, _progress: Progress<'_>) {}
}

fn message(payload: &(dyn Any + Send)) -> &str {
    let text = payload.downcast_ref::<&str>().copied();
    text.or_else(|| payload.downcast_ref::<String>().map(String::as_str)).unwrap_or("a panic without a message")
}

/// A host with this number of threads; 0 means one for each CPU that the process may use.
#[derive(Clone, Copy, Debug, Default)]
pub struct Threads(pub usize);

impl Host for Threads {
    fn threads(&self) -> usize {
        if self.0 == 0 { thread::available_parallelism().map_or(1, usize::from) } else { self.0 }
    }
}

/// A progress report to a [`Host`].
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
#[expect(missing_docs, reason = "a field whose name says it has no comment")]
pub enum Progress<'a> {
    /// The fraction of its `duration` that a run has simulated, from 0 to 1.
    Time(f64),
    /// The fraction of its `settle` period that a run has simulated, after the clients have stopped.
    Settling(f64),
    /// A sweep begins, or one of its runs has ended. `total` runs are certain. A choice adds more in rounds, and probably ends
    /// with `expected`.
    #[non_exhaustive]
    Runs { done: usize, total: usize, expected: usize },
    /// A check begins, or has judged another seed. If that seed failed, `lines` describes the failure.
    #[non_exhaustive]
    Seeds { done: u64, total: u64, failing: u64, lines: Option<&'a str> },
    /// A check has judged its seeds, and has repeated `done` runs to find the causes of harms.
    #[non_exhaustive]
    Experiments { done: u64, budget: u64 },
    /// An exhaustive check has run `done` stories of a setting, and is at those with so many faults. `setting` counts from 0.
    #[non_exhaustive]
    Stories { setting: usize, settings: usize, faults: u32, done: u64, budget: u64 },
    /// An exhaustive check has found a story that fails it. `line` names the property and the number of faults.
    #[non_exhaustive]
    Counterexample { line: &'a str },
    /// Shrinking has found a smaller scenario.
    #[non_exhaustive]
    Shrinking { runs: u64, budget: u64, operations: usize, faults: usize },
    /// An estimate of nines has simulated another failure episode. `setting` counts from 0.
    #[non_exhaustive]
    Episodes { setting: usize, settings: usize, done: u64, budget: u64 },
    /// A fit has simulated more runs. `error` is the largest relative error of a quantile after its last round.
    #[non_exhaustive]
    Fitting { rounds: u32, runs: u64, runs_max: u64, error: Option<f64> },
    /// A line that the user should read now.
    Message(&'a str),
}

/// How long the workers' results accumulate before the receiver collects them. Waking the receiver for each short run
/// would cost two system calls.
const GATHERING: Duration = Duration::from_millis(5);

impl dyn Host + '_ {
    pub(super) fn guarded<T>(&self, work: impl FnOnce() -> T) -> Result<T, Abort> {
        if self.is_stopped() {
            return Err(Abort::Stopped);
        }
        self.caught(work)
    }

    /// Calls `work` and catches its panic, even if the host has asked to stop.
    pub(super) fn caught<T>(&self, work: impl FnOnce() -> T) -> Result<T, Abort> {
        let mut work = Some(work);
        let mut result = None;
        match self.catch(&mut || result = work.take().map(|work| work())) {
            Ok(()) => Ok(result.expect("a host does the work that it is given")),
            Err(why) => Err(Abort::Panic(why)),
        }
    }

    /// Simulates a run that reports its progress and can be stopped.
    pub(super) fn simulate(
        &self,
        config: &RunConfig,
        setting: u32,
        checks: &Arc<Checks>,
        keeps_all: bool,
        other: Option<&mut dyn Observer>,
    ) -> Result<RunResult, Abort> {
        let mut reported = -1.0;
        let mut goes_on = |now: SimTime| {
            let shares = shares_done(config, now);
            if shares >= reported + 0.002 {
                reported = shares;
                self.progress(if shares <= 1.0 { Progress::Time(shares) } else { Progress::Settling(shares - 1.0) });
            }
            !self.is_stopped()
        };
        let others = other.into_iter().collect();
        self.guarded(|| simulate_while(config, setting, checks, keeps_all, others, &mut goes_on))?.ok_or(Abort::Stopped)
    }

    /// Works on the items in parallel, and gives each result to `take` on this thread as it comes. The first error of
    /// `take` ends the work.
    pub(super) fn for_each<T: Sync, R: Send, E>(
        &self,
        items: &[T],
        work: impl Fn(&T) -> R + Sync,
        mut take: impl FnMut(usize, R) -> Result<(), E>,
    ) -> Result<(), E> {
        let threads = self.threads().min(items.len());
        let counter = AtomicUsize::new(0);
        let next = || {
            let at = counter.fetch_add(1, Ordering::Relaxed);
            items.get(at).map(|item| (at, work(item)))
        };
        if threads > 1 {
            thread::scope(|scope| {
                let (sender, receiver) = channel();
                for _ in 0..threads {
                    let sender = sender.clone();
                    let next = &next;
                    // A worker ends when no item is left, or when the receiver is gone.
                    let worker = move || std::iter::from_fn(next).try_for_each(|result| sender.send(result)).is_ok();
                    if thread::Builder::new().spawn_scoped(scope, worker).is_err() {
                        break;
                    }
                }
                drop(sender);
                while let Ok((at, result)) = receiver.try_recv().or_else(|_| {
                    if items.len().saturating_sub(counter.load(Ordering::Relaxed)) > 64 {
                        thread::park_timeout(GATHERING);
                    }
                    receiver.recv()
                }) {
                    take(at, result)?;
                }
                Ok(())
            })?;
        }
        // This thread does all the work if only one thread is allowed, or if no worker could be spawned.
        std::iter::from_fn(next).try_for_each(|(at, result)| take(at, result))
    }

    /// The results of parallel work, in the order of the items.
    pub(super) fn map<T: Sync, R: Send>(&self, items: &[T], work: impl Fn(&T) -> R + Sync) -> Vec<R> {
        let mut results: Vec<Option<R>> = items.iter().map(|_| None).collect();
        let Ok(()) = self.for_each(items, work, |at, result| {
            results[at] = Some(result);
            Ok::<(), std::convert::Infallible>(())
        });
        results.into_iter().map(|result| result.expect("every item was worked on")).collect()
    }

    pub(super) fn say(&self, line: &str) {
        self.progress(Progress::Message(line));
    }
}

/// From 0 to 1 during the load, and on to 2 while the run settles. The two are reported separately, because a second of
/// load takes many times as long as a quiet one.
fn shares_done(config: &RunConfig, now: SimTime) -> f64 {
    let share = |part: Span, whole: Span| if part < whole { part.as_ms() / whole.as_ms() } else { 1.0 };
    match config.duration {
        None => 0.0,
        Some(end) if now <= end => share(now.since(SimTime::ZERO), end.since(SimTime::ZERO)),
        Some(end) => 1.0 + share(now.since(end), config.settle),
    }
}
