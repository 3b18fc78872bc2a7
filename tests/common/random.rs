//! Seeded draws for tests that make up their scenarios.

use xxhash_rust::xxh3::xxh3_64_with_seed;

pub struct Dice {
    seed: u64,
    throws: u64,
}

impl Dice {
    pub fn new(seed: u64) -> Dice {
        Dice { seed, throws: 0 }
    }

    /// Both ends are included.
    pub fn between(&mut self, least: u64, most: u64) -> u64 {
        self.throws += 1;
        least + xxh3_64_with_seed(&[self.seed, self.throws].map(u64::to_le_bytes).concat(), 0) % (most - least + 1)
    }

    pub fn pick<T: Clone>(&mut self, all: &[T]) -> T {
        all[self.between(0, all.len() as u64 - 1) as usize].clone()
    }
}
