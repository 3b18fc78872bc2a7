//! The true causal history of writes, derived from client contexts rather than from clocks.
//!
//! A write has *seen* exactly the versions in its context and, transitively, everything they had seen. Version clocks
//! are checked against this history.
//!
//! Memory is bounded, and compaction never changes a query's result. A query about one version takes that version as
//! its argument, so its record can go once the version is dropped. Queries about all of a key's writes use sets and
//! counts, in which indistinguishable writes are merged: those whose versions are dropped and that were always seen
//! together.

mod compaction;
mod early_losses;
mod log;
mod loss_causes;
mod overwrites;
#[cfg(test)]
mod tests;
mod write;

use std::rc::Rc;
use std::slice;

use super::fates::{Fate, Fates};
use super::past::{EventIndex, EventSet, SetOpCache};
use smallvec::SmallVec;

use crate::kernel::ids::{ActorId, GroupId, KeyId, NodeId, OpId};
use crate::kernel::key_map::KeyMap;
use crate::kernel::time::SimTime;
use crate::protocol::operation::operation_of;
use crate::store::InitialValues;
use crate::version::{
    Dot, NextCounter, Order, Scheme, Siblings, Value, Version, WeakVersion, equals_or_supersedes, order,
};
pub(super) use compaction::SweptRecords;
use log::{WriteLog, record_index};
use loss_causes::LossCauses;
use overwrites::{CoveredPuts, OPEN_BOUND};
pub(super) use write::{ContentKind, EarlyLoss, WriteRecord, WriteStatus};

/// Number of deletes remembered individually per key.
const MAX_RECENT_DELETES: usize = 8;

/// An acknowledged delete.
#[derive(Clone, Debug)]
pub(super) struct AckedDelete {
    pub put: EventIndex,
    pub past: EventSet,
    pub acked_at: SimTime,
    /// Whether a deleted value was read again.
    pub resurrected: bool,
}

/// The acknowledged deletes of a key.
#[derive(Default, Debug)]
struct Deletes {
    /// The deletes and everything they had seen.
    all: EventSet,
    last: Vec<AckedDelete>,
    /// Whether a value was read again that only a delete before `last` had seen.
    has_old_resurrection: bool,
    /// Tombstones that a replica has dropped, and everything they had seen.
    erased: EventSet,
    /// Other puts that those tombstones may have replaced, by their clocks or timestamps.
    erased_unseen: EventSet,
    /// Puts covered by discarded tombstones, acknowledged or not. Last-write-wins only.
    discarded: CoveredPuts,
}

/// The causal history of one key.
#[derive(Default, Debug)]
#[repr(align(64))]
pub(super) struct KeyGroundTruth {
    log: WriteLog,
    /// Events seen by acknowledged writes.
    pub replaced: EventSet,
    /// The acknowledged writes plus everything in `replaced`.
    acked_or_replaced: EventSet,
    deletes: Option<Box<Deletes>>,
    loss_causes: Option<Box<LossCauses>>,
    /// Acknowledged writes, including the initial value, neither seen by another acknowledged write nor hidden by a
    /// clock.
    pub live_versions: SmallVec<Version, 2>,
    /// Versions of in-flight operations.
    in_flight: SmallVec<(OpId, Version), 1>,
    /// The highest counter each actor has issued.
    max_counters: SmallVec<(ActorId, u32), 5>,
    /// Number of writes that had not seen their session's previous write. Bounds the number of concurrent versions.
    pub chain_count: u32,
    /// Sequence number of the latest clock comparison.
    comparison_count: u16,
}

const _: () = assert!(size_of::<KeyGroundTruth>() <= 192, "three cache lines");

impl KeyGroundTruth {
    /// Creates the history of a preloaded key.
    fn with_initial_value(initial: Version) -> KeyGroundTruth {
        let mut truth = KeyGroundTruth { chain_count: 1, ..KeyGroundTruth::default() };
        truth.record_dot(initial.dot());
        truth.log.writes.reserve_exact(2);
        let index = truth.log.push(operation_of(initial.write()));
        let write = truth.log.set_version(index, &initial);
        write.status = WriteStatus::Acked;
        truth.acked_or_replaced.insert_pair(write.event);
        truth.live_versions.push(initial);
        truth
    }

