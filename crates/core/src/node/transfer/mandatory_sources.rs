//! The sources and receivers that a store's rules prescribe for a range.

use smallvec::SmallVec;

use crate::kernel::ids::{NodeId, SegmentId};
use crate::node::change_plan::ChangePlan;
use crate::node::shared::Shared;
use crate::protocol::membership_rules::Sources;
use crate::ring::{Move, Ring, RingTransition};

impl Shared {
    /// Returns the nodes that must each stream `segment` to `receiver` in a supervised change. The list is empty if the
    /// receiver may choose a source, or if the segment [starts empty](Shared::starts_empty).
    pub(super) fn mandatory_sources(
        &self,
        step: &RingTransition,
        segment: SegmentId,
        receiver: NodeId,
    ) -> SmallVec<NodeId, 4> {
        let (Some(plan), Some(before)) = (self.plans.get(&step.change), &step.before) else { return SmallVec::new() };
        let region = match plan.sources {
            Sources::AnyReplica | Sources::NearestReplica => return SmallVec::new(),
            Sources::Loser | Sources::LoserOrRepair => {
                return SmallVec::from(step.segment_move(segment).map_or(&[][..], |moved| &moved.losers));
            }
            Sources::AllInRegion => Some(self.region_of(receiver)),
            Sources::AllInIntactRegion => self.intact_region(plan, before, receiver),
        };
        let is_source = |owner: &NodeId| {
            !plan.skipped.contains(owner) && region.is_none_or(|region| region == self.region_of(*owner))
        };
        before.replicas_of(segment, before.replicas()).iter().copied().filter(is_source).collect()
    }

    /// Returns whether `receiver` takes `segment` over without data, because the store's rules leave it no source.
    pub(crate) fn starts_empty(&self, step: &RingTransition, segment: SegmentId, receiver: NodeId) -> bool {
        self.plans.get(&step.change).is_some_and(|plan| plan.sources.are_several())
            && self.mandatory_sources(step, segment, receiver).is_empty()
    }

    /// Returns the region from which a replacement streams, or `None` if it streams from all regions. ScyllaDB picks
    /// another region at random, and the model takes the first.
    fn intact_region(&self, plan: &ChangePlan, ring: &Ring, receiver: NodeId) -> Option<u32> {
        let factors = &self.config.per_region;
        let lost = |region: u32| {
            plan.skipped.iter().filter(|&&node| ring.is_member(node) && self.region_of(node) == region).count()
        };
        let own = self.region_of(receiver);
        if *factors.get(own as usize)? > 1 && lost(own) <= 1 {
            return Some(own);
        }
        let regions = ring.holders().iter().map(|&node| self.region_of(node));
        regions.filter(|&region| factors[region as usize] > 0 && lost(region) == 0).min()
    }

    /// Returns the nodes to which the segment of `moved` is streamed.
    pub(super) fn receivers_of<'a>(&self, step: &'a RingTransition, moved: &'a Move) -> &'a [NodeId] {
        if !moved.gainers.is_empty() || !self.repairs_remaining_replica(step) {
            return &moved.gainers;
        }
        let (Some(after), Some(&leaver)) = (&step.after, moved.losers.first()) else { return &[] };
        let remaining = after.replicas_of(moved.segment, after.replicas());
        let nearest = remaining.iter().min_by_key(|&&node| self.region_of(node) != self.region_of(leaver));
        nearest.map_or(&[], std::slice::from_ref)
    }

    /// Returns all nodes to which `step` streams a segment, sorted by id.
    pub(crate) fn receivers(&self, step: &RingTransition) -> Vec<NodeId> {
        let mut receivers = step.gainers.clone();
        if self.repairs_remaining_replica(step) {
            let repaired = step.moves.iter().filter(|moved| moved.gainers.is_empty());
            receivers.extend(repaired.flat_map(|moved| self.receivers_of(step, moved)));
            receivers.sort_unstable();
            receivers.dedup();
        }
        receivers
    }

    fn repairs_remaining_replica(&self, step: &RingTransition) -> bool {
        self.plans.get(&step.change).is_some_and(|plan| plan.sources == Sources::LoserOrRepair)
    }

    fn region_of(&self, node: NodeId) -> u32 {
        self.geography.regions[node.index()]
    }
}
