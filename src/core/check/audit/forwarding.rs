//! Who coordinates a write (Dynamo §4.5, §5): a node that may not forwards it, and tries another after the timeout.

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

/// A write that no coordinator has taken over.
struct Forward {
    key: KeyId,
    /// Each try uses the settings of its time, since a `replicate` step may change N in between.
    profile: QuorumSettingsId,
    preferred: Option<NodeId>,
    began_at: SimTime,
    tried: SmallVec<[NodeId; 2]>,
    /// When the last node tried has had its time.
    due: Option<SimTime>,
}

impl Forward {
    fn timeout(&self, at: &AuditedStep<'_>) -> Option<Span> {
        self.settings(at).put_timeout.into_iter().chain(at.admission().timeout).min()
    }

    fn settings<'a>(&self, at: &'a AuditedStep<'_>) -> &'a QuorumSettings {
        &at.protocol().profiles[usize::from(self.profile.0)]
    }
}

/// The writes that one process has forwarded.
#[derive(Default)]
pub(super) struct ForwardingAudit(BTreeMap<RequestId, Forward>);

/// The first N nodes that pass a test; in a strict quorum only owners.
fn candidates(
    at: &AuditedStep<'_>,
    key: KeyId,
    profile: &QuorumSettings,
    passes: impl Fn(NodeId) -> bool,
) -> SmallVec<[NodeId; 4]> {
    let ring = &at.placement.ring;
    let segment = at.segment(key);
    if ring.has_vnodes() {
        let within = if profile.quorum == Quorum::Strict { profile.n.into() } else { usize::MAX };
        return ring.vnode_owners(segment).take(within).filter(|&node| passes(node)).take(profile.n.into()).collect();
    }
    let owners = ring.replicas_of(segment, profile.n.into());
    let list = if profile.quorum == Quorum::Strict { owners } else { ring.list(segment) };
    list.iter().copied().filter(|&node| passes(node)).take(owners.len()).collect()
}

/// Whether the input is a write that this node is to coordinate.
pub(super) fn should_coordinate(at: &AuditedStep<'_>) -> bool {
    let Input::Message { message: Message::Put { key, profile, forwarded, .. }, .. } = *at.input else { return false };
    let able = || candidates(at, key, &at.protocol().profiles[usize::from(profile.0)], |node| at.trusts(node));
    match at.protocol().coordination.write_coordinator {
        _ if forwarded != RequestId::NONE || at.is_client_coordinator() => true,
        WriteCoordinator::Contacted => true,
        WriteCoordinator::First => able().first() == Some(&at.node_id),
        WriteCoordinator::AnyOfList | WriteCoordinator::Polled | WriteCoordinator::FastestReader => {
            able().contains(&at.node_id)
        }
    }
}

fn reply_of(at: &AuditedStep<'_>) -> Option<Outcome> {
    at.sent.iter().find_map(|mail| match mail.message {
        Message::PutReply { outcome, .. } => Some(*outcome),
        _ => None,
    })
}

impl ForwardingAudit {
    pub fn on_step(&mut self, at: &AuditedStep<'_>, suspicions: &mut DetectorAudit) {
        match at.input {
            Input::Message { from, message: Message::Put { key, profile, put, .. }, .. } => {
                let coordinates =
                    at.node_events.iter().any(|node_event| matches!(node_event, NodeEvent::Coordinated { .. }));
                if !should_coordinate(at) {
                    require!(
                        at,
                        RequestsReachReplicas,
                        !coordinates,
                        "coordinated {} out of turn",
                        at.names().key(*key)
                    );
                    let profile = *profile;
                    let tried = SmallVec::new();
                    self.send(
                        at,
                        Forward {
                            key: *key,
                            profile,
                            preferred: put.preferred,
                            began_at: at.arrived_at,
                            tried,
                            due: None,
                        },
                    );
                } else if let Some(from) = from.as_node() {
                    let is_ack = |message: &Message| match message {
                        Message::ForwardAck { refused, .. } => refused.is_none() == coordinates,
                        _ => false,
                    };
                    require!(at, RequestsReachReplicas, at.has_sent(from, is_ack), "did not answer a forwarded write");
                }
            }
            Input::Message { message: Message::ForwardAck { request, refused }, .. } => {
                let Some(forward) = self.0.remove(request) else { return };
                // After a second try the first node may be coordinating it.
                let outcome = refused.map(|outcome| if forward.tried.len() > 1 { Outcome::Timeout } else { outcome });
                let is_done = reply_of(at) == outcome && !at.node.is_request_pending(*request);
                require!(at, RepliesFollowAnswers, is_done, "did not act on the answer to a forwarded write");
            }
            Input::Message { message: Message::Refused(refused), .. } => {
                if let Message::Put { forwarded, .. } = **refused
                    && let Some(forward) = self.0.remove(&forwarded)
                {
                    self.send_again(at, forward);
                }
            }
            Input::Message { message: Message::PollAck { request: id }, .. } | Input::Timer(Timer::Late(id)) => {
                if let Some(forward) = self.0.remove(id) {
                    self.send_again(at, forward);
                }
            }
            Input::Timer(Timer::Peer(id) | Timer::Deadline(id)) | Input::Wake(BackgroundTimer::Deadline(id)) => {
                let Some(forward) = self.0.remove(id) else { return };
                let is_on_time = forward.due.is_some_and(|due| at.is_on_time(due));
                require!(at, TimeoutsAreKept, is_on_time, "gave up a forwarded write at the wrong time");
                if let (Input::Timer(Timer::Peer(_)), Some(&node)) = (at.input, forward.tried.last()) {
                    suspicions.record_timeout(node, true);
                }
                self.send_again(at, forward);
            }
            _ => {}
        }
    }

