//! Tracks which ranges a node believes it owns, and which it has lost. A replica checks this for every write that it
//! receives.

use std::rc::Rc;

use crate::kernel::ids::{KeyId, NodeId, SegmentId};
use crate::kernel::time::Span;
use crate::node::Context;
use crate::node::outputs::BackgroundTimer;
use crate::node::transfer::leftovers::Leftovers;
use crate::protocol::config;
use crate::ring::{Placement, Ring, RingTransition, View};

/// How often a node reviews its unfinished transfers and leftovers.
const REVIEW_EVERY: Span = Span::from_secs(1);

/// A node's record of the ranges that it owns, and of lost ranges that it still has to hand over.
#[derive(Debug, Default)]
pub(crate) struct RangeOwnership {
    /// The ring that was in force when the node last checked its membership view.
    ring: Option<Rc<Ring>>,
    pub leftovers: Leftovers,
    /// Whether the timer for the next review of transfers is set.
    pub is_review_scheduled: bool,
}

impl RangeOwnership {
    /// Returns whether this node takes responsibility for writes to `segment`: it owns the segment by its current ring,
    /// or it still hands the segment's data over to the owners.
    #[inline]
    pub(crate) fn is_responsible_for(&self, me: NodeId, segment: SegmentId) -> bool {
        // A process that has just started has no ring yet, and will scan all its keys for leftovers when it gets one.
        self.ring.as_ref().is_none_or(|ring| ring.holds(me, segment)) || self.leftovers.segments.contains_key(&segment)
    }

    /// Returns whether this node knows a ring, and is not an owner of `segment` in that ring.
    pub(crate) fn is_owned_elsewhere(&self, me: NodeId, segment: SegmentId) -> bool {
        self.ring.as_ref().is_some_and(|ring| !ring.holds(me, segment))
    }
}

/// Adopts a new ring, and records as leftovers the segments that this node has lost, or holds without owning them.
pub(super) fn on_new_ring(cx: &mut Context, ring: &Rc<Ring>) {
    let before = match cx.memory.ranges.ring.replace(Rc::clone(ring)) {
        None if cx.disk.incarnation == 0 && cx.disk.view.contains(0) && cx.shared.changes.initial_count() > 0 => {
            let initial = View::below(cx.shared.changes.initial_count());
            Some(Rc::clone(&cx.shared.placement(&initial).ring))
        }
        known => known,
    };
    cx.disk.surplus_segments.retain(|&segment| !ring.holds(cx.id, segment));
    // If leftovers are never handed over, finding them is not worth the cost of hashing all keys.
    let hands_over = cx.shared.config.transfer.leftovers != config::LeftoverPolicy::Kept;
    let leftovers = &mut cx.memory.ranges.leftovers;
    match before {
        Some(before) if Rc::ptr_eq(&before, ring) => {}
        Some(before) => {
            let diff = cx.shared.differences.get_or_compute(cx.id, &cx.shared.layout, &before, ring);
            cx.stats.trees_rebuilt += u64::from(diff.trees_rebuilt);
            for segment in diff.lost {
                leftovers.add(segment, cx.now);
                cx.disk.former_segments.insert(segment);
            }
            for segment in diff.gained {
                leftovers.segments.remove(&segment);
            }
            // The node may hold data of a segment that it owns in neither ring. It was a pending replica until another
            // change took the segment away, or a coordinator with an older ring sent it a write.
            if hands_over {
                let roots = cx.disk.roots(cx.shared);
                let strays =
                    roots.segments().filter(|&segment| roots.root(segment) != 0 && !ring.holds(cx.id, segment));
                for segment in strays {
                    leftovers.add(segment, cx.now);
                }
            }
        }
        // After a crash the node does not know its previous ring, so it checks the ownership of every stored key.
        None => {
            for key in cx.disk.table.keys_sorted() {
                let segment = cx.shared.keys.segment(key);
                if !ring.holds(cx.id, segment) {
                    leftovers.add(segment, cx.now);
                }
            }
        }
    }
}

