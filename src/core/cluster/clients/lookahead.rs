//! Prefetches the replicas of a key while its request is on its way: see [`crate::kernel::prefetch`].

use std::rc::Rc;

use crate::cluster::environment::Environment;
use crate::kernel::ids::KeyId;
use crate::kernel::prefetch::{KEYS_MIN, prefetch_entry};
use crate::ring::Placement;
use crate::version::Version;

pub(super) struct Lookahead {
    /// Of the last requests, newest first. A pointer can be followed only once it is loaded, so each new request takes the
    /// keys before it one pointer further.
    keys: [KeyId; 3],
    /// The initial placement. Most keys stay where they are when nodes join or leave.
    placement: Rc<Placement>,
}

impl Lookahead {
    /// `None` if the run has too few keys to gain anything.
    pub fn new(env: &mut Environment<'_>) -> Option<Lookahead> {
        let member = env.config.ring.initial_members.first().filter(|_| env.commons.keys.len() >= KEYS_MIN)?;
        Some(Lookahead { keys: [KeyId(0); 3], placement: env.placement_of(*member) })
    }

    /// An operation on this key begins.
    pub fn begins(&mut self, env: &Environment<'_>, key: KeyId) {
        let (directory, ring) = (&env.commons.keys, &self.placement.ring);
        let [for_list, for_slots, for_versions] = self.keys;
        self.keys = [key, for_list, for_slots];
        directory.prefetch(key);
        prefetch_entry(ring.list(directory.segment(for_list)), 0);
        let segment = directory.segment(for_slots);
        for owner in ring.replicas_of(segment, ring.replicas()) {
            let node = &env.nodes[owner.index()];
            node.table().prefetch(for_slots);
            if let Some(roots) = node.roots() {
                roots.prefetch(segment);
            }
        }
        let primary = ring.primary(directory.segment(for_versions));
        env.nodes[primary.index()].versions(for_versions).iter().for_each(Version::prefetch);
    }
}