    #[inline(always)]
    pub(super) fn find(&self, version: &Version) -> Option<&WriteRecord> {
        self.log.find(version)
    }

    #[inline(always)]
    pub(super) fn find_mut(&mut self, version: &Version) -> Option<&mut WriteRecord> {
        self.log.find_mut(version)
    }

    /// Returns a handle for long-term storage that is equivalent to `version` in queries. It keeps no set or counter
    /// value alive, except under last-write-wins, where values break ties.
    #[inline(always)]
    pub(super) fn lightweight_handle(&mut self, version: &Version, scheme: Scheme) -> Version {
        if matches!(version.value(), Value::Set(_) | Value::Counter(_))
            && scheme != Scheme::LastWriteWins
            && let Some(write) = self.find_mut(version)
        {
            return write.stub.get_or_insert_with(|| version.without_value()).clone();
        }
        version.clone()
    }

    /// Returns whether the key has any write besides its initial value.
    pub(super) fn has_writes(&self) -> bool {
        self.log.writes.len() > 1 || self.live_initial_value().is_none()
    }

    /// Returns whether any write of the key was acknowledged.
    pub(super) fn has_acked_write(&self) -> bool {
        self.log.writes.iter().any(|write| write.acked_count > 0)
    }

    /// Returns the most recent acknowledged deletes.
    pub(super) fn deletes(&self) -> &[AckedDelete] {
        self.deletes.as_ref().map_or(&[], |deletes| &deletes.last)
    }

    pub(super) fn deletes_mut(&mut self) -> &mut [AckedDelete] {
        self.deletes.as_mut().map_or(&mut [], |deletes| &mut deletes.last)
    }

    /// Returns whether `event` is, or was seen by, a delete that was acknowledged or whose tombstone was dropped.
    pub(super) fn is_deleted(&self, event: EventIndex) -> bool {
        self.deletes.as_ref().is_some_and(|deletes| deletes.all.contains(event))
    }

    /// Like [`is_deleted`](Self::is_deleted), but excludes unacknowledged deletes as far as the deletes are remembered.
    pub(super) fn is_deleted_with_ack(&self, event: EventIndex) -> bool {
        let deletes = self.deletes();
        self.is_deleted(event)
            && (deletes.len() == MAX_RECENT_DELETES || deletes.iter().any(|delete| delete.past.contains(event)))
    }

    /// Returns whether a delete that is too old for [`Self::deletes`] had seen `event`, and none has been undone yet.
    pub(super) fn is_deleted_long_ago(&self, event: EventIndex) -> bool {
        self.deletes.as_ref().is_some_and(|deletes| {
            deletes.last.len() == MAX_RECENT_DELETES
                && !deletes.has_old_resurrection
                && deletes.all.contains(event)
                && self.replaced.contains(event)
                && deletes.last.iter().all(|delete| !delete.past.contains(event))
        })
    }

    /// Records that a value was read for which [`Self::is_deleted_long_ago`] holds.
    pub(super) fn record_old_resurrection(&mut self) {
        self.deletes.get_or_insert_default().has_old_resurrection = true;
    }

    /// Records how many set items or counter updates the put of `version` adds.
    pub(super) fn record_added_items(&mut self, version: &Version, items: u32) {
        if let Some(put) = self.find(version).map(|write| write.put) {
            self.log.writes[record_index(put)].extras_mut().added_items = items;
        }
    }

    /// Returns whether a replica has dropped a tombstone covering `put`.
    pub(super) fn was_purged(&self, put: EventIndex) -> bool {
        self.deletes.as_ref().is_some_and(|deletes| deletes.erased.contains(put) || deletes.discarded.contains(put))
    }

    /// Returns whether a replica has dropped a tombstone that may have replaced a version of `put`.
    pub(super) fn may_be_erased(&self, put: EventIndex) -> bool {
        self.deletes.as_ref().is_some_and(|deletes| deletes.erased.contains(put) || deletes.erased_unseen.contains(put))
    }

