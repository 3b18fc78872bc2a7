//! Holds back the entries of the window `before` until it is certain that the window keeps them.
//!
//! The window ends where an operation began that is still open at the first fault. So an operation that has ended may
//! yet drop out of it, as long as an earlier one is open.

use crate::kernel::ids::SessionId;
use std::collections::BTreeMap;

use super::entry::Entry;
use super::slots::Slot;
use crate::cluster::config::{RunConfig, WindowSpan};
use crate::kernel::time::SimTime;

/// An entry of the operation that was due at this time in this session.
#[derive(Clone, Copy, Debug)]
pub(super) struct Held {
    pub due: SimTime,
    session: SessionId,
    pub slot: Slot,
    pub entry: Entry,
}

#[derive(Clone, Debug)]
pub(super) struct HeldBack {
    /// The bit of `before` until the first fault; otherwise 0.
    pub undecided: u64,
    pub before: u64,
    pub during: u64,
    /// When the operation was due that is being observed.
    pub due: SimTime,
    /// When the first fault began; zero until then.
    pub ended_at: SimTime,
    pub entries: Vec<Held>,
}

impl HeldBack {
    pub fn new(config: &RunConfig) -> HeldBack {
        let [before, during] = [WindowSpan::Before, WindowSpan::During].map(|span| config.mask_of(span));
        HeldBack { undecided: before, before, during, due: SimTime::ZERO, ended_at: SimTime::ZERO, entries: Vec::new() }
    }

    /// Keeps an entry of the operation that is being observed.
    #[inline(never)]
    pub fn keep(&mut self, slot: Slot, session: SessionId, entry: Entry) {
        self.entries.push(Held { due: self.due, session, slot, entry });
    }

    /// Gives up the entries that are left at the first fault, each with whether its operation is still open. The parts of an
    /// update and the gets of a multi-get go together.
    pub fn end(&mut self, now: SimTime) -> Vec<(Held, bool)> {
        self.undecided = 0;
        self.ended_at = now;
        let mut open: BTreeMap<_, i64> = BTreeMap::new();
        for held in &self.entries {
            *open.entry((held.due, held.session)).or_default() += match held.entry {
                Entry::Started { .. } => 1,
                Entry::Ended(_) => -1,
                _ => 0,
            };
        }
        std::mem::take(&mut self.entries).into_iter().map(|held| (held, open[&(held.due, held.session)] > 0)).collect()
    }

    /// The windows of something that began in these windows and ends now.
    pub fn windows_at_the_end(&self, windows: u64) -> u64 {
        if self.undecided == 0 && windows & self.before != 0 { windows & !self.before | self.during } else { windows }
    }
}
