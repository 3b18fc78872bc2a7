//! Staleness: whether a read missed a write that was acknowledged before the read was sent.
//!
//! Each key is checked independently: a read that was sent after the acknowledgement of a write must return the write,
//! or a version that descends from it. Concurrent writes may be seen in either order; `check::linear` checks
//! linearizability.
//!
//! A version's clock determines which versions it supersedes, except under last write wins, where clocks may claim too
//! much. There, write A precedes write B if A was acknowledged before B was sent, or if B's client had seen A. A read
//! that returns only A has then missed B, and a read that returns B has not missed A, whatever their timestamps.
//!
//! A table holds the newest acknowledgement of each used key. Older ones share a ring buffer, which is searched only
//! for stale reads and siblings. Acknowledgements that nothing has superseded are also kept outside the buffer. So memory
//! does not grow with the number of operations, and no stale read counts as fresh because its write is old.

mod deletes;
mod frontier;

pub(crate) use deletes::SentDeletes;
use frontier::AckFrontiers;

use crate::kernel::ids::{KeyId, OpId};
use crate::kernel::key_map::KeyMap;
use crate::kernel::map::Map;
use crate::kernel::prefetch::prefetch_entry;
use crate::kernel::time::{SimTime, Span};
use crate::protocol::config::Versioning;
use crate::protocol::operation::operation_of;
use crate::version::{CausalContext, Clock, Dot, Entry, Order, Scheme, Siblings, Version, order};

/// The default capacity of the ring buffer.
pub const DEFAULT_CAPACITY: u32 = 1 << 16;

/// The number of a key's acknowledgements between summaries, unless one supersedes all earlier ones.
const SUMMARY_INTERVAL: u8 = 16;

/// The number of a key's latest writes whose send times are remembered.
const MAX_SENT_WRITES: usize = 32;

const NO_PREVIOUS: u32 = 0;

/// An acknowledged write. Fills one cache line.
#[derive(Clone, Debug)]
#[repr(align(64))]
struct Ack {
    at: SimTime,
    /// When the write was sent.
    began: SimTime,
    dot: Dot,
    /// The client's operation. Two coordinators may create different versions for one put.
    put: OpId,
    /// Relevant under last write wins only.
    stamp: u64,
    /// The versions that a delete had seen. `None` under last write wins, where a delete removes all.
    deleted: Option<Box<DeletedVersions>>,
    /// A summary of this and all earlier acknowledgements, stored at most once per [`SUMMARY_INTERVAL`].
    summary: Option<Box<Summary>>,
    /// The sequence number of the key's previous acknowledgement.
    previous: u32,
    /// The [`fingerprint`] of the previous write if it superseded all earlier ones, or 0. Outlives that write's ring
    /// buffer entry.
    previous_fingerprint: u16,
    flags: u8,
    /// The number of acks since the last one that summarised or superseded its predecessors.
    acks_since_summary: u8,
}

/// A compact set of acknowledgements, for checking quickly that a read covers them all.
#[derive(Clone, Debug)]
enum Summary {
    GreatestCounters(Clock),
    Tips(Box<[Dot]>),
}

impl Summary {
    fn is_seen_by(&self, versions: &[Version]) -> bool {
        match self {
            Summary::GreatestCounters(counters) => have_seen_all(versions, counters),
            Summary::Tips(tips) => frontier::is_covered_by(tips, versions),
        }
    }
}

/// The versions that a tombstone supersedes. A merged clock also covers the `kept` versions, which survive.
#[derive(Clone, Debug)]
struct DeletedVersions {
    past: CausalContext,
    kept: Box<[Dot]>,
}

impl DeletedVersions {
    fn covers(&self, dot: Dot) -> bool {
        self.past.covers(dot) && !self.kept.contains(&dot)
    }
}

/// The version supersedes all earlier ones, so the search can stop here.
const SUPERSEDES_ALL: u8 = 1;
const TOMBSTONE: u8 = 2;
/// The version is the initial value of the key.
const INITIAL: u8 = 4;
/// The entry is an acknowledgement, not a placeholder.
const PRESENT: u8 = 8;

const PLACEHOLDER: Ack = Ack {
    at: SimTime::ZERO,
    began: SimTime::ZERO,
    dot: Dot { actor: crate::kernel::ids::ActorId(0), counter: 0 },
    put: OpId(0),
    stamp: 0,
    deleted: None,
    summary: None,
    previous: NO_PREVIOUS,
    previous_fingerprint: 0,
    flags: SUPERSEDES_ALL,
    acks_since_summary: 0,
};

/// The maximum number of missed acknowledgements that a verdict lists.
pub const MISSED_SHOWN: usize = 5;

