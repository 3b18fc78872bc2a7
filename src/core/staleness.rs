//! Staleness: whether a read missed a write that was acknowledged before the read was sent.
//!
//! Each key is judged by itself: a read that was sent after the acknowledgement of a write must return the write, or a
//! version that descends from it. Concurrent writes may be seen in either order; whether all reads are linearizable is
//! judged by `check::linear`.
//!
//! Versions themselves say what they replace, except under last write wins, where their clocks may claim too much: a
//! write that was acknowledged before another was sent, or seen by its client, precedes it, and a read that returns
//! only the former has missed the latter.
//!
//! The newest acknowledgement of each key that was used is in a table; older ones are in one ring buffer for all keys, which
//! only stale reads and siblings search. So memory does not grow with the number of operations.

mod deletes;
mod frontier;

pub(crate) use deletes::SentDeletes;
use frontier::AckFrontiers;

use crate::kernel::ids::{KeyId, OpId};
use crate::kernel::key_map::KeyMap;
use crate::kernel::prefetch::prefetch_entry;
use crate::kernel::time::{SimTime, Span};
use crate::protocol::config::Versioning;
use crate::protocol::operation::operation_of;
use crate::version::{CausalContext, Clock, Dot, Entry, Order, Scheme, Siblings, Version, order};

/// The default capacity of the ring buffer.
const REMEMBERED: u32 = 1 << 16;

/// After this many acknowledgements of a key without one that replaces all earlier ones, the next one summarizes them.
const SUMMARIZED: u8 = 16;

const NONE: u32 = 0;

/// One cache line.
#[derive(Clone, Debug)]
#[repr(align(64))]
struct Ack {
    at: SimTime,
    /// When the write was sent.
    began: SimTime,
    dot: Dot,
    /// Two coordinators may make two versions of one put.
    put: OpId,
    /// Relevant under last write wins only.
    stamp: u64,
    /// The versions that a delete had seen. Under last write wins it deletes all.
    deleted: Option<Box<Deleted>>,
    /// This acknowledgement and all earlier ones; at most every [`SUMMARIZED`]th one has it.
    all: Option<Box<Summary>>,
    /// Number of the preceding acknowledgement of the same key.
    previous: u32,
    /// Its [`fingerprint`] if it replaced all before it, and else 0. It outlasts the entry in the ring buffer.
    previous_alone: u16,
    flags: u8,
    /// Acks since the last one that sums up those before it, or replaces them.
    since: u8,
}

/// Acknowledgements in a form that tells quickly whether a read has seen them all.
#[derive(Clone, Debug)]
enum Summary {
    GreatestCounters(Clock),
    Tips(Box<[Dot]>),
}

impl Summary {
    fn is_seen_by(&self, versions: &[Version]) -> bool {
        match self {
            Summary::GreatestCounters(all) => have_seen_all(versions, all),
            Summary::Tips(tips) => frontier::is_covered_by(tips, versions),
        }
    }
}

/// What a tombstone replaces. A merged clock also covers versions that it keeps.
#[derive(Clone, Debug)]
struct Deleted {
    past: CausalContext,
    kept: Box<[Dot]>,
}

impl Deleted {
    fn covers(&self, dot: Dot) -> bool {
        self.past.covers(dot) && !self.kept.contains(&dot)
    }
}

/// The version replaces all earlier ones, so the search can stop here.
const ALONE: u8 = 1;
const TOMBSTONE: u8 = 2;
/// The version is the initial value of the key.
const FIRST: u8 = 4;
/// The entry is an acknowledgement, not a placeholder.
const PRESENT: u8 = 8;

const NEVER: Ack = Ack {
    at: SimTime::ZERO,
    began: SimTime::ZERO,
    dot: Dot { actor: crate::kernel::ids::ActorId(0), counter: 0 },
    put: OpId(0),
    stamp: 0,
    deleted: None,
    all: None,
    previous: NONE,
    previous_alone: 0,
    flags: ALONE,
    since: 0,
};

