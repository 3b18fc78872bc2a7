//! How many real keys each key of a sampled run stands for (`docs/methods/drills.md`).

use super::ids::KeyId;

/// Consecutive simulated keys that stand for equally many real keys of about equal popularity.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
#[non_exhaustive]
pub struct Stratum {
    /// The id of the first key.
    pub first: u32,
    /// The number of simulated keys.
    pub count: u32,
    /// The real keys that each stands for.
    pub weight: u64,
    /// Whether these are the real keys of their names, which keep their places on the ring.
    pub is_real: bool,
    /// The operations per second on one real key.
    pub operation_rate: f64,
    /// The writes among them.
    pub write_rate: f64,
}

/// The weights of all keys of a run. Without a sample each is 1.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct KeyWeights {
    /// In the order of their ids, from 0 and without gaps.
    pub strata: Vec<Stratum>,
    /// The weight of an operation, and so of a key that an operation creates.
    pub default_weight: u64,
}

impl Default for KeyWeights {
    fn default() -> KeyWeights {
        KeyWeights { strata: Vec::new(), default_weight: 1 }
    }
}

impl KeyWeights {
    #[inline]
    pub fn weight(&self, key: KeyId) -> u64 {
        if self.strata.is_empty() { self.default_weight } else { self.look_up(key) }
    }

    #[cold]
    fn look_up(&self, key: KeyId) -> u64 {
        let at = self.strata.partition_point(|stratum| stratum.first + stratum.count <= key.0);
        self.strata.get(at).map_or(self.default_weight, |stratum| stratum.weight)
    }

    /// The real keys that all `key_count` keys of the run stand for.
    pub fn total(&self, key_count: u32) -> u64 {
        let others = key_count - self.strata.last().map_or(0, |last| last.first + last.count);
        let in_strata: u64 = self.strata.iter().map(|stratum| u64::from(stratum.count) * stratum.weight).sum();
        in_strata + u64::from(others) * self.default_weight
    }
}
