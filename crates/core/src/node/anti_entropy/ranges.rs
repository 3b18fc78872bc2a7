//! The Merkle tree of each key range (Dynamo §4.7). A range consists of consecutive segments of the ring, and is
//! identified by its last segment.

use crate::kernel::ids::SegmentId;
use crate::node::Context;
use crate::ring::{Boundary, Directory, Layout, Ring};
use crate::store::merkle::{LeafEntry, MerkleTree, leaf_index};
use crate::store::{MerkleRoots, Table};

use super::message::RangeRoot;

/// The ring segments that make up a range. `range` is the last of these segments.
pub(super) fn range_segments(ring: &Ring, range: SegmentId) -> impl Iterator<Item = SegmentId> {
    let ends = ring.range_ends();
    let segment_count = ring.segments();
    let wrap = move |segment: u32| if segment < segment_count { segment } else { segment - segment_count };
    let previous = ends.partition_point(|&end| end < range).checked_sub(1).unwrap_or(ends.len() - 1);
    let first = wrap(ends[previous].0 + 1);
    (0..=wrap(range.0 + segment_count - first)).map(move |i| SegmentId(wrap(first + i)))
}

/// Visits the segments of a range. If every token of the run is in use, each range is one segment, which needs no
/// search.
#[inline(always)]
pub(super) fn for_each_segment(ring: &Ring, range: SegmentId, mut visit: impl FnMut(SegmentId)) {
    if range.0 > 0 && ring.range_ends().get(range.index()) == Some(&range) {
        visit(range);
    } else {
        range_segments(ring, range).for_each(visit);
    }
}

/// The Merkle root of a range. It is the sum of the roots of the range's segments, which every write keeps up to date.
#[inline(always)]
pub(super) fn range_root(roots: &MerkleRoots, ring: &Ring, range: SegmentId) -> RangeRoot {
    let mut result = RangeRoot { range, segments: 0, root: 0, is_full_repair: false };
    for_each_segment(ring, range, |segment| {
        result.segments += 1;
        result.root = result.root.wrapping_add(roots.root(segment));
    });
    result
}

/// The number of levels below the root of a Merkle tree.
pub(super) fn tree_depth(cx: &Context) -> u32 {
    cx.shared.config.anti_entropy.map_or(0, |config| u32::from(config.depth))
}

/// Builds the Merkle tree of a range from the current data. A real node stores the inner hashes; the simulator computes
/// them on demand.
pub(super) fn build_tree(cx: &Context, ring: &Ring, range: SegmentId) -> MerkleTree {
    merkle_tree(&cx.disk.table, &cx.shared.layout, &cx.shared.keys, ring, range, tree_depth(cx))
}

/// Builds the Merkle tree of a range from the data in `table`.
pub fn merkle_tree(
    table: &Table,
    layout: &Layout,
    keys: &Directory,
    ring: &Ring,
    range: SegmentId,
    depth: u32,
) -> MerkleTree {
    let first = range_segments(ring, range).next().expect("a range has at least one segment");
    let start = layout.segment_bounds(first).start;
    let end = layout.segment_bounds(range).end;
    // With placement by modulus a range is not contiguous, so its tree spans the whole hash space.
    let (start, length) =
        if layout.segment_bounds(range).start == end { (0, 0) } else { (start, end.wrapping_sub(start)) };
    let start = match layout.config().boundary {
        Boundary::AtOrAfter => start.wrapping_add(1),
        Boundary::After => start,
    };
    let mut entries = Vec::new();
    for segment in range_segments(ring, range) {
        for &key in keys.keys_of(segment) {
            let hash = table.hash(key);
            if hash != 0 {
                let leaf = leaf_index(keys.position(key).wrapping_sub(start), length, depth);
                entries.push(LeafEntry { leaf, key, hash });
            }
        }
    }
    MerkleTree::from_leaves(depth, entries)
}