/// How many of the missed acknowledgements a verdict lists.
pub const MISSED_SHOWN: usize = 5;

/// The verdict on a read.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ReadVerdict {
    /// The number of acknowledged versions that the read missed: k of k-staleness.
    pub missed: u32,
    /// When the oldest of them were acknowledged, oldest first; the first `missed` entries are valid.
    pub oldest_missed: [SimTime; MISSED_SHOWN],
    /// When the newest write before the read was acknowledged; `None` for an initial value.
    pub newest_ack: Option<SimTime>,
    /// Whether the read returned that write, or a version that descends from it.
    pub shows_newest: bool,
    /// Whether the read may have missed more writes than the judge remembers.
    pub is_cut: bool,
}

impl ReadVerdict {
    /// Whether the read missed an acknowledged write.
    pub fn is_stale(&self) -> bool {
        self.missed > 0
    }

    /// How long the oldest missed write had been acknowledged when the read was sent.
    pub fn age(&self, sent_at: SimTime) -> Span {
        if self.missed == 0 { Span::ZERO } else { sent_at.since(self.oldest_missed[0]) }
    }
}

/// The judge of all keys of a run.
#[derive(Clone, Debug)]
pub struct Staleness {
    scheme: Scheme,
    newest: KeyMap<Ack>,
    /// Under last write wins: the greatest acknowledged version of each key, and when it was acknowledged.
    greatest: KeyMap<(Version, SimTime)>,
    /// Like `greatest`, but for versions that were not acknowledged, and that a client had seen before it sent a write.
    seen: KeyMap<(Version, SimTime)>,
    /// A ring buffer of the older acknowledgements; number i is at `(i - 1) % capacity`.
    older: Vec<Ack>,
    capacity: u32,
    /// Number of the next acknowledgement that enters the ring buffer, from 1.
    next: u32,
    /// Only under dotted version vectors that never issue a dot twice.
    tips: Option<AckFrontiers>,
    pub(crate) deletes: SentDeletes,
}

impl Staleness {
    /// A judge without any writes.
    pub fn new(scheme: Scheme) -> Staleness {
        Staleness::remembering(scheme, REMEMBERED)
    }

    /// The judge of a cluster with this versioning.
    pub fn of(versioning: &Versioning) -> Staleness {
        let has_unique_dots = versioning.scheme == Scheme::Dotted && versioning.new_id_after_wipe;
        Staleness { tips: has_unique_dots.then(AckFrontiers::default), ..Staleness::new(versioning.scheme) }
    }

    /// A judge that remembers `acks` acknowledgements besides the newest of each key.
    ///
    /// # Panics
    /// If `acks` is 0.
    pub fn remembering(scheme: Scheme, acks: u32) -> Staleness {
        assert!(acks > 0, "a judge without memory cannot count");
        Staleness {
            scheme,
            newest: KeyMap::default(),
            greatest: KeyMap::default(),
            seen: KeyMap::default(),
            older: Vec::new(),
            capacity: acks,
            next: 1,
            tips: None,
            deletes: SentDeletes::default(),
        }
    }

    #[inline]
    pub(crate) fn prefetch(&self, key: KeyId) {
        self.newest.prefetch(key);
    }

    /// Makes room for so many keys.
    pub fn reserve(&mut self, keys: usize) {
        self.newest.reserve(keys);
    }

