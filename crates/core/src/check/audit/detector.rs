//! Audits failure detection (Dynamo §4.8.3): a peer is suspected exactly when the evidence reaches the configured
//! threshold, and cleared when it is heard from. Other audits supply all timeouts except those of pings.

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

/// Relative tolerance for phi, because the detector rounds intervals.
const PHI_TOLERANCE: f64 = 0.002;

/// Liveness evidence about one peer.
#[derive(Default)]
struct PeerEvidence {
    /// Lower and upper bounds on timeouts since the peer was last heard from.
    timeouts: (u32, u32),
    /// Whether the peer announced its shutdown, so its messages may be stale.
    has_shut_down: bool,
    /// The earliest and latest possible start of the peer's silence.
    silent_since: Option<(SimTime, SimTime)>,
    /// The last heartbeat's arrival time and sender incarnation.
    heartbeat: Option<(SimTime, u32)>,
    intervals: VecDeque<u64>,
    interval_sum: u64,
    pong_at: Option<SimTime>,
    suspected_at: Option<SimTime>,
}

impl PeerEvidence {
    /// Returns lower and upper bounds on the detector's phi value.
    fn phi_bounds(&self, now: SimTime, period: Span) -> (f64, f64) {
        let mean = if self.intervals.is_empty() {
            period.0 as f64
        } else {
            self.interval_sum as f64 / self.intervals.len() as f64
        };
        let (earliest, latest) = self.silent_since.unwrap_or((now, now));
        let phi_since =
            |since: SimTime, mean: f64| now.since(since).0 as f64 / mean.max(1.0) * std::f64::consts::LOG10_E;
        (phi_since(latest, mean) * (1.0 - PHI_TOLERANCE), phi_since(earliest, mean - 1e3) * (1.0 + PHI_TOLERANCE))
    }
}

/// Audits one process's failure detector.
#[derive(Default)]
pub(super) struct DetectorAudit {
    peers: Map<NodeId, PeerEvidence>,
    /// Peers that timed out in this step.
    timed_out: SmallVec<NodeId, 4>,
    /// Ping rounds awaiting their timeout.
    pings: VecDeque<(SimTime, Vec<NodeId>)>,
    /// Suspects that rumours must include.
    pub suspects_to_gossip: Vec<NodeId>,
}

fn received_rumours<'a>(step: &AuditedStep<'a>) -> &'a [crate::node::members::detector::Rumour] {
    match step.received.map(|msg| msg.message) {
        Some(Message::Gossip(gossip)) => match &**gossip {
            GossipMessage::Rumours { rumours, .. } => rumours,
            _ => &[],
        },
        _ => &[],
    }
}

impl DetectorAudit {
    /// Records a timeout. `is_certain` is false if it may belong to another peer.
    pub(super) fn record_timeout(&mut self, peer: NodeId, is_certain: bool) {
        let (certain, possible) = &mut self.peers.entry(peer).or_default().timeouts;
        *certain += u32::from(is_certain);
        *possible += 1;
        self.timed_out.push(peer);
    }

    /// Returns when `peer` became a suspect, as of the previous step.
    pub(super) fn suspected_at(&self, peer: NodeId) -> Option<SimTime> {
        self.peers.get(&peer)?.suspected_at
    }

    /// Records the liveness evidence in the step's input.
    pub(super) fn on_input(&mut self, step: &AuditedStep<'_>, fault_log: &FaultLog) {
        match (step.input, step.received) {
            (&Input::Peer { peer, reachable }, _) => {
                require!(
                    step,
                    SuspicionsFollowEvidence,
                    step.trusts(peer) == reachable,
                    "ignored a status change from the `perfect` failure detector"
                );
            }
            (_, Some(msg)) if msg.peer.as_node().is_some() => self.on_message(step, msg),
            (Input::Wake(BackgroundTimer::Probe), _) => {
                let is_probed = |peer| step.has_sent(peer, |message| matches!(message, Message::Probe { .. }));
                require!(
                    step,
                    SuspicionsFollowEvidence,
                    step.node.suspects().all(is_probed),
                    "did not probe every node that it suspects"
                );
            }
            (Input::Wake(BackgroundTimer::Heartbeat), _) => self.on_round(step, fault_log),
            (Input::Wake(BackgroundTimer::PingTimeout), _) => self.on_ping_timeout(step),
            _ => {}
        }
    }

