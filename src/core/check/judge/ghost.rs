//! Ground truth: which write had seen which, told by the contexts that clients sent and not by clocks.
//!
//! A write has seen the versions in its context and all that those had seen; nothing else. The clocks of versions are
//! judged against this.
//!
//! What is kept is bounded, and what is said does not depend on what was forgotten. There are two kinds of questions.
//! Those about one version are asked by showing it, so notes about it may go when nobody has it any more. Those about
//! all writes of a key are answered from sets and sums, in which writes become one entry once nobody can tell them
//! apart: their versions are gone, and whoever had seen one of them had seen all.

mod forgetting;
mod notes;
mod requests;
#[cfg(test)]
mod tests;

use std::cell::{Cell, OnceCell};
use std::slice;

use smallvec::SmallVec;

use super::entry_of;
use super::past::{Event, Past};
use crate::kernel::ids::{ActorId, GroupId, KeyId, NodeId, OpId, SessionId};
use crate::kernel::prefetch::{prefetch, prefetch_entry};
use crate::kernel::time::SimTime;
use crate::measure::metrics::LossCause;
use crate::protocol::config::ProfileId;
use crate::version::{Dot, Order, Scheme, Siblings, Version, WeakVersion, order};
use notes::Notes;
use requests::{Request, Requests};

/// Deletes of a key that are remembered one by one.
const DELETES: usize = 8;

/// What its client has heard of a write.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Fate {
    /// Nothing yet.
    Open,
    /// That it is done.
    Acked(SimTime),
    /// Nothing certain: it may have happened.
    Unknown,
    /// That it did not happen.
    Refused,
}

/// Notes about one version.
#[derive(Clone, Debug)]
pub(super) struct Write {
    pub event: Event,
    /// The put that made it. If two coordinators handled one put, two versions share it.
    pub put: Event,
    /// What it had seen, itself not included.
    pub past: Past,
    /// What its client had seen, if that was less: a put that means to replace whatever is there had seen more by the time
    /// it was coordinated.
    context: Option<Box<Past>>,
    /// The client's operation; nothing for what existed before the run.
    pub op: Option<OpId>,
    pub attempt: u16,
    /// When the client sent it.
    pub began: SimTime,
    /// The windows that were open then, and the group of the client.
    pub place: (u64, GroupId),
    pub profile: Option<ProfileId>,
    pub fate: Fate,
    /// Some write has seen it.
    seen: bool,
    /// A write that had not seen it counts as newer by its clock.
    dominated: bool,
    /// A failed write that has appeared.
    pub appeared: bool,
    /// Applied somewhere without what its session had written, or read, before.
    pub out_of_order: [bool; 2],
    /// Nodes that have ever held it durably as owners.
    pub stored_by: SmallVec<[NodeId; 4]>,
    /// Fewest copies since the acknowledgement; nothing before it.
    pub fewest_copies: Option<u8>,
    pub rare: Option<Box<Rare>>,
}

/// What few versions have, kept apart so that the others take less memory.
#[derive(Clone, Default, Debug)]
pub(super) struct Rare {
    /// Copies of the session's last acknowledged write of the key before, and of what it had read of it last, other than
    /// what this write had seen. Handles would keep their notes, and so on back to the first write of the run.
    pub before: [Vec<Version>; 2],
    /// Nodes that have ever held the version durably as stand-ins.
    pub hinted_by: SmallVec<[NodeId; 4]>,
}

impl Write {
    pub fn is_acked(&self) -> bool {
        matches!(self.fate, Fate::Acked(_))
    }

    /// Whether it is a version of the put, or had seen one.
    fn includes(&self, put: Event) -> bool {
        self.put == put || self.past.has(put)
    }

    /// Whether this write was complete, or known to the client, before the other one was sent. Then it is the older one,
    /// even if its clock says otherwise.
    fn comes_before(&self, other: &Write) -> bool {
        other.context.as_deref().unwrap_or(&other.past).has(self.event)
            || matches!(self.fate, Fate::Acked(at) if at <= other.began)
    }
}

const _: () = assert!(size_of::<Write>() <= 144, "there are several for each key");