/// A ring whose data a node has announced that it has.
#[derive(Clone, Debug)]
pub(crate) struct ReadyRing {
    ring: Rc<Ring>,
    /// The membership changes that are in force in that ring, in ascending order.
    changes: Vec<u32>,
}

impl ReadyRing {
    /// Returns whether any of the changes is pending. Rival steps may put them into force in another order, even after
    /// some of them have been in force, and the announcement counts for each such step.
    fn may_come_into_force(&self, placement: &Placement) -> bool {
        placement.pending.iter().any(|change| self.changes.binary_search(change).is_ok())
    }
}

impl Context<'_> {
    /// Returns whether this node has given up the range of `key`. The node may have dropped its copy, so its reply must
    /// not count as an owner's.
    #[inline(always)]
    pub(crate) fn has_released_range(&mut self, key: KeyId) -> bool {
        !self.disk.former_segments.is_empty() && self.is_former_owner(self.shared.keys.segment(key))
    }

    #[inline(never)]
    fn is_former_owner(&mut self, segment: SegmentId) -> bool {
        // A copy that a lower N has left behind still serves the requests that were in flight.
        if !self.disk.former_segments.contains(&segment) || self.disk.surplus_segments.contains(&segment) {
            return false;
        }
        let placement = self.placement();
        !placement.ring.holds(self.id, segment) && !self.has_announced_ready(&placement, segment)
    }

    /// Records on disk that this node has received all ranges that it gains by `step`. Called just before the node
    /// announces that it is ready.
    pub(crate) fn persist_ready(&mut self, step: &RingTransition) {
        let placement = self.placement();
        for moved in step.moves.iter().filter(|moved| moved.gainers.contains(&self.id)) {
            self.disk.former_segments.insert(moved.segment);
            self.disk.dropped_segments.remove(&moved.segment);
        }
        self.disk.ready_rings.retain(|earlier| earlier.may_come_into_force(&placement));
        let mut changes = [&placement.in_force[..], &step.changes].concat();
        changes.sort_unstable();
        self.disk.ready_rings.extend(step.after.clone().map(|ring| ReadyRing { ring, changes }));
    }

    /// Returns whether this node has announced that it has `segment`, for a ring that it still sees as pending. Other
    /// nodes may already use that ring, even if this node has turned to another step.
    pub(super) fn has_announced_ready(&self, placement: &Placement, segment: SegmentId) -> bool {
        self.disk
            .ready_rings
            .iter()
            .any(|ready| ready.may_come_into_force(placement) && ready.ring.holds(self.id, segment))
    }

    /// Schedules a handover to the current owners if this node has stored a write for a range that it no longer owns. A
    /// coordinator with an old ring may send such a write.
    #[inline(always)]
    pub(crate) fn schedule_handover_if_lost(&mut self, key: KeyId, stands_in_for: Option<NodeId>) {
        if stands_in_for.is_none() && !self.memory.ranges.is_responsible_for(self.id, self.shared.keys.segment(key)) {
            self.schedule_handover_if_unowned(key);
        }
    }

    /// Schedules a handover of the segment of `key` if this node holds data there without owning it. A hint can arrive
    /// long after the node has lost the range.
    pub(crate) fn schedule_handover_if_unowned(&mut self, key: KeyId) {
        let segment = self.shared.keys.segment(key);
        if !self.placement().ring.holds(self.id, segment) && self.disk.roots(self.shared).root(segment) != 0 {
            self.memory.ranges.leftovers.add(segment, self.now);
            self.schedule_review();
        }
    }

    /// Sets the timer for the next review of transfers, unless it is already set.
    pub(crate) fn schedule_review(&mut self) {
        if !std::mem::replace(&mut self.memory.ranges.is_review_scheduled, true) {
            self.out.set_background_timer(REVIEW_EVERY, BackgroundTimer::Transfer);
        }
    }
}
