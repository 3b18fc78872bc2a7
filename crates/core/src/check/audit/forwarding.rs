//! Audits write forwarding (Dynamo §4.5, §5): an ineligible node forwards the write, and tries another coordinator on
//! timeout. `requests` audits the coordination itself.

use std::collections::BTreeMap;

use smallvec::SmallVec;

use super::detector::DetectorAudit;
use super::step::{AuditContext, AuditedStep};
use crate::kernel::ids::{KeyId, NodeId};
use crate::kernel::time::{SimTime, Span};
use crate::measure::humanize::timestamp;
use crate::node::message::Message;
use crate::node::outputs::{BackgroundTimer, Input, Timer};
use crate::protocol::config::{
    Coordination, Detector, Quorum, QuorumSettings, QuorumSettingsId, Unavailable, WriteCoordinator,
};
use crate::protocol::node_event::NodeEvent;
use crate::protocol::operation::{Outcome, RequestId};

/// A write that no coordinator has accepted yet.
struct PendingForward {
    key: KeyId,
    /// Resolved on each attempt, since a `replicate` step may change N in between.
    profile: QuorumSettingsId,
    preferred: Option<NodeId>,
    started_at: SimTime,
    tried: SmallVec<NodeId, 2>,
    /// When the current attempt times out.
    due: Option<SimTime>,
    /// The nodes that have answered the current poll that they are busy.
    busy: SmallVec<NodeId, 2>,
}

impl PendingForward {
    fn timeout(&self, step: &AuditedStep<'_>) -> Option<Span> {
        self.settings(step).put_timeout.into_iter().chain(step.admission().timeout).min()
    }

    fn settings<'a>(&self, step: &'a AuditedStep<'_>) -> &'a QuorumSettings {
        &step.protocol().profiles[usize::from(self.profile.0)]
    }
}

/// Audits one process's forwarded writes.
#[derive(Default)]
pub(super) struct ForwardingAudit(BTreeMap<RequestId, PendingForward>);

/// Returns the first N nodes matching `predicate`. Strict quorums consider only owners.
fn candidates(
    step: &AuditedStep<'_>,
    key: KeyId,
    profile: &QuorumSettings,
    predicate: impl Fn(NodeId) -> bool,
) -> SmallVec<NodeId, 4> {
    let ring = &step.placement.ring;
    let segment = step.segment(key);
    if ring.has_vnodes() {
        let scan_limit = if profile.quorum == Quorum::Strict { profile.n.into() } else { usize::MAX };
        return ring
            .vnode_owners(segment)
            .take(scan_limit)
            .filter(|&node| predicate(node))
            .take(profile.n.into())
            .collect();
    }
    let owners = ring.replicas_of(segment, profile.n.into());
    let list = if profile.quorum == Quorum::Strict { owners } else { ring.list(segment) };
    list.iter().copied().filter(|&node| predicate(node)).take(owners.len()).collect()
}

/// Returns whether the input is a write that this node must coordinate.
pub(super) fn should_coordinate(step: &AuditedStep<'_>) -> bool {
    let Input::Message { message: Message::Put { key, profile, forwarded, .. }, .. } = *step.input else {
        return false;
    };
    let eligible =
        || candidates(step, key, &step.protocol().profiles[usize::from(profile.0)], |node| step.trusts(node));
    match step.protocol().coordination.write_coordinator {
        _ if forwarded != RequestId::NONE || step.is_client_coordinator() => true,
        WriteCoordinator::Contacted => true,
        // The auditor does not track the queues of partitions, so it leaves it to the node whether it is busy.
        WriteCoordinator::Polled if step.protocol().coordination.busy_queue.is_some() && has_polled(step) => false,
        WriteCoordinator::First => eligible().first() == Some(&step.node_id),
        WriteCoordinator::AnyOfList | WriteCoordinator::Polled | WriteCoordinator::FastestReader => {
            eligible().contains(&step.node_id)
        }
    }
}

