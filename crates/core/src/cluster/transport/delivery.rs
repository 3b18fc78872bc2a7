//! Carries a message from its sender through the event queue to its receiver.
//!
//! `transport` decides whether and when a message arrives. `connections` handles messages that a partition stops in
//! flight.

use crate::cluster::observation::{Header, Observation, Reception, WritesInFlight};
use crate::kernel::event_queue::Due;
use crate::kernel::ids::{Endpoint, NodeId, OpId};
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::time::SimTime;
use crate::network::{Leg, MessageFate};
use crate::node::message::Message;
use crate::node::outputs::Input;
use crate::protocol::config::CrashVisibility;

use crate::cluster::environment::{Environment, NodeListener, group_location};
use crate::cluster::event::{Delivery, Event, content_hash};
use crate::cluster::faults::processes::{DeferredInput, ProcessState};
use crate::cluster::transport::{build_envelope, is_deduplicated, message_leg};

impl Environment<'_> {
    /// Sends a message. A fast path serves the common case in which the network only delays messages and no observer
    /// watches them.
    // The message is moved out through the reference, so that it is copied only once, into the event queue.
    #[inline(never)]
    pub(crate) fn send(&mut self, from: Endpoint, to: Endpoint, op: OpId, attempt: u16, message: &mut Message) {
        if !self.can_send_fast || !self.transport.network.is_currently_delay_only() {
            return match from.as_node() {
                Some(node) if node.index() >= self.node_count => self.send_as_client(node, to, op, attempt, message),
                _ => self.send_slow_path(from, to, op, attempt, message),
            };
        }
        let envelope = build_envelope(from, to, op, attempt, message);
        if self.spans_racks {
            self.count_crossing_bytes(from, to, envelope.bytes);
        }
        let at = self.transport.send_fast(self.now, &envelope);
        let header = Header { from, to, op, attempt, leg: envelope.leg, number: self.next_message_number() };
        self.deliver_at(at, header, message);
    }

    /// Sends a message that may be lost, duplicated, scripted, observed or addressed to a client-side coordinator.
    #[inline(never)]
    fn send_slow_path(&mut self, from: Endpoint, to: Endpoint, op: OpId, attempt: u16, message: &mut Message) {
        let to = match to.as_node() {
            Some(node) if node.index() >= self.node_count => self.transport.coordinator_endpoint(node, op),
            _ => to,
        };
        let header =
            Header { from, to, op, attempt, leg: message_leg(from, message), number: self.next_message_number() };
        if self.spans_racks {
            self.count_crossing_bytes(from, to, message.bytes());
        }
        let fate = self.transport.send(self.now, self.shared.draw_key(op), header, message);
        if header.leg == Leg::Hint {
            self.report_hint_departure(&header, message);
        }
        match fate {
            MessageFate::Deliver(at) if !self.interest.messages => self.deliver_at(at, header, message),
            fate => self.apply_fate(header, message, fate),
        }
    }

    /// Tells the sender of a batch of hints when it will have left, as a blocking write to a socket does.
    #[inline(never)]
    fn report_hint_departure(&mut self, header: &Header, message: &Message) {
        if let Message::Hints { batch, .. } | Message::HintsOffer { batch, .. } = *message
            && let Some(departs_at) = self.transport.departure(header)
            && let Some(sender) = self.transport.logical_sender(header.from, message).as_node()
        {
            self.nodes[sender.index()].set_hint_departure(batch, departs_at);
        }
    }

    /// Counts the bytes of a message that crosses racks or regions. They are charged to the sending node, or to the
    /// receiving node if a client is the sender.
    #[inline(always)]
    fn count_crossing_bytes(&mut self, from: Endpoint, to: Endpoint, bytes: u64) {
        let location = |endpoint: Endpoint| self.config.network.nodes.get(endpoint.as_node()?.index());
        let (Some(node), Some(sender), Some(receiver)) = (from.as_node(), location(from), location(to)) else {
            return self.count_client_crossing_bytes(from, to, bytes);
        };
        if sender.region != receiver.region {
            self.nodes[node.index()].stats.bytes_across_regions += bytes;
        } else if sender.rack != receiver.rack {
            self.nodes[node.index()].stats.bytes_across_racks += bytes;
        }
    }

    /// Counts the bytes of a message between a client and a node if it crosses racks or regions. They are charged to
    /// the node.
    #[inline(never)]
    fn count_client_crossing_bytes(&mut self, from: Endpoint, to: Endpoint, bytes: u64) {
        let Some(node) = from.as_node().or(to.as_node()) else { return };
        let Some((from_region, from_rack)) = self.region_and_rack(from) else { return };
        let Some((to_region, to_rack)) = self.region_and_rack(to) else { return };
        let stats = &mut self.nodes[node.index()].stats;
        if from_region != to_region {
            stats.bytes_across_regions += bytes;
        } else if from_rack.is_some() && to_rack.is_some() && from_rack != to_rack {
            stats.bytes_across_racks += bytes;
        }
    }

    /// Returns an endpoint's region and rack. A client may have no rack, or no region either.
    #[inline]
    fn region_and_rack(&self, endpoint: Endpoint) -> Option<(u32, Option<u32>)> {
        if let Some(node) = endpoint.as_node() {
            let location = self.config.network.nodes.get(node.index())?;
            return Some((location.region, Some(location.rack)));
        }
        let session = endpoint.as_client()?;
        group_location(self.config, self.transport.session_group(session).index()).region_and_rack(session)
    }

    #[inline(always)]
    fn deliver_at(&mut self, at: SimTime, header: Header, message: &mut Message) {
        let sent_at = self.now;
        self.event_queue.schedule_with(at, || Event::Deliver(Delivery { header, sent_at, message: message.take() }));
    }

    /// Reports a sent message to the observers, and schedules zero, one or two deliveries according to `fate`.
    #[inline(never)]
    fn apply_fate(&mut self, header: Header, message: &mut Message, mut fate: MessageFate) {
        if let MessageFate::Twice(first, _) = fate
            && is_deduplicated(message)
        {
            // The duplicate counts as arrived, but the connection discards it before the receiver sees it.
            self.arrived_count += 1;
            fate = MessageFate::Deliver(first);
        }
        if self.interest.messages {
            self.observe_message(&Observation::Sent { header, message, fate, cause: self.current_message });
        }
        match fate {
            MessageFate::Deliver(at) => self.deliver_at(at, header, message),
            MessageFate::Twice(first, second) => {
                self.deliver_at(first, header, &mut message.clone());
                let number = self.next_message_number();
                self.deliver_at(second, Header { number, ..header }, message);
            }
            MessageFate::Lost(_) => {
                self.on_message_lost(header);
                drop(message.take());
            }
        }
    }

    /// Handles a message that will not reach a running receiver.
    pub(crate) fn on_message_lost(&mut self, header: Header) {
        if matches!(header.leg, Leg::ClientRequest | Leg::ClientResponse) {
            self.outstanding.on_lost((header.op, header.attempt));
        }
    }

    /// Sends a message from a coordinator that runs inside a client. Messages to nodes leave from the client's
    /// endpoint. A response to the client itself is delivered without delay.
    #[inline(never)]
    fn send_as_client(&mut self, node: NodeId, to: Endpoint, op: OpId, attempt: u16, message: &mut Message) {
        let from = self.transport.coordinator_endpoint(node, op);
        if to.as_client().is_none() {
            return self.send_slow_path(from, to, op, attempt, message);
        }
        let header = Header { from, to, op, attempt, leg: Leg::ClientResponse, number: self.next_message_number() };
        self.apply_fate(header, message, MessageFate::Deliver(self.now));
    }

    /// Allocates the sequence number of a new message. Numbers wrap around, since no observer needs to tell more than
    /// 2^32 messages apart.
    fn next_message_number(&mut self) -> u32 {
        let number = self.next_message_seq;
        self.next_message_seq = number.wrapping_add(1);
        number
    }

    /// Returns whether a due message reaches its destination, and counts it if so. A partition may drop the message
    /// instead, or its connection may hold it.
    #[inline(always)]
    pub(crate) fn try_arrive(&mut self, delivery: &mut Delivery) -> bool {
        let passes =
            self.transport.network.has_no_cuts() && !self.may_hold_messages || self.try_pass_connection(delivery);
        if passes {
            self.arrived_count += u64::from(delivery.header.from != delivery.header.to);
        }
        passes
    }

    /// Adds the arrival of a message to the digest and notifies the observers, even if the receiver is down or paused.
    #[inline(always)]
    pub(crate) fn record_arrival(&mut self, delivery: &Delivery, reception: Reception) {
        let Header { from, to, op, attempt, leg, .. } = delivery.header;
        let endpoints = u64::from(from.0) << 32 | u64::from(to.0);
        let kind = 4 << 56 | (leg.index() as u64) << 48 | u64::from(attempt) << 32;
        self.record_in_digest(endpoints, op.0, kind ^ content_hash(&delivery.message, self.config.context_hash) >> 16);
        if self.interest.messages {
            self.notify_arrived(delivery, reception);
        }
    }

    /// Delivers a message to a node. A running node handles the message or queues it for the CPU, a paused node keeps
    /// it for later, and a crashed node drops or refuses it.
    #[inline(always)]
    pub(crate) fn deliver_to_node(&mut self, listener: &mut impl NodeListener, node: NodeId, delivery: &mut Delivery) {
        let state = self.processes.state(node);
        let reception = match state {
            ProcessState::Up => Reception::Taken,
            ProcessState::Down => Reception::ReceiverDown,
            ProcessState::Paused => Reception::ReceiverPaused,
        };
        self.record_arrival(delivery, reception);
        if state == ProcessState::Up {
            if self.needs_arrival_slow_path {
                if self.enqueue_if_cpu_busy(node, delivery) {
                    return;
                } else if self.interest.steps {
                    return self.handle_message(listener, node, delivery);
                }
            }
            return self.handle_unobserved(listener, node, delivery);
        }
        self.processes.record_missed_message(node);
        if state == ProcessState::Paused && !mutant::is(Mutant::PAUSED_NODE_REFUSES) {
            self.processes
                .defer(node, DeferredInput::Message(Delivery { message: delivery.message.take(), ..*delivery }));
        } else {
            self.refuse(node, delivery);
        }
    }

    /// Makes a running node handle a message now.
    #[inline(never)]
    pub(crate) fn handle_message(&mut self, listener: &mut impl NodeListener, node: NodeId, delivery: &mut Delivery) {
        let Header { from, op, attempt, number, .. } = delivery.header;
        let from = self.transport.logical_sender(from, &delivery.message);
        self.current_message = Some(number);
        self.dispatch(listener, node, Input::Message { from, op, attempt, message: delivery.message.take() });
        self.current_message = None;
    }

    /// Makes a running node handle a message in place, which saves moving it into an [`Input`]. Observers of node steps
    /// are not notified.
    #[inline(always)]
    fn handle_unobserved(&mut self, listener: &mut impl NodeListener, node: NodeId, delivery: &mut Delivery) {
        let Header { from, op, attempt, number, .. } = delivery.header;
        let sender = if self.can_send_fast { from } else { self.transport.logical_sender(from, &delivery.message) };
        let origin = (sender, op, attempt);
        self.current_message = Some(number);
        self.nodes[node.index()].receive(&mut self.shared, self.now, origin, &mut delivery.message, &mut self.outputs);
        if !self.outputs.is_empty() {
            self.apply_outputs(listener, node);
        }
        self.current_message = None;
    }

    /// Responds to a request for a crashed process with "connection closed" or "connection refused". Sends nothing if
    /// the machine is powered off, and no refusal if the sender is not configured to react to refusals.
    #[cold]
    fn refuse(&mut self, node: NodeId, delivery: &mut Delivery) {
        let Header { from, op, attempt, number, .. } = delivery.header;
        let sender_handles_refusal = match (&delivery.message, from.as_client()) {
            (Message::Get { .. } | Message::Put { .. }, Some(session)) => {
                let group = self.config.groups.get(self.transport.session_group(session).index());
                group.is_some_and(|group| group.driver.reconnect.is_some())
            }
            (Message::Read { .. } | Message::Write { .. } | Message::Relay(_) | Message::Put { .. }, _) => {
                self.config.node.coordination.crashed_peers != CrashVisibility::Silent
            }
            _ => false,
        };
        self.on_message_lost(delivery.header);
        if self.processes.is_powered_off(node) {
            return;
        }
        self.current_message = Some(number);
        if let Some(request) = self.request_aborted_in_flight(node, delivery) {
            self.close_connection(node, request);
        } else if sender_handles_refusal {
            let mut refusal = Message::Refused(Box::new(delivery.message.take()));
            self.send(Endpoint::node(node), from, op, attempt, &mut refusal);
        }
        self.current_message = None;
    }

    /// Updates the traffic statistics with the pings and replies that were not simulated because their links are
    /// fault-free.
    #[inline(never)]
    pub(crate) fn count_skipped_pings(&mut self, node: NodeId) {
        let ping = Message::Probe { sent_at: self.now }.bytes();
        let pong = Message::ProbeAck.bytes();
        let skipped_pings = &mut self.shared.quiescent_links.skipped_pings;
        let locations = &self.config.network.nodes;
        let count = skipped_pings.len() as u64;
        self.transport.network.record_delivered(Leg::Probe, 2 * count, count * (ping + pong));
        self.arrived_count += 2 * count;
        let local = locations[node.index()];
        if !self.spans_racks {
            skipped_pings.clear();
            return;
        }
        for peer in skipped_pings.drain(..) {
            let remote = locations[peer.index()];
            for (sender, bytes) in [(node, ping), (peer, pong)] {
                let stats = &mut self.nodes[sender.index()].stats;
                if local.region != remote.region {
                    stats.bytes_across_regions += bytes;
                } else if local.rack != remote.rack {
                    stats.bytes_across_racks += bytes;
                }
            }
        }
    }

    /// Returns the messages that are scheduled to arrive. This empties the event queue, so call it only at the end of a
    /// run.
    pub(crate) fn drain_scheduled_deliveries(&mut self) -> Vec<Delivery> {
        let mut deliveries = Vec::new();
        while let Some((_, _, due)) = self.event_queue.next() {
            if let Due::Event(Event::Deliver(delivery)) = due {
                deliveries.push(delivery);
            }
        }
        deliveries
    }

    /// Returns the numbers of arrived and in-flight messages, excluding messages from an endpoint to itself.
    pub(crate) fn arrived_and_in_flight_counts(&self, scheduled: &[Delivery]) -> (u64, u64) {
        let remote = scheduled.iter().filter(|delivery| delivery.header.from != delivery.header.to);
        (self.arrived_count, (remote.count() + self.held_messages().count()) as u64)
    }

    /// Collects the writes in the `scheduled` messages, in stalled connections and in the queues of nodes. Messages to
    /// crashed nodes are excluded.
    pub(crate) fn writes_in_flight(&self, scheduled: &[Delivery]) -> WritesInFlight {
        let mut writes = WritesInFlight::default();
        let mut add = |receiver: NodeId, message: &Message| {
            if let Message::Write { key, version, .. } | Message::Repair { key, version, .. } = message {
                writes.entry(*key).or_default().push((receiver, version.clone()));
            }
        };

        let nodes = &self.nodes[..self.node_count];
        let paused = nodes.iter().flat_map(|node| self.processes.held_messages(node.id()));
        let awaiting_cpu = self.cpu_queues.iter().flatten().map(|(_, delivery)| delivery);
        for delivery in scheduled.iter().chain(self.held_messages()).chain(paused).chain(awaiting_cpu) {
            if let Some(receiver) = delivery.header.to.as_node()
                && self.processes.state(receiver) != ProcessState::Down
            {
                add(receiver, &delivery.message);
            }
        }
        for node in nodes {
            for message in node.requests_in_storage() {
                add(node.id(), message);
            }
        }
        writes
    }
}
