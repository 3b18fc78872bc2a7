//! Failure detection by pings, as in ScyllaDB and Garage: each node pings all members, and suspects a member after a
//! number of consecutive unanswered pings.
//!
//! Any message from the suspected peer clears the suspicion. If announcements are configured, as in
//! `riak_core_node_watcher`, only the peer's announcement that it is up does so. A node announces itself when it
//! restarts, periodically, and in answer to a peer's announcement.
//!
//! With `needs_answer`, only the answer to this node's own ping or announcement counts, because the link must work in
//! both directions. A suspect's ping or announcement is then returned, as in ScyllaDB's `gossiper::mark_alive`.
//!
//! For speed, pings that are certain to succeed are counted but not simulated. They are simulated while a fault affects
//! the network, the sender or the receiver, and for `every` + `timeout` afterwards. They are always simulated if the
//! network has loss, bandwidth limits or `links`, or if a round trip exceeds the timeout with probability 10⁻¹² or
//! more.

use std::collections::VecDeque;

use crate::kernel::ids::NodeId;
use crate::kernel::map::Map;
use crate::kernel::time::SimTime;
use crate::node::Context;
use crate::node::context::PeriodicTask;
use crate::node::members::heartbeat;
use crate::node::message::Message;
use crate::node::outputs::BackgroundTimer;
use crate::protocol::config::Detector;

/// The state of a node's ping-based failure detector.
#[derive(Debug, Default)]
pub(crate) struct PingState {
    /// The ping rounds whose timeout has not expired, oldest first, each with its start time and the pinged peers.
    rounds: VecDeque<(SimTime, Vec<NodeId>)>,
    /// When each peer last answered a ping.
    answered_at: Map<NodeId, SimTime>,
    /// When this node's next periodic announcement that it is up is due. The announcement goes out with the first ping
    /// round from then on.
    announces_at: SimTime,
}

/// Returns whether this node suspects a peer until the peer announces that it is up. False for a coordinator inside a
/// client, which runs no ping rounds and probes instead.
pub(crate) fn awaits_announcements(cx: &Context) -> bool {
    cx.shared.config.detector.announces_within().is_some() && !cx.is_client_coordinator()
}

/// Schedules the periodic announcements at the start of the process, if they are configured. A restarted node also
/// announces itself immediately.
pub(crate) fn start(cx: &mut Context) {
    let Detector::Ping { announce_every: Some(period), .. } = cx.shared.config.detector else { return };
    cx.memory.pings.announces_at = cx.now + cx.initial_offset(PeriodicTask::Announcement, period);
    if cx.disk.incarnation > 0 {
        let placement = cx.placement();
        announce(cx, &placement.monitored_nodes(true));
    }
}

fn announce(cx: &mut Context, peers: &[NodeId]) {
    let op = cx.next_background_op();
    let me = cx.id;
    for &peer in peers.iter().filter(|&&peer| peer != me) {
        cx.out.send_to_node(peer, op, Message::Announcement { answers: false });
    }
}

/// Pings all other members. A ping over a link without recent faults is not simulated, and counts as answered.
pub(crate) fn on_timer(cx: &mut Context) {
    let Detector::Ping { every, timeout, announce_every, .. } = cx.shared.config.detector else {
        unreachable!("a detector with rounds sends either heartbeats or pings")
    };
    cx.out.set_background_timer(every, BackgroundTimer::Heartbeat);
    let due = cx.memory.pings.announces_at;
    if let Some(period) = announce_every
        && due <= cx.now
    {
        cx.memory.pings.announces_at = due + period * (cx.now.since(due).0 / period.0 + 1);
        // The announcement goes only to suspected peers, because it would change nothing at the other peers.
        let suspects: Vec<NodeId> = cx.memory.detector.suspects().collect();
        announce(cx, &suspects);
    }
    let placement = cx.placement();
    let op = cx.next_background_op();
    // A banned node gets no answer even over healthy links, so all pings are simulated while any node is banned.
    let may_skip = cx.shared.quiescent_links.is_quiescent(cx.now, cx.id) && !cx.shared.has_banned_nodes();
    let mut peers = Vec::new();
    for &peer in placement.monitored_nodes(cx.shared.config.monitors_joiners()).iter().filter(|&&node| node != cx.id) {
        if may_skip
            && cx.shared.quiescent_links.is_quiescent(cx.now, peer)
            && !cx.memory.detector.has_recent_failure(peer)
        {
            cx.shared.quiescent_links.skipped_pings.push(peer);
        } else {
            cx.out.send_to_node(peer, op, Message::Probe { sent_at: cx.now });
            peers.push(peer);
        }
    }
    if !peers.is_empty() {
        cx.memory.pings.rounds.push_back((cx.now, peers));
        cx.out.set_background_timer(timeout, BackgroundTimer::PingTimeout);
    }
}

/// Pings a suspect that has sent a ping, if only an answer can clear the suspicion.
pub(crate) fn return_ping(cx: &mut Context, peer: NodeId) {
    if cx.shared.config.detector.needs_answer() && !cx.trusts(peer) && !awaits_announcements(cx) {
        let op = cx.next_background_op();
        cx.out.send_to_node(peer, op, Message::Probe { sent_at: cx.now });
    }
}

/// Announces this node to a suspect that has announced itself, if only an answer can clear the suspicion.
pub(crate) fn return_announcement(cx: &mut Context, peer: NodeId) {
    if cx.shared.config.detector.needs_answer() && !cx.trusts(peer) {
        announce(cx, &[peer]);
    }
}

pub(crate) fn on_ack(cx: &mut Context, peer: NodeId) {
    if matches!(cx.shared.config.detector, Detector::Ping { .. }) {
        cx.memory.pings.answered_at.insert(peer, cx.now);
    }
}

/// Handles the timeout of the oldest ping round: counts a failure for each peer that has not answered since that round
/// began.
pub(crate) fn on_timeout(cx: &mut Context) {
    let Detector::Ping { failures, .. } = cx.shared.config.detector else {
        unreachable!("only the ping detector waits for pings")
    };
    let (began_at, peers) = cx.memory.pings.rounds.pop_front().expect("each ping timeout belongs to a pending round");
    for peer in peers {
        let is_silent = cx.memory.pings.answered_at.get(&peer).is_none_or(|&answered_at| answered_at < began_at);
        if is_silent && cx.memory.detector.count_failure(peer, failures) {
            heartbeat::on_suspected(cx, peer);
        }
    }
}
