//! Accounts for in-progress work: reschedules it when the disk's speed changes, and computes the busy time so far.
//!
//! Storage and CPU time are charged in full when work begins, and admission time when the permit is released. This is
//! cheap per request. Snapshots correct the totals, so that each measurement window counts only its own time.

use crate::kernel::time::{SimTime, Span};
use crate::node::Node;
use crate::protocol::stats::Stats;

/// A storage access whose end time has changed.
pub(crate) struct RescheduledAccess {
    pub slot: u32,
    pub from: SimTime,
    pub to: SimTime,
}

impl Node {
    /// Sets the factor by which faults slow the disk down. In-progress accesses continue at the new speed. The caller
    /// must reschedule the timers of the returned accesses.
    pub(crate) fn set_storage_fault(&mut self, now: SimTime, factor: f64) -> Vec<RescheduledAccess> {
        let old_factor = self.hardware.storage_fault;
        let storage = &mut self.memory.storage;
        self.hardware.slow_down_storage(factor, self.hardware.storage_streams);
        if factor == old_factor {
            return Vec::new();
        }
        let new_end = |remaining: Span| now + Span((remaining.0 as f64 * factor / old_factor) as u64).min(Span::MAX);
        let moved = |(slot, remaining)| RescheduledAccess { slot, from: now + remaining, to: new_end(remaining) };
        let moved: Vec<_> = storage.in_progress(now).map(moved).collect();
        for &RescheduledAccess { slot, from, to } in &moved {
            storage.set_end_time(slot, to);
            self.stats
                .update_busy_time(storage.separate_stage(slot), |busy| busy.wrapping_sub(from.0).wrapping_add(to.0));
        }
        for entry in storage.transfer_starts.iter_mut().filter(|entry| **entry > now) {
            *entry = new_end(entry.since(now));
        }
        if storage.bandwidth_free_at > now {
            let from = storage.bandwidth_free_at;
            let to = new_end(storage.bandwidth_free_at.since(now));
            storage.bandwidth_free_at = to;
            self.stats.pipe_busy =
                self.stats.pipe_busy.saturating_sub(from.since(now).0).saturating_add(to.since(now).0);
        }
        moved
    }

    /// Returns the node's statistics, with busy times and the age of hints up to `now`.
    pub(crate) fn stats_at(&self, now: SimTime) -> Stats {
        let mut stats = self.stats;
        let storage = &self.memory.storage;
        for (slot, remaining) in storage.in_progress(now) {
            stats.update_busy_time(storage.separate_stage(slot), |busy| busy.wrapping_sub(remaining.0));
        }
        let remaining_ns = |free_at: SimTime| free_at.0.saturating_sub(now.0);
        stats.pipe_busy = stats.pipe_busy.saturating_sub(remaining_ns(storage.bandwidth_free_at));
        stats.cpu_busy = stats.cpu_busy.saturating_sub(remaining_ns(self.hardware.cpu_free_at));
        stats.admission_busy += self.memory.admission.total_in_flight_micros(&self.machines.requests, now);
        stats.record_hint_age(self.disk.hints.oldest_at(), now);
        stats
    }
}
