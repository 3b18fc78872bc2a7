//! Adapts protocol messages to the simulated network. Determines each message's leg (message type) and client group,
//! and lets the script or the network decide its delay or loss.

pub(super) mod connection_close;
pub(super) mod connections;
pub(super) mod delivery;
pub(super) mod packet_loss;
pub(super) mod reconnection;

use std::collections::BTreeSet;

use crate::cluster::observation::Header;
use crate::kernel::ids::{Endpoint, GroupId, NodeId, OpId, SessionId};
use crate::kernel::map::Map;
use crate::kernel::time::{SimTime, Span};
use crate::network::{DropReason, Envelope, Leg, MessageFate, Network};
use crate::node::message::Message;
use crate::protocol::operation::RequestId;

use super::config::{MessageOverride, MessageOverrides, RunConfig};
use super::event::Delivery;

/// The simulated network, with the tables that are needed to address messages and to apply scripted delays and losses.
pub(super) struct Transport {
    pub network: Network,
    /// The client group of each session, precomputed because every client message needs this lookup.
    session_groups: Vec<GroupId>,
    /// For each group whose clients coordinate their own requests: the node that acts as their coordinator, and the
    /// group's first session, from which the coordinator's background messages are sent.
    coordinators: Vec<Option<(NodeId, SessionId)>>,
    /// The script step and the prescribed delays and losses of each scripted operation. An entry outlives its
    /// operation, because the coordinator may still send messages.
    scripted: Map<OpId, (u32, MessageOverrides)>,
    /// The scripted delays and losses that have matched a message, as (step, index in [`MessageOverrides::legs`]).
    pub applied_fates: BTreeSet<(u32, usize)>,
}

impl Transport {
    /// Creates the network of a run. `coordinators` has an entry for each client group, which is `None` unless its
    /// clients coordinate their own requests.
    pub(super) fn new(config: &RunConfig, coordinators: Vec<Option<NodeId>>) -> Transport {
        let sessions = config.groups.iter().map(|group| group.sessions).chain(config.scripted.iter().map(|_| 1));
        let session_groups =
            sessions.enumerate().flat_map(|(group, count)| (0..count).map(move |_| GroupId(group as u16)));
        let first_sessions = config.groups.iter().map(|group| group.first_session);
        Transport {
            network: Network::with_samplers(&config.network, config.seed, &config.precomputed.delays),
            session_groups: session_groups.collect(),
            coordinators: coordinators
                .into_iter()
                .zip(first_sessions)
                .map(|(node, first_session)| Some((node?, first_session)))
                .collect(),
            scripted: Map::default(),
            applied_fates: BTreeSet::new(),
        }
    }

    #[inline]
    pub(super) fn session_group(&self, session: SessionId) -> GroupId {
        self.session_groups[session.index()]
    }

    /// Returns the mean round-trip time of a read between each pair of regions, in nanoseconds, measured between their
    /// first nodes.
    pub(super) fn region_round_trips(&self, config: &RunConfig) -> Vec<Vec<u64>> {
        let first_node = |region| config.network.nodes.iter().position(|location| location.region == region);
        let endpoints: Vec<Option<Endpoint>> = (0..config.network.regions)
            .map(|region| Some(Endpoint::node(NodeId(first_node(region)? as u32))))
            .collect();
        let round_trip = |from: &Option<Endpoint>, to: &Option<Endpoint>| {
            from.zip(*to).map_or(0, |(from, to)| {
                let outbound = self.network.mean_delay(from, to, Leg::ReadRequest);
                (outbound + self.network.mean_delay(to, from, Leg::ReadResponse)) as u64
            })
        };
        endpoints.iter().map(|from| endpoints.iter().map(|to| round_trip(from, to)).collect()).collect()
    }

    /// Returns the group of the client at either end of a message, or group 0 for a message between nodes.
    #[inline]
    fn group_between(&self, from: Endpoint, to: Endpoint) -> GroupId {
        from.as_client().or(to.as_client()).map_or(GroupId(0), |session| self.session_group(session))
    }

