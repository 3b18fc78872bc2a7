//! The services that an embedding program provides: threads, cancellation, catching of panics and progress reports.

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::channel;
use std::thread;
use std::time::Duration;

pub(super) use dynamo_sim_campaign::runs::Abort;
use dynamo_sim_campaign::runs::{Checks, RunResult, simulate_while};
use dynamo_sim_core::cluster::{Observer, RunConfig};
use dynamo_sim_core::kernel::{SimTime, Span};

/// The embedding program, which controls threads, cancellation and progress reports. A host never changes a result.
///
/// # Examples
///
/// ```
/// use std::sync::Arc;
/// use dynamo_sim::{Error, Host, Scenario};
///
/// struct Cancelled;
///
/// impl Host for Cancelled {
///     fn is_stopped(&self) -> bool {
///         true
///     }
/// }
///
/// let scenario = Scenario::example("smallest")?.host(Arc::new(Cancelled));
/// assert!(matches!(scenario.run(), Err(Error::Interrupted(_))));
/// # Ok::<(), dynamo_sim::Error>(())
/// ```
pub trait Host: Send + Sync {
    /// Returns the number of parallel runs, by default one per CPU. With 1, no thread is spawned.
    fn threads(&self) -> usize {
        Threads(0).threads()
    }

    /// Returns whether to cancel the work with [`Error::Interrupted`](crate::Error::Interrupted). Once it has returned
    /// `true`, it must keep doing so.
    ///
    /// Measured runs and shrinking poll this every thousand events, and a trace polls it between lines. Diagrams,
    /// exports, playbacks and the trials of a prediction run to completion.
    fn is_stopped(&self) -> bool {
        false
    }

    /// Calls `work` and catches any panic, so that a bug in one run does not abort the others.
    ///
    /// # Errors
    ///
    /// Returns the panic message if `work` panics.
    fn catch(&self, work: &mut dyn FnMut()) -> Result<(), String> {
        // Runs share no state, so unwinding leaves nothing inconsistent.
        catch_unwind(AssertUnwindSafe(work)).map_err(|payload| panic_message(&*payload).into())
    }

    /// Receives a progress report. May be called from any thread.
    fn progress(&self, _progress: Progress<'_>) {}
}

fn panic_message(payload: &(dyn Any + Send)) -> &str {
    let text = payload.downcast_ref::<&str>().copied();
    text.or_else(|| payload.downcast_ref::<String>().map(String::as_str)).unwrap_or("panic with no message")
}

/// A host that uses this number of threads. Zero means one for each CPU that the process may use.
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
pub enum Progress<'a> {
    /// The fraction of its `duration` that a run has simulated, from 0 to 1.
    Time(f64),
    /// The fraction of its `settle` period that a run has simulated, after the clients have stopped.
    Settling(f64),
    /// A sweep has started, or one of its runs has finished.
    #[non_exhaustive]
    Runs {
        /// The number of finished runs.
        done: usize,
        /// The number of runs that are certain to be needed. An adaptive sweep adds more in rounds.
        total: usize,
        /// The number of runs with which the sweep will probably end.
        expected: usize,
    },
    /// A check has started, or has evaluated another seed.
    #[non_exhaustive]
    Seeds {
        /// The number of evaluated seeds.
        done: u64,
        /// The number of seeds to evaluate.
        total: u64,
        /// The number of failing seeds so far.
        failing: u64,
        /// A description of the failure, if the latest seed failed.
        lines: Option<&'a str>,
    },
    /// A check has evaluated its seeds, and is repeating runs to find the causes of harms.
    #[non_exhaustive]
    Experiments {
        /// The number of repeated runs.
        done: u64,
        /// The maximum number of repeated runs.
        budget: u64,
    },
    /// An exhaustive check is searching the executions of a setting.
    #[non_exhaustive]
    Stories {
        /// The 0-based number of the setting.
        setting: usize,
        /// The number of settings.
        settings: usize,
        /// The number of faults in the executions now being searched.
        faults: u32,
        /// The number of executions run for this setting.
        done: u64,
        /// The maximum number of executions per setting.
        budget: u64,
    },
    /// An exhaustive check has found a counterexample that fails the check.
    #[non_exhaustive]
    Counterexample {
        /// A message that names the property and the number of faults.
        line: &'a str,
    },
    /// Shrinking has found a smaller scenario.
    #[non_exhaustive]
    Shrinking {
        /// The number of runs so far.
        runs: u64,
        /// The maximum number of runs.
        budget: u64,
        /// The number of operations in the smallest scenario so far.
        operations: usize,
        /// The number of faults in the smallest scenario so far.
        faults: usize,
    },
    /// An estimate of nines has simulated another failure episode.
    #[non_exhaustive]
    Episodes {
        /// The 0-based number of the setting.
        setting: usize,
        /// The number of settings.
        settings: usize,
        /// The number of episodes simulated for this setting.
        done: u64,
        /// The maximum number of episodes per setting.
        budget: u64,
    },
    /// A fit has simulated more runs.
    #[non_exhaustive]
    Fitting {
        /// The number of finished search rounds.
        rounds: u32,
        /// The number of runs so far.
        runs: u64,
        /// The maximum number of runs.
        runs_max: u64,
        /// The largest relative error of a quantile after the latest round.
        error: Option<f64>,
    },
    /// A message that should be shown to the user immediately.
    Message(&'a str),
}

/// How long the workers' results accumulate before the receiver collects them. Waking the receiver for each short run
/// would cost two system calls.
const BATCH_INTERVAL: Duration = Duration::from_millis(5);

impl dyn Host + '_ {
    /// Calls `work` and catches any panic, unless the host has already cancelled.
    pub(super) fn catch_unless_stopped<T>(&self, work: impl FnOnce() -> T) -> Result<T, Abort> {
        if self.is_stopped() {
            return Err(Abort::Stopped);
        }
        self.catch_panic(work)
    }

