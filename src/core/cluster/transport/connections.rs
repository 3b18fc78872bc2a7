//! TCP-like connections between nodes. Messages that a network cut stops are held. They arrive in order with the first
//! retransmission after the cut heals, unless the connection has been given up by then.
//!
//! Each direction stalls separately, so that a one-way cut stays one-way. Connections of clients follow the rules of
//! their drivers instead. Random loss is handled in `packet_loss`.

use std::collections::BTreeMap;

use crate::cluster::transport::reconnection::Reconnections;
use crate::kernel::ids::{Endpoint, GroupId, NodeId};
use crate::kernel::sort;
use crate::kernel::time::{SimTime, Span};
use crate::network::Connections;
use crate::node::message::Message;

use crate::cluster::environment::{Environment, NodeListener};
use crate::cluster::event::{Delivery, Event};
use crate::cluster::observation::Reception;

/// One direction of a connection, as (sender, receiver).
pub(crate) type Direction = (NodeId, NodeId);

/// One direction of a connection that a network cut has blocked, with the messages that wait for retransmission.
struct Stall {
    since: SimTime,
    round_trip: Span,
    /// The incarnations of sender and receiver when the stall began. A crash of either node closes the connection.
    incarnations: [u32; 2],
    /// The time of the next retransmission. It is `None` once the connection has been given up, after which the cut
    /// drops messages.
    retransmits_at: Option<SimTime>,
    held: Vec<Delivery>,
}

/// All connections that network cuts have blocked, by direction.
#[derive(Default)]
pub(crate) struct StalledConnections {
    blocked: BTreeMap<Direction, Stall>,
    pub reconnections: Reconnections,
}

impl StalledConnections {
    pub fn is_empty(&self) -> bool {
        self.blocked.is_empty() && self.reconnections.is_empty()
    }

    pub fn held_messages(&self) -> impl Iterator<Item = &Delivery> {
        self.blocked.values().flat_map(|stall| &stall.held).chain(self.reconnections.held_messages())
    }

    /// Returns the blocked directions that still retransmit, and so still hold messages.
    pub fn retransmitting_directions(&self) -> impl Iterator<Item = Direction> {
        self.blocked
            .iter()
            .filter(|(_, stall)| stall.retransmits_at.is_some())
            .map(|(direction, _)| *direction)
            .chain(self.reconnections.pending_directions())
    }
}

