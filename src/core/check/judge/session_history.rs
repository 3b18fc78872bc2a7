//! What sessions know of keys: the versions that session guarantees bind their next operations to.

use super::entry_of;
use crate::kernel::ids::{KeyId, SessionId};
use crate::kernel::prefetch::prefetch_entry;
use crate::kernel::rng::derive;
use crate::version::{Siblings, Version};

/// At least so many keys of sessions are remembered, and at most twice as many; the longest unused are forgotten.
const KNOWN: usize = 7 << 12;

/// How many operations had begun in the run. Unlike times, turns also order what happens at one instant.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(super) struct Turn(pub u64);

/// What a session knows of a key.
#[derive(Default)]
pub(super) struct KeyHistory {
    /// Its last write, whatever became of it.
    pub last_write: Option<Version>,
    /// Its last acknowledged write.
    pub last_acked: Option<Version>,
    pub acked_at: Turn,
    pub last_read: Siblings,
    pub read_at: Turn,
    /// Versions of earlier reads that the last read did not show, each with the turn at which its read ended. With
    /// `last_read` they stand for all that the session has read.
    #[expect(clippy::box_collection, reason = "nearly always absent, and the size of an entry matters")]
    pub missed: Option<Box<Vec<(Version, Turn)>>>,
}

/// The most versions that [`KeyHistory::unseen`] keeps. A store that loses writes would otherwise make it grow for ever.
const UNSEEN_MAX: usize = 16;

impl KeyHistory {
    /// Remembers the versions of earlier reads that a new read misses. Returns one that had been read by `began`, the
    /// turn at which the new read began, since only those bind it.
    #[cold]
    pub fn record_missed(&mut self, began: Turn, is_missed: &dyn Fn(&Version) -> bool) -> Option<Version> {
        let mut unseen = self.missed.take().unwrap_or_default();
        unseen.extend(self.last_read.iter().map(|version| (version.clone(), self.read_at)));
        unseen.retain(|(version, _)| is_missed(version));
        let binding = unseen.iter().find(|(_, read_at)| *read_at <= began).map(|(version, _)| version.clone());
        unseen.truncate(UNSEEN_MAX);
        self.missed = Some(unseen).filter(|unseen| !unseen.is_empty());
        binding
    }

    /// Its versions, for prefetching. The acknowledged write is left out: it is nearly always the last one.
    #[inline(always)]
    pub fn versions(&self) -> impl Iterator<Item = &Version> {
        self.last_write.iter().chain(self.last_read.versions())
    }
}

/// The low bits of a slot are the index of an entry plus 1, and 0 if it is free; the others are from the entry's hash.
const INDEX: u32 = (1 << 15) - 1;

const _: () = assert!(KNOWN <= INDEX as usize);

pub(super) fn hash((session, key): (SessionId, KeyId)) -> u64 {
    derive(session.0.into(), key.0.into())
}

/// The bits of a hash that a slot holds.
fn tag(hash: u64) -> u32 {
    (hash >> 32) as u32 & !INDEX
}

/// What all sessions know, in two generations: the current one first.
#[derive(Default)]
pub(super) struct HistoryCache {
    /// In the order of their first use, so that those of operations in progress share cache lines.
    entries: [Vec<((SessionId, KeyId), KeyHistory)>; 2],
    /// A hash table with linear probing for each generation. They are interleaved, so that one prefetch serves both.
    slots: Vec<[u32; 2]>,
    /// By session: the index of the entry that it used last. An update asks three times.
    latest: Vec<u32>,
    /// How many generations have been full. Each but the first has displaced one.
    pub rotations: u64,
}

impl HistoryCache {
    #[inline(always)]
    pub fn get_or_default(&mut self, session: SessionId, key: KeyId) -> &mut KeyHistory {
        let latest = self.latest.get(session.index()).map_or(0, |&at| at as usize);
        let current = &self.entries[0];
        let is_latest = current.len() < KNOWN && current.get(latest).is_some_and(|(of, _)| *of == (session, key));
        let at = if is_latest { latest } else { self.find((session, key)) };
        &mut self.entries[0][at].1
    }

