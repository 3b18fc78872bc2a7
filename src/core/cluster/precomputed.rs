//! What the runs of a campaign would each work out anew, though it depends on no seed: a third of a short run.
//!
//! Each part is kept with what it was computed from. A run uses the parts that fit its configuration and computes the
//! others, so its results are the same with any `Precomputed` or none.

use crate::kernel::ids::KeyId;
use crate::kernel::sampler::Samplers;
use crate::ring::HashKind;

use super::config::RunConfig;
use super::known_keys::KnownKeys;

/// The hashes of more keys are not kept: they would take memory that the estimate for a run does not know of.
const KEYS_MAX: u32 = 1 << 17;

/// Hashes of keys and tables of delays. The default has none.
#[derive(Debug, Default)]
pub struct Precomputed {
    hashes: Option<(HashKind, KnownKeys, Vec<u128>)>,
    pub(super) delays: Samplers,
}

impl Precomputed {
    /// For runs like this one.
    pub fn of(config: &RunConfig) -> Precomputed {
        let network = &config.network;
        let general = [&network.within_rack, &network.between_regions, &network.client].into_iter().flatten();
        Precomputed {
            hashes: (config.keys.count() <= KEYS_MAX)
                .then(|| (config.ring.hash, config.keys.clone(), config.precomputed.hashes(config))),
            delays: Samplers::of(general.chain([&network.within_region]).flat_map(|delay| delay.legs.iter())),
        }
    }

    /// The hash of the name of each key of a run.
    pub(super) fn hashes(&self, config: &RunConfig) -> Vec<u128> {
        if let Some((hash, keys, hashes)) = &self.hashes
            && *hash == config.ring.hash
            && *keys == config.keys
        {
            return hashes.clone();
        }
        let mut name = String::new();
        let hash = |key| {
            name.clear();
            config.keys.add_name(KeyId(key), &mut name);
            crate::ring::hash::position(config.ring.hash, name.as_bytes())
        };
        (0..config.keys.count()).map(hash).collect()
    }
}

/// Configurations that differ only in this make the same run.
impl PartialEq for Precomputed {
    fn eq(&self, _: &Precomputed) -> bool {
        true
    }
}
