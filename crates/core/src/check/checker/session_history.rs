//! Tracks the versions each session has read and written per key, for checking session guarantees.

use super::entry_of;
use crate::kernel::ids::{KeyId, SessionId};
use crate::kernel::map::Map;
use crate::kernel::prefetch::prefetch_entry;
use crate::kernel::rng::derive;
use crate::version::{Siblings, Version};

/// The most entries per generation. At least this many recently used entries are retained, and at most twice as many.
const GENERATION_CAPACITY: usize = 7 << 12;

/// A logical clock: the number of operations started so far. Unlike simulated time, it also orders simultaneous events.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(super) struct Turn(pub u64);

/// One session's reads and writes of one key.
#[derive(Default)]
pub(super) struct KeyHistory {
    /// The latest write, whether or not it succeeded.
    pub last_write: Option<Version>,
    /// The latest acknowledged write.
    pub last_acked: Option<Version>,
    pub acked_at: Turn,
    pub last_read: Siblings,
    pub read_at: Turn,
    /// Versions that earlier reads returned but the last read missed, each with the turn at which its read ended. With
    /// `last_read`, this covers everything the session has read, up to [`MAX_MISSED`].
    #[expect(clippy::box_collection, reason = "nearly always absent, and the size of an entry matters")]
    pub missed: Option<Box<Vec<(Version, Turn)>>>,
}

/// Caps [`KeyHistory::missed`], which would otherwise grow without bound if the store loses writes.
const MAX_MISSED: usize = 16;

impl KeyHistory {
    /// Records previously read versions that a new read missed. Returns one that was read by `read_started_at`, since
    /// concurrent reads do not constrain the new one.
    #[cold]
    pub(super) fn record_missed(
        &mut self,
        read_started_at: Turn,
        is_missed: &dyn Fn(&Version) -> bool,
    ) -> Option<Version> {
        let mut missed = self.missed.take().unwrap_or_default();
        missed.extend(self.last_read.iter().map(|version| (version.clone(), self.read_at)));
        missed.retain(|(version, _)| is_missed(version));
        let violation =
            missed.iter().find(|(_, read_at)| *read_at <= read_started_at).map(|(version, _)| version.clone());
        missed.truncate(MAX_MISSED);
        self.missed = Some(missed).filter(|missed| !missed.is_empty());
        violation
    }
}

/// Selects a slot's low bits: the entry index plus one, or 0 if empty. The high bits hold the [`tag`].
const INDEX_MASK: u32 = (1 << 15) - 1;

const _: () = assert!(GENERATION_CAPACITY <= INDEX_MASK as usize);

fn hash((session, key): (SessionId, KeyId)) -> u64 {
    derive(session.0.into(), key.0.into())
}

/// The bits of a hash that a slot holds.
fn tag(hash: u64) -> u32 {
    (hash >> 32) as u32 & !INDEX_MASK
}

/// A map from `(session, key)` to [`KeyHistory`] with approximate LRU eviction. Generation 0 is current.
#[derive(Default)]
pub(super) struct HistoryCache {
    /// Stored in order of first use, so that entries of in-flight operations share cache lines.
    entries: [Vec<((SessionId, KeyId), KeyHistory)>; 2],
    /// A hash table with linear probing for each generation. They are interleaved, so that one cache line serves both.
    slots: Vec<[u32; 2]>,
    /// Index of each session's last used entry. An update looks up the same entry three times.
    last_used: Vec<u32>,
    /// Number of times the current generation has filled up. Every rotation but the first evicts a generation.
    pub rotations: u64,
    capacity: usize,
    /// Whether an evicted entry that has a write moves to `archive`.
    pub keeps_writes: bool,
    /// Whether an evicted entry that has read a version moves to `archive`.
    pub keeps_reads: bool,
    archive: Map<(SessionId, KeyId), KeyHistory>,
}

impl HistoryCache {
    pub(super) fn new(capacity: usize) -> HistoryCache {
        HistoryCache { capacity: capacity.min(GENERATION_CAPACITY), ..HistoryCache::default() }
    }