    /// Prefetches the slots for a hash.
    #[inline(always)]
    pub fn prefetch(&self, hash: u64) {
        prefetch_entry(&self.slots, self.slot(hash as usize));
    }

    /// The entry that a hash probably belongs to, for prefetching. Looks at its first slots only.
    #[inline(always)]
    pub fn likely_entry(&self, hash: u64) -> Option<&((SessionId, KeyId), KeyHistory)> {
        let slots = self.slots.get(self.slot(hash as usize))?;
        let generation = slots.iter().position(|slot| slot & !INDEX == tag(hash))?;
        self.entries[generation].get(((slots[generation] & INDEX) as usize).checked_sub(1)?)
    }

    /// The number of slots is a power of two.
    fn slot(&self, at: usize) -> usize {
        at & self.slots.len().wrapping_sub(1)
    }

    /// The index of an entry in the current generation, where it is added if need be.
    #[inline(never)]
    fn find(&mut self, of: (SessionId, KeyId)) -> usize {
        if self.entries[0].len() >= KNOWN {
            self.rotations += 1;
            self.forget_former();
        } else if 2 * self.entries[0].len() >= self.slots.len() {
            self.grow();
        }
        let at = self.search(0, of).unwrap_or_else(|(slot, tag)| {
            let known = self.search(1, of).map(|at| std::mem::take(&mut self.entries[1][at].1));
            let current = &mut self.entries[0];
            current.push((of, known.unwrap_or_default()));
            prefetch_entry(current, current.len() + 1);
            self.slots[slot][0] = tag | current.len() as u32;
            current.len() - 1
        });
        *entry_of(&mut self.latest, of.0.index()) = at as u32;
        at
    }

    /// The index of an entry in a generation, or else the free slot where it belongs and its bits for that.
    #[inline(always)]
    fn search(&self, generation: usize, of: (SessionId, KeyId)) -> Result<usize, (usize, u32)> {
        let mut slot = self.slot(hash(of) as usize);
        let tag = tag(hash(of));
        loop {
            let found = self.slots[slot][generation];
            let at = ((found & INDEX) as usize).checked_sub(1).ok_or((slot, tag))?;
            if found & !INDEX == tag && self.entries[generation][at].0 == of {
                return Ok(at);
            }
            slot = self.slot(slot + 1);
        }
    }

    /// Happens in the first generation only.
    #[cold]
    fn grow(&mut self) {
        self.slots = vec![[0; 2]; (4 * self.slots.len()).max(256)];
        for (at, (of, _)) in self.entries[0].iter().enumerate() {
            let (slot, tag) = self.search(0, *of).expect_err("an entry has one slot");
            self.slots[slot][0] = tag | (at as u32 + 1);
        }
    }

    #[cold]
    fn forget_former(&mut self) {
        self.entries.swap(0, 1);
        let mut left = self.entries[0].drain(..);
        while left.next().is_some() {
            if let Some((_, soon)) = left.as_slice().get(8) {
                soon.last_write.iter().chain(soon.last_read.first()).for_each(Version::prefetch);
            }
        }
        drop(left);
        for slot in &mut self.slots {
            *slot = [0, slot[0]];
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_used_is_remembered_and_the_longest_unused_is_forgotten() {
        let mut all = HistoryCache::default();
        let (busy, idle, other) = (SessionId(0), SessionId(1), SessionId(2));
        all.get_or_default(idle, KeyId(0)).read_at = Turn(1);
        all.get_or_default(busy, KeyId(0)).read_at = Turn(2);
        for key in 0..3 * KNOWN as u32 {
            let new = all.get_or_default(other, KeyId(key));
            assert_eq!(std::mem::replace(&mut new.read_at, Turn(3)), Turn(0));
            if key % 1_000 == 0 {
                assert_eq!(all.get_or_default(busy, KeyId(0)).read_at, Turn(2));
            }
        }
        assert_eq!(all.get_or_default(idle, KeyId(0)).read_at, Turn(0));
    }
}