/// The verdict on a read.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ReadVerdict {
    /// The number of acknowledged versions that the read missed: k of k-staleness.
    pub missed: u32,
    /// The acknowledgement times of the oldest missed writes, oldest first; the first `missed` entries are valid.
    pub oldest_missed: [SimTime; MISSED_SHOWN],
    /// When the newest write before the read was acknowledged; `None` for an initial value.
    pub newest_ack: Option<SimTime>,
    /// Whether the read returned that write, or a version that descends from it.
    pub shows_newest: bool,
    /// Whether the read may have missed more writes than the checker remembers.
    pub is_cut: bool,
}

impl ReadVerdict {
    /// Returns whether the read missed an acknowledged write.
    pub fn is_stale(&self) -> bool {
        self.missed > 0
    }

    /// Returns the time from the acknowledgement of the oldest missed write until the read was sent.
    pub fn age(&self, sent_at: SimTime) -> Span {
        if self.missed == 0 { Span::ZERO } else { sent_at.since(self.oldest_missed[0]) }
    }
}

/// The staleness checker for all keys of a run.
#[derive(Clone, Debug)]
pub struct Staleness {
    scheme: Scheme,
    newest: KeyMap<Ack>,
    /// Under last write wins: the greatest acknowledged version of each key, and when it was acknowledged.
    greatest: KeyMap<(Version, SimTime)>,
    /// Like `greatest`, but for unacknowledged versions that a client had read before sending a write.
    seen: KeyMap<(Version, SimTime)>,
    /// A ring buffer of the older acknowledgements; number i is at `(i - 1) % capacity`.
    older: Vec<Ack>,
    capacity: u32,
    /// The sequence number of the next acknowledgement that enters the ring buffer, from 1.
    next: u32,
    /// Each key's frontier of acknowledged versions. Kept only under dotted version vectors that never reuse a dot.
    tips: Option<AckFrontiers>,
    /// For each key whose newest acknowledgement does not supersede all others: the others that nothing supersedes.
    unsuperseded: Map<KeyId, Vec<Ack>>,
    pub(crate) deletes: SentDeletes,
    /// The latest writes of each key and when they were sent, if their timestamps may be out of order. A read
    /// may return one of them before its acknowledgement, or without any.
    sent_writes: Option<KeyMap<Vec<(OpId, SimTime)>>>,
}

impl Staleness {
    /// Creates a checker with no recorded writes.
    pub fn new(scheme: Scheme) -> Staleness {
        Staleness::remembering(scheme, DEFAULT_CAPACITY)
    }

    /// Creates a checker for a cluster with the given versioning. See [`Staleness::remembering`] for `acks`.
    pub fn of(versioning: &Versioning, acks: u32) -> Staleness {
        let has_unique_dots = versioning.scheme == Scheme::Dotted && versioning.new_id_after_wipe;
        Staleness {
            tips: has_unique_dots.then(AckFrontiers::default),
            ..Staleness::remembering(versioning.scheme, acks)
        }
    }

    /// Creates a checker that remembers `acks` acknowledgements besides the newest of each key.
    ///
    /// # Panics
    /// If `acks` is 0.
    pub fn remembering(scheme: Scheme, acks: u32) -> Staleness {
        assert!(acks > 0, "the ring buffer capacity must be positive");
        Staleness {
            scheme,
            newest: KeyMap::default(),
            greatest: KeyMap::default(),
            seen: KeyMap::default(),
            older: Vec::new(),
            capacity: acks,
            next: 1,
            tips: None,
            unsuperseded: Map::default(),
            deletes: SentDeletes::default(),
            sent_writes: None,
        }
    }

    /// Makes [`Staleness::on_write_sent`] record writes.
    pub(crate) fn track_sent_writes(&mut self) {
        self.sent_writes = Some(KeyMap::default());
    }

    #[inline]
    pub(crate) fn on_write_sent(&mut self, now: SimTime, key: KeyId, op: OpId) {
        let Some(sent_writes) = &mut self.sent_writes else { return };
        let writes = sent_writes.get_or_insert_with(key, Vec::new);
        if writes.len() == MAX_SENT_WRITES {
            writes.remove(0);
        }
        writes.push((op, now));
    }

    /// Returns whether the write that a read returned was sent after `ack`. Last write wins only.
    #[cold]
    fn was_sent_after(&self, key: KeyId, read: LwwRead, ack: &Ack) -> bool {
        let mut writes = self.sent_writes.iter().filter_map(|sent_writes| sent_writes.get(key)).flatten();
        writes.any(|&(op, sent_at)| op == read.put && ack.at < sent_at)
    }

    #[inline]
    pub(crate) fn prefetch(&self, key: KeyId) {
        self.newest.prefetch(key);
    }

