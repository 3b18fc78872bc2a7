//! Failure detection (Dynamo §4.8.3): a peer becomes a suspect when the evidence reaches the configured limit, and not
//! before; a sign of life clears it.

use std::collections::VecDeque;

use smallvec::SmallVec;

use super::fault_log::FaultLog;
use super::step::{AuditedStep, PeerMessage};
use crate::kernel::ids::NodeId;
use crate::kernel::map::Map;
use crate::kernel::time::{SimTime, Span};
use crate::node::members::gossip::GossipMessage;
use crate::node::message::Message;
use crate::node::outputs::{BackgroundTimer, Input};
use crate::protocol::config::Detector;
use crate::protocol::node_event::NodeEvent;

/// The relative error of a level of suspicion; the detector rounds intervals.
const ROUNDING: f64 = 0.002;

/// The evidence on one peer.
#[derive(Default)]
struct Peer {
    /// Timeouts since its last sign of life: those that must count, and those that may.
    timeouts: (u32, u32),
    /// It has announced its shutdown, so its messages may be old.
    has_shut_down: bool,
    /// The silence counts from the first of these times at the earliest, and from the second at the latest.
    silent_since: Option<(SimTime, SimTime)>,
    /// Its last heartbeat, and the incarnation that sent it.
    heartbeat: Option<(SimTime, u32)>,
    intervals: VecDeque<u64>,
    sum: u64,
    pong_at: Option<SimTime>,
    suspected_at: Option<SimTime>,
}

impl Peer {
    /// The least and the greatest level of suspicion that the detector may have.
    fn phi(&self, now: SimTime, period: Span) -> (f64, f64) {
        let mean =
            if self.intervals.is_empty() { period.0 as f64 } else { self.sum as f64 / self.intervals.len() as f64 };
        let (first, last) = self.silent_since.unwrap_or((now, now));
        let level = |since: SimTime, mean: f64| now.since(since).0 as f64 / mean.max(1.0) * std::f64::consts::LOG10_E;
        (level(last, mean) * (1.0 - ROUNDING), level(first, mean - 1e3) * (1.0 + ROUNDING))
    }
}

/// The evidence that one process has.
#[derive(Default)]
pub(super) struct DetectorAudit {
    peers: Map<NodeId, Peer>,
    /// The peers that have timed out in this step.
    timed_out: SmallVec<[NodeId; 4]>,
    /// Rounds of pings that wait for their timeout.
    pings: VecDeque<(SimTime, Vec<NodeId>)>,
    /// Suspects that are to be named in rumours.
    pub suspects_to_gossip: Vec<NodeId>,
}

fn rumours_in<'a>(at: &AuditedStep<'a>) -> &'a [crate::node::members::detector::Rumour] {
    match at.received.map(|mail| mail.message) {
        Some(Message::Gossip(gossip)) => match &**gossip {
            GossipMessage::Rumours { rumours, .. } => rumours,
            _ => &[],
        },
        _ => &[],
    }
}

impl DetectorAudit {
    /// A peer has not answered in time; `is_sure` unless it may have been another one.
    pub fn record_timeout(&mut self, peer: NodeId, is_sure: bool) {
        let (sure, possible) = &mut self.peers.entry(peer).or_default().timeouts;
        *sure += u32::from(is_sure);
        *possible += 1;
        self.timed_out.push(peer);
    }

    /// Since when a peer has been a suspect, as of the last step.
    pub fn suspected_at(&self, peer: NodeId) -> Option<SimTime> {
        self.peers.get(&peer)?.suspected_at
    }

    /// Takes the evidence in the input of a step.
    pub fn on_input(&mut self, at: &AuditedStep<'_>, fault_log: &FaultLog) {
        match (at.input, at.received) {
            (&Input::Peer { peer, reachable }, _) => {
                require!(at, SuspicionsFollowEvidence, at.trusts(peer) == reachable, "ignored its perfect detector");
            }
            (_, Some(mail)) if mail.peer.as_node().is_some() => self.on_message(at, mail),
            (Input::Wake(BackgroundTimer::Probe), _) => {
                let is_probed = |peer| at.has_sent(peer, |message| matches!(message, Message::Probe { .. }));
                require!(
                    at,
                    SuspicionsFollowEvidence,
                    at.node.suspects().all(is_probed),
                    "did not probe all its suspects"
                );
            }
            (Input::Wake(BackgroundTimer::Heartbeat), _) => self.on_round(at, fault_log),
            (Input::Wake(BackgroundTimer::PingTimeout), _) => self.on_ping_timeout(at),
            _ => {}
        }
    }

