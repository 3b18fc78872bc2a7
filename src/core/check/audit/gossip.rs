//! Gossip (Dynamo §4.8.1): a round goes to as many peers as configured, and each side learns what the mode says.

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
use crate::protocol::config::GossipMode;
use crate::protocol::node_event::NodeEvent;
use crate::ring::{MemberStatus, View};

fn gossip_of<'a>(mail: &PeerMessage<'a>) -> Option<(NodeId, &'a GossipMessage)> {
    match mail.message {
        Message::Gossip(gossip) => Some((mail.peer_node(), gossip)),
        _ => None,
    }
}

/// A push's size on the wire counts the membership changes of this many rounds.
const PUSH_ROUNDS: usize = 32;

/// The sizes of a process's view at the start of its last rounds, where gossip pushes.
#[derive(Default)]
pub(super) struct GossipPushAudit(VecDeque<usize>);

impl GossipPushAudit {
    /// Traffic is measured by the changes that a message says it carries.
    pub fn on_step(&mut self, at: &AuditedStep<'_>) {
        if at.background_timer != Some(BackgroundTimer::Gossip) || at.protocol().membership.mode != GossipMode::Push {
            return;
        }
        let Some(entries) = at.sent.iter().filter_map(gossip_of).find_map(|(_, message)| match message {
            GossipMessage::Tell { entries, .. } => Some(*entries as usize),
            _ => None,
        }) else {
            return self.0.clear();
        };
        let size = at.node.view().numbers().count();
        self.0.push_back(size);
        // Before that the push may also carry what was learnt before the first of these rounds.
        let is_full = self.0.len() > PUSH_ROUNDS;
        if is_full {
            self.0.pop_front();
        }
        let learnt = size - self.0[0];
        // A readiness of an earlier incarnation is taken into the view without being news.
        let is_right = entries + 1 >= learnt && (entries <= learnt || !is_full);
        require!(at, GossipIsExchanged, is_right, "pushed {entries} changes and has lately learnt {learnt}");
    }
}

pub(super) fn check_step(at: &AuditedStep<'_>, suspicions: &DetectorAudit) {
    match (at.input, at.received.as_ref().and_then(gossip_of)) {
        (Input::Wake(BackgroundTimer::Gossip), _) => on_round(at, suspicions),
        (Input::Admin(admin), _) => on_admin(at, *admin),
        (_, Some((from, GossipMessage::Tell { view, mode, together, .. }))) => {
            on_tell(at, from, view, (*mode, *together))
        }
        (_, Some((_, GossipMessage::Answer { view, .. }))) => has_learnt(at, view),
        (_, Some((from, GossipMessage::Rumours { rumours, answers }))) => {
            for rumour in rumours {
                on_rumour(at, *rumour);
            }
            if !answers {
                passes_rumours_on(at, from, suspicions, rumours);
            }
        }
        _ => {}
    }
}

fn on_round(at: &AuditedStep<'_>, suspicions: &DetectorAudit) {
    let config = &at.protocol().membership;
    let mut peers: SmallVec<[NodeId; 4]> = SmallVec::new();
    for (peer, message) in at.sent.iter().filter_map(gossip_of) {
        let GossipMessage::Tell { view, mode, .. } = message else { continue };
        let is_known = at.member_status(peer) != MemberStatus::Unknown || config.seeds.contains(&peer);
        let is_peer = is_known && peer != at.node_id && !peers.contains(&peer);
        require!(at, GossipIsExchanged, is_peer, "chose {} as a peer", at.names().node(peer));
        let is_true = view.hash() == at.node.view().hash() && *mode == config.mode;
        require!(at, GossipIsExchanged, is_true, "gossiped another view or mode than its own");
        passes_rumours_on(at, peer, suspicions, &[]);
        peers.push(peer);
    }
    let fan_out = config.fan_out as usize;
    let is_left_out = |node: NodeId| {
        node != at.node_id
            && !peers.contains(&node)
            && (at.member_status(node) == MemberStatus::Member || config.seeds.contains(&node))
    };
    let is_short = peers.len() < fan_out
        && at.member_status(at.node_id) == MemberStatus::Member
        && (0..at.cluster.count() as u32).map(NodeId).any(is_left_out);
    require!(
        at,
        GossipIsExchanged,
        peers.len() <= fan_out && !is_short,
        "gossiped with {} of {fan_out} peers",
        peers.len()
    );
}

