//! What every step of a node's machines is given beside its message: the time, who the node is, what all nodes know, its
//! own disk and memory, and a place for its outputs.

use std::rc::Rc;

use smallvec::SmallVec;

use crate::kernel::ids::{NodeId, OpId, SegmentId};
use crate::kernel::rng::{Purpose, tag};
use crate::kernel::time::{SimTime, Span};
use crate::node::commons::Commons;
use crate::node::outputs::Outputs;
use crate::node::{Disk, Hardware, Memory};
use crate::protocol::stats::Stats;
use crate::ring::Placement;

/// One step of one node.
pub(crate) struct Context<'a> {
    pub now: SimTime,
    pub id: NodeId,
    pub commons: &'a mut Commons,
    pub disk: &'a mut Disk,
    pub memory: &'a mut Memory,
    pub hardware: &'a mut Hardware,
    pub stats: &'a mut Stats,
    pub out: &'a mut Outputs,
}

impl Context<'_> {
    /// A place within a period, drawn for this node, this life and this task, never 0.
    pub fn phase(&self, task: u8, period: Span) -> Span {
        let bits = self.commons.draws.bits(Purpose::Phase, u64::from(self.id.0), tag(task, self.disk.lives, 0));
        Span(((u128::from(bits) * u128::from(period.0)) >> 64) as u64 + 1)
    }

    /// The rings that follow from this node's view.
    #[inline(always)]
    pub fn placement(&mut self) -> Rc<Placement> {
        match &self.memory.placement {
            Some(placement) if placement.view == self.disk.view.hash() => Rc::clone(placement),
            _ => self.renew_placement(),
        }
    }

    #[cold]
    fn renew_placement(&mut self) -> Rc<Placement> {
        Rc::clone(self.memory.placement.insert(self.commons.placement(&self.disk.view)))
    }

    /// Whether this is the coordinator that a client carries within itself (Dynamo §6.4).
    pub fn is_within_client(&self) -> bool {
        self.id.index() >= self.commons.config.capacity.len()
    }

    /// Counts the first `n` of a list that a request coordinated here passes over.
    #[inline]
    pub fn count_passed_over(&mut self, list: &[NodeId], n: u8) {
        if !self.memory.detector.calm() {
            for &node in list.iter().take(usize::from(n)) {
                if !self.trusts(node) {
                    self.commons.passed_over[node.index()] += 1;
                }
            }
        }
    }

    /// Whether storage neither takes time nor fails, so that no job has to go through its queue.
    pub fn stores_at_once(&self) -> bool {
        self.commons.instant_storage && self.hardware.disk_error.is_none()
    }

    #[inline]
    pub fn trusts(&self, peer: NodeId) -> bool {
        peer == self.id || self.memory.detector.trusts(peer)
    }

    /// The nodes that are receiving a segment, without joining ones that have been given up.
    pub fn pending_replicas(&self, placement: &Placement, segment: SegmentId) -> SmallVec<[NodeId; 2]> {
        let Some(gaining) = placement.gaining.get(&segment) else { return SmallVec::new() };
        let is_forgotten =
            |node| !placement.ring.is_member(node) && self.memory.has_forgotten(&self.commons.config, self.now, node);
        gaining.iter().copied().filter(|&node| !is_forgotten(node)).collect()
    }

    /// What this node's clock shows, in nanoseconds.
    pub fn clock_reading(&self) -> u64 {
        self.now.0.saturating_add_signed(self.hardware.skew)
    }

    /// A new name for a background conversation.
    pub fn conversation(&mut self) -> OpId {
        self.disk.conversations += 1;
        OpId::background(self.id, self.disk.conversations)
    }
}
