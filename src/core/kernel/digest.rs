//! The digest of a run: a running 128-bit hash of all events, with checkpoints that locate the first difference between
//! two runs.
//!
//! Words are collected in a block of 4 KiB; a full block is hashed (XXH3, 128 bits) together with the hash of all
//! blocks before it. The caller decides what is part of the digest.

use xxhash_rust::xxh3::{xxh3_128, xxh3_128_with_seed};

const CHAIN: usize = 16;
const RECORD: usize = 32;
const BLOCK: usize = 128 * RECORD;
const CHECKPOINTS_MAX: usize = 4096;

/// How a large causal context enters the digest. The run itself is the same either way.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub enum ContextHash {
    /// As one sum, which is kept up as the context grows.
    #[default]
    Summed,
    /// Like a small context, at a cost that is quadratic in the length of a run. Versions before 0.12.0 did so, and
    /// their digests can only be checked this way.
    DotByDot,
}

impl ContextHash {
    /// A context is large if it has more scattered dots than this.
    pub const LARGE: u64 = 1_000;
}

/// A running hash of records.
#[derive(Clone)]
pub struct Digest {
    /// The hash of all full blocks so far, then the block being filled.
    buffer: Box<[u8; CHAIN + BLOCK]>,
    records: u64,
    every: u64,
    next_checkpoint: u64,
    checkpoints: Vec<(u64, u128)>,
}

impl Digest {
    /// An empty digest with a checkpoint after every `checkpoint_every_events` records; 0 for none.
    pub fn new(checkpoint_every_events: u64) -> Digest {
        Digest {
            buffer: Box::new([0; CHAIN + BLOCK]),
            records: 0,
            every: checkpoint_every_events,
            next_checkpoint: if checkpoint_every_events == 0 { u64::MAX } else { checkpoint_every_events },
            checkpoints: Vec::new(),
        }
    }

    /// Adds a record: one event.
    #[inline(always)]
    pub fn record(&mut self, words: [u64; 4]) {
        let used = self.used();
        let room = &mut self.buffer[used..used + RECORD];
        for (place, word) in room.chunks_exact_mut(8).zip(words) {
            place.copy_from_slice(&word.to_le_bytes());
        }
        self.records += 1;
        if self.used() == CHAIN {
            self.close_block();
        }
        if self.records == self.next_checkpoint {
            self.leave_checkpoint();
        }
    }

    /// Makes the hash depend on a word that is no event.
    pub fn mix(&mut self, word: u64) {
        let chain = xxh3_128_with_seed(&self.buffer[..CHAIN], word);
        self.buffer[..CHAIN].copy_from_slice(&chain.to_le_bytes());
    }

    /// The number of records.
    pub fn records(&self) -> u64 {
        self.records
    }

    /// The hash of all records so far.
    pub fn finish(&self) -> u128 {
        xxh3_128_with_seed(&self.buffer[..self.used()], self.records)
    }

    /// (number of records, hash after them), in order, at equal distances. At most 4 096: beyond that every second one
    /// is dropped and the distance doubles.
    pub fn checkpoints(&self) -> &[(u64, u128)] {
        &self.checkpoints
    }

    /// How many bytes of the buffer are filled.
    #[inline(always)]
    fn used(&self) -> usize {
        CHAIN + (self.records % (BLOCK / RECORD) as u64) as usize * RECORD
    }

    #[inline(never)]
    fn close_block(&mut self) {
        let chain = xxh3_128(&self.buffer[..]);
        self.buffer[..CHAIN].copy_from_slice(&chain.to_le_bytes());
    }

    #[cold]
    fn leave_checkpoint(&mut self) {
        if self.checkpoints.len() == CHECKPOINTS_MAX {
            self.every = self.every.saturating_mul(2);
            let every = self.every;
            self.checkpoints.retain(|(records, _)| records % every == 0);
        }
        // After a doubling, this record may no longer be a checkpoint.
        if self.records.is_multiple_of(self.every) {
            self.checkpoints.push((self.records, self.finish()));
        }
        self.next_checkpoint = (self.records / self.every + 1).saturating_mul(self.every);
    }
}

impl std::fmt::Debug for Digest {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Digest({:032x} after {} records)", self.finish(), self.records)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(i: u64) -> [u64; 4] {
        [i * 1_000, i, i % 7, i ^ 0xff]
    }

    #[test]
    fn equal_records_give_equal_digests_and_any_change_shows() {
        let run = |changed: u64| {
            let mut digest = Digest::new(100);
            for i in 0..1_000 {
                digest.record(record(if i == changed { 5_000 } else { i }));
            }
            digest
        };
        let (plain, again, other) = (run(u64::MAX), run(u64::MAX), run(617));
        assert_eq!(plain.finish(), again.finish());
        assert_ne!(plain.finish(), other.finish());
        let parted = plain.checkpoints().iter().zip(other.checkpoints()).position(|(a, b)| a != b);
        assert_eq!(parted, Some(6), "record 617 is between the checkpoints at 600 and at 700");
        assert_eq!(plain.checkpoints()[6].0, 700);
    }

    #[test]
    fn asking_does_not_disturb() {
        let (mut asked, mut left_alone) = (Digest::new(0), Digest::new(0));
        for i in 0..500 {
            asked.record(record(i));
            asked.finish();
            left_alone.record(record(i));
        }
        assert_eq!(asked.finish(), left_alone.finish());
        assert_eq!(asked.checkpoints(), []);
    }

    #[test]
    fn checkpoints_are_thinned_and_stay_where_a_coarser_digest_has_them() {
        let (mut fine, mut coarse) = (Digest::new(1), Digest::new(4));
        for i in 0..10_000 {
            fine.record(record(i));
            coarse.record(record(i));
            assert!(fine.checkpoints().len() <= CHECKPOINTS_MAX);
        }
        assert_eq!(fine.checkpoints(), coarse.checkpoints());
        assert_eq!(fine.checkpoints().len(), 2_500);
    }

    /// A change here gives every run another name.
    #[test]
    fn digests_are_as_they_have_always_been() {
        let mut digest = Digest::new(100);
        assert_eq!(format!("{:032x}", digest.finish()), "e5189a9599e3f86205ea23ef06e28b2d");
        digest.record([1, 2, 3, 4]);
        assert_eq!(format!("{:032x}", digest.finish()), "d15d11ac166646f0409c6dfb2d5bca40");
        // Those of whole runs, which fill many blocks, are in `tests/golden/digests.txt`.
        assert_eq!(digest.records(), 1);
    }
}
