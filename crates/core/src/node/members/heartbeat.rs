//! The messages and timers of failure detection: probes of suspected peers, and the heartbeats that phi accrual needs.
//! Dynamo §4.8.3 does without heartbeats; only its "early designs … used a decentralized failure detector".
//!
//! `detector` decides which peers are suspected. This file feeds the detector and reports its decisions to observers.

use crate::kernel::ids::NodeId;
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::time::Span;
use crate::node::Context;
use crate::node::context::PeriodicTask;
use crate::node::members::{counters, detector_policy, ping};
use crate::node::message::Message;
use crate::node::outputs::BackgroundTimer;
use crate::protocol::config::{Config, CrashVisibility, Detector, InitialPeerStatus};
use crate::protocol::coverage::CoveragePoint;
use crate::protocol::node_event::NodeEvent;
use crate::protocol::policy::Evidence;

/// How often a node with a heartbeat or ping detector tries to reconnect to a suspected peer, in runs where connections
/// can be refused.
const RECONNECT_INTERVAL: Span = Span::from_secs(1);

/// Records and reports that the failure detector has begun to suspect `peer`.
pub(crate) fn on_suspected(cx: &mut Context, peer: NodeId) {
    cx.stats.suspicions += 1;
    cx.memory.suspected_at.insert(peer, cx.now);
    cx.out.notify(NodeEvent::Suspected { peer });
}

/// Handles proof that a peer is down: the peer has refused a connection, or announced its shutdown.
pub(crate) fn on_peer_down(cx: &mut Context, peer: NodeId) {
    if cx.shared.config.detection.is_some() {
        detector_policy::on_failure(cx, peer, Evidence::Down);
    } else if !cx.shared.certain && cx.memory.detector.suspect(peer) {
        on_suspected(cx, peer);
        start_probing(cx);
    }
}

/// Notifies the other members that this process is shutting down.
pub(crate) fn announce_shutdown(cx: &mut Context) {
    let placement = cx.placement();
    let me = cx.id;
    let op = cx.next_background_op();
    for &peer in placement.ring.members().iter().filter(|&&peer| peer != me && placement.ring.is_member(me)) {
        cx.out.send_to_node(peer, op, Message::ShuttingDown { life: cx.disk.incarnation });
    }
}

/// Handles a peer's announcement that the given incarnation of its process is shutting down.
pub(crate) fn on_peer_shutdown(cx: &mut Context, peer: NodeId, incarnation: u32) {
    cx.out.reach(CoveragePoint::ShutdownAnnounced);
    cx.memory.shut_down_peers.insert(peer, incarnation);
    if !mutant::is(Mutant::IGNORES_SHUTDOWN) {
        on_peer_down(cx, peer);
    }
}

/// Returns whether a message proves that its sender is up. If so, the sender's announced shutdown is forgotten.
///
/// A message sent before a shutdown may arrive after the notice of that shutdown. After such a notice, only the answer
/// to a probe, an `Announcement` or a heartbeat of a later incarnation clears the suspicion. If heartbeats are
/// gossiped, or pings need an answer, only an answer ever does.
#[inline(always)]
pub(crate) fn proves_sender_is_up(cx: &mut Context, peer: NodeId, message: &Message) -> bool {
    let is_proof = match (message, cx.memory.shut_down_peers.get(&peer)) {
        (Message::Refused(_) | Message::ShuttingDown { .. }, _) => false,
        (Message::Announcement { answers }, _) => *answers || !cx.shared.config.detector.needs_answer(),
        _ if ping::awaits_announcements(cx) && !cx.trusts(peer) => false,
        (Message::ProbeAck, _) => true,
        _ if cx.shared.config.gossips_heartbeats() || cx.shared.config.detector.needs_answer() => false,
        (Message::Heartbeat { life: incarnation }, Some(ended)) => incarnation > ended,
        (_, None) => true,
        (_, Some(_)) => cx.trusts(peer),
    };
    if is_proof && !cx.memory.shut_down_peers.is_empty() {
        cx.memory.shut_down_peers.remove(&peer);
    }
    is_proof
}

/// Reports to the failure detector that a peer has not answered in time, and starts probing if the peer is now
/// suspected.
pub(crate) fn on_peer_timeout(cx: &mut Context, peer: NodeId) {
    // Cassandra convicts only in its gossip rounds, which make allowance for a pause of the node itself.
    if cx.shared.config.gossips_heartbeats() {
        return;
    }
    if cx.shared.quiescent_links.skips_rounds && matches!(cx.shared.config.detector, Detector::Phi { .. }) {
        return;
    }
    if peer != cx.id && cx.shared.config.detection.is_some() {
        detector_policy::on_failure(cx, peer, Evidence::Timeout);
    } else if peer != cx.id && cx.memory.detector.on_timeout(&cx.shared.config.detector, cx.now, peer) {
        on_suspected(cx, peer);
        start_probing(cx);
    }
}