    /// Learns the initial value of a key, unless it knows the key.
    #[inline]
    pub(crate) fn ensure_initial_value<'a>(&mut self, key: KeyId, first: impl FnOnce() -> Option<&'a Version>) {
        if self.newest.get(key).is_none()
            && let Some(version) = first()
        {
            self.first_value(key, version);
        }
    }

    /// The initial value of a key. Reads must return it, but it does not count as a write.
    pub fn first_value(&mut self, key: KeyId, version: &Version) {
        self.record([SimTime::ZERO; 2], key, version, FIRST);
    }

    /// A write was acknowledged that was sent at `began` with this context.
    #[inline]
    pub fn acked(&mut self, now: SimTime, key: KeyId, version: &Version, began: SimTime, context: &[Version]) {
        if matches!(self.scheme, Scheme::LastWriteWins) {
            for seen in context {
                self.saw(key, seen, began);
            }
        }
        self.record([began, now], key, version, 0);
    }

    /// Under last write wins: a client had seen this version when it sent its write.
    fn saw(&mut self, key: KeyId, version: &Version, at: SimTime) {
        let is_greater = |of: &KeyMap<(Version, SimTime)>| {
            of.get(key).is_none_or(|(known, _)| order(version, known, self.scheme) == Order::After)
        };
        if is_greater(&self.greatest) && is_greater(&self.seen) {
            self.seen.set(key, (version.clone(), at));
        }
    }

    #[inline(always)]
    fn record(&mut self, [began, at]: [SimTime; 2], key: KeyId, version: &Version, flags: u8) {
        let before = std::mem::replace(self.newest.get_or_insert_with(key, || NEVER), NEVER);
        let mut flags = flags | PRESENT;
        if self.replaces_all(key, version, &before) {
            flags |= ALONE;
            if matches!(self.scheme, Scheme::LastWriteWins) {
                self.greatest.set(key, (version.clone(), at));
            }
        }
        let is_alone = flags & ALONE != 0;
        let since = if is_alone { 0 } else { (before.since + 1) % SUMMARIZED };
        let sums_up = since == 0 && !is_alone && !matches!(self.scheme, Scheme::LastWriteWins);
        match &mut self.tips {
            Some(tips) if !is_alone => tips.add(key, version, before.dot),
            Some(tips) if before.flags & ALONE == 0 => tips.remove(key),
            _ => {}
        }
        let all = if sums_up { self.sum_up(key, version.dot(), &before).map(Box::new) } else { None };
        let previous_alone = if before.flags & ALONE == 0 { 0 } else { fingerprint(before.put) };
        let previous = if before.flags & PRESENT == 0 { NONE } else { self.remember(before) };
        let mut deleted = None;
        if version.is_tombstone() {
            flags |= TOMBSTONE;
            self.deletes.record_ack(at, key, operation_of(version.write()));
            let says_what_it_had_seen = !matches!(self.scheme, Scheme::LastWriteWins);
            deleted = if says_what_it_had_seen {
                Some(Box::new(Deleted {
                    past: CausalContext::from_versions(std::slice::from_ref(version), self.scheme),
                    kept: version.kept().into(),
                }))
            } else {
                None
            };
        }
        *self.newest.get_or_insert_with(key, || NEVER) = Ack {
            at,
            began,
            dot: version.dot(),
            put: operation_of(version.write()),
            stamp: version.stamp(),
            deleted,
            all,
            previous,
            previous_alone,
            flags,
            since,
        };
    }

    /// Moves an acknowledgement to the ring buffer and returns its number.
    fn remember(&mut self, ack: Ack) -> u32 {
        let number = self.next;
        let place = self.place(number);
        prefetch_entry(&self.older, place + 2);
        match self.older.get_mut(place) {
            Some(oldest) => *oldest = ack,
            None => self.older.push(ack),
        }
        self.next = number.checked_add(1).expect("fewer than 2^32 operations");
        number
    }

    /// Where an acknowledgement is in the ring buffer.
    fn place(&self, number: u32) -> usize {
        ((number - 1) % self.capacity) as usize
    }

    fn remembered(&self, number: u32) -> Option<&Ack> {
        if self.next - number <= self.capacity { Some(&self.older[self.place(number)]) } else { None }
    }

    /// The preceding acknowledgement of the same key; `Err` if it is forgotten.
    #[inline]
    fn before(&self, ack: &Ack) -> Result<Option<&Ack>, ()> {
        if ack.previous == NONE {
            return Ok(None);
        }
        self.remembered(ack.previous).map(Some).ok_or(())
    }

    fn sum_up(&mut self, key: KeyId, dot: Dot, newest: &Ack) -> Option<Summary> {
        match &mut self.tips {
            Some(tips) => tips.snapshot_if_due(key).map(Summary::Tips),
            None => Some(Summary::GreatestCounters(self.greatest_counters(dot, newest))),
        }
    }

    /// The greatest counters of a new ack and of those before it, back to one that replaced all before it.
    fn greatest_counters(&self, dot: Dot, newest: &Ack) -> Clock {
        let mut all = Clock::default();
        let mut add = |Dot { actor, counter }| {
            if counter > all.get(actor) {
                all.set(Entry { actor, counter, at_ms: 0 });
            }
        };
        add(dot);
        let mut ack = newest;
        loop {
            add(ack.dot);
            if let Some(Summary::GreatestCounters(before)) = ack.all.as_deref() {
                for entry in before.entries() {
                    add(Dot { actor: entry.actor, counter: entry.counter });
                }
                return all;
            }
            match self.before(ack) {
                Ok(Some(older)) if ack.flags & ALONE == 0 => ack = older,
                _ => return all,
            }
        }
    }

    fn replaces_all(&self, key: KeyId, version: &Version, newest: &Ack) -> bool {
        if matches!(self.scheme, Scheme::LastWriteWins) {
            return self.is_greatest(key, version);
        }
        let mut ack = newest;
        loop {
            if ack.flags & PRESENT != 0 && !self.has_seen(version, ack) {
                return false;
            }
            if ack.flags & ALONE != 0
                || ack.all.as_ref().is_some_and(|all| all.is_seen_by(std::slice::from_ref(version)))
            {
                return true;
            }
            match self.before(ack) {
                Ok(Some(older)) => ack = older,
                Ok(None) | Err(()) => return true,
            }
        }
    }

    /// Under last write wins: whether a version replaces all acknowledged ones of its key.
    fn is_greatest(&self, key: KeyId, version: &Version) -> bool {
        let greatest = self.greatest.get(key);
        greatest.is_none_or(|(greatest, _)| order(version, greatest, self.scheme) != Order::Before)
    }

    /// Under last write wins: when a version was acknowledged, or seen by a client that then sent a write.
    fn done_at(&self, key: KeyId, version: &Version) -> Option<SimTime> {
        let put = operation_of(version.write());
        // The ring buffer may have forgotten the greatest.
        let greatest = [&self.seen, &self.greatest].into_iter().filter_map(|of| of.get(key));
        let is_it = |(known, _): &&(Version, SimTime)| operation_of(known.write()) == put;
        if let Some(at) = greatest.filter(is_it).map(|(_, at)| *at).min() {
            return Some(at);
        }
        let mut ack = self.newest.get(key)?;
        loop {
            if ack.put == put && ack.flags & PRESENT != 0 {
                return Some(ack.at);
            }
            // All earlier acknowledgements are of versions that this one replaced.
            if ack.flags & ALONE != 0 && ack.stamp < version.stamp() {
                return None;
            }
            ack = self.before(ack).ok()??;
        }
    }

    /// Whether a version is the acknowledged one, or replaces it.
    #[inline(always)]
    fn has_seen(&self, version: &Version, ack: &Ack) -> bool {
        if version.dot() == ack.dot || operation_of(version.write()) == ack.put {
            return true;
        }
        // A truncated clock still stands for its evicted entries.
        let evicted = || version.evicted().iter().any(|e| e.actor == ack.dot.actor && e.counter >= ack.dot.counter);
        (version.has_seen(ack.dot) || evicted()) && !version.kept().contains(&ack.dot)
    }

    #[inline]
    fn shows(&self, read: &Siblings, shown: Option<Shown>, ack: &Ack) -> bool {
        let is_newer = match shown {
            Some(shown) => shown.is_newer(ack),
            None => read.iter().any(|version| self.has_seen(version, ack)),
        };
        is_newer || ack.flags & TOMBSTONE != 0 && is_without(read, ack)
    }

    /// Under last write wins: the version that a read returned.
    fn shown(&self, key: KeyId, read: &Siblings) -> Option<Shown> {
        let version = read.iter().next()?;
        if !matches!(self.scheme, Scheme::LastWriteWins) {
            return None;
        }
        let greatest = self.greatest.get(key);
        Some(Shown {
            put: operation_of(version.write()),
            stamp: version.stamp(),
            greater: match greatest {
                Some((greater, _)) if !self.is_greatest(key, version) => Some(operation_of(greater.write())),
                _ => None,
            },
            done_at: self.done_at(key, version),
        })
    }

    /// Judges a read that was sent at `sent_at` and returned these versions, when its answer arrives. Writes that were
    /// acknowledged after `sent_at` do not count.
    #[inline]
    pub fn read(&self, key: KeyId, sent_at: SimTime, read: &Siblings) -> ReadVerdict {
        self.check_read(sent_at, key, sent_at, read)
    }

    /// Like [`Staleness::read`], for a read that may show the effect of any delete that was sent before `now`.
    #[inline]
    pub(crate) fn check_read(&self, now: SimTime, key: KeyId, sent_at: SimTime, read: &Siblings) -> ReadVerdict {
        self.check_read_with(now, key, sent_at, read, |_| {})
    }

    /// Like [`Staleness::check_read`], and passes each missed write to `on_missed`. An initial value has no put.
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
        let shown_version = self.shown(key, read);
        let mut ack = newest;
        let mut is_newest = true;
        // What the deletes had seen whose effect the read shows. Once their tombstones are gone, no version stands for that.
        let mut deleted: Vec<&Deleted> = Vec::new();
        // Under last write wins: when the latest such delete was sent.
        let mut deleted_until = None;
        loop {
            if ack.flags & PRESENT != 0 && ack.at <= sent_at {
                let shown = self.shows(read, shown_version, ack)
                    || deleted.iter().rev().any(|past| past.covers(ack.dot))
                    || Some(ack.at) <= deleted_until
                    || self.deletes.explains_missing_write(now, key, read, ack);
                if is_newest {
                    verdict.newest_ack = if ack.flags & FIRST == 0 { Some(ack.at) } else { None };
                    verdict.shows_newest = shown;
                    is_newest = false;
                }
                if !shown {
                    verdict.oldest_missed.copy_within(0..MISSED_SHOWN - 1, 1);
                    verdict.oldest_missed[0] = ack.at;
                    verdict.missed += 1;
                    on_missed((ack.flags & FIRST == 0).then_some(ack.put));
                } else if ack.flags & ALONE != 0 {
                    return verdict;
                } else {
                    deleted.extend(ack.deleted.as_deref());
                    if shown_version.is_some() && ack.flags & TOMBSTONE != 0 && is_without(read, ack) {
                        deleted_until = deleted_until.max(Some(ack.began));
                    }
                }
            }
            if !is_newest && ack.all.as_ref().is_some_and(|all| all.is_seen_by(read)) {
                return verdict;
            }
            match self.before(ack) {
                Ok(Some(older)) => ack = older,
                Ok(None) => return verdict,
                Err(()) => {
                    let is_previous =
                        |version: &Version| fingerprint(operation_of(version.write())) == ack.previous_alone;
                    let ends_among_missed = verdict.oldest_missed[0] == ack.at && !read.iter().any(is_previous);
                    verdict.is_cut = !verdict.is_stale() || ends_among_missed;
                    return verdict;
                }
            }
        }
    }
}