/// A put, or several that nobody can tell apart any more.
#[derive(Clone, Copy, Default, Debug)]
pub(super) struct Put {
    /// How many were acknowledged.
    pub acked: u32,
    /// What befell them, a bit for each cause of loss.
    mishaps: u16,
    /// They replaced or followed a tombstone.
    pub recreates: bool,
    /// The first of them: its dot, and who wrote it.
    pub first: Option<(Dot, SessionId)>,
}

impl Put {
    /// Why it is lost, if it is. What a newer version has hidden would be lost without any mishap.
    pub fn cause(&self) -> LossCause {
        const CAUSES: [LossCause; 8] = [
            LossCause::LastWriteWins,
            LossCause::Tombstone,
            LossCause::Truncation,
            LossCause::ClockCollision,
            LossCause::StandInCrash,
            LossCause::HintExpired,
            LossCause::DiskLoss,
            LossCause::Unflushed,
        ];
        let befell = |cause: &LossCause| self.mishaps & 1 << *cause as u16 != 0;
        CAUSES.into_iter().find(befell).unwrap_or(LossCause::Unexplained)
    }

    /// Whether a newer version by the clock, which had not seen it, has replaced it.
    pub fn is_hidden(&self) -> bool {
        use LossCause::{ClockCollision, LastWriteWins, Tombstone, Truncation};
        matches!(self.cause(), LastWriteWins | Tombstone | Truncation | ClockCollision)
    }
}

/// An acknowledged delete.
#[derive(Clone, Debug)]
pub(super) struct Delete {
    pub put: Event,
    pub past: Past,
    pub at: SimTime,
    /// What it had deleted was read again.
    pub undone: bool,
}

/// The writes of one key.
#[derive(Clone, Default, Debug)]
pub(super) struct KeyGhost {
    /// About versions that somebody has, and about some that are gone. Only who shows a version may ask for its notes.
    notes: Notes,
    /// By event. Those of single versions have nothing to say.
    puts: Vec<Put>,
    /// Whether anything has befallen a put.
    has_mishaps: bool,
    /// What acknowledged writes had seen.
    pub replaced: Past,
    /// The same and those writes.
    done: Past,
    /// What acknowledged deletes had seen, and they themselves.
    pub deleted: Past,
    /// The last of these deletes.
    pub deletes: Vec<Delete>,
    /// Acknowledged writes that no acknowledged one has seen and that no clock has hidden, the first value among them.
    pub standing: SmallVec<[Version; 2]>,
    requests: Requests,
    /// Versions of operations under way.
    open: SmallVec<[(OpId, Version); 1]>,
    /// The greatest counter that each actor has given.
    dots: SmallVec<[(ActorId, u32); 4]>,
    /// Writes that had not seen the last one of their own session: so many versions can at most be concurrent.
    pub chains: u32,
    swept_at: usize,
}

impl KeyGhost {
    /// A key that holds this version before the run begins.
    fn of(first: Version) -> KeyGhost {
        let mut ghost = KeyGhost { chains: 1, ..KeyGhost::default() };
        ghost.take_dot(first.dot());
        let [event, put] = [ghost.new_event(Put::default()), ghost.new_event(Put::default())];
        ghost.done.add(event);
        ghost.done.add(put);
        ghost.notes.add(&first, acked_note(&first, event, put));
        ghost.standing.push(first);
        ghost
    }

    pub fn find(&self, version: &Version) -> Option<&Write> {
        self.notes.find(version)
    }

    pub fn find_mut(&mut self, version: &Version) -> Option<&mut Write> {
        self.notes.find_mut(version)
    }

    /// Whether a version is one of the put, or had seen one.
    pub fn includes(&self, version: &Version, put: Event) -> bool {
        self.find(version).is_some_and(|write| write.includes(put))
    }

    /// Whether a version had seen another.
    pub fn had_seen(&self, version: &Version, other: &Version) -> bool {
        self.find(version).zip(self.find(other)).is_some_and(|(write, other)| write.past.has(other.event))
    }

    /// In how many pairs of these versions one had seen the other.
    pub fn ordered_pairs(&self, versions: &[Version]) -> u64 {
        let writes: SmallVec<[&Write; 8]> = versions.iter().filter_map(|version| self.find(version)).collect();
        writes.iter().map(|write| writes.iter().filter(|other| write.past.has(other.event)).count() as u64).sum()
    }

