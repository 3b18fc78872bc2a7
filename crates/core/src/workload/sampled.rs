//! Chooses keys in a sampled run: each operation samples a real key and uses the simulated key that represents it.

use super::config::KeyDistribution;
use super::keys::{KeyChooser, KeySelection};
use super::scrambled::ScrambledZipf;
use super::session::OperationRng;
use crate::kernel::ids::KeyId;
use crate::kernel::rng::Purpose;
use crate::kernel::weights::Stratum;

#[derive(Clone, Debug)]
pub(super) struct SampledKeys {
    real: RealKeys,
    /// Each stratum with the index of the first real key it represents.
    strata: Vec<(u64, Stratum)>,
}

#[derive(Clone, Debug)]
enum RealKeys {
    Random(KeyChooser),
    Scrambled(ScrambledZipf),
    /// A sequence, which also advances for operations that are not simulated.
    Sequence {
        count: u64,
        next: u64,
        stride: u64,
    },
}

impl SampledKeys {
    pub(super) fn new(real: &KeyDistribution, strata: &[Stratum], sample: u32) -> SampledKeys {
        let real = match *real {
            KeyDistribution::Sequential { count } => RealKeys::Sequence { count, next: 0, stride: sample.into() },
            KeyDistribution::ScrambledZipf { count, exponent } => {
                RealKeys::Scrambled(ScrambledZipf::new(count, exponent))
            }
            _ => RealKeys::Random(KeyChooser::new(real, KeyId(0))),
        };
        let with_starts = strata.iter().scan(0, |end, stratum| {
            let start = *end;
            *end += u64::from(stratum.count) * stratum.weight;
            Some((start, *stratum))
        });
        SampledKeys { real, strata: with_starts.collect() }
    }

    #[inline(never)]
    pub(super) fn pick(&mut self, rng: OperationRng, is_write: bool) -> KeySelection {
        let real = match &mut self.real {
            RealKeys::Random(keys) => match keys.pick(rng, is_write) {
                KeySelection::Existing(key) => u64::from(key.0),
                KeySelection::New => return KeySelection::New,
            },
            RealKeys::Scrambled(zipf) => zipf.sample_by_popularity(rng.bits(Purpose::Key, 0)),
            RealKeys::Sequence { count, next, stride } => {
                // Each pass begins at a random key. Otherwise all passes would skip the same keys.
                let key = if next < count { *next } else { rng.below(Purpose::Key, 0, *stride.min(count)) };
                *next = key + *stride;
                key
            }
        };
        let (start, stratum) = self.strata[self.strata.partition_point(|(start, _)| *start <= real) - 1];
        KeySelection::Existing(KeyId(stratum.first + ((real - start) / stratum.weight) as u32))
    }
}