/// Tells two writes apart in all but one of 32,768 cases, and is never 0.
fn fingerprint(put: OpId) -> u16 {
    (put.0.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 48) as u16 | 1
}

/// Whether the versions together include every event up to these counters.
fn have_seen_all(versions: &[Version], all: &Clock) -> bool {
    let is_left = |dot: &Dot| all.covers(*dot);
    all.entries().iter().all(|entry| versions.iter().any(|version| has_seen(version, entry)))
        && !versions.iter().any(|version| version.kept().iter().any(is_left))
}

/// An entry that was evicted from a version's clock still counts as seen.
fn has_seen(version: &Version, entry: &Entry) -> bool {
    version.clock().get(entry.actor) >= entry.counter
        || version.evicted().iter().any(|evicted| evicted.actor == entry.actor && evicted.counter >= entry.counter)
}

/// Whether a read returned no value that a delete had seen. This is all that a client can see of the delete.
fn is_without(read: &Siblings, delete: &Ack) -> bool {
    let mut values = read.iter().filter(|version| !version.is_tombstone());
    !values.any(|value| delete.deleted.as_ref().is_none_or(|seen| seen.covers(value.dot())))
}

/// Under last write wins: the version that a read returned.
#[derive(Clone, Copy)]
struct Shown {
    put: OpId,
    stamp: u64,
    /// The greatest acknowledged write, if it is greater.
    greater: Option<OpId>,
    done_at: Option<SimTime>,
}