    /// Whether one of these versions is of the same put as another, or had seen it.
    pub fn is_in(&self, held: &[Version], version: &Version) -> bool {
        self.find(version).is_some_and(|write| held.iter().any(|held| self.includes(held, write.put)))
    }

    /// Whether a read shows a version or something newer. Where the last write wins, what the store counts as newer is, if
    /// it can have come later.
    pub fn is_shown(&self, read: &[Version], version: &Version, scheme: Scheme, tombstones_go: bool) -> bool {
        if read.iter().any(|shown| shown.same(version)) {
            return true;
        }
        let Some(write) = self.find(version) else { return true };
        // When its tombstone has been removed, a delete is visible only in this: nothing that it had seen is left.
        let had_seen = |shown: &Version| self.find(shown).is_some_and(|shown| write.past.has(shown.put));
        if tombstones_go && version.is_tombstone() && !read.iter().any(had_seen) {
            return true;
        }
        let comes_later = |shown: &Version| {
            matches!(scheme, Scheme::LastWriteWins)
                && covers(shown, version, scheme)
                && self.find(shown).is_none_or(|shown| !shown.comes_before(write))
        };
        read.iter().any(|shown| self.includes(shown, write.put) || comes_later(shown))
    }

    /// Standing writes without the first value.
    pub fn standing_writes(&self) -> impl Iterator<Item = &Version> {
        self.standing.iter().filter(|version| self.find(version).is_some_and(|write| write.op.is_some()))
    }

    /// Whether a version's put is in a set.
    pub fn is_among(&self, puts: &Past, version: &Version) -> bool {
        self.find(version).is_some_and(|write| puts.has(write.put))
    }

    /// The puts that some of these versions stand for.
    pub fn puts_in<'a>(&self, held: impl Iterator<Item = &'a Version>) -> Past {
        let mut puts = Past::default();
        for write in held.filter_map(|version| self.find(version)) {
            puts.add(write.put);
            puts.merge(&write.past);
        }
        puts
    }

    /// Acknowledged puts that are not among these.
    pub fn acked_without<'a>(&'a self, there: &'a Past) -> impl Iterator<Item = (Event, &'a Put)> {
        let puts = self.puts.iter().enumerate().map(|(event, put)| (event as Event, put));
        puts.filter(|(event, put)| put.acked > 0 && !there.has(*event))
    }

    /// Something befalls the copies of some versions, and of all that only they stood for.
    pub fn befalls(&mut self, cause: LossCause, whom: impl Fn(&WeakVersion) -> bool) {
        for (version, write) in self.notes.with_handles() {
            if whom(version) {
                self.has_mishaps = true;
                mark(&mut self.puts, write, |_, put| put.mishaps |= 1 << cause as u16);
            }
        }
    }

    /// A version has replaced another that it had not seen.
    pub fn hides(&mut self, newer: &Version, older: &Version, cause: LossCause) {
        let (Some(by), Some(write)) = (self.notes.find(newer), self.notes.find(older)) else { return };
        if by.includes(write.put) {
            return;
        }
        self.has_mishaps = true;
        mark(&mut self.puts, write, |event, put| {
            if !by.includes(event) {
                put.mishaps |= 1 << cause as u16;
            }
        });
        self.standing.retain(|standing| !standing.same(older));
    }

    /// Under last write wins a version is greater than all before it: acknowledged writes that it had not seen are lost.
    pub fn overtakes(&mut self, newest: &Version, scheme: Scheme) {
        let older: SmallVec<[Version; 1]> =
            self.standing.iter().filter(|held| !held.same(newest) && covers(newest, held, scheme)).cloned().collect();
        older.iter().for_each(|older| self.hides(newest, older, LossCause::LastWriteWins));
    }

    /// A node has had a version, and so all that it covers.
    pub fn had(&mut self, node: NodeId, newer: &Version, scheme: Scheme) {
        for (version, write) in self.notes.with_handles() {
            if !write.stored_by.contains(&node) && version.get().is_some_and(|older| covers(newer, &older, scheme)) {
                write.stored_by.push(node);
            }
        }
    }

    /// A client sends a write. A blind one replaces what is there without having read it.
    pub fn began(&mut self, op: OpId, is_blind: bool) {
        self.notes.prefetch();
        prefetch_entry(&self.puts, self.puts.len() + 1);
        self.requests.begin(op, is_blind.then(|| Box::new(self.done.clone())));
    }

    /// A coordinator answers a try of a write. Returns whether that is its first answer. Reads may come to it twice over a
    /// link that doubles messages.
    pub fn answers_once(&mut self, op: OpId, answer: (NodeId, u16)) -> bool {
        let Some(request) = self.requests.find_mut(op) else { return true };
        let is_first = !request.answered.contains(&answer);
        request.answered.push(answer);
        is_first
    }

    /// The client of an operation has heard how it ended: all versions of it have this fate.
    pub fn ended(&mut self, op: OpId, mut fate: impl FnMut(&Write) -> Fate) {
        let mut last = Fate::Unknown;
        self.open.retain(|(of, version)| {
            let is_over = *of == op;
            if is_over && let Some(write) = self.notes.find_mut(version) {
                write.fate = fate(write);
                last = write.fate;
            }
            !is_over
        });
        // Concurrent writes move this list to the heap. It is made inline again, which saves a cache miss.
        if self.open.spilled() && self.open.is_empty() {
            self.open = SmallVec::new();
        }
        self.requests.end(op, last);
        self.notes.forget_oldest();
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

    fn new_event(&mut self, put: Put) -> Event {
        // Doubling would leave most of the room of most keys unused.
        if self.puts.len() == self.puts.capacity() {
            self.puts.reserve_exact(self.puts.len() / 2 + 4);
        }
        self.puts.push(put);
        self.puts.len() as Event - 1
    }
}

