//! A cache of the root hashes of a node's Merkle trees. It exists for speed: replicas can compare roots without
//! building a tree, and a write updates a root in constant time, because a root is a sum (see `merkle`).

use crate::kernel::ids::SegmentId;
use crate::kernel::prefetch::prefetch_entry;

/// The Merkle root hash of each ring segment at one node. After first use, every write keeps the roots up to date.
#[derive(Clone, Debug, Default)]
pub struct MerkleRoots {
    /// A hash table of (segment, root hash) pairs with linear probing. `None` is a free slot.
    slots: Vec<Option<(SegmentId, u64)>>,
    len: u32,
}

impl MerkleRoots {
    /// Creates the roots of a node that stores no keys, so every root hash is 0.
    pub fn new() -> MerkleRoots {
        MerkleRoots::default()
    }

    /// Updates the root hash of `segment` after the hash of one of its keys has changed from `old` to `new`.
    pub fn update(&mut self, segment: SegmentId, old: u64, new: u64) {
        if (u64::from(self.len) + 1) * 4 > self.slots.len() as u64 * 3 {
            self.grow();
        }
        let index = self.find_slot(segment);
        let (_, root) = self.slots[index].get_or_insert_with(|| {
            self.len += 1;
            (segment, 0)
        });
        *root = root.wrapping_add(new).wrapping_sub(old);
    }

    /// Returns the Merkle root hash of a segment, or 0 if the segment has no keys.
    #[inline]
    pub fn root(&self, segment: SegmentId) -> u64 {
        if self.slots.is_empty() {
            return 0;
        }
        self.slots[self.find_slot(segment)].map_or(0, |(_, root)| root)
    }

    /// Returns the segments for which a root hash is stored, in no particular order.
    pub fn segments(&self) -> impl Iterator<Item = SegmentId> {
        self.slots.iter().flatten().map(|(segment, _)| *segment)
    }

    #[inline]
    pub(crate) fn prefetch(&self, segment: SegmentId) {
        prefetch_entry(&self.slots, self.home_slot(segment));
    }

    fn home_slot(&self, segment: SegmentId) -> usize {
        let mixed = u64::from(segment.0).wrapping_add(1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        ((u128::from(mixed) * self.slots.len() as u128) >> 64) as usize
    }

    /// Returns the index of the slot that holds `segment`, or of the free slot where it would be inserted.
    fn find_slot(&self, segment: SegmentId) -> usize {
        let mut index = self.home_slot(segment);
        while self.slots[index].is_some_and(|(found, _)| found != segment) {
            index = (index + 1) & (self.slots.len() - 1);
        }
        index
    }

    fn grow(&mut self) {
        let slots = (self.slots.len() * 2).max(8);
        for (segment, root) in std::mem::replace(&mut self.slots, vec![None; slots]).into_iter().flatten() {
            let index = self.find_slot(segment);
            self.slots[index] = Some((segment, root));
        }
    }
}
