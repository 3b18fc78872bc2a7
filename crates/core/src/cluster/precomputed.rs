//! A cache of seed-independent data, shared between runs. Computing this data takes a third of a short run's time.
//! Runs that share a seed can also share the initial ring.
//!
//! Each entry is stored with the inputs that it was computed from. A run uses the entries that match its configuration
//! and computes the others, so its results do not depend on the cache.

use crate::kernel::ids::KeyId;
use crate::kernel::sampler::SamplerCache;
use crate::kernel::time::Span;
use crate::node::members::steady_state::{SteadyGossip, mean_heartbeat_interval};
use crate::ring::{HashKind, Layout, Ring};

use super::config::RunConfig;
use super::known_keys::KnownKeys;

/// The maximum number of keys whose hashes are cached. A larger cache would use memory that a run's memory estimate
/// does not account for.
const MAX_CACHED_KEYS: u32 = 1 << 17;

/// Key hashes, sampling tables and heartbeat histories, computed once for many runs. The default is an empty cache.
#[derive(Debug, Default)]
pub struct Precomputed {
    hashes: Option<(HashKind, KnownKeys, Vec<u128>)>,
    pub(super) delays: SamplerCache,
    ring: Option<(Layout, Ring)>,
    heartbeat_interval: Option<(SteadyGossip, Span)>,
}

impl Precomputed {
    /// Computes the cache for runs that have the keys and network delays of `config`.
    pub fn of(config: &RunConfig) -> Precomputed {
        let network = &config.network;
        let optional_delays = [&network.within_rack, &network.between_regions, &network.client].into_iter().flatten();
        Precomputed {
            hashes: (config.keys.count() <= MAX_CACHED_KEYS)
                .then(|| (config.ring.hash, config.keys.clone(), config.precomputed.key_hashes(config))),
            delays: SamplerCache::from_dists(
                optional_delays.chain([&network.within_region]).flat_map(|delay| delay.legs.iter()),
            ),
            ring: None,
            heartbeat_interval: steady_gossip(config).map(|gossip| (gossip, mean_heartbeat_interval(gossip))),
        }
    }

    /// Adds the initial ring to the cache, for runs that also share the seed of `config`.
    pub fn with_ring(self, config: &RunConfig) -> Precomputed {
        let layout = config.layout();
        let ring = layout.initial_ring(&config.ring.initial_members);
        Precomputed { ring: Some((layout, ring)), ..self }
    }

    /// Returns the layout and initial ring for `config`, if they are cached.
    pub(super) fn ring(&self, config: &RunConfig) -> Option<&(Layout, Ring)> {
        self.ring.as_ref().filter(|(layout, _)| {
            layout.matches_config(&config.ring, &config.node.per_region, config.placement.as_ref())
        })
    }

    /// Returns the mean interval between gossiped heartbeats before the run, if it is cached for `config`.
    pub(super) fn heartbeat_interval(&self, config: &RunConfig) -> Option<Span> {
        self.heartbeat_interval.filter(|&(gossip, _)| Some(gossip) == steady_gossip(config)).map(|(_, mean)| mean)
    }

    /// Returns the hash of each key's name, from the cache if it matches `config`.
    pub(super) fn key_hashes(&self, config: &RunConfig) -> Vec<u128> {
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

fn steady_gossip(config: &RunConfig) -> Option<SteadyGossip> {
    SteadyGossip::of(&config.node, config.ring.initial_members.len())
}

/// All caches compare equal, because configurations that differ only in their cache produce the same run.
impl PartialEq for Precomputed {
    fn eq(&self, _: &Precomputed) -> bool {
        true
    }
}
