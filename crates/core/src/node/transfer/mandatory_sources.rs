//! The sources that a store's rules prescribe for a range.

use smallvec::SmallVec;

use crate::kernel::ids::{NodeId, SegmentId};
use crate::node::shared::Shared;
use crate::protocol::membership_rules::Sources;
use crate::ring::RingTransition;

impl Shared {
    /// Returns the nodes that must each stream `segment` to `receiver` in a supervised change. The list is empty if the
    /// receiver may choose a source.
    pub(super) fn mandatory_sources(
        &self,
        step: &RingTransition,
        segment: SegmentId,
        receiver: NodeId,
    ) -> SmallVec<NodeId, 4> {
        let (Some(plan), Some(before)) = (self.plans.get(&step.change), &step.before) else { return SmallVec::new() };
        match plan.sources {
            Sources::AnyReplica | Sources::NearestReplica => SmallVec::new(),
            Sources::Loser => SmallVec::from(step.segment_move(segment).map_or(&[][..], |moved| &moved.losers)),
            Sources::AllReplicas => {
                let mut sources = SmallVec::from(before.replicas_of(segment, before.replicas()));
                sources.retain(|owner| !plan.skipped.contains(owner));
                self.geography.prefer_region_of(receiver, &mut sources);
                sources
            }
        }
    }
}