    /// Records the initial value of a key, unless the key is already tracked.
    #[inline]
    pub(crate) fn ensure_initial_value<'a>(&mut self, key: KeyId, initial_value: impl FnOnce() -> Option<&'a Version>) {
        if self.newest.get(key).is_none()
            && let Some(version) = initial_value()
        {
            self.first_value(key, version);
        }
    }

    /// Records the initial value of a key. Reads must return it, but it does not count as a write.
    pub fn first_value(&mut self, key: KeyId, version: &Version) {
        self.record([SimTime::ZERO; 2], key, version, INITIAL);
    }

    /// Records the acknowledgement of a write that was sent at `began` with `context`.
    #[inline]
    pub fn acked(&mut self, now: SimTime, key: KeyId, version: &Version, began: SimTime, context: &[Version]) {
        if matches!(self.scheme, Scheme::LastWriteWins) {
            for seen in context {
                self.record_seen(key, seen, began);
            }
        }
        self.record([began, now], key, version, 0);
    }

    /// Records that a client had read `version` before sending a write at `at`. Last write wins only.
    fn record_seen(&mut self, key: KeyId, version: &Version, at: SimTime) {
        let is_greater = |versions: &KeyMap<(Version, SimTime)>| {
            versions.get(key).is_none_or(|(known, _)| order(version, known, self.scheme) == Order::After)
        };
        if is_greater(&self.greatest) && is_greater(&self.seen) {
            self.seen.set(key, (version.clone(), at));
        }
    }

    #[inline(always)]
    fn record(&mut self, [began, at]: [SimTime; 2], key: KeyId, version: &Version, flags: u8) {
        let before = std::mem::replace(self.newest.get_or_insert_with(key, || PLACEHOLDER), PLACEHOLDER);
        let mut flags = flags | PRESENT;
        if self.supersedes_earlier(key, version, &before) {
            flags |= SUPERSEDES_ALL;
            if matches!(self.scheme, Scheme::LastWriteWins) {
                self.greatest.set(key, (version.clone(), at));
            }
        }
        let supersedes_all = flags & SUPERSEDES_ALL != 0;
        let acks_since_summary = if supersedes_all { 0 } else { (before.acks_since_summary + 1) % SUMMARY_INTERVAL };
        let needs_summary = acks_since_summary == 0 && !supersedes_all && !matches!(self.scheme, Scheme::LastWriteWins);
        match &mut self.tips {
            Some(tips) if !supersedes_all => tips.add(key, version, before.dot),
            Some(tips) if before.flags & SUPERSEDES_ALL == 0 => tips.remove(key),
            _ => {}
        }
        if !supersedes_all {
            self.keep_unsuperseded(key, version, &before);
        } else if before.flags & SUPERSEDES_ALL == 0 {
            self.unsuperseded.remove(&key);
        }
        let summary = if needs_summary { self.summarise(key, version.dot(), &before).map(Box::new) } else { None };
        let previous_fingerprint = if before.flags & SUPERSEDES_ALL == 0 { 0 } else { fingerprint(before.put) };
        let previous = if before.flags & PRESENT == 0 { NO_PREVIOUS } else { self.push_older(before) };
        let mut deleted = None;
        if version.is_tombstone() {
            flags |= TOMBSTONE;
            self.deletes.record_ack(at, key, operation_of(version.write()));
            let has_causal_context = !matches!(self.scheme, Scheme::LastWriteWins);
            deleted = if has_causal_context {
                Some(Box::new(DeletedVersions {
                    past: CausalContext::from_versions(std::slice::from_ref(version), self.scheme),
                    kept: version.kept().into(),
                }))
            } else {
                None
            };
        }
        *self.newest.get_or_insert_with(key, || PLACEHOLDER) = Ack {
            at,
            began,
            dot: version.dot(),
            put: operation_of(version.write()),
            stamp: version.stamp(),
            deleted,
            summary,
            previous,
            previous_fingerprint,
            flags,
            acks_since_summary,
        };
    }

    /// Updates a key's unsuperseded acknowledgements when `version` takes the place of `before` as the newest.
    #[inline(never)]
    fn keep_unsuperseded(&mut self, key: KeyId, version: &Version, before: &Ack) {
        let acks = self.unsuperseded.entry(key).or_default();
        let is_unsuperseded = if matches!(self.scheme, Scheme::LastWriteWins) {
            before.flags & SUPERSEDES_ALL != 0
        } else {
            acks.retain(|ack| !Self::has_seen(version, ack));
            !Self::has_seen(version, before)
        };
        if is_unsuperseded {
            acks.push(Ack { summary: None, deleted: before.deleted.clone(), ..*before });
        }
    }

    fn unsuperseded_acks(&self, key: KeyId) -> &[Ack] {
        self.unsuperseded.get(&key).map_or(&[], Vec::as_slice)
    }

    /// Moves an acknowledgement to the ring buffer and returns its sequence number.
    fn push_older(&mut self, ack: Ack) -> u32 {
        let seq = self.next;
        let index = self.buffer_index(seq);
        prefetch_entry(&self.older, index + 2);
        match self.older.get_mut(index) {
            Some(oldest) => *oldest = ack,
            None => self.older.push(ack),
        }
        self.next = seq.checked_add(1).expect("fewer than 2^32 operations");
        seq
    }

    /// Returns the ring buffer index for a sequence number.
    fn buffer_index(&self, seq: u32) -> usize {
        ((seq - 1) % self.capacity) as usize
    }

    fn get_older(&self, seq: u32) -> Option<&Ack> {
        if self.next - seq <= self.capacity { Some(&self.older[self.buffer_index(seq)]) } else { None }
    }

    /// Returns the key's previous acknowledgement, or `Err` if it has been evicted.
    #[inline]
    fn previous_ack(&self, ack: &Ack) -> Result<Option<&Ack>, ()> {
        if ack.previous == NO_PREVIOUS {
            return Ok(None);
        }
        self.get_older(ack.previous).map(Some).ok_or(())
    }

    fn summarise(&mut self, key: KeyId, dot: Dot, newest: &Ack) -> Option<Summary> {
        match &mut self.tips {
            Some(tips) => tips.snapshot_if_due(key).map(Summary::Tips),
            None => Some(Summary::GreatestCounters(self.greatest_counters(dot, newest))),
        }
    }

    /// Returns each actor's greatest counter in `dot` and the earlier acks, back to one that superseded all its
    /// predecessors.
    fn greatest_counters(&self, dot: Dot, newest: &Ack) -> Clock {
        let mut counters = Clock::default();
        let mut add = |Dot { actor, counter }| {
            if counter > counters.get(actor) {
                counters.set(Entry { actor, counter, at_ms: 0 });
            }
        };
        add(dot);
        let mut ack = newest;
        loop {
            add(ack.dot);
            if let Some(Summary::GreatestCounters(before)) = ack.summary.as_deref() {
                for entry in before.entries() {
                    add(Dot { actor: entry.actor, counter: entry.counter });
                }
                return counters;
            }
            match self.previous_ack(ack) {
                Ok(Some(older)) if ack.flags & SUPERSEDES_ALL == 0 => ack = older,
                _ => return counters,
            }
        }
    }

    fn supersedes_earlier(&self, key: KeyId, version: &Version, newest: &Ack) -> bool {
        if matches!(self.scheme, Scheme::LastWriteWins) {
            return self.is_greatest(key, version);
        }
        let mut ack = newest;
        loop {
            if ack.flags & PRESENT != 0 && !Self::has_seen(version, ack) {
                return false;
            }
            if ack.flags & SUPERSEDES_ALL != 0
                || ack.summary.as_ref().is_some_and(|summary| summary.is_seen_by(std::slice::from_ref(version)))
            {
                return true;
            }
            match self.previous_ack(ack) {
                Ok(Some(older)) => ack = older,
                Ok(None) => return true,
                Err(()) => return self.unsuperseded_acks(key).iter().all(|ack| Self::has_seen(version, ack)),
            }
        }
    }

    /// Returns whether `version` supersedes all acknowledged versions of `key` under last write wins.
    fn is_greatest(&self, key: KeyId, version: &Version) -> bool {
        let greatest = self.greatest.get(key);
        greatest.is_none_or(|(greatest, _)| order(version, greatest, self.scheme) != Order::Before)
    }

    /// Returns when `version` was acknowledged, or seen by a client that then sent a write. Last write wins only.
    fn completed_at(&self, key: KeyId, version: &Version) -> Option<SimTime> {
        let put = operation_of(version.write());
        // The ring buffer may have evicted the greatest version.
        let greatest = [&self.seen, &self.greatest].into_iter().filter_map(|versions| versions.get(key));
        let is_same_put = |(known, _): &&(Version, SimTime)| operation_of(known.write()) == put;
        if let Some(at) = greatest.filter(is_same_put).map(|(_, at)| *at).min() {
            return Some(at);
        }
        let mut ack = self.newest.get(key)?;
        loop {
            if ack.put == put && ack.flags & PRESENT != 0 {
                return Some(ack.at);
            }
            // All earlier acknowledgements are of versions that this one replaced.
            if ack.flags & SUPERSEDES_ALL != 0 && ack.stamp < version.stamp() {
                return None;
            }
            ack = self.previous_ack(ack).ok()??;
        }
    }

    /// Returns whether `version` is the acknowledged write or supersedes it.
    #[inline(always)]
    fn has_seen(version: &Version, ack: &Ack) -> bool {
        if version.dot() == ack.dot || operation_of(version.write()) == ack.put {
            return true;
        }
        // A truncated clock still stands for its evicted entries.
        let evicted = || version.evicted().iter().any(|e| e.actor == ack.dot.actor && e.counter >= ack.dot.counter);
        (version.has_seen(ack.dot) || evicted()) && !version.kept().contains(&ack.dot)
    }

    #[inline]
    fn read_covers(&self, read: &Siblings, lww_read: Option<LwwRead>, merged: Option<&MergedRead>, ack: &Ack) -> bool {
        let covers = match (lww_read, merged) {
            (Some(lww_read), _) => lww_read.covers(ack),
            (None, Some(merged)) => merged.covers(ack),
            (None, None) => read.iter().any(|version| Self::has_seen(version, ack)),
        };
        covers || ack.flags & TOMBSTONE != 0 && reflects_delete(read, ack)
    }

    /// Returns the version that a read returned, or `None` if the read is empty or the scheme is not last write wins.
    fn lww_read(&self, key: KeyId, read: &Siblings) -> Option<LwwRead> {
        let version = read.iter().next()?;
        if !matches!(self.scheme, Scheme::LastWriteWins) {
            return None;
        }
        let greatest = self.greatest.get(key);
        Some(LwwRead {
            put: operation_of(version.write()),
            stamp: version.stamp(),
            greater: match greatest {
                Some((greater, _)) if !self.is_greatest(key, version) => Some(operation_of(greater.write())),
                _ => None,
            },
            completed_at: self.completed_at(key, version),
        })
    }

    /// Checks a read that was sent at `sent_at` and returned the versions `read`. Call when its response arrives.
    /// Writes that were acknowledged after `sent_at` do not count.
    #[inline]
    pub fn read(&self, key: KeyId, sent_at: SimTime, read: &Siblings) -> ReadVerdict {
        self.check_read(sent_at, key, sent_at, read)
    }

    /// Like [`Staleness::read`], for a read that may show the effect of any delete that was sent before `now`.
    #[inline]
    pub(crate) fn check_read(&self, now: SimTime, key: KeyId, sent_at: SimTime, read: &Siblings) -> ReadVerdict {
        self.check_read_with(now, key, sent_at, read, |_| {})
    }

    /// Like [`Staleness::check_read`], and passes each missed write to `on_missed`. A missed initial value is passed as
    /// `None`.
    #[inline(always)]
    pub(crate) fn check_read_with(
        &self,
        now: SimTime,
        key: KeyId,
        sent_at: SimTime,
        read: &Siblings,
        mut on_missed: impl FnMut(Option<OpId>),
    ) -> ReadVerdict {
        let mut verdict = ReadVerdict { shows_newest: true, ..ReadVerdict::default() };
        let Some(newest) = self.newest.get(key) else { return verdict };
        let lww_read = self.lww_read(key, read);
        let mut ack = newest;
        let mut is_newest = true;
        // The versions removed by deletes that the read reflects. Once the tombstones are gone, no version covers them.
        let mut deleted: Vec<&DeletedVersions> = Vec::new();
        // Under last write wins: when the latest such delete, or the write that the read returned, was sent.
        let mut replaced_until = None;
        let mut merged = None;
        loop {
            if ack.flags & PRESENT != 0 && ack.at <= sent_at {
                let is_covered = self.read_covers(read, lww_read, merged.as_deref(), ack)
                    || deleted.iter().rev().any(|past| past.covers(ack.dot))
                    || Some(ack.at) <= replaced_until
                    || self.deletes.explains_missing_write(now, key, read, ack)
                    || lww_read.is_some_and(|read| self.was_sent_after(key, read, ack));
                if is_newest {
                    verdict.newest_ack = if ack.flags & INITIAL == 0 { Some(ack.at) } else { None };
                    verdict.shows_newest = is_covered;
                    is_newest = false;
                }
                if !is_covered {
                    verdict.oldest_missed.copy_within(0..MISSED_SHOWN - 1, 1);
                    verdict.oldest_missed[0] = ack.at;
                    verdict.missed += 1;
                    if verdict.missed == MergedRead::MIN_MISSED {
                        merged = MergedRead::new(read, self.scheme);
                    }
                    on_missed((ack.flags & INITIAL == 0).then_some(ack.put));
                } else if ack.flags & SUPERSEDES_ALL != 0 {
                    return verdict;
                } else {
                    deleted.extend(ack.deleted.as_deref());
                    if lww_read.is_some() && ack.flags & TOMBSTONE != 0 && reflects_delete(read, ack) {
                        replaced_until = replaced_until.max(Some(ack.began));
                    }
                }
            }
            if lww_read.is_some_and(|read| read.put == ack.put) && ack.flags & PRESENT != 0 {
                replaced_until = replaced_until.max(Some(ack.began));
            }
            if !is_newest && ack.summary.as_ref().is_some_and(|summary| summary.is_seen_by(read)) {
                return verdict;
            }
            match self.previous_ack(ack) {
                Ok(Some(older)) => ack = older,
                Ok(None) => return verdict,
                Err(()) if !verdict.is_stale() => {
                    let is_missed = |ack: &&Ack| {
                        ack.at <= sent_at
                            && !self.read_covers(read, lww_read, None, ack)
                            && !deleted.iter().any(|past| past.covers(ack.dot))
                            && Some(ack.at) > replaced_until
                            && !self.deletes.explains_missing_write(now, key, read, ack)
                    };
                    if let Some(oldest) = self.unsuperseded_acks(key).iter().find(is_missed) {
                        verdict.oldest_missed[0] = oldest.at;
                        verdict.missed = 1;
                        on_missed((oldest.flags & INITIAL == 0).then_some(oldest.put));
                    }
                    verdict.is_cut = true;
                    return verdict;
                }
                Err(()) => {
                    let is_previous =
                        |version: &Version| fingerprint(operation_of(version.write())) == ack.previous_fingerprint;
                    verdict.is_cut = verdict.oldest_missed[0] == ack.at && !read.iter().any(is_previous);
                    return verdict;
                }
            }
        }
    }
}