fn has_polled(step: &AuditedStep<'_>) -> bool {
    step.sent.iter().any(|msg| matches!(msg.message, Message::Poll { .. }))
}

fn put_reply_outcome(step: &AuditedStep<'_>) -> Option<Outcome> {
    step.sent.iter().find_map(|msg| match msg.message {
        Message::PutReply { outcome, .. } => Some(*outcome),
        _ => None,
    })
}

impl ForwardingAudit {
    pub(super) fn on_step(&mut self, step: &AuditedStep<'_>, detector: &mut DetectorAudit) {
        match step.input {
            Input::Message { from, message: Message::Put { key, profile, put, .. }, .. } => {
                let coordinates =
                    step.node_events.iter().any(|node_event| matches!(node_event, NodeEvent::Coordinated { .. }));
                if !should_coordinate(step) {
                    require!(
                        step,
                        RequestsReachReplicas,
                        !coordinates,
                        "coordinated a write of {} that it should have forwarded",
                        step.names().key(*key)
                    );
                    let profile = *profile;
                    let tried = SmallVec::new();
                    self.check_forward(
                        step,
                        PendingForward {
                            key: *key,
                            profile,
                            preferred: put.preferred,
                            started_at: step.arrived_at,
                            tried,
                            due: None,
                            busy: SmallVec::new(),
                        },
                    );
                } else if let Some(from) = from.as_node() {
                    let is_ack = |message: &Message| match message {
                        Message::ForwardAck { refused, .. } => refused.is_none() == coordinates,
                        _ => false,
                    };
                    require!(
                        step,
                        RequestsReachReplicas,
                        step.has_sent(from, is_ack),
                        "did not respond to a forwarded write"
                    );
                }
            }
            Input::Message { message: Message::ForwardAck { request, refused }, .. } => {
                let Some(forward) = self.0.remove(request) else { return };
                // After a second attempt, the first node may still be coordinating the write.
                let outcome = refused.map(|outcome| if forward.tried.len() > 1 { Outcome::Timeout } else { outcome });
                let is_resolved = put_reply_outcome(step) == outcome && !step.node.is_request_pending(*request);
                require!(step, RepliesFollowAnswers, is_resolved, "did not handle the response to a forwarded write");
            }
            Input::Message { message: Message::Refused(refused), .. } => {
                if let Message::Put { forwarded, .. } = **refused
                    && let Some(forward) = self.0.remove(&forwarded)
                {
                    self.check_retry(step, forward);
                }
            }
            Input::Message { from, message: Message::PollAck { request, busy_queue: Some(_) }, .. } => {
                let Some(forward) = self.0.get_mut(request) else { return };
                forward.busy.extend(from.as_node());
                if !step.node.is_request_pending(*request)
                    && let Some(forward) = self.0.remove(request)
                {
                    self.check_retry(step, forward);
                }
            }
            Input::Message { message: Message::PollAck { request: id, .. }, .. } | Input::Timer(Timer::Late(id)) => {
                if let Some(forward) = self.0.remove(id) {
                    self.check_retry(step, forward);
                }
            }
            Input::Timer(Timer::Peer(id) | Timer::Deadline(id)) | Input::Wake(BackgroundTimer::Deadline(id)) => {
                let Some(forward) = self.0.remove(id) else { return };
                let is_on_time = forward.due.is_some_and(|due| step.is_on_time(due));
                require!(step, TimeoutsAreKept, is_on_time, "timed out a forwarded write at the wrong time");
                if let (Input::Timer(Timer::Peer(_)), Some(&node)) = (step.input, forward.tried.last()) {
                    detector.record_timeout(node, true);
                }
                self.check_retry(step, forward);
            }
            _ => {}
        }
    }

    pub(super) fn check_deadlines(&self, ctx: &AuditContext<'_>) {
        for due in self.0.values().filter_map(|forward| forward.due) {
            require!(
                ctx,
                TimeoutsAreKept,
                !ctx.is_overdue(due),
                "did not time out a forwarded write at its deadline of {}",
                timestamp(due)
            );
        }
    }