impl Shown {
    /// Whether it is the acknowledged write, or has replaced it. Except for the greatest acknowledgement only stamps
    /// are known, and equal ones do not count as missed.
    fn is_newer(self, ack: &Ack) -> bool {
        let comes_before = self.done_at.is_some_and(|at| at <= ack.began);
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

    const K: KeyId = KeyId(3);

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
    fn a_read_that_misses_two_acknowledged_writes_is_two_versions_old() {
        let mut judge = Staleness::new(Scheme::Dotted);
        let v1 = write(Scheme::Dotted, 0, 1, &[], &[]);
        let v2 = write(Scheme::Dotted, 0, 2, std::slice::from_ref(&v1), std::slice::from_ref(&v1));
        let v3 = write(Scheme::Dotted, 1, 3, std::slice::from_ref(&v2), std::slice::from_ref(&v2));
        judge.acked(at(1), K, &v1, at(1), &[]);
        judge.acked(at(5), K, &v2, at(5), &[]);
        judge.acked(at(9), K, &v3, at(9), &[]);

        let old = judge.read(K, at(10), &Siblings::one(v1.clone()));
        assert_eq!((old.missed, old.age(at(10)), old.newest_ack), (2, Span::from_ms(5), Some(at(9))));
        assert!(!old.shows_newest && old.is_stale());
        // What was acknowledged after the read was sent is not held against it.
        assert_eq!(judge.read(K, at(8), &Siblings::one(v1.clone())).missed, 1);
        assert!(!judge.read(K, at(4), &Siblings::one(v1)).is_stale());
        assert!(!judge.read(K, at(10), &Siblings::one(v3)).is_stale());
        assert!(judge.read(K, at(10), &Siblings::new()).missed == 3);
    }

    /// Reads of old and new versions, alone and as siblings, among a thousand writes that seldom replace all before them.
    #[test]
    fn the_writes_that_a_read_missed_match_a_scan_of_all_writes() {
        let clocks = Scheme::VectorClock { next: NextCounter::LocalMax, max_entries: None };
        for (scheme, tips) in [(Scheme::Dotted, Some(AckFrontiers::default())), (Scheme::Dotted, None), (clocks, None)]
        {
            let mut draws = Stream::new(5, Purpose::Delay, 0);
            let mut judge = Staleness { tips, ..Staleness::new(scheme) };
            let mut written: Vec<Version> = Vec::new();
            let mut stored: [Option<Version>; 5] = Default::default();
            let mut stale = 0;
            for stamp in 1..1_000u64 {
                let mut some = |count: u64| -> Vec<Version> {
                    let mut pick = || written.len().saturating_sub(1 + draws.below(20) as usize);
                    (0..count).filter_map(|_| written.get(pick()).cloned()).collect()
                };
                let (context, read) = (some(2), Siblings::from(&some(1 + stamp % 4)[..]));
                let node = draws.below(5) as usize;
                let version = write(scheme, node as u32, stamp, stored[node].as_slice(), &context);
                let verdict = judge.read(K, at(stamp), &read);
                let has_seen = |older: &Version| {
                    read.iter().any(|shown| shown.dot() == older.dot() || shown.has_seen(older.dot()))
                };
                let missed = written.iter().filter(|older| !has_seen(older)).count();
                assert_eq!(verdict.missed as usize, missed, "{scheme:?}, {stamp}");
                stale += usize::from(missed > 0);
                judge.acked(at(stamp), K, &version, at(stamp), &context);
                stored[node] = Some(version.clone());
                written.push(version);
            }
            assert!(stale > 100, "{stale}");
        }
    }

    /// A search that went back to the first write would reach the end of the judge's memory, and say so.
    #[test]
    fn a_read_beside_writers_that_never_read_looks_at_recent_writes_only() {
        let mut judge = Staleness { tips: Some(AckFrontiers::default()), ..Staleness::remembering(Scheme::Dotted, 64) };
        let mut last: [Vec<Version>; 4] = Default::default();
        for stamp in 1..1_000 {
            let (stored, writer) = (last.concat(), stamp as usize % 4);
            let version = write(Scheme::Dotted, stamp as u32 % 3, stamp, &stored, &last[writer]);
            judge.acked(at(stamp), K, &version, at(stamp), &[]);
            last[writer] = vec![version];
            let missed = |versions: &[Version]| {
                let verdict = judge.read(K, at(stamp), &Siblings::from(versions));
                (verdict.missed, verdict.is_cut)
            };
            assert_eq!([missed(&last.concat()), missed(&stored)], [(0, false), (1, false)], "{stamp}");
        }
    }

    #[test]
    fn both_siblings_must_be_seen() {
        let mut judge = Staleness::new(Scheme::Dotted);
        let a = write(Scheme::Dotted, 0, 1, &[], &[]);
        let b = write(Scheme::Dotted, 1, 2, &[], &[]);
        judge.acked(at(1), K, &a, at(1), &[]);
        judge.acked(at(2), K, &b, at(2), &[]);
        assert_eq!(judge.read(K, at(3), &Siblings::one(b.clone())).missed, 1, "the older of two siblings counts too");
        assert!(judge.read(K, at(3), &Siblings::one(b.clone())).shows_newest);
        let both = Siblings::from(&[a.clone(), b.clone()][..]);
        assert!(!judge.read(K, at(3), &both).is_stale());
        // A version that merges them shows both.
        let merged = write(Scheme::Dotted, 0, 3, &both, &both);
        assert!(!judge.read(K, at(3), &Siblings::one(merged)).is_stale());
    }

    #[test]
    fn a_newer_write_in_flight_counts_as_fresh() {
        let mut judge = Staleness::new(Scheme::Dotted);
        let v1 = write(Scheme::Dotted, 0, 1, &[], &[]);
        let v2 = write(Scheme::Dotted, 0, 2, std::slice::from_ref(&v1), std::slice::from_ref(&v1));
        judge.acked(at(1), K, &v1, at(1), &[]);
        assert!(!judge.read(K, at(2), &Siblings::one(v2)).is_stale());
    }

    #[test]
    fn an_ack_that_comes_late_does_not_make_its_successor_stale() {
        let mut judge = Staleness::new(Scheme::Dotted);
        let v1 = write(Scheme::Dotted, 0, 1, &[], &[]);
        let v2 = write(Scheme::Dotted, 0, 2, std::slice::from_ref(&v1), std::slice::from_ref(&v1));
        judge.acked(at(1), K, &v2, at(1), &[]);
        judge.acked(at(2), K, &v1, at(2), &[]);
        assert!(!judge.read(K, at(3), &Siblings::one(v2)).is_stale());
        assert_eq!(judge.read(K, at(3), &Siblings::one(v1)).missed, 1);
    }

    #[test]
    fn under_last_write_wins_the_larger_stamp_covers() {
        let scheme = Scheme::LastWriteWins;
        let mut judge = Staleness::new(scheme);
        let early = write(scheme, 0, 10, &[], &[]);
        let late = write(scheme, 1, 20, &[], &[]);
        judge.acked(at(1), K, &late, at(0), &[]);
        judge.acked(at(2), K, &early, at(0), &[]);
        assert!(!judge.read(K, at(3), &Siblings::one(late.clone())).is_stale());
        assert!(judge.read(K, at(3), &Siblings::one(early.clone())).is_stale());
        // A slow clock cannot make a write older than one that was done before it was sent.
        let mut judge = Staleness::new(scheme);
        judge.acked(at(1), K, &late, at(0), &[]);
        judge.acked(at(3), K, &early, at(2), &[]);
        assert!(judge.read(K, at(4), &Siblings::one(late)).is_stale());
    }

    #[test]
    fn a_stale_read_stays_stale_when_its_version_is_forgotten() {
        let scheme = Scheme::LastWriteWins;
        let mut judge = Staleness::remembering(scheme, 4);
        let ahead = write(scheme, 0, 100, &[], &[]);
        judge.acked(at(1), K, &ahead, at(0), &[]);
        for stamp in 2..20 {
            judge.acked(at(stamp), K, &write(scheme, 1, stamp, &[], &[]), at(stamp), &[]);
            assert!(judge.read(K, at(50), &Siblings::one(ahead.clone())).is_stale(), "{stamp}");
        }
    }

    #[test]
    fn what_a_writer_had_seen_does_not_come_after_its_write() {
        let scheme = Scheme::LastWriteWins;
        let mut judge = Staleness::new(scheme);
        let ahead = write(scheme, 0, 100, &[], &[]);
        // Nobody has heard that the first is done, but the second's client had read it.
        let second = write(scheme, 1, 20, &[], &[]);
        judge.acked(at(3), K, &second, at(2), std::slice::from_ref(&ahead));
        judge.acked(at(5), K, &write(scheme, 1, 30, &[], &[]), at(4), &[second]);
        assert_eq!(judge.read(K, at(6), &Siblings::one(ahead)).missed, 2);
    }

    #[test]
    fn first_values_must_be_shown_but_are_no_writes_of_the_run() {
        let mut judge = Staleness::new(Scheme::Dotted);
        let v0 = write(Scheme::Dotted, 0, 1, &[], &[]);
        judge.first_value(K, &v0);
        let verdict = judge.read(K, at(5), &Siblings::one(v0));
        assert_eq!((verdict.missed, verdict.newest_ack), (0, None));
        assert!(judge.read(K, at(5), &Siblings::new()).is_stale());
        assert!(!judge.read(KeyId(900), at(5), &Siblings::new()).is_stale(), "nobody has written that key");
    }

    #[test]
    fn the_judge_says_when_it_has_forgotten() {
        let mut judge = Staleness::remembering(Scheme::Dotted, 4);
        let mut history = vec![write(Scheme::Dotted, 0, 0, &[], &[])];
        for stamp in 1..20 {
            let last = history.last().expect("one was written").clone();
            judge.acked(at(stamp), K, &last, at(stamp), &[]);
            history.push(write(Scheme::Dotted, 0, stamp, std::slice::from_ref(&last), std::slice::from_ref(&last)));
        }
        let verdict = judge.read(K, at(100), &Siblings::one(history[0].clone()));
        assert_eq!((verdict.missed, verdict.is_cut), (5, true), "the newest and four remembered ones");
        assert!(judge.older.len() <= 4, "the memory is bounded");
        assert!(!judge.read(K, at(100), &Siblings::one(history[18].clone())).is_cut);
    }
}
