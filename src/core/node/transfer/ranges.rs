//! Which ranges a node takes for its own, and which it has lost. Replicas look here whenever a copy comes.

use std::rc::Rc;

use crate::kernel::ids::{KeyId, NodeId, SegmentId};
use crate::kernel::time::Span;
use crate::node::Context;
use crate::node::outputs::Wake;
use crate::node::transfer::leftovers::Leftovers;
use crate::protocol::config;
use crate::ring::{Placement, Ring, Step, View, trees_rebuilt};

/// Period of the review of what is still to be done.
const REVIEW: Span = Span::from_secs(1);

/// What a node goes by when it decides which ranges are its own.
#[derive(Debug, Default)]
pub(crate) struct Ranges {
    /// The ring in force when last looked at.
    ring: Option<Rc<Ring>>,
    pub leftovers: Leftovers,
    /// Whether a review is due some time.
    pub is_review_due: bool,
}

impl Ranges {
    /// Whether a copy of this range does not get lost here: by the ring that this node goes by it owns the range, or it
    /// still hands over what it is given of it.
    #[inline]
    pub fn answers_for(&self, me: NodeId, segment: SegmentId) -> bool {
        // A process that has just started looks through all that it holds.
        self.ring.as_ref().is_none_or(|ring| ring.holds(me, segment)) || self.leftovers.segments.contains_key(&segment)
    }

    /// Whether the ring that this node goes by gives the range to others.
    pub fn belongs_to_others(&self, me: NodeId, segment: SegmentId) -> bool {
        self.ring.as_ref().is_some_and(|ring| !ring.holds(me, segment))
    }
}

/// Another ring is in force: what this node holds and has lost by it is left over.
pub(super) fn on_new_ring(cx: &mut Context, ring: &Rc<Ring>) {
    let before = match cx.memory.ranges.ring.replace(Rc::clone(ring)) {
        None if cx.disk.lives == 0 && cx.disk.view.contains(0) && cx.commons.changes.initial() > 0 => {
            let initial = View::below(cx.commons.changes.initial());
            Some(Rc::clone(&cx.commons.placement(&initial).ring))
        }
        known => known,
    };
    // Where leftovers are kept, nothing is worth hashing all keys for.
    let hands_over = cx.commons.config.transfer.leftovers != config::Leftovers::Kept;
    let leftovers = &mut cx.memory.ranges.leftovers;
    match before {
        Some(before) if Rc::ptr_eq(&before, ring) => {}
        Some(before) => {
            let rebuilt = trees_rebuilt(&cx.commons.layout, &before, ring, cx.id, ring.replicas());
            cx.stats.trees_rebuilt += u64::from(rebuilt);
            for segment in (0..ring.segments()).map(SegmentId) {
                match (before.holds(cx.id, segment), ring.holds(cx.id, segment)) {
                    (true, false) => {
                        leftovers.add(segment, cx.now);
                        cx.disk.former_segments.insert(segment);
                    }
                    (false, true) => _ = leftovers.segments.remove(&segment),
                    // It was about to gain the segment when another change took it away again, or got a write
                    // for it by somebody's older ring.
                    (false, false) if hands_over && cx.disk.roots(cx.commons).root(segment) != 0 => {
                        leftovers.add(segment, cx.now)
                    }
                    (true, true) | (false, false) => {}
                }
            }
        }
        // After a crash this node does not know by which ring it came to hold what it holds.
        None => {
            for key in cx.disk.table.keys_sorted() {
                let segment = cx.commons.keys.segment(key);
                if !ring.holds(cx.id, segment) {
                    leftovers.add(segment, cx.now);
                }
            }
        }
    }
}

impl Context<'_> {
    /// Whether this node has given up the range of a key. It may have dropped its copy, so its answer must not count as an
    /// owner's.
    #[inline(always)]
    pub fn has_given_up(&mut self, key: KeyId) -> bool {
        !self.disk.former_segments.is_empty() && self.is_former_owner(self.commons.keys.segment(key))
    }

    #[inline(never)]
    fn is_former_owner(&mut self, segment: SegmentId) -> bool {
        if !self.disk.former_segments.contains(&segment) {
            return false;
        }
        let placement = self.placement();
        !placement.ring.holds(self.id, segment) && !self.has_promised(&placement, segment)
    }

    /// This node is about to announce that it has all the ranges that it gains by a step.
    pub fn promise(&mut self, step: &Rc<Step>) {
        let placement = self.placement();
        let gained = step.moves.iter().filter(|moved| moved.gainers.contains(&self.id));
        self.disk.former_segments.extend(gained.map(|moved| moved.segment));
        self.disk.ready_for.retain(|earlier| earlier.to != step.to && placement.pending.contains(&earlier.change));
        self.disk.ready_for.push(Rc::clone(step));
    }

    /// Whether this node has announced that it has a segment, for a step that is still pending. That step may have come
    /// into force for others, even if this node has turned to another one.
    pub(super) fn has_promised(&self, placement: &Placement, segment: SegmentId) -> bool {
        self.disk.ready_for.iter().any(|step| {
            step.changes.iter().all(|change| placement.pending.contains(change))
                && step.move_of(segment).is_some_and(|moved| moved.gainers.contains(&self.id))
        })
    }

    /// A coordinator with an old ring may send a copy to a node that no longer owns the range. Today's owners are shown it.
    #[inline(always)]
    pub fn watch_if_lost(&mut self, key: KeyId, stands_in_for: Option<NodeId>) {
        if stands_in_for.is_none() && !self.memory.ranges.answers_for(self.id, self.commons.keys.segment(key)) {
            self.watch_stray(key);
        }
    }

    /// A hint may come to who no longer owns its key, long after the range was lost: the owners are shown it.
    pub fn watch_stray(&mut self, key: KeyId) {
        let segment = self.commons.keys.segment(key);
        if !self.placement().ring.holds(self.id, segment) && self.disk.roots(self.commons).root(segment) != 0 {
            self.memory.ranges.leftovers.add(segment, self.now);
            self.wake_review();
        }
    }

    /// Sets the timer of the next review unless one is due.
    pub fn wake_review(&mut self) {
        if !std::mem::replace(&mut self.memory.ranges.is_review_due, true) {
            self.out.wake(REVIEW, Wake::Transfer);
        }
    }
}
