//! The buffer in which new hints wait, as in Cassandra. A flush needs no event: it is made up for before the next hint is
//! stored, and whenever somebody asks.

use crate::kernel::time::{SimTime, Span};
use crate::node::Context;

/// A restart finds all hints flushed.
#[derive(Debug, Default)]
pub(crate) struct HintBuffer {
    next_flush_at: SimTime,
    /// The hints with smaller numbers have left it.
    flushed: u64,
}

impl Context<'_> {
    pub(super) fn flush_hints_if_due(&mut self) {
        let period = self.commons.config.hints.map_or(Span::ZERO, |hints| hints.flush_every);
        if self.now < self.memory.hint_buffer.next_flush_at {
            return;
        }
        self.memory.hint_buffer.flushed = self.disk.hints.next_seq();
        if period != Span::ZERO {
            let first = self.memory.started_at + self.phase(6, period);
            let passed = self.now.0.checked_sub(first.0).map_or(0, |since| since / period.0 + 1);
            self.memory.hint_buffer.next_flush_at = first + period * passed;
        }
    }

    /// The number below which all hints have left the buffer.
    pub(super) fn hints_flushed(&mut self) -> u64 {
        self.flush_hints_if_due();
        self.memory.hint_buffer.flushed
    }
}
