//! Signal handling. A signal exits the program immediately, unless a sweep, check, fit or shrink is in progress, which
//! first reports its intermediate results.

#[cfg(unix)]
use std::sync::atomic::AtomicBool;
use std::sync::atomic::{AtomicU8, AtomicU32, Ordering};

use super::output::CliError;
use super::{EXIT_INTERRUPTED, subprocess, suite};

/// A signal exits the program immediately.
const EXIT_ON_SIGNAL: u8 = 0;
/// A sweep, check, fit, shrink, suite or child process is in progress, so a signal only requests a stop.
const DEFER_SIGNAL: u8 = 1;
/// A signal was received.
const STOP_REQUESTED: u8 = 2;

/// How long to wait after a signal before forcing an exit, if Python policies are in use. A policy may never return.
const GRACE_PERIOD: std::time::Duration = std::time::Duration::from_secs(3);

/// Signals that arrive within this time of the first are the same request. `timeout`, for example, signals the process
/// and then its process group.
const REPEAT_WINDOW: std::time::Duration = std::time::Duration::from_millis(250);

static STATE: AtomicU8 = AtomicU8::new(EXIT_ON_SIGNAL);

/// The PID of the child process that does the work, or 0 if there is none.
static CHILD_PID: AtomicU32 = AtomicU32::new(0);

/// `signal-hook` needs a flag to set. Nothing reads it.
#[cfg(unix)]
static UNUSED_FLAG: AtomicBool = AtomicBool::new(false);

/// Installs the handlers for Ctrl-C, SIGTERM and SIGHUP.
///
/// A file gets its final name only when it is complete, and the manifest is written last, so exiting at any time leaves
/// nothing that looks like results. If no handler can be installed, the signal's default action ends the program.
pub(super) fn install_handlers() {
    #[cfg(not(unix))]
    let _ = ctrlc::set_handler(on_signal);
    #[cfg(unix)]
    {
        let _ = handle_unless_ignored();
        // Exceeding the file size limit should be a write error, like a full disk, instead of killing the program.
        let _ = signal_hook::flag::register(signal_hook::consts::SIGXFSZ, &UNUSED_FLAG);
        // Some supervisors start programs with SIGCHLD ignored, which discards the exit status of child processes.
        // Registering a handler undoes that.
        let _ = signal_hook::flag::register(signal_hook::consts::SIGCHLD, &UNUSED_FLAG);
    }
}

/// Records a signal, and returns whether it only repeats the first.
#[expect(clippy::disallowed_types, reason = "signals reach the whole process, in real time")]
fn is_repeated_signal() -> bool {
    static FIRST_SIGNAL_AT: std::sync::OnceLock<std::time::Instant> = std::sync::OnceLock::new();
    let is_repeated = FIRST_SIGNAL_AT.get().is_some_and(|first| first.elapsed() < REPEAT_WINDOW);
    FIRST_SIGNAL_AT.get_or_init(std::time::Instant::now);
    is_repeated
}

fn on_signal() {
    if is_repeated_signal() {
        return;
    }
    let previous = STATE
        .compare_exchange(DEFER_SIGNAL, STOP_REQUESTED, Ordering::SeqCst, Ordering::SeqCst)
        .unwrap_or_else(|state| state);
    match previous {
        // On Unix a child gets Ctrl-C from both the terminal and the parent, so only the parent can tell whether it was
        // pressed twice. Elsewhere nothing is forwarded, and the child counts the signals itself.
        STOP_REQUESTED if cfg!(unix) && subprocess::current_task().is_some() => {}
        _ if CHILD_PID.load(Ordering::SeqCst) != 0 => signal_child(previous == STOP_REQUESTED),
        // A policy in an endless loop never lets its run see the signal. The journal has all finished runs in any case.
        DEFER_SIGNAL if super::load::are_policies_interpreted() => {
            let _ = std::thread::Builder::new().spawn(|| {
                std::thread::park_timeout(GRACE_PERIOD);
                exit_interrupted();
            });
        }
        DEFER_SIGNAL => {}
        // No work defers the signal, or this is the second signal.
        _ => exit_interrupted(),
    }
}

fn exit_interrupted() -> ! {
    let error = CliError { status: EXIT_INTERRUPTED as u8, message: "interrupted".into() };
    if !suite::forward_error(&error) {
        error.report();
    }
    std::process::exit(EXIT_INTERRUPTED)
}

/// Forwards signals to `child` from now on, including a signal that has just arrived.
pub(super) fn forward_signals_to(child: Option<u32>) {
    CHILD_PID.store(child.unwrap_or(0), Ordering::SeqCst);
    if is_stop_requested() {
        signal_child(false);
    }
}

/// Asks the child to stop, or kills it if `force` is set. The child may have inherited a disposition to ignore the
/// usual signals, so the request uses SIGUSR1.
#[cfg(unix)]
fn signal_child(force: bool) {
    use rustix::process::{Pid, Signal, kill_process};
    if let Some(child) = i32::try_from(CHILD_PID.load(Ordering::SeqCst)).ok().and_then(Pid::from_raw) {
        let _ = kill_process(child, if force { Signal::KILL } else { Signal::USR1 });
    }
}

/// Does nothing, since Ctrl-C already reaches all processes of the console.
#[cfg(not(unix))]
fn signal_child(_force: bool) {}

/// Installs a handler for each termination signal, unless the parent set it to be ignored, as `nohup` does.
#[cfg(unix)]
fn handle_unless_ignored() -> std::io::Result<()> {
    use std::io::Read;

    use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM, SIGUSR1};

    let bit = |signal: i32| 1_u64 << (signal - 1);
    // If the system does not list ignored signals as Linux does, SIGHUP is left alone.
    let ignored = super::memory::read_proc_status("SigIgn").and_then(|mask| u64::from_str_radix(&mask, 16).ok());
    let ignored = ignored.unwrap_or(bit(SIGHUP));
    let (mut signals, sender) = std::os::unix::net::UnixStream::pair()?;
    std::thread::Builder::new().spawn(move || {
        while signals.read_exact(&mut [0]).is_ok() {
            on_signal();
        }
    })?;
    let termination_signals = [SIGINT, SIGTERM, SIGHUP].into_iter().filter(|signal| ignored & bit(*signal) == 0);
    for signal in termination_signals.chain(subprocess::current_task().map(|_| SIGUSR1)) {
        signal_hook::low_level::pipe::register(signal, sender.try_clone()?)?;
    }
    Ok(())
}

/// Sets whether the first signal only requests a stop instead of ending the program.
pub(super) fn set_deferred(deferred: bool) {
    if deferred {
        let _ = STATE.compare_exchange(EXIT_ON_SIGNAL, DEFER_SIGNAL, Ordering::SeqCst, Ordering::SeqCst);
    } else {
        STATE.store(EXIT_ON_SIGNAL, Ordering::SeqCst);
    }
}

/// Returns whether a signal has requested a stop.
pub(super) fn is_stop_requested() -> bool {
    STATE.load(Ordering::Relaxed) == STOP_REQUESTED
}