    pub fn check_deadlines(&self, at: &AuditContext<'_>) {
        for due in self.0.values().filter_map(|forward| forward.due) {
            require!(
                at,
                TimeoutsAreKept,
                !at.is_overdue(due),
                "missed the timeout of a forwarded write at {}",
                timestamp(due)
            );
        }
    }

    fn send_again(&mut self, at: &AuditedStep<'_>, forward: Forward) {
        if forward.timeout(at).is_none_or(|timeout| at.now < forward.began_at + timeout) {
            self.send(at, forward);
        } else {
            let has_failed = at.sent.len() == 1 && reply_of(at) == Some(Outcome::Timeout);
            require!(at, TimeoutsAreKept, has_failed, "did not fail a forwarded write after its timeout");
        }
    }

    /// The step polls all that may coordinate the write.
    fn poll(&mut self, at: &AuditedStep<'_>, forward: Forward, able: &[NodeId]) {
        let polls_all = able.iter().all(|&node| at.has_sent(node, |message| matches!(message, Message::Poll { .. })));
        require!(at, RequestsReachReplicas, polls_all, "did not poll all that may coordinate a write");
        if let Some(&Message::Poll { request }) = at.sent.last().map(|mail| mail.message) {
            let deadline = forward.timeout(at).map_or(SimTime::MAX, |timeout| at.now.max(forward.began_at + timeout));
            self.0.insert(request, Forward { due: Some(deadline.min(at.now + Coordination::POLL_TIMEOUT)), ..forward });
        }
    }

    /// The step sends the write to a node that may coordinate it, or says that there is none.
    fn send(&mut self, at: &AuditedStep<'_>, mut forward: Forward) {
        let coordination = at.protocol().coordination;
        let name = at.names().key(forward.key);
        let is_new = |node| !forward.tried.contains(&node);
        let mut able = candidates(at, forward.key, forward.settings(at), |node| is_new(node) && at.trusts(node));
        if able.is_empty()
            && at.protocol().detector != Detector::Perfect
            && coordination.unavailable == Unavailable::Tried
        {
            able = candidates(at, forward.key, forward.settings(at), is_new);
        }
        match (coordination.write_coordinator, forward.preferred) {
            (WriteCoordinator::First, _) => able.truncate(1),
            (WriteCoordinator::FastestReader, Some(fastest)) if able.contains(&fastest) => {
                able.retain(|node| *node == fastest)
            }
            (WriteCoordinator::Polled, _) => match at.input {
                Input::Message { from, message: Message::PollAck { .. }, .. } => {
                    able = from.as_node().into_iter().collect()
                }
                Input::Timer(Timer::Late(_)) => {}
                _ if able.is_empty() => {}
                _ => return self.poll(at, forward, &able),
            },
            _ => {}
        }
        let sent = at.sent.iter().find_map(|mail| match *mail.message {
            Message::Put { forwarded, .. } => Some((mail.peer_node(), forwarded)),
            _ => None,
        });
        let Some((to, id)) = sent else {
            let outcome = if forward.tried.is_empty() { Outcome::NoCoordinator } else { Outcome::Timeout };
            let has_cause = able.is_empty() && reply_of(at) == Some(outcome);
            return require!(
                at,
                FailuresAreExplained,
                has_cause,
                "neither coordinated nor forwarded a write of {name}"
            );
        };
        require!(at, RequestsReachReplicas, able.contains(&to), "forwarded {name} to {}", at.names().node(to));
        forward.tried.push(to);
        let deadline = forward.timeout(at).map(|timeout| at.now.max(forward.began_at + timeout));
        forward.due = coordination.forward_timeout().map(|timeout| at.now + timeout).into_iter().chain(deadline).min();
        self.0.insert(id, forward);
    }
}
