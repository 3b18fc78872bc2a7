//! Decides when clients may resend a request: retry backoff, retry budget and hedge delay. Sending messages and setting
//! timers is left to `retries`.

use crate::kernel::time::{SimTime, Span};
use crate::node::request::hedge::{BucketResolution, HedgeDelay};
use crate::protocol::config::Hedge;
use crate::workload::config::{Backoff, GroupConfig, Jitter, RetryBudgetConfig};
use crate::workload::session::scale_to_range;

/// Returns the delay before the next retry. `retry_count` is the number of earlier retries, and `bits` supplies
/// randomness for the jitter.
pub(super) fn backoff(Backoff { base, cap, jitter }: Backoff, retry_count: u32, last_backoff: Span, bits: u64) -> Span {
    let exponential = (base * 2u64.saturating_pow(retry_count)).min(cap);
    let uniform = |low: Span, high: Span| low + Span(scale_to_range(bits, high.0 - low.0));
    match jitter {
        Jitter::None => exponential,
        Jitter::Equal => uniform(Span(exponential.0 / 2), exponential),
        Jitter::Full => uniform(Span::ZERO, exponential),
        Jitter::Decorrelated => uniform(base, last_backoff.max(base) * 3).min(cap),
    }
}

/// The retry budget (a token bucket) and the hedge delay, which all sessions of a group share.
pub(super) struct Pacing {
    budget: Option<RetryBudgetConfig>,
    balance: u64,
    hedge: Hedge,
    adaptive_delay: Option<Box<HedgeDelay>>,
}

impl Pacing {
    pub(super) fn new(group: &GroupConfig) -> Pacing {
        let budget = group.driver.retry.budget;
        let hedge = group.driver.hedge;
        let adaptive_delay = match hedge {
            Hedge::Percentile(rules) => {
                Some(Box::new(HedgeDelay::new(rules, BucketResolution::Fine, group.timeout, group.start)))
            }
            Hedge::Never | Hedge::Always | Hedge::After(_) => None,
        };
        Pacing { budget, balance: budget.map_or(0, capacity), hedge, adaptive_delay }
    }

    /// Credits the retry budget for a new get or put, up to the budget's capacity.
    pub(super) fn deposit(&mut self) {
        if let Some(budget) = self.budget {
            self.balance = self.balance.saturating_add(budget.deposit).min(capacity(budget));
        }
    }

    /// Takes one token from the budget for a retry or a hedge. Returns whether the request is allowed, as it always is
    /// without a budget.
    pub(super) fn withdraw(&mut self) -> bool {
        let has_token = self.balance >= RetryBudgetConfig::UNITS_PER_TOKEN;
        if has_token {
            self.balance -= RetryBudgetConfig::UNITS_PER_TOKEN;
        }
        has_token || self.budget.is_none()
    }

    /// Returns how long a get that is sent now waits before it is hedged; `None` if it is not to be hedged.
    pub(super) fn hedge_delay(&mut self, now: SimTime) -> Option<Span> {
        match self.hedge {
            Hedge::Never => None,
            Hedge::Always => Some(Span::ZERO),
            Hedge::After(delay) => Some(delay),
            Hedge::Percentile(_) => self.adaptive_delay.as_mut()?.delay_at(now),
        }
    }

    /// Records the latency of a completed or timed-out get, for percentile-based hedging.
    pub(super) fn record_latency(&mut self, now: SimTime, latency: Span) {
        if let Some(adaptive_delay) = &mut self.adaptive_delay {
            adaptive_delay.record(now, latency);
        }
    }
}

fn capacity(budget: RetryBudgetConfig) -> u64 {
    u64::from(budget.burst) * RetryBudgetConfig::UNITS_PER_TOKEN
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the minimum and maximum delay in whole milliseconds, with a base of 10 ms and a cap of 100 ms.
    fn backoff_range(jitter: Jitter, retry_count: u32, last_ms: u64) -> [u64; 2] {
        let rule = Backoff { base: Span::from_ms(10), cap: Span::from_ms(100), jitter };
        [0, u64::MAX].map(|bits| backoff(rule, retry_count, Span::from_ms(last_ms), bits).as_ms().round() as u64)
    }

    #[test]
    fn backoff_doubles_up_to_cap() {
        assert_eq!(
            [0, 1, 2, 3, 4, 200].map(|retry_count| backoff_range(Jitter::None, retry_count, 0)[0]),
            [10, 20, 40, 80, 100, 100]
        );
    }

    #[test]
    fn jitter_modes_have_expected_ranges() {
        assert_eq!(backoff_range(Jitter::Equal, 2, 0), [20, 40]);
        assert_eq!(backoff_range(Jitter::Full, 2, 0), [0, 40]);
        assert_eq!(
            [0, 25, 60].map(|last_backoff| backoff_range(Jitter::Decorrelated, 2, last_backoff)),
            [[10, 30], [10, 75], [10, 100]]
        );
    }
}
