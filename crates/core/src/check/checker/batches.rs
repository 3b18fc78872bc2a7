//! Checks hint delivery (Dynamo §4.6) and range transfer (§4.9). After a batch is acknowledged, its sender may delete
//! only the copies that the batch carried, and only if an owner has them.
//!
//! A deleted hint is compared with the last batch sent, or with all hints sent if several batches travel at once. A
//! deleted key is compared with its most recent handovers.

use std::collections::BTreeMap;

use smallvec::SmallVec;

use super::Checker;
use crate::check::properties::Property;
use crate::cluster::inspector::Inspector;
use crate::kernel::ids::{KeyId, NodeId};
use crate::kernel::map::Map;
use crate::protocol::config::{Config, HintsInFlight};
use crate::store::merkle::entry_hash;
use crate::version::siblings::versions_hash;
use crate::version::{Dot, Version, WriteId};

/// Number of handed-over states remembered per node and key. A range is handed over again after each membership change
/// or late write, yet an old hint can restore the first state, which the former owner then deletes.
const MAX_HANDOVER_HASHES: usize = 32;

/// Identifies a hint without keeping its version alive.
type HintId = (KeyId, Dot, WriteId);

fn hint_id(key: KeyId, version: &Version) -> HintId {
    (key, version.dot(), version.write())
}

/// The most recent batches. Grows with the number of nodes, moved keys and resent hints.
#[derive(Default)]
pub(super) struct SentBatches {
    /// How often each hint in flight has been sent, by stand-in and owner.
    hints: Map<(NodeId, NodeId), BTreeMap<HintId, u32>>,
    /// Hashes of the version sets most recently sent or shown to owners, by node and key.
    handed_over: Map<(NodeId, KeyId), SmallVec<u64, 4>>,
}

impl SentBatches {
    /// Records a batch, which supersedes the previous one unless `config` sends pages.
    pub(super) fn record_hints_sent(
        &mut self,
        config: &Config,
        node: NodeId,
        owner: NodeId,
        hints: &[(KeyId, Version)],
    ) {
        let sent = self.hints.entry((node, owner)).or_default();
        if !matches!(config.hints_in_flight, HintsInFlight::Page { .. }) {
            sent.clear();
        }
        for (key, version) in hints {
            *sent.entry(hint_id(*key, version)).or_default() += 1;
        }
    }

    /// Forgets one sending of a hint. Returns false if there was none.
    fn take_sent_hint(&mut self, node: NodeId, owner: NodeId, hint: HintId) -> bool {
        let Some(sent) = self.hints.get_mut(&(node, owner)) else { return false };
        let Some(count) = sent.remove(&hint) else { return false };
        if count > 1 {
            sent.insert(hint, count - 1);
        }
        true
    }

    pub(super) fn record_handover(&mut self, node: NodeId, keys: &[(KeyId, u64)]) {
        for &(key, hash) in keys {
            let hashes = self.handed_over.entry((node, key)).or_default();
            if hashes.contains(&hash) {
                continue;
            }
            if hashes.len() == MAX_HANDOVER_HASHES {
                hashes.remove(0);
            }
            hashes.push(hash);
        }
    }

    fn has_handed_over(&self, node: NodeId, key: KeyId, hash: u64) -> bool {
        self.handed_over.get(&(node, key)).is_some_and(|hashes| hashes.contains(&hash))
    }
}

impl Checker<'_> {
    /// Checks a hint that a stand-in has deleted as delivered.
    pub(super) fn on_hint_delivered(
        &mut self,
        node: NodeId,
        owner: NodeId,
        (key, version, redirected): (KeyId, &Version, bool),
        nodes: Inspector<'_>,
    ) {
        if self.hints_may_count() {
            self.truth.key_mut(key).record_hint_holder(node, version, self.scheme);
        }
        let has_version = |node: NodeId| {
            let stored = nodes.get(node).map_or(&[][..], |node| node.versions(key));
            stored.iter().any(|copy| self.truth.may_have_replaced(key, copy, version, self.scheme))
        };
        let owners = self.replicas.owners(key);
        let owner_has_version = if owners.contains(&owner) && self.replicas.has_static_membership {
            has_version(owner)
        } else {
            // Rings differ while a change propagates, and a former owner hands over any writes it still receives.
            let segment = nodes.keys.segment(key);
            // Cassandra's former owner does so by storing hints.
            let mut readdressed = nodes.get(owner).into_iter().flat_map(|owner| owner.hints().of_key(key));
            owners.iter().any(|&owner| has_version(owner))
                || self.config.node.membership.rules.supervises_changes()
                    && readdressed.any(|copy| self.truth.may_have_replaced(key, copy, version, self.scheme))
                || nodes.iter().any(|node| node.answers_for(segment) && has_version(node.id()))
        };
        if !owner_has_version && version.is_tombstone() && self.deletes_are_forgotten {
            // An owner that has nothing to remove discards an expired tombstone on arrival, without an event.
            self.truth.key_mut(key).on_tombstone_dropped(version, &self.memo);
        }
        // A hint redirected to several owners was sent in several batches.
        let was_in_batch = redirected || self.batches.take_sent_hint(node, owner, hint_id(key, version));
        if owner_has_version && was_in_batch {
            return;
        }
        let node = self.node_name(node);
        let owner = self.node_name(owner);
        let key = self.key_name(key);
        let dot = self.dot_name(version.dot());
        let prefix = format!("{node} deleted its hint for {owner} (write {dot} of {key})");
        if !was_in_batch {
            let property = Property::BatchesDeleteWhatTheyCarried;
            self.violated(property, &[node, key, owner], || {
                format!("{prefix}, although the hint was not in the acknowledged batch")
            });
        }
        if !owner_has_version {
            self.violated(Property::HintsReachOwners, &[node, key, owner], || {
                format!("{prefix} after delivery, but no owner has the write")
            });
        }
    }

    /// Checks that the new owners received exactly the versions of a moved key that `node` deleted.
    pub(super) fn check_removal_was_transferred(&mut self, node: NodeId, key: KeyId) {
        let stored = self.replicas.versions_at(key, node);
        // A version that reappears after its handover is deleted again immediately.
        let is_handed_over = self.batches.has_handed_over(node, key, entry_hash(key, versions_hash(stored)));
        // If tombstones expire, a key disappears with its last tombstone.
        if self.deletes_are_forgotten || stored.is_empty() || is_handed_over {
            return;
        }
        let dots: Vec<String> = stored.iter().map(|version| self.dot_name(version.dot()).to_string()).collect();
        let node = self.node_name(node);
        let key = self.key_name(key);
        let dots = dots.join(", ");
        self.violated(Property::BatchesDeleteWhatTheyCarried, &[node, key], || {
            format!("{node} deleted versions [{dots}] of {key}, which differ from the versions it transferred")
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn handover_is_remembered_after_later_handovers() {
        let (node, key) = (NodeId(1), KeyId(7));
        let mut batches = SentBatches::default();
        for hash in 1..=12 {
            batches.record_handover(node, &[(key, hash)]);
        }
        assert!(batches.has_handed_over(node, key, 1));
        assert!(!batches.has_handed_over(node, key, 13));
        assert!(!batches.has_handed_over(NodeId(2), key, 1));
    }
}