    #[inline(always)]
    pub(super) fn get_or_default(&mut self, session: SessionId, key: KeyId) -> &mut KeyHistory {
        let last_used = self.last_used.get(session.index()).map_or(0, |&index| index as usize);
        let current = &self.entries[0];
        let is_last_used =
            current.len() < self.capacity && current.get(last_used).is_some_and(|(id, _)| *id == (session, key));
        let index = if is_last_used { last_used } else { self.find_or_insert((session, key)) };
        &mut self.entries[0][index].1
    }

    /// Wraps `index` to the table size, a power of two.
    fn wrap(&self, index: usize) -> usize {
        index & self.slots.len().wrapping_sub(1)
    }

    /// Returns the entry's index in the current generation, promoting or creating it if needed.
    #[inline(never)]
    fn find_or_insert(&mut self, id: (SessionId, KeyId)) -> usize {
        if self.entries[0].len() >= self.capacity {
            self.rotations += 1;
            self.rotate();
        } else if 2 * self.entries[0].len() >= self.slots.len() {
            self.grow();
        }
        let index = self.probe(0, id).unwrap_or_else(|(slot, tag)| {
            let history = match self.probe(1, id) {
                Ok(index) => Some(std::mem::take(&mut self.entries[1][index].1)),
                Err(_) if self.archive.is_empty() => None,
                Err(_) => self.archive.remove(&id),
            };
            let current = &mut self.entries[0];
            current.push((id, history.unwrap_or_default()));
            prefetch_entry(current, current.len() + 1);
            self.slots[slot][0] = tag | current.len() as u32;
            current.len() - 1
        });
        *entry_of(&mut self.last_used, id.0.index()) = index as u32;
        index
    }

    /// Returns `Ok(index)` if `generation` contains the entry, or else `Err((slot, tag))` for inserting it.
    #[inline(always)]
    fn probe(&self, generation: usize, id: (SessionId, KeyId)) -> Result<usize, (usize, u32)> {
        let mut slot = self.wrap(hash(id) as usize);
        let tag = tag(hash(id));
        loop {
            let found = self.slots[slot][generation];
            let index = ((found & INDEX_MASK) as usize).checked_sub(1).ok_or((slot, tag))?;
            if found & !INDEX_MASK == tag && self.entries[generation][index].0 == id {
                return Ok(index);
            }
            slot = self.wrap(slot + 1);
        }
    }

    /// Rehashes only the current generation: the table reaches its final size before the first rotation.
    #[cold]
    fn grow(&mut self) {
        self.slots = vec![[0; 2]; (4 * self.slots.len()).max(256)];
        for (index, (id, _)) in self.entries[0].iter().enumerate() {
            let (slot, tag) = self.probe(0, *id).expect_err("an entry has one slot");
            self.slots[slot][0] = tag | (index as u32 + 1);
        }
    }

    #[cold]
    fn rotate(&mut self) {
        self.entries.swap(0, 1);
        let mut evicted = self.entries[0].drain(..);
        while let Some((id, history)) = evicted.next() {
            if self.keeps_writes && (history.last_write.is_some() || history.last_acked.is_some())
                || self.keeps_reads && (!history.last_read.is_empty() || history.missed.is_some())
            {
                self.archive.insert(id, history);
            }
            if let Some((_, upcoming)) = evicted.as_slice().get(8) {
                upcoming.last_write.iter().chain(upcoming.last_read.first()).for_each(Version::prefetch);
            }
        }
        drop(evicted);
        for slot in &mut self.slots {
            *slot = [0, slot[0]];
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keeps_active_entries_and_evicts_idle_ones() {
        let mut cache = HistoryCache::new(GENERATION_CAPACITY);
        let (busy, idle, other) = (SessionId(0), SessionId(1), SessionId(2));
        cache.get_or_default(idle, KeyId(0)).read_at = Turn(1);
        cache.get_or_default(busy, KeyId(0)).read_at = Turn(2);
        for key in 0..3 * GENERATION_CAPACITY as u32 {
            let new = cache.get_or_default(other, KeyId(key));
            assert_eq!(std::mem::replace(&mut new.read_at, Turn(3)), Turn(0));
            if key % 1_000 == 0 {
                assert_eq!(cache.get_or_default(busy, KeyId(0)).read_at, Turn(2));
            }
        }
        assert_eq!(cache.get_or_default(idle, KeyId(0)).read_at, Turn(0));
    }
}
