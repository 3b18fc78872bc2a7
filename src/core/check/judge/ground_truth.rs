//! Ground truth: which write had seen which, told by the contexts that clients sent and not by clocks.
//!
//! A write has seen the versions in its context and all that those had seen; nothing else. The clocks of versions are
//! judged against this.
//!
//! What is kept is bounded, and what is said does not depend on what was forgotten. There are two kinds of questions.
//! Those about one version are asked by showing it, so what is known of it may go when nobody has it any more. Those about
//! all writes of a key are answered from sets and sums, in which writes become one record once nobody can tell them
//! apart: their versions are gone, and whoever had seen one of them had seen all.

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

use super::past::{EventIndex, EventSet, SetOpCache};
use smallvec::SmallVec;

use crate::kernel::ids::{ActorId, GroupId, KeyId, NodeId, OpId};
use crate::kernel::key_map::KeyMap;
use crate::kernel::prefetch::prefetch_entry;
use crate::kernel::time::SimTime;
use crate::measure::metrics::LossCause;
use crate::protocol::operation::operation_of;
use crate::store::InitialValues;
use crate::version::{Dot, Order, Scheme, Siblings, Value, Version, WeakVersion, equals_or_supersedes, order};
pub(super) use compaction::DeferredFrees;
use log::{WriteLog, record_index};
use loss_causes::LossCauses;
use overwrites::{CoveredPuts, OPEN_BOUND};
pub(super) use write::{ContentKind, EarlyLoss, WriteRecord, WriteStatus};

/// Deletes of a key that are remembered one by one.
const DELETES: usize = 8;

/// An acknowledged delete.
#[derive(Clone, Debug)]
pub(super) struct AckedDelete {
    pub put: EventIndex,
    pub past: EventSet,
    pub acked_at: SimTime,
    /// What it had deleted was read again.
    pub resurrected: bool,
}

/// The acknowledged deletes of a key.
#[derive(Default, Debug)]
struct Deletes {
    /// What they had seen, and they themselves.
    all: EventSet,
    last: Vec<AckedDelete>,
    /// What the tombstones had seen that a replica has dropped.
    erased: EventSet,
    /// Under last write wins: what the tombstones stand for that were discarded, acknowledged or not.
    discarded: CoveredPuts,
}

/// The writes of one key.
#[derive(Default, Debug)]
#[repr(align(64))]
pub(super) struct KeyGroundTruth {
    log: WriteLog,
    /// What acknowledged writes had seen.
    pub replaced: EventSet,
    /// The acknowledged writes themselves, together with everything in `replaced`.
    done: EventSet,
    deletes: Option<Box<Deletes>>,
    loss_causes: Option<Box<LossCauses>>,
    /// Acknowledged writes that no acknowledged one has seen and that no clock has hidden, the first value among them.
    pub live_versions: SmallVec<[Version; 2]>,
    /// Versions of operations under way.
    open: SmallVec<[(OpId, Version); 1]>,
    /// The greatest counter that each actor has given.
    dots: SmallVec<[(ActorId, u32); 5]>,
    /// Writes that had not seen the last one of their own session: so many versions can at most be concurrent.
    pub chain_count: u32,
    /// The number of the last new version that was compared with the others.
    compared: u16,
}

const _: () = assert!(size_of::<KeyGroundTruth>() <= 192, "three cache lines");

impl KeyGroundTruth {
    /// A key that holds this version before the run begins.
    fn of(first: Version) -> KeyGroundTruth {
        let mut truth = KeyGroundTruth { chain_count: 1, ..KeyGroundTruth::default() };
        truth.take_dot(first.dot());
        truth.log.writes.reserve_exact(2);
        let at = truth.log.push(operation_of(first.write()));
        let write = truth.log.set_version(at, &first);
        write.status = WriteStatus::Acked;
        truth.done.insert_pair(write.event);
        truth.live_versions.push(first);
        truth
    }

