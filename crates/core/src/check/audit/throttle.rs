//! Checks rate limits, in bytes per second, for the handoff, anti-entropy and transfer audits.

use super::step::AuditContext;
use crate::kernel::time::{SimTime, Span};
use crate::measure::humanize::span;

/// Tolerance for rounding fractional send times.
const ROUNDING_TOLERANCE: Span = Span::from_us(1);

/// Tracks one sender's throttle usage.
#[derive(Clone, Copy, Default)]
pub(super) struct ThrottleAudit {
    /// The earliest and the latest time at which the throttle will have released all bytes charged so far.
    free_at: SimTime,
    busy_until: SimTime,
    /// How long the largest batch takes to send at the throttled rate.
    max_batch_time: Span,
}

impl ThrottleAudit {
    /// Returns whether a batch may have to wait for earlier ones.
    pub(super) fn is_busy(&self, now: SimTime) -> bool {
        self.max_batch_time > Span::ZERO && now <= self.busy_until + ROUNDING_TOLERANCE
    }

    /// Checks that the throttle has released all earlier batches, except `concurrent` batches read in parallel.
    pub(super) fn check_send_allowed(&self, ctx: &AuditContext<'_>, concurrent: u64, description: &str) {
        let allowed = ctx.now + ROUNDING_TOLERANCE + Span(self.max_batch_time.0.saturating_mul(concurrent));
        let early_by = || span(self.free_at.since(ctx.now));
        require!(
            ctx,
            LimitsAreKept,
            self.free_at <= allowed,
            "sent {description} {} earlier than the throttle allows",
            early_by()
        );
    }

    pub(super) fn charge(&mut self, now: SimTime, bytes: u64, rate: f64) {
        self.charge_at_either(now, bytes, [rate; 2]);
    }

    /// Charges a batch to which either of two rates may have applied.
    pub(super) fn charge_at_either(&mut self, now: SimTime, bytes: u64, rates: [f64; 2]) {
        let [first, second] = rates.map(|rate| Span((bytes as f64 * 1e9 / rate) as u64));
        self.free_at = self.free_at.max(now) + first.min(second);
        self.busy_until = self.busy_until.max(now) + first.max(second);
        self.max_batch_time = self.max_batch_time.max(first.max(second));
    }
}
