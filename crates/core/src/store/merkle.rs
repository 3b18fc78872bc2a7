//! Merkle trees over key ranges (Dynamo §4.7).
//!
//! A leaf hashes the versions of its keys, and a parent hashes its children. Two replicas whose roots are equal are in
//! sync. Otherwise they descend into the children that differ ([`differing_children`]), and at the leaves they find the
//! keys to repair ([`differing_keys`]).
//!
//! For speed, the hash of a tree node is the sum, mod 2^64, of the mixed hashes of the keys below it. So it depends
//! neither on the order of insertion nor on the split of a range, a write updates the root with one addition (see
//! `roots`), and inner hashes are computed only during an exchange. A sum can be forged, which does not matter in a
//! simulation.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use crate::kernel::ids::KeyId;
use crate::kernel::mutant::{self, Mutant};

/// A snapshot of the Merkle tree of a key range. Level 0 is the root, and level `depth` has the leaves.
#[derive(Clone, Debug)]
pub struct MerkleTree {
    depth: u32,
    /// All keys of the tree, sorted by leaf and then by key.
    entries: Vec<LeafEntry>,
    /// Prefix sums: element i is the sum of the hashes of the first i entries. The hash of any tree node is the
    /// difference of two elements.
    prefix_sums: Vec<u64>,
}

/// One key in a Merkle tree, with the index of its leaf and its hash.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct LeafEntry {
    pub leaf: u32,
    pub key: KeyId,
    /// The hash of the key with its versions, see [`entry_hash`].
    pub hash: u64,
}

impl MerkleTree {
    /// Builds a tree with 2^depth leaves from keys in any order.
    ///
    /// # Panics
    /// If `depth` is above 31 or a leaf is not below 2^depth.
    pub fn from_leaves(depth: u32, entries: impl IntoIterator<Item = LeafEntry>) -> MerkleTree {
        assert!(depth <= 31, "a tree has at most 2^31 leaves");
        let mut entries: Vec<LeafEntry> = entries.into_iter().collect();
        entries.sort_unstable();
        assert!(entries.last().is_none_or(|last| last.leaf < 1 << depth), "a leaf lies inside the tree");
        let mut prefix_sums = Vec::with_capacity(entries.len() + 1);
        let mut sum = 0u64;
        prefix_sums.push(sum);
        for entry in &entries {
            sum = sum.wrapping_add(entry.hash);
            prefix_sums.push(sum);
        }
        MerkleTree { depth, entries, prefix_sums }
    }

    /// Returns the root hash, which equals the hash that [`MerkleRoots`](super::MerkleRoots) keeps for the range.
    #[cfg(test)]
    pub fn root(&self) -> u64 {
        self.hash(0, 0)
    }

    /// Returns the hash of the `index`-th node at `level`, or 0 if its subtree has no keys.
    pub fn hash(&self, level: u32, index: u32) -> u64 {
        let range = self.entry_range(level, index);
        self.prefix_sums[range.end].wrapping_sub(self.prefix_sums[range.start])
    }

    /// Returns the hashes of the two children of a node.
    pub fn child_hashes(&self, level: u32, index: u32) -> [u64; 2] {
        [self.hash(level + 1, 2 * index), self.hash(level + 1, 2 * index + 1)]
    }

    /// Returns the two child hashes of each tree node in `indexes` at `level`. A replica sends them when these nodes
    /// differ from its peer's.
    pub fn collect_child_hashes(&self, level: u32, indexes: &[u32]) -> Vec<u64> {
        indexes.iter().flat_map(|&index| self.child_hashes(level, index)).collect()
    }

    /// Returns the keys of a leaf with their hashes, sorted by key.
    pub fn leaf_entries(&self, leaf: u32) -> &[LeafEntry] {
        &self.entries[self.entry_range(self.depth, leaf)]
    }

    fn entry_range(&self, level: u32, index: u32) -> std::ops::Range<usize> {
        assert!(level <= self.depth, "a level lies inside the tree");
        let shift = self.depth - level;
        let first = u64::from(index) << shift;
        let end = (u64::from(index) + 1) << shift;
        let start = self.entries.partition_point(|entry| u64::from(entry.leaf) < first);
        let len = self.entries[start..].partition_point(|entry| u64::from(entry.leaf) < end);
        start..start + len
    }
}