/// Returns a non-zero hash of `put`. Two writes collide with probability 1/32,768.
fn fingerprint(put: OpId) -> u16 {
    (put.0.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 48) as u16 | 1
}

/// Returns whether the versions together include every event up to these counters.
fn have_seen_all(versions: &[Version], counters: &Clock) -> bool {
    let is_covered = |dot: &Dot| counters.covers(*dot);
    counters.entries().iter().all(|entry| versions.iter().any(|version| has_seen(version, entry)))
        && !versions.iter().any(|version| version.kept().iter().any(is_covered))
}

/// Returns whether the version's clock covers `entry`. Evicted entries count too.
fn has_seen(version: &Version, entry: &Entry) -> bool {
    version.clock().get(entry.actor) >= entry.counter
        || version.evicted().iter().any(|evicted| evicted.actor == entry.actor && evicted.counter >= entry.counter)
}

/// Returns whether a read returned no value that a delete had seen. This is all that a client can see of the delete.
fn reflects_delete(read: &Siblings, delete: &Ack) -> bool {
    let mut values = read.iter().filter(|version| !version.is_tombstone());
    !values.any(|value| delete.deleted.as_ref().is_none_or(|seen| seen.covers(value.dot())))
}

/// The causal past of all siblings of a read. A long search of the acknowledgements consults it instead of each sibling.
struct MergedRead {
    past: CausalContext,
    /// The operations that wrote the siblings, sorted.
    puts: Vec<u64>,
}

