//! Batches of hints (Dynamo §4.6) and of ranges that move (Dynamo §4.9). Once a batch is acknowledged, its sender
//! deletes its copies: only those that the batch carried, and only because an owner has them.
//!
//! The judge compares a deletion with the last batch that was sent.

use smallvec::SmallVec;

use super::Judge;
use crate::check::properties::Property;
use crate::cluster::inspector::Inspector;
use crate::kernel::ids::{KeyId, NodeId};
use crate::kernel::map::Map;
use crate::store::merkle::entry_hash;
use crate::version::siblings::versions_hash;
use crate::version::{Dot, Version, WriteId};

/// The number of states remembered for each key that a node has handed over. A range is handed over again at each
/// membership change and after a late write, while its former owner may still delete the first state: an old hint can
/// bring it back.
const HASHES: usize = 32;

/// The identity of a hint. The version itself would stay in memory for as long as the judge remembers it.
type Hint = (KeyId, Dot, WriteId);

fn name_of(key: KeyId, version: &Version) -> Hint {
    (key, version.dot(), version.write())
}

/// The last batches. Their size grows with the nodes and the keys that move, not with the length of the run.
#[derive(Default)]
pub(super) struct SentBatches {
    /// The batch in flight, by stand-in and owner.
    hints: Map<(NodeId, NodeId), Vec<Hint>>,
    /// By node and key: hashes of the versions that owners were last sent or shown.
    handed_over: Map<(NodeId, KeyId), SmallVec<[u64; 4]>>,
}

impl SentBatches {
    pub fn record_hints_sent(&mut self, node: NodeId, owner: NodeId, hints: &[(KeyId, Version)]) {
        self.hints.insert((node, owner), hints.iter().map(|(key, version)| name_of(*key, version)).collect());
    }

    pub fn record_handover(&mut self, node: NodeId, keys: &[(KeyId, u64)]) {
        for &(key, hash) in keys {
            let hashes = self.handed_over.entry((node, key)).or_default();
            if hashes.contains(&hash) {
                continue;
            }
            if hashes.len() == HASHES {
                hashes.remove(0);
            }
            hashes.push(hash);
        }
    }

    fn has_handed_over(&self, node: NodeId, key: KeyId, hash: u64) -> bool {
        self.handed_over.get(&(node, key)).is_some_and(|hashes| hashes.contains(&hash))
    }
}

impl Judge<'_> {
    /// A stand-in has deleted a hint as delivered.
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
        let has = |node: NodeId| {
            let held = nodes.get(node).map_or(&[][..], |node| node.versions(key));
            held.iter().any(|held| self.truth.subsumes(key, held, version, self.scheme))
        };
        let owners = self.replicas.owners(key);
        let is_there = if owners.contains(&owner) && self.replicas.has_static_membership {
            has(owner)
        } else {
            // Rings differ while a change spreads: a former owner hands over the writes that it still receives.
            let segment = nodes.keys.segment(key);
            owners.iter().any(|&owner| has(owner))
                || nodes.iter().any(|node| node.answers_for(segment) && has(node.id()))
        };
        // A hint that was redirected to several owners went to them in several batches.
        let is_carried = redirected
            || self.batches.hints.get(&(node, owner)).is_some_and(|sent| sent.contains(&name_of(key, version)));
        if is_there && is_carried {
            return;
        }
        let node = self.node_name(node);
        let owner = self.node_name(owner);
        let key = self.key_name(key);
        let dot = self.dot_name(version.dot());
        let what = format!("{node} deleted its hint {dot} of {key} for {owner}");
        if !is_carried {
            let property = Property::BatchesDeleteWhatTheyCarried;
            self.violated(property, &[node, key, owner], || {
                format!("{what}, although it was not in the acknowledged batch")
            });
        }
        if !is_there {
            self.violated(Property::HintsReachOwners, &[node, key, owner], || {
                format!("{what} as delivered, but no owner has the write")
            });
        }
    }

    /// A node has deleted a key that moved: the new owners must have received exactly the versions that it held.
    pub(super) fn check_removal_was_transferred(&mut self, node: NodeId, key: KeyId) {
        let held = self.replicas.versions_at(key, node);
        // A version that returns after it was handed over is deleted again at once.
        let is_handed_over = self.batches.has_handed_over(node, key, entry_hash(key, versions_hash(held)));
        // Where tombstones expire, a key disappears with its last one.
        if self.tombstones_go || held.is_empty() || is_handed_over {
            return;
        }
        let dots: Vec<String> = held.iter().map(|version| self.dot_name(version.dot()).to_string()).collect();
        let node = self.node_name(node);
        let key = self.key_name(key);
        let dots = dots.join(", ");
        self.violated(Property::BatchesDeleteWhatTheyCarried, &[node, key], || {
            format!("{node} dropped [{dots}] of {key}, which differs from what it had transferred")
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_state_counts_as_handed_over_after_many_later_ones() {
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