    /// Returns whether `version` was created by `put` or had seen it.
    pub(super) fn includes(&self, version: &Version, put: EventIndex) -> bool {
        self.find(version).is_some_and(|write| write.includes(put))
    }

    /// Returns whether any of `versions` had seen any of `others`.
    pub(super) fn any_descends_from<'a>(
        &self,
        versions: impl Iterator<Item = &'a Version>,
        others: &[Version],
        memo: &SetOpCache,
    ) -> bool {
        let mut seen = EventSet::default();
        for write in versions.filter_map(|version| self.find(version)) {
            seen.union_with(&write.past, memo);
        }
        !seen.is_empty() && others.iter().filter_map(|other| self.find(other)).any(|other| seen.contains(other.event))
    }

    /// Counts the causally ordered pairs among `versions`.
    pub(super) fn count_ordered_pairs(&self, versions: &[Version], memo: &SetOpCache) -> u64 {
        if !self.any_descends_from(versions.iter(), versions, memo) {
            return 0;
        }
        let writes: SmallVec<&WriteRecord, 8> = versions.iter().filter_map(|version| self.find(version)).collect();
        writes.iter().map(|write| writes.iter().filter(|other| write.past.contains(other.event)).count() as u64).sum()
    }

    /// Returns whether any of `stored` includes the put that created `version`.
    pub(super) fn any_includes(&self, stored: &[Version], version: &Version) -> bool {
        self.find(version).is_some_and(|write| stored.iter().any(|copy| self.includes(copy, write.put)))
    }

    /// Returns whether `read` contains `version` or a successor. Under last-write-wins, a greater version counts unless
    /// it happened before `version`.
    ///
    /// For reads with many siblings, `puts` holds their precomputed included puts.
    pub(super) fn is_visible_in_read(
        &self,
        (read, puts): (&[Version], Option<&EventSet>),
        version: &Version,
        scheme: Scheme,
        deletes_are_forgotten: bool,
    ) -> bool {
        if puts
            .map_or_else(|| read.iter().any(|sibling| sibling.same(version)), |puts| self.is_put_in_set(puts, version))
        {
            return true;
        }
        let Some(write) = self.find(version) else { return true };
        // A delete is visible if nothing it had seen remains. This also applies to another client's delete of this
        // version, once that tombstone is purged.
        let had_seen = |sibling: &Version| {
            !sibling.is_tombstone() && self.find(sibling).is_some_and(|sibling| write.past.contains(sibling.put))
        };
        let is_delete = version.is_tombstone()
            && (deletes_are_forgotten || scheme != Scheme::LastWriteWins || read.iter().all(Version::is_tombstone));
        if (is_delete || deletes_are_forgotten && self.was_purged(write.put)) && !read.iter().any(had_seen) {
            return true;
        }
        let comes_later = |sibling: &Version| {
            matches!(scheme, Scheme::LastWriteWins)
                && covers(sibling, version, scheme)
                && self.find(sibling).is_none_or(|sibling| !sibling.happens_before(write))
        };
        puts.is_none() && read.iter().any(|sibling| self.includes(sibling, write.put) || comes_later(sibling))
    }

    /// Returns the live versions, excluding the initial value.
    pub(super) fn live_writes(&self) -> impl Iterator<Item = &Version> {
        self.live_versions.iter().filter(|version| !version.is_initial() && self.find(version).is_some())
    }

    /// Returns the initial value, unless a write has replaced it.
    pub(super) fn live_initial_value(&self) -> Option<&Version> {
        self.live_versions.iter().find(|version| version.is_initial())
    }

    /// Returns whether the initial value is missing from `present` without having been replaced or deleted.
    pub(super) fn is_initial_value_lost(&self, present: &EventSet, deletes_are_forgotten: bool) -> bool {
        let initial = self.live_initial_value().and_then(|version| self.find(version));
        initial.is_some_and(|initial| {
            !(present.contains(initial.put) || deletes_are_forgotten && self.is_deleted(initial.put))
        })
    }

    /// Records that a replica dropped a tombstone. The delete now applies to everything it had seen, even if
    /// unacknowledged.
    pub(super) fn on_tombstone_dropped(&mut self, tombstone: &Version, memo: &SetOpCache) {
        if let Some(write) = self.log.find(tombstone) {
            let deletes = self.deletes.get_or_insert_default();
            write.add_to(&mut deletes.all, memo);
            write.add_to(&mut deletes.erased, memo);
        }
    }

    /// Returns whether `puts` contains the put that created `version`.
    pub(super) fn is_put_in_set(&self, puts: &EventSet, version: &Version) -> bool {
        self.find(version).is_some_and(|write| puts.contains(write.put))
    }

    /// Returns the puts that created, or were seen by, any of `stored`.
    pub(super) fn included_puts<'a>(&self, stored: impl Iterator<Item = &'a Version>, memo: &SetOpCache) -> EventSet {
        self.covered_puts(stored, false, memo).seen
    }

    /// Returns the acknowledged puts missing from `present`.
    pub(super) fn acked_writes_not_in<'a>(&'a self, present: &EventSet) -> impl Iterator<Item = &'a WriteRecord> {
        self.log.writes.iter().filter(|write| write.acked_count > 0 && !present.contains(write.put))
    }

    /// Records the acknowledged writes that a new greatest version hides without having seen them. Last-write-wins
    /// only.
    pub(super) fn on_newest_version(&mut self, newest: &Version, scheme: Scheme, fates: &mut Fates, memo: &SetOpCache) {
        let older: SmallVec<Version, 1> = self
            .live_versions
            .iter()
            .filter(|live| !live.same(newest) && covers(newest, live, scheme))
            .cloned()
            .collect();
        for older in &older {
            self.record_fate(older, Fate::Superseded(newest), fates, memo);
        }
    }

    /// Handles a stored version that later writes were not compared with, because it was in a hint or message, or was a
    /// purged tombstone. Its clock may cover those writes although it cannot have seen them.
    pub(super) fn on_late_arrival(
        &mut self,
        version: &Version,
        replaced: &[Version],
        scheme: Scheme,
        fates: &mut Fates,
        memo: &SetOpCache,
    ) {
        let others = self.live_versions.iter().chain(self.in_flight.iter().map(|(_, pending)| pending)).chain(replaced);
        let covered: SmallVec<Version, 2> =
            others.filter(|other| !other.same(version) && covers(version, other, scheme)).cloned().collect();
        for older in &covered {
            self.record_fate(older, Fate::Superseded(version), fates, memo);
        }
    }

    /// Records `node` as a holder of every write that `newer` covers.
    pub(super) fn record_holder(&mut self, node: NodeId, newer: &Version, scheme: Scheme) {
        for write in &mut self.log.writes {
            if write.version.as_ref().and_then(WeakVersion::get).is_some_and(|older| covers(newer, &older, scheme)) {
                write.add_holder(node);
            }
        }
    }

    /// Records `node` as a hint holder of every write that `hint` covers, since it may have acknowledged any of them.
    pub(super) fn record_hint_holder(&mut self, node: NodeId, hint: &Version, scheme: Scheme) {
        for write in &mut self.log.writes {
            let is_known = write.extras.as_ref().is_some_and(|extras| extras.hint_holders.contains(&node));
            let version = if is_known { None } else { write.version.as_ref().and_then(WeakVersion::get) };
            if version.is_some_and(|older| covers(hint, &older, scheme)) {
                write.extras_mut().hint_holders.push(node);
            }
        }
    }

    /// Records a client's write request. A blind write replaces existing data without reading it.
    pub(super) fn on_write_started(&mut self, op: OpId, is_blind: bool, swept: &mut SweptRecords, memo: &SetOpCache) {
        self.reserve_record(swept, memo);
        let request = self.log.begin_request(op);
        if is_blind {
            let timing = request.timing.get_or_insert_default();
            timing.replaces = self.acked_or_replaced.clone();
            timing.overwrite_bound = OPEN_BOUND;
        }
    }

    /// Records a coordinator's response to a write attempt, and returns whether it is that coordinator's first for the
    /// attempt. Reads are exempt, since a duplicating link may deliver them twice.
    pub(super) fn record_response(&mut self, op: OpId, response: (NodeId, u16)) -> bool {
        self.log.find_request(op).is_none_or(|index| self.log.writes[index].record_response(response))
    }

    /// Records that a write ended for its client. `set_status` is called for each of its versions.
    #[inline]
    pub(super) fn on_write_ended(
        &mut self,
        op: OpId,
        now: SimTime,
        mut set_status: impl FnMut(&Version, &mut WriteRecord),
    ) {
        let record_time = |write: &mut WriteRecord| write.timing.iter_mut().for_each(|timing| timing.acked_at = now);
        let mut is_acked = false;
        while let Some(index) = self.in_flight.iter().position(|(pending_op, _)| *pending_op == op) {
            let version = remove_at(&mut self.in_flight, index).1;
            if let Some(write) = self.log.find_mut(&version) {
                set_status(&version, write);
                record_time(write);
                is_acked = write.status == WriteStatus::Acked;
            }
        }
        if let Some(request) = self.log.end_request(op) {
            request.request_acked = is_acked;
            record_time(request);
        }
    }

    /// Records a dot, and returns whether its actor had already issued it or a later one.
    fn record_dot(&mut self, dot: Dot) -> bool {
        let Some((_, max_counter)) = self.max_counters.iter_mut().find(|(actor, _)| *actor == dot.actor) else {
            self.max_counters.push((dot.actor, dot.counter));
            return false;
        };
        let was_issued = *max_counter >= dot.counter;
        *max_counter = dot.counter.max(*max_counter);
        was_issued
    }
}

