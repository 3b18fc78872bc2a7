//! TCP-like connections between nodes. Messages blocked by a network partition are held, and arrive in order with the
//! first retransmission after it heals, unless the connection has been abandoned by then.
//!
//! Each direction stalls separately, so a one-way partition stays one-way. Client connections follow their drivers'
//! rules instead. Random loss is handled in `packet_loss`.
//!
//! Messages that wait for a retransmission are buffered at the receiver, so the `network` module needs no queue.

use std::collections::BTreeMap;

use crate::cluster::transport::reconnection::Reconnections;
use crate::kernel::ids::{Endpoint, GroupId, NodeId};
use crate::kernel::time::{SimTime, Span};
use crate::network::Connections;
use crate::node::message::Message;

use crate::cluster::environment::{Environment, NodeListener};
use crate::cluster::event::{Delivery, Event};
use crate::cluster::observation::Reception;

/// One direction of a connection, as (sender, receiver).
pub(crate) type Direction = (NodeId, NodeId);

/// One direction of a connection blocked by a partition, with the messages awaiting retransmission.
struct Stall {
    since: SimTime,
    round_trip: Span,
    /// The incarnations of sender and receiver when the stall began. A crash of either node closes the connection.
    incarnations: [u32; 2],
    /// The time of the next retransmission. `None` once the connection has been abandoned, after which the partition
    /// drops messages.
    retransmits_at: Option<SimTime>,
    held: Vec<Delivery>,
}

/// All connections blocked by partitions, by direction.
#[derive(Default)]
pub(crate) struct StalledConnections {
    blocked: BTreeMap<Direction, Stall>,
    pub reconnections: Reconnections,
}

impl StalledConnections {
    pub(crate) fn is_empty(&self) -> bool {
        self.blocked.is_empty() && self.reconnections.is_empty()
    }

    pub(crate) fn held_messages(&self) -> impl Iterator<Item = &Delivery> {
        self.blocked.values().flat_map(|stall| &stall.held).chain(self.reconnections.held_messages())
    }

    /// Returns the blocked directions that still retransmit, and so still hold messages, and those that are
    /// reconnecting.
    pub(crate) fn waiting_directions(&self) -> impl Iterator<Item = Direction> {
        self.blocked
            .iter()
            .filter(|(_, stall)| stall.retransmits_at.is_some())
            .map(|(direction, _)| *direction)
            .chain(self.reconnections.pending_directions())
    }
}