impl Environment<'_> {
    /// Returns whether a message that is due gets past random loss and cuts.
    #[inline(never)]
    pub(crate) fn try_pass_connection(&mut self, delivery: &mut Delivery) -> bool {
        // The machine repeats the end of a connection until it arrives, also after the crash of its process.
        let may_be_lost = self.loss_recovery.is_enabled() && !matches!(delivery.message, Message::Closed);
        let passes = (!may_be_lost || self.try_pass_packet_loss(delivery)) && self.passes_cuts(delivery);
        self.may_hold_messages = self.loss_recovery.is_enabled() || !self.stalled_connections.is_empty();
        passes
    }

    /// Returns the messages that wait in connections for a retransmission.
    pub(crate) fn held_messages(&self) -> impl Iterator<Item = &Delivery> {
        self.stalled_connections.held_messages().chain(self.loss_recovery.held_messages())
    }

    /// Returns whether a message gets past the current network cuts and stalled connections. If not, the message is
    /// held for retransmission or dropped.
    fn passes_cuts(&mut self, delivery: &mut Delivery) -> bool {
        let mut is_cut = self.transport.is_blocked_by_cut(self.now, delivery.sent_at, &delivery.header);
        let between_nodes = delivery.header.from.as_node().zip(delivery.header.to.as_node());
        if let Some((rules, (from, to))) = self.config.network.connections.zip(between_nodes) {
            // A message that takes longer than a retransmission has got through since the cut has healed.
            is_cut &= self.now.since(delivery.sent_at) < Connections::RTO_BOUNDS[0] || self.is_cut((from, to));
            self.give_up_if_due(rules, (from, to));
            // Check the reverse direction first too: a suspicion may have closed it, and this message may end that
            // suspicion.
            self.give_up_if_due(rules, (to, from));
            if is_cut && !self.stalled_connections.blocked.contains_key(&(from, to)) {
                self.stall(rules, (from, to), self.transport.round_trip(&delivery.header));
            }
            if let Some(stall) =
                self.stalled_connections.blocked.get_mut(&(from, to)).filter(|stall| stall.retransmits_at.is_some())
            {
                stall.held.push(Delivery { message: delivery.message.take(), ..*delivery });
                return false;
            }
            if self.hold_until_reconnected((from, to), delivery, is_cut) {
                return false;
            }
        }
        if is_cut {
            self.drop_in_flight(delivery);
        }
        !is_cut
    }

    /// Retransmits on a stalled connection. If the cut has healed, the held messages arrive in order; otherwise the
    /// sender backs off.
    pub(crate) fn retransmit(&mut self, listener: &mut impl NodeListener, direction: Direction) {
        let Some(rules) = self.config.network.connections else { return };
        self.connect_if_due(listener, direction);
        self.give_up_if_due(rules, direction);
        if self.stalled_connections.blocked.get(&direction).is_none_or(|stall| stall.retransmits_at != Some(self.now)) {
            return;
        }
        if self.is_cut(direction) {
            return self.back_off(rules, direction);
        }
        let mut held = self.end_stall(direction).held;
        let place = |delivery: &Delivery| (delivery.sent_at, delivery.header.number);
        sort::by(&mut held, |left, right| place(left).cmp(&place(right)));
        for mut delivery in held {
            if self.has_expired(&delivery) {
                self.drop_in_flight(&delivery);
            } else {
                self.arrived_count += 1;
                self.deliver_to_node(listener, direction.1, &mut delivery);
            }
        }
    }

    /// Whether a held request is past its timeout in a store that drops such requests. Their age counts from when they
    /// were sent (Cassandra's `internode_timeout`), which a node cannot know of a client's request.
    pub(crate) fn has_expired(&self, delivery: &Delivery) -> bool {
        let protocol = &self.shared.config;
        protocol.storage.queue.expires_at_timeout
            && delivery.header.from.as_node().is_some()
            && delivery
                .message
                .expires_after(protocol)
                .is_some_and(|timeout| self.now.since(delivery.sent_at) > timeout)
    }

    /// Reopens the connections that were given up and whose cut has healed, so that the next cut holds their messages
    /// again.
    pub(crate) fn reopen_healed_connections(&mut self) {
        let mut stalls = std::mem::take(&mut self.stalled_connections.blocked);
        stalls.retain(|&direction, stall| stall.retransmits_at.is_some() || self.is_cut(direction));
        self.stalled_connections.blocked = stalls;
    }

    fn stall(&mut self, rules: Connections, direction: Direction, round_trip: Span) {
        let stall = Stall {
            since: self.now,
            round_trip,
            incarnations: self.incarnations(direction),
            retransmits_at: None,
            held: Vec::new(),
        };
        self.stalled_connections.blocked.insert(direction, stall);
        // A stall outlasts its cut and holds pings too, so the pings of both nodes must be simulated until it ends.
        self.shared.quiescent_links.on_fault(self.now, Some(&[direction.0, direction.1]), true);
        self.back_off(rules, direction);
        self.give_up_if_due(rules, direction);
    }

    fn end_stall(&mut self, direction: Direction) -> Stall {
        self.shared.quiescent_links.on_fault(self.now, Some(&[direction.0, direction.1]), false);
        self.stalled_connections.blocked.remove(&direction).expect("the caller found it")
    }

    fn back_off(&mut self, rules: Connections, direction: Direction) {
        let stall = self.stalled_connections.blocked.get_mut(&direction).expect("the caller found it");
        let at = self.now + rules.next_retransmit_delay(self.now.since(stall.since), stall.round_trip);
        stall.retransmits_at = Some(at);
        self.event_queue.schedule(at, Event::Retransmit(direction));
    }

    fn give_up_if_due(&mut self, rules: Connections, direction: Direction) {
        let Some(stall) =
            self.stalled_connections.blocked.get(&direction).filter(|stall| stall.retransmits_at.is_some())
        else {
            return;
        };
        let is_due = self.now.since(stall.since) >= rules.give_up_after
            || stall.incarnations != self.incarnations(direction)
            || self.is_connection_closed(rules, direction);
        if !is_due {
            return;
        }
        let mut stall = self.end_stall(direction);
        for delivery in &std::mem::take(&mut stall.held) {
            self.drop_in_flight(delivery);
        }
        if self.is_cut(direction) {
            self.stalled_connections.blocked.insert(direction, Stall { retransmits_at: None, ..stall });
        }
    }

    /// Whether either node has closed their connection, by a crash or because it suspects the other.
    pub(crate) fn is_connection_closed(&self, rules: Connections, (from, to): Direction) -> bool {
        let has_closed = |node: NodeId, peer| {
            self.processes.is_down(node) || rules.give_up_suspects && !self.nodes[node.index()].trusts(peer)
        };
        has_closed(from, to) || has_closed(to, from)
    }

    pub(crate) fn drop_in_flight(&mut self, delivery: &Delivery) {
        self.transport.network.record_in_flight_loss(delivery.header.leg);
        self.on_message_lost(delivery.header);
        if self.interest.messages {
            self.notify_arrived(delivery, Reception::Stopped);
        }
    }

    pub(crate) fn is_cut(&self, (from, to): Direction) -> bool {
        self.transport.network.cut_between(Endpoint::node(from), Endpoint::node(to), GroupId(0))
    }

    pub(crate) fn incarnations(&self, (from, to): Direction) -> [u32; 2] {
        [from, to].map(|node| self.processes.incarnation(node))
    }
}