/// Removes an element. An emptied list returns to inline storage, which saves a cache miss.
#[inline(always)]
fn remove_at<T, const N: usize>(list: &mut SmallVec<T, N>, index: usize) -> T {
    if list.len() > 1 {
        return list.remove(index);
    }
    let only = list.pop().expect("the list is not empty");
    if list.spilled() {
        *list = SmallVec::new();
    }
    only
}

/// Returns whether `newer` equals or supersedes `older` in the store's order. A truncated clock still covers its
/// evicted entries.
#[inline(always)]
pub(in crate::check) fn covers(newer: &Version, older: &Version, scheme: Scheme) -> bool {
    // Fast path: the versions are nearly always identical.
    newer.same(older) || covers_distinct(newer, older, scheme)
}

#[inline(never)]
fn covers_distinct(newer: &Version, older: &Version, scheme: Scheme) -> bool {
    equals_or_supersedes(newer, older, scheme)
        || (!newer.evicted().is_empty() && newer.whole_clock_covers(older.clock()) && !newer.keeps(older))
}

/// Returns whether any of `stored` covers `version`. If tombstones expire, an empty key covers any tombstone.
pub(super) fn is_covered(stored: &[Version], version: &Version, scheme: Scheme, deletes_are_forgotten: bool) -> bool {
    if stored.is_empty() && deletes_are_forgotten {
        return version.is_tombstone();
    }
    any_covers(stored, version, scheme)
}