    #[inline(always)]
    pub fn find(&self, version: &Version) -> Option<&WriteRecord> {
        self.log.find(version)
    }

    #[inline(always)]
    pub fn find_mut(&mut self, version: &Version) -> Option<&mut WriteRecord> {
        self.log.find_mut(version)
    }

    /// Prefetches what [`KeyGroundTruth::find`] will look at.
    #[inline(always)]
    pub fn prefetch_record(&self, version: &Version) {
        prefetch_entry(&self.log.writes, version.index_hint());
    }

    /// A handle to keep for long, for which questions have the same answers as for the version. It keeps no set or counter alive,
    /// except under last write wins, where values break ties.
    #[inline(always)]
    pub fn lightweight_handle(&mut self, version: &Version, scheme: Scheme) -> Version {
        if matches!(version.value(), Value::Set(_) | Value::Counter(_))
            && scheme != Scheme::LastWriteWins
            && let Some(write) = self.find_mut(version)
        {
            return write.stub.get_or_insert_with(|| version.without_value()).clone();
        }
        version.clone()
    }

    /// Whether it has more than its initial value.
    pub fn has_writes(&self) -> bool {
        self.log.writes.len() > 1 || self.live_initial_value().is_none()
    }

    /// Whether any write of the key was acknowledged.
    pub fn has_acked_write(&self) -> bool {
        self.log.writes.iter().any(|write| write.acked_count > 0)
    }

    /// The last acknowledged deletes.
    pub fn deletes(&self) -> &[AckedDelete] {
        self.deletes.as_ref().map_or(&[], |deletes| &deletes.last)
    }

    pub fn deletes_mut(&mut self) -> &mut [AckedDelete] {
        self.deletes.as_mut().map_or(&mut [], |deletes| &mut deletes.last)
    }

    /// Whether an event is a delete that was acknowledged or whose tombstone is gone, or was seen by one.
    pub fn is_deleted(&self, event: EventIndex) -> bool {
        self.deletes.as_ref().is_some_and(|deletes| deletes.all.contains(event))
    }

    /// Whether a replica has dropped a tombstone that stood for this put.
    pub fn was_purged(&self, put: EventIndex) -> bool {
        self.deletes.as_ref().is_some_and(|deletes| deletes.erased.contains(put) || deletes.discarded.contains(put))
    }

    /// Whether a version is one of the put, or had seen one.
    pub fn includes(&self, version: &Version, put: EventIndex) -> bool {
        self.find(version).is_some_and(|write| write.includes(put))
    }

    /// Whether one of some versions had seen one of others.
    pub fn any_descends_from<'a>(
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

    /// In how many pairs of these versions one had seen the other.
    pub fn count_ordered_pairs(&self, versions: &[Version], memo: &SetOpCache) -> u64 {
        if !self.any_descends_from(versions.iter(), versions, memo) {
            return 0;
        }
        let writes: SmallVec<[&WriteRecord; 8]> = versions.iter().filter_map(|version| self.find(version)).collect();
        writes.iter().map(|write| writes.iter().filter(|other| write.past.contains(other.event)).count() as u64).sum()
    }

    /// Whether one of these versions is of the same put as another, or had seen it.
    pub fn is_included_in(&self, held: &[Version], version: &Version) -> bool {
        self.find(version).is_some_and(|write| held.iter().any(|held| self.includes(held, write.put)))
    }