/// Descends one level in the comparison of two trees: returns the children of the nodes `indexes` at `level` whose
/// hashes differ. `theirs` has the other replica's child hashes, two for each node and in order. Each hash costs one
/// comparison.
///
/// # Panics
/// If `theirs` is not twice as long as `indexes`.
pub(crate) fn differing_children(mine: &MerkleTree, theirs: &[u64], level: u32, indexes: &[u32]) -> Vec<u32> {
    assert!(theirs.len() == 2 * indexes.len(), "every differing node has two children");
    let mut differing = Vec::new();
    for (&index, theirs) in indexes.iter().zip(theirs.as_chunks::<2>().0) {
        let mine = mine.child_hashes(level, index);
        for side in 0..2 {
            if mine[side] != theirs[side] {
                differing.push(2 * index + side as u32);
            }
        }
    }
    differing
}

/// How two replicas disagree about one key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum KeyDiff {
    /// Only the other replica has the key.
    MissingLocally(KeyId),
    /// Only this replica has the key.
    MissingRemotely(KeyId),
    /// Both replicas have the key, but with different versions.
    Mismatch(KeyId),
}

/// Returns the differences between the keys of a leaf at two replicas. All lists are sorted by key.
pub(crate) fn differing_keys(mine: &[LeafEntry], theirs: &[LeafEntry]) -> Vec<KeyDiff> {
    let mut differences = Vec::new();
    let mut i = 0;
    let mut j = 0;
    while i < mine.len() || j < theirs.len() {
        match (mine.get(i), theirs.get(j)) {
            (Some(x), Some(y)) if x.key == y.key => {
                if x.hash != y.hash {
                    differences.push(KeyDiff::Mismatch(x.key));
                }
                i += 1;
                j += 1;
            }
            (Some(x), y) if y.is_none_or(|y| x.key < y.key) => {
                differences.push(KeyDiff::MissingRemotely(x.key));
                i += 1;
            }
            (_, Some(y)) => {
                differences.push(KeyDiff::MissingLocally(y.key));
                j += 1;
            }
            (_, None) => unreachable!("one of the lists has a key left"),
        }
    }
    differences
}

/// Returns the index of the leaf for a key at `offset` within a range of `length` positions. The leaves split the range
/// into 2^depth equal parts. A length of 0 stands for the whole circle of 2^128 positions.
///
/// # Panics
/// If `depth` is above 31.
pub(crate) fn leaf_index(offset: u128, length: u128, depth: u32) -> u32 {
    assert!(depth <= 31, "a tree has at most 2^31 leaves");
    let leaf_width = match (length, depth) {
        (0, 0) => return 0,
        (0, _) => 1 << (128 - depth),
        _ => length.div_ceil(1 << depth),
    };
    ((offset / leaf_width) as u32).min((1 << depth) - 1)
}

