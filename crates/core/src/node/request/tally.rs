//! The tally of one request: its targets, their answers, and whether the answers make a quorum. This file sends no
//! messages.

use std::rc::Rc;

use smallvec::SmallVec;

use crate::kernel::ids::NodeId;
use crate::kernel::time::SimTime;
use crate::node::message::{Message, Put, ReadPart};
use crate::node::outputs::RequestHeader;
use crate::node::request::quotas::QuotaSet;
use crate::node::request::read::ReadState;
use crate::protocol::node_event::NodeEvent;
use crate::protocol::operation::RequestId;
use crate::version::Version;

/// Whether and how a target has answered its coordinator.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ReplyState {
    Waiting,
    /// The peer timeout has passed. A late answer still counts.
    TimedOut,
    Answered,
    /// The target has reported an error, such as a failed disk or a full queue, or has refused the connection.
    Failed,
    /// The target no longer owns the key's range, and a new owner is asked in its place.
    Replaced,
    /// The target does not have the key, and the configuration does not count such an answer towards R.
    NotFound,
}

impl ReplyState {
    /// Whether the target's answer may still arrive.
    pub(crate) fn is_outstanding(self) -> bool {
        matches!(self, ReplyState::Waiting | ReplyState::TimedOut)
    }
}

/// One node that a request was sent to.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Target {
    pub node: NodeId,
    /// Distinguishes the targets of one request that are on the same node. The first has number 0.
    pub vnode: u8,
    /// If the target is a stand-in, the owner that it stands in for.
    pub owner: Option<NodeId>,
    /// Whether the target's answer counts towards R or W.
    pub counts_toward_quorum: bool,
    pub reply_state: ReplyState,
    /// Whether a get has asked the target for the value or for a digest.
    pub part: ReadPart,
}

impl Target {
    pub(crate) fn replica(&self) -> Replica {
        (self.node, self.vnode)
    }
}

/// The node and the vnode of a target.
pub(in crate::node) type Replica = (NodeId, u8);

/// The number of targets that fit without a heap allocation: three replicas in each of two regions.
pub(super) const INLINE_TARGETS: usize = 6;

pub(super) type Targets = SmallVec<Target, INLINE_TARGETS>;

/// The extra state of an extended request, which has a consistency level, spares or pending replicas. A request that
/// just asks N nodes and counts R or W answers has none.
#[derive(Debug)]
pub(crate) struct LevelState {
    pub quotas: QuotaSet,
    /// N when the request began.
    pub n: u8,
    /// The replicas that have not been asked yet. A get keeps them in reserve, best first. A put holds them back until
    /// the coordinator has stored its own copy.
    pub spares: Targets,
    /// Pending replicas among the targets of a write.
    pub pending: SmallVec<NodeId, 2>,
    /// Whether a put is waiting for the coordinator's own copy before it sends the others.
    pub awaits_own_copy: bool,
}

impl LevelState {
    pub(crate) fn new(quotas: QuotaSet, n: u8) -> Box<LevelState> {
        Box::new(LevelState { quotas, n, spares: SmallVec::new(), pending: SmallVec::new(), awaits_own_copy: false })
    }
}

/// The kind of a request, with the state that only this kind needs.
#[derive(Debug)]
pub(crate) enum RequestState {
    Get(ReadState),
    Put {
        version: Version,
    },
    /// A put that this node forwards to a coordinator, which has not accepted it yet.
    Forward {
        put: Rc<Put>,
        /// The nodes that the put was forwarded to, in order. No node is tried twice, because it might then coordinate
        /// the put twice.
        tried: SmallVec<NodeId, 3>,
        /// The state of the poll, once a node has answered that it is busy.
        busy_nodes: Option<Box<BusyNodes>>,
    },
}

/// The polled nodes that are busy, each with the length of its queue.
#[derive(Debug, Default)]
pub(crate) struct BusyNodes(pub Vec<(NodeId, u32)>);

/// The state of one open get, put or forwarded put.
#[derive(Debug)]
pub(crate) struct Request {
    pub header: RequestHeader,
    /// The number of answers that make a quorum: R or W.
    need: u8,
    /// The number of answers so far that count towards the quorum.
    pub counted: u8,
    /// Whether the reply to the client has been sent.
    pub replied: bool,
    /// When the reply was sent. Only a get that waits for late answers sets this time.
    pub replied_at: SimTime,
    /// The index in the preference list at which the search for the next stand-in begins.
    pub next_stand_in: u16,
    pub started_at: SimTime,
    /// The targets that were asked after the request began, each with the time at which its peer timeout starts.
    pub late_targets: Vec<(Replica, SimTime)>,
    /// Whether the handler of the peer timeout has already set the timer of the overall timeout.
    pub has_deadline: bool,
    /// Whether a stand-in has been asked. Only the statistics use it.
    pub is_sloppy: bool,
    /// Whether the statistics have already counted this request's wait for a peer timeout, here or at a forwarding
    /// node.
    pub is_wait_counted: bool,
    /// The deadline sent with this request's replica reads and writes.
    pub propagated_deadline: SimTime,
    pub targets: Targets,
    pub state: RequestState,
    pub level_state: Option<Box<LevelState>>,
    /// The owners that redirects have named so far, the latest redirect first.
    pub named_owners: Vec<NodeId>,
}