    /// Whether a read shows a version or something newer. Where the last write wins, what the store counts as newer is, if
    /// it can have come later.
    /// A read of many siblings comes with the puts that they stand for.
    pub fn is_visible_in_read(
        &self,
        (read, puts): (&[Version], Option<&EventSet>),
        version: &Version,
        scheme: Scheme,
        tombstones_go: bool,
    ) -> bool {
        if puts.map_or_else(|| read.iter().any(|shown| shown.same(version)), |puts| self.is_put_in_set(puts, version)) {
            return true;
        }
        let Some(write) = self.find(version) else { return true };
        // Clients see a delete only in this: nothing that it had seen is left. That also goes for somebody else's delete
        // of this version, once its tombstone is gone.
        let had_seen = |shown: &Version| {
            !shown.is_tombstone() && self.find(shown).is_some_and(|shown| write.past.contains(shown.put))
        };
        let is_delete = version.is_tombstone()
            && (tombstones_go || scheme != Scheme::LastWriteWins || read.iter().all(Version::is_tombstone));
        if (is_delete || tombstones_go && self.was_purged(write.put)) && !read.iter().any(had_seen) {
            return true;
        }
        let comes_later = |shown: &Version| {
            matches!(scheme, Scheme::LastWriteWins)
                && covers(shown, version, scheme)
                && self.find(shown).is_none_or(|shown| !shown.happens_before(write))
        };
        puts.is_none() && read.iter().any(|shown| self.includes(shown, write.put) || comes_later(shown))
    }

    /// Standing writes without the first value.
    pub fn live_writes(&self) -> impl Iterator<Item = &Version> {
        self.live_versions.iter().filter(|version| !version.is_initial() && self.find(version).is_some())
    }

    /// The initial value, unless a write has replaced it.
    pub fn live_initial_value(&self) -> Option<&Version> {
        self.live_versions.iter().find(|version| version.is_initial())
    }

    /// Whether the initial value is not among the puts that are there, though nothing has replaced or deleted it.
    pub fn is_initial_value_lost(&self, there: &EventSet, tombstones_go: bool) -> bool {
        let first = self.live_initial_value().and_then(|version| self.find(version));
        first.is_some_and(|first| !(there.contains(first.put) || tombstones_go && self.is_deleted(first.put)))
    }

    /// A replica has dropped a tombstone. The delete has taken effect on all that it had seen, whether or not its client
    /// was told.
    pub fn on_tombstone_dropped(&mut self, tombstone: &Version, memo: &SetOpCache) {
        if let Some(write) = self.log.find(tombstone) {
            let deletes = self.deletes.get_or_insert_default();
            write.add_to(&mut deletes.all, memo);
            write.add_to(&mut deletes.erased, memo);
        }
    }

    /// Whether a version's put is in a set.
    pub fn is_put_in_set(&self, puts: &EventSet, version: &Version) -> bool {
        self.find(version).is_some_and(|write| puts.contains(write.put))
    }

