//! Recovery from random packet loss on TCP-like connections (`network.connections.recovers_losses`).
//!
//! Each message is one packet. A lost packet blocks those behind it until it is retransmitted. The sender notices the
//! loss one round trip after a later packet has arrived (RACK, RFC 8985), or else by its retransmission timeout. So a
//! loss costs a busy connection little, and an idle one over 200 ms.
//!
//! Loss is sampled when a packet is due at its receiver, so all times here are arrival times. Acknowledgements are
//! never lost, and there is no congestion window.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use crate::kernel::ids::{Endpoint, GroupId, NodeId, OpId};
use crate::kernel::time::{SimTime, Span};
use crate::network::Connections;

use crate::cluster::config::{Action, Fault, RunConfig};
use crate::cluster::environment::Environment;
use crate::cluster::event::{Delivery, Event};
use crate::cluster::observation::Header;
use crate::cluster::transport::connections::Direction;

/// One end of a connection.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum ConnectionEnd {
    Node(NodeId),
    /// A driver shares one connection to each node among all sessions of its group and region.
    Driver(GroupId, Option<u32>),
    /// Other clients use a connection for one attempt at a time.
    Attempt(OpId, u16),
}

struct Packet {
    delivery: Delivery,
    transmissions: u32,
    has_arrived: bool,
}

/// One direction of a connection that waits for a lost packet.
struct BlockedConnection {
    /// The sender and the receiver.
    ends: [ConnectionEnd; 2],
    incarnations: [Option<u32>; 2],
    round_trip: Span,
    /// The first missing packet and all later packets.
    packets: VecDeque<Packet>,
    /// The sequence number of the first of `packets`.
    first_sequence: u64,
    /// The sequence numbers of lost packets that the sender has not detected yet.
    undetected_losses: BTreeSet<u64>,
    /// The retransmission timer, which runs while any loss is undetected.
    timer: Option<RetransmissionTimer>,
}

#[derive(Clone, Copy)]
struct RetransmissionTimer {
    since: SimTime,
    due_at: SimTime,
    /// Whether the timer has already expired once. The sender then sends nothing new until a retransmission gets
    /// through.
    has_backed_off: bool,
}

impl BlockedConnection {
    fn between_nodes(&self) -> Option<Direction> {
        if let [ConnectionEnd::Node(from), ConnectionEnd::Node(to)] = self.ends { Some((from, to)) } else { None }
    }

    fn has_backed_off(&self) -> bool {
        self.timer.is_some_and(|timer| timer.has_backed_off)
    }
}

/// The connections that wait for lost packets.
#[derive(Default)]
pub(crate) struct LossRecovery {
    /// `None` unless this run can lose packets that connections recover.
    settings: Option<Connections>,
    /// Keyed by an id that is never reused, so that stale events find nothing.
    blocked: BTreeMap<u64, BlockedConnection>,
    ids: BTreeMap<[ConnectionEnd; 2], u64>,
    last_id: u64,
    /// The numbers of recovered messages that are back in the event queue and must not be lost again.
    released: BTreeSet<u32>,
}

impl RunConfig {
    /// Returns whether the run can lose packets at random and retransmit them.
    pub fn retransmits_lost_packets(&self) -> bool {
        let causes_loss =
            |action: &Action| matches!(action, Action::Fault(Fault::Link { degrade, .. }) if degrade.loss > 0.0);
        self.network.recovers_losses()
            && (self.network.loss > 0.0
                || self.network.links.iter().any(|link| link.loss.is_some_and(|loss| loss > 0.0))
                || self.steps.iter().any(|step| causes_loss(&step.action)))
    }
}

impl LossRecovery {
    pub(crate) fn new(config: &RunConfig) -> LossRecovery {
        let settings = if config.retransmits_lost_packets() { config.network.connections } else { None };
        LossRecovery { settings, ..LossRecovery::default() }
    }

    pub(crate) fn is_enabled(&self) -> bool {
        self.settings.is_some()
    }

    pub(crate) fn held_messages(&self) -> impl Iterator<Item = &Delivery> {
        self.blocked.values().flat_map(|blocked| &blocked.packets).map(|packet| &packet.delivery)
    }

