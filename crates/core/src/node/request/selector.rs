//! Replica selection by a policy: the built-in policies, and the coordinator's record of its outstanding reads.
//!
//! Timeouts are noticed at the next call, so a selector needs no timer.

use core::time::Duration;
use std::collections::VecDeque;

use smallvec::SmallVec;

use crate::kernel::ids::NodeId;
use crate::kernel::map::Map;
use crate::kernel::time::{SimTime, Span};
use crate::node::message::ReadPart;
use crate::node::request::tally::Target;
use crate::protocol::operation::RequestId;
use crate::protocol::plugin::PolicyInstance;
use crate::protocol::policy::{Load, PolicyContext, Replica, ReplicaSelection, Response};

/// Prefers the replicas with the fewest outstanding reads.
pub(super) struct LeastOutstanding;

impl ReplicaSelection for LeastOutstanding {
    fn rank(&mut self, cx: &mut PolicyContext, replicas: &mut [Replica]) {
        // Otherwise all idle coordinators would choose the same replica.
        cx.shuffle(replicas);
        replicas.sort_by_key(|replica| replica.outstanding);
    }
}

/// Ranks replicas by the power of two choices: each rank goes to the less busy of two random replicas that are left
/// (Mitzenmacher 2001).
pub(super) struct TwoChoices;

impl ReplicaSelection for TwoChoices {
    fn rank(&mut self, cx: &mut PolicyContext, replicas: &mut [Replica]) {
        for position in 1..replicas.len() {
            let rest = &mut replicas[position - 1..];
            rest.swap(0, cx.below(rest.len()));
            rest.swap(1, 1 + cx.below(rest.len() - 1));
            if rest[1].outstanding < rest[0].outstanding {
                rest.swap(0, 1);
            }
        }
    }
}

/// Identifies one read sent to one replica. The round is included because a digest read may ask a replica twice.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct ReplicaRead {
    request: u64,
    node: NodeId,
    is_second_round: bool,
}

impl ReplicaRead {
    pub(super) fn new(request: RequestId, node: NodeId, part: ReadPart) -> ReplicaRead {
        ReplicaRead { request: request.0, node, is_second_round: part == ReadPart::DataAfterMismatch }
    }
}

/// Runs a replica selection policy, and notifies it of each read that is sent, answered or timed out.
#[derive(Debug)]
pub(super) struct Selector {
    policy: PolicyInstance<dyn ReplicaSelection>,
    timeout: Span,
    /// The time at which each unanswered read was sent.
    open: Map<ReplicaRead, SimTime>,
    /// The reads in the order of sending, beginning with the oldest unanswered read.
    sent: VecDeque<ReplicaRead>,
    outstanding: Map<NodeId, u32>,
}

impl Selector {
    pub(super) fn new(policy: PolicyInstance<dyn ReplicaSelection>, timeout: Span) -> Selector {
        Selector { policy, timeout, open: Map::default(), sent: VecDeque::new(), outstanding: Map::default() }
    }

    /// Sorts `targets` as the policy ranks them, best first.
    pub(super) fn rank(&mut self, now: SimTime, targets: &mut [Target]) {
        self.expire(now);
        let outstanding = |node| self.outstanding.get(&node).copied().unwrap_or(0);
        let mut replicas: SmallVec<Replica, 8> =
            targets.iter().map(|&Target { node, .. }| Replica { node, outstanding: outstanding(node) }).collect();
        self.policy.call(now, |policy, cx| policy.rank(cx, &mut replicas));
        for (position, replica) in replicas.iter().enumerate() {
            let Some(offset) = targets[position..].iter().position(|target| target.node == replica.node) else {
                self.policy.fail("returned a ranking with a duplicate or unknown replica")
            };
            targets.swap(position, position + offset);
        }
    }

    pub(super) fn on_sent(&mut self, now: SimTime, read: ReplicaRead) {
        self.open.insert(read, now);
        self.sent.push_back(read);
        *self.outstanding.entry(read.node).or_default() += 1;
        self.policy.call(now, |policy, cx| policy.on_sent(cx, read.node));
    }

    /// Reports a replica's answer to the policy. `load` is `None` if the replica failed.
    pub(super) fn on_response(&mut self, now: SimTime, read: ReplicaRead, load: Option<Load>) {
        self.expire(now);
        // A read is no longer open if it has been answered before, or reported as a timeout.
        if let Some(sent_at) = self.open.remove(&read) {
            let latency = Duration::from_nanos(now.since(sent_at).0);
            self.complete(now, Response { node: read.node, latency, load, timed_out: false });
        }
    }

    /// Reports to the policy the reads that have been unanswered for longer than the timeout.
    fn expire(&mut self, now: SimTime) {
        while let Some(&read) = self.sent.front()
            && self.open.get(&read).is_none_or(|&sent_at| now.since(sent_at) > self.timeout)
        {
            self.sent.pop_front();
            if self.open.remove(&read).is_some() {
                let latency = Duration::from_nanos(self.timeout.0);
                self.complete(now, Response { node: read.node, latency, load: None, timed_out: true });
            }
        }
    }

    fn complete(&mut self, now: SimTime, response: Response) {
        *self.outstanding.get_mut(&response.node).expect("it was asked") -= 1;
        self.policy.call(now, |policy, cx| policy.on_response(cx, response));
    }
}