impl Request {
    /// Creates a request that needs `need` answers from `targets`. `next_stand_in` is the index in the preference list
    /// of the first possible stand-in that is left.
    pub(crate) fn new(
        header: RequestHeader,
        need: u8,
        started_at: SimTime,
        (targets, next_stand_in): (Targets, u16),
        state: RequestState,
    ) -> Request {
        Request {
            header,
            need,
            counted: 0,
            replied: false,
            replied_at: started_at,
            next_stand_in,
            started_at,
            targets,
            state,
            late_targets: Vec::new(),
            named_owners: Vec::new(),
            has_deadline: false,
            is_sloppy: false,
            is_wait_counted: false,
            propagated_deadline: Message::NO_DEADLINE,
            level_state: None,
        }
    }

    #[inline(always)]
    pub(crate) fn with_level(self, level_state: Box<LevelState>) -> Request {
        Request { level_state: Some(level_state), ..self }
    }

    /// Marks the request as answered, for an internal request that no client waits for.
    pub(crate) fn already_answered(self) -> Request {
        Request { replied: true, ..self }
    }

    /// Records a replica's answer. Returns the target's index, or `None` if the replica was not asked or has answered
    /// already.
    pub(crate) fn record_response(&mut self, (from, vnode): Replica, succeeded: bool) -> Option<usize> {
        let index = self
            .targets
            .iter()
            .position(|target| target.node == from && target.vnode == vnode && target.reply_state.is_outstanding())?;
        let target = &mut self.targets.as_mut_slice()[index];
        if succeeded {
            target.reply_state = ReplyState::Answered;
            self.counted += u8::from(target.counts_toward_quorum);
        } else {
            target.reply_state = ReplyState::Failed;
        }
        Some(index)
    }

    /// Whether the answers so far reach R or W, or meet the consistency level if the request has one.
    #[inline(always)]
    pub(crate) fn has_quorum(&self) -> bool {
        match &self.level_state {
            None => self.counted >= self.need,
            Some(level_state) => self.meets(&level_state.quotas),
        }
    }

    #[inline(never)]
    fn meets(&self, quotas: &QuotaSet) -> bool {
        quotas.is_satisfied(&self.targets, |target| target.reply_state == ReplyState::Answered)
    }

    /// Whether some target has neither answered nor timed out.
    pub(crate) fn is_waiting(&self) -> bool {
        self.targets.iter().any(|target| target.reply_state == ReplyState::Waiting)
    }

    /// Whether the client has its reply, and every target has answered or timed out.
    pub(crate) fn is_finished(&self) -> bool {
        self.replied && !self.is_waiting()
    }

    /// Whether the current targets can still make a quorum, if all outstanding answers arrive.
    pub(crate) fn can_succeed(&self) -> bool {
        if let Some(level_state) = &self.level_state {
            let may_count =
                |target: &Target| target.reply_state.is_outstanding() || target.reply_state == ReplyState::Answered;
            return level_state.quotas.is_satisfied(&self.targets, may_count);
        }
        let outstanding = self
            .targets
            .iter()
            .filter(|target| target.counts_toward_quorum && target.reply_state.is_outstanding())
            .count();
        usize::from(self.counted) + outstanding >= usize::from(self.need)
    }

    /// Marks as timed out the silent targets that were asked at or before `asked_until`, and returns their nodes.
    pub(crate) fn mark_timed_out(&mut self, asked_until: SimTime) -> SmallVec<NodeId, 4> {
        let mut silent = SmallVec::new();
        for target in &mut self.targets {
            if target.reply_state != ReplyState::Waiting {
                continue;
            }
            let has_time_left = self
                .late_targets
                .iter()
                .any(|&(replica, asked_at)| replica == target.replica() && asked_at > asked_until);
            if !has_time_left {
                target.reply_state = ReplyState::TimedOut;
                silent.push(target.node);
            }
        }
        silent
    }

    /// Adds a target that the plan did not have. An owner with several vnodes may be added for each of them, and their
    /// answers must be distinguishable.
    pub(crate) fn add_target(&mut self, target: Target) -> Target {
        let spares = self.level_state.iter().flat_map(|level_state| &level_state.spares);
        let same_node = self.targets.iter().chain(spares).filter(|other| other.node == target.node);
        let target = Target { vnode: same_node.map(|other| other.vnode + 1).max().unwrap_or(0), ..target };
        self.targets.push(target);
        target
    }