    /// The puts that some of these versions stand for.
    pub fn included_puts<'a>(&self, held: impl Iterator<Item = &'a Version>, memo: &SetOpCache) -> EventSet {
        self.covered_puts(held, false, memo).seen
    }

    /// Acknowledged puts that are not among these.
    pub fn acked_writes_not_in<'a>(&'a self, there: &EventSet) -> impl Iterator<Item = &'a WriteRecord> {
        self.log.writes.iter().filter(|write| write.acked_count > 0 && !there.contains(write.put))
    }

    /// Under last write wins a version is greater than all before it: it hides the acknowledged writes that it had not seen.
    pub fn on_newest_version(&mut self, newest: &Version, scheme: Scheme, memo: &SetOpCache) {
        let older: SmallVec<[Version; 1]> = self
            .live_versions
            .iter()
            .filter(|held| !held.same(newest) && covers(newest, held, scheme))
            .cloned()
            .collect();
        for older in &older {
            self.record_hidden(newest, older, LossCause::LastWriteWins, memo);
        }
    }

    /// A replica stores a version that writes made since have not been compared with: it lay in a hint or a message, or it
    /// was a tombstone that is gone. Its clock may cover them, although it cannot have seen them.
    pub fn on_late_arrival(&mut self, version: &Version, replaced: &[Version], scheme: Scheme, memo: &SetOpCache) {
        let others = self.live_versions.iter().chain(self.open.iter().map(|(_, open)| open)).chain(replaced);
        let covered: SmallVec<[Version; 2]> =
            others.filter(|other| !other.same(version) && covers(version, other, scheme)).cloned().collect();
        for older in &covered {
            self.record_hidden(version, older, why_hidden(version, older, scheme), memo);
        }
    }

    /// A node has had a version, and so all that it covers.
    pub fn record_holder(&mut self, node: NodeId, newer: &Version, scheme: Scheme) {
        for write in &mut self.log.writes {
            if write.version.as_ref().and_then(WeakVersion::get).is_some_and(|older| covers(newer, &older, scheme)) {
                write.add_holder(node);
            }
        }
    }

    /// A node has had a hint, for which it may have acknowledged any write that the hint covers.
    pub fn record_hint_holder(&mut self, node: NodeId, hint: &Version, scheme: Scheme) {
        for write in &mut self.log.writes {
            let is_known = write.extras.as_ref().is_some_and(|rare| rare.hint_holders.contains(&node));
            let version = if is_known { None } else { write.version.as_ref().and_then(WeakVersion::get) };
            if version.is_some_and(|older| covers(hint, &older, scheme)) {
                write.extras_mut().hint_holders.push(node);
            }
        }
    }

    /// A client sends a write. A blind one replaces what is there without having read it.
    pub fn on_write_started(&mut self, op: OpId, is_blind: bool, spent: &mut DeferredFrees, memo: &SetOpCache) {
        self.reserve_record(spent, memo);
        let request = self.log.begin_request(op);
        if is_blind {
            let timing = request.timing.get_or_insert_default();
            timing.replaces = self.done.clone();
            timing.overwrite_bound = OPEN_BOUND;
        }
    }

    /// A coordinator answers a try of a write. Returns whether that is its first answer. Reads may come to it twice over a
    /// link that doubles messages.
    pub fn record_response(&mut self, op: OpId, answer: (NodeId, u16)) -> bool {
        self.log.find_request(op).is_none_or(|at| self.log.writes[at].record_response(answer))
    }

    /// The client of an operation has heard how it ended: `settle` gives each of its versions a fate.
    #[inline]
    pub fn on_write_ended(&mut self, op: OpId, now: SimTime, mut settle: impl FnMut(&Version, &mut WriteRecord)) {
        let record_time = |write: &mut WriteRecord| write.timing.iter_mut().for_each(|timing| timing.acked_at = now);
        let mut ended_well = false;
        while let Some(at) = self.open.iter().position(|(of, _)| *of == op) {
            let version = take_out(&mut self.open, at).1;
            if let Some(write) = self.log.find_mut(&version) {
                settle(&version, write);
                record_time(write);
                ended_well = write.status == WriteStatus::Acked;
            }
        }
        if let Some(request) = self.log.end_request(op) {
            request.request_acked = ended_well;
            record_time(request);
        }
    }

    /// Takes a dot. Returns whether its actor had given it or a later one before.
    fn take_dot(&mut self, dot: Dot) -> bool {
        let Some((_, last)) = self.dots.iter_mut().find(|(actor, _)| *actor == dot.actor) else {
            self.dots.push((dot.actor, dot.counter));
            return false;
        };
        let was_given = *last >= dot.counter;
        *last = dot.counter.max(*last);
        was_given
    }
}

/// Removes an entry of a list. One that becomes empty is inline again, which saves a cache miss.
#[inline(always)]
fn take_out<A: smallvec::Array>(list: &mut SmallVec<A>, at: usize) -> A::Item {
    if list.len() > 1 {
        return list.remove(at);
    }
    let only = list.pop().expect("there is an entry");
    if list.spilled() {
        *list = SmallVec::new();
    }
    only
}

/// Whether one version is another or replaces it, by the order of the store. A truncated one still stands for the
/// entries that did not fit into it.
#[inline(always)]
pub(in crate::check) fn covers(newer: &Version, older: &Version, scheme: Scheme) -> bool {
    // Nearly always it is the very same.
    newer.same(older) || covers_other(newer, older, scheme)
}