    fn on_message(&mut self, at: &AuditedStep<'_>, mail: PeerMessage<'_>) {
        let from = mail.peer_node();
        let detector = at.protocol().detector;
        let name = at.names().node(from);
        if let Message::Probe { .. } = mail.message {
            let is_answered = at.has_sent(from, |message| matches!(message, Message::ProbeAck));
            require!(at, SuspicionsFollowEvidence, is_answered, "did not answer a probe of {name}");
        }
        if matches!(detector, Detector::Perfect | Detector::Policy { .. }) || at.protocol().gossips_heartbeats() {
            return;
        }
        let peer = self.peers.entry(from).or_default();
        match (mail.message, detector) {
            (Message::Refused(_) | Message::ShuttingDown { .. }, _) => {
                peer.has_shut_down |= matches!(mail.message, Message::ShuttingDown { .. });
                return require!(at, SuspicionsFollowEvidence, !at.trusts(from), "trusts {name}, which is down");
            }
            (Message::ProbeAck, _) => peer.pong_at = Some(at.now),
            (&Message::Heartbeat { life: incarnation }, Detector::Phi { window, longest_interval, .. }) => {
                let interval =
                    peer.heartbeat.replace((at.now, incarnation)).filter(|(_, before)| *before == incarnation);
                let interval = interval.map(|(before, _)| at.now.since(before));
                if let Some(interval) =
                    interval.filter(|interval| longest_interval.is_none_or(|most| *interval <= most))
                {
                    peer.intervals.push_back(interval.0);
                    peer.sum += interval.0;
                    if peer.intervals.len() > window.max(1) as usize {
                        peer.sum -= peer.intervals.pop_front().unwrap_or(0);
                    }
                }
                peer.silent_since = Some((at.now, at.now));
            }
            _ => {}
        }
        if let Some((_, last)) = &mut peer.silent_since {
            *last = at.now;
        }
        let is_trusted = at.trusts(from);
        let is_accused = rumours_in(at).iter().any(|rumour| rumour.node == from && rumour.suspected);
        let is_announced = matches!(mail.message, Message::Announcement { .. });
        let may_be_old = peer.has_shut_down && !matches!(mail.message, Message::ProbeAck) && !is_announced;
        let must_wait = detector.announces_within().is_some()
            && !at.is_client_coordinator()
            && !is_announced
            && peer.suspected_at.is_some();
        require!(at, SuspicionsFollowEvidence, !(must_wait && is_trusted), "trusts {name} before its announcement");
        require!(
            at,
            SuspicionsFollowEvidence,
            is_trusted || is_accused || may_be_old || must_wait,
            "suspects {name} despite a message"
        );
        peer.timeouts = (0, if is_trusted { 0 } else { peer.timeouts.1 });
        for rumour in rumours_in(at) {
            self.peers.entry(rumour.node).or_default().timeouts.0 = 0;
        }
    }

    /// Heartbeats or pings go to all members, and phi accrual checks the heartbeats received from them.
    fn on_round(&mut self, at: &AuditedStep<'_>, fault_log: &FaultLog) {
        let watched = at.placement.monitored_nodes(at.protocol().monitors_joiners());
        let detector = at.protocol().detector;
        let others = watched.iter().copied().filter(|&node| node != at.node_id);
        // Heartbeats at second hand are not followed here.
        if at.protocol().gossips_heartbeats() {
            return;
        }
        let beats =
            at.sent.iter().filter(|mail| matches!(mail.message, Message::Heartbeat { .. } | Message::Probe { .. }));
        let reached = beats.map(PeerMessage::peer_node);
        if let Detector::Ping { .. } = detector {
            let pinged: Vec<NodeId> = reached.collect();
            for node in others.filter(|node| pinged.binary_search(node).is_err()) {
                let is_sure = at.trusts(node) && fault_log.is_reachable(at, at.node_id, node);
                require!(at, SuspicionsFollowEvidence, is_sure, "did not ping {}", at.names().node(node));
            }
            if !pinged.is_empty() {
                self.pings.push_back((at.now, pinged));
            }
            return;
        }
        if !watched.contains(&at.node_id) {
            return;
        }
        require!(at, SuspicionsFollowEvidence, others.clone().eq(reached), "did not send its heartbeat to all members");
        // In a sampled run, a silence may be a quiescent period whose rounds were skipped.
        let (Detector::Phi { threshold, heartbeat_every, .. }, 1) = (detector, at.config.sample) else { return };
        for node in others {
            let peer = self.peers.entry(node).or_default();
            peer.silent_since.get_or_insert((at.now, at.now));
            let is_overdue = peer.phi(at.now, heartbeat_every).0 > threshold;
            require!(
                at,
                SuspicionsFollowEvidence,
                !is_overdue || !at.trusts(node),
                "trusts {} above the threshold",
                at.names().node(node)
            );
        }
    }

