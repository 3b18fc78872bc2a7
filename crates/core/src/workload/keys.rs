//! Chooses the key of each operation.
//!
//! Holds the state shared by a group's sessions: the sequence position, the last written key and the created keys. All
//! randomness comes from the operation's [`OperationRng`].

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use crate::kernel::ids::KeyId;
use crate::kernel::rng::Purpose;

use super::config::KeyDistribution;
use super::mix::cumulative_thresholds;
use super::sampled::SampledKeys;
use super::scrambled::ScrambledZipf;
use super::session::OperationRng;
use super::zipf::Zipf;

/// The key of an operation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum KeySelection {
    Existing(KeyId),
    /// A new key, which the caller creates and reports to [`KeyChooser::on_key_created`].
    New,
}

/// A group's key generator.
#[derive(Clone, Debug)]
pub(crate) struct KeyChooser {
    first: KeyId,
    kind: Kind,
}

#[derive(Clone, Debug)]
enum Kind {
    Uniform { count: u64 },
    Zipf(Zipf),
    Sampled(Box<SampledKeys>),
    ScrambledZipf(ScrambledZipf),
    Latest { zipf: Zipf, count: u64, last_written: u64 },
    Hot { hot: u64, cold: u64, hot_threshold: Option<u64> },
    Sequential { count: u64, next: u64 },
    New { created: Vec<KeyId> },
    Only(Vec<KeyId>),
}

impl KeyChooser {
    /// Creates a chooser. If `choice` has a count, key i is `first + i`.
    ///
    /// # Panics
    /// If there are no keys, more keys are hot than exist, or a fraction or exponent is invalid.
    pub(crate) fn new(choice: &KeyDistribution, first: KeyId) -> KeyChooser {
        let count = match choice {
            KeyDistribution::Uniform { count }
            | KeyDistribution::Zipf { count, .. }
            | KeyDistribution::ScrambledZipf { count, .. }
            | KeyDistribution::Latest { count, .. }
            | KeyDistribution::Hot { count, .. }
            | KeyDistribution::Sequential { count } => *count,
            KeyDistribution::New | KeyDistribution::Sampled { .. } => 1,
            KeyDistribution::Only(keys) => keys.len() as u64,
        };
        assert!(count > 0, "a group must have at least one key");
        assert!(u64::from(first.0) + count <= 1 << 32, "key ids must be below 2^32");
        let kind = match choice {
            KeyDistribution::Uniform { count } => Kind::Uniform { count: *count },
            KeyDistribution::Zipf { count, exponent } => Kind::Zipf(Zipf::new(*count, *exponent)),
            KeyDistribution::Sampled { real, strata, sample } => {
                Kind::Sampled(Box::new(SampledKeys::new(real, strata, *sample)))
            }
            KeyDistribution::ScrambledZipf { count, exponent } => {
                Kind::ScrambledZipf(ScrambledZipf::new(*count, *exponent))
            }
            // Initially, as if all keys had been written in order.
            KeyDistribution::Latest { count, exponent } => {
                Kind::Latest { zipf: Zipf::new(*count, *exponent), count: *count, last_written: count - 1 }
            }
            KeyDistribution::Hot { count, hot, share } => {
                assert!(hot <= count, "hot key count {hot} exceeds key count {count}");
                assert!((0.0..=1.0).contains(share), "share must be between 0 and 1, got {share}");
                let share = match hot {
                    0 => 0.0,
                    hot if hot == count => 1.0,
                    _ => *share,
                };
                let thresholds = cumulative_thresholds([share, 1.0 - share].into_iter());
                let hot_threshold =
                    thresholds.first().filter(|threshold| threshold.0 == 0).map(|threshold| threshold.1);
                Kind::Hot { hot: *hot, cold: count - hot, hot_threshold }
            }
            KeyDistribution::Sequential { count } => Kind::Sequential { count: *count, next: 0 },
            KeyDistribution::New => Kind::New { created: Vec::new() },
            KeyDistribution::Only(keys) => Kind::Only(keys.clone()),
        };
        KeyChooser { first, kind }
    }

