//! Recovery from random packet loss on TCP-like connections (`network.connections.recovers_losses`).
//!
//! Each message is one packet. A lost packet blocks those behind it until it is retransmitted. The sender notices the
//! loss one round trip after a later packet has arrived (RACK, RFC 8985), or else by its retransmission timeout. So a
//! loss costs a busy connection little, and an idle one over 200 ms.
//!
//! Loss is drawn when a packet is due at its receiver, so all times here are arrival times. Acknowledgements are never
//! lost, and there is no congestion window.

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
enum End {
    Node(NodeId),
    /// A driver sends the requests of all sessions of its group and region over one connection to each node.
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
struct Blocked {
    /// The sender and the receiver.
    ends: [End; 2],
    incarnations: [Option<u32>; 2],
    round_trip: Span,
    /// The first missing packet, and all that followed it.
    packets: VecDeque<Packet>,
    /// The sequence number of the first of `packets`.
    first: u64,
    /// The sequence numbers of the missing packets whose loss the sender has not noticed.
    unnoticed: BTreeSet<u64>,
    /// The retransmission timer, which runs while the sender has not noticed some lost packet.
    timer: Option<Timer>,
}

#[derive(Clone, Copy)]
struct Timer {
    since: SimTime,
    due_at: SimTime,
    /// Whether it has expired before. The sender then sends nothing new until a retransmission gets through.
    has_backed_off: bool,
}

impl Blocked {
    fn between_nodes(&self) -> Option<Direction> {
        if let [End::Node(from), End::Node(to)] = self.ends { Some((from, to)) } else { None }
    }

    fn has_backed_off(&self) -> bool {
        self.timer.is_some_and(|timer| timer.has_backed_off)
    }
}

/// The connections that wait for lost packets.
#[derive(Default)]
pub(crate) struct LossRecovery {
    /// `None` unless this run can lose packets that connections recover.
    rules: Option<Connections>,
    /// By an id that is never reused, so that late events find nothing.
    blocked: BTreeMap<u64, Blocked>,
    ids: BTreeMap<[End; 2], u64>,
    last_id: u64,
    /// The numbers of the recovered messages that are back in the agenda, and must not be lost again.
    released: BTreeSet<u32>,
}

impl RunConfig {
    /// Whether the run may lose packets at random, and its connections retransmit them.
    pub fn retransmits_lost_packets(&self) -> bool {
        let loses =
            |action: &Action| matches!(action, Action::Fault(Fault::Link { degrade, .. }) if degrade.loss > 0.0);
        self.network.recovers_losses()
            && (self.network.loss > 0.0
                || self.network.links.iter().any(|link| link.loss.is_some_and(|loss| loss > 0.0))
                || self.steps.iter().any(|step| loses(&step.action)))
    }
}

impl LossRecovery {
    pub fn new(config: &RunConfig) -> LossRecovery {
        let rules = if config.retransmits_lost_packets() { config.network.connections } else { None };
        LossRecovery { rules, ..LossRecovery::default() }
    }

    pub fn is_enabled(&self) -> bool {
        self.rules.is_some()
    }

    pub fn held_messages(&self) -> impl Iterator<Item = &Delivery> {
        self.blocked.values().flat_map(|blocked| &blocked.packets).map(|packet| &packet.delivery)
    }

    /// Returns the directions between nodes in which nothing is sent until the next retransmission.
    pub fn stalled_directions(&self) -> impl Iterator<Item = Direction> {
        self.blocked.values().filter(|blocked| blocked.has_backed_off()).filter_map(Blocked::between_nodes)
    }

    fn get(&mut self, id: u64) -> &mut Blocked {
        self.blocked.get_mut(&id).expect("the caller found the connection")
    }
}

impl Environment<'_> {
    /// Returns whether a message is neither lost nor behind a lost one. Otherwise its connection holds it.
    pub(crate) fn try_pass_packet_loss(&mut self, delivery: &mut Delivery) -> bool {
        let Some(rules) = self.loss_recovery.rules else { return true };
        let header = delivery.header;
        if header.from == header.to
            || self.loss_recovery.released.remove(&header.number)
            || self.transport.has_scripted_fate(&header, &delivery.message)
        {
            return true;
        }
        let ends = [header.from, header.to].map(|end| self.end_of(end, &header));
        let open = self.loss_recovery.ids.get(&ends).copied().filter(|&id| self.stays_open(rules, id));
        if self.has_crashed_end(ends) {
            return true;
        }
        let is_missing = open.is_some_and(|id| self.loss_recovery.get(id).has_backed_off())
            || self.transport.loses_packet(self.shared.draw_key(header.op), delivery, 0);
        if open.is_none() && !is_missing {
            return true;
        }
        let id = open.unwrap_or_else(|| self.block(ends, &header));
        let blocked = self.loss_recovery.get(id);
        let sequence = blocked.first + blocked.packets.len() as u64;
        let delivery = Delivery { message: delivery.message.take(), ..*delivery };
        blocked.packets.push_back(Packet { delivery, transmissions: 1, has_arrived: false });
        self.on_packet_due(rules, id, sequence, is_missing);
        false
    }

