//! Holds the program to a `--max-memory` that was given. No estimate knows what a cluster under strain leaves undone.

use std::sync::atomic::{AtomicU64, Ordering};

use super::BAD_INPUT;
use super::out::say;

/// How many runs may go on side by side.
static RUNS: AtomicU64 = AtomicU64::new(1);

pub(super) fn share_among(runs: usize) {
    RUNS.store(runs as u64, Ordering::Relaxed);
}

/// The most bytes that the process has had, where the system says so as Linux does.
fn peak() -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let kilobytes = status.lines().find_map(|line| line.strip_prefix("VmHWM:"))?.trim().strip_suffix("kB")?;
    Some(kilobytes.trim().parse::<u64>().ok()? << 10)
}

/// Ends the program if it has outgrown the limit of each run. As after a signal, nothing is left that looks like results.
pub(super) fn hold_to(limit: u64) {
    let allowed = limit.saturating_mul(RUNS.load(Ordering::Relaxed));
    if let Some(bytes) = peak().filter(|&bytes| bytes > allowed) {
        say(&format!(
            "stopped at {} MiB of memory, above --max-memory ({} MiB for each run in progress); an overloaded cluster piles up \
             requests, and sets and siblings may grow without end. Raise --max-memory, or shorten the run",
            bytes >> 20,
            limit >> 20
        ));
        std::process::exit(BAD_INPUT.into());
    }
}