#[inline(never)]
fn covers_other(newer: &Version, older: &Version, scheme: Scheme) -> bool {
    equals_or_supersedes(newer, older, scheme)
        || (!newer.evicted().is_empty() && newer.whole_clock_covers(older.clock()) && !newer.keeps(older))
}

/// Whether the store would say that some of these versions are another or newer.
pub(super) fn is_covered(held: &[Version], version: &Version, scheme: Scheme, tombstones_go: bool) -> bool {
    if held.is_empty() && tombstones_go {
        return version.is_tombstone();
    }
    any_covers(held, version, scheme)
}

#[inline(always)]
pub(super) fn any_covers(held: &[Version], version: &Version, scheme: Scheme) -> bool {
    // A key can have thousands of dotted siblings. Their clocks evict nothing, so one side of the comparison decides.
    if matches!(scheme, Scheme::Dotted) {
        let dot = version.dot();
        let is_among_many = || held.len() > 8 && held.binary_search_by_key(&dot, Version::dot).is_ok();
        return is_among_many() || held.iter().any(|held| held.dot() == dot || held.has_seen(dot));
    }
    held.iter().any(|held| covers(held, version, scheme))
}

/// Why a version replaces one that it had not seen.
fn why_hidden(newer: &Version, older: &Version, scheme: Scheme) -> LossCause {
    let dot = older.dot();
    let is_evicted = newer.evicted().iter().any(|entry| entry.actor == dot.actor && entry.counter >= dot.counter);
    if matches!(scheme, Scheme::LastWriteWins) {
        LossCause::LastWriteWins
    } else if newer.is_tombstone() {
        LossCause::Tombstone
    } else if !(is_evicted || newer.dot() == dot || newer.has_seen(dot)) {
        // The clock does not count the write, and counts as newer all the same: an entry is missing in the other.
        LossCause::Truncation
    } else {
        LossCause::ClockCollision
    }
}

/// What the judge must know of a write that a coordinator has just made.
pub(super) struct CoordinatedWrite<'a> {
    pub op: OpId,
    pub version: &'a Version,
    pub context: &'a Siblings,
    pub fate: WriteStatus,
    /// Whether its client has given up, and nobody has read it.
    pub is_unsettled: bool,
    /// Whether puts outside updates are meant to replace what they have not seen.
    pub may_overwrite: bool,
    pub started_at: SimTime,
    /// The windows that were open then, and the group of the client.
    pub stats_scope: (u64, GroupId),
    /// The session's last write of the key, acknowledged or not.
    pub last_session_write: Option<&'a Version>,
    /// The session's last acknowledged write of the key, and what it had read of it last.
    pub session_dependencies: [&'a [Version]; 2],
}

/// What was wrong with a write from its beginning.
#[derive(Default)]
pub(super) struct VersionAnomalies {
    /// Its dot had been given before.
    pub reused_dot: bool,
    /// Its clock says something else than the truth about this one.
    pub misordered_with: Option<Version>,
    /// Writes that its clock covers although it had not seen them; each counts with the first that covers it.
    pub falsely_dominated: u32,
}

/// The true causal history of the writes of all keys.
#[derive(Default)]
pub(super) struct GroundTruth {
    pub keys: KeyMap<KeyGroundTruth>,
    /// What keys held before the run began.
    pub initial: Option<Rc<InitialValues>>,
}

impl GroundTruth {
    /// A key that anything has happened to.
    #[inline(always)]
    pub fn key(&self, key: KeyId) -> Option<&KeyGroundTruth> {
        self.keys.get(key)
    }

    #[inline(always)]
    pub fn key_mut(&mut self, key: KeyId) -> &mut KeyGroundTruth {
        let initial = &self.initial;
        self.keys.get_or_insert_with(key, move || {
            initial
                .as_ref()
                .and_then(|values| values.get(key))
                .cloned()
                .map_or_else(KeyGroundTruth::default, KeyGroundTruth::of)
        })
    }

