//! Admission control (Dynamo §6.5): the slices of background tasks are halved while reads are slow, and grow otherwise.

use std::collections::VecDeque;

use super::step::AuditedStep;
use crate::kernel::time::{SimTime, Span};
use crate::node::outputs::{BackgroundTimer, Input};
use crate::node::storage::admission::POLL_INTERVAL;
use crate::protocol::config::Background;

/// The controller's buckets are an eighth wide, so it may err within this factor of its target.
const MARGIN: f64 = 1.15;
/// Its window ends at one of at most so many slots.
const SLOTS: u64 = 60;

/// The controller of one process.
#[derive(Default)]
pub(super) struct BackgroundAdmissionAudit {
    /// When reads ended, and how long they took.
    reads: VecDeque<(SimTime, Span)>,
    /// The sum of all grants of the node, and the last of this process.
    granted: (u64, Option<u32>),
}

impl BackgroundAdmissionAudit {
    pub fn on_read(&mut self, at: &AuditedStep<'_>, latency: Span) {
        if matches!(at.protocol().storage.background, Background::Admission { .. }) && !at.is_storage_instant {
            self.reads.push_back((at.now, latency));
        }
    }

    pub fn on_step(&mut self, at: &AuditedStep<'_>) {
        let Background::Admission { target, percentile, over, slices } = at.protocol().storage.background else {
            return;
        };
        let sum = at.node.stats().slices_granted;
        if matches!(at.input, Input::Start) {
            self.granted = (sum, None);
        }
        if at.background_timer != Some(BackgroundTimer::Admission) {
            return;
        }
        let before = self.granted.1.unwrap_or(slices);
        let granted = (sum - self.granted.0) as u32;
        self.granted = (sum, Some(granted));
        let slot = (over.0 / SLOTS).max(POLL_INTERVAL.0);
        while self.reads.front().is_some_and(|(ended_at, _)| at.now.since(*ended_at).0 > over.0 + 2 * slot) {
            self.reads.pop_front();
        }
        let count = |is_recent: bool, above: f64| {
            let counts = |&&(ended_at, latency): &&(SimTime, Span)| {
                (!is_recent || at.now.since(ended_at).0 + slot < over.0) && latency.0 as f64 >= above * target.0 as f64
            };
            self.reads.iter().filter(counts).count() as f64
        };
        // Reads that the write buffer serves are not watched.
        let is_slow = count(true, MARGIN) > (1.0 - percentile) * count(false, 0.0) + 1.0;
        let is_fast = count(false, 1.0 / MARGIN) == 0.0
            || at.protocol().storage.buffer.is_none()
                && count(false, 1.0 / MARGIN) + 1.0 < (1.0 - percentile) * count(true, 0.0);
        let halved = (before / 2).max(1);
        let grown = (before + 1).min(slices.max(1));
        let is_right = granted == halved && !is_fast || granted == grown && !is_slow;
        require!(at, LimitsAreKept, is_right, "granted {granted} slices to background tasks after {before}");
    }
}