/// Returns the period at which suspected peers are probed, or `None` if the configuration needs no probes.
pub(crate) fn probe_period(config: &Config) -> Option<Span> {
    match config.detector {
        Detector::Local { retry_every, .. } | Detector::Gossiped { retry_every, .. } => Some(retry_every),
        Detector::Policy { every } => Some(every),
        // A non-member suspects a peer that refuses a connection, but gets no heartbeat or ping that would end the
        // suspicion. So it has to probe.
        _ if config.coordination.crashed_peers != CrashVisibility::Silent => Some(RECONNECT_INTERVAL),
        Detector::Phi { .. } | Detector::Ping { .. } | Detector::Perfect => None,
    }
}

/// Sets the timer that probes suspected peers, unless the timer is already set or this node sends no probes.
pub(crate) fn start_probing(cx: &mut Context) {
    let Some(retry_every) = probe_period(&cx.shared.config) else {
        return;
    };
    if ping::awaits_announcements(cx) {
        return;
    }
    if !std::mem::replace(&mut cx.memory.detector.is_probing, true) {
        cx.out.set_background_timer(retry_every, BackgroundTimer::Probe);
    }
}

/// Probes every suspected peer to find out whether it has recovered, and schedules the next probes.
pub(crate) fn on_probe_timer(cx: &mut Context) {
    let suspects: Vec<NodeId> = cx.memory.detector.suspects().collect();
    for &peer in &suspects {
        let op = cx.next_background_op();
        cx.out.send_to_node(peer, op, Message::Probe { sent_at: cx.now });
    }
    cx.memory.detector.is_probing = false;
    if !suspects.is_empty() {
        start_probing(cx);
    }
}

/// Starts failure detection when the process starts, and schedules the first heartbeat or ping.
pub(crate) fn start(cx: &mut Context) {
    if let Detector::Phi { heartbeat_every: every, .. } | Detector::Ping { every, .. } | Detector::Policy { every } =
        cx.shared.config.detector
    {
        cx.out.set_background_timer(cx.initial_offset(PeriodicTask::Heartbeat, every), BackgroundTimer::Heartbeat);
    }
    if cx.shared.config.gossips_heartbeats() {
        counters::start(cx);
    }
    ping::start(cx);
    if cx.disk.incarnation > 0
        && cx.shared.config.membership.after_restart == InitialPeerStatus::Suspects
        && !cx.shared.certain
    {
        suspect_all(cx);
    }
}

/// Makes a restarted node suspect all other members, and probes each of them.
fn suspect_all(cx: &mut Context) {
    let placement = cx.placement();
    let me = cx.id;
    for &peer in placement.ring.members().iter().filter(|&&peer| peer != me && placement.ring.is_member(me)) {
        cx.memory.detector.suspect(peer);
        cx.memory.suspected_at.insert(peer, cx.now);
        cx.out.report(|| NodeEvent::NotYetHeard { peer });
    }
    on_probe_timer(cx);
}

