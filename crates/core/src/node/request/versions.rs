//! Creates the new version of a put, with its vector clock and its timestamp (Dynamo §4.4).

use crate::kernel::ids::KeyId;
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::time::SimTime;
use crate::node::Context;
use crate::node::message::Put;
use crate::protocol::config::{Deletes, StampClock, TombstoneTtlStart};
use crate::version::{self, ClockScope, NextCounter, Scheme, Siblings, Version, Write, WriteId};

/// Returns the coordinator's local versions of `key`, from which the clock of a new write is derived. With merged
/// clocks they include writes that still wait for storage: such a clock covers every event of its coordinator, and must
/// say which of them it does not supersede.
#[inline(always)]
pub(super) fn local_versions(cx: &Context, key: KeyId) -> Siblings {
    let mut versions = cx.disk.local_versions(key);
    if matches!(cx.disk.scheme, Scheme::VectorClock { next: NextCounter::Merged, .. }) {
        for version in cx.memory.storage.pending_writes(key) {
            versions.apply(version, cx.disk.scheme, ClockScope::Write);
        }
    }
    versions
}

/// Creates the version for `put` from the client's context and the coordinator's `local` versions.
pub(super) fn create_version(cx: &mut Context, key: KeyId, local: &Siblings, put: &Put, write: WriteId) -> Version {
    let versioning = cx.shared.config.versioning;
    let clock = cx.local_clock_ns();
    let stamp = match versioning.stamp {
        // As at Cassandra's coordinators, timestamps increase even if the clock was set back or has not ticked.
        StampClock::Node => (clock / versioning.tick * versioning.tick).max(cx.disk.last_stamp + 1),
        StampClock::Wall if versioning.follows_context => clock.max(version::max_timestamp(&[], &put.context) + 1),
        StampClock::Wall => clock / versioning.tick * versioning.tick,
        StampClock::Client if mutant::is(Mutant::STAMPS_WITH_COORDINATOR_CLOCK) => {
            clock / versioning.tick * versioning.tick
        }
        StampClock::Client => put.client_stamp / versioning.tick * versioning.tick,
        StampClock::Lamport => version::max_timestamp(local, &put.context).max(cx.disk.last_stamp) + 1,
    };
    cx.disk.last_stamp = stamp;
    let new_version = version::coordinate(
        versioning.scheme,
        local,
        &put.context,
        Write {
            actor: cx.disk.actor,
            now_ms: (clock / 1_000_000) as u32,
            stamp,
            value: put.value.clone(),
            size: put.size,
            write,
            issued: cx.disk.issued_counters.get(&key).copied().unwrap_or(0),
        },
    );
    cx.stats.clock_truncated += new_version.evicted().len() as u64;
    if cx.hardware.skew != 0 {
        cx.hardware.skewed_stamps += u64::from(is_affected_by_skew(cx, &new_version));
    }
    if new_version.is_tombstone() { new_version.deleted(SimTime(clock)) } else { new_version }
}

/// Records the clock counter of a new version, so that the next put of the key cannot get the same counter.
#[inline(always)]
pub(super) fn remember_counter(cx: &mut Context, key: KeyId, version: &Version, is_owner: bool) {
    if cx.disk.scheme != Scheme::LastWriteWins && !(is_owner && cx.has_instant_storage()) {
        // The table will not show that this counter is used: either the coordinator is not an owner, or its copy waits
        // for storage and may be overtaken by the next write, by a crash or by a disk error.
        cx.disk.issued_counters.insert(key, version.dot().counter);
    }
}

/// Whether this node's clock skew can affect `new_version`: through its timestamp, its expiry as a tombstone, or
/// the truncation of its vector clock.
fn is_affected_by_skew(cx: &Context, new_version: &Version) -> bool {
    let config = &cx.shared.config;
    let tick = cx.shared.config.versioning.tick;
    let is_stamped = matches!(config.versioning.stamp, StampClock::Node | StampClock::Wall)
        && cx.local_clock_ns() / tick != (cx.now.0 + cx.hardware.clock_origin.0) / tick;
    let expires = new_version.is_tombstone()
        && matches!(config.deletes, Deletes::Tombstone { keep: Some(_), from: TombstoneTtlStart::Delete });
    is_stamped && cx.shared.stamps_decide || expires || !new_version.evicted().is_empty()
}