/// Changes a version's put and all that it had seen.
fn mark(puts: &mut [Put], write: &Write, change: impl Fn(Event, &mut Put)) {
    for &(first, last) in [(write.put, write.put)].iter().chain(write.past.runs()) {
        (first..=last).for_each(|event| change(event, &mut puts[event as usize]));
    }
}

/// Whether one version is another or replaces it, by the order of the store. A truncated one still stands for the
/// entries that did not fit into it.
#[inline]
pub(super) fn covers(newer: &Version, older: &Version, scheme: Scheme) -> bool {
    // Nearly always it is the very same.
    newer.same(older)
        || matches!(order(newer, older, scheme), Order::Equal | Order::After)
        || (!newer.evicted().is_empty() && newer.whole_clock_covers(older.clock()) && !newer.keeps(older))
}

/// Whether the store would say that some of these versions are another or newer.
pub(super) fn is_covered(held: &[Version], version: &Version, scheme: Scheme, tombstones_go: bool) -> bool {
    if held.is_empty() && tombstones_go {
        return version.is_tombstone();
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
pub(super) struct Made<'a> {
    pub op: OpId,
    pub version: &'a Version,
    pub context: &'a Siblings,
    pub fate: Fate,
    pub began: SimTime,
    /// The windows that were open then, and the group of the client.
    pub place: (u64, GroupId),
    /// The session's last write of the key, acknowledged or not.
    pub last: Option<&'a Version>,
    /// The session's last acknowledged write of the key, and what it had read of it last.
    pub before: [&'a [Version]; 2],
}

/// What was wrong with a write from its beginning.
#[derive(Default)]
pub(super) struct Flaws {
    /// Its dot had been given before.
    pub reused_dot: bool,
    /// Its clock says something else than the truth about this one.
    pub misordered: Option<Version>,
    /// Writes that its clock covers although it had not seen them; each counts with the first that covers it.
    pub dominated: u32,
}

/// The truth about one key. Most keys of a large run are never written, so it begins with the first question.
#[derive(Default)]
struct LazyGhost {
    /// What the key held before the run began, until then.
    first: Cell<Option<Version>>,
    ghost: OnceCell<Box<KeyGhost>>,
}

impl LazyGhost {
    #[inline]
    fn get(&self) -> &KeyGhost {
        self.ghost.get_or_init(|| Box::new(self.first.take().map_or_else(KeyGhost::default, KeyGhost::of)))
    }
}

/// All keys.
#[derive(Default)]
pub(super) struct Ghost {
    keys: Vec<LazyGhost>,
}

impl Ghost {
    /// With room for so many keys.
    pub fn new(keys: usize) -> Ghost {
        Ghost { keys: (0..keys).map(|_| LazyGhost::default()).collect() }
    }

    pub fn key(&self, key: KeyId) -> Option<&KeyGhost> {
        self.keys.get(key.index()).map(LazyGhost::get)
    }

    #[inline(always)]
    pub fn key_mut(&mut self, key: KeyId) -> &mut KeyGhost {
        let known = entry_of(&mut self.keys, key.index());
        known.get();
        known.ghost.get_mut().expect("it has just begun")
    }

    #[inline]
    pub fn prefetch(&self, key: KeyId) {
        if let Some(ghost) = self.touched(key) {
            prefetch(ghost);
        }
    }

    /// Prefetches in three stages, one for each of the last three keys.
    #[inline]
    pub fn look_ahead(&self, [for_entry, for_ghost, for_requests]: [KeyId; 3]) {
        prefetch_entry(&self.keys, for_entry.index());
        self.prefetch(for_ghost);
        if let Some(ghost) = self.touched(for_requests) {
            ghost.requests.prefetch();
        }
    }

    /// The notes about a version of a key.
    pub fn find(&self, key: KeyId, version: &Version) -> Option<&Write> {
        self.key(key)?.find(version)
    }

    /// Whether a version of a key is another, or newer by its clock or in truth.
    pub fn stands_for(&self, key: KeyId, held: &Version, version: &Version, scheme: Scheme) -> bool {
        covers(held, version, scheme) || self.key(key).is_some_and(|ghost| ghost.is_in(slice::from_ref(held), version))
    }

    /// A key that anything has happened to.
    pub fn touched(&self, key: KeyId) -> Option<&KeyGhost> {
        self.keys.get(key.index())?.ghost.get().map(Box::as_ref)
    }

    /// Keys that anything has happened to.
    pub fn all_touched(&self) -> impl Iterator<Item = (KeyId, &KeyGhost)> {
        let keys = self.keys.iter().enumerate();
        keys.filter_map(|(key, known)| Some((KeyId(key as u32), known.ghost.get()?.as_ref())))
    }

    /// What a key holds before the run begins; as good as acknowledged.
    pub fn first_value(&mut self, key: KeyId, version: &Version) {
        entry_of(&mut self.keys, key.index()).first.set(Some(version.clone()));
    }

    /// A coordinator has made a version. `stored` is what replicas hold of the key.
    pub fn made<'a>(
        &mut self,
        key: KeyId,
        made: &Made<'a>,
        stored: impl Iterator<Item = &'a Version>,
        scheme: Scheme,
    ) -> Flaws {
        let ghost = self.key_mut(key);
        ghost.sweep();
        let version = made.version;
        let mut past = Past::default();
        for write in made.context.iter().filter_map(|version| ghost.find(version)) {
            past.merge(&write.past);
            past.add(write.put);
            past.add(write.event);
        }
        let request = ghost.requests.find(made.op);
        let mut context = None;
        if let Some(replaces) = request.and_then(|request| request.replaces.as_deref())
            && !replaces.runs().is_empty()
        {
            context = Some(Box::new(past.clone()));
            past.merge(replaces);
        }
        let last = made.last.and_then(|last| ghost.find(last));
        if last.is_none_or(|last| !past.has(last.event)) {
            ghost.chains += 1;
        }
        // Another coordinator may have made a version of the same put, even one that its client has long heard of.
        let (earlier, fate) = match request {
            Some(Request { put, fate: fate @ Fate::Acked(_), .. }) => (*put, *fate),
            Some(Request { put, .. }) => (*put, made.fate),
            None => (None, made.fate),
        };
        let put = earlier.unwrap_or_else(|| {
            let recreates = !ghost.deletes.is_empty() || made.context.iter().any(Version::is_tombstone);
            ghost.new_event(Put { recreates, first: Some((version.dot(), made.op.session())), ..Put::default() })
        });
        if let Some(request) = ghost.requests.find_mut(made.op) {
            request.put = Some(put);
        }
        let event = ghost.new_event(Put::default());
        let mut rare: Option<Box<Rare>> = None;
        for (which, versions) in made.before.iter().enumerate() {
            for unseen in versions.iter().filter(|version| !ghost.is_among(&past, version)) {
                rare.get_or_insert_default().before[which].push(unseen.copy());
            }
        }
        let (op, began, place) = (Some(made.op), made.began, made.place);
        let write = Write { past, context, rare, fate, op, began, place, ..acked_note(version, event, put) };
        ghost.notes.add(version, write);
        let mut flaws = Flaws { reused_dot: ghost.take_dot(version.dot()), ..Flaws::default() };
        if !matches!(scheme, Scheme::LastWriteWins) {
            ghost.compare(version, made.context.iter().chain(stored), scheme, &mut flaws);
        }
        if fate == Fate::Open {
            ghost.open.push((made.op, version.clone()));
        }
        flaws
    }

    /// A client has heard that its write is done: it stands, and what it had seen does not any more.
    pub fn acked(&mut self, key: KeyId, version: &Version, now: SimTime) {
        let ghost = self.key_mut(key);
        let Some(write) = ghost.notes.find(version) else { return };
        ghost.puts[write.put as usize].acked = 1;
        if ghost.has_mishaps {
            // What it had seen lives on in it, and shares its fate.
            let mishaps = ghost.puts[write.put as usize].mishaps;
            mark(&mut ghost.puts, write, |_, put| put.mishaps = mishaps);
        }
        let is_replaced = |version: &Version| ghost.notes.find(version).is_none_or(|other| write.past.has(other.event));
        ghost.standing.retain(|standing| !is_replaced(standing));
        if !ghost.replaced.has(write.event) && !ghost.puts[write.put as usize].is_hidden() {
            ghost.standing.push(version.clone());
        }
        ghost.replaced.merge(&write.past);
        for past in [&mut ghost.done, &mut ghost.deleted].into_iter().take(1 + usize::from(version.is_tombstone())) {
            past.merge(&write.past);
            past.add(write.put);
            past.add(write.event);
        }
        if version.is_tombstone() {
            if ghost.deletes.len() == DELETES {
                ghost.deletes.remove(0);
            }
            ghost.deletes.push(Delete { put: write.put, past: write.past.clone(), at: now, undone: false });
        }
    }
}

impl KeyGhost {
    /// Compares the clock of a version that has just been made with those that it may meet.
    fn compare<'a>(
        &mut self,
        version: &Version,
        others: impl Iterator<Item = &'a Version>,
        scheme: Scheme,
        flaws: &mut Flaws,
    ) {
        let mut met: SmallVec<[Version; 8]> = SmallVec::new();
        let mut meets = |other: &Version| {
            if !met.iter().any(|earlier| earlier.same(other)) {
                met.push(other.clone());
            }
        };
        others.for_each(&mut meets);
        self.standing.iter().chain(self.open.iter().map(|(_, version)| version)).for_each(&mut meets);
        let past = self.find(version).map(|write| write.past.clone()).unwrap_or_default();
        for other in &met {
            let Some(write) = self.find_mut(other) else { continue };
            let is_seen = past.has(write.event);
            let was_seen = write.seen;
            write.seen |= is_seen;
            // Whatever comes after what a clock has hidden hides it too: that is the same mistake.
            if !is_seen && write.dominated {
                continue;
            }
            let order = order(version, other, scheme);
            let is_right = if is_seen { order == Order::After } else { order == Order::Concurrent };
            let is_hidden = !is_seen && order != Order::Concurrent;
            write.dominated |= is_hidden;
            flaws.dominated += u32::from(is_hidden && !was_seen);
            if !is_right && flaws.misordered.is_none() {
                flaws.misordered = Some(other.clone());
            }
            if !is_seen {
                for (newer, older) in [(version, other), (other, version)] {
                    if covers(newer, older, scheme) {
                        self.hides(newer, older, why_hidden(newer, older, scheme));
                    }
                }
            }
        }
    }
}

/// The note of a version that was acknowledged before the run began.
fn acked_note(version: &Version, event: Event, put: Event) -> Write {
    Write {
        event,
        put,
        past: Past::default(),
        context: None,
        op: None,
        attempt: (version.write().0 >> 54 & 0xff) as u16,
        began: SimTime::ZERO,
        place: (0, GroupId(0)),
        profile: None,
        fate: Fate::Acked(SimTime::ZERO),
        seen: false,
        dominated: false,
        appeared: false,
        out_of_order: [false; 2],
        stored_by: SmallVec::new(),
        fewest_copies: None,
        rare: None,
    }
}