    fn on_message(&mut self, step: &AuditedStep<'_>, msg: PeerMessage<'_>) {
        let from = msg.peer_node();
        let detector = step.protocol().detector;
        let name = step.names().node(from);
        if let Message::Probe { .. } = msg.message {
            let is_answered = step.has_sent(from, |message| matches!(message, Message::ProbeAck));
            require!(step, SuspicionsFollowEvidence, is_answered, "did not respond to a probe from {name}");
        }
        if matches!(detector, Detector::Perfect | Detector::Policy { .. }) || step.protocol().gossips_heartbeats() {
            return;
        }
        let peer = self.peers.entry(from).or_default();
        match (msg.message, detector) {
            (Message::Refused(_) | Message::ShuttingDown { .. }, _) => {
                peer.has_shut_down |= matches!(msg.message, Message::ShuttingDown { .. });
                return require!(
                    step,
                    SuspicionsFollowEvidence,
                    !step.trusts(from),
                    "considers {name} up although {name} refused a connection or announced its shutdown"
                );
            }
            (Message::ProbeAck, _) => peer.pong_at = Some(step.now),
            (&Message::Heartbeat { life: incarnation }, Detector::Phi { window, longest_interval, .. }) => {
                let interval =
                    peer.heartbeat.replace((step.now, incarnation)).filter(|(_, previous)| *previous == incarnation);
                let interval = interval.map(|(previous, _)| step.now.since(previous));
                if let Some(interval) = interval.filter(|interval| longest_interval.is_none_or(|max| *interval <= max))
                {
                    peer.intervals.push_back(interval.0);
                    peer.interval_sum += interval.0;
                    if peer.intervals.len() > window.max(1) as usize {
                        peer.interval_sum -= peer.intervals.pop_front().unwrap_or(0);
                    }
                }
                peer.silent_since = Some((step.now, step.now));
            }
            _ => {}
        }
        if let Some((_, latest)) = &mut peer.silent_since {
            *latest = step.now;
        }
        let is_trusted = step.trusts(from);
        if detector.needs_answer()
            && !matches!(msg.message, Message::ProbeAck | Message::Announcement { answers: true })
        {
            return require!(
                step,
                SuspicionsFollowEvidence,
                !is_trusted || peer.suspected_at.is_none(),
                "considers {name} up before {name} has answered"
            );
        }
        let is_rumoured_down = received_rumours(step).iter().any(|rumour| rumour.node == from && rumour.suspected);
        let is_announced = matches!(msg.message, Message::Announcement { .. });
        let may_be_stale = peer.has_shut_down && !matches!(msg.message, Message::ProbeAck) && !is_announced;
        let awaits_announcement = detector.announces_within().is_some()
            && !step.is_client_coordinator()
            && !is_announced
            && peer.suspected_at.is_some();
        require!(
            step,
            SuspicionsFollowEvidence,
            !(awaits_announcement && is_trusted),
            "considers {name} up before {name} has announced itself"
        );
        require!(
            step,
            SuspicionsFollowEvidence,
            is_trusted || is_rumoured_down || may_be_stale || awaits_announcement,
            "still suspects {name} after receiving a message from that node"
        );
        peer.timeouts = (0, if is_trusted { 0 } else { peer.timeouts.1 });
        for rumour in received_rumours(step) {
            self.peers.entry(rumour.node).or_default().timeouts.0 = 0;
        }
    }

    /// Checks that heartbeats or pings go to all members, and that peers above the phi threshold are suspected. A ping
    /// to a trusted, reachable peer may be skipped.
    fn on_round(&mut self, step: &AuditedStep<'_>, fault_log: &FaultLog) {
        let monitored = step.placement.monitored_nodes(step.protocol().monitors_joiners());
        let detector = step.protocol().detector;
        let others = monitored.iter().copied().filter(|&node| node != step.node_id);
        // Gossiped heartbeats are not audited.
        if step.protocol().gossips_heartbeats() {
            return;
        }
        let heartbeats =
            step.sent.iter().filter(|msg| matches!(msg.message, Message::Heartbeat { .. } | Message::Probe { .. }));
        let recipients = heartbeats.map(PeerMessage::peer_node);
        if let Detector::Ping { .. } = detector {
            let pinged: Vec<NodeId> = recipients.collect();
            for node in others.filter(|node| pinged.binary_search(node).is_err()) {
                let is_known_reachable = step.trusts(node) && fault_log.is_reachable(step, step.node_id, node);
                require!(
                    step,
                    SuspicionsFollowEvidence,
                    is_known_reachable,
                    "did not ping {}",
                    step.names().node(node)
                );
            }
            if !pinged.is_empty() {
                self.pings.push_back((step.now, pinged));
            }
            return;
        }
        if !monitored.contains(&step.node_id) {
            return;
        }
        require!(
            step,
            SuspicionsFollowEvidence,
            others.clone().eq(recipients),
            "did not send its heartbeat to all members"
        );
        // In a sampled run, a silence may be a quiescent period whose rounds were skipped.
        let (Detector::Phi { threshold, heartbeat_every, .. }, 1) = (detector, step.config.sample) else { return };
        for node in others {
            let peer = self.peers.entry(node).or_default();
            peer.silent_since.get_or_insert((step.now, step.now));
            let exceeds_threshold = peer.phi_bounds(step.now, heartbeat_every).0 > threshold;
            require!(
                step,
                SuspicionsFollowEvidence,
                !exceeds_threshold || !step.trusts(node),
                "considers {} up although phi exceeds the threshold",
                step.names().node(node)
            );
        }
    }

