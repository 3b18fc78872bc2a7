//! Audits background admission control (Dynamo §6.5): background tasks' slices halve while reads are slow, and grow
//! otherwise.

use std::collections::VecDeque;

use super::step::AuditedStep;
use crate::kernel::time::{SimTime, Span};
use crate::node::outputs::{BackgroundTimer, Input};
use crate::node::storage::admission::POLL_INTERVAL;
use crate::protocol::config::Background;

/// Tolerance factor around the target latency, since the controller's buckets are one eighth wide.
const MARGIN: f64 = 1.15;
/// Maximum number of time slots in the controller's sliding window.
const MAX_SLOTS: u64 = 60;

/// Audits one process's admission controller.
#[derive(Default)]
pub(super) struct BackgroundAdmissionAudit {
    /// Each recent read's end time and latency, if that is known.
    reads: VecDeque<(SimTime, Option<Span>)>,
    /// Total slices granted by the node, and this process's latest grant.
    granted: (u64, Option<u32>),
}

impl BackgroundAdmissionAudit {
    pub(super) fn on_read(&mut self, step: &AuditedStep<'_>, latency: Option<Span>) {
        if matches!(step.protocol().storage.background, Background::Admission { .. }) && !step.is_storage_instant {
            self.reads.push_back((step.now, latency));
        }
    }

    pub(super) fn on_step(&mut self, step: &AuditedStep<'_>) {
        let Background::Admission { target, percentile, over, slices } = step.protocol().storage.background else {
            return;
        };
        let total_granted = step.node.stats().slices_granted;
        if matches!(step.input, Input::Start) {
            self.granted = (total_granted, None);
        }
        if step.background_timer != Some(BackgroundTimer::Admission) {
            return;
        }
        let previous = self.granted.1.unwrap_or(slices);
        let granted = (total_granted - self.granted.0) as u32;
        self.granted = (total_granted, Some(granted));
        let slot = (over.0 / MAX_SLOTS).max(POLL_INTERVAL.0);
        while self.reads.front().is_some_and(|(ended_at, _)| step.now.since(*ended_at).0 > over.0 + 2 * slot) {
            self.reads.pop_front();
        }
        let is_recent = |ended_at: SimTime| step.now.since(ended_at).0 + slot < over.0;
        let exceeds = |latency: Span, ratio: f64| latency.0 as f64 >= ratio * target.0 as f64;
        let (mut recent, mut surely_slow, mut maybe_slow) = (0.0, 0.0, 0.0);
        for &(ended_at, latency) in &self.reads {
            recent += f64::from(is_recent(ended_at));
            surely_slow += f64::from(is_recent(ended_at) && latency.is_some_and(|latency| exceeds(latency, MARGIN)));
            maybe_slow += f64::from(latency.is_none_or(|latency| exceeds(latency, 1.0 / MARGIN)));
        }
        // The controller ignores reads served from the write buffer.
        let is_slow = surely_slow > (1.0 - percentile) * self.reads.len() as f64 + 1.0;
        let is_fast = maybe_slow == 0.0
            || step.protocol().storage.buffer.is_none() && maybe_slow + 1.0 < (1.0 - percentile) * recent;
        let halved = (previous / 2).max(1);
        let grown = (previous + 1).min(slices.max(1));
        let is_valid = granted == halved && !is_fast || granted == grown && !is_slow;
        require!(
            step,
            LimitsAreKept,
            is_valid,
            "set the concurrency limit for background tasks to {granted} (previously {previous}); expected \
             {halved} if recent reads missed their latency target, or {grown} if they met it"
        );
    }
}
