//! Whether a run is long enough for a tombstone or a hint to expire in it.

use super::Facts;
use crate::cluster::DRAIN_LIMIT;
use crate::kernel::time::Span;
use crate::scenario::spec::*;

impl Facts<'_> {
    /// Whether something with this lifetime can expire before the run ends.
    pub(super) fn outlives(&self, lifetime: Span) -> bool {
        let skews = self.does(|action| matches!(action, Action::Skew(_)), |chaos| chaos.skew != Mechanism::Off);
        let Some(duration) = self.spec.duration.filter(|_| !skews && !self.is_endless) else { return true };
        let cool_down =
            self.last_operations().unwrap_or(u64::MAX).min(self.spec.settle.0.saturating_add(DRAIN_LIMIT.0));
        lifetime.0 <= duration.0.saturating_add(cool_down.max(self.spec.settle.0))
    }

    /// How long operations can go on after the load has ended, in nanoseconds, if the timeouts of clients bound that.
    fn last_operations(&self) -> Option<u64> {
        let of_group = |group: &ClientGroup| {
            let waits_longer = group.one_at_a_time || group.mix.write_then_read > 0.0;
            // An update has two parts, and each retry may begin it again.
            let parts = 2 * (u64::from(group.retries) + 1);
            group.timeout.0.filter(|_| !waits_longer).map(|timeout| all_tries(group, timeout).saturating_mul(parts))
        };
        let of_script = self.spec.script.iter().all(|step| !step.action.is_operation()).then_some(0)?;
        self.spec.clients.iter().try_fold(of_script, |longest: u64, group| Some(longest.max(of_group(group)?)))
    }

    pub(super) fn forgets_deletes(&self) -> bool {
        let expires = match self.spec.cluster.deletes {
            Deletes::Tombstone { keep, .. } => keep.is_some_and(|keep| self.outlives(keep)),
            Deletes::Remove => true,
        };
        expires && self.deletes()
    }
}

/// The nanoseconds that all tries of a request take at most, if each has this timeout.
pub(super) fn all_tries(group: &ClientGroup, timeout: Span) -> u64 {
    // A hedge may leave when the first request is about to time out.
    let each = timeout.0.saturating_mul(if group.hedge == Hedge::Never { 1 } else { 2 });
    let waits = group.retry_rule.backoff.map_or(Span::ZERO, |backoff| backoff.cap * group.retries.into());
    each.saturating_mul(u64::from(group.retries) + 1).saturating_add(waits.0)
}