    /// Returns the node that acts as the coordinator inside a group's clients; `None` if the clients do not coordinate
    /// their own requests.
    pub(super) fn client_coordinator(&self, group: GroupId) -> Option<NodeId> {
        self.coordinators.get(group.index()).copied().flatten().map(|(node, _)| node)
    }

    /// Returns the client endpoint that a coordinator inside a client uses on the network: the session of `op`, or the
    /// group's first session for background messages.
    pub(super) fn coordinator_endpoint(&self, coordinator: NodeId, op: OpId) -> Endpoint {
        if !op.is_background() {
            return Endpoint::client(op.session());
        }
        let entry = self.coordinators.iter().flatten().find(|(node, _)| *node == coordinator);
        Endpoint::client(entry.expect("the node is a client-side coordinator").1)
    }

    /// Returns the sender of a message as the receiving node sees it. A client that coordinates its own requests
    /// appears to replicas under the node id of its coordinator.
    #[inline(always)]
    pub(super) fn logical_sender(&self, from: Endpoint, message: &Message) -> Endpoint {
        match (from.as_client(), message) {
            (None, _) | (Some(_), Message::Get { .. } | Message::Put { .. }) => from,
            (Some(session), _) => {
                let coordinator = self.client_coordinator(self.session_group(session));
                Endpoint::node(coordinator.expect("only coordinating clients send to replicas"))
            }
        }
    }

    /// Registers the delays and losses that a script step prescribes for the messages of its operation.
    pub(super) fn register_fates(&mut self, op: OpId, step: u32, fates: MessageOverrides) {
        self.scripted.insert(op, (step, fates));
    }

    /// Sends a message, and returns whether and when it arrives. `draw_key` is the operation id that keys the message's
    /// random draws.
    #[inline(always)]
    pub(super) fn send(&mut self, now: SimTime, draw_key: u64, header: Header, message: &Message) -> MessageFate {
        let Header { from, to, op, attempt, leg, .. } = header;
        // The header is rebuilt for this rare call so that, for all other messages, it can stay in registers.
        if op.is_scripted()
            && let Some(fate) = self.send_by_script(now, Header { from, to, op, attempt, leg, ..header }, message)
        {
            return fate;
        }
        let group = self.group_between(from, to);
        let replica = replica_endpoint(leg, from, to);
        let attempt = attempt_and_round(attempt, message);
        self.network
            .send(now, &Envelope { from, to, group, leg, op: draw_key, replica, attempt, bytes: message.bytes() })
    }

    /// Sends a message on the fast path, and returns its arrival time. The message must not be scripted, and the
    /// network must currently do nothing but delay messages.
    #[inline(always)]
    pub(super) fn send_fast(&mut self, now: SimTime, envelope: &Envelope) -> SimTime {
        self.network.send_fast(now, envelope, &self.session_groups)
    }

    /// Applies the delay or loss that the script prescribes for a message; `None` if no rule matches. A partition
    /// overrides the script.
    #[inline(never)]
    fn send_by_script(&mut self, now: SimTime, header: Header, message: &Message) -> Option<MessageFate> {
        let Header { from, to, op, leg, .. } = header;
        let (step, fates) = self.scripted.get(&op)?;
        let (index, fate) = scripted_fate(fates, leg, scripted_replica(&header, message))?;
        if let Some(index) = index {
            self.applied_fates.insert((*step, index));
        }
        let fate = match fate {
            _ if self.network.cut_between(from, to, self.group_between(from, to)) => MessageFate::Lost(DropReason::Cut),
            MessageOverride::Takes(span) => MessageFate::Deliver(now + span),
            MessageOverride::Lost => MessageFate::Lost(DropReason::Script),
        };
        // A re-forwarded put may go to the forwarding node itself, which does not count as traffic.
        if from != to {
            self.network.charge(leg, message.bytes(), fate);
        }
        Some(fate)
    }

