//! The version that a write makes: what it comes after, its clock and its stamp (Dynamo §4.4).

use crate::kernel::ids::KeyId;
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::time::SimTime;
use crate::node::Context;
use crate::node::message::Put;
use crate::protocol::config::{Deletes, KeptFrom, StampClock};
use crate::protocol::marks::Mark;
use crate::version::{self, NextCounter, Scheme, Siblings, Version, Whole, Write, WriteId};

/// What a write coordinated now comes after. A merged clock covers every event of its coordinator, also one whose
/// version still waits for storage, and must say which of them it leaves standing.
pub(super) fn held_before_write(cx: &Context, key: KeyId) -> Siblings {
    let mut held = cx.disk.held(key);
    if matches!(cx.disk.scheme, Scheme::VectorClock { next: NextCounter::Merged, .. }) {
        for version in cx.memory.storage.writes_of(key) {
            held.apply(version, cx.disk.scheme, Whole::Write);
        }
    }
    held
}

/// Makes the version of a write coordinated here.
pub(super) fn make(cx: &mut Context, key: KeyId, local: &Siblings, put: &Put, write: WriteId) -> Version {
    let versioning = cx.commons.config.versioning;
    let clock = cx.clock_reading();
    let stamp = match versioning.stamp {
        // As Cassandra's coordinators do: where the clock was set back, or has not ticked since, stamps count on.
        StampClock::Node => (clock / versioning.tick * versioning.tick).max(cx.disk.last_stamp + 1),
        StampClock::Wall if versioning.follows_context => clock.max(version::newest_stamp(&[], &put.context) + 1),
        StampClock::Wall => clock / versioning.tick * versioning.tick,
        StampClock::Client if mutant::is(Mutant::M75) => clock / versioning.tick * versioning.tick,
        StampClock::Client => put.client_stamp / versioning.tick * versioning.tick,
        StampClock::Lamport => version::newest_stamp(local, &put.context).max(cx.disk.last_stamp) + 1,
    };
    cx.disk.last_stamp = stamp;
    let made = version::coordinate(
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
            issued: cx.disk.issued.get(&key).copied().unwrap_or(0),
        },
    );
    cx.stats.clock_truncated += made.evicted().len() as u64;
    if cx.hardware.skew != 0 {
        cx.hardware.skewed_stamps += u64::from(goes_by_skewed_clock(cx, &made));
    }
    if made.is_tombstone() { made.deleted(SimTime(clock)) } else { made }
}

/// Whether the time on this node's wrong clock has a say in what becomes of a version.
fn goes_by_skewed_clock(cx: &Context, made: &Version) -> bool {
    let (config, tick) = (&cx.commons.config, cx.commons.config.versioning.tick);
    let is_stamped = matches!(config.versioning.stamp, StampClock::Node | StampClock::Wall)
        && cx.clock_reading() / tick != cx.now.0 / tick;
    let expires =
        made.is_tombstone() && matches!(config.deletes, Deletes::Tombstone { keep: Some(_), from: KeptFrom::Delete });
    is_stamped && cx.commons.stamps_decide || expires || !made.evicted().is_empty()
}

/// Marks the rare states that a write meets which comes after these versions.
pub(super) fn reach_marks(cx: &mut Context, key: KeyId, local: &Siblings, put: &Put, made: &Version) {
    match cx.disk.scheme {
        _ if !cx.out.interest.marks => {}
        Scheme::LastWriteWins if made.stamp() < version::newest_stamp(local, &put.context) => {
            cx.out.reach(Mark::StampBehind);
        }
        Scheme::LastWriteWins => {}
        Scheme::VectorClock { .. } | Scheme::Dotted => {
            let shown = version::last_counter(local, cx.disk.actor);
            if cx.disk.issued.get(&key).is_some_and(|&issued| issued > shown) {
                cx.out.reach(Mark::DotBeyondStored);
            }
        }
    }
}