impl MergedRead {
    /// Each missed write costs a pass over all siblings, and merging costs about as much as this many.
    const MIN_MISSED: u32 = 16;

    /// Returns `None` if the past of the siblings cannot be merged without loss.
    #[cold]
    fn new(read: &Siblings, scheme: Scheme) -> Option<Box<MergedRead>> {
        let is_exact = |version: &Version| version.evicted().is_empty() && version.kept().is_empty();
        if scheme != Scheme::Dotted || read.len() < 2 || !read.iter().all(is_exact) {
            return None;
        }
        let mut puts: Vec<_> = read.iter().map(|version| operation_of(version.write()).0).collect();
        puts.sort_unstable();
        Some(Box::new(MergedRead { past: CausalContext::from_versions(read, scheme), puts }))
    }

    fn covers(&self, ack: &Ack) -> bool {
        self.past.covers(ack.dot) || self.puts.binary_search(&ack.put.0).is_ok()
    }
}

/// The version that a read returned under last write wins.
#[derive(Clone, Copy)]
struct LwwRead {
    put: OpId,
    stamp: u64,
    /// The greatest acknowledged write, if it is greater than this version.
    greater: Option<OpId>,
    completed_at: Option<SimTime>,
}

impl LwwRead {
    /// Returns whether this version is the acknowledged write or supersedes it. Only timestamps are known, except for
    /// the greatest acknowledgement, and a tie does not count as a miss.
    fn covers(self, ack: &Ack) -> bool {
        let comes_before = self.completed_at.is_some_and(|at| at <= ack.began);
        let replaces = self.greater.is_none_or(|greater| greater != ack.put && self.stamp >= ack.stamp);
        self.put == ack.put || (replaces && !comes_before)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::ids::{ActorId, NodeId};
    use crate::kernel::rng::{Purpose, Stream};
    use crate::version::{NextCounter, Value, Write, WriteId, coordinate};

    const KEY: KeyId = KeyId(3);

    fn at(ms: u64) -> SimTime {
        SimTime(ms * 1_000_000)
    }

    fn write(scheme: Scheme, node: u32, stamp: u64, local: &[Version], context: &[Version]) -> Version {
        let write = Write {
            actor: ActorId::new(NodeId(node), 0),
            now_ms: 0,
            stamp,
            value: Value::Blob(1),
            size: 1,
            write: WriteId(stamp),
            issued: 0,
        };
        coordinate(scheme, local, context, write)
    }

    #[test]
    fn read_missing_two_acked_writes_is_two_versions_stale() {
        let mut checker = Staleness::new(Scheme::Dotted);
        let v1 = write(Scheme::Dotted, 0, 1, &[], &[]);
        let v2 = write(Scheme::Dotted, 0, 2, std::slice::from_ref(&v1), std::slice::from_ref(&v1));
        let v3 = write(Scheme::Dotted, 1, 3, std::slice::from_ref(&v2), std::slice::from_ref(&v2));
        checker.acked(at(1), KEY, &v1, at(1), &[]);
        checker.acked(at(5), KEY, &v2, at(5), &[]);
        checker.acked(at(9), KEY, &v3, at(9), &[]);

        let old = checker.read(KEY, at(10), &Siblings::one(v1.clone()));
        assert_eq!((old.missed, old.age(at(10)), old.newest_ack), (2, Span::from_ms(5), Some(at(9))));
        assert!(!old.shows_newest && old.is_stale());
        // Writes acknowledged after the read was sent do not count as missed.
        assert_eq!(checker.read(KEY, at(8), &Siblings::one(v1.clone())).missed, 1);
        assert!(!checker.read(KEY, at(4), &Siblings::one(v1)).is_stale());
        assert!(!checker.read(KEY, at(10), &Siblings::one(v3)).is_stale());
        assert!(checker.read(KEY, at(10), &Siblings::new()).missed == 3);
    }

    /// Reads of old and new versions, alone and as siblings, among a thousand writes that seldom replace all before
    /// them.
    #[test]
    fn missed_count_matches_full_scan() {
        let clocks = Scheme::VectorClock { next: NextCounter::LocalMax, max_entries: None };
        for (scheme, tips) in [(Scheme::Dotted, Some(AckFrontiers::default())), (Scheme::Dotted, None), (clocks, None)]
        {
            let mut rng = Stream::new(5, Purpose::Delay, 0);
            let mut checker = Staleness { tips, ..Staleness::new(scheme) };
            let mut written: Vec<Version> = Vec::new();
            let mut stored: [Option<Version>; 5] = Default::default();
            let mut stale = 0;
            for stamp in 1..1_000u64 {
                let mut sample = |count: u64| -> Vec<Version> {
                    let mut pick = || written.len().saturating_sub(1 + rng.below(20) as usize);
                    (0..count).filter_map(|_| written.get(pick()).cloned()).collect()
                };
                let (context, read) = (sample(2), Siblings::from(&sample(1 + stamp % 4)[..]));
                let node = rng.below(5) as usize;
                let version = write(scheme, node as u32, stamp, stored[node].as_slice(), &context);
                let verdict = checker.read(KEY, at(stamp), &read);
                let has_seen = |older: &Version| {
                    read.iter().any(|returned| returned.dot() == older.dot() || returned.has_seen(older.dot()))
                };
                let missed = written.iter().filter(|older| !has_seen(older)).count();
                assert_eq!(verdict.missed as usize, missed, "{scheme:?}, {stamp}");
                stale += usize::from(missed > 0);
                checker.acked(at(stamp), KEY, &version, at(stamp), &context);
                stored[node] = Some(version.clone());
                written.push(version);
            }
            assert!(stale > 100, "{stale}");
        }
    }

    /// A search that went back to the first write would reach the end of the ring buffer, and set `is_cut`.
    #[test]
    fn blind_writes_keep_search_bounded() {
        let mut checker =
            Staleness { tips: Some(AckFrontiers::default()), ..Staleness::remembering(Scheme::Dotted, 64) };
        let mut last: [Vec<Version>; 4] = Default::default();
        for stamp in 1..1_000 {
            let (stored, writer) = (last.concat(), stamp as usize % 4);
            let version = write(Scheme::Dotted, stamp as u32 % 3, stamp, &stored, &last[writer]);
            checker.acked(at(stamp), KEY, &version, at(stamp), &[]);
            last[writer] = vec![version];
            let missed = |versions: &[Version]| {
                let verdict = checker.read(KEY, at(stamp), &Siblings::from(versions));
                (verdict.missed, verdict.is_cut)
            };
            assert_eq!([missed(&last.concat()), missed(&stored)], [(0, false), (1, false)], "{stamp}");
        }
    }

    #[test]
    fn read_must_cover_both_siblings() {
        let mut checker = Staleness::new(Scheme::Dotted);
        let a = write(Scheme::Dotted, 0, 1, &[], &[]);
        let b = write(Scheme::Dotted, 1, 2, &[], &[]);
        checker.acked(at(1), KEY, &a, at(1), &[]);
        checker.acked(at(2), KEY, &b, at(2), &[]);
        assert_eq!(
            checker.read(KEY, at(3), &Siblings::one(b.clone())).missed,
            1,
            "the older of two siblings counts too"
        );
        assert!(checker.read(KEY, at(3), &Siblings::one(b.clone())).shows_newest);
        let both = Siblings::from(&[a.clone(), b.clone()][..]);
        assert!(!checker.read(KEY, at(3), &both).is_stale());
        // A merged version covers both siblings.
        let merged = write(Scheme::Dotted, 0, 3, &both, &both);
        assert!(!checker.read(KEY, at(3), &Siblings::one(merged)).is_stale());
    }

    #[test]
    fn newer_in_flight_write_is_not_stale() {
        let mut checker = Staleness::new(Scheme::Dotted);
        let v1 = write(Scheme::Dotted, 0, 1, &[], &[]);
        let v2 = write(Scheme::Dotted, 0, 2, std::slice::from_ref(&v1), std::slice::from_ref(&v1));
        checker.acked(at(1), KEY, &v1, at(1), &[]);
        assert!(!checker.read(KEY, at(2), &Siblings::one(v2)).is_stale());
    }

    #[test]
    fn late_ack_does_not_make_successor_stale() {
        let mut checker = Staleness::new(Scheme::Dotted);
        let v1 = write(Scheme::Dotted, 0, 1, &[], &[]);
        let v2 = write(Scheme::Dotted, 0, 2, std::slice::from_ref(&v1), std::slice::from_ref(&v1));
        checker.acked(at(1), KEY, &v2, at(1), &[]);
        checker.acked(at(2), KEY, &v1, at(2), &[]);
        assert!(!checker.read(KEY, at(3), &Siblings::one(v2)).is_stale());
        assert_eq!(checker.read(KEY, at(3), &Siblings::one(v1)).missed, 1);
    }

    #[test]
    fn lww_greater_timestamp_covers_concurrent_write() {
        let scheme = Scheme::LastWriteWins;
        let mut checker = Staleness::new(scheme);
        let early = write(scheme, 0, 10, &[], &[]);
        let late = write(scheme, 1, 20, &[], &[]);
        checker.acked(at(1), KEY, &late, at(0), &[]);
        checker.acked(at(2), KEY, &early, at(0), &[]);
        assert!(!checker.read(KEY, at(3), &Siblings::one(late.clone())).is_stale());
        assert!(checker.read(KEY, at(3), &Siblings::one(early.clone())).is_stale());
        // A slow clock cannot make a write older than one that was done before it was sent.
        let mut checker = Staleness::new(scheme);
        checker.acked(at(1), KEY, &late, at(0), &[]);
        checker.acked(at(3), KEY, &early, at(2), &[]);
        assert!(checker.read(KEY, at(4), &Siblings::one(late)).is_stale());
    }

    #[test]
    fn stale_read_is_detected_after_eviction() {
        let scheme = Scheme::LastWriteWins;
        let mut checker = Staleness::remembering(scheme, 4);
        let ahead = write(scheme, 0, 100, &[], &[]);
        checker.acked(at(1), KEY, &ahead, at(0), &[]);
        for stamp in 2..20 {
            checker.acked(at(stamp), KEY, &write(scheme, 1, stamp, &[], &[]), at(stamp), &[]);
            assert!(checker.read(KEY, at(50), &Siblings::one(ahead.clone())).is_stale(), "{stamp}");
        }
    }

    #[test]
    fn lww_version_in_context_precedes_write() {
        let scheme = Scheme::LastWriteWins;
        let mut checker = Staleness::new(scheme);
        let ahead = write(scheme, 0, 100, &[], &[]);
        // The first write is unacknowledged, but the client of the second had read it.
        let second = write(scheme, 1, 20, &[], &[]);
        checker.acked(at(3), KEY, &second, at(2), std::slice::from_ref(&ahead));
        checker.acked(at(5), KEY, &write(scheme, 1, 30, &[], &[]), at(4), &[second]);
        assert_eq!(checker.read(KEY, at(6), &Siblings::one(ahead)).missed, 2);
    }

    #[test]
    fn initial_value_must_be_read_but_has_no_ack_time() {
        let mut checker = Staleness::new(Scheme::Dotted);
        let v0 = write(Scheme::Dotted, 0, 1, &[], &[]);
        checker.first_value(KEY, &v0);
        let verdict = checker.read(KEY, at(5), &Siblings::one(v0));
        assert_eq!((verdict.missed, verdict.newest_ack), (0, None));
        assert!(checker.read(KEY, at(5), &Siblings::new()).is_stale());
        assert!(!checker.read(KeyId(900), at(5), &Siblings::new()).is_stale(), "nobody has written that key");
    }

    #[test]
    fn verdict_reports_truncated_history() {
        let mut checker = Staleness::remembering(Scheme::Dotted, 4);
        let mut history = vec![write(Scheme::Dotted, 0, 0, &[], &[])];
        for stamp in 1..20 {
            let last = history.last().expect("one was written").clone();
            checker.acked(at(stamp), KEY, &last, at(stamp), &[]);
            history.push(write(Scheme::Dotted, 0, stamp, std::slice::from_ref(&last), std::slice::from_ref(&last)));
        }
        let verdict = checker.read(KEY, at(100), &Siblings::one(history[0].clone()));
        assert_eq!((verdict.missed, verdict.is_cut), (5, true), "the newest and four remembered ones");
        assert!(checker.older.len() <= 4, "the memory is bounded");
        assert!(!checker.read(KEY, at(100), &Siblings::one(history[18].clone())).is_cut);
    }
}