impl Environment<'_> {
    /// Returns whether a due message survives random loss and partitions.
    #[inline(never)]
    pub(crate) fn try_pass_connection(&mut self, delivery: &mut Delivery) -> bool {
        // The machine retransmits a connection close until it arrives, even after the process has crashed.
        let may_be_lost = self.loss_recovery.is_enabled() && !matches!(delivery.message, Message::Closed);
        let passes = (!may_be_lost || self.try_pass_packet_loss(delivery)) && self.passes_cuts(delivery);
        self.may_hold_messages = self.loss_recovery.is_enabled() || !self.stalled_connections.is_empty();
        passes
    }

    /// Returns the messages that wait in connections for a retransmission.
    pub(crate) fn held_messages(&self) -> impl Iterator<Item = &Delivery> {
        self.stalled_connections.held_messages().chain(self.loss_recovery.held_messages())
    }

    /// Returns whether a message gets past the current partitions and stalled connections. If not, the message is held
    /// for retransmission or dropped.
    fn passes_cuts(&mut self, delivery: &mut Delivery) -> bool {
        let mut is_cut = self.transport.is_blocked_by_cut(self.now, delivery.sent_at, &delivery.header);
        let between_nodes = delivery.header.from.as_node().zip(delivery.header.to.as_node());
        if let Some((settings, (from, to))) = self.config.network.connections.zip(between_nodes) {
            // A message that was in flight for at least the minimum retransmission timeout gets through if the
            // partition has healed.
            is_cut &= self.now.since(delivery.sent_at) < Connections::RTO_BOUNDS[0] || self.is_cut((from, to));
            self.give_up_if_due(settings, (from, to));
            // Also check the reverse direction now: a suspicion may have closed it, and this message may end that
            // suspicion.
            self.give_up_if_due(settings, (to, from));
            if is_cut && !self.stalled_connections.blocked.contains_key(&(from, to)) {
                self.stall(settings, (from, to), self.transport.round_trip(&delivery.header));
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

    /// Retransmits on a stalled connection. If the partition has healed, the held messages arrive in order, except
    /// expired requests, which are dropped. Otherwise the sender backs off.
    pub(crate) fn retransmit(&mut self, listener: &mut impl NodeListener, direction: Direction) {
        let Some(settings) = self.config.network.connections else { return };
        self.connect_if_due(listener, direction);
        self.give_up_if_due(settings, direction);
        if self.stalled_connections.blocked.get(&direction).is_none_or(|stall| stall.retransmits_at != Some(self.now)) {
            return;
        }
        if self.is_cut(direction) {
            return self.back_off(settings, direction);
        }
        let mut held = self.end_stall(direction).held;
        let send_order = |delivery: &Delivery| (delivery.sent_at, delivery.header.number);
        held.sort_by_key(send_order);
        for mut delivery in held {
            if self.has_expired(&delivery) {
                self.drop_in_flight(&delivery);
            } else {
                self.arrived_count += 1;
                self.deliver_to_node(listener, direction.1, &mut delivery);
            }
        }
    }

    /// Returns whether a held request has timed out, in a store that drops such requests. Age is measured from the send
    /// time (Cassandra's `internode_timeout`), which a node does not know for client requests.
    pub(crate) fn has_expired(&self, delivery: &Delivery) -> bool {
        let protocol = &self.shared.config;
        protocol.storage.queue.expires_at_timeout
            && delivery.header.from.as_node().is_some()
            && delivery
                .message
                .expires_after(protocol)
                .is_some_and(|timeout| self.now.since(delivery.sent_at) > timeout)
    }

    /// Reopens abandoned connections whose partition has healed, so that the next partition holds their messages again.
    pub(crate) fn reopen_healed_connections(&mut self) {
        let mut stalls = std::mem::take(&mut self.stalled_connections.blocked);
        stalls.retain(|&direction, stall| stall.retransmits_at.is_some() || self.is_cut(direction));
        self.stalled_connections.blocked = stalls;
    }

    fn stall(&mut self, settings: Connections, direction: Direction, round_trip: Span) {
        let stall = Stall {
            since: self.now,
            round_trip,
            incarnations: self.incarnations(direction),
            retransmits_at: None,
            held: Vec::new(),
        };
        self.stalled_connections.blocked.insert(direction, stall);
        // A stall outlasts its partition and also holds pings, so both nodes' pings must be simulated until it ends.
        self.shared.quiescent_links.on_fault(self.now, Some(&[direction.0, direction.1]), true);
        self.back_off(settings, direction);
        self.give_up_if_due(settings, direction);
    }

    fn end_stall(&mut self, direction: Direction) -> Stall {
        self.shared.quiescent_links.on_fault(self.now, Some(&[direction.0, direction.1]), false);
        self.stalled_connections.blocked.remove(&direction).expect("the connection is stalled")
    }

    fn back_off(&mut self, settings: Connections, direction: Direction) {
        let stall = self.stalled_connections.blocked.get_mut(&direction).expect("the connection is stalled");
        let at = self.now + settings.next_retransmit_delay(self.now.since(stall.since), stall.round_trip);
        stall.retransmits_at = Some(at);
        self.event_queue.schedule(at, Event::Retransmit(direction));
    }

    fn give_up_if_due(&mut self, settings: Connections, direction: Direction) {
        let Some(stall) =
            self.stalled_connections.blocked.get(&direction).filter(|stall| stall.retransmits_at.is_some())
        else {
            return;
        };
        let is_due = self.now.since(stall.since) >= settings.give_up_after
            || stall.incarnations != self.incarnations(direction)
            || self.is_connection_closed(settings, direction);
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

    /// Returns whether either node has closed the connection, by crashing or, with `give_up_suspects`, by suspecting
    /// the other.
    pub(crate) fn is_connection_closed(&self, settings: Connections, (from, to): Direction) -> bool {
        let has_closed = |node: NodeId, peer| {
            self.processes.is_down(node) || settings.give_up_suspects && !self.nodes[node.index()].trusts(peer)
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