    /// Calls `work` and catches any panic, even if the host has cancelled.
    pub(super) fn catch_panic<T>(&self, work: impl FnOnce() -> T) -> Result<T, Abort> {
        let mut work = Some(work);
        let mut result = None;
        match self.catch(&mut || result = work.take().map(|work| work())) {
            Ok(()) => Ok(result.expect("a host does the work that it is given")),
            Err(message) => Err(Abort::Panic(message)),
        }
    }

    /// Simulates a run with progress reports and cancellation.
    pub(super) fn simulate(
        &self,
        config: &RunConfig,
        setting: u32,
        checks: &Arc<Checks>,
        keeps_all: bool,
        observer: Option<&mut dyn Observer>,
    ) -> Result<RunResult, Abort> {
        self.simulate_observed(config, setting, checks, keeps_all, observer.into_iter().collect())
    }

    /// Like `simulate`, with any number of observers.
    pub(super) fn simulate_observed(
        &self,
        config: &RunConfig,
        setting: u32,
        checks: &Arc<Checks>,
        keeps_all: bool,
        observers: Vec<&mut dyn Observer>,
    ) -> Result<RunResult, Abort> {
        let mut reported = -1.0;
        let mut should_continue = |now: SimTime| {
            let progress = run_progress(config, now);
            if progress >= reported + 0.002 {
                reported = progress;
                self.progress(if progress <= 1.0 {
                    Progress::Time(progress)
                } else {
                    Progress::Settling(progress - 1.0)
                });
            }
            !self.is_stopped()
        };
        self.catch_unless_stopped(|| {
            simulate_while(config, setting, checks, keeps_all, observers, &mut should_continue)
        })?
        .ok_or(Abort::Stopped)
    }

    /// Applies `work` to the items in parallel, and passes each result with its index to `consume` on this thread as it
    /// arrives. The first error from `consume` stops the work.
    pub(super) fn for_each<T: Sync, R: Send, E>(
        &self,
        items: &[T],
        work: impl Fn(&T) -> R + Sync,
        mut consume: impl FnMut(usize, R) -> Result<(), E>,
    ) -> Result<(), E> {
        let threads = self.threads().min(items.len());
        let counter = AtomicUsize::new(0);
        let next = || {
            let index = counter.fetch_add(1, Ordering::Relaxed);
            items.get(index).map(|item| (index, work(item)))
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
                while let Ok((index, result)) = receiver.try_recv().or_else(|_| {
                    if items.len().saturating_sub(counter.load(Ordering::Relaxed)) > 64 {
                        thread::park_timeout(BATCH_INTERVAL);
                    }
                    receiver.recv()
                }) {
                    consume(index, result)?;
                }
                Ok(())
            })?;
        }
        // This thread does all the work if only one thread is allowed, or if no worker could be spawned.
        std::iter::from_fn(next).try_for_each(|(index, result)| consume(index, result))
    }

    /// Applies `work` to the items in parallel, and returns the results in the order of the items.
    pub(super) fn map<T: Sync, R: Send>(&self, items: &[T], work: impl Fn(&T) -> R + Sync) -> Vec<R> {
        let mut results: Vec<Option<R>> = items.iter().map(|_| None).collect();
        let Ok(()) = self.for_each(items, work, |index, result| {
            results[index] = Some(result);
            Ok::<(), std::convert::Infallible>(())
        });
        results.into_iter().map(|result| result.expect("every item was worked on")).collect()
    }

    pub(super) fn notify(&self, line: &str) {
        self.progress(Progress::Message(line));
    }
}

/// Returns a run's progress: 0 to 1 during the load, and 1 to 2 while it settles. The two phases are reported
/// separately, because a second under load takes many times as long to simulate as an idle one.
fn run_progress(config: &RunConfig, now: SimTime) -> f64 {
    let fraction = |part: Span, whole: Span| if part < whole { part.as_ms() / whole.as_ms() } else { 1.0 };
    match config.duration {
        None => 0.0,
        Some(end) if now <= end => fraction(now.since(SimTime::ZERO), end.since(SimTime::ZERO)),
        Some(end) => 1.0 + fraction(now.since(end), config.settle),
    }
}