    /// Retransmits the packet with this sequence number. With `None` a retransmission timer has expired, and the oldest
    /// packet whose loss was not noticed is retransmitted.
    #[cold]
    pub(crate) fn resend_packet(&mut self, id: u64, sequence: Option<u64>) {
        let Some(rules) = self.loss_recovery.rules.filter(|&rules| self.stays_open(rules, id)) else { return };
        let Some(sequence) = sequence.or_else(|| self.on_retransmission_timer(rules, id)) else { return };
        let blocked = self.loss_recovery.get(id);
        let packet = &mut blocked.packets[(sequence - blocked.first) as usize];
        let draws = self.shared.draw_key(packet.delivery.header.op);
        let is_lost = self.transport.loses_packet(draws, &packet.delivery, packet.transmissions);
        packet.transmissions += 1;
        self.on_packet_due(rules, id, sequence, is_lost);
    }

    /// Backs off and returns the packet to retransmit, unless the timer has been stopped or restarted.
    fn on_retransmission_timer(&mut self, rules: Connections, id: u64) -> Option<u64> {
        let timer = self.loss_recovery.get(id).timer.filter(|timer| timer.due_at == self.now)?;
        self.set_retransmission_timer(rules, id, timer.since);
        self.loss_recovery.get(id).unnoticed.pop_first()
    }

    fn set_retransmission_timer(&mut self, rules: Connections, id: u64, since: SimTime) {
        let blocked = self.loss_recovery.get(id);
        let due_at = self.now + rules.next_retransmit_delay(self.now.since(since), blocked.round_trip);
        blocked.timer = Some(Timer { since, due_at, has_backed_off: since < self.now });
        self.event_queue.schedule(due_at, Event::ResendPacket { connection: id, sequence: None });
    }

    fn on_packet_due(&mut self, rules: Connections, id: u64, sequence: u64, is_missing: bool) {
        let blocked = self.loss_recovery.blocked.get_mut(&id).expect("the caller found the connection");
        if is_missing {
            blocked.unnoticed.insert(sequence);
            if blocked.timer.is_none() {
                self.set_retransmission_timer(rules, id, self.now);
            }
            return;
        }
        blocked.packets[(sequence - blocked.first) as usize].has_arrived = true;
        blocked.timer = None;
        // The acknowledgement of this packet shows the sender which earlier ones are missing.
        for lost in std::mem::take(&mut blocked.unnoticed) {
            let resend = Event::ResendPacket { connection: id, sequence: Some(lost) };
            self.event_queue.schedule(self.now + blocked.round_trip, resend);
        }
        let count = blocked.packets.iter().take_while(|packet| packet.has_arrived).count();
        let in_order: Vec<Packet> = blocked.packets.drain(..count).collect();
        blocked.first += count as u64;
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

    /// Returns whether a connection is still blocked and retransmits. If it is due to be given up, its messages are lost.
    fn stays_open(&mut self, rules: Connections, id: u64) -> bool {
        let Some(blocked) = self.loss_recovery.blocked.get(&id) else { return false };
        let is_given_up = blocked.incarnations != self.incarnations_of(blocked.ends)
            || self.has_crashed_end(blocked.ends)
            || blocked.timer.is_some_and(|timer| self.now.since(timer.since) >= rules.give_up_after)
            || blocked.has_backed_off()
                && blocked.between_nodes().is_some_and(|nodes| self.is_connection_closed(rules, nodes));
        if is_given_up {
            for packet in &self.unblock(id).packets {
                self.drop_in_flight(&packet.delivery);
            }
        }
        !is_given_up
    }

    fn block(&mut self, ends: [End; 2], header: &Header) -> u64 {
        let blocked = Blocked {
            ends,
            incarnations: self.incarnations_of(ends),
            round_trip: self.transport.round_trip(header),
            packets: VecDeque::new(),
            first: 0,
            unnoticed: BTreeSet::new(),
            timer: None,
        };
        // The connection may stay blocked after its fault and holds pings too, so they must be simulated until then.
        if let Some((from, to)) = blocked.between_nodes() {
            self.shared.quiescent_links.on_fault(self.now, Some(&[from, to]), true);
        }
        self.loss_recovery.last_id += 1;
        let id = self.loss_recovery.last_id;
        self.loss_recovery.ids.insert(ends, id);
        self.loss_recovery.blocked.insert(id, blocked);
        id
    }

    fn unblock(&mut self, id: u64) -> Blocked {
        let blocked = self.loss_recovery.blocked.remove(&id).expect("the caller found the connection");
        self.loss_recovery.ids.remove(&blocked.ends);
        if let Some((from, to)) = blocked.between_nodes() {
            self.shared.quiescent_links.on_fault(self.now, Some(&[from, to]), false);
        }
        blocked
    }

    fn end_of(&self, end: Endpoint, header: &Header) -> End {
        let Some(session) = end.as_client() else { return End::Node(end.as_node().expect("it is not a client")) };
        let id = self.transport.session_group(session);
        if self.config.groups.get(id.index()).is_some_and(|group| group.driver.reconnect.is_some()) {
            End::Driver(id, self.transport.network.region_of(end, id))
        } else {
            End::Attempt(header.op, header.attempt)
        }
    }

    fn incarnations_of(&self, ends: [End; 2]) -> [Option<u32>; 2] {
        ends.map(|end| if let End::Node(node) = end { Some(self.processes.incarnation(node)) } else { None })
    }

    fn has_crashed_end(&self, ends: [End; 2]) -> bool {
        ends.iter().any(|&end| matches!(end, End::Node(node) if self.processes.is_down(node)))
    }
}