    pub(crate) fn has_tried(&self, node: NodeId) -> bool {
        self.targets.iter().any(|target| target.node == node)
    }

    /// Returns the owners that need a stand-in, because the owner or its latest stand-in is in the given reply state.
    pub(crate) fn owners_needing_stand_in(&self, reply_state: ReplyState) -> SmallVec<NodeId, 4> {
        let mut owners = SmallVec::new();
        for (index, target) in self.targets.iter().enumerate() {
            if target.reply_state != reply_state {
                continue;
            }
            let owner = target.owner.unwrap_or(target.node);
            let has_later_stand_in = self.targets[index + 1..].iter().any(|later| later.owner == Some(owner));
            if !has_later_stand_in {
                owners.push(owner);
            }
        }
        owners
    }

    /// Builds the node event that shows observers which of the `answered` nodes were counted towards the quorum.
    pub(crate) fn quorum_event(&self, id: RequestId, answered: impl Iterator<Item = NodeId>) -> NodeEvent {
        let counts =
            |node: &NodeId| self.targets.iter().any(|target| target.node == *node && target.counts_toward_quorum);
        let RequestHeader { op, attempt, .. } = self.header;
        let from: SmallVec<NodeId, 4> = answered.filter(counts).collect();
        let has_stand_in = self.targets.iter().any(|target| {
            target.counts_toward_quorum
                && target.owner.is_some_and(|owner| owner != target.node)
                && from.contains(&target.node)
        });
        NodeEvent::Counted { op, attempt, request: id, from, need: self.need, has_stand_in }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::ids::{Endpoint, KeyId, OpId, SessionId};
    use crate::protocol::config::QuorumSettingsId;

    /// A read of three nodes that needs two answers.
    fn request() -> Request {
        let session = SessionId(0);
        let (client, op) = (Endpoint::client(session), OpId::of_session(session, 0));
        let header = RequestHeader { client, op, attempt: 0, key: KeyId(0), profile: QuorumSettingsId(0) };
        let target = |node| Target {
            vnode: 0,
            node: NodeId(node),
            owner: None,
            counts_toward_quorum: true,
            reply_state: ReplyState::Waiting,
            part: ReadPart::Data,
        };
        let state = RequestState::Get(ReadState::new(false));
        Request::new(header, 2, SimTime::ZERO, ((0..3).map(target).collect(), 3), state)
    }

    #[test]
    fn second_of_two_answers_is_enough() {
        let mut request = request();
        assert_eq!(request.record_response((NodeId(2), 0), true), Some(2));
        assert!(!request.has_quorum());
        assert_eq!(request.record_response((NodeId(2), 0), true), None, "the same node is counted once");
        assert!(!request.has_quorum());
        assert_eq!(request.record_response((NodeId(0), 0), true), Some(0));
        assert!(request.has_quorum());
    }

    #[test]
    fn late_answer_after_the_peer_timeout_counts() {
        let mut request = request();
        request.record_response((NodeId(1), 0), true);
        assert_eq!(request.mark_timed_out(SimTime::ZERO)[..], [NodeId(0), NodeId(2)]);
        assert!(!request.is_waiting() && request.can_succeed());
        request.record_response((NodeId(0), 0), true);
        assert!(request.has_quorum());
    }

    #[test]
    fn one_stand_in_is_called_for_each_owner_that_has_not_answered() {
        let mut request = request();
        request.record_response((NodeId(1), 0), true);
        request.mark_timed_out(SimTime::ZERO);
        assert_eq!(request.owners_needing_stand_in(ReplyState::TimedOut)[..], [NodeId(0), NodeId(2)]);
        let stand_in = Target { node: NodeId(3), vnode: 0, owner: Some(NodeId(0)), ..request.targets[0] };
        request.targets.push(Target { reply_state: ReplyState::Waiting, ..stand_in });
        assert_eq!(request.owners_needing_stand_in(ReplyState::TimedOut)[..], [NodeId(2)]);
    }

    #[test]
    fn every_order_of_three_answers_is_enough_at_the_second_that_counts() {
        for (a, b, c) in [(0, 1, 2), (0, 2, 1), (1, 0, 2), (1, 2, 0), (2, 0, 1), (2, 1, 0)] {
            let mut request = request();
            request.targets[2].counts_toward_quorum = false;
            let mut counted = 0;
            for node in [a, b, c] {
                request.record_response((NodeId(node), 0), true);
                counted += u32::from(node != 2);
                assert_eq!(request.has_quorum(), counted >= 2, "order {a}{b}{c} after {node}");
            }
        }
    }
}