#[inline(always)]
pub(super) fn any_covers(stored: &[Version], version: &Version, scheme: Scheme) -> bool {
    // A key can have thousands of dotted siblings. Their clocks are never truncated, so a one-way comparison suffices.
    if matches!(scheme, Scheme::Dotted) {
        let dot = version.dot();
        let found_by_search = || stored.len() > 8 && stored.binary_search_by_key(&dot, Version::dot).is_ok();
        return found_by_search() || stored.iter().any(|copy| copy.dot() == dot || copy.has_seen(dot));
    }
    stored.iter().any(|copy| covers(copy, version, scheme))
}

/// A version that a coordinator has just created, with its context.
pub(super) struct CoordinatedWrite<'a> {
    pub op: OpId,
    pub version: &'a Version,
    pub context: &'a Siblings,
    pub status: WriteStatus,
    /// Whether the client has given up and the write has not been read.
    pub is_unsettled: bool,
    /// Whether puts outside updates are meant to replace unseen versions.
    pub may_overwrite: bool,
    pub started_at: SimTime,
    /// The windows open at `started_at`, and the client's group.
    pub stats_scope: (u64, GroupId),
    /// The session's last write of the key, acknowledged or not.
    pub last_session_write: Option<&'a Version>,
    /// The session's last acknowledged write and last read of the key.
    pub session_dependencies: [&'a [Version]; 2],
}

