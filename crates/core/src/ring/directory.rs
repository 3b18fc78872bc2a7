//! The positions of all keys on the circle, shared by all nodes.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use std::cell::OnceCell;

use crate::kernel::ids::{KeyId, SegmentId};
use crate::kernel::prefetch::prefetch_entry;
use crate::kernel::weights::KeyWeights;

use super::layout::Layout;

/// The ring position and segment of every key, stored so that each key is hashed only once.
#[derive(Debug, Default)]
pub struct Directory {
    segments: Vec<SegmentId>,
    positions: Vec<u128>,
    /// The keys of each segment, sorted by position and then by id. The index is built on first use, because many runs
    /// never need it.
    by_segment: OnceCell<Vec<Vec<KeyId>>>,
    pub(crate) weights: KeyWeights,
}

impl Directory {
    /// Creates a directory in which the key with id i lies at `positions[i]`.
    pub fn new(layout: &Layout, positions: Vec<u128>) -> Directory {
        let segments: Vec<SegmentId> = positions.iter().map(|&position| layout.segment_of(position)).collect();
        assert!(u32::try_from(segments.len()).is_ok(), "fewer than 2^32 keys");
        Directory { segments, positions, by_segment: OnceCell::new(), weights: KeyWeights::default() }
    }

    /// Registers a new key at a position of the ring, and returns the key's id.
    pub fn add(&mut self, layout: &Layout, position: u128) -> KeyId {
        let key = KeyId(u32::try_from(self.segments.len()).expect("fewer than 2^32 keys"));
        let segment = layout.segment_of(position);
        self.segments.push(segment);
        self.positions.push(position);
        if let Some(by_segment) = self.by_segment.get_mut() {
            let keys = segment_keys_mut(by_segment, segment);
            keys.insert(keys.partition_point(|&other| self.positions[other.index()] <= position), key);
        }
        key
    }

    /// Returns the segment that a key lies in.
    #[inline]
    pub fn segment(&self, key: KeyId) -> SegmentId {
        self.segments[key.index()]
    }

    #[inline]
    pub(crate) fn prefetch(&self, key: KeyId) {
        prefetch_entry(&self.segments, key.index());
    }

    /// Returns the key's position on the circle.
    pub fn position(&self, key: KeyId) -> u128 {
        self.positions[key.index()]
    }

    /// Returns the keys in a segment, ordered by position.
    pub fn keys_of(&self, segment: SegmentId) -> &[KeyId] {
        let by_segment = self.by_segment.get_or_init(|| {
            let mut lists = Vec::new();
            for (segment, key) in self.segments.iter().zip(0..) {
                segment_keys_mut(&mut lists, *segment).push(KeyId(key));
            }
            for keys in &mut lists {
                keys.sort_by_cached_key(|key| self.positions[key.index()]);
            }
            lists
        });
        by_segment.get(segment.index()).map_or(&[], Vec::as_slice)
    }

    /// Returns the number of keys.
    pub fn len(&self) -> u32 {
        self.segments.len() as u32
    }

    /// Returns whether the directory is empty.
    pub fn is_empty(&self) -> bool {
        self.segments.is_empty()
    }
}

fn segment_keys_mut(lists: &mut Vec<Vec<KeyId>>, segment: SegmentId) -> &mut Vec<KeyId> {
    lists.resize_with(lists.len().max(segment.index() + 1), Vec::new);
    &mut lists[segment.index()]
}
