//! Work that is in progress at an instant: what becomes of it when the disk's speed changes, and how much of it counts
//! as busy time so far.
//!
//! Storage and the CPU are charged the whole of a piece of work when it begins, and a place for a request when it is
//! left. That is cheap for each request, and a snapshot corrects it, so that a window gets only its own part.

use crate::kernel::time::{SimTime, Span};
use crate::node::Node;
use crate::protocol::stats::Stats;

/// A storage access whose end has moved.
pub(crate) struct RescheduledAccess {
    pub slot: u32,
    pub from: SimTime,
    pub to: SimTime,
}

impl Node {
    /// Sets the factor by which faults slow the disk down. The rest of each access in progress goes at the new speed.
    /// The caller must move the timers of the accesses that are returned.
    pub(crate) fn set_storage_fault(&mut self, now: SimTime, factor: f64) -> Vec<RescheduledAccess> {
        let before = self.hardware.storage_fault;
        let storage = &mut self.memory.storage;
        self.hardware.slow_down_storage(factor, self.hardware.storage_streams);
        if factor == before {
            return Vec::new();
        }
        let new_end = |rest: Span| now + Span((rest.0 as f64 * factor / before) as u64).min(Span::MAX);
        let moved = |(slot, rest)| RescheduledAccess { slot, from: now + rest, to: new_end(rest) };
        let moved = Vec::from_iter(storage.in_progress(now).map(moved));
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

    /// The node's statistics, with busy times and the age of hints up to `now`.
    pub(crate) fn stats_at(&self, now: SimTime) -> Stats {
        let mut stats = self.stats;
        let storage = &self.memory.storage;
        for (slot, rest) in storage.in_progress(now) {
            stats.update_busy_time(storage.separate_stage(slot), |busy| busy.wrapping_sub(rest.0));
        }
        let ahead = |free_at: SimTime| free_at.0.saturating_sub(now.0);
        stats.pipe_busy = stats.pipe_busy.saturating_sub(ahead(storage.bandwidth_free_at));
        stats.cpu_busy = stats.cpu_busy.saturating_sub(ahead(self.hardware.cpu_free_at));
        stats.admission_busy += self.memory.admission.total_in_flight_micros(&self.machines.requests, now);
        stats.record_hint_age(self.disk.hints.oldest_at(), now);
        stats
    }
}
