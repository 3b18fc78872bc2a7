//! The ranges that nodes compare: which each owns, and their Merkle trees.

use std::collections::VecDeque;
use std::rc::Rc;

use crate::kernel::ids::SegmentId;
use crate::node::Context;
use crate::ring::{Boundary, Placement, Ring};
use crate::store::merkle::{LeafEntry, Tree, leaf_of};

use super::message::RangeRoot;

/// Which ranges each node owns under the rings that are in use, worked out once for all nodes.
#[derive(Debug, Default)]
pub struct OwnedRanges {
    /// Newest last: the view that a ring follows from, and each node's ranges, ascending.
    known: VecDeque<(u128, Rc<Vec<Vec<SegmentId>>>)>,
}

impl OwnedRanges {
    /// Views for which the ranges are kept.
    const KNOWN_MAX: usize = 4;

    /// Each node's ranges under this placement.
    pub(super) fn of(&mut self, placement: &Placement, nodes: usize) -> Rc<Vec<Vec<SegmentId>>> {
        if let Some((_, owned)) = self.known.iter().find(|(view, _)| *view == placement.view) {
            return Rc::clone(owned);
        }
        let ring = &placement.ring;
        let mut owned = vec![Vec::new(); nodes];
        for &range in ring.range_ends() {
            for owner in ring.replicas_of(range, ring.replicas()) {
                owned[owner.index()].push(range);
            }
        }
        let owned = Rc::new(owned);
        if self.known.len() == Self::KNOWN_MAX {
            self.known.pop_front();
        }
        self.known.push_back((placement.view, Rc::clone(&owned)));
        owned
    }
}

/// Each node's ranges, as this node sees it.
pub(super) fn owned(cx: &mut Context, placement: &Placement) -> Rc<Vec<Vec<SegmentId>>> {
    let nodes = cx.commons.layout.config().nodes.len();
    cx.commons.owned.of(placement, nodes)
}

/// The segments of the range that ends with this one.
pub(super) fn segments_of(ring: &Ring, range: SegmentId) -> impl Iterator<Item = SegmentId> {
    let (ends, all) = (ring.range_ends(), ring.segments());
    let wrapped = move |segment: u32| if segment < all { segment } else { segment - all };
    let first = if ends.len() as u32 == all {
        // While no tokens lie idle, each range has one segment.
        range.0
    } else {
        let before = ends.partition_point(|&end| end < range).checked_sub(1).unwrap_or(ends.len() - 1);
        wrapped(ends[before].0 + 1)
    };
    (0..=wrapped(range.0 + all - first)).map(move |i| SegmentId(wrapped(first + i)))
}

/// The root of a range, kept up to date with every write.
pub(super) fn root_of(cx: &mut Context, ring: &Ring, range: SegmentId) -> RangeRoot {
    let mut found = RangeRoot { range, segments: 0, root: 0, is_ordered: false };
    let roots = cx.disk.roots(cx.commons);
    for segment in segments_of(ring, range) {
        found.segments += 1;
        found.root = found.root.wrapping_add(roots.root(segment));
    }
    found
}

/// Levels of the trees below the root.
pub(super) fn depth(cx: &Context) -> u32 {
    cx.commons.config.anti_entropy.map_or(0, |config| u32::from(config.depth))
}

/// The tree of a range as it is now. A real node keeps the inner hashes; here they are worked out when they are asked for.
pub(super) fn tree_of(cx: &Context, ring: &Ring, range: SegmentId) -> Tree {
    let depth = depth(cx);
    let first = segments_of(ring, range).next().expect("a range has a segment");
    let start = cx.commons.layout.segment_bounds(first).start;
    let end = cx.commons.layout.segment_bounds(range).end;
    // Residue classes (a ring by modulus) are no stretches: their keys lie all over the circle.
    let (start, length) =
        if cx.commons.layout.segment_bounds(range).start == end { (0, 0) } else { (start, end.wrapping_sub(start)) };
    let start = match cx.commons.layout.config().boundary {
        Boundary::AtOrAfter => start.wrapping_add(1),
        Boundary::After => start,
    };
    let mut entries = Vec::new();
    for segment in segments_of(ring, range) {
        for &key in cx.commons.keys.keys_of(segment) {
            let hash = cx.disk.table.hash(key);
            if hash != 0 {
                let leaf = leaf_of(cx.commons.keys.position(key).wrapping_sub(start), length, depth);
                entries.push(LeafEntry { leaf, key, hash });
            }
        }
    }
    Tree::from_leaves(depth, entries)
}
