//! Signals: the program stops at once, unless a sweep, a fit or a shrink is in progress, which writes its intermediate results first.

#[cfg(unix)]
use std::sync::atomic::AtomicBool;
use std::sync::atomic::{AtomicU8, Ordering};

use super::INTERRUPTED;
use super::out::say;

/// A signal stops the program at once.
const AT_ONCE: u8 = 0;
/// Such work is in progress and handles the signal.
const HEARD: u8 = 1;
/// A signal was received.
const ASKED: u8 = 2;

/// How long work with Python policies may take to stop.
const PATIENCE: std::time::Duration = std::time::Duration::from_secs(3);

static STATE: AtomicU8 = AtomicU8::new(AT_ONCE);

/// `signal-hook` needs a flag to set. Nothing reads it: the failed write already reports the error.
#[cfg(unix)]
static TOO_LARGE: AtomicBool = AtomicBool::new(false);

/// Installs the handler for Ctrl-C, SIGTERM and SIGHUP. A file gets its name only when it is complete, and the manifest is
/// written last, so stopping at any time leaves nothing that looks like results. If no handler can be installed, the
/// system stops the program.
pub(super) fn on_signals() {
    #[cfg(not(unix))]
    let _ = ctrlc::set_handler(on_signal);
    #[cfg(unix)]
    {
        let _ = handle_unless_ignored();
        // A file that grows beyond a limit is an error like a full disk, not the end of the program.
        let _ = signal_hook::flag::register(signal_hook::consts::SIGXFSZ, &TOO_LARGE);
    }
}

fn on_signal() {
    // A second signal stops the program at once.
    if STATE.compare_exchange(HEARD, ASKED, Ordering::SeqCst, Ordering::SeqCst).is_err() {
        say("interrupted");
        std::process::exit(INTERRUPTED);
    }
    // A policy that loops never lets its run see the signal. The journal has all finished runs in any case.
    if super::load::are_policies_interpreted() {
        let _ = std::thread::Builder::new().spawn(|| {
            std::thread::park_timeout(PATIENCE);
            on_signal();
        });
    }
}

/// A signal that the parent has set to be ignored, as `nohup` does, gets no handler.
#[cfg(unix)]
fn handle_unless_ignored() -> std::io::Result<()> {
    use std::io::Read;

    use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};

    let bit = |signal: i32| 1_u64 << (signal - 1);
    // Where the system does not list them as Linux does, SIGHUP is left as it is.
    let ignored = super::memory::process_status("SigIgn").and_then(|mask| u64::from_str_radix(&mask, 16).ok());
    let ignored = ignored.unwrap_or(bit(SIGHUP));
    let (mut signals, sender) = std::os::unix::net::UnixStream::pair()?;
    std::thread::Builder::new().spawn(move || {
        while signals.read_exact(&mut [0]).is_ok() {
            on_signal();
        }
    })?;
    for signal in [SIGINT, SIGTERM, SIGHUP].into_iter().filter(|signal| ignored & bit(*signal) == 0) {
        signal_hook::low_level::pipe::register(signal, sender.try_clone()?)?;
    }
    Ok(())
}

/// While a sweep listens, the first signal only sets a flag.
pub(super) fn listen(listens: bool) {
    if listens {
        let _ = STATE.compare_exchange(AT_ONCE, HEARD, Ordering::SeqCst, Ordering::SeqCst);
    } else {
        STATE.store(AT_ONCE, Ordering::SeqCst);
    }
}

/// Whether a signal was received.
pub(super) fn is_asked() -> bool {
    STATE.load(Ordering::Relaxed) == ASKED
}
