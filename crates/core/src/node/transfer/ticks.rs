//! The schedule of ownership handoffs. Riak begins only a few ownership handoffs at each tick of its vnode manager
//! (`limit_ownership_handoff`), so a change takes time however little data it moves.

use crate::kernel::ids::{NodeId, SegmentId};
use crate::kernel::time::Span;
use crate::protocol::config::HandoffTicks;
use crate::ring::RingTransition;

/// The start times of a membership change's handoffs, relative to the start of the change.
pub(super) struct HandoffSchedule<'a> {
    ticks: HandoffTicks,
    step: &'a RingTransition,
    /// The partitions that change their owner, in order. On a ring without vnodes, the ranges that move.
    handoffs: Vec<SegmentId>,
}

impl HandoffSchedule<'_> {
    pub(super) fn new(ticks: HandoffTicks, step: &RingTransition) -> HandoffSchedule<'_> {
        let handoffs = match step.before.as_ref().zip(step.after.as_ref()).filter(|(ring, _)| ring.has_vnodes()) {
            Some((before, after)) => {
                let owners =
                    (0..).map(SegmentId).zip(before.vnode_owners(SegmentId(0)).zip(after.vnode_owners(SegmentId(0))));
                owners.filter(|(_, (old, new))| old != new).map(|(partition, _)| partition).collect()
            }
            None => step.moves.iter().map(|moved| moved.segment).collect(),
        };
        HandoffSchedule { ticks, step, handoffs }
    }

    /// Returns the time from the start of the change until the handoff of `segment` to `receiver` begins.
    pub(super) fn start_offset(&self, segment: SegmentId, receiver: NodeId) -> Span {
        let partition = self.step.after.as_ref().filter(|ring| ring.has_vnodes()).and_then(|ring| {
            let distance = ring.vnode_owners(segment).position(|owner| owner == receiver)?;
            Some(SegmentId((segment.0 + distance as u32) % ring.segments()))
        });
        self.ticks.time_for(self.handoffs.partition_point(|other| *other <= partition.unwrap_or(segment)))
    }

    pub(super) fn last_offset(&self) -> Span {
        self.ticks.time_for(self.handoffs.len())
    }
}