/// Runs one round of failure detection: sends heartbeats or pings, and suspects the peers whose heartbeats are overdue.
pub(crate) fn on_timer(cx: &mut Context) {
    let (Detector::Phi { heartbeat_every, .. } | Detector::Policy { every: heartbeat_every }) =
        cx.shared.config.detector
    else {
        return ping::on_timer(cx);
    };
    cx.out.set_background_timer(heartbeat_every, BackgroundTimer::Heartbeat);
    let placement = cx.placement();
    let me = cx.id;
    let monitored = placement.monitored_nodes(cx.shared.config.monitors_joiners());
    let is_monitored = monitored.binary_search(&me).is_ok();
    let others = || monitored.iter().copied().filter(move |&node| node != me);
    if cx.shared.config.gossips_heartbeats() {
        let mut peers = monitored.to_vec();
        if let Ok(position) = monitored.binary_search(&me) {
            peers.remove(position);
        }
        // A node outside the ring receives no heartbeats, so silence gives it no reason to suspect a peer.
        if !counters::on_round(cx, &peers, heartbeat_every, is_monitored) || !is_monitored {
            return;
        }
    } else if is_monitored {
        let op = cx.next_background_op();
        for peer in others() {
            cx.out.send_to_node(peer, op, Message::Heartbeat { life: cx.disk.incarnation });
        }
    } else {
        // Spare nodes and former members receive no heartbeats, so silence gives them no reason to suspect a peer.
        return;
    }
    for peer in cx.memory.detector.check_heartbeats(&cx.shared.config.detector, cx.now, others()) {
        on_suspected(cx, peer);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::time::Span;
    use crate::node::outputs::Output;
    use crate::node::testing::{MessageFault, TestCluster, config};
    use crate::protocol::config::HeartbeatMode;
    use crate::protocol::disk::DiskFate;

    const PHI: Detector = Detector::Phi {
        threshold: 8.0,
        window: 100,
        heartbeat_every: Span::from_ms(100),
        longest_interval: None,
        heartbeats: HeartbeatMode::Direct,
    };

    fn suspects(cluster: &TestCluster, node: u32) -> Vec<u32> {
        cluster.nodes[node as usize].suspects().map(|peer| peer.0).collect()
    }

    #[test]
    fn only_crashed_node_is_suspected_within_bound() {
        let mut config = config(3);
        config.detector = PHI;
        let mut cluster = TestCluster::new(config, 5, 10);
        cluster.run_for(Span::from_secs(10));
        assert!((0..5).all(|node| suspects(&cluster, node).is_empty()), "no loss, no false suspicion");
        cluster.crash(3, DiskFate::Kept);
        // Depending on the timer's random offset, the last heartbeat may be almost an interval old when the node
        // crashes.
        cluster.run_for(Span::from_ms(1_700));
        assert!(
            (0..5).all(|node| suspects(&cluster, node).is_empty()),
            "18 intervals without a heartbeat are not enough"
        );
        // Suspicion takes 18.42 intervals, plus up to one interval until the next check.
        cluster.run_for(Span::from_ms(350));
        for node in [0, 1, 2, 4] {
            assert_eq!(suspects(&cluster, node), [3]);
        }
        cluster.restart(3);
        cluster.run_for(Span::from_ms(150));
        assert!((0..5).all(|node| suspects(&cluster, node).is_empty()), "a heartbeat clears it");
    }

    #[test]
    fn gossiped_suspicion_spreads_and_is_refuted() {
        let mut config = config(3);
        config.detector = Detector::Gossiped { failures: 1, retry_every: Span::from_secs(3_600) };
        config.membership.gossip_every = Some(Span::from_secs(1));
        let mut cluster = TestCluster::new(config, 6, 12);
        cluster.run_for(Span::from_ms(10));
        // A request from node 0 to node 4 times out although node 4 is up.
        let time_out = |cluster: &mut TestCluster| {
            cluster.with_context(0, |cx| on_peer_timeout(cx, NodeId(4)));
        };
        time_out(&mut cluster);
        assert_eq!(suspects(&cluster, 0), [4]);
        cluster.run_for(Span::from_secs(30));
        assert!((0..6).all(|node| suspects(&cluster, node).is_empty()), "the refutation has reached all nodes");
        assert!(cluster.total(|stats| stats.suspicions) >= 1);

        cluster.crash(4, DiskFate::Kept);
        time_out(&mut cluster);
        cluster.run_for(Span::from_secs(30));
        for node in [0, 1, 2, 3, 5] {
            assert_eq!(suspects(&cluster, node), [4], "all nodes suspect the crashed node");
        }
        cluster.restart(4);
        cluster.run_for(Span::from_secs(30));
        assert!((0..6).all(|node| suspects(&cluster, node).is_empty()), "the restarted node has refuted the suspicion");
    }

    #[test]
    fn heartbeat_loss_below_threshold_raises_no_suspicion() {
        let mut config = config(2);
        config.detector = PHI;
        let mut cluster = TestCluster::new(config, 2, 2);
        cluster.run_for(Span::from_secs(2));
        let sent = cluster.sent;
        for message in sent..sent + 30 {
            cluster.faults.insert(message, MessageFault::Drop);
        }
        cluster.run_for(Span::from_secs(4));
        assert_eq!(cluster.sent, sent + 80);
        let suspected = cluster
            .node_events
            .iter()
            .filter(|(_, _, node_event)| matches!(node_event, NodeEvent::Suspected { .. }))
            .count();
        assert_eq!(suspected, 0);
    }

    #[test]
    fn repeated_suspicion_sets_one_probe_timer() {
        let mut cluster = TestCluster::new(config(2), 2, 2);
        for expected in [1, 0, 0] {
            let probes = cluster.with_context(0, |cx| {
                on_peer_timeout(cx, NodeId(1));
                cx.memory.detector.mark_alive(cx.now, NodeId(1));
                on_peer_timeout(cx, NodeId(1));
                let is_probe = |output: &Output| matches!(output, Output::Wake { wake: BackgroundTimer::Probe, .. });
                cx.out.drain().filter(is_probe).count()
            });
            assert_eq!(probes, expected);
            cluster.nodes[0].memory.detector.mark_alive(cluster.now, NodeId(1));
        }
    }
}
