//! Holds back the entries of the window `before` until it is certain that the window keeps them.
//!
//! The window ends where an operation began that is still open at the first fault. So an operation that has ended may
//! yet drop out of it, as long as an earlier one is open.

use crate::kernel::ids::SessionId;
use std::collections::BTreeMap;

use super::tally_event::TallyEvent;
use super::tally_slots::TallySlot;
use crate::cluster::config::{RunConfig, WindowSpan};
use crate::kernel::time::SimTime;

/// An entry of the operation that was due at this time in this session.
#[derive(Clone, Copy, Debug)]
pub(super) struct DeferredEntry {
    pub due_at: SimTime,
    session: SessionId,
    pub slot: TallySlot,
    pub entry: TallyEvent,
}

#[derive(Clone, Debug)]
pub(super) struct DeferredEntries {
    /// The bit of `before` until the first fault; otherwise 0.
    pub undecided_mask: u64,
    pub before_mask: u64,
    pub during_mask: u64,
    /// When the operation was due that is being observed.
    pub current_due_at: SimTime,
    /// When the first fault began; zero until then.
    pub first_fault_at: SimTime,
    pub entries: Vec<DeferredEntry>,
}

impl DeferredEntries {
    pub fn new(config: &RunConfig) -> DeferredEntries {
        let [before, during] = [WindowSpan::Before, WindowSpan::During].map(|span| config.window_mask(span));
        DeferredEntries {
            undecided_mask: before,
            before_mask: before,
            during_mask: during,
            current_due_at: SimTime::ZERO,
            first_fault_at: SimTime::ZERO,
            entries: Vec::new(),
        }
    }

    /// Keeps an entry of the operation that is being observed.
    #[inline(never)]
    pub fn defer(&mut self, slot: TallySlot, session: SessionId, entry: TallyEvent) {
        self.entries.push(DeferredEntry { due_at: self.current_due_at, session, slot, entry });
    }

    /// Gives up the entries that are left at the first fault, each with whether its operation is still open. The parts of an
    /// update and the gets of a multi-get go together.
    pub fn drain_at_first_fault(&mut self, now: SimTime) -> Vec<(DeferredEntry, bool)> {
        self.undecided_mask = 0;
        self.first_fault_at = now;
        let mut open: BTreeMap<_, i64> = BTreeMap::new();
        for held in &self.entries {
            *open.entry((held.due_at, held.session)).or_default() += match held.entry {
                TallyEvent::Started { .. } => 1,
                TallyEvent::Ended(_) => -1,
                _ => 0,
            };
        }
        std::mem::take(&mut self.entries)
            .into_iter()
            .map(|held| (held, open[&(held.due_at, held.session)] > 0))
            .collect()
    }

    /// The windows of something that began in these windows and ends now.
    pub fn final_windows(&self, windows: u64) -> u64 {
        if self.undecided_mask == 0 && windows & self.before_mask != 0 {
            windows & !self.before_mask | self.during_mask
        } else {
            windows
        }
    }
}