    #[inline(always)]
    pub fn prefetch_log(&self, key: KeyId) {
        if let Some(truth) = self.key(key) {
            truth.log.prefetch();
        }
    }

    /// Whether a version of a key is another, or newer by its clock or in truth.
    pub fn subsumes(&self, key: KeyId, held: &Version, version: &Version, scheme: Scheme) -> bool {
        covers(held, version, scheme)
            || self.key(key).is_some_and(|truth| truth.is_included_in(slice::from_ref(held), version))
    }

    /// Keys that anything has happened to.
    pub fn touched_keys(&self) -> impl Iterator<Item = (KeyId, &KeyGroundTruth)> {
        self.keys.iter()
    }
}

impl KeyGroundTruth {
    /// A coordinator has made a version. `stored` is what replicas hold of the key.
    pub fn on_version_created<'a>(
        &mut self,
        made: &CoordinatedWrite<'a>,
        stored: impl Iterator<Item = &'a [Version]>,
        scheme: Scheme,
        memo: &SetOpCache,
    ) -> VersionAnomalies {
        let at = match self.log.find_request(made.op) {
            Some(at) if !self.log.writes[at].was_coordinated() => at,
            _ => self.add_further(made.op, memo),
        };
        let mut past = EventSet::default();
        for write in made.context.iter().filter_map(|version| self.find(version)) {
            write.add_to(&mut past, memo);
        }
        let request = &self.log.writes[record_index(self.log.writes[at].put)];
        // Another coordinator may have made a version of the same put, even one that its client has long heard of.
        let fate = if request.request_acked { WriteStatus::Acked } else { made.fate };
        if matches!(scheme, Scheme::LastWriteWins) {
            let replaces =
                request.timing.as_ref().map(|timing| &timing.replaces).filter(|replaces| !replaces.is_empty());
            let context = replaces.map(|_| past.clone());
            let acked_at = request.acked_at();
            if let Some(replaces) = replaces {
                past.union_with(replaces, memo);
            }
            let overwrites = self.initial_overwrite_bound(made, request);
            let timing = self.log.writes[at].timing.get_or_insert_default();
            timing.context = context;
            timing.started_at = made.started_at;
            timing.acked_at = acked_at;
            timing.overwrite_bound = overwrites;
        }
        if made.last_session_write.and_then(|last| self.find(last)).is_none_or(|last| !past.contains(last.event)) {
            self.chain_count += 1;
        }
        for (which, versions) in made.session_dependencies.iter().enumerate() {
            for version in *versions {
                if !self.is_put_in_set(&past, version) {
                    self.log.writes[at].extras_mut().session_dependencies[which].push(version.copy());
                }
            }
        }
        let write = self.log.set_version(at, made.version);
        write.content = if made.version.is_tombstone() {
            ContentKind::Tombstone
        } else if self.deletes.is_some() || made.context.iter().any(Version::is_tombstone) {
            ContentKind::Recreation
        } else {
            ContentKind::Value
        };
        write.status = fate;
        if fate != WriteStatus::Pending {
            write.extras_mut().stats_scope = Some(made.stats_scope);
        }
        let mut flaws =
            VersionAnomalies { reused_dot: self.take_dot(made.version.dot()), ..VersionAnomalies::default() };
        let unseen = match scheme {
            Scheme::LastWriteWins => Vec::new(),
            _ => self.compare(made, &past, stored, scheme, &mut flaws),
        };
        self.log.writes[at].past = past;
        for (newer, older) in unseen.iter().flat_map(|other| [(made.version, other), (other, made.version)]) {
            if covers(newer, older, scheme) {
                self.record_hidden(newer, older, why_hidden(newer, older, scheme), memo);
            }
        }
        if fate == WriteStatus::Pending {
            self.open.push((made.op, made.version.clone()));
        }
        flaws
    }

    /// Adds the record for a further version of a request, or for one whose request is not known. Returns its index.
    #[cold]
    fn add_further(&mut self, op: OpId, memo: &SetOpCache) -> usize {
        self.reserve_record(&mut DeferredFrees::default(), memo);
        let at = self.log.push(op);
        if let Some(request) = self.log.find_request(op) {
            self.log.writes[at].put = self.log.writes[request].put;
        }
        at
    }

    /// Compares the clock of a version that has just been made with those that it may meet. Returns those that it had not
    /// seen, and that its clock may cover or be covered by.
    #[inline(always)]
    fn compare<'a>(
        &mut self,
        made: &CoordinatedWrite<'a>,
        past: &EventSet,
        stored: impl Iterator<Item = &'a [Version]>,
        scheme: Scheme,
        flaws: &mut VersionAnomalies,
    ) -> Vec<Version> {
        let mut unseen = Vec::new();
        self.compared = self.compared.checked_add(1).unwrap_or_else(|| {
            for write in &mut self.log.writes {
                write.last_comparison = 0;
            }
            1
        });
        let number = self.compared;
        let mut meets = |other: &Version| {
            let Some(write) = self.log.find_mut(other) else { return };
            if std::mem::replace(&mut write.last_comparison, number) == number {
                return;
            }
            let is_seen = past.contains(write.event);
            let was_seen = write.seen;
            write.seen |= is_seen;
            let order = order(made.version, other, scheme);
            // Whatever comes after what a clock has hidden hides it too: that is the same mistake. The new write may
            // still be lost to it.
            if !is_seen && write.dominated {
                if order != Order::Concurrent {
                    unseen.push(other.clone());
                }
                return;
            }
            let is_right = if is_seen { order == Order::After } else { order == Order::Concurrent };
            let is_hidden = !is_seen && order != Order::Concurrent;
            write.dominated |= is_hidden;
            flaws.falsely_dominated += u32::from(is_hidden && !was_seen);
            if !is_right && flaws.misordered_with.is_none() {
                flaws.misordered_with = Some(other.clone());
            }
            if is_hidden || !is_seen && [made.version, other].iter().any(|version| !version.evicted().is_empty()) {
                unseen.push(other.clone());
            }
        };
        let context = made.context.versions();
        context.iter().for_each(&mut meets);
        // Nearly always they are all the version that the client has read.
        let is_other = |other: &&Version| context.first().is_none_or(|read| !read.same(other));
        for held in stored {
            held.iter().filter(is_other).for_each(&mut meets);
        }
        self.live_versions.iter().filter(is_other).for_each(&mut meets);
        for (_, version) in &self.open {
            meets(version);
        }
        unseen
    }

    /// A client has heard that its write is done: it stands, and what it had seen does not any more. `newest` is the
    /// version with the highest timestamp, under last write wins.
    pub fn on_write_acked(&mut self, version: &Version, newest: Option<&Version>, now: SimTime, memo: &SetOpCache) {
        let Some(at) = self.log.position(version) else { return };
        let WriteRecord { put, event, .. } = self.log.writes[at];
        self.log.writes[record_index(put)].acked_count = 1;
        if self.loss_causes.is_some() {
            let winner = newest.filter(|newest| !covers(version, newest, Scheme::LastWriteWins));
            self.propagate_loss_causes(event, winner, memo);
        }
        let is_hidden = self.is_hidden(put);
        let KeyGroundTruth { log, live_versions: standing, .. } = self;
        let write = &log.writes[at];
        let is_replaced = |version: &Version| log.find(version).is_none_or(|other| write.past.contains(other.event));
        for at in (0..standing.len()).rev() {
            if is_replaced(&standing[at]) {
                take_out(standing, at);
            }
        }
        if !self.replaced.contains(write.event) && !is_hidden {
            standing.push(version.clone());
        }
        self.replaced.union_with(&write.past, memo);
        write.add_to(&mut self.done, memo);
        if version.is_tombstone() {
            let deletes = self.deletes.get_or_insert_default();
            write.add_to(&mut deletes.all, memo);
            if deletes.last.len() == DELETES {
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