/// Clock anomalies detected when a version is created.
#[derive(Default)]
pub(super) struct VersionAnomalies {
    /// Whether the dot had already been issued.
    pub reused_dot: bool,
    /// A version whose clock order with the new one contradicts the ground truth.
    pub misordered_with: Option<Version>,
    /// Number of unseen writes that the clock covers. Each is counted only for the first version that covers it.
    pub falsely_dominated: u32,
}

/// The true causal history of all keys.
#[derive(Default)]
pub(super) struct GroundTruth {
    pub keys: KeyMap<KeyGroundTruth>,
    /// The preloaded values.
    pub initial: Option<Rc<InitialValues>>,
}

impl GroundTruth {
    /// Returns the key's history, or `None` if the key is untouched.
    #[inline(always)]
    pub(super) fn key(&self, key: KeyId) -> Option<&KeyGroundTruth> {
        self.keys.get(key)
    }

    #[inline(always)]
    pub(super) fn key_mut(&mut self, key: KeyId) -> &mut KeyGroundTruth {
        let initial = &self.initial;
        self.keys.get_or_insert_with(key, move || {
            initial
                .as_ref()
                .and_then(|values| values.get(key))
                .cloned()
                .map_or_else(KeyGroundTruth::default, KeyGroundTruth::with_initial_value)
        })
    }

    #[inline(always)]
    pub(super) fn prefetch_log(&self, key: KeyId) {
        if let Some(truth) = self.key(key) {
            truth.log.prefetch();
        }
    }

    /// Returns whether `stored` equals or succeeds `version`, by clock or by ground truth.
    pub(super) fn subsumes(&self, key: KeyId, stored: &Version, version: &Version, scheme: Scheme) -> bool {
        covers(stored, version, scheme)
            || self.key(key).is_some_and(|truth| truth.any_includes(slice::from_ref(stored), version))
    }

    /// Like [`subsumes`](Self::subsumes), but also accepts any version that a write has seen or hidden if clocks are
    /// truncated or merged. That write may have replaced it, and then lost to `stored`, whose clock shows neither step.
    pub(super) fn may_have_replaced(&self, key: KeyId, stored: &Version, version: &Version, scheme: Scheme) -> bool {
        if self.subsumes(key, stored, version, scheme) {
            return true;
        }
        let are_clocks_inexact = matches!(
            scheme,
            Scheme::VectorClock { max_entries: Some(_), .. } | Scheme::VectorClock { next: NextCounter::Merged, .. }
        );
        let Some(truth) = self.key(key).filter(|_| are_clocks_inexact) else { return false };
        truth.find(version).is_some_and(|write| write.seen || truth.is_hidden(write.put))
    }

    /// Records the puts that a dropped tombstone may have replaced without having seen them.
    pub(super) fn record_unseen_erasures(&mut self, key: KeyId, tombstone: &Version, scheme: Scheme) {
        let Some(truth) = self.key(key) else { return };
        let mut puts: SmallVec<EventIndex, 4> = SmallVec::new();
        for write in truth.log.writes.iter().filter(|write| !truth.may_be_erased(write.put)) {
            let version = write.version.as_ref().and_then(WeakVersion::get);
            if version.is_some_and(|version| self.may_have_replaced(key, tombstone, &version, scheme)) {
                puts.push(write.put);
            }
        }
        for put in puts {
            self.key_mut(key).deletes.get_or_insert_default().erased_unseen.insert(put);
        }
    }

    /// Returns the keys that the run has touched, with their histories.
    pub(super) fn touched_keys(&self) -> impl Iterator<Item = (KeyId, &KeyGroundTruth)> {
        self.keys.iter()
    }
}