    /// Returns whether the script, rather than the network, decides a message's fate.
    pub(super) fn has_scripted_fate(&self, header: &Header, message: &Message) -> bool {
        let fate =
            |(_, fates): &(u32, MessageOverrides)| scripted_fate(fates, header.leg, scripted_replica(header, message));
        header.op.is_scripted() && self.scripted.get(&header.op).and_then(fate).is_some()
    }

    /// Returns whether one transmission of a message is randomly lost. See [`Transport::send`] for `draw_key`.
    pub(super) fn loses_packet(&mut self, draw_key: u64, delivery: &Delivery, transmission: u32) -> bool {
        let Header { from, to, op, attempt, .. } = delivery.header;
        let group = self.group_between(from, to);
        let envelope = Envelope { group, op: draw_key, ..build_envelope(from, to, op, attempt, &delivery.message) };
        self.network.should_drop_packet(&envelope, transmission)
    }

    /// Returns the mean round-trip time of the connection carrying a message.
    pub(super) fn round_trip(&self, &Header { from, to, leg, .. }: &Header) -> Span {
        self.network.mean_round_trip((from, to, self.group_between(from, to)), leg)
    }

    /// Returns when a message that has just been sent will have left its sender; `None` if no bandwidth limit applies.
    pub(super) fn departure(&self, &Header { from, to, .. }: &Header) -> Option<SimTime> {
        self.network.last_departure((from, to, self.group_between(from, to)))
    }

    /// Returns whether a partition has stopped a message that would arrive now.
    pub(super) fn is_blocked_by_cut(&mut self, now: SimTime, sent_at: SimTime, header: &Header) -> bool {
        let &Header { from, to, .. } = header;
        self.network.is_cut_in_flight(now, sent_at, (from, to, self.group_between(from, to)))
    }
}

/// Returns the replica by which script rules identify a message. A read repair and its acknowledgement share a leg, and
/// the acknowledgement's replica is its sender.
fn scripted_replica(&Header { from, to, leg, .. }: &Header, message: &Message) -> u32 {
    if matches!(message, Message::RepairAck { .. }) { from.0 } else { replica_endpoint(leg, from, to) }
}

/// Finds the scripted delay or loss for a message of type `leg` to or from `replica`, with the index of the matching
/// rule in `fates.legs`. A rule that names the replica takes precedence; among equal rules the last applies.
fn scripted_fate(fates: &MessageOverrides, leg: Leg, replica: u32) -> Option<(Option<usize>, MessageOverride)> {
    let replica = NodeId(replica);
    if let Some(reaches) = &fates.reaches
        && matches!(leg, Leg::WriteRequest | Leg::ReadRequest | Leg::ReadRepair)
        && !reaches.contains(&replica)
    {
        return Some((None, MessageOverride::Lost));
    }
    let last_match =
        |target: Option<NodeId>| fates.legs.iter().rposition(|(rule_leg, node, _)| *rule_leg == leg && *node == target);
    last_match(Some(replica)).or_else(|| last_match(None)).map(|index| (Some(index), fates.legs[index].2))
}

/// Returns whether duplicates of this message are discarded. Clients send puts over connections, which drop duplicates;
/// a put coordinated twice would create two versions.
pub(super) fn is_deduplicated(message: &Message) -> bool {
    matches!(message, Message::Put { .. })
}

/// Builds the network envelope of a message for the fast path. The client group is left at 0, and the network looks it
/// up if needed.
#[inline(always)]
pub(super) fn build_envelope(from: Endpoint, to: Endpoint, op: OpId, attempt: u16, message: &Message) -> Envelope {
    let leg = message_leg(from, message);
    let replica = replica_endpoint(leg, from, to);
    let attempt = attempt_and_round(attempt, message);
    Envelope { from, to, group: GroupId(0), leg, op: op.0, replica, attempt, bytes: message.bytes() }
}

/// Combines the client's attempt number with the round of a read, so that a second round draws new delays. Attempt
/// numbers are below 256, which leaves bit 8 free for the round.
#[inline(always)]
fn attempt_and_round(attempt: u16, message: &Message) -> u16 {
    attempt | u16::from(message.is_second_round()) << 8
}