    fn on_ping_timeout(&mut self, step: &AuditedStep<'_>) {
        let (Detector::Ping { timeout, .. }, Some((sent_at, peers))) =
            (step.protocol().detector, self.pings.pop_front())
        else {
            return;
        };
        require!(step, TimeoutsAreKept, step.is_on_time(sent_at + timeout), "timed out its pings at the wrong time");
        for node in peers {
            if self.peers.get(&node).and_then(|peer| peer.pong_at).is_none_or(|pong_at| pong_at < sent_at) {
                self.record_timeout(node, true);
            }
        }
    }

    /// Checks that the step changed exactly the suspicions that the evidence requires.
    pub(super) fn after_step(&mut self, step: &AuditedStep<'_>) {
        let limit = match step.protocol().detector {
            Detector::Local { failures, .. } | Detector::Gossiped { failures, .. } => Some(failures),
            Detector::Ping { failures, .. } if step.background_timer == Some(BackgroundTimer::PingTimeout) => {
                Some(failures)
            }
            Detector::Ping { .. } => {
                // Only ping timeouts count.
                for node in self.timed_out.drain(..) {
                    let (certain, possible) = &mut self.peers.entry(node).or_default().timeouts;
                    *certain = certain.saturating_sub(1);
                    *possible -= 1;
                }
                None
            }
            Detector::Phi { .. } | Detector::Perfect => None,
            // A custom policy sets its own threshold.
            Detector::Policy { .. } => return self.timed_out.clear(),
        };
        for node_event in &step.node_events {
            match **node_event {
                NodeEvent::Suspected { peer } => self.on_suspected(step, peer, limit),
                NodeEvent::NotYetHeard { peer } => self.peers.entry(peer).or_default().suspected_at = Some(step.now),
                NodeEvent::Trusted { peer } => {
                    let is_sender = step.received.is_some_and(|msg| msg.peer.as_node() == Some(peer));
                    let is_cleared =
                        received_rumours(step).iter().any(|rumour| rumour.node == peer && !rumour.suspected);
                    let has_cause = is_sender || is_cleared || matches!(step.input, Input::Peer { .. });
                    require!(
                        step,
                        SuspicionsFollowEvidence,
                        has_cause,
                        "stopped suspecting {} without evidence that the node is up",
                        step.names().node(peer)
                    );
                    self.suspects_to_gossip.retain(|node| *node != peer);
                    self.peers.entry(peer).or_default().suspected_at = None;
                }
                _ => {}
            }
        }
        while let Some(node) = self.timed_out.pop() {
            let count = self.peers.get(&node).map_or(0, |peer| peer.timeouts.0);
            let must_suspect = node != step.node_id && limit.is_some_and(|limit| count >= limit);
            require!(
                step,
                SuspicionsFollowEvidence,
                !must_suspect || !step.trusts(node),
                "still considers {} up although its consecutive timeouts ({count}) reached the suspicion threshold",
                step.names().node(node)
            );
        }
    }

    fn on_suspected(&mut self, step: &AuditedStep<'_>, node: NodeId, limit: Option<u32>) {
        let peer = self.peers.entry(node).or_default();
        let detector = step.protocol().detector;
        peer.suspected_at = Some(step.now);
        let is_down = step.received.is_some_and(|msg| {
            msg.peer.as_node() == Some(node)
                && matches!(msg.message, Message::Refused(_) | Message::ShuttingDown { .. })
        });
        let has_evidence = match detector {
            Detector::Perfect => matches!(step.input, Input::Peer { .. }),
            _ if is_down || step.protocol().gossips_heartbeats() => true,
            Detector::Phi { .. } if step.config.sample > 1 => true,
            Detector::Phi { threshold, heartbeat_every, .. } => {
                peer.phi_bounds(step.now, heartbeat_every).1 > threshold
            }
            _ => {
                let is_rumoured_down =
                    received_rumours(step).iter().any(|rumour| rumour.node == node && rumour.suspected);
                is_rumoured_down
                    || self.timed_out.contains(&node) && limit.is_some_and(|limit| peer.timeouts.1 >= limit)
            }
        };
        require!(
            step,
            SuspicionsFollowEvidence,
            has_evidence && node != step.node_id,
            "suspects {} of being down without enough evidence",
            step.names().node(node)
        );
        if matches!(detector, Detector::Gossiped { .. }) && !is_down {
            self.suspects_to_gossip.push(node);
        }
    }
}