    /// Chooses an operation's key.
    ///
    /// With `latest`, writes cycle through the keys in order, and reads prefer recently written keys. With `new`, a
    /// write creates a key and a read uses an existing one; a read before the first write also creates a key.
    #[inline(always)]
    pub(crate) fn pick(&mut self, rng: OperationRng, is_write: bool) -> KeySelection {
        let bits = |draw_index| rng.bits(Purpose::Key, draw_index);
        let below = |draw_index, bound| rng.below(Purpose::Key, draw_index, bound);
        let index = match &mut self.kind {
            Kind::Uniform { count } => below(0, *count),
            Kind::Zipf(zipf) => zipf.sample(bits),
            Kind::Sampled(keys) => return keys.pick(rng, is_write),
            Kind::ScrambledZipf(zipf) => zipf.sample(bits(0)),
            Kind::Latest { count, last_written, .. } if is_write => {
                *last_written = (*last_written + 1) % *count;
                *last_written
            }
            Kind::Latest { zipf, count, last_written } => (*last_written + *count - zipf.sample(bits)) % *count,
            Kind::Hot { hot, cold, hot_threshold } => {
                if hot_threshold.is_some_and(|last| bits(0) <= last) {
                    below(1, *hot)
                } else {
                    *hot + below(1, *cold)
                }
            }
            Kind::Sequential { count, next } => {
                let index = *next;
                *next = (index + 1) % *count;
                index
            }
            Kind::New { created } => {
                if is_write || created.is_empty() {
                    return KeySelection::New;
                }
                return KeySelection::Existing(created[below(0, created.len() as u64) as usize]);
            }
            Kind::Only(keys) => return KeySelection::Existing(keys[below(0, keys.len() as u64) as usize]),
        };
        KeySelection::Existing(KeyId(self.first.0 + index as u32))
    }

