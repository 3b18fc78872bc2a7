//! Determines whether a run is long enough for tombstones or hints to expire, or for hints to reach their limit.

use dynamo_sim_core::check::ViolatedPrecondition;
use dynamo_sim_core::cluster::DRAIN_LIMIT;
use dynamo_sim_core::kernel::Span;

use super::KeySetFacts;
use crate::spec::*;

impl KeySetFacts<'_> {
    /// Returns whether something with this lifetime can expire before the run ends.
    pub(super) fn may_expire(&self, lifetime: Span) -> bool {
        let Some(duration) = self.spec.duration else { return true };
        if self.runs_forever {
            return true;
        }
        let settle = self.spec.settle.0;
        let cool_down = self.drain_time_ns(duration).unwrap_or(u64::MAX).min(settle.saturating_add(DRAIN_LIMIT.0));
        lifetime.0 <= duration.0.saturating_add(cool_down.max(settle)).saturating_add(self.max_skew_ns())
    }

    /// Returns how long operations can continue after the load ends, in nanoseconds, or `None` if client timeouts do
    /// not bound that time.
    fn drain_time_ns(&self, duration: Span) -> Option<u64> {
        let script_drain = self.script.operations_end.saturating_sub(duration.0);
        self.spec
            .clients
            .iter()
            .try_fold(script_drain, |longest: u64, group| Some(longest.max(group.max_operation_ns()?)))
    }

    /// Returns an upper bound on the difference between any two clocks, in nanoseconds.
    fn max_skew_ns(&self) -> u64 {
        let has_random_skew = self.spec.chaos.as_ref().is_some_and(|chaos| chaos.skew != Mechanism::Off);
        self.spec.script.iter().map(total_skew_ns).fold(if has_random_skew { u64::MAX } else { 0 }, u64::saturating_add)
    }

    /// Returns whether a node may accumulate this many hints.
    pub(super) fn may_accumulate_hints(&self, hints: u64) -> bool {
        // Worst case: the network duplicates a write on both of its hops, and each of the four copies leaves a hint for
        // each of the N owners.
        let per_write = 4.0 * f64::from(self.requirements.max_n());
        let is_scaled = self.spec.sample.is_some() || self.has(ViolatedPrecondition::CopiesChange);
        self.runs_forever || is_scaled || self.spec.max_writes() * per_write >= hints as f64
    }

    pub(super) fn may_forget_deletes(&self) -> bool {
        let expires = match self.spec.cluster.deletes {
            Deletes::Tombstone { keep, .. } => keep.is_some_and(|keep| self.may_expire(keep)),
            Deletes::Remove => true,
        };
        expires && self.has_deletes()
    }
}

fn total_skew_ns(step: &Step) -> u64 {
    match &step.action {
        Action::Skew(skew) => {
            skew.by.0.unsigned_abs().saturating_mul(step.repeat.as_ref().map_or(1, |repeat| repeat.times.into()))
        }
        _ => 0,
    }
}
