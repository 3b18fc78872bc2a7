//! The snapshots of one node's Merkle trees in an exchange, and their comparison with the peer's hashes.

use std::collections::BTreeMap;

use crate::kernel::ids::SegmentId;
use crate::store::MerkleTree;
use crate::store::merkle::{self, KeyDiff};

use super::differences::Differences;
use super::message::{Branches, LeafKeys};

/// The tree nodes of one level that differ, for each range.
pub(super) type DifferingNodes = Vec<(SegmentId, Vec<u32>)>;

/// The Merkle trees of the differing ranges, as they were when the peer's hashes first arrived. A range has no tree if
/// the ring has changed or another exchange has claimed the range.
#[derive(Debug, Default)]
pub(super) struct Trees(pub BTreeMap<SegmentId, MerkleTree>);

impl Trees {
    /// Returns the child nodes whose hashes differ from the peer's, or `None` if the range has no tree.
    pub(super) fn differing_children(&self, level: u32, theirs: &Branches) -> Option<Vec<u32>> {
        let tree = self.0.get(&theirs.range)?;
        Some(merkle::differing_children(tree, &theirs.hashes, level, &theirs.nodes))
    }

    /// Collects the hashes of the children of the `differing` tree nodes.
    pub(super) fn branches(&self, level: u32, differing: DifferingNodes) -> Vec<Branches> {
        let to_branches = |(range, nodes): (SegmentId, Vec<u32>)| {
            let hashes = self.0[&range].collect_child_hashes(level, &nodes);
            Branches { range, nodes, hashes }
        };
        differing.into_iter().map(to_branches).collect()
    }

    /// Collects the key lists of the `differing` leaves.
    pub(super) fn into_leaves(self, differing: DifferingNodes) -> Vec<LeafKeys> {
        let mut leaves = Vec::new();
        for (range, nodes) in differing {
            let tree = &self.0[&range];
            for leaf in nodes {
                leaves.push(LeafKeys { range, leaf, entries: tree.leaf_entries(leaf).to_vec() });
            }
        }
        leaves
    }

    /// Compares the peer's key lists with this node's.
    pub(super) fn into_differences(self, leaves: &[LeafKeys]) -> Differences {
        let mut differences = Differences::default();
        for theirs in leaves {
            let Some(tree) = self.0.get(&theirs.range) else { continue };
            for difference in merkle::differing_keys(tree.leaf_entries(theirs.leaf), &theirs.entries) {
                match difference {
                    KeyDiff::MissingLocally(key) => differences.wanted.push(key),
                    // Hashes do not show which side has the newer versions. This node sends its own, and the peer sends
                    // back any versions that were not among them.
                    KeyDiff::MissingRemotely(key) | KeyDiff::Mismatch(key) => differences.to_send.push(key),
                }
            }
        }
        differences
    }
}
