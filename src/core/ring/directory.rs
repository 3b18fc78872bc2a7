//! The positions of all keys on the circle, shared by all nodes.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use crate::kernel::ids::{KeyId, SegmentId};
use crate::kernel::prefetch::prefetch_entry;

use super::layout::Layout;

/// The positions and segments of all keys.
#[derive(Debug, Default)]
pub struct Directory {
    segments: Vec<SegmentId>,
    positions: Vec<u128>,
    /// Keys of each segment in the order of their positions, then of their numbers.
    by_segment: Vec<Vec<KeyId>>,
}

impl Directory {
    /// The keys at these positions, numbered in their order.
    pub fn new(layout: &Layout, positions: Vec<u128>) -> Directory {
        let segments: Vec<SegmentId> = positions.iter().map(|&position| layout.segment_of(position)).collect();
        let mut counts = vec![0; layout.segments() as usize];
        segments.iter().for_each(|segment| counts[segment.index()] += 1);
        let mut by_segment: Vec<Vec<KeyId>> = counts.into_iter().map(Vec::with_capacity).collect();
        let keys = (0..u32::try_from(segments.len()).expect("fewer than 2^32 keys")).map(KeyId);
        keys.zip(&segments).for_each(|(key, segment)| by_segment[segment.index()].push(key));
        by_segment.iter_mut().for_each(|keys| keys.sort_by_cached_key(|key| positions[key.index()]));
        Directory { segments, positions, by_segment }
    }

    /// Adds the next key at a position of the ring.
    pub fn add(&mut self, layout: &Layout, position: u128) -> KeyId {
        let key = KeyId(u32::try_from(self.segments.len()).expect("fewer than 2^32 keys"));
        let segment = layout.segment_of(position);
        self.segments.push(segment);
        self.positions.push(position);
        if self.by_segment.len() <= segment.index() {
            self.by_segment.resize_with(layout.segments() as usize, Vec::new);
        }
        let keys = &mut self.by_segment[segment.index()];
        let positions = &self.positions;
        let place = keys.partition_point(|&other| positions[other.index()] <= position);
        keys.insert(place, key);
        key
    }

    /// The segment that a key lies in.
    #[inline]
    pub fn segment(&self, key: KeyId) -> SegmentId {
        self.segments[key.index()]
    }

    #[inline]
    pub(crate) fn prefetch(&self, key: KeyId) {
        prefetch_entry(&self.segments, key.index());
    }

    /// The key's position on the circle.
    pub fn position(&self, key: KeyId) -> u128 {
        self.positions[key.index()]
    }

    /// The keys of a segment, in the order of their positions.
    pub fn keys_of(&self, segment: SegmentId) -> &[KeyId] {
        self.by_segment.get(segment.index()).map_or(&[], Vec::as_slice)
    }

    /// The number of keys.
    pub fn len(&self) -> u32 {
        self.segments.len() as u32
    }

    /// Whether no key is known.
    pub fn is_empty(&self) -> bool {
        self.segments.is_empty()
    }
}
