//! Audits gossip (Dynamo §4.8.1): each round reaches the configured number of peers, and views merge as the mode
//! requires.

use std::collections::VecDeque;

use smallvec::SmallVec;

use super::detector::DetectorAudit;
use super::step::{AuditedStep, PeerMessage};
use crate::kernel::ids::NodeId;
use crate::node::members::detector::Rumour;
use crate::node::members::gossip::GossipMessage;
use crate::node::message::Message;
use crate::node::outputs::{BackgroundTimer, Input};
use crate::protocol::admin::Admin;
use crate::protocol::config::{FAREWELL_PERIODS, GossipMode};
use crate::protocol::node_event::NodeEvent;
use crate::ring::{MemberStatus, View};

fn as_gossip<'a>(msg: &PeerMessage<'a>) -> Option<(NodeId, &'a GossipMessage)> {
    match msg.message {
        Message::Gossip(gossip) => Some((msg.peer_node(), gossip)),
        _ => None,
    }
}

/// Number of recent rounds whose membership changes count towards a push's wire size.
const PUSH_ROUNDS: usize = 32;

/// A process's view size at the start of each recent round, in push mode.
#[derive(Default)]
pub(super) struct GossipPushAudit(VecDeque<usize>);

impl GossipPushAudit {
    /// Checks the number of changes a push declares, which the traffic metrics rely on.
    pub(super) fn on_step(&mut self, step: &AuditedStep<'_>) {
        if step.background_timer != Some(BackgroundTimer::Gossip) || step.protocol().membership.mode != GossipMode::Push
        {
            return;
        }
        let Some(entries) = step.sent.iter().filter_map(as_gossip).find_map(|(_, message)| match message {
            GossipMessage::Tell { entries, .. } => Some(*entries as usize),
            _ => None,
        }) else {
            return self.0.clear();
        };
        let size = step.node.view().numbers().count();
        self.0.push_back(size);
        // Until the window is full, a push may also carry older changes.
        let is_full = self.0.len() > PUSH_ROUNDS;
        if is_full {
            self.0.pop_front();
        }
        let learnt = size - self.0[0];
        // An earlier incarnation's readiness enters the view without counting as a change.
        let is_valid = entries + 1 >= learnt && (entries <= learnt || !is_full);
        require!(
            step,
            GossipIsExchanged,
            is_valid,
            "gossiped the wrong number of recent membership changes (got {entries}, expected {learnt})"
        );
    }
}

pub(super) fn check_step(step: &AuditedStep<'_>, detector: &DetectorAudit) {
    match (step.input, step.received.as_ref().and_then(as_gossip)) {
        (Input::Wake(BackgroundTimer::Gossip), _) => on_round(step, detector),
        (Input::Admin(admin), _) => on_admin(step, *admin),
        (_, Some((from, GossipMessage::Tell { view, mode, together, .. }))) => {
            on_tell(step, from, view, (*mode, *together))
        }
        (_, Some((_, GossipMessage::Answer { view, .. }))) => check_view_merged(step, view),
        (_, Some((from, GossipMessage::Rumours { rumours, answers }))) => {
            for rumour in rumours {
                on_rumour(step, *rumour);
            }
            if !answers {
                check_rumours_forwarded(step, from, detector, rumours);
            }
        }
        _ => {}
    }
}

fn on_round(step: &AuditedStep<'_>, detector: &DetectorAudit) {
    let config = &step.protocol().membership;
    let mut peers: SmallVec<NodeId, 4> = SmallVec::new();
    for (peer, message) in step.sent.iter().filter_map(as_gossip) {
        let GossipMessage::Tell { view, mode, .. } = message else { continue };
        let is_known = step.member_status(peer) != MemberStatus::Unknown || config.seeds.contains(&peer);
        let is_valid_peer = is_known && peer != step.node_id && !peers.contains(&peer);
        require!(
            step,
            GossipIsExchanged,
            is_valid_peer,
            "chose {} as a gossip peer, but that node is unknown, already chosen or the sender itself",
            step.names().node(peer)
        );
        let is_accurate = view.hash() == step.node.view().hash() && *mode == config.mode;
        require!(
            step,
            GossipIsExchanged,
            is_accurate,
            "gossiped {}",
            if *mode == config.mode { "a membership view other than its own" } else { "in the wrong gossip mode" }
        );
        check_rumours_forwarded(step, peer, detector, &[]);
        peers.push(peer);
    }
    if step.protocol().gossip_peers.is_some() {
        let is_as_chosen = *peers == *step.chosen_peers().unwrap_or_default();
        return require!(step, GossipIsExchanged, is_as_chosen, "gossiped with other peers than the policy chose");
    }
    let fan_out = config.fan_out as usize;
    let is_unused_peer = |node: NodeId| {
        node != step.node_id
            && !peers.contains(&node)
            && (step.member_status(node) == MemberStatus::Member || config.seeds.contains(&node))
    };
    let has_too_few_peers = peers.len() < fan_out
        && step.member_status(step.node_id) == MemberStatus::Member
        && (0..step.cluster.count() as u32).map(NodeId).any(is_unused_peer);
    require!(
        step,
        GossipIsExchanged,
        peers.len() <= fan_out && !has_too_few_peers,
        "gossiped with the wrong number of peers (got {}, configured fan-out is {fan_out})",
        peers.len()
    );
}

