//! A limit of bytes per second.

use super::step::AuditContext;
use crate::kernel::time::{SimTime, Span};
use crate::measure::humanize::span;

/// Rates are real numbers, and times are rounded.
const ROUNDING: Span = Span::from_us(1);

/// What one sender has used of its throttle.
#[derive(Clone, Copy, Default)]
pub(super) struct ThrottleAudit {
    /// When all bytes so far have had their time.
    free_at: SimTime,
    /// The time of the largest batch.
    longest: Span,
}

impl ThrottleAudit {
    /// Whether a batch may have to wait for earlier ones.
    pub fn is_busy(&self, now: SimTime) -> bool {
        self.longest > Span::ZERO && now <= self.free_at + ROUNDING
    }

    /// Requires that earlier batches have had their time, except so many that were read concurrently.
    pub fn check_send_allowed(&self, at: &AuditContext<'_>, concurrent: u64, what: &str) {
        let allowed = at.now + ROUNDING + Span(self.longest.0.saturating_mul(concurrent));
        let early = || span(self.free_at.since(at.now));
        require!(at, LimitsAreKept, self.free_at <= allowed, "sent {what} {} before its throttle allowed", early());
    }

    pub fn charge(&mut self, now: SimTime, bytes: u64, rate: f64) {
        let time = Span((bytes as f64 * 1e9 / rate) as u64);
        self.free_at = self.free_at.max(now) + time;
        self.longest = self.longest.max(time);
    }
}