    fn check_retry(&mut self, step: &AuditedStep<'_>, forward: PendingForward) {
        if forward.timeout(step).is_none_or(|timeout| step.now < forward.started_at + timeout) {
            self.check_forward(step, forward);
        } else {
            let has_failed = step.sent.len() == 1 && put_reply_outcome(step) == Some(Outcome::Timeout);
            require!(step, TimeoutsAreKept, has_failed, "did not fail a forwarded write after its timeout");
        }
    }

    /// Checks that the step polls every eligible coordinator.
    fn check_poll(&mut self, step: &AuditedStep<'_>, forward: PendingForward, eligible: &[NodeId]) {
        let polls_all =
            eligible.iter().all(|&node| step.has_sent(node, |message| matches!(message, Message::Poll { .. })));
        require!(
            step,
            RequestsReachReplicas,
            polls_all,
            "did not ask every node that could coordinate a write whether it was available"
        );
        if let Some(&Message::Poll { request, .. }) = step.sent.last().map(|msg| msg.message) {
            let deadline =
                forward.timeout(step).map_or(SimTime::MAX, |timeout| step.now.max(forward.started_at + timeout));
            self.0.insert(
                request,
                PendingForward { due: Some(deadline.min(step.now + Coordination::POLL_TIMEOUT)), ..forward },
            );
        }
    }

    /// Checks that the step forwards the write to an eligible coordinator, or reports that none exists.
    fn check_forward(&mut self, step: &AuditedStep<'_>, mut forward: PendingForward) {
        let coordination = step.protocol().coordination;
        let name = step.names().key(forward.key);
        let is_untried = |node| !forward.tried.contains(&node);
        let mut eligible =
            candidates(step, forward.key, forward.settings(step), |node| is_untried(node) && step.trusts(node));
        if eligible.is_empty()
            && step.protocol().detector != Detector::Perfect
            && coordination.unavailable == Unavailable::Tried
        {
            eligible = candidates(step, forward.key, forward.settings(step), is_untried);
        }
        match (coordination.write_coordinator, forward.preferred) {
            (WriteCoordinator::First, _) => eligible.truncate(1),
            (WriteCoordinator::FastestReader, Some(fastest)) if eligible.contains(&fastest) => {
                eligible.retain(|node| *node == fastest)
            }
            (WriteCoordinator::Polled, _) => match step.input {
                Input::Message { from, message: Message::PollAck { busy_queue: None, .. }, .. } => {
                    eligible = from.as_node().into_iter().collect()
                }
                _ if !forward.busy.is_empty() => eligible = forward.busy.iter().copied().collect(),
                Input::Timer(Timer::Late(_)) => {}
                _ if eligible.is_empty() => {}
                _ => return self.check_poll(step, forward, &eligible),
            },
            _ => {}
        }
        let sent = step.sent.iter().find_map(|msg| match *msg.message {
            Message::Put { forwarded, .. } => Some((msg.peer_node(), forwarded)),
            _ => None,
        });
        let Some((to, id)) = sent else {
            let outcome = if forward.tried.is_empty() { Outcome::NoCoordinator } else { Outcome::Timeout };
            let has_cause = eligible.is_empty() && put_reply_outcome(step) == Some(outcome);
            return require!(
                step,
                FailuresAreExplained,
                has_cause,
                "neither coordinated nor forwarded a write of {name}"
            );
        };
        require!(
            step,
            RequestsReachReplicas,
            eligible.contains(&to),
            "forwarded a write of {name} to {}, which is not an eligible coordinator",
            step.names().node(to)
        );
        forward.tried.push(to);
        forward.busy.clear();
        let deadline = forward.timeout(step).map(|timeout| step.now.max(forward.started_at + timeout));
        forward.due =
            coordination.forward_timeout().map(|timeout| step.now + timeout).into_iter().chain(deadline).min();
        self.0.insert(id, forward);
    }
}
