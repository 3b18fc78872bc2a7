//! Holds back the entries of the window `before` until it is certain that the window keeps them.
//!
//! The window ends where the first operation began that is still open at the first fault. So an operation that has
//! ended may yet count in `during`, as long as an earlier one is open.

use super::entry::Entry;
use super::slots::Slot;
use crate::cluster::config::{RunConfig, WindowSpan};
use crate::kernel::time::SimTime;

#[derive(Clone, Debug)]
pub(super) struct HeldBack {
    /// The bit of `before` until the first fault; otherwise 0.
    pub undecided: u64,
    pub before: u64,
    pub during: u64,
    /// When the operation was due that is being observed.
    pub due: SimTime,
    /// Each with the time at which its operation was due.
    pub entries: Vec<(SimTime, Slot, Entry)>,
}

impl HeldBack {
    pub fn new(config: &RunConfig) -> HeldBack {
        let [before, during] = [WindowSpan::Before, WindowSpan::During].map(|span| config.mask_of(span));
        HeldBack { undecided: before, before, during, due: SimTime::ZERO, entries: Vec::new() }
    }

    /// Keeps an entry of the operation that is being observed.
    #[inline(never)]
    pub fn keep(&mut self, slot: Slot, entry: Entry) {
        self.entries.push((self.due, slot, entry));
    }

    /// The windows of something that began in these windows and ends now.
    pub fn windows_at_the_end(&self, windows: u64) -> u64 {
        if self.undecided == 0 && windows & self.before != 0 { windows & !self.before | self.during } else { windows }
    }
}
