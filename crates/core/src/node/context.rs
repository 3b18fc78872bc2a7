//! The context passed to every input handler of a node: the time, the node's id, the shared state, the node's
//! disk and memory, and the list for its outputs.

use std::rc::Rc;

use smallvec::SmallVec;

use crate::kernel::ids::{NodeId, OpId, SegmentId};
use crate::kernel::rng::{Purpose, tag};
use crate::kernel::time::{SimTime, Span};
use crate::node::outputs::Outputs;
use crate::node::shared::Shared;
use crate::node::{Disk, Hardware, Memory};
use crate::protocol::stats::Stats;
use crate::ring::Placement;

/// Everything that a node may read or change while it handles one input.
pub(crate) struct Context<'a> {
    pub now: SimTime,
    pub id: NodeId,
    pub shared: &'a mut Shared,
    pub disk: &'a mut Disk,
    pub memory: &'a mut Memory,
    pub hardware: &'a mut Hardware,
    pub stats: &'a mut Stats,
    pub out: &'a mut Outputs,
}

/// The periodic tasks of a node. The discriminants key random draws, so changing one changes every run.
#[derive(Clone, Copy)]
pub(crate) enum PeriodicTask {
    HintScan = 1,
    Heartbeat = 2,
    Gossip = 3,
    Flush = 4,
    Admission = 5,
    HintFlush = 6,
    Announcement = 9,
    HedgeRenewal = 20,
}

impl Context<'_> {
    /// Returns the delay before the first round of a periodic task, above 0 and at most `period`. It is drawn for each
    /// node, incarnation and task, so that nodes do not run their rounds in step.
    pub(crate) fn initial_offset(&self, task: PeriodicTask, period: Span) -> Span {
        let bits =
            self.shared.draws.bits(Purpose::Phase, u64::from(self.id.0), tag(task as u8, self.disk.incarnation, 0));
        Span(((u128::from(bits) * u128::from(period.0)) >> 64) as u64 + 1)
    }

    /// Returns the placement of replicas in this node's view of the membership. It is cached until the view changes.
    #[inline(always)]
    pub(crate) fn placement(&mut self) -> Rc<Placement> {
        match &self.memory.placement {
            Some(placement) if placement.view == self.disk.view.hash() => Rc::clone(placement),
            _ => self.refresh_placement(),
        }
    }

    #[cold]
    fn refresh_placement(&mut self) -> Rc<Placement> {
        Rc::clone(self.memory.placement.insert(self.shared.placement(&self.disk.view)))
    }

    /// Returns whether this node is a coordinator inside a client library, and not a storage node (Dynamo §6.4).
    pub(crate) fn is_client_coordinator(&self) -> bool {
        self.id.index() >= self.shared.config.capacity.len()
    }

    /// Increments the `passed_over` count of each suspected node among the first `n` of the preference list.
    #[inline]
    pub(crate) fn count_skipped_owners(&mut self, preference_list: &[NodeId], n: u8) {
        if !self.memory.detector.is_quiescent() {
            for &node in preference_list.iter().take(usize::from(n)) {
                if !self.trusts(node) {
                    self.shared.passed_over[node.index()] += 1;
                }
            }
        }
    }

    /// Returns whether storage neither takes time nor fails, so that no job has to go through its queue.
    pub(crate) fn has_instant_storage(&self) -> bool {
        self.shared.instant_storage && !self.hardware.has_disk_fault && self.hardware.disk_error.is_none()
    }

    /// Returns whether this node's failure detector considers `peer` alive. A node always trusts itself.
    #[inline]
    pub(crate) fn trusts(&self, peer: NodeId) -> bool {
        peer == self.id || self.memory.detector.trusts(peer)
    }

    /// Returns the nodes that are about to own `segment`, except joining nodes that have been silent for too long.
    pub(crate) fn pending_replicas(&self, placement: &Placement, segment: SegmentId) -> SmallVec<NodeId, 2> {
        let Some(gaining) = placement.gaining.get(&segment) else { return SmallVec::new() };
        let is_abandoned = |node| {
            !placement.ring.is_member(node) && self.memory.has_given_up_on_joiner(&self.shared.config, self.now, node)
        };
        gaining.iter().copied().filter(|&node| !is_abandoned(node)).collect()
    }

    /// Returns the time on this node's clock, including its skew, in nanoseconds.
    pub(crate) fn local_clock_ns(&self) -> u64 {
        self.hardware.clock_at(self.now).0
    }

    /// Allocates an operation id for a background exchange, such as gossip or anti-entropy.
    pub(crate) fn next_background_op(&mut self) -> OpId {
        self.disk.background_op_count += 1;
        OpId::background(self.id, self.disk.background_op_count)
    }
}