fn on_admin(step: &AuditedStep<'_>, admin: Admin) {
    let is_member = |node| step.member_status(node) == MemberStatus::Member;
    let (is_applied, joining) = match admin {
        Admin::Join(node) => (is_member(node), Some(node)),
        Admin::Leave(node) => (!is_member(node), None),
        Admin::Replace { old, new } => (!is_member(old) || is_member(new), Some(new)),
    };
    require!(step, GossipIsExchanged, is_applied, "ignored a join, leave or replace command");
    if let Some(node) = joining.filter(|node| {
        *node != step.node_id && step.node_events.iter().any(|node_event| matches!(node_event, NodeEvent::ViewChanged))
    }) {
        let is_notified = step.has_sent(node, |message| matches!(message, Message::Gossip(_)));
        require!(
            step,
            GossipIsExchanged,
            is_notified,
            "did not notify {} that it was added to the cluster",
            step.names().node(node)
        );
    }
}

fn check_view_merged(step: &AuditedStep<'_>, view: &View) {
    let local_view = step.node.view();
    require!(
        step,
        GossipIsExchanged,
        local_view.hash() == view.hash() || local_view.difference(view).theirs == 0,
        "did not merge the membership changes that it received by gossip"
    );
}

fn on_tell(step: &AuditedStep<'_>, from: NodeId, view: &View, (mode, together): (GossipMode, bool)) {
    let has_changed = step.node_events.iter().any(|node_event| matches!(node_event, NodeEvent::ViewChanged));
    let mode = if mode != GossipMode::PushPull && is_past_farewell(step, from) { GossipMode::PushPull } else { mode };
    if mode != GossipMode::Pull {
        check_view_merged(step, view);
    }
    let answer = step.sent.iter().filter_map(as_gossip).find_map(|(to, message)| match message {
        GossipMessage::Answer { view, .. } if to == from => Some(view),
        _ => None,
    });
    if mode == GossipMode::Push {
        // The sender may have been a former member until this request announced its new join.
        require!(step, GossipIsExchanged, answer.is_none() || has_changed, "responded to push-only gossip");
    } else if !together
        && !has_changed
        && step.node.view().hash() != view.hash()
        && step.node.view().difference(view).mine > 0
    {
        let is_answered = answer.is_some_and(|answer| answer.hash() == step.node.view().hash());
        require!(
            step,
            GossipIsExchanged,
            is_answered,
            "did not send {} the membership changes missing from that node's view",
            step.names().node(from)
        );
    }
}

/// Returns whether no member chooses `node` as a peer any more, so that its own exchanges must go both ways.
fn is_past_farewell(step: &AuditedStep<'_>, node: NodeId) -> bool {
    let config = &step.protocol().membership;
    let (MemberStatus::Left(left_at) | MemberStatus::Replaced(left_at)) = step.member_status(node) else {
        return false;
    };
    !config.seeds.contains(&node)
        && config.gossip_every.is_none_or(|period| step.now.since(left_at).0 / FAREWELL_PERIODS >= period.0)
}

/// Checks that the node adopts a newer rumour, and refutes a suspicion of itself.
fn on_rumour(step: &AuditedStep<'_>, Rumour { node, incarnation, suspected }: Rumour) {
    let known_incarnation = step.node.number_of(node);
    let is_applied = match (node == step.node_id, suspected) {
        (true, true) => known_incarnation > Some(incarnation),
        (true, false) => true,
        (false, _) => known_incarnation >= Some(incarnation) || incarnation == 0 && !suspected,
    };
    require!(step, GossipIsExchanged, is_applied, "ignored gossip about the status of {}", step.names().node(node));
}

/// Checks that `peer` is told of every suspect that it did not report itself.
fn check_rumours_forwarded(
    step: &AuditedStep<'_>,
    peer: NodeId,
    detector: &DetectorAudit,
    received_rumours: &[Rumour],
) {
    let sent_rumours = step.sent.iter().filter_map(as_gossip).find_map(|(to, message)| match message {
        GossipMessage::Rumours { rumours, .. } if to == peer => Some(&rumours[..]),
        _ => None,
    });
    for &suspect in detector.suspects_to_gossip.iter().filter(|suspect| !step.trusts(**suspect)) {
        let is_reported = sent_rumours
            .unwrap_or(&[])
            .iter()
            .chain(received_rumours)
            .any(|rumour| rumour.node == suspect && rumour.suspected);
        require!(
            step,
            GossipIsExchanged,
            is_reported,
            "did not gossip its suspicion of {}",
            step.names().node(suspect)
        );
    }
}
