//! Decides when clients may send a request again: the backoff of retries, the retry budget, and the delay of hedges.
//! Nothing here sends a message or sets a timer.

use crate::kernel::time::{SimTime, Span};
use crate::node::request::hedge::{BucketResolution, HedgeDelay};
use crate::protocol::config::Hedge;
use crate::workload::config::{Backoff, GroupConfig, Jitter, RetryBudgetConfig};
use crate::workload::session::scale_to_range;

/// Returns the wait before the next retry. `retried` is the number of earlier retries, `last` is the previous wait, and
/// `bits` are random bits for the jitter.
pub(super) fn backoff(Backoff { base, cap, jitter }: Backoff, retried: u32, last: Span, bits: u64) -> Span {
    let doubled = (base * 2u64.saturating_pow(retried)).min(cap);
    let between = |low: Span, high: Span| low + Span(scale_to_range(bits, high.0 - low.0));
    match jitter {
        Jitter::None => doubled,
        Jitter::Equal => between(Span(doubled.0 / 2), doubled),
        Jitter::Full => between(Span::ZERO, doubled),
        Jitter::Decorrelated => between(base, last.max(base) * 3).min(cap),
    }
}

/// The retry budget (a token bucket) and the hedge delay, which all sessions of a group share.
pub(super) struct Pacing {
    budget: Option<RetryBudgetConfig>,
    balance: u64,
    hedge: Hedge,
    measured: Option<Box<HedgeDelay>>,
}

impl Pacing {
    pub fn new(group: &GroupConfig) -> Pacing {
        let budget = group.driver.retry.budget;
        let hedge = group.driver.hedge;
        let measured = match hedge {
            Hedge::Percentile(rules) => {
                Some(Box::new(HedgeDelay::new(rules, BucketResolution::Fine, group.timeout, group.start)))
            }
            Hedge::Never | Hedge::Always | Hedge::After(_) => None,
        };
        Pacing { budget, balance: budget.map_or(0, capacity), hedge, measured }
    }

    /// Credits the retry budget for a new get or put, up to the budget's capacity.
    pub fn deposit(&mut self) {
        if let Some(budget) = self.budget {
            self.balance = self.balance.saturating_add(budget.deposit).min(capacity(budget));
        }
    }

    /// Takes one token from the budget for a retry or a hedge. Returns whether the request is allowed, as it always is
    /// without a budget.
    pub fn withdraw(&mut self) -> bool {
        let is_covered = self.balance >= RetryBudgetConfig::UNITS_PER_TOKEN;
        if is_covered {
            self.balance -= RetryBudgetConfig::UNITS_PER_TOKEN;
        }
        is_covered || self.budget.is_none()
    }

    /// Returns how long a get that is sent now waits before it is hedged; `None` if it is not to be hedged.
    pub fn hedge_delay(&mut self, now: SimTime) -> Option<Span> {
        match self.hedge {
            Hedge::Never => None,
            Hedge::Always => Some(Span::ZERO),
            Hedge::After(delay) => Some(delay),
            Hedge::Percentile(_) => self.measured.as_mut()?.delay_at(now),
        }
    }

    /// Records the latency of a get that was answered or timed out, for a hedge delay that follows a percentile.
    pub fn record_latency(&mut self, now: SimTime, latency: Span) {
        if let Some(measured) = &mut self.measured {
            measured.record(now, latency);
        }
    }
}

fn capacity(budget: RetryBudgetConfig) -> u64 {
    u64::from(budget.burst) * RetryBudgetConfig::UNITS_PER_TOKEN
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The least and the greatest wait in whole milliseconds, with a base of 10 ms and a cap of 100 ms.
    fn range(jitter: Jitter, retried: u32, last_ms: u64) -> [u64; 2] {
        let rule = Backoff { base: Span::from_ms(10), cap: Span::from_ms(100), jitter };
        [0, u64::MAX].map(|bits| backoff(rule, retried, Span::from_ms(last_ms), bits).as_ms().round() as u64)
    }

    #[test]
    fn a_backoff_doubles_up_to_its_cap() {
        assert_eq!([0, 1, 2, 3, 4, 200].map(|retried| range(Jitter::None, retried, 0)[0]), [10, 20, 40, 80, 100, 100]);
    }

    #[test]
    fn each_jitter_has_its_range() {
        assert_eq!(range(Jitter::Equal, 2, 0), [20, 40]);
        assert_eq!(range(Jitter::Full, 2, 0), [0, 40]);
        assert_eq!([0, 25, 60].map(|last| range(Jitter::Decorrelated, 2, last)), [[10, 30], [10, 75], [10, 100]]);
    }
}
