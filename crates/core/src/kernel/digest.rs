//! The digest of a run: a running 128-bit hash of all events, with checkpoints that locate the first difference between
//! two runs.
//!
//! Records are buffered in 4 KiB blocks. Each full block is hashed (XXH3-128) together with the hash of the preceding
//! blocks. The caller decides what to record.

use xxhash_rust::xxh3::{xxh3_128, xxh3_128_with_seed};

const CHAIN_BYTES: usize = 16;
const RECORD_BYTES: usize = 32;
const BLOCK_BYTES: usize = 128 * RECORD_BYTES;
const MAX_CHECKPOINTS: usize = 4096;

/// How a large causal context is hashed into the digest. Does not affect the simulation.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum ContextHash {
    /// As a single sum, updated incrementally as the context grows.
    #[default]
    Summed,
    /// Dot by dot, like a small context, at a cost quadratic in the run length. Required to verify digests from
    /// versions before 0.12.0.
    DotByDot,
}

impl ContextHash {
    /// A context is large if it has more scattered dots than this.
    pub(crate) const LARGE: u64 = 1_000;
}

/// A running hash of records.
#[derive(Clone)]
pub struct Digest {
    /// The hash of all full blocks so far, then the block being filled.
    buffer: Box<[u8; CHAIN_BYTES + BLOCK_BYTES]>,
    records: u64,
    interval: u64,
    next_checkpoint: u64,
    checkpoints: Vec<(u64, u128)>,
}

impl Digest {
    /// Creates a digest with a checkpoint every `checkpoint_every_events` records; 0 disables checkpoints.
    pub fn new(checkpoint_every_events: u64) -> Digest {
        Digest {
            buffer: Box::new([0; CHAIN_BYTES + BLOCK_BYTES]),
            records: 0,
            interval: checkpoint_every_events,
            next_checkpoint: if checkpoint_every_events == 0 { u64::MAX } else { checkpoint_every_events },
            checkpoints: Vec::new(),
        }
    }

    /// Appends the record of one event.
    #[inline(always)]
    pub fn record(&mut self, words: [u64; 4]) {
        let used = self.used();
        let slot = &mut self.buffer[used..used + RECORD_BYTES];
        for (bytes, word) in slot.as_chunks_mut().0.iter_mut().zip(words) {
            *bytes = word.to_le_bytes();
        }
        self.records += 1;
        if self.used() == CHAIN_BYTES {
            self.hash_block();
        }
        if self.records == self.next_checkpoint {
            self.add_checkpoint();
        }
    }

    /// Mixes `word` into the hash without counting it as a record.
    pub fn mix(&mut self, word: u64) {
        let chain = xxh3_128_with_seed(&self.buffer[..CHAIN_BYTES], word);
        self.buffer[..CHAIN_BYTES].copy_from_slice(&chain.to_le_bytes());
    }

    /// Returns the number of records.
    pub fn records(&self) -> u64 {
        self.records
    }

    /// Returns the hash of all records so far.
    pub fn finish(&self) -> u128 {
        xxh3_128_with_seed(&self.buffer[..self.used()], self.records)
    }

    /// Returns evenly spaced (record count, hash) pairs in order. Beyond 4,096 checkpoints, every second one is dropped
    /// and the interval doubles.
    pub(crate) fn checkpoints(&self) -> &[(u64, u128)] {
        &self.checkpoints
    }

    /// Returns the number of buffer bytes in use.
    #[inline(always)]
    fn used(&self) -> usize {
        CHAIN_BYTES + (self.records % (BLOCK_BYTES / RECORD_BYTES) as u64) as usize * RECORD_BYTES
    }

    #[inline(never)]
    fn hash_block(&mut self) {
        let chain = xxh3_128(&self.buffer[..]);
        self.buffer[..CHAIN_BYTES].copy_from_slice(&chain.to_le_bytes());
    }

    #[cold]
    fn add_checkpoint(&mut self) {
        if self.checkpoints.len() == MAX_CHECKPOINTS {
            self.interval = self.interval.saturating_mul(2);
            let interval = self.interval;
            self.checkpoints.retain(|(records, _)| records % interval == 0);
        }
        // After a doubling, this record may no longer be a checkpoint.
        if self.records.is_multiple_of(self.interval) {
            self.checkpoints.push((self.records, self.finish()));
        }
        self.next_checkpoint = (self.records / self.interval + 1).saturating_mul(self.interval);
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
    fn digest_is_deterministic_and_detects_changes() {
        let run = |changed: u64| {
            let mut digest = Digest::new(100);
            for i in 0..1_000 {
                digest.record(record(if i == changed { 5_000 } else { i }));
            }
            digest
        };
        let (original, repeated, other) = (run(u64::MAX), run(u64::MAX), run(617));
        assert_eq!(original.finish(), repeated.finish());
        assert_ne!(original.finish(), other.finish());
        let first_difference = original.checkpoints().iter().zip(other.checkpoints()).position(|(a, b)| a != b);
        assert_eq!(first_difference, Some(6), "record 617 is between the checkpoints at 600 and at 700");
        assert_eq!(original.checkpoints()[6].0, 700);
    }

    #[test]
    fn finish_does_not_change_state() {
        let (mut finished, mut untouched) = (Digest::new(0), Digest::new(0));
        for i in 0..500 {
            finished.record(record(i));
            finished.finish();
            untouched.record(record(i));
        }
        assert_eq!(finished.finish(), untouched.finish());
        assert_eq!(finished.checkpoints(), []);
    }

    #[test]
    fn thinned_checkpoints_match_coarser_interval() {
        let (mut fine, mut coarse) = (Digest::new(1), Digest::new(4));
        for i in 0..10_000 {
            fine.record(record(i));
            coarse.record(record(i));
            assert!(fine.checkpoints().len() <= MAX_CHECKPOINTS);
        }
        assert_eq!(fine.checkpoints(), coarse.checkpoints());
        assert_eq!(fine.checkpoints().len(), 2_500);
    }

    /// Changing these values changes the digest of every run.
    #[test]
    fn digests_match_golden_values() {
        let mut digest = Digest::new(100);
        assert_eq!(format!("{:032x}", digest.finish()), "e5189a9599e3f86205ea23ef06e28b2d");
        digest.record([1, 2, 3, 4]);
        assert_eq!(format!("{:032x}", digest.finish()), "d15d11ac166646f0409c6dfb2d5bca40");
        // Digests of complete runs, which span many blocks, are in `tests/golden/digests.txt`.
        assert_eq!(digest.records(), 1);
    }
}