/// Returns the leg of a message: the message type by which the network chooses delays and counts traffic.
#[inline(always)]
pub(super) fn message_leg(from: Endpoint, message: &Message) -> Leg {
    match message {
        Message::Get { .. } => Leg::ClientRequest,
        Message::Put { .. } if from.as_client().is_some() => Leg::ClientRequest,
        Message::Put { .. } | Message::ForwardAck { .. } | Message::Poll { .. } | Message::PollAck { .. } => {
            Leg::Forward
        }
        Message::GetReply { .. } | Message::PutReply { .. } | Message::Closed => Leg::ClientResponse,
        Message::Read { .. } => Leg::ReadRequest,
        Message::ReadReply { .. } | Message::NotOwner { of_write: false, .. } => Leg::ReadResponse,
        Message::Write { .. } | Message::Relay(_) => Leg::WriteRequest,
        Message::Refused(request) => refusal_leg(request),
        Message::WriteAck { .. } | Message::NotOwner { of_write: true, .. } => Leg::WriteAck,
        Message::Repair { .. } | Message::RepairAck { .. } | Message::Reap { .. } => Leg::ReadRepair,
        Message::Hints { .. }
        | Message::HintsOffer { .. }
        | Message::HintsWanted { .. }
        | Message::HintsAck { .. }
        | Message::HintsCall { .. }
        | Message::NoHints { .. } => Leg::Hint,
        Message::Exchange(_) | Message::Reconciliation(_) => Leg::AntiEntropy,
        Message::Transfer(_) => Leg::Transfer,
        Message::Gossip(_) | Message::ShuttingDown { .. } => Leg::Gossip,
        Message::Probe { .. }
        | Message::ProbeAck
        | Message::Announcement { .. }
        | Message::InProgress { .. }
        | Message::Heartbeat { .. }
        | Message::Counters { .. }
        | Message::CountersAck { .. } => Leg::Probe,
    }
}

/// Returns the message type of a "connection refused", which is the type that the response to `request` would have had.
#[cold]
fn refusal_leg(request: &Message) -> Leg {
    match request {
        Message::Read { .. } => Leg::ReadResponse,
        Message::Write { .. } | Message::Relay(_) => Leg::WriteAck,
        Message::Put { forwarded, .. } if *forwarded != RequestId::NONE => Leg::Forward,
        _ => Leg::ClientResponse,
    }
}

/// Returns the replica's end of a message: the receiver of a request, or the sender of a response. Random draws are
/// keyed by this end, so that they do not depend on which node coordinates.
#[inline(always)]
fn replica_endpoint(leg: Leg, from: Endpoint, to: Endpoint) -> u32 {
    match leg {
        Leg::WriteAck | Leg::ReadResponse | Leg::ClientResponse => from.0,
        _ => to.0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scripted_fate_prefers_named_replica_then_last_rule() {
        let takes = |ms| MessageOverride::Takes(Span::from_ms(ms));
        let fates = MessageOverrides {
            reaches: Some(vec![NodeId(1), NodeId(2)]),
            legs: vec![
                (Leg::WriteRequest, Some(NodeId(1)), takes(1)),
                (Leg::WriteRequest, None, takes(2)),
                (Leg::WriteAck, None, takes(3)),
                (Leg::WriteAck, None, MessageOverride::Lost),
            ],
        };
        assert_eq!(scripted_fate(&fates, Leg::WriteRequest, 1), Some((Some(0), takes(1))));
        assert_eq!(scripted_fate(&fates, Leg::WriteRequest, 2), Some((Some(1), takes(2))));
        let unreached = scripted_fate(&fates, Leg::WriteRequest, 3);
        assert_eq!(unreached, Some((None, MessageOverride::Lost)), "the request reaches two nodes");
        assert_eq!(scripted_fate(&fates, Leg::WriteAck, 3), Some((Some(3), MessageOverride::Lost)));
        assert_eq!(scripted_fate(&fates, Leg::Gossip, 1), None, "the network decides");
    }
}