    fn on_ping_timeout(&mut self, at: &AuditedStep<'_>) {
        let (Detector::Ping { timeout, .. }, Some((sent_at, peers))) = (at.protocol().detector, self.pings.pop_front())
        else {
            return;
        };
        require!(at, TimeoutsAreKept, at.is_on_time(sent_at + timeout), "gave up its pings at the wrong time");
        for node in peers {
            if self.peers.get(&node).and_then(|peer| peer.pong_at).is_none_or(|pong_at| pong_at < sent_at) {
                self.record_timeout(node, true);
            }
        }
    }

    /// The opinions that a step has changed, or should have, follow from the evidence.
    pub fn after_step(&mut self, at: &AuditedStep<'_>) {
        let limit = match at.protocol().detector {
            Detector::Local { failures, .. } | Detector::Gossiped { failures, .. } => Some(failures),
            Detector::Ping { failures, .. } if at.background_timer == Some(BackgroundTimer::PingTimeout) => {
                Some(failures)
            }
            Detector::Ping { .. } => {
                // Only pings count.
                for node in self.timed_out.drain(..) {
                    let (sure, possible) = &mut self.peers.entry(node).or_default().timeouts;
                    *sure = sure.saturating_sub(1);
                    *possible -= 1;
                }
                None
            }
            Detector::Phi { .. } | Detector::Perfect => None,
            // What is enough evidence is up to the policy.
            Detector::Policy { .. } => return self.timed_out.clear(),
        };
        for node_event in &at.node_events {
            match **node_event {
                NodeEvent::Suspected { peer } => self.on_suspected(at, peer, limit),
                NodeEvent::NotYetHeard { peer } => self.peers.entry(peer).or_default().suspected_at = Some(at.now),
                NodeEvent::Trusted { peer } => {
                    let is_heard = at.received.is_some_and(|mail| mail.peer.as_node() == Some(peer));
                    let is_cleared = rumours_in(at).iter().any(|rumour| rumour.node == peer && !rumour.suspected);
                    let has_cause = is_heard || is_cleared || matches!(at.input, Input::Peer { .. });
                    require!(
                        at,
                        SuspicionsFollowEvidence,
                        has_cause,
                        "trusts {} again without a cause",
                        at.names().node(peer)
                    );
                    self.suspects_to_gossip.retain(|node| *node != peer);
                    self.peers.entry(peer).or_default().suspected_at = None;
                }
                _ => {}
            }
        }
        while let Some(node) = self.timed_out.pop() {
            let count = self.peers.get(&node).map_or(0, |peer| peer.timeouts.0);
            let is_due = node != at.node_id && limit.is_some_and(|limit| count >= limit);
            require!(
                at,
                SuspicionsFollowEvidence,
                !is_due || !at.trusts(node),
                "trusts {} after {count} timeouts",
                at.names().node(node)
            );
        }
    }

    fn on_suspected(&mut self, at: &AuditedStep<'_>, node: NodeId, limit: Option<u32>) {
        let peer = self.peers.entry(node).or_default();
        let detector = at.protocol().detector;
        peer.suspected_at = Some(at.now);
        let is_down = at.received.is_some_and(|mail| {
            mail.peer.as_node() == Some(node)
                && matches!(mail.message, Message::Refused(_) | Message::ShuttingDown { .. })
        });
        let has_evidence = match detector {
            Detector::Perfect => matches!(at.input, Input::Peer { .. }),
            _ if is_down || at.protocol().gossips_heartbeats() => true,
            Detector::Phi { .. } if at.config.sample > 1 => true,
            Detector::Phi { threshold, heartbeat_every, .. } => peer.phi(at.now, heartbeat_every).1 > threshold,
            _ => {
                let is_accused = rumours_in(at).iter().any(|rumour| rumour.node == node && rumour.suspected);
                is_accused || self.timed_out.contains(&node) && limit.is_some_and(|limit| peer.timeouts.1 >= limit)
            }
        };
        require!(
            at,
            SuspicionsFollowEvidence,
            has_evidence && node != at.node_id,
            "suspects {} without enough evidence",
            at.names().node(node)
        );
        if matches!(detector, Detector::Gossiped { .. }) && !is_down {
            self.suspects_to_gossip.push(node);
        }
    }
}
