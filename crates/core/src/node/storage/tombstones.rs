//! The expiry of tombstones. A delete leaves a tombstone so that older versions on other replicas do not come back. The
//! Dynamo paper does not mention tombstones, so this follows Cassandra. A tombstone carries the time of its delete by
//! the coordinator's clock. Each replica removes it `keep` later by its own clock, even if the key has a live sibling.
//! So all replicas remove a tombstone together, and none copies it back to the others. Alternatively, as in Riak, the
//! lifetime begins when a read has found the tombstone at all owners (`request::reaping`).

use crate::kernel::ids::KeyId;
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::time::Span;
use crate::node::outputs::BackgroundTimer;
use crate::node::shared::Shared;
use crate::node::{Context, Disk};
use crate::protocol::config::{Deletes, TombstoneTtlStart};
use crate::protocol::coverage::CoveragePoint;
use crate::protocol::node_event::NodeEvent;
use crate::version::{Siblings, Version};

/// Returns how long a tombstone is kept after its delete, or `None` unless tombstones expire a fixed time after the
/// delete.
fn lifetime(shared: &Shared) -> Option<Span> {
    match shared.config.deletes {
        Deletes::Tombstone { keep, from: TombstoneTtlStart::Delete } => keep,
        Deletes::Tombstone { from: TombstoneTtlStart::AllHaveIt, .. } | Deletes::Remove => None,
    }
}

impl Context<'_> {
    /// Whether `version` is a tombstone that has expired by this node's clock.
    pub(crate) fn is_expired_tombstone(&self, version: &Version) -> bool {
        version.is_tombstone()
            && match self.shared.config.deletes {
                Deletes::Remove => true,
                Deletes::Tombstone { .. } => {
                    lifetime(self.shared).is_some_and(|keep| self.local_clock_ns() >= (version.deleted_at() + keep).0)
                }
            }
    }

    /// Sets the timer for the next expiry of a tombstone, unless a timer is already set to fire by then.
    pub(crate) fn schedule_tombstone_expiry(&mut self) {
        let (Some(keep), Some(&(deleted_at, _))) = (lifetime(self.shared), self.disk.tombstones.first()) else {
            return;
        };
        let expires_at = self.now + Span((deleted_at + keep).0.saturating_sub(self.local_clock_ns()));
        if self.memory.next_reap_at.is_none_or(|due_at| expires_at < due_at) {
            self.memory.next_reap_at = Some(expires_at);
            self.out.set_background_timer(expires_at.since(self.now), BackgroundTimer::Reap);
        }
    }

    /// Removes the expired tombstones of `key`. Returns whether there were any.
    pub(crate) fn reap(&mut self, key: KeyId) -> bool {
        let versions = self.disk.table.get(key);
        let retained: Vec<Version> =
            versions.iter().filter(|version| !self.is_expired_tombstone(version)).cloned().collect();
        let has_expired = retained.len() < versions.len();
        if has_expired {
            let retained = if mutant::is(Mutant::TOMBSTONE_TAKES_SIBLINGS) {
                Siblings::new()
            } else {
                Siblings::from(&retained[..])
            };
            self.disk.retain_versions(self.shared, key, retained);
            self.out.record_change(|| NodeEvent::Reaped { key });
        }
        has_expired
    }
}

/// Schedules the removal of `tombstones`, which a read has found at all owners of `key` (Riak).
pub(crate) fn on_reap_request(cx: &mut Context, key: KeyId, tombstones: Siblings) {
    let Deletes::Tombstone { keep: Some(keep), .. } = cx.shared.config.deletes else {
        unreachable!("reaping is ordered only if tombstones expire")
    };
    cx.memory.reap_queue.push_back((cx.now + keep, key, tombstones));
    cx.out.set_background_timer(keep, BackgroundTimer::Reap);
}

/// Removes all expired tombstones. Called when the expiry timer fires, or when the node's clock has been set.
pub(crate) fn on_timer(cx: &mut Context) {
    while cx.memory.reap_queue.front().is_some_and(|(due_at, ..)| *due_at <= cx.now)
        && let Some((_, key, tombstones)) = cx.memory.reap_queue.pop_front()
    {
        // With `next: context`, a value may have the same clock as a tombstone.
        let versions = cx.disk.table.get(key);
        if tombstones.same(versions) && versions.iter().all(Version::is_tombstone) {
            cx.disk.retain_versions(cx.shared, key, Siblings::new());
            cx.out.record_change(|| NodeEvent::Reaped { key });
            cx.out.reach(CoveragePoint::TombstoneReaped);
        }
    }
    let Some(keep) = lifetime(cx.shared) else { return };
    // A superseded timer still fires. `next_reap_at` then belongs to another timer that is still pending, and must be
    // kept.
    cx.memory.next_reap_at = cx.memory.next_reap_at.filter(|&due_at| due_at > cx.now);
    while let Some(&(deleted_at, key)) = cx.disk.tombstones.first()
        && cx.local_clock_ns() >= (deleted_at + keep).0
    {
        cx.disk.tombstones.pop_first();
        drop_expired_hints(cx, key);
        if cx.reap(key) {
            cx.hardware.skewed_stamps += u64::from(cx.hardware.skew != 0);
            cx.out.reach(CoveragePoint::TombstoneReaped);
        } else if !cx.disk.table.get(key).is_empty() {
            cx.out.reach(CoveragePoint::TombstoneOutlived);
        }
    }
    cx.schedule_tombstone_expiry();
}

/// Drops the hints for `key` that hold expired tombstones, since their receiver would discard such a tombstone
/// immediately.
fn drop_expired_hints(cx: &mut Context, key: KeyId) {
    if !cx.disk.hints.has_key(key) {
        return;
    }
    cx.record_hint_age();
    let hints = cx.disk.hints.iter_key(key);
    let expired = hints
        .filter(|(_, hint)| cx.is_expired_tombstone(&hint.version))
        .map(|(hint_id, hint)| (*hint_id, hint.version.clone()));
    for (hint_id, version) in expired.collect::<Vec<_>>() {
        cx.disk.hints.remove(hint_id);
        cx.stats.hints_expired += cx.disk.hints.weight(hint_id.key);
        cx.out.report(|| NodeEvent::HintDropped { owner: hint_id.owner, key, expired: true, version });
    }
    cx.update_hint_gauges();
}

impl Disk {
    /// Adds the tombstones among `versions` to the index by deletion time, so that they are removed when they expire.
    pub(crate) fn record_tombstones(&mut self, shared: &Shared, key: KeyId, versions: &[Version]) {
        if lifetime(shared).is_some() {
            let tombstones = versions.iter().filter(|version| version.is_tombstone());
            self.tombstones.extend(tombstones.map(|tombstone| (tombstone.deleted_at(), key)));
        }
    }
}