impl KeyGroundTruth {
    /// Records a new version and checks its clock. `stored` yields each replica's versions of the key.
    pub(super) fn on_version_created<'a>(
        &mut self,
        coordinated: &CoordinatedWrite<'a>,
        stored: impl Iterator<Item = &'a [Version]>,
        scheme: Scheme,
        fates: &mut Fates,
        memo: &SetOpCache,
    ) -> VersionAnomalies {
        let index = match self.log.find_request(coordinated.op) {
            Some(index) if !self.log.writes[index].was_coordinated() => index,
            _ => self.add_extra_record(coordinated.op, memo),
        };
        let mut past = EventSet::default();
        for write in coordinated.context.iter().filter_map(|version| self.find(version)) {
            write.add_to(&mut past, memo);
        }
        let request = &self.log.writes[record_index(self.log.writes[index].put)];
        // Another coordinator may already have handled this put, and even acknowledged it long ago.
        let status = if request.request_acked { WriteStatus::Acked } else { coordinated.status };
        if matches!(scheme, Scheme::LastWriteWins) {
            let replaces =
                request.timing.as_ref().map(|timing| &timing.replaces).filter(|replaces| !replaces.is_empty());
            let context = replaces.map(|_| past.clone());
            let acked_at = request.acked_at();
            if let Some(replaces) = replaces {
                past.union_with(replaces, memo);
            }
            let overwrite_bound = self.initial_overwrite_bound(coordinated, request);
            let timing = self.log.writes[index].timing.get_or_insert_default();
            timing.context = context;
            timing.started_at = coordinated.started_at;
            timing.acked_at = acked_at;
            timing.overwrite_bound = overwrite_bound;
        }
        if coordinated.last_session_write.and_then(|last| self.find(last)).is_none_or(|last| !past.contains(last.event))
        {
            self.chain_count += 1;
        }
        for (kind, versions) in coordinated.session_dependencies.iter().enumerate() {
            for version in *versions {
                if !self.is_put_in_set(&past, version) || covers(version, coordinated.version, scheme) {
                    let extras = self.log.writes[index].extras_mut();
                    extras.session_dependencies[kind].push(version.copy());
                    extras.session_scope = Some(coordinated.stats_scope);
                }
            }
        }
        let write = self.log.set_version(index, coordinated.version);
        write.content = if coordinated.version.is_tombstone() {
            ContentKind::Tombstone
        } else if self.deletes.is_some() || coordinated.context.iter().any(Version::is_tombstone) {
            ContentKind::Recreation
        } else {
            ContentKind::Value
        };
        write.status = status;
        if status != WriteStatus::Pending {
            write.extras_mut().stats_scope = Some(coordinated.stats_scope);
        }
        let mut anomalies =
            VersionAnomalies { reused_dot: self.record_dot(coordinated.version.dot()), ..VersionAnomalies::default() };
        let unseen = match scheme {
            Scheme::LastWriteWins => Vec::new(),
            _ => self.compare_clocks(coordinated, &past, stored, scheme, &mut anomalies),
        };
        self.log.writes[index].past = past;
        for (newer, older) in
            unseen.iter().flat_map(|other| [(coordinated.version, other), (other, coordinated.version)])
        {
            if covers(newer, older, scheme) {
                self.record_fate(older, Fate::Superseded(newer), fates, memo);
            }
        }
        if status == WriteStatus::Pending {
            self.in_flight.push((coordinated.op, coordinated.version.clone()));
        }
        anomalies
    }

    /// Adds a record for an additional version of a request, or for an unknown request, and returns its index.
    #[cold]
    fn add_extra_record(&mut self, op: OpId, memo: &SetOpCache) -> usize {
        self.reserve_record(&mut SweptRecords::default(), memo);
        let index = self.log.push(op);
        if let Some(request) = self.log.find_request(op) {
            self.log.writes[index].put = self.log.writes[request].put;
        }
        index
    }

    /// Compares a new version's clock with every version it may encounter. Returns the unseen versions that it may
    /// cover or be covered by.
    #[inline(always)]
    fn compare_clocks<'a>(
        &mut self,
        coordinated: &CoordinatedWrite<'a>,
        past: &EventSet,
        stored: impl Iterator<Item = &'a [Version]>,
        scheme: Scheme,
        anomalies: &mut VersionAnomalies,
    ) -> Vec<Version> {
        let mut unseen = Vec::new();
        self.comparison_count = self.comparison_count.checked_add(1).unwrap_or_else(|| {
            for write in &mut self.log.writes {
                write.last_comparison = 0;
            }
            1
        });
        let comparison = self.comparison_count;
        let mut compare_with = |other: &Version| {
            let Some(write) = self.log.find_mut(other) else { return };
            if std::mem::replace(&mut write.last_comparison, comparison) == comparison {
                return;
            }
            let is_seen = past.contains(write.event);
            let was_seen = write.seen;
            write.seen |= is_seen;
            let order = order(coordinated.version, other, scheme);
            // Successors of a clock that hides a write hide it too, so don't count the anomaly again. The new write may
            // still lose to the hidden one.
            if !is_seen && write.dominated {
                if order != Order::Concurrent {
                    unseen.push(other.clone());
                }
                return;
            }
            let is_consistent = if is_seen { order == Order::After } else { order == Order::Concurrent };
            let is_hidden = !is_seen && order != Order::Concurrent;
            write.dominated |= is_hidden;
            anomalies.falsely_dominated += u32::from(is_hidden && !was_seen);
            if !is_consistent && anomalies.misordered_with.is_none() {
                anomalies.misordered_with = Some(other.clone());
            }
            if is_hidden || !is_seen && [coordinated.version, other].iter().any(|version| !version.evicted().is_empty())
            {
                unseen.push(other.clone());
            }
        };
        let context = coordinated.context.versions();
        context.iter().for_each(&mut compare_with);
        // Replicas nearly always store just the version the client read.
        let is_other = |other: &&Version| context.first().is_none_or(|read| !read.same(other));
        for siblings in stored {
            siblings.iter().filter(is_other).for_each(&mut compare_with);
        }
        self.live_versions.iter().filter(is_other).for_each(&mut compare_with);
        for (_, version) in &self.in_flight {
            compare_with(version);
        }
        unseen
    }

    /// Marks a write as acknowledged: it replaces everything it had seen, and becomes live unless it is already
    /// replaced or hidden. Under last-write-wins, `newest` is the version with the highest timestamp.
    pub(super) fn on_write_acked(
        &mut self,
        version: &Version,
        newest: Option<&Version>,
        now: SimTime,
        memo: &SetOpCache,
    ) {
        let Some(index) = self.log.position(version) else { return };
        let WriteRecord { put, event, .. } = self.log.writes[index];
        self.log.writes[record_index(put)].acked_count = 1;
        if self.loss_causes.is_some() {
            let winner = newest.filter(|newest| !covers(version, newest, Scheme::LastWriteWins));
            self.propagate_loss_causes(event, winner, memo);
        }
        let is_hidden = self.is_hidden(put);
        let KeyGroundTruth { log, live_versions, .. } = self;
        let write = &log.writes[index];
        let is_replaced = |version: &Version| log.find(version).is_none_or(|other| write.past.contains(other.event));
        for position in (0..live_versions.len()).rev() {
            if is_replaced(&live_versions[position]) {
                remove_at(live_versions, position);
            }
        }
        if !self.replaced.contains(write.event) && !is_hidden {
            live_versions.push(version.clone());
        }
        self.replaced.union_with(&write.past, memo);
        write.add_to(&mut self.acked_or_replaced, memo);
        if version.is_tombstone() {
            let deletes = self.deletes.get_or_insert_default();
            write.add_to(&mut deletes.all, memo);
            if deletes.last.len() == MAX_RECENT_DELETES {
                deletes.last.remove(0);
            }
            deletes.last.push(AckedDelete {
                put: write.put,
                past: write.past.clone(),
                acked_at: now,
                resurrected: false,
            });
        }
    }
}
