//! Buffers the recorder's tally events for the `before` window until they are known to belong there.
//!
//! The window ends at the start of an operation still in flight at the first fault, so that its metrics match those of
//! a fault-free run. A completed operation can therefore still drop out while an earlier one is in flight.

use crate::kernel::ids::SessionId;
use std::collections::BTreeMap;

use super::tally_event::TallyEvent;
use super::tally_slots::TallySlot;
use crate::cluster::config::{RunConfig, WindowSpan};
use crate::kernel::time::SimTime;

/// A buffered event. `due_at` and `session` identify its operation.
#[derive(Clone, Copy, Debug)]
pub(super) struct DeferredEntry {
    pub due_at: SimTime,
    session: SessionId,
    pub slot: TallySlot,
    pub entry: TallyEvent,
}

#[derive(Clone, Debug)]
pub(super) struct DeferredEntries {
    /// The `before` window's bit until the first fault, then 0.
    pub undecided_mask: u64,
    pub before_mask: u64,
    pub during_mask: u64,
    /// The due time of the operation being observed.
    pub current_due_at: SimTime,
    /// When the first fault began; zero until then.
    pub first_fault_at: SimTime,
    pub entries: Vec<DeferredEntry>,
}

impl DeferredEntries {
    pub(super) fn new(config: &RunConfig) -> DeferredEntries {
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

    /// Buffers an event of the operation being observed.
    #[inline(never)]
    pub(super) fn defer(&mut self, slot: TallySlot, session: SessionId, entry: TallyEvent) {
        self.entries.push(DeferredEntry { due_at: self.current_due_at, session, slot, entry });
    }

    /// Drains the remaining entries, each with whether its operation is still in flight. An update's parts, or a
    /// multi-get's gets, count as one operation.
    pub(super) fn drain_at_first_fault(&mut self, now: SimTime) -> Vec<(DeferredEntry, bool)> {
        self.undecided_mask = 0;
        self.first_fault_at = now;
        let mut in_flight: BTreeMap<_, i64> = BTreeMap::new();
        for deferred in &self.entries {
            *in_flight.entry((deferred.due_at, deferred.session)).or_default() += match deferred.entry {
                TallyEvent::Started { .. } => 1,
                TallyEvent::Ended(_) => -1,
                _ => 0,
            };
        }
        std::mem::take(&mut self.entries)
            .into_iter()
            .map(|deferred| (deferred, in_flight[&(deferred.due_at, deferred.session)] > 0))
            .collect()
    }

    /// Returns the windows for something that began in `windows` and ends now: `during` replaces `before` once the
    /// first fault has begun.
    pub(super) fn final_windows(&self, windows: u64) -> u64 {
        if self.undecided_mask == 0 && windows & self.before_mask != 0 {
            windows & !self.before_mask | self.during_mask
        } else {
            windows
        }
    }
}
