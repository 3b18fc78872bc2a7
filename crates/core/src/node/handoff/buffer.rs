//! The buffer in which new hints wait until a periodic flush makes them deliverable, as in Cassandra.
//!
//! Flushes need no timer events. A flush that is due is performed lazily, before a hint is stored or the flushed hints
//! are queried.

use crate::kernel::time::{SimTime, Span};
use crate::node::Context;
use crate::node::context::PeriodicTask;

/// Tracks which hints have been flushed. After a restart all stored hints count as flushed.
#[derive(Debug, Default)]
pub(crate) struct HintBuffer {
    next_flush_at: SimTime,
    /// Hints with a sequence number below this value have been flushed.
    flushed: u64,
}

impl Context<'_> {
    pub(super) fn flush_hints_if_due(&mut self) {
        let period = self.shared.config.hints.map_or(Span::ZERO, |hints| hints.flush_every);
        if self.now < self.memory.hint_buffer.next_flush_at {
            return;
        }
        self.memory.hint_buffer.flushed = self.disk.hints.next_seq();
        if period != Span::ZERO {
            let first_flush_at = self.memory.started_at + self.initial_offset(PeriodicTask::HintFlush, period);
            let elapsed_periods = self.now.0.checked_sub(first_flush_at.0).map_or(0, |elapsed| elapsed / period.0 + 1);
            self.memory.hint_buffer.next_flush_at = first_flush_at + period * elapsed_periods;
        }
    }

    /// Returns the sequence number below which all hints have been flushed, after performing a flush that is due.
    pub(super) fn hint_flush_watermark(&mut self) -> u64 {
        self.flush_hints_if_due();
        self.memory.hint_buffer.flushed
    }
}