    /// Returns the directions between nodes in which nothing is sent until the next retransmission.
    pub(crate) fn stalled_directions(&self) -> impl Iterator<Item = Direction> {
        self.blocked.values().filter(|blocked| blocked.has_backed_off()).filter_map(BlockedConnection::between_nodes)
    }

    fn connection_mut(&mut self, id: u64) -> &mut BlockedConnection {
        self.blocked.get_mut(&id).expect("the connection is blocked")
    }
}

impl Environment<'_> {
    /// Returns whether a message is neither lost nor behind a lost packet. Otherwise its connection holds it.
    pub(crate) fn try_pass_packet_loss(&mut self, delivery: &mut Delivery) -> bool {
        let Some(settings) = self.loss_recovery.settings else { return true };
        let header = delivery.header;
        if header.from == header.to
            || self.loss_recovery.released.remove(&header.number)
            || self.transport.has_scripted_fate(&header, &delivery.message)
        {
            return true;
        }
        let ends = [header.from, header.to].map(|end| self.connection_end(end, &header));
        let blocked_id = self.loss_recovery.ids.get(&ends).copied().filter(|&id| self.stays_open(settings, id));
        if self.has_crashed_end(ends) {
            return true;
        }
        let is_missing = blocked_id.is_some_and(|id| self.loss_recovery.connection_mut(id).has_backed_off())
            || self.transport.loses_packet(self.shared.draw_key(header.op), delivery, 0);
        if blocked_id.is_none() && !is_missing {
            return true;
        }
        let id = blocked_id.unwrap_or_else(|| self.block(ends, &header));
        let blocked = self.loss_recovery.connection_mut(id);
        let sequence = blocked.first_sequence + blocked.packets.len() as u64;
        let delivery = Delivery { message: delivery.message.take(), ..*delivery };
        blocked.packets.push_back(Packet { delivery, transmissions: 1, has_arrived: false });
        self.on_packet_due(settings, id, sequence, is_missing);
        false
    }

    /// Retransmits the packet with this sequence number. `None` means the retransmission timer expired, and selects the
    /// oldest undetected loss.
    #[cold]
    pub(crate) fn resend_packet(&mut self, id: u64, sequence: Option<u64>) {
        let Some(settings) = self.loss_recovery.settings.filter(|&settings| self.stays_open(settings, id)) else {
            return;
        };
        let Some(sequence) = sequence.or_else(|| self.on_retransmission_timer(settings, id)) else { return };
        let blocked = self.loss_recovery.connection_mut(id);
        let packet = &mut blocked.packets[(sequence - blocked.first_sequence) as usize];
        let draws = self.shared.draw_key(packet.delivery.header.op);
        let is_lost = self.transport.loses_packet(draws, &packet.delivery, packet.transmissions);
        packet.transmissions += 1;
        self.on_packet_due(settings, id, sequence, is_lost);
    }

    /// Backs off and returns the packet to retransmit, unless the timer has been stopped or restarted.
    fn on_retransmission_timer(&mut self, settings: Connections, id: u64) -> Option<u64> {
        let timer = self.loss_recovery.connection_mut(id).timer.filter(|timer| timer.due_at == self.now)?;
        self.set_retransmission_timer(settings, id, timer.since);
        self.loss_recovery.connection_mut(id).undetected_losses.pop_first()
    }

    fn set_retransmission_timer(&mut self, settings: Connections, id: u64, since: SimTime) {
        let blocked = self.loss_recovery.connection_mut(id);
        let due_at = self.now + settings.next_retransmit_delay(self.now.since(since), blocked.round_trip);
        blocked.timer = Some(RetransmissionTimer { since, due_at, has_backed_off: since < self.now });
        self.event_queue.schedule(due_at, Event::ResendPacket { connection: id, sequence: None });
    }

    fn on_packet_due(&mut self, settings: Connections, id: u64, sequence: u64, is_missing: bool) {
        let blocked = self.loss_recovery.blocked.get_mut(&id).expect("the connection is blocked");
        if is_missing {
            blocked.undetected_losses.insert(sequence);
            if blocked.timer.is_none() {
                self.set_retransmission_timer(settings, id, self.now);
            }
            return;
        }
        blocked.packets[(sequence - blocked.first_sequence) as usize].has_arrived = true;
        blocked.timer = None;
        // The acknowledgement of this packet shows the sender which earlier ones are missing.
        for lost in std::mem::take(&mut blocked.undetected_losses) {
            let resend = Event::ResendPacket { connection: id, sequence: Some(lost) };
            self.event_queue.schedule(self.now + blocked.round_trip, resend);
        }
        let count = blocked.packets.iter().take_while(|packet| packet.has_arrived).count();
        let in_order: Vec<Packet> = blocked.packets.drain(..count).collect();
        blocked.first_sequence += count as u64;
        if blocked.packets.is_empty() {
            self.unblock(id);
        }
        for Packet { delivery, .. } in in_order {
            if self.has_expired(&delivery) {
                self.drop_in_flight(&delivery);
            } else {
                self.loss_recovery.released.insert(delivery.header.number);
                self.event_queue.schedule(self.now, Event::Deliver(delivery));
            }
        }
    }

    /// Returns whether a connection is still blocked and retransmitting. If it is due to be abandoned, drops its
    /// messages.
    fn stays_open(&mut self, settings: Connections, id: u64) -> bool {
        let Some(blocked) = self.loss_recovery.blocked.get(&id) else { return false };
        let is_abandoned = blocked.incarnations != self.end_incarnations(blocked.ends)
            || self.has_crashed_end(blocked.ends)
            || blocked.timer.is_some_and(|timer| self.now.since(timer.since) >= settings.give_up_after)
            || blocked.has_backed_off()
                && blocked.between_nodes().is_some_and(|nodes| self.is_connection_closed(settings, nodes));
        if is_abandoned {
            for packet in &self.unblock(id).packets {
                self.drop_in_flight(&packet.delivery);
            }
        }
        !is_abandoned
    }

    fn block(&mut self, ends: [ConnectionEnd; 2], header: &Header) -> u64 {
        let blocked = BlockedConnection {
            ends,
            incarnations: self.end_incarnations(ends),
            round_trip: self.transport.round_trip(header),
            packets: VecDeque::new(),
            first_sequence: 0,
            undetected_losses: BTreeSet::new(),
            timer: None,
        };
        // The connection may stay blocked after its fault ends, and also holds pings, so they must be simulated
        // meanwhile.
        if let Some((from, to)) = blocked.between_nodes() {
            self.shared.quiescent_links.on_fault(self.now, Some(&[from, to]), true);
        }
        self.loss_recovery.last_id += 1;
        let id = self.loss_recovery.last_id;
        self.loss_recovery.ids.insert(ends, id);
        self.loss_recovery.blocked.insert(id, blocked);
        id
    }

    fn unblock(&mut self, id: u64) -> BlockedConnection {
        let blocked = self.loss_recovery.blocked.remove(&id).expect("the connection is blocked");
        self.loss_recovery.ids.remove(&blocked.ends);
        if let Some((from, to)) = blocked.between_nodes() {
            self.shared.quiescent_links.on_fault(self.now, Some(&[from, to]), false);
        }
        blocked
    }

    fn connection_end(&self, end: Endpoint, header: &Header) -> ConnectionEnd {
        let Some(session) = end.as_client() else {
            return ConnectionEnd::Node(end.as_node().expect("an endpoint is a client or a node"));
        };
        let id = self.transport.session_group(session);
        if self.config.groups.get(id.index()).is_some_and(|group| group.driver.reconnect.is_some()) {
            ConnectionEnd::Driver(id, self.transport.network.region_of(end, id))
        } else {
            ConnectionEnd::Attempt(header.op, header.attempt)
        }
    }

    fn end_incarnations(&self, ends: [ConnectionEnd; 2]) -> [Option<u32>; 2] {
        ends.map(|end| if let ConnectionEnd::Node(node) = end { Some(self.processes.incarnation(node)) } else { None })
    }

    fn has_crashed_end(&self, ends: [ConnectionEnd; 2]) -> bool {
        ends.iter().any(|&end| matches!(end, ConnectionEnd::Node(node) if self.processes.is_down(node)))
    }
}
