//! Key weights for sampled runs: the number of real keys that each simulated key represents (`docs/methods/drills.md`).

use super::ids::KeyId;

/// A range of simulated keys, each representing the same number of real keys of similar popularity.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
#[non_exhaustive]
pub struct Stratum {
    /// The id of the first key.
    pub first: u32,
    /// The number of simulated keys.
    pub count: u32,
    /// The number of real keys that each simulated key represents.
    pub weight: u64,
    /// Whether these are actual keys, which keep their names and ring positions.
    pub is_real: bool,
    /// The operations per second on one real key.
    pub operation_rate: f64,
    /// The writes per second on one real key.
    pub write_rate: f64,
}

/// The weights of a run's keys. Every weight is 1 in an unsampled run.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct KeyWeights {
    /// Sorted by key ID, contiguous from 0.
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
    pub(crate) fn weight(&self, key: KeyId) -> u64 {
        if self.strata.is_empty() { self.default_weight } else { self.stratum_weight(key) }
    }

    #[cold]
    fn stratum_weight(&self, key: KeyId) -> u64 {
        let index = self.strata.partition_point(|stratum| stratum.first + stratum.count <= key.0);
        self.strata.get(index).map_or(self.default_weight, |stratum| stratum.weight)
    }

    /// Returns the number of real keys represented by the run's `key_count` keys.
    pub(crate) fn total(&self, key_count: u32) -> u64 {
        let unstratified = key_count - self.strata.last().map_or(0, |last| last.first + last.count);
        let in_strata: u64 = self.strata.iter().map(|stratum| u64::from(stratum.count) * stratum.weight).sum();
        in_strata + u64::from(unstratified) * self.default_weight
    }
}
