//! Whether a run is long enough for a tombstone or a hint to expire in it, or for hints to reach their limit.

use super::Facts;
use crate::check::assumptions::Threat;
use crate::cluster::DRAIN_LIMIT;
use crate::kernel::time::Span;
use crate::scenario::spec::*;

impl Facts<'_> {
    /// Whether something with this lifetime can expire before the run ends.
    pub(super) fn outlives(&self, lifetime: Span) -> bool {
        let Some(duration) = self.spec.duration else { return true };
        if self.is_endless {
            return true;
        }
        let settle = self.spec.settle.0;
        let cool_down = self.drain_time_ns(duration).unwrap_or(u64::MAX).min(settle.saturating_add(DRAIN_LIMIT.0));
        lifetime.0 <= duration.0.saturating_add(cool_down.max(settle)).saturating_add(self.greatest_skew())
    }

    /// How long operations can go on after the load has ended, in nanoseconds, if the timeouts of clients bound that.
    fn drain_time_ns(&self, duration: Span) -> Option<u64> {
        let of_script = self.script.operations_end.saturating_sub(duration.0);
        self.spec
            .clients
            .iter()
            .try_fold(of_script, |longest: u64, group| Some(longest.max(group.longest_operation()?)))
    }

    /// The nanoseconds by which any two clocks differ at most.
    fn greatest_skew(&self) -> u64 {
        let is_drawn = self.spec.chaos.as_ref().is_some_and(|chaos| chaos.skew != Mechanism::Off);
        self.spec.script.iter().map(total_skew).fold(if is_drawn { u64::MAX } else { 0 }, u64::saturating_add)
    }

    /// Whether a node may accumulate this many hints.
    pub(super) fn may_hold(&self, hints: u64) -> bool {
        // A write may be duplicated on each of two hops, and leaves a hint for each owner.
        let per_write = 4.0 * f64::from(self.demands.n());
        let is_scaled = self.spec.sample.is_some() || self.has(Threat::CopiesChange);
        self.is_endless || is_scaled || self.spec.most_writes() * per_write >= hints as f64
    }

    pub(super) fn forgets_deletes(&self) -> bool {
        let expires = match self.spec.cluster.deletes {
            Deletes::Tombstone { keep, .. } => keep.is_some_and(|keep| self.outlives(keep)),
            Deletes::Remove => true,
        };
        expires && self.deletes()
    }
}

fn total_skew(step: &Step) -> u64 {
    match &step.action {
        Action::Skew(skew) => {
            skew.by.0.unsigned_abs().saturating_mul(step.repeat.as_ref().map_or(1, |repeat| repeat.times.into()))
        }
        _ => 0,
    }
}