    /// Registers the key created for a [`KeySelection::New`].
    pub(crate) fn on_key_created(&mut self, key: KeyId) {
        if let Kind::New { created } = &mut self.kind {
            created.push(key);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::ids::SessionId;
    use crate::kernel::rng::Keyed;

    const DRAWS: u32 = 100_000;

    fn rng(number: u32) -> OperationRng {
        OperationRng::new(Keyed::new(5), SessionId(2), number)
    }

    fn key(picked: KeySelection) -> u32 {
        match picked {
            KeySelection::Existing(key) => key.0,
            KeySelection::New => panic!("expected an existing key"),
        }
    }

    /// Returns the z-score of the chi-square statistic of reads against `probabilities`.
    fn chi_square_z(choice: &KeyDistribution, probabilities: &[f64]) -> f64 {
        let mut keys = KeyChooser::new(choice, KeyId(100));
        let mut counts = vec![0u32; probabilities.len()];
        for number in 0..DRAWS {
            counts[key(keys.pick(rng(number), false)) as usize - 100] += 1;
        }
        let terms = counts.iter().zip(probabilities).filter(|(_, p)| **p > 0.0).map(|(&count, p)| {
            let expected = f64::from(DRAWS) * p;
            (f64::from(count) - expected) * (f64::from(count) - expected) / expected
        });
        let zero_weight_unused = counts.iter().zip(probabilities).all(|(&count, &p)| p > 0.0 || count == 0);
        assert!(zero_weight_unused, "keys with probability 0 must never be picked: {counts:?}");
        let degrees_of_freedom = (probabilities.len() - 1) as f64;
        (terms.sum::<f64>() - degrees_of_freedom) / (2.0 * degrees_of_freedom).sqrt()
    }

    #[test]
    fn key_frequencies_match_each_distribution() {
        let uniform = KeyDistribution::Uniform { count: 50 };
        assert!(chi_square_z(&uniform, &[0.02; 50]).abs() < 4.5, "uniform: {}", chi_square_z(&uniform, &[0.02; 50]));
        let weights: Vec<f64> = (1..=20).map(|i| crate::kernel::math::pow(f64::from(i), -0.99)).collect();
        let total: f64 = weights.iter().sum();
        let mut shares: Vec<f64> = weights.iter().map(|weight| weight / total).collect();
        let zipf = KeyDistribution::Zipf { count: 20, exponent: 0.99 };
        assert!(chi_square_z(&zipf, &shares).abs() < 4.5, "zipf: {}", chi_square_z(&zipf, &shares));
        shares.reverse();
        let latest = KeyDistribution::Latest { count: 20, exponent: 0.99 };
        assert!(
            chi_square_z(&latest, &shares).abs() < 4.5,
            "latest counts back from the end: {}",
            chi_square_z(&latest, &shares)
        );
        let hot = KeyDistribution::Hot { count: 10, hot: 2, share: 0.8 };
        let shares = [[0.4; 2].as_slice(), &[0.025; 8]].concat();
        assert!(chi_square_z(&hot, &shares).abs() < 4.5, "hot: {}", chi_square_z(&hot, &shares));
    }

    #[test]
    fn hot_distribution_handles_extreme_counts_and_fractions() {
        for (hot, share, shares) in [
            (0, 0.9, vec![0.25; 4]),
            (4, 0.1, vec![0.25; 4]),
            (2, 0.0, vec![0.0, 0.0, 0.5, 0.5]),
            (2, 1.0, vec![0.5, 0.5, 0.0, 0.0]),
        ] {
            let choice = KeyDistribution::Hot { count: 4, hot, share };
            assert!(chi_square_z(&choice, &shares).abs() < 4.5, "{hot} hot keys with a share of {share}");
        }
    }

    #[test]
    fn latest_reads_prefer_recent_writes() {
        let mut keys = KeyChooser::new(&KeyDistribution::Latest { count: 100, exponent: 3.0 }, KeyId(0));
        let written: Vec<u32> = (0..40).map(|number| key(keys.pick(rng(number), true))).collect();
        assert_eq!(written, (0..40).collect::<Vec<_>>(), "writes wrap around to the first key");
        let reads: Vec<u32> = (40..1040).map(|number| key(keys.pick(rng(number), false))).collect();
        let newest = reads.iter().filter(|&&key| key == 39).count();
        assert!(newest > 750 && newest < 900, "1 / zeta(3) = 83 % of reads are for the key written last: {newest}");
        assert!(reads.iter().filter(|&&key| key == 38).count() > 60, "the previous key is the second most popular");
    }

    #[test]
    fn sequence_is_shared_by_reads_and_writes_and_wraps() {
        let mut keys = KeyChooser::new(&KeyDistribution::Sequential { count: 3 }, KeyId(7));
        let picked: Vec<u32> = (0..5).map(|number| key(keys.pick(rng(number), number % 2 == 0))).collect();
        assert_eq!(picked, [7, 8, 9, 7, 8]);
    }

    #[test]
    fn writes_create_new_keys_and_reads_reuse_them() {
        let mut keys = KeyChooser::new(&KeyDistribution::New, KeyId(0));
        assert_eq!(keys.pick(rng(0), false), KeySelection::New, "no key exists to read yet");
        assert_eq!(keys.pick(rng(1), true), KeySelection::New);
        keys.on_key_created(KeyId(31));
        keys.on_key_created(KeyId(57));
        assert_eq!(keys.pick(rng(2), true), KeySelection::New);
        let reads: Vec<u32> = (0..100).map(|number| key(keys.pick(rng(number), false))).collect();
        assert!(reads.iter().all(|key| [31, 57].contains(key)) && reads.contains(&31) && reads.contains(&57));
    }

    #[test]
    fn only_the_listed_keys_are_picked() {
        let mut keys = KeyChooser::new(&KeyDistribution::Only(vec![KeyId(4), KeyId(2)]), KeyId(90));
        let picked: Vec<u32> = (0..100).map(|number| key(keys.pick(rng(number), true))).collect();
        assert!(picked.iter().all(|key| [2, 4].contains(key)) && picked.contains(&2) && picked.contains(&4));
    }
}
