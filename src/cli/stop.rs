//! Signals: the program stops at once, unless a sweep, a fit or a shrink is in progress, which writes its intermediate results first.

use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};

use super::INTERRUPTED;
use super::out::say;

/// A signal stops the program at once.
const AT_ONCE: u8 = 0;
/// Such work is in progress and handles the signal.
const HEARD: u8 = 1;
/// A signal was received.
const ASKED: u8 = 2;

static STATE: AtomicU8 = AtomicU8::new(AT_ONCE);

/// `signal-hook` needs a flag to set. Nothing reads it: the failed write already reports the error.
#[cfg(unix)]
static TOO_LARGE: AtomicBool = AtomicBool::new(false);

/// Installs the handler for Ctrl-C and SIGTERM. A file gets its name only when it is complete, and the manifest is
/// written last, so stopping at any time leaves nothing that looks like results. If no handler can be installed, the
/// system stops the program.
pub(super) fn on_signals() {
    let _ = ctrlc::set_handler(|| {
        // A second signal stops the program at once.
        if STATE.compare_exchange(HEARD, ASKED, Ordering::SeqCst, Ordering::SeqCst).is_err() {
            say("interrupted");
            std::process::exit(INTERRUPTED);
        }
    });
    // A file that grows beyond a limit is an error like a full disk, not the end of the program.
    #[cfg(unix)]
    let _ = signal_hook::flag::register(signal_hook::consts::SIGXFSZ, &TOO_LARGE);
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