fn on_admin(at: &AuditedStep<'_>, admin: Admin) {
    let is_member = |node| at.member_status(node) == MemberStatus::Member;
    let (is_done, comes) = match admin {
        Admin::Join(node) => (is_member(node), Some(node)),
        Admin::Leave(node) => (!is_member(node), None),
        Admin::Replace { old, new } => (!is_member(old) || is_member(new), Some(new)),
    };
    require!(at, GossipIsExchanged, is_done, "ignored an administrator's command");
    if let Some(node) = comes.filter(|node| {
        *node != at.node_id && at.node_events.iter().any(|node_event| matches!(node_event, NodeEvent::ViewChanged))
    }) {
        let is_told = at.has_sent(node, |message| matches!(message, Message::Gossip(_)));
        require!(at, GossipIsExchanged, is_told, "did not tell {} that it joins", at.names().node(node));
    }
}

fn has_learnt(at: &AuditedStep<'_>, view: &View) {
    let mine = at.node.view();
    require!(
        at,
        GossipIsExchanged,
        mine.hash() == view.hash() || mine.difference(view).theirs == 0,
        "did not learn from gossip"
    );
}

fn on_tell(at: &AuditedStep<'_>, from: NodeId, view: &View, (mode, together): (GossipMode, bool)) {
    let has_changed = at.node_events.iter().any(|node_event| matches!(node_event, NodeEvent::ViewChanged));
    if mode != GossipMode::Pull {
        has_learnt(at, view);
    }
    let answer = at.sent.iter().filter_map(gossip_of).find_map(|(to, message)| match message {
        GossipMessage::Answer { view, .. } if to == from => Some(view),
        _ => None,
    });
    if mode == GossipMode::Push {
        require!(at, GossipIsExchanged, answer.is_none(), "answered a push");
    } else if !together
        && !has_changed
        && at.node.view().hash() != view.hash()
        && at.node.view().difference(view).mine > 0
    {
        let is_answered = answer.is_some_and(|answer| answer.hash() == at.node.view().hash());
        require!(at, GossipIsExchanged, is_answered, "did not tell {} what it lacks", at.names().node(from));
    }
}

/// A node knows the newest rumour about a peer, and denies a suspicion of itself.
fn on_rumour(at: &AuditedStep<'_>, Rumour { node, incarnation: number, suspected }: Rumour) {
    let known = at.node.number_of(node);
    let is_taken = match (node == at.node_id, suspected) {
        (true, true) => known > Some(number),
        (true, false) => true,
        (false, _) => known >= Some(number) || number == 0 && !suspected,
    };
    require!(at, GossipIsExchanged, is_taken, "ignored a rumour about {}", at.names().node(node));
}

/// A peer is told of all suspects, except those that it has named itself.
fn passes_rumours_on(at: &AuditedStep<'_>, peer: NodeId, suspicions: &DetectorAudit, theirs: &[Rumour]) {
    let mine = at.sent.iter().filter_map(gossip_of).find_map(|(to, message)| match message {
        GossipMessage::Rumours { rumours, .. } if to == peer => Some(&rumours[..]),
        _ => None,
    });
    for &suspect in suspicions.suspects_to_gossip.iter().filter(|suspect| !at.trusts(**suspect)) {
        let is_named =
            mine.unwrap_or(&[]).iter().chain(theirs).any(|rumour| rumour.node == suspect && rumour.suspected);
        require!(at, GossipIsExchanged, is_named, "did not pass on its suspicion of {}", at.names().node(suspect));
    }
}
