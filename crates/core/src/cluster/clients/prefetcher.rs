//! Loads the replicas' data for a key into the CPU cache while the request is in flight. This saves about 8 % of the
//! reference case; see [`crate::kernel::prefetch`].

use std::rc::Rc;

use crate::cluster::environment::Environment;
use crate::kernel::ids::KeyId;
use crate::kernel::prefetch::{PREFETCH_MIN_KEYS, prefetch_entry};
use crate::ring::Placement;
use crate::version::Version;

pub(super) struct KeyPrefetcher {
    /// The keys of the last three requests, newest first. A pointer can be followed only once it is in the cache, so
    /// each new request prefetches one more level of indirection for the earlier keys.
    keys: [KeyId; 3],
    /// The initial replica placement. It is good enough for prefetching, because most keys stay where they are when
    /// nodes join or leave.
    placement: Rc<Placement>,
}

impl KeyPrefetcher {
    /// Returns `None` if the run has too few keys to benefit from prefetching.
    pub(super) fn new(env: &mut Environment<'_>) -> Option<KeyPrefetcher> {
        let member = env.config.ring.initial_members.first()?;
        if env.shared.keys.len() < PREFETCH_MIN_KEYS {
            return None;
        }
        Some(KeyPrefetcher { keys: [KeyId(0); 3], placement: env.node_placement(*member) })
    }

    /// Starts prefetching for a new operation's key, and advances the prefetches of the previous keys.
    pub(super) fn on_operation_start(&mut self, env: &Environment<'_>, key: KeyId) {
        let directory = &env.shared.keys;
        let ring = &self.placement.ring;
        let [list_key, slots_key, versions_key] = self.keys;
        self.keys = [key, list_key, slots_key];
        directory.prefetch(key);
        prefetch_entry(ring.list(directory.segment(list_key)), 0);
        let segment = directory.segment(slots_key);
        for owner in ring.replicas_of(segment, ring.replicas()) {
            let node = &env.nodes[owner.index()];
            node.table().prefetch(slots_key);
            if let Some(roots) = node.roots() {
                roots.prefetch(segment);
            }
        }
        let primary = ring.primary(directory.segment(versions_key));
        env.nodes[primary.index()].versions(versions_key).iter().for_each(Version::prefetch);
    }
}
