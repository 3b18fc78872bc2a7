//! A seeded random number generator for tests that generate scenarios.

use xxhash_rust::xxh3::xxh3_64_with_seed;

pub struct TestRng {
    seed: u64,
    counter: u64,
}

impl TestRng {
    pub fn new(seed: u64) -> TestRng {
        TestRng { seed, counter: 0 }
    }

    /// Returns a random number in `min..=max`.
    pub fn between(&mut self, min: u64, max: u64) -> u64 {
        self.counter += 1;
        min + xxh3_64_with_seed(&[self.seed, self.counter].map(u64::to_le_bytes).concat(), 0) % (max - min + 1)
    }

    pub fn pick<T: Clone>(&mut self, items: &[T]) -> T {
        items[self.between(0, items.len() as u64 - 1) as usize].clone()
    }
}