/// Returns the hash that a key with its versions contributes to a Merkle tree. It is 0 if the key has no version.
pub(crate) fn entry_hash(key: KeyId, versions_hash: u64) -> u64 {
    if versions_hash == 0 {
        return 0;
    }
    let versions_hash = if mutant::is(Mutant::LEAF_IGNORES_VERSIONS) { 1 } else { versions_hash };
    // The finalizer of SplitMix64: without it, two keys that swap versions would not change the sum.
    let mut mixed = versions_hash ^ u64::from(key.0).wrapping_add(1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    mixed = (mixed ^ mixed >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ mixed >> 31
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::ids::SegmentId;
    use crate::kernel::rng::{Purpose, Stream};
    use crate::store::MerkleRoots;

    fn entry(leaf: u32, key: u32, hash: u64) -> LeafEntry {
        LeafEntry { leaf, key: KeyId(key), hash }
    }

    /// Walks two trees down from the root as two replicas would. Returns how many child hashes were compared
    /// and which leaves differ.
    fn compare(mine: &MerkleTree, theirs: &MerkleTree) -> (u64, Vec<u32>) {
        if mine.root() == theirs.root() {
            return (0, Vec::new());
        }
        let mut indexes = vec![0];
        let mut compared = 0;
        for level in 0..mine.depth {
            let hashes = theirs.collect_child_hashes(level, &indexes);
            compared += hashes.len() as u64;
            indexes = differing_children(mine, &hashes, level, &indexes);
        }
        (compared, indexes)
    }

    #[test]
    fn only_the_differing_keys_are_found() {
        let common = [entry(0, 1, 11), entry(2, 2, 22), entry(3, 3, 33)];
        let mine = MerkleTree::from_leaves(2, common.into_iter().chain([entry(2, 4, 44), entry(3, 6, 66)]));
        let theirs = MerkleTree::from_leaves(2, common.into_iter().chain([entry(2, 5, 55), entry(3, 6, 67)]));
        let (compared, leaves) = compare(&mine, &theirs);
        assert_eq!((compared, &leaves[..]), (4, &[2, 3][..]));
        let differences =
            leaves.iter().flat_map(|&leaf| differing_keys(mine.leaf_entries(leaf), theirs.leaf_entries(leaf)));
        let expected =
            [KeyDiff::MissingRemotely(KeyId(4)), KeyDiff::MissingLocally(KeyId(5)), KeyDiff::Mismatch(KeyId(6))];
        assert_eq!(differences.collect::<Vec<_>>(), expected);
    }

    // Test cases from Riak's hashtree tests.
    #[test]
    fn differing_keys_match_riak_cases() {
        let single = |key: u32, hash: u64| [entry(0, key, hash)];
        assert_eq!(differing_keys(&single(10, 42), &single(10, 52)), [KeyDiff::Mismatch(KeyId(10))]);
        let (missing, remote) = (KeyDiff::MissingLocally, KeyDiff::MissingRemotely);
        assert_eq!(differing_keys(&single(1, 1), &single(2, 2)), [remote(KeyId(1)), missing(KeyId(2))]);
        assert_eq!(differing_keys(&single(2, 2), &single(1, 1)), [missing(KeyId(1)), remote(KeyId(2))]);
        assert_eq!(differing_keys(&single(1, 1), &single(1, 1)), []);
        assert_eq!(differing_keys(&[], &single(1, 1)), [missing(KeyId(1))]);
    }

    #[test]
    fn incremental_roots_match_rebuilt_trees() {
        let mut roots = MerkleRoots::new();
        let mut rng = Stream::new(1, Purpose::Placement, 0);
        let mut hashes = vec![[0u64; 50]; 40];
        for _ in 0..5_000 {
            let (segment, key) = (rng.below(40) as usize, rng.below(50) as usize);
            let new = if rng.chance(0.2) { 0 } else { entry_hash(KeyId(key as u32), rng.bits() | 1) };
            roots.update(SegmentId(segment as u32), hashes[segment][key], new);
            hashes[segment][key] = new;
        }
        for (segment, keys) in hashes.iter().enumerate() {
            let present = keys.iter().enumerate().filter(|(_, hash)| **hash != 0);
            let entries = present.map(|(key, &hash)| entry(key as u32 % 16, key as u32, hash));
            let tree = MerkleTree::from_leaves(4, entries);
            assert_eq!(roots.root(SegmentId(segment as u32)), tree.root());
        }
        assert_eq!(roots.root(SegmentId(99)), 0);
    }

    #[test]
    fn inner_hashes_sum_children_and_root_is_depth_independent() {
        let mut rng = Stream::new(2, Purpose::Placement, 0);
        let entries: Vec<LeafEntry> = (0..500).map(|key| entry(rng.below(1 << 6) as u32, key, rng.bits())).collect();
        let tree = MerkleTree::from_leaves(6, entries.iter().copied());
        for level in 0..6 {
            for index in 0..1 << level {
                let [left, right] = tree.child_hashes(level, index);
                assert_eq!(tree.hash(level, index), left.wrapping_add(right));
            }
        }
        // As in Cassandra, two trees over the same keys have equal roots even if they split the range differently.
        let shallow = MerkleTree::from_leaves(2, entries.iter().rev().map(|&e| LeafEntry { leaf: e.leaf >> 4, ..e }));
        assert_eq!(shallow.root(), tree.root());
        assert_eq!(shallow.hash(2, 3), tree.hash(2, 3));
    }

    #[test]
    fn one_differing_leaf_of_65536_costs_32_comparisons_and_244_keys() {
        let empty = MerkleTree::from_leaves(16, []);
        for leaf in [0, 1, 40_000, 65_535] {
            let other = MerkleTree::from_leaves(16, [entry(leaf, 1, 77)]);
            assert_eq!(compare(&empty, &other), (32, vec![leaf]));
        }
        assert_eq!(compare(&empty, &empty.clone()), (0, vec![]), "equal trees compare their roots only");
        // With 16 million keys, the replicas exchange 32 hashes and the 244 keys of one leaf instead of all keys.
        let keys_per_leaf = 16e6 / f64::from(1u32 << 16);
        assert_eq!(keys_per_leaf, 244.140625);
        assert!((1.0 - (32.0 + 244.0) / 16e6 - 0.999_982_8_f64).abs() < 1e-7);
    }

    /// Returns the fraction of the range below one tree node of `level`: 2^-level, computed without the platform's math
    /// library.
    fn node_fraction(level: u32) -> f64 {
        1.0 / f64::from(1u32 << level)
    }

    /// Returns the probability that none of `d` random keys lies below a given tree node of `level`: (1 - 2^-level)^d.
    fn probability_subtree_empty(level: u32, d: u32) -> f64 {
        (0..d).fold(1.0, |product, _| product * (1.0 - node_fraction(level)))
    }

    #[test]
    fn comparisons_follow_the_closed_form() {
        // Each case has a number d of random differing keys, and the published means of comparisons and of differing
        // leaves at depth 16.
        let cases = [(1, 32.0, 1.0), (2, 60.0, 2.0), (10, 255.2, 10.0), (100, 1893.0, 99.9), (1_000, 12_318.0, 992.0)];
        let mut rng = Stream::new(3, Purpose::Placement, 0);
        for (d, comparisons, leaves) in cases {
            let exact: f64 = 2.0
                * (0..16).map(|level| (1.0 - probability_subtree_empty(level, d)) / node_fraction(level)).sum::<f64>();
            assert!((exact - comparisons).abs() < 0.5 + comparisons * 1e-4, "d = {d}: {exact}");
            let runs = if d > 100 { 30 } else { 300 };
            let (mut sum, mut squares, mut leaf_sum) = (0.0, 0.0, 0.0);
            for _ in 0..runs {
                let keys = (0..d).map(|key| entry(rng.below(1 << 16) as u32, key, rng.bits() | 1));
                let (compared, differing) =
                    compare(&MerkleTree::from_leaves(16, []), &MerkleTree::from_leaves(16, keys));
                sum += compared as f64;
                squares += (compared * compared) as f64;
                leaf_sum += differing.len() as f64;
            }
            let runs = f64::from(runs);
            let mean = sum / runs;
            let standard_error = ((squares / runs - mean * mean).max(0.0) / runs).sqrt();
            assert!(
                (mean - exact).abs() <= 4.5 * standard_error + 1e-9,
                "d = {d}: mean {mean} ± {standard_error}, not {exact}"
            );
            assert!((leaf_sum / runs - leaves).abs() < 0.1 + 0.005 * leaves, "d = {d}");
        }
    }

    #[test]
    fn visited_nodes_follow_the_closed_form() {
        for (depth, d, expected) in [(10, 1, 11.0), (10, 10, 77.66), (10, 100, 451.1), (15, 1, 16.0), (15, 100, 946.5)]
        {
            let exact: f64 =
                (0..=depth).map(|level| (1.0 - probability_subtree_empty(level, d)) / node_fraction(level)).sum();
            assert!((exact - expected).abs() < 0.06, "depth {depth}, d = {d}: {exact}");
        }
    }

    #[test]
    fn leaves_split_range_evenly() {
        assert_eq!([0, 24, 25, 50, 99].map(|offset| leaf_index(offset, 100, 2)), [0, 0, 1, 2, 3]);
        assert_eq!([0, 1, 2].map(|offset| leaf_index(offset, 3, 10)), [0, 1, 2], "shorter than the tree is wide");
        assert_eq!([0, u128::MAX / 2, u128::MAX].map(|offset| leaf_index(offset, 0, 16)), [0, 32_767, 65_535]);
        assert_eq!(leaf_index(u128::MAX, 0, 0), 0);
        assert_eq!(leaf_index((1 << 120) - 1, 1 << 120, 31), (1 << 31) - 1);
        let leaves: Vec<u32> = (0..1_000).map(|offset| leaf_index(offset, 1_000, 3)).collect();
        assert!(leaves.is_sorted() && leaves[999] == 7);
    }
}
